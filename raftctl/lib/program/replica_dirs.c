/*
 * replica_dirs.c - list the replicas in the data directory of a server.
 */
#include "raftctl/lib/program/replica_dirs.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"

#define LEFT "left" /* the IDs of removed members, one per line */
#define FILE_LEN_MAX 65536
#define FILE_PATH_MAX (PATH_MAX + 16)

/* Return false only if the file certainly does not exist. */
static bool
may_have_file(const struct replica_dir *d, const char *name)
{
	char path[FILE_PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s", d->path, name);
	return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

/* Return the text of a file, which the caller frees, or NULL. */
static char *
load_file(const struct replica_dir *d, const char *name)
{
	char path[FILE_PATH_MAX], *text = NULL;

	(void)snprintf(path, sizeof(path), "%s/%s", d->path, name);
	return text_load(path, FILE_LEN_MAX, TEXT_BYTES, &text, NULL) < 0
		   ? NULL
		   : text;
}

static void
read_note(struct replica_dir *d)
{
	char *text = load_file(d, REGISTRY_NOTE);

	if (text == NULL ||
	    !registry_read_note(mp_span(text, strlen(text)), &d->note))
		memset(&d->note, 0, sizeof(d->note));
	free(text);
}

/* Return true if the server deletes this replica at its next start. */
static bool
has_left(const struct replica_dir *d)
{
	char *text = load_file(d, LEFT), *rest = text, *line;
	/* A new member writes its note before any other file. */
	bool is_listed = text != NULL && !may_have_file(d, REGISTRY_NOTE);
	uint64_t id;

	while (!is_listed && (line = strsep(&rest, "\n")) != NULL)
		is_listed = units_u64(line, &id) == 0 && id == d->note.member;
	free(text);
	return is_listed;
}

static int
add_replica(struct replica_dirs *list, const char *groups, const char *name)
{
	struct replica_dir d = {0}, *more;
	uint64_t id;

	if (name[0] == '0' || units_u64(name, &id) < 0 || id < REGISTRY_FIRST ||
	    id > UINT32_MAX)
		return 0;
	d.group = (uint32_t)id;
	if ((size_t)snprintf(d.path, sizeof(d.path), "%s/%s", groups, name) >=
	    sizeof(d.path))
		return -ENAMETOOLONG;
	read_note(&d);
	if ((!may_have_file(&d, "identity") && !may_have_file(&d, "wal")) ||
	    has_left(&d))
		return 0;
	more = reallocarray(list->dir, list->count + 1, sizeof(*more));
	if (more == NULL)
		return -ENOMEM;
	list->dir = more;
	list->dir[list->count++] = d;
	return 0;
}

static int
add_replicas(struct replica_dirs *list, const char *groups)
{
	DIR *d = opendir(groups);
	int error = 0;

	if (d == NULL)
		return errno == ENOENT ? 0 : -errno;
	while (error == 0) {
		const struct dirent *e;

		errno = 0;
		e = readdir(d);
		if (e == NULL) {
			error = -errno;
			break;
		}
		error = add_replica(list, groups, e->d_name);
	}
	(void)closedir(d);
	return error;
}

static int
compare_groups(const void *a, const void *b)
{
	const struct replica_dir *x = a, *y = b;

	return x->group < y->group ? -1 : x->group > y->group;
}

int
replica_dirs_read(const char *top, struct replica_dirs *out, struct errtext *et)
{
	struct replica_dirs list = {0};
	char groups[PATH_MAX];
	const size_t len = strlen(top);
	int error = -ENAMETOOLONG;

	if ((size_t)snprintf(groups, sizeof(groups), "%s%sgroups", top,
		len > 0 && top[len - 1] == '/' ? "" : "/") < sizeof(groups))
		error = add_replicas(&list, groups);
	if (error < 0) {
		replica_dirs_release(&list);
		return errtext(et, error, "cannot list '%.150s': %s", groups,
		    strerror(-error));
	}
	if (list.count > 0)
		qsort(list.dir, list.count, sizeof(*list.dir), compare_groups);
	*out = list;
	return 0;
}

void
replica_dirs_release(struct replica_dirs *list)
{
	free(list->dir);
	*list = (struct replica_dirs){0};
}

bool
replica_dir_is_of(const struct replica_dir *d, uint32_t group, const char *name,
    uint64_t born)
{
	return d->group == group &&
	       (d->note.name[0] == '\0' || name[0] == '\0' ||
		   (d->note.born == born && strcmp(d->note.name, name) == 0));
}
