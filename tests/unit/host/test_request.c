/*
 * test_request.c - the pool of requests.
 */
#include <check.h>

#include "raftd/host/requests/request.h"
#include "tests/common/suite.h"

START_TEST(test_name_of_a_freed_request_finds_no_later_one)
{
	struct request_pool p;
	struct request *r, *s;
	uint64_t name;

	ck_assert_int_eq(request_pool_init(&p, 10), 0);
	r = request_new(&p);
	ck_assert_ptr_nonnull(r);
	name = r->id;
	/* The request is in no queue yet, so its name is unknown. */
	ck_assert_ptr_null(request_by_id(&p, name));
	r->state = REQUEST_FORWARDED;
	ck_assert_ptr_eq(request_by_id(&p, name), r);
	request_free(&p, r);
	ck_assert_ptr_null(request_by_id(&p, name));
	s = request_new(&p);
	ck_assert_ptr_eq(s, r); /* the same slot */
	s->state = REQUEST_FORWARDED;
	ck_assert_ptr_null(request_by_id(&p, name));
	ck_assert_ptr_eq(request_by_id(&p, s->id), s);
	ck_assert_ptr_null(request_by_id(&p, UINT64_MAX));
	request_free(&p, s);
	request_pool_release(&p);
}
END_TEST

START_TEST(test_freed_request_can_be_used_again)
{
	struct request_pool p;
	struct request *r[2048];

	ck_assert_int_eq(request_pool_init(&p, 2048), 0);
	for (int i = 0; i < 2048; i++) {
		r[i] = request_new(&p);
		ck_assert_ptr_nonnull(r[i]);
	}
	ck_assert_uint_eq(p.open, 2048);
	ck_assert_ptr_null(request_new(&p));
	request_free(&p, r[77]);
	ck_assert_ptr_eq(request_new(&p), r[77]);
	for (int i = 0; i < 2048; i++)
		request_free(&p, r[i]);
	ck_assert_uint_eq(p.open, 0);
	request_pool_release(&p);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("request");
	TCase *t = tcase_create("request");

	tcase_add_test(t, test_name_of_a_freed_request_finds_no_later_one);
	tcase_add_test(t, test_freed_request_can_be_used_again);
	suite_add_tcase(s, t);
	return run_suite(s);
}
