/*
 * map_fields.h - read the values of several keys of a map in one pass.
 *
 * This is faster than mp_get(), which searches the whole map for each key.
 * Both functions ignore unknown keys, and return an error for a duplicate key.
 */
#ifndef RAFTD_GATEWAY_GRPC_MAP_FIELDS_H
#define RAFTD_GATEWAY_GRPC_MAP_FIELDS_H

#include "raftctl/lib/wire/mp.h"

#define FIELD_KEY(text)                                   \
	{                                                 \
		(const uint8_t *)(text), sizeof(text) - 1 \
	}

/*
 * Point values[i] at the value of keys[i]; the rest of the map follows it.  If
 * a key is missing, its cursor is empty.  The function is fastest if keys[] has
 * the same order as the map.  Return 0 or -EPROTO.
 */
int map_fields(struct mp_cur map, const struct mp_span *keys,
    struct mp_cur *values, size_t count);

/*
 * Read an optional value.  If it is missing or nil, the output is unchanged.
 * Return 0 or an error.
 */
int field_opt_u64(struct mp_cur value, uint64_t *);
int field_opt_bytes(struct mp_cur value, struct mp_span *);

#endif
