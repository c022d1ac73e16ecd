/*
 * test_stream_merge.c - the state does not grow with the age of partitions, and
 * merged segments respect the limits.
 */
#include <errno.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/state/streammerge.h"
#include "raftd/fsm/stream/streamcollect.h"
#include "raftd/fsm/stream/streamcopy.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define HOUR_MS 3600000

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_MARKS);
	MUST("stream.create", "p");
}

/* Append a record after other partitions have written a whole SEGMENT_LOG. */
static void
append_rarely(int times)
{
	for (int i = 0; i < times; i++) {
		f->log_bytes += SEGMENT_LOG;
		replica->log_bytes += SEGMENT_LOG;
		append(1);
	}
}

/* Apply the method and parameters in b, and reset b. */
static void
apply_call(const char *method, struct mp_buf *b)
{
	const size_t head = 1 + strlen(method);

	mp_buf_init(&params[++last]);
	mp_put_raw(&params[last], b->data + head, b->len - head);
	mp_buf_reset(b);
	ck_assert_int_eq(apply_last(method), WIRE_OK);
}

/* Run a round of copies.  Call `meanwhile` after the entries were read. */
static void
copy_before(uint64_t before, void (*meanwhile)(int))
{
	struct mp_buf b = {0};
	struct collection *c;
	int more;

	if (collect_survey(f, before).needs_seal) {
		collect_put_seal(&b, before);
		apply_call(STREAM_SEAL, &b);
	}
	c = collect_new(f, before, true);
	for (uint64_t i = 1, to; collect_range(c, &i, &to); i++)
		collect_entry(c, f, &entry[i]);
	if (meanwhile != NULL)
		meanwhile(2);
	while ((more = collect_put_copy(c, f, &b)) > 0)
		apply_call(STREAM_COPY, &b);
	ck_assert_int_eq(more, 0);
	collect_free(c);
	mp_buf_release(&b);
	ck_assert_uint_ge(stream_first_needed(f), before);
}

static void
raise_level(void)
{
	struct mp_buf b = {0};

	mp_put_str(&b, FSM_RULES);
	mp_put_array(&b, 2);
	mp_put_u64(&b, FSM_LEVEL_MARKS);
	mp_put_u64(&b, WIRE_VALUE_LEN_MAX);
	apply_call(FSM_RULES, &b);
	mp_buf_release(&b);
}

/* Check that no segment covers more of the log than a read should search. */
static void
check_spans(void)
{
	for (uint32_t i = 0; i < part()->marks; i++)
		ck_assert_uint_le(part()->mark[i].last - part()->mark[i].index,
		    MERGE_SPAN / SEGMENT_LOG);
}

/* Return the marks after some rounds that each copy a fifth of the log. */
static uint32_t
count_marks_after(int rounds)
{
	uint64_t end[5] = {0};
	uint32_t most = 0;

	for (int i = 0; i < rounds; i++) {
		append_rarely(1);
		if (end[i % 5] != 0)
			copy_before(end[i % 5], NULL);
		end[i % 5] = last + 1;
		most = part()->marks > most ? part()->marks : most;
	}
	return most;
}

START_TEST(test_marks_do_not_grow_with_the_age)
{
	const uint32_t young = count_marks_after(20);

	ck_assert_uint_le(young, 6);
	ck_assert_uint_le(count_marks_after(200), young + young / 2);
	ck_assert_uint_eq(part()->end - part()->start, 220);
}
END_TEST

START_TEST(test_copies_of_different_rounds_merge)
{
	append_rarely(2);
	for (int i = 0; i < 4; i++) {
		append_rarely(1);
		f->sealed = replica->sealed = last + 1;
	}
	for (uint32_t i = 1; i < 5; i++)
		copy_before(part()->mark[i].index + 1, NULL);
	ck_assert_uint_eq(part()->marks, 6);
	copy_before(part()->mark[1].copy + 1, NULL);
	ck_assert_uint_eq(part()->marks, 2);
	ck_assert_uint_eq(part()->mark[1].records, 5);
}
END_TEST

START_TEST(test_segments_without_copies_merge_within_a_span)
{
	append_rarely(160);
	ck_assert_uint_le(part()->marks, 160 / 8 + 2);
	check_spans();
	ck_assert_uint_eq(part()->mark[1].offset, 1);
}
END_TEST

START_TEST(test_lower_level_merges_nothing_until_it_rises)
{
	set_level(FSM_LEVEL_IDENTITY);
	append_rarely(100);
	copy_before(last + 1, NULL);
	append_rarely(100);
	ck_assert_uint_eq(part()->marks, 200);
	raise_level();
	ck_assert_uint_le(part()->marks, 12);
	ck_assert_uint_le(part()->marks_cap, 24);
	ck_assert_uint_eq(part()->mark[1].records, 99);
	ck_assert_uint_eq(part()->mark[2].offset, 100);
}
END_TEST

START_TEST(test_round_is_not_disturbed_by_a_merge)
{
	append_rarely(4);
	ck_assert_uint_eq(part()->marks, 3);
	copy_before(part()->mark[2].index, append_rarely);
}
END_TEST

/*
 * The wide segments of two partitions begin at different places.  Only a round
 * that has room reads their range once.
 */
START_TEST(test_one_round_copies_the_wide_segments_in_its_range)
{
	struct mp_buf b = {0};
	struct collection *c;
	uint64_t before;

	append_rarely(2);
	before = last + 1;
	subject = "u";
	MUST("stream.create", "p");
	for (int i = 0; i < 7; i++) {
		subject = i % 2 == 0 ? "u" : "t";
		append_rarely(1);
	}
	c = collect_new(f, before, _i == 1);
	for (uint64_t i = 1, to; collect_range(c, &i, &to); i++)
		collect_entry(c, f, &entry[i]);
	while (collect_put_copy(c, f, &b) > 0)
		apply_call(STREAM_COPY, &b);
	ck_assert_int_eq(f->topic[1]->part[0]->mark[1].copy != 0, _i == 1);
	collect_free(c);
	mp_buf_release(&b);
}
END_TEST

/* A round could not hold such segments of all partitions. */
START_TEST(test_large_segments_do_not_become_wide)
{
	append_rarely(3);
	f->parts = MERGE_WIDE_BYTES / 100;
	streammerge_closed(f, part());
	ck_assert_uint_eq(part()->marks, 3);
	f->parts = 1;
	streammerge_closed(f, part());
	ck_assert_uint_eq(part()->marks, 2);
}
END_TEST

START_TEST(test_new_level_ends_a_round_without_an_error)
{
	struct mp_buf b = {0};
	struct collection *c;

	set_level(FSM_LEVEL_IDENTITY);
	append_rarely(5);
	c = collect_new(f, part()->mark[2].index, true);
	for (uint64_t i = 1, to; collect_range(c, &i, &to); i++)
		collect_entry(c, f, &entry[i]);
	raise_level();
	ck_assert_int_eq(collect_put_copy(c, f, &b), 0);
	collect_free(c);
}
END_TEST

START_TEST(test_record_expires_at_most_a_sixteenth_late)
{
	MUST("stream.configure", "retention_ms", 320 * HOUR_MS);
	for (uint64_t hour = 0; hour < 400; hour++) {
		append_rarely(1);
		if (hour % 50 == 0)
			copy_before(last + 1, NULL);
		ck_assert_uint_le(part()->end - part()->start, 320 + 20);
		ck_assert_uint_le(part()->start, hour < 320 ? 0 : hour - 319);
		stamp += HOUR_MS;
	}
	ck_assert_uint_lt(part()->marks, 70);
}
END_TEST

START_TEST(test_size_limit_stays_precise)
{
	const uint64_t limit = 10000;

	if (_i == 0)
		MUST("stream.configure", "retention_bytes", (int)limit);
	else
		f->retention.bytes = replica->retention.bytes = limit;
	for (int i = 0; i < 8; i++) {
		append_rarely(50);
		copy_before(last + 1, NULL);
		ck_assert_uint_le(f->bytes, limit + limit / 32);
	}
	ck_assert_uint_ge(f->bytes, limit);
	ck_assert_uint_lt(part()->marks, 70);
}
END_TEST

START_TEST(test_gap_of_a_recovery_stays)
{
	append_rarely(3);
	pass_time(1);
	stream_recover(f, 0);
	stream_recover(replica, 0);
	append_rarely(3);
	copy_before(last + 1, NULL);
	ck_assert_uint_eq(part()->marks, 3);
	ck_assert_uint_eq(part()->mark[2].offset, part()->end - 3);
}
END_TEST

START_TEST(test_end_of_a_compaction_stays)
{
	int run;

	MUST("stream.configure", "cleanup", STREAM_CLEANUP_COMPACT);
	append_rarely(3);
	MUST("stream.clean", "#", 0);
	run = replied("run");
	append_rarely(3);
	copy_before(last + 1, NULL);
	MUST("stream.rewrite", "# # d run count time", 0, 2, run, 1, 77);
	MUST("stream.replace", "# run pieces", 0, run, 1);
	ck_assert_uint_eq(part()->marks, 2);
	ck_assert_uint_eq(part()->mark[1].offset, 3);
}
END_TEST

/* The newer records are too young, or belong to an open transaction. */
START_TEST(test_newer_records_do_not_delay_a_compaction)
{
	MUST("stream.configure", "cleanup lag_ms", STREAM_CLEANUP_COMPACT,
	    _i == 0 ? HOUR_MS : 0);
	append_rarely(3);
	stamp += HOUR_MS;
	if (_i == 1) {
		f->log_bytes = replica->log_bytes = f->log_bytes + SEGMENT_LOG;
		MUST("stream.append", "# d owner transaction timeout_ms", 0,
		    "a", 1, 60000);
	}
	append_rarely(3);
	copy_before(last + 1, NULL);
	MUST("stream.clean", "#", 0);
	ck_assert_int_eq(replied("end"), 3);
}
END_TEST

/* Both states end with the same number of segments. */
START_TEST(test_digest_shows_which_segments_have_merged)
{
	struct stream_part *other;
	struct fsm_digest x, y;

	set_level(FSM_LEVEL_IDENTITY);
	append_rarely(4);
	copy_before(last + 1, NULL);
	set_level(FSM_LEVEL_MARKS);
	other = replica->topic[0]->part[0];
	streammerge_copied(f, part(), 1, 3);
	streammerge_copied(replica, other, 2, 4);
	ck_assert(part()->marks == 3 && other->marks == 3);
	stream_update_digest(f, part());
	stream_update_digest(replica, other);
	x = stream_ops.digest(f);
	y = stream_ops.digest(replica);
	ck_assert(x.hi != y.hi || x.lo != y.lo);
}
END_TEST

START_TEST(test_append_keeps_a_merge_in_the_digest)
{
	struct stream_part *other;
	uint64_t offset;

	append_rarely(3);
	other = replica->topic[0]->part[0];
	f->log_bytes = replica->log_bytes = f->log_bytes + SEGMENT_LOG;
	replica->span.first = last; /* prevents the merge */
	ck_assert_int_eq(stream_add_records(f, part(), 1, 1, 0, &offset), 0);
	ck_assert_int_eq(
	    stream_add_records(replica, other, 1, 1, 0, &offset), 0);
	ck_assert_uint_ne(part()->chain, other->chain);
}
END_TEST

START_TEST(test_impossible_saved_state_is_refused)
{
	struct fsm *loaded = stream_ops.new(7);
	struct mp_buf b = {0};
	struct mp_cur c;

	append_rarely(4);
	copy_before(last + 1, NULL);
	append_rarely(1);
	if (_i == 0)
		f->span.first = f->span.middle + 1;
	else if (_i == 1)
		f->span.middle = f->applied + 1;
	else if (_i == 2)
		f->span.log_bytes = f->log_bytes + 1;
	else /* a segment with a copy, or one with a single entry */
		part()->mark[_i == 3 ? 1 : 2].is_wide = true;
	ck_assert_int_eq(stream_ops.save(f, write_state, &b), 0);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(stream_ops.load(loaded, read_state, &c), -EBADMSG);
	stream_ops.free(loaded);
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_merge");
	TCase *t = tcase_create("merges");

	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_marks_do_not_grow_with_the_age);
	tcase_add_test(t, test_copies_of_different_rounds_merge);
	tcase_add_test(t, test_segments_without_copies_merge_within_a_span);
	tcase_add_test(t, test_lower_level_merges_nothing_until_it_rises);
	tcase_add_test(t, test_round_is_not_disturbed_by_a_merge);
	tcase_add_loop_test(
	    t, test_one_round_copies_the_wide_segments_in_its_range, 0, 2);
	tcase_add_test(t, test_large_segments_do_not_become_wide);
	tcase_add_test(t, test_new_level_ends_a_round_without_an_error);
	tcase_add_test(t, test_record_expires_at_most_a_sixteenth_late);
	tcase_add_loop_test(t, test_size_limit_stays_precise, 0, 2);
	tcase_add_test(t, test_gap_of_a_recovery_stays);
	tcase_add_test(t, test_end_of_a_compaction_stays);
	tcase_add_loop_test(
	    t, test_newer_records_do_not_delay_a_compaction, 0, 2);
	tcase_add_test(t, test_digest_shows_which_segments_have_merged);
	tcase_add_test(t, test_append_keeps_a_merge_in_the_digest);
	tcase_add_loop_test(t, test_impossible_saved_state_is_refused, 0, 5);
	suite_add_tcase(s, t);
	return run_suite(s);
}
