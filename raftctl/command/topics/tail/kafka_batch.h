/*
 * kafka_batch.h - read the records of a Kafka client's batch.
 *
 * Stream groups store batches unchanged, in Kafka's message format 2.  See
 * "Record Batch" in the Kafka documentation.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_KAFKA_BATCH_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_KAFKA_BATCH_H

#include <stdint.h>

#include "raftctl/lib/kafka/batch_reader.h"
#include "raftctl/lib/wire/mp.h"

/*
 * Call each() for every record, with its relative offset and its time.  If
 * each() returns 0 or more, stop and return that value.  Return -1 after the
 * last record.  Return -EBADMSG if the data is not a valid batch, -ENOTSUP if
 * its compression is not supported, -EFBIG if it is too large to decompress, or
 * -ENOMEM.  After an error, each() was never called.
 *
 * The batch covers `offsets` offsets of its partition.  If it has as many
 * records, they are numbered consecutively, because earlier releases stored the
 * offsets in the records without a check.
 */
typedef int (*kafka_record_fn)(
    void *ctx, uint64_t place, int64_t time, const struct batch_record *);
int read_kafka_batch(
    struct mp_span data, uint64_t offsets, kafka_record_fn, void *ctx);

#endif
