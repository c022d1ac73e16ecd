/*
 * test_stream_log.c - read entries from archived segments and from the log, and
 * delete segments that are no longer needed.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/stream_log.h"
#include "raftwal/log/scan.h"
#include "raftwal/log/segment_format.h"
#include "raftwal/snapshot/archive.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define GROUP 1
#define LEN 3000
#define ENTRIES 400

static struct memdisk *mem;
static struct disk disk;
static struct archive archive;
static struct wal_keeper keeper;
static struct wal *wal;
static struct stream_log *kept;
static uint8_t buf[64 * 1024];

static void
open_log(void)
{
	struct wal_options opt = {.segment_size = WAL_SEGMENT_SIZE_MIN,
	    .server_id = 1,
	    .keeper = &keeper};
	struct wal_report report;
	struct errtext et = {""};

	ck_assert_int_eq(archive_open(&archive, &disk, GROUP, UINT64_MAX), 0);
	archive.keeps_all = true;
	keeper = (struct wal_keeper){.ctx = &archive,
	    .take = archive_take,
	    .yield = archive_yield,
	    .keeps_all = true};
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), 0);
	ck_assert_int_eq(stream_log_open(&disk, GROUP, &kept), 0);
}

static void
setup(void)
{
	mem = mem_new();
	disk = mem_disk(mem);
	open_log();
}

static void
teardown(void)
{
	stream_log_close(kept);
	wal_close(wal);
	mem_free(mem);
}

/* Write a batch with one record. */
static void
write_one(enum record_kind kind, uint64_t index, uint64_t term, uint64_t number)
{
	static uint8_t one[LEN + 1024];
	struct record r = {.group = GROUP,
	    .kind = kind,
	    .index = index,
	    .term = term,
	    .stamp = index * 10,
	    .len = record_is_entry(kind) ? LEN : 8};
	struct iovec iov = {one, record_size(r.len)};

	put_le64(one + RECORD_HEADER_LEN, number);
	record_seal(one, &r);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
}

static void
write_entries(uint64_t from, uint64_t to, uint64_t term)
{
	for (uint64_t i = from; i <= to; i++)
		write_one(RECORD_COMMAND, i, term, i * 100 + term);
}

static void
start_log_after(uint64_t index, uint64_t term)
{
	uint64_t dropped = 1;

	write_one(RECORD_START, 0, term, index);
	write_one(RECORD_STATE, 0, term, 1);
	while (dropped > 0)
		ck_assert_int_eq(wal_compact(wal, &dropped), 0);
}

/* Check that all entries from..to are readable and have this term. */
static void
check_read(uint64_t from, uint64_t to, uint64_t term)
{
	while (from <= to) {
		size_t len = 0, at = 0;
		uint64_t last = 0;

		ck_assert_int_eq(stream_log_read(kept, from, to, term, buf,
				     sizeof(buf), &len, &last),
		    0);
		ck_assert(last >= from && last <= to);
		for (; from <= last; from++) {
			struct record r;
			size_t size = record_read(buf + at, len - at, &r);

			ck_assert_uint_gt(size, 0);
			ck_assert_uint_eq(r.index, from);
			ck_assert_uint_eq(r.term, term);
			ck_assert_uint_eq(
			    get_le64(r.payload), from * 100 + term);
			at += size;
		}
		ck_assert_uint_eq(at, len);
	}
}

static int
read_one(uint64_t index, uint64_t term)
{
	uint64_t last;
	size_t len;

	return stream_log_read(
	    kept, index, index, term, buf, sizeof(buf), &len, &last);
}

START_TEST(test_entries_are_found_in_archive_and_log)
{
	write_entries(1, ENTRIES, 1);
	start_log_after(300, 1);
	ck_assert_uint_gt(wal_first_segment(wal), 5);
	check_read(1, ENTRIES, 1);
	for (uint64_t i = ENTRIES; i > 7; i -= 7)
		check_read(i, i, 1);
	/* Segments are moved to the archive while they are read. */
	write_entries(ENTRIES + 1, 2 * ENTRIES, 1);
	check_read(200, 500, 1);
	start_log_after(700, 1);
	check_read(501, 800, 1);
	ck_assert_int_eq(read_one(2 * ENTRIES + 1, 1), -ENOENT);
}
END_TEST

/* Some segments have no entry, as after each truncation. */
START_TEST(test_segments_without_entries_are_skipped)
{
	for (uint64_t i = 1; i <= 40; i++) {
		write_one(RECORD_COMMAND, i, 1, i * 100 + 1);
		for (uint64_t k = 0; k < i % 4; k++) {
			ck_assert_int_eq(wal_roll(wal), 0);
			write_one(RECORD_STATE, 0, 1, 1);
		}
	}
	for (uint64_t i = 40; i > 0; i--)
		check_read(i, i, 1);
	start_log_after(30, 1);
	for (int more = 1; more > 0;)
		more = stream_log_drop(kept, 20);
	for (uint64_t i = 40; i > 20; i--)
		check_read(i, i, 1);
}
END_TEST

/*
 * A leader had entries that its followers never got; other entries replaced
 * them.
 */
START_TEST(test_replaced_entries_are_not_returned)
{
	write_entries(1, 100, 1);
	write_entries(101, 200, 2);
	write_entries(81, 300, 3);
	write_entries(301, 400, 4);
	start_log_after(350, 4);
	check_read(1, 80, 1);
	check_read(81, 300, 3);
	check_read(301, 350, 4);
	check_read(90, 90, 3);
}
END_TEST

/* Overwrite some records in the segment of an entry. */
static void
damage_segment(uint64_t index)
{
	static uint8_t rot[3 * LEN];
	struct disk_file *file;
	char path[SEGMENT_PATH_LEN];
	uint64_t number;

	ck_assert_int_eq(stream_log_segment(kept, index, &number), 0);
	segment_path(number, path);
	memset(rot, 0xa5, sizeof(rot));
	ck_assert_int_eq(disk.ops->open(disk.ctx, path, DISK_WRITE, &file), 0);
	ck_assert_int_eq(disk.ops->write(disk.ctx, file, rot, sizeof(rot),
			     SEGMENT_HEADER_LEN + LEN),
	    0);
	disk.ops->close(disk.ctx, file);
}

/* A leader sent a part of the log again after the damage. */
START_TEST(test_damaged_entries_are_found_in_a_later_segment)
{
	write_entries(1, 200, 1);
	damage_segment(100);
	ck_assert_int_eq(wal_roll(wal), 0);
	write_entries(80, 300, 1);
	check_read(1, 300, 1);
	for (uint64_t i = 300; i > 0; i--)
		check_read(i, i, 1);
}
END_TEST

START_TEST(test_damaged_entries_are_found_in_the_same_segment)
{
	uint64_t end = 0;

	/* Write the first five entries of a segment. */
	while (end < 50 || wal_last_segment(wal) == 4) {
		end++;
		write_entries(end, end, 1);
	}
	write_entries(end + 1, end + 4, 1);
	damage_segment(end);
	write_entries(end, end + 100, 1);
	check_read(1, end + 100, 1);
	for (uint64_t i = end + 100; i > 0; i--)
		check_read(i, i, 1);
}
END_TEST

START_TEST(test_unneeded_segments_are_deleted)
{
	struct disk_file *file;
	int more = 1;

	write_entries(1, ENTRIES, 1);
	start_log_after(300, 1);
	while (more > 0)
		more = stream_log_drop(kept, 150);
	ck_assert_int_eq(more, 0);
	check_read(151, ENTRIES, 1);
	ck_assert_int_eq(read_one(1, 1), -ENOENT);
	ck_assert_int_eq(
	    disk.ops->open(
		disk.ctx, "archive/wal/0000000000000001.wal", DISK_READ, &file),
	    -ENOENT);
	/* stream_log_drop() keeps the segments that a start needs. */
	for (more = 1; more > 0;)
		more = stream_log_drop(kept, ENTRIES);
	ck_assert_int_eq(more, 0);
	check_read(301, ENTRIES, 1);
}
END_TEST

static void
drop_up_to(uint64_t index)
{
	int more = 1;

	for (int i = 0; i < MEM_FILES_MAX && more > 0; i++)
		more = stream_log_drop(kept, index);
	ck_assert_int_eq(more, 0);
}

static uint64_t
count_archived(void)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		count += mem->name[i].used &&
			 strncmp(mem->name[i].path, "archive/wal/", 12) == 0;
	return count;
}

/* The log grows at one end, and shrinks as fast at the other. */
START_TEST(test_deleting_a_segment_does_not_list_the_others)
{
	const uint64_t held = _i == 0 ? 100 : 1000;
	uint64_t archived, segments;

	write_entries(1, held, 1);
	start_log_after(held, 1);
	archived = count_archived();
	segments = wal_last_segment(wal);
	mem->names_listed = 0;
	for (uint64_t end = held; end < 2 * held + 100; end += 20) {
		write_entries(end + 1, end + 20, 1);
		start_log_after(end + 20, 1);
		drop_up_to(end + 20 - held);
		ck_assert_uint_le(
		    count_archived(), archived + archived / 4 + 2);
	}
	segments = wal_last_segment(wal) - segments;
	ck_assert_uint_le(mem->names_listed, 3 * segments);
	check_read(held + 101, 2 * held + 100, 1);
}
END_TEST

/* A repair puts a segment back after the list was cached. */
START_TEST(test_rebuilt_segment_is_deleted_in_its_turn)
{
	const char *path = _i == 0 ? "archive/wal/0000000000000001.wal"
				   : "archive/wal/0000000000000003.wal";

	write_entries(1, ENTRIES, 1);
	start_log_after(300, 1);
	ck_assert_int_eq(disk.ops->rename(disk.ctx, path, "away"), 0);
	drop_up_to(0);
	ck_assert_int_eq(disk.ops->rename(disk.ctx, "away", path), 0);
	drop_up_to(150);
	ck_assert_ptr_null(mem_find(mem, path));
	check_read(151, ENTRIES, 1);
}
END_TEST

static int
fail_without_space(void *, const char *, uint64_t)
{
	return -ENOSPC;
}

static unsigned ends_known, ends_unknown;

/* Check that a batch ends at `end`, and that only zeroes follow. */
static int
check_end(void *ctx, const char *path, uint64_t end)
{
	uint8_t *data;
	size_t len;

	ck_assert_int_eq(disk_read_file(&disk, path, SIZE_MAX, &data, &len), 0);
	while (data[len - 1] == 0)
		len--;
	free(data);
	if (end != 0)
		ck_assert_uint_eq(
		    end, (len + DISK_ALIGN - 1) / DISK_ALIGN * DISK_ALIGN);
	ends_known += end != 0;
	ends_unknown += end == 0;
	return archive_take(ctx, path, end);
}

/* The log forgets the ends at a restart, and remembers only the last 256. */
START_TEST(test_archive_learns_the_end_of_a_segment)
{
	const uint64_t last = 4500;

	write_entries(1, 100, 1);
	stream_log_close(kept);
	wal_close(wal);
	open_log();
	keeper.take = check_end;
	write_entries(101, 200, 1);
	start_log_after(200, 1);
	ck_assert_uint_gt(ends_unknown, 0);
	ck_assert_uint_gt(ends_known, 0);
	ends_known = ends_unknown = 0;
	write_entries(201, last, 1);
	start_log_after(last, 1);
	ck_assert_uint_gt(ends_unknown, 0);
	ck_assert_uint_ge(ends_known, 255);
}
END_TEST

/* The archive is on another file system, which is full. */
START_TEST(test_segments_that_cannot_be_archived_are_kept)
{
	uint64_t dropped = 1;

	write_entries(1, ENTRIES, 1);
	write_one(RECORD_START, 0, 1, 300);
	write_one(RECORD_STATE, 0, 1, 1);
	keeper.take = fail_without_space;
	ck_assert_int_eq(wal_compact(wal, &dropped), -ENOSPC);
	ck_assert_uint_eq(dropped, 0);
	ck_assert(!archive_yield(&archive));
	check_read(1, ENTRIES, 1);
	keeper.take = archive_take;
	ck_assert_int_eq(wal_compact(wal, &dropped), 0);
	ck_assert_uint_eq(dropped, 1);
	check_read(1, ENTRIES, 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_log");
	TCase *tc = tcase_create("kept");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_entries_are_found_in_archive_and_log);
	tcase_add_test(tc, test_segments_without_entries_are_skipped);
	tcase_add_test(tc, test_replaced_entries_are_not_returned);
	tcase_add_test(tc, test_damaged_entries_are_found_in_a_later_segment);
	tcase_add_test(tc, test_damaged_entries_are_found_in_the_same_segment);
	tcase_add_test(tc, test_unneeded_segments_are_deleted);
	tcase_add_test(tc, test_segments_that_cannot_be_archived_are_kept);
	tcase_add_test(tc, test_archive_learns_the_end_of_a_segment);
	tcase_add_loop_test(
	    tc, test_deleting_a_segment_does_not_list_the_others, 0, 2);
	tcase_add_loop_test(
	    tc, test_rebuilt_segment_is_deleted_in_its_turn, 0, 2);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
