/*
 * retain_log.h - keep old entries of a stream group.
 *
 * A stream group stores its records only in the log
 * (raftd/fsm/stream/stream.h).  The group therefore keeps entries that other
 * groups would delete after a snapshot.
 *
 * The Raft core sees a log that begins after an index called the base.  The
 * base is 0 or the last index of an old snapshot.  Followers that lag can get
 * all entries after the base.  At startup, the server reads only the directory
 * wal/, which contains the entries after records_state.log_from.  That index is
 * the end of a recent snapshot.  Older segments are in the archive
 * (raftwal/archive/stream_log.h).
 *
 * The base advances to a later snapshot when the state machine needs no entry
 * before that snapshot.  Snapshots of a stream group are small, so the server
 * keeps several snapshots, spread across the log, as future bases.  The new
 * base is saved before files are deleted.  On a full disk, the log can also
 * begin between two snapshots, see release_base.h.
 *
 * A replica is complete if it has all entries that its state needs, and a
 * snapshot before the first of them.  Only such a snapshot may be saved, or
 * sent while the group can commit.  A replica that lacks either reports an
 * index (replica_report.h), and the leader copies all records before that index
 * to the end of the log (copy_forward.h).  The state then needs only entries
 * after a snapshot that the replica has.  This repair only appends to the log.
 * It also moves the base past a damaged entry that no member can supply.
 */
#ifndef RAFTD_HOST_RECORDS_RETAIN_LOG_H
#define RAFTD_HOST_RECORDS_RETAIN_LOG_H

#include "raftd/host/base/base.h"

/* time between two searches for a base */
#define RETAIN_CHECK_NS UINT64_C(5000000000)

/* Open the archive for old segments.  Call this before the log is opened. */
int retain_open(struct host *, struct errtext *);
/*
 * Make the Raft core's log begin after the base, the last index that is no
 * longer kept.  `reset` means that the content of wal/ was replaced.  The
 * caller must free *runs.
 */
int retain_init_core(struct host *, bool reset, struct raft_boot *,
    struct raft_run **runs, struct errtext *);
/* Make wal/ begin after the snapshot at this index. */
void retain_archive_to(struct host *, uint64_t index);
/*
 * Return true if files of the archive may be missing.  This reads only their
 * names and the oldest one.  Call it before storage starts.
 */
bool retain_lacks_segments(const struct host *);
/* Return the oldest snapshot that the log continues, or NULL. */
const struct snap_held *retain_find_oldest(const struct host *);
/*
 * Return the snapshot to send when a peer needs entries that this server has
 * deleted.  Return NULL if the state needs an entry that precedes the end of
 * every snapshot.
 */
const struct snap_held *retain_find_base(const struct host *);
/* Return the newest snapshot up to this index that can become the base. */
const struct snap_held *retain_find_next_base(
    const struct host *, uint64_t index_max);
/*
 * Return the index before which the records must be copied, so that the base
 * can advance again.  `needs` is the first entry that the state needs.
 */
uint64_t retain_next_stop(const struct host *, uint64_t needs);
/* Return the term of an entry, even before the base, or 0 if it is unknown. */
uint64_t retain_term_at(const struct host *, uint64_t index);

#endif
