/*
 * snapshot_boot.c - start from the newest valid snapshot and the log after it.
 *
 * replay_history.c can add the history from before that snapshot.
 *
 * If the log ends before the snapshot or contradicts it, the snapshot came from
 * the leader.  The server stopped before it could record this snapshot in the
 * log.  The snapshot therefore replaces the log.
 *
 * If the log begins after the end of the snapshot, a newer snapshot is missing.
 * That snapshot is lost, or its volume is not mounted yet.  The gap makes the
 * log unusable, but the log may hold the only copy of some entries.  The server
 * therefore leaves the log unchanged, starts with the older state, and acts
 * only as a follower.  The server replaces the log once a leader sends entries
 * or a snapshot.  This is safe because a majority then has all committed
 * entries.  If the missing snapshot is available again at the next start,
 * nothing is lost.
 *
 * If a snapshot is missing and this server is the only voter, the server
 * refuses to start, because no leader could send the missing data.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/snapshots/snapshots.h"
#include "raftwal/file/bytes.h"

static int
load_state(struct host *h, const struct snap_file *f, struct errtext *et)
{
	struct snap_state *into = snapshot_state_new(h);
	int error;

	if (into == NULL)
		return -ENOMEM;
	error = snap_load_once(
	    h->disk, f->path, snapshot_read_state, into, NULL, et);
	if (error == 0 &&
	    (into->meta.index != f->index || into->meta.term != f->term ||
		into->meta.group != h->group_id))
		error = errtext(et, -EBADMSG,
		    "the content of '%s' does not match its name", f->path);
	if (error == 0) {
		h->ops->free(h->fsm);
		h->fsm = into->fsm;
		into->fsm = NULL;
		h->applied = h->commit = into->meta.index;
		h->state.applied_stamp = into->meta.stamp;
		h->clock.offset = into->meta.created_ms - into->meta.stamp;
		replicated_set_stamp(h, into->meta.stamp);
		h->group.config[0].index = into->meta.config_index;
		h->group.config[0].e = into->config;
		h->group.config_count = 1;
		recent_reset(&h->recent, into->meta.index + 1);
		h->log.last = into->meta.index;
		h->log.last_term = into->meta.term;
		h->snap->index = into->meta.index;
		h->snap->term = into->meta.term;
		h->state.index_at = into->meta.index;
	}
	snapshot_state_free(into);
	return error;
}

/*
 * Sync a snapshot file, because the log entries that it covers will be deleted.
 * The file may not be durable yet if its directory was copied and never synced.
 */
static int
sync_file(struct host *h, const struct snap_file *f)
{
	const struct disk_ops *ops = h->disk->ops;
	struct disk_file *file;
	int error = ops->open(h->disk->ctx, f->path, DISK_WRITE, &file);

	if (error < 0)
		return error;
	error = ops->sync(h->disk->ctx, file);
	ops->close(h->disk->ctx, file);
	return error;
}

/*
 * Add a file to the kept snapshots, and load its state unless a newer snapshot
 * is already loaded.
 */
static int
add_file(
    struct host *h, const struct snap_file *f, bool loaded, struct errtext *et)
{
	struct snap_held held = {.file = *f};
	struct snap_meta meta;
	int error = snap_peek(h->disk, f->path, &meta, &held.sum, et);

	if (error < 0)
		return error;
	held.is_former = identity_had_cluster(&h->identity, meta.cluster);
	if (held.is_former)
		error = retain_adopt_former(h, &held, &meta, et);
	if (error < 0)
		return error;
	if (!held.is_former && memcmp(meta.cluster, h->identity.cluster,
				   sizeof(meta.cluster)) != 0)
		return errtext(
		    et, -EINVAL, "'%s' belongs to another cluster", f->path);
	if (!loaded)
		error = load_state(h, f, et);
	if (error < 0)
		return error;
	/* If the loaded snapshot has a former cluster ID, request a new
	 * snapshot, because peers accept only the current ID. */
	h->snap->requested |= !loaded && held.is_former;
	snapshot_add(h, &held);
	return 0;
}

int
snapshot_boot_load(struct host *h, struct errtext *et)
{
	struct snap_file file[SNAP_HELD_MAX];
	bool loaded = false;
	int n;

	/* After a crash, the directory entries of the snapshots may not be
	 * durable.  Sync the directory before the log is truncated. */
	n = h->disk->ops->sync_dir(h->disk->ctx, "snap");
	if (n == -ENOENT)
		return 0;
	if (n == 0)
		n = snap_list(h->disk, h->group_id, file, SNAP_HELD_MAX);
	(void)snap_tidy_tmp(h->disk);
	if (n < 0)
		return errtext(
		    et, n, "cannot list the snapshots: %s", strerror(-n));
	for (int i = 0; i < n; i++) {
		struct errtext why = {""};
		int error = sync_file(h, &file[i]);

		/* Fail but keep the file, because its content may be intact and
		 * the next startup may succeed. */
		if (error < 0)
			return errtext(et, error, "cannot sync '%s': %s",
			    file[i].path, strerror(-error));
		error = add_file(h, &file[i], loaded, &why);
		if (error == 0) {
			loaded = true;
			continue;
		}
		/* After an I/O error or a failed allocation, the content may
		 * still be intact.  Keep the file for the next start. */
		if (error != -EBADMSG && error != -EINVAL)
			return error == -EPROTO
				   ? errtext(et, error, "%.200s", why.text)
				   : disk_read_failed(et, error, file[i].path);
		host_log(h, HOST_ERROR,
		    "event=snapshot_damaged group=%u file=%s error=\"%s\" "
		    "advice=\"check the disk and the kernel's log\"",
		    h->group_id, file[i].path, why.text);
		/* Continue, because an older snapshot and the log may be enough
		 * to restore the state.  Quarantine a damaged file, but not a
		 * snapshot of another cluster. */
		if (error == -EBADMSG)
			snapshot_log_quarantine(h, file[i].path,
			    snap_quarantine(h->disk, file[i].path));
	}
	if (loaded)
		host_log(h, HOST_INFO,
		    "event=snapshot_open group=%u index=%llu term=%llu",
		    h->group_id, (unsigned long long)h->snap->index,
		    (unsigned long long)h->snap->term);
	return 0;
}

/* ---- the log after the snapshot ---------------------------------------- */

static uint64_t
get_term(const struct raft_run *run, uint32_t n, uint64_t index)
{
	uint64_t term = 0;

	for (uint32_t i = 0; i < n && run[i].first <= index; i++)
		term = run[i].term;
	return term;
}

static size_t
put_record(uint8_t *buf, const struct host *h, enum record_kind kind,
    uint64_t term, uint64_t number, const struct mp_buf *more)
{
	struct record r = {.group = h->group_id, .kind = kind, .term = term};

	put_le64(buf + RECORD_HEADER_LEN, number);
	r.len = 8;
	if (more != NULL) {
		memcpy(buf + RECORD_HEADER_LEN + 8, more->data, more->len);
		r.len += (uint32_t)more->len;
	}
	record_seal(buf, &r);
	return record_size(r.len);
}

/* Write a RESET record and the records that must follow it. */
static int
write_reset(struct host *h, uint64_t prev, uint64_t prev_term)
{
	struct mp_buf config;
	struct iovec iov;
	uint8_t index[8], *buf = NULL;
	size_t len = 0;
	int error = -ENOMEM;

	mp_buf_init(&config);
	put_le64(index, h->group.config[0].index);
	mp_put_raw(&config, index, sizeof(index));
	if (h->group.config[0].e.config.count > 0)
		config_put(&config, &h->group.config[0].e);
	if (!config.failed)
		buf = malloc(3 * record_size(16) +
			     record_size((uint32_t)config.len + 8));
	if (buf == NULL)
		goto out;
	len += put_record(buf, h, RECORD_RESET, prev_term, prev, &config);
	len += put_record(
	    buf + len, h, RECORD_STATE, h->hard.term, h->hard.vote, NULL);
	if (prev > 0)
		len += put_record(buf + len, h, RECORD_COMMIT, 0, prev, NULL);
	iov = (struct iovec){buf, len};
	error = wal_write(h->wal, &iov, 1);
	if (error == 0)
		error = wal_sync(h->wal);
out:
	free(buf);
	mp_buf_release(&config);
	return error;
}

/* Start with an empty log and the configuration of the snapshot. */
static void
start_without_log(struct host *h, const struct config_at *c, uint64_t index)
{
	if (index > 0)
		h->group.config[0] = *c;
	else
		h->group.config[0].index = 0;
	h->group.config_count = 1;
	if (h->hard.term < h->snap->term)
		h->hard = (struct raft_hard){.term = h->snap->term};
	recent_reset(&h->recent, index + 1);
	h->log.last = index;
	h->log.last_term = index > 0 ? h->snap->term : 0;
}

/*
 * Return true if this server is the only voter in each configuration that may
 * be in force.
 */
static bool
is_only_voter(const struct host *h)
{
	unsigned self = 0, others = 0;

	for (unsigned i = 0; i < h->group.config_count; i++) {
		const struct raft_config *c = &h->group.config[i].e.config;

		for (uint32_t k = 0; k < c->count; k++) {
			bool is_self = c->member[k].id == h->opt.id;

			self += is_self && c->member[k].voter != 0;
			others += !is_self && c->member[k].voter != 0;
		}
	}
	return self > 0 && others == 0;
}

/*
 * Keep the log although there is a gap between the loaded state and the log's
 * first entry.  `index` is the last entry that the state contains.
 */
static int
keep_log(struct host *h, const struct wal_group *wg, uint64_t index,
    struct errtext *et)
{
	host_log(h, HOST_ERROR,
	    "event=snapshot_missing group=%u log_first=%llu state=%llu "
	    "advice=\"check the disk, and wait until the leader has sent a "
	    "snapshot\"",
	    h->group_id, (unsigned long long)wg->first,
	    (unsigned long long)index);
	if (is_only_voter(h))
		return errtext(et, -EBADMSG,
		    "the log begins with index %llu, but the snapshot with the "
		    "earlier data is missing from the directory 'snap', and "
		    "there is no other voter to send it",
		    (unsigned long long)wg->first);
	h->log.keeps_log = true;
	h->log.kept_last = wg->damaged ? 0 : wg->last;
	return 0;
}

int
snapshot_boot_match(struct host *h, const struct config_at *config,
    const struct raft_run *run, uint32_t runs, bool *reset,
    struct raft_boot *boot, struct errtext *et)
{
	const struct wal_group *wg = NULL, *list;
	size_t n = wal_groups(h->wal, &list);
	uint64_t index = h->state.applied_at_boot, term = 0;
	int error = 0;

	for (size_t i = 0; i < n; i++)
		if (list[i].group == h->group_id)
			wg = &list[i];
	boot->first = wg != NULL ? wg->first : 1;
	boot->prev_term = wg != NULL ? wg->prev_term : 0;
	*reset = false;
	if (index == 0 && boot->first == 1)
		return 0;
	if (wg != NULL && index + 1 >= boot->first && index <= wg->last) {
		term = index + 1 == boot->first ? boot->prev_term
						: get_term(run, runs, index);
		if (term == h->snap->term)
			return 0;
		/* The term is unknown if the oldest segment is lost.  Keep the
		 * log, because `raftwal repair` can give it a new start. */
		if (term == 0 && index < wg->last &&
		    get_term(run, runs, index + 1) >= h->snap->term)
			return 0;
	}
	if (wg != NULL && index + 1 < boot->first) {
		error = keep_log(h, wg, index, et);
		if (error < 0)
			return error;
		boot->damaged = true;
	}
	start_without_log(h, config, index);
	if (!h->log.keeps_log)
		error = write_reset(h, index, h->log.last_term);
	if (error < 0)
		return errtext(
		    et, error, "cannot write the log: %s", strerror(-error));
	*reset = true;
	boot->first = index + 1;
	boot->prev_term = h->log.last_term;
	if (!h->log.keeps_log)
		host_log(h, HOST_INFO, "event=log_reset group=%u first=%llu",
		    h->group_id, (unsigned long long)boot->first);
	return 0;
}
