/*
 * cmd_group.c - group: option parsing, and the subcommands `ls` and `rm`.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/text/units.h"

/* Longest wait of `group rm` for one response of a group that may be down. */
#define END_MS 5000

enum {
	GROUP_ON,
	GROUP_REPLICAS,
	GROUP_DRY_RUN,
	GROUP_STREAMS,
	GROUP_KEEP,
	GROUP_KEEP_SIZE,
	GROUP_FORCE
};
const struct program_option cmd_group_options[] = {
    {"on", 0, "ID,...", "put the new group's replicas on these servers"},
    {"replicas", 'r', "N", "number of replicas; default 3 if possible"},
    {"dry-run", 'n', NULL, "print the changes without making them"},
    {"streams", 0, NULL, "make the new group a stream group (topics only)"},
    {"keep", 0, "TIME", "retention time of stream records, or 'forever'"},
    {"keep-size", 0, "SIZE", "total size of stream records to keep, or 'all'"},
    {"force", 0, NULL, "with rm or keep: act despite Kafka's topics"},
    {0},
};

const struct output_column group_columns[] = {
    {"GROUP", "group"},
    {"NAME", "name"},
    {"LEADER", "leader"},
    {"SERVERS", "servers"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {0},
};

/* Scripts select raw columns by number, so only a table has KIND. */
static const struct output_column table_columns[] = {
    {"GROUP", "group"},
    {"NAME", "name"},
    {"KIND", "kind"},
    {"LEADER", "leader"},
    {"SERVERS", "servers"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {0},
};

/* ---- ls ---------------------------------------------------------------- */

/* Return the links of the member at a position, in the form of `members`. */
static json_t *
links_json(const struct members *all, unsigned at)
{
	const uint32_t *age_ms = all->links.age_ms[at];
	json_t *links = json_array();

	for (unsigned i = 0; i < all->count; i++)
		if (age_ms[i] != TOLERANCE_NO_LINK)
			(void)json_array_append_new(
			    links, json_pack("{s:I, s:I}", "id",
				       (json_int_t)all->member[i].id,
				       "contact_ms", (json_int_t)age_ms[i]));
	return links;
}

static json_t *
member_json(const struct placement *p, const struct placed_group *g, unsigned i)
{
	const struct member *m = &g->members.member[i];

	return json_pack("{s:I, s:o, s:s, s:b, s:b, s:b, s:o}", "id",
	    (json_int_t)m->id, "server",
	    g->server[i] == PLAN_NOWHERE
		? json_null()
		: json_integer(placement_server_id(p, g->server[i])),
	    "address", m->address, "voter", m->voter, "in_sync", m->in_sync,
	    "quarantined", m->quarantined, "links", links_json(&g->members, i));
}

/* Add how many servers and zones the group can lose; null: unknown. */
static void
add_tolerance(
    json_t *j, const struct placement *p, const struct placed_group *g)
{
	const bool is_known = g->members.count > 0;
	struct tolerance_facts f;
	struct tolerance t;

	placement_get_facts(p, g, &f);
	t = tolerance_count(&f);
	(void)json_object_set_new(j, "can_lose_servers",
	    is_known ? json_integer(t.servers) : json_null());
	(void)json_object_set_new(j, "can_lose_zones",
	    is_known && t.cluster_zones > 0 ? json_integer(t.zones)
					    : json_null());
}

static json_t *
group_json(const struct placement *p, const struct placed_group *g)
{
	const bool is_recorded = placement_is_recorded(p, g);
	json_t *servers = json_array(), *members = json_array(), *j;

	for (int i = 0; i < (int)p->servers.count; i++)
		if (placement_has_replica(g, i))
			(void)json_array_append_new(
			    servers, json_integer(placement_server_id(p, i)));
	for (unsigned i = 0; i < g->members.count; i++)
		(void)json_array_append_new(members, member_json(p, g, i));
	j = json_pack("{s:I, s:s, s:s, s:b, s:o, s:o, s:o, s:b}", "group",
	    (json_int_t)g->record.id, "name", g->record.name, "kind",
	    g->record.streams ? "streams" : "kv", "ok", g->members.count > 0,
	    "leader",
	    g->leader == PLAN_NOWHERE
		? json_null()
		: json_integer(placement_server_id(p, g->leader)),
	    "servers", servers, "members", members, "changing",
	    g->members.count > 0 &&
		(g->members.joint || !g->members.config_committed));
	(void)json_object_set_new(j, "servers_from",
	    json_string(g->members.count > 0 ? "leader"
			: g->is_located	     ? "replica"
			: is_recorded	     ? "record"
					     : "creation"));
	(void)json_object_set_new(j, "wanted",
	    is_recorded
		? json_integer(plan_wanted(
		      &placement_planned(p, g)->set, plan_capacity(&p->plan)))
		: json_null());
	(void)json_object_set_new(j, "moves",
	    is_recorded ? json_integer(placement_planned(p, g)->set.moves)
			: json_null());
	add_tolerance(j, p, g);
	if (g->members.count == 0)
		(void)json_object_set_new(j, "error", output_error(&g->error));
	return j;
}

static int
group_ls(struct cli *cli, const struct group_args *a)
{
	struct output_table t;
	struct placement p;
	int status;

	if (a->operands > 0)
		return cli_usage(cli, "'group ls' takes no operands");
	status = placement_load(cli, &p);
	if (status < 0) {
		placement_ask_replicas(cli, &p);
		output_begin(&t, cli->format,
		    cli->format == OUTPUT_RAW ? group_columns : table_columns);
		for (unsigned i = 0; i < p.count; i++)
			output_record(&t, group_json(&p, &p.group[i]));
		output_end(&t);
	}
	/* Only JSON has the key servers_from. */
	for (unsigned i = 0; i < p.count && status < 0; i++)
		if (!p.group[i].is_located && cli->format != OUTPUT_JSON)
			cli_warn(cli,
			    "no replica of group '%s' responds: its servers "
			    "are those %s",
			    p.group[i].record.name,
			    placement_is_recorded(&p, &p.group[i])
				? "that it has last reported"
				: "at its creation, and can have changed");
	placement_release(&p);
	return status < 0 ? 0 : status;
}

/* ---- rm ---------------------------------------------------------------- */

/* Write a key of the registry.  Return -1, or the exit status. */
static int
put_record(struct cli *cli, uint32_t group, const char *suffix,
    const char *value, size_t len)
{
	char key[48];

	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u%s", group, suffix);
	return placement_put(cli, key, value, len);
}

static uint64_t
get_end_ms(const struct cli *cli, unsigned thirds)
{
	const uint64_t share = (uint64_t)cli_left_ms(cli) / 3 * thirds;
	const uint64_t most = cli_request_ms(END_MS) * thirds;

	return share < most ? share : most;
}

/*
 * Note the revision of a group for its successor, and end the group in its own
 * log.  The note comes first, so that the group stays intact if group 1 refuses
 * this client's writes.  A group that does not respond must be removable, too,
 * so only errors of group 1 count, and the group gets only a part of the time.
 * Return -1, or the exit status.
 */
static int
end_group(struct cli *cli, const struct placed_group *g)
{
	struct client_answer a = {
	    .status = WIRE_NO_LEADER, .error.message = "no replica responds"};
	bool responds = g->members.count > 0;
	char number[12], text[24];
	struct mp_buf b;
	struct cli in;
	uint64_t rev = 0;
	int status;

	(void)snprintf(number, sizeof(number), "%u", g->record.id);
	cli_restart_timeout(cli);
	in = placement_select_group(cli, number);
	/* A group without a leader may be about to elect one. */
	if (query_status_number(&in, "rev", get_end_ms(cli, 1), &rev) ==
	    WIRE_OK)
		responds = true;
	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)rev);
	status = put_record(
	    cli, g->record.id, REGISTRY_REV_SUFFIX, text, strlen(text));
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_u64(&b, g->record.born);
	if (status < 0 && responds)
		(void)cli_try_call(&in, "group.remove", &b, CLIENT_READ,
		    get_end_ms(cli, 2), &a);
	if (status < 0 && a.status != WIRE_OK)
		fprintf(stderr,
		    "raftctl: group '%s' has not confirmed its removal, so it "
		    "can still run on servers that are cut off: %s\n",
		    g->record.name, a.error.message);
	cli_restart_timeout(cli);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	client_sync_close(in.sync);
	return status;
}

static int
remove_group(struct cli *cli, struct placed_group *g)
{
	char value[REGISTRY_VALUE_MAX];
	const int status = end_group(cli, g);

	g->record.removed = true;
	return status >= 0 ? status
			   : put_record(cli, g->record.id, "", value,
				 registry_print(&g->record, value));
}

static int
group_rm(struct cli *cli, const struct group_args *a)
{
	struct placed_group *g = NULL;
	struct placement p;
	int status;

	if (a->operands != 1)
		return cli_usage(cli, "'group rm' takes one GROUP");
	status = placement_load_group(cli, a->operand[0], &p, &g);
	if (status < 0 && g->record.streams && !a->force) {
		cli_restart_timeout(cli);
		status =
		    group_check_topics(cli, g, (uint32_t)get_end_ms(cli, 2));
	}
	if (status < 0 && !a->dry_run)
		status = remove_group(cli, g);
	if (status < 0 && (a->dry_run || cli_wants_record(cli)))
		cli_print_record(cli, group_json(&p, g), group_columns);
	placement_release(&p);
	return status < 0 ? 0 : status;
}

/* ---- the command ------------------------------------------------------- */

static const struct verb {
	const char *name;
	int (*run)(struct cli *, const struct group_args *);
} verbs[] = {
    {"add", group_add},
    {"ls", group_ls},
    {"keep", group_keep},
    {"rm", group_rm},
    {"grow", group_grow},
    {"move", group_move},
    {"drain", group_drain},
    {"balance", group_balance},
    {"changes", group_changes},
    {"cancel", group_cancel},
};

static int
parse_group_option(struct cli *cli, int option, struct group_args *a)
{
	switch (option) {
	case GROUP_ON:
		a->on = optarg;
		break;
	case GROUP_DRY_RUN:
		a->dry_run = true;
		break;
	case GROUP_FORCE:
		a->force = true;
		break;
	case GROUP_STREAMS:
		a->streams = true;
		break;
	case GROUP_KEEP:
		a->has_keep_ms = true;
		a->keep_ms = 0;
		if (strcmp(optarg, "forever") != 0 &&
		    (units_duration_ms(optarg, &a->keep_ms) < 0 ||
			a->keep_ms == 0))
			return cli_usage(cli,
			    "--keep must be a time such as 12h or 7d, or "
			    "'forever', not '%s'",
			    optarg);
		break;
	case GROUP_KEEP_SIZE:
		a->has_keep_bytes = true;
		a->keep_bytes = 0;
		if (strcmp(optarg, "all") != 0 &&
		    (units_size(optarg, &a->keep_bytes) < 0 ||
			a->keep_bytes == 0))
			return cli_usage(cli,
			    "--keep-size must be a size such as 500M or 50G, "
			    "or 'all', not '%s'",
			    optarg);
		break;
	default:
		if (units_u64(optarg, &a->replicas) < 0 || a->replicas == 0 ||
		    a->replicas > MEMBERS_MAX)
			return cli_usage(cli,
			    "--replicas must be a number from 1 to %d, not "
			    "'%s'",
			    MEMBERS_MAX, optarg);
	}
	return -1;
}

/* Read options, which may come before or after the subcommand. */
static int
parse_group_options(
    struct cli *cli, int argc, char **argv, struct group_args *a)
{
	int option, status = -1;

	while (status < 0 && (option = cli_next_option(cli, argc, argv)) >= 0)
		status = parse_group_option(cli, option, a);
	if (status >= 0)
		return status;
	return option == CLI_EXIT ? cli->status : -1;
}

int
cmd_group(struct cli *cli, int argc, char **argv)
{
	struct group_args a = {.on = NULL};
	const char *verb;
	int status = parse_group_options(cli, argc, argv, &a);

	if (status >= 0)
		return status;
	verb = cli_verb(&argc, &argv);
	if (verb == NULL)
		return cli_usage(cli, "'group' requires a subcommand: add, ls, "
				      "keep, rm, grow, move, drain, balance, "
				      "changes or cancel");
	status = parse_group_options(cli, argc, argv, &a);
	if (status >= 0)
		return status;
	for (; optind < argc && a.operands < GROUP_OPERANDS_MAX; optind++)
		a.operand[a.operands++] = argv[optind];
	if (optind < argc)
		return cli_usage(cli, "unexpected argument '%s'", argv[optind]);
	if ((a.on != NULL || a.replicas != 0 || a.streams) &&
	    strcmp(verb, "add") != 0)
		return cli_usage(cli,
		    "--on, --replicas and --streams are only for 'group add'");
	if ((a.has_keep_ms || a.has_keep_bytes) && strcmp(verb, "add") != 0 &&
	    strcmp(verb, "keep") != 0)
		return cli_usage(cli, "--keep and --keep-size are only for "
				      "'group add' and 'group keep'");
	if (a.force && strcmp(verb, "rm") != 0 && strcmp(verb, "keep") != 0)
		return cli_usage(
		    cli, "--force is only for 'group rm' and 'group keep'");
	/* Ignore the group that the user has selected, because the registry is
	 * always in group 1. */
	cli->group = "1";
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(verb, verbs[i].name) == 0)
			return verbs[i].run(cli, &a);
	return cli_usage(cli,
	    "'group' has no subcommand '%s': use add, ls, keep, rm, grow, "
	    "move, drain, balance, changes or cancel",
	    verb);
}
