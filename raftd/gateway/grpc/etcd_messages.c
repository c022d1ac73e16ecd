/*
 * etcd_messages.c - tables of the etcd v3 API messages.
 */
#include "raftd/gateway/grpc/etcd_messages.h"

#include "raftd/gateway/grpc/pb_schema.h"

#define HEADER PART("header", ANSWER_HEADER, etcd_header)

static const char *const orders[] = {"NONE", "ASCEND", "DESCEND", NULL};
static const char *const sort_targets[] = {
    "KEY", "VERSION", "CREATE", "MOD", "VALUE", NULL};
static const char *const results[] = {
    "EQUAL", "GREATER", "LESS", "NOT_EQUAL", NULL};
static const char *const targets[] = {
    "VERSION", "CREATE", "MOD", "VALUE", "LEASE", NULL};
static const char *const filters[] = {"NOPUT", "NODELETE", NULL};
static const char *const event_types[] = {"PUT", "DELETE", NULL};
static const char *const actions[] = {"GET", "ACTIVATE", "DEACTIVATE", NULL};
static const char *const alarms[] = {"NONE", "NOSPACE", "CORRUPT", NULL};

const struct pb_schema etcd_empty = {(const struct pb_rule[]){{.name = NULL}}};

SCHEMA(etcd_header, FIELD("cluster_id", HEADER_CLUSTER, PB_UINT),
    FIELD("member_id", HEADER_MEMBER, PB_UINT),
    FIELD("revision", HEADER_REVISION, PB_INT),
    FIELD("raft_term", HEADER_TERM, PB_UINT));
SCHEMA(etcd_header_only, HEADER);

static SCHEMA(kv, FIELD("key", KV_KEY, PB_BYTES),
    FIELD("create_revision", KV_CREATE, PB_INT),
    FIELD("mod_revision", KV_MOD, PB_INT), FIELD("version", KV_VERSION, PB_INT),
    FIELD("value", KV_VALUE, PB_BYTES), FIELD("lease", KV_LEASE, PB_INT));

/* ---- KV ------------------------------------------------------------------ */

SCHEMA(etcd_range_request, FIELD("key", RANGE_KEY, PB_BYTES),
    FIELD("range_end", RANGE_END, PB_BYTES),
    FIELD("limit", RANGE_LIMIT, PB_INT),
    FIELD("revision", RANGE_REVISION, PB_INT),
    CHOICE("sort_order", RANGE_ORDER, orders),
    CHOICE("sort_target", RANGE_TARGET, sort_targets),
    FIELD("serializable", RANGE_SERIALIZABLE, PB_BOOL),
    FIELD("keys_only", RANGE_KEYS_ONLY, PB_BOOL),
    FIELD("count_only", RANGE_COUNT_ONLY, PB_BOOL),
    FIELD("min_mod_revision", RANGE_MIN_MOD, PB_INT),
    FIELD("max_mod_revision", RANGE_MAX_MOD, PB_INT),
    FIELD("min_create_revision", RANGE_MIN_CREATE, PB_INT),
    FIELD("max_create_revision", RANGE_MAX_CREATE, PB_INT));
SCHEMA(etcd_range_response, HEADER, PARTS("kvs", RANGED_KVS, kv),
    FIELD("more", RANGED_MORE, PB_BOOL), FIELD("count", RANGED_COUNT, PB_INT));
SCHEMA(etcd_range_part,
    PART("range_response", RANGE_PART_RESPONSE, etcd_range_response));

SCHEMA(etcd_put_request, FIELD("key", PUT_KEY, PB_BYTES),
    FIELD("value", PUT_VALUE, PB_BYTES), FIELD("lease", PUT_LEASE, PB_INT),
    FIELD("prev_kv", PUT_PREV, PB_BOOL),
    FIELD("ignore_value", PUT_KEEP_VALUE, PB_BOOL),
    FIELD("ignore_lease", PUT_KEEP_LEASE, PB_BOOL));
SCHEMA(etcd_put_response, HEADER, PART("prev_kv", PUT_ANSWER_PREV, kv));

SCHEMA(etcd_delete_request, FIELD("key", DELETE_KEY, PB_BYTES),
    FIELD("range_end", DELETE_END, PB_BYTES),
    FIELD("prev_kv", DELETE_PREV, PB_BOOL));
SCHEMA(etcd_delete_response, HEADER, FIELD("deleted", DELETED_COUNT, PB_INT),
    PARTS("prev_kvs", DELETED_PREV, kv));

static SCHEMA(compare, CHOICE("result", COMPARE_RESULT, results),
    CHOICE("target", COMPARE_TARGET, targets),
    FIELD("key", COMPARE_KEY, PB_BYTES),
    FIELD("version", COMPARE_VERSION, PB_INT),
    FIELD("create_revision", COMPARE_CREATE, PB_INT),
    FIELD("mod_revision", COMPARE_MOD, PB_INT),
    FIELD("value", COMPARE_VALUE, PB_BYTES),
    FIELD("lease", COMPARE_LEASE, PB_INT),
    FIELD("range_end", COMPARE_END, PB_BYTES));
static SCHEMA(request_op, PART("request_range", OP_RANGE, etcd_range_request),
    PART("request_put", OP_PUT, etcd_put_request),
    PART("request_delete_range", OP_DELETE, etcd_delete_request),
    PART("request_txn", OP_TXN, etcd_txn_request));
static SCHEMA(response_op,
    PART("response_range", OP_RANGE, etcd_range_response),
    PART("response_put", OP_PUT, etcd_put_response),
    PART("response_delete_range", OP_DELETE, etcd_delete_response),
    PART("response_txn", OP_TXN, etcd_txn_response));
SCHEMA(etcd_txn_request, PARTS("compare", TXN_COMPARE, compare),
    PARTS("success", TXN_SUCCESS, request_op),
    PARTS("failure", TXN_FAILURE, request_op));
SCHEMA(etcd_txn_response, HEADER,
    FIELD("succeeded", TXN_ANSWER_SUCCEEDED, PB_BOOL),
    PARTS("responses", TXN_ANSWER_RESPONSES, response_op));

SCHEMA(etcd_compact_request, FIELD("revision", COMPACT_REVISION, PB_INT),
    FIELD("physical", 2, PB_BOOL));

/* ---- Watch --------------------------------------------------------------- */

static SCHEMA(watch_create, FIELD("key", CREATE_KEY, PB_BYTES),
    FIELD("range_end", CREATE_END, PB_BYTES),
    FIELD("start_revision", CREATE_START, PB_INT),
    FIELD("progress_notify", CREATE_PROGRESS, PB_BOOL),
    {.name = "filters",
	.number = CREATE_FILTERS,
	.type = PB_ENUM,
	.is_repeated = true,
	.names = filters},
    FIELD("prev_kv", CREATE_PREV, PB_BOOL),
    FIELD("watch_id", CREATE_ID, PB_INT),
    FIELD("fragment", CREATE_FRAGMENTS, PB_BOOL));
static SCHEMA(watch_cancel, FIELD("watch_id", CANCEL_ID, PB_INT));
SCHEMA(etcd_watch_request, PART("create_request", WATCH_CREATE, watch_create),
    PART("cancel_request", WATCH_CANCEL, watch_cancel),
    PART("progress_request", WATCH_PROGRESS, etcd_empty));
static SCHEMA(event, CHOICE("type", EVENT_TYPE, event_types),
    PART("kv", EVENT_KV, kv), PART("prev_kv", EVENT_PREV, kv));
SCHEMA(etcd_watch_response, HEADER, FIELD("watch_id", WATCHED_ID, PB_INT),
    FIELD("created", WATCHED_CREATED, PB_BOOL),
    FIELD("canceled", WATCHED_CANCELED, PB_BOOL),
    FIELD("compact_revision", WATCHED_COMPACTED, PB_INT),
    FIELD("cancel_reason", WATCHED_REASON, PB_TEXT),
    FIELD("fragment", WATCHED_IS_FRAGMENT, PB_BOOL),
    PARTS("events", WATCHED_EVENTS, event));

/* ---- Lease --------------------------------------------------------------- */

SCHEMA(etcd_grant_request, FIELD("TTL", GRANT_TTL, PB_INT),
    FIELD("ID", GRANT_ID, PB_INT));
SCHEMA(etcd_grant_response, HEADER, FIELD("ID", LEASED_ID, PB_INT),
    FIELD("TTL", LEASED_TTL, PB_INT), FIELD("error", 4, PB_TEXT));
SCHEMA(etcd_lease_request, FIELD("ID", LEASE_ID, PB_INT));
SCHEMA(etcd_keepalive_response, HEADER, FIELD("ID", LEASED_ID, PB_INT),
    FIELD("TTL", LEASED_TTL, PB_INT));
SCHEMA(etcd_ttl_request, FIELD("ID", LEASE_ID, PB_INT),
    FIELD("keys", TTL_KEYS, PB_BOOL));
SCHEMA(etcd_ttl_response, HEADER, FIELD("ID", LEASED_ID, PB_INT),
    FIELD("TTL", LEASED_TTL, PB_INT),
    FIELD("grantedTTL", LEASED_GRANTED, PB_INT),
    LIST("keys", LEASED_KEYS, PB_BYTES));
SCHEMA(etcd_leases_response, HEADER,
    PARTS("leases", LEASES_LEASES, etcd_lease_request));

/* ---- Cluster and Maintenance --------------------------------------------- */

static SCHEMA(member, FIELD("ID", MEMBER_ID, PB_UINT),
    FIELD("name", MEMBER_NAME, PB_TEXT),
    LIST("peerURLs", MEMBER_PEERS, PB_TEXT),
    LIST("clientURLs", MEMBER_CLIENTS, PB_TEXT),
    FIELD("isLearner", MEMBER_LEARNER, PB_BOOL));
SCHEMA(
    etcd_members_request, FIELD("linearizable", MEMBERS_LINEARIZABLE, PB_BOOL));
SCHEMA(etcd_member_request, FIELD("ID", MEMBER_REQUEST_ID, PB_UINT));
SCHEMA(
    etcd_members_response, HEADER, PARTS("members", MEMBERS_MEMBERS, member));

SCHEMA(etcd_alarm_request, CHOICE("action", ALARM_ACTION, actions),
    FIELD("memberID", ALARM_MEMBER, PB_UINT),
    CHOICE("alarm", ALARM_KIND, alarms));
static SCHEMA(alarm_member, FIELD("memberID", ALARMED_MEMBER, PB_UINT),
    CHOICE("alarm", ALARMED_KIND, alarms));
SCHEMA(
    etcd_alarm_response, HEADER, PARTS("alarms", ALARMS_ALARMS, alarm_member));
SCHEMA(etcd_hash_request, FIELD("revision", HASH_REVISION, PB_INT));
SCHEMA(etcd_hash_response, HEADER, FIELD("hash", HASH_HASH, PB_UINT32),
    FIELD("compact_revision", HASH_COMPACTED, PB_INT),
    FIELD("hash_revision", HASH_HASHED_REVISION, PB_INT));
SCHEMA(etcd_move_request, FIELD("targetID", MOVE_TARGET, PB_UINT));
SCHEMA(etcd_status_response, HEADER, FIELD("version", STATUS_VERSION, PB_TEXT),
    FIELD("dbSize", STATUS_SIZE, PB_INT),
    FIELD("leader", STATUS_LEADER, PB_UINT),
    FIELD("raftIndex", STATUS_INDEX, PB_UINT),
    FIELD("raftTerm", STATUS_TERM, PB_UINT),
    FIELD("raftAppliedIndex", STATUS_APPLIED, PB_UINT),
    LIST("errors", STATUS_ERRORS, PB_TEXT),
    FIELD("dbSizeInUse", STATUS_IN_USE, PB_INT),
    FIELD("isLearner", STATUS_LEARNER, PB_BOOL),
    FIELD("storageVersion", STATUS_STORAGE_VERSION, PB_TEXT),
    FIELD("dbSizeQuota", STATUS_QUOTA, PB_INT),
    PART("downgradeInfo", STATUS_DOWNGRADE, etcd_empty));
SCHEMA(etcd_snapshot_request, FIELD("partial", SNAPSHOT_PARTIAL, PB_BOOL));
SCHEMA(etcd_snapshot_response, HEADER,
    FIELD("remaining_bytes", SNAPSHOT_LEFT, PB_UINT),
    FIELD("blob", SNAPSHOT_BLOB, PB_BYTES),
    FIELD("version", SNAPSHOT_VERSION, PB_TEXT));

/* ---- Lock and Election --------------------------------------------------- */

SCHEMA(etcd_lock_request, FIELD("name", LOCK_NAME, PB_BYTES),
    FIELD("lease", LOCK_LEASE, PB_INT));
SCHEMA(etcd_lock_response, HEADER, FIELD("key", LOCKED_KEY, PB_BYTES));
SCHEMA(etcd_unlock_request, FIELD("key", UNLOCK_KEY, PB_BYTES));

static SCHEMA(leader_key, FIELD("name", LEADER_NAME, PB_BYTES),
    FIELD("key", LEADER_KEY, PB_BYTES), FIELD("rev", LEADER_REV, PB_INT),
    FIELD("lease", LEADER_LEASE, PB_INT));
SCHEMA(etcd_campaign_request, FIELD("name", CAMPAIGN_NAME, PB_BYTES),
    FIELD("lease", CAMPAIGN_LEASE, PB_INT),
    FIELD("value", CAMPAIGN_VALUE, PB_BYTES));
SCHEMA(
    etcd_campaign_response, HEADER, PART("leader", ELECTED_LEADER, leader_key));
SCHEMA(etcd_proclaim_request, PART("leader", PROCLAIM_LEADER, leader_key),
    FIELD("value", PROCLAIM_VALUE, PB_BYTES));
SCHEMA(etcd_resign_request, PART("leader", PROCLAIM_LEADER, leader_key));
SCHEMA(etcd_leader_request, FIELD("name", LEADS_NAME, PB_BYTES));
SCHEMA(etcd_leader_response, HEADER, PART("kv", LEADS_KV, kv));

/* ---- gRPC's health service ----------------------------------------------- */

SCHEMA(etcd_health_request, FIELD("service", HEALTH_SERVICE, PB_TEXT));
SCHEMA(etcd_health_response, FIELD("status", HEALTH_STATUS, PB_INT));
