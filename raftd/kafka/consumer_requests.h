/*
 * consumer_requests.h - requests about consumer groups, and the servers that
 * handle them.
 */
#ifndef RAFTD_KAFKA_CONSUMER_REQUESTS_H
#define RAFTD_KAFKA_CONSUMER_REQUESTS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/wire/mp.h"
#include "raftd/kafka/kafka_errors.h"

struct group;
struct kafka;
struct request;

bool coordinator_open(struct kafka *); /* false if out of memory */
void coordinator_close(struct kafka *);

/*
 * Return true if this server coordinates a consumer group.  If the leader of
 * the assigned stream group is unknown, assume that the leader has not changed.
 */
bool coordinator_is_here(const struct kafka *, struct mp_span group);
/* Return the group, or NULL if it has no members. */
const struct group *coordinator_find_group(
    const struct kafka *, struct mp_span group);
/*
 * Check again whether this server coordinates the consumer group of a request.
 * The request must begin with the name of the group.  Return true if the
 * request now has to wait for the check.
 */
bool coordinator_recheck(struct request *);
/* Mark the slots (coordinator_slots.h) of all consumer groups with members. */
void coordinator_mark_slots(const struct kafka *, bool *slots);
/* Check whether this member may commit offsets. */
enum kafka_error coordinator_check_commit(struct kafka *, struct mp_span group,
    int32_t generation, struct mp_span member, struct mp_span instance);

#endif
