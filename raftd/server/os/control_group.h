/*
 * control_group.h - read the limits of this process's control groups.
 */
#ifndef RAFTD_SERVER_OS_CONTROL_GROUP_H
#define RAFTD_SERVER_OS_CONTROL_GROUP_H

#include <stdint.h>

/* Return the limit in the directory of one control group, or 0 for none. */
typedef uint64_t cgroup_limit_cb(const char *dir);

/*
 * Return the smallest limit of the process's groups and their parents, or 0 for
 * none.  `controller` selects the groups of version 1.  The files are below
 * ROOT/proc and ROOT/sys/fs/cgroup; only tests use another ROOT than "".
 */
uint64_t cgroup_limit(
    const char *root, const char *controller, cgroup_limit_cb *);
/* Return the positive number in a file, or 0 if there is none. */
uint64_t cgroup_read(const char *dir, const char *file);
/* Return the smaller of two limits, of which 0 means none. */
uint64_t cgroup_min(uint64_t a, uint64_t b);

#endif
