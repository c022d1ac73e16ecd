/*
 * check_rules.c - find servers that enforce other access rules, for `doctor`.
 */
#include "raftctl/command/inspect/checks/check_rules.h"

#include <sys/param.h>

#include "raftctl/lib/base/text/jsontext.h"

#define WHAT "access rules"

/* Return the digest of the file, null without a file, or NULL if unknown. */
static json_t *
get_file(const json_t *status)
{
	return json_object_get(status, "access_file");
}

static bool
files_differ(const json_t *status, const json_t *other)
{
	return get_file(status) != NULL && get_file(other) != NULL &&
	       !json_equal(get_file(status), get_file(other));
}

/* Return a server with the most common file, or NULL if none reports one. */
static const struct member_answer_row *
find_usual(const struct member_answers *s)
{
	const struct member_answer_row *usual = NULL;
	unsigned most = 0;

	for (unsigned i = 0; i < s->count; i++) {
		unsigned same = 0;

		for (unsigned k = 0; k < s->count; k++)
			same += json_equal(get_file(s->rows[i].status),
				    get_file(s->rows[k].status)) != 0;
		if (same > most) {
			most = same;
			usual = &s->rows[i];
		}
	}
	return usual;
}

static void
check_file(struct findings *f, const struct member_answer_row *row,
    const struct member_answer_row *usual)
{
	const char *how = "has other rules in its access file than";

	if (!files_differ(row->status, usual->status))
		return;
	if (json_is_null(get_file(row->status)))
		how = "has no access file, unlike";
	else if (json_is_null(get_file(usual->status)))
		how = "has an access file, unlike";
	add_finding(f, WHAT, false,
	    "server %llu %s server %llu; give all servers the same setting "
	    "'access' and file, and restart or reload them",
	    member_row_server(row), how, member_row_server(usual));
}

/* Each process reads the file, so a group that starts later can differ. */
static void
check_replicas(struct findings *f, const struct member_answer_row *row,
    const json_t *replicas)
{
	json_t *replica;
	size_t i;

	json_array_foreach(replicas, i, replica)
	{
		if (jsontext_u64(replica, "server") != row->id ||
		    !files_differ(replica, row->status))
			continue;
		add_finding(f, WHAT, false,
		    "on server %llu, groups 1 and %llu have read different "
		    "versions of the access file; reload the server",
		    member_row_server(row),
		    (unsigned long long)jsontext_u64(replica, "group"));
		return;
	}
}

static void
check_reload(struct findings *f, const struct member_answer_row *row)
{
	/* The server reports refused certificates as a problem of its own. */
	if (json_is_true(json_object_get(row->status, "reload_refused")) &&
	    !json_is_true(json_object_get(row->status, "tls_files_refused")))
		add_finding(f, "reload", false,
		    "server %llu has refused its last reload, and keeps its "
		    "old access rules; correct the cause of 'reload.failed' "
		    "in its log, and reload it",
		    member_row_server(row));
}

static void
check_version(
    struct findings *f, const struct member_answer_row *row, uint64_t current)
{
	if (json_object_get(row->status, "access_version") != NULL &&
	    jsontext_u64(row->status, "access_version") < current)
		add_finding(f, WHAT, false,
		    "server %llu does not enforce version %llu of the stored "
		    "rules yet: it lags in group 1, or one of its processes "
		    "is stalled",
		    member_row_server(row), (unsigned long long)current);
}

void
check_rules(
    struct findings *f, const struct member_answers *s, const json_t *replicas)
{
	const struct member_answer_row *usual = find_usual(s);
	uint64_t current = 0;

	for (unsigned i = 0; i < s->count; i++)
		current = MAX(
		    current, jsontext_u64(s->rows[i].status, "access_stored"));
	for (unsigned i = 0; i < s->count && usual != NULL; i++) {
		check_file(f, &s->rows[i], usual);
		check_replicas(f, &s->rows[i], replicas);
		check_reload(f, &s->rows[i]);
		check_version(f, &s->rows[i], current);
	}
}
