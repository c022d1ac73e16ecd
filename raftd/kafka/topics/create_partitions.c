/*
 * create_partitions.c - CreatePartitions: add partitions to topics.
 */
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/assigned_replicas.h"
#include "raftd/kafka/topics/kafka_topics.h"

/*
 * Read one topic.  Store the requested number of partitions in p->offset, and
 * the number of lists of replicas in p->count.
 */
static void
read_partition_count(struct request *r, struct part *p)
{
	struct assignment a = {.nodes = 0};

	p->is_due = true;
	p->topic = field_text(r);
	p->offset = kt_i32(&r->reader);
	for (int32_t n = field_count(r, 4); n > 0 && !r->reader.is_bad; n--) {
		assignment_read(r, &a);
		field_end(r);
		p->count++;
	}
	assignment_store(p, &a);
	field_end(r);
	if (p->offset < 1 || p->offset > TOPICS_PARTITIONS_MAX)
		topics_set_error(p, KAFKA_INVALID_PARTITIONS,
		    "the number of partitions must be 1 to 10000");
}

static void
check_assignment(struct part *p, const struct topic *t)
{
	const unsigned factor = settings_factor(&t->layout.settings);

	if (p->count != p->offset - t->layout.parts)
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT,
		    "give one list of replicas for each new partition");
	if (factor != 0 && p->factor != factor)
		topics_set_error(p, KAFKA_INVALID_ASSIGNMENT,
		    "the length of each list must be the replication factor");
	topics_check_servers(p);
}

/* Called after partitions_look_up(): add the partitions. */
static void
add_all_partitions(struct request *r)
{
	const struct topic *t;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		t = topics_get(r, p);
		if (t == NULL)
			continue;
		if (p->offset <= t->layout.parts)
			topics_set_error(p, KAFKA_INVALID_PARTITIONS,
			    "the number of partitions can only grow");
		else if (p->count > 0)
			check_assignment(p, t);
		if (p->error == KAFKA_NONE && !r->validates_only)
			topics_add_partitions(r, p, (uint32_t)p->offset);
	}
}

static void
create_partitions_start(struct request *r)
{
	if (!request_read_list(r, 2 + 4 + 4, read_partition_count))
		return;
	(void)kt_i32(&r->reader); /* timeout */
	r->validates_only = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	cluster_find_new_groups(r);
	topics_look_up(r, PARTITIONS_LEADER, add_all_partitions);
}

static void
put_extended(struct request *r, const struct part *p)
{
	field_put_text(r, &r->out, p->topic);
	kt_put_i16(&r->out, (int16_t)p->error);
	field_put_text(r, &r->out, p->data);
}

static void
create_partitions_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	topics_respond(r, put_extended);
}

const struct api_handler create_partitions_handler = {
    .start = create_partitions_start,
    .respond = create_partitions_respond,
};
