/*
 * cmd_clients.c - clients: list connections or users, or close a connection.
 */
#include <getopt.h>
#include <string.h>

#include "raftctl/command/clients/print_clients.h"
#include "raftctl/command/clients/query_clients.h"
#include "raftctl/command/clients/rank_clients.h"
#include "raftctl/command/inspect/commands.h"

const struct program_option cmd_clients_options[] = {
    {"close", 0, "CLIENT", "disconnect CLIENT; the client can reconnect"},
    {"all", 'a', NULL, "show the load of all servers, groups and gateways"},
    {"users", 0, NULL, "like --all, but add up each name and address"},
    {0},
};
enum { CLOSE, ALL, USERS };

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

/* Append a page to `list`, or all clients if `after` is NULL. */
static enum wire_status
read_clients(
    struct cli *cli, const char *after, json_t *list, struct client_answer *a)
{
	struct mp_buf b = {0};
	json_t *page;

	clients_put_params(&b, after);
	if (after != NULL)
		cli_restart_timeout(cli);
	if (cli_try_call(cli, "clients", &b, CLIENT_READ, UINT32_MAX, a) ==
	    WIRE_OK) {
		page = output_json(
		    mp_span(a->result.data, a->result.len), cli->encoding);
		(void)json_array_extend(list, page);
		json_decref(page);
	}
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

static void
read_pages(struct cli *cli, json_t *list, struct client_answer *a)
{
	const char *after = "", *last;
	json_t *row;

	while (read_clients(cli, after, list, a) == WIRE_OK) {
		row = json_array_get(list, json_array_size(list) - 1);
		last = json_string_value(json_object_get(row, "client"));
		if (last == NULL || strcmp(last, after) == 0)
			return;
		after = last;
	}
}

static int
list_clients(struct cli *cli)
{
	json_t *list = json_array(), *row;
	struct client_answer answer;
	struct output_table t;
	size_t i;

	/* Use pages only if necessary, because they need more requests. */
	if (read_clients(cli, NULL, list, &answer) == WIRE_TOO_LARGE)
		read_pages(cli, list, &answer);
	if (answer.status != WIRE_OK) {
		json_decref(list);
		cli_error(cli, &answer.error);
		return wire_status_info(answer.status)->exit;
	}
	output_begin(&t, cli->format, columns);
	json_array_foreach(list, i, row) output_record(&t, json_incref(row));
	output_end(&t);
	json_decref(list);
	return 0;
}

static int
list_cluster(struct cli *cli, bool by_user)
{
	struct clients_query q = {.wants_connections = !by_user,
	    .wants_all_groups = cli->group == NULL,
	    .users_max = LOAD_USERS_MAX,
	    .limit_ms = cli_limit_ms(cli)};
	struct member_answers servers;
	json_t *rows, *omission;
	struct wire_error e;
	int status = 0;
	size_t i;

	if (query_members(cli, "status", &servers, &e) != WIRE_OK) {
		member_answers_release(&servers);
		return cli_error(cli, &e);
	}
	query_clients(cli, &servers, &q);
	rows = by_user ? rank_users(q.users)
		       : rank_connections(q.connections, q.users);
	if (by_user)
		print_users(cli->format, rows, SIZE_MAX);
	else
		print_connections(cli->format, rows);
	(void)output_flush();
	json_array_foreach(q.omissions, i, omission)
	{
		cli_warn(cli, "not checked: %s", json_string_value(omission));
		status = 1;
	}
	if (!q.has_answer && q.is_denied)
		status = wire_status_info(WIRE_DENIED)->exit;
	json_decref(rows);
	clients_query_release(&q);
	member_answers_release(&servers);
	return status;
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
	bool all = false, by_user = false;
	int option;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		if (option == CLOSE)
			client = optarg;
		all |= option == ALL;
		by_user |= option == USERS;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli, "'clients' takes no operands");
	if (client != NULL && (all || by_user))
		return cli_usage(cli,
		    "--close concerns one server: select it with -s and -g, "
		    "instead of --all or --users");
	if (all || by_user)
		return list_cluster(cli, by_user);
	cli->is_about_server = true;
	return client != NULL ? close_client(cli, client) : list_clients(cli);
}
