/*
 * topic_position.h - detect a position in a topic that would skip entries.
 *
 * Retention deletes the oldest entries first, so a reader has lost nothing
 * while the entry at its position exists.  After that, the position has a
 * checked revision, up to which no unread entry was deleted.  A watch from that
 * revision reports later deletions.  If the history is shorter, the server may
 * still prove that there were none, see "Quiet watches" in raftrpc(5).
 *
 * A cursor file has the checked revision in its origin, even before the first
 * entry.  A reader has it in the key TOPIC@NAME@checked, as "ID CLUSTER
 * REVISION", because servers and earlier releases require that the key
 * TOPIC@NAME contains only an ID.
 */
#ifndef RAFTCTL_COMMAND_KEYS_WATCH_TOPIC_POSITION_H
#define RAFTCTL_COMMAND_KEYS_WATCH_TOPIC_POSITION_H

#include "raftctl/command/keys/watch/watch_changes.h"

#define TOPIC_CHECKED "@checked"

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
 * `rev`, or empty.  It counts as a loss if the server cannot rule one out.
 * Return like the functions above.
 */
int topic_check_deleted(struct watch *, struct mp_span first, uint64_t rev);
/*
 * Advance the checked revision if a handler has deleted the entry at the
 * position.  Leave errors and losses to the next run.
 */
void topic_check_again(struct watch *);
/* Advance the checked revision after the current change of a running reader. */
void topic_note_change(struct watch *, uint64_t rev);
/* Try to store the checked revision of the position in w->position_key. */
void topic_store_checked(const struct watch *);
/* Return the key of the first record of a listing, or an empty span. */
struct mp_span topic_first_key(struct mp_cur records, uint32_t count);
/* Try to set last_sum, if the position came without it. */
void topic_find_sum(struct watch *);
/* Return a checksum of the value in a record, to recognize a copy of it. */
uint64_t topic_entry_sum(struct mp_span record);

#endif
