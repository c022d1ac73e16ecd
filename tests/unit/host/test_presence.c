/*
 * test_presence.c - the wait before replicas return to a server.
 */
#include <check.h>

#include "raftd/host/base/presence.h"
#include "tests/common/suite.h"

#define REBUILD_NS 10

static struct presence server;
static uint64_t now_ns;

/* Let time pass.  Return true if the server became steady meanwhile. */
static bool
spend(enum presence_sight sight, unsigned ns)
{
	for (unsigned i = 0; i < ns; i++)
		presence_note(&server, sight, ++now_ns, REBUILD_NS);
	return now_ns >= presence_steady_ns(&server, 0, REBUILD_NS);
}

START_TEST(test_short_absence_only_restarts_the_wait)
{
	server = (struct presence){0};
	for (int i = 0; i < 9; i++) {
		ck_assert(!spend(PRESENCE_AWAY, 1));
		ck_assert(!spend(PRESENCE_HERE, 2 * REBUILD_NS - 1));
	}
	ck_assert(spend(PRESENCE_HERE, 1));
}
END_TEST

START_TEST(test_flapping_server_stops_becoming_steady)
{
	unsigned returns = 0;

	server = (struct presence){0};
	for (int i = 0; i < 99; i++) {
		ck_assert(!spend(PRESENCE_GONE, 3));
		returns += spend(PRESENCE_HERE, 5 * REBUILD_NS);
	}
	ck_assert_uint_eq(returns, 2);
	ck_assert(spend(PRESENCE_HERE, 27 * REBUILD_NS));
	/* After a long stay, the next outage is the first again. */
	ck_assert(spend(PRESENCE_HERE, 256 * REBUILD_NS));
	ck_assert(!spend(PRESENCE_GONE, 3));
	ck_assert(spend(PRESENCE_HERE, 2 * REBUILD_NS));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("presence");
	TCase *t = tcase_create("presence");

	tcase_add_test(t, test_short_absence_only_restarts_the_wait);
	tcase_add_test(t, test_flapping_server_stops_becoming_steady);
	suite_add_tcase(s, t);
	return run_suite(s);
}
