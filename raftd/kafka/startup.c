/*
 * startup.c - start and stop the process raftd-kafka.
 */
#include "raftd/kafka/kafka.h"

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/consumers/consumer_requests.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/poll.h"
#include "raftd/kafka/read_requests.h"
#include "raftd/kafka/records/read_queue.h"
#include "raftd/kafka/records/wait_for_records.h"

static bool
read_kafka_settings(struct process *d, const struct mp_map *m)
{
	struct kafka *k = kafka_of(d);

	k->in_max =
	    d->value_len_max * KAFKA_REQUEST_VALUES + KAFKA_REQUEST_SPARE;
	if (k->in_max < KAFKA_REQUEST_LEN)
		k->in_max = KAFKA_REQUEST_LEN;
	return mp_get_u64(m, "partitions", &k->partitions) == 0 &&
	       mp_opt_u64(m, "client_output", &k->client_output_max) == 0 &&
	       mp_opt_u64(m, "batch_max", &k->batch_len_max) == 0 &&
	       mp_opt_u64(m, "election_ms", &k->election_ms) == 0 &&
	       mp_opt_u64(
		   m, "session_min_ms", &k->group_min_ms[GROUP_SESSION]) == 0 &&
	       mp_opt_u64(m, "heartbeat_min_ms",
		   &k->group_min_ms[GROUP_INTERVAL]) == 0 &&
	       mp_opt_bool(m, "insecure", &k->is_insecure) == 0 &&
	       mp_opt_bool(m, "metrics", &k->lag.is_wanted) == 0 &&
	       mp_get_u64(m, "access", &k->rules.wanted) == 0 &&
	       listeners_read_names(&k->listeners, m) &&
	       mp_get_bool(m, "creates", &k->creates_topics) == 0;
}

static void
expect_rules(struct process *d, uint64_t version)
{
	if (version > 0)
		rules_expire(&kafka_of(d)->rules, version - 1);
}

/* Wake connections that were paused because of the memory limit. */
static void
resume_paused(struct process *d)
{
	struct conn *c;

	TAILQ_FOREACH (c, &d->paused, paused)
		conn_mark_dirty(c);
}

static void
tick_kafka(struct process *d)
{
	resume_paused(d);
	users_tick(kafka_of(d));
}

static void
add_kafka_users(struct process *d, struct gateway_users *users)
{
	consumer_groups_add_users(kafka_of(d)->groups, users);
}

static struct mp_span
get_kafka_lag(struct process *d)
{
	const struct mp_buf *table = &kafka_of(d)->lag.table;

	return mp_span(table->data, table->len);
}

static void
add_kafka_tables(struct process *d, struct fixed_tables *list)
{
	fixed_tables_add(list, "kafka_connections", d->connections,
	    d->connections_max,
	    "restart the Kafka client that leaks connections, or raise the "
	    "setting 'connections'");
	consumer_groups_add_tables(kafka_of(d)->groups, list);
}

static bool
start_kafka(struct process *d)
{
	struct kafka *k = kafka_of(d);

	users_open(k);
	k->reads = reads_new(k);
	k->tails = tails_new(k);
	return k->reads != NULL && k->tails != NULL &&
	       coordinator_open(k, &consumer_responses) && poll_open(k);
}

static void
stop_kafka(struct process *d)
{
	struct kafka *k = kafka_of(d);

	users_close(k);
	request_free_calls(k);
	poll_close(k);
	partitions_close(k);
	topic_ids_close(&k->index);
	cleaner_close(k);
	lag_report_close(&k->lag);
	slots_close(k);
	coordinator_close(k);
	tails_free(k->tails);
	reads_free(k->reads);
	rules_release(&k->rules);
}

const struct process_service kafka_service = {
    .program = "raftd-kafka",
    .option = "--kafka",
    .protocol = &request_protocol,
    .settings = read_kafka_settings,
    .start = start_kafka,
    .stop = stop_kafka,
    .tick = tick_kafka,
    .add_tables = add_kafka_tables,
    .add_users = add_kafka_users,
    .get_lag = get_kafka_lag,
    .review_blocks = request_abandon_blocked,
    .expect_rules = expect_rules,
    .on_notice = poll_handle_notice,
};
