/*
 * produce_settings.h - apply max.message.bytes and message.timestamp.* to the
 * batches of a producer.
 *
 * The server that receives a batch stores its own time in it.  p->time is the
 * time for the response, or -1 if the producer's times count.
 */
#ifndef RAFTD_KAFKA_RECORDS_PRODUCE_SETTINGS_H
#define RAFTD_KAFKA_RECORDS_PRODUCE_SETTINGS_H

#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/protocol/batch_records.h"

/* Check the size of p->data, and set p->time.  The topic can be NULL. */
enum kafka_error produce_apply_settings(struct part *, const struct topic *);
/* Check the times of the records against the limits of the topic. */
enum kafka_error produce_check_times(
    const struct part *, const struct topic *, const struct batch_records *);
/* Return the message for the error MESSAGE_TOO_LARGE. */
const char *produce_explain_size(const struct part *);
/*
 * Replace p->time by the time of the first attempt, because the producer has
 * repeated the p->count records at p->offset.  This makes a call to raftd.
 */
void produce_recall_time(struct part *);

#endif
