/*
 * snapshot_internal.h - encode and decode the header, blocks and footer of a
 * snapshot: raftsnap(5).
 *
 * Private to raftwal/snapshot/.  These functions work on memory only.
 */
#ifndef RAFTWAL_SNAPSHOT_SNAPSHOT_INTERNAL_H
#define RAFTWAL_SNAPSHOT_SNAPSHOT_INTERNAL_H

#include "raftwal/snapshot/snapshot.h"

#define HEADER_FIXED 128 /* header bytes before the configuration */
#define HEADER_MAX (HEADER_FIXED + SNAP_CONFIG_LEN_MAX + 16)
#define BLOCK_HEAD 16
#define FOOTER_LEN 64
#define FOOTER_AT_OMITS 56 /* offset of an enum backup_omits */

struct block_head {
	uint32_t crc;
	uint32_t packed_len; /* 0: the footer begins here */
	uint32_t plain_len;
	uint32_t number;
};

/* Return the length of the whole header. */
size_t header_len(uint32_t config_len);
void header_put(uint8_t *, const struct snap_meta *);
/*
 * Read the header length from the first bytes of a snapshot.  This works for
 * every format version.  Return -EBADMSG if this is not a snapshot.
 */
int header_peek(const uint8_t fixed[HEADER_FIXED], size_t *len);
/*
 * Decode a header.  The field `config` of the result points into the input.
 * Return -EBADMSG if the header is damaged, or -EPROTO if its format is too new
 * for this program.
 */
int header_read(const uint8_t *, size_t len, struct snap_meta *);
/* Return the feature level.  Its place is the same in all future formats. */
uint32_t header_level(const uint8_t p[HEADER_FIXED]);

void block_seal(uint8_t *block, uint32_t packed, uint32_t plain, uint32_t num);
void block_head_read(const uint8_t *, struct block_head *);
bool block_ok(const uint8_t *block, const struct block_head *);

void footer_put(uint8_t *, const struct snap_sum *);
void footer_put_checksum(uint8_t *);
int footer_read(const uint8_t *, struct snap_sum *);

#endif
