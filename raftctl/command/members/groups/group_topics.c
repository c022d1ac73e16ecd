/*
 * group_topics.c - find what Kafka's clients would lose with a stream group.
 *
 * The Kafka service places partitions and committed offsets by itself, so the
 * owner of a group may not know about them.
 */
#include <stdio.h>

#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/lib/kafka/topic_calls.h"
#include "raftctl/lib/kafka/topic_settings.h"

struct losses {
	struct topic_cluster cluster;
	struct topic_group *group;
	bool has_leader;
	json_t *elsewhere; /* its keys are the Kafka topics of other groups */
	unsigned count, shown;
	char names[80]; /* as many as fit into a message */
};

static void
add_loss(struct losses *l, struct mp_span name)
{
	const size_t len = strlen(l->names);

	if (l->count++ > 0 && len + name.len + 4 >= sizeof(l->names))
		return;
	l->shown++;
	(void)snprintf(l->names + len, sizeof(l->names) - len, "%s'%.*s'",
	    len > 0 ? ", " : "", (int)name.len, (const char *)name.p);
}

/* Return true if an error of the group itself must not prevent its removal. */
static bool
is_tolerated(enum wire_status st)
{
	return st == WIRE_DENIED || st == WIRE_NO_LEADER ||
	       st == WIRE_UNREACHABLE || st == WIRE_STOPPING;
}

/* ---- partitions ---------------------------------------------------------- */

/* Count a topic of the group unless raftctl has created it. */
static enum wire_status
check_topic(
    struct losses *l, struct mp_span name, const struct partition_record *r)
{
	struct topic_listing t = {.is_kafka = !settings_may_be_stream(r)};
	const enum wire_status st =
	    t.is_kafka || !l->has_leader
		? WIRE_OK
		: topic_describe(&l->cluster, l->group, name, &t);

	if (t.is_kafka)
		add_loss(l, name);
	l->has_leader &= st == WIRE_OK;
	return is_tolerated(st) ? WIRE_OK : st;
}

static enum wire_status
check_record(struct losses *l, const struct registry_key *k)
{
	const struct mp_span name = own_key_rest(k->key, REGISTRY_TOPICS);
	struct topic_record r = {.rev = 0};
	enum wire_status st = WIRE_OK;

	if (partition_record_read(k->value, &r.layout) < 0)
		return WIRE_OK; /* Kafka's clients cannot use it either */
	if (topic_record_has_group(&r, l->group->id))
		st = check_topic(l, name, &r.layout);
	else if (json_object_setn_new_nocheck(l->elsewhere,
		     (const char *)name.p, name.len, json_true()) < 0)
		st = topic_fail_memory(&l->cluster);
	topic_record_release(&r);
	return st;
}

/* Check the records after the key in `after`.  Empty it after the last page. */
static enum wire_status
check_record_page(struct losses *l, struct mp_buf *after)
{
	struct topic_cluster *c = &l->cluster;
	struct registry_page page;
	struct registry_key k;
	struct mp_buf b;
	enum wire_status st;

	own_keys_put_list(
	    &b, REGISTRY_TOPICS, mp_span(after->data, after->len), false);
	st = topic_call(c, c->first, "list", &b, CLIENT_READ, nullptr);
	if (st != WIRE_OK)
		return st;
	b = c->answer.result; /* further calls must not release the page */
	mp_buf_init(&c->answer.result);
	if (registry_page(mp_span(b.data, b.len), &page) < 0)
		st = topic_fail_response(c);
	while (st == WIRE_OK && registry_next_key(&page, &k) > 0)
		st = check_record(l, &k);
	mp_buf_reset(after);
	if (st == WIRE_OK && page.more)
		mp_put_raw(after, page.last.p, page.last.len);
	mp_buf_release(&b);
	return after->failed ? topic_fail_memory(c) : st;
}

/* ---- offsets ------------------------------------------------------------- */

/* Count a reader if it has an offset in a Kafka topic of other groups. */
static int
check_reader(struct losses *l, struct mp_cur *list, struct mp_span *name)
{
	struct mp_cur positions, one;
	struct mp_span raw, topic;
	struct mp_map m;
	uint32_t count, fields;

	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_bytes(&m, "reader", name, TOPIC_NAME_MAX) < 0 ||
	    mp_get(&m, "positions", &positions) < 0 ||
	    mp_read_array(&positions, &count) < 0)
		return -1;
	for (; count > 0; count--) {
		if (mp_read_raw(&positions, &raw) < 0)
			return -1;
		one = mp_cur_span(raw);
		if (mp_read_array(&one, &fields) < 0 ||
		    mp_read_bytes(&one, &topic) < 0)
			return -1;
		if (json_object_getn(l->elsewhere, (const char *)topic.p,
			topic.len) != nullptr) {
			add_loss(l, *name);
			break;
		}
	}
	return 0;
}

/* Check the readers after the name in `after`.  Empty it at the end. */
static enum wire_status
check_reader_page(struct losses *l, struct mp_buf *after)
{
	struct topic_cluster *c = &l->cluster;
	struct mp_span name = {nullptr, 0};
	struct mp_cur list;
	struct mp_buf b;
	struct mp_map m;
	enum wire_status st;
	uint32_t count;
	bool more;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, after->len > 0);
	if (after->len > 0)
		mp_put_kv_bin(&b, "after", after->data, after->len);
	st = topic_call(c, l->group, "stream.positions", &b, CLIENT_READ, &m);
	mp_buf_reset(after);
	if (st != WIRE_OK)
		return is_tolerated(st) ? WIRE_OK : st;
	if (mp_get_bool(&m, "more", &more) < 0 ||
	    mp_get(&m, "readers", &list) < 0 ||
	    mp_read_array(&list, &count) < 0)
		return topic_fail_response(c);
	for (; count > 0; count--)
		if (check_reader(l, &list, &name) < 0)
			return topic_fail_response(c);
	if (more)
		mp_put_raw(after, name.p, name.len);
	return after->failed ? topic_fail_memory(c) : WIRE_OK;
}

/* ---- the check ----------------------------------------------------------- */

/* Check all pages.  Return -1, or the exit status. */
static int
check_pages(struct cli *cli, struct losses *l,
    enum wire_status (*check)(struct losses *, struct mp_buf *),
    const char *what)
{
	char more[32] = "", text[WIRE_ERROR_TEXT_MAX];
	struct mp_buf after;
	enum wire_status st;

	mp_buf_init(&after);
	do
		st = check(l, &after);
	while (st == WIRE_OK && after.len > 0);
	mp_buf_release(&after);
	/* Only an administrator can remove a group, and may also read it. */
	if (st != WIRE_OK && st != WIRE_DENIED)
		return cli_fail(cli, st,
		    "cannot check for Kafka topics, use --force to skip that: "
		    "%s",
		    wire_error_text(&l->cluster.error, text));
	if (l->count == 0)
		return -1;
	if (l->count > l->shown)
		(void)snprintf(
		    more, sizeof(more), " and %u more", l->count - l->shown);
	return cli_fail(cli, WIRE_CONDITION,
	    "group '%s' has %s%s %s%s: delete %s first, or use --force to "
	    "destroy this data",
	    l->group->name, what, l->count > 1 ? "s" : "", l->names, more,
	    l->count > 1 ? "them" : "it");
}

int
group_check_topics(
    struct cli *cli, const struct placed_group *g, uint32_t timeout_ms)
{
	struct losses l = {
	    .has_leader = g->members.count > 0, .elsewhere = json_object()};
	struct client_config config = {.endpoints = cli->endpoints,
	    .first = cli->first,
	    .traceparent = cli->traceparent};
	int status = -1;

	cli_guard_cluster(cli, &config);
	if (topic_cluster_open(&l.cluster, &config, timeout_ms) != WIRE_OK ||
	    topic_find_group(&l.cluster, g->record.name, &l.group) != WIRE_OK)
		status = cli_error(cli, &l.cluster.error);
	if (status < 0)
		status = check_pages(cli, &l, check_record_page,
		    "partitions of the Kafka topic");
	if (status < 0 && l.has_leader && json_object_size(l.elsewhere) > 0)
		status = check_pages(cli, &l, check_reader_page,
		    "the offsets of the Kafka consumer group");
	json_decref(l.elsewhere);
	topic_cluster_close(&l.cluster);
	return status;
}
