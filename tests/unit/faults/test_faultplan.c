/*
 * test_faultplan.c - fault scenarios: reading, writing and random generation.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/plan.h"
#include "tests/common/suite.h"

static struct plan p, q;
static struct errtext et;

static int
read_text(struct plan *to, const char *text)
{
	char copy[8192];

	(void)snprintf(copy, sizeof(copy), "%s", text);
	return plan_read(to, copy, &et);
}

static char *
text_of(const struct plan *plan)
{
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);

	ck_assert_ptr_nonnull(f);
	plan_write(plan, f);
	(void)fclose(f);
	return text;
}

START_TEST(test_scenario_is_sorted_by_time)
{
	char *text;

	ck_assert_int_eq(read_text(&p, "# a comment\n\n"
				       "at 5s partition 1|2,3 for 10s\n"
				       "\tat 1s kill leader # now\n"
				       "at 1s heal\n"
				       "at 0 delay 1 100ms 10ms"),
	    0);
	text = text_of(&p);
	ck_assert_str_eq(text, "at 0ms delay 1 100ms 10ms\n"
			       "at 1000ms kill leader\n"
			       "at 1000ms heal\n"
			       "at 5000ms partition 1|2,3 for 10000ms\n");
	free(text);
}
END_TEST

START_TEST(test_errors_name_the_line)
{
	static const char *const bad[] = {"kill 1", "at kill", "at x kill 1",
	    "at 5 kill 1", "at 5s", "at 5s kill 1 for x", "at 5s kill 1 for 0s",
	    "at 5s a b c d e f g", "on 5s kill 1"};
	char line[128];

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)snprintf(line, sizeof(line), "\n%s\n", bad[i]);
		ck_assert_int_eq(read_text(&p, line), -EBADMSG);
		ck_assert_int_eq(strncmp(et.text, "line 2: ", 8), 0);
	}
}
END_TEST

static void
random_plan(struct plan *to, uint64_t seed, unsigned servers, const char *words)
{
	const char *kinds[NEMESIS_KINDS_MAX];
	struct nemesis n = {
	    .seed = seed, .for_ms = 600000, .servers = servers, .kinds = kinds};

	ck_assert_int_eq(nemesis_kinds(words, kinds, &et), 0);
	nemesis_plan(to, &n);
}

START_TEST(test_same_seed_gives_same_plan)
{
	char *a, *b;

	random_plan(&p, 7, 5, "network,process,disk");
	random_plan(&q, 7, 5, "network,process,disk");
	a = text_of(&p);
	b = text_of(&q);
	ck_assert_uint_gt(p.count, 50);
	ck_assert_str_eq(a, b);
	free(b);
	random_plan(&q, 8, 5, "network,process,disk");
	b = text_of(&q);
	ck_assert_str_ne(a, b);
	free(b);
	/* A generated scenario can be read again. */
	ck_assert_int_eq(read_text(&q, a), 0);
	ck_assert_uint_eq(q.count, p.count);
	free(a);
}
END_TEST

START_TEST(test_faults_do_not_overlap_and_end_in_time)
{
	random_plan(&p, 3, 3, "network,process");
	for (unsigned i = 0; i < p.count; i++) {
		const struct action *a = &p.action[i];

		ck_assert_uint_gt(a->for_ms, 0);
		ck_assert_uint_le(a->at_ms + a->for_ms, 600000);
		if (i + 1 < p.count)
			ck_assert_uint_le(
			    a->at_ms + a->for_ms, p.action[i + 1].at_ms);
		/* A ring of three cuts no connection. */
		ck_assert_str_ne(a->word[0], "ring");
	}
}
END_TEST

/*
 * Each fault hits an existing member: one that was added and not yet removed.
 */
START_TEST(test_random_faults_hit_existing_members)
{
	bool there[64] = {false, true, true, true}, joined = false;
	unsigned next = 4, left = 0;

	random_plan(&p, 11, 3, "kill,add,remove,replace");
	for (unsigned i = 0; i < p.count; i++) {
		const struct action *a = &p.action[i];
		unsigned id = (unsigned)strtoul(a->word[1], NULL, 10);

		if (strcmp(a->word[0], "add") == 0) {
			ck_assert_int_eq(a->argc, 1);
			next++;
			continue;
		}
		ck_assert_msg(there[id], "%s %u", a->word[0], id);
		joined |= id > 3;
		if (strcmp(a->word[0], "kill") == 0)
			continue;
		ck_assert_uint_ne(id, 1);
		there[id] = false;
		there[next++] = true;
		left++;
	}
	ck_assert_uint_gt(left, 5);
	ck_assert_uint_le(next, 32);
	ck_assert(joined);
}
END_TEST

START_TEST(test_fault_kinds_are_parsed)
{
	const char *kinds[NEMESIS_KINDS_MAX];

	ck_assert_int_eq(nemesis_kinds("kill,loss", kinds, &et), 0);
	ck_assert_str_eq(kinds[0], "kill");
	ck_assert_str_eq(kinds[1], "loss");
	ck_assert_ptr_null(kinds[2]);
	ck_assert_int_eq(nemesis_kinds("", kinds, &et), -EINVAL);
	ck_assert_int_eq(nemesis_kinds("kill,x", kinds, &et), -EINVAL);
	ck_assert_int_eq(nemesis_kinds(",", kinds, &et), -EINVAL);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("faultplan");
	TCase *tc = tcase_create("plan");

	tcase_add_test(tc, test_scenario_is_sorted_by_time);
	tcase_add_test(tc, test_errors_name_the_line);
	tcase_add_test(tc, test_same_seed_gives_same_plan);
	tcase_add_test(tc, test_faults_do_not_overlap_and_end_in_time);
	tcase_add_test(tc, test_random_faults_hit_existing_members);
	tcase_add_test(tc, test_fault_kinds_are_parsed);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
