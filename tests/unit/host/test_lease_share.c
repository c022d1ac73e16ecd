/*
 * test_lease_share.c - one user cannot take the whole reserve of leases.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define LIMIT 1000
#define RESERVE 256
#define LEAKY 1
#define CAREFUL 2
#define HOUR "[3600000]"

static uint64_t user; /* of the next requests */

static uint64_t
get_user(void *, uint64_t)
{
	return user;
}

/* Report a small table, so that few grants reach its reserve. */
static uint32_t
get_grants_left(const struct fsm *, uint32_t *reserve)
{
	struct fsm_entries entries;

	host_count_entries(server.host, &entries);
	ck_assert_int_le(entries.count[FSM_LEASES], LIMIT + RESERVE);
	*reserve = RESERVE;
	return LIMIT + RESERVE - (uint32_t)entries.count[FSM_LEASES];
}

static void
adapt_server(void)
{
	static struct fsm_key_ops keys;
	static struct fsm_ops ops;

	ops = *server.host->ops;
	keys = *ops.keys;
	keys.grants_left = get_grants_left;
	ops.keys = &keys;
	server.host->ops = &ops;
	server.host->env.client_user = get_user;
}

static void
setup(void)
{
	start_server(false);
	adapt_server();
}

/* Grant up to `max` leases.  Return how many the user has got. */
static unsigned
take(uint64_t who, unsigned max)
{
	unsigned count = 0;

	user = who;
	while (count < max && ask(&anyone, "lease.grant", HOUR) == WIRE_OK)
		count++;
	ck_assert(count == max || refusal.status == WIRE_BUSY);
	return count;
}

static void
revoke_range(unsigned first, unsigned last)
{
	for (unsigned id = first; id <= last; id++)
		must(&anyone, "lease.revoke", format("[%u]", id));
}

START_TEST(test_one_user_gets_the_table_and_half_of_the_reserve)
{
	ck_assert_uint_eq(take(LEAKY, 2 * LIMIT), LIMIT + RESERVE / 2);
	ck_assert(last_reply_has("reserved for other users"));
	ck_assert_uint_eq(take(CAREFUL, LIMIT), RESERVE / 4);
}
END_TEST

START_TEST(test_leases_below_the_limit_do_not_count)
{
	ck_assert_uint_eq(take(CAREFUL, LIMIT), LIMIT);
	ck_assert_uint_eq(take(LEAKY, LIMIT), RESERVE / 2);
	ck_assert_uint_ge(take(CAREFUL, LIMIT), RESERVE / 4 - 1);
}
END_TEST

START_TEST(test_open_grants_count)
{
	const uint64_t replies = server.replies;

	user = LEAKY;
	for (int i = 0; i < 2 * LIMIT; i++)
		(void)submit(&anyone, "lease.grant", HOUR);
	await_replies(replies + 2 * (uint64_t)LIMIT);
	ck_assert_uint_ge(take(CAREFUL, LIMIT), RESERVE / 4);
}
END_TEST

START_TEST(test_ended_leases_do_not_count)
{
	unsigned id = take(LEAKY, 2 * LIMIT);

	for (int i = 0; i < 4 * RESERVE; i++) {
		ck_assert_uint_eq(take(CAREFUL, 1), 1);
		id++;
		revoke_range(id, id);
	}
	revoke_range(LIMIT + 1, LIMIT + RESERVE / 2);
	ck_assert_uint_ge(take(LEAKY, LIMIT), RESERVE / 2 - 1);
}
END_TEST

START_TEST(test_failed_grants_do_not_count)
{
	ck_assert_uint_eq(take(LEAKY, LIMIT), LIMIT);
	for (int i = 0; i < RESERVE; i++)
		ck_assert_int_eq(
		    ask(&anyone, "lease.grant", "[1000,{'lease':1}]"),
		    WIRE_CONDITION);
	ck_assert_uint_eq(take(LEAKY, LIMIT), RESERVE / 2);
}
END_TEST

START_TEST(test_room_below_the_limit_ends_the_refusals)
{
	(void)take(LEAKY, 2 * LIMIT);
	revoke_range(1, RESERVE);
	ck_assert_uint_eq(take(LEAKY, LIMIT), RESERVE);
}
END_TEST

START_TEST(test_restart_leaves_room_for_other_users)
{
	const struct host_options o = server_options("peer:1", 1);

	(void)take(LEAKY, 2 * LIMIT);
	/* This request is still open when the server stops. */
	user = CAREFUL;
	(void)submit(&anyone, "lease.grant", HOUR);
	server_close(&server);
	ck_assert_int_eq(server_open_as(&server, mem, &o, NULL), 0);
	ck_assert(becomes_leader(&server));
	must(&anyone, "put", "['k','v']");
	adapt_server();
	ck_assert_uint_eq(take(LEAKY, LIMIT), RESERVE / 4);
	ck_assert_uint_eq(take(CAREFUL, LIMIT), RESERVE / 8);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lease_share");
	TCase *t = tcase_create("lease_share");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_one_user_gets_the_table_and_half_of_the_reserve);
	tcase_add_test(t, test_leases_below_the_limit_do_not_count);
	tcase_add_test(t, test_open_grants_count);
	tcase_add_test(t, test_ended_leases_do_not_count);
	tcase_add_test(t, test_failed_grants_do_not_count);
	tcase_add_test(t, test_room_below_the_limit_ends_the_refusals);
	tcase_add_test(t, test_restart_leaves_room_for_other_users);
	suite_add_tcase(s, t);
	return run_suite(s);
}
