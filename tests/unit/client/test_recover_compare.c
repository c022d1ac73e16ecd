/*
 * test_recover_compare.c - which survivor can be the donor of a recovery, and
 * which survivors can follow it.
 */
#include <check.h>

#include "raftctl/command/recover/recover_compare.h"
#include "tests/common/suite.h"

static bool
can_lead_with(const char *config)
{
	struct survivor s = {
	    .ok = true, .config = json_loads(config, JSON_DECODE_ANY, NULL)};
	const bool can_lead = survivor_can_lead(&s);

	json_decref(s.config);
	return can_lead;
}

START_TEST(test_donor_must_know_the_members)
{
	ck_assert(can_lead_with("{\"members\": [{\"id\": 1, \"voter\": 1}]}"));
	ck_assert(!can_lead_with("{\"members\": []}"));
	ck_assert(!can_lead_with("null"));
}
END_TEST

/* The donor has 100 entries, except for 40 to 60. */
static const struct {
	const char *name;
	uint64_t voter_last, donor_base;
	struct {
		uint64_t last, repaired_last;
		int gap_from, gap_to;
	} others[2];
	bool can_catch_up;
} gap_cases[] = {
    {"nobody has the gap", 10, 0, {{0}}, false},
    {"the voter needs its last entry", 59, 0, {{0}}, false},
    {"the voter is past it", 60, 0, {{0}}, true},
    {"a snapshot replaces it", 10, 60, {{0}}, true},
    {"another log has it", 10, 0, {{60, 0, 0, 0}}, true},
    {"another log has only its start", 10, 0, {{59, 0, 0, 0}}, false},
    {"another log has only its end", 10, 0, {{90, 0, 30, 40}}, false},
    {"another log lacks its middle", 10, 0, {{90, 0, 50, 50}}, false},
    {"the voter needs only its end", 50, 0, {{90, 0, 30, 50}}, true},
    {"two logs share it", 10, 0, {{90, 0, 30, 50}, {50, 0, 0, 0}}, true},
    {"two logs lack an entry", 10, 0, {{90, 0, 30, 50}, {49, 0, 0, 0}}, false},
    {"a repair restores it", 10, 0, {{45, 60, 0, 0}}, true},
    {"a repair restores too little", 10, 0, {{45, 59, 0, 0}}, false},
};

static struct survivor
log_with_gap(uint64_t last, int from, int to)
{
	json_t *missing = from == 0
			      ? json_array()
			      : json_pack("[{sisi}]", "from", from, "to", to);

	return (struct survivor){.ok = true, .last = last, .missing = missing};
}

START_TEST(test_voter_needs_each_entry_of_a_gap)
{
	char command[] = "raftwal repair";
	struct survivor all[4] = {log_with_gap(100, 40, 60),
	    log_with_gap(gap_cases[_i].voter_last, 0, 0)};

	all[0].base = gap_cases[_i].donor_base;
	for (size_t i = 0; i < 2; i++) {
		struct survivor *s = &all[2 + i];

		*s = log_with_gap(gap_cases[_i].others[i].last,
		    gap_cases[_i].others[i].gap_from,
		    gap_cases[_i].others[i].gap_to);
		s->last_known = gap_cases[_i].others[i].repaired_last;
		s->repair = s->last_known > 0 ? command : NULL;
	}
	ck_assert_msg(survivor_can_catch_up(&all[1], &all[0], all, 4) ==
			  gap_cases[_i].can_catch_up,
	    "wrong result if %s", gap_cases[_i].name);
	for (size_t i = 0; i < 4; i++)
		json_decref(all[i].missing);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("recover_compare");
	TCase *tc = tcase_create("donor");

	tcase_add_test(tc, test_donor_must_know_the_members);
	tcase_add_loop_test(tc, test_voter_needs_each_entry_of_a_gap, 0,
	    sizeof(gap_cases) / sizeof(gap_cases[0]));
	suite_add_tcase(s, tc);
	return run_suite(s);
}
