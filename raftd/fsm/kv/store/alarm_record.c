/*
 * alarm_record.c - the keys of the records that store alarms.
 */
#include "raftd/fsm/kv/store/alarm_record.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftd/fsm/kv/memory/key_version.h"

#define PREFIX_LEN (sizeof(ALARM_PREFIX) - 1)

static_assert(ALARM_DIGITS == HEX_U64_LEN, "a key ends with a member's ID");

struct mp_span
alarm_make_key(uint64_t member, uint8_t key[ALARM_KEY_LEN])
{
	memcpy(key, ALARM_PREFIX, PREFIX_LEN);
	hex_encode_u64(member, (char *)key + PREFIX_LEN);
	return mp_span(key, ALARM_KEY_LEN);
}

bool
alarm_has_prefix(const struct record *r)
{
	return record_key_len(r) >= PREFIX_LEN &&
	       memcmp(record_key(r), ALARM_PREFIX, PREFIX_LEN) == 0;
}

bool
alarm_read_member(const struct record *r, uint64_t *member)
{
	if (record_key_len(r) != ALARM_KEY_LEN || !alarm_has_prefix(r))
		return false;
	return hex_decode_u64((const char *)record_key(r) + PREFIX_LEN, member);
}

bool
alarm_is_record(const struct record *r)
{
	uint64_t member;

	return alarm_read_member(r, &member);
}
