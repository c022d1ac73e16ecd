/*
 * cmd_health.c - health: check that the cluster is healthy.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/inspect/check_groups.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/lib/base/units.h"

enum { HEALTH_STRICT, HEALTH_CAN_STOP, HEALTH_CAN_STOP_ZONE };
const struct program_option cmd_health_options[] = {
    {"strict", 0, NULL, "treat a part that was not checked as unhealthy"},
    {"can-stop", 0, "ID", "only check that all groups survive without ID"},
    {"can-stop-zone", 0, "ZONE",
	"only check that all groups survive without ZONE"},
    {0},
};

static void
fail_unchecked(struct findings *f)
{
	json_t *row;
	size_t i;

	json_array_foreach(f->list, i, row)
	{
		if (strstr(json_string_value(json_object_get(row, "detail")),
			NOT_CHECKED) == NULL)
			continue;
		(void)json_object_set_new(row, "ok", json_false());
		f->bad = true;
	}
}

static int
check_health(struct cli *cli, bool is_strict)
{
	struct findings f = {json_array(), false};
	struct wire_error e = {0};
	int status;

	/* One request has no time to get past a silent server. */
	do {
		(void)json_array_clear(f.list);
		f.bad = false;
		check_leadership(cli, &f, &e);
	} while (e.status == WIRE_UNREACHABLE && cli->sync != NULL &&
		 client_has_untried_server(client_sync_client(cli->sync)) &&
		 !cli_timed_out(cli));
	if (e.status == WIRE_USAGE || e.status == WIRE_UNREACHABLE) {
		status = cli_error(cli, &e);
	} else {
		check_servers(cli, &f, CHECK_ALL);
		if (is_strict)
			fail_unchecked(&f);
		status = findings_print(cli, &f);
	}
	json_decref(f.list);
	return status;
}

/* Wait for a leader of group 1, without which the groups are unknown. */
static int
check_stop(struct cli *cli, const struct stop_request *stop, bool is_strict)
{
	struct findings f = {json_array(), false};
	struct member_answers s = {0};
	struct wire_error e = {0};
	struct members servers;
	int status;

	/* A server stops with all its groups, so ignore the selected one. */
	cli->group = "1";
	if (read_members(cli, &servers, &e) == WIRE_OK) {
		cli_restart_timeout(cli);
		(void)query_members(cli, "status", &s, &e);
	}
	if (e.status != WIRE_OK) {
		status = cli_error(cli, &e);
	} else {
		check_clusters(&f, &s);
		check_groups_stop(cli, &f, &s, stop);
		if (is_strict)
			fail_unchecked(&f);
		status = findings_print(cli, &f);
	}
	member_answers_release(&s);
	json_decref(f.list);
	return status;
}

/* Return a negative number on success, else the exit status. */
static int
add_to_request(struct cli *cli, int option, struct stop_request *r)
{
	if (r->servers == MEMBERS_MAX || r->zones == MEMBERS_MAX)
		return cli_usage(
		    cli, "too many servers or zones: limit %d", MEMBERS_MAX);
	if (option == HEALTH_CAN_STOP_ZONE && optarg[0] == '\0')
		return cli_usage(cli, "--can-stop-zone requires a zone");
	if (option == HEALTH_CAN_STOP_ZONE)
		r->zone[r->zones++] = optarg;
	else if (units_u64(optarg, &r->server[r->servers++]) < 0)
		return cli_usage(cli,
		    "--can-stop must be the ID of a server, not '%s'", optarg);
	return -1;
}

int
cmd_health(struct cli *cli, int argc, char **argv)
{
	struct stop_request stop = {.servers = 0};
	bool is_strict = false;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if (option == HEALTH_STRICT)
			is_strict = true;
		else if ((status = add_to_request(cli, option, &stop)) >= 0)
			return status;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli, "'health' takes no operands");
	return stop.servers + stop.zones > 0 ? check_stop(cli, &stop, is_strict)
					     : check_health(cli, is_strict);
}
