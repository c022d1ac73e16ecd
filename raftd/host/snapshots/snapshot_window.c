/*
 * snapshot_window.c - limit the unacknowledged bytes of a snapshot.
 */
#include "raftd/host/snapshots/snapshot_window.h"

#include <sys/param.h>

#include "raftd/host/snapshots/snapshot_chunk.h"

#define FIRST_LEN 16384 /* an eighth of a second at 1 Mbit/s */
#define ADDED_LEN 2048
#define CHUNKS_MIN 4 /* the link stays busy while one is acknowledged */
/* A window this small for this long is not the cause of the delay. */
#define NARROW_LEN 8192
#define NARROW_NS UINT64_C(10000000000)

void
window_init(struct snap_window *w, uint64_t len_max, uint64_t election_ns)
{
	*w = (struct snap_window){.len = FIRST_LEN,
	    .len_max = MAX(len_max, FIRST_LEN),
	    .election_ns = election_ns,
	    .least_ns = UINT64_MAX};
}

void
window_add_acked(struct snap_window *w, uint64_t len)
{
	w->acked += len;
}

/* Start from this round trip if the route has become longer, or is crowded. */
static void
update_least(struct snap_window *w, uint64_t trip_ns)
{
	w->narrow_ns = w->len < NARROW_LEN ? w->narrow_ns + trip_ns : 0;
	if (trip_ns < w->least_ns || w->narrow_ns >= NARROW_NS)
		w->least_ns = trip_ns;
}

void
window_add_trip(struct snap_window *w, uint64_t trip_ns)
{
	uint64_t allowed_ns, len;

	update_least(w, trip_ns);
	allowed_ns = w->least_ns + w->election_ns / 4;
	len = trip_ns <= allowed_ns / 2
		  ? 2 * w->len
		  : w->len * (allowed_ns * 1024 / trip_ns) / 1024 + ADDED_LEN;
	if (len > w->len) {
		/* A short round trip proves nothing for an unused window. */
		if (w->acked < w->len / 2)
			return;
		w->acked = 0;
	}
	w->len = MIN(len, w->len_max);
}

size_t
window_chunk_len(const struct snap_window *w)
{
	return (size_t)MIN(w->len / CHUNKS_MIN, CHUNK_LEN_MAX);
}
