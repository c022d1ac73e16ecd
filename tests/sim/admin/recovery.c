/*
 * recovery.c - recover from a lost majority.
 */
#include "tests/sim/admin/recovery.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/revisions.h"

#define PLANS_MAX 24  /* with repairs in between */
#define WRITES_MAX 60 /* attempts, a second apart */
#define START_NS (10 * SIM_S)
/* time in which the other servers free the log that a survivor needs next */
#define BEHIND_NS (100 * SIM_S)

struct recovery {
	struct admin *admin;
	/* the last committed entry on the disk of each intact replica */
	uint64_t intact_index[GROUP_ROLES][SIM_SERVERS_MAX];
	json_t *plan;
	bool lacks_records; /* according to the plan */
};

static const char *
get_directory(const struct admin *a, unsigned node, uint32_t group)
{
	return node_directory("data", a->node[node].id, a->group[group].number);
}

/* Return the row of the plan for a group, or NULL. */
static json_t *
find_row(const struct recovery *r, uint32_t group)
{
	json_t *rows = json_object_get(r->plan, "groups");

	for (size_t i = 0; i < json_array_size(rows); i++)
		if (jsontext_u64(json_array_get(rows, i), "group") ==
		    r->admin->group[group].number)
			return json_array_get(rows, i);
	return NULL;
}

/* Return the plan for one group, or NULL if there is no plan. */
static json_t *
find_plan(const struct recovery *r, uint32_t group)
{
	json_t *plan = json_object_get(find_row(r, group), "plan");

	return json_is_object(plan) ? plan : NULL;
}

/* ---- the plan ------------------------------------------------------------ */

static void
run_repair(struct admin *a, const char *command)
{
	char file[256], dir[256];
	int len = 0;

	mark(MARK_ADMIN_REPAIRED_OFFLINE);
	if (sscanf(command, "mkdir -m 700 '%255[^']' && %n", dir, &len) == 1) {
		directory_create(dir);
		command += len;
	}
	if (sscanf(command, "%*1[cm]%*1[pv] '%255[^']' '%255[^']'", file,
		dir) != 2) {
		(void)program_run(a, "%s -j", command);
		return;
	}
	admin_log(a, "$ %s", command);
	directory_copy_into(file, dir);
	if (command[0] == 'm')
		directory_remove(file);
}

/* Run the commands that `recover plan` printed.  Return true if any ran. */
static bool
run_repairs(struct admin *a)
{
	char *errors = nonnull(strdup(program_errors())), *rest;
	bool has_any = false;

	for (char *line = strtok_r(errors, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		json_t *j = json_loads(line, 0, NULL);
		const char *command =
		    json_string_value(json_object_get(j, "first"));

		if (command != NULL)
			run_repair(a, command);
		has_any |= command != NULL;
		json_decref(j);
	}
	free(errors);
	return has_any;
}

static void
give_up_replica(struct admin *a, unsigned node, uint32_t group)
{
	directory_remove(get_directory(a, node, group));
	if (group == KEY_GROUP)
		node_retire(a, node);
	else
		process_remove_directory(
		    process_of(admin_server(a, group, node)));
}

static void
start_once(struct admin *a, unsigned node, uint32_t group)
{
	const struct server *first = admin_server(a, KEY_GROUP, node);
	uint32_t halted = 0;

	node_import(a, node, "data");
	node_switch_on(a, node);
	task_sleep(a->task, SIM_S);
	if (first->state == SERVER_HALTED)
		halted = KEY_GROUP;
	else if (process_of(admin_server(a, group, node))->is_halted)
		halted = group;
	node_switch_off(a, node, false);
	node_export(a, node, "data");
	if (halted != 0)
		give_up_replica(a, node, halted);
}

/* Follow the advice for a group's problem.  Return false without advice. */
static bool
follow_advice(struct admin *a, uint32_t group, const char *problem)
{
	char path[80], server[40];

	FOR_EACH_NODE (n, a->used) {
		snprintf(
		    path, sizeof(path), "'%s'", get_directory(a, n, group));
		snprintf(server, sizeof(server), "server %" PRIu64 " ",
		    admin_server(a, group, n)->id);
		if (strstr(problem, server) != NULL &&
		    strstr(problem, "start this server alone") != NULL)
			start_once(a, n, group);
		else if (strstr(problem, path) != NULL &&
			 strstr(problem, "move that directory away") != NULL)
			give_up_replica(a, n, group);
		else if (strstr(problem, path) != NULL &&
			 strstr(problem, "omit that server") != NULL)
			give_up_replica(a, n, KEY_GROUP);
		else
			continue;
		return true;
	}
	return false;
}

static bool
treat_problems(const struct recovery *r)
{
	FOR_EACH_GROUP (g, r->admin) {
		json_t *problems = json_object_get(find_row(r, g), "problems");

		for (size_t i = 0; i < json_array_size(problems); i++)
			if (follow_advice(r->admin, g,
				json_string_value(json_array_get(problems, i))))
				return true;
	}
	return false;
}

static void
make_plan(struct recovery *r)
{
	struct admin *a = r->admin;

	for (int i = 0; i < PLANS_MAX; i++) {
		char dirs[PROGRAM_LINE_MAX / 2] = "";
		size_t len = 0;

		FOR_EACH_NODE (n, a->used)
			len += (size_t)snprintf(dirs + len, sizeof(dirs) - len,
			    " %s", get_directory(a, n, KEY_GROUP));
		(void)program_run(
		    a, "raftctl -o json recover plan --all%s", dirs);
		json_decref(r->plan);
		r->plan = json_loads(program_output(), 0, NULL);
		if (!run_repairs(a) && !treat_problems(r))
			return;
	}
	admin_fail(a, "the repairs of the plan do not end");
}

/* Return true if a list of the plan has this ID, and does not leave it out. */
static bool
is_listed(json_t *list, uint64_t id)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		json_t *item = json_array_get(list, i);

		if (jsontext_u64(item, "id") == id)
			return !json_is_false(json_object_get(item, "ok"));
	}
	return false;
}

static bool
remains(const struct recovery *r, unsigned node)
{
	return is_listed(
	    json_object_get(r->plan, "servers"), r->admin->node[node].id);
}

/* Release the items that the plan gives up, unless a survivor has them. */
static void
accept_losses(struct recovery *r, uint32_t group, json_t *plan)
{
	struct admin *a = r->admin;
	json_t *unproven = json_object_get(plan, "unproven");
	json_t *missing = json_object_get(plan, "missing");
	uint64_t last = jsontext_u64(json_object_get(plan, "donor"), "last");
	uint64_t intact = 0;

	FOR_EACH_NODE (n, a->used)
		if (remains(r, n) && r->intact_index[group][n] > intact)
			intact = r->intact_index[group][n];
	if (json_is_object(unproven))
		last = jsontext_u64(unproven, "from") - 1;
	items_release(
	    a->items, group, last > intact ? last : intact, UINT64_MAX);
	for (size_t i = 0; i < json_array_size(missing); i++) {
		r->lacks_records = true;
		FOR_EACH_NODE (n, a->used)
			admin_server(a, group, n)->damaged = true;
		items_release_old(
		    a->items, jsontext_u64(json_array_get(missing, i), "to"));
		if (intact != 0)
			admin_fail(a, "the plan gives up old records of an "
				      "intact survivor");
	}
}

/* Record the effects of the plan on a group. */
static void
note_recovery(struct recovery *r, uint32_t group, json_t *plan)
{
	struct admin *a = r->admin;
	struct group *g = &a->group[group];

	accept_losses(r, group, plan);
	mark(MARK_ADMIN_RECOVERED);
	items_forget_deletions(a->items);
	group_forget_position(a, group);
	g->commit = g->intact = 0;
	g->is_unchecked |= g->is_doomed;
	a->replacement.is_stated = false;
	a->wish.groups = 0;
	a->is_renewed = a->is_changing = true;
}

static int
run_recover(const struct recovery *r, unsigned node)
{
	return program_run(r->admin,
	    "raftwal recover -j --all --plan plan.json --write --confirm %s %s",
	    json_string_value(json_object_get(r->plan, "cluster")),
	    get_directory(r->admin, node, KEY_GROUP));
}

/* A plan does not mention the directory of a replica that has left. */
static bool
has_only_marker(const struct admin *a, unsigned node, uint32_t group)
{
	struct simdisk *disk = admin_server(a, group, node)->disk;
	struct mp_buf b = {0};
	const bool has_left = file_load(disk, REPLICA_LEFT, &b) &&
			      !file_load(disk, REGISTRY_NOTE, &b);

	mp_buf_release(&b);
	return has_left;
}

/* Carry out the plan, and move away each directory that it leaves out. */
static void
carry_out(const struct recovery *r, unsigned node)
{
	struct admin *a = r->admin;
	int status = remains(r, node) ? run_recover(r, node) : 0;
	const bool must_repeat =
	    status != 0 && strstr(program_errors(),
			       "is not a member in the plan, and") != NULL;

	a->node[node].joins |= find_plan(r, KEY_GROUP) != NULL;
	FOR_EACH_GROUP (g, a) {
		json_t *plan = find_plan(r, g);

		if (plan != NULL && !has_only_marker(a, node, g) &&
		    (!remains(r, node) ||
			!is_listed(json_object_get(plan, "members"),
			    admin_server(a, g, node)->id)))
			give_up_replica(a, node, g);
	}
	if (must_repeat)
		status = run_recover(r, node);
	if (status != 0)
		admin_fail(
		    a, "the plan cannot be carried out: %s", program_errors());
}

static void
recover_groups(struct recovery *r)
{
	struct admin *a = r->admin;
	const uint64_t begun_ns = a->world.now;
	bool is_needed = false;

	make_plan(r);
	FOR_EACH_GROUP (g, a) {
		json_t *plan = find_plan(r, g);

		if (plan != NULL)
			note_recovery(r, g, plan);
		is_needed |= plan != NULL;
	}
	if (is_needed && json_dump_file(r->plan, "plan.json", 0) < 0)
		abort();
	FOR_EACH_NODE (n, is_needed ? a->used : 0)
		carry_out(r, n);
	if (find_plan(r, KEY_GROUP) != NULL)
		revisions_note_renewal(a, begun_ns);
}

/* Return true if the plan says that a group only needs a start. */
static bool
has_majority(const struct recovery *r, uint32_t group)
{
	const char *state =
	    json_string_value(json_object_get(find_row(r, group), "state"));

	return state != NULL && strcmp(state, "majority") == 0;
}

static bool
accepts_write(struct admin *a, uint32_t group)
{
	for (unsigned i = 0; i < WRITES_MAX && !admin_is_over(a); i++) {
		if (items_write(a, group, node_choose(&a->task->prng, a->used)))
			return true;
		task_sleep(a->task, SIM_S);
	}
	return admin_is_over(a);
}

/* Check rule 12.  The plan warns if a server may not start. */
static void
check_majorities(const struct recovery *r)
{
	struct admin *a = r->admin;

	FOR_EACH_NODE (n, a->used)
		if (admin_server(a, KEY_GROUP, n)->state == SERVER_HALTED &&
		    json_is_false(json_object_get(r->plan, "ok")))
			return;
	FOR_EACH_GROUP (g, a) {
		if (!a->world.is_registered || a->group[g].is_doomed ||
		    !has_majority(r, g))
			continue;
		mark(MARK_ADMIN_MAJORITY_CHECKED);
		if (!accepts_write(a, g))
			admin_fail(a,
			    "no recovery is needed, but group '%s' commits no "
			    "write",
			    a->group[g].name);
	}
}

/* ---- the steps ----------------------------------------------------------- */

static void
stop_survivor(struct recovery *r, unsigned node)
{
	struct admin *a = r->admin;
	struct raft_status st;

	FOR_EACH_GROUP (g, a) {
		if (!(a->group[g].intact & NODE_BIT(node)) ||
		    !server_status(admin_server(a, g, node), &st))
			continue;
		r->intact_index[g][node] =
		    st.commit < st.durable ? st.commit : st.durable;
	}
	node_switch_off(a, node, false);
}

void
recovery_run(struct admin *a)
{
	struct recovery r = {.admin = a};

	harm_calm_down(a);
	FOR_EACH_NODE (n, a->former)
		node_retire(a, n);
	FOR_EACH_NODE (n, a->used) {
		const bool is_halted =
		    admin_server(a, KEY_GROUP, n)->state == SERVER_HALTED;

		stop_survivor(&r, n);
		/* It has lost its data: the manual's "Files are missing". */
		if (is_halted) {
			node_empty(a, n);
			a->node[n].has_lost_disk = true;
		}
		node_export(a, n, "data");
	}
	task_sleep(a->task, SIM_S); /* until the last responses have arrived */
	recover_groups(&r);
	FOR_EACH_NODE (n, a->used) {
		node_import(a, n, "data");
		if (!a->node[n].has_lost_disk)
			node_switch_on(a, n);
	}
	task_sleep(a->task, START_NS);
	check_majorities(&r);
	json_decref(r.plan);
	(void)items_read_all(a);
	if (r.lacks_records) {
		mark(MARK_ADMIN_DONOR_INCOMPLETE);
		a->is_quiet = false;
		items_renew_topic(a);
	}
}

/* Return after a node has installed the leader's base, before it catches up. */
static void
let_install_base(struct admin *a, unsigned node)
{
	const struct server *s = admin_server(a, STREAM_GROUP, node);
	const uint64_t until_ns = a->world.now + BEHIND_NS + START_NS;
	struct raft_status before, st;

	task_sleep(a->task, BEHIND_NS);
	if (!server_status(s, &before))
		return;
	node_set_cut(a, node, false);
	while (server_status(s, &st) && st.commit == before.commit &&
	       a->world.now < until_ns && !admin_is_over(a))
		task_sleep(a->task, SIM_MS);
	if (st.first > before.last + 1)
		a->group[STREAM_GROUP].intact &= ~NODE_BIT(node);
}

/* Give the other servers damage and a longer log, or a newer base. */
static void
leave_behind(struct admin *a, unsigned intact)
{
	struct prng *p = &a->task->prng;

	node_set_cut(a, intact, true);
	if (prng_below(p, 2) == 0) {
		let_install_base(a, intact);
		return;
	}
	FOR_EACH_NODE (n, a->wanted & ~NODE_BIT(intact))
		if (prng_below(p, 2) == 0 || !harm_oldest_record(a, n))
			harm_file(a, n, p);
	task_sleep(a->task, prng_exp(p, 10 * SIM_S));
}

void
recovery_lose_majority(struct admin *a)
{
	const uint32_t voters = a->wanted & ~a->learners;
	const uint32_t complete =
	    voters & a->group[KEY_GROUP].intact & a->group[STREAM_GROUP].intact;
	struct prng *p = &a->task->prng;
	unsigned intact;
	uint32_t lost;

	if (nodes_count(voters) < 3 || complete == 0)
		return;
	harm_calm_down(a);
	intact = node_choose(p, complete);
	a->group[DATA_GROUP].is_doomed |=
	    (a->group[DATA_GROUP].intact & NODE_BIT(intact)) == 0;
	if (harm_may_damage(a))
		leave_behind(a, intact);
	lost = nodes_choose(
	    p, voters & ~NODE_BIT(intact), (nodes_count(voters) + 1) / 2);
	FOR_EACH_NODE (n, lost)
		node_retire(a, n);
	node_set_cut(a, intact, false);
	mark(MARK_ADMIN_MAJORITY_LOST);
	recovery_run(a);
}
