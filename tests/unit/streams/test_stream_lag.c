/*
 * test_stream_lag.c - the lag of readers: the queries, a survey with them, and
 * the table for the metrics.
 */
#include <sys/param.h>

#include "raftctl/lib/lag/lag_survey.h"
#include "raftctl/lib/lag/lag_table.h"
#include "raftctl/lib/wire/feature_level.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

constexpr int HOUR_MS = 3600 * 1000;
constexpr uint64_t DAY_MS = UINT64_C(24) * HOUR_MS;

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_LAST);
}

static enum wire_status
ask(struct fsm *state, const char *method, struct mp_buf *b)
{
	enum wire_status st;

	mp_buf_reset(&reply);
	st = stream_ops.query(state, mp_span(method, strlen(method)),
	    mp_span(b->data, b->len), &reply, nullptr);
	mp_buf_release(b);
	return st;
}

static enum wire_status
ask_lag(struct fsm *state, uint64_t offset, uint32_t count)
{
	struct mp_buf b = {};

	mp_put_array(&b, 2);
	mp_put_u64(&b, stamp);
	mp_put_raw(&b, "\x91\x92\xa1t", 4);
	mp_put_array(&b, 2 * count);
	for (uint32_t i = 0; i < count; i++) {
		mp_put_u64(&b, 0);
		mp_put_u64(&b, offset);
	}
	return ask(state, "stream.lag", &b);
}

/* Return the lag of an offset in the topic "t", at the time `stamp`. */
static struct lag
lag_of(struct fsm *state, uint64_t offset)
{
	struct lag l;
	uint64_t *field[] = {
	    &l.records, &l.skipped, &l.lost, &l.age_ms, &l.percent};
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	ck_assert_int_eq(ask_lag(state, offset, 1), WIRE_OK);
	c = mp_cur(reply.data, reply.len);
	ck_assert(
	    mp_read_mapping(&c, &m) == 0 && mp_get(&m, "topics", &c) == 0);
	for (int i = 0; i < 3; i++)
		ck_assert_int_eq(mp_read_array(&c, &count), 0);
	for (int i = 0; i < 5; i++)
		ck_assert_int_eq(mp_read_u64(&c, field[i]), 0);
	return l;
}

START_TEST(test_age_is_that_of_the_first_unread_record)
{
	MUST("stream.create", "p");
	append(3);
	stamp += HOUR_MS;
	append(1000);
	stamp += 5000; /* without an entry */
	ck_assert_uint_eq(lag_of(f, 2).records, 1001);
	ck_assert_uint_eq(lag_of(f, 2).age_ms, HOUR_MS + 5000);
	ck_assert_uint_eq(lag_of(f, 3).age_ms, 5000);
	ck_assert_uint_eq(lag_of(f, 0).percent, 0);
	for (uint64_t offset = 1003; offset < 1005; offset++)
		ck_assert(lag_of(f, offset).records == 0 &&
			  lag_of(f, offset).age_ms == 0);
	/* A loaded state knows only the first and the last time. */
	ck_assert_uint_eq(lag_of(replica, 0).age_ms, HOUR_MS + 5000);
	ck_assert_uint_eq(lag_of(replica, 501).age_ms, HOUR_MS / 2 + 5000);
	ck_assert_uint_eq(lag_of(replica, 1002).age_ms, 5000);
}
END_TEST

START_TEST(test_age_of_uneven_bursts_has_a_bounded_error)
{
	constexpr int BURSTS = 1000;
	uint64_t first[BURSTS], time[BURSTS];

	MUST("stream.create", "p");
	for (int i = 0; i < BURSTS; i++) {
		stamp += i % 7 == 0 ? 600000 : 1500;
		first[i] = part()->end;
		time[i] = stamp;
		append(i % 97 == 0 ? 100000 : 1);
	}
	for (int i = 0; i < BURSTS; i++) {
		const uint64_t age = stamp - time[i];

		ck_assert_uint_le(lag_of(f, first[i]).age_ms, 2 * age);
		ck_assert_uint_ge(lag_of(f, first[i]).age_ms, age / 2);
	}
}
END_TEST

START_TEST(test_age_limit_is_used_up_before_it_deletes)
{
	MUST("stream.create", "p retention_ms", 10 * HOUR_MS);
	append(5);
	pass_time(7 * HOUR_MS);
	append(5);
	ck_assert_uint_eq(lag_of(f, 2).percent, 70);
	pass_time(2 * HOUR_MS);
	ck_assert(lag_of(f, 2).percent == 90 && lag_of(f, 2).lost == 0);
	ck_assert_uint_eq(lag_of(replica, 2).percent, 90);
	ck_assert_uint_eq(lag_of(replica, 5).percent, 20);
	pass_time(HOUR_MS);
	ck_assert(lag_of(f, 2).percent == 100 && lag_of(f, 2).lost == 3);
	ck_assert_uint_eq(lag_of(f, 2).records, 8);
	ck_assert(lag_of(f, 5).percent == 30 && lag_of(f, 5).lost == 0);
}
END_TEST

static void
limit_group(uint64_t bytes)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, 1);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "retention_bytes", bytes);
	ck_assert_int_eq(apply_last("stream.keep"), WIRE_OK);
}

/* Case 1 has a limit of the group, which another topic fills. */
START_TEST(test_size_limit_is_used_up_before_it_deletes)
{
	constexpr int LIMIT = 6000;
	uint64_t percent = 0;

	MUST("stream.create", "p retention_bytes", _i == 0 ? LIMIT : 0);
	append(1);
	f->sealed = replica->sealed = last + 1; /* end the segment */
	if (_i == 1) {
		limit_group(LIMIT);
		subject = "u";
		MUST("stream.create", "p");
	}
	while (lag_of(f, 0).lost == 0) {
		percent = lag_of(f, 0).percent;
		ck_assert_uint_eq(percent, MIN(100, f->bytes * 100 / LIMIT));
		ck_assert_uint_le(lag_of(f, 1).percent, percent * (_i == 0));
		append(1);
	}
	ck_assert_uint_ge(percent, 99);
}
END_TEST

START_TEST(test_limit_of_the_group_does_not_threaten_an_exempt_topic)
{
	limit_group(100);
	MUST("stream.create", "p retention_ms", 0);
	for (int i = 0; i < 10; i++)
		append(1);
	ck_assert(lag_of(f, 0).records == 10 && lag_of(f, 0).percent == 0);
}
END_TEST

START_TEST(test_gap_counts_as_lag_but_not_as_a_loss)
{
	uint64_t gap;

	MUST("stream.create", "p");
	append(5);
	MUST("stream.trim", "# #", 0, 0);
	stream_recover(f, stamp);
	stream_recover(replica, stamp);
	gap = stream_gap(f, part());
	ck_assert(lag_of(f, 3).records == 2 && lag_of(f, 7).records == 0);
	stamp += HOUR_MS;
	append(4);
	ck_assert_uint_eq(lag_of(f, 3).records, gap + 6);
	ck_assert(
	    lag_of(f, 3).skipped == gap && lag_of(f, 3).age_ms == HOUR_MS);
	ck_assert(lag_of(f, 7).skipped == gap - 2 && lag_of(f, 7).age_ms == 0);
	MUST("stream.trim", "# #", 0, (int)gap + 5);
	ck_assert(lag_of(f, 3).lost == 2 && lag_of(f, 5).lost == 0);
	ck_assert_uint_eq(lag_of(f, 5).percent, 0);
}
END_TEST

START_TEST(test_query_has_a_limit)
{
	ck_assert_int_eq(ask_lag(f, 0, STREAM_POSITIONS_MAX), WIRE_OK);
	ck_assert_int_eq(ask_lag(f, 0, STREAM_POSITIONS_MAX + 1), WIRE_USAGE);
}
END_TEST

START_TEST(test_reader_is_gone_only_after_a_long_absence)
{
	const struct lag near = {.percent = 80}, lost = {.lost = 1};

	ck_assert_int_eq(lag_judge(&(struct lag){.percent = 79}, 0), LAG_OK);
	ck_assert_int_eq(lag_judge(&near, 7 * DAY_MS - 1), LAG_AT_RISK);
	ck_assert_int_eq(lag_judge(&near, 7 * DAY_MS), LAG_GONE);
	ck_assert_int_eq(lag_judge(&lost, 2 * DAY_MS - 1), LAG_OVERTAKEN);
	ck_assert_int_eq(lag_judge(&lost, 2 * DAY_MS), LAG_GONE);
}
END_TEST

/* ---- surveys ------------------------------------------------------------- */

/* Commit an offset in the first partitions of "t", without the replica. */
static void
commit(const char *reader, uint32_t parts, uint64_t offset)
{
	struct mp_buf b = {};

	mp_put_array(&b, 2);
	mp_put_str(&b, reader);
	mp_put_array(&b, parts);
	for (uint32_t i = 0; i < parts; i++) {
		mp_put_raw(&b, "\x94\xa1t", 3);
		mp_put_u64(&b, i);
		mp_put_u64(&b, offset);
		mp_put_str(&b, "");
	}
	ck_assert_int_eq(stream_ops.apply(f,
			     &(struct fsm_command){.index = f->applied + 1,
				 .stamp = stamp,
				 .method = mp_span("stream.commit", 13),
				 .params = mp_span(b.data, b.len)},
			     nullptr, nullptr),
	    WIRE_OK);
	mp_buf_release(&b);
}

/* Survey the home 7.  The calls to group 9 fail.  Return the calls. */
static unsigned
run_survey(struct lag_survey *s)
{
	struct lag_call c;
	unsigned calls = 0;

	s->now_ms = stamp;
	lag_survey_begin(s, 7);
	for (; lag_survey_next(s, &c); calls++) {
		ck_assert_uint_le(c.params.len, WIRE_OVERHEAD_MAX);
		ck_assert_int_eq(ask(f, c.method, &c.params), WIRE_OK);
		if (c.group == 9)
			lag_survey_fail(s);
		else
			ck_assert_int_eq(
			    lag_survey_take(s, mp_span(reply.data, reply.len)),
			    0);
	}
	lag_survey_release(s);
	return calls;
}

struct totals {
	uint64_t rows, known, unknown, records;
};

static void
count_cb(const struct lag_row *r, void *ctx)
{
	struct totals *t = ctx;

	t->rows++;
	for (uint32_t i = 0; i < r->count; i++) {
		t->known += r->position[i].is_known;
		t->unknown += !r->position[i].is_known;
		t->records += r->position[i].lag.records;
	}
}

START_TEST(test_survey_covers_wide_readers_and_skips_a_failed_group)
{
	struct partition_record layout;
	struct totals t = {};
	unsigned calls;

	ck_assert_int_eq(
	    partition_record_read(mp_span("0 0 4096=7,7,7,9", 16), &layout), 0);
	MUST("stream.create", "p");
	append(10);
	commit("a", 4096, 1);
	commit("b", 4096, 2);
	commit("reset", 1, UINT64_MAX - 1);
	calls = run_survey(&(struct lag_survey){.topic = mp_span("t", 1),
	    .layout = &layout,
	    .row_cb = count_cb,
	    .ctx = &t});
	ck_assert(t.rows == 2 && t.records == 9 + 8);
	ck_assert(t.known == 2 * 3072 && t.unknown == 2 * 1024);
	ck_assert_uint_eq(calls, 3 + 2 * 2 + 1);
	partition_record_release(&layout);
}
END_TEST

/* Case 1 has the longest names. */
START_TEST(test_table_is_bounded_and_keeps_the_worst_readers)
{
	constexpr uint32_t READERS = 3000;
	struct lag_table table = {};
	struct lag_series s;
	struct mp_buf b = {};
	uint64_t omitted, shown = 0;
	struct mp_cur c;
	char name[256];

	MUST("stream.create", "p");
	append(READERS);
	for (uint32_t i = 0; i < READERS; i++) {
		(void)snprintf(name, sizeof(name), "t@%0*u", _i ? 253 : 4, i);
		commit(name, 2, i * 7 % READERS);
	}
	(void)run_survey(
	    &(struct lag_survey){.row_cb = lag_table_add, .ctx = &table});
	lag_table_move(&table, &b, nullptr, nullptr);
	ck_assert_uint_le(b.len, LAG_TABLE_LEN_MAX + 1024);
	c = lag_table_open(mp_span(b.data, b.len), &omitted);
	for (; lag_table_next(&c, &s); shown++)
		ck_assert(s.is_named && s.lag.records == READERS - shown);
	ck_assert(_i ? shown > 100 : shown == LAG_TABLE_MAX);
	ck_assert_uint_eq(shown + omitted, READERS);
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_lag");
	TCase *t = tcase_create("lag");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, stop_group);
	tcase_add_test(t, test_age_is_that_of_the_first_unread_record);
	tcase_add_test(t, test_age_of_uneven_bursts_has_a_bounded_error);
	tcase_add_test(t, test_age_limit_is_used_up_before_it_deletes);
	tcase_add_loop_test(
	    t, test_size_limit_is_used_up_before_it_deletes, 0, 2);
	tcase_add_test(
	    t, test_limit_of_the_group_does_not_threaten_an_exempt_topic);
	tcase_add_test(t, test_gap_counts_as_lag_but_not_as_a_loss);
	tcase_add_test(t, test_query_has_a_limit);
	tcase_add_test(t, test_reader_is_gone_only_after_a_long_absence);
	tcase_add_test(
	    t, test_survey_covers_wide_readers_and_skips_a_failed_group);
	tcase_add_loop_test(
	    t, test_table_is_bounded_and_keeps_the_worst_readers, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
