/*
 * job_history.h - what happened to each job, and the checks of it.
 *
 * The value of a job begins with its number.  The checks are:
 *  - No command of a job starts while another one can still be running.
 *  - In the end, each acknowledged job has succeeded or is listed as failed.
 *  - No job starts before its delay has passed, even while it is imported into
 *    a queue whose workers are waiting.
 *  - The delay after an attempt doubles, and none follows JOB_FINAL_STATUS.
 *  - The workers with --max-running run no more commands than that.
 *  - A client that deletes the value of a job also deletes its attempts.
 *  - A worker's --attempts applies unless the job was added with a number.
 *  - Without an import, no job gets more attempts than it was added with.
 *    A job fails only after all of them, and a job that is done leaves no keys.
 */
#ifndef TESTS_SIM_GATEWAYS_JOBS_JOB_HISTORY_H
#define TESTS_SIM_GATEWAYS_JOBS_JOB_HISTORY_H

#include "raftctl/command/jobs/job_slot.h"
#include "tests/sim/gateways/tasks.h"

#define JOBS_MAX 250	    /* all their keys fit into one page */
#define JOB_FINAL_STATUS 65 /* for --no-retry */

/* An export of the first queue can be imported as the second. */
enum { QUEUE_FIRST, QUEUE_COPY, QUEUES };

struct job_fate {
	bool must_end;	/* acknowledged, and not deleted by an import */
	bool has_ended; /* a command has succeeded, or it is listed as failed */
	uint64_t not_before_ns;
	uint64_t limit;		/* 0: the workers choose */
	uint64_t busy_until_ns; /* latest end of its last command */
	bool is_limited; /* the worker of that command has --max-running */
	uint64_t attempt, started_ns; /* of that command */
	/* the next attempt after `failed_attempt` must not start before this */
	uint64_t failed_attempt, retry_ns;
};

struct job_history {
	struct world *world;
	struct job_fate job[QUEUES][JOBS_MAX];
	unsigned count;
	uint64_t override_min; /* fewest attempts that a worker has imposed */
	unsigned writers;      /* tasks that can still add or import jobs */
	unsigned workers;      /* that have not drained the queues */
	bool was_reimported;   /* the first queue was written by an import */
	unsigned import_step;  /* see move_queue.c */
};

struct mp_span job_queue_prefix(unsigned queue);
unsigned job_number(struct mp_span value);
/* Send a request to a random node. */
enum wire_status job_call(struct task *, const char *method,
    const struct mp_buf *params, unsigned flags, struct mp_buf *result);
/* List the keys of a queue, and return their number.  Retry until it works. */
uint32_t job_list_keys(struct task *, unsigned queue, struct mp_buf *result,
    struct mp_cur *records);
/* Read the next record of that list, and return true if it has a lease. */
bool job_read_record(
    struct mp_cur *records, struct mp_span *key, struct mp_span *value);

/* Check the start of a command, and return the fate of its job. */
struct job_fate *job_check_start(
    struct job_history *, unsigned queue, const struct job_slot *);
/*
 * Record that the servers have accepted the failure in slot.status, which the
 * worker has reported since this time.
 */
void job_note_failure(struct job_history *, unsigned queue,
    const struct job_slot *, uint64_t since_ns);
/* Check that each `attempts` key of a queue belongs to a job. */
void job_check_remains(struct task *, struct job_history *, unsigned queue);
void job_check_end(struct task *, struct job_history *);

void run_job_worker(struct task *, void *history);
void run_queue_mover(struct task *, void *history);

#endif
