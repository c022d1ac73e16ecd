/*
 * undo_append.h - undo an append that a repair has not completed.
 *
 * In a stream group, a part of such an append hides intact records: see
 * raftwal/tool/replica/stranded.h.  The append therefore begins a new segment,
 * and a file names this segment until all entries are durable.  A start or a
 * repair that finds the file first deletes the new segments.
 *
 * A release that does not know the file may have used those segments since.
 * The file is therefore valid only until the next start or recovery.
 */
#ifndef RAFTWAL_REPAIR_UNDO_APPEND_H
#define RAFTWAL_REPAIR_UNDO_APPEND_H

#include "raftwal/log/wal.h"

#define UNDO_APPEND_PATH "wal/appending"

/* Call this before the first write of the append. */
int undo_append_prepare(struct disk *, struct wal *);
/* Sync the append, and make it final. */
int undo_append_commit(struct disk *, struct wal *);
/* Undo an unfinished append, if there is one.  The log must be closed. */
int undo_append(struct disk *, struct errtext *);

#endif
