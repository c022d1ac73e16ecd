/*
 * test_inserts.c - output whose long pieces stay in their own buffers.
 */
#include <check.h>

#include "raftd/gateway_common/inserts.h"
#include "tests/common/suite.h"

#define PIECES_MAX 8

static struct mp_buf out, want;
static struct inserts inserts;

static void
teardown(void)
{
	inserts_release(&inserts);
	mp_buf_release(&out);
	mp_buf_release(&want);
}

/* Append `len` bytes from a buffer of `cap` bytes, and return their address. */
static uintptr_t
add(struct inserts *l, struct mp_buf *to, size_t len, size_t cap)
{
	struct mp_buf b = {0};
	const uintptr_t address = (uintptr_t)mp_buf_reserve(&b, cap);

	for (; b.len < len; b.len++)
		b.data[b.len] = (uint8_t)((want.len + b.len) % 251);
	mp_put_raw(&want, b.data, len);
	inserts_take(l, to, &b);
	ck_assert_ptr_null(b.data);
	return address;
}

START_TEST(test_only_long_and_full_buffers_are_kept)
{
	struct iovec piece[PIECES_MAX];
	uintptr_t address;

	add(&inserts, &out, INSERT_LEN_MIN, INSERT_LEN_MIN); /* at the start */
	add(&inserts, &out, INSERT_LEN_MIN - 1, INSERT_LEN_MIN);
	add(&inserts, &out, INSERT_LEN_MIN, (size_t)4 * INSERT_LEN_MIN);
	address = add(&inserts, &out, INSERT_LEN_MIN, INSERT_LEN_MIN);
	ck_assert_int_eq(
	    inserts_gather(&inserts, &out, 0, piece, PIECES_MAX), 2);
	ck_assert_uint_eq((uintptr_t)piece[1].iov_base, address);
}
END_TEST

/* Return true if the pieces have the expected bytes after `sent`. */
static bool
continues_at(size_t sent, int count_max)
{
	struct iovec piece[PIECES_MAX];
	const int n = inserts_gather(&inserts, &out, sent, piece, count_max);

	for (int i = 0; i < n; i++) {
		const uint8_t *p = piece[i].iov_base;
		const size_t len = piece[i].iov_len;

		if (len == 0 || len > want.len - sent ||
		    p[0] != want.data[sent] ||
		    p[len - 1] != want.data[sent + len - 1])
			return false;
		sent += len;
	}
	return n == count_max || (n < count_max && sent == want.len);
}

START_TEST(test_two_responses_continue_after_any_byte)
{
	struct inserts later = {0};
	struct mp_buf second = {0};
	size_t sent = 0;

	add(&inserts, &out, 7, 7);
	add(&inserts, &out, INSERT_LEN_MIN, INSERT_LEN_MIN);
	add(&later, &second, 5, 5);
	add(&later, &second, INSERT_LEN_MIN, INSERT_LEN_MIN);
	add(&later, &second, INSERT_LEN_MIN, INSERT_LEN_MIN);
	add(&later, &second, 1, 1);
	inserts_move(&inserts, &later, out.len);
	mp_put_raw(&out, second.data, second.len);
	mp_buf_release(&second);
	ck_assert_ptr_null(later.first);
	ck_assert_uint_eq(out.len + inserts.len, want.len);
	while (sent <= want.len && continues_at(sent, 2) &&
	       continues_at(sent, PIECES_MAX))
		sent++;
	ck_assert_uint_eq(sent, want.len + 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("inserts");
	TCase *t = tcase_create("inserts");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, test_only_long_and_full_buffers_are_kept);
	tcase_add_test(t, test_two_responses_continue_after_any_byte);
	suite_add_tcase(s, t);
	return run_suite(s);
}
