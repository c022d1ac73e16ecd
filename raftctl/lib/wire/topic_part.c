/*
 * topic_part.c - read a partition in a result of stream.topics.
 */
#include "raftctl/lib/wire/topic_part.h"

#define BRIEF_FIELDS 6

static bool
read_brief_part(struct mp_cur *c, struct topic_part *p)
{
	uint32_t count;

	return mp_read_array(c, &count) == 0 && count == BRIEF_FIELDS &&
	       mp_read_u64(c, &p->number) == 0 &&
	       mp_read_u64(c, &p->start) == 0 && mp_read_u64(c, &p->end) == 0 &&
	       mp_read_u64(c, &p->gap) == 0 &&
	       mp_read_u64(c, &p->stable) == 0 &&
	       mp_read_u64(c, &p->bytes) == 0;
}

static bool
read_full_part(struct mp_cur *c, struct topic_part *p)
{
	struct mp_map m;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_u64(&m, "partition", &p->number) < 0 ||
	    mp_get_u64(&m, "start", &p->start) < 0 ||
	    mp_get_u64(&m, "end", &p->end) < 0 ||
	    mp_opt_u64(&m, "gap", &p->gap) < 0 ||
	    mp_get_u64(&m, "bytes", &p->bytes) < 0)
		return false;
	p->stable = p->end - p->gap;
	return mp_opt_u64(&m, "stable", &p->stable) >= 0;
}

int
topic_part_read(struct mp_cur *c, struct topic_part *out)
{
	struct topic_part p = {.gap = 0};

	if (mp_peek(c) == MP_ARRAY ? !read_brief_part(c, &p)
				   : !read_full_part(c, &p))
		return -EPROTO;
	*out = p;
	return 0;
}
