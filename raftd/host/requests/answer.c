/*
 * answer.c - the queues of requests, and the answers to requests.
 */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftd/host/requests/request_trace.h"
#include "raftd/host/requests/requests.h"

/* ---- queues ------------------------------------------------------------ */

static bool
may_move(enum request_state from, enum request_state to)
{
	static const uint16_t allowed[REQUEST_STATE_COUNT] = {
	    [REQUEST_FREE] = 1 << REQUEST_WAITING | 1 << REQUEST_READY |
			     1 << REQUEST_WATCHING | 1 << REQUEST_AWAITING |
			     1 << REQUEST_HELD,
	    [REQUEST_HELD] = 1 << REQUEST_WAITING,
	    [REQUEST_WAITING] = 1 << REQUEST_PENDING | 1 << REQUEST_FORWARDED |
				1 << REQUEST_READING | 1 << REQUEST_READY |
				1 << REQUEST_CHANGING | 1 << REQUEST_PARKED,
	    [REQUEST_PARKED] = 1 << REQUEST_WAITING,
	    [REQUEST_CHANGING] = 1 << REQUEST_WAITING,
	    [REQUEST_PENDING] = 1 << REQUEST_WAITING,
	    [REQUEST_FORWARDED] = 1 << REQUEST_WAITING,
	    [REQUEST_READING] = 1 << REQUEST_READY | 1 << REQUEST_WAITING,
	    [REQUEST_READY] = 1 << REQUEST_WAITING | 1 << REQUEST_WATCHING,
	    [REQUEST_WATCHING] = 1 << REQUEST_READY,
	};

	return (allowed[from] >> to & 1) != 0;
}

static void
count_bytes(struct host *h, struct request *r, bool counted)
{
	if (r->kind != REQUEST_COMMAND || r->counted == counted)
		return;
	r->counted = counted;
	if (counted)
		h->requests.request_bytes += r->len;
	else
		h->requests.request_bytes -= r->len;
}

static void
remove_from_queue(struct host *h, struct request *r)
{
	if (r->state == REQUEST_FREE)
		return;
	TAILQ_REMOVE(&h->requests.queue[r->state], r, link);
	h->requests.queued[r->state]--;
	if (r->place != NULL)
		fair_remove(r->place);
}

/* Let another parked command have the work that this one was released for. */
static void
end_release(struct host *h, struct request *r)
{
	if (!r->is_released)
		return;
	r->is_released = false;
	TAILQ_REMOVE(&h->requests.released, r, released);
	h->requests.released_count--;
	h->requests.has_ended_release = true;
}

/*
 * Insert a request into PENDING, which is sorted by index.  A new request
 * nearly always goes to the end.
 */
static void
insert_pending(struct host *h, struct request *r)
{
	struct request_queue *q = &h->requests.queue[REQUEST_PENDING];
	struct request *at = TAILQ_LAST(q, request_queue);

	while (at != NULL && at->index > r->index)
		at = TAILQ_PREV(at, request_queue, link);
	if (at != NULL)
		TAILQ_INSERT_AFTER(q, at, r, link);
	else
		TAILQ_INSERT_HEAD(q, r, link);
}

void
request_move(struct host *h, struct request *r, enum request_state to)
{
	assert(may_move(r->state, to));
	remove_from_queue(h, r);
	if (to == REQUEST_WAITING)
		r->work_ns = r->gathered_ns = 0;
	if (to == REQUEST_FORWARDED)
		end_release(h, r);
	r->state = to;
	h->requests.queued[to]++;
	count_bytes(h, r, to == REQUEST_WAITING || to == REQUEST_FORWARDED);
	if (to == REQUEST_PENDING)
		insert_pending(h, r);
	else
		TAILQ_INSERT_TAIL(&h->requests.queue[to], r, link);
}

/* ---- answers ----------------------------------------------------------- */

struct mp_buf *
answer_begin(struct host *h)
{
	mp_buf_reset(&h->requests.reply);
	return &h->requests.reply;
}

static void
end_request(struct host *h, struct request *r, bool has_outcome)
{
	if (h->requests.added != NULL && h->env.client_has_added != NULL)
		h->env.client_has_added(
		    h->env.ctx, r->client, h->requests.added);
	if (r->is_in_window)
		window_end_write(&h->requests.window, r,
		    has_outcome && r->state != REQUEST_WAITING,
		    (struct window_clock){
			h->requests.done_ns, h->state.applied_bytes});
	count_bytes(h, r, false);
	remove_from_queue(h, r);
	/* A change of members continues even if no client waits for it. */
	if (h->group.change.request == r)
		h->group.change.request = NULL;
	if (h->group.transfer.request == r)
		h->group.transfer.request = NULL;
	polls_remove(h->requests.polls, r);
	end_release(h, r);
	request_free(&h->requests.pool, r);
}

static void
send_to_peer(struct host *h, const struct request *r, enum wire_status status,
    const char *text, struct mp_span result, const struct request_times *spent)
{
	struct answer a = {.group = h->group_id,
	    .nonce = r->peer_nonce,
	    .id = r->msgid,
	    .status = status,
	    .text = mp_span(text, strlen(text)),
	    .result = result};
	struct mp_buf encoded;

	if (spent != NULL && spent->is_slow)
		explain_log(h, spent, "");
	a.has_added = h->requests.added != NULL;
	if (a.has_added)
		a.added = *h->requests.added;
	mp_buf_init(&encoded);
	if (spent != NULL && r->explains)
		request_times_put(&encoded, spent);
	if (!encoded.failed)
		a.spent = mp_span(encoded.data, encoded.len);
	mp_buf_reset(&h->wire);
	answer_put(&h->wire, &a);
	mp_buf_release(&encoded);
	host_send_wire(h, r->peer);
}

static enum request_class
get_request_class(const struct request *r)
{
	/* The duration of a command that waits for work is not a latency. */
	return r->kind == REQUEST_COMMAND && r->wait_ms == 0 ? CLASS_WRITE
	       : r->kind == REQUEST_QUERY || r->kind == REQUEST_STALE
		   ? CLASS_READ
		   : CLASS_OTHER;
}

void
host_set_client_output(struct host *h, uint64_t max)
{
	uint64_t readable = max - WIRE_OVERHEAD_MAX;

	assert(max > WIRE_OVERHEAD_MAX);
	h->opt.client_output_max = max;
	/* Appends must not make a value too long for a response.  The settings
	 * ensure that a value of value_len_max bytes fits. */
	if (h->opt.append_len_max != 0)
		h->opt.append_len_max = readable < WIRE_VALUE_LEN_MAX
					    ? readable
					    : WIRE_VALUE_LEN_MAX;
}

/*
 * Return true if the result exceeds the output limit of a client connection.
 * The result of a write is always sent, because an error would make the client
 * assume that nothing was written.  A transaction has limits of its own, which
 * are the same whether it writes or not.
 */
static bool
is_too_long(const struct host *h, const struct request *r,
    enum request_class kind, size_t len)
{
	uint64_t max = h->opt.client_output_max;

	return max != 0 && r->client != 0 && !r->is_notify &&
	       !h->requests.reply.failed &&
	       (kind == CLASS_READ || r->kind == REQUEST_WATCH) &&
	       len + REPLY_HEAD_LEN_MAX > max &&
	       !mp_span_eq(r->method, "txn.read");
}

bool
answer_fits(const struct host *h, const struct request *r)
{
	const struct mp_buf *b = &h->requests.reply;

	return r->is_foreign || b->failed ||
	       reply_fits(mp_span(b->data, b->len));
}

void
answer_ok_with(
    struct host *h, struct request *r, const struct piece *rest, unsigned count)
{
	size_t len = h->requests.reply.len;
	enum request_class kind = get_request_class(r);
	struct host_reply reply = {.type = REPLY_RESULT,
	    .msgid = r->msgid,
	    .value = {NULL, h->requests.reply.data, h->requests.reply.len},
	    .rest = rest,
	    .rest_count = count};
	struct request_times spent;

	for (unsigned i = 0; i < count; i++) {
		len += rest[i].len;
		if (r->client == 0) /* the answer to a peer is one piece */
			mp_put_raw(&h->requests.reply, rest[i].p, rest[i].len);
	}
	if (r->change != NULL) {
		h->env.change_end(r->change, WIRE_OK, r->params,
		    mp_span(h->requests.reply.data, h->requests.reply.len));
		r->change = NULL;
	}
	if (is_too_long(h, r, kind, len)) {
		answer_error(h, r, WIRE_TOO_LARGE,
		    "the answer is too long: %zu bytes, the limit is %llu "
		    "(setting client-output)",
		    len, (unsigned long long)h->opt.client_output_max);
		return;
	}
	/* For a write, TOO_LARGE would mean that nothing was written.  Only
	 * scans answer in pieces, and they keep the limits themselves. */
	if (count == 0 && !answer_fits(h, r)) {
		answer_error(h, r,
		    r->kind == REQUEST_COMMAND ? WIRE_UNKNOWN : WIRE_TOO_LARGE,
		    "the answer is too large: a message can have at most %d "
		    "objects and %zu bytes",
		    MP_OBJECTS_MAX, WIRE_ANSWER_LEN_MAX);
		return;
	}
	if (request_is_traced(r))
		trace_end(h, r, WIRE_OK);
	if (h->requests.reply.failed)
		host_fail(h, 71, "out of memory");
	else if (r->client == 0)
		send_to_peer(h, r, WIRE_OK, "",
		    mp_span(h->requests.reply.data, h->requests.reply.len),
		    explain_answer(h, r, kind, &spent));
	else if (r->client == HOST_OWN_CLIENT)
		h->requests.own.is_open &= r->is_notify;
	else if (!r->is_notify) {
		h->counters.answered[kind][WIRE_OK]++;
		reply.spent = explain_answer(h, r, kind, &spent);
		h->env.client_send(h->env.ctx, r->client, &reply);
	}
	if (r->grant != NULL)
		shares_end_grant(h, r->grant,
		    mp_span(h->requests.reply.data, h->requests.reply.len));
	end_request(h, r, true);
}

void
answer_ok(struct host *h, struct request *r)
{
	answer_ok_with(h, r, NULL, 0);
}

void
answer_send_error(
    struct host *h, const struct request *r, const struct wire_error *err)
{
	struct wire_error e = *err;
	enum request_class kind = get_request_class(r);
	struct peer *leader = host_peer(h, h->st.leader);
	struct host_reply reply = {.type = REPLY_ERROR,
	    .msgid = r->msgid,
	    .error = &e,
	    .method = r->method,
	    .errors_as_map = r->as_map};
	struct request_times spent;

	if (request_is_traced(r))
		trace_end(h, r, e.status);
	if (r->client == 0) {
		const char *id = wire_reason_id(e.reason);

		send_to_peer(h, r, e.status, e.message, mp_span(id, strlen(id)),
		    explain_answer(h, r, kind, &spent));
		return;
	}
	if (r->is_notify)
		return;
	if (r->client == HOST_OWN_CLIENT) {
		h->requests.own.is_open = false;
		h->requests.own.error = e;
		return;
	}
	h->counters.answered[kind][e.status]++;
	reply.spent = explain_answer(h, r, kind, &spent);
	if (e.leader[0] == '\0' && leader != NULL)
		(void)snprintf(e.leader, sizeof(e.leader), "%.*s",
		    (int)sizeof(e.leader) - 1, leader->client);
	h->env.client_send(h->env.ctx, r->client, &reply);
}

void
answer_failed(struct host *h, struct request *r, const struct wire_error *err)
{
	struct wire_error e = *err;

	/* This attempt was not applied, but an earlier attempt may have been
	 * applied. */
	if (r->maybe_applied &&
	    (wire_status_info(e.status)->retry || e.status == WIRE_SESSION))
		e.status = WIRE_UNKNOWN;
	if (r->change != NULL)
		h->env.change_end(r->change, e.status, (struct mp_span){},
		    (struct mp_span){});
	answer_send_error(h, r, &e);
	if (r->grant != NULL)
		shares_end_grant(h, r->grant, mp_span("", 0));
	end_request(h, r,
	    e.status != WIRE_UNKNOWN && !wire_status_info(e.status)->retry);
}

void
answer_error(struct host *h, struct request *r, enum wire_status status,
    const char *fmt, ...)
{
	struct wire_error err = {.status = status};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(err.message, sizeof(err.message), fmt, ap);
	va_end(ap);
	answer_failed(h, r, &err);
}

uint32_t
host_count_polls(const struct host *h)
{
	return h->requests.queued[REQUEST_WATCHING] +
	       h->requests.queued[REQUEST_AWAITING] +
	       h->requests.queued[REQUEST_PARKED];
}
