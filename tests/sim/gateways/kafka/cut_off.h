/*
 * cut_off.h - check that a Kafka client makes progress if only its server is
 * cut off from the other servers.
 *
 * The check runs after all other tasks, when nothing else is broken.  Its
 * client is as stubborn as real ones: it asks for metadata only after an error,
 * and only on the connection that it has.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_CUT_OFF_H
#define TESTS_SIM_GATEWAYS_KAFKA_CUT_OFF_H

#include "tests/sim/gateways/world.h"

extern const struct workload cut_off_workload;

#endif
