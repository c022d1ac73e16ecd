/*
 * hold_lock.c - take a lock and keep it.
 */
#include "raftctl/command/locks/hold_lock.h"

#include <event2/event_struct.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/command/process/lease_client.h"
#include "raftctl/command/process/run_command.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/tasks/lease_times.h"
#include "raftctl/lib/client/tasks/lock_holder.h"
#include "raftctl/lib/program/child.h"

#define RESPONSE_MS 1000 /* shortest time limit for the first response */
/*
 * After the command has exited, wait this long for its leftover processes, such
 * as `yes` in `yes | head`.  If they end in time, the lock is free when raftctl
 * returns.
 */
#define RETURN_MS 100
/*
 * Timeout for revoking the lease if this client does not hold the lock, or gets
 * a signal meanwhile.  Otherwise, -t applies if it is longer.
 */
#define RELEASE_MS 2000
/*
 * timeout for revoking the lease of a lost lock; it is short, because the lease
 * has probably expired
 */
#define LOST_MS 300
#define RETRY_MS 50 /* pause after a failed attempt to create a client */
#define EXIT_LOST 125
#define EXIT_OS 71

struct held_lock {
	struct cli *cli;
	const struct lock_options *options;
	struct event_base *base;
	struct client_set *set;
	struct client *client;
	struct lock_holder lock;
	uint64_t started_ns;
	struct event limit_timer, expiry_timer, return_timer;
	struct runner runner;
	struct run run;
	bool is_lost;
	/* the command has ended, but has left processes running */
	bool has_exited;
	int status;
	int end_signal; /* signal that ended the command or the wait, or 0 */
};

/* ---- giving back the lock --------------------------------------------- */

/* Give up the release.  The exit status stays that of the command. */
static void
abandon_release(struct held_lock *h, const char *cause)
{
	if (!h->is_lost)
		output_message("the release of lock '%s' was not confirmed, so "
			       "it may block others for its time to live: %s",
		    h->options->name, cause);
	(void)event_base_loopbreak(h->base);
}

static uint32_t
release_timeout_ms(const struct held_lock *h)
{
	const uint32_t least_ms = (uint32_t)cli_request_ms(RELEASE_MS);

	if (h->is_lost)
		return LOST_MS + client_round_trip_ms(h->client);
	return h->lock.state == LOCK_HOLDING && cli_limit_ms(h->cli) > least_ms
		   ? cli_limit_ms(h->cli)
		   : least_ms;
}

/*
 * Release the lock by revoking its lease, and set the exit status of the
 * program.
 */
static void
release_lock(struct held_lock *h, int status)
{
	if (h->lock.state == LOCK_RELEASING)
		return;
	h->status = status;
	(void)event_del(&h->limit_timer);
	(void)event_del(&h->expiry_timer);
	(void)event_del(&h->return_timer);
	lock_holder_release(&h->lock, release_timeout_ms(h));
}

static void
report_loss(struct held_lock *h)
{
	if (!h->is_lost)
		output_message("lock '%s' was lost", h->options->name);
	h->is_lost = true;
}

/*
 * Handle the loss of the lock: stop all work, because another client may hold
 * the lock now.
 */
static void
handle_loss(struct held_lock *h)
{
	report_loss(h);
	if (h->run.is_running)
		guard_set_times(&h->run.guard, 0, 0);
	else
		release_lock(h, EXIT_LOST);
}

/* ---- deadlines -------------------------------------------------------- */

/*
 * Return the time at which the guard process kills the command and its
 * descendants.
 */
static uint64_t
kill_time_ns(const struct held_lock *h)
{
	return lease_kill_ns(h->lock.renewed_ns, h->options->ttl_ms);
}

static uint64_t
term_time_ns(const struct held_lock *h)
{
	return kill_time_ns(h) - h->options->grace_ms * MS_NS;
}

static void
update_deadlines(struct held_lock *h)
{
	uint64_t now = boot_ns(), end = kill_time_ns(h);

	if (h->run.is_running)
		guard_set_times(&h->run.guard, term_time_ns(h), end);
	else
		(void)event_loop_set_timer(
		    &h->expiry_timer, end > now ? (end - now) / MS_NS : 0);
}

/* Handle the expiry of a lock that is held without a command. */
static void
expiry_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	handle_loss(ctx);
}

/* ---- holding the lock ------------------------------------------------- */

/* Set raftctl's exit status from that of the command. */
static void
set_exit_status(struct held_lock *h)
{
	h->status = h->is_lost ? EXIT_LOST : h->run.status;
	h->end_signal = h->is_lost ? 0 : h->run.signal;
}

/*
 * Leave the event loop, so that raftctl can exit while the command's
 * descendants still run.  See hold_in_background().
 */
static void
return_cb(evutil_socket_t fd, short what, void *ctx)
{
	const struct held_lock *h = ctx;

	(void)fd;
	(void)what;
	if (!h->is_lost)
		(void)event_base_loopbreak(h->base);
}

static void
command_cb(enum guard_event event, void *ctx)
{
	struct held_lock *h = ctx;

	if (event == GUARD_TIME_UP || event == GUARD_DIED)
		report_loss(h);
	if (event == GUARD_COMMAND_EXITED) {
		if (!h->has_exited)
			(void)event_loop_set_timer(&h->return_timer, RETURN_MS);
		h->has_exited = true;
		set_exit_status(h);
	} else if (event == GUARD_TERMINATING) {
		(void)event_del(&h->return_timer);
	} else if (!h->run.is_running) {
		set_exit_status(h);
		release_lock(h, h->status);
	}
}

static void
set_lock_environment(const struct held_lock *h)
{
	char text[24];

	(void)setenv("RAFT_LOCK_NAME", h->options->name, 1);
	(void)snprintf(text, sizeof(text), "%" PRIu64, h->lock.token);
	(void)setenv("RAFT_LOCK_TOKEN", text, 1);
	(void)snprintf(text, sizeof(text), "%" PRIu64, h->lock.lease);
	(void)setenv("RAFT_LOCK_LEASE", text, 1);
}

static void
print_token(struct cli *cli, const struct lock_options *o, uint64_t token)
{
	char line[32];
	json_t *j;

	if (cli_wants_record(cli)) {
		j = json_object();
		(void)output_set_bytes(j, "name",
		    mp_span(o->name, strlen(o->name)), cli->encoding);
		(void)json_object_set_new(
		    j, "token", json_integer((json_int_t)token));
		if (o->holder == NULL)
			(void)json_object_set_new(j, "value", json_null());
		else
			(void)output_set_bytes(j, "value",
			    mp_span(o->holder, strlen(o->holder)),
			    cli->encoding);
		cli_print_record(cli, j, NULL);
		return;
	}
	(void)snprintf(line, sizeof(line), "%llu\n", (unsigned long long)token);
	output_bytes(line, strlen(line));
}

static void
use_lock(struct held_lock *h)
{
	struct guard_job job = {.command = h->options->command,
	    .in = -1,
	    .mode = h->options->no_leftovers ? GUARD_COMMAND : GUARD_ALL};
	int r;

	(void)event_del(&h->limit_timer);
	if (boot_ns() >= term_time_ns(h)) {
		handle_loss(h);
		return;
	}
	if (h->options->command == NULL) {
		print_token(h->cli, h->options, h->lock.token);
		update_deadlines(h);
		/* If the token could not be printed, no process can use the
		 * lock, so release it. */
		r = output_close();
		if (r != 0)
			release_lock(h, r);
		return;
	}
	set_lock_environment(h);
	job.term_ns = term_time_ns(h);
	job.kill_ns = kill_time_ns(h);
	run_start(&h->run, &job);
}

/* ---- requesting the lock ---------------------------------------------- */

/* Start the timer for --wait.  `ms` counts from h->started_ns, not from now. */
static void
start_limit_timer(struct held_lock *h, uint64_t ms)
{
	uint64_t spent = (boot_ns() - h->started_ns) / MS_NS;

	(void)event_loop_set_timer(
	    &h->limit_timer, ms > spent ? ms - spent : 0);
}

static void
handle_taken_lock(struct held_lock *h)
{
	if (h->cli->format == OUTPUT_JSON)
		(void)cli_fail(h->cli, WIRE_CONDITION,
		    "lock '%s' is held by another client", h->options->name);
	release_lock(
	    h, h->options->busy_status < 0 ? 1 : h->options->busy_status);
}

static void
lock_cb(enum lock_event event, const struct wire_error *e, void *ctx)
{
	struct held_lock *h = ctx;

	switch (event) {
	case LOCK_QUEUED:
		if (h->options->has_wait)
			start_limit_timer(h, h->options->wait_ms);
		break;
	case LOCK_REJOINING:
		output_message(
		    "the lease expired during the wait for lock '%s'; "
		    "rejoining the queue",
		    h->options->name);
		break;
	case LOCK_GRANTED:
		use_lock(h);
		break;
	case LOCK_RENEWED:
		update_deadlines(h);
		break;
	case LOCK_TAKEN:
		handle_taken_lock(h);
		break;
	case LOCK_FAILED:
		release_lock(h, cli_error(h->cli, e));
		break;
	case LOCK_NO_MEMORY:
		fprintf(stderr, "raftctl: out of memory\n");
		release_lock(h, EXIT_OS);
		break;
	case LOCK_LOST:
		handle_loss(h);
		break;
	case LOCK_RELEASED:
		(void)event_base_loopbreak(h->base);
		break;
	case LOCK_ABANDONED:
		abandon_release(h, e->message);
		break;
	}
}

static void
request_lock(struct held_lock *h)
{
	const struct lock_options *o = h->options;
	const char *holder = o->holder;

	if (holder == NULL)
		holder = getenv("USER");
	if (holder == NULL)
		holder = getenv("LOGNAME");
	h->lock.name = o->name;
	h->lock.holder = holder == NULL ? "" : holder;
	h->lock.ttl_ms = o->ttl_ms;
	h->lock.slots = o->slots;
	h->lock.nonblock = o->nonblock;
	h->lock.timeout_ms = (uint32_t)h->cli->timeout_ms;
	h->lock.cb = lock_cb;
	h->lock.ctx = h;
	lock_holder_request(&h->lock);
}

/* ---- signals and limits ----------------------------------------------- */

static void
signal_cb(int sig, void *ctx)
{
	struct held_lock *h = ctx;

	if (h->run.is_running)
		guard_signal(&h->run.guard, sig);
	else if (h->lock.state == LOCK_HOLDING)
		release_lock(h, 0);
	else if (h->lock.state != LOCK_RELEASING) {
		h->end_signal = sig;
		release_lock(h, 128 + sig);
	} else
		lock_holder_limit_release(&h->lock, RELEASE_MS);
}

static void
limit_cb(evutil_socket_t fd, short what, void *ctx)
{
	const uint64_t response_ms = cli_request_ms(RESPONSE_MS);
	struct held_lock *h = ctx;
	int status;

	(void)fd;
	(void)what;
	if (h->lock.state == LOCK_HOLDING || h->lock.state == LOCK_RELEASING)
		return;
	if (h->lock.state != LOCK_WAITING &&
	    boot_ns() + MS_NS < h->started_ns + response_ms * MS_NS) {
		start_limit_timer(h, response_ms); /* the link is slow */
		return;
	}
	if (h->lock.state != LOCK_WAITING) {
		release_lock(h,
		    cli_fail(h->cli, WIRE_TIMEOUT,
			"timeout: no server reported whether lock '%s' is free",
			h->options->name));
		return;
	}
	status = cli_fail(h->cli, WIRE_TIMEOUT,
	    "timeout: lock '%s' is still held by another client",
	    h->options->name);
	release_lock(
	    h, h->options->busy_status < 0 ? status : h->options->busy_status);
}

/*
 * Connect to the cluster.  Return a negative number on success, else the exit
 * status.
 */
static int
open_client(struct held_lock *h)
{
	h->base = event_base_new();
	if (h->base == NULL)
		return EXIT_OS;
	return lease_client_open(
	    h->cli, h->base, h->options->ttl_ms, false, &h->set, &h->client);
}

static void
close_client(struct held_lock *h)
{
	client_free(h->client);
	client_set_free(h->set);
	if (h->base != NULL)
		event_base_free(h->base);
	h->client = NULL;
	h->set = NULL;
	h->base = NULL;
}

/*
 * Connect to the cluster and set up the timers and signal handlers.  Return a
 * negative number on success, else the exit status.
 */
static int
open_events(struct held_lock *h)
{
	int status = open_client(h);

	if (status >= 0)
		return status;
	lock_holder_attach(&h->lock, h->base, h->client);
	(void)evtimer_assign(&h->limit_timer, h->base, limit_cb, h);
	(void)evtimer_assign(&h->expiry_timer, h->base, expiry_cb, h);
	(void)evtimer_assign(&h->return_timer, h->base, return_cb, h);
	status = runner_open(&h->runner, h->base, RUNNER_WRAPS, signal_cb, h);
	if (status < 0)
		run_attach(&h->run, &h->runner, command_cb, h);
	return status;
}

static void
close_events(struct held_lock *h)
{
	runner_close(&h->runner);
	lock_holder_detach(&h->lock);
	(void)event_del(&h->limit_timer);
	(void)event_del(&h->expiry_timer);
	(void)event_del(&h->return_timer);
	close_client(h);
}

/* Keep the lock until all descendants of the command have exited. */
static void
hold_until_exit(struct held_lock *h)
{
	while (open_events(h) >= 0) {
		close_client(h);
		/* The guard has killed all processes by this time. */
		if (boot_ns() >= kill_time_ns(h))
			return;
		cli_sleep(RETRY_MS);
	}
	lock_holder_resume(&h->lock);
	(void)event_base_dispatch(h->base);
	close_events(h);
}

/*
 * Fork a child that keeps the lock, so that raftctl can exit, as flock(1) does.
 * The child opens a new connection to the cluster, because two processes cannot
 * share a connection with TLS.
 */
static void
hold_in_background(struct held_lock *h)
{
	const int status = h->status, ended_by = h->end_signal;
	pid_t pid = guard_fork(&h->run.guard);

	if (pid > 0)
		return;
	/* The child holds the lock.  If fork(2) has failed, raftctl itself
	 * holds the lock and cannot exit early. */
	hold_until_exit(h);
	if (pid == 0)
		_exit(0);
	h->status = status;
	h->end_signal = ended_by;
}

int
run_with_lock(struct cli *cli, const struct lock_options *o)
{
	struct held_lock h = {.cli = cli, .options = o};
	int status = open_events(&h);

	if (status >= 0) {
		close_client(&h);
		return status;
	}
	/* Allow enough time for the first response, even if --wait is very
	 * short. */
	h.started_ns = boot_ns();
	if (o->has_wait)
		start_limit_timer(
		    &h, o->wait_ms > RESPONSE_MS ? o->wait_ms : RESPONSE_MS);
	request_lock(&h);
	(void)event_base_dispatch(h.base);
	close_events(&h);
	if (h.run.is_running)
		hold_in_background(&h);
	child_end_by(h.end_signal, h.run.guard.has_terminal);
	return h.status;
}
