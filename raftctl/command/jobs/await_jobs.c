/*
 * await_jobs.c - job wait: wait until jobs are no longer open.
 *
 * The history of the store shows only for a while how a job has ended.  One
 * watch therefore covers all jobs, and each job is checked as soon as it ends.
 * The checks read the revision that the watch has reached.  A job that ends
 * meanwhile is thus left to the watch, and needs no search in the history.
 */
#include <stdlib.h>

#include "raftctl/command/jobs/job_commands.h"
#include "raftctl/command/jobs/job_outcome.h"

/* longest wait for a change; shorter than the timeout for a silent server */
#define WAIT_MS 700
#define WATCH_LIMIT_MS 3000 /* for such a wait and its response */
#define RETRY_MS 50	    /* pause after a failed request */

struct waiter {
	const struct queue *queue;
	struct awaited *jobs; /* in the order of the arguments */
	struct awaited **by_id;
	size_t count, printed;
	STAILQ_HEAD(, awaited) unchecked;
	uint64_t since; /* deletions are known up to here; 0: none is known */
	uint64_t now;	/* replicated time; 0: not read since the last watch */
	struct client_answer answer;
	struct output_table table;
	int outcome; /* exit status for the printed jobs */
};

static int
compare_ids(const void *a, const void *b)
{
	return mp_span_compare((*(struct awaited *const *)a)->row.id,
	    (*(struct awaited *const *)b)->row.id);
}

static void
plan_check(struct waiter *w, struct awaited *j)
{
	if (j->is_open)
		STAILQ_INSERT_TAIL(&w->unchecked, j, next);
	j->is_open = false;
}

/* Begin again at the current revision, because the watch cannot continue. */
static void
plan_all_checks(struct waiter *w)
{
	for (size_t i = w->printed; i < w->count; i++) {
		if (w->jobs[i].is_open)
			w->jobs[i].since = w->since;
		plan_check(w, &w->jobs[i]);
	}
	w->since = 0;
}

static enum wire_status
check_next_job(struct waiter *w)
{
	struct awaited *j = STAILQ_FIRST(&w->unchecked);
	const enum wire_status st = job_outcome_check(j, &w->since);

	w->answer.error = j->answer.error;
	if (j->is_open || j->row.state != NULL)
		STAILQ_REMOVE_HEAD(&w->unchecked, next);
	return st;
}

/* Check a batch of jobs.  Return the first error. */
static enum wire_status
check_next_jobs(struct waiter *w)
{
	struct awaited *batch[JOB_CHECKS_MAX];
	enum wire_status st = WIRE_OK;
	size_t count = 0;

	if (w->since == 0)
		return check_next_job(w); /* it chooses the revision */
	while (count < JOB_CHECKS_MAX && !STAILQ_EMPTY(&w->unchecked)) {
		batch[count++] = STAILQ_FIRST(&w->unchecked);
		STAILQ_REMOVE_HEAD(&w->unchecked, next);
	}
	job_outcome_check_many(batch, count, w->since);
	while (count > 0) {
		struct awaited *j = batch[--count];

		if (j->status != WIRE_OK) {
			st = j->status;
			w->answer.error = j->answer.error;
		}
		if (!j->is_open && j->row.state == NULL)
			STAILQ_INSERT_HEAD(&w->unchecked, j, next);
	}
	return st;
}

/* Check the jobs with this ID, whose `open` key was deleted at `rev`. */
static void
note_deletion(struct waiter *w, struct mp_span id, uint64_t rev)
{
	size_t low = 0, high = w->count;

	while (low < high) {
		const size_t middle = low + (high - low) / 2;

		if (mp_span_compare(w->by_id[middle]->row.id, id) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (;
	     low < w->count && mp_span_compare(w->by_id[low]->row.id, id) == 0;
	     low++) {
		w->by_id[low]->since = w->by_id[low]->deleted_rev = rev;
		plan_check(w, w->by_id[low]);
	}
}

/* Return the beginning that all IDs have in common. */
static struct mp_span
get_common_id(const struct waiter *w)
{
	const struct mp_span first = w->by_id[0]->row.id;
	const struct mp_span last = w->by_id[w->count - 1]->row.id;
	size_t len = 0;

	while (len < first.len && len < last.len && first.p[len] == last.p[len])
		len++;
	return mp_span(first.p, len);
}

/* Wait a moment for the deletion of any of the jobs. */
static enum wire_status
watch_jobs(struct waiter *w)
{
	struct job_changes changes = {.since = w->since,
	    .is_prefix = true,
	    .wait_ms = WAIT_MS,
	    .limit_ms = WATCH_LIMIT_MS};
	const enum wire_status st =
	    job_changes_read(w->queue, get_common_id(w), &changes, &w->answer);
	struct job_event e;

	while (job_changes_next(&changes, &e))
		if (e.is_deletion)
			note_deletion(w, e.id, e.rev);
	w->since = changes.since;
	w->now = 0;
	/* A revision that deletes thousands of jobs exceeds the limits of a
	 * response, which can look like an outage.  The checks find out. */
	if (st != WIRE_TOO_LARGE &&
	    wire_status_info(st)->exit !=
		wire_status_info(WIRE_UNREACHABLE)->exit)
		return st;
	plan_all_checks(w);
	return WIRE_OK;
}

static int
print_job(struct waiter *w, const struct awaited *j)
{
	struct cli *cli = w->queue->cli;
	const uint32_t left_ms = cli_left_ms(cli);
	const char *id = (const char *)j->row.id.p;
	int status = -1;

	if (j->row.state == job_state_missing) {
		w->outcome = cli_fail(cli, WIRE_ABSENT,
		    "queue '%s' has no job '%s'", w->queue->name, id);
		return -1;
	}
	if (w->now == 0)
		status = job_read_clock(cli, &w->now);
	cli_set_time_left(cli, left_ms);
	if (status < 0)
		status = job_table_add(cli, &w->table, &j->row, w->now);
	(void)output_flush();
	if (j->row.state == job_state_unknown) {
		const int unknown = cli_fail(cli, WIRE_UNKNOWN,
		    "outcome unknown: job '%s' is neither in queue '%s' nor in "
		    "the history; 'job run --keep' keeps results longer",
		    id, w->queue->name);

		w->outcome = w->outcome != 0 ? w->outcome : unknown;
	} else if (!j->row.is_done) {
		w->outcome = 1;
	}
	return status;
}

/* Print the jobs in their order as they end.  Return the exit status. */
static int
follow_jobs(struct waiter *w)
{
	struct cli *cli = w->queue->cli;
	bool is_reported = false;
	enum wire_status st;
	int status = -1;

	while (w->printed < w->count && status < 0) {
		struct awaited *first = &w->jobs[w->printed];

		if (first->row.state != NULL) {
			status = print_job(w, first);
			w->printed++;
			continue;
		}
		if (!cli->has_timeout)
			cli_restart_timeout(cli);
		st = STAILQ_EMPTY(&w->unchecked) ? watch_jobs(w)
						 : check_next_jobs(w);
		if (st == WIRE_COMPACTED) {
			plan_all_checks(w);
			st = WIRE_OK;
		}
		is_reported &= st != WIRE_OK;
		if (first->row.state == NULL && first->was_found &&
		    cli->has_timeout &&
		    (cli_timed_out(cli) || cli_left_ms(cli) <= RETRY_MS))
			return cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: job '%s' is still open",
			    (const char *)first->row.id.p);
		if (st == WIRE_OK)
			continue;
		if (!cli_should_retry(cli, st, &is_reported))
			return cli_error(cli, &w->answer.error);
		cli_sleep(RETRY_MS);
	}
	return status < 0 ? w->outcome : status;
}

int
await_jobs(const struct queue *q, char *const *ids)
{
	struct waiter w = {.queue = q, .count = 1};
	int status;

	while (ids[w.count] != NULL)
		w.count++;
	w.jobs = calloc(w.count, sizeof(*w.jobs));
	w.by_id = calloc(w.count, sizeof(struct awaited *));
	if (w.jobs == NULL || w.by_id == NULL) {
		status = cli_fail(q->cli, WIRE_BUG, "out of memory");
		goto out;
	}
	STAILQ_INIT(&w.unchecked);
	for (size_t i = 0; i < w.count; i++) {
		job_outcome_init(&w.jobs[i], q, ids[i]);
		w.by_id[i] = &w.jobs[i];
		STAILQ_INSERT_TAIL(&w.unchecked, &w.jobs[i], next);
	}
	qsort(w.by_id, w.count, sizeof(struct awaited *), compare_ids);
	job_table_begin(q->cli, &w.table);
	status = follow_jobs(&w);
	output_end(&w.table);
	for (size_t i = 0; i < w.count; i++)
		job_outcome_release(&w.jobs[i]);
	mp_buf_release(&w.answer.result);
out:
	free(w.jobs);
	free(w.by_id);
	return status;
}
