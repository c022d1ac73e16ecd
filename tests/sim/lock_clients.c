/*
 * lock_clients.c - clients that compete for locks, and keys that expire.
 */
#include "tests/sim/lock_clients.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/lease_clients.h"
#include "tests/sim/model.h"
#include "tests/sim/sim_clients.h"
#include "tests/sim/sim_server.h"

#define CONTENDERS_MAX 16
#define LOCKS 4 /* number of locks in use, at most LOCK_MODEL_LOCKS */
#define THINK_NS (300 * SIM_MS)

enum action {
	LOCK,
	WAIT,
	RENEW,
	PUT_TTL,
	PUT_LEASE,
	PUT_TOKEN,
	UNLOCK,
	REVOKE
};

static const char *const method[] = {"lock", "lock.wait", "lease.renew", "put",
    "put", "put", "unlock", "lease.revoke"};

struct contender {
	unsigned lock;
	uint64_t ttl_ms;
	uint64_t lease, order; /* 0: not in the queue */
	uint64_t token;	       /* 0: does not hold the lock */
	uint64_t leave_at;
	uint64_t renewed_at; /* when the last successful renewal was sent */
	uint64_t renewed_jumps;
	/* the open request and its response: */
	bool open, has_response;
	enum action action;
	uint64_t request, sent, sent_jumps;
	const struct server *server;
	uint32_t life;
	struct mp_buf response;
	uint32_t event; /* token of the next event */
};

struct contenders {
	struct prng prng;
	unsigned count;
	struct contender contender[CONTENDERS_MAX];
	uint64_t requests;
	struct mp_buf buf, in; /* a request, a response */
};

void
locks_sim_init(struct sim *sim)
{
	struct contenders *w = nonnull(calloc(1, sizeof(*w)));

	prng_init(&w->prng, sim->options.seed, PRNG_LOCK + 1);
	w->count = sim->conf.lockers < CONTENDERS_MAX
		       ? (unsigned)sim->conf.lockers
		       : CONTENDERS_MAX;
	mp_buf_init(&w->buf);
	mp_buf_init(&w->in);
	for (unsigned i = 0; i < w->count; i++) {
		mp_buf_init(&w->contender[i].response);
		sim_schedule(
		    sim, SIM_S + prng_below(&w->prng, SIM_S), EV_LOCK, i, 0, 0);
	}
	sim->contenders = w;
}

void
locks_sim_free(struct contenders *w)
{
	if (w == NULL)
		return;
	for (unsigned i = 0; i < w->count; i++)
		mp_buf_release(&w->contender[i].response);
	mp_buf_release(&w->buf);
	mp_buf_release(&w->in);
	free(w);
}

static void
schedule_contender(struct sim *sim, unsigned i, uint64_t wait)
{
	struct contender *c = &sim->contenders->contender[i];

	c->event++;
	sim_schedule(sim, wait, EV_LOCK, i, 0, c->event);
}

/* ---- requests ----------------------------------------------------------- */

static void
put_params(struct contenders *w, unsigned i)
{
	struct contender *c = &w->contender[i];
	struct mp_buf *b = &w->buf;
	char lock[8], key[8], value[32];

	snprintf(lock, sizeof(lock), "l%u", c->lock);
	/* PUT_LEASE uses two keys.  Both must expire in the same revision. */
	snprintf(key, sizeof(key), "t%02u",
	    c->action == PUT_TOKEN ? CONTENDERS_MAX + c->lock
	    : c->action == PUT_LEASE && c->request % 2 == 0
		? 2 * CONTENDERS_MAX + i
		: i);
	snprintf(value, sizeof(value), "h%" PRIu64 ".", c->request);
	if (c->action == RENEW || c->action == REVOKE) {
		mp_put_array(b, 1);
		mp_put_u64(b, c->lease);
		return;
	}
	mp_put_array(b, method[c->action][0] == 'p' ? 3 : 2);
	mp_put_str(b, method[c->action][0] == 'p' ? key : lock);
	if (method[c->action][0] == 'p')
		mp_put_str(b, value);
	switch (c->action) {
	case LOCK:
		mp_put_map(b, 4);
		mp_put_kv_u64(b, "ttl", c->ttl_ms);
		mp_put_kv_u64(b, "slots", lock_model_slots(c->lock));
		mp_put_kv_u64(b, "pid", c->request);
		mp_put_kv_bool(b, "queue", c->request % 8 != 0);
		break;
	case WAIT:
		mp_put_map(b, 3);
		mp_put_kv_u64(b, "lease", c->lease);
		mp_put_kv_u64(b, "order", c->order);
		mp_put_kv_u64(b, "wait", c->ttl_ms / 4 + 1);
		break;
	case PUT_TTL:
		mp_put_map(b, 1);
		mp_put_kv_u64(b, "ttl", c->ttl_ms);
		break;
	case PUT_TOKEN:
		mp_put_map(b, 2);
		mp_put_kv_str(b, "if_lock", lock);
		mp_put_kv_u64(b, "if_token", c->token);
		break;
	default:
		mp_put_map(b, 1);
		mp_put_kv_u64(b, "lease", c->lease);
		break;
	}
}

static void
send_action(struct sim *sim, unsigned i, enum action action)
{
	struct contenders *w = sim->contenders;
	struct contender *c = &w->contender[i];
	struct server *s = conn_choose_server(sim, &w->prng, UINT32_MAX);

	c->action = action;
	c->request = ++w->requests;
	mp_buf_reset(&w->buf);
	frame_put_request(&w->buf, (uint32_t)c->request, method[action]);
	put_params(w, i);
	c->open = s != NULL &&
		  conn_send_request(s, conn_name(CONN_LOCK, i, 0), &w->buf);
	c->has_response = false;
	c->sent = sim->now;
	c->sent_jumps = sim->clock_jumps;
	c->server = s;
	c->life = c->open ? s->life : 0;
	schedule_contender(sim, i,
	    c->open ? sim->conf.client_timeout_ms * SIM_MS : 5 * SIM_MS);
}

void
locks_sim_reply(
    struct sim *sim, uint64_t name, const struct piece *pieces, unsigned count)
{
	unsigned i = conn_number(name);
	struct contender *c = &sim->contenders->contender[i];
	struct mp_buf *in = &sim->contenders->in, last;
	struct frame f;

	mp_buf_reset(in);
	for (unsigned k = 0; k < count; k++)
		mp_put_raw(in, pieces[k].p, pieces[k].len);
	if (in->failed || frame_parse(in->data, in->len, &f) < 0) {
		sim_fail(sim, "a lock client received an invalid response");
		return;
	}
	if (!c->open || f.msgid != (uint32_t)c->request)
		return; /* an earlier request; keep the current response */
	last = c->response;
	c->response = *in;
	*in = last;
	c->has_response = true;
	schedule_contender(sim, i, SIM_US);
}

/* ---- responses ---------------------------------------------------------- */

/* Return true if the client can rely on its lease. */
static bool
can_rely_on_lease(const struct sim *sim, const struct contender *c)
{
	return c->lease != 0 && c->renewed_jumps == sim->clock_jumps &&
	       sim->now + 2 * SIM_MS <
		   c->renewed_at +
		       lease_ns(c->ttl_ms, (int64_t)sim->conf.drift_ppm);
}

static void
clear_lease(struct contender *c)
{
	c->lease = c->token = c->order = 0;
}

/* Handle the end of a lease.  The client must not rely on it any more. */
static void
handle_lost_lease(struct sim *sim, unsigned i)
{
	struct contender *c = &sim->contenders->contender[i];

	if (can_rely_on_lease(sim, c))
		sim_fail(sim,
		    "lock client %u lost lease %" PRIu64 " with a TTL of "
		    "%" PRIu64 " ms after %" PRIu64 " ms",
		    i, c->lease, c->ttl_ms,
		    (sim->now - c->renewed_at) / SIM_MS);
	mark(MARK_LOCK_OUTLIVED);
	clear_lease(c);
}

/*
 * Called when a client gets the lock: check its token and the number of
 * holders.
 */
static void
check_new_holder(struct sim *sim, unsigned i, uint64_t token)
{
	struct contenders *w = sim->contenders;
	struct contender *c = &w->contender[i];
	const struct model_lease *l =
	    lock_model_lease(model_locks(check_model(sim)), c->lease);
	unsigned others = 0;

	if (l == NULL || l->token != token) {
		sim_fail(sim,
		    "lock client %u holds l%u with token %" PRIu64 ", "
		    "expected %" PRIu64,
		    i, c->lock, token, l == NULL ? 0 : l->token);
		return;
	}
	c->token = token;
	c->leave_at = sim->now + prng_exp(&w->prng, c->ttl_ms * SIM_MS);
	mark(MARK_LOCK_HELD);
	if (!can_rely_on_lease(sim, c))
		return;
	for (unsigned k = 0; k < w->count; k++)
		others += k != i && w->contender[k].token != 0 &&
			  w->contender[k].lock == c->lock &&
			  can_rely_on_lease(sim, &w->contender[k]);
	if (others >= lock_model_slots(c->lock))
		sim_fail(sim,
		    "lock client %u holds l%u with token %" PRIu64 ", but %u "
		    "other clients hold it",
		    i, c->lock, token, others);
}

/* Return true if the response equals the result in the model. */
static bool
matches_model(struct sim *sim, const struct contender *c,
    const struct mp_map *m, struct lock_result *a)
{
	uint64_t rev = 0, lease = 0, token = 0;
	bool succeeded = false;

	*a = *lock_model_result(model_locks(check_model(sim)), c->request);
	(void)mp_opt_u64(m, "rev", &rev);
	(void)mp_opt_u64(m, "lease", &lease);
	(void)mp_opt_u64(m, "token", &token);
	(void)mp_opt_bool(m, "succeeded", &succeeded);
	if (a->known && a->rev == rev && a->lease == lease &&
	    a->token == token && a->succeeded == succeeded)
		return true;
	sim_fail(sim,
	    "%s %" PRIu64 " returned revision %" PRIu64 " lease %" PRIu64 " "
	    "token %" PRIu64 "%s, expected %" PRIu64 " %" PRIu64 " "
	    "%" PRIu64 "%s%s",
	    method[c->action], c->request, rev, lease, token,
	    succeeded ? " succeeded" : "", a->rev, a->lease, a->token,
	    a->succeeded ? " succeeded" : "",
	    a->known ? "" : " (not committed)");
	return false;
}

static void
on_lock_result(struct sim *sim, unsigned i, struct mp_span raw)
{
	struct contender *c = &sim->contenders->contender[i];
	struct mp_cur cur = mp_cur_span(raw);
	struct lock_result a;
	struct mp_map m;
	uint64_t token = 0;
	bool waiting = false;

	if (mp_read_mapping(&cur, &m) < 0) {
		sim_fail(sim, "a lock request returned an invalid result");
		return;
	}
	(void)mp_opt_u64(&m, "token", &token);
	(void)mp_opt_bool(&m, "waiting", &waiting);
	if (c->action == LOCK || c->action == RENEW) {
		c->renewed_at = c->sent;
		c->renewed_jumps = c->sent_jumps;
	}
	switch (c->action) {
	case LOCK:
		if (!matches_model(sim, c, &m, &a) || a.lease == 0)
			return;
		c->lease = a.lease;
		(void)mp_opt_u64(&m, "order", &c->order);
		if (a.token != 0)
			check_new_holder(sim, i, a.token);
		else
			mark(MARK_LOCK_QUEUED);
		break;
	case WAIT:
		if (token != 0)
			check_new_holder(sim, i, token);
		else if (!waiting)
			handle_lost_lease(sim, i);
		break;
	case PUT_TTL:
	case PUT_LEASE:
	case PUT_TOKEN:
		if (!matches_model(sim, c, &m, &a))
			return;
		if (c->action == PUT_TOKEN && !a.succeeded) {
			mark(MARK_LOCK_FENCED);
			handle_lost_lease(sim, i);
		}
		break;
	case UNLOCK:
	case REVOKE:
		clear_lease(c);
		break;
	case RENEW:
		break;
	}
}

/*
 * Handle a response.  Return false after an error, when the client should wait.
 */
static bool
handle_response(struct sim *sim, unsigned i)
{
	struct contender *c = &sim->contenders->contender[i];
	struct wire_error e = {.status = WIRE_OK};
	struct mp_cur cur;
	struct frame f;

	if (frame_parse(c->response.data, c->response.len, &f) < 0)
		abort();
	cur = mp_cur_span(f.error);
	if (mp_peek(&cur) == MP_NIL) {
		on_lock_result(sim, i, f.result);
		return true;
	}
	wire_read_error(f.error, &e);
	if (e.status == WIRE_ABSENT)
		handle_lost_lease(sim, i);
	else if (e.status == WIRE_USAGE || e.status == WIRE_BUG)
		sim_fail(sim, "%s failed: %s: %s", method[c->action],
		    wire_status_info(e.status)->name, e.message);
	return false;
}

/* ---- clients ------------------------------------------------------------ */

/* Choose the next action of a client that holds the lock. */
static void
act_as_holder(struct sim *sim, unsigned i)
{
	struct contenders *w = sim->contenders;
	struct contender *c = &w->contender[i];
	uint64_t chance = prng_below(&w->prng, 8);

	if (sim->now >= c->leave_at && chance == 0) {
		/* The client dies, and its lease must expire. */
		mark(MARK_LOCK_DEAD);
		clear_lease(c);
		schedule_contender(sim, i, prng_exp(&w->prng, THINK_NS) + 1);
	} else if (sim->now >= c->leave_at) {
		/* From now on the client does not rely on the lock. */
		c->renewed_jumps = UINT64_MAX;
		send_action(sim, i, chance == 1 ? REVOKE : UNLOCK);
	} else if (sim->now - c->renewed_at > c->ttl_ms * SIM_MS / 3) {
		send_action(sim, i, chance == 0 ? PUT_TOKEN : RENEW);
	} else if (chance < 3) {
		send_action(sim, i, chance == 0 ? PUT_LEASE : PUT_TOKEN);
	} else {
		schedule_contender(sim, i,
		    prng_below(&w->prng, c->ttl_ms * SIM_MS / 3) + SIM_MS);
	}
}

static void
start_contender(struct sim *sim, unsigned i)
{
	struct contenders *w = sim->contenders;
	struct contender *c = &w->contender[i];

	c->lock = (unsigned)prng_below(&w->prng, LOCKS);
	c->ttl_ms = 50 + (UINT64_C(1) << prng_below(&w->prng, 13));
	c->ttl_ms += prng_below(&w->prng, 500);
	if (prng_below(&w->prng, 3) == 0)
		send_action(sim, i, PUT_TTL);
	else
		send_action(sim, i, LOCK);
}

void
locks_sim_event(struct sim *sim, const struct event *ev)
{
	struct contenders *w = sim->contenders;
	struct contender *c = &w->contender[ev->target];
	bool was_open = c->open;

	/* Members can converge only when the log stops growing. */
	if (ev->b != c->event || sim->phase == PHASE_CONVERGE)
		return;
	c->open = false;
	/* Ignore the response of a server that has died since.  The checker may
	 * not know the committed entry. */
	if (was_open && c->has_response && server_is_up(c->server) &&
	    c->server->life == c->life && !handle_response(sim, ev->target)) {
		schedule_contender(
		    sim, ev->target, prng_exp(&w->prng, 20 * SIM_MS) + SIM_MS);
		return;
	}
	if (sim->failed)
		return;
	if (c->token != 0)
		act_as_holder(sim, ev->target);
	else if (c->lease != 0)
		send_action(sim, ev->target,
		    sim->now - c->renewed_at > c->ttl_ms * SIM_MS / 3 ? RENEW
								      : WAIT);
	else if (was_open)
		schedule_contender(
		    sim, ev->target, prng_exp(&w->prng, THINK_NS) + 1);
	else
		start_contender(sim, ev->target);
}
