/*
 * small_tables.c - key-value stores with low limits for leases and locks.
 */
#include "tests/sim/small_tables.h"

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* Static, because fsm_ops.new() has no context. */
static uint32_t lease_limit, place_limit, step_keys;

void
small_tables_set(const struct swarm *conf, struct lock_model *model)
{
	lease_limit = (uint32_t)conf->lease_limit;
	place_limit = (uint32_t)conf->place_limit;
	step_keys = (uint32_t)conf->step_keys;
	lock_model_set_limits(model, lease_limit, place_limit);
}

static struct fsm *
new_small_store(uint32_t group)
{
	struct fsm *f = kv_ops.new(group);

	if (f != NULL && lease_limit != 0)
		f->leases.limit = f->leases.reserve = lease_limit;
	if (f != NULL && place_limit != 0)
		f->locks.limit = place_limit;
	if (f != NULL && step_keys != 0)
		f->step_keys = step_keys;
	return f;
}

const struct fsm_ops *
small_tables_ops(void)
{
	static struct fsm_ops ops;

	if (lease_limit == 0 && place_limit == 0 && step_keys == 0)
		return &kv_ops;
	ops = kv_ops;
	ops.new = new_small_store;
	return &ops;
}
