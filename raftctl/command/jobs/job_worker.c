/*
 * job_worker.c - run a command for each job of a queue.
 */
#include "raftctl/command/jobs/job_worker.h"

#include <bsd/stdlib.h> /* arc4random() before glibc 2.36 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/jobs/job_arguments.h"
#include "raftctl/command/process/lease_client.h"
#include "raftctl/command/process/run_command.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/program/child.h"

#define EXIT_OS 71
#define EXIT_CANNOT_EXECUTE 126
#define EXIT_NOT_FOUND 127
/*
 * After a second signal, wait only this long for the servers.  It is not 0,
 * because timeout(1) and terminals send their signals twice.
 */
#define LAST_REPORT_S 2

struct worker {
	struct cli *cli;
	const struct worker_options *options;
	struct event_base *base;
	struct client_set *set;
	struct client *client;
	struct runner runner;
	struct worker_slot *slots;
	uint64_t active; /* slots that have not stopped */
	/* stops all slots after one of them has failed */
	struct event stop_event;
	bool has_reported_outage;
	int status;	   /* exit status, unless a signal ends the worker */
	int end_signal;	   /* 0: no such signal has arrived */
	bool had_terminal; /* only a command has received that signal */
};

struct worker_slot {
	struct job_slot slot; /* first member, see get_owner() */
	struct worker *worker;
	struct run run;
	int input; /* standard input of all its commands; -1: none yet */
	struct event timer;
	/* reports a call or a command that could not begin */
	struct event refusal;
	int refusal_status; /* of that command */
};

static struct worker_slot *
get_owner(struct job_slot *s)
{
	return (struct worker_slot *)s;
}

/* ---- stopping ------------------------------------------------------------ */

static void
stop_slots(struct worker *w, bool hurries)
{
	for (uint64_t i = 0; i < w->options->slots; i++)
		slot_stop(&w->slots[i].slot, hurries);
}

static void
stop_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	stop_slots(ctx, false);
}

/* Let the running jobs finish, and then exit with this status. */
static void
fail_worker(struct worker *w, int status)
{
	if (w->status <= 1)
		w->status = status;
	event_active(&w->stop_event, 0, 0);
}

static void
signal_cb(int sig, void *ctx)
{
	struct worker *w = ctx;
	bool is_running = false;

	stop_slots(w, sig != SIGUSR1);
	if (sig == SIGUSR1)
		return;
	for (uint64_t i = 0; i < w->options->slots; i++)
		if (w->slots[i].run.is_running) {
			guard_signal(&w->slots[i].run.guard, sig);
			is_running = true;
		}
	if (w->end_signal != 0 && !is_running)
		(void)event_base_loopexit(
		    w->base, &(struct timeval){.tv_sec = LAST_REPORT_S});
	w->end_signal = sig;
}

/* ---- commands ------------------------------------------------------------ */

static bool
is_broken_pipe(int fd)
{
	struct pollfd p = {.fd = fd};
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode) &&
	       poll(&p, 1, 0) == 1 && (p.revents & POLLERR) != 0;
}

/*
 * If the command has failed for a cause that would use up the attempts of all
 * jobs, return the exit status for the worker.  Otherwise, return 0.
 */
static int
check_failure(const struct worker_slot *s)
{
	const struct worker_options *o = s->worker->options;

	if (s->run.start_error == E2BIG &&
	    (o->appends_value || o->placeholder != NULL))
		return 0; /* this value is too long */
	if (s->run.start_error != 0)
		return s->run.status;
	if (s->run.status == 0 || s->slot.is_hurried ||
	    !(is_broken_pipe(STDOUT_FILENO) || is_broken_pipe(STDERR_FILENO)))
		return 0;
	fprintf(stderr,
	    "raftctl: job %s: the output pipe has no reader; stopping\n",
	    s->slot.job.id);
	return CLI_EXIT_IO;
}

static void
command_cb(enum guard_event event, void *ctx)
{
	struct worker_slot *s = ctx;
	int failure;

	if (event == GUARD_TIME_UP)
		slot_handle_deadline(&s->slot);
	if (s->run.is_running)
		return;
	if (run_interruption(&s->run) != 0) {
		s->worker->had_terminal = true;
		signal_cb(run_interruption(&s->run), s->worker);
	}
	failure = check_failure(s);
	if (failure != 0) {
		slot_stop(&s->slot, false);
		fail_worker(s->worker, failure);
	}
	slot_handle_exit(
	    &s->slot, failure != 0 ? SLOT_INTERRUPTED : s->run.status);
}

/* Replace the content of the slot's standard input.  Return 0 or -errno. */
static int
store_input(struct worker_slot *s, struct mp_span value)
{
	/* Without an idle guard, a process of the last job may still read. */
	if (s->input >= 0 && !s->run.guard.is_idle) {
		(void)close(s->input);
		s->input = -1;
	}
	if (s->input < 0)
		s->input = memfd_create("job", MFD_CLOEXEC);
	if (s->input < 0)
		return -errno;
	errno = ENOMEM; /* the cause of a short write */
	if (pwrite(s->input, value.p, value.len, 0) != (ssize_t)value.len ||
	    ftruncate(s->input, (off_t)value.len) < 0 ||
	    lseek(s->input, 0, SEEK_SET) < 0)
		return -errno;
	return 0;
}

static void
refuse_command(struct worker_slot *s, int error)
{
	if (error == -EINVAL || error == -E2BIG) {
		fprintf(stderr,
		    "raftctl: job %s: the value cannot be an argument: %s\n",
		    s->slot.job.id,
		    error == -EINVAL ? "it contains a NUL" : "it is too long");
		s->refusal_status = EXIT_CANNOT_EXECUTE;
	} else {
		if (s->worker->status != EXIT_OS)
			fprintf(stderr, "raftctl: cannot start a process: %s\n",
			    strerror(-error));
		fail_worker(s->worker, EXIT_OS);
		s->refusal_status = SLOT_INTERRUPTED;
	}
	event_active(&s->refusal, EV_WRITE, 0);
}

static struct mp_span
span_of(const char *text)
{
	return mp_span(text, strlen(text));
}

static void
env_start(struct job_slot *slot)
{
	struct worker_slot *s = get_owner(slot);
	const struct slot_job *job = &slot->job;
	const struct mp_span value =
	    job->value.len == 0 ? span_of("")
				: mp_span(job->value.data, job->value.len);
	char attempt[24];
	const int attempt_len = snprintf(
	    attempt, sizeof(attempt), "%llu", (unsigned long long)job->attempt);
	const struct image_variable variables[] = {
	    {"RAFT_JOB_QUEUE", span_of(s->worker->options->queue)},
	    {"RAFT_JOB_ID", span_of(job->id)},
	    {"RAFT_JOB_ATTEMPT", mp_span(attempt, (size_t)attempt_len)},
	    {"RAFT_JOB_VALUE", value}, {0}};
	char **argv;
	int error = job_arguments(s->worker->options, value, &argv);

	if (error == 0)
		error = store_input(s, value);
	if (error == 0)
		run_start(&s->run, &(struct guard_job){.command = argv,
				       .variables = variables,
				       .in = s->input,
				       .mode = GUARD_HANDLER,
				       .term_ns = slot->term_ns,
				       .kill_ns = slot->kill_ns});
	else
		refuse_command(s, error);
	free(argv);
}

static void
env_set_deadlines(struct job_slot *slot)
{
	struct run *run = &get_owner(slot)->run;

	if (run->is_running)
		guard_set_times(&run->guard, slot->term_ns, slot->kill_ns);
}

/* ---- calls and timers ---------------------------------------------------- */

static uint64_t
env_now_ns(const struct job_slot *slot)
{
	(void)slot;
	return boot_ns();
}

static void
reply_cb(const struct client_reply *reply, void *ctx)
{
	struct worker *w = get_owner(ctx)->worker;

	/* The end of a claim is safe to repeat, because its name is unique.
	 * But an empty queue in another cluster does not mean that ours is
	 * done. */
	if (!w->options->slot.drain && client_cluster_is_replaced(w->client)) {
		client_follow_replacement(w->client);
		w->has_reported_outage = true; /* the warning explains it */
	}
	slot_handle_reply(ctx, reply);
	if (reply->status == WIRE_OK || !client_cluster_is_replaced(w->client))
		return;
	if (w->status <= 1)
		w->status = cli_error(w->cli, reply->error);
	stop_slots(w, true);
}

static void
env_call(struct job_slot *slot, const char *method, struct mp_span params,
    unsigned flags, uint32_t limit_ms)
{
	struct worker_slot *s = get_owner(slot);

	if (params.len == 0 || client_call(s->worker->client, method, params,
				   flags, limit_ms, reply_cb, slot) < 0)
		event_active(&s->refusal, EV_READ, 0);
}

static void
refusal_cb(evutil_socket_t fd, short what, void *ctx)
{
	static const struct wire_error no_memory = {
	    .status = WIRE_BUG, .message = "out of memory"};
	struct worker_slot *s = ctx;

	(void)fd;
	if ((what & EV_READ) != 0)
		slot_handle_reply(
		    &s->slot, &(struct client_reply){.status = no_memory.status,
				  .error = &no_memory});
	if ((what & EV_WRITE) != 0)
		slot_handle_exit(&s->slot, s->refusal_status);
}

static void
timer_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	slot_handle_timer(ctx);
}

static void
env_set_timer(struct job_slot *slot, uint64_t ms)
{
	if (ms == UINT64_MAX)
		(void)event_del(&get_owner(slot)->timer);
	else
		(void)event_loop_set_timer(&get_owner(slot)->timer, ms);
}

/* ---- reports ------------------------------------------------------------- */

static void
report_outage(struct worker *w, const struct wire_error *e)
{
	const int exit = wire_status_info(e->status)->exit;
	char text[WIRE_ERROR_TEXT_MAX];

	if (!w->has_reported_outage)
		fprintf(stderr, "raftctl: %s: retrying\n",
		    exit == wire_status_info(WIRE_BUSY)->exit
			? wire_error_text(e, text)
			: "no server responds");
	w->has_reported_outage = true;
}

/* Name a failed job, which can be from an earlier run or another worker. */
static void
report_failed_job(struct worker *w, const struct slot_job *job)
{
	if (w->status != 0)
		return;
	output_message("the queue still has failed job %s: see 'raftctl job ls "
		       "--failed %s'",
	    job->id, w->options->queue);
	w->status = 1;
}

static void
report_stop(struct worker *w, const struct wire_error *e)
{
	if (e != NULL)
		fail_worker(
		    w, w->status > 1 ? w->status : cli_error(w->cli, e));
	if (--w->active == 0)
		(void)event_base_loopbreak(w->base);
}

static void
env_report(
    struct job_slot *slot, enum slot_event event, const struct wire_error *e)
{
	struct worker *w = get_owner(slot)->worker;
	const struct slot_job *job = &slot->job;
	char text[WIRE_ERROR_TEXT_MAX];

	switch (event) {
	case SLOT_RETRIES:
		report_outage(w, e);
		break;
	case SLOT_RECOVERS:
		w->has_reported_outage = false;
		break;
	case SLOT_LOST:
		fprintf(stderr,
		    "raftctl: job %s was lost: it was removed or not renewed "
		    "in time; the command was stopped\n",
		    job->id);
		break;
	case SLOT_FAILED:
		fprintf(stderr,
		    "raftctl: job %s: attempt %llu of %llu failed with status "
		    "%d%s\n",
		    job->id, (unsigned long long)job->attempt,
		    (unsigned long long)job->attempts, slot->status,
		    slot->is_final || job->attempt >= job->attempts
			? "; giving up"
			: "");
		break;
	case SLOT_GAVE_UP:
		fprintf(stderr,
		    "raftctl: %llu job%s: no attempt is left; giving up\n",
		    (unsigned long long)slot->given_up,
		    slot->given_up == 1 ? "" : "s");
		break;
	case SLOT_UNKEPT:
		fprintf(stderr, "raftctl: job %s: cannot keep the result: %s\n",
		    job->id, wire_error_text(e, text));
		break;
	case SLOT_DRAINED_FAILED:
		report_failed_job(w, job);
		report_stop(w, e);
		break;
	default:
		report_stop(w, e);
		break;
	}
}

/* ---- the worker ---------------------------------------------------------- */

static const struct slot_env env = {env_now_ns, env_call, env_set_timer,
    env_start, env_set_deadlines, env_report};

/* Start a slot with a name that no other has, even with this host and PID. */
static void
start_slot(struct worker *w, struct worker_slot *s)
{
	char host[65] = "", name[128];

	(void)gethostname(host, sizeof(host) - 1);
	for (char *p = host; *p != '\0'; p++)
		if (*p <= ' ' || *p > '~')
			*p = '?';
	(void)snprintf(name, sizeof(name), "%s:%d %08x%08x", host,
	    (int)getpid(), arc4random(), arc4random());
	s->worker = w;
	s->input = -1;
	(void)evtimer_assign(&s->timer, w->base, timer_cb, &s->slot);
	(void)event_assign(&s->refusal, w->base, -1, 0, refusal_cb, s);
	run_attach(&s->run, &w->runner, command_cb, s);
	slot_start(&s->slot, &env, &w->options->slot, name);
}

static void
release_slot(struct worker_slot *s)
{
	(void)event_del(&s->timer);
	(void)event_del(&s->refusal);
	if (s->input >= 0)
		(void)close(s->input);
	slot_release(&s->slot);
}

static int
run_slots(struct worker *w)
{
	const int status =
	    runner_open(&w->runner, w->base, RUNNER_WORKS, signal_cb, w);

	if (status >= 0)
		return status;
	(void)event_assign(&w->stop_event, w->base, -1, 0, stop_cb, w);
	w->active = w->options->slots;
	for (uint64_t i = 0; i < w->options->slots; i++)
		start_slot(w, &w->slots[i]);
	(void)event_base_dispatch(w->base);
	runner_close(&w->runner);
	(void)event_del(&w->stop_event);
	for (uint64_t i = 0; i < w->options->slots; i++)
		release_slot(&w->slots[i]);
	return w->status;
}

int
job_worker_run(struct cli *cli, const struct worker_options *o)
{
	struct worker w = {.cli = cli, .options = o};
	int status;

	/* A mistyped command must not even take a job. */
	if (!run_check_program(o->command[0]))
		return EXIT_NOT_FOUND;
	w.base = event_base_new();
	w.slots = calloc(o->slots, sizeof(*w.slots));
	status = w.base == NULL || w.slots == NULL
		     ? cli_fail(cli, WIRE_BUG, "out of memory")
		     : lease_client_open(cli, w.base, o->slot.ttl_ms, true,
			   &w.set, &w.client);
	if (status < 0)
		status = run_slots(&w);
	client_free(w.client);
	client_set_free(w.set);
	free(w.slots);
	if (w.base != NULL)
		event_base_free(w.base);
	child_end_by(w.end_signal, w.had_terminal);
	return w.end_signal != 0 ? 128 + w.end_signal : status;
}
