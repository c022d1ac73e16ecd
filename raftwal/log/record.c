/*
 * record.c - one record: header, payload, padding, checksum.
 */
#include "raftwal/log/record.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"

void
record_seal(uint8_t *dst, const struct record *r)
{
	size_t end = RECORD_HEADER_LEN + (size_t)r->len;

	assert(r->len <= RECORD_PAYLOAD_MAX);
	assert(r->kind != RECORD_INVALID);
	put_le32(dst + 4, r->len);
	put_le32(dst + 8, r->group);
	put_le32(dst + 12, (uint32_t)r->kind);
	put_le64(dst + 16, r->index);
	put_le64(dst + 24, r->term);
	put_le64(dst + 32, r->stamp);
	memset(dst + end, 0, record_size(r->len) - end);
	put_le32(dst, crc32c(0, dst + 4, end - 4));
}

void
record_put(struct mp_buf *b, const struct record *r)
{
	size_t size = record_size(r->len);
	uint8_t *p = mp_buf_reserve(b, size);

	if (p == NULL)
		return;
	if (r->len > 0)
		memcpy(p + RECORD_HEADER_LEN, r->payload, r->len);
	record_seal(p, r);
	b->len += size;
}

static bool
kind_is_known(uint32_t kind)
{
	switch (kind) {
	case RECORD_NOOP:
	case RECORD_COMMAND:
	case RECORD_CONFIG:
	case RECORD_STATE:
	case RECORD_PEER:
	case RECORD_DAMAGE:
	case RECORD_COMMIT:
	case RECORD_START:
	case RECORD_RESET:
		return true;
	default:
		return false;
	}
}

size_t
record_decode(const uint8_t *data, struct record *r)
{
	r->len = get_le32(data + 4);
	r->group = get_le32(data + 8);
	r->kind = (enum record_kind)get_le32(data + 12);
	r->index = get_le64(data + 16);
	r->term = get_le64(data + 24);
	r->stamp = get_le64(data + 32);
	r->payload = data + RECORD_HEADER_LEN;
	return record_size(r->len);
}

size_t
record_read(const uint8_t *data, size_t avail, struct record *r)
{
	uint32_t len, kind;
	size_t end, size;

	if (avail < RECORD_HEADER_LEN)
		return 0;
	len = get_le32(data + 4);
	if (len > RECORD_PAYLOAD_MAX)
		return 0;
	end = RECORD_HEADER_LEN + (size_t)len;
	size = record_size(len);
	if (size > avail)
		return 0;
	/* This word contains the kind and the three zero bytes. */
	kind = get_le32(data + 12);
	if (!kind_is_known(kind))
		return 0;
	if (get_le32(data) != crc32c(0, data + 4, end - 4))
		return 0;
	for (size_t i = end; i < size; i++)
		if (data[i] != 0)
			return 0;
	return record_decode(data, r);
}

uint64_t
record_stamp(const uint8_t *data)
{
	return get_le64(data + 32);
}
