/*
 * cmd_job.c - job: add, run, list, retry and remove the jobs of a queue.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/list_pages.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/job_queue.h"
#include "raftctl/command/topics/job_worker.h"
#include "raftctl/command/topics/stream_tail.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/base/units.h"

#define TTL_MS_MIN 1000
#define TIME_MS_MAX (24 * 3600 * 1000u)

const struct program_option cmd_job_options[] = {
    {"raw-value", 0, NULL, "add: treat '-' and '@FILE' as text, not as files"},
    {"request-id", 0, "ID", "add: idempotency key; a retry adds no second job"},
    {"attempts", 0, "N", "run: give up after N failed attempts; default 3"},
    {"delay", 0, "TIME", "run: wait this long before a retry; default 1s"},
    {"ttl", 0, "TIME", "run: time to live of a claim; default 10s"},
    {"drain", 0, NULL, "run: exit when no job is open"},
    {"failed", 0, NULL, "ls: list only the failed jobs"},
    {0},
};
enum { RAW_VALUE, REQUEST_ID, ATTEMPTS, DELAY, TTL, DRAIN, FAILED, OPTIONS };

struct job_args {
	struct job_queue queue;
	struct job_worker_options worker;
	unsigned given; /* one bit for each option */
	char *request_id;
	int argc; /* operands after the name of the queue */
	char **argv;
};

/* ---- add and run --------------------------------------------------------- */

/* Add jobs by running `append` for the topic of the open jobs. */
static int
job_add(struct job_args *a)
{
	struct cli *cli = a->queue.cli;
	const struct command *job = cli->command;
	struct command append = *job;
	char raw[] = "--raw-value", id[] = "--request-id", end[] = "--";
	char topic[JOB_KEY_MAX], *argv[8] = {topic};
	int argc = 1, status, streams;

	if (a->argc > 1)
		return cli_usage(
		    cli, "'job add' takes a queue and at most one value");
	/* A stream group would store jobs that no worker can take. */
	streams = is_stream_group(cli);
	if (streams < 0)
		return cli->status;
	if (streams > 0)
		return cli_fail(cli, WIRE_METHOD,
		    "cannot add a job: group '%s' is a stream group, without "
		    "keys",
		    cli->group);
	topic[strlen(job_key(&a->queue, "open", "", topic)) - 1] = '\0';
	if (a->given & 1u << RAW_VALUE)
		argv[argc++] = raw;
	if (a->request_id != NULL) {
		argv[argc++] = id;
		argv[argc++] = a->request_id;
	}
	argv[argc++] = end;
	argv[argc++] = topic;
	if (a->argc == 1)
		argv[argc++] = a->argv[0];
	append.options = cmd_append_options;
	cli->command = &append;
	optind = 0;
	status = cmd_append(cli, argc, argv);
	cli->command = job;
	return status;
}

static int
job_run(struct job_args *a)
{
	struct cli *cli = a->queue.cli;
	int status =
	    cli_read_command(cli, a->argc, a->argv, 0, &a->worker.command);

	if (status >= 0)
		return status;
	if (a->worker.command == NULL)
		return cli_usage(cli, "'job run' requires '-- COMMAND'");
	a->worker.queue = a->queue.name;
	a->worker.drain = a->given & 1u << DRAIN;
	return job_worker_run(cli, &a->worker);
}

/* ---- ls ------------------------------------------------------------------ */

typedef int visit_cb(
    struct job_queue *, const char *id, json_t *record, void *ctx);

/*
 * Call `visit` for each record in a part of the queue.  Read the state at
 * revision *rev, or the newest state if *rev is 0, and set *rev.
 */
static int
visit_part(struct job_queue *q, const char *part, uint64_t *rev,
    visit_cb *visit, void *ctx)
{
	char prefix[JOB_KEY_MAX];
	struct mp_span raw, key;
	struct mp_cur records;
	struct pages p;
	uint32_t count;
	int status = -1;

	pages_init(&p, job_key(q, part, "", prefix));
	p.rev = *rev;
	while (status < 0 && p.more && output_ok()) {
		cli_restart_timeout(q->cli);
		status = pages_next(q->cli, &p, &records, &count);
		for (; status < 0 && count > 0; count--) {
			int r = pages_next_record(&p, &records, &raw, &key);
			json_t *j =
			    r > 0 ? output_json(raw, OUTPUT_AUTO) : NULL;
			const char *id = job_id_of(q, part, j);

			if (r < 0)
				status = pages_fail(q->cli);
			else if (id != NULL)
				status = visit(q, id, j, ctx);
			json_decref(j);
		}
	}
	*rev = p.rev;
	pages_release(&p);
	return status;
}

struct listing {
	json_t *attempts, *taken; /* records by the ID of their job */
	bool is_failed;		  /* the failed jobs are being listed */
	struct output_table table;
};

static int
remember_cb(struct job_queue *q, const char *id, json_t *record, void *by_id)
{
	if (json_object_set(by_id, id, record) < 0)
		return cli_fail(q->cli, WIRE_BUG, "out of memory");
	return -1;
}

static int
print_job_cb(struct job_queue *q, const char *id, json_t *record, void *ctx)
{
	struct listing *l = ctx;
	json_t *counted = job_parse_attempts(json_object_get(l->attempts, id));
	const char *worker = json_string_value(
	    json_object_get(json_object_get(l->taken, id), "value"));
	const bool is_running = worker != NULL && worker[0] != '\0';
	json_t *row = json_pack("{s:s,s:s,s:I,s:O?,s:o?}", "id", id, "state",
	    l->is_failed     ? "failed"
	    : is_running     ? "running"
	    : worker != NULL ? "delayed"
			     : "waiting",
	    "attempts", jsontext_integer(counted, "attempts"), "status",
	    json_object_get(counted, "status"), "worker",
	    is_running ? json_stringn(worker, strcspn(worker, " ")) : NULL);
	struct mp_span value;
	struct mp_buf b;
	bool ok;

	mp_buf_init(&b);
	ok = job_value(record, &b, &value) &&
	     output_set_bytes(row, "value", value, q->cli->encoding) == 0;
	mp_buf_release(&b);
	json_decref(counted);
	if (!ok) {
		json_decref(row);
		return cli_fail(q->cli, WIRE_BUG, "out of memory");
	}
	output_record(&l->table, row);
	return -1;
}

static int
job_ls(struct job_args *a)
{
	static const struct output_column columns[] = {{"ID", "id"},
	    {"STATE", "state"}, {"ATTEMPTS", "attempts"}, {"STATUS", "status"},
	    {"WORKER", "worker"}, {"VALUE", "value"},
	    {"VALUE_B64", "value_b64"}, {"VALUE_HEX", "value_hex"}, {0}};
	struct job_queue *q = &a->queue;
	struct listing l = {.is_failed = false};
	uint64_t rev = 0;
	int status;

	if (a->argc > 0)
		return cli_usage(q->cli, "'job ls' takes only a queue");
	l.attempts = json_object();
	l.taken = json_object();
	output_begin(&l.table, q->cli->format, columns);
	status = visit_part(q, "attempts", &rev, remember_cb, l.attempts);
	if (status < 0)
		status = visit_part(q, "taken", &rev, remember_cb, l.taken);
	if (status < 0 && !(a->given & 1u << FAILED))
		status = visit_part(q, "open", &rev, print_job_cb, &l);
	l.is_failed = true;
	if (status < 0)
		status = visit_part(q, "failed", &rev, print_job_cb, &l);
	output_end(&l.table);
	json_decref(l.attempts);
	json_decref(l.taken);
	return status < 0 ? 0 : status;
}

/* ---- retry and rm -------------------------------------------------------- */

static int
reopen_cb(struct job_queue *q, const char *id, json_t *record, void *ctx)
{
	struct job_txn t = job_txn(q, id);

	(void)ctx;
	job_txn_move(&t, record, "failed", "open");
	job_txn_del(&t, "attempts");
	return job_txn_commit(&t, NULL);
}

static int
remove_cb(struct job_queue *q, const char *id, json_t *record, void *ctx)
{
	struct job_txn t = job_txn(q, id);

	(void)record;
	(void)ctx;
	job_txn_del(&t, "open");
	job_txn_del(&t, "failed");
	job_txn_del(&t, "attempts");
	job_txn_del(&t, "taken");
	return job_txn_commit(&t, NULL);
}

/*
 * Call `change` for each job that the operands name.  Return 1 if one of the
 * jobs does not exist.
 */
static int
change_jobs(struct job_args *a, bool only_failed, visit_cb *change)
{
	struct job_queue *q = &a->queue;
	int status = -1, missing = 0;

	for (int i = 0; i < a->argc; i++)
		if (a->argv[i][0] == '-' || strlen(a->argv[i]) > JOB_NAME_MAX)
			return cli_usage(q->cli,
			    "'%.40s' is not the ID of a job", a->argv[i]);
	for (int i = 0; i < a->argc && status < 0; i++) {
		const char *id = a->argv[i];
		json_t *record = json_null();

		if (!only_failed)
			status = job_get(q, "open", id, &record);
		if (json_is_null(record))
			status = job_get(q, "failed", id, &record);
		if (json_is_null(record))
			missing = cli_fail(q->cli, WIRE_ABSENT,
			    "queue '%s' has no %sjob '%s'", q->name,
			    only_failed ? "failed " : "", id);
		else if (status < 0)
			status = change(q, id, record, NULL);
		json_decref(record);
	}
	return status < 0 ? missing : status;
}

static int
job_retry(struct job_args *a)
{
	uint64_t rev = 0;
	int status;

	if (a->argc > 0)
		return change_jobs(a, true, reopen_cb);
	status = visit_part(&a->queue, "failed", &rev, reopen_cb, NULL);
	return status < 0 ? 0 : status;
}

static int
job_rm(struct job_args *a)
{
	if (a->argc == 0)
		return cli_usage(
		    a->queue.cli, "'job rm' requires the IDs of the jobs");
	return change_jobs(a, false, remove_cb);
}

/* ---- the command --------------------------------------------------------- */

static const struct verb {
	const char *name;
	int (*run)(struct job_args *);
	unsigned options; /* one bit for each allowed option */
} verbs[] = {
    {"add", job_add, 1u << RAW_VALUE | 1u << REQUEST_ID},
    {"run", job_run, 1u << ATTEMPTS | 1u << DELAY | 1u << TTL | 1u << DRAIN},
    {"ls", job_ls, 1u << FAILED},
    {"retry", job_retry, 0},
    {"rm", job_rm, 0},
    {0},
};

static int
parse_job_option(struct cli *cli, int option, struct job_args *a)
{
	struct job_worker_options *o = &a->worker;

	a->given |= 1u << option;
	if (option == REQUEST_ID)
		a->request_id = optarg;
	if (option == ATTEMPTS &&
	    (units_u64(optarg, &o->attempts_max) < 0 || o->attempts_max == 0))
		return cli_usage(cli,
		    "--attempts must be a positive number, not '%s'", optarg);
	if (option == DELAY && (units_duration_ms(optarg, &o->delay_ms) < 0 ||
				   o->delay_ms > TIME_MS_MAX))
		return cli_usage(cli,
		    "--delay must be a time from 0s to 24h, not '%s'", optarg);
	if (option == TTL &&
	    (units_duration_ms(optarg, &o->ttl_ms) < 0 ||
		o->ttl_ms < TTL_MS_MIN || o->ttl_ms > TIME_MS_MAX))
		return cli_usage(cli,
		    "--ttl must be a time from 1s to 24h, not '%s'", optarg);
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

static bool
is_queue_name(const char *name)
{
	json_t *text = json_string(name); /* NULL unless it is valid UTF-8 */
	bool is_text = text != NULL;

	json_decref(text);
	return is_text && name[0] != '\0' && strlen(name) <= JOB_NAME_MAX &&
	       strchr(name, '/') == NULL;
}

int
cmd_job(struct cli *cli, int argc, char **argv)
{
	struct job_args a = {.queue.cli = cli,
	    .worker = {.attempts_max = 3, .delay_ms = 1000, .ttl_ms = 10000}};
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
		    "'job' requires a subcommand: add, run, ls, retry or rm");
	status = parse_job_options(cli, argc, argv, &a);
	if (status >= 0)
		return status;
	for (int i = 0; i < OPTIONS; i++)
		if (a.given & ~v->options & 1u << i)
			return cli_usage(cli, "'job %s' has no option --%s",
			    name, cmd_job_options[i].name);
	if (optind == argc)
		return cli_usage(cli, "'job %s' requires a queue", name);
	a.queue.name = argv[optind];
	if (!is_queue_name(a.queue.name))
		return cli_usage(cli,
		    "the name of a queue must be 1 to %d bytes of UTF-8 "
		    "without '/'",
		    JOB_NAME_MAX);
	a.argc = argc - optind - 1;
	a.argv = argv + optind + 1;
	return v->run(&a);
}
