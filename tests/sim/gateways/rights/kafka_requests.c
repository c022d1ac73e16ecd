/*
 * kafka_requests.c - send a request as a Kafka client.
 *
 * Each zone has a topic, whose name is the prefix without the slash.  The value
 * of a record is the ID of its request.
 */
#include <stdio.h>

#include "tests/sim/gateways/kafka/producer.h"
#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/send_request.h"

#define FETCH_WAIT_MS 2000
#define FETCH_LEN_MAX 4096
#define RECORD_TAIL_LEN 5 /* the value, and the number of headers */

static const char *const topics[ZONES] = {"za", "zb", "zc"};

static void
open_client(struct kafka_client *c, struct task *t, const struct request *q)
{
	kafka_client_init(c, t);
	snprintf(c->who, sizeof(c->who), "%s", request_who(q));
	c->topic = topics[q->zone];
}

void
kafka_choose_node(struct rights *r, struct task *t, struct request *q)
{
	struct topic_view *topic = &r->topic[q->zone];
	struct kafka_client c;

	if (!topic->has_leader) {
		int node;

		open_client(&c, t, q);
		node = kafka_leader(&c, 0);
		kafka_client_release(&c);
		if (node == NO_NODE)
			return;
		topic->has_leader = true;
		topic->leader = (unsigned)node;
	}
	q->node = topic->leader;
}

static int
produce(struct rights *r, struct kafka_client *c, struct request *q)
{
	int64_t offset;
	int error;

	if (!producer_send_plain(c, (int)q->node, (uint32_t)q->id) ||
	    !kafka_receive(c, (int)q->node, REQUEST_MS, NULL))
		return NO_ANSWER;
	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	offset = kt_i64(&c->in);
	if (error != KAFKA_NONE)
		return error;
	r->topic[q->zone].last_offset = offset;
	check_request_served(r, q, (struct revealed){0, 0});
	return KAFKA_NONE;
}

/* Each batch has one record. */
static void
check_batches(struct rights *r, struct request *q, struct kt_reader batches)
{
	while (!kt_done(&batches) && !batches.is_bad) {
		struct kt_reader tail;
		struct mp_span batch;

		(void)kt_i64(&batches); /* offset */
		batch = kt_bytes(&batches);
		if (batch.len < RECORD_TAIL_LEN)
			return;
		tail = kt_reader(mp_span(
		    batch.p + batch.len - RECORD_TAIL_LEN, RECORD_TAIL_LEN));
		check_fetched_record(r, q, (uint32_t)kt_i32(&tail));
	}
}

/*
 * Read the last known record, or wait for the next one.  Every other request
 * names the partition twice, so that raftd-kafka skips it if it is idle.
 */
static int
fetch(struct rights *r, struct kafka_client *c, struct request *q)
{
	const unsigned count = 1 + q->id % 2;
	int error;

	kafka_begin(c, API_FETCH, 4, false);
	kt_put_i32(&c->out, -1); /* replica */
	kt_put_i32(&c->out, FETCH_WAIT_MS);
	kt_put_i32(&c->out, 1); /* least and most bytes */
	kt_put_i32(&c->out, FETCH_LEN_MAX);
	kt_put_i8(&c->out, 0); /* read_uncommitted */
	kafka_put_count(c, 1);
	kafka_put_text(c, c->topic);
	kafka_put_count(c, count);
	for (unsigned i = 0; i < count; i++) {
		kt_put_i32(&c->out, 0);
		kt_put_i64(&c->out,
		    r->topic[q->zone].last_offset + (q->kind == REQUEST_WATCH));
		kt_put_i32(&c->out, FETCH_LEN_MAX);
	}
	if (!kafka_send(c, (int)q->node) ||
	    !kafka_receive(c, (int)q->node, REQUEST_MS, NULL))
		return NO_ANSWER;
	(void)kt_i64(&c->in); /* throttle time, number of topics */
	(void)kafka_text(c);
	(void)kt_i64(&c->in); /* number of partitions, and the first number */
	error = kt_i16(&c->in);
	if (error != KAFKA_NONE)
		return error;
	(void)kt_i64(&c->in); /* end, stable offset, aborted transactions */
	(void)kt_i64(&c->in);
	(void)kafka_count(c);
	check_request_served(r, q, (struct revealed){0, 0});
	check_batches(r, q, kt_reader(kt_bytes(&c->in)));
	return KAFKA_NONE;
}

int
kafka_send_on(struct rights *r, struct kafka_client *c, struct request *q)
{
	int error;

	c->topic = topics[q->zone];
	error = q->kind == REQUEST_PUT ? produce(r, c, q) : fetch(r, c, q);
	if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
		check_request_denied(r, q);
	else if (error != KAFKA_NONE)
		r->topic[q->zone].has_leader = false;
	return error;
}

void
kafka_send_request(struct rights *r, struct task *t, struct request *q)
{
	struct kafka_client c;

	open_client(&c, t, q);
	(void)kafka_send_on(r, &c, q);
	kafka_client_release(&c);
}
