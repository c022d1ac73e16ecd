/*
 * streamchanges.c - report the offsets of the partitions that have changed.
 */
#include "raftd/fsm/stream/streamchanges.h"

#include "raftd/fsm/stream/streamstate.h"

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

void
streamchanges_put(const struct fsm *f, uint64_t rev, struct mp_buf *reply)
{
	const bool is_complete = rev < f->floor || rev > f->rev;

	mp_put_map(reply, 4);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_bool(reply, "complete", is_complete);
	mp_put_str(reply, "partitions");
	if (is_complete)
		put_all_parts(f, reply);
	else
		put_changed_parts(f, rev, reply);
}
