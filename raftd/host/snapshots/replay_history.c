/*
 * replay_history.c - restore the history from before the newest snapshot.
 *
 * A snapshot has no old revisions, and a cleaning takes snapshots even in a
 * quiet group (raftd/host/disk/erase_deleted.h).  If the log since the snapshot
 * before is short, the start therefore builds the state a second time from
 * there.  It first frees the loaded state, because two might not fit into the
 * memory.  If the result has another digest, or the older files are damaged, it
 * loads the newest snapshot again.  Erased data cannot return, because its
 * files are gone.
 *
 * The log is short if it is smaller than the setting snapshot-size, or than the
 * newer snapshot.  Such a start takes about twice as long.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/host/snapshots/snapshots.h"

#define READ_BYTES (1u << 20)

/* Each write is padded, and usually has one record with the commit index. */
void
history_count_record(struct host *h, const struct record *r)
{
	const bool is_entry = record_is_entry(r->kind);
	const uint64_t index = is_entry ? r->index : h->log.last;
	struct snap_held *held = h->records.held;
	unsigned i = h->records.count;

	while (i > 0 && held[i - 1].file.index < index)
		i--;
	if (i > 0 && is_entry)
		held[i - 1].log_bytes += record_size(r->len);
	else if (i > 0 && r->kind == RECORD_COMMIT)
		held[i - 1].log_bytes += DISK_ALIGN;
}

static int
apply_records(struct host *h, const uint8_t *data, size_t len)
{
	size_t size;

	for (size_t at = 0; at < len; at += size) {
		struct mp_span payload = mp_span(NULL, 0);
		struct wire_error err = {0};
		struct fsm_command c;
		struct record r;

		size = record_read(data + at, len - at, &r);
		if (size == 0)
			return -EBADMSG;
		c = (struct fsm_command){
		    .index = r.index, .term = r.term, .stamp = r.stamp};
		if (r.kind == RECORD_COMMAND)
			payload = mp_span(r.payload, r.len);
		if (fsm_run(h->ops, h->fsm, &c, payload, NULL, &err) ==
		    WIRE_BUG)
			return -ENOMEM;
	}
	return 0;
}

/* Apply the entries after `last`, until the state is as new as the host's. */
static int
apply_log(struct host *h, uint64_t last)
{
	size_t cap = READ_BYTES, len = 0;
	uint8_t *buf = malloc(cap);
	int error = 0;

	while (buf != NULL && error == 0 && last < h->applied) {
		error = wal_read(h->wal, h->group_id, last + 1, h->applied, buf,
		    cap, &len, &last);
		if (error == -EMSGSIZE && len > cap) {
			free(buf);
			buf = malloc(cap = len);
			error = 0;
		} else if (error == 0) {
			error = apply_records(h, buf, len);
		}
	}
	if (buf == NULL)
		return -ENOMEM;
	free(buf);
	return error;
}

/* Replace the state.  Begin with this snapshot, unless it is NULL. */
static int
rebuild_state(
    struct host *h, const struct snap_held *from, struct fsm_digest expected)
{
	struct snap_state *s = snapshot_state_new(h);
	struct fsm_digest digest;
	int error = 0;

	if (s == NULL)
		return -ENOMEM;
	h->ops->free(h->fsm);
	h->fsm = s->fsm;
	if (from != NULL)
		error = snap_load_once(h->disk, from->file.path,
		    snapshot_read_state, s, NULL, NULL);
	s->fsm = NULL;
	snapshot_state_free(s);
	if (error == 0)
		error = apply_log(h, from != NULL ? from->file.index : 0);
	if (error < 0)
		return error;
	digest = h->ops->digest(h->fsm);
	return digest.lo == expected.lo && digest.hi == expected.hi ? 0
								    : -EBADMSG;
}

/* Return the revision of a snapshot, or UINT64_MAX if it is unreadable. */
static uint64_t
read_rev(const struct host *h, const struct snap_held *held)
{
	struct snap_meta meta;
	struct snap_sum sum;

	return snap_peek(h->disk, held->file.path, &meta, &sum, NULL) == 0
		   ? meta.rev
		   : UINT64_MAX;
}

static bool
gains_history(const struct host *h, const struct snap_held *older)
{
	const struct snap_held *newest = &h->records.held[0];
	const uint64_t floor = h->ops->history->floor(h->fsm);

	/* A finished cleaning leaves two snapshots, so none took this one. */
	if (older == NULL && h->records.erase.plan.begun_ms == 0)
		return false;
	/* After many deletions, the older state may not fit into the memory. */
	if (older != NULL &&
	    older->sum.plain_len >
		newest->sum.plain_len +
		    MAX(h->opt.history_bytes, FSM_HISTORY_WEIGHT))
		return false;
	/* With a higher floor, even later changes have left the history. */
	return floor == read_rev(h, newest) &&
	       floor > (older != NULL ? read_rev(h, older) : 0);
}

int
history_replay(struct host *h, struct errtext *et)
{
	const struct snap_held *newest = &h->records.held[0];
	const struct snap_held *older =
	    h->records.count > 1 ? newest + 1 : NULL;
	struct fsm_digest digest;
	int error;

	if (!retain_has_history(h, 1) || snapshot_awaits_repair(h) ||
	    !gains_history(h, older))
		return 0;
	digest = h->ops->digest(h->fsm);
	error = rebuild_state(h, older, digest);
	if (error < 0)
		error = rebuild_state(h, newest, digest);
	if (error < 0)
		return errtext(et, error,
		    "cannot read '%s' and the log after it again: %s",
		    newest->file.path, strerror(-error));
	/* The plan already knows the deletions up to the newest snapshot. */
	h->records.erase.seen =
	    MIN(h->ops->last_deleted(h->fsm), newest->file.index);
	return 0;
}
