/*
 * sim_network.c - the network between the servers.
 */
#include "tests/sim/sim_network.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"
#include "raftd/server/peers/link_advice.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/parse_messages.h"
#include "tests/sim/sim_server.h"

#define SLOTS_MAX 65536 /* datagrams in transit */
#define REPLAY_MAX 256	/* old messages stored for replay */

struct segment {
	uint64_t at;
	uint8_t *data;
	size_t len;
	bool corrupt;
};

/* A connection between two servers, and its state at each end. */
struct link {
	unsigned from, to;
	uint64_t from_id, to_id; /* members at the ends of the connection */
	uint32_t generation;	 /* number of the connection */
	bool alive;		 /* not broken */
	bool from_up;		 /* up, according to the dialing server */
	bool to_up;		 /* up, according to the other server */
	bool dial_queued;
	bool deliver_queued;
	bool cut;
	bool closing;	  /* closed, but data is still in transit */
	uint64_t backoff; /* wait before the next dial; 0: the minimum */
	uint64_t clogged_until;
	struct segment *seg; /* a ring buffer */
	size_t head, count, cap;
	size_t backlog;
	uint64_t last_at;
	struct frame_reader reader;
};

struct datagram {
	unsigned from, to;
	uint8_t *data;
	size_t len;
	uint32_t generation;
};

struct net {
	struct prng prng;
	struct link link[SIM_SERVERS_MAX][SIM_SERVERS_MAX];
	uint32_t peers[SIM_SERVERS_MAX]; /* servers to dial, one bit each */
	bool reliable;
	struct {
		uint64_t delay, bytes_per_s;
	} slow[SIM_SERVERS_MAX];
	struct datagram *slot;
	uint32_t *free_slot;
	uint32_t slot_count, free_count;
	struct datagram replay[REPLAY_MAX];
	unsigned replay_count;
};

void
net_init(struct sim *sim)
{
	struct net *n = nonnull(calloc(1, sizeof(*n)));

	prng_init(&n->prng, sim->options.seed, PRNG_NET);
	for (unsigned i = 0; i < SIM_SERVERS_MAX; i++) {
		for (unsigned k = 0; k < SIM_SERVERS_MAX; k++) {
			n->link[i][k].from = i;
			n->link[i][k].to = k;
			frame_reader_init(
			    &n->link[i][k].reader, WIRE_FRAME_LEN_MAX);
		}
	}
	sim->net = n;
}

static void
discard_segments(struct link *l)
{
	for (; l->count > 0; l->count--) {
		free(l->seg[l->head].data);
		l->head = (l->head + 1) % l->cap;
	}
	l->backlog = 0;
}

void
net_free(struct net *n)
{
	if (n == NULL)
		return;
	for (unsigned i = 0; i < SIM_SERVERS_MAX; i++) {
		for (unsigned k = 0; k < SIM_SERVERS_MAX; k++) {
			struct link *l = &n->link[i][k];

			discard_segments(l);
			free(l->seg);
			frame_reader_release(&l->reader);
		}
	}
	for (uint32_t i = 0; i < n->slot_count; i++)
		free(n->slot[i].data);
	for (unsigned i = 0; i < n->replay_count; i++)
		free(n->replay[i].data);
	free(n->slot);
	free(n->free_slot);
	free(n);
}

static uint64_t
draw_delay(struct sim *sim)
{
	const struct swarm *c = &sim->conf;

	return (c->delay_floor_us + c->slow_link_us) * SIM_US +
	       prng_exp(&sim->net->prng, c->delay_us * SIM_US) + 1;
}

static struct link *
link_of(struct sim *sim, unsigned from, unsigned to)
{
	return &sim->net->link[from][to];
}

static uint64_t
link_number(const struct link *l)
{
	return (uint64_t)l->from * SIM_SERVERS_MAX + l->to;
}

/* ---- connections -------------------------------------------------------- */

static void
schedule_dial(struct sim *sim, struct link *l, uint64_t wait)
{
	if (l->dial_queued || l->from == l->to ||
	    !(sim->net->peers[l->from] & (1u << l->to)))
		return;
	l->dial_queued = true;
	sim_schedule(sim, wait, EV_LINK_DIAL, l->from, link_number(l), 0);
}

/*
 * Return the time until the next dial.  It doubles after each failure, as in
 * raftd.
 */
static uint64_t
next_backoff(struct sim *sim, struct link *l)
{
	uint64_t ns = l->backoff != 0 ? l->backoff : sim->conf.dial_ms * SIM_MS;
	uint64_t most = sim->conf.election_us * SIM_US / 4;

	l->backoff = ns < most / 2 ? ns * 2 : most;
	return ns / 2 + prng_below(&sim->net->prng, ns);
}

static void
notify_dialer(struct sim *sim, struct link *l)
{
	struct server *s = sim->server[l->from];

	if (!l->from_up)
		return;
	l->from_up = false;
	if (server_is_up(s)) {
		host_link_down(s->host, l->to_id);
		server_wake(s);
		schedule_dial(sim, l, next_backoff(sim, l));
		if (sim->owner.link_down != NULL)
			sim->owner.link_down(sim->owner.ctx, s);
	}
}

static void
notify_acceptor(struct sim *sim, struct link *l)
{
	struct server *s = sim->server[l->to];

	if (!l->to_up)
		return;
	l->to_up = false;
	if (server_is_up(s)) {
		host_peer_gone(s->host, l->from_id, server_time(s));
		server_wake(s);
	}
}

/*
 * Break a connection.  Each end notices it at a different time.  If silently is
 * true, the ends receive no reset and notice it only by a timeout.
 */
static void
link_break(struct sim *sim, struct link *l, bool silently)
{
	uint64_t slow = silently ? sim->conf.link_timeout_ms * SIM_MS : 0;
	struct prng *p = &sim->net->prng;

	if (!l->alive)
		return;
	mark(MARK_LINK_BROKEN);
	if (l->count > 0)
		mark(MARK_LINK_LOST_SUFFIX);
	l->alive = false;
	discard_segments(l);
	sim_schedule(sim, draw_delay(sim) + prng_below(p, slow + 1),
	    EV_LINK_NOTICE, l->from, link_number(l), l->generation);
	sim_schedule(sim, draw_delay(sim) + prng_below(p, slow + 1),
	    EV_LINK_NOTICE, l->to, link_number(l), l->generation);
}

static void
on_notice(struct sim *sim, const struct event *ev)
{
	struct link *l = link_of(sim, (unsigned)(ev->a / SIM_SERVERS_MAX),
	    (unsigned)(ev->a % SIM_SERVERS_MAX));
	struct server *s = sim->server[ev->target];

	if (l->generation != ev->b || l->alive || s == NULL)
		return;
	if (server_defer(s, ev))
		return;
	if (ev->target == l->from)
		notify_dialer(sim, l);
	else
		notify_acceptor(sim, l);
}

static bool
is_reachable(struct sim *sim, struct link *l)
{
	struct server *to = sim->server[l->to];

	return server_is_up(to) && !to->stopping && to->fatal == 0 &&
	       to->paused_until == 0 && !l->cut &&
	       !link_of(sim, l->to, l->from)->cut;
}

/*
 * Tell the dialed server why its hello was refused.  It has already accepted
 * the connection.
 */
static void
send_refusal(struct server *from, struct server *to, const char *why)
{
	struct frame frame;
	struct mp_buf b;

	mp_buf_init(&b);
	host_hello_put_removed(from->host, why, &b);
	if (b.len > 0 && frame_parse(b.data, b.len, &frame) == 0) {
		host_peer_linked(to->host, from->id, server_time(to));
		(void)host_peer_message(to->host, from->id, &frame);
		host_peer_gone(to->host, from->id, server_time(to));
		mark(MARK_REMOVED_DIALED);
	}
	mp_buf_release(&b);
}

/* Exchange the hellos.  Return true if both servers accept the link. */
static bool
exchange_hellos(struct server *from, struct server *to, uint64_t id, bool seeks)
{
	struct host_hello hello = {0};
	const char *why;
	char cause[256];
	bool is_refused;

	host_hello_fill(from->host, id, &hello);
	hello.seeks = seeks;
	why = host_hello_check(to->host, &hello, server_time(to));
	is_refused = why != NULL;
	if (host_hello_reason(why) == WIRE_REASON_OTHER_ID) {
		snprintf(cause, sizeof(cause),
		    "refused: " LINK_OTHER_ID "%" PRIu64
		    ", not to server %" PRIu64,
		    to->id, id);
	} else if (is_refused) {
		snprintf(cause, sizeof(cause), "refused: %s", why);
	} else if (to->fatal == 0) {
		host_hello_fill(to->host, from->id, &hello);
		why = host_hello_check(from->host, &hello, server_time(from));
		if (why != NULL && from->fatal == 0)
			send_refusal(from, to, why);
		snprintf(cause, sizeof(cause), "%s", why != NULL ? why : "");
	}
	server_wake(to);
	server_wake(from);
	/* After a fatal error, raftd exits without responding. */
	if (to->fatal != 0 || from->fatal != 0)
		return false;
	if (why == NULL)
		return true;
	sim_log(from->sim, "s%u -> s%u refused: %s", from->number + 1,
	    to->number + 1, why);
	mark(MARK_HELLO_REFUSED);
	if (from->removed)
		mark(MARK_REMOVED_ASKS);
	host_link_failed(
	    from->host, id, is_refused, host_hello_reason(why), cause);
	return false;
}

static void
link_open(struct sim *sim, struct link *l)
{
	struct server *from = sim->server[l->from], *to = sim->server[l->to];

	l->generation++;
	l->from_id = from->id;
	l->to_id = to->id;
	l->alive = l->from_up = l->to_up = true;
	l->last_at = 0;
	l->closing = false;
	l->backoff = 0;
	discard_segments(l);
	frame_reader_release(&l->reader);
	frame_reader_init(&l->reader, WIRE_FRAME_LEN_MAX);
	mark(MARK_LINK_UP);
	host_peer_linked(to->host, from->id, server_time(to));
	host_link_up(from->host, to->id);
}

static void
on_dial(struct sim *sim, struct link *l)
{
	struct server *from = sim->server[l->from], *to = sim->server[l->to];

	l->dial_queued = false;
	if (!server_is_up(from) || from->stopping || l->from_up ||
	    !(sim->net->peers[l->from] & (1u << l->to)))
		return;
	if (from->fatal != 0 || !is_reachable(sim, l)) {
		schedule_dial(sim, l, next_backoff(sim, l));
		return;
	}
	notify_acceptor(sim, l); /* an earlier connection has ended */
	if (exchange_hellos(from, to, to->id, false))
		link_open(sim, l);
	else if (to->fatal != 0 || from->fatal != 0)
		schedule_dial(sim, l, next_backoff(sim, l));
	else
		schedule_dial(sim, l, sim->conf.election_us * SIM_US / 4);
}

bool
net_connect(struct server *from, struct server *to, uint64_t id, bool seeks)
{
	struct sim *sim = from->sim;
	struct link *l = link_of(sim, from->number, to->number);

	if (l->cut)
		return false;
	/* An earlier connection between the two machines has ended. */
	if (to->sim == sim && to->id == id) {
		notify_dialer(sim, l);
		notify_acceptor(sim, l);
	}
	if (!exchange_hellos(from, to, id, seeks))
		return false;
	link_open(sim, l);
	return true;
}

/* Return the link to a member, if the dialing server thinks that it is up. */
static struct link *
find_link(struct sim *sim, unsigned from, uint64_t id)
{
	for (unsigned i = 0; i < sim->server_count; i++) {
		struct link *l = link_of(sim, from, i);

		if (l->from_up && l->to_id == id)
			return l;
	}
	return NULL;
}

/*
 * Close a connection for the dialing server, whose host needs no notification.
 */
static void
link_close(struct sim *sim, struct link *l)
{
	uint64_t wait = l->last_at > sim->now ? l->last_at - sim->now : 0;

	l->from_up = false;
	if (!l->alive || l->closing)
		return;
	l->closing = true;
	sim_schedule(sim, wait + 1, EV_LINK_BROKEN, l->from, link_number(l),
	    l->generation);
}

void
net_disconnect(struct server *from, uint64_t id)
{
	struct link *l = find_link(from->sim, from->number, id);

	if (l != NULL)
		link_close(from->sim, l);
}

void
net_set_peers(struct sim *sim, unsigned number, uint32_t wanted)
{
	sim->net->peers[number] = wanted;
	if (!server_is_up(sim->server[number]))
		return;
	for (unsigned i = 0; i < sim->server_count; i++) {
		struct link *l = link_of(sim, number, i);

		if (!(wanted & (1u << i)))
			link_close(sim, l);
		else if (!l->from_up)
			schedule_dial(sim, l, draw_delay(sim));
	}
}

void
net_server_up(struct sim *sim, unsigned number)
{
	for (unsigned i = 0; i < sim->server_count; i++)
		if (i != number)
			schedule_dial(
			    sim, link_of(sim, number, i), draw_delay(sim));
}

void
net_server_down(struct sim *sim, unsigned number, bool power)
{
	for (unsigned i = 0; i < sim->server_count; i++) {
		struct link *out = link_of(sim, number, i);
		struct link *in = link_of(sim, i, number);

		if (i == number)
			continue;
		link_break(sim, out, power);
		link_break(sim, in, power);
		out->from_up = false;
		in->to_up = false;
	}
}

/* ---- sending ------------------------------------------------------------ */

static void
schedule_delivery(struct sim *sim, struct link *l, uint64_t at)
{
	if (l->deliver_queued)
		return;
	l->deliver_queued = true;
	events_add(
	    &sim->events, at, EV_DELIVER, (uint16_t)l->to, link_number(l), 0);
}

/* Return when a message arrives.  The links of a server share its rate. */
static uint64_t
get_arrival(struct sim *sim, struct link *l, size_t len)
{
	const struct net *n = sim->net;
	const uint64_t rate = n->slow[l->from].bytes_per_s;
	uint64_t at = sim->now + draw_delay(sim), busy = 1;

	if (!n->reliable)
		at += n->slow[l->from].delay;
	if (at < l->last_at)
		at = l->last_at;
	if (n->reliable || rate == 0)
		return at;
	for (unsigned i = 0; i < sim->server_count; i++)
		busy += i != l->to && n->link[l->from][i].count > 0;
	return at + busy * len * SIM_S / rate;
}

static void
send_segment(struct sim *sim, struct link *l, uint8_t *data, size_t len)
{
	struct segment *s;
	uint64_t at = get_arrival(sim, l, len);

	if (!l->alive) {
		free(data);
		return;
	}
	if (l->count == l->cap) {
		size_t cap = l->cap == 0 ? 16 : l->cap * 2;
		struct segment *seg = nonnull(malloc(cap * sizeof(*seg)));

		for (size_t i = 0; i < l->count; i++)
			seg[i] = l->seg[(l->head + i) % l->cap];
		free(l->seg);
		l->seg = seg;
		l->head = 0;
		l->cap = cap;
	}
	l->last_at = at;
	s = &l->seg[(l->head + l->count++) % l->cap];
	*s = (struct segment){at, data, len, false};
	l->backlog += len;
	schedule_delivery(sim, l, at);
}

static uint32_t
add_slot(struct net *n)
{
	if (n->free_count > 0)
		return n->free_slot[--n->free_count];
	if (n->slot_count % 1024 == 0) {
		size_t cap = n->slot_count + 1024;

		n->slot = nonnull(realloc(n->slot, cap * sizeof(*n->slot)));
		n->free_slot =
		    nonnull(realloc(n->free_slot, cap * sizeof(*n->free_slot)));
	}
	return n->slot_count++;
}

static void
schedule_datagram(struct sim *sim, unsigned from, unsigned to,
    const uint8_t *data, size_t len, uint64_t wait)
{
	struct net *n = sim->net;
	uint32_t i;
	uint8_t *copy;

	if (n->slot_count - n->free_count >= SLOTS_MAX)
		return;
	i = add_slot(n);
	copy = nonnull(malloc(len));
	memcpy(copy, data, len);
	n->slot[i] = (struct datagram){
	    from, to, copy, len, link_of(sim, from, to)->generation};
	sim_schedule(sim, wait, EV_DATAGRAM, to, i, 0);
}

static void
send_datagram(struct sim *sim, struct link *l, uint8_t *data, size_t len,
    bool stream_only)
{
	struct net *n = sim->net;
	const struct swarm *c = &sim->conf;
	uint64_t wait = draw_delay(sim);
	struct datagram *old;

	if (!n->reliable && prng_ppm(&n->prng, (uint32_t)c->loss_ppm)) {
		mark(MARK_NET_LOST);
		free(data);
		return;
	}
	if (!n->reliable && prng_ppm(&n->prng, 20000)) {
		wait *= 1 + prng_below(&n->prng, 100);
		mark(MARK_NET_LATE);
	}
	schedule_datagram(sim, l->from, l->to, data, len, wait);
	if (stream_only || n->reliable) {
		free(data);
		return;
	}
	if (prng_ppm(&n->prng, (uint32_t)c->dup_ppm)) {
		mark(MARK_NET_DOUBLED);
		schedule_datagram(sim, l->from, l->to, data, len,
		    draw_delay(sim) * (1 + prng_below(&n->prng, 10)));
	}
	if (c->replay_ppm > 0) {
		unsigned i = n->replay_count < REPLAY_MAX
				 ? n->replay_count++
				 : (unsigned)prng_below(&n->prng, REPLAY_MAX);

		free(n->replay[i].data);
		n->replay[i] = (struct datagram){l->from, l->to, data, len, 0};
		data = NULL;
		if (prng_ppm(&n->prng, (uint32_t)c->replay_ppm)) {
			old = &n->replay[prng_below(&n->prng, n->replay_count)];
			mark(MARK_NET_REPLAYED);
			schedule_datagram(sim, old->from, old->to, old->data,
			    old->len, draw_delay(sim));
		}
	}
	free(data);
}

void
net_send(struct sim *sim, unsigned from, uint64_t to_id,
    const struct piece *pieces, unsigned count)
{
	struct link *l = find_link(sim, from, to_id);
	uint8_t *data;
	size_t len = 0, at = 0;
	bool stream_only;

	for (unsigned i = 0; i < count; i++)
		len += pieces[i].len;
	if (l == NULL || len == 0)
		return;
	if (!l->alive && is_reachable(sim, l)) {
		/* The other machine no longer knows the connection and sends a
		 * reset. */
		sim_schedule(sim, 2 * draw_delay(sim), EV_LINK_NOTICE, from,
		    link_number(l), l->generation);
	}
	data = nonnull(malloc(len));
	for (unsigned i = 0; i < count; i++) {
		memcpy(data + at, pieces[i].p, pieces[i].len);
		at += pieces[i].len;
	}
	sim->server[from]->traffic.sent += len;
	sim_trace_bytes(sim, data, len);
	stream_only = peer_messages_check(sim, from, l->to, data, len);
	if (sim->conf.datagram)
		send_datagram(sim, l, data, len, stream_only);
	else
		send_segment(sim, l, data, len);
}

size_t
net_backlog(struct sim *sim, unsigned from, uint64_t to_id)
{
	const struct link *l = find_link(sim, from, to_id);

	return l != NULL ? l->backlog : SIZE_MAX;
}

/* ---- receiving ---------------------------------------------------------- */

/*
 * Pass received bytes to the server.  Return false if it closes the connection.
 */
static bool
receive_segment(struct sim *sim, struct link *l, const struct segment *seg)
{
	struct server *to = sim->server[l->to];
	uint64_t from_id = l->from_id;
	size_t done = 0;

	to->traffic.received += seg->len;
	while (done < seg->len) {
		struct frame frame;
		size_t room, n = seg->len - done;
		uint8_t *dst = frame_room(&l->reader, &room);
		int r;

		if (dst == NULL)
			return false;
		if (n > room)
			n = room;
		/* A read can return any part of the data. */
		if (n > 1 && prng_ppm(&sim->net->prng, 50000))
			n = 1 + prng_below(&sim->net->prng, n - 1);
		memcpy(dst, seg->data + done, n);
		frame_filled(&l->reader, n);
		done += n;
		while ((r = frame_next(&l->reader, &frame)) == 1)
			if (host_peer_message(to->host, from_id, &frame) < 0)
				return false;
		if (r < 0)
			return false;
	}
	return true;
}

static void
on_deliver(struct sim *sim, struct link *l, const struct event *ev)
{
	struct server *to = sim->server[l->to];
	bool ok = true, garbage = false;

	l->deliver_queued = false;
	if (!l->alive || l->count == 0 || l->cut)
		return;
	if (l->clogged_until > sim->now) {
		schedule_delivery(sim, l, l->clogged_until);
		return;
	}
	if (server_defer(to, ev)) {
		l->deliver_queued = true;
		return;
	}
	while (ok && l->count > 0 && l->seg[l->head].at <= sim->now) {
		struct segment seg = l->seg[l->head];

		l->head = (l->head + 1) % l->cap;
		l->count--;
		l->backlog -= seg.len;
		check_received(to, l->from);
		ok = receive_segment(sim, l, &seg);
		garbage = garbage || seg.corrupt;
		free(seg.data);
		if (garbage)
			break;
	}
	server_wake(to);
	if (!ok || garbage) {
		if (!garbage) {
			sim_fail(sim, "s%u rejects a message from s%u",
			    l->to + 1, l->from + 1);
			return;
		}
		mark(ok ? MARK_GARBAGE_PENDING : MARK_GARBAGE_REFUSED);
		link_break(sim, l, false);
		return;
	}
	if (l->count > 0)
		schedule_delivery(sim, l, l->seg[l->head].at);
}

static void
on_datagram(struct sim *sim, const struct event *ev)
{
	struct net *n = sim->net;
	uint32_t i = (uint32_t)ev->a;
	struct datagram d = n->slot[i];
	struct link *l = link_of(sim, d.from, d.to);
	struct server *to = sim->server[d.to];
	struct frame frame;

	if (server_defer(to, ev))
		return;
	n->slot[i].data = NULL;
	n->free_slot[n->free_count++] = i;
	if (l->to_up && !l->cut && l->clogged_until <= sim->now &&
	    server_is_up(to)) {
		check_received(to, d.from);
		for (size_t at = 0; at < d.len;) {
			size_t k =
			    peer_frame_read(d.data + at, d.len - at, &frame);

			/* Messages that rely on an ordered stream are lost with
			 * their connection. */
			if (k == 0 || (d.generation != l->generation &&
					  !peer_frame_is_raft(&frame)))
				break;
			if (host_peer_message(
				to->host, sim->server[d.from]->id, &frame) < 0)
				sim_fail(sim, "s%u rejects a message from s%u",
				    d.to + 1, d.from + 1);
			at += k;
		}
		server_wake(to);
	}
	free(d.data);
}

void
net_event(struct sim *sim, const struct event *ev)
{
	struct link *l;

	if (ev->type == EV_DATAGRAM) {
		on_datagram(sim, ev);
		return;
	}
	if (ev->type == EV_LINK_NOTICE) {
		on_notice(sim, ev);
		return;
	}
	l = link_of(sim, (unsigned)(ev->a / SIM_SERVERS_MAX),
	    (unsigned)(ev->a % SIM_SERVERS_MAX));
	if (ev->type == EV_LINK_DIAL) {
		on_dial(sim, l);
	} else if (ev->type == EV_DELIVER) {
		on_deliver(sim, l, ev);
	} else if (ev->type == EV_LINK_BROKEN && l->generation == ev->b &&
		   l->closing) {
		link_break(sim, l, false);
	} else if (ev->type == EV_LINK_BROKEN && l->generation == ev->b &&
		   (l->cut || link_of(sim, l->to, l->from)->cut)) {
		link_break(sim, l, true);
	}
}

/* ---- faults ------------------------------------------------------------- */

bool
net_is_cut(struct sim *sim, unsigned from, unsigned to)
{
	const struct link *l = link_of(sim, from, to);

	return l->cut || l->clogged_until > sim->now;
}

void
net_cut(struct sim *sim, unsigned from, unsigned to, bool cut)
{
	struct link *l = link_of(sim, from, to);
	struct link *back = link_of(sim, to, from);
	uint64_t limit = sim->conf.link_timeout_ms * SIM_MS;

	if (from == to || l->cut == cut)
		return;
	l->cut = cut;
	if (!cut) {
		if (l->count > 0)
			schedule_delivery(sim, l, sim->now + draw_delay(sim));
		return;
	}
	mark(MARK_NET_CUT);
	/* Neither data nor acknowledgements get through, so both connections
	 * between these servers time out. */
	sim_schedule(sim, prng_exp(&sim->net->prng, limit), EV_LINK_BROKEN,
	    l->from, link_number(l), l->generation);
	sim_schedule(sim, prng_exp(&sim->net->prng, limit), EV_LINK_BROKEN,
	    back->from, link_number(back), back->generation);
}

/* End a clog and deliver the delayed data soon. */
static void
end_clog(struct sim *sim, struct link *l)
{
	if (l->clogged_until <= sim->now)
		return;
	l->clogged_until = 0;
	l->deliver_queued = false;
	schedule_delivery(sim, l, sim->now + draw_delay(sim));
}

void
net_heal(struct sim *sim)
{
	for (unsigned i = 0; i < sim->server_count; i++) {
		for (unsigned k = 0; k < sim->server_count; k++) {
			struct link *l = link_of(sim, i, k);

			net_cut(sim, i, k, false);
			end_clog(sim, l);
		}
	}
}

void
net_clog(struct sim *sim, unsigned from, unsigned to, uint64_t length)
{
	if (length == 0) {
		end_clog(sim, link_of(sim, from, to));
		return;
	}
	mark(MARK_NET_CLOGGED);
	link_of(sim, from, to)->clogged_until = sim->now + length;
}

void
net_reset(struct sim *sim, unsigned from, unsigned to)
{
	link_break(sim, link_of(sim, from, to), false);
}

void
net_slow_down(
    struct sim *sim, unsigned from, uint64_t delay, uint64_t bytes_per_s)
{
	sim->net->slow[from].delay = delay;
	sim->net->slow[from].bytes_per_s = bytes_per_s;
}

void
net_corrupt(struct sim *sim, unsigned from, unsigned to)
{
	struct link *l = link_of(sim, from, to);
	struct prng *p = &sim->net->prng;
	struct segment *s;
	uint8_t *copy;
	size_t i;

	if (!l->alive || l->count == 0)
		return;
	i = prng_below(p, l->count);
	s = &l->seg[(l->head + i) % l->cap];
	copy = nonnull(malloc(s->len));
	memcpy(copy, s->data, s->len);
	switch (prng_below(p, 3)) {
	case 0:
		prng_bytes(p, copy, s->len);
		break;
	case 1:
		copy[prng_below(p, s->len)] ^=
		    (uint8_t)(1 + prng_below(p, 255));
		break;
	default:
		prng_bytes(p, copy + s->len / 2, s->len - s->len / 2);
		break;
	}
	/* Ignore the change if the result is another valid message.  The
	 * protocol relies on TCP's checksum to detect this. */
	if (peer_messages_valid(copy, s->len)) {
		free(copy);
		return;
	}
	free(s->data);
	s->data = copy;
	s->corrupt = true;
}

void
net_stop_faults(struct sim *sim)
{
	sim->net->reliable = true;
}
