/*
 * etcd_lock.c - etcd's service v3lock: locks for clients whose etcd library has
 * no locks.
 */
#include "raftctl/lib/client/client.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/lock_queue.h"

static void
send_locked(struct exchange *x, const struct queued_client *t)
{
	struct mp_buf b;

	rpc_begin(x, &b, t->now);
	pb_put_bytes(&b, LOCKED_KEY, mp_span(t->key.data, t->key.len));
	rpc_reply(x, &b);
}

void
etcd_lock(struct exchange *x, struct pb m)
{
	lock_queue_wait(x, pb_bytes(m, LOCK_NAME), pb_u64(m, LOCK_LEASE), NULL,
	    send_locked);
}

/* Delete the key.  As in etcd, the key need not belong to a lock. */
void
etcd_unlock(struct exchange *x, struct pb m)
{
	struct mp_span key = pb_bytes(m, UNLOCK_KEY);
	struct mp_buf b;

	if (!lock_queue_check_key(x, key))
		return;
	etcd_begin_txn(&b, 1);
	lock_queue_delete(&b, key);
	mp_put_map(&b, 0);
	rpc_call(x, "txn", &b, CLIENT_SESSION, rpc_reply_revision);
}
