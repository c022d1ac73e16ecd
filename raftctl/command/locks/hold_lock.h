/*
 * hold_lock.h - take and keep a lock, for the `lock` and `elect` commands.
 *
 * lock_holder.h gets and renews the lock.  Its earliest possible expiry is one
 * time to live after the last successful renewal was sent.
 *
 * The guard (guard_process.h) kills the command and all its descendants shortly
 * before the earliest possible expiry, see lease_times.h.
 *
 * run_with_lock() returns when the command has ended.  If processes that the
 * command has started are still running, another process keeps the lock until
 * the last of them has ended.
 */
#ifndef RAFTCTL_COMMAND_LOCKS_HOLD_LOCK_H
#define RAFTCTL_COMMAND_LOCKS_HOLD_LOCK_H

#include "raftctl/cli/cli.h"

struct lock_options {
	const char *name;
	/* holder name shown to other clients, or NULL for the user name */
	const char *holder;
	char **command; /* NULL: hold the lock until a signal arrives */
	bool nonblock;	/* do not wait if the lock is taken */
	bool has_wait;
	uint64_t wait_ms; /* longest wait for the lock */
	uint64_t ttl_ms;
	bool has_grace;
	uint64_t grace_ms; /* time from SIGTERM to SIGKILL */
	/* exit status if another client holds the lock; a negative value
	 * selects the default: 1, or 124 after a timeout */
	int busy_status;
	/* do not wait for processes that the command left running */
	bool no_leftovers;
	/* largest number of clients that hold the lock at the same time; 0: a
	 * shared lock, which has no limit */
	uint64_t slots;
};

/*
 * Take the lock, run the command, and return its exit status.  Without a
 * command, print the token, and hold the lock until a signal arrives.
 */
int run_with_lock(struct cli *, const struct lock_options *);

#endif
