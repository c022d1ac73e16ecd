/*
 * topic_part.h - a partition in a result of stream.topics, see raftrpc(5).
 */
#ifndef RAFTCTL_LIB_WIRE_TOPIC_PART_H
#define RAFTCTL_LIB_WIRE_TOPIC_PART_H

#include "raftctl/lib/wire/mp.h"

/* A recovery, a restore or a load skips at least this many offsets. */
constexpr uint64_t OFFSET_GAP_MIN = 1000000000;
constexpr uint32_t OFFSET_GAPS_MAX = 8;

/* Ranges of offsets that never had records, in ascending order. */
struct offset_gaps {
	uint32_t count;
	struct offset_gap {
		uint64_t start, end;
	} gap[OFFSET_GAPS_MAX];
};

struct topic_part {
	uint64_t number, start, end, gap, stable, bytes;
	/* They include `gap`, and can be before `start`.  The brief form and
	 * version 1.16 report no other gap. */
	struct offset_gaps gaps;
};

/* Read a partition in the full or the brief form.  Return 0 or -EPROTO. */
int topic_part_read(struct mp_cur *, struct topic_part *);

/*
 * Add a gap after the others.  If there is no room, the oldest gap moves next
 * to its successor and joins it, so that the total stays correct.
 */
void offset_gaps_add(struct offset_gaps *, uint64_t start, uint64_t end);
/* Count the offsets in [from, to) that are in no gap. */
uint64_t offset_gaps_count(
    const struct offset_gaps *, uint64_t from, uint64_t to);
/* Return the offset that is `count` records before `end`, at least `start`. */
uint64_t offset_gaps_back(
    const struct offset_gaps *, uint64_t start, uint64_t end, uint64_t count);
/* Write gaps as an array, or read them.  Reading returns 0 or -EPROTO. */
void offset_gaps_put(struct mp_buf *, const struct offset_gaps *);
int offset_gaps_read(struct mp_cur *, struct offset_gaps *);

#endif
