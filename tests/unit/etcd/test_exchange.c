/*
 * test_exchange.c - request headers and response bodies of an HTTP exchange.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "tests/common/suite.h"

static struct gateway gateway;
static struct exchange *x;

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	x = exchange_new(&gateway, NULL, NULL);
	ck_assert_ptr_nonnull(x);
}

static void
teardown(void)
{
	exchange_unref(x);
	ck_assert_uint_eq(gateway.process.output_bytes, 0);
}

static int
header(const char *name, const char *value)
{
	return exchange_store_header(
	    x, name, strlen(name), value, strlen(value));
}

START_TEST(test_repeated_header_becomes_a_list)
{
	ck_assert_int_eq(header("Accept", "text/plain"), 0);
	ck_assert_int_eq(header("accept", ""), 0);
	ck_assert_int_eq(header("accept", "*/*"), 0);
	ck_assert_int_eq(header("accept-encoding", "gzip"), 0);
	ck_assert_str_eq(x->header[HEADER_ACCEPT], "text/plain, , */*");
	ck_assert_int_eq(header("if-match", "\"1\""), 0);
	ck_assert_int_eq(header("if-match", "\"2\""), -E2BIG);
	ck_assert_str_eq(x->header[HEADER_IF_MATCH], "\"1\"");
}
END_TEST

START_TEST(test_header_length_is_limited)
{
	char value[EXCHANGE_HEADER_MAX + 2] = "";

	memset(value, 'v', EXCHANGE_HEADER_MAX);
	ck_assert_int_eq(header("accept", value), 0);
	ck_assert_str_eq(x->header[HEADER_ACCEPT], value);
	ck_assert_int_eq(header("accept", "v"), -E2BIG);
	value[EXCHANGE_HEADER_MAX] = 'v';
	ck_assert_int_eq(header("hasleader", value), -E2BIG);
	ck_assert_ptr_null(x->header[HEADER_HASLEADER]);
}
END_TEST

/* The exchange stores all header values in one buffer. */
START_TEST(test_header_values_do_not_overlap)
{
	char path[EXCHANGE_TEXT_LEN], type[EXCHANGE_TEXT_LEN];

	for (size_t len = 0; len < EXCHANGE_TEXT_LEN; len++) {
		memset(path, 'p', len);
		path[len] = '\0';
		memset(type, 't', EXCHANGE_TEXT_LEN - 1 - len);
		type[EXCHANGE_TEXT_LEN - 1 - len] = '\0';
		ck_assert_int_eq(exchange_set_target(x, path, len), 0);
		ck_assert_int_eq(header("content-type", type), 0);
		ck_assert_int_eq(header("grpc-timeout", "1S"), 0);
		ck_assert_str_eq(x->path, path);
		ck_assert_str_eq(x->query, "");
		ck_assert_str_eq(x->header[HEADER_CONTENT_TYPE], type);
		ck_assert_str_eq(x->header[HEADER_GRPC_TIMEOUT], "1S");
		teardown();
		setup();
	}
}
END_TEST

START_TEST(test_target_is_split_into_path_and_query)
{
	ck_assert_int_eq(exchange_set_target(x, "/v1/kv/a?b=c?d", 13), 0);
	ck_assert_str_eq(x->path, "/v1/kv/a");
	ck_assert_str_eq(x->query, "b=c?");
	ck_assert_int_eq(exchange_set_target(x, "/", 1), -E2BIG);
}
END_TEST

static void
ignore(struct conn *c, struct exchange *of)
{
	(void)c;
	(void)of;
}

START_TEST(test_messages_are_appended_to_the_output)
{
	struct conn *c = (struct conn *)&gateway; /* not used */
	struct mp_buf b;

	exchange_unref(x);
	x = exchange_new(&gateway, c, ignore);
	for (int i = 0; i < 2; i++) {
		mp_buf_init(&b);
		mp_put_raw(&b, "message", 7);
		exchange_put_buf(x, "12345", 5, &b);
	}
	ck_assert_uint_eq(x->out.len, 24);
	ck_assert_mem_eq(x->out.data, "12345message12345message", 24);
	ck_assert_uint_eq(gateway.process.output_bytes, 24);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("exchange");
	TCase *t = tcase_create("exchange");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_repeated_header_becomes_a_list);
	tcase_add_test(t, test_header_length_is_limited);
	tcase_add_test(t, test_header_values_do_not_overlap);
	tcase_add_test(t, test_target_is_split_into_path_and_query);
	tcase_add_test(t, test_messages_are_appended_to_the_output);
	suite_add_tcase(s, t);
	return run_suite(s);
}
