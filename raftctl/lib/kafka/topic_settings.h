/*
 * topic_settings.h - change and query the settings of a topic.
 *
 * The numbers of struct topic_settings are the settings that all releases
 * store.  Its member `given` has each value that these numbers cannot express:
 * the other settings, a default that was set explicitly, or retention.ms=0.  A
 * setting belongs to the topic if it is in `given` or differs from the default.
 *
 * `given` also has the replication factor of the topic, unless the record is
 * from an early release.  It is not a setting, so no operation changes it.
 * The field `reassigned` identifies the last request that has changed it.
 *
 * The cluster can have defaults (DEFAULTS_KEY).  A topic stores a copy of each
 * default that applies to it, like a value of its own.  The field `inherited`
 * of `given` lists the names of these copies.
 *
 * A number that equals Kafka's default and has no text can still be a value
 * that somebody chose, in an early release or for a stream of raftctl.  A
 * setting therefore follows every default only if the field `follows` lists it,
 * which a reset does, or with follows_all, which a Kafka client's creation
 * sets.
 *
 * Any other setting without a value of its own is in doubt.  That includes the
 * copies, because version 1.15 has copied defaults over chosen values.  Such a
 * setting keeps each record that either reading keeps.  If it therefore differs
 * from the default, it is stored and reported as the topic's own.  The field
 * `held` lists it, so that it can still follow a later default.
 *
 * A record that was last changed before version 1.16 lacks follows_all and
 * these two fields.
 *
 * A stream of raftctl without an age limit of its own has the number for "no
 * limit", and no text.  Only its group can tell it from a permanent topic.  If
 * a client sets retention.ms=-1 in such a record, that value gets a text.
 *
 * An empty cleanup.policy keeps all records.  Its numbers are those of "delete"
 * without limits.  The limits that were set are then only in `given`.
 */
#ifndef RAFTCTL_LIB_KAFKA_TOPIC_SETTINGS_H
#define RAFTCTL_LIB_KAFKA_TOPIC_SETTINGS_H

#include "raftctl/lib/kafka/known_settings.h"
#include "raftctl/lib/records/partition_record.h"

#define SETTINGS_BATCH_LEN_USUAL 1048588 /* default of max.message.bytes */

/* The facts about a cluster that decide which settings are valid. */
struct settings_cluster {
	uint32_t replicas; /* of the smallest stream group of the topic */
	const struct topic_settings *defaults; /* NULL: none were ever set */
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
/*
 * Begin a topic whose settings all come from a Kafka client or from the
 * cluster's defaults.  With `factor` 0, it has no replication factor.
 */
void settings_begin_new(struct settings_draft *, unsigned factor);
/* Begin with the limits of a stream of raftctl, which follows no default. */
void settings_begin_stream(
    struct settings_draft *, uint64_t retention_ms, uint64_t retention_bytes);
/* Set the age limit of a stream whose retention.ms has no text. */
void settings_set_age(struct settings_draft *, uint64_t retention_ms);
/* Change the replication factor.  Return NULL, or the reason for a refusal. */
const char *settings_set_factor(struct settings_draft *, unsigned factor);
/* Do the same, and store the digest of the reassignment that asks for it. */
const char *settings_reassign(
    struct settings_draft *, unsigned factor, uint32_t digest);
/* Return true if the reassignment with this digest has set the factor. */
bool settings_is_reassigned(const struct topic_settings *, uint32_t digest);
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
/*
 * Like settings_apply(), for a draft of the cluster's defaults.  `name` is the
 * name of a default, such as log.retention.ms.
 */
const char *settings_apply_default(struct settings_cluster,
    struct settings_draft *, int operation, struct mp_span name,
    struct mp_span value);
/*
 * After the last change, copy the cluster's defaults for the settings that
 * follow them, and check that the settings agree.  Return as above.
 */
const char *settings_finish(struct settings_cluster, struct settings_draft *);
/* Like settings_finish(), but remember a size limit that was lowered. */
const char *settings_finish_existing(struct settings_cluster,
    struct settings_draft *, const struct topic_settings *from);
/* Let no default delete a record that the current values keep. */
void settings_stop_following(struct settings_draft *);
/*
 * Return true if this can be the record of a stream that raftctl has created.
 * A restored or older Kafka topic with its own retention can look the same.
 */
bool settings_may_be_stream(const struct partition_record *);
/* Return true if no stream of raftctl can have this record by itself. */
bool settings_show_kafka(const struct partition_record *);
/*
 * Return true if the age limit of the stream group applies, provided that the
 * group stores no age limit for the topic.
 */
bool settings_omit_age(const struct topic_settings *);
bool settings_equal(
    const struct topic_settings *, const struct topic_settings *);

/*
 * Return true if the setting was set or inherited, and write its value.
 * Otherwise write the default, or "" if the table has none.
 */
bool settings_describe(const struct topic_settings *,
    const struct known_setting *, char value[TOPIC_GIVEN_MAX]);
bool settings_is_inherited(
    const struct topic_settings *, const struct known_setting *);
/* Return true if the timestamp type is LogAppendTime. */
bool settings_has_append_time(const struct topic_settings *);
/* Return max.message.bytes, or INT64_MAX if it is not set. */
uint64_t settings_batch_len_max(const struct topic_settings *);
/* Return the highest max.message.bytes so far, but at least the default. */
uint64_t settings_stored_len_max(const struct topic_settings *);
/* Return how far a record's time may be before or after the server's clock. */
uint64_t settings_past_ms_max(const struct topic_settings *);
uint64_t settings_future_ms_max(const struct topic_settings *);
/*
 * Return the number of voters that a stream group needs for the replication
 * factor and for min.insync.replicas.
 */
unsigned settings_copies_min(const struct topic_settings *);
/* Return the replication factor, or 0 if the topic has none. */
unsigned settings_factor(const struct topic_settings *);
/*
 * Write the options of stream.create or stream.configure.  `version` is the
 * revision of the topic's record.  With version 0, write only the retention.
 * `id` is the ID of the topic, or 0.
 */
void settings_put_options(struct mp_buf *, const struct topic_settings *,
    uint64_t version, uint64_t id);
/*
 * Do the same for a topic that exists.  If its group stores no age limit for
 * it, and the settings name none, write none.
 */
void settings_put_change(struct mp_buf *, const struct topic_settings *,
    uint64_t version, uint64_t id, bool has_age);

#endif
