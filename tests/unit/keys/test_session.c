/*
 * test_session.c - sessions, which apply repeated writes only once, and their
 * expiry.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "tests/common/random.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"

#define NONE UINT64_MAX

static struct kvhelp h;

static void
setup(void)
{
	kvhelp_init(&h);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

/*
 * Append to the key "k" in a session.  If since is NONE, the session is
 * permanent.
 */
static enum wire_status
append(const char *session, uint64_t seq, uint64_t ack, uint64_t since,
    const char *value)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, value);
	mp_put_map(&h.params, since == NONE ? 4 : 5);
	mp_put_kv_bool(&h.params, "append", true);
	mp_put_kv_str(&h.params, "session", session);
	mp_put_kv_u64(&h.params, "seq", seq);
	mp_put_kv_u64(&h.params, "ack", ack);
	if (since != NONE)
		mp_put_kv_u64(&h.params, "since", since);
	return kvhelp_apply(&h, "put");
}

static bool
is_duplicate(void)
{
	struct mp_cur c = mp_cur(h.reply.data, h.reply.len);
	struct mp_map m;
	bool duplicate = false;

	ck_assert_int_eq(mp_scan(h.reply.data, h.reply.len), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_bool(&m, "duplicate", &duplicate), 0);
	return duplicate;
}

static void
assert_applied(const char *session, uint64_t seq, uint64_t ack, uint64_t since,
    const char *value)
{
	ck_assert_int_eq(append(session, seq, ack, since, value), WIRE_OK);
	ck_assert(!is_duplicate());
}

static void
assert_duplicate(const char *session, uint64_t seq, uint64_t ack,
    uint64_t since, const char *value)
{
	ck_assert_int_eq(append(session, seq, ack, since, value), WIRE_OK);
	ck_assert(is_duplicate());
}

static void
assert_value(const char *value)
{
	struct mp_cur c;
	struct mp_map m;
	struct mp_span s;

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_str(&h.params, "k");
	ck_assert_int_eq(kvhelp_query(&h, "get"), WIRE_OK);
	c = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_bytes(&m, "value", &s, SIZE_MAX), 0);
	ck_assert_uint_eq(s.len, strlen(value));
	ck_assert_mem_eq(s.p, value, s.len);
}

static int
image_write(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
image_read(void *ctx, void *data, size_t len)
{
	struct mp_span *s = ctx;

	if (len > s->len)
		return -ENODATA;
	memcpy(data, s->p, len);
	s->p += len;
	s->len -= len;
	return 0;
}

/* Save the store, and continue with the loaded copy. */
static void
reload(void)
{
	struct fsm *f = kv_ops.new(1);
	struct fsm_digest a, b;
	struct mp_buf out, again;
	struct mp_span in;

	mp_buf_init(&out);
	mp_buf_init(&again);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &out), 0);
	in = mp_span(out.data, out.len);
	ck_assert_int_eq(kv_ops.load(f, image_read, &in), 0);
	ck_assert_uint_eq(in.len, 0);
	ck_assert_int_eq(kv_ops.save(f, image_write, &again), 0);
	ck_assert_uint_eq(out.len, again.len);
	ck_assert_mem_eq(out.data, again.data, out.len);
	a = kv_ops.digest(h.f);
	b = kv_ops.digest(f);
	ck_assert(a.hi == b.hi && a.lo == b.lo);
	kv_ops.free(h.f);
	h.f = f;
	mp_buf_release(&out);
	mp_buf_release(&again);
}

START_TEST(test_repeated_request_returns_the_first_result)
{
	assert_applied("s", 1, 1, 0, "a");
	assert_applied("s", 2, 1, 0, "b");
	assert_duplicate("s", 1, 1, 0, "a");
	assert_duplicate("s", 2, 1, 0, "b");
	assert_value("ab");
	ck_assert_uint_eq(kv_ops.rev(h.f), 2);
}
END_TEST

START_TEST(test_sessions_are_independent)
{
	assert_applied("s", 1, 1, 0, "a");
	assert_applied("t", 1, 1, 0, "a");
	assert_applied("st", 1, 1, NONE, "a");
	assert_duplicate("t", 1, 1, 0, "a");
	assert_value("aaa");
}
END_TEST

START_TEST(test_repeated_request_returns_the_first_error)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, "word");
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	for (int i = 0; i < 2; i++) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 3);
		mp_put_str(&h.params, "k");
		mp_put_u64(&h.params, 1);
		mp_put_map(&h.params, 2);
		mp_put_kv_str(&h.params, "session", "s");
		mp_put_kv_u64(&h.params, "seq", 1);
		ck_assert_int_eq(kvhelp_apply(&h, "incr"), WIRE_DATA);
		ck_assert(strstr(h.err.message, "decimal") != NULL);
		if (i == 0) {
			/* A second attempt would succeed, but the session
			 * repeats the first result. */
			mp_buf_reset(&h.params);
			mp_put_array(&h.params, 2);
			mp_put_str(&h.params, "k");
			mp_put_str(&h.params, "7");
			ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
		}
	}
	assert_value("7");
}
END_TEST

START_TEST(test_sequence_numbers_may_arrive_in_any_order)
{
	assert_applied("s", 3, 1, 0, "c");
	assert_applied("s", 1, 1, 0, "a");
	assert_applied("s", 2, 1, 0, "b");
	assert_duplicate("s", 3, 1, 0, "c");
	assert_duplicate("s", 1, 1, 0, "a");
	assert_value("cab");
}
END_TEST

START_TEST(test_acknowledged_number_is_refused)
{
	assert_applied("s", 1, 1, 0, "a");
	assert_applied("s", 2, 2, 0, "b");
	ck_assert_int_eq(append("s", 1, 1, 0, "a"), WIRE_SESSION);
	assert_duplicate("s", 2, 2, 0, "b");
	assert_value("ab");
}
END_TEST

START_TEST(test_different_request_with_the_same_number_is_refused)
{
	assert_applied("s", 1, 1, 0, "a");
	ck_assert_int_eq(append("s", 1, 1, 0, "b"), WIRE_USAGE);
	assert_value("a");
}
END_TEST

START_TEST(test_idle_session_expires_permanently)
{
	uint64_t since = h.stamp;

	assert_applied("s", 1, 1, since, "a");
	h.stamp += SESSION_IDLE_MS - 1;
	assert_duplicate("s", 1, 1, since, "a");
	h.stamp += SESSION_IDLE_MS;
	ck_assert_int_eq(append("s", 1, 1, since, "a"), WIRE_SESSION);
	ck_assert_int_eq(append("s", 2, 2, since, "b"), WIRE_SESSION);
	assert_value("a");
	assert_applied("s2", 1, 1, since + 1, "b");
	assert_value("ab");
}
END_TEST

START_TEST(test_session_with_a_future_start_is_refused)
{
	ck_assert_int_eq(append("s", 1, 1, h.stamp + 1, "a"), WIRE_SESSION);
	ck_assert_uint_eq(kv_ops.rev(h.f), 0);
}
END_TEST

START_TEST(test_permanent_session_expires_after_an_unused_day)
{
	assert_applied("id:job", 1, 0, NONE, "a");
	h.stamp += SESSION_LASTING_MS - 1;
	assert_duplicate("id:job", 1, 0, NONE, "a");
	h.stamp += SESSION_LASTING_MS;
	assert_applied("id:job", 1, 0, NONE, "a");
	assert_value("aa");
}
END_TEST

START_TEST(test_full_table_deletes_the_longest_idle_session)
{
	char name[16];
	unsigned i;

	for (i = 0; i < SESSION_COUNT_MAX; i++) {
		(void)snprintf(name, sizeof(name), "s%u", i);
		assert_applied(name, 1, 1, h.stamp, "");
	}
	assert_duplicate("s0", 1, 1, h.stamp, "");
	assert_applied("id:job", 1, 0, NONE, "");
	assert_applied("last", 1, 1, h.stamp, "");
	assert_duplicate("s0", 1, 1, h.stamp, "");
	/* The store has forgotten s1, so no session with that start time or an
	 * earlier one can begin. */
	ck_assert_int_eq(append("s1", 1, 1, h.stamp, ""), WIRE_SESSION);
	ck_assert_int_eq(append("new", 1, 1, h.stamp, ""), WIRE_SESSION);
	h.stamp++;
	assert_applied("new", 1, 1, h.stamp, "");
	assert_duplicate("id:job", 1, 0, NONE, "");
	reload();
}
END_TEST

START_TEST(test_permanent_sessions_are_never_replaced)
{
	char name[16];
	unsigned i;

	for (i = 0; i < SESSION_COUNT_MAX; i++) {
		(void)snprintf(name, sizeof(name), "s%u", i);
		assert_applied(name, 1, 0, NONE, "");
	}
	ck_assert_int_eq(append("one more", 1, 0, NONE, ""), WIRE_BUSY);
	assert_duplicate("s0", 1, 0, NONE, "");
	assert_applied("timed", 1, 1, 0, "");
}
END_TEST

START_TEST(test_number_of_results_of_a_session_is_limited)
{
	uint64_t i;

	for (i = 1; i <= SESSION_OUTCOMES_MAX; i++)
		assert_applied("s", i, 1, 0, "");
	ck_assert_int_eq(append("s", i, 1, 0, ""), WIRE_BUSY);
	assert_applied("s", i, 2, 0, "");
	assert_duplicate("s", 2, 2, 0, "");
}
END_TEST

/* Put a long value in a session, and request the previous value. */
static void
put_long_value(uint64_t seq)
{
	char value[4096];

	memset(value, 'v', sizeof(value));
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_bin(&h.params, value, sizeof(value));
	mp_put_map(&h.params, 3);
	mp_put_kv_bool(&h.params, "prev", true);
	mp_put_kv_str(&h.params, "session", "s");
	mp_put_kv_u64(&h.params, "seq", seq);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
}

/*
 * A store that applied the write returns the complete result for a repeated
 * request.  A store that loaded it from a saved state omits long parts, and
 * says so.
 */
START_TEST(test_long_result_is_shortened_only_after_loading)
{
	struct mp_cur c, prev;
	struct mp_map m;
	struct mp_buf first;
	bool shortened = false;

	put_long_value(1);
	put_long_value(2);
	ck_assert(!is_duplicate());
	first = h.reply;
	mp_buf_init(&h.reply);
	put_long_value(2);
	ck_assert(is_duplicate());
	ck_assert_uint_eq(h.reply.len, first.len);
	c = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "prev", &prev), 0);
	ck_assert_int_eq(mp_peek(&prev), MP_MAP);
	reload();
	put_long_value(2);
	ck_assert(is_duplicate());
	c = mp_cur(h.reply.data, h.reply.len);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "prev", &prev), 0);
	ck_assert_int_eq(mp_peek(&prev), MP_NIL);
	ck_assert_int_eq(mp_get_bool(&m, "shortened", &shortened), 0);
	ck_assert(shortened);
	mp_buf_release(&first);
}
END_TEST

START_TEST(test_saved_sessions_still_detect_duplicates)
{
	assert_applied("s", 1, 1, 0, "a");
	assert_applied("id:job", 1, 0, NONE, "b");
	h.stamp += 5;
	assert_applied("s", 2, 1, 0, "c");
	assert_applied("t", 1, 1, 1000, "d");
	reload();
	assert_duplicate("s", 1, 1, 0, "a");
	assert_duplicate("id:job", 1, 0, NONE, "b");
	assert_duplicate("t", 1, 1, 1000, "d");
	assert_value("abcd");
	h.stamp += SESSION_IDLE_MS;
	ck_assert_int_eq(append("t", 1, 1, 1000, "d"), WIRE_SESSION);
	reload();
	ck_assert_int_eq(append("t", 1, 1, 1000, "d"), WIRE_SESSION);
	assert_value("abcd");
}
END_TEST

START_TEST(test_a_session_is_part_of_the_digest)
{
	struct fsm_digest a, b;

	assert_applied("s", 1, 1, 0, "");
	a = kv_ops.digest(h.f);
	assert_duplicate("s", 1, 1, 0, "");
	b = kv_ops.digest(h.f);
	ck_assert(a.hi == b.hi && a.lo == b.lo);
	ck_assert_int_eq(append("t", 1, 1, NONE, ""), WIRE_OK);
	b = kvstore_recount(h.f);
	ck_assert(a.hi != b.hi || a.lo != b.lo);
}
END_TEST

START_TEST(test_invalid_session_options_are_refused)
{
	ck_assert_int_eq(append("", 1, 1, 0, "a"), WIRE_USAGE);
	ck_assert_int_eq(append("s", 0, 0, 0, "a"), WIRE_USAGE);
	ck_assert_int_eq(append("s", 1, 2, 0, "a"), WIRE_USAGE);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, "v");
	mp_put_map(&h.params, 1);
	mp_put_kv_u64(&h.params, "seq", 1);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_USAGE);
	ck_assert_uint_eq(kv_ops.rev(h.f), 0);
}
END_TEST

static uint64_t
random_below(uint64_t *rng, uint64_t n)
{
	return random_xor(rng) % n;
}

/*
 * Use or create a random session of either kind.  Sometimes advance the clock,
 * so that idle sessions expire.
 */
static void
use_random_session(uint64_t *rng)
{
	char name[16];
	uint64_t n = random_below(rng, 40);

	h.stamp +=
	    random_below(rng, 30) == 0 ? 3000000 : random_below(rng, 1000);
	(void)snprintf(name, sizeof(name), "s%u", (unsigned)n);
	/* A repeated number is a different request here and changes nothing.  A
	 * session with a start time may be forgotten already. */
	(void)append(name, 1 + random_below(rng, 50), random_below(rng, 2),
	    n % 2 == 0 ? NONE : h.stamp, "x");
}

/*
 * An image contains the sessions that existed when its reading began, even if
 * sessions are used, created and deleted in the meantime.
 */
START_TEST(test_image_excludes_later_session_changes)
{
	uint64_t rng = 0x9e3779b97f4a7c15u * (uint64_t)(_i + 1);
	struct mp_buf whole, read;

	mp_buf_init(&whole);
	mp_buf_init(&read);
	for (int round = 0; round < 30; round++) {
		int more = 1;

		for (int i = 0; i < 60; i++)
			use_random_session(&rng);
		mp_buf_reset(&whole);
		mp_buf_reset(&read);
		ck_assert_int_eq(kv_ops.save(h.f, image_write, &whole), 0);
		ck_assert_int_eq(kv_ops.image(h.f), 0);
		while (more > 0) {
			more = kv_ops.image_read(
			    h.f, &read, read.len + random_below(&rng, 300));
			ck_assert_int_ge(more, 0);
			for (uint64_t n = random_below(&rng, 6); n > 0; n--)
				use_random_session(&rng);
		}
		kv_ops.image_end(h.f);
		ck_assert_uint_eq(read.len, whole.len);
		ck_assert_mem_eq(read.data, whole.data, read.len);
	}
	mp_buf_release(&whole);
	mp_buf_release(&read);
}
END_TEST

/* Append an entry to the topic "t" if the write `earlier` has succeeded. */
static enum wire_status
append_after(uint64_t seq, uint64_t ack, uint64_t earlier)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "t");
	mp_put_array(&h.params, 1);
	mp_put_str(&h.params, "v");
	mp_put_map(&h.params, 4);
	mp_put_kv_str(&h.params, "session", "s");
	mp_put_kv_u64(&h.params, "seq", seq);
	mp_put_kv_u64(&h.params, "ack", ack);
	mp_put_kv_u64(&h.params, "if_seq", earlier);
	return kvhelp_apply(&h, "append");
}

START_TEST(test_if_seq_requires_a_stored_success)
{
	ck_assert_int_eq(append_after(2, 1, 1), WIRE_USAGE); /* level 16 */
	kvhelp_rules(&h, FSM_LEVEL_LAST, 0);
	/* 2 overtakes 1.  It stays refused, and so does 3 after it. */
	ck_assert_int_eq(append_after(2, 1, 1), WIRE_CONDITION);
	assert_applied("s", 1, 1, NONE, "a");
	ck_assert_int_eq(append_after(2, 1, 1), WIRE_CONDITION);
	ck_assert_int_eq(append_after(3, 1, 2), WIRE_CONDITION);
	ck_assert_int_eq(append_after(4, 1, 4), WIRE_CONDITION);
	ck_assert_uint_eq(h.f->keys, 1);

	ck_assert_int_eq(append_after(5, 1, 1), WIRE_OK);
	ck_assert(!is_duplicate());
	/* An acknowledged outcome is gone, but a retry does not need it. */
	ck_assert_int_eq(append_after(6, 5, 1), WIRE_CONDITION);
	ck_assert_int_eq(append_after(5, 5, 1), WIRE_OK);
	ck_assert(is_duplicate());
	ck_assert_uint_eq(h.f->keys, 2);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("session");
	TCase *tc = tcase_create("session");

	tcase_set_timeout(tc, 60);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_if_seq_requires_a_stored_success);
	tcase_add_test(tc, test_repeated_request_returns_the_first_result);
	tcase_add_test(tc, test_sessions_are_independent);
	tcase_add_test(tc, test_repeated_request_returns_the_first_error);
	tcase_add_test(tc, test_sequence_numbers_may_arrive_in_any_order);
	tcase_add_test(tc, test_acknowledged_number_is_refused);
	tcase_add_test(
	    tc, test_different_request_with_the_same_number_is_refused);
	tcase_add_test(tc, test_idle_session_expires_permanently);
	tcase_add_test(tc, test_session_with_a_future_start_is_refused);
	tcase_add_test(tc, test_permanent_session_expires_after_an_unused_day);
	tcase_add_test(tc, test_full_table_deletes_the_longest_idle_session);
	tcase_add_test(tc, test_permanent_sessions_are_never_replaced);
	tcase_add_test(tc, test_number_of_results_of_a_session_is_limited);
	tcase_add_test(tc, test_long_result_is_shortened_only_after_loading);
	tcase_add_test(tc, test_saved_sessions_still_detect_duplicates);
	tcase_add_loop_test(
	    tc, test_image_excludes_later_session_changes, 0, 10);
	tcase_add_test(tc, test_a_session_is_part_of_the_digest);
	tcase_add_test(tc, test_invalid_session_options_are_refused);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
