/*
 * cmd_block.c - block: shut out a client for some time, lift its block, or list
 * the blocks.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/members/query_members.h"
#include "raftctl/command/users/commands.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/base/units.h"
#include "raftctl/lib/wire/blocks.h"

#define POLL_MS 20

enum { OPTION_LIST, OPTION_LIFT };

const struct program_option cmd_block_options[] = {
    [OPTION_LIST] = {"list", 0, NULL, "list the blocks and their time left"},
    [OPTION_LIFT] = {"lift", 0, "CLIENT", "end the block of CLIENT now"},
    {0},
};

static int
list_blocks(struct cli *cli)
{
	static const struct output_column columns[] = {
	    {"CLIENT", "client"}, {"LEFT_MS", "left_ms"}, {0}};
	struct client_answer answer;
	struct output_table t;
	json_t *result, *row;
	size_t i;

	if (cli_call(cli, "clients.blocks", NULL, CLIENT_READ, &answer) !=
	    WIRE_OK) {
		mp_buf_release(&answer.result);
		return wire_status_info(answer.status)->exit;
	}
	result = output_json(
	    mp_span(answer.result.data, answer.result.len), cli->encoding);
	output_begin(&t, cli->format, columns);
	json_array_foreach(json_object_get(result, "blocks"), i, row)
	    output_record(&t, json_incref(row));
	output_end(&t);
	json_decref(result);
	mp_buf_release(&answer.result);
	return 0;
}

/* Return a server that responds, but lacks this revision of the blocks. */
static const struct member_answer_row *
find_late_server(const struct member_answers *s, uint64_t rev)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL &&
		    jsontext_u64(s->rows[i].status, "rev") < rev)
			return &s->rows[i];
	return NULL;
}

static void
name_unchecked_servers(const struct cli *cli, const struct member_answers *s)
{
	if (!s->members_known)
		cli_warn(cli, "the change is stored, but not all servers were "
			      "checked, because no leader responds");
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status == NULL)
			cli_warn(cli,
			    "the change is stored, but server %llu was not "
			    "checked: %s",
			    (unsigned long long)s->rows[i].id,
			    s->rows[i].error.message);
}

/* Wait until each server that responds follows the change.  Name the others. */
static int
await_servers(struct cli *cli, uint64_t rev)
{
	const struct member_answer_row *late;
	struct member_answers s = {0};
	struct wire_error e = {0};
	int status = -1;

	cli_restart_timeout(cli);
	while (status < 0) {
		if (query_members(cli, "clients.blocks", &s, &e) != WIRE_OK) {
			status = cli_fail(cli, WIRE_UNKNOWN,
			    "the change is stored, but no server was checked: "
			    "%s",
			    e.message);
		} else if ((late = find_late_server(&s, rev)) == NULL) {
			name_unchecked_servers(cli, &s);
			status = 0;
		} else if (cli_left_ms(cli) <= cli_limit_ms(cli) / 2) {
			status = cli_fail(cli, WIRE_TIMEOUT,
			    "the change is stored, but server %llu has not "
			    "applied it yet: see 'raftctl doctor'",
			    (unsigned long long)late->id);
		} else {
			cli_sleep(POLL_MS);
		}
		member_answers_release(&s);
		s = (struct member_answers){0};
	}
	return status;
}

/* Block a client, or lift its block if `ms` is 0. */
static int
change_block(struct cli *cli, const char *operand, uint64_t ms)
{
	char client[BLOCK_CLIENT_MAX];
	struct client_answer answer;
	struct mp_buf params;
	struct mp_span result;
	json_t *outcome;
	int status;

	if (!block_spell_client(mp_span(operand, strlen(operand)), client))
		return cli_usage(cli,
		    "invalid client '%.80s': use " BLOCK_CLIENT_FORMS, operand);
	mp_buf_init(&params);
	mp_put_array(&params, 3);
	mp_put_str(&params, client);
	mp_put_u64(&params, ms);
	cli_put_write_options(&params, 0, NULL);
	(void)cli_write(cli, "clients.block", &params, NULL, &answer);
	status = wire_status_info(answer.status)->exit;
	if (status == 0) {
		result = mp_span(answer.result.data, answer.result.len);
		outcome = output_json(result, cli->encoding);
		status = await_servers(cli, jsontext_u64(outcome, "rev"));
		json_decref(outcome);
		if (status == 0 && cli_wants_record(cli))
			cli_print_outcome(cli, result);
	}
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

int
cmd_block(struct cli *cli, int argc, char **argv)
{
	const char *lifted = NULL;
	int option, options = 0;
	uint64_t ms;

	for (; (option = cli_next_option(cli, argc, argv)) >= 0; options++)
		if (option == OPTION_LIFT)
			lifted = optarg;
	if (option == CLI_EXIT)
		return cli->status;
	if (options > 1 || argc - optind != (options == 0 ? 2 : 0))
		return cli_usage(cli, "'block' takes a client and a time, or "
				      "--lift CLIENT, or --list");
	/* Blocks apply to all groups, and group 1 stores them. */
	cli->group = "1";
	if (options > 0)
		return lifted != NULL ? change_block(cli, lifted, 0)
				      : list_blocks(cli);
	if (units_duration_ms(argv[optind + 1], &ms) < 0 || ms == 0 ||
	    ms > BLOCK_MS_MAX)
		return cli_usage(cli,
		    "invalid time '%.40s': use a duration such as 10m, of at "
		    "most 30 days",
		    argv[optind + 1]);
	return change_block(cli, argv[optind], ms);
}
