/*
 * test_stream_restore.c - hidden topics that a restore fills.
 */
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/streammethods.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define OWN 5 /* number of the restore */
#define OTHER 6

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_MARKS);
	MUST("stream.create", "p restore", OWN);
}

/* Return the offset of the records, or -1 if they were refused. */
static int
restore_at(int at, int count)
{
	MUST("stream.append", "# d restore at count", 0, OWN, at, count);
	return replied("offset");
}

static enum wire_status
ask(const char *method, const char *shape, ...)
{
	const struct mp_span name = mp_span(method, strlen(method));
	struct fsm_scan scan;
	enum wire_status st;
	struct mp_buf b;
	va_list ap;

	va_start(ap, shape);
	put_params(&b, shape, ap);
	va_end(ap);
	mp_buf_reset(&reply);
	st = streammethods_scans(name)
		 ? streamscan_begin(
		       f, name, mp_span(b.data, b.len), true, &scan, NULL)
		 : stream_ops.query(
		       f, name, mp_span(b.data, b.len), &reply, NULL);
	mp_buf_release(&b);
	return st;
}

static uint32_t
count_listed(int hidden, int exact)
{
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	ck_assert_int_eq(
	    ask("stream.topics", "hidden exact", hidden, exact), WIRE_OK);
	c = mp_cur(reply.data, reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "topics", &c), 0);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	return count;
}

START_TEST(test_repeated_or_early_append_has_no_effect)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	ck_assert_int_eq(restore_at(0, 2), -1);
	ck_assert(stream_is_skipped(part(), last));
	ck_assert_int_eq(restore_at(5, 1), -1);
	ck_assert_int_eq(restore_at(2, 3), 2);
	ck_assert_uint_eq(part()->end, 5);
}
END_TEST

START_TEST(test_hidden_topic_refuses_other_clients)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	REFUSED("stream.append", "# d count", 0, 1);
	ck_assert(stream_is_skipped(part(), last));
	REFUSED("stream.append", "# d restore at", 0, OTHER, 2);
	REFUSED("stream.trim", "# #", 0, 1);
	REFUSED("stream.create", "p restore", OWN);
	REFUSED("stream.configure", "restore", OTHER);
	ck_assert_int_eq(call("stream.configure", "version", 1), WIRE_BUSY);
	ck_assert_int_eq(call("stream.create", "p version", 1), WIRE_BUSY);
	ck_assert_int_eq(
	    ask("stream.read", "# # wait", 0, 0, 0), WIRE_CONDITION);
	ck_assert_uint_eq(part()->start, 0);
	ck_assert_uint_eq(part()->end, 2);
}
END_TEST

START_TEST(test_lists_omit_a_hidden_topic)
{
	subject = "t2";
	MUST("stream.create", "p version", 0);
	subject = "t";
	ck_assert_uint_eq(count_listed(0, 0), 1);
	ck_assert_uint_eq(count_listed(0, 1), 0);
	ck_assert_uint_eq(count_listed(1, 0), 2);
	ck_assert_uint_eq(count_listed(1, 1), 1);
}
END_TEST

START_TEST(test_complete_topic_refuses_its_restore)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	MUST("stream.configure", "restore retention_ms", OWN, 50000);
	ck_assert_int_eq(ask("stream.read", "# # wait", 0, 0, 0), WIRE_OK);
	REFUSED("stream.append", "# d restore at", 0, OWN, 2);
	REFUSED("stream.configure", "restore", OWN);
	append(1);
	ck_assert_uint_eq(part()->end, 3);
	ck_assert_uint_eq(replica->topic[0]->restore, OWN);
	ck_assert_uint_eq(replica->topic[0]->retention.ms, 50000);
}
END_TEST

START_TEST(test_restore_leaves_a_later_topic_unchanged)
{
	MUST("stream.delete", "topic_id", 0);
	REFUSED("stream.append", "# d restore at", 0, OWN, 0);
	MUST("stream.create", "p version", 0);
	REFUSED("stream.append", "# d restore at", 0, OWN, 0);
	REFUSED("stream.create", "p restore", OWN);
	ck_assert_uint_eq(part()->end, 0);
}
END_TEST

START_TEST(test_recovered_group_keeps_the_offsets)
{
	MUST("stream.delete", "topic_id", 0);
	stream_recover(f, stamp);
	stream_recover(replica, stamp);
	MUST("stream.create", "p restore", OWN);
	ck_assert_int_eq(restore_at(0, 1), 0);
}
END_TEST

START_TEST(test_options_need_a_restore)
{
	ck_assert_int_eq(
	    call("stream.append", "# e aborted", 0, 1), WIRE_USAGE);
	ck_assert_int_eq(call("stream.append", "# d at", 0, 1), WIRE_USAGE);
	ck_assert_int_eq(call("stream.append", "# d restore producer epoch seq",
			     0, OWN, 1, 0, 0),
	    WIRE_USAGE);
}
END_TEST

/* ---- gaps ---------------------------------------------------------------- */

static void
apply_rules(uint32_t level, uint32_t value_max, uint64_t ms, bool is_recovery)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, is_recovery ? 4 : 3);
	mp_put_u64(b, level);
	mp_put_u64(b, value_max);
	mp_put_u64(b, ms);
	if (is_recovery)
		mp_put_bool(b, true);
	ck_assert_int_eq(apply_last(FSM_RULES), WIRE_OK);
}

static void
setup_plain(void)
{
	start_group();
	apply_rules(FSM_LEVEL_FLOOR_STREAMS, 0, stamp, false);
	MUST("stream.create", "p");
}

static void
recover_after(uint64_t ms)
{
	apply_rules(FSM_LEVEL_CLOCK, 0, stamp + ms, true);
}

static uint64_t
count_records(uint64_t from, uint64_t to)
{
	const struct offset_gaps gaps = streamgaps_find(f, part());

	return offset_gaps_count(&gaps, from, to);
}

START_TEST(test_count_omits_any_number_of_gaps)
{
	apply_rules(FSM_LEVEL_GAPS, 0, stamp, false);
	for (uint64_t i = 1; i <= 2 * OFFSET_GAPS_MAX; i++) {
		recover_after(i);
		append(1234);
		ck_assert_uint_eq(count_records(0, part()->end), i * 1234);
	}
}
END_TEST

START_TEST(test_gaps_of_a_lower_level_are_found_and_stored)
{
	append(7);
	recover_after(5);
	append(100002);
	recover_after(60000);
	append(3);
	ck_assert_ptr_null(part()->gaps);
	ck_assert_uint_eq(count_records(0, part()->end), 100012);
	apply_rules(FSM_LEVEL_GAPS, 0, stamp, false);
	recover_after(1);
	append(1);
	ck_assert_uint_eq(count_records(0, part()->end), 100013);
}
END_TEST

/* Retention moves the start from the last old record to the first new one. */
START_TEST(test_reader_before_the_start_passes_only_a_gap)
{
	apply_rules(FSM_LEVEL_GAPS, 0, stamp, false);
	MUST("stream.configure", "retention_ms", 1000);
	append(10);
	recover_after(0);
	pass_time(600);
	append(5);
	pass_time(600);
	ck_assert_uint_eq(part()->start, 10 + OFFSET_GAP_MIN);
	ck_assert_int_eq(ask("stream.read", "# #", 0, 9), WIRE_ABSENT);
	ck_assert_int_eq(ask("stream.read", "# #", 0, 10), WIRE_OK);
	ck_assert_int_eq(ask("stream.read", "# #", 0, 50), WIRE_OK);
	pass_time(600);
	ck_assert_int_eq(ask("stream.read", "# #", 0, 50), WIRE_ABSENT);
	ck_assert_uint_eq(count_records(7, part()->start), 3 + 5);
}
END_TEST

START_TEST(test_first_leader_widens_the_gap_once)
{
	/* In the second run, the clock was set back before the backup. */
	const uint64_t saved_ms = stamp - (uint64_t)_i * 60000;

	apply_rules(FSM_LEVEL_GAPS, 0, saved_ms, false);
	apply_rules(FSM_LEVEL_CLOCK, 0, 0, true);
	apply_rules(
	    FSM_LEVEL_GAPS, STREAM_UNSTARTED_VALUE_MAX, saved_ms, false);
	ck_assert(stream_ops.rules(replica).unstarted);
	for (uint64_t ms = 7; ms < 9; ms++) {
		apply_rules(FSM_LEVEL_GAPS, 0, saved_ms + ms, false);
		ck_assert(!stream_ops.rules(f).unstarted);
		ck_assert_uint_eq(stream_gap(f, part()), OFFSET_GAP_MIN + 7000);
	}
}
END_TEST

START_TEST(test_one_entry_fills_a_gap)
{
	const int gap = INT32_MAX - 10;

	set_level(FSM_LEVEL_GAPS);
	ck_assert_int_eq(restore_at(0, 2), 0);
	ck_assert_int_eq(call("stream.append", "# e restore at aborted gap", 0,
			     OWN, 2, 1, 1000),
	    WIRE_USAGE);
	for (int again = 0; again < 2; again++)
		MUST("stream.append", "# e restore at aborted gap", 0, OWN, 2,
		    1, gap);
	ck_assert_int_eq(restore_at(2 + gap, 3), 2 + gap);
	ck_assert_uint_eq(count_records(0, part()->end), 5);
}
END_TEST

START_TEST(test_counting_back_skips_gaps)
{
	const struct offset_gaps g = {2, {{10, 100}, {105, 200}}};

	ck_assert_uint_eq(offset_gaps_back(&g, 0, 203, 3), 200);
	ck_assert_uint_eq(offset_gaps_back(&g, 0, 203, 4), 104);
	ck_assert_uint_eq(offset_gaps_back(&g, 0, 200, 6), 9);
	ck_assert_uint_eq(offset_gaps_back(&g, 0, 102, 3), 9);
	ck_assert_uint_eq(offset_gaps_back(&g, 4, 203, 99), 4);
	ck_assert_uint_eq(offset_gaps_back(&g, 101, 203, 8), 101);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_restore");
	TCase *t = tcase_create("restore");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_add_test(t, test_repeated_or_early_append_has_no_effect);
	tcase_add_test(t, test_hidden_topic_refuses_other_clients);
	tcase_add_test(t, test_lists_omit_a_hidden_topic);
	tcase_add_test(t, test_complete_topic_refuses_its_restore);
	tcase_add_test(t, test_restore_leaves_a_later_topic_unchanged);
	tcase_add_test(t, test_recovered_group_keeps_the_offsets);
	tcase_add_test(t, test_options_need_a_restore);
	tcase_add_test(t, test_one_entry_fills_a_gap);
	suite_add_tcase(s, t);
	t = tcase_create("gaps");
	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup_plain, stop_group);
	tcase_add_test(t, test_count_omits_any_number_of_gaps);
	tcase_add_test(t, test_gaps_of_a_lower_level_are_found_and_stored);
	tcase_add_test(t, test_reader_before_the_start_passes_only_a_gap);
	tcase_add_loop_test(t, test_first_leader_widens_the_gap_once, 0, 2);
	tcase_add_test(t, test_counting_back_skips_gaps);
	suite_add_tcase(s, t);
	return run_suite(s);
}
