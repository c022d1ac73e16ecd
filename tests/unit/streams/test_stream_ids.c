/*
 * test_stream_ids.c - commands for an earlier topic with the same name.
 */
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/streammethods.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define OLD 10	/* ID of the first topic */
#define NOTE 20 /* ID in its deletion */
#define NEW 30
#define HOUR_MS (3600 * 1000ull)
#define LATE(...) ck_assert_int_eq(call(__VA_ARGS__), WIRE_ABSENT)

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_IDENTITY);
}

/* Commit a position of a reader in the topic "t". */
static enum wire_status
commit(uint64_t id)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, "reader");
	mp_put_array(b, 2);
	mp_put_raw(b, "\x94\xa1u\x00\x00\xa0", 6); /* in another topic */
	mp_put_raw(b, "\x95\xa1t\x00\x00\xa0", 6);
	mp_put_u64(b, id);
	return apply_last("stream.commit");
}

/* The successor has an ID, or `append` has created it without one. */
static void
replace_topic(bool has_id)
{
	MUST("stream.create", "p topic_id", OLD);
	MUST("stream.delete", "topic_id", NOTE);
	ck_assert_int_eq(replied("deleted"), 1);
	MUST("stream.create", "p topic_id", has_id ? NEW : 0);
	MUST("stream.append", "# d topic_id", 0, NEW);
}

START_TEST(test_late_commands_leave_the_successor_unchanged)
{
	replace_topic(_i == 0);
	ck_assert_int_eq(commit(NEW), WIRE_OK);
	MUST("stream.delete", "topic_id", NOTE);
	ck_assert_int_eq(replied("deleted"), 0);
	LATE("stream.append", "# d topic_id", 0, OLD);
	LATE("stream.append", "# d topic_id owner transaction timeout_ms", 0,
	    OLD, "a", 1, 1000);
	LATE("stream.trim", "# # topic_id", 0, 1, OLD);
	LATE("stream.configure", "topic_id retention_ms", OLD, 1);
	ck_assert_uint_eq(part()->start, 0);
	ck_assert_uint_eq(part()->end, 1);
	ck_assert(!f->topic[0]->retention.has_ms);
	ck_assert_uint_eq(f->txns, 0);
	ck_assert_uint_eq(f->reader[0]->positions, 2);
}
END_TEST

START_TEST(test_scans_skip_a_late_append)
{
	replace_topic(true);
	LATE("stream.append", "# d topic_id", 0, OLD);
	ck_assert(stream_is_skipped(part(), last));
}
END_TEST

static enum wire_status
begin_scan(const char *method, const char *shape, ...)
{
	struct wire_error err;
	enum wire_status st;
	struct fsm_scan s;
	struct mp_buf b;
	va_list ap;

	va_start(ap, shape);
	put_params(&b, shape, ap);
	va_end(ap);
	st = streamscan_begin(f, mp_span(method, strlen(method)),
	    mp_span(b.data, b.len), false, &s, &err);
	mp_buf_release(&b);
	return st;
}

START_TEST(test_late_reads_do_not_see_the_successor)
{
	const char *method = _i == 0 ? "stream.read" : "stream.find";

	replace_topic(true);
	ck_assert_int_eq(
	    begin_scan(method, "# # topic_id", 0, 0, NEW), WIRE_OK);
	ck_assert_int_eq(
	    begin_scan(method, "# # topic_id", 0, 0, OLD), WIRE_ABSENT);
}
END_TEST

START_TEST(test_commands_without_an_id_are_not_checked)
{
	replace_topic(true);
	append(1);
	MUST("stream.trim", "# #", 0, 2);
	MUST("stream.delete", "topic_id", 0);
	ck_assert_uint_eq(f->topics, 0);
}
END_TEST

/* The deletion overtakes the creation. */
START_TEST(test_late_create_does_not_revive_a_topic)
{
	MUST("stream.delete", "topic_id", OLD);
	LATE("stream.create", "p topic_id", OLD);
	ck_assert_uint_eq(f->topics, 0);
}
END_TEST

START_TEST(test_positions_in_a_topic_of_another_group)
{
	ck_assert_int_eq(commit(OLD), WIRE_OK);
	MUST("stream.reset", "topic_id", NOTE);
	ck_assert_int_eq(commit(OLD), WIRE_ABSENT);
	ck_assert_uint_eq(f->reader[0]->positions, 1);
	ck_assert_int_eq(commit(NEW), WIRE_OK);
	MUST("stream.reset", "topic_id", NOTE);
	ck_assert_uint_eq(f->reader[0]->positions, 2);
}
END_TEST

START_TEST(test_run_ends_with_its_topic)
{
	int run = 0;

	for (int id = OLD; id <= NEW; id += NEW - OLD) {
		MUST("stream.delete", "topic_id", id - 1);
		MUST("stream.create", "p cleanup topic_id",
		    STREAM_CLEANUP_COMPACT, id);
		append(1);
		MUST("stream.clean", "#", 0);
		run = run == 0 ? replied("run") : run;
	}
	REFUSED("stream.rewrite", "# # d run", 0, 0, run);
	REFUSED("stream.replace", "# run", 0, run);
}
END_TEST

START_TEST(test_topic_from_before_the_level_accepts_its_id)
{
	set_level(FSM_LEVEL_IDENTITY - 1);
	MUST("stream.create", "p");
	set_level(FSM_LEVEL_IDENTITY);
	MUST("stream.append", "# d topic_id", 0, OLD);
	MUST("stream.delete", "topic_id", NOTE);
	ck_assert_int_eq(replied("deleted"), 1);
}
END_TEST

START_TEST(test_id_of_a_position_is_limited)
{

	ck_assert_int_eq(commit(OLD), WIRE_OK);
	ck_assert_int_eq(commit(UINT64_MAX), WIRE_USAGE);
}
END_TEST

START_TEST(test_only_names_without_a_topic_expire)
{
	MUST("stream.create", "p topic_id", NEW);
	subject = "gone";
	MUST("stream.delete", "topic_id", NOTE);
	pass_time(STREAM_IDLE_MS - HOUR_MS);
	LATE("stream.create", "p topic_id", OLD);
	pass_time(HOUR_MS);
	ck_assert_uint_eq(f->names, 1);
	subject = "t";
	MUST("stream.delete", "topic_id", NOTE);
	ck_assert_uint_eq(f->topics, 1);
}
END_TEST

static bool
is_late(const char *name)
{
	const struct stream_args a = {.method = STREAM_TRIM,
	    .topic = mp_span(name, strlen(name)),
	    .topic_id = OLD};
	struct mp_span topic;

	return streamids_is_late(f, &a, &topic);
}

START_TEST(test_oldest_names_make_room)
{
	struct stream_args a = {.method = STREAM_RESET, .topic_id = NOTE};
	char name[8];

	MUST("stream.create", "p topic_id", NEW);
	for (unsigned i = 0; i < STREAM_NAMES_MAX; i++, f->time++) {
		a.topic = mp_span(
		    name, (size_t)snprintf(name, sizeof(name), "%05u", i));
		if (streamids_store(f, &a) < 0)
			ck_abort();
	}
	ck_assert_uint_le(f->names, STREAM_NAMES_MAX);
	ck_assert(!is_late("00000"));
	ck_assert(is_late("30000"));
	ck_assert(is_late("t"));
}
END_TEST

START_TEST(test_recovery_makes_old_ids_valid)
{
	replace_topic(true);
	stream_recover(f, stamp);
	stream_recover(replica, stamp);
	MUST("stream.append", "# d topic_id", 0, OLD);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_ids");
	TCase *t = tcase_create("ids");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_add_loop_test(
	    t, test_late_commands_leave_the_successor_unchanged, 0, 2);
	tcase_add_test(t, test_scans_skip_a_late_append);
	tcase_add_loop_test(t, test_late_reads_do_not_see_the_successor, 0, 2);
	tcase_add_test(t, test_commands_without_an_id_are_not_checked);
	tcase_add_test(t, test_late_create_does_not_revive_a_topic);
	tcase_add_test(t, test_positions_in_a_topic_of_another_group);
	tcase_add_test(t, test_run_ends_with_its_topic);
	tcase_add_test(t, test_topic_from_before_the_level_accepts_its_id);
	tcase_add_test(t, test_id_of_a_position_is_limited);
	tcase_add_test(t, test_only_names_without_a_topic_expire);
	tcase_add_test(t, test_oldest_names_make_room);
	tcase_add_test(t, test_recovery_makes_old_ids_valid);
	suite_add_tcase(s, t);
	return run_suite(s);
}
