/*
 * cmd_erase.c - erase: remove all deleted data from the files of all replicas,
 * and wait until each has confirmed that.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/erase/commands.h"
#include "raftctl/command/erase/erase_group.h"
#include "raftctl/command/erase/erase_leftovers.h"
#include "raftctl/command/inspect/checks/check_erasure.h"
#include "raftctl/command/inspect/checks/find_problems.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"

/* A replica keeps a file for up to a minute after a backup has read it. */
#define PATIENCE_MS 90000
#define DETAIL_MAX 640

const struct program_option cmd_erase_options[] = {
    {"dry-run", 'n', NULL, "only say what would be given up"},
    {0},
};

static const struct output_column columns[] = {
    {"GROUP", "group"},
    {"NAME", "name"},
    {"ID", "id"},
    {"ERASED", "erased"},
    {"DETAIL", "detail"},
    {0},
};

static const struct output_column text_columns[] = {
    {"GROUP", "group"},
    {"NAME", "name"},
    {"SERVER", "server"},
    {"MEMBER", "id"},
    {"ERASED", "erased"},
    {"DETAIL", "detail"},
    {0},
};

struct groups {
	struct erasure *group;
	unsigned count;
};

static const char *
get_text(json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key));
}

static const char *
get_detail(json_t *leftover)
{
	const char *detail = get_text(leftover, "detail");

	return detail != NULL ? detail : "a server has not been checked";
}

/* ---- the groups ---------------------------------------------------------- */

static void
add_group(struct groups *all, uint32_t id, const char *name, bool streams)
{
	struct erasure *g = &all->group[all->count++];

	(void)snprintf(g->number, sizeof(g->number), "%u", id);
	(void)snprintf(g->name, sizeof(g->name), "%s", name);
	g->streams = streams;
}

static bool
is_selected(const struct cli *cli, uint32_t id, const char *name)
{
	char number[12];

	(void)snprintf(number, sizeof(number), "%u", id);
	return cli->group == NULL || strcmp(cli->group, number) == 0 ||
	       strcmp(cli->group, name) == 0;
}

/*
 * List the selected groups.  Group 1 comes last, because the removal of a topic
 * from the others deletes keys there.  Return -1, or the exit status.
 */
static int
list_groups(struct cli *cli, struct groups *all)
{
	struct cli first = placement_select_group(cli, "1");
	struct placement p;
	struct wire_error e;
	int status = -1;

	if (placement_read_registry(&first, &p, &e) != WIRE_OK)
		status = cli_error(cli, &e);
	else if ((all->group = calloc(p.count + 1, sizeof(*all->group))) ==
		 NULL)
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	for (unsigned i = 0; all->group != NULL && i < p.count; i++) {
		const struct registry_group *r = &p.group[i].record;

		if (is_selected(cli, r->id, r->name))
			add_group(all, r->id, r->name, r->streams);
	}
	if (all->group != NULL && is_selected(cli, 1, "1"))
		add_group(all, 1, "1", false);
	if (status < 0 && all->count == 0)
		status = cli_usage(cli, "no such group: '%s'", cli->group);
	placement_release(&p);
	client_sync_close(first.sync);
	return status;
}

/* ---- the notice ---------------------------------------------------------- */

static void
name_unreached(const struct cli *cli, const struct erasure *g)
{
	json_t *r;
	size_t i;

	if (g->error.status != WIRE_OK)
		cli_warn(cli, "cannot reach group '%s': %s", g->name,
		    error_reason(&g->error));
	json_array_foreach(g->replicas, i, r)
	{
		char name[MEMBER_NAME_MAX];

		if (get_text(r, "error") != NULL)
			cli_warn(cli, "cannot reach %s of group '%s': %s",
			    member_name(jsontext_u64(r, "id"),
				jsontext_u64(r, "server"), name),
			    g->name, get_text(r, "error"));
	}
}

static bool
has_flag(const struct erasure *g, const char *key)
{
	return json_is_true(json_object_get(g->compaction, key));
}

static void
print_notice(struct cli *cli, const struct groups *all)
{
	bool has_keys = false, has_streams = false;

	for (unsigned i = 0; i < all->count; i++) {
		has_keys |= !all->group[i].streams;
		has_streams |= all->group[i].streams;
	}
	cli_warn(cli, "erasing gives up the old log, so that raftsnap cannot "
		      "go back to an earlier time with it");
	if (has_keys)
		cli_warn(cli, "it discards the history of keys: reads and "
			      "watches of earlier revisions fail");
	if (has_streams)
		cli_warn(cli,
		    "a stream group with deletions rewrites its older "
		    "records, and the next backup saves them again");
	cli_warn(cli,
	    "it does not reach backups and the directories of removed servers");
	for (struct erasure *g = all->group; g < all->group + all->count; g++) {
		erasure_read_status(cli, g);
		name_unreached(cli, g);
		if (g->streams)
			erasure_ask_leader(cli, g, 0);
		if (has_flag(g, "has_compacted"))
			cli_warn(cli,
			    "it compacts the topics of group '%s' that have "
			    "this policy; tombstones keep their keys until "
			    "they expire",
			    g->name);
		if (has_flag(g, "has_aborted"))
			cli_warn(cli,
			    "it removes the aborted records of group '%s'",
			    g->name);
	}
}

static json_t *
find_leftovers(struct cli *cli, const struct groups *all, bool waits)
{
	const char *group =
	    cli->group != NULL && all->count > 0 ? all->group[0].number : "0";

	return erasure_find_leftovers(
	    cli, (uint32_t)strtoul(group, NULL, 10), waits);
}

static void
name_leftovers(struct cli *cli, const struct groups *all)
{
	json_t *found = find_leftovers(cli, all, false), *row;
	size_t i;

	json_array_foreach(found, i, row) cli_warn(cli, "%s", get_detail(row));
	json_decref(found);
}

/* ---- waiting ------------------------------------------------------------- */

enum replica_state { REPLICA_DONE, REPLICA_SILENT, REPLICA_BUSY };

static bool
is_erased(json_t *replica)
{
	return json_is_true(json_object_get(replica, "erased"));
}

/* Return true if a replica has aborted records that its leader can remove. */
static bool
awaits_leader(const struct erasure *g, json_t *replica)
{
	return g->compaction != NULL &&
	       json_is_true(json_object_get(replica, "aborted"));
}

static bool
never_cleans(json_t *replica)
{
	const char *waits = get_text(replica, "waits");

	return waits != NULL && strcmp(waits, "off") == 0;
}

/* Return the highest state of a group's replicas. */
static enum replica_state
get_state(const struct erasure *g)
{
	enum replica_state state =
	    g->error.status != WIRE_OK ? REPLICA_SILENT : REPLICA_DONE;
	json_t *r;
	size_t i;

	json_array_foreach(g->replicas, i, r)
	{
		if (get_text(r, "error") != NULL)
			state = REPLICA_SILENT;
		else if ((!is_erased(r) || awaits_leader(g, r)) &&
			 !never_cleans(r))
			return REPLICA_BUSY;
	}
	return state;
}

/* Return true if a replica that is not blocked reports something new. */
static bool
has_advanced(json_t *before, json_t *replicas)
{
	json_t *r;
	size_t i;

	json_array_foreach(replicas, i, r)
	{
		if (json_is_false(json_object_get(r, "blocked")) &&
		    !json_equal(r, json_array_get(before, i)))
			return true;
	}
	return false;
}

/* Poll a group.  Return true if it has made progress. */
static bool
poll_group(struct cli *cli, struct erasure *g)
{
	json_t *before = json_incref(g->replicas);
	bool advances;

	erasure_poll(cli, g);
	advances = has_advanced(before, g->replicas);
	json_decref(before);
	return advances;
}

static uint64_t
get_patience_ms(const struct cli *cli)
{
	return cli->has_timeout ? cli_limit_ms(cli) : PATIENCE_MS;
}

/*
 * Wait until no replica is busy, or none has advanced within the time limit.  A
 * replica that falls silent after a long wait gets the usual time to return.
 */
static void
await_groups(struct cli *cli, const struct groups *all)
{
	const uint64_t patience_ms = get_patience_ms(cli);
	uint64_t advanced_ms = mono_ms(), busy_ms = advanced_ms;

	for (bool is_first = true;; is_first = false) {
		enum replica_state state = REPLICA_DONE;

		for (unsigned i = 0; i < all->count; i++) {
			struct erasure *g = &all->group[i];

			if (g->index == 0)
				continue;
			if ((is_first || get_state(g) != REPLICA_DONE) &&
			    poll_group(cli, g))
				advanced_ms = busy_ms = mono_ms();
			if (get_state(g) > state)
				state = get_state(g);
		}
		if (state == REPLICA_BUSY)
			busy_ms = mono_ms();
		if (state == REPLICA_DONE ||
		    mono_ms() - advanced_ms >= patience_ms ||
		    mono_ms() - busy_ms >= cli_limit_ms(cli))
			return;
		cli_sleep(ERASE_POLL_MS);
	}
}

/* ---- the result ---------------------------------------------------------- */

static void
describe_split(json_t *split, char detail[DETAIL_MAX])
{
	const char *topic = get_text(split, "topic");
	const unsigned long long count = jsontext_u64(split, "partitions");

	(void)snprintf(detail, DETAIL_MAX,
	    "in %llu partition%s, trimmed records share a batch with live "
	    "ones: trim partition %llu of topic '%s' before offset %llu",
	    count, count == 1 ? "" : "s",
	    (unsigned long long)jsontext_u64(split, "partition"),
	    topic != NULL ? topic : "?",
	    (unsigned long long)jsontext_u64(split, "end"));
}

/* Return WIRE_OK if a group has compacted all.  Otherwise set `detail`. */
static enum wire_status
judge_compaction(const struct erasure *g, char detail[DETAIL_MAX])
{
	const char *topic = get_text(g->compaction, "topic");
	const char *waits = get_text(g->compaction, "waits");

	if (!g->streams || json_is_true(json_object_get(g->compaction, "done")))
		return WIRE_OK;
	if (g->compaction == NULL) {
		(void)snprintf(detail, DETAIL_MAX,
		    "the leader is older than version 1.17, so compacted "
		    "topics and aborted transactions can keep old values");
		return WIRE_CONDITION;
	}
	if (waits == NULL)
		(void)snprintf(detail, DETAIL_MAX, "the leader lags");
	else
		(void)snprintf(detail, DETAIL_MAX,
		    "partition %llu of topic '%s' can keep replaced values: %s",
		    (unsigned long long)jsontext_u64(
			g->compaction, "partition"),
		    topic != NULL ? topic : "?",
		    strcmp(waits, "lag") == 0
			? "lower its min.compaction.lag.ms"
		    : strcmp(waits, "transaction") == 0
			? "a transaction is still open"
			: "the leader's Kafka service has not compacted it");
	return erasure_is_held_by_lag(g) ? WIRE_CONDITION : WIRE_TIMEOUT;
}

/* Return WIRE_OK if a replica has erased all.  Otherwise set `detail`. */
static enum wire_status
judge_replica(const struct erasure *g, json_t *r, char detail[DETAIL_MAX])
{
	json_t *split = json_object_get(r, "split");

	if (get_text(r, "error") != NULL) {
		(void)snprintf(detail, DETAIL_MAX, "%s", get_text(r, "error"));
		return (enum wire_status)jsontext_integer(r, "status");
	}
	if (!is_erased(r)) {
		describe_erasure_wait(r, detail, DETAIL_MAX);
		return never_cleans(r) ? WIRE_CONDITION : WIRE_TIMEOUT;
	}
	if (awaits_leader(g, r)) {
		(void)snprintf(detail, DETAIL_MAX,
		    "the leader has not overwritten the aborted records");
		return WIRE_TIMEOUT;
	}
	if (has_flag(g, "has_aborted") &&
	    json_object_get(r, "aborted") == NULL) {
		(void)snprintf(detail, DETAIL_MAX,
		    "the server is older than version 1.17, so it keeps "
		    "aborted records");
		return WIRE_CONDITION;
	}
	if (!json_is_object(split))
		return judge_compaction(g, detail);
	describe_split(split, detail);
	return WIRE_CONDITION;
}

struct report {
	struct output_table table;
	struct wire_error error; /* of the row that best explains a failure */
	bool has_cause;		 /* that replica is not just waiting */
};

/* Print a row.  Text names the member only if its server is unknown. */
static void
print_row(struct output_table *t, json_t *row)
{
	if (t->format == OUTPUT_TEXT &&
	    (jsontext_u64(row, "server") != 0 || jsontext_u64(row, "id") == 0))
		(void)json_object_del(row, "id");
	output_record(t, row);
}

/* Print a row.  `replica` is NULL if the whole group has failed. */
static void
add_row(struct report *report, const struct erasure *g, json_t *replica,
    enum wire_status status, const char *detail)
{
	print_row(&report->table,
	    json_pack("{s:I, s:s, s:O?, s:O?, s:b, s:o, s:O?, s:n}", "group",
		(json_int_t)strtoll(g->number, NULL, 10), "name", g->name, "id",
		json_object_get(replica, "id"), "endpoint",
		json_object_get(replica, "endpoint"), "erased",
		status == WIRE_OK, "detail",
		status == WIRE_OK ? json_null() : jsontext_string(detail),
		"server", json_object_get(replica, "server"), "file"));
	if (status == WIRE_OK || report->has_cause)
		return;
	report->has_cause = !json_is_false(json_object_get(replica, "blocked"));
	report->error.status = status;
	(void)snprintf(report->error.message, sizeof(report->error.message),
	    "group '%.40s': %.200s", g->name, detail);
}

/* Print a row for each file that remains, and each server that is unchecked. */
static void
add_leftovers(struct cli *cli, const struct groups *all, struct report *report)
{
	struct wire_error *e = &report->error;
	json_t *found = find_leftovers(cli, all, e->status == WIRE_OK), *row;
	const size_t count = json_array_size(found);
	size_t i;

	json_array_foreach(found, i, row)
	{
		if (e->status == WIRE_OK) {
			e->status =
			    (enum wire_status)jsontext_integer(row, "status");
			(void)snprintf(e->message, sizeof(e->message), "%s%s",
			    get_detail(row),
			    count > 1 ? "; the rows name more" : "");
		}
		(void)json_object_del(row, "status");
		(void)json_object_update_new(
		    row, json_pack(
			     "{s:n, s:n, s:b}", "name", "id", "erased", false));
		print_row(&report->table, json_incref(row));
	}
	json_decref(found);
}

/* Print the rows, check the other files, and return the exit status. */
static int
conclude(struct cli *cli, const struct groups *all)
{
	struct report report = {.error = {.status = WIRE_OK}};
	char detail[DETAIL_MAX] = "";
	json_t *r;
	size_t k;

	output_begin(&report.table, cli->format, columns);
	if (report.table.format == OUTPUT_TEXT)
		report.table.columns = text_columns;
	for (const struct erasure *g = all->group; g < all->group + all->count;
	     g++) {
		if (g->error.status != WIRE_OK) {
			add_row(&report, g, NULL, g->error.status,
			    error_reason(&g->error));
			continue;
		}
		json_array_foreach(g->replicas, k, r)
		    add_row(&report, g, r, judge_replica(g, r, detail), detail);
	}
	(void)fflush(stdout);
	add_leftovers(cli, all, &report);
	output_end(&report.table);
	(void)fflush(stdout);
	return report.error.status == WIRE_OK
		   ? 0
		   : cli_fail(cli, report.error.status,
			 "the erasure is not confirmed: %s",
			 error_reason(&report.error));
}

int
cmd_erase(struct cli *cli, int argc, char **argv)
{
	struct groups all = {NULL, 0};
	bool is_dry_run = false;
	int status;

	while ((status = cli_next_option(cli, argc, argv)) >= 0)
		is_dry_run = true;
	if (status == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli,
		    "'erase' takes no operands: first delete the data with "
		    "'del' or 'topic', and then erase all that was deleted");
	status = list_groups(cli, &all);
	if (status < 0)
		print_notice(cli, &all);
	if (status < 0 && is_dry_run)
		name_leftovers(cli, &all);
	if (status < 0 && !is_dry_run) {
		for (unsigned i = 0; i < all.count; i++)
			erasure_begin(cli, &all.group[i], get_patience_ms(cli));
		await_groups(cli, &all);
		status = conclude(cli, &all);
	}
	for (unsigned i = 0; i < all.count; i++) {
		json_decref(all.group[i].replicas);
		json_decref(all.group[i].compaction);
	}
	free(all.group);
	return status < 0 ? 0 : status;
}
