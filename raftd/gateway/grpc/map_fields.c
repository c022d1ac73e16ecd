/*
 * map_fields.c - read the values of several keys of a map in one pass.
 */
#include "raftd/gateway/grpc/map_fields.h"

#include <errno.h>
#include <string.h>

/*
 * Return the index of `key` in keys[], or `count` if it is not found.  The
 * search starts at index `next`, which is the correct index if the map's keys
 * are in the expected order.
 */
static size_t
find_key(
    const struct mp_span *keys, size_t count, struct mp_span key, size_t next)
{
	for (size_t n = 0; n < count; n++, next++) {
		if (next >= count)
			next = 0;
		if (keys[next].len == key.len &&
		    memcmp(keys[next].p, key.p, key.len) == 0)
			return next;
	}
	return count;
}

int
map_fields(struct mp_cur map, const struct mp_span *keys, struct mp_cur *values,
    size_t count)
{
	struct mp_span key;
	size_t at, next = 0;
	uint32_t pairs;

	for (size_t i = 0; i < count; i++)
		values[i] = (struct mp_cur){NULL, NULL};
	if (mp_read_map(&map, &pairs) < 0)
		return -EPROTO;
	for (; pairs > 0; pairs--) {
		key = mp_span("", 0);
		if ((mp_read_bytes(&map, &key) < 0 && mp_skip(&map) < 0) ||
		    mp_done(&map))
			return -EPROTO;
		const struct mp_cur value = map;

		/* The last value is often the longest, and needs no skip. */
		if (pairs > 1 && mp_skip(&map) < 0)
			return -EPROTO;
		at = find_key(keys, count, key, next);
		if (at == count)
			continue;
		if (values[at].p != NULL)
			return -EPROTO;
		values[at] = value;
		next = at + 1;
	}
	return 0;
}

static bool
is_given(const struct mp_cur *value)
{
	return value->p != NULL && mp_peek(value) != MP_NIL;
}

int
field_opt_u64(struct mp_cur value, uint64_t *out)
{
	return is_given(&value) ? mp_read_u64(&value, out) : 0;
}

int
field_opt_bytes(struct mp_cur value, struct mp_span *out)
{
	return is_given(&value) ? mp_read_bytes(&value, out) : 0;
}
