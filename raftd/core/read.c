/*
 * read.c - linearizable reads without log writes (diss. 6.4).
 *
 * A leader uses a read round to confirm that it was still the leader when the
 * round began.  The leader sends heartbeats and waits until a majority has
 * replied.  All reads that arrive during a round share the next round.  Any
 * number of readers therefore costs only one exchange of heartbeats at a time.
 * Each round has a new number, and only replies with that number count (see bug
 * 74).
 *
 * If a majority has confirmed the previous round quickly, the leader first asks
 * only that majority.  It asks the other voters if a reply is late.
 *
 * A follower sends one request at a time to its leader, for all its readers
 * together.  The follower sends the request after the reads began.  Like a
 * reply to a round, the request therefore confirms that its receiver is still
 * the leader.  In a cluster of three servers, the leader and one follower are a
 * majority, so the leader replies immediately.
 *
 * Leases (diss. 6.4.1) use the same rounds.  A reply to a round proves that the
 * server heard from the leader after the round began.  In its reply, the server
 * promises that, for a certain time, it will not vote for another candidate.
 * election.c enforces this promise.
 */
#include <assert.h>

#include "raftd/core/raft_internal.h"

/* A quick round takes less than one of this many parts of read_delay. */
#define QUICK_PARTS 10
#define ALL_MEMBERS UINT32_MAX

static void
done(struct raft *r, uint64_t id, uint64_t index, bool ok)
{
	struct raft_read_done *d;

	assert(r->out->read_count < RAFT_READS_MAX);
	d = &r->out->read[r->out->read_count++];
	d->id = id;
	d->index = index;
	d->ok = ok;
}

static void
reply(struct raft *r, uint64_t to, uint64_t nonce, uint64_t id, uint64_t index,
    bool ok)
{
	struct raft_msg *m = raft_send(r, RAFT_READ_INDEX_REPLY, to);

	m->u.read.nonce = nonce;
	m->u.read.id = id;
	m->u.read.index = index;
	m->u.read.ok = ok;
}

/* ---- leader ------------------------------------------------------------ */

static void
set_clear(struct read_set *s)
{
	s->has_local = false;
	s->count = 0;
}

static void
set_answer(struct raft *r, struct read_set *s, uint64_t index, bool ok)
{
	uint32_t i;

	if (s->has_local)
		done(r, s->local, index, ok);
	for (i = 0; i < s->count; i++)
		reply(r, s->ask[i].from, s->ask[i].nonce, s->ask[i].id, index,
		    ok);
	set_clear(s);
}

static void
round_next(struct raft *r)
{
	uint64_t at = ++r->round_seq % RAFT_ROUNDS_KEPT;

	r->began[at].round = r->round_seq;
	r->began[at].at = r->now;
}

static bool
is_round_quick(const struct raft *r)
{
	return time_within(r->now, r->began[r->round_seq % RAFT_ROUNDS_KEPT].at,
	    (struct raft_time){r->opt.read_delay.ns / QUICK_PARTS});
}

static bool
round_confirmed(struct raft *r)
{
	if (!quorum_reached(config_now(r), r->round_yes))
		return false;
	r->round_open = false;
	r->round_quick = is_round_quick(r) ? r->round_yes : 0;
	set_answer(r, &r->reads_now, r->round_index, true);
	return true;
}

/* Ask the voters among `members`.  Return the other voters. */
static uint32_t
ask_voters(struct raft *r, uint32_t members)
{
	const struct raft_config *c = config_now(r);
	uint32_t i, others = 0;

	for (i = 0; i < c->count; i++) {
		if ((int)i == r->self || c->member[i].voter == 0)
			continue;
		if ((members >> i & 1) != 0)
			replicate_beat(r, &r->progress[i]);
		else
			others |= UINT32_C(1) << i;
	}
	return others;
}

static void
round_ask(struct raft *r, uint32_t members)
{
	r->round_yes = r->self >= 0 ? UINT32_C(1) << r->self : 0;
	r->round_spared = ask_voters(r, members);
	r->round_widen_at = time_after(r->now, r->opt.read_delay.ns);
}

/* Return the members that a new round asks first. */
static uint32_t
first_to_ask(const struct raft *r)
{
	return quorum_reached(config_now(r), r->round_quick) ? r->round_quick
							     : ALL_MEMBERS;
}

void
read_begin(struct raft *r)
{
	if (r->role != RAFT_LEADER || r->round_open)
		return;
	/* A leader does not know which entries are committed until it has
	 * committed an entry of its own term (bug 73). */
	if (!replicate_ready(r))
		return;
	if (!r->reads_next.has_local && r->reads_next.count == 0)
		return;
	r->reads_now = r->reads_next;
	set_clear(&r->reads_next);
	round_next(r);
	r->round_open = true;
	r->round_index = r->commit;
	r->round_yes = r->self >= 0 ? UINT32_C(1) << r->self : 0;
	/* If this server is the only voter, the round needs no replies. */
	if (!round_confirmed(r))
		round_ask(r, first_to_ask(r));
}

static void
promised(struct raft *r, int member, uint64_t round, uint64_t ns)
{
	uint64_t i = round % RAFT_ROUNDS_KEPT;
	struct progress *p = &r->progress[member];
	struct raft_time at = r->began[i].at;

	if (round == 0 || r->began[i].round != round || ns == 0 ||
	    ns > RAFT_PERIOD_MAX)
		return;
	/* A peer in doubt may have voted for another leader, or may return with
	 * another directory.  It has also forgotten its earlier promises. */
	if (p->doubt != 0 || round < p->doubt_round)
		return;
	if (p->promise_ns == 0 || time_reached(at, p->promised_at)) {
		p->promised_at = at;
		p->promise_ns = ns;
	}
}

/*
 * Start a read round (an exchange of heartbeats) if the leader's lease is due
 * for renewal.  If a round is already in progress, do nothing: its replies also
 * renew the lease.
 */
void
read_renew(struct raft *r)
{
	uint64_t i = r->round_seq % RAFT_ROUNDS_KEPT;

	if (!r->opt.lease || r->round_open)
		return;
	if (r->began[i].round != r->round_seq ||
	    !time_within(r->now, r->began[i].at,
		(struct raft_time){r->opt.heartbeat.ns / 2}))
		round_next(r);
}

/* Reduce the duration `ns` by the maximum drift between two clocks. */
static struct raft_time
shortened(const struct raft *r, uint64_t ns)
{
	uint64_t cut = ns / 1000 * 2 * r->opt.drift_ppm / 1000 + 1;

	return (struct raft_time){ns > cut ? ns - cut : 0};
}

/*
 * Return true if a peer is still bound by its promise not to vote for another
 * candidate.
 */
static bool
promise_holds(
    const struct raft *r, const struct progress *p, struct raft_time now)
{
	return p->promise_ns != 0 &&
	       time_within(now, p->promised_at, shortened(r, p->promise_ns));
}

bool
raft_lease(const struct raft *r, struct raft_time now)
{
	const struct raft_config *c = config_now(r);
	const struct progress *p;
	uint32_t i, mask = 0;

	if (!r->opt.lease || r->role != RAFT_LEADER || !replicate_ready(r))
		return false;
	if (r->lease_barred || r->handover.to != RAFT_NONE)
		return false;
	/* A leader that is being removed has no lease, because a single
	 * remaining voter could elect itself.  After a restart, that voter does
	 * so immediately, regardless of its earlier promises. */
	if (!members_is_voter(c, r->opt.id))
		return false;
	for (i = 0; i < c->count; i++) {
		p = &r->progress[i];
		if ((int)i == r->self || promise_holds(r, p, now))
			mask |= UINT32_C(1) << i;
	}
	return quorum_reached(c, mask);
}

void
read_acked(struct raft *r, int member, uint64_t round, uint64_t promise_ns)
{
	promised(r, member, round, promise_ns);
	if (!r->round_open || round != r->round_seq)
		return;
	/* A server in doubt may have voted for another leader and forgotten
	 * this vote. */
	if (!trust_is(r, config_now(r)->member[member].id))
		return;
	r->round_yes |= UINT32_C(1) << member;
	if (round_confirmed(r))
		read_begin(r);
}

void
read_recount(struct raft *r)
{
	if (!r->round_open)
		return;
	/* Replies that arrived before the configuration change no longer count:
	 * they were stored by position in the configuration, and the quorum is
	 * different. */
	round_ask(r, ALL_MEMBERS);
	if (round_confirmed(r))
		read_begin(r);
}

uint64_t
read_mark(struct raft *r)
{
	uint64_t round;

	round_next(r);
	round = r->round_seq;
	/* Replies to the previous round no longer count. */
	read_recount(r);
	return round;
}

void
read_fail_leading(struct raft *r)
{
	bool waits = r->reads_next.has_local;

	/* The result for a read ID also completes all reads with lower IDs, so
	 * report only the highest ID. */
	if (waits)
		r->reads_now.has_local = false;
	r->round_open = false;
	set_answer(r, &r->reads_now, 0, false);
	set_answer(r, &r->reads_next, 0, false);
}

/*
 * Return true if a follower's read request is enough to confirm that this
 * server is still the leader.  When the follower sent the request, neither of
 * the two servers had voted for a leader of a later term.  If the two servers
 * are a majority, no later term had a leader at that time.  This server then
 * knows all entries that were committed by that time.
 */
static bool
is_confirmed_by(const struct raft *r, int member, const struct raft_msg *m)
{
	uint32_t yes = UINT32_C(1) << member;

	if (r->self >= 0)
		yes |= UINT32_C(1) << r->self;
	return m->u.read.ok && replicate_ready(r) && trust_is(r, m->from) &&
	       quorum_reached(config_now(r), yes);
}

void
read_index(struct raft *r, const struct raft_msg *m)
{
	struct read_set *s = &r->reads_next;
	int member = members_find(config_now(r), m->from);
	uint32_t i;

	if (r->role != RAFT_LEADER || m->term != r->hard.term || member < 0) {
		reply(r, m->from, m->u.read.nonce, m->u.read.id, 0, false);
		return;
	}
	if (is_confirmed_by(r, member, m)) {
		reply(
		    r, m->from, m->u.read.nonce, m->u.read.id, r->commit, true);
		return;
	}
	for (i = 0; i < s->count && s->ask[i].from != m->from; i++)
		;
	if (i == RAFT_MEMBERS_MAX) {
		reply(r, m->from, m->u.read.nonce, m->u.read.id, 0, false);
		return;
	}
	if (i == s->count) {
		s->ask[s->count++].from = m->from;
	} else if (s->ask[i].nonce == m->u.read.nonce &&
		   s->ask[i].id >= m->u.read.id) {
		return;
	}
	s->ask[i].nonce = m->u.read.nonce;
	s->ask[i].id = m->u.read.id;
	read_begin(r);
}

/* ---- follower ---------------------------------------------------------- */

static void
ask_leader(struct raft *r)
{
	struct raft_msg *m = raft_send(r, RAFT_READ_INDEX, r->leader);

	m->u.read.nonce = r->opt.nonce;
	m->u.read.id = r->ask.id;
	m->u.read.index = 0;
	m->u.read.ok = trust_is(r, r->opt.id) && !r->damaged;
	r->ask.at = r->now;
}

static void
ask_next(struct raft *r)
{
	r->ask.busy = r->ask.more;
	r->ask.more = false;
	if (!r->ask.busy)
		return;
	r->ask.id = r->ask.more_id;
	ask_leader(r);
}

void
read_index_reply(struct raft *r, const struct raft_msg *m)
{
	if (!r->ask.busy || m->u.read.nonce != r->opt.nonce ||
	    m->u.read.id != r->ask.id || m->u.read.index > RAFT_NUMBER_MAX)
		return;
	done(r, r->ask.id, m->u.read.ok ? m->u.read.index : 0, m->u.read.ok);
	ask_next(r);
}

void
read_fail_following(struct raft *r)
{
	if (r->ask.busy)
		done(r, r->ask.more ? r->ask.more_id : r->ask.id, 0, false);
	r->ask.busy = r->ask.more = false;
}

/* ---- leader and follower ----------------------------------------------- */

void
read_tick(struct raft *r)
{
	if (r->ask.busy && r->role == RAFT_FOLLOWER &&
	    time_reached(r->now, time_after(r->ask.at, r->opt.heartbeat.ns)))
		ask_leader(r);
	if (r->round_open && time_reached(r->now, r->round_widen_at)) {
		(void)ask_voters(r, r->round_spared);
		r->round_spared = 0;
	}
}

void
read_event(struct raft *r, uint64_t id)
{
	if (r->role == RAFT_LEADER) {
		r->reads_next.has_local = true;
		r->reads_next.local = id;
		read_begin(r);
	} else if (r->role == RAFT_FOLLOWER && r->leader != RAFT_NONE) {
		r->ask.more = true;
		r->ask.more_id = id;
		if (!r->ask.busy)
			ask_next(r);
	} else {
		r->out->rejected = true;
	}
}
