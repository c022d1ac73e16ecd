/*
 * log_thread.c - pass log lines to a thread.
 */
#include "raftd/server/os/log_thread.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"

struct line {
	uint64_t time_ms, dropped;
	enum host_log_level level;
	char fields[LOG_LINE_MAX];
};

static log_write_cb *write_cb;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_lines, is_empty;
/* The ring is static, so that a lack of memory can be logged. */
static struct line ring[LOG_THREAD_LINES_MAX];
static unsigned first, count; /* including the line that is being written */
static uint64_t dropped;      /* since the last queued line */

static void *
thread_main(void *arg)
{
	const struct line *l;

	(void)arg;
	pthread_mutex_lock(&lock);
	for (;;) {
		while (count == 0)
			(void)pthread_cond_wait(&has_lines, &lock);
		l = &ring[first];
		pthread_mutex_unlock(&lock);
		write_cb(l->time_ms, l->level, l->fields, l->dropped);
		pthread_mutex_lock(&lock);
		first = (first + 1) % LOG_THREAD_LINES_MAX;
		if (--count == 0) {
			first = 0; /* unused slots then need no memory */
			pthread_cond_signal(&is_empty);
		}
	}
	return NULL;
}

int
log_thread_start(log_write_cb *cb)
{
	pthread_condattr_t attr;
	pthread_t thread;

	write_cb = cb;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&has_lines, &attr);
	pthread_cond_init(&is_empty, &attr);
	pthread_condattr_destroy(&attr);
	if (atexit(log_thread_flush) != 0)
		return -ENOMEM;
	return thread_start(&thread, thread_main, NULL);
}

/* Wait until all lines are written.  The caller holds the lock. */
static void
wait_until_empty(uint64_t timeout_ns)
{
	const uint64_t ns = mono_ns() + timeout_ns;
	const struct timespec until = {.tv_sec = (time_t)(ns / 1000000000),
	    .tv_nsec = (long)(ns % 1000000000)};

	while (
	    count > 0 && pthread_cond_timedwait(&is_empty, &lock, &until) == 0)
		continue;
}

void
log_thread_add(uint64_t time_ms, enum host_log_level level, const char *fields)
{
	struct line *l;

	pthread_mutex_lock(&lock);
	if (count == LOG_THREAD_LINES_MAX) {
		dropped++;
	} else {
		l = &ring[(first + count++) % LOG_THREAD_LINES_MAX];
		l->time_ms = time_ms;
		l->level = level;
		l->dropped = dropped;
		(void)snprintf(l->fields, sizeof(l->fields), "%s", fields);
		dropped = 0;
	}
	if (count == 1) {
		pthread_cond_signal(&has_lines);
		wait_until_empty(LOG_THREAD_WAIT_NS);
	}
	pthread_mutex_unlock(&lock);
}

void
log_thread_flush(void)
{
	pthread_mutex_lock(&lock);
	wait_until_empty(LOG_THREAD_FLUSH_NS);
	pthread_mutex_unlock(&lock);
}
