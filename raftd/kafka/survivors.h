/*
 * survivors.h - select the records that survive a compaction, and pack them
 * into pieces.
 *
 * The cleaner (cleaner.h) reads a range of a partition in two passes.  The
 * first pass covers only the dirty records, and stores the newest offset of
 * each key.  The second pass covers the whole range, and copies each record
 * that has no newer record with the same key.  A piece is an uncompressed batch
 * whose records have their original offsets, times and headers.
 *
 * These records always survive:
 *  - the last record, because a consumer must be able to reach the end;
 *  - records without a key;
 *  - batches that cannot be read, which are copied unchanged.
 *
 * Aborted batches are dropped.  If the last batch is aborted, a piece without
 * data takes the place of its last record.
 *
 * A batch with a surviving record that is too large for a piece is also copied
 * unchanged.  An unchanged batch can contain old values, so the tombstones
 * after it survive, too.  Before a later run unpacks such a batch, it repeats
 * the first pass from that batch on, to find the newer records of its keys.
 *
 * These functions make no calls to raftd.
 */
#ifndef RAFTD_KAFKA_SURVIVORS_H
#define RAFTD_KAFKA_SURVIVORS_H

#include "raftd/kafka/record_batch.h"

#define SURVIVORS_PIECE_LEN (256u * 1024)
#define SURVIVORS_SLOTS_MAX (1u << 22) /* size limit of the table of keys */

/* A stored batch, or a piece. */
struct stored_batch {
	uint64_t offset, count; /* range of offsets */
	uint64_t time;		/* largest time of a record */
	uint64_t stamp;		/* time from which the retention counts */
	struct mp_span data;
	bool
	    is_aborted; /* belongs to an aborted transaction, and has no data */
};

struct survivors_options {
	uint64_t start; /* earlier records are deleted */
	uint64_t dirty; /* first offset of the first pass */
	uint64_t purge; /* tombstones before this offset have expired */
	/* A piece has stamps from only one period of this length; 0: any. */
	uint64_t period_ms;
	size_t len_max; /* size limit for a batch */
	/* Receives each piece, whose data is valid only during the call. */
	void (*emit)(const struct stored_batch *, void *ctx);
	void *ctx;
};

struct survivors {
	struct survivors_options options;
	struct key_slot *slot;
	uint32_t slots, keys;
	uint64_t end;	     /* offset after the last record */
	uint64_t tombstones; /* surviving tombstones that have not expired */
	size_t work;	     /* uncompressed bytes that were processed */
	bool has_unchanged;  /* a batch was copied unchanged */
	bool is_open;	     /* `maker` contains records */
	struct stored_batch piece;
	struct batch_maker maker;
	struct mp_buf buffer;
};

void survivors_init(struct survivors *, const struct survivors_options *);
/* Free the memory.  A zeroed struct is valid, too. */
void survivors_release(struct survivors *);
/*
 * Process the next batch of the first pass, or of the second pass.  Return 0 or
 * -ENOMEM.  After an error, the pieces must not be used.
 *
 * survivors_copy() can also return -EAGAIN.  The caller must then repeat the
 * first pass from this batch on, and resume the second pass with this batch.
 */
int survivors_scan(struct survivors *, const struct stored_batch *);
int survivors_copy(struct survivors *, const struct stored_batch *);
/* Emit the unfinished piece.  Return 0 or -ENOMEM. */
int survivors_flush(struct survivors *);

#endif
