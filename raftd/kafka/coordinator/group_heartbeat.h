/*
 * group_heartbeat.h - members that use the consumer protocol of KIP-848.
 *
 * Such a member sends only ConsumerGroupHeartbeat.  The epoch 0 joins the
 * group, and means that the client has no partitions.  The first of these
 * members moves its group to the state GROUP_SERVER_ASSIGNS.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_GROUP_HEARTBEAT_H
#define RAFTD_KAFKA_COORDINATOR_GROUP_HEARTBEAT_H

#include "raftd/kafka/coordinator/consumer_group.h"

#define EPOCH_JOIN 0
#define EPOCH_LEAVE (-1)
#define EPOCH_AWAY (-2) /* a static member stops, and will return */

/*
 * Process a heartbeat.  `join` has all settings of the member.  Its only
 * protocol has the name of the assignor, and a classic consumer's metadata.
 * `owned` is the request's list of partitions; owned.p is NULL for a null list.
 * After an error, *why can be set to a message.
 */
enum kafka_error group_heartbeat(struct consumer_groups *, const struct join *,
    int32_t epoch, struct mp_span owned, uint64_t now_ms, const char **why);

#endif
