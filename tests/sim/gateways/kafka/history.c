/*
 * history.c - what Kafka clients wrote and read.
 */
#include "tests/sim/gateways/kafka/history.h"

#include "tests/sim/gateways/kafka/producer.h"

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

uint32_t
history_add_write(struct kafka_history *h, struct kafka_write write)
{
	h->write =
	    grow_array(h->write, &h->write_cap, ++h->writes, sizeof(write));
	write.offset = -1;
	write.sent_ns = h->world->now;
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
