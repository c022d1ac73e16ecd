/*
 * event_loop.c - create an event loop in code that must not print or exit.
 *
 * libevent 2.1 prints a message and exits if it gets no descriptors for a new
 * loop.  It accepts none from its caller, and its hooks for messages and fatal
 * errors belong to the whole program.  This file therefore checks first.
 */
#include "raftctl/lib/base/event_loop.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <sys/resource.h>
#include <unistd.h>

#define LOOP_FDS 4
/*
 * Other threads can take descriptors after the check.  Leave them this many, or
 * this fraction of a low limit.
 */
#define SPARE_FDS_MAX 32
#define SPARE_DIVISOR 32

/* Return true if the process is far enough from its limit of descriptors. */
static bool
has_spare_descriptors(void)
{
	struct rlimit limit;
	int fd, wanted;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
		return false;
	fd = limit.rlim_cur < INT_MAX ? (int)limit.rlim_cur : INT_MAX;
	wanted = fd / SPARE_DIVISOR;
	wanted = LOOP_FDS + (wanted < SPARE_FDS_MAX ? wanted : SPARE_FDS_MAX);
	/* The highest numbers are used last. */
	while (wanted > 0 && fd-- > 0)
		wanted -= fcntl(fd, F_GETFD) < 0;
	errno = EMFILE;
	return wanted == 0;
}

/* Return true if the system, which has its own limit, grants descriptors. */
static bool
can_open_descriptors(void)
{
	int fd[LOOP_FDS], count = 0;

	while (count < LOOP_FDS && pipe2(fd + count, O_CLOEXEC) == 0)
		count += 2;
	for (int i = 0; i < count; i++)
		(void)close(fd[i]);
	return count == LOOP_FDS;
}

static struct event_base *
create_loop(void)
{
	struct event_config *config = event_config_new();
	struct event_base *base = NULL;
	struct event timer;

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

struct event_base *
event_loop_new(void)
{
	/* Two loops must not count on the same free descriptors. */
	static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
	struct event_base *base = NULL;

	(void)pthread_mutex_lock(&mutex);
	if (has_spare_descriptors() && can_open_descriptors())
		base = create_loop();
	(void)pthread_mutex_unlock(&mutex);
	return base;
}
