/*
 * replica_report.h - exchange reports of missing data between the replicas of a
 * stream group.
 *
 * retain_log.h detects the missing data.  A report precedes the next Raft
 * message to a peer, so the leader never learns that a follower has caught up
 * before it learns that the follower lacks records.
 */
#ifndef RAFTD_HOST_RECORDS_REPLICA_REPORT_H
#define RAFTD_HOST_RECORDS_REPLICA_REPORT_H

#include "raftd/host/base/base.h"

/* Send a report to a peer if one is due.  This overwrites h->wire. */
void replica_report_to(struct host *, uint64_t peer);
/* Handle the report of a peer.  Return 0 or -EPROTO. */
int replica_handle_report(struct host *, struct peer *, const struct frame *);
int replica_handle_erase(struct host *, struct peer *, const struct frame *);
/*
 * Return the highest value of erase.base among the members, or 0.  They report
 * it in both kinds of groups, see raftd/host/disk/erase_deleted.h.
 */
uint64_t replica_erase_base(const struct host *);
void replica_note_hello(struct peer *);
/*
 * Return true if the state may need a damaged entry of the archive.  Damage in
 * older entries can be beyond repair, because other members have deleted them.
 */
bool replica_needs_damaged(const struct host *);
/*
 * Return true if a member whose log ends at `match` still needs old entries of
 * a stream group.  One of them may be damaged, and the repair needs a majority,
 * so such a member must not get a vote.
 */
bool replica_needs_old_entries(const struct host *, uint64_t match);
/* Return a member's missing data, according to its last report. */
struct replica_lack replica_lack_of(const struct host *, uint64_t id);
/* Return the highest value of copy_before among all members. */
uint64_t replica_copy_goal(const struct host *);

#endif
