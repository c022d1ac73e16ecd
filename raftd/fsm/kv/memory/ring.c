/*
 * ring.c - a queue of pointers.
 */
#include "raftd/fsm/kv/memory/ring.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

void
ring_init(struct ring *r)
{
	memset(r, 0, sizeof(*r));
}

void
ring_release(struct ring *r)
{
	for (size_t i = 0; i < r->blocks; i++)
		free(r->block[i]);
	free(r->block);
	ring_init(r);
}

static struct ring_block **
block_slot(const struct ring *r, size_t block)
{
	return &r->block[block & (r->blocks - 1)];
}

/* Double the space for blocks.  Each block keeps its number. */
static int
grow_ring(struct ring *r)
{
	struct ring to = {.blocks = r->blocks == 0 ? 1 : r->blocks * 2};
	size_t block = r->first / RING_BLOCK;

	to.block = calloc(to.blocks, sizeof(*to.block));
	if (to.block == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < r->blocks; i++)
		*block_slot(&to, block + i) = *block_slot(r, block + i);
	free(r->block);
	r->block = to.block;
	r->blocks = to.blocks;
	return 0;
}

static bool
fits_block(const struct ring_block *b, const void *p)
{
	intptr_t distance = (intptr_t)((uintptr_t)p - b->base);

	switch (b->form) {
	case RING_SHORT:
		return distance % 2 == 0 && distance >= 0 &&
		       distance / 2 <= UINT16_MAX;
	case RING_LONG:
		return distance >= INT32_MIN && distance <= INT32_MAX;
	default:
		return true;
	}
}

static struct ring_block *
block_new(uintptr_t base, enum ring_form form)
{
	static const size_t size[] = {
	    sizeof(uint16_t), sizeof(int32_t), sizeof(void *)};
	struct ring_block *b = malloc(sizeof(*b) + RING_BLOCK * size[form]);

	if (b != NULL) {
		b->base = base;
		b->form = form;
	}
	return b;
}

static void
block_set(struct ring_block *b, size_t at, void *p)
{
	uintptr_t distance = (uintptr_t)p - b->base;
	void *item = b->item;

	if (b->form == RING_SHORT)
		((uint16_t *)item)[at] = (uint16_t)(distance / 2);
	else if (b->form == RING_LONG)
		((int32_t *)item)[at] = (int32_t)distance;
	else
		((void **)item)[at] = p;
}

/*
 * Replace *b by a block that has wider elements (the next enum ring_form).
 * Copy the `count` pointers of the old block.
 */
static int
block_widen(struct ring_block **b, size_t count)
{
	struct ring_block *from = *b,
			  *to = block_new(from->base, from->form + 1);

	if (to == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++)
		block_set(to, i, ring_block_at(from, i));
	free(from);
	*b = to;
	return 0;
}

int
ring_reserve(struct ring *r, const void *p)
{
	size_t at = r->first + r->count, end = at / RING_BLOCK;
	struct ring_block **b;

	if (end - r->first / RING_BLOCK == r->blocks && grow_ring(r) < 0)
		return -ENOMEM;
	b = block_slot(r, end);
	if (*b == NULL)
		*b = block_new((uintptr_t)p, RING_SHORT);
	if (*b == NULL)
		return -ENOMEM;
	while (!fits_block(*b, p))
		if (block_widen(b, at % RING_BLOCK) < 0)
			return -ENOMEM;
	return 0;
}

void
ring_push(struct ring *r, void *p)
{
	size_t at = r->first + r->count++;

	block_set(*block_slot(r, at / RING_BLOCK), at % RING_BLOCK, p);
}

void
ring_pop(struct ring *r)
{
	size_t block = r->first / RING_BLOCK;

	assert(r->count > 0);
	r->count--;
	if (++r->first % RING_BLOCK != 0)
		return;
	free(*block_slot(r, block));
	*block_slot(r, block) = NULL;
}
