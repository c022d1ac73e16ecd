/*
 * old_messages.h - records for clients that do not support batches.  These are
 * the clients older than Kafka 0.11.  Many libraries also behave like such old
 * clients, unless they are configured for a newer version.
 *
 * These clients write and read lists of messages.  A received list is converted
 * into a batch (record_batch.h), and a batch is converted into messages for a
 * request with an old version.  No other part of raftkit handles messages.
 *
 *	offset size
 *	     0    8 offset
 *	     8    4 length of the rest
 *	    12    4 checksum of the rest: CRC-32
 *	    16    1 version of this format: 0 or 1
 *	    17    1 attributes: 0-2 compression, 3 type of time
 *	    18    8 time in ms; only in version 1
 *		    key and value, each after 4 bytes with its length
 *
 * The value of a compressed message is a list of messages.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_OLD_MESSAGES_H
#define RAFTD_KAFKA_PROTOCOL_OLD_MESSAGES_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/protocol/kafka_errors.h"

/*
 * Convert these messages into a batch, and write it to b, which must be empty.
 * Compressed messages are decompressed, to at most len_max bytes.
 */
enum kafka_error messages_to_batch(
    struct mp_span list, size_t len_max, struct mp_buf *b);

/*
 * Limit for the decompressed records of a batch.  Larger batches are not
 * served, because each request would have to decompress them again.
 */
#define MESSAGES_UNPACKED_MAX (16u << 20)

/* Decompress data, like unpack().  KAFKA_NOT_ENOUGH_REPLICAS: out of memory. */
enum kafka_error messages_unpack(
    int codec, struct mp_span packed, size_t len_max, struct mp_buf *out);

/* Properties of a read request for one partition. */
struct messages_wanted {
	int8_t format;	/* 0 or 1 */
	uint64_t from;	/* first requested offset */
	size_t len_max; /* size limit; the first message may exceed it */
	bool is_full;	/* the limit was reached */
};

/*
 * Append the records of a stored batch.  `offset` is the offset of the first
 * record.  Set is_full when the limit is reached.
 */
enum kafka_error messages_from_batch(struct mp_buf *b, struct mp_span batch,
    uint64_t offset, struct messages_wanted *);

/*
 * Find the first record of a batch whose offset and time are at least *offset
 * and *time, and store its values there.  `base` is the offset of the batch.
 * Return 0, -ENOENT if there is no such record, or -EBADMSG.
 */
int messages_find_time(
    struct mp_span batch, uint64_t base, uint64_t *offset, int64_t *time);

#endif
