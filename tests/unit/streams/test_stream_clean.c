/*
 * test_stream_clean.c - runs that replace the records of a compacted partition.
 */
#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define REWRITE(run, offset, count) \
	"stream.rewrite", "# # d run count", 0, offset, run, count
#define REPLACE(run, pieces) "stream.replace", "# run pieces", 0, run, pieces

static int
begin(void)
{
	MUST("stream.clean", "#", 0);
	return replied("run");
}

static void
setup(void)
{
	start_group();
	MUST("stream.create", "p cleanup version", STREAM_CLEANUP_COMPACT, 5);
	append(10);
	append(10);
}

static void
begin_scan(struct fsm_scan *s, uint64_t offset)
{
	static uint8_t p[] = {0x93, 0xa1, 't', 0, 0xcd, 0, 0};

	p[5] = (uint8_t)(offset >> 8);
	p[6] = (uint8_t)offset;
	ck_assert_int_eq(streamscan_begin(f, mp_span("stream.read", 11),
			     mp_span(p, sizeof(p)), true, s, NULL),
	    WIRE_OK);
	ck_assert_uint_ge(s->index, stream_first_needed(f));
}

static enum wire_status
end_scan(struct fsm_scan *s, struct mp_buf *found)
{
	while (s->index <= s->last &&
	       streamscan_take(f, s, &entry[s->index], found))
		;
	mp_buf_reset(&reply);
	return streamscan_end(f, s, found, &reply, NULL);
}

/* Read to the end, and return the entries as "OFFSET+COUNT ...". */
static const char *
read_from(uint64_t offset)
{
	static char text[8192];
	uint64_t first, count;
	struct mp_buf found;
	struct fsm_scan s;
	struct mp_map m;
	struct mp_cur c;
	size_t len = 0;

	mp_buf_init(&found);
	for (text[0] = '\0'; offset < part()->end; offset = s.next) {
		begin_scan(&s, offset);
		ck_assert_int_eq(end_scan(&s, &found), WIRE_OK);
		ck_assert_uint_gt(s.count, 0);
	}
	for (c = mp_cur(found.data, found.len);
	     found.len > 0 && !mp_done(&c);) {
		ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "offset", &first), 0);
		ck_assert_int_eq(mp_get_u64(&m, "count", &count), 0);
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%d+%d ", (int)first, (int)count);
	}
	mp_buf_release(&found);
	return text;
}

static bool
is_dirty(void)
{
	struct stream_args a = {.topic = mp_span("", 0)};

	mp_buf_reset(&reply);
	streamclean_query(f, &a, &reply);
	return replied("partition") == 0;
}

START_TEST(test_pieces_replace_the_range_at_once)
{
	int run = begin();
	uint64_t appended;

	append(3);
	appended = last;
	MUST(REWRITE(run, 4, 2));
	append(1);
	MUST(REWRITE(run, 17, 3));
	ck_assert_str_eq(read_from(0), "0+10 10+10 20+3 23+1 ");
	MUST(REPLACE(run, 2));
	ck_assert_str_eq(read_from(0), "4+2 17+3 20+3 23+1 ");
	ck_assert_str_eq(read_from(6), "17+3 20+3 23+1 ");
	ck_assert_str_eq(read_from(21), "20+3 23+1 ");
	ck_assert_uint_eq(part()->start, 0);
	ck_assert_uint_eq(stream_first_needed(f), appended);
}
END_TEST

START_TEST(test_incomplete_or_stale_run_changes_nothing)
{
	int old = begin(), run;

	MUST(REWRITE(old, 19, 1));
	run = begin();
	REFUSED(REWRITE(old, 19, 1));
	MUST(REWRITE(run, 4, 2));
	REFUSED(REWRITE(run, 4, 2));
	REFUSED(REWRITE(run, 19, 2));
	REFUSED(REPLACE(run, 1));
	MUST(REWRITE(run, 19, 1));
	REFUSED(REPLACE(run, 3));
	REFUSED(REPLACE(old, 2));
	REFUSED("stream.configure", "version", 4);
	MUST("stream.configure", "version", 6);
	REFUSED(REPLACE(run, 2));
	REFUSED("stream.clean", "#", 0);
	ck_assert_str_eq(read_from(0), "0+10 10+10 ");
}
END_TEST

START_TEST(test_run_of_a_deleted_topic_is_refused)
{
	int run = begin();

	MUST(REWRITE(run, 19, 1));
	MUST("stream.delete", "group", 7);
	MUST("stream.create", "p cleanup", STREAM_CLEANUP_COMPACT);
	append(20);
	(void)begin();
	REFUSED(REWRITE(run, 19, 1));
	REFUSED(REPLACE(run, 1));
}
END_TEST

START_TEST(test_trimmed_records_do_not_return)
{
	int run = begin();

	MUST(REWRITE(run, 4, 2));
	MUST(REWRITE(run, 19, 1));
	append(1);
	MUST("stream.trim", "# #", 0, _i == 0 ? 8 : 20);
	MUST(REPLACE(run, 2));
	ck_assert_str_eq(
	    read_from(part()->start), _i == 0 ? "19+1 20+1 " : "20+1 ");
}
END_TEST

START_TEST(test_scan_of_replaced_records_begins_again)
{
	struct mp_buf found;
	struct fsm_scan s;

	mp_buf_init(&found);
	/* The first scan reads dirty segments, the second one pieces. */
	for (int i = 0; i < 2; i++) {
		int run = begin();

		begin_scan(&s, 0);
		MUST(REWRITE(run, 19, 1));
		MUST(REPLACE(run, 1));
		ck_assert_int_eq(end_scan(&s, &found), WIRE_COMPACTED);
	}
	mp_buf_release(&found);
}
END_TEST

START_TEST(test_repeated_batch_stays_hidden)
{
	int run = begin();

	for (int i = 0; i < 2; i++)
		MUST("stream.append", "# d producer epoch seq", 0, 1, 0, 0);
	append(2);
	MUST(REWRITE(run, 19, 1));
	MUST(REPLACE(run, 1));
	MUST("stream.trim", "# #", 0, 20);
	ck_assert_str_eq(read_from(20), "20+1 21+2 ");
}
END_TEST

START_TEST(test_reader_skips_the_gap_of_a_recovery)
{
	int run;

	f->recovery.offsets = replica->recovery.offsets = 100;
	f->recovery.log_bytes = replica->recovery.log_bytes = f->log_bytes;
	MUST("stream.configure", "cleanup version lag_ms", 1, 5, 100);
	pass_time(100);
	append(1);
	run = begin();
	MUST(REWRITE(run, 19, 1));
	MUST(REPLACE(run, 1));
	ck_assert_str_eq(read_from(0), "19+1 120+1 ");
	ck_assert_str_eq(read_from(50), "120+1 ");
}
END_TEST

START_TEST(test_partition_is_cleaned_only_when_it_pays)
{
	int run;

	ck_assert(!is_dirty());
	pass_time(f->due - stamp);
	ck_assert(is_dirty());
	run = begin();
	MUST(REWRITE(run, 4, 2));
	MUST(REWRITE(run, 19, 1));
	MUST(REPLACE(run, 2));
	append(1);
	pass_time(60000);
	ck_assert(!is_dirty());
	ck_assert_uint_eq(f->due, UINT64_MAX);
	/* Other topics have filled the log. */
	f->log_bytes += 100u << 20;
	ck_assert(is_dirty());
}
END_TEST

/* Without the limit, the few new records would never be worth a run. */
START_TEST(test_record_is_compacted_within_the_largest_lag)
{
	uint64_t written;
	int run;

	set_level(FSM_LEVEL_TIMERS);
	MUST("stream.configure", "cleanup version lag_max_ms", 1, 5, 32000);
	run = begin();
	for (int i = 0; i < 20; i++)
		MUST(REWRITE(run, i, 1));
	MUST(REPLACE(run, 20));
	written = stamp;
	for (int i = 0; i < 3; i++) {
		append(1);
		pass_time(9000);
	}
	ck_assert(!is_dirty());
	/* The time of an idle group advances only at `due`. */
	for (int i = 0; i < 3 && !is_dirty(); i++)
		pass_time(f->due - stamp);
	ck_assert(is_dirty());
	ck_assert_uint_le(stamp, written + 32000);
}
END_TEST

START_TEST(test_tombstones_expire_after_their_first_run)
{
	int run;

	MUST("stream.configure", "cleanup version tombstone_ms", 1, 5, 9000);
	pass_time(60000);
	run = begin();
	ck_assert_int_eq(replied("purge"), 0);
	MUST(REWRITE(run, 18, 2));
	MUST("stream.replace", "# run pieces tombstones", 0, run, 1, 1);
	pass_time(8999);
	ck_assert(!is_dirty());
	ck_assert_uint_eq(f->due, stamp + 1);
	pass_time(1);
	ck_assert(is_dirty());
	run = begin();
	ck_assert_int_eq(replied("purge"), 20);
	MUST(REWRITE(run, 19, 1));
	MUST(REPLACE(run, 1));
	pass_time(60000);
	ck_assert(!is_dirty());
}
END_TEST

START_TEST(test_rewriting_does_not_extend_the_retention)
{
	int run;

	MUST("stream.configure", "cleanup version retention_ms", 2, 5, 1000);
	pass_time(900);
	run = begin();
	MUST(REWRITE(run, 19, 1));
	MUST(REPLACE(run, 1));
	pass_time(100);
	ck_assert_uint_eq(part()->start, 20);
}
END_TEST

START_TEST(test_size_limit_of_the_group_spares_compacted_topics)
{
	f->retention.bytes = replica->retention.bytes = 1;
	(void)begin();
	append(1);
	ck_assert_uint_eq(part()->start, 0);
	MUST("stream.configure", "cleanup version", STREAM_CLEANUP_BOTH, 5);
	ck_assert_uint_eq(part()->start, 20);
}
END_TEST

/* Below the level, all servers must count like the earlier releases. */
START_TEST(test_unchanged_batches_count_no_more_than_before)
{
	uint64_t before = stream_bytes(part());
	int run;

	set_level_of(f, FSM_LEVEL_BOUNDS - 1 + (uint32_t)_i);
	set_level_of(replica, FSM_LEVEL_BOUNDS - 1 + (uint32_t)_i);
	run = begin();
	MUST(REWRITE(run, 0, 10));
	MUST(REWRITE(run, 10, 10));
	MUST(REPLACE(run, 2));
	ck_assert_int_eq(stream_bytes(part()) <= before, _i);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_clean");
	TCase *tc = tcase_create("stream_clean");

	tcase_add_checked_fixture(tc, setup, stop_group);
	tcase_add_test(tc, test_pieces_replace_the_range_at_once);
	tcase_add_test(tc, test_incomplete_or_stale_run_changes_nothing);
	tcase_add_test(tc, test_run_of_a_deleted_topic_is_refused);
	tcase_add_loop_test(tc, test_trimmed_records_do_not_return, 0, 2);
	tcase_add_test(tc, test_scan_of_replaced_records_begins_again);
	tcase_add_test(tc, test_repeated_batch_stays_hidden);
	tcase_add_test(tc, test_reader_skips_the_gap_of_a_recovery);
	tcase_add_test(tc, test_partition_is_cleaned_only_when_it_pays);
	tcase_add_test(tc, test_record_is_compacted_within_the_largest_lag);
	tcase_add_test(tc, test_tombstones_expire_after_their_first_run);
	tcase_add_test(tc, test_rewriting_does_not_extend_the_retention);
	tcase_add_test(
	    tc, test_size_limit_of_the_group_spares_compacted_topics);
	tcase_add_loop_test(
	    tc, test_unchanged_batches_count_no_more_than_before, 0, 2);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
