/*
 * append_entries.h - append entries to a topic, for `append` and `ask`.
 *
 * An entry is a record with the key TOPIC/ID, see `append` in raftrpc(5).
 */
#ifndef RAFTCTL_COMMAND_TOPICS_APPEND_ENTRIES_H
#define RAFTCTL_COMMAND_TOPICS_APPEND_ENTRIES_H

#include "raftctl/cli/cli.h"

/*
 * Run `append` or `ask`, and return the exit status.  If `asks` is true, the
 * entries are questions to a replicated program, and this function prints the
 * answers.
 */
int append_entries(struct cli *, int argc, char **argv, bool asks);

#endif
