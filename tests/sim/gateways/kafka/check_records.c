/*
 * check_records.c - check the records and transactions that Kafka clients see.
 */
#include <inttypes.h>

#include "tests/sim/gateways/kafka/history.h"

static struct log_slot *
slot_at(struct kafka_history *h, unsigned partition, int64_t offset)
{
	struct partition_history *p = &h->partition[partition];

	/* Each record takes one offset, and nothing else does. */
	if (offset < 0 || offset >= h->writes) {
		world_fail(h->world,
		    "kafka: impossible offset %" PRId64 " in partition %u",
		    offset, partition);
		offset = 0;
	}
	p->slot = grow_array(
	    p->slot, &p->slot_cap, (uint64_t)offset, sizeof(p->slot[0]));
	if (p->end <= offset)
		p->end = offset + 1;
	return &p->slot[offset];
}

/* Return the transaction that decides about a write, or NULL. */
static struct kafka_transaction *
deciding_transaction(struct kafka_history *h, const struct kafka_write *w)
{
	struct kafka_transaction *t =
	    w->transaction != 0 ? &h->transaction[w->transaction] : NULL;

	return t == NULL || t->is_unchecked || w->is_adopted ? NULL : t;
}

static void
check_whole(struct kafka_history *h, uint32_t number)
{
	const struct kafka_transaction *t = &h->transaction[number];

	if (t->is_committed && t->skipped != 0)
		world_fail(h->world,
		    "kafka: torn transaction: %" PRIu32 " is committed, but "
		    "consumers skip its record %" PRIu32,
		    number, t->skipped);
}

void
check_transaction_committed(struct kafka_history *h, uint32_t number)
{
	h->transaction[number].is_committed = true;
	check_whole(h, number);
}

/* Check an offset after something new became known about it. */
static void
check_slot(struct kafka_history *h, const struct log_slot *s)
{
	const struct kafka_write *w;
	struct kafka_transaction *t;

	if (s->record == 0 || !s->is_skipped)
		return;
	w = &h->write[s->record];
	t = deciding_transaction(h, w);
	if (w->transaction == 0 || s->is_read)
		world_fail(h->world,
		    "kafka: lost record: a consumer skips record %" PRIu32,
		    s->record);
	if (t != NULL) {
		t->skipped = s->record;
		check_whole(h, w->transaction);
	}
}

void
check_record_offset(struct kafka_history *h, uint32_t record,
    unsigned partition, int64_t offset)
{
	struct log_slot *s = slot_at(h, partition, offset);
	struct kafka_write *w =
	    record >= 1 && record <= h->writes ? &h->write[record] : NULL;

	if (w == NULL || w->partition != partition || w->rank != 0) {
		world_fail(h->world,
		    "kafka: no producer sent record %" PRIu32
		    " to partition %u",
		    record, partition);
		return;
	}
	if (w->offset != -1 && w->offset != offset)
		world_fail(h->world,
		    "kafka: duplicate: record %" PRIu32 " has the offsets "
		    "%" PRId64 " and %" PRId64,
		    record, w->offset, offset);
	if (s->record != 0 && s->record != record)
		world_fail(h->world,
		    "kafka: inconsistent offset: %" PRId64 " in partition %u "
		    "has the records %" PRIu32 " and %" PRIu32,
		    offset, partition, s->record, record);
	w->offset = offset;
	s->record = record;
	check_slot(h, s);
}

void
check_committed_read(struct kafka_history *h, uint32_t write)
{
	const struct kafka_write *w = &h->write[write];
	const struct kafka_transaction *t = deciding_transaction(h, w);

	if (w->offset != -1) {
		struct log_slot *s = slot_at(h, w->partition, w->offset);

		s->is_read = true;
		check_slot(h, s);
	}
	if (w->is_adopted)
		mark(MARK_KAFKA_ADOPTED_READ);
	if (t == NULL)
		return;
	if (!t->is_commit_asked)
		world_fail(h->world,
		    "kafka: aborted read: %s %" PRIu32 " is visible without a "
		    "commit of transaction %" PRIu32,
		    w->rank == 0 ? "record" : "offset", write, w->transaction);
	check_transaction_committed(h, w->transaction);
}

void
check_skipped(struct kafka_history *h, unsigned partition, int64_t offset)
{
	struct log_slot *s = slot_at(h, partition, offset);

	mark(MARK_KAFKA_SKIPPED);
	s->is_skipped = true;
	check_slot(h, s);
}

void
check_expired(
    struct kafka_history *h, unsigned partition, int64_t offset, int64_t start)
{
	const struct partition_history *p = &h->partition[partition];
	const struct world *w = h->world;

	if (start <= offset)
		world_fail(w,
		    "kafka: offset %" PRId64 " is out of range, although "
		    "partition %u starts at %" PRId64,
		    offset, partition, start);
	mark(MARK_KAFKA_OVERTAKEN);
	for (; offset < start && offset < p->end; offset++) {
		const uint32_t record = p->slot[offset].record;

		if (offset >= p->trimmed && record != 0 &&
		    w->now - h->write[record].sent_ns <
			w->conf.retention_ms * SIM_MS)
			world_fail(w,
			    "kafka: lost record: %" PRIu32 " expires too early",
			    record);
	}
}

void
check_record_order(struct kafka_history *h)
{
	for (uint32_t i = 1; i <= h->writes; i++) {
		const struct kafka_write *w = &h->write[i];
		uint32_t before = w->offset != -1 ? w->previous : 0;

		while (before != 0 && h->write[before].offset == -1)
			before = h->write[before].previous;
		if (before != 0 && h->write[before].offset > w->offset)
			world_fail(h->world,
			    "kafka: reordered: record %" PRIu32 " comes before "
			    "record %" PRIu32 " of the same producer",
			    i, before);
	}
}
