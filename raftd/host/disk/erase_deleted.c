/*
 * erase_deleted.c - remove deleted data from the files of a replica in a
 * limited time.
 *
 * If the file "erase" is invalid, missing or older than the newest snapshot,
 * the server assumes that data was deleted before that snapshot.  A stream
 * group assumes that for a file of version 1.15, too, see search_deletions.h.
 *
 * The copies of live records average at most 2 GB per day, in proportion to the
 * setting snapshot-size.  In a cluster with stream groups, no replica begins a
 * cleaning while its own disk lacks the margin of a move.
 *
 * The times of raftkit-guarantees(7) need some minutes more, and a second for
 * each 16 MB of copies.  Restarts add nothing.  A server that was down or cut
 * off can need the full time after it has caught up.  New backups lack a
 * deleted value immediately, unless a session keeps it for retries, and a
 * deleted record when it leaves the files.
 */
#include "raftd/host/disk/erase_deleted.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/host/disk/search_deletions.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"

#define PATH "erase"
#define FIELDS_LEN 56
#define FILE_LEN (FIELDS_LEN + 4)
#define SHORT_FILE_LEN (FILE_LEN - 16) /* of version 1.15 */

/* Part of a period between the snapshots of different servers: a minute. */
#define STAGGER_PART 1440
#define STAGGER_STEPS 7
/* A restart before the plan is saved only loses this much time. */
#define SAVE_DELAY_MS 60000
#define RETRY_NS UINT64_C(60000000000)
#define COST_CHECKS 24 /* per period, while copies are too expensive */
#define STEP_POLL_NS UINT64_C(1000000000)
#define URGENT_POLL_NS UINT64_C(100000000)

/* ---- the plan ------------------------------------------------------------ */

bool
erase_is_enabled(const struct host *h)
{
	return h->opt.clean_ms != 0 && h->ops->last_deleted != NULL &&
	       h->env.snapshot_start != NULL &&
	       (h->opt.snapshot_bytes != 0 || h->opt.snapshot_entries != 0);
}

static uint64_t
get_period_ms(const struct host *h)
{
	return MAX(h->opt.clean_ms,
	    h->ops->watch != NULL ? h->opt.history_ns / MS_NS : 0);
}

static uint64_t
get_begin_ms(const struct host *h)
{
	return h->records.erase.plan.new_ms + get_period_ms(h) +
	       h->opt.id % STAGGER_STEPS * (h->opt.clean_ms / STAGGER_PART);
}

static uint64_t
get_cut_ms(const struct host *h)
{
	return h->records.erase.plan.begun_ms +
	       get_period_ms(h) * retain_erase_periods(h);
}

static uint64_t
get_poll_ns(const struct erase *e)
{
	return e->urgent != 0 ? URGENT_POLL_NS : STEP_POLL_NS;
}

static void
add_deletion(struct erase_plan *p, uint64_t last, uint64_t wall_ms)
{
	if (p->new_ms == 0 || wall_ms < p->new_ms)
		p->new_ms = MAX(wall_ms, 1);
	p->new_last = MAX(p->new_last, last);
}

static void
update_plan(struct host *h)
{
	struct erase *e = &h->records.erase;
	const uint64_t last = MAX(h->ops->last_deleted(h->fsm), e->unseen);

	if (last > e->seen)
		add_deletion(&e->plan, last, h->now.wall_ms);
	e->seen = MAX(e->seen, last);
	e->has_asked &= e->unseen == 0;
	/* Someone has corrected a clock that was far ahead. */
	if (e->plan.new_ms > h->now.wall_ms + h->opt.clean_ms)
		e->plan.new_ms = MAX(h->now.wall_ms, 1);
	if (e->plan.begun_ms > h->now.wall_ms + h->opt.clean_ms)
		e->plan.begun_ms = MAX(h->now.wall_ms, 1);
	e->plan.deleted_ms = MIN(e->plan.deleted_ms, e->plan.begun_ms);
}

/* Return the index of the newest snapshot, which may be unfinished. */
static uint64_t
get_newest_snapshot(const struct host *h)
{
	const uint64_t held =
	    h->records.count > 0 ? h->records.held[0].file.index : 0;

	/* The leader can send a snapshot of entries that wait in the log. */
	return MAX(h->snap->index, MIN(held, h->applied));
}

/* Return true if the file has all deletions up to the newest snapshot. */
static bool
read_plan(const struct host *h, struct erase_plan *out)
{
	bool is_complete = false;
	uint8_t *data;
	size_t len;

	if (disk_read_file(h->disk, PATH, FILE_LEN, &data, &len) < 0)
		return false;
	if ((len == FILE_LEN || len == SHORT_FILE_LEN) &&
	    get_le32(data + len - 4) == crc32c(0, data, len - 4)) {
		*out = (struct erase_plan){.new_ms = get_le64(data),
		    .new_last = get_le64(data + 8),
		    .begun_ms = get_le64(data + 16),
		    .last = get_le64(data + 24),
		    .end = get_le64(data + 32),
		    .deleted_ms = get_le64(data + (len == FILE_LEN ? 40 : 16))};
		/* Version 1.15 can miss trims and deleted topics. */
		is_complete = len == FILE_LEN ? get_le64(data + 48) >=
						    get_newest_snapshot(h)
					      : h->ops->trimmed == NULL;
	}
	free(data);
	return is_complete;
}

void
erase_open(struct host *h)
{
	struct erase *e = &h->records.erase;
	bool is_complete;

	if (!erase_is_enabled(h))
		return;
	is_complete = read_plan(h, &e->plan);
	e->saved = e->plan;
	e->saved_snapshot = get_newest_snapshot(h);
	if (is_complete || h->records.count == 0)
		return;
	/* The snapshot is from a backup or an older release, or the server
	 * stopped before it could save the plan. */
	if (e->plan.new_ms == 0)
		deletions_search_begin(h, h->records.held[0].file.index);
	add_deletion(&e->plan, h->records.held[0].file.index, h->now.wall_ms);
}

static bool
must_save(const struct host *h)
{
	const struct erase *e = &h->records.erase;

	if (e->is_saving || h->now.mono_ns < e->save_ns)
		return false;
	/* A start no longer applies the entries of a new snapshot. */
	if (e->saved_snapshot != get_newest_snapshot(h) || e->unseen != 0)
		return true;
	return e->plan.begun_ms != e->saved.begun_ms ||
	       (e->plan.new_ms != e->saved.new_ms &&
		   h->now.wall_ms >= e->plan.new_ms + SAVE_DELAY_MS);
}

static void
save_plan(struct host *h)
{
	struct erase *e = &h->records.erase;
	struct job *j = host_new_read(h, JOB_SAVE_FILE, FILE_LEN);
	uint8_t *data;

	if (j == NULL)
		return;
	data = j->out->data;
	put_le64(data, e->plan.new_ms);
	put_le64(data + 8, e->plan.new_last);
	put_le64(data + 16, e->plan.begun_ms);
	put_le64(data + 24, e->plan.last);
	put_le64(data + 32, e->plan.end);
	put_le64(data + 40, e->plan.deleted_ms);
	put_le64(data + 48, get_newest_snapshot(h));
	put_le32(data + FIELDS_LEN, crc32c(0, data, FIELDS_LEN));
	j->out->len = FILE_LEN;
	(void)snprintf(j->path, sizeof(j->path), PATH);
	e->saved = e->plan;
	e->saved_snapshot = get_newest_snapshot(h);
	e->unseen = 0;
	e->is_saving = true;
	host_submit_job(h, j);
}

/* ---- the steps ----------------------------------------------------------- */

/* Return the index of the oldest snapshot that contains an entry, or 0. */
static uint64_t
find_snapshot(const struct host *h, uint64_t index)
{
	for (unsigned i = h->records.count; i > 0; i--)
		if (h->records.held[i - 1].file.index >= index)
			return h->records.held[i - 1].file.index;
	return 0;
}

static bool
has_replies(const struct host *h)
{
	return h->ops->keys != NULL &&
	       h->ops->keys->has_expiring_replies(h->fsm);
}

static void
begin_segment(struct host *h)
{
	struct erase *e = &h->records.erase;
	struct job *j;

	/* A queued entry could bring deleted data into the new segment. */
	if (h->log.next_write != NULL || !STAILQ_EMPTY(&h->log.writes.parked) ||
	    (j = host_new_job(h, JOB_ROLL)) == NULL)
		return;
	j->request = 1;
	j->to = e->urgent != 0 ? h->log.last : 0;
	e->step = ERASE_ROLL;
	e->base = 0;
	e->has_replies = has_replies(h);
	e->taken = e->plan.new_last;
	e->end = h->log.last;
	host_submit_job(h, j);
}

/* Ask for a tick first, or the snapshot would keep the expired replies. */
static void
begin_cleaning(struct host *h)
{
	struct erase *e = &h->records.erase;

	if (e->urgent != 0 || !has_replies(h)) {
		begin_segment(h);
		return;
	}
	e->step = ERASE_TICK;
	e->base = h->applied;
}

static void
await_snapshot(struct host *h)
{
	struct erase *e = &h->records.erase;
	struct erase_plan *p = &e->plan;

	if (h->log.stored_seq < e->seq)
		return;
	e->end = MIN(e->end, h->log.last); /* a leader can replace entries */
	if (find_snapshot(h, e->end) == 0) {
		if (h->applied >= e->end)
			snapshot_take_soon(h);
		return;
	}
	p->begun_ms = MAX(h->now.wall_ms, 1);
	p->last = MIN(e->taken, e->end);
	p->end = e->end;
	p->deleted_ms = MIN(p->new_ms, p->begun_ms);
	if (p->new_last > e->taken)
		p->new_ms = p->begun_ms;
	else
		p->new_ms = p->new_last = 0;
	/* Another cleaning must follow when these replies have expired. */
	if (e->has_replies)
		add_deletion(p, e->end, p->begun_ms);
	e->step = ERASE_WAIT;
}

static void
begin_cut(struct host *h)
{
	struct erase *e = &h->records.erase;

	e->end = e->plan.end;
	e->step =
	    retain_search_segment(h, e->plan.last) ? ERASE_LOCATE : ERASE_CUT;
}

static void
end_cleaning(struct erase *e)
{
	e->plan.begun_ms = e->plan.deleted_ms = 0;
	e->plan.last = e->plan.end = e->base = 0;
	e->is_costly = false;
	e->step = ERASE_WAIT;
}

/* Leave the deletions of this cleaning to the next one. */
static void
abandon_cleaning(struct erase *e)
{
	add_deletion(&e->plan, e->plan.last, e->plan.deleted_ms);
	end_cleaning(e);
}

/* Return true if neither the log nor a snapshot begins before an index. */
static bool
is_cut(const struct host *h, uint64_t index)
{
	return retain_has_cut(h, index) &&
	       h->records.held[h->records.count - 1].file.index >= index;
}

/* Return the time from which the copies for a cut are affordable. */
static uint64_t
get_affordable_ms(const struct host *h, uint64_t index)
{
	return h->records.erase.plan.begun_ms +
	       retain_copy_periods(h, index) * get_period_ms(h);
}

static bool
can_afford_cut(const struct host *h, uint64_t index)
{
	return h->records.erase.urgent != 0 ||
	       get_affordable_ms(h, index) <=
		   MAX(get_cut_ms(h), h->now.wall_ms);
}

/*
 * Ask for a snapshot after the one at this index, so that a start survives
 * damage in one of them.  Return true if it exists.
 */
static bool
prepare_spare_snapshot(struct host *h, uint64_t index)
{
	if (h->records.held[0].file.index > index)
		return true;
	h->records.erase.base = index;
	if (h->applied > index)
		snapshot_take_soon(h);
	return false;
}

static void
continue_cut(struct host *h)
{
	struct erase *e = &h->records.erase;
	const uint64_t index = find_snapshot(h, e->end);

	/* The snapshot is lost, or a recovery has shortened the log. */
	if (index == 0) {
		abandon_cleaning(e);
		return;
	}
	if (is_cut(h, e->end)) {
		/* The previous record of the start may be in an old segment. */
		retain_repeat_start(h);
		e->step = ERASE_COMPACT;
		e->base = 0;
		return;
	}
	e->is_costly = e->base != index && !can_afford_cut(h, index);
	if (e->is_costly) {
		e->base = 0;
		e->step = ERASE_WAIT;
		e->retry_ns =
		    h->now.mono_ns + h->opt.clean_ms / COST_CHECKS * MS_NS;
		return;
	}
	e->retry_ns = h->now.mono_ns + get_poll_ns(e);
	if (retain_prepare_cut(h, index) && prepare_spare_snapshot(h, index))
		snapshot_drop_before(h, index);
}

static void
sweep_files(struct host *h)
{
	struct erase *e = &h->records.erase;
	struct job *j;

	if (e->is_sweeping || (j = host_new_job(h, JOB_SWEEP)) == NULL)
		return;
	j->stream_log = h->records.stream_log;
	j->from = e->end;
	j->to = h->st.first - 1;
	j->request = !h->snap->receive.active && !h->snap->receive.preparing;
	e->is_sweeping = true;
	host_submit_job(h, j);
}

/* Warn once per period while a cleaning is late. */
static void
warn_if_late(struct host *h)
{
	struct erase *e = &h->records.erase;

	if (e->step == ERASE_WAIT)
		e->warned_ms = h->now.wall_ms;
	if (h->now.wall_ms < e->warned_ms + h->opt.clean_ms)
		return;
	e->warned_ms = h->now.wall_ms;
	host_log(h, HOST_WARN,
	    "event=erase_late group=%u index=%llu "
	    "advice=\"run 'raftctl doctor'\"",
	    h->group_id, (unsigned long long)e->end);
}

/* After a large deletion, the last snapshot is far too large an estimate. */
bool
erase_has_room(const struct host *h)
{
	return erase_room_allows_start(
	    h, MIN(snapshot_estimate_size(h), h->ops->used(h->fsm)));
}

static void
begin_due_step(struct host *h)
{
	struct erase *e = &h->records.erase;
	const struct erase_plan *p = &e->plan;

	/* One cleaning for all deletions copies the records only once. */
	if (p->begun_ms != 0 && e->urgent > p->last)
		abandon_cleaning(e);
	if (p->begun_ms != 0) {
		if (e->urgent != 0 || h->now.wall_ms >= get_cut_ms(h))
			begin_cut(h);
	} else if (p->new_ms != 0 &&
		   (e->urgent != 0 || h->now.wall_ms >= get_begin_ms(h)) &&
		   erase_has_room(h)) {
		if (erase_room_is_recent(h))
			begin_cleaning(h);
		else
			h->records.erase_room.awaits_measurement = true;
	}
}

static void
take_step(struct host *h)
{
	const struct erase *e = &h->records.erase;

	if (e->step == ERASE_WAIT)
		begin_due_step(h);
	else if (e->step == ERASE_TICK && h->applied > e->base)
		begin_segment(h);
	else if (e->step == ERASE_SNAPSHOT)
		await_snapshot(h);
	else if (e->step == ERASE_CUT)
		continue_cut(h);
	else if (e->step == ERASE_SWEEP)
		sweep_files(h);
}

void
erase_turn(struct host *h)
{
	h->records.erase_room.awaits_measurement = false;
	if (!erase_is_enabled(h) || h->broken || h->group.is_ended ||
	    h->log.jobs_out >= JOB_JOBS_MAX)
		return;
	update_plan(h);
	warn_if_late(h);
	if (!h->stopping && !snapshot_awaits_repair(h) &&
	    h->now.mono_ns >= h->records.erase.retry_ns)
		take_step(h);
	if (must_save(h))
		save_plan(h);
}

uint64_t
erase_deadline(const struct host *h)
{
	const struct erase *e = &h->records.erase;

	if (e->step != ERASE_WAIT || e->urgent != 0)
		return h->now.mono_ns + get_poll_ns(e);
	return e->plan.new_ms != 0 || e->plan.begun_ms != 0
		   ? h->now.mono_ns + RETRY_NS
		   : UINT64_MAX;
}

uint64_t
erase_due_ms(const struct host *h)
{
	const struct erase_plan *p = &h->records.erase.plan;

	if (p->begun_ms == 0)
		return get_begin_ms(h);
	return h->records.erase.is_costly
		   ? get_affordable_ms(
			 h, find_snapshot(h, h->records.erase.end))
		   : get_cut_ms(h);
}

/*
 * Return true if the trims up to the ordered entry need a further cleaning.  A
 * copy that was under way can have carried trimmed records past the last one.
 * They stay in that copy, even if a later copy has overwritten them.
 */
static bool
note_trims(struct host *h)
{
	struct erase *e = &h->records.erase;
	struct fsm_trimmed t;
	bool was_carried, were_filled;

	if (h->ops->trimmed == NULL)
		return false;
	t = h->ops->trimmed(h->fsm, e->ordered);
	/* Only a leader that has the order overwrites aborted records, so a
	 * follower could ask for copies without end.  It must ask once, because
	 * a snapshot does not show whether they were overwritten before. */
	if (h->st.role == RAFT_LEADER || !e->has_asked)
		t.last = MAX(t.last, t.last_aborted);
	e->has_asked = true;
	were_filled = e->has_aborted && t.last_aborted == 0;
	e->has_aborted = t.last_aborted != 0;
	was_carried = e->had_trims && t.last_carried != e->last_carried;
	e->had_trims = t.last != 0;
	e->last_carried = t.last_carried;
	/* The plan lacks the trims of earlier releases. */
	if (t.last != 0)
		add_deletion(&e->plan, t.last, h->now.wall_ms);
	return t.last != 0 || was_carried || were_filled;
}

void
erase_order(struct host *h, uint64_t index)
{
	struct erase *e = &h->records.erase;
	const bool is_repeated = index <= e->ordered;

	if (!erase_is_enabled(h) || index > h->applied ||
	    (is_repeated && e->urgent != 0))
		return;
	e->ordered = MAX(e->ordered, index);
	e->has_asked &= is_repeated;
	if (!note_trims(h) && is_repeated)
		return;
	update_plan(h);
	/* A recovery can have shortened the log since the plan was saved. */
	e->urgent = MIN(MAX(e->plan.last, e->plan.new_last), h->applied);
	e->retry_ns = 0;
	host_log(h, HOST_INFO, "event=erase_ordered group=%u index=%llu",
	    h->group_id, (unsigned long long)index);
}

/* ---- completed jobs ------------------------------------------------------ */

bool
erase_owns_job(const struct job *j)
{
	return j->kind == JOB_SAVE_FILE || j->kind == JOB_FIND_NEXT_SEGMENT ||
	       j->kind == JOB_SWEEP || (j->kind == JOB_ROLL && j->request != 0);
}

static void
save_done(struct host *h, struct job *j)
{
	struct erase *e = &h->records.erase;

	blob_unref(j->out);
	j->out = NULL;
	e->is_saving = false;
	if (j->error == 0)
		return;
	e->saved_snapshot = UINT64_MAX;
	e->save_ns = h->now.mono_ns + RETRY_NS;
}

/* Write a record, because a start ignores a segment that is still empty. */
static void
roll_done(struct host *h)
{
	records_put_number(h, RECORD_STATE, h->hard.term, h->hard.vote);
	h->records.erase.seq = h->log.job_seq + 1;
	h->records.erase.step = ERASE_SNAPSHOT;
}

static void
sweep_done(struct host *h, const struct job *j)
{
	struct erase *e = &h->records.erase;

	e->is_sweeping = false;
	if (j->error < 0) {
		e->retry_ns = h->now.mono_ns + RETRY_NS;
	} else if (j->last != 0) {
		e->swept++;
	} else if (j->from != 0) {
		snapshot_drop_stray(h, j->path);
		e->retry_ns = h->now.mono_ns + get_poll_ns(e);
	} else {
		host_log(h, HOST_INFO,
		    "event=erased group=%u index=%llu what=deleted_data",
		    h->group_id, (unsigned long long)e->plan.last);
		if (e->plan.last >= e->urgent)
			e->urgent = 0;
		end_cleaning(e);
	}
}

void
erase_job_done(struct host *h, struct job *j)
{
	struct erase *e = &h->records.erase;

	if (j->error < 0)
		host_log(h, HOST_WARN,
		    "event=erase_failed group=%u error=\"%s\" "
		    "what=deleted_data "
		    "advice=\"run 'raftctl doctor'\"",
		    h->group_id, strerror(-j->error));
	if (j->kind != JOB_SAVE_FILE)
		e->has_failed = j->error < 0;
	if (j->kind == JOB_SAVE_FILE) {
		save_done(h, j);
	} else if (j->kind == JOB_SWEEP) {
		sweep_done(h, j);
	} else if (j->error < 0) {
		e->step = ERASE_WAIT;
		e->retry_ns = h->now.mono_ns + RETRY_NS;
	} else if (j->kind == JOB_ROLL) {
		roll_done(h);
	} else {
		if (j->last > e->plan.last)
			e->end = MIN(e->end, j->last - 1);
		e->step = ERASE_CUT;
	}
}

void
erase_compact_done(struct host *h, const struct job *j)
{
	struct erase *e = &h->records.erase;

	if (e->step != ERASE_COMPACT || h->log.compact.wanted)
		return;
	e->has_failed = j->error < 0;
	e->step = e->has_failed ? ERASE_CUT : ERASE_SWEEP;
	if (e->has_failed)
		e->retry_ns = h->now.mono_ns + RETRY_NS;
}
