/*
 * topic_position.h - detect a position in a topic that is from another store.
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
/* Try to set last_sum, if the position came without it. */
void topic_find_sum(struct watch *);
/* Return a checksum of the value in a record, to recognize a copy of it. */
uint64_t topic_entry_sum(struct mp_span record);

#endif
