/*
 * password_queue.h - hash passwords outside the event loop.
 *
 * Only one hash is computed at a time, so clients without a password can occupy
 * one processor at most.  Users and their connections take turns.
 *
 * Threads: call all functions from the event thread.
 */
#ifndef RAFTD_GATEWAY_COMMON_PASSWORD_QUEUE_H
#define RAFTD_GATEWAY_COMMON_PASSWORD_QUEUE_H

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftctl/lib/users/password.h"

#define PASSWORD_JOBS_MAX 1024 /* waiting requests, without the reserve */

struct conn;
struct process;

/* A zeroed struct is an empty queue. */
struct password_queue {
	struct fair_queue waiting;
	struct password_job *running; /* its thread owns its `work` */
};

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
