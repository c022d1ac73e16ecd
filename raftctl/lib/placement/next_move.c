/*
 * next_move.c - decide what the leader of group 1 does next for the groups.
 */
#include "raftctl/lib/placement/next_move.h"

#include "raftctl/lib/placement/move_steps.h"
#include "raftctl/lib/placement/spread_zones.h"

/* ---- what is seen -------------------------------------------------------- */

/*
 * Return true if a replica runs on another server than these.  A removed server
 * can still serve its replica.
 */
static bool
is_running(const struct plan *p, const struct replica_place *r, uint32_t but)
{
	const int at = plan_find_server(p, r->server);

	if (r->is_lost || r->is_down)
		return false;
	if (at == PLAN_NOWHERE)
		return but == 0;
	return p->server[at].is_in_sync && (but & plan_bit(at)) == 0;
}

/* Return true if a majority of the voters runs on other servers than these. */
static bool
has_majority(const struct plan *p, const struct replica_set *s, uint32_t but)
{
	unsigned voters = 0, running = 0;

	for (unsigned i = 0; i < s->count; i++) {
		const struct replica_place *r = &s->replica[i];

		voters += r->is_voter;
		running += r->is_voter && is_running(p, r, but);
	}
	return running > voters / 2;
}

const struct plan_group *
next_move_find_endangered(const struct plan *p, uint32_t leaving)
{
	for (size_t i = 0; i < p->groups; i++) {
		const struct replica_set *s = &p->group[i].set;

		for (unsigned k = 0; k < s->count; k++)
			if (s->replica[k].is_voter &&
			    (leaving & plan_bit(plan_find_server(
					   p, s->replica[k].server))) != 0 &&
			    !has_majority(p, s, leaving))
				return &p->group[i];
	}
	return NULL;
}

bool
next_move_uses_server(const struct plan *p, uint64_t server)
{
	for (size_t i = 0; i < p->groups; i++) {
		const struct replica_set *s = &p->group[i].set;

		if (replica_set_find_server(s, server) != NULL ||
		    replica_set_find_leaving(s, server) != NULL ||
		    (s->moves > 0 && s->move[0].to == server &&
			replica_move_is_begun(&s->move[0])))
			return true;
	}
	return false;
}

/*
 * Return true if a move to this server may begin.  A target that is not in sync
 * holds up no other one, and gets one move, which shows the error.
 */
static bool
may_begin(const struct plan *p, int to, uint64_t now_ms)
{
	const bool is_down = to != PLAN_NOWHERE && !p->server[to].is_in_sync;
	unsigned count = 0;

	for (size_t i = 0; i < p->groups; i++) {
		const struct replica_set *s = &p->group[i].set;
		const int at = plan_find_server(p, s->move[0].to);

		if (s->moves == 0 || !replica_move_is_begun(&s->move[0]) ||
		    !plan_is_reported(p, s) || !has_majority(p, s, 0))
			continue;
		if (is_down && at == to && !s->move[0].is_cancelled)
			return false;
		count += s->error.status == WIRE_OK &&
			 now_ms - s->move[0].begun_ms < MOVE_TURN_MS &&
			 (at == PLAN_NOWHERE || p->server[at].is_in_sync);
	}
	return is_down || count < MOVES_AT_ONCE;
}

bool
next_move_fits(const struct plan *p, const struct plan_group *g, int to)
{
	struct plan after = *p;

	for (size_t i = 0; i < p->groups && to != PLAN_NOWHERE; i++) {
		const struct replica_set *s = &p->group[i].set;
		uint64_t *room = &after.server[to].room;

		if (s->moves == 0 || s->move[0].new_member == 0 ||
		    s->move[0].to != p->server[to].id ||
		    s->error.status != WIRE_OK || !plan_is_reported(p, s) ||
		    !has_majority(p, s, 0) || s == &g->set)
			continue;
		*room -= s->bytes < *room ? s->bytes : *room;
	}
	return plan_fits(&after, g, to);
}

/*
 * Return true if a copy must wait until the room of its target is known again:
 * after a withdrawal, and while other copies may be taking that room.
 */
static bool
awaits_room(
    const struct plan *p, const struct plan_group *g, int to, uint64_t now_ms)
{
	return (g->set.withdrawn_ms != 0 &&
		   now_ms - g->set.withdrawn_ms < MOVE_WITHDRAWN_MS) ||
	       !next_move_fits(p, g, to);
}

static bool
takes_unasked(const struct plan *p, int to)
{
	return to != PLAN_NOWHERE && p->server[to].is_voter &&
	       !p->server[to].is_drained;
}

/* Choose a server on which the cluster may put a replica by itself. */
static int
choose_unasked(const struct plan *p, const struct plan_group *g, int from,
    uint64_t refusers)
{
	struct plan willing = *p;
	int to;

	for (unsigned i = 0; i < p->servers; i++)
		if ((refusers & replica_set_refuser_bit(p->server[i].id)) != 0)
			willing.server[i].is_in_sync = false;
	to = plan_choose_for(&willing, g, g->now, from);
	return takes_unasked(p, to) ? to : PLAN_NOWHERE;
}

/* Do the same, and use a server that has refused only if no other is left. */
static int
choose_target(const struct plan *p, const struct plan_group *g, uint64_t from)
{
	const int at = plan_find_server(p, from);
	const int to = choose_unasked(p, g, at, g->set.refusers);

	return to != PLAN_NOWHERE ? to : choose_unasked(p, g, at, 0);
}

/*
 * Choose a drained server for a rebuild that has no other target.  The replica
 * is silent anyway, so the group loses nothing if that server stops, too.
 */
static int
choose_drained(const struct plan *p, const struct plan_group *g, uint64_t from)
{
	struct plan all = *p;

	for (unsigned i = 0; i < p->servers; i++)
		all.server[i].is_drained = replica_set_find_leaving(&p->first,
					       p->server[i].id) != NULL;
	return choose_target(&all, g, from);
}

/* Return true if a server could take a replica, at least after a restart. */
static bool
has_spare_server(const struct plan *p, const struct plan_group *g)
{
	struct plan later = *p;

	for (unsigned i = 0; i < p->servers; i++)
		later.server[i].is_in_sync = !p->server[i].is_gone;
	return choose_target(&later, g, 0) != PLAN_NOWHERE;
}

/* Return true if group 1 no longer has the replacement that a move is for. */
static bool
is_abandoned(const struct plan *p, const struct replica_move *m)
{
	const struct replica_move *r =
	    replica_set_find_leaving(&p->first, m->from);

	return m->is_replacing && (r == NULL || r->to != m->to);
}

/* ---- decisions ----------------------------------------------------------- */

static bool
decide(struct next_move *n, const char *what, const struct replica_move *m)
{
	n->what = what;
	n->move = *m;
	return true;
}

static bool
begin_move(const struct plan *p, int to, uint64_t now_ms, struct next_move *n)
{
	struct replica_move *m = &n->set.move[0];

	m->begun_ms = now_ms;
	if (n->set.error.status == WIRE_NOSPACE)
		n->set.error = (struct wire_error){.status = WIRE_OK};
	if (to == PLAN_NOWHERE)
		return decide(n, "begin", m);
	m->to = p->server[to].id;
	memcpy(m->address, p->server[to].address, sizeof(m->address));
	n->takes_number = m->new_member == 0;
	m->has_replica = !n->takes_number;
	if (n->takes_number)
		m->new_member = plan_member_id(plan_next_number(p), m->to);
	return decide(n, "begin", m);
}

/*
 * Store that the next copy does not fit on this server, or with PLAN_NOWHERE
 * delete that error.  Return false if the record says so already.
 */
static bool
note_room(const struct plan *p, const struct plan_group *g, int to,
    struct next_move *n)
{
	const struct wire_error *was = &g->set.error;
	struct wire_error *e = &n->set.error;
	struct replica_move m = {.is_unasked = true};

	n->set = g->set;
	if (n->set.moves > 0)
		m = n->set.move[0];
	if (to == PLAN_NOWHERE) {
		*e = (struct wire_error){.status = WIRE_OK};
		return was->status == WIRE_NOSPACE && decide(n, "room", &m);
	}
	m.to = p->server[to].id;
	plan_fail_no_room(e, &g->set, m.to);
	return (e->reason != was->reason ||
		   strcmp(e->message, was->message) != 0) &&
	       decide(n, "no_room", &m);
}

/* Return true if a replica has long been silent, although its server runs. */
static bool
is_broken(const struct replica_place *r)
{
	return r != NULL && r->is_down && r->is_gone;
}

/* Return a replica that must be rebuilt on another server, or NULL. */
static const struct replica_place *
find_dead(const struct plan *p, const struct replica_set *s)
{
	const struct replica_place *found = NULL;

	for (unsigned i = 0; i < s->count; i++) {
		const int at = plan_find_server(p, s->replica[i].server);

		if (s->replica[i].is_lost)
			return &s->replica[i];
		if (at != PLAN_NOWHERE &&
		    (p->server[at].is_gone || is_broken(&s->replica[i])))
			found = &s->replica[i];
	}
	return found;
}

/*
 * Return true if the first move, which has no room, holds up a repair: that of
 * another replica, or that of its own one on another server.
 */
static bool
delays_repair(const struct plan *p, const struct plan_group *g)
{
	const struct replica_place *dead = find_dead(p, &g->set);
	const struct replica_move *m = &g->set.move[0];

	if (dead == NULL || m->is_replacing)
		return false;
	return dead->server != m->from ||
	       (!m->takes_any && choose_target(p, g, m->from) != PLAN_NOWHERE);
}

static bool
drop_wish(const struct plan_group *g, struct next_move *n)
{
	replica_set_drop_move(&n->set, 0);
	return decide(n, "drop", &g->set.move[0]);
}

/* Begin the first move of a group, which a command has asked for. */
static bool
begin_wish(const struct plan *p, const struct plan_group *g, uint64_t now_ms,
    struct next_move *n)
{
	struct replica_move *m = &n->set.move[0];
	int to = plan_find_server(p, m->to);

	if (!move_find_members(m, &n->set) || is_abandoned(p, m) ||
	    (to == PLAN_NOWHERE &&
		(m->from == 0 || m->is_replacing || !has_spare_server(p, g))))
		return drop_wish(g, n);
	if (m->is_replacing && !p->server[to].is_in_sync)
		return false;
	/* The replica must leave its server, even if the target is gone. */
	if (m->from != 0 && (to == PLAN_NOWHERE || p->server[to].is_gone)) {
		m->new_member = 0;
		to = choose_target(p, g, m->from);
	}
	if (m->takes_any && !plan_fits(p, g, to) &&
	    choose_target(p, g, m->from) != PLAN_NOWHERE)
		to = choose_target(p, g, m->from);
	if (!plan_fits(p, g, to))
		return delays_repair(p, g) ? drop_wish(g, n)
					   : note_room(p, g, to, n);
	if (to != PLAN_NOWHERE && awaits_room(p, g, to, now_ms))
		return note_room(p, g, PLAN_NOWHERE, n);
	return to != PLAN_NOWHERE && may_begin(p, to, now_ms) &&
	       begin_move(p, to, now_ms, n);
}

/* Return true if the cluster should give up a move of its own that fails. */
static bool
is_refused(const struct plan *p, const struct plan_group *g, uint64_t now_ms)
{
	const struct replica_move *m = &g->set.move[0];
	const int from = plan_find_server(p, m->from);

	if (!m->is_unasked || g->set.error.status == WIRE_OK ||
	    now_ms - m->begun_ms < MOVE_REFUSED_MS)
		return false;
	return (from != PLAN_NOWHERE && p->server[from].is_in_sync &&
		   !is_broken(replica_set_find_server(&g->set, m->from))) ||
	       choose_unasked(p, g, from,
		   g->set.refusers | replica_set_refuser_bit(m->to)) !=
		   PLAN_NOWHERE;
}

/*
 * Return true if the first move keeps being refused as unsafe, and brings no
 * new voter.  It then waits for another replica, which is down.
 */
static bool
is_unsafe_removal(const struct replica_set *s, uint64_t now_ms)
{
	const struct replica_move *m = &s->move[0];
	const struct replica_place *target =
	    replica_set_find_member(s, m->new_member);

	return s->error.reason == WIRE_REASON_UNSAFE &&
	       now_ms - m->begun_ms >= MOVE_REFUSED_MS && target != NULL &&
	       target->is_voter;
}

/* Return true if the first move and a later repair wait for each other. */
static bool
blocks_repair(
    const struct plan *p, const struct replica_set *s, uint64_t now_ms)
{
	for (unsigned i = 0; i < s->count; i++) {
		const struct replica_place *r = &s->replica[i];

		if (r->member != s->move[0].old_member &&
		    !is_running(p, r, 0) &&
		    replica_set_find_leaving(s, r->server) != NULL)
			return is_unsafe_removal(s, now_ms);
	}
	return false;
}

/*
 * Return the server to which a later wish sends the new replica of a move whose
 * target is down, or 0.  That wish would otherwise wait for the dead target.
 */
static uint64_t
find_heir(const struct plan *p, const struct replica_set *s, int to)
{
	const struct replica_move *m = &s->move[0];
	const struct replica_move *later = replica_set_find_leaving(s, m->to);

	if (to == PLAN_NOWHERE || p->server[to].is_in_sync || m->is_replacing)
		return 0;
	if (later == NULL)
		later = replica_set_find_leaving(&p->first, m->to);
	return later != NULL && plan_find_server(p, later->to) != PLAN_NOWHERE
		   ? later->to
		   : 0;
}

/*
 * Repeat the first move with another target.  It goes before the wish that has
 * named this heir, because the moves after that wish expect the replica there.
 */
static void
repeat_first_move(struct replica_set *s, uint64_t heir)
{
	const struct replica_move *later =
	    heir != 0 ? replica_set_find_leaving(s, s->move[0].to) : NULL;
	const size_t at = later != NULL ? (size_t)(later - s->move) : s->moves;

	for (size_t i = s->moves++; i > at; i--)
		s->move[i] = s->move[i - 1];
	s->move[at] = (struct replica_move){.from = s->move[0].from,
	    .to = heir,
	    .takes_any = s->move[0].takes_any};
}

/*
 * Cancel a copy for which its target has no room.  The wish of a command stays
 * next in line.  The planner adds the other moves again by itself.
 */
static bool
withdraw_move(uint64_t now_ms, struct next_move *n)
{
	struct replica_set *s = &n->set;
	struct replica_move *m = &s->move[0];

	m->is_cancelled = true;
	s->refusers |= replica_set_refuser_bit(m->to);
	s->withdrawn_ms = now_ms;
	s->withdrawals += replica_set_find_member(s, m->new_member) != NULL;
	if ((m->takes_any || !m->is_unasked) && !m->is_replacing &&
	    s->moves < REPLICA_MOVES_MAX) {
		memmove(m + 1, m, s->moves++ * sizeof(*m));
		m[1] = (struct replica_move){.from = m->from,
		    .to = m->to,
		    .is_unasked = m->is_unasked,
		    .takes_any = m->takes_any};
	}
	return decide(n, "withdraw", m);
}

/* Return true if a move that only relieves a zone holds up a rebuild. */
static bool
must_give_way(const struct plan *p, const struct replica_set *s)
{
	const struct replica_place *dead = find_dead(p, s);

	return s->move[0].spreads && dead != NULL &&
	       dead->server != s->move[0].from;
}

/* Avoid a target that has refused.  After an outage it is not steady anyway. */
static void
pause_spreading(
    const struct plan *p, int to, uint64_t now_ms, struct replica_set *s)
{
	if (to == PLAN_NOWHERE || !p->server[to].is_in_sync ||
	    s->error.status == WIRE_OK)
		return;
	s->refusers |= replica_set_refuser_bit(p->server[to].id);
	s->withdrawn_ms = now_ms;
}

/* Keep a move that has begun in step with its target. */
static bool
check_move(const struct plan *p, const struct plan_group *g, uint64_t now_ms,
    struct next_move *n)
{
	struct replica_set *s = &n->set;
	struct replica_move *m = &s->move[0];
	const int to = plan_find_server(p, m->to);
	const uint64_t heir = find_heir(p, s, to);

	if (m->new_member == 0 || m->is_cancelled)
		return false;
	if (s->error.reason == WIRE_REASON_NO_ROOM)
		return withdraw_move(now_ms, n);
	if (to == PLAN_NOWHERE || heir != 0 || is_abandoned(p, m) ||
	    must_give_way(p, s) ||
	    (p->server[to].is_gone && !m->is_replacing) ||
	    is_refused(p, g, now_ms) || blocks_repair(p, s, now_ms)) {
		m->is_cancelled = true;
		if (m->spreads)
			pause_spreading(p, to, now_ms, s);
		else if (m->is_unasked)
			s->refusers |= replica_set_refuser_bit(m->to);
		else if ((m->from != 0 || heir != 0) && !m->is_replacing &&
			 s->moves < REPLICA_MOVES_MAX)
			repeat_first_move(s, heir);
		return decide(n, "cancel", m);
	}
	if (strcmp(m->address, p->server[to].address) == 0)
		return false;
	memcpy(m->address, p->server[to].address, sizeof(m->address));
	return decide(n, "readdress", m);
}

/* Give a group without moves the replicas that it lacks. */
static bool
complete_group(const struct plan *p, const struct plan_group *g,
    uint64_t now_ms, struct next_move *n)
{
	const struct replica_set *s = &g->set;
	const struct replica_place *dead = find_dead(p, s);
	const bool is_short =
	    replica_set_count_voters(s) < plan_wanted(s, plan_capacity(p));
	struct replica_move *m = &n->set.move[0];
	int to;

	if ((dead == NULL && !is_short) || !has_majority(p, s, 0) ||
	    !may_begin(p, PLAN_NOWHERE, now_ms))
		return false;
	n->set.moves = 1;
	*m = (struct replica_move){.is_unasked = true};
	if (dead != NULL) {
		m->from = dead->server;
		m->old_member = dead->member;
		m->is_learner = !dead->is_voter;
	}
	if (dead != NULL && dead->is_lost && (!is_short || m->is_learner))
		return begin_move(p, PLAN_NOWHERE, now_ms, n);
	to = choose_target(p, g, m->from);
	if (to == PLAN_NOWHERE && is_short && !m->is_learner &&
	    (to = plan_find_learner(p, s)) != PLAN_NOWHERE)
		m->new_member =
		    replica_set_find_server(s, p->server[to].id)->member;
	if (to == PLAN_NOWHERE && dead != NULL && !dead->is_lost &&
	    dead->is_voter) {
		to = choose_drained(p, g, m->from);
		m->is_guest = true;
	}
	return to != PLAN_NOWHERE && !awaits_room(p, g, to, now_ms) &&
	       begin_move(p, to, now_ms, n);
}

/*
 * Return a server that would get the replica that a group lacks, if it had
 * room.  Return PLAN_NOWHERE if disk space is not the obstacle.
 */
static int
find_cramped(const struct plan *p, const struct plan_group *g)
{
	const struct replica_set *s = &g->set;
	const struct replica_place *dead = find_dead(p, s);
	int to;

	if ((dead == NULL || dead->is_lost) &&
	    replica_set_count_voters(s) >= plan_wanted(s, plan_capacity(p)))
		return PLAN_NOWHERE;
	to = plan_choose(p, g->now, PLAN_NOWHERE);
	return takes_unasked(p, to) && has_majority(p, s, 0) &&
		       choose_target(p, g, 0) == PLAN_NOWHERE
		   ? to
		   : PLAN_NOWHERE;
}

/* Add the repair of a dead replica, so that the first move gives way to it. */
static bool
queue_repair(const struct plan *p, const struct plan_group *g, uint64_t now_ms,
    struct next_move *n)
{
	const struct replica_set *s = &g->set;
	const struct replica_place *dead = find_dead(p, s);

	if (dead == NULL || !is_unsafe_removal(s, now_ms) ||
	    replica_set_find_leaving(s, dead->server) != NULL ||
	    s->moves == REPLICA_MOVES_MAX || !complete_group(p, g, now_ms, n))
		return false;
	n->set = *s;
	n->set.move[n->set.moves++] = n->move;
	return true;
}

/* Give the replica of a server that is being replaced to its successor. */
static bool
follow_replacement(const struct replica_move *r, struct next_move *n)
{
	struct replica_set *s = &n->set;

	if (s->moves == 0)
		s->error = (struct wire_error){.status = WIRE_OK};
	s->move[s->moves] = (struct replica_move){
	    .from = r->from, .to = r->to, .is_replacing = true};
	return decide(n, "add", &s->move[s->moves++]);
}

/*
 * Put the repair of another replica before a replacement whose successor has no
 * room.  Dropping that move would not help, because it would be added again.
 */
static bool
overtake_replacement(const struct plan *p, const struct plan_group *g,
    uint64_t now_ms, struct next_move *n)
{
	const struct replica_set *s = &g->set;
	const struct replica_place *dead = find_dead(p, s);

	if (!s->move[0].is_replacing || s->moves == REPLICA_MOVES_MAX ||
	    plan_fits(p, g, plan_find_server(p, s->move[0].to)) ||
	    dead == NULL || dead->server == s->move[0].from)
		return false;
	if (!complete_group(p, g, now_ms, n)) {
		n->set = *s;
		return false;
	}
	memcpy(&n->set.move[1], s->move, s->moves * sizeof(s->move[0]));
	n->set.moves += s->moves;
	return true;
}

static bool
decide_for_group(const struct plan *p, const struct plan_group *g,
    uint64_t now_ms, struct next_move *n)
{
	const struct replica_move *r = &p->first.move[0];
	const bool awaits_successor =
	    p->first.moves > 0 &&
	    replica_set_find_server(&g->set, r->from) != NULL &&
	    replica_set_find_leaving(&g->set, r->from) == NULL;

	n->set = g->set;
	if (awaits_successor && g->set.moves < REPLICA_MOVES_MAX &&
	    plan_find_server(p, r->to) != PLAN_NOWHERE)
		return follow_replacement(r, n);
	if (g->set.moves == 0)
		return !awaits_successor &&
		       (complete_group(p, g, now_ms, n) ||
			   note_room(p, g, find_cramped(p, g), n));
	if (!replica_move_is_begun(&g->set.move[0]))
		return overtake_replacement(p, g, now_ms, n) ||
		       begin_wish(p, g, now_ms, n);
	return check_move(p, g, now_ms, n) || queue_repair(p, g, now_ms, n);
}

/* ---- zones --------------------------------------------------------------- */

static bool
are_zones_known(const struct plan *p)
{
	for (unsigned i = 0; i < p->servers; i++)
		if (p->server[i].is_voter && p->server[i].zone[0] == '\0')
			return false;
	return true;
}

/* Return true if a group has no changes, and all its replicas run steadily. */
static bool
is_at_rest(const struct plan *p, const struct replica_set *s)
{
	for (unsigned i = 0; i < s->count; i++) {
		const int at = plan_find_server(p, s->replica[i].server);

		if (at == PLAN_NOWHERE || !p->server[at].is_steady ||
		    !is_running(p, &s->replica[i], 0))
			return false;
	}
	return plan_is_reported(p, s) && s->moves == 0 && s->lead == 0 &&
	       s->error.status == WIRE_OK;
}

static uint32_t
find_steady_targets(
    const struct plan *p, const struct plan_group *g, uint64_t now_ms)
{
	const bool pauses = g->set.withdrawn_ms != 0 &&
			    now_ms - g->set.withdrawn_ms < MOVE_SPREAD_PAUSE_MS;
	const uint64_t refusers = pauses ? g->set.refusers : 0;
	uint32_t targets = 0;

	for (int i = 0; i < (int)p->servers; i++)
		if (p->server[i].is_steady && p->server[i].is_in_sync &&
		    takes_unasked(p, i) && plan_has_room(p, g, i) &&
		    (refusers & replica_set_refuser_bit(p->server[i].id)) == 0)
			targets |= plan_bit(i);
	return targets;
}

/* Find a move that takes a guest off its drained server, and crowds no zone. */
static bool
find_guest_move(const struct plan *p, const struct plan_group *g,
    uint32_t targets, int *from, int *to)
{
	for (unsigned i = 0; i < g->set.count; i++) {
		const struct replica_place *r = &g->set.replica[i];
		uint32_t others;

		*from = plan_find_server(p, r->server);
		if (!r->is_guest || !r->is_unasked ||
		    !p->server[*from].is_drained)
			continue;
		*to = plan_choose_for(p, g, g->now, *from);
		others = g->now & ~plan_bit(*from);
		if ((targets & plan_bit(*to)) != 0 &&
		    plan_count_in_zone(p, others, *to) <=
			plan_count_in_zone(p, others, *from))
			return true;
	}
	return false;
}

/* Begin a move that empties a drained server again, or relieves a zone. */
static bool
spread_group(const struct plan *p, const struct plan_group *g, uint64_t now_ms,
    struct next_move *n)
{
	uint32_t targets;
	int from, to;

	if (!is_at_rest(p, &g->set))
		return false;
	targets = find_steady_targets(p, g, now_ms);
	if (!find_guest_move(p, g, targets, &from, &to) &&
	    !(are_zones_known(p) &&
		spread_find_move(p, g, targets, &from, &to)))
		return false;
	if (awaits_room(p, g, to, now_ms))
		return false;
	n->set = g->set;
	n->set.moves = 1;
	n->set.move[0] = (struct replica_move){
	    .from = p->server[from].id, .is_unasked = true, .spreads = true};
	return move_find_members(&n->set.move[0], &n->set) &&
	       begin_move(p, to, now_ms, n);
}

bool
next_move_find(const struct plan *p, uint64_t now_ms, struct next_move *n)
{
	n->takes_number = false;
	/* The servers of a recovered or restored cluster are other ones. */
	if (p->first.moves > 0 && !plan_is_reported(p, &p->first)) {
		n->set = p->first;
		replica_set_drop_move(&n->set, 0);
		return decide(n, "drop", &p->first.move[0]);
	}
	for (size_t i = 0; i < p->groups; i++)
		if (plan_is_reported(p, &p->group[i].set) &&
		    decide_for_group(p, &p->group[i], now_ms, n))
			return true;
	/* The repairs of all groups go first. */
	if (p->first.moves > 0 || !may_begin(p, PLAN_NOWHERE, now_ms))
		return false;
	for (size_t i = 0; i < p->groups; i++)
		if (spread_group(p, &p->group[i], now_ms, n))
			return true;
	return false;
}
