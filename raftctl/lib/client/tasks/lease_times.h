/*
 * lease_times.h - when to renew a lease, and when to kill the command that
 * relies on it.  Locks and the claims of jobs use the same times.
 *
 * A lease can expire one time to live after its last successful renewal was
 * sent.  `renewed_ns` is that time of sending, as boot_ns().
 */
#ifndef RAFTCTL_LIB_CLIENT_TASKS_LEASE_TIMES_H
#define RAFTCTL_LIB_CLIENT_TASKS_LEASE_TIMES_H

#include <stdint.h>

#define LEASE_STALL_MS_MAX 1000

/*
 * Return the time for SIGKILL.  The margin of 5 % allows for clock differences
 * and for processes that exit slowly.
 */
static inline uint64_t
lease_kill_ns(uint64_t renewed_ns, uint64_t ttl_ms)
{
	return renewed_ns + (ttl_ms - ttl_ms / 20) * 1000000;
}

/* Return the default time between the order to stop and lease_kill_ns(). */
static inline uint64_t
lease_grace_ms(uint64_t ttl_ms)
{
	return ttl_ms / 4;
}

/* Return the time until the next renewal: there are three per time to live. */
static inline uint64_t
lease_renewal_ms(uint64_t renewed_ns, uint64_t ttl_ms, uint64_t now_ns)
{
	const uint64_t spent_ms = (now_ns - renewed_ns) / 1000000;

	return ttl_ms / 3 > spent_ms ? ttl_ms / 3 - spent_ms : 0;
}

/* Return how long a server may be silent before the client tries another. */
static inline uint32_t
lease_stall_ms(uint64_t ttl_ms)
{
	return ttl_ms / 4 < LEASE_STALL_MS_MAX ? (uint32_t)(ttl_ms / 4 + 1)
					       : LEASE_STALL_MS_MAX;
}

#endif
