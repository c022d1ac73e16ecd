/*
 * requests.c - send Kafka requests from a task, and read the responses.
 */
#include "tests/sim/gateways/kafka/requests.h"

#include <stdio.h>

#include "raftd/kafka/topics/topic_ids.h"

#define LENGTH_LEN 4
#define NAMES_MAX 8		  /* of a client that moves */
#define BACKOFF_NS (100 * SIM_MS) /* mean */

static void
forget_nodes(struct kafka_client *c)
{
	for (unsigned p = 0; p < SIM_PARTITIONS_MAX; p++)
		c->leader[p] = NO_NODE;
	c->coordinator[COORDINATOR_GROUP] = NO_NODE;
	c->coordinator[COORDINATOR_TRANSACTION] = NO_NODE;
}

void
kafka_client_init(struct kafka_client *c, struct task *t)
{
	*c = (struct kafka_client){.task = t, .topic = "t", .group = "g"};
	/* Each name gets its own connections from the process to raftd. */
	snprintf(c->who, sizeof(c->who), "cn:c%u", t->number);
	mp_buf_init(&c->out);
	mp_buf_init(&c->response);
	forget_nodes(c);
}

static void
close_sockets(struct kafka_client *c)
{
	for (unsigned n = 0; n < SIM_SERVERS_MAX; n++)
		socket_close(&c->socket[n], NULL);
}

void
kafka_client_move(struct kafka_client *c)
{
	close_sockets(c);
	snprintf(c->who, sizeof(c->who), "cn:c%u-%u", c->task->number,
	    c->connections % NAMES_MAX);
}

void
kafka_client_release(struct kafka_client *c)
{
	close_sockets(c);
	mp_buf_release(&c->out);
	mp_buf_release(&c->response);
}

void
kafka_back_off(struct kafka_client *c, int error)
{
	struct task *t = c->task;

	if (t->world->is_over)
		return;
	world_log(
	    t->world, "c%u: request %d: error %d", t->number, c->key, error);
	forget_nodes(c);
	task_sleep(t, 1 + prng_exp(&t->prng, BACKOFF_NS));
}

bool
kafka_is_temporary(int error)
{
	return error == NO_ANSWER || error == KAFKA_UNKNOWN_TOPIC ||
	       error == KAFKA_UNKNOWN_TOPIC_ID ||
	       error == KAFKA_LEADER_NOT_AVAILABLE ||
	       error == KAFKA_NOT_LEADER || error == KAFKA_REQUEST_TIMED_OUT ||
	       error == KAFKA_COORDINATOR_LOADING ||
	       error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
	       error == KAFKA_NOT_COORDINATOR ||
	       error == KAFKA_NOT_ENOUGH_REPLICAS ||
	       error == KAFKA_CONCURRENT_TRANSACTIONS ||
	       error == KAFKA_STORAGE_ERROR;
}

/* ---- requests ------------------------------------------------------------ */

void
kafka_begin(struct kafka_client *c, enum api_key key, int version, bool compact)
{
	c->key = key;
	c->version = version;
	c->is_compact = compact;
	c->has_uuid =
	    ((key == API_PRODUCE || key == API_FETCH) && version >= 13) ||
	    ((key == API_OFFSET_COMMIT || key == API_OFFSET_FETCH) &&
		version >= 10);
	mp_buf_reset(&c->out);
	kt_put_i32(&c->out, 0); /* length */
	kt_put_i16(&c->out, (int16_t)key);
	kt_put_i16(&c->out, (int16_t)version);
	kt_put_i32(&c->out, (int32_t)key); /* the response repeats this */
	kt_put_str(&c->out, c->who);
	kafka_put_tags(c);
}

void
kafka_put_text(struct kafka_client *c, const char *text)
{
	const struct mp_span s = mp_span(text, text != NULL ? strlen(text) : 0);

	if (c->is_compact)
		kt_put_compact(&c->out, s);
	else
		kt_put_text(&c->out, s);
}

void
kafka_put_count(struct kafka_client *c, unsigned count)
{
	if (c->is_compact)
		kt_put_varint(&c->out, count + 1);
	else
		kt_put_i32(&c->out, (int32_t)count);
}

void
kafka_put_tags(struct kafka_client *c)
{
	if (c->is_compact)
		kt_put_tags(&c->out);
}

void
kafka_put_topic(struct kafka_client *c)
{
	if (c->has_uuid)
		mp_put_raw(&c->out, c->uuid, sizeof(c->uuid));
	else
		kafka_put_text(c, c->topic);
}

void
kafka_put_partition(struct kafka_client *c, unsigned partition)
{
	kafka_put_count(c, 1);
	kafka_put_topic(c);
	kafka_put_count(c, 1);
	kt_put_i32(&c->out, (int32_t)partition);
}

void
kafka_end_partition(struct kafka_client *c)
{
	kafka_put_tags(c);
	kafka_put_tags(c);
}

/* Return true if the knob late_requests has the bit of this request. */
static bool
is_often_late(const struct kafka_client *c)
{
	static const enum api_key keys[] = {API_PRODUCE, API_END_TXN,
	    API_OFFSET_COMMIT, API_TXN_OFFSET_COMMIT, API_ADD_PARTITIONS};

	for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
		if (c->key == keys[i])
			return (c->task->world->conf.late_requests >> i & 1) !=
			       0;
	return false;
}

bool
kafka_send(struct kafka_client *c, int node)
{
	struct task_socket *s;

	if (node == NO_NODE || c->task->world->is_over)
		return false;
	s = &c->socket[node];
	if (s->has_ended)
		socket_close(s, NULL);
	if (s->end == NULL) {
		if (!socket_open(
			s, c->task, (unsigned)node, SERVICE_KAFKA, c->who))
			return false;
		c->connection[node] = ++c->connections;
	}
	kafka_put_tags(c);
	kt_set_i32(&c->out, 0, (int32_t)(c->out.len - LENGTH_LEN));
	sim_log_verbose(c->task->world->group[1], "c%u: request %d to n%d",
	    c->task->number, c->key, node + 1);
	if (is_often_late(c))
		link_maybe_hold(
		    s->end, c->task->world->conf.client_timeout_ms * SIM_MS);
	socket_send(s, c->out.data, c->out.len);
	return true;
}

/* ---- responses ----------------------------------------------------------- */

/* Wait for a whole response, and move it to c->response. */
static bool
take_response(struct kafka_client *c, struct task_socket *s, uint64_t until)
{
	struct kt_reader head;
	size_t len;

	if (!socket_await(s, LENGTH_LEN, until))
		return false;
	head = kt_reader(mp_span(s->in.data, LENGTH_LEN));
	len = (uint32_t)kt_i32(&head);
	if (!socket_await(s, LENGTH_LEN + len, until))
		return false;
	mp_buf_reset(&c->response);
	mp_put_raw(&c->response, s->in.data + LENGTH_LEN, len);
	socket_consume(s, LENGTH_LEN + len);
	return true;
}

bool
kafka_receive(
    struct kafka_client *c, int node, unsigned extra_ms, unsigned *strays)
{
	struct world *w = c->task->world;
	const uint64_t ms = w->conf.client_timeout_ms + extra_ms;

	/* Without faults, a slow response must arrive, too. */
	if (!take_response(c, &c->socket[node],
		w->now + ms * (w->is_ending ? 10 : 1) * SIM_MS)) {
		mark(MARK_KAFKA_STRAY);
		socket_close(&c->socket[node], strays);
		return false;
	}
	c->in = kt_reader(mp_span(c->response.data, c->response.len));
	if (kt_i32(&c->in) != (int32_t)c->key)
		world_fail(w, "kafka: a response belongs to another request");
	if (c->is_compact && c->key != API_VERSIONS)
		kt_skip_tags(&c->in);
	return true;
}

bool
kafka_exchange(struct kafka_client *c, int node, unsigned *strays)
{
	return kafka_send(c, node) && kafka_receive(c, node, 0, strays);
}

struct mp_span
kafka_text(struct kafka_client *c)
{
	return c->is_compact ? kt_compact(&c->in) : kt_text(&c->in);
}

int32_t
kafka_count(struct kafka_client *c)
{
	return c->is_compact ? kt_compact_count(&c->in, 1)
			     : kt_count(&c->in, 1);
}

void
kafka_skip_tags(struct kafka_client *c)
{
	if (c->is_compact)
		kt_skip_tags(&c->in);
}

void
kafka_skip_topic(struct kafka_client *c)
{
	if (!c->has_uuid)
		(void)kafka_text(c);
	else if (memcmp(kt_uuid(&c->in), c->uuid, sizeof(c->uuid)) != 0)
		world_fail(c->task->world,
		    "kafka: the response to request %d has another topic ID",
		    c->key);
}

void
kafka_skip_partition(struct kafka_client *c)
{
	const int32_t topics = kafka_count(c);

	kafka_skip_topic(c);
	if (topics != 1 || kafka_count(c) != 1)
		world_fail(c->task->world,
		    "kafka: the response to request %d lacks its partition",
		    c->key);
	(void)kt_i32(&c->in);
}

int
kafka_read_code(struct kafka_client *c)
{
	(void)kt_i32(&c->in);
	return kt_i16(&c->in);
}

int
kafka_read_partition_code(struct kafka_client *c)
{
	(void)kt_i32(&c->in);
	kafka_skip_partition(c);
	return kt_i16(&c->in);
}

/* ---- nodes --------------------------------------------------------------- */

int
kafka_any_node(struct kafka_client *c)
{
	return (int)prng_below(&c->task->prng, c->task->world->conf.servers);
}

/* Convert the ID of a broker. */
static int
node_of_broker(const struct kafka_client *c, int32_t id)
{
	return id >= 1 && id <= (int32_t)c->task->world->nodes ? id - 1
							       : NO_NODE;
}

/* Read the ID of a broker, and check its address.  Return its node. */
static int
read_broker(struct kafka_client *c)
{
	const int32_t id = kt_i32(&c->in);
	const struct mp_span host = kafka_text(c);
	char expected[32];

	(void)snprintf(expected, sizeof(expected), "kafka%d", id);
	if (kt_i32(&c->in) != 1 || !mp_span_eq(host, expected))
		world_fail(c->task->world,
		    "kafka: request %d returns a wrong address for broker %d",
		    c->key, id);
	return node_of_broker(c, id);
}

/* Skip a list, and return its length. */
static int32_t
skip_numbers(struct kafka_client *c)
{
	const int32_t count = kafka_count(c);

	for (int32_t n = count; n > 0; n--)
		(void)kt_i32(&c->in);
	return count;
}

static void
skip_brokers(struct kafka_client *c)
{
	if (c->knows_uuids)
		(void)kt_i32(&c->in); /* throttle time */
	for (int32_t n = kafka_count(c); n > 0; n--) {
		(void)read_broker(c);
		if (c->knows_uuids)
			(void)kafka_text(c); /* rack */
		kafka_skip_tags(c);
	}
	if (c->knows_uuids) {
		(void)kafka_text(c); /* cluster and controller */
		(void)kt_i32(&c->in);
	}
}

/*
 * Read the UUID from Metadata.  All servers must always report the same one.
 * Return true if the response describes the current topic.
 */
static bool
read_uuid(struct kafka_client *c, int error)
{
	const uint8_t *uuid = kt_uuid(&c->in);

	(void)kt_i8(&c->in); /* not an internal topic */
	if (error != KAFKA_NONE)
		return false;
	if (topic_uuid_is_null(c->uuid))
		memcpy(c->uuid, uuid, sizeof(c->uuid));
	/* A stale replica can still have the predecessor of a topic. */
	if (topic_uuid_is_null(uuid) ||
	    (memcmp(c->uuid, uuid, sizeof(c->uuid)) != 0 &&
		(!c->replaces_topic ||
		    topic_uuid_id(uuid) >= topic_uuid_id(c->uuid))))
		world_fail(c->task->world, "kafka: the ID of a topic changes");
	return memcmp(c->uuid, uuid, sizeof(c->uuid)) == 0;
}

static void
read_leaders(struct kafka_client *c)
{
	bool has_factor;
	int topic_error;

	skip_brokers(c);
	(void)kafka_count(c); /* one topic, with its error and name */
	topic_error = kt_i16(&c->in);
	(void)kafka_text(c);
	has_factor =
	    c->knows_uuids && read_uuid(c, topic_error) && c->factor != 0;
	for (int32_t n = kafka_count(c); n > 0; n--) {
		const int16_t error = kt_i16(&c->in);
		const uint32_t partition = (uint32_t)kt_i32(&c->in);
		const int node = node_of_broker(c, kt_i32(&c->in));

		if (error == KAFKA_NONE && partition < SIM_PARTITIONS_MAX)
			c->leader[partition] = node;
		if (c->knows_uuids)
			(void)kt_i32(&c->in); /* epoch */
		if (skip_numbers(c) > c->factor && has_factor)
			world_fail(c->task->world,
			    "kafka: a topic has another replication factor");
		(void)skip_numbers(c); /* replicas that are in sync */
		if (c->knows_uuids)
			(void)skip_numbers(c); /* offline replicas */
		kafka_skip_tags(c);
	}
}

int
kafka_leader(struct kafka_client *c, unsigned partition)
{
	if (c->leader[partition] != NO_NODE)
		return c->leader[partition];
	/* The first such request creates the topic. */
	kafka_begin(c, API_METADATA, c->knows_uuids ? 13 : 0, c->knows_uuids);
	kafka_put_count(c, 1);
	if (c->knows_uuids)
		topic_uuid_put(&c->out, mp_span(NULL, 0), 0);
	kafka_put_text(c, c->topic);
	if (c->knows_uuids) {
		kafka_put_tags(c);
		kt_put_i8(&c->out, 1); /* create it; report no operations */
		kt_put_i8(&c->out, 0);
	}
	if (kafka_exchange(c, kafka_any_node(c), NULL))
		read_leaders(c);
	return c->leader[partition];
}

bool
kafka_prefers_new(const struct kafka_client *c)
{
	return (c->task->number + c->connections) % 2 == 0;
}

/* Send FindCoordinator with a list of names.  Return the node, or NO_NODE. */
static int
find_in_batch(
    struct kafka_client *c, enum coordinator_kind kind, const char *name)
{
	struct kt_reader broker;

	kafka_begin(c, API_FIND_COORDINATOR, 6, true);
	kt_put_i8(&c->out, (int8_t)kind);
	kafka_put_count(c, 1);
	kafka_put_text(c, name);
	if (!kafka_exchange(c, kafka_any_node(c), NULL))
		return NO_NODE;
	(void)kt_i32(&c->in);
	(void)kafka_count(c);
	(void)kafka_text(c);
	broker = c->in;
	return kt_i32(&broker) == -1 ? NO_NODE : read_broker(c);
}

int
kafka_coordinator(
    struct kafka_client *c, enum coordinator_kind kind, const char *name)
{
	if (c->coordinator[kind] != NO_NODE && c->coordinated[kind] == name)
		return c->coordinator[kind];
	c->coordinator[kind] = NO_NODE;
	c->coordinated[kind] = name;
	if (kafka_prefers_new(c))
		return c->coordinator[kind] = find_in_batch(c, kind, name);
	kafka_begin(c, API_FIND_COORDINATOR, 1, false);
	kafka_put_text(c, name);
	kt_put_i8(&c->out, (int8_t)kind);
	if (kafka_exchange(c, kafka_any_node(c), NULL) &&
	    kafka_read_code(c) == KAFKA_NONE) {
		(void)kafka_text(c); /* message */
		c->coordinator[kind] = read_broker(c);
	}
	return c->coordinator[kind];
}
