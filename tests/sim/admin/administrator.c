/*
 * administrator.c - the daily work, and what to do if the cluster is not
 * healthy.
 */
#include "tests/sim/admin/administrator.h"

#include <stdio.h>

#include "raftctl/command/inspect/find_problems.h"
#include "tests/sim/admin/backups.h"
#include "tests/sim/admin/check_replicas.h"
#include "tests/sim/admin/empty_disks.h"
#include "tests/sim/admin/founding.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/members.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/recovery.h"
#include "tests/sim/admin/removal.h"

#define POLL_NS (15 * SIM_S)	/* while the cluster is not healthy */
#define ELECTION_NS (8 * SIM_S) /* until the other servers have a leader */
/* Polls until the faults pause, and further ones until the run fails. */
#define POLLS_WITH_FAULTS 6
#define POLLS_WITHOUT_FAULTS 40
/* Polls without faults and without a leader before a recovery. */
#define POLLS_WITHOUT_LEADER 3

/* ---- problems ------------------------------------------------------------ */

/* Give a node an empty disk, if the other servers have a majority. */
static bool
replace_disk(struct admin *a, unsigned node)
{
	bool is_replaced;

	node_switch_off(a, node, false);
	task_sleep(a->task, ELECTION_NS);
	is_replaced = members_are_ready(a) &&
		      (a->node[node].has_lost_disk ||
			  harm_is_allowed(a, node) || a->intact == 0);
	if (is_replaced) {
		admin_log(a, "n%u gets an empty disk", node + 1);
		mark(MARK_ADMIN_DISK_REPLACED);
		node_empty(a, node, KEY_GROUP);
		node_empty(a, node, STREAM_GROUP);
		a->node[node].has_lost_disk = false;
		a->node[node].joins |= prng_below(&a->task->prng, 4) != 0;
	}
	if (!a->node[node].has_lost_disk)
		node_switch_on(a, node);
	return is_replaced;
}

static void
repair_halted(struct admin *a, unsigned node)
{
	node_switch_off(a, node, false);
	node_export(a, node, "data");
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++)
		(void)program_run(a, "raftwal repair -j --write %s",
		    node_directory("data", node, g));
	mark(MARK_ADMIN_REPAIRED_OFFLINE);
	node_import(a, node, "data");
	node_switch_on(a, node);
	task_sleep(a->task, SIM_S);
}

/* Return true if a problem ends with the advice to replace this node. */
static bool
advises_replacement(const char *problem, unsigned node)
{
	char server[32];

	snprintf(server, sizeof(server), "server %u: ", node + 1);
	return strstr(problem, server) != NULL &&
	       strstr(problem, "replace this server") != NULL;
}

static void
follow_advice(struct admin *a, const char *problem)
{
	FOR_EACH_NODE (n, a->wanted)
		if (advises_replacement(problem, n)) {
			(void)replace_disk(a, n);
			return;
		}
}

/* Look after the servers that do not start. */
static void
treat_nodes(struct admin *a)
{
	FOR_EACH_NODE (n, a->wanted) {
		if (node_is_halted(a, n) && prng_below(&a->task->prng, 2) == 0)
			repair_halted(a, n);
		if (node_is_halted(a, n) || a->node[n].has_lost_disk)
			(void)replace_disk(a, n);
	}
}

/*
 * Run `wait healthy`, and check its verdict.  Return NULL if all is well, or
 * else the problem.  With `is_last`, each replica must be known to be complete.
 */
static const char *
find_problem(struct admin *a, bool is_last)
{
	const uint64_t begun_ns = a->world.now;
	bool is_verified;

	if (program_raftctl(a, "-t 100ms wait %s", "healthy") != 0) {
		mark(MARK_ADMIN_UNHEALTHY);
		/* A repair must not depend on new writes, if a copy exists.  A
		 * lone server has none, and needs even a deleted record until
		 * its whole piece is deleted: see raftkit-streams(7). */
		a->is_quiet |= prng_below(&a->task->prng, 2) == 0 &&
			       a->world.conf.servers > 1;
		return program_errors();
	}
	a->is_quiet = false;
	replicas_check_running(a, begun_ns);
	if (strstr(program_output(), NOT_CHECKED) != NULL)
		return program_output();
	mark(MARK_ADMIN_HEALTHY);
	is_verified = replicas_check_verdict(a, begun_ns);
	if (!replicas_free_space(a))
		return "a replica does not free its log";
	if (is_last && !is_verified)
		return "a damaged replica is not scrubbed";
	if (is_last && !items_read_all(a))
		return "some items cannot be read";
	return NULL;
}

/* Do what the manual says until the cluster is healthy. */
static void
make_healthy(struct admin *a, bool is_last)
{
	unsigned leaderless = 0;

	for (unsigned polls = 1; !admin_is_over(a); polls++) {
		const char *problem = "the members cannot be changed";

		treat_nodes(a);
		if (members_converge(a))
			problem = find_problem(a, is_last);
		if (problem == NULL)
			return;
		if (polls > POLLS_WITH_FAULTS + POLLS_WITHOUT_FAULTS)
			admin_fail(a, "liveness: %s", problem);
		follow_advice(a, problem);
		if (polls >= POLLS_WITH_FAULTS)
			harm_calm_down(a);
		/* The backup runs by a timer, whatever the state. */
		if (polls <= POLLS_WITH_FAULTS &&
		    prng_below(&a->task->prng, 8) == 0)
			backups_save(a);
		leaderless =
		    a->is_calm && !members_are_ready(a) ? leaderless + 1 : 0;
		if (leaderless == POLLS_WITHOUT_LEADER)
			recovery_run(a);
		task_sleep(a->task, POLL_NS);
	}
}

/* ---- steps in a healthy cluster ------------------------------------------ */

static unsigned
choose_node(struct admin *a)
{
	return node_choose(&a->task->prng, a->wanted_replicas);
}

/*
 * Return true if the data does not depend on the replicas of this node.
 * Without hidden damage, trust the verdict "healthy", even if a voter lags.
 */
static bool
can_leave(const struct admin *a, unsigned node)
{
	return harm_is_allowed(a, node) || a->intact == a->wanted;
}

static void
renew_disk(struct admin *a)
{
	const unsigned node = choose_node(a);

	if (__builtin_popcount(a->wanted_replicas) > 2 && can_leave(a, node))
		(void)replace_disk(a, node);
}

/* Replace a server by one that has no replica yet. */
static void
replace_server(struct admin *a)
{
	const unsigned node = choose_node(a);

	if (!can_leave(a, node) || a->used == NODE_BIT(a->world.nodes) - 1)
		return;
	a->wanted &= ~NODE_BIT(node);
	a->wanted_replicas &= ~NODE_BIT(node);
	make_healthy(a, false);
	mark(MARK_ADMIN_SERVER_REPLACED);
}

/* Move a replica.  The first move adds a server, which remains. */
static void
move_replica(struct admin *a)
{
	const unsigned from = choose_node(a);

	if (!can_leave(a, from) ||
	    (a->wanted == a->wanted_replicas && members_add_machine(a) < 0))
		return;
	a->wanted_replicas |= NODE_BIT(
	    node_choose(&a->task->prng, a->wanted & ~a->wanted_replicas));
	a->wanted_replicas &= ~NODE_BIT(from);
	make_healthy(a, false);
	mark(MARK_ADMIN_REPLICA_MOVED);
}

/* Restart a server with the current release, and prefer one that is older. */
static void
upgrade_server(struct admin *a)
{
	unsigned node = choose_node(a);

	FOR_EACH_NODE (n, a->wanted)
		if (!a->node[n].is_upgraded)
			node = n;
	mark(a->node[node].is_upgraded ? MARK_ADMIN_RESTARTED
				       : MARK_ADMIN_UPGRADED);
	a->node[node].is_upgraded = true;
	server_stop(admin_server(a, STREAM_GROUP, node));
	server_stop(admin_server(a, KEY_GROUP, node));
}

static void
lose_unmet_disk(struct admin *a)
{
	harm_calm_down(a);
	make_healthy(a, false);
	empty_disks_lose_unmet(a);
}

static void
mount_late(struct admin *a)
{
	harm_calm_down(a);
	make_healthy(a, false);
	if (admin_uses_init(a) && prng_below(&a->task->prng, 2) == 0)
		founding_lose_volumes(a);
	else
		empty_disks_mount_late(a);
}

static void
read_all(struct admin *a)
{
	(void)items_read_all(a);
}

/* Bit n of conf.admin_steps enables row n. */
static const struct {
	const char *name;
	uint64_t weight;
	void (*run)(struct admin *);
} steps[] = {
    {"replace-disk", 15, renew_disk},
    {"replace-server", 6, replace_server},
    {"move-replica", 12, move_replica},
    {"upgrade", 12, upgrade_server},
    {"backup", 20, backups_save},
    {"save-offline", 2, backups_save_offline},
    {"restore", 4, backups_restore},
    {"lose-majority", 10, recovery_lose_majority},
    {"read-all", 5, read_all},
    {"lose-unmet-disk", 6, lose_unmet_disk},
    {"mount-late", 4, mount_late},
};
#define STEPS (sizeof(steps) / sizeof(steps[0]))

static void
run_step(struct admin *a)
{
	uint64_t weight[STEPS];
	size_t i;

	for (i = 0; i < STEPS; i++)
		weight[i] =
		    (a->world.conf.admin_steps >> i & 1) * steps[i].weight;
	i = prng_weighted(&a->task->prng, weight, STEPS);
	if (i == STEPS || admin_is_over(a))
		return;
	admin_log(a, "administrator: %s", steps[i].name);
	steps[i].run(a);
}

void
administrator_run(struct task *t, void *ctx)
{
	struct admin *a = ctx;
	const struct world *w = t->world;

	a->task = t;
	if (admin_uses_init(a))
		founding_run(a);
	while (!w->is_registered && !admin_is_over(a))
		task_sleep(t, POLL_NS);
	while (w->now < w->conf.duration_ms * SIM_MS && !admin_is_over(a)) {
		make_healthy(a, false);
		a->is_calm = false;
		run_step(a);
		task_sleep(
		    t, SIM_S + prng_exp(&t->prng, w->conf.admin_ms * SIM_MS));
	}
	harm_calm_down(a);
	make_healthy(a, true);
	removal_run(a);
	a->is_done = true;
}
