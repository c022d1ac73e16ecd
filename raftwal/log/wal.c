/*
 * wal.c - the write-ahead log: open and recover, write, sync, mark, close.
 */
#include "raftwal/log/wal.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/repaired_places.h"
#include "raftwal/log/wal_private.h"

#define BUF_MIN (256u * 1024)

static void
update_damage(struct wal *w)
{
	groups_find_damage(&w->groups);
	w->any_damaged = false;
	for (size_t i = 0; i < w->groups.count; i++)
		w->any_damaged |= w->groups.pub[i].damaged;
}

static int batch_write(struct wal *, struct batch_head *);

/* ---- recovery ---------------------------------------------------------- */

struct recovery {
	struct wal *wal;
	struct wal_report *report;
	wal_replay_cb replay;
	void *ctx;
	struct repaired_places repaired;
	bool has_repaired;
};

static int
found_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct recovery *rec = ctx;
	struct groups *gs = &rec->wal->groups;
	int error;

	rec->report->records++;
	if (!ok) {
		repaired_add_loss(&rec->repaired);
		return groups_lost_record(gs, r, b->head->sequence);
	}
	repaired_add_record(&rec->repaired, r);
	error = groups_record(gs, r, pos, b->head->sequence);
	/* Only wal_write() writes entries, and it refuses an impossible index.
	 * An entry with such an index therefore results from damage.  Skip the
	 * entry and continue the scan. */
	return error == -EINVAL || error == 1 ? 0 : error;
}

static int
found_lost(void *ctx, uint64_t last_sequence, bool state_lost)
{
	struct recovery *rec = ctx;

	repaired_add_loss(&rec->repaired);
	groups_lost_batches(&rec->wal->groups, last_sequence, state_lost);
	return 0;
}

static int
report_problem(void *ctx, const struct wal_problem *p)
{
	struct recovery *rec = ctx;
	struct wal_report *report = rec->report;

	if (rec->has_repaired && repaired_next(&rec->repaired)) {
		report->repaired++;
		return 0;
	}
	if (strcmp(p->problem, "torn") == 0)
		report->torn_bytes += p->len;
	else
		report->damaged++;
	if (report->text[0] == '\0')
		(void)snprintf(report->text, sizeof(report->text),
		    "%s offset %llu: %s: %s", p->file,
		    (unsigned long long)p->offset, p->problem, p->detail);
	return 0;
}

static int
found_problem(void *ctx, const struct wal_problem *p)
{
	struct recovery *rec = ctx;
	int error = repaired_add_problem(&rec->repaired, p);

	return error < 0 ? error : report_problem(ctx, p);
}

static const struct scan_visitor recover_visitor = {
    .record = found_record,
    .lost_batches = found_lost,
    .problem = found_problem,
};

static const struct scan_visitor problem_visitor = {
    .problem = report_problem,
};

/*
 * If a leader has resent some lost entries, scan again and report only the
 * problems that remain.  Without this scan, the server would report the
 * repaired problems again each time it starts.
 */
static int
report_unrepaired(struct recovery *rec, struct scan *s, struct errtext *et)
{
	struct wal_report *report = rec->report;

	rec->has_repaired = repaired_any(&rec->repaired, &rec->wal->groups);
	if (!rec->has_repaired)
		return 0;
	report->torn_bytes = report->damaged = 0;
	report->text[0] = '\0';
	return scan_run(s, &problem_visitor, rec, et);
}

static int
replay_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct recovery *rec = ctx;

	(void)b;
	if (!ok || r->kind == RECORD_DAMAGE ||
	    !groups_is_in_force(&rec->wal->groups, r, pos))
		return 0;
	return rec->replay(r, rec->ctx);
}

static const struct scan_visitor replay_visitor = {
    .record = replay_record,
};

/*
 * Create the directory wal/, and remove any partly prepared segment that an
 * earlier run left there.
 */
static int
prepare_dir(struct disk *disk)
{
	const struct disk_ops *ops = disk->ops;
	int error = disk_mkdir(disk, "wal");

	if (error < 0)
		return error;
	error = ops->unlink(disk->ctx, PREPARE_PATH);
	if (error < 0 && error != -ENOENT)
		return error;
	return ops->sync_dir(disk->ctx, "wal");
}

/* Write a damage note (RECORD_DAMAGE) for each group that has lost entries. */
static int
notes_write(struct wal *w)
{
	uint8_t *buf;
	size_t len = 0, one = record_size(8);
	struct iovec iov;
	int error = 0;

	if (w->groups.count == 0)
		return 0;
	buf = calloc(w->groups.count, one);
	if (buf == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < w->groups.count; i++) {
		struct record r;
		uint64_t known;

		if (!groups_damage_note(&w->groups, i, &r, &known))
			continue;
		put_le64(buf + len + RECORD_HEADER_LEN, known);
		record_seal(buf + len, &r);
		len += one;
	}
	if (len > 0) {
		iov.iov_base = buf;
		iov.iov_len = len;
		error = wal_write(w, &iov, 1);
		if (error == 0)
			error = wal_sync(w);
	}
	free(buf);
	return error;
}

/*
 * Start a new segment if the last segment is truncated or has no header,
 * because the server never writes to such a segment.  Write an empty batch to
 * the new segment immediately, because the next regular write may come much
 * later.  The sequence number of this batch proves that the old segment lost no
 * batches at its end.
 */
static int
prove_end(struct wal *w, const struct scan *s)
{
	const struct segment *g = &s->segments[s->end.segment];
	struct batch_head h = {.sequence = w->sequence + 1, .sectors = 1};
	int error;

	if (s->count == 0 || w->sequence == 0 ||
	    (!g->truncated && g->copies > 0))
		return 0;
	error = segment_advance(w, BLOCK, true);
	if (error == 0)
		error = batch_write(w, &h);
	return error < 0 ? error : wal_sync(w);
}

/* Repair the damaged segment headers that the scan has found. */
static int
repair_headers(struct wal *w, const struct scan *s)
{
	int error = 0;

	for (size_t i = 0; i < s->count && error == 0; i++)
		if (s->segments[i].copies == 1 || s->segments[i].changed)
			error = segment_repair_header(w, s->segments[i].number);
	return error;
}

/* Make the log writable after the scan. */
static int
make_writable(struct wal *w, struct scan *s, struct errtext *et)
{
	int error;

	if (s->end.sequence >= UINT64_MAX - 1)
		return errtext(et, -EBADMSG,
		    "the log has run out of sequence numbers for batches");
	error = segment_cut(w, s);
	if (error < 0)
		return errtext(et, error,
		    "cannot remove the unfinished write at the end of the log: "
		    "%s",
		    strerror(-error));
	w->sequence = s->end.sequence;
	w->state = s->end.state;
	w->chain = s->end.chain;
	w->last_is_mark = s->end.last_is_mark;
	error = segment_resume(w, s);
	if (error == 0) {
		w->synced = w->sequence;
		if (w->file == NULL)
			error = segment_advance(w, BLOCK, true);
		else
			error = prove_end(w, s);
	}
	if (error == 0)
		error = notes_write(w);
	if (error == 0)
		error = repair_headers(w, s);
	if (error < 0)
		return errtext(et, error,
		    "cannot prepare the log for new entries: %s",
		    strerror(-error));
	return 0;
}

/*
 * Return the distance from the first entry after opt.snapshot_index to the end
 * of the log, or 0 if there is no such entry.
 */
static uint64_t
measure_growth(struct wal *w, const struct scan *s)
{
	uint64_t from = UINT64_MAX, len = s->end.offset;

	for (size_t i = 0; i < w->groups.count; i++) {
		const struct wal_group *g = &w->groups.pub[i];
		uint64_t after = w->opt.snapshot_index, pos;

		if (g->last <= after || g->last < g->first)
			continue;
		pos = positions_get(&w->groups.log[i].places,
		    after < g->first ? 0 : after + 1 - g->first);
		if (pos < from)
			from = pos;
	}
	if (from == UINT64_MAX)
		return 0;
	for (size_t i = 0; i < s->end.segment; i++)
		if (s->segments[i].number >= pos_number(from))
			len += s->segments[i].size;
	return len > pos_offset(from) ? len - pos_offset(from) : 0;
}

static int
recover_log(struct wal *w, wal_replay_cb replay, void *ctx,
    struct wal_report *report, struct errtext *et)
{
	struct recovery rec = {
	    .wal = w, .report = report, .replay = replay, .ctx = ctx};
	struct scan s;
	int error;

	error = scan_init(&s, &w->disk, et);
	if (error < 0)
		return error;
	s.live = w->opt.read_only;
	w->groups.first_deleted = scan_first_deleted(&s);
	error = scan_run(&s, &recover_visitor, &rec, et);
	if (error == 0 && groups_need_second_scan(&w->groups)) {
		memset(report, 0, sizeof(*report));
		repaired_reset(&rec.repaired);
		error = scan_run(&s, &recover_visitor, &rec, et);
	}
	update_damage(w);
	if (error == 0)
		error = report_unrepaired(&rec, &s, et);
	if (error != 0)
		goto out;
	report->segments = s.count;
	for (size_t i = 0; i < s.count; i++)
		report->bytes += s.segments[i].size;
	if (!w->opt.read_only && !w->opt.accept_lost_state &&
	    groups_state_lost(&w->groups)) {
		error = errtext(et, -EBADMSG,
		    "terms and votes may be lost (%.120s): replace this server "
		    "with a new server that has a new ID",
		    report->text[0] != '\0' ? report->text
					    : "no segment has their record");
		goto out;
	}
	w->stat.segments = s.count;
	w->stat.records = report->records;
	w->stat.batches = s.end.batches;
	w->growth = measure_growth(w, &s);
	if (!w->opt.read_only) {
		error = make_writable(w, &s, et);
		if (error < 0)
			goto out;
	}
	if (replay != NULL) {
		struct scan again;

		/* Start a new scan, because make_writable() may have changed
		 * the files. */
		error = scan_init(&again, &w->disk, et);
		if (error < 0)
			goto out;
		error = scan_run(&again, &replay_visitor, &rec, et);
		scan_release(&again);
	}
out:
	repaired_release(&rec.repaired);
	scan_release(&s);
	return error;
}

static int
options_check(
    const struct wal_options *in, struct wal_options *out, struct errtext *et)
{
	*out = *in;
	if (out->segment_size == 0)
		out->segment_size = WAL_SEGMENT_SIZE_DEFAULT;
	if (out->segment_size < WAL_SEGMENT_SIZE_MIN ||
	    out->segment_size > WAL_SEGMENT_SIZE_MAX)
		return errtext(et, -EINVAL,
		    "invalid segment size of %u bytes: it must be from %u to "
		    "%u bytes",
		    out->segment_size, WAL_SEGMENT_SIZE_MIN,
		    WAL_SEGMENT_SIZE_MAX);
	out->segment_size -= out->segment_size % BLOCK;
	if (out->first_size == 0)
		out->first_size = WAL_SEGMENT_SIZE_FIRST;
	assert(out->first_size >= WAL_SEGMENT_SIZE_MIN);
	assert(out->first_size % BLOCK == 0);
	if (out->first_size > out->segment_size)
		out->first_size = out->segment_size;
	return 0;
}

int
wal_open(struct disk *disk, const struct wal_options *opt, wal_replay_cb replay,
    void *ctx, struct wal **out, struct wal_report *report, struct errtext *et)
{
	struct wal_report unused;
	struct wal *w;
	int error;

	if (report == NULL)
		report = &unused;
	memset(report, 0, sizeof(*report));
	w = calloc(1, sizeof(*w));
	if (w == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	w->disk = *disk;
	error = options_check(opt, &w->opt, et);
	if (error == 0 && opt->must_exist)
		error = segment_find(disk, et);
	if (error < 0)
		goto fail;
	w->segment_size = w->opt.first_size;
	if (!opt->read_only) {
		error = prepare_dir(disk);
		if (error < 0) {
			errtext(et, error, "cannot create 'wal': %s",
			    strerror(-error));
			goto fail;
		}
		w->buf_cap = BUF_MIN;
		w->buf = aligned_alloc(DISK_ALIGN, w->buf_cap);
		if (w->buf == NULL) {
			error = errtext(et, -ENOMEM, "out of memory");
			goto fail;
		}
	}
	error = recover_log(w, replay, ctx, report, et);
	if (error != 0)
		goto fail;
	*out = w;
	return 0;
fail:
	w->error = -EBADMSG; /* keep wal_close() from writing a mark */
	wal_close(w);
	return error;
}

void
wal_close(struct wal *w)
{
	const struct disk_ops *ops;

	if (w == NULL)
		return;
	ops = w->disk.ops;
	if (w->file != NULL && w->error == 0 && !w->opt.no_sync &&
	    wal_mark(w) == 0 && w->last_is_mark)
		(void)ops->sync(w->disk.ctx, w->file);
	if (w->file != NULL)
		ops->close(w->disk.ctx, w->file);
	if (w->next.file != NULL)
		ops->close(w->disk.ctx, w->next.file);
	readers_close(w);
	groups_release(&w->groups);
	free(w->buf);
	free(w->window);
	free(w);
}

size_t
wal_groups(const struct wal *w, const struct wal_group **out)
{
	*out = w->groups.pub;
	return w->groups.count;
}

const struct wal_group *
wal_find_group(const struct wal *w, uint32_t group)
{
	for (size_t i = 0; i < w->groups.count; i++)
		if (w->groups.pub[i].group == group)
			return &w->groups.pub[i];
	return NULL;
}

/* ---- writing ----------------------------------------------------------- */

static int
buf_reserve(struct wal *w, size_t len)
{
	size_t cap = w->buf_cap;
	uint8_t *more;

	if (len <= cap)
		return 0;
	while (cap < len)
		cap *= 2;
	more = aligned_alloc(DISK_ALIGN, cap);
	if (more == NULL)
		return -ENOMEM;
	free(w->buf);
	w->buf = more;
	w->buf_cap = cap;
	return 0;
}

static bool
kind_may_be_written(uint32_t kind)
{
	return record_is_entry((enum record_kind)kind) ||
	       (kind >= RECORD_STATE && kind <= RECORD_RESET);
}

/*
 * Read the fields of a record.  Do not verify the checksum, because the caller
 * of wal_write() has computed it.  Return the size of the record, or 0 if the
 * record is invalid.
 */
static size_t
record_peek(const uint8_t *p, size_t avail, struct record *r)
{
	size_t size;

	if (avail < RECORD_HEADER_LEN)
		return 0;
	r->len = get_le32(p + 4);
	if (r->len > RECORD_PAYLOAD_MAX)
		return 0;
	size = record_size(r->len);
	if (size > avail || !kind_may_be_written(get_le32(p + 12)))
		return 0;
	r->group = get_le32(p + 8);
	r->kind = (enum record_kind)get_le32(p + 12);
	r->index = get_le64(p + 16);
	r->term = get_le64(p + 24);
	r->payload = p + RECORD_HEADER_LEN;
	return size;
}

/*
 * Count the records of a batch, and check that each one can be appended to the
 * log.
 */
static int
check_batch(struct wal *w, const struct iovec *iov, int iovcnt,
    struct batch_head *h, bool *entries)
{
	uint64_t len = 0;

	/* Give each batch its own admission number.  The sequence number is not
	 * unique: if a batch fails, for example for lack of space, the next
	 * batch gets the same sequence number. */
	w->admission++;
	for (int i = 0; i < iovcnt; i++) {
		const uint8_t *p = iov[i].iov_base;
		size_t left = iov[i].iov_len;

		len += left;
		if (len > WAL_BATCH_LEN_MAX)
			return -EMSGSIZE;
		while (left > 0) {
			struct record r;
			size_t size = record_peek(p, left, &r);
			int error;

			if (size == 0)
				return -EINVAL;
			error = groups_admit(&w->groups, &r, w->admission);
			if (error < 0)
				return error;
			*entries |= record_is_entry(r.kind);
			h->count++;
			p += size;
			left -= size;
		}
	}
	h->records_len = (uint32_t)len;
	h->sectors = batch_head_sectors(h->count, h->records_len);
	return 0;
}

/* Update the groups after a batch was written. */
static void
update_groups(struct wal *w, const uint8_t *records, const struct batch_head *h,
    uint64_t offset)
{
	uint32_t at = 0;
	bool noted = false;

	while (at < h->records_len) {
		struct record r;
		size_t size =
		    record_peek(records + at, h->records_len - at, &r);
		int error;

		assert(size > 0);
		error = groups_record(&w->groups, &r,
		    pos_make(w->number, offset + at), h->sequence);
		assert(error == 0); /* check_batch() has checked this */
		if (r.kind == RECORD_STATE)
			w->state = h->sequence;
		noted |= r.kind == RECORD_DAMAGE;
		at += (uint32_t)size;
	}
	/* A group's `damaged` flag can change in two ways: new entries can
	 * repair the group, and a damage note marks it as damaged. */
	if (w->any_damaged || noted)
		update_damage(w);
}

/* Write the batch whose records are in w->buf. */
static int
batch_write(struct wal *w, struct batch_head *h)
{
	uint64_t len = batch_len(h->sectors, h->records_len);
	int error;

	h->nonce = w->nonce;
	h->synced = w->synced;
	h->state = w->state;
	h->chain = w->chain;
	batch_seal(w->buf, h);
	error = w->disk.ops->write(
	    w->disk.ctx, w->file, w->buf, (size_t)len, w->offset);
	if (is_nospace(error) && len > w->torn_len)
		w->torn_len = len;
	if (error < 0 && !is_nospace(error))
		w->error = error;
	if (error < 0)
		return error;
	w->dirty = true;
	w->sequence = h->sequence;
	w->chain = h->check;
	w->last_is_mark = h->count == 0;
	w->stat.batches++;
	w->stat.records += h->count;
	update_groups(w, w->buf + (size_t)h->sectors * SECTOR, h,
	    w->offset + (uint64_t)h->sectors * SECTOR);
	w->offset += len;
	w->stat.bytes += len;
	w->growth += len;
	return 0;
}

/*
 * Return the size of the reserved space at the end of a segment.  Entries must
 * not use this space.
 */
static uint64_t
reserved_len(const struct wal *w)
{
	uint64_t quarter = w->size / 4;

	return quarter < WAL_RESERVE_MAX ? quarter : WAL_RESERVE_MAX;
}

/*
 * An idle log can have lacked the space for its next segment long ago.  Try
 * again before a write reports that.
 */
static int
confirm_shortage(struct wal *w)
{
	int error;

	if (!w->is_short || !w->is_unconfirmed)
		return 0;
	w->is_short = false;
	error = segment_prepare_all(w);
	return is_nospace(error) ? 0 : error;
}

/*
 * Find space for a batch.  Before writing entries to the second half of a
 * segment, prepare the next segment.  The caller thus detects a full disk
 * early, while there is still space for requests in progress.  Entries cannot
 * use the reserved end of the segment until the next segment is ready.
 */
static int
find_room(struct wal *w, uint64_t len, bool entries)
{
	uint64_t rest = w->size - w->offset;
	uint64_t left = rest < len ? 0 : rest - len;
	int error = confirm_shortage(w);

	if (error == 0 && entries && !w->next_ready && left < w->size / 2) {
		error = w->is_short ? -ENOSPC : segment_prepare_all(w);
		if (is_nospace(error) && rest >= len && left >= reserved_len(w))
			error = 0;
	}
	if (error == 0 && rest < len)
		error = segment_advance(w, len, !entries);
	w->is_unconfirmed = false;
	return error;
}

int
wal_write(struct wal *w, const struct iovec *iov, int iovcnt)
{
	struct batch_head h = {.sequence = w->sequence + 1};
	bool entries = false;
	uint64_t len;
	uint8_t *dst;
	int error;

	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	if (w->is_full)
		return -ENOSPC;
	error = check_batch(w, iov, iovcnt, &h, &entries);
	if (error < 0)
		return error;
	if (h.count == 0)
		return 0;
	len = batch_len(h.sectors, h.records_len);
	error = buf_reserve(w, (size_t)len);
	if (error < 0)
		return error;
	error = find_room(w, len, entries);
	if (error == 0)
		error = segment_redo(w);
	dst = w->buf + (size_t)h.sectors * SECTOR;
	for (int i = 0; i < iovcnt && error == 0; i++) {
		memcpy(dst, iov[i].iov_base, iov[i].iov_len);
		dst += iov[i].iov_len;
	}
	if (error == 0)
		error = batch_write(w, &h);
	if (is_nospace(error)) {
		w->is_full = true;
		w->refused_len = len;
	}
	return error;
}

int
wal_write_ahead(struct wal *w, const struct iovec *iov, int iovcnt)
{
	uint64_t refused_len = w->refused_len;
	bool is_full = w->is_full;
	int error;

	w->is_full = false;
	error = wal_write(w, iov, iovcnt);
	w->is_full = is_full;
	w->refused_len = refused_len;
	return error;
}

int
wal_sync(struct wal *w)
{
	int error;

	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	/* Sync the first records of a new log even if no_sync is set: without
	 * them, the server could not start again. */
	if (!w->dirty || (w->opt.no_sync && w->synced > 0))
		return 0;
	error = w->unsynced_lost ? segment_redo(w) : segment_sync(w);
	if (error == 0)
		w->stat.syncs++;
	/* Refuse later batches until wal_retry() has rewritten and synced the
	 * earlier batches. */
	w->is_full |= is_nospace(error);
	return error;
}

int
wal_mark(struct wal *w)
{
	struct batch_head h = {.sequence = w->sequence + 1, .sectors = 1};

	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	/* Write no mark if there is nothing to confirm, or if the last batch is
	 * not synced.  A full segment needs no mark, because the first batch of
	 * the next segment confirms the last batch of the full segment. */
	if (w->last_is_mark || w->sequence == 0 || w->synced != w->sequence ||
	    w->size - w->offset < BLOCK || w->torn_len > 0)
		return 0;
	return batch_write(w, &h);
}

int
wal_prepare(struct wal *w)
{
	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	return w->is_short && !w->next_ready ? -ENOSPC : segment_prepare(w);
}

bool
wal_is_short(const struct wal *w)
{
	return w->is_short || w->is_full;
}

uint64_t
wal_room(const struct wal *w)
{
	uint64_t rest = w->size - w->offset, kept = reserved_len(w);

	return w->next_ready ? rest : rest > kept ? rest - kept : 0;
}

int
wal_retry(struct wal *w)
{
	int error;

	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	error = segment_redo(w);
	if (error == 0)
		error = segment_prepare_all(w);
	/* A batch larger than a segment needs an enlarged segment.  Create that
	 * segment now, to find out whether there is enough space. */
	if (error == 0 && w->is_full &&
	    w->refused_len + SEGMENT_HEADER_LEN > w->next.size &&
	    w->refused_len > w->size - w->offset) {
		error = segment_advance(w, w->refused_len, false);
		if (error == 0)
			error = segment_prepare_all(w);
	}
	if (error == 0)
		w->is_short = w->is_full = false;
	return error;
}

int
wal_error(const struct wal *w)
{
	return w->error;
}

/* Return the number of the first segment that any group needs. */
static uint64_t
first_needed(const struct wal *w)
{
	uint64_t keep = w->number;

	for (size_t i = 0; i < w->groups.count; i++) {
		const struct wal_group *g = &w->groups.pub[i];
		struct group_log *l = &w->groups.log[i];
		uint64_t pos[] = {l->start_pos, l->state_pos,
		    g->last >= g->first ? positions_get(&l->places, 0)
					: l->start_pos};

		/* A damaged group, or a group without a RECORD_START, needs all
		 * segments. */
		if (!l->started || g->damaged)
			return w->number_first;
		for (size_t k = 0; k < sizeof(pos) / sizeof(pos[0]); k++)
			if (pos_number(pos[k]) < keep)
				keep = pos_number(pos[k]);
	}
	return w->groups.count == 0 ? w->number_first : keep;
}

uint64_t
wal_unneeded(const struct wal *w)
{
	uint64_t keep = first_needed(w);

	/* For a group without hard state, first_needed() returns 0. */
	return keep > w->number_first ? keep - w->number_first : 0;
}

/* Return the end of the batches in the oldest segment, or 0 if unknown. */
static uint64_t
get_first_end(const struct wal *w)
{
	return w->number - w->number_first <= ENDS_MAX
		   ? w->ends[w->number_first % ENDS_MAX]
		   : 0;
}

int
wal_compact(struct wal *w, uint64_t *dropped)
{
	const struct disk_ops *ops = w->disk.ops;
	const struct wal_keeper *k = w->opt.keeper;
	char path[SEGMENT_PATH_LEN];
	uint64_t keep;
	int error;

	*dropped = 0;
	/* Before a segment is deleted, sync the records that make it
	 * unnecessary. */
	error = wal_sync(w);
	if (error < 0)
		return error;
	keep = first_needed(w);
	if (w->number_first < keep)
		readers_close(w);
	/* Delete only the oldest segment, so that a crash leaves no gap. */
	if (w->number_first < keep) {
		segment_path(w->number_first, path);
		error = k != NULL ? k->take(k->ctx, path, get_first_end(w))
				  : -ENOENT;
		/* The check of the archive finds the gap that a lost segment
		 * leaves, and rebuilds the segment. */
		if (error < 0 && k != NULL && k->keeps_all &&
		    !disk_is_missing(&w->disk, path))
			return error;
		if (error < 0)
			error = ops->unlink(w->disk.ctx, path);
		if (error == 0 || error == -ENOENT)
			error = ops->sync_dir(w->disk.ctx, "wal");
		if (error < 0)
			return error;
		w->number_first++;
		w->stat.segments--;
		(*dropped)++;
		groups_tighten(&w->groups);
	}
	return 0;
}

uint64_t
wal_first_segment(const struct wal *w)
{
	return w->number_first;
}

uint64_t
wal_last_segment(const struct wal *w)
{
	return w->number;
}

int
wal_roll(struct wal *w)
{
	int error = 0;

	if (w->error < 0)
		return w->error;
	if (w->opt.read_only)
		return -EROFS;
	if (w->is_full)
		return -ENOSPC;
	if (w->offset != SEGMENT_HEADER_LEN)
		error = segment_advance(w, BLOCK, false);
	for (uint64_t n = w->number_first;
	     n <= w->number + w->next_ready && error == 0; n++)
		error = segment_repair_header(w, n);
	return error;
}

/* Count up to the first missing segment.  The names come in ascending order. */
static int
skip_existing_cb(void *expected, const char *name)
{
	uint64_t number;

	if (segment_name_parse(name, &number) &&
	    number == *(uint64_t *)expected)
		++*(uint64_t *)expected;
	return 0;
}

uint64_t
wal_find_deleted(const struct wal *w)
{
	uint64_t expected = w->number_first;
	const int error =
	    w->disk.ops->list(w->disk.ctx, "wal", skip_existing_cb, &expected);

	if (error < 0 && error != -ENOENT)
		return 0;
	return expected <= w->number ? expected : 0;
}

uint64_t
wal_growth(const struct wal *w)
{
	return w->growth;
}

uint64_t
wal_segment_size(const struct wal *w)
{
	return w->segment_size;
}

void
wal_stat(const struct wal *w, struct wal_stat *out)
{
	*out = w->stat;
}
