/*
 * test_recover_compare.c - which survivor can be the donor of a recovery.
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

int
main(void)
{
	Suite *s = suite_create("recover_compare");
	TCase *tc = tcase_create("donor");

	tcase_add_test(tc, test_donor_must_know_the_members);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
