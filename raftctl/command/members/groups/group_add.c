/*
 * group_add.c - group add: create groups.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"

#define PROBE_MS 1000 /* timeout for asking a server whether it has a group */

/*
 * Parse `list`, the server IDs given with --on.  Return a negative number if
 * the command should continue, else the exit status.
 */
static int
parse_servers(
    struct cli *cli, const struct placement *p, const char *list, uint32_t *has)
{
	char *copy = strdup(list), *item, *rest = NULL;
	int status = -1, count = 0, at;
	uint64_t id;

	if (copy == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	for (item = strtok_r(copy, ", ", &rest); item != NULL && status < 0;
	     item = strtok_r(NULL, ", ", &rest)) {
		at = units_u64(item, &id) == 0 ? placement_find_server(p, id)
					       : PLAN_NOWHERE;
		if (at == PLAN_NOWHERE)
			status = cli_fail(cli, WIRE_CONDITION,
			    "'%s' is not a server of the cluster", item);
		else
			*has |= plan_bit(at);
		count++;
	}
	free(copy);
	return status < 0 && count == 0
		   ? cli_usage(
			 cli, "--on requires the ID of at least one server")
		   : status;
}

static int
choose_servers(struct cli *cli, struct placement *p, const struct group_args *a,
    uint32_t *has)
{
	uint64_t wanted = a->replicas != 0 ? a->replicas : PLAN_REPLICAS;
	unsigned voters = 0;
	int at, status;

	if (a->on != NULL)
		return parse_servers(cli, p, a->on, has);
	for (unsigned i = 0; i < p->plan.servers; i++)
		voters += p->plan.server[i].is_voter;
	if (a->replicas == 0 && wanted > voters)
		wanted = voters;
	for (; wanted > 0; wanted--) {
		status = placement_wait_for_server(cli, p, *has, &at);
		if (status >= 0)
			return status;
		if (at == PLAN_NOWHERE)
			return cli_fail(cli, WIRE_CONDITION,
			    "not enough servers are in sync: %llu more are "
			    "needed",
			    (unsigned long long)wanted);
		*has |= plan_bit(at);
	}
	return -1;
}

/*
 * Read a server's clock, to use as the creation time of a group.  The client's
 * clock is unsuitable, because servers compare the creation time with their own
 * clocks.  Return a negative number on success, else the exit status.
 */
static int
read_server_time(struct cli *cli, uint64_t *ms)
{
	int status = -1;
	json_t *j = cli_call_object(cli, "status", &status);

	*ms = (uint64_t)json_integer_value(json_object_get(j, "time_ms"));
	json_decref(j);
	return status;
}

static void
fill_record(const struct placement *p, uint32_t has, const char *name,
    struct registry_group *g)
{
	memset(g, 0, sizeof(*g));
	(void)snprintf(g->name, sizeof(g->name), "%s", name);
	for (unsigned i = 0; i < p->servers.count; i++) {
		if ((has & plan_bit((int)i)) == 0)
			continue;
		g->member[g->count].id = p->servers.member[i].id;
		memcpy(g->member[g->count++].address,
		    p->servers.member[i].address, REGISTRY_ADDRESS_MAX);
	}
}

static int
print_added(struct cli *cli, const struct registry_group *g, bool dry_run)
{
	json_t *servers = json_array(), *j;
	char line[24];

	for (unsigned i = 0; i < g->count; i++)
		(void)json_array_append_new(
		    servers, json_integer((json_int_t)g->member[i].id));
	j = json_pack("{s:o, s:s, s:o}", "group",
	    dry_run ? json_null() : json_integer(g->id), "name", g->name,
	    "servers", servers);
	if (dry_run || cli_wants_record(cli)) {
		cli_print_record(cli, j, group_columns);
		return 0;
	}
	json_decref(j);
	(void)snprintf(line, sizeof(line), "%u\n", g->id);
	output_bytes(line, strlen(line));
	return 0;
}

/*
 * Wait until the group has a leader.  Return a negative number on success, else
 * the exit status.
 */
static int
wait_for_leader(struct cli *cli, const struct registry_group *g)
{
	struct wire_error e = {0};
	struct members m;
	/* Select the group by name, because a server may still have the
	 * directory of another group with this number. */
	struct cli in = placement_select_group(cli, g->name);
	int status = 0;

	while (status == 0) {
		if (read_members(&in, &m, &e) == WIRE_OK)
			status = -1;
		else if (cli_timed_out(cli))
			status = cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: group %u was created, but has no leader "
			    "yet",
			    g->id);
		else
			cli_sleep(GROUP_POLL_MS);
	}
	client_sync_close(in.sync);
	return status;
}

/*
 * Wait until group 1 knows that the group has had a leader.  From then on, no
 * server that loses its files creates the group again.
 */
static void
wait_for_report(struct cli *cli, const struct registry_group *g)
{
	struct wire_error e;
	struct placement p;
	bool waits = true;

	while (waits && cli_left_ms(cli) > 2 * GROUP_POLL_MS) {
		const struct plan_group *found =
		    placement_read_registry(cli, &p, &e) == WIRE_OK
			? plan_find_group(&p.plan, g->id)
			: NULL;

		waits = found != NULL && found->set.rev != 0 &&
			found->set.index == 0;
		placement_release(&p);
		if (waits)
			cli_sleep(GROUP_POLL_MS);
	}
	cli_restart_timeout(cli);
}

/* ---- the registry ------------------------------------------------------ */

static int
check_name_free(struct cli *cli, struct placement *p, const char *name)
{
	return placement_find(p, name) == NULL
		   ? -1
		   : cli_fail(cli, WIRE_CONDITION, "group '%s' already exists",
			 name);
}

/* Return true if the registry marks the group with this number as removed. */
static bool
is_removed(struct cli *cli, uint32_t id)
{
	struct registry_group g = {.removed = false};
	struct client_answer a;
	struct mp_span value;
	struct mp_map m;
	struct mp_cur c;
	char key[48];

	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", id);
	(void)cli_try_get(cli, key, UINT32_MAX, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) == 0 &&
	    registry_read(mp_span(key, strlen(key)), value, &g) < 0)
		g.removed = false;
	mp_buf_release(&a.result);
	return g.removed;
}

/* Ask the servers for the ID of their group `name`.  Return an ID, or 0. */
static uint32_t
find_group(struct cli *cli, const struct member_answers *s, const char *name)
{
	struct cli_question q[CLI_QUESTIONS_MAX];
	unsigned count = 0;
	uint64_t id = 0;
	struct mp_map m;

	for (unsigned i = 0; i < s->count && count < CLI_QUESTIONS_MAX; i++)
		if (s->rows[i].status != NULL)
			q[count++] = (struct cli_question){
			    .endpoints = s->rows[i].endpoint, .group = name};
	cli_ask_many(cli, "status", q, count, PROBE_MS, 1);
	for (unsigned i = 0; i < count; i++) {
		struct mp_buf *result = &q[i].answer.result;
		struct mp_cur c = mp_cur(result->data, result->len);

		if (id == 0 && mp_read_mapping(&c, &m) == 0)
			(void)mp_opt_u64(&m, "group", &id);
		mp_buf_release(result);
	}
	return (uint32_t)id;
}

/*
 * Fail if a server has files for a group called `name`, although the registry
 * does not list that group.  The registry record may have been lost, and a new
 * group with the same name would then hide the old data.  Ignore the files of a
 * removed group, because the server just has not deleted them yet.
 */
static int
check_no_data(struct cli *cli, const char *name)
{
	struct wire_error e;
	struct member_answers s;
	uint32_t id = 0;

	if (query_members(cli, "status", &s, &e) == WIRE_OK)
		id = find_group(cli, &s, name);
	member_answers_release(&s);
	cli_restart_timeout(cli);
	return id == 0 || is_removed(cli, id)
		   ? -1
		   : cli_fail(cli, WIRE_CONDITION,
			 "servers still have the data of a group '%s' that is "
			 "not in the list of groups: choose another name; to "
			 "read the old data, use 'raftctl -g %s'",
			 name, name);
}

/*
 * Make one attempt to add a group.  The return values are the same as for
 * placement_assign_number().
 */
static int
try_add_group(struct cli *cli, const struct group_args *a, const char *name,
    struct registry_group *g)
{
	uint32_t has = 0;
	struct placement p;
	struct new_group n = {.is_unnamed = a->on == NULL};
	uint64_t number, now_ms = 0;
	int r = -1;

	cli->status = placement_load(cli, &p);
	if (cli->status < 0)
		cli->status = check_name_free(cli, &p, name);
	if (cli->status < 0)
		cli->status = check_no_data(cli, name);
	if (cli->status < 0)
		cli->status = choose_servers(cli, &p, a, &has);
	if (cli->status < 0)
		cli->status = read_server_time(cli, &now_ms);
	if (cli->status < 0) {
		fill_record(&p, has, name, &n.record);
		n.record.born = now_ms;
		n.record.streams = a->streams;
		/* Without a chosen size, the group grows with its cluster. */
		n.wanted = a->on == NULL && a->replicas == 0 ? PLAN_REPLICAS
							     : n.record.count;
		r = a->dry_run ? 0
			       : placement_assign_number(cli, &p, &n, &number);
		*g = n.record;
	}
	placement_release(&p);
	return r;
}

static int
add_new_group(struct cli *cli, const struct group_args *a, const char *name)
{
	struct registry_group g;
	int r = 1, tries, status;

	cli_restart_timeout(cli); /* the time limit applies to each group */
	for (tries = 0; r > 0 && tries < GROUP_TRIES_MAX; tries++)
		r = try_add_group(cli, a, name, &g);
	if (r < 0)
		return cli->status;
	if (r > 0)
		return placement_fail_busy(cli);
	status = a->dry_run ? -1 : wait_for_leader(cli, &g);
	if (status < 0 && !a->dry_run)
		wait_for_report(cli, &g);
	if (status < 0 && (a->has_keep_ms || a->has_keep_bytes) && !a->dry_run)
		status = group_set_keep(cli, g.name, a->keep_ms, a->keep_bytes);
	return status < 0 ? print_added(cli, &g, a->dry_run) : status;
}

/* Check that all names are free before any group is added. */
static int
check_names(struct cli *cli, const struct group_args *a)
{
	struct placement p;
	int status = placement_load_registry(cli, &p);

	for (int i = 0; i < a->operands && status < 0; i++) {
		status = check_name_free(cli, &p, a->operand[i]);
		for (int k = 0; k < i && status < 0; k++)
			if (strcmp(a->operand[k], a->operand[i]) == 0)
				status = cli_usage(
				    cli, "'%s' is given twice", a->operand[i]);
	}
	placement_release(&p);
	return status;
}

int
group_add(struct cli *cli, const struct group_args *a)
{
	int status = 0;

	if (a->operands == 0)
		return cli_usage(cli, "'group add' requires at least one NAME");
	for (int i = 0; i < a->operands; i++)
		if (!registry_is_name(a->operand[i]))
			return cli_usage(cli,
			    "invalid name '%s': use up to %d letters, digits, "
			    "'.', '_' and '-', and begin with a letter",
			    a->operand[i], REGISTRY_NAME_MAX);
	if (a->on != NULL && a->replicas != 0)
		return cli_usage(
		    cli, "--on cannot be combined with --replicas");
	if ((a->has_keep_ms || a->has_keep_bytes) && !a->streams)
		return cli_usage(
		    cli, "--keep and --keep-size require --streams");
	if (a->operands > 1 && (status = check_names(cli, a)) >= 0)
		return status;
	status = 0;
	for (int i = 0; i < a->operands && status == 0; i++)
		status = add_new_group(cli, a, a->operand[i]);
	return status;
}
