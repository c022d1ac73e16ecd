/*
 * job.c - run the jobs of the host on the log.
 */
#include "raftd/host/log/job.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftwal/directory/identity.h"

/* Maximum number of pieces in one batch, enough for all queued jobs. */
#define PIECES_MAX (JOB_JOBS_MAX * JOB_PIECES_MAX)
#define BATCH_BYTES_MAX JOB_WRITE_MAX /* limits the log's batch buffer */

/*
 * Return the largest `end` such that jobs[first..end) are writes that fit into
 * one batch.
 */
static size_t
batch_end(struct job **jobs, size_t first, size_t n)
{
	size_t bytes = 0, pieces = 0, i;

	for (i = first; i < n && jobs[i]->kind == JOB_WRITE; i++) {
		bytes += jobs[i]->bytes;
		pieces += (size_t)jobs[i]->iovcnt;
		if (i > first &&
		    (bytes > BATCH_BYTES_MAX || pieces > PIECES_MAX))
			break;
	}
	return i;
}

static void
release_index(void *index)
{
	entry_index_free(index);
}

/* Index a batch that job `j` begins, and that is now in the log. */
static void
index_batch(
    const struct wal *wal, struct job *j, const struct iovec *iov, int count)
{
	assert(j->into == NULL);
	j->into = index_writer_add(j->index_writer, wal, iov, count);
	j->release = release_index;
}

static int
batch_write(struct wal *wal, struct job **jobs, size_t first, size_t end)
{
	struct iovec iov[PIECES_MAX];
	int count = 0, error;

	for (size_t i = first; i < end; i++) {
		assert(jobs[i]->iovcnt >= 0);
		assert(jobs[i]->iovcnt <= JOB_PIECES_MAX);
		/* An earlier attempt wrote these records; only its sync failed
		 * for lack of space. */
		if (jobs[i]->written)
			continue;
		for (int k = 0; k < jobs[i]->iovcnt; k++)
			iov[count++] = jobs[i]->iov[k];
	}
	if (count == 0)
		return 0;
	error = wal_write(wal, iov, count);
	if (error == 0 && jobs[first]->index_writer != NULL)
		index_batch(wal, jobs[first], iov, count);
	return error;
}

static int
read_entries(struct wal *wal, const struct job *j, struct blob *b, size_t *len,
    uint64_t *last)
{
	return j->stream_log != NULL
		   ? stream_log_read(j->stream_log, j->from, j->to, j->term,
			 b->data, b->cap, len, last)
		   : wal_read(wal, j->group, j->from, j->to, b->data, b->cap,
			 len, last);
}

static void
job_read(struct wal *wal, struct job *job)
{
	struct blob *wide;
	size_t len = 0;
	uint64_t last = 0;

	job->out->len = 0;
	job->error = read_entries(wal, job, job->out, &len, &last);
	/* A single entry may be longer than the buffer.  An entry that an older
	 * release wrote may even exceed the current size limit. */
	if (job->error == -EMSGSIZE && len > job->out->cap) {
		wide = blob_widen(job->out, len);
		if (wide != NULL) {
			job->out = wide;
			job->error = read_entries(wal, job, wide, &len, &last);
		}
	}
	job->out->len = job->error == 0 ? len : 0;
	job->last = job->error == 0 ? last : 0;
}

static int
read_key(struct job *j, struct index_result *result)
{
	const struct index_query q = {
	    .key = j->key, .term = j->term, .from = j->from, .to = j->to};

	*result =
	    (struct index_result){.buf = j->out->data, .cap = j->out->cap};
	return index_reader_read(j->index_reader, &q, result);
}

static void
job_read_key(struct job *j)
{
	struct index_result result;
	struct blob *wide;

	j->error = read_key(j, &result);
	if (j->error == -EMSGSIZE && result.len <= j->len_max) {
		wide = blob_widen(j->out, result.len);
		if (wide != NULL)
			j->out = wide;
		j->error = wide != NULL ? read_key(j, &result) : -ENOMEM;
	}
	j->out->len = j->error == 0 ? result.len : 0;
	j->last = result.last;
}

/* ---- snapshots --------------------------------------------------------- */

static int
snap_read_piece(struct job *j)
{
	const struct disk_ops *ops = j->disk->ops;
	struct disk_file *f;
	int64_t n;
	int error = ops->open(j->disk->ctx, j->path, DISK_READ, &f);

	if (error < 0)
		return error;
	n = ops->read(j->disk->ctx, f, j->out->data, j->out->cap, j->from);
	ops->close(j->disk->ctx, f);
	j->out->len = n > 0 ? (size_t)n : 0;
	return n < 0 ? (int)n : 0;
}

/* Return the length of a file, or 0 after an error. */
static uint64_t
get_file_len(struct disk *d, const char *path)
{
	struct disk_file *f;
	uint64_t size = 0;

	if (d->ops->open(d->ctx, path, DISK_READ, &f) < 0)
		return 0;
	if (d->ops->size(d->ctx, f, &size) < 0)
		size = 0;
	d->ops->close(d->ctx, f);
	return size;
}

static int
snap_prepare(struct job *j)
{
	struct disk *d = j->disk;
	uint8_t other[SNAP_ID_LEN];
	const int error = d->ops->mkdir(d->ctx, "snap");

	if (error < 0 && error != -EEXIST)
		return error;
	j->to = j->from != 0 && snap_find_part(d, j->group, other) &&
		memcmp(other, j->sum.id, SNAP_ID_LEN) != 0;
	if (j->to != 0)
		memcpy(j->sum.id, other, SNAP_ID_LEN);
	snap_part_path(j->group, j->sum.id, j->path);
	if (j->to == 0)
		(void)snap_tidy_parts(d, j->path);
	j->last = get_file_len(d, j->path);
	return 0;
}

static int
snap_write_piece(struct job *j)
{
	const struct disk_ops *ops = j->disk->ops;
	struct disk_file *f;
	int error = ops->open(j->disk->ctx, j->path, DISK_WRITE, &f);

	if (error == -ENOENT)
		error = ops->open(
		    j->disk->ctx, j->path, DISK_WRITE | DISK_CREATE, &f);
	if (error < 0)
		return error;
	error = disk_write_part(
	    j->disk, f, j->iov[0].iov_base, j->iov[0].iov_len, j->from);
	ops->close(j->disk->ctx, f);
	return error;
}

static bool
is_same_state(const struct snap_meta *a, const struct snap_meta *b)
{
	return a->group == b->group && a->index == b->index &&
	       a->term == b->term &&
	       memcmp(a->cluster, b->cluster, sizeof(a->cluster)) == 0;
}

/*
 * Check that a received file is intact and is the expected snapshot.  Then load
 * its state, and give the file its final name, so that the server finds it
 * after a restart.
 */
static int
snap_finish(struct job *j)
{
	struct snap_meta want = j->meta;
	struct snap_sum sum;
	int error =
	    snap_load(j->disk, j->path, NULL, NULL, &j->meta, &sum, NULL);

	if (error == 0 && (memcmp(sum.id, j->sum.id, SNAP_ID_LEN) != 0 ||
			      !is_same_state(&j->meta, &want)))
		error = -EBADMSG;
	if (error == 0)
		error = snap_load_once(
		    j->disk, j->path, j->use, j->into, NULL, NULL);
	if (error == 0) {
		j->sum = sum;
		error = snap_adopt(j->disk, j->path, &j->meta);
	}
	return error;
}

static int
snap_retire(struct job *j)
{
	struct disk *d = j->disk;
	char tmp[SNAP_PATH_LEN];
	const int n = snprintf(tmp, sizeof(tmp), "%s.tmp", j->path);

	j->last = n > 0 && (size_t)n < sizeof(tmp) &&
		  d->ops->rename(d->ctx, j->path, tmp) == 0;
	if (j->last == 0)
		return d->ops->unlink(d->ctx, j->path);
	memcpy(j->path, tmp, (size_t)n + 1);
	return 0;
}

static void
snap_find_lost(struct job *j)
{
	for (size_t at = 0; at < j->out->len; at += SNAP_PATH_LEN)
		if (!disk_is_missing(j->disk, (char *)j->out->data + at))
			j->out->data[at] = '\0';
}

/*
 * Drop segments that the log no longer needs.  Set j->last to a nonzero value
 * if there is more to do.
 */
static void
job_compact(struct wal *wal, struct job *j)
{
	uint64_t dropped = 0;
	int more;

	j->error = wal_compact(wal, &dropped);
	j->last = dropped;
	j->from = wal_first_segment(wal);
	j->to = wal_unneeded(wal);
	if (j->error < 0 || dropped > 0 || j->archive == NULL)
		return;
	more = archive_trim(j->archive);
	j->last = more > 0;
	j->error = more < 0 ? more : 0;
}

/*
 * Write the records that set the log's new first index, bypassing the writes
 * that are waiting for space (see cut_when_full.c).  Then delete old segments
 * until there is space.
 */
static int
retry_after_cut(struct wal *wal, const struct job *j)
{
	uint64_t dropped = 1;
	int error = wal_write_ahead(wal, j->iov, j->iovcnt), room = -ENOSPC;

	if (error == 0)
		error = wal_sync(wal);
	while (error == 0 && dropped > 0 && job_is_nospace(room)) {
		error = wal_compact(wal, &dropped);
		if (error == 0 && dropped > 0)
			room = wal_retry(wal);
	}
	return error < 0 ? error : room;
}

/*
 * Check for disk space.  Return 0 if there is space, and -ENOSPC if the caller
 * should check again later.  If the log has failed permanently, return its
 * error.
 */
static int
job_retry(struct wal *wal, const struct job *j)
{
	int error = wal_retry(wal);

	if (job_is_nospace(error) && j->iovcnt > 0)
		error = retry_after_cut(wal, j);
	if (wal_error(wal) < 0)
		return wal_error(wal);
	return error < 0 ? -ENOSPC : 0;
}

static void
job_archive(struct job *j)
{
	struct archive *a = j->archive;
	uint64_t leave = a->bytes > j->from ? a->bytes - j->from : 0;
	int more;

	j->error = 0;
	j->last = 0;
	if (j->path[0] != '\0') {
		more = archive_take_step(a, j->path);
		j->error = more < 0 ? more : 0;
		j->last = more > 0;
		return;
	}
	while (a->bytes > leave && archive_yield(a))
		j->last = 1;
}

static void
job_drop_archived(struct job *j)
{
	const int more = stream_log_drop(j->stream_log, j->to);
	uint64_t first, later;

	j->last = more > 0;
	j->error = more < 0 ? more : 0;
	if (j->from != 0 &&
	    (stream_log_segment(j->stream_log, j->to + 1, &first) < 0 ||
		stream_log_known_segment(j->stream_log, j->from, &later) < 0 ||
		later <= first))
		j->from = 0;
}

static void
job_sweep(struct job *j)
{
	int result =
	    j->stream_log != NULL ? stream_log_drop(j->stream_log, j->to) : 0;

	j->last = result > 0;
	if (result >= 0 && j->request != 0)
		result = snap_tidy_parts(j->disk, NULL);
	if (result >= 0)
		result = snap_find_before(j->disk, j->group, j->from, j->path);
	j->from = result > 0;
	j->error = result < 0 ? result : 0;
}

static void
job_find_deleted(struct wal *wal, struct job *j)
{
	j->from = wal_find_deleted(wal);
	j->to = disk_is_missing(j->disk, IDENTITY_PATH);
	j->last = j->path[0] != '\0' && disk_is_missing(j->disk, j->path);
}

static void
run_other_job(struct wal *wal, struct job *j, int error)
{
	/* A write that failed for lack of space does not prevent jobs of other
	 * kinds from running. */
	if (job_is_nospace(error))
		error = 0;
	switch (j->kind) {
	case JOB_READ:
		job_read(wal, j);
		return;
	case JOB_READ_KEY:
		job_read_key(j);
		return;
	case JOB_STORE_INDEX:
		j->error = index_reader_store(j->index_reader, j->into);
		j->into = NULL;
		return;
	case JOB_COMPACT:
		j->error = error;
		j->from = wal_first_segment(wal);
		if (error == 0)
			job_compact(wal, j);
		return;
	case JOB_ROLL:
		j->error = error < 0 ? error : wal_roll(wal);
		j->last = wal_last_segment(wal);
		if (j->error == 0 && j->to != 0 && j->archive != NULL)
			archive_keep_empty(j->archive, j->last, j->to);
		return;
	case JOB_FIND_DELETED:
		job_find_deleted(wal, j);
		return;
	case JOB_FIND_MISSING:
		j->error = stream_log_find_missing(
		    j->stream_log, &j->from, &j->to, &j->last);
		return;
	case JOB_RETRY:
		j->error = error < 0 ? error : job_retry(wal, j);
		return;
	case JOB_SNAP_READ:
		j->error = snap_read_piece(j);
		return;
	case JOB_SNAP_WRITE:
		j->error = snap_write_piece(j);
		return;
	case JOB_SNAP_FINISH:
		j->error = snap_finish(j);
		return;
	case JOB_SNAP_DROP:
		j->error =
		    disk_shorten(j->disk, j->path, JOB_DROP_MAX, &j->last);
		return;
	case JOB_SNAP_PREPARE:
		j->error = snap_prepare(j);
		return;
	case JOB_SNAP_DISCARD:
		j->error = j->disk->ops->unlink(j->disk->ctx, j->path);
		return;
	case JOB_SNAP_RETIRE:
		j->error = snap_retire(j);
		return;
	case JOB_SNAP_QUARANTINE:
		j->error = snap_quarantine(j->disk, j->path);
		return;
	case JOB_SNAP_FIND_LOST:
		snap_find_lost(j);
		return;
	case JOB_PROBE:
		/* This call needs no space.  It waits for a frozen file system
		 * even though the file does not exist. */
		(void)j->disk->ops->unlink(j->disk->ctx, ".raftd-probe");
		return;
	case JOB_SAVE_FILE:
		j->error =
		    disk_replace(j->disk, j->path, j->out->data, j->out->len);
		return;
	case JOB_FIND_NEXT_SEGMENT:
		j->error =
		    stream_log_find_next(j->stream_log, j->from, &j->last);
		return;
	case JOB_SWEEP:
		job_sweep(j);
		return;
	case JOB_ARCHIVE:
		job_archive(j);
		return;
	case JOB_DROP_ARCHIVED:
		job_drop_archived(j);
		return;
	case JOB_RELEASE:
		j->release(j->into);
		j->into = NULL;
		return;
	case JOB_WRITE:
		break;
	}
}

void
job_run(struct wal *wal, struct job **jobs, size_t n)
{
	size_t first_write = n, refused = n;
	int error = 0;

	for (size_t i = 0; i < n;) {
		size_t end;

		if (jobs[i]->kind != JOB_WRITE) {
			run_other_job(wal, jobs[i++], error);
			continue;
		}
		if (first_write == n)
			first_write = i;
		end = batch_end(jobs, i, n);
		if (error == 0)
			error = batch_write(wal, jobs, i, end);
		if (job_is_nospace(error) && refused == n)
			refused = i;
		for (; i < end; i++) {
			jobs[i]->error = error;
			jobs[i]->written |= error == 0;
		}
	}
	if (first_write == n)
		return;
	if (first_write < refused) {
		int sync_error =
		    error == 0 || job_is_nospace(error) ? wal_sync(wal) : error;

		/* Report the error for all writes, because even the batches
		 * that this call wrote before the error are not durable. */
		if (sync_error < 0)
			for (size_t i = first_write; i < n; i++)
				if (jobs[i]->kind == JOB_WRITE)
					jobs[i]->error = sync_error;
	}
	for (size_t i = first_write; i < n; i++) {
		jobs[i]->is_short = wal_is_short(wal);
		jobs[i]->room = wal_room(wal);
	}
}
