/*
 * test_txncheck.c - the checker for transactions on several registers.
 *
 * The tests compare it with a brute-force search through all orders, and check
 * its limits.
 */
#include "loadgen/judge/linear/txncheck.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#ifdef SANITIZED
#define HISTORIES 5000
#else
#define HISTORIES 40000
#endif
#define OPS_MAX 7u
#define KEYS 2u

static struct membudget budget;
static struct history h;
static struct lincheck_result res;

static void
setup(void)
{
	budget.used = 0;
	budget.max = (size_t)64 * 1024 * 1024;
	history_init_empty(&h, &budget);
	memset(&res, 0, sizeof(res));
}

static void
teardown(void)
{
	lincheck_release(&h, &res);
	history_release(&h);
	ck_assert_uint_eq(budget.used, 0);
}

static uint64_t
random_below(uint64_t *s, uint64_t n)
{
	return random_split(s) % n;
}

/*
 * Parse steps: "wx1" writes 1 to x, "rx1" reads 1, "rx-" finds no value, and
 * "rx?" is a read with an unknown result.
 */
static uint32_t
add_steps(const char *steps)
{
	static const struct history_bytes none = {NULL, 0};
	struct history_bytes key, value;
	enum history_step_kind kind;
	uint32_t n = 0;

	for (; *steps != '\0'; steps += 3, n++) {
		key = (struct history_bytes){steps + 1, 1};
		value = (struct history_bytes){steps + 2, 1};
		kind = steps[0] == 'w'	 ? HISTORY_STEP_WRITE
		       : steps[2] == '?' ? HISTORY_STEP_UNKNOWN
					 : HISTORY_STEP_READ;
		ck_assert_int_eq(
		    history_add_step(&h, kind, &key,
			steps[2] < '0' || steps[2] > '9' ? &none : &value),
		    0);
	}
	return n;
}

static void
call(uint64_t process, const char *steps)
{
	struct history_call c;
	struct errtext et;

	memset(&c, 0, sizeof(c));
	c.process = process;
	c.key = (struct history_bytes){steps + 1, 1};
	c.steps_n = add_steps(steps);
	c.f = HISTORY_TXN;
	ck_assert_int_eq(history_invoke(&h, &c, &et), 0);
}

static int
complete_call(uint64_t process, enum history_result result, const char *steps)
{
	struct history_done d;
	struct errtext et;

	memset(&d, 0, sizeof(d));
	d.process = process;
	d.result = result;
	d.steps_n = add_steps(steps);
	return history_complete(&h, &d, &et);
}

static enum lincheck_verdict
check_history(bool initial_any)
{
	struct lincheck_opts opts = {.initial_any = initial_any};

	lincheck_release(&h, &res);
	txncheck(&h, &opts, &res);
	return res.verdict;
}

/*
 * Return true if some order of the remaining transactions explains all results.
 * store has a value for each key, HISTORY_NULL at first.
 */
static bool
brute_force(unsigned taken, const uint32_t *store)
{
	const struct history_step *step;
	const struct history_op *op;
	uint32_t next[KEYS];
	bool is_first, fits, all = true;
	unsigned i, k;

	for (i = 0; i < h.ops_n; i++) {
		op = &h.ops[i];
		if (taken >> i & 1 || op->result == HISTORY_FAIL)
			continue;
		all = all && op->result != HISTORY_OK;
		is_first = true;
		for (k = 0; k < h.ops_n; k++)
			if (!(taken >> k & 1) &&
			    h.ops[k].result == HISTORY_OK &&
			    h.ops[k].ret < op->call)
				is_first = false;
		memcpy(next, store, sizeof(next));
		fits = true;
		for (k = 0; k < op->arg2; k++) {
			step = &h.steps[op->arg + k];
			if (step->kind == HISTORY_STEP_WRITE)
				next[step->key] = step->value;
			else if (step->kind == HISTORY_STEP_READ &&
				 next[step->key] != step->value)
				fits = false;
		}
		if (is_first && fits && brute_force(taken | 1u << i, next))
			return true;
	}
	return all;
}

/*
 * Create a transaction of one or two steps on x and y, with one of three
 * values.
 */
static void
random_steps(uint64_t *s, char *steps)
{
	size_t n = 1 + random_below(s, 2), i;

	for (i = 0; i < n; i++) {
		*steps++ = "wr"[random_below(s, 2)];
		*steps++ = "xy"[random_below(s, 2)];
		*steps++ = "123"[random_below(s, 3)];
		if (steps[-3] == 'r')
			steps[-1] = "12-?"[random_below(s, 4)];
	}
	*steps = '\0';
}

static void
random_history(uint64_t *s)
{
	char open[3][8] = {"", "", ""};
	unsigned calls = 0, p, i;

	for (i = 0; i < 4 * OPS_MAX; i++) {
		p = (unsigned)random_below(s, 3);
		if (open[p][0] != '\0') {
			ck_assert_int_eq(
			    complete_call(p,
				random_below(s, 6) > 0
				    ? HISTORY_OK
				    : (enum history_result)random_below(s, 3),
				open[p]),
			    0);
			open[p][0] = '\0';
		} else if (calls < OPS_MAX) {
			calls++;
			random_steps(s, open[p]);
			call(p, open[p]);
		}
	}
}

START_TEST(test_txncheck_agrees_with_brute_force)
{
	uint32_t store[KEYS] = {HISTORY_NULL, HISTORY_NULL};
	unsigned i, good = 0;
	uint64_t s = 7;
	bool is_good;

	for (i = 0; i < HISTORIES; i++) {
		setup();
		random_history(&s);
		is_good = brute_force(0, store);
		good += is_good;
		ck_assert_msg(check_history(false) ==
				  (is_good ? LINCHECK_OK : LINCHECK_VIOLATION),
		    "history %u: wanted %d", i, is_good);
		teardown();
	}
	ck_assert_uint_gt(good, HISTORIES / 20);
	ck_assert_uint_lt(good, HISTORIES - HISTORIES / 20);
	setup();
}
END_TEST

START_TEST(test_partly_visible_transaction_is_a_violation)
{
	call(1, "wx1wy1");
	ck_assert_int_eq(complete_call(1, HISTORY_OK, "wx1wy1"), 0);
	call(2, "wx2wy2");
	call(3, "rx?ry?");
	ck_assert_int_eq(complete_call(3, HISTORY_OK, "rx2ry1"), 0);
	ck_assert_int_eq(complete_call(2, HISTORY_OK, "wx2wy2"), 0);
	ck_assert_int_eq(check_history(false), LINCHECK_VIOLATION);
	/* The report contains the reader and the writes around it. */
	ck_assert_uint_eq(res.culprit, 2);
	ck_assert_uint_eq(res.window_n, 3);
	ck_assert_uint_eq(res.to, 5);
}
END_TEST

START_TEST(test_unknown_initial_value_can_be_allowed)
{
	call(1, "rx?ry?");
	ck_assert_int_eq(complete_call(1, HISTORY_OK, "rx1ry2"), 0);
	ck_assert_int_eq(check_history(false), LINCHECK_VIOLATION);
	ck_assert_int_eq(check_history(true), LINCHECK_OK);
	call(1, "rx?");
	ck_assert_int_eq(complete_call(1, HISTORY_OK, "rx2"), 0);
	ck_assert_int_eq(check_history(true), LINCHECK_VIOLATION);
}
END_TEST

START_TEST(test_result_must_have_the_steps_of_the_call)
{
	call(1, "wx1ry?");
	ck_assert_int_lt(complete_call(1, HISTORY_OK, "wx2ry1"), 0);
	ck_assert_int_lt(complete_call(1, HISTORY_OK, "wx1"), 0);
	ck_assert_int_lt(complete_call(1, HISTORY_OK, "wx1rx1"), 0);
	ck_assert_int_eq(complete_call(1, HISTORY_OK, "wx1ry-"), 0);
	ck_assert_int_eq(check_history(false), LINCHECK_OK);
}
END_TEST

static bool
is_expired(void *arg)
{
	return ++*(unsigned *)arg > 3;
}

/* There are forty open writes, and each may have taken effect at any time. */
START_TEST(test_search_stops_at_each_limit)
{
	struct lincheck_opts opts;
	unsigned asked = 0, i;
	char steps[4];

	for (i = 0; i < 40; i++) {
		(void)snprintf(steps, sizeof(steps), "w%c1", 'A' + (int)i);
		call(100 + i, steps);
	}
	call(1, "rx?");
	ck_assert_int_eq(complete_call(1, HISTORY_OK, "rx1"), 0);
	memset(&opts, 0, sizeof(opts));
	opts.configs_max = 100;
	txncheck(&h, &opts, &res);
	ck_assert_int_eq(res.verdict, LINCHECK_UNDECIDED);
	ck_assert_int_eq(res.limit, LINCHECK_CONFIGS);
	opts.configs_max = 0;
	txncheck(&h, &opts, &res);
	ck_assert_int_eq(res.limit, LINCHECK_MEMORY);
	opts.expired_cb = is_expired;
	opts.expired_arg = &asked;
	txncheck(&h, &opts, &res);
	ck_assert_int_eq(res.verdict, LINCHECK_UNDECIDED);
	ck_assert_int_eq(res.limit, LINCHECK_TIME);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("txncheck");
	TCase *tc = tcase_create("txncheck");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_txncheck_agrees_with_brute_force);
	tcase_add_test(tc, test_partly_visible_transaction_is_a_violation);
	tcase_add_test(tc, test_unknown_initial_value_can_be_allowed);
	tcase_add_test(tc, test_result_must_have_the_steps_of_the_call);
	tcase_add_test(tc, test_search_stops_at_each_limit);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
