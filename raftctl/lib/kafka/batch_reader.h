/*
 * batch_reader.h - read Kafka's record batches, message format 2.
 *
 * The reader checks only the framing, and does not decompress.  The caller
 * decides which checksums, counts and offsets it accepts.  The format is
 * defined under "Record Batch" in the Kafka documentation.  The header is:
 *
 *	offset size
 *	     0    8 offset of the first record
 *	     8    4 length of the rest
 *	    12    4 epoch of the leader
 *	    16    1 version of this format: 2
 *	    17    4 checksum
 *	    21    2 attributes: 0-2 compression, 3 type of time, 4 transaction,
 *		    5 control
 *	    23    4 offset of the last record, relative to the first
 *	    27    8 time of the first record, 35 8 largest time, in ms
 *	    43    8 producer, 51 2 its epoch, 53 4 its sequence number
 *	    57    4 number of records
 *
 * A record consists of its length, attributes, timestamp delta, offset delta,
 * key, value and headers.  Threads: no shared state.
 */
#ifndef RAFTCTL_LIB_KAFKA_BATCH_READER_H
#define RAFTCTL_LIB_KAFKA_BATCH_READER_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define BATCH_FORMAT 2
#define BATCH_HEAD_LEN 61
#define BATCH_LENGTH_FROM 12 /* the length field counts from this byte */
#define BATCH_FORMAT_AT 16
#define BATCH_SUM_AT 17
#define BATCH_SUM_FROM 21
#define BATCH_LAST_AT 23
#define BATCH_TIMES_AT 27
#define BATCH_PRODUCER_AT 43
#define BATCH_COUNT_AT 57

/* attributes */
#define BATCH_COMPRESSION 0x07
#define BATCH_APPEND_TIME 0x08 /* the times are those of the server */
#define BATCH_TRANSACTION 0x10
#define BATCH_CONTROL 0x20
/*
 * Not part of Kafka's format, and never sent to a consumer: compaction has
 * merged batches, and the time of each record is the append time of its batch.
 */
#define BATCH_MERGED_TIMES 0x4000

struct batch {
	uint32_t sum;
	uint32_t count;
	uint32_t offsets; /* more than `count` if compaction has left gaps */
	uint64_t time;	  /* largest time of a record, or 0 */
	int64_t first_time;
	int codec;		/* enum codec of unpack.h */
	struct mp_span records; /* points into the input */
	/* producer ID; -1: no producer, so epoch and sequence are undefined */
	int64_t producer;
	int16_t epoch;
	int32_t sequence;
	bool is_transactional;
	bool is_control;
	bool has_append_time; /* the timestamp type is LogAppendTime */
	bool has_merged_times;
};

/* The spans point into the input. */
struct batch_record {
	int64_t place; /* offset, relative to the batch */
	int64_t time;
	struct mp_span key, value; /* p is NULL for null */
	struct mp_span content;	   /* key, value and headers, as encoded */
	struct mp_span headers;	   /* the rest after the value */
};

struct batch_header {
	struct mp_span name, value; /* value.p is NULL for null */
};

/* Return the time that a consumer sees for a record of the batch. */
static inline int64_t
batch_record_time(const struct batch *b, const struct batch_record *r)
{
	return b->has_append_time ? (int64_t)b->time : r->time;
}

/*
 * Read the header.  The input must contain exactly one batch.  Return 0,
 * -ENOTSUP for an older message format, or -EBADMSG.
 */
int batch_parse_head(struct mp_span, struct batch *);
/*
 * Read the next of the decompressed records of a batch with this first_time.
 * Return false if the record is damaged or missing; the cursor and the record
 * are then undefined.
 *
 * batch_parse_record() ignores everything after the value, and accepts any
 * offset, because earlier releases stored records without a check.
 * batch_parse_strict_record() also checks the headers, and accepts only offsets
 * and lengths that Java's consumer can read.
 */
bool batch_parse_record(
    struct mp_cur *, int64_t first_time, struct batch_record *);
bool batch_parse_strict_record(
    struct mp_cur *, int64_t first_time, struct batch_record *);
/*
 * Return the number of a record's headers, without a damaged one and those
 * after it.  Set *first for as many calls of batch_next_header().
 */
uint32_t batch_count_headers(const struct batch_record *, struct mp_cur *first);
struct batch_header batch_next_header(struct mp_cur *);

#endif
