/*
 * tick.c - entries that the leader writes as time passes.
 *
 * A tick entry records the wall clock, or advances the replicated time.  The
 * leader writes a tick as soon as a lease or a record expires.
 *
 * A server that starts continues from the last stamp in its log, and loses the
 * time since then.  That can only delay a deadline.  To limit the delay, the
 * leader also writes ticks while a deadline is pending: at intervals, before it
 * stops, and when a member connects, because that member may have restarted.
 *
 * A tick takes effect only when it is committed, like any other entry.  A
 * deposed leader that does not know about its successor therefore cannot end a
 * lease.
 */
#include "raftd/host/replicate/replicate.h"

#include <sys/param.h>

#include "raftd/host/records/replica_report.h"

/* delay before retrying a refused proposal */
#define TICK_RETRY_NS (10u * 1000 * 1000)

#define TICK_PART 100 /* of the time until the next deadline */
/* Records need no exact expiry, and with many partitions one is always near. */
#define STREAM_TICK_MIN_MS 60000
#define TICK_MAX_MS (3600u * 1000)

#define CLOCK_SLACK_MS 1000 /* precision of the wall time of entries */
/* minimum interval between entries that record the wall clock */
#define CLOCK_NOTE_NS 1000000000ull
/*
 * The note is repeated after this many entries, so that a reader of the log's
 * end finds one nearby.  Stream groups keep a list of their notes instead.
 */
#define CLOCK_NOTE_ENTRIES 32768

/*
 * Record the wall clock in the log if the last recorded clock offset is no
 * longer correct.  This happens after all servers were down, or if an operator
 * has set the clock.
 *
 * Readers of the log and of snapshots add this offset to a stamp to get the
 * time of day.  Leases and the age of records do not depend on the offset, so a
 * wrong clock cannot end a lease or delete a record.
 */
void
tick_note_clock(struct host *h)
{
	uint64_t wall = h->now.wall_ms,
		 noted = replicated_now(h) + h->clock.offset;
	const bool is_correct =
	    (noted > wall ? noted - wall : wall - noted) < CLOCK_SLACK_MS;
	const bool is_near =
	    h->ops->keys == NULL ||
	    h->log.last < h->replicate.clock_note_index + CLOCK_NOTE_ENTRIES;

	if (h->st.role != RAFT_LEADER || h->broken ||
	    h->now.mono_ns < h->replicate.clock_note_ns ||
	    (is_correct && is_near))
		return;
	/* The offset changes only when the entry is applied.  More entries
	 * meanwhile could arrive faster than a slow cluster commits them. */
	if (h->replicate.clock_note_index > h->applied &&
	    h->replicate.clock_note_term == h->hard.term)
		return;
	if (!core_propose_tick(h, is_correct ? noted : wall))
		return;
	h->replicate.clock_note_ns = h->now.mono_ns + CLOCK_NOTE_NS;
	h->replicate.clock_note_index = h->log.last;
	h->replicate.clock_note_term = h->hard.term;
}

/* Return the longest time from the last entry to the next tick. */
static uint64_t
get_interval(const struct host *h, uint64_t due)
{
	const uint64_t ms =
	    due > h->clock.stamp ? (due - h->clock.stamp) / TICK_PART : 0;
	const uint64_t least =
	    h->ops->keys != NULL ? DUE_TICK_MS : STREAM_TICK_MIN_MS;

	if (h->replicate.linked_ns > h->clock.stamp_ns)
		return DUE_TICK_MS;
	return MIN(MAX(ms, least), TICK_MAX_MS);
}

/*
 * Set *at to the replicated time at which the next tick is due, and return
 * true.  Return false if no tick is needed, or if an unapplied entry in the log
 * will have the same effect as a tick.
 */
static bool
get_next_tick(const struct host *h, uint64_t *at)
{
	uint64_t tick, due;
	bool is_pending = h->log.last > h->applied;

	if (h->st.role != RAFT_LEADER || h->ops->due == NULL ||
	    host_is_below_floor(h))
		return false;
	/* A cleaning needs one entry after the snapshot that it names. */
	due = replica_erase_base(h) == h->log.last ? 0 : h->ops->due(h->fsm);
	if (due == UINT64_MAX ||
	    (is_pending && (h->clock.stamp >= due ||
			       h->replicate.tick_index > h->applied)))
		return false;
	tick = h->clock.stamp + get_interval(h, due);
	*at = due < tick ? due : tick;
	return true;
}

void
tick_note_link(struct host *h)
{
	h->replicate.linked_ns = h->clock.steady_ns;
}

void
tick_before_stop(struct host *h)
{
	uint64_t at;

	if (!h->broken && get_next_tick(h, &at) &&
	    replicated_now(h) >= h->clock.stamp + DUE_TICK_MS)
		(void)core_propose_tick(h, 0);
}

void
tick_turn(struct host *h)
{
	uint64_t at;

	if (h->broken || !get_next_tick(h, &at) || replicated_now(h) < at)
		return;
	if (core_propose_tick(h, 0))
		h->replicate.tick_index = h->log.last;
	else
		h->replicate.tick_retry_ns = h->now.mono_ns + TICK_RETRY_NS;
}

uint64_t
tick_deadline(const struct host *h)
{
	uint64_t now_ns = h->now.mono_ns, at, at_ns;

	if (!get_next_tick(h, &at))
		return UINT64_MAX;
	/* Use h->clock.steady_ns, which advances at the same rate as replicated
	 * time. */
	if (at <= h->clock.stamp ||
	    __builtin_mul_overflow(at - h->clock.stamp, MS_NS, &at_ns))
		at_ns = 0;
	at_ns += h->clock.stamp_ns;
	if (at_ns > h->clock.steady_ns)
		return now_ns + (at_ns - h->clock.steady_ns);
	return h->replicate.tick_retry_ns > now_ns ? h->replicate.tick_retry_ns
						   : now_ns + TICK_RETRY_NS;
}
