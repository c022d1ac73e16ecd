/*
 * link_width.h - measure what this server could carry, while a link is slow.
 *
 * An idle link looks quick even if it is narrow, and many networks let a short
 * burst pass above their rate.  The test therefore sends trains of padded
 * probes, and doubles their length until two trains in a row have filled the
 * link for a moment.  Raft's messages wait behind a train, so its length has a
 * limit, at which the test repeats it instead.  The test takes about a fifth of
 * a second of a narrow link, and at most 8 MiB of a wide one.
 *
 * Only group 1 tests its links, and only while a member has a slow link.  It
 * then repeats the test after growing pauses.
 */
#ifndef RAFTD_HOST_MEMBERS_LINK_WIDTH_H
#define RAFTD_HOST_MEMBERS_LINK_WIDTH_H

#include "raftd/host/base/base.h"

/*
 * Call this once per interval.  Return true if a test of all links is due.
 * Results that are no longer needed are discarded after a while.
 */
bool width_schedule(struct host *, bool is_needed);
void width_begin_test(struct host *, struct peer *);
/* Return true if the echo belongs to a train. */
bool width_handle_echo(struct host *, struct peer *, uint64_t sent_ns);
void width_note_probe(struct host *, const struct probe *);
/* Return true if a train has left or arrived in the last second. */
bool width_was_tested(const struct host *);
/* Return the time for one padding on the widest link, or 0 if it is unknown. */
uint64_t width_best_padding_ns(const struct host *);

#endif
