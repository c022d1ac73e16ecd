/*
 * kafka_topics.h - helpers shared by the handlers of topic requests.
 */
#ifndef RAFTD_KAFKA_TOPICS_KAFKA_TOPICS_H
#define RAFTD_KAFKA_TOPICS_KAFKA_TOPICS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/kafka/cluster/kafka_request.h"

#define TOPICS_PARTITIONS_MAX 10000 /* partitions per topic */

struct streams;

/*
 * Return the facts that decide on the settings of a topic.  Without a layout,
 * count the replicas of a stream group on this server.
 */
struct settings_cluster topics_cluster(
    const struct kafka *, const struct partition_record *);

/*
 * Begin the parameters of stream.topics.  The caller adds `more` options, and
 * reads the partitions with topic_part_read().
 */
void topics_begin_query(struct mp_buf *, struct mp_span prefix, uint32_t more);

/* Read the list in a reply of stream.topics. */
bool topics_read(
    const struct client_reply *, struct mp_cur *list, uint32_t *, bool *more);
/*
 * Find the topic with exactly this name in a stream.topics reply.  The reply
 * may also list topics whose names merely start with `name`.
 */
bool topics_find(
    const struct client_reply *, struct mp_span name, struct mp_map *topic);

/* Return true if a stream.topics reply lists the topic without an age limit. */
bool topics_lacks_age(const struct client_reply *, struct mp_span name);
/*
 * If the topic can be a stream with the age limit of its group, ask that group.
 * Its reply sets follows_group and group_ms, or an error, in the part.
 */
void topics_query_age(struct request *, struct part *, const struct topic *);

/*
 * Look up the topics of a request that names no partitions, with
 * partitions_look_up().  Refuse empty names.
 */
void topics_look_up(
    struct request *, enum partitions_lookup, void (*next)(struct request *));

/* Return the highest replication factor that the client can give the topic. */
unsigned topics_factor_max(const struct part *);
/* Set an error unless a stream group is on all servers in part.servers. */
void topics_check_servers(struct part *);
/*
 * Create a topic with this number of partitions.  The caller must have called
 * configs_finish_new().
 */
void topics_create(struct request *, struct part *, uint32_t parts);
/*
 * Add partitions to a topic until it has `parts` partitions.  The topic must be
 * in the cache (partitions_find()).
 */
void topics_add_partitions(struct request *, struct part *, uint32_t parts);
/* Write other settings to the record of a topic.  This uses part.records. */
void topics_change(struct request *, struct part *, const struct topic *,
    const struct topic_settings *);
/*
 * Wait until a removal note (remove_topics.h) of the topic changes after
 * revision p->rev, or until a short timeout expires.  Then call cb.  Return
 * false instead if the request has no time left.
 */
bool topics_wait_for_removal(struct request *, struct part *, request_cb *);

/*
 * Store an error in the part's `error`, and its message in `data`, unless the
 * part already has an error.
 */
void topics_set_error(struct part *, enum kafka_error, const char *why);
/*
 * Return the topic of a part after partitions_look_up().  If it is missing, or
 * the client lacks the right for it, return NULL and set an error in the part.
 */
const struct topic *topics_get(struct request *, struct part *);
/* Do the same for a partition, and return its stream group. */
const struct streams *topics_get_group(struct request *, struct part *);
/* Send a response with a list of all parts.  `put` writes one of them. */
void topics_respond(
    struct request *, void (*put)(struct request *, const struct part *));

#endif
