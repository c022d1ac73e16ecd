/*
 * auth_call.c - call raftd for a client, with a guard.
 */
#include "raftd/gateway/auth/auth_call.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/auth/auth_log.h"
#include "raftd/gateway/auth/lease_ranges.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/slow_down.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

/*
 * Longest wait for a new table.  No new table arrives if this server lags
 * behind the gateway's copy, or if a read began before the change.
 */
#define PAUSE_MS 20
/* Limit for the surveys that a call repeats because a lease got new keys. */
#define SURVEYS_MAX 16
/*
 * Maximum size of the fields that a call to raftd has in addition to its
 * parameters: request number, methods, session, and a guard without ranges.
 */
#define CALL_HEAD_MAX 192

struct auth_call {
	struct exchange *x;
	struct upstream *upstream;
	struct auth_call_options opt;
	/* [method, params, guard]; the guard begins at guard_at */
	struct mp_buf message;
	size_t guard_at;
	uint64_t deadline_ns;
	uint64_t table_rev; /* of the last attempt or survey */
	bool has_ranges;    /* the last attempt had ranges for leases */
	bool is_refused;    /* raftd has refused the guard */
	struct lease_survey *survey;
	unsigned surveys;
	struct timer *pause;
	bool is_paused; /* the call is in auth_state.paused, not in .calls */
	TAILQ_ENTRY(auth_call) link;
};

static void on_reply(const struct client_reply *, void *ctx);
static void continue_call(void *ctx);

/* ---- the end of a call --------------------------------------------------- */

static struct auth_calls *
list_of(const struct auth_call *c)
{
	struct auth_state *s = &c->x->gateway->auth;

	return c->is_paused ? &s->paused : &s->calls;
}

static void
free_call(struct auth_call *c)
{
	TAILQ_REMOVE(list_of(c), c, link);
	timer_free(c->pause);
	lease_survey_free(c->survey);
	mp_buf_release(&c->message);
	upstream_release(c->upstream);
	exchange_unref(c->x);
	free(c);
}

static void
end_call(struct auth_call *c, const struct client_reply *r)
{
	c->opt.cb(r, c->opt.ctx);
	free_call(c);
}

static void
fail_call(struct auth_call *c, enum wire_status status, const char *message)
{
	struct wire_error e = {.status = status};

	(void)snprintf(e.message, sizeof(e.message), "%s", message);
	/* This status arises here only after raftd has refused the guard. */
	if (status == WIRE_CONDITION)
		e.reason = WIRE_REASON_GUARD;
	end_call(c, &(struct client_reply){.status = status, .error = &e});
}

static void
end_all(struct auth_calls *list)
{
	struct auth_call *c, *next;

	for (c = TAILQ_FIRST(list); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		fail_call(c, WIRE_STOPPING, "the gateway is stopping");
	}
}

/* No callback begins another call, because all clients are disconnected. */
void
auth_end_calls(struct auth_state *s)
{
	end_all(&s->calls);
	end_all(&s->paused);
}

/* ---- attempts ------------------------------------------------------------ */

static uint32_t
remaining_ms(const struct auth_call *c)
{
	uint64_t now = process_now(&c->x->gateway->process);

	return now < c->deadline_ns
		   ? (uint32_t)((c->deadline_ns - now) / TIMER_MS)
		   : 0;
}

/*
 * Append the guard.  Return false if the keys of the leases must be read first.
 */
static bool
put_guard(struct auth_call *c)
{
	const struct exchange *x = c->x;

	c->table_rev = x->auth.table_rev;
	c->has_ranges = auth_limits_leases(x);
	c->message.len = c->guard_at;
	mp_put_map(&c->message, 1 + c->has_ranges);
	mp_put_kv_u64(&c->message, "auth", c->table_rev);
	if (!c->has_ranges)
		return true;
	mp_put_str(&c->message, "leases");
	mp_put_array(&c->message, 1);
	return lease_put_ranges(&c->message, x, c->survey);
}

static bool
send_message(struct auth_call *c, uint32_t timeout_ms)
{
	const struct upstream_call call = {
	    .method = c->x->auth.is_public ? c->opt.method : GUARD_METHOD,
	    .params = mp_span(c->message.data, c->message.len),
	    .flags = c->opt.flags,
	    .timeout_ms = timeout_ms,
	    .cb = on_reply,
	    .ctx = c,
	    .trace = &c->x->trace,
	    .wait_ms = c->opt.wait_ms,
	    .handle = c->opt.may_abandon ? &c->x->open_call : NULL};

	return !c->message.failed && caller_send(c->opt.caller, &call) == 0;
}

static void
set_paused(struct auth_call *c, bool is_paused)
{
	TAILQ_REMOVE(list_of(c), c, link);
	c->is_paused = is_paused;
	TAILQ_INSERT_TAIL(list_of(c), c, link);
}

/* Continue a call after a delay.  Return false if out of memory. */
static bool
pause_call(struct auth_call *c, unsigned ms)
{
	if (c->pause == NULL)
		c->pause = timer_new(&c->x->gateway->process, continue_call, c);
	set_paused(c, true);
	return c->pause != NULL && timer_start(c->pause, ms * TIMER_MS);
}

/* Read the table, and continue when it has changed. */
static void
await_table(struct auth_call *c)
{
	struct gateway *g = c->x->gateway;
	bool has_changed = c->table_rev != g->auth.table_rev;

	if (!has_changed)
		auth_refresh(g);
	if (!pause_call(c, has_changed ? 0 : PAUSE_MS))
		fail_call(c, WIRE_BUSY, "out of memory");
}

void
auth_wake_calls(struct auth_state *s)
{
	struct auth_call *c;

	TAILQ_FOREACH (c, &s->paused, link)
		timer_fire(c->pause);
}

static void
forget_survey(struct auth_call *c)
{
	lease_survey_free(c->survey);
	c->survey = NULL;
}

static void
on_survey(const struct client_reply *r, void *ctx)
{
	struct auth_call *c = ctx;

	if (r->status == WIRE_OK)
		continue_call(c);
	else
		on_reply(r, c);
}

static void
make_attempt(struct auth_call *c)
{
	if (c->table_rev != c->x->auth.table_rev)
		forget_survey(c);
	if (c->x->auth.is_public || put_guard(c)) {
		if (!send_message(c, remaining_ms(c)))
			fail_call(c, WIRE_BUSY, "out of memory");
	} else if (c->survey != NULL) {
		fail_call(c, WIRE_DENIED,
		    "the keys of the leases are in too many ranges");
	} else {
		c->survey = lease_survey_start(
		    c->x, c->opt.lease, remaining_ms(c), on_survey, c);
		if (c->survey == NULL)
			fail_call(c, WIRE_BUSY, "out of memory");
	}
}

static void
continue_call(void *ctx)
{
	struct auth_call *c = ctx;
	struct exchange *x = c->x;

	if (c->pause != NULL)
		timer_stop(c->pause);
	set_paused(c, false);
	if (x->conn == NULL || x->out_ended)
		fail_call(c, WIRE_NOT_APPLIED, "the request has ended");
	else if (c->is_refused && c->opt.is_single)
		fail_call(c, WIRE_CONDITION, "the users have changed");
	else if (remaining_ms(c) == 0)
		fail_call(c, WIRE_BUSY, "the users change too often");
	else if (auth_check_again(x))
		make_attempt(c);
	else if (x->out_ended)
		fail_call(c, WIRE_DENIED, "the user has lost its permission");
	else {
		forget_survey(c);
		c->table_rev = x->gateway->auth.table_rev;
		await_table(c);
	}
}

bool
auth_is_outdated(const struct client_reply *r)
{
	return r->status == WIRE_CONDITION &&
	       r->error->reason == WIRE_REASON_GUARD;
}

static void
on_reply(const struct client_reply *r, void *ctx)
{
	struct auth_call *c = ctx;
	const struct auth_state *s = &c->x->gateway->auth;
	bool is_denied =
	    r->status == WIRE_DENIED && c->has_ranges && !c->opt.is_single;

	if (c->opt.may_abandon)
		c->x->open_call = NULL;
	if (auth_is_outdated(r)) {
		c->is_refused = true;
		forget_survey(c);
		await_table(c);
	} else if (is_denied && r->is_answered && c->survey != NULL &&
		   c->surveys < SURVEYS_MAX) {
		c->surveys++;
		forget_survey(c);
		continue_call(c);
	} else {
		if (is_denied && c->x->auth.table_rev == s->table_rev)
			auth_log_refusal(
			    c->x, c->x->auth.user, r->error->message);
		end_call(c, r);
	}
}

/* Turn the parameters into the first two elements of a guarded request. */
static void
wrap_params(struct mp_buf *b, const char *method)
{
	size_t len = b->len, head_len;
	uint8_t head[CALL_HEAD_MAX];

	mp_put_array(b, 3);
	mp_put_str(b, method);
	if (b->failed)
		return;
	head_len = b->len - len;
	assert(head_len <= sizeof(head));
	memcpy(head, b->data + len, head_len);
	memmove(b->data + head_len, b->data, len);
	memcpy(b->data, head, head_len);
}

bool
auth_begin_call(struct exchange *x, const struct auth_call_options *opt,
    struct mp_buf *params)
{
	struct gateway *g = x->gateway;
	struct auth_call *c = malloc(sizeof(*c));

	assert(x->auth.is_public || x->auth.guard != NULL);
	if (!x->auth.is_public)
		wrap_params(params, opt->method);
	if (c == NULL || params->failed) {
		mp_buf_release(params);
		free(c);
		return false;
	}
	*c = (struct auth_call){.x = x,
	    .upstream = x->upstream,
	    .opt = *opt,
	    .message = *params,
	    .guard_at = params->len,
	    .deadline_ns =
		process_now(&g->process) + opt->timeout_ms * TIMER_MS};
	mp_buf_init(params);
	if (opt->caller == NULL)
		c->opt.caller = &c->upstream->lane[0];
	c->upstream->refs++;
	exchange_ref(x);
	TAILQ_INSERT_TAIL(list_of(c), c, link);
	/* Unusual cases continue in a timer, because they can end the call. */
	if (x->auth.is_public || (auth_is_checked(x) && put_guard(c))
		? send_message(c, opt->timeout_ms)
		: pause_call(c, 0))
		return true;
	free_call(c);
	return false;
}

/* ---- the next call of a request ------------------------------------------ */

static void
on_next_reply(const struct client_reply *r, void *ctx)
{
	struct exchange *x = ctx;
	exchange_reply_cb *cb = x->reply;

	x->reply = NULL;
	exchange_count(x, USAGE_CALLS, -(int64_t)x->call_len);
	if (x->conn != NULL && !x->out_ended) {
		if (auth_is_outdated(r))
			x->auth.restart(x);
		else if (r->status == WIRE_OK || x->handles_errors)
			cb(x, r);
		else
			exchange_fail(x, r->error);
	}
	exchange_resume(x);
}

/*
 * Refuse a message that is too long for raftd.  Otherwise raftd would close the
 * connection, which also carries the calls of other clients.
 */
static bool
check_call_len(struct exchange *x, size_t len)
{
	size_t max = x->gateway->process.value_len_max;

	if (x->gateway->request_max > max)
		max = x->gateway->request_max;
	max += WIRE_OVERHEAD_MAX;
	/* A request without leases can get ranges only by a new check. */
	if (x->gateway->auth.table.is_enabled)
		len += GUARD_SET_LEN_MAX;
	if (len + CALL_HEAD_MAX <= max)
		return true;
	exchange_refuse(x, WIRE_TOO_LARGE,
	    "request too long: limit %zu bytes "
	    "(setting value-max or gateway-request-max)",
	    max);
	return false;
}

static void
begin_next_call(struct exchange *x, struct auth_call_options opt,
    struct mp_buf *params, exchange_reply_cb *cb)
{
	size_t len = params->len;

	if (x->conn == NULL || !check_call_len(x, len) ||
	    !exchange_check_limits(x)) {
		mp_buf_release(params);
		return;
	}
	opt.cb = on_next_reply;
	opt.ctx = x;
	/* A long poll has no work for raftd, and must not pause its client. */
	len = opt.is_single ? 0 : len + GATEWAY_CALL_OVERHEAD;
	if (opt.caller == NULL)
		opt.caller = upstream_lane(
		    x->upstream, upstream_choose_lane(&x->gateway->process,
				     x->conn->usage.bytes[USAGE_CALLS] + len));
	if (!auth_begin_call(x, &opt, params)) {
		exchange_refuse(x, WIRE_BUSY, "out of memory");
		return;
	}
	exchange_ref(x);
	x->reply = cb;
	x->call_len = len;
	exchange_count(x, USAGE_CALLS, (int64_t)len);
	slow_down_note_call(x);
}

void
auth_call(struct exchange *x, const char *method, struct mp_buf *params,
    unsigned flags, uint32_t timeout_ms, exchange_reply_cb *cb)
{
	const struct auth_call_options opt = {.method = method,
	    .flags = flags,
	    .timeout_ms = timeout_ms,
	    .wait_ms = flags & CLIENT_ONCE ? 0 : x->wait_ms,
	    .may_abandon = true};

	begin_next_call(x, opt, params, cb);
}

void
auth_probe(struct exchange *x, const char *method, struct mp_buf *params,
    uint32_t timeout_ms, exchange_reply_cb *cb)
{
	struct upstream *self = x->gateway->self;
	const struct auth_call_options opt = {.method = method,
	    .flags = CLIENT_READ,
	    .timeout_ms = timeout_ms,
	    .caller = self != NULL ? &self->lane[0] : NULL};

	assert(x->auth.is_public);
	/* A client without any right must not fill the trace file. */
	x->trace = (struct trace_context){.parent = 0};
	begin_next_call(x, opt, params, cb);
}

void
auth_poll(struct exchange *x, struct mp_buf *params, uint32_t timeout_ms,
    exchange_reply_cb *cb, void (*restart)(struct exchange *))
{
	const struct auth_call_options opt = {.method = "watch.next",
	    .flags = CLIENT_READ,
	    .timeout_ms = timeout_ms,
	    .is_single = true};

	x->auth.restart = restart;
	begin_next_call(x, opt, params, cb);
}
