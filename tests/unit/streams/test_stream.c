/*
 * test_stream.c - the state machine of stream groups.
 *
 * The tests check offsets, retention, duplicates, committed positions, saved
 * states, and reading records from the log.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/state/streamstate.h"
#include "raftd/fsm/stream/stream.h"
#include "tests/common/suite.h"

#define ENTRIES_MAX 4096

/* The log, and the state machine that applied it. */
static struct entry {
	struct fsm_command c;
	struct mp_buf params;
	char method[24];
} entries[ENTRIES_MAX];
static uint64_t last;
static struct fsm *f;
static uint64_t stamp;
static struct mp_buf reply, params;
static struct wire_error err;

static void
setup(void)
{
	f = stream_ops.new(7);
	ck_assert_ptr_nonnull(f);
	last = 0;
	stamp = 1000000;
	mp_buf_init(&reply);
	mp_buf_init(&params);
}

static void
teardown(void)
{
	stream_ops.free(f);
	for (uint64_t i = 1; i <= last; i++)
		mp_buf_release(&entries[i].params);
	mp_buf_release(&reply);
	mp_buf_release(&params);
}

static enum wire_status
apply_to(struct fsm *to, const struct entry *e, struct mp_buf *b)
{
	struct fsm_command c = e->c;
	struct mp_buf payload;
	enum wire_status st;

	mp_buf_init(&payload);
	mp_put_str(&payload, e->method);
	mp_put_raw(&payload, e->params.data, e->params.len);
	st = fsm_run(
	    &stream_ops, to, &c, mp_span(payload.data, payload.len), b, &err);
	mp_buf_release(&payload);
	return st;
}

/*
 * Append the contents of params to the log as a call of this method, and apply
 * it.
 */
static enum wire_status
apply(const char *method)
{
	struct entry *e = &entries[++last];

	ck_assert_uint_lt(last, ENTRIES_MAX);
	*e = (struct entry){
	    .c = {.index = last, .term = 1 + last / 1000, .stamp = stamp}};
	(void)snprintf(e->method, sizeof(e->method), "%s", method);
	e->params = params;
	mp_buf_init(&params);
	mp_buf_reset(&reply);
	return apply_to(f, e, &reply);
}

static uint64_t
reply_number(const char *key)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	uint64_t n = UINT64_MAX;
	struct mp_map m;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	(void)mp_get_u64(&m, key, &n);
	return n;
}

static bool
reply_bool(const char *key)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	struct mp_map m;
	bool is;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_bool(&m, key, &is), 0);
	return is;
}

static void
append(const char *topic, int values, size_t len)
{
	uint8_t value[1024];

	ck_assert_uint_le(len, sizeof(value));
	memset(value, 'x', sizeof(value));
	mp_put_array(&params, 2);
	mp_put_str(&params, topic);
	mp_put_array(&params, (uint32_t)values);
	for (int i = 0; i < values; i++)
		mp_put_bin(&params, value, len);
	ck_assert_int_eq(apply("append"), WIRE_OK);
	ck_assert(reply_bool("succeeded"));
}

static enum wire_status
append_batch(const char *topic, uint64_t partition, const char *data,
    uint64_t count, uint64_t producer, uint64_t epoch, uint64_t seq)
{
	mp_put_array(&params, 4);
	mp_put_str(&params, topic);
	mp_put_u64(&params, partition);
	mp_put_bin(&params, data, strlen(data));
	mp_put_map(&params, producer != 0 ? 4 : 1);
	mp_put_kv_u64(&params, "count", count);
	if (producer != 0) {
		mp_put_kv_u64(&params, "producer", producer);
		mp_put_kv_u64(&params, "epoch", epoch);
		mp_put_kv_u64(&params, "seq", seq);
	}
	return apply("stream.append");
}

/* ---- reading ----------------------------------------------------------- */

struct found {
	uint64_t offset, count;
};

/*
 * Run a scan as a host does for stream.read, and pass it one entry at a time.
 */
static size_t
scan(const char *method, const char *topic, uint64_t partition, uint64_t from,
    struct found *found, size_t max)
{
	struct mp_buf p, entry;
	struct fsm_scan s;
	struct mp_cur c;
	struct mp_map m;
	uint32_t n;

	mp_buf_init(&p);
	mp_buf_init(&entry);
	mp_put_array(&p, 3);
	mp_put_str(&p, topic);
	mp_put_u64(&p, partition);
	mp_put_u64(&p, from);
	mp_buf_reset(&reply);
	ck_assert_int_eq(
	    stream_ops.log->scan_begin(f, mp_span(method, strlen(method)),
		mp_span(p.data, p.len), true, &s, &err),
	    WIRE_OK);
	for (uint64_t i = s.index; i != 0 && i <= s.last; i++) {
		struct fsm_command e = entries[i].c;

		e.method =
		    mp_span(entries[i].method, strlen(entries[i].method));
		e.params =
		    mp_span(entries[i].params.data, entries[i].params.len);
		if (!stream_ops.log->scan_take(f, &s, &e, &entry))
			break;
	}
	ck_assert_int_eq(
	    stream_ops.log->scan_end(f, &s, &entry, &reply, &err), WIRE_OK);
	mp_buf_release(&p);
	mp_buf_release(&entry);
	c = mp_cur(reply.data, reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert(mp_done(&c));
	if (found == NULL)
		return 0;
	ck_assert_int_eq(mp_get(&m, "entries", &c), 0);
	ck_assert_int_eq(mp_read_array(&c, &n), 0);
	ck_assert_uint_le(n, max);
	for (uint32_t i = 0; i < n; i++) {
		ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "offset", &found[i].offset), 0);
		ck_assert_int_eq(mp_get_u64(&m, "count", &found[i].count), 0);
	}
	return n;
}

/*
 * Check that a read returns all records up to end in order, beginning with the
 * batch that contains the offset from.
 */
static void
check_read(const char *topic, uint64_t partition, uint64_t from, uint64_t end)
{
	static struct found found[ENTRIES_MAX];
	uint64_t next = UINT64_MAX;

	while (next != end) {
		size_t n = scan("stream.read", topic, partition,
		    next == UINT64_MAX ? from : next, found, ENTRIES_MAX);

		ck_assert_uint_gt(n, 0);
		if (next == UINT64_MAX)
			ck_assert(found[0].offset <= from &&
				  from < found[0].offset + found[0].count);
		else
			ck_assert_uint_eq(found[0].offset, next);
		next = found[0].offset;
		for (size_t i = 0; i < n; i++) {
			ck_assert_uint_eq(found[i].offset, next);
			next += found[i].count;
		}
	}
}

START_TEST(test_offsets_count_records)
{
	append("web", 3, 10);
	ck_assert_uint_eq(reply_number("offset"), 0);
	append("other", 1, 10);
	ck_assert_uint_eq(reply_number("offset"), 0);
	append("web", 2, 10);
	ck_assert_uint_eq(reply_number("offset"), 3);
	ck_assert_int_eq(append_batch("web", 0, "raw", 7, 0, 0, 0), WIRE_OK);
	ck_assert_uint_eq(reply_number("offset"), 5);
	for (uint64_t from = 0; from < 12; from++)
		check_read("web", 0, from, 12);
	ck_assert_uint_eq(
	    scan("stream.read", "web", 0, 12, (struct found[1]){0}, 1), 0);
	ck_assert_int_eq(
	    append_batch("web", 1, "raw", 1, 0, 0, 0), WIRE_ABSENT);
	ck_assert_int_eq(
	    append_batch("new", 0, "raw", 1, 0, 0, 0), WIRE_ABSENT);
}
END_TEST

START_TEST(test_partitions_are_created_once)
{
	for (int i = 0; i < 2; i++) {
		mp_put_array(&params, 2);
		mp_put_str(&params, "web");
		mp_put_array(&params, 2);
		mp_put_u64(&params, 1);
		mp_put_u64(&params, 5);
		ck_assert_int_eq(apply("stream.create"), WIRE_OK);
		ck_assert_int_eq(reply_bool("succeeded"), i == 0);
	}
	ck_assert_int_eq(append_batch("web", 5, "x", 1, 0, 0, 0), WIRE_OK);
	ck_assert_int_eq(append_batch("web", 0, "x", 1, 0, 0, 0), WIRE_ABSENT);
	mp_put_array(&params, 1);
	mp_put_str(&params, "web");
	ck_assert_int_eq(apply("stream.delete"), WIRE_OK);
	ck_assert_uint_eq(reply_number("deleted"), 2);
	ck_assert_int_eq(append_batch("web", 5, "x", 1, 0, 0, 0), WIRE_ABSENT);
	/* A new topic with the same name has none of the old records. */
	append("web", 1, 10);
	check_read("web", 0, 0, 1);
}
END_TEST

START_TEST(test_number_of_partitions_is_limited)
{
	mp_put_array(&params, 2);
	mp_put_str(&params, "web");
	mp_put_array(&params, STREAM_PARTS_MAX);
	for (uint64_t i = 0; i < STREAM_PARTS_MAX; i++)
		mp_put_u64(&params, i);
	ck_assert_int_eq(apply("stream.create"), WIRE_OK);
	for (int i = 0; i < 2; i++) {
		mp_put_array(&params, 2);
		mp_put_str(&params, "log");
		mp_put_array(&params, 1);
		if (i == 0)
			mp_put_u64(&params, 0);
		else
			mp_put_str(&params, "value");
		ck_assert_int_eq(
		    apply(i == 0 ? "stream.create" : "append"), WIRE_BUSY);
		ck_assert_ptr_nonnull(strstr(err.message, "16384"));
	}
}
END_TEST

/*
 * A repeated batch is not stored again.  Entries without an effect between the
 * batches do not change the offsets.
 */
START_TEST(test_repeated_batch_is_stored_once)
{
	append("t", 1, 10);
	ck_assert_int_eq(append_batch("t", 0, "a", 2, 9, 0, 0), WIRE_OK);
	ck_assert_uint_eq(reply_number("offset"), 1);
	ck_assert_int_eq(append_batch("t", 0, "a", 2, 9, 0, 0), WIRE_OK);
	ck_assert_uint_eq(reply_number("offset"), 1);
	ck_assert(reply_bool("duplicate"));
	ck_assert_int_eq(append_batch("t", 0, "c", 1, 9, 0, 7), WIRE_OK);
	ck_assert(!reply_bool("succeeded"));
	ck_assert_int_eq(append_batch("t", 0, "b", 3, 9, 0, 2), WIRE_OK);
	ck_assert_uint_eq(reply_number("offset"), 3);
	ck_assert_int_eq(append_batch("t", 0, "d", 1, 9, 1, 0), WIRE_OK);
	ck_assert_uint_eq(reply_number("offset"), 6);
	ck_assert_int_eq(append_batch("t", 0, "e", 1, 9, 0, 5), WIRE_OK);
	ck_assert(!reply_bool("succeeded"));
	ck_assert_int_eq(append_batch("t", 0, "e", 1, 8, 0, 5), WIRE_OK);
	ck_assert(!reply_bool("succeeded"));
	check_read("t", 0, 0, 7);
	/*
	 * The last five batches of a producer are remembered, the sixth is not.
	 */
	for (uint64_t seq = 1; seq <= 5; seq++)
		ck_assert_int_eq(
		    append_batch("t", 0, "d", 1, 9, 1, seq), WIRE_OK);
	ck_assert_int_eq(append_batch("t", 0, "d", 1, 9, 1, 1), WIRE_OK);
	ck_assert(reply_bool("duplicate"));
	ck_assert_int_eq(append_batch("t", 0, "d", 1, 9, 1, 0), WIRE_OK);
	ck_assert(!reply_bool("succeeded"));
	check_read("t", 0, 0, 12);
	/* The sequence numbers start at 0 in each epoch. */
	for (uint64_t i = 0; i < 6; i++) {
		ck_assert_int_eq(
		    append_batch("t", 0, "f", 1, 9, 2 + i / 3, i % 3), WIRE_OK);
		ck_assert(!reply_bool("duplicate"));
	}
	check_read("t", 0, 0, 18);
}
END_TEST

START_TEST(test_repeated_session_request_is_stored_once)
{
	struct found found[4];

	for (int i = 0; i < 3; i++) {
		mp_put_array(&params, 3);
		mp_put_str(&params, "t");
		mp_put_array(&params, 1);
		mp_put_str(&params, "v");
		mp_put_map(&params, 2);
		mp_put_kv_str(&params, "session", "me");
		mp_put_kv_u64(&params, "seq", 1);
		ck_assert_int_eq(apply("append"), WIRE_OK);
		ck_assert_uint_eq(reply_number("offset"), 0);
		ck_assert_int_eq(reply_bool("duplicate"), i > 0);
	}
	/* Append two records, to tell this entry from a retry in a read. */
	append("t", 2, 1);
	ck_assert_uint_eq(reply_number("offset"), 1);
	ck_assert_uint_eq(scan("stream.read", "t", 0, 0, found, 4), 2);
	ck_assert_uint_eq(found[1].count, 2);
	check_read("t", 0, 0, 3);
}
END_TEST

static void
set_retention(uint64_t ms, uint64_t bytes)
{
	mp_put_array(&params, 1);
	mp_put_map(&params, (ms != 0) + (uint32_t)(bytes != 0));
	if (ms != 0)
		mp_put_kv_u64(&params, "retention_ms", ms);
	if (bytes != 0)
		mp_put_kv_u64(&params, "retention_bytes", bytes);
	ck_assert_int_eq(apply("stream.keep"), WIRE_OK);
}

/*
 * No record is deleted without a limit.  With a limit the oldest records are
 * deleted, and not more than necessary.
 */
START_TEST(test_size_limit_deletes_the_oldest_records)
{
	struct stream_part *p;

	append("slow", 1, 10);
	for (int i = 0; i < 600; i++)
		append("fast", 20, 1000);
	p = stream_part(stream_topic(f, mp_span("fast", 4)), 0);
	ck_assert_uint_eq(p->start, 0);
	ck_assert_uint_eq(stream_first_needed(f), 1);
	set_retention(0, 4u << 20);
	ck_assert_uint_gt(p->start, 0);
	ck_assert_uint_ge(f->bytes, 4u << 20);
	ck_assert_uint_lt(f->bytes, (4u << 20) + 2 * SEGMENT_BYTES);
	ck_assert_uint_gt(stream_first_needed(f), 300);
	check_read("fast", 0, p->start, 12000);
	p = stream_part(stream_topic(f, mp_span("slow", 4)), 0);
	ck_assert_uint_eq(p->start, 1);
	ck_assert_uint_eq(p->end, 1);
}
END_TEST

#define TOPICS 6

/* Return the first mark of a topic, or NULL. */
static const struct stream_mark *
first_of(int topic)
{
	char name = (char)('a' + topic);
	const struct stream_part *p =
	    stream_part(stream_topic(f, mp_span(&name, 1)), 0);

	return p != NULL && p->marks > 0 ? &p->mark[0] : NULL;
}

/* All remaining records are newer than all deleted ones. */
START_TEST(test_oldest_records_are_deleted_first)
{
	uint64_t gone = 0;

	set_retention(0, 4u << 20);
	for (int i = 0; i < 1200; i++) {
		char name[] = {(char)('a' + (i / 70 * 5 + i % 3) % TOPICS), 0};
		struct stream_mark before[TOPICS] = {{0}};
		const struct stream_mark *m;

		for (int k = 0; k < TOPICS; k++)
			if ((m = first_of(k)) != NULL)
				before[k] = *m;
		append(name, 20, 1000);
		for (int k = 0; k < TOPICS; k++) {
			m = first_of(k);
			if ((m == NULL || m->index != before[k].index) &&
			    before[k].last > gone)
				gone = before[k].last;
		}
		for (int k = 0; k < TOPICS; k++) {
			m = first_of(k);
			ck_assert(m == NULL || m->last > gone);
		}
		if (i % 500 != 499)
			continue;
		mp_put_array(&params, 1);
		mp_put_str(&params, name);
		ck_assert_int_eq(apply("stream.delete"), WIRE_OK);
	}
	ck_assert_uint_gt(gone, 600);
}
END_TEST

START_TEST(test_age_limit_deletes_old_records)
{
	struct stream_part *p;

	set_retention(60000, 0);
	for (int i = 0; i < 100; i++) {
		stamp += 1000;
		append("t", 1, 10);
	}
	p = stream_part(stream_topic(f, mp_span("t", 1)), 0);
	ck_assert_uint_ge(p->end - p->start, 60);
	ck_assert_uint_le(p->end - p->start, 64);
	check_read("t", 0, p->start, 100);
	/* Records also expire without a new entry, and due() returns the time
	 * for that. */
	ck_assert_uint_le(stream_ops.due(f), stamp + 60000);
	ck_assert_int_eq(
	    stream_ops.advance(f, ++last, stamp + 120000), WIRE_OK);
	entries[last] = (struct entry){0};
	ck_assert_uint_eq(p->start, 100);
	ck_assert_uint_eq(stream_ops.due(f), UINT64_MAX);
	ck_assert_uint_eq(stream_first_needed(f), last + 1);
}
END_TEST

START_TEST(test_trim_deletes_records_before_an_offset)
{
	struct stream_part *p;

	append("t", 10, 10);
	mp_put_array(&params, 3);
	mp_put_str(&params, "t");
	mp_put_u64(&params, 0);
	mp_put_u64(&params, 4);
	ck_assert_int_eq(apply("stream.trim"), WIRE_OK);
	ck_assert_uint_eq(reply_number("start"), 4);
	check_read("t", 0, 4, 10);
	mp_put_array(&params, 3);
	mp_put_str(&params, "t");
	mp_put_u64(&params, 0);
	mp_put_u64(&params, 11);
	ck_assert_int_eq(apply("stream.trim"), WIRE_USAGE);
	p = stream_part(stream_topic(f, mp_span("t", 1)), 0);
	ck_assert_uint_eq(p->start, 4);
}
END_TEST

/*
 * Records may be deleted while a scan reads them, together with the data that
 * identifies duplicates.  The scan must still return correct offsets for the
 * records after them.
 */
START_TEST(test_records_may_be_deleted_during_a_scan)
{
	struct mp_buf p, found;
	struct fsm_scan s, find;

	append("t", 1, 10);
	for (int i = 0; i < 2; i++)
		ck_assert_int_eq(
		    append_batch("t", 0, "a", 5, 9, 0, 0), WIRE_OK);
	for (int i = 0; i < 100; i++)
		append("t", 20, 1000);
	mp_buf_init(&p);
	mp_buf_init(&found);
	mp_put_array(&p, 3);
	mp_put_str(&p, "t");
	mp_put_u64(&p, 0);
	mp_put_u64(&p, 0);
	ck_assert_int_eq(streamscan_begin(f, mp_span("stream.read", 11),
			     mp_span(p.data, p.len), true, &s, &err),
	    WIRE_OK);
	p.data[p.len - 1] = 1; /* a search for the time 0 needs no scan */
	ck_assert_int_eq(streamscan_begin(f, mp_span("stream.find", 11),
			     mp_span(p.data, p.len), true, &find, &err),
	    WIRE_OK);
	set_retention(0, 1u << 20);
	for (uint64_t i = s.index; i <= s.last; i++) {
		struct fsm_command c = entries[i].c;

		c.method =
		    mp_span(entries[i].method, strlen(entries[i].method));
		c.params =
		    mp_span(entries[i].params.data, entries[i].params.len);
		if (i == find.index)
			ck_assert(!streamscan_take(f, &find, &c, &found));
		if (!streamscan_take(f, &s, &c, &found))
			break;
	}
	ck_assert_uint_eq(s.index, 1);
	mp_buf_reset(&reply);
	ck_assert_int_eq(
	    streamscan_end(f, &s, &found, &reply, &err), WIRE_ABSENT);
	ck_assert_int_eq(
	    streamscan_end(f, &find, &found, &reply, &err), WIRE_BUSY);
	ck_assert_uint_eq(reply.len, 0);
	mp_buf_release(&p);
	mp_buf_release(&found);
}
END_TEST

/* Return true if a reader that requests this many bytes waits for more. */
static bool
reader_waits(uint64_t from, uint64_t least)
{
	struct fsm_scan s;
	struct mp_buf p;

	mp_buf_init(&p);
	mp_put_array(&p, 4);
	mp_put_str(&p, "t");
	mp_put_u64(&p, 0);
	mp_put_u64(&p, from);
	mp_put_map(&p, 2);
	mp_put_kv_u64(&p, "wait", 1000);
	mp_put_kv_u64(&p, "least", least);
	ck_assert_int_eq(
	    stream_ops.log->scan_begin(f, mp_span("stream.read", 11),
		mp_span(p.data, p.len), false, &s, &err),
	    WIRE_OK);
	mp_buf_release(&p);
	return s.waits;
}

/*
 * Records before the position of the reader do not count, even if the position
 * is in the middle of a batch.
 */
START_TEST(test_reader_waits_for_the_requested_bytes)
{
	for (int i = 0; i < 1000; i++)
		append("t", 1, 1000);
	ck_assert(!reader_waits(0, 900000));
	ck_assert(reader_waits(0, 1200000));
	ck_assert(!reader_waits(900, 90000));
	ck_assert(reader_waits(900, 120000));
	ck_assert(!reader_waits(999, 1));
	ck_assert(reader_waits(999, 2000));
	ck_assert(reader_waits(1000, 0));
	for (int i = 0; i < 100; i++)
		append("t", 20, 0);
	ck_assert(!reader_waits(2999, 1));
}
END_TEST

START_TEST(test_find_returns_the_offset_for_a_time)
{
	for (int i = 0; i < 50; i++) {
		stamp += 1000;
		append("t", 2, 10);
	}
	scan("stream.find", "t", 0, stamp - 10000, NULL, 0);
	ck_assert_uint_eq(reply_number("offset"), 78);
	scan("stream.find", "t", 0, 0, NULL, 0);
	ck_assert_uint_eq(reply_number("offset"), 0);
	scan("stream.find", "t", 0, stamp + 1, NULL, 0);
	ck_assert_uint_eq(reply_number("offset"), 100);
}
END_TEST

static void
note_clock(uint64_t wall_ms)
{
	mp_put_array(&params, 1);
	mp_put_u64(&params, wall_ms);
	ck_assert_int_eq(apply(FSM_TICK), WIRE_OK);
}

/*
 * A clock that jumps by a year changes the times of new records, but deletes no
 * record.
 */
START_TEST(test_times_of_records_follow_the_clock)
{
	const uint64_t year = UINT64_C(365) * 86400000, first = stamp;

	set_retention(60000, 0);
	append("t", 1, 10);
	ck_assert_uint_eq(reply_number("time"), first);
	note_clock(stamp + year);
	stamp += 1000;
	append("t", 1, 10);
	ck_assert_uint_eq(reply_number("time"), first + 1000 + year);
	note_clock(stamp - 500);
	append("t", 1, 10);
	ck_assert_uint_eq(reply_number("time"), first + 500);
	scan("stream.find", "t", 0, first + 1, NULL, 0);
	ck_assert_uint_eq(reply_number("offset"), 1);
	check_read("t", 0, 0, 3);
	ck_assert_uint_eq(reply_number("time"), first + 500);
	/* If there are too many clock notes, the smallest steps go. */
	for (uint64_t i = 0; i < CLOCKS_MAX; i++)
		note_clock(stamp + 2000 + i);
	ck_assert_uint_eq(stream_wall_time(f, 1, 5), 5);
	ck_assert_uint_eq(stream_wall_time(f, f->clock[0].index, 5), 5 + year);
	ck_assert_uint_eq(stream_wall_time(f, f->clock[1].index, 505), 5);
	ck_assert_uint_eq(
	    stream_wall_time(f, last, stamp), stamp + 2000 + CLOCKS_MAX - 1);
}
END_TEST

/* ---- saved states ------------------------------------------------------ */

struct image {
	struct mp_buf b;
	size_t at;
};

static int
image_write(void *ctx, const void *p, size_t len)
{
	struct image *im = ctx;

	mp_put_raw(&im->b, p, len);
	return 0;
}

static int
image_read(void *ctx, void *p, size_t len)
{
	struct image *im = ctx;

	if (len > im->b.len - im->at)
		return -EBADMSG;
	memcpy(p, im->b.data + im->at, len);
	im->at += len;
	return 0;
}

static void
commit(const char *reader, const char *topic, uint64_t offset)
{
	mp_put_array(&params, 2);
	mp_put_str(&params, reader);
	mp_put_array(&params, 1);
	mp_put_array(&params, 4);
	mp_put_str(&params, topic);
	mp_put_u64(&params, 0);
	mp_put_u64(&params, offset);
	mp_put_str(&params, "meta");
	ck_assert_int_eq(apply("stream.commit"), WIRE_OK);
}

/* Fill the state with records, duplicates, positions and rules. */
static void
fill(void)
{
	for (int i = 0; i < 200; i++) {
		stamp += 100;
		append(i % 3 == 0 ? "a" : "b", 10, 900);
		ck_assert_int_eq(append_batch("a", 0, "x", 1,
				     5 + (uint64_t)i % 3, 0, (uint64_t)i / 3),
		    WIRE_OK);
		if (i % 7 == 0)
			ck_assert_int_eq(
			    append_batch("a", 0, "x", 1, 5 + (uint64_t)i % 3, 0,
				(uint64_t)i / 3),
			    WIRE_OK);
	}
	commit("me", "a", 5);
	commit("you", "b", 6);
	mp_put_array(&params, 3);
	mp_put_str(&params, "a");
	mp_put_array(&params, 1);
	mp_put_str(&params, "v");
	mp_put_map(&params, 2);
	mp_put_kv_str(&params, "session", "me");
	mp_put_kv_u64(&params, "seq", 1);
	ck_assert_int_eq(apply("append"), WIRE_OK);
}

static void
raise_level(uint64_t level)
{
	mp_put_array(&params, 2 + (level >= FSM_LEVEL_CLOCK));
	mp_put_u64(&params, level);
	mp_put_u64(&params, WIRE_VALUE_LEN_MAX);
	if (level >= FSM_LEVEL_CLOCK)
		mp_put_u64(&params, stamp + 4711);
	ck_assert_int_eq(apply(FSM_RULES), WIRE_OK);
}

/*
 * A loaded copy has the same digest as the original.  The test runs at the
 * first feature level and at the level with clock notes.
 */
START_TEST(test_loaded_state_behaves_like_the_original)
{
	struct image im = {.at = 0}, again = {.at = 0};
	struct fsm *copy = stream_ops.new(7);
	struct fsm_digest x, y;

	mp_buf_init(&im.b);
	mp_buf_init(&again.b);
	raise_level(_i == 0 ? FSM_LEVEL_FIRST : FSM_LEVEL_CLOCK);
	fill();
	ck_assert_int_eq(stream_ops.save(f, image_write, &im), 0);
	ck_assert_int_eq(stream_ops.load(copy, image_read, &im), 0);
	for (int i = 0; i < 2; i++) {
		x = stream_ops.digest(f);
		y = stream_ops.digest(copy);
		ck_assert(x.hi == y.hi && x.lo == y.lo);
		ck_assert_uint_eq(stream_wall_time(copy, last, stamp),
		    stamp + (_i == 0 ? 0 : 4711));
		/* Both also agree after the same further entry. */
		stamp += 100;
		append("b", 10, 900);
		ck_assert_int_eq(apply_to(copy, &entries[last], NULL), WIRE_OK);
	}
	mp_buf_reset(&im.b);
	ck_assert_int_eq(stream_ops.save(f, image_write, &im), 0);
	ck_assert_int_eq(stream_ops.save(copy, image_write, &again), 0);
	ck_assert_uint_eq(im.b.len, again.b.len);
	ck_assert_mem_eq(im.b.data, again.b.data, im.b.len);
	stream_ops.free(copy);
	mp_buf_release(&im.b);
	mp_buf_release(&again.b);
}
END_TEST

/* Save the state, and replace it with the loaded copy. */
static void
reload(void)
{
	struct fsm_digest before = stream_ops.digest(f), after;
	struct image im = {.at = 0};

	mp_buf_init(&im.b);
	ck_assert_int_eq(stream_ops.save(f, image_write, &im), 0);
	stream_ops.free(f);
	f = stream_ops.new(7);
	ck_assert_int_eq(stream_ops.load(f, image_read, &im), 0);
	after = stream_ops.digest(f);
	ck_assert(before.hi == after.hi && before.lo == after.lo);
	mp_buf_release(&im.b);
}

static void
recover(void)
{
	mp_put_array(&params, 4);
	mp_put_u64(&params, FSM_LEVEL_CLOCK);
	mp_put_u64(&params, 0);
	mp_put_u64(&params, stamp + 10);
	mp_put_bool(&params, true);
	ck_assert_int_eq(apply(FSM_RULES), WIRE_OK);
	reload();
}

/*
 * After a recovery, offsets and producer IDs must not repeat numbers that the
 * donor of the data never had, but that readers and producers remember.
 */
START_TEST(test_recovery_issues_no_offset_twice)
{
	struct found found[8];
	struct stream_part *p;
	uint64_t producer, end = 5;

	append("t", 2, 10);
	append("t", 3, 10);
	mp_put_array(&params, 2);
	mp_put_str(&params, "unused");
	mp_put_array(&params, 1);
	mp_put_u64(&params, 0);
	ck_assert_int_eq(apply("stream.create"), WIRE_OK);
	mp_put_array(&params, 0);
	ck_assert_int_eq(apply("stream.producer"), WIRE_OK);
	producer = reply_number("producer");
	for (int i = 0; i < 3; i++) {
		recover();
		p = stream_part(stream_topic(f, mp_span("t", 1)), 0);
		ck_assert_uint_eq(p->end, end);
		/* The second recovery follows the first one directly. */
		if (i == 0)
			continue;
		append("t", 1, 10);
		ck_assert_uint_ge(reply_number("offset"), end + 1000000000);
		/*
		 * A reader at the old end or in the gap gets the next record.
		 */
		for (uint64_t from = end; from < end + 2000; from += 999) {
			ck_assert_uint_eq(
			    scan("stream.read", "t", 0, from, found, 8), 1);
			ck_assert_uint_eq(found[0].offset, p->end - 1);
		}
		reload();
		p = stream_part(stream_topic(f, mp_span("t", 1)), 0);
		append("t", 1, 10);
		ck_assert_uint_eq(reply_number("offset"), p->end - 1);
		check_read("t", 0, p->end - 2, p->end);
		end = p->end;
	}
	ck_assert_uint_eq(scan("stream.read", "t", 0, 0, found, 8), 6);
	append("unused", 1, 10);
	ck_assert_uint_eq(scan("stream.read", "unused", 0, 0, found, 8), 1);
	ck_assert_uint_ge(found[0].offset, 1000000000);
	mp_put_array(&params, 0);
	ck_assert_int_eq(apply("stream.producer"), WIRE_OK);
	ck_assert_uint_gt(reply_number("producer"), producer + 1000000);
	ck_assert_uint_eq(reply_number("producer") >> 32, producer >> 32);
}
END_TEST

/* Begin a long poll on topic "t".  If the poll is valid, it must wait. */
static enum wire_status
poll_at(uint64_t offset)
{
	enum wire_status st;
	struct fsm_scan s;

	mp_put_array(&params, 4);
	mp_put_str(&params, "t");
	mp_put_u64(&params, 0);
	mp_put_u64(&params, offset);
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "wait", 1000);
	st = stream_ops.log->scan_begin(f, mp_span("stream.read", 11),
	    mp_span(params.data, params.len), false, &s, &err);
	mp_buf_reset(&params);
	ck_assert(st != WIRE_OK || s.waits);
	return st;
}

START_TEST(test_reader_at_a_lost_offset_waits_for_the_next_record)
{
	uint64_t next = 5 + fsm_issued_max(stamp, stamp + 10);
	struct found found[1];

	append("t", 5, 10);
	ck_assert_int_eq(poll_at(50), WIRE_ABSENT);
	recover();
	ck_assert_int_eq(poll_at(5), WIRE_OK);
	ck_assert_int_eq(poll_at(50), WIRE_OK);
	ck_assert_int_eq(poll_at(next), WIRE_OK);
	ck_assert_int_eq(poll_at(next + 1), WIRE_ABSENT);
	ck_assert_uint_eq(scan("stream.read", "t", 0, 50, found, 1), 0);
	append("t", 1, 10);
	ck_assert_uint_eq(scan("stream.read", "t", 0, 50, found, 1), 1);
	ck_assert_uint_eq(found[0].offset, next);
	ck_assert_int_eq(poll_at(next + 2), WIRE_ABSENT);
}
END_TEST

START_TEST(test_trim_accepts_a_lost_offset)
{
	struct found found[1];

	append("t", 5, 10);
	recover();
	mp_put_array(&params, 3);
	mp_put_str(&params, "t");
	mp_put_u64(&params, 0);
	mp_put_u64(&params, 50);
	ck_assert_int_eq(apply("stream.trim"), WIRE_OK);
	reload();
	append("t", 1, 10);
	ck_assert_uint_eq(scan("stream.read", "t", 0, 50, found, 1), 1);
}
END_TEST

/* The lost entries may have created any topic that the donor lacks. */
START_TEST(test_lost_topic_reuses_no_offset)
{
	struct found found[1];
	uint64_t first;

	recover();
	append("lost", 100, 10);
	first = reply_number("offset");
	ck_assert_uint_ge(first, 1000000000);
	reload();
	for (uint64_t from = 0; from <= 50; from += 50) {
		ck_assert_uint_eq(
		    scan("stream.read", "lost", 0, from, found, 1), 1);
		ck_assert_uint_eq(found[0].offset, first);
	}
	append("lost", 1, 10);
	ck_assert_uint_eq(reply_number("offset"), first + 100);
}
END_TEST

/*
 * A saved state with a flipped bit may be refused or loaded, but must not cause
 * a crash.
 */
START_TEST(test_damaged_saved_state_is_loaded_safely)
{
	struct image im = {.at = 0};
	struct fsm *g;

	mp_buf_init(&im.b);
	fill();
	ck_assert_int_eq(stream_ops.save(f, image_write, &im), 0);
	for (size_t i = 0; i < im.b.len; i += 1 + i / 64) {
		im.b.data[i] ^= (uint8_t)(1 << i % 8);
		im.at = 0;
		g = stream_ops.new(7);
		if (stream_ops.load(g, image_read, &im) == 0)
			ck_assert_uint_le(stream_first_needed(g), UINT64_MAX);
		stream_ops.free(g);
		im.b.data[i] ^= (uint8_t)(1 << i % 8);
	}
	mp_buf_release(&im.b);
}
END_TEST

/*
 * Positions are stored once for each partition and sorted, in whatever order
 * they are committed.
 */
START_TEST(test_positions_are_unique_and_sorted)
{
	const struct stream_reader *r;

	for (uint64_t i = 0; i < 300; i++) {
		mp_put_array(&params, 2);
		mp_put_str(&params, "me");
		mp_put_array(&params, 1);
		mp_put_array(&params, 4);
		mp_put_str(&params, i % 2 == 0 ? "even" : "odd");
		mp_put_u64(&params, i * 37 % 100);
		mp_put_u64(&params, i);
		mp_put_str(&params, "");
		ck_assert_int_eq(apply("stream.commit"), WIRE_OK);
	}
	r = stream_reader(f, mp_span("me", 2));
	ck_assert_uint_eq(r->positions, 100);
	for (uint64_t i = 0; i < 100; i++) {
		const struct stream_position *p = r->position[i];

		ck_assert_uint_eq(p->topic_len, i < 50 ? 4 : 3);
		ck_assert_uint_eq(p->partition, i % 50 * 2 + (i >= 50));
		ck_assert_uint_ge(p->offset, 200);
	}
}
END_TEST

static enum wire_status
set_members(const char *reader, const char *data, uint64_t term)
{
	mp_put_array(&params, 3);
	mp_put_str(&params, reader);
	mp_put_str(&params, data);
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "term", term);
	return apply("stream.members");
}

static void
pass_days(uint64_t days)
{
	stamp += days * 24 * 3600 * 1000;
	append("t", 1, 1);
}

START_TEST(test_positions_expire_a_week_after_the_last_member)
{
	commit("me", "t", 1);
	ck_assert_int_eq(set_members("me", "alice", 1), WIRE_OK);
	ck_assert_int_eq(set_members("me", "", 2), WIRE_CONDITION);
	pass_days(30);
	reload();
	ck_assert_uint_eq(f->readers, 1);
	ck_assert_mem_eq(f->reader[0]->members, "alice", 5);
	ck_assert_int_eq(set_members("me", "", 1), WIRE_OK);
	pass_days(6);
	ck_assert_uint_eq(f->readers, 1);
	pass_days(1);
	ck_assert_uint_eq(f->readers, 0);
}
END_TEST

START_TEST(test_members_that_could_not_be_loaded_are_refused)
{
	struct fsm_command c = {.method = mp_span("stream.members", 14)};
	void *data = calloc(1, WIRE_VALUE_LEN_MAX + 1);

	ck_assert_ptr_nonnull(data);
	mp_put_array(&params, 2);
	mp_put_str(&params, "me");
	mp_put_bin(&params, data, WIRE_VALUE_LEN_MAX + 1);
	free(data);
	c.params = mp_span(params.data, params.len);
	ck_assert_int_eq(stream_ops.admit(&c, &err), WIRE_TOO_LARGE);
}
END_TEST

static void
apply_to_topic(const char *method, const char *topic)
{
	mp_put_array(&params, 1);
	mp_put_str(&params, topic);
	ck_assert_int_eq(apply(method), WIRE_OK);
}

START_TEST(test_positions_are_deleted_with_their_topic)
{
	append("b", 1, 1);
	commit("me", "a", 1);
	commit("me", "b", 1);
	commit("me", "bb", 1);
	commit("you", "b", 1);
	apply_to_topic("stream.delete", "b"); /* too early: feature level 1 */
	raise_level(FSM_LEVEL_GATEWAYS);
	append("b", 1, 1);
	apply_to_topic("stream.reset", "b"); /* the topic is in this group */
	ck_assert_uint_eq(f->reader[0]->positions, 3);
	apply_to_topic("stream.delete", "b");
	reload();
	ck_assert_uint_eq(f->readers, 1);
	ck_assert_uint_eq(f->reader[0]->positions, 2);
	apply_to_topic("stream.reset", "a");
	ck_assert_uint_eq(f->reader[0]->positions, 1);
	ck_assert_uint_eq(f->reader[0]->position[0]->topic_len, 2);
}
END_TEST

START_TEST(test_positions_are_kept_for_a_week)
{
	struct mp_buf p;

	append("t", 1, 1);
	commit("me", "t", 1);
	mp_buf_init(&p);
	mp_put_array(&p, 2);
	mp_put_str(&p, "me");
	mp_put_map(&p, 1);
	mp_put_kv_str(&p, "after", "z");
	for (int i = 0; i < 2; i++) {
		struct mp_cur c;
		struct mp_map m;
		uint32_t n;

		mp_buf_reset(&reply);
		ck_assert_int_eq(
		    stream_ops.query(f, mp_span("stream.positions", 16),
			mp_span(p.data, p.len), &reply, &err),
		    WIRE_OK);
		c = mp_cur(reply.data, reply.len);
		ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
		ck_assert_int_eq(mp_get(&m, "readers", &c), 0);
		ck_assert_int_eq(mp_read_array(&c, &n), 0);
		ck_assert_uint_eq(n, i == 0 ? 1 : 0);
		stamp += STREAM_IDLE_MS;
		append("t", 1, 1);
	}
	ck_assert_uint_eq(f->readers, 0);
	mp_buf_release(&p);
}
END_TEST

START_TEST(test_invalid_parameters_are_refused)
{
	static const char *const methods[] = {"append", "stream.append",
	    "stream.create", "stream.delete", "stream.trim", "stream.keep",
	    "stream.commit", "stream.forget", "put", ""};
	struct fsm_traits t;
	struct fsm_command c;

	for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
		c = (struct fsm_command){
		    .method = mp_span(methods[i], strlen(methods[i]))};
		mp_buf_reset(&params);
		mp_put_array(&params, 2);
		mp_put_map(&params, 0);
		mp_put_map(&params, 0);
		c.params = mp_span(params.data, params.len);
		ck_assert_int_ne(
		    stream_ops.accept(&c, &t, NULL, &err), WIRE_OK);
	}
	mp_buf_reset(&params);
	mp_put_array(&params, 3);
	mp_put_str(&params, "t");
	mp_put_array(&params, 1);
	mp_put_str(&params, "v");
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "ttl", 5);
	c = (struct fsm_command){.method = mp_span("append", 6),
	    .params = mp_span(params.data, params.len)};
	ck_assert_int_eq(stream_ops.accept(&c, &t, NULL, &err), WIRE_USAGE);
	ck_assert_ptr_nonnull(strstr(err.message, "'ttl'"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream");
	TCase *tc = tcase_create("stream");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_offsets_count_records);
	tcase_add_test(tc, test_partitions_are_created_once);
	tcase_add_test(tc, test_number_of_partitions_is_limited);
	tcase_add_test(tc, test_repeated_batch_is_stored_once);
	tcase_add_test(tc, test_repeated_session_request_is_stored_once);
	tcase_add_test(tc, test_recovery_issues_no_offset_twice);
	tcase_add_test(
	    tc, test_reader_at_a_lost_offset_waits_for_the_next_record);
	tcase_add_test(tc, test_trim_accepts_a_lost_offset);
	tcase_add_test(tc, test_lost_topic_reuses_no_offset);
	tcase_add_test(tc, test_size_limit_deletes_the_oldest_records);
	tcase_add_test(tc, test_oldest_records_are_deleted_first);
	tcase_add_test(tc, test_age_limit_deletes_old_records);
	tcase_add_test(tc, test_trim_deletes_records_before_an_offset);
	tcase_add_test(tc, test_records_may_be_deleted_during_a_scan);
	tcase_add_test(tc, test_reader_waits_for_the_requested_bytes);
	tcase_add_test(tc, test_find_returns_the_offset_for_a_time);
	tcase_add_test(tc, test_times_of_records_follow_the_clock);
	tcase_add_loop_test(
	    tc, test_loaded_state_behaves_like_the_original, 0, 2);
	tcase_add_test(tc, test_damaged_saved_state_is_loaded_safely);
	tcase_add_test(tc, test_positions_are_unique_and_sorted);
	tcase_add_test(tc, test_positions_are_kept_for_a_week);
	tcase_add_test(tc, test_positions_expire_a_week_after_the_last_member);
	tcase_add_test(tc, test_members_that_could_not_be_loaded_are_refused);
	tcase_add_test(tc, test_positions_are_deleted_with_their_topic);
	tcase_add_test(tc, test_invalid_parameters_are_refused);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
