/*
 * topic_route.c - lead a command without -g to the groups of a Kafka topic.
 */
#include "raftctl/command/topics/route/topic_route.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/topics/route/stream_search.h"
#include "raftctl/lib/kafka/topic_calls.h"
#include "raftctl/lib/records/registry.h"

#define REFRESH_MS 2000 /* timeout for a server that does not respond */
#define LINKS (1 + PARTITION_GROUPS_MAX)

bool
route_is_open(const struct topic_route *r)
{
	return r->layout.parts == 0 && !r->is_shadowed && !r->is_denied &&
	       (r->cli->group == NULL || r->cli->group[0] == '\0') &&
	       strlen(r->topic) <= TOPIC_NAME_MAX;
}

/* Replace the layout if the topic has a record.  Group 1 is selected. */
static enum wire_status
read_layout(struct topic_route *r, bool is_stale, unsigned flags,
    struct client_answer *a)
{
	char key[sizeof(REGISTRY_TOPICS) + TOPIC_NAME_MAX];
	struct partition_record layout;
	struct mp_buf b = {0};
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;

	(void)snprintf(key, sizeof(key), REGISTRY_TOPICS "%s", r->topic);
	mp_put_array(&b, 2);
	mp_put_bin(&b, key, strlen(key));
	mp_put_map(&b, is_stale);
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	(void)cli_try_call(r->cli, "get", &b, CLIENT_READ | flags,
	    is_stale ? REFRESH_MS : UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) == 0 &&
	    partition_record_read(value, &layout) == 0) {
		partition_record_release(&r->layout);
		r->layout = layout;
		(void)mp_get_u64(&m, "mod_rev", &r->layout_rev);
	}
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

/* Return true if a result of `list` has an entry of the topic. */
static bool
has_entry(const char *topic, struct mp_span result)
{
	char prefix[TOPIC_NAME_MAX + 2], id[ENTRY_ID_LEN + 1];
	struct mp_cur c = mp_cur_span(result);
	struct watch w = {.key = prefix};
	struct mp_map m;
	uint32_t count;

	(void)snprintf(prefix, sizeof(prefix), "%s/", topic);
	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "records", &c) < 0 ||
	    mp_read_array(&c, &count) < 0)
		return false;
	while (count-- > 0 && mp_read_raw(&c, &w.raw) == 0)
		if (watch_entry_id(&w, id)[0] != '\0')
			return true;
	return false;
}

/* Write the parameters of `list` for the first entries of a topic. */
static void
put_entry_query(struct mp_buf *b, const char *topic, bool is_stale)
{
	char key[TOPIC_NAME_MAX + 3];
	const size_t len = (size_t)snprintf(key, sizeof(key), "%s/0", topic);

	mp_put_array(b, 2);
	mp_put_bin(b, key, len - 1);
	mp_put_map(b, 4 + is_stale);
	if (is_stale)
		mp_put_kv_str(b, "read", "stale");
	mp_put_kv_bin(b, "from", key, len);
	key[len - 1] = '9' + 1;
	mp_put_kv_bin(b, "to", key, len);
	mp_put_kv_bool(b, "keys_only", true);
	mp_put_kv_u64(b, "limit", 16);
}

/* Find out whether group 1 has entries of the topic. */
static enum wire_status
find_entries(struct topic_route *r, bool is_stale, unsigned flags,
    struct client_answer *a)
{
	struct mp_buf b = {0};

	put_entry_query(&b, r->topic, is_stale);
	r->is_shadowed =
	    cli_try_call(r->cli, "list", &b, CLIENT_READ | flags,
		is_stale ? REFRESH_MS : UINT32_MAX, a) == WIRE_OK &&
	    has_entry(r->topic, mp_span(a->result.data, a->result.len));
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	/* A client can have rights only in the stream groups. */
	return a->status == WIRE_DENIED ? WIRE_OK : a->status;
}

enum wire_status
route_find_hidden(
    struct topic_route *r, unsigned flags, struct client_answer *a)
{
	enum wire_status st;

	if (!route_is_open(r))
		return WIRE_OK;
	st = read_layout(r, false, flags, a);
	/* WIRE_USAGE: the record's key would exceed key-max. */
	r->is_denied = st == WIRE_DENIED || st == WIRE_USAGE;
	if (r->layout.parts == 0)
		return r->is_denied ? WIRE_OK : st;
	return find_entries(r, false, flags, a);
}

enum wire_status
route_find(struct topic_route *r, unsigned flags, struct client_answer *a)
{
	const enum wire_status st = route_find_hidden(r, flags, a);

	if (st != WIRE_OK || r->is_shadowed)
		partition_record_release(&r->layout);
	return st;
}

enum wire_status
route_check_streams(
    struct topic_route *r, unsigned flags, struct client_answer *a)
{
	char group[REGISTRY_NAME_MAX + 1], text[sizeof(a->error.message)];
	struct topic_route own = {.cli = r->cli, .topic = r->topic};
	enum wire_status st;

	if (!route_is_open(r) ||
	    !search_stream_groups(r->cli, r->topic, flags, group))
		return WIRE_OK;
	st = find_entries(&own, false, flags, a);
	if (st != WIRE_OK || own.is_shadowed)
		return st;
	if (r->needs_keys)
		(void)snprintf(text, sizeof(text),
		    "topic '%.100s' is in the stream group '%s', but '%s' "
		    "needs a key-value group: use another name, or -g 1",
		    r->topic, group, r->cli->command->name);
	else
		(void)snprintf(text, sizeof(text),
		    "topic '%.100s' is in the stream group '%s': use -g %s, or "
		    "-g 1 for another topic in memory",
		    r->topic, group, group);
	return cli_set_error(a, WIRE_USAGE, text);
}

struct entry_query {
	const char *topic;
	bool has_entries;
};

static void
entries_cb(const struct client_reply *reply, void *ctx)
{
	struct entry_query *q = ctx;

	q->has_entries = has_entry(q->topic, reply->result);
}

enum wire_status
route_find_checked(
    struct topic_route *r, unsigned flags, struct client_answer *a)
{
	struct entry_query q = {.topic = r->topic};
	struct mp_buf b = {0};
	enum wire_status st;

	if (!route_is_open(r))
		return WIRE_OK;
	if (cli_connect(r->cli, a) != WIRE_OK)
		return a->status;
	/* This call shares the round trip of route_find(). */
	put_entry_query(&b, r->topic, false);
	if (!b.failed)
		(void)client_call(client_sync_client(r->cli->sync), "list",
		    mp_span(b.data, b.len), CLIENT_READ | flags,
		    cli_left_ms(r->cli), entries_cb, &q);
	mp_buf_release(&b);
	st = route_find(r, flags, a);
	client_sync_finish(r->cli->sync);
	return st != WIRE_OK || q.has_entries
		   ? st
		   : route_check_streams(r, flags, a);
}

void
route_hide(struct topic_route *r)
{
	r->is_shadowed |= r->layout.parts > 0;
	route_release(r);
}

static void
use_link(struct topic_route *r, unsigned i)
{
	struct cli *cli = r->cli;

	/* The servers before this one in the list may be down. */
	if (cli->sync != NULL && r->current == 0)
		cli->first = client_sync_server(cli->sync);
	r->link[r->current].sync = cli->sync;
	cli->sync = r->link[i].sync;
	cli->group = i == 0 ? NULL : r->link[i].name;
	r->link[i].sync = NULL;
	r->current = i;
}

void
route_refresh(struct topic_route *r)
{
	struct client_answer a;

	if (r->layout.parts == 0)
		return;
	use_link(r, 0);
	cli_restart_timeout(r->cli);
	if (read_layout(r, true, CLIENT_ONCE, &a) == WIRE_OK)
		(void)find_entries(r, true, CLIENT_ONCE, &a);
}

uint32_t
route_group(const struct topic_route *r, uint64_t partition)
{
	return partition < r->layout.parts
		   ? partition_record_group(&r->layout, (uint32_t)partition)
		   : 0;
}

static void
close_links(struct topic_route *r)
{
	if (r->current != 0)
		use_link(r, 0);
	for (unsigned i = 1; i < LINKS; i++) {
		client_sync_close(r->link[i].sync);
		r->link[i] = (struct route_link){.group = 0};
	}
}

void
route_select(struct topic_route *r, uint32_t group)
{
	unsigned i = 1;

	if (group == 0)
		return;
	while (i < LINKS && r->link[i].group != 0 && r->link[i].group != group)
		i++;
	if (i == LINKS) { /* the topic was created again in other groups */
		close_links(r);
		i = 1;
	}
	if (r->link[i].group == 0)
		(void)snprintf(r->link[i].name, sizeof(r->link[i].name),
		    "%" PRIu32, group);
	r->link[i].group = group;
	use_link(r, i);
	if (r->cli->sync == NULL) {
		const struct client_config config =
		    cli_client_config(r->cli, cli_left_ms(r->cli));

		/* After an error, the next call tries again, and reports it. */
		(void)client_sync_open_beside(
		    r->link[0].sync, &config, &r->cli->sync, NULL);
	}
}

void
route_release(struct topic_route *r)
{
	close_links(r);
	partition_record_release(&r->layout);
}

bool
route_is_lost(const struct topic_route *r, struct wire_error *e)
{
	struct client_answer a;

	if (r->current == 0)
		return false;
	/* The method has no parameters, so only the group can be invalid. */
	(void)cli_try_call(r->cli, "status", NULL,
	    CLIENT_READ | CLIENT_ANY_SERVER | CLIENT_ONCE, UINT32_MAX, &a);
	mp_buf_release(&a.result);
	if (a.status != WIRE_USAGE)
		return false;
	*e = a.error;
	e->status = WIRE_ABSENT;
	(void)snprintf(e->message, sizeof(e->message),
	    "topic '%.60s' has lost its partitions in the removed group %s: "
	    "restore that group with 'raftsnap load -g', or delete the topic "
	    "with 'raftctl topic rm'",
	    r->topic, r->link[r->current].name);
	return true;
}

enum wire_status
route_refuse(const struct topic_route *r, struct client_answer *a)
{
	char text[sizeof(a->error.message)];

	(void)snprintf(text, sizeof(text),
	    "'%.100s' is a Kafka topic, but '%s' needs a key-value group: use "
	    "another name, or -g 1",
	    r->topic, r->cli->command->name);
	return cli_set_error(a, WIRE_USAGE, text);
}
