/*
 * stray_replica.h - find out that the addition of this replica was lost.  This
 * header is private to raftd/host.
 *
 * A leader can send data to a new learner, and then lose the entry that adds
 * it.  If the move ends meanwhile, no configuration ever lists the learner as a
 * member or as removed.  It is "stray", and would run until someone deletes it.
 *
 * A wrong deletion could destroy a copy that the group needs, so it takes two
 * witnesses.  The first is the group's leader, which knows all additions that
 * can still be committed.  It refuses the replica's hello with a special
 * reason.  It must repeat this for longer than a deposed leader can stay in
 * office.  The second witness is the current record in group 1 of the replica's
 * own server.
 *
 * The replica then leaves like one that never got data, without a marker.  A
 * later addition with the same ID creates it again.
 */
#ifndef RAFTD_HOST_MEMBERS_STRAY_REPLICA_H
#define RAFTD_HOST_MEMBERS_STRAY_REPLICA_H

#include "raftd/host/base/base.h"

/* Return true if this server leads, and knows that a replica is stray. */
bool stray_is_known(const struct host *, uint64_t id);
/* Note that a leader has called this replica stray. */
void stray_note_report(struct host *);
void stray_turn(struct host *);
/* Return true if this replica should delete its files. */
bool stray_is_confirmed(const struct host *);

#endif
