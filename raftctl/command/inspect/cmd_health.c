/*
 * cmd_health.c - health: check that the cluster is healthy.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/inspect/find_problems.h"

const struct program_option cmd_health_options[] = {
    {"strict", 0, NULL, "treat a part that was not checked as unhealthy"},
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

int
cmd_health(struct cli *cli, int argc, char **argv)
{
	bool is_strict = false;
	int option;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		is_strict = true;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli, "'health' takes no operands");
	return check_health(cli, is_strict);
}
