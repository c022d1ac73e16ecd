/*
 * gather.c - decide when the leader proposes the waiting writes.
 */
#include "raftd/host/dispatch/gather.h"

bool
gather_is_complete(
    struct gather *ga, unsigned waiting, unsigned open, uint64_t now_ns)
{
	unsigned seen = waiting + open;

	if (waiting < ga->usual && waiting < GATHER_WRITES_MAX &&
	    now_ns - ga->batch_ns < GATHER_NS)
		return false;
	/* Raise `usual` immediately, but lower it gradually, because `seen` can
	 * be too low.  A client is not counted between an answer and the
	 * arrival of its next request. */
	if (seen >= ga->usual)
		ga->usual = seen;
	else
		ga->usual -= (ga->usual - seen + 3) / 4;
	ga->batch_ns = now_ns;
	return true;
}

uint64_t
gather_deadline(const struct gather *ga)
{
	return ga->batch_ns + GATHER_NS;
}
