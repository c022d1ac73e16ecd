/*
 * group_record.h - the stored form of a consumer group, for stream.members.
 *
 * A group is a MessagePack map of type, protocol, generation, leader and
 * members.  Each member is a map of id, instance, client, host, protocols,
 * protocol_count, assignment, session_ms, rebalance_ms and, optionally, who.
 *
 * A group can be in the state GROUP_SERVER_ASSIGNS.  Its members then also have
 * epoch, previous, kip848, away, pattern and rack.  The group also has
 * `owners`, a byte string in Kafka's compact encoding.  It contains the name,
 * the ID and the number of partitions of each topic, followed by a varint for
 * each partition.  This is 0 without an owner, else twice the owner's position
 * in `members`, counted from 1, plus 1 if the partition is revoked.  The
 * partition's epoch follows an owner.  The optional byte string `deleted` has,
 * in the same encoding, the names whose offsets start at 0.
 *
 * An empty group is stored as zero bytes once the floor (consumer_group.h)
 * covers its generation.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_GROUP_RECORD_H
#define RAFTD_KAFKA_COORDINATOR_GROUP_RECORD_H

#include "raftd/kafka/coordinator/consumer_group.h"

/*
 * Append the record as a byte string.  If it would exceed len_max, omit the
 * members, which then have to join again after a change of the coordinator.
 */
void group_record_put(struct mp_buf *, const struct group *, size_t len_max);
/* Restore a group.  Skip members that are invalid or exceed a limit. */
void group_record_restore(struct consumer_groups *, struct mp_span group,
    struct mp_span record, uint64_t now_ms);

#endif
