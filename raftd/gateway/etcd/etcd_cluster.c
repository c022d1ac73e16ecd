/*
 * etcd_cluster.c - members and maintenance for etcd clients.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/listener_address.h"
#include "raftctl/lib/base/text/address.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/etcd/etcd_kv.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/map_fields.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define MAINTENANCE_MS 60000
/* After this time, MemberList does without the leader, if the client agrees. */
#define MEMBERS_LEADER_MS 1000

/* ---- state of raftd ------------------------------------------------------ */

/* Return the first 16 hex digits as a 64-bit ID. */
static uint64_t
hash_to_id(struct mp_span hex)
{
	char text[17] = "";

	memcpy(text, hex.p, hex.len < 16 ? hex.len : 16);
	return strtoull(text, NULL, 16);
}

static void
accept_clients(struct gateway *g)
{
	g->is_polling = false;
	process_accept_clients(&g->process);
}

/*
 * Pack a request that raises the revision of an empty store from 0 to 1.
 * Clients expect their first put to get revision 2, because an empty etcd has
 * revision 1.  The request acquires a lock, so that no key changes.  All
 * gateways use the same session, so that the cluster applies only one request.
 */
static void
pack_first_revision(struct mp_buf *b)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, "raftkit/gateway");
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "ttl", 1);
	mp_put_kv_bool(b, "queue", false);
	mp_put_kv_str(b, "session", "raftkit/gateway");
	mp_put_kv_u64(b, "seq", 1);
}

/*
 * Record the outcome of a request for the first revision.  Return false if the
 * request must be repeated.
 */
static bool
end_first_revision(struct gateway *g, enum wire_status status)
{
	if (status != WIRE_OK && !rpc_is_final(status))
		return false;
	g->has_revision = true;
	g->is_empty = false;
	return true;
}

static void
on_first_revision(const struct client_reply *r, void *ctx)
{
	(void)end_first_revision(ctx, r->status);
	accept_clients(ctx);
}

/* Return false if the call could not be sent. */
static bool
write_first_revision(struct gateway *g)
{
	struct mp_buf b;
	bool asked;

	pack_first_revision(&b);
	asked = !b.failed &&
		upstream_call(g->self, "lock", mp_span(b.data, b.len),
		    CLIENT_ONCE, GATEWAY_REQUEST_MS, on_first_revision, g) == 0;
	mp_buf_release(&b);
	return asked;
}

static void
resume_write(struct exchange *x, const struct client_reply *r)
{
	x->handles_errors = false;
	if (end_first_revision(x->gateway, r->status))
		rpc_of(x)->method->call(x, rpc_of(x)->request);
	else
		rpc_fail(x, r->error);
}

/*
 * The gateway also accepts clients while a new cluster has no leader.  A write
 * of such a client must not overtake write_first_revision().
 */
void
etcd_await_first_revision(struct exchange *x)
{
	struct mp_buf b;

	pack_first_revision(&b);
	x->handles_errors = true;
	rpc_call(x, "lock", &b, CLIENT_IDEMPOTENT, resume_write);
}

/*
 * Return true if the server has applied a configuration that contains it.  A
 * server that has lost its data is in the configurations of its earlier life.
 */
static bool
has_joined(const struct client_reply *r, uint64_t self)
{
	uint64_t applied, index, id = 0;
	struct mp_map m, member;
	bool is_quarantined;
	struct mp_cur c;
	uint32_t count;

	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "applied", &applied) < 0 ||
	    mp_get_bool(&m, "quarantined", &is_quarantined) < 0 ||
	    mp_get(&m, "config", &c) < 0 || mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "index", &index) < 0 ||
	    reply_list(&m, "members", &c, &count) < 0)
		return false;
	while (id != self && count-- > 0 && mp_read_mapping(&c, &member) == 0)
		(void)mp_get_u64(&member, "id", &id);
	return id == self && !is_quarantined && applied > 0 && applied >= index;
}

static void
on_raftd_status(const struct client_reply *r, void *ctx)
{
	enum { ID, CLUSTER_ID, LEADER, SEEN, TERM, REV, GATEWAY, KEYS };
	static const struct mp_span keys[KEYS] = {[ID] = FIELD_KEY("id"),
	    [CLUSTER_ID] = FIELD_KEY("cluster"),
	    [LEADER] = FIELD_KEY("leader"),
	    [SEEN] = FIELD_KEY("leader_changes"),
	    [TERM] = FIELD_KEY("term"),
	    [REV] = FIELD_KEY("rev"),
	    [GATEWAY] = FIELD_KEY("gateway")};
	struct gateway *g = ctx;
	struct mp_cur v[KEYS];
	struct mp_span cluster, address;
	uint64_t rev;

	g->is_polling = false;
	if (r->status != WIRE_OK ||
	    map_fields(mp_cur_span(r->result), keys, v, KEYS) < 0 ||
	    mp_read_bytes(&v[CLUSTER_ID], &cluster) < 0 || cluster.len > 64 ||
	    mp_read_u64(&v[ID], &g->member) < 0 ||
	    mp_read_u64(&v[TERM], &g->term) < 0 ||
	    mp_read_u64(&v[REV], &rev) < 0)
		return;
	g->leader = 0;
	(void)field_opt_u64(v[LEADER], &g->leader);
	(void)field_opt_u64(v[SEEN], &g->leaders_seen);
	if (g->leader != 0)
		g->leaderless_ns = 0;
	else if (g->leaderless_ns == 0)
		g->leaderless_ns = process_now(&g->process);
	require_leader_probe(g);
	if (has_joined(r, g->member))
		auth_server_joined(&g->auth);
	if (rev > g->revision)
		g->revision = rev;
	g->cluster = hash_to_id(cluster);
	if (mp_read_bytes(&v[GATEWAY], &address) == 0)
		(void)snprintf(g->address, sizeof(g->address), "%.*s",
		    (int)address.len, (const char *)address.p);
	g->is_empty = rev == 0 && !g->has_revision;
	g->is_polling = g->is_empty && write_first_revision(g);
	if (!g->is_polling)
		accept_clients(g);
}

void
gateway_poll_raftd(struct gateway *g)
{
	uint8_t none = 0x90; /* an empty array */

	if (g->self == NULL)
		g->self = upstream_get(&g->process, WIRE_SERVER, "", "1");
	if (g->self == NULL || g->is_polling)
		return;
	g->is_polling =
	    upstream_call(g->self, "status", mp_span(&none, 1), CLIENT_READ,
		GATEWAY_REQUEST_MS, on_raftd_status, g) == 0;
}

/*
 * Return true if the client has yet to log in.  Patroni asks for the addresses
 * of the gateways first, so MemberList serves such a client.
 */
static bool
is_before_login(const struct exchange *x)
{
	return x->auth.is_public && (x->conn == NULL || x->conn->needs_login);
}

static void
query_raftd(struct exchange *x, const char *method, uint32_t timeout_ms,
    exchange_reply_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 0);
	if (is_before_login(x))
		auth_probe(x, method, &b, timeout_ms, cb);
	else
		auth_call(x, method, &b, CLIENT_READ, timeout_ms, cb);
}

/* ---- MemberList ---------------------------------------------------------- */

/* Append an address as a URL at which clients reach the member. */
static void
put_url(struct exchange *x, struct mp_buf *b, uint32_t number,
    struct mp_span address, struct mp_span peer)
{
	const char *scheme = x->gateway->process.has_tls ? "https" : "http";
	char text[600], host[300];

	if (address.len == 0 || address.len >= 256)
		return;
	(void)snprintf(host, sizeof(host), "%.*s", (int)address.len,
	    (const char *)address.p);
	if (listener_skip_https(host) != host) {
		pb_put_text(b, number, host);
		return;
	}
	(void)address_replace_wildcard(host, sizeof(host), peer.p, peer.len);
	if (address_path(host) != NULL)
		(void)snprintf(
		    text, sizeof(text), "unix://%s", address_path(host));
	else
		(void)snprintf(text, sizeof(text), "%s://%s", scheme, host);
	pb_put_text(b, number, text);
}

static int
put_member(struct exchange *x, struct mp_buf *b, struct mp_cur *list)
{
	struct mp_span name, address, role, gateway = {NULL, 0};
	struct mp_map m;
	uint64_t id;
	size_t begun;

	if (mp_read_mapping(list, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_bytes(&m, "name", &name, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "address", &address, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "role", &role, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "gateway", &gateway, SIZE_MAX) < 0)
		return -EPROTO;
	begun = pb_begin(b, MEMBERS_MEMBERS);
	pb_put_u64(b, MEMBER_ID, id);
	pb_put_bytes(b, MEMBER_NAME, name);
	if (!is_before_login(x))
		put_url(x, b, MEMBER_PEERS, address, address);
	put_url(x, b, MEMBER_CLIENTS, gateway, address);
	pb_put_u64(b, MEMBER_LEARNER, mp_span_eq(role, "learner"));
	pb_end(b, begun);
	return 0;
}

static void
on_members(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur list = mp_cur_span(r->result);
	struct mp_buf b;
	uint32_t count;
	int ret = mp_read_array(&list, &count);

	rpc_begin(x, &b, 0);
	for (; ret == 0 && count > 0; count--)
		ret = put_member(x, &b, &list);
	rpc_reply_or_fail(x, &b, ret);
}

static void
on_local_members(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur list = mp_cur_span(r->result);
	uint32_t count;

	x->handles_errors = false;
	/* Only the leader can help if this server has not joined yet. */
	if (r->status != WIRE_OK || mp_read_array(&list, &count) < 0 ||
	    count == 0)
		query_raftd(x, "members", rpc_timeout_ms(x), on_members);
	else
		on_members(x, r);
}

static void
on_members_of_leader(struct exchange *x, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		on_members(x, r);
	else
		query_raftd(
		    x, "members.local", rpc_timeout_ms(x), on_local_members);
}

/*
 * Prefer the leader even if the list need not be linearizable.  A follower can
 * lack the addresses of other gateways, and clients replace their endpoints
 * with those in the list.
 */
void
etcd_member_list(struct exchange *x, struct pb m)
{
	const uint32_t ms = rpc_timeout_ms(x), half_ms = (ms + 1) / 2;

	x->handles_errors = pb_u64(m, MEMBERS_LINEARIZABLE) == 0;
	if (!x->handles_errors)
		query_raftd(x, "members", ms, on_members);
	else if (x->gateway->leader == 0)
		query_raftd(x, "members.local", ms, on_local_members);
	else
		query_raftd(x, "members",
		    half_ms < MEMBERS_LEADER_MS ? half_ms : MEMBERS_LEADER_MS,
		    on_members_of_leader);
}

/* ---- member changes ------------------------------------------------------ */

#define NO_MEMBER "etcdserver: member not found"

static void
on_member_change(struct exchange *x, const struct client_reply *r)
{
	x->handles_errors = false;
	if (r->status == WIRE_OK)
		query_raftd(x, "members", rpc_timeout_ms(x), on_members);
	else if (r->error->reason == WIRE_REASON_NO_MEMBER)
		rpc_end(x, GRPC_NOT_FOUND, NO_MEMBER);
	else if (r->error->reason == WIRE_REASON_VOTES)
		rpc_end(x, GRPC_FAILED_PRECONDITION,
		    "etcdserver: can only promote a learner member");
	else if (r->error->reason == WIRE_REASON_BEHIND)
		rpc_end(x, GRPC_FAILED_PRECONDITION,
		    "etcdserver: can only promote a learner member which is in "
		    "sync with leader");
	else if (r->status == WIRE_CONDITION)
		rpc_end(x, GRPC_FAILED_PRECONDITION, r->error->message);
	else
		rpc_fail(x, r->error);
}

static void
change_member(struct exchange *x, struct pb m, const char *op)
{
	uint64_t id = pb_u64(m, MEMBER_REQUEST_ID);
	struct mp_buf b;

	/* etcd's IDs have 64 bits, but raftd refuses these as invalid. */
	if (id == 0 || id > INT64_MAX) {
		rpc_end(x, GRPC_NOT_FOUND, NO_MEMBER);
		return;
	}
	if (!deadline_enforce(x))
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "keep_replicas", false);
	mp_put_kv_str(&b, "op", op);
	mp_put_kv_u64(&b, "id", id);
	x->handles_errors = true;
	auth_call(x, "member.change", &b, CLIENT_ONCE, MAINTENANCE_MS,
	    on_member_change);
}

void
etcd_member_remove(struct exchange *x, struct pb m)
{
	change_member(x, m, "remove");
}

void
etcd_member_promote(struct exchange *x, struct pb m)
{
	change_member(x, m, "promote");
}

/* ---- maintenance --------------------------------------------------------- */

static void
on_hash(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev, hashed, compacted;
	struct mp_span digest;
	struct mp_map m;
	struct mp_buf b;

	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "current_rev", &rev) < 0 ||
	    mp_get_u64(&m, "rev", &hashed) < 0 ||
	    mp_get_u64(&m, "compacted", &compacted) < 0 ||
	    mp_get_bytes(&m, "digest", &digest, 64) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, rev);
	pb_put_u64(&b, HASH_HASH, hash_to_id(digest) >> 32);
	/* Only HashKV has these fields.  etcd reports -1 before the first
	 * compaction. */
	if (rpc_of(x)->method->request == &etcd_hash_request) {
		pb_put_u64(&b, HASH_COMPACTED,
		    compacted == 0 ? UINT64_MAX : compacted);
		pb_put_u64(&b, HASH_HASHED_REVISION, hashed);
	}
	rpc_reply(x, &b);
}

/* Hash the keys of this server.  A negative revision is treated like 0. */
void
etcd_hash(struct exchange *x, struct pb m)
{
	uint64_t rev = pb_u64(m, HASH_REVISION);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, (int64_t)rev < 0 ? 0 : rev);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	rpc_call(x, "keys.hash", &b, CLIENT_READ, on_hash);
}

static void
send_header_only(struct exchange *x, const struct client_reply *r)
{
	(void)r;
	rpc_reply_header(x, 0);
}

/* Free disk space: take a snapshot and truncate the log. */
void
etcd_defragment(struct exchange *x, struct pb m)
{
	(void)m;
	if (deadline_enforce(x))
		query_raftd(x, "compact", MAINTENANCE_MS, send_header_only);
}

static void
on_leader_move(struct exchange *x, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		send_header_only(x, r);
	else if (r->status == WIRE_CONDITION)
		rpc_end(x, GRPC_FAILED_PRECONDITION,
		    "etcdserver: bad leader transferee");
	else
		rpc_fail(x, r->error);
}

void
etcd_move_leader(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, pb_u64(m, MOVE_TARGET));
	mp_put_map(&b, 0);
	x->handles_errors = true;
	rpc_call(x, "transfer", &b, 0, on_leader_move);
}
