/*
 * test_write_window.c - the size of the window on links of all kinds.
 *
 * A client always has more writes.  They cross one link in order, and are then
 * confirmed after a fixed delay.
 */
#include <check.h>
#include <sys/param.h>

#include "raftd/host/requests/request.h"
#include "raftd/host/requests/write_window.h"
#include "tests/common/suite.h"

#define MS UINT64_C(1000000)
#define SETTLED_MS 10000
#define END_MS 30000
#define OPEN_MAX 8192

static const struct link {
	uint64_t bytes_per_ms, delay_ms;
	uint32_t write_len;
	uint64_t wait_ms_max; /* of a write, after the first seconds */
	uint64_t sync_ms;     /* the part of the delay that no probe shows */
} links[] = {
    {6000, 1, 1000000, 200, 0},
    {6000, 1, 100000, 160, 0},
    {6000, 1, 1000, 160, 0},
    {1000, 1, 10000, 400, 0}, /* 1.4 times the time of WINDOW_MIN */
    {100000, 1, 1000000, 160, 0},
    /* The target includes two round trips. */
    {100000, 80, 1000000, 320, 0},
    {10000, 80, 10000, 320, 0},
    {10000, 400, 10000, 1050, 0},
    /* So does it on a slow disk, even if all writes are large. */
    {100000, 300, 1000000, 800, 299},
    {10000, 300, 10000, 800, 299},
};

static struct {
	struct request request;
	uint64_t begun_ns, done_ns;
} writes[OPEN_MAX];

START_TEST(test_window_fills_the_link_with_a_short_queue)
{
	const struct link *l = &links[_i];
	uint64_t first = 1, next = 1, free_ns = 0, settled = 0, wait_ns = 0;
	struct window_clock now = {0, 0};
	struct write_window w = {0};

	window_reset(&w, 1);
	for (now.ns = MS; now.ns < END_MS * MS; now.ns += MS) {
		for (;
		     first < next && writes[first % OPEN_MAX].done_ns <= now.ns;
		     first++) {
			now.applied += l->write_len;
			window_end_write(
			    &w, &writes[first % OPEN_MAX].request, true, now);
			if (now.ns < SETTLED_MS * MS)
				continue;
			settled += l->write_len;
			wait_ns = MAX(wait_ns,
			    now.ns - writes[first % OPEN_MAX].begun_ns);
		}
		window_note_unsent(&w, free_ns > now.ns, now.ns);
		for (; next - first < OPEN_MAX; next++) {
			struct request *r = &writes[next % OPEN_MAX].request;

			*r = (struct request){.id = next, .len = l->write_len};
			if (!window_has_room(&w, r, now.ns))
				break;
			window_begin_write(&w, r);
			free_ns = MAX(free_ns, now.ns) +
				  l->write_len * MS / l->bytes_per_ms;
			writes[next % OPEN_MAX].begun_ns = now.ns;
			writes[next % OPEN_MAX].done_ns =
			    free_ns + l->delay_ms * MS;
		}
		window_end_turn(&w, (l->delay_ms - l->sync_ms) * MS, now);
	}
	ck_assert_uint_le(wait_ns / MS, l->wait_ms_max);
	ck_assert_uint_ge(
	    100 * settled / (END_MS - SETTLED_MS) / l->bytes_per_ms, 95);
}
END_TEST

START_TEST(test_one_slow_write_does_not_raise_the_target)
{
	struct window_clock now = {MS, 0};
	struct write_window w = {0};

	window_reset(&w, 1);
	for (uint64_t id = 1; id <= 2; id++) {
		struct request r = {.id = id, .len = 100};

		ck_assert_uint_eq(w.trip.ns + w.lone.ns, 0);
		window_begin_write(&w, &r);
		window_end_turn(&w, 0, now);
		now.ns += 1000 * MS;
		window_end_write(&w, &r, true, now);
	}
	ck_assert_uint_eq(w.trip.ns, 1000 * MS);
}
END_TEST

/* Time a write, while the group also applies `others` bytes. */
static void
time_write(struct write_window *w, uint32_t len, uint64_t others, uint64_t ms)
{
	struct request r = {.id = 1, .len = len};

	window_begin_write(w, &r);
	window_end_turn(w, 0, (struct window_clock){MS, 0});
	window_end_write(
	    w, &r, true, (struct window_clock){MS + ms * MS, len + others});
}

START_TEST(test_write_behind_other_servers_shrinks_the_window)
{
	struct write_window w = {0};

	window_reset(&w, 1);
	time_write(&w, 1000000, 0, 1000);
	ck_assert_uint_eq(w.size, WINDOW_FIRST);
	for (int i = 0; i < 2; i++)
		time_write(&w, 100, 10000000, 1000);
	ck_assert_uint_eq(w.trip.ns + w.lone.ns, 0);
	ck_assert_uint_lt(w.size, WINDOW_MIN);
}
END_TEST

START_TEST(test_only_two_quick_large_writes_raise_the_size)
{
	struct write_window w = {0};

	window_reset(&w, 1);
	time_write(&w, 1000000, 0, 1000);
	time_write(&w, 1000000, 0, 1);
	ck_assert_uint_eq(w.size, WINDOW_FIRST);
	time_write(&w, 1000000, 0, 1);
	ck_assert_uint_gt(w.size, WINDOW_FIRST);
	time_write(&w, 100, 0, 5);
	ck_assert_uint_eq(w.confirmed_ns, 2 * MS);
}
END_TEST

START_TEST(test_old_measurement_allows_no_large_burst)
{
	struct request r = {.len = 1000000};
	struct write_window w = {0};

	window_reset(&w, 1);
	w.size = WINDOW_MAX;
	w.open = 2 * (uint64_t)WINDOW_FIRST;
	ck_assert(window_has_room(&w, &r, WINDOW_KEEP_NS));
	ck_assert(!window_has_room(&w, &r, WINDOW_KEEP_NS + 1));
}
END_TEST

START_TEST(test_small_writes_pass_a_full_window_up_to_a_limit)
{
	struct request large = {.len = 1000000}, small = {.len = 896};
	struct write_window w = {0};
	uint32_t passed = 0;

	window_reset(&w, 1);
	window_begin_write(&w, &large);
	ck_assert(!window_has_room(&w, &large, 0));
	for (; passed < 1000 && window_has_room(&w, &small, 0); passed++)
		window_begin_write(&w, &small);
	ck_assert_uint_eq(passed, WINDOW_MIN / 1024);
}
END_TEST

START_TEST(test_each_key_of_a_transaction_counts)
{
	const struct request put = {.len = 100, .touches = 1};
	const struct request txn = {.len = 100, .touches = 100};

	ck_assert_uint_gt(window_cost(&txn), 50 * window_cost(&put));
}
END_TEST

START_TEST(test_large_writes_wait_until_a_follower_has_caught_up)
{
	struct request large = {.len = 100000}, small = {.len = 100};
	struct write_window w = {0};

	window_reset(&w, 1);
	window_note_unsent(&w, 4000000, MS);
	ck_assert(!window_has_room(&w, &large, MS));
	ck_assert(window_has_room(&w, &small, MS));
	window_note_unsent(&w, 0, 2 * MS);
	ck_assert(window_has_room(&w, &large, 2 * MS));
}
END_TEST

START_TEST(test_slow_follower_costs_little_time)
{
	struct request large = {.len = 100000};
	struct write_window w = {0};
	uint64_t waited_ms = 0;

	window_reset(&w, 1);
	/* A fast network card never waits. */
	w.size = _i == 0 ? WINDOW_FIRST : WINDOW_MAX;
	for (uint64_t ms = 1; ms <= END_MS; ms++) {
		w.confirmed_ns = ms * MS;
		window_note_unsent(&w, 4000000, ms * MS);
		waited_ms += !window_has_room(&w, &large, ms * MS);
	}
	ck_assert_uint_le(waited_ms, _i == 0 ? END_MS / 25 : 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("write_window");
	TCase *t = tcase_create("write_window");

	tcase_add_loop_test(t, test_window_fills_the_link_with_a_short_queue, 0,
	    sizeof(links) / sizeof(links[0]));
	tcase_add_test(t, test_write_behind_other_servers_shrinks_the_window);
	tcase_add_test(t, test_only_two_quick_large_writes_raise_the_size);
	tcase_add_test(t, test_old_measurement_allows_no_large_burst);
	tcase_add_test(t, test_one_slow_write_does_not_raise_the_target);
	tcase_add_test(t, test_small_writes_pass_a_full_window_up_to_a_limit);
	tcase_add_test(t, test_each_key_of_a_transaction_counts);
	tcase_add_test(
	    t, test_large_writes_wait_until_a_follower_has_caught_up);
	tcase_add_loop_test(t, test_slow_follower_costs_little_time, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
