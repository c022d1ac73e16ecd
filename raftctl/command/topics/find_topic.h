/*
 * find_topic.h - find the topic that `raftctl topic` acts on.
 *
 * Errors are reported as in raftctl/lib/kafka/topic_calls.h.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_FIND_TOPIC_H
#define RAFTCTL_COMMAND_TOPICS_FIND_TOPIC_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/kafka/topic_calls.h"

enum topic_kind {
	TOPIC_NONE,
	TOPIC_KEYS,   /* in a key-value group */
	TOPIC_STREAM, /* in a stream group, and unknown to Kafka clients */
	TOPIC_KAFKA,
};

struct found_topic {
	struct mp_span name;
	enum topic_kind kind;
	/* With TOPIC_STREAM, the record can describe another topic. */
	struct topic_record record;
	/* The groups of a topic that is not Kafka's.  Only an incomplete
	 * restore has several. */
	struct topic_group *group[PARTITION_GROUPS_MAX];
	unsigned groups;
	uint64_t restore; /* of an incomplete restore, or 0 */
};

/*
 * Open the cluster, and find the group that the user has selected, or NULL.
 * The caller closes the cluster, even after an error.
 */
enum wire_status open_topics(const struct cli *, uint32_t timeout_ms,
    struct topic_cluster *, struct topic_group **selected);
/*
 * Find t->name in the selected group, or in all groups if `selected` is NULL.
 * A missing topic is not an error.  The caller releases t->record.
 */
enum wire_status find_topic(struct topic_cluster *,
    struct topic_group *selected, struct found_topic *t);
enum wire_status fail_no_topic(
    struct topic_cluster *, const struct found_topic *);
/* Fail unless the client has a rule that lets it change a Kafka topic. */
enum wire_status check_kafka_right(
    struct topic_cluster *, const struct found_topic *);

#endif
