/*
 * kafka_keys.h - the keys of the Kafka service in the first group of the
 * cluster, and transactions on them.
 *
 *	raftkit/topics/TOPIC			partition_record.h
 *	raftkit/consumer-groups/NAME		group_settings.h
 *	raftkit/kafka/consumer-groups		group_settings.h
 *	raftkit/kafka/defaults			topic_defaults.h
 *	raftkit/kafka/generation		coordinator.h
 *	raftkit/kafka/leader/GROUP		kafka_cluster.h
 *	raftkit/kafka/readers			coordinator_slots.h
 *	raftkit/kafka/removed/GROUP/TOPIC	remove_topics.h
 *	raftkit/kafka/removals			updated with each removal note
 *	raftkit/kafka/settings[/GROUP/TOPIC]	spread_settings.h
 *	raftkit/kafka/transactions/GROUP/NUMBER	transaction_record.h
 *	raftkit/transactions/ID			transaction_record.h
 *
 * The other headers are in raftd/kafka.  raftctl and raftsnap change topics
 * with the same transactions as raftd-kafka.  These functions pack the keys as
 * text, which distinguishes them from keys that a user has typed
 * (raftd/fsm/kv/reserved.h).  They make no calls to raftd.
 */
#ifndef RAFTCTL_LIB_KAFKA_KAFKA_KEYS_H
#define RAFTCTL_LIB_KAFKA_KAFKA_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/records/partition_record.h"
#include "raftctl/lib/records/topic_keys.h"
#include "raftctl/lib/wire/mp.h"

#define OWN_KEYS_GENERATION OWN_KEYS_PREFIX "generation"
#define OWN_KEYS_LEADER OWN_KEYS_PREFIX "leader/"
#define OWN_KEYS_READERS OWN_KEYS_PREFIX "readers"
#define TRANSACTION_NOTES OWN_KEYS_PREFIX "transactions/"
/* beginning of the value of a note that commits a transaction */
#define TRANSACTION_COMMIT "commit "

/* The number divides evenly among 2, 3, 4, 5, 6, 8 or 10 groups. */
#define COORDINATOR_SLOTS 120

struct own_key {
	char text[320];
	size_t len;
};

/* A note that removes a topic from a group (remove_topics.h). */
struct removal_note {
	uint32_t group;
	bool has_only_offsets;
};

/* Return true if this is a valid topic name in Kafka. */
bool topics_is_name(struct mp_span);
/* Return the FNV-1a hash.  Stored data depends on its values. */
uint32_t kt_hash(struct mp_span);
/* Return the slot of a consumer group in OWN_KEYS_READERS. */
unsigned coordinator_slot(struct mp_span consumers);
/* Parse OWN_KEYS_READERS.  A slot with the group 0 is in the first group. */
void own_keys_read_slots(struct mp_span, uint32_t group[COORDINATOR_SLOTS]);

/* Return a key for a topic.  The name can have up to 255 bytes. */
struct own_key own_keys_topic(struct mp_span topic);
struct own_key own_keys_removed(uint32_t group, struct mp_span topic);
struct own_key own_keys_settings(uint32_t group, struct mp_span topic);
struct own_key transaction_note_key(uint32_t group, uint64_t number);
struct own_key own_key(const char *);
/* Return the key followed by a name of up to 255 bytes. */
struct own_key own_key_add(struct own_key, struct mp_span name);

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
 * Write the operations that delete a topic: delete its record, write the notes,
 * and change OWN_KEYS_REMOVALS.
 */
void own_keys_put_removal(struct mp_buf *, struct mp_span topic,
    const struct removal_note *, unsigned count);
/* Write the transaction that deletes a removal note with this revision. */
void own_keys_end_removal(
    struct mp_buf *, uint32_t group, struct mp_span topic, uint64_t rev);
/*
 * Write the operations that put the settings notes (spread_settings.h).  The
 * caller adds `more` operations.
 */
void settings_put_notes(struct mp_buf *, struct mp_span topic,
    const struct partition_record *, uint32_t more);
/* Write the transaction that replaces the record with this revision. */
void own_keys_change_topic(struct mp_buf *, struct mp_span topic, uint64_t rev,
    const struct partition_record *, const struct mp_buf *record);
/* Write the transaction that deletes a settings note with this revision. */
void own_keys_end_settings(
    struct mp_buf *, uint32_t group, struct mp_span topic, uint64_t rev);

/*
 * Write the parameters of a `list` call that asks for the records whose keys
 * start with `prefix` and sort after the key `after`.  If is_stale is true,
 * read from this server without contacting the leader.
 */
void own_keys_put_list(
    struct mp_buf *, const char *prefix, struct mp_span after, bool is_stale);

#endif
