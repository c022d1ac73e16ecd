/*
 * restore_stream.c - raftsnap restore: write the replicas of a stream group.
 *
 * Each replica gets the files of a server that has applied the whole log, see
 * raftd/host/records/retain_log.h: the archive, a snapshot at each end of the
 * log, and some snapshots between them.  Retention needs these as future bases.
 */
#include "raftsnap/restore/restore_stream.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "raftctl/lib/base/clock.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/restore/create_directories.h"
#include "raftsnap/state/stream_backup.h"
#include "raftwal/file/bytes.h"
#include "raftwal/log/wal.h"
#include "raftwal/snapshot/archive.h"

#define BATCH_LEN (256u * 1024) /* a reader may have to read a whole batch */
/* Archive the log this often, because wal/ needs memory for each entry. */
#define ARCHIVE_LEN (16u << 20)
#define INTERVALS 8 /* between snapshots; raftd keeps up to 12 snapshots */

struct replica_log {
	struct archive archive;
	struct wal_keeper keeper;
	struct wal *wal;
};

struct stream_restore {
	struct stream_backup *backup;
	struct new_replica replica[TOOL_MEMBERS_MAX];
	struct replica_log log[TOOL_MEMBERS_MAX];
	unsigned count;
	bool starts_later; /* the first leader knows the time of the restore */
	struct errtext et;
};

/* A step for replica i.  It returns 0 or -errno. */
typedef int replica_step(struct stream_restore *, unsigned i);

/* ---- one replica --------------------------------------------------------- */

static int
write_batch(struct wal *wal, uint8_t *data, size_t len)
{
	return wal_write(wal, &(struct iovec){data, len}, 1);
}

static void
put_number(struct mp_buf *b, struct record r, uint64_t number)
{
	uint8_t payload[8];

	put_le64(payload, number);
	r.payload = payload;
	r.len = sizeof(payload);
	record_put(b, &r);
}

/* Make wal/ begin after the current state, which is committed. */
static int
write_start(struct wal *wal, const struct snap_meta *m, enum record_kind kind)
{
	struct record r = {.group = m->group, .kind = kind, .term = m->term};
	struct mp_buf start, b;
	uint8_t indexes[16];
	int error;

	mp_buf_init(&start);
	mp_buf_init(&b);
	put_le64(indexes, m->index);
	put_le64(indexes + 8, m->config_index);
	mp_put_raw(&start, indexes, sizeof(indexes));
	mp_put_raw(&start, m->config, m->config_len);
	r.payload = start.data;
	r.len = (uint32_t)start.len;
	record_put(&b, &r);
	r.kind = RECORD_STATE;
	put_number(&b, r, 0);
	r = (struct record){.group = m->group, .kind = RECORD_COMMIT};
	put_number(&b, r, m->index);
	error = start.failed || b.failed ? -ENOMEM
					 : write_batch(wal, b.data, b.len);
	mp_buf_release(&start);
	mp_buf_release(&b);
	return error < 0 ? error : wal_sync(wal);
}

static int
open_log(struct stream_restore *s, unsigned i)
{
	struct replica_log *log = &s->log[i];
	struct disk *disk = &s->replica[i].disk;
	struct wal_options o = {
	    .server_id = s->replica[i].id, .keeper = &log->keeper};
	int error = archive_open(
	    &log->archive, disk, s->backup->meta.group, UINT64_MAX);

	if (error < 0)
		return error;
	log->archive.keeps_all = true;
	log->keeper = (struct wal_keeper){.ctx = &log->archive,
	    .take = archive_take,
	    .yield = archive_yield,
	    .keeps_all = true};
	if (getrandom(&o.nonce, sizeof(o.nonce), 0) != sizeof(o.nonce))
		return errtext(&s->et, -EIO, "cannot get random numbers");
	error = wal_open(disk, &o, NULL, NULL, &log->wal, NULL, &s->et);
	return error < 0
		   ? error
		   : write_start(log->wal, &s->backup->meta, RECORD_RESET);
}

static int
write_entries(struct stream_restore *s, unsigned i)
{
	const struct mp_buf *b = &s->backup->entries;
	struct record r;
	int error = 0;

	for (size_t first = 0, end = 0; end < b->len && error == 0;
	     first = end) {
		while (end < b->len && end - first < BATCH_LEN)
			end += record_decode(b->data + end, &r);
		error =
		    write_batch(s->log[i].wal, b->data + first, end - first);
	}
	return error < 0 ? error : wal_sync(s->log[i].wal);
}

static int
archive_log(struct stream_restore *s, unsigned i)
{
	uint64_t dropped = 1;
	int error = write_start(s->log[i].wal, &s->backup->meta, RECORD_START);

	while (error == 0 && dropped > 0)
		error = wal_compact(s->log[i].wal, &dropped);
	return error;
}

static int
write_snapshot(struct stream_restore *s, unsigned i)
{
	return stream_backup_snapshot(s->backup, &s->replica[i].disk);
}

/* ---- all replicas -------------------------------------------------------- */

/* Run a step for each replica, unless `status` is an error already. */
static int
run_step(struct stream_restore *s, int status, replica_step *step)
{
	for (unsigned i = 0; i < s->count && status == TOOL_OK; i++) {
		const int error = step(s, i);

		if (error < 0)
			status = snaptool_fail(
			    error, s->replica[i].path, s->et.text);
	}
	return status;
}

/* Write the entries that make partitions skip the offsets of lost records. */
static int
write_gap(struct stream_restore *s)
{
	uint64_t start_ms = snaptool.start_ms;
	int status;

	if (start_ms == 0 && !s->starts_later)
		start_ms = wall_ms();
	status = stream_backup_skip_offsets(s->backup, start_ms);
	status = run_step(s, status, write_entries);
	if (status != TOOL_OK || !s->starts_later)
		return status;
	status = stream_backup_mark_unstarted(s->backup);
	return run_step(s, status, write_entries);
}

static int
copy_log(struct stream_restore *s)
{
	struct stream_backup *b = s->backup;
	const uint64_t interval = (b->limit - b->base) / INTERVALS;
	uint64_t saved = b->base, len = 0;
	int status;

	while (
	    (status = stream_backup_next(b)) == TOOL_OK && b->entries.len > 0) {
		status = run_step(s, status, write_entries);
		len += b->entries.len;
		if (len >= ARCHIVE_LEN) {
			len = 0;
			status = run_step(s, status, archive_log);
		}
		if (len == 0 && b->meta.index - saved > interval) {
			saved = b->meta.index;
			status = run_step(s, status, write_snapshot);
		}
		if (status != TOOL_OK)
			return status;
	}
	if (status == TOOL_OK && !snaptool.reuse_offsets) {
		status = write_gap(s);
		len += b->entries.len;
	}
	if (len > 0)
		status = run_step(s, status, archive_log);
	return b->meta.index > saved ? run_step(s, status, write_snapshot)
				     : status;
}

int
restore_stream(struct new_directories *ds, struct stream_backup *b,
    const struct registry_group *g, const bool *has, bool is_separate)
{
	struct stream_restore *s = calloc(1, sizeof(*s));
	const struct snap_meta base = b->meta;
	int status;

	if (s == NULL)
		return snaptool_fail(-ENOMEM, b->in->name, NULL);
	s->backup = b;
	s->starts_later = is_separate && snaptool.start_ms == 0;
	stream_backup_skip_producers(b);
	status = directories_open_replicas(ds, g, has, s->replica, &s->count);
	status = run_step(s, status, write_snapshot);
	status = run_step(s, status, open_log);
	if (status == TOOL_OK)
		status = copy_log(s);
	for (unsigned i = 0; i < s->count; i++) {
		wal_close(s->log[i].wal);
		if (status == TOOL_OK)
			status = directories_finish_stream(
			    ds, &s->replica[i], &base, &b->meta);
		disk_real_close(&s->replica[i].disk);
	}
	free(s);
	return status;
}
