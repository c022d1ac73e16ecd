/*
 * synced_names.c - remember the names in directories at their last sync.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/disk/disk_random.h"
#include "faults/disk/file_table.h"

#define DEPTH_MAX 32

struct name {
	struct name *next;
	struct node *was; /* NULL: the name did not exist */
	uint64_t change;  /* ID of the change; a rename changes two names */
	bool is_kept;	  /* the new name remains after a power loss */
	char text[];
};

static uint64_t changes;

static void
kept_path(const struct node *n, char path[32])
{
	(void)snprintf(path, 32, "%llu", (unsigned long long)n->ino);
}

/* ---- one name ------------------------------------------------------------ */

/*
 * Protect the file named `text` from deletion, even if its last link is
 * removed.  A simulated power loss may have to restore the file.
 */
static int
keep_file(struct disk *d, struct node *dir, const char *text, struct node *n)
{
	char path[32];

	kept_path(n, path);
	if (!n->is_dir && n->kept == 0 &&
	    linkat(dir->path_fd, text, d->kept_fd, path, 0) < 0)
		return -errno;
	n->kept++;
	return 0;
}

static void
release_file(struct disk *d, struct node *n)
{
	char path[32];

	if (--n->kept > 0)
		return;
	kept_path(n, path);
	/* A directory is in KEPT only if it was deleted.  Once the directory is
	 * removed from KEPT, forget its changed names. */
	if (unlinkat(d->kept_fd, path, n->is_dir ? AT_REMOVEDIR : 0) == 0 &&
	    n->is_dir)
		names_synced(d, n);
	node_drop(d, n);
}

static int
save_name(struct disk *d, struct node *dir, const char *text, struct name **out)
{
	size_t len = strlen(text) + 1;
	struct name *e;
	int ret;

	for (e = dir->names; e != NULL; e = e->next)
		if (strcmp(e->text, text) == 0) {
			*out = e;
			return 0;
		}
	e = calloc(1, sizeof(*e) + len);
	if (e == NULL)
		return -ENOMEM;
	memcpy(e->text, text, len);
	ret = node_find(d, dir, text, &e->was, NULL);
	if (ret == 0)
		ret = keep_file(d, dir, text, e->was);
	if (ret < 0 && ret != -ENOENT) {
		free(e);
		return ret;
	}
	e->change = ++changes;
	e->next = dir->names;
	dir->names = *out = e;
	return 0;
}

int
names_save(struct disk *d, struct node *dir_a, const char *a,
    struct node *dir_b, const char *b)
{
	struct name *x, *y;
	uint64_t old;
	int ret = save_name(d, dir_a, a, &x);

	if (ret < 0 || b == NULL)
		return ret;
	ret = save_name(d, dir_b, b, &y);
	if (ret < 0)
		return ret;
	/* Earlier renames may have changed the same names.  Give all these
	 * changes the same ID, because a power loss must undo all of them or
	 * none. */
	old = y->change;
	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next)
			for (struct name *e = n->names; e != NULL; e = e->next)
				if (e->change == old)
					e->change = x->change;
	return 0;
}

/*
 * Remove all changes with this ID from all directories, and return them as a
 * list.
 */
static struct name *
remove_change(struct disk *d, uint64_t change)
{
	struct name *taken = NULL;

	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next)
			for (struct name **at = &n->names; *at != NULL;) {
				struct name *e = *at;

				if (e->change != change) {
					at = &e->next;
					continue;
				}
				*at = e->next;
				e->next = taken;
				taken = e;
			}
	return taken;
}

/*
 * Mark all name changes in a directory as synced, so that they survive a power
 * loss.  If a file was moved into this directory, its removal from the old
 * directory is marked as synced, too.
 */
void
names_synced(struct disk *d, struct node *dir)
{
	while (dir->names != NULL) {
		struct name *e, *list = remove_change(d, dir->names->change);

		while ((e = list) != NULL) {
			list = e->next;
			if (e->was != NULL)
				release_file(d, e->was);
			free(e);
		}
	}
}

/* ---- directories --------------------------------------------------------- */

static DIR *
open_dir(int at, const char *name)
{
	int fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);

	if (dir == NULL && fd >= 0)
		(void)close(fd);
	return dir;
}

static struct dirent *
next_entry(DIR *dir)
{
	struct dirent *e;

	do
		e = readdir(dir);
	while (e != NULL &&
	       (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0));
	return e;
}

/*
 * Move the directory into the hidden directory KEPT instead of deleting it.  A
 * simulated power loss may have to restore it.
 */
int
names_rmdir(struct disk *d, struct node *dir, const char *name)
{
	char path[32];
	struct node *n;
	bool is_empty;
	DIR *open;
	int ret = node_find(d, dir, name, &n, NULL);

	if (ret < 0)
		return ret;
	if (!n->is_dir)
		return -ENOTDIR;
	open = open_dir(dir->path_fd, name);
	if (open == NULL)
		return -errno;
	is_empty = next_entry(open) == NULL;
	(void)closedir(open);
	if (!is_empty)
		return -ENOTEMPTY;
	ret = names_save(d, dir, name, NULL, NULL);
	if (ret < 0)
		return ret;
	kept_path(n, path);
	if (n->kept > 0)
		return renameat(dir->path_fd, name, d->kept_fd, path) < 0
			   ? -errno
			   : 0;
	return unlinkat(dir->path_fd, name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

static int
remove_all(int at, const char *name, unsigned depth)
{
	DIR *dir = open_dir(at, name);
	struct dirent *e;
	int ret = 0;

	if (dir == NULL)
		return -errno;
	while (ret == 0 && (e = next_entry(dir)) != NULL) {
		if (unlinkat(dirfd(dir), e->d_name, 0) == 0)
			continue;
		if (errno != EISDIR || depth == 0)
			ret = -errno;
		else
			ret = remove_all(dirfd(dir), e->d_name, depth - 1);
		if (ret == 0 &&
		    unlinkat(dirfd(dir), e->d_name, AT_REMOVEDIR) < 0)
			ret = -errno;
	}
	(void)closedir(dir);
	return ret;
}

/* ---- power loss ---------------------------------------------------------- */

/*
 * Remove a directory entry that has changed since the last sync.  If the file
 * must get its old name back, it survives this removal, because the directory
 * KEPT holds a link to the file.
 */
static int
remove_new_name(struct disk *d, const struct node *dir, const struct name *e)
{
	char path[32];
	struct stat st;

	if (unlinkat(dir->path_fd, e->text, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR ||
	    fstatat(dir->path_fd, e->text, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	(void)snprintf(
	    path, sizeof(path), "%llu", (unsigned long long)st.st_ino);
	return renameat(dir->path_fd, e->text, d->kept_fd, path) < 0 ? -errno
								     : 0;
}

static int
restore_old_name(struct disk *d, const struct node *dir, const struct name *e)
{
	char path[32];
	int ret;

	if (e->was == NULL)
		return 0;
	kept_path(e->was, path);
	if (e->was->is_dir)
		ret = renameat(d->kept_fd, path, dir->path_fd, e->text);
	else
		ret = linkat(d->kept_fd, path, dir->path_fd, e->text, 0);
	/* Ignore ENOENT for a directory.  This error means that the directory
	 * was renamed, and that its new name is synced. */
	return ret < 0 && !(e->was->is_dir && errno == ENOENT) ? -errno : 0;
}

static int
for_each_lost(struct disk *d,
    int (*fn)(struct disk *, const struct node *, const struct name *))
{
	int ret = 0;

	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next)
			for (struct name *e = n->names; e != NULL; e = e->next)
				if (ret == 0 && !e->is_kept)
					ret = fn(d, n, e);
	return ret;
}

/*
 * Forget all changed names.  Do not free the nodes, because callers iterate
 * over the table d->node.
 */
static void
forget_names(struct disk *d)
{
	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next) {
			while (n->names != NULL) {
				struct name *e = n->names;

				n->names = e->next;
				free(e);
			}
			n->kept = 0;
		}
}

int
names_lose(struct disk *d, struct disk_order *o)
{
	int ret;

	for (unsigned i = 0; i < NODE_BUCKETS; i++)
		for (struct node *n = d->node[i]; n != NULL; n = n->next)
			for (struct name *e = n->names; e != NULL;
			     e = e->next) {
				e->is_kept =
				    draw(o->seed, e->change) % ORDER_PPM <
				    o->names_ppm;
				o->names++;
				o->names_kept += e->is_kept;
			}
	ret = for_each_lost(d, remove_new_name);
	if (ret == 0)
		ret = for_each_lost(d, restore_old_name);
	forget_names(d);
	if (ret == 0)
		ret = remove_all(d->kept_fd, ".", DEPTH_MAX);
	return ret;
}
