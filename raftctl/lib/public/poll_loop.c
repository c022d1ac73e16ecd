/*
 * poll_loop.c - the event loop of libraftkit.
 */
#include "raftctl/lib/public/poll_loop.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/time_units.h"

#define NEVER UINT64_MAX
#define IO_EVENTS (EV_READ | EV_WRITE)

/* The contents of a struct event.  NOTE: this needs -fno-strict-aliasing. */
struct waiter {
	struct event_base *base;
	TAILQ_ENTRY(waiter) added_link, active_link;
	event_callback_fn cb;
	void *ctx;
	uint64_t at_ns; /* expiry of the timer, or NEVER */
	int fd;
	short wanted, happened;
	bool is_added, is_active;
};
static_assert(sizeof(struct waiter) <= sizeof(struct event), "stored in it");

struct event_base {
	TAILQ_HEAD(, waiter) added; /* sorted by at_ns */
	TAILQ_HEAD(, waiter) active;
	struct pollfd *fds;
	size_t fds_cap;
	struct event exit_timer;
	bool must_break, must_exit;
};

/* ---- events ----------------------------------------------------------- */

static void
activate(struct waiter *w, int what)
{
	if (!w->is_active)
		TAILQ_INSERT_TAIL(&w->base->active, w, active_link);
	w->is_active = true;
	w->happened = (short)(w->happened | what);
}

static void
deactivate(struct waiter *w)
{
	if (w->is_active)
		TAILQ_REMOVE(&w->base->active, w, active_link);
	w->is_active = false;
	w->happened = 0;
}

static void
stop_waiting(struct waiter *w)
{
	if (w->is_added)
		TAILQ_REMOVE(&w->base->added, w, added_link);
	w->is_added = false;
	w->at_ns = NEVER;
}

int
poll_event_assign(struct event *ev, struct event_base *base, int fd, short what,
    event_callback_fn cb, void *ctx)
{
	assert((what & ~(IO_EVENTS | EV_TIMEOUT | EV_PERSIST)) == 0);
	*(struct waiter *)ev = (struct waiter){.base = base,
	    .cb = cb,
	    .ctx = ctx,
	    .at_ns = NEVER,
	    .fd = fd,
	    .wanted = what};
	return 0;
}

int
poll_event_add(struct event *ev, const struct timeval *after)
{
	struct waiter *w = (struct waiter *)ev, *later;

	if (after != NULL) {
		assert((w->wanted & EV_PERSIST) == 0);
		if (w->happened & EV_TIMEOUT)
			deactivate(w);
		stop_waiting(w);
		w->at_ns = mono_ns() + (uint64_t)after->tv_sec * 1000 * MS_NS +
			   (uint64_t)after->tv_usec * 1000;
	}
	if (w->is_added)
		return 0;
	w->is_added = true;
	TAILQ_FOREACH (later, &w->base->added, added_link)
		if (later->at_ns > w->at_ns) {
			TAILQ_INSERT_BEFORE(later, w, added_link);
			return 0;
		}
	TAILQ_INSERT_TAIL(&w->base->added, w, added_link);
	return 0;
}

int
poll_event_del(struct event *ev)
{
	deactivate((struct waiter *)ev);
	stop_waiting((struct waiter *)ev);
	return 0;
}

void
poll_event_active(struct event *ev, int what, short signal_count)
{
	(void)signal_count;
	activate((struct waiter *)ev, what);
}

int
poll_event_pending(const struct event *ev, short what, struct timeval *expiry)
{
	const struct waiter *w = (const struct waiter *)ev;
	const int awaited =
	    (w->wanted & IO_EVENTS) | (w->at_ns != NEVER ? EV_TIMEOUT : 0);

	assert(expiry == NULL);
	return what & (w->happened | (w->is_added ? awaited : 0));
}

int
poll_event_get_fd(const struct event *ev)
{
	return ((const struct waiter *)ev)->fd;
}

/* ---- turns ------------------------------------------------------------ */

static bool
reserve_fds(struct event_base *base, size_t count)
{
	struct pollfd *fds =
	    array_grow(base->fds, &base->fds_cap, count, sizeof(*fds));

	if (fds != NULL)
		base->fds = fds;
	return fds != NULL;
}

static int
time_to_first_timer_ms(const struct event_base *base)
{
	const uint64_t at_ns = TAILQ_FIRST(&base->added)->at_ns;
	const uint64_t now_ns = mono_ns();
	const uint64_t ms =
	    at_ns > now_ns ? (at_ns - now_ns - 1) / MS_NS + 1 : 0;

	if (at_ns == NEVER)
		return -1;
	return ms < INT_MAX ? (int)ms : INT_MAX;
}

/* Convert a result of poll(2).  An error concerns readers and writers. */
static int
ready_events(short revents)
{
	return (revents & ~POLLOUT ? EV_READ : 0) |
	       (revents & ~POLLIN ? EV_WRITE : 0);
}

/* Activate the events of ready descriptors.  Return false after an error. */
static bool
poll_descriptors(struct event_base *base, int wait_ms)
{
	struct waiter *w;
	size_t count = 0;
	int ready;

	TAILQ_FOREACH (w, &base->added, added_link) {
		if ((w->wanted & IO_EVENTS) == 0)
			continue;
		if (!reserve_fds(base, count + 1))
			return false;
		base->fds[count++] = (struct pollfd){.fd = w->fd,
		    .events = (short)((w->wanted & EV_READ ? POLLIN : 0) |
				      (w->wanted & EV_WRITE ? POLLOUT : 0))};
	}
	if (poll(base->fds, count, wait_ms) < 0)
		return errno == EINTR;
	count = 0;
	TAILQ_FOREACH (w, &base->added, added_link) {
		if ((w->wanted & IO_EVENTS) == 0)
			continue;
		ready = w->wanted & ready_events(base->fds[count++].revents);
		if (ready != 0)
			activate(w, ready);
	}
	return true;
}

static void
expire_timers(struct event_base *base)
{
	const uint64_t now_ns = mono_ns();
	struct waiter *w;

	TAILQ_FOREACH (w, &base->added, added_link)
		if (w->at_ns <= now_ns)
			activate(w, EV_TIMEOUT);
}

/* Run the active events, including those that their callbacks activate. */
static void
run_callbacks(struct event_base *base)
{
	struct waiter *w;

	while (!base->must_break && (w = TAILQ_FIRST(&base->active)) != NULL) {
		const short what = w->happened;

		deactivate(w);
		if ((w->wanted & EV_PERSIST) == 0)
			stop_waiting(w);
		w->cb(w->fd, what, w->ctx);
	}
}

int
poll_event_base_loop(struct event_base *base, int flags)
{
	bool is_last = false;

	base->must_break = base->must_exit = false;
	while (!is_last && !base->must_break && !base->must_exit) {
		const bool is_idle = TAILQ_EMPTY(&base->active);
		const bool waits = is_idle && (flags & EVLOOP_NONBLOCK) == 0;

		if (is_idle && TAILQ_EMPTY(&base->added))
			return 1;
		if (!poll_descriptors(
			base, waits ? time_to_first_timer_ms(base) : 0))
			return -1;
		expire_timers(base);
		is_last = flags & (TAILQ_EMPTY(&base->active) ? EVLOOP_NONBLOCK
							      : EVLOOP_ONCE);
		run_callbacks(base);
	}
	return 0;
}

/* ---- loops ------------------------------------------------------------ */

static void
exit_cb(int fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	((struct event_base *)ctx)->must_exit = true;
}

struct event_base *
poll_event_loop_new(void)
{
	struct event_base *base = calloc(1, sizeof(*base));

	if (base == NULL || !reserve_fds(base, 1)) {
		free(base);
		return NULL;
	}
	TAILQ_INIT(&base->added);
	TAILQ_INIT(&base->active);
	(void)poll_event_assign(&base->exit_timer, base, -1, 0, exit_cb, base);
	return base;
}

void
poll_event_base_free(struct event_base *base)
{
	free(base->fds);
	free(base);
}

int
poll_event_base_loopbreak(struct event_base *base)
{
	base->must_break = true;
	return 0;
}

int
poll_event_base_loopexit(struct event_base *base, const struct timeval *after)
{
	const struct timeval now = {0, 0};

	return poll_event_add(&base->exit_timer, after != NULL ? after : &now);
}

int
poll_event_base_got_exit(struct event_base *base)
{
	return base->must_exit;
}
