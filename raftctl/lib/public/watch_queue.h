/*
 * watch_queue.h - pass the results of a watch from its thread to the program.
 *
 * The queue holds revisions, and after them at most one error.  The thread
 * pauses while the queue is full or has an error.  The server then keeps the
 * further changes.
 */
#ifndef RAFTCTL_LIB_PUBLIC_WATCH_QUEUE_H
#define RAFTCTL_LIB_PUBLIC_WATCH_QUEUE_H

#include <pthread.h>

#include "raftctl/lib/public/result.h"
#include "raftctl/lib/public/status.h"

struct watch_queue {
	int fd; /* eventfd, readable exactly while the queue is not empty */
	pthread_mutex_t mutex; /* protects the rest */
	pthread_cond_t resumed;
	STAILQ_HEAD(, raftkit_result) results;
	size_t len; /* memory of the results */
	struct saved_status error, outage;
	bool is_readable, is_stopped;
};

/* Prepare a queue that is zero, and return a status.  Always release it. */
int watch_queue_init(struct watch_queue *);
void watch_queue_release(struct watch_queue *);

/* Wait until the thread may continue.  Return false if it must end. */
bool watch_queue_await_room(struct watch_queue *);
/* Append a result, and take ownership of it. */
void watch_queue_add(struct watch_queue *, struct raftkit_result *);
/* Append an error with the text of this thread. */
void watch_queue_add_error(struct watch_queue *, int status);
/* Set the error that an empty queue reports in place of RAFTKIT_TIMEOUT. */
void watch_queue_set_outage(struct watch_queue *, int status);

/* Take the next result or error without waiting, and return its status. */
int watch_queue_take(struct watch_queue *, struct raftkit_result **);
/* Let watch_queue_await_room() return false. */
void watch_queue_stop(struct watch_queue *);

#endif
