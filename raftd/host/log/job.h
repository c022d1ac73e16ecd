/*
 * job.h - the jobs that the host submits to storage.
 *
 * The storage layer owns a job from job_submit() until host_stored() returns
 * the job to the host.  Jobs that access the log are completed in the order of
 * submission.  The other jobs (job_is_apart()) use a second queue, which is
 * also ordered and runs in parallel with the first.  raftd runs jobs on its
 * storage thread, and combines all waiting jobs into one write and one sync.
 * The simulator chooses when each job runs.  Both raftd and the simulator call
 * job_run().
 */
#ifndef RAFTD_HOST_LOG_JOB_H
#define RAFTD_HOST_LOG_JOB_H

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/uio.h>

#include "raftd/host/base/blob.h"
#include "raftwal/archive/index_build.h"
#include "raftwal/archive/index_reader.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/log/wal.h"
#include "raftwal/snapshot/archive.h"
#include "raftwal/snapshot/snapshot.h"

#define JOB_JOBS_MAX 64		  /* queued jobs */
#define JOB_BYTES_MAX (64u << 20) /* queued bytes, soft limit */
#define JOB_PIECES_MAX 64	  /* pieces of one job */
/* maximum size of one write, unless it has only one record */
#define JOB_WRITE_MAX (16u << 20)
/* upper bound for the size of one read of old entries for a peer */
#define JOB_READ_MAX (4u << 20)
#define JOB_DROP_MAX (16u << 20) /* bytes deleted from a file in one job */

enum job_kind {
	JOB_WRITE,   /* write records and make them durable */
	JOB_READ,    /* read old entries, for a peer or a client */
	JOB_COMPACT, /* delete segments that the log no longer needs */
	/* Check whether there is disk space for the log again.  If not, write
	 * the job's records to advance the first index of the log, and delete
	 * old segments to free space. */
	JOB_RETRY,
	JOB_ROLL,	 /* begin a new segment */
	JOB_SNAP_READ,	 /* read a piece of a snapshot */
	JOB_SNAP_WRITE,	 /* write a piece of a received snapshot */
	JOB_SNAP_FINISH, /* verify a received snapshot, load it, rename it */
	JOB_SNAP_DROP,	 /* delete a part of an unneeded snapshot */
	/* Move the file `path` to the archive, and set `last` to nonzero if the
	 * move needs another job.  If `path` is empty, delete `from` bytes of
	 * the archive instead, and set `last` to nonzero if anything was
	 * deleted. */
	JOB_ARCHIVE,
	JOB_RELEASE, /* free a large state machine (slow) */
	/* Delete archived segments that are no longer needed.  Result: `last`
	 * is not 0 if there may be more such segments.  If a log that begins
	 * with entry `from` would need no fewer segments, `from` becomes 0. */
	JOB_DROP_ARCHIVED,
	/* Like READ, but read only the entries with `key`.  `last` is the index
	 * up to which the result is complete, see index_reader_read(). */
	JOB_READ_KEY,
	JOB_STORE_INDEX, /* store the index `into` of a complete segment */
	/* Look for deleted files.  Set `from` to the first missing segment or
	 * to 0, `to` to nonzero if the identity is missing, and `last` to
	 * nonzero if the snapshot `path` is missing.  `path` can be empty. */
	JOB_FIND_DELETED,
	/* Look for missing segments with the archived entries [from..to].  Set
	 * these fields and the error like stream_log_find_missing(), and `last`
	 * to the number of segments. */
	JOB_FIND_MISSING,
	/* Prepare the file for the offered snapshot sum.id.  Set `path`, and
	 * set `last` to the bytes that the file already has.  If `from` is not
	 * 0 and a part of another snapshot exists, only describe that part in
	 * sum.id and `last`, and set `to` to nonzero. */
	JOB_SNAP_PREPARE,
	JOB_SNAP_DISCARD, /* delete a partial or stray snapshot in one step */
	/* Give an unneeded snapshot a temporary name, so that the next start
	 * removes it.  Change `path`, and set `last` to nonzero.  If the rename
	 * fails, delete the file. */
	JOB_SNAP_RETIRE,
	JOB_SNAP_QUARANTINE, /* move a damaged snapshot to quarantine/ */
	/* `out` has paths of SNAP_PATH_LEN bytes each.  Clear those that
	 * exist. */
	JOB_SNAP_FIND_LOST,
	JOB_PROBE,     /* wait until the file system accepts changes */
	JOB_SAVE_FILE, /* replace the small file `path` with `out` */
	/* Set `last` to the first entry of the segments after the one with
	 * entry `from`, or to 0. */
	JOB_FIND_NEXT_SEGMENT,
	/* Delete archived segments like DROP_ARCHIVED, if there is a
	 * `stream_log`.  If `request` is not 0, delete partly received
	 * snapshots.  Set `from` to nonzero if a file of a snapshot before that
	 * index still exists, and `path` to that file. */
	JOB_SWEEP,
};

struct job {
	STAILQ_ENTRY(job) link;
	enum job_kind kind;
	int error; /* result: 0 or -errno */
	/* WRITE: sequence number; a job for a peer: ID of the peer */
	uint64_t seq;
	uint64_t sync_ns;  /* result: duration of the sync; 0: not measured */
	uint64_t since_ns; /* WRITE, FIND_MISSING: time of the submission */
	uint32_t group;
	/* For WRITE: */
	int iovcnt;
	struct iovec iov[JOB_PIECES_MAX]; /* whole records */
	/* blobs that contain the bytes of iov */
	struct blob *blob[JOB_PIECES_MAX];
	size_t bytes;
	/* an earlier attempt to write this job found no space */
	bool again;
	bool written; /* the records of this job are in the log */
	/* result: no space for the next segment */
	bool is_short;
	/* result: if is_short is set, the bytes left for entries */
	uint64_t room;
	/* last entry of the log after this write */
	uint64_t index, term;
	uint64_t hard_term, hard_vote; /* hard state after this write */
	/*
	 * READ reads the entries `from`..`to`, and sets `last` to the last
	 * index that it read.
	 * COMPACT sets `from` to the first remaining segment, `to` to the
	 * number of segments still to be deleted, and `last` to nonzero if
	 * there is more to do.
	 * ROLL sets `last` to the segment that is now being written.  For an
	 * erasure, `to` is the last entry before it, see archive_keep_empty().
	 */
	uint64_t from, to, last;
	/* Buffer for the bytes that are read, owned by the host.  The job reads
	 * at most `cap` bytes, and enlarges the buffer only if a single entry
	 * does not fit. */
	struct blob *out;
	/* SNAP_*: the disk that contains the file `path`.  `from` is the offset
	 * in the file, and iov[0] contains the bytes to write. */
	struct disk *disk;
	/* COMPACT, ARCHIVE: the archive, or NULL */
	struct archive *archive;
	/* Archived segments, or NULL.  READ reads entries of `term` from them.
	 * DROP_ARCHIVED deletes the segments that have no entry after index
	 * `to`.  If this field is set, the job does not access the log, see
	 * job_is_apart(). */
	struct stream_log *stream_log;
	/* WRITE: indexes the entries of a stream group, or NULL.  If the write
	 * begins a segment, the job sets `into` to the index of the previous
	 * one. */
	struct index_writer *index_writer;
	struct index_reader *index_reader; /* READ_KEY, STORE_INDEX */
	uint64_t key;			   /* READ_KEY */
	/* READ_KEY: fail with -EMSGSIZE if the first entry is longer */
	size_t len_max;
	/* READ: ID of a client's request; 0: for a peer.  ROLL: 0 in a
	 * repair. */
	uint64_t request;
	char path[SNAP_PATH_LEN];
	/* SNAP_FINISH: the expected group, cluster, index and term.  The job
	 * overwrites this field with the snapshot's header, but omits the
	 * configuration. */
	struct snap_meta meta;
	/* SNAP_FINISH: the expected hash; result: hash and sizes */
	struct snap_sum sum;
	/*
	 * SNAP_FINISH: use() loads the state into the object `into`, which no
	 * other thread accesses meanwhile.  RELEASE: release() frees that
	 * object.  If `into` is not NULL in a completed job, the object still
	 * exists.
	 */
	snap_use use;
	void (*release)(void *into);
	void *into;
};
STAILQ_HEAD(job_queue, job);

/*
 * Return true if the job does not access the log.  Such jobs run one at a time,
 * in parallel with the log jobs, so that slow work such as freeing a large
 * state does not delay writes.  Short jobs that must not wait for such work
 * count as log jobs.
 */
static inline bool
job_is_apart(const struct job *j)
{
	switch (j->kind) {
	case JOB_SNAP_PREPARE:
	case JOB_SNAP_DISCARD:
	case JOB_SNAP_READ:
	case JOB_SNAP_WRITE:
	case JOB_SNAP_FINISH:
	case JOB_SNAP_DROP:
	case JOB_RELEASE:
	case JOB_SAVE_FILE:
	case JOB_SWEEP:
	case JOB_READ_KEY:
	case JOB_STORE_INDEX:
		return true;
	default:
		return j->stream_log != NULL;
	}
}

static inline bool
job_is_nospace(int error)
{
	return error == -ENOSPC || error == -EDQUOT;
}

/*
 * Run jobs[0..n) on the log, and set their results.  Consecutive writes become
 * one batch, and one sync covers all writes.
 *
 * If a write or the sync fails, all write jobs of this call get the error.  A
 * write that finds no space (-ENOSPC, -EDQUOT) is an exception: only this write
 * and the writes after it get the error.  All writes of later calls also fail,
 * until a JOB_RETRY succeeds.
 */
void job_run(struct wal *, struct job **jobs, size_t n);

#endif
