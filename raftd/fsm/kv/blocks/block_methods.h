/*
 * block_methods.h - change the list of blocked clients, and end their blocks.
 *
 * raftctl/lib/records/blocks.h describes the list.  It is an internal record,
 * so snapshots and the digest include it.  It needs neither a lease nor room in
 * the store, because the client that must be blocked may have used up both.
 */
#ifndef RAFTD_FSM_KV_BLOCKS_BLOCK_METHODS_H
#define RAFTD_FSM_KV_BLOCKS_BLOCK_METHODS_H

#include "raftd/fsm/kv/args/kvargs.h"

/* Read a client into kv_args.key, and milliseconds into kv_args.number. */
extern const struct kv_parser blockmethods_parser;

/* Apply clients.block, which begins or renews a block, or lifts it with 0. */
kv_apply_fn blockmethods_block;
/* Implementation of fsm_key_ops.blocks. */
uint64_t blockmethods_get(struct fsm *, struct mp_span *value);
/* Return the time at which the next block ends, or UINT64_MAX. */
uint64_t blockmethods_due(const struct fsm *);
/* Remove the blocks whose time is over.  Return 0 or -ENOMEM. */
int blockmethods_expire(struct fsm *);

#endif
