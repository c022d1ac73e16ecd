/*
 * test_wal.c - the log on a disk in memory.
 *
 * The tests check that written data is read back, that errors are permanent
 * where they must be, and that the bytes match raftwal(5).
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftwal/file/crc32c.h"
#include "raftwal/log/log_groups.h"
#include "raftwal/log/segment_format.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define SEEN_LEN 512

static struct memdisk *mem;
static struct disk disk;
static struct wal *wal;
static struct wal_report report;
static uint8_t buf[512 * 1024];

static void
open_with(wal_replay_cb cb, void *ctx)
{
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1};
	struct errtext et = {""};

	ck_assert_msg(wal_open(&disk, &opt, cb, ctx, &wal, &report, &et) == 0,
	    "%s", et.text);
}

static void
setup(void)
{
	mem = mem_new();
	disk = mem_disk(mem);
	open_with(NULL, NULL);
}

static void
teardown(void)
{
	wal_close(wal);
	mem_free(mem);
}

static int
put(uint32_t group, enum record_kind kind, uint64_t index, uint64_t term,
    uint32_t len)
{
	struct iovec iov = {
	    buf, model_record(buf, group, kind, index, term, len, index + 1)};

	return wal_write(wal, &iov, 1);
}

static const struct wal_group *
group(uint32_t number)
{
	const struct wal_group *g;
	size_t n = wal_groups(wal, &g);

	for (size_t i = 0; i < n; i++)
		if (g[i].group == number)
			return &g[i];
	ck_abort_msg("no such group");
}

/* Append a description of the replayed record to a string of SEEN_LEN bytes. */
static int
note_record(const struct record *r, void *ctx)
{
	char *s = ctx;

	size_t at = strlen(s);

	(void)snprintf(s + at, SEEN_LEN - at, "%u:%d:%llu/%llu ", r->group,
	    (int)r->kind, (unsigned long long)r->index,
	    (unsigned long long)r->term);
	return 0;
}

START_TEST(test_replay_returns_only_current_records)
{
	char seen[SEEN_LEN] = "";

	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), 0);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	ck_assert_int_eq(put(2, RECORD_NOOP, 1, 1, 0), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 1, 10), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 3, 1, 10), 0);
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 2, 8), 0);
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 2, 0), 0);
	ck_assert_int_eq(put(1, RECORD_PEER, 0, 0, 32), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(note_record, seen);
	ck_assert_str_eq(seen, "1:1:1/1 2:1:1/1 1:16:0/2 1:1:2/2 1:17:0/0 ");
	ck_assert_uint_eq(group(1)->last, 2);
	ck_assert_uint_eq(group(1)->term, 2);
	ck_assert_uint_eq(group(2)->last, 1);
	ck_assert_uint_eq(report.damaged, 0);
	ck_assert_uint_eq(report.torn_bytes, 0);
}
END_TEST

START_TEST(test_gap_is_refused)
{
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 1, 0), -EINVAL);
	ck_assert_int_eq(put(1, RECORD_NOOP, 0, 1, 0), -EINVAL);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	ck_assert_int_eq(put(1, RECORD_NOOP, 3, 1, 0), -EINVAL);
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 1, 0), 0);
}
END_TEST

START_TEST(test_invalid_record_is_refused)
{
	struct iovec iov = {buf, 48};

	memset(buf, 0, 48);
	ck_assert_int_eq(wal_write(wal, &iov, 1), -EINVAL);
	memset(buf, 0xff, 48);
	ck_assert_int_eq(wal_write(wal, &iov, 1), -EINVAL);
	iov.iov_len = model_record(buf, 1, RECORD_NOOP, 1, 1, 0, 0) - 8;
	ck_assert_int_eq(wal_write(wal, &iov, 1), -EINVAL);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
}
END_TEST

START_TEST(test_read_returns_entries_as_written)
{
	static uint8_t out[400 * 1024], want[400 * 1024];
	size_t len, want_len = 0;
	uint64_t last;

	/* The last record is larger than the read buffer. */
	for (uint64_t i = 1; i <= 40; i++) {
		uint32_t n = i == 40 ? 300 * 1024 : (uint32_t)(i * 97);

		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, n), 0);
		ck_assert_int_eq(put(2, RECORD_COMMAND, i, 1, 9), 0);
		if (i >= 10 && i < 40)
			want_len += model_record(
			    want + want_len, 1, RECORD_COMMAND, i, 1, n, i + 1);
	}
	ck_assert_int_eq(
	    wal_read(wal, 1, 10, 39, out, sizeof(out), &len, &last), 0);
	ck_assert_uint_eq(last, 39);
	ck_assert_uint_eq(len, want_len);
	ck_assert_mem_eq(out, want, len);
	/* wal_read() returns as many complete records as fit. */
	ck_assert_int_eq(
	    wal_read(wal, 1, 10, 39, out, want_len - 1, &len, &last), 0);
	ck_assert_uint_eq(last, 38);
	ck_assert_int_eq(
	    wal_read(wal, 1, 40, 99, out, sizeof(out), &len, &last), 0);
	ck_assert_uint_eq(last, 40);
	ck_assert_uint_eq(len, record_size(300 * 1024));
	ck_assert_int_eq(
	    wal_read(wal, 1, 40, 40, out, 100, &len, &last), -EMSGSIZE);
	ck_assert_uint_eq(len, record_size(300 * 1024));
	ck_assert_int_eq(
	    wal_read(wal, 1, 41, 41, out, 100, &len, &last), -ENOENT);
	ck_assert_int_eq(
	    wal_read(wal, 1, 0, 1, out, 100, &len, &last), -ENOENT);
	ck_assert_int_eq(
	    wal_read(wal, 3, 1, 1, out, 100, &len, &last), -ENOENT);
}
END_TEST

START_TEST(test_read_of_damaged_bytes_returns_an_error)
{
	uint8_t out[256];
	size_t len;
	uint64_t last;

	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	/* Skip the header sector of the batch and the record header, and change
	 * the payload. */
	mem->file[0].data[4096 + 512 + 40 + 5] ^= 1;
	ck_assert_int_eq(
	    wal_read(wal, 1, 1, 1, out, sizeof(out), &len, &last), -EBADMSG);
}
END_TEST

static int
put_start(uint32_t number, uint64_t prev, uint64_t term)
{
	struct record r = {
	    .group = number, .kind = RECORD_START, .term = term, .len = 8};
	struct iovec iov = {buf, record_size(8)};

	put_le64(buf + RECORD_HEADER_LEN, prev);
	record_seal(buf, &r);
	return wal_write(wal, &iov, 1);
}

/*
 * Entry 2 of ten is lost, but a snapshot contains the entries 1 to 5.  Entries
 * that were written after the first entry 5, before another one replaced it,
 * must not return.
 */
START_TEST(test_damage_before_the_start_of_the_log_is_ignored)
{
	for (uint64_t i = 1; i <= 10; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 100), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 5, 2, 100), 0);
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 2, 8), 0);
	ck_assert_int_eq(put_start(1, 5, 2), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	memset(mem->file[0].data + 2 * 4096, 0xff, 4096);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_gt(report.damaged, 0);
	ck_assert(!group(1)->damaged);
	ck_assert_uint_eq(group(1)->first, 6);
	ck_assert_uint_eq(group(1)->last, 5);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 6, 2, 100), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 7, 2, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert(!group(1)->damaged);
	ck_assert_uint_eq(group(1)->last, 7);
}
END_TEST

/* No server writes such a record, but a damaged disk may contain anything. */
START_TEST(test_lost_entry_without_an_index_is_ignored)
{
	struct groups gs = {.first_deleted = false};
	struct record r = {
	    .group = 1, .kind = RECORD_NOOP, .index = 1, .term = 1};

	ck_assert_int_eq(groups_record(&gs, &r, 8, 1), 0);
	r.index = 0;
	ck_assert_int_eq(groups_lost_record(&gs, &r, 2), 0);
	ck_assert_uint_eq(gs.pub[0].last, 1);
	groups_release(&gs);
}
END_TEST

/*
 * Each start of a server writes the beginning of its log again.  The segment
 * with the entries after that may already be deleted.
 */
START_TEST(test_repeated_start_record_creates_no_gap)
{
	struct groups gs = {.first_deleted = true};
	uint8_t prev[8];
	struct record start = {
	    .group = 1, .kind = RECORD_START, .term = 1, .payload = prev};
	struct record entry = {
	    .group = 1, .kind = RECORD_NOOP, .index = 8, .term = 2};

	put_le64(prev, 5);
	start.len = sizeof(prev);
	ck_assert_int_eq(groups_record(&gs, &start, 8, 1), 0);
	ck_assert_int_eq(groups_record(&gs, &start, 16, 2), 0);
	ck_assert_int_eq(groups_record(&gs, &entry, 24, 3), 0);
	ck_assert(!gs.log[0].hole);
	ck_assert_uint_eq(gs.pub[0].first, 8);
	ck_assert_uint_eq(gs.pub[0].last, 8);
	groups_release(&gs);
}
END_TEST

/* "raftwal repair" writes a new start only if that term is unknown. */
START_TEST(test_outdated_start_record_leaves_no_term)
{
	const bool is_outdated = _i == 1;
	struct groups gs = {.first_deleted = true};
	uint8_t prev[8];
	struct record start = {
	    .group = 1, .kind = RECORD_START, .term = 1, .payload = prev};
	struct record entry = {.group = 1, .kind = RECORD_NOOP, .term = 2};

	put_le64(prev, 5);
	start.len = sizeof(prev);
	entry.index = is_outdated ? 7 : 6;
	ck_assert_int_eq(groups_record(&gs, &start, 8, 1), 0);
	ck_assert_int_eq(groups_record(&gs, &entry, 16, 2), 0);
	groups_find_damage(&gs);
	ck_assert_int_eq(gs.pub[0].damaged, is_outdated);
	ck_assert_uint_eq(gs.pub[0].first, entry.index);
	ck_assert_uint_eq(gs.pub[0].prev_term, is_outdated ? 0 : 1);
	groups_release(&gs);
}
END_TEST

/*
 * Count the problems that wal_check() reports, and the repaired ones among
 * them.
 */
static uint64_t repaired, problems;

static int
count_repaired(const struct wal_problem *p, void *ctx)
{
	(void)ctx;
	problems++;
	repaired += strcmp(p->problem, "mended") == 0;
	return 0;
}

/*
 * After a leader has sent the lost entries again, neither raftwal nor the next
 * start reports damage.
 */
START_TEST(test_repaired_damage_is_not_reported_again)
{
	for (uint64_t i = 1; i <= 5; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 100), 0);
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	/* Damage the third entry. */
	mem->file[0].data[3 * BLOCK + SECTOR + 60] ^= 1;
	open_with(NULL, NULL);
	ck_assert_uint_gt(report.damaged, 0);
	ck_assert_uint_eq(group(1)->last, 2);
	for (uint64_t i = 3; i <= 5; i++) {
		ck_assert(group(1)->damaged);
		ck_assert_int_eq(
		    wal_check(&disk, count_repaired, NULL, &report, NULL), 0);
		ck_assert_uint_gt(report.damaged, 0);
		ck_assert_uint_eq(repaired, 0);
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 100), 0);
	}
	ck_assert(!group(1)->damaged);
	wal_close(wal);
	problems = 0;
	ck_assert_int_eq(
	    wal_check(&disk, count_repaired, NULL, &report, NULL), 0);
	ck_assert_uint_eq(report.damaged, 0);
	ck_assert_uint_gt(repaired, 0);
	ck_assert_uint_eq(repaired, problems);
	open_with(NULL, NULL);
	ck_assert_uint_eq(report.damaged, 0);
	ck_assert_str_eq(report.text, "");
	wal_close(wal);
	/* New damage is reported again. */
	mem->file[0].data[2 * BLOCK + SECTOR + 60] ^= 1;
	open_with(NULL, NULL);
	ck_assert_uint_gt(report.damaged, 0);
}
END_TEST

/*
 * The judgement of a damaged place depends on the rest of the log.  The log
 * must be read only once, not once for each place.
 */
START_TEST(test_check_reads_the_log_once_despite_much_damage)
{
	struct wal_options opt = {.segment_size = 1 << 20, .server_id = 1};
	uint64_t size = 0;

	/* Use a single segment, so that much data follows each place. */
	wal_close(wal);
	mem_free(mem);
	mem = mem_new();
	disk = mem_disk(mem);
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, NULL), 0);
	for (uint64_t i = 1; i <= 200; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 3000), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	for (unsigned i = 0; i < mem->files; i++) {
		struct mem_file *f = &mem->file[i];

		size += f->size;
		for (uint64_t at = BLOCK; at + BLOCK <= f->size; at += BLOCK)
			f->data[at + SECTOR + 60] ^= f->data[at] != 0;
	}
	mem->bytes_read = 0;
	ck_assert_int_eq(wal_check(&disk, NULL, NULL, &report, NULL), 0);
	ck_assert_uint_ge(report.damaged, 200);
	ck_assert_uint_le(mem->bytes_read, 10 * size);
	wal = NULL;
}
END_TEST

/*
 * The record with the beginning of the log precedes the one with the hard
 * state.
 */
START_TEST(test_segments_are_needed_until_the_hard_state_follows)
{
	for (uint64_t i = 1; i <= 60; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 3000), 0);
	memset(buf + RECORD_HEADER_LEN, 0, 8);
	buf[RECORD_HEADER_LEN] = 50;
	record_seal(
	    buf, &(struct record){
		     .group = 1, .kind = RECORD_START, .term = 1, .len = 8});
	ck_assert_int_eq(
	    wal_write(wal, &(struct iovec){buf, record_size(8)}, 1), 0);
	ck_assert_uint_eq(wal_unneeded(wal), 0);
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), 0);
	ck_assert_uint_gt(wal_unneeded(wal), 0);
}
END_TEST

/*
 * A record of damage survives each truncation until the group has its entries
 * again.
 */
START_TEST(test_damage_record_survives_truncation)
{
	uint64_t dropped = 0;

	ck_assert_int_eq(put(1, RECORD_DAMAGE, 0, 9, 8), 0);
	ck_assert(group(1)->damaged);
	for (uint64_t i = 1; i <= 60; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 3000), 0);
	memset(buf + RECORD_HEADER_LEN, 0, 8);
	buf[RECORD_HEADER_LEN] = 50;
	record_seal(
	    buf, &(struct record){
		     .group = 1, .kind = RECORD_START, .term = 1, .len = 8});
	ck_assert_int_eq(
	    wal_write(wal, &(struct iovec){buf, record_size(8)}, 1), 0);
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), 0);
	ck_assert_int_eq(wal_compact(wal, &dropped), 0);
	ck_assert_uint_eq(dropped, 0);
}
END_TEST

START_TEST(test_failed_sync_is_permanent)
{
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	mem->fail_sync = -EIO;
	ck_assert_int_eq(wal_sync(wal), -EIO);
	ck_assert_int_eq(wal_sync(wal), -EIO);
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 1, 0), -EIO);
	ck_assert_int_eq(wal_mark(wal), -EIO);
	ck_assert_int_eq(wal_prepare(wal), -EIO);
}
END_TEST

START_TEST(test_failed_write_is_permanent)
{
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	mem->fail_write = -EIO;
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 1, 0), -EIO);
	ck_assert_int_eq(put(1, RECORD_NOOP, 2, 1, 0), -EIO);
	ck_assert_int_eq(wal_sync(wal), -EIO);
}
END_TEST

/*
 * A failed sync of the next segment is also permanent: the kernel may have
 * dropped the pages.
 */
START_TEST(test_failed_sync_of_the_next_segment_is_permanent)
{
	int more;

	do {
		mem->fail_sync = -EIO;
		more = wal_prepare(wal);
	} while (more == 1);
	ck_assert_int_eq(more, -EIO);
	mem->fail_sync = 0;
	ck_assert_int_eq(wal_prepare(wal), -EIO);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), -EIO);
}
END_TEST

START_TEST(test_deleted_next_segment_is_prepared_again)
{
	int more, steps = 0;

	ck_assert_int_eq(wal_prepare(wal), 1);
	ck_assert_int_eq(disk.ops->unlink(disk.ctx, "wal/prepare.tmp"), 0);
	while ((more = wal_prepare(wal)) == 1)
		ck_assert_int_lt(++steps, 1000);
	ck_assert_int_eq(more, 0);
	ck_assert_ptr_nonnull(mem_find(mem, "wal/0000000000000002.wal"));
}
END_TEST

/* Writes continue when there is space again. */
START_TEST(test_full_disk_is_not_a_permanent_error)
{
	int error = 0;
	uint64_t i = 0;

	mem->space_left = 0;
	while (error == 0)
		error = put(1, RECORD_COMMAND, ++i, 1, 5000);
	ck_assert_int_eq(error, -ENOSPC);
	ck_assert_uint_gt(i, 5);
	ck_assert_int_eq(wal_sync(wal), 0);
	ck_assert_int_eq(wal_prepare(wal), -ENOSPC);
	ck_assert(wal_is_short(wal));
	/* No later write may overtake a refused one. */
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), -ENOSPC);
	ck_assert_int_eq(wal_retry(wal), -ENOSPC);
	mem->space_left = UINT64_MAX;
	ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 5000), -ENOSPC);
	ck_assert_int_eq(wal_retry(wal), 0);
	ck_assert(!wal_is_short(wal));
	ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 5000), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_eq(group(1)->last, i);
	ck_assert_uint_eq(report.damaged, 0);
}
END_TEST

/* The preparation runs in the same or another thread, and may fail again. */
START_TEST(test_write_checks_an_old_shortage_again)
{
	const bool stays_full = _i / 2;

	mem->space_left = 0;
	if (_i % 2 == 0) {
		ck_assert_int_eq(wal_prepare(wal), -ENOSPC);
	} else {
		ck_assert(wal_prepare_begin(wal));
		ck_assert(!wal_prepare_step(wal));
		wal_prepare_end(wal);
	}
	mem->space_left = stays_full ? 0 : UINT64_MAX;
	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 10), 0);
	ck_assert_int_eq(wal_is_short(wal), stays_full);
	/* Only wal_retry() ends a shortage that a write has reported. */
	mem->space_left = UINT64_MAX;
	(void)wal_prepare(wal);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 1, 10), 0);
	ck_assert_int_eq(wal_is_short(wal), stays_full);
}
END_TEST

static int
unlink_without_space(void *ctx, const char *path)
{
	return mem_find(ctx, path) == NULL ? -ENOENT : -ENOSPC;
}

static int
sync_dir_over_quota(void *ctx, const char *path)
{
	(void)ctx;
	(void)path;
	return -EDQUOT;
}

/* On btrfs, even the deletion of a file needs space. */
START_TEST(test_full_disk_during_cleanup_is_not_a_permanent_error)
{
	struct disk_ops ops = mem_ops;
	size_t create = 0;

	wal_close(wal);
	disk.ops = &ops;
	open_with(NULL, NULL);
	if (_i == 0)
		ops.unlink = unlink_without_space;
	else
		ops.sync_dir = sync_dir_over_quota;
	mem->space_left = 0;
	ck_assert_int_lt(wal_prepare(wal), 0);
	ck_assert(wal_is_short(wal));
	ck_assert_int_eq(put(1, RECORD_STATE, 0, 1, 8), 0);
	ck_assert_int_lt(wal_retry(wal), 0);
	ops = mem_ops;
	mem->space_left = UINT64_MAX;
	mem->recording = true;
	ck_assert_int_eq(wal_retry(wal), 0);
	/* The deletion must be durable before the name is used again. */
	while (create < mem->ops && mem->op[create].kind != MEM_CREATE)
		create++;
	ck_assert_uint_gt(create, 0);
	ck_assert_int_eq(mem->op[create - 1].kind, MEM_SYNC_DIR);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 5000), 0);
	wal_close(wal);
	wal = NULL;
}
END_TEST

START_TEST(test_prepare_creates_the_next_segment_in_steps)
{
	int more, steps = 0;

	while ((more = wal_prepare(wal)) == 1)
		ck_assert_int_lt(++steps, 1000);
	ck_assert_int_eq(more, 0);
	ck_assert_ptr_nonnull(mem_find(mem, "wal/0000000000000002.wal"));
	/* The disk may be full now: a segment has space for seven of these
	 * entries, or for five if a quarter of it is reserved. */
	mem->space_left = 0;
	for (uint64_t i = 1; i <= 12; i++)
		ck_assert_int_eq(put(1, RECORD_COMMAND, i, 1, 5000), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 13, 1, 5000), -ENOSPC);
}
END_TEST

/*
 * wal_is_short() reports a full disk early, and the reserved space is only for
 * votes.
 */
START_TEST(test_reserved_space_is_only_for_votes)
{
	uint64_t i = 0, short_at = 0;
	int votes = 0;

	mem->space_left = 0;
	while (i < 5) {
		ck_assert_int_eq(put(1, RECORD_COMMAND, ++i, 1, 5000), 0);
		if (short_at == 0 && wal_is_short(wal))
			short_at = i;
	}
	ck_assert_uint_gt(short_at, 2);
	ck_assert_uint_lt(short_at, 5);
	while (put(1, RECORD_STATE, 0, (uint64_t)votes + 2, 8) == 0)
		votes++;
	ck_assert_int_ge(votes, 4);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_eq(group(1)->last, i);
	ck_assert_uint_eq(group(1)->term, (uint64_t)votes + 1);
}
END_TEST

/* A vote only needs a few kilobytes. */
START_TEST(test_small_segment_is_created_if_space_is_short)
{
	uint64_t term = 0;

	wal_close(wal);
	mem_free(mem);
	mem = mem_new();
	disk = mem_disk(mem);
	wal = NULL;
	const struct wal_options opt = {
	    .segment_size = 1 << 20, .server_id = 1};
	struct errtext et = {""};

	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), 0);
	mem->space_left = WAL_SEGMENT_SIZE_MIN;
	for (int i = 0; i < 260; i++)
		ck_assert_int_eq(put(1, RECORD_STATE, 0, ++term, 8), 0);
	ck_assert(wal_is_short(wal));
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_eq(group(1)->term, term);
}
END_TEST

START_TEST(test_large_batch_gets_a_larger_segment)
{
	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 1, 400 * 1024), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 3, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_eq(group(1)->last, 3);
	ck_assert_uint_eq(report.damaged, 0);
	ck_assert_uint_eq(report.torn_bytes, 0);
}
END_TEST

START_TEST(test_log_is_marked_at_most_once)
{
	struct wal_stat a, b;

	ck_assert_int_eq(wal_mark(wal), 0);
	wal_stat(wal, &a);
	ck_assert_uint_eq(a.batches, 0);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	/* Without a sync there is nothing to mark. */
	ck_assert_int_eq(wal_mark(wal), 0);
	wal_stat(wal, &a);
	ck_assert_uint_eq(a.batches, 1);
	ck_assert_int_eq(wal_sync(wal), 0);
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(wal_mark(wal), 0);
	wal_stat(wal, &b);
	ck_assert_uint_eq(b.batches, 2);
}
END_TEST

/* The space contains complete batches of an earlier use, in valid positions. */
START_TEST(test_batches_of_an_earlier_use_are_ignored)
{
	struct memdisk *other = mem_new();
	struct disk other_disk = mem_disk(other);
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1, .nonce = 9};
	struct errtext et = {""};
	struct wal *w;
	struct iovec iov = {buf, 0};

	ck_assert_int_eq(
	    wal_open(&other_disk, &opt, NULL, NULL, &w, &report, &et), 0);
	for (uint64_t i = 1; i <= 3; i++) {
		iov.iov_len =
		    model_record(buf, 1, RECORD_COMMAND, i, 7, 100, 3);
		ck_assert_int_eq(wal_write(w, &iov, 1), 0);
		ck_assert_int_eq(wal_sync(w), 0);
	}
	wal_close(w);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	/* Our log has one batch and a mark, followed by the old data. */
	memcpy(mem->file[0].data + 12288, other->file[0].data + 12288, 8192);
	mem_free(other);
	open_with(NULL, NULL);
	ck_assert_uint_eq(group(1)->last, 1);
	ck_assert(!group(1)->damaged);
	ck_assert_uint_eq(report.damaged, 0);
	ck_assert_uint_eq(report.torn_bytes, 8192);
}
END_TEST

static void
write_two_batches(void)
{
	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
}

/*
 * A complete batch in the place of another one: a misdirected write or an old
 * copy.
 */
START_TEST(test_misplaced_batch_is_detected)
{
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1};
	struct errtext et = {""};

	write_two_batches();
	memcpy(mem->file[0].data + 16384, mem->file[0].data + 4096, BLOCK);
	wal = NULL;
	/* The replaced batch may have contained a vote. */
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), -EBADMSG);
	ck_assert_ptr_nonnull(strstr(report.text, "offset 16384: damaged"));
}
END_TEST

START_TEST(test_batch_after_other_content_is_detected)
{
	struct memdisk *other = mem;
	struct iovec iov = {buf, 0};

	write_two_batches();
	mem = mem_new();
	disk = mem_disk(mem);
	open_with(NULL, NULL);
	iov.iov_len = model_record(buf, 1, RECORD_COMMAND, 1, 1, 100, 99);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	/* Same nonce and sequence, but different content. */
	memcpy(other->file[0].data + 4096, mem->file[0].data + 4096, BLOCK);
	mem_free(mem);
	mem = other;
	disk = mem_disk(mem);
	wal = NULL;
	ck_assert_int_eq(wal_check(&disk, NULL, NULL, &report, NULL), 0);
	ck_assert_uint_gt(report.damaged, 0);
}
END_TEST

static int
return_code(const struct record *r, void *ctx)
{
	(void)r;
	return *(int *)ctx;
}

START_TEST(test_callback_can_stop_the_open)
{
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1};
	struct errtext et = {""};
	int stop[] = {1, 2, -ECANCELED};

	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(wal_open(&disk, &opt, return_code, &stop[i],
				     &wal, &report, &et),
		    stop[i]);
	open_with(NULL, NULL);
}
END_TEST

START_TEST(test_read_only_open_changes_nothing)
{
	const struct wal_options opt = {.read_only = true};
	struct errtext et = {""};
	struct wal *w;

	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	mem->file[0].data[12288 + 600] = 1; /* a torn tail */
	mem->recording = true;
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &w, &report, &et), 0);
	ck_assert_uint_eq(report.torn_bytes, 1024);
	ck_assert_int_eq(wal_write(w, NULL, 0), -EROFS);
	wal_close(w);
	ck_assert_uint_eq(mem->ops, 0);
	mem->recording = false;
	open_with(NULL, NULL);
}
END_TEST

START_TEST(test_torn_tail_is_moved_to_quarantine)
{
	struct mem_name *n;

	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	mem->file[0].data[12288 + 600] = 0x5a;
	open_with(NULL, NULL);
	n = mem_find(mem, "quarantine/wal-0000000000000001-00003000-0.cut");
	ck_assert_ptr_nonnull(n);
	ck_assert_uint_eq(mem->file[n->file].size, 1024);
	ck_assert_uint_eq(mem->file[n->file].data[600], 0x5a);
	ck_assert_uint_eq(mem->file[0].data[12288 + 600], 0);
	wal_close(wal);
	open_with(NULL, NULL);
	ck_assert_uint_eq(report.torn_bytes, 0);
}
END_TEST

/*
 * A start truncates a torn tail, but its sync fails.  The next start reads
 * zeroes that are not on the disk.  It must write them again.  Otherwise a
 * crash in the middle of the next batch leaves a batch with an old end, which
 * counts as damage.
 */
START_TEST(test_unsynced_truncation_is_repeated)
{
	const uint64_t torn = 12288, block = 4096, sector = 512;
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1};
	struct memdisk *durable;
	struct mem_op *op;
	uint64_t seed = 0;

	ck_assert_int_eq(put(1, RECORD_COMMAND, 1, 1, 100), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	wal_close(wal);
	mem->file[0].data[torn + block - 100] = 0x5a;
	durable = mem_clone(mem);
	/* The copy in quarantine is synced, but the zeroes are not. */
	mem->fail_sync = -EIO;
	mem->fail_sync_after = 1;
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, NULL), -EIO);
	ck_assert_uint_eq(mem->file[0].data[torn + block - 100], 0);
	mem->recording = true;
	open_with(NULL, NULL);
	for (size_t i = 0; i < mem->ops; i++)
		mem_apply(durable, &mem->op[i], &seed, 256);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 1, 100), 0);
	op = &mem->op[mem->ops - 1];
	ck_assert_int_eq(op->kind, MEM_WRITE);
	ck_assert_uint_eq(op->offset, torn);
	op->len = block - sector;
	mem_apply(durable, op, &seed, 256);
	wal_close(wal);
	mem_free(mem);
	mem = durable;
	disk = mem_disk(mem);
	open_with(NULL, NULL);
	ck_assert_msg(report.damaged == 0, "%s", report.text);
}
END_TEST

/*
 * The file became shorter, and its last write was incomplete.  Each further
 * start must open it.
 */
START_TEST(test_short_file_with_a_torn_end_can_be_opened)
{
	struct mem_file *f;

	ck_assert_int_eq(put(1, RECORD_STATE, 0, 3, 8), 0);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 3, 0), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 2, 3, 3000), 0);
	ck_assert_int_eq(put(1, RECORD_COMMAND, 3, 3, 3000), 0);
	/* Simulate a crash, then truncate the file. */
	f = &mem->file[mem_find(mem, "wal/0000000000000001.wal")->file];
	memset(f->data + 4096 + 3 * 4096, 0, 512);
	f->size = 4096 + 4 * 4096;
	for (int i = 0; i < 3; i++) {
		struct memdisk *was = mem;

		/* Continue with a clone from before the close, because a clean
		 * close writes more. */
		mem = mem_clone(was);
		wal_close(wal);
		mem_free(was);
		disk = mem_disk(mem);
		open_with(NULL, NULL);
		ck_assert_uint_eq(group(1)->last, 2);
		ck_assert_uint_eq(group(1)->term, 3);
		ck_assert(!group(1)->damaged);
	}
}
END_TEST

/* Check the bytes of a log with one entry and a mark, see raftwal(5). */
START_TEST(test_format_matches_the_manual_page)
{
	static const uint8_t payload[] = "\xa3put\x92\xc4\x01k\xc4\x01v";
	struct record r = {.group = 1,
	    .kind = RECORD_COMMAND,
	    .index = 1,
	    .term = 1,
	    .stamp = 1700000000000,
	    .len = 11};
	struct iovec iov = {buf, record_size(11)};
	const uint8_t *p = mem->file[0].data;

	memcpy(buf + RECORD_HEADER_LEN, payload, 11);
	record_seal(buf, &r);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	ck_assert_int_eq(wal_mark(wal), 0);
	ck_assert_mem_eq(p, "raftwal1\1\0\0\0\0\0\0\0\1", 17);
	ck_assert_uint_eq(get_le64(p + 32), 0xf14c4df09bb9a32eu);
	ck_assert_uint_eq(get_le32(p + 508), crc32c(0, p, 508));
	ck_assert_mem_eq(p, p + 3584, 512);
	ck_assert_mem_eq(p + 4096, "RAWB\1\0\0\0\x2e\xa3\xb9\x9b", 12);
	ck_assert_uint_eq(get_le32(p + 4096 + 508), 0xafe1978fu);
	ck_assert_mem_eq(p + 4096, p + 8192 - 512, 512);
	ck_assert_uint_eq(get_le32(p + 4608), 0xa8471383u);
	ck_assert_uint_eq(get_le32(p + 8192 + 48), 0xafe1978fu);
	ck_assert_uint_eq(get_le32(p + 8192 + 508), 0xdeae6642u);
}
END_TEST

START_TEST(test_file_names_are_synced_before_the_first_write)
{
	bool dir_synced = false, root_synced = false;

	wal_close(wal);
	mem_free(mem);
	mem = mem_new();
	mem->recording = true;
	disk = mem_disk(mem);
	open_with(NULL, NULL);
	ck_assert_int_eq(put(1, RECORD_NOOP, 1, 1, 0), 0);
	for (size_t i = 0; i < mem->ops; i++) {
		const struct mem_op *op = &mem->op[i];

		if (op->kind == MEM_MKDIR)
			root_synced = false;
		if (op->kind == MEM_RENAME || op->kind == MEM_CREATE)
			dir_synced = false;
		if (op->kind == MEM_SYNC_DIR && strcmp(op->to, ".") == 0)
			root_synced = true;
		if (op->kind == MEM_SYNC_DIR && strcmp(op->to, "wal") == 0)
			dir_synced = true;
	}
	ck_assert(root_synced);
	ck_assert(dir_synced);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("wal");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_replay_returns_only_current_records);
	tcase_add_test(t, test_gap_is_refused);
	tcase_add_test(t, test_invalid_record_is_refused);
	tcase_add_test(t, test_read_returns_entries_as_written);
	tcase_add_test(t, test_read_of_damaged_bytes_returns_an_error);
	tcase_add_test(t, test_damage_before_the_start_of_the_log_is_ignored);
	tcase_add_test(t, test_lost_entry_without_an_index_is_ignored);
	tcase_add_test(t, test_repeated_start_record_creates_no_gap);
	tcase_add_loop_test(t, test_outdated_start_record_leaves_no_term, 0, 2);
	tcase_add_test(t, test_repaired_damage_is_not_reported_again);
	tcase_add_test(t, test_check_reads_the_log_once_despite_much_damage);
	tcase_add_test(
	    t, test_segments_are_needed_until_the_hard_state_follows);
	tcase_add_test(t, test_damage_record_survives_truncation);
	tcase_add_test(t, test_failed_sync_is_permanent);
	tcase_add_test(t, test_failed_sync_of_the_next_segment_is_permanent);
	tcase_add_test(t, test_deleted_next_segment_is_prepared_again);
	tcase_add_test(t, test_failed_write_is_permanent);
	tcase_add_test(t, test_full_disk_is_not_a_permanent_error);
	tcase_add_loop_test(
	    t, test_full_disk_during_cleanup_is_not_a_permanent_error, 0, 2);
	tcase_add_loop_test(t, test_write_checks_an_old_shortage_again, 0, 4);
	tcase_add_test(t, test_prepare_creates_the_next_segment_in_steps);
	tcase_add_test(t, test_reserved_space_is_only_for_votes);
	tcase_add_test(t, test_small_segment_is_created_if_space_is_short);
	tcase_add_test(t, test_large_batch_gets_a_larger_segment);
	tcase_add_test(t, test_log_is_marked_at_most_once);
	tcase_add_test(t, test_batches_of_an_earlier_use_are_ignored);
	tcase_add_test(t, test_misplaced_batch_is_detected);
	tcase_add_test(t, test_batch_after_other_content_is_detected);
	tcase_add_test(t, test_callback_can_stop_the_open);
	tcase_add_test(t, test_read_only_open_changes_nothing);
	tcase_add_test(t, test_torn_tail_is_moved_to_quarantine);
	tcase_add_test(t, test_unsynced_truncation_is_repeated);
	tcase_add_test(t, test_short_file_with_a_torn_end_can_be_opened);
	tcase_add_test(t, test_format_matches_the_manual_page);
	tcase_add_test(t, test_file_names_are_synced_before_the_first_write);
	suite_add_tcase(s, t);
	return run_suite(s);
}
