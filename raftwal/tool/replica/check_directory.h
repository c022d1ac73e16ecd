/*
 * check_directory.h - the checks of `raftwal check`, which also decide whether
 * `raftwal repair` has succeeded.
 *
 * Functions return 0 if they could read the files, even if these are damaged.
 * Otherwise they return -errno, or a result of the callback other than 0.
 */
#ifndef RAFTWAL_TOOL_REPLICA_CHECK_DIRECTORY_H
#define RAFTWAL_TOOL_REPLICA_CHECK_DIRECTORY_H

#include "raftwal/log/wal.h"
#include "raftwal/tool/replica/stream_replica.h"
#include "raftwal/tool/waltool.h"

struct check {
	struct tool *tool;
	/* Receives each problem.  `entries` is {0, 0} unless the problem is
	 * about old entries of a stream group. */
	int (*problem_cb)(
	    const struct wal_problem *, struct entry_range entries, void *ctx);
	void *ctx;
	/* A dry run has judged the segments already.  Skip the checks whose
	 * result depends on their repair. */
	bool is_repair_pending;
	/* results */
	struct wal_report log;
	uint64_t damaged; /* problems for which wal_is_damage() is true */
	struct errtext error;
};

/* Return true, after a pause, if a running server may explain a problem. */
bool check_should_retry(const struct tool *, int tries);
/* Check the segments.  Call this function first: it resets the results. */
int check_log(struct check *);
/*
 * Check the identity file, the snapshots, and that a server finds its log.  For
 * a stream group, also check the old entries and, if the segments are intact,
 * the index files.  For group 1 without -g, also check that no other group has
 * lost its directory.
 */
int check_other_files(struct check *);

#endif
