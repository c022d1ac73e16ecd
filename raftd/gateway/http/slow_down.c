/*
 * slow_down.c - stop reading from the clients that have the most open calls.
 */
#include "raftd/gateway/http/slow_down.h"

#include "raftctl/lib/base/shares/share.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway/http/http2.h"
#include "raftd/gateway_common/connection.h"

/* A single user gets half of this, which is more than raftd works on. */
#define SHARED_BYTES (GATEWAY_CALL_BYTES_MAX / 2)
#define SMALL_BYTES (64u << 10) /* a connection with less never pauses */
#define CHECK_NS (10 * TIMER_MS)

bool
slow_down_has_room(const struct conn *c, size_t more)
{
	return share_fits(SHARE_HALF, usage_of_user(c, USAGE_CALLS),
	    gateway_of(c->process)->call_bytes + more, SHARED_BYTES);
}

static void
resume_cb(void *arg)
{
	struct gateway *g = arg;
	struct conn *c, *next;
	size_t more = 0; /* expected from those that have just resumed */

	for (c = TAILQ_FIRST(&g->process.paused); c != NULL; c = next) {
		next = TAILQ_NEXT(c, paused);
		if (!slow_down_has_room(c, more))
			continue;
		more += 2 * g->in_max;
		c->has_resumed = true;
		conn_resume(c);
	}
	if (!TAILQ_EMPTY(&g->process.paused))
		(void)timer_start(&g->resume, CHECK_NS);
}

void
slow_down_note_input(struct exchange *x)
{
	struct timer *resume = &x->gateway->resume;
	struct conn *c = x->conn;

	if (c->has_resumed || c->is_paused || slow_down_has_room(c, 0) ||
	    (x->is_grpc && x->header[HEADER_GRPC_TIMEOUT] != NULL) ||
	    http2_has_paced_body(c) ||
	    c->usage.bytes[USAGE_INPUT] + c->usage.bytes[USAGE_CALLS] <
		SMALL_BYTES)
		return;
	if (!TAILQ_EMPTY(&c->process->paused) || timer_start(resume, CHECK_NS))
		conn_pause(c);
}

void
slow_down_note_call(struct exchange *x)
{
	x->conn->has_resumed = false;
	slow_down_note_input(x);
}

void
slow_down_init(struct gateway *g)
{
	timer_init(&g->resume, &g->process, resume_cb, g);
}
