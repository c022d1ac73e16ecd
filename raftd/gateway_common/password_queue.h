/*
 * password_queue.h - hash passwords outside the event loop.
 *
 * Only one hash is computed at a time, so clients without a password can occupy
 * one processor at most.
 *
 * Threads: call all functions from the event thread.
 */
#ifndef RAFTD_GATEWAY_COMMON_PASSWORD_QUEUE_H
#define RAFTD_GATEWAY_COMMON_PASSWORD_QUEUE_H

#include <sys/queue.h>

#include "raftctl/lib/users/password.h"

#define PASSWORD_JOBS_MAX 1024	  /* waiting requests of all clients */
#define PASSWORD_CONN_JOBS_MAX 32 /* waiting requests of one connection */

struct conn;
struct process;
TAILQ_HEAD(password_queue, password_job);

/* The request that waits for a hash. */
struct password_waiter {
	/* Return the client, or NULL if it has disconnected. */
	const struct conn *(*conn_of)(void *ctx);
	/* Receive the result, or NULL after an error or a disconnection. */
	void (*done_cb)(const struct password_work *, void *ctx);
	void *ctx;
};

/*
 * Begin to hash a valid password.  The function sets the cost and the random
 * bytes of the input.  Return false after an error, or if too many requests are
 * waiting.  Otherwise done_cb() runs later, exactly once.
 */
bool password_queue_add(struct password_queue *, struct process *,
    struct password_input, const struct password_waiter *);
void password_queue_release(struct password_queue *);

#endif
