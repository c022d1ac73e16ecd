/*
 * etcd_keepalive.c - LeaseKeepAlive, the stream in which etcd clients renew
 * their leases.
 *
 * A client renews all its leases in one stream.  The gateway reads further
 * requests while earlier ones wait for raftd (renewal_queue.h), and responds in
 * the order of the requests.  The first error ends the stream.
 *
 * Limits: the gateway stops reading a stream that has too many open renewals
 * or too much unread output.  Further requests stay in the input buffer, which
 * has the size limit of a request body.
 */
#include <stdlib.h>

#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/renewal_queue.h"
#include "raftd/gateway_common/connection.h"

#define STREAM_RENEWALS_MAX 4096
/*
 * If a client identity has this many open renewals, each of its streams may
 * have only one.  A renewal needs about 100 bytes.
 */
#define QUEUE_RENEWALS_MAX 65536

struct keepalive {
	struct renewal_list open; /* in the order of the requests */
	unsigned count;
};

/* Decide if the stream can read more requests, and if it can end. */
static void
update_flow(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	const struct keepalive *k = r->stream;
	unsigned max = renewal_queue_count(x->upstream) < QUEUE_RENEWALS_MAX
			   ? STREAM_RENEWALS_MAX
			   : 1;

	r->is_input_paused =
	    k->count >= max || x->out.len - x->out_sent > EXCHANGE_OUT_HIGH;
	r->owes_responses = k->count > 0 || r->is_input_paused;
}

static void
send_result(struct exchange *x, const struct renewal *n)
{
	struct mp_buf b;

	if (n->status != WIRE_OK) {
		exchange_refuse(x, n->status, "cannot renew lease %llu: %s",
		    (unsigned long long)n->id,
		    wire_status_info(n->status)->name);
		return;
	}
	rpc_begin(x, &b, n->rev);
	pb_put_u64(&b, LEASED_ID, n->id);
	/* Round up, because clients treat 0 seconds as an expired lease. */
	pb_put_u64(&b, LEASED_TTL, (n->ttl_ms + 999) / 1000);
	rpc_send(x, &b);
}

static void
remove_renewal(struct keepalive *k, struct renewal *n)
{
	TAILQ_REMOVE(&k->open, n, order);
	k->count--;
	renewal_release(n);
}

/* Send the results that are next in order. */
static void
on_renewal_done(struct exchange *x)
{
	struct keepalive *k = rpc_of(x)->stream;
	struct renewal *n;

	while ((n = TAILQ_FIRST(&k->open)) != NULL && n->is_done) {
		send_result(x, n);
		remove_renewal(k, n);
	}
	etcd_lease_keep_alive_resume(x);
}

void
etcd_lease_keep_alive(struct exchange *x, struct pb m)
{
	struct keepalive *k = rpc_of(x)->stream;
	struct renewal *n = NULL;

	if (!exchange_check_limits(x))
		return;
	if (k == NULL && (k = calloc(1, sizeof(*k))) != NULL) {
		TAILQ_INIT(&k->open);
		rpc_of(x)->stream = k;
	}
	if (k != NULL)
		n = renewal_add(x, pb_u64(m, LEASE_ID), on_renewal_done);
	if (n == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	TAILQ_INSERT_TAIL(&k->open, n, order);
	k->count++;
	update_flow(x);
}

void
etcd_lease_keep_alive_resume(struct exchange *x)
{
	if (rpc_of(x)->stream == NULL || x->out_ended)
		return;
	update_flow(x);
	x->handler->input(x);
}

void
etcd_lease_keep_alive_close(struct exchange *x)
{
	struct keepalive *k = rpc_of(x)->stream;

	if (k == NULL)
		return;
	rpc_of(x)->stream = NULL;
	while (!TAILQ_EMPTY(&k->open))
		remove_renewal(k, TAILQ_FIRST(&k->open));
	free(k);
}
