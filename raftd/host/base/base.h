/*
 * host_internal.h - declarations that the files of raftd/host share.  Only the
 * files listed below include this header; all other files use host.h.
 * host_state.h defines the state of a group, and group_members.h declares the
 * functions that manage the members.
 *
 * Calls go in one direction: a file may call the files above it in this list,
 * but not those below it (tests/lint looks for cycles).
 *
 *	base.c			logging, fatal errors, peers
 *	log/write_records.c	records and jobs for storage
 *	lease_clock.c	replicated time
 *	members/group_config.c	configurations, and the servers to link with
 *	requests/long_polls.c	requests that wait; interests.h: their keys
 *	requests/request_times.c	where the time of a request went
 *	requests/request_trace.c	spans of sampled requests
 *	requests/answer.c	the queues of requests, and answers
 *	log/log_records.c	small records for the log
 *	group/replica_report.c	what the replicas of a stream group lack
 *	core_events.c		events for the core, and its outputs
 *	members/data_loss.c	servers with an empty or an old directory
 *	members/member_address.c  members whose address has changed
 *	members/follower_lag.c	how far members lag
 *	members/quorums.c	check that a change keeps safe majorities
 *	members/choose_leader.c	transfer of leadership
 *	members/group_members.c	changes of members; member_change.h: their steps
 *	disk/store_limit.c	the limit on the size of the store
 *	disk/disk_pressure.c	a full or slow disk
 *	requests/watchers.c	send changes to clients that watch keys
 *	requests/guards.c	check the guards of requests
 *	log/retain_log.c	a log that is the only copy of its records
 *	log/fetch_entries.c	get damaged entries from another member
 *	snapshots/		snapshots: see snapshots.h
 *	disk/repair_online.c	repair damage that a running server finds
 *	send_entries.c		send entries to peers
 *	log/serve_log.c	send entries to clients
 *	tick.c			entries that are written as time passes
 *	requests/log_scans.c	queries that read the log
 *	apply.c			apply committed entries, answer requests
 *	members/raise_level.c	raise the feature level
 *	members/hello.c		the handshake of peers
 *	status.c		status of the server and its members
 *	metrics.c		metrics; host_counters.h: the counters
 *	requests/method.c	the table of all methods
 *	requests/dispatch.c	accept requests, and forward them to the leader
 *	boot.c			open a data directory: first start, replay
 *	host.c			input, the turn, completed jobs
 *
 * Only the event thread calls these functions.
 */
#ifndef RAFTD_HOST_BASE_BASE_H
#define RAFTD_HOST_BASE_BASE_H

#include "raftd/host/base/host_state.h"
#include "raftd/host/members/group_members.h"

#define ARENA_SIZE (256u * 1024)  /* size of a blob for records */
#define PROPOSE_MAX 256		  /* commands per proposal */
#define SEND_BYTES_MAX (1u << 20) /* bytes of entries per message, soft limit */
#define SEND_PIECES_MAX 32
#define CATCHUP_READ_LEN (1u << 20)  /* bytes of old entries per read */
#define SWEEP_NS (50u * 1000 * 1000) /* time between checks of timeouts */
/* Do not start a read for a client while storage has this many jobs. */
#define CLIENT_JOBS_MAX (JOB_JOBS_MAX / 2)
/*
 * If there is no other record to write, the commit index is written on its own
 * after this delay.
 */
#define COMMIT_IDLE_NS 1000000000ull
#define WATCH_WAIT_DEFAULT_MS 1000
#define WATCH_WAIT_MAX_MS (60u * 1000)
/* ignore the durations of syncs that are older than this */
#define FSYNC_RECENT_NS 10000000000ull
#define MS_NS UINT64_C(1000000)
/* base.c */
void host_log(const struct host *, enum host_log_level, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void host_fail(struct host *, int status, const char *cause);
/* Stop the server because a write to the log failed with -errno `error`. */
void host_fail_log(struct host *, int error);
/*
 * Return an empty state machine with the history limits from the options, or
 * NULL if out of memory.
 */
struct fsm *host_new_fsm(const struct host *);
struct peer *host_peer(struct host *, uint64_t id);
const struct peer *host_find_peer(const struct host *, uint64_t id);
/*
 * Return a number that identifies the user of a client.  The limits on long
 * polls and watchers are divided among the users.
 */
static inline uint64_t
host_client_user(const struct host *h, uint64_t client)
{
	return h->env.client_user != NULL
		   ? h->env.client_user(h->env.ctx, client)
		   : client;
}

/* Return true if the group keeps old entries, see retain_log.h. */
static inline bool
retains(const struct host *h)
{
	return h->ops->log != NULL;
}

/* Save the identity of this server.  Stop the server if that fails. */
void host_save_identity(struct host *, const struct identity *);
/*
 * Send the message in host->wire to a peer, unless encoding the message failed.
 */
void host_send_wire(struct host *, uint64_t peer);
bool host_is_linked(const struct host *, uint64_t peer);
/*
 * Return true if the disk of server `peer` is full.  `peer` can also be the ID
 * of this server.
 */
bool host_disk_is_full(const struct host *, uint64_t peer);

/* write_records.c */
/*
 * Return a blob with room for len bytes at *offset, aligned for a record.  The
 * result is *arena if that blob has room; otherwise a new blob replaces *arena.
 * The caller sets blob->len to the end of the bytes that it has used.  Return
 * NULL if out of memory.
 */
struct blob *arena_reserve(struct blob **arena, size_t len, size_t *offset);
/* Return a job for this group, or NULL if out of memory. */
struct job *host_new_job(struct host *, enum job_kind);
/* Return a job that reads at most len bytes, or NULL if out of memory. */
struct job *host_new_read(struct host *, enum job_kind, size_t len);
void host_submit_job(struct host *, struct job *);
/*
 * Add a sealed record to the next write.  Records are written in the order of
 * the calls.  The function takes a reference to the blob.
 */
void host_put_record(struct host *, struct blob *, size_t offset, size_t size);
/* Submit a write of the records that were added since the last write. */
void host_submit_write(struct host *);
/* Return true if the next write may be submitted to storage in this turn. */
bool host_can_submit(const struct host *);
/* Return the number of waiting long polls. */
uint32_t host_count_polls(const struct host *);
/*
 * Return true if there is room for entries of this many bytes.  `leads` means
 * that the last entry is a new leader's first entry, which may use reserved
 * space.
 */
bool host_has_entry_space(const struct host *, uint64_t bytes, bool leads);

/* lease_clock.c */
/* while any lease exists, the leader writes an entry at least this often */
#define DUE_TICK_MS 1000
void replicated_time_advance(struct host *, uint64_t mono_ns);
uint64_t replicated_now(const struct host *); /* replicated time in ms */
uint64_t replicated_next_stamp(struct host *);
void replicated_set_stamp(struct host *, uint64_t stamp);

/* group_config.c */
/* Return the configuration in force: the newest one in the log. */
const struct config_entry *group_config(const struct host *);
/*
 * Return true if this server can elect itself, according to the newest
 * configuration in its log.
 */
bool group_config_self_is_quorum(const struct host *);
/*
 * Return the configuration in force at an index, or NULL if it is no longer
 * known.
 */
const struct config_at *group_config_at(const struct host *, uint64_t index);
/*
 * Add the configuration of the entry at `index`.  First remove the
 * configurations at this index or higher, because their entries were replaced.
 * Return 0, or -ENOBUFS if too many configurations are uncommitted.
 */
int group_config_add(
    struct host *, uint64_t index, uint64_t stamp, const struct config_entry *);
/*
 * Remove the configurations that are older than the newest committed
 * configuration.  Return true if any were removed.
 */
bool group_config_drop_old(struct host *);
/*
 * Return the peer with this ID, and create it if necessary.  Return NULL if
 * there is no room for another peer.
 */
struct peer *host_add_peer(struct host *, uint64_t id);
void host_update_links(struct host *);

/* answer.c */
void request_move(struct host *, struct request *, enum request_state);
/*
 * answer_ok(), answer_error() and answer_failed() send an answer, remove the
 * request from its queue and free it.  answer_ok() sends the content of
 * host->reply.  To build that content, call answer_begin(), which clears and
 * returns the buffer.
 */
struct mp_buf *answer_begin(struct host *);
void answer_ok(struct host *, struct request *);
void answer_error(struct host *, struct request *, enum wire_status,
    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
void answer_failed(struct host *, struct request *, const struct wire_error *);
/*
 * Send an error, but do not free the request.  The request need not be from the
 * pool.
 */
void answer_send_error(
    struct host *, const struct request *, const struct wire_error *);

/* boot.c */
#define BOOT_TERM 1 /* term of the entry that a first start writes */
int boot_open(struct host *, struct errtext *);
/*
 * Record in the identity file that an old promise has expired.  Before its last
 * restart, this server may have promised not to vote during a leader's lease.
 * Once the expiry is recorded, later restarts need not honour that promise.
 */
void boot_end_promise(struct host *);
void boot_free(struct host *);

/* first_start.c */
/*
 * Prepare a directory without an identity for a first start.  Return -EBADMSG
 * if the files show that a server has already run in this directory.
 */
int first_start_prepare(
    struct host *, const struct wal_options *, struct errtext *);

/* log_records.c */
/* Write a record to the log.  Its payload is copied. */
void records_put(struct host *, struct record *);
void records_put_number(
    struct host *, enum record_kind, uint64_t term, uint64_t number);
/* Write the commit index to the log, unless the log already has it. */
void records_put_commit(struct host *);
/* Write the persistent fields of a peer to the log. */
void records_put_peer(struct host *, const struct peer *);
/*
 * Write the record that defines where the log begins.  Then write new copies of
 * the records that must survive the deletion of older segments.  If the old log
 * was kept because its snapshot is missing (host->keeps_log), a call with
 * RECORD_RESET discards that log.
 */
void records_put_start(struct host *, enum record_kind);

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
/*
 * Measure the round trip to each voter again.  Under load, a leader sends no
 * regular heartbeats, so the last measurement can be old.
 */
void core_measure_rtts(struct host *);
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
/* Update host->st if the core has changed. */
void core_refresh_status(struct host *);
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
void send_entries(struct host *);
void send_read_done(struct host *, struct job *);
void send_release(struct host *);

/* apply.c */
/*
 * Apply committed entries.  Return 1 if there are more, 0 if all are applied,
 * or <0 if applying fails.
 */
int apply_committed(struct host *);
/* Apply one entry during replay.  No request is waiting for the result. */
int apply_entry(struct host *, const struct record *);
/*
 * Answer the reads that are ready.  Return true if a read is unfinished and
 * continues in the next turn.
 */
bool apply_reads(struct host *);
/*
 * Answer each long poll if the change that it waits for has happened.  If
 * `late` is true, also answer the polls that have timed out.  Return true if
 * the check of a poll is unfinished and continues in the next turn.
 */
bool apply_polls(struct host *, bool late);

/* tick.c */
/*
 * Record the wall-clock time in the log if the last recorded offset between
 * wall clock and stamps is no longer correct.  Call this before commands are
 * proposed.
 */
void tick_note_clock(struct host *);
void tick_turn(struct host *);
uint64_t tick_deadline(const struct host *);
/*
 * Check a request that is waiting for a lock.  Answer the request if it now has
 * the lock or has timed out.
 */
void tick_check_lock(struct host *, struct request *);
/* Call tick_check_lock() for all waiting requests if a lock has changed. */
void tick_check_locks(struct host *);

/* raise_level.c */
/* Put this server's feature levels into its hello message. */
void level_fill_hello(const struct host *, struct host_hello *);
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
 * Write the entry with which a restored cluster starts.  Call this before
 * commands are proposed.
 */
void level_start_restored(struct host *);
/*
 * Return WIRE_OK if the cluster has the feature level that a command needs.
 * Otherwise return an error.
 */
enum wire_status level_check_command(
    const struct host *, uint32_t needs, struct wire_error *err);

/* serve_log.c */
void serve_log_request(struct host *, struct request *);
void serve_log_done(struct host *, struct job *);

/* dispatch.c */
/*
 * Process a new request.  The caller must have set the request's fields
 * `method` and `params` to point into `call`.  A valid guard can follow them.
 */
void dispatch_call(struct host *, struct request *, struct mp_span call);
/*
 * Cancel a request of a client if the server has not begun to work on it.  The
 * client then gets an answer immediately.
 */
void dispatch_cancel(struct host *, uint64_t client, struct mp_span params);
void dispatch_turn(struct host *);
void dispatch_check_timeouts(struct host *);
void dispatch_peer_lost(struct host *, uint64_t peer);
/*
 * Handle the requests that were forwarded to `peer`.  Call this if the peer is
 * still running but its answers may have been lost.  Requests that are safe to
 * repeat are sent again.  Writes that are not safe to repeat fail if no answer
 * arrives within an election timeout.
 */
void dispatch_answers_lost(struct host *, uint64_t peer);
/*
 * Return the approximate arrival time of the current input.  The time is
 * approximate because the clock is read only once per turn.
 */
uint64_t dispatch_input_ns(struct host *);
void dispatch_handle_answer(
    struct host *, const struct answer *, uint64_t peer);

/* store_limit.c */
enum quota_state { QUOTA_OK, QUOTA_LOW, QUOTA_FULL };
/*
 * Return the smallest known store limit among the members, in bytes.  Return 0
 * if there is no limit.
 */
uint64_t store_limit(const struct host *);
/*
 * Raise the default limit if the store has outgrown it.  Call this in each
 * turn.
 */
void store_limit_update(struct host *);
/* Put this server's store limit into its hello message. */
void store_limit_fill_hello(const struct host *, struct host_hello *);
/* Save the store limit from a peer's hello message. */
void store_limit_read_hello(
    struct host *, struct peer *, const struct host_hello *);
enum quota_state store_limit_state(const struct host *);
/* Leader only: refuse waiting commands for which the store has no room. */
void store_limit_refuse_writes(struct host *);

/* hello.c */
void hello_peer_linked(struct host *, uint64_t peer, struct host_time);
/*
 * Return true if the cluster ID is all zeros, which means that the server has
 * not joined a cluster yet.
 */
bool hello_is_unbound(const uint8_t *cluster);

/* status.c */
void status_put(struct host *, struct mp_buf *);
/* The same with the digest 0, because a digest can reveal short values. */
void status_put_limited(struct host *, struct mp_buf *);
const char *status_role(const struct raft_status *);
/* Return true if this server can serve requests that need a leader. */
bool status_ready(const struct host *, const struct raft_status *);
void status_members(struct host *, struct mp_buf *);
void status_hash(struct host *, struct mp_buf *);

#endif
