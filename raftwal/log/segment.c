/*
 * segment.c - create segment files, switch to the next segment, and repair
 * segments.
 *
 * The last quarter of a segment, but at most 1 MiB, takes no entries unless the
 * next segment exists.  If votes need another segment on a full disk, it has
 * only 64 KiB.  A start deletes wal/prepare.tmp.  If that file was already
 * renamed, the start uses the empty segment, or creates it again if it is
 * missing.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/splitmix.h"
#include "raftwal/log/wal_private.h"

/*
 * Number of zero bytes that one step writes.  During a step, writes to the log
 * must wait for the disk.  Beside a log with small syncs, a step is therefore
 * only as long as PREPARE_STEP_SYNCS of them, which still outruns the log.
 */
#define PREPARE_STEP (128u * 1024)
#define PREPARE_STEP_SYNCS 8
#define CUT_STEP (256u * 1024)
/* maximum number of files in quarantine/ for the same position in the log */
#define QUARANTINE_NAMES_MAX 1000
#define QUARANTINE_PATH_LEN 96

/*
 * Return a nonce that occurs neither in payloads nor in stale data on the disk.
 */
static uint64_t
nonce_make(const struct wal *w, uint64_t number)
{
	uint64_t x = w->opt.nonce ^ w->opt.server_id * SPLITMIX_STEP;

	x ^= number * 0xbf58476d1ce4e5b9u + w->chain +
	     (w->sequence << 32 | w->sequence >> 32);
	return splitmix_hash(x);
}

static int
header_write(struct wal *w, struct disk_file *f, uint64_t number, uint64_t size)
{
	static const size_t len = SEGMENT_HEADER_LEN;
	struct segment_header h = {.server_id = w->opt.server_id,
	    .number = number,
	    .nonce = w->next.nonce,
	    .size = size};
	uint8_t *block = aligned_alloc(DISK_ALIGN, len);
	int error;

	if (block == NULL)
		return -ENOMEM;
	segment_header_put(block, &h);
	error = w->disk.ops->write(w->disk.ctx, f, block, len, 0);
	free(block);
	return error;
}

static int
header_read(struct wal *w, struct disk_file *f, struct segment_header *h)
{
	uint8_t *block = aligned_alloc(DISK_ALIGN, SEGMENT_HEADER_LEN);
	unsigned copies;
	int64_t n;
	int error;

	if (block == NULL)
		return -ENOMEM;
	n = w->disk.ops->read(w->disk.ctx, f, block, SEGMENT_HEADER_LEN, 0);
	if (n < 0)
		error = (int)n;
	else if (n < (int64_t)SEGMENT_HEADER_LEN)
		error = -EBADMSG;
	else
		error = segment_header_read(block, h, &copies);
	free(block);
	return error;
}

/* Delete the temporary segment, and make the deletion durable. */
static int
prepare_remove(struct wal *w)
{
	int error = disk_unlink_tmp(&w->disk, PREPARE_PATH, "wal");

	/* The previous call may have deleted the file, but failed to sync. */
	if (error == 0 && w->next.remove_failed)
		error = w->disk.ops->sync_dir(w->disk.ctx, "wal");
	w->next.remove_failed = error < 0;
	return error;
}

static uint64_t
choose_next_size(const struct wal *w)
{
	uint64_t size = w->segment_size;

	if (w->number < 2 || w->next.cannot_grow)
		return size;
	return 2 * size < w->opt.segment_size ? 2 * size : w->opt.segment_size;
}

/* Record that the log has used a segment of this size. */
static void
raise_segment_size(struct wal *w, uint64_t size)
{
	if (size > w->opt.segment_size)
		size = w->opt.segment_size;
	if (size > w->segment_size)
		w->segment_size = size;
}

static int
prepare_create(struct wal *w)
{
	return w->disk.ops->open(w->disk.ctx, PREPARE_PATH,
	    DISK_WRITE | DISK_CREATE | DISK_DIRECT, &w->next.file);
}

static int
prepare_open(struct wal *w)
{
	int error = prepare_remove(w);

	if (error < 0)
		return error;
	w->next.filled = 0;
	w->next.size = choose_next_size(w);
	error = prepare_create(w);
	/* The directory was deleted from outside, see wal_find_deleted(). */
	if (error == -ENOENT && (error = disk_mkdir(&w->disk, "wal")) == 0)
		error = prepare_create(w);
	if (error < 0)
		w->next.file = NULL;
	return error;
}

/*
 * Complete a segment that is filled with zeroes: write its header, sync it,
 * rename it, and sync the directory.  Return 1 if the file was deleted from
 * outside, so that the next step creates another one.
 */
static int
prepare_finish(struct wal *w)
{
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	int error;

	error = header_write(w, w->next.file, w->number + 1, w->next.filled);
	if (error == 0)
		error = ops->sync(w->disk.ctx, w->next.file);
	if (error < 0)
		return error;
	ops->close(w->disk.ctx, w->next.file);
	w->next.file = NULL;
	segment_path(w->number + 1, path);
	error = ops->rename(w->disk.ctx, PREPARE_PATH, path);
	if (error == 0)
		error = ops->sync_dir(w->disk.ctx, "wal");
	return error == -ENOENT ? 1 : error;
}

/*
 * Free disk space through a callback, which may delete archived files.  Return
 * false if no space can be freed.
 */
static bool
free_space(const struct wal *w)
{
	const struct wal_keeper *k = w->opt.keeper;

	return k != NULL && k->yield(k->ctx);
}

/*
 * Handle an error in the preparation of the next segment.  Never sync the file
 * again, because a successful sync after a failed one proves nothing.  If the
 * disk is full, delete the file; a later call creates a new file.  Return 1 if
 * the caller can retry, because space was freed or a smaller segment may fit.
 * Any error other than a full disk is a fatal disk fault.
 */
static int
prepare_failed(struct wal *w, int error)
{
	int failed;

	if (w->next.file != NULL)
		w->disk.ops->close(w->disk.ctx, w->next.file);
	w->next.file = NULL;
	if (!is_nospace(error)) {
		w->error = error;
		return error;
	}
	/* Some file systems need space even to delete a file.  In that case,
	 * prepare_open() repeats the deletion. */
	failed = prepare_remove(w);
	if (failed < 0 && !is_nospace(failed)) {
		w->error = failed;
		return failed;
	}
	if (free_space(w))
		return 1;
	/* The log can still reuse the space of the segments that it deletes. */
	if (w->next.size > w->segment_size && !w->next.cannot_grow) {
		w->next.cannot_grow = true;
		return 1;
	}
	w->is_unconfirmed |= !w->is_short;
	w->is_short = true;
	return error;
}

/* Extend a file without a write.  -EOPNOTSUPP: write zeroes instead. */
static int
allocate_file(struct wal *w, struct disk_file *f, uint64_t size)
{
	int error = w->next.allocates
			? w->disk.ops->allocate(w->disk.ctx, f, size)
			: -EOPNOTSUPP;

	if (error == -EOPNOTSUPP)
		w->next.allocates = false;
	return error;
}

/*
 * Do one step to prepare the next segment.  Return 1 if more steps are
 * necessary, otherwise 0.  Another thread may write to the log at the same
 * time, so this function changes only w->next.
 */
static int
prepare_step(struct wal *w, uint64_t len)
{
	uint64_t to;
	int error;

	if (w->next.file == NULL) {
		error = prepare_open(w);
		if (error < 0)
			return error;
	}
	if (w->next.filled >= w->next.size)
		return prepare_finish(w);
	to = w->next.size;
	error = allocate_file(w, w->next.file, to);
	if (error == -EOPNOTSUPP) {
		if (to > w->next.filled + len)
			to = w->next.filled + len;
		error = w->disk.ops->truncate(w->disk.ctx, w->next.file, to);
	}
	if (error < 0)
		return error;
	w->next.filled = to;
	return 1;
}

static int
prepare_result(struct wal *w, int more)
{
	if (more < 0)
		return prepare_failed(w, more);
	w->next_ready = more == 0;
	return more;
}

int
segment_prepare(struct wal *w)
{
	assert(!w->preparing);
	if (w->next_ready)
		return 0;
	w->next.nonce = nonce_make(w, w->number + 1);
	return prepare_result(w, prepare_step(w, PREPARE_STEP));
}

static uint32_t
choose_step_len(const struct wal *w)
{
	const uint64_t len = w->sync_len / BLOCK * BLOCK * PREPARE_STEP_SYNCS;

	return len > 0 && len < PREPARE_STEP ? (uint32_t)len : PREPARE_STEP;
}

bool
wal_prepare_begin(struct wal *w)
{
	assert(!w->preparing);
	if (w->error < 0 || w->opt.read_only || w->next_ready || w->is_short)
		return false;
	w->next.nonce = nonce_make(w, w->number + 1);
	w->next.step_len = choose_step_len(w);
	w->next.more = 1;
	w->preparing = true;
	return true;
}

bool
wal_prepare_step(struct wal *w)
{
	assert(w->preparing);
	if (w->next.more > 0)
		w->next.more = prepare_step(w, w->next.step_len);
	return w->next.more > 0;
}

void
wal_prepare_end(struct wal *w)
{
	assert(w->preparing);
	w->preparing = false;
	(void)prepare_result(w, w->next.more);
}

bool
wal_needs_next(const struct wal *w, uint64_t len)
{
	uint64_t rest = w->size - w->offset;

	/* Double `len` to allow for batch heads and padding, which take less
	 * space than the records. */
	return !w->next_ready &&
	       (len >= rest / 2 || rest - 2 * len <= w->size / 2 + 2 * BLOCK);
}

int
segment_prepare_all(struct wal *w)
{
	int more;

	do {
		more = segment_prepare(w);
	} while (more > 0);
	return more;
}

/* Prepare a segment of the minimum size. */
static int
prepare_small(struct wal *w)
{
	int error = prepare_open(w);

	if (error < 0)
		error = prepare_failed(w, error);
	else
		w->next.size = WAL_SEGMENT_SIZE_MIN;
	return error < 0 ? error : segment_prepare_all(w);
}

/* ---- repair after a lack of space -------------------------------------- */

/* Overwrite the blocks from offset `at` to offset `end` with zeroes. */
static int
zeroes_write(struct wal *w, struct disk_file *f, uint64_t at, uint64_t end)
{
	uint8_t *zero = aligned_alloc(DISK_ALIGN, CUT_STEP);
	int error = 0;

	if (zero == NULL)
		return -ENOMEM;
	memset(zero, 0, CUT_STEP);
	while (error == 0 && at < end) {
		size_t n = end - at < CUT_STEP ? (size_t)(end - at) : CUT_STEP;

		error = w->disk.ops->write(w->disk.ctx, f, zero, n, at);
		at += n;
	}
	free(zero);
	return error;
}

/*
 * Rewrite all batches that were written after the last sync.  Read each batch
 * back first: its checksums show whether the kernel still has the data.  Each
 * batch fits into w->buf, because it was written from this buffer.
 */
static int
batches_rewrite(struct wal *w)
{
	const struct disk_ops *ops = w->disk.ops;
	uint64_t at = w->synced_offset, sequence = w->synced;
	struct batch_head h = {.check = w->chain};
	int error = 0;

	while (error == 0 && at < w->offset) {
		int64_t n = ops->read(w->disk.ctx, w->file, w->buf, BLOCK, at);
		uint64_t len = 0;

		if (n == BLOCK && batch_head_read(w->buf, w->nonce, &h) &&
		    h.sequence == ++sequence)
			len = batch_len(h.sectors, h.records_len);
		if (len == 0 || len > w->offset - at || len > w->buf_cap)
			return -EIO;
		n = ops->read(w->disk.ctx, w->file, w->buf, (size_t)len, at);
		if (n != (int64_t)len || batch_check(w->buf, &h) != BATCH_VALID)
			return -EIO;
		error =
		    ops->write(w->disk.ctx, w->file, w->buf, (size_t)len, at);
		at += len;
	}
	return error == 0 && h.check != w->chain ? -EIO : error;
}

int
segment_sync(struct wal *w)
{
	int error = w->disk.ops->sync(w->disk.ctx, w->file);

	/* After a failed sync, write the data again before the next sync.  The
	 * kernel may have dropped the pages, so a second sync alone would
	 * falsely succeed. */
	if (is_nospace(error))
		w->unsynced_lost = true;
	else if (error < 0)
		w->error = error;
	if (error < 0)
		return error;
	w->dirty = false;
	w->synced = w->sequence;
	w->synced_offset = w->offset;
	return 0;
}

int
segment_redo(struct wal *w)
{
	int error = 0;

	if (!w->unsynced_lost && w->torn_len == 0)
		return 0;
	if (w->unsynced_lost)
		error = batches_rewrite(w);
	/* Fill the space for the next batch with zeroes.  Otherwise, a crash
	 * during the write of this batch would look like damage. */
	if (error == 0)
		error = zeroes_write(
		    w, w->file, w->offset, w->offset + w->torn_len);
	if (error < 0 && !is_nospace(error))
		w->error = error;
	if (error == 0 && !w->opt.no_sync)
		error = segment_sync(w);
	if (error == 0) {
		w->unsynced_lost = false;
		w->torn_len = 0;
	}
	return error;
}

/* Make f the segment that the log writes to. */
static void
use_segment(struct wal *w, struct disk_file *f, uint64_t number, uint64_t nonce,
    uint64_t size, uint64_t offset)
{
	if (w->file != NULL)
		w->disk.ops->close(w->disk.ctx, w->file);
	w->file = f;
	w->number = number;
	w->nonce = nonce;
	w->size = size;
	w->offset = w->synced_offset = offset;
	w->unsynced_lost = false;
	w->torn_len = 0;
}

/*
 * Make sure that the segment has `room` bytes for batches, and append zeroes if
 * necessary.  Sync the new length before the segment is used.
 */
static int
extend_segment(
    struct wal *w, struct disk_file *f, uint64_t *size, uint64_t room)
{
	uint64_t want = (SEGMENT_HEADER_LEN + room + BLOCK - 1) / BLOCK * BLOCK;
	int error;

	if (*size >= want)
		return 0;
	do {
		error = allocate_file(w, f, want);
		if (error == -EOPNOTSUPP)
			error = w->disk.ops->truncate(w->disk.ctx, f, want);
	} while (is_nospace(error) && free_space(w));
	if (error == 0)
		error = w->disk.ops->sync(w->disk.ctx, f);
	if (error == 0)
		*size = want;
	return error;
}

/* Return true if an error in reading a file means that the file is damaged. */
static bool
is_damage(int error)
{
	return error == -EBADMSG || error == -EIO;
}

/*
 * Prepare the next segment if necessary, and open it.  -EBADMSG: the file has
 * no valid header, or was truncated.
 */
static int
open_next(struct wal *w, bool small, struct disk_file **f,
    struct segment_header *h, uint64_t *size)
{
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	int error = small && w->is_short && !w->next_ready
			? -ENOSPC
			: segment_prepare_all(w);

	if (small && is_nospace(error))
		error = prepare_small(w);
	if (error < 0)
		return error;
	segment_path(w->number + 1, path);
	error = ops->open(w->disk.ctx, path, DISK_WRITE | DISK_DIRECT, f);
	if (error < 0)
		return error;
	error = header_read(w, *f, h);
	if (error == 0)
		error = ops->size(w->disk.ctx, *f, size);
	if (error == 0 && *size < h->size)
		error = -EBADMSG;
	if (error < 0)
		ops->close(w->disk.ctx, *f);
	if (error < 0 && !is_damage(error) && !is_nospace(error))
		w->error = error;
	return error;
}

/* Return the average number of bytes per sync in the current segment. */
static uint64_t
get_sync_len(const struct wal *w)
{
	const uint64_t syncs = w->stat.syncs - w->stat_before.syncs;

	return (w->stat.bytes - w->stat_before.bytes) / (syncs > 0 ? syncs : 1);
}

int
segment_advance(struct wal *w, uint64_t room, bool small)
{
	const struct disk_ops *ops = w->disk.ops;
	struct segment_header h = {0};
	struct disk_file *f = NULL;
	uint64_t size = 0;
	int error;

	/* Repair a failed write first, because recovery would treat the
	 * unfinished write as damage once the next segment has data. */
	error = segment_redo(w);
	if (error < 0)
		return error;
	error = open_next(w, small, &f, &h, &size);
	/* The next segment has no data yet, so a new file can replace it.  A
	 * failed write or sync has set w->error, and is never repeated. */
	if ((is_damage(error) || error == -ENOENT) && w->error == 0) {
		w->next_ready = false;
		error = open_next(w, small, &f, &h, &size);
	}
	if (is_damage(error))
		w->error = error;
	if (error < 0)
		return error;
	error = extend_segment(w, f, &size, room);
	if (error < 0 && !is_nospace(error))
		w->error = error;
	/* raftwal(5): a segment is synced before the next one is used.  Any
	 * data in a segment thus proves that the previous segment is
	 * durable. */
	if (error == 0 && w->file != NULL && w->dirty && !w->opt.no_sync)
		error = segment_sync(w);
	if (error < 0) {
		ops->close(w->disk.ctx, f);
		return error;
	}
	w->ends[w->number % ENDS_MAX] = w->offset;
	w->growth += w->size - w->offset + SEGMENT_HEADER_LEN;
	use_segment(w, f, w->number + 1, h.nonce, size, SEGMENT_HEADER_LEN);
	raise_segment_size(w, size);
	w->next_ready = w->next.cannot_grow = false;
	w->sync_len = get_sync_len(w);
	w->next.allocates =
	    w->sync_len >=
	    (w->opt.prefers_latency ? WAL_LARGE_SYNC_LEN : WAL_BUSY_SYNC_LEN);
	w->stat_before = w->stat;
	w->dirty = false;
	w->stat.segments++;
	return 0;
}

/*
 * Delete the segment at index `from` and all later ones.  These segments are
 * after the end of the log and contain no data.
 */
static int
remove_unused(struct wal *w, struct scan *s, size_t from)
{
	char path[SEGMENT_PATH_LEN];
	int error = 0;

	scan_close_file(s);
	for (size_t i = from; i < s->count && error == 0; i++) {
		segment_path(s->segments[i].number, path);
		error = w->disk.ops->unlink(w->disk.ctx, path);
	}
	return error;
}

/*
 * Rewrite all data that is not known to be synced.  If the server stopped after
 * a failed sync, the kernel treats the unwritten pages as clean.  These pages
 * are still readable, but a sync skips them until they are dirty again.
 */
static int
write_again(struct wal *w, struct scan *s)
{
	uint64_t at = s->end.synced_end, end = s->end.offset;
	int error = 0;

	while (error == 0 && at < end) {
		size_t n =
		    end - at < w->buf_cap ? (size_t)(end - at) : w->buf_cap;
		uint8_t *p;

		error = scan_bytes(s, s->end.segment, at, n, &p);
		if (error < 0)
			break;
		memcpy(w->buf, p, n); /* a direct write needs aligned memory */
		error = w->disk.ops->write(w->disk.ctx, w->file, w->buf, n, at);
		at += n;
	}
	return error;
}

/*
 * Sync all segments before the last one.  Normally, the server has already
 * synced them.  They may not be durable if the server ran with no_sync, or if
 * the directory is a copy.
 */
static int
sync_earlier(struct wal *w, const struct scan *s)
{
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;
	int error = 0;

	for (size_t i = 0; i < s->end.segment && error == 0; i++) {
		segment_path(s->segments[i].number, path);
		error = ops->open(w->disk.ctx, path, DISK_WRITE, &f);
		if (error < 0)
			break;
		error = ops->sync(w->disk.ctx, f);
		ops->close(w->disk.ctx, f);
	}
	return error;
}

int
segment_resume(struct wal *w, struct scan *s)
{
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	const struct segment *g;
	struct disk_file *f;
	size_t keep = s->end.segment + 1;
	int error;

	w->number_first = s->count > 0 ? s->segments[0].number : 1;
	if (s->count == 0)
		return 0;
	if (!w->opt.no_sync && (error = sync_earlier(w, s)) < 0)
		return error;
	for (size_t i = 0; i < keep; i++)
		raise_segment_size(w, s->segments[i].size);
	g = &s->segments[s->end.segment];
	segment_path(g->number, path);
	error = ops->open(w->disk.ctx, path, DISK_WRITE | DISK_DIRECT, &f);
	if (error < 0)
		return error;
	use_segment(w, f, g->number, g->nonce, g->size, s->end.offset);
	/* Treat a truncated segment, or one without a header, as full. */
	if (g->copies == 0 || g->truncated)
		w->offset = w->size;
	/* If the server was killed, the data that it wrote last may be only in
	 * the page cache. */
	error = write_again(w, s);
	if (error == 0)
		error = ops->sync(w->disk.ctx, f);
	if (error < 0)
		return error;
	if (keep < s->count && s->segments[keep].copies > 0 &&
	    !s->segments[keep].truncated &&
	    s->segments[keep].number == g->number + 1) {
		w->next_ready = true;
		w->next.size = s->segments[keep].size;
		keep++;
	}
	return remove_unused(w, s, keep);
}

/* ---- repair of headers ------------------------------------------------- */

/*
 * Restore the header in `block` from its valid copy.  Return false if the
 * header is intact, or if it has no valid copy.
 */
static bool
header_restore(uint8_t *block, uint64_t number)
{
	uint8_t intact[SEGMENT_HEADER_LEN];
	struct segment_header h;
	unsigned copies;

	if (segment_header_read(block, &h, &copies) < 0 || h.number != number)
		return false;
	segment_header_put(intact, &h);
	if (memcmp(block, intact, sizeof(intact)) == 0)
		return false;
	memcpy(block, intact, sizeof(intact));
	return true;
}

int
segment_repair_header(struct wal *w, uint64_t number)
{
	static const size_t len = SEGMENT_HEADER_LEN;
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;
	int error = 0;

	segment_path(number, path);
	if (ops->open(w->disk.ctx, path, DISK_WRITE | DISK_DIRECT, &f) < 0)
		return 0;
	/* The valid copy is overwritten with the same bytes, so it survives a
	 * crash. */
	if (ops->read(w->disk.ctx, f, w->buf, len, 0) == (int64_t)len &&
	    header_restore(w->buf, number)) {
		error = ops->write(w->disk.ctx, f, w->buf, len, 0);
		if (error == 0)
			error = ops->sync(w->disk.ctx, f);
	}
	ops->close(w->disk.ctx, f);
	if (error < 0 && !is_nospace(error))
		w->error = error;
	return w->error;
}

/* ---- check that the log exists ----------------------------------------- */

static int
find_segment_name(void *arg, const char *name)
{
	size_t len = strlen(name);

	*(bool *)arg |= len > 4 && strcmp(name + len - 4, ".wal") == 0;
	return 0;
}

int
segment_find(struct disk *disk, struct errtext *et)
{
	bool is_there = false;
	int error =
	    disk->ops->list(disk->ctx, "wal", find_segment_name, &is_there);

	if (error < 0 && error != -ENOENT)
		return errtext(
		    et, error, "cannot list 'wal': %s", strerror(-error));
	return is_there
		   ? 0
		   : errtext(et, -EBADMSG,
			 "the log is missing: there is no segment in 'wal'");
}

/* ---- removal of a torn tail -------------------------------------------- */

/*
 * Build the path of a file in quarantine/ that holds a copy of a torn tail.
 * The file name contains the end position of the log and the counter n.
 */
static void
quarantine_path(const struct scan *s, int n, char path[QUARANTINE_PATH_LEN])
{
	(void)snprintf(path, QUARANTINE_PATH_LEN,
	    "quarantine/wal-%016" PRIx64 "-%08" PRIx64 "-%d.cut",
	    s->segments[s->end.segment].number, s->end.offset, n);
}

static int
quarantine_open(struct wal *w, const struct scan *s, struct disk_file **f)
{
	const struct disk_ops *ops = w->disk.ops;
	int error;

	error = disk_mkdir(&w->disk, "quarantine");
	if (error < 0)
		return error;
	for (int i = 0; i < QUARANTINE_NAMES_MAX; i++) {
		char path[QUARANTINE_PATH_LEN];

		quarantine_path(s, i, path);
		error =
		    ops->open(w->disk.ctx, path, DISK_WRITE | DISK_CREATE, f);
		if (error != -EEXIST)
			return error;
	}
	return -EEXIST;
}

static int
quarantine_copy(struct wal *w, struct scan *s)
{
	const struct disk_ops *ops = w->disk.ops;
	uint64_t at = 0, len = s->end.torn_len;
	struct disk_file *f;
	int error;

	error = quarantine_open(w, s, &f);
	if (error < 0)
		return error;
	while (error == 0 && at < len) {
		size_t n = len - at < CUT_STEP ? (size_t)(len - at) : CUT_STEP;
		uint8_t *p;

		error =
		    scan_bytes(s, s->end.segment, s->end.offset + at, n, &p);
		if (error == 0)
			error = ops->write(w->disk.ctx, f, p, n, at);
		at += n;
	}
	if (error == 0)
		error = ops->sync(w->disk.ctx, f);
	ops->close(w->disk.ctx, f);
	if (error == 0)
		error = ops->sync_dir(w->disk.ctx, "quarantine");
	return error;
}

/*
 * Check whether an earlier run of the server removed a torn tail at the current
 * end of the log.  If so, set *len to the number of zeroed bytes.  The caller
 * zeroes these bytes again, because the earlier sync may have failed.  In that
 * case, the page cache has the zeroes, but the disk still has the torn bytes.
 * A crash during the next write would then look like damage.
 *
 * The length comes from the copy of the torn tail in quarantine/.  That copy
 * was synced before the zeroes were written.  Once the log has grown, it ends
 * at a different offset, and that copy no longer matters.
 */
static int
cut_before(struct wal *w, const struct scan *s, uint64_t *len)
{
	const struct disk_ops *ops = w->disk.ops;
	const struct segment *g = &s->segments[s->end.segment];
	char path[QUARANTINE_PATH_LEN];
	struct disk_file *f;
	uint64_t size = 0;
	int error;

	*len = 0;
	for (int i = 0; i < QUARANTINE_NAMES_MAX; i++) {
		quarantine_path(s, i, path);
		error = ops->open(w->disk.ctx, path, DISK_READ, &f);
		if (error == -ENOENT)
			break;
		if (error < 0)
			return error;
		error = ops->size(w->disk.ctx, f, &size);
		ops->close(w->disk.ctx, f);
		if (error < 0)
			return error;
		if (size > *len)
			*len = size;
	}
	if (*len > g->size - s->end.offset)
		*len = g->size - s->end.offset;
	return 0;
}

int
segment_cut(struct wal *w, struct scan *s)
{
	const struct disk_ops *ops = w->disk.ops;
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;
	uint64_t at = s->end.offset, end = at + s->end.torn_len, before;
	int error;

	if (s->count == 0)
		return 0;
	error = cut_before(w, s, &before);
	if (error < 0)
		return error;
	if (end < at + before)
		end = at + before;
	if (end == at)
		return 0;
	if (s->end.torn_len > 0)
		error = quarantine_copy(w, s);
	/* Continue even if the disk is too full for the copy, because no data
	 * in a torn tail was ever acknowledged. */
	if (error < 0 && !is_nospace(error))
		return error;
	segment_path(s->segments[s->end.segment].number, path);
	error = ops->open(w->disk.ctx, path, DISK_WRITE | DISK_DIRECT, &f);
	if (error < 0)
		return error;
	error = zeroes_write(w, f, at, (end + BLOCK - 1) / BLOCK * BLOCK);
	if (error == 0)
		error = ops->sync(w->disk.ctx, f);
	ops->close(w->disk.ctx, f);
	return error;
}
