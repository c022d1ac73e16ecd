/*
 * index_build.h - build the index of a segment, either while the segment is
 * written, or later from its file.  Both ways give the same index.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_BUILD_H
#define RAFTWAL_ARCHIVE_INDEX_BUILD_H

#include "raftwal/archive/entry_index.h"
#include "raftwal/log/wal.h"

/* Indexes new batches.  Only the thread that writes the log may use it. */
struct index_writer;

struct index_writer *index_writer_new(uint32_t group); /* NULL: no memory */
void index_writer_free(struct index_writer *);
/*
 * Add the batch that wal_write() has just written.  If the batch began a new
 * segment, return the index of the previous segment, which the caller frees.
 * Otherwise, or if the writer has not seen that whole segment, return NULL.
 */
struct entry_index *index_writer_add(
    struct index_writer *, const struct wal *, const struct iovec *, int count);

/* An index that is built from the file of its segment. */
struct index_build {
	struct entry_index *index;
	uint32_t group;
	uint64_t offset;   /* position of the next batch */
	uint64_t sequence; /* of the last batch */
	bool has_damage;   /* the index may lack entries */
};

struct segment_file;

#define INDEX_FIRST_GROUP 0 /* use the group of the first entry */

/* Return 0 or -ENOMEM.  The caller frees `index`. */
int index_build_init(struct index_build *, uint32_t group, uint64_t segment);
/*
 * Add the intact entries of the next batch.  Return 1, 0 at the end of the
 * segment, or -errno.
 */
int index_build_step(struct index_build *, struct segment_file *);

#endif
