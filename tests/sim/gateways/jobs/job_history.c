/*
 * job_history.c - record and check the history of each job.
 */
#include "tests/sim/gateways/jobs/job_history.h"

#include <inttypes.h>

struct mp_span
job_queue_prefix(unsigned queue)
{
	const char *prefix = queue == QUEUE_FIRST ? "jobs/a/" : "jobs/b/";

	return mp_span(prefix, strlen(prefix));
}

unsigned
job_number(struct mp_span value)
{
	unsigned n = 0;

	for (size_t i = 0; i < value.len && value.p[i] != '.'; i++)
		n = n * 10 + (unsigned)(value.p[i] - '0');
	if (value.len == 0 || n >= JOBS_MAX)
		abort();
	return n;
}

enum wire_status
job_call(struct task *t, const char *method, const struct mp_buf *params,
    unsigned flags, struct mp_buf *result)
{
	const struct raftd_hello hello = {
	    .node = (unsigned)prng_below(&t->prng, t->world->conf.servers),
	    .group = 1,
	    .who = WIRE_SERVER};

	t->world->requests++;
	return task_call(t, &hello,
	    (struct upstream_call){.method = method,
		.params = mp_span(params->data, params->len),
		.flags = flags,
		.timeout_ms = (uint32_t)t->world->conf.client_timeout_ms},
	    result);
}

uint32_t
job_list_keys(struct task *t, unsigned queue, struct mp_buf *result,
    struct mp_cur *records)
{
	const struct mp_span prefix = job_queue_prefix(queue);
	struct mp_buf b = {0};
	uint32_t count = 0;
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(&b, 1);
	mp_put_bin(&b, prefix.p, prefix.len);
	while (job_call(t, "list", &b, CLIENT_READ, result) != WIRE_OK &&
	       !t->world->is_over)
		task_sleep(t, 100 * SIM_MS);
	mp_buf_release(&b);
	c = mp_cur(result->data, result->len);
	if (!t->world->is_over && (mp_read_mapping(&c, &m) < 0 ||
				      mp_get(&m, "records", records) < 0 ||
				      mp_read_array(records, &count) < 0))
		abort();
	return count;
}

bool
job_read_record(
    struct mp_cur *records, struct mp_span *key, struct mp_span *value)
{
	struct mp_map m;
	uint64_t lease;

	if (mp_read_mapping(records, &m) < 0 ||
	    mp_get_bytes(&m, "key", key, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "value", value, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "lease", &lease) < 0)
		abort();
	return lease != 0;
}

/* ---- checks -------------------------------------------------------------- */

/* EXCUSE: "An import can bring back an earlier number of attempts" */
static bool
is_exact(const struct job_history *h, unsigned queue)
{
	return queue == QUEUE_FIRST && !h->was_reimported;
}

/* Call this at a start and at a response, because their order can vary. */
static void
check_retry(const struct job_history *h, unsigned queue, unsigned n)
{
	const struct job_fate *f = &h->job[queue][n];

	if (is_exact(h, queue) && f->attempt > f->failed_attempt &&
	    f->started_ns < f->retry_ns)
		world_fail(h->world,
		    "jobs: job %u is retried too soon after attempt %" PRIu64,
		    n, f->failed_attempt);
}

void
job_note_failure(struct job_history *h, unsigned queue,
    const struct job_slot *s, uint64_t since_ns)
{
	const struct slot_options *o = s->options;
	const unsigned n =
	    job_number(mp_span(s->job.value.data, s->job.value.len));
	struct job_fate *f = &h->job[queue][n];
	uint64_t ms = o->delay_ms;

	if (o->delay_ms_max != 0) {
		ms <<= s->job.attempt < 20 ? s->job.attempt - 1 : 20;
		ms = ms < o->delay_ms_max ? ms : o->delay_ms_max;
	}
	if (ms > o->delay_ms)
		mark(MARK_JOB_DELAY_GROWN);
	f->failed_attempt = s->job.attempt;
	/* Replicated time has whole milliseconds. */
	f->retry_ns = ms == 0 ? 0 : since_ns + (ms - 1) * SIM_MS;
	if (s->status == JOB_FINAL_STATUS) {
		f->retry_ns = UINT64_MAX;
		mark(MARK_JOB_NOT_RETRIED);
	}
	check_retry(h, queue, n);
}

/* Check the start of a command whose worker has --max-running. */
static void
check_running(const struct job_history *h, unsigned queue)
{
	struct world *w = h->world;
	uint64_t count = 1;

	for (unsigned n = 0; n < h->count; n++)
		count += h->job[queue][n].is_limited &&
			 w->now < h->job[queue][n].busy_until_ns;
	if (count == w->conf.job_running_max)
		mark(MARK_JOB_LIMIT_REACHED);
	if (count > w->conf.job_running_max)
		world_fail(w, "jobs: %" PRIu64 " jobs run at once", count);
}

struct job_fate *
job_check_start(struct job_history *h, unsigned queue, const struct job_slot *s)
{
	const struct slot_job *job = &s->job;
	const unsigned n = job_number(mp_span(job->value.data, job->value.len));
	struct job_fate *f = &h->job[queue][n];
	struct world *w = h->world;
	uint64_t limit = f->limit;

	if (w->now < f->busy_until_ns)
		world_fail(w,
		    "jobs: attempt %" PRIu64 " of job %u starts while another "
		    "one runs",
		    job->attempt, n);
	if (w->now < h->job[QUEUE_FIRST][n].not_before_ns)
		world_fail(
		    w, "jobs: job %u starts before its delay has passed", n);
	f->is_limited = s->options->running_max != 0;
	if (f->is_limited)
		check_running(h, queue);
	f->attempt = job->attempt;
	f->started_ns = w->now;
	check_retry(h, queue, n);
	if (limit == 0 && s->options->overrides)
		limit = s->options->attempts;
	if (job->attempt > job->attempts ||
	    (is_exact(h, queue) && limit != 0 && job->attempts != limit))
		world_fail(w,
		    "jobs: job %u gets attempt %" PRIu64 " of %" PRIu64, n,
		    job->attempt, job->attempts);
	return f;
}

void
job_check_remains(struct task *t, struct job_history *h, unsigned queue)
{
	struct mp_buf result = {0};
	struct mp_span key, value;
	struct mp_cur records;
	uint32_t count = job_list_keys(t, queue, &result, &records);
	struct job_name name;
	enum job_part part;
	int surplus = 0;

	while (count-- > 0) {
		(void)job_read_record(&records, &key, &value);
		if (job_key_read(key, &name, &part) && part != JOB_PART_TAKEN)
			surplus += part == JOB_PART_ATTEMPTS ? 1 : -1;
	}
	mp_buf_release(&result);
	if (surplus > 0)
		world_fail(h->world, "jobs: a deleted job has keys");
}

/* Check a key that is left after the workers have drained the queue. */
static void
check_key(struct job_history *h, unsigned queue, struct mp_cur *records,
    int *counts_left)
{
	struct mp_span key, value;
	struct job_attempts a;
	struct job_name name;
	enum job_part part;

	(void)job_read_record(records, &key, &value);
	if (!job_key_read(key, &name, &part))
		abort();
	if (part == JOB_PART_FAILED)
		h->job[queue][job_number(value)].has_ended = true;
	if (part != JOB_PART_TAKEN)
		*counts_left += part == JOB_PART_ATTEMPTS ? 1 : -1;
	if (part != JOB_PART_ATTEMPTS || !is_exact(h, queue))
		return;
	a = job_attempts_read(value);
	if (a.status == JOB_FINAL_STATUS)
		return;
	/* One worker can exceed the job's limit before the next gives up. */
	if (a.limit == 0 && h->override_min != 0 &&
	    (a.count >= h->override_min || a.count > a.worker_limit))
		return;
	/* A job that was added late has no attempt yet. */
	if (a.count != 0 && a.count != job_attempts_limit(&a, 0, false))
		world_fail(h->world,
		    "jobs: a job has failed with the attempts %.*s",
		    (int)value.len, (const char *)value.p);
}

void
job_check_end(struct task *t, struct job_history *h)
{
	for (unsigned queue = 0; queue < QUEUES; queue++) {
		struct mp_buf result = {0};
		struct mp_cur records;
		uint32_t count = job_list_keys(t, queue, &result, &records);
		int counts_left = 0;

		while (count-- > 0)
			check_key(h, queue, &records, &counts_left);
		mp_buf_release(&result);
		if (counts_left > 0 && is_exact(h, queue))
			world_fail(
			    h->world, "jobs: a job that is done has keys");
		for (unsigned n = 0; n < h->count && !h->world->is_over; n++)
			if (h->job[queue][n].must_end &&
			    !h->job[queue][n].has_ended)
				world_fail(h->world,
				    "jobs: job %u of queue %u is lost", n,
				    queue);
	}
}
