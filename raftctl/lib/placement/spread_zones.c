/*
 * spread_zones.c - find the move that returns a replica to a zone of its own.
 */
#include "raftctl/lib/placement/spread_zones.h"

#include "raftctl/lib/placement/tolerance.h"

/* Sets of servers. */
struct layout {
	uint32_t voters, movable, targets;
	uint32_t unasked; /* they move first, because they came last */
};

/* Return the number of zones that a group with these voters can lose. */
static unsigned
count_tolerated(const struct plan *p, uint32_t voters)
{
	struct tolerance_facts f = {.servers = p->servers};

	for (unsigned i = 0; i < p->servers; i++) {
		const struct plan_server *s = &p->server[i];

		f.server[i] = (struct tolerance_server){s->id, s->zone};
		if ((voters & plan_bit((int)i)) != 0)
			f.member[f.members++] = (struct tolerance_member){
			    s->id, TOLERANCE_NEW, .works = true};
	}
	return tolerance_count(&f).zones;
}

/* Rate a move: first by the zones, then by the load.  Return 0 if useless. */
static int
rate_move(const struct plan *p, const struct layout *l, int from, int to)
{
	const uint32_t others = l->voters & ~plan_bit(from);
	const int relief = (int)plan_count_in_zone(p, others, from) -
			   (int)plan_count_in_zone(p, others, to);
	const int load = (int)p->server[from].replicas -
			 (int)p->server[to].replicas + PLAN_GROUPS_MAX;

	if ((l->movable & plan_bit(from)) == 0 ||
	    (l->targets & plan_bit(to)) == 0 || relief <= 0)
		return 0;
	return (2 * relief + ((l->unasked & plan_bit(from)) != 0)) * 4 *
		   PLAN_GROUPS_MAX +
	       load;
}

/* Apply the best move to a layout.  Return false if there is none. */
static bool
apply_best(const struct plan *p, struct layout *l, int *from, int *to)
{
	int best = 0;

	for (int a = 0; a < (int)p->servers; a++)
		for (int b = 0; b < (int)p->servers; b++) {
			const int rating = rate_move(p, l, a, b);

			if (rating <= best)
				continue;
			best = rating;
			*from = a;
			*to = b;
		}
	if (best == 0)
		return false;
	l->voters ^= plan_bit(*from) | plan_bit(*to);
	l->movable &= ~plan_bit(*from);
	l->targets &= ~plan_bit(*to);
	return true;
}

bool
spread_find_move(const struct plan *p, const struct plan_group *g,
    uint32_t targets, int *from, int *to)
{
	struct layout l = {.targets = targets & ~g->now};
	unsigned before;
	int later_from, later_to;

	for (unsigned i = 0; i < g->set.count; i++) {
		const struct replica_place *r = &g->set.replica[i];
		const uint32_t bit = plan_bit(plan_find_server(p, r->server));

		l.voters |= r->is_voter ? bit : 0;
		l.unasked |= r->is_voter && r->is_unasked ? bit : 0;
	}
	l.movable = g->set.is_unnamed ? l.voters : l.unasked;
	before = count_tolerated(p, l.voters);
	if (!apply_best(p, &l, from, to))
		return false;
	/* Three replicas in one zone gain nothing before the second move. */
	while (count_tolerated(p, l.voters) <= before)
		if (!apply_best(p, &l, &later_from, &later_to))
			return false;
	return true;
}
