/*
 * topic_position.h - detect a position in a topic that would skip entries.
 */
#ifndef RAFTCTL_COMMAND_KEYS_TOPIC_POSITION_H
#define RAFTCTL_COMMAND_KEYS_TOPIC_POSITION_H

#include "raftctl/command/keys/watch_changes.h"

/*
 * Fail if new entries would get IDs below the watch's position, because the
 * watch would skip them.  `rev` is the revision of a linearizable read.  Return
 * a negative number if the command should continue, else the exit status.
 */
int topic_check_position(const struct watch *, uint64_t rev);
/*
 * Check a position from another cluster.  Fail or warn if the watch may skip
 * entries of `cluster` that it has not read.  Return like the function above.
 */
int topic_check_origin(struct watch *, const char *cluster, uint64_t rev);
/*
 * Report the unread entries that were deleted together with the entry at the
 * position.  `first` is the first key at or after the position at revision
 * `rev`, or empty.  Only the history of changes shows such entries.  If it was
 * discarded, only a reader that `is_behind` counts as overtaken.  Return like
 * the functions above.
 */
int topic_check_deleted(
    struct watch *, struct mp_span first, uint64_t rev, bool is_behind);
/* Try to set last_sum, if the position came without it. */
void topic_find_sum(struct watch *);
/* Return a checksum of the value in a record, to recognize a copy of it. */
uint64_t topic_entry_sum(struct mp_span record);

#endif
