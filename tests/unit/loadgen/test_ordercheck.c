/*
 * test_ordercheck.c - check answers of servers against the order of their
 * revisions.
 */
#include "loadgen/judge/order/ordercheck.h"
#include "tests/common/historygen.h"
#include "tests/common/suite.h"

#include <check.h>
#include <errno.h>
#include <string.h>

static struct membudget budget;
static struct history h;
static struct ordercheck_result res;

static void
setup(void)
{
	budget.used = 0;
	budget.max = (size_t)256 * 1024 * 1024;
	history_init_empty(&h, &budget);
}

static void
teardown(void)
{
	history_release(&h);
	ck_assert_uint_eq(budget.used, 0);
}

static void
call_on(const char *key, uint64_t process, enum history_f f, const char *a,
    const char *b)
{
	struct history_call c;

	memset(&c, 0, sizeof(c));
	c.process = process;
	c.f = f;
	c.key = (struct history_bytes){key, strlen(key)};
	c.arg = (struct history_bytes){a, a != NULL ? strlen(a) : 0};
	c.arg2 = (struct history_bytes){b, b != NULL ? strlen(b) : 0};
	ck_assert_int_eq(history_invoke(&h, &c, NULL), 0);
}

static void
call(uint64_t process, enum history_f f, const char *a, const char *b)
{
	call_on("k", process, f, a, b);
}

/*
 * Complete the operation of a process; rev is 0 for an answer without revision.
 */
static void
complete_call(uint64_t process, const char *out, bool swapped, uint64_t rev)
{
	struct history_done d;

	memset(&d, 0, sizeof(d));
	d.process = process;
	d.result = HISTORY_OK;
	d.out = (struct history_bytes){out, out != NULL ? strlen(out) : 0};
	d.swapped = swapped;
	d.has_rev = rev != 0;
	d.rev = rev;
	ck_assert_int_eq(history_complete(&h, &d, NULL), 0);
}

static void
put(const char *v, uint64_t rev)
{
	call(1, HISTORY_PUT, v, NULL);
	complete_call(1, NULL, false, rev);
}

static void
get(const char *v, uint64_t rev)
{
	call(1, HISTORY_GET, NULL, NULL);
	complete_call(1, v, false, rev);
}

static void
cas(const char *a, const char *b, bool swapped, uint64_t rev)
{
	call(1, HISTORY_CAS, a, b);
	complete_call(1, NULL, swapped, rev);
}

static enum lincheck_verdict
verdict(void)
{
	ck_assert_int_eq(ordercheck(&h, false, NULL, NULL, &res), 0);
	return res.verdict;
}

START_TEST(test_generated_histories_pass)
{
	struct historygen_opts o;
	uint64_t seed;
	unsigned ok = 0;

	for (seed = 1; seed <= 200; seed++) {
		historygen_defaults(&o);
		o.seed = seed;
		o.ops = 500;
		o.keys = 1 + (uint32_t)(seed % 7);
		o.clients = 2 + (uint32_t)(seed % 9);
		o.unknown_permille = (uint32_t)(seed % 5) * 20;
		o.with_rev = true;
		ck_assert_int_eq(historygen_run(&h, &o), 0);
		ck_assert_msg(verdict() != LINCHECK_VIOLATION, "seed %u: %s",
		    (unsigned)seed, res.why);
		ck_assert_uint_gt(res.with_rev, 0);
		ok += res.verdict == LINCHECK_OK;
		history_release(&h);
	}
	/* Few histories may be undecided. */
	ck_assert_uint_gt(ok, 150);
}
END_TEST

START_TEST(test_planted_stale_reads_are_found)
{
	struct historygen_opts o;
	uint64_t seed;
	unsigned found = 0, planted = 0;

	for (seed = 1; seed <= 100; seed++) {
		historygen_defaults(&o);
		o.seed = seed;
		o.ops = 500;
		o.keys = 3;
		o.unknown_permille = 20;
		o.with_rev = true;
		o.anomaly =
		    seed % 2 ? HISTORYGEN_STALE_READ : HISTORYGEN_NEVER_WRITTEN;
		if (historygen_run(&h, &o) == 0) {
			planted++;
			/* The check finds few stale reads that have no
			 * revision. */
			found += verdict() == LINCHECK_VIOLATION;
		}
		history_release(&h);
	}
	ck_assert_uint_gt(planted, 90);
	ck_assert_uint_gt(found, planted * 3 / 4);
}
END_TEST

/*
 * Generate a small history with the given anomaly.  If is_partial is set, some
 * answers lack a revision.
 */
static int
small_history(uint64_t seed, bool is_partial, enum historygen_anomaly anomaly)
{
	struct historygen_opts o;
	size_t i;
	int err;

	historygen_defaults(&o);
	o.seed = seed;
	o.ops = 6 + seed % 21;
	o.keys = 1 + (uint32_t)(seed % 2);
	o.clients = 2 + (uint32_t)(seed / 2 % 3);
	o.unknown_permille = (uint32_t)(seed / 6 % 3) * 60;
	o.mix[HISTORY_APPEND] = 10;
	o.mix[HISTORY_DELETE] = 10;
	o.with_rev = true;
	o.anomaly = anomaly;
	err = historygen_run(&h, &o);
	for (i = seed % 4; is_partial && i < h.ops_n; i += 4)
		h.ops[i].has_rev = false;
	return err;
}

/*
 * The search needs no revisions, so it shows which histories the order check
 * must not accept.
 */
START_TEST(test_ordercheck_agrees_with_lincheck)
{
	static const struct lincheck_opts opts;
	struct lincheck_result search;
	enum historygen_anomaly anomaly;
	unsigned violations = 0, undecided = 0;
	bool is_partial;
	uint64_t seed;
	int err;

	for (seed = 0; seed < 12000; seed++) {
		anomaly =
		    (enum historygen_anomaly)(seed / 2 % HISTORYGEN_REVIVED);
		is_partial = seed % 2 != 0;
		err = small_history(seed / 2, is_partial, anomaly);
		memset(&search, 0, sizeof(search));
		lincheck(&h, &opts, &search);
		(void)verdict();
		if (err == -EAGAIN || anomaly == HISTORYGEN_NONE) {
			ck_assert_int_eq(search.verdict, LINCHECK_OK);
			ck_assert_msg(res.verdict != LINCHECK_VIOLATION,
			    "seed %u: %s", (unsigned)seed, res.why);
		}
		undecided +=
		    res.verdict == LINCHECK_UNDECIDED && res.with_rev > 0;
		if (search.verdict == LINCHECK_VIOLATION) {
			violations++;
			ck_assert_msg(res.verdict != LINCHECK_OK,
			    "seed %u: %s is not seen", (unsigned)seed,
			    historygen_anomaly_name(anomaly));
		}
		lincheck_release(&h, &search);
		history_release(&h);
	}
	ck_assert_uint_gt(violations, 3000);
	ck_assert_uint_eq(undecided, 0);
}
END_TEST

START_TEST(test_two_writes_with_one_revision_are_a_violation)
{
	put("a", 5);
	put("b", 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
	ck_assert_uint_eq(res.window_n, 2);
}
END_TEST

START_TEST(test_groups_have_separate_revisions)
{
	put("a", 5);
	call_on("other", 1, HISTORY_PUT, "b", NULL);
	complete_call(1, NULL, false, 5);
	h.ops[1].group = 1;
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_later_write_with_a_lower_revision_is_a_violation)
{
	put("a", 5);
	put("b", 4);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_concurrent_writes_may_have_any_order)
{
	call(1, HISTORY_PUT, "a", NULL);
	call(2, HISTORY_PUT, "b", NULL);
	complete_call(1, NULL, false, 5);
	complete_call(2, NULL, false, 4);
	get("a", 5);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	get("b", 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_read_of_an_overwritten_value_is_a_violation)
{
	put("a", 5);
	put("b", 6);
	get("a", 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_read_without_revision_may_fit_between_writes)
{
	put("a", 5);
	call(2, HISTORY_GET, NULL, NULL);
	call(1, HISTORY_DELETE, NULL, NULL);
	complete_call(1, NULL, false, 6);
	put("b", 7);
	complete_call(2, NULL, false, 0);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	get(NULL, 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_unknown_write_explains_only_its_own_value)
{
	put("a", 5);
	call(2, HISTORY_PUT, "b", NULL);
	call(3, HISTORY_APPEND, "c", NULL);
	get("a", 0);
	get("bc", 0);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	get("zzz", 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
	ck_assert_uint_eq(res.window[res.window_n - 1], 5);
}
END_TEST

START_TEST(test_lost_write_without_revision_is_a_violation)
{
	put("a", 5);
	put("b", 0);
	call(2, HISTORY_GET, NULL, NULL);
	complete_call(2, "a", false, 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
	ck_assert_uint_eq(res.window[res.window_n - 1], 1);
}
END_TEST

START_TEST(test_lost_append_without_revision_is_a_violation)
{
	put("a", 5);
	call(1, HISTORY_APPEND, "b", NULL);
	complete_call(1, NULL, false, 0);
	call(1, HISTORY_APPEND, "c", NULL);
	complete_call(1, NULL, false, 7);
	get("ac", 7);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_write_without_revision_may_be_overwritten)
{
	put("a", 5);
	call(2, HISTORY_PUT, "c", NULL);
	put("b", 0);
	complete_call(2, NULL, false, 7);
	get("c", 7);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	/* Only one revision is free for the two puts without one. */
	put("d", 0);
	put("e", 0);
	put("f", 9);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

/*
 * The put of "b" completed before the operation with revision 7 began, and
 * revision 6 belongs to another key.
 */
START_TEST(test_write_without_revision_needs_a_free_revision)
{
	put("a", 5);
	call(2, HISTORY_PUT, "b", NULL);
	call_on("other", 1, HISTORY_PUT, "x", NULL);
	complete_call(2, NULL, false, 0);
	complete_call(1, NULL, false, 6);
	call_on("other", 1, HISTORY_PUT, "y", NULL);
	complete_call(1, NULL, false, 7);
	get("b", 8);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
	h.ops[2].has_rev = false;
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_reads_without_revision_keep_their_order)
{
	put("a", 5);
	call(2, HISTORY_PUT, "b", NULL);
	get("b", 0);
	get("a", 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_write_without_revision_precedes_later_writes)
{
	put("a", 0);
	put("b", 5);
	get("b", 0);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	get("a", 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_refused_cas_counts_as_a_read)
{
	put("a", 5);
	cas("b", "c", false, 5);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	cas("a", "c", false, 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_cas_requires_the_current_value)
{
	put("a", 5);
	cas("a", "b", true, 6);
	get("b", 6);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	cas("a", "c", true, 7);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_cas_without_revision_requires_a_written_value)
{
	put("a", 5);
	cas("a", "b", true, 0);
	get("b", 6);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	cas("zzz", "c", true, 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_delete_of_a_missing_key_uses_no_revision)
{
	call_on("other", 1, HISTORY_PUT, "x", NULL);
	complete_call(1, NULL, false, 5);
	call(1, HISTORY_DELETE, NULL, NULL);
	complete_call(1, NULL, false, 5);
	put("a", 6);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	call_on("other", 1, HISTORY_PUT, "y", NULL);
	complete_call(1, NULL, false, 7);
	call(1, HISTORY_DELETE, NULL, NULL);
	complete_call(1, NULL, false, 7);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_unknown_write_explains_a_read)
{
	put("a", 5);
	call(2, HISTORY_APPEND, "b", NULL);
	call(3, HISTORY_APPEND, "c", NULL);
	get("acb", 7);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	get("a", 8);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

/*
 * The second path from "a" to "i" shares nearly all steps with the first one.
 */
START_TEST(test_many_unknown_writes_may_form_two_paths)
{
	char from[] = "a", to[] = "b";
	uint64_t process = 2;

	put(from, 5);
	for (; to[0] <= 'i'; from[0]++, to[0]++)
		call(process++, HISTORY_CAS, from, to);
	call(process, HISTORY_CAS, "h", "i");
	get("i", 20);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_unknown_write_needs_a_free_revision)
{
	put("a", 5);
	call(2, HISTORY_PUT, "b", NULL);
	call_on("other", 1, HISTORY_PUT, "x", NULL);
	complete_call(1, NULL, false, 6);
	get("b", 6);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

static void
put_on(const char *key, const char *v, uint64_t rev)
{
	call_on(key, 1, HISTORY_PUT, v, NULL);
	complete_call(1, NULL, false, rev);
}

static void
delete_on(const char *key, uint64_t rev)
{
	call_on(key, 1, HISTORY_DELETE, NULL, NULL);
	complete_call(1, NULL, false, rev);
}

/* Start an operation whose outcome stays unknown. */
static void
start_unknown(enum history_f f, const char *v)
{
	static uint64_t process = 100;

	call(++process, f, v, NULL);
}

START_TEST(test_unknown_delete_explains_a_delete_of_nothing)
{
	put("a", 1);
	start_unknown(HISTORY_DELETE, NULL);
	put_on("other", "x", 3);
	delete_on("k", 0);
	put("z", 4);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_unknown_delete_explains_a_refused_cas)
{
	put("a", 1);
	start_unknown(HISTORY_DELETE, NULL);
	put_on("other", "x", 3);
	/* No read returns this value, but no revision is free for the put. */
	start_unknown(HISTORY_PUT, "u");
	put_on("other", "y", 4);
	cas("a", "b", false, 4);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_refused_cas_may_return_the_revision_of_the_record)
{
	put("a", 1);
	start_unknown(HISTORY_PUT, "s");
	put_on("other", "x", 3);
	/* No read returns this value, but the put began later. */
	start_unknown(HISTORY_PUT, "u");
	put_on("other", "y", 5);
	cas("a", "b", false, 2);
	put_on("third", "s", 6);
	call_on("third", 1, HISTORY_GET, NULL, NULL);
	complete_call(1, "s", false, 6);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_appends_may_form_a_text_in_two_ways)
{
	start_unknown(HISTORY_APPEND, "ab");
	start_unknown(HISTORY_APPEND, "a");
	start_unknown(HISTORY_APPEND, "bc");
	start_unknown(HISTORY_APPEND, "c");
	get("abc", 10);
	get("abcbc", 20);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_unknown_delete_explains_a_shared_revision)
{
	put_on("b", "x", 1);
	put_on("a", "y", 2);
	call_on("a", 2, HISTORY_DELETE, NULL, NULL);
	delete_on("b", 4);
	delete_on("a", 4);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_stale_answer_about_a_missing_key_is_a_violation)
{
	put_on("a", "x", 5);
	put_on("b", "y", 10);
	delete_on("k", 10);
	get(NULL, 10);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
	delete_on("z", 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
	h.ops_n--;
	h.events -= 2;
	get(NULL, 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_delete_without_new_revision_must_find_no_key)
{
	put("a", 4);
	cas("b", "c", false, 5);
	delete_on("k", 5);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_read_with_revision_before_its_write_is_a_violation)
{
	put_on("other", "x", 1);
	call(2, HISTORY_PUT, "b", NULL);
	put_on("other", "x", 3);
	get("b", 1);
	complete_call(2, NULL, false, 0);
	ck_assert_int_eq(verdict(), LINCHECK_VIOLATION);
}
END_TEST

/* The check stops as undecided if there are too many combinations. */
START_TEST(test_too_many_appends_are_undecided)
{
	char text[1024];
	unsigned i;

	memset(text, 'a', sizeof(text));
	for (i = 1; i <= 60; i++) {
		text[i] = '\0';
		start_unknown(HISTORY_APPEND, text);
		text[i] = 'a';
	}
	text[900] = 'b';
	text[901] = '\0';
	get(text, 100);
	ck_assert_int_eq(verdict(), LINCHECK_UNDECIDED);
	ck_assert_int_eq(res.limit, LINCHECK_NO_LIMIT);
}
END_TEST

static bool
is_over(void *arg)
{
	return ++*(unsigned *)arg > 3;
}

START_TEST(test_time_limit_ends_the_search)
{
	unsigned asked = 0, i;

	put("a", 1);
	for (i = 0; i < 20000; i++)
		get("a", 1);
	ck_assert_int_eq(ordercheck(&h, false, is_over, &asked, &res), 0);
	ck_assert_int_eq(res.verdict, LINCHECK_UNDECIDED);
	ck_assert_int_eq(res.limit, LINCHECK_TIME);
	ck_assert_uint_eq(asked, 4);
}
END_TEST

/* An algorithm with quadratic time would take minutes. */
START_TEST(test_many_reads_of_a_missing_key_are_fast)
{
	unsigned i;

	put_on("other", "x", 1);
	for (i = 0; i < 300000; i++)
		get(NULL, 0);
	ck_assert_int_eq(verdict(), LINCHECK_OK);
}
END_TEST

START_TEST(test_history_without_revisions_is_undecided)
{
	put("a", 0);
	get("a", 0);
	ck_assert_int_eq(verdict(), LINCHECK_UNDECIDED);
	ck_assert_uint_eq(res.with_rev, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("ordercheck");
	TCase *tc = tcase_create("ordercheck");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 60);
	tcase_add_test(tc, test_generated_histories_pass);
	tcase_add_test(tc, test_planted_stale_reads_are_found);
	tcase_add_test(tc, test_ordercheck_agrees_with_lincheck);
	tcase_add_test(tc, test_two_writes_with_one_revision_are_a_violation);
	tcase_add_test(tc, test_groups_have_separate_revisions);
	tcase_add_test(
	    tc, test_later_write_with_a_lower_revision_is_a_violation);
	tcase_add_test(tc, test_concurrent_writes_may_have_any_order);
	tcase_add_test(tc, test_read_of_an_overwritten_value_is_a_violation);
	tcase_add_test(tc, test_read_without_revision_may_fit_between_writes);
	tcase_add_test(tc, test_unknown_write_explains_only_its_own_value);
	tcase_add_test(tc, test_lost_write_without_revision_is_a_violation);
	tcase_add_test(tc, test_lost_append_without_revision_is_a_violation);
	tcase_add_test(tc, test_write_without_revision_may_be_overwritten);
	tcase_add_test(tc, test_reads_without_revision_keep_their_order);
	tcase_add_test(tc, test_write_without_revision_needs_a_free_revision);
	tcase_add_test(tc, test_write_without_revision_precedes_later_writes);
	tcase_add_test(tc, test_refused_cas_counts_as_a_read);
	tcase_add_test(tc, test_cas_requires_the_current_value);
	tcase_add_test(tc, test_cas_without_revision_requires_a_written_value);
	tcase_add_test(tc, test_delete_of_a_missing_key_uses_no_revision);
	tcase_add_test(tc, test_unknown_write_explains_a_read);
	tcase_add_test(tc, test_many_unknown_writes_may_form_two_paths);
	tcase_add_test(tc, test_unknown_write_needs_a_free_revision);
	tcase_add_test(tc, test_unknown_delete_explains_a_delete_of_nothing);
	tcase_add_test(tc, test_unknown_delete_explains_a_refused_cas);
	tcase_add_test(
	    tc, test_refused_cas_may_return_the_revision_of_the_record);
	tcase_add_test(tc, test_appends_may_form_a_text_in_two_ways);
	tcase_add_test(tc, test_unknown_delete_explains_a_shared_revision);
	tcase_add_test(
	    tc, test_stale_answer_about_a_missing_key_is_a_violation);
	tcase_add_test(tc, test_delete_without_new_revision_must_find_no_key);
	tcase_add_test(
	    tc, test_read_with_revision_before_its_write_is_a_violation);
	tcase_add_test(tc, test_too_many_appends_are_undecided);
	tcase_add_test(tc, test_time_limit_ends_the_search);
	tcase_add_test(tc, test_many_reads_of_a_missing_key_are_fast);
	tcase_add_test(tc, test_history_without_revisions_is_undecided);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
