/*
 * lease_batch.c - renew many leases with one log entry.
 */
#include "raftd/fsm/kv/locks/lease_batch.h"

#include "raftd/fsm/kv/store/lease.h"
#include "raftd/fsm/write_result.h"

enum wire_status
lease_batch_apply(struct fsm *f, const struct kv_args *a, struct mp_buf *reply)
{
	struct mp_cur ids = a->keys;
	struct lease *l;
	uint64_t id;

	if (reply != NULL) {
		write_result_begin(reply, f->rev, f->group, 1);
		mp_put_str(reply, "ttl_ms");
		mp_put_array(reply, a->key_count);
	}
	for (uint32_t i = 0; i < a->key_count; i++) {
		l = mp_read_u64(&ids, &id) == 0 ? lease_find(f, id) : NULL;
		if (l != NULL)
			lease_renew(f, l);
		if (reply != NULL)
			mp_put_u64(reply, l != NULL ? l->ttl : 0);
	}
	return WIRE_OK;
}
