/*
 * sorted_runs.h - find the keys of a watcher in a large revision.
 *
 * The deletion of a range adds its changes in the order of their keys.  All
 * watchers together check this order once, and each can then search instead of
 * reading the whole revision.  A zeroed struct knows no revision.
 */
#ifndef RAFTD_HOST_REQUESTS_WATCH_SORTED_RUNS_H
#define RAFTD_HOST_REQUESTS_WATCH_SORTED_RUNS_H

#include "raftd/fsm/key_set.h"
#include "raftd/host/base/base.h"

#define SORTED_RUNS_MAX 128 /* further changes are read one by one */

/* The next revision of a lagging watcher. */
struct revision {
	uint64_t rev;
	size_t first; /* its first change in the history */
};

struct sorted_runs {
	uint64_t rev;
	size_t count;
	size_t end[SORTED_RUNS_MAX]; /* the check has reached the last end */
};

/*
 * Return the number of the next change after `at` that can be in the set.  This
 * reads only a few changes of the revision.
 */
size_t sorted_runs_skip(struct sorted_runs *, const struct host *,
    struct revision, const struct key_set *, size_t at);

#endif
