/*
 * clocks.h - read the current time from the clocks that the host uses.
 *
 * The host uses the boot clock, which keeps running while the machine is
 * suspended.  When the machine resumes, the server therefore sees how much time
 * has passed.
 */
#ifndef RAFTD_SERVER_OS_CLOCKS_H
#define RAFTD_SERVER_OS_CLOCKS_H

#include "raftctl/lib/base/clock.h"
#include "raftd/host/host.h"

static inline struct host_time
now(void)
{
	return (struct host_time){.mono_ns = boot_ns(), .wall_ms = wall_ms()};
}

#endif
