/*
 * merged_times.h - send compacted records of the timestamp type LogAppendTime.
 *
 * A batch of this type has one time for all its records.  Compaction still
 * merges such batches, because each piece costs an entry of the log.  It marks
 * the result with BATCH_MERGED_TIMES, and a consumer gets a batch per time.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_MERGED_TIMES_H
#define RAFTD_KAFKA_PROTOCOL_MERGED_TIMES_H

#include "raftctl/lib/kafka/batch_reader.h"
#include "raftd/kafka/protocol/old_messages.h"

/* Return true if the data is a batch with BATCH_MERGED_TIMES. */
static inline bool
merged_times_are_in(struct mp_span stored)
{
	struct batch head;

	/* Test the bit first, because a Fetch calls this for every batch. */
	return stored.len >= BATCH_HEAD_LEN &&
	       (stored.p[BATCH_SUM_FROM] << 8 & BATCH_MERGED_TIMES) != 0 &&
	       batch_parse_head(stored, &head) == 0;
}

/*
 * Append the records of a stored batch to b, as uncompressed batches.  The
 * arguments and limits are those of messages_from_batch().
 */
enum kafka_error merged_times_split(struct mp_buf *b, struct mp_span stored,
    uint64_t offset, struct messages_wanted *);

#endif
