/*
 * placement.h - give each group the replicas that group 1 wants for it.
 *
 * Group 1 has a record for each group (raftctl/lib/records/replica_set.h).  Its
 * leader decides which move begins next.  On each server, group 1 passes the
 * records on to the other groups, as notices.  The leader of such a group
 * carries the first move out, and reports its members through group 1 of its
 * own server.  So no server needs a connection that it does not have anyway.
 *
 * Invariant: a leader takes a step only while the record has its current
 * members.  Group 1 therefore knows each new replica before it gets a vote.
 *
 * NOTE: a move therefore waits while the main process of the leader's server
 * hangs.  Killing that server, or a transfer of the leadership, helps.
 *
 * Each file below calls only functions of the files above it.
 */
#ifndef RAFTD_HOST_PLACEMENT_PLACEMENT_H
#define RAFTD_HOST_PLACEMENT_PLACEMENT_H

#include "raftd/host/base/base.h"

/* ---- own_requests.c ------------------------------------------------------ */

/* Request a change of members.  The answer arrives in h->requests.own. */
void own_change_members(struct host *, const struct mp_buf *params);
/*
 * Write a record to group 1, unless it has changed.  With a plan, also take the
 * next number from its counter.  Nobody learns the result.
 */
void own_write_set(
    struct host *, const struct replica_set *, const struct plan *);
void own_delete_set(struct host *, uint32_t group);

/* ---- notices.c ----------------------------------------------------------- */

/* Return true if this server's group 1 is up to date, and can store records. */
bool notice_is_current(const struct host *);
/* Return the value for group_notice.linked. */
uint32_t notice_get_links(const struct host *);
/* Decide whether the notice proves that this replica is out of date. */
void notice_check_replica(struct host *);
/* Return true if another member of the record is on a server of the cluster. */
bool notice_names_others(const struct host *);

/* ---- disk_room.c --------------------------------------------------------- */

/*
 * Return a bound for the part of a stream group's reserve that grows with its
 * log, or 0 if it is unknown.  No log on this disk, including that of a copy,
 * can become larger than the largest one and the free space together.
 */
uint64_t room_get_reserve(const struct host *, const struct host_disk *);
/* Fill in what a cleaning must know about other groups and servers. */
void room_fill_notice(const struct host *, const struct plan *,
    const struct plan_group *, struct group_notice *);
/* Report the room of this server, or the lack of it, to the peers. */
void room_turn(struct host *);
/* Handle a valid message "space", after pressure_set_peer(). */
void room_handle_report(struct host *, struct peer *, const struct frame *);

/* ---- carry_moves.c ------------------------------------------------------- */

/*
 * Keep the record up to date, and take the next step of its first move, if this
 * replica leads.  Return the next deadline (mono_ns).
 */
uint64_t moves_turn(struct host *, const struct replica_set *);

/* ---- lead_groups.c ------------------------------------------------------- */

/* Return the next deadline (mono_ns). */
uint64_t placement_turn(struct host *);

#endif
