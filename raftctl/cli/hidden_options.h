/*
 * hidden_options.h - global options that a command hides, because one of its
 * own options has the same letter or name, such as -s in `lock`.
 */
#ifndef RAFTCTL_CLI_HIDDEN_OPTIONS_H
#define RAFTCTL_CLI_HIDDEN_OPTIONS_H

#include "raftctl/cli/cli.h"

/*
 * Record in cli->hiding that the command line has this option of the command,
 * if its letter hides a global option.  `word` is the option as it was written.
 */
void hidden_record_use(
    struct cli *, const struct program_option *, const char *word);
/*
 * Return the explanation of cli->hiding to append to an error, or "".  The text
 * is valid until the next call.
 */
const char *hidden_explain(const struct cli *);

#endif
