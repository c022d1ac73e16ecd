/*
 * entry_ids.h - the IDs of the entries of topics.
 *
 * The key of an entry is TOPIC/ID.  The ID has the form RRRRRRRRRRRRRRRR-NNNN:
 * the revision of the append, and the position of the value in the request.
 * Clients compute IDs from the revision in the reply, and readers skip all IDs
 * up to their position.  Therefore the revision must never be lower than an ID
 * that is in use.
 *
 * An import stores IDs that another cluster has issued.  At FSM_LEVEL_BOUNDS,
 * the revision of the store jumps ahead to such IDs.  Documented in raftrpc(5).
 */
#ifndef RAFTD_FSM_KV_ENTRY_IDS_H
#define RAFTD_FSM_KV_ENTRY_IDS_H

#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Write the key of an entry to `key`, and return it.  The topic has at most
 * KV_TOPIC_LEN_MAX bytes.
 */
struct mp_span entry_key(struct mp_span topic, uint64_t rev, uint32_t position,
    uint8_t key[WIRE_KEY_LEN_MAX]);

/* Return the revision for a put of this key and value. */
uint64_t entry_rev_for_put(
    const struct fsm *, struct mp_span key, struct mp_span value);

/*
 * Set *rev to the revision for an append to this topic.  Return WIRE_DATA if an
 * existing key prevents the append.
 */
enum wire_status entry_rev_for_append(const struct fsm *, struct mp_span topic,
    uint64_t *rev, struct wire_error *);

#endif
