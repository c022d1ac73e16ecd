/*
 * memdisk.h - a disk in memory that records all changes, and creates the
 * possible states after a crash at any moment.
 *
 * All synced data survives a crash.  In addition, any subset of the unsynced
 * 512-byte sectors, changes of size and changes of names may survive.  After a
 * failed sync, the data can be read until the crash, but is never on disk, even
 * after a later sync.
 */
#ifndef TESTS_CRASH_MEMDISK_H
#define TESTS_CRASH_MEMDISK_H

#include <assert.h>
#include <errno.h>
#include <malloc.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/disk.h"
#include "tests/common/random.h"

#ifndef MEM_FILES_MAX
#define MEM_FILES_MAX 512 /* deleted files count, too */
#endif
#define MEM_SECTOR 512u
#define MEM_PATH 96

/*
 * The default number of cases, or the distance between them.  A sanitizer makes
 * each case ten times slower.  It checks only what the code does, for which a
 * sample is sufficient.
 */
#ifdef SANITIZED
#define MEM_CASES(plain, sanitized) (sanitized)
#else
#define MEM_CASES(plain, sanitized) (plain)
#endif

enum mem_op_kind {
	MEM_WRITE,
	MEM_TRUNCATE,
	MEM_SYNC,
	MEM_SYNC_FAILED,
	MEM_CREATE,
	MEM_MKDIR,
	MEM_RENAME,
	MEM_UNLINK,
	MEM_SYNC_DIR,
};

struct mem_op {
	enum mem_op_kind kind;
	unsigned file;
	uint64_t offset, len;
	uint8_t *data;
	char from[MEM_PATH], to[MEM_PATH];
};

struct mem_file {
	uint8_t *data;
	uint64_t size, cap;
};

struct mem_name {
	char path[MEM_PATH];
	bool used, is_dir;
	unsigned file;
};

struct memdisk {
	struct mem_file file[MEM_FILES_MAX];
	unsigned files;
	struct mem_name name[MEM_FILES_MAX];
	bool recording;
	struct mem_op *op;
	size_t ops, ops_cap;
	/* Faults: */
	int fail_sync;		  /* -errno of a later sync, or 0 */
	unsigned fail_sync_after; /* number of syncs that succeed before */
	int fail_write; /* -errno of next write; -ENOSPC: partial write */
	/* bytes by which files may grow; UINT64_MAX: no limit */
	uint64_t space_left;
	/* file whose second half is unreadable until its end is written */
	const char *rotten;
	int fail_read; /* -errno of a later open, read, size or list */
	unsigned fail_read_after; /* number of these that succeed before */
	bool cannot_allocate;	  /* like a file system without fallocate(2) */
	uint64_t bytes_read;
	uint64_t bytes_zeroed;	  /* written by truncate() */
	uint64_t bytes_allocated; /* requested from allocate() */
	uint64_t names_listed;
};

struct disk_file {
	unsigned file;
	bool write, direct;
};

static inline void *
mem_must(void *p)
{
	if (p == NULL) {
		fprintf(stderr, "out of memory\n");
		exit(71);
	}
	return p;
}

static inline struct memdisk *
mem_new(void)
{
	struct memdisk *m = mem_must(calloc(1, sizeof(*m)));
	static bool keeps_memory;

	/* Each case frees a disk and its buffers.  If malloc returned them to
	 * the kernel, page faults would take a third of the time. */
	if (!keeps_memory) {
		keeps_memory = true;
		(void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
		(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	}
	m->space_left = UINT64_MAX;
	return m;
}

static inline void
mem_free(struct memdisk *m)
{
	for (unsigned i = 0; i < m->files; i++)
		free(m->file[i].data);
	for (size_t i = 0; i < m->ops; i++)
		free(m->op[i].data);
	free(m->op);
	free(m);
}

static inline struct mem_op *
mem_record(struct memdisk *m, enum mem_op_kind kind)
{
	static struct mem_op unused;
	struct mem_op *op;

	if (!m->recording)
		return &unused;
	if (m->ops == m->ops_cap) {
		m->ops_cap = m->ops_cap == 0 ? 256 : m->ops_cap * 2;
		m->op =
		    mem_must(reallocarray(m->op, m->ops_cap, sizeof(*m->op)));
	}
	op = &m->op[m->ops++];
	memset(op, 0, sizeof(*op));
	op->kind = kind;
	return op;
}

static inline struct mem_name *
mem_find(struct memdisk *m, const char *path)
{
	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		if (m->name[i].used && strcmp(m->name[i].path, path) == 0)
			return &m->name[i];
	return NULL;
}

static inline struct mem_name *
mem_name_add(struct memdisk *m, const char *path, unsigned file, bool is_dir)
{
	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		struct mem_name *n = &m->name[i];

		if (n->used)
			continue;
		n->used = true;
		n->is_dir = is_dir;
		n->file = file;
		(void)snprintf(n->path, sizeof(n->path), "%.*s",
		    (int)sizeof(n->path) - 1, path);
		return n;
	}
	fprintf(stderr, "memdisk: too many names\n");
	exit(70);
}

static inline void
mem_file_resize(struct mem_file *f, uint64_t size)
{
	if (size > f->cap) {
		f->cap = size * 2;
		f->data = mem_must(realloc(f->data, f->cap));
	}
	if (size > f->size)
		memset(f->data + f->size, 0, size - f->size);
	f->size = size;
}

static inline unsigned
mem_file_add(struct memdisk *m)
{
	if (m->files == MEM_FILES_MAX) {
		fprintf(stderr, "memdisk: too many files\n");
		exit(70);
	}
	return m->files++;
}

static inline void
mem_dir_of(const char *path, char dir[MEM_PATH])
{
	const char *slash = strrchr(path, '/');

	(void)snprintf(dir, MEM_PATH, "%.*s",
	    slash == NULL ? 1 : (int)(slash - path),
	    slash == NULL ? "." : path);
}

/* Return the error of an operation that changes nothing, or 0. */
static inline int
mem_read_error(struct memdisk *m)
{
	int error = m->fail_read;

	if (error == 0 || m->fail_read_after-- > 0)
		return 0;
	m->fail_read = 0;
	return error;
}

static inline bool
mem_dir_exists(struct memdisk *m, const char *path)
{
	char dir[MEM_PATH];
	struct mem_name *n;

	mem_dir_of(path, dir);
	if (strcmp(dir, ".") == 0)
		return true;
	n = mem_find(m, dir);
	return n != NULL && n->is_dir;
}

static inline int
mem_open(void *ctx, const char *path, int flags, struct disk_file **out)
{
	struct memdisk *m = ctx;
	struct mem_name *n = mem_find(m, path);
	int error = mem_read_error(m);

	if (error < 0)
		return error;
	if (flags & DISK_CREATE) {
		struct mem_op *op;

		if (n != NULL)
			return -EEXIST;
		if (!mem_dir_exists(m, path))
			return -ENOENT;
		n = mem_name_add(m, path, mem_file_add(m), false);
		op = mem_record(m, MEM_CREATE);
		op->file = n->file;
		(void)snprintf(op->to, sizeof(op->to), "%.*s",
		    (int)sizeof(op->to) - 1, path);
	}
	if (n == NULL)
		return -ENOENT;
	if (n->is_dir)
		return -EISDIR;
	*out = mem_must(calloc(1, sizeof(**out)));
	(*out)->file = n->file;
	(*out)->write = (flags & DISK_WRITE) != 0;
	(*out)->direct = (flags & DISK_DIRECT) != 0;
	return 0;
}

static inline void
mem_close(void *ctx, struct disk_file *f)
{
	(void)ctx;
	free(f);
}

static inline int64_t
mem_read(void *ctx, struct disk_file *h, void *buf, size_t len, uint64_t offset)
{
	struct memdisk *m = ctx;
	struct mem_file *f = &m->file[h->file];
	int error = mem_read_error(m);

	if (error < 0)
		return error;
	if (offset >= f->size)
		return 0;
	if (len > f->size - offset)
		len = (size_t)(f->size - offset);
	if (m->rotten != NULL && offset + len > f->size / 2 &&
	    mem_find(m, m->rotten) != NULL &&
	    mem_find(m, m->rotten)->file == h->file)
		return -EIO;
	m->bytes_read += len;
	memcpy(buf, f->data + offset, len);
	return (int64_t)len;
}

static inline int
mem_write(void *ctx, struct disk_file *h, const void *buf, size_t len,
    uint64_t offset)
{
	struct memdisk *m = ctx;
	struct mem_file *f = &m->file[h->file];
	struct mem_op *op;
	int error = 0;

	assert(h->write);
	/* DISK_DIRECT requires aligned addresses, lengths and offsets. */
	if (h->direct)
		assert(
		    (((uintptr_t)buf | len | offset) & (DISK_ALIGN - 1)) == 0);
	if (m->fail_write != 0) {
		error = m->fail_write;
		m->fail_write = 0;
		if (error != -ENOSPC)
			return error;
		len = len / 2 / MEM_SECTOR * MEM_SECTOR;
	}
	if (offset + len > f->size) {
		uint64_t more = offset + len - f->size;

		if (more > m->space_left)
			return -ENOSPC;
		if (m->space_left != UINT64_MAX)
			m->space_left -= more;
		mem_file_resize(f, offset + len);
	}
	if (len == 0)
		return error;
	if (m->rotten != NULL && offset + len == f->size &&
	    mem_find(m, m->rotten) != NULL &&
	    mem_find(m, m->rotten)->file == h->file)
		m->rotten = NULL;
	memcpy(f->data + offset, buf, len);
	op = mem_record(m, MEM_WRITE);
	op->file = h->file;
	op->offset = offset;
	op->len = len;
	if (m->recording) {
		op->data = mem_must(malloc(len == 0 ? 1 : len));
		memcpy(op->data, buf, len);
	}
	return error;
}

static inline int
mem_sync(void *ctx, struct disk_file *h)
{
	struct memdisk *m = ctx;

	if (m->fail_sync != 0 && m->fail_sync_after-- == 0) {
		int error = m->fail_sync;

		m->fail_sync = 0;
		m->fail_sync_after = 0;
		mem_record(m, MEM_SYNC_FAILED)->file = h->file;
		return error;
	}
	mem_record(m, MEM_SYNC)->file = h->file;
	return 0;
}

static inline int
mem_size(void *ctx, struct disk_file *h, uint64_t *size)
{
	struct memdisk *m = ctx;

	*size = m->file[h->file].size;
	return mem_read_error(m);
}

static inline int
mem_resize(struct memdisk *m, struct disk_file *h, uint64_t size)
{
	struct mem_file *f = &m->file[h->file];
	struct mem_op *op;

	assert(h->write);
	if (size > f->size) {
		if (size - f->size > m->space_left)
			return -ENOSPC;
		if (m->space_left != UINT64_MAX)
			m->space_left -= size - f->size;
	}
	mem_file_resize(f, size);
	op = mem_record(m, MEM_TRUNCATE);
	op->file = h->file;
	op->len = size;
	return 0;
}

static inline int
mem_truncate(void *ctx, struct disk_file *h, uint64_t size)
{
	struct memdisk *m = ctx;
	uint64_t before = m->file[h->file].size;
	int error = mem_resize(m, h, size);

	if (error == 0 && size > before)
		m->bytes_zeroed += size - before;
	return error;
}

static inline int
mem_allocate(void *ctx, struct disk_file *h, uint64_t size)
{
	struct memdisk *m = ctx;

	if (m->cannot_allocate)
		return -EOPNOTSUPP;
	if (size <= m->file[h->file].size)
		return 0;
	m->bytes_allocated += size - m->file[h->file].size;
	return mem_resize(m, h, size);
}

static inline bool
mem_rename_apply(struct memdisk *m, const char *from, const char *to)
{
	struct mem_name *a = mem_find(m, from), *b;

	if (a == NULL)
		return false;
	b = mem_find(m, to);
	if (b != NULL)
		b->used = false;
	(void)snprintf(a->path, sizeof(a->path), "%s", to);
	return true;
}

static inline int
mem_rename(void *ctx, const char *from, const char *to)
{
	struct memdisk *m = ctx;
	struct mem_op *op;

	if (!mem_dir_exists(m, to) || !mem_rename_apply(m, from, to))
		return -ENOENT;
	op = mem_record(m, MEM_RENAME);
	(void)snprintf(op->from, sizeof(op->from), "%s", from);
	(void)snprintf(op->to, sizeof(op->to), "%s", to);
	return 0;
}

static inline int
mem_unlink(void *ctx, const char *path)
{
	struct memdisk *m = ctx;
	struct mem_name *n = mem_find(m, path);
	struct mem_op *op;

	if (n == NULL)
		return -ENOENT;
	n->used = false;
	if (m->space_left != UINT64_MAX)
		m->space_left += m->file[n->file].size;
	op = mem_record(m, MEM_UNLINK);
	(void)snprintf(op->to, sizeof(op->to), "%s", path);
	return 0;
}

static inline int
mem_mkdir(void *ctx, const char *path)
{
	struct memdisk *m = ctx;
	struct mem_op *op;

	if (mem_find(m, path) != NULL)
		return -EEXIST;
	(void)mem_name_add(m, path, 0, true);
	op = mem_record(m, MEM_MKDIR);
	(void)snprintf(op->to, sizeof(op->to), "%s", path);
	return 0;
}

static inline int
mem_sync_dir(void *ctx, const char *path)
{
	struct memdisk *m = ctx;
	struct mem_op *op;

	if (strcmp(path, ".") != 0 && mem_find(m, path) == NULL)
		return -ENOENT;
	op = mem_record(m, MEM_SYNC_DIR);
	(void)snprintf(op->to, sizeof(op->to), "%s", path);
	return 0;
}

static inline int
mem_name_cmp(const void *a, const void *b)
{
	return strcmp(a, b);
}

static inline int
mem_list(void *ctx, const char *path, int (*fn)(void *arg, const char *name),
    void *arg)
{
	struct memdisk *m = ctx;
	char(*found)[MEM_PATH];
	size_t count = 0;
	int error = mem_read_error(m);

	if (error < 0)
		return error;
	if (strcmp(path, ".") != 0 && mem_find(m, path) == NULL)
		return -ENOENT;
	found = mem_must(malloc(MEM_FILES_MAX * sizeof(*found)));
	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		char dir[MEM_PATH];
		const char *base;

		if (!m->name[i].used)
			continue;
		mem_dir_of(m->name[i].path, dir);
		if (strcmp(dir, path) != 0)
			continue;
		base = strrchr(m->name[i].path, '/');
		(void)snprintf(found[count++], MEM_PATH, "%s",
		    base == NULL ? m->name[i].path : base + 1);
	}
	m->names_listed += count;
	qsort(found, count, sizeof(*found), mem_name_cmp);
	for (size_t i = 0; i < count && error == 0; i++)
		error = fn(arg, found[i]);
	free(found);
	return error;
}

static const struct disk_ops mem_ops = {
    .open = mem_open,
    .close = mem_close,
    .read = mem_read,
    .write = mem_write,
    .sync = mem_sync,
    .size = mem_size,
    .truncate = mem_truncate,
    .allocate = mem_allocate,
    .rename = mem_rename,
    .unlink = mem_unlink,
    .mkdir = mem_mkdir,
    .sync_dir = mem_sync_dir,
    .list = mem_list,
};

static inline struct disk
mem_disk(struct memdisk *m)
{
	return (struct disk){.ops = &mem_ops, .ctx = m};
}

/* Return a copy of the current content, without the recorded changes. */
static inline struct memdisk *
mem_clone(const struct memdisk *m)
{
	struct memdisk *c = mem_new();

	c->files = m->files;
	memcpy(c->name, m->name, sizeof(c->name));
	for (unsigned i = 0; i < m->files; i++) {
		const struct mem_file *f = &m->file[i];

		if (f->size == 0)
			continue;
		c->file[i].size = c->file[i].cap = f->size;
		c->file[i].data = mem_must(malloc(f->size));
		memcpy(c->file[i].data, f->data, f->size);
	}
	return c;
}

/* ---- states after a crash ----------------------------------------------- */

/*
 * Return the largest amount of unsynced data in one file at any time of the
 * recording.
 */
static inline uint64_t
mem_unsynced_max(const struct memdisk *m)
{
	uint64_t unsynced[MEM_FILES_MAX] = {0}, most = 0;

	for (size_t i = 0; i < m->ops; i++) {
		const struct mem_op *op = &m->op[i];

		if (op->kind == MEM_WRITE)
			unsynced[op->file] += op->len;
		else if (op->kind == MEM_SYNC)
			unsynced[op->file] = 0;
		if (op->kind == MEM_WRITE && unsynced[op->file] > most)
			most = unsynced[op->file];
	}
	return most;
}

static inline uint64_t
mem_random(uint64_t *seed)
{
	return random_split(seed);
}

/*
 * A position in the recorded changes: the durable state and the pending
 * changes.
 */
struct mem_world {
	const struct memdisk *source;
	struct memdisk *durable;
	size_t at;	 /* number of changes up to here */
	size_t *pending; /* changes that are not durable, in order */
	size_t pending_count;
};

static inline void
mem_apply_names(struct memdisk *m, const struct mem_op *op)
{
	struct mem_name *n;

	switch (op->kind) {
	case MEM_CREATE:
		if (mem_find(m, op->to) == NULL)
			(void)mem_name_add(m, op->to, op->file, false);
		break;
	case MEM_MKDIR:
		if (mem_find(m, op->to) == NULL)
			(void)mem_name_add(m, op->to, 0, true);
		break;
	case MEM_RENAME:
		(void)mem_rename_apply(m, op->from, op->to);
		break;
	case MEM_UNLINK:
		n = mem_find(m, op->to);
		if (n != NULL)
			n->used = false;
		break;
	default:
		break;
	}
}

static inline void
mem_apply_sectors(struct memdisk *m, const struct mem_op *op, uint64_t *seed,
    unsigned keep_of_256)
{
	struct mem_file *f = &m->file[op->file];

	for (uint64_t at = 0; at < op->len; at += MEM_SECTOR) {
		uint64_t n =
		    op->len - at < MEM_SECTOR ? op->len - at : MEM_SECTOR;

		if (keep_of_256 < 256 &&
		    (mem_random(seed) & 255) >= keep_of_256)
			continue;
		if (op->offset + at + n > f->size)
			mem_file_resize(f, op->offset + at + n);
		memcpy(f->data + op->offset + at, op->data + at, n);
	}
}

static inline void
mem_apply(struct memdisk *m, const struct mem_op *op, uint64_t *seed,
    unsigned keep_of_256)
{
	if (op->kind == MEM_WRITE)
		mem_apply_sectors(m, op, seed, keep_of_256);
	else if (op->kind == MEM_TRUNCATE &&
		 (keep_of_256 == 256 || (mem_random(seed) & 255) < keep_of_256))
		mem_file_resize(&m->file[op->file], op->len);
	else if (op->kind != MEM_TRUNCATE &&
		 (keep_of_256 == 256 || (mem_random(seed) & 255) < keep_of_256))
		mem_apply_names(m, op);
}

static inline void
mem_world_init(struct mem_world *w, const struct memdisk *source)
{
	memset(w, 0, sizeof(*w));
	w->source = source;
	w->durable = mem_new();
	w->durable->files = source->files;
	w->pending = mem_must(
	    calloc(source->ops == 0 ? 1 : source->ops, sizeof(*w->pending)));
}

static inline void
mem_world_release(struct mem_world *w)
{
	mem_free(w->durable);
	free(w->pending);
}

static inline bool
mem_covers(const struct mem_op *sync, const struct mem_op *op)
{
	char dir[MEM_PATH];

	if (sync->kind == MEM_SYNC || sync->kind == MEM_SYNC_FAILED)
		return (op->kind == MEM_WRITE || op->kind == MEM_TRUNCATE) &&
		       op->file == sync->file;
	if (op->kind == MEM_WRITE || op->kind == MEM_TRUNCATE)
		return false;
	mem_dir_of(op->to, dir);
	return strcmp(dir, sync->to) == 0;
}

/* Advance by one recorded change. */
static inline void
mem_world_step(struct mem_world *w)
{
	const struct mem_op *op = &w->source->op[w->at];
	size_t kept = 0;
	uint64_t seed = 0;

	if (op->kind != MEM_SYNC && op->kind != MEM_SYNC_DIR &&
	    op->kind != MEM_SYNC_FAILED) {
		w->pending[w->pending_count++] = w->at++;
		return;
	}
	for (size_t i = 0; i < w->pending_count; i++) {
		const struct mem_op *p = &w->source->op[w->pending[i]];

		if (!mem_covers(op, p))
			w->pending[kept++] = w->pending[i];
		else if (op->kind != MEM_SYNC_FAILED)
			mem_apply(w->durable, p, &seed, 256);
	}
	w->pending_count = kept;
	w->at++;
}

/*
 * Return a possible state after a crash now.  Each pending change, or each
 * sector of it, survives with a probability of keep_of_256 / 256.
 */
static inline struct memdisk *
mem_world_crash(struct mem_world *w, uint64_t seed, unsigned keep_of_256)
{
	struct memdisk *m = mem_clone(w->durable);

	if (keep_of_256 == 0)
		return m;
	for (size_t i = 0; i < w->pending_count; i++)
		mem_apply(m, &w->source->op[w->pending[i]], &seed, keep_of_256);
	return m;
}

#endif
