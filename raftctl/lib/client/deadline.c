/*
 * deadline.c - a binary heap of deadlines.
 */
#include "raftctl/lib/client/deadline.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/array.h"

int
deadlines_reserve(struct deadlines *ds, size_t count)
{
	/* heap[0] is not used. */
	struct deadline **p = array_grow(
	    ds->heap, &ds->cap, count + 1, sizeof(struct deadline *));

	if (p == NULL)
		return -ENOMEM;
	ds->heap = p;
	return 0;
}

void
deadlines_release(struct deadlines *ds)
{
	free(ds->heap);
	*ds = (struct deadlines){0};
}

static void
set_place(struct deadlines *ds, struct deadline *d, size_t place)
{
	ds->heap[place] = d;
	d->place = place;
}

/* Move the deadline `d` up or down to its correct position in the heap. */
static void
sift(struct deadlines *ds, struct deadline *d)
{
	size_t i = d->place, child;

	while (i > 1 && ds->heap[i / 2]->at_ns > d->at_ns) {
		set_place(ds, ds->heap[i / 2], i);
		i /= 2;
	}
	while ((child = 2 * i) <= ds->count) {
		if (child < ds->count &&
		    ds->heap[child + 1]->at_ns < ds->heap[child]->at_ns)
			child++;
		if (ds->heap[child]->at_ns >= d->at_ns)
			break;
		set_place(ds, ds->heap[child], i);
		i = child;
	}
	set_place(ds, d, i);
}

void
deadline_set(struct deadlines *ds, struct deadline *d, uint64_t at_ns)
{
	d->at_ns = at_ns;
	if (d->place == 0) {
		assert(ds->count + 1 < ds->cap);
		set_place(ds, d, ++ds->count);
	}
	sift(ds, d);
}

void
deadline_cancel(struct deadlines *ds, struct deadline *d)
{
	struct deadline *last;
	size_t place = d->place;

	if (place == 0)
		return;
	assert(ds->heap[place] == d);
	d->place = 0;
	last = ds->heap[ds->count--];
	if (last != d) {
		set_place(ds, last, place);
		sift(ds, last);
	}
}

struct deadline *
deadline_first(const struct deadlines *ds)
{
	return ds->count == 0 ? NULL : ds->heap[1];
}
