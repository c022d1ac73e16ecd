/*
 * checkpoint.c - decide when quiet watches need a newer position.
 */
#include "raftd/host/requests/checkpoint.h"

#include "raftd/host/base/base.h"

/*
 * Return true if the history may soon discard the revision of the checkpoint.
 * The history always keeps changes of FSM_HISTORY_WEIGHT, and usually far more.
 */
static bool
is_getting_old(const struct checkpoint *c, const struct host *h)
{
	uint64_t oldest = h->ops->history->floor(h->fsm),
		 rev = h->ops->rev(h->fsm);

	return h->ops->watch->weight(h->fsm) - c->weight >=
		   FSM_HISTORY_WEIGHT / 2 &&
	       c->rev <= oldest + (rev - oldest) / 2;
}

bool
checkpoint_advance(struct checkpoint *c, const struct host *h)
{
	/* After a restart, the history begins at the newest snapshot. */
	if (c->snapshot_index == h->state.index_at && !is_getting_old(c, h))
		return false;
	c->rev = h->ops->rev(h->fsm);
	c->weight = h->ops->watch->weight(h->fsm);
	c->snapshot_index = h->state.index_at;
	return true;
}
