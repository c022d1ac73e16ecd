/*
 * disk_pressure.h - handle a full or slow disk.  This header is private to
 * raftd/host.
 *
 * Full disk: The log reports a shortage of space before all space is used up
 * (wal.h).  From then on the server accepts no entries.  Clients get NOSPACE,
 * and an APPEND message from the leader is treated as a heartbeat.  The
 * remaining space is reserved for the hard state, so that the server can still
 * vote.
 *
 * As an exception, a server still accepts a few entries from a leader if they
 * certainly fit.  The exception is needed because the disks of several servers
 * often fill up together.  A new leader cannot commit its first entry until a
 * majority has stored all preceding entries.  The last part of the space is
 * reserved for APPEND messages that end with this first entry, because the
 * leader cannot serve reads until the entry is committed.
 *
 * A stream group frees space only after more entries: a command that deletes
 * records, and copies of the remaining old records.  Its disk therefore counts
 * as full while a reserve is still free, see pressure_reserve().
 *
 * A leader with a full disk hands over to a voter with space (yield_disk.c).
 * Each server reports to the others whether it has space.  Writes that failed
 * for lack of space wait in their original order until a periodic check finds
 * free space.
 *
 * Slow disk: If the oldest incomplete write is older than half an election
 * timeout, a leader transfers its leadership to a voter that writes much
 * faster.  If the write is older than a whole timeout, the leader steps down
 * for such a voter.  If no voter is faster, the leader stays and serves slowly.
 * It then steps down only if its disk hangs, see pressure_hang_ns().  Otherwise
 * a server that cannot write would prevent the election of a working server.
 *
 * Watches: A follower ends its watches and long polls if it has applied nothing
 * for pressure_hang_ns() while its disk was stalled or full.  It cannot tell
 * whether it misses changes, because heartbeats commit only the entries that it
 * has acknowledged.
 *
 * Limits: Normally at most JOB_JOBS_MAX / 2 jobs are queued in storage.  At
 * that limit, new records accumulate in the next write job.  The server accepts
 * no entries while JOB_JOBS_MAX jobs or JOB_BYTES_MAX bytes are queued.
 */
#ifndef RAFTD_HOST_DISK_DISK_PRESSURE_H
#define RAFTD_HOST_DISK_DISK_PRESSURE_H

#include "raftd/host/base/base.h"

/*
 * A write is much slower than another one if it takes this many times as long.
 * Equal disks differ by a factor of two, because a write may first have to wait
 * for the previous sync.
 */
#define PRESSURE_SLOWER_FACTOR 4

/*
 * Handle a completed write.  Return true if the write failed for lack of space
 * and will be retried.
 */
bool pressure_write_done(struct host *, struct job *);
/*
 * Handle the result of a JOB_RETRY.  Any error other than lack of space stops
 * the server.
 */
void pressure_retry_done(struct host *, const struct job *);
/*
 * Return true if shutdown can proceed: either all writes were submitted, or a
 * full disk blocks them.
 */
bool pressure_drained(const struct host *);

/*
 * Return true if a follower must forward its reads, because its full or stalled
 * disk may keep it from accepting entries.
 */
bool pressure_forwards_reads(const struct host *);

void pressure_turn(struct host *);
uint64_t pressure_deadline(const struct host *);
/* Return the age of the oldest incomplete write, or 0. */
uint64_t pressure_write_age(const struct host *);
/*
 * Return the age of a write at which a leader steps down even if no voter is
 * known to be faster.  Voters that catch up need the leader's disk, so they
 * cannot show their speed while that disk hangs.
 */
uint64_t pressure_hang_ns(const struct host *);

/* Record whether a peer has space. */
void pressure_set_peer(struct host *, uint64_t peer, bool full);
/* Return the state of the disk: "ok", "full", "stalled" or "damaged". */
const char *pressure_disk_state(const struct host *);
/*
 * Return a job of kind JOB_RETRY, or NULL if out of memory.  If deleting the
 * oldest entries could free space, the job contains the records that set the
 * log's new first index.
 */
struct job *cut_when_full(struct host *);

#endif
