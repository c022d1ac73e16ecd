/*
 * badblocks.c - unreadable disk blocks in the files that a server reads when it
 * starts.
 */
#include "raftwal/repair/badblocks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/log/segment_format.h"

#define READ_LEN (1u << 20)
#define ADVICE                                                           \
	"the error may be temporary, so nothing was changed; check the " \
	"storage and try again; if the error persists, see --force in "  \
	"raftwal(8)"

struct search {
	struct disk *disk;
	struct badblocks *found;
	const char *dir;
	uint8_t *buf;
	uint64_t readable;  /* number of readable bytes */
	uint64_t bad_count; /* number of unreadable blocks */
	/* path of a file in which no block is readable, or "" */
	char unreadable_path[BADBLOCK_PATH_LEN];
};

static int
add_block(struct badblocks *b, const char *path, uint64_t offset, uint64_t len)
{
	struct badblock *last = b->count > 0 ? &b->block[b->count - 1] : NULL;

	if (last != NULL && last->offset + last->len == offset &&
	    strcmp(last->path, path) == 0) {
		last->len += len;
		return 0;
	}
	if (b->count == b->cap) {
		size_t cap = b->cap == 0 ? 16 : b->cap * 2;
		struct badblock *more =
		    reallocarray(b->block, cap, sizeof(*more));

		if (more == NULL)
			return -ENOMEM;
		b->block = more;
		b->cap = cap;
	}
	last = &b->block[b->count++];
	*last = (struct badblock){.offset = offset, .len = len};
	(void)snprintf(last->path, sizeof(last->path), "%s", path);
	return 0;
}

/*
 * Read len bytes at offset `at`.  After -EIO, read the blocks one by one to
 * find the unreadable ones.
 */
static int
read_part(struct search *s, const char *path, struct disk_file *f, uint64_t at,
    size_t len)
{
	int64_t n = s->disk->ops->read(s->disk->ctx, f, s->buf, len, at);
	int error = 0;

	if (n >= 0)
		s->readable += (uint64_t)n;
	if (n != -EIO)
		return n < 0 ? (int)n : 0;
	if (len <= BLOCK) {
		s->bad_count++;
		return add_block(s->found, path, at, len);
	}
	for (size_t done = 0; done < len && error == 0; done += BLOCK)
		error = read_part(s, path, f, at + done,
		    len - done < BLOCK ? len - done : BLOCK);
	return error;
}

static int
read_file(struct search *s, const char *path)
{
	const struct disk_ops *ops = s->disk->ops;
	struct disk_file *f;
	uint64_t size = 0, readable_before = s->readable;
	int error = ops->open(s->disk->ctx, path, DISK_READ, &f);

	if (error < 0)
		return error == -ENOENT ? 0 : error;
	error = ops->size(s->disk->ctx, f, &size);
	for (uint64_t at = 0; at < size && error == 0; at += READ_LEN)
		error = read_part(s, path, f, at,
		    size - at < READ_LEN ? (size_t)(size - at) : READ_LEN);
	ops->close(s->disk->ctx, f);
	if (size > 0 && s->readable == readable_before)
		(void)snprintf(
		    s->unreadable_path, sizeof(s->unreadable_path), "%s", path);
	return error;
}

static int
read_named(void *ctx, const char *name)
{
	struct search *s = ctx;
	char path[BADBLOCK_PATH_LEN];
	int n = snprintf(path, sizeof(path), "%s/%s", s->dir, name);

	/* Skip a name that is too long: raftkit did not create this file. */
	return n < 0 || (size_t)n >= sizeof(path) ? 0 : read_file(s, path);
}

int
badblocks_find(
    struct disk *disk, bool force, struct badblocks *found, struct errtext *et)
{
	static const char *const dirs[] = {"wal", "snap"};
	struct search s = {
	    .disk = disk, .found = found, .buf = malloc(READ_LEN)};
	int error;

	*found = (struct badblocks){0};
	error = s.buf == NULL ? -ENOMEM : read_file(&s, "identity");
	for (int i = 0; i < 2 && error == 0; i++) {
		s.dir = dirs[i];
		error = disk->ops->list(disk->ctx, s.dir, read_named, &s);
		if (error == -ENOENT)
			error = 0;
	}
	free(s.buf);
	if (error < 0)
		return errtext(et, error,
		    "cannot read the files in the data directory: %s",
		    strerror(-error));
	if (found->count > 0 && s.readable == 0)
		return errtext(et, -EIO,
		    "no file can be read, so the problem is not just a few bad "
		    "sectors");
	if (!force && s.unreadable_path[0] != '\0')
		return errtext(et, -EIO,
		    "no block of '%s' can be read: " ADVICE, s.unreadable_path);
	if (!force && s.bad_count > BADBLOCKS_MAX)
		return errtext(et, -EIO,
		    "%" PRIu64 " blocks cannot be read, more than the limit of "
		    "%d: " ADVICE,
		    s.bad_count, BADBLOCKS_MAX);
	return 0;
}

/* Overwrite one block.  Return 1 and write nothing if the block is readable. */
static int
overwrite_block(struct disk *disk, struct disk_file *f, uint64_t at, size_t len)
{
	uint8_t bytes[BLOCK];
	int64_t n = disk->ops->read(disk->ctx, f, bytes, len, at);

	if (n != -EIO)
		return n < 0 ? (int)n : 1;
	/* Do not use zeroes: they would look like unused space. */
	memset(bytes, 0xff, len);
	return disk->ops->write(disk->ctx, f, bytes, len, at);
}

int
badblocks_overwrite(
    struct disk *disk, const struct badblock *b, struct errtext *et)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f = NULL;
	int error = ops->open(disk->ctx, b->path, DISK_WRITE, &f);

	for (uint64_t at = 0; at < b->len && error == 0; at += BLOCK)
		error = overwrite_block(disk, f, b->offset + at,
		    b->len - at < BLOCK ? (size_t)(b->len - at) : BLOCK);
	if (error == 0)
		error = ops->sync(disk->ctx, f);
	if (f != NULL)
		ops->close(disk->ctx, f);
	if (error > 0)
		return errtext(et, -EIO,
		    "a block of '%s' was unreadable but is now readable again, "
		    "so raftwal did not overwrite it: check the storage, then "
		    "run this command again",
		    b->path);
	if (error < 0)
		return errtext(et, error, "cannot overwrite '%s': %s", b->path,
		    strerror(-error));
	return 0;
}

void
badblocks_release(struct badblocks *b)
{
	free(b->block);
	*b = (struct badblocks){0};
}
