/*
 * revision_schedule.h - the revision at which a restored cluster starts.
 *
 * The schedule depends only on the time, in ms since 1970.  A restore assumes
 * that the old cluster has not overtaken it, see raftkit-backup(7).
 */
#ifndef RAFTCTL_LIB_RECORDS_REVISION_SCHEDULE_H
#define RAFTCTL_LIB_RECORDS_REVISION_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * The schedule starts at 2023-01-01T00:00:00Z.  It has 14 digits, the most that
 * lua-cjson prints, until September 2054.
 */
#define SCHEDULE_START_MS UINT64_C(1672531200000)
#define SCHEDULE_REVS_A_MS 100
/* A revision from here on was once set to the time in microseconds. */
#define SCHEDULE_LONG_REV_MIN UINT64_C(1000000000000000)
/* The clock that a recent restore has read may be this far ahead of ours. */
#define SCHEDULE_SKEW_MS 2000
/* The warning for schedule_is_outrun().  It takes a revision and a group. */
#define SCHEDULE_WARNING                                                    \
	"revision %llu of group %u is too high for the current time, so a " \
	"restore can repeat revisions; check the clock, or restore with "   \
	"--advance: see \"Revisions after a restore\" in raftkit-backup(7)"

static inline uint64_t
schedule_rev(uint64_t ms)
{
	return ms > SCHEDULE_START_MS
		   ? (ms - SCHEDULE_START_MS) * SCHEDULE_REVS_A_MS
		   : 0;
}

/* Return false if a restore uses the time in microseconds instead. */
static inline bool
schedule_applies(uint64_t rev)
{
	return rev < SCHEDULE_LONG_REV_MIN;
}

static inline bool
schedule_is_outrun(uint64_t rev, uint64_t now_ms)
{
	return schedule_applies(rev) &&
	       rev > schedule_rev(now_ms + SCHEDULE_SKEW_MS);
}

#endif
