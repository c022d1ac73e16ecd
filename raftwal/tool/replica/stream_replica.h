/*
 * stream_replica.h - find out which old entries the replica of a stream group
 * needs, and which of them its directory lacks.
 *
 * The checksums of a log cannot show that its beginning is missing.  Only the
 * state says where the oldest record is.  This module therefore builds the
 * state as a starting server does: from the newest valid snapshot and all
 * entries after it.
 *
 * The disk must be the plain directory, not an archive view.  The server may be
 * running.  Functions return 0 or -errno.
 */
#ifndef RAFTWAL_TOOL_REPLICA_STREAM_REPLICA_H
#define RAFTWAL_TOOL_REPLICA_STREAM_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/repair/rebuild_segment.h"

/* The entries [from..to]. */
struct entry_range {
	uint64_t from, to;
};

struct entry_ranges {
	struct entry_range *range;
	size_t count, cap;
};

struct stream_replica {
	/* False if no valid snapshot reaches the log in wal/.  Only `base` is
	 * known then. */
	bool has_state;
	bool is_damaged; /* the state ends early, at damage in wal/ */
	uint64_t base;	 /* the server reads only entries after this index */
	uint64_t needs;	 /* first entry that the state refers to */
	/* A new replica can start from this one: the base is 0, or a valid
	 * snapshot lies between the base and `needs`. */
	bool has_base_snapshot;
	struct rebuild_options log; /* group, last entry and terms */
	/* Missing entries, in ascending order.  A gap is either before `needs`
	 * or not, and either after the base or not. */
	struct entry_ranges gaps;
};

/* Read all but the gaps.  Release the replica even after an error. */
int stream_replica_read(
    struct disk *, struct stream_replica *, struct errtext *);
/* Like stream_replica_read(), but also read the whole log and set `gaps`. */
int stream_replica_inspect(
    struct disk *, struct stream_replica *, struct errtext *);
void stream_replica_release(struct stream_replica *);

/* Return true if the state refers to the entries of a gap. */
static inline bool
stream_replica_needs(const struct stream_replica *r, struct entry_range gap)
{
	return gap.from >= r->needs;
}

/* Return true if the replica can send all its records to a new replica. */
static inline bool
stream_replica_is_complete(const struct stream_replica *r)
{
	return r->has_state && r->has_base_snapshot && r->gaps.count == 0;
}

#endif
