/*
 * log_scans.h - queries that read the log: struct fsm_log_ops.
 *
 * The state machine determines which entries to read.  Recent entries are in
 * memory.  Older entries are read from disk in pieces.  In both places, an
 * index leads to the entries of the partition (recent_index.h,
 * raftwal/archive/index_reader.h).  If the index on disk fails, the scan reads
 * the next piece of the log without it.  A query that waits for records becomes
 * a long poll.
 *
 * While new entries arrive, scans of the disk run in short steps and get only a
 * tenth of the time.  Scans in memory have no such limit, because the consumers
 * that follow a partition must keep up with its writers.
 *
 * Scans that begin on disk and scans that begin in memory each have their own
 * SCANS_KIND_MAX slots, so neither kind waits for the other.  Further queries
 * wait in a fair queue for their kind.  After half of its time limit, a query
 * is answered as soon as it has records.
 */
#ifndef RAFTD_HOST_RECORDS_READS_LOG_SCANS_H
#define RAFTD_HOST_RECORDS_READS_LOG_SCANS_H

#include "raftd/host/base/base.h"

#define SCANS_KIND_MAX 32
#define SCANS_MAX (2 * SCANS_KIND_MAX)
/* Reads from disk at a time.  More would leave no jobs for writes. */
#define SCANS_READS_MAX (CLIENT_JOBS_MAX / 2)
#define SCANS_READ_LEN (1u << 20) /* bytes per read from disk */
/* bytes per read while a scan is before the offset that the query wants */
#define SCANS_SKIP_LEN (128u << 10)
#define SCANS_TURN_BYTES (4u << 20) /* bytes of entries scanned in one turn */
/* bytes of entries scanned in one turn while new entries arrive */
#define SCANS_BUSY_BYTES (256u << 10)
/* the log counts as busy for this long after each new entry */
#define SCANS_BUSY_NS UINT64_C(20000000)
/* while new entries arrive, scans get 1/10 of the time */
#define SCANS_BUSY_DIVISOR 10
#define SCANS_WAIT_MAX_MS (60u * 1000) /* longest wait for records */

struct scans *scans_new(void);	 /* NULL if out of memory */
void scans_free(struct scans *); /* accepts NULL */

/*
 * scans_is_query() returns true if a request is a query that reads the log.
 * scans_begin() starts a query that is ready.  If too many scans of its kind
 * are running, it returns the queue in which the query must wait, or else NULL.
 */
bool scans_is_query(const struct host *, const struct request *);
struct fair_queue *scans_begin(struct host *, struct request *);
/* Return the queries that wait for a slot of one kind. */
const struct fair_queue *scans_get_waiting(const struct host *, bool is_old);
/* Return the same queue if it is not empty and a slot is free, or else NULL. */
struct fair_queue *scans_get_due(struct host *, bool is_old);
/*
 * Start a waiting query if records have arrived or if `over` is true.  `over`
 * means that the query's timeout has expired.
 */
void scans_check_poll(struct host *, struct request *, bool over);
/* Continue all scans.  Return true if there is more to do immediately. */
bool scans_turn(struct host *);
/*
 * Return the time (mono_ns) at which the scans need the next turn.
 */
uint64_t scans_deadline(const struct host *);
/* Return true if a JOB_READ for a client belongs to a scan. */
bool scans_is_read(struct host *, const struct job *);
void scans_read_done(struct host *, struct job *);
/* Take the index of a complete segment from a write job, and store it. */
void scans_store_index(struct host *, struct job *write);

#endif
