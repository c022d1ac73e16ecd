/*
 * segment_format.h - encode and decode segments and batches: raftwal(5).
 *
 * Private to raftwal/.  These functions work on memory only.  They accept any
 * input and never read out of bounds.
 */
#ifndef RAFTWAL_LOG_SEGMENT_FORMAT_H
#define RAFTWAL_LOG_SEGMENT_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/log/record.h"

#define SECTOR 512u
#define BLOCK 4096u
#define SEGMENT_FORMAT 1
#define SEGMENT_HEADER_LEN BLOCK
#define COPY_WORDS 8 /* size of a record_copy in words of 4 bytes */

struct segment_header {
	uint64_t server_id;
	uint64_t number;
	uint64_t nonce;
	uint64_t size; /* minimum size of the file */
};

void segment_header_put(uint8_t block[BLOCK], const struct segment_header *);
/*
 * Read the header from either of its two copies.  *copies is the number of
 * valid copies.  -EBADMSG: both are damaged.  -EPROTO: unknown format.
 */
int segment_header_read(
    const uint8_t block[BLOCK], struct segment_header *, unsigned *copies);

/* The decoded first sector of a batch's head. */
struct batch_head {
	uint32_t sectors; /* length of the head */
	uint64_t nonce;
	uint64_t sequence;
	uint64_t synced;
	uint64_t state;
	uint32_t count;
	uint32_t records_len;
	uint32_t chain;
	uint32_t rest;
	/* checksum of this sector; the next batch repeats it in `chain` */
	uint32_t check;
};

/*
 * Return the number of head sectors that a batch needs for `count` records with
 * a total length of records_len.
 */
uint32_t batch_head_sectors(uint32_t count, uint32_t records_len);
/* Return the length of the whole batch in bytes, a multiple of BLOCK. */
uint64_t batch_len(uint32_t head_sectors, uint32_t records_len);
/*
 * Decode a head sector.  Return false if the magic number, the checksum or the
 * nonce is wrong, or if the counts contradict each other.
 */
bool batch_head_read(
    const uint8_t sector[SECTOR], uint64_t nonce, struct batch_head *);

/*
 * A copy of some fields of a record.  The copy is stored in the head of the
 * batch.
 */
struct record_copy {
	uint32_t group, kind, len, crc;
	/* For a record without a log index, such as hard state, `index` holds
	 * the number at the start of the payload. */
	uint64_t index, term;
};

/*
 * Complete the batch at base.  The caller has put sealed records at base +
 * h->sectors * SECTOR, and has set all fields of h except `rest` and `check`.
 * This function writes the head and the foot, fills the gaps with zeroes, and
 * sets h->rest and h->check.
 */
void batch_seal(uint8_t *base, struct batch_head *);

bool sector_is_zero(const uint8_t *);
/* Verify the checksum of a head sector. */
bool head_sector_ok(const uint8_t *);

/*
 * Read the copy of record i from the head of the batch at base.  Return false
 * if the sectors that hold the copy are damaged.
 */
bool batch_copy(const uint8_t *base, const struct batch_head *, uint32_t i,
    struct record_copy *);
/* Verify the other sectors of a head whose first sector was decoded. */
bool batch_head_is_whole(const uint8_t *base, const struct batch_head *);
/* Read the copy of record i.  The caller has verified the head. */
struct record_copy batch_copy_unchecked(const uint8_t *base, uint32_t i);
/*
 * Return a substitute for the record.  It has a payload only if
 * record_has_number() is true, and that payload is stored in `number`.
 */
struct record record_from_copy(const struct record_copy *, uint8_t number[8]);

/*
 * Read the expected checksum of sector k of the records.  Return false if the
 * head sector with this checksum is damaged.
 */
bool batch_sector_sum(
    const uint8_t *base, const struct batch_head *, uint32_t k, uint32_t *sum);

enum batch_state {
	BATCH_VALID,
	BATCH_TORN,    /* sectors are missing, but none is corrupt */
	BATCH_CHANGED, /* a sector is neither valid nor zero */
};

/* Check the sectors of a batch.  The caller has already decoded its head. */
enum batch_state batch_check(const uint8_t *base, const struct batch_head *);
/*
 * Return true if the padding and the foot are unchanged.  Damage to these parts
 * causes no data loss.
 */
bool batch_frame_ok(const uint8_t *base, const struct batch_head *);

#endif
