/*
 * check_guard.c - check the guard of a request against the state of the store.
 */
#include "raftd/fsm/kv/check_guard.h"

enum wire_status
check_guard_auth(
    const struct fsm *f, const struct guard *g, struct wire_error *err)
{
	if (!g->has_auth || guard_auth_holds(g->auth, f->auth_rev, f->rev))
		return WIRE_OK;
	return kvargs_fail(err, WIRE_CONDITION,
	    "the users have changed since the request was checked");
}
