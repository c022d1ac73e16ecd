/*
 * describe_log_dirs.c - DescribeLogDirs: report the size of the partitions that
 * have a replica on this server.
 *
 * Each stream group has its own directory, and is reported as one log
 * directory.  The groups are read one after the other, from the local replicas.
 * A client sees only the groups and the topics that it may read.
 *
 * AlterReplicaLogDirs accepts the directory that a partition already has.  The
 * rollback file of kafka-reassign-partitions names that directory.
 */
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/wire/topic_part.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define DIR_NAME_SIZE 24

/* A list in the format of the response. */
struct encoded_list {
	struct mp_buf elements;
	uint32_t count;
};

struct log_dirs {
	unsigned next;	/* index of the next group in cluster.streams */
	uint32_t group; /* group that is being read */
	struct encoded_list dirs, topics, partitions;
};

static void
format_dir(char name[DIR_NAME_SIZE], uint32_t group)
{
	(void)snprintf(name, DIR_NAME_SIZE, "groups/%u", group);
}

/* Write a list to `b`, and then clear the list. */
static void
move_list(const struct request *r, struct mp_buf *b, struct encoded_list *list)
{
	field_put_list(r, b, list->count, &list->elements);
	mp_buf_reset(&list->elements);
	list->count = 0;
}

static bool
is_requested(const struct request *r, struct mp_span topic, uint64_t number)
{
	const struct part key = {.topic = topic, .number = (int32_t)number};

	return r->wants_all ||
	       (r->parts > 0 && bsearch(&key, r->part, r->parts, sizeof(key),
				    part_compare) != NULL);
}

/* Add the next topic of a stream.topics reply, and return its name. */
static int
add_topic(struct request *r, struct mp_cur *topics, struct mp_span *name)
{
	struct log_dirs *d = r->state;
	const struct streams *s = cluster_streams(r->kafka, d->group);
	struct mp_buf *b = &d->partitions.elements;
	struct topic_part p;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(topics, &m) < 0 ||
	    mp_get_bytes(&m, "topic", name, PART_TOPIC_MAX) < 0 ||
	    reply_list(&m, "partitions", &list, &count) < 0)
		return -1;
	if (s == NULL || !rights_may_read_in(r, *name, s))
		return 0;
	for (; count > 0; count--) {
		if (topic_part_read(&list, &p) < 0)
			return -1;
		if (!is_requested(r, *name, p.number))
			continue;
		kt_put_i32(b, (int32_t)p.number);
		kt_put_i64(b, (int64_t)p.bytes);
		kt_put_i64(b, 0); /* offset lag */
		kt_put_i8(b, 0);  /* not a future replica */
		field_put_end(r, b);
		d->partitions.count++;
	}
	if (d->partitions.count == 0)
		return 0;
	field_put_text(r, &d->topics.elements, *name);
	move_list(r, &d->topics.elements, &d->partitions);
	field_put_end(r, &d->topics.elements);
	d->topics.count++;
	return 0;
}

/* Add the directory of the current group.  After an error, omit its topics. */
static void
add_dir(struct request *r, enum kafka_error error)
{
	struct log_dirs *d = r->state;
	struct mp_buf *b = &d->dirs.elements;
	const struct streams *s = cluster_streams(r->kafka, d->group);
	char name[DIR_NAME_SIZE];

	/* Show an empty directory only to a client that may read all topics. */
	if (error == KAFKA_NONE && d->topics.count == 0 &&
	    (s == NULL || !rights_may_read_in(r, mp_span("", 0), s)))
		return;
	if (error != KAFKA_NONE) {
		mp_buf_reset(&d->topics.elements);
		mp_buf_reset(&d->partitions.elements);
		d->topics.count = d->partitions.count = 0;
	}
	format_dir(name, d->group);
	kt_put_i16(b, (int16_t)error);
	field_put_str(r, b, name);
	move_list(r, b, &d->topics);
	if (r->version >= 4) {
		kt_put_i64(
		    b, -1); /* total and free bytes of the disk: unknown */
		kt_put_i64(b, -1);
	}
	field_put_end(r, b);
	d->dirs.count++;
}

static void query_sizes(struct request *, struct mp_span after);

static void
on_sizes(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_span last = {NULL, 0};
	struct mp_cur list;
	uint32_t count = 0;
	bool more, is_valid;

	(void)p;
	is_valid = topics_read(reply, &list, &count, &more);
	for (; is_valid && count > 0; count--)
		is_valid = add_topic(r, &list, &last) == 0;
	if (is_valid && more && last.len > 0)
		query_sizes(r, last);
	else
		add_dir(r, is_valid ? KAFKA_NONE : KAFKA_STORAGE_ERROR);
}

static void
query_sizes(struct request *r, struct mp_span after)
{
	const struct log_dirs *d = r->state;
	struct mp_buf b;

	topics_begin_query(&b, mp_span("", 0), 1 + (after.len > 0));
	mp_put_kv_str(&b, "read", "stale");
	if (after.len > 0)
		mp_put_kv_bin(&b, "after", after.p, after.len);
	request_call_internal(
	    r, NULL, d->group, "stream.topics", &b, CLIENT_READ, on_sizes);
}

static void
describe_log_dirs_start(struct request *r)
{
	r->wants_all = field_peek_count(r) == -1;
	if (!request_read_parts(r, 4, NULL))
		return;
	field_end(r);
	r->state = calloc(1, sizeof(struct log_dirs));
	if (!kt_done(&r->reader) || r->state == NULL) {
		request_reject(r);
		return;
	}
	r->error = rights_check_cluster(r);
	if (r->parts > 0)
		qsort(r->part, r->parts, sizeof(*r->part), part_compare);
}

static void
describe_log_dirs_respond(struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	struct log_dirs *d = r->state;
	const struct streams *s;

	while (r->error == KAFKA_NONE && d->next < c->groups) {
		s = &c->streams[d->next++];
		if (s->is_deleted || !s->has_replica ||
		    !rights_may_read_in(r, mp_span(NULL, 0), s))
			continue;
		d->group = s->group;
		query_sizes(r, mp_span(NULL, 0));
		if (r->calls > 0)
			return;
	}
	request_put_throttle_time(r, 0);
	if (r->version >= 3)
		kt_put_i16(&r->out, (int16_t)r->error);
	move_list(r, &r->out, &d->dirs);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
describe_log_dirs_release(struct request *r)
{
	struct log_dirs *d = r->state;

	if (d == NULL)
		return;
	mp_buf_release(&d->dirs.elements);
	mp_buf_release(&d->topics.elements);
	mp_buf_release(&d->partitions.elements);
	free(d);
}

const struct api_handler describe_log_dirs_handler = {
    .start = describe_log_dirs_start,
    .respond = describe_log_dirs_respond,
    .release = describe_log_dirs_release,
};

/* ---- AlterReplicaLogDirs ------------------------------------------------- */

/* Add the partitions of one directory, with its name in `data`. */
static bool
read_dir(struct request *r)
{
	const struct mp_span name = field_name(r);
	const uint32_t first = r->parts;
	const uint32_t topics =
	    first > 0 ? r->part[first - 1].topic_number + 1 : 0;

	if (!request_read_parts(r, 4, NULL))
		return false;
	field_end(r);
	for (uint32_t i = first; i < r->parts; i++) {
		r->part[i].topic_number += topics;
		r->part[i].data = name;
	}
	return true;
}

static void
check_dirs(struct request *r)
{
	char name[DIR_NAME_SIZE];

	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];
		const struct streams *s = topics_get_group(r, p);

		if (s == NULL)
			continue;
		format_dir(name, s->group);
		if (!mp_span_eq(p->data, name))
			p->error = KAFKA_LOG_DIR_NOT_FOUND;
		else if (!s->has_replica)
			p->error = KAFKA_REPLICA_NOT_AVAILABLE;
	}
}

static void
alter_log_dirs_start(struct request *r)
{
	for (int32_t n = field_count(r, 2 + 4); n > 0; n--)
		if (!read_dir(r))
			return;
	if (field_end_request(r))
		topics_look_up(r, PARTITIONS_LEADER, check_dirs);
}

static void
put_altered(struct request *r, const struct part *p)
{
	kt_put_i16(&r->out, (int16_t)p->error);
}

static void
alter_log_dirs_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	request_put_parts(r, put_altered);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler alter_log_dirs_handler = {
    .start = alter_log_dirs_start,
    .respond = alter_log_dirs_respond,
};
