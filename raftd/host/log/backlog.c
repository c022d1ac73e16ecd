/*
 * backlog.c - entries that were read ahead for the consumers of a backlog.
 */
#include "raftd/host/log/backlog.h"

#include <assert.h>

#include "raftd/host/log/log.h"

struct blob *
backlog_take(struct backlog_read *r)
{
	struct blob *entries = r->blob;

	*r = (struct backlog_read){0};
	return entries;
}

void
backlog_release(struct backlog *b)
{
	for (unsigned i = 0; i < BACKLOG_READS_MAX; i++)
		blob_unref(backlog_take(&b->read[i]));
}

struct backlog_read *
backlog_find(struct backlog *b, uint64_t key, uint64_t from)
{
	for (unsigned i = 0; i < BACKLOG_READS_MAX; i++)
		if (b->read[i].key == key && b->read[i].from == from)
			return &b->read[i];
	return NULL;
}

bool
backlog_has_room(struct backlog *b)
{
	return backlog_find(b, 0, 0) != NULL;
}

void
backlog_add(struct backlog *b, const struct job *j)
{
	struct backlog_read *r = backlog_find(b, 0, 0);

	assert(r != NULL);
	*r = (struct backlog_read){
	    .key = j->key, .from = j->from, .to = j->to, .job = j};
}

void
backlog_read_done(struct backlog *b, struct job *j, uint64_t now_ns)
{
	struct backlog_read *r = backlog_find(b, j->key, j->from);

	assert(r != NULL && r->job == j);
	r->job = NULL;
	r->blob = j->out;
	r->last = j->last;
	r->until_ns = now_ns + BACKLOG_KEEP_NS;
	j->out = NULL;
	if (j->error < 0 || j->last < j->from)
		blob_unref(backlog_take(r));
}

void
backlog_expire(struct backlog *b, uint64_t now_ns)
{
	for (unsigned i = 0; i < BACKLOG_READS_MAX; i++)
		if (b->read[i].blob != NULL && now_ns >= b->read[i].until_ns)
			blob_unref(backlog_take(&b->read[i]));
}

uint64_t
backlog_deadline(const struct backlog *b)
{
	uint64_t next = UINT64_MAX;

	for (unsigned i = 0; i < BACKLOG_READS_MAX; i++)
		if (b->read[i].blob != NULL && b->read[i].until_ns < next)
			next = b->read[i].until_ns;
	return next;
}
