/*
 * snapshots.h - the snapshots of one group.  The server takes snapshots and
 * keeps two of them.  To "cut" the log means to delete the entries that a
 * snapshot contains.  The server loads a snapshot at startup, and sends a
 * snapshot to any peer that needs deleted entries.  This header is private to
 * raftd/host.
 *
 *	snapshots.c		take, keep and install; cut the log; requests
 *	snapshot_boot.c		start from a snapshot
 *	replay_history.c	restore the history from before that snapshot
 *	snapshot_send.c		send to peers, and receive
 *	snapshot_download.c	send to clients
 *
 * Usually, a cut deletes only the entries that the older of the two snapshots
 * contains.  Slow followers then still get their entries from the log, and the
 * server can start even if the newest snapshot is damaged.  On request, a cut
 * deletes all entries that the newest snapshot contains.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_SNAPSHOTS_H
#define RAFTD_HOST_SNAPSHOTS_SNAPSHOTS_H

#include "raftd/host/base/base.h"
#include "raftd/host/records/records.h"
#include "raftd/host/snapshots/snapshot_chunk.h"
#include "raftd/host/snapshots/state.h"
#include "raftwal/snapshot/snapshot.h"

/* The index of a request whose snapshot is written, but which still waits. */
#define AWAITS_RETIRE (UINT64_MAX - 1) /* for the renaming of old snapshots */
/* The index of a request whose snapshot exists: it waits for no entry. */
#define ANSWER_NOW 0

/* ---- snapshots.c -------------------------------------------------------- */

void snapshot_turn(struct host *);
/* Return the deadline (mono_ns) for the next call of snapshot_turn(). */
uint64_t snapshot_deadline(const struct host *);
void snapshot_request(struct host *, struct request *);
/* Append a map with the state of the snapshots, for the status. */
void snapshot_put_state(struct host *, struct mp_buf *);
/*
 * Delete the log entries that the newest snapshot contains.  If that snapshot
 * lacks applied entries, take a new one first.
 */
void snapshot_take_and_cut(struct host *);
/* Estimate the size of the next snapshot; usually too high. */
uint64_t snapshot_estimate_size(const struct host *);
/* Take a snapshot, unless one is running or has just failed. */
void snapshot_take_soon(struct host *);
/* Cut the log after the snapshot at this index, and delete unusable ones. */
void snapshot_drop_before(struct host *, uint64_t index);
/* Return true if old files may be needed for a repair. */
bool snapshot_awaits_repair(const struct host *);
/* Let the scrub check all snapshots soon, because one may be damaged. */
void snapshot_check_all(struct host *);
/* Move a damaged snapshot to quarantine/, and take a new one. */
void snapshot_replace_damaged(struct host *, const char *path);
/*
 * Delete an old file in snap/ that is not a kept snapshot.  A disk error can
 * leave one behind.  The caller repeats this call until the file is gone.
 */
void snapshot_drop_stray(struct host *, const char *path);
/* Submit a job that looks for kept snapshots whose files were deleted. */
void snapshot_find_lost(struct host *);
/* Forget the snapshots that this job has found, and return their number. */
unsigned snapshot_replace_lost(struct host *, struct job *);
/*
 * Add a file to the list of kept snapshots, which is sorted newest first.  If
 * there are too many, delete the oldest one.
 */
void snapshot_add(struct host *, const struct snap_held *);
/*
 * Return true if a failed snapshot is being retried.  Other writes should not
 * use up free space during the retry, because a full disk may have caused the
 * failure.
 */
bool snapshot_retry_runs(const struct host *);
/*
 * Make room for another attempt to write or receive a snapshot.  Delete
 * obsolete snapshots, and shrink the archive by `bytes`.
 */
void snapshot_make_room(struct host *, uint64_t bytes);
/* Submit a job that moves or deletes a file.  Return false if out of memory. */
bool snapshot_submit_drop(struct host *, enum job_kind, const char *path);
void snapshot_drop_done(struct host *, const struct job *);
/*
 * The state that is loaded from a snapshot.  To fill in this struct, pass
 * snapshot_read_state() to snap_load_once(), with the struct as ctx.
 */
struct snap_state {
	const struct fsm_ops *ops;
	struct fsm *fsm;
	struct config_entry config;
	struct snap_meta meta;
};
int snapshot_read_state(void *ctx, struct snap_reader *);
/*
 * Allocate a snap_state with an empty state machine.  Return NULL if out of
 * memory.
 */
struct snap_state *snapshot_state_new(const struct host *);
void snapshot_state_free(void *into); /* also frees the state, if any */
/* Install a loaded state.  Return false if this server does not need it. */
bool snapshot_install(struct host *, struct snap_state *);

/* Log the result of snap_quarantine(). */
void snapshot_log_quarantine(struct host *, const char *path, int error);

/* ---- snapshot_boot.c ---------------------------------------------------- */

/* Load the newest valid snapshot.  Call this before the log is read. */
int snapshot_boot_load(struct host *, struct errtext *);
/*
 * Check whether the log continues where the loaded snapshot ends.  Call this
 * after reading the log.  If the check fails, set *reset to true: the core then
 * starts with an empty log and the snapshot's configuration.  In struct
 * raft_boot, always set `first` and `prev_term`, and set `damaged` if a
 * snapshot is missing.
 */
int snapshot_boot_match(struct host *, const struct config_at *,
    const struct raft_run *, uint32_t runs, bool *reset, struct raft_boot *,
    struct errtext *);

/* ---- replay_history.c --------------------------------------------------- */

/* Count a record while the start reads the log. */
void history_count_record(struct host *, const struct record *);
/* Call this after erase_open().  It can replace h->fsm. */
int history_replay(struct host *, struct errtext *);

/* ---- snapshot_send.c ---------------------------------------------------- */

void snapshot_send_turn(struct host *);
void snapshot_send_start(struct host *, uint64_t peer);
void snapshot_receive_chunk(struct host *, const struct chunk *, uint64_t peer,
    struct blob *, bool wanted);
/*
 * Verify and load a snapshot that has arrived completely.  The memory suffices
 * for two states, and a running snapshot can keep a third.  The load therefore
 * waits for its end, and no snapshot begins until the load has ended.
 */
void snapshot_load_received(struct host *);
void snapshot_send_ack(struct host *, const struct chunk_ack *, uint64_t peer);
void snapshot_job_done(struct host *, struct job *);
struct transfers snapshot_transfers(const struct host *);
/*
 * Append the key "snapshot" with the progress of the transfer to this peer.
 * The value is nil if there is no transfer.
 */
void snapshot_send_put(const struct host *, struct mp_buf *, uint64_t peer);
/*
 * Append the key "receiving" with the progress of the transfer from the leader.
 * The value is nil if there is no transfer.
 */
void snapshot_receive_put(const struct host *, struct mp_buf *);

/* ---- snapshot_download.c ------------------------------------------------ */

void snapshot_download_request(struct host *, struct request *);
void snapshot_download_done(struct host *, struct job *);
/*
 * Decode the options of the methods `snapshot` and `compact`.  Return false if
 * the options are invalid.
 */
bool snapshot_download_options(struct mp_span params, bool *newest);
/* Append the answer of these methods, which describes the newest snapshot. */
void snapshot_answer(struct host *, struct mp_buf *);

#endif
