/*
 * demo_cluster.h - a cluster of five servers for a demonstration, with a record
 * of all steps and their results.
 *
 * The cluster is a lab of raftlab(1) in a temporary directory, with three
 * voters and two learners.  A pipe connects the calling process to a cleanup
 * process, the keeper.  When the calling process exits or is killed, the pipe
 * closes, and the keeper removes the servers and files.
 *
 * The demonstration uses a single key.  Its reads and writes are recorded in
 * the format of loadgen-history(5).
 */
#ifndef FAULTS_DEMO_CLUSTER_H
#define FAULTS_DEMO_CLUSTER_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"

#define DEMO_SERVERS 5
#define DEMO_VOTERS 3
#define DEMO_STEPS_MAX 24
#define DEMO_TERMS_MAX 64
#define DEMO_ARGS_MAX 4 /* maximum number of options for raftd */

struct demo_step {
	char what[96], outcome[128];
};

struct demo_cluster {
	/* temporary directory; its subdirectory "lab" contains the lab */
	char dir[PATH_MAX];
	char client[DEMO_SERVERS + 1][256], peer[DEMO_SERVERS + 1][256];
	int control; /* pipe to the keeper, or -1 */
	pid_t keeper;
	FILE *history;
	unsigned ops, count;
	/* number of the failed step, starting at 1; 0 if no step failed */
	unsigned failed;
	struct demo_step step[DEMO_STEPS_MAX];
	char acknowledged[32]; /* last acknowledged value */
	char read[32];	       /* last value that was read */
};

/* The result of a demonstration. */
struct demo_verdict {
	bool is_linearizable;
	char why[256];	 /* reason that `loadgen check` gives for a violation */
	unsigned states; /* number of distinct server states at the end */
	uint64_t term;	 /* term with two leaders, or 0 */
	unsigned leader[2];
};

/*
 * Start a cluster.  raftd_args is a NULL-terminated list of options for raftd.
 * After an error, all files and processes are removed.
 */
int demo_open(
    struct demo_cluster *, const char *const raftd_args[], struct errtext *);
void demo_close(struct demo_cluster *);

/* Run a raftlab command such as "kill 3 4 5".  Return 0 or -EIO. */
int demo_raftlab(struct demo_cluster *, const char *words);
/*
 * Make server `id` the leader, and wait until all servers have the leader's
 * log.  Return 0 or -ETIMEDOUT.
 */
int demo_make_leader(struct demo_cluster *, unsigned id);
/*
 * Run raftctl to send a command to server `at`, and return the exit status of
 * raftctl.  `words` are the arguments, and `what` describes the step.
 */
int demo_raftctl(struct demo_cluster *, unsigned at, const char *what,
    const char *const words[]);
/*
 * Wait up to a few seconds until one of the servers `ids` is the leader and the
 * others have the leader's log.  Return the ID of the leader, or 0 after a
 * timeout.
 */
unsigned demo_leader(struct demo_cluster *, const char *ids);
void demo_put(struct demo_cluster *, const char *ids, const char *value);
void demo_get(struct demo_cluster *, const char *ids);
int demo_check(struct demo_cluster *, struct demo_verdict *, struct errtext *);

#endif
