/*
 * link_reports.h - report to the leader which followers reach each other.
 *
 * A group needs the links between its followers only when its leader fails, so
 * Raft's messages never test them.  The probes of link_probes.h do.  Each
 * follower reports to the leader when each peer has last answered a probe.  It
 * does so after each interval, and when a link or the leader changes.
 *
 * Format: the message "links" in raftd/host/base/message.c.
 */
#ifndef RAFTD_HOST_MEMBERS_LINK_REPORTS_H
#define RAFTD_HOST_MEMBERS_LINK_REPORTS_H

#include "raftd/host/base/base.h"

/* Call this after probes_read_hello(). */
void links_note_hello(struct peer *, uint64_t now_ns);
/* Handle the message "links".  Return 0 or -EPROTO. */
int links_handle_report(struct host *, struct peer *, const struct frame *);
void links_turn(struct host *);

/*
 * On the leader: return how long ago the link between two members has worked,
 * according to the first.  Return TOLERANCE_NO_LINK if it has failed, or if the
 * report is missing.
 */
uint32_t links_age_ms(const struct host *, uint64_t from, uint64_t to);
/* Append the value of the key "links" in the row of a member. */
void links_put_member(const struct host *, struct mp_buf *, uint64_t id);

#endif
