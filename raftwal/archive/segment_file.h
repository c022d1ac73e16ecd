/*
 * segment_file.h - read the batches of one segment, which a running server may
 * still write.
 *
 * Private to raftwal/archive.  Functions return -errno on failure; -EBADMSG
 * means damage.
 */
#ifndef RAFTWAL_ARCHIVE_SEGMENT_FILE_H
#define RAFTWAL_ARCHIVE_SEGMENT_FILE_H

#include "raftwal/file/disk.h"
#include "raftwal/log/segment_format.h"

/* The caller sets `disk` and `ahead_len`, and clears the other fields. */
struct segment_file {
	struct disk disk;
	size_t ahead_len;	/* smallest read of a batch, in bytes */
	struct disk_file *file; /* NULL if no segment is open */
	uint64_t number, nonce, size;
	uint8_t *buf;
	size_t buf_cap, buf_len;
	uint64_t buf_offset;
};

/* Open a segment in place of the open one. */
int segment_file_open(struct segment_file *, uint64_t number);
void segment_file_close(struct segment_file *);
void segment_file_release(struct segment_file *);

/*
 * Read only the first sector of the batch at `offset`.  Return 1, or 0 if no
 * batch begins there.  *p is valid until the next call.
 */
int segment_file_head(
    struct segment_file *, uint64_t offset, struct batch_head *, uint8_t **p);
/*
 * Read the next batch at or after *offset, and skip damaged blocks.  Return 1,
 * or 0 at the end of the segment.  *p is valid until the next call.
 */
int segment_file_next(
    struct segment_file *, uint64_t *offset, struct batch_head *, uint8_t **p);

/*
 * Read the fields of a record without checking its checksum.  Return the size
 * of the record, or 0 if its length is invalid.
 */
size_t segment_peek_record(const uint8_t *p, size_t left, struct record *);

#endif
