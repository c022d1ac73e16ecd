/*
 * topic_catalog.c - keep a list of all topics up to date.
 */
#include "raftd/kafka/coordinator/topic_catalog.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

#define POLL_MS 300
/* The list is read again if half of it is deleted, plus this many entries. */
#define SPARE_ENTRIES 4096

/* ---- entries ------------------------------------------------------------- */

static int
compare_names(const void *a, const void *b)
{
	return mp_span_compare(
	    *(const struct mp_span *)a, *(const struct mp_span *)b);
}

static struct catalog_entry *
find_entry(const struct topic_catalog *c, struct mp_span name)
{
	struct catalog_entry *const *e = tfind(&name, &c->root, compare_names);

	return e != NULL ? *e : NULL;
}

const struct catalog_entry *
catalog_find(const struct topic_catalog *c, struct mp_span name)
{
	const struct catalog_entry *e = find_entry(c, name);

	return e != NULL && e->id != 0 ? e : NULL;
}

/* Add a name as a deleted topic.  Return NULL if out of memory. */
static struct catalog_entry *
add_name(struct topic_catalog *c, struct mp_span name)
{
	struct catalog_entry *e, **all = c->entry;

	if (c->count == c->room) {
		all = reallocarray(
		    all, 2 * c->room + 16, sizeof(struct catalog_entry *));
		if (all == NULL)
			return NULL;
		c->entry = all;
		c->room = 2 * c->room + 16;
	}
	e = calloc(1, sizeof(*e) + name.len);
	if (e == NULL)
		return NULL;
	memcpy(e->text, name.p, name.len);
	e->name = mp_span(e->text, name.len);
	if (tsearch(e, &c->root, compare_names) == NULL) {
		free(e);
		return NULL;
	}
	all[c->count++] = e;
	c->deleted++;
	return e;
}

bool
catalog_set(struct topic_catalog *c, struct mp_span name, uint64_t id,
    struct mp_span record)
{
	struct catalog_entry *e = find_entry(c, name);
	struct partition_record layout;
	const int error =
	    id == 0 ? -ENOENT : partition_record_read(record, &layout);

	if (error == -ENOMEM)
		return false;
	if (e == NULL && (e = add_name(c, name)) == NULL) {
		if (error == 0)
			partition_record_release(&layout);
		return false;
	}
	if (e->id != 0) {
		partition_record_release(&e->layout);
		e->id = 0;
		c->deleted++;
	}
	if (error == 0) {
		e->layout = layout;
		e->id = id;
		c->deleted--;
	}
	c->version++;
	return true;
}

bool
catalog_allows(const struct topic_catalog *c, struct mp_span who,
    const struct catalog_entry *e)
{
	return c->kafka == NULL || who.p == NULL ||
	       rights_client_may_read(c->kafka, who, e->name, &e->layout);
}

static void
entry_free(void *entry)
{
	struct catalog_entry *e = entry;

	if (e->id != 0)
		partition_record_release(&e->layout);
	free(e);
}

void
catalog_reset(struct topic_catalog *c)
{
	tdestroy(c->root, entry_free);
	free(c->entry);
	c->root = NULL;
	c->entry = NULL;
	c->count = c->room = c->deleted = 0;
	c->rev = c->list_rev = 0;
	c->is_ready = false;
	c->era++;
	c->version++;
}

/* ---- updates ------------------------------------------------------------- */

/* Apply a list of records or events.  Set *key to its last key. */
static bool
apply_reply(struct topic_catalog *c, const struct client_reply *r,
    const char *list_name, struct mp_span *key, uint64_t *rev)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "rev", rev) < 0 ||
	    reply_list(&m, list_name, &list, &count) < 0)
		return false;
	for (; count > 0; count--) {
		struct mp_span name, record = {NULL, 0};
		uint64_t id; /* 0 in the event of a deletion */

		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "key", key, SIZE_MAX) < 0 ||
		    mp_get_u64(&m, "create_rev", &id) < 0 ||
		    (id != 0 &&
			mp_get_bytes(&m, "value", &record, SIZE_MAX) < 0))
			return false;
		name = own_key_rest(*key, OWN_KEYS_TOPICS);
		if (name.len > 0 && !catalog_set(c, name, id, record))
			return false;
	}
	return true;
}

static void
check_ready(struct topic_catalog *c, struct kafka *k)
{
	c->kafka = k;
	c->is_ready = rules_are_current(k) && c->rev != 0;
	c->version += c->rules_version != k->rules.version;
	c->rules_version = k->rules.version;
}

static void query_topics(
    struct topic_catalog *, struct kafka *, struct mp_span after);

static void
on_topics(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct topic_catalog *c = (struct topic_catalog *)call;
	struct mp_span last = {NULL, 0};
	struct mp_map m;
	uint64_t rev;
	bool more;

	if (!apply_reply(c, r, "records", &last, &rev) ||
	    reply_map(r, &m) < 0 || mp_get_bool(&m, "more", &more) < 0)
		return;
	if (c->list_rev == 0)
		c->list_rev = rev;
	if (more && last.len > 0) {
		query_topics(c, k, last);
		return;
	}
	c->rev = c->list_rev;
	check_ready(c, k);
}

static void
query_topics(struct topic_catalog *c, struct kafka *k, struct mp_span after)
{
	struct mp_buf b;

	own_keys_put_list(&b, OWN_KEYS_TOPICS, after, true);
	(void)own_call_run(&c->call, k, 1, "list", &b, CLIENT_READ, on_topics);
}

static void
on_topic_changes(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct topic_catalog *c = (struct topic_catalog *)call;
	struct mp_span last;
	uint64_t rev;

	(void)k;
	if (r->status == WIRE_COMPACTED || r->status == WIRE_TOO_LARGE)
		catalog_reset(c);
	else if (apply_reply(c, r, "events", &last, &rev))
		c->rev = rev;
}

static void
query_changes(struct topic_catalog *c, struct kafka *k)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, OWN_KEYS_TOPICS);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", true);
	mp_put_kv_u64(&b, "since", c->rev);
	mp_put_kv_u64(&b, "wait", 0);
	(void)own_call_run(
	    &c->call, k, 1, "watch.next", &b, CLIENT_READ, on_topic_changes);
}

void
catalog_poll(struct topic_catalog *c, struct kafka *k, uint64_t now_ms)
{
	check_ready(c, k);
	if (own_call_is_open(&c->call) || now_ms < c->next_poll_ms)
		return;
	c->next_poll_ms = now_ms + POLL_MS;
	if (c->rev != 0 && c->deleted <= c->count / 2 + SPARE_ENTRIES) {
		query_changes(c, k);
		return;
	}
	catalog_reset(c);
	query_topics(c, k, mp_span(NULL, 0));
}
