/*
 * run_raftctl.h - run raftctl as a child, and read its JSON output.
 */
#ifndef RAFTD_OPERATOR_RUN_RAFTCTL_H
#define RAFTD_OPERATOR_RUN_RAFTCTL_H

#include <jansson.h>
#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"

#define RAFTCTL_TIMED_OUT 124

struct raftctl {
	pid_t pid;
	int out, err; /* files in memory */
	int error;    /* -errno if the child did not start */
};

/*
 * Start raftctl with these arguments, which are separated by spaces.  No
 * argument can contain a space.  `input` is written to its standard input, and
 * can be NULL.  A string is written as plain text.
 */
void raftctl_start(struct raftctl *, const json_t *input, const char *format,
    ...) __attribute__((format(printf, 3, 4)));
/*
 * Wait for raftctl, and return its exit status.  If `lines` is not NULL, set it
 * to an array of the output records.  After a failure, set the error text.
 */
int raftctl_finish(struct raftctl *, json_t **lines, struct errtext *);

#endif
