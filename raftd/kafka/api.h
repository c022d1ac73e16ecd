/*
 * api.h - the table of the supported requests of Kafka clients.
 */
#ifndef RAFTD_KAFKA_API_H
#define RAFTD_KAFKA_API_H

#include "raftd/kafka/cluster/kafka_request.h"

extern const struct api api_table[]; /* ends with a NULL name */

#endif
