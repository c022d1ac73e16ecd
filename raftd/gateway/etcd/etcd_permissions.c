/*
 * etcd_permissions.c - the permissions that each method of etcd requires.
 */
#include "raftd/gateway/etcd/etcd_permissions.h"

#include <stdio.h>

#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/etcd/etcd_kv.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/etcd_auth_messages.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/watch/etcd_watch.h"
#include "raftd/gateway_common/connection.h"

/* ---- keys ---------------------------------------------------------------- */

/* Return the rights for a write.  A write can return the previous value. */
static unsigned
write_rights(struct pb m, uint32_t prev_field)
{
	return pb_u64(m, prev_field) != 0 ? AUTH_READ_WRITE : AUTH_WRITE;
}

static void
need_range(struct auth_check *c, struct pb m)
{
	auth_need_range(
	    c, AUTH_READ, pb_bytes(m, RANGE_KEY), pb_bytes(m, RANGE_END));
}

static void
need_put(struct auth_check *c, struct pb m)
{
	auth_need_key(c, write_rights(m, PUT_PREV), pb_bytes(m, PUT_KEY));
	auth_need_lease(c, AUTH_WRITE, pb_u64(m, PUT_LEASE));
}

static void
need_delete(struct auth_check *c, struct pb m)
{
	auth_need_range(c, write_rights(m, DELETE_PREV),
	    pb_bytes(m, DELETE_KEY), pb_bytes(m, DELETE_END));
}

/* Check both branches.  pb_check() has limited the depth of the recursion. */
static void
need_txn(struct auth_check *c, struct pb m)
{
	struct pb_field f;
	struct pb part, op;

	while (!c->is_denied && pb_next(&m, &f) > 0) {
		part = pb_of(f.bytes);
		if (f.number == TXN_COMPARE)
			auth_need_range(c, AUTH_READ,
			    pb_bytes(part, COMPARE_KEY),
			    pb_bytes(part, COMPARE_END));
		if (f.number != TXN_SUCCESS && f.number != TXN_FAILURE)
			continue;
		if (pb_message(part, OP_RANGE, &op))
			need_range(c, op);
		if (pb_message(part, OP_PUT, &op))
			need_put(c, op);
		if (pb_message(part, OP_DELETE, &op))
			need_delete(c, op);
		if (pb_message(part, OP_TXN, &op))
			need_txn(c, op);
	}
}

static void
need_compact(struct auth_check *c, struct pb m)
{
	(void)m;
	auth_need_prefix(c, AUTH_WRITE, mp_span("", 0));
}

static void
need_watch(struct auth_check *c, struct pb m)
{
	struct pb create;

	if (pb_message(m, WATCH_CREATE, &create))
		auth_need_range(c, AUTH_READ, pb_bytes(create, CREATE_KEY),
		    pb_bytes(create, CREATE_END));
}

/* ---- leases, locks and elections ----------------------------------------- */

static void
need_renewal(struct auth_check *c, struct pb m)
{
	auth_need_lease(c, AUTH_WRITE, pb_u64(m, LEASE_ID));
}

static void
need_revoke(struct auth_check *c, struct pb m)
{
	auth_need_lease(c, AUTH_WRITE, pb_u64(m, LEASE_ID));
}

static void
need_time_to_live(struct auth_check *c, struct pb m)
{
	if (pb_u64(m, TTL_KEYS) != 0)
		auth_need_lease(c, AUTH_READ, pb_u64(m, LEASE_ID));
}

/* Require rights for the queue of a lock or election: the prefix NAME/. */
static void
need_queue(struct auth_check *c, unsigned rights, struct mp_span name)
{
	uint8_t prefix[WIRE_KEY_LEN_MAX];

	if (name.len >= sizeof(prefix)) {
		c->is_denied = true;
		return;
	}
	memcpy(prefix, name.p, name.len);
	prefix[name.len] = '/';
	auth_need_prefix(c, rights, mp_span(prefix, name.len + 1));
}

static void
need_lock(struct auth_check *c, struct pb m)
{
	need_queue(c, AUTH_READ_WRITE, pb_bytes(m, LOCK_NAME));
	auth_need_lease(c, AUTH_WRITE, pb_u64(m, LOCK_LEASE));
}

static void
need_unlock(struct auth_check *c, struct pb m)
{
	auth_need_key(c, AUTH_WRITE, pb_bytes(m, UNLOCK_KEY));
}

static void
need_campaign(struct auth_check *c, struct pb m)
{
	need_queue(c, AUTH_READ_WRITE, pb_bytes(m, CAMPAIGN_NAME));
	auth_need_lease(c, AUTH_WRITE, pb_u64(m, CAMPAIGN_LEASE));
}

static void
need_leader_key(struct auth_check *c, struct pb m)
{
	struct pb leader;

	if (!pb_message(m, PROCLAIM_LEADER, &leader))
		return;
	auth_need_key(c, AUTH_READ_WRITE, pb_bytes(leader, LEADER_KEY));
	auth_need_lease(c, AUTH_WRITE, pb_u64(leader, LEADER_LEASE));
}

static void
need_election(struct auth_check *c, struct pb m)
{
	need_queue(c, AUTH_READ, pb_bytes(m, LEADS_NAME));
}

/* ---- administration ------------------------------------------------------ */

static void
need_user(struct auth_check *c, struct pb m)
{
	(void)c;
	(void)m;
}

static void
need_root(struct auth_check *c, struct pb m)
{
	(void)m;
	c->is_denied = true;
}

/* Allow every user to list the alarms. */
static void
need_alarm(struct auth_check *c, struct pb m)
{
	c->is_denied = pb_u64(m, ALARM_ACTION) != 0;
}

static void
need_own_user(struct auth_check *c, struct pb m)
{
	const struct auth_row *user =
	    auth_user(c->table, pb_bytes(m, AUTH_NAME));

	c->is_denied = user != auth_user(c->table, c->user);
}

static void
need_own_role(struct auth_check *c, struct pb m)
{
	c->is_denied =
	    !auth_has_role(c->table, c->user, pb_bytes(m, AUTH_NAME));
}

/* ---- the methods --------------------------------------------------------- */

/* Only a client that must log in needs a user.  This is no flag of a guard. */
#define OPEN_TO_KNOWN 0x100u
/* Such a client gets a part of the response before it has logged in. */
#define OPEN_IN_PART 0x200u

/* A method without a row requires the role root. */
static const struct rule {
	const char *method; /* the end of the method's name */
	void (*need)(struct auth_check *, struct pb); /* NULL: open to all */
	unsigned flags;
} rules[] = {
    {"KV/Range", need_range, 0},
    {"KV/RangeStream", need_range, 0},
    {"KV/Put", need_put, 0},
    {"KV/Txn", need_txn, 0},
    {"KV/DeleteRange", need_delete, 0},
    {"KV/Compact", need_compact, 0},
    {"Watch/Watch", need_watch, GUARD_LOCAL},
    {"Lease/LeaseKeepAlive", need_renewal, 0},
    {"Lease/LeaseGrant", need_user, 0},
    {"Lease/LeaseRevoke", need_revoke, 0},
    {"Lease/LeaseTimeToLive", need_time_to_live, 0},
    {"Lease/LeaseLeases", need_user, 0},
    {"Lock/Lock", need_lock, 0},
    {"Lock/Unlock", need_unlock, 0},
    {"Election/Campaign", need_campaign, 0},
    {"Election/Proclaim", need_leader_key, 0},
    {"Election/Resign", need_leader_key, 0},
    {"Election/Leader", need_election, 0},
    {"Election/Observe", need_election, 0},
    {"Cluster/MemberList", need_user, OPEN_TO_KNOWN | OPEN_IN_PART},
    {"Maintenance/Status", need_user, OPEN_TO_KNOWN | GUARD_LOCAL},
    {"Maintenance/Alarm", need_alarm, GUARD_LOCAL},
    {"Maintenance/Hash", need_root, GUARD_LOCAL},
    {"Maintenance/HashKV", need_root, GUARD_LOCAL},
    {"Maintenance/Defragment", need_root, GUARD_LOCAL},
    {"Auth/Authenticate", NULL, 0},
    {"Auth/AuthStatus", need_user, OPEN_TO_KNOWN},
    {"Auth/UserGet", need_own_user, 0},
    {"Auth/RoleGet", need_own_role, 0},
    {"Health/Check", NULL, 0},
    {"Health/Watch", NULL, 0},
};

static const struct rule *
find_rule(const struct rpc_method *m)
{
	static const struct rule others = {"", need_root, 0};
	const char *name = strrchr(m->name, '.') + 1;

	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
		if (strcmp(rules[i].method, name) == 0)
			return &rules[i];
	return &others;
}

static void
need_request(struct auth_check *c, struct exchange *x)
{
	find_rule(rpc_of(x)->method)->need(c, rpc_of(x)->checked);
}

/* Refuse one watch, and keep the other watches of the stream. */
static void
refuse_watch(struct exchange *x, const char *code, const char *message)
{
	char reason[128];

	(void)snprintf(reason, sizeof(reason), "rpc error: code = %s desc = %s",
	    code, message);
	etcd_watch_refuse(x, reason);
}

static void
refuse_request(struct exchange *x, enum auth_verdict verdict)
{
	/* NOTE: clients compare the first four messages with those of etcd.
	 * After the last error, clients open the stream again. */
	static const struct {
		enum grpc_code code;
		const char *name, *message;
	} errors[] = {
	    [AUTH_DISABLED] = {GRPC_INVALID_ARGUMENT, "InvalidArgument",
		"etcdserver: user name is empty"},
	    [AUTH_NO_TOKEN] = {GRPC_INVALID_ARGUMENT, "InvalidArgument",
		"etcdserver: user name is empty"},
	    [AUTH_BAD_TOKEN] = {GRPC_UNAUTHENTICATED, "Unauthenticated",
		"etcdserver: invalid auth token"},
	    [AUTH_DENIED] = {GRPC_PERMISSION_DENIED, "PermissionDenied",
		"etcdserver: permission denied"},
	    [AUTH_REVOKED] = {GRPC_UNAVAILABLE, "Unavailable",
		"the permissions of this client have changed: try again"},
	};
	static const struct wire_error denied = {
	    .status = WIRE_DENIED, .message = "permission denied"};
	const struct rpc *r = rpc_of(x);
	struct pb create;

	/* A client would repeat an applied transaction with a new token. */
	if (r->past_txn != NULL)
		etcd_txn_read_failed(x, &denied);
	else if (verdict != AUTH_REVOKED &&
		 r->method->request == &etcd_watch_request &&
		 pb_message(r->request, WATCH_CREATE, &create))
		refuse_watch(x, errors[verdict].name, errors[verdict].message);
	else
		rpc_end(x, errors[verdict].code, errors[verdict].message);
}

/* Copy the message of a stream, because further input can overwrite it. */
static void
keep_request(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	if (r->request.p == NULL || r->request.p == r->text.data)
		return;
	mp_buf_reset(&r->text);
	mp_put_raw(
	    &r->text, r->request.p, (size_t)(r->request.end - r->request.p));
	r->request = pb_of(mp_span(r->text.data, r->text.len));
	if (r->text.failed)
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
}

static bool
is_allowed(struct exchange *x)
{
	static const struct auth_guard guard = {.need = need_request,
	    .refuse = refuse_request,
	    .retry = etcd_dispatch,
	    .timeout_ms = rpc_timeout_ms};
	struct rpc *r = rpc_of(x);
	const struct rpc_method *m = r->method;
	unsigned flags = m->is_stream || m->close != NULL ? GUARD_STREAM : 0;
	const struct rule *rule = find_rule(m);

	r->checked = r->request;
	x->auth.is_public =
	    rule->need == NULL ||
	    ((rule->flags & OPEN_TO_KNOWN) != 0 && !x->conn->needs_login) ||
	    ((rule->flags & OPEN_IN_PART) != 0 && !auth_has_user(x));
	if ((rule->need == need_range &&
		pb_u64(r->request, RANGE_SERIALIZABLE) != 0) ||
	    (rule->need == need_txn &&
		etcd_txn_kind(r->request) == ETCD_TXN_STALE))
		flags |= GUARD_LOCAL;
	return x->auth.is_public || auth_allows(x, &guard, flags | rule->flags);
}

void
etcd_dispatch(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	if (!deadline_allows(x))
		return;
	if (is_allowed(x))
		r->method->call(x, r->request);
	else if (r->method->is_stream && x->reply != NULL)
		keep_request(x);
}
