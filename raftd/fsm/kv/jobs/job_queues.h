/*
 * job_queues.h - report the depth and the age of job queues.
 */
#ifndef RAFTD_FSM_KV_JOBS_JOB_QUEUES_H
#define RAFTD_FSM_KV_JOBS_JOB_QUEUES_H

#include "raftd/fsm/kv/args/kvargs.h"

/*
 * Replace a summary by that of the next queue, or return false.  Begin with a
 * summary that is filled with zeroes.
 */
bool job_queues_next(const struct fsm *, struct fsm_queue *);
kv_query_fn job_queues_list; /* the method job.queues */

#endif
