/*
 * lock_holder.c - request a lock, wait for it, renew it and release it.
 */
#include "raftctl/lib/client/tasks/lock_holder.h"

#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/client/tasks/lease_times.h"

#define RETRY_MS 50 /* pause after a failed renewal */
/*
 * Limit for the renewals before the lock is used.  On a link that is too slow
 * for the time to live, every renewal is late.
 */
#define EARLY_RENEWALS_MAX 3

static const struct wire_error bad_response = {.status = WIRE_PROTOCOL_ERROR,
    .message = "the response does not contain the state of the lock"};

static void wait_in_queue(struct lock_holder *);
static void renew_lease(struct lock_holder *);
static void confirm_lock(struct lock_holder *, const struct client_reply *);

static void
report(struct lock_holder *h, enum lock_event event)
{
	h->cb(event, NULL, h->ctx);
}

/* Begin a call, and release its params.  Return false if memory runs out. */
static bool
begin_call(struct lock_holder *h, const char *method, struct mp_buf *params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb)
{
	const bool has_begun =
	    !params->failed &&
	    client_call(h->client, method, mp_span(params->data, params->len),
		flags, timeout_ms, cb, h) == 0;

	mp_buf_release(params);
	return has_begun;
}

static bool
begin_lease_call(struct lock_holder *h, const char *method, uint32_t timeout_ms,
    client_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, h->lease);
	mp_put_map(&b, 0);
	return begin_call(h, method, &b, CLIENT_IDEMPOTENT, timeout_ms, cb);
}

/* ---- giving back the lock --------------------------------------------- */

static void
revoked_cb(const struct client_reply *reply, void *ctx)
{
	struct lock_holder *h = ctx;

	/* After a retry, an earlier attempt may have revoked the lease. */
	h->was_revoked = reply->status == WIRE_ABSENT && reply->attempts == 1;
	if (reply->status == WIRE_OK || reply->status == WIRE_ABSENT)
		report(h, LOCK_RELEASED);
	else
		h->cb(LOCK_ABANDONED, reply->error, h->ctx);
}

static void
abandon_cb(evutil_socket_t fd, short what, void *ctx)
{
	static const struct wire_error e = {
	    .status = WIRE_UNKNOWN, .message = "no server has responded"};
	struct lock_holder *h = ctx;

	(void)fd;
	(void)what;
	h->cb(LOCK_ABANDONED, &e, h->ctx);
}

void
lock_holder_release(struct lock_holder *h, uint32_t timeout_ms)
{
	static const struct wire_error no_memory = {
	    .status = WIRE_BUG, .message = "out of memory"};

	if (h->state == LOCK_RELEASING)
		return;
	(void)event_del(&h->renew_timer);
	(void)event_del(&h->abandon_timer);
	if (h->state == LOCK_REQUESTING) {
		/* Wait for the response, which contains the ID of the lease. */
		h->release_ms = timeout_ms;
		lock_holder_limit_release(h, timeout_ms);
		return;
	}
	h->state = LOCK_RELEASING;
	if (h->lease == 0)
		report(h, LOCK_RELEASED);
	else if (!begin_lease_call(h, "lease.revoke", timeout_ms, revoked_cb))
		h->cb(LOCK_ABANDONED, &no_memory, h->ctx);
}

void
lock_holder_limit_release(struct lock_holder *h, uint32_t ms)
{
	if (!evtimer_pending(&h->abandon_timer, NULL))
		(void)event_loop_set_timer(&h->abandon_timer, ms);
}

/* ---- renewals --------------------------------------------------------- */

/* Return the time until the next renewal, or 0 if it is due. */
static uint64_t
renewal_ms(const struct lock_holder *h)
{
	return lease_renewal_ms(h->renewed_ns, h->ttl_ms, boot_ns());
}

static void
renew_after(struct lock_holder *h, uint64_t ms)
{
	(void)event_loop_set_timer(&h->renew_timer, ms);
}

/* Return true if no server has confirmed the lease for its time to live. */
static bool
has_lease_lapsed(const struct lock_holder *h)
{
	const uint64_t seen_ns =
	    h->granted_ns > h->renewed_ns ? h->granted_ns : h->renewed_ns;

	return boot_ns() >= lease_kill_ns(seen_ns, h->ttl_ms);
}

static void
renewed_cb(const struct client_reply *reply, void *ctx)
{
	struct lock_holder *h = ctx;
	uint64_t sent = h->sent_ns;

	h->sent_ns = 0;
	if (h->state == LOCK_REQUESTING || h->state == LOCK_RELEASING)
		return;
	if (h->sent_lease != h->lease) { /* see request_again() */
		renew_lease(h);
		return;
	}
	/* Accept a late renewal even if the owner is already stopping its work.
	 * That may take more time, and the renewal keeps other clients from
	 * getting the lock. */
	if (reply->status == WIRE_OK) {
		h->renewed_ns = sent;
		renew_after(h, renewal_ms(h));
		if (h->state == LOCK_HOLDING)
			report(h, LOCK_RENEWED);
	} else if (h->state == LOCK_HOLDING &&
		   (reply->status == WIRE_ABSENT ||
		       client_cluster_is_replaced(h->client))) {
		report(h, LOCK_LOST);
	} else if (reply->status != WIRE_ABSENT) {
		renew_after(h, RETRY_MS);
	} /* while waiting, waited_cb() detects that the lease has expired */
	if (h->state == LOCK_CONFIRMING)
		confirm_lock(h, reply);
}

static void
renew_lease(struct lock_holder *h)
{
	if (h->sent_ns != 0)
		return;
	h->sent_ns = boot_ns();
	h->sent_lease = h->lease;
	if (!begin_lease_call(
		h, "lease.renew", (uint32_t)(h->ttl_ms / 2 + 1), renewed_cb)) {
		h->sent_ns = 0;
		renew_after(h, RETRY_MS);
	}
}

static void
renew_cb(evutil_socket_t fd, short what, void *ctx)
{
	(void)fd;
	(void)what;
	renew_lease(ctx);
}

void
lock_holder_adopt(struct lock_holder *h)
{
	h->state = LOCK_HOLDING;
	if (h->lease != 0)
		renew_after(h, renewal_ms(h));
	report(h, h->lease != 0 ? LOCK_GRANTED : LOCK_LOST);
}

void
lock_holder_resume(struct lock_holder *h)
{
	h->sent_ns = 0;
	renew_lease(h);
}

/*
 * Report a lock that was granted.  If a renewal is overdue, wait for it first.
 * Otherwise, the owner would have little or no time for its work.
 */
static void
accept_lock(struct lock_holder *h)
{
	h->granted_ns = boot_ns();
	if (renewal_ms(h) > 0 || h->early_renewals == EARLY_RENEWALS_MAX) {
		h->state = LOCK_HOLDING;
		report(h, LOCK_GRANTED);
		return;
	}
	h->early_renewals++;
	h->state = LOCK_CONFIRMING;
	renew_lease(h);
}

/* ---- waiting ---------------------------------------------------------- */

/*
 * Request the lock again, because the lease expired before this client could
 * use the lock.
 */
static void
request_again(struct lock_holder *h)
{
	report(h, LOCK_REJOINING);
	(void)event_del(&h->renew_timer);
	lock_holder_request(h);
}

/*
 * Return true if a server has refused the request permanently.  After other
 * errors, such as a lost connection, a retry may succeed before the lease
 * expires.
 */
static bool
is_refused(const struct client_reply *reply)
{
	return reply->status != WIRE_OK && reply->endpoint != NULL &&
	       !wire_status_info(reply->status)->retry;
}

/* Continue after a renewal in the state LOCK_CONFIRMING. */
static void
confirm_lock(struct lock_holder *h, const struct client_reply *reply)
{
	if (reply->status == WIRE_OK)
		accept_lock(h);
	else if (reply->status == WIRE_ABSENT || has_lease_lapsed(h))
		request_again(h);
	else if (reply->status == WIRE_DENIED)
		h->cb(LOCK_FAILED, reply->error, h->ctx);
}

static void
waited_cb(const struct client_reply *reply, void *ctx)
{
	struct lock_holder *h = ctx;
	struct mp_cur c = mp_cur_span(reply->result);
	bool held = false, waiting = true;
	struct mp_map m;

	if (h->state != LOCK_WAITING)
		return;
	if (is_refused(reply))
		h->cb(LOCK_FAILED, reply->error, h->ctx);
	else if (reply->status == WIRE_OK &&
		 (mp_read_mapping(&c, &m) < 0 ||
		     mp_get_bool(&m, "held", &held) < 0 ||
		     mp_get_bool(&m, "waiting", &waiting) < 0 ||
		     mp_get_u64(&m, "token", &h->token) < 0))
		h->cb(LOCK_FAILED, &bad_response, h->ctx);
	else if (held)
		accept_lock(h);
	else if (!waiting || has_lease_lapsed(h))
		request_again(h);
	else
		wait_in_queue(h);
}

static void
wait_in_queue(struct lock_holder *h)
{
	uint32_t stall = lease_stall_ms(h->ttl_ms);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, h->name, strlen(h->name));
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "lease", h->lease);
	mp_put_kv_u64(&b, "order", h->order);
	/* Keep `wait` below the stall timeout, so that the server responds
	 * before the client gives up on it. */
	mp_put_kv_u64(&b, "wait", stall * 7 / 10);
	if (!begin_call(h, "lock.wait", &b, CLIENT_READ, stall * 5, waited_cb))
		report(h, LOCK_NO_MEMORY);
}

/* ---- requesting the lock ---------------------------------------------- */

static void
requested_cb(const struct client_reply *reply, void *ctx)
{
	struct lock_holder *h = ctx;
	struct mp_cur c = mp_cur_span(reply->result);
	bool held = false, waiting = false;
	struct mp_map m;

	h->lease = 0;
	h->state = LOCK_WAITING;
	if (reply->status == WIRE_OK &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_get_bool(&m, "held", &held) < 0 ||
		mp_get_bool(&m, "waiting", &waiting) < 0 ||
		mp_get_u64(&m, "token", &h->token) < 0 ||
		mp_get_u64(&m, "order", &h->order) < 0 ||
		mp_get_u64(&m, "lease", &h->lease) < 0)) {
		h->cb(LOCK_FAILED, &bad_response, h->ctx);
	} else if (h->release_ms != 0) {
		lock_holder_release(h, h->release_ms);
	} else if (reply->status == WIRE_BUSY && h->order != 0 &&
		   reply->error->reason == WIRE_REASON_BLOCKED) {
		lock_holder_request(h); /* a waiter outlasts a block */
	} else if (reply->status != WIRE_OK) {
		h->cb(LOCK_FAILED, reply->error, h->ctx);
	} else if (!held && !waiting) {
		report(h, LOCK_TAKEN);
	} else {
		h->renewed_ns = h->requested_ns;
		h->granted_ns = boot_ns();
		renew_after(h, renewal_ms(h));
		if (held) {
			accept_lock(h);
			return;
		}
		report(h, LOCK_QUEUED);
		wait_in_queue(h);
	}
}

static void
put_lock_params(const struct lock_holder *h, struct mp_buf *b)
{
	char host[256] = "";

	(void)gethostname(host, sizeof(host) - 1);
	mp_put_array(b, 2);
	mp_put_bin(b, h->name, strlen(h->name));
	mp_put_map(b, 7);
	mp_put_kv_u64(b, "ttl", h->ttl_ms);
	mp_put_kv_bool(b, "shared", h->slots == 0);
	if (h->slots == 0)
		mp_put_kv_nil(b, "slots");
	else
		mp_put_kv_u64(b, "slots", h->slots);
	mp_put_kv_bool(b, "queue", !h->nonblock);
	mp_put_kv_str(b, "holder", h->holder);
	mp_put_kv_str(b, "host", host);
	mp_put_kv_u64(b, "pid", (uint64_t)getpid());
}

void
lock_holder_request(struct lock_holder *h)
{
	struct mp_buf b;

	/* Unlike a renewal, this request depends on no earlier one. */
	client_follow_replacement(h->client);
	h->state = LOCK_REQUESTING;
	mp_buf_init(&b);
	put_lock_params(h, &b);
	h->requested_ns = boot_ns();
	if (begin_call(h, "lock", &b,
		CLIENT_SESSION | (h->needs_outcome ? CLIENT_UNTIL_KNOWN : 0),
		h->timeout_ms, requested_cb))
		return;
	h->lease = 0;
	h->state = LOCK_WAITING;
	report(h, LOCK_NO_MEMORY);
}

void
lock_holder_attach(
    struct lock_holder *h, struct event_base *base, struct client *client)
{
	h->client = client;
	(void)evtimer_assign(&h->renew_timer, base, renew_cb, h);
	(void)evtimer_assign(&h->abandon_timer, base, abandon_cb, h);
}

void
lock_holder_detach(struct lock_holder *h)
{
	(void)event_del(&h->renew_timer);
	(void)event_del(&h->abandon_timer);
	h->client = NULL;
}
