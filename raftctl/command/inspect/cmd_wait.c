/*
 * cmd_wait.c - wait: wait until a condition is true.
 */
#include <err.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/inspect/checks/check_stop.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"

#define POLL_MS_MIN 10
#define POLL_MS_MAX 100
#define ASK_MS_MAX 1000 /* timeout of one request */

struct goal {
	const char *name;
	int operands; /* number of operands after the name of the condition */
	/* Return 1 if the condition is true.  Otherwise, return 0, and set *e
	 * to the reason if it is known. */
	int (*reached)(struct cli *, const struct goal *, struct wire_error *e);
	uint64_t number;  /* operand REV or ID */
	const char *text; /* operand KEY */
	json_t *skipped;  /* sentences on what the last attempt did not check */
	const struct health_options *options;
};

static int
check_status(struct cli *cli, struct wire_error *e,
    bool (*test)(json_t *, uint64_t), uint64_t n)
{
	json_t *status = call_for_json(cli, "status", e);
	int r;

	if (status == NULL)
		return 0;
	r = test(status, n);
	if (!r && !json_is_integer(json_object_get(status, "leader")))
		(void)snprintf(
		    e->message, sizeof(e->message), "no leader is known");
	else if (!r)
		(void)snprintf(e->message, sizeof(e->message),
		    "server %lld has applied revision %lld",
		    status_server(status), jsontext_integer(status, "rev"));
	json_decref(status);
	return r;
}

static bool
has_leader(json_t *status, uint64_t n)
{
	(void)n;
	return json_is_integer(json_object_get(status, "leader"));
}

static bool
is_ready(json_t *status, uint64_t n)
{
	(void)n;
	return json_is_true(json_object_get(status, "ready"));
}

static bool
has_rev(json_t *status, uint64_t n)
{
	return (uint64_t)jsontext_integer(status, "rev") >= n;
}

static int
reached_leader(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	return check_status(cli, e, has_leader, g->number);
}

static int
reached_ready(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	return check_status(cli, e, is_ready, g->number);
}

static int
reached_applied(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	return check_status(cli, e, has_rev, g->number);
}

static int
reached_healthy(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	struct findings f = {json_array(), false};
	const char *what = "", *detail = "";
	json_t *finding;
	size_t i;

	(void)json_array_clear(g->skipped);
	if (!g->options->asks_stop) {
		check_leadership(cli, &f, e);
		if (!f.bad)
			check_servers(cli, &f, CHECK_UNTIL_PROBLEM);
	} else if (check_stop(cli, &f, &g->options->stop, e) != WIRE_OK) {
		f.bad = true;
	}
	json_array_foreach(f.list, i, finding)
	{
		(void)json_unpack(
		    finding, "{s:s, s:s}", "what", &what, "detail", &detail);
		if (strstr(detail, NOT_CHECKED) != NULL)
			(void)json_array_append_new(
			    g->skipped, json_sprintf("%s: %s", what, detail));
		if (json_is_false(json_object_get(finding, "ok")) &&
		    e->message[0] == '\0')
			(void)snprintf(e->message, sizeof(e->message),
			    "%.60s: %.180s", what, detail);
	}
	if (!f.bad && g->options->is_strict &&
	    json_array_size(g->skipped) > 0) {
		f.bad = true;
		(void)snprintf(e->message, sizeof(e->message), "%s",
		    json_string_value(json_array_get(g->skipped, 0)));
	}
	json_decref(f.list);
	return !f.bad;
}

static int
reached_member(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	json_t *members = call_for_json(cli, "members", e), *m;
	const char *is = "is not a member";
	size_t i;
	int r = 0;

	json_array_foreach(members, i, m)
	{
		if ((uint64_t)jsontext_integer(m, "id") != g->number)
			continue;
		r = json_is_true(json_object_get(m, "voter"));
		is = r ? "is a voter in an uncommitted configuration"
		       : "is a learner";
		if (json_is_false(json_object_get(m, "config_committed")))
			r = 0;
	}
	if (!r && members != NULL)
		(void)snprintf(e->message, sizeof(e->message), "%s %llu %s",
		    status_member_noun(json_array_get(members, 0)),
		    (unsigned long long)g->number, is);
	json_decref(members);
	return r;
}

static int
reached_key(struct cli *cli, const struct goal *g, struct wire_error *e)
{
	struct client_answer answer;
	int r = 0;

	memset(e, 0, sizeof(*e));
	if (cli_try_get(cli, g->text, ASK_MS_MAX, &answer) == WIRE_OK)
		/* the response for a missing key is nil, which has one byte */
		r = answer.result.len > 1;
	else
		*e = answer.error;
	mp_buf_release(&answer.result);
	return r;
}

static const struct goal goals[] = {
    {.name = "leader", .reached = reached_leader},
    {.name = "ready", .reached = reached_ready},
    {.name = "healthy", .reached = reached_healthy},
    {.name = "applied", .operands = 1, .reached = reached_applied},
    {.name = "member", .operands = 2, .reached = reached_member},
    {.name = "key", .operands = 1, .reached = reached_key},
};

/*
 * Parse the condition of `raftctl wait` into *g.  Return a negative number if
 * the command should continue, else the exit status.
 */
static int
read_goal(struct cli *cli, int argc, char **argv, struct goal *g)
{
	if (argc == 0)
		return cli_usage(cli, "no condition given");
	g->name = NULL;
	for (size_t i = 0; i < sizeof(goals) / sizeof(goals[0]); i++)
		if (strcmp(goals[i].name, argv[0]) == 0)
			*g = goals[i];
	if (g->name == NULL)
		return cli_usage(cli, "unknown condition '%s'", argv[0]);
	if (argc - 1 != g->operands)
		return cli_usage(cli, "'wait %s' takes %d operand%s", g->name,
		    g->operands, g->operands == 1 ? "" : "s");
	if (g->reached == reached_key)
		g->text = argv[1];
	else if (g->operands > 0 && units_u64(argv[1], &g->number) < 0)
		return cli_usage(cli, "'wait %s' takes a number, not '%s'",
		    g->name, argv[1]);
	if (g->reached == reached_member && strcmp(argv[2], "voter") != 0)
		return cli_usage(cli,
		    "'wait member ID' must be followed by 'voter', not '%s'",
		    argv[2]);
	return -1;
}

/* Report success, with the parts that were not checked. */
static void
print_success(struct cli *cli, const struct goal *g, const char *what)
{
	char detail[FINDING_LEN_MAX] = "";
	size_t i, len;
	json_t *line;

	json_array_foreach(g->skipped, i, line)
	{
		if (!cli_wants_record(cli))
			warnx("%s", json_string_value(line));
		len = strlen(detail);
		(void)snprintf(detail + len, sizeof(detail) - len, "%s%s",
		    i > 0 ? "; " : "", json_string_value(line));
	}
	if (cli_wants_record(cli))
		cli_print_record(cli,
		    json_pack("{s:o, s:b, s:o}", "what", jsontext_string(what),
			"ok", 1, "detail", jsontext_string(detail)),
		    NULL);
}

static int
wait_for_goal(struct cli *cli, const struct goal *g, const char *what)
{
	struct wire_error e = {0}, seen = {0};
	uint32_t ms = POLL_MS_MIN, left;
	bool has_response = false;

	while (!g->reached(cli, g, &e)) {
		/* The last request may have only 1 ms.  If it gets no response,
		 * report the reason from the previous response. */
		if (e.status == WIRE_UNREACHABLE && has_response &&
		    cli_timed_out(cli))
			e = seen;
		has_response = e.status == WIRE_OK;
		seen = e;
		if (e.status == WIRE_USAGE || e.status == WIRE_DENIED ||
		    e.status == WIRE_METHOD)
			return cli_error(cli, &e); /* waiting does not help */
		if (cli_timed_out(cli)) {
			e.status = WIRE_TIMEOUT;
			if (e.cause[0] == '\0')
				memcpy(e.cause, e.message, sizeof(e.message));
			(void)snprintf(e.message, sizeof(e.message),
			    "timeout: condition '%.150s' is still false", what);
			return cli_error(cli, &e);
		}
		left = cli_left_ms(cli);
		cli_sleep(ms < left ? ms : left);
		ms = ms * 2 < POLL_MS_MAX ? ms * 2 : POLL_MS_MAX;
		/* discard the errors of this request */
		memset(&e, 0, sizeof(e));
	}
	print_success(cli, g, what);
	return 0;
}

/* Write the condition as the user would type it. */
static void
name_goal(const struct stop_request *r, int argc, char **argv, char *what,
    size_t size)
{
	size_t used = 0;

	for (unsigned i = 0; i < r->servers && used < size; i++)
		used += (size_t)snprintf(what + used, size - used,
		    "%s--can-stop %llu", used > 0 ? " " : "",
		    (unsigned long long)r->server[i]);
	for (unsigned i = 0; i < r->zones && used < size; i++)
		used += (size_t)snprintf(what + used, size - used,
		    "%s--can-stop-zone %s", used > 0 ? " " : "", r->zone[i]);
	for (int i = 0; i < argc && used < size; i++)
		used += (size_t)snprintf(what + used, size - used, "%s%s",
		    used > 0 ? " " : "", argv[i]);
}

int
cmd_wait(struct cli *cli, int argc, char **argv)
{
	struct goal g = {.reached = reached_healthy};
	struct health_options o;
	char what[256];
	int status = health_read_options(cli, argc, argv, &o);

	if (status >= 0)
		return status;
	argc -= optind;
	argv += optind;
	if ((argc > 0 || !o.asks_stop) &&
	    (status = read_goal(cli, argc, argv, &g)) >= 0)
		return status;
	if (o.asks_stop && g.reached != reached_healthy)
		return cli_usage(cli,
		    "--can-stop and --can-stop-zone cannot be combined with "
		    "the condition '%s'",
		    g.name);
	if (o.is_strict && g.reached != reached_healthy)
		return cli_usage(cli, "--strict is only for 'wait healthy'");
	cli->is_about_server = g.reached == reached_leader ||
			       g.reached == reached_ready ||
			       g.reached == reached_applied;
	g.options = &o;
	name_goal(&o.stop, argc, argv, what, sizeof(what));
	g.skipped = json_array();
	status = wait_for_goal(cli, &g, what);
	json_decref(g.skipped);
	return status;
}
