/*
 * check_offsets.c - check the committed offsets of the consumer group.
 *
 * All reads ask for stable offsets.  Such a read fails while a transaction with
 * a commit for the partition is open.
 */
#include <inttypes.h>

#include "tests/sim/gateways/kafka/history.h"

static bool
is_commit_for(const struct kafka_write *w, unsigned partition)
{
	return w->rank != 0 && w->partition == partition;
}

static bool
has_taken_effect(const struct kafka_history *h, const struct kafka_write *w)
{
	const struct kafka_transaction *t =
	    w->transaction != 0 ? &h->transaction[w->transaction] : NULL;

	return w->was_read ||
	       (w->acked_before != 0 &&
		   (t == NULL || (t->is_committed && !t->is_unchecked)));
}

struct offset_read
check_begin_offset_read(struct kafka_history *h, unsigned partition)
{
	const struct partition_history *p = &h->partition[partition];
	uint32_t newest = h->writes;

	while (newest > 0 && !(is_commit_for(&h->write[newest], partition) &&
				 has_taken_effect(h, &h->write[newest])))
		newest--;
	return (struct offset_read){
	    partition, newest, p->reader_rank, p->read_commit};
}

/*
 * Return true if the next coordinator may not know of a generation.
 * A generation is not stored while even the reserve of the disk is gone.
 * Without group 1, a coordinator can repeat the generations from before the
 * consumer group was last empty.
 * EXCUSE: "if the stream group's disk was completely full"
 * EXCUSE: "or if group 1 is unavailable"
 */
static bool
may_be_forgotten(const struct kafka_history *h, uint64_t generation)
{
	const struct world *w = h->world;

	return generation <= w->generations.forgotten ||
	       (generation < w->generations.refused_cap &&
		   w->generations.is_refused[generation]);
}

static void
check_commit(struct kafka_history *h, const struct offset_read *r, uint32_t n)
{
	struct kafka_write *w = &h->write[n];

	check_committed_read(h, n);
	w->was_read = true;
	if (w->acked_before != 0 && w->acked_before <= r->newest)
		world_fail(h->world,
		    "kafka: the offset moves back from %" PRIu32 " to %" PRIu32
		    " in partition %u",
		    r->newest, n, r->partition);
	if (w->rank < r->reader_rank && n != r->read_commit &&
	    !may_be_forgotten(h, r->reader_rank >> 32))
		world_fail(h->world,
		    "kafka: expelled member: its offset %" PRIu32
		    " lands after its successor has read offset %" PRIu32,
		    n, r->read_commit);
}

void
check_offset_read(struct kafka_history *h, const struct offset_read *r,
    uint64_t rank, int64_t offset)
{
	struct partition_history *p = &h->partition[r->partition];

	mark(MARK_KAFKA_OFFSET_READ);
	if (offset >= 1 && offset <= h->writes &&
	    is_commit_for(&h->write[offset], r->partition))
		check_commit(h, r, (uint32_t)offset);
	else if (offset != -1 || r->newest != 0)
		world_fail(h->world,
		    "kafka: lost offset: partition %u has %" PRId64
		    " instead of %" PRIu32,
		    r->partition, offset, r->newest);
	if (rank >= p->reader_rank) {
		p->reader_rank = rank;
		p->read_commit = offset > 0 ? (uint32_t)offset : 0;
	}
}

void
check_owner(struct kafka_history *h, int32_t owned_since, int32_t newest)
{
	if (owned_since < newest && !may_be_forgotten(h, (uint64_t)newest))
		world_fail(h->world,
		    "kafka: two owners: epoch %" PRId32
		    " commits after epoch %" PRId32 " has got the partition",
		    owned_since, newest);
}

void
check_assignment(struct kafka_history *h, int32_t generation, unsigned assigner)
{
	h->assigner = grow_array(h->assigner, &h->assigner_cap,
	    (uint64_t)generation, sizeof(h->assigner[0]));
	if (h->assigner[generation] != 0 &&
	    h->assigner[generation] != assigner &&
	    !may_be_forgotten(h, (uint64_t)generation))
		world_fail(h->world,
		    "kafka: generation %" PRId32 " has two assignments",
		    generation);
	h->assigner[generation] = assigner;
}
