/*
 * test_raft_reads.c - which voters a leader asks to confirm a read.
 */
#include "tests/common/suite.h"
#include "tests/unit/core/corehelp.h"

#define DELAY_NS UINT64_C(2000000)
#define BIT(id) (1u << (id))

static struct core c;
static uint64_t read_id, last_round;

/* Return the receivers of the heartbeats of the last step. */
static unsigned
get_asked(void)
{
	const struct raft_msg *m;
	unsigned asked = 0;

	for (unsigned i = 0; (m = core_sent(&c, RAFT_HEARTBEAT, i)) != NULL;
	     i++) {
		asked |= BIT(m->to);
		last_round = m->u.heartbeat.round;
	}
	return asked;
}

static unsigned
start_read(void)
{
	core_read(&c, ++read_id);
	ck_assert_uint_eq(c.out.read_count, 0);
	return get_asked();
}

static void
confirm(uint64_t from)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY,
	    .from = from,
	    .term = core_status(&c).hard.term};

	m.u.heartbeat_reply.round = last_round;
	core_message(&c, m);
	ck_assert_uint_eq(c.out.read_count, 1);
	ck_assert(c.out.read[0].ok);
}

/* Server 3 is the first to confirm a read. */
static void
setup(void)
{
	core_init(&c, 3);
	c.opt.read_delay.ns = DELAY_NS;
	core_start(&c);
	core_lead(&c);
	core_persist(&c);
	core_ack(&c, 2, 1, 1);
	ck_assert_uint_eq(start_read(), BIT(2) | BIT(3));
	confirm(3);
}

static void
teardown(void)
{
	core_stop(&c);
}

START_TEST(test_reads_ask_only_a_majority_while_it_is_quick)
{
	ck_assert_uint_eq(start_read(), BIT(3));
	confirm(3);
	ck_assert_uint_eq(start_read(), BIT(3));
	core_tick(&c, DELAY_NS / 2);
	confirm(3);
	ck_assert_uint_eq(start_read(), BIT(2) | BIT(3));
}
END_TEST

START_TEST(test_silent_voter_delays_only_one_read)
{
	ck_assert_uint_eq(start_read(), BIT(3));
	ck_assert_uint_eq(c.out.deadline.ns, c.now.ns + DELAY_NS);
	core_tick(&c, DELAY_NS - 1);
	ck_assert_uint_eq(get_asked(), 0);
	core_tick(&c, 1);
	ck_assert_uint_eq(get_asked(), BIT(2));
	ck_assert_uint_gt(c.out.deadline.ns, c.now.ns + DELAY_NS);
	confirm(2);
	ck_assert_uint_eq(start_read(), BIT(2) | BIT(3));
	confirm(2);
	ck_assert_uint_eq(start_read(), BIT(2));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("raft_reads");
	TCase *t = tcase_create("reads");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_reads_ask_only_a_majority_while_it_is_quick);
	tcase_add_test(t, test_silent_voter_delays_only_one_read);
	suite_add_tcase(s, t);
	return run_suite(s);
}
