/*
 * test_stream_restore.c - hidden topics that a restore fills.
 */
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/streammethods.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define OWN 5 /* number of the restore */
#define OTHER 6

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_MARKS);
	MUST("stream.create", "p restore", OWN);
}

/* Return the offset of the records, or -1 if they were refused. */
static int
restore_at(int at, int count)
{
	MUST("stream.append", "# d restore at count", 0, OWN, at, count);
	return replied("offset");
}

static enum wire_status
ask(const char *method, const char *shape, ...)
{
	const struct mp_span name = mp_span(method, strlen(method));
	struct fsm_scan scan;
	enum wire_status st;
	struct mp_buf b;
	va_list ap;

	va_start(ap, shape);
	put_params(&b, shape, ap);
	va_end(ap);
	mp_buf_reset(&reply);
	st = streammethods_scans(name)
		 ? streamscan_begin(
		       f, name, mp_span(b.data, b.len), true, &scan, NULL)
		 : stream_ops.query(
		       f, name, mp_span(b.data, b.len), &reply, NULL);
	mp_buf_release(&b);
	return st;
}

static uint32_t
count_listed(int hidden, int exact)
{
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	ck_assert_int_eq(
	    ask("stream.topics", "hidden exact", hidden, exact), WIRE_OK);
	c = mp_cur(reply.data, reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "topics", &c), 0);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	return count;
}

START_TEST(test_repeated_or_early_append_has_no_effect)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	ck_assert_int_eq(restore_at(0, 2), -1);
	ck_assert(stream_is_skipped(part(), last));
	ck_assert_int_eq(restore_at(5, 1), -1);
	ck_assert_int_eq(restore_at(2, 3), 2);
	ck_assert_uint_eq(part()->end, 5);
}
END_TEST

START_TEST(test_hidden_topic_refuses_other_clients)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	REFUSED("stream.append", "# d count", 0, 1);
	ck_assert(stream_is_skipped(part(), last));
	REFUSED("stream.append", "# d restore at", 0, OTHER, 2);
	REFUSED("stream.trim", "# #", 0, 1);
	REFUSED("stream.create", "p restore", OWN);
	REFUSED("stream.configure", "restore", OTHER);
	ck_assert_int_eq(call("stream.configure", "version", 1), WIRE_BUSY);
	ck_assert_int_eq(call("stream.create", "p version", 1), WIRE_BUSY);
	ck_assert_int_eq(
	    ask("stream.read", "# # wait", 0, 0, 0), WIRE_CONDITION);
	ck_assert_uint_eq(part()->start, 0);
	ck_assert_uint_eq(part()->end, 2);
}
END_TEST

START_TEST(test_lists_omit_a_hidden_topic)
{
	subject = "t2";
	MUST("stream.create", "p version", 0);
	subject = "t";
	ck_assert_uint_eq(count_listed(0, 0), 1);
	ck_assert_uint_eq(count_listed(0, 1), 0);
	ck_assert_uint_eq(count_listed(1, 0), 2);
	ck_assert_uint_eq(count_listed(1, 1), 1);
}
END_TEST

START_TEST(test_complete_topic_refuses_its_restore)
{
	ck_assert_int_eq(restore_at(0, 2), 0);
	MUST("stream.configure", "restore retention_ms", OWN, 50000);
	ck_assert_int_eq(ask("stream.read", "# # wait", 0, 0, 0), WIRE_OK);
	REFUSED("stream.append", "# d restore at", 0, OWN, 2);
	REFUSED("stream.configure", "restore", OWN);
	append(1);
	ck_assert_uint_eq(part()->end, 3);
	ck_assert_uint_eq(replica->topic[0]->restore, OWN);
	ck_assert_uint_eq(replica->topic[0]->retention.ms, 50000);
}
END_TEST

START_TEST(test_restore_leaves_a_later_topic_unchanged)
{
	MUST("stream.delete", "topic_id", 0);
	REFUSED("stream.append", "# d restore at", 0, OWN, 0);
	MUST("stream.create", "p version", 0);
	REFUSED("stream.append", "# d restore at", 0, OWN, 0);
	REFUSED("stream.create", "p restore", OWN);
	ck_assert_uint_eq(part()->end, 0);
}
END_TEST

START_TEST(test_recovered_group_keeps_the_offsets)
{
	MUST("stream.delete", "topic_id", 0);
	stream_recover(f, stamp);
	stream_recover(replica, stamp);
	MUST("stream.create", "p restore", OWN);
	ck_assert_int_eq(restore_at(0, 1), 0);
}
END_TEST

START_TEST(test_options_need_a_restore)
{
	ck_assert_int_eq(
	    call("stream.append", "# e aborted", 0, 1), WIRE_USAGE);
	ck_assert_int_eq(call("stream.append", "# d at", 0, 1), WIRE_USAGE);
	ck_assert_int_eq(call("stream.append", "# d restore producer epoch seq",
			     0, OWN, 1, 0, 0),
	    WIRE_USAGE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_restore");
	TCase *t = tcase_create("restore");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_add_test(t, test_repeated_or_early_append_has_no_effect);
	tcase_add_test(t, test_hidden_topic_refuses_other_clients);
	tcase_add_test(t, test_lists_omit_a_hidden_topic);
	tcase_add_test(t, test_complete_topic_refuses_its_restore);
	tcase_add_test(t, test_restore_leaves_a_later_topic_unchanged);
	tcase_add_test(t, test_recovered_group_keeps_the_offsets);
	tcase_add_test(t, test_options_need_a_restore);
	suite_add_tcase(s, t);
	return run_suite(s);
}
