/*
 * test_stream_replica.c - raftwal finds the old entries that the directory of a
 * stream group lacks, and gets them from a peer.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "raftd/fsm/stream/stream.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/directory/identity.h"
#include "raftwal/log/scan.h"
#include "raftwal/repair/undo_append.h"
#include "raftwal/snapshot/archive.h"
#include "raftwal/snapshot/snapshot.h"
#include "raftwal/tool/replica/repair_archive.h"
#include "raftwal/tool/replica/stream_replica.h"
#include "raftwal/tool/waltool.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define GROUP 2
#define TERM 1
#define EACH 10	   /* entries in one segment */
#define OLD_END 20 /* last entry of the topic "old"; a snapshot ends here */
#define CUT 250	   /* wal/ begins after the snapshot of this entry */
#define DELETE 255 /* this entry deletes the topic "old" */

static struct memdisk *mem;
static struct disk disk;
static struct stream_replica replica;
static uint64_t peer_lacks;    /* an entry, or 0 */
static int peer_error;	       /* for that entry */
static unsigned peer_fails_at; /* number of a request, or 0 */
static size_t padding;	       /* bytes that are added to each value */
static uint8_t buf[64 * 1024];

static size_t
put_entry(uint8_t *p, uint64_t index)
{
	struct record r = {.group = GROUP,
	    .kind = RECORD_COMMAND,
	    .index = index,
	    .term = TERM,
	    .stamp = 1000 + index};
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_str(&b, index == DELETE ? "stream.delete" : "append");
	mp_put_array(&b, index == DELETE ? 2 : 3);
	mp_put_str(&b, index <= OLD_END || index == DELETE ? "old" : "new");
	if (index != DELETE) {
		char value[1024] = "value";

		memset(value + 5, 'x', padding);
		mp_put_array(&b, 1);
		mp_put_str(&b, value);
	}
	mp_put_map(&b, 0);
	r.len = (uint32_t)b.len;
	memcpy(p + RECORD_HEADER_LEN, b.data, b.len);
	mp_buf_release(&b);
	record_seal(p, &r);
	return record_size(r.len);
}

static void
write_batch(struct wal *wal, size_t len)
{
	const struct iovec iov = {buf, len};

	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
}

static void
write_number(struct wal *wal, enum record_kind kind, uint64_t number)
{
	struct record r = {
	    .group = GROUP, .kind = kind, .term = TERM, .len = 8};

	put_le64(buf + RECORD_HEADER_LEN, number);
	record_seal(buf, &r);
	write_batch(wal, record_size(r.len));
}

static int
save_state_cb(void *fsm, struct snap_writer *w)
{
	return stream_ops.save(fsm, snap_write, w);
}

/* Write and apply an entry, and take the snapshot that ends with it. */
static void
add_entry(struct wal *wal, struct fsm *fsm, uint64_t index)
{
	const struct snap_meta m = {
	    .group = GROUP, .index = index, .term = TERM, .config = buf};
	struct fsm_command c = {.index = index, .term = TERM};
	const size_t len = put_entry(buf, index);
	struct wire_error why;
	struct snap_sum sum;
	struct record r;

	ck_assert_uint_eq(record_read(buf, len, &r), len);
	c.stamp = r.stamp;
	ck_assert_int_eq(fsm_run(&stream_ops, fsm, &c,
			     mp_span(r.payload, r.len), NULL, &why),
	    WIRE_OK);
	write_batch(wal, len);
	if (index == OLD_END || index == CUT)
		ck_assert_int_eq(
		    snap_save(&disk, &m, 0, save_state_cb, fsm, &sum), 0);
}

static bool stays_in_wal;     /* no segment is archived */
static const char *lost_path; /* deleted before it is archived, or NULL */

/* Create a replica with the entries up to `last`. */
static void
create(uint64_t base, uint64_t last)
{
	const struct identity id = {.id = 1,
	    .boot = 1,
	    .format = IDENTITY_FORMAT_STREAMS,
	    .streams = true,
	    .kept = base,
	    .kept_term = base > 0 ? TERM : 0};
	struct archive archive;
	const struct wal_keeper keeper = {.ctx = &archive,
	    .take = archive_take,
	    .yield = archive_yield,
	    .keeps_all = true};
	const struct wal_options opt = {.segment_size = WAL_SEGMENT_SIZE_MIN,
	    .server_id = 1,
	    .keeper = &keeper};
	struct fsm *fsm = stream_ops.new(GROUP);
	struct wal *wal;

	mem = mem_new();
	disk = mem_disk(mem);
	peer_lacks = 0;
	peer_error = -ENOENT;
	ck_assert_int_eq(identity_write(&disk, &id, NULL), 0);
	ck_assert_int_eq(archive_open(&archive, &disk, GROUP, UINT64_MAX), 0);
	archive.keeps_all = true;
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, NULL, NULL), 0);
	write_number(wal, RECORD_STATE, 1);
	for (uint64_t i = 1; i <= last; i++) {
		add_entry(wal, fsm, i);
		if (i % EACH == 0)
			ck_assert_int_eq(wal_roll(wal), 0);
	}
	if (!stays_in_wal)
		write_number(wal, RECORD_START, CUT);
	write_number(wal, RECORD_STATE, 1);
	if (lost_path != NULL)
		ck_assert_int_eq(disk.ops->unlink(disk.ctx, lost_path), 0);
	for (uint64_t dropped = 1; dropped > 0;)
		ck_assert_int_eq(wal_compact(wal, &dropped), 0);
	wal_close(wal);
	stream_ops.free(fsm);
}

static void
teardown(void)
{
	lost_path = NULL;
	stays_in_wal = false;
	padding = 0;
	stream_replica_release(&replica);
	mem_free(mem);
}

static void
delete_segments(unsigned first, unsigned last)
{
	char path[64];

	for (unsigned n = first; n <= last; n++) {
		(void)snprintf(path, sizeof(path), "archive/wal/%016x.wal", n);
		ck_assert_int_eq(disk.ops->unlink(disk.ctx, path), 0);
	}
}

/* Inspect the replica, and list its gaps.  "?" marks those without records. */
static const char *
gaps(void)
{
	static char text[128];
	struct errtext et = {""};
	size_t len = 0;

	stream_replica_release(&replica);
	ck_assert_msg(
	    stream_replica_inspect(&disk, &replica, &et) == 0, "%s", et.text);
	text[0] = '\0';
	for (size_t i = 0; i < replica.gaps.count; i++) {
		const struct entry_range gap = replica.gaps.range[i];

		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%u-%u%s ", (unsigned)gap.from, (unsigned)gap.to,
		    stream_replica_needs(&replica, gap) ? "" : "?");
	}
	return text;
}

START_TEST(test_intact_replica_is_complete)
{
	create(0, DELETE - 1);
	ck_assert_str_eq(gaps(), "");
	ck_assert(stream_replica_is_complete(&replica));
}
END_TEST

START_TEST(test_lost_segment_does_not_stop_the_archiving)
{
	lost_path = "wal/0000000000000002.wal";
	create(0, DELETE - 1);
	ck_assert_str_eq(gaps(), "11-20 ");
}
END_TEST

START_TEST(test_loss_of_all_entries_is_found)
{
	struct wal_problem problem;
	uint64_t number;

	create(0, CUT);
	delete_segments(1, CUT / EACH);
	ck_assert_int_eq(stream_replica_read(&disk, &replica, NULL), 0);
	ck_assert_int_eq(
	    rebuild_find(&disk, &replica.log, 0, UINT64_MAX, &number, &problem),
	    1);
	ck_assert_uint_eq(number, CUT / EACH);
}
END_TEST

START_TEST(test_records_before_the_base_are_missing)
{
	create(OLD_END, DELETE - 1);
	ck_assert_str_eq(gaps(), "1-20 ");
	ck_assert(!stream_replica_is_complete(&replica));
}
END_TEST

START_TEST(test_entries_after_the_snapshot_free_old_records)
{
	create(OLD_END, DELETE);
	delete_segments(1, 2);
	ck_assert_str_eq(gaps(), "");
	ck_assert(stream_replica_is_complete(&replica));
}
END_TEST

START_TEST(test_missing_base_snapshot_is_found)
{
	create(OLD_END, DELETE);
	ck_assert_int_eq(disk.ops->unlink(disk.ctx, "snap/2-1-20.snap"), 0);
	ck_assert_str_eq(gaps(), "");
	ck_assert(!stream_replica_is_complete(&replica));
}
END_TEST

START_TEST(test_state_is_unknown_without_the_newest_snapshot)
{
	create(0, DELETE);
	ck_assert_int_eq(disk.ops->unlink(disk.ctx, "snap/2-1-250.snap"), 0);
	ck_assert_str_eq(gaps(), "");
	ck_assert(!replica.has_state);
	ck_assert(!stream_replica_is_complete(&replica));
}
END_TEST

START_TEST(test_missing_segments_are_gaps)
{
	create(0, DELETE);
	delete_segments(1, 3);
	delete_segments(7, 7);
	delete_segments(25, 25);
	ck_assert_str_eq(gaps(), "1-20? 21-30 61-70 241-250 ");
}
END_TEST

/* ---- a running server -------------------------------------------------- */

static bool has_moved;

/* Fail once for a segment, as if the server had just archived it. */
static int
open_moved(void *ctx, const char *path, int flags, struct disk_file **file)
{
	if (has_moved || strncmp(path, "wal/", 4) != 0)
		return disk.ops->open(ctx, path, flags, file);
	has_moved = true;
	return -ENOENT;
}

START_TEST(test_stat_reads_again_if_a_segment_has_moved)
{
	char dir[] = "/tmp/rkstat.XXXXXX";
	struct tool t = {.dir = ".", .is_stream = true};
	const struct tool_command *c = tool_commands;
	struct disk_ops ops;
	int lock, status;

	create(0, DELETE);
	ops = *disk.ops;
	ops.open = open_moved;
	t.disk = t.files = disk;
	t.files.ops = &ops;
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	lock = open("LOCK", O_RDWR | O_CREAT, 0600);
	ck_assert_int_eq(flock(lock, LOCK_EX), 0);
	ck_assert_ptr_nonnull(freopen("/dev/null", "w", stdout));
	while (strcmp(c->name, "stat") != 0)
		c++;
	status = c->run(&t);
	(void)close(lock);
	(void)unlink("LOCK");
	(void)rmdir(dir);
	ck_assert(has_moved);
	ck_assert_int_eq(status, 0);
}
END_TEST

/* ---- repair ------------------------------------------------------------ */

static int
fetch_cb(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	(void)ctx, (void)group, (void)to;
	if (peer_fails_at > 0 && --peer_fails_at == 0)
		return errtext(et, -EHOSTUNREACH, "the peer is down");
	if (from == peer_lacks || from > CUT)
		return errtext(et, peer_error, "entry not found");
	*e = (struct repair_entries){.records = buf,
	    .len = put_entry(buf, from),
	    .from = from,
	    .to = from,
	    .prev_term = TERM,
	    .commit = from};
	return 0;
}

static int
try_repair(bool write, struct repair_result *result, struct errtext *et)
{
	const struct repair_options opt = {
	    .wal = {.server_id = 1, .segment_size = WAL_SEGMENT_SIZE_MIN},
	    .write = write,
	    .fetch = fetch_cb};

	return repair_with_archive(&disk, &opt, result, et);
}

static struct repair_result
repair(bool write)
{
	struct repair_result result;
	struct errtext et = {""};

	ck_assert_msg(try_repair(write, &result, &et) == 0, "%s", et.text);
	return result;
}

static uint64_t
count_damage(void)
{
	struct archive_view view = {.under = disk, .last = UINT64_MAX};
	struct disk all = archive_view_disk(&view);
	struct wal_report report;

	ck_assert_int_eq(wal_check(&all, NULL, NULL, &report, NULL), 0);
	return report.damaged;
}

static const unsigned lost[][2] = {{1, 1}, {7, 7}, {25, 25}, {2, 24}, {1, 25}};

START_TEST(test_repair_rebuilds_missing_segments)
{
	create(0, DELETE);
	delete_segments(lost[_i][0], lost[_i][1]);
	ck_assert_uint_eq(repair(false).steps, 1);
	ck_assert_str_ne(gaps(), "");
	ck_assert(repair(true).whole);
	ck_assert_str_eq(gaps(), "");
	ck_assert_uint_eq(count_damage(), 0);
	ck_assert_uint_eq(repair(false).steps, 0);
}
END_TEST

START_TEST(test_repair_continues_after_an_entry_that_the_peer_lacks)
{
	struct repair_result result;

	create(0, DELETE);
	delete_segments(4, 4);
	delete_segments(7, 7);
	peer_lacks = 35;
	result = repair(_i == 1);
	ck_assert(!result.whole);
	ck_assert_uint_eq(result.steps, 1);
	ck_assert_uint_eq(result.left, 1);
	ck_assert_str_eq(gaps(), _i == 1 ? "31-40 " : "31-40 61-70 ");
}
END_TEST

/* Count the entries that a server finds, each with a new search. */
static unsigned
count_readable(void)
{
	struct stream_log *log;
	unsigned count = 0;
	uint64_t last;
	size_t len;

	ck_assert_int_eq(stream_log_open(&disk, GROUP, &log), 0);
	for (uint64_t i = CUT; i > 0; i--)
		count += stream_log_read(log, i, i, TERM, buf, sizeof(buf),
			     &len, &last) == 0;
	stream_log_close(log);
	return count;
}

/* Lose the entries 31 to 60 and 101 to 110 in wal/, before the snapshot. */
static void
lose_live_segments(void)
{
	static const unsigned numbers[] = {4, 5, 6, 11};
	char path[SEGMENT_PATH_LEN];

	stays_in_wal = true;
	create(0, CUT);
	for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		segment_path(numbers[i], path);
		ck_assert_int_eq(disk.ops->unlink(disk.ctx, path), 0);
	}
	ck_assert_uint_eq(count_readable(), CUT - 40);
}

/* The peer lacks an entry of the first or the second gap, or goes down. */
START_TEST(test_partial_repair_hides_no_entry)
{
	struct repair_result result;
	struct errtext et = {""};

	lose_live_segments();
	peer_lacks = _i == 0 ? 55 : 105;
	ck_assert_uint_eq(repair(false).steps, 0);
	peer_error = _i == 2 ? -EHOSTUNREACH : -ENOENT;
	ck_assert_int_eq(
	    try_repair(true, &result, &et), _i == 2 ? -EHOSTUNREACH : 0);
	ck_assert_uint_eq(count_readable(), CUT - 40);
	ck_assert_ptr_null(strstr(et.text, "cannot read"));
	ck_assert_uint_eq(result.steps, 0);
	ck_assert(!result.awaits_leader);
}
END_TEST

START_TEST(test_repair_joins_own_entries_and_those_of_the_peer)
{
	lose_live_segments();
	peer_lacks = 70;
	ck_assert_uint_eq(repair(false).steps, 1);
	ck_assert(repair(true).awaits_leader);
	ck_assert_uint_eq(count_readable(), CUT);
}
END_TEST

START_TEST(test_second_run_completes_an_interrupted_repair)
{
	const struct repair_options partial = {
	    .wal = {.server_id = 1}, .write = true, .fetch = fetch_cb};
	struct repair_result result;

	lose_live_segments();
	peer_lacks = 55;
	ck_assert_int_eq(repair_run(&disk, &partial, &result, NULL), 0);
	/* The 24 appended entries hide the last segment. */
	ck_assert_uint_eq(count_readable(), CUT - 40 + 24 - EACH);
	peer_lacks = 70;
	ck_assert(repair(true).awaits_leader);
	ck_assert_uint_eq(count_readable(), CUT);
}
END_TEST

/* Return the last entry of the log, after what a start does to it. */
static uint64_t
start_log(void)
{
	const struct wal_options opt = {.server_id = 1};
	struct wal *wal;
	uint64_t last;

	ck_assert_int_eq(undo_append(&disk, NULL), 0);
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, NULL, NULL), 0);
	last = wal_find_group(wal, GROUP)->last;
	wal_close(wal);
	return last;
}

START_TEST(test_failed_append_is_undone)
{
	struct repair_result result;
	struct errtext et = {""};

	padding = 1000;
	lose_live_segments();
	if (_i == 0)
		peer_fails_at = 40 + 35;
	else
		mem->space_left = 3 * WAL_SEGMENT_SIZE_MIN;
	ck_assert_int_eq(try_repair(true, &result, &et), -EIO);
	ck_assert_ptr_nonnull(strstr(et.text, _i == 0 ? "is down" : "space"));
	ck_assert_uint_eq(result.steps, 1);
	ck_assert_uint_eq(count_readable(), CUT - 40);
	mem->space_left = UINT64_MAX;
	ck_assert_uint_eq(start_log(), 30);
	ck_assert(repair(true).awaits_leader);
	ck_assert_uint_eq(start_log(), CUT);
	ck_assert_uint_eq(count_readable(), CUT);
}
END_TEST

/* After each change of the repair, crash and start. */
START_TEST(test_crash_in_append_hides_no_entry)
{
	struct memdisk *source;
	struct mem_world w;
	unsigned undone = 0;

	padding = 1000;
	lose_live_segments();
	source = mem;
	mem_world_init(&w, source);
	mem_free(w.durable);
	w.durable = mem_clone(source);
	source->recording = true;
	ck_assert(repair(true).awaits_leader);
	w.durable->files = source->files;
	w.pending =
	    mem_must(reallocarray(w.pending, source->ops, sizeof(size_t)));
	while (w.at < source->ops) {
		mem_world_step(&w);
		mem = mem_world_crash(&w, w.at, _i == 0 ? 256 : 128);
		disk = mem_disk(mem);
		undone += !disk_is_missing(&disk, UNDO_APPEND_PATH);
		if (start_log() == 30)
			ck_assert_uint_eq(count_readable(), CUT - 40);
		else
			ck_assert_uint_eq(count_readable(), CUT);
		mem_free(mem);
	}
	ck_assert_uint_gt(undone, 0);
	mem_world_release(&w);
	mem = source;
}
END_TEST

/* A release that ignores the file has started, and has used the segment. */
START_TEST(test_undo_spares_a_log_that_was_used_since)
{
	const struct wal_options opt = {.server_id = 1};
	struct identity id;
	struct wal *wal;

	create(0, CUT);
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, NULL, NULL), 0);
	ck_assert_int_eq(undo_append_prepare(&disk, wal), 0);
	ck_assert_int_eq(
	    wal_write(wal, &(struct iovec){buf, put_entry(buf, CUT + 1)}, 1),
	    0);
	wal_close(wal);
	ck_assert_int_eq(identity_read(&disk, &id, NULL), 0);
	id.boot += _i;
	ck_assert_int_eq(identity_write(&disk, &id, NULL), 0);
	ck_assert_uint_eq(start_log(), CUT + _i);
	ck_assert(disk_is_missing(&disk, UNDO_APPEND_PATH));
}
END_TEST

START_TEST(test_repair_appends_a_part_of_a_lost_end)
{
	stays_in_wal = true;
	create(0, CUT);
	ck_assert_int_eq(
	    disk.ops->unlink(disk.ctx, "wal/0000000000000019.wal"), 0);
	peer_lacks = CUT - 4;
	ck_assert(!repair(true).awaits_leader);
	ck_assert_uint_eq(count_readable(), CUT - 5);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_replica");
	TCase *tc = tcase_create("directory");

	tcase_add_checked_fixture(tc, NULL, teardown);
	tcase_add_test(tc, test_intact_replica_is_complete);
	tcase_add_test(tc, test_lost_segment_does_not_stop_the_archiving);
	tcase_add_test(tc, test_loss_of_all_entries_is_found);
	tcase_add_test(tc, test_records_before_the_base_are_missing);
	tcase_add_test(tc, test_entries_after_the_snapshot_free_old_records);
	tcase_add_test(tc, test_missing_base_snapshot_is_found);
	tcase_add_test(tc, test_state_is_unknown_without_the_newest_snapshot);
	tcase_add_test(tc, test_missing_segments_are_gaps);
	tcase_add_test(tc, test_stat_reads_again_if_a_segment_has_moved);
	tcase_add_loop_test(tc, test_repair_rebuilds_missing_segments, 0,
	    sizeof(lost) / sizeof(lost[0]));
	tcase_add_loop_test(
	    tc, test_repair_continues_after_an_entry_that_the_peer_lacks, 0, 2);
	tcase_add_loop_test(tc, test_partial_repair_hides_no_entry, 0, 3);
	tcase_add_test(tc, test_repair_joins_own_entries_and_those_of_the_peer);
	tcase_add_test(tc, test_second_run_completes_an_interrupted_repair);
	tcase_add_test(tc, test_repair_appends_a_part_of_a_lost_end);
	tcase_add_loop_test(tc, test_failed_append_is_undone, 0, 2);
	tcase_add_loop_test(tc, test_crash_in_append_hides_no_entry, 0, 2);
	tcase_add_loop_test(
	    tc, test_undo_spares_a_log_that_was_used_since, 0, 2);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
