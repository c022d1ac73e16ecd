/*
 * ring.h - a queue of pointers that can also be read by position.
 *
 * The queue can hold many millions of pointers.  It grows and shrinks in blocks
 * and never copies its whole content, because that would delay other requests
 * too much.
 *
 * Objects that are created one after the other are usually close together in
 * memory.  A block therefore stores each pointer in two bytes, as the distance
 * from the first pointer of the block.  If a distance is too large, the block
 * changes to four bytes per pointer, and then to whole pointers.
 */
#ifndef RAFTD_FSM_KV_MEMORY_RING_H
#define RAFTD_FSM_KV_MEMORY_RING_H

#include <stddef.h>
#include <stdint.h>

#define RING_BLOCK 512

enum ring_form {
	/* uint16_t: distance from the base in units of two bytes */
	RING_SHORT,
	RING_LONG,  /* int32_t: distance from the base in bytes */
	RING_WHOLE, /* void * */
};

struct ring_block {
	uintptr_t base;
	enum ring_form form;
	_Alignas(void *) char item[];
};

struct ring {
	struct ring_block **block; /* array; NULL: unused element */
	size_t blocks; /* length of the array: a power of two, or 0 */
	/* number of pointers that were removed so far */
	size_t first;
	size_t count;
};

void ring_init(struct ring *);
void ring_release(struct ring *);
/*
 * Reserve space for this pointer.  The caller then adds it with ring_push().
 * Return 0 or -ENOMEM.
 */
int ring_reserve(struct ring *, const void *);
void ring_push(struct ring *, void *);
void ring_pop(struct ring *);

/* Return the pointer at a position in a block. */
static inline void *
ring_block_at(const struct ring_block *b, size_t at)
{
	const void *item = b->item;

	switch (b->form) {
	case RING_SHORT:
		return (void *)(b->base +
				2 * (uintptr_t)((const uint16_t *)item)[at]);
	case RING_LONG:
		return (
		    void *)(b->base + (uintptr_t)((const int32_t *)item)[at]);
	default:
		return ((void *const *)item)[at];
	}
}

/* Return pointer i, counted from the oldest; i must be less than count. */
static inline void *
ring_at(const struct ring *r, size_t i)
{
	size_t at = r->first + i;

	return ring_block_at(
	    r->block[at / RING_BLOCK & (r->blocks - 1)], at % RING_BLOCK);
}

#endif
