/*
 * cmd_clients.c - clients: list the connections of a server, or close one.
 */
#include <getopt.h>

#include "raftctl/command/inspect/commands.h"

const struct program_option cmd_clients_options[] = {
    {"close", 0, "CLIENT", "disconnect CLIENT; the client can reconnect"},
    {0},
};

static const struct output_column columns[] = {
    {"CLIENT", "client"},
    {"WHO", "who"},
    {"FROM", "from"},
    {"AGE_MS", "age_ms"},
    {"REQUESTS", "requests"},
    {"OPEN", "open"},
    {"UNREAD", "unread_bytes"},
    {0},
};

static int
list_clients(struct cli *cli)
{
	struct client_answer answer;
	struct output_table t;
	json_t *list, *row;
	size_t i;

	if (cli_call(cli, "clients", NULL, CLIENT_READ, &answer) != WIRE_OK)
		return wire_status_info(answer.status)->exit;
	list = output_json(
	    mp_span(answer.result.data, answer.result.len), cli->encoding);
	mp_buf_release(&answer.result);
	output_begin(&t, cli->format, columns);
	json_array_foreach(list, i, row) output_record(&t, json_incref(row));
	output_end(&t);
	json_decref(list);
	return 0;
}

static int
close_client(struct cli *cli, const char *client)
{
	struct client_answer answer;
	struct mp_buf params;

	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_str(&params, client);
	(void)cli_call(cli, "clients.close", &params, CLIENT_READ, &answer);
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return wire_status_info(answer.status)->exit;
}

int
cmd_clients(struct cli *cli, int argc, char **argv)
{
	const char *client = NULL;
	int option;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		client = optarg;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli, "'clients' takes no operands");
	return client != NULL ? close_client(cli, client) : list_clients(cli);
}
