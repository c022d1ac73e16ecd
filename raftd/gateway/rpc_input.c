/*
 * rpc_input.c - read the messages of a call, and pass them to its method.
 */
#include "raftd/gateway/rpc_input.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/gateway/etcd/etcd_permissions.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/call_queue.h"
#include "raftd/gateway/grpc/deadline.h"
#include "raftd/gateway/grpc/pbjson.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/http/http2.h"

static_assert(
    sizeof(struct rpc) <= EXCHANGE_STATE_MAX, "struct rpc is too large");

static void
call_method(struct exchange *x, struct mp_span message)
{
	struct rpc *r = rpc_of(x);
	int error = pb_check(message, r->method->request);

	x->gateway->calls.in_bytes += message.len;
	if (error == -E2BIG) {
		rpc_end(x, GRPC_INVALID_ARGUMENT, "messages nested too deeply");
		return;
	}
	if (error < 0) {
		rpc_end(x, GRPC_INTERNAL, "malformed message");
		return;
	}
	r->request = pb_of(message);
	/* The unary methods with close() are those that wait in a queue. */
	if (r->method->close != NULL && !deadline_enforce(x))
		return;
	if (deadline_check(x) && require_leader_check(x))
		etcd_dispatch(x);
}

/* Refuse a message whose first byte is not 0. */
static void
refuse_compression(struct exchange *x, uint8_t flag)
{
	const char *coding = x->header[HEADER_GRPC_ENCODING];

	if (flag != 1 || coding == NULL || *coding == '\0' ||
	    strcmp(coding, "identity") == 0) {
		rpc_end(x, GRPC_INTERNAL, "invalid compression flag");
		return;
	}
	exchange_add_header(x, "grpc-accept-encoding", "identity");
	rpc_end(x, GRPC_UNIMPLEMENTED, "compressed messages are not supported");
}

static uint32_t
read_length(const uint8_t prefix[RPC_PREFIX_LEN])
{
	uint32_t len;

	memcpy(&len, prefix + 1, sizeof(len));
	return ntohl(len);
}

/*
 * Handle the next message of the input.  Return 1 if a message was handled, 0
 * if the next message is incomplete, or -1 if the call has ended.
 */
static int
read_message(struct exchange *x)
{
	size_t left = x->in.len - x->in_read;
	struct rpc *r = rpc_of(x);
	const uint8_t *p;
	uint32_t len;

	if (left < RPC_PREFIX_LEN)
		return 0;
	p = x->in.data + x->in_read;
	len = read_length(p);
	if (p[0] != 0) {
		refuse_compression(x, p[0]);
		return -1;
	}
	if (len > x->gateway->in_max) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
		    "etcdserver: request is too large");
		return -1;
	}
	if (left - RPC_PREFIX_LEN < len)
		return 0;
	/* The length may be wrong, and a part of a message can look valid. */
	if (!x->handler->is_stream && left - RPC_PREFIX_LEN > len) {
		rpc_end(x, GRPC_INTERNAL, "data after the message");
		return -1;
	}
	x->in_read += RPC_PREFIX_LEN + len;
	/* Ignore further messages if the method takes only one. */
	if (r->is_taken)
		return 1;
	r->is_taken = !r->method->takes_many;
	call_method(x, mp_span(p + RPC_PREFIX_LEN, len));
	return 1;
}

/*
 * Do the same as read_message() for JSON.  The body is one object, or a
 * sequence of objects if the method takes many.  An empty body is one empty
 * message.
 */
static int
read_json(struct exchange *x)
{
	size_t left = x->in.len - x->in_read, len = 0;
	const char *p = left > 0 ? (const char *)x->in.data + x->in_read : "";
	struct errtext et = {"out of memory"};
	struct rpc *r = rpc_of(x);

	if (r->method->takes_many)
		len = pbjson_find_end(&r->scan, p, left);
	if (len == 0) {
		if (!x->in_ended || (r->is_taken && r->scan.depth == 0))
			return 0;
		r->scan = (struct pbjson_scan){.len = 0};
		len = left;
	}
	x->in_read += len;
	r->is_taken = true;
	mp_buf_reset(&r->text);
	if (pbjson_read(p, len, r->method->request, &r->text, &et) < 0) {
		rpc_end(x, GRPC_INVALID_ARGUMENT, et.text);
		return -1;
	}
	call_method(x, mp_span(r->text.data, r->text.len));
	return 1;
}

static void
begin_call(struct exchange *x)
{
	if (rpc_of(x)->is_json)
		(void)read_json(x);
	else if (read_message(x) == 0)
		rpc_end(x, GRPC_INTERNAL, "incomplete message");
}

/* Handle a unary call when its message is complete, or is getting large. */
static void
input_call(struct exchange *x)
{
	if (x->out_ended)
		return;
	if (x->in_ended) {
		call_queue_add(x, begin_call);
	} else if (x->is_grpc && x->in.len >= HTTP2_SMALL_WINDOW) {
		/* A longer body is refused when it exceeds in_max. */
		const size_t len = RPC_PREFIX_LEN + MIN(read_length(x->in.data),
							x->gateway->in_max);

		if (len > x->in.len)
			call_queue_note_input(x, len);
	}
}

/*
 * Return true if the input of a gRPC stream has ended within a message, or
 * before the only message of its method.  Call this after all complete messages
 * were read.
 */
static bool
lacks_input(struct exchange *x)
{
	const struct rpc *r = rpc_of(x);

	return x->in_ended && !r->is_json &&
	       (x->in_read < x->in.len ||
		   (!r->method->takes_many && !r->is_taken));
}

/* Free the room of long messages after their use, because nothing counts it. */
static void
shrink_input(struct exchange *x)
{
	enum { KEPT_LEN = 1024 };
	struct mp_buf rest = {};

	if (x->in_read == 0 || x->in.cap + rpc_of(x)->text.cap <= KEPT_LEN)
		return;
	mp_put_raw(&rest, x->in.data + x->in_read, x->in.len - x->in_read);
	if (rest.failed)
		return;
	rpc_free_request(x);
	x->in = rest;
	exchange_count(x, USAGE_INPUT, (int64_t)rest.len);
}

static void
input_stream(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	int got = 1;

	if (x->conn == NULL || x->out_ended || !deadline_enforce(x))
		return;
	while (
	    got > 0 && !x->out_ended && x->reply == NULL && !r->is_input_paused)
		got = r->is_json ? read_json(x) : read_message(x);
	if (got == 0 && lacks_input(x))
		rpc_end(x, GRPC_INTERNAL, "incomplete message");
	if (got == 0 && r->method->takes_many)
		shrink_input(x);
	if (x->in_ended && !x->out_ended && x->reply == NULL &&
	    !r->owes_responses && !r->method->outlives_input)
		rpc_end(x, GRPC_OK, "");
}

static void
resume_method(struct exchange *x)
{
	if (rpc_of(x)->method->resume != NULL)
		rpc_of(x)->method->resume(x);
}

/* End a call that would otherwise continue until its client ends it. */
static void
drain_method(struct exchange *x)
{
	const struct rpc_method *m = rpc_of(x)->method;

	if (!m->is_download &&
	    (x->is_endless || (m->takes_many && !x->in_ended)))
		rpc_end_waiting(x);
}

static void
close_method(struct exchange *x)
{
	if (!x->out_ended)
		rpc_count_call(x, GRPC_CANCELED);
	deadline_close(x);
	require_leader_close(x);
	call_queue_leave(x);
	turn_leave(&rpc_of(x)->turn);
	if (rpc_of(x)->method->close != NULL)
		rpc_of(x)->method->close(x);
}

static void
free_rpc(struct exchange *x)
{
	struct rpc *r = rpc_of(x);

	exchange_count(x, USAGE_OUTPUT, -(int64_t)r->answer_counted);
	mp_buf_release(&r->text);
	mp_buf_release(&r->answer);
	mp_buf_release(&r->after);
	free(r->past_txn);
}

const struct handler *
rpc_start(struct exchange *x, const struct rpc_method *m, bool json)
{
	static const struct handler call = {.input = input_call,
	    .resume = resume_method,
	    .close = close_method,
	    .release = free_rpc,
	    .fail = rpc_fail,
	    .drain = drain_method,
	    .wants_parts = true};
	static const struct handler stream = {.input = input_stream,
	    .resume = resume_method,
	    .close = close_method,
	    .release = free_rpc,
	    .fail = rpc_fail,
	    .drain = drain_method,
	    .is_stream = true};
	struct rpc *r = exchange_state(x);

	*r = (struct rpc){.method = m, .is_json = json};
	mp_buf_init(&r->text);
	mp_buf_init(&r->answer);
	mp_buf_init(&r->after);
	x->state = r;
	deadline_init(x);
	x->is_endless = m->outlives_input;
	x->gateway->calls.started[m - x->gateway->calls.methods]++;
	require_leader_start(x);
	return m->is_stream && !m->begins_as_unary ? &stream : &call;
}
