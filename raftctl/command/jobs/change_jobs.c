/*
 * change_jobs.c - job retry and job rm.
 */
#include "raftctl/command/jobs/job_commands.h"

/* A transaction on the keys of one job. */
struct job_txn {
	const struct queue *queue;
	struct mp_span id;
	struct mp_buf params;
};

static void
put_key(struct job_txn *t, enum job_part part, uint32_t more_pairs)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(
	    (struct job_name){t->queue->prefix, t->id}, part, text);

	mp_put_map(&t->params, 1 + more_pairs);
	mp_put_kv_bin(&t->params, "key", key.p, key.len);
}

/* Begin with the number of operations.  `failed` is a condition, or NULL. */
static struct job_txn
begin_txn(const struct queue *q, struct mp_span id,
    const struct job_record *failed, uint32_t operations)
{
	struct job_txn t = {.queue = q, .id = id};

	mp_put_array(&t.params, 2);
	mp_put_map(&t.params, 2);
	mp_put_str(&t.params, "if");
	mp_put_array(&t.params, failed != NULL);
	if (failed != NULL) {
		put_key(&t, JOB_PART_FAILED, 1);
		mp_put_kv_u64(&t.params, "rev", failed->rev);
	}
	mp_put_str(&t.params, "then");
	mp_put_array(&t.params, operations);
	return t;
}

static void
put_value(struct job_txn *t, enum job_part part, struct mp_span value)
{
	mp_put_map(&t->params, 1);
	mp_put_str(&t->params, "put");
	put_key(t, part, 1);
	mp_put_kv_bin(&t->params, "value", value.p, value.len);
}

static void
put_deletion(struct job_txn *t, enum job_part part)
{
	mp_put_map(&t->params, 1);
	mp_put_str(&t->params, "del");
	put_key(t, part, 0);
}

static int
commit_txn(struct job_txn *t)
{
	struct client_answer a;
	enum wire_status st;

	mp_put_map(&t->params, 0);
	cli_restart_timeout(t->queue->cli);
	st = cli_call(t->queue->cli, "txn", &t->params, CLIENT_SESSION, &a);
	mp_buf_release(&a.result);
	mp_buf_release(&t->params);
	return st == WIRE_OK ? -1 : wire_status_info(st)->exit;
}

static int
get_record(const struct queue *q, enum job_part part, struct mp_span id,
    struct job_record *r, struct client_answer *storage)
{
	cli_restart_timeout(q->cli);
	return job_record_get(q, part, id, 0, r, storage) == WIRE_OK
		   ? -1
		   : cli_error(q->cli, &storage->error);
}

/* Return a failed job to the queue.  It keeps its age and its own limit. */
static int
reopen_job(const struct queue *q, const struct job_record *failed)
{
	struct client_answer storage = {0};
	char text[JOB_ATTEMPTS_LEN_MAX];
	struct job_attempts old, new;
	struct job_record counted;
	struct job_txn t;
	int status =
	    get_record(q, JOB_PART_ATTEMPTS, failed->id, &counted, &storage);

	old = job_attempts_read(counted.value);
	mp_buf_release(&storage.result);
	new = (struct job_attempts){.limit = old.limit, .added = old.added};
	if (status < 0)
		status = job_read_clock(q->cli, &new.due);
	if (status >= 0)
		return status;
	t = begin_txn(q, failed->id, failed, 3);
	put_deletion(&t, JOB_PART_FAILED);
	put_value(&t, JOB_PART_OPEN, failed->value);
	put_value(&t, JOB_PART_ATTEMPTS, job_attempts_write(&new, text));
	return commit_txn(&t);
}

/*
 * Delete a job, and then its claim.  Only a job that is done loses both in one
 * revision, see job_outcome.h.
 */
static int
remove_job(const struct queue *q, const struct job_record *job)
{
	struct job_txn t = begin_txn(q, job->id, NULL, 3);
	int status;

	put_deletion(&t, JOB_PART_OPEN);
	put_deletion(&t, JOB_PART_FAILED);
	put_deletion(&t, JOB_PART_ATTEMPTS);
	status = commit_txn(&t);
	if (status >= 0)
		return status;
	t = begin_txn(q, job->id, NULL, 1);
	put_deletion(&t, JOB_PART_TAKEN);
	return commit_txn(&t);
}

/* Call `change` for each job.  Return 1 if one of the jobs does not exist. */
static int
change_jobs(const struct queue *q, char *const *ids, bool only_failed,
    int (*change)(const struct queue *, const struct job_record *))
{
	struct client_answer storage = {0};
	int status = -1, missing = 0;

	for (; *ids != NULL && status < 0; ids++) {
		const struct mp_span id = mp_span(*ids, strlen(*ids));
		struct job_record job = {0};

		if (!only_failed)
			status =
			    get_record(q, JOB_PART_OPEN, id, &job, &storage);
		if (status < 0 && !job.exists)
			status =
			    get_record(q, JOB_PART_FAILED, id, &job, &storage);
		if (status < 0 && job.exists)
			status = change(q, &job);
		else if (status < 0)
			missing = cli_fail(q->cli, WIRE_ABSENT,
			    "queue '%s' has no %sjob '%s'", q->name,
			    only_failed ? "failed " : "", *ids);
	}
	mp_buf_release(&storage.result);
	return status < 0 ? missing : status;
}

int
retry_jobs(const struct queue *q, char *const *ids)
{
	struct job_walk failed;
	int status;

	if (*ids != NULL)
		return change_jobs(q, ids, true, reopen_job);
	status = job_walk_open(&failed, q, JOB_PART_FAILED, 0);
	while (status < 0 && failed.record.exists) {
		status = reopen_job(q, &failed.record);
		if (status < 0)
			status = job_walk_next(&failed);
	}
	job_walk_close(&failed);
	return status < 0 ? 0 : status;
}

int
remove_jobs(const struct queue *q, char *const *ids)
{
	return change_jobs(q, ids, false, remove_job);
}
