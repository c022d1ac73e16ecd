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
static uint64_t written_ns;   /* when the thread completed its last line */
static bool is_blocked;	      /* a wait has timed out, and lines remain */
static bool has_added;	      /* since the last wait; needs no lock */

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
		written_ns = mono_ns();
		first = (first + 1) % LOG_THREAD_LINES_MAX;
		if (--count == 0) {
			first = 0; /* unused slots then need no memory */
			is_blocked = false;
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

/* Wake the thread, and wait for all lines.  The caller holds the lock. */
static void
wait_until_empty(uint64_t until_ns)
{
	const struct timespec until = {
	    .tv_sec = (time_t)(until_ns / 1000000000),
	    .tv_nsec = (long)(until_ns % 1000000000)};

	if (count > 0)
		pthread_cond_signal(&has_lines);
	while (
	    count > 0 && pthread_cond_timedwait(&is_empty, &lock, &until) == 0)
		continue;
}

/* Wait for all lines, unless one takes too long.  The caller holds the lock. */
static void
wait_unless_blocked(void)
{
	uint64_t from_ns = mono_ns();

	while (count > 0 && !is_blocked) {
		wait_until_empty(from_ns + LOG_THREAD_WAIT_NS);
		is_blocked = count > 0 && written_ns <= from_ns;
		from_ns = written_ns;
	}
}

void
log_thread_add(uint64_t time_ms, enum host_log_level level, const char *fields)
{
	struct line *l;

	pthread_mutex_lock(&lock);
	if (count == LOG_THREAD_LINES_MAX)
		wait_unless_blocked();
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
	pthread_mutex_unlock(&lock);
	has_added = true;
}

void
log_thread_wait(void)
{
	if (!has_added)
		return;
	has_added = false;
	pthread_mutex_lock(&lock);
	wait_unless_blocked();
	pthread_mutex_unlock(&lock);
}

void
log_thread_flush(void)
{
	pthread_mutex_lock(&lock);
	wait_until_empty(mono_ns() + LOG_THREAD_FLUSH_NS);
	pthread_mutex_unlock(&lock);
}
