/*
 * observe_check.h - detect a change number of `elect --observe` that is ahead
 * of the whole cluster.  A server would wait for that number in silence.
 *
 * No linearizable read returns the newest change number.  The check therefore
 * asks the leader for the end of the log, and compares the numbers when the
 * observer's server has applied the log up to there.
 */
#ifndef RAFTCTL_COMMAND_LOCKS_OBSERVE_CHECK_H
#define RAFTCTL_COMMAND_LOCKS_OBSERVE_CHECK_H

#include "raftctl/cli/cli.h"

struct observe_check {
	struct cli *cli;
	const char *name; /* of the election */
	/* the number is from the user, or from an earlier connection */
	bool is_due;
	uint64_t index; /* that the server must apply; 0: not known yet */
};

/*
 * Continue the check after a response.  Return a negative number if the command
 * should continue, else the exit status.
 */
int observe_check_since(struct observe_check *, uint64_t since);

#endif
