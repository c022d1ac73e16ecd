/*
 * watch_archive.h - notice that archived segments of a stream group are gone.
 *
 * The server keeps no such file open, so a job regularly lists their names.  It
 * reads no records, and does not delay the log.  The pause between two searches
 * grows with the size of the archive, and with the time that a search takes.
 *
 * A finding makes the replica count as damaged, and starts a rebuild.  It must
 * therefore be confirmed by a later search.  Errors are no findings.
 */
#ifndef RAFTD_HOST_RECORDS_WATCH_ARCHIVE_H
#define RAFTD_HOST_RECORDS_WATCH_ARCHIVE_H

#include "raftd/host/base/base.h"

/* Begin a search if one is due.  Call this every few seconds. */
void watch_archive(struct host *);
/* Handle the result of a JOB_FIND_MISSING. */
void watch_archive_done(struct host *, const struct job *);

#endif
