/*
 * cmd_incr.c - incr: add to the number stored in a key.
 */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/keys/commands.h"

const struct program_option cmd_incr_options[] = {
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {0},
};
enum { REQUEST_ID, IF_LOCK };

/*
 * Read the options.  Return a negative number if the command should continue,
 * else the exit status.
 */
static int
parse_incr_options(struct cli *cli, int argc, char **argv,
    const char **request_id, struct cli_if_lock *if_lock)
{
	int option, status;

	*request_id = NULL;
	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		if (option == IF_LOCK) {
			status = cli_parse_if_lock(cli, optarg, if_lock);
		} else {
			*request_id = optarg;
			status = cli_check_request_id(cli, optarg);
		}
		if (status >= 0)
			return status;
	}
	return option == CLI_EXIT ? cli->status : -1;
}

static int
read_i64(const char *text, int64_t *n)
{
	char *end;

	if (text[0] == '\0' || strspn(text, "+-0123456789") != strlen(text))
		return -EINVAL;
	errno = 0;
	*n = strtoll(text, &end, 10);
	return errno != 0 || *end != '\0' ? -EINVAL : 0;
}

static int
print_incr(struct cli *cli, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw), value;
	struct mp_map m;
	bool succeeded = true;
	int64_t number;
	char line[32];

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_get(&m, "value", &value) < 0 || mp_read_i64(&value, &number) < 0)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the response contains no number");
	if (cli_wants_record(cli)) {
		cli_print_outcome(cli, raw);
		return succeeded ? 0 : 1;
	}
	if (!succeeded) {
		fprintf(stderr, "raftctl: the number was not changed: the lock "
				"given with --if-lock is no longer held\n");
		return 1;
	}
	(void)snprintf(line, sizeof(line), "%lld\n", (long long)number);
	output_bytes(line, strlen(line));
	return 0;
}

int
cmd_incr(struct cli *cli, int argc, char **argv)
{
	struct client_answer answer;
	struct mp_buf params;
	const char *id;
	struct cli_if_lock if_lock = {0};
	int64_t by = 1;
	int status = parse_incr_options(cli, argc, argv, &id, &if_lock);

	if (status >= 0)
		return status;
	argc -= optind;
	argv += optind;
	if (argc < 1 || argc > 2)
		return cli_usage(
		    cli, "'incr' takes a key and at most one number");
	if (argc == 2 && read_i64(argv[1], &by) < 0)
		return cli_usage(cli, "'%s' is not a number", argv[1]);
	mp_buf_init(&params);
	mp_put_array(&params, 3);
	mp_put_bin(&params, argv[0], strlen(argv[0]));
	mp_put_i64(&params, by);
	cli_put_write_options(
	    &params, if_lock.name != NULL ? CLI_IF_LOCK_PAIRS : 0, id);
	cli_put_if_lock(&params, &if_lock);
	if (cli_write(cli, "incr", &params, id, &answer) == WIRE_OK)
		status = print_incr(
		    cli, mp_span(answer.result.data, answer.result.len));
	else
		status = wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}
