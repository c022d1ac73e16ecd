/*
 * cmd_health.c - health: check that the cluster is healthy.
 */
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/inspect/find_problems.h"

int
cmd_health(struct cli *cli, int argc, char **argv)
{
	struct findings f = {json_array(), false};
	struct wire_error e = {0};
	int status;

	status = cli_expect_no_operands(cli, argc, argv);
	if (status < 0) {
		check_leadership(cli, &f, &e);
		if (e.status == WIRE_USAGE || e.status == WIRE_UNREACHABLE)
			status = cli_error(cli, &e);
		else {
			check_servers(cli, &f, CHECK_ALL);
			status = findings_print(cli, &f);
		}
	}
	json_decref(f.list);
	return status;
}
