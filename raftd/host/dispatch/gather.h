/*
 * gather.h - decide when the leader proposes the waiting writes.
 *
 * The leader waits a short time for more writes, because fewer and larger
 * batches are cheaper.  Each batch, however small, costs a disk sync and
 * several wake-ups on every server.
 *
 * Clients that get their answers at the same time also send their next requests
 * at nearly the same time.  If the leader waits for all of these requests, it
 * needs one batch for each round of requests.  If it proposes the first of them
 * immediately, the same requests are spread over several small batches.
 *
 * The leader delays a batch while the batch is smaller than usual.  The leader
 * learns the usual number from earlier batches.  The wait ends at most
 * GATHER_NS after the previous batch.  The leader therefore proposes a write
 * immediately if there is only one client, or if the write follows an idle
 * period.  The wait also ends once GATHER_WRITES_MAX writes are waiting,
 * because that batch is large enough.
 *
 * PostgreSQL's commit_delay has the same purpose.  In PostgreSQL, however, an
 * operator configures the number of simultaneous writes (commit_siblings).
 *
 * Pure: no clock, no host.
 */
#ifndef RAFTD_HOST_DISPATCH_GATHER_H
#define RAFTD_HOST_DISPATCH_GATHER_H

#include <stdbool.h>
#include <stdint.h>

#define GATHER_NS UINT64_C(1000000)
#define GATHER_WRITES_MAX 64 /* enough writes for one batch */

struct gather {
	uint64_t batch_ns; /* time of the last batch */
	/* usual number of simultaneous writes, learned from earlier batches */
	unsigned usual;
};

/*
 * Return true if the leader should propose the waiting writes now.  `waiting`
 * is the number of writes that are not proposed yet.  `open` is the number of
 * writes that are proposed but not answered yet.
 */
bool gather_is_complete(
    struct gather *, unsigned waiting, unsigned open, uint64_t now_ns);
/*
 * Return the time by which the waiting writes must be proposed.  Call this
 * after gather_is_complete() has returned false.
 */
uint64_t gather_deadline(const struct gather *);

#endif
