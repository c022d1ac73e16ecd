/*
 * fuse_requests.c - execute the kernel's FUSE requests on the underlying file
 * system.
 *
 * The kernel can cache the content of an open file.  The kernel must not cache
 * names, and must send a request for each open(2), because a power loss changes
 * names and contents.  A power loss does not change owners, modes or
 * timestamps.
 */
#define FUSE_USE_VERSION 312

#include "faults/disk/fuse_requests.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fuse3/fuse_lowlevel.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "faults/disk/disk_rule.h"
#include "faults/disk/file_table.h"

#define ATTR_SECONDS 3600.0
#define ALIVE_CHECK_S 1
/* Each delayed call occupies a thread, so allow many threads. */
#define THREADS_MAX 4096
#define THREADS_IDLE_MAX 8

static struct {
	pthread_mutex_t lock; /* protects disk and is_off */
	struct disk *disk;
	bool is_off;
	const char *dir, *alive;
} served = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The content of a directory when it was opened. */
struct listing {
	char *data;
	size_t len;
};

static struct node *
node_at(fuse_ino_t ino)
{
	return ino == FUSE_ROOT_ID ? served.disk->root
				   : (struct node *)(uintptr_t)ino;
}

/*
 * Begin a file system call.  Delay the call or make it fail, if the active
 * fault requires this.  If the return value is 0, served.lock is locked, and
 * the caller must unlock it.
 */
static int
begin_call(unsigned calls, bool *is_corrupt)
{
	int ret = rule_apply(calls, is_corrupt);

	if (ret < 0)
		return ret;
	(void)pthread_mutex_lock(&served.lock);
	if (!served.is_off)
		return 0;
	(void)pthread_mutex_unlock(&served.lock);
	return -EIO;
}

static void
end_call(void)
{
	(void)pthread_mutex_unlock(&served.lock);
}

/* Unlock served.lock, and respond to a call that returns no data. */
static void
end_with_status(fuse_req_t req, int ret)
{
	end_call();
	(void)fuse_reply_err(req, -ret);
}

/* ---- names --------------------------------------------------------------- */

/* Look up a name for the kernel, and increment the node's reference count. */
static int
look_up(fuse_ino_t parent, const char *name, struct fuse_entry_param *e)
{
	struct node *n;
	int ret;

	memset(e, 0, sizeof(*e));
	ret = node_find(served.disk, node_at(parent), name, &n, &e->attr);
	if (ret < 0)
		return ret;
	n->lookups++;
	e->ino = (uintptr_t)n;
	e->attr_timeout = ATTR_SECONDS;
	return 0;
}

static bool
is_directory(fuse_ino_t parent, const char *name)
{
	struct stat st;

	return fstatat(node_at(parent)->path_fd, name, &st,
		   AT_SYMLINK_NOFOLLOW) == 0 &&
	       S_ISDIR(st.st_mode);
}

/*
 * Find a directory even if the disk fails.  After an error, the kernel would
 * detach a file system that is mounted there, such as an archive.
 */
static void
serve_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct fuse_entry_param e;
	int ret = rule_apply(CALL_OTHER, NULL);

	(void)pthread_mutex_lock(&served.lock);
	if (served.is_off)
		ret = -EIO;
	if (ret == 0 || is_directory(parent, name))
		ret = look_up(parent, name, &e);
	end_call();
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_entry(req, &e);
}

static void
forget_node(fuse_ino_t ino, uint64_t lookups)
{
	struct node *n = node_at(ino);

	(void)pthread_mutex_lock(&served.lock);
	n->lookups -= lookups < n->lookups ? lookups : n->lookups;
	node_drop(served.disk, n);
	end_call();
}

static void
serve_forget(fuse_req_t req, fuse_ino_t ino, uint64_t lookups)
{
	forget_node(ino, lookups);
	fuse_reply_none(req);
}

static void
serve_forget_multi(
    fuse_req_t req, size_t count, struct fuse_forget_data *forgets)
{
	for (size_t i = 0; i < count; i++)
		forget_node(forgets[i].ino, forgets[i].nlookup);
	fuse_reply_none(req);
}

/*
 * Set the owner of a new file to the user that created it.  Then look up the
 * file, because the kernel expects its attributes.
 */
static int
finish_create(fuse_req_t req, fuse_ino_t parent, const char *name,
    struct fuse_entry_param *e)
{
	const struct fuse_ctx *who = fuse_req_ctx(req);

	if ((who->uid != 0 || who->gid != 0) &&
	    fchownat(node_at(parent)->path_fd, name, who->uid, who->gid,
		AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	return look_up(parent, name, e);
}

static void
serve_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
    struct fuse_file_info *fi)
{
	struct node *dir = node_at(parent);
	struct fuse_entry_param e;
	int fd, ret = begin_call(CALL_OPEN | CALL_CREATE, NULL);

	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	ret = names_save(served.disk, dir, name, NULL, NULL);
	if (ret == 0) {
		fd = openat(dir->path_fd, name,
		    O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC |
			(fi->flags & O_EXCL),
		    mode);
		ret = fd < 0 ? -errno : finish_create(req, parent, name, &e);
		if (fd >= 0)
			(void)close(fd);
	}
	if (ret == 0)
		ret = node_open(node_at(e.ino));
	end_call();
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_create(req, &e, fi);
}

/* Create a directory, or a socket if the mode says so, and reply. */
static void
create_name(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
	struct node *dir = node_at(parent);
	struct fuse_entry_param e;
	int ret = begin_call(S_ISSOCK(mode) ? CALL_CREATE : CALL_MKDIR, NULL);

	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	ret = names_save(served.disk, dir, name, NULL, NULL);
	if (ret == 0 &&
	    (S_ISSOCK(mode) ? mknodat(dir->path_fd, name, mode, 0)
			    : mkdirat(dir->path_fd, name, mode)) < 0)
		ret = -errno;
	if (ret == 0)
		ret = finish_create(req, parent, name, &e);
	end_call();
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_entry(req, &e);
}

/*
 * Create the name of a Unix socket for bind(2).  The kernel handles the
 * connections itself, so no fault affects them.
 */
static void
serve_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
    dev_t device)
{
	(void)device;
	if (S_ISSOCK(mode))
		create_name(req, parent, name, mode);
	else
		(void)fuse_reply_err(req, EPERM);
}

static void
serve_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	struct node *dir = node_at(parent);
	int ret = begin_call(CALL_UNLINK, NULL);

	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	ret = names_save(served.disk, dir, name, NULL, NULL);
	if (ret == 0 && unlinkat(dir->path_fd, name, 0) < 0)
		ret = -errno;
	end_with_status(req, ret);
}

static void
serve_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
	int ret = begin_call(CALL_UNLINK, NULL);

	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		end_with_status(
		    req, names_rmdir(served.disk, node_at(parent), name));
}

static int
rename_node(struct node *from, const char *name, struct node *to,
    const char *new_name, unsigned flags)
{
	struct node *there;
	int ret = names_save(served.disk, from, name, to, new_name);

	/* A rename can replace an empty directory.  Delete that directory
	 * first, so that a power loss can restore it. */
	if (ret == 0 && flags == 0 &&
	    node_find(served.disk, to, new_name, &there, NULL) == 0 &&
	    there->is_dir)
		ret = names_rmdir(served.disk, to, new_name);
	if (ret == 0 &&
	    renameat2(from->path_fd, name, to->path_fd, new_name, flags) < 0)
		ret = -errno;
	return ret;
}

static void
serve_rename(fuse_req_t req, fuse_ino_t parent, const char *name,
    fuse_ino_t new_parent, const char *new_name, unsigned flags)
{
	int ret = (flags & ~(unsigned)RENAME_NOREPLACE) != 0
		      ? -EINVAL
		      : begin_call(CALL_RENAME, NULL);

	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		end_with_status(req, rename_node(node_at(parent), name,
					 node_at(new_parent), new_name, flags));
}

/* ---- directories --------------------------------------------------------- */

static void
serve_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct listing *l;
	/* No rule applies to the root directory, because faults(8) opens it to
	 * send orders. */
	int ret = ino == FUSE_ROOT_ID ? 0 : rule_apply(CALL_OPEN, NULL);

	l = calloc(1, sizeof(*l));
	if (ret == 0 && l == NULL)
		ret = -ENOMEM;
	if (ret < 0) {
		free(l);
		(void)fuse_reply_err(req, -ret);
		return;
	}
	fi->fh = (uintptr_t)l;
	(void)fuse_reply_open(req, fi);
}

static void
serve_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct listing *l = (struct listing *)(uintptr_t)fi->fh;

	(void)ino;
	free(l->data);
	free(l);
	(void)fuse_reply_err(req, 0);
}

static int
add_entry(fuse_req_t req, struct listing *l, const struct dirent *e)
{
	struct stat st = {
	    .st_ino = e->d_ino, .st_mode = (mode_t)e->d_type << 12};
	size_t len = fuse_add_direntry(req, NULL, 0, e->d_name, NULL, 0);
	char *data = realloc(l->data, l->len + len);

	if (data == NULL)
		return -ENOMEM;
	l->data = data;
	(void)fuse_add_direntry(
	    req, data + l->len, len, e->d_name, &st, (off_t)(l->len + len));
	l->len += len;
	return 0;
}

static int
read_entries(fuse_req_t req, const struct node *n, struct listing *l)
{
	int fd = openat(n->path_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	struct dirent *e;
	int ret = 0;

	if (dir == NULL) {
		ret = -errno;
		if (fd >= 0)
			(void)close(fd);
		return ret;
	}
	l->len = 0;
	while (ret == 0 && (e = readdir(dir)) != NULL)
		if (n != served.disk->root || strcmp(e->d_name, KEPT) != 0)
			ret = add_entry(req, l, e);
	(void)closedir(dir);
	return ret;
}

static void
serve_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct listing *l = (struct listing *)(uintptr_t)fi->fh;
	size_t at = (size_t)off;
	int ret = begin_call(CALL_LIST, NULL);

	if (ret == 0) {
		if (off == 0)
			ret = read_entries(req, node_at(ino), l);
		end_call();
	}
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else if (at >= l->len)
		(void)fuse_reply_buf(req, NULL, 0);
	else
		(void)fuse_reply_buf(
		    req, l->data + at, l->len - at < size ? l->len - at : size);
}

static void
serve_fsyncdir(
    fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
	int ret = begin_call(datasync ? CALL_FDATASYNC : CALL_FSYNC, NULL);

	(void)fi;
	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	names_synced(served.disk, node_at(ino));
	end_with_status(req, 0);
}

/* ---- files --------------------------------------------------------------- */

static void
serve_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	int ret = begin_call(CALL_OPEN, NULL);

	if (ret == 0) {
		ret = node_open(node_at(ino));
		end_call();
	}
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_open(req, fi);
}

static void
serve_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	(void)ino;
	(void)fi;
	(void)fuse_reply_err(req, 0);
}

static void
serve_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	bool is_corrupt = false;
	int ret = rule_apply(CALL_READ, &is_corrupt);
	char *buf = ret < 0 ? NULL : malloc(size);
	ssize_t n =
	    buf == NULL ? -1 : pread(node_at(ino)->data_fd, buf, size, off);

	(void)fi;
	if (n < 0) {
		(void)fuse_reply_err(req, ret < 0 ? -ret : errno);
	} else {
		if (is_corrupt && n > 0)
			buf[n / 2] ^= 1;
		(void)fuse_reply_buf(req, buf, (size_t)n);
	}
	free(buf);
}

/* Write a copy of the data with one bit flipped. */
static ssize_t
write_wrong(int fd, const char *buf, size_t size, off_t off)
{
	char *copy = malloc(size);
	ssize_t n;

	if (copy == NULL)
		return -1;
	memcpy(copy, buf, size);
	copy[size / 2] ^= 1;
	n = pwrite(fd, copy, size, off);
	free(copy);
	return n;
}

static void
serve_write(fuse_req_t req, fuse_ino_t ino, const char *buf, size_t size,
    off_t off, struct fuse_file_info *fi)
{
	struct node *n = node_at(ino);
	bool is_corrupt = false;
	ssize_t done = 0;
	int ret = begin_call(CALL_WRITE, &is_corrupt);

	(void)fi;
	if (ret == 0) {
		ret = data_save(
		    served.disk, n, (uint64_t)off, (uint64_t)off + size);
		if (ret == 0)
			done = is_corrupt && size > 0
				   ? write_wrong(n->data_fd, buf, size, off)
				   : pwrite(n->data_fd, buf, size, off);
		if (done < 0)
			ret = -errno;
		end_call();
	}
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_write(req, (size_t)done);
}

static void
serve_fsync(
    fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
	int ret = begin_call(datasync ? CALL_FDATASYNC : CALL_FSYNC, NULL);

	(void)fi;
	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	data_synced(served.disk, node_at(ino));
	end_with_status(req, 0);
}

static void
serve_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t off, off_t len,
    struct fuse_file_info *fi)
{
	struct node *n = node_at(ino);
	bool keeps = (mode & ~FALLOC_FL_KEEP_SIZE) == 0;
	int ret = (mode & (FALLOC_FL_COLLAPSE_RANGE | FALLOC_FL_INSERT_RANGE))
		      ? -EOPNOTSUPP
		      : begin_call(CALL_TRUNCATE, NULL);

	(void)fi;
	if (ret < 0) {
		(void)fuse_reply_err(req, -ret);
		return;
	}
	ret = data_save(
	    served.disk, n, (uint64_t)off, (uint64_t)(keeps ? off : off + len));
	if (ret == 0 && fallocate(n->data_fd, mode, off, len) < 0)
		ret = -errno;
	end_with_status(req, ret);
}

static void
serve_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct stat st;
	int ret = 0;

	(void)fi;
	if (ino != FUSE_ROOT_ID)
		ret = rule_apply(CALL_OTHER, NULL);
	(void)pthread_mutex_lock(&served.lock);
	if (ret == 0)
		ret = node_stat(node_at(ino), &st);
	end_call();
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_attr(req, &st, ATTR_SECONDS);
}

static int
resize_file(struct node *n, off_t size)
{
	int ret = data_save(served.disk, n, (uint64_t)size, UINT64_MAX);

	return ret == 0 && ftruncate(n->data_fd, size) < 0 ? -errno : ret;
}

static int
set_attributes(struct node *n, const struct stat *to, int what)
{
	struct timespec times[2] = {to->st_atim, to->st_mtim};
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", n->path_fd);
	if ((what & FUSE_SET_ATTR_MODE) != 0 && chmod(path, to->st_mode) < 0)
		return -errno;
	if ((what & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID)) != 0 &&
	    chown(path,
		(what & FUSE_SET_ATTR_UID) != 0 ? to->st_uid : (uid_t)-1,
		(what & FUSE_SET_ATTR_GID) != 0 ? to->st_gid : (gid_t)-1) < 0)
		return -errno;
	if ((what & FUSE_SET_ATTR_ATIME) == 0)
		times[0].tv_nsec = UTIME_OMIT;
	if ((what & FUSE_SET_ATTR_MTIME) == 0)
		times[1].tv_nsec = UTIME_OMIT;
	if ((what & FUSE_SET_ATTR_ATIME_NOW) != 0)
		times[0].tv_nsec = UTIME_NOW;
	if ((what & FUSE_SET_ATTR_MTIME_NOW) != 0)
		times[1].tv_nsec = UTIME_NOW;
	return utimensat(AT_FDCWD, path, times, 0) < 0 ? -errno : 0;
}

static void
serve_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *to, int what,
    struct fuse_file_info *fi)
{
	struct node *n = node_at(ino);
	bool resizes = (what & FUSE_SET_ATTR_SIZE) != 0;
	struct stat st;
	int ret = begin_call(resizes ? CALL_TRUNCATE : CALL_OTHER, NULL);

	(void)fi;
	if (ret == 0) {
		if (resizes)
			ret = resize_file(n, to->st_size);
		if (ret == 0)
			ret = set_attributes(n, to, what);
		if (ret == 0)
			ret = node_stat(n, &st);
		end_call();
	}
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_attr(req, &st, ATTR_SECONDS);
}

static void
serve_statfs(fuse_req_t req, fuse_ino_t ino)
{
	struct statvfs fs;

	(void)ino;
	if (fstatvfs(served.disk->root->path_fd, &fs) < 0)
		(void)fuse_reply_err(req, errno);
	else
		(void)fuse_reply_statfs(req, &fs);
}

/* ---- orders -------------------------------------------------------------- */

static int
lose_power(struct disk_order *o)
{
	struct disk *d = served.disk;
	int ret;

	o->sectors = o->sectors_kept = o->names = o->names_kept = 0;
	ret = names_lose(d, o);
	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next)
			if (ret == 0 && !n->is_dir)
				ret = data_lose(d, n, o);
	return ret;
}

static int
execute_order(struct disk_order *o)
{
	int ret = 0;

	rule_set(o);
	(void)pthread_mutex_lock(&served.lock);
	if (o->what == ORDER_LOSE && !served.is_off)
		ret = lose_power(o);
	served.is_off = o->what == ORDER_LOSE;
	end_call();
	return ret;
}

static void
serve_ioctl(fuse_req_t req, fuse_ino_t ino, unsigned command, void *arg,
    struct fuse_file_info *fi, unsigned flags, const void *in, size_t in_len,
    size_t out_len)
{
	struct disk_order o;
	int ret;

	(void)arg;
	(void)fi;
	(void)flags;
	if (ino != FUSE_ROOT_ID || command != (unsigned)DISK_ORDER ||
	    in_len != sizeof(o) || out_len != sizeof(o)) {
		(void)fuse_reply_err(req, ENOTTY);
		return;
	}
	if (fuse_req_ctx(req)->uid != 0) {
		(void)fuse_reply_err(req, EPERM);
		return;
	}
	memcpy(&o, in, sizeof(o));
	ret = execute_order(&o);
	if (ret < 0)
		(void)fuse_reply_err(req, -ret);
	else
		(void)fuse_reply_ioctl(req, 0, &o, sizeof(o));
}

/* ---- the process --------------------------------------------------------- */

static void
serve_init(void *ctx, struct fuse_conn_info *conn)
{
	(void)ctx;
	/* Make the kernel send a separate truncate request instead of passing
	 * O_TRUNC in the open request. */
	conn->want &= ~(unsigned)FUSE_CAP_ATOMIC_O_TRUNC;
	/* Keep direct writes synchronous.  Otherwise the kernel reports EIO for
	 * a write of which only a part fits on the disk. */
	conn->want &= ~(unsigned)FUSE_CAP_ASYNC_DIO;
}

static const struct fuse_lowlevel_ops ops = {
    .init = serve_init,
    .lookup = serve_lookup,
    .forget = serve_forget,
    .forget_multi = serve_forget_multi,
    .getattr = serve_getattr,
    .setattr = serve_setattr,
    .mkdir = create_name,
    .mknod = serve_mknod,
    .unlink = serve_unlink,
    .rmdir = serve_rmdir,
    .rename = serve_rename,
    .create = serve_create,
    .open = serve_open,
    .read = serve_read,
    .write = serve_write,
    .release = serve_release,
    .fsync = serve_fsync,
    .opendir = serve_opendir,
    .readdir = serve_readdir,
    .releasedir = serve_releasedir,
    .fsyncdir = serve_fsyncdir,
    .statfs = serve_statfs,
    .ioctl = serve_ioctl,
    .fallocate = serve_fallocate,
};

/*
 * Wait until the file `alive` is deleted, then unmount the disk and exit.  If
 * the lab was deleted, the raftd server that uses this disk exits at its next
 * write.
 */
static void *
wait_until_deleted(void *ctx)
{
	(void)ctx;
	while (access(served.alive, F_OK) == 0)
		(void)sleep(ALIVE_CHECK_S);
	(void)umount2(served.dir, MNT_DETACH);
	_exit(0);
}

static void
serve_session(struct fuse_session *session)
{
	struct fuse_loop_config *config = fuse_loop_cfg_create();
	pthread_t watcher;
	int null;

	(void)setsid();
	(void)chdir("/");
	null = open("/dev/null", O_RDWR);
	for (int fd = 0; fd < 3; fd++)
		(void)dup2(null, fd);
	fuse_loop_cfg_set_max_threads(config, THREADS_MAX);
	fuse_loop_cfg_set_idle_threads(config, THREADS_IDLE_MAX);
	if (fuse_set_signal_handlers(session) == 0 &&
	    pthread_create(&watcher, NULL, wait_until_deleted, NULL) == 0)
		(void)fuse_session_loop_mt(session, config);
	(void)umount2(served.dir, MNT_DETACH);
	_exit(0);
}

int
serve(struct disk *disk, const char *dir, const char *alive)
{
	char *argv[] = {(char[]){"faults-disk"}, (char[]){"-o"},
	    (char[]){"allow_other,default_permissions,subtype=faults-disk"},
	    NULL};
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	struct fuse_session *session;
	pid_t pid;

	served.disk = disk;
	served.dir = dir;
	served.alive = alive;
	session = fuse_session_new(&args, &ops, sizeof(ops), NULL);
	if (session == NULL)
		return -EINVAL;
	if (fuse_session_mount(session, dir) < 0)
		return -EIO;
	pid = fork();
	if (pid == 0)
		serve_session(session);
	if (pid < 0) {
		int error = -errno;

		fuse_session_unmount(session);
		return error;
	}
	return pid;
}
