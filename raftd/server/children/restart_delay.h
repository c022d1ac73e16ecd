/*
 * restart_delay.h - the delay before a child process is started again.
 *
 * The delay doubles with each failure, up to a maximum.  It returns to the
 * minimum after the process has run for long enough.
 */
#ifndef RAFTD_SERVER_CHILDREN_RESTART_DELAY_H
#define RAFTD_SERVER_CHILDREN_RESTART_DELAY_H

#include <stdint.h>

struct restart_limits {
	uint64_t min_ns, max_ns;
	/* a process that has run for longer than this gets min_ns again */
	uint64_t settled_ns;
};

/* A struct that is filled with zeros is ready for use. */
struct restart_delay {
	uint64_t started_ns; /* the caller sets this at each attempt to start */
	uint64_t last_ns;    /* the previous delay; 0: none */
};

/*
 * Return the delay before the next start.  Call this once after each exit and
 * after each failed start.
 */
uint64_t restart_delay_next(
    struct restart_delay *, const struct restart_limits *, uint64_t now_ns);

#endif
