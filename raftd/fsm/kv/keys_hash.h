/*
 * keys_hash.h - the method keys.hash: a digest of the records at a revision.
 *
 * The digest of the whole state also covers sessions, leases and the time,
 * which change without a new revision.  This digest covers only the records.
 * All servers therefore report the same digest for the same revision.
 */
#ifndef RAFTD_FSM_KV_KEYS_HASH_H
#define RAFTD_FSM_KV_KEYS_HASH_H

#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Maximum number of changes after the revision.  The server handles no other
 * request while it subtracts these changes from the current digest.
 */
#define KEYS_HASH_CHANGES_MAX 262144

/* The caller must have checked that the history contains the revision. */
enum wire_status keys_hash_query(const struct fsm *, uint64_t rev,
    struct mp_buf *reply, struct wire_error *err);

#endif
