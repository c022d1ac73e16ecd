/*
 * archive_claim.c - keep two replicas from using one archive.
 */
#include "raftd/server/storage/archive_claim.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "raftctl/lib/base/wait_for_kernel.h"
#include "raftwal/archive/archive_owner.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/identity.h"

bool
archive_is_mount_point(const char *path)
{
	char parent[PATH_MAX + sizeof("/..")];
	struct stat st, above;
	struct statx x;

	if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &x) == 0 &&
	    (x.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0)
		return (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
	/* An older kernel reveals only mounts of other file systems. */
	(void)snprintf(parent, sizeof(parent), "%s/..", path);
	return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
	       stat(parent, &above) == 0 && st.st_dev != above.st_dev;
}

static bool
is_elsewhere(const char *path)
{
	struct stat st;

	return (lstat(path, &st) == 0 && S_ISLNK(st.st_mode)) ||
	       archive_is_mount_point(path);
}

static int
note_file_cb(void *arg, const char *name)
{
	(void)name;
	*(bool *)arg = true;
	return 0;
}

static bool
has_foreign_files(const struct conf *c, struct disk *disk, enum archive_use use)
{
	const uint32_t group =
	    c->group != 0 ? (uint32_t)c->group : HOST_GROUP_DEFAULT;
	struct identity id;
	const int error = identity_read(disk, &id, NULL);
	bool has_old_base = false;

	/*
	 * An existing replica may have inherited its predecessor's files, and
	 * must still start.  Only a stream group reads its archive, so refuse
	 * only a stream group, and only if all segments are foreign.
	 */
	if (use == ARCHIVE_TO_RUN && error != -ENOENT)
		return error == 0 && id.streams &&
		       archive_is_all_foreign(disk, id.id, group);
	/* A new replica has not written a snapshot, so any is foreign. */
	if (error == -ENOENT && c->host.streams)
		(void)disk->ops->list(disk->ctx, ARCHIVE_VIEW_DIR "/snap",
		    note_file_cb, &has_old_base);
	return has_old_base ||
	       archive_is_foreign(disk, error == 0 ? id.id : c->id, group);
}

int
archive_claim(const struct conf *c, struct disk *disk, enum archive_use use,
    int *fd, struct errtext *et)
{
	char path[PATH_MAX];
	unsigned waited_ms = 0;

	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, c->dir);
	*fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*fd < 0)
		return 0;
	if (is_elsewhere(path) && has_foreign_files(c, disk, use))
		return errtext(et, -EBUSY,
		    "'%.150s' has files of another replica: give each replica "
		    "its own directory",
		    path);
	/* Ignore other errors, because some file systems have no locks. */
	while (flock(*fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK)
		if (!wait_for_kernel(&waited_ms))
			return errtext(et, -EBUSY,
			    "'%.150s' is in use by another replica: give each "
			    "replica its own directory",
			    path);
	return 0;
}
