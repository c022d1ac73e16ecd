/*
 * lease_share.h - share the reserve of lease.grant among users.
 *
 * Below the limit of leases, nobody is refused and nobody's leases count.
 * Above it, a user gets SHARE_HALF (share.h) of the reserve.  Its open grants
 * count, and the leases that it has got from the reserve until they end.
 *
 * A lease has no owner in the replicated state.  The server that accepts a
 * grant therefore counts it, whichever server leads.  Another server, or this
 * one after a restart, gives the same user a share of what is then free.  That
 * is why the share is only a half: it leaves room after a dozen restarts.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REQUESTS_LEASE_SHARE_H
#define RAFTD_HOST_REQUESTS_LEASE_SHARE_H

#include <bsd/sys/queue.h>

#include "raftctl/lib/base/user_counts.h"
#include "raftctl/lib/wire/wire.h"

struct counted_grant;
struct host;
struct request;

struct lease_shares {
	struct user_counts users;
	/* The first of `granted` is checked next. */
	TAILQ_HEAD(grant_list, counted_grant) open, granted;
	uint32_t open_count;
};

void lease_share_init(struct lease_shares *);
void lease_share_release(struct lease_shares *);
/* Count a client's command if it is a grant, or refuse it with WIRE_BUSY. */
enum wire_status lease_share_take(
    struct host *, struct request *, struct wire_error *);
/* Handle the end of a counted grant.  `result` is empty if it has failed. */
void lease_share_end(
    struct host *, struct counted_grant *, struct mp_span result);

#endif
