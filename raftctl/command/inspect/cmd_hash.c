/*
 * cmd_hash.c - hash: print a digest of one server's state, or compare all
 * members.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/command/inspect/checks/check_groups.h"
#include "raftctl/command/inspect/checks/find_problems.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/client/client.h"

#define HASH_POLL_MS 20
#define SCOPE_MS_MAX 2000 /* time limit for finding out what was skipped */

static const struct output_column hash_columns[] = {
    {"ID", "id"},
    {"ENDPOINT", "endpoint"},
    {"GROUP", "group"},
    {"REV", "rev"},
    {"DIGEST", "digest"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {0},
};

static json_t *
hash_record(json_t *status, bool ok)
{
	return json_pack("{s:O?, s:O?, s:O?, s:O?, s:b}", "id",
	    json_object_get(status, "id"), "group",
	    json_object_get(status, "group"), "rev",
	    json_object_get(status, "rev"), "digest",
	    json_object_get(status, "digest"), "ok", ok);
}

static bool
is_equal(const struct member_answer_row *a, const struct member_answer_row *b,
    const char *key)
{
	return json_equal(json_object_get(a->status, key),
		   json_object_get(b->status, key)) == 1;
}

/*
 * Return the JSON object that holds a server's state digest as of entry
 * `index`.  Return NULL if the server no longer knows this digest.  The result
 * belongs to `answer`.
 */
static json_t *
digest_at(json_t *answer, json_int_t index)
{
	json_t *mark;
	size_t i;

	if (json_integer_value(json_object_get(answer, "index")) == index)
		return answer;
	json_array_foreach(json_object_get(answer, "marks"), i, mark)
	{
		if (json_integer_value(json_object_get(mark, "index")) == index)
			return mark;
	}
	return NULL;
}

static bool
all_have_digest(const struct member_answers *s, json_int_t index)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL &&
		    digest_at(s->rows[i].status, index) == NULL)
			return false;
	return true;
}

/*
 * Return the highest log index at which every responding server has a state
 * digest, or 0 if there is no such index.
 */
static json_int_t
common_index(const struct member_answers *s)
{
	json_int_t index, best = 0;
	json_t *first = NULL, *mark;
	size_t i;

	for (unsigned k = 0; k < s->count && first == NULL; k++)
		first = s->rows[k].status;
	index = json_integer_value(json_object_get(first, "index"));
	if (all_have_digest(s, index))
		best = index;
	json_array_foreach(json_object_get(first, "marks"), i, mark)
	{
		index = json_integer_value(json_object_get(mark, "index"));
		if (index > best && all_have_digest(s, index))
			best = index;
	}
	return best;
}

/*
 * In each response, replace "rev" and "digest" with the values that the server
 * had at log index `index`.
 */
static void
use_digests_at(struct member_answers *s, json_int_t index)
{
	json_t *answer, *then;

	for (unsigned i = 0; i < s->count; i++) {
		answer = s->rows[i].status;
		then = answer != NULL ? digest_at(answer, index) : NULL;
		if (then == NULL || then == answer)
			continue;
		(void)json_object_set(
		    answer, "rev", json_object_get(then, "rev"));
		(void)json_object_set(
		    answer, "digest", json_object_get(then, "digest"));
	}
}

/*
 * Return true if more than half of the responding servers have the same digest
 * as `row`.
 */
static bool
has_majority_digest(
    const struct member_answers *s, const struct member_answer_row *row)
{
	unsigned equal = 0, answered = 0;

	for (unsigned i = 0; i < s->count; i++) {
		if (s->rows[i].status == NULL)
			continue;
		answered++;
		equal += is_equal(row, &s->rows[i], "digest");
	}
	return equal * 2 > answered;
}

/* Add a row for each member to `rows`.  Return the exit status. */
static int
add_hashes(const struct member_answers *s, json_t *group, json_t *rows)
{
	bool all_ok = true;

	for (unsigned i = 0; i < s->count; i++) {
		const struct member_answer_row *row = &s->rows[i];
		const bool ok =
		    row->status != NULL && has_majority_digest(s, row);
		json_t *record = row->status == NULL
				     ? member_answer_record(row)
				     : hash_record(row->status, ok);

		if (row->status == NULL && group != NULL)
			(void)json_object_set(record, "group", group);
		all_ok = all_ok && ok;
		(void)json_array_append_new(rows, record);
	}
	return all_ok ? 0 : 1;
}

static bool
no_response(const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL)
			return false;
	return true;
}

/*
 * Warn that the digest of a stream group says nothing about stored records.
 * Without a status, the group may be a stream group.
 */
static void
warn_of_records(const struct cli *cli, json_t *status)
{
	const char *kind = json_string_value(json_object_get(status, "kind"));

	if (status == NULL || (kind != NULL && strcmp(kind, "streams") == 0))
		cli_warn(cli,
		    NOT_CHECKED "the stored records; the digest covers only "
				"the state, see 'raftctl health'");
}

static bool
has_row(const struct member_answers *s, uint64_t id)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].id == id)
			return true;
	return false;
}

/*
 * Return true if all members in a server's configuration have a row.  Print the
 * others.  Without a leader, only the endpoints have rows.
 */
static bool
covers_members(
    const struct cli *cli, const struct member_answers *s, json_t *status)
{
	json_t *config = json_object_get(status, "config"), *m;
	json_t *members = json_object_get(config, "members");
	bool ok = json_array_size(members) > 0;
	size_t i;

	if (!ok)
		cli_warn(cli,
		    NOT_CHECKED "servers that are not endpoints, because the "
				"members are unknown");
	json_array_foreach(members, i, m)
	{
		if (has_row(s, (uint64_t)jsontext_integer(m, "id")))
			continue;
		ok = false;
		cli_warn(cli,
		    NOT_CHECKED "%s %lld, because no endpoint leads to "
				"it, and no leader reports its address",
		    status_member_noun(status), jsontext_integer(m, "id"));
	}
	return ok;
}

/*
 * Check that all endpoints belong to one cluster.  A digest does not name its
 * cluster, so a server of another cluster can pass for the member with its ID.
 */
static bool
is_one_cluster(struct cli *cli)
{
	struct findings f = {json_array(), false};
	struct member_answers s;
	struct wire_error e;

	cli_restart_timeout(cli);
	(void)query_members(cli, "status", &s, &e);
	check_clusters(&f, &s);
	if (f.bad) {
		const char *detail = json_string_value(
		    json_object_get(json_array_get(f.list, 0), "detail"));

		/* Omit the advice, which is too long for an error message. */
		(void)fflush(stdout);
		(void)cli_fail(cli, WIRE_CONDITION, "%.*s",
		    (int)strcspn(detail, ";"), detail);
	}
	member_answers_release(&s);
	json_decref(f.list);
	return !f.bad;
}

/*
 * Print what a successful comparison has not covered.  Return the exit status,
 * which is 1 if a member is missing, or if an endpoint is in another cluster.
 */
static int
check_scope(struct cli *cli, const struct member_answers *s, bool warns)
{
	struct cli own = *cli;
	struct wire_error e;
	json_t *status;
	bool ok;

	own.timeout_ms = 2 * cli_request_ms(SCOPE_MS_MAX / 2);
	cli_restart_timeout(&own);
	status = call_for_json(&own, "status", &e);
	ok = s->members_known || covers_members(cli, s, status);
	if (warns && ok && s->count == 1)
		cli_warn(
		    cli, "nothing to compare: the group has only one member");
	if (warns)
		warn_of_records(cli, status);
	ok = is_one_cluster(&own) && ok;
	json_decref(status);
	cli->sync = own.sync;
	return ok ? 0 : 1;
}

static bool
lacks_replica(const struct member_answer_row *row)
{
	return row->error.status == WIRE_NO_LEADER &&
	       row->error.reason == WIRE_REASON_NONE;
}

/* Return true if the group is down: each server is silent or has no replica. */
static bool
is_down(const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL ||
		    (!lacks_replica(&s->rows[i]) &&
			s->rows[i].error.status != WIRE_UNREACHABLE &&
			s->rows[i].error.status != WIRE_TIMEOUT))
			return false;
	return !s->members_known;
}

/*
 * Drop the rows of servers that are no members of a silent group.  If there is
 * no other row, keep one, and let it state the group's own problem.
 */
static void
drop_bystanders(struct member_answers *s, const char *problem)
{
	struct wire_error *first = &s->rows[0].error;
	unsigned kept = 0;

	for (unsigned i = 0; i < s->count; i++)
		if (!lacks_replica(&s->rows[i]))
			s->rows[kept++] = s->rows[i];
	if (kept == 0)
		(void)snprintf(
		    first->cause, sizeof(first->cause), "%s", problem);
	s->count = kept > 0 ? kept : 1;
}

/*
 * Compare the members of the selected group.  Its number is NULL if the user
 * has selected it.  Only that group and group 1 get warnings of their own.
 * Unless `if_silent` is NULL, it is the error for a group that is down.
 */
static int
hash_group(struct cli *cli, json_t *number, const char *if_silent, json_t *rows)
{
	struct member_answers s;
	struct wire_error e;
	json_int_t index;
	int status = -1;
	bool answered, before = false;

	while (status < 0) {
		answered = query_members(cli, "hash", &s, &e) == WIRE_OK;
		/* If no server responds, report the error.  Make an exception
		 * if an earlier round got responses and the time limit has
		 * passed, because then the last request probably just ran out
		 * of time. */
		if (!answered && !(before && cli_timed_out(cli)))
			status = cli_error(cli, &e);
		else if (answered &&
			 ((index = common_index(&s)) > 0 || no_response(&s))) {
			if (if_silent != NULL && is_down(&s)) {
				drop_bystanders(&s, if_silent);
				(void)cli_fail(
				    cli, WIRE_NO_LEADER, "%s", if_silent);
			}
			use_digests_at(&s, index);
			status = add_hashes(&s, number, rows);
			if (status == 0)
				status = check_scope(
				    cli, &s, json_integer_value(number) <= 1);
		} else if (cli_timed_out(cli))
			status = cli_fail(cli, WIRE_TIMEOUT,
			    "timeout: cannot compare the hashes: the servers "
			    "did not report them for the same log index");
		before = true;
		member_answers_release(&s);
		if (status < 0)
			cli_sleep(HASH_POLL_MS);
	}
	return status;
}

/* Return the bits of the servers that have sent no digest of group 1. */
static uint32_t
find_silent(const struct placement *p, json_t *rows)
{
	uint32_t silent = UINT32_MAX;
	json_t *row;
	size_t i;

	json_array_foreach(rows, i, row)
	{
		if (jsontext_u64(row, "group") == 1 &&
		    json_object_get(row, "digest") != NULL)
			silent &= ~plan_bit(
			    placement_find_server(p, jsontext_u64(row, "id")));
	}
	return silent;
}

/* Compare the groups after group 1.  Return the first status that is not 0. */
static int
hash_other_groups(struct cli *cli, json_t *rows)
{
	struct placement p = {0};
	struct wire_error e = {0};
	bool has_streams = false;
	uint32_t silent;
	int status = 0;

	cli_restart_timeout(cli);
	if (peek_groups(cli, &p, &e) != WIRE_OK)
		status = cli_fail(cli, e.status,
		    "cannot list the groups: %s; compare only one with -g",
		    error_reason(&e));
	silent = find_silent(&p, rows);
	for (unsigned i = 0; i < p.count; i++) {
		json_t *number = json_integer(p.group[i].record.id);
		char text[12], cause[SILENT_TEXT_MAX];
		char if_silent[sizeof(cause) + REGISTRY_NAME_MAX + 16];
		struct cli in = placement_select_group(cli, text);
		int result;

		(void)snprintf(text, sizeof(text), "%u", p.group[i].record.id);
		cli_restart_timeout(&in);
		(void)snprintf(if_silent, sizeof(if_silent), "group '%s': %s",
		    p.group[i].record.name,
		    explain_silent_group(&p, &p.group[i], silent, cause));
		result = hash_group(&in, number, if_silent, rows);
		if (result != 0)
			(void)cli_fail(cli, WIRE_CONDITION,
			    "group '%s' is not confirmed; compare only one "
			    "group with -g",
			    p.group[i].record.name);
		status = status != 0 ? status : result;
		has_streams |= p.group[i].record.streams;
		client_sync_close(in.sync);
		json_decref(number);
	}
	if (has_streams && status == 0)
		warn_of_records(cli, NULL);
	placement_release(&p);
	return status;
}

static int
hash_all(struct cli *cli)
{
	json_t *rows = json_array(), *row;
	json_t *first =
	    client_group(cli->group) == NULL ? json_integer(1) : NULL;
	int status = hash_group(cli, first, NULL, rows);
	struct output_table t;
	size_t i;

	if (cli->group == NULL && json_array_size(rows) > 0) {
		const int others = hash_other_groups(cli, rows);

		status = status != 0 ? status : others;
	}
	if (json_array_size(rows) > 0) {
		output_begin(&t, cli->format, hash_columns);
		json_array_foreach(rows, i, row)
		    output_record(&t, json_incref(row));
		output_end(&t);
	}
	json_decref(first);
	json_decref(rows);
	return status;
}

int
cmd_hash(struct cli *cli, int argc, char **argv)
{
	json_t *j;
	bool all;
	int status;

	status = query_parse_options(cli, argc, argv, &all);
	if (status >= 0)
		return status;
	if (all)
		return hash_all(cli);
	cli->is_about_server = true;
	j = cli_call_object(cli, "status", &status);
	if (j == NULL)
		return status;
	status = 0;
	if (status_has_digest(j)) {
		cli_print_record(cli, hash_record(j, true), hash_columns);
		warn_of_records(cli, j);
	} else
		status = cli_fail(cli, WIRE_DENIED,
		    "the server withholds its digest: 'hash' needs the right "
		    "to read all keys");
	json_decref(j);
	return status;
}
