/*
 * renewal_queue.h - renew the leases of many clients with few log entries.
 *
 * Each upstream has one queue, so all renewals in a queue have the same access
 * rights.  The queue sends the waiting renewals to raftd as one request, called
 * a batch.  An etcd user with limited permissions gets its own batch, because a
 * request has one guard.  A renewal succeeds only after its log entry is
 * committed.  It therefore remains valid after a change of the leader.
 *
 * If a batch fails, the queue repeats each of its renewals as a separate
 * request.  A lease that the client may not renew thus affects no other lease.
 *
 * Ownership: the queue owns the renewals.  Their creator can use each one until
 * it calls renewal_release().
 */
#ifndef RAFTD_GATEWAY_ETCD_RENEWAL_QUEUE_H
#define RAFTD_GATEWAY_ETCD_RENEWAL_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/wire.h"

struct exchange;
struct upstream;

/* Called when a renewal is done.  The callback can add and release renewals. */
typedef void renewal_cb(struct exchange *);

struct renewal {
	uint64_t id;
	bool is_done;
	/* the result; if the lease does not exist, WIRE_OK with ttl_ms 0 */
	enum wire_status status;
	uint64_t rev, ttl_ms;
	TAILQ_ENTRY(renewal) order; /* for a list of the creator */

	/* used by the queue */
	bool is_sent;
	renewal_cb *on_done; /* NULL: the creator has released the renewal */
	struct exchange *x;
	const void *user; /* renewals of one batch have the same value */
	struct renewal_queue *queue;
	TAILQ_ENTRY(renewal) link;
};
TAILQ_HEAD(renewal_list, renewal);

/* Add a renewal to the client's queue.  Return NULL if out of memory. */
struct renewal *renewal_add(struct exchange *, uint64_t id, renewal_cb *);
/* Release a renewal.  If it is not done yet, its callback will not run. */
void renewal_release(struct renewal *);

/* Return the number of renewals that the upstream's queue keeps in memory. */
size_t renewal_queue_count(const struct upstream *);
/* Free the upstream's queue.  All its calls must have ended. */
void renewal_queue_free(struct upstream *);

#endif
