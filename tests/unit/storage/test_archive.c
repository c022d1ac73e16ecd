/*
 * test_archive.c - the archive of old log segments and snapshots, and the
 * syntax of points in time.
 *
 * The archive keeps files up to a size and deletes the oldest first.  A replay
 * reads archive and log as one log.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftsnap/state/earlier_state.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/identity.h"
#include "raftwal/snapshot/archive.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define GROUP 1

static struct memdisk *mem;
static struct disk disk;
static struct archive archive;
static struct wal_keeper keeper;
static struct wal *wal;
static struct archive_view view;
static uint64_t replayed[500];
static size_t replayed_count;

static void
open_log(uint64_t limit)
{
	static const uint64_t all = UINT64_MAX;
	struct wal_options opt = {.segment_size = WAL_SEGMENT_SIZE_MIN,
	    .server_id = 1,
	    .keeper = &keeper};
	struct wal_report report;
	struct errtext et = {""};

	ck_assert_int_eq(archive_open(&archive, &disk, GROUP, limit), 0);
	keeper = (struct wal_keeper){
	    .ctx = &archive, .take = archive_take, .yield = archive_yield};
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), 0);
	view = (struct archive_view){.under = disk, .last = all};
}

static void
setup(void)
{
	mem = mem_new();
	disk = mem_disk(mem);
	ck_assert_int_eq(disk.ops->mkdir(disk.ctx, "snap"), 0);
	open_log(UINT64_MAX);
}

static void
teardown(void)
{
	wal_close(wal);
	mem_free(mem);
}

/* Write a batch with one record. */
static void
write_one(enum record_kind kind, uint64_t index, uint64_t term, uint64_t number)
{
	static uint8_t buf[8192];
	struct record r = {.group = GROUP,
	    .kind = kind,
	    .index = index,
	    .term = term,
	    .stamp = index * 10,
	    .len = record_is_entry(kind) ? 3000 : 8};
	struct iovec iov = {buf, record_size(r.len)};

	put_le64(buf + RECORD_HEADER_LEN, number);
	record_seal(buf, &r);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
}

static void
write_entries(uint64_t from, uint64_t to, uint64_t term)
{
	for (uint64_t i = from; i <= to; i++)
		write_one(RECORD_COMMAND, i, term, 0);
}

/* Let the log begin after index, as after a snapshot, and truncate it there. */
static void
start_log_after(uint64_t index)
{
	uint64_t dropped = 1;

	write_one(RECORD_START, 0, 1, index);
	write_one(RECORD_STATE, 0, 1, 1);
	while (dropped > 0)
		ck_assert_int_eq(wal_compact(wal, &dropped), 0);
}

static void
archive_snapshot(uint64_t index, uint64_t size)
{
	char path[SNAP_PATH_LEN];
	struct disk_file *f;

	snap_path(GROUP, 1, index, path);
	ck_assert_int_eq(mem_open(mem, path, DISK_WRITE | DISK_CREATE, &f), 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, size), 0);
	mem_close(mem, f);
	ck_assert_int_eq(archive_take(&archive, path, 0), 0);
}

static int
store_entry(const struct record *r, void *ctx)
{
	(void)ctx;
	ck_assert_uint_lt(replayed_count, 500);
	replayed[replayed_count++] = r->index * 100 + r->term;
	return r->index == 200;
}

static int
replay(uint64_t from)
{
	struct errtext et = {""};

	replayed_count = 0;
	return archive_view_replay(&view, GROUP, from, store_entry, NULL, &et);
}

/* Check that the replay returned exactly the entries from..to of term 1. */
static void
assert_replayed(uint64_t from, uint64_t to)
{
	ck_assert_uint_eq(replayed_count, to - from + 1);
	for (size_t i = 0; i < replayed_count; i++)
		ck_assert_uint_eq(replayed[i], (from + i) * 100 + 1);
}

static bool
is_there(const char *path)
{
	return mem_find(mem, path) != NULL;
}

START_TEST(test_replay_reads_archived_segments)
{
	write_entries(1, 90, 1);
	start_log_after(70);
	ck_assert(!is_there("wal/0000000000000001.wal"));
	ck_assert(is_there("archive/wal/0000000000000001.wal"));
	ck_assert_int_eq(replay(1), 0);
	assert_replayed(
	    1, 70); /* later entries are not known to be committed */
	ck_assert_uint_eq(view.open_index, 71);
	ck_assert_uint_eq(view.open_stamp, 710);
	write_one(RECORD_COMMIT, 0, 0, 85);
	ck_assert_int_eq(replay(33), 0);
	assert_replayed(33, 85);
}
END_TEST

START_TEST(test_replay_stops_when_the_callback_returns_nonzero)
{
	write_entries(1, 210, 1);
	write_one(RECORD_COMMIT, 0, 0, 210);
	ck_assert_int_eq(replay(150), 1);
	assert_replayed(150, 200);
}
END_TEST

/* The record of a commit index may precede the entry with that index. */
START_TEST(test_replay_skips_replaced_entries)
{
	static uint8_t buf[8192];
	struct iovec iov = {buf, 0};
	uint8_t *p = buf;
	struct record r = {
	    .group = GROUP, .kind = RECORD_COMMIT, .len = 8, .index = 0};

	write_entries(1, 9, 7);
	put_le64(p + RECORD_HEADER_LEN, 5);
	record_seal(p, &r);
	p += record_size(8);
	for (uint64_t i = 1; i <= 6; i++)
		p += model_record(p, GROUP, RECORD_COMMAND, i, 1, 100, i);
	iov.iov_len = (size_t)(p - buf);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	ck_assert_int_eq(replay(1), 0);
	assert_replayed(1, 5);
	ck_assert_uint_eq(view.open_index, 6);
}
END_TEST

START_TEST(test_replay_reports_a_gap)
{
	write_entries(1, 10, 1);
	write_one(RECORD_COMMIT, 0, 0, 10);
	write_entries(11, 90, 1);
	start_log_after(80);
	ck_assert_int_eq(
	    mem_unlink(mem, "archive/wal/0000000000000002.wal"), 0);
	ck_assert_int_eq(replay(1), -EBADMSG);
	assert_replayed(1, 10);
	/* The entries after the gap are readable. */
	ck_assert_int_eq(replay(60), 0);
	assert_replayed(60, 80);
	/* The archive deletes its oldest segments, so a missing first segment
	 * is not damage. */
	ck_assert_int_eq(
	    mem_unlink(mem, "archive/wal/0000000000000001.wal"), 0);
	ck_assert_int_eq(replay(1), -ENOENT);
	ck_assert_uint_eq(replayed_count, 0);
}
END_TEST

START_TEST(test_replay_stops_where_a_snapshot_replaced_entries)
{
	write_entries(1, 10, 1);
	write_one(RECORD_COMMIT, 0, 0, 8);
	write_one(RECORD_RESET, 0, 1, 50);
	write_one(RECORD_STATE, 0, 1, 1);
	write_entries(51, 60, 1);
	write_one(RECORD_COMMIT, 0, 0, 55);
	ck_assert_int_eq(replay(1), -ENOENT);
	assert_replayed(1, 8);
	ck_assert_int_eq(replay(51), 0);
	assert_replayed(51, 55);
}
END_TEST

/*
 * Each segment has 20 entries.  A snapshot is deleted together with the first
 * entry that is needed to continue from it.
 */
START_TEST(test_oldest_archive_files_are_deleted_first)
{
	write_entries(1, 90, 1);
	archive_snapshot(5, 1000);
	archive_snapshot(40, 1000);
	start_log_after(80);
	archive.limit = archive.bytes - 1;
	ck_assert_int_eq(archive_trim(&archive), 0);
	ck_assert(!is_there("archive/wal/0000000000000001.wal"));
	ck_assert(is_there("archive/snap/1-1-5.snap"));
	archive.limit = archive.bytes - 1;
	ck_assert_int_eq(archive_trim(&archive), 0);
	ck_assert(!is_there("archive/snap/1-1-5.snap"));
	ck_assert(is_there("archive/snap/1-1-40.snap"));
	ck_assert(is_there("archive/wal/0000000000000002.wal"));
	ck_assert_int_eq(archive_trim(&archive), 0);
	ck_assert_int_eq(replay(41), 0);
	assert_replayed(41, 80);
	/* Delete everything; then archive_yield() returns false. */
	while (archive_yield(&archive))
		;
	ck_assert_uint_eq(archive.bytes, 0);
	ck_assert(!is_there("archive/snap/1-1-40.snap"));
	/* Files that another program deleted cause no error. */
	archive.limit = 0;
	archive.bytes = 1000;
	ck_assert_int_eq(archive_trim(&archive), 0);
	ck_assert_uint_eq(archive.bytes, 0);
}
END_TEST

START_TEST(test_large_archive_file_is_deleted_in_steps)
{
	archive_snapshot(5, 50u << 20);
	archive.limit = 0;
	ck_assert_int_eq(archive_trim(&archive), 1);
	ck_assert(!is_there("archive/snap/1-1-5.snap"));
	ck_assert(is_there("archive/leaving"));
	/* A restarted server continues the deletion. */
	wal_close(wal);
	open_log(UINT64_MAX);
	for (int i = 0; i < 10 && archive_trim(&archive) > 0; i++)
		;
	ck_assert(!is_there("archive/leaving"));
}
END_TEST

START_TEST(test_archive_size_is_counted_at_start)
{
	uint64_t before;

	write_entries(1, 90, 1);
	archive_snapshot(5, 1000);
	start_log_after(80);
	before = archive.bytes;
	ck_assert_uint_gt(before, 3 * WAL_SEGMENT_SIZE_MIN);
	wal_close(wal);
	open_log(UINT64_MAX);
	ck_assert_uint_eq(archive.bytes, before);
}
END_TEST

/* A user deletes the directory of the archive while the server runs. */
START_TEST(test_archive_works_after_its_directory_was_deleted)
{
	static const char *const all[] = {
	    "archive/wal", "archive/snap", "archive"};

	write_entries(1, 90, 1);
	for (int i = 0; i < 3; i++)
		mem_find(mem, all[i])->used = false;
	start_log_after(80);
	ck_assert(!is_there("wal/0000000000000001.wal"));
	ck_assert(is_there("archive/wal/0000000000000001.wal"));
	ck_assert_int_eq(replay(1), 0);
	assert_replayed(1, 80);
}
END_TEST

static struct disk_ops apart;

static bool
is_archived(const char *path)
{
	return strncmp(path, "archive/", strlen("archive/")) == 0;
}

static int
rename_apart(void *ctx, const char *from, const char *to)
{
	return is_archived(from) != is_archived(to)
		   ? -EXDEV
		   : mem_disk(mem).ops->rename(ctx, from, to);
}

START_TEST(test_files_move_to_an_archive_on_another_disk)
{
	struct disk_file *f;
	int steps = 1;

	wal_close(wal);
	apart = *disk.ops;
	apart.rename = rename_apart;
	disk.ops = &apart;
	open_log(UINT64_MAX);
	write_entries(1, 90, 1);
	start_log_after(70);
	ck_assert(!is_there("wal/0000000000000001.wal"));
	ck_assert(is_there("archive/wal/0000000000000001.wal"));
	ck_assert_int_eq(replay(1), 0);
	assert_replayed(1, 70);
	/* A large file is moved in steps, so that writes can continue.  A
	 * second file waits for the first one. */
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-1-5.snap", DISK_WRITE | DISK_CREATE, &f), 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, 10u << 20), 0);
	mem_close(mem, f);
	ck_assert_int_eq(archive_take_step(&archive, "snap/1-1-5.snap"), 1);
	ck_assert_int_eq(archive_take_step(&archive, "snap/1-1-6.snap"), 1);
	while (archive_take_step(&archive, "snap/1-1-5.snap") > 0)
		steps++;
	ck_assert_int_eq(steps, 10);
	ck_assert(is_there("archive/snap/1-1-5.snap"));
	ck_assert(!is_there("snap/1-1-5.snap"));
	/* Deleting this file would free no space on the disk of the log. */
	ck_assert(!archive_yield(&archive));
	ck_assert(is_there("archive/snap/1-1-5.snap"));
}
END_TEST

/* ---- a server that truncates its log during a replay --------------------- */

static unsigned truncations, truncations_max;
static bool is_listing_fixed;

/* Fail like a segment that its server is deleting in steps. */
static int
open_late(void *ctx, const char *path, int flags, struct disk_file **f)
{
	if (strncmp(path, "wal/", 4) != 0 || truncations == truncations_max)
		return disk.ops->open(ctx, path, flags, f);
	truncations++;
	return -EBADMSG;
}

static int
list_changing(void *ctx, const char *path,
    int (*fn)(void *arg, const char *name), void *arg)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "%u", truncations);
	if (!is_listing_fixed && strcmp(path, "snap") == 0)
		ck_assert_int_eq(fn(arg, name), 0);
	return disk.ops->list(ctx, path, fn, arg);
}

/* Load the end of the log, while `count` attempts to open a segment fail. */
static int
load_during_truncations(unsigned count, bool changes_files)
{
	const struct moment end = {.kind = MOMENT_END};
	struct identity who = {
	    .format = IDENTITY_FORMAT, .id = 1, .cluster = {1}};
	struct disk_ops ops = *disk.ops;
	struct disk busy = {.ops = &ops, .ctx = disk.ctx};
	struct errtext et = {""};
	struct state s;
	int error;

	ck_assert_int_eq(identity_write(&disk, &who, NULL), 0);
	write_one(RECORD_NOOP, 1, 1, 0);
	ops.open = open_late;
	ops.list = list_changing;
	truncations = 0;
	truncations_max = count;
	is_listing_fixed = !changes_files;
	error = earlier_state_load(&busy, GROUP, &end, &s, &et);
	ck_assert_uint_ge(truncations, 1);
	ck_assert_uint_eq(s.meta.index, error == 0 ? 1 : 0);
	state_release(&s);
	return error;
}

START_TEST(test_replay_is_repeated_after_truncations)
{
	ck_assert_int_eq(load_during_truncations(10, true), 0);
}
END_TEST

START_TEST(test_endless_truncations_are_not_damage)
{
	ck_assert_int_eq(load_during_truncations(1000, true), -EBUSY);
}
END_TEST

START_TEST(test_failure_without_a_truncation_is_damage)
{
	ck_assert_int_eq(load_during_truncations(10, false), -EBADMSG);
}
END_TEST

/* ---- points in time ---------------------------------------------------- */

#define NOW UINT64_C(1800000000000)

static void
assert_parsed(const char *text, enum earlier_state_kind kind, uint64_t n)
{
	struct moment m;

	ck_assert_msg(earlier_state_parse(text, NOW, &m) == 0, "%s", text);
	ck_assert_int_eq(m.kind, kind);
	ck_assert_uint_eq(m.n, n);
}

START_TEST(test_points_in_time_are_parsed)
{
	static const char *const bad[] = {"", "yesterday", "rev:", "rev:x",
	    "rev:-1", "index:1x", "@", "@x", "@1x", "10", "2026-12-20T",
	    "2026-12-20T07:00:00Q", "2026-12-20T07:00:00+1",
	    "2026-12-20T07:00:00+01:99", "2026-13-20T07:00:00Z",
	    "@99999999999999999999"};
	struct moment m;

	assert_parsed("rev:5", MOMENT_REV, 5);
	assert_parsed("index:77", MOMENT_INDEX, 77);
	assert_parsed("10m", MOMENT_TIME, NOW - 600000);
	assert_parsed("1h30m", MOMENT_TIME, NOW - 5400000);
	assert_parsed("2023-11-14T22:13Z", MOMENT_TIME, 1699999980000);
	assert_parsed("@1700000000", MOMENT_TIME, 1700000000000);
	assert_parsed("@1700000000.25", MOMENT_TIME, 1700000000250);
	assert_parsed("2023-11-14T22:13:20Z", MOMENT_TIME, 1700000000000);
	assert_parsed("2023-11-14 22:13:20.5Z", MOMENT_TIME, 1700000000500);
	assert_parsed("2023-11-14T23:43:20+01:30", MOMENT_TIME, 1700000000000);
	assert_parsed("2023-11-14T20:13:20-0200", MOMENT_TIME, 1700000000000);
	ck_assert_int_eq(setenv("TZ", "XYZ-1", 1), 0);
	assert_parsed("2023-11-14T23:13:20", MOMENT_TIME, 1700000000000);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(earlier_state_parse(bad[i], NOW, &m) == -EINVAL,
		    "%s", bad[i]);
	ck_assert_int_eq(earlier_state_parse("@1800000001", NOW, &m), -ERANGE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("archive");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_replay_reads_archived_segments);
	tcase_add_test(t, test_replay_stops_when_the_callback_returns_nonzero);
	tcase_add_test(t, test_replay_skips_replaced_entries);
	tcase_add_test(t, test_replay_reports_a_gap);
	tcase_add_test(t, test_replay_stops_where_a_snapshot_replaced_entries);
	tcase_add_test(t, test_oldest_archive_files_are_deleted_first);
	tcase_add_test(t, test_large_archive_file_is_deleted_in_steps);
	tcase_add_test(t, test_archive_size_is_counted_at_start);
	tcase_add_test(t, test_archive_works_after_its_directory_was_deleted);
	tcase_add_test(t, test_files_move_to_an_archive_on_another_disk);
	tcase_add_test(t, test_replay_is_repeated_after_truncations);
	tcase_add_test(t, test_endless_truncations_are_not_damage);
	tcase_add_test(t, test_failure_without_a_truncation_is_damage);
	tcase_add_test(t, test_points_in_time_are_parsed);
	suite_add_tcase(s, t);
	return run_suite(s);
}
