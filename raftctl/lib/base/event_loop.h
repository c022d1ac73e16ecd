/*
 * event_loop.h - create an event loop in code that must not print or exit.
 */
#ifndef RAFTCTL_LIB_BASE_EVENT_LOOP_H
#define RAFTCTL_LIB_BASE_EVENT_LOOP_H

#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

/* Start or move a timer. */
static inline int
event_loop_set_timer(struct event *timer, uint64_t ms)
{
	const struct timeval tv = {
	    (time_t)(ms / 1000), (suseconds_t)(ms % 1000 * 1000)};

	return event_add(timer, &tv);
}

/*
 * Return true if the four descriptors of an event loop are available.  Without
 * them, libevent 2.1 prints a message and exits.
 */
static inline bool
event_loop_has_descriptors(void)
{
	int fd[4], count = 0;

	while (count < 4 && pipe2(fd + count, O_CLOEXEC) == 0)
		count += 2;
	for (int i = 0; i < count; i++)
		(void)close(fd[i]);
	return count == 4;
}

/*
 * Create an event loop that ignores libevent's environment variables.  Its
 * first eight timers need no further memory, so starting them cannot fail.
 * After an error, return NULL and set errno.
 */
static inline struct event_base *
event_loop_new(void)
{
	struct event_base *base = NULL;
	struct event_config *config;
	struct event timer;

	if (!event_loop_has_descriptors())
		return NULL;
	config = event_config_new();
	if (config != NULL) {
		(void)event_config_set_flag(config, EVENT_BASE_FLAG_IGNORE_ENV);
		base = event_base_new_with_config(config);
		event_config_free(config);
	}
	if (base != NULL) {
		(void)evtimer_assign(&timer, base, NULL, NULL);
		if (event_loop_set_timer(&timer, 1) == 0 &&
		    event_del(&timer) == 0)
			return base;
		event_base_free(base);
	}
	errno = ENOMEM;
	return NULL;
}

#endif
