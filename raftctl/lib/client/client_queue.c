/*
 * client_queue.c - send the queued calls, once per turn of the event loop.
 */
#include <event2/event.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/*
 * Number of connection attempts per server before the client reports
 * "permission denied".  The attempts take about 250 ms in total.  The client
 * retries because raftd first creates its socket, and grants other users access
 * to it a moment later.
 */
#define DENIED_ROUNDS 6
/* three to connect, and the others for servers that are as far apart */
#define FIRST_WRITE_TRIPS 10

static void
close_idle_conns(struct client *cl)
{
	struct conn *c;

	cl->has_switched = false;
	for (unsigned i = 0; i < cl->set->server_max; i++) {
		c = &cl->conns[i];
		if ((i == cl->current && !cl->reconnects) ||
		    c->state == CONN_CLOSED || conn_may_be_first(cl, c))
			continue;
		if (TAILQ_EMPTY(&c->calls))
			conn_close(c);
		else if (i != cl->current)
			cl->has_switched = true;
	}
	cl->reconnects = false;
}

/*
 * Delay the calls in the list, because the client has just tried all servers
 * without success.  If access was denied, end all these calls with an error
 * instead.  Also end any call that has the flag CLIENT_ONCE.
 */
static void
delay_calls(struct client *cl, struct call_list *list, bool is_denied)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL) {
		call_unlink(call);
		if (is_denied || (call->flags & CLIENT_ONCE) != 0)
			call_give_up(call);
		else
			call_wait(call, cl->connect_after_ns);
	}
}

/*
 * Return true if calls must wait for the response to the `hello` request.  When
 * this response arrives, handle_response() schedules the client again.
 */
static bool
waits_for_hello(const struct conn *c, const struct call *call)
{
	const struct client_set *set = c->client->set;

	if (c->is_blocked)
		return true;
	if (c->has_responded)
		return false;
	/* Only the winner of a race gets a write. */
	if (servers_count(set) > 1 && (call->flags & CLIENT_READ) == 0 &&
	    call_suits_any_server(call))
		return true;
	if (c->is_unproven || set->cluster[0] != '\0')
		return true;
	return c->uses_tls || set->group != NULL || set->explain ||
	       trace_is_sampled(&call->trace);
}

/*
 * Return true if a new write must wait, because its session has no free slot.
 */
static bool
must_be_held(const struct client *cl, const struct call *call)
{
	return (call->flags & CLIENT_SESSION) != 0 && call->seq == 0 &&
	       session_free_slots(cl) == 0;
}

/*
 * Move calls from the list cl->held to the front of the send queue, one call
 * for each free slot in the session.
 */
static void
requeue_held(struct client *cl)
{
	struct call_list list = TAILQ_HEAD_INITIALIZER(list);
	uint64_t room = TAILQ_EMPTY(&cl->held) ? 0 : session_free_slots(cl);
	struct call *call;

	for (; room > 0 && (call = TAILQ_FIRST(&cl->held)) != NULL; room--) {
		TAILQ_REMOVE(&cl->held, call, link);
		TAILQ_INSERT_TAIL(&list, call, link);
		call->place = CALL_QUEUED;
	}
	TAILQ_CONCAT(&list, &cl->queue, link);
	TAILQ_CONCAT(&cl->queue, &list, link);
}

/* Set the times of a write that was just sent. */
static void
fit_write_to_link(struct call *call, const struct conn *c)
{
	const uint64_t trip_ns = MS_NS * c->round_trip_ms;

	if (c->client->set->has_soft_deadlines && call->attempts == 1) {
		/* The caller could not know the link of a new connection. */
		if (!c->has_responded || c->responded_ns > call->begun_ns)
			call->limit_ns += FIRST_WRITE_TRIPS * trip_ns;
		if (call->limit_ns < call->sent_ns + 2 * trip_ns)
			call->limit_ns = call->sent_ns + 2 * trip_ns;
	}
	call->last_ns = call_last_send_ns(call, c->round_trip_ms);
}

static void
send_queue(struct client *cl, struct conn *c)
{
	struct call *call;
	uint64_t now = mono_ns(), wake;
	unsigned count = 0;

	while ((call = TAILQ_FIRST(&cl->queue)) != NULL) {
		if (must_be_held(cl, call)) {
			TAILQ_REMOVE(&cl->queue, call, link);
			TAILQ_INSERT_TAIL(&cl->held, call, link);
			call->place = CALL_HELD;
			continue;
		}
		if (waits_for_hello(c, call) ||
		    !session_assign_number(cl, call))
			break;
		TAILQ_REMOVE(&cl->queue, call, link);
		if (!conn_send(c, call)) {
			TAILQ_INSERT_HEAD(&cl->queue, call, link);
			break;
		}
		call->place = CALL_SENT;
		call->attempts++;
		call->sent_ns = now;
		call->explained_as = 0;
		call->answered = false;
		if (c->responded_ns > call->begun_ns)
			call->connecting_ns =
			    c->responded_ns - (c->opened_ns > call->begun_ns
						      ? c->opened_ns
						      : call->begun_ns);
		call->cancelled = (call->flags & CLIENT_READ) != 0;
		if (!call->cancelled)
			fit_write_to_link(call, c);
		wake = call_next_action_ns(call, now);
		if (call->limit_ns > wake)
			client_set_deadline(cl->set, &call->wake, wake);
		count++;
	}
	conn_flush(c);
	if (count > 0 && call != NULL && !c->write_armed)
		client_schedule(cl);
}

static void
process_queue(struct client *cl)
{
	struct conn *c;
	bool is_denied;

	if (cl->has_new_round)
		cluster_judge_round(cl);
	leader_move(cl);
	if (cl->has_switched)
		close_idle_conns(cl);
	requeue_held(cl);
	c = &cl->conns[cl->current];
	c->is_spare = false;
	if (c->check != NULL)
		conn_close(c); /* the race has consumed its greeting */
	if (TAILQ_EMPTY(&cl->queue) || leader_holds_calls(cl)) {
		if (c->ping_msgid != 0)
			conn_flush(c);
		return;
	}
	if (c->state == CONN_CLOSED) {
		if (search_holds_calls(cl))
			return;
		if (mono_ns() < cl->connect_after_ns) {
			is_denied = cl->denied >=
				    DENIED_ROUNDS * servers_count(cl->set);
			if (is_denied)
				cl->denied = 0;
			delay_calls(cl, &cl->queue, is_denied);
			delay_calls(cl, &cl->held, is_denied);
			return;
		}
		conn_open(c);
		race_skip_delay(cl);
	}
	if (c == &cl->conns[cl->current] && c->state == CONN_OPEN)
		send_queue(cl, c);
}

void
client_flush_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct client_set *set = ctx;
	struct client_list list = TAILQ_HEAD_INITIALIZER(list);
	struct client *cl;

	(void)fd;
	(void)what;
	/* Clients that are scheduled from now on are processed in the next turn
	 * of the event loop. */
	TAILQ_CONCAT(&list, &set->scheduled, schedule_link);
	while ((cl = TAILQ_FIRST(&list)) != NULL) {
		TAILQ_REMOVE(&list, cl, schedule_link);
		cl->is_scheduled = false;
		process_queue(cl);
	}
}
