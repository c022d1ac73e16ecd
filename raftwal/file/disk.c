/*
 * disk.c - the struct disk for a real directory, and helpers that work on any
 * struct disk.
 *
 * The real disk resolves names relative to the descriptor of its directory.
 * The names therefore stay valid if the directory is renamed or moved, or if
 * the working directory changes.
 */
#include "raftwal/file/disk.h"

#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/base/wait_for_kernel.h"
#include "raftwal/file/owner.h"

#define ZERO_STEP (256u * 1024) /* number of zeroes to write per call */
#define NAMES_MAX 1000000	/* maximum number of names in a directory */

struct disk_file {
	int fd;
	bool direct;
	bool once;
};

struct real {
	int dir;
	int lock;	/* descriptor of the lock file; -1: not locked */
	bool for_owner; /* new files belong to the directory's owner */
};

/* Ignore other errors of flock(), because some file systems have no locks. */
static bool
is_alone(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && st.st_nlink > 1)
		return false;
	return flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

static int
real_open(void *ctx, const char *path, int flags, struct disk_file **out)
{
	struct real *r = ctx;
	struct disk_file *f;
	int oflags = O_CLOEXEC | O_NOFOLLOW, fd = -1;
	bool direct = false;

	oflags |= (flags & DISK_WRITE) ? O_RDWR : O_RDONLY;
	if (flags & DISK_CREATE)
		oflags |= O_CREAT | O_EXCL;
	f = malloc(sizeof(*f));
	if (f == NULL)
		return -ENOMEM;
	fd = r->for_owner && (flags & DISK_CREATE) != 0
		 ? owner_open(r->dir, path, oflags)
		 : openat(r->dir, path, oflags, 0600);
	if (fd < 0) {
		int error = -errno;

		free(f);
		return error;
	}
	if ((flags & DISK_ONCE) != 0)
		(void)flock(fd, LOCK_SH | LOCK_NB);
	if ((flags & DISK_ALONE) != 0 && !is_alone(fd)) {
		(void)close(fd);
		free(f);
		return -EBUSY;
	}
	/* A file system without O_DIRECT, such as tmpfs, refuses the flag here.
	 * The file then uses the cache. */
	if (flags & DISK_DIRECT) {
		int fl = fcntl(fd, F_GETFL);

		direct = fl >= 0 && fcntl(fd, F_SETFL, fl | O_DIRECT) == 0;
	}
	f->fd = fd;
	f->direct = direct;
	f->once = (flags & DISK_ONCE) != 0;
	*out = f;
	return 0;
}

static void
real_close(void *ctx, struct disk_file *f)
{
	(void)ctx;
	if (f->once)
		(void)posix_fadvise(f->fd, 0, 0, POSIX_FADV_DONTNEED);
	(void)close(f->fd);
	free(f);
}

static int64_t
read_fd(int fd, uint8_t *buf, size_t len, uint64_t offset)
{
	size_t done = 0;

	while (done < len) {
		ssize_t n =
		    pread(fd, buf + done, len - done, (off_t)(offset + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		done += (size_t)n;
	}
	return (int64_t)done;
}

/*
 * Read from a file with O_DIRECT, which needs aligned memory, offset and
 * length.  Read whole blocks into a temporary buffer, so that the arguments
 * need no alignment.
 */
static int64_t
read_direct(struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	uint64_t start = offset & ~(uint64_t)(DISK_ALIGN - 1);
	size_t skip = (size_t)(offset - start), whole;
	uint8_t *tmp;
	int64_t n;

	if (__builtin_add_overflow(len, skip + DISK_ALIGN - 1, &whole))
		return -EINVAL;
	whole &= ~(size_t)(DISK_ALIGN - 1);
	tmp = aligned_alloc(DISK_ALIGN, whole);
	if (tmp == NULL)
		return -ENOMEM;
	n = read_fd(f->fd, tmp, whole, start);
	if (n >= 0) {
		n = n > (int64_t)skip ? n - (int64_t)skip : 0;
		if (n > (int64_t)len)
			n = (int64_t)len;
		memcpy(buf, tmp + skip, (size_t)n);
	}
	free(tmp);
	return n;
}

static int64_t
real_read(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	(void)ctx;
	if (len == 0)
		return 0;
	if (f->direct &&
	    (((uintptr_t)buf | offset | len) & (DISK_ALIGN - 1)) != 0)
		return read_direct(f, buf, len, offset);
	return read_fd(f->fd, buf, len, offset);
}

static int
real_write(void *ctx, struct disk_file *f, const void *buf, size_t len,
    uint64_t offset)
{
	const uint8_t *p = buf;

	(void)ctx;
	while (len > 0) {
		ssize_t n = pwrite(f->fd, p, len, (off_t)offset);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			return -EIO;
		p += n;
		len -= (size_t)n;
		offset += (uint64_t)n;
	}
	return 0;
}

static int
real_sync(void *ctx, struct disk_file *f)
{
	(void)ctx;
	return fdatasync(f->fd) < 0 ? -errno : 0;
}

static int
real_size(void *ctx, struct disk_file *f, uint64_t *size)
{
	struct stat st;

	(void)ctx;
	if (fstat(f->fd, &st) < 0)
		return -errno;
	*size = (uint64_t)st.st_size;
	return 0;
}

static int
real_truncate(void *ctx, struct disk_file *f, uint64_t size)
{
	static const uint8_t zero[ZERO_STEP]
	    __attribute__((aligned(DISK_ALIGN)));
	uint64_t old;
	int error;

	error = real_size(ctx, f, &old);
	if (error < 0)
		return error;
	if (f->direct && ((old | size) & (DISK_ALIGN - 1)) != 0)
		return -EINVAL;
	while (old < size) {
		size_t n =
		    size - old < ZERO_STEP ? (size_t)(size - old) : ZERO_STEP;

		error = real_write(ctx, f, zero, n, old);
		if (error < 0)
			return error;
		old += n;
	}
	if (size < old && ftruncate(f->fd, (off_t)size) < 0)
		return -errno;
	return 0;
}

static int
real_allocate(void *ctx, struct disk_file *f, uint64_t size)
{
	(void)ctx;
	/* posix_fallocate() would emulate the call with unaligned writes. */
	while (fallocate(f->fd, 0, 0, (off_t)size) < 0) {
		/* A filter for system calls answers with ENOSYS or EPERM. */
		if (errno == ENOSYS || errno == EPERM || errno == EINVAL)
			return -EOPNOTSUPP;
		if (errno != EINTR)
			return -errno;
	}
	return 0;
}

static int
real_rename(void *ctx, const char *from, const char *to)
{
	struct real *r = ctx;

	return renameat(r->dir, from, r->dir, to) < 0 ? -errno : 0;
}

static int
real_unlink(void *ctx, const char *path)
{
	struct real *r = ctx;

	return unlinkat(r->dir, path, 0) < 0 ? -errno : 0;
}

static int
real_mkdir(void *ctx, const char *path)
{
	struct real *r = ctx;
	int ret = r->for_owner ? owner_mkdir(r->dir, path)
			       : mkdirat(r->dir, path, 0700);

	return ret < 0 ? -errno : 0;
}

static int
open_dir(const struct real *r, const char *path)
{
	int fd = openat(r->dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? -errno : fd;
}

static int
real_sync_dir(void *ctx, const char *path)
{
	int fd = open_dir(ctx, path), error = 0;

	if (fd < 0)
		return fd;
	if (fsync(fd) < 0)
		error = -errno;
	(void)close(fd);
	return error;
}

static int
name_cmp(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static int
names_read(DIR *d, char ***out, size_t *count_out)
{
	char **names = NULL, **more;
	size_t count = 0, cap = 0;
	struct dirent *e;
	int error = 0;

	for (;;) {
		errno = 0;
		e = readdir(d);
		if (e == NULL) {
			error = -errno;
			break;
		}
		if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
			continue;
		if (count == NAMES_MAX) {
			error = -E2BIG;
			break;
		}
		if (count == cap) {
			cap = cap == 0 ? 64 : cap * 2;
			more = reallocarray(names, cap, sizeof(*names));
			if (more == NULL) {
				error = -ENOMEM;
				break;
			}
			names = more;
		}
		names[count] = strdup(e->d_name);
		if (names[count] == NULL) {
			error = -ENOMEM;
			break;
		}
		count++;
	}
	*out = names;
	*count_out = count;
	return error;
}

static int
real_list(void *ctx, const char *path, int (*fn)(void *arg, const char *name),
    void *arg)
{
	char **names;
	size_t count;
	int fd = open_dir(ctx, path), error;
	DIR *d;

	if (fd < 0)
		return fd;
	d = fdopendir(fd);
	if (d == NULL) {
		error = -errno;
		(void)close(fd);
		return error;
	}
	error = names_read(d, &names, &count);
	(void)closedir(d);
	if (error == 0 && count > 0)
		qsort(names, count, sizeof(*names), name_cmp);
	for (size_t i = 0; i < count; i++) {
		if (error == 0)
			error = fn(arg, names[i]);
		free(names[i]);
	}
	free(names);
	return error;
}

/* Lower *end to the last block of a file that contains more than zeroes. */
static int
find_tail(int fd, uint64_t *end)
{
	static const uint8_t zero[DISK_ALIGN];
	uint8_t block[DISK_ALIGN];

	for (; *end > 0; *end -= DISK_ALIGN) {
		const int64_t n =
		    read_fd(fd, block, DISK_ALIGN, *end - DISK_ALIGN);

		if (n < 0)
			return (int)n;
		if (memcmp(block, zero, (size_t)n) != 0)
			break;
	}
	return 0;
}

static int
real_free_tail(void *ctx, const char *path, uint64_t end)
{
	struct disk_file *f = NULL;
	uint64_t size = 0;
	int error = real_open(ctx, path, DISK_WRITE, &f);

	if (f == NULL)
		return error;
	error = real_size(ctx, f, &size);
	size = (size + DISK_ALIGN - 1) / DISK_ALIGN * DISK_ALIGN;
	if (error == 0 && end == 0) {
		end = size;
		error = find_tail(f->fd, &end);
	}
	if (error == 0 && end < size &&
	    fallocate(f->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		(off_t)end, (off_t)(size - end)) < 0)
		error = -errno;
	real_close(ctx, f);
	return error;
}

static const struct disk_ops real_ops = {
    .open = real_open,
    .close = real_close,
    .read = real_read,
    .write = real_write,
    .sync = real_sync,
    .size = real_size,
    .truncate = real_truncate,
    .allocate = real_allocate,
    .rename = real_rename,
    .unlink = real_unlink,
    .mkdir = real_mkdir,
    .sync_dir = real_sync_dir,
    .list = real_list,
    .free_tail = real_free_tail,
};

/*
 * Sync the parent directory, so that the name of the data directory survives a
 * crash.  If another user created the directory, this process may have no
 * access to the parent.  In that case, skip the sync and leave it to the
 * administrator.
 */
static int
sync_parent(int dir, bool made)
{
	int fd = openat(dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int error = 0;

	if (fd < 0)
		return made || errno != EACCES ? -errno : 0;
	/* Some file systems cannot sync a directory, and return an error. */
	if (fsync(fd) < 0 && (made || (errno != EINVAL && errno != EROFS)))
		error = -errno;
	(void)close(fd);
	return error;
}

static int
open_lock(const struct real *r)
{
	int flags = O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, fd = -1;

	if (r->for_owner)
		fd = owner_open(r->dir, "LOCK", flags | O_EXCL);
	return fd >= 0 ? fd : openat(r->dir, "LOCK", flags, 0600);
}

/* Lock the file exclusively.  -EWOULDBLOCK: another process holds the lock. */
static int
lock_alone(int fd)
{
	unsigned waited_ms = 0;

	while (flock(fd, LOCK_EX | LOCK_NB) < 0)
		if (errno != EWOULDBLOCK || !wait_for_kernel(&waited_ms))
			return -errno;
	return 0;
}

static int
open_real(const char *dir, bool create, bool lock, bool for_owner,
    struct disk *disk, struct errtext *et)
{
	struct real *r;
	struct stat st;
	/* In some containers, root cannot open the files of other users. */
	const bool may_give = prctl(PR_CAPBSET_READ, CAP_DAC_OVERRIDE) == 1;
	bool made = false;
	int error;

	r = malloc(sizeof(*r));
	if (r == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	r->lock = -1;
	if (create) {
		made = (for_owner || may_give ? owner_mkdir_data(dir)
					      : mkdir(dir, 0700)) == 0;
		if (!made && errno != EEXIST) {
			error = -errno;
			free(r);
			return errtext(et, error, "cannot create '%s': %s", dir,
			    strerror(-error));
		}
	}
	r->dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->dir < 0) {
		error = errtext(
		    et, -errno, "cannot open '%s': %s", dir, strerror(errno));
		goto fail;
	}
	r->for_owner = for_owner ||
		       (may_give && fstat(r->dir, &st) == 0 && st.st_uid != 0);
	if (create && (error = sync_parent(r->dir, made)) < 0) {
		errtext(et, error,
		    "cannot sync the parent directory of '%s': %s", dir,
		    strerror(-error));
		goto fail;
	}
	if (lock) {
		r->lock = open_lock(r);
		if (r->lock < 0) {
			error = errtext(et, -errno, "cannot open '%s/LOCK': %s",
			    dir, strerror(errno));
			goto fail;
		}
		error = lock_alone(r->lock);
		if (error == -EWOULDBLOCK)
			errtext(et, error, "'%s' is in use by another process",
			    dir);
		else if (error < 0)
			errtext(et, error, "cannot lock '%s/LOCK': %s", dir,
			    strerror(-error));
		if (error < 0)
			goto fail;
	}
	*disk = (struct disk){.ops = &real_ops, .ctx = r};
	return 0;
fail:
	if (r->lock >= 0)
		(void)close(r->lock);
	if (r->dir >= 0)
		(void)close(r->dir);
	free(r);
	return error;
}

int
disk_real_open(const char *dir, bool create, bool lock, struct disk *disk,
    struct errtext *et)
{
	return open_real(dir, create, lock, false, disk, et);
}

int
disk_real_open_stopped(
    const char *dir, bool create, struct disk *disk, struct errtext *et)
{
	return open_real(dir, create, true, true, disk, et);
}

void
disk_real_close(struct disk *disk)
{
	struct real *r = disk->ctx;

	if (r == NULL)
		return;
	assert(disk->ops == &real_ops);
	if (r->lock >= 0)
		(void)close(r->lock);
	(void)close(r->dir);
	free(r);
	disk->ctx = NULL;
	disk->ops = NULL;
}

/* ---- functions for all kinds of disks ---------------------------------- */

/* Return the parent directory: "a" for "a/b", "." for "b". */
static int
path_parent(const char *path, char *dir, size_t size)
{
	const char *slash = strrchr(path, '/');
	size_t len = slash == NULL ? 1 : (size_t)(slash - path);

	if (len >= size)
		return -ENAMETOOLONG;
	memcpy(dir, slash == NULL ? "." : path, len);
	dir[len] = '\0';
	return 0;
}

int
disk_write_part(struct disk *disk, struct disk_file *f, const void *buf,
    size_t len, uint64_t offset)
{
	int error = disk->ops->write(disk->ctx, f, buf, len, offset);

	if (error == 0 && disk_ends_part(offset, len))
		error = disk->ops->sync(disk->ctx, f);
	return error;
}

int
disk_mkdir(struct disk *disk, const char *path)
{
	char parent[256];
	int error = path_parent(path, parent, sizeof(parent));

	if (error == 0)
		error = disk->ops->mkdir(disk->ctx, path);
	if (error < 0 && error != -EEXIST)
		return error;
	return disk->ops->sync_dir(disk->ctx, parent);
}

int
disk_unlink_tmp(struct disk *disk, const char *path, const char *dir)
{
	int error = disk->ops->unlink(disk->ctx, path);

	if (error == -ENOENT)
		return 0;
	return error < 0 ? error : disk->ops->sync_dir(disk->ctx, dir);
}

int
disk_replace(struct disk *disk, const char *path, const void *data, size_t len)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f = NULL;
	char tmp[256], dir[256];
	int error, n;

	n = snprintf(tmp, sizeof(tmp), "%s.tmp", path);
	if (n < 0 || (size_t)n >= sizeof(tmp))
		return -ENAMETOOLONG;
	error = path_parent(path, dir, sizeof(dir));
	if (error < 0)
		return error;
	error = disk_unlink_tmp(disk, tmp, dir);
	if (error < 0)
		return error;
	error = ops->open(disk->ctx, tmp, DISK_WRITE | DISK_CREATE, &f);
	if (error < 0)
		return error;
	error = ops->write(disk->ctx, f, data, len, 0);
	if (error == 0)
		error = ops->sync(disk->ctx, f);
	ops->close(disk->ctx, f);
	if (error == 0)
		error = ops->rename(disk->ctx, tmp, path);
	if (error == 0)
		return ops->sync_dir(disk->ctx, dir);
	(void)ops->unlink(disk->ctx, tmp);
	return error;
}

int
disk_read_failed(struct errtext *et, int error, const char *path)
{
	return errtext(et, error, "cannot read '%s': %s%s", path,
	    strerror(-error),
	    error == -EIO ? "; if this error occurs at each start, the disk "
			    "has a bad sector: run 'raftwal repair'"
			  : "");
}

bool
disk_is_missing(struct disk *d, const char *path)
{
	struct disk_file *f;
	const int error = d->ops->open(d->ctx, path, DISK_READ, &f);

	if (error == 0)
		d->ops->close(d->ctx, f);
	return error == -ENOENT;
}

int
disk_read_file(struct disk *disk, const char *path, size_t len_max,
    uint8_t **data, size_t *len)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f = NULL;
	uint8_t *buf = NULL;
	uint64_t size;
	int64_t n;
	int error;

	error = ops->open(disk->ctx, path, DISK_READ, &f);
	if (error < 0)
		return error;
	error = ops->size(disk->ctx, f, &size);
	if (error == 0 && size > len_max)
		error = -EFBIG;
	if (error < 0)
		goto out;
	buf = malloc(size == 0 ? 1 : (size_t)size);
	if (buf == NULL) {
		error = -ENOMEM;
		goto out;
	}
	n = ops->read(disk->ctx, f, buf, (size_t)size, 0);
	if (n < 0) {
		error = (int)n;
		goto out;
	}
	*data = buf;
	*len = (size_t)n;
	buf = NULL;
	error = 0;
out:
	free(buf);
	ops->close(disk->ctx, f);
	return error;
}

int
disk_shorten(struct disk *d, const char *path, uint64_t max, uint64_t *left)
{
	const struct disk_ops *ops = d->ops;
	struct disk_file *f;
	uint64_t size = 0;
	int error = ops->open(d->ctx, path, DISK_WRITE | DISK_ALONE, &f);

	*left = 0;
	if (error == -EBUSY) {
		error = ops->unlink(d->ctx, path);
		return error == -ENOENT ? 0 : error;
	}
	if (error < 0)
		return error == -ENOENT ? 0 : error;
	error = ops->size(d->ctx, f, &size);
	if (error == 0 && size > max) {
		*left = size - max;
		error = ops->truncate(d->ctx, f, *left);
	}
	ops->close(d->ctx, f);
	if (error == 0 && *left == 0)
		error = ops->unlink(d->ctx, path);
	return error == -ENOENT ? 0 : error;
}
