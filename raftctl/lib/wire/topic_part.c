/*
 * topic_part.c - read a partition in a result of stream.topics.
 */
#include "raftctl/lib/wire/topic_part.h"

#include <string.h>
#include <sys/param.h>

#define BRIEF_FIELDS 6

/* ---- gaps ---------------------------------------------------------------- */

void
offset_gaps_add(struct offset_gaps *g, uint64_t start, uint64_t end)
{
	if (start >= end)
		return;
	if (g->count > 0 && g->gap[g->count - 1].end == start) {
		g->gap[g->count - 1].end = end;
		return;
	}
	if (g->count == OFFSET_GAPS_MAX) {
		g->gap[1].start -= g->gap[0].end - g->gap[0].start;
		g->count--;
		memmove(g->gap, g->gap + 1, g->count * sizeof(g->gap[0]));
	}
	g->gap[g->count++] = (struct offset_gap){start, end};
}

uint64_t
offset_gaps_count(const struct offset_gaps *g, uint64_t from, uint64_t to)
{
	uint64_t count = to > from ? to - from : 0;

	for (uint32_t i = 0; i < g->count; i++) {
		const uint64_t start = MAX(from, g->gap[i].start);
		const uint64_t end = MIN(to, g->gap[i].end);

		if (start < end)
			count -= end - start;
	}
	return count;
}

uint64_t
offset_gaps_back(
    const struct offset_gaps *g, uint64_t start, uint64_t end, uint64_t count)
{
	for (uint32_t i = g->count; i-- > 0;) {
		const uint64_t after = end - MIN(end, g->gap[i].end);

		if (after >= count)
			break;
		count -= after;
		end = MIN(end, g->gap[i].start);
	}
	return end > start && end - start > count ? end - count : start;
}

void
offset_gaps_put(struct mp_buf *b, const struct offset_gaps *g)
{
	mp_put_array(b, 2 * g->count);
	for (uint32_t i = 0; i < g->count; i++) {
		mp_put_u64(b, g->gap[i].start);
		mp_put_u64(b, g->gap[i].end);
	}
}

int
offset_gaps_read(struct mp_cur *c, struct offset_gaps *out)
{
	struct offset_gaps g = {};
	uint64_t start, end = 0;
	uint32_t count;

	if (mp_read_array(c, &count) < 0 || count % 2 != 0)
		return -EPROTO;
	for (; count > 0; count -= 2) {
		if (mp_read_u64(c, &start) < 0 || start < end ||
		    mp_read_u64(c, &end) < 0 || end <= start)
			return -EPROTO;
		offset_gaps_add(&g, start, end);
	}
	*out = g;
	return 0;
}

/* ---- partitions ---------------------------------------------------------- */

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
	struct mp_cur gaps;
	struct mp_map m;

	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_u64(&m, "partition", &p->number) < 0 ||
	    mp_get_u64(&m, "start", &p->start) < 0 ||
	    mp_get_u64(&m, "end", &p->end) < 0 ||
	    mp_opt_u64(&m, "gap", &p->gap) < 0 ||
	    mp_get_u64(&m, "bytes", &p->bytes) < 0)
		return false;
	if (mp_get(&m, "gaps", &gaps) == 0 &&
	    offset_gaps_read(&gaps, &p->gaps) < 0)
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
	offset_gaps_add(&p.gaps, p.end - p.gap, p.end);
	*out = p;
	return 0;
}
