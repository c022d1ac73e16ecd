/*
 * key_topics.c - find and delete the topics of a key-value group.
 */
#include "raftctl/command/topics/key_topics.h"

#include "raftctl/command/keys/watch/topic_position.h"
#include "raftctl/command/topics/replicated_program.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/records/job_keys.h"

#define ID_DASH_AT 16

/* A pass over the keys with a prefix.  It skips keys that are created later. */
struct pass {
	struct topic_cluster *cluster;
	struct topic_group *group;
	struct mp_span topic; /* empty: all topics with the prefix */
	bool wants_positions; /* instead of entries */
	struct mp_buf prefix, after;
	uint64_t rev; /* of the first page */
	bool has_more;
	uint64_t until_ms; /* 0, or the deadline of key_topics_sample() */
	/* Without a callback, the pass deletes the keys. */
	key_topic_cb *cb;
	void *ctx;
	struct mp_buf doomed;
	uint32_t doomed_count;
};

static bool
is_id(struct mp_span s)
{
	for (size_t i = 0; i < s.len; i++)
		if (i == ID_DASH_AT ? s.p[i] != '-'
				    : s.p[i] < '0' || s.p[i] > '9')
			return false;
	return s.len == ENTRY_ID_LEN;
}

/* Return the topic of an entry's key, or an empty span for any other key. */
static struct mp_span
topic_of(struct mp_span key)
{
	const size_t len = key.len - ENTRY_ID_LEN - 1;
	struct job_name job;
	enum job_part part;

	if (key.len <= ENTRY_ID_LEN + 1 || key.p[len] != '/' ||
	    !is_id(mp_span(key.p + len + 1, ENTRY_ID_LEN)) ||
	    job_key_read(key, &job, &part))
		return mp_span(NULL, 0);
	return mp_span(key.p, len);
}

/* Return true for a reader's position, and for its checked revision. */
static bool
is_position(struct mp_span key, struct mp_span value)
{
	const size_t len = strlen(TOPIC_CHECKED);

	if (key.len > len && value.len > ENTRY_ID_LEN &&
	    mp_span_eq(mp_span(key.p + key.len - len, len), TOPIC_CHECKED))
		value.len = ENTRY_ID_LEN;
	return is_id(value);
}

static bool
is_wanted(const struct pass *p, struct mp_span key, struct mp_span value)
{
	const struct mp_span topic = topic_of(key);

	if (p->wants_positions)
		return is_position(key, value) &&
		       memchr(key.p + p->prefix.len, '/',
			   key.len - p->prefix.len) == NULL;
	/* The count of a replicated program belongs to the deleted entries. */
	if (p->cb == NULL &&
	    mp_span_eq(mp_span(key.p + p->prefix.len, key.len - p->prefix.len),
		REPLICA_COUNT))
		return true;
	return topic.len > 0 &&
	       (p->topic.len == 0 || topic.len == p->topic.len);
}

/* Pass an entry or a position to the callback.  Return false to stop. */
static bool
run_callback(const struct pass *p, struct mp_span key, struct mp_span value)
{
	if (!p->wants_positions)
		return p->cb(topic_of(key),
		    mp_span(key.p + key.len - ENTRY_ID_LEN, ENTRY_ID_LEN),
		    p->ctx);
	return !is_id(value) ||
	       p->cb(mp_span(key.p + p->prefix.len, key.len - p->prefix.len),
		   value, p->ctx);
}

static enum wire_status
take_records(struct pass *p, struct mp_cur records, uint32_t count)
{
	struct mp_span key = {NULL, 0};

	for (; count > 0; count--) {
		struct mp_span value = {NULL, 0};
		struct mp_map m;
		uint64_t created;

		if (mp_read_mapping(&records, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
		    key.len < p->prefix.len ||
		    mp_opt_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&m, "create_rev", &created) < 0)
			return topic_fail_response(p->cluster);
		if (created > p->rev || !is_wanted(p, key, value))
			continue;
		if (p->cb == NULL) {
			mp_put_bin(&p->doomed, key.p, key.len);
			p->doomed_count++;
		} else if (!run_callback(p, key, value)) {
			p->has_more = false;
			break;
		}
	}
	mp_buf_reset(&p->after);
	if (p->until_ms != 0 && topic_of(key).len > 0) {
		/* Skip the other entries: ':' follows the digits of all IDs. */
		mp_put_raw(&p->after, key.p, key.len - ENTRY_ID_LEN);
		mp_put_raw(&p->after, ":", 1);
	} else {
		mp_put_raw(&p->after, key.p, key.len);
	}
	return p->after.failed || p->doomed.failed
		   ? topic_fail_memory(p->cluster)
		   : WIRE_OK;
}

static enum wire_status
read_keys(struct pass *p)
{
	struct mp_cur records;
	enum wire_status st;
	struct mp_buf b;
	struct mp_map m;
	uint32_t count;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, p->prefix.data, p->prefix.len);
	mp_put_map(&b, 1 + (p->after.len > 0));
	mp_put_kv_bool(&b, "keys_only", !p->wants_positions);
	if (p->after.len > 0)
		mp_put_kv_bin(&b, "after", p->after.data, p->after.len);
	b.failed |= p->prefix.failed;
	st = topic_call(p->cluster, p->group, "list", &b, CLIENT_READ, &m);
	if (st != WIRE_OK)
		return st;
	if ((p->rev == 0 && mp_get_u64(&m, "rev", &p->rev) < 0) ||
	    mp_get_bool(&m, "more", &p->has_more) < 0 ||
	    mp_get(&m, "records", &records) < 0 ||
	    mp_read_array(&records, &count) < 0 || (p->has_more && count == 0))
		return topic_fail_response(p->cluster);
	return take_records(p, records, count);
}

static enum wire_status
delete_doomed(struct pass *p)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_array(&b, p->doomed_count);
	mp_put_raw(&b, p->doomed.data, p->doomed.len);
	mp_put_map(&b, 0);
	mp_buf_reset(&p->doomed);
	p->doomed_count = 0;
	return topic_call(
	    p->cluster, p->group, "delete", &b, CLIENT_SESSION, NULL);
}

static enum wire_status
run_pass(struct pass p, struct mp_span prefix, const char *separator)
{
	enum wire_status st;

	mp_put_raw(&p.prefix, prefix.p, prefix.len);
	mp_put_raw(&p.prefix, separator, strlen(separator));
	do {
		st = read_keys(&p);
		if (st == WIRE_OK && p.doomed_count > 0)
			st = delete_doomed(&p);
	} while (st == WIRE_OK && p.has_more &&
		 (p.until_ms == 0 || mono_ms() < p.until_ms));
	mp_buf_release(&p.prefix);
	mp_buf_release(&p.after);
	mp_buf_release(&p.doomed);
	return st;
}

enum wire_status
key_topics_scan(struct topic_cluster *c, struct topic_group *g,
    struct mp_span prefix, key_topic_cb *cb, void *ctx)
{
	const struct pass p = {.cluster = c, .group = g, .cb = cb, .ctx = ctx};

	return run_pass(p, prefix, "");
}

enum wire_status
key_topics_sample(struct topic_cluster *c, struct topic_group *g,
    struct mp_span prefix, uint64_t until_ms, key_topic_cb *cb, void *ctx)
{
	const struct pass p = {.cluster = c,
	    .group = g,
	    .until_ms = until_ms,
	    .cb = cb,
	    .ctx = ctx};

	return run_pass(p, prefix, "");
}

enum wire_status
key_topic_scan(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, key_topic_cb *cb, void *ctx)
{
	const struct pass p = {
	    .cluster = c, .group = g, .topic = topic, .cb = cb, .ctx = ctx};

	return run_pass(p, topic, "/");
}

enum wire_status
key_topic_scan_readers(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, key_topic_cb *cb, void *ctx)
{
	const struct pass p = {.cluster = c,
	    .group = g,
	    .wants_positions = true,
	    .cb = cb,
	    .ctx = ctx};

	return run_pass(p, topic, "@");
}

static bool
note_entry_cb(struct mp_span topic, struct mp_span id, void *ctx)
{
	(void)topic, (void)id;
	*(bool *)ctx = true;
	return false;
}

enum wire_status
key_topic_exists(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, bool *exists)
{
	*exists = false;
	return key_topic_scan(c, g, topic, note_entry_cb, exists);
}

enum wire_status
key_topic_delete(struct topic_cluster *c, struct topic_group *g,
    struct mp_span topic, bool *keeps_positions)
{
	const struct pass positions = {
	    .cluster = c, .group = g, .wants_positions = true};
	/* Delete the entries last, so that a repeated command finds them. */
	const enum wire_status st = run_pass(positions, topic, "@");

	*keeps_positions = st == WIRE_DENIED;
	return st == WIRE_OK || st == WIRE_DENIED
		   ? key_topic_scan(c, g, topic, NULL, NULL)
		   : st;
}
