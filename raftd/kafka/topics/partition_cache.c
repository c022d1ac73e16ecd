/*
 * partition_cache.c - cache the locations of partitions, and create a record
 * (partition_record.h) for each topic that lacks one.
 */
#include "raftd/kafka/topics/partition_cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/topic_part.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define ADOPT_EVERY_NS 10000000000ull
#define ADOPT_PAGE 50 /* topics per request */
/* Late requests for a deleted topic are refused for less than this time. */
#define REFUSAL_NS 3000000000ull
#define REFUSAL_MEMORY_NS 600000000000ull

/* ---- cache --------------------------------------------------------------- */

struct topic *
partitions_find(const struct kafka *k, struct mp_span topic)
{
	struct topic *t;

	LIST_FOREACH (
	    t, &k->cache.bucket[kt_hash(topic) % PARTITIONS_BUCKETS], link)
		if (kt_equal(mp_span(t->name.data, t->name.len), topic))
			return t;
	return NULL;
}

static void
topic_free(struct partition_cache *ps, struct topic *t)
{
	LIST_REMOVE(t, link);
	ps->count--;
	partition_record_release(&t->layout);
	mp_buf_release(&t->record);
	mp_buf_release(&t->name);
	free(t);
}

static void
free_all_topics(struct partition_cache *ps)
{
	struct topic *t;

	for (unsigned i = 0; i < PARTITIONS_BUCKETS; i++)
		while ((t = LIST_FIRST(&ps->bucket[i])) != NULL)
			topic_free(ps, t);
}

void
partitions_remove(struct kafka *k, struct mp_span topic)
{
	struct topic *t = partitions_find(k, topic);

	if (t != NULL)
		topic_free(&k->cache, t);
}

bool
partitions_add(struct kafka *k, struct mp_span topic, struct mp_span record,
    uint64_t rev, uint64_t id)
{
	struct topic *t = partitions_find(k, topic);
	struct partition_record layout;

	/* A stale read must not undo a read from the leader. */
	if (t != NULL && t->rev >= rev) {
		t->checked = cluster_changes(&k->cluster);
		return true;
	}
	if (partition_record_read(record, &layout) < 0)
		return false;
	if (t != NULL)
		topic_free(&k->cache, t);
	if (k->cache.count == PARTITIONS_MAX)
		free_all_topics(&k->cache);
	t = calloc(1, sizeof(*t));
	if (t == NULL) {
		partition_record_release(&layout);
		return false;
	}
	t->layout = layout;
	t->rev = rev;
	t->id = id;
	t->checked = cluster_changes(&k->cluster);
	mp_buf_init(&t->name);
	mp_put_raw(&t->name, topic.p, topic.len);
	mp_buf_init(&t->record);
	mp_put_raw(&t->record, record.p, record.len);
	LIST_INSERT_HEAD(
	    &k->cache.bucket[kt_hash(topic) % PARTITIONS_BUCKETS], t, link);
	k->cache.count++;
	if (!t->name.failed && !t->record.failed)
		return true;
	topic_free(&k->cache, t);
	return false;
}

void
partitions_close(struct kafka *k)
{
	free_all_topics(&k->cache);
	mp_buf_release(&k->cache.adoption.after);
	mp_buf_release(&k->cache.adoption.record);
}

/* ---- warnings ------------------------------------------------------------ */

static void
warn_of_topic(const struct kafka *k, const struct topic *t, const char *problem)
{
	char text[640];

	(void)snprintf(text, sizeof(text), "topic '%.*s' %s", (int)t->name.len,
	    (const char *)t->name.data, problem);
	for (char *c = text; *c != '\0'; c++)
		if ((unsigned char)*c < ' ')
			*c = '?';
	k->process.env->warn(&k->process, text);
}

void
partitions_note_write(
    struct kafka *k, struct mp_span topic, const struct client_reply *reply)
{
	const struct topic *t =
	    reply->status == WIRE_ABSENT ? partitions_find(k, topic) : NULL;
	struct refusal *r;
	uint64_t now_ns;

	if (t == NULL)
		return;
	now_ns = process_now(&k->process);
	r = &k->cache.refusal[t->id % PARTITIONS_REFUSALS];
	if (r->id != t->id || now_ns - r->since_ns > REFUSAL_MEMORY_NS)
		*r = (struct refusal){.id = t->id, .since_ns = now_ns};
	if (r->is_reported || now_ns - r->since_ns < REFUSAL_NS)
		return;
	r->is_reported = true;
	warn_of_topic(k, t,
	    "refuses writes: a stream group has deleted it, but group 1 "
	    "still lists it; delete it with 'raftctl topic rm'");
}

/* Return the bit in topic.warned_groups of the group that is searched. */
static uint64_t
get_adoption_bit(const struct adoption *a)
{
	return UINT64_C(1) << (a->at - 1) % 64;
}

static bool
has_group(const struct topic *t, uint32_t group)
{
	for (unsigned i = 0; i < t->layout.groups; i++)
		if (t->layout.group[i] == group)
			return true;
	return false;
}

/*
 * Return true if a record, which may be outdated, hides the topic of that name
 * in the group that is searched, and if no warning has said so.
 */
static bool
hides_topic(const struct adoption *a, const struct topic *t)
{
	return !has_group(t, a->group) &&
	       (t->warned_groups & get_adoption_bit(a)) == 0;
}

static void
warn_of_hidden_topic(struct kafka *k, struct mp_span name)
{
	const struct adoption *a = &k->cache.adoption;
	const struct streams *s = cluster_streams(k, a->group);
	struct topic *t = partitions_find(k, name);
	char problem[160 + REGISTRY_NAME_MAX];

	if (t == NULL || s == NULL || !hides_topic(a, t))
		return;
	t->warned_groups |= get_adoption_bit(a);
	(void)snprintf(problem, sizeof(problem),
	    "in group '%s' is hidden from Kafka clients, because they see a "
	    "topic with this name in another group",
	    s->name);
	warn_of_topic(k, t, problem);
}

/* ---- topics without a record --------------------------------------------- */

bool
partitions_put_record(
    const struct mp_map *topic, uint32_t group, struct mp_buf *record)
{
	struct settings_draft d;
	struct topic_part p;
	uint64_t last = 0, ms = 0, bytes = 0;
	struct mp_cur list;
	uint32_t count;

	if (mp_opt_u64(topic, "retention_ms", &ms) < 0 ||
	    mp_opt_u64(topic, "retention_bytes", &bytes) < 0 ||
	    reply_list(topic, "partitions", &list, &count) < 0 || count == 0)
		return false;
	for (; count > 0; count--) {
		if (topic_part_read(&list, &p) < 0 ||
		    p.number >= PARTITION_PARTS_MAX)
			return false;
		last = p.number > last ? p.number : last;
	}
	settings_begin_stream(&d, ms, bytes);
	partition_record_begin(record, &d.settings);
	partition_record_add(record, (uint32_t)last + 1, &group, 1);
	return !record->failed;
}

void
partitions_put_adoption(struct mp_buf *b, const struct kafka *k,
    struct mp_span topic, const struct mp_buf *record, uint64_t removals)
{
	removal_begin_if_done(b, k, topic, 2);
	own_keys_if(b, own_keys_topic(topic), 0);
	own_keys_if(b, own_key(OWN_KEYS_REMOVALS), removals);
	own_keys_then(b, 1);
	own_keys_put(b, own_keys_topic(topic), record->data, record->len);
}

static void query_adoption_page(struct kafka *);

static void
on_adopted(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call, (void)r;
	query_adoption_page(k);
}

static void
read_unclassified(struct adoption *a, const struct mp_map *topic)
{
	bool is_unclassified = false;

	a->listed_ms = a->listed_bytes = 0;
	(void)mp_opt_bool(topic, "unclassified", &is_unclassified);
	if (!is_unclassified)
		return;
	(void)mp_opt_u64(topic, "retention_ms", &a->listed_ms);
	(void)mp_opt_u64(topic, "retention_bytes", &a->listed_bytes);
}

/*
 * Return true if only the record shows that this is a Kafka topic.  Its version
 * tells the group, whose size limit then spares the topic.  Other limits in the
 * record could delete records.
 */
static bool
needs_version(const struct adoption *a, const struct topic *t)
{
	const struct topic_settings *s = &t->layout.settings;

	return a->listed_ms != 0 && a->listed_ms == s->retention_ms &&
	       a->listed_bytes == s->retention_bytes &&
	       s->cleanup != CLEANUP_COMPACT && has_group(t, a->group) &&
	       settings_show_kafka(&t->layout);
}

/* Write a transaction if the defaults or the groups of a topic need one. */
static bool
put_update(struct mp_buf *b, const struct kafka *k, struct topic *t)
{
	if (defaults_put_update(b, k, t))
		return true;
	t->defaults_rev = k->defaults.rev;
	if (!needs_version(&k->cache.adoption, t))
		return false;
	own_keys_begin(b, 0);
	settings_put_notes(
	    b, mp_span(t->name.data, t->name.len), &t->layout, 0);
	return true;
}

/* Update a topic whose record was just read.  Then continue the search. */
static void
update_topic(struct kafka *k, struct mp_span topic)
{
	struct topic *t = partitions_find(k, topic);
	struct mp_buf b;

	if (t != NULL && put_update(&b, k, t))
		(void)own_call_run(
		    &k->cache.adoption.call, k, 1, "txn", &b, 0, on_adopted);
	else
		query_adoption_page(k);
}

static void
on_adoption_record(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct adoption *a = &k->cache.adoption;
	struct mp_span topic = mp_span(a->after.data, a->after.len), record;
	struct mp_buf b;
	uint64_t rev;

	(void)call;
	switch (own_keys_read(r, &record, &rev)) {
	case 0:
		partitions_put_adoption(&b, k, topic, &a->record, a->removals);
		(void)own_call_run(&a->call, k, 1, "txn", &b, 0, on_adopted);
		break;
	case 1:
		(void)partitions_add(
		    k, topic, record, rev, own_keys_created(r));
		warn_of_hidden_topic(k, topic);
		update_topic(k, topic);
		break;
	default:
		break; /* try again in the next pass */
	}
}

/*
 * Process a page of a stream group's topics.  Find the first topic that is not
 * in the cache, seems hidden, or may lack a version or the current defaults.
 * Request its record.  The reply callback continues with the remaining topics.
 */
static void
on_adoption_page(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct adoption *a = &k->cache.adoption;
	const struct topic *t;
	struct own_key key;
	struct mp_span name;
	struct mp_cur list;
	struct mp_map topic;
	struct mp_buf b;
	uint32_t count;
	bool more;

	(void)call;
	if (!topics_read(r, &list, &count, &more))
		return;
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &topic) < 0 ||
		    mp_get_bytes(&topic, "topic", &name, SIZE_MAX) < 0)
			return;
		mp_buf_reset(&a->after);
		mp_put_raw(&a->after, name.p, name.len);
		mp_buf_reset(&a->record);
		t = partitions_find(k, name);
		read_unclassified(a, &topic);
		if ((t != NULL && !hides_topic(a, t) && !needs_version(a, t) &&
			t->defaults_rev == k->defaults.rev) ||
		    !partitions_put_record(&topic, a->group, &a->record))
			continue;
		key = own_keys_topic(name);
		mp_buf_init(&b);
		mp_put_array(&b, 1);
		mp_put_bin(&b, key.text, key.len);
		(void)own_call_run(
		    &a->call, k, 1, "get", &b, CLIENT_READ, on_adoption_record);
		return;
	}
	if (more) {
		query_adoption_page(k);
		return;
	}
	a->group = 0;
	partitions_adopt_topics(k);
}

static void
query_adoption_page(struct kafka *k)
{
	struct adoption *a = &k->cache.adoption;
	struct mp_buf b;

	a->removals = k->cluster.removals;
	topics_begin_query(&b, mp_span("", 0), 1 + (a->after.len > 0));
	mp_put_kv_u64(&b, "limit", ADOPT_PAGE);
	if (a->after.len > 0)
		mp_put_kv_bin(&b, "after", a->after.data, a->after.len);
	(void)own_call_run(&a->call, k, a->group, "stream.topics", &b,
	    CLIENT_READ, on_adoption_page);
}

void
partitions_adopt_topics(struct kafka *k)
{
	struct adoption *a = &k->cache.adoption;
	const struct cluster *c = &k->cluster;
	const struct streams *s;

	if (own_call_is_open(&a->call) || process_now(&k->process) < a->next_ns)
		return;
	for (; a->at < c->groups; a->at++) {
		s = &c->streams[a->at];
		if (s->is_deleted || !s->has_replica || s->leader != c->self)
			continue;
		a->group = s->group;
		a->at++;
		mp_buf_reset(&a->after);
		query_adoption_page(k);
		return;
	}
	a->at = 0;
	a->next_ns = process_now(&k->process) + ADOPT_EVERY_NS;
}
