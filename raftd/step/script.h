/*
 * script.h - execute commands on a simulated cluster.
 *
 * The effects of a command are written to `out`.  Each delivered message is a
 * line "> message", followed by the messages and changes that it causes.
 * Entries are written as index.term.  raftstep(1) describes the commands.
 */
#ifndef RAFTD_STEP_SCRIPT_H
#define RAFTD_STEP_SCRIPT_H

#include <stdbool.h>
#include <stdio.h>

#include "raftd/step/cluster.h"

#define SCRIPT_ARGS_MAX 32

struct script {
	struct cluster *cluster; /* NULL before the command `cluster` */
	FILE *out;
	bool quiet; /* print no trace */
	char *arg[SCRIPT_ARGS_MAX];
	unsigned count;
	char error[240];
};

/*
 * Run one command.  The line is split into words in place, and an empty line
 * does nothing.  Return 0, or -EINVAL if the command is invalid.  An invalid
 * command changes nothing, and `error` contains the reason.
 */
int script_run(struct script *, char *line);
/* Free the cluster. */
void script_release(struct script *);
/* Print the name, arguments and purpose of each command. */
void script_help(FILE *);
/*
 * Find up to `max` names of commands that begin with this text.  Return the
 * number of names found.
 */
unsigned script_complete(const char *begin, const char **name, unsigned max);

/*
 * Run a file of scenarios, see raftstep(1), and compare the traces with the
 * expected ones.  If `rewrite` is set, replace the expected traces instead.
 *
 * Return 1 if all traces match, and 0 after printing a difference.  If the file
 * cannot be run, print the reason on standard error and return -ENOENT or
 * -EBADMSG.
 */
int scenario_run(const char *path, bool rewrite);

#endif
