/*
 * old_rules.c - the feature level at which each old rule ends.
 */
#include "raftd/fsm/old_rules.h"

#include "raftctl/lib/wire/old_levels.h"

struct old_rules
old_rules_of(uint64_t level)
{
	return (struct old_rules){
	    .fixed_rules = level < FSM_LEVEL_SECOND,
	    .counted_error_texts = level < FSM_LEVEL_SECOND,
	    .stored_busy = level < FSM_LEVEL_SECOND,
	    .unlimited_sessions = level < FSM_LEVEL_SECOND,
	    .leases_end_in_txn = level < FSM_LEVEL_SECOND,
	    .uncounted_appends = level < FSM_LEVEL_SECOND,
	    .ranges_without_total = level < FSM_LEVEL_SECOND,
	    .renewals_write = level < FSM_LEVEL_SECOND,
	    .unused_ids_stay = level < FSM_LEVEL_SECOND,

	    .clockless_rules = level < FSM_LEVEL_CLOCK,
	    .lock_orders_stay = level < FSM_LEVEL_CLOCK,

	    .small_scans = level < FSM_LEVEL_GATEWAYS,
	    .unlimited_results = level < FSM_LEVEL_GATEWAYS,
	    .ignored_alarms = level < FSM_LEVEL_GATEWAYS,
	    .positions_outlive_topics = level < FSM_LEVEL_GATEWAYS,

	    .stored_nospace = level < FSM_LEVEL_BOUNDS,
	    .unlimited_work = level < FSM_LEVEL_BOUNDS,
	    .appends_overwrite = level < FSM_LEVEL_BOUNDS,
	    .pieces_count_params = level < FSM_LEVEL_BOUNDS,

	    .alarms_refuse_users = level < FSM_LEVEL_FENCES,
	    .aborted_duplicates = level < FSM_LEVEL_FENCES,
	    .few_producers = level < FSM_LEVEL_FENCES,
	    .stored_deletions = level < FSM_LEVEL_FENCES,
	    .partial_commits = level < FSM_LEVEL_FENCES,
	    .unordered_positions = level < FSM_LEVEL_FENCES,

	    .large_batches_join = level < FSM_LEVEL_COPIES,

	    .bare_jobs = level < FSM_LEVEL_JOBS,

	    .job_keys_remain = level < FSM_LEVEL_IDENTITY,
	    .early_jobs = level < FSM_LEVEL_IDENTITY,
	    .foreign_job_times = level < FSM_LEVEL_IDENTITY,

	    .no_merges = level < FSM_LEVEL_MARKS,

	    .revisions_in_us = level < FSM_LEVEL_TIMERS,
	    .puts_move_revision =
		level >= FSM_LEVEL_BOUNDS && level < FSM_LEVEL_TIMERS,
	    .no_leads = level < FSM_LEVEL_TIMERS,
	    .no_timers = level < FSM_LEVEL_TIMERS,
	    .anonymous_holds = level < FSM_LEVEL_TIMERS,
	    .busy_at_limits = level < FSM_LEVEL_TIMERS,

	    .idle_producers_stay = level < FSM_LEVEL_YEARS,
	    .topic_readers_expire = level < FSM_LEVEL_YEARS,
	    .unmarked_readers = level < FSM_LEVEL_YEARS,

	    .ticks_keep_sessions = level < FSM_LEVEL_ERASURE,
	    .small_deletions = level < FSM_LEVEL_ERASURE,
	    .no_lease_reserves = level < FSM_LEVEL_ERASURE,
	    .no_lock_reserve = level < FSM_LEVEL_ERASURE,
	    .ignored_blocks = level < FSM_LEVEL_ERASURE,
	    .unsaved_deletions = level < FSM_LEVEL_ERASURE,
	};
}

struct fsm_rules
old_rules_initial(void)
{
	return (struct fsm_rules){
	    .level = FSM_LEVEL_FIRST, .value_max = WIRE_VALUE_LEN_MAX};
}

/* Only a new cluster qualifies, and only if its saved state has the flag. */
bool
old_rules_upgrade_streams(uint32_t from, uint32_t to)
{
	return from == FSM_LEVEL_FIRST && to >= FSM_LEVEL_YEARS;
}
