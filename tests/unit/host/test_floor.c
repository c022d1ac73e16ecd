/*
 * test_floor.c - a group serves no request below the floor of the feature
 * levels, and reaches it without its absent members.
 */
#include <check.h>

#include "raftd/host/base/message.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/report/health.h"
#include "raftwal/log/record.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static uint32_t first_level; /* of group 1 on this server */

static uint32_t
first_level_cb(void *)
{
	return first_level;
}

static void
open_group(unsigned members, bool streams, uint32_t level_max)
{
	struct host_options o = server_options("peer:1", members);
	struct errtext et = {""};

	o.streams = streams;
	o.level_max = level_max;
	mem = mem_new();
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
}

static void
run_turns(int count)
{
	for (int i = 0; i < count; i++)
		turn(&server);
}

static const char *
send_hello(uint64_t id, uint64_t level, uint64_t level_known)
{
	struct host_hello theirs;
	const char *why;

	host_hello_fill(server.host, id, &theirs);
	theirs.id = id;
	theirs.to = 1;
	theirs.nonce = 70 + id;
	theirs.level = level;
	theirs.level_known = level_known;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:%u", (unsigned)id);
	why = host_hello_check(server.host, &theirs, time_of(&server));
	if (why == nullptr)
		host_peer_linked(server.host, id, time_of(&server));
	return why;
}

static bool
has_problem(const char *text)
{
	struct host_health health;

	host_health(server.host, &health);
	for (unsigned i = 0; i < health.problems; i++)
		if (strcmp(health.problem[i], text) == 0)
			return true;
	return false;
}

START_TEST(test_first_request_finds_the_floor)
{
	const bool streams = _i == 1;

	open_group(1, streams, FSM_LEVEL_FLOOR);
	must(&anyone, "append", "['t',['x']]");
	ck_assert_uint_eq(host_level(server.host),
	    streams ? FSM_LEVEL_FLOOR_STREAMS : FSM_LEVEL_FLOOR);
	/* The leader's first entry, the level, and then the command. */
	ck_assert_uint_ge(server.host->members.raise.index, 1);
	ck_assert_uint_lt(
	    server.host->members.raise.index, server.host->applied);
	run_turns(20);
	ck_assert_uint_le(host_level(server.host), FSM_LEVEL_FLOOR);
}
END_TEST

START_TEST(test_other_group_waits_for_group_1)
{
	const bool streams = _i == 1;
	uint64_t last;

	open_group(1, streams, FSM_LEVEL_LAST);
	server.host->env.first_group_level = first_level_cb;
	first_level = FSM_LEVEL_FLOOR - 1;
	run_turns(30);
	ck_assert_int_eq(server.host->st.role, RAFT_LEADER);
	last = server.host->log.last;
	server.now_ns += UINT64_C(3600) * 1000 * MS_NS;
	ck_assert_int_eq(ask(&anyone, "append", "['t',['x']]"), WIRE_BUSY);
	ck_assert_str_eq(refusal.message, LEVEL_AWAITS_TEXT);
	ck_assert_int_eq(streams ? ask(&anyone, "stream.topics", "['']")
				 : ask(&anyone, "get", "['k']"),
	    WIRE_BUSY);
	must(&anyone, "status", "[]");
	ck_assert(has_problem(LEVEL_AWAITS_TEXT));
	ck_assert(host_is_below_floor(server.host));
	ck_assert_uint_eq(server.host->log.last, last);

	first_level = FSM_LEVEL_FLOOR;
	must(&anyone, "append", "['t',['x']]");
	ck_assert(!has_problem(LEVEL_AWAITS_TEXT));
	run_turns(20);
	ck_assert_uint_eq(level_reported(server.host), FSM_LEVEL_FLOOR);
	ck_assert_uint_eq(host_level(server.host),
	    streams ? FSM_LEVEL_FLOOR_STREAMS : FSM_LEVEL_FLOOR);
	first_level = FSM_LEVEL_LAST;
	run_turns(20);
	ck_assert_uint_eq(level_reported(server.host), FSM_LEVEL_LAST);
	ck_assert_uint_eq(host_level(server.host), FSM_LEVEL_LAST);
}
END_TEST

/* The replica of group 1 can be empty or old, after the loss of its files. */
START_TEST(test_group_at_the_floor_does_not_wait_for_group_1)
{
	start_server(_i == 1);
	server.host->env.first_group_level = first_level_cb;
	first_level = 1;
	run_turns(30);
	must(&anyone, "append", "['t',['x']]");
	ck_assert(!has_problem(LEVEL_AWAITS_TEXT));
}
END_TEST

START_TEST(test_read_waits_until_the_floor_is_applied)
{
	open_group(1, false, FSM_LEVEL_LAST);
	server.host->env.first_group_level = first_level_cb;
	first_level = 1;
	for (int i = 0; i < TURNS && !server.host->st.ready; i++)
		turn(&server);
	first_level = FSM_LEVEL_LAST;
	(void)submit(&anyone, "get", "['k']");
	(void)host_advance_lone_read(server.host, time_of(&server));
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(server.replies, 0);
	await_replies(1);
	ck_assert_int_eq(last_status(), WIRE_OK);
}
END_TEST

START_TEST(test_peer_below_the_floor_is_refused)
{
	open_group(3, false, FSM_LEVEL_LAST);
	ck_assert_ptr_nonnull(
	    strstr(send_hello(2, FSM_LEVEL_FLOOR - 1, FSM_LEVEL_FLOOR - 1),
		"runs a release before 1.16"));
	ck_assert_ptr_nonnull(strstr(send_hello(2, 0, 0), "runs a release"));
	ck_assert_ptr_nonnull(
	    strstr(send_hello(2, FSM_LEVEL_FLOOR - 1, FSM_LEVEL_FLOOR),
		"'level-max' below 16"));
	ck_assert_ptr_null(send_hello(2, FSM_LEVEL_FLOOR, FSM_LEVEL_FLOOR));
	ck_assert_int_eq(
	    strtol(FSM_LEVEL_FLOOR_TEXT, nullptr, 10), FSM_LEVEL_FLOOR);
}
END_TEST

/* Let member 2 grant each vote, and confirm each entry. */
static void
support_leader(void)
{
	const struct host *h = server.host;
	struct raft_msg m = {.term = h->hard.term};
	struct mp_buf b = {0};
	struct frame f;

	if (h->st.role == RAFT_LEADER) {
		m.type = RAFT_APPEND_REPLY;
		m.u.append_reply.ok = true;
		m.u.append_reply.match = m.u.append_reply.last = h->st.last;
		m.u.append_reply.round = UINT64_MAX; /* not an old answer */
	} else {
		const bool is_vote = h->st.role == RAFT_CANDIDATE;

		m.type = is_vote ? RAFT_VOTE_REPLY : RAFT_PREVOTE_REPLY;
		m.u.vote_reply.term = h->hard.term + !is_vote;
		m.u.vote_reply.granted = true;
	}
	message_put(&b, 1, &m);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, 2, &f), 0);
	mp_buf_release(&b);
}

/* Member 3 is absent, allows only the floor, or allows the next level. */
START_TEST(test_only_a_level_above_the_floor_needs_all_members)
{
	open_group(3, false, FSM_LEVEL_LAST);
	ck_assert_ptr_null(send_hello(2, FSM_LEVEL_LAST, FSM_LEVEL_LAST));
	if (_i > 0)
		ck_assert_ptr_null(
		    send_hello(3, _i == 1 ? FSM_LEVEL_FLOOR : FSM_LEVEL_LAST,
			FSM_LEVEL_LAST));
	for (int i = 0; i < 50; i++) {
		turn(&server);
		support_leader();
	}
	ck_assert_uint_eq(host_level(server.host),
	    _i == 2 ? FSM_LEVEL_LAST : FSM_LEVEL_FLOOR);
}
END_TEST

static size_t
no_backlog_cb(void *, uint64_t)
{
	return 0;
}

/* Let member 2 lead, and send its first entry with this commit index. */
static void
follow_leader(uint64_t commit)
{
	struct raft_msg m = {.type = RAFT_APPEND, .term = 2};
	struct record r = {
	    .group = 1, .kind = RECORD_NOOP, .index = 2, .term = 2};
	uint8_t sealed[RECORD_HEADER_LEN] = {0};
	struct mp_buf b = {0};
	struct frame f;

	server.host->env.peer_backlog = no_backlog_cb;
	host_link_up(server.host, 2);
	m.u.append.prev_index = m.u.append.prev_term = 1;
	m.u.append.commit = commit;
	record_seal(sealed, &r);
	message_put_append(&b, 1, &m, sizeof(sealed));
	mp_put_raw(&b, sealed, sizeof(sealed));
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, 2, &f), 0);
	mp_buf_release(&b);
	run_turns(2);
	ck_assert_uint_eq(server.host->applied, commit);
}

static const struct {
	uint32_t level_known; /* of the leader */
	bool streams;
	uint8_t commit;
	bool forwards;
} followers[] = {
    {FSM_LEVEL_FLOOR, false, 2, false},
    {FSM_LEVEL_FLOOR, false, 1, true}, /* it may only be catching up */
    {FSM_LEVEL_FLOOR, true, 2, true},  /* version 1.16 holds stream groups */
    {FSM_LEVEL_LAST, false, 2, true},  /* this leader raises the level */
};

START_TEST(test_follower_refuses_only_under_an_old_leader_below_the_floor)
{
	const bool forwards = followers[_i].forwards;

	open_group(3, followers[_i].streams, FSM_LEVEL_LAST);
	ck_assert_ptr_null(
	    send_hello(2, FSM_LEVEL_FLOOR, followers[_i].level_known));
	follow_leader(followers[_i].commit);
	(void)submit(&anyone, "append", "['t',['x']]");
	turn(&server);
	ck_assert_uint_eq(
	    server.host->requests.queued[REQUEST_FORWARDED], forwards);
	ck_assert(has_problem(LEVEL_LOW_LEADER_TEXT) == !forwards);
	if (!forwards)
		ck_assert_int_eq(last_status(), WIRE_BUSY);
}
END_TEST

START_TEST(test_command_above_the_level_is_refused)
{
	struct wire_error err;

	open_group(1, false, FSM_LEVEL_FLOOR);
	ck_assert_int_eq(
	    level_check_command(server.host, FSM_LEVEL_FLOOR, &err), WIRE_OK);
	ck_assert(becomes_leader(&server));
	ck_assert_int_eq(
	    level_check_command(server.host, FSM_LEVEL_LAST, &err), WIRE_BUSY);
	ck_assert_int_eq(err.reason, WIRE_REASON_LEVEL);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("floor");
	TCase *t = tcase_create("floor");

	tcase_add_checked_fixture(t, nullptr, stop_server);
	tcase_add_loop_test(t, test_first_request_finds_the_floor, 0, 2);
	tcase_add_loop_test(t, test_other_group_waits_for_group_1, 0, 2);
	tcase_add_loop_test(
	    t, test_group_at_the_floor_does_not_wait_for_group_1, 0, 2);
	tcase_add_test(t, test_read_waits_until_the_floor_is_applied);
	tcase_add_test(t, test_peer_below_the_floor_is_refused);
	tcase_add_loop_test(
	    t, test_only_a_level_above_the_floor_needs_all_members, 0, 3);
	tcase_add_loop_test(t,
	    test_follower_refuses_only_under_an_old_leader_below_the_floor, 0,
	    4);
	tcase_add_test(t, test_command_above_the_level_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
