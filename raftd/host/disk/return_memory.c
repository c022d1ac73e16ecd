/*
 * return_memory.c - return the memory of deleted data to the kernel.
 */
#include "raftd/host/disk/return_memory.h"

#include <malloc.h>

#include "raftd/host/log/log.h"

#define CHECKS_PER_PERIOD 24 /* of host_options.clean_ms */
/* Trimming blocks malloc(3), so it must free a quarter and this much. */
#define FREED_MIN (8u << 20)

static uint64_t
get_bytes(const struct host *h)
{
	return h->ops->used(h->fsm) +
	       (h->ops->watch != NULL ? h->ops->watch->bytes(h->fsm) : 0);
}

static void
trim_heap(void *unused)
{
	(void)unused;
	(void)malloc_trim(0);
}

bool
memory_turn(struct host *h)
{
	struct memory_use *m = &h->records.memory;
	const uint64_t bytes = get_bytes(h);
	struct job *j;

	if (bytes > m->peak)
		m->peak = bytes;
	if (m->checked_ms == 0 || m->checked_ms > h->now.wall_ms)
		m->checked_ms = h->now.wall_ms;
	if (h->opt.clean_ms == 0 || h->broken || h->stopping ||
	    h->now.wall_ms - m->checked_ms <
		h->opt.clean_ms / CHECKS_PER_PERIOD)
		return false;
	if (h->ops->watch != NULL &&
	    h->ops->watch->expire(h->fsm, replicated_now(h)))
		return true;
	m->checked_ms = h->now.wall_ms;
	if (bytes + FREED_MIN > m->peak - m->peak / 4 ||
	    h->log.jobs_out >= JOB_JOBS_MAX ||
	    (j = host_new_job(h, JOB_RELEASE)) == NULL)
		return false;
	m->peak = bytes;
	j->release = trim_heap;
	host_submit_job(h, j);
	return false;
}
