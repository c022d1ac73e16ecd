/*
 * outages.c - stop servers and zones as `health --can-stop` allows.
 */
#include "tests/sim/admin/outages.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/host/base/base.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/wishes.h"

#define DETECT_NS (6 * SIM_S) /* until the leaders know of a cut cable */
#define COMMIT_NS (60 * SIM_S)
#define COPY_NS (30 * SIM_S)
#define RETURN_WAITS_MAX 32 /* times rebuild-after, see presence.h */
#define REST_WAITS 3
#define QUESTIONS_MAX 4
#define ZONES 3

/* Return the nodes of a zone, according to the leader of group 1. */
static uint32_t
find_zone(const struct admin *a, const char *zone)
{
	const struct plan *p = groups_plan(a);
	uint32_t nodes = 0;

	FOR_EACH_NODE (n, p != NULL ? a->used : 0) {
		const int at = plan_find_server(p, a->node[n].id);

		if (at != PLAN_NOWHERE && strcmp(p->server[at].zone, zone) == 0)
			nodes |= NODE_BIT(n);
	}
	return nodes;
}

/* Ask about a random zone.  Return its nodes if they can stop, or else 0. */
static uint32_t
ask_for_zone(struct admin *a)
{
	char zone[24];
	uint32_t nodes;

	snprintf(zone, sizeof(zone), "z%" PRIu64,
	    prng_below(&a->task->prng, a->world.conf.zones));
	nodes = find_zone(a, zone);
	return program_raftctl(a, "health --can-stop-zone %s", zone) == 0
		   ? nodes
		   : 0;
}

/* Do the same for one or two of these nodes. */
static uint32_t
ask_for_servers(struct admin *a, uint32_t nodes)
{
	const unsigned one = node_choose(&a->task->prng, nodes);
	const unsigned two =
	    admin_one_in(a, 2) ? one : node_choose(&a->task->prng, nodes);

	return program_raftctl(a,
		   "health --can-stop %" PRIu64 " --can-stop %" PRIu64,
		   a->node[one].id, a->node[two].id) == 0
		   ? NODE_BIT(one) | NODE_BIT(two)
		   : 0;
}

/* Return true if a fault that no server could know may still stop a group. */
static bool
has_hidden_fault(struct admin *a, uint32_t group, uint32_t stopped)
{
	FOR_EACH_NODE (n, a->used & ~stopped) {
		const struct server *s = admin_server(a, group, n);

		if (admin_replica(a, group, n)->is_harmed ||
		    admin_replica(a, KEY_GROUP, n)->is_harmed ||
		    (a->node[n].full_until != 0 &&
			!(server_is_up(s) && s->host->log.space.is_short)))
			return true;
	}
	return false;
}

static bool
commits(struct admin *a, uint32_t group, uint32_t stopped)
{
	const uint64_t end_ns = a->world.now + COMMIT_NS;

	while (a->world.now < end_ns && !admin_is_over(a)) {
		FOR_EACH_NODE (n, group_nodes(a, group) & ~stopped)
			if (items_write(a, group, n))
				return true;
		task_sleep(a->task, SIM_S);
	}
	return admin_is_over(a);
}

/* Store the nodes on which each group runs, unless they are isolated. */
static void
find_running(struct admin *a, uint32_t running[GROUP_ROLES])
{
	memset(running, 0, GROUP_ROLES * sizeof(running[0]));
	FOR_EACH_GROUP (g, a)
		FOR_EACH_NODE (n, group_nodes(a, g))
			if (server_is_up(admin_server(a, g, n)) &&
			    a->node[n].cut_until == 0)
				running[g] |= NODE_BIT(n);
}

/*
 * Switch nodes off, and check rule 13 for the groups that ran on them before
 * the question.  Return the nodes that were on.
 */
static uint32_t
stop_nodes(struct admin *a, uint32_t nodes, const uint32_t *running)
{
	uint32_t were_on = 0, checked = 0;

	FOR_EACH_GROUP (g, a)
		if ((running[g] & nodes) != 0 && !a->group[g].is_doomed &&
		    !has_hidden_fault(a, g, nodes))
			checked |= UINT32_C(1) << g;
	FOR_EACH_NODE (n, nodes) {
		if (!a->node[n].is_on)
			continue;
		admin_log(a, "n%u stops, as health allows", n + 1);
		node_switch_off(a, n, admin_one_in(a, 2));
		were_on |= NODE_BIT(n);
	}
	FOR_EACH_GROUP (g, a) {
		if ((checked >> g & 1) == 0)
			continue;
		mark(MARK_ADMIN_STOP_CHECKED);
		if (!commits(a, g, nodes))
			admin_fail(a,
			    "health allows a stop, but group '%s' then commits "
			    "no write",
			    a->group[g].name);
	}
	return were_on;
}

static void
start_nodes(struct admin *a, uint32_t nodes)
{
	FOR_EACH_NODE (n, nodes)
		node_switch_on(a, n);
}

/* Let a node that SOLO_GROUP does not need lead all its groups.  Return it. */
static uint32_t
gather_leaders(struct admin *a)
{
	const uint32_t nodes = a->used & ~group_nodes(a, SOLO_GROUP);
	const unsigned n =
	    node_choose(&a->task->prng, nodes != 0 ? nodes : a->used);

	FOR_EACH_GROUP (g, a)
		if ((group_nodes(a, g) & NODE_BIT(n)) != 0)
			(void)program_raftctl(a,
			    "-g %" PRIu32 " transfer %" PRIu64,
			    a->group[g].number, admin_server(a, g, n)->id);
	return NODE_BIT(n);
}

/*
 * Cut some cables between two nodes each, and store the other ends in `cut`.
 * Mostly spare the leaders, so that Raft notices nothing.  Return their node.
 */
static uint32_t
cut_cables(struct admin *a, uint32_t cut[SIM_SERVERS_MAX])
{
	struct prng *p = &a->task->prng;
	const uint32_t spared = admin_one_in(a, 4) ? 0 : gather_leaders(a);
	const uint32_t nodes = a->used & ~spared;

	for (uint64_t i = prng_range(p, 1, nodes_count(a->used) - 2); i > 0;
	     i--) {
		const unsigned one = node_choose(p, nodes);
		const unsigned two = node_choose(p, nodes & ~NODE_BIT(one));

		admin_log(
		    a, "the cable from n%u to n%u is cut", one + 1, two + 1);
		nodes_set_cut(a, one, NODE_BIT(two), true);
		cut[one] |= NODE_BIT(two);
	}
	/* Otherwise, ask before any connection has timed out. */
	if (admin_one_in(a, 2))
		task_sleep(a->task, DETECT_NS);
	return spared;
}

static void
repair_cables(struct admin *a, const uint32_t cut[SIM_SERVERS_MAX])
{
	for (unsigned one = 0; one < a->world.nodes; one++)
		FOR_EACH_NODE (two, cut[one])
			nodes_set_cut(a, one, NODE_BIT(two),
			    (a->node[one].cut_until | a->node[two].cut_until) !=
				0);
}

void
outages_stop_allowed(struct admin *a)
{
	uint32_t nodes = 0, running[GROUP_ROLES], cut[SIM_SERVERS_MAX] = {0};
	uint32_t spared = 0;

	task_sleep(a->task,
	    prng_exp(&a->task->prng, a->world.conf.world_nemesis_ms * SIM_MS));
	harm_pause(a);
	task_sleep(a->task, DETECT_NS);
	if (admin_one_in(a, 2))
		wishes_make(a);
	if (nodes_count(a->used) >= 3 && admin_one_in(a, 2))
		spared = cut_cables(a, cut);
	for (int i = 0; i < QUESTIONS_MAX && nodes == 0; i++) {
		if (admin_is_over(a) || a->used == 0)
			break;
		find_running(a, running);
		if (i == 0 && spared != 0)
			nodes = ask_for_servers(a, spared);
		else if (a->world.conf.zones != 0 && admin_one_in(a, 2))
			nodes = ask_for_zone(a);
		else
			nodes = ask_for_servers(a, a->used);
		if (nodes == 0)
			mark(MARK_ADMIN_STOP_REFUSED);
	}
	if (nodes != 0)
		start_nodes(a, stop_nodes(a, nodes, running));
	repair_cables(a, cut);
	a->is_calm = false;
}

/* ---- the return of a zone ------------------------------------------------ */

/* Return a bit for each group that has one voter in each zone, and no other. */
static uint32_t
find_spread_groups(const struct admin *a)
{
	struct group_members all;
	uint32_t groups = 0;

	FOR_EACH_GROUP (g, a) {
		unsigned zones = 0;
		uint32_t nodes = 0;

		if (g == KEY_GROUP || !group_read(a, g, &all))
			continue;
		FOR_EACH_MEMBER (m, &all)
			nodes |=
			    m->is_voter && m->node >= 0 ? NODE_BIT(m->node) : 0;
		for (char zone[] = "z0"; zone[1] < '0' + ZONES; zone[1]++)
			zones += (find_zone(a, zone) & nodes) != 0;
		if (zones == ZONES && all.count == ZONES)
			groups |= UINT32_C(1) << g;
	}
	return groups;
}

/* Return the counter from which each new replica takes a number, or 0. */
static uint64_t
count_copies(const struct admin *a)
{
	const struct plan *p = groups_plan(a);

	return p != NULL ? p->last : 0;
}

static void
await_return(struct admin *a, uint32_t spread)
{
	const uint64_t wait_ns = a->world.conf.rebuild_ms * SIM_MS;
	const uint64_t end_ns =
	    a->world.now + RETURN_WAITS_MAX * wait_ns + COPY_NS;

	if ((spread & ~find_spread_groups(a)) != 0)
		mark(MARK_ADMIN_ZONE_RETURNED);
	while ((spread & ~find_spread_groups(a)) != 0 && !admin_is_over(a)) {
		if (a->world.now > end_ns)
			admin_fail(a, "liveness: a group stays in two zones");
		task_sleep(a->task, SIM_S);
	}
}

void
outages_lose_zone(struct admin *a)
{
	const uint64_t wait_ns = a->world.conf.rebuild_ms * SIM_MS;
	uint32_t spread, nodes, running[GROUP_ROLES];
	uint64_t copies;

	if (wait_ns == 0 || a->world.conf.zones == 0)
		return;
	administrator_add_spare(a);
	administrator_verify(a);
	spread = find_spread_groups(a);
	/* No replica returns to these servers. */
	if (a->drained != 0 || a->learners != 0 || find_zone(a, "") != 0)
		spread = 0;
	find_running(a, running);
	if (admin_is_over(a) || (nodes = ask_for_zone(a)) == 0)
		return;
	a->is_changing = true;
	nodes = stop_nodes(a, nodes, running);
	task_sleep(a->task, wait_ns + COPY_NS);
	copies = count_copies(a);
	start_nodes(a, nodes);
	await_return(a, spread);
	task_sleep(a->task, REST_WAITS * wait_ns);
	/* At most, each replica of each group moves once. */
	if (copies != 0 &&
	    count_copies(a) > copies + (GROUP_ROLES - STREAM_GROUP) * a->size)
		admin_fail(a, "liveness: the replicas keep moving");
}
