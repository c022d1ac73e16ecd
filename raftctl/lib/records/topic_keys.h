/*
 * topic_keys.h - recognize the reserved keys that belong to a topic.
 *
 * A server needs the topic of such a key to check a client's rights.
 * raftctl/lib/kafka/kafka_keys.h describes the keys, and writes them.
 */
#ifndef RAFTCTL_LIB_RECORDS_TOPIC_KEYS_H
#define RAFTCTL_LIB_RECORDS_TOPIC_KEYS_H

#include <stdbool.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/mp.h"

#define OWN_KEYS_PREFIX REGISTRY_OURS "kafka/"
#define OWN_KEYS_REMOVED OWN_KEYS_PREFIX "removed/"
#define OWN_KEYS_REMOVALS OWN_KEYS_PREFIX "removals"
#define OWN_KEYS_TOPICS REGISTRY_TOPICS
#define DEFAULTS_KEY OWN_KEYS_PREFIX "defaults"
#define SETTINGS_KEY OWN_KEYS_PREFIX "settings"
#define SETTINGS_NOTES SETTINGS_KEY "/"
/* value of a removal note for a group without partitions of the topic */
#define REMOVAL_OFFSETS "offsets"

/* Return the rest of a key after a prefix, or {NULL, 0}. */
struct mp_span own_key_rest(struct mp_span key, const char *prefix);
/*
 * Return true if changes of topics write this key, and set *topic to its topic.
 * The topic is empty for the two keys that all topics share.
 */
bool own_keys_find_topic(struct mp_span key, struct mp_span *topic);

#endif
