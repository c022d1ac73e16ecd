/*
 * await_jobs.c - job wait: wait until jobs are no longer open.
 *
 * A job that is done leaves no keys, so the history of the store must show how
 * it has ended.  The servers record a success in the `attempts` key.  A worker
 * that uses transactions deletes the `open` key and its claim in one revision.
 */
#include <stdlib.h>

#include "raftctl/command/jobs/job_commands.h"

/* longest wait for a change; shorter than the timeout for a silent server */
#define WAIT_MS 700
#define RETRY_MS 50 /* pause after a failed request */
/* An append issues IDs of the form REVISION-POSITION. */
#define ID_LEN 21
#define ID_REV_LEN 16

static const char missing[] = "missing"; /* the state of an unknown job */

struct awaited {
	const struct queue *queue;
	struct mp_span id;
	uint64_t append_rev; /* 0: no append has issued such an ID */
	uint64_t since; /* the changes of its `open` key are known up to here */
	uint64_t deleted_rev; /* of that key; 0: no such change is known */
	bool was_found;	      /* an earlier revision has a key of the job */
	struct job_row row;   /* row.state is NULL while the job is open */
	struct client_answer answer, failed; /* memory for records */
};

/* Return the revision of the append that has issued this ID, or else 0. */
static uint64_t
get_append_rev(const char *id)
{
	static const char digits[] = "0123456789";

	return strlen(id) == ID_LEN && strspn(id, digits) == ID_REV_LEN &&
		       id[ID_REV_LEN] == '-' &&
		       strspn(id + ID_REV_LEN + 1, digits) ==
			   ID_LEN - ID_REV_LEN - 1
		   ? strtoull(id, NULL, 10)
		   : 0;
}

static enum wire_status
get_part(
    struct awaited *j, enum job_part part, uint64_t rev, struct job_record *r)
{
	return job_record_get(j->queue, part, j->id, rev, r, &j->answer);
}

static void
note_changes(struct awaited *j, struct mp_cur result)
{
	struct mp_span type;
	struct mp_cur events;
	struct mp_map m, event;
	uint32_t count;
	uint64_t rev;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get(&m, "events", &events) < 0 ||
	    mp_read_array(&events, &count) < 0)
		return;
	(void)mp_get_u64(&m, "rev", &j->since);
	while (count-- > 0 && mp_read_mapping(&events, &event) == 0 &&
	       mp_get_bytes(&event, "type", &type, SIZE_MAX) == 0 &&
	       mp_get_u64(&event, "rev", &rev) == 0)
		j->deleted_rev = mp_span_eq(type, "put") ? 0 : rev;
}

/* Read the changes of the `open` key, and wait a moment if there is none. */
static enum wire_status
read_changes(struct awaited *j, uint64_t wait_ms)
{
	const uint32_t left_ms = cli_left_ms(j->queue->cli);
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(
	    (struct job_name){j->queue->prefix, j->id}, JOB_PART_OPEN, text);
	struct mp_buf b = {0};

	mp_put_array(&b, 2);
	mp_put_bin(&b, key.p, key.len);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", j->since);
	mp_put_kv_u64(
	    &b, "wait", wait_ms < left_ms / 2 ? wait_ms : left_ms / 2);
	mp_buf_release(&j->answer.result);
	if (cli_try_call(j->queue->cli, "watch.next", &b, CLIENT_READ,
		UINT32_MAX, &j->answer) == WIRE_OK)
		note_changes(
		    j, mp_cur(j->answer.result.data, j->answer.result.len));
	mp_buf_release(&b);
	return j->answer.status;
}

/*
 * Set *exists for a key at revision *rev, without reading its value.  If *rev
 * is 0, set it to the current revision.
 */
static enum wire_status
find_part(struct awaited *j, enum job_part part, uint64_t *rev, bool *exists)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(
	    (struct job_name){j->queue->prefix, j->id}, part, text);
	struct mp_buf b = {0};
	uint64_t count = 0;
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(&b, 2);
	mp_put_bin(&b, key.p, key.len);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "rev", *rev);
	mp_put_kv_bin(&b, "to", key.p, key.len + 1); /* with its NUL */
	mp_put_kv_bool(&b, "count", true);
	mp_buf_release(&j->answer.result);
	(void)cli_try_call(
	    j->queue->cli, "list", &b, CLIENT_READ, UINT32_MAX, &j->answer);
	mp_buf_release(&b);
	c = mp_cur(j->answer.result.data, j->answer.result.len);
	if (mp_read_mapping(&c, &m) == 0) {
		if (*rev == 0)
			(void)mp_get_u64(&m, "rev", rev);
		(void)mp_get_u64(&m, "count", &count);
	}
	*exists = count > 0;
	return j->answer.status;
}

static enum wire_status
read_attempts(struct awaited *j, uint64_t rev)
{
	struct job_record counted;
	const enum wire_status st =
	    get_part(j, JOB_PART_ATTEMPTS, rev, &counted);

	j->row.attempts = job_attempts_read(counted.value);
	return st;
}

/* Set j->row.is_done for a job that a worker with transactions may have run. */
static enum wire_status
infer_success(struct awaited *j)
{
	struct job_record r;
	enum wire_status st =
	    get_part(j, JOB_PART_TAKEN, j->deleted_rev - 1, &r);

	if (st != WIRE_OK || r.value.len == 0 || r.lease == 0)
		return st;
	st = get_part(j, JOB_PART_TAKEN, j->deleted_rev, &r);
	if (st != WIRE_OK || r.exists)
		return st;
	/* A failed job loses both keys, too, and can be removed later. */
	st = get_part(j, JOB_PART_FAILED, j->deleted_rev, &r);
	j->row.is_done = st == WIRE_OK && !r.exists;
	return st;
}

/* Find out why the job has no keys at revision `rev`. */
static enum wire_status
explain_absence(struct awaited *j, uint64_t rev)
{
	const struct job_attempts *a = &j->row.attempts;
	enum wire_status st = WIRE_OK;

	while (st == WIRE_OK && j->since < rev)
		st = read_changes(j, 0);
	if (st != WIRE_OK || j->deleted_rev == 0) {
		if (st == WIRE_OK)
			j->row.state = j->was_found ? "removed" : missing;
		return st;
	}
	st = read_attempts(j, j->deleted_rev - 1);
	j->row.is_done = a->ended != 0 && a->status == 0;
	/* Only the servers record the start of an attempt. */
	if (st == WIRE_OK && !j->row.is_done && a->started == 0)
		st = infer_success(j);
	if (st == WIRE_OK)
		j->row.state = j->row.is_done ? "done" : "removed";
	return st;
}

/*
 * Move j->since, which was discarded, to a revision before `gone` in which the
 * job exists.  Return WIRE_COMPACTED if the history has none.
 */
static enum wire_status
search_history(struct awaited *j, uint64_t gone)
{
	while (j->since + 1 < gone) {
		uint64_t rev = j->since + (gone - j->since) / 2;
		bool exists;
		enum wire_status st =
		    find_part(j, JOB_PART_OPEN, &rev, &exists);

		if (st == WIRE_OK && !exists)
			st = find_part(j, JOB_PART_FAILED, &rev, &exists);
		if (st != WIRE_OK && st != WIRE_COMPACTED)
			return st;
		if (st == WIRE_OK && !exists)
			gone = rev;
		else
			j->since = rev;
		j->was_found |= exists;
		if (exists)
			return WIRE_OK;
	}
	return WIRE_COMPACTED;
}

/* Set j->row.state if the job has ended, or else wait for a change. */
static enum wire_status
check_job(struct awaited *j)
{
	struct job_record failed;
	uint64_t rev = 0;
	bool is_open;
	enum wire_status st = find_part(j, JOB_PART_OPEN, &rev, &is_open);

	if (st == WIRE_OK && is_open) {
		j->since = rev;
		st = read_changes(j, WAIT_MS);
		return st == WIRE_COMPACTED ? WIRE_OK : st;
	}
	if (st != WIRE_OK)
		return st;
	st = job_record_get(
	    j->queue, JOB_PART_FAILED, j->id, rev, &failed, &j->failed);
	j->answer.error = j->failed.error;
	j->row.value = failed.value;
	j->row.is_done = false;
	if (st == WIRE_OK && failed.exists)
		st = read_attempts(j, rev);
	if (st == WIRE_OK && failed.exists)
		j->row.state = "failed";
	if (st != WIRE_OK || failed.exists)
		return st == WIRE_COMPACTED ? WIRE_OK : st;
	st = explain_absence(j, rev);
	if (st == WIRE_COMPACTED)
		st = search_history(j, rev);
	if (st != WIRE_COMPACTED)
		return st;
	/* The job has ended long ago, and has not failed. */
	j->row = (struct job_row){.id = j->id,
	    .state = j->append_rev != 0 ? "done" : missing,
	    .is_done = j->append_rev != 0};
	return WIRE_OK;
}

static int
await_job(struct awaited *j)
{
	struct cli *cli = j->queue->cli;
	bool is_reported = false, is_open = false;
	enum wire_status st;

	while (j->row.state == NULL) {
		if (!cli->has_timeout)
			cli_restart_timeout(cli);
		st = check_job(j);
		is_open |= st == WIRE_OK;
		is_reported &= st != WIRE_OK;
		if (j->row.state == NULL && is_open && cli->has_timeout &&
		    (cli_timed_out(cli) || cli_left_ms(cli) <= RETRY_MS))
			return cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: job '%.*s' is still open", (int)j->id.len,
			    (const char *)j->id.p);
		if (st == WIRE_OK)
			continue;
		if (!cli_should_retry(cli, st, &is_reported))
			return cli_error(cli, &j->answer.error);
		cli_sleep(RETRY_MS);
	}
	return -1;
}

int
await_jobs(const struct queue *q, char *const *ids)
{
	struct output_table table;
	int status = -1, outcome = 0;
	uint64_t now = 0;

	job_table_begin(q->cli, &table);
	for (; *ids != NULL && status < 0; ids++) {
		const struct mp_span id = mp_span(*ids, strlen(*ids));
		const uint64_t rev = get_append_rev(*ids);
		struct awaited j = {.queue = q,
		    .id = id,
		    .append_rev = rev,
		    .since = rev > 0 ? rev - 1 : 0,
		    .row.id = id};

		status = await_job(&j);
		if (status < 0 && j.row.state == missing) {
			(void)cli_fail(q->cli, WIRE_ABSENT,
			    "queue '%s' has no job '%s'", q->name, *ids);
		} else if (status < 0) {
			const uint32_t left_ms = cli_left_ms(q->cli);

			status = job_read_clock(q->cli, &now);
			cli_set_time_left(q->cli, left_ms);
			if (status < 0)
				status =
				    job_table_add(q->cli, &table, &j.row, now);
			(void)output_flush();
		}
		outcome |= !j.row.is_done;
		mp_buf_release(&j.answer.result);
		mp_buf_release(&j.failed.result);
	}
	output_end(&table);
	return status < 0 ? outcome : status;
}
