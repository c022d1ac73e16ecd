/*
 * startup.c - start raftd-gateway, and do its periodic work.
 */
#include "raftd/gateway/startup.h"

#include <sched.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/renewal_queue.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/detect_http.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/http/slow_down.h"
#include "raftd/gateway/method_table.h"
#include "raftd/gateway/route.h"
#include "raftd/gateway/watch/watch_feed.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define BODY_SPARE 65536
/* use SCHED_BATCH at or above this many requests per second */
#define BATCH_REQUESTS 2000

static bool
read_gateway_settings(struct process *d, const struct mp_map *m)
{
	uint64_t request_max = 0, ops_max = GATEWAY_TXN_OPS;
	struct gateway *g = gateway_of(d);

	if (mp_get_u64(m, "progress_ms", &g->progress_ms) < 0 ||
	    mp_opt_u64(m, "election_ms", &g->election_ms) < 0 ||
	    mp_opt_u64(m, "request_max", &request_max) < 0 ||
	    mp_opt_u64(m, "txn_ops_max", &ops_max) < 0 || ops_max > UINT32_MAX)
		return false;
	g->request_max = (size_t)request_max;
	g->txn_ops_max = (uint32_t)ops_max;
	if (request_max == 0)
		request_max = d->value_len_max;
	/* Values in JSON requests are in base64, and thus a third longer. */
	g->in_max = (size_t)request_max / 3 * 4 + BODY_SPARE;
	return true;
}

/*
 * Use SCHED_BATCH while there are many requests, and the default policy
 * otherwise.
 *
 * By default, a process that wakes up preempts a running process.  On a busy
 * machine with frequent requests, each request would interrupt the clients and
 * raftd.  With SCHED_BATCH, the gateway waits for its turn, and then handles
 * many requests at once.  If requests are rare, this wait would only delay
 * them.
 */
static void
set_scheduling(struct gateway *g)
{
	const struct sched_param none = {.sched_priority = 0};
	bool wanted = g->requests >= BATCH_REQUESTS;

	g->requests = 0;
	if (wanted != g->uses_batch &&
	    sched_setscheduler(0, wanted ? SCHED_BATCH : SCHED_OTHER, &none) ==
		0)
		g->uses_batch = wanted;
}

/* The time in which the gateway has not read does not count. */
static void
refuse_late_bodies(struct gateway *g)
{
	const uint64_t now = process_now(&g->process);
	struct exchange *x, *next;

	for (x = TAILQ_FIRST(&g->unfinished);
	     x != NULL && now - x->began_ns > EXCHANGE_BODY_NS; x = next) {
		next = TAILQ_NEXT(x, unfinished);
		if (x->conn->is_paused || x->is_held ||
		    (x->conn->resumed_ns > x->began_ns &&
			now - x->conn->resumed_ns <= EXCHANGE_BODY_NS))
			continue;
		TAILQ_REMOVE(&g->unfinished, x, unfinished);
		x->is_unfinished = false;
		exchange_refuse(x, WIRE_TIMEOUT,
		    "timeout: the request body was incomplete after 60 s");
	}
}

static void
gateway_tick(struct process *d)
{
	struct gateway *g = gateway_of(d);

	gateway_poll_raftd(g);
	auth_tick(d);
	set_scheduling(g);
	refuse_late_bodies(g);
}

static void
add_gateway_tables(struct process *d, struct fixed_tables *list)
{
	fixed_tables_add(list, "gateway_connections", d->connections,
	    d->connections_max,
	    "restart the etcd or HTTP client that leaks connections, or raise "
	    "the setting 'connections'");
}

static bool
gateway_start(struct process *d)
{
	struct gateway *g = gateway_of(d);

	TAILQ_INIT(&g->unfinished);
	g->router = &gateway_router;
	slow_down_init(g);
	call_queue_init(&g->call_queue, d);
	/* With two, raftd reads one page while the gateway converts another. */
	output_turns_init(&g->range_turns, d, 2);
	output_turns_init(&g->watch_turns, d, 1);
	method_table_init_calls(&g->calls);
	return auth_start(d);
}

static void
gateway_stop(struct process *d)
{
	struct gateway *g = gateway_of(d);

	require_leader_release(&g->require_leader);
	auth_stop(d);
	/* The queues are empty, because all connections are closed. */
	timer_stop(&g->resume);
	timer_stop(&g->call_queue.timer);
	timer_stop(&g->range_turns.timer);
	timer_stop(&g->watch_turns.timer);
}

static void
free_upstream_state(struct upstream *u)
{
	etcd_watch_free_feeds(u);
	renewal_queue_free(u);
}

const struct process_service gateway_service = {
    .program = "raftd-gateway",
    .option = "--gateway",
    .protocol = &first_protocol,
    .settings = read_gateway_settings,
    .start = gateway_start,
    .stop = gateway_stop,
    .tick = gateway_tick,
    .add_tables = add_gateway_tables,
    .is_used = etcd_watch_is_used,
    .free_state = free_upstream_state,
    .review_blocks = auth_review_blocks,
};
