/*
 * guards.c - check the guards of requests against this server's state.
 */
#include "raftd/host/requests/guards.h"

#include "raftctl/lib/wire/guard.h"
#include "raftd/host/requests/requests.h"

bool
guards_refuse(struct host *h, struct request *r)
{
	const struct fsm_command c = {
	    .method = r->method, .params = r->params, .guard = r->guard};
	struct wire_error err;

	if (r->guard.len == 0 ||
	    h->ops->guards->check(h->fsm, &c, &err) == WIRE_OK)
		return false;
	/* This server may not have applied the earlier attempt yet. */
	if (r->maybe_applied)
		err.status = WIRE_UNKNOWN;
	answer_failed(h, r, &err);
	return true;
}

/*
 * Return true if the guard will hold when an entry that this leader appends now
 * is applied.  Such an entry can be committed only together with the leader's
 * log, so it is enough that no unapplied entry can change the users.
 */
static bool
is_certain(const struct host *h, const struct request *r)
{
	struct guard g;

	return h->applied >= h->st.term_start &&
	       h->applied >= h->requests.auth_index &&
	       guard_read(r->guard, &g) == 0 && g.set_count == 0 &&
	       !g.needs_content && g.auth == h->ops->guards->auth_rev(h->fsm);
}

void
guards_prepare_entry(struct host *h, struct request *r, uint64_t index)
{
	r->entry_len = r->len;
	if (r->guard.len > 0 && is_certain(h, r))
		r->entry_len -= (uint32_t)r->guard.len;
	if (r->names_auth)
		h->requests.auth_index = index;
}
