/*
 * retain_log.c - keep old entries of a stream group.
 */
#include "raftd/host/records/retain_log.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/log/log.h"
#include "raftd/host/log/probe_disk.h"
#include "raftd/host/records/backup_holds.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/release_base.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/records/retains.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/repair/undo_append.h"

/* ---- start ------------------------------------------------------------- */

int
retain_open(struct host *h, struct errtext *et)
{
	int error = undo_append(h->disk, et);

	if (error < 0)
		return error;
	error = archive_open(&h->log.archive, h->disk, h->group_id, UINT64_MAX);
	if (error == 0)
		error = stream_log_open(
		    h->disk, h->group_id, &h->records.stream_log);
	if (error < 0)
		return errtext(et, error,
		    "cannot open the archive of old log segments: %s",
		    strerror(-error));
	h->log.archive.keeps_all = true;
	h->log.keeper = (struct wal_keeper){.ctx = &h->log.archive,
	    .take = archive_take,
	    .yield = archive_yield,
	    .keeps_all = true};
	return 0;
}

/*
 * Build one table of terms for the whole log: first the archived entries, then
 * the entries in wal/.
 */
static int
join_runs(struct host *h, uint64_t base, const struct raft_boot *boot,
    struct raft_run **out, uint32_t *count)
{
	const struct fsm_term *term;
	uint32_t terms = h->ops->log->terms(h->fsm, &term), n = 0;
	struct raft_run *run =
	    calloc((size_t)terms + boot->run_count + 1, sizeof(*run));

	if (run == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < terms && term[i].first <= h->records.log_from;
	     i++) {
		/* This term ends at or before the base. */
		if (i + 1 < terms && term[i + 1].first <= base + 1)
			continue;
		run[n].first = term[i].first > base ? term[i].first : base + 1;
		run[n++].term = term[i].term;
	}
	if (n == 0 || run[0].first != base + 1) {
		free(run);
		return -EBADMSG;
	}
	for (uint32_t i = 0; i < boot->run_count; i++)
		if (boot->run[i].term != run[n - 1].term)
			run[n++] = boot->run[i];
	*out = run;
	*count = n;
	return 0;
}

int
retain_init_core(struct host *h, bool reset, struct raft_boot *boot,
    struct raft_run **runs, struct errtext *et)
{
	uint64_t base = h->identity.kept;
	uint32_t count;
	int error;

	h->records.log_from = boot->first - 1;
	/* wal/ still contains all entries after the base, because the server
	 * stopped before the new start of wal/ was durable. */
	if (base >= h->records.log_from && base <= boot->last && !reset)
		return 0;
	if (reset && base == h->records.log_from)
		return 0;
	/* The server may have stopped after it installed a snapshot from the
	 * leader, but before it saved the new base.  In that case, start with
	 * the old base, which advances later. */
	if (h->log.keeps_log || base > boot->last)
		return errtext(et, -EBADMSG,
		    "the log lacks the records after index %llu, but the other "
		    "members have them: replace this server",
		    (unsigned long long)base);
	error = join_runs(h, base, boot, runs, &count);
	if (error < 0)
		return errtext(et, error,
		    "the terms of the log after index %llu are unknown",
		    (unsigned long long)base);
	boot->first = base + 1;
	boot->prev_term = h->identity.kept_term;
	boot->run = *runs;
	boot->run_count = count;
	return 0;
}

/* ---- completeness ------------------------------------------------------ */

const struct snap_held *
retain_find_oldest(const struct host *h)
{
	for (unsigned i = h->records.count; i > 0; i--)
		if (h->records.held[i - 1].file.index + 1 >= h->st.first)
			return &h->records.held[i - 1];
	return NULL;
}

const struct snap_held *
retain_find_base(const struct host *h)
{
	const struct snap_held *oldest = retain_find_oldest(h);

	return oldest != NULL && oldest->file.index < h->ops->log->needs(h->fsm)
		   ? oldest
		   : NULL;
}

/* Return what this replica lacks if its state needs entry `needs` and later. */
static struct replica_lack
find_lack(const struct host *h, uint64_t needs)
{
	const struct snap_held *oldest = retain_find_oldest(h);
	struct replica_lack lack = {.records = needs < h->st.first};

	/* A log that begins with the first entry needs no snapshot. */
	if (h->st.first > 1 && (oldest == NULL || oldest->file.index >= needs))
		lack.copy_before =
		    oldest != NULL ? oldest->file.index + 1 : h->st.first;
	return lack;
}

/*
 * Return true if the state is as new as the leader's.  An older state can need
 * entries that all servers have rightly deleted.
 */
static bool
has_caught_up(const struct host *h)
{
	return h->st.role == RAFT_LEADER
		   ? h->st.ready && h->applied == h->st.commit
		   : h->st.told != 0 && h->applied == h->st.told;
}

static void
set_damaged(struct host *h, bool is_damaged)
{
	struct retained *k = &h->records.retained;

	if (is_damaged == k->is_damaged)
		return;
	k->is_damaged = is_damaged;
	host_log(h, is_damaged ? HOST_ERROR : HOST_INFO,
	    "event=%s group=%u first=%llu needs=%llu%s",
	    !is_damaged	      ? "complete"
	    : k->lack.records ? "records_missing"
			      : "base_missing",
	    h->group_id, (unsigned long long)h->st.first,
	    (unsigned long long)k->needs,
	    is_damaged ? " advice=\"if no repair follows, start the members "
			 "that are down\""
		       : "");
}

void
retain_check(struct host *h)
{
	struct retained *k = &h->records.retained;

	if (!retains(h))
		return;
	/* The search for the first needed entry visits all partitions. */
	k->needs = h->ops->log->needs(h->fsm);
	k->next_ns = h->now.mono_ns + h->opt.heartbeat_ns;
	k->lack = find_lack(h, k->needs);
	if (k->lack.copy_before == 0 || k->lack.records)
		h->records.release.is_active = false;
	k->is_base_in_doubt = k->lack.copy_before != 0 &&
			      (k->is_base_in_doubt || h->log.space.is_short);
	set_damaged(h, k->lack.copy_before != 0 &&
			   !h->records.release.is_active &&
			   (k->is_damaged || has_caught_up(h)));
}

/* Check again while something is missing, and after the loss of a snapshot. */
bool
retain_watch_lack(struct host *h)
{
	const struct retained *k = &h->records.retained;

	if (!retains(h) || h->now.mono_ns < k->next_ns ||
	    (k->lack.copy_before == 0 && !replica_needs_damaged(h) &&
		find_lack(h, k->needs).copy_before == 0))
		return false;
	retain_check(h);
	return retain_find_oldest(h) == NULL;
}

bool
retain_lacks_segments(const struct host *h)
{
	uint64_t from = h->st.first, to = h->records.log_from, count;

	return stream_log_find_missing(
		   h->records.stream_log, &from, &to, &count) < 0 ||
	       to != 0;
}

/* ---- the base ---------------------------------------------------------- */

/*
 * Save the base in the identity file.  The base is the index after which the
 * log begins.  The file is overwritten in place, so saving works even on a full
 * disk.
 */
static void
save_base(struct host *h, uint64_t index, uint64_t term)
{
	struct identity id = h->identity;

	id.kept = index;
	id.kept_term = term;
	host_save_identity(h, &id);
}

/*
 * The snapshot must end before the first entry that the state machine needs.
 * The core must also regard all of the snapshot's entries as applied and
 * durable, which may not be true shortly after startup.
 */
const struct snap_held *
retain_find_next_base(const struct host *h, uint64_t index_max)
{
	const struct records_state *kept = &h->records;
	uint64_t needs;

	/* Usually the newest snapshot is already the base. */
	if (kept->count == 0 || kept->held[0].file.index < h->st.first)
		return NULL;
	needs = h->ops->log->needs(h->fsm);
	if (needs > h->st.applied + 1)
		needs = h->st.applied + 1;
	if (needs > h->st.durable + 1)
		needs = h->st.durable + 1;
	for (unsigned i = 0; i < kept->count; i++)
		if (kept->held[i].file.index < needs &&
		    kept->held[i].file.index <= index_max &&
		    kept->held[i].file.index <= h->records.log_from)
			return kept->held[i].file.index >= h->st.first
				   ? &kept->held[i]
				   : NULL;
	return NULL;
}

uint64_t
retain_next_stop(const struct host *h, uint64_t needs)
{
	for (unsigned i = h->records.count; i > 0; i--)
		if (h->records.held[i - 1].file.index >= needs)
			return h->records.held[i - 1].file.index + 1;
	return h->applied + 1;
}

/*
 * Delete archived files that contain no needed entry.  Unless `first` is 0,
 * also find out whether a log that begins with that entry would be smaller.
 */
static void
drop_and_compare(struct host *h, uint64_t first)
{
	struct job *j = host_new_job(h, JOB_DROP_ARCHIVED);

	if (j == NULL)
		return; /* retry when the base advances again */
	j->stream_log = h->records.stream_log;
	j->from = first;
	j->to = h->st.first - 1;
	host_submit_job(h, j);
}

static void
drop_archived(struct host *h)
{
	drop_and_compare(h, 0);
}

/* Return the highest base that backups allow.  None can pass a lost entry. */
static uint64_t
get_base_limit(const struct host *h)
{
	const uint64_t limit = backup_holds_limit(h),
		       goal = repair_copy_goal(h);

	return goal != 0 && goal - 1 > limit ? goal - 1 : limit;
}

/*
 * Archive the log up to the snapshot that lets the base pass a lost entry.  The
 * base cannot enter wal/, and an idle group takes no snapshot to cut it.
 */
static void
archive_for_repair(struct host *h)
{
	const uint64_t goal = repair_copy_goal(h);

	/* Wait for the copies, because a start cannot use an older snapshot
	 * after the cut. */
	if (goal > h->records.log_from + 1 && goal <= h->st.durable + 1 &&
	    goal <= h->ops->log->needs(h->fsm))
		retain_archive_to(h, goal - 1);
}

uint64_t
retain_save_next_base(struct host *h, const struct transfers *t)
{
	const struct snap_held *held;
	uint64_t index;

	if (!retains(h))
		return 0;
	index = release_choose_entry(h);
	if (index != 0)
		drop_and_compare(h, index);
	if (h->records.base_awaits_disk && h->log.has_responded) {
		h->records.base_awaits_disk = false;
		h->records.base_check_ns = h->now.mono_ns - RETAIN_CHECK_NS;
	}
	/* Delete no record before its copy is on this server's disk. */
	if (h->now.mono_ns - h->records.base_check_ns < RETAIN_CHECK_NS ||
	    h->ops->copy->last_copy(h->fsm) > h->st.durable)
		return 0;
	/* A restart can interrupt the deletion, and a segment may have reached
	 * the archive only after the base had passed it. */
	if (h->st.first > 1 &&
	    (h->records.base_check_ns == 0 || h->log.space.is_short))
		drop_archived(h);
	archive_for_repair(h);
	h->records.base_check_ns = h->now.mono_ns;
	h->records.release.asked = 0; /* the last lookup may have failed */
	held = retain_find_next_base(h, get_base_limit(h));
	index = held != NULL ? held->file.index : release_find_start(h);
	/* Keep the current base while a peer is receiving a snapshot, because
	 * the peer needs the entries after that snapshot. */
	if (index == 0 || index > get_base_limit(h) || t->count > 0)
		return 0;
	h->records.base_awaits_disk = !probe_disk(h);
	if (h->records.base_awaits_disk)
		return 0;
	if (held == NULL && h->records.retained.lack.copy_before == 0) {
		h->records.release.is_active = true;
		host_log(h, HOST_WARN,
		    "event=base_released group=%u first=%llu "
		    "advice=\"see 'A full disk' in raftkit-streams(7)\"",
		    h->group_id, (unsigned long long)index + 1);
	}
	save_base(h, index, raft_term_at(h->raft, index));
	return h->broken ? 0 : index;
}

void
retain_base_moved(struct host *h)
{
	host_log(h, HOST_INFO, "event=log_base group=%u first=%llu last=%llu",
	    h->group_id, (unsigned long long)h->st.first,
	    (unsigned long long)h->st.last);
	if (h->records.release.is_active)
		retain_check(h);
	drop_archived(h);
}

void
retain_drop_done(struct host *h, const struct job *j)
{
	if (j->from != 0) {
		h->records.release.first = j->from;
		h->records.base_check_ns = h->now.mono_ns - RETAIN_CHECK_NS;
	}
	if (j->error < 0)
		host_log(h, HOST_ERROR,
		    "event=forget_failed group=%u error=\"%s\" "
		    "advice=\"check the permissions and the disk\"",
		    h->group_id, strerror(-j->error));
	else if (j->last > 0)
		drop_archived(h);
	else if (j->to + 1 == h->st.first)
		repair_base_moved(h);
}

void
retain_archive_to(struct host *h, uint64_t index)
{
	if (index <= h->records.log_from)
		return;
	h->records.log_from = index;
	/* Look for a base now, because the log may be growing fast. */
	h->records.base_check_ns = h->now.mono_ns - RETAIN_CHECK_NS;
	host_log(h, HOST_INFO, "event=log_cut group=%u first=%llu last=%llu",
	    h->group_id, (unsigned long long)index + 1,
	    (unsigned long long)h->st.last);
	records_put_start(h, RECORD_START);
}

void
retain_expect_snapshot(struct host *h, uint64_t index)
{
	if (!retains(h))
		return;
	h->records.retained.lack =
	    (struct replica_lack){.records = true, .copy_before = index + 1};
}

void
retain_set_snapshot(struct host *h, const struct snap_meta *m)
{
	if (!retains(h))
		return;
	h->records.log_from = m->index;
	h->records.retained.is_damaged = false;
	save_base(h, m->index, m->term);
	if (!h->broken)
		drop_archived(h);
}

/* ---- reading ----------------------------------------------------------- */

uint64_t
retain_term_at(const struct host *h, uint64_t index)
{
	const struct fsm_term *term;
	uint32_t low = 0, high;

	if (!retains(h) || index >= h->st.first)
		return raft_term_at(h->raft, index);
	high = h->ops->log->terms(h->fsm, &term);
	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (term[mid].first <= index)
			low = mid + 1;
		else
			high = mid;
	}
	return low > 0 ? term[low - 1].term : 0;
}

int
host_log_terms(const struct host *h, struct rebuild_options *o)
{
	const struct fsm_term *term;
	uint32_t terms = retains(h) ? h->ops->log->terms(h->fsm, &term) : 0;

	o->term = calloc((size_t)terms + 1, sizeof(*o->term));
	if (o->term == NULL)
		return -ENOMEM;
	o->terms = terms;
	for (uint32_t i = 0; i < terms; i++)
		o->term[i] = (struct rebuild_term){term[i].first, term[i].term};
	o->last = h->applied;
	return 0;
}

void
retain_set_source(const struct host *h, struct job *j)
{
	uint64_t low, high;

	if (!retains(h) || j->from > h->records.log_from)
		return;
	j->stream_log = h->records.stream_log;
	j->term = raft_term_at(h->raft, j->from);
	/* Archived entries are found by index and term, so all entries of one
	 * job must have the same term. */
	low = j->from;
	high = j->to < h->records.log_from ? j->to : h->records.log_from;
	while (low < high) {
		uint64_t mid = high - (high - low) / 2;

		if (raft_term_at(h->raft, mid) == j->term)
			low = mid;
		else
			high = mid - 1;
	}
	j->to = low;
}

bool
records_need_gap_entry(const struct host *h)
{
	return retains(h) && host_level(h) < FSM_LEVEL_GAPS;
}
