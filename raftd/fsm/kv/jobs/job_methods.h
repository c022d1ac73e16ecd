/*
 * job_methods.h - the methods that hand out the jobs of a queue and end them.
 *
 * The first parameter is the prefix of the queue's keys, which
 * raftctl/lib/records/job_keys.h describes.  raftrpc(5) has the options and
 * results.
 *
 * Each command can be repeated: a claim that has a job gets the same job again,
 * and a claim that has ended changes nothing.  No command counts as growth of
 * the store, because workers free a full store.
 */
#ifndef RAFTD_FSM_KV_JOBS_JOB_METHODS_H
#define RAFTD_FSM_KV_JOBS_JOB_METHODS_H

#include "raftctl/lib/records/job_keys.h"
#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Shortest delay of a job whose `taken` key has lost its time to live in an
 * import.  Its attempt may still run in the cluster that was exported.
 */
#define JOB_IMPORT_DELAY_MS 60000
/* A result contains a value up to this length, so that it fits a session. */
#define JOB_VALUE_INLINE_MAX 512

kv_apply_fn jobmethods_take, jobmethods_renew, jobmethods_end, jobmethods_retry;
uint64_t jobmethods_fingerprint(const struct kv_args *);

/* see struct fsm_supply_ops */
struct fsm_supply jobmethods_supply(
    const struct fsm *, struct mp_span params, struct mp_buf *nothing);
uint64_t jobmethods_supply_changes(const struct fsm *);

/*
 * Complete a job that `append` has stored under this key: record its time and
 * options.  `lease` is the lease of the append, or NULL.  With the option
 * `delay`, it holds the delay instead of the job.  Return 0 or -ENOMEM.
 */
int jobmethods_add(
    struct fsm *, const struct kv_args *, struct mp_span key, struct lease *);

/*
 * Delete the other keys of the jobs that a client has deleted, in the same
 * revision.  The command's changes are at the indexes `first` to before `end`
 * of the history.  Return 0 or -ENOMEM.
 */
int jobmethods_clean(struct fsm *, size_t first, size_t end);

/* Return the attempts of a job.  They are zero if the job has no such key. */
struct job_attempts jobmethods_attempts(const struct fsm *, struct job_name);

#endif
