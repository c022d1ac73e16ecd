/*
 * restored_cluster.c - the first revision of a restored cluster.
 *
 * The schedule gives at most 14 digits until September 2054.  `raftsnap
 * restore` or `raftwal recover` reads the clock, or the first leader of a
 * cluster that was restored with -n or --cluster.  A write or a whole
 * transaction uses one revision, and so do each granted lock, each expired
 * lease with keys, and each step of a job.
 *
 * If the backup's revision is already above the schedule, the new cluster adds
 * a margin to it: 1,000,000,000, plus 1,000,000 for each second of the backup's
 * age.
 *
 * A backup whose revision has 16 digits continues at the time in microseconds,
 * but advances at least by the same margin.  So does a backup from below
 * feature level 13, because a restore or the name of a key may have raised its
 * cluster's revision to 16 digits afterwards.  The margin, or such a key, can
 * raise a revision above the current time in microseconds.  A cluster that is
 * then restored from an older backup can start below that revision.
 */
#include "raftd/fsm/kv/store/restored_cluster.h"

#include "raftctl/lib/records/revision_schedule.h"
#include "raftd/fsm/kv/store/level.h"

#define US_A_MS 1000

/*
 * Return the distance from a counter to the time in microseconds, or more if
 * the original cluster could already have reached that number.
 */
static uint64_t
get_distance_to_us(const struct fsm *f, uint64_t counter, uint64_t start_ms)
{
	const uint64_t issued = fsm_issued_max(f->time, start_ms);
	const uint64_t us = start_ms * US_A_MS;

	return us > counter + issued ? us - counter : issued;
}

struct restored_jump
restored_plan_jump(const struct fsm *f, uint64_t start_ms)
{
	const uint64_t now = schedule_rev(start_ms);
	struct restored_jump j = {0};

	/* Under the old rules, a key or a restore may have moved the revision
	 * to the microseconds since the state was saved. */
	if (f->old.revisions_in_us || !schedule_applies(f->rev)) {
		j.revs = j.ids = get_distance_to_us(f, f->rev, start_ms);
		return j;
	}
	j.ids = get_distance_to_us(f, f->leases.last_id, start_ms);
	j.is_ahead = f->rev >= now;
	/* NOTE: add no margin to the schedule.  A margin would put this cluster
	 * above the next one that is restored from another backup. */
	if (!j.is_ahead)
		j.revs = now - f->rev;
	else if (f->time != 0)
		j.revs = fsm_issued_max(f->time, start_ms);
	else /* an imported state has no age */
		j.revs = fsm_issued_max(0, 0) + now;
	return j;
}

void
restored_mark_unstarted(struct fsm *f)
{
	struct fsm_rules rules = f->rules;

	/* The saved state must have room for the mark. */
	if (f->old.fixed_rules)
		rules.level++;
	rules.unstarted = true;
	level_enter(f, rules);
}

void
restored_start(struct fsm *f, uint64_t start_ms)
{
	const struct restored_jump j = restored_plan_jump(f, start_ms);

	/* Ignore a clock that is wrong by centuries. */
	if (start_ms < RESTORED_REV_MAX / US_A_MS &&
	    j.revs < RESTORED_REV_MAX - f->rev)
		kvstore_advance(f, j.revs, j.ids);
	f->rules.unstarted = false;
}

void
restored_recover(struct fsm *f, uint64_t start_ms)
{
	kvstore_drop_history(f);
	/*
	 * After a recovery, revisions and IDs must increase even if the clock
	 * is wrong by centuries.
	 */
	if (start_ms >= RESTORED_REV_MAX / US_A_MS)
		start_ms = 0;
	restored_start(f, start_ms);
}

void
restored_succeed(struct fsm *f, uint64_t former_rev, uint64_t start_ms)
{
	if (f->rev != 0)
		return;
	if (former_rev < RESTORED_REV_MAX)
		kvstore_advance(f, former_rev, 0);
	restored_recover(f, start_ms);
	f->first_rev = f->rev;
}
