/*
 * list_directories.h - list the directories below DIR/groups that have files of
 * a replica, whether or not a process serves them.
 */
#ifndef RAFTD_SERVER_CHILDREN_LIST_DIRECTORIES_H
#define RAFTD_SERVER_CHILDREN_LIST_DIRECTORIES_H

#include "raftctl/lib/wire/mp.h"

/* Append an array of their names, or nil if DIR/groups cannot be read. */
void group_directories_put(const char *dir, struct mp_buf *);

#endif
