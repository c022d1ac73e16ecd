/*
 * lock_queue.h - the queue of waiting clients for v3lock and v3election.
 *
 * Each client that wants a lock or leadership has a key NAME/LEASE, where LEASE
 * is its lease ID in hexadecimal.  The client with the oldest key holds the
 * lock or is the leader; this is called the client's turn.  Every other client
 * waits until the key just before its own is deleted.  etcdctl and the Go
 * package clientv3/concurrency use the same keys, so all clients wait in one
 * queue.
 *
 * Limits: a waiting client costs one key and one watch; there is no polling.
 * If a client leaves or reaches its deadline before its turn, the gateway
 * deletes the client's key.  It keeps a key that is first in the queue and that
 * an earlier call has written, too.  If the gateway is killed, the key exists
 * until the lease expires.
 */
#ifndef RAFTD_GATEWAY_ETCD_LOCK_QUEUE_H
#define RAFTD_GATEWAY_ETCD_LOCK_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/gateway_common/timer.h"

struct exchange;
struct queued_client;
struct upstream;

typedef void lock_queue_cb(struct exchange *, const struct queued_client *);

struct queued_client {
	struct exchange *x; /* NULL: the client has disconnected */
	struct upstream *upstream;
	lock_queue_cb *on_turn;
	struct timer retry; /* checks the queue again */
	struct mp_buf key;
	size_t name_len; /* length of NAME, with which the key begins */
	uint64_t lease;
	uint64_t created; /* revision at which the key was created */
	uint64_t entered; /* revision at which this call wrote the key */
	uint64_t version; /* version that this call gave the key */
	/* the key as an earlier call has abandoned it, see hand_over_key() */
	uint64_t abandoned_created, abandoned_version;
	uint64_t now; /* revision of the store when the turn began */
	/* Value for the key, or empty for a lock.  The value points into the
	 * request, and is valid only until the key is written. */
	struct mp_span value;
	bool has_value;
	bool is_writing; /* the write of the key is outstanding */
	bool owns_key;	 /* delete the key if the client leaves */
	bool shares_key; /* an earlier call can still wait with this key */
	LIST_ENTRY(queued_client) link; /* in gateway.lock_writes */
};

/*
 * Wait in the queue for `name`.  When it is the client's turn, call the
 * callback exactly once.  Errors end the call.  Lease 0 means a new lease.
 * `value` is the value for the key, or NULL.
 */
void lock_queue_wait(struct exchange *, struct mp_span name, uint64_t lease,
    const struct mp_span *value, lock_queue_cb *);
void lock_queue_close(struct exchange *);

/*
 * Begin the parameters of a transaction that is executed only if the key still
 * has this creation revision.  The caller appends one operation and a map of
 * options.
 */
void lock_queue_begin_txn(
    struct mp_buf *, struct mp_span key, uint64_t created);
/* Append a put operation to a transaction begun by lock_queue_begin_txn(). */
void lock_queue_put(
    struct mp_buf *, struct mp_span key, struct mp_span value, uint64_t lease);
void lock_queue_delete(struct mp_buf *, struct mp_span key);
/*
 * Check that the request contains a key.  If not, end the call and return
 * false.
 */
bool lock_queue_check_key(struct exchange *, struct mp_span key);

#endif
