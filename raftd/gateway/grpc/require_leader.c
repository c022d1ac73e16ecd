/*
 * require_leader.c - fail calls early if the client requires a leader and this
 * server has lost its leader.
 */
#include "raftd/gateway/grpc/require_leader.h"

#include <string.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway_common/upstream.h"

/* After an election, the gateway refuses calls for at most this long. */
#define PROBE_MS 50
/*
 * A new stream has this long to send its first message.  Some clients, such as
 * curl, do not read an error that arrives while they are still sending.
 */
#define FIRST_MESSAGE_NS 500000000ull

/* ---- calls --------------------------------------------------------------- */

static bool
is_required(const struct exchange *x)
{
	const char *value = x->header[HEADER_HASLEADER];

	/* A repeated header has the value "true, true". */
	return value != NULL && strncmp(value, "true", 4) == 0;
}

bool
require_leader_ends(const struct exchange *x)
{
	return is_required(x) && rpc_of(x)->method->is_stream;
}

void
require_leader_fail(struct exchange *x)
{
	/* "no leader" ends a stream for good, but etcd serves nobody before it
	 * has joined.  After any other text, its clients try again. */
	const bool is_starting =
	    x->gateway->leaders_seen == 0 && rpc_of(x)->method->is_stream;

	rpc_end(x, GRPC_UNAVAILABLE,
	    is_starting ? "this server has found no leader since its start"
			: "etcdserver: no leader");
}

void
require_leader_start(struct exchange *x)
{
	struct require_leader *l = &x->gateway->require_leader;

	if (require_leader_ends(x))
		LIST_INSERT_HEAD(&l->streams, x, needs_leader);
}

bool
require_leader_check(struct exchange *x)
{
	if (!x->gateway->require_leader.is_lost || !is_required(x))
		return true;
	require_leader_fail(x);
	return false;
}

void
require_leader_close(struct exchange *x)
{
	if (x->needs_leader.le_prev != NULL)
		LIST_REMOVE(x, needs_leader);
	x->needs_leader.le_prev = NULL;
}

static void
end_streams(struct require_leader *l, uint64_t now)
{
	struct exchange *x, *next;

	for (x = LIST_FIRST(&l->streams); x != NULL; x = next) {
		next = LIST_NEXT(x, needs_leader);
		if (now - x->began_ns < FIRST_MESSAGE_NS)
			continue;
		require_leader_close(x);
		require_leader_fail(x);
	}
}

/* ---- probes -------------------------------------------------------------- */

static void
on_probe(const struct client_reply *r, void *ctx)
{
	struct gateway *g = ctx;
	struct require_leader *l = &g->require_leader;

	l->is_probing = false;
	l->is_lost = r->status == WIRE_NO_LEADER;
	if (!l->is_lost)
		return;
	end_streams(l, process_now(&g->process));
	timer_start_if_idle(l->retry, PROBE_MS);
}

/* Send a request that only a leader can answer, and that changes nothing. */
static void
send_probe(struct gateway *g)
{
	struct require_leader *l = &g->require_leader;

	if (l->is_probing)
		return;
	l->is_probing = upstream_call(g->self, "members", mp_span(NULL, 0),
			    CLIENT_READ | CLIENT_ONCE, GATEWAY_REQUEST_MS,
			    on_probe, g) == 0;
	if (!l->is_probing)
		timer_start_if_idle(l->retry, PROBE_MS);
}

static void
probe_retry_cb(void *arg)
{
	send_probe(arg);
}

void
require_leader_probe(struct gateway *g)
{
	struct require_leader *l = &g->require_leader;

	if (g->leader != 0)
		return;
	if (l->retry == NULL)
		l->retry = timer_new(&g->process, probe_retry_cb, g);
	if (l->retry != NULL)
		send_probe(g);
}

void
require_leader_release(struct require_leader *l)
{
	timer_free(l->retry);
	l->retry = NULL;
}
