/*
 * replace_topic.c - a client that deletes its topic and creates it again.
 */
#include "tests/sim/gateways/kafka/replace_topic.h"

#include <inttypes.h>

#include "raftd/fsm/fsm.h"
#include "raftd/kafka/topics/topic_ids.h"
#include "tests/sim/gateways/kafka/consumer.h"
#include "tests/sim/gateways/kafka/producer.h"
#include "tests/sim/gateways/kafka/subscribers.h"
#include "tests/sim/sim_server.h"

#define POLL_NS (100 * SIM_MS)
#define FACTOR 1	 /* replication factor of the topic */
#define TIMEOUT_MS 3000	 /* for the servers */
#define REMOVAL_MS 10000 /* CreateTopics can wait this long */
#define REQUESTS_MAX 30	 /* for one topic */
#define WINDOW 2	 /* numbered batches in flight */
#define WINDOW_TRIES 10

struct replacer {
	struct kafka_client client;
	struct kafka_history *history;
	unsigned strays; /* requests that the processes may still handle */
	int stalled;	 /* node whose groups were stalled last, or NO_NODE */
	int64_t commits; /* number of the last commit; it is the offset */
	uint32_t topics; /* number of the current topic; its records have it */
	uint8_t earlier_uuid[KT_UUID_LEN]; /* of the previous topic, or zeros */
	int64_t producer; /* keeps its sequence when the topic is replaced */
	int32_t sequence;
	struct subscribers subscribers;
	/* what the client has done with partition 0 of the current topic */
	struct {
		int64_t sent, end; /* records, and the acknowledged end */
		int64_t trimmed;   /* highest offset in DeleteRecords */
		int64_t first_commit;
		bool has_commit; /* an acknowledged one */
	} topic;
};

/* ---- the topic ----------------------------------------------------------- */

static void
await_strays(struct replacer *r)
{
	while (r->strays > 0 && !r->history->world->is_over)
		task_sleep(r->client.task, POLL_NS);
}

/* Send CreateTopics or DeleteTopics.  Return the error, and store the UUID. */
static int
change_topic(struct replacer *r, uint8_t uuid[KT_UUID_LEN])
{
	struct kafka_client *c = &r->client;
	int node = kafka_any_node(c);

	if (node == r->stalled)
		node = (node + 1) % (int)c->task->world->conf.servers;
	kt_put_i32(&c->out, TIMEOUT_MS);
	if (c->key == API_CREATE_TOPICS && c->is_compact)
		kt_put_i8(&c->out, 0); /* do not only validate */
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, REMOVAL_MS, &r->strays)) {
		await_strays(r);
		return NO_ANSWER;
	}
	if (c->is_compact)
		(void)kt_i32(&c->in); /* throttle time */
	(void)kafka_count(c);
	(void)kafka_text(c);
	if (c->is_compact)
		memcpy(uuid, kt_uuid(&c->in), KT_UUID_LEN);
	return kt_i16(&c->in);
}

/* Delete the topic with a UUID, or by its name if the UUID is null. */
static int
delete_topic(struct replacer *r, const uint8_t *uuid)
{
	const bool has_uuid = !topic_uuid_is_null(uuid);
	struct kafka_client *c = &r->client;
	uint8_t deleted[KT_UUID_LEN];

	kafka_begin(c, API_DELETE_TOPICS, has_uuid ? 6 : 0, has_uuid);
	kafka_put_count(c, 1);
	kafka_put_text(c, has_uuid ? NULL : c->topic);
	if (has_uuid)
		mp_put_raw(&c->out, uuid, KT_UUID_LEN);
	kafka_put_tags(c);
	return change_topic(r, deleted);
}

static int
create_topic(struct replacer *r)
{
	struct kafka_client *c = &r->client;

	c->factor = FACTOR;
	kafka_begin(
	    c, API_CREATE_TOPICS, c->knows_uuids ? 7 : 0, c->knows_uuids);
	kafka_put_count(c, 1);
	kafka_put_text(c, c->topic);
	kt_put_i32(&c->out, (int32_t)prng_range(&c->task->prng, 1, 3));
	kt_put_i16(&c->out, FACTOR);
	kafka_put_count(c, 0); /* assignments and settings */
	kafka_put_count(c, 0);
	kafka_put_tags(c);
	return change_topic(r, c->uuid);
}

/*
 * Stall the stream groups of a node, but not its Kafka process.  The process
 * then sees the deletion, and its calls wait until others have done the work.
 */
static void
stall_groups(struct replacer *r, int node)
{
	struct task *t = r->client.task;
	struct world *w = t->world;
	const uint64_t ns = prng_range(&t->prng, 3 * SIM_S, 8 * SIM_S);

	if (node == NO_NODE || w->conf.servers == 1 || !task_continues(t))
		return;
	world_log(
	    w, "c%u: stall the stream groups of n%d", t->number, node + 1);
	r->stalled = node;
	for (unsigned g = 2; g <= w->groups; g++)
		server_pause(w->group[g]->server[node], ns);
}

/* Return true if the topic is certainly new. */
static bool
replace_topic(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	int error;

	await_strays(r);
	if (prng_below(&c->task->prng, 2) == 0)
		stall_groups(r, kafka_leader(c, 0));
	memcpy(r->earlier_uuid, c->uuid, KT_UUID_LEN);
	error = delete_topic(r, c->uuid);
	/* Until a creation succeeds, the client does not know the UUID. */
	memset(c->uuid, 0, KT_UUID_LEN);
	c->knows_uuids = prng_below(&c->task->prng, 4) != 0;
	if (error == KAFKA_NONE || error == KAFKA_UNKNOWN_TOPIC ||
	    error == KAFKA_UNKNOWN_TOPIC_ID)
		error = create_topic(r);
	if (error == KAFKA_NONE && c->knows_uuids &&
	    topic_uuid_id(c->uuid) <= topic_uuid_id(r->earlier_uuid))
		world_fail(
		    r->history->world, "kafka: a new topic has an old ID");
	if (error != KAFKA_NONE) {
		c->knows_uuids = false;
		kafka_back_off(c, error);
		return false;
	}
	world_log(r->history->world, "c%u: the topic is new", c->task->number);
	c->leader[0] = NO_NODE;
	r->topics++;
	memset(&r->topic, 0, sizeof(r->topic));
	r->topic.first_commit = r->commits + 1;
	r->subscribers.read = 0;
	return true;
}

/* ---- records ------------------------------------------------------------- */

/* Check the response to Produce.  Unlike Fetch, it is never stale. */
static void
check_ends(struct replacer *r, int64_t offset, int64_t start)
{
	struct world *w = r->history->world;

	if (offset < r->topic.end)
		world_fail(w,
		    "kafka: late deletion: a new topic ends at offset %" PRId64
		    " instead of %" PRId64,
		    offset, r->topic.end);
	else if (offset >= r->topic.sent)
		world_fail(w,
		    "kafka: late record: a new topic has offset %" PRId64
		    " after %" PRId64 " records",
		    offset, r->topic.sent);
	else if (start > r->topic.trimmed)
		world_fail(w,
		    "kafka: late trim: a new topic starts at offset %" PRId64,
		    start);
	r->topic.end = offset + 1;
}

/* Wait for the response to Produce.  Set the two offsets only on success. */
static int
receive_ack(struct replacer *r, int node, int64_t *offset, int64_t *start)
{
	struct kafka_client *c = &r->client;
	int error;

	if (!kafka_receive(c, node, 0, &r->strays))
		return NO_ANSWER;
	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	if (error != KAFKA_NONE)
		return error;
	*offset = kt_i64(&c->in);
	(void)kt_i64(&c->in); /* time */
	*start = kt_i64(&c->in);
	return KAFKA_NONE;
}

static int
produce_record(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_leader(c, 0);
	int64_t offset, start;
	int error;

	if (!producer_send_plain(c, node, r->topics))
		return NO_ANSWER;
	r->topic.sent++;
	error = receive_ack(r, node, &offset, &start);
	if (error == KAFKA_NONE)
		check_ends(r, offset, start);
	return error;
}

/* Send the batches that have no offset yet.  Return true if all have one. */
static bool
send_numbered(struct replacer *r, int64_t offset[WINDOW], int64_t *start)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_leader(c, 0);
	bool is_complete = true, has_gap = false;

	for (int i = 0; i < WINDOW; i++)
		if (offset[i] < 0 && !producer_send_one(c, node, r->topics,
					 r->producer, r->sequence + i))
			return false;
	for (int i = 0; i < WINDOW; i++) {
		const int error = offset[i] < 0
				      ? receive_ack(r, node, &offset[i], start)
				      : KAFKA_NONE;

		if (error == NO_ANSWER)
			return false;
		/* Clients expect a gap only after a certain refusal. */
		if ((error == KAFKA_OUT_OF_ORDER_SEQUENCE && !has_gap) ||
		    error == KAFKA_UNKNOWN_PRODUCER)
			world_fail(r->history->world,
			    "kafka: a producer cannot continue in a new topic: "
			    "error %d",
			    error);
		is_complete &= error == KAFKA_NONE;
		has_gap |= error == KAFKA_NOT_LEADER ||
			   error == KAFKA_NOT_ENOUGH_REPLICAS;
	}
	return is_complete;
}

/* Continue a sequence that has begun in an earlier topic. */
static int
produce_numbered(struct replacer *r)
{
	int64_t offset[WINDOW] = {-1, -1}, start = 0;

	r->topic.sent += WINDOW;
	for (int tries = 1; !send_numbered(r, offset, &start); tries++) {
		if (tries == WINDOW_TRIES) {
			r->producer++;
			return NO_ANSWER;
		}
		kafka_back_off(&r->client, KAFKA_NOT_ENOUGH_REPLICAS);
	}
	if (offset[1] <= offset[0])
		world_fail(r->history->world,
		    "kafka: reordered: a batch overtakes in a new topic");
	check_ends(r, offset[1], start);
	mark(MARK_KAFKA_RESUMED);
	r->sequence += WINDOW;
	return KAFKA_NONE;
}

/*
 * Read from the start, and fail if the UUID leads to a record that is not from
 * the topics `first` to `last`.
 */
static int
fetch_records(struct replacer *r, int node, uint32_t first, uint32_t last)
{
	struct kafka_client *c = &r->client;
	struct position at = {.offset = r->topic.trimmed};
	struct kt_reader value;
	struct mp_span data;
	uint32_t number;
	int64_t end;
	int error;

	consumer_put_fetch(c, (struct position *[]){&at}, 1, 1);
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, CONSUMER_WAIT_MS, NULL))
		return NO_ANSWER;
	consumer_begin_response(c);
	error = consumer_read_partition(c, 0, &end, &data);
	if (!c->has_uuid || data.len < 4 + 1)
		return error;
	/* The batch ends with the value of its record, and with no headers. */
	value = kt_reader(mp_span(data.p + data.len - (4 + 1), 4));
	number = (uint32_t)kt_i32(&value);
	if (number < first || number > last)
		world_fail(r->history->world,
		    "kafka: wrong topic: an ID leads to a record of topic "
		    "%" PRIu32,
		    number);
	return error;
}

static int
fetch_current(struct replacer *r)
{
	return fetch_records(
	    r, kafka_leader(&r->client, 0), r->topics, r->topics);
}

/* Send a request with the UUID of the previous topic, to any node. */
static int
use_earlier_uuid(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const uint64_t kind = prng_below(&c->task->prng, 3);
	const int node = kafka_any_node(c);
	uint8_t current[KT_UUID_LEN];
	bool has_effect = false;
	int64_t offset, start;

	if (!c->knows_uuids || topic_uuid_is_null(r->earlier_uuid))
		return KAFKA_NONE;
	mark(MARK_KAFKA_EARLIER_ID);
	memcpy(current, c->uuid, KT_UUID_LEN);
	memcpy(c->uuid, r->earlier_uuid, KT_UUID_LEN);
	if (kind == 0)
		(void)fetch_records(r, node, 0, r->topics - 1);
	else if (kind == 1)
		has_effect = delete_topic(r, r->earlier_uuid) == KAFKA_NONE;
	else if (producer_send_plain(c, node, 0))
		has_effect =
		    receive_ack(r, node, &offset, &start) == KAFKA_NONE;
	memcpy(c->uuid, current, KT_UUID_LEN);
	if (has_effect)
		world_fail(r->history->world,
		    "kafka: wrong topic: request %d succeeds with a deleted ID",
		    c->key);
	return KAFKA_NONE;
}

static int
trim_records(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_leader(c, 0);

	r->topic.trimmed = r->topic.end > 0;
	kafka_begin(c, API_DELETE_RECORDS, 1, false);
	kafka_put_partition(c, 0);
	kt_put_i64(&c->out, r->topic.trimmed);
	kt_put_i32(&c->out, TIMEOUT_MS);
	return kafka_exchange(c, node, &r->strays) ? KAFKA_NONE : NO_ANSWER;
}

/* ---- offsets ------------------------------------------------------------- */

static int
commit_offset(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_coordinator(c, COORDINATOR_GROUP, c->group);
	int error;

	kafka_begin(c, API_OFFSET_COMMIT, 2, false);
	kafka_put_text(c, c->group);
	kt_put_i32(&c->out, -1); /* generation */
	kafka_put_text(c, "");
	kt_put_i64(&c->out, INT64_MAX); /* retention time */
	kafka_put_partition(c, 0);
	kt_put_i64(&c->out, ++r->commits);
	kafka_put_text(c, "");
	if (!kafka_exchange(c, node, &r->strays))
		return NO_ANSWER;
	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	r->topic.has_commit |= error == KAFKA_NONE;
	return error;
}

static int
check_offset(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_coordinator(c, COORDINATOR_GROUP, c->group);
	int64_t offset;
	int error;

	kafka_begin(c, API_OFFSET_FETCH, 1, false);
	kafka_put_text(c, c->group);
	kafka_put_partition(c, 0);
	if (!kafka_exchange(c, node, NULL))
		return NO_ANSWER;
	kafka_skip_partition(c);
	offset = kt_i64(&c->in);
	(void)kafka_text(c); /* metadata */
	error = kt_i16(&c->in);
	if (error == KAFKA_NONE && offset < r->topic.first_commit &&
	    (offset != -1 || r->topic.has_commit))
		world_fail(r->history->world,
		    "kafka: late %s: a new topic has the committed offset "
		    "%" PRId64,
		    offset == -1 ? "reset" : "commit", offset);
	return error;
}

/* ---- the task ------------------------------------------------------------ */

static void
poll_subscribers(struct replacer *r)
{
	const int error =
	    subscribers_poll(&r->subscribers, r->topic.end, &r->strays);

	if (error != KAFKA_NONE)
		kafka_back_off(&r->client, error);
}

static void
use_topic(struct replacer *r)
{
	static int (*const request[])(struct replacer *) = {produce_record,
	    trim_records, commit_offset, check_offset, produce_numbered,
	    fetch_current, use_earlier_uuid};
	static const uint64_t weight[] = {8, 1, 2, 4, 2, 2, 3};
	struct task *t = r->client.task;

	for (uint64_t n = prng_range(&t->prng, 1, REQUESTS_MAX);
	     n > 0 && task_continues(t); n--) {
		const int error = request[prng_weighted(
		    &t->prng, weight, sizeof(weight) / sizeof(weight[0]))](r);

		if (error != KAFKA_NONE)
			kafka_back_off(&r->client, error);
		if (t->world->conf.kip848_ppm != 0)
			poll_subscribers(r);
		task_think(t);
	}
}

void
replace_topic_run(struct task *t, void *history)
{
	struct replacer r = {
	    .history = history, .stalled = NO_NODE, .sequence = 1};

	kafka_client_init(&r.client, t);
	r.client.topic = r.client.group = "replaced";
	r.client.replaces_topic = true;
	subscribers_init(&r.subscribers, &r.client, t->world);
	while (task_continues(t))
		if (replace_topic(&r))
			use_topic(&r);
	subscribers_release(&r.subscribers);
	kafka_client_release(&r.client);
	await_strays(&r);
}
