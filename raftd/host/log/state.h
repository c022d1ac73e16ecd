/*
 * state.h - the end of the log, the storage jobs, and the room on the disk.
 */
#ifndef RAFTD_HOST_LOG_STATE_H
#define RAFTD_HOST_LOG_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"
#include "raftd/host/log/job.h"

#define FSYNC_SAMPLES 256
/*
 * Number of writes whose start time is recorded.  Storage never has more writes
 * in progress than this.
 */
#define PRESSURE_WRITES_MAX (4 * JOB_JOBS_MAX)

struct sync_sample {
	uint64_t at_ns, took_ns;
};

/* The deletion of old log segments after a cut, one segment after the other. */
struct compaction {
	bool wanted;
	/* sequence number of the write that must complete before deletion */
	uint64_t seq;
	uint64_t asked_ns;     /* when the last deletion began */
	uint64_t left;	       /* segments still to delete */
	uint64_t cut_ns;       /* time of the last cut */
	uint64_t cut_every_ns; /* time between the last two cuts */
};

/* The writes that are in progress or wait for space. */
struct log_writes {
	/* writes that failed because the disk was full, in order */
	struct job_queue parked;
	unsigned parked_count;
	unsigned writes_out;
	uint64_t oldest; /* sequence number of the oldest unfinished write */
	uint64_t begun_ns[PRESSURE_WRITES_MAX];
};

#define ROOM_UNKNOWN UINT64_MAX /* as the room of a server */

struct log_space {
	/* free disk space and size of the log, from host_set_space() */
	uint64_t free_bytes, log_bytes; /* log_bytes 0: not known yet */
	bool is_unmeasured;		/* see host_set_unmeasured() */
	/* The records of a stream group end up on another disk, which has this
	 * much space left for new entries. */
	bool is_archive_apart;
	uint64_t archive_free;
	/* smallest size of the log since the last snapshot */
	uint64_t log_least;
	/* size limit for the log while a snapshot is written, or UINT64_MAX */
	uint64_t log_most;
	bool is_short;	 /* the log cannot grow */
	uint64_t last;	 /* last entry on disk when is_short was set */
	uint64_t room;	 /* if is_short: bytes left for entries */
	uint64_t unused; /* of the current segment, after the last write */
	/* attempts to transfer leadership since is_short was set */
	unsigned handovers;
	/* from host_set_disk() */
	struct host_disk disk; /* size 0: not measured yet */
	uint64_t copy_room;    /* for copies of other groups */
	/* For cleanings: the margin of copies, the size of one segment in it,
	 * and in group 1 the numbers of additional and of stream groups. */
	uint64_t margin, margin_segment;
	unsigned groups, stream_groups;
	/* of a copy whose archive is apart; otherwise 0 */
	uint64_t copy_margin;
	uint64_t cramped_ns;  /* since when it lacks that margin, or 0 */
	bool is_copy_stopped; /* this new replica stores nothing more */
	bool hides_shortage;  /* its log may yet move to the archive */
};

struct log_state {
	uint64_t last, last_term; /* last entry passed to storage */
	uint64_t commit_logged;	  /* last commit index written to the log */
	/* Time at which the commit index is written on its own, unless another
	 * write includes it first; 0: not set. */
	uint64_t commit_ns;
	bool damaged; /* the log is marked as damaged */
	/* The snapshot that precedes the log on disk is missing.  The server
	 * keeps the log until a leader sends a replacement, see
	 * snapshot_boot.c. */
	bool keeps_log;
	/* If keeps_log is set: the last index of the kept log, or 0 if that log
	 * is marked as damaged. */
	uint64_t kept_last;
	struct compaction compact;
	struct log_space space;

	/* Old segments and snapshots.  After the start, only storage uses this
	 * struct. */
	struct archive archive;
	struct wal_keeper keeper;
	bool archives;			   /* the archive could be opened */
	struct index_writer *index_writer; /* see job.h; can be NULL */

	/* job that collects the records for the next write, or NULL */
	struct job *next_write;
	struct job_queue stored; /* completed jobs that are not processed yet */
	struct job_queue idle;	 /* unused jobs, to be used again */
	uint64_t job_seq;	 /* number of the last submitted write */
	uint64_t stored_seq;	 /* number of the last completed write */
	unsigned jobs_out;	 /* jobs in storage */
	size_t bytes_out;	 /* bytes in unfinished storage jobs */
	/* a write or a probe has completed in this turn, see probe_disk.h */
	bool has_responded;
	bool is_probing;	  /* a JOB_PROBE is open */
	bool is_identity_unsaved; /* host->identity is newer than its file */
	struct log_writes writes;
	struct sync_sample sync[FSYNC_SAMPLES]; /* ring buffer */
	uint64_t sync_count;
	struct blob *arena;   /* memory for records */
	struct blob *scratch; /* memory for queries and received messages */
};

#endif
