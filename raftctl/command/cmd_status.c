/*
 * cmd_status.c - status: print the status of one server or of all members.
 */
#include "raftctl/command/commands.h"
#include "raftctl/command/query_members.h"

static const struct output_column status_columns[] = {
    {"ID", "id"},
    {"ENDPOINT", "endpoint"},
    {"CLIENT", "client"},
    {"ROLE", "role"},
    {"LEADER", "leader"},
    {"TERM", "term"},
    {"LAST", "last"},
    {"COMMIT", "commit"},
    {"APPLIED", "applied"},
    {"REV", "rev"},
    {"DIGEST", "digest"},
    {"UNSAFE", "unsafe"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {"LEVEL", "level"},
    {0},
};

static int
status_all(struct cli *cli)
{
	struct member_answers s;
	struct wire_error e;
	struct output_table t;
	bool ok = true;

	if (query_members(cli, "status", &s, &e) != WIRE_OK) {
		member_answers_release(&s);
		return cli_error(cli, &e);
	}
	output_begin(&t, cli->format, status_columns);
	for (unsigned i = 0; i < s.count; i++) {
		ok = ok && s.rows[i].status != NULL;
		output_record(&t, member_answer_record(&s.rows[i]));
	}
	output_end(&t);
	member_answers_release(&s);
	return ok ? 0 : 1;
}

int
cmd_status(struct cli *cli, int argc, char **argv)
{
	json_t *j;
	bool all;
	int status;

	status = query_parse_options(cli, argc, argv, &all);
	if (status >= 0)
		return status;
	if (all)
		return status_all(cli);
	j = cli_call_object(cli, "status", &status);
	if (j == NULL)
		return status;
	cli_print_record(cli, j, status_columns);
	return 0;
}
