/*
 * produce_settings.h - apply max.message.bytes and LogAppendTime to the batches
 * of a producer.
 *
 * The server that receives a batch stores its own time in it.  p->time is the
 * time for the response, or -1 if the producer's times count.
 */
#ifndef RAFTD_KAFKA_RECORDS_PRODUCE_SETTINGS_H
#define RAFTD_KAFKA_RECORDS_PRODUCE_SETTINGS_H

#include "raftd/kafka/cluster/kafka_request.h"

/* Check the size of p->data, and set p->time.  The topic can be NULL. */
enum kafka_error produce_apply_settings(struct part *, const struct topic *);
/* Return the message for the error MESSAGE_TOO_LARGE. */
const char *produce_explain_size(const struct part *);
/*
 * Replace p->time by the time of the first attempt, because the producer has
 * repeated the p->count records at p->offset.  This makes a call to raftd.
 */
void produce_recall_time(struct part *);

#endif
