/*
 * sim_scrub.c - the simulated servers periodically check their disks.
 */
#include "raftd/server/storage/scrub.h"

#include <errno.h>
#include <string.h>

#include "raftd/host/base/base.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/log/scan.h"
#include "tests/sim/check_archives.h"
#include "tests/sim/lost_base.h"
#include "tests/sim/sim_scrub.h"

/*
 * Limit the rate of scrubs, as raftd does.  Otherwise the simulator would spend
 * most of its time on scrubs of long logs.
 */
#define RATE (UINT64_C(1) << 19) /* bytes per second */

static void
schedule_scrub(struct server *s, uint64_t bytes)
{
	struct sim *sim = s->sim;
	uint64_t least = bytes * SIM_S / RATE;

	s->scrub_wait = sim->conf.scrub_ms * SIM_MS;
	if (s->scrub_wait < least)
		s->scrub_wait = least;
	sim_schedule(
	    sim, s->scrub_wait, EV_SCRUB, s->number, SCRUB_ALL, s->life);
}

void
scrub_sim_started(struct server *s)
{
	if (s->sim->conf.scrub_ms != 0)
		schedule_scrub(s, 0);
}

void
scrub_sim_request(struct server *s, uint64_t from, uint64_t to)
{
	if (s->rot_from == 0)
		sim_schedule(s->sim, SIM_MS, EV_SCRUB, s->number, SCRUB_ENTRIES,
		    s->life);
	if (s->rot_from == 0 || from < s->rot_from)
		s->rot_from = from > 0 ? from : 1;
	if (to > s->rot_to)
		s->rot_to = to;
}

void
scrub_sim_request_snapshots(struct server *s)
{
	sim_schedule(
	    s->sim, SIM_MS, EV_SCRUB, s->number, SCRUB_SNAPSHOTS, s->life);
}

/* ---- old segments of a stream group -------------------------------------- */

static int
read_terms(void *ctx, struct rebuild_options *o)
{
	const struct server *s = ctx;

	return host_log_terms(s->host, o);
}

/* Read committed entries from this server's disk, starting at index from. */
static int
read_entries(struct server *s, uint64_t from, uint64_t to, uint8_t *buf,
    size_t cap, size_t *len, uint64_t *last)
{
	const struct raft *core = host_core(s->host, s->sim->group);
	struct raft_status st;
	struct stream_log *stored;
	int error;

	raft_status(core, &st);
	if (from < st.first || from > st.applied)
		return -ENOENT;
	if (to > st.applied)
		to = st.applied;
	while (raft_term_at(core, to) != raft_term_at(core, from))
		to--;
	error = stream_log_open(simdisk_disk(s->disk), s->sim->group, &stored);
	if (error < 0)
		return error;
	error = stream_log_read(
	    stored, from, to, raft_term_at(core, from), buf, cap, len, last);
	stream_log_close(stored);
	return error;
}

/*
 * Read entries from the disk of another server. raftd requests them from other
 * members instead, and the scrub waits for the response.
 */
static int
fetch_entries(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	static uint8_t buf[1 << 21];
	const struct server *s = ctx;

	(void)group;
	*e = (struct repair_entries){.records = buf, .from = from};
	for (unsigned i = 0; i < s->sim->server_count; i++) {
		struct server *other = s->sim->server[i];

		if (other != s && server_is_up(other) &&
		    memcmp(other->host->identity.cluster,
			s->host->identity.cluster, IDENTITY_ID_LEN) == 0 &&
		    read_entries(other, from, to, buf, sizeof(buf), &e->len,
			&e->to) == 0)
			return 0;
	}
	return errtext(et, -ENOENT, "no other member has these entries");
}

/* ---- rounds -------------------------------------------------------------- */

static int
stop_at_damage(void *ctx, const struct wal_problem *p)
{
	(void)ctx;
	return wal_is_damage(p);
}

/*
 * Return true if the log contains bit rot.  Damaged entries of an active
 * segment remain there after a leader has sent them again.  A scrub finds them
 * again when the segment is archived.
 */
static bool
has_rot(struct server *s)
{
	static const struct scan_visitor visitor = {.problem = stop_at_damage};
	struct scan scan;
	bool has = false;

	if (scan_init(&scan, simdisk_disk(s->disk), NULL) == 0) {
		has = scan_run(&scan, &visitor, NULL, NULL) != 0;
		scan_release(&scan);
	}
	return has;
}

static void
handle_findings(struct server *s, const struct scrub_result *r)
{
	bool rot_stayed = s->rot_remains;

	if (r->log_damaged)
		mark(MARK_SCRUB_LOG);
	if (r->snapshots > 0)
		mark(MARK_SCRUB_SNAPSHOT);
	if (r->old.mended > 0)
		mark(MARK_SCRUB_OLD);
	if (r->old.first_lost != 0)
		mark(MARK_SCRUB_LOST);
	/* After a power failure a deleted snapshot may exist again, because its
	 * deletion is not synced. */
	if (!r->log_damaged && r->snapshots > 0 &&
	    strcmp(r->snapshot[0], s->rotted_snapshot) == 0)
		return;
	s->rot_remains = rot_stayed && has_rot(s);
	if (rot_stayed && !r->log_damaged && r->snapshots == 0)
		return;
	if (!s->damaged && !s->unchecked)
		sim_fail(s->sim,
		    "scrub: s%u reports damage on an intact disk: %s %s",
		    s->number + 1,
		    r->log_damaged     ? r->problem.file
		    : r->snapshots > 0 ? r->snapshot[0]
				       : r->old.problem.file,
		    r->log_damaged	? r->problem.detail
		    : r->snapshots == 0 ? r->old.problem.detail
					: "");
}

/*
 * Return true if a stream group still repairs its log.  It needs more entries
 * than a restart would read.
 */
static bool
is_repairing_log(const struct server *s)
{
	const struct damage *m = &s->host->records.damage;

	return s->sim->conf.streams != 0 &&
	       (m->planned_from != 0 || m->segment != 0 || m->archive_damaged);
}

/*
 * Called after a scrub without findings: treat the disk as intact again, unless
 * something is still missing.
 */
static void
mark_repaired(struct server *s)
{
	struct raft_status st;

	if (!s->repairable || s->replaced || !server_status(s, &st) ||
	    st.damaged || is_repairing_log(s))
		return;
	if (s->sim->conf.streams != 0 && !lost_base_is_back(s))
		return;
	mark(MARK_SCRUB_MENDED);
	sim_log(s->sim, "s%u has repaired its disk", s->number + 1);
	s->damaged = s->repairable = false;
	s->rot_remains = has_rot(s);
	if (s->sim->conf.streams != 0)
		archives_check_log(s);
}

void
scrub_sim_round(struct server *s, enum scrub_scope scope)
{
	struct scrub_limit limit = {
	    .ctx = s, .snapshots_only = scope == SCRUB_SNAPSHOTS};
	struct scrub_result r;
	bool found;

	if (scope == SCRUB_ENTRIES) {
		limit.from = s->rot_from;
		limit.to = s->rot_to;
		s->rot_from = s->rot_to = 0;
		/* As in raftd, the result must cover the known damage. */
		limit.segment = s->unrepaired_first;
		limit.last_segment = s->unrepaired_last;
	}
	if (s->sim->conf.streams != 0) {
		limit.terms = read_terms;
		limit.fetch = fetch_entries;
	}
	scrub_check(simdisk_disk(s->disk), s->sim->group, &limit, &r);
	r.ms = 0; /* real time, which must not affect the simulation */
	if (r.error == 0 && scope != SCRUB_SNAPSHOTS) {
		s->unrepaired_first = r.old.segment;
		s->unrepaired_last = r.old.last_segment;
	}
	found =
	    r.log_damaged || r.snapshots > 0 || r.old.mended + r.old.left > 0;
	if (found)
		handle_findings(s, &r);
	host_scrubbed(s->host, &r);
	if (!found && r.error == 0 && scope == SCRUB_ALL)
		mark_repaired(s);
	s->scrubs += scope == SCRUB_ALL;
	if (scope == SCRUB_ALL)
		schedule_scrub(s, r.bytes);
	server_wake(s);
}
