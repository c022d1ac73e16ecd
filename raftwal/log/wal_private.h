/*
 * wal_private.h - the state of an open log, shared by the files of raftwal/.
 */
#ifndef RAFTWAL_LOG_WAL_PRIVATE_H
#define RAFTWAL_LOG_WAL_PRIVATE_H

#include <errno.h>
#include <stdatomic.h>

#include "raftwal/log/log_groups.h"
#include "raftwal/log/scan.h"
#include "raftwal/log/wal.h"

#define PREPARE_PATH "wal/prepare.tmp"
#define READERS 4 /* files kept open for reading */

struct reader {
	uint64_t number; /* number of the segment; 0: unused */
	struct disk_file *file;
};

/*
 * All that wal_prepare_step() changes, possibly in another thread.  The
 * compiler reads neighbouring flags with one load, so these fields must not
 * share a word with the other fields of the log.
 */
struct next_segment {
	struct disk_file *file; /* the file that is being filled, or NULL */
	uint64_t filled;	/* size of the file so far */
	uint64_t size;		/* final size of the file */
	uint64_t nonce;		/* nonce for its header */
	uint32_t step_len;	/* zeroes per wal_prepare_step() */
	int more;		/* result of the last step */
	/* the last attempt to delete the temporary segment failed */
	bool remove_failed;
	bool cannot_grow; /* there was no space for a larger segment */
	bool allocates;	  /* the log is busy, so write no zeroes */
};

#define ENDS_MAX 256

struct wal {
	struct disk disk;
	struct wal_options opt;
	struct groups groups;
	bool any_damaged;
	/* error of a failed write or sync; all later calls return it */
	int error;

	/* position of the next batch */
	/* opened with DISK_DIRECT; NULL if read_only */
	struct disk_file *file;
	uint64_t number, nonce, size, offset;
	uint64_t number_first;
	struct wal_stat stat_before; /* `stat` when this segment was opened */
	uint64_t sync_len; /* average in the previous segment; 0: unknown */
	/* ends of the last segments, by number modulo ENDS_MAX; 0: unknown */
	uint64_t ends[ENDS_MAX];
	uint64_t sequence, synced, state;
	uint64_t admission; /* count of calls to check_batch() */
	uint32_t chain;
	bool dirty; /* written since the last sync */
	bool last_is_mark;
	/* State after a write or a sync has failed with -ENOSPC: see
	 * segment_redo(). */
	/* the segment's data before this offset is durable */
	uint64_t synced_offset;
	/* The kernel may have dropped the data after synced_offset. */
	bool unsynced_lost;
	/* length of the data that a failed write may have left at `offset` */
	uint64_t torn_len;

	/* the next segment */
	/* segment `number` + 1 exists, and is empty */
	bool next_ready;
	struct next_segment next;
	bool preparing;	      /* between wal_prepare_begin() and _end() */
	bool is_short;	      /* no space for the next segment */
	bool is_unconfirmed;  /* no write has seen is_short yet */
	bool is_full;	      /* a batch was refused for lack of space */
	uint64_t refused_len; /* length of that batch */

	uint8_t *buf; /* one batch, aligned to DISK_ALIGN */
	size_t buf_cap;
	uint8_t *window; /* buffer of wal_read() */
	struct reader readers[READERS];
	unsigned reader_next;
	struct wal_stat stat;
	_Atomic uint64_t growth;       /* see wal_growth() */
	_Atomic uint64_t segment_size; /* see wal_segment_size() */
};

/* Return true if an error means that the disk or the quota is full. */
static inline bool
is_nospace(int error)
{
	return error == -ENOSPC || error == -EDQUOT;
}

/* ---- segment.c --------------------------------------------------------- */

/*
 * Do one step of creating the next segment: allocate it or fill it with zeroes,
 * sync it, and rename it to its final name.  Return 1 if more steps are
 * necessary, 0 if the segment is complete, or an error.
 */
int segment_prepare(struct wal *);
/*
 * Repeat segment_prepare() until the segment is complete.  Return 0 or an
 * error.
 */
int segment_prepare_all(struct wal *);
/*
 * Prepare the next segment completely, and start to write to it.  The segment
 * then has at least `room` free bytes.  If `small` is set and there is no space
 * for a normal segment, use a segment of the minimum size.  -ENOSPC: nothing
 * has changed.
 */
int segment_advance(struct wal *, uint64_t room, bool small);
/*
 * Sync the current segment.  After -ENOSPC or -EDQUOT, segment_redo() can still
 * make the data durable.  Any other error is fatal.
 */
int segment_sync(struct wal *);
/*
 * Repair the end of the log after a write or a sync failed for lack of space.
 * Rewrite all batches that are not durable, overwrite the remains of a failed
 * write with zeroes, and sync.  Return 0 if the whole log is durable, or if
 * nothing had failed.
 */
int segment_redo(struct wal *);
/*
 * Open the segment in which the scan ended.  If there is no segment, do
 * nothing.
 */
int segment_resume(struct wal *, struct scan *);
/*
 * If the scan found a torn tail, copy the tail to quarantine/, then overwrite
 * the original with zeroes.
 */
int segment_cut(struct wal *, struct scan *);
/*
 * If the header of a segment is damaged, restore it from its valid copy.  Do
 * nothing if there is no such copy, if the file is unreadable, or if the disk
 * is full.  Any other error is fatal.  All batches must be synced already,
 * because this function ignores a sync that fails for lack of space.
 */
int segment_repair_header(struct wal *, uint64_t number);

/*
 * Return -EBADMSG if the log has no segment.  Create nothing, because the
 * directory may be the mount point of a volume that is not mounted yet.
 */
int segment_find(struct disk *, struct errtext *);

/* ---- read_entries.c ----------------------------------------------------- */

void readers_close(struct wal *);

#endif
