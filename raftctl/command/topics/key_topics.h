/*
 * key_topics.h - find and delete the topics of a key-value group, whose entries
 * are keys TOPIC/ID.  The keys of job queues are ignored.
 *
 * Errors are reported as in raftctl/lib/kafka/topic_calls.h.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_KEY_TOPICS_H
#define RAFTCTL_COMMAND_TOPICS_KEY_TOPICS_H

#include "raftctl/lib/kafka/topic_calls.h"

/* Process an entry, without a call to the cluster.  Return false to stop. */
typedef bool key_topic_cb(struct mp_span topic, struct mp_span id, void *ctx);

/* Run the callback for each entry of the topics that begin with a prefix. */
enum wire_status key_topics_scan(struct topic_cluster *, struct topic_group *,
    struct mp_span prefix, key_topic_cb *, void *ctx);
/*
 * The same, but skip most entries of a large topic, and send no further request
 * once mono_ms() has reached until_ms.
 */
enum wire_status key_topics_sample(struct topic_cluster *, struct topic_group *,
    struct mp_span prefix, uint64_t until_ms, key_topic_cb *, void *ctx);
/* Run the callback for each entry of one topic. */
enum wire_status key_topic_scan(struct topic_cluster *, struct topic_group *,
    struct mp_span topic, key_topic_cb *, void *ctx);
/* Run it for each reader of one topic, with its name and its position. */
enum wire_status key_topic_scan_readers(struct topic_cluster *,
    struct topic_group *, struct mp_span topic, key_topic_cb *, void *ctx);
enum wire_status key_topic_exists(struct topic_cluster *, struct topic_group *,
    struct mp_span topic, bool *exists);
/*
 * Delete the positions of the readers, and the entries that exist now.  Set
 * *keeps_positions if the client may not list the positions.
 */
enum wire_status key_topic_delete(struct topic_cluster *, struct topic_group *,
    struct mp_span topic, bool *keeps_positions);

#endif
