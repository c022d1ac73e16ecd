/*
 * groups.c - the members of the groups, as their leaders know them.
 */
#include "tests/sim/admin/groups.h"

#include "raftd/host/group/group.h"
#include "tests/sim/admin/machines/dials.h"

struct server *
group_leader(const struct admin *a, uint32_t group)
{
	struct server *best = NULL;

	FOR_EACH_NODE (n, group_nodes(a, group)) {
		struct server *s = admin_server(a, group, n);

		if (server_is_up(s) && s->host->st.role == RAFT_LEADER &&
		    !s->host->group.is_outdated &&
		    (best == NULL ||
			s->host->hard.term > best->host->hard.term))
			best = s;
	}
	return best;
}

bool
group_read(const struct admin *a, uint32_t group, struct group_members *all)
{
	const struct server *leader = group_leader(a, group);
	const struct config_entry *e;

	all->count = all->voters = 0;
	if (leader == NULL)
		return false;
	e = group_config(leader->host);
	for (uint32_t i = 0; i < e->config.count; i++) {
		const struct raft_member *m = &e->config.member[i];

		all->member[all->count++] = (struct group_member){m->id,
		    dials_read_address(e->address[i]),
		    group_find_node(a, group, m->id), m->voter != 0,
		    e->info[i].promote};
		all->voters += m->voter != 0;
	}
	return !e->config.joint;
}

const struct group_member *
group_find_member(const struct group_members *all, uint64_t id)
{
	FOR_EACH_MEMBER (m, all)
		if (m->id == id)
			return m;
	return NULL;
}

const struct group_member *
group_find_address(const struct group_members *all, unsigned address)
{
	FOR_EACH_MEMBER (m, all)
		if (m->address == address)
			return m;
	return NULL;
}

uint32_t
group_nodes(const struct admin *a, uint32_t group)
{
	uint32_t nodes = 0;

	FOR_EACH_NODE (n, a->group[group].number != 0 ? a->used : 0)
		if (admin_server(a, group, n)->id != 0)
			nodes |= NODE_BIT(n);
	return nodes;
}

int
group_find_node(const struct admin *a, uint32_t group, uint64_t id)
{
	FOR_EACH_NODE (n, group_nodes(a, group))
		if (admin_server(a, group, n)->id == id)
			return (int)n;
	return -1;
}

bool
group_is_durable(const struct admin *a, uint32_t group)
{
	return group != SOLO_GROUP && a->group[group].number != 0 &&
	       !a->group[group].is_doomed;
}

void
group_forget_position(struct admin *a, uint32_t group)
{
	struct group *g = &a->group[group];

	g->position[0] = g->position[1] = 0;
	g->epoch++;
}

const struct plan *
groups_plan(const struct admin *a)
{
	const struct server *leader = group_leader(a, KEY_GROUP);

	return leader != NULL ? host_plan(leader->host) : NULL;
}

const struct replica_set *
group_record(const struct admin *a, uint32_t group)
{
	const struct plan *p = groups_plan(a);
	const struct plan_group *g;

	if (p == NULL)
		return NULL;
	if (group == KEY_GROUP)
		return &p->first;
	g = plan_find_group(p, a->group[group].number);
	return g != NULL ? &g->set : NULL;
}

bool
group_has_lost_server(const struct admin *a, uint32_t group)
{
	const struct replica_set *set = group_record(a, group);

	for (unsigned i = 0; set != NULL && i < set->count; i++) {
		const int node =
		    group_find_node(a, KEY_GROUP, set->replica[i].server);

		if (node < 0 || a->node[node].has_lost_disk)
			return true;
	}
	return false;
}

bool
groups_have_voters(const struct admin *a, unsigned count)
{
	struct group_members all;

	FOR_EACH_GROUP (g, a)
		if (group_is_durable(a, g) &&
		    (!group_read(a, g, &all) || all.voters < count))
			return false;
	return true;
}
