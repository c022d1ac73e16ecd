/*
 * renewal_queue.c - renew the leases of many clients with few log entries.
 */
#include "raftd/gateway/etcd/renewal_queue.h"

#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define BATCH_LEVEL 5	      /* feature level that a batch needs */
#define BATCH_LEASES_MAX 1000 /* raftd's limit, see raftrpc(5) */
/* Number of open batches.  Further renewals wait, and form the next batch. */
#define BATCHES_MAX 2
/* Timeout of a batch.  It is short, because a batch delays later renewals. */
#define BATCH_MS 3000

struct batch {
	struct renewal_queue *queue;
	struct renewal_list renewals; /* empty: the batch is unused */
};

struct renewal_queue {
	struct upstream *upstream;
	struct timer send;
	struct renewal_list waiting;
	struct batch batch[BATCHES_MAX];
	struct renewal_list separate; /* sent as separate requests */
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
		n->on_done(n->ctx);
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

/* Call lease.renew and release `params`.  Return false if out of memory. */
static bool
call_renew(struct renewal_queue *q, struct mp_buf *params, unsigned flags,
    uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	bool is_sent =
	    !params->failed && upstream_call(q->upstream, "lease.renew",
				   mp_span(params->data, params->len), flags,
				   timeout_ms, cb, ctx) == 0;

	mp_buf_release(params);
	return is_sent;
}

/* ---- separate requests --------------------------------------------------- */

static void
on_separate_reply(const struct client_reply *r, void *ctx)
{
	struct renewal *n = ctx;
	enum wire_status status = r->status;
	struct mp_map m;

	TAILQ_REMOVE(&n->queue->separate, n, link);
	if (status == WIRE_ABSENT)
		status = WIRE_OK;
	else if (status == WIRE_OK &&
		 (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &n->rev) < 0 ||
		     mp_get_u64(&m, "ttl_ms", &n->ttl_ms) < 0))
		status = WIRE_PROTOCOL_ERROR;
	finish_renewal(n, status);
}

/* Send each renewal of the list as a separate request, with retries. */
static void
send_separately(struct renewal_queue *q, struct renewal_list *list)
{
	struct renewal *n;
	struct mp_buf b;

	while ((n = take_first(list)) != NULL) {
		if (n->on_done == NULL) {
			renewal_free(n);
			continue;
		}
		n->is_sent = true;
		mp_buf_init(&b);
		mp_put_array(&b, 2);
		mp_put_u64(&b, n->id);
		mp_put_map(&b, 0);
		if (call_renew(q, &b, CLIENT_SESSION, GATEWAY_REQUEST_MS,
			on_separate_reply, n))
			TAILQ_INSERT_TAIL(&q->separate, n, link);
		else
			finish_renewal(n, WIRE_BUSY);
	}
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
	send_separately(batch->queue, &batch->renewals);
	schedule_send(batch->queue);
}

/*
 * Move waiting renewals to an unused batch, and send it.  A batch needs no
 * session, because applying a renewal twice is harmless.
 */
static void
send_batch(struct renewal_queue *q, struct batch *batch)
{
	struct renewal *n;
	struct mp_buf b;
	uint32_t count = 0;

	while (
	    count < BATCH_LEASES_MAX && (n = take_first(&q->waiting)) != NULL) {
		n->is_sent = true;
		TAILQ_INSERT_TAIL(&batch->renewals, n, link);
		count++;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_array(&b, count);
	TAILQ_FOREACH (n, &batch->renewals, link)
		mp_put_u64(&b, n->id);
	if (call_renew(q, &b, CLIENT_ONCE, BATCH_MS, on_batch_reply, batch))
		return;
	send_separately(q, &batch->renewals);
	schedule_send(q);
}

static void
send_waiting_cb(void *arg)
{
	struct renewal_queue *q = arg;

	if (gateway_of(q->upstream->process)->level < BATCH_LEVEL)
		send_separately(q, &q->waiting);
	for (int i = 0; i < BATCHES_MAX && !TAILQ_EMPTY(&q->waiting); i++)
		if (TAILQ_EMPTY(&q->batch[i].renewals))
			send_batch(q, &q->batch[i]);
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
	q->upstream = u;
	timer_init(&q->send, u->process, send_waiting_cb, q);
	TAILQ_INIT(&q->waiting);
	TAILQ_INIT(&q->separate);
	for (int i = 0; i < BATCHES_MAX; i++) {
		q->batch[i].queue = q;
		TAILQ_INIT(&q->batch[i].renewals);
	}
	u->renewals = q;
	return q;
}

struct renewal *
renewal_add(struct upstream *u, uint64_t id, renewal_cb *on_done, void *ctx)
{
	struct renewal_queue *q = queue_of(u);
	struct renewal *n = q != NULL ? malloc(sizeof(*n)) : NULL;

	if (n == NULL)
		return NULL;
	*n = (struct renewal){
	    .id = id, .on_done = on_done, .ctx = ctx, .queue = q};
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
	struct renewal *n;

	if (q == NULL)
		return;
	for (int i = 0; i < BATCHES_MAX; i++)
		TAILQ_CONCAT(&q->separate, &q->batch[i].renewals, link);
	while ((n = take_first(&q->separate)) != NULL)
		renewal_free(n);
	timer_stop(&q->send);
	free(q);
	u->renewals = NULL;
}
