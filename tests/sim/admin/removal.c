/*
 * removal.c - create groups, remove them, and create them again.
 *
 * A server that is cut off from group 1 can still serve a group whose own log
 * lacks the removal, as `group rm` warns.  The faults therefore pause.
 */
#include "tests/sim/admin/removal.h"

#include <inttypes.h>

#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/machines/routes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"

#define CALL_MS 5000
#define TRIES_MAX 60
#define CHECKS 12	       /* requests to the removed group */
#define CRASH_NS (20 * SIM_MS) /* longest delay of a crash: a few round trips */

/* Return the number of a group in the registry, 0 if it has none, or -1. */
static int64_t
find_number(const struct admin *a, uint32_t group)
{
	const struct plan *p = groups_plan(a);

	for (size_t i = 0; p != NULL && i < p->groups; i++)
		if (strcmp(p->group[i].name, a->group[group].name) == 0)
			return p->group[i].set.group;
	return p != NULL ? 0 : -1;
}

/* Return false if the group may still exist. */
static bool
remove_group(struct admin *a, uint32_t group)
{
	struct group *g = &a->group[group];
	int status;

	harm_calm_down(a);
	items_release(a->items, group, 0, 0);
	g->is_doomed = true;
	a->wish.groups = 0;
	status = program_change(a, "-t 20s group rm %s", g->name);
	if (status != 0 &&
	    (program_was_interrupted() || find_number(a, group) != 0))
		return false;
	/* Without a response, its successor may repeat its revisions. */
	if (status != 0 || g->is_unchecked || program_errors()[0] != '\0')
		group_forget_position(a, group);
	items_release(a->items, group, 0, 0);
	g->removed = g->number;
	g->number = g->slot = g->intact = 0;
	g->is_doomed = g->is_unchecked = false;
	return true;
}

static bool
add_group(struct admin *a, uint32_t group)
{
	struct group *g = &a->group[group];
	const unsigned replicas = group == SOLO_GROUP		      ? 1
				  : a->size < 3 || admin_one_in(a, 3) ? a->size
								      : 3;
	const struct replica_set *set;
	int64_t number = find_number(a, group);

	/* The group of an interrupted command needs no repetition. */
	if (number == 0 &&
	    program_change(a, "-t 20s group add %s -r %u %s",
		group == STREAM_GROUP ? "--streams" : "",
		replicas < nodes_count(a->wanted) ? replicas
						  : nodes_count(a->wanted),
		g->name) != 0 &&
	    program_was_interrupted())
		task_sleep(a->task, SIM_S);
	number = find_number(a, group);
	if (number <= 0)
		return false;
	g->slot = processes_get_slot(a, (uint32_t)number);
	g->number = (uint32_t)number;
	g->commit = 0;
	set = group_record(a, group);
	g->wanted = set->count;
	/* The leader notices a silent server only after some time. */
	g->is_doomed = group == SOLO_GROUP && group_has_lost_server(a, group);
	a->is_changing = true;
	return true;
}

bool
removal_renew_doomed(struct admin *a)
{
	for (uint32_t g = STREAM_GROUP; g < GROUP_ROLES; g++)
		if (a->group[g].is_doomed && !remove_group(a, g))
			return false;
	for (uint32_t g = STREAM_GROUP; g < GROUP_ROLES; g++)
		if (a->group[g].number == 0 && !add_group(a, g))
			return false;
	return true;
}

/* ---- a successor --------------------------------------------------------- */

/* Kill a random process other than that of group 1. */
static void
crash_soon(struct task *t, void *ctx)
{
	struct admin *a = ctx;
	const uint32_t group =
	    a->group[STREAM_GROUP].is_doomed
		? STREAM_GROUP
		: (uint32_t)prng_range(&t->prng, DATA_GROUP, SOLO_GROUP);

	task_sleep(t, prng_below(&t->prng, CRASH_NS));
	if (!admin_is_over(a) && group_nodes(a, group) != 0)
		server_crash(admin_server(a, group,
				 node_choose(&t->prng, group_nodes(a, group))),
		    true, false);
}

void
removal_renew_any(struct admin *a)
{
	struct prng *p = &a->task->prng;
	const uint32_t group = (uint32_t)prng_range(p, DATA_GROUP, SOLO_GROUP);
	unsigned node;
	bool is_away;

	administrator_verify(a);
	if (admin_is_over(a))
		return;
	node = node_choose(p, group_nodes(a, group));
	is_away = groups_have_voters(a, 3) && admin_one_in(a, 2);
	if (is_away)
		node_switch_off(a, node, false);
	for (unsigned i = 0; i < TRIES_MAX && !admin_is_over(a); i++)
		if (remove_group(a, group))
			break;
	if (a->group[group].number == 0 && admin_one_in(a, 2))
		(void)items_write(a, group, node);
	if (a->group[group].number == 0 && (!is_away || group == SOLO_GROUP))
		(void)add_group(a, group);
	if (is_away)
		node_switch_on(a, node);
	(void)items_write(a, group, node);
	task_start(&a->world, "crash", crash_soon, a);
	items_probe(a, node);
	mark(MARK_ADMIN_GROUP_RENEWED);
}

/* ---- the stream group ---------------------------------------------------- */

/*
 * Call a random replica once, and release the parameters.  In one of three
 * calls, a replica crashes.
 */
static bool
call(struct admin *a, const char *method, struct mp_buf *params)
{
	struct task *t = a->task;
	const struct upstream_call c = {.method = method,
	    .params = mp_span(params->data, params->len),
	    .timeout_ms = CALL_MS};
	enum wire_status status;
	uint32_t number;

	if (admin_one_in(a, 3))
		task_start(&a->world, "crash", crash_soon, a);
	status =
	    route_call(t, node_choose(&t->prng, group_nodes(a, STREAM_GROUP)),
		a->group[STREAM_GROUP].name, c, NULL, &number);
	if (status == WIRE_METHOD || status == WIRE_USAGE)
		admin_fail(a, "'%s' is refused as invalid", method);
	mp_buf_release(params);
	if (status != WIRE_OK)
		task_sleep(t, 2 * SIM_S);
	return status == WIRE_OK;
}

/* Do the first half of `group rm`.  Only the group's own log can stop it. */
static void
end_group(struct admin *a)
{
	const uint64_t born = group_record(a, STREAM_GROUP)->born;

	for (unsigned i = 0; i < TRIES_MAX && !admin_is_over(a); i++) {
		struct mp_buf b = {0};

		mp_put_array(&b, 1);
		mp_put_u64(&b, born);
		if (call(a, "group.remove", &b))
			return;
	}
	admin_fail(a, "liveness: the group cannot be removed");
}

static void
check_ended(struct admin *a)
{
	for (unsigned i = 0; i < CHECKS && !admin_is_over(a); i++) {
		const char *method = i % 2 ? "stream.append" : "stream.read";
		struct mp_buf b = {0};

		mp_put_array(&b, 3);
		mp_put_str(&b, "kept");
		mp_put_u64(&b, 0);
		if (i % 2)
			mp_put_bin(&b, "late", 4);
		else
			mp_put_u64(&b, 0);
		if (call(a, method, &b))
			admin_fail(a, "a removed group answers '%s'", method);
	}
}

void
removal_run(struct admin *a)
{
	if (admin_is_over(a) || group_record(a, STREAM_GROUP) == NULL)
		return;
	a->is_quiet = false;
	a->group[STREAM_GROUP].is_doomed = true;
	end_group(a);
	check_ended(a);
	if (!admin_is_over(a) && program_raftctl(a, "-t 60s group rm %s",
				     a->group[STREAM_GROUP].name) != 0)
		admin_fail(a, "group rm fails: %s", program_errors());
	task_sleep(a->task, GROUPS_RETRY_MAX_NS + SIM_S);
	if (group_nodes(a, STREAM_GROUP) != 0)
		admin_fail(a, "liveness: a removed group keeps a replica");
	mark(MARK_ADMIN_GROUP_REMOVED);
}
