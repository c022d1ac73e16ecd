/*
 * copyhelp.h - keep a stream group from copying its old records, so that a test
 * can prepare the state that the copies are to change.
 */
#ifndef TESTS_UNIT_HOST_COPYHELP_H
#define TESTS_UNIT_HOST_COPYHELP_H

#include "raftd/host/base/base.h"

static inline struct collection *
begin_no_copies(const struct fsm *, uint64_t, bool)
{
	return nullptr;
}

/* Let each round of copies run out of memory, until the server restarts. */
static inline void
prevent_copies(struct host *h)
{
	static struct fsm_copy_ops copy;
	static struct fsm_ops ops;

	ops = *h->ops;
	copy = *ops.copy;
	copy.begin = begin_no_copies;
	ops.copy = &copy;
	h->ops = &ops;
}

#endif
