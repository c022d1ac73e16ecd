/*
 * bench_cluster.h - start and stop a cluster for a bench, with raftlab(1) in a
 * temporary directory.
 *
 * A supervisor process starts the cluster.  A pipe connects the supervisor with
 * loadgen.  When loadgen closes the pipe or exits, the supervisor removes the
 * servers and their files.  The cleanup therefore also happens if loadgen is
 * killed.
 */
#ifndef LOADGEN_BENCH_CLUSTER_H
#define LOADGEN_BENCH_CLUSTER_H

#include <jansson.h>
#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"

#define LAB_SERVERS_MAX 16 /* the limit of raftlab */
#define LAB_OUT_MAX 65536  /* limit for the output of raftlab */

struct lab_config {
	const char *parent; /* parent of the temporary directory */
	unsigned servers;
	char **raftd_args; /* ends with NULL */
	/* options of `raftlab up`; ends with NULL */
	const char *raftlab_args[3];
};

/*
 * Value of RAFT_ENDPOINTS while the options are parsed.  The parser requires an
 * address, but the cluster does not exist yet.
 */
#define LAB_NO_ENDPOINTS "unix:/started-by-loadgen-bench"

/* Set the defaults: three servers, in TMPDIR or /tmp. */
void lab_config_init(struct lab_config *);
/*
 * Parse argv[i] if it is the option --servers or --dir.  Return the number of
 * arguments that the option uses, or 0 if argv[i] is neither of these options.
 * If the value is invalid, print an error and set *status to the exit status.
 */
int lab_config_parse(
    struct lab_config *, unsigned servers_max, char **argv, int i, int *status);
/* Add the cluster configuration to the "conditions" object of a result. */
void lab_config_json(const struct lab_config *, json_t *conditions);

struct lab {
	char dir[PATH_MAX];	 /* temporary directory */
	char path[PATH_MAX + 8]; /* directory of the cluster, in `dir` */
	char raftlab[PATH_MAX], raftctl[PATH_MAX]; /* paths of the programs */
	char *endpoints;
	pid_t supervisor;
	int control;
};

/*
 * Start a cluster.  Return 0, -EINTR if *stop was set, or another error.  The
 * reason is in errtext or on standard error.  After an error, there are no
 * remaining processes or files.
 */
int lab_start(struct lab *, const struct lab_config *, const volatile int *stop,
    struct errtext *);
/*
 * Stop the servers and remove all files.  Return 0 if everything was removed.
 * This function does nothing after a failed lab_start().
 */
int lab_stop(struct lab *);

/*
 * Kill a server with SIGKILL.  Return the time of the kill (CLOCK_MONOTONIC, in
 * ns), or 0 if the server was not running.
 */
uint64_t lab_kill(struct lab *, unsigned id);
int lab_start_server(struct lab *, unsigned id);
/* Start a server and add it to the cluster. */
int lab_add(struct lab *);
/*
 * Run raftctl with a timeout of one minute.  `words` are the arguments,
 * followed by NULL.  Return 0, or -ECHILD if raftctl fails.  In that case,
 * raftctl prints the reason.
 */
int lab_raftctl(struct lab *, const char *const words[]);
/*
 * Run faults(8).  `words` are the arguments, followed by NULL.  Return 0, or
 * -ECHILD if faults(8) fails.  In that case, faults(8) prints the reason.
 */
int lab_faults(struct lab *, const char *const words[]);
/* Wait until every server is running and up to date. */
int lab_wait_healthy(struct lab *);
/* Return the processor time (user and system) of all servers in seconds. */
double lab_cpu_s(struct lab *);

/*
 * Measure how long pwrite() and fdatasync() take on an existing file in the
 * temporary directory.  Return {"p50", "p99", ...} in milliseconds.
 */
json_t *lab_fsync(struct lab *);

#endif
