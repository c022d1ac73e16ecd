/*
 * repair_online.c - repair damaged files that the server finds while it runs.
 *
 * The state in memory is intact, so no other server is needed.  The log
 * continues in a new segment, and the server takes a snapshot that covers all
 * entries before that segment.  It then deletes the covered segments, including
 * the damaged one.  A damaged snapshot is moved to quarantine/ and replaced by
 * a new one.  The log itself repairs damaged segment headers (wal_roll()).
 *
 * If the server stops before the repair is complete, it finds the damage at the
 * next startup.  The server then gets the lost entries from the other members
 * (snapshot_boot.c, raftwal(5)), takes a snapshot, and deletes the damaged
 * segment.
 *
 * In a stream group, the server archives a damaged segment as usual, and then
 * repairs it with data from other members (raftwal/repair/rebuild_segment.h).
 * Damage found at startup needs this repair, too, because a leader resends only
 * the entries that the state machine lacks, not the whole segment.
 */
#include <errno.h>
#include <string.h>

#include "raftd/host/disk/repair_online.h"
#include "raftd/host/records/retain_log.h"
#include "raftwal/archive/archive_view.h"

#define RETRY_NS UINT64_C(5000000000) /* time between two attempts */

void
repair_archived(struct host *h, uint64_t from, uint64_t to)
{
	h->repair.archive_damaged = true;
	if (to > h->repair.last_unreadable)
		h->repair.last_unreadable = to;
	if (h->env.check_entries != NULL)
		h->env.check_entries(h->env.ctx, from, to);
}

void
repair_plan(struct host *h)
{
	struct archive_view past = {.under = *h->disk, .last = UINT64_MAX};
	uint64_t first = 0;
	int error = archive_view_first(
	    &past, h->group_id, wal_first_segment(h->wal), &first);

	h->repair.planned_from =
	    error < 0 || first == 0 ? h->identity.kept + 1 : first;
}

void
repair_log(struct host *h)
{
	struct online_repair *m = &h->repair;
	struct job *j;

	if (m->segment != 0 || m->rolling ||
	    (j = host_new_job(h, JOB_ROLL)) == NULL)
		return;
	m->segment = 1; /* the damaged segment is not known yet */
	m->from = m->planned_from != 0 ? m->planned_from - 1 : h->log_from;
	m->rolling = true;
	host_submit_job(h, j);
}

void
repair_roll_done(struct host *h, const struct job *j)
{
	struct online_repair *m = &h->repair;

	m->rolling = false;
	if (j->error < 0) {
		/* There is probably no space.  The next scrub finds the damage
		 * again and restarts the repair. */
		m->segment = 0;
		return;
	}
	m->segment = j->last - 1;
	m->rolled = true;
	m->snapshot_min = h->log_last;
	m->next_ns = h->now.mono_ns;
}

void
repair_compact_done(struct host *h, uint64_t first)
{
	struct online_repair *m = &h->repair;

	if (m->segment == 0 || first <= m->segment)
		return;
	host_log(h, HOST_INFO, "event=mended segment=%llu",
	    (unsigned long long)m->segment);
	m->segment = 0;
	m->rolled = false;
	m->planned_from = 0;
	if (retains(h))
		repair_archived(h, m->from, h->log_from);
}

/*
 * Return true if a snapshot can now contain all entries of the damaged
 * segments.
 */
static bool
can_cut_damage(const struct host *h)
{
	const struct online_repair *m = &h->repair;

	return m->rolled && !h->snap->running && h->applied >= m->snapshot_min;
}

/* Return true if the damage that was found at startup can be repaired now. */
static bool
can_repair_planned(const struct host *h)
{
	const struct online_repair *m = &h->repair;

	return m->planned_from != 0 && m->segment == 0 && !m->rolling &&
	       !h->damaged;
}

void
repair_turn(struct host *h)
{
	struct online_repair *m = &h->repair;

	if (m->suspects_archive) {
		m->suspects_archive = false;
		repair_archived(h, h->st.first, h->st.last);
	}
	if (can_repair_planned(h) && h->now.mono_ns >= m->next_ns) {
		m->next_ns = h->now.mono_ns + RETRY_NS;
		repair_log(h);
	}
	if (!can_cut_damage(h) || h->now.mono_ns < m->next_ns)
		return;
	m->next_ns = h->now.mono_ns + RETRY_NS;
	snapshot_take_and_cut(h);
}

uint64_t
repair_deadline(const struct host *h)
{
	const struct online_repair *m = &h->repair;

	if (can_repair_planned(h))
		return m->next_ns;
	/* can_cut_damage() only becomes true during a turn, so no deadline is
	 * needed while it is false. */
	return can_cut_damage(h) ? m->next_ns : UINT64_MAX;
}

static void
log_archive_damage(struct host *h, const struct scrub_old *o)
{
	struct online_repair *m = &h->repair;
	uint32_t group = h->group_id;

	m->archive_damaged = o->left > 0;
	m->last_unreadable = o->last_unreadable;
	if (o->left + o->mended == 0)
		return;
	m->problems++;
	host_log(h, HOST_ERROR,
	    "event=rot file=archive/%s offset=%llu group=%u problem=%s",
	    o->problem.file, (unsigned long long)o->problem.offset, group,
	    o->problem.problem);
	if (o->mended > 0)
		host_log(h, HOST_INFO, "event=mended group=%u archived=%u",
		    group, o->mended);
	if (o->left > 0)
		host_log(h, HOST_ERROR,
		    "event=mend_failed group=%u archived=%u segment=%llu "
		    "error=\"%.200s\"",
		    group, o->left, (unsigned long long)o->segment, o->why);
}

static bool
is_missing(struct disk *d, const char *path)
{
	struct disk_file *f;
	int error = d->ops->open(d->ctx, path, DISK_READ, &f);

	if (error == 0)
		d->ops->close(d->ctx, f);
	return error == -ENOENT;
}

/* Give up the snapshots that are damaged, and those whose file was deleted. */
static void
drop_bad_snapshots(struct host *h, const struct scrub_result *r)
{
	const struct snapshots *s = h->snap;

	for (unsigned i = 0; i < r->snapshots; i++) {
		h->repair.problems++;
		snapshot_replace_damaged(h, r->snapshot[i]);
	}
	for (unsigned i = s->count; i > 0; i--) {
		if (!is_missing(h->disk, s->held[i - 1].file.path))
			continue;
		h->repair.problems++;
		snapshot_replace_lost(h, i - 1);
	}
}

void
host_scrubbed(struct host *h, const struct scrub_result *r)
{
	struct online_repair *m = &h->repair;

	if (r->is_snapshots_only) {
		if (!h->broken)
			drop_bad_snapshots(h, r);
		return;
	}
	if (retains(h) && r->error == 0)
		log_archive_damage(h, &r->old);
	if (r->is_part)
		return;
	m->scrubs++;
	host_log(h, r->error < 0 ? HOST_WARN : HOST_INFO,
	    "event=scrub bytes=%llu ms=%llu log=%s snapshots_damaged=%u "
	    "result=\"%s\"",
	    (unsigned long long)r->bytes, (unsigned long long)r->ms,
	    r->log_damaged ? "damaged" : "whole", r->snapshots,
	    strerror(-r->error));
	if (h->broken)
		return;
	drop_bad_snapshots(h, r);
	if (!r->log_damaged)
		return;
	m->problems++;
	host_log(h, HOST_ERROR,
	    "event=rot file=%s offset=%llu group=%u index=%llu problem=%s",
	    r->problem.file, (unsigned long long)r->problem.offset,
	    r->problem.group, (unsigned long long)r->problem.index,
	    r->problem.problem);
	repair_log(h);
}
