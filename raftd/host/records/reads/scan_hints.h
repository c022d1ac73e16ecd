/*
 * scan_hints.h - where earlier scans ended, so that a reader's next query does
 * not scan the same entries again.
 *
 * One table finds a position by partition and offset.  Busy readers overwrite
 * it quickly, so a second table keeps the last position of each partition.
 */
#ifndef RAFTD_HOST_RECORDS_READS_SCAN_HINTS_H
#define RAFTD_HOST_RECORDS_READS_SCAN_HINTS_H

#include "raftd/fsm/fsm.h"

#define HINTS_BY_OFFSET 1024
#define HINTS_SETS 4096 /* sets of HINTS_WAYS partitions */
#define HINTS_WAYS 8

/* At entry `index`, the next record of partition `key` has this offset. */
struct scan_hint {
	uint64_t key, offset, index;
};

/* Hints that are all zeros are empty. */
struct scan_hints {
	struct scan_hint by_offset[HINTS_BY_OFFSET];
	struct scan_hint by_key[HINTS_SETS][HINTS_WAYS]; /* newest first */
};

/* Remember where a scan has ended. */
void hints_store(struct scan_hints *, const struct fsm_scan *);
/* Move a new scan to the end of an earlier one, or return false. */
bool hints_use(struct scan_hints *, struct fsm_scan *);

#endif
