/*
 * streamchanges.c - report the partitions that have changed.
 *
 *   stream.changes [rev, {wait, max_stale}]
 *	-> {"rev", "complete",
 *	    "partitions": [[topic, partition, start, stable, end], ...]}
 *
 * Wait up to `wait` ms until this replica's revision differs.  Repeated
 * elements are equal.  If "complete" is true, all partitions are listed: after
 * a deleted topic, more than 1024 changes, or a future revision.  With
 * `max_stale`, fail with BUSY unless the replica has served a linearizable read
 * within that many ms.  The client needs the right to read all keys.
 */
#include "raftd/fsm/stream/streamchanges.h"

#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/streammethods.h"

static void
put_offsets(struct mp_buf *b, const struct stream_part *p)
{
	mp_put_array(b, 5);
	mp_put_bin(b, p->topic->name, p->topic->len);
	mp_put_u64(b, p->number);
	mp_put_u64(b, p->start);
	mp_put_u64(b, stream_stable(p));
	mp_put_u64(b, p->end);
}

static void
put_all_parts(const struct fsm *f, struct mp_buf *b)
{
	mp_put_array(b, f->parts);
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			put_offsets(b, f->topic[i]->part[k]);
}

/* Return true if the next change after number `i` has the same partition. */
static bool
changes_again(const struct fsm *f, uint64_t i)
{
	return i + 1 < f->rev &&
	       f->change[i % CHANGES] == f->change[(i + 1) % CHANGES];
}

static void
put_changed_parts(const struct fsm *f, uint64_t rev, struct mp_buf *b)
{
	uint32_t count = 0;

	for (uint64_t i = rev; i < f->rev; i++)
		count += !changes_again(f, i);
	mp_put_array(b, count);
	for (uint64_t i = rev; i < f->rev; i++)
		if (!changes_again(f, i))
			put_offsets(b, f->change[i % CHANGES]);
}

/* Return true if the changes after revision `rev` are not known. */
static bool
lacks_changes(const struct fsm *f, uint64_t rev)
{
	return rev < f->floor || rev > f->rev;
}

/* Write a result up to its list of partitions. */
static void
begin_result(const struct fsm *f, uint64_t rev, struct mp_buf *reply)
{
	mp_put_map(reply, 4);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_bool(reply, "complete", lacks_changes(f, rev));
	mp_put_str(reply, "partitions");
}

static enum wire_status
poll_group(const struct fsm *f, uint64_t rev, bool now, struct mp_buf *reply)
{
	if (rev == f->rev && !now)
		return WIRE_ABSENT;
	begin_result(f, rev, reply);
	if (lacks_changes(f, rev))
		put_all_parts(f, reply);
	else
		put_changed_parts(f, rev, reply);
	return WIRE_OK;
}

static bool
is_listed(const struct fsm *f, uint64_t i, const struct stream_topic *t)
{
	return f->change[i % CHANGES]->topic == t && !changes_again(f, i);
}

static enum wire_status
poll_topic(const struct fsm *f, const struct stream_topic *t, uint64_t rev,
    bool now, struct mp_buf *reply)
{
	const uint64_t first = lacks_changes(f, rev) ? f->rev : rev;
	uint32_t count = 0;

	for (uint64_t i = first; i < f->rev; i++)
		count += is_listed(f, i, t);
	if (count == 0 && !lacks_changes(f, rev) && !now)
		return WIRE_ABSENT;
	begin_result(f, rev, reply);
	mp_put_array(reply, count);
	for (uint64_t i = first; i < f->rev; i++)
		if (is_listed(f, i, t))
			mp_put_u64(reply, f->change[i % CHANGES]->number);
	return WIRE_OK;
}

/* The two methods differ in their first parameter. */
static struct mp_span
find_method(struct mp_span params)
{
	struct mp_cur c = mp_cur_span(params);
	const char *name = "stream.changes";
	struct mp_span topic;
	uint32_t count;

	if (mp_read_array(&c, &count) == 0 && mp_read_bytes(&c, &topic) == 0)
		name = "stream.wait";
	return mp_span(name, strlen(name));
}

enum wire_status
streamchanges_poll(const struct fsm *f, struct mp_span params, uint64_t *since,
    bool now, struct mp_buf *reply, struct wire_error *err)
{
	const uint64_t checked = *since;
	struct stream_args a;
	const enum wire_status st =
	    streammethods_read(find_method(params), params, NULL, &a, err);

	if (st != WIRE_OK)
		return st;
	*since = f->rev;
	if (a.topic.len == 0)
		return poll_group(f, a.offset, now, reply);
	/* Changes of other topics may have displaced the client's revision. */
	return poll_topic(f, stream_topic(f, a.topic),
	    checked != UINT64_MAX ? checked : a.offset, now, reply);
}
