/*
 * index_key.h - the key under which an index lists an entry of a stream group.
 *
 * Each partition has two keys, because its appends and the entries that rewrite
 * its old records are read separately.  Keys are hashes and can collide, so a
 * reader must check the entries that it gets.  Index files contain the keys, so
 * raftwal(5) defines the hash.
 */
#ifndef RAFTWAL_ARCHIVE_INDEX_KEY_H
#define RAFTWAL_ARCHIVE_INDEX_KEY_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/log/record.h"

#define INDEX_KEY_OTHER 0 /* key of all entries without records */

/* Return the key of a partition's appends. */
uint64_t index_key_of_partition(struct mp_span topic, uint64_t partition);
/* Return the key of a partition's stream.rewrite and stream.copy entries. */
uint64_t index_key_of_rewrites(struct mp_span topic, uint64_t partition);
/* Return the key of an entry.  The payload can be invalid. */
uint64_t index_key(const struct record *);

#endif
