/*
 * lost_base.c - PLANNED_LOST_BASE, and the checks that go with it.
 */
#include "tests/sim/lost_base.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/health.h"
#include "raftd/host/snapshots/state.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/sim_faults.h"

static uint64_t
first_needed(const struct server *s)
{
	return s->host->ops->log->needs(s->host->fsm);
}

static bool
lacks_records(const struct server *s)
{
	return first_needed(s) < s->host->st.first;
}

bool
lost_base_is_back(const struct server *s)
{
	const struct records_state *kept = &s->host->records;
	const uint64_t first = s->host->st.first;

	for (unsigned i = 0; i < kept->count; i++)
		if (kept->held[i].file.index + 1 >= first &&
		    kept->held[i].file.index < first_needed(s))
			return true;
	return first == 1;
}

/* ---- faults -------------------------------------------------------------- */

/*
 * Return the base of a server if the next snapshot cannot replace it, and if
 * the server can start without it.  Otherwise return NULL.
 */
static const struct snap_held *
find_needed_base(const struct server *s)
{
	const struct host *h = s->host;
	const struct snap_held *base;

	if (h->records.count < 4)
		return NULL;
	base = &h->records.held[h->records.count - 1];
	return base->file.index + 1 == h->st.first &&
		       base[-1].file.index >= first_needed(s) &&
		       base[-1].file.index < h->records.log_from
		   ? base
		   : NULL;
}

/* Return true if all servers are intact, and none needs a snapshot. */
static bool
is_calm(const struct sim *sim, const struct server *leader)
{
	for (unsigned i = 0; i < sim->conf.servers; i++) {
		const struct server *s = sim->server[i];

		if (!server_is_up(s) || s->damaged || !lost_base_is_back(s) ||
		    s->host->st.durable < leader->host->records.log_from)
			return false;
	}
	return true;
}

static void
lose_base(struct server *s, const struct snap_held *base, bool rots)
{
	struct disk *d = simdisk_disk(s->disk);
	uint64_t offset;

	s->damaged = s->repairable = true;
	sim_log(s->sim, "s%u loses %s", s->number + 1, base->file.path);
	if (rots &&
	    simdisk_flip_bit(s->disk, base->file.path, s->rotted_snapshot,
		sizeof(s->rotted_snapshot), &offset))
		return;
	(void)d->ops->unlink(d->ctx, base->file.path);
	(void)d->ops->sync_dir(d->ctx, "snap");
}

/* Make the second snapshot the base.  The next start deletes older entries. */
static void
lose_records(struct server *s, const struct snap_held *base)
{
	struct identity id = s->host->identity;

	id.kept = base[-1].file.index;
	id.kept_term = base[-1].file.term;
	s->damaged = s->repairable = true;
	sim_log(s->sim, "s%u loses the entries up to %" PRIu64, s->number + 1,
	    id.kept);
	server_crash(s, false, false);
	if (identity_write(simdisk_disk(s->disk), &id, NULL) == 0)
		mark(MARK_PLOT_RECORDS);
	server_start_in(s, SIM_MS);
}

/* Wipe the target as soon as that is allowed and the leader needs its base. */
static void
try_wipe(struct sim *sim, struct prng *p, struct server **target)
{
	struct server *leader = server_leader(sim);
	const struct snap_held *base = NULL;

	if (leader != NULL && leader != *target && is_calm(sim, leader))
		base = find_needed_base(leader);
	if (base == NULL) {
		nemesis_cancel_plan(sim);
		*target = NULL;
	} else if (nemesis_can_replace(sim, *target)) {
		mark(MARK_PLOT_BASE);
		nemesis_replace_disk(sim, *target);
		lose_base(leader, base, prng_ppm(p, 500000));
		*target = NULL;
	}
}

void
lost_base_step(struct sim *sim, struct prng *p, struct server **target)
{
	struct server *leader = server_leader(sim);
	struct server *s = sim->server[prng_below(p, sim->conf.servers)];

	if (*target != NULL) {
		try_wipe(sim, p, target);
	} else if (leader == NULL || !is_calm(sim, leader)) {
		return;
	} else if (s->may_damage && find_needed_base(s) != NULL &&
		   prng_ppm(p, 500000)) {
		lose_records(s, find_needed_base(s));
	} else if (s != leader && find_needed_base(leader) != NULL &&
		   nemesis_plan_wipe(sim, s)) {
		*target = s;
	}
}

/* ---- checks -------------------------------------------------------------- */

/*
 * Return true if the leader must have received the member's report: it is
 * connected to the member's current process, which has just answered it.
 */
static bool
knows_member(const struct server *leader, const struct server *s)
{
	const struct peer *p = host_find_peer(leader->host, s->id);
	struct raft_peer_status ps;

	return leader->sim->conf.datagram == 0 && p != NULL &&
	       p->nonce == s->host->nonce &&
	       s->host->hard.term == leader->host->hard.term &&
	       raft_peer_status(leader->host->raft, s->id, &ps) == 0 &&
	       ps.match > s->host->state.applied_at_boot &&
	       ps.heard.ns == leader->host->now.mono_ns;
}

static void
check_members(struct server *leader)
{
	const struct host *h = leader->host;
	struct sim *sim = leader->sim;

	for (unsigned i = 0; i < sim->server_count; i++) {
		const struct server *s = sim->server[i];

		if (server_is_up(s) && lacks_records(s) &&
		    (s == leader || knows_member(leader, s)) &&
		    (members_in_sync(h, s->id) || members_caught_up(h, s->id)))
			sim_fail(sim,
			    "s%u counts s%u as in sync, which lacks records",
			    leader->number + 1, i + 1);
	}
}

/* Return true if too many voters may be silent or wait for a snapshot. */
static bool
may_lack_majority(const struct host *h)
{
	struct raft_peer_status ps;
	unsigned before = 0, after = 0, unable = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const uint64_t id = h->st.config.member[i].id;

		if (h->st.config.member[i].voter == 0)
			continue;
		before += (h->st.config.member[i].voter & RAFT_VOTER_OLD) != 0;
		after += (h->st.config.member[i].voter & RAFT_VOTER_NEW) != 0;
		unable += id != h->opt.id &&
			  (!members_is_reachable(h, id) ||
			      raft_peer_status(h->raft, id, &ps) < 0 ||
			      ps.state == RAFT_SNAPSHOTTING);
	}
	return 2 * unable >= after || (before > 0 && 2 * unable >= before);
}

/*
 * Check that a leader begins to send a snapshot after its base only to regain a
 * majority.  The receiver then lacks records until the repair.
 */
static void
check_transfer(struct server *leader, const struct snap_send *w)
{
	struct sim *sim = leader->sim;

	if (w->peer == 0 || w->is_known ||
	    w->heard_ns != leader->host->now.mono_ns ||
	    w->held.file.index < first_needed(leader))
		return;
	if (lacks_records(leader) || !may_lack_majority(leader->host))
		sim_fail(sim,
		    "s%u sends a snapshot that follows needed entries",
		    leader->number + 1);
	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->server[i]->id == w->peer)
			sim->server[i]->damaged = sim->server[i]->repairable =
			    true;
}

void
lost_base_check(struct server *s, const struct raft_status *st)
{
	struct host_health health;

	if (st->role == RAFT_LEADER)
		check_members(s);
	for (unsigned i = 0; st->role == RAFT_LEADER && i < SNAP_SENDS_MAX; i++)
		check_transfer(s, &s->host->snap->send[i]);
	if (!lacks_records(s))
		return;
	host_health(s->host, &health);
	if (health.in_sync)
		sim_fail(s->sim, "s%u lacks records, but calls itself in sync",
		    s->number + 1);
	/* An older state may need entries that were rightly deleted. */
	if (!s->damaged && st->applied >= check_committed(s->sim))
		sim_fail(s->sim,
		    "s%u needs entry %" PRIu64
		    ", but its log begins at %" PRIu64,
		    s->number + 1, first_needed(s), st->first);
}
