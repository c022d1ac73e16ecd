/*
 * cmd_job.c - job: the options and the subcommands for job queues.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/jobs/commands.h"
#include "raftctl/command/jobs/job_commands.h"
#include "raftctl/command/jobs/job_worker.h"
#include "raftctl/command/topics/append_entries.h"
#include "raftctl/command/topics/tail/stream_tail.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/base/text/utf8.h"

#define TTL_MS_MIN 1000
#define DAY_MS (UINT64_C(24) * 3600 * 1000)
#define ATTEMPTS_MAX (UINT64_C(1) << 53) /* as good as no limit */
#define RUNNING_MAX 1000000

const struct program_option cmd_job_options[] = {
    {"raw-value", 0, NULL, "add: treat '-' and '@FILE' as text, not as files"},
    {"request-id", 0, "ID", "add: idempotency key; a retry adds no second job"},
    {"null", '0', NULL, "add: the jobs of the input end with NUL bytes"},
    {"attempts", 0, "N", "add, run: give up after N attempts; default 3"},
    {"delay", 0, "TIME", "add: start later; run: retry later, default 1s"},
    {"max-delay", 0, "TIME", "run: double the delay each time, up to TIME"},
    {"no-retry", 0, "STATUS,...", "run: give up after these exit statuses"},
    {"max-running", 0, "N", "run: at most N jobs at once on all machines"},
    {"grace", 0, "TIME", "run: time from SIGTERM to SIGKILL after a removal"},
    {"ttl", 0, "TIME", "run: time to live of a claim; default 10s"},
    {"keep", 0, "TIME", "run: keep each success this long for 'job wait'"},
    {"drain", 0, NULL, "run: exit when no job is open"},
    {"parallel", 'P', "N", "run: run up to N jobs at once; default 1"},
    {"xargs", 0, NULL, "run: pass the value as the last argument"},
    {"insert", 'I', "TEXT", "run: replace TEXT in the arguments by the value"},
    {"failed", 0, NULL, "ls: list only the failed jobs"},
    {"delayed", 0, NULL, "retry: start delayed jobs now, not failed ones"},
    {0},
};
enum {
	RAW_VALUE,
	REQUEST_ID,
	NUL,
	ATTEMPTS,
	DELAY,
	MAX_DELAY,
	NO_RETRY,
	MAX_RUNNING,
	GRACE,
	TTL,
	KEEP,
	DRAIN,
	PARALLEL,
	XARGS,
	INSERT,
	FAILED,
	DELAYED,
	OPTIONS
};

struct job_args {
	struct queue queue;
	char prefix[JOB_KEY_MAX];
	struct worker_options worker;
	unsigned given; /* one bit for each option */
	const char *request_id;
	int argc; /* operands after the name of the queue */
	char **argv;
};

static bool
is_given(const struct job_args *a, int option)
{
	return (a->given & 1u << option) != 0;
}

/* ---- subcommands --------------------------------------------------------- */

/* Return true if the word would be an option before the queue. */
static bool
is_option_word(char *word)
{
	char error[OPTIONS_ERROR_MAX], empty[] = "";
	/* The last word is the argument of an option that needs one. */
	char *argv[] = {empty, word, empty, NULL};

	optind = 0;
	return options_next(
		   cmd_job_options, cli_globals(), false, 3, argv, error) >= 0;
}

/*
 * Warn if `... | raftctl job add QUEUE --delay=1h` ignores its input.  Do not
 * refuse the command, because a loop that reads its values has an input, too.
 */
static void
warn_of_late_option(char *value)
{
	struct stat st;

	if (is_option_word(value) && fstat(STDIN_FILENO, &st) == 0 &&
	    !S_ISCHR(st.st_mode))
		output_message(
		    "standard input is not read, because '%.100s' is "
		    "the value of the job; as an option, it must come before "
		    "the queue",
		    value);
}

static int
job_add(struct job_args *a)
{
	struct cli *cli = a->queue.cli;
	char topic[JOB_KEY_MAX + 8];
	const struct new_jobs jobs = {.topic = topic,
	    .value = a->argv[0],
	    .request_id = a->request_id,
	    .is_raw = is_given(a, RAW_VALUE),
	    .ends_with_nul = is_given(a, NUL),
	    .attempts = is_given(a, ATTEMPTS) ? a->worker.slot.attempts : 0,
	    .delay_ms = is_given(a, DELAY) ? a->worker.slot.delay_ms : 0};
	int streams;

	if (a->argc > 1)
		return cli_usage(
		    cli, "'job add' takes a queue and at most one value");
	if (a->argc == 1 && jobs.ends_with_nul)
		return cli_usage(
		    cli, "-0 reads standard input, and takes no value");
	if (a->argc == 1)
		warn_of_late_option(a->argv[0]);
	/* A stream group would store jobs that no worker can take. */
	streams = is_stream_group(cli);
	if (streams < 0)
		return cli->status;
	if (streams > 0)
		return cli_fail(cli, WIRE_METHOD,
		    "cannot add a job: group '%s' is a stream group, without "
		    "keys",
		    cli->group);
	(void)snprintf(topic, sizeof(topic), "%sopen", a->prefix);
	return append_jobs(cli, &jobs);
}

static int
job_run(struct job_args *a)
{
	struct worker_options *o = &a->worker;
	struct cli *cli = a->queue.cli;
	int status = cli_read_command(cli, a->argc, a->argv, 0, &o->command);

	if (status >= 0)
		return status;
	if (o->command == NULL)
		return cli_usage(cli, "'job run' requires '-- COMMAND'");
	if (is_given(a, XARGS) && is_given(a, INSERT))
		return cli_usage(cli, "--xargs cannot be combined with -I");
	if (is_given(a, MAX_DELAY) &&
	    (o->slot.delay_ms == 0 || o->slot.delay_ms > o->slot.delay_ms_max))
		return cli_usage(cli, "--delay must be above 0s and at most "
				      "--max-delay; its default is 1s");
	if (o->slot.grace_ms > o->slot.ttl_ms / 2)
		return cli_usage(cli, "--grace must be at most half of --ttl, "
				      "whose default is 10s");
	o->queue = a->queue.name;
	o->appends_value = is_given(a, XARGS);
	o->slot.queue = a->queue.prefix;
	o->slot.overrides = is_given(a, ATTEMPTS);
	o->slot.drain = is_given(a, DRAIN);
	o->slot.gives_up = cli->has_timeout;
	o->slot.call_ms = (uint32_t)cli->timeout_ms;
	return job_worker_run(cli, o);
}

static int
job_ls(struct job_args *a)
{
	if (a->argc > 0)
		return cli_usage(a->queue.cli, "'job ls' takes only a queue");
	return list_jobs(&a->queue, is_given(a, FAILED));
}

static int
job_queues(struct job_args *a)
{
	if (a->argc > 0)
		return cli_usage(
		    a->queue.cli, "'job queues' takes at most one queue");
	return list_queues(a->queue.cli, a->queue.prefix);
}

static int
job_wait(struct job_args *a)
{
	return await_jobs(&a->queue, a->argv);
}

static int
job_retry(struct job_args *a)
{
	return is_given(a, DELAYED) ? start_jobs(&a->queue, a->argv)
				    : retry_jobs(&a->queue, a->argv);
}

static int
job_rm(struct job_args *a)
{
	return remove_jobs(&a->queue, a->argv);
}

/* ---- the command --------------------------------------------------------- */

static const struct verb {
	const char *name;
	int (*run)(struct job_args *);
	unsigned options; /* one bit for each allowed option */
	enum { QUEUE, OPTIONAL_QUEUE, IDS, OPTIONAL_IDS } operands;
} verbs[] = {
    {"add", job_add,
	1u << RAW_VALUE | 1u << REQUEST_ID | 1u << NUL | 1u << ATTEMPTS |
	    1u << DELAY,
	QUEUE},
    {"run", job_run,
	1u << ATTEMPTS | 1u << DELAY | 1u << TTL | 1u << DRAIN |
	    1u << PARALLEL | 1u << XARGS | 1u << INSERT | 1u << MAX_DELAY |
	    1u << NO_RETRY | 1u << MAX_RUNNING | 1u << GRACE | 1u << KEEP,
	QUEUE},
    {"ls", job_ls, 1u << FAILED, QUEUE},
    {"queues", job_queues, 0, OPTIONAL_QUEUE},
    {"wait", job_wait, 0, IDS},
    {"retry", job_retry, 1u << DELAYED, OPTIONAL_IDS},
    {"rm", job_rm, 0, IDS},
    {0},
};

/* Add the exit statuses of a list such as "65,77".  Return false if invalid. */
static bool
parse_statuses(const char *list, bool is_listed[SLOT_STATUSES])
{
	unsigned long status;
	char *end;

	do {
		if (*list < '0' || *list > '9')
			return false;
		status = strtoul(list, &end, 10);
		if (status == 0 || status >= SLOT_STATUSES)
			return false;
		is_listed[status] = true;
		list = end + 1;
	} while (*end == ',');
	return *end == '\0';
}

static int
parse_job_option(struct cli *cli, int option, struct job_args *a)
{
	struct worker_options *w = &a->worker;
	struct slot_options *o = &w->slot;
	uint64_t *ms = option == DELAY	     ? &o->delay_ms
		       : option == MAX_DELAY ? &o->delay_ms_max
		       : option == KEEP	     ? &o->keep_ms
					     : NULL;

	a->given |= 1u << option;
	if (option == REQUEST_ID) {
		a->request_id = optarg;
		return cli_check_request_id(cli, optarg);
	}
	if (option == INSERT)
		w->placeholder = optarg;
	if (option == INSERT && optarg[0] == '\0')
		return cli_usage(cli, "-I requires a text such as {}");
	if (option == ATTEMPTS &&
	    (units_u64(optarg, &o->attempts) < 0 || o->attempts == 0))
		return cli_usage(cli,
		    "--attempts must be a positive number, not '%s'", optarg);
	if (o->attempts > ATTEMPTS_MAX)
		o->attempts = ATTEMPTS_MAX;
	if (ms != NULL &&
	    (units_duration_ms(optarg, ms) < 0 || *ms > 365 * DAY_MS))
		return cli_usage(cli,
		    "--%s must be a time from 0s to 365d, not '%s'",
		    cmd_job_options[option].name, optarg);
	if (option == GRACE && units_duration_ms(optarg, &o->grace_ms) < 0)
		return cli_usage(
		    cli, "--grace must be a time such as 2s, not '%s'", optarg);
	if (option == NO_RETRY && !parse_statuses(optarg, o->is_final))
		return cli_usage(cli,
		    "--no-retry must list exit statuses from 1 to 255, not "
		    "'%s'",
		    optarg);
	if (option == MAX_RUNNING &&
	    (units_u64(optarg, &o->running_max) < 0 || o->running_max == 0 ||
		o->running_max > RUNNING_MAX))
		return cli_usage(cli,
		    "--max-running must be a number from 1 to %d, not '%s'",
		    RUNNING_MAX, optarg);
	if (option == TTL && (units_duration_ms(optarg, &o->ttl_ms) < 0 ||
				 o->ttl_ms < TTL_MS_MIN || o->ttl_ms > DAY_MS))
		return cli_usage(cli,
		    "--ttl must be a time from 1s to 24h, not '%s'", optarg);
	if (option == PARALLEL &&
	    (units_u64(optarg, &w->slots) < 0 || w->slots == 0 ||
		w->slots > WORKER_SLOTS_MAX))
		return cli_usage(cli,
		    "-P must be a number from 1 to %d, not '%s'",
		    WORKER_SLOTS_MAX, optarg);
	return -1;
}

static int
parse_job_options(struct cli *cli, int argc, char **argv, struct job_args *a)
{
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if ((status = parse_job_option(cli, option, a)) >= 0)
			return status;
	return option == CLI_EXIT ? cli->status : -1;
}

/* Store the name of the queue.  Without a name, select all queues. */
static bool
set_queue(struct job_args *a, const char *name)
{
	(void)snprintf(a->prefix, sizeof(a->prefix), JOBS_PREFIX "%s%s",
	    name != NULL ? name : "", name != NULL ? "/" : "");
	a->queue.name = name;
	a->queue.prefix = mp_span(a->prefix, strlen(a->prefix));
	return name == NULL || (utf8_is_valid(name, strlen(name)) &&
				   job_key_is_queue(a->queue.prefix));
}

static int
parse_operands(const struct verb *v, int argc, char **argv, struct job_args *a)
{
	struct cli *cli = a->queue.cli;

	if (argc == 0 && v->operands != OPTIONAL_QUEUE)
		return cli_usage(cli, "'job %s' requires a queue", v->name);
	if (!set_queue(a, argv[0]))
		return cli_usage(cli,
		    "the name of a queue must be 1 to %d bytes of UTF-8 "
		    "without '/'",
		    JOB_NAME_MAX);
	a->argc = argc > 0 ? argc - 1 : 0;
	a->argv = argv + (argc > 0);
	if (a->argc == 0 && v->operands == IDS)
		return cli_usage(
		    cli, "'job %s' requires the IDs of the jobs", v->name);
	for (int i = 0; i < a->argc && v->operands >= IDS; i++)
		if (a->argv[i][0] == '-' || strlen(a->argv[i]) > JOB_NAME_MAX)
			return cli_usage(
			    cli, "'%.40s' is not the ID of a job", a->argv[i]);
	return -1;
}

int
cmd_job(struct cli *cli, int argc, char **argv)
{
	struct job_args a = {.queue.cli = cli,
	    .worker = {.slots = 1,
		.slot = {.attempts = 3, .delay_ms = 1000, .ttl_ms = 10000}}};
	const struct verb *v = verbs;
	const char *name;
	int status = parse_job_options(cli, argc, argv, &a);

	if (status >= 0)
		return status;
	name = cli_verb(&argc, &argv);
	while (v->name != NULL && (name == NULL || strcmp(v->name, name) != 0))
		v++;
	if (v->name == NULL)
		return cli_usage(cli,
		    "'job' requires a subcommand: add, run, ls, "
		    "queues, wait, retry or rm");
	status = parse_job_options(cli, argc, argv, &a);
	if (status >= 0)
		return status;
	for (int i = 0; i < OPTIONS; i++)
		if (a.given & ~v->options & 1u << i)
			return cli_usage(cli, "'job %s' has no option --%s",
			    name, cmd_job_options[i].name);
	status = parse_operands(v, argc - optind, argv + optind, &a);
	return status >= 0 ? status : v->run(&a);
}
