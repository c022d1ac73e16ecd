/*
 * alarm_record.c - the keys of the records that store alarms.
 */
#include "raftd/fsm/kv/store/alarm_record.h"

#include <string.h>

#include "raftd/fsm/kv/store/key_version.h"

#define PREFIX_LEN (sizeof(ALARM_PREFIX) - 1)

struct mp_span
alarm_make_key(uint64_t member, uint8_t key[ALARM_KEY_LEN])
{
	memcpy(key, ALARM_PREFIX, PREFIX_LEN);
	for (size_t i = ALARM_KEY_LEN; i > PREFIX_LEN; i--, member /= 16)
		key[i - 1] = (uint8_t) "0123456789abcdef"[member % 16];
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
	*member = 0;
	for (size_t i = PREFIX_LEN; i < ALARM_KEY_LEN; i++) {
		unsigned c = record_key(r)[i];

		if (c >= '0' && c <= '9')
			*member = *member * 16 + (c - '0');
		else if (c >= 'a' && c <= 'f')
			*member = *member * 16 + (c - 'a' + 10);
		else
			return false;
	}
	return true;
}

bool
alarm_is_record(const struct record *r)
{
	uint64_t member;

	return alarm_read_member(r, &member);
}
