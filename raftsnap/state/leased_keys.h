/*
 * leased_keys.h - find the lease of each key of a snapshot.
 *
 * A record does not contain its lease.  Instead, each lease lists its keys, and
 * the leases follow the last record, see raftsnap(5).
 */
#ifndef RAFTSNAP_STATE_LEASED_KEYS_H
#define RAFTSNAP_STATE_LEASED_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct kvform_input;

struct key_lease {
	uint64_t id;  /* 0: the key has no lease */
	uint64_t due; /* in replicated time */
};

/* Initialize with zeros. */
struct leased_keys {
	struct leased_key **key;
	size_t count, cap;
	bool is_sorted;
};

/* Read one lease and remember its keys.  Return 0 or -errno. */
int leased_keys_read(struct leased_keys *, const struct kvform_input *);
struct key_lease leased_keys_find(
    struct leased_keys *, const uint8_t *key, size_t len);
void leased_keys_release(struct leased_keys *);

#endif
