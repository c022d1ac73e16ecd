/*
 * deadline.h - many deadlines, one timer.
 *
 * The deadlines form a binary heap.  Each deadline is embedded in the object
 * that it belongs to.  Setting a deadline is O(1) in practice if it is later
 * than most others.  Removing a deadline is O(log n).  Only deadlines_reserve()
 * allocates memory.
 */
#ifndef RAFTCTL_LIB_CLIENT_DEADLINE_H
#define RAFTCTL_LIB_CLIENT_DEADLINE_H

#include <stddef.h>
#include <stdint.h>

struct deadline {
	uint64_t at_ns;
	size_t place; /* index in the heap, from 1; 0: not set */
	void (*expired_cb)(struct deadline *);
};

struct deadlines {
	struct deadline **heap; /* [1..count] */
	size_t count;
	size_t cap;
};

/* Reserve room for a total of `count` deadlines.  Return 0 or -ENOMEM. */
int deadlines_reserve(struct deadlines *, size_t count);
void deadlines_release(struct deadlines *);

/* Set or move a deadline.  The caller must have reserved room for it. */
void deadline_set(struct deadlines *, struct deadline *, uint64_t at_ns);
/* Remove a deadline.  This has no effect if the deadline is not set. */
void deadline_cancel(struct deadlines *, struct deadline *);
/* Return the earliest deadline, or NULL. */
struct deadline *deadline_first(const struct deadlines *);

#endif
