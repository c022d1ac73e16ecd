/*
 * walk.h - the steps of wal_walk(), for a caller that follows a growing log.
 */
#ifndef RAFTWAL_REPAIR_WALK_H
#define RAFTWAL_REPAIR_WALK_H

#include <stdbool.h>

#include "raftwal/log/wal.h"

struct walk;

/*
 * The numbers of the first and the last segment to report; 0: no limit.  The
 * walk does not notice damage before them.
 */
struct walk_range {
	uint64_t first, last;
};

struct walk_options {
	struct walk_range range;
	bool follow; /* ignore unfinished writes at the end */
	/* Called for each record during walk_open().  Can be NULL. */
	void (*preview_cb)(const struct record *, void *ctx);
	wal_walk_cb walk_cb;
	void *ctx;
};

/*
 * Read the log to learn which records are hidden.  A record that is written
 * later never counts as hidden.  Return 0 or -errno.
 */
int walk_open(struct disk *, const struct walk_options *, struct walk **,
    struct errtext *);
void walk_close(struct walk *); /* accepts NULL */
/* Report the range.  Return 0, -errno, or the result of the callback. */
int walk_run(struct walk *, struct errtext *);
/* Like walk_run(), but report only the records written since the last call. */
int walk_more(struct walk *, struct errtext *);
/* Open, run and close a walk, like wal_walk(). */
int walk_once(struct disk *, const struct walk_options *, struct errtext *);

#endif
