/*
 * keep_snapshots.c - decide which snapshots must stay, and which one may be
 * saved or sent.
 */
#include <string.h>
#include <sys/param.h>

#include "raftd/host/records/backup_holds.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"

#define LARGE_LOG 16 /* in multiples of the size between snapshots */

/* ---- keeping ----------------------------------------------------------- */

/* Return true if a peer or a client is reading a snapshot. */
static bool
is_in_use(const struct host *h, const struct transfers *t,
    const struct snap_held *held)
{
	for (unsigned i = 0; i < t->count; i++)
		if (t->index[i] == held->file.index)
			return true;
	return held->read_ns != 0 &&
	       h->now.mono_ns - held->read_ns < SNAP_READ_KEEP_NS;
}

/*
 * Choose a snapshot to delete, or return true if all are needed.  Prefer a
 * snapshot that is older than the base, the index after which the log begins.
 * Otherwise, if there are too many snapshots, choose the one whose two
 * neighbours are closest together.  The remaining snapshots then stay spread
 * across the log.
 */
static bool
needs_all(const struct host *h, unsigned *i)
{
	const struct records_state *kept = &h->records;
	uint64_t least = UINT64_MAX, between;

	if (kept->count > 0 &&
	    kept->held[kept->count - 1].file.index + 1 < h->st.first) {
		*i = kept->count - 1;
		return false;
	}
	if (kept->count <= SNAP_RETAINED_MAX)
		return true;
	for (unsigned k = SNAP_KEEP; k + 1 < kept->count; k++) {
		between =
		    kept->held[k - 1].file.index - kept->held[k + 1].file.index;
		if (between < least &&
		    kept->held[k].file.index != kept->erase.base &&
		    !backup_holds_have(h, kept->held[k].file.index)) {
			least = between;
			*i = k;
		}
	}
	return false;
}

/* The log must be shorter than one that causes a snapshot by itself. */
bool
retain_has_history(const struct host *h, unsigned i)
{
	const struct snap_held *held = h->records.held;
	const struct host_options *o = &h->opt;
	const uint64_t from = i < h->records.count ? held[i].file.index : 0;
	uint64_t bytes = 0;

	if (retains(h) || o->clean_ms == 0 || h->ops->watch == NULL ||
	    i > h->records.count || from + 1 < h->st.first)
		return false;
	for (unsigned k = 0; k < i; k++)
		bytes += held[k].log_bytes;
	return bytes < MAX(held[0].sum.file_len,
			   MAX(o->snapshot_bytes, o->wal_segment_size)) &&
	       (o->snapshot_entries == 0 ||
		   held[0].file.index - from < o->snapshot_entries);
}

bool
retain_find_unneeded(
    const struct host *h, const struct transfers *t, unsigned *i)
{
	if (retains(h))
		return !needs_all(h, i);
	/* A cleaning can begin just after the last snapshot of the previous
	 * one.  The history then needs the oldest snapshot and its log. */
	*i = 1;
	if (h->records.erase.step == ERASE_SNAPSHOT &&
	    h->records.count > SNAP_KEEP && retain_has_history(h, SNAP_KEEP) &&
	    !is_in_use(h, t, &h->records.held[1]))
		return true;
	for (*i = SNAP_KEEP; *i < h->records.count; ++*i)
		if (!is_in_use(h, t, &h->records.held[*i]))
			return true;
	return false;
}

bool
retain_can_spare_oldest(const struct host *h, const struct transfers *t)
{
	const struct snap_held *oldest;

	if (h->records.count <= 1 || retains(h))
		return false;
	oldest = &h->records.held[h->records.count - 1];
	return oldest->file.index + 1 < h->st.first && !is_in_use(h, t, oldest);
}

uint64_t
retain_cut(struct host *h, bool to_newest, const struct transfers *t)
{
	struct records_state *kept = &h->records;
	uint64_t to = 0;

	if (kept->count > 0 && to_newest)
		to = kept->held[0].file.index;
	else if (kept->count > 1)
		to = kept->held[1].file.index;
	return retain_cut_to(h, to, t);
}

uint64_t
retain_cut_to(struct host *h, uint64_t to, const struct transfers *t)
{
	if (retains(h)) {
		retain_archive_to(h, to);
		return 0;
	}
	for (unsigned i = 0; i < t->count; i++)
		if (t->index[i] < to)
			to = t->index[i];
	/* Cut only up to the last durable entry.  A follower may apply entries
	 * before they are on its own disk.  The job that writes these entries
	 * may be waiting for the space that this cut will free. */
	if (to > h->st.durable)
		to = h->st.durable;
	return to;
}

/* ---- saving ------------------------------------------------------------ */

/*
 * Let a stream group wait until the applied entries are durable.  Otherwise a
 * crash could leave a gap between the end of the log and the snapshot.
 */
bool
retain_may_save(const struct host *h)
{
	return !retains(h) || h->applied <= h->st.durable;
}

/*
 * Allow no pause in a stream group with a small log.  Such a group keeps the
 * log of its last two snapshots, and that part would dominate.
 */
bool
retain_allows_pause(const struct host *h)
{
	return !retains(h) ||
	       h->log.space.log_bytes / LARGE_LOG > h->opt.snapshot_bytes;
}

/* ---- sending ----------------------------------------------------------- */

/*
 * Return the snapshot of a stream group for a peer, or NULL if the peer must
 * wait until the leader has repaired its base.
 *
 * That repair needs a majority.  Without one, send a later snapshot.  The peer
 * will report the missing records.  The leader must have these records, because
 * the snapshot replaces the peer's log, which may contain some of them.
 */
static const struct snap_held *
choose_stream_snapshot(const struct host *h, bool can_commit)
{
	const struct snap_held *base = retain_find_base(h);

	if (base != NULL)
		return base;
	if (replica_lack_of(h, h->opt.id).records || can_commit)
		return NULL;
	return retain_find_oldest(h);
}

bool
retain_needs_new_snapshot(const struct host *h)
{
	return !retains(h) &&
	       (h->records.count == 0 || h->records.held[0].is_former);
}

const struct snap_held *
retain_choose_snapshot(const struct host *h, bool can_commit)
{
	if (retains(h))
		return choose_stream_snapshot(h, can_commit);
	return retain_needs_new_snapshot(h) ? NULL : &h->records.held[0];
}

const struct snap_held *
retain_find_resumable(const struct host *h, const uint8_t *id)
{
	const struct records_state *kept = &h->records;

	for (unsigned i = 0; i < kept->count && !retains(h); i++)
		if (memcmp(kept->held[i].sum.id, id, SNAP_ID_LEN) == 0 &&
		    !kept->held[i].is_former &&
		    kept->held[i].file.index + 1 >= h->st.first)
			return &kept->held[i];
	return NULL;
}

/*
 * Check the snapshots of a stream group always, because they are small.  Check
 * others only if a client begins again.
 */
bool
retain_wants_check(const struct host *h, const struct snap_held *held)
{
	return retains(h) || held->read_ns != 0;
}

static int
copy_state(void *ctx, struct snap_writer *w)
{
	uint8_t buf[4096];
	int64_t n;

	while ((n = snap_read_some(ctx, buf, sizeof(buf))) > 0) {
		int error = snap_write(w, buf, (size_t)n);

		if (error < 0)
			return error;
	}
	return (int)n;
}

static int
rewrite_snapshot(void *ctx, struct snap_reader *r)
{
	struct host *h = ctx;
	struct snap_meta meta = *snap_reader_meta(r);
	struct snap_sum sum;

	memcpy(meta.cluster, h->identity.cluster, sizeof(meta.cluster));
	return snap_save(h->disk, &meta, 0, copy_state, r, &sum);
}

/*
 * Rewrite the file of a stream group with the current cluster ID.  Such a group
 * sends an old snapshot, so that the peer gets all later records from the log.
 * Other groups take a new snapshot instead.
 */
int
retain_adopt_former(struct host *h, struct snap_held *held,
    struct snap_meta *meta, struct errtext *et)
{
	const char *path = held->file.path;
	int error;

	if (!retains(h))
		return 0;
	error = snap_load(h->disk, path, rewrite_snapshot, h, NULL, NULL, et);
	if (error == 0)
		error = snap_peek(h->disk, path, meta, &held->sum, et);
	held->is_former = error < 0;
	return error;
}
