/*
 * snapshots.c - take snapshots, keep the two newest, delete the log entries
 * that the snapshots contain, and install a snapshot from the leader.
 */
#include "raftd/host/snapshots/snapshots.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshot_timing.h"

#define RETRY_FIRST_NS UINT64_C(5000000000)
#define RETRY_DOUBLINGS_MAX 6
#define ROOM_MIN (64u << 20) /* space to free if no snapshot exists yet */
#define RUNNING_POLL_NS UINT64_C(50000000)
#define STRAY_RETRY_NS UINT64_C(60000000000)
/*
 * Longest pause between the deletion of one segment and the next.  The pause
 * lets waiting writes run.
 */
#define COMPACT_NS_MAX UINT64_C(20000000)

/* ---- content ----------------------------------------------------------- */

/*
 * Fill in the header of a snapshot of the current state.
 *
 * Servers that take a snapshot at the same index must write the same bytes, so
 * that one server can complete a transfer that another began.  The header
 * therefore contains only times from the log, not from the local clock.
 */
static void
put_digest(struct fsm_digest d, uint8_t out[16])
{
	for (int i = 0; i < 8; i++) {
		out[i] = (uint8_t)(d.hi >> (56 - 8 * i));
		out[8 + i] = (uint8_t)(d.lo >> (56 - 8 * i));
	}
}

static void
fill_meta(struct host *h, const struct config_at *c, struct snap_meta *m)
{
	struct mp_buf *config = &h->snap->config;

	mp_buf_reset(config);
	config_put(config, &c->e);
	*m = (struct snap_meta){.group = h->group_id,
	    .index = h->applied,
	    .term = raft_term_at(h->raft, h->applied),
	    .rev = h->ops->rev(h->fsm),
	    .level = h->ops->rules(h->fsm).level,
	    .stamp = h->state.applied_stamp,
	    .created_ms = h->state.applied_stamp + h->clock.offset,
	    .config = config->data,
	    .config_len = (uint32_t)config->len,
	    .config_index = c->index};
	put_digest(h->ops->digest(h->fsm), m->digest);
	memcpy(m->cluster, h->identity.cluster, sizeof(m->cluster));
}

int
snapshot_read_state(void *ctx, struct snap_reader *r)
{
	struct snap_state *into = ctx;

	into->meta = *snap_reader_meta(r);
	if (config_read(mp_span(into->meta.config, into->meta.config_len),
		&into->config) < 0)
		return -EBADMSG;
	return into->ops->load(into->fsm, snap_read, r);
}

struct snap_state *
snapshot_state_new(const struct host *h)
{
	struct snap_state *into = calloc(1, sizeof(*into));

	if (into == NULL)
		return NULL;
	into->ops = h->ops;
	into->fsm = host_new_fsm(h);
	if (into->fsm == NULL) {
		free(into);
		return NULL;
	}
	return into;
}

void
snapshot_state_free(void *arg)
{
	struct snap_state *into = arg;

	if (into == NULL)
		return;
	if (into->fsm != NULL)
		into->ops->free(into->fsm);
	free(into);
}

/* ---- keeping ----------------------------------------------------------- */

static bool
wants_snapshot(const struct request *r)
{
	return r->kind == REQUEST_SNAPSHOT || r->kind == REQUEST_COMPACT;
}

static void
log_drop_error(struct host *h, const char *path, int error)
{
	if (error == 0 || error == -ENOENT)
		return;
	h->snap->stray_ns = h->now.mono_ns + STRAY_RETRY_NS;
	host_log(h, HOST_WARN,
	    "event=snapshot_unlink group=%u file=%s error=\"%s\" "
	    "advice=\"check the permissions and the disk\"",
	    h->group_id, path, strerror(-error));
}

bool
snapshot_submit_drop(struct host *h, enum job_kind kind, const char *path)
{
	struct job *j = host_new_job(h, kind);

	if (j == NULL)
		return false;
	(void)snprintf(j->path, sizeof(j->path), "%s", path);
	h->snap->drop_jobs++;
	host_submit_job(h, j);
	return true;
}

/* Delete a snapshot.  One job renames it, and others shorten it in steps. */
static void
remove_file(struct host *h, const char *path)
{
	if (snapshot_submit_drop(h, JOB_SNAP_RETIRE, path))
		h->snap->retire_jobs++;
	else
		log_drop_error(h, path, -ENOMEM);
}

/*
 * Answer the requests that have waited for the last rename.  A script that
 * copies the snapshots after the answer then finds no file that is about to go.
 */
static void
retire_done(struct host *h)
{
	struct request *r, *tmp;

	if (--h->snap->retire_jobs > 0)
		return;
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_READY], link, tmp)
		if (wants_snapshot(r) && r->index == AWAITS_RETIRE)
			r->index = ANSWER_NOW;
}

static void
archive_or_remove(struct host *h, const char *path)
{
	if (!h->log.archives || !snapshot_submit_drop(h, JOB_ARCHIVE, path))
		remove_file(h, path);
}

void
snapshot_drop_stray(struct host *h, const char *path)
{
	const struct snapshots *s = h->snap;

	/* A job may still be writing, moving or deleting the file. */
	if (s->running || s->drop_jobs > 0 || h->now.mono_ns < s->stray_ns)
		return;
	for (unsigned i = 0; i < h->records.count; i++)
		if (strcmp(h->records.held[i].file.path, path) == 0)
			return;
	/* Neither archive nor shorten it: it may be damaged or read-only. */
	if (snapshot_submit_drop(h, JOB_SNAP_DISCARD, path))
		host_log(h, HOST_INFO, "event=snapshot_stray group=%u file=%s",
		    h->group_id, path);
}

void
snapshot_drop_done(struct host *h, const struct job *j)
{
	char path[SNAP_PATH_LEN];

	memcpy(path, j->path, sizeof(path));
	if (j->kind != JOB_ARCHIVE || path[0] != '\0')
		h->snap->drop_jobs--;
	if (j->kind == JOB_SNAP_RETIRE)
		retire_done(h);
	if (j->kind == JOB_SNAP_QUARANTINE) {
		h->snap->repair_jobs--;
		snapshot_log_quarantine(h, path, j->error);
	} else if (j->kind == JOB_ARCHIVE) {
		if (j->error < 0 && j->error != -ENOENT) {
			host_log(h, HOST_ERROR,
			    "event=archive_failed group=%u file=%s "
			    "error=\"%s\" "
			    "advice=\"'raftsnap --at' cannot reach as far "
			    "back: check archive/ and its disk\"",
			    h->group_id, path, strerror(-j->error));
			remove_file(h, path);
		}
		/* Space was freed: retry the snapshot before the log uses
		 * the space. */
		if (path[0] == '\0' && j->last > 0)
			h->snap->retry_ns = 0;
		else if (j->last > 0)
			archive_or_remove(h, path);
	} else if (j->error < 0) {
		log_drop_error(h, path, j->error);
	} else if (j->last > 0) {
		(void)snapshot_submit_drop(h, JOB_SNAP_DROP, path);
	} else if (h->log.space.is_short) {
		h->snap->retry_ns = 0; /* space was freed, so retry now */
	}
}

void
snapshot_log_quarantine(struct host *h, const char *path, int error)
{
	host_log(h, error < 0 ? HOST_ERROR : HOST_WARN,
	    "event=quarantine file=%s result=\"%s\" what=snapshot", path,
	    error < 0 ? strerror(-error) : "moved");
}

static void
quarantine_file(struct host *h, const char *path)
{
	if (snapshot_submit_drop(h, JOB_SNAP_QUARANTINE, path))
		h->snap->repair_jobs++;
	else
		snapshot_log_quarantine(h, path, -ENOMEM);
}

void
snapshot_add(struct host *h, const struct snap_held *held)
{
	struct records_state *kept = &h->records;
	struct snapshots *s = h->snap;
	unsigned at = 0;

	while (at < kept->count && kept->held[at].file.index > held->file.index)
		at++;
	if (at < kept->count && kept->held[at].file.index == held->file.index) {
		kept->held[at] = *held;
		return;
	}
	if (kept->count == SNAP_HELD_MAX) {
		archive_or_remove(h, kept->held[kept->count - 1].file.path);
		kept->count--;
		at = at > kept->count ? kept->count : at;
	}
	if (at == 0)
		s->used = h->ops->used(h->fsm);
	memmove(kept->held + at + 1, kept->held + at,
	    (kept->count - at) * sizeof(kept->held[0]));
	kept->held[at] = *held;
	kept->count++;
}

static void
forget_snapshot(struct host *h, unsigned i)
{
	struct snap_held *held = h->records.held;

	if (i > 0)
		held[i - 1].log_bytes += held[i].log_bytes;
	h->records.count--;
	memmove(held + i, held + i + 1, (h->records.count - i) * sizeof(*held));
}

static void
drop_snapshot(struct host *h, unsigned i)
{
	archive_or_remove(h, h->records.held[i].file.path);
	forget_snapshot(h, i);
}

static void
drop_old_files(struct host *h)
{
	const struct transfers t = snapshot_transfers(h);
	unsigned i = 0;

	while (retain_find_unneeded(h, &t, &i))
		drop_snapshot(h, i);
}

/* ---- disk space -------------------------------------------------------- */

/*
 * Estimate the size of the next snapshot: a little more than the newest one,
 * plus the growth of the store since then.  Count at most the size of the log
 * as growth.  The estimate is usually too high, because a snapshot file is much
 * smaller than the store in memory.
 */
uint64_t
snapshot_estimate_size(const struct host *h)
{
	const struct snapshots *s = h->snap;
	uint64_t last = 0, before = 0, used = h->ops->used(h->fsm), more;

	if (h->records.count > 0) {
		last = h->records.held[0].sum.file_len;
		before = s->used;
	}
	more = used > before ? used - before : 0;
	return last + last / 32 +
	       (more < h->log.space.log_bytes ? more : h->log.space.log_bytes);
}

/* Return true if there may soon be no space for the next snapshot. */
static bool
is_space_low(const struct host *h)
{
	const uint64_t freed = retain_freed_by_snapshot(h);

	return h->opt.snapshot_bytes != 0 && freed != 0 &&
	       h->log.space.free_bytes < snapshot_estimate_size(h) + freed;
}

/*
 * Return true if a snapshot should be taken now, while there is space for it.
 * The log must have grown since the last snapshot, because a snapshot frees
 * nothing if unrelated files are filling the disk.
 */
static bool
is_urgent(const struct host *h)
{
	return is_space_low(h) &&
	       h->log.space.free_bytes >= snapshot_estimate_size(h) &&
	       h->log.space.log_bytes >=
		   h->log.space.log_least + 2 * wal_segment_size(h->wal);
}

/*
 * Return how large the log may get while a snapshot is written.  Leave room for
 * two more segments, because the storage layer may already be allocating them.
 */
static uint64_t
get_log_limit(const struct host *h)
{
	uint64_t need = snapshot_estimate_size(h), most;

	if (!is_space_low(h) || h->log.space.free_bytes < need)
		return UINT64_MAX;
	most = h->log.space.free_bytes - need;
	need = 2 * h->opt.wal_segment_size;
	return h->log.space.log_bytes + (most > need ? most - need : 0);
}

/* ---- cutting the log --------------------------------------------------- */

/* Let the core forget the entries up to an index. */
static void
report_saved(struct host *h, uint64_t index)
{
	struct raft_event ev = {
	    .type = RAFT_EV_SNAPSHOT_SAVED, .now = {h->now.mono_ns}};

	ev.u.snapshot.index = index;
	core_handle_event(h, &ev);
	core_refresh_status(h);
}

static void
forget_entries(struct host *h, uint64_t to)
{
	const uint64_t before = h->st.first;

	if (to + 1 <= before)
		return;
	report_saved(h, to);
	if (h->st.first == before)
		return;
	host_log(h, HOST_INFO, "event=log_cut group=%u first=%llu last=%llu",
	    h->group_id, (unsigned long long)h->st.first,
	    (unsigned long long)h->st.last);
	records_put_start(h, RECORD_START);
}

static void
cut_log(struct host *h, bool to_newest)
{
	const struct transfers t = snapshot_transfers(h);

	forget_entries(h, retain_cut(h, to_newest, &t));
}

/*
 * Return the time at which the next segment may be deleted.  The pause between
 * deletions shrinks as the backlog grows.  Most of the backlog must be deleted
 * before the next cut, because otherwise the log would grow without limit.
 */
static uint64_t
next_compact_ns(const struct host *h)
{
	const struct compaction *c = &h->log.compact;
	uint64_t ns = c->cut_every_ns / 2 / (c->left + 1);

	if (is_space_low(h))
		return c->asked_ns;
	return c->asked_ns + (ns < COMPACT_NS_MAX ? ns : COMPACT_NS_MAX);
}

static void
compact_turn(struct host *h)
{
	struct compaction *c = &h->log.compact;
	struct job *j;

	if (!c->wanted || h->log.stored_seq < c->seq ||
	    h->now.mono_ns < next_compact_ns(h))
		return;
	j = host_new_job(h, JOB_COMPACT);
	if (j == NULL)
		return;
	c->wanted = false;
	c->asked_ns = h->now.mono_ns;
	host_submit_job(h, j);
}

/* ---- taking ------------------------------------------------------------ */

static void
answer_waiting(struct host *h, int error)
{
	struct request_queue *q = &h->requests.queue[REQUEST_READY];
	struct request *r, *tmp;

	TAILQ_FOREACH_SAFE (r, q, link, tmp) {
		if (!wants_snapshot(r) || !request_is_begun(r))
			continue;
		if (error == 0 && h->snap->retire_jobs > 0)
			r->index = AWAITS_RETIRE;
		else if (error == 0)
			r->index = ANSWER_NOW;
		else
			answer_error(h, r,
			    error == -ENOSPC ? WIRE_NOSPACE : WIRE_NOT_APPLIED,
			    "the snapshot could not be written: %s",
			    strerror(-error));
	}
}

/* Delete the old snapshots that can be spared if space is short. */
static void
drop_stale(struct host *h)
{
	const struct transfers t = snapshot_transfers(h);

	while (retain_can_spare_oldest(h, &t))
		drop_snapshot(h, h->records.count - 1);
}

void
snapshot_make_room(struct host *h, uint64_t bytes)
{
	struct job *j;

	drop_stale(h);
	j = h->log.archives ? host_new_job(h, JOB_ARCHIVE) : NULL;
	if (j == NULL)
		return;
	j->path[0] = '\0';
	j->from = bytes;
	host_submit_job(h, j);
}

bool
snapshot_retry_runs(const struct host *h)
{
	return h->snap->running && h->snap->failures > 0;
}

static void
handle_failure(struct host *h, int error)
{
	struct snapshots *s = h->snap;
	uint64_t wait = RETRY_FIRST_NS;

	h->counters.snapshots_failed++;
	s->requested = s->cut_requested = false;
	/* Restore these values, so that the next snapshot need not wait until
	 * the log has grown again. */
	s->bytes_at = s->bytes_before;
	s->disk_at = s->disk_before;
	h->state.index_at = s->index_before;
	if (s->failures < RETRY_DOUBLINGS_MAX)
		s->failures++;
	wait <<= s->failures - 1;
	if (job_is_nospace(error))
		snapshot_make_room(h, h->records.count > 0
					  ? 2 * h->records.held[0].sum.file_len
					  : ROOM_MIN);
	s->retry_ns = h->now.mono_ns + wait;
	host_log(h, HOST_ERROR,
	    "event=snapshot_failed group=%u index=%llu error=\"%s\" "
	    "retry_ms=%llu "
	    "advice=\"the server retries: check the free space and the "
	    "memory\"",
	    h->group_id, (unsigned long long)s->index, strerror(-error),
	    (unsigned long long)(wait / 1000000));
	answer_waiting(h, error);
}

static void
handle_end(struct host *h)
{
	struct snapshots *s = h->snap;
	struct snap_held held = {.sum = s->sum,
	    .log_bytes = s->bytes_at - s->bytes_before,
	    .file = {.group = h->group_id, .term = s->term, .index = s->index}};
	int error = s->result;

	s->running = s->done = false;
	h->log.space.log_most = UINT64_MAX;
	s->ended_ns = h->now.mono_ns;
	snap_path(h->group_id, s->term, s->index, held.file.path);
	/* Quarantine a damaged file here, because it already has its final name
	 * and no other code would remove it.  After any other error, keep the
	 * file, because it may be intact and usable at the next startup. */
	if (error == -EBADMSG)
		quarantine_file(h, held.file.path);
	h->ops->image_end(h->fsm);
	if (s->receive.finishing)
		snapshot_load_received(h);
	if (error < 0) {
		handle_failure(h, error);
		return;
	}
	s->failures = 0;
	h->log.space.log_least = h->log.space.log_bytes;
	h->counters.snapshots++;
	snapshot_add(h, &held);
	if (h->records.held[0].file.index == s->index)
		s->used = s->used_begun;
	host_log(h, HOST_INFO,
	    "event=snapshot group=%u index=%llu term=%llu bytes=%llu "
	    "file_bytes=%llu ms=%llu stall_us=%llu",
	    h->group_id, (unsigned long long)s->index,
	    (unsigned long long)s->term, (unsigned long long)held.sum.plain_len,
	    (unsigned long long)held.sum.file_len,
	    (unsigned long long)((h->now.mono_ns - s->started_ns) / 1000000),
	    (unsigned long long)s->stall_ns / 1000);
	drop_old_files(h);
	cut_log(h, s->cut_requested);
	s->requested = s->cut_requested = false;
	answer_waiting(h, 0);
}

/*
 * Return true if the disk is full, and a new snapshot would allow this server
 * to delete entries from the log.  A new snapshot is useless if an existing one
 * covers all entries that were durable when the disk became full.
 */
static bool
can_free_log(const struct host *h)
{
	return h->log.space.is_short && h->opt.snapshot_bytes != 0 &&
	       (h->records.count == 0 ||
		   h->records.held[0].file.index < h->log.space.last);
}

/*
 * Return by how many bytes the log has grown since the last snapshot began.
 * The disk space is usually the larger number, because each write is padded.
 * The applied bytes are larger if many entries were written before that
 * snapshot, but applied after it.
 */
static uint64_t
get_growth(const struct host *h)
{
	uint64_t disk = wal_growth(h->wal) - h->snap->disk_at;
	uint64_t applied = h->state.applied_bytes - h->snap->bytes_at;

	return disk > applied ? disk : applied;
}

/*
 * Return true if a full disk should archive what was written into its reserve.
 * Only the archive frees the unused ends of segments.  Large copies leave so
 * much unused that the next ones would not fit.
 */
static bool
wastes_reserve(const struct host *h)
{
	const uint64_t reserve = pressure_reserve(h);

	return h->log.space.is_short && h->opt.snapshot_bytes != 0 &&
	       reserve != 0 && get_growth(h) >= reserve / 4;
}

static bool
is_due(const struct host *h)
{
	const struct records_state *kept = &h->records;
	const struct snapshots *s = h->snap;
	const struct host_options *o = &h->opt;
	const struct pace pace = {.limit = o->snapshot_bytes,
	    .last = kept->count > 0 ? kept->held[0].sum.file_len : 0,
	    .server = o->id,
	    .began_ns = retain_allows_pause(h) ? s->started_ns : s->ended_ns,
	    .ended_ns = s->ended_ns};

	if (h->env.snapshot_start == NULL || s->running || h->stopping ||
	    s->receive.finishing || s->repair_jobs > 0 || h->applied == 0 ||
	    (kept->count > 0 && h->applied <= kept->held[0].file.index))
		return false;
	if (s->requested)
		return true;
	if (h->now.mono_ns < s->retry_ns)
		return false;
	return can_free_log(h) || wastes_reserve(h) || is_urgent(h) ||
	       snapshot_is_due(&pace, get_growth(h), h->now.mono_ns) ||
	       (o->snapshot_entries != 0 &&
		   h->applied - h->state.index_at >= o->snapshot_entries);
}

/* Record the longest time for which a snapshot blocked all requests. */
static void
measure_stall(struct host *h, uint64_t since_ns)
{
	const struct host_env *env = &h->env;
	uint64_t took = env->clock(env->ctx) - since_ns;

	if (took > h->snap->stall_ns)
		h->snap->stall_ns = took;
}

static void
start_snapshot(struct host *h)
{
	const struct config_at *c = group_config_at(h, h->applied);
	struct snapshots *s = h->snap;
	uint64_t before = h->env.clock(h->env.ctx), log_most;
	int error;

	if (c == NULL || raft_term_at(h->raft, h->applied) == 0 ||
	    host_has_paused_entry(h))
		return; /* try again in a later turn */
	if (!retain_may_save(h))
		return;
	fill_meta(h, c, &s->meta);
	s->index = s->meta.index;
	s->term = s->meta.term;
	s->started_ns = h->now.mono_ns;
	s->bytes_before = s->bytes_at;
	s->disk_before = s->disk_at;
	s->index_before = h->state.index_at;
	s->bytes_at = h->state.applied_bytes;
	s->disk_at = wal_growth(h->wal);
	h->state.index_at = h->applied;
	log_most = get_log_limit(h);
	s->used_begun = h->ops->used(h->fsm);
	s->stall_ns = s->written_bytes = 0;
	error = s->config.failed ? -ENOMEM : h->ops->image(h->fsm);
	if (error == 0) {
		error = h->env.snapshot_start(h->env.ctx, &s->meta);
		if (error < 0)
			h->ops->image_end(h->fsm);
	}
	measure_stall(h, before);
	s->running = error == 0;
	if (s->running)
		h->log.space.log_most = log_most;
	if (error < 0) {
		s->ended_ns = s->started_ns;
		handle_failure(h, error);
	}
}

int
host_snapshot_read(struct host *h, struct mp_buf *b, size_t want)
{
	uint64_t before = h->env.clock(h->env.ctx);
	size_t len = b->len;
	int more;

	if (!h->snap->running)
		return -ECANCELED;
	more = h->ops->image_read(h->fsm, b, want);
	h->snap->written_bytes += b->len - len;
	measure_stall(h, before);
	return more;
}

void
host_snapshot_done(struct host *h, int error, const struct snap_sum *sum)
{
	struct snapshots *s = h->snap;

	if (!s->running)
		return;
	s->done = true;
	s->result = error;
	if (error == 0)
		s->sum = *sum;
}

/* Do what records/ asks for: take a snapshot, or advance the base. */
static void
keep_records(struct host *h)
{
	const struct transfers t = snapshot_transfers(h);
	uint64_t base;

	if (retain_watch_lack(h) && h->now.mono_ns >= h->snap->retry_ns)
		h->snap->requested = true;
	base = retain_save_next_base(h, &t);
	if (base == 0)
		return;
	report_saved(h, base);
	retain_base_moved(h);
}

void
snapshot_turn(struct host *h)
{
	struct snapshots *s = h->snap;

	if (h->broken)
		return;
	core_refresh_status(h);
	/* The previous run may have left old segments to delete. */
	if (!s->begun)
		retain_repeat_start(h);
	if (!s->begun && h->records.count > 0)
		s->used = h->ops->used(h->fsm); /* size of the loaded state */
	s->begun = true;
	if (s->done)
		handle_end(h);
	/* On a full disk, delete the log entries that the newest snapshot
	 * contains, even if that snapshot was taken before the disk became
	 * full. */
	if (h->log.space.is_short)
		cut_log(h, true);
	if (is_space_low(h))
		drop_stale(h);
	s->cut_requested |= is_urgent(h);
	if (is_due(h))
		start_snapshot(h);
	keep_records(h);
	compact_turn(h);
	snapshot_send_turn(h);
}

uint64_t
snapshot_deadline(const struct host *h)
{
	const struct snapshots *s = h->snap;
	uint64_t now = h->now.mono_ns;

	if (h->log.compact.wanted && next_compact_ns(h) > now)
		return next_compact_ns(h);
	if (s->done || s->running || h->log.compact.wanted ||
	    snapshot_transfers(h).count > 0)
		return now + RUNNING_POLL_NS;
	return UINT64_MAX;
}

/* ---- requests ---------------------------------------------------------- */

void
snapshot_request(struct host *h, struct request *r)
{
	struct snapshots *s = h->snap;
	bool compact = r->kind == REQUEST_COMPACT, newest;

	if (!snapshot_download_options(r->params, &newest)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: expected [{newest, level}]");
		return;
	}
	if (h->env.snapshot_start == NULL || h->applied == 0) {
		answer_error(h, r, WIRE_NOT_APPLIED,
		    "nothing to snapshot: no entry was applied yet");
		return;
	}
	r->index = UINT64_MAX;
	request_move(h, r, REQUEST_READY);
	if (newest && h->records.count > 0) {
		r->index = ANSWER_NOW;
		return;
	}
	if (s->running) {
		/* Answer when the running snapshot ends; do not take
		 * another. */
		s->cut_requested |= compact;
		return;
	}
	if (h->records.count > 0 &&
	    h->applied <= h->records.held[0].file.index) {
		if (compact)
			cut_log(h, true);
		r->index = ANSWER_NOW;
		return;
	}
	s->requested = true;
	s->cut_requested |= compact;
}

void
snapshot_put_state(struct host *h, struct mp_buf *b)
{
	struct records_state *kept = &h->records;
	const struct snapshots *s = h->snap;

	mp_put_map(b, 8);
	mp_put_kv_u64(b, "count", kept->count);
	if (kept->count > 0) {
		mp_put_kv_u64(b, "index", kept->held[0].file.index);
		mp_put_kv_u64(b, "bytes", kept->held[0].sum.file_len);
	} else {
		mp_put_kv_nil(b, "index");
		mp_put_kv_nil(b, "bytes");
	}
	mp_put_kv_bool(b, "running", s->running);
	mp_put_kv_u64(b, "written_bytes", s->running ? s->written_bytes : 0);
	mp_put_kv_u64(b, "sent_bytes", s->sent_bytes);
	mp_put_kv_u64(b, "received_bytes", s->received_bytes);
	snapshot_receive_put(h, b);
}

void
snapshot_take_and_cut(struct host *h)
{
	struct snapshots *s = h->snap;

	if (h->records.count > 0 &&
	    h->applied <= h->records.held[0].file.index) {
		cut_log(h, true);
		/* cut_log() does nothing if the log already begins after this
		 * snapshot.  In that case, write the START record again, so
		 * that old segments are deleted. */
		if (!h->log.compact.wanted)
			records_put_start(h, RECORD_START);
		return;
	}
	s->requested = s->cut_requested = true;
}

void
snapshot_take_soon(struct host *h)
{
	if (!h->snap->running && h->now.mono_ns >= h->snap->retry_ns)
		h->snap->requested = true;
}

bool
snapshot_awaits_repair(const struct host *h)
{
	const struct damage *d = &h->records.damage;

	return h->log.keeps_log || h->log.damaged || d->segment != 0 ||
	       d->planned_from != 0 || h->snap->repair_jobs > 0;
}

void
snapshot_drop_before(struct host *h, uint64_t index)
{
	const struct transfers t = snapshot_transfers(h);

	forget_entries(h, retain_cut_to(h, index, &t));
	drop_old_files(h);
	drop_stale(h);
}

void
snapshot_check_all(struct host *h)
{
	if (h->env.check_snapshots != NULL)
		h->env.check_snapshots(h->env.ctx);
}

/*
 * Forget snapshot i, and take a new one.  At startup the server needs a
 * snapshot that contains all entries before the beginning of the log.
 */
static void
replace_snapshot(struct host *h, unsigned i)
{
	forget_snapshot(h, i);
	h->snap->requested = true;
}

void
snapshot_replace_damaged(struct host *h, const char *path)
{
	for (unsigned i = 0; i < h->records.count; i++) {
		if (strcmp(h->records.held[i].file.path, path) != 0)
			continue;
		host_log(h, HOST_ERROR,
		    "event=snapshot_damaged group=%u file=%s "
		    "advice=\"check the disk and the kernel's log\"",
		    h->group_id, path);
		quarantine_file(h, path);
		replace_snapshot(h, i);
		return;
	}
}

void
snapshot_find_lost(struct host *h)
{
	const size_t len = (size_t)h->records.count * SNAP_PATH_LEN;
	struct job *j;

	/* On a slow disk, further searches would fill the queue. */
	if (len == 0 || h->snap->is_finding_lost ||
	    (j = host_new_read(h, JOB_SNAP_FIND_LOST, len)) == NULL)
		return;
	h->snap->is_finding_lost = true;
	for (size_t i = 0; i < h->records.count; i++)
		memcpy(j->out->data + i * SNAP_PATH_LEN,
		    h->records.held[i].file.path, SNAP_PATH_LEN);
	j->out->len = len;
	h->snap->repair_jobs++;
	host_submit_job(h, j);
}

static bool
is_lost(const struct job *j, const char *path)
{
	for (size_t at = 0; at < j->out->len; at += SNAP_PATH_LEN)
		if (strcmp((const char *)j->out->data + at, path) == 0)
			return true;
	return false;
}

unsigned
snapshot_replace_lost(struct host *h, struct job *j)
{
	const unsigned before = h->records.count;

	h->snap->repair_jobs--;
	h->snap->is_finding_lost = false;
	for (unsigned i = before; i-- > 0;) {
		const char *path = h->records.held[i].file.path;

		if (!is_lost(j, path))
			continue;
		host_log(h, HOST_ERROR,
		    "event=snapshot_lost group=%u file=%s "
		    "advice=\"check the disk and the kernel's log\"",
		    h->group_id, path);
		replace_snapshot(h, i);
	}
	blob_unref(j->out);
	j->out = NULL;
	return before - h->records.count;
}

/* ---- installing -------------------------------------------------------- */

/*
 * Fail the requests whose entries were in the replaced log.  Their outcome is
 * unknown.
 */
static void
fail_pending(struct host *h)
{
	struct request *r;

	while ((r = TAILQ_FIRST(&h->requests.queue[REQUEST_PENDING])) != NULL)
		answer_error(h, r, WIRE_UNKNOWN,
		    "the request was written to the log at index %llu, but a "
		    "snapshot from the leader has replaced the log",
		    (unsigned long long)r->index);
}

/*
 * Submit a storage job that frees the state, because freeing a large state
 * takes as long as loading it.
 */
static void
release_state(struct host *h, struct snap_state *old)
{
	struct job *j = host_new_job(h, JOB_RELEASE);

	if (j == NULL) {
		snapshot_state_free(old);
		return;
	}
	j->release = snapshot_state_free;
	j->into = old;
	host_submit_job(h, j);
}

/* Replace the current state with the loaded one, and free the old state. */
static void
replace_state(struct host *h, struct snap_state *into)
{
	const struct snap_meta *m = &into->meta;
	struct fsm *old = h->fsm;

	/* The skipped entries may have deleted data in the old files. */
	if (h->log.last > 1)
		h->records.erase.unseen = m->index;
	fail_pending(h);
	assert(!h->snap->running);
	/* The leader's snapshot also serves those who have asked for one. */
	h->snap->requested = h->snap->cut_requested = false;
	answer_waiting(h, 0);
	h->fsm = into->fsm;
	into->fsm = old;
	h->applied = m->index;
	assert(h->commit == m->index);
	recent_reset(&h->recent, m->index + 1);
	h->log.last = m->index;
	h->log.last_term = m->term;
	h->state.applied_stamp = m->stamp;
	h->clock.offset = m->created_ms - m->stamp;
	replicated_set_stamp(h, m->stamp);
	h->group.config[0].index = m->config_index;
	h->group.config[0].e = into->config;
	h->group.config_count = 1;
	h->snap->bytes_at = h->state.applied_bytes;
	h->snap->disk_at = wal_growth(h->wal);
	h->state.index_at = h->applied;
	core_refresh_status(h);
	retain_set_snapshot(h, m);
	records_put_start(h, RECORD_RESET);
	host_update_links(h);
	release_state(h, into);
}

bool
snapshot_install(struct host *h, struct snap_state *into)
{
	struct raft_event ev = {
	    .type = RAFT_EV_SNAPSHOT_RECEIVED, .now = {h->now.mono_ns}};
	bool installed;

	ev.u.snapshot.index = into->meta.index;
	ev.u.snapshot.term = into->meta.term;
	ev.u.snapshot.config_index = into->meta.config_index;
	ev.u.snapshot.config = into->config.config;
	retain_expect_snapshot(h, into->meta.index);
	installed = core_install_snapshot(h, &ev);
	host_log(h, HOST_INFO,
	    "event=snapshot_install group=%u index=%llu term=%llu used=%d",
	    h->group_id, (unsigned long long)into->meta.index,
	    (unsigned long long)into->meta.term, installed);
	if (installed)
		replace_state(h, into);
	retain_check(h);
	return installed;
}
