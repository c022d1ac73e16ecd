/*
 * recovery.c - recover from a lost majority.
 */
#include "tests/sim/admin/recovery.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "raftctl/lib/base/jsontext.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/revisions.h"

#define PLANS_MAX 12 /* for one group, with repairs in between */
#define START_NS (10 * SIM_S)
/* time in which the other servers free the log that a survivor needs next */
#define BEHIND_NS (100 * SIM_S)

/* The recovery of one group. */
struct recovery {
	struct admin *admin;
	uint32_t group;
	/* the last committed entry on the disk of an intact survivor */
	uint64_t intact_index;
	json_t *plan;
	bool lacks_records; /* according to the plan */
};

/* ---- the plan ------------------------------------------------------------ */

static void
run_repair(struct admin *a, const char *command)
{
	char file[256], dir[256];

	mark(MARK_ADMIN_REPAIRED_OFFLINE);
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

/* Run the commands that `recover plan` has printed.  Return false if none. */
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

/* Start a server once if `recover plan` says so.  Return false if not. */
static bool
start_once(const struct recovery *r)
{
	struct admin *a = r->admin;
	const char *server = strstr(program_errors(), "\"server ");
	unsigned node;
	bool is_omitted;

	if (server == NULL || strstr(server, "start this server alone") == NULL)
		return false;
	node = (unsigned)node_of_member(
	    a, r->group, strtoull(server + strlen("\"server "), NULL, 10));
	node_import(a, node, "data");
	node_switch_on(a, node);
	task_sleep(a->task, SIM_S);
	is_omitted = admin_server(a, r->group, node)->state == SERVER_HALTED;
	node_switch_off(a, node, false);
	if (is_omitted && r->group == KEY_GROUP)
		node_retire(a, node);
	else if (is_omitted)
		node_empty(a, node, r->group);
	node_export(a, node, "data");
	return true;
}

static int
run_plan(const struct recovery *r)
{
	struct admin *a = r->admin;
	char dirs[PROGRAM_LINE_MAX / 2] = "";
	size_t len = 0;

	FOR_EACH_NODE (n, a->used & ~a->lost)
		if (r->group == KEY_GROUP || node_has_replica(a, n))
			len += (size_t)snprintf(dirs + len, sizeof(dirs) - len,
			    " %s", node_directory("data", n, r->group));
	return program_run(a, "raftctl -o json recover plan%s", dirs);
}

/* Set r->plan, unless the group needs none. */
static void
make_plan(struct recovery *r)
{
	struct admin *a = r->admin;

	for (int i = 0; i < PLANS_MAX; i++) {
		const int status = run_plan(r);

		r->plan =
		    status == 0 ? json_loads(program_output(), 0, NULL) : NULL;
		if (!run_repairs(a) && !start_once(r))
			return;
		json_decref(r->plan);
		r->plan = NULL;
	}
	admin_fail(a,
	    "the repairs of the plan for group %" PRIu32 " do not end",
	    r->group);
}

/* Release the items that the plan gives up, unless a survivor has them. */
static void
accept_losses(struct recovery *r)
{
	json_t *unproven = json_object_get(r->plan, "unproven");
	uint64_t last = jsontext_u64(json_object_get(r->plan, "donor"), "last");
	json_t *gap;
	size_t i;

	if (json_is_object(unproven))
		last = jsontext_u64(unproven, "from") - 1;
	if (last < r->intact_index)
		last = r->intact_index;
	items_release(r->admin->items, r->group, last, UINT64_MAX);
	json_array_foreach(json_object_get(r->plan, "missing"), i, gap)
	{
		r->lacks_records = true;
		FOR_EACH_NODE (n, r->admin->used)
			admin_server(r->admin, r->group, n)->damaged = true;
		items_release_old(r->admin->items, jsontext_u64(gap, "to"));
	}
	if (r->lacks_records && r->intact_index != 0)
		admin_fail(r->admin,
		    "the plan gives up old records of an intact survivor");
}

static bool
is_in_plan(const struct recovery *r, unsigned node)
{
	json_t *m;
	size_t i;

	json_array_foreach(json_object_get(r->plan, "members"), i, m)
	{
		if (jsontext_u64(m, "id") ==
		    admin_server(r->admin, r->group, node)->id)
			return true;
	}
	return false;
}

static void
carry_out(const struct recovery *r, unsigned node)
{
	struct admin *a = r->admin;
	const char *dir = node_directory("data", node, r->group);

	if (!is_in_plan(r, node)) {
		/* Its directory is kept elsewhere, and is not started. */
		if (r->group == KEY_GROUP)
			node_retire(a, node);
		directory_remove(dir);
	} else if (program_run(a,
		       "raftwal recover -j --plan plan.json --write --confirm "
		       "%s %s",
		       json_string_value(json_object_get(r->plan, "cluster")),
		       dir) != 0) {
		admin_fail(
		    a, "the plan cannot be carried out: %s", program_errors());
	}
}

static void
recover_group(struct recovery *r)
{
	struct admin *a = r->admin;
	const uint64_t begun_ns = a->world.now;

	make_plan(r);
	if (r->plan == NULL)
		return;
	if (json_dump_file(r->plan, "plan.json", 0) < 0)
		abort();
	accept_losses(r);
	FOR_EACH_NODE (n, a->used & ~a->lost)
		carry_out(r, n);
	if (r->group == KEY_GROUP)
		revisions_note_renewal(a, begun_ns, begun_ns);
	mark(MARK_ADMIN_RECOVERED);
	items_forget_deletions(a->items);
	a->commit[r->group] = 0;
	a->is_renewed = true;
	a->intact = 0;
	json_decref(r->plan);
}

/* ---- the steps ----------------------------------------------------------- */

static void
stop_survivor(struct admin *a, unsigned node, struct recovery r[])
{
	struct raft_status st;

	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++) {
		if (!(a->intact & NODE_BIT(node)) ||
		    !server_status(admin_server(a, g, node), &st))
			continue;
		if (st.commit > st.durable)
			st.commit = st.durable;
		if (st.commit > r[g].intact_index)
			r[g].intact_index = st.commit;
	}
	node_switch_off(a, node, false);
}

void
recovery_run(struct admin *a)
{
	struct recovery r[STREAM_GROUP + 1] = {
	    [KEY_GROUP] = {.admin = a, .group = KEY_GROUP},
	    [STREAM_GROUP] = {.admin = a, .group = STREAM_GROUP}};

	harm_calm_down(a);
	FOR_EACH_NODE (n, a->used & ~a->lost) {
		stop_survivor(a, n, r);
		node_export(a, n, "data");
	}
	task_sleep(a->task, SIM_S); /* until the last responses have arrived */
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++)
		recover_group(&r[g]);
	FOR_EACH_NODE (n, a->used & ~a->lost) {
		node_import(a, n, "data");
		if (!a->node[n].has_lost_disk)
			node_switch_on(a, n);
	}
	task_sleep(a->task, START_NS);
	(void)items_read_all(a);
	if (r[STREAM_GROUP].lacks_records) {
		mark(MARK_ADMIN_DONOR_INCOMPLETE);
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
		a->intact &= ~NODE_BIT(node);
}

void
recovery_lose_majority(struct admin *a)
{
	const int size = __builtin_popcount(a->wanted), lost = (size + 1) / 2;
	struct prng *p = &a->task->prng;
	uint32_t others;
	unsigned intact;

	if (size < 3 || (a->intact & a->wanted_replicas) == 0 ||
	    (int)a->world.nodes - __builtin_popcount(a->used) < lost)
		return;
	harm_calm_down(a);
	intact = node_choose(p, a->intact & a->wanted_replicas);
	others = a->wanted & ~NODE_BIT(intact);
	node_set_cut(a, intact, true);
	if (prng_below(p, 2) == 0) {
		let_install_base(a, intact);
	} else {
		/* Give the other survivors damage, and a longer log. */
		FOR_EACH_NODE (n, others)
			if (prng_below(p, 2) == 0 || !harm_oldest_record(a, n))
				harm_file(a, n, p);
		task_sleep(a->task, prng_exp(p, 10 * SIM_S));
	}
	for (int i = 0; i < lost; i++) {
		const unsigned n = node_choose(p, others);

		others &= ~NODE_BIT(n);
		node_retire(a, n);
	}
	node_set_cut(a, intact, false);
	mark(MARK_ADMIN_MAJORITY_LOST);
	recovery_run(a);
}
