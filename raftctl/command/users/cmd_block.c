/*
 * cmd_block.c - block: shut out a client for some time, lift its block, or list
 * the blocks.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/clients/query_clients.h"
#include "raftctl/command/users/await_servers.h"
#include "raftctl/command/users/commands.h"
#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/records/blocks.h"
#include "raftctl/lib/wire/user_load.h"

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

/* Return true if a server remembers a connection of the blocked client. */
static bool
is_seen(struct cli *cli, const struct member_answers *s,
    const struct blocks *block, bool asks_all_groups)
{
	struct clients_query q = {.wants_all_groups = asks_all_groups,
	    .users_max = LOAD_USERS_MAX,
	    .limit_ms = cli_limit_ms(cli)};
	bool is_found = false;
	json_t *row;
	size_t i;

	query_clients(cli, s, &q);
	json_array_foreach(q.users, i, row) is_found |=
	    blocks_find(block, json_member_text(row, "who"),
		json_member_text(row, "from")) != NULL;
	clients_query_release(&q);
	return is_found;
}

/* Warn if the client has never connected, as after a typing error. */
static bool
check_match(struct cli *cli, const struct member_answers *s, const char *client)
{
	struct blocks block = {.count = 1};

	memcpy(block.row[0].client, client, strlen(client) + 1);
	/* Only the result of `status` names its group. */
	for (unsigned i = 0; i < s->count; i++)
		(void)json_object_set_new(
		    s->rows[i].status, "group", json_integer(1));
	if (is_seen(cli, s, &block, false) || is_seen(cli, s, &block, true))
		return true;
	cli_warn(cli,
	    "the block is stored, but '%s' matches no connection so far: "
	    "compare it with 'raftctl clients --users'",
	    client);
	return false;
}

/*
 * Wait until each server that responds follows the change.  For a new block of
 * `client`, add "matched" to the outcome.
 */
static int
await_block(struct cli *cli, json_t *outcome, const char *client)
{
	const struct awaited_change change = {
	    "clients.blocks", "rev", jsontext_u64(outcome, "rev"), false};
	struct member_answers s;
	const int status = await_servers(cli, &change, &s);

	if (status == 0 && client != NULL)
		(void)json_object_set_new(outcome, "matched",
		    json_boolean(check_match(cli, &s, client)));
	member_answers_release(&s);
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
		outcome = cli_outcome_json(cli, result);
		status = await_block(cli, outcome, ms > 0 ? client : NULL);
		if (status == 0 && cli_wants_record(cli))
			cli_print_record(cli, json_incref(outcome), NULL);
		json_decref(outcome);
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
