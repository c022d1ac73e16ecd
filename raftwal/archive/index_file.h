/*
 * index_file.h - the index of a complete segment as a file in archive/index.
 *
 * The file is derived data and is never synced.  Each of its blocks proves that
 * it is intact and belongs to this file and this segment.  A reader therefore
 * reads only the blocks that it needs, and keeps nothing in memory.  raftwal(5)
 * describes the format.
 *
 * Errors: functions return -errno.  -EBADMSG: the file is damaged or
 * incomplete.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_FILE_H
#define RAFTWAL_ARCHIVE_INDEX_FILE_H

#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/entry_index.h"

#define INDEX_DIR ARCHIVE_VIEW_DIR "/index"
#define INDEX_PATH_LEN (sizeof(INDEX_DIR "/") + 16 + sizeof(".idx") - 1)
#define INDEX_BLOCK_LEN 256

struct segment_file;

struct index_file {
	struct disk disk;
	struct disk_file *file;
	uint64_t base; /* index of the first entry */
	uint64_t tag;
	struct index_anchor anchor;
	uint32_t runs, extents;
	uint32_t loaded; /* number of the block in `block` */
	uint8_t block[INDEX_BLOCK_LEN];
};

void index_file_path(uint64_t segment, char path[INDEX_PATH_LEN]);
/*
 * Encode an index for the segment with this nonce.  The caller frees *data.
 * -EFBIG: the format cannot hold this index.
 */
int index_file_encode(
    const struct entry_index *, uint64_t nonce, uint8_t **data, size_t *len);
/* Write or replace the file.  After an error, no part of it uses space. */
int index_file_write(struct disk *, const struct entry_index *, uint64_t nonce);

/* -ENOENT: the file is missing, empty, or the index of another segment. */
int index_file_open(
    struct index_file *, const struct disk *, uint64_t segment, uint64_t nonce);
/* Like index_file_open(), but also check the anchor in the open segment. */
int index_file_open_for(struct index_file *, struct segment_file *);
void index_file_close(struct index_file *);
/* Read run i, which is less than `runs`. */
int index_file_run(struct index_file *, uint32_t i, struct index_run *);
/* Read extent i, which is less than `extents`, and its key. */
int index_file_extent(
    struct index_file *, uint32_t i, uint64_t *key, struct index_extent *);
/*
 * Copy up to `max` extents like entry_index_find(), but none that begins after
 * entry `to`.  Return their number.
 */
int index_file_find(struct index_file *, uint64_t key, uint64_t from,
    uint64_t to, struct index_extent *out, int max);

/*
 * Call fn with the segment number of each index file, in ascending order.  If
 * fn returns a value other than 0, stop and return this value.
 */
int index_file_list(
    const struct disk *, int (*fn)(void *arg, uint64_t segment), void *arg);
/* Delete the files of all segments outside first..last. */
int index_file_trim(const struct disk *, uint64_t first, uint64_t last);

#endif
