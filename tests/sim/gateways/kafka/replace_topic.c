/*
 * replace_topic.c - a client that deletes its topic and creates it again.
 */
#include "tests/sim/gateways/kafka/replace_topic.h"

#include <inttypes.h>

#include "raftd/fsm/fsm.h"
#include "tests/sim/gateways/kafka/producer.h"
#include "tests/sim/sim_server.h"

#define POLL_NS (100 * SIM_MS)
#define TIMEOUT_MS 3000	 /* for the servers */
#define REMOVAL_MS 10000 /* CreateTopics can wait this long */
#define REQUESTS_MAX 30	 /* for one topic */

struct replacer {
	struct kafka_client client;
	struct kafka_history *history;
	unsigned strays; /* requests that the processes may still handle */
	int stalled;	 /* node whose groups were stalled last, or NO_NODE */
	int64_t commits; /* number of the last commit; it is the offset */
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

/* Send CreateTopics or DeleteTopics, and return the error of the topic. */
static int
change_topic(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	int node = kafka_any_node(c);

	if (node == r->stalled)
		node = (node + 1) % (int)c->task->world->conf.servers;
	kt_put_i32(&c->out, TIMEOUT_MS);
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, REMOVAL_MS, &r->strays)) {
		await_strays(r);
		return NO_ANSWER;
	}
	(void)kafka_count(c);
	(void)kafka_text(c);
	return kt_i16(&c->in);
}

static int
delete_topic(struct replacer *r)
{
	struct kafka_client *c = &r->client;

	kafka_begin(c, API_DELETE_TOPICS, 0, false);
	kafka_put_count(c, 1);
	kafka_put_text(c, c->topic);
	return change_topic(r);
}

static int
create_topic(struct replacer *r)
{
	struct kafka_client *c = &r->client;

	kafka_begin(c, API_CREATE_TOPICS, 0, false);
	kafka_put_count(c, 1);
	kafka_put_text(c, c->topic);
	kt_put_i32(&c->out, (int32_t)prng_range(&c->task->prng, 1, 3));
	kt_put_i16(&c->out, -1); /* replicas */
	kafka_put_count(c, 0);	 /* assignments and settings */
	kafka_put_count(c, 0);
	return change_topic(r);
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
	error = delete_topic(r);
	if (error == KAFKA_NONE || error == KAFKA_UNKNOWN_TOPIC)
		error = create_topic(r);
	if (error != KAFKA_NONE) {
		kafka_back_off(c, error);
		return false;
	}
	world_log(r->history->world, "c%u: the topic is new", c->task->number);
	c->leader[0] = NO_NODE;
	memset(&r->topic, 0, sizeof(r->topic));
	r->topic.first_commit = r->commits + 1;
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

static int
produce_record(struct replacer *r)
{
	struct kafka_client *c = &r->client;
	const int node = kafka_leader(c, 0);
	int64_t offset;
	int error;

	if (!producer_send_plain(c, node, 0))
		return NO_ANSWER;
	r->topic.sent++;
	if (!kafka_receive(c, node, 0, &r->strays))
		return NO_ANSWER;
	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	offset = kt_i64(&c->in);
	(void)kt_i64(&c->in); /* time */
	if (error == KAFKA_NONE)
		check_ends(r, offset, kt_i64(&c->in));
	return error;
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

	kafka_begin(c, API_OFFSET_COMMIT, 0, false);
	kafka_put_text(c, c->group);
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
use_topic(struct replacer *r)
{
	static int (*const request[])(struct replacer *) = {
	    produce_record, trim_records, commit_offset, check_offset};
	static const uint64_t weight[] = {8, 1, 2, 4};
	struct task *t = r->client.task;

	for (uint64_t n = prng_range(&t->prng, 1, REQUESTS_MAX);
	     n > 0 && task_continues(t); n--) {
		const int error = request[prng_weighted(
		    &t->prng, weight, sizeof(weight) / sizeof(weight[0]))](r);

		if (error != KAFKA_NONE)
			kafka_back_off(&r->client, error);
		task_think(t);
	}
}

void
replace_topic_run(struct task *t, void *history)
{
	struct replacer r = {.history = history, .stalled = NO_NODE};

	kafka_client_init(&r.client, t);
	r.client.topic = r.client.group = "replaced";
	while (task_continues(t) &&
	       !history_knows_level(r.history, FSM_LEVEL_IDENTITY))
		task_sleep(t, POLL_NS);
	while (task_continues(t))
		if (replace_topic(&r))
			use_topic(&r);
	kafka_client_release(&r.client);
	await_strays(&r);
}
