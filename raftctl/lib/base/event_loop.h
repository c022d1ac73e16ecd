/*
 * event_loop.h - create an event loop in code that must not print or exit.
 */
#ifndef RAFTCTL_LIB_BASE_EVENT_LOOP_H
#define RAFTCTL_LIB_BASE_EVENT_LOOP_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdint.h>

/* Start or move a timer. */
static inline int
event_loop_set_timer(struct event *timer, uint64_t ms)
{
	const struct timeval tv = {
	    (time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

	return event_add(timer, &tv);
}

/*
 * Create an event loop that ignores libevent's environment variables.  Its
 * first eight timers need no further memory, so starting them cannot fail.
 * After an error, return NULL and set errno.
 */
struct event_base *event_loop_new(void);

#endif
