/*
 * append_entries.h - append entries to a topic, for `append`, `ask` and
 * `job add`.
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

struct new_jobs {
	const char *topic;
	const char *value; /* as an operand; NULL: read standard input */
	const char *request_id;
	bool is_raw;
	bool ends_with_nul;	     /* each job of the input */
	uint64_t attempts, delay_ms; /* 0: not given */
};

/* Add jobs, and return the exit status. */
int append_jobs(struct cli *, const struct new_jobs *);

#endif
