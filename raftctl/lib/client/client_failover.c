/*
 * client_failover.c - change the server when a connection fails.
 */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/* A slow link behind a proxy looks like silence until the greeting arrives. */
#define REDIAL_MIN_NS (4000 * MS_NS)

/* ---- failures --------------------------------------------------------- */

void
client_set_error(
    struct client *cl, enum wire_status status, const char *fmt, ...)
{
	va_list ap;

	cl->last.status = status;
	cl->last.reason = WIRE_REASON_NONE;
	cl->last.message[0] = '\0';
	cl->last.leader[0] = '\0';
	va_start(ap, fmt);
	(void)vsnprintf(cl->last.cause, sizeof(cl->last.cause), fmt, ap);
	va_end(ap);
}

const struct wire_error *
client_find_block(const struct client *cl)
{
	return cl->last.reason == WIRE_REASON_BLOCKED ? &cl->last : NULL;
}

bool
client_has_others(const struct client *cl)
{
	return servers_have_choice(cl->set) ||
	       !server_is_listed(cl->set, cl->current);
}

static void
select_next_server(struct client *cl)
{
	cl->current = server_next(cl->set, cl->current);
	cl->has_switched = true;
	client_schedule(cl);
}

void
client_switch_server(struct client *cl)
{
	/* The name may have moved away from a silent or a wrong server. */
	cl->conns[cl->current].endpoint->failed = true;
	select_next_server(cl);
}

/* ---- events of connections -------------------------------------------- */

void
client_server_failed(struct client *cl, struct conn *c)
{
	if (c != &cl->conns[cl->current])
		return;
	client_switch_server(cl);
	if (++cl->failed < servers_count(cl->set))
		return;
	cl->failed = 0;
	cl->has_new_round = true;
	cl->connect_after_ns =
	    mono_ns() + client_backoff_ns(cl->set, cl->rounds);
	if (cl->rounds < UINT16_MAX)
		cl->rounds++;
	search_begin(cl);
}

void
client_server_removed(struct client *cl, const struct conn *c)
{
	if (c == &cl->conns[cl->current])
		select_next_server(cl);
}

/*
 * Return true if the only address should get a new connection.  A load balancer
 * or a name that has moved may then lead to another server.
 */
static bool
should_dial_again(const struct client *cl, const struct conn *c)
{
	const struct call *call;

	if (client_has_others(cl) || c->endpoint->port[0] == '\0' ||
	    link_is_opening(c) || mono_ns() < c->dialed_ns + REDIAL_MIN_NS)
		return false;
	TAILQ_FOREACH (call, &c->calls, link)
		if (!call_is_repeatable(call) || (call->flags & CLIENT_ONCE))
			return false;
	return true;
}

void
client_server_silent(struct client *cl, struct conn *c)
{
	if (should_dial_again(cl, c)) {
		conn_abandon(c, "no answer");
		return;
	}
	/*
	 * Check again later, in case this server becomes the current one again.
	 */
	link_wait(c);
	if (c != &cl->conns[cl->current]) {
		cl->has_switched = true; /* the attempt may be over */
		client_schedule(cl);
		return;
	}
	client_set_error(cl, WIRE_UNREACHABLE,
	    c->state == CONN_OPEN ? "%s: no answer"
				  : "cannot connect to %s: timed out",
	    c->endpoint->text);
	client_switch_server(cl);
}

bool
conn_may_be_first(const struct client *cl, const struct conn *c)
{
	return link_is_opening(c) && !cl->conns[cl->current].has_responded;
}

void
client_server_greeted(struct client *cl, struct conn *c)
{
	c->timeouts = 0;
	cl->has_switched = true; /* close the other connections */
	if (!cl->conns[cl->current].has_responded)
		cl->current = conn_server(c);
	/* Another connection is closed before it can confirm a measurement. */
	if (c == &cl->conns[cl->current]) {
		if (link_note_greeting(c))
			conn_ping(c);
		race_note_greeting(c);
	}
	/* Their responses may be ready for this turn of the event loop. */
	for (c = cl->conns; c < cl->conns + cl->set->server_max; c++)
		if (link_is_unfinished(c) && TAILQ_EMPTY(&c->calls))
			conn_close(c);
}

void
client_take_back_reads(struct conn *c)
{
	struct client *cl = c->client;
	struct call_list later = TAILQ_HEAD_INITIALIZER(later);
	struct call *call;

	TAILQ_CONCAT(&later, &cl->queue, link);
	while ((call = TAILQ_FIRST(&c->calls)) != NULL) {
		assert(call->flags & CLIENT_READ); /* see waits_for_hello() */
		call_unlink(call);
		call_queue(call);
	}
	TAILQ_CONCAT(&cl->queue, &later, link);
}

void
client_connection_lost(struct client *cl, struct conn *c, enum wire_status why)
{
	/* If a server's first message is an error, the server has not read the
	 * requests.  Either it has too many connections, or it is not raftd. */
	bool refused = !c->has_responded && why != WIRE_UNREACHABLE;
	struct call *call;
	bool sent;

	if (c->answered && c == &cl->conns[cl->current])
		client_switch_server(cl);
	while ((call = TAILQ_FIRST(&c->calls)) != NULL) {
		/* A server cannot apply an incomplete message. */
		sent = c->written_total >= call->out_end && !refused;
		call_unlink(call);
		if (sent && call_is_repeatable(call))
			call_mark_uncertain(call);
		if (!sent || call_is_repeatable(call))
			call_retry(call, refused ? why : WIRE_UNREACHABLE);
		else
			call_end_unknown(call, c,
			    "request sent, but the connection failed before "
			    "the response");
	}
}

void
client_refused(struct client *cl, struct conn *c, const struct wire_error *e)
{
	struct call *call;
	size_t count = 0;

	client_set_error(
	    cl, e->status, "%s: %s", c->endpoint->text, e->message);
	cl->last.reason = e->reason;
	if (wire_status_info(e->status)->retry)
		/* the server will disconnect, and the client will try the next
		 * server */
		return;
	/* End only the calls that are queued now.  Their callbacks can queue
	 * new calls, which must stay in the queue for a later attempt. */
	TAILQ_FOREACH (call, &cl->queue, link)
		count++;
	for (; count > 0 && (call = TAILQ_FIRST(&cl->queue)) != NULL; count--) {
		call_unlink(call);
		if (call->maybe_applied)
			call_give_up(call);
		else
			call_fail(call, e, c->endpoint->text);
	}
}
