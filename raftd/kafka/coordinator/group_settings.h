/*
 * group_settings.h - the session timeout and heartbeat interval that a consumer
 * group has chosen for its members with KIP-848.
 *
 * The first group of the cluster has the key REGISTRY_CONSUMERS NAME for each
 * consumer group with settings.  Its value is a map from the names of the
 * settings to numbers.  As in Kafka, the settings do not depend on the
 * existence of the consumer group.
 *
 * Each change also writes GROUP_SETTINGS_CHANGES, which the servers poll.  A
 * coordinator keeps a copy of the settings in the consumer group.  If that key
 * has changed, the next heartbeat reads the settings again.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_GROUP_SETTINGS_H
#define RAFTD_KAFKA_COORDINATOR_GROUP_SETTINGS_H

#include "raftctl/lib/kafka/kafka_keys.h"

#define GROUP_SETTINGS_CHANGES OWN_KEYS_PREFIX "consumer-groups"

enum group_setting { GROUP_SESSION, GROUP_INTERVAL, GROUP_SETTINGS };

struct group_setting_rule {
	const char *name;
	uint32_t default_ms, max_ms;
	const char *min_option; /* the setting of raftd with the lower bound */
};

extern const struct group_setting_rule group_setting_rules[GROUP_SETTINGS];

struct group_settings {
	uint32_t ms[GROUP_SETTINGS]; /* 0: not set */
	/* revision of GROUP_SETTINGS_CHANGES before the settings were read */
	uint64_t changes;
};

/* Return the value that applies. */
uint32_t group_settings_get(const struct group_settings *, enum group_setting);
/* Read a stored value.  A setting that is missing or invalid is not set. */
void group_settings_read(struct group_settings *, struct mp_span value);
/* Write the parameters of the `get` that reads the settings. */
void group_settings_put_query(
    struct mp_buf *, struct mp_span group, bool is_stale);
/* Write the transaction that replaces the settings with the revision `rev`. */
void group_settings_put_change(struct mp_buf *, struct mp_span group,
    uint64_t rev, const struct group_settings *);

#endif
