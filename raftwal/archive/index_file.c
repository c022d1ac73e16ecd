/*
 * index_file.c - the index of a complete segment as a file.
 *
 * The file usually has less than 1% of the segment's size, but can reach a
 * third if tiny entries of different partitions alternate.  A group keeps up to
 * 16 MiB of indexes in memory, for segments that are unfinished or damaged, or
 * while the disk is full.
 */
#include "raftwal/archive/index_file.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftwal/archive/segment_file.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"

#define MAGIC UINT64_C(0x3178646974666172) /* "raftidx1" */
#define ROW_LEN 24
#define ROWS 10 /* rows per block */
/* offsets of the fields at the end of each block */
#define TAG_AT 240
#define NUMBER_AT 248
#define CHECK_AT 252

static_assert(ROWS * ROW_LEN == TAG_AT, "the rows end at the tag");
static_assert(CHECK_AT + 4 == INDEX_BLOCK_LEN, "the checksum is last");

void
index_file_path(uint64_t segment, char path[INDEX_PATH_LEN])
{
	(void)snprintf(
	    path, INDEX_PATH_LEN, INDEX_DIR "/%016" PRIx64 ".idx", segment);
}

/* ---- writing ----------------------------------------------------------- */

static uint8_t *
row_at(uint8_t *data, size_t row)
{
	return data + (1 + row / ROWS) * INDEX_BLOCK_LEN + row % ROWS * ROW_LEN;
}

static int
compare_keys(const void *a, const void *b)
{
	uint64_t x = ((const struct index_list *)a)->key,
		 y = ((const struct index_list *)b)->key;

	return (x > y) - (x < y);
}

/* Write the runs, and then the extents in the order of key and index. */
static int
put_rows(const struct entry_index *x, uint8_t *data)
{
	struct index_list *sorted = calloc(x->lists + 1, sizeof(*sorted));
	size_t lists = 0, row = 0;

	if (sorted == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < x->lists_cap; i++)
		if (x->list[i].count > 0)
			sorted[lists++] = x->list[i];
	qsort(sorted, lists, sizeof(*sorted), compare_keys);
	for (uint32_t i = 0; i < x->runs; i++) {
		uint8_t *p = row_at(data, row++);

		put_le64(p, x->run[i].term);
		put_le64(p + 8, x->run[i].first);
		put_le64(p + 16, x->run[i].last);
	}
	for (const struct index_list *l = sorted; l < sorted + lists; l++)
		for (uint32_t i = 0; i < l->count; i++) {
			const struct index_extent *e = &l->extent[i];
			uint8_t *p = row_at(data, row++);

			put_le64(p, l->key);
			put_le32(p + 8, (uint32_t)(e->first - x->run[0].first));
			put_le32(p + 12, e->count);
			put_le32(p + 16, e->offset);
			put_le32(p + 20, e->len);
		}
	free(sorted);
	return 0;
}

int
index_file_encode(
    const struct entry_index *x, uint64_t nonce, uint8_t **out, size_t *out_len)
{
	uint64_t base = x->runs > 0 ? x->run[0].first : 0, tag;
	size_t extents = 0, blocks;
	uint8_t *data;

	if (entry_index_last(x) - base > UINT32_MAX)
		return -EFBIG;
	for (uint32_t i = 0; i < x->lists_cap; i++)
		extents += x->list[i].count;
	blocks = 1 + (x->runs + extents + ROWS - 1) / ROWS;
	data = calloc(blocks, INDEX_BLOCK_LEN);
	if (data == NULL || put_rows(x, data) < 0) {
		free(data);
		return -ENOMEM;
	}
	put_le64(data, MAGIC);
	put_le64(data + 8, x->segment);
	put_le64(data + 16, nonce);
	put_le64(data + 24, base);
	put_le32(data + 32, x->runs);
	put_le32(data + 36, (uint32_t)extents);
	put_le32(data + 40, x->anchor.offset);
	put_le32(data + 44, x->anchor.check);
	tag = nonce ^ crc32c(0, data, blocks * INDEX_BLOCK_LEN);
	for (size_t i = 0; i < blocks; i++) {
		uint8_t *p = data + i * INDEX_BLOCK_LEN;

		put_le64(p + TAG_AT, tag);
		put_le32(p + NUMBER_AT, (uint32_t)i);
		put_le32(p + CHECK_AT, crc32c(0, p, CHECK_AT));
	}
	*out = data;
	*out_len = blocks * INDEX_BLOCK_LEN;
	return 0;
}

static int
create_file(struct disk *d, const char *path, struct disk_file **f)
{
	int error = d->ops->open(d->ctx, path, DISK_WRITE | DISK_CREATE, f);

	if (error == -EEXIST)
		error = d->ops->unlink(d->ctx, path);
	else if (error == -ENOENT)
		error = disk_mkdir(d, INDEX_DIR);
	else
		return error;
	return error < 0
		   ? error
		   : d->ops->open(d->ctx, path, DISK_WRITE | DISK_CREATE, f);
}

int
index_file_write(struct disk *d, const struct entry_index *x, uint64_t nonce)
{
	char path[INDEX_PATH_LEN];
	struct disk_file *f;
	uint8_t *data;
	size_t len;
	int error = index_file_encode(x, nonce, &data, &len);

	if (error < 0)
		return error;
	index_file_path(x->segment, path);
	error = create_file(d, path, &f);
	if (error == 0) {
		error = d->ops->write(d->ctx, f, data, len, 0);
		d->ops->close(d->ctx, f);
		if (error < 0)
			(void)d->ops->unlink(d->ctx, path);
	}
	free(data);
	return error;
}

/* ---- reading ----------------------------------------------------------- */

static int
load_block(struct index_file *f, uint32_t number)
{
	int64_t n = f->disk.ops->read(f->disk.ctx, f->file, f->block,
	    INDEX_BLOCK_LEN, (uint64_t)number * INDEX_BLOCK_LEN);

	f->loaded = 0;
	if (n < 0 && n != -EIO)
		return (int)n;
	if (n != INDEX_BLOCK_LEN ||
	    get_le32(f->block + CHECK_AT) != crc32c(0, f->block, CHECK_AT) ||
	    get_le32(f->block + NUMBER_AT) != number ||
	    (number > 0 && get_le64(f->block + TAG_AT) != f->tag))
		return -EBADMSG;
	f->loaded = number;
	return 0;
}

static int
load_row(struct index_file *f, uint64_t row, const uint8_t **p)
{
	uint32_t number = (uint32_t)(1 + row / ROWS);

	*p = f->block + row % ROWS * ROW_LEN;
	return f->loaded == number ? 0 : load_block(f, number);
}

int
index_file_open(struct index_file *f, const struct disk *d, uint64_t segment,
    uint64_t nonce)
{
	char path[INDEX_PATH_LEN];
	uint64_t size;
	int error;

	index_file_path(segment, path);
	f->disk = *d;
	error = d->ops->open(d->ctx, path, DISK_READ, &f->file);
	if (error < 0)
		return error;
	error = d->ops->size(d->ctx, f->file, &size);
	if (error == 0)
		error = size == 0 ? -ENOENT : load_block(f, 0);
	if (error == 0 && get_le64(f->block) != MAGIC)
		error = -EBADMSG;
	if (error == 0 && (get_le64(f->block + 8) != segment ||
			      get_le64(f->block + 16) != nonce))
		error = -ENOENT;
	if (error < 0) {
		index_file_close(f);
		return error;
	}
	f->base = get_le64(f->block + 24);
	f->runs = get_le32(f->block + 32);
	f->extents = get_le32(f->block + 36);
	f->anchor.offset = get_le32(f->block + 40);
	f->anchor.check = get_le32(f->block + 44);
	f->tag = get_le64(f->block + TAG_AT);
	return 0;
}

/*
 * The nonce is not enough.  After a restore from an older copy, the server
 * continues the same segment with different entries.
 */
int
index_file_open_for(struct index_file *f, struct segment_file *s)
{
	struct batch_head h;
	uint8_t *p;
	int result = index_file_open(f, &s->disk, s->number, s->nonce);

	if (result < 0 || f->anchor.offset == 0)
		return result;
	result = segment_file_head(s, f->anchor.offset, &h, &p);
	if (result > 0 && h.check == f->anchor.check)
		return 0;
	index_file_close(f);
	return result < 0 ? result : -ENOENT;
}

void
index_file_close(struct index_file *f)
{
	f->disk.ops->close(f->disk.ctx, f->file);
	f->file = NULL;
}

int
index_file_run(struct index_file *f, uint32_t i, struct index_run *run)
{
	const uint8_t *p;
	int error = load_row(f, i, &p);

	if (error == 0)
		*run = (struct index_run){
		    get_le64(p), get_le64(p + 8), get_le64(p + 16)};
	return error;
}

int
index_file_extent(
    struct index_file *f, uint32_t i, uint64_t *key, struct index_extent *e)
{
	const uint8_t *p;
	int error = load_row(f, (uint64_t)f->runs + i, &p);

	if (error < 0)
		return error;
	*key = get_le64(p);
	*e = (struct index_extent){.first = f->base + get_le32(p + 8),
	    .count = get_le32(p + 12),
	    .offset = get_le32(p + 16),
	    .len = get_le32(p + 20)};
	return e->count == 0 || e->count > e->len / RECORD_HEADER_LEN ||
		       e->len > record_size(RECORD_PAYLOAD_MAX) ||
		       e->first + e->count <= f->base
		   ? -EBADMSG
		   : 0;
}

int
index_file_find(struct index_file *f, uint64_t key, uint64_t from, uint64_t to,
    struct index_extent *out, int max)
{
	uint32_t low = 0, high = f->extents;
	struct index_extent e;
	uint64_t found;
	int error, n;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		error = index_file_extent(f, mid, &found, &e);
		if (error < 0)
			return error;
		if (found < key || (found == key && e.first + e.count <= from))
			low = mid + 1;
		else
			high = mid;
	}
	for (n = 0; n < max && low < f->extents; n++, low++) {
		error = index_file_extent(f, low, &found, &e);
		if (error < 0)
			return error;
		if (found != key || e.first > to)
			break;
		if (e.first + e.count <= from || (n > 0 && e.first < from))
			return -EBADMSG;
		from = e.first + e.count;
		out[n] = e;
	}
	return n;
}

/* ---- the directory ----------------------------------------------------- */

struct listing {
	int (*fn)(void *arg, uint64_t segment);
	void *arg;
	bool has_names;
};

static int
list_name(void *arg, const char *name)
{
	struct listing *l = arg;
	uint64_t segment;

	l->has_names = true;
	if (strlen(name) != 20 || strcmp(name + 16, ".idx") != 0 ||
	    !hex_decode_u64(name, &segment))
		return 0;
	return l->fn(l->arg, segment);
}

int
index_file_list(
    const struct disk *d, int (*fn)(void *arg, uint64_t segment), void *arg)
{
	struct listing l = {.fn = fn, .arg = arg};
	int error = d->ops->list(d->ctx, INDEX_DIR, list_name, &l);

	return error == -ENOENT && !l.has_names ? 0 : error;
}

struct trimming {
	const struct disk *disk;
	uint64_t first, last;
};

static int
trim_file(void *arg, uint64_t segment)
{
	struct trimming *t = arg;
	char path[INDEX_PATH_LEN];

	if (segment >= t->first && segment <= t->last)
		return 0;
	index_file_path(segment, path);
	return t->disk->ops->unlink(t->disk->ctx, path);
}

int
index_file_trim(const struct disk *d, uint64_t first, uint64_t last)
{
	struct trimming t = {.disk = d, .first = first, .last = last};

	return index_file_list(d, trim_file, &t);
}
