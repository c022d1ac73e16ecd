/*
 * offline.c - read the log of another server from its data directory.
 */
#include "raftwal/tool/replica/offline.h"

#include <errno.h>
#include <stdlib.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/replica/stream_replica.h"
#include "raftwal/tool/show/print.h"

#define READ_LEN (1u << 20)

struct offline {
	struct data_directory dir;
	struct archive_view archive; /* includes the archived segments */
	struct disk view;
	struct facts facts;
	struct wal *wal;
	/* for a stream group: the entries before the start of `wal` */
	struct stream_replica replica;
	struct stream_log *old;
	uint8_t *buf;
	size_t cap;
};

static int
open_old_entries(struct offline *o, struct errtext *et)
{
	int error = stream_replica_read(&o->dir.disk, &o->replica, et);

	if (error < 0 || !o->replica.has_state)
		return error;
	return stream_log_open(&o->dir.disk, o->replica.log.group, &o->old);
}

int
offline_open(const char *dir, const char *group, struct offline **out,
    struct errtext *et)
{
	const struct wal_options opt = {.read_only = true, .must_exist = true};
	struct offline *o = calloc(1, sizeof(*o));
	int error;

	if (o == NULL)
		return -ENOMEM;
	error = data_directory_open(dir, group, false, &o->dir, et);
	if (error < 0) {
		free(o);
		return error;
	}
	o->archive =
	    (struct archive_view){.under = o->dir.disk, .last = UINT64_MAX};
	o->view = archive_view_disk(&o->archive);
	error = directory_info_read(&o->view, &o->facts, et);
	if (error == 0)
		error = wal_open(&o->view, &opt, NULL, NULL, &o->wal, NULL, et);
	if (error == 0 && o->facts.has_identity && o->facts.identity.streams)
		error = open_old_entries(o, et);
	if (error == 0) {
		o->cap = READ_LEN;
		o->buf = malloc(o->cap);
		error = o->buf == NULL ? -ENOMEM : 0;
	}
	if (error < 0)
		offline_close(o);
	else
		*out = o;
	return error;
}

void
offline_close(struct offline *o)
{
	if (o == NULL)
		return;
	stream_log_close(o->old);
	stream_replica_release(&o->replica);
	wal_close(o->wal);
	directory_info_release(&o->facts);
	data_directory_close(&o->dir);
	free(o->buf);
	free(o);
}

int
offline_cluster(const struct offline *o, char text[33], struct errtext *et)
{
	if (!o->facts.has_identity)
		return errtext(
		    et, -EBADMSG, "%s", o->facts.identity_error.text);
	(void)tool_hex(o->facts.identity.cluster, text);
	return 0;
}

/* Read from the log, or from the old entries that precede it. */
static int
read_log(struct offline *o, const struct wal_group *g, uint64_t from,
    uint64_t to, size_t *len, uint64_t *last)
{
	if (from >= g->first)
		return wal_read(
		    o->wal, g->group, from, to, o->buf, o->cap, len, last);
	if (o->old == NULL)
		return -ENOENT;
	/* Stop before the next term, as stream_log_read() requires. */
	for (size_t i = 0; i < o->replica.log.terms; i++) {
		const uint64_t first = o->replica.log.term[i].first;

		if (first > from && first <= to)
			to = first - 1;
	}
	return stream_log_read(o->old, from, to < g->first ? to : g->first - 1,
	    rebuild_term_of(&o->replica.log, from), o->buf, o->cap, len, last);
}

/*
 * Read whole entries into o->buf.  Enlarge the buffer if the first entry does
 * not fit.
 */
static int
read_entries(struct offline *o, const struct wal_group *g, uint64_t from,
    uint64_t to, size_t *len, uint64_t *last)
{
	int error = read_log(o, g, from, to, len, last);
	uint8_t *more;

	if (error != -EMSGSIZE)
		return error;
	more = realloc(o->buf, *len);
	if (more == NULL)
		return -ENOMEM;
	o->buf = more;
	o->cap = *len;
	return read_log(o, g, from, to, len, last);
}

int
offline_fetch(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	struct offline *o = ctx;
	const struct group_facts *g = directory_info_group(&o->facts, group);
	uint64_t prev_term = 0, last;
	struct record r;
	size_t len;

	/* Return only committed entries, unless the caller requests a single
	 * entry.  In that case, the caller verifies the entry's checksum. */
	if (g != NULL && to != from && from >= g->log.first && to > g->commit)
		to = g->commit;
	if (g == NULL || from > to || from > g->log.last)
		return errtext(et, -ENOENT, "entry %llu not found",
		    (unsigned long long)from);
	if (from < g->log.first)
		prev_term = rebuild_term_of(&o->replica.log, from - 1);
	else if (from == g->log.first)
		prev_term = g->log.prev_term;
	else if (read_entries(o, &g->log, from - 1, from - 1, &len, &last) ==
		     0 &&
		 record_read(o->buf, len, &r) > 0)
		prev_term = r.term;
	if (read_entries(o, &g->log, from, to, &len, &last) < 0)
		return errtext(et, -ENOENT,
		    "the peer lacks entry %llu, or cannot read it",
		    (unsigned long long)from);
	*e = (struct repair_entries){.records = o->buf,
	    .len = len,
	    .from = from,
	    .to = last,
	    .prev_term = prev_term,
	    .commit = g->commit};
	return 0;
}
