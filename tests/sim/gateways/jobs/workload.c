/*
 * workload.c - the producer of jobs, and the start of all tasks.
 */
#include "tests/sim/gateways/jobs/workload.h"

#include <stdio.h>

#include "tests/sim/gateways/jobs/job_history.h"
#include "tests/sim/gateways/stranger.h"

#define LONG_VALUE_LEN 2000 /* the result of job.take omits such a value */
#define BATCH_MAX 5

static void
put_value(struct task *t, struct mp_buf *b, unsigned number)
{
	char value[LONG_VALUE_LEN] = "";
	const int len = snprintf(value, sizeof(value), "%u.", number);

	mp_put_bin(b, value,
	    prng_below(&t->prng, 8) == 0 ? sizeof(value) : (size_t)len);
}

static void
add_jobs(struct task *t, struct job_history *h, unsigned count)
{
	const uint64_t limit = ONE_OF(&t->prng, 0, 0, 1, 4);
	const uint64_t delay_ms = ONE_OF(&t->prng, 0, 0, 0, 50, 3000, 20000);
	struct job_fate *first = &h->job[QUEUE_FIRST][h->count];
	const unsigned import_step = h->import_step;
	struct mp_buf b = {0};

	mp_put_array(&b, 3);
	mp_put_str(&b, "jobs/a/open");
	mp_put_array(&b, count);
	for (unsigned i = 0; i < count; i++) {
		put_value(t, &b, h->count++);
		first[i] = (struct job_fate){.limit = limit,
		    .not_before_ns = t->world->now + delay_ms * SIM_MS};
		/* Replicated time has whole milliseconds. */
		first[i].not_before_ns -= delay_ms > 0 ? SIM_MS : 0;
	}
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "attempts", limit);
	mp_put_kv_u64(&b, "delay", delay_ms);
	/* During an odd step, an import may delete the queue. */
	if (job_call(t, "append", &b, CLIENT_SESSION, NULL) == WIRE_OK &&
	    import_step == h->import_step && import_step % 2 == 0)
		for (unsigned i = 0; i < count; i++)
			first[i].must_end = true;
	mp_buf_release(&b);
}

static void
run_producer(struct task *t, void *ctx)
{
	struct job_history *h = ctx;

	for (task_think(t);
	     task_continues(t) && h->count + BATCH_MAX <= JOBS_MAX;
	     task_think(t))
		add_jobs(t, h, (unsigned)ONE_OF(&t->prng, 1, 1, 1, BATCH_MAX));
	h->writers--;
}

static void *
start_jobs(struct world *w)
{
	struct job_history *h;

	if (w->conf.job_workers == 0)
		return NULL;
	h = nonnull(calloc(1, sizeof(*h)));
	h->world = w;
	h->workers = (unsigned)w->conf.job_workers;
	h->writers = 1 + (w->conf.job_import_ms != 0);
	task_start(w, "producer of jobs", run_producer, h);
	if (w->conf.job_import_ms != 0)
		task_start(w, "importer of a queue", run_queue_mover, h);
	for (unsigned i = 0; i < h->workers; i++)
		task_start(w, "job worker", run_job_worker, h);
	if (w->conf.job_stranger != 0)
		stranger_start(w);
	return h;
}

const struct workload jobs_workload = {.start = start_jobs, .free = free};
