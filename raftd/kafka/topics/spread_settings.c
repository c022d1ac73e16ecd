/*
 * spread_settings.c - pass changed settings of a topic to its stream groups.
 */
#include "raftd/kafka/topics/spread_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define REFUSED_NS 1000000000ull /* several polls */

static void
on_next_note(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct mp_span key;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	uint64_t rev;

	if (r->status == WIRE_OK && reply_map(r, &m) == 0 &&
	    reply_list(&m, "records", &list, &count) == 0 && count > 0 &&
	    mp_read_mapping(&list, &m) == 0 &&
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) == 0 &&
	    mp_get_u64(&m, "mod_rev", &rev) == 0 &&
	    mp_span_skip(&key, SETTINGS_NOTES))
		(void)settings_handle_note(k, key, rev);
	if (!own_call_is_open(call))
		cluster_poll_now(k); /* there may be notes elsewhere */
}

/* Read only the next note, because a poll would list many for each one. */
static void
on_settings_note_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	const struct settings_note *n = &k->settings_note;
	const struct own_key key =
	    own_keys_settings(n->group, mp_span(n->topic, n->len));
	struct mp_buf b;

	if (r->status != WIRE_OK)
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, SETTINGS_NOTES);
	mp_put_map(&b, 3);
	mp_put_kv_bin(&b, "after", key.text, key.len);
	mp_put_kv_u64(&b, "limit", 1);
	mp_put_kv_str(&b, "read", "stale");
	(void)own_call_run(call, k, 1, "list", &b, CLIENT_READ, on_next_note);
}

/* Delete the note, unless a newer change has written it again. */
static void
delete_settings_note(struct kafka *k)
{
	struct settings_note *n = &k->settings_note;
	struct mp_buf b;

	own_keys_end_settings(&b, n->group, mp_span(n->topic, n->len), n->rev);
	(void)own_call_run(
	    &n->call, k, 1, "txn", &b, 0, on_settings_note_deleted);
}

static void
on_configured(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct settings_note *n = &k->settings_note;

	(void)call;
	/* A topic that is being restored must not hold up the others. */
	if (r->status == WIRE_BUSY) {
		n->refused =
		    own_keys_settings(n->group, mp_span(n->topic, n->len));
		n->refused_until_ns = process_now(&k->process) + REFUSED_NS;
	}
	/* A missing topic gets its settings when it is created. */
	if (r->status == WIRE_OK || r->status == WIRE_ABSENT ||
	    r->status == WIRE_CONDITION)
		delete_settings_note(k);
}

static void
send_settings(struct kafka *k, bool has_age)
{
	struct settings_note *n = &k->settings_note;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, n->topic, n->len);
	settings_put_change(&b, &n->draft.settings, n->version, n->id, has_age);
	(void)own_call_run(
	    &n->call, k, n->group, "stream.configure", &b, 0, on_configured);
}

static void
on_stored_age(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	const struct settings_note *n = &k->settings_note;

	(void)call;
	if (r->status == WIRE_OK)
		send_settings(
		    k, !topics_lacks_age(r, mp_span(n->topic, n->len)));
}

static void
on_settings_record(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct settings_note *n = &k->settings_note;
	struct partition_record layout;
	struct mp_span record;
	struct mp_buf b;
	int found = own_keys_read(r, &record, &n->version);

	if (found == 0)
		delete_settings_note(k);
	if (found <= 0 || partition_record_read(record, &layout) < 0)
		return;
	settings_begin(&n->draft, &layout.settings);
	partition_record_release(&layout);
	n->id = own_keys_created(r);
	if (!settings_omit_age(&n->draft.settings)) {
		send_settings(k, true);
		return;
	}
	topics_begin_query(&b, mp_span(n->topic, n->len), 1);
	mp_put_kv_u64(&b, "limit", 1);
	(void)own_call_run(
	    call, k, n->group, "stream.topics", &b, CLIENT_READ, on_stored_age);
}

static bool
is_group_deleted(const struct cluster *c, uint32_t group)
{
	for (unsigned i = 0; i < c->groups; i++)
		if (c->streams[i].group == group)
			return c->streams[i].is_deleted;
	return false;
}

static bool
is_postponed(struct kafka *k, struct mp_span name)
{
	const struct settings_note *n = &k->settings_note;
	const struct mp_span key = mp_span(n->refused.text, n->refused.len);

	return process_now(&k->process) < n->refused_until_ns &&
	       mp_span_compare(name, own_key_rest(key, SETTINGS_NOTES)) <= 0;
}

bool
settings_handle_note(struct kafka *k, struct mp_span name, uint64_t rev)
{
	struct settings_note *n = &k->settings_note;
	const uint8_t *slash = memchr(name.p, '/', name.len);
	const struct streams *s;
	struct own_key key;
	struct mp_buf b;

	if (slash == NULL ||
	    (size_t)(name.p + name.len - slash) - 1 > sizeof(n->topic) ||
	    is_postponed(k, name))
		return true;
	if (own_call_is_open(&n->call))
		return false;
	n->group = (uint32_t)strtoul((const char *)name.p, NULL, 10);
	n->rev = rev;
	n->len = (size_t)(name.p + name.len - slash) - 1;
	memcpy(n->topic, slash + 1, n->len);
	if (is_group_deleted(&k->cluster, n->group))
		delete_settings_note(k);
	s = cluster_streams(k, n->group);
	if (s == NULL || !s->has_replica || s->leader != k->cluster.self)
		return false;
	key = own_keys_topic(mp_span(n->topic, n->len));
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key.text, key.len);
	(void)own_call_run(
	    &n->call, k, 1, "get", &b, CLIENT_READ, on_settings_record);
	return false;
}
