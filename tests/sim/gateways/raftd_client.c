/*
 * raftd_client.c - a model of the client library with one server.
 */
#include "tests/sim/gateways/raftd_client.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/kafka/cluster/own_keys.h"
#include "tests/sim/sim_server.h"

#define BACKOFF_MIN_NS (5 * SIM_MS)
#define BACKOFF_MAX_NS (250 * SIM_MS)
#define OVERTAKEN_NS (5 * SIM_MS)
#define LATE_OVERTAKEN (1u << 15) /* bit of the knob late_methods */
#define CANCEL_NS (250 * SIM_MS)  /* before the deadline; also for NO_WAIT */

struct raftd_call {
	TAILQ_ENTRY(raftd_call) entry;
	struct raftd_client *client;
	struct upstream_call args; /* points to the end of this struct */
	struct alarm alarm;
	uint64_t limit_ns, last_ns, sent_ns;
	uint32_t msgid; /* 0: no attempt is open */
	uint32_t attempts;
	enum wire_status last_status;
	bool maybe_applied, is_cancelled, is_answered;
	uint64_t session, since, seq; /* seq is 0 until it is first sent */
	uint8_t data[];
};

struct raftd_client {
	struct world *world;
	struct raftd_hello hello;
	const uint64_t *stalled_until;
	struct link_end *end; /* NULL: not connected */
	TAILQ_HEAD(, raftd_call) calls;
	size_t pending;
	uint32_t last_msgid;
	uint64_t session, since, last_seq; /* session 0: not begun yet */
	client_notify_cb *notify;
	void *notify_ctx;
};

/* ---- the end of a call --------------------------------------------------- */

static void
free_call(struct raftd_call *c)
{
	alarm_stop(&c->alarm);
	TAILQ_REMOVE(&c->client->calls, c, entry);
	c->client->pending--;
	free(c);
}

/* Return true if a call has this method and this first parameter. */
static bool
is_call_of(const struct upstream_call *a, const char *method, const char *first)
{
	struct mp_cur c = mp_cur_span(a->params);
	struct mp_span key;
	uint32_t count;

	return strcmp(a->method, method) == 0 &&
	       mp_read_array(&c, &count) == 0 && mp_read_bytes(&c, &key) == 0 &&
	       mp_span_eq(key, first);
}

/*
 * Return true for a call of stream.members.  Set the generation that it stores,
 * or 0 if it deletes the consumer group.
 */
static bool
read_generation(const struct upstream_call *a, uint64_t *generation)
{
	struct mp_cur c = mp_cur_span(a->params);
	struct mp_span group, record;
	struct mp_map m;
	uint32_t count;

	if (strcmp(a->method, "stream.members") != 0 ||
	    mp_read_array(&c, &count) < 0 || mp_read_bytes(&c, &group) < 0 ||
	    mp_read_bytes(&c, &record) < 0)
		return false;
	c = mp_cur_span(record);
	*generation = 0;
	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_opt_u64(&m, "generation", generation);
	return true;
}

static void
note_generation(struct world *w, const struct upstream_call *a)
{
	uint64_t generation;

	if (!read_generation(a, &generation))
		return;
	if (generation == 0)
		w->generations.emptied = w->generations.highest;
	else if (generation > w->generations.highest)
		w->generations.highest = generation;
}

/* Note the generations that may repeat because this call has failed. */
static void
note_failure(
    struct world *w, const struct upstream_call *a, enum wire_status status)
{
	uint64_t generation;

	if (is_call_of(a, "get", OWN_KEYS_GENERATION))
		w->generations.forgotten = w->generations.emptied;
	if (status != WIRE_NOSPACE || !read_generation(a, &generation) ||
	    generation == 0)
		return;
	w->generations.is_refused = grow_array(w->generations.is_refused,
	    &w->generations.refused_cap, generation, sizeof(bool));
	w->generations.is_refused[generation] = true;
	/* With KIP-848, one write can have any number of new epochs. */
	if (memmem(a->params.p, a->params.len, "owners", 6) != NULL)
		memset(w->generations.is_refused, true, generation);
}

static void
end_call(
    struct raftd_call *c, struct mp_span result, const struct wire_error *e)
{
	const struct upstream_call args = c->args;
	const struct client_reply reply = {
	    .status = e != NULL ? e->status : WIRE_OK,
	    .result = result,
	    .error = e,
	    .attempts = c->attempts,
	    .sent_ns = c->sent_ns,
	    .is_answered = c->is_answered};

	if (reply.status == WIRE_UNKNOWN)
		mark(MARK_WORLD_CALL_UNKNOWN);
	if (e != NULL)
		note_failure(c->client->world, &args, e->status);
	free_call(c);
	args.cb(&reply, args.ctx);
}

static bool
is_read(const struct raftd_call *c)
{
	return (c->args.flags & CLIENT_READ) != 0;
}

static bool
is_repeatable(const struct raftd_call *c)
{
	return (c->args.flags & (CLIENT_READ | CLIENT_IDEMPOTENT)) != 0 ||
	       c->seq != 0;
}

static void
give_up(struct raftd_call *c)
{
	struct wire_error e = {.status = c->last_status, .message = "gave up"};

	if (c->maybe_applied || (c->msgid != 0 && !is_read(c)))
		e.status = WIRE_UNKNOWN;
	end_call(c, mp_span(NULL, 0), &e);
}

/* Plan the next attempt, or the end of the call. */
static void
retry_later(struct raftd_call *c, enum wire_status status)
{
	struct world *w = c->client->world;
	uint64_t ns = BACKOFF_MIN_NS << (c->attempts > 8 ? 8 : c->attempts);

	c->msgid = 0;
	c->last_status = status;
	if (status == WIRE_BUSY && !c->maybe_applied)
		c->seq = 0;
	if (ns > BACKOFF_MAX_NS || c->attempts == 0)
		ns = BACKOFF_MAX_NS;
	ns = w->now + ns / 2 + prng_below(&w->prng, ns / 2);
	if (c->args.flags & CLIENT_ONCE)
		c->limit_ns = w->now;
	alarm_set(
	    &c->alarm, ns < c->last_ns && ns < c->limit_ns ? ns : c->limit_ns);
}

/* ---- responses ----------------------------------------------------------- */

/* Return true for errors that say nothing about earlier attempts. */
static bool
is_about_attempt(enum wire_status status)
{
	return status == WIRE_DENIED || status == WIRE_TOO_LARGE ||
	       status == WIRE_METHOD || status == WIRE_PROTOCOL_ERROR ||
	       status == WIRE_BUG || status == WIRE_NOSPACE;
}

static void
handle_error(struct raftd_call *c, struct wire_error *e)
{
	bool again;

	if (e->status == WIRE_SESSION && c->seq != 0 && !c->maybe_applied) {
		if (c->session == c->client->session)
			c->client->session = 0;
		c->seq = 0;
		e->status = WIRE_NOT_APPLIED;
	} else if (e->status == WIRE_SESSION ||
		   (is_about_attempt(e->status) && c->maybe_applied)) {
		e->status = WIRE_UNKNOWN;
		c->args.flags |= CLIENT_ONCE;
	}
	again = wire_status_info(e->status)->retry && e->status != WIRE_NOSPACE;
	if (e->status == WIRE_UNKNOWN && is_repeatable(c)) {
		c->maybe_applied = !is_read(c);
		again = true;
	}
	if (!again || (c->args.flags & CLIENT_ONCE)) {
		end_call(c, mp_span(NULL, 0), e);
		return;
	}
	mark(MARK_WORLD_CALL_RETRIED);
	retry_later(
	    c, e->status == WIRE_UNKNOWN ? WIRE_UNREACHABLE : e->status);
}

static bool
on_frame(void *ctx, const uint8_t *data, size_t len)
{
	struct raftd_client *cl = ctx;
	struct raftd_call *c;
	struct wire_error e;
	struct frame f;

	if (frame_parse(data, len, &f) < 0)
		abort();
	if (f.type == FRAME_NOTIFY) {
		if (cl->notify != NULL)
			cl->notify(&f, cl->notify_ctx);
		return true;
	}
	TAILQ_FOREACH (c, &cl->calls, entry)
		if (c->msgid == f.msgid)
			break;
	if (c == NULL)
		return true; /* its deadline has passed */
	c->is_answered = true;
	if (mp_span_eq(f.error, "\xc0")) {
		end_call(c, f.result, NULL);
		return true;
	}
	wire_read_error(f.error, &e);
	world_log(cl->world, "n%u: %s in group %" PRIu32 ": %s: %s",
	    cl->hello.node + 1, c->args.method, cl->hello.group,
	    wire_status_info(e.status)->name, e.message);
	handle_error(c, &e);
	return true;
}

static void
on_disconnect(void *ctx)
{
	struct raftd_client *cl = ctx;
	struct raftd_call *c;

	link_close(cl->end);
	cl->end = NULL;
	if (cl->notify != NULL)
		cl->notify(NULL, cl->notify_ctx);
	TAILQ_FOREACH (c, &cl->calls, entry) {
		if (c->msgid == 0)
			continue;
		c->maybe_applied = !is_read(c);
		if (!is_repeatable(c))
			c->args.flags |= CLIENT_ONCE;
		retry_later(c, WIRE_UNREACHABLE);
	}
}

/* ---- requests ------------------------------------------------------------ */

static void
assign_sequence(struct raftd_call *c)
{
	struct raftd_client *cl = c->client;
	struct world *w = cl->world;

	if (cl->session == 0) {
		const struct server *s =
		    w->group[cl->hello.group]->server[cl->hello.node];

		cl->session = prng_next(&w->prng) | 1;
		cl->since = server_is_up(s) ? host_replicated_ms(s->host) : 0;
		cl->last_seq = 0;
	}
	c->session = cl->session;
	c->since = cl->since;
	c->seq = ++cl->last_seq;
}

/* Write the parameters, and add the session to the options at their end. */
static void
put_in_session(struct mp_buf *b, const struct raftd_call *c)
{
	struct mp_cur cur = mp_cur_span(c->args.params);
	const struct raftd_call *other;
	uint32_t params = 0, pairs = 0;
	uint64_t ack = c->seq;
	char name[24];

	TAILQ_FOREACH (other, &c->client->calls, entry)
		if (other->session == c->session && other->seq != 0 &&
		    other->seq < ack)
			ack = other->seq;
	if (strcmp(c->args.method, "guarded") == 0) {
		/* Use the options of the inner request. */
		(void)mp_read_array(&cur, &params);
		(void)mp_skip(&cur);
	}
	(void)mp_read_array(&cur, &params);
	while (params-- > 1)
		(void)mp_skip(&cur);
	mp_put_raw(b, c->args.params.p, (size_t)(cur.p - c->args.params.p));
	if (mp_read_map(&cur, &pairs) < 0)
		abort();
	mp_put_map(b, pairs + 4);
	snprintf(name, sizeof(name), "%016" PRIx64, c->session);
	mp_put_kv_str(b, "session", name);
	mp_put_kv_u64(b, "seq", c->seq);
	mp_put_kv_u64(b, "ack", ack);
	mp_put_kv_u64(b, "since", c->since);
	mp_put_raw(b, cur.p, (size_t)(cur.end - cur.p));
}

static void
put_request(struct mp_buf *b, const struct raftd_call *c)
{
	frame_put_request(b, c->msgid, c->args.method);
	if (c->seq != 0)
		put_in_session(b, c);
	else if (c->args.params.len > 0)
		mp_put_raw(b, c->args.params.p, c->args.params.len);
	else
		mp_put_array(b, 0);
}

/* Set the alarm of an open attempt: for the next cancel, or the deadline. */
static void
await_response(struct raftd_call *c)
{
	uint64_t at = c->is_cancelled ? c->limit_ns : c->last_ns;
	const uint64_t soon = c->client->world->now + CANCEL_NS;

	if ((c->args.flags & CLIENT_NO_WAIT) && soon < at)
		at = soon;
	alarm_set(&c->alarm, at);
}

static enum wire_status
connect_client(struct raftd_client *cl)
{
	static const struct link_handler handler = {on_frame, on_disconnect};
	enum wire_status why;
	struct link *l = raftd_service_connect(cl->world, &cl->hello, &why);

	if (l != NULL) {
		cl->end = &l->client;
		link_attach(cl->end, &handler, cl, cl->stalled_until);
	}
	return why;
}

/* Return true if the knob late_methods has the bit of this call. */
static bool
is_often_late(const struct raftd_call *c)
{
	static const char *const methods[] = {"stream.append", "stream.commit",
	    "stream.members", "stream.end", "stream.fence", "txn", "guarded",
	    "stream.create", "stream.delete", "stream.reset", "stream.trim",
	    "watch.progress"};

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++)
		if ((c->client->world->conf.late_methods >> i & 1) != 0 &&
		    strcmp(c->args.method, methods[i]) == 0)
			return true;
	return false;
}

static void
send_attempt(struct raftd_call *c)
{
	struct raftd_client *cl = c->client;
	enum wire_status why = cl->end != NULL ? WIRE_OK : connect_client(cl);
	struct mp_buf b;

	if (why != WIRE_OK) {
		if (!wire_status_info(why)->retry)
			c->args.flags |= CLIENT_ONCE;
		retry_later(c, why);
		return;
	}
	if ((c->args.flags & CLIENT_SESSION) && c->seq == 0)
		assign_sequence(c);
	c->msgid = ++cl->last_msgid;
	c->attempts++;
	c->sent_ns = cl->world->now;
	c->is_answered = false;
	c->is_cancelled = is_read(c);
	mp_buf_init(&b);
	put_request(&b, c);
	if (is_often_late(c))
		link_maybe_hold(cl->end, 0);
	link_send(cl->end, b.data, b.len);
	mp_buf_release(&b);
	await_response(c);
}

static void
send_cancel(struct raftd_call *c)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_notify(&b, "cancel");
	mp_put_array(&b, 1);
	mp_put_u64(&b, c->msgid);
	link_send(c->client->end, b.data, b.len);
	mp_buf_release(&b);
	c->is_cancelled = true;
	await_response(c);
}

static void
on_call_alarm(void *ctx)
{
	struct raftd_call *c = ctx;

	if (c->client->world->now >= c->limit_ns)
		give_up(c);
	else if (c->msgid == 0)
		send_attempt(c);
	else
		send_cancel(c);
}

/*
 * Return true if later calls shall overtake this write.  raftd reorders open
 * writes only around an election, which would make that too rare.
 */
static bool
is_overtaken(const struct raftd_call *c)
{
	struct world *w = c->client->world;

	return (w->conf.late_methods & LATE_OVERTAKEN) != 0 && !is_read(c) &&
	       prng_ppm(&w->prng, (uint32_t)w->conf.often_late_ppm);
}

/* Return true to refuse a coordinator's claim, as an overloaded raftd does. */
static bool
is_busy(const struct raftd_call *c)
{
	struct world *w = c->client->world;

	return w->conf.busy_claim_ppm != 0 &&
	       is_call_of(&c->args, "stream.fence", "") &&
	       prng_ppm(&w->prng, (uint32_t)w->conf.busy_claim_ppm);
}

void
raftd_client_call(struct raftd_client *cl, const struct upstream_call *a)
{
	const uint64_t ns = a->timeout_ms * SIM_MS;
	const size_t name_len = strlen(a->method) + 1;
	struct raftd_call *c =
	    nonnull(malloc(sizeof(*c) + name_len + a->params.len));

	if (a->lent.len > 0)
		abort(); /* no simulated client sends such a long batch */
	*c = (struct raftd_call){.client = cl,
	    .args = *a,
	    .limit_ns = cl->world->now + ns,
	    .last_status = WIRE_UNREACHABLE};
	c->args.method = memcpy(c->data, a->method, name_len);
	if (a->params.len > 0)
		c->args.params.p =
		    memcpy(c->data + name_len, a->params.p, a->params.len);
	c->last_ns = c->limit_ns;
	if (!is_read(c))
		c->last_ns -= ns / 4 < CANCEL_NS ? ns / 4 : CANCEL_NS;
	alarm_init(&c->alarm, cl->world, cl->stalled_until, on_call_alarm, c);
	TAILQ_INSERT_TAIL(&cl->calls, c, entry);
	cl->pending++;
	if (a->handle != NULL)
		*a->handle = c;
	note_generation(cl->world, a);
	if (is_busy(c))
		retry_later(c, WIRE_BUSY);
	else if (is_overtaken(c))
		alarm_set(
		    &c->alarm, cl->world->now +
				   prng_below(&cl->world->prng, OVERTAKEN_NS));
	else
		send_attempt(c);
}

void
raftd_client_abandon(void *handle, bool is_certain)
{
	struct raftd_call *c = handle;

	/* The model has no WIRE_WAITING, so the other calls continue. */
	if (!is_read(c) || !is_certain)
		return;
	if (c->msgid != 0)
		send_cancel(c);
	c->msgid = 0;
	c->last_status = WIRE_TIMEOUT;
	c->limit_ns = c->client->world->now;
	alarm_set(&c->alarm, c->limit_ns);
}

/* ---- clients ------------------------------------------------------------- */

struct raftd_client *
raftd_client_new(
    struct world *w, const struct raftd_hello *h, const uint64_t *stalled_until)
{
	struct raftd_client *cl = nonnull(calloc(1, sizeof(*cl)));

	cl->world = w;
	cl->hello = *h;
	cl->stalled_until = stalled_until;
	TAILQ_INIT(&cl->calls);
	return cl;
}

void
raftd_client_on_notify(struct raftd_client *cl, client_notify_cb *cb, void *ctx)
{
	cl->notify = cb;
	cl->notify_ctx = ctx;
}

void
raftd_client_free(struct raftd_client *cl)
{
	struct raftd_call *c, *next;

	for (c = TAILQ_FIRST(&cl->calls); c != NULL; c = next) {
		next = TAILQ_NEXT(c, entry);
		free_call(c);
	}
	if (cl->end != NULL)
		link_close(cl->end);
	free(cl);
}

size_t
raftd_client_pending(const struct raftd_client *cl)
{
	return cl->pending;
}
