/*
 * can_lead.h - decide which members may get the leadership from this leader.
 *
 * Each transfer asks here, unless a user has named its target.  The members
 * list reports the result for LEAD_OPTIONAL, so that raftctl and the Kafka
 * service need no rules of their own.  Elections do not ask: a group prefers
 * any leader to none.
 */
#ifndef RAFTD_HOST_MEMBERS_CAN_LEAD_H
#define RAFTD_HOST_MEMBERS_CAN_LEAD_H

#include "raftd/host/base/base.h"

/* The reason for a transfer.  It decides which flaws a successor may have. */
enum lead_reason {
	/* The leader could stay, so the successor must have no flaw. */
	LEAD_OPTIONAL,
	/* The leader's own links are slow, so all members seem to be late. */
	LEAD_SLOW_LINKS,
	/* A user asks, or a member needs another leader.  The successor may be
	 * slow or sick. */
	LEAD_REQUESTED,
	/* The leader cannot write, or leaves.  The successor may also lag, or
	 * lack old records. */
	LEAD_FORCED,
};

/* Return true if a member may lead.  The member may be this server. */
bool member_can_lead(const struct host *, uint64_t id, enum lead_reason);
/*
 * Return true if another member can take over in a forced transfer, and is a
 * better choice than `best`, which may be RAFT_NONE.
 */
bool member_is_better_successor(
    const struct host *, uint64_t id, uint64_t best);
/* Return the best target of a forced transfer, or RAFT_NONE. */
uint64_t members_find_successor(const struct host *);
/*
 * Return true if only its last slow write bars a member from LEAD_OPTIONAL.  In
 * an idle group, it takes a new entry to show that the disk is quick again.
 */
bool member_needs_new_write(const struct host *, uint64_t id);

#endif
