/*
 * simdisk.c - a disk in memory that can lose unsynced data.
 */
#include <errno.h>
#include <stdio.h>

#include "raftwal/directory/identity.h"
#include "tests/sim/simdisk_internal.h"

/* ---- disk operations ---------------------------------------------------- */

/*
 * Count a change of the disk before it happens.  Return -EIO if the disk is
 * frozen, or freezes now.  In the second case set *part, because the change may
 * be executed in part.
 */
static int
count_change(struct simdisk *d, bool *part)
{
	if (part != NULL)
		*part = false;
	if (d->frozen)
		return -EIO;
	if (d->freeze_in == 0) {
		d->frozen = true;
		d->freeze_in = NEVER;
		if (part != NULL)
			*part = true;
		return -EIO;
	}
	if (d->freeze_in != NEVER)
		d->freeze_in--;
	return 0;
}

/* Count down to a planned fault.  Return true if it happens now. */
static bool
is_fault_due(struct simdisk *d, uint64_t *in)
{
	if (*in == NEVER)
		return false;
	if (*in > 0) {
		(*in)--;
		return false;
	}
	*in = NEVER;
	d->stat.faults++;
	return true;
}

static void
count_call(struct simdisk *d, const char *path)
{
	/* disk_replace() creates the identity again if it was deleted. */
	if (strcmp(path, IDENTITY_PATH) == 0 ||
	    strcmp(path, IDENTITY_PATH ".tmp") == 0 || strcmp(path, ".") == 0)
		d->stat.identity_calls++;
	else
		d->stat.name_calls++;
}

static int
simdisk_open(void *ctx, const char *path, int flags, struct disk_file **out)
{
	struct simdisk *d = ctx;
	struct dir_entry *e = names_get(&d->now, path);
	struct inode *n;
	struct disk_file *f;
	int err;

	count_call(d, path);
	if (strlen(path) >= SIMDISK_PATH_MAX)
		return -ENAMETOOLONG;
	if (d->frozen)
		return -EIO;
	if (flags & DISK_CREATE) {
		if (!(flags & DISK_WRITE))
			return -EINVAL;
		if (e != NULL)
			return -EEXIST;
		if (!parent_exists(&d->now, path))
			return -ENOENT;
		if (d->now.count >= SIMDISK_FILES_MAX)
			return -ENFILE;
		err = count_change(d, NULL);
		if (err < 0)
			return err;
		n = nonnull(calloc(1, sizeof(*n)));
		names_set(d, &d->now, path, n);
		op_add(d, OP_CREATE, path, "", n);
	} else {
		if (e == NULL)
			return -ENOENT;
		if (e->inode == NULL)
			return -EISDIR;
		n = e->inode;
	}
	f = nonnull(malloc(sizeof(*f)));
	f->disk = d;
	f->inode = inode_ref(n);
	f->flags = flags;
	f->next = d->files;
	f->prev = &d->files;
	if (f->next != NULL)
		f->next->prev = &f->next;
	d->files = f;
	*out = f;
	return 0;
}

static void
simdisk_close(void *ctx, struct disk_file *f)
{
	struct simdisk *d = ctx;

	if (f == NULL)
		return;
	*f->prev = f->next;
	if (f->next != NULL)
		f->next->prev = f->prev;
	inode_unref(d, f->inode);
	free(f);
}

static int64_t
simdisk_read(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	struct simdisk *d = ctx;
	struct inode *n = f->inode;
	uint8_t *dst = buf;
	size_t done = 0;

	d->stat.reads++;
	if (d->frozen || is_fault_due(d, &d->read_fails_in)) {
		d->stat.reads_failed += !d->frozen;
		return -EIO;
	}
	if (offset >= n->size)
		return 0;
	if (len > n->size - offset)
		len = n->size - offset;
	while (done < len) {
		size_t i = (offset + done) / SIMDISK_PAGE;
		size_t at = (offset + done) % SIMDISK_PAGE;
		size_t part = SIMDISK_PAGE - at;

		if (part > len - done)
			part = len - done;
		page_read(n, i, at, dst + done, part);
		done += part;
	}
	return (int64_t)len;
}

static int
grow_file(struct simdisk *d, struct inode *n, uint64_t size)
{
	if (size <= n->size)
		return 0;
	if (size - n->size > d->space ||
	    (d->volume.size != 0 &&
		size - n->size > d->volume.free_cb(d->volume.ctx))) {
		d->stat.faults++;
		return -ENOSPC;
	}
	if (d->space != NEVER)
		d->space -= size - n->size;
	n->size = size;
	return 0;
}

static void
write_bytes(struct simdisk *d, struct inode *n, const uint8_t *src, size_t len,
    uint64_t offset)
{
	size_t done = 0;

	while (done < len) {
		size_t i = (offset + done) / SIMDISK_PAGE;
		size_t at = (offset + done) % SIMDISK_PAGE;
		size_t part = SIMDISK_PAGE - at;

		if (part > len - done)
			part = len - done;
		page_write(d, n, i, at, src + done, part);
		done += part;
	}
}

/*
 * Return how many bytes an interrupted write has stored: up to a random sector.
 */
static size_t
partial_len(struct simdisk *d, size_t len, uint64_t offset)
{
	uint64_t end = offset + prng_below(&d->prng, len + 1);

	if (end < offset + len)
		end -= end % SIMDISK_SECTOR;
	return end > offset ? (size_t)(end - offset) : 0;
}

static int
simdisk_write(void *ctx, struct disk_file *f, const void *buf, size_t len,
    uint64_t offset)
{
	struct simdisk *d = ctx;
	uint64_t end;
	bool part;
	int err;

	if (!(f->flags & DISK_WRITE))
		return -EBADF;
	if ((f->flags & DISK_DIRECT) &&
	    (offset % DISK_ALIGN != 0 || len % DISK_ALIGN != 0 ||
		(uintptr_t)buf % DISK_ALIGN != 0))
		return -EINVAL;
	if (len == 0)
		return 0;
	if (__builtin_add_overflow(offset, len, &end))
		return -EFBIG;
	err = count_change(d, &part);
	if (err < 0) {
		/* The server died during the write.  A part of it is in the
		 * page cache. */
		len = part ? partial_len(d, len, offset) : 0;
		if (len > 0 && grow_file(d, f->inode, offset + len) == 0)
			write_bytes(d, f->inode, buf, len, offset);
		return err;
	}
	if (is_fault_due(d, &d->write_fails_in)) {
		len = partial_len(d, len, offset);
		if (len > 0 && grow_file(d, f->inode, offset + len) == 0)
			write_bytes(d, f->inode, buf, len, offset);
		return -EIO;
	}
	err = grow_file(d, f->inode, end);
	if (err < 0)
		return err;
	write_bytes(d, f->inode, buf, len, offset);
	d->stat.writes++;
	d->stat.bytes_written += len;
	return 0;
}

static int
simdisk_sync(void *ctx, struct disk_file *f)
{
	struct simdisk *d = ctx;
	int err = count_change(d, NULL);

	if (err < 0)
		return err;
	if (is_fault_due(d, &d->sync_fails_in)) {
		inode_sync(d, f->inode, true);
		return -EIO;
	}
	inode_sync(d, f->inode, false);
	d->stat.syncs++;
	return 0;
}

static int
simdisk_size(void *ctx, struct disk_file *f, uint64_t *size)
{
	struct simdisk *d = ctx;

	if (d->frozen)
		return -EIO;
	*size = f->inode->size;
	return 0;
}

static int
simdisk_truncate(void *ctx, struct disk_file *f, uint64_t size)
{
	struct simdisk *d = ctx;
	struct inode *n = f->inode;
	int err;

	if (!(f->flags & DISK_WRITE))
		return -EBADF;
	err = count_change(d, NULL);
	if (err < 0)
		return err;
	if (size > n->size)
		return grow_file(d, n, size);
	if (d->space != NEVER)
		d->space += n->size - size;
	inode_truncate(d, n, size);
	n->size = size;
	return 0;
}

static int
simdisk_allocate(void *ctx, struct disk_file *f, uint64_t size)
{
	return size > f->inode->size ? simdisk_truncate(ctx, f, size) : 0;
}

static int
simdisk_rename(void *ctx, const char *from, const char *to)
{
	struct simdisk *d = ctx;
	struct dir_entry *e = names_get(&d->now, from);
	struct inode *n;
	int err;

	count_call(d, from);
	if (strlen(to) >= SIMDISK_PATH_MAX)
		return -ENAMETOOLONG;
	if (d->frozen)
		return -EIO;
	if (e == NULL || !parent_exists(&d->now, to))
		return -ENOENT;
	if (e->inode == NULL)
		return -EISDIR;
	err = count_change(d, NULL);
	if (err < 0)
		return err;
	n = inode_ref(e->inode);
	names_remove(d, &d->now, from);
	names_set(d, &d->now, to, n);
	op_add(d, OP_RENAME, from, to, n);
	inode_unref(d, n);
	return 0;
}

static int
simdisk_unlink(void *ctx, const char *path)
{
	struct simdisk *d = ctx;
	struct dir_entry *e = names_get(&d->now, path);
	int err;

	count_call(d, path);
	if (d->frozen)
		return -EIO;
	if (e == NULL)
		return -ENOENT;
	if (e->inode == NULL)
		return -EISDIR;
	err = count_change(d, NULL);
	if (err < 0)
		return err;
	if (d->space != NEVER)
		d->space += e->inode->size;
	names_remove(d, &d->now, path);
	op_add(d, OP_UNLINK, path, "", NULL);
	return 0;
}

static int
simdisk_mkdir(void *ctx, const char *path)
{
	struct simdisk *d = ctx;
	int err;

	count_call(d, path);
	if (strlen(path) >= SIMDISK_PATH_MAX)
		return -ENAMETOOLONG;
	if (d->frozen)
		return -EIO;
	if (names_get(&d->now, path) != NULL)
		return -EEXIST;
	if (!parent_exists(&d->now, path))
		return -ENOENT;
	err = count_change(d, NULL);
	if (err < 0)
		return err;
	names_set(d, &d->now, path, NULL);
	op_add(d, OP_MKDIR, path, "", NULL);
	return 0;
}

static int
simdisk_sync_dir(void *ctx, const char *path)
{
	struct simdisk *d = ctx;
	size_t keep = 0;
	int err;

	count_call(d, path);
	if (d->frozen)
		return -EIO;
	if (!dir_exists(&d->now, path))
		return -ENOENT;
	err = count_change(d, NULL);
	if (err < 0)
		return err;
	for (size_t i = 0; i < d->op_count; i++) {
		struct name_op *op = &d->op[i];

		if (!op_in_dir(op, path)) {
			d->op[keep++] = *op;
			continue;
		}
		op_apply(d, &d->durable, op);
		inode_unref(d, op->inode);
	}
	d->op_count = keep;
	d->stat.sync_dirs++;
	return 0;
}

static int
simdisk_list(void *ctx, const char *path,
    int (*fn)(void *arg, const char *name), void *arg)
{
	struct simdisk *d = ctx;
	size_t skip = strcmp(path, ".") == 0 ? 0 : strlen(path) + 1;
	size_t count = d->now.count;
	struct dir_entry *copy;
	int err = 0;

	count_call(d, path);
	if (d->frozen)
		return -EIO;
	if (!dir_exists(&d->now, path))
		return -ENOENT;
	if (count == 0)
		return 0;
	/* Copy the names, because fn may rename and unlink. */
	copy = nonnull(malloc(count * sizeof(*copy)));
	memcpy(copy, d->now.entry, count * sizeof(*copy));
	for (size_t i = 0; i < count && err == 0; i++)
		if (in_dir(copy[i].path, path))
			err = fn(arg, copy[i].path + skip);
	free(copy);
	return err;
}

static const struct disk_ops simdisk_ops = {
    .open = simdisk_open,
    .close = simdisk_close,
    .read = simdisk_read,
    .write = simdisk_write,
    .sync = simdisk_sync,
    .size = simdisk_size,
    .truncate = simdisk_truncate,
    .allocate = simdisk_allocate,
    .rename = simdisk_rename,
    .unlink = simdisk_unlink,
    .mkdir = simdisk_mkdir,
    .sync_dir = simdisk_sync_dir,
    .list = simdisk_list,
};

/* ---- the disk ----------------------------------------------------------- */

struct simdisk *
simdisk_new(uint64_t seed, unsigned number)
{
	struct simdisk *d = nonnull(calloc(1, sizeof(*d)));

	d->disk.ops = &simdisk_ops;
	d->disk.ctx = d;
	prng_init(&d->prng, seed, PRNG_DISK + number);
	d->freeze_in = NEVER;
	simdisk_heal(d);
	return d;
}

void
simdisk_free(struct simdisk *d)
{
	if (d == NULL)
		return;
	simdisk_wipe(d);
	free(d->now.entry);
	free(d->durable.entry);
	free(d->op);
	free(d);
}

struct disk *
simdisk_disk(struct simdisk *d)
{
	return &d->disk;
}

static void
close_all(struct simdisk *d)
{
	while (d->files != NULL)
		simdisk_close(d, d->files);
}

void
simdisk_wipe(struct simdisk *d)
{
	close_all(d);
	for (size_t i = 0; i < d->op_count; i++)
		inode_unref(d, d->op[i].inode);
	d->op_count = 0;
	names_clear(d, &d->now);
	names_clear(d, &d->durable);
	d->frozen = false;
	d->freeze_in = NEVER;
}

void
simdisk_crash(struct simdisk *d, bool power)
{
	close_all(d);
	d->frozen = false;
	d->freeze_in = NEVER;
	if (!power)
		return;
	ops_crash(d);
	names_copy(d, &d->now, &d->durable);
	for (size_t i = 0; i < d->now.count; i++)
		if (d->now.entry[i].inode != NULL)
			inode_crash(d, d->now.entry[i].inode);
}

void
simdisk_freeze(struct simdisk *d)
{
	d->frozen = true;
}

void
simdisk_freeze_after(struct simdisk *d, unsigned n)
{
	d->freeze_in = n;
}

void
simdisk_cancel_freeze(struct simdisk *d)
{
	d->freeze_in = NEVER;
}

bool
simdisk_frozen(const struct simdisk *d)
{
	return d->frozen;
}

bool
simdisk_dirty(const struct simdisk *d)
{
	if (d->op_count > 0)
		return true;
	for (size_t i = 0; i < d->now.count; i++) {
		const struct inode *n = d->now.entry[i].inode;

		if (n != NULL &&
		    (n->dirty_count > 0 || n->size != n->durable_size))
			return true;
	}
	return false;
}

static const struct packed_page *
durable_version(const struct page *p)
{
	return p->dirty != 0 ? &p->old : &p->now;
}

struct simdisk *
simdisk_clone(const struct simdisk *from, uint64_t seed, unsigned number)
{
	struct simdisk *d = simdisk_new(seed, number);
	uint8_t bytes[SIMDISK_PAGE];

	for (size_t k = 0; k < from->durable.count; k++) {
		const struct dir_entry *e = &from->durable.entry[k];
		struct inode *n = NULL;

		if (e->inode == NULL) {
			names_set(d, &d->durable, e->path, NULL);
			continue;
		}
		n = nonnull(calloc(1, sizeof(*n)));
		n->size = n->durable_size = e->inode->durable_size;
		for (size_t i = 0; i < e->inode->pages; i++) {
			const struct page *p = &e->inode->page[i];

			if (!p->used)
				continue;
			page_at(n, i)->used = true;
			page_unpack(durable_version(p), bytes);
			page_pack(d, &n->page[i].now, bytes);
		}
		names_set(d, &d->durable, e->path, n);
	}
	names_copy(d, &d->now, &d->durable);
	return d;
}

void
simdisk_fail_write(struct simdisk *d, unsigned after)
{
	d->write_fails_in = after;
}

void
simdisk_fail_sync(struct simdisk *d, unsigned after)
{
	d->sync_fails_in = after;
}

void
simdisk_fail_read(struct simdisk *d, unsigned after)
{
	d->read_fails_in = after;
}

void
simdisk_heal(struct simdisk *d)
{
	d->write_fails_in = d->sync_fails_in = d->read_fails_in = NEVER;
	d->space = NEVER;
}

void
simdisk_limit_space(struct simdisk *d, uint64_t bytes)
{
	d->space = bytes;
}

void
simdisk_set_volume(struct simdisk *d, struct simdisk_volume volume)
{
	d->volume = volume;
}

uint64_t
simdisk_volume_size(const struct simdisk *d)
{
	return d->volume.size;
}

uint64_t
simdisk_used_space(const struct simdisk *d)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < d->now.count; i++)
		if (d->now.entry[i].inode != NULL)
			bytes += d->now.entry[i].inode->size;
	return bytes;
}

uint64_t
simdisk_free_space(const struct simdisk *d)
{
	const uint64_t most =
	    d->volume.size != 0 ? d->volume.free_cb(d->volume.ctx) : 1u << 30;

	return d->space < most ? d->space : most;
}

bool
simdisk_flip_bit(struct simdisk *d, const char *prefix, char *path, size_t size,
    uint64_t *offset)
{
	size_t candidates = 0, skip;
	struct page *p = NULL;
	uint8_t bytes[SIMDISK_PAGE];

	/* Choose only pages with data.  Damage in unused zeroes would test
	 * nothing. */
	for (int round = 0; round < 2; round++) {
		skip = round == 0 ? 0 : prng_below(&d->prng, candidates);
		for (size_t k = 0; k < d->now.count; k++) {
			struct inode *n = d->now.entry[k].inode;

			if (n == NULL || strncmp(d->now.entry[k].path, prefix,
					     strlen(prefix)) != 0)
				continue;
			for (size_t i = 0; i < n->pages; i++) {
				if (!n->page[i].used || n->page[i].dirty != 0)
					continue;
				if (round == 0) {
					candidates++;
				} else if (skip-- == 0) {
					p = &n->page[i];
					snprintf(path, size, "%s",
					    d->now.entry[k].path);
					*offset = i * SIMDISK_PAGE;
				}
			}
		}
		if (candidates == 0)
			return false;
	}
	page_unpack(&p->now, bytes);
	for (int tries = 0; tries < 64; tries++) {
		size_t at = prng_below(&d->prng, SIMDISK_PAGE);

		if (bytes[at] == 0 && tries < 63)
			continue;
		bytes[at] ^= (uint8_t)(1u << prng_below(&d->prng, 8));
		*offset += at;
		break;
	}
	page_pack(d, &p->now, bytes);
	d->stat.faults++;
	return true;
}

void
simdisk_stat(const struct simdisk *d, struct simdisk_stat *st)
{
	*st = d->stat;
}

size_t
simdisk_memory(const struct simdisk *d)
{
	return d->memory;
}

uint64_t
simdisk_hash(const struct simdisk *d)
{
	uint8_t bytes[SIMDISK_PAGE];
	uint64_t h = 0, w;

	for (size_t k = 0; k < d->durable.count; k++) {
		const struct dir_entry *e = &d->durable.entry[k];

		for (const char *c = e->path; *c != '\0'; c++)
			h = prng_mix(h, (uint8_t)*c);
		if (e->inode == NULL)
			continue;
		h = prng_mix(h, e->inode->durable_size);
		for (size_t i = 0; i < e->inode->pages; i++) {
			const struct page *p = &e->inode->page[i];

			if (durable_version(p)->lines == 0)
				continue;
			page_unpack(durable_version(p), bytes);
			h = prng_mix(h, i);
			for (size_t at = 0; at < SIMDISK_PAGE; at += 8) {
				memcpy(&w, bytes + at, 8);
				h = prng_mix(h, w);
			}
		}
	}
	return h;
}
