/*
 * client_overload.c - let a caller say how long it needs the result of a call.
 */
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

struct call *
client_last_call(const struct client *cl)
{
	return TAILQ_LAST(&cl->queue, call_list);
}

void
client_let_wait(struct call *call, uint32_t ms)
{
	call->wait_until_ns = call->begun_ns + ms * MS_NS;
}

void
client_abandon(struct call *call, bool is_certain)
{
	const bool is_read = (call->flags & CLIENT_READ) != 0;
	/* A client may leave without waiting for its write, and expect it. */
	const bool only_queued = !is_read || !is_certain;

	if (!is_read && !is_certain)
		return;
	call->wait_until_ns = 0;
	if (only_queued && !call_server_has_queue(call->client, 0))
		return;
	if (call->place == CALL_SENT)
		conn_cancel_later(call->conn, call, only_queued);
	call->is_late = true;
	if (call->place == CALL_SENT && only_queued)
		return;
	call_unlink(call);
	call->is_abandoned = true;
	call->limit_ns = mono_ns();
	call_wait(call, call->limit_ns);
}

bool
client_is_full(const struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];
	const uint64_t now_ns = mono_ns();

	/* Calls to a silent server must be sent, so that they time out. */
	if (c->state != CONN_OPEN ||
	    now_ns - c->received_ns >= 5 * WIRE_WAITING_NS)
		return false;
	return c->write_armed || conn_is_full(c) ||
	       now_ns - c->late_ns < WIRE_WAITING_NS;
}
