/*
 * held_lease.c - renew the lease of a lock or a key, and report its loss.
 */
#include "raftctl/lib/public/held_lease.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/tasks/lease_times.h"

#define NEVER_NS (INT32_MAX * SECOND_NS) /* the timer before the grant */
/* time to leave a queue after a cancellation; covers one silent server */
#define CANCELLED_MS_MAX 2000

/* ---- the loss --------------------------------------------------------- */

/* Set the timer to a boot_ns().  Return false if it had expired before. */
static bool
set_loss_time(struct held_lease *l, uint64_t at_ns)
{
	const struct itimerspec at = {.it_value = {(time_t)(at_ns / SECOND_NS),
					  (long)(at_ns % SECOND_NS)}};
	struct itimerspec old;

	return timerfd_settime(l->loss_fd, TFD_TIMER_ABSTIME, &at, &old) == 0 &&
	       (old.it_value.tv_sec != 0 || old.it_value.tv_nsec != 0);
}

static bool
is_timer_running(const struct held_lease *l)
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

/* Move the timer after a grant or a renewal.  A lost lease stays lost. */
static void
postpone_loss(struct held_lease *l)
{
	(void)pthread_mutex_lock(&l->mutex);
	if (is_timer_running(l) && !set_loss_time(l, loss_time_ns(&l->holder)))
		(void)set_loss_time(l, 1);
	(void)pthread_mutex_unlock(&l->mutex);
}

/* Let the timer expire now.  Return false if it had expired before. */
static bool
mark_lost(struct held_lease *l)
{
	bool was_held;

	(void)pthread_mutex_lock(&l->mutex);
	was_held = set_loss_time(l, 1);
	(void)pthread_mutex_unlock(&l->mutex);
	return was_held;
}

static int
fail_lost(const struct held_lease *l)
{
	return status_set(RAFTKIT_LOST,
	    "%s was lost: its lease was revoked, or not renewed in time",
	    l->subject);
}

int
held_lease_check(struct held_lease *l)
{
	const int status = handle_check(&l->rk);
	bool is_held;

	if (status != RAFTKIT_OK)
		return status;
	(void)pthread_mutex_lock(&l->mutex);
	is_held = is_timer_running(l);
	(void)pthread_mutex_unlock(&l->mutex);
	return is_held ? RAFTKIT_OK : fail_lost(l);
}

/* ---- the event loop --------------------------------------------------- */

void
held_lease_finish(struct held_lease *l, int status)
{
	l->status = status;
	l->is_done = true;
	(void)event_base_loopbreak(l->base);
}

int
held_lease_run(struct held_lease *l)
{
	if (!l->is_done)
		(void)event_base_loop(l->base, 0);
	if (!l->is_done)
		l->status =
		    status_set(RAFTKIT_FAILED, "the event loop has failed");
	l->is_done = false;
	return l->status;
}

void
held_lease_set_server_wait(struct held_lease *l, bool has_time_limit)
{
	const uint32_t lease_ms = lease_stall_ms(l->holder.ttl_ms);
	const uint32_t call_ms =
	    client_server_wait_ms(handle_timeout_ms(&l->rk));

	client_set_server_wait(client_sync_set(l->rk.conn->sync),
	    has_time_limit && call_ms < lease_ms ? call_ms : lease_ms);
}

void
held_lease_cb(enum lock_event event, const struct wire_error *e, void *ctx)
{
	struct held_lease *l = ctx;

	switch (event) {
	case LOCK_GRANTED:
	case LOCK_RENEWED:
		postpone_loss(l);
		pool_confirm(l->rk.conn);
		held_lease_set_server_wait(l, false);
		break;
	case LOCK_LOST:
		(void)mark_lost(l);
		break;
	case LOCK_RELEASED:
		held_lease_finish(l, RAFTKIT_OK);
		break;
	case LOCK_ABANDONED:
		held_lease_finish(l, status_of_error(e, true));
		break;
	default:
		break;
	}
}

/* ---- the thread ------------------------------------------------------- */

static void
loss_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	held_lease_finish(ctx, RAFTKIT_LOST);
}

static void *
renewal_thread(void *arg)
{
	struct held_lease *l = arg;
	struct event on_loss;

	(void)event_assign(&on_loss, l->base, l->loss_fd, EV_READ, loss_cb, l);
	(void)event_add(&on_loss, NULL);
	if (held_lease_run(l) != RAFTKIT_LOST)
		(void)mark_lost(l);
	(void)event_del(&on_loss);
	if (l->ended_cb != NULL)
		l->ended_cb(l->holder.ctx);
	return NULL;
}

int
held_lease_start(struct held_lease *l)
{
	if (thread_start(&l->thread, renewal_thread, l) < 0)
		return status_set(RAFTKIT_FAILED,
		    "cannot start a thread to renew %s", l->subject);
	return RAFTKIT_OK;
}

bool
held_lease_stop(struct held_lease *l)
{
	const bool was_held = mark_lost(l);

	(void)pthread_join(l->thread, NULL);
	return was_held;
}

/* ---- beginning and end ------------------------------------------------ */

int
held_lease_init(struct held_lease *l, struct raftkit *rk, uint32_t ttl_ms)
{
	int status;

	l->loss_fd = -1;
	l->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	if (ttl_ms < LOCK_TTL_MS_MIN || ttl_ms > LOCK_TTL_MS_MAX)
		return status_set(RAFTKIT_INVALID,
		    "the time to live must be between 100 ms and 24 hours");
	l->loss_fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	if (l->loss_fd < 0)
		return status_no_descriptor();
	(void)set_loss_time(l, NEVER_NS);
	status = handle_copy(&l->rk, rk);
	if (status != RAFTKIT_OK)
		return status;
	l->base = client_sync_base(l->rk.conn->sync);
	l->holder = (struct lock_holder){
	    .ttl_ms = ttl_ms, .cb = held_lease_cb, .ctx = l};
	lock_holder_attach(
	    &l->holder, l->base, client_sync_client(l->rk.conn->sync));
	return RAFTKIT_OK;
}

void
held_lease_release(struct held_lease *l)
{
	if (l->rk.conn != NULL) {
		lock_holder_detach(&l->holder);
		pool_return(l->rk.conn);
		l->rk.conn = NULL;
	}
	handle_release(&l->rk);
	if (l->loss_fd >= 0)
		(void)close(l->loss_fd);
	(void)pthread_mutex_destroy(&l->mutex);
}

static int
revoke_within(struct held_lease *l, uint32_t timeout_ms)
{
	held_lease_set_server_wait(l, true);
	/* A pending request and the revocation share the time. */
	lock_holder_release(&l->holder, l->holder.state == LOCK_REQUESTING
					    ? timeout_ms / 2 + 1
					    : timeout_ms);
	return held_lease_run(l);
}

int
held_lease_revoke(struct held_lease *l, bool was_held)
{
	const int status = revoke_within(l, handle_timeout_ms(&l->rk));

	return was_held && !l->holder.was_revoked ? status : fail_lost(l);
}

int
held_lease_give_up(struct held_lease *l, int status)
{
	uint32_t timeout_ms = handle_timeout_ms(&l->rk);
	struct saved_status cause;

	status_save(&cause, status);
	if (status == RAFTKIT_CANCELLED && timeout_ms > CANCELLED_MS_MAX)
		timeout_ms = CANCELLED_MS_MAX;
	(void)revoke_within(l, timeout_ms);
	return status_restore(&cause);
}
