/*
 * group_configs.h - describe and change the settings of consumer groups, which
 * are resources of the type GROUP.
 *
 * Any server accepts these requests.  group_settings.h describes the storage.
 * The checks and errors follow Kafka's class GroupConfig.  p->topic is the name
 * of the consumer group, and a failure is stored in the part.
 */
#ifndef RAFTD_KAFKA_TOPICS_GROUP_CONFIGS_H
#define RAFTD_KAFKA_TOPICS_GROUP_CONFIGS_H

#include "raftd/kafka/topics/topic_configs.h"

/* Begin to read the stored settings into p->records. */
void group_configs_load(struct request *, struct part *);
/* Call put() for each setting of a loaded part. */
void group_configs_list(const struct part *, config_cb *put, void *ctx);
/* Begin to apply the list of changes in p->records. */
void group_configs_alter(struct request *, struct part *, bool is_incremental);

#endif
