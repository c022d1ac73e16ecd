/*
 * topic_configs.h - read and write lists of settings in Kafka's requests.
 */
#ifndef RAFTD_KAFKA_TOPICS_TOPIC_CONFIGS_H
#define RAFTD_KAFKA_TOPICS_TOPIC_CONFIGS_H

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/kafka/cluster/kafka_request.h"

enum config_resource {
	OF_TOPIC = 2,
	OF_SERVER = 4,
	OF_LOGGER = 8,
	OF_METRICS = 16,
	OF_GROUP = 32
};
enum config_source {
	SOURCE_TOPIC = 1,
	SOURCE_CLUSTER = 3,
	SOURCE_STATIC = 4,
	SOURCE_DEFAULT = 5,
	SOURCE_GROUP = 8
};

/* A setting, as clients see it. */
struct config {
	const char *name, *value;
	enum setting_type type;
	enum config_source source;
	bool is_read_only;
	const char *note; /* for the field Documentation, or NULL */
};

typedef void config_cb(const struct config *, void *ctx);
/* A function like settings_apply(). */
typedef const char *config_apply(struct settings_cluster,
    struct settings_draft *, int operation, struct mp_span name,
    struct mp_span value);

/* Call put() for each known setting.  The config is valid during the call. */
void configs_list(const struct kafka *, const struct partition_record *,
    config_cb *put, void *ctx);
/* Like configs_list(), for the cluster's defaults. */
void configs_list_defaults(const struct kafka *, config_cb *put, void *ctx);
/* Return `why` with the name of the setting.  The request owns the text. */
const char *configs_name_refusal(
    struct request *, struct mp_span name, const char *why);
/*
 * Read a list of changes, and apply them to the draft.  Return NULL, or the
 * reason why they are refused.  Without `apply`, only skip the list.
 */
const char *configs_read_changes(struct request *, bool is_incremental,
    config_apply *apply, struct settings_cluster, struct settings_draft *);

/*
 * Read the settings of a topic in CreateTopics, and begin its record in
 * p->records, with p->factor.  Store a refusal in the part.
 */
void configs_read_new(struct request *, struct part *);
/*
 * After defaults_refresh(), add the cluster's defaults to p->records, which can
 * be empty.  Set p->copies.  Return false after storing an error in the part.
 */
bool configs_finish_new(struct part *);
/*
 * Write the settings in p->records to the response to CreateTopics, from
 * version 5 on.  After an error, write a null list.
 */
void configs_put_created(struct request *, const struct part *);

#endif
