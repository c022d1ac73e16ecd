/*
 * cmd_status.c - status: print the status of one server or of all members.
 */
#include <err.h>
#include <stdio.h>
#include <sys/param.h>

#include "raftctl/command/inspect/checks/check_links.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/output/fit_terminal.h"

static const struct output_column status_columns[] = {
    {"ID", "id"},
    {"ENDPOINT", "endpoint"},
    {"CLIENT", "client"},
    {"ROLE", "role"},
    {"LEADER", "leader"},
    {"TERM", "term"},
    {"LAST", "last"},
    {"COMMIT", "commit"},
    {"APPLIED", "applied"},
    {"REV", "rev"},
    {"DIGEST", "digest"},
    {"UNSAFE", "unsafe"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {"LEVEL", "level"},
    {"STORE", "store_bytes"},
    {0},
};

/* A narrow terminal loses these columns, in this order. */
static const char *const dispensable[] = {"digest", "client", "last", "commit",
    "endpoint", "level", "store_bytes", "rev", "term", NULL};

static void
warn_of_links(json_t *status)
{
	struct findings f = {json_array(), false};
	json_t *finding;
	size_t i;

	check_links(&f, status);
	json_array_foreach(f.list, i, finding)
	    warnx("%s: %s", json_string_value(json_object_get(finding, "what")),
		json_string_value(json_object_get(finding, "detail")));
	json_decref(f.list);
}

/*
 * Print the problems of a server below the table.  The column OK means only
 * that it has responded.  The other formats are for scripts, which find this
 * information in the record.
 */
static void
warn_of_problems(const struct output_table *t, json_t *status)
{
	const long long id = status_server(status);
	json_t *problems = json_object_get(status, "problems");
	const char *problem = json_string_value(json_array_get(problems, 0));

	if (t->format != OUTPUT_TEXT)
		return;
	(void)fflush(stdout);
	if (json_is_false(json_object_get(status, "ready"))) {
		warnx("server %lld responds, but is not ready%s%s", id,
		    problem != NULL ? ": " : "",
		    problem != NULL ? problem : "");
		warn_of_links(status);
		return;
	}
	for (size_t i = 1; problem != NULL; i++) {
		warnx("server %lld: %s", id, problem);
		problem = json_string_value(json_array_get(problems, i));
	}
}

static int
status_all(struct cli *cli)
{
	struct member_answers s;
	struct wire_error e;
	struct output_table t;
	uint64_t members = 0;
	bool ok = true;

	if (query_members(cli, "status", &s, &e) != WIRE_OK) {
		member_answers_release(&s);
		return cli_error(cli, &e);
	}
	output_begin(&t, cli->format, status_columns);
	for (unsigned i = 0; i < s.count; i++) {
		ok = ok && s.rows[i].status != NULL;
		members =
		    MAX(members, jsontext_u64(s.rows[i].status, "members"));
		output_record(&t, member_answer_record(&s.rows[i]));
	}
	fit_end_table(&t, dispensable);
	for (unsigned i = 0; i < s.count; i++)
		warn_of_problems(&t, s.rows[i].status);
	if (!s.members_known && s.count < members) {
		ok = false;
		(void)fflush(stdout);
		cli_warn(cli,
		    "without a leader, the endpoints lead to only %u of %llu "
		    "members: list all of them with -s",
		    s.count, (unsigned long long)members);
	}
	member_answers_release(&s);
	return ok ? 0 : 1;
}

int
cmd_status(struct cli *cli, int argc, char **argv)
{
	struct output_table t;
	json_t *j;
	bool all;
	int status;

	status = query_parse_options(cli, argc, argv, &all);
	if (status >= 0)
		return status;
	if (all)
		return status_all(cli);
	cli->is_about_server = true;
	j = cli_call_object(cli, "status", &status);
	if (j == NULL)
		return status;
	output_begin(&t, cli->format, status_columns);
	output_record(&t, json_incref(j));
	fit_end_table(&t, dispensable);
	warn_of_problems(&t, j);
	json_decref(j);
	return 0;
}
