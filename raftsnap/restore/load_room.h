/*
 * load_room.h - keep raftsnap load within the size limit of a group.
 *
 * A group that exceeds its limit deletes its oldest records, of any topic.  The
 * client therefore checks before the first change and after the last append.
 * Its appends have the option `fit`, so the group refuses those that exceed its
 * limit.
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
