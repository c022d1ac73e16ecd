/*
 * batch_limit.h - the size limits for batches of records.
 *
 * max.message.bytes decides, up to the limit of the server.  That limit is
 * raftd's --value-max if an operator has set it, and otherwise 16 MiB.
 */
#ifndef RAFTD_KAFKA_TOPICS_BATCH_LIMIT_H
#define RAFTD_KAFKA_TOPICS_BATCH_LIMIT_H

#include <stddef.h>

#include "raftctl/lib/wire/mp.h"

struct kafka;
struct topic_settings;

size_t batch_limit_of_server(const struct kafka *);
/* Return the limit that a topic applies and reports.  Settings can be NULL. */
size_t batch_limit_of_topic(
    const struct kafka *, const struct topic_settings *);
/*
 * Return the limit for a batch that is stored in a topic.  It is at least
 * --value-max, because old messages and raftctl's values are joined.
 */
size_t batch_limit_of_write(const struct kafka *, struct mp_span topic);
/* Return the length of the longest batch that a topic can contain. */
size_t batch_limit_of_read(const struct kafka *, struct mp_span topic);

#endif
