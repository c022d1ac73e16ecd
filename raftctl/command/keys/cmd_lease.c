/*
 * cmd_lease.c - lease: manage leases.  A lease and its keys expire unless the
 * lease is renewed.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_lease_options[] = {
    {"id", 0, "N", "with 'grant', use N as the ID of the new lease"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};
enum { CHOSEN_ID, REQUEST_ID };

static const struct output_column columns[] = {
    {"LEASE", "lease"},
    {"TTL_MS", "ttl_ms"},
    {"REMAINING_MS", "remaining_ms"},
    {"KEYS", "keys"},
    {0},
};

struct lease_args {
	const char *verb;
	const char *operand; /* operand of the subcommand, or NULL */
	const char *request_id;
	uint64_t chosen; /* ID from --id, or 0 to let the server choose */
};

/* ---- writes ----------------------------------------------------------- */

static int
print_lease_write(
    struct cli *cli, const struct lease_args *a, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;
	uint64_t id;
	char line[32];

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "lease", &id) < 0)
		return cli_fail(
		    cli, WIRE_PROTOCOL_ERROR, "the response contains no lease");
	if (cli_wants_record(cli)) {
		cli_print_record(cli, cli_record_json(cli, raw), NULL);
	} else if (strcmp(a->verb, "grant") == 0) {
		(void)snprintf(
		    line, sizeof(line), "%llu\n", (unsigned long long)id);
		output_bytes(line, strlen(line));
	}
	return 0;
}

static int
write_lease(struct cli *cli, const struct lease_args *a, const char *method,
    uint64_t number)
{
	struct client_answer answer;
	struct mp_buf params;
	int status;

	mp_buf_init(&params);
	mp_put_array(&params, 2);
	mp_put_u64(&params, number);
	cli_put_write_options(&params, a->chosen != 0, a->request_id);
	if (a->chosen != 0)
		mp_put_kv_u64(&params, "lease", a->chosen);
	if (cli_write(cli, method, &params, a->request_id, &answer) == WIRE_OK)
		status = print_lease_write(
		    cli, a, mp_span(answer.result.data, answer.result.len));
	else
		status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

static int
lease_grant(struct cli *cli, const struct lease_args *a)
{
	uint64_t ttl_ms;

	if (a->operand == NULL || units_duration_ms(a->operand, &ttl_ms) < 0 ||
	    ttl_ms == 0)
		return cli_usage(cli,
		    "'lease grant' requires a time such as 250ms, 5s or 2m");
	return write_lease(cli, a, "lease.grant", ttl_ms);
}

/*
 * Read the lease ID.  Return a negative number if the command should continue,
 * else the exit status.
 */
static int
read_lease_id(struct cli *cli, const struct lease_args *a, uint64_t *id)
{
	if (a->operand == NULL || units_u64(a->operand, id) < 0)
		return cli_usage(
		    cli, "'lease %s' requires the ID of a lease", a->verb);
	return -1;
}

static int
lease_renew(struct cli *cli, const struct lease_args *a)
{
	uint64_t id;
	int status = read_lease_id(cli, a, &id);

	return status < 0 ? write_lease(cli, a, "lease.renew", id) : status;
}

static int
lease_revoke(struct cli *cli, const struct lease_args *a)
{
	uint64_t id;
	int status = read_lease_id(cli, a, &id);

	return status < 0 ? write_lease(cli, a, "lease.revoke", id) : status;
}

/* ---- reads ------------------------------------------------------------ */

static int
lease_show(struct cli *cli, const struct lease_args *a)
{
	struct client_answer answer;
	struct mp_buf params;
	uint64_t id;
	int status = read_lease_id(cli, a, &id);

	if (status >= 0)
		return status;
	mp_buf_init(&params);
	mp_put_array(&params, 2);
	mp_put_u64(&params, id);
	mp_put_map(&params, 0);
	if (cli_call(cli, "lease.show", &params, CLIENT_READ, &answer) ==
	    WIRE_OK)
		cli_print_record(cli,
		    cli_record_json(
			cli, mp_span(answer.result.data, answer.result.len)),
		    columns);
	status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

/*
 * Print the leases of a page, and set *id to the ID of the last lease.  Return
 * a negative number if the command should continue, else the exit status.
 */
static int
print_lease_page(struct cli *cli, struct output_table *t, struct mp_span raw,
    uint64_t *id, bool *more)
{
	struct mp_cur c = mp_cur_span(raw), leases, one;
	struct mp_map m, lease;
	struct mp_span item;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_bool(&m, "more", more) < 0 ||
	    mp_get(&m, "leases", &leases) < 0 ||
	    mp_read_array(&leases, &count) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response contains no list of leases");
	while (count-- > 0 && mp_read_raw(&leases, &item) == 0) {
		one = mp_cur_span(item);
		if (mp_read_mapping(&one, &lease) < 0 ||
		    mp_get_u64(&lease, "lease", id) < 0)
			return cli_fail(cli, WIRE_PROTOCOL_ERROR,
			    "the response contains an invalid lease");
		cli_add_record(cli, t, item);
	}
	return -1;
}

static int
lease_ls(struct cli *cli, const struct lease_args *a)
{
	struct client_answer answer;
	struct output_table t;
	struct mp_buf params;
	uint64_t id = 0;
	bool more = true;
	int status = -1;

	if (a->operand != NULL)
		return cli_usage(cli, "'lease ls' takes no operands");
	output_read_ahead();
	output_begin(&t, cli->format, columns);
	while (status < 0 && more && output_ok()) {
		mp_buf_init(&params);
		mp_put_array(&params, 2);
		mp_put_u64(&params, id);
		mp_put_map(&params, 0);
		cli_restart_timeout(cli);
		if (cli_call(cli, "lease.list", &params, CLIENT_READ,
			&answer) == WIRE_OK)
			status = print_lease_page(cli, &t,
			    mp_span(answer.result.data, answer.result.len), &id,
			    &more);
		else
			status = wire_status_info(answer.status)->exit;
		mp_buf_release(&params);
		mp_buf_release(&answer.result);
	}
	output_end(&t);
	return status < 0 ? 0 : status;
}

/* ---- the command ------------------------------------------------------ */

static const struct verb {
	const char *name;
	int (*run)(struct cli *, const struct lease_args *);
} verbs[] = {
    {"grant", lease_grant},
    {"ls", lease_ls},
    {"show", lease_show},
    {"renew", lease_renew},
    {"revoke", lease_revoke},
};

/* Read options, which may come before or after the subcommand. */
static int
parse_lease_options(
    struct cli *cli, int argc, char **argv, struct lease_args *a)
{
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		if (option == CHOSEN_ID) {
			if (units_u64(optarg, &a->chosen) < 0 || a->chosen == 0)
				return cli_usage(cli,
				    "--id must be a positive number, not '%s'",
				    optarg);
			continue;
		}
		a->request_id = optarg;
		status = cli_check_request_id(cli, optarg);
		if (status >= 0)
			return status;
	}
	return option == CLI_EXIT ? cli->status : -1;
}

int
cmd_lease(struct cli *cli, int argc, char **argv)
{
	struct lease_args a = {.verb = NULL};
	int status = parse_lease_options(cli, argc, argv, &a);

	if (status >= 0)
		return status;
	a.verb = cli_verb(&argc, &argv);
	if (a.verb == NULL)
		return cli_usage(cli, "'lease' requires a subcommand: grant, "
				      "ls, show, renew or revoke");
	status = parse_lease_options(cli, argc, argv, &a);
	if (status >= 0)
		return status;
	if (argc - optind > 1)
		return cli_usage(
		    cli, "'lease %s' takes at most one operand", a.verb);
	if (a.chosen != 0 && strcmp(a.verb, "grant") != 0)
		return cli_usage(cli, "--id is only for 'lease grant'");
	a.operand = argc > optind ? argv[optind] : NULL;
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (strcmp(a.verb, verbs[i].name) == 0)
			return verbs[i].run(cli, &a);
	return cli_usage(cli,
	    "'lease' has no subcommand '%s': use grant, ls, show, renew or "
	    "revoke",
	    a.verb);
}
