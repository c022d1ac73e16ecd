/*
 * history.c - the values that a part of a model has had, by log index.
 */
#include "tests/sim/history.h"

#include "tests/sim/alloc.h"

void
history_release(struct history *h)
{
	free(h->step);
}

static bool
is_equal(struct history_value x, struct history_value y)
{
	return x.a == y.a && x.b == y.b;
}

/* Return the value after the first n steps. */
static struct history_value
value_after(const struct history *h, size_t n)
{
	return n == 0 ? (struct history_value){0, 0} : h->step[n - 1].value;
}

/* Return the number of steps up to this index. */
static size_t
count_steps(const struct history *h, uint64_t index)
{
	size_t lo = 0, hi = h->count;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (h->step[mid].index <= index)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

void
history_set(struct history *h, uint64_t index, struct history_value value)
{
	/* No read sees a state in the middle of an entry. */
	if (h->count > 0 && h->step[h->count - 1].index == index)
		h->count--;
	if (is_equal(value_after(h, h->count), value))
		return;
	h->step = grow_array(h->step, &h->cap, h->count, sizeof(h->step[0]));
	h->step[h->count++] = (struct history_step){index, value};
}

struct history_value
history_at(const struct history *h, uint64_t index)
{
	return value_after(h, count_steps(h, index));
}

bool
history_advance(const struct history *h, uint64_t *index)
{
	size_t n = count_steps(h, *index);

	if (n < h->count)
		*index = h->step[n].index;
	return n < h->count;
}

bool
history_find(
    const struct history *h, struct history_value value, uint64_t *index)
{
	while (!is_equal(history_at(h, *index), value))
		if (!history_advance(h, index))
			return false;
	return true;
}
