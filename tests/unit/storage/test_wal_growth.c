/*
 * test_wal_growth.c - the sizes of segments, and the growth that the log
 * reports.
 */
#include <check.h>
#include <errno.h>

#include "raftwal/file/bytes.h"
#include "raftwal/log/scan.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define SMALL WAL_SEGMENT_SIZE_MIN
#define FULL (8 * SMALL)

static struct memdisk *mem;
static struct disk disk;
static struct wal *wal;
static struct wal_options opt;
static uint64_t last; /* index of the last entry */
static uint8_t buf[FULL];

static void
reopen(void)
{
	struct wal_report report;
	struct errtext et = {""};

	wal_close(wal);
	ck_assert_msg(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et) == 0, "%s",
	    et.text);
	ck_assert_uint_eq(report.damaged, 0);
}

static void
setup(void)
{
	mem = mem_new();
	disk = mem_disk(mem);
	opt = (struct wal_options){
	    .segment_size = FULL, .first_size = SMALL, .server_id = 1};
	wal = NULL;
	last = 0;
}

static void
teardown(void)
{
	wal_close(wal);
	mem_free(mem);
}

static int
append(uint32_t len)
{
	struct iovec iov = {
	    buf, model_record(buf, 1, RECORD_COMMAND, last + 1, 1, len, 1)};
	int error = wal_write(wal, &iov, 1);

	last += error == 0;
	return error < 0 ? error : wal_sync(wal);
}

static void
fill_until(uint64_t segment)
{
	while (wal_last_segment(wal) < segment)
		ck_assert_int_eq(append(10), 0);
}

/* Delete all entries, and the segments that contained them. */
static void
delete_entries(void)
{
	struct record start = {
	    .group = 1, .kind = RECORD_START, .term = 1, .len = 16};
	struct iovec iov = {buf, record_size(start.len)};
	uint64_t dropped;

	put_le64(buf + RECORD_HEADER_LEN, last);
	record_seal(buf, &start);
	iov.iov_len +=
	    model_record(buf + iov.iov_len, 1, RECORD_STATE, 0, 1, 8, 1);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	do
		ck_assert_int_eq(wal_compact(wal, &dropped), 0);
	while (dropped > 0);
}

static uint64_t
size_of(uint64_t segment)
{
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;
	uint64_t size;

	segment_path(segment, path);
	ck_assert_int_eq(disk.ops->open(disk.ctx, path, DISK_READ, &f), 0);
	ck_assert_int_eq(disk.ops->size(disk.ctx, f, &size), 0);
	disk.ops->close(disk.ctx, f);
	return size;
}

/* The second case restarts in each segment. */
START_TEST(test_segments_double_up_to_the_configured_size)
{
	static const unsigned factor[] = {1, 1, 2, 4, 8, 8};

	reopen();
	for (uint64_t n = 1; n <= 6; n++) {
		fill_until(n);
		ck_assert_uint_eq(size_of(n), factor[n - 1] * SMALL);
		if (_i == 1)
			reopen();
	}
	ck_assert_uint_eq(wal_segment_size(wal), FULL);
}
END_TEST

START_TEST(test_log_with_full_size_segments_keeps_that_size)
{
	opt.first_size = FULL;
	reopen();
	ck_assert_int_eq(append(10), 0);
	opt.first_size = SMALL;
	reopen();
	fill_until(2);
	ck_assert_uint_eq(size_of(2), FULL);
}
END_TEST

START_TEST(test_log_continues_if_there_is_no_space_to_grow)
{
	reopen();
	fill_until(2);
	mem->space_left = SMALL / 2;
	for (uint64_t n = 3; n < 10; n++) {
		delete_entries();
		fill_until(n);
		ck_assert_uint_eq(size_of(n), SMALL);
		ck_assert(!wal_is_short(wal));
	}
	mem->space_left = UINT64_MAX;
	fill_until(10);
	ck_assert_uint_eq(size_of(10), 2 * SMALL);
}
END_TEST

/* This batch would fit into a segment of the configured size. */
START_TEST(test_retry_fails_until_the_refused_batch_fits)
{
	reopen();
	mem->space_left = 2 * SMALL;
	ck_assert_int_eq(append(4 * SMALL), -ENOSPC);
	ck_assert_int_eq(wal_retry(wal), -ENOSPC);
	reopen();
	ck_assert_int_eq(append(4 * SMALL), -ENOSPC);
	ck_assert_int_eq(wal_retry(wal), -ENOSPC);
	mem->space_left = UINT64_MAX;
	ck_assert_int_eq(wal_retry(wal), 0);
	ck_assert_int_eq(append(4 * SMALL), 0);
}
END_TEST

START_TEST(test_growth_counts_padding_marks_and_unused_ends)
{
	uint64_t from;

	reopen();
	from = wal_growth(wal);
	ck_assert_int_eq(append(10), 0);
	ck_assert_int_eq(wal_mark(wal), 0);
	ck_assert_uint_eq(wal_growth(wal) - from, 2 * BLOCK);
	ck_assert_int_eq(wal_roll(wal), 0);
	ck_assert_uint_eq(wal_growth(wal) - from, SMALL);
}
END_TEST

START_TEST(test_growth_after_the_snapshot_survives_a_restart)
{
	uint64_t from, grown;

	reopen();
	fill_until(2);
	opt.snapshot_index = last;
	from = wal_growth(wal);
	fill_until(4);
	ck_assert_int_eq(wal_mark(wal), 0);
	grown = wal_growth(wal) - from;
	reopen();
	ck_assert_uint_le(wal_growth(wal), grown);
	ck_assert_uint_gt(wal_growth(wal), grown - BLOCK);
	opt.snapshot_index = last;
	reopen();
	ck_assert_uint_eq(wal_growth(wal), 0);
}
END_TEST

/* Write to some segments.  Return the bytes of zeroes that the log wrote. */
static uint64_t
count_zeroes(uint32_t len, uint64_t segments)
{
	const uint64_t before = mem->bytes_zeroed;
	const uint64_t until = wal_last_segment(wal) + segments;

	while (wal_last_segment(wal) < until)
		ck_assert_int_eq(append(len), 0);
	return mem->bytes_zeroed - before;
}

START_TEST(test_only_small_syncs_get_segments_with_zeroes)
{
	opt.first_size = FULL;
	reopen();
	ck_assert_uint_eq(count_zeroes(10, 2), 2 * FULL);
	(void)count_zeroes(WAL_BUSY_SYNC_LEN, 1);
	ck_assert_uint_eq(count_zeroes(WAL_BUSY_SYNC_LEN, 3), 0);
	/* A batch of this size needs a larger segment. */
	ck_assert_uint_eq(count_zeroes(FULL - BLOCK, 2), 0);
	(void)count_zeroes(10, 2);
	ck_assert_uint_eq(count_zeroes(10, 2), 2 * FULL);
	reopen();
	ck_assert_uint_eq(wal_find_group(wal, 1)->last, last);
}
END_TEST

START_TEST(test_large_syncs_get_zeroes_without_allocation)
{
	mem->cannot_allocate = true;
	opt.first_size = FULL;
	reopen();
	ck_assert_uint_eq(count_zeroes(WAL_BUSY_SYNC_LEN, 4), 4 * FULL);
}
END_TEST

START_TEST(test_allocation_finds_a_full_disk_early)
{
	opt.first_size = FULL;
	reopen();
	(void)count_zeroes(WAL_BUSY_SYNC_LEN, 2);
	mem->space_left = FULL - BLOCK;
	while (!wal_is_short(wal))
		ck_assert_int_eq(append(WAL_BUSY_SYNC_LEN), 0);
	ck_assert_uint_gt(wal_room(wal), 0);
	ck_assert_ptr_null(mem_find(mem, "wal/prepare.tmp"));
	mem->space_left = UINT64_MAX;
	ck_assert_int_eq(wal_retry(wal), 0);
	ck_assert_uint_eq(count_zeroes(WAL_BUSY_SYNC_LEN, 2), 0);
}
END_TEST

/* Count the steps in which another thread would prepare the next segment. */
static unsigned
count_steps(uint32_t len)
{
	const uint64_t segment = wal_last_segment(wal) + 2;
	unsigned steps = 1;

	while (wal_last_segment(wal) < segment)
		ck_assert_int_eq(append(len), 0);
	ck_assert(wal_prepare_begin(wal));
	while (wal_prepare_step(wal))
		steps++;
	wal_prepare_end(wal);
	return steps - 1;
}

START_TEST(test_small_syncs_wait_for_few_zeroes)
{
	opt.first_size = FULL;
	opt.prefers_latency = true;
	reopen();
	ck_assert_uint_eq(count_steps(10), FULL / (32 * 1024));
	ck_assert_uint_eq(count_steps(20000), FULL / (128 * 1024));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("wal_growth");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(
	    t, test_segments_double_up_to_the_configured_size, 0, 2);
	tcase_add_test(t, test_log_with_full_size_segments_keeps_that_size);
	tcase_add_test(t, test_log_continues_if_there_is_no_space_to_grow);
	tcase_add_test(t, test_retry_fails_until_the_refused_batch_fits);
	tcase_add_test(t, test_growth_counts_padding_marks_and_unused_ends);
	tcase_add_test(t, test_growth_after_the_snapshot_survives_a_restart);
	tcase_add_test(t, test_only_small_syncs_get_segments_with_zeroes);
	tcase_add_test(t, test_large_syncs_get_zeroes_without_allocation);
	tcase_add_test(t, test_small_syncs_wait_for_few_zeroes);
	tcase_add_test(t, test_allocation_finds_a_full_disk_early);
	suite_add_tcase(s, t);
	return run_suite(s);
}
