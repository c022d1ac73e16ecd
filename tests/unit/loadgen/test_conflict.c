/*
 * test_conflict.c - the reduction of a violation to a few operations.
 *
 * lincheck() verifies each claim: a conflict must imply a violation, even
 * without the reads that the conflict does not show.
 */
#include "loadgen/judge/explain/conflict.h"
#include "tests/common/historygen.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"

#include <check.h>
#include <string.h>

#ifdef SANITIZED
#define SEEDS 4000
#else
#define SEEDS 30000
#endif

static struct membudget budget = {0, (size_t)512 * 1024 * 1024};
static struct history h;

static bool
is_violation(bool initial_any)
{
	struct lincheck_opts opts = {.initial_any = initial_any};
	struct lincheck_result res;

	lincheck(&h, &opts, &res);
	lincheck_release(&h, &res);
	return res.verdict == LINCHECK_VIOLATION;
}

/* Check the history.  Return true and set the conflict for a violation. */
static bool
find_conflict(struct conflict *c, bool initial_any, bool (*expired_cb)(void *))
{
	struct lincheck_opts opts = {.initial_any = initial_any};
	struct lincheck_result res;

	lincheck(&h, &opts, &res);
	opts.expired_cb = expired_cb;
	if (res.verdict == LINCHECK_VIOLATION)
		conflict_reduce(c, &h, &opts, &res);
	lincheck_release(&h, &res);
	return res.verdict == LINCHECK_VIOLATION;
}

static void
drop_other_reads(const struct conflict *c)
{
	size_t k = 0;

	for (size_t i = 0; i < h.ops_n; i++)
		if (k < c->ops_n && c->ops[k].op == i)
			k++;
		else if (h.ops[i].f == HISTORY_GET ||
			 history_is_refused(&h.ops[i]))
			h.ops[i].result = HISTORY_FAIL;
}

/* Generate a short history of one key, and falsify one of its results. */
static void
make_history(uint64_t seed)
{
	struct historygen_opts o;
	struct history_op *op;
	uint64_t dice = seed;
	uint32_t value;

	historygen_defaults(&o);
	o.seed = seed;
	o.ops = 4 + random_split(&dice) % 12;
	o.keys = 1;
	o.clients = 1 + (uint32_t)(random_split(&dice) % 4);
	o.values = (uint32_t)(random_split(&dice) % 4);
	o.unknown_permille = (uint32_t)(random_split(&dice) % 3) * 150;
	o.fail_permille = 100;
	for (unsigned f = 0; f < HISTORY_F_N; f++)
		o.mix[f] =
		    (uint32_t)(random_split(&dice) % 3) + (f == HISTORY_GET);
	history_init_empty(&h, &budget);
	if (historygen_run(&h, &o) != 0)
		ck_abort();
	op = &h.ops[random_split(&dice) % h.ops_n];
	value = (uint32_t)(random_split(&dice) % (h.values.items_n + 1));
	if (op->result == HISTORY_OK && op->f == HISTORY_GET)
		op->out = value < h.values.items_n ? value : HISTORY_NULL;
	else if (op->result == HISTORY_OK && op->f == HISTORY_CAS)
		op->swapped = !op->swapped;
}

/*
 * Choose --initial any for half of the histories.  With that option, lincheck()
 * accepts too much after a refused cas, so exclude such histories.
 */
static bool
choose_any(uint64_t seed)
{
	for (size_t i = 0; i < h.ops_n; i++)
		if (history_is_refused(&h.ops[i]))
			return false;
	return seed % 2 == 0;
}

START_TEST(test_linearizable_history_has_no_conflict)
{
	struct conflict c;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		bool any, is_good;

		make_history(seed);
		any = choose_any(seed);
		is_good = !is_violation(any);
		for (size_t i = 0; is_good && i < h.ops_n; i++)
			if (conflict_match(&c, &h, i, any))
				ck_abort_msg(
				    "seed %u: kind %d", (unsigned)seed, c.kind);
		history_release(&h);
	}
}
END_TEST

START_TEST(test_conflict_contains_all_reads_that_prove_it)
{
	unsigned counts[CONFLICT_KINDS] = {[CONFLICT_REVISIONS] = 1};
	struct conflict c;

	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		bool any;

		make_history(seed);
		any = choose_any(seed);
		if (find_conflict(&c, any, NULL)) {
			counts[c.kind]++;
			drop_other_reads(&c);
			if (c.is_unfinished || !is_violation(any))
				ck_abort_msg(
				    "seed %u: kind %d", (unsigned)seed, c.kind);
		}
		history_release(&h);
	}
	for (unsigned kind = 0; kind < CONFLICT_KINDS; kind++)
		ck_assert_msg(counts[kind] > 0, "kind %u is missing", kind);
	ck_assert_uint_eq(budget.used, 0);
}
END_TEST

/* Move the first operation before all others, and turn it into a write. */
static void
set_initial(uint32_t value, enum history_result result)
{
	h.ops[0].f = value == HISTORY_NULL ? HISTORY_DELETE : HISTORY_PUT;
	h.ops[0].arg = value;
	h.ops[0].result = result;
	h.ops[0].call = 1;
	h.ops[0].ret = 2;
}

/* Try no key, an unseen value, and each prefix of each value. */
static bool
has_initial_value(void)
{
	uint32_t id, count;
	uint8_t text[256];

	set_initial(HISTORY_NULL, HISTORY_OK);
	if (!is_violation(false))
		return true;
	if (intern_add(&h.values, "?", 1, &id) < 0)
		ck_abort();
	count = h.values.items_n;
	for (uint32_t v = 0; v < count; v++)
		for (uint32_t len = 0; len <= h.values.items[v].len; len++) {
			if (len > sizeof(text))
				ck_abort();
			if (len > 0)
				memcpy(text, h.values.items[v].data, len);
			if (intern_add(&h.values, text, len, &id) < 0)
				ck_abort();
			set_initial(id, HISTORY_OK);
			if (!is_violation(false))
				return true;
		}
	return false;
}

START_TEST(test_initial_any_equals_trying_each_initial_value)
{
	for (uint64_t seed = 1; seed <= SEEDS / 3; seed++) {
		bool is_exact, is_good;

		make_history(seed);
		for (size_t i = 1; i < h.ops_n; i++) {
			h.ops[i].call += 2;
			h.ops[i].ret += h.ops[i].ret != HISTORY_NEVER ? 2 : 0;
		}
		h.events += 2;
		set_initial(HISTORY_NULL, HISTORY_FAIL);
		is_exact = choose_any(0);
		is_good = !is_violation(true);
		if (has_initial_value() ? !is_good : is_good && is_exact)
			ck_abort_msg("seed %u: %s", (unsigned)seed,
			    is_good ? "accepted" : "rejected");
		history_release(&h);
	}
}
END_TEST

static bool
plant(enum historygen_anomaly anomaly, uint64_t seed)
{
	struct historygen_opts o;

	historygen_defaults(&o);
	o.seed = seed;
	o.keys = 2;
	o.anomaly = anomaly;
	history_init_empty(&h, &budget);
	return historygen_run(&h, &o) == 0;
}

START_TEST(test_anomaly_in_long_history_needs_few_operations)
{
	struct conflict c;

	for (unsigned a = 1; a < HISTORYGEN_ANOMALIES; a++)
		for (uint64_t seed = 1; seed <= 5; seed++) {
			if (plant(a, seed)) {
				ck_assert(find_conflict(&c, false, NULL));
				ck_assert_msg(c.ops_n <= 8 && c.omitted == 0 &&
						  !c.is_unfinished,
				    "%s, seed %u: %zu operations",
				    historygen_anomaly_name(a), (unsigned)seed,
				    c.ops_n);
			}
			history_release(&h);
		}
}
END_TEST

static bool
always_cb(void *arg)
{
	(void)arg;
	return true;
}

START_TEST(test_time_limit_leaves_conflict_unfinished)
{
	struct conflict c;

	ck_assert(plant(HISTORYGEN_TWICE_UNKNOWN, 1));
	ck_assert(find_conflict(&c, false, always_cb));
	ck_assert_int_eq(c.kind, CONFLICT_GENERAL);
	ck_assert(c.is_unfinished);
	ck_assert_uint_gt(c.ops_n, 0);
	for (size_t i = 0; i < c.ops_n; i++)
		ck_assert_int_ne(c.ops[i].role, CONFLICT_CULPRIT);
	history_release(&h);
	ck_assert_uint_eq(budget.used, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("conflict");
	TCase *tc = tcase_create("conflict");

	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_initial_any_equals_trying_each_initial_value);
	tcase_add_test(tc, test_linearizable_history_has_no_conflict);
	tcase_add_test(tc, test_conflict_contains_all_reads_that_prove_it);
	tcase_add_test(tc, test_anomaly_in_long_history_needs_few_operations);
	tcase_add_test(tc, test_time_limit_leaves_conflict_unfinished);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
