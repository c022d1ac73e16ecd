/*
 * remove_topics.c - remove deleted topics from their stream groups.
 */
#include "raftd/kafka/topics/remove_topics.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

/*
 * An unknown group counts as deleted after this time.  Before that, it may be a
 * new group that this process does not know yet.
 */
#define MISSING_NS 5000000000ull

static bool
has_only_offsets(const struct streams *s, const struct partition_record *layout)
{
	for (unsigned i = 0; i < layout->groups; i++)
		if (layout->group[i] == s->group)
			return false;
	return !s->is_deleted;
}

void
removal_put_operations(struct mp_buf *b, const struct kafka *k,
    struct mp_span topic, const struct partition_record *layout)
{
	const struct cluster *c = &k->cluster;
	struct removal_note note[PARTITION_GROUPS_MAX + CLUSTER_STREAMS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < layout->groups; i++)
		note[count++] = (struct removal_note){layout->group[i], false};
	for (unsigned i = 0; i < c->groups; i++)
		if (has_only_offsets(&c->streams[i], layout))
			note[count++] =
			    (struct removal_note){c->streams[i].group, true};
	own_keys_put_removal(b, topic, note, count);
}

void
removal_begin_if_done(struct mp_buf *b, const struct kafka *k,
    struct mp_span topic, uint32_t more)
{
	const struct cluster *c = &k->cluster;

	own_keys_begin(b, c->groups + more);
	for (unsigned i = 0; i < c->groups; i++)
		own_keys_if(b, own_keys_removed(c->streams[i].group, topic), 0);
}

static void start_notes(struct kafka *);

/* End the work on a note.  After an error, a later poll finds it again. */
static void
end_note(struct kafka *k, bool is_deleted)
{
	struct removal *m = &k->removal;

	m->calls--;
	m->has_failed |= !is_deleted;
	if (m->calls == 0 && !m->has_failed)
		cluster_poll_now(k); /* there may be further notes */
	start_notes(k);
}

static void
on_note_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	end_note(k, r->status == WIRE_OK);
}

static struct mp_span
topic_of_note(const struct queued_note *n)
{
	return mp_span(n->name + n->topic_at, n->len - n->topic_at);
}

/* Delete the note, unless a later deletion has written it again. */
static bool
delete_note(struct kafka *k, struct queued_note *n)
{
	struct mp_buf b;

	own_keys_end_removal(&b, n->group, topic_of_note(n), n->rev);
	return own_call_run(&n->call, k, 1, "txn", &b, 0, on_note_deleted);
}

static void
on_partitions_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	if (r->status != WIRE_OK || !delete_note(k, (struct queued_note *)call))
		end_note(k, false);
}

static bool
is_led_here(const struct kafka *k, uint32_t group)
{
	const struct streams *s = cluster_streams(k, group);

	return s != NULL && s->has_replica && s->leader == k->cluster.self;
}

static bool
delete_partitions(struct kafka *k, struct queued_note *n)
{
	const struct mp_span topic = topic_of_note(n);
	struct mp_buf b;

	if (!is_led_here(k, n->group))
		return false;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_strn(&b, topic.p, topic.len);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "topic_id", n->rev);
	return own_call_run(&n->call, k, n->group,
	    n->has_only_offsets ? "stream.reset" : "stream.delete", &b, 0,
	    on_partitions_deleted);
}

static void
start_notes(struct kafka *k)
{
	struct removal *m = &k->removal;

	while (!m->has_failed && m->started < m->notes &&
	       m->calls < REMOVAL_CALLS_MAX) {
		struct queued_note *n = &m->note[m->started++];

		m->calls +=
		    n->is_orphan ? delete_note(k, n) : delete_partitions(k, n);
	}
	if (m->calls > 0)
		return;
	m->notes = m->started = 0;
	m->has_failed = false;
}

/*
 * Return true if this server deletes the notes of a group because the group has
 * been unknown for MISSING_NS.  The partitions of a deleted group were deleted
 * with it.  Handle one group at a time.
 */
static bool
is_group_missing(struct kafka *k, uint32_t group)
{
	struct removal *m = &k->removal;
	const uint64_t now = process_now(&k->process);

	if (cluster_streams(k, group) != NULL ||
	    k->cluster.first_leader != k->cluster.self)
		return false;
	if (m->missing == 0 || now - m->missing_ns > 2 * MISSING_NS) {
		m->missing = group;
		m->missing_ns = now;
	}
	return m->missing == group && now - m->missing_ns > MISSING_NS;
}

static bool
fits_round(const struct kafka *k, const struct queued_note *n)
{
	const struct removal *m = &k->removal;
	const struct queued_note *last;

	if (m->notes == 0)
		return true;
	last = &m->note[m->notes - 1];
	return m->notes < REMOVAL_NOTES_MAX &&

	       mp_span_compare(mp_span(n->name, n->len),
		   mp_span(last->name, last->len)) > 0;
}

bool
removal_handle_note(
    struct kafka *k, struct mp_span name, struct mp_span value, uint64_t rev)
{
	const uint8_t *slash = memchr(name.p, '/', name.len);
	struct queued_note n = {.rev = rev,
	    .len = name.len,
	    .has_only_offsets = mp_span_eq(value, REMOVAL_OFFSETS)};

	if (slash == NULL || name.len > sizeof(n.name))
		return true;
	memcpy(n.name, name.p, name.len);
	n.topic_at = (size_t)(slash - name.p) + 1;
	if (n.topic_at == n.len || n.len - n.topic_at > PART_TOPIC_MAX)
		return true;
	n.group = (uint32_t)strtoul((const char *)name.p, NULL, 10);
	n.is_orphan = is_group_missing(k, n.group);
	if ((!n.is_orphan && !is_led_here(k, n.group)) || !fits_round(k, &n))
		return false;
	k->removal.note[k->removal.notes++] = n;
	start_notes(k);
	return true;
}
