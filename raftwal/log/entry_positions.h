/*
 * entry_positions.h - the positions of one group's entries in the log.
 *
 * A log may contain many millions of entries, so positions are stored
 * compactly.  Most entries follow shortly after the previous one, so two bytes
 * are enough to store the distance.  Some entries instead have a position_mark,
 * which stores the full position.  An entry gets a mark if its distance does
 * not fit in two bytes, for example at the start of a segment.  In addition, at
 * least one in every POSITIONS_ROW entries has a mark.
 *
 * Private to raftwal/.  The first entry of the group has number 0.  This module
 * does not interpret the positions.
 */
#ifndef RAFTWAL_LOG_ENTRY_POSITIONS_H
#define RAFTWAL_LOG_ENTRY_POSITIONS_H

#include <stddef.h>
#include <stdint.h>

#define POSITIONS_ROW 64

struct position_mark {
	size_t i;
	uint64_t pos;
};

struct positions {
	/* distance from the previous entry; 0: see `mark` */
	uint16_t *distance;
	size_t cap;
	struct position_mark *mark; /* in ascending order */
	size_t marks, mark_cap;
	struct position_mark last_read; /* the entry that was read last */
};

void positions_release(struct positions *);
/*
 * Reserve memory for `more` new entries.  The last of these entries has number
 * i.  Return 0 or -ENOMEM.
 */
int positions_reserve(struct positions *, size_t i, size_t more);
/*
 * Set the position of entry i, and forget all entries after it.  The previous
 * entry must exist.
 */
void positions_put(struct positions *, size_t i, uint64_t pos);
/* Return the position of entry i.  Sequential access is fastest. */
uint64_t positions_get(struct positions *, size_t i);
/*
 * Drop the first n entries.  `left` is the number of entries that remain, and
 * must be at least 1.
 */
void positions_drop(struct positions *, size_t n, size_t left);
/*
 * Free unused memory.  `count` is the number of entries.  Do not call this
 * function between positions_reserve() and positions_put().
 */
void positions_tighten(struct positions *, size_t count);

#endif
