/*
 * trail.h - index and term of the log's entries, stored as runs of equal terms.
 *
 * Invariants:
 *  - runs ascend in both index and term
 *  - run[0].first == prev_index + 1, unless there are no entries
 *  - the last run begins at or before `last`
 *  - last == prev_index if and only if count is 0
 *
 * The caller owns the array of runs.
 */
#ifndef RAFTD_CORE_TRAIL_H
#define RAFTD_CORE_TRAIL_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/core/raft.h"

struct trail {
	uint64_t prev_index, prev_term; /* entry before the first one */
	uint64_t last;			/* index of the last entry */
	struct raft_run *run;
	uint32_t count, cap;
};

void trail_init(struct trail *, struct raft_run *, uint32_t cap,
    uint64_t prev_index, uint64_t prev_term);

/* Return the term of an index, or 0 if it is outside prev_index..last. */
uint64_t trail_term(const struct trail *, uint64_t index);
uint64_t trail_last_term(const struct trail *);

/* Return true if there is room for n more runs. */
bool trail_room(const struct trail *, uint32_t n);

/*
 * Append entries of `term` up to index `last`.  The term must not be lower than
 * that of the current last entry.  A new term requires room for one run.
 */
void trail_append(struct trail *, uint64_t last, uint64_t term);

/*
 * Discard all entries up to `prev_index`, which must be in the range
 * trail.prev_index..trail.last.
 */
void trail_compact(struct trail *, uint64_t prev_index);

/*
 * Discard all entries after `last`, which must not be below trail.prev_index.
 */
void trail_truncate(struct trail *, uint64_t last);

/*
 * Return the index of the last entry at or before `index` that has a term of at
 * most `term`.  Return trail.prev_index if there is no such entry.
 */
uint64_t trail_floor(const struct trail *, uint64_t index, uint64_t term);

/*
 * Get the runs that cover first..last, at most `max` of them.  The first run is
 * cut to begin at `first`.  Return the number of runs, and set *covered to the
 * last index that they cover.  `run` may be NULL if only *covered is needed.
 */
uint32_t trail_slice(const struct trail *, uint64_t first, uint64_t last,
    struct raft_run *run, uint32_t max, uint64_t *covered);

/* Return NULL, or a description of the first invariant that does not hold. */
const char *trail_check(const struct trail *);

#endif
