/*
 * survivors.h - select the records that survive a compaction, and pack them
 * into pieces.
 *
 * The cleaner (cleaner.h) reads a range of a partition in two passes.  The
 * first pass covers only the dirty records, and stores the newest offset of
 * each key.  The second pass covers the whole range, and copies each record
 * that has no newer record with the same key.  A piece is a batch with the
 * survivors of one or more stored batches.  Its records have their original
 * offsets, times and headers.  They all have the same timestamp type, see
 * merged_times.h.
 *
 * These records always survive:
 *  - the last record, because a consumer must be able to reach the end;
 *  - records without a key;
 *  - batches that cannot be read, which are copied unchanged.
 *
 * Aborted batches are dropped.  If the last batch is aborted, a piece without
 * data takes the place of its last record.
 *
 * The pieces together must not be larger than the batches that they replace,
 * because a size limit would then delete records.  A piece is therefore
 * compressed like its batches.  If its batches are not compressed, the piece
 * uses gzip only to stay within their size.  If a piece is still too large,
 * each of its batches becomes a piece of its own.  If even that piece is too
 * large, the batch is copied unchanged.  Only plain values can grow, because
 * a piece cannot store them unchanged.
 *
 * An unchanged batch can be "outdated": it contains old values.  The tombstones
 * of their keys must then survive, too.  When a later run finds such a batch,
 * it repeats the first pass from that batch on, to find the newer records.
 *
 * A run that erases leaves no outdated batch.  It fails if it would have to.
 *
 * These functions make no calls to raftd.
 */
#ifndef RAFTD_KAFKA_RECORDS_SURVIVORS_H
#define RAFTD_KAFKA_RECORDS_SURVIVORS_H

#include "raftd/kafka/protocol/record_batch.h"

#define SURVIVORS_PIECE_LEN (256u * 1024)
#define SURVIVORS_SLOTS_MAX (1u << 22) /* size limit of the table of keys */

/* A stored batch, or a piece. */
struct stored_batch {
	uint64_t offset, count; /* range of offsets */
	uint64_t time;		/* largest time of a record */
	uint64_t stamp;		/* time from which the retention counts */
	struct mp_span data;
	size_t stored_len; /* differs from data.len for plain values */
	bool
	    is_aborted; /* belongs to an aborted transaction, and has no data */
};

struct survivors_options {
	uint64_t start; /* earlier records are deleted */
	uint64_t dirty; /* first offset of the first pass */
	uint64_t purge; /* tombstones before this offset have expired */
	/* A piece has stamps from only one period of this length; 0: any. */
	uint64_t period_ms;
	size_t len_max;	       /* size limit for a batch */
	size_t former_len_max; /* the limit that older releases have used */
	bool erases; /* remove all replaced records, even if pieces grow */
	/* Receives each piece, whose data is valid only during the call. */
	void (*emit)(const struct stored_batch *, void *ctx);
	void *ctx;
};

struct draft_sources {
	uint32_t count;
	uint64_t records;
	size_t work;	   /* their compressed plus decompressed size */
	int64_t cost;	   /* their size in the partition */
	int64_t copy_cost; /* their size as unchanged pieces */
};

/* The next piece, and its sources: the batches that it replaces. */
struct draft {
	struct batch_maker maker; /* valid if `is_open` */
	bool is_open;		  /* the draft contains records */
	struct stored_batch piece;
	struct mp_buf plain, packed; /* data of the piece */
	int codec;
	bool has_append_time;
	bool has_one_time; /* all records have the same time */
	uint64_t tombstones;
	/* for each source, a struct stored_batch followed by its data */
	struct mp_buf sources;
	struct draft_sources held;
};

struct survivors {
	struct survivors_options options;
	struct key_slot *slot;
	uint32_t slots, keys;
	uint64_t end;	     /* offset after the last record */
	uint64_t tombstones; /* surviving tombstones that have not expired */
	size_t work;	     /* uncompressed bytes that were processed */
	int64_t saved;	     /* the pieces so far are smaller by this much */
	bool has_rescanned;  /* the first pass was repeated */
	/* offset of the first outdated batch whose keys exceed the table */
	uint64_t unscanned;
	bool has_unknown_keys; /* a batch with unknown keys was copied */
	struct draft draft;
};

void survivors_init(struct survivors *, const struct survivors_options *);
/* Free the memory.  A zeroed struct is valid, too. */
void survivors_release(struct survivors *);
/*
 * Process the next batch of the first pass, or of the second pass.  Return 0 or
 * -errno.  After an error, the pieces must not be used.
 *
 * survivors_copy() can also return -EAGAIN.  The caller must then repeat the
 * first pass from this batch on, and resume the second pass with this batch.
 */
int survivors_scan(struct survivors *, const struct stored_batch *);
int survivors_copy(struct survivors *, const struct stored_batch *);
/* Emit the unfinished piece.  Return 0 or -errno. */
int survivors_flush(struct survivors *);

#endif
