/*
 * streamwriters.c - queries about the producers of a partition, and about the
 * partitions of an open transaction.
 *
 *   stream.producers [topic, partition, producer]
 *	-> {"exists", "next", "producers": [{"producer", "epoch", "seq", "time",
 *	    "first"}, ...]}
 *   stream.held [owner, transaction]
 *	-> {"partitions": [[topic, partition], ...]}
 *
 * The list begins at the given producer, and "next" continues it.  "seq" and
 * "time" are those of the producer's last record, and "first" is the offset at
 * which its open transaction begins.  The last page also has the transactions
 * whose producer the partition does not know, with only "first" and possibly
 * "producer".
 */
#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/streammethods.h"

#define PRODUCERS_PAGE 500

/* ---- stream.producers ---------------------------------------------------- */

static const struct stream_hold *
find_hold_of(const struct stream_part *p, uint64_t producer)
{
	const struct stream_hold *h;

	TAILQ_FOREACH (h, &p->txns.holds, in_part)
		if (h->producer == producer)
			break;
	return h;
}

static void
put_producer(struct mp_buf *b, const struct fsm *f, const struct stream_part *p,
    const struct stream_producer *w)
{
	const struct stream_batch *last = &w->batch[w->count - 1];
	const struct stream_hold *h = find_hold_of(p, w->id);

	mp_put_map(b, 4 + (h != NULL));
	mp_put_kv_u64(b, "producer", w->id);
	mp_put_kv_u64(b, "epoch", w->epoch);
	mp_put_kv_u64(b, "seq", (last->seq + last->count - 1) & INT32_MAX);
	mp_put_kv_u64(b, "time", stream_wall_time(f, f->applied, w->stamp));
	if (h != NULL)
		mp_put_kv_u64(b, "first", h->first);
}

/*
 * List the open transactions that put_producer() omits, because the partition
 * does not know their producers.  Return their number.
 */
static uint32_t
put_other_holds(struct mp_buf *b, const struct stream_part *p)
{
	const struct stream_hold *h;
	uint32_t count = 0;

	TAILQ_FOREACH (h, &p->txns.holds, in_part) {
		const struct stream_producer *w =
		    stream_producer_from(p, h->producer);
		const bool has_producer = h->producer != STREAM_NO_PRODUCER;

		if (w != NULL && w->id == h->producer)
			continue;
		mp_put_map(b, 1 + has_producer);
		if (has_producer)
			mp_put_kv_u64(b, "producer", h->producer);
		mp_put_kv_u64(b, "first", h->first);
		count++;
	}
	return count;
}

void
stream_query_producers(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	const struct stream_part *p =
	    stream_part(stream_topic(f, a->topic), a->partition);
	struct stream_producer *w =
	    p != NULL ? stream_producer_from(p, a->offset) : NULL;
	struct mp_buf list;
	uint32_t count = 0;

	mp_buf_init(&list);
	for (; w != NULL && count < PRODUCERS_PAGE; count++) {
		put_producer(&list, f, p, w);
		w = stream_producer_next(p, w);
	}
	if (p != NULL && w == NULL)
		count += put_other_holds(&list, p);
	mp_put_map(b, 2 + (w != NULL));
	mp_put_kv_bool(b, "exists", p != NULL);
	if (w != NULL)
		mp_put_kv_u64(b, "next", w->id);
	mp_put_str(b, "producers");
	mp_put_array(b, count);
	mp_put_raw(b, list.data, list.len);
	b->failed |= list.failed;
	mp_buf_release(&list);
}

/* ---- stream.held --------------------------------------------------------- */

void
stream_query_held(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	const struct stream_txn *t = streamtxn_find(f, a->topic);
	const struct stream_hold *first =
	    t != NULL && t->number == a->offset ? LIST_FIRST(&t->holds) : NULL;
	const struct stream_hold *h;
	uint32_t count = 0;

	for (h = first; h != NULL; h = LIST_NEXT(h, in_txn))
		count++;
	mp_put_map(b, 1);
	mp_put_str(b, "partitions");
	mp_put_array(b, count);
	for (h = first; h != NULL; h = LIST_NEXT(h, in_txn)) {
		mp_put_array(b, 2);
		mp_put_bin(b, h->part->topic->name, h->part->topic->len);
		mp_put_u64(b, h->part->number);
	}
}
