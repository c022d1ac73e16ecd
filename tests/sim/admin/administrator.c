/*
 * administrator.c - the daily work, and what to do if the cluster is not
 * healthy.
 */
#include "tests/sim/admin/administrator.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftctl/command/inspect/checks/find_problems.h"
#include "tests/sim/admin/backups.h"
#include "tests/sim/admin/check_groups.h"
#include "tests/sim/admin/check_replicas.h"
#include "tests/sim/admin/empty_disks.h"
#include "tests/sim/admin/founding.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/members.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/outages.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/readers.h"
#include "tests/sim/admin/recovery.h"
#include "tests/sim/admin/removal.h"
#include "tests/sim/admin/strangers.h"
#include "tests/sim/admin/volumes.h"
#include "tests/sim/admin/wishes.h"

#define POLL_NS (15 * SIM_S)	/* while the cluster is not healthy */
#define ELECTION_NS (8 * SIM_S) /* until the other servers have a leader */
/* Polls until the faults pause, and further ones until the run fails. */
#define POLLS_WITH_FAULTS 6
#define POLLS_WITHOUT_FAULTS 40
/* Polls without faults and without a leader before a recovery. */
#define POLLS_WITHOUT_LEADER 3
#define ADDED_MAX 2 /* servers beyond the first number */

enum goal {
	GOAL_HEALTHY,
	GOAL_VERIFIED, /* each replica is known to be complete */
	GOAL_ALL_READ,
};

/* ---- problems ------------------------------------------------------------ */

/* After a recovery, no replica of a group is known to be intact. */
static bool
has_unverified_group(const struct admin *a)
{
	FOR_EACH_GROUP (g, a)
		if (group_is_durable(a, g) && a->group[g].intact == 0)
			return true;
	return false;
}

/* Delete only the replicas that cannot start, if their groups work without. */
static void
delete_halted_replicas(struct admin *a, unsigned node, uint32_t halted)
{
	FOR_EACH_GROUP (g, a)
		if ((halted >> g & 1) != 0 && group_leader(a, g) != NULL &&
		    (g == KEY_GROUP
			    ? harm_can_leave(a, NODE_BIT(node))
			    : harm_can_leave_group(a, g, NODE_BIT(node)))) {
			admin_log(a, "n%u loses its replica of '%s'", node + 1,
			    a->group[g].name);
			a->loss_ns = a->world.now;
			process_remove_directory(
			    process_of(admin_server(a, g, node)));
		}
}

/* Give a node an empty disk, if the other servers have a majority. */
static bool
replace_disk(struct admin *a, unsigned node)
{
	uint32_t halted = 0;
	bool is_replaced;

	FOR_EACH_GROUP (g, a)
		halted |=
		    (uint32_t)process_of(admin_server(a, g, node))->is_halted
		    << g;
	node_switch_off(a, node, false);
	task_sleep(a->task, ELECTION_NS);
	is_replaced =
	    members_are_ready(a) &&
	    (a->node[node].has_lost_disk || harm_can_leave(a, NODE_BIT(node)) ||
		has_unverified_group(a));
	if (is_replaced) {
		admin_log(a, "n%u gets an empty disk", node + 1);
		mark(MARK_ADMIN_DISK_REPLACED);
		node_empty(a, node);
		a->node[node].has_lost_disk = false;
		a->node[node].joins |=
		    a->node[node].first_count == 1 || !admin_one_in(a, 4);
	} else {
		delete_halted_replicas(a, node, halted);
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
	FOR_EACH_GROUP (g, a)
		if (process_at(a, a->group[g].slot, node)->has_directory ||
		    g == KEY_GROUP)
			(void)program_run(a, "raftwal repair -j --write %s",
			    node_directory(
				"data", a->node[node].id, a->group[g].number));
	mark(MARK_ADMIN_REPAIRED_OFFLINE);
	node_import(a, node, "data");
	node_switch_on(a, node);
	task_sleep(a->task, SIM_S);
}

/* Return true if a problem ends with the advice to replace this server. */
static bool
advises_replacement(const char *problem, uint64_t id)
{
	char server[32];

	snprintf(server, sizeof(server), "server %" PRIu64 ": ", id);
	return strstr(problem, server) != NULL &&
	       strstr(problem, "replace this server") != NULL;
}

static void
follow_advice(struct admin *a, const char *problem)
{
	FOR_EACH_NODE (n, a->wanted)
		if (advises_replacement(problem, a->node[n].id)) {
			(void)replace_disk(a, n);
			return;
		}
}

/* Look after the servers that do not start. */
static void
treat_nodes(struct admin *a)
{
	FOR_EACH_NODE (n, a->used) {
		if (node_is_halted(a, n) && prng_below(&a->task->prng, 2) == 0)
			repair_halted(a, n);
		if (node_is_halted(a, n) || a->node[n].has_lost_disk)
			(void)replace_disk(a, n);
	}
}

/*
 * Run `wait healthy`, and check its verdict.  Return NULL if all is well, or
 * else the problem.
 */
static const char *
find_problem(struct admin *a, enum goal goal)
{
	const uint64_t begun_ns = a->world.now;
	struct group_members streams;
	const char *unfinished;
	bool is_verified;

	if (program_raftctl(a, "-t 100ms wait %s", "healthy") != 0) {
		mark(MARK_ADMIN_UNHEALTHY);
		/* A repair must not depend on new writes, if a copy exists.  A
		 * lone server has none, and needs even a deleted record until
		 * its whole piece is deleted: see raftkit-streams(7). */
		(void)group_read(a, STREAM_GROUP, &streams);
		a->is_quiet |= admin_one_in(a, 2) && streams.voters > 1;
		return program_errors();
	}
	a->is_quiet = false;
	replicas_check_running(a, begun_ns);
	if (strstr(program_output(), NOT_CHECKED) != NULL)
		return program_output();
	mark(MARK_ADMIN_HEALTHY);
	groups_check_wanted(a, begun_ns);
	is_verified = replicas_check_verdict(a, begun_ns);
	if (a->loss_ns >= begun_ns || a->group[SOLO_GROUP].is_doomed)
		return "a server was lost meanwhile";
	unfinished = groups_find_unfinished(a);
	if (unfinished != NULL)
		return unfinished;
	groups_settle(a);
	if (!replicas_free_space(a))
		return "a replica does not free its log";
	if (goal >= GOAL_VERIFIED && !is_verified)
		return "a damaged replica is not scrubbed";
	if (goal == GOAL_ALL_READ && !items_read_all(a))
		return "some items cannot be read";
	return NULL;
}

static void
reach_goal(struct admin *a, enum goal goal)
{
	unsigned leaderless = 0;

	for (unsigned polls = 1; !admin_is_over(a); polls++) {
		const char *problem = "the members cannot be changed";

		treat_nodes(a);
		if (members_converge(a))
			problem = find_problem(a, goal);
		if (problem == NULL)
			return;
		admin_log(a, "not yet: %s", problem);
		if (polls > POLLS_WITH_FAULTS + POLLS_WITHOUT_FAULTS)
			admin_fail(a, "liveness: %s", problem);
		follow_advice(a, problem);
		if (polls >= POLLS_WITH_FAULTS)
			harm_calm_down(a);
		/* The backup runs by a timer, whatever the state. */
		if (polls <= POLLS_WITH_FAULTS && a->world.is_registered &&
		    prng_below(&a->task->prng, 8) == 0)
			backups_save(a);
		leaderless =
		    a->is_calm && !members_are_ready(a) ? leaderless + 1 : 0;
		if (leaderless == POLLS_WITHOUT_LEADER)
			recovery_run(a);
		task_sleep(a->task, POLL_NS);
	}
}

void
administrator_make_healthy(struct admin *a)
{
	reach_goal(a, GOAL_HEALTHY);
}

void
administrator_verify(struct admin *a)
{
	harm_calm_down(a);
	reach_goal(a, GOAL_VERIFIED);
}

/* ---- steps in a healthy cluster ------------------------------------------ */

static unsigned
choose_node(struct admin *a)
{
	return node_choose(&a->task->prng, a->wanted);
}

static void
renew_disk(struct admin *a)
{
	const unsigned node = choose_node(a);

	if (groups_have_voters(a, 3) && harm_can_leave(a, NODE_BIT(node)))
		(void)replace_disk(a, node);
}

/* Let a server leave.  members.c runs the commands. */
static bool
dismiss_server(struct admin *a, unsigned node)
{
	if (!harm_can_leave(a, NODE_BIT(node)))
		return false;
	a->wanted &= ~NODE_BIT(node);
	a->learners &= ~NODE_BIT(node);
	a->wish.groups = 0;
	a->is_changing = true;
	return true;
}

/* Replace a server that runs, or stop it first to reuse its address. */
void
administrator_replace_server(struct admin *a)
{
	const unsigned node = choose_node(a);

	if (admin_is_over(a))
		return;
	if (admin_one_in(a, 2) && groups_have_voters(a, 3) &&
	    harm_is_allowed(a, NODE_BIT(node)))
		node_give_up(a, node, &a->task->prng);
	else
		(void)dismiss_server(a, node);
}

bool
administrator_may_add_server(const struct admin *a)
{
	return nodes_count(a->wanted) < a->world.conf.servers + ADDED_MAX;
}

static void
add_server(struct admin *a)
{
	const bool is_learner = admin_one_in(a, 3);

	if (!administrator_may_add_server(a))
		return;
	mark(is_learner ? MARK_ADMIN_LEARNER_ADDED : MARK_ADMIN_SERVER_ADDED);
	if (is_learner)
		a->learners |= NODE_BIT(members_add_machine(a, 0));
	else
		a->size++;
}

static void
remove_server(struct admin *a)
{
	const unsigned node = choose_node(a);
	const bool votes = (a->learners & NODE_BIT(node)) == 0;

	if ((!votes || a->size > a->world.conf.servers) &&
	    dismiss_server(a, node))
		a->size -= votes;
}

void
administrator_add_spare(struct admin *a)
{
	if (nodes_count(a->wanted) <= 3 && admin_one_in(a, 2)) {
		add_server(a);
		administrator_make_healthy(a);
	}
}

/* Make room for the replicas first; sometimes replace a server meanwhile. */
static void
make_wishes(struct admin *a)
{
	administrator_add_spare(a);
	wishes_make(a);
	if (admin_one_in(a, 6))
		administrator_replace_server(a);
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
	processes_stop(a, node);
}

static void
lose_unmet_disk(struct admin *a)
{
	administrator_verify(a);
	empty_disks_lose_unmet(a);
}

static void
mount_late(struct admin *a)
{
	administrator_verify(a);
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
    {"replace-server", 10, administrator_replace_server},
    {"wishes", 30, make_wishes},
    {"upgrade", 12, upgrade_server},
    {"backup", 20, backups_save},
    {"save-offline", 2, backups_save_offline},
    {"restore", 4, backups_restore},
    {"lose-majority", 10, recovery_lose_majority},
    {"read-all", 5, read_all},
    {"lose-unmet-disk", 6, lose_unmet_disk},
    {"mount-late", 4, mount_late},
    {"add-server", 5, add_server},
    {"remove-server", 6, remove_server},
    {"renew-group", 6, removal_renew_any},
    {"old-copy", 6, strangers_restore_old_copy},
    {"neighbour", 3, strangers_meet_neighbour},
    {"rebuild", 8, wishes_await_rebuild},
    {"tight-disks", 25, volumes_copy_to_tight},
    {"paused-copy", 4, strangers_survive_as_copy},
    {"stop-allowed", 15, outages_stop_allowed},
    {"lose-zone", 15, outages_lose_zone},
    {"young-group", 5, founding_lose_young_group},
    {"tight-cleaning", 8, volumes_clean_on_tight},
    {"overtake-reader", 8, readers_overtake},
    {"lose-addition", 10, wishes_lose_addition},
};
#define STEPS (sizeof(steps) / sizeof(steps[0]))

static void
run_step(struct admin *a)
{
	uint64_t weight[STEPS];
	size_t i;

	for (i = 0; i < STEPS; i++) {
		weight[i] =
		    (a->world.conf.admin_steps >> i & 1) * steps[i].weight;
		/* These steps need disks of finite size. */
		if (steps[i].run == volumes_copy_to_tight ||
		    steps[i].run == volumes_clean_on_tight)
			weight[i] *= a->world.conf.disk_bytes != 0;
	}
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
	task_sleep(t, ELECTION_NS);
	for (uint64_t id = 1; w->conf.zones != 0 && id <= a->size; id++)
		(void)program_raftctl(a, "tune --zone z%" PRIu64 " %" PRIu64,
		    id % w->conf.zones, id);
	administrator_make_healthy(a);
	items_begin(a);
	while (w->now < w->conf.duration_ms * SIM_MS && !admin_is_over(a)) {
		administrator_make_healthy(a);
		a->is_calm = false;
		run_step(a);
		task_sleep(
		    t, SIM_S + prng_exp(&t->prng, w->conf.admin_ms * SIM_MS));
	}
	harm_calm_down(a);
	reach_goal(a, GOAL_ALL_READ);
	removal_run(a);
	a->is_done = true;
}
