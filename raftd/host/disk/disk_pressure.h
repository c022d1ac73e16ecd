/*
 * disk_pressure.h - handle a full or slow disk.  Only for the files of
 * raftd/host, like host_internal.h.
 *
 * Full disk: The log reports the shortage while it still has some space
 * (wal.h).  From then on the server accepts no entries.  Clients get NOSPACE,
 * and an append from the leader is treated as a heartbeat.  The remaining space
 * is for the hard state, so that the server can still vote.
 *
 * As an exception, a server still accepts a few entries from a leader if they
 * certainly fit.  Disks often fill at the same time, and a new leader can only
 * commit its first entry if a majority accepts all entries before it.  The last
 * part of the space is reserved for appends that end with the first entry of a
 * new leader.  Without that entry no read is possible.
 *
 * A leader transfers its leadership to a voter that has space.  Each server
 * reports to the others whether it has space.  Writes that found no space wait
 * in their original order, until a regular check finds space.
 *
 * Slow disk: If the oldest incomplete write is older than half an election
 * timeout, a leader transfers its leadership.  If the write is older than a
 * whole timeout, the leader steps down.  A server that cannot write must not
 * prevent the election of a server that can.
 *
 * Limits: In a normal turn, storage has at most JOB_JOBS_MAX / 2 jobs, and the
 * next write collects all further records.  The server accepts no entries while
 * storage has JOB_JOBS_MAX jobs or JOB_BYTES_MAX bytes.
 */
#ifndef RAFTD_HOST_DISK_DISK_PRESSURE_H
#define RAFTD_HOST_DISK_DISK_PRESSURE_H

#include "raftd/host/host_internal.h"

/*
 * Handle a completed write.  Return true if the write found no space, and will
 * be repeated later.
 */
bool pressure_write_done(struct host *, struct job *);
/* Handle the result of a JOB_RETRY.  A final error stops the server. */
void pressure_retry_done(struct host *, const struct job *);
/*
 * Return true if a server that stops need not wait for writes, because no write
 * is left, or because there is no space.
 */
bool pressure_drained(const struct host *);

void pressure_turn(struct host *);
uint64_t pressure_deadline(const struct host *);

/* Record whether a peer has space. */
void pressure_set_peer(struct host *, uint64_t peer, bool full);
/*
 * Return whether the leader may propose entries.  GATE_WAIT: its leadership is
 * being transferred.
 */
enum write_gate { GATE_OPEN, GATE_WAIT, GATE_CLOSED };
enum write_gate pressure_write_gate(const struct host *);
/* Return the state of the disk: "ok", "full", "stalled" or "damaged". */
const char *pressure_disk_state(const struct host *);

#endif
