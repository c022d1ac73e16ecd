/*
 * cli.c - the framework of the commands: options, requests and errors.
 */
#include "raftctl/cli/cli.h"

#include <ctype.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/cli/hidden_options.h"
#include "raftctl/cli/home_cluster.h"
#include "raftctl/cli/kept_connection.h"
#include "raftctl/cli/late_options.h"
#include "raftctl/cli/use_agent.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/program/version.h"
#include "raftctl/lib/records/registry.h"

#define TIMEOUT_MS_DEFAULT 5000

/* Global options.  They can precede or follow the command name. */
static const struct program_option globals[] = {
    {"endpoints", 's', "ADDR,...", "connect to these servers (RAFT_ENDPOINTS)"},
    {"group", 'g', "GROUP", "name or number of the Raft group (RAFT_GROUP)"},
    {"output", 'o', "FORMAT",
	"format: text, json, raw or fields (RAFT_OUTPUT)"},
    {"json", 'j', NULL, "print JSON, like -o json"},
    {"timeout", 't', "TIMEOUT",
	"time limit for COMMAND; default 5s (RAFT_TIMEOUT)"},
    {"encoding", 0, "FORM", "encoding of bytes in JSON: auto, base64 or hex"},
    {"explain", 0, NULL, "print how long each part of a request took"},
    {"progress", 0, "FORMAT", "show progress of long work: text, json or none"},
    {"help", 'h', NULL, "print this help and exit"},
    {"version", 'V', NULL, "print the version and exit"},
    {0},
};
enum {
	ENDPOINTS,
	GROUP,
	OUTPUT,
	JSON,
	TIMEOUT,
	ENCODING,
	EXPLAIN,
	PROGRESS,
	HELP,
	VERSION
};

/*
 * Commands of other programs, such as etcdctl, and what to use instead.
 * Without a hint, a user who typed 'rm' might try 'remove', which removes a
 * server.
 */
static const struct command_hint hints[] = {
    {"alarm", "'health' lists the problems; an alarm ends with its cause"},
    {"auth", "'user' manages users; see raftkit-etcd-auth(7) for the rest"},
    {"backup", "did you mean 'raftsnap save'?"},
    {"cat", "did you mean 'get'?"},
    {"compaction", "did you mean 'compact REV'?"},
    {"defrag", "none is needed, but 'compact' truncates a server's log"},
    {"delete rm", "did you mean 'del'?"},
    {"endpoint", "did you mean 'status --all', 'health' or 'hash --all'?"},
    {"keys list", "did you mean 'ls'?"},
    {"member", "did you mean 'members', 'add', 'promote' or 'remove'?"},
    {"move-leader", "did you mean 'transfer'?"},
    {"restore", "did you mean 'raftsnap restore'?"},
    {"role", "'user' manages users; see raftkit-etcd-auth(7) for roles"},
    {0},
};

static int
print_help(const struct cli *cli)
{
	const struct command *c = cli->command;

	program_print_help(cli->program, c != NULL ? c->name : NULL,
	    c != NULL ? c->options : NULL);
	return output_close();
}

/* ---- errors ----------------------------------------------------------- */

/* Print {KIND: VALUE} to standard error.  Take ownership of the value. */
static void
print_json_message(const char *kind, json_t *value)
{
	json_t *j = json_pack("{s:o}", kind, value);
	char *text = j == NULL ? NULL : json_dumps(j, JSON_COMPACT);

	fprintf(stderr, "%s\n",
	    text == NULL ? "{\"error\":{\"code\":\"BUG\"}}" : text);
	free(text);
	json_decref(j);
}

/*
 * Return the error as JSON.  Its message begins with `subject`, for example
 * "group 'orders': ".
 */
static json_t *
error_json(const struct wire_error *e, const char *subject)
{
	json_t *j = output_error(e), *message = json_object_get(j, "message");

	if (subject[0] != '\0')
		(void)json_object_set_new(j, "message",
		    json_sprintf("%s%s", subject, json_string_value(message)));
	return j;
}

/* Say why the command has not tried the servers that have its group. */
static void
explain_refusal(const struct cli *cli, struct wire_error *e)
{
	const size_t len = strlen(e->cause);

	if (cli->is_about_server && cli->sync != NULL && len > 0 &&
	    client_lacks_replica(client_sync_client(cli->sync)))
		(void)snprintf(e->cause + len, sizeof(e->cause) - len,
		    "; this command asks only the given server: 'raftctl group "
		    "ls' shows the servers of each group");
}

int
cli_error(struct cli *cli, const struct wire_error *error)
{
	char subject[REGISTRY_NAME_MAX + 16] = "", text[WIRE_ERROR_TEXT_MAX];
	struct wire_error e = *error;

	explain_refusal(cli, &e);
	if (cli->subject != NULL)
		(void)snprintf(
		    subject, sizeof(subject), "group '%s': ", cli->subject);
	meter_hide();
	fflush(stdout);
	if (cli->format == OUTPUT_JSON || cli->quiet)
		print_json_message("error", error_json(&e, subject));
	else
		output_message("%s%s", subject, wire_error_text(&e, text));
	return wire_status_info(e.status)->exit;
}

enum wire_status
cli_client_status(int error)
{
	return error == -EINVAL || error == -ENOKEY ? WIRE_USAGE
	       : error == -EHOSTUNREACH		    ? WIRE_UNREACHABLE
						    : WIRE_BUG;
}

int
cli_fail_file(struct cli *cli, int status, const char *verb, const char *name)
{
	struct wire_error e = {.status = WIRE_USAGE};
	char reason[64];
	json_t *j;

	(void)snprintf(reason, sizeof(reason), "%s", strerror(errno));
	reason[0] = (char)tolower((unsigned char)reason[0]);
	(void)snprintf(e.message, sizeof(e.message), "cannot %s '%.150s': %s",
	    verb, name, reason);
	if (cli->format != OUTPUT_JSON) {
		(void)cli_error(cli, &e);
		return status;
	}
	j = output_error(&e);
	(void)json_object_set_new(
	    j, "code", json_string(status == CLI_EXIT_IO ? "IO" : "INPUT"));
	(void)json_object_set_new(j, "exit", json_integer(status));
	print_json_message("error", j);
	return status;
}

int
cli_fail(struct cli *cli, enum wire_status status, const char *fmt, ...)
{
	struct wire_error e = {.status = status};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(e.message, sizeof(e.message), fmt, ap);
	va_end(ap);
	return cli_error(cli, &e);
}

void
cli_warn(const struct cli *cli, const char *fmt, ...)
{
	char text[256];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)fflush(stdout);
	if (cli->format == OUTPUT_JSON)
		print_json_message("warning", jsontext_string(text));
	else
		output_message("%s", text);
}

int
cli_usage(struct cli *cli, const char *fmt, ...)
{
	struct wire_error e = {.status = WIRE_USAGE};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(e.message, sizeof(e.message), fmt, ap);
	va_end(ap);
	cli_error(cli, &e);
	if (cli->format != OUTPUT_JSON)
		program_suggest_help(cli->program,
		    cli->command == NULL ? NULL : cli->command->name);
	return wire_status_info(WIRE_USAGE)->exit;
}

bool
cli_wants_record(const struct cli *cli)
{
	return cli->format == OUTPUT_JSON || cli->format == OUTPUT_FIELDS;
}

/* ---- options ---------------------------------------------------------- */

/*
 * Set the time limit.  The parameter `from` names the source of the value in
 * error messages: "-t" or "RAFT_TIMEOUT".  Return an exit status, or a negative
 * number if the command should continue.
 */
static int
set_timeout(struct cli *cli, const char *from, const char *value)
{
	uint64_t ms;

	if (units_duration_ms(value, &ms) < 0 || ms == 0 || ms > UINT32_MAX)
		return cli_usage(cli,
		    "%s must be a time such as 250ms, 5s or 2m, not '%s'", from,
		    value);
	cli->timeout_ms = ms;
	cli->has_timeout = true;
	return -1;
}

static int
set_group(struct cli *cli, const char *from, const char *value)
{
	uint64_t id;

	if (!registry_is_name(value) &&
	    (units_u64(value, &id) < 0 || id == 0 || id > UINT32_MAX))
		return cli_usage(cli,
		    "%s must be the name or the number of a group, not '%s'",
		    from, value);
	cli->group = value;
	return -1;
}

static int
set_format(struct cli *cli, const char *from, const char *value)
{
	if (output_format_by_name(value, &cli->format) < 0)
		return cli_usage(cli,
		    "%s must be text, json, raw or fields, not '%s'", from,
		    value);
	return -1;
}

/*
 * Apply a global option.  Return an exit status, or a negative number if the
 * command should continue.
 */
static int
apply_global_option(struct cli *cli, int option, const char *value)
{
	switch (option) {
	case ENDPOINTS:
		cli->endpoints = value;
		home_select(value);
		return -1;
	case GROUP:
		return set_group(cli, "-g", value);
	case OUTPUT:
		return set_format(cli, "-o", value);
	case JSON:
		cli->format = OUTPUT_JSON;
		return -1;
	case TIMEOUT:
		return set_timeout(cli, "-t", value);
	case ENCODING:
		if (output_encoding_by_name(value, &cli->encoding) < 0)
			return cli_usage(cli,
			    "--encoding must be auto, base64 or hex, not '%s'",
			    value);
		return -1;
	case EXPLAIN:
		cli->explain = true;
		return -1;
	case PROGRESS:
		if (meter_set_format(value) < 0)
			return cli_usage(cli,
			    "--progress must be text, json or none, not '%s'",
			    value);
		cli->progress = value;
		return -1;
	case HELP:
		return print_help(cli);
	default:
		printf("raftctl %s\n", raftkit_version);
		return output_close();
	}
}

int
cli_next_option(struct cli *cli, int argc, char **argv)
{
	char error[OPTIONS_ERROR_MAX];
	int i;

	for (;;) {
		const char *word = argv[optind > 0 ? optind : 1];

		i = options_next(
		    cli->command == NULL ? NULL : cli->command->options,
		    globals, false, argc, argv, error);
		if (i == OPTIONS_END)
			return CLI_OPERANDS;
		if (i >= 0 && i < OPTIONS_COMMON) {
			hidden_record_use(cli, &cli->command->options[i], word);
			return i;
		}
		cli->status =
		    i == OPTIONS_ERROR
			? cli_usage(cli, "%s%s", error, hidden_explain(cli))
			: apply_global_option(cli, i - OPTIONS_COMMON, optarg);
		if (cli->status >= 0)
			return CLI_EXIT;
	}
}

int
cli_check_operands(struct cli *cli, int argc, char **argv)
{
	if (strcmp(argv[optind - 1], "--") == 0)
		return -1;
	for (int i = optind; i < argc; i++)
		if (argv[i][0] == '-' && argv[i][1] != '\0')
			return cli_usage(cli,
			    "options come first: write '%s %.40s %.100s'; if "
			    "an operand begins with '-', put '--' before all "
			    "operands",
			    cli->command->name, argv[i], argv[optind]);
	return -1;
}

int
cli_expect_no_operands(struct cli *cli, int argc, char **argv)
{
	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(
		    cli, "'%s' takes no operands", cli->command->name);
	return -1;
}

/* Refuse the word argv[at], which is where "--" should be. */
static int
fail_missing_dashes(struct cli *cli, int argc, char **argv, int at)
{
	for (int i = at + 1; i < argc; i++)
		if (strcmp(argv[i], "--") == 0)
			return cli_usage(cli,
			    "unexpected operand '%.60s' before '--'%s",
			    argv[at], hidden_explain(cli));
	return cli_usage(
	    cli, "put '--' before the command to run%s", hidden_explain(cli));
}

int
cli_read_command(
    struct cli *cli, int argc, char **argv, int at, char ***command)
{
	if (at == argc)
		return -1;
	if (strcmp(argv[at], "--") != 0)
		return fail_missing_dashes(cli, argc, argv, at);
	if (at + 1 == argc)
		return cli_usage(cli, "no command after '--'");
	*command = argv + at + 1;
	return -1;
}

/*
 * Read the environment and the settings files.  Return an exit status, or a
 * negative number if the command should continue.
 */
static int
read_environment(struct cli *cli)
{
	struct errtext et = {""};
	const char *v;
	int r = -1;

	if (settings_read(&et) < 0) {
		fprintf(stderr, "raftctl: %s\n", et.text);
		return CLI_EXIT_CONFIG;
	}
	cli->endpoints = settings_get("RAFT_ENDPOINTS");
	home_select(cli->endpoints);
	cli->traceparent = getenv("TRACEPARENT");
	v = settings_get("RAFT_OUTPUT");
	if (v != NULL && *v != '\0')
		r = set_format(cli, "RAFT_OUTPUT", v);
	v = settings_get("RAFT_TIMEOUT");
	if (r < 0 && v != NULL && *v != '\0')
		r = set_timeout(cli, "RAFT_TIMEOUT", v);
	v = settings_get("RAFT_GROUP");
	if (r < 0 && v != NULL && *v != '\0')
		r = set_group(cli, "RAFT_GROUP", v);
	return r;
}

/* ---- requests --------------------------------------------------------- */

bool
cli_should_retry(const struct cli *cli, enum wire_status status, bool *reported)
{
	const struct client *cl =
	    cli->sync != NULL ? client_sync_client(cli->sync) : NULL;
	const struct wire_error *block =
	    cl != NULL ? client_find_block(cl) : NULL;
	int exit = wire_status_info(status)->exit;

	if (cli->has_timeout ||
	    (cl != NULL && client_cluster_is_replaced(cl)) ||
	    (exit != wire_status_info(WIRE_UNREACHABLE)->exit &&
		exit != wire_status_info(WIRE_UNKNOWN)->exit &&
		status != WIRE_STOPPING &&
		(status != WIRE_BUSY || block == NULL)))
		return false;
	if (!*reported)
		fprintf(stderr, "raftctl: %s: retrying\n",
		    block != NULL ? block->message : "no server responds");
	*reported = true;
	return true;
}

void
cli_sleep(uint32_t ms)
{
	struct timespec ts = {ms / 1000, (long)(ms % 1000) * 1000000};

	(void)nanosleep(&ts, NULL);
}

enum wire_status
cli_set_error(
    struct client_answer *a, enum wire_status status, const char *text)
{
	memset(a, 0, sizeof(*a));
	a->status = a->error.status = status;
	(void)snprintf(a->error.message, sizeof(a->error.message), "%s", text);
	return status;
}

static void
cluster_cb(const char *text, const void *cli)
{
	cli_warn(cli, "%s", text);
}

void
cli_guard_cluster(const struct cli *cli, struct client_config *config)
{
	config->home = home_get();
	config->cluster_id = settings_get("RAFT_CLUSTER_ID");
	config->cluster_cb = cluster_cb;
	config->cluster_ctx = cli;
}

struct client_config
cli_client_config(const struct cli *cli, uint32_t left)
{
	struct client_config config = {.endpoints = cli->endpoints,
	    .group = cli->group,
	    .finds_replicas = !cli->is_about_server,
	    .first = cli->first,
	    .lookup_ms = left,
	    .connect_ms = client_server_wait_ms(left),
	    .greet_ms = client_server_wait_ms(left),
	    .explain = cli->explain,
	    .traceparent = cli->traceparent,
	    .seeks_leader = true,
	    .has_soft_deadlines = !cli->has_timeout,
	    .delay = cli_link_delay()};

	cli_guard_cluster(cli, &config);
	return config;
}

enum wire_status
cli_connect(struct cli *cli, struct client_answer *a)
{
	struct client_config config;
	struct errtext et = {""};
	int r;

	if (cli->sync == NULL)
		cli->sync = kept_connection_take(cli);
	if (cli->sync != NULL)
		return WIRE_OK;
	config = cli_client_config(cli, cli_left_ms(cli));
	if (cli->endpoints == NULL || cli->endpoints[0] == '\0')
		return cli_set_error(a, WIRE_USAGE,
		    "no server given: use -s ADDR or set RAFT_ENDPOINTS");
	if (cli->command != NULL && cli->command->tls == AGENT_TLS)
		config.tls_agent = agent_get();
	r = client_sync_open(&config, &cli->sync, &et);
	if (r == 0)
		return WIRE_OK;
	return cli_set_error(a, cli_client_status(r),
	    et.text[0] != '\0' ? et.text : strerror(-r));
}

void
cli_correct_old_error(const char *method, struct client_answer *a)
{
	char message[sizeof(a->error.message)];

	if (a->status == WIRE_OK || !wire_is_older(method, &a->error))
		return;
	memcpy(message, a->error.message, sizeof(message));
	a->status = a->error.status = WIRE_BUSY;
	(void)snprintf(a->error.message, sizeof(a->error.message),
	    "the server runs an earlier release%s%.200s",
	    a->error.cause[0] == '\0' ? ": " : "",
	    a->error.cause[0] == '\0' ? message : "");
}

/* Make a call.  Repeat it if its time was too short for the link. */
static void
call_in_time(struct cli *cli, const char *method, struct mp_span params,
    unsigned flags, uint64_t limit_ms, struct client_answer *a)
{
	uint32_t ms = cli_attempt_ms(cli, limit_ms);

	/* Without an endpoint, the call has ended without a final response. */
	while (client_sync_call(cli->sync, method, params, flags, ms, a) !=
		   WIRE_OK &&
	       a->endpoint[0] == '\0' && wire_status_info(a->status)->retry &&
	       (flags & CLIENT_NO_WAIT) == 0 &&
	       (ms = cli_retry_ms(cli, limit_ms, ms)) > 0)
		mp_buf_release(&a->result);
}

/* Return true if a failed call must be repeated, see cli.outlasts_block. */
static bool
waits_for_block(struct cli *cli, struct client_answer *a)
{
	cli->outlasts_block &= a->status != WIRE_OK;
	if (!cli->outlasts_block ||
	    client_find_block(client_sync_client(cli->sync)) == NULL ||
	    !cli_should_retry(cli, a->status, &cli->has_reported_block))
		return false;
	mp_buf_release(&a->result);
	cli_restart_timeout(cli);
	return true;
}

enum wire_status
cli_try_call(struct cli *cli, const char *method, const struct mp_buf *params,
    unsigned flags, uint64_t limit_ms, struct client_answer *a)
{
	struct mp_buf options;

	if (cli_connect(cli, a) != WIRE_OK)
		return a->status;
	mp_buf_init(&options);
	if (params == NULL) {
		mp_put_array(&options, 1);
		mp_put_map(&options, 0);
		params = &options;
	}
	if (params->failed)
		(void)cli_set_error(a, WIRE_BUG, "out of memory");
	else {
		do
			call_in_time(cli, method,
			    mp_span(params->data, params->len), flags, limit_ms,
			    a);
		while (waits_for_block(cli, a));
		cli_correct_old_error(method, a);
		if (cli->explain)
			cli_print_times(cli, method, a->endpoint);
	}
	mp_buf_release(&options);
	return a->status;
}

enum wire_status
cli_call(struct cli *cli, const char *method, const struct mp_buf *params,
    unsigned flags, struct client_answer *a)
{
	if (cli_try_call(cli, method, params, flags, UINT32_MAX, a) != WIRE_OK)
		cli_error(cli, &a->error);
	return a->status;
}

enum wire_status
cli_try_get(struct cli *cli, const char *key, uint64_t limit_ms,
    struct client_answer *a)
{
	struct mp_buf params;

	mp_buf_init(&params);
	mp_put_array(&params, 2);
	mp_put_bin(&params, key, strlen(key));
	mp_put_map(&params, 0);
	(void)cli_try_call(cli, "get", &params, CLIENT_READ, limit_ms, a);
	mp_buf_release(&params);
	return a->status;
}

const char *
cli_verb(int *argc, char ***argv)
{
	if (optind == *argc)
		return NULL;
	*argc -= optind;
	*argv += optind;
	optind = 0;
	return **argv;
}

uint32_t
cli_group(const struct cli *cli)
{
	return cli->sync != NULL ? client_sync_group(cli->sync) : 1;
}

int
cli_check_request_id(struct cli *cli, const char *id)
{
	if (id[0] == '\0' || strlen(id) > CLIENT_REQUEST_ID_MAX)
		return cli_usage(cli, "--request-id must be 1 to %d bytes long",
		    CLIENT_REQUEST_ID_MAX);
	return -1;
}

void
cli_put_write_options(struct mp_buf *b, uint32_t count, const char *request_id)
{
	mp_put_map(
	    b, count + (request_id == NULL ? 0 : CLIENT_REQUEST_ID_PAIRS));
	if (request_id != NULL)
		client_put_request_id(b, request_id);
}

int
cli_parse_if_lock(struct cli *cli, const char *arg, struct cli_if_lock *l)
{
	const char *at = strrchr(arg, '=');

	if (at == NULL || at == arg || units_u64(at + 1, &l->token) < 0)
		return cli_usage(
		    cli, "--if-lock must be NAME=TOKEN, not '%s'", arg);
	l->name = arg;
	l->name_len = (size_t)(at - arg);
	return -1;
}

void
cli_put_if_lock(struct mp_buf *b, const struct cli_if_lock *l)
{
	if (l->name == NULL)
		return;
	mp_put_kv_bin(b, "if_lock", l->name, l->name_len);
	mp_put_kv_u64(b, "if_token", l->token);
}

enum wire_status
cli_write(struct cli *cli, const char *method, const struct mp_buf *params,
    const char *request_id, struct client_answer *a)
{
	if (cli_try_call(cli, method, params,
		request_id == NULL ? CLIENT_SESSION : CLIENT_IDEMPOTENT,
		UINT32_MAX, a) == WIRE_OK)
		return WIRE_OK;
	/* Replace the server's message, because it mentions a sequence number,
	 * which the user never sees.  The client sends the --request-id in the
	 * session name, always with sequence number 1. */
	if (request_id != NULL && a->error.reason == WIRE_REASON_REUSED)
		(void)snprintf(a->error.message, sizeof(a->error.message),
		    "--request-id '%s' was already used for a different "
		    "request",
		    request_id);
	(void)cli_error(cli, &a->error);
	return a->status;
}

/* ---- reads ------------------------------------------------------------ */

int
cli_set_read_mode(struct cli *cli, struct cli_read *r, const char *mode)
{
	if (strcmp(mode, "linearizable") != 0 && strcmp(mode, "lease") != 0 &&
	    strcmp(mode, "stale") != 0)
		return cli_usage(cli,
		    "--read must be linearizable, lease or stale, not '%s'",
		    mode);
	r->mode = mode;
	return -1;
}

int
cli_set_max_stale(struct cli *cli, struct cli_read *r, const char *value)
{
	if (units_duration_ms(value, &r->max_stale_ms) < 0)
		return cli_usage(cli,
		    "--max-stale must be a time such as 250ms, 5s or 2m, not "
		    "'%s'",
		    value);
	r->bounded = true;
	return -1;
}

bool
cli_reads_stale(const struct cli_read *r)
{
	return r->bounded || (r->mode != NULL && strcmp(r->mode, "stale") == 0);
}

int
cli_check_read(struct cli *cli, const struct cli_read *r)
{
	if (r->bounded && r->mode != NULL && strcmp(r->mode, "stale") != 0)
		return cli_usage(cli,
		    "--max-stale cannot be combined with --read=%s", r->mode);
	cli->is_about_server = cli_reads_stale(r);
	return -1;
}

uint32_t
cli_read_count(const struct cli_read *r)
{
	return (uint32_t)(r->mode != NULL || r->bounded) + r->bounded;
}

void
cli_put_read(struct mp_buf *b, const struct cli_read *r)
{
	if (r->mode != NULL || r->bounded)
		mp_put_kv_str(b, "read", r->mode != NULL ? r->mode : "stale");
	if (r->bounded)
		mp_put_kv_u64(b, "max_stale", r->max_stale_ms);
}

/* ---- main program ----------------------------------------------------- */

const struct program_option *
cli_globals(void)
{
	return globals;
}

const struct command *
cli_find_command(const struct cli *cli, const char *name)
{
	return program_find_command(cli->program, name);
}

static int
fail_unknown_command(struct cli *cli, const char *word)
{
	char text[PROGRAM_UNKNOWN_MAX];

	return cli_usage(
	    cli, "%s", program_explain_unknown(cli->program, word, text));
}

/* Run `help` or `help COMMAND`. */
static int
print_command_help(struct cli *cli, const char *name)
{
	if (name != NULL &&
	    (cli->command = cli_find_command(cli, name)) == NULL)
		return fail_unknown_command(cli, name);
	return print_help(cli);
}

static int
run_command(struct cli *cli, int argc, char **argv)
{
	int first, status;

	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (optind == argc)
		return cli_usage(cli, "no command given");
	if (strcmp(argv[optind], "help") == 0)
		return print_command_help(cli, argv[optind + 1]);
	cli->command = cli_find_command(cli, argv[optind]);
	if (cli->command == NULL)
		return fail_unknown_command(cli, argv[optind]);
	first = optind;
	status = late_options_move(cli, argc - first, argv + first);
	if (status >= 0)
		return status;
	/* make getopt_long() read the options after the name of the command */
	optind = 0;
	return cli->command->run(cli, argc - first, argv + first);
}

int
cli_main(const struct command *commands, const struct command_subject *subjects,
    const struct command_examples *examples, int argc, char **argv)
{
	const struct program program = {.name = "raftctl",
	    .usage = "raftctl [-s ADDR,...] [-g GROUP] [-o FORMAT | -j] "
		     "[-t TIMEOUT]\n               COMMAND ...",
	    .tables = {{commands, sizeof(*commands)}},
	    .options = globals,
	    .subjects = subjects,
	    .examples = examples,
	    .hints = hints};
	struct cli cli = {.program = &program,
	    .commands = commands,
	    .timeout_ms = TIMEOUT_MS_DEFAULT};
	int status, closed;

	opterr = 0;
	cli.started_ns = mono_ns();
	child_ignore(SIGPIPE);
	(void)meter_set_format(NULL);
	status = read_environment(&cli);
	if (status < 0)
		status = run_command(&cli, argc, argv);
	meter_hide();
	client_sync_close(cli.sync);
	closed = output_close();
	return closed != 0 ? closed : status;
}

int
cli_run_line(const struct cli *shell, struct cli *line, int argc, char **argv)
{
	int status, closed;

	*line = *shell;
	line->command = NULL;
	line->sync = NULL;
	line->started_ns = mono_ns();
	home_begin_line();
	optind = 0;
	status = run_command(line, argc, argv);
	meter_hide();
	closed = output_close();
	kept_connection_store(shell, line, status);
	if (line->progress != shell->progress)
		(void)meter_set_format(shell->progress);
	output_reset();
	__fpurge(stdin);
	clearerr(stdin);
	return closed != 0 ? closed : status;
}
