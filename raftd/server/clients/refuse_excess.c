/*
 * refuse_excess.c - refuse the requests that an overloaded server cannot queue.
 */
#include "raftd/server/clients/refuse_excess.h"

#include "raftd/host/dispatch/method.h"
#include "raftd/server/clients/backpressure.h"

/* A cancellation affects its connection for this long. */
#define IMPATIENT_NS UINT64_C(1000000000)
/* Further reads of a turn must not delay other clients or the heartbeats. */
#define CONN_READS_MAX 16
#define CONN_REQUESTS_MAX 64
#define TURN_READS_MAX 256

static bool
is_write(const struct conn *c, struct mp_span method)
{
	const struct fsm_method *m =
	    method_find(host_machine(c->service->host), method);

	return m != NULL && m->kind == FSM_COMMAND;
}

void
excess_note_error(struct conn *c, const struct host_reply *reply)
{
	/* The clients of a gateway share a connection, but no time limit. */
	if (reply->error->reason == WIRE_REASON_OVERLOADED && !c->represents &&
	    is_write(c, reply->method))
		c->short_queue_until_ns = c->service->turn_ns + IMPATIENT_NS;
}

/* Spare notifications, because their sender would not learn of a refusal. */
static bool
would_wait_in_vain(const struct conn *c, const struct frame *f)
{
	return c->service->turn_ns < c->short_queue_until_ns &&
	       f->type == FRAME_REQUEST &&
	       host_client_waits(c->service->host, c->id) &&
	       is_write(c, f->method);
}

static bool
lacks_room(const struct conn *c, const struct frame *f)
{
	const struct service *s = c->service;

	return c->requests >= s->opt.requests_max || host_pause(s->host) != 0 ||
	       host_client_must_yield(s->host, c->id, f->call.len);
}

bool
excess_refuse(struct conn *c, const struct frame *f)
{
	static const struct wire_error overloaded = {.status = WIRE_BUSY,
	    .reason = WIRE_REASON_OVERLOADED,
	    .message = "too many requests: the server is overloaded"};

	if (f->type == FRAME_NOTIFY && mp_span_eq(f->method, "cancel")) {
		c->impatient_until_ns = c->service->turn_ns + IMPATIENT_NS;
		return false;
	}
	if (!would_wait_in_vain(c, f) &&
	    !(lacks_room(c, f) && backpressure_refuses(c)))
		return false;
	c->service->stat.flooded++;
	if (f->type == FRAME_REQUEST)
		conn_send_failure(c, f->msgid, &overloaded);
	return true;
}

bool
excess_may_read_on(struct conn *c, unsigned reads, uint64_t requests)
{
	struct service *s = c->service;

	if (s->turn_ns >= c->impatient_until_ns || reads >= CONN_READS_MAX ||
	    requests >= CONN_REQUESTS_MAX || s->further_reads >= TURN_READS_MAX)
		return false;
	s->further_reads++;
	return true;
}
