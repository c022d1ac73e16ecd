/*
 * key_version.h - one version of a key, in one block of memory (slab.h).
 *
 * A store has millions of records, so the header before the key is as short as
 * possible.  The header has three forms; the form depends on the values of its
 * fields.  All integers are little-endian.  For each form, the table shows the
 * offset and the size of each field:
 *
 *	short		changed		wide
 *	0  1		0  1		0  1	flags
 *	1  1		1  1		2  2	length of the key
 *	2  2		2  2		4  4	length of the value
 *	4  6		4  6		8  8	create_rev
 *	-		10 6		16 8	mod_rev
 *	-		16 4		24 8	version
 *
 * The short form is for the first version of a key: mod_rev is equal to
 * create_rev, and the version is 1.  The header is followed by these parts,
 * some of which are optional (sizes in bytes):
 *
 *	16	the digest, if key and value together have at least
 *		RECORD_DIGEST_MIN bytes.  It is needed when the record is
 *		replaced.  Computing it again is fast only for small records.
 *	...	key, value
 *	8	a pointer to the version that this record replaced.  Most
 *		records did not replace a version, and do not need this memory.
 *	16	the lease (lease.h): its ID, and a pointer to the attachment
 *
 * The tombstone of a deletion has a key length of 0, and borrows the key of the
 * version that it replaced.  Deleting all keys would otherwise double the
 * store.  After the history has dropped that version, the tombstone has no key.
 *
 * While a record is in the tree, only three parts of it change.  The link to
 * the older version is removed when the history is trimmed.  RECORD_REPLACED is
 * set when a newer version replaces the record.  At the same time, the record
 * loses its attachment to a lease, because only the newest version of a key is
 * attached.
 */
#ifndef RAFTD_FSM_KV_MEMORY_KEY_VERSION_H
#define RAFTD_FSM_KV_MEMORY_KEY_VERSION_H

#include <assert.h>
#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raftd/fsm/fsm.h"

enum record_flag {
	RECORD_TOMBSTONE = 1, /* the key was deleted at mod_rev */
	RECORD_REPLACED = 2,  /* replaced, and still in the history */
	RECORD_HAS_OLDER = 4, /* has a pointer to the replaced version */
	RECORD_LEASED = 8,    /* has a lease */
	RECORD_EXPIRED = 16,  /* tombstone of an expired lease */
	/* record_init() sets the following flags */
	RECORD_CHANGED = 32,
	RECORD_WIDE = 64,
	RECORD_HAS_DIGEST = 128, /* has a digest */
};

#define RECORD_DIGEST_MIN 256

struct record {
	uint8_t flags;
	uint8_t more[];
};

/*
 * Properties of a record: the input of record_init(), or the result of
 * record_info().
 */
struct record_info {
	uint64_t create_rev, mod_rev, version;
	size_t key_len, value_len;
	unsigned flags; /* RECORD_TOMBSTONE, _HAS_OLDER, _LEASED, _EXPIRED */
};

/* ---- header ------------------------------------------------------------ */

static inline uint64_t
record_number(const struct record *r, size_t offset, size_t len)
{
	const uint8_t *p = (const uint8_t *)r + offset;
	uint64_t v = 0;
	uint32_t low;
	uint16_t high;

	if (len == 6) { /* faster than a copy into a 64-bit number */
		memcpy(&low, p, sizeof(low));
		memcpy(&high, p + sizeof(low), sizeof(high));
		return le32toh(low) | (uint64_t)le16toh(high) << 32;
	}
	memcpy(&v, p, len);
	return le64toh(v);
}

static inline size_t
record_head_len(unsigned flags)
{
	size_t len = (flags & RECORD_WIDE) != 0	     ? 32
		     : (flags & RECORD_CHANGED) != 0 ? 20
						     : 10;

	return (flags & RECORD_HAS_DIGEST) != 0
		   ? len + sizeof(struct fsm_digest)
		   : len;
}

static inline size_t
record_own_key_len(const struct record *r)
{
	return (r->flags & RECORD_WIDE) != 0 ? record_number(r, 2, 2)
					     : r->more[0];
}

static inline size_t
record_value_len(const struct record *r)
{
	return (r->flags & RECORD_WIDE) != 0 ? record_number(r, 4, 4)
					     : record_number(r, 2, 2);
}

static inline uint64_t
record_create_rev(const struct record *r)
{
	return (r->flags & RECORD_WIDE) != 0 ? record_number(r, 8, 8)
					     : record_number(r, 4, 6);
}

static inline uint64_t
record_mod_rev(const struct record *r)
{
	if ((r->flags & RECORD_WIDE) != 0)
		return record_number(r, 16, 8);
	return record_number(r, (r->flags & RECORD_CHANGED) != 0 ? 10 : 4, 6);
}

static inline uint64_t
record_version(const struct record *r)
{
	if ((r->flags & RECORD_WIDE) != 0)
		return record_number(r, 24, 8);
	return (r->flags & RECORD_CHANGED) != 0 ? record_number(r, 16, 4) : 1;
}

/* ---- content after the header ------------------------------------------ */

static inline const uint8_t *
record_value(const struct record *r)
{
	return (const uint8_t *)r + record_head_len(r->flags) +
	       record_own_key_len(r);
}

static inline struct mp_span
record_value_span(const struct record *r)
{
	return mp_span(record_value(r), record_value_len(r));
}

/* Return the memory for key and value, which the caller fills. */
static inline uint8_t *
record_bytes(struct record *r)
{
	return (uint8_t *)r + record_head_len(r->flags);
}

static inline bool
record_is_live(const struct record *r)
{
	return r != NULL && (r->flags & RECORD_TOMBSTONE) == 0;
}

static inline size_t
record_tail_offset(const struct record *r)
{
	return record_head_len(r->flags) + record_own_key_len(r) +
	       record_value_len(r);
}

/*
 * Return the version that this record replaced, or NULL if it is not available.
 */
static inline struct record *
record_older(const struct record *r)
{
	struct record *older = NULL;

	if ((r->flags & RECORD_HAS_OLDER) != 0)
		memcpy(&older, (const uint8_t *)r + record_tail_offset(r),
		    sizeof(older));
	return older;
}

static inline void
record_set_older(struct record *r, struct record *older)
{
	assert((r->flags & RECORD_HAS_OLDER) != 0);
	memcpy((uint8_t *)r + record_tail_offset(r), &older, sizeof(older));
}

/* Return the record that stores the key of this one. */
static inline const struct record *
record_key_owner(const struct record *r)
{
	const struct record *older;

	if (__builtin_expect(record_own_key_len(r) != 0, 1))
		return r;
	memcpy(&older, (const uint8_t *)r + record_head_len(r->flags),
	    sizeof(older));
	return older;
}

static inline size_t
record_key_len(const struct record *r)
{
	return record_own_key_len(record_key_owner(r));
}

static inline const uint8_t *
record_key(const struct record *r)
{
	r = record_key_owner(r);
	return (const uint8_t *)r + record_head_len(r->flags);
}

static inline struct mp_span
record_key_span(const struct record *r)
{
	return mp_span(record_key(r), record_key_len(r));
}

struct attachment;

struct record_lease {
	uint64_t id;
	struct attachment *attachment; /* NULL for old versions */
};

static inline size_t
record_lease_offset(const struct record *r)
{
	return record_tail_offset(r) + ((r->flags & RECORD_HAS_OLDER) != 0
					       ? sizeof(struct record *)
					       : 0);
}

static inline struct record_lease
record_lease_tail(const struct record *r)
{
	struct record_lease tail = {0, NULL};

	if ((r->flags & RECORD_LEASED) != 0)
		memcpy(&tail, (const uint8_t *)r + record_lease_offset(r),
		    sizeof(tail));
	return tail;
}

/* Return the ID of the record's lease, or 0. */
static inline uint64_t
record_lease(const struct record *r)
{
	return record_lease_tail(r).id;
}

static inline struct attachment *
record_attachment(const struct record *r)
{
	return record_lease_tail(r).attachment;
}

static inline void
record_set_lease(struct record *r, uint64_t id, struct attachment *a)
{
	struct record_lease tail = {id, a};

	assert((r->flags & RECORD_LEASED) != 0);
	memcpy((uint8_t *)r + record_lease_offset(r), &tail, sizeof(tail));
}

/* Return the size of the whole record. */
static inline size_t
record_size(const struct record *r)
{
	return record_lease_offset(r) + ((r->flags & RECORD_LEASED) != 0
						? sizeof(struct record_lease)
						: 0);
}

/* ---- creation: key_version.c -------------------------------------------- */

struct record_info record_info(const struct record *);
/* Return the size that a new record needs. */
size_t record_size_for(const struct record_info *);
/*
 * Write the header.  Set the pointer to the older version and the lease fields
 * to zero, if the record has them.  The caller then writes key and value.
 */
void record_init(struct record *, const struct record_info *);

/* Compute the digest of key, value, revisions, version and lease ID. */
struct fsm_digest record_digest(const struct record *);
/*
 * Compute the digest of a complete record, and store it if the record has space
 * for it.
 */
struct fsm_digest record_store_digest(struct record *);
/* Return the stored digest, or compute it if it was not stored. */
struct fsm_digest record_get_digest(const struct record *);

#endif
