/*
 * return_memory.c - return the memory of deleted data to the kernel.
 */
#include "raftd/host/disk/return_memory.h"

#include <sys/param.h>

#include "raftctl/lib/base/heap_trim.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/replicate/replicate.h"

#define CHECKS_PER_PERIOD 24 /* of host_options.clean_ms */
/* The newest entries stay at any age. */
#define CACHE_MIN (64u << 10)
#define RELEASED_MAX 4096 /* entries per turn */

static uint64_t
get_bytes(const struct host *h)
{
	return h->ops->used(h->fsm) +
	       (h->ops->watch != NULL ? h->ops->watch->bytes(h->fsm) : 0);
}

/* Return the last entry that neither this server nor a follower needs. */
static uint64_t
find_last_unneeded(const struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;
	uint64_t last = MIN(h->st.durable, h->applied);

	/* The lag of a follower in bytes counts only cached entries. */
	for (uint32_t i = 0; h->st.role == RAFT_LEADER && i < c->count; i++)
		last = MIN(last, members_match(h, c->member[i].id));
	return last;
}

/* Release cached entries of this age.  Return true if more may be left. */
static bool
release_old_entries(struct host *h, uint64_t age_ms)
{
	const uint64_t first = h->recent.first, now = replicated_now(h),
		       done = find_last_unneeded(h);
	const struct recent_slot *s;
	uint64_t end = first;

	while (end <= done && end - first < RELEASED_MAX &&
	       (s = recent_at(&h->recent, end)) != NULL &&
	       record_stamp(s->blob->data + s->offset) + age_ms <= now)
		end++;
	recent_trim(&h->recent, CACHE_MIN, end - 1);
	return h->recent.first - first == RELEASED_MAX;
}

/*
 * The size of the state omits the buffers of past requests, entries and
 * snapshots.  A group with few writes therefore also trims once per period.  A
 * busy group would need the memory again immediately.
 */
static bool
is_trim_due(const struct host *h, uint64_t bytes)
{
	const struct memory_use *m = &h->records.memory;

	return bytes + HEAP_TRIM_MIN <= m->peak - m->peak / 4 ||
	       (m->checked_ms / h->opt.clean_ms !=
		       h->now.wall_ms / h->opt.clean_ms &&
		   h->recent.bytes <=
		       MAX(CACHE_MIN, h->opt.cache_bytes_max / 2));
}

static void
trim_heap(void *unused)
{
	(void)unused;
	heap_trim();
}

bool
memory_turn(struct host *h)
{
	struct memory_use *m = &h->records.memory;
	const uint64_t bytes = get_bytes(h);
	const uint64_t interval_ms = h->opt.clean_ms / CHECKS_PER_PERIOD;
	struct job *j;

	if (bytes > m->peak)
		m->peak = bytes;
	if (m->checked_ms == 0 || m->checked_ms > h->now.wall_ms)
		m->checked_ms = h->now.wall_ms;
	if (h->opt.clean_ms == 0 || h->broken || h->stopping ||
	    h->now.wall_ms - m->checked_ms < interval_ms)
		return false;
	if ((h->ops->watch != NULL &&
		h->ops->watch->expire(h->fsm, replicated_now(h))) ||
	    release_old_entries(h, interval_ms))
		return true;
	/* On a slow disk, further trims would fill the queue of the writes. */
	if (!m->is_trimming && is_trim_due(h, bytes) &&
	    h->log.jobs_out < JOB_JOBS_MAX &&
	    (j = host_new_job(h, JOB_RELEASE)) != NULL) {
		m->is_trimming = true;
		m->peak = bytes;
		j->release = trim_heap;
		host_submit_job(h, j);
	}
	m->checked_ms = h->now.wall_ms;
	return false;
}

void
memory_release_done(struct host *h, const struct job *j)
{
	if (j->release == trim_heap)
		h->records.memory.is_trimming = false;
}
