/*
 * late_options.h - accept options after operands, as in `get KEY -j`.
 *
 * The commands read their options first.  Therefore, this module moves each
 * late option before the first operand.  It never moves a word that follows
 * "--", or a word that is the value in `put KEY -j`.
 */
#ifndef RAFTCTL_CLI_LATE_OPTIONS_H
#define RAFTCTL_CLI_LATE_OPTIONS_H

#include "raftctl/cli/cli.h"
#include "raftctl/cli/command_form.h"

/*
 * Reorder the arguments of cli->command.  argv[0] is the name of the command.
 * Return a negative number if the command should continue, else the exit
 * status.  The caller must reset optind afterwards.
 */
int late_options_move(struct cli *, int argc, char **argv);
/* Return the form of the command that its first operand selects. */
const struct command_form *late_options_form(
    const struct command *, const char *first);
/* Return true if an option can follow this number of operands. */
bool late_options_allowed(const struct command_form *, int operands);

#endif
