/*
 * erase_records.h - how the removal of deleted data differs in a stream group.
 * raftd/host/disk/erase_deleted.h describes that removal.
 */
#ifndef RAFTD_HOST_RECORDS_ERASE_RECORDS_H
#define RAFTD_HOST_RECORDS_ERASE_RECORDS_H

#include "raftd/host/base/base.h"

/* Return the number of periods between the two steps of a cleaning. */
unsigned retain_erase_periods(const struct host *);
/* Return how many periods pay for the copies of a cut after this index. */
uint64_t retain_copy_periods(const struct host *, uint64_t index);
/* Return true if unknown deletions may precede the loaded snapshot. */
bool retain_suspects_deletions(const struct host *);
/*
 * Submit a JOB_FIND_NEXT_SEGMENT for an entry.  Return false if the cut should
 * simply remove all segments from before the cleaning.
 */
bool retain_search_segment(struct host *, uint64_t index);
/* Prepare a cut after this snapshot.  Return true if the cut may run. */
bool retain_prepare_cut(struct host *, uint64_t index);
/* Return true if the segments with the entries up to an index can go. */
bool retain_has_cut(const struct host *, uint64_t index);

#endif
