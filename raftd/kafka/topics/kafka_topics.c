/*
 * kafka_topics.c - create and delete topics.
 */
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/assigned_replicas.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/remove_topics.h"
#include "raftd/kafka/topics/topic_configs.h"

/* ---- replies of raftd ---------------------------------------------------- */

void
topics_begin_query(struct mp_buf *b, struct mp_span prefix, uint32_t more)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_strn(b, prefix.p, prefix.len);
	mp_put_map(b, 1 + more);
	mp_put_kv_u64(b, "brief", 1);
}

bool
topics_read(const struct client_reply *reply, struct mp_cur *list,
    uint32_t *count, bool *more)
{
	struct mp_map m;

	*more = false;
	return reply->status == WIRE_OK && reply_map(reply, &m) == 0 &&
	       mp_opt_bool(&m, "more", more) == 0 &&
	       reply_list(&m, "topics", list, count) == 0;
}

bool
topics_find(
    const struct client_reply *reply, struct mp_span name, struct mp_map *topic)
{
	struct mp_span found;
	struct mp_cur list;
	uint32_t count;
	bool more;

	return topics_read(reply, &list, &count, &more) && count > 0 &&
	       mp_read_mapping(&list, topic) == 0 &&
	       mp_get_bytes(topic, "topic", &found, SIZE_MAX) == 0 &&
	       kt_equal(found, name);
}

bool
topics_lacks_age(const struct client_reply *reply, struct mp_span name)
{
	uint64_t ms = UINT64_MAX;
	struct mp_map topic;

	return topics_find(reply, name, &topic) &&
	       mp_opt_u64(&topic, "retention_ms", &ms) == 0 && ms == UINT64_MAX;
}

/* ---- looking up topics --------------------------------------------------- */

void
topics_look_up(struct request *r, enum partitions_lookup lookup,
    void (*next)(struct request *))
{
	const struct streams *s = cluster_first(r->kafka);
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE || p->is_no_topic)
			continue;
		if (p->topic.len == 0)
			topics_set_error(p, KAFKA_INVALID_TOPIC,
			    "the name of the topic is empty");
		else if (s == NULL)
			topics_set_error(p, KAFKA_LEADER_NOT_AVAILABLE,
			    "no stream group exists: create one with 'raftctl "
			    "group add --streams'");
	}
	partitions_look_up(r, lookup, next);
}

/* ---- settings ------------------------------------------------------------ */

static void
on_age(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;

	(void)r;
	p->follows_group = topics_lacks_age(reply, p->topic) &&
			   reply_map(reply, &m) == 0 &&
			   mp_opt_u64(&m, "retention_ms", &p->group_ms) == 0;
}

void
topics_query_age(struct request *r, struct part *p, const struct topic *t)
{
	const struct streams *s;
	struct mp_buf b;

	if (t->layout.groups == 0 || !settings_omit_age(&t->layout.settings))
		return;
	s = cluster_streams(r->kafka, t->layout.group[0]);
	if (s == NULL)
		return;
	topics_begin_query(&b, p->topic, 1 + (s->leader == -1));
	mp_put_kv_u64(&b, "limit", 1);
	if (s->leader == -1)
		mp_put_kv_str(&b, "read", "stale");
	request_call_internal(
	    r, p, s->group, "stream.topics", &b, CLIENT_READ, on_age);
}

/* Return the number of replicas in the smallest stream group of a topic. */
static unsigned
count_copies(const struct kafka *k, const struct partition_record *layout)
{
	const struct streams *s;
	unsigned least = 0;

	for (unsigned i = 0; layout != NULL && i < layout->groups; i++) {
		s = cluster_streams(k, layout->group[i]);
		if (s != NULL &&
		    (least == 0 || cluster_count_copies(s) < least))
			least = cluster_count_copies(s);
	}
	if (least != 0)
		return least;
	s = cluster_local(k);
	return s == NULL ? 1 : cluster_count_copies(s);
}

struct settings_cluster
topics_cluster(const struct kafka *k, const struct partition_record *layout)
{
	return (struct settings_cluster){.replicas = count_copies(k, layout),
	    .defaults =
		k->defaults.rev != 0 ? &k->defaults.values.settings : NULL};
}

static void
on_record_changed(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (own_keys_succeeded(reply, &p->rev)) {
		(void)partitions_add(r->kafka, p->topic,
		    mp_span(p->records.data, p->records.len), p->rev,
		    p->topic_id);
		cluster_poll_now(r->kafka);
	} else if (reply->status == WIRE_OK) {
		topics_set_error(p, KAFKA_REQUEST_TIMED_OUT,
		    "other clients are changing the topic: try again");
	}
}

void
topics_change(struct request *r, struct part *p, const struct topic *t,
    const struct topic_settings *s)
{
	struct mp_buf b;

	p->topic_id = t->id;
	mp_buf_reset(&p->records);
	partition_record_change(
	    &p->records, mp_span(t->record.data, t->record.len), s);
	own_keys_change_topic(&b, p->topic, t->rev, &t->layout, &p->records);
	request_call_checked(r, p, &b, on_record_changed);
}

/* ---- CreateTopics -------------------------------------------------------- */

void
topics_set_error(struct part *p, enum kafka_error error, const char *why)
{
	if (p->error != KAFKA_NONE)
		return;
	p->error = error;
	p->data = mp_span(why, strlen(why));
}

/* Read the replicas of each partition.  Return the number of partitions. */
static int32_t
read_assignments(struct request *r, struct part *p)
{
	const int32_t count = field_count(r, 4 + 4);
	bool is_listed[TOPICS_PARTITIONS_MAX];
	struct assignment a = {.nodes = 0};

	if (count <= 0)
		return 0;
	memset(is_listed, 0, sizeof(is_listed));
	for (int32_t n = 0; n < count && !r->reader.is_bad; n++) {
		const int32_t number = kt_i32(&r->reader);

		if (number < 0 || number >= count ||
		    number >= TOPICS_PARTITIONS_MAX || is_listed[number])
			a.refusal = "the partitions must be numbered from 0 to "
				    "at most 9999, without a gap";
		else
			is_listed[number] = true;
		assignment_read(r, &a);
		field_end(r);
	}
	assignment_store(p, &a);
	return count;
}

/* Read one topic.  Store the requested number of partitions in p->offset. */
static void
read_new_topic(struct request *r, struct part *p)
{
	int16_t replicas;
	int32_t assigned;

	p->is_due = true;
	p->topic = field_text(r);
	p->offset = kt_i32(&r->reader);
	replicas = kt_i16(&r->reader);
	p->factor = replicas > 0 ? (unsigned)replicas : 0;
	assigned = read_assignments(r, p);
	if (assigned > 0 && (p->offset != -1 || replicas != -1))
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT,
		    "with an assignment, the number of partitions and the "
		    "replication factor must be -1");
	if (assigned > 0)
		p->offset = assigned;
	configs_read_new(r, p);
	field_end(r);
	if (p->offset == -1)
		p->offset = (int64_t)r->kafka->partitions;
	if (!topics_is_name(p->topic))
		topics_set_error(p, KAFKA_INVALID_TOPIC,
		    "invalid topic name: use up to 249 letters, digits, '.', "
		    "'_' and '-'");
	if (p->offset < 1 || p->offset > TOPICS_PARTITIONS_MAX)
		topics_set_error(p, KAFKA_INVALID_PARTITIONS,
		    "the number of partitions must be 1 to 10000");
	if (replicas == 0 || replicas < -1)
		topics_set_error(p, KAFKA_INVALID_REPLICATION,
		    "the replication factor must be -1 or at least 1");
}

static int
compare_topic_names(const void *a, const void *b)
{
	return part_compare(
	    *(const struct part *const *)a, *(const struct part *const *)b);
}

/*
 * Refuse each name that occurs several times, and keep only one of its parts,
 * as Kafka does.  Return false if out of memory.
 */
static bool
refuse_repeated_names(struct request *r)
{
	struct part **sorted = calloc(r->parts + 1, sizeof(struct part *));
	uint32_t kept = 0;

	if (sorted == NULL)
		return false;
	for (uint32_t i = 0; i < r->parts; i++)
		sorted[i] = &r->part[i];
	qsort(sorted, r->parts, sizeof(struct part *), compare_topic_names);
	for (uint32_t i = 1; i < r->parts; i++) {
		if (!kt_equal(sorted[i - 1]->topic, sorted[i]->topic))
			continue;
		sorted[i - 1]->is_due = false;
		topics_set_error(sorted[i], KAFKA_INVALID_REQUEST,
		    "the request names the topic more than once");
	}
	free(sorted);
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].is_due)
			r->part[kept++] = r->part[i];
		else
			mp_buf_release(&r->part[i].records);
	r->parts = kept;
	return true;
}

/* Called after partitions_look_up(): create the topics. */
static void
create_topics(struct request *r)
{
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE)
			continue;
		if (partitions_find(r->kafka, p->topic) != NULL)
			topics_set_error(
			    p, KAFKA_TOPIC_EXISTS, "the topic already exists");
		topics_check_servers(p);
		if (p->factor > topics_factor_max(p))
			topics_set_error(p, KAFKA_INVALID_REPLICATION,
			    "no stream group has this many replicas: lower the "
			    "replication factor, or use 'raftctl group grow'");
		if (p->error == KAFKA_NONE && configs_finish_new(p) &&
		    !r->validates_only)
			topics_create(r, p, (uint32_t)p->offset);
	}
}

static void
create_topics_start(struct request *r)
{
	int32_t timeout_ms;

	if (!request_read_list(r, 2 + 4 + 2 + 4 + 4, read_new_topic))
		return;
	timeout_ms = kt_i32(&r->reader);
	r->timeout_ms = timeout_ms > 0 ? (uint32_t)timeout_ms : 0;
	if (r->version >= 1)
		r->validates_only = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	if (!refuse_repeated_names(r)) {
		request_reject(r);
		return;
	}
	cluster_find_new_groups(r);
	defaults_refresh(r);
	topics_look_up(r, PARTITIONS_LEADER, create_topics);
}

const struct streams *
topics_get_group(struct request *r, struct part *p)
{
	const struct topic *t = topics_get(r, p);
	const struct streams *s = NULL;

	if (t != NULL && p->number >= 0 &&
	    (uint32_t)p->number < t->layout.parts)
		s = cluster_streams(r->kafka,
		    partition_record_group(&t->layout, (uint32_t)p->number));
	if (s == NULL)
		topics_set_error(p, KAFKA_UNKNOWN_TOPIC, "no such partition");
	return s;
}

void
topics_respond(
    struct request *r, void (*put)(struct request *, const struct part *))
{
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		put(r, &r->part[i]);
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
put_created(struct request *r, const struct part *p)
{
	const bool is_ok = p->error == KAFKA_NONE;
	const unsigned factor =
	    p->factor != 0 ? p->factor : count_copies(r->kafka, NULL);

	field_put_text(r, &r->out, p->topic);
	if (r->version >= 7)
		topic_uuid_put(&r->out, p->topic, is_ok ? p->topic_id : 0);
	kt_put_i16(&r->out, (int16_t)p->error);
	if (r->version >= 1)
		field_put_text(r, &r->out, p->data);
	if (r->version < 5)
		return;
	kt_put_i32(&r->out, is_ok ? (int32_t)p->offset : -1);
	kt_put_i16(&r->out, (int16_t)(is_ok ? (int)factor : -1));
	configs_put_created(r, p);
}

static void
create_topics_respond(struct request *r)
{
	request_put_throttle_time(r, 2);
	topics_respond(r, put_created);
}

/* ---- DeleteTopics -------------------------------------------------------- */

static void
on_topic_deleted(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	partitions_remove(r->kafka, p->topic);
	if (own_keys_succeeded(reply, &p->rev))
		/* this server may have to remove partitions of the topic */
		cluster_poll_now(r->kafka);
	else if (reply->status == WIRE_OK)
		/* the topic was changed meanwhile */
		p->error = KAFKA_REQUEST_TIMED_OUT;
}

const struct topic *
topics_get(struct request *r, struct part *p)
{
	const struct topic *t = NULL;

	if (p->error == KAFKA_NONE) {
		t = partitions_topic_of(p);
		if (t == NULL)
			topics_set_error(
			    p, partitions_missing_error(p), "no such topic");
		else
			p->error = rights_check_topic(r, p->topic, &t->layout);
	}
	return p->error == KAFKA_NONE ? t : NULL;
}

/* Delete the topic's record, and write its notes (remove_topics.h). */
static void
delete_topic(struct request *r, struct part *p, const struct topic *t)
{
	struct mp_buf b;

	p->topic_id = t->id;
	own_keys_begin(&b, 1);
	own_keys_if(&b, own_keys_topic(p->topic), t->rev);
	removal_put_operations(&b, r->kafka, p->topic, &t->layout);
	request_call_checked(r, p, &b, on_topic_deleted);
}

static void
delete_topics(struct request *r)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		t = topics_get(r, p);
		if (t != NULL)
			delete_topic(r, p, t);
	}
}

/* Read one topic.  From version 6 on, it has a name or a UUID. */
static void
read_old_topic(struct request *r, struct part *p)
{
	p->topic = field_text(r);
	if (r->version >= 6) {
		p->uuid = kt_uuid(&r->reader);
		field_end(r);
		if (topic_uuid_is_null(p->uuid))
			p->uuid = NULL;
		if ((p->uuid == NULL) == (p->topic.p == NULL))
			topics_set_error(p, KAFKA_INVALID_REQUEST,
			    "give either the name or the ID of the topic");
	}
	if (p->uuid == NULL && !topics_is_name(p->topic))
		topics_set_error(p, KAFKA_UNKNOWN_TOPIC, "no such topic");
}

static void
look_up_old_topics(struct request *r)
{
	topics_look_up(r, PARTITIONS_LEADER, delete_topics);
}

static void
delete_topics_start(struct request *r)
{
	if (!request_read_list(r, 2, read_old_topic))
		return;
	(void)kt_i32(&r->reader); /* timeout */
	if (field_end_request(r))
		topic_ids_resolve(r, look_up_old_topics);
}

/* Write the result for a topic.  A UUID reveals its name only on success. */
static void
put_deleted(struct request *r, const struct part *p)
{
	const bool is_ok = p->error == KAFKA_NONE;

	field_put_text(
	    r, &r->out, is_ok || p->uuid == NULL ? p->topic : mp_span(NULL, 0));
	if (p->uuid != NULL)
		mp_put_raw(&r->out, p->uuid, KT_UUID_LEN);
	else if (r->version >= 6)
		topic_uuid_put(&r->out, p->topic, is_ok ? p->topic_id : 0);
	kt_put_i16(&r->out, (int16_t)p->error);
	if (r->version >= 5)
		field_put_text(r, &r->out, p->data);
}

static void
delete_topics_respond(struct request *r)
{
	request_put_throttle_time(r, 1);
	topics_respond(r, put_deleted);
}

const struct api_handler create_topics_handler = {
    .start = create_topics_start,
    .respond = create_topics_respond,
};

const struct api_handler delete_topics_handler = {
    .start = delete_topics_start,
    .respond = delete_topics_respond,
};
