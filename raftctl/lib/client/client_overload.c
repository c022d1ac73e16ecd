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
	call->wait_until_ns = call->begun_ns + ms * MS;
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
