/*
 * workers.c - workers with the real job_slot.c, and their faults.
 *
 * A worker can be paused, stopped by a signal, or cut off with its command
 * still running.  The command ignores SIGTERM, so it runs until it is complete
 * or its guard kills it.  The guard is never paused.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/jobs/job_history.h"

#define NEVER UINT64_MAX
#define BOOT_NS SIM_S /* to the slot, a deadline of 0 means "at once" */

struct sim_worker {
	struct job_slot slot; /* first member, see get_worker() */
	struct slot_options options;
	struct task *task;
	struct job_history *history;
	unsigned queue;
	struct raftd_client *client;
	bool has_failed; /* the last call; the next one goes to another node */
	/* a reply that the task has not handled yet */
	bool has_reply;
	struct wire_error error;
	struct mp_buf result;
	uint64_t call_ns; /* start of the last call */
	uint64_t timer_ns, fault_ns, paused_until;
	/* the command; `fate` is NULL if none is running */
	struct job_fate *fate;
	uint64_t complete_ns, term_ns, end_ns;
	int status;
	bool is_drained;
};

static struct sim_worker *
get_worker(const struct job_slot *s)
{
	return (struct sim_worker *)(uintptr_t)s;
}

static uint64_t
min_u64(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* ---- the environment of the slot ----------------------------------------- */

static uint64_t
env_now_ns(const struct job_slot *s)
{
	return get_worker(s)->task->world->now + BOOT_NS;
}

/* Return true if the servers have accepted a failed attempt. */
static bool
is_accepted_failure(const struct job_slot *s, const struct client_reply *r)
{
	struct mp_cur c = mp_cur_span(r->result);
	bool succeeded = false;
	struct mp_map m;

	return r->status == WIRE_OK && strcmp(s->method, "job.end") == 0 &&
	       s->status > 0 && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_bool(&m, "succeeded", &succeeded) == 0 && succeeded;
}

static void
on_reply(const struct client_reply *r, void *ctx)
{
	struct sim_worker *k = ctx;

	if (is_accepted_failure(&k->slot, r))
		job_note_failure(k->history, k->queue, &k->slot,
		    k->slot.first_sent_ns - BOOT_NS);
	k->has_reply = true;
	k->has_failed = r->status != WIRE_OK;
	k->error = k->has_failed ? *r->error : (struct wire_error){0};
	mp_buf_reset(&k->result);
	if (r->result.len > 0)
		mp_put_raw(&k->result, r->result.p, r->result.len);
	task_wake(k->task);
}

static void
env_call(struct job_slot *s, const char *method, struct mp_span params,
    unsigned flags, uint32_t limit_ms)
{
	struct sim_worker *k = get_worker(s);
	struct world *w = k->task->world;
	const struct raftd_hello hello = {
	    .node = (unsigned)prng_below(&k->task->prng, w->conf.servers),
	    .group = 1,
	    .who = WIRE_SERVER};

	if (k->client == NULL || k->has_failed) {
		if (k->client != NULL)
			raftd_client_free(k->client);
		k->client = raftd_client_new(w, &hello, &k->paused_until);
	}
	w->requests++;
	k->call_ns = w->now;
	raftd_client_call(k->client, &(struct upstream_call){.method = method,
					 .params = params,
					 .flags = flags,
					 .timeout_ms = limit_ms,
					 .cb = on_reply,
					 .ctx = k});
}

static void
env_set_timer(struct job_slot *s, uint64_t ms)
{
	struct sim_worker *k = get_worker(s);

	k->timer_ns =
	    ms == UINT64_MAX ? NEVER : k->task->world->now + ms * SIM_MS;
}

static void
env_set_deadlines(struct job_slot *s)
{
	struct sim_worker *k = get_worker(s);
	const uint64_t now = k->task->world->now;
	const uint64_t kill_ns =
	    s->kill_ns > now + BOOT_NS ? s->kill_ns - BOOT_NS : now;

	/* The servers may have applied the last call at the moment it began. */
	if (s->kill_ns > BOOT_NS + k->call_ns + k->options.ttl_ms * SIM_MS)
		world_fail(k->task->world,
		    "jobs: a command may outlive the claim of job %s",
		    s->job.id);
	/* After SIGTERM, the guard accepts only an earlier deadline. */
	if (k->fate == NULL || now >= k->end_ns ||
	    (now >= k->term_ns && s->kill_ns != 0))
		return;
	k->term_ns = s->term_ns > BOOT_NS ? s->term_ns - BOOT_NS : 0;
	k->end_ns = min_u64(k->complete_ns, kill_ns);
	k->fate->busy_until_ns = k->end_ns;
}

static void
env_start(struct job_slot *s)
{
	struct sim_worker *k = get_worker(s);
	struct world *w = k->task->world;
	struct prng *p = &k->task->prng;
	const uint64_t mean_ms =
	    prng_below(p, 10) == 0 && !w->is_ending ? k->options.ttl_ms : 100;

	k->fate = job_check_start(k->history, k->queue, s);
	k->complete_ns = w->now + 1 + prng_exp(p, mean_ms * SIM_MS);
	k->status = prng_below(p, 4) == 0;
	if (k->status != 0 && k->options.is_final[JOB_FINAL_STATUS] &&
	    prng_below(p, 4) == 0)
		k->status = JOB_FINAL_STATUS;
	k->term_ns = k->end_ns = NEVER;
	env_set_deadlines(s);
	world_log(w, "worker %u starts job %s, attempt %" PRIu64,
	    k->task->number, s->job.id, s->job.attempt);
	mark(MARK_JOB_STARTED);
}

static void
env_report(
    struct job_slot *s, enum slot_event e, const struct wire_error *error)
{
	struct sim_worker *k = get_worker(s);

	if (e == SLOT_LOST)
		mark(MARK_JOB_CLAIM_LOST);
	if (e == SLOT_GAVE_UP)
		mark(MARK_JOB_GIVEN_UP);
	if (e == SLOT_STOPPED && error != NULL && !s->is_hurried)
		world_fail(k->task->world, "jobs: a worker quits: %s: %s",
		    wire_status_info(error->status)->name, error->message);
	k->is_drained = e == SLOT_DRAINED || e == SLOT_DRAINED_FAILED;
}

static const struct slot_env env = {env_now_ns, env_call, env_set_timer,
    env_start, env_set_deadlines, env_report};

/* ---- one process --------------------------------------------------------- */

/* Record the result of a command that ends at end_ns, and return its status. */
static int
record_result(struct sim_worker *k)
{
	const int status = k->end_ns < k->complete_ns ? 137 : k->status;

	k->fate->has_ended |= status == 0;
	k->fate = NULL;
	return status;
}

/* Cause a fault.  Return false if the worker is gone. */
static bool
cause_fault(struct sim_worker *k)
{
	struct world *w = k->task->world;
	struct prng *p = &k->task->prng;
	const uint64_t kind = prng_below(p, 5);

	k->fault_ns = w->now + prng_exp(p, w->conf.job_fault_ms * SIM_MS);
	world_log(w, "worker %u has fault %" PRIu64, k->task->number, kind);
	if (kind < 2) {
		k->paused_until =
		    w->now + min_u64(prng_exp(p, k->options.ttl_ms * SIM_MS),
				 20 * SIM_S);
		task_sleep(k->task, k->paused_until - w->now);
	} else if (kind < 4) {
		slot_stop(&k->slot, kind == 3);
	}
	return kind < 4;
}

/* Handle or await the next event.  Return false if the worker is gone. */
static bool
handle_event(struct sim_worker *k)
{
	const struct world *w = k->task->world;
	const uint64_t end_ns = k->fate != NULL ? k->end_ns : NEVER;

	if (w->is_ending || w->conf.job_fault_ms == 0)
		k->fault_ns = NEVER;
	if (w->now >= k->fault_ns)
		return cause_fault(k);
	if (w->now >= end_ns) {
		if (k->term_ns <= end_ns)
			slot_handle_deadline(&k->slot);
		slot_handle_exit(&k->slot, record_result(k));
	} else if (k->has_reply) {
		k->has_reply = false;
		slot_handle_reply(&k->slot,
		    &(struct client_reply){.status = k->error.status,
			.error = &k->error,
			.result = mp_span(k->result.data, k->result.len)});
	} else if (w->now >= k->timer_ns) {
		k->timer_ns = NEVER;
		slot_handle_timer(&k->slot);
	} else if (w->is_ending && !k->options.drain && !k->slot.is_stopping) {
		slot_stop(&k->slot, false);
	} else {
		(void)task_wait(k->task,
		    min_u64(min_u64(end_ns, k->timer_ns), k->fault_ns));
	}
	return true;
}

/* Choose how the worker treats failures, removals and other workers. */
static void
draw_policy(struct sim_worker *k)
{
	struct slot_options *o = &k->options;
	struct prng *p = &k->task->prng;

	if (o->delay_ms != 0)
		o->delay_ms_max = ONE_OF(p, 0, 3000);
	o->grace_ms = ONE_OF(p, 0, o->ttl_ms / 2);
	o->running_max = k->task->world->conf.job_running_max;
	o->is_final[JOB_FINAL_STATUS] = prng_below(p, 2) == 0;
}

/* Run one process of a worker.  Return true if it has drained the queue. */
static bool
run_process(struct task *t, struct job_history *h, unsigned queue, bool drains)
{
	struct world *w = t->world;
	struct sim_worker k = {.task = t,
	    .history = h,
	    .queue = queue,
	    .timer_ns = NEVER,
	    .fault_ns =
		w->now + prng_exp(&t->prng, w->conf.job_fault_ms * SIM_MS)};
	char name[32];

	k.options = (struct slot_options){.queue = job_queue_prefix(queue),
	    .call_ms = (uint32_t)w->conf.client_timeout_ms,
	    .drain = drains};
	k.options.attempts = ONE_OF(&t->prng, 1, 3, 10);
	k.options.overrides = prng_below(&t->prng, 4) == 0;
	if (k.options.overrides &&
	    (h->override_min == 0 || k.options.attempts < h->override_min))
		h->override_min = k.options.attempts;
	k.options.delay_ms = ONE_OF(&t->prng, 0, 100, 1000);
	k.options.ttl_ms = ONE_OF(&t->prng, 1000, 3000, 10000);
	draw_policy(&k);
	(void)snprintf(name, sizeof(name), "w %" PRIx64, prng_next(&t->prng));
	slot_start(&k.slot, &env, &k.options, name);
	while (k.slot.state != SLOT_DONE && !w->is_over && handle_event(&k))
		continue;
	if (k.fate != NULL)
		(void)record_result(&k);
	raftd_client_free(k.client);
	slot_release(&k.slot);
	mp_buf_release(&k.result);
	return k.is_drained;
}

void
run_job_worker(struct task *t, void *history)
{
	struct job_history *h = history;
	const bool has_copy = t->world->conf.job_import_ms != 0;

	for (task_think(t); task_continues(t); task_think(t))
		(void)run_process(t, h,
		    has_copy && prng_below(&t->prng, 4) == 0 ? QUEUE_COPY
							     : QUEUE_FIRST,
		    false);
	while (h->writers > 0 && !t->world->is_over)
		task_sleep(t, 100 * SIM_MS);
	/* Let the workers begin with different queues. */
	for (unsigned i = 0; i < QUEUES && !t->world->is_over; i++)
		if (!run_process(t, h, (t->number + i) % QUEUES, true) &&
		    !t->world->is_over)
			world_fail(t->world, "jobs: a worker does not drain");
	if (--h->workers == 0 && !t->world->is_over)
		job_check_end(t, h);
}
