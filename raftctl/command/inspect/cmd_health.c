/*
 * cmd_health.c - health: check that the cluster is healthy.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/inspect/checks/check_stop.h"
#include "raftctl/command/inspect/commands.h"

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

static int
report_stop(struct cli *cli, const struct health_options *o)
{
	struct findings f = {json_array(), false};
	struct wire_error e = {0};
	int status;

	if (check_stop(cli, &f, &o->stop, &e) != WIRE_OK) {
		status = cli_error(cli, &e);
	} else {
		if (o->is_strict)
			fail_unchecked(&f);
		status = findings_print(cli, &f);
	}
	json_decref(f.list);
	return status;
}

int
cmd_health(struct cli *cli, int argc, char **argv)
{
	struct health_options o;
	const int status = health_read_options(cli, argc, argv, &o);

	if (status >= 0)
		return status;
	if (argc != optind)
		return cli_usage(cli, "'health' takes no operands");
	return o.asks_stop ? report_stop(cli, &o)
			   : check_health(cli, o.is_strict);
}
