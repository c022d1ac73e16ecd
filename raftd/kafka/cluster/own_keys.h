/*
 * own_keys.h - transactions on the keys of this process in the first group of
 * the cluster.
 *
 *	raftkit/topics/TOPIC			partition_record.h
 *	raftkit/kafka/generation		coordinator.h
 *	raftkit/kafka/leader/GROUP		kafka_cluster.h
 *	raftkit/kafka/readers			coordinator_slots.h
 *	raftkit/kafka/removed/GROUP/TOPIC	remove_topics.h
 *	raftkit/kafka/removals			updated with each removal note
 *	raftkit/kafka/settings[/GROUP/TOPIC]	spread_settings.h
 *	raftkit/kafka/transactions/GROUP/NUMBER	transaction_record.h
 *	raftkit/transactions/ID			transaction_record.h
 */
#ifndef RAFTD_KAFKA_CLUSTER_OWN_KEYS_H
#define RAFTD_KAFKA_CLUSTER_OWN_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/registry.h"

#define OWN_KEYS_PREFIX REGISTRY_OURS "kafka/"
#define OWN_KEYS_GENERATION OWN_KEYS_PREFIX "generation"
#define OWN_KEYS_LEADER OWN_KEYS_PREFIX "leader/"
#define OWN_KEYS_READERS OWN_KEYS_PREFIX "readers"
#define OWN_KEYS_REMOVED OWN_KEYS_PREFIX "removed/"
#define OWN_KEYS_REMOVALS OWN_KEYS_PREFIX "removals"
#define OWN_KEYS_TOPICS REGISTRY_TOPICS

struct client_reply;

struct own_key {
	char text[320];
	size_t len;
};

/* Return the key for a topic.  The name can have up to 255 bytes. */
struct own_key own_keys_topic(struct mp_span topic);
struct own_key own_keys_removed(uint32_t group, struct mp_span topic);
struct own_key own_key(const char *);
/* Return the key followed by a name of up to 255 bytes. */
struct own_key own_key_add(struct own_key, struct mp_span name);
/* Return the rest of a key after a prefix, or {NULL, 0}. */
struct mp_span own_key_rest(struct mp_span key, const char *prefix);

/*
 * Write the parameters of the method `txn`: first the comparisons, then the
 * operations.
 */
void own_keys_begin(struct mp_buf *, uint32_t comparisons);
/*
 * Write a comparison: the key must have the revision `rev`, or must not exist
 * if `rev` is 0.
 */
void own_keys_if(struct mp_buf *, struct own_key, uint64_t rev);
void own_keys_then(struct mp_buf *, uint32_t operations);
void own_keys_put(struct mp_buf *, struct own_key, const void *, size_t len);
void own_keys_delete(struct mp_buf *, struct own_key);

/*
 * Return true if a transaction or a conditional write was executed, and set
 * *rev to its revision.
 */
bool own_keys_succeeded(const struct client_reply *, uint64_t *rev);
/*
 * Write the parameters of a `list` call that asks for the records whose keys
 * start with `prefix` and sort after the key `after`.  If is_stale is true,
 * read from this server without contacting the leader.
 */
void own_keys_put_list(
    struct mp_buf *, const char *prefix, struct mp_span after, bool is_stale);

/*
 * Read the reply of the method `get`.  Return 1 if the key exists, 0 if not, or
 * -EPROTO.
 */
int own_keys_read(
    const struct client_reply *, struct mp_span *value, uint64_t *rev);
/* Return the revision that created the key in such a reply, or 0. */
uint64_t own_keys_created(const struct client_reply *);

#endif
