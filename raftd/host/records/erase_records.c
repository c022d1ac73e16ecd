/*
 * erase_records.c - how the removal of deleted data differs in a stream group.
 */
#include "raftd/host/records/erase_records.h"

#include <sys/param.h>

#include "raftd/host/log/log.h"
#include "raftd/host/records/retains.h"

#define STREAM_PERIODS 7
/* Copies per period, in multiples of the size between snapshots: 2 GB. */
#define COPIES_PER_PERIOD 32

unsigned
retain_erase_periods(const struct host *h)
{
	return retains(h) ? STREAM_PERIODS : 1;
}

uint64_t
retain_copy_periods(const struct host *h, uint64_t index)
{
	const uint64_t size =
	    MAX(h->opt.snapshot_bytes, h->opt.wal_segment_size);

	if (!retains(h))
		return 0;
	return h->ops->copy->survey(h->fsm, index + 1).bytes /
	       (COPIES_PER_PERIOD * size);
}

/* Do not copy all records of a stream group without a sign of a deletion. */
bool
retain_suspects_deletions(const struct host *h)
{
	return !retains(h) || h->ops->copy->has_removed(h->fsm);
}

bool
retain_search_segment(struct host *h, uint64_t index)
{
	struct job *j =
	    retains(h) ? host_new_job(h, JOB_FIND_NEXT_SEGMENT) : NULL;

	if (j == NULL)
		return false;
	j->stream_log = h->records.stream_log;
	j->from = index;
	host_submit_job(h, j);
	return true;
}

/* Wait for the copies, because a start cannot use an older snapshot later. */
bool
retain_prepare_cut(struct host *h, uint64_t index)
{
	if (!retains(h))
		return true;
	h->records.erase.base = index;
	return index <= h->st.durable && index < h->ops->log->needs(h->fsm);
}

/* Only a later entry shows where an archived segment ends. */
bool
retain_has_cut(const struct host *h, uint64_t index)
{
	return h->st.first > index && (!retains(h) || h->st.durable > index);
}
