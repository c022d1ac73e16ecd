/*
 * erase_records.h - how the removal of deleted data differs in a stream group.
 * raftd/host/disk/erase_deleted.h describes that removal.
 *
 * Its copies leave the same margin free as a move (placement/disk_room.c).
 * They free nothing until they reach a snapshot, which differs between the
 * replicas.  While a cleaning needs copies, each replica therefore reports its
 * "spare" room: what remains above the margin after the copies up to its own
 * next snapshot.  The leader begins a round only if all members have some.  For
 * a member that is down, it uses the room that group 1 knows for moves.
 *
 * Other groups use the same disks, and have other leaders.  If the spare room
 * suffices for a round of each stream group, the leader need not care.
 * Otherwise the groups take turns by the wall clock, so that each sees the
 * effect of the others.  The group that has copied last can then always reach
 * its snapshot and free space, so the groups never all wait for each other.
 *
 * A silent member gets the copies when it returns.  If its server is down, it
 * counts with the last room that group 1 knows, less the entries that it lacks.
 * The copies wait if that room is unknown, or if only the replica is silent.
 */
#ifndef RAFTD_HOST_RECORDS_COPIES_ERASE_RECORDS_H
#define RAFTD_HOST_RECORDS_COPIES_ERASE_RECORDS_H

#include "raftd/host/base/base.h"

/* time between measurements of the disk, and between reports */
#define ERASE_ROOM_NS (250 * MS_NS)

/* Return the number of periods between the two steps of a cleaning. */
unsigned retain_erase_periods(const struct host *);
/* Return how many periods pay for the copies of a cut after this index. */
uint64_t retain_copy_periods(const struct host *, uint64_t index);
/* Return false if only the log can show deletions before the snapshot. */
bool retain_suspects_deletions(const struct host *);
/* Return true if a command of a stream group can remove records unseen. */
bool retain_may_remove(const struct host *, struct mp_span method);
/*
 * Submit a JOB_FIND_NEXT_SEGMENT for an entry.  Return false if the cut should
 * simply remove all segments from before the cleaning.
 */
bool retain_search_segment(struct host *, uint64_t index);
/* Prepare a cut after this snapshot.  Return true if the cut may run. */
bool retain_prepare_cut(struct host *, uint64_t index);
/*
 * Return true while this leader holds back the copies of a cleaning, because
 * the disk of a member lacks room.  Set *server to the ID of its server.
 */
bool retain_lacks_room(const struct host *, uint64_t *server);
/* Return true if the member that holds back the copies is silent. */
bool retain_awaits_member(const struct host *);
/* Return true while the leader waits for the copies of other groups. */
bool retain_awaits_turn(const struct host *);
/* Return the size of the live records that the current cut must copy. */
uint64_t retain_bytes_to_copy(const struct host *);
/* Return true if the segments with the entries up to an index can go. */
bool retain_has_cut(const struct host *, uint64_t index);

/*
 * Return true if a cleaning may begin a new segment and take a snapshot.  Below
 * the margin, they could take the reserve of a stream group.
 */
bool erase_room_allows_start(const struct host *, uint64_t snapshot_bytes);
/*
 * Return false if that answer rests on an old measurement.  A quiet group
 * rarely measures, and misses what other groups and programs have written.
 */
bool erase_room_is_recent(const struct host *);
/* Update the spare room if a cleaning needs it.  The sizes must stay valid. */
void erase_room_turn(struct host *, const struct log_sizes *);
/* The next three functions are for the leader's copier. */
void erase_room_set_wanted(struct host *, bool wants_copies);
/* Return how many bytes a round may copy now.  0: it must wait. */
uint64_t erase_room_allow(const struct host *);
void erase_room_note_copy(struct host *);

#endif
