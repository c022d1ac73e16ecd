/*
 * entry_index.h - an index in memory: the entries of each key (index_key.h) in
 * a part of the log, and their positions.
 *
 * The runs say which entries the index knows.  An index and a term identify an
 * entry, so the index is correct for a run even if a leader has replaced the
 * run later.  A reader only has to ask for the committed term.  The index says
 * nothing about entries outside its runs.
 *
 * Invariants: the runs ascend by index and do not overlap, and so do the
 * extents of each list.  Each entry of a run is in exactly one extent.
 *
 * Threads: only one thread at a time may use an index.
 */
#ifndef RAFTWAL_ARCHIVE_ENTRY_INDEX_H
#define RAFTWAL_ARCHIVE_ENTRY_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/log/record.h"

/* Entries share an extent up to this size.  A reader reads whole extents. */
#define INDEX_EXTENT_LEN_MAX 4096

/* Consecutive entries of one term. */
struct index_run {
	uint64_t term, first, last;
};

/* Consecutive entries with the same key that are adjacent in the segment. */
struct index_extent {
	uint64_t first;
	uint32_t count;
	/* bytes of the segment; replaced entries can follow the last entry */
	uint32_t offset, len;
};

/*
 * The last batch with entries.  The checksum of a batch depends on all earlier
 * batches, so a segment that has this batch has all entries of the index.
 */
struct index_anchor {
	uint32_t offset; /* 0: the segment has no entries */
	uint32_t check;
};

struct index_list {
	uint64_t key;
	struct index_extent *extent; /* NULL: this slot is free */
	uint32_t count, cap;
};

struct entry_index {
	uint64_t segment; /* number of the segment, if there is one */
	struct index_anchor anchor;
	struct index_run *run;
	uint32_t runs, runs_cap;
	struct index_list *list; /* hash table */
	uint32_t lists, lists_cap;
	size_t bytes; /* allocated memory */
};

struct entry_index *entry_index_new(uint64_t segment); /* NULL: no memory */
void entry_index_free(struct entry_index *);

/*
 * Add an entry whose record is at `offset`.  As in the log, it replaces the
 * entries with the same or a higher index.  After an error, the index does not
 * know the entry: -ENOMEM, or -EFBIG if the offset is too large.
 */
int entry_index_add(
    struct entry_index *, const struct record *, uint64_t offset);
/* Return the index of the last known entry, or 0. */
uint64_t entry_index_last(const struct entry_index *);
/*
 * Point *out to the extents of a key, beginning with the first one that has
 * entry `from` or a later entry.  Return their number.
 */
size_t entry_index_find(const struct entry_index *, uint64_t key, uint64_t from,
    const struct index_extent **out);

#endif
