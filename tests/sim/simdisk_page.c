/*
 * simdisk_page.c - the file data on a simulated disk.
 */
#include "tests/sim/simdisk_internal.h"

#include <assert.h>

#define LINE 64 /* bytes per bit of packed_page.lines */

static_assert(SIMDISK_PAGE == 64 * LINE, "packed_page.lines has 64 bits");

/* ---- packed pages ------------------------------------------------------- */

static size_t
packed_len(const struct packed_page *p)
{
	return (size_t)__builtin_popcountll(p->lines) * LINE;
}

static void
packed_release(struct simdisk *d, struct packed_page *p)
{
	if (p->data == NULL)
		return;
	d->memory -= packed_len(p);
	free(p->data);
	*p = (struct packed_page){0};
}

static bool
is_line_empty(const uint8_t *line)
{
	uint64_t w[LINE / 8];

	memcpy(w, line, LINE);
	return (w[0] | w[1] | w[2] | w[3] | w[4] | w[5] | w[6] | w[7]) == 0;
}

void
page_pack(struct simdisk *d, struct packed_page *to, const uint8_t *bytes)
{
	uint64_t lines = 0;
	uint8_t *data;

	for (size_t at = SIMDISK_PAGE; at > 0; at -= LINE)
		lines = lines * 2 + !is_line_empty(bytes + at - LINE);
	packed_release(d, to);
	if (lines == 0)
		return;
	to->lines = lines;
	to->data = data = nonnull(malloc(packed_len(to)));
	d->memory += packed_len(to);
	for (; lines != 0; lines &= lines - 1, data += LINE)
		memcpy(data, bytes + __builtin_ctzll(lines) * LINE, LINE);
}

void
page_unpack(const struct packed_page *from, uint8_t *bytes)
{
	const uint8_t *data = from->data;
	uint64_t lines = from->lines;

	memset(bytes, 0, SIMDISK_PAGE);
	for (; lines != 0; lines &= lines - 1, data += LINE)
		memcpy(bytes + __builtin_ctzll(lines) * LINE, data, LINE);
}

/* Copy some sectors, one bit each, from one version of a page to the other. */
static void
copy_sectors(struct simdisk *d, struct packed_page *to,
    const struct packed_page *from, unsigned sectors)
{
	uint8_t dst[SIMDISK_PAGE], src[SIMDISK_PAGE];

	page_unpack(to, dst);
	page_unpack(from, src);
	for (size_t at = 0; sectors != 0; sectors >>= 1, at += SIMDISK_SECTOR)
		if (sectors & 1)
			memcpy(dst + at, src + at, SIMDISK_SECTOR);
	page_pack(d, to, dst);
}

/* ---- files -------------------------------------------------------------- */

struct page *
page_at(struct inode *n, size_t i)
{
	n->page = grow_array(n->page, &n->pages, i, sizeof(n->page[0]));
	return &n->page[i];
}

/* Prepare the first write to a clean page: move its content to `old`. */
static void
keep_durable_version(struct inode *n, size_t i)
{
	struct page *p = &n->page[i];

	p->old = p->now;
	p->now = (struct packed_page){0};
	n->dirty = grow_array(
	    n->dirty, &n->dirty_cap, n->dirty_count, sizeof(n->dirty[0]));
	n->dirty[n->dirty_count++] = (uint32_t)i;
}

static bool
all_zero(const uint8_t *p, size_t len)
{
	return p[0] == 0 && memcmp(p, p + 1, len - 1) == 0;
}

/* Write to one page: len is not 0, and at + len is at most SIMDISK_PAGE. */
void
page_write(struct simdisk *d, struct inode *n, size_t i, size_t at,
    const uint8_t *src, size_t len)
{
	struct page *p = page_at(n, i);
	unsigned sectors = (2u << (at + len - 1) / SIMDISK_SECTOR) -
			   (1u << at / SIMDISK_SECTOR);
	uint8_t bytes[SIMDISK_PAGE];

	if (!p->used && all_zero(src, len))
		return;
	if (len < SIMDISK_PAGE) {
		page_unpack(&p->now, bytes);
		memcpy(bytes + at, src, len);
		src = bytes;
	}
	if (p->dirty == 0)
		keep_durable_version(n, i);
	page_pack(d, &p->now, src);
	p->used = true;
	p->dirty |= (uint8_t)sectors;
	/* If a lost sector is written again, the next sync makes it durable. */
	p->lost &= (uint8_t)~sectors;
}

void
page_read(const struct inode *n, size_t i, size_t at, uint8_t *dst, size_t len)
{
	uint8_t bytes[SIMDISK_PAGE];

	/* Logs are read in order, so prefetch a later page. */
	if (i + 2 < n->pages) {
		const struct packed_page *later = &n->page[i + 2].now;

		for (size_t k = 0, end = packed_len(later); k < end; k += LINE)
			__builtin_prefetch(later->data + k);
	}
	if (i >= n->pages) {
		memset(dst, 0, len);
	} else if (len == SIMDISK_PAGE) {
		page_unpack(&n->page[i].now, dst);
	} else {
		page_unpack(&n->page[i].now, bytes);
		memcpy(dst, bytes + at, len);
	}
}

/* Make all written data durable.  If fails is true, mark it as lost instead. */
void
inode_sync(struct simdisk *d, struct inode *n, bool fails)
{
	size_t keep = 0;

	for (size_t k = 0; k < n->dirty_count; k++) {
		uint32_t i = n->dirty[k];
		struct page *p = &n->page[i];

		if (fails)
			p->lost = p->dirty;
		if (p->lost == 0) {
			packed_release(d, &p->old);
		} else {
			copy_sectors(d, &p->old, &p->now, p->dirty & ~p->lost);
			n->dirty[keep++] = i;
		}
		p->dirty = p->lost;
	}
	n->dirty_count = keep;
	if (!fails)
		n->durable_size = n->size;
}

/* Clear all data after size, because the file may grow again. */
void
inode_truncate(struct simdisk *d, struct inode *n, uint64_t size)
{
	static const uint8_t zeroes[SIMDISK_PAGE];
	size_t i = size / SIMDISK_PAGE, at = size % SIMDISK_PAGE;

	if (at != 0 && i < n->pages)
		page_write(d, n, i++, at, zeroes, SIMDISK_PAGE - at);
	for (; i < n->pages; i++)
		if (n->page[i].used)
			page_write(d, n, i, 0, zeroes, SIMDISK_PAGE);
}

/*
 * Simulate a power failure: each unsynced sector keeps its new version or
 * returns to the durable one.
 */
void
inode_crash(struct simdisk *d, struct inode *n)
{
	/* Draw the probability that a sector reached the disk.  Real crashes
	 * often keep all sectors or none. */
	static const uint32_t chance[] = {0, 1000000, 500000, 100000, 900000};
	uint32_t ppm =
	    chance[prng_below(&d->prng, sizeof(chance) / sizeof(chance[0]))];

	for (size_t k = 0; k < n->dirty_count; k++) {
		struct page *p = &n->page[n->dirty[k]];
		unsigned reverted = 0;

		for (unsigned s = 0; s < PAGE_SECTORS; s++) {
			uint8_t bit = (uint8_t)(1u << s);

			if (!(p->dirty & bit))
				continue;
			if (!(p->lost & bit) && prng_ppm(&d->prng, ppm)) {
				d->stat.sectors_kept++;
				continue;
			}
			d->stat.sectors_lost++;
			reverted |= bit;
		}
		copy_sectors(d, &p->now, &p->old, reverted);
		packed_release(d, &p->old);
		p->dirty = p->lost = 0;
	}
	n->dirty_count = 0;
	if (n->size != n->durable_size && prng_ppm(&d->prng, 500000))
		n->size = n->durable_size;
	inode_truncate(d, n, n->size);
	inode_sync(d, n, false);
}

struct inode *
inode_ref(struct inode *n)
{
	if (n != NULL)
		n->refs++;
	return n;
}

void
inode_unref(struct simdisk *d, struct inode *n)
{
	if (n == NULL || --n->refs > 0)
		return;
	for (size_t i = 0; i < n->pages; i++) {
		packed_release(d, &n->page[i].now);
		packed_release(d, &n->page[i].old);
	}
	free(n->page);
	free(n->dirty);
	free(n);
}
