/*
 * consumer_requests.h - requests of the members of consumer groups.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_CONSUMER_REQUESTS_H
#define RAFTD_KAFKA_CONSUMERS_CONSUMER_REQUESTS_H

#include "raftd/kafka/coordinator/consumer_group.h"

struct request;

/* The functions that respond to waiting requests. */
extern const struct consumer_groups_events consumer_responses;

/* Return a new member ID, which the caller frees, or NULL. */
char *consumer_new_id(const struct request *);
/* Return true if a join of r->group must wait for offsets_check_topics(). */
bool consumer_waits_for_offsets(struct request *);

#endif
