/*
 * raftd_requests.c - send a request to raftd itself.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/send_request.h"

/* ---- requests ------------------------------------------------------------ */

static void
put_optional(struct mp_buf *b, const char *name, uint64_t n)
{
	if (n != 0)
		mp_put_kv_u64(b, name, n);
	else
		mp_put_kv_nil(b, name);
}

static void
put_txn(struct mp_buf *b, const struct request *q, const char *value)
{
	mp_put_map(b, 1);
	mp_put_str(b, "then");
	mp_put_array(b, 2);
	mp_put_map(b, 1);
	mp_put_str(b, "range");
	mp_put_map(b, 1);
	mp_put_kv_str(b, "prefix", zone_prefix(q->other_zone));
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2 + (q->lease != 0));
	mp_put_kv_str(b, "key", q->key);
	mp_put_kv_str(b, "value", value);
	if (q->lease != 0)
		mp_put_kv_u64(b, "lease", q->lease);
}

static void
put_params(struct mp_buf *b, const struct request *q)
{
	char value[NAME_LEN_MAX];

	snprintf(
	    value, sizeof(value), "%s%" PRIu64, zone_prefix(q->zone), q->id);
	mp_put_array(b, q->kind == REQUEST_PUT ? 3 : 2);
	switch (q->kind) {
	case REQUEST_READ:
		mp_put_str(b, zone_prefix(q->zone));
		mp_put_map(b, 2);
		put_optional(b, "rev", q->rev);
		mp_put_kv_str(
		    b, "read", q->is_stale ? "stale" : "linearizable");
		break;
	case REQUEST_WATCH:
		mp_put_str(b, zone_prefix(q->zone));
		mp_put_map(b, 2);
		mp_put_kv_bool(b, "prefix", true);
		mp_put_kv_u64(b, "since", q->rev);
		break;
	case REQUEST_PUT:
		mp_put_str(b, q->key);
		mp_put_str(b, value);
		mp_put_map(b, 2);
		mp_put_kv_bool(b, "prev", q->returns_previous);
		put_optional(b, "lease", q->lease);
		break;
	case REQUEST_TXN:
		put_txn(b, q, value);
		mp_put_map(b, 0);
		break;
	case REQUEST_DELETE:
		mp_put_str(b, q->key);
		mp_put_map(b, 1);
		mp_put_kv_bool(b, "prev", q->returns_previous);
		break;
	case REQUEST_LOCK:
		mp_put_str(b, q->key);
		mp_put_map(b, 2);
		mp_put_kv_u64(b, "lease", q->lease);
		mp_put_kv_bool(b, "queue", false);
		break;
	default:
		mp_put_u64(
		    b, q->kind == REQUEST_GRANT ? LEASE_S * 1000 : q->lease);
		mp_put_map(b, 0);
		break;
	}
}

/* Return the call for a request.  The caller must release `params`. */
static struct upstream_call
make_call(const struct request *q, struct mp_buf *params)
{
	static const char *const methods[REQUEST_KINDS] = {"list", "watch",
	    "put", "txn", "delete", "lease.grant", "lease.show", "lease.renew",
	    "lease.revoke", "lock"};
	const bool is_read = q->kind == REQUEST_READ ||
			     q->kind == REQUEST_WATCH ||
			     q->kind == REQUEST_SHOW;

	put_params(params, q);
	return (struct upstream_call){.method = methods[q->kind],
	    .params = mp_span(params->data, params->len),
	    .flags = is_read ? CLIENT_READ : CLIENT_SESSION,
	    .timeout_ms = REQUEST_MS};
}

static struct raftd_hello
hello_of(const struct request *q)
{
	return (struct raftd_hello){q->node, 1, request_who(q), false};
}

/* ---- responses ----------------------------------------------------------- */

/* Return the number in a field of a packed map, or 0. */
static uint64_t
find_number(struct mp_span map, const char *name)
{
	struct mp_cur cur = mp_cur_span(map);
	struct mp_map m;
	uint64_t n = 0;

	if (mp_read_mapping(&cur, &m) == 0)
		(void)mp_opt_u64(&m, name, &n);
	return n;
}

static struct revealed
find_revealed(struct mp_span map)
{
	struct revealed data = {.rev = find_number(map, "rev")};

	for (unsigned z = 0; z < ZONES; z++)
		if (memmem(map.p, map.len, zone_prefix(z), ZONE_LEN) != NULL)
			data.zones |= 1u << z;
	return data;
}

uint64_t
raftd_request(struct rights *r, struct task *t, struct request *q)
{
	const struct raftd_hello hello = hello_of(q);
	struct mp_buf params = {0}, b = {0};
	const enum wire_status status =
	    task_call(t, &hello, make_call(q, &params), &b);
	const struct mp_span result = mp_span(b.data, b.len);
	uint64_t lease = 0;

	if (status == WIRE_OK)
		check_request_served(r, q, find_revealed(result));
	else if (status == WIRE_DENIED)
		check_request_denied(r, q);
	else if (status == WIRE_USAGE && q->rev == 0)
		world_fail(
		    r->world, "rights: request %" PRIu64 " is invalid", q->id);
	if (status == WIRE_OK && q->kind == REQUEST_GRANT)
		lease = find_number(result, "lease");
	mp_buf_release(&params);
	mp_buf_release(&b);
	return lease;
}

/* ---- watches ------------------------------------------------------------- */

struct watcher {
	struct rights *rights;
	struct task *task;
	struct request *request;
};

static void
on_watch_reply(const struct client_reply *reply, void *ctx)
{
	struct watcher *x = ctx;

	if (reply->status == WIRE_DENIED)
		check_request_denied(x->rights, x->request);
	x->request->has_ended |= reply->status != WIRE_OK;
	task_wake(x->task);
}

static void
on_notice(const struct frame *f, void *ctx)
{
	struct watcher *x = ctx;
	struct mp_span event, type, code = {0};
	struct mp_cur cur;
	struct mp_map m;
	uint32_t count;

	task_wake(x->task);
	x->request->has_ended |= f == NULL;
	if (x->request->has_ended)
		return;
	cur = mp_cur_span(f->params);
	if (mp_read_array(&cur, &count) < 0 || mp_skip(&cur) < 0 ||
	    mp_read_raw(&cur, &event) < 0)
		abort();
	cur = mp_cur_span(event);
	if (mp_read_mapping(&cur, &m) < 0 ||
	    mp_get_bytes(&m, "type", &type, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "code", &code, SIZE_MAX) < 0)
		abort();
	if (find_revealed(event).zones != 0)
		check_watch_event(x->rights, x->request, find_revealed(event));
	if (mp_span_eq(code, "DENIED"))
		check_request_denied(x->rights, x->request);
	x->request->has_ended =
	    mp_span_eq(type, "end") || mp_span_eq(type, "compacted");
}

bool
raftd_watch(struct rights *r, struct task *t, struct request *q, uint64_t until)
{
	const struct raftd_hello hello = hello_of(q);
	struct raftd_client *client = raftd_client_new(r->world, &hello, NULL);
	struct watcher x = {r, t, q};
	struct mp_buf params = {0};
	struct upstream_call call = make_call(q, &params);
	uint64_t index;

	call.cb = on_watch_reply;
	call.ctx = &x;
	raftd_client_on_notify(client, on_notice, &x);
	raftd_client_call(client, &call);
	mp_buf_release(&params);
	while (!q->has_ended && task_wait(t, until))
		;
	index = node_applied(r, q->node);
	while (!q->has_ended && watch_is_behind(r, q, index) &&
	       task_wait(t, until + CATCH_UP_NS))
		;
	raftd_client_free(client);
	return q->has_ended || !watch_is_behind(r, q, index);
}
