/*
 * records.h - what a replica must keep, and whether it has it.
 *
 * A group of keys needs an entry only until a snapshot contains its effect.  A
 * stream group needs old entries, too (retain_log.h).  Only this folder knows
 * the difference.  It answers three questions for the rest of the host: which
 * snapshots and entries must stay, which snapshot may be saved or sent, and
 * whether the replica is complete (see also replica_report.h).  All functions
 * here work for both kinds of groups.
 */
#ifndef RAFTD_HOST_RECORDS_RECORDS_H
#define RAFTD_HOST_RECORDS_RECORDS_H

#include "raftd/host/base/base.h"

/* The last indexes of the snapshots that are being sent to peers. */
struct transfers {
	unsigned count;
	uint64_t index[SNAP_SENDS_MAX];
};

/* ---- what must stay ---------------------------------------------------- */

/*
 * Return true if a start should apply the log between the newest snapshot and
 * the one at position `i` again, to restore the history.  The position after
 * the last snapshot means the empty state.
 */
bool retain_has_history(const struct host *, unsigned i);
/* Set *i to the position of a snapshot to delete, or return false. */
bool retain_find_unneeded(
    const struct host *, const struct transfers *, unsigned *i);
/*
 * Return true if the oldest snapshot may be deleted for space, because there is
 * a gap between its end and the log.  The server could not start from it.
 */
bool retain_can_spare_oldest(const struct host *, const struct transfers *);
/*
 * Begin to cut the log after the newest snapshot, or after the one before it.
 * Return the last entry that the core may forget now, or 0.
 */
uint64_t retain_cut(struct host *, bool to_newest, const struct transfers *);
/* Do the same after the snapshot with this index. */
uint64_t retain_cut_to(struct host *, uint64_t index, const struct transfers *);
/*
 * Save a later base if possible, and return its index.  Otherwise return 0.
 * Call retain_base_moved() when the core has forgotten the entries up to there.
 */
uint64_t retain_save_next_base(struct host *, const struct transfers *);
void retain_base_moved(struct host *);
void retain_drop_done(struct host *, const struct job *);
/*
 * Write the record that defines where the log begins.  Then write new copies of
 * the records that must survive the deletion of older segments.  If the old log
 * was kept because its snapshot is missing (log_state.keeps_log), a call with
 * RECORD_RESET discards that log.
 */
void records_put_start(struct host *, enum record_kind);
/* Write the start of the log again, unless the log was never cut. */
void retain_repeat_start(struct host *);
/* Return true if a restored group needs an entry that only widens its gap. */
bool records_need_gap_entry(const struct host *);
/* Return the first entry that stays on disk when wal/ drops old segments. */
uint64_t retain_first_on_disk(const struct host *);
/* Make a JOB_READ use the archive if wal/ no longer has the entries. */
void retain_set_source(const struct host *, struct job *);

/* ---- the space that it needs ------------------------------------------- */

/*
 * Return the size to which the store limit applies.  Producers are exempt: only
 * the deletion of a topic could free their memory and end the refusals.
 */
uint64_t retain_limited_bytes(const struct host *);
/* Return the free space below which the disk counts as full. */
uint64_t pressure_reserve(const struct host *);
/* Return the free space of the disk on which new entries end up. */
uint64_t retain_free_bytes(const struct host *);
/* Return true if this many more bytes would use the reserve of a disk. */
bool retain_lacks_reserve(const struct host *, uint64_t bytes);
/* Move segments again that may not have fit on the disk of the archive. */
void retain_resume_archiving(struct host *);
/* Return how many bytes of the log a new snapshot could free. */
uint64_t retain_freed_by_snapshot(const struct host *);
/* Lower the room for entries, because the log has failed to grow. */
void retain_correct_room(struct host *);
/* Return true if a command may use the reserve of a full disk. */
bool retain_makes_room(const struct host *, const struct request *);
/* Return true if such commands must wait: a full disk takes one write. */
bool retain_awaits_write(const struct host *);

/* ---- which snapshot may be saved or sent ------------------------------- */

/* Return true if a snapshot of the applied state may begin now. */
bool retain_may_save(const struct host *);
/* Return true if the next snapshot may wait, see snapshot_timing.h. */
bool retain_allows_pause(const struct host *);
/*
 * Return the snapshot for a peer, or NULL if the peer must wait.  `can_commit`
 * says that a majority can append entries without a snapshot.
 */
const struct snap_held *retain_choose_snapshot(
    const struct host *, bool can_commit);
/* Return true if waiting peers need a new snapshot. */
bool retain_needs_new_snapshot(const struct host *);
/* Return the snapshot with this ID if a peer may continue with it, or NULL. */
const struct snap_held *retain_find_resumable(
    const struct host *, const uint8_t *id);
/* Return true if a client's download should trigger a check of the files. */
bool retain_wants_check(const struct host *, const struct snap_held *);
/*
 * Prepare a snapshot with a former cluster ID at startup, and update `meta`.
 * Return 0 or -errno.
 */
int retain_adopt_former(struct host *, struct snap_held *,
    struct snap_meta *meta, struct errtext *);

/* ---- whether the replica is complete ----------------------------------- */

/* Look for missing data.  Call this when the state was loaded or replaced. */
void retain_check(struct host *);
/* Call this in each turn.  Return true if a repair needs a new snapshot. */
bool retain_watch_lack(struct host *);
/*
 * Count the old records as missing until the next retain_check().  Call this
 * before the core confirms a snapshot to the leader.
 */
void retain_expect_snapshot(struct host *, uint64_t index);
/* Record that a snapshot from the leader has replaced the log. */
void retain_set_snapshot(struct host *, const struct snap_meta *);
/* Return true if the state refers to entries before the start of the log. */
bool replica_lacks_old_records(const struct host *);
/* Return true if the replica has given up its base to free a full disk. */
bool replica_has_released_base(const struct host *);
/* Return true if files are damaged or missing, and not repaired yet. */
bool replica_is_damaged(const struct host *);
const char *replica_describe_damage(const struct host *);
/*
 * Schedule the repair of log damage that was found at startup.  When the server
 * has all entries again, it takes a snapshot, and deletes the log entries that
 * the snapshot contains.
 */
void repair_plan(struct host *);
/*
 * Start to repair the log.  Call this when reading the log has revealed damage.
 */
void repair_log(struct host *);
/*
 * Request a check of archived entries that could not be read.  A stream group
 * needs these entries, because they contain the records of its streams.
 */
void repair_archived(struct host *, uint64_t from, uint64_t to);
/* Start the repair that the error of a JOB_READ calls for, if any. */
void repair_failed_read(struct host *, const struct job *);
/* Check what must be kept of the damaged segments that have left wal/. */
void repair_check_cut(struct host *);
/* Record what a scrub found in the archive.  Return true if it found damage. */
bool repair_archive_checked(struct host *, const struct scrub_old *);
/*
 * Return the index before which the leader must copy all records, so that the
 * base can pass an entry that no member can supply.  Otherwise return 0.
 */
uint64_t repair_copy_goal(const struct host *);
/* Check the damaged segments again if the base has passed such an entry. */
void repair_base_moved(struct host *);

/* ---- serve_log.c ------------------------------------------------------- */

void serve_log_request(struct host *, struct request *);
void serve_log_done(struct host *, struct job *);

#endif
