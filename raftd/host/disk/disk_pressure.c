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

uint64_t
pressure_write_age(const struct host *h)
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
	host_log(h, HOST_ERROR,
	    "event=nospace text=\"%s\" "
	    "advice=\"delete other files, or lower the retention of "
	    "streams\"",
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
	h->log.space.unused = j->room;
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
	space_put(&h->wire, h->group_id,
	    h->log.space.is_short && !h->log.space.hides_shortage);
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if (h->st.config.member[i].id != h->opt.id)
			host_send_wire(h, h->st.config.member[i].id);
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

uint64_t
pressure_hang_ns(const struct host *h)
{
	uint64_t least = HANG_TIMEOUTS * h->opt.election_ns;
	uint64_t usual =
	    PRESSURE_SLOWER_FACTOR * h->disk_state.pressure.write_ns;

	return usual > least ? usual : least;
}

static void
handle_slow_disk(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;
	uint64_t age = pressure_write_age(h);
	bool stalled = age > h->opt.election_ns / 2;

	if (stalled != s->is_stalled) {
		s->is_stalled = stalled;
		host_log(h, stalled ? HOST_WARN : HOST_INFO,
		    "event=%s ms=%llu%s", stalled ? "disk_stalled" : "disk_ok",
		    (unsigned long long)(age / 1000000),
		    stalled ? " advice=\"if this is frequent, use a faster "
			      "disk, or raise election\""
			    : "");
	}
}

/* Return true if the leader may commit entries that this disk keeps out. */
static bool
may_miss_entries(const struct host *h)
{
	return pressure_forwards_reads(h) && h->st.role != RAFT_LEADER &&
	       h->st.leader != RAFT_NONE && !host_disk_is_full(h, h->st.leader);
}

static void
track_blockage(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;

	if (!may_miss_entries(h))
		s->blocked_ns = 0;
	else if (s->blocked_ns == 0 || s->blocked_index != h->applied)
		s->blocked_ns = h->now.mono_ns;
	s->blocked_index = h->applied;
}

static const char *
explain_blockage(const struct host *h)
{
	const struct disk_pressure *s = &h->disk_state.pressure;

	if (s->blocked_ns == 0 ||
	    h->now.mono_ns - s->blocked_ns <= pressure_hang_ns(h))
		return NULL;
	return s->is_stalled ? "this server gets no changes from the leader, "
			       "because its disk does not respond"
			     : "this server gets no changes from the leader, "
			       "because its disk is full";
}

void
pressure_turn(struct host *h)
{
	if (h->broken)
		return;
	handle_slow_disk(h);
	handle_full_disk(h);
	track_blockage(h);
	h->requests.blockage = explain_blockage(h);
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
	uint64_t at = UINT64_MAX, age = pressure_write_age(h);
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
