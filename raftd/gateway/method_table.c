/*
 * method_table.c - the table of etcd's methods, and the lookup by path.
 *
 * A new method needs a row here, and a function in the folder etcd.
 */
#include "raftd/gateway/method_table.h"

#include <assert.h>
#include <string.h>

#include "raftd/gateway/etcd/etcd_auth.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/health_service.h"
#include "raftd/gateway/etcd/lock_queue.h"
#include "raftd/gateway/grpc/call_times.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/rpc_input.h"
#include "raftd/gateway/watch/etcd_watch.h"

#define KV "/etcdserverpb.KV/"
#define LEASE "/etcdserverpb.Lease/"
#define CLUSTER "/etcdserverpb.Cluster/"
#define MAINTENANCE "/etcdserverpb.Maintenance/"
#define AUTH "/etcdserverpb.Auth/"
#define LOCK "/v3lockpb.Lock/"
#define ELECTION "/v3electionpb.Election/"
#define HEALTH "/grpc.health.v1.Health/"

static const struct rpc_method methods[] = {
    {KV "Range", {"/kv/range"}, &etcd_range_request, &etcd_range_response,
	.call = etcd_range, .is_repeatable = true},
    {KV "RangeStream", {NULL}, &etcd_range_request, &etcd_range_part,
	.call = etcd_range_stream, .resume = etcd_range_stream_resume,
	.is_stream = true, .begins_as_unary = true},
    {KV "Put", {"/kv/put"}, &etcd_put_request, &etcd_put_response,
	.call = etcd_put},
    {KV "DeleteRange", {"/kv/deleterange"}, &etcd_delete_request,
	&etcd_delete_response, .call = etcd_delete},
    {KV "Txn", {"/kv/txn"}, &etcd_txn_request, &etcd_txn_response,
	.call = etcd_txn},
    {KV "Compact", {"/kv/compaction"}, &etcd_compact_request, &etcd_header_only,
	.call = etcd_compact},
    {LEASE "LeaseGrant", {"/lease/grant"}, &etcd_grant_request,
	&etcd_grant_response, .call = etcd_lease_grant},
    {LEASE "LeaseRevoke", {"/lease/revoke", "/kv/lease/revoke"},
	&etcd_lease_request, &etcd_header_only, .call = etcd_lease_revoke},
    {LEASE "LeaseKeepAlive", {"/lease/keepalive"}, &etcd_lease_request,
	&etcd_keepalive_response, .call = etcd_lease_keep_alive,
	.resume = etcd_lease_keep_alive_resume,
	.close = etcd_lease_keep_alive_close, .is_stream = true,
	.takes_many = true},
    {LEASE "LeaseTimeToLive", {"/lease/timetolive", "/kv/lease/timetolive"},
	&etcd_ttl_request, &etcd_ttl_response, .call = etcd_lease_time_to_live},
    {LEASE "LeaseLeases", {"/lease/leases", "/kv/lease/leases"}, &etcd_empty,
	&etcd_leases_response, .call = etcd_lease_list},
    {"/etcdserverpb.Watch/Watch", {"/watch"}, &etcd_watch_request,
	&etcd_watch_response, .call = etcd_watch, .resume = etcd_watch_resume,
	.close = etcd_watch_close, .is_stream = true, .outlives_input = true,
	.takes_many = true},
    {CLUSTER "MemberList", {"/cluster/member/list"}, &etcd_members_request,
	&etcd_members_response, .call = etcd_member_list},
    {CLUSTER "MemberRemove", {"/cluster/member/remove"}, &etcd_member_request,
	&etcd_members_response, .call = etcd_member_remove},
    {CLUSTER "MemberPromote", {"/cluster/member/promote"}, &etcd_member_request,
	&etcd_members_response, .call = etcd_member_promote},
    {MAINTENANCE "Status", {"/maintenance/status"}, &etcd_empty,
	&etcd_status_response, .call = etcd_status},
    {MAINTENANCE "Alarm", {"/maintenance/alarm"}, &etcd_alarm_request,
	&etcd_alarm_response, .call = etcd_alarm},
    {MAINTENANCE "Hash", {"/maintenance/hash"}, &etcd_empty,
	&etcd_hash_response, .call = etcd_hash},
    {MAINTENANCE "HashKV", {"/maintenance/hashkv"}, &etcd_hash_request,
	&etcd_hash_response, .call = etcd_hash},
    {MAINTENANCE "Defragment", {"/maintenance/defragment"}, &etcd_empty,
	&etcd_header_only, .call = etcd_defragment},
    {MAINTENANCE "MoveLeader", {"/maintenance/transfer-leadership"},
	&etcd_move_request, &etcd_header_only, .call = etcd_move_leader},
    {MAINTENANCE "Snapshot", {"/maintenance/snapshot"}, &etcd_snapshot_request,
	&etcd_snapshot_response, .call = etcd_snapshot,
	.resume = etcd_snapshot_resume, .close = etcd_snapshot_close,
	.is_stream = true, .outlives_input = true, .is_download = true},
    {AUTH "Authenticate", {"/auth/authenticate"}, &etcd_authenticate_request,
	&etcd_token_response, .call = etcd_authenticate, .is_repeatable = true},
    {AUTH "AuthEnable", {"/auth/enable"}, &etcd_empty, &etcd_header_only,
	.call = etcd_auth_enable},
    {AUTH "AuthDisable", {"/auth/disable"}, &etcd_empty, &etcd_header_only,
	.call = etcd_auth_disable},
    {AUTH "AuthStatus", {"/auth/status"}, &etcd_empty,
	&etcd_auth_status_response, .call = etcd_auth_status},
    {AUTH "UserAdd", {"/auth/user/add"}, &etcd_user_add_request,
	&etcd_header_only, .call = etcd_user_add},
    {AUTH "UserGet", {"/auth/user/get"}, &etcd_name_request,
	&etcd_roles_response, .call = etcd_user_get},
    {AUTH "UserList", {"/auth/user/list"}, &etcd_empty, &etcd_users_response,
	.call = etcd_user_list},
    {AUTH "UserDelete", {"/auth/user/delete"}, &etcd_name_request,
	&etcd_header_only, .call = etcd_user_delete},
    {AUTH "UserChangePassword", {"/auth/user/changepw"}, &etcd_password_request,
	&etcd_header_only, .call = etcd_user_change_password},
    {AUTH "UserGrantRole", {"/auth/user/grant"}, &etcd_user_grant_request,
	&etcd_header_only, .call = etcd_user_grant_role},
    {AUTH "UserRevokeRole", {"/auth/user/revoke"}, &etcd_user_revoke_request,
	&etcd_header_only, .call = etcd_user_revoke_role},
    {AUTH "RoleAdd", {"/auth/role/add"}, &etcd_name_request, &etcd_header_only,
	.call = etcd_role_add},
    {AUTH "RoleGet", {"/auth/role/get"}, &etcd_role_request,
	&etcd_permissions_response, .call = etcd_role_get},
    {AUTH "RoleList", {"/auth/role/list"}, &etcd_empty, &etcd_roles_response,
	.call = etcd_role_list},
    {AUTH "RoleDelete", {"/auth/role/delete"}, &etcd_role_request,
	&etcd_header_only, .call = etcd_role_delete},
    {AUTH "RoleGrantPermission", {"/auth/role/grant"}, &etcd_role_grant_request,
	&etcd_header_only, .call = etcd_role_grant_permission},
    {AUTH "RoleRevokePermission", {"/auth/role/revoke"},
	&etcd_role_revoke_request, &etcd_header_only,
	.call = etcd_role_revoke_permission},
    {LOCK "Lock", {"/lock/lock"}, &etcd_lock_request, &etcd_lock_response,
	.call = etcd_lock, .close = lock_queue_close, .is_indirect = true},
    {LOCK "Unlock", {"/lock/unlock"}, &etcd_unlock_request, &etcd_header_only,
	.call = etcd_unlock, .is_indirect = true},
    {ELECTION "Campaign", {"/election/campaign"}, &etcd_campaign_request,
	&etcd_campaign_response, .call = etcd_campaign,
	.close = lock_queue_close, .is_indirect = true},
    {ELECTION "Proclaim", {"/election/proclaim"}, &etcd_proclaim_request,
	&etcd_header_only, .call = etcd_proclaim, .is_indirect = true},
    {ELECTION "Leader", {"/election/leader"}, &etcd_leader_request,
	&etcd_leader_response, .call = etcd_leader, .is_indirect = true},
    {ELECTION "Observe", {"/election/observe"}, &etcd_leader_request,
	&etcd_leader_response, .call = etcd_observe,
	.resume = etcd_watch_resume, .close = etcd_observe_close,
	.is_stream = true, .outlives_input = true, .is_indirect = true},
    {ELECTION "Resign", {"/election/resign"}, &etcd_resign_request,
	&etcd_header_only, .call = etcd_resign, .is_indirect = true},
    {HEALTH "Check", {NULL}, &etcd_health_request, &etcd_health_response,
	.call = health_check},
    {HEALTH "Watch", {NULL}, &etcd_health_request, &etcd_health_response,
	.call = health_watch, .close = health_close, .is_stream = true,
	.outlives_input = true},
};

#define METHODS (sizeof(methods) / sizeof(methods[0]))
static_assert(METHODS <= CALLS_METHODS_MAX, "too many methods");

void
method_table_init_calls(struct calls *calls)
{
	*calls = (struct calls){.methods = methods, .method_count = METHODS};
}

const struct rpc_method *
rpc_find_method(const char *path)
{
	for (size_t i = 0; i < METHODS; i++)
		if (strcmp(methods[i].name, path) == 0)
			return &methods[i];
	return NULL;
}

const struct handler *
rpc_find_grpc(struct exchange *x)
{
	const struct rpc_method *m = rpc_find_method(x->path);

	return m != NULL ? rpc_start(x, m, false) : NULL;
}

/* Refuse a method of etcd that the gateway does not support. */
static void
refuse_method(struct exchange *x)
{
	if (x->in_ended)
		rpc_end(x, GRPC_UNIMPLEMENTED, "method not supported");
}

static void
refuse_without_post(struct exchange *x)
{
	if (x->out_ended)
		return;
	exchange_add_header(x, "allow", "POST");
	exchange_refuse(
	    x, WIRE_METHOD, "requests to the etcd API must use POST");
}

/*
 * Return the handler for a path such as /v3/kv/range.  Older clients use
 * /v3beta or /v3alpha instead of /v3.
 */
const struct handler *
rpc_find_json(struct exchange *x)
{
	static const char *const roots[] = {"/v3/", "/v3beta/", "/v3alpha/"};
	static const struct handler unsupported_handler = {
	    .input = refuse_method};
	static const struct handler post_handler = {
	    .input = refuse_without_post};
	const char *path = NULL;

	for (int i = 0; i < 3; i++)
		if (strncmp(x->path, roots[i], strlen(roots[i])) == 0)
			path = x->path + strlen(roots[i]) - 1;
	if (path == NULL || strcmp(x->method, "OPTIONS") == 0)
		return NULL;
	if (strcmp(x->method, "POST") != 0)
		return &post_handler;
	for (size_t i = 0; i < METHODS; i++)
		for (int j = 0; j < 2; j++)
			if (methods[i].json[j] != NULL &&
			    strcmp(methods[i].json[j], path) == 0)
				return rpc_start(x, &methods[i], true);
	return &unsupported_handler;
}
