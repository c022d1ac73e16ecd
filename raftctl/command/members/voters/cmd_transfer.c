/*
 * cmd_transfer.c - transfer: move leadership to another server.
 */
#include <getopt.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/change_members.h"

int
cmd_transfer(struct cli *cli, int argc, char **argv)
{
	struct client_answer answer;
	struct mp_buf params;
	uint64_t id = 0;
	json_t *j;
	int status;

	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'transfer' takes at most one ID");
	status = argc > optind ? member_parse_id(cli, argv[optind], &id) : -1;
	if (status >= 0)
		return status;
	mp_buf_init(&params);
	mp_put_array(&params, 2);
	if (id != 0)
		mp_put_u64(&params, id);
	else
		mp_put_nil(&params);
	mp_put_map(&params, 0);
	(void)cli_call(cli, "transfer", &params, 0, &answer);
	mp_buf_release(&params);
	if (answer.status != WIRE_OK)
		return wire_status_info(answer.status)->exit;
	j = output_json(
	    mp_span(answer.result.data, answer.result.len), cli->encoding);
	mp_buf_release(&answer.result);
	return change_print(cli, j, false);
}
