/*
 * archive_view.c - read the log including its archived segments.
 */
#include "raftwal/archive/archive_view.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/scan.h"

#define PATH_LEN 128
#define NAMES_MAX 1000000

/* ---- the combined directories ------------------------------------------ */

static int
archived_path(const char *path, char out[PATH_LEN])
{
	int n = snprintf(out, PATH_LEN, ARCHIVE_VIEW_DIR "/%s", path);

	return n < 0 || n >= PATH_LEN ? -ENAMETOOLONG : 0;
}

/*
 * Look for the file outside the archive first, then in the archive.  This order
 * cannot miss the file, because files may move to the archive at any time, but
 * never back.
 */
static int
archive_view_open(void *ctx, const char *path, int flags, struct disk_file **f)
{
	const struct archive_view *p = ctx;
	char other[PATH_LEN];
	int error = -ENOENT;

	if ((flags & (DISK_WRITE | DISK_CREATE)) != 0 && !p->is_writable)
		return -EROFS;
	if ((flags & DISK_CREATE) != 0)
		return p->under.ops->open(p->under.ctx, path, flags, f);
	if (!p->archived_only)
		error = p->under.ops->open(p->under.ctx, path, flags, f);
	if (error != -ENOENT)
		return error;
	error = archived_path(path, other);
	return error < 0 ? error
			 : p->under.ops->open(p->under.ctx, other, flags, f);
}

static void
archive_view_close(void *ctx, struct disk_file *f)
{
	const struct archive_view *p = ctx;

	p->under.ops->close(p->under.ctx, f);
}

static int64_t
archive_view_read(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	const struct archive_view *p = ctx;

	return p->under.ops->read(p->under.ctx, f, buf, len, offset);
}

static int
archive_view_size(void *ctx, struct disk_file *f, uint64_t *size)
{
	const struct archive_view *p = ctx;

	return p->under.ops->size(p->under.ctx, f, size);
}

struct names {
	char **name;
	size_t count, cap;
};

static int
names_add(void *arg, const char *name)
{
	struct names *n = arg;
	char **more;

	if (n->count == NAMES_MAX)
		return -E2BIG;
	if (n->count == n->cap) {
		n->cap = n->cap == 0 ? 64 : n->cap * 2;
		more = reallocarray(n->name, n->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		n->name = more;
	}
	n->name[n->count] = strdup(name);
	return n->name[n->count++] == NULL ? -ENOMEM : 0;
}

static int
names_compare(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/*
 * Return true for a segment whose number is outside first..last.  These two are
 * paths from segment_path().
 */
static bool
is_outside(
    const char *path, const char *name, const char *first, const char *last)
{
	return strcmp(path, "wal") == 0 &&
	       (strcmp(name, first + 4) < 0 || strcmp(name, last + 4) > 0);
}

/*
 * List the live directory first, then the archive.  In this order, no file is
 * missed even if the server archives it during the listing.
 */
static int
archive_view_list(void *ctx, const char *path,
    int (*fn)(void *arg, const char *name), void *arg)
{
	const struct archive_view *p = ctx;
	const struct disk_ops *ops = p->under.ops;
	char other[PATH_LEN], first[SEGMENT_PATH_LEN], last[SEGMENT_PATH_LEN];
	struct names n = {0};
	int live = -ENOENT, old = archived_path(path, other), error;

	if (!p->archived_only)
		live = ops->list(p->under.ctx, path, names_add, &n);
	if (old == 0)
		old = ops->list(p->under.ctx, other, names_add, &n);
	error = live < 0 && live != -ENOENT		  ? live
		: old < 0 && (old != -ENOENT || live < 0) ? old
							  : 0;
	if (n.count > 0)
		qsort(n.name, n.count, sizeof(*n.name), names_compare);
	segment_path(p->first, first);
	segment_path(p->last, last);
	for (size_t i = 0; i < n.count && error == 0; i++)
		if ((i == 0 || strcmp(n.name[i], n.name[i - 1]) != 0) &&
		    !is_outside(path, n.name[i], first, last))
			error = fn(arg, n.name[i]);
	for (size_t i = 0; i < n.count; i++)
		free(n.name[i]);
	free(n.name);
	return error;
}

static int
archive_view_write(void *ctx, struct disk_file *f, const void *buf, size_t len,
    uint64_t offset)
{
	const struct archive_view *p = ctx;

	return p->is_writable
		   ? p->under.ops->write(p->under.ctx, f, buf, len, offset)
		   : -EROFS;
}

static int
archive_view_sync(void *ctx, struct disk_file *f)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->sync(p->under.ctx, f) : -EROFS;
}

static int
archive_view_truncate(void *ctx, struct disk_file *f, uint64_t size)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->truncate(p->under.ctx, f, size)
			      : -EROFS;
}

static int
archive_view_allocate(void *ctx, struct disk_file *f, uint64_t size)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->allocate(p->under.ctx, f, size)
			      : -EROFS;
}

static int
archive_view_rename(void *ctx, const char *from, const char *to)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->rename(p->under.ctx, from, to)
			      : -EROFS;
}

static int
archive_view_unlink(void *ctx, const char *path)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->unlink(p->under.ctx, path)
			      : -EROFS;
}

static int
archive_view_mkdir(void *ctx, const char *path)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->mkdir(p->under.ctx, path)
			      : -EROFS;
}

static int
archive_view_sync_dir(void *ctx, const char *path)
{
	const struct archive_view *p = ctx;

	return p->is_writable ? p->under.ops->sync_dir(p->under.ctx, path)
			      : -EROFS;
}

static const struct disk_ops archive_view_ops = {
    .open = archive_view_open,
    .close = archive_view_close,
    .read = archive_view_read,
    .write = archive_view_write,
    .sync = archive_view_sync,
    .size = archive_view_size,
    .truncate = archive_view_truncate,
    .allocate = archive_view_allocate,
    .rename = archive_view_rename,
    .unlink = archive_view_unlink,
    .mkdir = archive_view_mkdir,
    .sync_dir = archive_view_sync_dir,
    .list = archive_view_list,
};

struct disk
archive_view_disk(struct archive_view *p)
{
	return (struct disk){.ops = &archive_view_ops,
	    .ctx = p,
	    .eio_is_damage = p->under.eio_is_damage};
}

/* ---- search for the first segment -------------------------------------- */

struct finding {
	uint32_t group;
	uint64_t index;
};

static int
find_first_entry(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct finding *f = ctx;

	(void)pos, (void)b, (void)ok;
	if (!record_is_entry(r->kind) || r->group != f->group)
		return 0;
	f->index = r->index;
	return 1;
}

int
archive_view_first(
    struct archive_view *p, uint32_t group, uint64_t segment, uint64_t *index)
{
	static const struct scan_visitor visitor = {.record = find_first_entry};
	struct finding f = {.group = group};
	struct archive_view one = *p;
	struct disk disk = archive_view_disk(&one);
	struct scan scan;
	int error;

	one.first = one.last = segment;
	error = scan_init(&scan, &disk, NULL);
	if (error < 0)
		return error;
	scan.live = true;
	error = scan_run(&scan, &visitor, &f, NULL);
	scan_release(&scan);
	*index = f.index;
	return error < 0 ? error : 0;
}

/*
 * Find the segment where a replay can start.  The replay needs all entries with
 * an index >= `from`.  Any segment whose first entry has an index <= `from` is
 * suitable.  That first entry replaces all previously written entries with the
 * same or a higher index, so no earlier segment is needed.  The binary search
 * finds the last suitable segment if the first indexes of the segments are
 * ascending.  Otherwise, it may find an earlier suitable segment.
 */
static int
find_segment(
    struct archive_view *p, uint32_t group, uint64_t from, uint64_t *number)
{
	struct disk disk = archive_view_disk(p);
	struct scan scan;
	size_t low = 0, high;
	int error = scan_init(&scan, &disk, NULL);

	if (error < 0)
		return error;
	high = scan.count;
	while (high - low > 1 && error == 0) {
		size_t mid = low + (high - low) / 2;
		uint64_t index;

		error = archive_view_first(
		    p, group, scan.segments[mid].number, &index);
		if (index != 0 && index <= from)
			low = mid;
		else
			high = mid;
	}
	*number = scan.count > 0 ? scan.segments[low].number : 0;
	scan_release(&scan);
	return error;
}

/* ---- replay ------------------------------------------------------------ */

/* An entry that is not known to be committed yet. */
struct waiting {
	TAILQ_ENTRY(waiting) link;
	struct record r;
	uint8_t payload[];
};
TAILQ_HEAD(waiting_list, waiting);

struct replay {
	uint32_t group;
	uint64_t next; /* next index to deliver */
	uint64_t end;  /* index after the last waiting entry */
	/* highest committed index, excluding the current batch */
	uint64_t commit;
	/* highest committed index, including the current batch */
	uint64_t named;
	uint64_t seen;	/* first index that was read */
	uint64_t lost;	/* first missing index, or 0 */
	uint64_t reset; /* a snapshot replaced entries up to this index */
	struct waiting_list queue;
	wal_replay_cb cb;
	void *ctx;
	int stopped;
};

/*
 * Drop the queued entry at `index` and all later ones, because they were
 * replaced or lost.
 */
static void
drop_waiting(struct replay *rp, uint64_t index)
{
	struct waiting *w;

	while ((w = TAILQ_LAST(&rp->queue, waiting_list)) != NULL &&
	       w->r.index >= index) {
		TAILQ_REMOVE(&rp->queue, w, link);
		free(w);
		rp->end--;
	}
	if (rp->lost >= index)
		rp->lost = 0;
}

static int
add_waiting(struct replay *rp, const struct record *r)
{
	struct waiting *w = malloc(sizeof(*w) + r->len);

	if (w == NULL)
		return -ENOMEM;
	w->r = *r;
	w->r.payload = w->payload;
	if (r->len > 0)
		memcpy(w->payload, r->payload, r->len);
	TAILQ_INSERT_TAIL(&rp->queue, w, link);
	rp->end++;
	return 0;
}

static int
deliver_committed(struct replay *rp)
{
	struct waiting *w;

	while ((w = TAILQ_FIRST(&rp->queue)) != NULL &&
	       w->r.index <= rp->commit && rp->stopped == 0) {
		TAILQ_REMOVE(&rp->queue, w, link);
		rp->next++;
		rp->stopped = rp->cb(&w->r, rp->ctx);
		free(w);
	}
	return rp->stopped;
}

static int
replay_entry(struct replay *rp, const struct record *r, bool ok)
{
	if (rp->seen == 0)
		rp->seen = r->index;
	drop_waiting(rp, r->index);
	if (r->index < rp->next)
		return 0;
	if (ok && r->index == rp->end)
		return add_waiting(rp, r);
	/* The entry at index rp->end is missing or damaged.  Ignore all later
	 * entries until the log contains a replacement for it. */
	if (rp->lost == 0)
		rp->lost = rp->end;
	return 0;
}

/*
 * Handle a RECORD_RESET: the log continues after index `prev`, and earlier
 * entries are invalid.
 */
static int
replay_reset(struct replay *rp, uint64_t prev)
{
	drop_waiting(rp, rp->next);
	if (prev < rp->next)
		return 0;
	rp->reset = prev;
	return 1;
}

static int
replay_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct replay *rp = ctx;
	uint64_t number;

	(void)pos, (void)b;
	if (r->group != rp->group)
		return 0;
	if (record_is_entry(r->kind))
		return replay_entry(rp, r, ok);
	if (r->len < 8 || r->payload == NULL)
		return 0;
	number = get_le64(r->payload);
	if (r->kind == RECORD_RESET)
		return replay_reset(rp, number);
	if ((r->kind == RECORD_COMMIT || r->kind == RECORD_START) &&
	    number > rp->named)
		rp->named = number;
	return 0;
}

/*
 * Begin a new batch: deliver the queued entries that earlier batches have
 * marked as committed.  A commit record takes effect only after its whole batch
 * has been read, because later records in the same batch may replace queued
 * entries.
 */
static int
replay_batch(void *ctx, const struct scan_batch *b)
{
	struct replay *rp = ctx;

	(void)b;
	rp->commit = rp->named;
	return deliver_committed(rp);
}

/* Drop all queued entries, because lost records may have replaced them. */
static int
replay_lost(void *ctx, uint64_t last_sequence, bool state_lost)
{
	struct replay *rp = ctx;

	(void)last_sequence, (void)state_lost;
	drop_waiting(rp, rp->next);
	rp->lost = rp->next;
	return 0;
}

static int
check_replay(const struct replay *rp, struct errtext *et)
{
	if (rp->reset != 0)
		return errtext(et, -ENOENT,
		    "entries %llu to %llu were never in this log: the server "
		    "received a snapshot instead",
		    (unsigned long long)rp->next,
		    (unsigned long long)rp->reset);
	if (rp->lost != 0 && rp->lost < rp->seen)
		return errtext(et, -ENOENT,
		    "the log no longer contains the entries before %llu",
		    (unsigned long long)rp->seen);
	if (rp->lost != 0 && rp->lost <= rp->commit)
		return errtext(et, -EBADMSG,
		    "entry %llu is damaged, or its segment is missing",
		    (unsigned long long)rp->lost);
	return 0;
}

int
archive_view_replay(struct archive_view *p, uint32_t group, uint64_t from,
    wal_replay_cb cb, void *ctx, struct errtext *et)
{
	static const struct scan_visitor visitor = {.batch = replay_batch,
	    .record = replay_record,
	    .lost_batches = replay_lost};
	struct replay rp = {
	    .group = group, .next = from, .end = from, .cb = cb, .ctx = ctx};
	struct archive_view range = *p;
	struct disk disk = archive_view_disk(&range);
	const struct waiting *w;
	struct scan scan;
	int error = find_segment(p, group, from, &range.first);

	if (error < 0)
		return errtext(
		    et, error, "cannot read the log: %s", strerror(-error));
	error = scan_init(&scan, &disk, et);
	if (error < 0)
		return error;
	TAILQ_INIT(&rp.queue);
	scan.live = true;
	error = scan_run(&scan, &visitor, &rp, et);
	if (error == 0) {
		rp.commit = rp.named;
		(void)deliver_committed(&rp);
	}
	w = TAILQ_FIRST(&rp.queue);
	p->open_index = w != NULL ? w->r.index : 0;
	p->open_stamp = w != NULL ? w->r.stamp : 0;
	if (error == 0 && p->includes_open) {
		rp.commit = UINT64_MAX;
		(void)deliver_committed(&rp);
	}
	if (rp.stopped != 0)
		error = rp.stopped;
	else if (error >= 0)
		error = check_replay(&rp, et);
	drop_waiting(&rp, 0);
	scan_release(&scan);
	return error;
}
