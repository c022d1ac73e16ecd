/*
 * record_batch.h - record batches in the format of Kafka clients.
 *
 * A batch is stored as it was received.  Its checksum (CRC-32C) covers the
 * attributes and everything after them.  The first offset and the leader epoch
 * are before the attributes, so they can change without a new checksum.  Both
 * are set when the batch is served.  batch_reader.h has the layout.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_RECORD_BATCH_H
#define RAFTD_KAFKA_PROTOCOL_RECORD_BATCH_H

#include <stdint.h>

#include "raftctl/lib/kafka/batch_reader.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/protocol/kafka_errors.h"

/*
 * Read and check the header of a batch that a producer sent.  The input must
 * contain exactly one batch.  batch_records_open() checks the records.
 */
enum kafka_error batch_read(struct mp_span, struct batch *);
/* Like batch_read(), but allow gaps between the offsets. */
enum kafka_error batch_read_stored(struct mp_span, struct batch *);
/*
 * Change the largest time, or set the codec, in the header of the only batch in
 * b.  Both functions also update the length and the checksum.  The first one
 * also sets the timestamp type: LogAppendTime or CreateTime.
 */
void batch_set_last_time(struct mp_buf *b, int64_t time, bool is_append_time);
void batch_set_codec(struct mp_buf *b, int codec);

/*
 * Append a stored batch to b for a consumer, and set the offset of its first
 * record.
 */
void batch_put_stored(struct mp_buf *b, struct mp_span batch, uint64_t offset);

/* Set the leader epoch of all batches in b. */
void batch_set_leader_epochs(struct mp_buf *b, int32_t epoch);
/*
 * Return the length of the first batches or messages that fit into len_max
 * bytes.  If `needs_one` is true, include the first one in any case.
 */
size_t batch_fitting_len(struct mp_span, size_t len_max, bool needs_one);

/*
 * Write a batch record by record, and append it to b.  Keys and values can be
 * null.  Times are in ms; -1 means none.  batch_end() appends nothing if there
 * are no records.
 */
struct batch_maker {
	struct mp_buf *b;
	size_t at; /* position of the batch in b */
	uint32_t count;
	uint32_t last; /* offset of the last record, relative to the batch */
	int64_t first_time, last_time;
	bool has_first_time;
	struct mp_buf record; /* buffer for one record */
};

void batch_begin(struct batch_maker *, struct mp_buf *b, uint64_t offset);
void batch_add_attributes(struct batch_maker *, uint16_t);
/* Store the times relative to this time, not to that of the first record. */
void batch_set_first_time(struct batch_maker *, int64_t time);
void batch_add(struct batch_maker *, int64_t time, struct mp_span key,
    struct mp_span value);
/*
 * Add a record at a relative offset.  `content` contains the encoded key, value
 * and headers.
 */
void batch_add_encoded(
    struct batch_maker *, int64_t time, uint32_t place, struct mp_span content);
void batch_end(struct batch_maker *);

/*
 * Append a control batch, which a consumer skips.  It replaces an aborted
 * batch, so that the consumer advances past this offset.
 */
void batch_put_abort_marker(struct mp_buf *b, uint64_t offset, uint64_t time);

/*
 * Append a batch with one record per value, without keys.  `values` is a
 * MessagePack array.  Return 0 or -EPROTO.
 */
int batch_put_values(
    struct mp_buf *b, struct mp_cur values, uint64_t offset, uint64_t time);

#endif
