/*
 * state.h - the snapshots and old entries that a replica keeps, and their
 * damage.
 */
#ifndef RAFTD_HOST_RECORDS_STATE_H
#define RAFTD_HOST_RECORDS_STATE_H

#include <assert.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/base/message.h"
#include "raftd/host/host.h"

#define SNAP_KEEP 2 /* snapshots to keep */
/* maximum number of kept snapshots, including those being sent */
#define SNAP_HELD_MAX 16
static_assert(SCRUB_SNAPSHOTS_MAX >= SNAP_HELD_MAX,
    "the scrub must check every snapshot");
/* snapshots to keep in a stream group, see retain_log.h */
#define SNAP_RETAINED_MAX 12
#define SNAP_SENDS_MAX 2 /* peers that get a snapshot at the same time */
/* Keep a snapshot for this long after a client has read a piece of it. */
#define SNAP_READ_KEEP_NS UINT64_C(30000000000)

struct snap_held {
	struct snap_file file;
	struct snap_sum sum;
	/* time when a client last read a piece of this snapshot */
	uint64_t read_ns;
	/* size of the log since the next older snapshot, or since its start */
	uint64_t log_bytes;
	/* taken before "raftwal recover" changed the cluster ID, so peers
	 * reject it */
	bool is_former;
};

/* State of damage.c. */
struct damage {
	uint64_t segment; /* last segment that may be damaged, or 0 */
	bool rolling;	  /* a job is starting a new segment */
	/* the damaged segments contain the entries after this index */
	uint64_t from;
	/* If damage in the log was found at startup, or its repair could not
	 * begin: index of the first entry of the log.  Otherwise 0. */
	uint64_t planned_from;
	/* The archive has damaged records that still need to be fetched from
	 * another member. */
	bool archive_damaged;
	uint64_t last_unreadable; /* the damage affects no later entry */
	uint64_t first_lost;	  /* see struct scrub_old */
	bool identity_damaged;	  /* the server could not start again */
	bool suspects_archive;	  /* the first turn must request a check */
};

/* State of watch_archive.c. */
struct archive_watch {
	bool is_searching;
	uint64_t next_ns;
	/* last archived entry at the previous search, and since when */
	uint64_t archived, archived_ns;
	/* first entry that the last search has missed, or 0, and since when */
	uint64_t suspect, suspect_ns;
	/* A check was requested.  If it finds nothing, it is not repeated. */
	bool is_reported;
};

/* State of retain_log.c: does this replica have all that it must keep? */
struct retained {
	struct replica_lack lack;
	/* The replica lacks data although it has caught up. */
	bool is_damaged;
	/* The base was missing on a full disk, where the replica cannot catch
	 * up to find out whether that is damage. */
	bool is_base_in_doubt;
	/* The state needs no entry before this index.  The value is updated
	 * only if something seems to be missing, and not before next_ns. */
	uint64_t needs, next_ns;
};

/* State of release_base.c. */
struct release {
	uint64_t next_ns; /* time of the next check */
	uint64_t asked;	  /* the last entry whose place was looked up */
	/* A log that begins with this entry needs fewer segments; or 0. */
	uint64_t first;
	bool is_active; /* the base is missing because it was released */
};

struct log_sizes; /* log_sizes.h */

/* State of erase_records.c. */
struct erase_room {
	bool wants_copies; /* this leader has records to copy for a cleaning */
	const struct log_sizes *sizes; /* of the copier */
	uint64_t asked_ns;	 /* a peer last needed the room; 0: never */
	uint64_t next_ns;	 /* time of the next update; 0: nobody asks */
	bool is_known;		 /* `spare` is valid */
	bool awaits_measurement; /* before a cleaning may begin */
	uint64_t spare;
	uint64_t fresh_ns; /* earlier reports may not include the last copy */
};

/* State of raftd/host/disk/search_deletions.c. */
struct deletion_search {
	uint64_t next, last; /* entries that remain; last 0: no search */
	uint64_t next_ns;
	bool is_reading;
};

/* State of fetch_entries.c.  Each scan (SCANS_MAX), the scrub and the copier
 * can have one fetch. */
#define FETCHES_MAX 34
struct fetch {
	uint32_t number; /* number of the fetch; 0: unused */
	uint64_t from, to;
	/* member that was asked, and the deadline for its answer */
	uint64_t peer, until_ns;
	host_entries_cb done;
	void *ctx;
	uint64_t id;
};

/* State of backup_holds.c. */
#define BACKUP_HOLDS_MAX 8
static_assert(SNAP_KEEP + BACKUP_HOLDS_MAX + 1 < SNAP_RETAINED_MAX,
    "some snapshot between the base and the newest ones must be free");
struct backup_hold {
	uint64_t id, index, until_ns;
};

/* What raftd/host/disk/erase_deleted.c has to do.  Times are wall-clock ms. */
struct erase_plan {
	/* Deletions for which no cleaning has begun: when the first one was
	 * noticed, or 0, and the last entry with their data. */
	uint64_t new_ms, new_last;
	/* The same for the cleaning that has begun, and when it began.  The
	 * entries after `end` are in later segments. */
	uint64_t begun_ms, last, end;
	uint64_t deleted_ms; /* when the first of its deletions was noticed */
};

enum erase_step {
	ERASE_WAIT,	/* for a time in the plan */
	ERASE_TICK,	/* for an entry at which idle sessions expire */
	ERASE_ROLL,	/* for a new segment */
	ERASE_SNAPSHOT, /* for a snapshot with the older segments */
	ERASE_LOCATE,	/* for the end of the last segment with deleted data */
	ERASE_CUT,	/* until the log begins after that segment */
	ERASE_COMPACT,	/* until the segments have left wal/ */
	ERASE_SWEEP,	/* until a job finds no old file */
};

struct erase {
	struct erase_plan plan, saved;
	enum erase_step step;
	uint64_t seen;	 /* last result of fsm_ops.last_deleted */
	uint64_t unseen; /* index of a snapshot that has replaced the log */
	uint64_t taken;	 /* plan.new_last when the new segment was requested */
	uint64_t end;	 /* last entry of the segments that the step is for */
	/* The replica needs an entry after this index, or 0.  In a stream
	 * group, the snapshot at this index must also become the base. */
	uint64_t base;
	uint64_t retry_ns, save_ns; /* earliest time after a failure */
	uint64_t seq;		    /* of the first write to the new segment */
	uint64_t warned_ms;
	/* An administrator has ordered the erasure of all deletions up to the
	 * entry `ordered`.  Their data is in the entries up to `urgent`, which
	 * is 0 when it is gone. */
	uint64_t ordered, urgent;
	/* From the last survey for that order, see struct fsm_trimmed. */
	uint64_t last_carried;
	bool had_trims, has_aborted;
	bool has_asked; /* for copies of its aborted records, for that order */
	bool has_replies; /* the snapshot of this step can have deleted data */
	bool is_sweeping; /* a job of the step ERASE_SWEEP is running */
	uint64_t swept;	  /* number of such jobs that have deleted something */
	bool is_costly;	  /* the cut waits until its copies are affordable */
	bool has_failed;  /* the last job of a step has failed */
	bool is_saving;
	uint64_t saved_snapshot; /* at the last save; UINT64_MAX: save again */
};

/* State of raftd/host/disk/return_memory.c. */
struct memory_use {
	uint64_t peak;	     /* bytes since the heap was trimmed */
	uint64_t checked_ms; /* wall-clock time of the last check */
	bool is_trimming;    /* the job has not ended yet */
};

struct copier; /* copy_forward.h */
struct scans;  /* log_scans.h */

struct records_state {
	struct snap_held held[SNAP_HELD_MAX]; /* newest first */
	unsigned count;			      /* used elements of `held` */
	struct damage damage;
	struct fetch fetch[FETCHES_MAX];
	unsigned fetch_count;	/* used elements of `fetch` */
	uint32_t fetches_total; /* number of fetches since the start */

	/* Only in stream groups, otherwise NULL: see retain_log.h and
	 * log_scans.h. */
	struct stream_log *stream_log;
	struct scans *scans;
	struct copier *copier;
	/* Only in stream groups: wal/ contains the entries after this index. */
	uint64_t log_from;
	struct retained retained;
	struct archive_watch archive_watch;
	struct release release;
	struct erase_room erase_room;
	struct deletion_search search;
	/* when retain_log.c last looked for a new base index of the log */
	uint64_t base_check_ns;
	bool base_awaits_disk;	   /* look again when the disk responds */
	uint64_t archive_retry_ns; /* see retain_resume_archiving() */
	struct backup_hold backup[BACKUP_HOLDS_MAX];
	struct erase erase;
	struct memory_use memory;
};

#endif
