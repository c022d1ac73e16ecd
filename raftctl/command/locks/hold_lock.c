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
#include "raftctl/command/process/lease_times.h"
#include "raftctl/command/process/run_command.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/child.h"

#define MS_NS UINT64_C(1000000)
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
#define RETRY_MS 50 /* pause after a failed renewal */
/*
 * Limit for the renewals before the command starts.  On a link that is too slow
 * for the time to live, every renewal is late.
 */
#define EARLY_RENEWALS_MAX 3
#define EXIT_LOST 125
#define EXIT_OS 71

enum hold_lock_state {
	REQUESTING, /* the lock was requested, but no response has arrived */
	WAITING,    /* in the queue of the lock */
	CONFIRMING, /* granted, but the lease must be renewed first */
	HOLDING,
	RELEASING, /* revoking the lease */
};

struct held_lock {
	struct cli *cli;
	const struct lock_options *options;
	struct event_base *base;
	struct client_set *set;
	struct client *client;
	enum hold_lock_state state;
	uint64_t lease, token, order;
	/* time at which the request that created the lease was sent */
	uint64_t requested_ns;
	/* time at which the pending renewal was sent, or 0 */
	uint64_t sent_ns;
	uint64_t sent_lease; /* lease of that renewal */
	/* time at which a server last reported that the lease was created or
	 * the lock was granted */
	uint64_t granted_ns;
	unsigned early_renewals;
	/* time at which the last successful renewal was sent */
	uint64_t renewed_ns;
	uint64_t started_ns;
	struct event renew_timer, limit_timer, expiry_timer, return_timer;
	struct runner runner;
	struct run run;
	bool is_lost;
	/* the command has ended, but has left processes running */
	bool has_exited;
	bool release_pending; /* revoke the lease as soon as its ID is known */
	int status;
	int end_signal; /* signal that ended the command or the wait, or 0 */
};

static void request_lock(struct held_lock *);
static void wait_in_queue(struct held_lock *);
static void renew_lease(struct held_lock *);
static void confirm_lock(struct held_lock *, const struct client_reply *);

/* ---- giving back the lock --------------------------------------------- */

/* Give up the release.  The exit status stays that of the command. */
static void
abandon_release(struct held_lock *h, const char *cause)
{
	if (!h->is_lost)
		fprintf(stderr,
		    "raftctl: the release of lock '%s' was not confirmed, so "
		    "it may block others for its time to live: %s\n",
		    h->options->name, cause);
	(void)event_base_loopbreak(h->base);
}

static void
revoked_cb(const struct client_reply *reply, void *ctx)
{
	struct held_lock *h = ctx;

	if (reply->status == WIRE_OK || reply->status == WIRE_ABSENT)
		(void)event_base_loopbreak(h->base);
	else
		abandon_release(h, reply->error->message);
}

static uint32_t
release_timeout_ms(const struct held_lock *h)
{
	if (h->is_lost)
		return LOST_MS;
	return h->state == HOLDING && h->cli->timeout_ms > RELEASE_MS
		   ? (uint32_t)h->cli->timeout_ms
		   : RELEASE_MS;
}

/*
 * Release the lock by revoking its lease, and set the exit status of the
 * program.
 */
static void
release_lock(struct held_lock *h, int status)
{
	const uint32_t timeout_ms = release_timeout_ms(h);
	struct mp_buf b;

	if (h->state == RELEASING)
		return;
	h->status = status;
	(void)event_del(&h->renew_timer);
	(void)event_del(&h->limit_timer);
	(void)event_del(&h->expiry_timer);
	(void)event_del(&h->return_timer);
	if (h->state == REQUESTING) {
		/* Wait for the response, which contains the ID of the lease. */
		h->release_pending = true;
		run_set_timer(&h->expiry_timer, RELEASE_MS);
		return;
	}
	h->state = RELEASING;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, h->lease);
	mp_put_map(&b, 0);
	if (h->lease == 0)
		(void)event_base_loopbreak(h->base);
	else if (b.failed ||
		 client_call(h->client, "lease.revoke", mp_span(b.data, b.len),
		     CLIENT_IDEMPOTENT, timeout_ms, revoked_cb, h) < 0)
		abandon_release(h, "out of memory");
	mp_buf_release(&b);
}

static void
report_loss(struct held_lock *h)
{
	if (!h->is_lost)
		fprintf(
		    stderr, "raftctl: lock '%s' was lost\n", h->options->name);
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
	(void)event_del(&h->renew_timer);
	if (h->run.is_running)
		guard_set_times(&h->run.guard, 0, 0);
	else
		release_lock(h, EXIT_LOST);
}

/* ---- renewals --------------------------------------------------------- */

/*
 * Return the time at which the guard process kills the command and its
 * descendants.
 */
static uint64_t
kill_time_ns(const struct held_lock *h)
{
	return lease_kill_ns(h->renewed_ns, h->options->ttl_ms);
}

static uint64_t
term_time_ns(const struct held_lock *h)
{
	return kill_time_ns(h) - h->options->grace_ms * MS_NS;
}

/* Return the time until the next renewal, or 0 if it is due. */
static uint64_t
renewal_ms(const struct held_lock *h)
{
	return lease_renewal_ms(h->renewed_ns, h->options->ttl_ms, boot_ns());
}

/* Return true if no server has confirmed the lease for its time to live. */
static bool
has_lease_lapsed(const struct held_lock *h)
{
	const uint64_t seen_ns =
	    h->granted_ns > h->renewed_ns ? h->granted_ns : h->renewed_ns;

	return boot_ns() >= lease_kill_ns(seen_ns, h->options->ttl_ms);
}

static void
update_deadlines(struct held_lock *h)
{
	uint64_t now = boot_ns(), end = kill_time_ns(h);

	if (h->state != HOLDING)
		return;
	if (h->run.is_running)
		guard_set_times(&h->run.guard, term_time_ns(h), end);
	else
		run_set_timer(
		    &h->expiry_timer, end > now ? (end - now) / MS_NS : 0);
}

static void
renewed_cb(const struct client_reply *reply, void *ctx)
{
	struct held_lock *h = ctx;
	uint64_t sent = h->sent_ns;

	h->sent_ns = 0;
	if (h->state == REQUESTING || h->state == RELEASING)
		return;
	if (h->sent_lease != h->lease) { /* see request_again() */
		renew_lease(h);
		return;
	}
	/* Accept a late renewal even if the command is already being
	 * terminated.  The command may need more time to exit, and the renewal
	 * keeps other clients from getting the lock. */
	if (reply->status == WIRE_OK) {
		h->renewed_ns = sent;
		update_deadlines(h);
		run_set_timer(&h->renew_timer, renewal_ms(h));
	} else if (reply->status != WIRE_ABSENT) {
		run_set_timer(&h->renew_timer, RETRY_MS);
	} else if (h->state == HOLDING) {
		handle_loss(h);
	} /* while waiting, waited_cb() detects that the lease has expired */
	if (h->state == CONFIRMING)
		confirm_lock(h, reply);
}

static void
renew_lease(struct held_lock *h)
{
	struct mp_buf b;

	if (h->sent_ns != 0)
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, h->lease);
	mp_put_map(&b, 0);
	h->sent_ns = boot_ns();
	h->sent_lease = h->lease;
	if (b.failed ||
	    client_call(h->client, "lease.renew", mp_span(b.data, b.len),
		CLIENT_IDEMPOTENT, (uint32_t)(h->options->ttl_ms / 2 + 1),
		renewed_cb, h) < 0) {
		h->sent_ns = 0;
		run_set_timer(&h->renew_timer, RETRY_MS);
	}
	mp_buf_release(&b);
}

static void
renew_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	renew_lease(ctx);
}

/*
 * Handle the timeout of h->expiry_timer.  In the state HOLDING, the timeout
 * means that the lock is lost; this happens only if no command was given.  In
 * other states, it means that release_lock() got no response in time.
 */
static void
expiry_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct held_lock *h = ctx;

	(void)fd;
	(void)what;
	if (h->state == HOLDING)
		handle_loss(h);
	else
		abandon_release(h, "no server has responded");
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
			run_set_timer(&h->return_timer, RETURN_MS);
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
	(void)snprintf(text, sizeof(text), "%" PRIu64, h->token);
	(void)setenv("RAFT_LOCK_TOKEN", text, 1);
	(void)snprintf(text, sizeof(text), "%" PRIu64, h->lease);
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

	h->state = HOLDING;
	(void)event_del(&h->limit_timer);
	if (boot_ns() >= term_time_ns(h)) {
		handle_loss(h);
		return;
	}
	if (h->options->command == NULL) {
		print_token(h->cli, h->options, h->token);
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

/*
 * Use a lock that was granted.  If a renewal is overdue, wait for it first.
 * Otherwise, the command would have little or no time until SIGTERM.
 */
static void
accept_lock(struct held_lock *h)
{
	h->granted_ns = boot_ns();
	if (renewal_ms(h) > 0 || h->early_renewals == EARLY_RENEWALS_MAX) {
		use_lock(h);
		return;
	}
	h->early_renewals++;
	h->state = CONFIRMING;
	renew_lease(h);
}

static int
fail_bad_response(struct held_lock *h)
{
	return cli_fail(h->cli, WIRE_PROTOCOL_ERROR,
	    "the response does not contain the state of the lock");
}

/* ---- waiting ---------------------------------------------------------- */

/*
 * Request the lock again, because the lease expired before this client could
 * use the lock.
 */
static void
request_again(struct held_lock *h)
{
	fprintf(stderr,
	    "raftctl: the lease expired during the wait for lock '%s'; "
	    "rejoining the queue\n",
	    h->options->name);
	(void)event_del(&h->renew_timer);
	request_lock(h);
}

/*
 * Return true if a server has refused the request permanently.  After other
 * errors, such as a lost connection, a retry may succeed before the lease
 * expires.
 */
static bool
is_refused(const struct client_reply *reply)
{
	return reply->status != WIRE_OK && reply->endpoint != NULL &&
	       !wire_status_info(reply->status)->retry;
}

/* Continue after a renewal in the state CONFIRMING. */
static void
confirm_lock(struct held_lock *h, const struct client_reply *reply)
{
	if (reply->status == WIRE_OK)
		accept_lock(h);
	else if (reply->status == WIRE_ABSENT || has_lease_lapsed(h))
		request_again(h);
	else if (reply->status == WIRE_DENIED)
		release_lock(h, cli_error(h->cli, reply->error));
}

static void
waited_cb(const struct client_reply *reply, void *ctx)
{
	struct held_lock *h = ctx;
	struct mp_cur c = mp_cur_span(reply->result);
	bool held = false, waiting = true;
	struct mp_map m;

	if (h->state != WAITING)
		return;
	if (is_refused(reply))
		release_lock(h, cli_error(h->cli, reply->error));
	else if (reply->status == WIRE_OK &&
		 (mp_read_mapping(&c, &m) < 0 ||
		     mp_get_bool(&m, "held", &held) < 0 ||
		     mp_get_bool(&m, "waiting", &waiting) < 0 ||
		     mp_get_u64(&m, "token", &h->token) < 0))
		release_lock(h, fail_bad_response(h));
	else if (held)
		accept_lock(h);
	else if (!waiting || has_lease_lapsed(h))
		request_again(h);
	else
		wait_in_queue(h);
}

static void
wait_in_queue(struct held_lock *h)
{
	uint32_t stall = lease_stall_ms(h->options->ttl_ms);
	struct mp_buf b;

	h->state = WAITING;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, h->options->name, strlen(h->options->name));
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "lease", h->lease);
	mp_put_kv_u64(&b, "order", h->order);
	/* Keep `wait` below the stall timeout, so that the server responds
	 * before the client gives up on it. */
	mp_put_kv_u64(&b, "wait", stall * 7 / 10);
	if (b.failed ||
	    client_call(h->client, "lock.wait", mp_span(b.data, b.len),
		CLIENT_READ, stall * 5, waited_cb, h) < 0) {
		fprintf(stderr, "raftctl: out of memory\n");
		release_lock(h, EXIT_OS);
	}
	mp_buf_release(&b);
}

/* ---- requesting the lock ---------------------------------------------- */

/* Start the timer for --wait.  `ms` counts from h->started_ns, not from now. */
static void
start_limit_timer(struct held_lock *h, uint64_t ms)
{
	uint64_t spent = (boot_ns() - h->started_ns) / MS_NS;

	run_set_timer(&h->limit_timer, ms > spent ? ms - spent : 0);
}

static void
requested_cb(const struct client_reply *reply, void *ctx)
{
	struct held_lock *h = ctx;
	struct mp_cur c = mp_cur_span(reply->result);
	bool held, waiting;
	struct mp_map m;

	h->lease = 0;
	if (reply->status == WIRE_OK &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_get_bool(&m, "held", &held) < 0 ||
		mp_get_bool(&m, "waiting", &waiting) < 0 ||
		mp_get_u64(&m, "lease", &h->lease) < 0 ||
		mp_get_u64(&m, "token", &h->token) < 0 ||
		mp_get_u64(&m, "order", &h->order) < 0)) {
		h->status = fail_bad_response(h);
		(void)event_base_loopbreak(h->base);
		return;
	}
	h->state = WAITING;
	if (h->release_pending) {
		release_lock(h, h->status);
	} else if (reply->status != WIRE_OK) {
		release_lock(h, cli_error(h->cli, reply->error));
	} else if (!held && !waiting) {
		if (h->cli->format == OUTPUT_JSON)
			(void)cli_fail(h->cli, WIRE_CONDITION,
			    "lock '%s' is held by another client",
			    h->options->name);
		release_lock(h,
		    h->options->busy_status < 0 ? 1 : h->options->busy_status);
	} else {
		h->renewed_ns = h->requested_ns;
		h->granted_ns = boot_ns();
		run_set_timer(&h->renew_timer, renewal_ms(h));
		if (held) {
			accept_lock(h);
			return;
		}
		if (h->options->has_wait)
			start_limit_timer(h, h->options->wait_ms);
		wait_in_queue(h);
	}
}

static void
put_lock_params(struct held_lock *h, struct mp_buf *b)
{
	const struct lock_options *o = h->options;
	char host[256] = "";
	const char *holder = o->holder;

	if (holder == NULL)
		holder = getenv("USER");
	if (holder == NULL)
		holder = getenv("LOGNAME");
	(void)gethostname(host, sizeof(host) - 1);
	mp_put_array(b, 2);
	mp_put_bin(b, o->name, strlen(o->name));
	mp_put_map(b, 7);
	mp_put_kv_u64(b, "ttl", o->ttl_ms);
	mp_put_kv_bool(b, "shared", o->slots == 0);
	if (o->slots == 0)
		mp_put_kv_nil(b, "slots");
	else
		mp_put_kv_u64(b, "slots", o->slots);
	mp_put_kv_bool(b, "queue", !o->nonblock);
	mp_put_kv_str(b, "holder", holder == NULL ? "" : holder);
	mp_put_kv_str(b, "host", host);
	mp_put_kv_u64(b, "pid", (uint64_t)getpid());
}

static void
request_lock(struct held_lock *h)
{
	struct mp_buf b;

	h->state = REQUESTING;
	mp_buf_init(&b);
	put_lock_params(h, &b);
	h->requested_ns = boot_ns();
	if (b.failed || client_call(h->client, "lock", mp_span(b.data, b.len),
			    CLIENT_SESSION, (uint32_t)h->cli->timeout_ms,
			    requested_cb, h) < 0) {
		fprintf(stderr, "raftctl: out of memory\n");
		h->status = EXIT_OS;
		(void)event_base_loopbreak(h->base);
	}
	mp_buf_release(&b);
}

/* ---- signals and limits ----------------------------------------------- */

static void
signal_cb(int sig, void *ctx)
{
	struct held_lock *h = ctx;

	if (h->run.is_running)
		guard_signal(&h->run.guard, sig);
	else if (h->state == HOLDING)
		release_lock(h, 0);
	else if (h->state != RELEASING) {
		h->end_signal = sig;
		release_lock(h, 128 + sig);
	} else if (!evtimer_pending(&h->expiry_timer, NULL))
		run_set_timer(&h->expiry_timer, RELEASE_MS);
}

static void
limit_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct held_lock *h = ctx;
	int status;

	(void)fd;
	(void)what;
	if (h->state == HOLDING || h->state == RELEASING)
		return;
	if (h->state != WAITING) {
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
	(void)evtimer_assign(&h->renew_timer, h->base, renew_cb, h);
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
	(void)event_del(&h->renew_timer);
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
	h->sent_ns = 0;
	renew_lease(h);
	(void)event_base_dispatch(h->base);
	close_events(h);
}

/*
 * Fork a child that keeps the lock, so that raftctl can exit, as flock(1) does.
 * The child opens a new connection to the cluster, because the old connection's
 * threads do not survive fork(2).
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
