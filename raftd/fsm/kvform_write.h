/*
 * kvform_write.h - sizes and constants of the saved form of the key-value
 * store, and functions that write its parts.  The store and the sessions use
 * them.  kvstore.h describes the format.
 */
#ifndef RAFTD_FSM_KVFORM_WRITE_H
#define RAFTD_FSM_KVFORM_WRITE_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

/* Sizes in bytes, without the parts of variable length. */
#define KVFORM_HEADER_LEN 56
#define KVFORM_RULES_LEN 16 /* follows the header of version 4 */
#define KVFORM_RECORD_LEN 30
#define KVFORM_TRAILER_LEN 16
#define KVFORM_SECTION_LEN 16
#define KVFORM_SESSION_LEN 32
#define KVFORM_OUTCOME_LEN 24
#define KVFORM_LEASE_LEN 36
#define KVFORM_LOCK_LEN 24
#define KVFORM_PLACE_LEN 48

#define KVFORM_MAGIC_LEN 8
#define KVFORM_MAGIC_2 "raftkv2\n"
#define KVFORM_MAGIC_3 "raftkv3\n" /* used after the first lease was created */
#define KVFORM_MAGIC_4 "raftkv4\n" /* used from feature level 2 on */

enum kvform_section {
	KVFORM_SESSIONS = 1,
	KVFORM_LEASES = 2,
	KVFORM_LOCKS = 3,
	KVFORM_CHANGES = 4,
	KVFORM_DELETIONS = 5,
};

static inline void
kvform_put16(uint8_t *p, uint16_t v)
{
	v = htole16(v);
	memcpy(p, &v, sizeof(v));
}

static inline void
kvform_put32(uint8_t *p, uint32_t v)
{
	v = htole32(v);
	memcpy(p, &v, sizeof(v));
}

static inline void
kvform_put64(uint8_t *p, uint64_t v)
{
	v = htole64(v);
	memcpy(p, &v, sizeof(v));
}

static inline void
kvform_put_section(struct mp_buf *b, enum kvform_section type, uint64_t items)
{
	uint8_t head[KVFORM_SECTION_LEN] = {0};

	kvform_put32(head, type);
	kvform_put64(head + 8, items);
	mp_put_raw(b, head, sizeof(head));
}

#endif
