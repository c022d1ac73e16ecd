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
get_grants_left(const struct fsm *f, uint32_t *reserve)
{
	struct fsm_entries entries = {};

	kv_ops.count_entries(f, &entries);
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

/* ---- three servers: the users ask `server`, which is number 1 ------------ */

static struct server second, third;
static struct server *const member[] = {&server, &second, &third};
static struct memdisk *disks[3];
static struct mp_buf links[3][3]; /* unread messages, by sender and receiver */
static bool is_lagging;		  /* `server` gets no entries */

static void
send_to_peer(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	const struct server *s = ctx;

	for (unsigned i = 0; i < count; i++)
		mp_put_raw(
		    &links[s->host->opt.id - 1][peer - 1], p[i].p, p[i].len);
}

static size_t
get_backlog(void *, uint64_t)
{
	return 0;
}

static void
deliver(unsigned from, unsigned to)
{
	struct mp_buf *b = &links[from][to];
	struct mp_cur c = mp_cur(b->data, b->len);
	struct frame f;

	while (c.p != c.end) {
		const uint8_t *start = c.p;

		ck_assert(mp_skip(&c) == 0 &&
			  frame_parse(start, (size_t)(c.p - start), &f) == 0);
		if (to != 0 || !is_lagging || !mp_span_eq(f.method, "append"))
			ck_assert(host_peer_message(
				      member[to]->host, from + 1, &f) == 0);
	}
	mp_buf_reset(b);
}

static void
run_cluster(int turns)
{
	for (int n = 0; n < 3 * turns; n++) {
		for (unsigned from = 0; from < 3; from++)
			if (links[from][n % 3].len > 0)
				deliver(from, n % 3);
		turn(member[n % 3]);
	}
}

static void
link_servers(unsigned from, unsigned to)
{
	struct host *h = member[to]->host;
	struct host_hello hello;

	host_hello_fill(member[from]->host, to + 1, &hello);
	ck_assert_pstr_eq(
	    host_hello_check(h, &hello, time_of(member[to])), NULL);
	host_peer_linked(h, from + 1, time_of(member[to]));
	host_link_up(member[from]->host, to + 1);
}

static void
start_cluster(void)
{
	for (unsigned i = 0; i < 3; i++) {
		struct host_options o =
		    server_options(format("peer:%u", i + 1), 3);

		o.id = o.seed = i + 1;
		o.election_ns = 2 * SECOND_NS; /* a turn takes 0.1 s */
		disks[i] = mem_new();
		ck_assert_int_eq(
		    server_open_as(member[i], disks[i], &o, NULL), 0);
		member[i]->host->env.peer_send = send_to_peer;
		member[i]->host->env.peer_backlog = get_backlog;
	}
	for (unsigned i = 0; i < 9; i++)
		if (i / 3 != i % 3)
			link_servers(i / 3, i % 3);
	run_cluster(2 * TURNS);
	adapt_server();
}

static void
stop_cluster(void)
{
	for (unsigned i = 0; i < 3; i++) {
		server_close(member[i]);
		mem_free(disks[i]);
	}
	for (unsigned i = 0; i < 9; i++)
		mp_buf_release(&links[i / 3][i % 3]);
}

static enum wire_status
ask_cluster(const char *method, const char *params)
{
	const uint64_t replies = server.replies;

	(void)submit(&anyone, method, params);
	for (int i = 0; i < TURNS && server.replies == replies; i++)
		run_cluster(1);
	ck_assert_uint_eq(server.replies, replies + 1);
	return last_status();
}

static void
choose_leader(unsigned id)
{
	if (server.host->st.leader != id)
		ck_assert_int_eq(
		    ask_cluster("transfer", format("[%u]", id)), WIRE_OK);
	run_cluster(10);
	ck_assert_uint_eq(server.host->st.leader, id);
}

/* Do the same as take(). */
static unsigned
take_in_cluster(uint64_t who, unsigned max)
{
	unsigned count = 0;

	user = who;
	while (count < max && ask_cluster("lease.grant", HOUR) == WIRE_OK)
		count++;
	ck_assert(count == max || last_reply_has("reserved for other users"));
	return count;
}

START_TEST(test_share_holds_on_a_follower)
{
	choose_leader(2);
	ck_assert_uint_eq(
	    take_in_cluster(LEAKY, 2 * LIMIT), LIMIT + RESERVE / 2);
	ck_assert_uint_eq(take_in_cluster(CAREFUL, LIMIT), RESERVE / 4);
}
END_TEST

START_TEST(test_lease_counts_before_the_follower_has_applied_it)
{
	uint64_t applied;

	choose_leader(2);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT + 1), LIMIT + 1);
	applied = host_applied(server.host);
	is_lagging = true;
	ck_assert_uint_eq(take_in_cluster(LEAKY, 5), 5);
	ck_assert_uint_eq(host_applied(server.host), applied);
	is_lagging = false;
	run_cluster(TURNS);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT), RESERVE / 2 - 6);
}
END_TEST

START_TEST(test_share_holds_across_changes_of_leader)
{
	const unsigned part = RESERVE / 4;

	choose_leader(1);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT + part), LIMIT + part);
	choose_leader(2);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT), RESERVE / 2 - part);
	choose_leader(3);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT), 0);
	choose_leader(1);
	ck_assert_uint_eq(take_in_cluster(LEAKY, LIMIT), 0);
	ck_assert_uint_eq(take_in_cluster(CAREFUL, LIMIT), RESERVE / 4);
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
	t = tcase_create("cluster");
	tcase_add_checked_fixture(t, start_cluster, stop_cluster);
	tcase_add_test(t, test_share_holds_on_a_follower);
	tcase_add_test(t, test_lease_counts_before_the_follower_has_applied_it);
	tcase_add_test(t, test_share_holds_across_changes_of_leader);
	suite_add_tcase(s, t);
	return run_suite(s);
}
