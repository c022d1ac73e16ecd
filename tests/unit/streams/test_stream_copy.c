/*
 * test_stream_copy.c - copies of old segments change nothing for readers.
 *
 * A third state gets the same entries except for the copies.  Each read must
 * have the same result in both, without an entry that the log may have lost.
 */
#include <errno.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/streamcollect.h"
#include "raftd/fsm/stream/streamcopy.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define IN_TXN(owner, number)                                            \
	"stream.append", "# d count owner transaction timeout_ms", 0, 2, \
	    owner, number, 60000
#define REWRITE(run, offset, count) \
	"stream.rewrite", "# # d run count time", 0, offset, run, count, 77
#define REPLACE(run, pieces) "stream.replace", "# run pieces", 0, run, pieces

static struct fsm *plain;
static uint64_t seed;
static uint64_t step_ms; /* a random change takes less time than this */

static void
setup(void)
{
	start_group();
	step_ms = 40;
	plain = stream_ops.new(7);
	set_level(FSM_LEVEL_COPIES);
	set_level_of(plain, FSM_LEVEL_COPIES);
	MUST("stream.create", "p cleanup", STREAM_CLEANUP_BOTH);
}

static void
teardown(void)
{
	stream_ops.free(plain);
	stop_group();
}

static int
draw(uint64_t below)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (int)((seed >> 33) % below);
}

/* ---- copying ------------------------------------------------------------- */

/* Apply the method and parameters in b, and release b. */
static void
apply_call(const char *method, struct mp_buf *b)
{
	struct mp_cur c = mp_cur(b->data, b->len);
	struct mp_span name;

	ck_assert_uint_lt(++last, ENTRIES_MAX);
	ck_assert_int_eq(mp_read_bytes(&c, &name), 0);
	ck_assert(mp_span_eq(name, method));
	mp_buf_init(&params[last]);
	mp_put_raw(&params[last], c.p, (size_t)(c.end - c.p));
	mp_buf_release(b);
	mp_buf_init(b);
	ck_assert_int_eq(apply_last(method), WIRE_OK);
}

static void
seal(uint64_t before)
{
	struct mp_buf b = {0};

	collect_put_seal(&b, before);
	apply_call(STREAM_SEAL, &b);
	ck_assert(!collect_survey(f, before).needs_seal);
}

/* Collect the old segments.  The entry `omitted` is missing from the log. */
static struct collection *
collect(uint64_t before, uint64_t omitted)
{
	struct collection *c = collect_new(f, before, true);

	collect_blank(c, 0);
	for (uint64_t i = 1, to; collect_range(c, &i, &to); i++) {
		ck_assert_uint_ge(i, stream_first_needed(f));
		if (i != omitted)
			collect_entry(c, f, &entry[i]);
	}
	return c;
}

static struct mp_buf
build_copy(uint64_t before)
{
	struct collection *c = collect(before, 0);
	struct mp_buf b = {0};

	ck_assert_int_eq(collect_put_copy(c, f, &b), 1);
	collect_free(c);
	return b;
}

/* Run a whole round.  Call `meanwhile` before each copy is applied. */
static void
copy_before(uint64_t before, void (*meanwhile)(void))
{
	struct collection *c;
	struct mp_buf b = {0};
	int more;

	if (collect_survey(f, before).needs_seal)
		seal(before);
	c = collect(before, 0);
	while ((more = collect_put_copy(c, f, &b)) > 0) {
		if (meanwhile != NULL)
			meanwhile();
		apply_call(STREAM_COPY, &b);
	}
	ck_assert_int_eq(more, 0);
	collect_free(c);
	ck_assert_uint_ge(stream_first_needed(f), before);
}

static void
copy_all(void)
{
	copy_before(last + 1, NULL);
}

/* ---- reading ------------------------------------------------------------- */

struct query {
	const char *method;
	uint64_t at, bytes;
	bool is_uncommitted, is_brief;
};

static void
begin_scan(const struct fsm *g, const struct query *q, struct fsm_scan *s)
{
	static uint8_t kept[128]; /* the scan borrows the parameters */
	struct mp_buf b = {0};
	size_t len;

	mp_put_array(&b, 4);
	mp_put_str(&b, "t");
	mp_put_u64(&b, 0);
	mp_put_u64(&b, q->at);
	mp_put_map(&b, q->bytes != 0 ? 3 : 1);
	mp_put_kv_u64(&b, "uncommitted", q->is_uncommitted);
	if (q->bytes != 0) {
		mp_put_kv_u64(&b, "bytes", q->bytes);
		mp_put_kv_u64(&b, "brief", q->is_brief);
	}
	len = b.len;
	memcpy(kept, b.data, len);
	mp_buf_release(&b);
	ck_assert_int_eq(
	    streamscan_begin(g, mp_span(q->method, strlen(q->method)),
		mp_span(kept, len), true, s, NULL),
	    WIRE_OK);
}

/* Offer all entries in the range, as a host without an index does. */
static enum wire_status
end_scan(const struct fsm *g, struct fsm_scan *s, struct mp_buf *found)
{
	struct mp_buf taken = {0};
	enum wire_status st;

	for (uint64_t i = s->index; i != 0 && i <= s->last; i++)
		if (!streamscan_take(g, s, &entry[i], &taken))
			break;
	mp_buf_reset(&reply);
	st = streamscan_end(g, s, &taken, &reply, NULL);
	if (taken.len > 0)
		mp_put_raw(found, taken.data, taken.len);
	mp_buf_release(&taken);
	return st;
}

static void
run_scan(const struct fsm *g, const struct query *q, struct fsm_scan *s,
    struct mp_buf *found)
{
	begin_scan(g, q, s);
	ck_assert(s->index == 0 || s->index >= stream_first_needed(g));
	ck_assert_int_eq(end_scan(g, s, found), WIRE_OK);
}

static struct mp_buf
read_to_end(const struct fsm *g, struct query q)
{
	struct mp_buf found = {0};
	struct fsm_scan s;

	for (run_scan(g, &q, &s, &found); s.count > 0;
	     run_scan(g, &q, &s, &found))
		q.at = s.next;
	return found;
}

static void
update_plain(void)
{
	for (uint64_t i = plain->applied + 1; i <= last; i++)
		if (mp_span_eq(entry[i].method, STREAM_COPY))
			(void)stream_ops.advance(plain, i, entry[i].stamp);
		else
			(void)stream_ops.apply(plain, &entry[i], NULL, NULL);
}

/* Fill the trimmed values of the first batch with zeros, as a copy may. */
static void
blank_trimmed(struct mp_buf *found)
{
	struct mp_cur c = mp_cur(found->data, found->len), values;
	struct mp_span value;
	struct mp_map batch;
	uint64_t offset;
	uint32_t count;

	if (mp_read_mapping(&c, &batch) < 0 ||
	    mp_get(&batch, "values", &values) < 0)
		return;
	ck_assert_int_eq(mp_get_u64(&batch, "offset", &offset), 0);
	ck_assert_int_eq(mp_read_array(&values, &count), 0);
	for (; offset < part()->start; offset++) {
		ck_assert_int_eq(mp_read_bytes(&values, &value), 0);
		memset(found->data + (value.p - found->data), 0, value.len);
	}
}

/* Compare all entries from an offset on.  Return their size. */
static size_t
compare_reads(uint64_t offset, uint64_t bytes, bool is_uncommitted)
{
	struct query q = {
	    "stream.read", offset, 1u << 20, is_uncommitted, false};
	struct mp_buf want, got;
	size_t len;

	update_plain();
	/* A merged segment keeps trimmed records longer. */
	if (f->rules.level < FSM_LEVEL_MARKS)
		ck_assert_uint_eq(f->bytes, plain->bytes);
	ck_assert_uint_eq(part()->start, plain->topic[0]->part[0]->start);
	want = read_to_end(plain, q);
	q.bytes = bytes;
	q.is_brief = draw(2);
	got = read_to_end(replica, q);
	blank_trimmed(&want);
	blank_trimmed(&got);
	len = want.len;
	ck_assert_uint_eq(got.len, len);
	ck_assert(len == 0 || memcmp(got.data, want.data, len) == 0);
	mp_buf_release(&want);
	mp_buf_release(&got);
	return len;
}

static int
find_time(const struct fsm *g, uint64_t time)
{
	const struct query q = {"stream.find", time, 0, false, false};
	struct mp_buf none = {0};
	struct fsm_scan s;

	update_plain();
	run_scan(g, &q, &s, &none);
	return replied("offset");
}

/* ---- tests --------------------------------------------------------------- */

static void
append_values(void)
{
	struct mp_buf b = {0};

	mp_put_str(&b, "append");
	mp_put_array(&b, 2);
	mp_put_str(&b, "t");
	mp_put_array(&b, 2);
	mp_put_str(&b, "one");
	mp_put_bin(&b, &last, sizeof(last));
	apply_call("append", &b);
}

static void
continue_compaction(void)
{
	const struct stream_run *r = &part()->run;

	if (r->id == 0 || draw(20) == 0)
		(void)call("stream.clean", "#", 0);
	else if (r->next < r->end)
		MUST(REWRITE(
		    (int)r->id, (int)r->next, 1 + draw(r->end - r->next)));
	else
		MUST(REPLACE((int)r->id, (int)r->pieces));
}

static void
change_randomly(void)
{
	static const char *const owner[] = {"a", "b"};
	const int who = draw(2), number = 1 + (int)last / 16;

	stamp += (uint64_t)draw(step_ms);
	if (f->rules.level >= FSM_LEVEL_MARKS && draw(3) == 0) {
		update_plain();
		f->log_bytes += SEGMENT_LOG;
		replica->log_bytes = plain->log_bytes = f->log_bytes;
	}
	switch (draw(12)) {
	case 0:
	case 1:
		append_values();
		break;
	case 2: /* usually refused or repeated */
		MUST("stream.append", "# d producer epoch seq", 0, 1, 0,
		    draw(9));
		break;
	case 3:
		MUST(IN_TXN(owner[who], number));
		break;
	case 4:
	case 5:
		subject = owner[who];
		MUST("stream.end", "# commit", number, draw(2));
		subject = "t";
		break;
	case 6:
		MUST("stream.trim", "# #", 0, draw(part()->end / 2 + 1));
		break;
	case 7:
	case 8:
		if (part()->topic->policy.cleanup != STREAM_CLEANUP_DELETE)
			continue_compaction();
		break;
	case 9:
		seal(last);
		break;
	default:
		append(1 + draw(3));
	}
}

static void
check_random_history(void)
{
	for (int step = 0; step < 60; step++) {
		uint64_t start, time;

		for (int n = draw(8); n > 0; n--)
			change_randomly();
		start = stream_first_needed(f);
		copy_before(start + (uint64_t)draw(last + 2 - start),
		    draw(2) ? change_randomly : NULL);
		start = part()->start;
		(void)compare_reads(start, 1u << 20, draw(2));
		(void)compare_reads(
		    start + (uint64_t)draw(part()->end + 1 - start),
		    1 + (uint64_t)draw(300), draw(2));
		time = stamp - (uint64_t)draw(3000);
		ck_assert_int_eq(find_time(f, time), find_time(plain, time));
	}
	ck_assert_uint_gt(collect_last_copy(f), 0);
}

START_TEST(test_random_history_reads_the_same_with_copies)
{
	seed = (uint64_t)_i;
	MUST("stream.configure", "cleanup retention_ms retention_bytes",
	    _i % 2 * STREAM_CLEANUP_BOTH, _i % 3 * 1500, _i % 4 * 1000);
	check_random_history();
}
END_TEST

/*
 * The third state stays at a level without merges.  Time stops for a compacted
 * topic, because its replies contain the stamps of the segments.
 */
START_TEST(test_random_history_reads_the_same_with_merges)
{
	seed = (uint64_t)_i;
	step_ms = _i % 2 == 0 ? 40 : 1;
	set_level(FSM_LEVEL_MARKS);
	MUST("stream.configure", "cleanup", _i % 2 * STREAM_CLEANUP_BOTH);
	check_random_history();
	if (_i % 2 == 0)
		ck_assert_uint_lt(
		    part()->marks, plain->topic[0]->part[0]->marks);
}
END_TEST

START_TEST(test_copy_is_ignored_if_its_segment_has_grown)
{
	struct mp_buf b;

	append(1);
	b = build_copy(last + 1);
	append(1);
	apply_call(STREAM_COPY, &b);
	ck_assert_uint_eq(stream_first_needed(f), 2);
	ck_assert_uint_gt(compare_reads(1, 100, false), 0);
}
END_TEST

START_TEST(test_copied_segment_does_not_grow)
{
	struct mp_buf b;

	append(1);
	b = build_copy(last + 1);
	apply_call(STREAM_COPY, &b);
	append(1);
	ck_assert_uint_eq(part()->marks, 2);
	ck_assert_uint_eq(stream_first_needed(f), last - 1);
}
END_TEST

START_TEST(test_copy_is_ignored_in_a_new_topic_with_the_same_name)
{
	struct mp_buf b;

	append(1);
	b = build_copy(last + 1);
	MUST("stream.delete", "ack", 0);
	MUST("stream.create", "p");
	append(1);
	apply_call(STREAM_COPY, &b);
	ck_assert_uint_eq(collect_last_copy(f), 0);
	ck_assert_uint_eq(stream_first_needed(f), last - 1);
}
END_TEST

/* Apply a copy of the entries with these indexes. */
static void
copy_entries(const uint64_t *index, uint32_t count)
{
	struct mp_buf b = {0};

	mp_put_str(&b, STREAM_COPY);
	mp_put_array(&b, 3);
	mp_put_str(&b, "t");
	mp_put_u64(&b, 0);
	mp_put_array(&b, count);
	for (uint32_t i = 0; i < count; i++) {
		const struct fsm_command *e = &entry[index[i]];

		mp_put_array(&b, 4);
		mp_put_u64(&b, e->index);
		mp_put_u64(&b, e->stamp);
		mp_put_strn(&b, e->method.p, e->method.len);
		mp_put_raw(&b, e->params.p, e->params.len);
	}
	apply_call(STREAM_COPY, &b);
}

START_TEST(test_incomplete_copy_is_ignored)
{
	for (int i = 0; i < 3; i++)
		append(1);
	seal(last);
	append(1);
	copy_entries((uint64_t[]){2, 4}, 2);
	copy_entries((uint64_t[]){3, 4}, 2);
	copy_entries((uint64_t[]){2, 3}, 2);
	copy_entries((uint64_t[]){2, 2, 4}, 3);
	copy_entries((uint64_t[]){6}, 1); /* before the previous segment */
	ck_assert_uint_eq(collect_last_copy(f), 0);
	copy_entries((uint64_t[]){2, 3, 4}, 3);
	ck_assert_uint_eq(stream_first_needed(f), 6);
}
END_TEST

START_TEST(test_collection_reports_a_missing_entry)
{
	struct collection *c;
	struct mp_buf b = {0};

	for (int i = 0; i < 3; i++)
		append(1);
	c = collect(last + 1, 3);
	ck_assert_int_eq(collect_put_copy(c, f, &b), -EBADMSG);
	collect_free(c);
}
END_TEST

START_TEST(test_log_keeps_the_pieces_of_a_run_after_a_copy)
{
	struct mp_buf b;
	uint64_t piece;
	int run;

	append(5);
	MUST("stream.clean", "#", 0);
	run = replied("run");
	MUST(REWRITE(run, 3, 2));
	piece = last;
	b = build_copy(piece);
	apply_call(STREAM_COPY, &b);
	ck_assert_uint_eq(stream_first_needed(f), piece);
	copy_all();
	MUST(REPLACE(run, 1));
	ck_assert_uint_gt(stream_first_needed(f), piece);
	ck_assert_uint_gt(compare_reads(0, 100, false), 0);
}
END_TEST

START_TEST(test_reader_in_a_gap_continues_after_it)
{
	append(2);
	pass_time(1);
	update_plain();
	stream_recover(f, 0);
	stream_recover(replica, 0);
	stream_recover(plain, 0);
	append(2);
	for (uint64_t before = 3; before <= 5; before += 2) {
		copy_before(before, NULL);
		ck_assert_uint_gt(compare_reads(2, 1, false), 0);
		ck_assert_uint_gt(compare_reads(500, 1, false), 0);
		ck_assert_uint_gt(compare_reads(0, 1000, false), 0);
	}
	copy_all();
	ck_assert_uint_gt(compare_reads(0, 1000, false), 0);
}
END_TEST

START_TEST(test_size_limit_deletes_by_the_original_age)
{
	append(1);
	subject = "u";
	MUST("stream.create", "p");
	append(1);
	copy_before(3, NULL);
	last++;
	mp_buf_init(&params[last]);
	mp_put_array(&params[last], 1);
	mp_put_map(&params[last], 1);
	mp_put_kv_u64(&params[last], "retention_bytes", f->bytes / 2);
	ck_assert_int_eq(apply_last("stream.keep"), WIRE_OK);
	ck_assert_uint_eq(part()->marks, 0);
	ck_assert_uint_eq(f->topic[1]->part[0]->marks, 1);
}
END_TEST

START_TEST(test_scan_begins_again_if_its_copy_is_outdated)
{
	const struct query q = {"stream.read", 0, 100, false, false};
	struct mp_buf found = {0};
	struct fsm_scan s;

	append(1);
	copy_all();
	begin_scan(f, &q, &s);
	copy_all();
	ck_assert_int_eq(end_scan(f, &s, &found), WIRE_COMPACTED);
	ck_assert_uint_eq(found.len, 0);
}
END_TEST

START_TEST(test_search_never_skips_a_match_after_a_trim)
{
	MUST("stream.append", "# d time", 0, 900);
	MUST("stream.append", "# d time", 0, 100);
	seal(last);
	MUST("stream.append", "# d time", 0, 900);
	MUST("stream.trim", "# #", 0, 1);
	copy_before(3, NULL);
	ck_assert_int_eq(find_time(f, 500), 2);
}
END_TEST

START_TEST(test_clients_cannot_send_the_entries)
{
	struct fsm_command c;
	struct fsm_traits t;

	append(1);
	copy_all();
	for (uint64_t i = last - 1; i <= last; i++) {
		c = entry[i];
		ck_assert_int_eq(
		    stream_ops.accept(&c, &t, NULL, NULL), WIRE_METHOD);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_copy");
	TCase *t = tcase_create("copies");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_loop_test(
	    t, test_random_history_reads_the_same_with_copies, 0, 24);
	tcase_add_loop_test(
	    t, test_random_history_reads_the_same_with_merges, 0, 16);
	tcase_add_test(t, test_copy_is_ignored_if_its_segment_has_grown);
	tcase_add_test(t, test_copied_segment_does_not_grow);
	tcase_add_test(
	    t, test_copy_is_ignored_in_a_new_topic_with_the_same_name);
	tcase_add_test(t, test_incomplete_copy_is_ignored);
	tcase_add_test(t, test_collection_reports_a_missing_entry);
	tcase_add_test(t, test_log_keeps_the_pieces_of_a_run_after_a_copy);
	tcase_add_test(t, test_reader_in_a_gap_continues_after_it);
	tcase_add_test(t, test_size_limit_deletes_by_the_original_age);
	tcase_add_test(t, test_scan_begins_again_if_its_copy_is_outdated);
	tcase_add_test(t, test_search_never_skips_a_match_after_a_trim);
	tcase_add_test(t, test_clients_cannot_send_the_entries);
	suite_add_tcase(s, t);
	return run_suite(s);
}
