/*
 * merged_times.h - send compacted records of the timestamp type LogAppendTime.
 *
 * A batch of this type has one time for all its records.  Compaction still
 * merges such batches, because each piece costs an entry of the log.  It marks
 * the result with BATCH_MERGED_TIMES, and a consumer gets a batch per time.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_MERGED_TIMES_H
#define RAFTD_KAFKA_PROTOCOL_MERGED_TIMES_H

#include "raftd/kafka/protocol/old_messages.h"

bool merged_times_are_in(struct mp_span stored);
/*
 * Append the records of a stored batch to b, as uncompressed batches.  The
 * arguments and limits are those of messages_from_batch().
 */
enum kafka_error merged_times_split(struct mp_buf *b, struct mp_span stored,
    uint64_t offset, struct messages_wanted *);

#endif
