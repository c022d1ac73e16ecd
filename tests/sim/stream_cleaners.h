/*
 * stream_cleaners.h - clients that compact the partitions of the second topic.
 *
 * A server does not parse records, so these cleaners write random pieces
 * instead of surviving records.  Each client can have a run, and its other
 * operations continue meanwhile.  The runs cancel each other, and some of them
 * omit or repeat a piece.  stream_clients.c calls these functions.
 */
#ifndef TESTS_SIM_STREAM_CLEANERS_H
#define TESTS_SIM_STREAM_CLEANERS_H

#include "tests/sim/kv_clients.h"

#define CLEANER_FIRST_PART 2 /* this partition and the later ones */

struct stream_cleaner {
	uint64_t run; /* 0: none */
	unsigned part;
	uint64_t next, end; /* the offsets that still need pieces */
	uint64_t pieces;
};

/*
 * Choose op->stream_op, and write op->command.  If the cleaner has a run,
 * continue it.  Otherwise work on the partition op->key.
 */
void stream_cleaner_create(
    struct sim *, struct stream_cleaner *, struct op *, struct prng *);
/* Check a result, or an error that does not allow a retry. */
void stream_cleaner_response(struct sim *, struct stream_cleaner *, struct op *,
    enum wire_status, struct mp_span result);

#endif
