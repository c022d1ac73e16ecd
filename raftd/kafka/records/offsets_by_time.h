/*
 * offsets_by_time.h - find offsets by time.
 */
#ifndef RAFTD_KAFKA_RECORDS_OFFSETS_BY_TIME_H
#define RAFTD_KAFKA_RECORDS_OFFSETS_BY_TIME_H

#include <stdint.h>

#include "raftd/kafka/cluster/kafka_request.h"

/*
 * Request the offset of the first record whose time is at least time_ms.  If
 * time_ms is UINT64_MAX, request the end of the partition.  The callback `cb`
 * gets a reply with the result under the key "offset".
 */
void offsets_query(
    struct request *, struct part *, uint64_t time_ms, request_cb *cb);

#endif
