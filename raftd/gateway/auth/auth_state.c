/*
 * auth_state.c - keep the gateway's copy of the table of users up to date.
 */
#include "raftd/gateway/auth/auth_state.h"

#include <stdlib.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define WATCH_MS 30000
/*
 * A script can change the table faster than another server can repeat a call.
 * The call then always loses, and a lease can expire.  Therefore a series of
 * changes pauses for QUIET_NS after each SERIES_NS.
 */
#define SERIES_NS (400 * TIMER_MS)
#define QUIET_NS (100 * TIMER_MS)

struct auth_waiter {
	struct exchange *x;
	void (*then)(struct exchange *);
	bool is_local;
	uint64_t valid_ns; /* the table must be valid until this time */
	struct timer timeout;
	TAILQ_ENTRY(auth_waiter) link;
};

struct auth_write {
	struct exchange *x;
	auth_written_cb *then;
	struct auth_table table;
	struct timer pause; /* delays the response */
};

static void read_table(struct gateway *, struct auth_reads *);

/* ---- waiting requests ---------------------------------------------------- */

static bool
is_valid_at(const struct auth_state *s, bool is_local, uint64_t ns)
{
	return s->leader.valid_ns >= ns ||
	       (is_local && s->local.valid_ns >= ns);
}

bool
auth_is_known(const struct auth_state *s, enum auth_age age)
{
	return age != AUTH_LATEST &&
	       is_valid_at(s, age == AUTH_LOCAL, process_now(s->process));
}

bool
auth_is_confirmed_since(const struct auth_state *s, uint64_t ns)
{
	return is_valid_at(s, false, ns + AUTH_CURRENT_NS);
}

static void
end_waiter(struct auth_waiters *list, struct auth_waiter *w)
{
	struct exchange *x = w->x;

	TAILQ_REMOVE(list, w, link);
	timer_stop(&w->timeout);
	if (exchange_end_wait(x))
		w->then(x);
	exchange_resume(x);
	free(w);
}

static void
timeout_cb(void *arg)
{
	struct auth_waiter *w = arg;

	exchange_refuse(w->x, WIRE_NO_LEADER,
	    "no leader has responded: the request was not applied");
	end_waiter(&w->x->gateway->auth.waiters, w);
}

static void
wake_waiters(struct auth_state *s)
{
	struct auth_waiters ready = TAILQ_HEAD_INITIALIZER(ready);
	struct auth_waiter *w, *next;

	for (w = TAILQ_FIRST(&s->waiters); w != NULL; w = next) {
		next = TAILQ_NEXT(w, link);
		if (!is_valid_at(s, w->is_local, w->valid_ns))
			continue;
		TAILQ_REMOVE(&s->waiters, w, link);
		TAILQ_INSERT_TAIL(&ready, w, link);
	}
	while ((w = TAILQ_FIRST(&ready)) != NULL)
		end_waiter(&ready, w);
}

void
auth_wait(struct exchange *x, enum auth_age age, uint32_t timeout_ms,
    void (*then)(struct exchange *))
{
	struct gateway *g = x->gateway;
	struct auth_waiter *w = malloc(sizeof(*w));

	if (w == NULL)
		exchange_refuse(x, WIRE_BUSY, "out of memory");
	if (w == NULL || !exchange_begin_wait(x)) {
		free(w);
		return;
	}
	*w = (struct auth_waiter){.x = x,
	    .then = then,
	    .is_local = age == AUTH_LOCAL,
	    .valid_ns = process_now(&g->process) +
			(age == AUTH_LATEST ? AUTH_CURRENT_NS : 0)};
	timer_init(&w->timeout, &g->process, timeout_cb, w);
	(void)timer_start(&w->timeout, timeout_ms * TIMER_MS);
	TAILQ_INSERT_TAIL(&g->auth.waiters, w, link);
	read_table(g, w->is_local ? &g->auth.local : &g->auth.leader);
}

/* ---- read the table ------------------------------------------------------ */

/* Replace the table.  Take ownership of *t. */
static void
set_table(struct auth_state *s, struct auth_table *t, uint64_t table_rev)
{
	struct auth_table before = s->table;

	s->table = *t;
	s->table_rev = table_rev;
	auth_review_streams(s, &before);
	auth_table_release(&before);
	auth_wake_calls(s);
}

/* Use the result of a read, unless it is outdated.  Return false on error. */
static bool
use_result(struct auth_state *s, const struct client_reply *r)
{
	struct auth_table t = {.count = 0};
	uint64_t store_rev, table_rev;
	struct mp_span value;

	if (r->status != WIRE_OK ||
	    !auth_read_result(r->result, &store_rev, &table_rev, &value))
		return false;
	if (store_rev < s->store_rev)
		return true;
	if (table_rev != s->table_rev) {
		if (table_rev != 0 && auth_table_read(&t, value) < 0)
			return false;
		set_table(s, &t, table_rev);
	}
	s->store_rev = store_rev;
	return true;
}

/* Call raftd as the server itself, and release the parameters. */
static bool
call_raftd(struct gateway *g, const char *method, struct mp_buf *b,
    uint32_t timeout_ms, client_cb *cb)
{
	struct auth_state *s = &g->auth;
	bool is_sent;

	if (s->self == NULL)
		s->self = upstream_get(&g->process, WIRE_SERVER, "", "1");
	is_sent = s->self != NULL && !b->failed &&
		  upstream_call(s->self, method, mp_span(b->data, b->len),
		      CLIENT_READ, timeout_ms, cb, g) == 0;
	mp_buf_release(b);
	return is_sent;
}

/* Begin the parameters of a call.  raftd requires the key as text. */
static void
begin_params(struct mp_buf *b, uint32_t count)
{
	mp_buf_init(b);
	mp_put_array(b, count);
	mp_put_str(b, REGISTRY_AUTH);
}

static void
on_table_change(const struct client_reply *r, void *ctx)
{
	struct gateway *g = ctx;

	g->auth.is_watching = false;
	if (r->status == WIRE_OK)
		read_table(g, &g->auth.local);
}

static void
watch_table(struct gateway *g)
{
	struct auth_state *s = &g->auth;
	struct mp_buf b;

	if (s->is_watching || s->table_rev == 0)
		return;
	begin_params(&b, 2);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "since", s->store_rev);
	mp_put_kv_u64(&b, "wait", WATCH_MS);
	mp_put_kv_u64(&b, "limit", 1);
	s->is_watching = call_raftd(g, "watch.next", &b,
	    WATCH_MS + GATEWAY_REQUEST_MS, on_table_change);
}

void
auth_server_joined(struct auth_state *s)
{
	uint64_t now = process_now(s->process);
	uint64_t first = s->started_ns + AUTH_START_NS;

	if (s->local_from_ns == UINT64_MAX)
		s->local_from_ns = now > first ? now : first;
}

/* Handle the end of a read.  After an error, the next tick reads again. */
static void
end_read(
    struct gateway *g, struct auth_reads *reads, const struct client_reply *r)
{
	struct auth_state *s = &g->auth;
	uint64_t began_ns = reads->began_ns;

	reads->began_ns = 0;
	if (!use_result(s, r))
		return;
	/* The copy never gets older than a table that the leader has sent. */
	if (reads == &s->leader)
		auth_server_joined(s);
	if (reads == &s->leader || began_ns >= s->local_from_ns)
		reads->valid_ns = began_ns + AUTH_CURRENT_NS;
	watch_table(g);
	wake_waiters(s);
	if (!TAILQ_EMPTY(&s->waiters))
		read_table(g, &s->leader);
}

static void
on_local_read(const struct client_reply *r, void *ctx)
{
	struct gateway *g = ctx;

	end_read(g, &g->auth.local, r);
}

static void
on_leader_read(const struct client_reply *r, void *ctx)
{
	struct gateway *g = ctx;

	end_read(g, &g->auth.leader, r);
}

static void
read_table(struct gateway *g, struct auth_reads *reads)
{
	bool is_local = reads == &g->auth.local;
	struct mp_buf b;

	if (reads->began_ns != 0)
		return;
	begin_params(&b, 2);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "state", true);
	mp_put_kv_str(&b, "read", is_local ? "stale" : "linearizable");
	if (call_raftd(g, "get", &b, GATEWAY_REQUEST_MS,
		is_local ? on_local_read : on_leader_read))
		reads->began_ns = process_now(&g->process);
}

void
auth_refresh(struct gateway *g)
{
	read_table(g, &g->auth.local);
	read_table(g, &g->auth.leader);
}

void
auth_tick(struct process *d)
{
	struct gateway *g = gateway_of(d);

	if (g->auth.leader.valid_ns <
	    process_now(&g->process) + AUTH_CURRENT_NS / 2)
		read_table(g, &g->auth.local);
	read_table(g, &g->auth.leader);
	g->auth.logged = 0;
}

/* ---- write the table ----------------------------------------------------- */

static void
end_write(struct auth_state *s, bool is_done)
{
	struct auth_write *w = s->write;

	s->write = NULL;
	timer_stop(&w->pause);
	if (exchange_end_wait(w->x))
		w->then(w->x, is_done);
	exchange_resume(w->x);
	auth_table_release(&w->table);
	free(w);
}

static void
pause_cb(void *arg)
{
	struct auth_state *s = arg;

	s->written_ns = 0;
	end_write(s, true);
}

static void
on_write(const struct client_reply *r, void *ctx)
{
	struct gateway *g = ctx;
	struct auth_state *s = &g->auth;
	struct auth_write *w = s->write;
	bool is_done = false;
	struct mp_map m;
	uint64_t rev = 0;

	if (r->status != WIRE_OK && !auth_is_outdated(r))
		exchange_fail(w->x, r->error);
	if (r->status == WIRE_OK &&
	    (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
		mp_get_bool(&m, "succeeded", &is_done) < 0))
		exchange_refuse(w->x, WIRE_BUG, "invalid response from raftd");
	/* Use the new table now, because the client may depend on it as soon as
	 * it has the response. */
	if (is_done && rev > s->store_rev) {
		set_table(s, &w->table, rev);
		w->table = (struct auth_table){.count = 0};
		s->store_rev = rev;
		watch_table(g);
	}
	s->written_ns = process_now(s->process);
	if (!is_done || s->written_ns - s->series_ns <= SERIES_NS ||
	    !timer_start(&w->pause, QUIET_NS))
		end_write(s, is_done);
}

void
auth_write(struct exchange *x, struct mp_span table, uint32_t timeout_ms,
    auth_written_cb *then)
{
	const struct auth_call_options put = {.method = "put",
	    .flags = CLIENT_SESSION,
	    .timeout_ms = timeout_ms,
	    .is_single = true,
	    .cb = on_write,
	    .ctx = x->gateway};
	struct auth_state *s = &x->gateway->auth;
	struct auth_write *w;
	struct mp_buf b;

	/* Of two concurrent writes, one would fail. */
	if (s->write != NULL) {
		then(x, false);
		return;
	}
	w = malloc(sizeof(*w));
	if (w == NULL)
		exchange_refuse(x, WIRE_BUSY, "out of memory");
	if (w == NULL || !exchange_begin_wait(x)) {
		free(w);
		return;
	}
	*w = (struct auth_write){.x = x, .then = then};
	timer_init(&w->pause, &x->gateway->process, pause_cb, s);
	s->write = w;
	if (process_now(s->process) - s->written_ns >= QUIET_NS)
		s->series_ns = process_now(s->process);
	begin_params(&b, 3);
	mp_put_bin(&b, table.p, table.len);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "if_rev", s->table_rev);
	if (b.failed || auth_table_read(&w->table, table) < 0 ||
	    !auth_begin_call(x, &put, &b)) {
		exchange_refuse(x, WIRE_BUSY, "out of memory");
		end_write(s, false);
	}
	mp_buf_release(&b);
}

/* ---- start and stop ------------------------------------------------------ */

bool
auth_start(struct process *d)
{
	struct auth_state *s = &gateway_of(d)->auth;

	s->process = d;
	s->started_ns = process_now(d);
	s->local_from_ns = UINT64_MAX;
	TAILQ_INIT(&s->waiters);
	TAILQ_INIT(&s->calls);
	TAILQ_INIT(&s->paused);
	TAILQ_INIT(&s->streams);
	token_uses_init(&s->uses);
	return true;
}

/* Free the state.  All clients are already disconnected. */
void
auth_stop(struct process *d)
{
	struct auth_state *s = &gateway_of(d)->auth;

	while (!TAILQ_EMPTY(&s->waiters))
		end_waiter(&s->waiters, TAILQ_FIRST(&s->waiters));
	auth_end_calls(s);
	if (s->write != NULL)
		end_write(s, true);
	password_queue_release(&s->hashes);
	token_uses_release(&s->uses);
	auth_table_release(&s->table);
}
