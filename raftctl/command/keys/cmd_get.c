/*
 * cmd_get.c - get: print the value of a key, or the values below a prefix.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_get_options[] = {
    {"read", 0, "MODE", "consistency: linearizable (default), lease, stale"},
    {"max-stale", 0, "TIME", "accept data that is out of date by at most TIME"},
    {"rev", 0, "[=N]", "also print metadata; with N, read at revision N"},
    {"prefix", 0, NULL, "print all keys and values below PREFIX"},
    {"values", 0, NULL, "with --prefix, print only the values"},
    {"null", '0', NULL, "with --prefix, end keys and values with NUL"},
    {0},
};
enum { GET_READ, GET_MAX_STALE, GET_REV, GET_PREFIX, GET_VALUES, GET_NULL };

struct get_args {
	struct cli_read read;
	bool show_record, prefix, values, null;
	uint64_t rev; /* 0: current revision */
};

static int
parse_get_option(struct cli *cli, int option, struct get_args *a)
{
	switch (option) {
	case GET_READ:
		return cli_set_read_mode(cli, &a->read, optarg);
	case GET_MAX_STALE:
		return cli_set_max_stale(cli, &a->read, optarg);
	case GET_REV:
		a->show_record = true;
		if (optarg != NULL &&
		    (units_u64(optarg, &a->rev) < 0 || a->rev == 0))
			return cli_usage(cli, "'%s' is not a revision", optarg);
		break;
	case GET_PREFIX:
		a->prefix = true;
		break;
	case GET_VALUES:
		a->values = true;
		break;
	case GET_NULL:
		a->null = true;
		break;
	}
	return -1;
}

static bool
ends_with_newline(struct mp_span value)
{
	return value.len > 0 && value.p[value.len - 1] == '\n';
}

/* ---- one key ----------------------------------------------------------- */

static void
put_get_params(struct mp_buf *b, const char *key, const struct get_args *a)
{
	bool state = cli_reads_stale(&a->read);

	mp_put_array(b, 2);
	mp_put_bin(b, key, strlen(key));
	mp_put_map(b, cli_read_count(&a->read) + (a->rev != 0) + state);
	cli_put_read(b, &a->read);
	if (state)
		mp_put_kv_bool(b, "state", true);
	if (a->rev != 0)
		mp_put_kv_u64(b, "rev", a->rev);
}

/*
 * Parse the response to a stale read.  Set *raw to the record, and *rev to the
 * store's revision.
 */
static int
read_stale_record(struct cli *cli, struct mp_span *raw, uint64_t *rev)
{
	struct mp_cur c = mp_cur_span(*raw), record;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", rev) < 0 ||
	    mp_get(&m, "record", &record) < 0 || mp_read_raw(&record, raw) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response does not contain the revision of the store");
	return -1;
}

/* Print the response to `get`: the value or the record. */
static int
print_get(struct cli *cli, const struct get_args *a, const char *key,
    struct mp_span raw)
{
	bool state = cli_reads_stale(&a->read);
	uint64_t rev = 0;
	struct mp_cur c;
	struct mp_span value;
	struct mp_map m;
	json_t *j;
	int status = state ? read_stale_record(cli, &raw, &rev) : -1;

	if (status >= 0)
		return status;
	c = mp_cur_span(raw);
	if (mp_peek(&c) == MP_NIL && state && cli->format == OUTPUT_JSON)
		return cli_fail(cli, WIRE_ABSENT,
		    "no such key '%s' at revision %llu", key,
		    (unsigned long long)rev);
	if (mp_peek(&c) == MP_NIL) {
		/* In text output, print no error message, because the exit
		 * status already says that the key is missing. */
		if (cli->format == OUTPUT_JSON)
			return cli_fail(
			    cli, WIRE_ABSENT, "no such key '%s'", key);
		return 1;
	}
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return cli_fail(
		    cli, WIRE_PROTOCOL_ERROR, "malformed response to 'get'");
	if (!cli_wants_record(cli) && !a->show_record) {
		output_bytes(value.p, value.len);
		/* Start the shell's prompt on a new line. */
		if (cli->format != OUTPUT_RAW && !ends_with_newline(value) &&
		    isatty(STDOUT_FILENO))
			output_bytes("\n", 1);
		return 0;
	}
	j = cli_record_json(cli, raw);
	if (state)
		(void)json_object_set_new(
		    j, "rev", json_integer((json_int_t)rev));
	cli_print_record(cli, j, cli_record_columns);
	return 0;
}

/* ---- all keys with a prefix -------------------------------------------- */

struct listing {
	const struct get_args *args;
	struct output_table table;
	bool any;
};

static int
print_pair_cb(
    struct cli *cli, struct mp_span raw, struct mp_span key, void *ctx)
{
	struct listing *l = ctx;
	const struct get_args *a = l->args;
	struct mp_cur c = mp_cur_span(raw);
	struct mp_span value;
	struct mp_map m;

	l->any = true;
	if (cli_wants_record(cli) ||
	    (a->show_record && !a->values && !a->null)) {
		cli_add_record(cli, &l->table, raw);
		return output_ok() ? -1 : 0;
	}
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return pages_fail(cli);
	if (!a->values) {
		output_bytes(key.p, key.len);
		output_bytes(a->null ? "" : "\t", 1);
	}
	output_bytes(value.p, value.len);
	if (a->null || !ends_with_newline(value))
		output_bytes(a->null ? "" : "\n", 1);
	return output_ok() ? -1 : 0;
}

static int
get_prefix(struct cli *cli, const struct get_args *a, const char *prefix)
{
	struct listing l = {.args = a};
	struct pages p;
	int status;

	pages_init(&p, prefix);
	p.read = a->read;
	p.rev = a->rev;
	output_read_ahead();
	output_begin(&l.table, cli->format, cli_record_columns);
	status = pages_each(cli, &p, print_pair_cb, &l);
	output_end(&l.table);
	pages_release(&p);
	if (status >= 0)
		return status;
	if (!l.any && cli->format == OUTPUT_JSON)
		return cli_fail(
		    cli, WIRE_ABSENT, "no key begins with '%s'", prefix);
	return l.any ? 0 : 1;
}

/* ---- the command ------------------------------------------------------- */

int
cmd_get(struct cli *cli, int argc, char **argv)
{
	struct get_args a = {0};
	struct client_answer answer;
	struct mp_buf params;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_get_option(cli, option, &a);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	/* The number is the last operand in `get KEY --rev 2`. */
	if (argc - optind == 2 && a.show_record && a.rev == 0)
		for (int i = optind; i < argc; i++)
			if (units_u64(argv[i], &a.rev) == 0)
				return cli_usage(cli,
				    "--rev requires '=' before the revision: "
				    "use --rev=%s",
				    argv[i]);
	if (argc - optind != 1)
		return cli_usage(cli, a.prefix
					  ? "'get --prefix' takes one prefix"
					  : "'get' takes one key");
	if ((a.values || a.null) && !a.prefix)
		return cli_usage(cli, "--values and --null require --prefix");
	status = cli_check_read(cli, &a.read);
	if (status >= 0)
		return status;
	if (a.prefix)
		return get_prefix(cli, &a, argv[optind]);
	mp_buf_init(&params);
	put_get_params(&params, argv[optind], &a);
	if (cli_call(cli, "get", &params, CLIENT_READ, &answer) == WIRE_OK)
		status = print_get(cli, &a, argv[optind],
		    mp_span(answer.result.data, answer.result.len));
	else
		status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}
