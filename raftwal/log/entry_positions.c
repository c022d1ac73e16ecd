/*
 * entry_positions.c - the positions of one group's entries in the log.
 */
#include "raftwal/log/entry_positions.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define CAP_MIN 256
#define TIGHT_MIN 65536 /* do not shrink arrays below this size */

void
positions_release(struct positions *p)
{
	free(p->distance);
	free(p->mark);
	memset(p, 0, sizeof(*p));
}

/* Extend an array to at least `need` items. */
static int
extend_array(void **array, size_t *cap, size_t need, size_t size)
{
	size_t wide = *cap == 0 ? CAP_MIN : *cap;
	void *moved;

	if (need <= *cap)
		return 0;
	while (wide < need)
		if (__builtin_mul_overflow(wide, 2, &wide))
			return -ENOMEM;
	moved = reallocarray(*array, wide, size);
	if (moved == NULL)
		return -ENOMEM;
	*array = moved;
	*cap = wide;
	return 0;
}

int
positions_reserve(struct positions *p, size_t i, size_t more)
{
	void *distance = p->distance, *mark = p->mark;
	int error =
	    extend_array(&distance, &p->cap, i + 1, sizeof(*p->distance));

	p->distance = distance;
	if (error == 0)
		error = extend_array(
		    &mark, &p->mark_cap, p->marks + more, sizeof(*p->mark));
	p->mark = mark;
	return error;
}

/*
 * Return the index of the last mark at or before entry i.  A mark stores the
 * full position of an entry.
 */
static size_t
find_mark(const struct positions *p, size_t i)
{
	size_t lo = 0, hi = p->marks, mid;

	while (hi - lo > 1) {
		mid = lo + (hi - lo) / 2;
		if (p->mark[mid].i <= i)
			lo = mid;
		else
			hi = mid;
	}
	assert(lo < p->marks && p->mark[lo].i <= i);
	return lo;
}

uint64_t
positions_get(struct positions *p, size_t i)
{
	if (i == p->last_read.i)
		return p->last_read.pos;
	if (i != p->last_read.i + 1 || p->distance[i] == 0)
		p->last_read = p->mark[find_mark(p, i)];
	while (p->last_read.i < i)
		p->last_read.pos += p->distance[++p->last_read.i];
	return p->last_read.pos;
}

void
positions_put(struct positions *p, size_t i, uint64_t pos)
{
	uint64_t distance = 0;

	assert(i < p->cap);
	while (p->marks > 0 && p->mark[p->marks - 1].i >= i)
		p->marks--;
	if (i > 0 && i - p->mark[p->marks - 1].i < POSITIONS_ROW)
		distance = pos - positions_get(p, i - 1);
	if (distance == 0 || distance > UINT16_MAX) {
		assert(p->marks < p->mark_cap);
		p->mark[p->marks++] = (struct position_mark){i, pos};
		distance = 0;
	}
	p->distance[i] = (uint16_t)distance;
	p->last_read = (struct position_mark){i, pos};
}

void
positions_drop(struct positions *p, size_t n, size_t left)
{
	size_t dropped;

	assert(left > 0);
	if (n == 0)
		return;
	dropped = find_mark(p, n);
	p->mark[dropped] = (struct position_mark){n, positions_get(p, n)};
	p->distance[n] = 0;
	p->marks -= dropped;
	memmove(p->mark, p->mark + dropped, p->marks * sizeof(*p->mark));
	for (size_t k = 0; k < p->marks; k++)
		p->mark[k].i -= n;
	memmove(p->distance, p->distance + n, left * sizeof(*p->distance));
	p->last_read = p->mark[0];
}

void
positions_tighten(struct positions *p, size_t count)
{
	size_t cap = p->cap;
	uint16_t *distance;

	while (cap / 2 >= count && cap / 2 >= TIGHT_MIN)
		cap /= 2;
	if (cap == p->cap)
		return;
	distance = reallocarray(p->distance, cap, sizeof(*distance));
	if (distance == NULL)
		return;
	p->distance = distance;
	p->cap = cap;
}
