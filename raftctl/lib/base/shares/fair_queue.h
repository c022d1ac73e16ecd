/*
 * fair_queue.h - a queue in which no user or connection holds up the others.
 *
 * Users take turns, and so do the connections of one user.  The requests of a
 * connection keep their order.  Cheaper requests may pass the request whose
 * turn it is, until together they would cost as much as that request.  A small
 * request therefore does not wait for a whole round of large ones, and no
 * request waits forever.
 *
 * The queue remembers nothing about a connection without requests.  A zeroed
 * struct is an empty queue.  Each operation takes logarithmic time.  The order
 * does not depend on the numbers that identify the senders.
 */
#ifndef RAFTCTL_LIB_BASE_SHARES_FAIR_QUEUE_H
#define RAFTCTL_LIB_BASE_SHARES_FAIR_QUEUE_H

#include <stddef.h>
#include <stdint.h>

struct fair_node;

struct fair_queue {
	struct fair_node *root; /* NULL: empty */
	size_t count;		/* of requests */
	uint64_t added;		/* number of nodes so far */
};

struct fair_sender {
	uint64_t user, connection; /* share.h defines a user */
};

struct fair_item {
	void *request;
	/* The queue sets *place, and clears it when the request leaves. */
	struct fair_node **place;
	uint64_t id;   /* for fair_find() */
	uint64_t cost; /* positive; the same unit in the whole queue */
	size_t bytes;  /* for fair_exceeds_share() */
};

/* Add a request.  Return false if out of memory. */
bool fair_add(struct fair_queue *, struct fair_sender, struct fair_item);
/* Return the request to serve next, or NULL. */
void *fair_peek(const struct fair_queue *);
/* Let the next sender have its turn.  That request stays in the queue. */
void fair_end_turn(struct fair_queue *);
/* Do the same, but remove and return that request, or return NULL. */
void *fair_take(struct fair_queue *);
/* Remove a request that was not served. */
void fair_remove(struct fair_node *);
void fair_set_cost(struct fair_node *, uint64_t cost);
void fair_release(struct fair_queue *);

/* Return the oldest request of a connection, or NULL. */
void *fair_first_of(const struct fair_queue *, struct fair_sender);
void *fair_find(const struct fair_queue *, struct fair_sender, uint64_t id);

/*
 * Return true if the sender may not add `len` bytes.  Up to `max`, every sender
 * may.  Beyond it, a reserve of half that size serves those that hold little.
 */
bool fair_exceeds_share(
    const struct fair_queue *, struct fair_sender, size_t len, size_t max);

#endif
