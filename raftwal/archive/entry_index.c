/*
 * entry_index.c - an index in memory: the entries of each key.
 */
#include "raftwal/archive/entry_index.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "raftwal/archive/index_key.h"

#define LISTS_MIN 16

struct entry_index *
entry_index_new(uint64_t segment)
{
	struct entry_index *x = calloc(1, sizeof(*x));

	if (x == NULL)
		return NULL;
	x->list = calloc(LISTS_MIN, sizeof(*x->list));
	if (x->list == NULL) {
		free(x);
		return NULL;
	}
	x->lists_cap = LISTS_MIN;
	x->bytes = sizeof(*x) + LISTS_MIN * sizeof(*x->list);
	x->segment = segment;
	return x;
}

void
entry_index_free(struct entry_index *x)
{
	if (x == NULL)
		return;
	for (uint32_t i = 0; i < x->lists_cap; i++)
		free(x->list[i].extent);
	free(x->list);
	free(x->run);
	free(x);
}

/* Return the list of a key, or the free slot for it. */
static struct index_list *
find_list(struct index_list *list, uint32_t cap, uint64_t key)
{
	uint32_t i = (uint32_t)(key * UINT64_C(0x9e3779b97f4a7c15) >> 32);

	for (i &= cap - 1; list[i].extent != NULL && list[i].key != key;)
		i = (i + 1) & (cap - 1);
	return &list[i];
}

static int
grow_table(struct entry_index *x)
{
	uint32_t cap = x->lists_cap * 2;
	struct index_list *list;

	assert(cap > LISTS_MIN);
	list = calloc(cap, sizeof(*list));
	if (list == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < x->lists_cap; i++)
		if (x->list[i].extent != NULL)
			*find_list(list, cap, x->list[i].key) = x->list[i];
	free(x->list);
	x->bytes += x->lists_cap * sizeof(*list);
	x->list = list;
	x->lists_cap = cap;
	return 0;
}

/* Double the size of an array.  Return NULL if out of memory. */
static void *
grow_array(struct entry_index *x, void *array, uint32_t *cap, size_t each)
{
	uint32_t more = *cap == 0 ? 1 : *cap;

	array = reallocarray(array, *cap + more, each);
	if (array != NULL) {
		*cap += more;
		x->bytes += more * each;
	}
	return array;
}

/* Return the list of a key with room for another extent, or NULL. */
static struct index_list *
reserve_extent(struct entry_index *x, uint64_t key)
{
	struct index_extent *more;
	struct index_list *l;

	if (x->lists >= x->lists_cap / 2 && grow_table(x) < 0)
		return NULL;
	l = find_list(x->list, x->lists_cap, key);
	if (l->count < l->cap)
		return l;
	more = grow_array(x, l->extent, &l->cap, sizeof(*more));
	if (more == NULL)
		return NULL;
	x->lists += l->count == 0;
	l->extent = more;
	l->key = key;
	return l;
}

static int
reserve_run(struct entry_index *x)
{
	struct index_run *more;

	if (x->runs < x->runs_cap)
		return 0;
	more = grow_array(x, x->run, &x->runs_cap, sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	x->run = more;
	return 0;
}

/* Forget the entries at or after `index`. */
static void
truncate_entries(struct entry_index *x, uint64_t index)
{
	while (x->runs > 0 && x->run[x->runs - 1].first >= index)
		x->runs--;
	if (x->runs > 0 && x->run[x->runs - 1].last >= index)
		x->run[x->runs - 1].last = index - 1;
	for (uint32_t i = 0; i < x->lists_cap; i++) {
		struct index_list *l = &x->list[i];
		struct index_extent *e;

		while (l->count > 0 && l->extent[l->count - 1].first >= index)
			l->count--;
		if (l->count == 0)
			continue;
		e = &l->extent[l->count - 1];
		if (index - e->first < e->count)
			e->count = (uint32_t)(index - e->first);
	}
}

/* Append `next` to the extent `e`.  Return false if it needs its own extent. */
static bool
extend(struct index_extent *e, const struct index_extent *next, bool replaces)
{
	if (replaces || e->first + e->count != next->first ||
	    e->offset + e->len != next->offset ||
	    e->len + next->len > INDEX_EXTENT_LEN_MAX)
		return false;
	e->count++;
	e->len += next->len;
	return true;
}

int
entry_index_add(struct entry_index *x, const struct record *r, uint64_t offset)
{
	struct index_extent next = {.first = r->index,
	    .count = 1,
	    .offset = (uint32_t)offset,
	    .len = (uint32_t)record_size(r->len)};
	bool replaces = r->index <= entry_index_last(x);
	struct index_list *l;

	if (replaces)
		truncate_entries(x, r->index);
	if (offset > UINT32_MAX - next.len)
		return -EFBIG;
	l = reserve_extent(x, index_key(r));
	if (l == NULL || reserve_run(x) < 0)
		return -ENOMEM;
	if (l->count == 0 || !extend(&l->extent[l->count - 1], &next, replaces))
		l->extent[l->count++] = next;
	if (x->runs > 0 && x->run[x->runs - 1].term == r->term &&
	    x->run[x->runs - 1].last + 1 == r->index)
		x->run[x->runs - 1].last++;
	else
		x->run[x->runs++] =
		    (struct index_run){r->term, r->index, r->index};
	return 0;
}

uint64_t
entry_index_last(const struct entry_index *x)
{
	return x->runs > 0 ? x->run[x->runs - 1].last : 0;
}

size_t
entry_index_find(const struct entry_index *x, uint64_t key, uint64_t from,
    const struct index_extent **out)
{
	const struct index_list *l = find_list(x->list, x->lists_cap, key);
	uint32_t low = 0, high = l->count;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (l->extent[mid].first + l->extent[mid].count <= from)
			low = mid + 1;
		else
			high = mid;
	}
	*out = low < l->count ? &l->extent[low] : NULL;
	return l->count - low;
}
