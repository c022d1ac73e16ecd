/*
 * erase_report.c - report which deleted data a replica may still have in its
 * files, and let an administrator order its removal.
 *
 * In the result of "erase", "waits" can also be "lag".  The array "progress"
 * changes while the cleaning advances.  "aborted" is true until the leader,
 * which needs the same call, has overwritten the records of aborted
 * transactions.  "split" is nil, unless batches have both trimmed and live
 * records.  It then has the number of such "partitions", and the "topic",
 * "partition" and "end" of one batch.
 *
 * "erase.compact" covers the records that the leader has when it first gets the
 * index, and the index 0 orders nothing.  The result also has "id", "progress",
 * and "has_compacted" and "has_aborted", which say whether the group has such
 * records.  For an unfinished partition, it has "topic", "partition", "lag_ms",
 * and "waits", which is "cleaner", "transaction" or "lag".
 *
 * In group 1, "directories" also returns the number of other "groups", and
 * "kept": the "files" in quarantines and archives that can have deleted data,
 * each with its "path" and its "group", or 0 for all groups.  Each call starts
 * a new search, and returns the previous one with its "age_ms", or nil.
 */
#include "raftd/host/disk/erase_report.h"

#include "raftd/host/disk/erase_deleted.h"
#include "raftd/host/records/backup_holds.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshots.h"

/* An order to compact ends this long after the last call. */
#define URGE_MS 10000

enum cause {
	CAUSE_NONE,
	CAUSE_PERIOD,
	CAUSE_COST,
	CAUSE_SNAPSHOT,
	CAUSE_COPIES,
	CAUSE_TURN,
	CAUSE_FILES,
	CAUSE_LAG,
	/* From here on, the cleaning is blocked. */
	CAUSE_OFF,
	CAUSE_ROOM,
	CAUSE_MEMBER,
	CAUSE_LEADER,
	CAUSE_BACKUP,
	CAUSE_TRANSFER,
	CAUSE_REPAIR,
	CAUSE_ERROR,
};

static const struct {
	const char *word, *detail;
} causes[] = {
    [CAUSE_NONE] = {NULL, NULL},
    [CAUSE_PERIOD] = {"period", "the cleaning waits for its regular time"},
    [CAUSE_COST] = {"cost",
	"the cleaning is postponed, because it must copy many live records"},
    [CAUSE_SNAPSHOT] = {"snapshot", "the replica is taking a snapshot"},
    [CAUSE_COPIES] = {"copies", "the leader must first copy the live records"},
    [CAUSE_TURN] = {"turn", "another group is copying its records first"},
    [CAUSE_FILES] = {"files", "the replica is deleting old files"},
    [CAUSE_LAG] = {"lag", "the replica has not caught up"},
    [CAUSE_OFF] = {"off",
	"automatic snapshots are turned off, so the replica never cleans"},
    [CAUSE_ROOM] = {"room", "a disk lacks the room that the cleaning needs"},
    [CAUSE_MEMBER] = {"member",
	"the copies wait for a replica that does not respond"},
    [CAUSE_LEADER] = {"leader", "the group has no leader that can commit"},
    [CAUSE_BACKUP] = {"backup", "a backup is reading the old files"},
    [CAUSE_TRANSFER] = {"transfer", "another member is receiving a snapshot"},
    [CAUSE_REPAIR] = {"repair", "a repair may need the old files"},
    [CAUSE_ERROR] = {"error", "a step has failed, see the server's log"},
};

/* ---- the cause ----------------------------------------------------------- */

/* Return true if a backup keeps a file from before an index. */
static bool
is_read_by_backup(const struct host *h, uint64_t index)
{
	for (unsigned i = 0; i < h->records.count; i++) {
		const struct snap_held *held = &h->records.held[i];

		if (held->file.index < index && held->read_ns != 0 &&
		    h->now.mono_ns - held->read_ns < SNAP_READ_KEEP_NS)
			return true;
	}
	return backup_holds_limit(h) < index;
}

static enum cause
explain_snapshot(const struct host *h)
{
	if (h->log.space.is_short)
		return CAUSE_ROOM;
	return h->snap->failures > 0 ? CAUSE_ERROR : CAUSE_SNAPSHOT;
}

static enum cause
explain_cut(const struct host *h, uint64_t *server)
{
	const struct erase *e = &h->records.erase;
	const bool needs_copies = retain_bytes_to_copy(h) > 0;

	if ((needs_copies || h->applied <= e->base) &&
	    h->st.leader == RAFT_NONE)
		return CAUSE_LEADER;
	if (needs_copies && retain_lacks_room(h, server))
		return retain_awaits_member(h) ? CAUSE_MEMBER : CAUSE_ROOM;
	if (needs_copies)
		return retain_awaits_turn(h) ? CAUSE_TURN : CAUSE_COPIES;
	if (h->records.count > 0 && h->records.held[0].file.index <= e->base)
		return explain_snapshot(h);
	if (snapshot_transfers(h).count > 0)
		return CAUSE_TRANSFER;
	return is_read_by_backup(h, e->end) ? CAUSE_BACKUP : CAUSE_FILES;
}

static enum cause
find_cause(const struct host *h, uint64_t *server)
{
	const struct erase *e = &h->records.erase;

	if (!erase_is_enabled(h))
		return CAUSE_OFF;
	if (e->plan.new_ms == 0 && e->plan.begun_ms == 0)
		return CAUSE_NONE;
	if (snapshot_awaits_repair(h))
		return CAUSE_REPAIR;
	if (e->has_failed)
		return CAUSE_ERROR;
	switch (e->step) {
	case ERASE_WAIT:
		if (e->urgent == 0 && h->now.wall_ms < erase_due_ms(h))
			return e->is_costly ? CAUSE_COST : CAUSE_PERIOD;
		if (e->plan.begun_ms == 0 && !erase_has_room(h))
			return CAUSE_ROOM;
		return explain_snapshot(h);
	case ERASE_TICK:
		return h->st.leader == RAFT_NONE ? CAUSE_LEADER
						 : explain_snapshot(h);
	case ERASE_ROLL:
	case ERASE_SNAPSHOT:
		/* The snapshot must contain the whole log. */
		return h->st.commit < e->end && h->st.leader == RAFT_NONE
			   ? CAUSE_LEADER
			   : explain_snapshot(h);
	case ERASE_CUT:
		return explain_cut(h, server);
	default:
		return CAUSE_FILES;
	}
}

static void
set_cause(struct erase_report *r, enum cause cause)
{
	r->waits = causes[cause].word;
	r->detail = causes[cause].detail;
	r->is_blocked = cause >= CAUSE_OFF;
}

struct erase_report
erase_report(const struct host *h)
{
	const struct erase_plan *p = &h->records.erase.plan;
	const uint64_t now = h->now.wall_ms;
	const uint64_t oldest = p->begun_ms != 0 ? p->deleted_ms : p->new_ms;
	struct erase_report r = {.has_deletion = oldest != 0};
	const enum cause cause = find_cause(h, &r.server);

	set_cause(&r, cause);
	if (!r.has_deletion)
		return r;
	r.age_ms = now > oldest ? now - oldest : 0;
	if (cause == CAUSE_PERIOD || cause == CAUSE_COST)
		r.due_ms = erase_due_ms(h) - now;
	r.is_late = r.is_blocked && now > erase_due_ms(h) + h->opt.clean_ms;
	return r;
}

/* ---- results ------------------------------------------------------------- */

#define CAUSE_KEYS 4

static void
put_cause(struct mp_buf *b, const struct erase_report *r)
{
	if (r->waits != NULL) {
		mp_put_kv_str(b, "waits", r->waits);
		mp_put_kv_str(b, "detail", r->detail);
	} else {
		mp_put_kv_nil(b, "waits");
		mp_put_kv_nil(b, "detail");
	}
	mp_put_kv_bool(b, "blocked", r->is_blocked);
	if (r->server != 0)
		mp_put_kv_u64(b, "server", r->server);
	else
		mp_put_kv_nil(b, "server");
}

void
erase_put_status(const struct host *h, struct mp_buf *b)
{
	const struct erase_report r = erase_report(h);

	mp_put_map(b, 4 + CAUSE_KEYS);
	if (r.has_deletion)
		mp_put_kv_u64(b, "age_ms", r.age_ms);
	else
		mp_put_kv_nil(b, "age_ms");
	put_cause(b, &r);
	mp_put_kv_u64(b, "due_ms", r.due_ms);
	mp_put_kv_bool(b, "late", r.is_late);
	mp_put_kv_bool(b, "archive", h->log.archives);
}

void
erase_put_directories(struct host *h, struct mp_buf *b)
{
	mp_put_map(b, h->env.put_directories != NULL ? 5 : 3);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_u64(b, "server",
	    h->group_id == HOST_GROUP_DEFAULT ? h->opt.id : h->opt.server);
	if (h->env.put_directories != NULL) {
		h->env.put_directories(h->env.ctx, b);
		return;
	}
	mp_put_str(b, "directories");
	mp_put_array(b, 0);
}

/* Append numbers of which one changes whenever the cleaning advances. */
static void
put_progress(const struct host *h, struct mp_buf *b, bool lags)
{
	const struct erase *e = &h->records.erase;
	uint64_t server;
	const enum cause cause = find_cause(h, &server);

	mp_put_array(b, 6);
	mp_put_u64(b, lags ? h->applied + h->snap->received_bytes : 0);
	mp_put_u64(b, e->step);
	mp_put_u64(b, cause == CAUSE_SNAPSHOT ? h->snap->written_bytes : 0);
	mp_put_u64(b, retain_bytes_to_copy(h));
	mp_put_u64(b, e->step == ERASE_COMPACT ? h->log.compact.left : 0);
	mp_put_u64(b, e->swept);
}

static void
put_split(const struct host *h, struct mp_buf *b, uint64_t index)
{
	const struct fsm_trimmed t = h->ops->trimmed != NULL
					 ? h->ops->trimmed(h->fsm, index)
					 : (struct fsm_trimmed){.last = 0};

	if (t.split_count == 0) {
		mp_put_nil(b);
		return;
	}
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "partitions", t.split_count);
	mp_put_kv_bin(b, "topic", t.topic.p, t.topic.len);
	mp_put_kv_u64(b, "partition", t.partition);
	mp_put_kv_u64(b, "end", t.split_end);
}

static void
answer_order(struct host *h, struct request *req, uint64_t index)
{
	const struct erase *e = &h->records.erase;
	const bool lags = erase_is_enabled(h) && e->ordered < index;
	const bool is_erased = e->ordered >= index && e->urgent == 0;
	struct erase_report r = erase_report(h);
	struct mp_buf *b = answer_begin(h);

	if (lags || is_erased) {
		r.server = 0;
		set_cause(&r, lags ? CAUSE_LAG : CAUSE_NONE);
	}
	mp_put_map(b, 6 + CAUSE_KEYS);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_bool(b, "erased", is_erased);
	mp_put_kv_bool(b, "aborted", e->has_aborted);
	put_cause(b, &r);
	mp_put_str(b, "progress");
	put_progress(h, b, lags);
	mp_put_str(b, "split");
	put_split(h, b, index);
	answer_ok(h, req);
}

/* Read the only parameter.  After an error, answer it and return false. */
static bool
read_index(struct host *h, struct request *r, uint64_t min, uint64_t *index)
{
	struct mp_cur c = mp_cur_span(r->params);
	uint32_t count;

	if (mp_read_array(&c, &count) == 0 && count == 1 &&
	    mp_read_u64(&c, index) == 0 && *index >= min)
		return true;
	answer_error(h, r, WIRE_USAGE,
	    "invalid parameters: the method takes the index of an entry");
	return false;
}

void
erase_request(struct host *h, struct request *r)
{
	uint64_t index;

	if (!read_index(h, r, 1, &index))
		return;
	erase_order(h, index);
	answer_order(h, r, index);
}

void
erase_compact_request(struct host *h, struct request *r)
{
	struct fsm_compaction c = {.waits = NULL};
	struct mp_buf *b;
	uint64_t index;

	if (!read_index(h, r, 0, &index))
		return;
	if (h->ops->urge_compaction != NULL && index <= h->applied)
		c = h->ops->urge_compaction(
		    h->fsm, index, replicated_now(h) + URGE_MS);
	b = answer_begin(h);
	mp_put_map(b, c.waits != NULL ? 9 : 5);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_bool(b, "done", index <= h->applied && c.waits == NULL);
	mp_put_kv_bool(b, "has_compacted", c.has_compacted);
	mp_put_kv_bool(b, "has_aborted", c.has_aborted);
	mp_put_kv_u64(b, "progress", c.progress);
	if (c.waits != NULL) {
		mp_put_kv_str(b, "waits", c.waits);
		mp_put_kv_bin(b, "topic", c.topic.p, c.topic.len);
		mp_put_kv_u64(b, "partition", c.partition);
		mp_put_kv_u64(b, "lag_ms", c.lag_ms);
	}
	answer_ok(h, r);
}
