/*
 * client_timer.c - the timer of a set, and the wake-ups of its clients.
 */
#include <event2/event.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

static void
start_timer(struct client_set *set, uint64_t at_ns)
{
	uint64_t now = mono_ns(), us;
	struct timeval tv;

	/* Wait at least 1 ms, because the event loop has a coarse clock and
	 * would spin with a shorter timer. */
	us = at_ns > now + MS_NS ? (at_ns - now + 999) / 1000 : 1000;
	tv.tv_sec = (time_t)(us / 1000000);
	tv.tv_usec = (suseconds_t)(us % 1000000);
	event_add(&set->timer, &tv);
	set->timer_ns = at_ns;
}

void
client_set_deadline(struct client_set *set, struct deadline *d, uint64_t at_ns)
{
	deadline_set(&set->deadlines, d, at_ns);
	if (at_ns < set->timer_ns)
		start_timer(set, at_ns);
}

void
client_timer_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct client_set *set = ctx;
	struct deadline *d;
	uint64_t now = mono_ns();

	(void)fd;
	(void)what;
	set->timer_ns = UINT64_MAX;
	while (
	    (d = deadline_first(&set->deadlines)) != NULL && d->at_ns <= now) {
		deadline_cancel(&set->deadlines, d);
		d->expired_cb(d);
	}
	if (d != NULL && d->at_ns < set->timer_ns)
		start_timer(set, d->at_ns);
}

void
client_schedule(struct client *cl)
{
	if (cl->is_scheduled)
		return;
	cl->is_scheduled = true;
	if (TAILQ_EMPTY(&cl->set->scheduled))
		event_active(&cl->set->flush, EV_WRITE, 0);
	TAILQ_INSERT_TAIL(&cl->set->scheduled, cl, schedule_link);
}
