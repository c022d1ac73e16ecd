/*
 * topic_pattern.h - find the topics whose whole names match a pattern.
 *
 * The syntax is that of pattern.h.  A search pauses when it has used the
 * caller's budget.  An ordinary name costs one unit of the budget.  Each search
 * with new names compiles the pattern again, because thousands of compiled
 * patterns would need too much memory.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_TOPIC_PATTERN_H
#define RAFTD_KAFKA_COORDINATOR_TOPIC_PATTERN_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/kafka/coordinator/topic_catalog.h"

struct topic_pattern;

/* Return NULL if the pattern is invalid or too long, or if out of memory. */
struct topic_pattern *topic_pattern_new(struct mp_span text);
void topic_pattern_free(struct topic_pattern *);
/* Test the new names, and return true if the search has ended. */
bool topic_pattern_search(
    struct topic_pattern *, const struct topic_catalog *, int64_t *budget);
/* Return true if the entry with this index has matched. */
bool topic_pattern_has(const struct topic_pattern *, uint32_t index);

#endif
