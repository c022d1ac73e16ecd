/*
 * group_members.h - the members of a group: the handshake, changes of
 * membership and of the feature level, the choice of the leader, and servers
 * that moved or lost data.
 *
 * The leader relies only on what it already knows about the other members.
 * Each file below calls only functions of the files above it.
 */
#ifndef RAFTD_HOST_MEMBERS_GROUP_MEMBERS_H
#define RAFTD_HOST_MEMBERS_GROUP_MEMBERS_H

#include "raftd/host/base/base.h"

/* ---- data_loss.c ------------------------------------------------------ */

/*
 * Check at startup whether this server is "in doubt", which means that it may
 * have lost data (see data_loss.c).  Return the doubt ID for the core, or 0 if
 * the server is not in doubt.
 */
uint64_t data_loss_start(struct host *);
void data_loss_turn(struct host *);
void data_loss_put_quorum(const struct host *, struct host_hello *);
/*
 * Check what the sender of a hello message has recorded about this server.  If
 * the record proves that this server has lost data, mark this server as "in
 * doubt", so that it does not vote.  `is_known_here` means that the sender is
 * in this server's configuration.
 */
void data_loss_check_hello(
    struct host *, const struct host_hello *, bool is_known_here);
/*
 * Return true if this server may process a message from a leader.  Return false
 * if the local log may conflict with the leader's log.  In that case, the
 * server restarts without its log, see host_needs_restart().
 */
bool data_loss_check_leader(struct host *);
/* Update the record about a peer after its hello message was accepted. */
void data_loss_update_peer(
    struct host *, struct peer *, const struct host_hello *);
/* Handle the message "life" of a peer.  Return 0 or -EPROTO. */
int data_loss_handle_life(struct host *, struct peer *, const struct frame *);
/* Handle the message "vouch" of a peer.  Return 0 or -EPROTO. */
int data_loss_handle_vouch(struct host *, struct peer *, const struct frame *);
/*
 * Return true if the sender of a hello belongs to another restore of the same
 * backup.  The peer may be NULL.
 */
bool data_loss_is_other_restore(
    const struct host *, const struct host_hello *, const struct peer *);
/* Put this replica in doubt, because its server's group 1 has lost data. */
void data_loss_suspect(struct host *);
/* Return true if this server must report that it has lost data. */
bool data_loss_is_quarantined(const struct host *);
/*
 * Save the last index that a peer has acknowledged, together with the current
 * term.  Call this before the core forgets the peer's progress.
 */
void data_loss_save_acked(struct host *, uint64_t peer);
/*
 * Return true if a peer is "in doubt": it has reported a possible data loss, so
 * its answers do not count yet.
 */
bool data_loss_peer_in_doubt(const struct host *, const struct peer *);

/* ---- member_address.c --------------------------------------------------- */

/*
 * Return the address at which other servers reach this server.  This is
 * normally the address from the options.  If that is a wildcard address or has
 * port 0, return the address from the configuration.
 */
const char *address_of_self(const struct host *);
/*
 * Check a hello message in which member `p` reports an address other than its
 * configured one.  Return NULL if a link with the member is allowed, or else
 * the reason for the refusal as a static string.
 */
const char *address_check_hello(const struct host *, const struct host_hello *,
    const struct peer *p, struct host_time);
/* Return true if every member is known to use its configured address. */
bool address_all_current(const struct host *);
/*
 * Propose a configuration with the new addresses of members that moved.  Only
 * the leader calls this.  Return true if a configuration was proposed.
 */
bool address_propose_moves(struct host *);

/* ---- cluster_plan.c ------------------------------------------------------ */

/* Return true if a member has been silent for the time of rebuild-after. */
bool cluster_is_gone(const struct host *, uint64_t member);
/*
 * Return the name of a group that would have no majority without the servers
 * that `target` lacks, or NULL.
 */
const char *cluster_find_endangered(
    struct host *, const struct config_entry *target);

/* ---- quorums.c --------------------------------------------------------- */

/*
 * If a change requires an unsafe option, check that this server was started
 * with that option.
 */
enum wire_status quorums_check_mode(
    const struct host *, const struct change *, struct wire_error *err);
/*
 * Return true if this change may promote a learner that has not caught up
 * (--unsafe-early-vote).
 */
bool quorums_early_vote(const struct host *, const struct change *);
/*
 * Return true if --unsafe-no-joint allows this change without a joint
 * configuration.
 */
bool quorums_skip_joint(const struct host *, const struct change *);
/*
 * Check that a majority is reachable before and after the change to `target`,
 * and that new voters have caught up.
 */
enum wire_status quorums_check(struct host *, const struct change *,
    const struct config_entry *target, struct wire_error *err);
/*
 * Return the error code to use when a member is unreachable.  A new leader may
 * need one election timeout to hear from all members, and a member may need as
 * long to connect again.  During that time, return WIRE_BUSY, so that the
 * client retries.
 */
enum wire_status quorums_unreachable_status(const struct host *);
/* Append a map with the quorums before, during and after a change. */
void quorums_put(struct mp_buf *, struct host *, const struct config_entry *now,
    const struct config_entry *target, bool at_once);
/* Log a message about a proposed configuration. */
void quorums_log(struct host *, const struct config_entry *, const char *step);

/* ---- choose_leader.c ---------------------------------------------------- */

/*
 * Answer the pending request for a leadership transfer, once the transfer has
 * succeeded or failed.
 */
void transfer_check(struct host *);
/*
 * Start a leadership transfer if a client has requested one, or if another
 * member has a higher priority.  Only the leader calls this.
 */
void transfer_turn(struct host *);

/* ---- yield_disk.c ------------------------------------------------------- */

/* Hand over if the disk is full or slow.  Call this after pressure_turn(). */
void yield_disk_turn(struct host *);

/* ---- group_members.c ---------------------------------------------------- */

void members_turn(struct host *);
/*
 * Record that this server was removed from the cluster.  `by` is the server
 * that reported the removal.
 */
void members_set_removed(struct host *, uint64_t by);

/* ---- raise_level.c ------------------------------------------------------- */

/*
 * Return the level for the status.  Scripts wait until all groups have the
 * level of group 1, so a stream group at its own floor reports that of group 1.
 */
uint32_t level_reported(const struct host *);
/*
 * Return true if this group cannot rise to the floor, because group 1 has not
 * reached it on this server.
 */
bool level_awaits_first_group(const struct host *);
#define LEVEL_AWAITS_TEXT                                                    \
	"the group is below the lowest feature level that this release "     \
	"serves, and rises after group 1: that needs a majority of servers " \
	"with this release"
/*
 * Return true if this follower's leader runs the previous release, and serves
 * requests below the floor.  It does so while a member is absent.
 */
bool level_has_low_leader(const struct host *);
#define LEVEL_LOW_LEADER_TEXT                                                 \
	"the leader runs version 1." FSM_LEVEL_FLOOR_TEXT                     \
	" and keeps the group below feature level " FSM_LEVEL_FLOOR_TEXT      \
	": upgrade the leader, or make this server the leader with 'raftctl " \
	"transfer'"
/* Put this server's feature levels into its hello message. */
void level_fill_hello(const struct host *, struct host_hello *);
/* Return why the sender of a hello cannot run at the floor, or NULL. */
const char *level_check_floor(const struct host_hello *);
/*
 * Check that the sender of a hello message supports the cluster's feature
 * level.  Return NULL if it does, or else the reason for refusing the message.
 */
const char *level_check_hello(const struct host *, const struct host_hello *);
/* Save the feature level from a peer's hello message. */
void level_read_hello(struct peer *, const struct host_hello *);
/* Raise the feature level if all members agree. */
void level_turn(struct host *);
/*
 * Write the first entry of a leader whose group is below the floor, was
 * restored, or has a former revision.  Call this before commands are proposed.
 */
void level_start(struct host *);
/*
 * Return WIRE_OK if the cluster has the feature level that a command needs.
 * Otherwise return an error.
 */
enum wire_status level_check_command(
    const struct host *, uint32_t needs, struct wire_error *err);

/* ---- hello.c ------------------------------------------------------------- */

void hello_peer_linked(struct host *, uint64_t peer, struct host_time);
/*
 * Return true if the cluster ID is all zeros, which means that the server has
 * not joined a cluster yet.
 */
bool hello_is_unbound(const uint8_t *cluster);

#endif
