/*
 * cmd_compact.c - compact: take a snapshot on one server and delete the log
 * entries that the snapshot covers, or discard old history.
 */
#include <getopt.h>

#include "raftctl/command/compact/commands.h"
#include "raftctl/command/compact/take_snapshot.h"
#include "raftctl/lib/base/text/units.h"

/* Discard the history before a revision. */
static int
compact_history(struct cli *cli, const char *operand)
{
	struct client_answer answer;
	struct mp_buf params;
	uint64_t rev;
	int status;

	if (units_u64(operand, &rev) < 0 || rev == 0)
		return cli_usage(cli,
		    "the operand of 'compact' must be a revision, not '%s'",
		    operand);
	mp_buf_init(&params);
	mp_put_array(&params, 2);
	mp_put_u64(&params, rev);
	cli_put_write_options(&params, 0, NULL);
	if (cli_write(cli, "history.compact", &params, NULL, &answer) ==
		WIRE_OK &&
	    cli_wants_record(cli))
		cli_print_outcome(
		    cli, mp_span(answer.result.data, answer.result.len));
	status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

int
cmd_compact(struct cli *cli, int argc, char **argv)
{
	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'compact' takes at most one revision");
	return argc > optind ? compact_history(cli, argv[optind])
			     : take_snapshot(cli, "compact");
}
