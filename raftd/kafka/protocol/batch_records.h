/*
 * batch_records.h - read the records of a batch (record_batch.h) one by one.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_BATCH_RECORDS_H
#define RAFTD_KAFKA_PROTOCOL_BATCH_RECORDS_H

#include "raftd/kafka/protocol/record_batch.h"

struct batch_records {
	struct mp_buf plain; /* decompressed records */
	struct mp_span all;
	struct mp_cur rest;
	bool is_bad; /* the last record was damaged */
	int64_t first_time;
	int64_t append_time; /* replaces the time of each record, unless -1 */
	int64_t last_time; /* largest time that is stored in a record, or -1 */
	/* smallest such time other than -1, which means none; or INT64_MAX */
	int64_t least_time;
	size_t len_max; /* size of the largest content */
	bool has_null_key;
};

/*
 * Decompress the records to at most plain_max bytes.  Check that each record is
 * well-formed, and that their number and offsets match the header of the batch.
 * The caller must call batch_records_close() even after an error.
 * KAFKA_NOT_ENOUGH_REPLICAS means out of memory.
 */
enum kafka_error batch_records_open(
    struct batch_records *, const struct batch *, size_t plain_max);
/*
 * Read the next record.  Return false after the last record.  The spans are
 * valid until batch_records_close().
 */
bool batch_records_next(struct batch_records *, struct batch_record *);
void batch_records_rewind(struct batch_records *);
void batch_records_close(struct batch_records *);

#endif
