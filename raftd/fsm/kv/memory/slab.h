/*
 * slab.h - an allocator for millions of small blocks that have no headers.
 *
 * malloc adds 8 bytes to each block, and rounds the size up to a multiple of
 * 16.  For a record of 100 bytes, this wastes a tenth of the memory.  Here,
 * blocks of equal size share a page, and the caller passes the size when it
 * frees a block.  Blocks of more than SLAB_PIECE_MAX bytes come from malloc.  A
 * block can begin at any even address, so it must not hold data that needs
 * alignment.
 *
 * An empty page can be reused for blocks of any size.  Pages come from the
 * kernel in regions.  A region without blocks is returned to the kernel, except
 * for some spare regions.  malloc often cannot return freed memory to the
 * kernel, because its heap shrinks only from the end, and other objects lie
 * between the records.
 *
 * Huge pages make a large store faster, but the kernel needs milliseconds to
 * clear one, and all requests wait meanwhile.  A region therefore begins with
 * small pages.  When it is full, the kernel may merge them in the background.
 */
#ifndef RAFTD_FSM_KV_MEMORY_SLAB_H
#define RAFTD_FSM_KV_MEMORY_SLAB_H

#include <bsd/sys/queue.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SLAB_STEP 2 /* block sizes are rounded up to a multiple of this */
#define SLAB_PIECE_MAX 512
#define SLAB_PAGE_LEN 32768
#define SLAB_REGION_PAGES 128

struct slab_page;
LIST_HEAD(slab_pages, slab_page);
struct slab_region;
LIST_HEAD(slab_regions, slab_region);

struct slab {
	/* pages with space for another block, by block size */
	struct slab_pages open[SLAB_PIECE_MAX / SLAB_STEP];
	/* partial: some pages are in use; idle: no page is in use */
	struct slab_regions partial, idle;
	struct slab_regions all;
	size_t pages, empties; /* empties: pages that are not in use */
	size_t others;	       /* number of blocks from malloc */
	bool is_loading;       /* no request waits: begin with huge pages */
};

void slab_init(struct slab *);
/*
 * Free all blocks.  The caller must already have freed the blocks from malloc,
 * so that `others` is 0.
 */
void slab_release(struct slab *);

void *slab_get(struct slab *, size_t len); /* NULL if out of memory */
void slab_put(struct slab *, void *, size_t len);
/* Prefetch the memory that slab_put() needs for this block. */
void slab_prefetch(const void *);

#endif
