/*
 * renewal_queue.c - renew the leases of many clients with few log entries.
 */
#include "raftd/gateway/etcd/renewal_queue.h"

#include <stdlib.h>

#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define BATCH_LEASES_MAX 1000 /* raftd's limit, see raftrpc(5) */
/* With this many open batches, further renewals wait for the next batches. */
#define BATCHES_MAX 2
/* Timeout of a batch.  It is short, because a batch delays later renewals. */
#define BATCH_MS 3000

struct batch {
	struct renewal_queue *queue;
	struct renewal_list renewals;
};

struct renewal_queue {
	struct timer send;
	struct renewal_list waiting;
	unsigned batches; /* number of open batches */
	size_t count;
};

static void
renewal_free(struct renewal *n)
{
	n->queue->count--;
	free(n);
}

/* Report the result of a renewal that is no longer in a list of the queue. */
static void
finish_renewal(struct renewal *n, enum wire_status status)
{
	n->is_done = true;
	n->status = status;
	if (n->on_done != NULL)
		n->on_done(n->x);
	else
		renewal_free(n);
}

/* Remove and return the first renewal of a list, or return NULL. */
static struct renewal *
take_first(struct renewal_list *list)
{
	struct renewal *n = TAILQ_FIRST(list);

	if (n != NULL)
		TAILQ_REMOVE(list, n, link);
	return n;
}

/* ---- separate requests --------------------------------------------------- */

static void
on_separate_reply(const struct client_reply *r, void *ctx)
{
	struct renewal *n = ctx;
	enum wire_status status = r->status;
	struct mp_map m;

	if (status == WIRE_ABSENT)
		status = WIRE_OK;
	else if (status == WIRE_OK &&
		 (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &n->rev) < 0 ||
		     mp_get_u64(&m, "ttl_ms", &n->ttl_ms) < 0))
		status = WIRE_PROTOCOL_ERROR;
	finish_renewal(n, status);
}

static void
send_renewal(struct renewal *n)
{
	const struct auth_call_options renew = {.method = "lease.renew",
	    .flags = CLIENT_SESSION,
	    .timeout_ms = GATEWAY_REQUEST_MS,
	    .lease = n->id,
	    .cb = on_separate_reply,
	    .ctx = n};
	struct mp_buf b;

	n->is_sent = true;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, n->id);
	mp_put_map(&b, 0);
	if (!auth_begin_call(n->x, &renew, &b))
		finish_renewal(n, WIRE_BUSY);
}

/* Send each renewal of the list as a separate request, with retries. */
static void
send_separately(struct renewal_list *list)
{
	struct renewal *n;

	while ((n = take_first(list)) != NULL)
		if (n->on_done == NULL)
			renewal_free(n);
		else
			send_renewal(n);
}

/* ---- batches ------------------------------------------------------------- */

/* Send the waiting renewals after the other events of this turn. */
static void
schedule_send(struct renewal_queue *q)
{
	timer_fire(&q->send);
}

static void
on_batch_reply(const struct client_reply *r, void *ctx)
{
	struct batch *batch = ctx;
	struct renewal *n;
	struct mp_cur ttls;
	struct mp_map m;
	uint32_t count = 0;
	uint64_t rev = 0;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "rev", &rev) < 0 ||
	    reply_list(&m, "ttl_ms", &ttls, &count) < 0)
		count = 0;
	while (count-- > 0 && (n = take_first(&batch->renewals)) != NULL) {
		n->rev = rev;
		finish_renewal(n, mp_read_u64(&ttls, &n->ttl_ms) == 0
				      ? WIRE_OK
				      : WIRE_PROTOCOL_ERROR);
	}
	/* Renewals remain only if the batch has failed. */
	send_separately(&batch->renewals);
	batch->queue->batches--;
	schedule_send(batch->queue);
	free(batch);
}

/* Choose the stream that sends a batch.  A request has only one trace. */
static struct exchange *
choose_sender(struct renewal_list *list)
{
	struct renewal *n;

	TAILQ_FOREACH (n, list, link)
		if (trace_is_sampled(&n->x->trace))
			return n->x;
	return TAILQ_FIRST(list)->x;
}

/*
 * Send the renewals of a list as one batch.  Return false if out of memory.  A
 * batch needs no session, because applying a renewal twice is harmless.
 */
static bool
send_batch(struct renewal_queue *q, struct renewal_list *list, uint32_t count)
{
	struct batch *batch = malloc(sizeof(*batch));
	const struct auth_call_options renew = {.method = "lease.renew",
	    .flags = CLIENT_ONCE,
	    .timeout_ms = BATCH_MS,
	    .is_single = true,
	    .cb = on_batch_reply,
	    .ctx = batch};
	struct renewal *n;
	struct mp_buf b;

	if (batch == NULL)
		return false;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_array(&b, count);
	TAILQ_FOREACH (n, list, link)
		mp_put_u64(&b, n->id);
	if (!auth_begin_call(choose_sender(list), &renew, &b)) {
		free(batch);
		return false;
	}
	batch->queue = q;
	TAILQ_INIT(&batch->renewals);
	TAILQ_CONCAT(&batch->renewals, list, link);
	q->batches++;
	return true;
}

/* Send one batch for each user that has renewals in the list. */
static void
send_by_user(struct renewal_queue *q, struct renewal_list *list)
{
	struct renewal_list same = TAILQ_HEAD_INITIALIZER(same);
	struct renewal *n, *next;
	const void *user;
	uint32_t count;

	while ((n = TAILQ_FIRST(list)) != NULL) {
		for (user = n->user, count = 0; n != NULL; n = next) {
			next = TAILQ_NEXT(n, link);
			if (n->user != user)
				continue;
			TAILQ_REMOVE(list, n, link);
			TAILQ_INSERT_TAIL(&same, n, link);
			count++;
		}
		if (!send_batch(q, &same, count))
			while ((n = take_first(&same)) != NULL)
				send_renewal(n);
	}
}

static void
send_some(struct renewal_queue *q)
{
	struct renewal_list list = TAILQ_HEAD_INITIALIZER(list);
	struct renewal *n;

	for (int i = 0;
	     i < BATCH_LEASES_MAX && (n = take_first(&q->waiting)) != NULL;
	     i++) {
		n->is_sent = true;
		/* The guard of another stream must not cover a revoked one. */
		if (!auth_is_checked(n->x)) {
			finish_renewal(n, WIRE_DENIED);
			continue;
		}
		n->user = auth_limits_leases(n->x) ? n->x->auth.user.p : NULL;
		TAILQ_INSERT_TAIL(&list, n, link);
	}
	send_by_user(q, &list);
}

static void
send_waiting_cb(void *arg)
{
	struct renewal_queue *q = arg;

	while (q->batches < BATCHES_MAX && !TAILQ_EMPTY(&q->waiting))
		send_some(q);
}

/* ---- the queue ----------------------------------------------------------- */

/* Return the queue of an upstream, or NULL if out of memory. */
static struct renewal_queue *
queue_of(struct upstream *u)
{
	struct renewal_queue *q = u->renewals;

	if (q != NULL)
		return q;
	q = calloc(1, sizeof(*q));
	if (q == NULL)
		return NULL;
	timer_init(&q->send, u->process, send_waiting_cb, q);
	TAILQ_INIT(&q->waiting);
	u->renewals = q;
	return q;
}

struct renewal *
renewal_add(struct exchange *x, uint64_t id, renewal_cb *on_done)
{
	struct renewal_queue *q = queue_of(x->upstream);
	struct renewal *n = q != NULL ? malloc(sizeof(*n)) : NULL;

	if (n == NULL)
		return NULL;
	*n = (struct renewal){.id = id, .on_done = on_done, .x = x, .queue = q};
	if (TAILQ_EMPTY(&q->waiting))
		schedule_send(q);
	TAILQ_INSERT_TAIL(&q->waiting, n, link);
	q->count++;
	return n;
}

void
renewal_release(struct renewal *n)
{
	if (n->is_sent && !n->is_done) {
		n->on_done = NULL; /* finish_renewal() frees it */
		return;
	}
	if (!n->is_sent)
		TAILQ_REMOVE(&n->queue->waiting, n, link);
	renewal_free(n);
}

size_t
renewal_queue_count(const struct upstream *u)
{
	return u->renewals != NULL ? u->renewals->count : 0;
}

void
renewal_queue_free(struct upstream *u)
{
	struct renewal_queue *q = u->renewals;

	if (q == NULL)
		return;
	timer_stop(&q->send);
	free(q);
	u->renewals = NULL;
}
