/*
 * single_server.c - run a single server if only a data directory is given.
 */
#include "raftd/server/conf/single_server.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/lib/base/text/shell_quote.h"
#include "raftd/server/conf/conf_check.h"
#include "raftd/server/conf/conf_file.h"
#include "raftd/server/conf/parse_values.h"
#include "raftwal/directory/identity.h"

#define MEMBER_ADVICE "start it with -n, -p and --join"

/* ---- the directory of the service ---------------------------------------- */

static size_t
len_without_slashes(const char *path)
{
	size_t len = strlen(path);

	while (len > 1 && path[len - 1] == '/')
		len--;
	return len;
}

/* Compare two paths.  The directory may have been lost. */
static bool
is_same_directory(const char *a, const char *b)
{
	const size_t len = len_without_slashes(a);
	struct stat x, y;

	if (stat(a, &x) == 0 && stat(b, &y) == 0)
		return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
	return len == len_without_slashes(b) && memcmp(a, b, len) == 0;
}

static int
check_services(const char *dir, struct errtext *et)
{
	struct conf service;
	glob_t files = {};
	int error = 0;

	(void)glob(CONF_CHECK_DIR "/*.conf", 0, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc && error == 0; i++) {
		struct errtext ignored;

		conf_init(&service);
		/* The lines before an error still count. */
		(void)conf_read_file(&service, files.gl_pathv[i], &ignored);
		if (is_same_directory(dir, service.dir))
			error = errtext(et, -EINVAL,
			    "'%.80s' is the data directory in '%.80s': start "
			    "that service, or use another directory",
			    dir, files.gl_pathv[i]);
	}
	globfree(&files);
	return error;
}

/* ---- the content of the directory ---------------------------------------- */

/* Stop at the first name that an empty file system or volume does not have. */
static int
find_file_cb(void *et, const char *name)
{
	if (name[0] == '.' || strcmp(name, "lost+found") == 0)
		return 0;
	return errtext(et, -ENOTEMPTY,
	    "the data directory contains '%.64s', and may have belonged to a "
	    "cluster: " MEMBER_ADVICE
	    ", or use an empty directory for a single "
	    "server",
	    name);
}

static int
check_for_single(struct disk *disk, struct errtext *et)
{
	struct identity who;

	if (!disk_is_missing(disk, SINGLE_FILE))
		return 0;
	if (identity_read(disk, &who, NULL) == 0)
		return errtext(et, -EINVAL,
		    "the data directory belongs to server %llu of a "
		    "cluster: " MEMBER_ADVICE,
		    (unsigned long long)who.id);
	(void)errtext(et, 0, "cannot list the data directory");
	return disk->ops->list(disk->ctx, ".", find_file_cb, et) == 0 ? 0
								      : -EINVAL;
}

static bool
lists_other_servers(const struct conf *c)
{
	for (unsigned i = 0; i < c->join_count; i++)
		if (strcmp(c->join[i], conf_own_address(c)) != 0)
			return true;
	return c->bootstrap_count > 1;
}

/*
 * With the settings of an existing cluster, the data of a single server would
 * form a second cluster at a member's address.
 */
static int
check_for_member(const struct conf *c, struct disk *disk, struct errtext *et)
{
	struct identity who;

	if (disk_is_missing(disk, SINGLE_FILE) ||
	    identity_read(disk, &who, NULL) < 0 ||
	    (c->id == who.id && !lists_other_servers(c)))
		return 0;
	return errtext(et, -EINVAL,
	    "the data directory belongs to a single server: to grow it into a "
	    "cluster, start it with -n %llu and only its own address in "
	    "'join'; to join another cluster, use an empty directory",
	    (unsigned long long)who.id);
}

int
single_check_directory(const struct conf *c, struct errtext *et)
{
	struct disk disk;
	int error;

	if (c->group != 0)
		return 0;
	if (c->is_single && check_services(c->dir, et) < 0)
		return -EINVAL;
	/* The start creates a missing directory, and reports other errors. */
	if (disk_real_open(c->dir, false, false, &disk, NULL) < 0)
		return 0;
	error = c->is_single ? check_for_single(&disk, et)
			     : check_for_member(c, &disk, et);
	disk_real_close(&disk);
	return error;
}

int
single_check_data(const struct host *host, struct errtext *et)
{
	if (!host_has_moved(host))
		return 0;
	return errtext(et, -EINVAL,
	    "the data directory belongs to a cluster: delete its file "
	    "'" SINGLE_FILE "', and " MEMBER_ADVICE);
}

/* ---- the file ------------------------------------------------------------ */

static int
create_file(struct disk *disk)
{
	struct disk_file *file;
	const int error = disk->ops->open(
	    disk->ctx, SINGLE_FILE, DISK_WRITE | DISK_CREATE, &file);

	if (error < 0)
		return error == -EEXIST ? 0 : error;
	disk->ops->close(disk->ctx, file);
	return disk->ops->sync_dir(disk->ctx, ".");
}

int
single_mark(const struct conf *c, struct errtext *et)
{
	struct disk disk;
	int error = disk_real_open(c->dir, true, false, &disk, et);

	if (error < 0)
		return error;
	error = create_file(&disk);
	disk_real_close(&disk);
	return error == 0 ? 0
			  : errtext(et, error,
				"cannot create '%s/" SINGLE_FILE "': %s",
				c->dir, strerror(-error));
}

int
single_unmark(struct disk *disk, struct errtext *et)
{
	if (disk_is_missing(disk, SINGLE_FILE))
		return 0;
	const int error = disk_unlink_tmp(disk, SINGLE_FILE, ".");

	return error == 0 ? 0
			  : errtext(et, error,
				"cannot delete the file '" SINGLE_FILE "': %s",
				strerror(-error));
}

/* ---- the output ---------------------------------------------------------- */

void
single_print_welcome(const char *address, FILE *to)
{
	const bool is_relative =
	    strncmp(address, "unix:", 5) == 0 && address[5] != '/';

	(void)fprintf(to,
	    "# raftd runs as a single server.  To reach it%s:\n"
	    "export RAFT_ENDPOINTS=",
	    is_relative ? " from this working directory" : "");
	shell_put_word(to, address);
	(void)fputs("\nraftctl status\n", to);
	(void)fflush(to);
}
