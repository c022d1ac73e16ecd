/*
 * file_table.c - the table of files and directories, indexed by inode.
 */
#include "faults/disk/file_table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int
node_stat(const struct node *n, struct stat *st)
{
	if (fstatat(n->path_fd, "", st, AT_EMPTY_PATH) < 0)
		return -errno;
	/* st_nlink includes the link in KEPT; hide that link from programs */
	if (!n->is_dir && n->kept > 0 && st->st_nlink > 0)
		st->st_nlink--;
	return 0;
}

/*
 * Find or create the node of an open file.  On success, the caller must not use
 * path_fd any more.
 */
static int
node_of(struct disk *d, int path_fd, struct node **out)
{
	struct node *n, **bucket;
	struct stat st;

	if (fstatat(path_fd, "", &st, AT_EMPTY_PATH) < 0)
		return -errno;
	if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode) &&
	    !S_ISSOCK(st.st_mode))
		return -ENOTSUP;
	/* another file system is mounted there */
	if (st.st_dev != d->dev)
		return -EXDEV;
	bucket = &d->node[st.st_ino % NODE_BUCKETS];
	for (n = *bucket; n != NULL; n = n->next)
		if (n->ino == st.st_ino) {
			(void)close(path_fd);
			*out = n;
			return 0;
		}
	n = calloc(1, sizeof(*n));
	if (n == NULL)
		return -ENOMEM;
	n->ino = st.st_ino;
	n->path_fd = path_fd;
	n->data_fd = -1;
	n->is_dir = S_ISDIR(st.st_mode);
	n->next = *bucket;
	*bucket = *out = n;
	return 0;
}

int
node_find(struct disk *d, struct node *dir, const char *name, struct node **n,
    struct stat *st)
{
	int fd, ret;

	if (dir == d->root && strcmp(name, KEPT) == 0)
		return -ENOENT;
	fd = openat(dir->path_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	ret = node_of(d, fd, n);
	if (ret < 0) {
		(void)close(fd);
		return ret;
	}
	return st == NULL ? 0 : node_stat(*n, st);
}

int
node_open(struct node *n)
{
	char path[64];

	if (n->data_fd >= 0)
		return 0;
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", n->path_fd);
	n->data_fd = open(path, O_RDWR | O_CLOEXEC);
	return n->data_fd < 0 ? -errno : 0;
}

void
node_drop(struct disk *d, struct node *n)
{
	struct node **at = &d->node[n->ino % NODE_BUCKETS];
	struct stat st;

	if (n->lookups > 0 || n->kept > 0 || n == d->root)
		return;
	/* Keep the node and its synced state while the file has a name.  A file
	 * without a name needs no synced state, because the file no longer
	 * exists after a power loss. */
	if ((n->is_changed || n->names != NULL) &&
	    (node_stat(n, &st) < 0 || st.st_nlink > 0))
		return;
	data_synced(d, n);
	names_synced(d, n);
	while (*at != n)
		at = &(*at)->next;
	*at = n->next;
	if (n->data_fd >= 0)
		(void)close(n->data_fd);
	(void)close(n->path_fd);
	free(n);
}

int
disk_open(struct disk *d, int root_fd)
{
	struct stat st;
	int ret;

	memset(d, 0, sizeof(*d));
	if (fstat(root_fd, &st) < 0)
		return -errno;
	d->dev = st.st_dev;
	ret = node_of(d, root_fd, &d->root);
	if (ret < 0)
		return ret;
	if (mkdirat(root_fd, KEPT, 0700) < 0 && errno != EEXIST)
		return -errno;
	d->kept_fd = openat(root_fd, KEPT, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (d->kept_fd < 0)
		return -errno;
	/* Delete files that a killed faults-disk process left in KEPT. */
	return names_lose(d, &(struct disk_order){0});
}
