/*
 * test_stream_limit.c - the topics that the size limit of a group deletes.
 */
#include "raftctl/lib/wire/feature_level.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

constexpr int WEEK_MS = 7 * 24 * 3600 * 1000;
constexpr int ENTRY = 1000; /* more than the size of a small append */

static const struct {
	const char *settings;
	int first, second;
	bool is_exempt;
} topics[] = {
    {"p version retention_ms", 5, 0, true},
    {"p version retention_ms", 5, WEEK_MS, true},
    {"p retention_ms retention_bytes", 0, 0, true},
    {"p cleanup lag_ms", STREAM_CLEANUP_COMPACT, 0, true},
    {"p retention_ms retention_bytes", WEEK_MS, 0, false},
    {"p retention_bytes topic_id", 1 << 30, 0, false},
};

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_LAST);
}

/* Apply an entry that has no subject, and the parameters [{name: n}] or [n]. */
static void
apply_number(const char *method, const char *name, uint64_t n)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, name != nullptr ? 1 : 2);
	if (name != nullptr) {
		mp_put_map(b, 1);
		mp_put_str(b, name);
	}
	mp_put_u64(b, n);
	if (name == nullptr)
		mp_put_u64(b, WIRE_VALUE_LEN_MAX);
	ck_assert_int_eq(apply_last(method), WIRE_OK);
	ck_assert_uint_eq(f->exempt_bytes, replica->exempt_bytes);
}

static void
limit_size(uint64_t bytes)
{
	apply_number("stream.keep", "retention_bytes", bytes);
}

static uint64_t
start_of(const char *topic)
{
	return stream_topic(f, mp_span(topic, strlen(topic)))->part[0]->start;
}

/* Write to the topic "u", until it alone exceeds a size limit of 1 byte. */
static void
write_other_topic(void)
{
	subject = "u";
	MUST("stream.create", "p topic_id", 0);
	append(1);
	subject = "t";
}

START_TEST(test_limit_spares_the_topics_with_their_own_retention)
{
	MUST("stream.create", topics[_i].settings, topics[_i].first,
	    topics[_i].second);
	append(3);
	write_other_topic();
	limit_size(1);
	ck_assert_uint_eq(start_of("t"), topics[_i].is_exempt ? 0 : 3);
	ck_assert_uint_eq(start_of("u"), 0);
	MUST("stream.delete", "topic_id", 0);
	ck_assert_uint_eq(f->exempt_bytes, 0);
}
END_TEST

START_TEST(test_exempt_records_displace_no_others)
{
	limit_size(ENTRY);
	write_other_topic();
	MUST("stream.create", "p version retention_ms", 5, 0);
	while (f->bytes < 3 * ENTRY)
		MUST("stream.append", "# d fit", 0, 1);
	ck_assert_uint_eq(start_of("t") + start_of("u"), 0);
	MUST("stream.trim", "# # topic_id", 0, (int)part()->end, 0);
	ck_assert_uint_eq(f->exempt_bytes, 0);
}
END_TEST

START_TEST(test_adopted_stream_is_exempt_only_while_it_is_permanent)
{
	MUST("stream.create", "p topic_id", 0);
	append(3);
	write_other_topic();
	MUST("stream.configure", "version retention_ms", 5, 0);
	limit_size(1);
	ck_assert_uint_eq(start_of("t"), 0);
	MUST("stream.configure", "version retention_ms", 6, WEEK_MS);
	ck_assert_uint_eq(start_of("t"), 3);
}
END_TEST

START_TEST(test_settings_do_not_exempt_a_stream)
{
	MUST("stream.create", "p topic_id", 0);
	append(3);
	write_other_topic();
	MUST("stream.configure", _i == 0 ? "version" : "retention_ms", WEEK_MS);
	MUST("stream.configure", "version retention_ms", WEEK_MS + 1, WEEK_MS);
	limit_size(1);
	ck_assert_uint_eq(start_of("t"), 3);
}
END_TEST

START_TEST(test_rise_of_the_level_protects_existing_topics)
{
	set_level(FSM_LEVEL_FLOOR_STREAMS);
	MUST("stream.create", "p version retention_ms", 5, 0);
	append(3);
	write_other_topic();
	if (_i == 1)
		apply_number(FSM_RULES, nullptr, FSM_LEVEL_LAST);
	limit_size(1);
	ck_assert_uint_eq(start_of("t"), _i == 1 ? 0 : 3);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_limit");
	TCase *t = tcase_create("limit");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_add_loop_test(t,
	    test_limit_spares_the_topics_with_their_own_retention, 0,
	    sizeof(topics) / sizeof(topics[0]));
	tcase_add_test(t, test_exempt_records_displace_no_others);
	tcase_add_test(
	    t, test_adopted_stream_is_exempt_only_while_it_is_permanent);
	tcase_add_loop_test(t, test_settings_do_not_exempt_a_stream, 0, 2);
	tcase_add_loop_test(
	    t, test_rise_of_the_level_protects_existing_topics, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
