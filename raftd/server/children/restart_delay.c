/*
 * restart_delay.c - the delay before a child process is started again.
 */
#include "raftd/server/children/restart_delay.h"

uint64_t
restart_delay_next(struct restart_delay *d, const struct restart_limits *limits,
    uint64_t now_ns)
{
	if (now_ns - d->started_ns > limits->settled_ns)
		d->last_ns = 0;
	d->last_ns = d->last_ns == 0 ? limits->min_ns : d->last_ns * 2;
	if (d->last_ns > limits->max_ns)
		d->last_ns = limits->max_ns;
	return d->last_ns;
}
