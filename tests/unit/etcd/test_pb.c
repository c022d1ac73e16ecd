/*
 * test_pb.c - check and read Protocol Buffers, and convert them from and to
 * JSON.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/grpc/pbjson.h"
#include "tests/common/suite.h"

static struct mp_buf b, text;

static void
setup(void)
{
	mp_buf_init(&b);
	mp_buf_init(&text);
}

static void
teardown(void)
{
	mp_buf_release(&b);
	mp_buf_release(&text);
}

static struct mp_span
written_bytes(const struct mp_buf *buf)
{
	return mp_span(buf->data, buf->len);
}

#define CHECK(bytes, schema) \
	pb_check(mp_span(bytes, sizeof(bytes) - 1), &(schema))

/* ---- messages ------------------------------------------------------------ */

START_TEST(test_written_message_reads_back)
{
	struct pb m, kv;
	size_t begun;

	pb_put_u64(&b, RANGED_COUNT, 300);
	begun = pb_begin(&b, RANGED_KVS);
	pb_put_text(&b, KV_KEY, "k");
	pb_put_u64(&b, KV_LEASE, UINT64_MAX);
	pb_end(&b, begun);
	ck_assert_int_eq(pb_check(written_bytes(&b), &etcd_range_response), 0);
	m = pb_of(written_bytes(&b));
	ck_assert_uint_eq(pb_u64(m, RANGED_COUNT), 300);
	ck_assert_uint_eq(pb_u64(m, RANGED_MORE), 0);
	ck_assert(pb_message(m, RANGED_KVS, &kv));
	ck_assert(mp_span_eq(pb_bytes(kv, KV_KEY), "k"));
	ck_assert_uint_eq(pb_u64(kv, KV_LEASE), UINT64_MAX);
	ck_assert(!pb_message(m, ANSWER_HEADER, &kv));
}
END_TEST

START_TEST(test_long_message_reads_back)
{
	static char value[100000];
	struct pb kv;
	size_t begun;

	begun = pb_begin(&b, RANGED_KVS);
	pb_put_item(&b, KV_VALUE, mp_span(value, sizeof(value)));
	pb_end(&b, begun);
	ck_assert_int_eq(pb_check(written_bytes(&b), &etcd_range_response), 0);
	ck_assert(pb_message(pb_of(written_bytes(&b)), RANGED_KVS, &kv));
	ck_assert_uint_eq(pb_bytes(kv, KV_VALUE).len, sizeof(value));
}
END_TEST

START_TEST(test_all_fields_are_read_in_one_pass)
{
	struct pb_field f[PUT_KEEP_LEASE + 1];

	pb_put_u64(&b, PUT_LEASE, 1);
	pb_put_text(&b, PUT_KEY, "k");
	pb_put_u64(&b, PUT_LEASE, 2);
	pb_put_u64(&b, PUT_KEEP_LEASE + 1, 3); /* from a later version */
	pb_fields(pb_of(written_bytes(&b)), f, PUT_KEEP_LEASE + 1);
	ck_assert(mp_span_eq(f[PUT_KEY].bytes, "k"));
	ck_assert_uint_eq(f[PUT_LEASE].n, 2);
	ck_assert_uint_eq(f[PUT_KEEP_LEASE].n, 0);
	ck_assert_uint_eq(f[PUT_VALUE].bytes.len, 0);
	ck_assert_ptr_nonnull(f[PUT_VALUE].bytes.p);
}
END_TEST

START_TEST(test_damaged_message_is_refused)
{
	ck_assert_int_eq(CHECK("", etcd_range_request), 0);
	ck_assert_int_eq(CHECK("\x0a\x01k", etcd_range_request), 0);
	/* Truncated in a number, a length and the bytes. */
	ck_assert_int_eq(CHECK("\x0a", etcd_range_request), -EPROTO);
	ck_assert_int_eq(CHECK("\x0a\x02k", etcd_range_request), -EPROTO);
	ck_assert_int_eq(CHECK("\x18\x80", etcd_range_request), -EPROTO);
	/* A key that is a number, and a number that is a string. */
	ck_assert_int_eq(CHECK("\x08\x01", etcd_range_request), -EPROTO);
	ck_assert_int_eq(CHECK("\x1a\x01k", etcd_range_request), -EPROTO);
	/* Field 0, a group, and a number of eleven bytes. */
	ck_assert_int_eq(CHECK("\x02\x00", etcd_range_request), -EPROTO);
	ck_assert_int_eq(CHECK("\x0b", etcd_range_request), -EPROTO);
	ck_assert_int_eq(
	    CHECK("\x18\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01",
		etcd_range_request),
	    -EPROTO);
	/* Unknown fields are skipped if they are complete. */
	ck_assert_int_eq(CHECK("\xfa\x01\x01x", etcd_range_request), 0);
	ck_assert_int_eq(CHECK("\xfa\x01\x02x", etcd_range_request), -EPROTO);
}
END_TEST

/* Nest transactions up to the limit. */
START_TEST(test_depth_of_messages_is_limited)
{
	size_t begun[2 * PB_DEPTH_MAX];
	unsigned n;

	for (n = 0; n < PB_DEPTH_MAX; n++)
		begun[n] = pb_begin(&b, n % 2 == 0 ? TXN_SUCCESS : OP_TXN);
	while (n > 0)
		pb_end(&b, begun[--n]);
	ck_assert_int_eq(
	    pb_check(written_bytes(&b), &etcd_txn_request), -E2BIG);
}
END_TEST

/* ---- JSON ---------------------------------------------------------------- */

static int
from_json(const char *json, const struct pb_schema *schema)
{
	struct errtext et;

	mp_buf_reset(&b);
	return pbjson_read(json, strlen(json), schema, &b, &et);
}

static const char *
to_json(const struct pb_schema *schema)
{
	mp_buf_reset(&text);
	pbjson_write(pb_of(written_bytes(&b)), schema, &text);
	mp_put_raw(&text, "", 1);
	return (const char *)text.data;
}

START_TEST(test_json_reads_back)
{
	static const char txn[] =
	    "{\"compare\":[{\"result\":\"GREATER\",\"target\":\"VALUE\","
	    "\"key\":\"Zm9v\",\"value\":\"AAE=\"}],\"success\":["
	    "{\"request_put\":{\"key\":\"Zg==\",\"lease\":\"-7\"}},"
	    "{\"request_txn\":{}}]}";

	ck_assert_int_eq(from_json(txn, &etcd_txn_request), 0);
	ck_assert_int_eq(pb_check(written_bytes(&b), &etcd_txn_request), 0);
	ck_assert_str_eq(to_json(&etcd_txn_request), txn);
}
END_TEST

START_TEST(test_all_json_notations_are_accepted)
{
	static const char want[] =
	    "{\"key\":\"Zg==\",\"range_end\":\"Zw==\",\"limit\":\"5\","
	    "\"sort_order\":\"DESCEND\",\"serializable\":true}";

	ck_assert_int_eq(
	    from_json(" { \"key\" : \"Zg\\u003d=\", \"rangeEnd\": \"Zw\",\n"
		      "\"limit\": 5, \"sort_order\": 2, \"revision\": null,"
		      "\"serializable\": true, \"keys_only\": false } ",
		&etcd_range_request),
	    0);
	ck_assert_str_eq(to_json(&etcd_range_request), want);
	ck_assert_int_eq(from_json("", &etcd_range_request), 0);
	ck_assert_uint_eq(b.len, 0);
	ck_assert_int_eq(from_json("{\"version\":\"\\ud83d\\ude00\\n\"}",
			     &etcd_status_response),
	    0);
	ck_assert_str_eq(to_json(&etcd_status_response),
	    "{\"version\":\"\xf0\x9f\x98\x80\\n\"}");
	/* The first filter has the value 0, which must not be omitted in a
	 * list. */
	ck_assert_int_eq(from_json("{\"create_request\":{\"filters\":["
				   "\"NOPUT\",\"NODELETE\"]}}",
			     &etcd_watch_request),
	    0);
	ck_assert_int_eq(pb_check(written_bytes(&b), &etcd_watch_request), 0);
}
END_TEST

START_TEST(test_malformed_json_is_refused)
{
	static const char *const bad[] = {"{", "[]", "{}x", "{\"key\"}",
	    "{\"key\":}", "{\"key\":1}", "{\"key\":\"Z\"}", "{\"key\":\"Zg",
	    "{\"kex\":1}", "{\"limit\":\"x\"}", "{\"limit\":1e3}",
	    "{\"limit\":99999999999999999999}", "{\"keys_only\":1}",
	    "{\"sort_order\":\"UP\"}", "{\"key\":\"\\x\"}",
	    "{\"key\":\"Zg==\",}", "{\"limit\":[1]}", "{\"key\":\"\n\"}"};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(from_json(bad[i], &etcd_range_request) < 0,
		    "%s was taken", bad[i]);
}
END_TEST

START_TEST(test_depth_of_json_is_limited)
{
	char json[PB_DEPTH_MAX * 40] = "";
	size_t n = 0;

	for (int i = 0; i < PB_DEPTH_MAX; i++)
		n += (size_t)snprintf(json + n, sizeof(json) - n, "%s",
		    i % 2 == 0 ? "{\"success\":[" : "{\"request_txn\":");
	ck_assert_int_eq(from_json(json, &etcd_txn_request), -E2BIG);
}
END_TEST

START_TEST(test_end_of_json_object_is_found_in_any_parts)
{
	static const char first[] = " {\"a\": {\"}\\\"{\": \"\\\\\"}}";
	const size_t len = sizeof(first) - 1;
	struct pbjson_scan scan = {.len = 0};
	char all[64];

	(void)snprintf(all, sizeof(all), "%s\n{} x{}", first);
	for (size_t i = 0; i < len; i++)
		ck_assert_uint_eq(pbjson_find_end(&scan, all, i), 0);
	ck_assert_uint_eq(pbjson_find_end(&scan, all, strlen(all)), len);
	ck_assert_uint_eq(pbjson_find_end(&scan, all + len, 7), 3);
	ck_assert_uint_eq(pbjson_find_end(&scan, all + len + 3, 4), 2);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("pb");
	TCase *t = tcase_create("pb");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_written_message_reads_back);
	tcase_add_test(t, test_long_message_reads_back);
	tcase_add_test(t, test_all_fields_are_read_in_one_pass);
	tcase_add_test(t, test_damaged_message_is_refused);
	tcase_add_test(t, test_depth_of_messages_is_limited);
	tcase_add_test(t, test_json_reads_back);
	tcase_add_test(t, test_all_json_notations_are_accepted);
	tcase_add_test(t, test_malformed_json_is_refused);
	tcase_add_test(t, test_depth_of_json_is_limited);
	tcase_add_test(t, test_end_of_json_object_is_found_in_any_parts);
	suite_add_tcase(s, t);
	return run_suite(s);
}
