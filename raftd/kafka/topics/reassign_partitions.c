/*
 * reassign_partitions.c - AlterPartitionReassignments and
 * ListPartitionReassignments.
 *
 * No data moves, so a reassignment is complete with its response.  Lists of a
 * new length change the replication factor of the whole topic.  Their servers
 * are then ignored, because Terraform picks them at random.  A list of the same
 * length is meant as a move.  It is refused unless Metadata has that list, or
 * the request repeats the one that has set the factor.  To recognize that
 * request, the record of the topic has a digest of its lists.
 *
 * Without these requests, Terraform would delete a topic to change its factor.
 */
#include <string.h>

#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/assigned_replicas.h"
#include "raftd/kafka/topics/kafka_topics.h"
#include "raftd/kafka/topics/listed_replicas.h"

/* Keep the list in p->records until the right for the topic is checked. */
static void
keep_replicas(struct request *r, struct part *p)
{
	const uint8_t *from = r->reader.p;

	field_skip_numbers(r);
	if (!r->reader.is_bad)
		mp_put_raw(&p->records, from, (size_t)(r->reader.p - from));
}

static bool
read_replicas(struct request *r, struct part *p)
{
	struct assignment a = {.nodes = 0};

	r->reader = kt_reader(mp_span(p->records.data, p->records.len));
	if (p->records.failed)
		topics_set_error(
		    p, KAFKA_UNKNOWN_SERVER_ERROR, "out of memory");
	else if (field_peek_count(r) < 0) /* a request to cancel */
		topics_set_error(
		    p, KAFKA_NO_REASSIGNMENT, "no reassignment is in progress");
	assignment_read(r, &a);
	assignment_store(p, &a);
	return p->error == KAFKA_NONE;
}

/* Return true if the part names the listed replicas, in their order. */
static bool
is_listed(const struct part *p, const struct streams *s)
{
	struct listed_replicas list;

	replicas_choose(&list, s, p->factor);
	return p->servers.len == list.count * sizeof(list.node[0]) &&
	       memcmp(p->servers.p, list.node, p->servers.len) == 0;
}

/* Return a digest of the unread lists of a topic, whatever their order. */
static uint32_t
digest_lists(const struct part *from, const struct part *end)
{
	uint32_t sum = 0;

	for (const struct part *p = from; p < end; p++)
		sum += kt_hash(mp_span(p->records.data, p->records.len)) *
		       (2 * (uint32_t)p->number + 1);
	return sum;
}

/* Check one partition.  Return true if its list has a new length. */
static bool
check_partition(struct request *r, struct part *p, uint32_t digest)
{
	const struct streams *s = topics_get_group(r, p);
	const struct topic_settings *settings;

	if (s == NULL || !read_replicas(r, p))
		return false;
	settings = &partitions_topic_of(p)->layout.settings;
	if (p->factor == replicas_count(s, settings_factor(settings))) {
		if (!is_listed(p, s) &&
		    !settings_is_reassigned(settings, digest))
			topics_set_error(p, KAFKA_INVALID_ASSIGNMENT,
			    "a partition has the replicas and the leader of "
			    "its "
			    "stream group: use 'raftctl group move' or "
			    "'raftctl transfer'");
	} else if (r->keeps_factors) {
		topics_set_error(p, KAFKA_INVALID_REPLICATION,
		    "the request does not allow a new replication factor");
	} else {
		return true;
	}
	return false;
}

/* Store p->factor in the record of the topic. */
static void
change_factor(struct request *r, struct part *p, uint32_t digest)
{
	const struct topic *t = partitions_topic_of(p);
	const struct settings_cluster c = topics_cluster(r->kafka, &t->layout);
	struct settings_draft d;
	const char *why;

	settings_begin(&d, &t->layout.settings);
	if (p->factor > c.replicas)
		why = "a stream group of the topic has fewer replicas: use "
		      "'raftctl group grow'";
	else
		why = settings_reassign(&d, p->factor, digest);
	if (why != NULL)
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT, why);
	else
		topics_change(r, p, t, &d.settings);
}

/*
 * Handle the parts of one topic.  A part that changes the factor becomes due.
 * The first such part writes the record.
 */
static void
reassign_topic(struct request *r, struct part *from, const struct part *end)
{
	const uint32_t digest = digest_lists(from, end);
	struct part *first = NULL;

	for (struct part *p = from; p < end; p++) {
		p->is_due = check_partition(r, p, digest);
		if (p->is_due && first == NULL)
			first = p;
	}
	if (first == NULL)
		return;
	for (const struct part *p = from; p < end; p++)
		if (p->factor != 0 && p->factor != first->factor)
			topics_set_error(first, KAFKA_INVALID_ASSIGNMENT,
			    "all partitions of a topic must have the same "
			    "number of replicas");
	if (first->error == KAFKA_NONE)
		change_factor(r, first, digest);
}

static void
reassign_topics(struct request *r)
{
	for (uint32_t i = 0, end = 0; i < r->parts; i = end) {
		while (end < r->parts &&
		       r->part[end].topic_number == r->part[i].topic_number)
			end++;
		reassign_topic(r, r->part + i, r->part + end);
	}
}

static void
alter_reassignments_start(struct request *r)
{
	(void)kt_i32(&r->reader); /* timeout */
	r->keeps_factors = r->version >= 1 && kt_i8(&r->reader) == 0;
	if (request_read_parts(r, 4 + 1, keep_replicas) && field_end_request(r))
		topics_look_up(r, PARTITIONS_LEADER, reassign_topics);
}

/* Give the result of each write to the other parts that depend on it. */
static void
share_results(struct request *r)
{
	const struct part *first = NULL;

	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (!p->is_due)
			continue;
		if (first == NULL || first->topic_number != p->topic_number)
			first = p;
		p->error = first->error;
		p->data = first->data;
	}
}

static void
put_reassigned(struct request *r, const struct part *p)
{
	kt_put_i16(&r->out, (int16_t)p->error);
	field_put_text(r, &r->out, p->data);
}

static void
alter_reassignments_respond(struct request *r)
{
	share_results(r);
	request_put_throttle_time(r, 0);
	if (r->version >= 1)
		kt_put_i8(&r->out, (int8_t)!r->keeps_factors);
	kt_put_i16(&r->out, KAFKA_NONE);
	field_put_str(r, &r->out, NULL);
	request_put_parts(r, put_reassigned);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
list_reassignments_start(struct request *r)
{
	(void)kt_i32(&r->reader); /* timeout */
	for (int32_t n = field_count(r, 1); n > 0 && !r->reader.is_bad; n--) {
		(void)field_text(r);
		field_skip_numbers(r);
		field_end(r);
	}
	if (!field_end_request(r))
		return;
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, KAFKA_NONE);
	field_put_str(r, &r->out, NULL);
	field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler alter_reassignments_handler = {
    .start = alter_reassignments_start,
    .respond = alter_reassignments_respond,
};

const struct api_handler list_reassignments_handler = {
    .start = list_reassignments_start,
};
