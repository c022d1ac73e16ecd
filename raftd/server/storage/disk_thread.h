/*
 * disk_thread.h - a thread that uses the data directory and can wake the event
 * thread.
 *
 * struct disk_thread has no lock.  If the two threads share data, the caller
 * must provide one.
 */
#ifndef RAFTD_SERVER_STORAGE_DISK_THREAD_H
#define RAFTD_SERVER_STORAGE_DISK_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "raftwal/file/disk.h"

struct event;
struct event_base;

struct disk_thread {
	struct disk disk;	 /* data directory, owned by the server */
	void *(*run)(void *ctx); /* main function of the thread */
	/* called by the event thread for each wake-up */
	void (*woken)(void *ctx);
	void *ctx;
	/* fields that only disk_thread.c uses */
	struct event *wake;
	pthread_t thread;
	int efd;
	bool running;
};

/*
 * Start the thread.  The caller must have set disk, run, woken and ctx, and
 * zeroed the other fields.  `wakes` is the initial number of pending wake-ups;
 * each causes one call of woken() on the event thread.  Return 0, or -errno
 * after releasing everything.
 */
int disk_thread_start(
    struct disk_thread *, struct event_base *, unsigned wakes);
void disk_thread_wake(struct disk_thread *); /* called by the thread */
/*
 * Sleep for took_ns, the duration of the last piece of work, but at most 50 ms.
 * Every thread that writes a lot of data calls this function after each piece.
 * The pause leaves the disk and the processor free for client requests.
 * Without these pauses, a sync of the log can take ten times as long.
 */
void disk_thread_pause(uint64_t took_ns);
/*
 * Return the time that is `ns` nanoseconds from now, for
 * pthread_cond_timedwait(3) on CLOCK_MONOTONIC.  This clock stops while the
 * machine is suspended.  CLOCK_BOOTTIME would keep running, but
 * pthread_cond_timedwait(3) does not support that clock.
 */
struct timespec disk_thread_deadline(uint64_t ns);
/*
 * Wait until the thread exits, and release everything.  Before this call, the
 * owner must tell the thread to stop.  This function can also be called from
 * woken(), and after a failed start.
 */
void disk_thread_stop(struct disk_thread *);

#endif
