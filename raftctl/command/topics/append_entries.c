/*
 * append_entries.c - append entries to a topic.  The commands `append`, `ask`
 * and `job add` share this code.
 */
#include "raftctl/command/topics/append_entries.h"

#include <getopt.h>
#include <stdlib.h>
#include <unistd.h>

#include "raftctl/command/topics/append_state.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/route/kafka_topic.h"
#include "raftctl/command/topics/tail/stream_tail.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_append_options[] = {
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {"raw-value", 0, NULL, "take the value or the lines literally"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {"ttl", 0, "TIME", "delete the entries when they reach this age"},
    {"partition", 'p', "N",
	"write to partition N of a stream group; default 0"},
    {0},
};
/*
 * The `ask` command has the same options as `append`, except --partition and
 * --ttl.  The entries that `ask` writes are questions.  They must not expire,
 * because a replicated program reads all of them again after a restart.
 */
const struct program_option cmd_ask_options[] = {
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {"raw-value", 0, NULL, "treat '-' and '@FILE' as text, not as files"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};
enum {
	APPEND_IF_LOCK,
	APPEND_RAW_VALUE,
	APPEND_REQUEST_ID,
	APPEND_TTL,
	APPEND_PARTITION
};

static int
parse_append_option(struct cli *cli, int option, struct append *a)
{
	switch (option) {
	case APPEND_IF_LOCK:
		return cli_parse_if_lock(cli, optarg, &a->if_lock);
	case APPEND_TTL:
		if (units_duration_ms(optarg, &a->ttl_ms) < 0 || a->ttl_ms == 0)
			return cli_usage(cli,
			    "--ttl must be a time such as 250ms, 5s or 2m, not "
			    "'%s'",
			    optarg);
		break;
	case APPEND_RAW_VALUE:
		a->raw_value = true;
		break;
	case APPEND_PARTITION:
		a->has_partition = true;
		if (units_u64(optarg, &a->partition) < 0)
			return cli_usage(cli,
			    "--partition must be a number, not '%s'", optarg);
		break;
	case APPEND_REQUEST_ID:
		a->request_id = optarg;
		return cli_check_request_id(cli, optarg);
	}
	return -1;
}

/* Append a value, which is an operand, or the input if it is NULL. */
static int
append_values(struct append *a, const char *operand)
{
	struct cli *cli = a->cli;
	struct cli_bytes value = {0};
	int status, streams;

	if (operand == NULL && a->request_id != NULL)
		return cli_usage(cli,
		    "--request-id cannot be used when reading from standard "
		    "input: give the value or question as an operand");
	if (operand == NULL && isatty(STDIN_FILENO) == 1)
		return cli_usage(
		    cli, "no value given, and standard input is a terminal");
	status = check_append_group(cli, a->topic, a->partition);
	if (status >= 0)
		return status;
	streams = !a->asks && a->jobs == NULL && operand == NULL
		      ? is_stream_group(cli)
		      : 0;
	if (streams < 0)
		return cli->status;
	set_request_limits(a, streams > 0);
	a->route = (struct topic_route){
	    .cli = cli, .topic = a->topic, .needs_keys = a->asks};
	a->is_routed = a->jobs != NULL; /* queues are never Kafka's */
	mp_buf_init(&a->values);
	if (operand == NULL) {
		status = append_lines(a);
	} else {
		status = cli_read_value(cli, operand, a->raw_value, &value);
		if (status < 0)
			status = queue_entry(a, value.p, value.len);
		if (status < 0)
			status = send_queued_entries(a);
		free(value.owned);
	}
	route_release(&a->route);
	free(a->data);
	mp_buf_release(&a->values);
	return status < 0 ? 0 : status;
}

int
append_entries(struct cli *cli, int argc, char **argv, bool asks)
{
	struct append a = {.cli = cli, .asks = asks, .separator = '\n'};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_append_option(cli, option, &a);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	argc -= optind;
	argv += optind;
	if (argc < 1 || argc > 2)
		return cli_usage(cli, "'%s' takes a topic and at most one %s",
		    cli->command->name, asks ? "question" : "value");
	a.topic = argv[0];
	return append_values(&a, argc == 2 ? argv[1] : NULL);
}

int
append_jobs(struct cli *cli, const struct new_jobs *jobs)
{
	struct append a = {.cli = cli,
	    .topic = jobs->topic,
	    .request_id = jobs->request_id,
	    .raw_value = jobs->is_raw,
	    .jobs = jobs,
	    .separator = jobs->ends_with_nul ? '\0' : '\n'};
	int status;

	a.blanks = calloc(((size_t)QUEUE_REQUESTS * BATCH_ENTRIES_MAX) + 1,
	    sizeof(*a.blanks));
	if (a.blanks == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	status = append_values(&a, jobs->value);
	free(a.blanks);
	return status;
}
