/*
 * client_overload.c - spare a busy server the calls whose result nobody needs.
 */
#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/* A call that may wait keeps this much time, in addition to what it needs. */
#define SPARE_NS (2000 * MS)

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

bool
overload_has_queue(const struct client *cl, uint64_t since_ns)
{
	const struct conn *c = &cl->conns[cl->current];

	return c->state == CONN_OPEN && c->waiting_ns > since_ns &&
	       mono_ns() - c->waiting_ns < 5 * WIRE_WAITING_NS;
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
	if (only_queued && !overload_has_queue(call->client, 0))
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

/* Give each call that may wait at least until `needed_ns`. */
static void
extend_calls(struct call_list *list, uint64_t needed_ns, uint32_t trip_ms)
{
	struct call *call;

	TAILQ_FOREACH (call, list, link) {
		if (call->limit_ns >= MIN(needed_ns, call->wait_until_ns))
			continue;
		call->limit_ns = MIN(needed_ns + SPARE_NS, call->wait_until_ns);
		call->last_ns = call->flags & CLIENT_READ
				    ? call->limit_ns
				    : call_last_send_ns(call, trip_ms);
		/* A sent call finds its next deadline by itself. */
		if (call->place != CALL_SENT)
			client_set_deadline(call->client->set, &call->wake,
			    call_latest_check_ns(call));
	}
}

/* Even a call with little time may wait for a third of it. */
static bool
is_late(const struct call *call, uint64_t now_ns, uint64_t answer_ns)
{
	return answer_ns >= call->limit_ns && !call->maybe_applied &&
	       now_ns - call->begun_ns >= (call->limit_ns - call->begun_ns) / 3;
}

void
overload_handle_waiting(struct conn *c, struct mp_span params)
{
	const uint64_t now_ns = mono_ns();
	const uint64_t read_ns =
	    now_ns + 2 * WIRE_WAITING_NS + c->round_trip_ms * MS;
	struct mp_cur cur = mp_cur_span(params);
	uint64_t write_ms = 0, write_ns;
	struct call *call;
	uint32_t count;

	c->waiting_ns = now_ns;
	if (mp_read_array(&cur, &count) == 0 && count > 0)
		(void)mp_read_u64(&cur, &write_ms);
	write_ns = read_ns + MIN(write_ms, UINT32_MAX) * MS;
	extend_calls(&c->calls, write_ns + SPARE_NS, c->round_trip_ms);
	extend_calls(&c->client->queue, write_ns + SPARE_NS, 0);
	extend_calls(&c->client->held, write_ns + SPARE_NS, 0);
	TAILQ_FOREACH (call, &c->calls, link) {
		if (!is_late(call, now_ns,
			call->flags & CLIENT_READ ? read_ns : write_ns))
			continue;
		call->is_late = true;
		conn_cancel_later(c, call, true);
	}
}
