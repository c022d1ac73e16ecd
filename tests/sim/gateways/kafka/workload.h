/*
 * workload.h - Kafka clients in a run with gateways.
 *
 *	workload.c	the tasks: what each kind of client does
 *	producer.c	epochs and transactions; produce.c sends the records
 *	consumer.c	Fetch and DeleteRecords
 *	member.c	the consumer group and its offsets
 *	replace_topic.c	a topic that is deleted and created again
 *	requests.c	connections, and the encoding of requests
 *	history.h	the checks
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_WORKLOAD_H
#define TESTS_SIM_GATEWAYS_KAFKA_WORKLOAD_H

#include "tests/sim/gateways/world.h"

extern const struct workload kafka_workload;

#endif
