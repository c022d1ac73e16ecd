/*
 * test_commit_notice.c - the commit index is sent with the next entries, or
 * alone after a short time.
 */
#include <check.h>

#include "raftd/host/replicate/commit_notice.h"
#include "tests/common/suite.h"

#define US UINT64_C(1000)
#define START (5 * NOTICE_NS)

START_TEST(test_frequent_appends_need_no_separate_notice)
{
	struct notice n = {.due_ns = UINT64_MAX};
	uint64_t now = START;

	for (int i = 0; i < 10; i++) {
		ck_assert(notice_should_wait(&n, now));
		ck_assert(notice_should_wait(&n, now)); /* the other follower */
		ck_assert_uint_eq(n.due_ns, now + NOTICE_NS);
		now += 100 * US;
		notice_entries_sent(&n, now);
		now += 200 * US;
	}
}
END_TEST

START_TEST(test_notice_is_sent_when_it_is_due)
{
	struct notice n = {.due_ns = UINT64_MAX};

	ck_assert(notice_should_wait(&n, START));
	ck_assert(notice_should_wait(&n, START + NOTICE_NS - 1));
	ck_assert_uint_eq(n.due_ns, START + NOTICE_NS);
	n.due_ns = UINT64_MAX;
	for (int i = 0; i < 2; i++)
		ck_assert(!notice_should_wait(&n, START + NOTICE_NS));
	ck_assert_uint_eq(n.due_ns, UINT64_MAX);
}
END_TEST

START_TEST(test_notice_after_a_pause_is_sent_immediately)
{
	struct notice n = {.due_ns = UINT64_MAX};
	uint64_t now = START;

	(void)notice_should_wait(&n, now);
	now += 10 * NOTICE_NS;
	notice_entries_sent(&n, now);
	ck_assert(!notice_should_wait(&n, now));
	/* The notice waits again when entries follow each other quickly. */
	notice_entries_sent(&n, now + 10 * US);
	ck_assert(notice_should_wait(&n, now + 20 * US));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("commit_notice");
	TCase *t = tcase_create("notice");

	tcase_add_test(t, test_frequent_appends_need_no_separate_notice);
	tcase_add_test(t, test_notice_is_sent_when_it_is_due);
	tcase_add_test(t, test_notice_after_a_pause_is_sent_immediately);
	suite_add_tcase(s, t);
	return run_suite(s);
}
