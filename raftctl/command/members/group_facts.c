/*
 * group_facts.c - collect what decides the failures that a group survives.
 */
#include "raftctl/command/members/group_facts.h"

/* The record also knows the server of a member after that server has left. */
static uint64_t
find_server(const struct placement *p, const struct placed_group *g, unsigned i)
{
	const struct replica_place *r = replica_set_find_member(
	    &placement_planned(p, g)->set, g->members.member[i].id);

	if (g->server[i] != PLAN_NOWHERE)
		return p->servers.member[g->server[i]].id;
	return r != NULL && placement_is_recorded(p, g) ? r->server : 0;
}

void
placement_get_facts(const struct placement *p, const struct placed_group *g,
    struct tolerance_facts *f)
{
	const struct members *all = g != NULL ? &g->members : &p->servers;

	*f = (struct tolerance_facts){.servers = p->servers.count,
	    .members = all->count,
	    .record =
		g != NULL ? &placement_planned(p, g)->set : &p->plan.first,
	    .min_insync = all->min_insync};
	for (unsigned i = 0; i < f->servers; i++)
		f->server[i] = (struct tolerance_server){
		    p->servers.member[i].id, p->servers.member[i].zone};
	for (unsigned i = 0; i < f->members; i++) {
		const struct member *m = &all->member[i];

		f->member[i] = (struct tolerance_member){
		    g != NULL ? find_server(p, g, i) : m->id, m->halves,
		    m->will_vote, m->leaving, m->in_sync, m->works};
	}
}
