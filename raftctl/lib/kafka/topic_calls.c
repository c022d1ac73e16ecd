/*
 * topic_calls.c - blocking calls about topics, to all groups of a cluster.
 */
#include "raftctl/lib/kafka/topic_calls.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- errors -------------------------------------------------------------- */

enum wire_status
topic_fail(struct topic_cluster *c, enum wire_status st, const char *fmt, ...)
{
	char text[sizeof(c->error.message)];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	c->error = (struct wire_error){.status = st};
	wire_copy_text(c->error.message, sizeof(c->error.message),
	    (const uint8_t *)text, strlen(text));
	return st;
}

enum wire_status
topic_fail_response(struct topic_cluster *c)
{
	(void)topic_fail(c, WIRE_PROTOCOL_ERROR, "malformed response");
	return WIRE_PROTOCOL_ERROR;
}

enum wire_status
topic_fail_memory(struct topic_cluster *c)
{
	(void)topic_fail(c, WIRE_BUG, "out of memory");
	return WIRE_BUG;
}

enum wire_status
topic_fail_call(struct topic_cluster *c, const struct topic_group *g,
    const struct wire_error *e)
{
	char text[WIRE_ERROR_TEXT_MAX];

	c->error = *e;
	if (g == c->first)
		return e->status;
	(void)topic_fail(
	    c, e->status, "group '%s': %s", g->name, wire_error_text(e, text));
	c->error.reason = e->reason;
	return e->status;
}

/* ---- calls --------------------------------------------------------------- */

/* Open a connection like client_sync_open_beside(). */
static int
open_group(struct topic_cluster *c, struct topic_group *g,
    struct client_sync *owner, struct errtext *et)
{
	struct client_config config = c->config;
	char number[12];

	/* A group that is created later can have the same name. */
	(void)snprintf(number, sizeof(number), "%u", g->id);
	config.group = g->id != 0 ? number : g->name;
	config.finds_replicas = true;
	if (c->first->sync != NULL)
		config.first = client_sync_server(c->first->sync);
	return client_sync_open_beside(owner, &config, &g->sync, et);
}

static enum wire_status
connect_group(struct topic_cluster *c, struct topic_group *g)
{
	struct errtext et = {""};
	const int error = g->sync == NULL ? open_group(c, g, NULL, &et) : 0;

	if (error == -ENOMEM)
		return topic_fail_memory(c);
	if (error < 0)
		return topic_fail(c,
		    error == -EHOSTUNREACH ? WIRE_UNREACHABLE : WIRE_USAGE,
		    "%s", et.text);
	return WIRE_OK;
}

enum wire_status
topic_call(struct topic_cluster *c, struct topic_group *g, const char *method,
    struct mp_buf *params, unsigned flags, struct mp_map *result)
{
	enum wire_status st =
	    params->failed ? topic_fail_memory(c) : connect_group(c, g);
	struct mp_cur cur;

	mp_buf_release(&c->answer.result);
	if (st == WIRE_OK) {
		client_sync_catch_up(g->sync);
		if (client_sync_call(g->sync, method,
			mp_span(params->data, params->len), flags,
			c->timeout_ms, &c->answer) != WIRE_OK)
			st = topic_fail_call(c, g, &c->answer.error);
	}
	mp_buf_release(params);
	if (st != WIRE_OK || result == NULL)
		return st;
	cur = mp_cur(c->answer.result.data, c->answer.result.len);
	return mp_read_mapping(&cur, result) < 0 ? topic_fail_response(c) : st;
}

enum wire_status
topic_txn(struct topic_cluster *c, struct mp_buf *params, uint64_t *rev)
{
	enum wire_status st;
	bool succeeded;
	struct mp_map m;

	/* Add a second parameter, for the options of the session. */
	if (!params->failed)
		params->data[0] = MP_SHORT_ARRAY | 2;
	mp_put_map(params, 0);
	st = topic_call(c, c->first, "txn", params, CLIENT_SESSION, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    (rev != NULL && mp_get_u64(&m, "rev", rev) < 0))
		return topic_fail_response(c);
	return succeeded ? WIRE_OK
			 : topic_fail(c, WIRE_CONDITION,
			       "another client has changed the topic");
}

/* ---- groups -------------------------------------------------------------- */

static struct topic_group *
add_group(struct topic_cluster *c, uint32_t id, const char *name)
{
	struct topic_group *g = calloc(1, sizeof(*g));

	if (g == NULL)
		return NULL;
	g->id = id;
	(void)snprintf(g->name, sizeof(g->name), "%s", name);
	STAILQ_INSERT_TAIL(&c->groups, g, link);
	return g;
}

/* Add the groups after the key in `after`.  Empty it after the last page. */
static enum wire_status
add_page(struct topic_cluster *c, struct mp_buf *after)
{
	struct registry_page page;
	struct registry_group r;
	enum wire_status st;
	struct mp_buf b;

	own_keys_put_list(
	    &b, REGISTRY_PREFIX, mp_span(after->data, after->len), false);
	st = topic_call(c, c->first, "list", &b, CLIENT_READ, NULL);
	if (st != WIRE_OK)
		return st;
	if (registry_page(mp_span(c->answer.result.data, c->answer.result.len),
		&page) < 0)
		return topic_fail_response(c);
	while (registry_next(&page, &r) > 0) {
		struct topic_group *g;

		if (r.removed)
			continue;
		g = add_group(c, r.id, r.name);
		if (g == NULL)
			return topic_fail_memory(c);
		g->is_streams = r.streams;
	}
	mp_buf_reset(after);
	if (page.more)
		mp_put_raw(after, page.last.p, page.last.len);
	return after->failed ? topic_fail_memory(c) : WIRE_OK;
}

enum wire_status
topic_cluster_open(struct topic_cluster *c, const struct client_config *config,
    uint32_t timeout_ms)
{
	enum wire_status st;
	struct mp_buf after;

	*c =
	    (struct topic_cluster){.config = *config, .timeout_ms = timeout_ms};
	c->config.lookup_ms = timeout_ms;
	c->config.connect_ms = client_server_wait_ms(timeout_ms);
	c->config.greet_ms = c->config.connect_ms;
	STAILQ_INIT(&c->groups);
	c->first = add_group(c, 1, "1");
	if (c->first == NULL)
		return topic_fail_memory(c);
	if (config->endpoints == NULL || config->endpoints[0] == '\0')
		return topic_fail(c, WIRE_USAGE,
		    "no server given: use -s ADDR or set RAFT_ENDPOINTS");
	mp_buf_init(&after);
	do
		st = add_page(c, &after);
	while (st == WIRE_OK && after.len > 0);
	mp_buf_release(&after);
	c->has_all_groups = st == WIRE_OK;
	return st == WIRE_DENIED ? WIRE_OK : st;
}

void
topic_cluster_close(struct topic_cluster *c)
{
	/* Other groups can use its event loop, so close group 1 last. */
	struct client_sync *first = c->first != NULL ? c->first->sync : NULL;

	while (!STAILQ_EMPTY(&c->groups)) {
		struct topic_group *g = STAILQ_FIRST(&c->groups);

		STAILQ_REMOVE_HEAD(&c->groups, link);
		if (g->sync != first)
			client_sync_close(g->sync);
		free(g);
	}
	c->first = NULL;
	client_sync_close(first);
	mp_buf_release(&c->answer.result);
}

struct topic_group *
topic_group_by_id(const struct topic_cluster *c, uint32_t id)
{
	struct topic_group *g;

	STAILQ_FOREACH (g, &c->groups, link)
		if (g->id == id)
			return g;
	return NULL;
}

enum wire_status
topic_read_status(struct topic_cluster *c, struct topic_group *g)
{
	struct mp_span kind = {NULL, 0};
	enum wire_status st;
	struct mp_buf b;
	struct mp_map m;
	uint64_t id;

	mp_buf_init(&b);
	mp_put_array(&b, 0);
	st =
	    topic_call(c, g, "status", &b, CLIENT_READ | CLIENT_ANY_SERVER, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get_u64(&m, "group", &id) < 0 || id > UINT32_MAX ||
	    mp_opt_u64(&m, "members", &g->replicas) < 0 ||
	    mp_opt_bytes(&m, "kind", &kind, SIZE_MAX) < 0)
		return topic_fail_response(c);
	g->id = (uint32_t)id;
	g->is_streams = mp_span_eq(kind, REGISTRY_STREAMS);
	return WIRE_OK;
}

enum wire_status
topic_find_group(
    struct topic_cluster *c, const char *name, struct topic_group **out)
{
	struct topic_group *g;
	char number[12];

	name = registry_group_text(name);
	STAILQ_FOREACH (g, &c->groups, link) {
		(void)snprintf(number, sizeof(number), "%u", g->id);
		*out = g;
		if (strcmp(g->name, name) == 0 || strcmp(number, name) == 0)
			return WIRE_OK;
	}
	if (c->has_all_groups || strlen(name) > REGISTRY_NAME_MAX)
		return topic_fail(c, WIRE_USAGE, "no such group: '%s'", name);
	*out = add_group(c, 0, name);
	return *out == NULL ? topic_fail_memory(c) : topic_read_status(c, *out);
}

/* ---- keys of group 1 ----------------------------------------------------- */

enum wire_status
topic_get(struct topic_cluster *c, struct own_key key, struct topic_key *k)
{
	enum wire_status st;
	struct mp_cur cur;
	struct mp_buf b;
	struct mp_map m;

	*k = (struct topic_key){.rev = 0};
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, key.text, key.len);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "state", true);
	st = topic_call(c, c->first, "get", &b, CLIENT_READ, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get_u64(&m, "rev", &k->store_rev) < 0 ||
	    mp_get(&m, "record", &cur) < 0)
		return topic_fail_response(c);
	if (mp_peek(&cur) != MP_NIL &&
	    (mp_read_mapping(&cur, &m) < 0 ||
		mp_get_bytes(&m, "value", &k->value, SIZE_MAX) < 0 ||
		mp_get_u64(&m, "mod_rev", &k->rev) < 0 ||
		mp_get_u64(&m, "create_rev", &k->create_rev) < 0))
		return topic_fail_response(c);
	return WIRE_OK;
}

enum wire_status
topic_read_record(
    struct topic_cluster *c, struct mp_span topic, struct topic_record *r)
{
	struct topic_key k;
	const enum wire_status st = topic_get(c, own_keys_topic(topic), &k);

	topic_record_release(r);
	r->store_rev = k.store_rev;
	if (st != WIRE_OK || k.rev == 0)
		return st;
	if (partition_record_read(k.value, &r->layout) < 0)
		return topic_fail(c, WIRE_DATA,
		    "the key '" REGISTRY_TOPICS "%.*s' is invalid",
		    (int)topic.len, (const char *)topic.p);
	r->rev = k.rev;
	r->id = k.create_rev;
	mp_put_raw(&r->text, k.value.p, k.value.len);
	return r->text.failed ? topic_fail_memory(c) : WIRE_OK;
}

void
topic_record_release(struct topic_record *r)
{
	partition_record_release(&r->layout);
	mp_buf_release(&r->text);
	*r = (struct topic_record){.rev = 0};
}

bool
topic_record_has_group(const struct topic_record *r, uint32_t group)
{
	for (unsigned i = 0; i < r->layout.groups; i++)
		if (r->layout.group[i] == group)
			return true;
	return false;
}

/* ---- topics of a stream group -------------------------------------------- */

/* Write the parameters of stream.topics.  A single topic has is_exact. */
static void
put_listing(struct mp_buf *b, struct mp_span prefix, struct mp_span after,
    bool is_exact, bool is_brief)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_bin(b, prefix.p, prefix.len);
	mp_put_map(b, 2 + (after.len > 0) + is_exact + is_brief);
	if (after.len > 0)
		mp_put_kv_bin(b, "after", after.p, after.len);
	if (is_exact)
		mp_put_kv_u64(b, "limit", 1);
	mp_put_kv_u64(b, "hidden", 1);
	mp_put_kv_u64(b, "exact", is_exact);
	if (is_brief)
		mp_put_kv_u64(b, "brief", 1);
}

static void
read_has_readers(struct topic_group *g, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	bool has_readers;

	if (mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bool(&m, "has_readers", &has_readers) == 0)
		g->readers =
		    has_readers ? TOPIC_READERS_SOME : TOPIC_READERS_NONE;
}

static enum wire_status
read_page(struct topic_cluster *c, struct topic_group *g, struct mp_span prefix,
    struct mp_span after, bool is_exact, struct topic_page *p)
{
	enum wire_status st;
	struct mp_buf b;
	struct mp_map m;

	*p = (struct topic_page){.left = 0};
	put_listing(&b, prefix, after, is_exact, false);
	st = topic_call(c, g, "stream.topics", &b, CLIENT_READ, &m);
	/* A wide topic needs `brief`. */
	if (st == WIRE_TOO_LARGE) {
		put_listing(&b, prefix, after, is_exact, true);
		st = topic_call(c, g, "stream.topics", &b, CLIENT_READ, &m);
	}
	if (st == WIRE_OK &&
	    (mp_opt_u64(&m, "retention_ms", &p->retention_ms) < 0 ||
		mp_opt_u64(&m, "retention_bytes", &p->retention_bytes) < 0 ||
		mp_get_u64(&m, "bytes", &p->bytes) < 0 ||
		mp_opt_u64(&m, "level", &g->level) < 0 ||
		mp_opt_u64(&m, "exempt_bytes", &p->exempt_bytes) < 0 ||
		mp_get_bool(&m, "more", &p->has_more) < 0 ||
		mp_get(&m, "topics", &p->at) < 0 ||
		mp_read_array(&p->at, &p->left) < 0 ||
		(p->has_more && p->left == 0)))
		return topic_fail_response(c);
	p->bytes -= p->exempt_bytes;
	return st;
}

enum wire_status
topic_list(struct topic_cluster *c, struct topic_group *g,
    struct mp_span prefix, struct mp_span after, struct topic_page *p)
{
	return read_page(c, g, prefix, after, false, p);
}

enum wire_status
topic_next(
    struct topic_cluster *c, struct topic_page *p, struct topic_listing *t)
{
	struct mp_map m;

	*t = (struct topic_listing){.retention_ms = UINT64_MAX};
	p->left--;
	if (mp_read_mapping(&p->at, &m) < 0 ||
	    mp_get_bytes(&m, "topic", &t->name, TOPIC_NAME_MAX) < 0 ||
	    mp_opt_u64(&m, "retention_ms", &t->retention_ms) < 0 ||
	    mp_opt_u64(&m, "retention_bytes", &t->retention_bytes) < 0 ||
	    mp_opt_u64(&m, "restore", &t->restore) < 0 ||
	    mp_opt_u64(&m, "skipped", &t->skipped) < 0 ||
	    mp_opt_bool(&m, "hidden", &t->is_hidden) < 0 ||
	    mp_opt_bool(&m, "kafka", &t->is_kafka) < 0 ||
	    mp_opt_bool(&m, "unclassified", &t->is_unclassified) < 0 ||
	    mp_get(&m, "partitions", &t->part) < 0 ||
	    mp_read_array(&t->part, &t->parts) < 0)
		return topic_fail_response(c);
	t->has_retention_ms = t->retention_ms != UINT64_MAX;
	if (!t->has_retention_ms)
		t->retention_ms = p->retention_ms;
	return WIRE_OK;
}

enum wire_status
topic_next_part(
    struct topic_cluster *c, struct topic_listing *t, struct topic_part *p)
{
	*p = (struct topic_part){.gap = 0};
	t->parts--;
	if (topic_part_read(&t->part, p) < 0)
		return topic_fail_response(c);
	return WIRE_OK;
}

enum wire_status
topic_describe(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, struct topic_listing *t)
{
	struct topic_page p;
	enum wire_status st =
	    read_page(c, g, topic, mp_span(NULL, 0), true, &p);

	*t = (struct topic_listing){.parts = 0};
	g->readers = TOPIC_READERS_UNKNOWN;
	if (st == WIRE_OK)
		read_has_readers(
		    g, mp_span(c->answer.result.data, c->answer.result.len));
	if (st == WIRE_OK && p.left > 0)
		st = topic_next(c, &p, t);
	if (st != WIRE_OK || mp_span_compare(t->name, topic) != 0)
		*t = (struct topic_listing){.parts = 0};
	return st;
}

static void
has_readers_cb(const struct client_reply *r, void *group)
{
	if (r->status == WIRE_OK)
		read_has_readers(group, r->result);
}

void
topic_ask_for_readers(
    struct topic_cluster *c, struct mp_span topic, uint32_t timeout_ms)
{
	struct errtext et = {""};
	struct topic_group *g;
	struct mp_buf b;

	put_listing(&b, topic, mp_span(NULL, 0), true, true);
	STAILQ_FOREACH (g, &c->groups, link) {
		if (!g->is_streams || g->readers != TOPIC_READERS_UNASKED)
			continue;
		g->readers = TOPIC_READERS_UNKNOWN;
		if (!b.failed &&
		    (g->sync != NULL ||
			open_group(c, g, c->first->sync, &et) == 0))
			(void)client_call(client_sync_client(g->sync),
			    "stream.topics", mp_span(b.data, b.len),
			    CLIENT_READ, timeout_ms, has_readers_cb, g);
	}
	STAILQ_FOREACH (g, &c->groups, link)
		if (g->sync != NULL)
			client_sync_finish(g->sync);
	mp_buf_release(&b);
}
