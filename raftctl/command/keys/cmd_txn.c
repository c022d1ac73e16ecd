/*
 * cmd_txn.c - txn: run an atomic transaction.
 */
#include <errno.h>
#include <getopt.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/program/input/json_input.h"

const struct program_option cmd_txn_options[] = {
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};

/* Return true if a branch of the transaction puts or deletes. */
static bool
has_write(const json_t *txn)
{
	static const char *const branches[] = {"then", "else"};
	const json_t *op;
	size_t at;

	for (size_t i = 0; txn != NULL && i < 2; i++)
		json_array_foreach(json_object_get(txn, branches[i]), at,
		    op) if (json_object_get(op, "put") != NULL ||
			    json_object_get(op, "del") != NULL ||
			    has_write(json_object_get(op, "txn"))) return true;
	return false;
}

static int
read_txn(struct cli *cli, const char *name, struct mp_buf *b, bool *writes)
{
	json_t *j;
	int status = cli_read_json(
		cli, name, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &j),
	    r;

	if (status >= 0)
		return status;
	r = json_is_object(j) ? json_input_put(b, j) : -EINVAL;
	*writes = r == 0 && has_write(j);
	json_decref(j);
	if (r < 0)
		return cli_fail(cli, WIRE_DATA, "'%.100s': %s", name,
		    r == -ENOMEM  ? "out of memory"
		    : r == -E2BIG ? "the object is nested too deeply"
				  : "a transaction must be an object with "
				    "'if', 'then' and 'else'; numbers must be "
				    "whole, and base64 valid");
	return -1;
}

static int
print_txn(struct cli *cli, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;
	bool succeeded;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response does not contain the outcome of 'txn'");
	cli_print_record(cli, cli_txn_json(cli, raw), cli_txn_columns);
	return succeeded ? 0 : 1;
}

static enum wire_status
send_txn(struct cli *cli, const struct mp_buf *params, const char *id,
    bool writes, struct client_answer *a)
{
	if (writes || id != NULL)
		return cli_write(cli, "txn", params, id, a);
	if (cli_try_call(cli, "txn.read", params, CLIENT_READ, UINT32_MAX, a) ==
	    WIRE_OK)
		return WIRE_OK;
	if (a->status != WIRE_DENIED && a->status != WIRE_METHOD &&
	    a->error.reason != WIRE_REASON_UNKNOWN) {
		(void)cli_error(cli, &a->error);
		return a->status;
	}
	/* The server may run the previous release, which lacks the method. */
	mp_buf_release(&a->result);
	return cli_write(cli, "txn", params, NULL, a);
}

int
cmd_txn(struct cli *cli, int argc, char **argv)
{
	struct client_answer answer;
	struct mp_buf params;
	const char *id = NULL;
	bool writes = true;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		id = optarg;
		status = cli_check_request_id(cli, optarg);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'txn' takes at most one file");
	mp_buf_init(&params);
	mp_put_array(&params, 2);
	status =
	    read_txn(cli, argc > optind ? argv[optind] : "-", &params, &writes);
	if (status < 0) {
		cli_put_write_options(&params, 0, id);
		if (send_txn(cli, &params, id, writes, &answer) == WIRE_OK)
			status = print_txn(cli,
			    mp_span(answer.result.data, answer.result.len));
		else
			status = wire_status_info(answer.status)->exit;
		mp_buf_release(&answer.result);
	}
	mp_buf_release(&params);
	return status;
}
