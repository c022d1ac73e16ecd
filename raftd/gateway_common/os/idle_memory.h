/*
 * idle_memory.h - free the buffers of idle connections, and return free memory
 * to the kernel.
 */
#ifndef RAFTD_GATEWAY_COMMON_OS_IDLE_MEMORY_H
#define RAFTD_GATEWAY_COMMON_OS_IDLE_MEMORY_H

#include "raftctl/lib/program/idle_time.h"
#include "raftd/gateway_common/timer.h"

struct idle_memory {
	struct timer timer;
	struct idle_period period;
	int64_t least_unused; /* bytes; the minimum since the last trim */
};

/* Return false if out of memory. */
bool idle_memory_start(struct idle_memory *, struct process *);
void idle_memory_stop(struct idle_memory *);

#endif
