/*
 * send_away.c - make clients leave a server that cannot serve them.
 */
#include "raftd/kafka/send_away.h"

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/api.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define FETCH_KEY 1
#define METADATA_KEY 3
#define FIND_COORDINATOR_KEY 10
#define DESCRIBE_CLUSTER_KEY 60
/* A Fetch that was reading when its group was lost begins to wait by then. */
#define FETCHES_NS (1000 * TIMER_MS)

/*
 * Respond to waiting fetches, so that the next Fetch gets the error.  The
 * coordinator ends the waits of consumer groups when it resigns.
 */
static void
end_fetches(struct request_queue *q)
{
	struct request *r;

	TAILQ_FOREACH (r, &q->open, entry)
		if (r->api->key == FETCH_KEY && r->is_started && !r->is_done &&
		    r->calls == 0 && r->next == NULL)
			r->api->handler->end_wait(r);
}

/*
 * Return true if a client has its responses, and had time to read them.  A
 * client on a slow link needs longer to get from its handshake to Metadata.
 */
static bool
is_served(const struct conn *c, uint64_t now)
{
	const struct request_queue *q = c->state;

	return q->is_past_handshake && TAILQ_EMPTY(&q->open) &&
	       q->next == NULL && c->out.len == 0 &&
	       now - c->active_ns >= PROCESS_REACTION_NS;
}

void
send_clients_away(struct kafka *k)
{
	const uint64_t now = process_now(&k->process);
	const bool is_recent =
	    k->cluster.lost_ns != 0 && now - k->cluster.lost_ns < FETCHES_NS;
	struct conn *c;

	if (!is_recent && !k->cluster.is_cut_off)
		return;
	TAILQ_FOREACH (c, &k->process.conns, link) {
		if (c->is_dead || c->protocol == NULL)
			continue;
		if (is_recent)
			end_fetches(c->state);
		if (k->cluster.is_cut_off && is_served(c, now))
			conn_abort(c);
	}
}

static bool
names_servers(const struct api *api)
{
	return api->key == METADATA_KEY || api->key == FIND_COORDINATOR_KEY ||
	       api->key == DESCRIBE_CLUSTER_KEY;
}

bool
send_away_refuses(const struct request *r)
{
	const struct kafka *k = r->kafka;
	int32_t other;

	if (r->api->needs_no_cluster || !cluster_has_no_replica(k))
		return false;
	/* If no server can be named, let the client try its next address. */
	other = listeners_controller(r);
	return !names_servers(r->api) || other == -1 ||
	       other == k->cluster.self;
}
