/*
 * cmd_members.c - members: list the members as the leader sees them.
 */
#include "raftctl/command/members/commands.h"
#include "raftctl/lib/program/output/fit_terminal.h"

static const struct output_column member_columns[] = {
    {"ID", "id"},
    {"NAME", "name"},
    {"ROLE", "role"},
    {"VOTER", "voter"},
    {"MATCH", "match"},
    {"LAG", "lag_entries"},
    {"LAG_BYTES", "lag_bytes"},
    {"IN_SYNC", "in_sync"},
    {"CONTACT_MS", "contact_ms"},
    {"ADDRESS", "address"},
    {"CLIENT", "client"},
    {0},
};

/* A narrow terminal loses these columns, in this order. */
static const char *const dispensable[] = {
    "lag_bytes", "match", "client", "contact_ms", "name", "address", NULL};

int
cmd_members(struct cli *cli, int argc, char **argv)
{
	struct client_answer answer;
	struct output_table t;
	json_t *list, *row;
	size_t i;
	int status;

	status = cli_expect_no_operands(cli, argc, argv);
	if (status >= 0)
		return status;
	if (cli_call(cli, "members", NULL, CLIENT_READ, &answer) != WIRE_OK)
		return wire_status_info(answer.status)->exit;
	list = output_json(
	    mp_span(answer.result.data, answer.result.len), cli->encoding);
	mp_buf_release(&answer.result);
	if (!json_is_array(list)) {
		json_decref(list);
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response to 'members' is not a list");
	}
	output_begin(&t, cli->format, member_columns);
	json_array_foreach(list, i, row) output_record(&t, json_incref(row));
	fit_end_table(&t, dispensable);
	json_decref(list);
	return 0;
}
