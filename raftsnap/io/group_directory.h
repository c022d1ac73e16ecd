/*
 * group_directory.h - find the directory of a group.
 */
#ifndef RAFTSNAP_IO_GROUP_DIRECTORY_H
#define RAFTSNAP_IO_GROUP_DIRECTORY_H

#include <stdbool.h>
#include <stddef.h>

/*
 * Find the directory of the group that --group selects, in the data directory
 * of a server.  Write its path to `path`.  Return an exit status.
 */
int groups_dir(const char *dir, char *path, size_t size);
/* Return true if a data directory has replicas of groups other than group 1. */
bool groups_exist(const char *dir);

#endif
