/*
 * access_method.h - store the access rules of the cluster.
 *
 * Their text is the internal record REGISTRY_ACCESS, and its revision is their
 * version.  Like a block, a change needs no room in the store.  The server that
 * receives the request checks the text, because the result of an entry must not
 * depend on the users of a machine, see raftd/server/clients/decide.h.
 */
#ifndef RAFTD_FSM_KV_BLOCKS_ACCESS_METHOD_H
#define RAFTD_FSM_KV_BLOCKS_ACCESS_METHOD_H

#include "raftd/fsm/kv/args/kvargs.h"

/* Read the text into kv_args.value. */
extern const struct kv_parser accessmethod_parser;

/* Apply access.set.  The same text again keeps its version. */
kv_apply_fn accessmethod_set;
/* Implementation of fsm_key_ops.access. */
uint64_t accessmethod_get(struct fsm *, struct mp_span *value);

#endif
