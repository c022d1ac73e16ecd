/*
 * guards.c - check the guards of requests against this server's state.
 */
#include "raftd/host/requests/guards.h"

bool
guards_refuse(struct host *h, struct request *r)
{
	const struct fsm_command c = {
	    .method = r->method, .params = r->params, .guard = r->guard};
	struct wire_error err;

	if (r->guard.len == 0 ||
	    h->ops->check_guard(h->fsm, &c, &err) == WIRE_OK)
		return false;
	/* This server may not have applied the earlier attempt yet. */
	if (r->maybe_applied)
		err.status = WIRE_UNKNOWN;
	answer_failed(h, r, &err);
	return true;
}

bool
guards_prepare_entry(struct host *h, struct request *r)
{
	if (r->guard.len == 0 ||
	    h->ops->rules(h->fsm).level >= FSM_LEVEL_FENCES)
		return true;
	if (guards_refuse(h, r))
		return false;
	if (r->counted)
		h->request_bytes -= r->guard.len;
	r->len -= (uint32_t)r->guard.len;
	r->guard.len = 0;
	return true;
}

bool
guards_can_forward(const struct host *h, uint64_t leader)
{
	const struct peer *p = host_find_peer(h, leader);

	return h->ops->rules(h->fsm).level >= FSM_LEVEL_FENCES ||
	       (p != NULL && p->level >= FSM_LEVEL_FENCES);
}
