/*
 * common_options.c - read the options that the host needs, in one pass.
 */
#include "raftd/host/dispatch/common_options.h"

#define READ_MODE_LEN_MAX 32

/* Return the bit of an option, or 0 if the host does not need the option. */
static unsigned
find_option(struct mp_span name)
{
	return mp_span_eq(name, "session")     ? COMMON_SESSION
	       : mp_span_eq(name, "since")     ? COMMON_SINCE
	       : mp_span_eq(name, "group")     ? COMMON_GROUP
	       : mp_span_eq(name, "read")      ? COMMON_READ
	       : mp_span_eq(name, "max_stale") ? COMMON_MAX_STALE
	       : mp_span_eq(name, "wait")      ? COMMON_WAIT
					       : 0;
}

/* Move past a valid value of an option, or return false. */
static bool
read_value(struct mp_cur *c, unsigned option, struct common_options *o)
{
	uint64_t ignored;

	switch (option) {
	case COMMON_GROUP:
		return mp_read_u64(c, &o->group) == 0;
	case COMMON_SESSION:
		return mp_read_bytes(c, &o->session) == 0;
	case COMMON_SINCE:
		return mp_read_u64(c, &o->since) == 0;
	case COMMON_READ:
		return mp_read_bytes(c, &o->read) == 0;
	case COMMON_MAX_STALE:
		return mp_read_u64(c, &o->max_stale_ms) == 0;
	case COMMON_WAIT:
		return mp_read_u64(c, &o->wait_ms) == 0;
	default: /* a number is faster to read than to skip */
		return mp_read_u64(c, &ignored) == 0;
	}
}

static void
read_pairs(struct mp_cur c, uint32_t count, struct common_options *o)
{
	unsigned seen = 0, option;

	for (; count > 0; count--) {
		struct mp_span name = {NULL, 0};

		if (mp_read_bytes(&c, &name) < 0 && mp_skip(&c) < 0)
			return;
		option = find_option(name);
		o->invalid |= seen & option;
		seen |= option;
		if (read_value(&c, option, o)) {
			o->given |= option;
		} else if (mp_read_nil(&c) < 0) {
			o->invalid |= option;
			if (count > 1 && mp_skip(&c) < 0)
				return;
		}
	}
}

void
common_options_read(struct mp_span params, struct common_options *o)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count = 0, pairs;
	struct mp_span bytes;

	*o = (struct common_options){
	    .is_array = mp_read_array(&c, &count) == 0, .since = UINT64_MAX};
	/* Most parameters are bytes, which are faster to read than to skip. */
	for (uint32_t i = 1; i < count; i++)
		if (mp_read_bytes(&c, &bytes) < 0 && mp_skip(&c) < 0)
			return;
	if (count == 0 || mp_read_map(&c, &pairs) < 0)
		return;
	read_pairs(c, pairs, o);
	if (o->read.len > READ_MODE_LEN_MAX)
		o->invalid |= COMMON_READ;
	o->given &= ~o->invalid;
	/* The options of reads and long polls follow another parameter. */
	if (count == 1) {
		o->given &= COMMON_GROUP | COMMON_SESSION;
		o->invalid &= COMMON_GROUP | COMMON_SESSION;
	}
	if (o->max_stale_ms == UINT64_MAX) /* no limit */
		o->given &= ~(unsigned)COMMON_MAX_STALE;
}
