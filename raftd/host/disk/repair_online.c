/*
 * repair_online.c - repair damaged files that the server finds while it runs.
 *
 * The state in memory is intact, so no other server is needed.  The log
 * continues in a new segment, and the server takes a snapshot that covers all
 * entries before that segment.  It then deletes the covered segments, including
 * the damaged one.  A damaged snapshot is moved to quarantine/ and replaced by
 * a new one.  The log itself repairs damaged segment headers (wal_roll()).
 *
 * Writes to a deleted file succeed, so a job regularly checks that the files
 * exist.  A deleted segment or snapshot gets the same repair as a damaged one.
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
#include <stdio.h>
#include <string.h>

#include "raftd/host/disk/repair_online.h"

#include "raftd/host/log/log.h"
#include "raftd/host/records/watch_archive.h"
#include "raftd/host/snapshots/snapshots.h"

#define RETRY_NS UINT64_C(5000000000) /* time between two attempts */

void
repair_roll_done(struct host *h, const struct job *j)
{
	struct online_repair *m = &h->disk_state.repair;

	h->records.damage.rolling = false;
	if (j->error == -ENOENT)
		host_fail(h, 74, "the data directory was deleted");
	if (j->error < 0) {
		/* There is probably no space.  The damage remains. */
		h->records.damage.segment = 0;
		h->records.damage.planned_from = h->records.damage.from + 1;
		m->next_ns = h->now.mono_ns + RETRY_NS;
		return;
	}
	h->records.damage.segment = j->last - 1;
	m->rolled = true;
	m->snapshot_min = h->log.last;
	m->next_ns = h->now.mono_ns;
}

void
repair_compact_done(struct host *h, uint64_t first)
{
	struct damage *d = &h->records.damage;
	struct online_repair *m = &h->disk_state.repair;

	if (d->segment == 0 || first <= d->segment)
		return;
	host_log(h, HOST_INFO, "event=mended segment=%llu",
	    (unsigned long long)d->segment);
	d->segment = 0;
	m->rolled = false;
	d->planned_from = 0;
	repair_check_cut(h);
}

/*
 * Return true if a snapshot can now contain all entries of the damaged
 * segments.
 */
static bool
can_cut_damage(const struct host *h)
{
	const struct online_repair *m = &h->disk_state.repair;

	return m->rolled && !h->snap->running && h->applied >= m->snapshot_min;
}

/* Return true if a repair that had to wait can begin now. */
static bool
can_repair_planned(const struct host *h)
{
	return h->records.damage.planned_from != 0 &&
	       h->records.damage.segment == 0 && !h->records.damage.rolling &&
	       !h->log.damaged;
}

static uint64_t
next_search_ns(const struct host *h)
{
	const struct online_repair *m = &h->disk_state.repair;

	return h->opt.search_deleted_ns == 0 || m->is_searching ||
		       h->stopping || h->broken
		   ? UINT64_MAX
		   : m->search_ns;
}

static void
search_deleted(struct host *h)
{
	struct online_repair *m = &h->disk_state.repair;
	struct job *j;

	m->search_ns = h->now.mono_ns + h->opt.search_deleted_ns;
	watch_archive(h);
	if (h->log.jobs_out >= JOB_JOBS_MAX ||
	    (j = host_new_job(h, JOB_FIND_DELETED)) == NULL)
		return;
	(void)snprintf(j->path, sizeof(j->path), "%s",
	    h->records.count > 0 ? h->records.held[0].file.path : "");
	m->is_searching = true;
	host_submit_job(h, j);
}

void
repair_turn(struct host *h)
{
	struct online_repair *m = &h->disk_state.repair;

	if (h->now.mono_ns >= next_search_ns(h))
		search_deleted(h);
	if (h->records.damage.suspects_archive) {
		h->records.damage.suspects_archive = false;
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
	const struct online_repair *m = &h->disk_state.repair;
	const uint64_t search_ns = next_search_ns(h);

	/* can_cut_damage() only becomes true during a turn, so no deadline is
	 * needed while it is false. */
	if (!can_repair_planned(h) && !can_cut_damage(h))
		return search_ns;
	return m->next_ns < search_ns ? m->next_ns : search_ns;
}

void
repair_lost_snapshots(struct host *h, struct job *j)
{
	h->disk_state.repair.problems += snapshot_replace_lost(h, j);
}

void
repair_search_done(struct host *h, const struct job *j)
{
	struct online_repair *m = &h->disk_state.repair;
	struct damage *d = &h->records.damage;

	m->is_searching = false;
	if (h->broken)
		return;
	if (j->to != 0 && !d->identity_damaged) {
		d->identity_damaged = true;
		m->problems++;
		host_log(h, HOST_ERROR,
		    "event=rot file=identity group=%u problem=deleted "
		    "advice=\"the server cannot start again: follow 'A disk "
		    "is lost' in raftkit-recovery(7)\"",
		    h->group_id);
	}
	if (j->last != 0)
		snapshot_find_lost(h);
	if (j->from == 0 || d->segment != 0 || d->planned_from != 0)
		return;
	m->problems++;
	host_log(h, HOST_ERROR,
	    "event=rot segment=%llu group=%u problem=deleted "
	    "advice=\"check the disk and the kernel's log\"",
	    (unsigned long long)j->from, h->group_id);
	repair_log(h);
}

/* Give up the snapshots that are damaged, and those whose file was deleted. */
static void
drop_bad_snapshots(struct host *h, const struct scrub_result *r)
{
	for (unsigned i = 0; i < r->snapshots; i++) {
		h->disk_state.repair.problems++;
		snapshot_replace_damaged(h, r->snapshot[i]);
	}
	snapshot_find_lost(h);
}

void
host_scrubbed(struct host *h, const struct scrub_result *r)
{
	struct online_repair *m = &h->disk_state.repair;

	if (r->is_snapshots_only) {
		if (!h->broken)
			drop_bad_snapshots(h, r);
		return;
	}
	if (r->error == 0 || r->identity_damaged)
		h->records.damage.identity_damaged = r->identity_damaged;
	if (r->identity_damaged) {
		m->problems++;
		host_log(h, HOST_ERROR,
		    "event=rot file=identity group=%u problem=unreadable "
		    "advice=\"the server cannot start again: follow 'A disk "
		    "is lost' in raftkit-recovery(7)\"",
		    h->group_id);
	}
	if (r->error == 0 && repair_archive_checked(h, &r->old))
		m->problems++;
	if (r->is_part)
		return;
	m->scrubs++;
	host_log(h, r->error < 0 ? HOST_WARN : HOST_INFO,
	    "event=scrub bytes=%llu ms=%llu log=%s snapshots_damaged=%u "
	    "result=\"%s\"",
	    (unsigned long long)r->bytes, (unsigned long long)r->ms,
	    r->log_damaged ? "damaged"
	    : r->error < 0 ? "unknown"
			   : "whole",
	    r->snapshots, strerror(-r->error));
	if (h->broken)
		return;
	drop_bad_snapshots(h, r);
	if (!r->log_damaged)
		return;
	m->problems++;
	host_log(h, HOST_ERROR,
	    "event=rot file=%s offset=%llu group=%u index=%llu problem=%s "
	    "advice=\"check the disk and the kernel's log\"",
	    r->problem.file, (unsigned long long)r->problem.offset,
	    r->problem.group, (unsigned long long)r->problem.index,
	    r->problem.problem);
	repair_log(h);
}
