/*
 * find_problems.c - find the problems of a cluster, for `health`, `doctor` and
 * `wait`.
 */
#include "raftctl/command/inspect/checks/find_problems.h"

#include <err.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/inspect/checks/check_groups.h"
#include "raftctl/command/inspect/checks/check_links.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/program/output/fit_terminal.h"

#define ASK_MS_MAX 1000 /* timeout of one request */
/* time limit for the list of members and the status of all servers */
#define SERVERS_MS_MAX 4000
/* Longest detail in one row of a table, which truncates cells at 255 bytes. */
#define ROW_LEN_MAX 200
#define ROW_LEN_MIN 20 /* even on a very narrow terminal */
/* A table repeats advice only if it is at most this long. */
#define REPEAT_LEN_MAX 60

/* ---- findings --------------------------------------------------------- */

void
add_finding(struct findings *f, const char *what, bool ok, const char *fmt, ...)
{
	char detail[FINDING_LEN_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(detail, sizeof(detail), fmt, ap);
	va_end(ap);
	f->bad = f->bad || !ok;
	(void)json_array_append_new(
	    f->list, json_pack("{s:s, s:b, s:o}", "what", what, "ok", ok,
			 "detail", jsontext_string(detail)));
}

const char *
error_reason(const struct wire_error *e)
{
	return e->cause[0] != '\0' ? e->cause : e->message;
}

json_t *
call_for_json(struct cli *cli, const char *method, struct wire_error *e)
{
	struct client_answer answer;
	json_t *j = NULL;

	memset(e, 0, sizeof(*e));
	if (cli_try_call(cli, method, NULL, CLIENT_READ, ASK_MS_MAX, &answer) ==
	    WIRE_OK)
		j = output_json(mp_span(answer.result.data, answer.result.len),
		    OUTPUT_AUTO);
	else
		*e = answer.error;
	mp_buf_release(&answer.result);
	if (j == NULL && e->status == WIRE_OK) {
		e->status = WIRE_PROTOCOL_ERROR;
		(void)snprintf(e->message, sizeof(e->message),
		    "malformed response to '%s'", method);
	}
	return j;
}

static void
check_member(struct findings *f, json_t *m)
{
	char what[32];
	const char *broken =
	    json_string_value(json_object_get(m, "link_error"));
	bool in_sync = json_is_true(json_object_get(m, "in_sync"));
	json_t *contact = json_object_get(m, "contact_ms");

	(void)snprintf(what, sizeof(what), "member %lld",
	    (long long)jsontext_integer(m, "id"));
	if (broken != NULL)
		add_finding(f, what, false,
		    "the leader cannot connect to it: %s", broken);
	else if (in_sync)
		add_finding(f, what, true, "in sync, lags by %lld entries",
		    (long long)jsontext_integer(m, "lag_entries"));
	else if (!json_is_integer(contact))
		add_finding(f, what, false,
		    "the leader has received no message from it");
	else
		add_finding(f, what, false,
		    "lags by %lld entries, last message %lld ms ago",
		    (long long)jsontext_integer(m, "lag_entries"),
		    (long long)json_integer_value(contact));
}

/*
 * Check that there is a leader and that it serves requests.  Return false if
 * not, because the remaining checks are then pointless.
 */
static bool
check_leader(struct findings *f, json_t *status)
{
	bool leader = json_is_integer(json_object_get(status, "leader"));
	bool ready = json_is_true(json_object_get(status, "ready"));

	if (leader)
		add_finding(f, "leader", true, "%s %lld in term %lld",
		    status_member_noun(status),
		    (long long)jsontext_integer(status, "leader"),
		    (long long)jsontext_integer(status, "term"));
	else
		add_finding(f, "leader", false,
		    "server %lld knows no leader in term %lld",
		    status_server(status),
		    (long long)jsontext_integer(status, "term"));
	add_finding(f, "ready", ready,
	    ready ? "requests are served" : "requests are not served");
	return leader && ready;
}

void
add_server_problems(struct findings *f, const struct member_answer_row *row)
{
	json_t *problems = json_object_get(row->status, "problems"), *p;
	char what[32];
	size_t i;

	(void)snprintf(
	    what, sizeof(what), "server %llu", member_row_server(row));
	json_array_foreach(problems, i, p)
	    add_finding(f, what, false, "%s", json_string_value(p));
	json_array_foreach(json_object_get(row->status, "warnings"), i, p)
	    add_finding(f, what, true, "%s", json_string_value(p));
}

/*
 * Return the cluster ID of a server, or NULL.  A server that waits to be added
 * has the ID 0.
 */
static const char *
get_cluster(json_t *server)
{
	const char *hex = json_string_value(json_object_get(server, "cluster"));

	return hex != NULL && hex[strspn(hex, "0")] != '\0' ? hex : NULL;
}

void
check_clusters(struct findings *f, const struct member_answers *s)
{
	const char *address, *first_address = NULL;
	json_t *server, *first = NULL;

	json_object_foreach(s->server_at, address, server)
	{
		if (get_cluster(server) == NULL)
			continue;
		if (first == NULL) {
			first = server;
			first_address = address;
		}
		if (strcmp(get_cluster(first), get_cluster(server)) == 0)
			continue;
		add_finding(f, "cluster", false,
		    "server %lld at %s is not in the same cluster as server "
		    "%lld at %s; if an address is wrong, remove it "
		    "from " ENDPOINT_SOURCES "; otherwise stop the server "
		    "that is in the wrong cluster, move its data directory "
		    "away, and start it with 'peer' and 'join' instead of "
		    "'bootstrap'; if no cluster works yet, set it up again "
		    "with the same 'bootstrap' and 'cluster', or the same "
		    "snapshot and options, as the others",
		    status_server(server), address, status_server(first),
		    first_address);
	}
}

/* Report a member that does not respond to this client. */
static void
add_silent_member(struct findings *f, const struct member_answer_row *row)
{
	char what[32];

	(void)snprintf(
	    what, sizeof(what), "server %llu", member_row_server(row));
	if (row->is_quarantined)
		add_finding(f, what, false, QUARANTINED);
	else if (row->is_unfit)
		add_finding(f, what, false, NOT_WORKING);
	else
		add_finding(f, what, true,
		    NOT_CHECKED "its disk and its own problems, because it "
				"does not respond to this client (%s)",
		    error_reason(&row->error));
}

void
check_servers(struct cli *cli, struct findings *f, enum check_extent extent)
{
	struct cli own = *cli;
	struct wire_error e;
	struct member_answers s;

	/* The command's time limit may be nearly over.  A server with a problem
	 * must not pass the check because it had no time to respond. */
	if (!f->bad) {
		own.timeout_ms = 2 * cli_request_ms(SERVERS_MS_MAX / 2);
		cli_restart_timeout(&own);
	}
	(void)query_members(&own, "status", &s, &e);
	cli->sync = own.sync;
	check_clusters(f, &s);
	for (unsigned i = 0; i < s.count; i++) {
		json_t *status = s.rows[i].status;

		if (status != NULL)
			add_server_problems(f, &s.rows[i]);
		else if (s.rows[i].id != 0)
			add_silent_member(f, &s.rows[i]);
		if (json_is_false(json_object_get(status, "ready")))
			check_links(f, status);
	}
	check_groups(cli, f, &s, extent, NULL);
	member_answers_release(&s);
}

void
check_leadership(struct cli *cli, struct findings *f, struct wire_error *e)
{
	json_t *status, *members, *m;
	size_t i;
	bool serves;

	status = call_for_json(cli, "status", e);
	if (status == NULL) {
		add_finding(f, "server", false, "%s", error_reason(e));
		return;
	}
	serves = check_leader(f, status);
	json_decref(status);
	if (!serves)
		return;
	members = call_for_json(cli, "members", e);
	if (members == NULL) {
		add_finding(f, "members", false, "%s", error_reason(e));
		return;
	}
	json_array_foreach(members, i, m) check_member(f, m);
	json_decref(members);
}

/* Return the room that the other columns leave for the details. */
static size_t
get_row_len_max(const struct findings *f)
{
	size_t used = strlen("WHAT"), i;
	const size_t width = fit_width();
	json_t *row;

	json_array_foreach(f->list, i, row) used =
	    MAX(used, json_string_length(json_object_get(row, "what")));
	used += strlen("  yes  ");
	return width < used + ROW_LEN_MIN ? ROW_LEN_MIN
					  : MIN(width - used, ROW_LEN_MAX);
}

/* Return the length of the first row of a detail.  Prefer to break at ';'. */
static size_t
get_row_len(const char *detail, size_t len_max)
{
	size_t len = strlen(detail), blank = 0;

	if (len <= len_max)
		return len;
	for (size_t i = 1; i <= len_max; i++) {
		if (detail[i] != ' ' && detail[i - 1] != ',')
			continue;
		if (detail[i - 1] == ';')
			return i;
		blank = i;
	}
	return blank > 0 ? blank : utf8_start(detail, len_max);
}

/*
 * Copy a detail, and reword the cause that servers of different clusters
 * report.  The servers cannot change this text, because they compare it.
 */
static void
reword_detail(const char *detail, char out[FINDING_LEN_MAX])
{
	static const char cause[] =
	    ": created or restored with different "
	    "members, name, snapshot, --start or --advance";
	const char *at = strstr(detail, cause);

	if (at == NULL)
		(void)snprintf(out, FINDING_LEN_MAX, "%s", detail);
	else
		(void)snprintf(out, FINDING_LEN_MAX,
		    "%.*s (created or restored differently)%s",
		    (int)(at - detail), detail, at + strlen(cause));
}

/*
 * Replace the advice after "; " by a reference, if an earlier finding had the
 * same advice.  `seen` maps each advice to the subject of its first finding.
 */
static void
shorten_advice(char *detail, json_t *what, json_t *seen)
{
	char *advice = strstr(detail, "; ");
	const char *first;

	if (advice == NULL || strlen(advice) <= REPEAT_LEN_MAX)
		return;
	first = json_string_value(json_object_get(seen, advice));
	if (first == NULL)
		(void)json_object_set(seen, advice, what);
	else
		(void)snprintf(advice,
		    FINDING_LEN_MAX - (size_t)(advice - detail),
		    "; see '%s' above", first);
}

/* Add a finding to a table.  Continue a long detail in further rows. */
static void
add_rows(struct output_table *t, json_t *finding, json_t *seen, size_t len_max)
{
	char detail[FINDING_LEN_MAX];
	const char *rest = detail;
	json_t *row = json_copy(finding);

	reword_detail(
	    json_string_value(json_object_get(finding, "detail")), detail);
	shorten_advice(detail, json_object_get(finding, "what"), seen);
	if (json_is_true(json_object_get(row, "ok")) &&
	    strncmp(detail, NOT_CHECKED, strlen(NOT_CHECKED)) == 0)
		(void)json_object_set_new(row, "ok", json_string("?"));
	for (;;) {
		size_t len = get_row_len(rest, len_max);

		(void)json_object_set_new(
		    row, "detail", json_stringn(rest, len));
		output_record(t, row);
		rest += len + (rest[len] == ' ');
		if (*rest == '\0')
			return;
		row = json_pack("{s:s, s:s}", "what", " ", "ok", " ");
	}
}

/* Explain the subjects of a table that has a problem in a row for a member. */
static void
print_legend(const struct cli *cli, const struct findings *f)
{
	json_t *row;
	size_t i;

	json_array_foreach(f->list, i, row)
	{
		if (json_is_true(json_object_get(row, "ok")) ||
		    strncmp(json_string_value(json_object_get(row, "what")),
			"member ", 7) != 0)
			continue;
		(void)fflush(stdout);
		warnx("a row 'member N' shows how the other servers see %s",
		    cli->group == NULL ? "server N"
				       : "the member with this ID");
		return;
	}
}

int
findings_print(struct cli *cli, struct findings *f)
{
	static const struct output_column columns[] = {
	    {"WHAT", "what"}, {"OK", "ok"}, {"DETAIL", "detail"}, {0}};
	struct output_table t;
	json_t *row, *seen = json_object();
	const size_t len_max = get_row_len_max(f);
	size_t i;

	output_begin(&t, cli->format, columns);
	json_array_foreach(f->list, i, row)
	{
		if (t.format == OUTPUT_TEXT)
			add_rows(&t, row, seen, len_max);
		else
			output_record(&t, json_incref(row));
	}
	output_end(&t);
	json_decref(seen);
	if (t.format == OUTPUT_TEXT)
		print_legend(cli, f);
	return f->bad ? 1 : 0;
}
