/*
 * snapshot_timing.c - decide when the log has grown enough for another
 * snapshot.
 */
#include "raftd/host/snapshots/snapshot_timing.h"

bool
snapshot_is_due(const struct pace *p, uint64_t grown, uint64_t now_ns)
{
	/* If the last snapshot is larger than the limit, wait until the log has
	 * grown by the size of that snapshot.  The server then writes no more
	 * bytes for snapshots than for the log. */
	uint64_t limit = p->last > p->limit ? p->last : p->limit;
	uint64_t took = p->ended_ns - p->began_ns;

	if (p->limit == 0 || grown < limit)
		return false;
	if (grown / SNAPSHOT_GROWTH_MAX >= limit)
		return true;
	return grown - limit >= limit / 8 * (p->server % 4) &&
	       now_ns - p->ended_ns >= SNAPSHOT_PAUSE_FACTOR * took;
}
