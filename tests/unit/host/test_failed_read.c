/*
 * test_failed_read.c - damage that a backup finds is reported and repaired.
 */
#include <check.h>
#include <errno.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftd/host/records/reads/failed_read.h"
#include "raftd/host/snapshots/state.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static unsigned checks, errors;

static void
count_checks(void *ctx, uint64_t from, uint64_t to)
{
	(void)ctx, (void)from, (void)to;
	checks++;
}

static void
count_errors(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	errors +=
	    level == HOST_ERROR && strstr(fields, "event=log_read") != NULL;
}

static void
setup(void)
{
	checks = errors = 0;
	start_server(true);
	server.host->env.check_entries = count_checks;
	server.host->env.log = count_errors;
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

static void
fail_read(uint64_t index, bool is_archived, int error, bool is_backup)
{
	const struct job j = {.from = index,
	    .to = index,
	    .error = error,
	    .stream_log = is_archived ? server.host->records.stream_log : NULL};

	failed_read_report(server.host, &j, is_backup);
}

START_TEST(test_backup_of_a_damaged_entry_starts_the_repair)
{
	struct mp_buf b = {0};
	struct frame f;

	must(&anyone, "append", "[`t`,[`needle`]]");
	for (unsigned i = 0; i < mem->files; i++) {
		uint8_t *at = mem->file[i].size == 0
				  ? NULL
				  : memmem(mem->file[i].data, mem->file[i].size,
					"needle", 6);

		if (at != NULL)
			memset(at, 'x', 6);
	}
	frame_put_request(&b, 7, "backup.read");
	mp_put_array(&b, 2);
	mp_put_u64(&b, server.host->commit);
	mp_put_u64(&b, server.host->commit);
	ck_assert(!send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	ck_assert_uint_eq(errors, 1);
	ck_assert_uint_ne(server.host->records.damage.segment, 0);
}
END_TEST

START_TEST(test_only_a_backup_restarts_the_repair_of_the_archive)
{
	fail_read(1, true, -EBADMSG, false);
	ck_assert(server.host->records.damage.archive_damaged);
	fail_read(1, true, -EBADMSG, false);
	ck_assert_uint_eq(checks, 1);
	fail_read(2, true, -ENOENT, true);
	ck_assert_uint_eq(checks, 2);
	ck_assert_uint_eq(errors, 2);
}
END_TEST

START_TEST(test_entries_that_were_moved_or_deleted_are_no_damage)
{
	fail_read(1, false, -ENOENT, true);
	server.host->st.first = 2;
	fail_read(1, true, -ENOENT, true);
	ck_assert_uint_eq(checks + errors, 0);
}
END_TEST

static void
count_snapshot_checks(void *ctx)
{
	(void)ctx;
	checks++;
}

START_TEST(test_backup_of_a_snapshot_starts_its_check)
{
	char hash[2 * SNAP_ID_LEN + 1], params[64];

	server.host->env.check_snapshots = count_snapshot_checks;
	must(&anyone, "snapshot", "[]");
	(void)hex_encode(
	    server.host->records.held[0].sum.id, SNAP_ID_LEN, hash);
	(void)snprintf(params, sizeof(params), "[`%s`,0]", hash);
	must(&anyone, "snapshot.read", params);
	ck_assert_uint_eq(checks, 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("failed_read");
	TCase *tc = tcase_create("failed_read");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_backup_of_a_damaged_entry_starts_the_repair);
	tcase_add_test(
	    tc, test_only_a_backup_restarts_the_repair_of_the_archive);
	tcase_add_test(
	    tc, test_entries_that_were_moved_or_deleted_are_no_damage);
	tcase_add_test(tc, test_backup_of_a_snapshot_starts_its_check);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
