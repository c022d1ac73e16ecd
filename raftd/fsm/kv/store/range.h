/*
 * range.h - ranges of keys, defined by a prefix and two bounds.
 */
#ifndef RAFTD_FSM_KV_STORE_RANGE_H
#define RAFTD_FSM_KV_STORE_RANGE_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

/*
 * A range of keys that includes `low` and excludes `high`.  If low_strict is
 * set, `low` is excluded, too.  The bounds point into the arguments of
 * range_init().  Do not copy a range, because `high` may point to the member
 * prefix_end.
 */
struct range {
	struct mp_span low, high;
	bool low_strict;
	bool bounded;	/* false: `high` is not used */
	bool skips_own; /* walks skip the cluster's own records */
	uint8_t prefix_end[WIRE_KEY_LEN_MAX];
};

/*
 * Set a range according to the options `prefix`, `from` and `to`.  If
 * `with_after` is set, also use the option `after`.
 */
void range_init(struct range *, const struct kv_args *, bool with_after);
bool range_contains(const struct range *, struct mp_span key);
/* Return true if the lower bound is not below the upper one. */
bool range_is_empty(const struct range *);
/*
 * Set skips_own, so that a walk over the range skips the cluster's own records
 * (reserved.h).  Do not skip these records if the lower bound of the range
 * begins with their prefix.
 */
void range_skip_own(struct range *);

#define RANGE_NOW UINT64_MAX /* current revision, read without history */

/*
 * A walk over the records that a range had at revision `rev`.  At a past
 * revision, the walk may have to skip any number of records that did not exist
 * at that revision.
 */
struct range_walk {
	const struct range *range;
	struct tree_pos pos;
	uint64_t rev;
	bool reverse;
	/* number of records that the walk may still scan */
	uint64_t scans;
	/* last record that the walk scanned, or NULL */
	const struct record *last;
};

struct range_walk range_walk(
    const struct fsm *, const struct range *, bool reverse, uint64_t rev);
/* Return the next record.  Return NULL at the end, or if `scans` is 0. */
const struct record *range_next(struct range_walk *);

/* Return the number of current records.  This is as fast as finding a key. */
uint64_t range_count(const struct fsm *, const struct range *);

/*
 * Progress of counting the records that existed at the past revision `rev`.
 * This revision must still be in the history, because counting scans all later
 * changes.
 */
struct range_old_count {
	uint64_t rev;
	uint64_t at;   /* next change to scan, as a position in the ring */
	uint64_t more; /* count at rev minus the current count, modulo 2^64 */
};

struct range_old_count range_old_count(const struct fsm *, uint64_t rev);
/*
 * Continue a count, and subtract the number of scanned changes from *scans.  If
 * *scans reaches 0 before the end, return false.  The caller must then call the
 * function again with a new limit.
 */
bool range_old_count_continue(const struct fsm *, const struct range *,
    struct range_old_count *, uint64_t *scans, uint64_t *count);

#endif
