/*
 * snapshot_list.c - verify all snapshots of a data directory.
 */
#include "raftwal/tool/replica/snapshot_list.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

static int
add_name_cb(void *ctx, const char *name)
{
	struct snapshot_list *l = ctx;
	struct listed_snapshot *more;
	struct snap_file file;

	if (!snap_name(name, &file))
		return 0;
	if (l->count == l->cap) {
		l->cap = l->cap == 0 ? 16 : l->cap * 2;
		more = reallocarray(l->snapshot, l->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		l->snapshot = more;
	}
	l->snapshot[l->count++] = (struct listed_snapshot){.file = file};
	return 0;
}

static bool
is_of_cluster(const struct snap_meta *m, const struct identity *id)
{
	return id == NULL || identity_had_cluster(id, m->cluster) ||
	       memcmp(id->cluster, m->cluster, sizeof(m->cluster)) == 0;
}

static int
verify_snapshot(struct disk *disk, const struct identity *id,
    struct listed_snapshot *s, struct errtext *et)
{
	struct errtext why = {""};
	struct snap_meta m;
	int error = snap_load(disk, s->file.path, NULL, NULL, &m, NULL, &why);

	s->is_valid = error == 0 && m.group == s->file.group &&
		      m.index == s->file.index && m.term == s->file.term &&
		      is_of_cluster(&m, id);
	if (error == -EBADMSG || (error == -EIO && disk->eio_is_damage))
		return 0;
	if (error == 0 || error == -ENOENT)
		return error;
	return errtext(et, error, "cannot read '%s': %.150s", s->file.path,
	    why.text[0] != '\0' ? why.text : strerror(-error));
}

int
snapshot_list_read(struct disk *disk, const struct identity *id,
    struct snapshot_list *l, struct errtext *et)
{
	size_t count = 0;
	int error;

	*l = (struct snapshot_list){0};
	error = disk->ops->list(disk->ctx, "snap", add_name_cb, l);
	if (error < 0 && error != -ENOENT)
		return errtext(et, error, "cannot list the snapshots: %s",
		    strerror(-error));
	for (size_t i = 0; i < l->count; i++) {
		error = verify_snapshot(disk, id, &l->snapshot[i], et);
		if (error == 0)
			l->snapshot[count++] = l->snapshot[i];
		else if (error != -ENOENT)
			return error;
	}
	l->count = count;
	return 0;
}

void
snapshot_list_release(struct snapshot_list *l)
{
	free(l->snapshot);
	*l = (struct snapshot_list){0};
}

const struct snap_file *
snapshot_list_find(const struct snapshot_list *l, uint64_t from, uint64_t to)
{
	const struct snap_file *best = NULL;

	for (size_t i = 0; i < l->count; i++) {
		const struct snap_file *f = &l->snapshot[i].file;

		if (l->snapshot[i].is_valid && f->index >= from &&
		    f->index <= to && (best == NULL || f->index > best->index))
			best = f;
	}
	return best;
}
