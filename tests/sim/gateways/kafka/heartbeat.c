/*
 * heartbeat.c - a member that uses the consumer protocol of KIP-848.
 */
#include "tests/sim/gateways/kafka/heartbeat.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define EPOCH_JOIN 0
#define EPOCH_LEAVE (-1)
#define EPOCH_AWAY (-2)

static void
put_owned(struct member *m)
{
	struct kafka_client *c = m->client;

	kafka_put_count(c, m->partitions != 0);
	if (m->partitions == 0)
		return;
	mp_put_raw(&c->out, m->uuid, sizeof(m->uuid));
	kafka_put_count(c, (unsigned)__builtin_popcount(m->partitions));
	for (int32_t p = 0; p < SIM_PARTITIONS_MAX; p++)
		if ((m->partitions >> p & 1) != 0)
			kt_put_i32(&c->out, p);
	kafka_put_tags(c);
}

static int
send_heartbeat(struct member *m, int32_t epoch)
{
	struct kafka_client *c = m->client;
	const int node = kafka_coordinator(c, COORDINATOR_GROUP, c->group);
	const bool joins = epoch == EPOCH_JOIN;
	const bool has_pattern = c->task->number % 2 != 0;
	char pattern[32];

	snprintf(pattern, sizeof(pattern), "[%c]%s", c->topic[0], c->topic + 1);
	kafka_begin(c, API_CONSUMER_GROUP_HEARTBEAT, 1, true);
	kafka_put_text(c, c->group);
	kafka_put_text(c, m->id);
	kt_put_i32(&c->out, epoch);
	kafka_put_text(c, m->instance);
	kafka_put_text(c, NULL); /* rack */
	kt_put_i32(&c->out, joins ? MEMBER_REBALANCE_MS : -1);
	kt_put_varint(&c->out, joins ? 1u + !has_pattern : 0);
	if (joins && !has_pattern)
		kafka_put_text(c, c->topic);
	kafka_put_text(c, joins && has_pattern ? pattern : NULL);
	kafka_put_text(
	    c, joins && prng_below(&c->task->prng, 3) == 0 ? "range" : NULL);
	/* Like real clients, report partitions only until that has worked. */
	if (m->must_report)
		put_owned(m);
	else
		kt_put_varint(&c->out, 0);
	return kafka_exchange(c, node, NULL) ? kafka_read_code(c) : NO_ANSWER;
}

static uint8_t
read_assignment(struct member *m)
{
	struct kafka_client *c = m->client;
	unsigned bits = 0;

	if (kt_i8(&c->in) != 1)
		world_fail(m->history->world, "kafka: no assignment");
	if (kafka_count(c) > 0) {
		memcpy(m->uuid, kt_uuid(&c->in), sizeof(m->uuid));
		for (int32_t n = kafka_count(c); n > 0; n--)
			bits |= 1u << kt_i32(&c->in);
	}
	return (uint8_t)bits;
}

static void
accept_response(struct member *m)
{
	struct kafka_client *c = m->client;
	int32_t epoch;
	uint8_t bits;

	(void)kafka_text(c); /* message and member ID */
	(void)kafka_text(c);
	epoch = kt_i32(&c->in);
	(void)kt_i32(&c->in); /* interval */
	bits = read_assignment(m);
	if (epoch <= 0 || epoch < m->generation)
		world_fail(m->history->world,
		    "kafka: the epoch %" PRId32 " follows %" PRId32, epoch,
		    m->generation);
	/* A new coordinator takes back a revocation that was not stored. */
	for (unsigned p = 0; p < SIM_PARTITIONS_MAX; p++)
		if (((bits & ~m->partitions) >> p & 1) != 0 &&
		    epoch != m->generation) {
			m->owned_since[p] = epoch;
			if (m->history->partition[p].owner_epoch < epoch)
				m->history->partition[p].owner_epoch = epoch;
			mark(MARK_KAFKA_PARTITION_GAINED);
		}
	m->must_report = bits != m->partitions;
	if (m->must_report || epoch != m->generation)
		world_log(m->history->world,
		    "c%u: epoch %" PRId32 ", partitions %#x", c->task->number,
		    epoch, bits);
	m->generation = epoch;
	m->partitions = bits;
}

int
heartbeat_exchange(struct member *m)
{
	int error;

	if (m->id[0] == '\0')
		snprintf(
		    m->id, sizeof(m->id), "k%" PRIu32, ++m->history->joins);
	if (m->generation == EPOCH_JOIN) {
		(void)kafka_leader(m->client, 0); /* creates the topic */
		m->partitions = 0;
		m->must_report = true;
	}
	error = send_heartbeat(m, m->generation);
	if (error == KAFKA_NONE)
		accept_response(m);
	else
		m->must_report = true;
	return error;
}

void
heartbeat_leave(struct member *m)
{
	(void)send_heartbeat(m, m->instance != NULL ? EPOCH_AWAY : EPOCH_LEAVE);
}
