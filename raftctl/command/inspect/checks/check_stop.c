/*
 * check_stop.c - the options and the check that `health` and `wait` share.
 */
#include "raftctl/command/inspect/checks/check_stop.h"

#include <getopt.h>

#include "raftctl/command/inspect/checks/check_groups.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/lib/base/text/units.h"

enum { HEALTH_STRICT, HEALTH_CAN_STOP, HEALTH_CAN_STOP_ZONE };
const struct program_option cmd_health_options[] = {
    {"strict", 0, NULL, "treat a part that was not checked as unhealthy"},
    {"can-stop", 0, "ID", "only check that all groups survive without ID"},
    {"can-stop-zone", 0, "ZONE",
	"only check that all groups survive without ZONE"},
    {0},
};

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
health_read_options(
    struct cli *cli, int argc, char **argv, struct health_options *o)
{
	int option, status;

	*o = (struct health_options){.is_strict = false};
	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if (option == HEALTH_STRICT)
			o->is_strict = true;
		else if ((status = add_to_request(cli, option, &o->stop)) >= 0)
			return status;
	o->asks_stop = o->stop.servers + o->stop.zones > 0;
	return option == CLI_EXIT ? cli->status : -1;
}

enum wire_status
check_stop(struct cli *cli, struct findings *f, const struct stop_request *stop,
    struct wire_error *e)
{
	struct member_answers s = {0};
	struct members servers;
	struct cli own;

	/* A server stops with all its groups, so ignore the selected one. */
	cli->group = "1";
	if (read_members(cli, &servers, e) != WIRE_OK)
		return e->status;
	own = *cli;
	cli_restart_timeout(&own);
	if (query_members(&own, "status", &s, e) == WIRE_OK) {
		check_clusters(f, &s);
		check_groups_stop(&own, f, &s, stop);
	}
	cli->sync = own.sync;
	member_answers_release(&s);
	return e->status;
}
