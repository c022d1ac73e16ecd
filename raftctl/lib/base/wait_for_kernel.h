/*
 * wait_for_kernel.h - wait until the kernel has released the resources of a
 * killed process.
 *
 * When a process is killed, the kernel first frees its memory, and then
 * releases its locks and sockets.  After `kill -9` of a server, the locks and
 * sockets therefore remain in use for a moment, and longer if the server used
 * much memory.  A new server that starts during this time must wait instead of
 * failing.
 */
#ifndef RAFTCTL_LIB_BASE_WAIT_FOR_KERNEL_H
#define RAFTCTL_LIB_BASE_WAIT_FOR_KERNEL_H

#include <stdbool.h>

#define KERNEL_WAIT_MS_MAX 3000

/*
 * Sleep for a moment and return true, so that the caller tries again.  Return
 * false once the total wait has reached KERNEL_WAIT_MS_MAX, because then a
 * running process is probably using the resource.  The caller must set
 * *waited_ms to 0 before the first call.
 */
bool wait_for_kernel(unsigned *waited_ms);

#endif
