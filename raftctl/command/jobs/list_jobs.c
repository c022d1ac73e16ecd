/*
 * list_jobs.c - job ls and job queues.
 */
#include "raftctl/command/jobs/job_commands.h"

/* ---- jobs ---------------------------------------------------------------- */

struct listing {
	const struct queue *queue;
	struct output_table table;
	uint64_t rev, now;
};

static int
print_job(struct listing *l, const struct job_record *job, bool is_failed,
    struct job_walk *attempts, struct job_walk *taken)
{
	struct job_row row = {.id = job->id, .value = job->value};
	struct job_record counted, claim;
	int status = job_walk_find(attempts, job->id, &counted);

	if (status < 0)
		status = job_walk_find(taken, job->id, &claim);
	if (status >= 0)
		return status;
	row.attempts = job_attempts_read(counted.value);
	/* A claim without a lease was imported, and has no worker. */
	if (!is_failed && claim.lease != 0)
		row.claim = claim.value;
	row.state = is_failed		? "failed"
		    : row.claim.len > 0 ? "running"
		    : claim.exists	? "delayed"
					: "waiting";
	return job_table_add(l->queue->cli, &l->table, &row, l->now);
}

/* Merge the three parts that describe a job.  Keep one page of each. */
static int
list_part(struct listing *l, enum job_part part)
{
	struct job_walk jobs, attempts = {0}, taken = {0};
	int status =
	    job_walk_open(&jobs, l->queue, part, l->rev, JOB_WALK_TO_PRINT);

	l->rev = jobs.pages.rev;
	if (status < 0 && jobs.record.exists)
		status = job_walk_open(&attempts, l->queue, JOB_PART_ATTEMPTS,
		    l->rev, JOB_WALK_TO_PRINT);
	if (status < 0 && jobs.record.exists && part == JOB_PART_OPEN)
		status = job_walk_open(&taken, l->queue, JOB_PART_TAKEN, l->rev,
		    JOB_WALK_TO_PRINT);
	if (status < 0 && l->now == 0)
		status = job_read_clock(l->queue->cli, &l->now);
	while (status < 0 && jobs.record.exists && output_ok()) {
		status = print_job(l, &jobs.record, part == JOB_PART_FAILED,
		    &attempts, &taken);
		if (status < 0)
			status = job_walk_next(&jobs);
	}
	job_walk_close(&jobs);
	job_walk_close(&attempts);
	job_walk_close(&taken);
	return status;
}

int
list_jobs(const struct queue *q, bool only_failed)
{
	struct listing l = {.queue = q};
	int status = -1;

	output_read_ahead();
	job_table_begin(q->cli, &l.table);
	if (!only_failed)
		status = list_part(&l, JOB_PART_OPEN);
	if (status < 0 && output_ok())
		status = list_part(&l, JOB_PART_FAILED);
	output_end(&l.table);
	return status < 0 ? 0 : status;
}

/* ---- queues -------------------------------------------------------------- */

struct queue_listing {
	struct cli *cli;
	struct output_table table;
	uint64_t now;
	struct mp_buf after; /* the prefix of the last queue */
	bool more;
};

static bool
print_queue(struct queue_listing *l, struct mp_cur *queues)
{
	static const char *const states[] = {
	    "waiting", "running", "delayed", "failed"};
	const uint32_t state_count = sizeof(states) / sizeof(states[0]);
	struct mp_buf b = {};
	struct mp_span name;
	uint64_t since, n = 0;
	struct mp_map m;
	bool ok = true;

	if (mp_read_mapping(queues, &m) < 0 ||
	    mp_get_bytes(&m, "name", &name, JOB_NAME_MAX) < 0 ||
	    mp_get_u64(&m, "since", &since) < 0)
		return false;
	mp_put_map(&b, state_count + 2);
	job_put_name(&b, "queue", "queue_b64", name);
	for (uint32_t i = 0; ok && i < state_count; i++) {
		ok = mp_get_u64(&m, states[i], &n) == 0;
		mp_put_kv_u64(&b, states[i], n);
	}
	job_put_duration(&b, "wait_ms", since, l->now);
	ok &= !b.failed;
	if (ok)
		cli_add_record(l->cli, &l->table, mp_span(b.data, b.len));
	mp_buf_release(&b);
	if (!ok)
		return false;
	mp_buf_reset(&l->after);
	mp_put_fmt(&l->after, JOBS_PREFIX "%.*s/", (int)name.len,
	    (const char *)name.p);
	return true;
}

static bool
print_queues(struct queue_listing *l, struct mp_cur result)
{
	struct mp_cur queues;
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "more", &l->more) < 0 ||
	    mp_get(&m, "queues", &queues) < 0 ||
	    mp_read_array(&queues, &count) < 0 || (l->more && count == 0))
		return false;
	while (count-- > 0)
		if (!print_queue(l, &queues))
			return false;
	return true;
}

static int
list_page(struct queue_listing *l, struct mp_span prefix)
{
	struct mp_buf b = {0};
	struct client_answer a;
	int status = -1;

	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix.p, prefix.len);
	mp_put_map(&b, 1);
	mp_put_kv_bin(&b, "after", l->after.data, l->after.len);
	cli_restart_timeout(l->cli);
	if (cli_call(l->cli, "job.queues", &b, CLIENT_READ, &a) != WIRE_OK)
		status = wire_status_info(a.status)->exit;
	else if (!print_queues(l, mp_cur(a.result.data, a.result.len)))
		status = cli_fail(l->cli, WIRE_PROTOCOL_ERROR,
		    "the response contains no list of queues");
	mp_buf_release(&a.result);
	mp_buf_release(&b);
	return status;
}

int
list_queues(struct cli *cli, struct mp_span prefix)
{
	static const struct output_column columns[] = {{"QUEUE", "queue"},
	    {"WAITING", "waiting"}, {"RUNNING", "running"},
	    {"DELAYED", "delayed"}, {"FAILED", "failed"},
	    {"WAIT_MS", "wait_ms"}, {0}};
	struct queue_listing l = {.cli = cli, .more = true};
	int status = job_read_clock(cli, &l.now);

	output_read_ahead();
	output_begin(&l.table, cli->format, columns);
	while (status < 0 && l.more && output_ok())
		status = list_page(&l, prefix);
	output_end(&l.table);
	mp_buf_release(&l.after);
	return status < 0 ? 0 : status;
}
