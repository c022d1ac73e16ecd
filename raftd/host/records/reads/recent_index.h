/*
 * recent_index.h - find the entries of one partition among the recent entries.
 *
 * The log is divided into chunks of RECENT_CHUNK entries.  A chunk is indexed
 * when a scan first enters it, so writes without readers cost nothing, and all
 * readers share the work.  Only applied entries are indexed, because they never
 * change.
 */
#ifndef RAFTD_HOST_RECORDS_READS_RECENT_INDEX_H
#define RAFTD_HOST_RECORDS_READS_RECENT_INDEX_H

#include "raftd/host/base/recent_entries.h"
#include "raftwal/archive/entry_index.h"

#define RECENT_CHUNK 8192

/* An index that is all zeros is empty. */
struct recent_index {
	/* chunk[i] has the number first + i, or is NULL */
	struct entry_index **chunk;
	uint64_t first;
	size_t count;
};

void recent_index_release(struct recent_index *);
/* Free the chunks whose entries have all left the memory. */
void recent_index_trim(struct recent_index *, const struct recent_entries *);
/*
 * Advance *index towards the next entry with this key (index_key.h), at most to
 * last + 1.  The caller processes the entries from *index to before the result,
 * if there are any, and then calls again.  If memory is short, these entries
 * can have other keys.  The entries *index..last must be in memory and applied.
 * Subtract the work from *budget, in bytes.
 */
uint64_t recent_index_next(struct recent_index *, const struct recent_entries *,
    uint64_t key, uint64_t *index, uint64_t last, size_t *budget);

#endif
