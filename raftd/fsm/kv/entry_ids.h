/*
 * entry_ids.h - the IDs of the entries of topics.
 *
 * The key of an entry is TOPIC/ID.  The ID has the form RRRRRRRRRRRRRRRR-NNNN:
 * the number of the append, and the position of the value in the request.
 * Readers skip all IDs up to their position, so the numbers of a topic must
 * grow, even after an import has stored the IDs of another cluster.
 *
 * The number of an append is its revision plus the lead of its topic.  A topic
 * gets a lead when a put stores an ID above the revision.  The lead is a record
 * below REGISTRY_LEADS, so it outlives the entries.  Because the lead is added
 * to the revision, the numbers also grow across a restore.
 *
 * Documented in raftrpc(5).
 */
#ifndef RAFTD_FSM_KV_ENTRY_IDS_H
#define RAFTD_FSM_KV_ENTRY_IDS_H

#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Write the key of an entry to `key`, and return it.  The topic has at most
 * KV_TOPIC_LEN_MAX bytes.
 */
struct mp_span entry_key(struct mp_span topic, uint64_t number,
    uint32_t position, uint8_t key[WIRE_KEY_LEN_MAX]);

/* Return the revision for a put of this key and value. */
uint64_t entry_rev_for_put(
    const struct fsm *, struct mp_span key, struct mp_span value);

/*
 * Raise the leads for the keys that a command has stored.  Its changes begin at
 * this position in the history.  Return 0 or -ENOMEM.
 */
int entry_raise_leads(struct fsm *, size_t first_change);

struct entry_append {
	uint64_t rev;
	uint64_t number; /* in the IDs */
};

/*
 * Choose the revision and the number of an append to this topic.  Return
 * WIRE_DATA if an existing key prevents the append.
 */
enum wire_status entry_plan_append(const struct fsm *, struct mp_span topic,
    struct entry_append *, struct wire_error *);
/* Store the lead that an append has used.  Return 0 or -ENOMEM. */
int entry_end_append(struct fsm *, struct mp_span topic, struct entry_append);

#endif
