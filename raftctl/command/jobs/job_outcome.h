/*
 * job_outcome.h - find out whether a job is open, or how it has ended.
 *
 * A job that is done leaves no keys, so the history of the store must show how
 * it has ended.  The servers record a success in the `attempts` key.  A worker
 * that uses transactions deletes the `open` key and its claim in one revision.
 * If the history is too short, the worker may have left a key (kept_result.h).
 * Without such evidence, a job never counts as done.
 */
#ifndef RAFTCTL_COMMAND_JOBS_JOB_OUTCOME_H
#define RAFTCTL_COMMAND_JOBS_JOB_OUTCOME_H

#include <sys/queue.h>

#include "raftctl/command/jobs/job_records.h"

extern const char job_state_missing[]; /* the queue never had the job */
extern const char job_state_unknown[]; /* the history is too short to tell */

struct awaited {
	const struct queue *queue;
	uint64_t append_rev; /* 0: no append has issued such an ID */
	uint64_t since; /* the changes of its `open` key are known up to here */
	uint64_t deleted_rev;	 /* of that key; 0: no such change is known */
	bool was_found;		 /* an earlier revision has a key of the job */
	bool is_open;		 /* at the last check */
	enum wire_status status; /* of the last check among many */
	struct job_row row;	 /* row.state is NULL while the job is open */
	struct client_answer answer, failed; /* memory for records */
	STAILQ_ENTRY(awaited) next;	     /* for the owner */
};

/* The ID must stay valid until job_outcome_release(). */
void job_outcome_init(struct awaited *, const struct queue *, const char *id);
void job_outcome_release(struct awaited *);
/*
 * Set either is_open or row.state, for revision *rev.  If neither is set, check
 * the job again.  If *rev is 0, set it to the current revision.  Return
 * WIRE_COMPACTED if *rev was discarded.  An error is in answer.error.
 */
enum wire_status job_outcome_check(struct awaited *, uint64_t *rev);
/*
 * Check up to JOB_CHECKS_MAX jobs for a revision other than 0, with the round
 * trips of one job.  Set the `status` of each.
 */
#define JOB_CHECKS_MAX 512
void job_outcome_check_many(
    struct awaited *const *, size_t count, uint64_t rev);

#endif
