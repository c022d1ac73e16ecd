/*
 * complete.h - complete a word on the command line.
 */
#ifndef RAFTCTL_COMMAND_COMPLETE_H
#define RAFTCTL_COMMAND_COMPLETE_H

#include "raftctl/cli.h"

#define COMPLETE_MAX 100 /* largest number of candidates */

typedef void complete_cb(const char *candidate, void *ctx);

/*
 * Complete the last word of argv, which may be empty.  argv contains the words
 * after the name of the program.  If necessary, query the servers that argv or
 * *cli selects, with a short timeout.  Ignore failures.
 */
void complete_words(
    struct cli *, int argc, char **argv, complete_cb *, void *ctx);

#endif
