/*
 * simdisk_name.c - the file names on a simulated disk.
 */
#include "raftctl/lib/wire/mp.h"
#include "tests/sim/simdisk_internal.h"

/* Copy a path.  The callers have checked its length. */
static void
path_copy(char to[SIMDISK_PATH_MAX], const char *path)
{
	memcpy(to, path, strlen(path) + 1);
}

/*
 * Return the index of path.  If *found is false, it is the index at which to
 * insert the path.
 */
static size_t
names_find(const struct names *t, const char *path, bool *found)
{
	size_t lo = 0, hi = t->count;

	*found = false;
	while (lo < hi) {
		size_t mid = (lo + hi) / 2;
		int c = strcmp(t->entry[mid].path, path);

		if (c == 0) {
			*found = true;
			return mid;
		}
		if (c < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

struct dir_entry *
names_get(const struct names *t, const char *path)
{
	bool found;
	size_t i = names_find(t, path, &found);

	return found ? &t->entry[i] : NULL;
}

/*
 * Set the file of a new or an existing name, and take a reference to the file.
 */
void
names_set(
    struct simdisk *d, struct names *t, const char *path, struct inode *inode)
{
	bool found;
	size_t i = names_find(t, path, &found);

	inode_ref(inode);
	if (found) {
		inode_unref(d, t->entry[i].inode);
		t->entry[i].inode = inode;
		return;
	}
	t->entry = grow_array(t->entry, &t->cap, t->count, sizeof(t->entry[0]));
	memmove(&t->entry[i + 1], &t->entry[i],
	    (t->count - i) * sizeof(t->entry[0]));
	t->count++;
	path_copy(t->entry[i].path, path);
	t->entry[i].inode = inode;
}

void
names_remove(struct simdisk *d, struct names *t, const char *path)
{
	bool found;
	size_t i = names_find(t, path, &found);

	if (!found)
		return;
	inode_unref(d, t->entry[i].inode);
	t->count--;
	memmove(&t->entry[i], &t->entry[i + 1],
	    (t->count - i) * sizeof(t->entry[0]));
}

void
names_clear(struct simdisk *d, struct names *t)
{
	for (size_t i = 0; i < t->count; i++)
		inode_unref(d, t->entry[i].inode);
	t->count = 0;
}

void
names_copy(struct simdisk *d, struct names *to, const struct names *from)
{
	for (size_t i = 0; i < from->count; i++)
		inode_ref(from->entry[i].inode);
	names_clear(d, to);
	if (to->cap < from->count) {
		to->cap = from->cap;
		to->entry =
		    nonnull(realloc(to->entry, to->cap * sizeof(to->entry[0])));
	}
	to->count = from->count;
	if (from->count > 0)
		memcpy(to->entry, from->entry,
		    from->count * sizeof(from->entry[0]));
}

/* Return the directory of a path: "." or the part before the last '/'. */
static struct mp_span
parent_of(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash == NULL ? mp_span(".", 1)
			     : mp_span(path, (size_t)(slash - path));
}

bool
in_dir(const char *path, const char *dir)
{
	return mp_span_eq(parent_of(path), dir);
}

bool
dir_exists(const struct names *t, const char *dir)
{
	struct dir_entry *e;

	if (strcmp(dir, ".") == 0)
		return true;
	e = names_get(t, dir);
	return e != NULL && e->inode == NULL;
}

bool
parent_exists(const struct names *t, const char *path)
{
	struct mp_span parent = parent_of(path);
	char dir[SIMDISK_PATH_MAX];

	memcpy(dir, parent.p, parent.len);
	dir[parent.len] = '\0';
	return dir_exists(t, dir);
}

void
op_apply(struct simdisk *d, struct names *t, const struct name_op *op)
{
	switch (op->kind) {
	case OP_CREATE:
		names_set(d, t, op->path, op->inode);
		break;
	case OP_MKDIR:
		names_set(d, t, op->path, NULL);
		break;
	case OP_RENAME:
		/* The file exists under its new name even if its creation was
		 * lost. */
		names_remove(d, t, op->path);
		names_set(d, t, op->to, op->inode);
		break;
	case OP_UNLINK:
		names_remove(d, t, op->path);
		break;
	}
}

bool
op_in_dir(const struct name_op *op, const char *dir)
{
	return in_dir(op->path, dir) ||
	       (op->kind == OP_RENAME && in_dir(op->to, dir));
}

void
op_add(struct simdisk *d, enum name_op_kind kind, const char *path,
    const char *to, struct inode *inode)
{
	struct name_op *op;

	if (d->op == NULL)
		d->op = nonnull(malloc(SIMDISK_OPS_MAX * sizeof(d->op[0])));
	if (d->op_count == SIMDISK_OPS_MAX) {
		/* A journal would have been written before.  Make the oldest
		 * operation durable. */
		op_apply(d, &d->durable, &d->op[0]);
		inode_unref(d, d->op[0].inode);
		memmove(&d->op[0], &d->op[1], --d->op_count * sizeof(d->op[0]));
	}
	op = &d->op[d->op_count++];
	op->kind = kind;
	path_copy(op->path, path);
	path_copy(op->to, to);
	op->inode = inode_ref(inode);
}

void
ops_crash(struct simdisk *d)
{
	uint64_t mode = prng_below(&d->prng, 4);
	size_t prefix = prng_below(&d->prng, d->op_count + 1);

	for (size_t i = 0; i < d->op_count; i++) {
		struct name_op *op = &d->op[i];
		bool keep = mode == 0	? false
			    : mode == 1 ? true
			    : mode == 2 ? i < prefix
					: prng_ppm(&d->prng, 500000);

		if (keep)
			op_apply(d, &d->durable, op);
		else
			d->stat.names_lost++;
		inode_unref(d, op->inode);
	}
	d->op_count = 0;
	/* Drop the names in directories whose creation was lost. */
	for (size_t i = 0; i < d->durable.count;) {
		if (parent_exists(&d->durable, d->durable.entry[i].path)) {
			i++;
			continue;
		}
		names_remove(d, &d->durable, d->durable.entry[i].path);
		i = 0;
	}
}
