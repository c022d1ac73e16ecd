/*
 * slab.c - an allocator for millions of small blocks that have no headers.
 */
#include "raftd/fsm/kv/memory/slab.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

/*
 * With AddressSanitizer, all blocks come from malloc.  Otherwise the sanitizer
 * would not detect accesses to freed blocks.
 */
#if defined(__SANITIZE_ADDRESS__)
#define IS_WATCHED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define IS_WATCHED 1
#endif
#endif
#ifndef IS_WATCHED
#define IS_WATCHED 0
#endif

struct slab_page {
	/* link in the list of open pages or of empty pages; unused for a full
	 * page */
	LIST_ENTRY(slab_page) link;
	void *free_blocks; /* freed blocks; each points to the next */
	uint16_t used;	   /* number of allocated blocks */
	uint16_t fresh;	   /* offset of the first block that was never used */
	uint16_t size;	   /* block size */
};

/*
 * Header of a region.  It is stored in the first page of the region, after the
 * page header.
 */
struct slab_region {
	/* link in the list of partial regions or of idle regions; unused for a
	 * full region */
	LIST_ENTRY(slab_region) link;
	LIST_ENTRY(slab_region) all;
	struct slab_pages empty;
	uint16_t busy;	/* pages in use */
	uint16_t fresh; /* first page that was never used */
	bool is_first;	/* has only the memory that its blocks have touched */
};

static_assert(SLAB_PAGE_LEN <= UINT16_MAX + 1, "offsets are short");

#define REGION_LEN ((size_t)SLAB_REGION_PAGES * SLAB_PAGE_LEN)

/*
 * The allocator keeps empty pages as spares.  Their number is limited to the
 * pages of one region plus 1/SPARE_SHARE of all pages.
 */
#define SPARE_SHARE 16

static struct slab_page *
page_of(const void *piece)
{
	return (struct slab_page *)((uintptr_t)piece &
				    ~(uintptr_t)(SLAB_PAGE_LEN - 1));
}

static struct slab_pages *
open_pages(struct slab *s, size_t size)
{
	return &s->open[size / SLAB_STEP - 1];
}

static size_t
size_of(size_t len)
{
	if (len < sizeof(void *))
		len = sizeof(void *); /* a free block contains a link */
	return (len + SLAB_STEP - 1) / SLAB_STEP * SLAB_STEP;
}

static bool
is_page_full(const struct slab_page *p)
{
	return p->free_blocks == NULL &&
	       p->fresh + (size_t)p->size > SLAB_PAGE_LEN;
}

/* ---- regions ----------------------------------------------------------- */

static struct slab_region *
region_of(const struct slab_page *p)
{
	uintptr_t first = (uintptr_t)p & ~(uintptr_t)(REGION_LEN - 1);

	return (struct slab_region *)(first + sizeof(struct slab_page));
}

static struct slab_page *
first_page(struct slab_region *r)
{
	return page_of(r);
}

static struct slab_region *
region_new(struct slab *s)
{
	char *room = mmap(NULL, 2 * REGION_LEN, PROT_READ | PROT_WRITE,
		 MAP_PRIVATE | MAP_ANONYMOUS, -1, 0),
	     *at;
	struct slab_region *r;
	size_t before;

	if (room == MAP_FAILED)
		return NULL;
	before = -(uintptr_t)room % REGION_LEN;
	at = room + before;
	if (before > 0)
		(void)munmap(room, before);
	(void)munmap(at + REGION_LEN, REGION_LEN - before);
	/* Without advice, some systems would use huge pages at once. */
	(void)madvise(at, REGION_LEN,
	    s->is_loading && s->pages > 0 ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
	r = region_of((struct slab_page *)(void *)at);
	r->is_first = s->pages == 0;
	LIST_INSERT_HEAD(&s->idle, r, link);
	LIST_INSERT_HEAD(&s->all, r, all);
	s->pages += SLAB_REGION_PAGES;
	s->empties += SLAB_REGION_PAGES;
	return r;
}

/* Return an idle region to the kernel. */
static void
region_free(struct slab *s, struct slab_region *r)
{
	LIST_REMOVE(r, link);
	LIST_REMOVE(r, all);
	(void)munmap(first_page(r), REGION_LEN);
	s->pages -= SLAB_REGION_PAGES;
	s->empties -= SLAB_REGION_PAGES;
}

/* Return the next page of a region that was never used. */
static struct slab_page *
page_get_fresh(struct slab_region *r)
{
	char *p = (char *)first_page(r) + (size_t)r->fresh++ * SLAB_PAGE_LEN;

	/* One call costs less than a fault for each page of the kernel. */
	if (!r->is_first)
		(void)madvise(p, SLAB_PAGE_LEN, MADV_POPULATE_WRITE);
	if (!r->is_first && r->fresh == SLAB_REGION_PAGES)
		(void)madvise(first_page(r), REGION_LEN, MADV_HUGEPAGE);
	return (struct slab_page *)(void *)p;
}

static struct slab_page *
page_get_empty(struct slab *s)
{
	struct slab_region *r = LIST_FIRST(&s->partial);
	struct slab_page *p;

	if (r == NULL)
		r = LIST_FIRST(&s->idle);
	if (r == NULL)
		r = region_new(s);
	if (r == NULL)
		return NULL;
	p = LIST_FIRST(&r->empty);
	if (p != NULL)
		LIST_REMOVE(p, link);
	else
		p = page_get_fresh(r);
	if (r->busy++ == 0) {
		LIST_REMOVE(r, link);
		LIST_INSERT_HEAD(&s->partial, r, link);
	}
	if (r->busy == SLAB_REGION_PAGES)
		LIST_REMOVE(r, link);
	s->empties--;
	p->fresh = sizeof(*p) + (p == first_page(r) ? sizeof(*r) : 0);
	return p;
}

static void
page_put_empty(struct slab *s, struct slab_page *p)
{
	struct slab_region *r = region_of(p);

	if (r->busy == SLAB_REGION_PAGES)
		LIST_INSERT_HEAD(&s->partial, r, link);
	LIST_INSERT_HEAD(&r->empty, p, link);
	s->empties++;
	if (--r->busy > 0)
		return;
	LIST_REMOVE(r, link);
	LIST_INSERT_HEAD(&s->idle, r, link);
	/* Use a loop, because each freed region lowers the limit on spare
	 * pages. */
	while (s->empties > SLAB_REGION_PAGES + s->pages / SPARE_SHARE &&
	       (r = LIST_FIRST(&s->idle)) != NULL)
		region_free(s, r);
}

/* ---- blocks ------------------------------------------------------------ */

void
slab_init(struct slab *s)
{
	memset(s, 0, sizeof(*s)); /* all lists are empty */
}

void
slab_release(struct slab *s)
{
	struct slab_region *r;

	assert(s->others == 0);
	while ((r = LIST_FIRST(&s->all)) != NULL) {
		LIST_REMOVE(r, all);
		(void)munmap(first_page(r), REGION_LEN);
	}
	slab_init(s);
}

static struct slab_page *
page_open(struct slab *s, size_t size)
{
	struct slab_page *p = page_get_empty(s);

	if (p == NULL)
		return NULL;
	p->free_blocks = NULL;
	p->used = 0;
	p->size = (uint16_t)size;
	LIST_INSERT_HEAD(open_pages(s, size), p, link);
	return p;
}

void *
slab_get(struct slab *s, size_t len)
{
	size_t size = size_of(len);
	struct slab_page *p;
	void *piece;

	assert(len > 0);
	if (IS_WATCHED || size > SLAB_PIECE_MAX) {
		piece = malloc(len);
		s->others += piece != NULL;
		return piece;
	}
	p = LIST_FIRST(open_pages(s, size));
	if (p == NULL)
		p = page_open(s, size);
	if (p == NULL)
		return NULL;
	if (p->free_blocks != NULL) {
		piece = p->free_blocks;
		memcpy(&p->free_blocks, piece, sizeof(p->free_blocks));
	} else {
		piece = (char *)p + p->fresh;
		p->fresh = (uint16_t)(p->fresh + size);
	}
	p->used++;
	if (is_page_full(p))
		LIST_REMOVE(p, link);
	return piece;
}

void
slab_put(struct slab *s, void *piece, size_t len)
{
	size_t size = size_of(len);
	struct slab_page *p;

	if (IS_WATCHED || size > SLAB_PIECE_MAX) {
		assert(s->others > 0);
		s->others--;
		free(piece);
		return;
	}
	p = page_of(piece);
	assert(p->size == size && p->used > 0);
	if (is_page_full(p))
		LIST_INSERT_HEAD(open_pages(s, size), p, link);
	memcpy(piece, &p->free_blocks, sizeof(p->free_blocks));
	p->free_blocks = piece;
	if (--p->used == 0) {
		LIST_REMOVE(p, link);
		page_put_empty(s, p);
	}
}

void
slab_prefetch(const void *piece)
{
	if (!IS_WATCHED)
		__builtin_prefetch(page_of(piece), 1);
}
