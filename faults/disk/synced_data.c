/*
 * synced_data.c - remember the contents of files at their last sync.
 */
#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/disk/disk_random.h"
#include "faults/disk/file_table.h"

#define SECTOR 512u
#define BLOCK 4096u
/*
 * Limit for saved blocks: 256 MB per disk.  If a change would exceed this
 * limit, treat the overwritten blocks and all earlier changes of the file as
 * synced.  This is realistic, because a kernel also writes data early when
 * memory is low.
 */
#define BLOCKS_MAX 65536u

struct block {
	uint64_t at;	 /* a multiple of BLOCK */
	uint8_t touched; /* changed sectors, one bit each */
	unsigned char had[BLOCK];
};

static int
by_place(const void *a, const void *b)
{
	const struct block *x = a, *y = b;

	return x->at < y->at ? -1 : x->at > y->at;
}

void
data_synced(struct disk *d, struct node *n)
{
	while (n->blocks != NULL) {
		struct block *b = *(struct block **)n->blocks;

		(void)tdelete(b, &n->blocks, by_place);
		free(b);
		d->blocks--;
	}
	n->is_changed = false;
}

/*
 * Return the saved copy of the block at this position.  If there is no copy
 * yet, save the block first.
 */
static int
block_at(struct disk *d, struct node *n, uint64_t at, struct block **out)
{
	struct block key = {.at = at}, *b;
	struct block **found = tfind(&key, &n->blocks, by_place);

	if (found != NULL) {
		*out = *found;
		return 0;
	}
	b = calloc(1, sizeof(*b));
	if (b == NULL)
		return -ENOMEM;
	b->at = at;
	errno = 0;
	if (pread(n->data_fd, b->had, BLOCK, (off_t)at) < 0 ||
	    tsearch(b, &n->blocks, by_place) == NULL) {
		free(b);
		return errno == 0 ? -ENOMEM : -errno;
	}
	d->blocks++;
	*out = b;
	return 0;
}

/* Before the first change after a sync, save the size of the file. */
static int
begin_change(struct node *n)
{
	struct stat st;

	if (fstat(n->data_fd, &st) < 0)
		return -errno;
	n->size = (uint64_t)st.st_size;
	n->is_changed = true;
	return 0;
}

int
data_save(struct disk *d, struct node *n, uint64_t from, uint64_t to)
{
	int ret = node_open(n);

	if (ret == 0 && !n->is_changed)
		ret = begin_change(n);
	if (ret < 0)
		return ret;
	/* The synced file ended at n->size, so there is nothing to save after
	 * this offset. */
	if (to > n->size)
		to = n->size;
	for (uint64_t at = from - from % BLOCK; at < to; at += BLOCK) {
		struct block *b;

		if (d->blocks >= BLOCKS_MAX) {
			data_synced(d, n);
			return begin_change(n);
		}
		ret = block_at(d, n, at, &b);
		if (ret < 0)
			return ret;
		for (uint64_t i = 0; i < BLOCK / SECTOR; i++)
			if (at + i * SECTOR < to &&
			    at + (i + 1) * SECTOR > from)
				b->touched |= (uint8_t)(1u << i);
	}
	return 0;
}

/* ---- power loss ---------------------------------------------------------- */

/* Context for the callbacks of tdestroy(3) and twalk(3). */
static struct loss {
	struct disk_order *order;
	struct node *n;
	uint64_t end; /* size of the file before the loss */
	int error;
} loss;

static bool
is_kept(struct disk_order *o, const struct node *n, uint64_t at)
{
	bool is =
	    draw(o->seed ^ n->ino, at / SECTOR) % ORDER_PPM < o->sectors_ppm;

	o->sectors++;
	o->sectors_kept += is;
	return is;
}

static void
lose_block(const void *node, VISIT when, int depth)
{
	const struct block *b = *(const struct block *const *)node;
	unsigned char has[BLOCK] = {0};

	(void)depth;
	if ((when != postorder && when != leaf) || loss.error < 0)
		return;
	if (pread(loss.n->data_fd, has, BLOCK, (off_t)b->at) < 0)
		loss.error = -errno;
	for (unsigned i = 0; i < BLOCK / SECTOR && loss.error == 0; i++) {
		const unsigned char *had = b->had + (size_t)i * SECTOR;
		uint64_t at = b->at + (uint64_t)i * SECTOR;

		if ((b->touched >> i & 1) == 0 || at >= loss.n->size ||
		    memcmp(had, has + (size_t)i * SECTOR, SECTOR) == 0 ||
		    (is_kept(loss.order, loss.n, at) && at < loss.end))
			continue;
		if (pwrite(loss.n->data_fd, had, SECTOR, (off_t)at) != SECTOR)
			loss.error = errno == 0 ? -EIO : -errno;
	}
}

/*
 * Simulate the loss of data that was appended since the last sync.  Overwrite
 * each lost sector with zeros.
 */
static int
lose_growth(struct node *n, struct disk_order *o, uint64_t end)
{
	static const unsigned char zeros[SECTOR];
	uint64_t at = (n->size + SECTOR - 1) / SECTOR * SECTOR;

	for (; at < end; at += SECTOR) {
		size_t len = end - at < SECTOR ? (size_t)(end - at) : SECTOR;

		if (!is_kept(o, n, at) &&
		    pwrite(n->data_fd, zeros, len, (off_t)at) != (ssize_t)len)
			return errno == 0 ? -EIO : -errno;
	}
	return 0;
}

int
data_lose(struct disk *d, struct node *n, struct disk_order *o)
{
	struct stat st;
	uint64_t size;
	int ret;

	ret = node_stat(n, &st);
	if (ret < 0 || S_ISSOCK(st.st_mode) ||
	    (!n->is_changed && st.st_nlink > 0))
		return ret;
	ret = node_open(n);
	if (ret < 0)
		return ret;
	/* A process can still use a deleted file, but a power loss frees its
	 * space. */
	if (st.st_nlink == 0) {
		data_synced(d, n);
		return ftruncate(n->data_fd, 0) < 0 ? -errno : 0;
	}
	/* Choose whether the file keeps its old or its new size. */
	size = (uint64_t)st.st_size;
	if (draw(o->seed, n->ino) % ORDER_PPM >= o->sectors_ppm)
		size = n->size;
	errno = 0;
	loss = (struct loss){.order = o, .n = n, .end = (uint64_t)st.st_size};
	twalk(n->blocks, lose_block);
	ret = loss.error;
	if (ret == 0 && size > n->size)
		ret = lose_growth(n, o, size);
	if (ret == 0 && ftruncate(n->data_fd, (off_t)size) < 0)
		ret = -errno;
	data_synced(d, n);
	return ret;
}
