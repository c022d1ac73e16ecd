/*
 * consumer_requests.h - responses to consumers that wait for their group.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_CONSUMER_REQUESTS_H
#define RAFTD_KAFKA_CONSUMERS_CONSUMER_REQUESTS_H

#include "raftd/kafka/coordinator/consumer_group.h"

/* The functions that respond to waiting requests. */
extern const struct consumer_groups_events consumer_responses;

#endif
