/*
 * client_session.c - sessions, which make writes safe to retry.
 *
 * A session has a unique name and a start time.  The start time is the
 * cluster's replicated time, taken from the response to the `hello` request.
 * Each call in a session gets a sequence number when it is first sent, and
 * keeps that number for all retries.  If the servers have forgotten the
 * session, or may soon do so, the client increments its epoch counter and
 * begins a new session.  The epoch is part of the session's name.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"
#include "raftctl/lib/wire/guard.h"

#define OPTIONS 4 /* session, seq, ack, since */
/*
 * Maximum span of sequence numbers from the oldest pending call to the newest.
 * The servers remember this many outcomes per session, see raftrpc(5).  With a
 * larger span, they would forget the outcome of the oldest call.
 */
#define OPEN_MAX 1024
/*
 * Half of the time for which the servers keep an unused session.  They refuse a
 * write in an expired one.  If that write is a retry, its outcome is unknown.
 */
#define IDLE_NS_MAX (30 * 60 * UINT64_C(1000000000))

void
session_init(struct client *cl)
{
	uint64_t random = mono_ns() ^ (uintptr_t)cl;

	(void)getrandom(&random, sizeof(random), GRND_NONBLOCK);
	(void)snprintf(cl->session_base, sizeof(cl->session_base), "%016llx",
	    (unsigned long long)random);
	TAILQ_INIT(&cl->session_calls);
}

void
session_hello(struct client *cl, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;

	if (cl->session_state == SESSION_READY)
		return;
	cl->session_state = mp_read_mapping(&c, &m) == 0 &&
				    mp_get_u64(&m, "time", &cl->since) == 0
				? SESSION_READY
				: SESSION_NONE;
	cl->session_used_ns = boot_ns();
	client_schedule(cl);
}

/* Ask for the start time of the next session. */
static void
begin_next_session(struct client *cl)
{
	struct conn *c = &cl->conns[cl->current];

	cl->epoch++;
	cl->last_seq = 0;
	cl->session_state = SESSION_WANTED;
	/* A new connection already waits for a greeting. */
	if (c->state == CONN_OPEN && c->has_responded)
		conn_send_hello(c);
}

bool
session_assign_number(struct client *cl, struct call *call)
{
	uint64_t now_ns;

	if ((call->flags & CLIENT_SESSION) == 0 || call->seq != 0 ||
	    cl->session_state == SESSION_NONE)
		return true;
	now_ns = boot_ns();
	if (cl->session_state == SESSION_READY &&
	    TAILQ_EMPTY(&cl->session_calls) &&
	    now_ns - cl->session_used_ns > IDLE_NS_MAX)
		begin_next_session(cl);
	if (cl->session_state == SESSION_WANTED)
		return false;
	cl->session_used_ns = now_ns;
	call->seq = ++cl->last_seq;
	call->epoch = cl->epoch;
	call->since = cl->since;
	TAILQ_INSERT_TAIL(&cl->session_calls, call, session_link);
	return true;
}

uint64_t
session_free_slots(const struct client *cl)
{
	const struct call *c;
	uint64_t used = 0;

	TAILQ_FOREACH (c, &cl->session_calls, session_link)
		if (c->epoch == cl->epoch) {
			used = cl->last_seq - c->seq + 1;
			break;
		}
	return used < OPEN_MAX ? OPEN_MAX - used : 0;
}

void
session_remove_call(struct call *call)
{
	struct client *cl = call->client;

	if (call->seq == 0)
		return;
	TAILQ_REMOVE(&cl->session_calls, call, session_link);
	call->seq = 0;
	if (!TAILQ_EMPTY(&cl->held))
		client_schedule(cl);
}

void
session_restart(struct client *cl, struct call *call)
{
	if (call->epoch == cl->epoch)
		begin_next_session(cl);
	session_remove_call(call);
}

void
client_order_calls(struct call *first, struct call *second)
{
	first->later = second;
	second->earlier = first;
	second->is_conditional = true;
}

void
session_leave_order(struct call *call, bool has_succeeded)
{
	if (call->earlier != NULL)
		call->earlier->later = NULL;
	if (call->later != NULL) {
		call->later->earlier = NULL;
		call->later->is_conditional = !has_succeeded;
	}
}

/*
 * Return the number of the write that must have succeeded.  If that write has
 * no number in this session, return the call's own one, which cannot have.
 */
static uint64_t
required_seq(const struct call *call)
{
	const struct call *e = call->earlier;

	return e != NULL && e->seq != 0 && e->epoch == call->epoch ? e->seq
								   : call->seq;
}

static uint64_t
lowest_open_seq(const struct call *call)
{
	const struct call *c;

	TAILQ_FOREACH (c, &call->client->session_calls, session_link)
		if (c->epoch == call->epoch)
			return c->seq;
	return call->seq;
}

/* Return the name of a session.  Cache the text, because it rarely changes. */
static const char *
session_name_text(struct client *cl, uint32_t epoch)
{
	if (cl->session_name[0] == '\0' || cl->named_epoch != epoch)
		(void)snprintf(cl->session_name, sizeof(cl->session_name),
		    "%s.%u", cl->session_base, epoch);
	cl->named_epoch = epoch;
	return cl->session_name;
}

static void
put_session_options(struct mp_buf *b, const struct call *call)
{
	mp_put_kv_str(
	    b, "session", session_name_text(call->client, call->epoch));
	mp_put_kv_u64(b, "seq", call->seq);
	mp_put_kv_u64(b, "ack", lowest_open_seq(call));
	mp_put_kv_u64(b, "since", call->since);
	if (call->is_conditional)
		mp_put_kv_u64(b, "if_seq", required_seq(call));
}

void
client_put_request_id(struct mp_buf *b, const char *id)
{
	char session[CLIENT_REQUEST_ID_MAX + 4];

	(void)snprintf(session, sizeof(session), "id:%s", id);
	mp_put_kv_str(b, "session", session);
	mp_put_kv_u64(b, "seq", 1);
}

/* Move from a call's method to its options, which are its last parameter. */
static void
find_options(struct mp_cur *c)
{
	struct mp_span method = {NULL, 0};
	uint32_t params = 0;
	int r;

	(void)mp_read_bytes(c, &method);
	r = mp_read_array(c, &params);
	if (r == 0 && mp_span_eq(method, GUARD_METHOD) && mp_skip(c) == 0)
		r = mp_read_array(c, &params);
	assert(r == 0 && params > 0);
	while (params-- > 1 && mp_skip(c) == 0)
		;
}

void
session_put_call(struct mp_buf *b, struct call *call)
{
	struct mp_cur c = mp_cur(call->data, call->len), end;
	uint32_t pairs = 0;
	int r;

	find_options(&c);
	mp_put_raw(b, call->data, (size_t)(c.p - call->data));
	end = c;
	(void)mp_skip(&end);
	r = mp_read_map(&c, &pairs);
	assert(r == 0);
	mp_put_map(b, pairs + OPTIONS + call->is_conditional);
	mp_put_raw(b, c.p, (size_t)(end.p - c.p));
	put_session_options(b, call);
	mp_put_raw(b, end.p, (size_t)(end.end - end.p)); /* the guard */
}

bool
call_is_repeatable(const struct call *call)
{
	return (call->flags & (CLIENT_READ | CLIENT_IDEMPOTENT)) != 0 ||
	       call->seq != 0;
}
