/*
 * test_can_lead.c - which member gets the leadership.  Server 1 leads, and the
 * test acts as its two followers.
 */
#include <check.h>
#include <string.h>

#include "raftd/host/base/message.h"
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/report/report.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define MEMBERS 3
#define ELECTION_NS (500 * MS_NS)
/* enough for several checks of the priorities */
#define LONG_NS (20 * ELECTION_NS)

enum state { HEALTHY, DISTANT, SLOW, RESTING, NO_BASE, FULL, DOWN, STATES };

static struct memdisk *mem;
static struct server server;
static struct host *h;
static enum state state[MEMBERS + 1];

static void
send_success(uint64_t id)
{
	struct raft_msg m = {.term = h->st.hard.term};
	struct mp_buf b = {0};
	struct frame f;

	if (h->st.role == RAFT_LEADER) {
		m.type = RAFT_APPEND_REPLY;
		m.u.append_reply.ok = true;
		m.u.append_reply.match = m.u.append_reply.last = h->st.last;
		m.u.append_reply.round = UINT64_MAX;
	} else {
		m.type = h->st.role == RAFT_CANDIDATE ? RAFT_VOTE_REPLY
						      : RAFT_PREVOTE_REPLY;
		m.u.vote_reply.term = m.term + (h->st.role != RAFT_CANDIDATE);
		m.u.vote_reply.granted = true;
	}
	message_put(&b, 1, &m);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(h, id, &f), 0);
	mp_buf_release(&b);
}

static void
step(void)
{
	for (uint64_t id = 2; id <= MEMBERS; id++) {
		struct peer *p = host_peer(h, id);

		p->link_up = state[id] != DOWN;
		p->rtt_ns = state[id] == DISTANT ? 2 * ELECTION_NS : MS_NS;
		p->write_ns = state[id] == SLOW ? ELECTION_NS : MS_NS;
		p->times.theirs.is_resting = state[id] == RESTING;
		p->lack.copy_before = state[id] == NO_BASE;
		pressure_set_peer(h, id, state[id] == FULL);
		if (state[id] != DOWN)
			send_success(id);
	}
	turn(&server);
}

/* Return the target of the first transfer within this time, or RAFT_NONE. */
static uint64_t
run_for(uint64_t ns)
{
	const uint64_t end_ns = server.now_ns + ns;

	while (server.now_ns < end_ns && h->st.transfer_to == RAFT_NONE)
		step();
	ck_assert_int_eq(h->st.role, RAFT_LEADER);
	return h->st.transfer_to;
}

static void
set_states(enum state second, enum state third)
{
	state[2] = second;
	state[3] = third;
	step();
}

static void
link_peer(uint64_t id)
{
	struct host_hello hello;

	host_hello_fill(h, id, &hello);
	hello.id = id;
	hello.to = 1;
	hello.heard = hello.nonce;
	hello.nonce = id;
	hello.known = (struct peer_record){0};
	memset(hello.uuid, (int)id, sizeof(hello.uuid));
	(void)snprintf(hello.address, HOST_ADDR_MAX, "peer:%u", (unsigned)id);
	ck_assert_pstr_eq(host_hello_check(h, &hello, time_of(&server)), NULL);
	host_link_up(h, id);
	host_peer_linked(h, id, time_of(&server));
}

static void
start_leader(enum state third)
{
	struct errtext et = {""};

	state[2] = HEALTHY;
	state[3] = third;
	mem = mem_new();
	ck_assert_int_eq(server_open_of(&server, mem, MEMBERS, &et), 0);
	h = server.host;
	for (uint64_t id = 2; id <= MEMBERS; id++)
		link_peer(id);
	for (int i = 0;
	     i < TURNS && !(h->st.role == RAFT_LEADER && h->st.ready); i++)
		step();
	ck_assert(h->st.role == RAFT_LEADER && h->st.ready);
}

static void
setup(void)
{
	start_leader(HEALTHY);
	for (int i = 0; i < TURNS; i++)
		step();
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

static void
send_request(struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(h, 1, &f, false);
	mp_buf_release(b);
}

static void
request_transfer(uint64_t to)
{
	struct mp_buf b = {0};

	frame_put_request(&b, 7, "transfer");
	mp_put_array(&b, to != RAFT_NONE);
	if (to != RAFT_NONE)
		mp_put_u64(&b, to);
	send_request(&b);
}

static bool
is_reported(uint64_t id)
{
	struct mp_buf b = {0};
	bool can_lead = false;
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	status_members(h, &b);
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	for (uint64_t i = 0; i < id; i++)
		ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_bool(&m, "can_lead", &can_lead), 0);
	mp_buf_release(&b);
	return can_lead;
}

START_TEST(test_reason_decides_which_flaws_count)
{
	static const enum state worst[] = {[LEAD_OPTIONAL] = HEALTHY,
	    [LEAD_SLOW_LINKS] = DISTANT,
	    [LEAD_REQUESTED] = RESTING,
	    [LEAD_FORCED] = NO_BASE};

	set_states(_i, HEALTHY);
	for (enum lead_reason r = LEAD_OPTIONAL; r <= LEAD_FORCED; r++)
		ck_assert_int_eq(
		    member_can_lead(h, 2, r), state[2] <= worst[r]);
	ck_assert(is_reported(1) && is_reported(3));
	ck_assert_int_eq(is_reported(2), _i == HEALTHY);
}
END_TEST

/* Equal priorities (0), or the leader has the highest (1). */
START_TEST(test_healthy_group_keeps_its_leader_and_stays_idle)
{
	const uint64_t last = h->log.last;

	h->opt.priority = 1 + (uint64_t)_i;
	host_peer(h, 2)->priority = host_peer(h, 3)->priority = 1;
	ck_assert_uint_eq(run_for(LONG_NS), RAFT_NONE);
	ck_assert_uint_eq(h->log.last, last);
}
END_TEST

START_TEST(test_priority_counts_only_without_a_flaw)
{
	set_states(_i, HEALTHY);
	host_peer(h, 2)->priority = 1;
	ck_assert_uint_eq(run_for(LONG_NS), _i == HEALTHY ? 2 : RAFT_NONE);
}
END_TEST

START_TEST(test_only_a_slow_write_is_measured_again)
{
	const uint64_t last = h->log.last;

	set_states(_i, HEALTHY);
	ck_assert_uint_eq(run_for(LONG_NS), RAFT_NONE);
	ck_assert_int_eq(h->log.last > last, _i == SLOW);
}
END_TEST

enum departure { DISK_FILLS, STOPS, IS_REMOVED, DEPARTURES };

static uint64_t
depart(enum departure how)
{
	struct mp_buf b = {0};

	if (how == DISK_FILLS) {
		h->log.space.is_short = true;
		h->disk_state.pressure.check_ns = UINT64_MAX;
	} else if (how == STOPS) {
		host_stop(h);
		core_refresh_status(h);
	} else {
		frame_put_request(&b, 7, "member.change");
		mp_put_array(&b, 1);
		mp_put_map(&b, 2);
		mp_put_kv_str(&b, "op", "remove");
		mp_put_kv_u64(&b, "id", 1);
		send_request(&b);
	}
	return run_for(ELECTION_NS);
}

/* Each case runs with the better voter in both positions. */
START_TEST(test_departing_leader_takes_the_better_voter)
{
	static const enum state pair[][2] = {
	    {HEALTHY, FULL}, {HEALTHY, RESTING}, {RESTING, FULL}};
	const enum state *s = pair[_i / 2 / DEPARTURES];
	const int swap = _i % 2;

	set_states(s[swap], s[!swap]);
	ck_assert_uint_eq(depart(_i / 2 % DEPARTURES), 2 + (uint64_t)swap);
}
END_TEST

START_TEST(test_full_leader_stays_if_all_disks_are_full)
{
	set_states(FULL, FULL);
	ck_assert_uint_eq(depart(DISK_FILLS), RAFT_NONE);
	ck_assert(!is_reported(1));
}
END_TEST

START_TEST(test_user_can_name_any_reachable_voter)
{
	set_states(_i, HEALTHY);
	request_transfer(2);
	ck_assert_uint_eq(run_for(ELECTION_NS), 2);
}
END_TEST

START_TEST(test_transfer_waits_for_a_change_of_members)
{
	struct mp_buf b = {0};

	frame_put_request(&b, 6, "member.change");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "op", "demote");
	mp_put_kv_u64(&b, "id", 3);
	send_request(&b);
	request_transfer(2);
	ck_assert_uint_eq(run_for(ELECTION_NS), 2);
	ck_assert(!h->st.config.joint);
	ck_assert_uint_eq(h->st.config.member[2].voter, 0);
	ck_assert_ptr_null(h->group.change.request);
}
END_TEST

static enum wire_status
refusal_of_transfer(uint64_t to)
{
	const uint64_t replies = server.replies;
	struct wire_error refusal;
	struct frame f;

	request_transfer(to);
	step();
	ck_assert_uint_eq(server.replies, replies + 1);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	wire_read_error(f.error, &refusal);
	return refusal.status;
}

/* The first response of the target may still be on its way. */
START_TEST(test_new_leader_gives_the_target_time_to_respond)
{
	teardown();
	start_leader(DOWN);
	ck_assert_int_eq(refusal_of_transfer(3), WIRE_BUSY);
	ck_assert_uint_eq(run_for(ELECTION_NS), RAFT_NONE);
	ck_assert_int_eq(refusal_of_transfer(3), WIRE_CONDITION);
}
END_TEST

START_TEST(test_new_leader_does_not_wait_without_a_connection)
{
	teardown();
	start_leader(DOWN);
	host_peer_gone(h, 3, time_of(&server));
	ck_assert_int_eq(refusal_of_transfer(3), WIRE_CONDITION);
}
END_TEST

START_TEST(test_transfer_without_a_target_follows_the_priority)
{
	set_states(_i, HEALTHY);
	host_peer(h, 2)->priority = 1;
	request_transfer(RAFT_NONE);
	ck_assert_uint_eq(run_for(ELECTION_NS), _i <= RESTING ? 2 : 3);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("can_lead");
	TCase *t = tcase_create("successors");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(
	    t, test_reason_decides_which_flaws_count, 0, STATES);
	tcase_add_loop_test(
	    t, test_healthy_group_keeps_its_leader_and_stays_idle, 0, 2);
	tcase_add_loop_test(
	    t, test_priority_counts_only_without_a_flaw, 0, STATES);
	tcase_add_loop_test(
	    t, test_only_a_slow_write_is_measured_again, 0, STATES);
	tcase_add_loop_test(t, test_departing_leader_takes_the_better_voter, 0,
	    3 * 2 * DEPARTURES);
	tcase_add_test(t, test_full_leader_stays_if_all_disks_are_full);
	tcase_add_loop_test(t, test_user_can_name_any_reachable_voter, 0, DOWN);
	tcase_add_test(t, test_transfer_waits_for_a_change_of_members);
	tcase_add_test(t, test_new_leader_gives_the_target_time_to_respond);
	tcase_add_test(t, test_new_leader_does_not_wait_without_a_connection);
	tcase_add_loop_test(
	    t, test_transfer_without_a_target_follows_the_priority, 0, STATES);
	suite_add_tcase(s, t);
	return run_suite(s);
}
