/*
 * replay_history.c - restore the history from before the newest snapshot.
 *
 * A snapshot has no old revisions, and a cleaning takes snapshots even in a
 * quiet group (raftd/host/disk/erase_deleted.h).  If the log since the snapshot
 * before is short, the start therefore builds the state a second time from
 * there.  It uses the result only if the digests are equal, so a failure costs
 * only the history.  Erased data cannot return, because its files are gone.
 */
#include <errno.h>
#include <stdlib.h>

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
apply_records(
    const struct host *h, struct fsm *f, const uint8_t *data, size_t len)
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
		if (fsm_run(h->ops, f, &c, payload, NULL, &err) == WIRE_BUG)
			return -ENOMEM;
	}
	return 0;
}

/* Apply the entries after `last`, until the state is as new as the host's. */
static int
apply_log(const struct host *h, struct fsm *f, uint64_t last)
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
			error = apply_records(h, f, buf, len);
		}
	}
	if (buf == NULL)
		return -ENOMEM;
	free(buf);
	return error;
}

static bool
has_same_digest(const struct host *h, const struct fsm *f)
{
	const struct fsm_digest a = h->ops->digest(h->fsm),
				b = h->ops->digest(f);

	return a.lo == b.lo && a.hi == b.hi;
}

static void
swap_states(struct host *h, struct snap_state *s)
{
	struct fsm *loaded = h->fsm;

	/* The plan already knows the deletions before the newest snapshot. */
	if (h->ops->last_deleted(loaded) == 0)
		h->records.erase.seen = h->ops->last_deleted(s->fsm);
	h->fsm = s->fsm;
	s->fsm = loaded;
}

void
history_replay(struct host *h)
{
	const struct snap_file *older =
	    h->records.count > 1 ? &h->records.held[1].file : NULL;
	struct snap_state *s;
	int error = 0;

	if (!retain_has_history(h, 1) || (s = snapshot_state_new(h)) == NULL)
		return;
	if (older != NULL)
		error = snap_load_once(
		    h->disk, older->path, snapshot_read_state, s, NULL, NULL);
	if (error == 0)
		error = apply_log(h, s->fsm, older != NULL ? older->index : 0);
	if (error == 0 && has_same_digest(h, s->fsm))
		swap_states(h, s);
	snapshot_state_free(s);
}
