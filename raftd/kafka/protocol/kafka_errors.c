/*
 * kafka_errors.c - convert errors of raftd to error codes of the Kafka
 * protocol.
 */
#include "raftd/kafka/protocol/kafka_errors.h"

enum kafka_error
kafka_error_of(const struct wire_error *e)
{
	switch (e->status) {
	case WIRE_OK:
		return KAFKA_NONE;
	case WIRE_ABSENT:
		return KAFKA_UNKNOWN_TOPIC;
	case WIRE_NO_LEADER:
	case WIRE_NO_QUORUM:
	case WIRE_UNREACHABLE:
	case WIRE_STOPPING:
	case WIRE_NOT_APPLIED:
		return KAFKA_NOT_LEADER;
	case WIRE_BUSY: /* also if --min-insync is not satisfied */
		return KAFKA_NOT_ENOUGH_REPLICAS;
	case WIRE_NOSPACE:
		return KAFKA_STORAGE_ERROR;
	case WIRE_UNKNOWN:
	case WIRE_TIMEOUT:
	case WIRE_SESSION:
		return KAFKA_REQUEST_TIMED_OUT;
	case WIRE_TOO_LARGE:
		return KAFKA_MESSAGE_TOO_LARGE;
	case WIRE_DENIED:
		return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	case WIRE_METHOD:
		return KAFKA_UNSUPPORTED_VERSION;
	case WIRE_USAGE:
	case WIRE_DATA:
	case WIRE_CONDITION:
		return KAFKA_INVALID_REQUEST;
	case WIRE_COMPACTED:
		return KAFKA_OFFSET_OUT_OF_RANGE;
	case WIRE_PROTOCOL_ERROR:
	case WIRE_BUG:
	case WIRE_STATUS_COUNT:
		break;
	}
	return KAFKA_UNKNOWN_SERVER_ERROR;
}

enum kafka_error
kafka_group_error_of(const struct wire_error *e)
{
	enum kafka_error code = kafka_error_of(e);

	switch (code) {
	case KAFKA_NOT_LEADER:
	case KAFKA_UNKNOWN_TOPIC: /* the replica has left this server */
		return KAFKA_NOT_COORDINATOR;
	case KAFKA_MESSAGE_TOO_LARGE:
		return KAFKA_INVALID_COMMIT_SIZE;
	case KAFKA_TOPIC_AUTHORIZATION_FAILED:
		return KAFKA_GROUP_AUTHORIZATION_FAILED;
	case KAFKA_NOT_ENOUGH_REPLICAS:
	case KAFKA_REQUEST_TIMED_OUT:
	case KAFKA_STORAGE_ERROR:
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	default:
		return code;
	}
}

enum kafka_error
kafka_read_error(enum kafka_error code)
{
	switch (code) {
	case KAFKA_NOT_ENOUGH_REPLICAS:
	case KAFKA_REQUEST_TIMED_OUT:
	case KAFKA_STORAGE_ERROR:
		return KAFKA_NOT_LEADER;
	default:
		return code;
	}
}
