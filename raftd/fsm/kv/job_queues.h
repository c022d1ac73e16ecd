/*
 * job_queues.h - report the depth and the age of job queues.
 */
#ifndef RAFTD_FSM_KV_JOB_QUEUES_H
#define RAFTD_FSM_KV_JOB_QUEUES_H

#include "raftd/fsm/kv/kvargs.h"

/* The spans are valid until the next entry is applied. */
struct queue_summary {
	struct mp_span prefix, name;
	uint64_t waiting, running, delayed, failed;
	/* replicated time since which the next job waits, or 0 */
	uint64_t since;
};

/*
 * Replace a summary by that of the next queue, or return false.  Begin with a
 * summary that is filled with zeroes.
 */
bool job_queues_next(const struct fsm *, struct queue_summary *);
kv_query_fn job_queues_list; /* the method job.queues */

#endif
