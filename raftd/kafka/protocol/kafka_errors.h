/*
 * kafka_errors.h - error codes of the Kafka protocol.
 *
 * Clients act on these codes.  Some codes make them look up the leader again;
 * others make them retry.  After NOT_LEADER and NOT_ENOUGH_REPLICAS, a producer
 * assumes that the record was not written.  Therefore use REQUEST_TIMED_OUT if
 * it is unknown whether the record was written.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_KAFKA_ERRORS_H
#define RAFTD_KAFKA_PROTOCOL_KAFKA_ERRORS_H

#include "raftctl/lib/wire/wire.h"

enum kafka_error {
	KAFKA_UNKNOWN_SERVER_ERROR = -1,
	KAFKA_NONE = 0,
	KAFKA_OFFSET_OUT_OF_RANGE = 1,
	KAFKA_CORRUPT_MESSAGE = 2,
	KAFKA_UNKNOWN_TOPIC = 3, /* or unknown partition */
	KAFKA_LEADER_NOT_AVAILABLE = 5,
	KAFKA_NOT_LEADER = 6,
	KAFKA_REQUEST_TIMED_OUT = 7,
	KAFKA_MESSAGE_TOO_LARGE = 10,
	KAFKA_METADATA_TOO_LARGE = 12,
	KAFKA_COORDINATOR_LOADING = 14,
	KAFKA_COORDINATOR_NOT_AVAILABLE = 15,
	KAFKA_NOT_COORDINATOR = 16,
	KAFKA_INVALID_TOPIC = 17,
	KAFKA_NOT_ENOUGH_REPLICAS = 19,
	KAFKA_INVALID_REQUIRED_ACKS = 21,
	KAFKA_ILLEGAL_GENERATION = 22,
	KAFKA_INCONSISTENT_PROTOCOL = 23,
	KAFKA_INVALID_GROUP_ID = 24,
	KAFKA_UNKNOWN_MEMBER = 25,
	KAFKA_INVALID_SESSION_TIMEOUT = 26,
	KAFKA_REBALANCE_IN_PROGRESS = 27,
	KAFKA_INVALID_COMMIT_SIZE = 28,
	KAFKA_TOPIC_AUTHORIZATION_FAILED = 29,
	KAFKA_GROUP_AUTHORIZATION_FAILED = 30,
	KAFKA_CLUSTER_AUTHORIZATION_FAILED = 31,
	KAFKA_UNSUPPORTED_VERSION = 35,
	KAFKA_TOPIC_EXISTS = 36,
	KAFKA_INVALID_PARTITIONS = 37,
	KAFKA_INVALID_REPLICATION = 38,
	KAFKA_INVALID_ASSIGNMENT = 39,
	KAFKA_INVALID_CONFIG = 40,
	KAFKA_INVALID_REQUEST = 42,
	KAFKA_UNSUPPORTED_FORMAT = 43,
	KAFKA_POLICY_VIOLATION = 44,
	KAFKA_OUT_OF_ORDER_SEQUENCE = 45,
	KAFKA_INVALID_PRODUCER_EPOCH = 47,
	KAFKA_INVALID_TRANSACTION_STATE = 48,
	KAFKA_INVALID_PRODUCER_MAPPING = 49,
	KAFKA_INVALID_TRANSACTION_TIMEOUT = 50,
	KAFKA_CONCURRENT_TRANSACTIONS = 51,
	KAFKA_TRANSACTION_AUTHORIZATION_FAILED = 53,
	KAFKA_NOT_ATTEMPTED = 55,
	KAFKA_STORAGE_ERROR = 56,
	KAFKA_UNKNOWN_PRODUCER = 59,
	KAFKA_NON_EMPTY_GROUP = 68,
	KAFKA_GROUP_NOT_FOUND = 69,
	KAFKA_UNSUPPORTED_COMPRESSION = 76,
	KAFKA_MEMBER_ID_REQUIRED = 79,
	KAFKA_GROUP_MAX_SIZE = 81,
	KAFKA_FENCED_INSTANCE = 82,
	/* a consumer group is subscribed to the topic */
	KAFKA_SUBSCRIBED = 86,
	KAFKA_INVALID_RECORD = 87,
	KAFKA_UNSTABLE_OFFSET_COMMIT = 88,
	KAFKA_PRODUCER_FENCED = 90,
	KAFKA_UNKNOWN_TOPIC_ID = 100,
	KAFKA_TRANSACTION_ABORTABLE = 120,
};

/* Convert a raftd error to a Kafka error code for a topic. */
enum kafka_error kafka_error_of(const struct wire_error *);
/* Convert a raftd error to a Kafka error code for a consumer group. */
enum kafka_error kafka_group_error_of(const struct wire_error *);
/*
 * Convert the error of a partition for Fetch and ListOffsets.  Report all
 * temporary errors as NOT_LEADER, because consumers retry only a few codes.
 * Java's consumer throws an exception for the others.
 */
enum kafka_error kafka_read_error(enum kafka_error);

#endif
