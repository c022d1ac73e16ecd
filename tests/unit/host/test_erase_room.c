/*
 * test_erase_room.c - when a cleaning must wait: for room on the disk, for
 * other groups, for its copies, and for a repair.
 */
#define MEM_FILES_MAX 2048

#include "raftd/host/disk/erase_report.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/snapshots/state.h"
#include "tests/common/suite.h"
#include "tests/unit/host/cleanhelp.h"

#define MB (UINT64_C(1) << 20)
#define DISK_SIZE (32 * MB)
#define MARGIN (MB * 7 / 4) /* six segments and 1/32 of the disk */

static void
set_free(uint64_t bytes)
{
	host_set_space(server.host, bytes, 4 * MB);
	host_set_disk(
	    server.host, (struct host_disk){.size = DISK_SIZE, .free = bytes});
}

static void
start_with_deletion(unsigned kilobytes, uint64_t free_bytes)
{
	start_streams();
	append_kept(kilobytes);
	delete_secret_topic();
	set_free(free_bytes);
}

START_TEST(test_copies_leave_the_margin_of_moves)
{
	uint64_t id = 0;

	start_with_deletion(300, MARGIN + 100 * 1024);
	pass_hours(7 * 24);
	ck_assert(!retain_lacks_room(server.host, &id));
	pass_hours(7 * 24);
	ck_assert_uint_eq(copied, 0);
	ck_assert(retain_lacks_room(server.host, &id));
	ck_assert_uint_eq(id, 1);
	set_free(MARGIN + MB);
	pass_hours(2);
	ck_assert(!log_has_secret());
	ck_assert(!retain_lacks_room(server.host, &id));
}
END_TEST

/*
 * The first step could take a stream group's reserve: with its own segment and
 * snapshot, and with the segments of other groups of any kind.
 */
START_TEST(test_no_cleaning_begins_below_the_margin)
{
	const unsigned groups = _i == 0 ? 1 : 5;
	uint64_t need;

	start_with_deletion(300, 0);
	server.host->group.notice.stream_groups = 1;
	server.host->group.notice.groups = groups;
	need = MARGIN + (groups - 1) * server.host->opt.wal_segment_size +
	       server.host->ops->used(server.host->fsm);
	set_free(need - 1);
	pass_hours(3 * 24);
	ck_assert_uint_eq(server.host->records.erase.plan.begun_ms, 0);
	ck_assert_str_eq(erase_report(server.host).waits, "room");
	set_free(need);
	pass_hours(2);
	ck_assert_uint_ne(server.host->records.erase.plan.begun_ms, 0);
}
END_TEST

/* Other groups may have filled the disk since a quiet group has measured it. */
START_TEST(test_no_cleaning_begins_after_an_old_measurement)
{
	start_with_deletion(300, 4 * MARGIN);
	server.host->group.notice.stream_groups = 1;
	host_set_unmeasured(server.host, true);
	pass_hours(2);
	ck_assert_uint_eq(host_measure_ns(server.host), UINT64_MAX);
	pass_hours(3 * 24);
	ck_assert_uint_eq(server.host->records.erase.plan.begun_ms, 0);
	ck_assert_uint_eq(host_measure_ns(server.host), ERASE_ROOM_NS);
	host_set_unmeasured(server.host, false);
	pass_hours(2);
	ck_assert_uint_ne(server.host->records.erase.plan.begun_ms, 0);
	ck_assert_uint_eq(host_measure_ns(server.host), UINT64_MAX);
}
END_TEST

/* After a start, the first measurement of a large archive takes a while. */
START_TEST(test_both_steps_wait_for_the_first_measurement)
{
	start_streams();
	append_kept(300);
	delete_secret_topic();
	pass_hours(_i == 0 ? 0 : 25);
	host_set_unmeasured(server.host, true);
	pass_hours(RECORD_HOURS);
	ck_assert_int_eq(server.host->records.erase.plan.begun_ms != 0, _i);
	ck_assert_uint_eq(copied, 0);
	host_set_unmeasured(server.host, false);
	pass_hours(RECORD_HOURS);
	ck_assert(!log_has_secret());
}
END_TEST

static uint64_t
count_file_bytes(void)
{
	uint64_t bytes = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		if (mem->name[i].used && !mem->name[i].is_dir)
			bytes += mem->file[mem->name[i].file].size;
	return bytes;
}

START_TEST(test_room_up_to_the_next_snapshot_suffices)
{
	uint64_t size;

	start_with_deletion(6000, MARGIN + 2 * MB);
	size = count_file_bytes() + MARGIN + 2 * MB;
	pass_hours(7 * 24);
	for (int i = 0; i < 5 * 24 * 6 && log_has_secret(); i++) {
		ck_assert_uint_gt(size, count_file_bytes() + MARGIN);
		set_free(size - count_file_bytes());
		pass_ms(10 * MINUTE_MS, 10 * MINUTE_MS);
		if (copied == 0)
			pass_hours(1);
	}
	ck_assert(!log_has_secret());
}
END_TEST

/* An hour is a multiple of three turns, so the turn stays the same. */
START_TEST(test_groups_take_turns_only_on_a_tight_disk)
{
	const bool is_tight = _i == 0;
	struct group_notice *n;

	start_with_deletion(300, is_tight ? 20 * MB : 100 * MB);
	n = &server.host->group.notice;
	n->stream_groups = 3;
	n->position = (unsigned)(server.host->now.wall_ms / 5000 + 1) % 3;
	while (copied == 0 && !retain_awaits_turn(server.host)) {
		pass_ms(HOUR_MS, HOUR_MS);
		n->position =
		    (unsigned)(server.host->now.wall_ms / 5000 + 1) % 3;
		ck_assert_uint_lt(server.now_ns, 20 * DAY_MS * MS_NS);
	}
	ck_assert_int_eq(copied == 0, is_tight);
	pass_ms(MINUTE_MS, 1000);
	ck_assert(!log_has_secret());
}
END_TEST

/* After the cut, a start could no longer fall back to an older snapshot. */
START_TEST(test_cut_waits_for_the_copies)
{
	start_with_deletion(300, MARGIN);
	pass_hours(RECORD_HOURS);
	ck_assert_uint_ne(server.host->records.erase.base, 0);
	ck_assert_uint_eq(server.host->records.log_from, 0);
	ck_assert_uint_eq(server.host->records.count, 1);
}
END_TEST

START_TEST(test_cleaning_waits_for_a_repair)
{
	set_options(false);
	start_quiet();
	must(&anyone, "put", "[`k`,`" SECRET "`]");
	must(&anyone, "delete", "[`k`]");
	pass_hours(25);
	server.host->snap->repair_jobs++;
	pass_hours(3 * 24);
	ck_assert(log_has_secret());
	ck_assert_uint_eq(server.host->st.first, 1);
	ck_assert_int_eq(server.host->records.erase.step, ERASE_WAIT);
	server.host->snap->repair_jobs--;
	pass_hours(2);
	ck_assert(!log_has_secret());
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("erase_room");
	TCase *t = tcase_create("erase_room");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_add_test(t, test_copies_leave_the_margin_of_moves);
	tcase_add_loop_test(t, test_no_cleaning_begins_below_the_margin, 0, 2);
	tcase_add_test(t, test_no_cleaning_begins_after_an_old_measurement);
	tcase_add_loop_test(
	    t, test_both_steps_wait_for_the_first_measurement, 0, 2);
	tcase_add_test(t, test_room_up_to_the_next_snapshot_suffices);
	tcase_add_loop_test(
	    t, test_groups_take_turns_only_on_a_tight_disk, 0, 2);
	tcase_add_test(t, test_cut_waits_for_the_copies);
	tcase_add_test(t, test_cleaning_waits_for_a_repair);
	suite_add_tcase(s, t);
	return run_suite(s);
}
