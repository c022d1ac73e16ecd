/*
 * lease_clock.c - replicated time, the clock by which leases expire.  Each
 * entry carries a replicated time, called its stamp.
 *
 * Replicated time continues from the last stamp in the log.  The leader creates
 * or receives the entry with that stamp, and from then on adds the time that
 * passes on its boot clock.  Replicated time therefore never runs faster than
 * the servers' clocks.  The stamps of two entries differ by at most the time
 * that passed between their creation.
 *
 * A new leader counts from the moment when it received its last entry.  The
 * duration of the election therefore counts, but the transit time of that entry
 * does not.  No lease expires before the new leader writes an entry.  Time
 * during which all servers are stopped does not count.
 *
 * The wall clock provides only the first stamp of a cluster.  A recovered or
 * restored cluster continues the time of the original cluster.  For readers
 * that need the time of day, the log contains the difference between the wall
 * clock and the stamps (tick.c).
 *
 * A clock jump does not count if it is longer than any turn of a healthy
 * server.  Such a jump means that the server was paused, or that someone has
 * set the clock.
 */
#include "raftd/host/base/base.h"

void
replicated_time_advance(struct host *h, uint64_t mono_ns)
{
	uint64_t step = mono_ns - h->now.mono_ns;
	uint64_t max = 2 * h->opt.election_ns + DUE_TICK_MS * MS_NS;

	if (step <= max)
		h->clock.steady_ns += step;
}

uint64_t
replicated_now(const struct host *h)
{
	return h->clock.stamp +
	       (h->clock.steady_ns - h->clock.stamp_ns) / MS_NS;
}

uint64_t
replicated_next_stamp(struct host *h)
{
	uint64_t now = replicated_now(h);

	if (h->clock.stamp == 0) {
		h->clock.stamp = h->now.wall_ms > 0 ? h->now.wall_ms : 1;
		h->clock.stamp_ns = h->clock.steady_ns;
	} else {
		h->clock.stamp_ns += (now - h->clock.stamp) * MS_NS;
		h->clock.stamp = now;
	}
	return h->clock.stamp;
}

/*
 * Set the replicated time to `stamp`, the timestamp of the log's new last
 * entry.  The time can go backwards if an entry with a later timestamp was
 * replaced, but never before the time of the state machine.  Otherwise no lease
 * would expire until the stamps have caught up.
 */
void
replicated_set_stamp(struct host *h, uint64_t stamp)
{
	/* No leader wrote entry 1 or the entries of a recovery, so they have no
	 * stamp. */
	if (stamp == 0)
		return;
	h->clock.stamp =
	    stamp > h->state.applied_stamp ? stamp : h->state.applied_stamp;
	h->clock.stamp_ns = h->clock.steady_ns;
}
