/*
 * topic_settings.h - change and query the settings of a topic.
 *
 * The numbers of struct topic_settings are the settings that all releases
 * store.  Its member `given` has each value that these numbers cannot express:
 * the other settings, a default that was set explicitly, or retention.ms=0.  A
 * setting belongs to the topic if it is in `given` or differs from the default.
 * Below feature level 13, nothing is added to `given`.
 *
 * From level 14 on, `given` also has the replication factor that the topic was
 * created with.  It is not a setting, so no operation changes it.
 *
 * An empty cleanup.policy keeps all records.  Its numbers are those of "delete"
 * without limits, so that an older raftctl passes no limit to the groups.
 * The limits that were set are then only in `given`.
 */
#ifndef RAFTCTL_LIB_KAFKA_TOPIC_SETTINGS_H
#define RAFTCTL_LIB_KAFKA_TOPIC_SETTINGS_H

#include "raftctl/lib/kafka/known_settings.h"
#include "raftctl/lib/wire/partition_record.h"

/* The facts about a cluster that decide which settings are valid. */
struct settings_cluster {
	uint64_t level;	   /* feature level of the first group */
	uint32_t replicas; /* of a stream group */
};

/* Settings that are being changed.  Do not copy this struct. */
struct settings_draft {
	struct topic_settings settings; /* `given` points to `text` */
	char text[TOPIC_GIVEN_MAX];
};

/* Operations of IncrementalAlterConfigs. */
enum { SETTING_SET, SETTING_RESET, SETTING_ADD, SETTING_REMOVE };

/* Begin with a copy of `from`, or with the defaults if it is NULL. */
void settings_begin(struct settings_draft *, const struct topic_settings *from);
/* Begin with the defaults and a replication factor, or with none if it is 0. */
void settings_begin_with_factor(struct settings_draft *, unsigned factor);
/*
 * Apply one operation to the settings.  Return NULL, or the reason why the
 * operation is refused.  The draft must then be discarded.
 */
const char *settings_apply(struct settings_cluster, struct settings_draft *,
    int operation, struct mp_span name, struct mp_span value);
/*
 * Set a value, or restore the default if the value is empty.  Unlike Kafka,
 * refuse to restore an unknown setting.  Return as above.
 */
const char *settings_change(struct settings_cluster, struct settings_draft *,
    struct mp_span name, struct mp_span value);
/* After the last change, check that the settings agree.  Return as above. */
const char *settings_check(const struct topic_settings *);
bool settings_equal(
    const struct topic_settings *, const struct topic_settings *);
/* Return true if the cluster can compact topics and change their settings. */
bool settings_can_change(struct settings_cluster);

/*
 * Return true if the setting was set for the topic, and write its value.
 * Otherwise write the default, or "" if the table has none.
 */
bool settings_describe(const struct topic_settings *,
    const struct known_setting *, char value[TOPIC_GIVEN_MAX]);
/* Return true if the timestamp type is LogAppendTime. */
bool settings_has_append_time(const struct topic_settings *);
/* Return max.message.bytes, or INT64_MAX if it is not set. */
uint64_t settings_batch_len_max(const struct topic_settings *);
/* Return the replication factor, or 0 if the topic has none. */
unsigned settings_factor(const struct topic_settings *);
/*
 * Write the options of stream.create or stream.configure.  `version` is the
 * revision of the topic's record.  With version 0, write only the retention,
 * which needs no feature level.  `id` is the result of cluster_topic_id().
 */
void settings_put_options(struct mp_buf *, const struct topic_settings *,
    uint64_t version, uint64_t id);

#endif
