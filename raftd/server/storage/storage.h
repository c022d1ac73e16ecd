/*
 * storage.h - run the storage jobs of the host: on a separate storage thread,
 * or on the event thread if that is cheaper than waking the storage thread and
 * being woken by it.
 *
 * The server keeps running even if the event thread blocks on a hung disk.  If
 * jobs on the event thread take longer than STORAGE_PATIENCE_NS, the two
 * threads swap roles: the storage thread takes over the event loop, and the
 * blocked thread becomes the storage thread.  (Go's scheduler does the same
 * with a thread that stays in a system call.)
 *
 * In one turn of the event loop, the event thread submits any number of jobs.
 * storage_kick() passes them to the storage thread together, with at most one
 * wake-up.  The storage thread runs all waiting jobs in one job_run(), with one
 * write and one sync.  Then it returns the jobs together, with at most one
 * wake-up.  When the storage thread becomes idle, it appends a mark to the log
 * to record that the last batch is synced.
 *
 * A third thread, the helper, does work that would delay writes.  It prepares
 * the next log segment, and runs jobs that do not use the log (job_is_apart),
 * such as writing a piece of a snapshot.  While it prepares a segment, reads of
 * old entries get up to half of its time, and long jobs wait.
 *
 * Invariants: jobs that use the log are returned in the order of submission.
 * Only one thread at a time uses the log, and sets `busy` while it does.
 *
 * Limits: the host submits at most JOB_JOBS_MAX jobs.
 */
#ifndef RAFTD_SERVER_STORAGE_STORAGE_H
#define RAFTD_SERVER_STORAGE_STORAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/log/job.h"
#include "raftd/server/conf/conf.h"

/*
 * With the setting `storage = auto`, the event thread does a write itself if
 * the batch has at most this many bytes and no other job is pending.
 */
#define STORAGE_INLINE_BYTES_MAX 16384
/*
 * The event thread writes a batch itself only if the last write took no longer
 * than this.
 */
#define STORAGE_INLINE_NS_MAX 2000000
/*
 * If the event thread is blocked for this time, the storage thread replaces it.
 * The takeover can take up to twice this time, because the storage thread
 * checks only periodically.
 */
#define STORAGE_PATIENCE_NS 5000000

struct event_base;
struct storage;

struct storage_stat {
	uint64_t jobs, runs; /* number of jobs, and of calls of job_run() */
	uint64_t in_place;   /* job_run() calls made on the event thread */
	uint64_t wakes_thread, wakes_event;
	uint64_t replaced; /* how often the threads swapped roles */
	uint64_t marks, prepares;
	bool has_measured; /* within the last second */
	/* Values of the last measurement; 0: not measured yet.
	 * storage_measure() starts a measurement, and the helper repeats it
	 * while the log grows. */
	/* used space, in bytes */
	uint64_t wal_bytes, snap_bytes, archive_bytes;
	uint64_t free_bytes, disk_bytes;
	/* the same for the archive if it is on another disk, otherwise 0 */
	uint64_t archive_free_bytes, archive_disk_bytes;
	/* For copies of groups: DIR/groups if it exists, else DIR.  Only a
	 * whole measurement changes these, so they fit together. */
	struct {
		uint64_t free_bytes, disk_bytes, wal_bytes;
		/* as in struct host_disk */
		uint64_t largest_bytes;
		bool has_empty_archive;
	} copies;
};

/*
 * Create the storage.  It accepts jobs immediately, and calls done_cb() to
 * return each job.  `dir` is the data directory, and the string must stay
 * valid.
 *
 * Until storage_free(), the caller's thread blocks signals, and a separate
 * thread receives them.  Signals therefore work even if the disk hangs.
 */
int storage_new(struct event_base *, const char *dir, enum conf_storage,
    void (*done_cb)(struct job *, void *ctx), void *ctx, struct storage **);
/* Start running jobs.  The log must be open. */
int storage_start(struct storage *, struct wal *);
void storage_submit(struct storage *, struct job *);
/*
 * Decide which thread runs the submitted jobs.  Either pass them to the storage
 * thread and return false, or leave them to the event thread and return true.
 *
 * In the second case, the caller must first send the messages that other
 * servers wait for, and then call storage_run_inline().  `quiet` means that the
 * request rate is low, so running jobs on the event thread delays few requests.
 */
bool storage_kick(struct storage *, bool quiet);
enum storage_result {
	STORAGE_DONE, /* the jobs ran and were passed to done_cb */
	/* the log is in use, so the storage thread will run the jobs */
	STORAGE_LATER,
	STORAGE_REPLACED, /* this thread is no longer the event thread */
};
enum storage_result storage_run_inline(struct storage *);
/*
 * Run the event loop by calling serve() on the thread that is currently the
 * event thread.  serve() must return true when the server has stopped.  If
 * storage_run_inline() returns STORAGE_REPLACED, serve() must return false
 * immediately.  storage_serve() itself returns when the server has stopped, and
 * always on the thread that called it.
 */
void storage_serve(struct storage *, bool (*serve)(void *ctx), void *ctx);
/* Return the number of jobs that were submitted and not returned. */
uint64_t storage_open_jobs(const struct storage *);
void storage_stat(struct storage *, struct storage_stat *);
/*
 * Ask the helper thread to measure the used and the free space.  The caller
 * does not wait for the result, because the file system may hang.
 */
void storage_measure(struct storage *);
/* Call storage_measure(), unless a slow measurement has just ended. */
void storage_measure_if_rested(struct storage *);
/*
 * Finish the jobs that were already passed to a thread, and wait until the
 * threads exit.  Then return all jobs, including those that never ran.  The
 * argument can be NULL.
 */
void storage_free(struct storage *);

#endif
