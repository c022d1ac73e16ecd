/*
 * rpc.c - send the responses and errors of a call, over gRPC or as JSON.
 */
#include "raftd/gateway/grpc/rpc.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/map_fields.h"
#include "raftd/gateway/grpc/pb_schema.h"
#include "raftd/gateway/grpc/pbjson.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/shared_bytes.h"

/* Timeout for calls.  etcd has the same timeout, and clients rely on it. */
#define CALL_MS 7000
/*
 * Timeout for calls if the server has had no leader for longer than CALL_MS.
 * It is short, so that clients try another server soon.
 */
#define CALL_LEADERLESS_MS 500
/*
 * Error message that makes etcd's Go client retry a request on another server,
 * even a write.  None of etcd's own error messages makes the client retry a
 * write.
 *
 * The client picks its servers round-robin.  The API server of Kubernetes, for
 * example, makes three calls for each action.  If there are three servers,
 * every write could go to the same one.  Without a retry, all writes would then
 * fail while that server has no leader.
 */
#define TRY_OTHER_SERVER "there is no connection available"
#define TIMED_OUT "etcdserver: request timed out"
#define SERVER_STOPPED "etcdserver: server stopped"

void
rpc_count_call(const struct exchange *x, enum grpc_code code)
{
	struct calls *calls = &x->gateway->calls;
	size_t i;

	if (x->state == NULL)
		return;
	i = (size_t)(rpc_of(x)->method - calls->methods);
	calls->ended[i][code]++;
	if (!calls->methods[i].is_stream)
		calls_add_time(&calls->took[i],
		    process_now(&x->gateway->process) - x->began_ns);
}

/* ---- output -------------------------------------------------------------- */

/* Set grpc-message.  Replace characters that are not printable ASCII by %XX. */
static void
set_grpc_message(struct exchange *x, const char *message)
{
	size_t n = 0;

	for (; *message != '\0' && n + 4 < sizeof(x->grpc_message); message++)
		if (*message >= ' ' && *message < 0x7f && *message != '%')
			x->grpc_message[n++] = *message;
		else
			n += (size_t)snprintf(x->grpc_message + n, 4, "%%%02X",
			    (unsigned char)*message);
	x->grpc_message[n] = '\0';
}

/*
 * Return the HTTP status of a JSON response, with the same mapping as etcd 3.4.
 * Later versions use 400 instead of 412, but scripts rely on that status.
 */
static int
http_status(enum grpc_code code)
{
	switch (code) {
	case GRPC_OK:
		return 200;
	case GRPC_INVALID_ARGUMENT:
	case GRPC_OUT_OF_RANGE:
		return 400;
	case GRPC_FAILED_PRECONDITION:
		return 412;
	case GRPC_NOT_FOUND:
		return 404;
	case GRPC_UNAUTHENTICATED:
		return 401;
	case GRPC_PERMISSION_DENIED:
		return 403;
	case GRPC_RESOURCE_EXHAUSTED:
		return 429;
	case GRPC_UNIMPLEMENTED:
		return 501;
	case GRPC_UNAVAILABLE:
		return 503;
	case GRPC_DEADLINE_EXCEEDED:
		return 504;
	case GRPC_CANCELED:
	case GRPC_UNKNOWN:
	case GRPC_INTERNAL:
		break;
	}
	return 500;
}

/*
 * The JSON forms of an error contain the fields of etcd 3.5 and those of 3.6,
 * because clients of both versions are in use.
 */
enum { ERROR_TEXT = 1, ERROR_OF_STREAM, ERROR_MESSAGE, ERROR_CODE };
enum { ERROR_GRPC_CODE = ERROR_CODE + 1, ERROR_HTTP_CODE, ERROR_HTTP_STATUS };

static SCHEMA(stream_error, FIELD("message", ERROR_MESSAGE, PB_TEXT),
    FIELD("code", ERROR_CODE, PB_UINT32),
    FIELD("grpc_code", ERROR_GRPC_CODE, PB_UINT32),
    FIELD("http_code", ERROR_HTTP_CODE, PB_UINT32),
    FIELD("http_status", ERROR_HTTP_STATUS, PB_TEXT));
static SCHEMA(json_error, FIELD("error", ERROR_TEXT, PB_TEXT),
    PART("error", ERROR_OF_STREAM, stream_error),
    FIELD("message", ERROR_MESSAGE, PB_TEXT),
    FIELD("code", ERROR_CODE, PB_UINT32));

/* Append the error of a stream that has already sent its HTTP status. */
static void
put_stream_error(struct mp_buf *b, enum grpc_code code, const char *message)
{
	const size_t begun = pb_begin(b, ERROR_OF_STREAM);
	const int status = http_status(code);

	pb_put_u64(b, ERROR_GRPC_CODE, (uint64_t)code);
	pb_put_u64(b, ERROR_HTTP_CODE, (uint64_t)status);
	pb_put_text(b, ERROR_MESSAGE, message);
	pb_put_text(b, ERROR_HTTP_STATUS, exchange_status_text(status));
	pb_put_u64(b, ERROR_CODE, (uint64_t)code);
	pb_end(b, begun);
}

static void
end_json(struct exchange *x, enum grpc_code code, const char *message)
{
	struct mp_buf b, text;

	if (code == GRPC_OK) {
		exchange_end(x);
		return;
	}
	if (!x->is_started)
		exchange_set_status(x, http_status(code), "application/json");
	mp_buf_init(&b);
	mp_buf_init(&text);
	if (x->is_started)
		put_stream_error(&b, code, message);
	else
		pb_put_text(&b, ERROR_TEXT, message);
	pb_put_text(&b, ERROR_MESSAGE, message);
	pb_put_u64(&b, ERROR_CODE, (uint64_t)code);
	pbjson_write(pb_of(mp_span(b.data, b.len)), &json_error, &text);
	exchange_put(x, text.data, text.len);
	exchange_put(x, "\n", 1);
	mp_buf_release(&text);
	mp_buf_release(&b);
	exchange_end_with_error(x);
}

static bool
is_json(const struct exchange *x)
{
	return !x->is_grpc;
}

void
rpc_end(struct exchange *x, enum grpc_code code, const char *message)
{
	if (x->conn == NULL || x->out_ended)
		return;
	rpc_count_call(x, code);
	if (is_json(x)) {
		end_json(x, code, message);
		return;
	}
	if (!x->is_started)
		exchange_set_status(x, 200, "application/grpc");
	x->has_trailers = true;
	x->grpc_status = (int)code;
	set_grpc_message(x, message);
	exchange_end(x);
}

/* Append a message as JSON, and release it. */
static void
put_json(struct exchange *x, struct mp_buf *b)
{
	const struct rpc_method *m = rpc_of(x)->method;
	struct mp_buf text;

	mp_buf_init(&text);
	mp_put_raw(&text, "{\"result\":", m->is_stream ? 10 : 0);
	pbjson_write(pb_of(mp_span(b->data, b->len)), m->response, &text);
	mp_put_raw(&text, "}\n", m->is_stream ? 2 : 0);
	mp_buf_release(b);
	/* The text can be several times as long as the message. */
	if (!text.failed && (m->is_stream || exchange_may_grow(x, text.len))) {
		exchange_put_buf(x, "", 0, &text);
		return;
	}
	mp_buf_release(&text);
	rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests");
}

/*
 * Prepare the response for a message and `more_len` shared bytes.  If it cannot
 * be sent, release the message and return false.
 */
static bool
begin_message(struct exchange *x, struct mp_buf *b, size_t more_len)
{
	if (x->conn == NULL || x->out_ended) {
		mp_buf_release(b);
		return false;
	}
	if (b->failed || b->len + more_len > UINT32_MAX ||
	    (more_len == 0 && !exchange_may_grow(x, b->len))) {
		mp_buf_release(b);
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
		    "etcdserver: too many requests");
		return false;
	}
	x->gateway->calls.out_bytes += b->len + more_len;
	if (x->status == 0) {
		exchange_set_status(x, 200,
		    is_json(x) ? "application/json" : "application/grpc");
		if (is_json(x) && rpc_of(x)->method->is_stream)
			exchange_disable_buffering(x);
	}
	return true;
}

void
rpc_send(struct exchange *x, struct mp_buf *b)
{
	uint8_t prefix[RPC_PREFIX_LEN] = {0};
	uint32_t len = htonl((uint32_t)b->len);

	if (!begin_message(x, b, 0))
		return;
	if (is_json(x)) {
		put_json(x, b);
	} else {
		memcpy(prefix + 1, &len, sizeof(len));
		exchange_put_buf(x, prefix, sizeof(prefix), b);
	}
	if (rpc_of(x)->method->is_stream)
		exchange_flush(x);
}

/* Return the part in the client's encoding, or NULL if out of memory. */
static struct shared_bytes *
encode_part(struct exchange *x, struct rpc_part *part)
{
	struct mp_buf b;

	if (!is_json(x))
		return part->grpc;
	if (part->json == NULL && !x->out_ended) {
		mp_buf_init(&b);
		pbjson_write(
		    pb_of(part->fields), rpc_of(x)->method->response, &b);
		part->json = shared_bytes_new(&x->gateway->process, &b);
	}
	return part->json;
}

/* Join two JSON objects, neither of which is empty. */
static void
put_json_with_part(
    struct exchange *x, const struct mp_buf *b, struct shared_bytes *part)
{
	struct mp_buf text;

	mp_buf_init(&text);
	mp_put_raw(&text, "{\"result\":", 10);
	pbjson_write(pb_of(mp_span(b->data, b->len)),
	    rpc_of(x)->method->response, &text);
	x->out.failed |= text.failed;
	if (!text.failed) {
		text.data[text.len - 1] = ',';
		exchange_put(x, text.data, text.len);
		exchange_put_shared(x, part,
		    mp_span(part->bytes.data + 1, part->bytes.len - 1));
		exchange_put(x, "}\n", 2);
	}
	mp_buf_release(&text);
}

void
rpc_send_with_part(struct exchange *x, struct mp_buf *b, struct rpc_part *part)
{
	const uint32_t len = htonl((uint32_t)(b->len + part->fields.len));
	struct shared_bytes *form = encode_part(x, part);
	uint8_t prefix[RPC_PREFIX_LEN] = {0};

	b->failed |= form == NULL;
	if (!begin_message(x, b, part->fields.len))
		return;
	if (is_json(x)) {
		put_json_with_part(x, b, form);
	} else {
		memcpy(prefix + 1, &len, sizeof(len));
		exchange_put(x, prefix, sizeof(prefix));
		exchange_put(x, b->data, b->len);
		exchange_put_shared(x, form, part->fields);
	}
	mp_buf_release(b);
	exchange_flush(x);
}

void
rpc_reply_header(struct exchange *x, uint64_t revision)
{
	struct mp_buf b;

	rpc_begin(x, &b, revision);
	rpc_reply(x, &b);
}

void
rpc_reply_or_fail(struct exchange *x, struct mp_buf *b, int ret)
{
	if (ret == 0) {
		rpc_reply(x, b);
		return;
	}
	mp_buf_release(b);
	rpc_end_bad_reply(x);
}

bool
rpc_count_answer(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	exchange_count(
	    x, USAGE_OUTPUT, (int64_t)(r->answer.len - r->answer_counted));
	r->answer_counted = r->answer.len;
	if (!r->answer.failed && exchange_may_grow(x, 0))
		return true;
	/* Clients recognize etcd's exact text, so only the calls that cause the
	 * shortage get a longer one. */
	rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
	    r->answer.failed || r->answer.len < PROCESS_OUTPUT_MAX / 32
		? "etcdserver: too many requests"
		: "etcdserver: too many requests: the unsent responses of all "
		  "clients exceed 512 MiB; read large ranges in pages");
	return false;
}

void
rpc_reply(struct exchange *x, struct mp_buf *b)
{
	rpc_send(x, b);
	rpc_end(x, GRPC_OK, "");
}

void
rpc_send_answer(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct mp_buf b = r->answer;

	/* Subtract `answer` from output_bytes, because rpc_send() adds the same
	 * bytes again. */
	exchange_count(x, USAGE_OUTPUT, -(int64_t)r->answer_counted);
	r->answer_counted = 0;
	mp_buf_init(&r->answer);
	rpc_send(x, &b);
}

void
rpc_reply_answer(struct exchange *x, struct mp_buf *b)
{
	struct rpc *r = rpc_of(x);

	/* Insert the short part, so that the long one needs no second copy. */
	r->answer.failed |= b->failed;
	if (mp_buf_reserve(&r->answer, b->len) != NULL) {
		memmove(r->answer.data + b->len, r->answer.data, r->answer.len);
		memcpy(r->answer.data, b->data, b->len);
		r->answer.len += b->len;
	}
	mp_buf_release(b);
	rpc_send_answer(x);
	rpc_end(x, GRPC_OK, "");
}

void
rpc_reply_revision(struct exchange *x, const struct client_reply *r)
{
	static const struct mp_span key = FIELD_KEY("rev");
	struct mp_cur value;
	uint64_t rev;

	if (map_fields(mp_cur_span(r->result), &key, &value, 1) < 0 ||
	    mp_read_u64(&value, &rev) < 0)
		rpc_end_bad_reply(x);
	else
		rpc_reply_header(x, rev);
}

void
rpc_begin(struct exchange *x, struct mp_buf *b, uint64_t revision)
{
	struct gateway *g = x->gateway;
	size_t begun;

	/* If the response has no revision, use the latest known revision. */
	if (revision > g->revision)
		g->revision = revision;
	if (revision == 0)
		revision = g->revision;
	mp_buf_init(b);
	begun = pb_begin(b, ANSWER_HEADER);
	pb_put_u64(b, HEADER_CLUSTER, g->cluster);
	pb_put_u64(b, HEADER_MEMBER, g->member);
	pb_put_u64(b, HEADER_REVISION, revision);
	pb_put_u64(b, HEADER_TERM, g->term);
	pb_end(b, begun);
}

int
rpc_put_record(struct mp_buf *b, uint32_t number, struct mp_span record)
{
	enum {
		AT_KEY,
		AT_VALUE,
		AT_CREATE,
		AT_MOD,
		AT_VERSION,
		AT_LEASE,
		KEYS
	};
	static const struct mp_span keys[KEYS] = {[AT_KEY] = FIELD_KEY("key"),
	    [AT_VALUE] = FIELD_KEY("value"),
	    [AT_CREATE] = FIELD_KEY("create_rev"),
	    [AT_MOD] = FIELD_KEY("mod_rev"),
	    [AT_VERSION] = FIELD_KEY("version"),
	    [AT_LEASE] = FIELD_KEY("lease")};
	struct mp_cur c = mp_cur_span(record), v[KEYS];
	struct mp_span key, value = {NULL, 0};
	uint64_t create, mod, version, lease = 0;
	size_t begun;

	if (mp_peek(&c) == MP_NIL)
		return 0;
	if (map_fields(c, keys, v, KEYS) < 0 ||
	    mp_read_bytes(&v[AT_KEY], &key) < 0 ||
	    field_opt_bytes(v[AT_VALUE], &value) < 0 ||
	    mp_read_u64(&v[AT_CREATE], &create) < 0 ||
	    mp_read_u64(&v[AT_MOD], &mod) < 0 ||
	    mp_read_u64(&v[AT_VERSION], &version) < 0 ||
	    field_opt_u64(v[AT_LEASE], &lease) < 0)
		return -EPROTO;
	begun = pb_begin(b, number);
	pb_put_bytes(b, KV_KEY, key);
	pb_put_u64(b, KV_CREATE, create);
	pb_put_u64(b, KV_MOD, mod);
	pb_put_u64(b, KV_VERSION, version);
	pb_put_bytes(b, KV_VALUE, value);
	pb_put_u64(b, KV_LEASE, lease);
	pb_end(b, begun);
	return 0;
}

/* ---- errors -------------------------------------------------------------- */

static bool
is_future(const struct wire_error *e, const char **message)
{
	if (e->reason != WIRE_REASON_FUTURE)
		return false;
	*message = "etcdserver: mvcc: required revision is a future revision";
	return true;
}

/*
 * Convert a raftd error to a gRPC code and a message.
 *
 * NOTE: clients compare *message with etcd's messages, so the wording must
 * match exactly.
 */
enum grpc_code
rpc_convert_error(const struct wire_error *e, const char **message)
{
	*message = e->message;
	if (e->reason == WIRE_REASON_OVERLOADED) {
		/* The library has retried raftd's refusal until the timeout. */
		if (e->status == WIRE_BUSY)
			*message = TIMED_OUT;
		return GRPC_UNAVAILABLE;
	}
	switch (e->status) {
	case WIRE_COMPACTED:
		*message = "etcdserver: mvcc: required revision has been "
			   "compacted";
		return GRPC_OUT_OF_RANGE;
	case WIRE_USAGE:
		if (is_future(e, message))
			return GRPC_OUT_OF_RANGE;
		if (e->reason == WIRE_REASON_TWICE)
			*message = "etcdserver: duplicate key given in txn "
				   "request";
		return GRPC_INVALID_ARGUMENT;
	case WIRE_DATA:
		return GRPC_INVALID_ARGUMENT;
	case WIRE_TOO_LARGE:
		/* etcd has no such limit, so keep the text that names it. */
		if (e->reason == WIRE_REASON_DELETIONS)
			return GRPC_INVALID_ARGUMENT;
		*message = e->reason == WIRE_REASON_OPERATIONS
			       ? "etcdserver: too many operations in txn "
				 "request"
			       : "etcdserver: request is too large";
		return GRPC_INVALID_ARGUMENT;
	case WIRE_ABSENT:
		*message = "etcdserver: requested lease not found";
		return GRPC_NOT_FOUND;
	case WIRE_CONDITION:
		*message = "etcdserver: key not found";
		return GRPC_INVALID_ARGUMENT;
	case WIRE_BUSY:
		if (is_future(e, message))
			return GRPC_OUT_OF_RANGE;
		if (e->reason != WIRE_REASON_LEVEL)
			*message = "etcdserver: too many requests";
		return GRPC_RESOURCE_EXHAUSTED;
	case WIRE_NOSPACE:
		*message = "etcdserver: mvcc: database space exceeded";
		return GRPC_RESOURCE_EXHAUSTED;
	case WIRE_DENIED:
		*message = "etcdserver: permission denied";
		return GRPC_PERMISSION_DENIED;
	case WIRE_METHOD:
		return GRPC_UNIMPLEMENTED;
	case WIRE_NO_LEADER:
	case WIRE_NO_QUORUM:
	case WIRE_UNREACHABLE:
	case WIRE_NOT_APPLIED:
		*message = "etcdserver: no leader";
		return GRPC_UNAVAILABLE;
	case WIRE_STOPPING:
		*message = SERVER_STOPPED;
		return GRPC_UNAVAILABLE;
	case WIRE_UNKNOWN:
	case WIRE_SESSION:
	case WIRE_TIMEOUT:
		*message = TIMED_OUT;
		return GRPC_UNAVAILABLE;
	case WIRE_OK:
	case WIRE_BUG:
	case WIRE_PROTOCOL_ERROR:
	case WIRE_STATUS_COUNT:
		break;
	}
	return GRPC_INTERNAL;
}

bool
rpc_is_final(enum wire_status status)
{
	return status == WIRE_DENIED || status == WIRE_USAGE ||
	       status == WIRE_TOO_LARGE;
}

/* Return true if the server has had no leader for longer than CALL_MS. */
static bool
is_leaderless(const struct gateway *g)
{
	return g->leaderless_ns != 0 &&
	       process_now(&g->process) - g->leaderless_ns >
		   CALL_MS * UINT64_C(1000000);
}

/* Name the block only if the client then still retries. */
void
rpc_fail_blocked(
    struct exchange *x, const struct rpc_method *m, const struct wire_error *e)
{
	const bool needs_hint =
	    x->is_grpc && m != NULL && !m->is_stream && !m->is_repeatable;

	rpc_end(
	    x, GRPC_UNAVAILABLE, needs_hint ? TRY_OTHER_SERVER : e->message);
}

void
rpc_fail(struct exchange *x, const struct wire_error *e)
{
	const struct rpc *r = rpc_of(x);
	const char *message;
	enum grpc_code code = rpc_convert_error(e, &message);

	if (e->reason == WIRE_REASON_BLOCKED) {
		rpc_fail_blocked(x, r != NULL ? r->method : NULL, e);
		return;
	}
	/* A call without a response says nothing about the leader. */
	if ((e->status == WIRE_UNREACHABLE || e->status == WIRE_NOT_APPLIED) &&
	    e->reason != WIRE_REASON_OVERLOADED && x->gateway->leader != 0)
		message = TIMED_OUT;
	if (r != NULL && r->method->is_indirect)
		code = GRPC_UNKNOWN;
	else if (e->status == WIRE_NO_LEADER && is_leaderless(x->gateway) &&
		 r != NULL && !r->is_json)
		message = TRY_OTHER_SERVER;
	rpc_end(x, code, message);
}

/* The only unary calls that wait are Lock and Campaign.  A retry is safe. */
void
rpc_end_waiting(struct exchange *x)
{
	const struct rpc *r = rpc_of(x);

	rpc_end(x, GRPC_UNAVAILABLE,
	    r->method->is_stream || r->is_json ? SERVER_STOPPED
					       : TRY_OTHER_SERVER);
}

void
rpc_end_bad_reply(struct exchange *x)
{
	rpc_end(x, GRPC_INTERNAL, "invalid response from raftd");
}

static uint32_t
limit_timeout_ms(const struct exchange *x, uint64_t left_ms)
{
	const uint32_t longest =
	    is_leaderless(x->gateway) ? CALL_LEADERLESS_MS : CALL_MS;

	return left_ms >= longest ? longest : (uint32_t)left_ms + 1;
}

uint32_t
rpc_timeout_ms(const struct exchange *x)
{
	return limit_timeout_ms(x, deadline_left_ns(x) / TIMER_MS);
}

void
rpc_call(struct exchange *x, const char *method, struct mp_buf *params,
    unsigned flags, exchange_reply_cb *cb)
{
	const uint64_t left_ms = deadline_left_ns(x) / TIMER_MS;

	x->wait_ms =
	    left_ms < EXCHANGE_WAIT_MS ? (uint32_t)left_ms : EXCHANGE_WAIT_MS;
	auth_call(x, method, params, flags, limit_timeout_ms(x, left_ms), cb);
}

/* ---- input --------------------------------------------------------------- */

void
rpc_free_request(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	r->request = r->checked = pb_of(mp_span(NULL, 0));
	mp_buf_release(&r->text);
	mp_buf_init(&r->text);
	exchange_free_input(x);
}
