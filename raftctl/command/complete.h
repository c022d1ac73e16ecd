/*
 * complete.h - complete a word on the command line.
 */
#ifndef RAFTCTL_COMMAND_COMPLETE_H
#define RAFTCTL_COMMAND_COMPLETE_H

#include "raftctl/cli/cli.h"

#define COMPLETE_MAX 100 /* largest number of candidates */

typedef void complete_cb(const char *candidate, void *ctx);

/*
 * Complete the last word of argv.  That word may be empty.  argv contains the
 * words after the name of the program.  If necessary, query the servers with a
 * short timeout, and ignore failures.  Options in argv or the settings in *cli
 * determine which servers are queried.  Unless the caller quotes the
 * candidates, omit those with blanks or special characters of a shell.
 */
void complete_words(struct cli *, int argc, char **argv, bool caller_quotes,
    complete_cb *, void *ctx);

#endif
