/*
 * lock.c - the locks of libraftkit.
 *
 * The caller's thread runs the event loop to acquire and to release a lock.  In
 * between, a thread of the lock runs it to renew the lease.
 *
 * The lock counts as lost once the timer `loss_fd` has expired, and each
 * renewal moves that timer.  The kernel therefore reports the loss in time,
 * even if the renewing thread gets no processor or the machine was suspended.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/client/lease_times.h"
#include "raftctl/lib/client/lock_holder.h"
#include "raftctl/lib/public/handle.h"

#define MS_NS UINT64_C(1000000)
#define SECOND_NS UINT64_C(1000000000)
#define LIMIT_POLL_MS 10

struct raftkit_lock {
	/* Constant while the thread runs. */
	struct raftkit rk;
	char *name;
	uint64_t token;
	uint64_t wait_end_ms; /* end of the wait in the queue, as mono_ms() */
	int loss_fd;
	pthread_t thread;
	pthread_mutex_t mutex; /* protects the timer of loss_fd */
	/* Used by the thread that runs the event loop. */
	struct event_base *base;
	struct client_set *set;
	struct client *client;
	struct lock_holder holder;
	struct event limit_timer, on_loss;
	bool is_done; /* leave the event loop */
	int status;
};

/* ---- the loss --------------------------------------------------------- */

/* Set the timer to a boot_ns().  Return false if it had expired before. */
static bool
set_loss_time(struct raftkit_lock *l, uint64_t at_ns)
{
	const struct itimerspec at = {.it_value = {(time_t)(at_ns / SECOND_NS),
					  (long)(at_ns % SECOND_NS)}};
	struct itimerspec old;

	return timerfd_settime(l->loss_fd, TFD_TIMER_ABSTIME, &at, &old) == 0 &&
	       (old.it_value.tv_sec != 0 || old.it_value.tv_nsec != 0);
}

static bool
is_timer_running(const struct raftkit_lock *l)
{
	struct itimerspec left;

	return timerfd_gettime(l->loss_fd, &left) == 0 &&
	       (left.it_value.tv_sec != 0 || left.it_value.tv_nsec != 0);
}

/* Return the time at which `raftctl lock` would send SIGTERM. */
static uint64_t
loss_time_ns(const struct lock_holder *h)
{
	return lease_kill_ns(h->renewed_ns, h->ttl_ms) -
	       lease_grace_ms(h->ttl_ms) * MS_NS;
}

/* Move the timer after a renewal.  A lock that was lost stays lost. */
static void
postpone_loss(struct raftkit_lock *l)
{
	(void)pthread_mutex_lock(&l->mutex);
	if (is_timer_running(l) && !set_loss_time(l, loss_time_ns(&l->holder)))
		(void)set_loss_time(l, 1);
	(void)pthread_mutex_unlock(&l->mutex);
}

/* Let the timer expire now.  Return false if it had expired before. */
static bool
mark_lost(struct raftkit_lock *l)
{
	bool was_held;

	(void)pthread_mutex_lock(&l->mutex);
	was_held = set_loss_time(l, 1);
	(void)pthread_mutex_unlock(&l->mutex);
	return was_held;
}

static int
fail_lost(const struct raftkit_lock *l)
{
	return status_set(RAFTKIT_LOST,
	    "lock '%.200s' was lost: its lease was revoked, or not renewed in "
	    "time",
	    l->name);
}

/* ---- the event loop --------------------------------------------------- */

/* Leave the event loop with this status, before any other event. */
static void
finish(struct raftkit_lock *l, int status)
{
	l->status = status;
	l->is_done = true;
	(void)event_base_loopbreak(l->base);
}

static int
run_loop(struct raftkit_lock *l)
{
	if (!l->is_done)
		(void)event_base_dispatch(l->base);
	if (!l->is_done)
		l->status =
		    status_set(RAFTKIT_FAILED, "the event loop has failed");
	l->is_done = false;
	return l->status;
}

/*
 * Leave a silent server early enough for the lease.  While a request must also
 * end within the time limit of the handle, leave it early enough for that.
 */
static void
set_server_wait(struct raftkit_lock *l, bool has_time_limit)
{
	const uint32_t lease_ms = lease_stall_ms(l->holder.ttl_ms);
	const uint32_t call_ms =
	    client_server_wait_ms(handle_timeout_ms(&l->rk));

	client_set_server_wait(
	    l->set, has_time_limit && call_ms < lease_ms ? call_ms : lease_ms);
}

static void
lock_cb(enum lock_event event, const struct wire_error *e, void *ctx)
{
	struct raftkit_lock *l = ctx;
	const uint64_t now_ms = mono_ms();

	switch (event) {
	case LOCK_QUEUED:
		set_server_wait(l, false);
		(void)event_loop_set_timer(&l->limit_timer,
		    l->wait_end_ms > now_ms ? l->wait_end_ms - now_ms : 0);
		break;
	case LOCK_REJOINING:
		set_server_wait(l, true);
		break;
	case LOCK_GRANTED:
		set_server_wait(l, false);
		(void)set_loss_time(l, loss_time_ns(&l->holder));
		finish(l, RAFTKIT_OK);
		break;
	case LOCK_RELEASED:
		finish(l, RAFTKIT_OK);
		break;
	case LOCK_RENEWED:
		postpone_loss(l);
		break;
	case LOCK_TAKEN:
		finish(
		    l, status_set(RAFTKIT_NO,
			   "lock '%.200s' is held by another client", l->name));
		break;
	case LOCK_FAILED:
	case LOCK_ABANDONED:
		finish(l, status_of_error(e, true));
		break;
	case LOCK_NO_MEMORY:
		finish(l, status_no_memory());
		break;
	case LOCK_LOST:
		(void)mark_lost(l);
		break;
	}
}

static void
limit_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct raftkit_lock *l = ctx;

	(void)fd;
	(void)what;
	/* The first request ends by itself, and its error names the cause. */
	if (l->holder.state == LOCK_REQUESTING && l->holder.lease == 0)
		(void)event_loop_set_timer(&l->limit_timer, LIMIT_POLL_MS);
	else
		finish(
		    l, status_set(RAFTKIT_TIMEOUT,
			   "timeout: lock '%.200s' was not granted", l->name));
}

static void
loss_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	finish(ctx, RAFTKIT_LOST);
}

static void *
renewal_thread(void *arg)
{
	(void)run_loop(arg);
	(void)mark_lost(arg);
	return NULL;
}

/* ---- acquiring and releasing ------------------------------------------ */

static int
open_client(struct raftkit_lock *l)
{
	struct client_config config;
	struct errtext et = {""};
	int error, status = handle_config(&l->rk, &config);

	if (status != RAFTKIT_OK)
		return status;
	l->loss_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	if (l->loss_fd < 0 || (l->base = event_loop_new()) == NULL)
		return status_set(
		    RAFTKIT_FAILED, "cannot create an event loop: %m");
	error = client_set_new(l->base, &config, &l->set, &et);
	if (error < 0)
		return status_of_errno(error, &et);
	l->client = client_new(l->set, 0);
	if (l->client == NULL)
		return status_no_memory();
	lock_holder_attach(&l->holder, l->base, l->client);
	(void)evtimer_assign(&l->limit_timer, l->base, limit_cb, l);
	(void)event_assign(
	    &l->on_loss, l->base, l->loss_fd, EV_READ, loss_cb, l);
	return RAFTKIT_OK;
}

static void
free_lock(struct raftkit_lock *l)
{
	if (l->client != NULL)
		lock_holder_detach(&l->holder);
	client_free(l->client);
	client_set_free(l->set);
	if (l->base != NULL)
		event_base_free(l->base);
	if (l->loss_fd >= 0)
		(void)close(l->loss_fd);
	(void)pthread_mutex_destroy(&l->mutex);
	handle_release(&l->rk);
	free(l->name);
	free(l);
}

/* Revoke the lease, if there is one, within the time limit of the handle. */
static int
revoke_lease(struct raftkit_lock *l)
{
	const uint32_t timeout_ms = handle_timeout_ms(&l->rk);

	(void)event_del(&l->on_loss);
	set_server_wait(l, true);
	/* A pending request and the revocation share the time. */
	lock_holder_release(&l->holder, l->holder.state == LOCK_REQUESTING
					    ? timeout_ms / 2 + 1
					    : timeout_ms);
	return run_loop(l);
}

static int
start_renewals(struct raftkit_lock *l)
{
	l->token = l->holder.token;
	if (!is_timer_running(l))
		return fail_lost(l);
	if (event_add(&l->on_loss, NULL) < 0 ||
	    thread_start(&l->thread, renewal_thread, l) < 0)
		return status_set(RAFTKIT_FAILED,
		    "cannot start a thread to renew lock '%.200s'", l->name);
	return RAFTKIT_OK;
}

/* Request the lock and wait for it.  After an error, leave its queue. */
static int
acquire(struct raftkit_lock *l, uint64_t end_ms, uint32_t wait_ms)
{
	const uint64_t now_ms = mono_ms();
	char cause[WIRE_ERROR_TEXT_MAX];
	int status;

	l->holder.timeout_ms =
	    end_ms > now_ms ? (uint32_t)(end_ms - now_ms) : 1;
	(void)event_loop_set_timer(
	    &l->limit_timer, (uint64_t)l->holder.timeout_ms + wait_ms);
	set_server_wait(l, true);
	lock_holder_request(&l->holder);
	status = run_loop(l);
	(void)event_del(&l->limit_timer);
	if (status == RAFTKIT_OK)
		status = start_renewals(l);
	if (status == RAFTKIT_OK)
		return status;
	(void)snprintf(cause, sizeof(cause), "%s", raftkit_error());
	(void)revoke_lease(l);
	return status_set(status, "%s", cause);
}

int
raftkit_lock_acquire(struct raftkit *rk, const char *name, uint32_t ttl_ms,
    uint32_t wait_ms, struct raftkit_lock **out)
{
	struct raftkit_lock *l;
	int status = handle_check(rk);
	uint64_t end_ms;

	if (out != NULL)
		*out = NULL;
	if (status != RAFTKIT_OK)
		return status;
	if (out == NULL || name == NULL)
		return status_null_argument();
	if (ttl_ms < LOCK_TTL_MS_MIN || ttl_ms > LOCK_TTL_MS_MAX)
		return status_set(RAFTKIT_INVALID,
		    "the time to live of a lock must be "
		    "between 100 ms and 24 hours");
	end_ms = handle_deadline_ms(rk);
	l = malloc(sizeof(*l));
	if (l == NULL)
		return status_no_memory();
	*l = (struct raftkit_lock){.name = strdup(name),
	    .wait_end_ms = mono_ms() + wait_ms,
	    .loss_fd = -1,
	    .mutex = PTHREAD_MUTEX_INITIALIZER};
	l->holder = (struct lock_holder){.name = l->name,
	    .holder = program_invocation_short_name,
	    .ttl_ms = ttl_ms,
	    .slots = 1,
	    .nonblock = wait_ms == 0,
	    .cb = lock_cb,
	    .ctx = l};
	status = l->name == NULL ? status_no_memory() : handle_copy(&l->rk, rk);
	if (status == RAFTKIT_OK)
		status = open_client(l);
	if (status == RAFTKIT_OK)
		status = acquire(l, end_ms, wait_ms);
	if (status == RAFTKIT_OK)
		*out = l;
	else
		free_lock(l);
	return status;
}

uint64_t
raftkit_lock_token(const struct raftkit_lock *l)
{
	return l != NULL ? l->token : 0;
}

int
raftkit_lock_fd(const struct raftkit_lock *l)
{
	return l != NULL ? l->loss_fd : -1;
}

int
raftkit_lock_check(struct raftkit_lock *l)
{
	bool is_held;
	int status;

	if (l == NULL)
		return status_null_argument();
	status = handle_check(&l->rk);
	if (status != RAFTKIT_OK)
		return status;
	(void)pthread_mutex_lock(&l->mutex);
	is_held = is_timer_running(l);
	(void)pthread_mutex_unlock(&l->mutex);
	return is_held ? RAFTKIT_OK : fail_lost(l);
}

int
raftkit_lock_release(struct raftkit_lock *l)
{
	bool was_held;
	int status;

	if (l == NULL)
		return RAFTKIT_OK;
	status = handle_check(&l->rk);
	if (status != RAFTKIT_OK)
		return status;
	was_held = mark_lost(l); /* also stops the thread */
	(void)pthread_join(l->thread, NULL);
	status = revoke_lease(l);
	if (!was_held || l->holder.was_revoked)
		status = fail_lost(l);
	free_lock(l);
	return status;
}
