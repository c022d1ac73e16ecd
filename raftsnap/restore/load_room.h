/*
 * load_room.h - keep raftsnap load within the size limit of a group.
 *
 * A group that exceeds its limit deletes its oldest records, of any topic.  It
 * never refuses an append for this reason, so the client has to check: before
 * the first change, before each window of appends, and after the last one.
 */
#ifndef RAFTSNAP_RESTORE_LOAD_ROOM_H
#define RAFTSNAP_RESTORE_LOAD_ROOM_H

#include "raftsnap/restore/load_plan.h"

/*
 * Check that the current records of a group and those that the jobs still add
 * fit into its limit.  Return 0, or an exit status after the error was printed.
 */
int load_check_room(struct load *, struct topic_group *);

#endif
