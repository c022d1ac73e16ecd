/*
 * metadata.c - handle the Metadata request, which lists topics and the leaders
 * of their partitions.  If a client names a missing topic, the topic can be
 * created.
 */
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/describe_cluster.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/records/leader_epochs.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/listed_replicas.h"
#include "raftd/kafka/topics/topic_configs.h"

#define EPOCH_UNTIL 9 /* last version that reports the leader epoch */
/* A client that has ignored this many responses in a row is stuck. */
#define CORRECTIONS_MAX 4

struct metadata {
	bool creates_topics;  /* create missing topics */
	bool is_stale;	      /* read locally, without contacting the leader */
	struct mp_buf topics; /* in the format of the response */
	uint32_t count;
	uint32_t stuck_group; /* group whose leader is not named, or 0 */
};

static void
put_nodes(const struct request *r, struct mp_buf *b, const int32_t *node,
    uint32_t count)
{
	field_put_count(r, b, count);
	for (uint32_t i = 0; i < count; i++)
		kt_put_i32(b, node[i]);
}

/*
 * Return the leader epoch of all partitions, or -1 for "unknown".
 *
 * No single value suits all clients.  Java's consumer before 2.5.1 discards its
 * metadata after each commit unless that has the epoch of the batches
 * (KAFKA-9724).  librdkafka 2.4 to 2.6 follows a new leader only if the epoch
 * is unknown or has grown.  The former sends versions up to 9, and the latter
 * sends later ones.
 */
static int32_t
reported_epoch(const struct request *r)
{
	return r->version > EPOCH_UNTIL ? -1 : LEADER_EPOCH;
}

/*
 * Count a Metadata request.  Return the group for which the client is stuck on
 * this server, or 0.
 *
 * If two responses name a new leader and the old one in quick succession,
 * librdkafka can record the old one, but use the new one.  It then ignores all
 * responses until the leader differs (its issues 3399 and 4976).  A response
 * without a leader frees it, and makes any other client ask again.
 */
static uint32_t
count_correction(struct request_queue *q)
{
	const uint32_t group = q->misrouted_group;

	q->misrouted_group = 0;
	if (group != 0 && ++q->corrections <= CORRECTIONS_MAX)
		return 0;
	q->corrections = 0;
	return group;
}

/*
 * Write a partition.  It has no leader if its group was deleted, if the leader
 * is not among the brokers of this response, or if the client is stuck.
 */
static void
put_partition(struct request *r, struct mp_buf *b, int32_t number,
    uint32_t group, unsigned factor)
{
	const struct metadata *m = r->state;
	const struct streams *s = cluster_streams(r->kafka, group);
	const struct broker *node =
	    s == NULL ? NULL : cluster_reachable_broker(r->kafka, s->leader);
	const bool lacks_listener =
	    node != NULL && listeners_address(r, node) == NULL;
	const enum kafka_error error = lacks_listener && r->version >= 6
					   ? KAFKA_LISTENER_NOT_FOUND
					   : KAFKA_LEADER_NOT_AVAILABLE;
	int32_t leader =
	    node != NULL && !lacks_listener && group != m->stuck_group
		? node->node
		: -1;
	struct listed_replicas list;

	/* Name any other server, which corrects the client.  kafkajs ignores a
	 * whole response if a partition has an error, and would stay here. */
	if (r->kafka->cluster.is_cut_off)
		leader = listeners_controller(r);
	kt_put_i16(b, (int16_t)(leader == -1 ? error : KAFKA_NONE));
	kt_put_i32(b, number);
	kt_put_i32(b, leader);
	if (r->version >= 7)
		kt_put_i32(b, reported_epoch(r));
	replicas_choose(&list, s, factor);
	put_nodes(r, b, list.node, list.count);
	put_nodes(r, b, list.insync, list.insync_count);
	if (r->version >= 5)
		field_put_count(r, b, 0); /* offline replicas */
	field_put_end(r, b);
}

/* Write the fields of a topic that follow its UUID.  `layout` can be NULL. */
static void
put_partitions(struct request *r, const struct partition_record *layout)
{
	const uint32_t parts = layout == NULL ? 0 : layout->parts;
	const unsigned factor =
	    layout == NULL ? 0 : settings_factor(&layout->settings);
	struct metadata *m = r->state;
	struct mp_buf *b = &m->topics;

	m->count++;
	if (r->version >= 1)
		kt_put_i8(b, 0); /* not an internal topic */
	field_put_count(r, b, parts);
	for (uint32_t i = 0; i < parts; i++)
		put_partition(r, b, (int32_t)i,
		    partition_record_group(layout, i), factor);
	if (r->version >= 8)
		kt_put_i32(b, NO_OPERATIONS);
	field_put_end(r, b);
}

/* Write a topic.  After an error, `id` is 0 and `layout` is NULL. */
static void
put_topic(struct request *r, struct mp_span name, enum kafka_error error,
    uint64_t id, const struct partition_record *layout)
{
	struct metadata *m = r->state;

	kt_put_i16(&m->topics, (int16_t)error);
	field_put_text(r, &m->topics, name.p == NULL ? mp_span("", 0) : name);
	if (r->version >= 10)
		topic_uuid_put(&m->topics, name, id);
	put_partitions(r, layout);
}

/*
 * Write the error for a UUID, without the name of its topic.  After a null
 * name, Java's consumer throws an exception and never asks for metadata again.
 */
static void
put_refused_uuid(struct request *r, const uint8_t *uuid, enum kafka_error error)
{
	struct metadata *m = r->state;

	kt_put_i16(&m->topics, (int16_t)error);
	field_put_str(r, &m->topics, r->queue->is_java ? "" : NULL);
	mp_put_raw(&m->topics, uuid, KT_UUID_LEN);
	put_partitions(r, NULL);
}

/* ---- request ------------------------------------------------------------- */

static void query_topic_page(struct request *, struct mp_span after);

/*
 * Restart the topic listing, this time with stale reads.  If stale reads have
 * already failed, close the connection instead of sending an incomplete list.
 * An incomplete list is harmful, because clients assume that an unlisted topic
 * was deleted, and stop reading it.
 */
static void
restart_list(struct request *r)
{
	struct metadata *m = r->state;

	if (m->is_stale) {
		request_reject(r);
		return;
	}
	m->is_stale = true;
	m->count = 0;
	mp_buf_reset(&m->topics);
	query_topic_page(r, mp_span(NULL, 0));
}

static void
on_topic_page(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	size_t prefix = strlen(OWN_KEYS_TOPICS);
	struct mp_cur list;
	struct mp_span key = {NULL, 0}, record, name;
	struct mp_map m, one;
	struct partition_record layout;
	uint32_t count;
	uint64_t id;
	bool more;

	(void)p;
	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0) {
		restart_list(r);
		return;
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &one) < 0 ||
		    mp_get_bytes(&one, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_u64(&one, "create_rev", &id) < 0 ||
		    mp_get_bytes(&one, "value", &record, SIZE_MAX) < 0) {
			restart_list(r);
			return;
		}
		if (key.len <= prefix ||
		    partition_record_read(record, &layout) < 0)
			continue;
		name = mp_span(key.p + prefix, key.len - prefix);
		if (rights_may_read(r, name, &layout))
			put_topic(r, name, KAFKA_NONE, id, &layout);
		partition_record_release(&layout);
	}
	if (more && key.len > 0)
		query_topic_page(r, key);
}

/*
 * Request the next page of topics.  If there is no leader, use a stale read
 * from the local replica.
 */
static void
query_topic_page(struct request *r, struct mp_span after)
{
	struct metadata *m = r->state;
	struct mp_buf b;

	m->is_stale |= r->kafka->cluster.first_leader == -1;
	own_keys_put_list(&b, OWN_KEYS_TOPICS, after, m->is_stale);
	request_call_internal(
	    r, NULL, 1, "list", &b, CLIENT_READ, on_topic_page);
}

/*
 * Describe a cached topic even if its record cannot be read now.  Without
 * partitions in the response, librdkafka's group leader assigns none, and does
 * not rebalance when they return.
 */
static void
fall_back_to_cache(struct part *p)
{
	if (kafka_read_error(p->error) == KAFKA_NOT_LEADER &&
	    partitions_topic_of(p) != NULL)
		p->error = KAFKA_NONE;
}

/* Check the right for each topic in the stream groups that hold it. */
static void
check_found(struct request *r)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		fall_back_to_cache(p);
		t = partitions_topic_of(p);
		if (p->error == KAFKA_NONE && t != NULL)
			p->error = rights_check_topic(r, p->topic, &t->layout);
	}
}

/*
 * Look up the new topics.  Include topics that other clients have created
 * meanwhile.
 */
static void
look_up_created(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].error == KAFKA_TOPIC_EXISTS)
			r->part[i].error = KAFKA_NONE;
	partitions_look_up(r, PARTITIONS_LOCAL, check_found);
}

/* Create each missing topic for which the client has write permission. */
static void
create_missing_topics(struct request *r)
{
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->is_due && p->error == KAFKA_NONE &&
		    configs_finish_new(p))
			topics_create(r, p, (uint32_t)r->kafka->partitions);
	}
	r->next = look_up_created;
}

/*
 * Return true for internal topics of Kafka.  They are never created, because a
 * program that reads them would wait indefinitely for records in an empty
 * topic.
 */
static bool
is_internal(struct mp_span topic)
{
	return mp_span_eq(topic, "__consumer_offsets") ||
	       mp_span_eq(topic, "__transaction_state");
}

/*
 * After partitions_look_up(), select the topics to create, and check the access
 * rights.
 */
static void
select_missing(struct request *r)
{
	const struct metadata *m = r->state;
	const struct streams *s = cluster_first(r->kafka);
	bool any = false;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->is_due = m->creates_topics && p->error == KAFKA_NONE &&
			    p->uuid == NULL && s != NULL &&
			    !is_internal(p->topic) &&
			    partitions_find(r->kafka, p->topic) == NULL;
		any |= p->is_due;
		if (p->is_due)
			p->error = rights_check_new_topic(r, p->topic);
	}
	if (!any) {
		check_found(r);
		return;
	}
	r->next = create_missing_topics;
	cluster_find_new_groups(r);
	defaults_refresh(r);
}

static void
look_up_requested(struct request *r)
{
	topics_look_up(r, PARTITIONS_LOCAL, select_missing);
}

/* Read one topic.  From version 12 on, a UUID replaces the name. */
static void
read_topic_name(struct request *r, struct part *p)
{
	const uint8_t *uuid = r->version >= 10 ? kt_uuid(&r->reader) : NULL;
	const struct mp_span name = field_text(r);

	field_end(r);
	if (r->version >= 12 && !topic_uuid_is_null(uuid)) {
		p->uuid = uuid;
		return;
	}
	p->topic = name;
	if (!topics_is_name(p->topic))
		p->error = KAFKA_INVALID_TOPIC;
}

/*
 * Process the request.  To request all topics, a client sends an empty list in
 * version 0, and a null list in later versions.
 */
static void
metadata_start(struct request *r)
{
	const struct streams *s = cluster_first(r->kafka);
	bool all = field_peek_count(r) < (r->version >= 1 ? 0 : 1);
	struct metadata *m = calloc(1, sizeof(*m));

	r->state = m;
	if (m == NULL) {
		request_reject(r);
		return;
	}
	if (!request_read_list(r, 2, read_topic_name))
		return;
	m->creates_topics = r->kafka->creates_topics;
	if (r->version >= 4 && kt_i8(&r->reader) == 0)
		m->creates_topics = false;
	/* Skip the flags that ask for the allowed operations. */
	if (r->version >= 8 && r->version <= 10)
		(void)kt_i8(&r->reader);
	if (r->version >= 8)
		(void)kt_i8(&r->reader);
	field_end(r);
	/* Ignore extra bytes at the end, as Kafka does.  librdkafka 2.14 sends
	 * three when it requests all topics in the compact encoding. */
	if (r->reader.is_bad) {
		request_reject(r);
		return;
	}
	if (r->queue != NULL)
		m->stuck_group = count_correction(r->queue);
	cluster_refresh_all(r);
	if (all && s != NULL)
		query_topic_page(r, mp_span(NULL, 0));
	else
		topic_ids_resolve(r, look_up_requested);
}

/*
 * Return the error for a topic that was not found.  Clients retry only after
 * LEADER_NOT_AVAILABLE, so use this code for all temporary errors.
 */
static enum kafka_error
topic_error(const struct part *p)
{
	if (p->error == KAFKA_NONE)
		return partitions_missing_error(p);
	return kafka_read_error(p->error) == KAFKA_NOT_LEADER
		   ? KAFKA_LEADER_NOT_AVAILABLE
		   : p->error;
}

/*
 * Write the result for each named topic.  Repeated names are written only once,
 * as in Kafka.  Otherwise a small request could produce a response that
 * exhausts memory.
 */
static void
put_requested(struct request *r)
{
	uint64_t list_id = ++r->kafka->last_list_id;
	struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		t = partitions_topic_of(p);
		if (p->error == KAFKA_NONE && t != NULL) {
			if (t->list_id != list_id)
				put_topic(
				    r, p->topic, KAFKA_NONE, t->id, &t->layout);
			t->list_id = list_id;
		} else if (p->uuid != NULL)
			put_refused_uuid(r, p->uuid, topic_error(p));
		else
			put_topic(r, p->topic, topic_error(p), 0, NULL);
	}
}

static void
metadata_respond(struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	const struct metadata *m = r->state;

	put_requested(r);
	request_put_throttle_time(r, 3);
	brokers_put(r, r->version >= 1, false);
	if (r->version >= 2)
		field_put_str(r, &r->out, c->id);
	if (r->version >= 1)
		kt_put_i32(&r->out, listeners_controller(r));
	field_put_list(r, &r->out, m->count, &m->topics);
	if (r->version >= 8 && r->version <= 10)
		kt_put_i32(&r->out, NO_OPERATIONS);
	if (r->version >= 13)
		kt_put_i16(&r->out, KAFKA_NONE);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
metadata_release(struct request *r)
{
	struct metadata *m = r->state;

	if (m != NULL)
		mp_buf_release(&m->topics);
	free(m);
}

const struct api_handler metadata_handler = {
    .start = metadata_start,
    .respond = metadata_respond,
    .release = metadata_release,
};
