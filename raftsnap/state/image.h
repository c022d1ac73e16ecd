/*
 * image.h - read the records of a key-value store from a snapshot, in order.
 *
 * The state is not loaded, so reading needs memory for only one record.
 */
#ifndef RAFTSNAP_STATE_IMAGE_H
#define RAFTSNAP_STATE_IMAGE_H

#include "raftctl/lib/wire/wire.h"
#include "raftsnap/state/leased_keys.h"
#include "raftwal/snapshot/snapshot.h"

/* The tables after the records: sessions, leases and locks. */
#define IMAGE_TABLES 3
extern const char *const image_table_name[IMAGE_TABLES];

struct image {
	struct snap_reader *reader;
	uint64_t rev, time, applied;
	uint64_t keys, bytes;
	uint64_t left;	 /* records not read yet */
	uint32_t tables; /* number of tables in the snapshot */
	struct {
		uint64_t items;
		uint8_t hash[16];
	} table[IMAGE_TABLES]; /* valid after the last record */
	/* if not NULL, receives the leases after the last record */
	struct leased_keys *leases;
	bool has_changes;   /* the state has the changes of its last revision */
	bool has_deletions; /* it has a summary of deletions */
	bool ended;
	uint8_t *value; /* buffer, extended if necessary */
	size_t value_cap;
};

struct image_record {
	const uint8_t *key, *value; /* valid until the next record */
	size_t key_len, value_len;
	uint64_t create_rev, mod_rev, version;
};

/*
 * Read the header.  Return -EBADMSG if the snapshot does not contain the state
 * of a key-value store.  Return -EPROTO if the format of the state is too new
 * for this program.
 */
int image_open(struct image *, struct snap_reader *);
/*
 * Read the next record, and copy its key to a buffer of WIRE_KEY_LEN_MAX bytes.
 * Return 1 if a record was read, 0 after the last record, or -errno.
 */
int image_next(struct image *, struct image_record *, uint8_t *key);
void image_close(struct image *);

#endif
