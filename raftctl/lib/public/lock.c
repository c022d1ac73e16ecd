/*
 * lock.c - the locks of libraftkit.
 *
 * raftkit_lock_acquire() waits for the lock in the caller's thread.  A campaign
 * leaves the request and the wait to the thread of the lease.
 */
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/public/held_lease.h"

#define LIMIT_POLL_MS 10
#define RETRY_MS 250	  /* pause of a campaign after a failed request */
#define TEXT_LEN_MAX 1024 /* of the option `holder` in raftrpc(5) */

struct raftkit_lock {
	struct held_lease lease;
	char *name, *text;
	_Atomic uint64_t token; /* 0 until the lock is granted */
	/* the end of the wait; in a campaign, see campaign_timer_cb() */
	struct event timer;
	/* Used only by raftkit_lock_acquire(). */
	uint64_t wait_end_ms; /* end of the wait in the queue, as mono_ms() */
	/* Used only by a campaign. */
	int wait_fd; /* eventfd, readable once the campaign has ended */
	struct saved_status failure; /* protected by lease.mutex */
};

/* Handle an event.  Return an error if the request has failed. */
static int
handle_event(
    struct raftkit_lock *l, enum lock_event event, const struct wire_error *e)
{
	held_lease_cb(event, e, &l->lease);
	switch (event) {
	case LOCK_QUEUED:
		pool_confirm(l->lease.rk.conn);
		held_lease_set_server_wait(&l->lease, false);
		return RAFTKIT_OK;
	case LOCK_REJOINING:
		held_lease_set_server_wait(&l->lease, true);
		return RAFTKIT_OK;
	case LOCK_GRANTED:
		l->token = l->lease.holder.token;
		return RAFTKIT_OK;
	case LOCK_TAKEN:
		pool_confirm(l->lease.rk.conn);
		return status_set(RAFTKIT_NO, "%s is held by another client",
		    l->lease.subject);
	case LOCK_FAILED:
		return status_of_error(e, true);
	case LOCK_NO_MEMORY:
		return status_no_memory();
	default:
		return RAFTKIT_OK;
	}
}

static int
fail_not_granted(const struct raftkit_lock *l)
{
	return status_set(
	    RAFTKIT_TIMEOUT, "timeout: %s was not granted", l->lease.subject);
}

static void
free_lock(struct raftkit_lock *l)
{
	held_lease_release(&l->lease);
	if (l->wait_fd >= 0)
		(void)close(l->wait_fd);
	free(l->name);
	free(l->text);
	free(l);
}

/* Create a lock that is ready for its request, or set *status to the error. */
static struct raftkit_lock *
new_lock(struct raftkit *rk, const char *name, const char *text,
    uint32_t ttl_ms, int *status)
{
	struct raftkit_lock *l = calloc(1, sizeof(*l));

	if (l == NULL) {
		*status = status_no_memory();
		return NULL;
	}
	l->wait_fd = -1;
	l->name = strdup(name);
	l->text = strdup(text != NULL ? text : program_invocation_short_name);
	*status = held_lease_init(&l->lease, rk, ttl_ms);
	if (l->name == NULL || l->text == NULL)
		*status = status_no_memory();
	if (*status != RAFTKIT_OK) {
		free_lock(l);
		return NULL;
	}
	(void)snprintf(
	    l->lease.subject, sizeof(l->lease.subject), "lock '%.200s'", name);
	l->lease.holder.name = l->name;
	l->lease.holder.holder = l->text;
	l->lease.holder.slots = 1;
	l->lease.holder.ctx = l;
	held_lease_set_server_wait(&l->lease, true);
	return l;
}

/* ---- waiting in the caller's thread ----------------------------------- */

static void
acquire_cb(enum lock_event event, const struct wire_error *e, void *ctx)
{
	struct raftkit_lock *l = ctx;
	const int status = handle_event(l, event, e);

	if (status != RAFTKIT_OK || event == LOCK_GRANTED)
		held_lease_finish(&l->lease, status);
	else if (event == LOCK_QUEUED)
		(void)event_loop_set_timer(
		    &l->timer, handle_time_left_ms(l->wait_end_ms));
}

static void
limit_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct raftkit_lock *l = ctx;
	const struct lock_holder *h = &l->lease.holder;

	(void)fd;
	(void)what;
	/* The first request ends by itself, and its error names the cause. */
	if (h->state == LOCK_REQUESTING && h->lease == 0)
		(void)event_loop_set_timer(&l->timer, LIMIT_POLL_MS);
	else
		held_lease_finish(&l->lease, fail_not_granted(l));
}

static void
cancel_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	held_lease_finish(ctx, status_cancelled());
}

/* Request the lock and wait for it.  After an error, leave its queue. */
static int
acquire(struct raftkit_lock *l, uint64_t begun_ms, uint32_t wait_ms)
{
	struct held_lease *lease = &l->lease;
	struct lock_holder *h = &lease->holder;
	struct event on_cancel;
	int status;

	l->wait_end_ms = begun_ms + wait_ms;
	h->cb = acquire_cb;
	h->nonblock = wait_ms == 0;
	h->timeout_ms =
	    handle_time_left_ms(begun_ms + handle_timeout_ms(&lease->rk));
	(void)evtimer_assign(&l->timer, lease->base, limit_cb, l);
	(void)event_loop_set_timer(
	    &l->timer, (uint64_t)h->timeout_ms + wait_ms);
	(void)event_assign(&on_cancel, lease->base, lease->rk.cancel_fd,
	    EV_READ, cancel_cb, lease);
	if (wait_ms > 0 && lease->rk.cancel_fd >= 0)
		(void)event_add(&on_cancel, NULL);
	lock_holder_request(h);
	status = held_lease_run(lease);
	(void)event_del(&on_cancel);
	(void)event_del(&l->timer);
	if (status == RAFTKIT_OK)
		status = held_lease_check(lease);
	if (status == RAFTKIT_OK)
		status = held_lease_start(lease);
	return status == RAFTKIT_OK ? status
				    : held_lease_give_up(lease, status);
}

int
raftkit_lock_acquire(struct raftkit *rk, const char *name, uint32_t ttl_ms,
    uint32_t wait_ms, struct raftkit_lock **out)
{
	const uint64_t begun_ms = mono_ms();
	struct raftkit_lock *l;
	int status = handle_check(rk);

	if (out != NULL)
		*out = NULL;
	if (status != RAFTKIT_OK)
		return status;
	if (out == NULL || name == NULL)
		return status_null_argument();
	if (wait_ms > 0 && handle_is_cancelled(rk))
		return status_cancelled();
	l = new_lock(rk, name, NULL, ttl_ms, &status);
	if (l == NULL)
		return status;
	status = acquire(l, begun_ms, wait_ms);
	if (status == RAFTKIT_OK)
		*out = l;
	else
		free_lock(l);
	return status;
}

/* ---- campaigns -------------------------------------------------------- */

static void
save_failure(struct raftkit_lock *l, int status)
{
	(void)pthread_mutex_lock(&l->lease.mutex);
	status_save(&l->failure, status);
	(void)pthread_mutex_unlock(&l->lease.mutex);
}

/* Set the timer for a new request.  A request that was not sent ends before. */
static void
await_response(struct raftkit_lock *l)
{
	(void)event_loop_set_timer(
	    &l->timer, (uint64_t)l->lease.holder.timeout_ms + LIMIT_POLL_MS);
}

/* Begin a request, or report that the pending one is overdue. */
static void
campaign_timer_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct raftkit_lock *l = ctx;
	struct lock_holder *h = &l->lease.holder;

	(void)fd;
	(void)what;
	if (h->state == LOCK_REQUESTING) {
		save_failure(
		    l, status_set(RAFTKIT_UNAVAILABLE,
			   "request sent, but no server reported the outcome"));
		return;
	}
	await_response(l);
	lock_holder_request(h);
}

static void
campaign_cb(enum lock_event event, const struct wire_error *e, void *ctx)
{
	struct raftkit_lock *l = ctx;
	int status = handle_event(l, event, e);

	/* The servers cannot report the outcome.  A place that the request may
	 * have created expires by itself. */
	if (status == RAFTKIT_UNKNOWN)
		status = RAFTKIT_UNAVAILABLE;
	save_failure(l, status);
	(void)event_del(&l->timer);
	if (status == RAFTKIT_UNAVAILABLE)
		(void)event_loop_set_timer(&l->timer, RETRY_MS);
	else if (status != RAFTKIT_OK)
		held_lease_finish(&l->lease, status);
	else if (event == LOCK_REJOINING)
		await_response(l);
	else if (event == LOCK_GRANTED)
		(void)eventfd_write(l->wait_fd, 1);
}

static void
campaign_ended_cb(void *ctx)
{
	(void)eventfd_write(((struct raftkit_lock *)ctx)->wait_fd, 1);
}

static int
start_campaign(struct raftkit_lock *l)
{
	struct lock_holder *h = &l->lease.holder;

	l->wait_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (l->wait_fd < 0)
		return status_no_descriptor();
	l->lease.ended_cb = campaign_ended_cb;
	h->cb = campaign_cb;
	h->timeout_ms = handle_timeout_ms(&l->lease.rk);
	/* A new request would wait behind one that was granted unnoticed. */
	h->needs_outcome = true;
	(void)evtimer_assign(&l->timer, l->lease.base, campaign_timer_cb, l);
	await_response(l);
	lock_holder_request(h);
	return held_lease_start(&l->lease);
}

int
raftkit_lock_campaign(struct raftkit *rk, const char *name, const char *text,
    uint32_t ttl_ms, struct raftkit_lock **out)
{
	struct raftkit_lock *l;
	int status = handle_check(rk);

	if (out != NULL)
		*out = NULL;
	if (status != RAFTKIT_OK)
		return status;
	if (out == NULL || name == NULL)
		return status_null_argument();
	if (text != NULL && strlen(text) > TEXT_LEN_MAX)
		return status_set(RAFTKIT_INVALID,
		    "the text of the lock is too long: %zu bytes, limit %d",
		    strlen(text), TEXT_LEN_MAX);
	l = new_lock(rk, name, text, ttl_ms, &status);
	if (l == NULL)
		return status;
	status = start_campaign(l);
	if (status == RAFTKIT_OK)
		*out = l;
	else
		free_lock(l);
	return status;
}

int
raftkit_lock_wait_fd(const struct raftkit_lock *l)
{
	return l != NULL ? l->wait_fd : -1;
}

int
raftkit_lock_wait(struct raftkit_lock *l, uint32_t wait_ms)
{
	struct saved_status failure;
	int status;

	if (l == NULL)
		return status_null_argument();
	status = handle_check(&l->lease.rk);
	if (status == RAFTKIT_OK && l->wait_fd >= 0)
		status = handle_wait(&l->lease.rk, l->wait_fd, wait_ms);
	if (status == RAFTKIT_OK)
		status = raftkit_lock_check(l);
	if (status != RAFTKIT_NO && status != RAFTKIT_LOST)
		return status;
	(void)pthread_mutex_lock(&l->lease.mutex);
	failure = l->failure;
	(void)pthread_mutex_unlock(&l->lease.mutex);
	if (failure.status == RAFTKIT_OK)
		return status == RAFTKIT_NO ? fail_not_granted(l) : status;
	/* RAFTKIT_UNAVAILABLE would promise that the campaign continues. */
	if (status == RAFTKIT_LOST && failure.status == RAFTKIT_UNAVAILABLE)
		return status;
	return status_restore(&failure);
}

/* ---- holding and releasing -------------------------------------------- */

uint64_t
raftkit_lock_token(const struct raftkit_lock *l)
{
	return l != NULL ? l->token : 0;
}

int
raftkit_lock_fd(const struct raftkit_lock *l)
{
	return l != NULL ? l->lease.loss_fd : -1;
}

int
raftkit_lock_check(struct raftkit_lock *l)
{
	/* Read the token first, because a grant sets the timer before it. */
	const bool is_granted = raftkit_lock_token(l) != 0;
	int status;

	if (l == NULL)
		return status_null_argument();
	status = held_lease_check(&l->lease);
	if (status == RAFTKIT_OK && !is_granted)
		return status_set(
		    RAFTKIT_NO, "%s is not granted yet", l->lease.subject);
	return status;
}

int
raftkit_lock_release(struct raftkit_lock *l)
{
	bool was_held;
	int status;

	if (l == NULL)
		return RAFTKIT_OK;
	status = handle_check(&l->lease.rk);
	if (status != RAFTKIT_OK)
		return status;
	was_held = held_lease_stop(&l->lease);
	(void)event_del(&l->timer);
	status = held_lease_revoke(&l->lease, was_held);
	free_lock(l);
	return status;
}
