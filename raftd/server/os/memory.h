/*
 * memory.h - find how much memory this process can use.
 */
#ifndef RAFTD_SERVER_OS_MEMORY_H
#define RAFTD_SERVER_OS_MEMORY_H

#include <stdint.h>

/*
 * Return how many bytes of memory this process can use.  The result is the
 * minimum of the machine's physical memory, the cgroup limits and the limits of
 * the process (ulimit -v and -d).  Return 0 if all of them are unknown.
 */
uint64_t memory_limit(void);
/*
 * Return the smallest limit found in the files under ROOT/proc and
 * ROOT/sys/fs/cgroup.  Tests use their own directory as ROOT.
 */
uint64_t memory_limit_below(const char *root);

#endif
