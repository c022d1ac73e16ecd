/*
 * test_old_rules.c - the levels at which the old rules apply.
 *
 * test_replay.c, test_level.c and the tests of the modules check the effect of
 * each rule.
 */
#include <check.h>
#include <stddef.h>

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/fsm/old_rules.h"
#include "tests/common/suite.h"

#define RULE(name) #name, offsetof(struct old_rules, name)

/* Stored logs depend on these numbers, so a row never changes. */
static const struct rule {
	const char *name;
	size_t offset;
	uint32_t first, end; /* it applies from `first` until before `end` */
} rules[] = {
    {RULE(fixed_rules), 1, 2},
    {RULE(clockless_rules), 1, 4},
    {RULE(counted_error_texts), 1, 2},
    {RULE(stored_busy), 1, 2},
    {RULE(stored_nospace), 1, 7},
    {RULE(unlimited_sessions), 1, 2},
    {RULE(ticks_keep_sessions), 1, 16},
    {RULE(leases_end_in_txn), 1, 2},
    {RULE(uncounted_appends), 1, 2},
    {RULE(ranges_without_total), 1, 2},
    {RULE(small_scans), 1, 5},
    {RULE(unlimited_results), 1, 5},
    {RULE(unlimited_work), 1, 7},
    {RULE(small_deletions), 1, 16},
    {RULE(renewals_write), 1, 2},
    {RULE(no_lease_reserves), 1, 16},
    {RULE(no_lock_reserve), 1, 16},
    {RULE(unused_ids_stay), 1, 2},
    {RULE(lock_orders_stay), 1, 4},
    {RULE(revisions_in_us), 1, 13},
    {RULE(ignored_alarms), 1, 5},
    {RULE(alarms_refuse_users), 1, 8},
    {RULE(ignored_blocks), 1, 16},
    {RULE(unsaved_deletions), 1, 16},
    {RULE(appends_overwrite), 1, 7},
    {RULE(puts_move_revision), 7, 13},
    {RULE(no_leads), 1, 13},
    {RULE(bare_jobs), 1, 10},
    {RULE(job_keys_remain), 1, 11},
    {RULE(early_jobs), 1, 11},
    {RULE(foreign_job_times), 1, 11},
    {RULE(no_timers), 1, 13},
    {RULE(pieces_count_params), 1, 7},
    {RULE(large_batches_join), 1, 9},
    {RULE(no_merges), 1, 12},
    {RULE(aborted_duplicates), 1, 8},
    {RULE(few_producers), 1, 8},
    {RULE(anonymous_holds), 1, 13},
    {RULE(idle_producers_stay), 1, 15},
    {RULE(positions_outlive_topics), 1, 5},
    {RULE(stored_deletions), 1, 8},
    {RULE(partial_commits), 1, 8},
    {RULE(unordered_positions), 1, 8},
    {RULE(busy_at_limits), 1, 13},
    {RULE(topic_readers_expire), 1, 15},
    {RULE(unmarked_readers), 1, 15},
};
#define RULES (sizeof(rules) / sizeof(rules[0]))
static_assert(RULES == sizeof(struct old_rules), "each rule has a row");

static bool
applies(const struct rule *r, uint32_t level)
{
	const struct old_rules old = old_rules_of(level);

	return ((const char *)&old)[r->offset] != 0;
}

START_TEST(test_each_rule_applies_at_its_levels)
{
	for (const struct rule *r = rules; r < rules + RULES; r++)
		for (uint32_t level = 1; level <= FSM_LEVEL_LAST; level++)
			ck_assert_msg(applies(r, level) ==
					  (level >= r->first && level < r->end),
			    "%s is wrong at level %u", r->name, level);
}
END_TEST

START_TEST(test_no_rule_applies_at_the_floor)
{
	/* The rules of stream groups are the last members of the struct. */
	const size_t streams = offsetof(struct old_rules, pieces_count_params);

	for (const struct rule *r = rules; r < rules + RULES; r++)
		ck_assert_msg(
		    !applies(r, r->offset < streams ? FSM_LEVEL_FLOOR
						    : FSM_LEVEL_FLOOR_STREAMS),
		    "%s applies at the floor", r->name);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("old_rules");
	TCase *tc = tcase_create("old_rules");

	tcase_add_test(tc, test_each_rule_applies_at_its_levels);
	tcase_add_test(tc, test_no_rule_applies_at_the_floor);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
