/*
 * cmd_put.c - put: set a key.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/use_agent.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/temporary_key.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_put_options[] = {
    {"if-absent", 0, NULL, "store only if the key does not exist"},
    {"if-rev", 0, "N", "store only if KEY has revision N (0: no such key)"},
    {"if-value", 0, "OLD", "store only if the current value is OLD"},
    {"if-changed", 0, NULL, "create no new revision if the value is unchanged"},
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {"append", 0, NULL, "append to the existing value"},
    {"ttl", 0, "TIME", "delete the key after this time"},
    {"lease", 0, "ID", "delete the key when this lease expires"},
    {"raw-value", 0, NULL, "treat '-' and '@FILE' as text, not as files"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};
enum {
	IF_ABSENT,
	IF_REV,
	IF_VALUE,
	IF_CHANGED,
	IF_LOCK,
	APPEND,
	TTL,
	LEASE,
	RAW_VALUE,
	REQUEST_ID
};

struct put_args {
	bool if_absent, if_changed, append, raw_value, has_rev, has_lease;
	uint64_t if_rev, ttl_ms, lease;
	struct cli_if_lock if_lock;
	const char *if_value;
	const char *key, *value;
	const char *request_id;
};

static int
parse_put_option(struct cli *cli, int option, struct put_args *a)
{
	switch (option) {
	case IF_ABSENT:
		a->if_absent = true;
		break;
	case IF_REV:
		if (units_u64(optarg, &a->if_rev) < 0)
			return cli_usage(cli,
			    "--if-rev must be a revision, not '%s'", optarg);
		a->has_rev = true;
		break;
	case IF_VALUE:
		a->if_value = optarg;
		break;
	case IF_CHANGED:
		a->if_changed = true;
		break;
	case IF_LOCK:
		return cli_parse_if_lock(cli, optarg, &a->if_lock);
	case APPEND:
		a->append = true;
		break;
	case TTL:
		if (units_duration_ms(optarg, &a->ttl_ms) < 0 || a->ttl_ms == 0)
			return cli_usage(cli,
			    "--ttl must be a time such as 250ms, 5s or 2m, not "
			    "'%s'",
			    optarg);
		break;
	case LEASE:
		if (units_u64(optarg, &a->lease) < 0)
			return cli_usage(cli,
			    "--lease must be the ID of a lease, not '%s'",
			    optarg);
		a->has_lease = true;
		break;
	case RAW_VALUE:
		a->raw_value = true;
		break;
	case REQUEST_ID:
		a->request_id = optarg;
		return cli_check_request_id(cli, optarg);
	}
	return -1;
}

static void
put_put_params(struct cli *cli, struct mp_buf *b, const struct put_args *a,
    const struct cli_bytes *value, const struct cli_bytes *if_value)
{
	bool prev = cli_wants_record(cli);
	uint32_t count = (uint32_t)a->if_absent + a->if_changed + a->append +
			 a->has_rev + (a->if_value != NULL) + prev +
			 (a->ttl_ms != 0) + a->has_lease +
			 (a->if_lock.name != NULL ? CLI_IF_LOCK_PAIRS : 0);

	mp_put_array(b, 3);
	mp_put_bin(b, a->key, strlen(a->key));
	mp_put_bin(b, value->p, value->len);
	cli_put_write_options(b, count, a->request_id);
	if (a->if_absent)
		mp_put_kv_bool(b, "if_absent", true);
	if (a->if_changed)
		mp_put_kv_bool(b, "if_changed", true);
	if (a->append)
		mp_put_kv_bool(b, "append", true);
	if (a->has_rev)
		mp_put_kv_u64(b, "if_rev", a->if_rev);
	if (a->if_value != NULL)
		mp_put_kv_bin(b, "if_value", if_value->p, if_value->len);
	if (a->ttl_ms != 0)
		mp_put_kv_u64(b, "ttl", a->ttl_ms);
	if (a->has_lease)
		mp_put_kv_u64(b, "lease", a->lease);
	cli_put_if_lock(b, &a->if_lock);
	if (prev)
		mp_put_kv_bool(b, "prev", true);
}

/* Print why a conditional put did not store the key. */
static void
print_not_put(const struct put_args *a, const struct mp_map *m)
{
	struct mp_cur c;
	struct mp_map prev;
	uint64_t rev = 0;

	if (a->if_lock.name != NULL && !a->if_absent && !a->has_rev &&
	    a->if_value == NULL) {
		output_message("key '%s' was not stored: the lock given with "
			       "--if-lock is no longer held",
		    a->key);
		return;
	}
	if (mp_get(m, "prev", &c) == 0 && mp_read_mapping(&c, &prev) == 0 &&
	    mp_get_u64(&prev, "mod_rev", &rev) == 0)
		output_message("key '%s' was not stored: it exists at revision "
			       "%llu%s%s",
		    a->key, (unsigned long long)rev,
		    a->if_value == NULL || a->has_rev ? ""
						      : ", with another value",
		    a->if_lock.name == NULL ? ""
					    : ", or the lock given with "
					      "--if-lock is no longer held");
	else
		output_message("key '%s' was not stored: it does not exist%s",
		    a->key,
		    a->if_lock.name == NULL ? ""
					    : ", or the lock given with "
					      "--if-lock is no longer held");
}

static int
print_put(struct cli *cli, const struct put_args *a, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;
	bool succeeded;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response does not contain the outcome of 'put'");
	if (cli_wants_record(cli))
		cli_print_outcome(cli, raw);
	else if (!succeeded)
		print_not_put(a, &m);
	return succeeded ? 0 : 1;
}

/* Send the put and print the result. */
static int
put_value(struct cli *cli, const struct put_args *a,
    const struct cli_bytes *value, const struct cli_bytes *if_value)
{
	struct client_answer answer;
	struct mp_buf params;
	int status;

	mp_buf_init(&params);
	put_put_params(cli, &params, a, value, if_value);
	if (cli_write(cli, "put", &params, a->request_id, &answer) == WIRE_OK)
		status = print_put(
		    cli, a, mp_span(answer.result.data, answer.result.len));
	else
		status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

/*
 * Check the options of `put KEY VALUE -- COMMAND...`.  Most --if-* options are
 * refused, because raftctl may have to store the key several times.  Return a
 * negative number if the options are valid, else the exit status.
 */
static int
check_temporary_args(struct cli *cli, const struct put_args *a)
{
	if (a->has_rev || a->if_value != NULL || a->if_changed || a->append ||
	    a->has_lease || a->if_lock.name != NULL || a->request_id != NULL)
		return cli_usage(cli, "'put -- COMMAND' accepts only "
				      "--if-absent, --ttl and --raw-value");
	if (a->ttl_ms != 0 &&
	    (a->ttl_ms < KEY_TTL_MS_MIN || a->ttl_ms > KEY_TTL_MS_MAX))
		return cli_usage(cli,
		    "--ttl must be between 100ms and 24h for 'put -- COMMAND'");
	return -1;
}

static int
run_with_key(struct cli *cli, const struct put_args *a,
    const struct cli_bytes *value, char **command)
{
	const struct temporary_key_options o = {.key = a->key,
	    .value = mp_span(value->p, value->len),
	    .if_absent = a->if_absent,
	    .ttl_ms = a->ttl_ms != 0 ? a->ttl_ms : KEY_TTL_MS_DEFAULT,
	    .command = command};

	return run_with_temporary_key(cli, &o);
}

int
cmd_put(struct cli *cli, int argc, char **argv)
{
	struct put_args a = {0};
	struct cli_bytes value = {0}, if_value = {0};
	char **command = NULL;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_put_option(cli, option, &a);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 2 && strcmp(argv[optind + 2], "--") == 0) {
		command = argv + optind + 3;
		if (command[0] == NULL)
			return cli_usage(cli, "no command after '--'");
		status = check_temporary_args(cli, &a);
		if (status >= 0)
			return status;
		agent_decline();
	} else if (argc - optind != 2)
		return cli_usage(cli, "'put' takes a key and a value");
	if (a.ttl_ms != 0 && a.has_lease)
		return cli_usage(cli, "--ttl cannot be combined with --lease");
	a.key = argv[optind];
	a.value = argv[optind + 1];
	status = cli_read_value(cli, a.value, a.raw_value, &value);
	if (status < 0 && a.if_value != NULL)
		status =
		    cli_read_value(cli, a.if_value, a.raw_value, &if_value);
	if (status < 0)
		status = command != NULL
			     ? run_with_key(cli, &a, &value, command)
			     : put_value(cli, &a, &value, &if_value);
	free(value.owned);
	free(if_value.owned);
	return status;
}
