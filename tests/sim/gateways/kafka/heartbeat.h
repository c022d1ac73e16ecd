/*
 * heartbeat.h - a member that uses the consumer protocol of KIP-848.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_HEARTBEAT_H
#define TESTS_SIM_GATEWAYS_KAFKA_HEARTBEAT_H

#include "tests/sim/gateways/kafka/member.h"

/* Join the group, or follow the assignment.  Return the error code. */
int heartbeat_exchange(struct member *);
void heartbeat_leave(struct member *);

#endif
