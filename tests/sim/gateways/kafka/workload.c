/*
 * workload.c - the tasks of Kafka clients.
 */
#include "tests/sim/gateways/kafka/workload.h"

#include <stdio.h>

#include "tests/sim/gateways/kafka/consumer.h"
#include "tests/sim/gateways/kafka/member.h"
#include "tests/sim/gateways/kafka/replace_topic.h"
#include "tests/sim/sim_server.h"

#define SEEK_BACK_MAX 30 /* records */
#define POLL_NS (100 * SIM_MS)

static bool
is_chosen(struct task *t, unsigned percent)
{
	return prng_below(&t->prng, 100) < percent;
}

static unsigned
any_partition(struct task *t, const struct kafka_history *h)
{
	return (unsigned)prng_below(&t->prng, h->partitions);
}

/* Start a client.  Half of them may name the topic by its UUID. */
static void
init_client(struct kafka_client *c, struct task *t)
{
	kafka_client_init(c, t);
	c->knows_uuids =
	    t->world->conf.new_protocol_ppm != 0 && is_chosen(t, 50);
}

static void
end_writer(struct kafka_client *c, struct kafka_history *h)
{
	kafka_client_release(c);
	h->writers--;
}

/* ---- producers ----------------------------------------------------------- */

static void
run_producer(struct task *t, void *h)
{
	struct kafka_client c;
	struct producer p = {.client = &c, .history = h};

	init_client(&c, t);
	for (; task_continues(t); task_think(t))
		if (producer_prepare(&p))
			(void)producer_send(&p, any_partition(t, h));
	end_writer(&c, h);
}

static void
run_transaction(struct task *t, struct producer *p)
{
	bool is_whole = true;

	producer_begin(p);
	for (uint64_t n = prng_range(&t->prng, 1, 3); n > 0 && is_whole; n--) {
		is_whole = producer_send(p, any_partition(t, p->history));
		if (is_whole && is_chosen(t, 50))
			task_think(t);
	}
	if (is_chosen(t, 2)) {
		/* The client dies.  A timeout or its successor aborts. */
		p->is_broken = true;
		task_sleep(t, prng_below(&t->prng, 5 * SIM_S));
	} else {
		producer_end(p, is_whole && is_chosen(t, 80));
	}
}

static void
run_transactor(struct task *t, void *h)
{
	char id[16];
	struct kafka_client c;
	struct producer p = {.client = &c, .history = h, .id = id};

	snprintf(id, sizeof(id), "p%u",
	    t->world->conf.shared_ids != 0 ? t->number / 2 : t->number);
	init_client(&c, t);
	while (task_continues(t)) {
		if (producer_prepare(&p))
			run_transaction(t, &p);
		/* Give another producer with this ID time to work. */
		if (p.is_broken && t->world->conf.shared_ids != 0)
			task_sleep(t, prng_below(&t->prng, 5 * SIM_S));
		if (is_chosen(t, 50))
			task_think(t);
	}
	end_writer(&c, h);
}

/* ---- members of the consumer group --------------------------------------- */

/* Begin a transaction, and commit an offset in it. */
static bool
begin_commit(
    struct task *t, struct member *m, struct producer *p, unsigned partition)
{
	producer_begin(p);
	return (is_chosen(t, 50) ||
		   producer_send(p, any_partition(t, p->history))) &&
	       producer_add(p, TARGET_OFFSETS) &&
	       member_commit(m, partition, p);
}

/* Sometimes another commit happens while the transaction of p[0] is open. */
static void
commit_in_transaction(
    struct task *t, struct member *m, struct producer p[2], unsigned partition)
{
	bool is_whole;

	if (!producer_prepare(&p[0]))
		return;
	is_whole = begin_commit(t, m, &p[0], partition);
	if (is_whole && is_chosen(t, 10))
		(void)member_commit(m, partition, NULL);
	else if (is_whole && is_chosen(t, 10) && producer_prepare(&p[1]))
		producer_end(&p[1], begin_commit(t, m, &p[1], partition));
	if (is_chosen(t, 30))
		task_think(t);
	producer_end(&p[0], is_whole && is_chosen(t, 80));
}

/* Work on a partition.  `known` has the partitions whose offsets were read. */
static void
work_as_member(
    struct task *t, struct member *m, struct producer *p, unsigned *known)
{
	const unsigned partition = any_partition(t, m->history);
	const unsigned bit = 1u << partition;

	*known &= m->partitions;
	if ((m->partitions & bit) == 0 || is_chosen(t, 25))
		(void)member_heartbeat(m);
	else if ((*known & bit) == 0 || is_chosen(t, 50))
		*known |= member_read_offset(m, partition) ? bit : 0;
	else if (p->id != NULL && is_chosen(t, 80))
		commit_in_transaction(t, m, p, partition);
	else if (!member_commit(m, partition, NULL) && is_chosen(t, 50))
		member_leave(m);
}

static void
run_member(struct task *t, void *h)
{
	const bool shares_ids = t->world->conf.shared_ids != 0;
	char id[2][16], instance[16];
	struct kafka_client c;
	struct member m = {.client = &c, .history = h};
	struct producer p[2];
	unsigned known = 0;

	for (unsigned i = 0; i < 2; i++) {
		snprintf(id[i], sizeof(id[i]), "m%u-%u", t->number, i);
		p[i] =
		    (struct producer){.client = &c, .history = h, .id = id[i]};
	}
	if (is_chosen(t, 50))
		p[0].id = NULL; /* it uses no transactions */
	snprintf(instance, sizeof(instance), "i%u",
	    shares_ids ? t->number / 2 : t->number);
	m.instance = is_chosen(t, shares_ids ? 80 : 40) ? instance : NULL;
	kafka_client_init(&c, t);
	member_start(&m);
	while (task_continues(t)) {
		if (m.generation == 0) {
			known = 0;
			if (!member_join(&m))
				continue;
		}
		work_as_member(t, &m, p, &known);
		if (is_chosen(t, 1)) /* its session may end */
			task_sleep(t, MEMBER_SESSION_MS * SIM_MS);
		else if (is_chosen(t, m.instance != NULL ? 5 : 1))
			member_leave(&m);
		else if (is_chosen(t, 2))
			m.generation = 0;
		else
			task_sleep(t, prng_below(&t->prng,
					  t->world->conf.think_us * SIM_US));
	}
	end_writer(&c, h);
}

/* ---- consumers ----------------------------------------------------------- */

static void
run_consumer(struct task *t, void *ctx)
{
	struct kafka_history *h = ctx;
	const uint64_t retention_ns = t->world->conf.retention_ms * SIM_MS;
	const bool reads_committed = is_chosen(t, 75);
	struct position at[SIM_PARTITIONS_MAX];
	struct kafka_client c;

	for (unsigned p = 0; p < SIM_PARTITIONS_MAX; p++)
		at[p] = (struct position){
		    .partition = p, .reads_committed = reads_committed};
	init_client(&c, t);
	for (; task_continues(t); task_think(t)) {
		struct position *one = &at[any_partition(t, h)];

		if (is_chosen(t, 10)) {
			one->offset =
			    h->partition[one->partition].end -
			    (int64_t)prng_below(&t->prng, SEEK_BACK_MAX);
			if (one->offset < 0)
				one->offset = 0;
		}
		if (is_chosen(t, 10))
			consumer_list_end(&c, h, one->partition);
		else if (is_chosen(t, 60))
			consumer_fetch_many(&c, h, at, one->partition);
		else
			(void)consumer_fetch(&c, h, one);
		if (retention_ns != 0 && is_chosen(t, 3))
			task_sleep(t, prng_below(&t->prng, 3 * retention_ns));
	}
	kafka_client_release(&c);
}

static void
run_trimmer(struct task *t, void *ctx)
{
	struct kafka_history *h = ctx;
	struct kafka_client c;

	init_client(&c, t);
	while (task_continues(t)) {
		const unsigned p = any_partition(t, h);
		const int64_t kept =
		    (int64_t)ONE_OF(&t->prng, 0, 1, 5, SEEK_BACK_MAX);

		if (h->partition[p].end > kept)
			consumer_delete_records(
			    &c, h, p, h->partition[p].end - kept);
		task_sleep(t, 1 + prng_below(&t->prng,
				      2 * t->world->conf.trim_ms * SIM_MS));
	}
	kafka_client_release(&c);
}

static void
run_limiter(struct task *t, void *ctx)
{
	struct kafka_client c;

	(void)ctx;
	init_client(&c, t);
	while (task_continues(t) && !consumer_limit_retention(&c))
		task_think(t);
	kafka_client_release(&c);
}

/*
 * Give the last stream group a size limit of one byte, as soon as its level
 * exempts Kafka's topics.  The consumers must not lose a record to it.
 */
static void
run_group_limiter(struct task *t, void *ctx)
{
	static const char keep[] = "\x91\x81\xafretention_bytes\x01";
	const struct upstream_call call = {.method = "stream.keep",
	    .params = mp_span(keep, sizeof(keep) - 1),
	    .timeout_ms = 1000};
	const struct raftd_hello hello = {
	    0, t->world->groups, WIRE_SERVER, true};
	const struct server *s = t->world->group[hello.group]->server[0];

	(void)ctx;
	while (task_continues(t)) {
		task_sleep(t, 1 + prng_below(&t->prng, 20 * SIM_S));
		if (s->host != NULL && host_level(s->host) == FSM_LEVEL_LAST &&
		    task_call(t, &hello, call, NULL) == WIRE_OK) {
			mark(MARK_KAFKA_GROUP_LIMITED);
			return;
		}
	}
}

/* Read up to the last known record.  Open transactions must time out. */
static void
read_to_end(struct kafka_client *c, struct kafka_history *h, struct position at)
{
	const struct partition_history *p = &h->partition[at.partition];

	at.offset = p->trimmed;
	at.high_watermark = INT64_MAX;
	while ((at.offset < p->end || at.offset < at.high_watermark) &&
	       !h->world->is_over)
		(void)consumer_fetch(c, h, &at);
}

static void
run_last_reader(struct task *t, void *ctx)
{
	struct kafka_history *h = ctx;
	struct kafka_client c;
	struct member m = {.client = &c, .history = h};

	init_client(&c, t);
	while (h->writers > 0 && !t->world->is_over)
		task_sleep(t, POLL_NS);
	for (unsigned p = 0; p < h->partitions; p++) {
		read_to_end(&c, h, (struct position){.partition = p});
		read_to_end(&c, h,
		    (struct position){.partition = p, .reads_committed = true});
		while (!member_read_offset(&m, p) && !t->world->is_over)
			;
	}
	check_record_order(h);
	kafka_client_release(&c);
}

/* ---- the workload -------------------------------------------------------- */

static void
start_tasks(struct kafka_history *h, uint64_t count, const char *name,
    void (*run)(struct task *, void *))
{
	for (uint64_t i = 0; i < count; i++)
		task_start(h->world, name, run, h);
}

static void *
start_kafka_clients(struct world *w)
{
	const struct swarm *c = &w->conf;
	struct kafka_history *h = history_new(w);

	h->writers =
	    (unsigned)(c->producers + c->transactors + c->group_members);
	/* The access files have no rules for its topic. */
	start_tasks(h, c->trim_ms != 0 && c->reload_ms == 0,
	    "replacer of a topic", replace_topic_run);
	if (h->writers == 0)
		return h;
	start_tasks(h, 1, "last reader", run_last_reader);
	start_tasks(
	    h, c->transactors, "transactional producer", run_transactor);
	start_tasks(h, c->producers, "producer", run_producer);
	start_tasks(h, c->group_members, "group member", run_member);
	start_tasks(h, c->consumers, "consumer", run_consumer);
	start_tasks(h, c->trim_ms != 0, "deleter of records", run_trimmer);
	start_tasks(
	    h, c->retention_ms != 0, "setter of the retention", run_limiter);
	start_tasks(h, c->limits_group != 0 && c->stream_groups > 1,
	    "setter of a size limit", run_group_limiter);
	return h;
}

static void
free_kafka_clients(void *h)
{
	history_free(h);
}

const struct workload kafka_workload = {
    .start = start_kafka_clients, .free = free_kafka_clients};
