/*
 * level.c - apply changes of the feature level.
 */
#include "raftd/fsm/kv/store/level.h"

#include "raftd/fsm/kv/store/restored_cluster.h"
#include "raftd/fsm/write_result.h"

void
level_enter(struct fsm *f, struct fsm_rules rules)
{
	if (f->old.unsaved_deletions)
		deletions_reset(&f->deleted, f->rev);
	f->rules = rules;
	f->old = old_rules_of(rules.level);
	f->sessions.form = f->old.counted_error_texts ? SESSION_WITH_TEXT
						      : SESSION_WITHOUT_TEXT;
	f->sessions.stores_busy = f->old.stored_busy;
	f->sessions.retries_nospace = !f->old.stored_nospace;
	f->sessions.is_unlimited = f->old.unlimited_sessions;
}

/*
 * Apply the first entry of a recovered cluster: raise the feature level if
 * necessary, and increase revisions and IDs.  The other fields of f->rules stay
 * unchanged.  The entry has no values for these fields, because it was not
 * written by a leader.
 */
static void
apply_recovery(struct fsm *f, uint32_t level, uint64_t start_ms)
{
	struct fsm_rules rules = f->rules;

	if (rules.level < level)
		rules.level = level;
	level_enter(f, rules);
	restored_recover(f, start_ms);
}

enum wire_status
level_apply(struct fsm *f, struct mp_span params, struct wire_error *err)
{
	struct fsm_rules rules;
	struct fsm_start start;
	enum wire_status st = fsm_read_rules(params, &rules, &start, err);

	if (st != WIRE_OK)
		return st;
	if (start.recovered) {
		apply_recovery(f, rules.level, start.ms);
		return WIRE_OK;
	}
	/* Ignore an entry with a lower level.  Such an entry can occur because
	 * a former leader may have proposed it before the level rose. */
	if (rules.level < f->rules.level ||
	    old_rules_of(rules.level).fixed_rules)
		return WIRE_OK;
	if (f->rules.unstarted && start.ms != FSM_NO_START)
		restored_start(f, start.ms);
	rules.unstarted = f->rules.unstarted;
	rules.streams_upgraded =
	    f->rules.streams_upgraded ||
	    old_rules_upgrade_streams(f->rules.level, rules.level);
	level_enter(f, rules);
	if (start.former_rev != 0)
		restored_succeed(f, start.former_rev, start.ms);
	return WIRE_OK;
}

enum wire_status
level_upgrade_streams(struct fsm *f, const struct kv_args *a,
    struct mp_buf *reply, struct wire_error *err)
{
	const bool changes = !f->rules.streams_upgraded;

	(void)a, (void)err;
	f->rules.streams_upgraded = true;
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 1);
	mp_put_kv_bool(reply, "changed", changes);
	return WIRE_OK;
}
