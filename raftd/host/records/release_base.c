/*
 * release_base.c - delete old log on a full disk without waiting for a base.
 */
#include "raftd/host/records/release_base.h"

#include "raftd/host/records/records.h"

#define CHECK_NS UINT64_C(200000000)

bool
release_is_possible(const struct host *h)
{
	return h->log.space.log_bytes != 0;
}

bool
replica_has_released_base(const struct host *h)
{
	return h->records.release.is_active;
}

/* Return true if the disk cannot wait until the copies reach a snapshot. */
static bool
is_tight(const struct host *h)
{
	const struct replica_lack *lack = &h->records.retained.lack;
	const uint64_t free_bytes = retain_free_bytes(h);

	if (lack->records || !release_is_possible(h))
		return false;
	if (lack->copy_before == 0)
		return h->log.space.is_short &&
		       free_bytes < pressure_reserve(h) / 3 * 2;
	return h->log.space.is_short ||
	       h->ops->copy->survey(h->fsm, lack->copy_before).bytes >
		   free_bytes / 4;
}

uint64_t
release_choose_entry(struct host *h)
{
	struct release *r = &h->records.release;
	uint64_t needs;

	/* The searches visit all partitions. */
	if (h->now.mono_ns < r->next_ns)
		return 0;
	r->next_ns = h->now.mono_ns + CHECK_NS;
	if (!is_tight(h))
		return 0;
	needs = h->ops->log->needs(h->fsm);
	if (needs > h->records.log_from + 1)
		needs = h->records.log_from + 1;
	if (needs <= h->st.first || needs == r->asked)
		return 0;
	r->asked = needs;
	return needs;
}

uint64_t
release_find_start(const struct host *h)
{
	const uint64_t first = h->records.release.first;

	return first > h->st.first && first <= h->st.applied + 1 &&
		       first <= h->st.durable + 1 &&
		       first <= h->ops->log->needs(h->fsm) && is_tight(h)
		   ? first - 1
		   : 0;
}
