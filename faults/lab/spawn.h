/*
 * spawn.h - run other programs and wait for them.
 *
 * A program can inherit the lock of the lab.  If the calling process is killed,
 * the lock then stays held until the program has exited.
 */
#ifndef FAULTS_LAB_SPAWN_H
#define FAULTS_LAB_SPAWN_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/base/errtext.h"

/* raftlab(1) does not pass this descriptor on to the servers that it starts. */
#define RAFTLAB_FD 9

struct spawn {
	const char *netns; /* network namespace, NULL: the current one */
	const char *input; /* standard input, NULL: empty */
	int hold_fd;	   /* descriptor that the program inherits, or -1 */
	/* descriptor number of hold_fd in the program; 0: keep the number */
	int hold_as;
	bool is_ours; /* kill the program when this process dies */
	char *out;    /* buffer for stdout and stderr, NULL: discard */
	size_t out_size;
};

/* Return the exit status, 127 if the program does not exist, or -errno. */
int spawn_wait(const struct spawn *, const char *const argv[]);
/*
 * Do the same as spawn_wait(), but return an error if the exit status is not 0.
 * The error contains the first line of the output.
 */
int spawn_check(
    const struct spawn *, const char *const argv[], struct errtext *);

/* Enter a namespace of ip-netns(8). */
int netns_enter(const char *name);
/*
 * Unblock all signals in a forked process, and restore the default action of
 * SIGPIPE.  A process that will call exec must use child_restore() instead.
 */
void signals_default(void);

#endif
