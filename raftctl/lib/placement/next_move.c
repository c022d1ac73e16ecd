/*
 * next_move.c - decide what the leader of group 1 does next for the groups.
 */
#include "raftctl/lib/placement/next_move.h"

#include "raftctl/lib/placement/move_steps.h"

/* ---- what is seen -------------------------------------------------------- */

/*
 * Return true if a majority of the voters runs on other servers than these.  A
 * removed server can still serve its replica.
 */
static bool
has_majority(const struct plan *p, const struct replica_set *s, uint32_t but)
{
	unsigned voters = 0, running = 0;

	for (unsigned i = 0; i < s->count; i++) {
		const struct replica_place *r = &s->replica[i];
		const int at = plan_find_server(p, r->server);

		voters += r->is_voter;
		running += r->is_voter && !r->is_lost &&
			   (at == PLAN_NOWHERE ? but == 0
					       : p->server[at].is_in_sync &&
						     (but & plan_bit(at)) == 0);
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
		    (s->moves > 0 && s->move[0].to == server &&
			replica_move_is_begun(&s->move[0])))
			return true;
	}
	return false;
}

static bool
may_begin(const struct plan *p, uint64_t now_ms)
{
	unsigned count = 0;

	for (size_t i = 0; i < p->groups; i++) {
		const struct replica_set *s = &p->group[i].set;

		count += s->moves > 0 && replica_move_is_begun(&s->move[0]) &&
			 s->error.status == WIRE_OK &&
			 now_ms - s->move[0].begun_ms < MOVE_TURN_MS &&
			 plan_is_reported(p, s) && has_majority(p, s, 0);
	}
	return count < MOVES_AT_ONCE;
}

/* Return the pending replacement of a server by this one, or NULL. */
static const struct replica_move *
find_replacement(const struct plan *p, uint64_t to)
{
	for (unsigned i = 0; i < p->first.moves; i++)
		if (p->first.move[i].to == to)
			return &p->first.move[i];
	return NULL;
}

/* Choose a server on which the cluster may put a replica by itself. */
static int
choose_unasked(const struct plan *p, const struct plan_group *g, int from)
{
	const int to = plan_choose(p, g->now, from);

	return to != PLAN_NOWHERE && p->server[to].is_voter &&
		       !p->server[to].is_drained
		   ? to
		   : PLAN_NOWHERE;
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
	if (to == PLAN_NOWHERE)
		return decide(n, "begin", m);
	m->to = p->server[to].id;
	memcpy(m->address, p->server[to].address, sizeof(m->address));
	n->takes_number = m->new_member == 0;
	if (n->takes_number)
		m->new_member = plan_member_id(plan_next_number(p), m->to);
	return decide(n, "begin", m);
}

/* Begin the first move of a group, which a command has asked for. */
static bool
begin_wish(const struct plan *p, const struct plan_group *g, uint64_t now_ms,
    struct next_move *n)
{
	struct replica_move *m = &n->set.move[0];
	const bool is_replacement = find_replacement(p, m->to) != NULL;
	int to = plan_find_server(p, m->to);

	if (!move_find_members(m, &n->set) ||
	    (to == PLAN_NOWHERE && m->from == 0)) {
		replica_set_drop_move(&n->set, 0);
		return decide(n, "drop", &g->set.move[0]);
	}
	if (is_replacement && (to == PLAN_NOWHERE || !p->server[to].is_in_sync))
		return false;
	/* The replica must leave its server, even if the target is gone. */
	if (m->from != 0 && (to == PLAN_NOWHERE || p->server[to].is_gone)) {
		m->new_member = 0;
		to = choose_unasked(p, g, plan_find_server(p, m->from));
	}
	return to != PLAN_NOWHERE && may_begin(p, now_ms) &&
	       begin_move(p, to, now_ms, n);
}

/* Return true if the target of a move that has begun should be given up. */
static bool
has_lost_target(const struct plan *p, const struct plan_group *g)
{
	const struct replica_move *m = &g->set.move[0];
	const int to = plan_find_server(p, m->to);

	if (m->new_member == 0 || m->is_cancelled)
		return false;
	if (to == PLAN_NOWHERE || p->server[to].is_gone)
		return true;
	return m->is_unasked && !p->server[to].is_in_sync &&
	       g->set.error.status != WIRE_OK &&
	       choose_unasked(p, g, plan_find_server(p, m->from)) !=
		   PLAN_NOWHERE;
}

/* Keep a move that has begun in step with its target. */
static bool
check_move(
    const struct plan *p, const struct plan_group *g, struct next_move *n)
{
	struct replica_set *s = &n->set;
	struct replica_move *m = &s->move[0];
	const int to = plan_find_server(p, m->to);

	if (has_lost_target(p, g)) {
		m->is_cancelled = true;
		if (m->from != 0 && !m->is_unasked &&
		    s->moves < REPLICA_MOVES_MAX)
			s->move[s->moves++] =
			    (struct replica_move){.from = m->from};
		return decide(n, "cancel", m);
	}
	if (to == PLAN_NOWHERE ||
	    strcmp(m->address, p->server[to].address) == 0)
		return false;
	memcpy(m->address, p->server[to].address, sizeof(m->address));
	return decide(n, "readdress", m);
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
		if (at != PLAN_NOWHERE && p->server[at].is_gone)
			found = &s->replica[i];
	}
	return found;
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
	    !may_begin(p, now_ms))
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
	to = choose_unasked(p, g, plan_find_server(p, m->from));
	if (to == PLAN_NOWHERE && is_short && !m->is_learner &&
	    (to = plan_find_learner(p, s)) != PLAN_NOWHERE)
		m->new_member =
		    replica_set_find_server(s, p->server[to].id)->member;
	return to != PLAN_NOWHERE && begin_move(p, to, now_ms, n);
}

/* Give the replica of a server that is being replaced to its successor. */
static bool
follow_replacement(const struct plan *p, struct next_move *n)
{
	const struct replica_move *r = &p->first.move[0];
	struct replica_set *s = &n->set;

	if (p->first.moves == 0 || s->moves == REPLICA_MOVES_MAX ||
	    replica_set_find_server(s, r->from) == NULL ||
	    replica_set_find_leaving(s, r->from) != NULL)
		return false;
	s->move[s->moves] = (struct replica_move){.from = r->from, .to = r->to};
	return decide(n, "add", &s->move[s->moves++]);
}

static bool
decide_for_group(const struct plan *p, const struct plan_group *g,
    uint64_t now_ms, struct next_move *n)
{
	n->set = g->set;
	if (follow_replacement(p, n))
		return true;
	if (g->set.moves == 0)
		return complete_group(p, g, now_ms, n);
	return replica_move_is_begun(&g->set.move[0])
		   ? check_move(p, g, n)
		   : begin_wish(p, g, now_ms, n);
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
	return false;
}
