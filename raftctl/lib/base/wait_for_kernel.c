/*
 * wait_for_kernel.c - wait until the kernel has released the resources of a
 * killed process.
 */
#include "raftctl/lib/base/wait_for_kernel.h"

#include <time.h>

#define STEP_MS 20

bool
wait_for_kernel(unsigned *waited_ms)
{
	const struct timespec step = {.tv_nsec = STEP_MS * 1000000L};

	if (*waited_ms >= KERNEL_WAIT_MS_MAX)
		return false;
	(void)nanosleep(&step, NULL);
	*waited_ms += STEP_MS;
	return true;
}
