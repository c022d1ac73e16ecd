/*
 * disk_thread.c - a thread that uses the data directory.
 */
#include "raftd/server/storage/disk_thread.h"

#include <errno.h>
#include <event2/event.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"

/* longest pause; stopping the thread can take this long */
#define REST_NS_MAX 50000000

/*
 * Handle only one wake-up, even if several are pending, so that the event loop
 * can handle other events in between.
 */
static void
wake_cb(evutil_socket_t fd, short what, void *arg)
{
	struct disk_thread *s = arg;
	uint64_t one;

	(void)what;
	(void)!read(fd, &one, sizeof(one));
	s->woken(s->ctx);
}

int
disk_thread_start(
    struct disk_thread *s, struct event_base *base, unsigned wakes)
{
	int error;

	s->efd = eventfd(wakes, EFD_NONBLOCK | EFD_CLOEXEC | EFD_SEMAPHORE);
	if (s->efd >= 0)
		s->wake =
		    event_new(base, s->efd, EV_READ | EV_PERSIST, wake_cb, s);
	error = s->wake == NULL || event_add(s->wake, NULL) < 0 ? -ENOMEM : 0;
	if (error == 0) {
		error = thread_start(&s->thread, s->run, s->ctx);
		s->running = error == 0;
	}
	if (error < 0)
		disk_thread_stop(s);
	return error;
}

void
disk_thread_wake(struct disk_thread *s)
{
	uint64_t one = 1;

	/* This cannot fail: the counter is far from its limit. */
	(void)!write(s->efd, &one, sizeof(one));
}

struct timespec
disk_thread_deadline(uint64_t ns)
{
	ns += mono_ns();
	return (struct timespec){
	    .tv_sec = (time_t)(ns / 1000000000),
	    .tv_nsec = (long)(ns % 1000000000),
	};
}

void
disk_thread_pause(uint64_t took_ns)
{
	uint64_t ns = took_ns < REST_NS_MAX ? took_ns : REST_NS_MAX;
	struct timespec ts = {.tv_nsec = (long)ns};

	(void)nanosleep(&ts, NULL);
}

void
disk_thread_stop(struct disk_thread *s)
{
	if (s->running)
		(void)pthread_join(s->thread, NULL);
	if (s->wake != NULL)
		event_free(s->wake);
	if (s->efd >= 0)
		(void)close(s->efd);
	*s = (struct disk_thread){.efd = -1};
}
