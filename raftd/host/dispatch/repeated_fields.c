/*
 * repeated_fields.c - refuse writes in which a map has a field twice.
 */
#include "raftd/host/dispatch/repeated_fields.h"

#include <string.h>

#include "raftd/fsm/args.h"

/* No map of a valid write has this many different fields. */
#define FIELDS_MAX 64

static enum wire_status check_value(struct mp_cur *, struct wire_error *);

static enum wire_status
check_map(struct mp_cur *c, uint32_t count, struct wire_error *err)
{
	struct mp_span names[FIELDS_MAX], name;
	enum wire_status st = WIRE_OK;
	uint64_t number;

	for (uint32_t i = 0; st == WIRE_OK && i < count; i++) {
		if (i == FIELDS_MAX || mp_read_bytes(c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "a map can have at most %u fields, whose names "
			    "must be str or bin",
			    (unsigned)FIELDS_MAX);
		for (uint32_t j = 0; j < i; j++)
			if (names[j].len == name.len &&
			    memcmp(names[j].p, name.p, name.len) == 0)
				return kvargs_fail(err, WIRE_USAGE,
				    "field '%.*s' is given twice",
				    (int)(name.len < 64 ? name.len : 64),
				    (const char *)name.p);
		names[i] = name;
		if (mp_read_u64(c, &number) < 0) /* most values are numbers */
			st = check_value(c, err);
	}
	return st;
}

/* Check one value and move past it.  MP_DEPTH_MAX limits the recursion. */
static enum wire_status
check_value(struct mp_cur *c, struct wire_error *err)
{
	enum wire_status st = WIRE_OK;
	enum mp_type type = mp_peek(c);
	struct mp_span bytes;
	uint32_t count;

	if (type == MP_MAP && mp_read_map(c, &count) == 0)
		return check_map(c, count, err);
	if (type == MP_ARRAY && mp_read_array(c, &count) == 0) {
		/* Skip the many values of an append without recursion. */
		while (st == WIRE_OK && count-- > 0)
			if (mp_read_bytes(c, &bytes) < 0)
				st = check_value(c, err);
	} else if (mp_skip(c) < 0) {
		st = kvargs_fail(err, WIRE_USAGE, "the params are truncated");
	}
	return st;
}

enum wire_status
fields_check_unique(struct mp_span params, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(params);

	return check_value(&c, err);
}
