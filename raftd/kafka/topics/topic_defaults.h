/*
 * topic_defaults.h - the cluster's defaults for the settings of topics.
 *
 * The key DEFAULTS_KEY exists once a client has set a default, and is never
 * deleted.  Its value is a record without partitions (partition_record.h).
 *
 * The record of a topic has copies of the defaults (topic_settings.h), so that
 * all its readers know the values that apply.  A request that writes settings
 * first reads the defaults from the leader.  The other topics follow when the
 * leader of one of their groups next searches its topics (partition_cache.h).
 * That write requires the revision of the defaults, so a lagging server
 * cannot bring back an earlier retention.
 */
#ifndef RAFTD_KAFKA_TOPICS_TOPIC_DEFAULTS_H
#define RAFTD_KAFKA_TOPICS_TOPIC_DEFAULTS_H

#include "raftctl/lib/kafka/topic_settings.h"

struct kafka;
struct request;
struct topic;

struct topic_defaults {
	uint64_t rev; /* 0: the key does not exist, and `values` is unused */
	struct settings_draft values;
};

/* Store a value of the key, unless a newer one is known. */
void defaults_read(struct kafka *, struct mp_span value, uint64_t rev);
/*
 * Ask the leader of the first group for the defaults.  If the call fails, the
 * parts that are due get its error.
 */
void defaults_refresh(struct request *);
/*
 * Write the transaction that copies the defaults to a topic.  Return false, and
 * leave the buffer uninitialized, if the topic needs no change.
 */
bool defaults_put_update(
    struct mp_buf *, const struct kafka *, const struct topic *);

#endif
