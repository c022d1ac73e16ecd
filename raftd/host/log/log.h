/*
 * log.h - write records to the log, submit storage jobs, and check that the log
 * has room.  job.h describes the jobs.
 */
#ifndef RAFTD_HOST_LOG_LOG_H
#define RAFTD_HOST_LOG_LOG_H

#include "raftd/host/base/base.h"

/* Do not start a read for a client while storage has this many jobs. */
#define CLIENT_JOBS_MAX (JOB_JOBS_MAX / 2)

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

/* log_records.c */
/* Write a record to the log.  Its payload is copied. */
void records_put(struct host *, struct record *);
/* Do the same, but leave it to the next start to read an entry. */
void records_write(struct host *, struct record *);
void records_put_number(
    struct host *, enum record_kind, uint64_t term, uint64_t number);
/* Write the commit index to the log, unless the log already has it. */
void records_put_commit(struct host *);
/* Write the persistent fields of a peer to the log. */
void records_put_peer(struct host *, const struct peer *);
/* Update host->st if the core has changed. */
void core_refresh_status(struct host *);

/* log_space.c */
/*
 * Return true if there is room for entries of this many bytes.  `leads` means
 * that the last entry is a new leader's first entry, which may use reserved
 * space.
 */
bool host_has_entry_space(const struct host *, uint64_t bytes, bool leads);
/*
 * Return true if the disk of server `peer` is full.  `peer` can also be the ID
 * of this server.
 */
bool host_disk_is_full(const struct host *, uint64_t peer);
/*
 * Return the highest index at which the member's log matches this leader's log.
 * If the member is unreachable, return the last index that it acknowledged in
 * this term.  If it has acknowledged nothing, return 0, so that the whole log
 * counts as lag.
 */
uint64_t members_match(const struct host *, uint64_t id);
/*
 * Get the bytes that copies of other groups may take on the disk of a member of
 * group 1.  Return false if they are unknown.
 */
bool host_get_room(const struct host *, uint64_t peer, uint64_t *room);
/*
 * Return true if the log must not grow, because the snapshot that is being
 * written needs the remaining disk space.
 */
bool snapshot_blocks_log(const struct host *);
/*
 * Return whether the leader may propose entries.  GATE_WAIT means that a
 * leadership transfer is in progress.
 */
enum write_gate { GATE_OPEN, GATE_WAIT, GATE_CLOSED };
enum write_gate pressure_write_gate(const struct host *);

#endif
