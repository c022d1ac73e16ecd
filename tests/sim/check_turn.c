/*
 * check_turn.c - check the state of a server after each of its turns.
 */
#include <inttypes.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/retains.h"
#include "raftd/host/replicate/replicate.h"
#include "tests/sim/check_state.h"
#include "tests/sim/lost_base.h"

/*
 * Return true if the server may have acknowledged this entry although its disk
 * does not contain it.  A late acknowledgement is possible after the disk was
 * replaced by an old one, or after bit rot, both on a minority only.
 */
static bool
may_have_acknowledged(const struct server *s, uint64_t index)
{
	return s->replaced ||
	       (s->damaged && index > shadow_of(s)->durable.last);
}

/*
 * Return true if more than half of each set of voters have the entry (index,
 * term) on disk.  For index 0, check a vote for the candidate in this term
 * instead.
 */
static bool
has_durable_majority(struct sim *sim, const struct raft_config *config,
    uint64_t index, uint64_t term, uint64_t candidate)
{
	static const uint8_t sets[] = {RAFT_VOTER_NEW, RAFT_VOTER_OLD};

	for (size_t k = 0; k < sizeof(sets); k++) {
		unsigned voters = 0, have = 0;

		for (uint32_t i = 0; i < config->count; i++) {
			struct server *s;

			if (!(config->member[i].voter & sets[k]))
				continue;
			voters++;
			s = server_by_id(sim, config->member[i].id);
			if (s != NULL && may_have_acknowledged(s, index)) {
				have++;
				continue;
			}
			have +=
			    s != NULL &&
			    (index > 0 ? terms_at(&shadow_of(s)->durable,
					     index) == term
				       : vote_on_disk(s, term) == candidate);
		}
		if (voters > 0 && have * 2 <= voters)
			return false;
	}
	return config->count > 0;
}

static void
report_to_owner(
    struct sim *sim, uint64_t index, uint64_t term, const struct entry *e)
{
	struct fsm_command c = {.index = index, .term = term};
	struct mp_span payload = {NULL, 0};

	if (e != NULL) {
		c.stamp = e->stamp;
		payload = mp_span(e->payload, e->payload != NULL ? e->len : 0);
	}
	sim->owner.committed(sim->owner.ctx, sim->group, &c, payload);
}

/* Apply the options ack and if_seq.  Return false if the write is refused. */
static bool
passes_order(struct checker *c, struct op *op)
{
	const struct op *earlier = op->earlier;
	const uint64_t ack = earlier != NULL ? earlier->seq : op->seq;

	if (ack > c->session[op->client])
		c->session[op->client] = ack;
	if (earlier != NULL &&
	    (earlier->index == 0 || earlier->seq < c->session[op->client]))
		op->is_out_of_order = true;
	return !op->is_out_of_order;
}

/* Handle entry i, which no server has committed before. */
static void
apply_to_model(
    struct server *s, const struct raft_status *st, uint64_t i, uint64_t term)
{
	struct sim *sim = s->sim;
	struct checker *c = sim->checker;
	struct entry *e = entry_find(c, i, term);
	struct topics_result result = {0};
	struct model_result r = {0};
	struct op *op;

	terms_set(&c->committed, i, term);
	if (e == NULL && i > 1) {
		sim_fail(sim,
		    "s%u commits entry %" PRIu64 " of term %" PRIu64 ", which "
		    "no server wrote",
		    s->number + 1, i, term);
		return;
	}
	/* Each server creates the same first entry from its command line.  It
	 * is committed without a majority. */
	if (i > 1 && i == st->commit &&
	    !has_durable_majority(sim, &shadow_of(s)->in_force, i, term, 0) &&
	    !has_durable_majority(sim, &st->config, i, term, 0)) {
		sim_fail(sim,
		    "s%u commits entry %" PRIu64 " of term %" PRIu64 ", which "
		    "no majority has on disk",
		    s->number + 1, i, term);
		return;
	}
	configs_committed(sim, i, e);
	if (sim->phase == PHASE_QUIET)
		return;
	if (!sim_is_alone(sim)) {
		report_to_owner(sim, i, term, e);
		return;
	}
	model_time(c->model, i, e != NULL ? e->stamp : 0);
	topics_time(c->topics, i, e != NULL ? e->stamp : 0);
	op = clients_op(sim, e != NULL ? e->op : 0);
	if (op != NULL && op->seq > 0) {
		/* The request is in the log again and must not be executed
		 * again.  Or it is older than the client's current request. */
		if (op->index != 0)
			mark(MARK_SESSION_TWICE);
		else if (op->seq < c->session[op->client])
			mark(MARK_SESSION_LATE);
		if (op->index != 0 || op->seq < c->session[op->client])
			return;
		if (!passes_order(c, op))
			return;
	}
	if (sim->conf.streams == 0) {
		model_apply(c->model, i, e != NULL ? e->payload : NULL,
		    e != NULL ? e->len : 0, &r);
	} else {
		topics_apply(c->topics, i, e != NULL ? e->payload : NULL,
		    e != NULL ? e->len : 0, &result);
		r.succeeded = result.succeeded;
	}
	if (op == NULL || r.is_refused)
		return;
	/* A batch with a sequence number may be repeated.  The repetition has
	 * no effect. */
	if (op->index != 0 && sim->conf.streams != 0 &&
	    (result.is_repeat || !result.succeeded))
		return;
	if (op->index != 0) {
		sim_fail(sim,
		    "operation %" PRIu64 " is committed twice, at index "
		    "%" PRIu64 " and %" PRIu64,
		    op->id, op->index, i);
		return;
	}
	op->index = i;
	op->model_succeeded = r.succeeded;
	op->model_rev = r.rev;
	op->model_offset = result.offset;
	if (op->outcome == OUTCOME_NOT_APPLIED)
		sim_fail(sim,
		    "operation %" PRIu64 " was reported as not applied, but "
		    "is committed at index %" PRIu64,
		    op->id, i);
	if (op->outcome == OUTCOME_UNKNOWN)
		mark(MARK_UNKNOWN_COMMITTED);
	if (!r.succeeded)
		mark(MARK_CAS_FAILED);
}

static void
check_commit_index(
    struct server *s, const struct raft *core, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct checker *c = sim->checker;
	struct shadow *sh = shadow_of(s);

	if (st->commit < sh->commit) {
		sim_fail(sim,
		    "s%u: the commit index decreases from %" PRIu64 " to "
		    "%" PRIu64,
		    s->number + 1, sh->commit, st->commit);
		return;
	}
	if (st->commit > st->last) {
		sim_fail(sim,
		    "s%u: the commit index %" PRIu64 " is after the last "
		    "entry %" PRIu64,
		    s->number + 1, st->commit, st->last);
		return;
	}
	for (uint64_t i = sh->commit + 1; i <= st->commit && !sim->failed;
	     i++) {
		uint64_t term = raft_term_at(core, i);

		if (i > c->committed.last) {
			if (term != st->hard.term)
				mark(MARK_COMMIT_OLD_TERM);
			apply_to_model(s, st, i, term);
		} else if (terms_at(&c->committed, i) != term && term != 0) {
			sim_fail(sim,
			    "state machine safety: s%u commits entry "
			    "%" PRIu64 " of term %" PRIu64 ", but the "
			    "committed entry has term %" PRIu64,
			    s->number + 1, i, term, terms_at(&c->committed, i));
		}
	}
	/* 5.4.2: a leader counts copies only for entries of its own term. */
	if (st->commit > sh->commit && sh->role == RAFT_LEADER &&
	    st->role == RAFT_LEADER && sh->hard.term == st->hard.term &&
	    raft_term_at(core, st->commit) != st->hard.term)
		sim_fail(sim,
		    "s%u leads term %" PRIu64 " and commits entry %" PRIu64 " "
		    "of an older term directly",
		    s->number + 1, st->hard.term, st->commit);
	if (st->commit - sh->commit > 1)
		mark(MARK_COMMIT_MANY);
	sh->commit = st->commit;
}

/*
 * Return the highest index that leaders up to this term can have committed.
 * Votes may arrive so late that a server becomes leader after the leader of a
 * higher term.
 */
static uint64_t
committed_before(const struct checker *c, uint64_t term)
{
	uint64_t last = c->committed.last;

	for (uint64_t t = term + 1; t < c->leader_cap; t++)
		if (c->leader[t].id != 0 && c->leader[t].committed < last)
			last = c->leader[t].committed;
	return last;
}

static void
check_leader(
    struct server *s, const struct raft *core, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct checker *c = sim->checker;
	struct shadow *sh = shadow_of(s);
	uint64_t term = st->hard.term;

	if (st->role != RAFT_LEADER)
		return;
	if (term > TERM_MAX) {
		sim_fail(sim, "s%u leads term %" PRIu64 ": too many elections",
		    s->number + 1, term);
		return;
	}
	c->leader =
	    grow_array(c->leader, &c->leader_cap, term, sizeof(c->leader[0]));
	if (c->leader[term].id == s->id && sh->role == RAFT_LEADER &&
	    sh->hard.term == term)
		return;
	if (c->leader[term].id != 0) {
		sim_fail(sim,
		    "election safety: s%u leads term %" PRIu64 ", which "
		    "already had the leader with ID %" PRIu64,
		    s->number + 1, term, c->leader[term].id);
		return;
	}
	c->leader[term] = (struct leadership){s->id, c->committed.last};
	sh->leader_since = sim->now;
	mark(MARK_ELECTION_WON);
	if (!has_durable_majority(sim, &st->config, 0, term, s->id)) {
		sim_fail(sim,
		    "election safety: s%u leads term %" PRIu64
		    " without a majority of votes on disk",
		    s->number + 1, term);
		return;
	}
	sim_log(sim, "s%u leads term %" PRIu64, s->number + 1, term);
	/* Leader completeness: its log has all committed entries. */
	for (uint64_t i = committed_before(c, term); i > 0 && !sim->failed;
	     i--) {
		uint64_t t = i < st->first ? terms_at(&c->committed, i)
					   : raft_term_at(core, i);

		if (t != terms_at(&c->committed, i))
			sim_fail(sim,
			    "leader completeness: s%u leads term %" PRIu64 " "
			    "with term %" PRIu64 " at index %" PRIu64 ", but "
			    "the committed entry has term %" PRIu64,
			    s->number + 1, term, t, i,
			    terms_at(&c->committed, i));
	}
}

void
check_clock_restarted(struct server *s)
{
	shadow_of(s)->leader_since = s->sim->now;
}

/*
 * Check-quorum: a leader must step down if it has not heard from a majority for
 * three election timeouts.
 */
static void
check_contact(struct server *s, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct shadow *sh = shadow_of(s);
	uint64_t limit = sim->conf.election_us * SIM_US * 3;
	uint32_t heard = 1u << s->number;

	/* After a pause or with a stopped clock, the server does not know yet
	 * how much time has passed. */
	if (st->role != RAFT_LEADER || s->paused_clock_ns != 0 ||
	    s->drift_ppm <= -1000000 || sim->now - sh->leader_since < limit)
		return;
	for (unsigned i = 0; i < sim->server_count; i++)
		if (sim->now - sh->heard[i] < limit)
			heard |= 1u << i;
	/* The leader itself may no longer be a voter.  Then it leads until that
	 * configuration is committed. */
	if (!config_majority(sim, &st->config, heard))
		sim_fail(sim,
		    "s%u leads term %" PRIu64 " without messages from a "
		    "majority for three election timeouts",
		    s->number + 1, st->hard.term);
}

/*
 * Return true if a voter that answers has quickly stored an entry that the
 * leader has not stored yet.
 */
static bool
has_faster_voter(struct server *s, const struct raft_status *st)
{
	const struct host *h = s->host;

	for (uint32_t i = 0; i < st->config.count; i++) {
		uint64_t id = st->config.member[i].id;
		const struct peer *p = host_find_peer(h, id);
		struct raft_peer_status ps;

		if (st->config.member[i].voter != 0 && p != NULL &&
		    p->write_ns < h->opt.election_ns / 4 &&
		    members_caught_up(h, id) && !host_disk_is_full(h, id) &&
		    raft_peer_status(h->raft, id, &ps) == 0 &&
		    ps.match > st->durable)
			return true;
	}
	return false;
}

/*
 * Check that a leader steps down if one disk write takes longer than three
 * election timeouts while another server could do better, or if its disk hangs.
 */
static void
check_stall(struct server *s, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct shadow *sh = shadow_of(s);
	uint64_t since = s->writing_since;

	if (st->role != RAFT_LEADER)
		return;
	/* The only voter cannot step down.  Count the time only from now on. */
	if (config_majority(sim, &st->config, 1u << s->number))
		sh->leader_since = sim->now;
	if (since < sh->leader_since)
		since = sh->leader_since;
	if (s->writing_since == 0 || s->paused_clock_ns != 0 ||
	    s->drift_ppm <= -1000000 ||
	    sim->now - since < sim->conf.election_us * SIM_US * 3)
		return;
	if (!has_faster_voter(s, st) &&
	    sim->now - since < pressure_hang_ns(s->host) * 3 / 2)
		return;
	sim_fail(sim,
	    "s%u leads term %" PRIu64 " although a disk write takes more than "
	    "three election timeouts",
	    s->number + 1, st->hard.term);
}

void
check_received(struct server *s, unsigned from)
{
	shadow_of(s)->heard[from] = s->sim->now;
}

static void
check_core_log(
    struct server *s, const struct raft *core, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct shadow *sh = shadow_of(s);
	uint64_t stop;

	/* Some records still wait for storage.  Check them later. */
	if (host_has_queued_records(s->host))
		return;
	if (st->last != sh->log.last) {
		/* At the end of a turn, the core has passed all of its entries
		 * to storage.  Its log never ends before the last entry
		 * written. */
		sim_fail(sim,
		    "s%u has entries up to %" PRIu64 ", but wrote them up to "
		    "%" PRIu64,
		    s->number + 1, st->last, sh->log.last);
		return;
	}
	/* Check the last 8 entries, and sometimes all of them. */
	stop = st->last > 8 && sim->event_count % 1024 != 0 ? st->last - 8 : 0;
	for (uint64_t i = st->last; i > stop && i >= st->first; i--) {
		if (raft_term_at(core, i) != sh->log.term[i]) {
			sim_fail(sim,
			    "s%u has term %" PRIu64 " at index %" PRIu64 ", "
			    "but wrote term %" PRIu64,
			    s->number + 1, raft_term_at(core, i), i,
			    sh->log.term[i]);
			return;
		}
	}
}

static void
check_hard_state(struct server *s, const struct raft_status *st)
{
	struct shadow *sh = shadow_of(s);

	if (st->hard.term < sh->hard.term)
		sim_fail(s->sim,
		    "s%u: the term decreases from %" PRIu64 " to %" PRIu64,
		    s->number + 1, sh->hard.term, st->hard.term);
	else if (st->hard.term == sh->hard.term && sh->hard.vote != 0 &&
		 st->hard.vote != sh->hard.vote)
		sim_fail(s->sim,
		    "s%u: the vote in term %" PRIu64 " changes from "
		    "%" PRIu64 " to %" PRIu64,
		    s->number + 1, st->hard.term, sh->hard.vote, st->hard.vote);
	if (sh->role == RAFT_LEADER && st->role != RAFT_LEADER)
		mark(st->hard.term == sh->hard.term ? MARK_LEADER_STOOD_DOWN
						    : MARK_LEADER_DEPOSED);
	if (sh->role != RAFT_CANDIDATE && st->role == RAFT_CANDIDATE)
		mark(MARK_CANDIDATE);
	if (sh->role == RAFT_CANDIDATE && st->role == RAFT_PRECANDIDATE)
		mark(MARK_ELECTION_SPLIT);
	if (sh->role == RAFT_CANDIDATE && st->role == RAFT_FOLLOWER)
		mark(MARK_CANDIDATE_YIELDED);
}

static void
check_digest(struct server *s)
{
	struct checker *c = s->sim->checker;
	struct shadow *sh = shadow_of(s);
	uint64_t applied = host_applied(s->host);
	struct fsm_digest d;
	struct digest *g;

	if (applied < sh->applied) {
		sim_fail(s->sim,
		    "s%u: the applied index decreases from %" PRIu64 " to "
		    "%" PRIu64,
		    s->number + 1, sh->applied, applied);
		return;
	}
	if (applied > sh->commit)
		sim_fail(s->sim,
		    "s%u applies entry %" PRIu64 ", but its commit index is "
		    "%" PRIu64,
		    s->number + 1, applied, sh->commit);
	/* Only entries change the state, so compare digests after each new
	 * entry.  Occasional checks in between find other changes earlier. */
	if (host_has_paused_entry(s->host))
		mark(MARK_TXN_PAUSED);
	else if (applied == sh->applied && s->sim->event_count % 16 != 0)
		return;
	sh->applied = applied;
	d = host_digest(s->host);
	c->digest = grow_array(
	    c->digest, &c->digest_cap, applied, sizeof(c->digest[0]));
	g = &c->digest[applied];
	if (!g->known) {
		*g = (struct digest){d, true};
	} else if (g->d.hi != d.hi || g->d.lo != d.lo) {
		sim_fail(s->sim, "state machines differ: s%u at index %" PRIu64,
		    s->number + 1, applied);
	} else {
		mark(MARK_DIGEST_COMPARED);
	}
}

static void
check_lease(const struct server *s)
{
	uint64_t committed = s->sim->checker->committed.last;
	struct raft_time now;
	struct raft_status st;

	if (!server_status(s, &st) || st.role != RAFT_LEADER ||
	    st.commit >= committed || s->paused_until != 0 || s->unchecked)
		return;
	now.ns = server_time(s).mono_ns;
	if (raft_lease(host_core(s->host, s->sim->group), now))
		sim_fail(s->sim,
		    "s%u has a read lease with commit index %" PRIu64 ", but "
		    "%" PRIu64 " is committed",
		    s->number + 1, st.commit, committed);
}

/* Check that no other server commits entries while a leader has a lease. */
static void
check_leases(struct server *s, const struct raft_status *st)
{
	struct sim *sim = s->sim;
	struct checker *c = sim->checker;

	if (sim->conf.lease_drift_ppm == 0)
		return;
	if (st->role == RAFT_LEADER)
		check_lease(s);
	if (c->leases_checked == c->committed.last)
		return;
	c->leases_checked = c->committed.last;
	for (unsigned i = 0; i < sim->server_count; i++)
		check_lease(sim->server[i]);
}

/*
 * Check that the feature level rises above the floor only after all members
 * allow it.  Until then, each of them can go back to the previous release.
 */
static void
check_level(struct server *s)
{
	const struct sim *sim = s->sim;
	const struct raft_config *now = check_config(sim, 0);

	if (host_level(s->host) <= FSM_LEVEL_FLOOR)
		return;
	mark(MARK_LEVEL_RAISED);
	for (unsigned i = 0; i < sim->conf.servers; i++)
		if (!server_is_upgraded(sim->server[i]) && now != NULL &&
		    config_has(now, sim->server[i]->id)) {
			sim_fail(s->sim,
			    "s%u raises the feature level, but s%u does not "
			    "allow it",
			    s->number + 1, i + 1);
			return;
		}
}

void
check_turn(struct server *s)
{
	struct sim *sim = s->sim;
	struct shadow *sh = shadow_of(s);
	const struct raft *core;
	struct raft_status st;
	const char *broken;

	/* EXCUSE: "Otherwise a term can have two leaders" */
	if (sim->failed || s->unchecked || s->fatal != 0)
		return;
	core = host_core(s->host, s->sim->group);
	raft_status(core, &st);
	broken = sim->conf.checks > 1 || sim->event_count % 16 == 0
		     ? raft_check(core)
		     : NULL;
	if (broken == NULL)
		broken = host_check(s->host);
	if (broken != NULL) {
		sim_fail(sim, "s%u: %s", s->number + 1, broken);
		return;
	}
	check_hard_state(s, &st);
	check_core_log(s, core, &st);
	if (!sim->failed)
		configs_check(s, &st);
	if (!sim->failed)
		check_leader(s, core, &st);
	if (!sim->failed)
		check_contact(s, &st);
	if (!sim->failed)
		check_stall(s, &st);
	if (!sim->failed)
		check_commit_index(s, core, &st);
	if (!sim->failed)
		check_leases(s, &st);
	if (!sim->failed)
		check_digest(s);
	if (!sim->failed && retains(s->host))
		lost_base_check(s, &st);
	if (retains(s->host))
		mark_merges(s->host->fsm, &sh->segments);
	if (!sim->failed)
		check_level(s);
	sh->hard = st.hard;
	sh->role = st.role;
	sh->in_force = st.config;
	sim_trace(sim, prng_mix(st.last, st.commit) ^ st.hard.term);
}
