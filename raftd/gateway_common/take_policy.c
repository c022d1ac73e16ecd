/*
 * take_policy.c - adopt the blocks and the version of the access rules.
 */
#include "raftd/gateway_common/take_policy.h"

#include "raftd/gateway_common/blocked_conns.h"

uint64_t
process_take_policy(struct process *d, const struct mp_map *m)
{
	uint64_t serial, version;
	struct blocks list;
	struct mp_cur c;

	if (mp_get_u64(m, "policy", &serial) < 0 ||
	    mp_get_u64(m, "access", &version) < 0 ||
	    mp_get(m, "blocks", &c) < 0 ||
	    blocks_read(mp_span(c.p, (size_t)(c.end - c.p)), &list) < 0)
		return 0;
	blocked_conns_set(d, &list);
	if (d->service->expect_rules != NULL)
		d->service->expect_rules(d, version);
	return serial;
}
