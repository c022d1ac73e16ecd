/*
 * etcd_messages.h - the messages of the etcd v3 API that the gateway supports.
 *
 * etcd_messages.c contains a table of the fields of each message.  This header
 * contains the field numbers that the code uses.  Source: etcd's rpc.proto and
 * kv.proto.
 */
#ifndef RAFTD_GATEWAY_GRPC_ETCD_MESSAGES_H
#define RAFTD_GATEWAY_GRPC_ETCD_MESSAGES_H

#include "raftd/gateway/grpc/pb.h"

extern const struct pb_schema etcd_empty, etcd_header, etcd_header_only;
extern const struct pb_schema etcd_range_request, etcd_range_response;
extern const struct pb_schema etcd_range_part;
extern const struct pb_schema etcd_put_request, etcd_put_response;
extern const struct pb_schema etcd_delete_request, etcd_delete_response;
extern const struct pb_schema etcd_txn_request, etcd_txn_response;
extern const struct pb_schema etcd_compact_request;
extern const struct pb_schema etcd_hash_request, etcd_hash_response;
extern const struct pb_schema etcd_watch_request, etcd_watch_response;
extern const struct pb_schema etcd_grant_request, etcd_grant_response;
extern const struct pb_schema etcd_lease_request, etcd_keepalive_response;
extern const struct pb_schema etcd_ttl_request, etcd_ttl_response;
extern const struct pb_schema etcd_leases_response;
extern const struct pb_schema etcd_members_request, etcd_members_response;
extern const struct pb_schema etcd_member_request;
extern const struct pb_schema etcd_alarm_request, etcd_alarm_response;
extern const struct pb_schema etcd_move_request, etcd_status_response;
extern const struct pb_schema etcd_snapshot_request, etcd_snapshot_response;
/* The services v3lock and v3election. */
extern const struct pb_schema etcd_lock_request, etcd_lock_response;
extern const struct pb_schema etcd_unlock_request;
extern const struct pb_schema etcd_campaign_request, etcd_campaign_response;
extern const struct pb_schema etcd_proclaim_request, etcd_resign_request;
extern const struct pb_schema etcd_leader_request, etcd_leader_response;
/* The service grpc.health.v1; source: gRPC's health.proto. */
extern const struct pb_schema etcd_health_request, etcd_health_response;

/* Fields of ResponseHeader, which is field 1 of each response. */
enum { HEADER_CLUSTER = 1, HEADER_MEMBER, HEADER_REVISION, HEADER_TERM };
enum { ANSWER_HEADER = 1 };

enum { KV_KEY = 1, KV_CREATE, KV_MOD, KV_VERSION, KV_VALUE, KV_LEASE };

enum {
	RANGE_KEY = 1,
	RANGE_END,
	RANGE_LIMIT,
	RANGE_REVISION,
	RANGE_ORDER,
	RANGE_TARGET,
	RANGE_SERIALIZABLE,
	RANGE_KEYS_ONLY,
	RANGE_COUNT_ONLY,
	RANGE_MIN_MOD,
	RANGE_MAX_MOD,
	RANGE_MIN_CREATE,
	RANGE_MAX_CREATE,
};
enum { ORDER_NONE, ORDER_ASCEND, ORDER_DESCEND };
enum { SORT_KEY, SORT_VERSION, SORT_CREATE, SORT_MOD, SORT_VALUE };
enum { RANGED_KVS = 2, RANGED_MORE, RANGED_COUNT };
enum { RANGE_PART_RESPONSE = 1 }; /* RangeStreamResponse */

enum {
	PUT_KEY = 1,
	PUT_VALUE,
	PUT_LEASE,
	PUT_PREV,
	PUT_KEEP_VALUE,
	PUT_KEEP_LEASE,
};
enum { PUT_ANSWER_PREV = 2 };

enum { DELETE_KEY = 1, DELETE_END, DELETE_PREV };
enum { DELETED_COUNT = 2, DELETED_PREV };

enum { TXN_COMPARE = 1, TXN_SUCCESS, TXN_FAILURE };
enum { TXN_ANSWER_SUCCEEDED = 2, TXN_ANSWER_RESPONSES };
/* RequestOp and ResponseOp use the same numbers. */
enum { OP_RANGE = 1, OP_PUT, OP_DELETE, OP_TXN };

enum {
	COMPARE_RESULT = 1,
	COMPARE_TARGET,
	COMPARE_KEY,
	COMPARE_VERSION,
	COMPARE_CREATE,
	COMPARE_MOD,
	COMPARE_VALUE,
	COMPARE_LEASE,
	COMPARE_END = 64,
};
enum { RESULT_EQUAL, RESULT_GREATER, RESULT_LESS, RESULT_NOT_EQUAL };
enum { TARGET_VERSION, TARGET_CREATE, TARGET_MOD, TARGET_VALUE, TARGET_LEASE };

enum { COMPACT_REVISION = 1 };
enum { HASH_REVISION = 1 };
enum { HASH_HASH = 2, HASH_COMPACTED, HASH_HASHED_REVISION };

enum { WATCH_CREATE = 1, WATCH_CANCEL, WATCH_PROGRESS };
enum {
	CREATE_KEY = 1,
	CREATE_END,
	CREATE_START,
	CREATE_PROGRESS,
	CREATE_FILTERS,
	CREATE_PREV,
	CREATE_ID,
	CREATE_FRAGMENTS,
};
enum { FILTER_NO_PUT, FILTER_NO_DELETE };
enum { CANCEL_ID = 1 };
enum {
	WATCHED_ID = 2,
	WATCHED_CREATED,
	WATCHED_CANCELED,
	WATCHED_COMPACTED,
	WATCHED_REASON,
	WATCHED_IS_FRAGMENT,
	WATCHED_EVENTS = 11,
};
enum { EVENT_TYPE = 1, EVENT_KV, EVENT_PREV };
enum { EVENT_PUT, EVENT_DELETE };

enum { GRANT_TTL = 1, GRANT_ID };
enum { LEASE_ID = 1, TTL_KEYS };
enum { LEASED_ID = 2, LEASED_TTL, LEASED_GRANTED, LEASED_KEYS };
enum { LEASES_LEASES = 2 };

enum { MEMBERS_LINEARIZABLE = 1 };
enum { MEMBERS_MEMBERS = 2 };
enum { MEMBER_REQUEST_ID = 1 };
enum {
	MEMBER_ID = 1,
	MEMBER_NAME,
	MEMBER_PEERS,
	MEMBER_CLIENTS,
	MEMBER_LEARNER
};
enum { ALARM_ACTION = 1, ALARM_MEMBER, ALARM_KIND };
enum { ACTION_GET, ACTION_ACTIVATE, ACTION_DEACTIVATE };
enum { ALARMS_ALARMS = 2 };
enum { ALARMED_MEMBER = 1, ALARMED_KIND };
enum { ALARM_NONE, ALARM_NOSPACE, ALARM_CORRUPT };
enum { MOVE_TARGET = 1 };
enum { SNAPSHOT_PARTIAL = 1000 }; /* etcd has no such field */
enum { SNAPSHOT_LEFT = 2, SNAPSHOT_BLOB, SNAPSHOT_VERSION };
enum { LOCK_NAME = 1, LOCK_LEASE };
enum { LOCKED_KEY = 2 };
enum { UNLOCK_KEY = 1 };
enum { CAMPAIGN_NAME = 1, CAMPAIGN_LEASE, CAMPAIGN_VALUE };
enum { ELECTED_LEADER = 2 };
enum { LEADER_NAME = 1, LEADER_KEY, LEADER_REV, LEADER_LEASE };
/*
 * The field `leader` has the same number in ProclaimRequest and ResignRequest.
 */
enum { PROCLAIM_LEADER = 1, PROCLAIM_VALUE };
enum { LEADS_NAME = 1 };
enum { LEADS_KV = 2 };
enum { HEALTH_SERVICE = 1 };
enum { HEALTH_STATUS = 1 };
enum {
	STATUS_VERSION = 2,
	STATUS_SIZE,
	STATUS_LEADER,
	STATUS_INDEX,
	STATUS_TERM,
	STATUS_APPLIED,
	STATUS_ERRORS,
	STATUS_IN_USE,
	STATUS_LEARNER,
	STATUS_STORAGE_VERSION,
	STATUS_QUOTA,
	STATUS_DOWNGRADE,
};

#endif
