/*
 * shared_bytes.h - output that several clients get from one copy.
 *
 * The bytes count once for the process.  The output of a user refers to them
 * through that user's view, so they also count once for each such user.
 */
#ifndef RAFTD_GATEWAY_COMMON_SHARED_BYTES_H
#define RAFTD_GATEWAY_COMMON_SHARED_BYTES_H

#include <bsd/sys/tree.h>

#include "raftctl/lib/wire/mp.h"

struct process;
struct upstream;

struct shared_bytes {
	unsigned refs;
	struct process *process;
	struct mp_buf bytes;
	RB_HEAD(view_tree, shared_view) views;
};

struct shared_view {
	unsigned refs;
	struct upstream *user;
	struct shared_bytes *shared;
	RB_ENTRY(shared_view) node;
};

/*
 * Take over the buffer, and return one reference.  If out of memory, release
 * the buffer and return NULL.
 */
struct shared_bytes *shared_bytes_new(struct process *, struct mp_buf *);
void shared_bytes_unref(struct shared_bytes *); /* accepts NULL */
/* Return a reference to the user's view, or NULL if out of memory. */
struct shared_view *shared_view_get(struct shared_bytes *, struct upstream *);
void shared_view_unref(struct shared_view *); /* accepts NULL */

#endif
