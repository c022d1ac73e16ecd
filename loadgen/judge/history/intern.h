/*
 * intern.h - store each distinct byte string once, under a small ID, and
 * allocate memory from a budget.
 *
 * A history of a million operations has few distinct keys, and most of its
 * values are repeated.  The checks therefore compare IDs instead of bytes.  IDs
 * start at 0 and are assigned in order of first use, so that results do not
 * depend on hashes or addresses.
 */
#ifndef LOADGEN_JUDGE_HISTORY_INTERN_H
#define LOADGEN_JUDGE_HISTORY_INTERN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* A memory limit.  Several data structures can share one budget. */
struct membudget {
	size_t used, max;
};

/*
 * Allocate memory with calloc or realloc, and subtract the size from the
 * budget.  Return NULL if the budget or the memory is used up.  The caller must
 * pass the same size to membudget_free().
 */
void *membudget_alloc(struct membudget *, size_t len);
void *membudget_grow(
    struct membudget *, void *p, size_t old_len, size_t new_len);
void membudget_free(struct membudget *, void *p, size_t len);

/*
 * Make space for one more item in an array of n items.  This can move the
 * array.  `array` is the address of the pointer to the array.  Return 0 or
 * -ENOMEM.
 */
int membudget_reserve(
    struct membudget *, void *array, size_t n, size_t *cap, size_t size);

struct intern_item {
	const uint8_t *data;
	uint32_t len, hash;
};

/* Compare bytes in the order of memcmp(3). */
static inline int
intern_compare(const struct intern_item *a, const struct intern_item *b)
{
	uint32_t n = a->len < b->len ? a->len : b->len;
	int c = n > 0 ? memcmp(a->data, b->data, n) : 0;

	return c != 0 ? c : (a->len > b->len) - (a->len < b->len);
}

static inline bool
intern_begins_with(
    const struct intern_item *k, const struct intern_item *prefix)
{
	return k->len >= prefix->len &&
	       (prefix->len == 0 ||
		   memcmp(k->data, prefix->data, prefix->len) == 0);
}

struct intern_chunk;

struct intern {
	struct membudget *budget;
	struct intern_item *items;
	uint32_t items_n, items_cap;
	/* hash table: ID + 1, or 0 if the slot is free; the number of slots
	 * is a power of two */
	uint32_t *slots;
	uint32_t slots_n;
	struct intern_chunk *chunks;
};

#define INTERN_ITEMS_MAX 0x7fffffffu

void intern_init(struct intern *, struct membudget *);
void intern_release(struct intern *);

/*
 * Set *id to the ID of these bytes.  If the bytes are new, copy them and assign
 * an ID.  Return 0 or -ENOMEM.
 */
int intern_add(struct intern *, const void *data, size_t len, uint32_t *id);
/*
 * Set *id to the ID of these bytes.  Return 0, or -ENOENT if the bytes are not
 * stored.
 */
int intern_find(
    const struct intern *, const void *data, size_t len, uint32_t *id);

#endif
