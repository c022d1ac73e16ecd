/*
 * test_txn_duplicates.c - the gateway refuses the same nested writes as etcd.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "raftd/gateway/etcd/etcd_kv.h"
#include "tests/common/suite.h"

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static void
put_write(
    struct mp_buf *b, uint32_t kind, struct mp_span key, struct mp_span end)
{
	const size_t begun = pb_begin(b, kind);

	pb_put_bytes(b, PUT_KEY, key);
	pb_put_bytes(b, DELETE_END, end);
	pb_end(b, begun);
}

/*
 * Convert text to a transaction, and return the rest of the text.  "a" puts the
 * key a, "-a" deletes it, "~ac" deletes the range from a to c, and "~a." all
 * keys from a on.  "|" begins the other branch, and "(...)" is nested.
 */
static const char *
put_txn(struct mp_buf *b, const char *p)
{
	uint32_t branch = TXN_SUCCESS;

	for (; *p != '\0' && *p != ')'; p++) {
		size_t op, nested;

		if (*p == '|') {
			branch = TXN_FAILURE;
			continue;
		}
		op = pb_begin(b, branch);
		if (*p == '(') {
			nested = pb_begin(b, OP_TXN);
			p = put_txn(b, p + 1);
			pb_end(b, nested);
		} else if (*p == '~') {
			put_write(b, OP_DELETE, mp_span(p + 1, 1),
			    mp_span(p[2] == '.' ? "" : p + 2, 1));
			p += 2;
		} else if (*p == '-')
			put_write(
			    b, OP_DELETE, mp_span(++p, 1), mp_span("", 0));
		else
			put_write(b, OP_PUT, mp_span(p, 1), mp_span("", 0));
		pb_end(b, op);
	}
	return p;
}

static int
check_and_release(struct mp_buf *b)
{
	const int ret = etcd_check_duplicates(pb_of(mp_span(b->data, b->len)));

	mp_buf_release(b);
	return ret;
}

static int
check_text(const char *text)
{
	struct mp_buf b = {0};

	(void)put_txn(&b, text);
	return check_and_release(&b);
}

static const char *const refused[] = {"a(a)", "|a(a)", "(|a)a", "(a)(|a)",
    "((a))a", "(b|a(a))", "-a(a)", "(a)-a", "a(-a)", "(-a)(a)", "(b)~ac",
    "(b|~az)c", "(a)(~az)(c)", "(b|~az)(c|~az)", "(~cd)(c)(~az)"};
/* etcd accepts a nested delete after a nested put, and an open range. */
static const char *const accepted[] = {"", "()", "a(b)", "a|(a)", "(a|a)",
    "(a|-a)b", "((a|a)|(a|a))", "-a(-a)", "(c)~ac", "(a)-b", "(b)~ca",
    "(a)(-a)", "(b)~a.", "(a)(b)(~az)(~az)"};

START_TEST(test_conflict_is_refused)
{
	ck_assert_msg(check_text(refused[_i]) == -EEXIST, "%s", refused[_i]);
}
END_TEST

START_TEST(test_other_writes_are_accepted)
{
	ck_assert_msg(check_text(accepted[_i]) == 0, "%s", accepted[_i]);
}
END_TEST

/* A comparison of each delete with each put would exceed the test's time. */
START_TEST(test_many_ranges_over_many_puts_are_fast)
{
	struct mp_buf b = {0};
	const size_t op = pb_begin(&b, TXN_SUCCESS), txn = pb_begin(&b, OP_TXN);
	char key[16];

	for (int i = 0; i < 100000; i++) {
		const size_t one =
		    pb_begin(&b, i < 50000 ? TXN_SUCCESS : TXN_FAILURE);

		(void)snprintf(key, sizeof(key), "k%06d", i);
		if (i < 50000)
			put_write(&b, OP_PUT, mp_span(key, 7), mp_span("", 0));
		else
			put_write(
			    &b, OP_DELETE, mp_span("a", 1), mp_span("z", 1));
		pb_end(&b, one);
	}
	pb_end(&b, txn);
	pb_end(&b, op);
	ck_assert_int_eq(check_and_release(&b), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("txn_duplicates");
	TCase *t = tcase_create("nesting");

	tcase_add_loop_test(t, test_conflict_is_refused, 0, COUNT(refused));
	tcase_add_loop_test(
	    t, test_other_writes_are_accepted, 0, COUNT(accepted));
	tcase_add_test(t, test_many_ranges_over_many_puts_are_fast);
	suite_add_tcase(s, t);
	return run_suite(s);
}
