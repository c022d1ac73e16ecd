/*
 * snapshot_timing.h - decide when the log has grown enough for another
 * snapshot.
 *
 * A snapshot keeps the log short and the next startup fast.  However, the
 * server must read, compress and write the whole state.  Under load the server
 * therefore waits between snapshots, for SNAPSHOT_PAUSE_FACTOR times as long as
 * the last one took.  To bound disk usage, the wait ends when the log has grown
 * by SNAPSHOT_GROWTH_MAX times the snapshot threshold (`limit`).
 *
 * The servers of a cluster apply the same entries, but start their snapshots at
 * different log sizes.  This keeps a majority of the servers from taking
 * snapshots at the same time.
 *
 * This module reads no clock and does not access the host.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_SNAPSHOT_TIMING_H
#define RAFTD_HOST_SNAPSHOTS_SNAPSHOT_TIMING_H

#include <stdbool.h>
#include <stdint.h>

#define SNAPSHOT_PAUSE_FACTOR 20 /* pause, in durations of the last snapshot */
#define SNAPSHOT_GROWTH_MAX 3	 /* no pause above this multiple of the limit */

struct pace {
	uint64_t limit; /* snapshot threshold in log bytes; 0: no snapshots */
	uint64_t last;	/* bytes of the last snapshot, or 0 */
	uint64_t server;
	/* start and end of the last snapshot; 0: none since startup */
	uint64_t began_ns, ended_ns;
};

/*
 * Return true if a snapshot is due.  `grown` is the growth of the log in bytes
 * since the last snapshot began.
 */
bool snapshot_is_due(const struct pace *, uint64_t grown, uint64_t now_ns);

#endif
