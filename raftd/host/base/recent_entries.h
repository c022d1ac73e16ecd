/*
 * recent_entries.h - the recent entries of one group, in memory.  The host
 * takes entries from this cache to apply them, to send them to followers, and
 * to write them to the log.
 *
 * The entries have consecutive indexes.  Each refers to a sealed record in a
 * blob.  The newest entries are always in memory.  The oldest entries are
 * released when the state machine and the log no longer need them
 * (recent_trim).  If a peer needs entries that were released, they are read
 * from the log.
 *
 * Invariants: first <= last + 1, and the ring contains the entries first..last.
 * `total` of entry i is base_bytes plus the sizes of the entries first..i.
 * `pinned` is the sum of the blob capacities.  Consecutive entries in the same
 * blob add its capacity only once.
 *
 * Ownership: each entry has a reference to its blob.
 */
#ifndef RAFTD_HOST_BASE_RECENT_ENTRIES_H
#define RAFTD_HOST_BASE_RECENT_ENTRIES_H

#include <stddef.h>
#include <stdint.h>

#include "raftd/host/base/blob.h"

/* extra room for blobs in recent_trim(), in case bytes_max is small */
#define RECENT_SLACK (1u << 20)

struct recent_slot {
	struct blob *blob;
	uint32_t offset;
	uint32_t size;	/* size of the record, including padding */
	uint64_t total; /* bytes of all entries up to and including this one */
};

struct recent_entries {
	uint64_t first, last;
	size_t bytes; /* size of the entries */
	/* size of the blobs that contain the entries */
	size_t pinned;
	struct recent_slot *slot; /* ring: index & (cap - 1) */
	size_t cap;		  /* a power of two */
	uint64_t base_bytes;	  /* size of all entries before `first` */
};

int recent_init(
    struct recent_entries *, uint64_t first); /* returns 0 or -ENOMEM */
void recent_release(struct recent_entries *);

/*
 * Add entry `index`, whose record has `size` bytes at `offset` in the blob, and
 * take a reference to the blob.  `index` must be at most last + 1.  First
 * remove any existing entries at this index or higher.  Return 0 or -ENOMEM.
 */
int recent_append(struct recent_entries *, uint64_t index, struct blob *,
    size_t offset, size_t size);
/*
 * Return an entry, or NULL if it is not in memory.  The result is valid until
 * the next append or trim.
 */
const struct recent_slot *recent_at(
    const struct recent_entries *, uint64_t index);
/*
 * Release the oldest entries while the entries need more than bytes_max, or
 * their blobs need more than 2 * bytes_max + RECENT_SLACK.  Always keep the
 * entries after keep_after.
 */
void recent_trim(
    struct recent_entries *, size_t bytes_max, uint64_t keep_after);
/* Remove all entries.  The next entry will have index `first`. */
void recent_reset(struct recent_entries *, uint64_t first);

/*
 * Return the entries `from`..`to` as pieces, and merge neighbouring entries of
 * the same blob into one piece.  Fill at most piece_max pieces and bytes_max
 * bytes, but always include at least one entry.  Return the last index that is
 * included.  *count is the number of pieces, *bytes their size.  All entries
 * `from`..`to` must be in memory.
 */
uint64_t recent_pieces(const struct recent_entries *, uint64_t from,
    uint64_t to, size_t bytes_max, struct piece *, unsigned piece_max,
    unsigned *count, size_t *bytes);

#endif
