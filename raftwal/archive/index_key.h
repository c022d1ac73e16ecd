/*
 * index_key.h - the key under which an index lists an entry of a stream group.
 *
 * The key of an append is a hash of its topic and partition.  Two partitions
 * can have the same key, so a reader must check the entries that it gets.
 * Index files contain the keys, so raftwal(5) defines the hash.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_KEY_H
#define RAFTWAL_ARCHIVE_INDEX_KEY_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/log/record.h"

#define INDEX_KEY_OTHER 0 /* key of all entries that are not appends */

/* Return the key of a partition's appends, which is never INDEX_KEY_OTHER. */
uint64_t index_key_of_partition(struct mp_span topic, uint64_t partition);
/* Return the key of an entry.  The payload can be invalid. */
uint64_t index_key(const struct record *);

#endif
