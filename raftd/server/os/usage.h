/*
 * usage.h - read the traffic of the machine, and the processor time.
 *
 * Only tests use another `root` than "" for /proc and /sys.
 */
#ifndef RAFTD_SERVER_OS_USAGE_H
#define RAFTD_SERVER_OS_USAGE_H

#include <stdint.h>
#include <sys/types.h>

/*
 * Add up the bytes of all interfaces in this network namespace.  Return 0 or
 * -errno.
 */
int usage_read_traffic(const char *root, uint64_t *received, uint64_t *sent);
/* Return the processor time of a process, or 0 if it has exited. */
uint64_t usage_cpu_ns(pid_t);
/* Return how many processors this process may use, in thousandths. */
uint64_t usage_millicores(const char *root);

#endif
