/*
 * topic_configs.h - read and write lists of settings in Kafka's requests.
 */
#ifndef RAFTD_KAFKA_TOPICS_TOPIC_CONFIGS_H
#define RAFTD_KAFKA_TOPICS_TOPIC_CONFIGS_H

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/kafka/cluster/kafka_request.h"

enum config_source { SOURCE_TOPIC = 1, SOURCE_STATIC = 4, SOURCE_DEFAULT = 5 };

/* A setting, as clients see it. */
struct config {
	const char *name, *value;
	enum setting_type type;
	enum config_source source;
	bool is_read_only;
	const char *note; /* for the field Documentation, or NULL */
};

/* Return the number of replicas of a topic without a replication factor. */
unsigned configs_replicas(const struct kafka *);
/* Call put() for each known setting.  The config is valid during the call. */
void configs_list(const struct kafka *, const struct topic_settings *,
    void (*put)(const struct config *, void *ctx), void *ctx);
/*
 * Read a list of changes, and apply them to the draft.  Return NULL, or the
 * reason why they are refused.  Without a draft, only skip the list.
 */
const char *configs_read_changes(
    struct request *, bool is_incremental, struct settings_draft *);

/*
 * Read the settings of a topic in CreateTopics, and begin its record in
 * p->records, with p->factor.  Store a refusal in the part.
 */
void configs_read_new(struct request *, struct part *);
/*
 * Write the settings in p->records to the response to CreateTopics, from
 * version 5 on.  After an error, write a null list.
 */
void configs_put_created(struct request *, const struct part *);

#endif
