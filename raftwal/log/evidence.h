/*
 * evidence.h - find out whether a place without a valid batch is the end of the
 * log, or whether batches were lost there.
 *
 * Private to raftwal/.  The evidence is the data in the rest of the log.  The
 * batch heads of a segment are read once and cached, so that a log with many
 * damaged places is checked in one pass.
 */
#ifndef RAFTWAL_LOG_EVIDENCE_H
#define RAFTWAL_LOG_EVIDENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/log/segment_format.h"

struct scan;

struct evidence {
	/* End of the last nonzero sector in the segment.  If the segment has
	 * only zeroes after the scan's offset, `end` equals that offset. */
	uint64_t end;
	uint64_t synced;    /* highest `synced` in all later heads */
	bool later_segment; /* a later segment contains data */
	bool next_known;    /* `next` is the next valid head */
	bool next_here;	    /* `next` is in this segment, at next_offset */
	uint64_t next_offset;
	struct batch_head next;
	bool is_cached; /* some of the evidence came from the cache */
};

struct head_place {
	uint64_t offset;
	/* highest `synced` in this and all later heads of the segment */
	uint64_t synced;
	struct batch_head head;
};

/* The cached heads. */
struct heads {
	/* The cache holds the heads in `segment` after offset `from`. */
	bool is_known;
	size_t segment;
	uint64_t from, end;
	struct head_place *place; /* in ascending order */
	size_t count, cap;
	/* `later` is the first head in segment `begin` or a later segment.
	 * `found` is the index of the segment that contains `later`.  If no
	 * head was found, `found` equals the number of segments. */
	bool is_later_known;
	size_t begin, found;
	struct batch_head later;
};

/*
 * Set only the fields `end` and `is_cached`.  The other evidence is rarely
 * needed, because a place without a batch is usually just the end of the log.
 */
int evidence_end(struct scan *, struct evidence *);
/*
 * Find all evidence.  The search for later batches starts at offset `from` in
 * the scan's current segment.
 */
int evidence_find(struct scan *, uint64_t from, struct evidence *);
/* Clear the cache, so that the next call reads the files again. */
void evidence_clear(struct scan *);
void evidence_release(struct scan *);

#endif
