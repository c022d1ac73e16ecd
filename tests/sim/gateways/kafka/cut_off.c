/*
 * cut_off.c - check that a Kafka client makes progress if only its server is
 * cut off from the other servers.
 */
#include "tests/sim/gateways/kafka/cut_off.h"

#include <stdlib.h>

#include "raftd/kafka/protocol/record_batch.h"
#include "tests/sim/gateways/kafka/requests.h"
#include "tests/sim/gateways/node_rules.h"
#include "tests/sim/gateways/world_faults.h"
#include "tests/sim/sim_server.h"

#define NAME "cut"  /* of the topic and the consumer group */
#define OTHERS_S 60 /* wait for the other tasks; a run has 180 s to end */
#define PREPARE_NS (20 * SIM_S)
/* time for the leader to step down, four election timeouts, and retries */
#define PROGRESS_NS (30 * SIM_S)
#define ELECTION_NS (3 * SIM_S)
#define BACKOFF_NS (500 * SIM_MS)
#define WAIT_MS 60000 /* of a Fetch: longer than PROGRESS_NS */

struct stubborn {
	struct kafka_client client;
	int node;	  /* of its only connection for metadata */
	unsigned brokers; /* the nodes of the last Metadata, as bits */
	int leader, coordinator;
	uint64_t until_ns;
};

static bool
has_time(const struct stubborn *s)
{
	const struct world *w = s->client.task->world;

	return !w->is_over && w->now < s->until_ns;
}

/* Ask for directions.  Change the server only if its connection has failed. */
static bool
ask(struct stubborn *s)
{
	struct kafka_client *c = &s->client;
	const struct task_socket *socket = &c->socket[s->node];
	const bool has_failed = socket->end != NULL && socket->has_ended;

	if (!has_failed && kafka_exchange(c, s->node, NULL))
		return true;
	socket_close(&c->socket[s->node], NULL);
	do
		s->node = (s->node + 1) % SIM_SERVERS_MAX;
	while ((s->brokers >> s->node & 1) == 0);
	return false;
}

static void
find_leader(struct stubborn *s)
{
	struct kafka_client *c = &s->client;
	unsigned brokers = 0;

	kafka_begin(c, API_METADATA, 0, false);
	kafka_put_count(c, 1);
	kafka_put_text(c, NAME);
	if (!ask(s))
		return;
	for (int32_t n = kafka_count(c); n > 0; n--) {
		brokers |= 1u << (kt_i32(&c->in) - 1);
		(void)kafka_text(c);
		(void)kt_i32(&c->in);
	}
	if (brokers != 0)
		s->brokers = brokers;
	(void)kafka_count(c); /* one topic, with its error and name */
	(void)kt_i16(&c->in);
	(void)kafka_text(c);
	/* The error and the number of the first partition are both 0. */
	if (kafka_count(c) > 0 && kt_i16(&c->in) == 0 && kt_i32(&c->in) == 0)
		s->leader = kt_i32(&c->in) - 1;
}

static void
find_coordinator(struct stubborn *s)
{
	struct kafka_client *c = &s->client;

	kafka_begin(c, API_FIND_COORDINATOR, 0, false);
	kafka_put_text(c, NAME);
	if (ask(s) && kt_i16(&c->in) == KAFKA_NONE)
		s->coordinator = kt_i32(&c->in) - 1;
}

static bool
produce(struct stubborn *s)
{
	struct kafka_client *c = &s->client;
	struct batch_maker m;
	struct mp_buf batch;

	mp_buf_init(&batch);
	batch_begin(&m, &batch, 0);
	batch_add(&m, 1, mp_span(NULL, 0), mp_span("new", 3));
	batch_end(&m);
	kafka_begin(c, API_PRODUCE, 3, false);
	kafka_put_text(c, NULL);
	kt_put_i16(&c->out, -1); /* acks */
	kt_put_i32(&c->out, 1000);
	kafka_put_count(c, 1);
	kafka_put_text(c, NAME);
	kafka_put_count(c, 1);
	kt_put_i32(&c->out, 0);
	kt_put_bytes(&c->out, mp_span(batch.data, batch.len));
	mp_buf_release(&batch);
	if (!kafka_exchange(c, s->leader, NULL))
		return false;
	kafka_skip_partition(c);
	return kt_i16(&c->in) == KAFKA_NONE;
}

/* Fetch the first record.  Return an error, and set *len to its size. */
static int
fetch(struct stubborn *s, int32_t wait_ms, size_t *len)
{
	struct kafka_client *c = &s->client;
	int error;

	kafka_begin(c, API_FETCH, 0, false);
	kt_put_i32(&c->out, -1); /* replica */
	kt_put_i32(&c->out, wait_ms);
	kt_put_i32(&c->out, 1); /* least bytes */
	kafka_put_count(c, 1);
	kafka_put_text(c, NAME);
	kafka_put_count(c, 1);
	kt_put_i32(&c->out, 0);
	kt_put_i64(&c->out, 0);
	kt_put_i32(&c->out, 1000);
	if (!kafka_send(c, s->leader) ||
	    !kafka_receive(c, s->leader, (unsigned)wait_ms, NULL))
		return NO_ANSWER;
	kafka_skip_partition(c);
	error = kt_i16(&c->in);
	(void)kt_i64(&c->in); /* high watermark */
	*len = kt_bytes(&c->in).len;
	return error;
}

static bool
has_leader(struct stubborn *s)
{
	size_t len;

	return fetch(s, 0, &len) == KAFKA_NONE;
}

/* Wait for a record.  Return false after an error. */
static bool
consume(struct stubborn *s)
{
	size_t len = 0;

	while (len == 0 && has_time(s))
		if (fetch(s, WAIT_MS, &len) != KAFKA_NONE)
			return false;
	return len > 0;
}

/* Repeat a request to the leader until it succeeds, or the time is up. */
static bool
persist(struct stubborn *s, bool (*attempt)(struct stubborn *))
{
	while (has_time(s)) {
		if (s->leader == NO_NODE)
			find_leader(s);
		if (s->leader != NO_NODE && attempt(s))
			return true;
		s->leader = NO_NODE;
		task_sleep(s->client.task, BACKOFF_NS);
	}
	return false;
}

/* Send a heartbeat.  Return true if the server answers as the coordinator. */
static bool
is_coordinator(struct stubborn *s, int node)
{
	struct kafka_client *c = &s->client;

	kafka_begin(c, API_HEARTBEAT, 0, false);
	kafka_put_text(c, NAME);
	kt_put_i32(&c->out, 1); /* generation */
	kafka_put_text(c, "member");
	return kafka_exchange(c, node, NULL) &&
	       !kafka_is_temporary(kt_i16(&c->in));
}

static bool
reach_coordinator(struct stubborn *s, int cut)
{
	for (; has_time(s); task_sleep(s->client.task, BACKOFF_NS)) {
		if (s->coordinator == NO_NODE)
			find_coordinator(s);
		if (s->coordinator == NO_NODE)
			continue;
		if (!is_coordinator(s, s->coordinator))
			s->coordinator = NO_NODE;
		else if (s->coordinator != cut)
			return true;
	}
	return false;
}

static void
stubborn_init(struct stubborn *s, struct task *t, uint64_t ns)
{
	*s = (struct stubborn){.brokers = (1u << t->world->conf.servers) - 1,
	    .leader = NO_NODE,
	    .coordinator = NO_NODE,
	    .until_ns = t->world->now + ns};
	kafka_client_init(&s->client, t);
}

/* ---- the check ----------------------------------------------------------- */

/* Return true if each group keeps a majority without any one server. */
static bool
are_all_up(const struct world *w)
{
	for (unsigned g = 1; g <= w->groups; g++)
		for (unsigned n = 0; n < w->nodes; n++) {
			const struct server *s = w->group[g]->server[n];

			if (s->starts > 0 && !server_is_up(s))
				return false;
		}
	return true;
}

/* Write a record, beginning with the server that is cut off. */
static void
run_producer(struct task *t, void *cut)
{
	struct stubborn s;

	stubborn_init(&s, t, PROGRESS_NS);
	s.node = s.leader = (int)(uintptr_t)cut;
	if (!persist(&s, produce) && !t->world->is_over)
		world_fail(t->world,
		    "kafka: no progress: a producer stays with a server that "
		    "is cut off");
	kafka_client_release(&s.client);
}

/* Fail if the server has closed a connection that it has just served. */
static void
check_connected(struct stubborn *s, int node, const char *although)
{
	struct world *w = s->client.task->world;

	if (s->client.socket[node].has_ended && !w->is_over)
		world_fail(w, "kafka: n%d closes a connection, although %s",
		    node + 1, although);
}

static void
check_progress(struct stubborn *s, int cut)
{
	struct task *t = s->client.task;
	struct world *w = t->world;
	/* Sometimes the server loses only its stream groups. */
	const unsigned first = prng_below(&t->prng, 3) == 0 ? 2 : 1;
	const bool is_leader = cut == s->leader;

	world_log(w, "n%d is cut off in the groups from %u on", cut + 1, first);
	world_isolate(w, (unsigned)cut, first, true);
	task_sleep(t, ELECTION_NS);
	if (is_leader)
		check_connected(s, cut, "an election can take so long");
	task_start(w, "producer of a server that is cut off", run_producer,
	    (void *)(uintptr_t)cut);
	s->node = cut;
	s->until_ns = w->now + PROGRESS_NS + 4 * BACKOFF_NS;
	if (persist(s, consume) && reach_coordinator(s, cut))
		mark(MARK_KAFKA_SENT_AWAY);
	else if (!w->is_over)
		world_fail(w,
		    "kafka: no progress: a consumer stays with n%d, which is "
		    "cut off",
		    cut + 1);
	if (is_leader && first > 1)
		check_connected(s, cut, "it has not lost group 1");
	world_isolate(w, (unsigned)cut, first, false);
}

static bool
is_last_task(const struct task *t)
{
	return LIST_FIRST(&t->world->tasks) == t && LIST_NEXT(t, entry) == NULL;
}

static void
run_consumer(struct task *t, void *ctx)
{
	struct world *w = ctx;
	struct stubborn s;

	task_sleep(t, w->conf.duration_ms * SIM_MS);
	for (int i = 0; i < OTHERS_S && !is_last_task(t); i++)
		task_sleep(t, SIM_S);
	if (!is_last_task(t))
		return;
	stubborn_init(&s, t, PREPARE_NS);
	if (persist(&s, has_leader) && reach_coordinator(&s, NO_NODE) &&
	    are_all_up(w)) {
		/* The server leads, coordinates, or only gives directions. */
		const int choice[] = {s.leader, s.leader, s.coordinator,
		    (s.leader + 1) % (int)w->conf.servers};
		const int cut = choice[prng_below(&t->prng, 4)];

		if (cut != s.leader)
			s.leader = NO_NODE;
		check_progress(&s, cut);
	}
	kafka_client_release(&s.client);
}

static void *
start_cut_off(struct world *w)
{
	/* The access rules do not cover the topic. */
	if (w->conf.servers >= 3 && w->conf.job_workers == 0 &&
	    !has_access_rules(w))
		task_start(
		    w, "consumer of a server that is cut off", run_consumer, w);
	return NULL;
}

const struct workload cut_off_workload = {.start = start_cut_off, .free = free};
