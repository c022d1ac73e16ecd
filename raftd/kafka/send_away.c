/*
 * send_away.c - make clients leave a server that has lost its majority.
 */
#include "raftd/kafka/send_away.h"

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define FETCH_KEY 1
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
