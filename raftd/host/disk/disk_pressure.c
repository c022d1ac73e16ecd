/*
 * disk_pressure.c - handle a full or slow disk.
 */
#include "raftd/host/disk/disk_pressure.h"

#include "raftd/host/log/log.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshots.h"

#include <assert.h>
#include <string.h>

#define RETRY_MAX_NS UINT64_C(1000000000)
/* time to postpone the check for space while a snapshot is retried */
#define YIELD_NS UINT64_C(50000000)
/*
 * Leadership is transferred only to a voter that lags by at most this many
 * entries.  A voter with a larger lag could not catch up before the transfer
 * times out.
 */
#define SUCCESSOR_LAG_MAX 4096
/*
 * A write is much slower than another one if it takes this many times as long.
 * Equal disks differ by a factor of two, because a write may first have to wait
 * for the previous sync.
 */
#define SLOWER_FACTOR 4
#define HANG_TIMEOUTS 3 /* minimum of pressure_hang_ns(), election timeouts */

/* ---- the reserve ------------------------------------------------------- */

/*
 * Return true if the queued writes leave less than the reserve.  Before the
 * first write, the room in the log is unknown.  A shortage ends only if there
 * is room for more than a few writes.
 */
static bool
uses_reserve(const struct host *h)
{
	uint64_t bytes = h->log.bytes_out;

	if (pressure_reserve(h) == 0 || h->log.stored_seq == 0)
		return false;
	if (h->log.space.is_short)
		bytes += wal_segment_size(h->wal);
	return retain_lacks_reserve(h, bytes);
}

/*
 * Estimate the room of a log that can still grow.  The second half of a segment
 * is used only if the next one exists.
 */
static uint64_t
estimate_room(const struct host *h)
{
	uint64_t unused = h->log.space.free_bytes;

	return wal_segment_size(h->wal) / 2 + unused -
	       unused % h->opt.wal_segment_size;
}

/* ---- incomplete writes ------------------------------------------------- */

/* Return the age of the oldest incomplete write. */
static uint64_t
oldest_write_age(const struct host *h)
{
	return h->log.writes.writes_out == 0
		   ? 0
		   : h->now.mono_ns -
			 h->log.writes.begun_ns[h->log.writes.oldest %
						PRESSURE_WRITES_MAX];
}

static void
start_shortage(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;

	if (h->log.space.is_short)
		return;
	h->log.space.is_short = true;
	h->log.space.last = h->st.durable;
	s->check_ns = h->now.mono_ns;
	s->report_ns = h->now.mono_ns;
	h->log.space.handovers = 0;
	host_log(h, HOST_ERROR, "event=nospace text=\"%s\"",
	    "no disk space for the log: the server accepts no writes");
}

bool
pressure_write_done(struct host *h, struct job *j)
{
	struct log_writes *w = &h->log.writes;
	struct disk_pressure *s = &h->disk_state.pressure;

	assert(w->writes_out > 0);
	w->writes_out--;
	w->oldest = j->seq + 1;
	/* Do not count the time in which a write waited for space. */
	if (!j->again)
		s->write_ns = h->now.mono_ns - j->since_ns;
	if (j->is_short)
		start_shortage(h);
	h->log.space.room = j->is_short ? j->room : estimate_room(h);
	if (!job_is_nospace(j->error))
		return false;
	start_shortage(h);
	j->error = 0;
	j->again = true;
	STAILQ_INSERT_TAIL(&w->parked, j, link);
	w->parked_count++;
	return true;
}

/* Resubmit the writes that were waiting for space, in their original order. */
static void
submit_parked(struct host *h)
{
	struct job_queue q = STAILQ_HEAD_INITIALIZER(q);
	struct job *j;

	STAILQ_CONCAT(&q, &h->log.writes.parked);
	h->log.writes.parked_count = 0;
	while ((j = STAILQ_FIRST(&q)) != NULL) {
		STAILQ_REMOVE_HEAD(&q, link);
		host_submit_job(h, j);
	}
}

void
pressure_retry_done(struct host *h, const struct job *j)
{
	struct disk_pressure *s = &h->disk_state.pressure;

	s->retrying = false;
	if (job_is_nospace(j->error)) {
		retain_correct_room(h);
		return;
	}
	if (j->error != 0) {
		host_fail_log(h, j->error);
		return;
	}
	if (uses_reserve(h)) {
		h->log.space.room = estimate_room(h);
	} else {
		h->log.space.is_short = false;
		s->report_ns = h->now.mono_ns;
		host_log(h, HOST_INFO, "event=space waiting=%u",
		    h->log.writes.parked_count);
	}
	submit_parked(h);
}

bool
pressure_drained(const struct host *h)
{
	return h->log.next_write == NULL ||
	       !STAILQ_EMPTY(&h->log.writes.parked);
}

/* ---- space of the members ---------------------------------------------- */

void
pressure_set_peer(struct host *h, uint64_t peer, bool full)
{
	struct peer *p = host_peer(h, peer);

	if (p != NULL)
		p->full_until =
		    full ? h->now.mono_ns + 2 * h->opt.election_ns : 0;
}

static void
report_space(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;

	if (h->now.mono_ns < s->report_ns)
		return;
	/* Repeat the report while space is short.  When there is space again,
	 * report that only once. */
	s->report_ns = h->log.space.is_short
			   ? h->now.mono_ns + h->opt.election_ns / 2
			   : UINT64_MAX;
	mp_buf_reset(&h->wire);
	space_put(&h->wire, h->group_id, h->log.space.is_short);
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if (h->st.config.member[i].id != h->opt.id)
			host_send_wire(h, h->st.config.member[i].id);
}

/*
 * Return the voter with the longest log among the voters that have space, have
 * stored entry `index`, and needed less than `write_ns` for their last write.
 * Return RAFT_NONE if no voter qualifies.
 */
static uint64_t
find_successor(struct host *h, uint64_t index, uint64_t write_ns)
{
	struct raft_peer_status ps;
	uint64_t to = RAFT_NONE, match = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct raft_member *m = &h->st.config.member[i];
		const struct peer *p = host_find_peer(h, m->id);

		if (m->id == h->opt.id || m->voter == 0 || p == NULL ||
		    p->write_ns >= write_ns || host_disk_is_full(h, m->id) ||
		    !members_lag_within(h, m->id, SUCCESSOR_LAG_MAX) ||
		    raft_peer_status(h->raft, m->id, &ps) < 0 ||
		    ps.match < index)
			continue;
		if (to == RAFT_NONE || ps.match > match) {
			to = m->id;
			match = ps.match;
		}
	}
	return to;
}

static bool
hand_over_leadership(struct host *h, uint64_t to, const char *why)
{
	if (h->st.transfer_to != RAFT_NONE)
		return true;
	if (to == RAFT_NONE || !core_transfer(h, to))
		return false;
	host_log(h, HOST_WARN, "event=handover group=%u to=%llu reason=\"%s\"",
	    h->group_id, (unsigned long long)to, why);
	core_refresh_status(h);
	return true;
}

/* ---- the turn ---------------------------------------------------------- */

/*
 * If a read is waiting for entries that this disk cannot take, move it back
 * to WAITING.  The read is then forwarded to the leader, which has the entries.
 */
static void
requeue_reads(struct host *h)
{
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_READY], link, tmp)
		if (r->kind == REQUEST_QUERY && !request_is_begun(r) &&
		    r->index > h->st.last)
			request_move(h, r, REQUEST_WAITING);
}

static void
handle_full_disk(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;
	struct job *j;

	if (!h->log.space.is_short && uses_reserve(h)) {
		h->log.space.room = estimate_room(h);
		start_shortage(h);
	}
	report_space(h);
	if (!h->log.space.is_short)
		return;
	retain_resume_archiving(h);
	if (h->st.role == RAFT_LEADER && h->st.ready && !h->stopping &&
	    h->st.transfer_to == RAFT_NONE &&
	    h->now.mono_ns >= s->handover_ns &&
	    hand_over_leadership(
		h, find_successor(h, 0, UINT64_MAX), "no space")) {
		s->handover_ns = h->now.mono_ns + 2 * h->opt.election_ns;
		h->log.space.handovers++;
	}
	/* Wait for the results of all writes, because more of them may fail for
	 * lack of space. */
	if (s->retrying || h->log.writes.writes_out > 0 ||
	    h->now.mono_ns < s->check_ns)
		return;
	/* The check for space allocates the next log segment.  Postpone the
	 * check while a snapshot needs that space. */
	if (snapshot_retry_runs(h)) {
		s->check_ns = h->now.mono_ns + YIELD_NS;
		return;
	}
	j = cut_when_full(h);
	if (j == NULL)
		return;
	s->retrying = true;
	s->check_ns = h->now.mono_ns + (h->opt.election_ns < RETRY_MAX_NS
					       ? h->opt.election_ns
					       : RETRY_MAX_NS);
	host_submit_job(h, j);
}

static void
step_down(struct host *h)
{
	struct raft_event ev = {
	    .type = RAFT_EV_STEP_DOWN, .now = {h->now.mono_ns}};

	host_log(h, HOST_WARN, "event=step_down group=%u reason=\"%s\"",
	    h->group_id, "stalled disk");
	core_handle_event(h, &ev);
	core_refresh_status(h);
}

uint64_t
pressure_hang_ns(const struct host *h)
{
	uint64_t least = HANG_TIMEOUTS * h->opt.election_ns;
	uint64_t usual = SLOWER_FACTOR * h->disk_state.pressure.write_ns;

	return usual > least ? usual : least;
}

/*
 * Give up the leadership if a voter is much faster than this server, whose
 * oldest write has this age.  A voter proves its speed with an entry that this
 * server has not stored yet.  Earlier writes prove nothing, because all disks
 * may have become slow at the same time.
 */
static void
yield_to_faster(struct host *h, uint64_t age)
{
	uint64_t fast_ns = age / SLOWER_FACTOR;
	uint64_t to = find_successor(h, h->st.durable + 1, fast_ns);

	if (age >
	    (to != RAFT_NONE ? h->opt.election_ns : pressure_hang_ns(h))) {
		step_down(h);
	} else if (to != RAFT_NONE) {
		(void)hand_over_leadership(h, to, "stalled disk");
	} else if (h->st.durable == h->st.last && !h->log.space.is_short &&
		   find_successor(h, 0, fast_ns) != RAFT_NONE) {
		/* The slow write has no entry.  Add one for the comparison. */
		(void)core_propose_tick(h, 0);
		core_refresh_status(h);
	}
}

static void
handle_slow_disk(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;
	uint64_t age = oldest_write_age(h);
	bool stalled = age > h->opt.election_ns / 2;

	if (stalled != s->is_stalled) {
		s->is_stalled = stalled;
		host_log(h, stalled ? HOST_WARN : HOST_INFO, "event=%s ms=%llu",
		    stalled ? "disk_stalled" : "disk_ok",
		    (unsigned long long)(age / 1000000));
	}
	if (stalled && h->st.role == RAFT_LEADER && !host_is_sole_voter(h))
		yield_to_faster(h, age);
}

void
pressure_turn(struct host *h)
{
	if (h->broken)
		return;
	handle_slow_disk(h);
	handle_full_disk(h);
	if (pressure_forwards_reads(h))
		requeue_reads(h);
}

bool
pressure_forwards_reads(const struct host *h)
{
	return h->log.space.is_short || h->disk_state.pressure.is_stalled;
}

uint64_t
pressure_deadline(const struct host *h)
{
	const struct disk_pressure *s = &h->disk_state.pressure;
	uint64_t at = UINT64_MAX, age = oldest_write_age(h);
	uint64_t half = h->opt.election_ns / 2;

	if (h->log.space.is_short && !s->retrying &&
	    h->log.writes.writes_out == 0)
		at = s->check_ns;
	if (h->log.space.is_short && s->report_ns < at)
		at = s->report_ns;
	if (h->log.writes.writes_out > 0 && age <= 2 * half + 1) {
		uint64_t due = h->now.mono_ns - age +
			       (age <= half ? half : h->opt.election_ns) + 1;

		if (due < at)
			at = due;
	}
	return at > h->now.mono_ns ? at : h->now.mono_ns + 1;
}

const char *
pressure_disk_state(const struct host *h)
{
	return replica_is_damaged(h)		   ? "damaged"
	       : h->log.space.is_short		   ? "full"
	       : h->disk_state.pressure.is_stalled ? "stalled"
						   : "ok";
}
