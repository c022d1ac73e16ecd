/*
 * restored_cluster.c - the first revision of a restored cluster.
 */
#include "raftd/fsm/kv/store/restored_cluster.h"

#include "raftd/fsm/kv/store/level.h"

#define REVS_A_MS 1000 /* the revision is the start time in microseconds */

/*
 * Return the distance from the current revision to the new revision.  The new
 * revision is the start time in microseconds, or a higher number if the
 * original cluster could already have issued that revision.
 */
uint64_t
restored_revs(const struct fsm *f, uint64_t start_ms)
{
	uint64_t rev = f->rev + fsm_issued_max(f->time, start_ms);

	return (start_ms * REVS_A_MS > rev ? start_ms * REVS_A_MS : rev) -
	       f->rev;
}

void
restored_mark_unstarted(struct fsm *f)
{
	struct fsm_rules rules = f->rules;

	if (rules.level < FSM_LEVEL_SECOND)
		rules.level = FSM_LEVEL_SECOND;
	rules.unstarted = true;
	level_enter(f, rules);
}

void
restored_start(struct fsm *f, uint64_t start_ms)
{
	uint64_t revs = restored_revs(f, start_ms);

	/* Ignore a clock that is wrong by centuries. */
	if (start_ms < RESTORED_REV_MAX / REVS_A_MS &&
	    revs < RESTORED_REV_MAX - f->rev)
		kvstore_advance(f, revs);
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
	if (start_ms >= RESTORED_REV_MAX / REVS_A_MS)
		start_ms = 0;
	restored_start(f, start_ms);
}
