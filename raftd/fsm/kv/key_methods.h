/*
 * key_methods.h - the methods that write and read keys.  kv.h describes their
 * parameters and results.
 */
#ifndef RAFTD_FSM_KV_KEY_METHODS_H
#define RAFTD_FSM_KV_KEY_METHODS_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"

kv_apply_fn keymethods_put, keymethods_delete, keymethods_incr,
    keymethods_append, keymethods_txn, keymethods_compact;
kv_query_fn keymethods_get, keymethods_list, keymethods_read_txn,
    keymethods_hash;

/*
 * Return a hash of the method, the keys and the values of a write.  Retries of
 * a write have the same fingerprint.  Different writes almost always have
 * different fingerprints.
 */
uint64_t keymethods_fingerprint(const struct kv_args *);

#endif
