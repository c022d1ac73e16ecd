/*
 * key_version.c - one version of a key: its header and its digest.
 */
#include "raftd/fsm/kv/memory/key_version.h"

#include "raftd/fsm/digest.h"

#define SHORT_REV_MAX ((UINT64_C(1) << 48) - 1)

static void
write_number(struct record *r, size_t offset, size_t len, uint64_t v)
{
	v = htole64(v);
	memcpy((uint8_t *)r + offset, &v, len);
}

/*
 * Return the flags for a new record, including the flags that select the layout
 * of the record header.
 */
static unsigned
choose_flags(const struct record_info *i)
{
	unsigned flags = i->flags;

	if (i->key_len > UINT8_MAX || i->value_len > UINT16_MAX ||
	    i->create_rev > SHORT_REV_MAX || i->mod_rev > SHORT_REV_MAX ||
	    i->version > UINT32_MAX)
		flags |= RECORD_WIDE;
	else if (i->mod_rev != i->create_rev || i->version != 1)
		flags |= RECORD_CHANGED;
	if ((flags & RECORD_TOMBSTONE) == 0 &&
	    i->key_len + i->value_len >= RECORD_DIGEST_MIN)
		flags |= RECORD_HAS_DIGEST;
	return flags;
}

struct record_info
record_info(const struct record *r)
{
	return (struct record_info){.create_rev = record_create_rev(r),
	    .mod_rev = record_mod_rev(r),
	    .version = record_version(r),
	    .key_len = record_own_key_len(r),
	    .value_len = record_value_len(r),
	    .flags = r->flags & (RECORD_TOMBSTONE | RECORD_HAS_OLDER |
				    RECORD_LEASED | RECORD_EXPIRED)};
}

size_t
record_size_for(const struct record_info *i)
{
	return record_head_len(choose_flags(i)) + i->key_len + i->value_len +
	       ((i->flags & RECORD_HAS_OLDER) != 0 ? sizeof(struct record *)
						   : 0) +
	       ((i->flags & RECORD_LEASED) != 0 ? sizeof(struct record_lease)
						: 0);
}

void
record_init(struct record *r, const struct record_info *i)
{
	unsigned flags = choose_flags(i);

	r->flags = (uint8_t)flags;
	if ((flags & RECORD_WIDE) != 0) {
		r->more[0] = 0;
		write_number(r, 2, 2, i->key_len);
		write_number(r, 4, 4, i->value_len);
		write_number(r, 8, 8, i->create_rev);
		write_number(r, 16, 8, i->mod_rev);
		write_number(r, 24, 8, i->version);
	} else {
		r->more[0] = (uint8_t)i->key_len;
		write_number(r, 2, 2, i->value_len);
		write_number(r, 4, 6, i->create_rev);
	}
	if ((flags & RECORD_CHANGED) != 0) {
		write_number(r, 10, 6, i->mod_rev);
		write_number(r, 16, 4, i->version);
	}
	if ((flags & RECORD_HAS_OLDER) != 0)
		record_set_older(r, NULL);
	if ((flags & RECORD_LEASED) != 0)
		record_set_lease(r, 0, NULL);
	assert(record_size(r) == record_size_for(i));
}

/* ---- digest ------------------------------------------------------------ */

static size_t
digest_offset(const struct record *r)
{
	return record_head_len(r->flags) - sizeof(struct fsm_digest);
}

struct fsm_digest
record_digest(const struct record *r)
{
	size_t key_len = record_key_len(r);
	struct fsm_digest bytes =
	    digest_of(record_key(r), key_len + record_value_len(r));
	uint64_t n[7] = {bytes.lo, bytes.hi, record_create_rev(r),
	    record_mod_rev(r), record_version(r), key_len, record_lease(r)};

	return digest_of_u64(n, n[6] == 0 ? 6 : 7);
}

struct fsm_digest
record_get_digest(const struct record *r)
{
	struct fsm_digest d;

	if ((r->flags & RECORD_HAS_DIGEST) == 0)
		return record_digest(r);
	memcpy(&d, (const uint8_t *)r + digest_offset(r), sizeof(d));
	return d;
}

struct fsm_digest
record_store_digest(struct record *r)
{
	struct fsm_digest d = record_digest(r);

	if ((r->flags & RECORD_HAS_DIGEST) != 0)
		memcpy((uint8_t *)r + digest_offset(r), &d, sizeof(d));
	return d;
}
