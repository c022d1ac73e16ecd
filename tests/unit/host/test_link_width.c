/*
 * test_link_width.c - test the bandwidth of a link that lets a burst pass.
 */
#include <check.h>
#include <sys/param.h>

#include "raftd/host/members/link_probes.h"
#include "raftd/host/members/link_width.h"
#include "tests/common/suite.h"

#define TRIP_NS (MS_NS / 5)

static struct host host;
static uint64_t now_ns = 1000 * MS_NS;
static uint64_t queued; /* probes that wait for the link */
static struct probe last;

static uint64_t
clock_cb(void *ctx)
{
	(void)ctx;
	return now_ns;
}

static size_t
backlog_cb(void *ctx, uint64_t peer)
{
	(void)ctx, (void)peer;
	return 0;
}

static void
send_cb(void *ctx, uint64_t peer, const struct piece *piece, unsigned count)
{
	struct frame f;
	uint32_t group;

	(void)ctx, (void)peer, (void)count;
	ck_assert_int_eq(frame_parse(piece->p, piece->len, &f), 0);
	ck_assert_int_eq(probe_read(&f, &group, &last), 0);
	queued++;
}

/* The link takes `padding_ns` for each probe beyond the first `burst`. */
START_TEST(test_trains_measure_a_link_and_do_not_stall_it)
{
	static const struct {
		uint64_t padding_ns, burst;
	} row[] = {{3300000, 0}, {3300000, 8}, {3300000, 256}, {3300000, 512},
	    {330000, 0}, {330000, 256}, {33000, 256}};
	const uint64_t padding_ns = row[_i].padding_ns;
	struct peer p = {.id = 2, .times.usual_ns = TRIP_NS};
	uint64_t burst = row[_i].burst, total = 0;

	host.env = (struct host_env){.clock = clock_cb,
	    .peer_backlog = backlog_cb,
	    .peer_send = send_cb};
	host.group_id = 1;
	host.st.config.count = 3;
	width_begin_test(&host, &p);
	while (queued > 0) {
		const uint64_t passed = MIN(burst, queued);
		const uint64_t ns = (queued - passed) * padding_ns;

		/* Heartbeats wait behind the trains to both followers. */
		ck_assert_uint_lt(2 * ns, 250 * MS_NS);
		total += queued;
		ck_assert_uint_le(total * PROBE_PADDING_LEN, 8 << 20);
		burst -= passed;
		queued = 0;
		now_ns += TRIP_NS + ns;
		ck_assert(width_handle_echo(&host, &p, last.sent_ns));
	}
	ck_assert_uint_eq(p.times.width.padding_ns, padding_ns);
	mp_buf_release(&host.wire);
}
END_TEST

static uint64_t
millicores_cb(void *ctx)
{
	(void)ctx;
	return 1000;
}

/* Run the probes for a minute.  Return the number of tests that begin. */
static unsigned
count_tests(struct peer *p)
{
	unsigned tests = 0;

	for (uint64_t ns = 0; ns < 60000 * MS_NS; ns += PROBE_INTERVAL_NS) {
		now_ns += PROBE_INTERVAL_NS;
		host.now.mono_ns = p->heard_ns = now_ns;
		queued = 0;
		probes_send(&host, false);
		ck_assert_uint_ge(queued, 1);
		tests += queued > 1;
	}
	return tests;
}

START_TEST(test_only_slow_links_are_tested_and_rarely)
{
	struct peer *p = &host.peer[0];

	host.env = (struct host_env){.clock = clock_cb,
	    .millicores = millicores_cb,
	    .peer_backlog = backlog_cb,
	    .peer_send = send_cb};
	host.group_id = 1;
	host.opt.id = 1;
	host.st.config.count = 2;
	host.st.config.member[0].id = 1;
	host.st.config.member[1].id = p->id = 2;
	host.peer_count = 1;
	p->link_up = p->linked_in = p->times.reads_probes = true;
	ck_assert_uint_eq(count_tests(p), 0);
	p->times.slow_ns = 250 * MS_NS;
	ck_assert_uint_eq(count_tests(p), 3); /* after 0, 8 and 40 seconds */
	p->times.slow_ns = 0;
	ck_assert_uint_eq(count_tests(p) + count_tests(p), 0);
	mp_buf_release(&host.wire);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("link_width");
	TCase *t = tcase_create("trains");

	tcase_add_loop_test(
	    t, test_trains_measure_a_link_and_do_not_stall_it, 0, 7);
	tcase_add_test(t, test_only_slow_links_are_tested_and_rarely);
	suite_add_tcase(s, t);
	return run_suite(s);
}
