/*
 * client_link.c - measure the round trip to a server, and derive the limits of
 * a connection from it.
 *
 * The kernel measures TCP's handshake, but that may end at a nearby proxy.  The
 * response to `hello` has crossed the whole link, but may be late because the
 * server was busy.  After a late response, the client sends a second `hello` to
 * distinguish a slow link from a slow server.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/* Round trips to wait for a response, enough to retransmit a lost packet. */
#define RESPONSE_TRIPS 3
/* The kernel backs off after each lost SYN, so a new attempt is quicker. */
#define ATTEMPT_DOUBLINGS_MAX 3
/* TLS and `hello` can need three round trips behind a proxy. */
#define GREETING_DOUBLINGS 2

static void
set_round_trip(struct conn *c, uint64_t ns, bool is_certain)
{
	struct link_delay *d = c->client->set->delay;
	const uint32_t ms =
	    ns < WIRE_SLOW_MS * MS_NS ? 0 : (uint32_t)(ns / MS_NS);

	c->round_trip_ms = ms;
	if (d == NULL)
		return;
	d->estimate_ms = is_certain ? 0 : ms;
	if (is_certain && ms > d->longest_ms)
		d->longest_ms = ms;
}

void
link_note_connected(struct conn *c)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);

	if (getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &len) < 0)
		return;
	c->connect_trip_ns = info.tcpi_rtt * UINT64_C(1000);
	if (c->connect_trip_ns >= WIRE_SLOW_MS * MS_NS)
		set_round_trip(c, c->connect_trip_ns, true);
}

/* Estimate the round trip from the last greeting. */
static uint64_t
link_greeting_trip_ns(const struct conn *c)
{
	const unsigned trips = 1 + (c->endpoint->port[0] != '\0') + c->uses_tls;

	return (c->responded_ns - c->dialed_ns) / trips;
}

bool
link_note_greeting(struct conn *c)
{
	struct link_delay *d = c->client->set->delay;

	set_round_trip(c, link_greeting_trip_ns(c), false);
	if (d != NULL)
		d->is_measured = true;
	return c->round_trip_ms > 0;
}

void
link_note_pong(struct conn *c)
{
	const uint64_t greeting_ns = c->responded_ns - c->dialed_ns;
	const uint64_t ping_ns = mono_ns() - c->pinged_ns;

	c->ping_msgid = 0;
	set_round_trip(c, ping_ns < greeting_ns ? ping_ns : greeting_ns, true);
}

void
link_note_closed(struct conn *c)
{
	c->timeouts += link_is_unfinished(c) && !link_is_opening(c);
	if (c->ping_msgid != 0)
		c->round_trip_ms = c->ping_msgid = 0;
}

uint64_t
link_limit_ns(const struct conn *c, uint64_t fast_ns)
{
	return fast_ns + RESPONSE_TRIPS * MS_NS * c->round_trip_ms;
}

static uint64_t
wait_ns(const struct conn *c)
{
	const struct client_set *set = c->client->set;

	return link_limit_ns(
	    c, c->state == CONN_OPEN ? set->greet_ns : set->connect_ns);
}

void
link_begin_step(struct conn *c)
{
	unsigned doublings = c->timeouts;

	if (doublings > ATTEMPT_DOUBLINGS_MAX)
		doublings = ATTEMPT_DOUBLINGS_MAX;
	if (c->state == CONN_OPEN)
		doublings += GREETING_DOUBLINGS;
	c->give_up_ns = mono_ns() + (wait_ns(c) << doublings);
	link_wait(c);
}

void
link_wait(struct conn *c)
{
	client_set_deadline(
	    c->client->set, &c->connect_limit, mono_ns() + wait_ns(c));
}

bool
link_is_unfinished(const struct conn *c)
{
	return (c->state == CONN_CONNECTING || c->state == CONN_OPEN) &&
	       !c->has_responded && !c->sent_error;
}

bool
link_is_opening(const struct conn *c)
{
	return link_is_unfinished(c) && mono_ns() < c->give_up_ns;
}

uint32_t
link_delay_ms(const struct link_delay *d)
{
	return d->estimate_ms > d->longest_ms ? d->estimate_ms : d->longest_ms;
}

uint32_t
client_round_trip_ms(const struct client *cl)
{
	return cl->conns[cl->current].round_trip_ms;
}

bool
client_awaits_greeting(const struct client *cl)
{
	for (unsigned i = 0; i < cl->set->server_max; i++)
		if (cl->conns[i].state == CONN_OPEN &&
		    cl->conns[i].timeouts == 0 &&
		    link_is_opening(&cl->conns[i]))
			return true;
	return false;
}
