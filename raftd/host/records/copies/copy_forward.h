/*
 * copy_forward.h - copy the oldest records of a stream group to the end of the
 * log, so that the dead entries after them can be deleted.
 *
 * The log from the first needed entry on is "held".  When it exceeds a slack
 * plus 2.25 times the size of the records, the leader starts a round.  A round
 * reads the oldest part of the held log once, and proposes copies of the
 * segments that begin there (raftd/fsm/stream/streamcopy.h).  Every server then
 * advances its base as usual (retain_log.h).  The log must grow by 1.25 times
 * the size of the records before a record is copied again.
 *
 * While rounds follow each other without a pause, clients may write one slack
 * plus half of what the rounds free.  Further writes wait for the next round.
 *
 * On a short disk, the limit is lower.  On a full disk, the reserve
 * (disk_pressure.h) is also needed for commands that delete records.  The
 * leader then copies only if the copies fit, and if they let the base advance.
 * If no base is within reach although much log is dead, the leader sweeps: it
 * copies in steps, between which the servers free space (release_base.h).
 *
 * Rounds also repair a replica that lacks old records or its base
 * (retain_log.h).  If the leader lacks the records, too, it reads them from
 * another member.
 *
 * Rounds also let a replica erase deleted records in time
 * (raftd/host/disk/erase_deleted.h).  They are not urgent, so they wait until
 * all members have room (erase_records.h).
 *
 * A round also reads unreadable entries from another member.  If none has them,
 * it skips them, and fails only if one of them has records.
 *
 * A round is not replicated.  It ends if the server loses its leadership.
 */
#ifndef RAFTD_HOST_RECORDS_COPIES_COPY_FORWARD_H
#define RAFTD_HOST_RECORDS_COPIES_COPY_FORWARD_H

#include "raftd/host/base/base.h"

#define ROUND_BYTES (16u << 20) /* records that a round keeps in memory */
/* Value of job.request in the reads of a round.  No request has this ID. */
#define COPY_REQUEST UINT32_MAX

/* Return true if there is more to do immediately. */
bool copy_turn(struct host *);
/*
 * Return true if the turn may have produced entries.  The caller then proposes
 * the result of copy_next_call() unless it is NULL, reports success with
 * copy_proposed(), and asks again.  `in_sync` says that enough voters are in
 * sync to accept writes.
 */
bool copy_has_calls(const struct host *);
const struct mp_buf *copy_next_call(struct host *, bool in_sync);
void copy_proposed(struct host *);
/* Return true if the writes of clients must wait for the copies. */
bool copy_delays_writes(const struct host *);
void copy_read_done(struct host *, struct job *);
void copier_free(struct host *);

#endif
