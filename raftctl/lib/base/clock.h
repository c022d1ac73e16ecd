/*
 * clock.h - read the clocks of the system.
 */
#ifndef RAFTCTL_LIB_BASE_CLOCK_H
#define RAFTCTL_LIB_BASE_CLOCK_H

#include <stdint.h>
#include <time.h>

static inline uint64_t
clock_ns(clockid_t id)
{
	struct timespec t;

	(void)clock_gettime(id, &t);
	return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

/* Return the time since boot, excluding time spent in suspend. */
static inline uint64_t
mono_ns(void)
{
	return clock_ns(CLOCK_MONOTONIC);
}

static inline uint64_t
mono_ms(void)
{
	return mono_ns() / 1000000;
}

/* Return the time since boot, including time spent in suspend. */
static inline uint64_t
boot_ns(void)
{
	return clock_ns(CLOCK_BOOTTIME);
}

/* Return the milliseconds since 1970. */
static inline uint64_t
wall_ms(void)
{
	return clock_ns(CLOCK_REALTIME) / 1000000;
}

#endif
