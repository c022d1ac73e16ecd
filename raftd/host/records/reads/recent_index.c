/*
 * recent_index.c - find the entries of one partition among the recent entries.
 */
#include "raftd/host/records/reads/recent_index.h"

#include <stdlib.h>
#include <string.h>

/* An entry takes as long to index as this many bytes take to scan. */
#define ENTRY_COST 64

void
recent_index_release(struct recent_index *t)
{
	for (size_t i = 0; i < t->count; i++)
		entry_index_free(t->chunk[i]);
	free(t->chunk);
	*t = (struct recent_index){0};
}

void
recent_index_trim(struct recent_index *t, const struct recent_entries *recent)
{
	uint64_t first = recent->first / RECENT_CHUNK;
	size_t gone;

	if (first == t->first)
		return;
	if (first < t->first || first - t->first >= t->count) {
		recent_index_release(t);
	} else {
		gone = (size_t)(first - t->first);
		for (size_t i = 0; i < gone; i++)
			entry_index_free(t->chunk[i]);
		t->count -= gone;
		memmove(t->chunk, t->chunk + gone,
		    t->count * sizeof(struct entry_index *));
	}
	t->first = first;
}

/* Return the chunk of an entry, or NULL if out of memory. */
static struct entry_index *
get_chunk(struct recent_index *t, uint64_t index)
{
	size_t i = (size_t)(index / RECENT_CHUNK - t->first);
	struct entry_index **more;

	if (i >= t->count) {
		more =
		    reallocarray(t->chunk, i + 1, sizeof(struct entry_index *));
		if (more == NULL)
			return NULL;
		for (t->chunk = more; t->count <= i; t->count++)
			more[t->count] = NULL;
	}
	if (t->chunk[i] == NULL)
		t->chunk[i] = entry_index_new(0);
	return t->chunk[i];
}

/* Index a chunk up to its entry `last`.  Return 0 or -ENOMEM. */
static int
fill_chunk(struct entry_index *x, const struct recent_entries *recent,
    uint64_t last, size_t *budget)
{
	uint64_t index = entry_index_last(x) + 1;
	struct record r;
	int error = 0;

	if (index < last - last % RECENT_CHUNK)
		index = last - last % RECENT_CHUNK;
	if (index < recent->first)
		index = recent->first;
	for (; index <= last && error == 0; index++) {
		const struct recent_slot *s = recent_at(recent, index);

		(void)record_decode(s->blob->data + s->offset, &r);
		/* Adjacent positions let small entries share an extent. */
		error =
		    entry_index_add(x, &r, (s->total - s->size) % INT32_MAX);
		*budget -= ENTRY_COST < *budget ? ENTRY_COST : *budget;
	}
	return error;
}

uint64_t
recent_index_next(struct recent_index *t, const struct recent_entries *recent,
    uint64_t key, uint64_t *index, uint64_t last, size_t *budget)
{
	uint64_t end = *index - *index % RECENT_CHUNK + RECENT_CHUNK - 1;
	const struct index_extent *e;
	struct entry_index *x;

	if (end > last)
		end = last;
	recent_index_trim(t, recent);
	x = get_chunk(t, *index);
	if (x == NULL || fill_chunk(x, recent, end, budget) < 0)
		return end + 1;
	if (entry_index_find(x, key, *index, &e) == 0 || e->first > end) {
		*index = end + 1;
		return *index;
	}
	if (e->first > *index)
		*index = e->first;
	return e->first + e->count;
}
