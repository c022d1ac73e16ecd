/*
 * streamtxnsave.c - the saved form of the transactions of a stream group.
 *
 * This part follows the rest of the state (streamsave.c), but only if the group
 * has had transactions.  It consists of an array of owners, and an array of the
 * partitions that have holds or aborted ranges.  If a hold has a producer, that
 * number precedes its owner.
 */
#include "raftd/fsm/stream/state/streamform.h"

static bool
has_transactions(const struct stream_part *p)
{
	return !TAILQ_EMPTY(&p->txns.holds) || p->txns.aborts > 0;
}

static void
put_owner(struct mp_buf *b, const struct fsm *f, const struct stream_txn *t)
{
	mp_put_bin(b, t->owner, t->len);
	PUT(b, t->number, t->is_open, t->until);
	mp_put_array(b, t->pendings);
	for (uint32_t i = 0; i < t->pendings; i++)
		streamsave_put_reader(b, f, t->pending[i]);
}

static void
put_part_transactions(struct mp_buf *b, const struct stream_part *p)
{
	const struct stream_aborted *range = p->txns.aborted;
	const struct stream_hold *h;
	uint32_t holds = 0;

	mp_put_bin(b, p->topic->name, p->topic->len);
	mp_put_u64(b, p->number);
	TAILQ_FOREACH (h, &p->txns.holds, in_part)
		holds++;
	mp_put_array(b, holds);
	TAILQ_FOREACH (h, &p->txns.holds, in_part) {
		if (h->producer != STREAM_NO_PRODUCER)
			mp_put_u64(b, h->producer);
		mp_put_bin(b, h->txn->owner, h->txn->len);
		mp_put_u64(b, h->first);
	}
	mp_put_array(b, p->txns.aborts);
	for (uint32_t i = 0; i < p->txns.aborts; i++)
		PUT(b, range[i].owner, range[i].number, range[i].first,
		    range[i].end);
}

void
streamtxn_save(struct mp_buf *b, const struct fsm *f)
{
	uint32_t parts = 0;

	/* The table of owners never becomes empty again. */
	if (f->txns == 0)
		return;
	mp_put_array(b, f->txns);
	for (uint32_t i = 0; i < f->txns; i++)
		put_owner(b, f, f->txn[i]);
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			parts += has_transactions(f->topic[i]->part[k]);
	mp_put_array(b, parts);
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			if (has_transactions(f->topic[i]->part[k]))
				put_part_transactions(b, f->topic[i]->part[k]);
}

static void
get_owner(struct stream_input *input, struct fsm *f)
{
	struct mp_span owner = get_bytes(input, STREAM_TOPIC_LEN_MAX);
	struct stream_txn *t;
	uint32_t n;

	if (owner.len == 0 || streamtxn_search(f, owner) != f->txns)
		(void)set_input_error(input, -EBADMSG);
	if (input->error != 0)
		return;
	if (streamtxn_new(f, owner, &t) < 0) {
		(void)set_input_error(input, -ENOMEM);
		return;
	}
	t->number = get_number(input);
	t->is_open = get_number(input) != 0;
	t->until = get_number(input);
	n = get_count(input, t->is_open ? STREAM_TXN_READERS_MAX : 0);
	for (; n > 0 && input->error == 0; n--)
		if (streamtxn_add_reader(t, streamsave_get_reader(input, f)) <
		    0)
			(void)set_input_error(input, -ENOMEM);
	streamtxn_update_digest(f, t);
}

static void
get_holds(struct stream_input *input, struct fsm *f, struct stream_part *p)
{
	uint64_t before = 0;

	for (uint32_t n = get_count(input, STREAM_TXNS_MAX);
	     n > 0 && input->error == 0; n--) {
		const uint64_t producer = mp_peek(&input->c) == MP_UINT
					      ? get_number_to(input, INT64_MAX)
					      : STREAM_NO_PRODUCER;
		struct stream_txn *t =
		    streamtxn_find(f, get_bytes(input, STREAM_TOPIC_LEN_MAX));
		uint64_t first = get_number(input);

		if (t == NULL || !t->is_open || first < before ||
		    first > p->end)
			(void)set_input_error(input, -EBADMSG);
		else if (streamtxn_add_hold(f, t, p, first, producer) < 0)
			(void)set_input_error(input, -ENOMEM);
		before = first;
	}
}

static void
get_aborted(struct stream_input *input, struct fsm *f, struct stream_part *p)
{
	struct stream_aborted range = {.number = 0};

	for (uint32_t n = get_count(input, UINT32_MAX / 2);
	     n > 0 && input->error == 0; n--) {
		uint64_t before = range.number;

		range.owner = get_number(input);
		range.number = get_number(input);
		range.first = get_number(input);
		range.end = get_number(input);
		if (range.number < before || range.first >= range.end ||
		    range.end > p->end)
			(void)set_input_error(input, -EBADMSG);
		else if (streamtxn_add_aborted(f, p, range) < 0)
			(void)set_input_error(input, -ENOMEM);
	}
}

void
streamtxn_load(struct stream_input *input, struct fsm *f)
{
	uint32_t n = get_count(input, STREAM_TXNS_MAX);

	if (n == 0)
		(void)set_input_error(input, -EBADMSG);
	for (; n > 0 && input->error == 0; n--)
		get_owner(input, f);
	for (n = get_count(input, STREAM_PARTS_MAX); n > 0 && input->error == 0;
	     n--) {
		struct mp_span topic = get_bytes(input, STREAM_TOPIC_LEN_MAX);
		struct stream_part *p =
		    stream_part(stream_topic(f, topic), get_number(input));

		if (p == NULL || has_transactions(p)) {
			(void)set_input_error(input, -EBADMSG);
			return;
		}
		get_holds(input, f, p);
		get_aborted(input, f, p);
	}
}
