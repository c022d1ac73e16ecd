/*
 * table_shares.h - share the replicated tables of leases and request IDs among
 * users, by the rule of share.h.
 *
 * Their items outlive a request, and have no owner in the replicated state.
 * The server that accepts a request therefore counts the item until it ends,
 * even as a follower.  Another server, or this one after a restart, gives the
 * same user a share of the remaining items.
 *
 * Below the limit of leases, the server refuses no grant and counts no lease.
 * Above it, a user's open grants count, and the leases that it has got from the
 * reserve.  Its share is only a half, which leaves room after a dozen restarts.
 *
 * The cluster remembers a request ID for a day (raftd/fsm/session.h).  A user
 * gets nearly all of them.  They count only with access rules: without them,
 * any client may do anything.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REQUESTS_TABLE_SHARES_H
#define RAFTD_HOST_REQUESTS_TABLE_SHARES_H

#include <bsd/sys/queue.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/wire.h"

struct host;
struct request;

struct counted_items {
	struct user_counts users;
	TAILQ_HEAD(, counted_item) list; /* the first is checked next */
};

struct table_shares {
	struct counted_items open_grants, leases, ids;
};

void shares_init(struct table_shares *);
void shares_release(struct table_shares *);
/* Count a client's command if it is a grant, or refuse it with WIRE_BUSY. */
enum wire_status shares_take_grant(
    struct host *, struct request *, struct wire_error *);
/* Handle the end of a counted grant.  `result` is empty if it has failed. */
void shares_end_grant(
    struct host *, struct counted_item *, struct mp_span result);
/* Count the request ID of a command if it is new, or return WIRE_BUSY. */
enum wire_status shares_take_id(struct host *, const struct request *,
    struct mp_span id, struct wire_error *);
/* Stop counting the request IDs that are a day old. */
void shares_expire_ids(struct host *);
/* Return the highest number of free IDs at which some user is refused. */
uint32_t shares_reserved_ids(const struct host *);

#endif
