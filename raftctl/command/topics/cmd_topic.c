/*
 * cmd_topic.c - topic: list, show, configure and delete topics.
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/topics/change_topic.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/key_topics.h"
#include "raftctl/command/topics/list_topics.h"
#include "raftctl/lib/base/text/units.h"

#define CHANGES_MAX 64 /* Kafka has fewer settings */

const struct program_option cmd_topic_options[] = {
    {"keep", 0, "TIME", "with set: retention time of records, or 'forever'"},
    {"keep-size", 0, "SIZE", "with set: size limit per partition, or 'all'"},
    {"id", 0, "ID", "act only if the Kafka topic has this ID"},
    {"dry-run", 'n', NULL, "with rm: only print the topic"},
    {0},
};
enum { KEEP, KEEP_SIZE, ID, DRY_RUN };

struct topic_command {
	struct cli *cli;
	struct topic_cluster cluster;
	struct topic_group *selected; /* NULL: all groups */
	struct found_topic topic;     /* with `ls`, its name is the prefix */
	uint64_t id;		      /* 0: any */
	bool is_dry_run;
	struct setting_change change[CHANGES_MAX];
	unsigned changes;
	char limit[KEEP_SIZE + 1][24]; /* the two options as Kafka's values */
};

static struct mp_span
span_of(const char *s)
{
	return mp_span(s, strlen(s));
}

/* ---- subcommands --------------------------------------------------------- */

static int
exit_status(struct topic_command *a, enum wire_status st)
{
	return st == WIRE_OK ? 0 : cli_error(a->cli, &a->cluster.error);
}

/* Fail unless the topic that was found exists, and has the ID of --id. */
static enum wire_status
check_found(struct topic_command *a)
{
	const struct found_topic *t = &a->topic;

	if (t->kind == TOPIC_NONE)
		return fail_no_topic(&a->cluster, t);
	if (a->id == 0 || (t->kind == TOPIC_KAFKA && t->record.id == a->id))
		return WIRE_OK;
	return topic_fail(&a->cluster, WIRE_CONDITION,
	    "topic '%.*s' does not have the ID %" PRIu64, (int)t->name.len,
	    (const char *)t->name.p, a->id);
}

static enum wire_status
find_existing(struct topic_command *a)
{
	const enum wire_status st =
	    find_topic(&a->cluster, a->selected, &a->topic);

	return st == WIRE_OK ? check_found(a) : st;
}

static int
topic_ls(struct topic_command *a)
{
	return list_topics(a->cli, &a->cluster, a->selected, a->topic.name);
}

static int
topic_show(struct topic_command *a)
{
	const enum wire_status st = find_existing(a);

	return st == WIRE_OK ? show_topic(a->cli, &a->cluster, &a->topic)
			     : exit_status(a, st);
}

static int
topic_set(struct topic_command *a)
{
	uint64_t removals;
	enum wire_status st = read_removals(&a->cluster, &removals);

	if (st == WIRE_OK)
		st = find_existing(a);
	if (st == WIRE_OK && a->topic.kind == TOPIC_KEYS)
		st = topic_fail(&a->cluster, WIRE_USAGE,
		    "a topic in a key-value group has no settings: to let "
		    "entries expire, use 'append --ttl'");
	if (st == WIRE_OK)
		st = configure_topic(
		    &a->cluster, &a->topic, removals, a->change, a->changes);
	return st == WIRE_OK && cli_wants_record(a->cli)
		   ? show_topic(a->cli, &a->cluster, &a->topic)
		   : exit_status(a, st);
}

static enum wire_status
remove_keys(struct topic_command *a)
{
	bool keeps_positions;
	const enum wire_status st = key_topic_delete(
	    &a->cluster, a->topic.group[0], a->topic.name, &keeps_positions);

	if (st == WIRE_OK && keeps_positions)
		cli_warn(a->cli, "the positions of the topic's readers remain, "
				 "because this client may not list them");
	return st;
}

/*
 * Complete an interrupted deletion, and set *is_done if there was one.  A topic
 * that still exists then is a later one, and stays.
 */
static enum wire_status
resume_removal(struct topic_command *a, bool *is_done)
{
	struct topic_cluster *c = &a->cluster;
	struct found_topic *t = &a->topic;
	enum wire_status st = WIRE_OK;
	unsigned notes = 0;

	if (t->name.len <= TOPIC_NAME_MAX &&
	    (a->selected == NULL || a->selected->is_streams))
		st = finish_removal(c, t->name, &notes);
	*is_done = notes > 0;
	if (st != WIRE_OK || notes == 0)
		return st;
	st = find_topic(c, a->selected, t);
	if (st != WIRE_OK || t->kind == TOPIC_NONE)
		return st;
	return topic_fail(c, WIRE_CONDITION,
	    "an earlier deletion is now complete, but another topic '%.*s' "
	    "exists: to delete it, too, repeat the command",
	    (int)t->name.len, (const char *)t->name.p);
}

static enum wire_status
remove_named(struct topic_command *a)
{
	uint64_t removals;
	bool is_done;
	enum wire_status st = resume_removal(a, &is_done);

	if (st != WIRE_OK || is_done)
		return st;
	st = read_removals(&a->cluster, &removals);
	if (st == WIRE_OK)
		st = find_existing(a);
	if (st != WIRE_OK)
		return st;
	return a->topic.kind == TOPIC_KEYS
		   ? remove_keys(a)
		   : remove_topic(&a->cluster, &a->topic, removals);
}

static int
topic_rm(struct topic_command *a)
{
	enum wire_status st;
	json_t *j;

	if (a->is_dry_run)
		return topic_show(a);
	st = remove_named(a);
	if (st == WIRE_OK && cli_wants_record(a->cli)) {
		j = json_object();
		(void)output_set_bytes(
		    j, "topic", a->topic.name, a->cli->encoding);
		(void)json_object_set_new(j, "deleted", json_true());
		cli_print_record(a->cli, j, NULL);
	}
	return exit_status(a, st);
}

/* ---- arguments ----------------------------------------------------------- */

static const struct verb {
	const char *name, *operands;
	int (*run)(struct topic_command *);
} verbs[] = {
    {"ls", "at most one PREFIX", topic_ls},
    {"show", "one TOPIC", topic_show},
    {"set", "a TOPIC, and NAME=VALUE, --keep or --keep-size", topic_set},
    {"rm", "one TOPIC", topic_rm},
    {0},
};

static int
add_change(struct topic_command *a, struct mp_span name, const char *value)
{
	if (a->changes == CHANGES_MAX)
		return cli_usage(
		    a->cli, "too many settings: the limit is %d", CHANGES_MAX);
	a->change[a->changes++] = (struct setting_change){name, span_of(value)};
	return -1;
}

static int
parse_limit(struct topic_command *a, int option)
{
	const bool is_time = option == KEEP;
	uint64_t n = 0;

	if (strcmp(optarg, is_time ? "forever" : "all") != 0 &&
	    ((is_time ? units_duration_ms : units_size)(optarg, &n) < 0 ||
		n == 0 || n > INT64_MAX))
		return cli_usage(a->cli, "%s, not '%s'",
		    is_time ? "--keep must be a time such as 12h or 7d, or "
			      "'forever'"
			    : "--keep-size must be a size such as 500M or "
			      "50G, or 'all'",
		    optarg);
	(void)snprintf(a->limit[option], sizeof(a->limit[option]), "%" PRId64,
	    n == 0 ? -1 : (int64_t)n);
	return add_change(a,
	    span_of(is_time ? "retention.ms" : "retention.bytes"),
	    a->limit[option]);
}

static int
parse_topic_options(struct topic_command *a, int argc, char **argv)
{
	int option, status = -1;

	while (
	    status < 0 && (option = cli_next_option(a->cli, argc, argv)) >= 0)
		if (option == DRY_RUN)
			a->is_dry_run = true;
		else if (option != ID)
			status = parse_limit(a, option);
		else if (units_u64(optarg, &a->id) < 0 || a->id == 0)
			status = cli_usage(a->cli,
			    "--id must be a positive number, not '%s'", optarg);
	if (status >= 0)
		return status;
	return option == CLI_EXIT ? a->cli->status : -1;
}

static int
parse_operands(
    struct topic_command *a, const struct verb *v, int argc, char **argv)
{
	const bool is_set = v->run == topic_set;
	int status = -1;

	a->topic.name = span_of(optind < argc ? argv[optind++] : "");
	for (; is_set && optind < argc && status < 0; optind++) {
		const char *word = argv[optind], *sign = strchr(word, '=');

		status =
		    sign == NULL || sign == word
			? cli_usage(a->cli,
			      "a setting must be NAME=VALUE, not '%s'", word)
			: add_change(a, mp_span(word, (size_t)(sign - word)),
			      sign + 1);
	}
	if (status >= 0)
		return status;
	if (optind < argc || (a->topic.name.len == 0 && v->run != topic_ls) ||
	    (is_set && a->changes == 0))
		return cli_usage(
		    a->cli, "'topic %s' takes %s", v->name, v->operands);
	if (!is_set && a->changes > 0)
		return cli_usage(
		    a->cli, "--keep and --keep-size are only for 'topic set'");
	if (a->is_dry_run && v->run != topic_rm)
		return cli_usage(a->cli, "--dry-run is only for 'topic rm'");
	if (a->id != 0 && v->run == topic_ls)
		return cli_usage(a->cli, "--id is not for 'topic ls'");
	return -1;
}

static int
run_verb(struct topic_command *a, const struct verb *v)
{
	const enum wire_status st =
	    open_topics(a->cli, cli_left_ms(a->cli), &a->cluster, &a->selected);
	const int status = st == WIRE_OK ? v->run(a) : exit_status(a, st);

	topic_record_release(&a->topic.record);
	topic_cluster_close(&a->cluster);
	return status;
}

int
cmd_topic(struct cli *cli, int argc, char **argv)
{
	struct topic_command a = {.cli = cli};
	const struct verb *v = verbs;
	const char *verb;
	int status = parse_topic_options(&a, argc, argv);

	if (status >= 0)
		return status;
	verb = cli_verb(&argc, &argv);
	if (verb == NULL)
		return cli_usage(
		    cli, "'topic' requires a subcommand: ls, show, set or rm");
	while (v->name != NULL && strcmp(v->name, verb) != 0)
		v++;
	if (v->name == NULL)
		return cli_usage(cli,
		    "'topic' has no subcommand '%s': use ls, show, set or rm",
		    verb);
	status = parse_topic_options(&a, argc, argv);
	if (status < 0)
		status = parse_operands(&a, v, argc, argv);
	return status < 0 ? run_verb(&a, v) : status;
}
