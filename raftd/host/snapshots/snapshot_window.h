/*
 * snapshot_window.h - limit the unacknowledged bytes of a snapshot.
 *
 * A long link needs megabytes in flight.  On a narrow link, heartbeats would
 * wait behind them for seconds.  The window therefore starts small, and follows
 * the round trips of the heartbeats to the receiver.  The acknowledgements of
 * chunks are no measure, because they also wait for the receiver's disk.
 *
 * The rule is that of FAST TCP: scale the window by the allowed round trip over
 * the measured one, and add a constant, so that transfers share a link evenly.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_SNAPSHOT_WINDOW_H
#define RAFTD_HOST_SNAPSHOTS_SNAPSHOT_WINDOW_H

#include <stddef.h>
#include <stdint.h>

struct snap_window {
	uint64_t len, len_max;
	uint64_t election_ns;
	uint64_t least_ns;  /* round trip without a queue */
	uint64_t narrow_ns; /* time for which the window has been very small */
	uint64_t acked;	    /* bytes since the last growth */
};

void window_init(struct snap_window *, uint64_t len_max, uint64_t election_ns);
void window_add_acked(struct snap_window *, uint64_t len);
/* Adapt the window to the round trip of a heartbeat. */
void window_add_trip(struct snap_window *, uint64_t trip_ns);
size_t window_chunk_len(const struct snap_window *);

#endif
