/*
 * find_topic.c - find the topic that `raftctl topic` acts on.
 */
#include "raftctl/command/topics/find_topic.h"

#include "raftctl/command/topics/key_topics.h"

enum wire_status
open_topics(const struct cli *cli, uint32_t timeout_ms, struct topic_cluster *c,
    struct topic_group **selected)
{
	struct client_config config = {.endpoints = cli->endpoints,
	    .first = cli->first,
	    .traceparent = cli->traceparent};
	const char *group = cli->group;
	enum wire_status st;

	cli_guard_cluster(cli, &config);
	st = topic_cluster_open(c, &config, timeout_ms);
	*selected = NULL;
	return st == WIRE_OK && group != NULL && group[0] != '\0'
		   ? topic_find_group(c, group, selected)
		   : st;
}

/* Add the topic of one group to the result, if the group has one. */
static enum wire_status
search_group(
    struct topic_cluster *c, struct topic_group *g, struct found_topic *t)
{
	struct topic_listing listing = {.is_hidden = false};
	enum wire_status st = WIRE_OK;
	bool exists = false;
	uint64_t restore;

	if (!g->is_streams)
		st = key_topic_exists(c, g, t->name, &exists);
	else if (t->name.len <= TOPIC_NAME_MAX)
		st = topic_describe(c, g, t->name, &listing);
	if (st != WIRE_OK || (!exists && listing.name.len == 0))
		return st;
	restore = listing.is_hidden ? listing.restore : 0;
	if (t->kind == TOPIC_KAFKA)
		return topic_fail(c, WIRE_USAGE,
		    "both Kafka and group 1 have a topic '%.*s': select one of "
		    "its groups with -g",
		    (int)t->name.len, (const char *)t->name.p);
	if (t->groups > 0 && (restore == 0 || restore != t->restore ||
				 t->groups == PARTITION_GROUPS_MAX))
		return topic_fail(c, WIRE_USAGE,
		    "groups '%s' and '%s' both have a topic '%.*s': select one "
		    "with -g",
		    t->group[0]->name, g->name, (int)t->name.len,
		    (const char *)t->name.p);
	t->kind = g->is_streams ? TOPIC_STREAM : TOPIC_KEYS;
	t->group[t->groups++] = g;
	t->restore = restore;
	return WIRE_OK;
}

/* Search the groups in which the client may read the topic. */
static enum wire_status
search_cluster(struct topic_cluster *c, struct found_topic *t)
{
	struct topic_group *g;

	STAILQ_FOREACH (g, &c->groups, link) {
		const enum wire_status st = search_group(c, g, t);

		if (st != WIRE_OK && st != WIRE_DENIED)
			return st;
		/* A group that is down must not stop the work on a Kafka
		 * topic.  Only group 1 is searched then, the default of -g. */
		if (t->kind == TOPIC_KAFKA)
			break;
	}
	if (t->kind == TOPIC_NONE && !c->has_all_groups)
		return topic_fail(c, WIRE_DENIED,
		    "this client may not list the groups: select one with -g");
	return WIRE_OK;
}

enum wire_status
find_topic(struct topic_cluster *c, struct topic_group *selected,
    struct found_topic *t)
{
	enum wire_status st = WIRE_OK;

	topic_record_release(&t->record);
	*t = (struct found_topic){.name = t->name};
	if ((selected == NULL || selected->is_streams) &&
	    t->name.len <= TOPIC_NAME_MAX)
		st = topic_read_record(c, t->name, &t->record);
	if (st != WIRE_OK)
		return st;
	if (selected == NULL ? t->record.rev != 0
			     : topic_record_has_group(&t->record, selected->id))
		t->kind = TOPIC_KAFKA;
	if (selected == NULL)
		return search_cluster(c, t);
	return t->kind == TOPIC_KAFKA ? WIRE_OK : search_group(c, selected, t);
}

enum wire_status
fail_no_topic(struct topic_cluster *c, const struct found_topic *t)
{
	return topic_fail(c, WIRE_ABSENT,
	    t->record.rev != 0 ? "topic '%.*s' is in other groups: omit -g"
			       : "no such topic: '%.*s'",
	    (int)t->name.len, (const char *)t->name.p);
}

enum wire_status
check_kafka_right(struct topic_cluster *c, const struct found_topic *t)
{
	if (c->has_all_groups)
		return WIRE_OK;
	return topic_fail(c, WIRE_DENIED,
	    "to change a Kafka topic, a client needs the right to write "
	    "'%.*s/' in the group '*'",
	    (int)t->name.len, (const char *)t->name.p);
}
