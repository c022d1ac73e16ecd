/*
 * change_jobs.c - job retry, job retry --delayed and job rm.
 *
 * These commands work on batches of jobs.  They send all reads of a batch
 * together, and then all its transactions.
 */
#include <stdlib.h>

#include "raftctl/command/jobs/job_commands.h"

/* Each server accepts 128 operations in a transaction, and a job needs 3. */
#define TXN_JOBS_MAX 42
/*
 * Each server accepts a message of 64 KiB.  A longer one can close the
 * connection, and leave the outcome of the other transactions unknown.
 */
#define TXN_BYTES_MAX (60 * 1024)
#define BATCH_JOBS_MAX (12 * TXN_JOBS_MAX)
/* Workers change a job only a few times before its next attempt. */
#define START_ROUNDS_MAX 8

struct job {
	struct mp_span id;
	struct job_attempts attempts;
	uint64_t attempts_rev, taken_rev; /* 0: no such key */
	bool is_found, is_changed;
	struct mp_buf memory; /* for `id` */
	struct cli_request read;
};

struct batch {
	const struct queue *queue;
	struct job job[BATCH_JOBS_MAX];
	size_t count;
	int missing; /* exit status for a job that does not exist, or 0 */
};

/* The part of a transaction that concerns one job. */
struct change {
	/* If not NULL, send the IDs to this method instead of a transaction. */
	const char *method;
	uint32_t conditions, operations; /* for each job */
	void (*put_if)(
	    struct mp_buf *, const struct queue *, const struct job *);
	void (*put)(struct mp_buf *, const struct queue *, const struct job *);
};

/* ---- transactions -------------------------------------------------------- */

static void
put_key(struct mp_buf *b, struct job_name name, enum job_part part,
    uint32_t more_pairs)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(name, part, text);

	mp_put_map(b, 1 + more_pairs);
	mp_put_kv_bin(b, "key", key.p, key.len);
}

static void
put_deletion(struct mp_buf *b, struct job_name name, enum job_part part)
{
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	put_key(b, name, part, 0);
}

static void
put_condition(
    struct mp_buf *b, struct job_name name, enum job_part part, uint64_t rev)
{
	put_key(b, name, part, 1);
	mp_put_kv_u64(b, "rev", rev);
}

struct txn {
	struct job *const *jobs;
	uint32_t count;
	struct cli_request request;
};

static void
put_ids(struct txn *t, const struct queue *q, const char *method)
{
	struct mp_buf *b = &t->request.params;

	t->request.method = method;
	mp_put_array(b, 3);
	mp_put_bin(b, q->prefix.p, q->prefix.len);
	mp_put_array(b, t->count);
	for (uint32_t i = 0; i < t->count; i++)
		mp_put_bin(b, t->jobs[i]->id.p, t->jobs[i]->id.len);
	mp_put_map(b, 0);
}

static void
put_txn(struct txn *t, const struct queue *q, const struct change *change)
{
	struct mp_buf *b = &t->request.params;

	t->request.method = "txn";
	mp_put_array(b, 2);
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, t->count * change->conditions);
	for (uint32_t i = 0; i < t->count && change->conditions > 0; i++)
		change->put_if(b, q, t->jobs[i]);
	mp_put_str(b, "then");
	mp_put_array(b, t->count * change->operations);
	for (uint32_t i = 0; i < t->count; i++)
		change->put(b, q, t->jobs[i]);
	mp_put_map(b, 0);
}

/* Return an upper bound for a job's part of a transaction, with four keys. */
static size_t
get_txn_len(const struct queue *q, const struct job *j)
{
	return 4 * (q->prefix.len + j->id.len + 40) + JOB_ATTEMPTS_LEN_MAX;
}

/* Return how many of the first jobs fit into one transaction; at least 1. */
static uint32_t
count_fitting(
    const struct queue *q, struct job *const *jobs, size_t count, uint32_t most)
{
	size_t bytes = get_txn_len(q, jobs[0]);
	uint32_t n = 1;

	while (n < count && n < most &&
	       (bytes += get_txn_len(q, jobs[n])) <= TXN_BYTES_MAX)
		n++;
	return n;
}

static bool
has_false_condition(const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len);
	bool succeeded = true;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bool(&m, "succeeded", &succeeded);
	return !succeeded;
}

/* Return true if a smaller transaction may succeed where this one has not. */
static bool
is_worth_splitting(const struct client_answer *a)
{
	return has_false_condition(a) || a->status == WIRE_TOO_LARGE ||
	       a->status == WIRE_NOSPACE;
}

/*
 * Change the jobs with transactions of up to `most` jobs, and set is_changed.
 * A job that another client has retried or removed meanwhile needs no change.
 */
static int
commit_jobs(const struct queue *q, struct job *const *jobs, size_t count,
    uint32_t most, const struct change *change)
{
	struct cli_request *requests[BATCH_JOBS_MAX] = {NULL};
	struct txn *txns = calloc(count + 1, sizeof(*txns));
	size_t used = 0;
	int status = -1;

	if (txns == NULL)
		return cli_fail(q->cli, WIRE_BUG, "out of memory");
	for (size_t at = 0; at < count; at += txns[used++].count) {
		txns[used].jobs = jobs + at;
		txns[used].count =
		    count_fitting(q, jobs + at, count - at, most);
		if (change->method != NULL)
			put_ids(&txns[used], q, change->method);
		else
			put_txn(&txns[used], q, change);
		requests[used] = &txns[used].request;
	}
	cli_call_many(q->cli, requests, used, CLIENT_SESSION, CLI_LIMIT_EACH);
	for (struct txn *t = txns; t < txns + used; t++) {
		const struct client_answer *a = &t->request.answer;

		for (uint32_t i = 0; i < t->count; i++)
			t->jobs[i]->is_changed =
			    a->status == WIRE_OK && !has_false_condition(a);
		if (status < 0 && t->count > 1 && is_worth_splitting(a))
			status = commit_jobs(
			    q, t->jobs, t->count, (t->count + 3) / 4, change);
		else if (status < 0 && a->status != WIRE_OK)
			status = cli_error(q->cli, &a->error);
		cli_request_release(&t->request);
	}
	free(txns);
	return status;
}

/* Change the jobs that were found. */
static int
commit_batch(struct batch *b, const struct change *change)
{
	struct job *found[BATCH_JOBS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < b->count; i++)
		if (b->job[i].is_found)
			found[count++] = &b->job[i];
	return count == 0
		   ? -1
		   : commit_jobs(b->queue, found, count, TXN_JOBS_MAX, change);
}

/* ---- reads --------------------------------------------------------------- */

/*
 * Read one key of each job whose is_found equals `is_found`.  Without
 * needs_value, only count the key.
 */
static int
read_part(struct batch *b, enum job_part part, bool is_found, bool needs_value)
{
	struct cli_request *reads[BATCH_JOBS_MAX] = {NULL};
	size_t count = 0;

	for (struct job *j = b->job; j < b->job + b->count; j++) {
		cli_request_release(&j->read);
		if (j->is_found != is_found)
			continue;
		j->read.method = needs_value ? "get" : "list";
		(needs_value ? job_record_put_get : job_record_put_count)(
		    b->queue, part, j->id, 0, &j->read.params);
		reads[count++] = &j->read;
	}
	cli_call_many(b->queue->cli, reads, count, CLIENT_READ, CLI_LIMIT_EACH);
	for (size_t i = 0; i < count; i++)
		if (reads[i]->answer.status != WIRE_OK)
			return cli_error(
			    b->queue->cli, &reads[i]->answer.error);
	return -1;
}

static struct job_record
get_record(const struct mp_buf *result)
{
	return job_record_read(mp_span(result->data, result->len));
}

/* Set is_found for the jobs that have this key. */
static int
find_jobs(struct batch *b, enum job_part part)
{
	const int status = read_part(b, part, false, false);
	uint64_t rev = 0;

	for (struct job *j = b->job; j < b->job + b->count; j++)
		j->is_found |=
		    job_record_is_counted(&j->read.answer.result, &rev);
	return status;
}

static void
report_missing(struct batch *b, const char *kind)
{
	for (const struct job *j = b->job; j < b->job + b->count; j++)
		if (!j->is_found)
			b->missing = cli_fail(b->queue->cli, WIRE_ABSENT,
			    "queue '%s' has no %s '%.*s'", b->queue->name, kind,
			    (int)j->id.len, (const char *)j->id.p);
}

/* ---- batches ------------------------------------------------------------- */

static void
clear_batch(struct batch *b)
{
	for (struct job *j = b->job; j < b->job + b->count; j++) {
		mp_buf_release(&j->memory);
		cli_request_release(&j->read);
		*j = (struct job){0};
	}
	b->count = 0;
}

static bool
has_job(const struct batch *b, struct mp_span id)
{
	for (size_t i = 0; i < b->count; i++)
		if (mp_span_compare(b->job[i].id, id) == 0)
			return true;
	return false;
}

/* Call `change` for batches of the named jobs. */
static int
change_named(struct batch *b, char *const *ids, int (*change)(struct batch *))
{
	int status = -1;

	while (*ids != NULL && status < 0) {
		/* A transaction cannot change a key twice. */
		for (char *const *id = ids;
		     *id != NULL && b->count < BATCH_JOBS_MAX &&
		     !has_job(b, mp_span(*id, strlen(*id)));
		     id++)
			b->job[b->count++].id = mp_span(*id, strlen(*id));
		status = change(b);
		ids += b->count;
		clear_batch(b);
	}
	return status;
}

static int
run_batches(const struct queue *q, char *const *ids,
    int (*run)(struct batch *, char *const *ids))
{
	struct batch *b = calloc(1, sizeof(*b));
	int status;

	if (b == NULL)
		return cli_fail(q->cli, WIRE_BUG, "out of memory");
	b->queue = q;
	status = run(b, ids);
	if (status < 0)
		status = b->missing;
	clear_batch(b);
	free(b);
	return status;
}

/* ---- job retry ----------------------------------------------------------- */

/* Return failed jobs to the queue.  Each keeps its age and its own limit. */
static int
reopen_jobs(struct batch *b)
{
	static const struct change call = {.method = "job.retry"};

	return commit_batch(b, &call);
}

static int
reopen_named(struct batch *b)
{
	const int status = find_jobs(b, JOB_PART_FAILED);

	if (status >= 0)
		return status;
	report_missing(b, "failed job");
	return reopen_jobs(b);
}

/* Copy an ID from a listing into the batch. */
static int
add_listed(struct batch *b, struct mp_span id)
{
	struct job *j = &b->job[b->count++];

	mp_put_raw(&j->memory, id.p, id.len);
	if (j->memory.failed)
		return cli_fail(b->queue->cli, WIRE_BUG, "out of memory");
	j->id = mp_span(j->memory.data, id.len);
	j->is_found = true;
	return -1;
}

static int
retry_batches(struct batch *b, char *const *ids)
{
	struct job_walk failed;
	int status;

	if (*ids != NULL)
		return change_named(b, ids, reopen_named);
	status = job_walk_open(
	    &failed, b->queue, JOB_PART_FAILED, 0, JOB_WALK_TO_CHANGE);
	while (status < 0 && failed.record.exists) {
		status = add_listed(b, failed.record.id);
		if (status < 0)
			status = job_walk_next(&failed);
		if (status < 0 &&
		    (b->count == BATCH_JOBS_MAX || !failed.record.exists)) {
			status = reopen_jobs(b);
			clear_batch(b);
		}
	}
	job_walk_close(&failed);
	return status;
}

int
retry_jobs(const struct queue *q, char *const *ids)
{
	return run_batches(q, ids, retry_batches);
}

/* ---- job retry --delayed ------------------------------------------------- */

/*
 * Return true unless a job runs or can be taken now.  An imported job has a
 * `taken` key without a lease, or none.  The servers delay it when a worker
 * finds it, if it is not due yet or was running during the export.
 */
static bool
is_delayed(
    const struct job_attempts *a, const struct job_record *taken, uint64_t now)
{
	if (taken->exists)
		return taken->value.len == 0 || taken->lease == 0;
	return a->due > now || (a->started != 0 && a->ended == 0);
}

/* A worker that takes or delays the job changes at least one of these keys. */
static void
put_if_delayed(struct mp_buf *b, const struct queue *q, const struct job *j)
{
	const struct job_name name = {q->prefix, j->id};

	put_condition(b, name, JOB_PART_ATTEMPTS, j->attempts_rev);
	put_condition(b, name, JOB_PART_TAKEN, j->taken_rev);
}

static void
put_start(struct mp_buf *b, const struct queue *q, const struct job *j)
{
	const struct job_name name = {q->prefix, j->id};
	char text[JOB_ATTEMPTS_LEN_MAX];
	const struct mp_span value = job_attempts_write(&j->attempts, text);

	put_deletion(b, name, JOB_PART_TAKEN);
	if (j->attempts_rev == 0) {
		put_deletion(b, name, JOB_PART_ATTEMPTS); /* has no effect */
		return;
	}
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	put_key(b, name, JOB_PART_ATTEMPTS, 2);
	mp_put_kv_bin(b, "value", value.p, value.len);
	mp_put_kv_bool(b, "keep_lease", true); /* the job's time to live */
}

/* Read the keys of the found jobs, and keep only the delayed jobs. */
static int
select_delayed(struct batch *b, bool is_repeated)
{
	int status = read_part(b, JOB_PART_ATTEMPTS, true, true);
	uint64_t now = 0;

	for (struct job *j = b->job; j < b->job + b->count; j++) {
		const struct job_record r = get_record(&j->read.answer.result);
		const struct job_attempts a = job_attempts_read(r.value);

		/* The job has started meanwhile, so a new delay must stay. */
		if (is_repeated && a.count != j->attempts.count)
			j->is_found = false;
		j->attempts = a;
		j->attempts_rev = r.rev;
	}
	if (status < 0)
		status = read_part(b, JOB_PART_TAKEN, true, true);
	if (status < 0)
		status = job_read_clock(b->queue->cli, &now);
	for (struct job *j = b->job; j < b->job + b->count; j++) {
		const struct job_record r = get_record(&j->read.answer.result);

		j->is_found &= is_delayed(&j->attempts, &r, now);
		j->taken_rev = r.rev;
		j->attempts.due = now;
	}
	return status;
}

/* End the delays of the jobs that were found. */
static int
start_batch(struct batch *b)
{
	static const struct change start = {.conditions = 2,
	    .operations = 2,
	    .put_if = put_if_delayed,
	    .put = put_start};

	for (int round = 0; round < START_ROUNDS_MAX; round++) {
		int status = select_delayed(b, round > 0);
		bool is_done = true;

		if (status < 0)
			status = commit_batch(b, &start);
		for (struct job *j = b->job; j < b->job + b->count; j++) {
			j->is_found &= !j->is_changed;
			is_done &= !j->is_found;
		}
		if (status >= 0 || is_done)
			return status;
	}
	return cli_fail(b->queue->cli, WIRE_BUSY,
	    "another client keeps changing delayed jobs of queue '%s': repeat "
	    "the command",
	    b->queue->name);
}

static int
start_named(struct batch *b)
{
	const int status = find_jobs(b, JOB_PART_OPEN);

	if (status >= 0)
		return status;
	report_missing(b, "open job");
	return start_batch(b);
}

/* Add an open job to the batch if it is delayed. */
static int
add_if_delayed(struct batch *b, struct mp_span id, struct job_walk *attempts,
    struct job_walk *taken, uint64_t now)
{
	struct job_record counted, claim;
	struct job_attempts a;
	int status = job_walk_find(attempts, id, &counted);

	if (status < 0)
		status = job_walk_find(taken, id, &claim);
	if (status >= 0)
		return status;
	a = job_attempts_read(counted.value);
	return is_delayed(&a, &claim, now) ? add_listed(b, id) : -1;
}

static int
start_batches(struct batch *b, char *const *ids)
{
	struct job_walk open, attempts = {0}, taken = {0};
	const struct queue *q = b->queue;
	uint64_t now = 0;
	int status;

	if (*ids != NULL)
		return change_named(b, ids, start_named);
	status = job_walk_open(&open, q, JOB_PART_OPEN, 0, JOB_WALK_TO_CHANGE);
	if (status < 0)
		status = job_walk_open(&attempts, q, JOB_PART_ATTEMPTS,
		    open.pages.rev, JOB_WALK_TO_CHANGE);
	if (status < 0)
		status = job_walk_open(&taken, q, JOB_PART_TAKEN,
		    open.pages.rev, JOB_WALK_TO_CHANGE);
	if (status < 0)
		status = job_read_clock(q->cli, &now);
	while (status < 0 && open.record.exists) {
		status =
		    add_if_delayed(b, open.record.id, &attempts, &taken, now);
		if (status < 0)
			status = job_walk_next(&open);
		if (status < 0 &&
		    (b->count == BATCH_JOBS_MAX || !open.record.exists)) {
			status = start_batch(b);
			clear_batch(b);
		}
	}
	job_walk_close(&open);
	job_walk_close(&attempts);
	job_walk_close(&taken);
	return status;
}

int
start_jobs(const struct queue *q, char *const *ids)
{
	return run_batches(q, ids, start_batches);
}

/* ---- job rm -------------------------------------------------------------- */

static void
put_removal(struct mp_buf *b, const struct queue *q, const struct job *j)
{
	const struct job_name name = {q->prefix, j->id};

	put_deletion(b, name, JOB_PART_OPEN);
	put_deletion(b, name, JOB_PART_FAILED);
	put_deletion(b, name, JOB_PART_ATTEMPTS);
}

static void
put_claim_removal(struct mp_buf *b, const struct queue *q, const struct job *j)
{
	put_deletion(b, (struct job_name){q->prefix, j->id}, JOB_PART_TAKEN);
}

/*
 * Delete jobs, and then their claims.  Only a job that is done loses both in
 * one revision, see job_outcome.h.
 */
static int
remove_named(struct batch *b)
{
	static const struct change removal = {
	    .operations = 3, .put = put_removal};
	static const struct change claims = {
	    .operations = 1, .put = put_claim_removal};
	int status = find_jobs(b, JOB_PART_OPEN), second;

	if (status < 0)
		status = find_jobs(b, JOB_PART_FAILED);
	if (status >= 0)
		return status;
	report_missing(b, "job");
	status = commit_batch(b, &removal);
	/* Even after an error, stop the workers of the deleted jobs. */
	for (struct job *j = b->job; j < b->job + b->count; j++)
		j->is_found = j->is_changed;
	second = commit_batch(b, &claims);
	return status >= 0 ? status : second;
}

static int
remove_batches(struct batch *b, char *const *ids)
{
	return change_named(b, ids, remove_named);
}

int
remove_jobs(const struct queue *q, char *const *ids)
{
	return run_batches(q, ids, remove_batches);
}
