/*
 * probe_disk.h - postpone a write of the identity until the disk responds.
 *
 * The event thread writes the identity itself, because some changes must be
 * durable before the next message.  The other changes wait for a turn in which
 * a job has shown that the file system is not frozen.  Such a write still
 * blocks if the disk stops at that moment.
 */
#ifndef RAFTD_HOST_LOG_PROBE_DISK_H
#define RAFTD_HOST_LOG_PROBE_DISK_H

#include "raftd/host/base/base.h"

/*
 * Return true if the disk has responded in this turn.  Otherwise submit a job,
 * so that such a turn follows as soon as the disk works.
 */
bool probe_disk(struct host *);
/* Note the completion of a job of any kind. */
void probe_note_job(struct host *, const struct job *);
/* Save a change of host->identity soon.  A crash can lose the change. */
void probe_save_identity(struct host *);
/* Call this at the end of each turn. */
void probe_end_turn(struct host *);

#endif
