/*
 * replicate.h - pass events to the Raft core, send entries to the peers, and
 * measure how far they lag.
 */
#ifndef RAFTD_HOST_REPLICATE_REPLICATE_H
#define RAFTD_HOST_REPLICATE_REPLICATE_H

#include "raftd/host/base/base.h"

/* core_events.c */
int core_create(struct host *, const struct raft_boot *, struct errtext *);
/*
 * Pass an event to the core and process its output.  The event must not append
 * entries, except for the first entry of a new leader.
 */
void core_handle_event(struct host *, const struct raft_event *);
/*
 * Discard the measured round-trip time of a peer, and the measurement in
 * progress, because answers may have been lost.
 */
void core_reset_rtt(struct peer *);
/*
 * Pass a message from a peer to the core.  If the message appends entries,
 * `records` points to these entries in the blob.
 */
void core_receive(
    struct host *, struct raft_msg *, struct blob *, const uint8_t *records);
/* Propose the waiting commands. */
void core_propose_waiting(struct host *);
/* Ask the core for the read index that the waiting read requests need. */
void core_start_reads(struct host *);
/* Ask the leader for the commit index that host_current_rev() needs. */
void core_request_current_rev(struct host *);
/*
 * Once this server has applied the entry at the leader's commit index, save the
 * revision for host_current_rev().  Call this function after each applied
 * entry.
 */
void core_update_current_rev(struct host *);
/*
 * Return true if the leader lease is still valid.  Read the clock for this
 * check, instead of using the time at which the turn started.
 */
bool core_has_lease(struct host *);
/* Report a completed write to the core. */
void core_write_done(struct host *, const struct job *);
/*
 * Propose a command that comes from the host, not from a client.  `call`
 * contains its method and parameters.  Return false if that is not possible
 * now.
 */
bool core_propose_own(struct host *, const struct mp_buf *call);
/*
 * Propose a tick: an entry that has a timestamp but no client command.  If
 * wall_ms is not 0, the entry also records that wall-clock time.
 */
bool core_propose_tick(struct host *, uint64_t wall_ms);
/*
 * Pass RAFT_EV_SNAPSHOT_RECEIVED to the core.  Return true if the log now
 * begins after that snapshot.
 */
bool core_install_snapshot(struct host *, const struct raft_event *);
/* Propose a configuration.  Return NULL, or the reason why it was refused. */
const char *core_propose_config(struct host *, const struct config_entry *);
/* Return false if the core rejects the transfer. */
bool core_transfer(struct host *, uint64_t to);

/* send_entries.c */
/* Return true if the next turn may send more, even without new input. */
bool send_entries(struct host *);
void send_read_done(struct host *, struct job *);
void send_release(struct host *);

/* tick.c */
/*
 * Record the wall-clock time in the log if the last recorded offset between
 * wall clock and stamps is no longer correct.  Call this before commands are
 * proposed.
 */
void tick_note_clock(struct host *);
void tick_turn(struct host *);
/* Report a new link to a peer, which may have lost time by a restart. */
void tick_note_link(struct host *);
/* Call this before the leadership is handed over. */
void tick_before_stop(struct host *);
uint64_t tick_deadline(const struct host *);

/* follower_lag.c */
/* a learner counts as up to date if it lags by at most this many entries */
#define CATCH_UP_ENTRIES 256
#define IN_SYNC_ENTRIES 1024 /* default lag limit of an in-sync member */
/*
 * Return true if the leader heard from the member within the last election
 * timeout, and the member is not "in doubt" after a possible data loss.  The
 * leader itself always counts as reachable.
 */
bool members_is_reachable(const struct host *, uint64_t id);
/*
 * Return true if the member is reachable and the link to it is open.  A member
 * that has crashed fails this check at once.
 */
bool members_is_connected(const struct host *, uint64_t id);
/*
 * Return the member's lag in entries.  If the core does not know the member's
 * position, for example after the link has closed, count all entries.
 */
uint64_t members_lag(const struct host *, uint64_t id);
/*
 * Return true if the member is reachable, lacks at most lag_max entries, and
 * needs no snapshot.
 */
bool members_lag_within(const struct host *, uint64_t id, uint64_t lag_max);
/*
 * Return true if the member's lag is small, measured either in entries or in
 * time.
 */
bool members_caught_up(const struct host *, uint64_t id);
/*
 * Return true if the member is in sync according to the configured thresholds,
 * see in_sync_entries in struct host_options.
 */
bool members_in_sync(const struct host *, uint64_t id);
/* Return true if enough voters are in sync to accept writes, see min_insync. */
bool members_enough_in_sync(const struct host *);
/*
 * members_lag_bytes() returns the size of the entries after `match`, and
 * members_lag_ms() returns the age of the first of these entries in ms.  Only
 * entries in memory count.
 */
uint64_t members_lag_bytes(const struct host *, uint64_t match);
uint64_t members_lag_ms(const struct host *, uint64_t match);
uint64_t members_priority(const struct host *, uint32_t at);

#endif
