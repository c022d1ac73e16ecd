/*
 * history.c - what Kafka clients wrote and read.
 */
#include "tests/sim/gateways/kafka/history.h"

#include "raftd/fsm/fsm.h"
#include "raftd/kafka/kafka.h"
#include "tests/sim/gateways/kafka/producer.h"
#include "tests/sim/gateways/processes.h"

struct kafka_history *
history_new(struct world *w)
{
	struct kafka_history *h = nonnull(calloc(1, sizeof(*h)));

	h->world = w;
	h->partitions = w->conf.partitions < SIM_PARTITIONS_MAX
			    ? (unsigned)w->conf.partitions
			    : SIM_PARTITIONS_MAX;
	return h;
}

void
history_free(struct kafka_history *h)
{
	producer_free_epochs(h);
	for (unsigned p = 0; p < SIM_PARTITIONS_MAX; p++)
		free(h->partition[p].slot);
	free(h->write);
	free(h->transaction);
	free(h->assigner);
	free(h);
}

static bool
knows_level(const struct world *w, const struct cluster *c, uint64_t level)
{
	for (unsigned i = 0; i < c->groups; i++)
		if (c->streams[i].level < level)
			return false;
	return c->groups == w->groups - 1 && c->level >= level;
}

bool
history_knows_level(const struct kafka_history *h, uint64_t level)
{
	struct world *w = h->world;

	for (unsigned n = 0; n < w->nodes; n++) {
		struct process *d = process_find(w, n, SERVICE_KAFKA);

		if (d == NULL ? n < w->conf.servers &&
				    n + 1 != w->conf.node_without_kafka
			      : !knows_level(w, &kafka_of(d)->cluster, level))
			return false;
	}
	return true;
}

bool
history_is_fenced(struct kafka_history *h)
{
	if (!h->is_fenced)
		h->is_fenced = history_knows_level(h, FSM_LEVEL_FENCES);
	h->world->generations.must_be_stored |=
	    history_knows_level(h, FSM_LEVEL_YEARS);
	return h->is_fenced;
}

uint32_t
history_add_write(struct kafka_history *h, struct kafka_write write)
{
	h->write =
	    grow_array(h->write, &h->write_cap, ++h->writes, sizeof(write));
	write.offset = -1;
	write.is_fenced = history_is_fenced(h);
	h->write[h->writes] = write;
	return h->writes;
}

uint32_t
history_add_transaction(struct kafka_history *h)
{
	h->transaction = grow_array(h->transaction, &h->transaction_cap,
	    ++h->transactions, sizeof(h->transaction[0]));
	return h->transactions;
}

void
history_acknowledge(struct kafka_history *h, uint32_t write)
{
	h->write[write].acked_before = h->writes + 1;
}
