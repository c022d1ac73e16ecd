/*
 * health_service.c - check that raftd serves requests.
 */
#include "raftd/gateway/etcd/health_service.h"

#include <stdlib.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"

#define LIMIT_MS_MIN 2000
#define POLL_S 2 /* interval of checks for clients that watch the status */

enum { SERVING = 1, NOT_SERVING, SERVICE_UNKNOWN };

struct health_watcher {
	struct timer *retry;
	uint64_t sent_status; /* last status that the client received */
};

/*
 * A read can take six round trips, and raftd.conf(5) advises an election
 * timeout of ten.  raftd reports a missing leader after two timeouts.
 */
uint32_t
health_limit_ms(const struct exchange *x)
{
	const uint64_t ms = 2 * x->gateway->election_ms;

	return ms > LIMIT_MS_MIN ? (uint32_t)ms : LIMIT_MS_MIN;
}

/*
 * Check raftd by reading a key.  The callback also receives errors.  Use the
 * rights of the server, because raftd denies a read even without a leader.
 */
static void
health_query(struct exchange *x, exchange_reply_cb *cb)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, "health");
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "linearizable");
	x->handles_errors = true;
	auth_probe(x, "get", &b, health_limit_ms(x), cb);
}

static void
put_status(struct mp_buf *b, uint64_t status)
{
	mp_buf_init(b);
	pb_put_u64(b, HEALTH_STATUS, status);
}

static void
on_health_check(struct exchange *x, const struct client_reply *r)
{
	struct mp_buf b;

	put_status(&b, r->status == WIRE_OK ? SERVING : NOT_SERVING);
	rpc_reply(x, &b);
}

/*
 * Report the health of the whole server.  Like etcd, refuse requests that name
 * a specific service.
 */
void
health_check(struct exchange *x, struct pb m)
{
	if (pb_bytes(m, HEALTH_SERVICE).len > 0)
		rpc_end(x, GRPC_NOT_FOUND, "unknown service");
	else
		health_query(x, on_health_check);
}

static void
on_health_poll(struct exchange *x, const struct client_reply *r)
{
	uint64_t status = r->status == WIRE_OK ? SERVING : NOT_SERVING;
	struct health_watcher *w = rpc_of(x)->stream;
	struct mp_buf b;

	if (status != w->sent_status) {
		put_status(&b, status);
		rpc_send(x, &b);
	}
	w->sent_status = status;
	(void)timer_start(w->retry, POLL_S * 1000 * TIMER_MS);
}

static void
health_poll_cb(void *arg)
{
	health_query(arg, on_health_poll);
}

void
health_watch(struct exchange *x, struct pb m)
{
	struct health_watcher *w;
	struct mp_buf b;

	if (rpc_of(x)->stream != NULL)
		return; /* ignore further requests */
	w = calloc(1, sizeof(*w));
	if (w != NULL)
		w->retry = timer_new(&x->gateway->process, health_poll_cb, x);
	if (w == NULL || w->retry == NULL) {
		free(w);
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	rpc_of(x)->stream = w;
	if (pb_bytes(m, HEALTH_SERVICE).len == 0) {
		health_query(x, on_health_poll);
		return;
	}
	put_status(&b, SERVICE_UNKNOWN);
	rpc_send(x, &b);
}

void
health_close(struct exchange *x)
{
	struct health_watcher *w = rpc_of(x)->stream;

	if (w == NULL)
		return;
	rpc_of(x)->stream = NULL;
	timer_free(w->retry);
	free(w);
}
