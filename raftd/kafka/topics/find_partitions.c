/*
 * find_partitions.c - find the stream groups of a request's partitions, and
 * create missing partitions.
 */
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/kafka/topic_settings.h"
#include "raftctl/lib/wire/topic_part.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/partition_cache.h"
#include "raftd/kafka/topics/remove_topics.h"

/*
 * Number of additional attempts to create the partitions of a topic.  They are
 * necessary if other servers create the same partitions concurrently.
 */
#define TRIES_MAX 8

static bool
is_same_topic(const struct part *p, const struct part *q)
{
	return kt_equal(p->topic, q->topic);
}

/*
 * Copy p->error to the following entries of r->part[] that have the same topic.
 */
static void
share_error(struct request *r, const struct part *p)
{
	const struct part *end = r->part + r->parts;

	for (struct part *q = r->part + (p - r->part) + 1;
	     q < end && is_same_topic(p, q); q++)
		if (q->error == KAFKA_NONE)
			q->error = p->error;
}

/* Ask p->group for the first topic whose name begins with p->topic. */
static void
query_group_topic(
    struct request *r, struct part *p, bool is_stale, request_cb *cb)
{
	struct mp_buf b;

	topics_begin_query(&b, p->topic, 1 + is_stale);
	mp_put_kv_u64(&b, "limit", 1);
	if (is_stale)
		mp_put_kv_str(&b, "read", "stale");
	request_call_internal(
	    r, p, p->group, "stream.topics", &b, CLIENT_READ, cb);
}

/* ---- missing partitions -------------------------------------------------- */

/*
 * Read the topic's record.  Before partitions are created, the record must be
 * read from the leader, because the cached record may be outdated.  It must be
 * read again afterwards, because the settings may have changed in the meantime,
 * and then nothing else would pass them to the new partitions.
 */
static void query_topic_record(
    struct request *, struct part *, enum partitions_lookup);
static void create_missing(struct request *, struct part *);

static void
on_partitions_created(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	partitions_note_write(r->kafka, p->topic, reply);
	partitions_check_reply(r, p, reply);
	if (reply->status != WIRE_OK)
		share_error(r, p);
	else { /* also successful if some partitions already existed */
		p->creation = CREATION_DONE;
		create_missing(r, p);
	}
}

/*
 * Set has[] for each partition that is listed in a stream.topics reply.
 */
static int
mark_existing(struct mp_span topic, const struct client_reply *reply,
    uint8_t *has, uint32_t parts)
{
	struct topic_part one;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	if (!topics_find(reply, topic, &m))
		return 0;
	if (reply_list(&m, "partitions", &list, &count) < 0)
		return -1;
	for (; count > 0; count--) {
		if (topic_part_read(&list, &one) < 0)
			return -1;
		if (one.number < parts)
			has[one.number] = 1;
	}
	return 0;
}

static void
create_partitions(struct request *r, struct part *p, const struct topic *t,
    const uint8_t *has, uint32_t missing)
{
	struct mp_buf b;

	if (p->creation == CREATION_NONE)
		p->rev = t->rev;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_strn(&b, p->topic.p, p->topic.len);
	mp_put_array(&b, missing);
	for (uint32_t i = 0; i < t->layout.parts; i++)
		if (partition_record_group(&t->layout, i) == p->group &&
		    !has[i])
			mp_put_u64(&b, i);
	settings_put_options(&b, &t->layout.settings, t->rev, t->id);
	request_call_internal(
	    r, p, p->group, "stream.create", &b, 0, on_partitions_created);
}

static void
on_existing_partitions(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct topic *t = partitions_find(r->kafka, p->topic);
	uint32_t missing = 0;
	uint8_t *has;

	if (reply->status != WIRE_OK) {
		share_error(r, p);
		return;
	}
	if (t == NULL) /* deleted meanwhile */
		return;
	has = calloc(1, t->layout.parts);
	if (has == NULL ||
	    mark_existing(p->topic, reply, has, t->layout.parts) < 0) {
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		share_error(r, p);
		free(has);
		return;
	}
	for (uint32_t i = 0; i < t->layout.parts; i++)
		missing += partition_record_group(&t->layout, i) == p->group &&
			   !has[i];
	if (missing > 0 && !p->from_leader)
		query_topic_record(r, p, PARTITIONS_LEADER);
	else if (missing > 0)
		create_partitions(r, p, t, has, missing);
	else {
		for (unsigned i = 0; i < t->layout.groups; i++)
			t->is_created[i] |= t->layout.group[i] == p->group;
		create_missing(r, p);
	}
	free(has);
}

/* Return true if this group has a partition that the request names. */
static bool
is_group_wanted(const struct request *r, const struct part *p,
    const struct topic *t, uint32_t group)
{
	const struct part *end = r->part + r->parts;

	for (const struct part *q = p; q < end && is_same_topic(p, q); q++)
		if (part_is_valid(q) && (uint32_t)q->number < t->layout.parts &&
		    partition_record_group(&t->layout, (uint32_t)q->number) ==
			group)
			return true;
	return false;
}

/*
 * Create the topic's missing partitions, one stream group at a time.  The
 * callback on_existing_partitions() continues with the next group.
 */
static void
create_missing(struct request *r, struct part *p)
{
	struct topic *t = partitions_find(r->kafka, p->topic);
	const struct streams *s;

	for (unsigned i = 0; t != NULL && i < t->layout.groups; i++) {
		s = cluster_streams(r->kafka, t->layout.group[i]);
		if (t->is_created[i] || s == NULL || !s->has_replica ||
		    (!r->creates_all && !is_group_wanted(r, p, t, s->group)) ||
		    p->tries++ > TRIES_MAX + t->layout.groups)
			continue;
		p->group = s->group;
		query_group_topic(r, p, false, on_existing_partitions);
		return;
	}
	if (p->creation == CREATION_DONE) {
		p->creation = CREATION_CHECKED;
		query_topic_record(r, p, PARTITIONS_LEADER);
	}
}

void
partitions_create(struct request *r, struct part *p)
{
	r->creates_all = p->from_leader = true;
	create_missing(r, p);
}

static void
on_notes_written(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (reply->status != WIRE_OK)
		share_error(r, p);
}

/*
 * Write the topic's settings notes (spread_settings.h) again, because its
 * record changed while its partitions were being created.
 */
static void
write_settings_notes(struct request *r, struct part *p, const struct topic *t)
{
	struct mp_buf b;

	own_keys_begin(&b, 0);
	settings_put_notes(&b, p->topic, &t->layout, 0);
	request_call_internal(r, p, 1, "txn", &b, 0, on_notes_written);
}

/* ---- topics without a record --------------------------------------------- */

static void search_topic(struct request *, struct part *);

static void
on_topic_removed(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)reply;
	p->error = KAFKA_NONE;
	p->searched = 0;
	query_topic_record(r, p, PARTITIONS_LEADER);
}

/*
 * Process the result of the transaction that writes the topic's record.  The
 * transaction fails if another server wrote the record first, or if any topic
 * was deleted in the meantime.  If the deleted topic is p->topic, wait until
 * its partitions are removed.
 */
static void
on_topic_adopted(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (reply->status != WIRE_OK)
		share_error(r, p);
	else if (own_keys_succeeded(reply, &p->rev))
		query_topic_record(r, p, PARTITIONS_LEADER);
	else if (!topics_wait_for_removal(r, p, on_topic_removed)) {
		p->error = KAFKA_NOT_LEADER; /* makes clients retry */
		share_error(r, p);
	}
}

static void
on_topic_search(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_buf b, record;
	struct mp_map topic;

	/* If a group does not respond, continue with the next group. */
	p->error = KAFKA_NONE;
	mp_buf_init(&record);
	if (reply->status == WIRE_OK && topics_find(reply, p->topic, &topic) &&
	    partitions_put_record(&topic, p->group, &record)) {
		partitions_put_adoption(
		    &b, r->kafka, p->topic, &record, p->removals);
		request_call_internal(r, p, 1, "txn", &b, 0, on_topic_adopted);
	} else
		search_topic(r, p);
	mp_buf_release(&record);
}

/* Search for the topic in the next group that has a replica on this server. */
static void
search_topic(struct request *r, struct part *p)
{
	const struct cluster *c = &r->kafka->cluster;
	const struct streams *s;

	while (p->searched < c->groups) {
		s = &c->streams[p->searched++];
		if (s->is_deleted || !s->has_replica)
			continue;
		p->group = s->group;
		query_group_topic(r, p, s->leader == -1, on_topic_search);
		return;
	}
}

/* ---- records ------------------------------------------------------------- */

/* Return true if the topic `t` has all the partitions that were requested. */
static bool
has_all_parts(
    const struct request *r, const struct part *p, const struct topic *t)
{
	const struct part *end = r->part + r->parts;

	for (const struct part *q = p; q < end && is_same_topic(p, q); q++)
		if (part_is_valid(q) && (uint32_t)q->number >= t->layout.parts)
			return false;
	return true;
}

/* Return true if this server leads all requested partitions of `t`. */
static bool
leads_all_parts(
    const struct request *r, const struct part *p, const struct topic *t)
{
	const struct part *end = r->part + r->parts;
	const struct streams *s;

	for (const struct part *q = p; q < end && is_same_topic(p, q); q++) {
		if (!part_is_valid(q))
			continue;
		s = cluster_streams(r->kafka,
		    partition_record_group(&t->layout, (uint32_t)q->number));
		if (s == NULL || !cluster_leads(r->kafka, s))
			return false;
	}
	return true;
}

static void
on_topic_record(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span record;
	const struct topic *t;
	uint64_t rev;
	int found = own_keys_read(reply, &record, &rev);

	if (found > 0 && !partitions_add(r->kafka, p->topic, record, rev,
			     own_keys_created(reply)))
		found = -1;
	if (found < 0) {
		if (p->error == KAFKA_NONE)
			p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		share_error(r, p);
		return;
	}
	t = partitions_find(r->kafka, p->topic);
	if (found > 0 && p->creation == CREATION_CHECKED && rev != p->rev)
		write_settings_notes(r, p, t);
	if (found == 0)
		partitions_remove(r->kafka, p->topic);
	if (p->creation == CREATION_CHECKED)
		return;
	t = partitions_find(r->kafka, p->topic);
	if (!p->from_leader && (t == NULL || (r->lookup == PARTITIONS_CACHED &&
						 !has_all_parts(r, p, t))))
		query_topic_record(r, p, PARTITIONS_LEADER);
	else if (t == NULL) {
		p->removals = r->kafka->cluster.removals;
		search_topic(r, p);
	} else if (r->lookup == PARTITIONS_CACHED || r->creates_all)
		create_missing(r, p);
}

static void
query_topic_record(
    struct request *r, struct part *p, enum partitions_lookup lookup)
{
	struct own_key key = own_keys_topic(p->topic);
	struct mp_buf b;

	p->from_leader = lookup == PARTITIONS_LEADER;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, key.text, key.len);
	mp_put_map(&b, !p->from_leader);
	if (!p->from_leader)
		mp_put_kv_str(&b, "read", "stale");
	request_call_internal(r, p, 1, "get", &b, CLIENT_READ, on_topic_record);
}

/*
 * If another server seems to lead a partition, ask raftd for the current
 * leader, because the client may have newer information than this server.  A
 * partition that is not in the cache yet can be in any group.
 */
static void
refresh_leaders(struct request *r)
{
	const struct streams *s;
	const struct topic *t;
	const struct part *p;
	bool is_any_unknown = false;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (!part_is_valid(p))
			continue;
		t = partitions_find(r->kafka, p->topic);
		if (t == NULL || (uint32_t)p->number >= t->layout.parts) {
			is_any_unknown = true;
			continue;
		}
		s = cluster_streams(r->kafka,
		    partition_record_group(&t->layout, (uint32_t)p->number));
		if (s != NULL && !cluster_leads(r->kafka, s))
			cluster_refresh(r, s->group);
	}
	if (is_any_unknown)
		cluster_refresh_all(r);
}

/* Return true if the cached topic is an earlier one than the part means. */
static bool
is_outdated(const struct topic *t, const struct part *p)
{
	return p->uuid != NULL && t->id < topic_uuid_id(p->uuid);
}

/* Return true if a cached topic, or NULL, can be used without a read. */
static bool
is_current(const struct request *r, const struct part *p, const struct topic *t)
{
	return t != NULL && t->checked == cluster_changes(&r->kafka->cluster) &&
	       !is_outdated(t, p) && has_all_parts(r, p, t);
}

void
partitions_look_up(struct request *r, enum partitions_lookup lookup,
    void (*next)(struct request *))
{
	const struct topic *t;
	struct part *p;

	r->lookup = lookup;
	r->next = next;
	if (lookup == PARTITIONS_CACHED)
		refresh_leaders(r);
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE || p->is_no_topic ||
		    p->skips_lookup || p->topic.len == 0 ||
		    p->topic.len > PART_TOPIC_MAX ||
		    (i > 0 && is_same_topic(p, p - 1) &&
			p[-1].error == KAFKA_NONE))
			continue;
		p->error = rights_check_topic(r, p->topic, NULL);
		if (p->error != KAFKA_NONE)
			continue;
		p->searched = p->tries = 0;
		p->from_leader = false;
		p->creation = CREATION_NONE;
		t = partitions_find(r->kafka, p->topic);
		if (lookup == PARTITIONS_CACHED && is_current(r, p, t) &&
		    leads_all_parts(r, p, t))
			create_missing(r, p);
		else if (lookup != PARTITIONS_KNOWN || !is_current(r, p, t))
			query_topic_record(r, p, lookup);
	}
}

static struct topic *
find_with_uuid(const struct kafka *k, struct mp_span name, const uint8_t *uuid)
{
	struct topic *t = partitions_find(k, name);

	return t == NULL || uuid == NULL || t->id == topic_uuid_id(uuid) ? t
									 : NULL;
}

struct topic *
partitions_topic_of(const struct part *p)
{
	return find_with_uuid(p->request->kafka, p->topic, p->uuid);
}

enum kafka_error
partitions_missing_error(const struct part *p)
{
	return p->uuid != NULL ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC;
}

enum kafka_error
partitions_check(struct request *r, struct part *p)
{
	const struct topic *t = partitions_topic_of(p);
	const struct streams *s;

	if (p->error != KAFKA_NONE)
		return p->error;
	if (t == NULL)
		return partitions_missing_error(p);
	if (!part_is_valid(p) || (uint32_t)p->number >= t->layout.parts)
		return KAFKA_UNKNOWN_TOPIC;
	p->topic_id = t->id;
	p->group = partition_record_group(&t->layout, (uint32_t)p->number);
	s = cluster_streams(r->kafka, p->group);
	if (s == NULL)
		return KAFKA_NOT_LEADER;
	p->group_index = (uint32_t)(s - r->kafka->cluster.streams);
	if (cluster_leads(r->kafka, s))
		return KAFKA_NONE;
	if (r->queue != NULL)
		r->queue->misrouted_group = p->group;
	return KAFKA_NOT_LEADER;
}

const struct partition_record *
partitions_route(const struct request *r, struct mp_span topic,
    const uint8_t *uuid, uint8_t route[PARTITION_GROUPS_MAX])
{
	const struct kafka *k = r->kafka;
	const struct topic *t = find_with_uuid(k, topic, uuid);
	const struct streams *s;

	if (t == NULL || t->checked != cluster_changes(&k->cluster))
		return NULL;
	for (unsigned i = 0; i < t->layout.groups; i++) {
		s = cluster_streams(k, t->layout.group[i]);
		route[i] = t->is_created[i] && s != NULL &&
				   cluster_leads(k, s) &&
				   rights_may_read_in(r, topic, s)
			       ? (uint8_t)(s - k->cluster.streams)
			       : PARTITIONS_NO_ROUTE;
	}
	return &t->layout;
}

void
partitions_check_reply(
    struct request *r, const struct part *p, const struct client_reply *reply)
{
	if (reply->status == WIRE_ABSENT)
		partitions_remove(r->kafka, p->topic);
}
