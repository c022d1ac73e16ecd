/*
 * streamcheck.h - check calls of a stream group, see raftkit-streams(7).
 *
 * The servers assign an offset to each record.  The check verifies that the
 * offsets in all responses are consistent:
 *
 * - each record is stored once and unchanged, at the offset that its writer
 *   received; there are no other records, and no offset is missing;
 * - real time: consider the records of a partition that clients had seen before
 *   an append was sent.  The appended records get higher offsets than all of
 *   them.  The records of a writer stay in order;
 * - the first and the last offset of a partition never decrease;
 * - a batch with a producer number, or with unknown outcome, is stored at most
 *   once, even if it was sent several times;
 * - records that were trimmed, or removed because of their age or the size of
 *   the partition, do not count as lost.  If a listing shows that there are no
 *   limits for age and size, only a trim may remove records.
 *
 * Sorting the calls and the entries in the responses dominates the run time.
 */
#ifndef LOADGEN_JUDGE_CALLS_STREAMCHECK_H
#define LOADGEN_JUDGE_CALLS_STREAMCHECK_H

#include "loadgen/judge/calls/callcheck.h"

/* Check a history of a stream group.  callcheck() calls this function. */
void streamcheck(const struct calls *, const struct callcheck_opts *,
    struct callcheck_result *);

#endif
