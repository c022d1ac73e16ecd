/*
 * replace_topic.h - a client that deletes its topic and creates it again.
 *
 * The client waits until the Kafka processes have ended all its requests, and
 * only then replaces the topic.  Their calls to raftd can still be on the way.
 * These calls must not change the new topic: it keeps its acknowledged records
 * and offsets, and gets none that were meant for an earlier topic.
 * With the knob kip848_ppm, a consumer group also reads it, see subscribers.h.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_REPLACE_TOPIC_H
#define TESTS_SIM_GATEWAYS_KAFKA_REPLACE_TOPIC_H

#include "tests/sim/gateways/tasks.h"

/* Run the client as a task.  `history` is a struct kafka_history. */
void replace_topic_run(struct task *, void *history);

#endif
