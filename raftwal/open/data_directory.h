/*
 * data_directory.h - open the files of a group in a data directory, for the
 * programs raftwal and raftsnap.
 *
 * A server keeps group 1 in its data directory, and each other group in a
 * subdirectory of the same form: see raftd(8).  A user can name either kind of
 * directory.
 */
#ifndef RAFTWAL_OPEN_DATA_DIRECTORY_H
#define RAFTWAL_OPEN_DATA_DIRECTORY_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"

struct data_directory {
	char path[PATH_MAX]; /* directory of the selected group */
	struct disk disk;
};

/*
 * Open the group with this name or number, which is either the group of `dir`
 * itself, or another one of its server.  NULL selects the group of `dir`.  With
 * `writes`, lock the directory, so that no server can use it.
 *
 * Return -ENOENT if the directory or the group does not exist, or if the name
 * is ambiguous, or another -errno.  The error text names the directory.
 */
int data_directory_open(const char *dir, const char *group, bool writes,
    struct data_directory *, struct errtext *);
void data_directory_close(struct data_directory *);

/*
 * Return the number of the group whose files are on this disk, or 0 if they do
 * not show it.
 */
uint32_t data_directory_group(struct disk *);
/* Return false if the directory has neither a log nor an identity. */
bool data_directory_is_valid(const char *dir);
/* Return true if the directory may have groups besides its own. */
bool data_directory_has_groups(const char *dir);

#endif
