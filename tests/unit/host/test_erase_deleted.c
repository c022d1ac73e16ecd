/*
 * test_erase_deleted.c - when deleted data leaves the files and the memory of a
 * quiet server, and that nothing else does.
 */
#define MEM_FILES_MAX 4096

#include "raftd/host/disk/erase_report.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/snapshots/state.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"
#include "tests/unit/host/quiethelp.h"

#define SECRET "a-personal-secret"
/* The delays that raftkit-guarantees(7) states, in hours. */
#define KEY_HOURS (2 * 24 + 1)
#define RECORD_HOURS (14 * 24 + 1)

static uint64_t copied, warnings;

static void
count_events(void *ctx, enum host_log_level severity, const char *fields)
{
	(void)ctx;
	warnings += severity <= HOST_WARN;
	if (strncmp(fields, "event=erased ", 13) == 0)
		ck_assert_ptr_nonnull(strstr(fields, " what=deleted_data"));
	if (strncmp(fields, "event=copy ", 11) == 0)
		copied += strtoull(strstr(fields, "bytes=") + 6, NULL, 10);
}

static void
start_group(bool streams)
{
	set_options(streams);
	start_quiet();
	copied = warnings = 0;
}

static int
search_snapshot(void *found, struct snap_reader *r)
{
	static uint8_t buf[1 << 20];
	size_t len = 0;
	int64_t n;

	while ((n = snap_read_some(r, buf + len, sizeof(buf) - len)) > 0)
		len += (size_t)n;
	*(bool *)found |= memmem(buf, len, SECRET, strlen(SECRET)) != NULL;
	return (int)n;
}

/* Return true if a file whose path begins with `prefix` has the secret. */
static bool
has_secret(const char *prefix)
{
	bool found = false;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		const struct mem_name *n = &mem->name[i];
		const struct mem_file *f = &mem->file[n->file];

		if (!n->used || n->is_dir || f->size == 0 ||
		    strncmp(n->path, prefix, strlen(prefix)) != 0)
			continue;
		found |=
		    memmem(f->data, f->size, SECRET, strlen(SECRET)) != NULL;
		if (strstr(n->path, "snap/") != NULL)
			ck_assert_int_eq(
			    snap_load(&server.disk, n->path, search_snapshot,
				&found, NULL, NULL, NULL),
			    0);
	}
	return found;
}

/* Let time pass, with a crash after each `hours_up`. */
static void
pass_with_crashes(uint64_t hours, uint64_t hours_up)
{
	for (; hours > hours_up; hours -= hours_up) {
		pass_hours(hours_up);
		crash_and_start();
	}
	pass_hours(hours);
}

/* The tests run without crashes, with daily ones, and with frequent ones. */
static const uint64_t hours_up[] = {UINT64_MAX, 24, 5};

static void
check_no_writes(uint64_t hours)
{
	const size_t before = mem->ops;

	mem->recording = true;
	pass_ms(hours * HOUR_MS, HOUR_MS);
	mem->recording = false;
	ck_assert_uint_eq(mem->ops, before);
}

/* ---- keys ---------------------------------------------------------------- */

static void
put_and_delete(void)
{
	must(&anyone, "put", "[`kept`,`value`]");
	must(&anyone, "put", "[`k`,`" SECRET "`]");
	must(&anyone, "snapshot", "[]");
	must(&anyone, "delete", "[`k`]");
	ck_assert(has_secret("snap/"));
}

static void
check_kept_key(void)
{
	crash_and_start();
	must(&anyone, "get", "[`kept`]");
	ck_assert(last_reply_has("value"));
}

START_TEST(test_deleted_key_leaves_the_files_in_two_days)
{
	start_group(false);
	put_and_delete();
	pass_with_crashes(KEY_HOURS, hours_up[_i]);
	ck_assert(!has_secret(""));
	ck_assert_uint_eq(warnings, 0);
	check_kept_key();
	check_no_writes(20 * 24);
}
END_TEST

START_TEST(test_replaced_value_leaves_a_busy_log)
{
	start_group(false);
	must(&anyone, "put", "[`other`,`0`]");
	must(&anyone, "put", "[`k`,`" SECRET "`]");
	must(&anyone, "put", "[`other`,`1`]");
	pass_hours(25); /* the next change comes just after a snapshot */
	must(&anyone, "put", "[`k`,`new`]");
	for (int hour = 0; hour < KEY_HOURS; hour++) {
		must(&anyone, "incr", "[`other`,1]");
		pass_hours(1);
	}
	ck_assert(!has_secret(""));
}
END_TEST

/* A start applies only the entries after the newest snapshot. */
START_TEST(test_deletion_before_a_snapshot_survives_a_restart)
{
	start_group(false);
	put_and_delete();
	must(&anyone, "snapshot", "[]");
	crash_and_start();
	pass_hours(KEY_HOURS);
	ck_assert(!has_secret(""));
}
END_TEST

/* A snapshot names the keys that its last revision has deleted. */
START_TEST(test_name_of_a_deleted_key_leaves_after_the_next_write)
{
	start_group(false);
	must(&anyone, "put", "[`" SECRET "`,`v`]");
	must(&anyone, "delete", "[`" SECRET "`]");
	if (_i == 1)
		must(&anyone, "compact", "[]");
	pass_with_crashes(KEY_HOURS, 24);
	check_no_writes(20 * 24);
	ck_assert(has_secret("snap/"));
	must(&anyone, "put", "[`new`,`v`]");
	pass_with_crashes(KEY_HOURS, 24);
	ck_assert(!has_secret(""));
	check_no_writes(20 * 24);
}
END_TEST

START_TEST(test_files_of_an_older_release_are_cleaned)
{
	set_options(false);
	options.clean_ms = 0;
	start_quiet();
	put_and_delete();
	must(&anyone, "snapshot", "[]");
	options.clean_ms = DAY_MS;
	crash_and_start();
	pass_hours(KEY_HOURS);
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_log_stays_for_a_day_and_for_the_history)
{
	const uint64_t days = _i == 0 ? 1 : 5;

	set_options(false);
	if (days > 1)
		options.history_ns = days * DAY_MS * MS_NS;
	start_quiet();
	put_and_delete();
	pass_hours(days * 24 - 1);
	crash_and_start();
	ck_assert_uint_eq(server.host->records.count, 1);
	pass_hours(days * 24);
	ck_assert(has_secret("wal/") && has_secret("snap/"));
	pass_hours(2);
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_archive_keeps_the_old_files)
{
	set_options(false);
	options.archive_bytes = 1u << 30;
	start_quiet();
	put_and_delete();
	pass_hours(KEY_HOURS);
	ck_assert(!has_secret("wal/") && !has_secret("snap/"));
	ck_assert(has_secret("archive/wal/") && has_secret("archive/snap/"));
}
END_TEST

START_TEST(test_server_without_snapshots_cleans_nothing)
{
	set_options(false);
	options.snapshot_bytes = 0;
	start_quiet();
	put_and_delete();
	run_turns(TURNS);
	check_no_writes(10 * 24);
}
END_TEST

START_TEST(test_group_without_deletions_writes_nothing)
{
	start_group(_i == 1);
	for (int i = 0; i < 3; i++) {
		must(&anyone, "append", "[`t`,[`v`]]");
		must(&anyone, "snapshot", "[]");
	}
	run_turns(TURNS);
	check_no_writes(20 * 24);
	crash_and_start();
	check_no_writes(20 * 24);
}
END_TEST

static void
grow_and_shrink_history(void)
{
	static char params[100 * 1024];
	const struct fsm_watch_ops *w = kv_ops.watch;

	(void)snprintf(params, sizeof(params), "[`k`,`%0100000d`]", 0);
	for (int i = 0; i < 400; i++)
		must(&anyone, "put", params);
	pass_hours(2);
	ck_assert_uint_gt(w->bytes(server.host->fsm), 24000000);
	ck_assert_uint_gt(server.host->records.memory.peak, 24000000);
	pass_hours(3);
	ck_assert_uint_le(w->bytes(server.host->fsm), KV_HISTORY_BYTES_MAX);
	/* Only a trim of the heap lowers the peak. */
	ck_assert_uint_lt(server.host->records.memory.peak, 24000000);
}

START_TEST(test_history_shrinks_without_entries)
{
	set_options(false);
	options.history_ns = 3 * HOUR_MS * MS_NS;
	options.wal_segment_size = 4u << 20;
	start_quiet();
	grow_and_shrink_history();
	grow_and_shrink_history();
}
END_TEST

START_TEST(test_cache_releases_only_old_entries)
{
	static char params[32 * 1024];

	set_options(false);
	options.cache_bytes_max = 16u << 20;
	options.wal_segment_size = 4u << 20;
	start_quiet();
	(void)snprintf(params, sizeof(params), "[`k`,`%030000d`]", 0);
	pass_ms(30 * MINUTE_MS, 10 * MINUTE_MS);
	for (int i = 0; i < 50; i++)
		must(&anyone, "put", params);
	pass_ms(50 * MINUTE_MS, 10 * MINUTE_MS);
	ck_assert_uint_gt(server.host->recent.bytes, 1500000);
	pass_hours(2);
	ck_assert_uint_le(server.host->recent.bytes, 64u << 10);
	ck_assert_uint_gt(server.host->recent.bytes, 0);
}
END_TEST

/* ---- records ------------------------------------------------------------- */

static void
append_around_secret(const char *settings)
{
	must(&anyone, "append", "[`kept`,[`first`]]");
	must(&anyone, "stream.create", format("[`t`,[0],%s]", settings));
	must(&anyone, "append", "[`t`,[`" SECRET "`]]");
	must(&anyone, "append", "[`kept`,[`second`]]");
}

static void
check_erased_record(uint64_t up)
{
	ck_assert(has_secret(""));
	pass_with_crashes(RECORD_HOURS, up);
	ck_assert(!has_secret(""));
	ck_assert_uint_eq(warnings, 0);
	crash_and_start();
	must(&anyone, "stream.read", "[`kept`,0,0]");
	ck_assert(last_reply_has("first") && last_reply_has("second"));
	check_no_writes(20 * 24);
}

START_TEST(test_expired_record_leaves_the_files_in_two_weeks)
{
	start_group(true);
	append_around_secret("{'retention_ms':3600000}");
	pass_hours(1);
	check_erased_record(hours_up[_i]);
}
END_TEST

START_TEST(test_deleted_topic_leaves_the_files_in_two_weeks)
{
	start_group(true);
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	must(&anyone, "compact", "[]");
	check_erased_record(hours_up[_i]);
}
END_TEST

/* The earlier deletion has just begun a cleaning, and copies the secret. */
START_TEST(test_deletion_waits_for_one_cleaning_at_most)
{
	start_group(true);
	append_around_secret("{}");
	must(&anyone, "append", "[`early`,[`v`]]");
	must(&anyone, "stream.delete", "[`early`]");
	pass_hours(_i == 0 ? 25 : 9 * 24);
	must(&anyone, "stream.trim", "[`t`,0,1]");
	check_erased_record(24);
}
END_TEST

START_TEST(test_compacted_record_leaves_the_files_in_two_weeks)
{
	uint64_t run;

	start_group(true);
	append_around_secret("{'cleanup':1}");
	must(&anyone, "append", "[`t`,[`newer`]]");
	must(&anyone, "stream.clean", "[`t`,0]");
	run = server.host->applied;
	must(&anyone, "stream.rewrite",
	    format("[`t`,0,1,`newer`,{'run':%llu,'count':1}]",
		(unsigned long long)run));
	must(&anyone, "stream.replace",
	    format("[`t`,0,{'run':%llu,'pieces':1}]", (unsigned long long)run));
	check_erased_record(24);
}
END_TEST

START_TEST(test_last_record_of_a_group_leaves_the_files)
{
	start_group(true);
	must(&anyone, "append", "[`t`,[`" SECRET "`]]");
	must(&anyone, "stream.delete", "[`t`]");
	pass_hours(RECORD_HOURS);
	ck_assert(!has_secret(""));
	crash_and_start();
	check_no_writes(20 * 24);
}
END_TEST

/* The oldest records expire by themselves, so copies would be wasted. */
START_TEST(test_steady_retention_needs_few_copies)
{
	static char params[21000];
	const unsigned hours = 60 * 24;

	set_options(true);
	options.snapshot_bytes = 1u << 20;
	options.wal_segment_size = 256 * 1024;
	start_quiet();
	copied = 0;
	must(&anyone, "stream.create", "[`t`,[0],{'retention_ms':2592000000}]");
	must(&anyone, "append", "[`t`,[`" SECRET "`]]");
	(void)snprintf(params, sizeof(params), "[`t`,[`%020000d`]]", 0);
	for (unsigned hour = 0; hour < hours; hour++) {
		must(&anyone, "append", params);
		pass_ms(HOUR_MS, HOUR_MS);
		if (hour == 31 * 24 + RECORD_HOURS)
			ck_assert(!has_secret(""));
	}
	ck_assert_uint_lt(copied, hours * 20000 / 10);
}
END_TEST

/* 20 MB of copies need ten days at 32 times 64 KB per day. */
START_TEST(test_many_permanent_records_are_copied_rarely)
{
	static char params[31000];

	set_options(true);
	options.snapshot_bytes = options.wal_segment_size = 64 * 1024;
	start_quiet();
	(void)snprintf(params, sizeof(params), "[`kept`,[`%030000d`]]", 0);
	for (int i = 0; i < 700; i++)
		must(&anyone, "append", params);
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	copied = warnings = 0;
	pass_with_crashes(10 * 24 + 12, 4 * 24);
	ck_assert_uint_eq(copied, 0);
	ck_assert_str_eq(erase_report(server.host).waits, "cost");
	pass_hours(2 * 24);
	ck_assert(!has_secret(""));
	ck_assert_uint_eq(warnings, 0);
}
END_TEST

START_TEST(test_cleaning_without_room_for_copies_warns_and_waits)
{
	start_group(true);
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	pass_hours(7 * 24);
	host_set_space(server.host, 100, 10);
	pass_hours(3 * 24);
	ck_assert_uint_eq(copied, 0);
	ck_assert_uint_gt(warnings, 0);
	ck_assert_str_eq(erase_report(server.host).waits, "room");
	ck_assert(erase_report(server.host).is_late);
	host_set_space(server.host, 1u << 30, 10);
	pass_hours(2);
	ck_assert(!has_secret(""));
}
END_TEST

static void
append_trimmed_secret(int variant)
{
	if (variant == 0) {
		must(&anyone, "append", "[`t`,[`" SECRET "`,`live`]]");
	} else {
		must(&anyone, "stream.append",
		    "[`t`,0,`" SECRET "`,{'count':1}]");
		must(&anyone, "stream.append", "[`t`,0,`live`,{'count':1}]");
	}
	must(&anyone, "stream.trim", "[`t`,0,1]");
}

static void
check_live_record(void)
{
	crash_and_start();
	must(&anyone, "stream.read", "[`t`,0,1]");
	ck_assert(last_reply_has("live"));
}

START_TEST(test_trimmed_record_leaves_the_segment_of_live_ones)
{
	start_group(true);
	must(&anyone, "stream.create", "[`t`,[0]]");
	append_trimmed_secret(_i);
	pass_hours(RECORD_HOURS);
	ck_assert(!has_secret(""));
	check_live_record();
	check_no_writes(20 * 24);
}
END_TEST

/* ---- stored replies ------------------------------------------------------ */

#define LASTING "'session':'s','seq':1"
#define TIMED LASTING ",'since':0"

static const char *const writes_with_records[][2] = {
    {"delete", "[`k`,{'prev':true,%s}]"},
    {"put", "[`k`,`new`,{'prev':true,%s}]"},
    {"txn", "[{'then':[{'get':{'key':`k`}},{'del':{'key':`k`}}]},{%s}]"},
};

static void
write_with_record(int i, const char *session)
{
	char params[128];
	const char *form = writes_with_records[i][1];
	const int head = (int)strcspn(form, "%");

	(void)snprintf(params, sizeof(params), "%.*s%s%s", head, form, session,
	    form + head + 2);
	must(&anyone, writes_with_records[i][0], params);
}

static void
store_reply(int i, const char *session)
{
	set_options(false);
	start_quiet();
	must(&anyone, "put", "[`k`,`" SECRET "`]");
	write_with_record(i, session);
	ck_assert(last_reply_has(SECRET));
}

START_TEST(test_stored_reply_leaves_a_quiet_group)
{
	store_reply(_i, TIMED);
	pass_hours(KEY_HOURS);
	ck_assert(!has_secret(""));
	ck_assert(!erase_report(server.host).has_deletion);
	check_no_writes(20 * 24);
}
END_TEST

/* The retry renews the session, so the first cleaning cannot remove it. */
START_TEST(test_reply_to_a_request_id_leaves_with_a_later_cleaning)
{
	store_reply(0, LASTING);
	pass_hours(20);
	write_with_record(0, LASTING);
	ck_assert(last_reply_has(SECRET));
	pass_hours(KEY_HOURS - 20);
	ck_assert(has_secret("snap/"));
	ck_assert(erase_report(server.host).has_deletion);
	pass_hours(25);
	ck_assert(!has_secret(""));
	check_no_writes(20 * 24);
}
END_TEST

/* ---- orders and reports -------------------------------------------------- */

static bool
reply_is_true(const char *key)
{
	return last_reply_has(format("%s\xc3", key));
}

/* Repeat an order for up to a minute.  Return true if it is confirmed. */
static bool
repeat_order(unsigned long long index)
{
	for (int i = 0; i < 60; i++) {
		must(&anyone, "erase", format("[%llu]", index));
		if (reply_is_true("erased"))
			return true;
		pass_ms(1000, 100);
	}
	return false;
}

static bool
order_erasure(void)
{
	return repeat_order(server.host->applied);
}

START_TEST(test_order_erases_values_names_and_replies)
{
	store_reply(_i % 3, _i < 3 ? TIMED : LASTING);
	must(&anyone, "put", "[`" SECRET "`,`v`]");
	must(&anyone, "snapshot", "[]");
	must(&anyone, "delete", "[`" SECRET "`]");
	must(&anyone, "history.erase", "[{}]");
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
	/* Only a client that may just be retrying still gets the value. */
	write_with_record(_i % 3, _i < 3 ? TIMED : LASTING);
	ck_assert(reply_is_true("duplicate"));
	ck_assert(last_reply_has(SECRET) == (_i < 3));
	crash_and_start();
	write_with_record(_i % 3, _i < 3 ? TIMED : LASTING);
	ck_assert(reply_is_true("duplicate") && reply_is_true("shortened"));
	ck_assert(!last_reply_has(SECRET));
}
END_TEST

/* A regular cleaning may have begun before the second deletion. */
START_TEST(test_order_erases_a_topic_with_one_round_of_copies)
{
	start_group(true);
	append_around_secret("{}");
	must(&anyone, "append", "[`early`,[`v`]]");
	must(&anyone, "stream.delete", "[`early`]");
	pass_hours(_i == 0 ? 1 : 25);
	must(&anyone, "stream.delete", "[`t`]");
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
	ck_assert_uint_eq(
	    copied, server.host->ops->copy->record_bytes(server.host->fsm));
	ck_assert(!erase_report(server.host).has_deletion);
}
END_TEST

START_TEST(test_order_without_deletions_copies_nothing)
{
	start_group(true);
	append_around_secret("{}");
	ck_assert(order_erasure());
	ck_assert_uint_eq(copied, 0);
	ck_assert_uint_eq(server.host->records.count, 0);
}
END_TEST

/* Earlier releases did not count such a trim as a deletion. */
START_TEST(test_order_finds_a_trim_that_the_plan_lacks)
{
	start_group(true);
	must(&anyone, "stream.create", "[`t`,[0]]");
	append_trimmed_secret(_i);
	must(&anyone, "snapshot", "[]");
	server.host->records.erase.plan = (struct erase_plan){0};
	ck_assert(order_erasure());
	ck_assert(!has_secret("") && !last_reply_has("partitions"));
	check_live_record();
}
END_TEST

/* A client that keeps trimming must not delay the confirmation. */
START_TEST(test_order_ignores_later_trims)
{
	unsigned long long index;

	start_group(true);
	must(&anyone, "append", "[`t`,[`" SECRET "`,`b`,`c`,`live`]]");
	must(&anyone, "stream.trim", "[`t`,0,1]");
	index = server.host->applied;
	ck_assert(order_erasure());
	must(&anyone, "stream.trim", "[`t`,0,2]");
	must(&anyone, "erase", format("[%llu]", index));
	ck_assert(reply_is_true("erased"));
	ck_assert(erase_report(server.host).has_deletion);
}
END_TEST

#define FOUR_RECORDS "[`t`,[`" SECRET "`,`b`,`c`,`live`]]"

/* Append four records and trim the first.  Return the index of the append. */
static unsigned long long
start_with_trimmed_secret(void)
{
	unsigned long long index;

	start_group(true);
	must(&anyone, "append", FOUR_RECORDS);
	index = server.host->applied;
	must(&anyone, "stream.trim", "[`t`,0,1]");
	return index;
}

/* Write a copy that the leader has built before a trim was applied. */
static void
write_late_copy(unsigned long long index, const char *params)
{
	struct mp_buf call = {0};

	kvtext_pack(&call, format("'stream.copy'[`t`,0,[[%llu,0,'append',%s]]]",
			       index, params));
	ck_assert(core_propose_own(server.host, &call));
	mp_buf_release(&call);
}

/* Order an erasure, and let its cleaning begin a new segment. */
static void
begin_order(unsigned long long index)
{
	must(&anyone, "erase", format("[%llu]", index));
	turn(&server);
	ck_assert_int_eq(server.host->records.erase.step, ERASE_SNAPSHOT);
}

/* The cleaning overwrites the secret in its own copy, but keeps the first. */
START_TEST(test_order_erases_a_copy_with_trimmed_records)
{
	const unsigned long long append = start_with_trimmed_secret();
	const unsigned long long index = server.host->applied;

	begin_order(index);
	write_late_copy(append, FOUR_RECORDS);
	pass_ms(MINUTE_MS, 100);
	ck_assert_uint_eq(server.host->records.erase.urgent, 0);
	ck_assert(has_secret(""));
	ck_assert(repeat_order(index));
	ck_assert(!has_secret(""));
	check_live_record();
}
END_TEST

/* The copy has no effect, but its entry contains the secret. */
START_TEST(test_order_erases_a_copy_whose_segment_is_deleted)
{
	const unsigned long long append = start_with_trimmed_secret();
	const unsigned long long index = server.host->applied;

	begin_order(index);
	if (_i == 0)
		must(&anyone, "stream.trim", "[`t`,0,4]");
	else
		must(&anyone, "stream.delete", "[`t`]");
	write_late_copy(append, FOUR_RECORDS);
	ck_assert(repeat_order(index));
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_order_ignores_copies_with_later_trims)
{
	const unsigned long long append = start_with_trimmed_secret();
	const unsigned long long index = server.host->applied;

	ck_assert(repeat_order(index));
	must(&anyone, "stream.trim", "[`t`,0,2]");
	write_late_copy(append, "[`t`,[`-----------------`,`b`,`c`,`live`]]");
	run_turns(TURNS);
	ck_assert_uint_gt(
	    server.host->ops->trimmed(server.host->fsm, index).last_carried,
	    index);
	must(&anyone, "erase", format("[%llu]", index));
	ck_assert(reply_is_true("erased"));
	ck_assert(erase_report(server.host).has_deletion);
}
END_TEST

START_TEST(test_order_names_a_batch_that_is_partly_trimmed)
{
	start_group(true);
	must(&anyone, "stream.create", "[`t`,[0]]");
	must(&anyone, "stream.append", "[`t`,0,`" SECRET "`,{'count':5}]");
	must(&anyone, "stream.append", "[`t`,0,`live`,{'count':1}]");
	must(&anyone, "stream.trim", "[`t`,0,4]");
	ck_assert(order_erasure());
	ck_assert(last_reply_has("end\x05"));
	must(&anyone, "stream.read", "[`t`,0,4]");
	ck_assert(last_reply_has(SECRET));
	must(&anyone, "stream.trim", "[`t`,0,5]");
	ck_assert(order_erasure());
	ck_assert(!has_secret("") && !last_reply_has("partitions"));
}
END_TEST

/* Replace the records up to offset 4 by a piece that begins at this offset. */
static void
compact_from(int offset, const char *data)
{
	unsigned long long run;

	must(&anyone, "stream.clean", "[`t`,0]");
	run = server.host->applied;
	must(&anyone, "stream.rewrite",
	    format("[`t`,0,%d,`%s`,{'run':%llu,'count':%d}]", offset, data, run,
		5 - offset));
	must(&anyone, "stream.replace",
	    format("[`t`,0,{'run':%llu,'pieces':1}]", run));
}

static void
start_with_split_batch(void)
{
	start_group(true);
	must(&anyone, "stream.create", "[`t`,[0],{'cleanup':2}]");
	must(&anyone, "stream.append", "[`t`,0,`" SECRET "`,{'count':5}]");
	must(&anyone, "stream.trim", "[`t`,0,4]");
}

/* A compaction keeps a batch unchanged if it would otherwise grow. */
START_TEST(test_order_names_a_trimmed_batch_that_was_compacted)
{
	start_with_split_batch();
	compact_from(0, SECRET);
	if (_i == 1) {
		must(&anyone, "snapshot", "[]");
		crash_and_start();
	}
	ck_assert(order_erasure());
	ck_assert(last_reply_has("end\x05"));
	must(&anyone, "stream.read", "[`t`,0,4]");
	ck_assert(last_reply_has(SECRET));
}
END_TEST

START_TEST(test_order_ignores_later_compactions)
{
	unsigned long long index;

	start_with_split_batch();
	compact_from(4, "live");
	index = server.host->applied;
	ck_assert(order_erasure());
	ck_assert(!has_secret("") && !last_reply_has("partitions"));
	compact_from(4, "live");
	must(&anyone, "erase", format("[%llu]", index));
	ck_assert(reply_is_true("erased"));
}
END_TEST

/* A repeated append adds no record, but its entry has the data. */
START_TEST(test_order_erases_the_retry_of_a_trimmed_record)
{
	static const char append[] =
	    "[`t`,[`" SECRET "`,`live`],{" LASTING "}]";
	static char filler[21000];

	set_options(true);
	options.snapshot_bytes = 512 * 1024;
	options.wal_segment_size = 128 * 1024;
	start_quiet();
	must(&anyone, "append", append);
	(void)snprintf(filler, sizeof(filler), "[`kept`,[`%020000d`]]", 0);
	for (int i = 0; i < 75; i++)
		must(&anyone, "append", filler);
	must(&anyone, "append", append);
	ck_assert(reply_is_true("duplicate"));
	must(&anyone, "stream.trim", "[`t`,0,1]");
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
	check_live_record();
}
END_TEST

START_TEST(test_order_waits_for_a_backup)
{
	start_group(true);
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	must(&anyone, "backup.hold", "[{'id':7}]");
	must(&anyone, "erase", "[2]");
	for (int second = 0; second < 30; second++) {
		must(&anyone, "backup.hold", "[{'id':7}]");
		pass_ms(1000, 1000);
	}
	ck_assert(has_secret(""));
	ck_assert_str_eq(erase_report(server.host).waits, "backup");
	must(&anyone, "backup.hold", "[{'id':7,'release':true}]");
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
}
END_TEST

/* A disk error can leave these files behind. */
static const char *const strays[] = {"snap/1-1-1.snap", "snap/1-1-1.snap.tmp"};

static int
refuse_unlink(void *ctx, const char *path)
{
	return strstr(path, strays[0]) != NULL ? -EIO : mem_unlink(ctx, path);
}

static void
put_file(const char *path)
{
	ck_assert_int_eq(
	    disk_replace(&server.disk, path, SECRET, strlen(SECRET)), 0);
}

START_TEST(test_order_is_not_confirmed_while_an_old_file_exists)
{
	static struct disk_ops ops;

	start_group(false);
	put_and_delete();
	put_file(strays[_i]);
	ops = *server.disk.ops;
	ops.unlink = refuse_unlink;
	server.disk.ops = &ops;
	ck_assert(!order_erasure());
	ck_assert_str_eq(erase_report(server.host).waits, "files");
	ck_assert_uint_gt(warnings, 0);
	ck_assert_uint_le(warnings, 1 + server.now_ns / MS_NS / MINUTE_MS);
	ops.unlink = mem_unlink;
	pass_ms(MINUTE_MS, 1000);
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_order_drops_only_old_strays_of_its_group)
{
	const char *const others[] = {
	    "snap/1-1-999.snap", "snap/2-1-1.snap", "snap/1-1-1.snap.saved"};

	set_options(false);
	options.archive_bytes = 1u << 30;
	start_quiet();
	put_and_delete();
	for (size_t i = 0; i < 2; i++)
		put_file(strays[i]);
	for (size_t i = 0; i < 3; i++)
		put_file(others[i]);
	ck_assert(order_erasure());
	for (size_t i = 0; i < 2; i++)
		ck_assert(disk_is_missing(&server.disk, strays[i]));
	for (size_t i = 0; i < 3; i++)
		ck_assert(!disk_is_missing(&server.disk, others[i]));
	ck_assert(disk_is_missing(&server.disk, "archive/snap/1-1-1.snap"));
	check_kept_key();
}
END_TEST

START_TEST(test_order_is_not_confirmed_early_or_without_snapshots)
{
	set_options(false);
	if (_i == 1)
		options.snapshot_bytes = 0;
	start_quiet();
	must(&anyone, "erase", _i == 0 ? "[1000]" : "[1]");
	ck_assert(!reply_is_true("erased"));
	ck_assert(last_reply_has(_i == 0 ? "lag" : "off"));
}
END_TEST

/* Version 1.15 wrote five numbers, and could miss a deleted topic. */
START_TEST(test_order_does_not_trust_the_plan_of_an_earlier_release)
{
	uint8_t empty[44] = {0};

	start_group(true);
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	must(&anyone, "snapshot", "[]");
	run_turns(TURNS);
	put_le32(empty + 40, crc32c(0, empty, 40));
	ck_assert_int_eq(
	    disk_replace(&server.disk, "erase", empty, sizeof(empty)), 0);
	crash_and_start();
	ck_assert(order_erasure());
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_report_keeps_the_age_of_the_oldest_deletion)
{
	struct erase_report r;

	start_group(true);
	append_around_secret("{}");
	ck_assert(!erase_report(server.host).has_deletion);
	must(&anyone, "stream.delete", "[`t`]");
	pass_with_crashes(3 * 24, 30);
	r = erase_report(server.host);
	ck_assert_uint_eq(r.age_ms / HOUR_MS, 3 * 24);
	ck_assert_str_eq(r.waits, "period");
	ck_assert_uint_eq((r.due_ms + HOUR_MS / 2) / HOUR_MS, 5 * 24);
	ck_assert(!r.is_late);
	pass_hours(6 * 24);
	r = erase_report(server.host);
	ck_assert(!r.has_deletion && r.waits == NULL);
}
END_TEST

/* ---- redundancy ---------------------------------------------------------- */

START_TEST(test_cleaned_server_starts_without_its_newest_snapshot)
{
	start_group(_i == 1);
	if (_i == 1) {
		append_around_secret("{}");
		must(&anyone, "stream.delete", "[`t`]");
	} else {
		put_and_delete();
	}
	pass_hours(RECORD_HOURS);
	ck_assert(!has_secret(""));
	mem_find(mem, server.host->records.held[0].file.path)->used = false;
	crash_and_start();
	if (_i == 1)
		must(&anyone, "stream.read", "[`kept`,0,0]");
	else
		must(&anyone, "get", "[`kept`]");
	ck_assert(last_reply_has(_i == 1 ? "second" : "value"));
}
END_TEST

/* A start has kept the old log, whose entries may exist nowhere else. */
START_TEST(test_cleaning_keeps_the_old_files_during_a_repair)
{
	start_group(false);
	put_and_delete();
	server.host->log.keeps_log = true;
	pass_hours(KEY_HOURS);
	ck_assert(has_secret("wal/") && has_secret("snap/"));
	ck_assert_str_eq(erase_report(server.host).waits, "repair");
	server.host->log.keeps_log = false;
	pass_hours(KEY_HOURS);
	ck_assert(!has_secret(""));
}
END_TEST

START_TEST(test_old_snapshot_stays_usable_while_the_copies_wait)
{
	const struct records_state *kept;

	start_group(true);
	must(&anyone, "append", "[`kept`,[`early`]]");
	must(&anyone, "snapshot", "[]");
	append_around_secret("{}");
	must(&anyone, "stream.delete", "[`t`]");
	pass_hours(7 * 24);
	host_set_space(server.host, 100, 10);
	pass_hours(3 * 24);
	ck_assert_str_eq(erase_report(server.host).waits, "room");
	kept = &server.host->records;
	for (unsigned i = 0; i + 1 < kept->count; i++)
		mem_find(mem, kept->held[i].file.path)->used = false;
	crash_and_start();
	must(&anyone, "stream.read", "[`kept`,0,0]");
	ck_assert(last_reply_has("second"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("erase_deleted");
	TCase *t = tcase_create("erase_deleted");

	event_cb = count_events;
	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_add_loop_test(
	    t, test_deleted_key_leaves_the_files_in_two_days, 0, 3);
	tcase_add_test(t, test_replaced_value_leaves_a_busy_log);
	tcase_add_test(t, test_deletion_before_a_snapshot_survives_a_restart);
	tcase_add_loop_test(
	    t, test_name_of_a_deleted_key_leaves_after_the_next_write, 0, 2);
	tcase_add_test(t, test_files_of_an_older_release_are_cleaned);
	tcase_add_loop_test(
	    t, test_log_stays_for_a_day_and_for_the_history, 0, 2);
	tcase_add_test(t, test_archive_keeps_the_old_files);
	tcase_add_test(t, test_server_without_snapshots_cleans_nothing);
	tcase_add_loop_test(
	    t, test_group_without_deletions_writes_nothing, 0, 2);
	tcase_add_test(t, test_history_shrinks_without_entries);
	tcase_add_test(t, test_cache_releases_only_old_entries);
	tcase_add_loop_test(
	    t, test_expired_record_leaves_the_files_in_two_weeks, 0, 3);
	tcase_add_loop_test(
	    t, test_deleted_topic_leaves_the_files_in_two_weeks, 0, 3);
	tcase_add_loop_test(
	    t, test_deletion_waits_for_one_cleaning_at_most, 0, 2);
	tcase_add_test(t, test_compacted_record_leaves_the_files_in_two_weeks);
	tcase_add_test(t, test_last_record_of_a_group_leaves_the_files);
	tcase_add_test(t, test_steady_retention_needs_few_copies);
	tcase_add_test(
	    t, test_cleaning_without_room_for_copies_warns_and_waits);
	tcase_add_test(t, test_many_permanent_records_are_copied_rarely);
	tcase_add_loop_test(
	    t, test_trimmed_record_leaves_the_segment_of_live_ones, 0, 2);
	tcase_add_loop_test(t, test_stored_reply_leaves_a_quiet_group, 0, 3);
	tcase_add_test(
	    t, test_reply_to_a_request_id_leaves_with_a_later_cleaning);
	tcase_add_loop_test(
	    t, test_order_erases_values_names_and_replies, 0, 6);
	tcase_add_loop_test(
	    t, test_order_erases_a_topic_with_one_round_of_copies, 0, 2);
	tcase_add_test(t, test_order_without_deletions_copies_nothing);
	tcase_add_loop_test(
	    t, test_order_finds_a_trim_that_the_plan_lacks, 0, 2);
	tcase_add_test(t, test_order_ignores_later_trims);
	tcase_add_test(t, test_order_erases_a_copy_with_trimmed_records);
	tcase_add_loop_test(
	    t, test_order_erases_a_copy_whose_segment_is_deleted, 0, 2);
	tcase_add_test(t, test_order_ignores_copies_with_later_trims);
	tcase_add_test(t, test_order_names_a_batch_that_is_partly_trimmed);
	tcase_add_loop_test(
	    t, test_order_names_a_trimmed_batch_that_was_compacted, 0, 2);
	tcase_add_test(t, test_order_ignores_later_compactions);
	tcase_add_test(t, test_order_erases_the_retry_of_a_trimmed_record);
	tcase_add_test(t, test_order_waits_for_a_backup);
	tcase_add_loop_test(
	    t, test_order_is_not_confirmed_while_an_old_file_exists, 0, 2);
	tcase_add_test(t, test_order_drops_only_old_strays_of_its_group);
	tcase_add_loop_test(
	    t, test_order_is_not_confirmed_early_or_without_snapshots, 0, 2);
	tcase_add_test(
	    t, test_order_does_not_trust_the_plan_of_an_earlier_release);
	tcase_add_test(t, test_report_keeps_the_age_of_the_oldest_deletion);
	tcase_add_loop_test(
	    t, test_cleaned_server_starts_without_its_newest_snapshot, 0, 2);
	tcase_add_test(t, test_cleaning_keeps_the_old_files_during_a_repair);
	tcase_add_test(t, test_old_snapshot_stays_usable_while_the_copies_wait);
	suite_add_tcase(s, t);
	return run_suite(s);
}
