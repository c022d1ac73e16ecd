/*
 * etcd_lease.c - leases for etcd clients.  etcd's API specifies TTLs in
 * seconds.  Renewals are in etcd_keepalive.c.
 *
 * The locks of etcd's clients use these leases, so they fail while leaked
 * grants fill the table of leases.
 */
#include <errno.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

#define TTL_MIN_S 2
#define TTL_MAX_S (366 * 86400) /* raftd's limit, see raftrpc(5) */
#define PAGE_LEASES 1000
/* TTL of the leases for locks and elections, as in etcd */
#define SESSION_TTL_MS 60000

static void
begin_lease_params(struct mp_buf *b, uint64_t id)
{
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_u64(b, id);
	mp_put_map(b, 0);
}

/*
 * Convert a TTL to seconds.  Round up, because clients would treat 0 seconds as
 * an expired lease.
 */
static uint64_t
round_up_to_s(uint64_t ttl_ms)
{
	return ttl_ms / 1000 + (ttl_ms % 1000 != 0);
}

/*
 * Convert the remaining time to whole seconds.  Time has passed since raftd
 * reported it, so the true value is always smaller than left_ms.
 */
static uint64_t
remaining_s(uint64_t left_ms)
{
	return left_ms == 0 ? 0 : (left_ms - 1) / 1000;
}

/* Read the fields that every response about a lease contains. */
static bool
read_lease(const struct client_reply *r, struct mp_map *m, uint64_t *rev,
    uint64_t *id, uint64_t *ttl_ms)
{
	*rev = 0;
	return reply_map(r, m) == 0 && mp_opt_u64(m, "rev", rev) == 0 &&
	       mp_get_u64(m, "lease", id) == 0 &&
	       mp_opt_u64(m, "ttl_ms", ttl_ms) == 0;
}

/* ---- grant, revoke ------------------------------------------------------- */

static void
on_grant(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev, id, ttl_ms = 0;
	struct mp_map m;
	struct mp_buf b;

	if (r->status == WIRE_CONDITION) {
		rpc_end(x, GRPC_FAILED_PRECONDITION,
		    "etcdserver: lease already exists");
		return;
	}
	if (r->status != WIRE_OK) {
		rpc_fail(x, r->error);
		return;
	}
	if (!read_lease(r, &m, &rev, &id, &ttl_ms)) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, rev);
	pb_put_u64(&b, LEASED_ID, id);
	pb_put_u64(&b, LEASED_TTL, round_up_to_s(ttl_ms));
	rpc_reply(x, &b);
}

void
etcd_lease_grant(struct exchange *x, struct pb m)
{
	int64_t ttl = (int64_t)pb_u64(m, GRANT_TTL);
	int64_t id = (int64_t)pb_u64(m, GRANT_ID);
	struct mp_buf b;

	if (ttl > TTL_MAX_S) {
		rpc_end(
		    x, GRPC_OUT_OF_RANGE, "etcdserver: too large lease TTL");
		return;
	}
	if (id < 0) {
		rpc_end(x, GRPC_INVALID_ARGUMENT, "the lease ID is negative");
		return;
	}
	if (ttl < TTL_MIN_S)
		ttl = TTL_MIN_S;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, (uint64_t)ttl * 1000);
	mp_put_map(&b, id != 0);
	if (id != 0)
		mp_put_kv_u64(&b, "lease", (uint64_t)id);
	x->handles_errors = true;
	rpc_call(x, "lease.grant", &b, CLIENT_SESSION, on_grant);
}

static void
on_session_lease(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev, id, ttl_ms = 0;
	struct mp_map m;

	if (read_lease(r, &m, &rev, &id, &ttl_ms))
		rpc_of(x)->on_lease(x, id);
	else
		rpc_end_bad_reply(x);
}

void
etcd_lease_get_or_grant(struct exchange *x, uint64_t id,
    void (*then)(struct exchange *, uint64_t id))
{
	struct mp_buf b;

	if ((int64_t)id < 0) {
		rpc_end(
		    x, GRPC_UNKNOWN, "etcdserver: requested lease not found");
		return;
	}
	if (id != 0) {
		then(x, id);
		return;
	}
	rpc_of(x)->on_lease = then;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, SESSION_TTL_MS);
	mp_put_map(&b, 0);
	rpc_call(x, "lease.grant", &b, CLIENT_SESSION, on_session_lease);
}

static void
on_revoke(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev, id, ttl_ms = 0;
	struct mp_map m;

	if (read_lease(r, &m, &rev, &id, &ttl_ms))
		rpc_reply_header(x, rev);
	else
		rpc_end_bad_reply(x);
}

void
etcd_lease_revoke(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	begin_lease_params(&b, pb_u64(m, LEASE_ID));
	rpc_call(x, "lease.revoke", &b, CLIENT_SESSION, on_revoke);
}

/* ---- TimeToLive and Leases ----------------------------------------------- */

static void
put_lease_keys(struct mp_buf *b, const struct mp_map *m)
{
	struct mp_cur list;
	struct mp_span key;
	uint32_t count;

	if (reply_list(m, "keys", &list, &count) < 0)
		return;
	while (count-- > 0 && mp_read_bytes(&list, &key) == 0)
		pb_put_item(b, LEASED_KEYS, key);
}

static void
on_time_to_live(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev = 0, id = rpc_of(x)->id, ttl_ms = 0, left_ms = 0;
	bool is_there = r->status == WIRE_OK;
	struct mp_map m;
	struct mp_buf b;

	if (!is_there && r->status != WIRE_ABSENT) {
		rpc_fail(x, r->error);
		return;
	}
	if (is_there && (!read_lease(r, &m, &rev, &id, &ttl_ms) ||
			    mp_opt_u64(&m, "remaining_ms", &left_ms) < 0)) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, rev);
	pb_put_u64(&b, LEASED_ID, id);
	pb_put_u64(
	    &b, LEASED_TTL, is_there ? remaining_s(left_ms) : UINT64_MAX);
	pb_put_u64(&b, LEASED_GRANTED, round_up_to_s(ttl_ms));
	if (is_there && pb_u64(rpc_of(x)->request, TTL_KEYS) != 0)
		put_lease_keys(&b, &m);
	rpc_reply(x, &b);
}

void
etcd_lease_time_to_live(struct exchange *x, struct pb m)
{
	struct mp_buf b;

	rpc_of(x)->id = pb_u64(m, LEASE_ID);
	begin_lease_params(&b, rpc_of(x)->id);
	x->handles_errors = true;
	rpc_call(x, "lease.show", &b, CLIENT_READ, on_time_to_live);
}

void
etcd_query_leases(struct exchange *x, uint64_t after, exchange_reply_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, after);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "limit", PAGE_LEASES);
	rpc_call(x, "lease.list", &b, CLIENT_READ, cb);
}

static void query_lease_page(struct exchange *);

static void
on_lease_page(struct exchange *x, const struct client_reply *reply)
{
	struct mp_cur list;
	struct rpc *r = rpc_of(x);
	uint64_t rev = 0;
	struct mp_map m, lease;
	uint32_t count;
	struct mp_buf b;
	size_t begun;
	bool more;

	if (reply_map(reply, &m) < 0 || mp_opt_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "leases", &list, &count) < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &lease) < 0 ||
		    mp_get_u64(&lease, "lease", &r->id) < 0) {
			rpc_end_bad_reply(x);
			return;
		}
		begun = pb_begin(&r->answer, LEASES_LEASES);
		pb_put_u64(&r->answer, LEASE_ID, r->id);
		pb_end(&r->answer, begun);
	}
	if (!rpc_count_answer(x))
		return;
	if (more) {
		query_lease_page(x);
		return;
	}
	rpc_begin(x, &b, rev);
	rpc_reply_answer(x, &b);
}

static void
query_lease_page(struct exchange *x)
{
	etcd_query_leases(x, rpc_of(x)->id, on_lease_page);
}

void
etcd_lease_list(struct exchange *x, struct pb m)
{
	(void)m;
	query_lease_page(x);
}
