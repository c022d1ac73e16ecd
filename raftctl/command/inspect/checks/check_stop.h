/*
 * check_stop.h - the options and the check that `health` and `wait` share.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_STOP_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_STOP_H

#include "raftctl/command/inspect/checks/check_failures.h"

/* The values of cmd_health_options. */
struct health_options {
	struct stop_request stop;
	bool asks_stop; /* `stop` is not empty */
	bool is_strict;
};

/* Return a negative number if the command should continue, else the status. */
int health_read_options(
    struct cli *, int argc, char **argv, struct health_options *);
/*
 * Select group 1, and add the findings about a stop.  First wait for a leader
 * of that group, without which the other groups are unknown.  Only this wait
 * obeys the time limit.  Return WIRE_OK, or the error that it stores in *e.
 */
enum wire_status check_stop(struct cli *, struct findings *,
    const struct stop_request *, struct wire_error *e);

#endif
