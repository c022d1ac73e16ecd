/*
 * elect_leaders.c - ElectLeaders: report which partitions lack a leader.
 *
 * Raft elects a leader whenever that is possible, and Metadata lists the leader
 * as the preferred replica.  The request therefore never has anything to do.
 */
#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/key_walk.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/kafka_topics.h"

#define NO_LEADER "the stream group has no leader: run 'raftctl doctor'"

enum { ELECT_PREFERRED, ELECT_UNCLEAN };

struct election {
	struct key_walk walk;
	struct mp_buf topics; /* for a request about all partitions */
	uint32_t count;
	enum kafka_error refusal; /* for a partition without a leader */
};

static bool
has_leader(const struct kafka *k, const struct streams *s)
{
	return s != NULL && cluster_reachable_broker(k, s->leader) != NULL;
}

static bool
lacks_leader(
    const struct kafka *k, const struct partition_record *layout, uint32_t n)
{
	return !has_leader(
	    k, cluster_streams(k, partition_record_group(layout, n)));
}

/* Add a topic.  As in Kafka, omit the partitions that need no election. */
static void
add_topic(
    struct request *r, struct mp_span name, struct mp_span value, uint64_t rev)
{
	struct election *e = r->state;
	struct partition_record layout;
	uint32_t count = 0;

	(void)rev;
	if (partition_record_read(value, &layout) < 0)
		return;
	for (uint32_t i = 0; i < layout.parts; i++)
		count += lacks_leader(r->kafka, &layout, i);
	field_put_text(r, &e->topics, name);
	field_put_count(r, &e->topics, count);
	for (uint32_t i = 0; count > 0 && i < layout.parts; i++) {
		if (!lacks_leader(r->kafka, &layout, i))
			continue;
		kt_put_i32(&e->topics, (int32_t)i);
		kt_put_i16(&e->topics, (int16_t)e->refusal);
		field_put_str(r, &e->topics, NO_LEADER);
		field_put_end(r, &e->topics);
	}
	field_put_end(r, &e->topics);
	e->count++;
	partition_record_release(&layout);
}

static void
check_partitions(struct request *r)
{
	const struct election *e = r->state;

	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (has_leader(r->kafka, topics_get_group(r, p)))
			p->error = KAFKA_ELECTION_NOT_NEEDED;
		else
			topics_set_error(p, e->refusal, NO_LEADER);
	}
}

static void
elect_leaders_start(struct request *r)
{
	const int type = r->version >= 1 ? kt_i8(&r->reader) : ELECT_PREFERRED;
	struct election *e;

	r->wants_all = field_peek_count(r) < 0;
	if (!request_read_parts(r, 4, NULL))
		return;
	(void)kt_i32(&r->reader); /* timeout */
	if (!field_end_request(r))
		return;
	r->state = e = calloc(1, sizeof(*e));
	if (e == NULL) {
		request_reject(r);
		return;
	}
	e->refusal = type == ELECT_PREFERRED ? KAFKA_NO_PREFERRED_LEADER
					     : KAFKA_NO_ELIGIBLE_LEADER;
	r->error = rights_check_all_topics(r);
	if (r->error == KAFKA_NONE && type != ELECT_PREFERRED &&
	    type != ELECT_UNCLEAN)
		r->error = KAFKA_INVALID_REQUEST;
	if (r->error != KAFKA_NONE)
		return;
	cluster_refresh_all(r);
	if (r->wants_all)
		key_walk_start(r,
		    (struct key_walk){.prefix = OWN_KEYS_TOPICS,
			.visit = add_topic,
			.failure = KAFKA_REQUEST_TIMED_OUT},
		    NULL);
	else
		topics_look_up(r, PARTITIONS_LEADER, check_partitions);
}

static void
put_result(struct request *r, const struct part *p)
{
	kt_put_i16(
	    &r->out, (int16_t)(r->error != KAFKA_NONE ? r->error : p->error));
	field_put_text(r, &r->out, p->data);
}

static void
elect_leaders_respond(struct request *r)
{
	const struct election *e = r->state;

	/* Version 0 has no field for this error. */
	if (r->version == 0 && r->error == KAFKA_REQUEST_TIMED_OUT) {
		request_reject(r);
		return;
	}
	request_put_throttle_time(r, 0);
	if (r->version >= 1)
		kt_put_i16(&r->out, (int16_t)r->error);
	if (r->wants_all && r->error == KAFKA_NONE)
		field_put_list(r, &r->out, e->count, &e->topics);
	else
		request_put_parts(r, put_result);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
elect_leaders_release(struct request *r)
{
	struct election *e = r->state;

	if (e != NULL)
		mp_buf_release(&e->topics);
	free(e);
}

const struct api_handler elect_leaders_handler = {
    .start = elect_leaders_start,
    .respond = elect_leaders_respond,
    .release = elect_leaders_release,
};
