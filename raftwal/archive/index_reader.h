/*
 * index_reader.h - read only the entries with one key (index_key.h) from the
 * segments of a stream group.
 *
 * The reader uses the index file of a segment.  If the file is missing or
 * damaged, the reader builds the index from the segment, in short steps, and
 * writes the file.  It keeps an index in memory only while there can be no
 * file: the segment is unfinished or damaged, or the disk is full.  The
 * constants below limit that memory.
 *
 * The reader checks each entry that it returns.  It does not search for copies
 * of damaged entries; after an error, use stream_log_read() or wal_read().
 *
 * Threads: the thread that uses the stream_log.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_READER_H
#define RAFTWAL_ARCHIVE_INDEX_READER_H

#include "raftwal/archive/entry_index.h"
#include "raftwal/archive/stream_log.h"

/* Limits for the indexes in memory.  The newest one may exceed the size. */
#define INDEX_HELD_MAX 64
#define INDEX_HELD_BYTES_MAX (16u << 20)
/* bytes of a segment that one call reads to build an index */
#define INDEX_STEP_LEN (2u << 20)

/* The entries from..to must be committed and durable, and have this term. */
struct index_query {
	uint64_t key, term, from, to;
};

struct index_result {
	uint8_t *buf; /* set by the caller, like `cap` */
	size_t cap;
	size_t len; /* sealed records without gaps */
	/* All entries with the key up to this index are in `buf`.  The value
	 * from - 1 means that the call has only worked on an index. */
	uint64_t last;
};

struct index_reader;

/* The caller keeps the disk and the log.  Return NULL if out of memory. */
struct index_reader *index_reader_new(
    const struct disk *, struct stream_log *, uint32_t group);
void index_reader_free(struct index_reader *);

/*
 * Read the first entries of a query, from one segment.  -EMSGSIZE: the first
 * entry needs `len` bytes.  -ENOENT: no index knows entry `from`.
 */
int index_reader_read(
    struct index_reader *, const struct index_query *, struct index_result *);
/*
 * Store the index of a complete segment, and take ownership of it.  Return the
 * error that prevented the file; reads work nevertheless.
 */
int index_reader_store(struct index_reader *, struct entry_index *);

#endif
