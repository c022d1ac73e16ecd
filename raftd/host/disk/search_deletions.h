/*
 * search_deletions.h - find out whether the log of a stream group has deleted
 * records that no plan knows.
 *
 * Without a plan, a replica must assume deletions before its snapshot
 * (erase_deleted.h).  A stream group would then copy all of its records.  The
 * state shows most deletions, but not that of a whole topic.  That command
 * follows the records, so it stays in the log as long as they do.  The replica
 * therefore reads its log once, and withdraws the assumption if it finds no
 * such command.  After an error or a restart, the assumption can remain.
 */
#ifndef RAFTD_HOST_DISK_SEARCH_DELETIONS_H
#define RAFTD_HOST_DISK_SEARCH_DELETIONS_H

#include "raftd/host/base/base.h"

/* Value of job.request in the reads of the search, see COPY_REQUEST. */
#define SEARCH_REQUEST (UINT32_MAX - 1)

/* Search up to this entry.  The plan must have no other new deletions. */
void deletions_search_begin(struct host *, uint64_t last);
void deletions_search_turn(struct host *);
uint64_t deletions_search_deadline(const struct host *);
void deletions_search_read_done(struct host *, struct job *);

#endif
