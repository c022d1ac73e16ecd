/*
 * test_leader_word.c - which server the word "leader" means, and where the word
 * is replaced.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "faults/lab/leader_word.h"
#include "tests/common/suite.h"

/* A report of a server in this term that knows this leader, or 0. */
#define SAYS(term, leader) ((struct leader_report){term, leader, 0, 3})
/* The same for a server whose member ID is not its own ID. */
#define MEMBER_SAYS(member, term, leader) \
	((struct leader_report){term, leader, member, 3})
#define SILENT ((struct leader_report){0})

static struct errtext et;

/* Return the leader of three servers with these reports, or -errno. */
static int
choose(struct leader_report a, struct leader_report b, struct leader_report c)
{
	static const struct lab lab = {.count = 3,
	    .server = {[1].client = "a", [2].client = "b", [3].client = "c"}};
	struct leader_report report[LAB_SERVERS_MAX + 1] = {
	    [1] = a, [2] = b, [3] = c};
	unsigned id = 0;
	int ret;

	for (unsigned i = 1; i <= lab.count; i++)
		if (report[i].term != 0 && report[i].member == 0)
			report[i].member = i;
	ret = leader_choose(&lab, report, &id, &et);
	return ret < 0 ? ret : (int)id;
}

START_TEST(test_the_highest_term_decides)
{
	ck_assert_int_eq(choose(SAYS(2, 3), SAYS(2, 3), SAYS(2, 3)), 3);
	ck_assert_int_eq(choose(SAYS(2, 3), SAYS(3, 2), SAYS(3, 2)), 2);
}
END_TEST

START_TEST(test_followers_name_a_silent_leader)
{
	ck_assert_int_eq(choose(SILENT, SAYS(2, 1), SAYS(2, 1)), 1);
}
END_TEST

START_TEST(test_one_candidate_deposes_no_leader)
{
	ck_assert_int_eq(choose(SAYS(3, 0), SAYS(2, 2), SAYS(2, 2)), 2);
}
END_TEST

START_TEST(test_an_election_has_no_leader)
{
	ck_assert_int_eq(choose(SILENT, SAYS(2, 0), SAYS(3, 0)), -ESRCH);
	ck_assert_str_eq(et.text, "no leader is known");
	ck_assert_int_eq(choose(SAYS(2, 0), SAYS(2, 1), SAYS(2, 1)), -ESRCH);
	ck_assert_ptr_nonnull(strstr(et.text, "server 1 has stepped down"));
}
END_TEST

START_TEST(test_the_word_means_the_server_of_a_member)
{
	ck_assert_int_eq(
	    choose(SAYS(2, 4002), MEMBER_SAYS(4002, 2, 4002), SILENT), 2);
	ck_assert_int_eq(choose(SAYS(2, 4002), SILENT, SAYS(2, 4002)), -ESRCH);
	ck_assert_ptr_nonnull(strstr(et.text, "member 4002 does not respond"));
}
END_TEST

START_TEST(test_a_deposed_leader_is_never_chosen)
{
	ck_assert_int_eq(choose(SAYS(2, 1), SAYS(3, 3), SAYS(3, 3)), 3);
	ck_assert_int_eq(choose(SAYS(2, 1), SAYS(3, 0), SAYS(3, 0)), -ESRCH);
	ck_assert_ptr_nonnull(strstr(et.text, "a majority is in a later term"));
}
END_TEST

START_TEST(test_only_whole_items_are_replaced)
{
	char word[][32] = {"leader", "1,leader|3", "leader>clients",
	    "leader>leader", "leaders", "xleader", ""};
	char *argv[] = {
	    word[0], word[1], word[2], word[3], word[4], word[5], word[6]};

	leader_replace(7, argv, 12);
	ck_assert_str_eq(word[0], "12");
	ck_assert_str_eq(word[1], "1,12|3");
	ck_assert_str_eq(word[2], "12>clients");
	ck_assert_str_eq(word[3], "12>12");
	ck_assert_str_eq(word[4], "leaders");
	ck_assert_str_eq(word[5], "xleader");
	ck_assert_str_eq(word[6], "");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("leader_word");
	TCase *tc = tcase_create("leader_word");

	tcase_add_test(tc, test_the_highest_term_decides);
	tcase_add_test(tc, test_followers_name_a_silent_leader);
	tcase_add_test(tc, test_one_candidate_deposes_no_leader);
	tcase_add_test(tc, test_an_election_has_no_leader);
	tcase_add_test(tc, test_the_word_means_the_server_of_a_member);
	tcase_add_test(tc, test_a_deposed_leader_is_never_chosen);
	tcase_add_test(tc, test_only_whole_items_are_replaced);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
