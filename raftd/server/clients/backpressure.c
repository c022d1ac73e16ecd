/*
 * backpressure.c - slow down the clients that send more than the host can do.
 */
#include "raftd/server/clients/backpressure.h"

bool
backpressure_lacks_room(const struct conn *c)
{
	const struct host *h = c->service->host;

	return host_pause(h) != 0 ||
	       host_client_must_yield(h, c->id,
		   c->reader.scan.pos > 0 ? c->reader.end - c->reader.start
					  : 0);
}

bool
backpressure_refuses(const struct conn *c)
{
	return c->service->turn_ns < c->impatient_until_ns ||
	       host_is_stalled(c->service->host);
}

bool
backpressure_pause(struct conn *c)
{
	if (!backpressure_lacks_room(c) || backpressure_refuses(c))
		return false;
	conn_pause(c, PAUSE_CONN_HOST);
	return true;
}

static bool
needs_notice(const struct conn *c)
{
	return c != NULL && c->wants_waiting && c->state == CONN_OPEN &&
	       (c->pause & PAUSE_CONN_OUTPUT) == 0 &&
	       ((c->pause & PAUSE_CONN_HOST) != 0 ||
		   (c->requests > 0 &&
		       host_client_waits(c->service->host, c->id)));
}

uint64_t
backpressure_notify(struct service *s)
{
	struct mp_buf b;

	if (!host_has_queue(s->host)) {
		s->notice_ns = s->turn_ns + WIRE_WAITING_NS;
		return UINT64_MAX;
	}
	if (s->turn_ns < s->notice_ns)
		return s->notice_ns;
	s->notice_ns = s->turn_ns + WIRE_WAITING_NS;
	/* Silence makes the clients try another server. */
	if (host_is_stalled(s->host))
		return s->notice_ns;
	for (uint32_t i = 0; i < s->slots; i++) {
		if (!needs_notice(s->slot[i]))
			continue;
		mp_buf_init(&b);
		frame_put_notify(&b, WIRE_WAITING);
		mp_put_array(&b, 1);
		mp_put_u64(&b, host_write_ns(s->host) / 1000000);
		conn_send_answer(s->slot[i], &b);
	}
	return s->turn_ns; /* the next turn writes the notifications */
}
