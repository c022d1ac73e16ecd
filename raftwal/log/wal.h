/*
 * wal.h - the write-ahead log of one server process.
 *
 * The log stores Raft entries, the hard state (term and vote) of each group,
 * and some information about peers.  All this data is stored as records (see
 * record.h), which are written in batches.  A batch contains the records of one
 * call of wal_write().  One write stores the whole batch, and one sync makes it
 * durable.  After a crash, a batch whose sync had not finished is either
 * complete or absent.
 *
 * The log is append-only.  If a new leader replaces the end of a group's log,
 * the old entries stay on disk.  A new entry hides every previously written
 * entry of its group whose index is the same or higher.
 *
 * Recovery must distinguish the effects of a crash from real damage.
 * raftwal(5) describes this in detail.  In short: disk space contains only
 * zeroes before it is used, so that after a crash each sector is either zero or
 * complete.  Each batch stores the sequence number of the newest batch known to
 * be synced.  No later batch records that the final batch was synced, so
 * wal_mark() appends an empty batch (a mark) for this purpose.  When wal_open()
 * finds an invalid batch, there are two cases:
 *
 * - Sectors are missing, and nothing proves that the batch was synced.  This is
 *   a torn tail, left by a crash.  wal_open() copies the tail to quarantine/
 *   and removes it from the log.
 * - The batch is proven to have been synced, or it contains sectors that
 *   changed after they were written.  This is damage.  wal_open() reports it
 *   and never shortens a group's log silently.  wal_open() also writes a damage
 *   note (RECORD_DAMAGE) to the log, so that every restart reports the damage
 *   until the group has its entries again.  To declare a group complete, the
 *   caller writes a RECORD_DAMAGE with payload 0.
 *
 * The log consists of files called segments.  A segment is filled with zeroes
 * before use, because a sync of merely allocated space takes twice as long: the
 * file system must also record that the space was written.  With large syncs,
 * the zeroes cost more than they save.  After a segment in which the log was
 * busy, the next one that is prepared is therefore only allocated.  The next
 * segment is prepared before it is needed.  The first two segments are small,
 * so that an idle group takes little space.  The size then doubles with each
 * segment, up to the configured size, as long as the disk has room for that.
 *
 * Btrfs, ZFS and thin volumes reserve space only during a write or a sync.  If
 * a write or a sync fails for lack of space, the log remains usable:
 * wal_retry() repeats all writes that are not known to be durable.
 *
 * On a full disk, the log must still be able to store hard state.  Entries
 * therefore cannot use the last part of a segment until the next segment is
 * ready.  wal_is_short() reports the lack of space early.  If the log refuses a
 * batch for lack of space, the batch has not been written.  All later batches
 * are refused, too, until wal_retry() finds space.
 *
 * Ownership: the log uses the caller's buffers only during the call.
 *
 * Threads: one thread calls wal_write(), wal_sync(), wal_mark(), wal_prepare()
 * and wal_read().  In raftd, this is the storage thread.
 *
 * Errors: functions return -errno.  After a write or a sync has failed for any
 * reason other than lack of space, the log accepts no more data.
 */
#ifndef RAFTWAL_LOG_WAL_H
#define RAFTWAL_LOG_WAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/record.h"

#define WAL_SEGMENT_SIZE_DEFAULT (16u * 1024 * 1024)
#define WAL_SEGMENT_SIZE_FIRST (1024u * 1024)
#define WAL_SEGMENT_SIZE_MIN (64u * 1024)
#define WAL_SEGMENT_SIZE_MAX (1u << 30)
/*
 * The end of each segment is reserved for records other than entries.  The
 * reserve is a quarter of the segment, but at most WAL_RESERVE_MAX bytes.
 */
#define WAL_RESERVE_MAX (1u << 20)
/* Average bytes per sync from which a log counts as busy. */
#define WAL_BUSY_SYNC_LEN (16u * 1024)
/*
 * The same with wal_options.prefers_latency.  A sync of allocated space takes
 * about as much longer as a disk needs for this many zeroes.
 */
#define WAL_LARGE_SYNC_LEN (64u * 1024)
/* limit for one batch */
#define WAL_BATCH_LEN_MAX (RECORD_PAYLOAD_MAX + 64u * 1024)

struct wal;

/* Callbacks that take over obsolete segments, for example to archive them. */
struct wal_keeper {
	void *ctx;
	/* Move a segment to another directory, durably.  If take() fails, the
	 * log deletes the segment, unless keeps_all is set.  The batches end at
	 * the offset `end`, which is 0 if unknown. */
	int (*take)(void *ctx, const char *path, uint64_t end);
	bool keeps_all;
	/* Free some space on a full disk.  Return false if nothing is left to
	 * delete. */
	bool (*yield)(void *ctx);
};

struct wal_options {
	/* 0: use the default size.  A segment is enlarged if a single batch
	 * exceeds segment_size. */
	uint32_t segment_size;
	/* size of the first segments, if less than segment_size; 0: default */
	uint32_t first_size;
	bool read_only;	 /* for tools: change nothing on disk */
	bool must_exist; /* fail with -EBADMSG if there is no segment */
	bool no_sync;	 /* --unsafe-no-fsync */
	/* Spend zeroes as long as they make the writers faster. */
	bool prefers_latency;
	/* Open the log even if terms and votes are lost.  The caller then
	 * writes new terms and votes for a new cluster. */
	bool accept_lost_state;
	/* written to each segment's header; 0 if read_only */
	uint64_t server_id;
	/* This number should be random.  The nonce prevents clients from
	 * sending payloads that look like a batch. */
	uint64_t nonce;
	/* wal_growth() also counts the existing log after this entry */
	uint64_t snapshot_index;
	const struct wal_keeper *keeper; /* NULL, or valid until wal_close() */
};

/* The state of one group after recovery. */
struct wal_group {
	uint32_t group;
	uint64_t term;	    /* from the hard state; 0: none was written */
	uint64_t vote;	    /* server id; 0: no vote */
	uint64_t first;	    /* first index in the log; 1 without compaction */
	uint64_t prev_term; /* of entry first - 1; 0: none or unknown */
	uint64_t last;	    /* last index; first - 1 if there is no entry */
	/* Durable entries are missing.  The caller must not use this log to
	 * vote. */
	bool damaged;
	/* highest index that the group is known to have had */
	uint64_t last_known;
};

struct wal_report {
	uint64_t segments, records, bytes;
	/* length of the torn tail, which stays in the log if read_only is
	 * set */
	uint64_t torn_bytes;
	/* number of problems for which wal_is_damage() is true */
	uint64_t damaged;
	/* set by wal_open(): number of problems that a leader has repaired */
	uint64_t repaired;
	char text[256]; /* the first problem; "" if none */
	/* set by wal_check(): lowest and highest index in any group, or 0 */
	uint64_t first, last;
};

/*
 * Open and recover the log in DIR/wal, and create it if it does not exist.
 * During the call, the callback receives each record that has not been replaced
 * by a later one.  The entries of a group arrive in index order.  The record is
 * valid only during the callback.  If the callback returns a value other than
 * 0, the recovery stops and wal_open() returns this value.  -EBADMSG: the log
 * cannot be used.  The errtext says why, and report->text describes the first
 * problem.  Unless read_only is set, a segment header with a valid copy is
 * repaired; the report still counts it as damage.
 */
typedef int (*wal_replay_cb)(const struct record *, void *ctx);
[[nodiscard]] int wal_open(struct disk *, const struct wal_options *,
    wal_replay_cb, void *ctx, struct wal **, struct wal_report *,
    struct errtext *);
void wal_close(struct wal *); /* writes a mark if all data is synced */

/*
 * Return the number of groups.  The second argument receives the address of an
 * array of the groups, sorted by group number.
 */
size_t wal_groups(const struct wal *, const struct wal_group **);
/* Return the state of a group, or NULL if the log does not contain it. */
const struct wal_group *wal_find_group(const struct wal *, uint32_t group);

/*
 * Write one batch.  Each iovec contains complete sealed records without gaps.
 * The batch is not durable before wal_sync().  -ENOSPC, -EDQUOT: the batch was
 * not written.  All later batches are refused until wal_retry() succeeds,
 * because they may depend on the refused batch.
 */
[[nodiscard]] int wal_write(struct wal *, const struct iovec *, int iovcnt);
/*
 * Write a batch even if earlier batches were refused for lack of space.  Its
 * records must not be entries, and must not depend on refused records.  The log
 * reserves space for such batches.
 */
[[nodiscard]] int wal_write_ahead(
    struct wal *, const struct iovec *, int iovcnt);
/*
 * Make all written batches durable.  -ENOSPC, -EDQUOT: the batches are not
 * discarded; a later wal_sync() or wal_retry() may still make them durable.
 */
[[nodiscard]] int wal_sync(struct wal *);
/*
 * Write a mark, which records that the last batch is synced.  Call this
 * function when the server is idle.  The function is fast because it does not
 * sync the mark.
 */
[[nodiscard]] int wal_mark(struct wal *);
/*
 * Do one small step to prepare the next segment.  Return 1 if more steps are
 * necessary, and 0 if the segment is ready.
 */
[[nodiscard]] int wal_prepare(struct wal *);
/*
 * Prepare the next segment while another thread writes to the log.
 * wal_prepare_begin() returns false if there is nothing to do.  Until
 * wal_prepare_end(), another thread may call wal_prepare_step().  Each call
 * does one small step, and returns true if more steps are necessary.  If
 * wal_needs_next() returns true for a write, the write must wait until the
 * current step is done.
 */
bool wal_prepare_begin(struct wal *);
bool wal_prepare_step(struct wal *);
void wal_prepare_end(struct wal *);
/*
 * Return true if a write of len bytes of records may need the next segment.
 * `len` is the total length of the batches, each rounded up to a multiple of
 * 4096 bytes.  wal_roll() and wal_retry() always need the next segment.
 */
bool wal_needs_next(const struct wal *, uint64_t len);
/*
 * Return true if there was no space for the next segment, or if a batch was
 * refused for lack of space.  If no write has met the shortage yet, the next
 * one checks the space again.
 */
bool wal_is_short(const struct wal *);
/*
 * Return the maximum length of a batch with entries.  This limit applies while
 * wal_is_short() is true, and includes the head of the batch.
 */
uint64_t wal_room(const struct wal *);
/*
 * Repeat failed writes, and prepare the whole next segment.  Return 0 if there
 * is enough space again.  A call that fails may temporarily use up all free
 * disk space.
 */
[[nodiscard]] int wal_retry(struct wal *);
/* Return the fatal error after which the log accepts no more data, or 0. */
[[nodiscard]] int wal_error(const struct wal *);

/*
 * Delete the oldest segment if no group needs it.  Deleting takes time, so each
 * call deletes one segment at most.  If *dropped is 1, call the function again.
 *
 * A group needs its last RECORD_START (or RECORD_RESET), all entries after the
 * index in that record, its last hard state, and all records that follow these.
 * Other records in earlier segments may be deleted.  If the caller still needs
 * them, it must write them again in the batch that contains the RECORD_START.
 * A damaged group, or a group without a RECORD_START, needs all segments.
 * After an error, the log is still intact.
 */
[[nodiscard]] int wal_compact(struct wal *, uint64_t *dropped);
/* Return the number of segments that wal_compact() can still delete. */
uint64_t wal_unneeded(const struct wal *);
/* Return the number of the oldest segment. */
uint64_t wal_first_segment(const struct wal *);
/* Return the number of the segment in use. */
uint64_t wal_last_segment(const struct wal *);
/*
 * Start a new segment, so that compaction can delete all earlier data.  Also
 * repair the headers of the segments, because compaction cannot remove damage
 * from the new segment.
 */
[[nodiscard]] int wal_roll(struct wal *);
/*
 * Return the first segment that was deleted from outside, or 0.
 * wal_roll() then still works, or returns -ENOENT if the data directory itself
 * was deleted.
 */
uint64_t wal_find_deleted(const struct wal *);

/*
 * Copy entries [from..to] of a group to buf, as sealed records without gaps.
 * Copy as many complete entries as fit, and set *last to the index of the last
 * copied entry.  -EMSGSIZE: not even the first entry fits; *len is set to the
 * size of this entry.  -ENOENT: the log does not contain, or no longer
 * contains, entry `from`.  -EBADMSG: the data on disk is damaged.
 */
[[nodiscard]] int wal_read(struct wal *, uint32_t group, uint64_t from,
    uint64_t to, uint8_t *buf, size_t cap, size_t *len, uint64_t *last);

/*
 * Return the disk space that the log has consumed since the entry
 * wal_options.snapshot_index.  This includes padding, marks, and the unused
 * ends of segments.  Deleting segments does not reduce the result.  Any thread
 * may call this function.
 */
uint64_t wal_growth(const struct wal *);
/*
 * Return the size to which the segments have grown so far.  Any thread may call
 * this function.
 */
uint64_t wal_segment_size(const struct wal *);

struct wal_stat {
	uint64_t segments, bytes, records, batches, syncs;
};
void wal_stat(const struct wal *, struct wal_stat *);

/* ---- read-only functions for tools ------------------------------------ */

struct wal_place {
	char file[32]; /* "wal/0000000000000001.wal" */
	uint64_t offset;
	uint64_t len; /* including padding */
	bool checksum_ok;
	bool hidden;	  /* replaced by a later record */
	const char *what; /* "record", "batch", "mark", "header" */
};

typedef int (*wal_walk_cb)(
    const struct wal_place *, const struct record *, void *ctx);
[[nodiscard]] int wal_walk(
    struct disk *, wal_walk_cb, void *ctx, struct errtext *);

struct wal_problem {
	char file[32];
	uint64_t offset, len;
	uint32_t group;
	uint64_t index, term; /* 0: unknown */
	/* "torn", "damaged", "missing" or "chain".  The value is "mended" if
	 * entries were lost here, but the log contains them again. */
	const char *problem;
	char detail[192];
};

/* Return true if the problem needs a repair. */
bool wal_is_damage(const struct wal_problem *);

typedef int (*wal_problem_cb)(const struct wal_problem *, void *ctx);
/*
 * Check a whole directory.  Return 0 if the log could be read, even if it has
 * problems.
 */
[[nodiscard]] int wal_check(struct disk *, wal_problem_cb, void *ctx,
    struct wal_report *, struct errtext *);

#endif
