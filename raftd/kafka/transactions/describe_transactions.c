/*
 * describe_transactions.c - DescribeTransactions: report the state of
 * transactional IDs, and the partitions of their running transactions.
 *
 * The record of an ID has no names of partitions, so the stream groups are
 * asked for them.  If a group cannot be asked, the response has each of its
 * partitions that the record allows.  kafka-transactions.sh would report a
 * missing partition as a hanging transaction.
 *
 * The IDs are handled one after the other.  Any server can describe any ID.
 */
#include <stdlib.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/transaction_survey.h"

/* r->error and r->part[] belong to the current ID. */
struct description {
	struct survey survey; /* first member */
	enum kafka_error notes_error;
	int32_t ids_left; /* after the current one */
	struct mp_span id;
	struct transaction_record record;
	/* groups that have not reported their partitions */
	struct transaction_groups silent;
	/* topics with a partition each, as written by add_partition() */
	struct mp_buf partitions;
	/* the calls to the groups; `group` identifies each */
	struct part call[CLUSTER_STREAMS_MAX];
};

/* ---- partitions ---------------------------------------------------------- */

static void
add_partition(struct description *d, struct mp_span topic, uint64_t number)
{
	kt_put_text(&d->partitions, topic);
	kt_put_i32(&d->partitions, (int32_t)number);
}

static bool
add_held_partitions(struct request *r, const struct client_reply *reply)
{
	struct mp_span topic;
	struct mp_cur list;
	uint32_t count, fields;
	uint64_t number;
	struct mp_map m;

	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    reply_list(&m, "partitions", &list, &count) < 0)
		return false;
	for (; count > 0; count--) {
		if (mp_read_array(&list, &fields) < 0 || fields != 2 ||
		    mp_read_bytes(&list, &topic) < 0 ||
		    mp_read_u64(&list, &number) < 0) {
			r->error = KAFKA_UNKNOWN_SERVER_ERROR;
			break;
		}
		add_partition(r->state, topic, number);
	}
	return true;
}

static void
on_held(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct description *d = r->state;

	if (!add_held_partitions(r, reply))
		transaction_add_group(&d->silent, p->group);
}

static void
add_possible_partitions(
    struct request *r, struct mp_span topic, struct mp_span value, uint64_t rev)
{
	struct description *d = r->state;
	const bool is_exact = transaction_lists_partitions(&d->record);
	struct partition_record layout;

	(void)rev;
	if (topic.len > PART_TOPIC_MAX ||
	    partition_record_read(value, &layout) < 0) {
		r->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return;
	}
	for (uint32_t i = 0; i < layout.parts; i++)
		if (transaction_has_group(
			&d->silent, partition_record_group(&layout, i)) &&
		    (!is_exact ||
			transaction_has_target(&d->record,
			    transaction_partition_target(topic, (uint16_t)i))))
			add_partition(d, topic, i);
	partition_record_release(&layout);
}

static void
cover_silent_groups(struct request *r)
{
	const struct description *d = r->state;

	if (d->silent.count > 0)
		survey_walk(r, OWN_KEYS_TOPICS, add_possible_partitions, NULL);
}

static void
query_partitions(struct request *r)
{
	struct description *d = r->state;
	struct mp_buf b;

	r->next = cover_silent_groups;
	for (unsigned i = 0; i < d->record.groups.count; i++) {
		const uint32_t group = d->record.groups.group[i];
		const struct streams *s = cluster_streams(r->kafka, group);

		if (s == NULL || !s->has_replica || s->leader == -1) {
			transaction_add_group(&d->silent, group);
			continue;
		}
		d->call[i].group = group;
		mp_buf_init(&b);
		mp_put_array(&b, 2);
		mp_put_bin(&b, d->id.p, d->id.len);
		mp_put_u64(&b, d->record.number);
		request_call_internal(r, &d->call[i], group, "stream.held", &b,
		    CLIENT_READ | CLIENT_ONCE, on_held);
	}
}

/* Fill r->part[] with the partitions whose topics the client may read. */
static void
sort_partitions(struct request *r)
{
	const struct description *d = r->state;
	struct kt_reader list =
	    kt_reader(mp_span(d->partitions.data, d->partitions.len));
	struct part *p;

	if (d->partitions.failed)
		r->error = KAFKA_COORDINATOR_LOADING;
	while (r->error == KAFKA_NONE && !kt_done(&list)) {
		const struct mp_span topic = kt_text(&list);
		const int32_t number = kt_i32(&list);
		const struct topic *t = partitions_find(r->kafka, topic);

		if (!rights_may_read(r, topic, t != NULL ? &t->layout : NULL))
			continue;
		if (r->parts == REQUEST_PARTS_MAX) {
			r->error = KAFKA_MESSAGE_TOO_LARGE;
		} else if ((p = request_add_part(r)) == NULL) {
			return;
		} else {
			p->topic = topic;
			p->number = number;
		}
	}
	if (r->error != KAFKA_NONE)
		r->parts = 0;
	if (r->parts > 0)
		qsort(r->part, r->parts, sizeof(*r->part), part_compare);
}

static void
put_topics(struct request *r)
{
	struct mp_buf topics;
	uint32_t count = 0, end;

	mp_buf_init(&topics);
	for (uint32_t i = 0; i < r->parts; count++) {
		for (end = i + 1; end < r->parts && kt_equal(r->part[end].topic,
							r->part[i].topic);)
			end++;
		field_put_text(r, &topics, r->part[i].topic);
		field_put_count(r, &topics, end - i);
		for (; i < end; i++)
			kt_put_i32(&topics, r->part[i].number);
		field_put_end(r, &topics);
	}
	field_put_list(r, &r->out, count, &topics);
	mp_buf_release(&topics);
}

/* ---- the request --------------------------------------------------------- */

static void
on_record(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct description *d = r->state;

	(void)p;
	if (!transaction_read(reply, &d->record))
		r->error = reply->status == WIRE_OK ? KAFKA_UNKNOWN_SERVER_ERROR
						    : KAFKA_COORDINATOR_LOADING;
	else if (d->record.rev == 0)
		r->error = KAFKA_TRANSACTION_NOT_FOUND;
	else if (survey_is_running(survey_state(&d->survey, &d->record)))
		query_partitions(r);
}

static void
describe_next(struct request *r)
{
	struct description *d = r->state;
	struct mp_buf b;

	d->ids_left--;
	d->id = field_name(r);
	d->silent.count = r->parts = 0;
	mp_buf_reset(&d->partitions);
	r->error = d->id.len == 0 || d->id.len > TRANSACTION_ID_MAX
		       ? KAFKA_INVALID_REQUEST
		       : rights_check_transaction(r, d->id);
	if (r->error == KAFKA_NONE)
		r->error = request_is_exhausted(r) ? KAFKA_COORDINATOR_LOADING
						   : d->notes_error;
	if (r->error != KAFKA_NONE)
		return;
	transaction_put_get(&b, d->id);
	request_call_internal(r, NULL, 1, "get", &b, CLIENT_READ, on_record);
}

static void
describe_first(struct request *r)
{
	struct description *d = r->state;

	d->notes_error = r->error;
	describe_next(r);
}

static void
end_response(struct request *r)
{
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
describe_transactions_start(struct request *r)
{
	const int32_t count = field_count(r, 1);
	const struct kt_reader first = r->reader;
	struct description *d = r->state = calloc(1, sizeof(*d));

	r->reader.is_bad |= d == NULL || count > REQUEST_PARTS_MAX;
	for (int32_t i = 0; i < count && !r->reader.is_bad; i++)
		(void)field_text(r);
	if (!field_end_request(r) || d == NULL)
		return;
	r->reader = first;
	d->ids_left = count > 0 ? count : 0;
	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, (uint32_t)d->ids_left);
	if (d->ids_left > 0)
		survey_read_notes(r, describe_first);
	else
		end_response(r);
}

static void
put_description(struct request *r)
{
	static const struct transaction_record none = {
	    .producer = -1, .epoch = -1};
	const struct description *d = r->state;
	const bool is_found = r->error == KAFKA_NONE;
	const struct transaction_record *t = is_found ? &d->record : &none;
	const enum survey_state state = survey_state(&d->survey, t);

	kt_put_i16(&r->out, (int16_t)r->error);
	field_put_text(r, &r->out, d->id);
	field_put_str(r, &r->out, is_found ? survey_state_names[state] : "");
	kt_put_i32(&r->out, t->timeout_ms);
	kt_put_i64(
	    &r->out, state == SURVEY_ONGOING && t->time < INT64_MAX / 1000
			 ? t->time * 1000
			 : -1);
	kt_put_i64(&r->out, t->producer);
	kt_put_i16(&r->out, t->epoch);
	put_topics(r);
	field_put_end(r, &r->out);
}

/* Write the current ID, and continue with the next one. */
static void
describe_transactions_respond(struct request *r)
{
	const struct description *d = r->state;

	sort_partitions(r);
	if (r->is_done)
		return;
	put_description(r);
	if (d->ids_left > 0)
		request_yield(r, describe_next);
	else
		end_response(r);
}

static void
describe_transactions_release(struct request *r)
{
	struct description *d = r->state;

	if (d == NULL)
		return;
	survey_release(&d->survey);
	mp_buf_release(&d->partitions);
	free(d);
}

const struct api_handler describe_transactions_handler = {
    .start = describe_transactions_start,
    .respond = describe_transactions_respond,
    .release = describe_transactions_release,
};
