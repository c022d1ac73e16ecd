/*
 * test_raft_lease.c - leases for reads: the promises of followers, and the time
 * that a leader may rely on them.
 */
#include "tests/common/suite.h"
#include "tests/unit/core/corehelp.h"

#define PROMISE ELECTION_NS
#define DRIFT_PPM 10000 /* one percent */

static struct core c;

static void
setup(void)
{
	core_init(&c, 3);
	c.opt.lease = true;
	c.opt.drift_ppm = DRIFT_PPM;
}

static void
teardown(void)
{
	core_stop(&c);
}

static bool
has_lease_in(uint64_t ns)
{
	return raft_lease(c.raft, (struct raft_time){c.now.ns + ns});
}

static void
reply_with_doubt(
    uint64_t from, uint64_t round, uint64_t promise_ns, uint64_t doubt)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY,
	    .from = from,
	    .term = core_status(&c).hard.term,
	    .doubt = doubt};

	m.u.heartbeat_reply.round = round;
	m.u.heartbeat_reply.last = 1;
	m.u.heartbeat_reply.promise_ns = promise_ns;
	core_message(&c, m);
}

static void
reply_to_heartbeat(uint64_t from, uint64_t round, uint64_t promise_ns)
{
	reply_with_doubt(from, round, promise_ns, 0);
}

/* Send the next round of heartbeats, and return its number. */
static uint64_t
send_heartbeats(void)
{
	core_tick(&c, HEARTBEAT_NS);
	ck_assert_ptr_nonnull(core_sent(&c, RAFT_HEARTBEAT, 0));
	return core_sent(&c, RAFT_HEARTBEAT, 0)->u.heartbeat.round;
}

/* Become leader and commit an entry of the own term. */
static void
become_leader(void)
{
	core_start(&c);
	core_lead(&c);
	core_persist(&c);
	core_ack(&c, 2, 1, 1);
	ck_assert(core_status(&c).ready);
}

START_TEST(test_promises_of_a_majority_give_a_lease)
{
	uint64_t round;

	become_leader();
	ck_assert(!has_lease_in(0));
	round = send_heartbeats();
	ck_assert_uint_ne(round, 0);
	ck_assert(!has_lease_in(0));
	reply_to_heartbeat(3, round, PROMISE);
	ck_assert(has_lease_in(0));
	/* Both clocks may deviate by one percent. */
	ck_assert(has_lease_in(PROMISE / 100 * 97));
	ck_assert(!has_lease_in(PROMISE / 100 * 98));
}
END_TEST

START_TEST(test_promise_counts_from_the_heartbeat)
{
	uint64_t round;

	become_leader();
	round = send_heartbeats();
	c.now.ns += PROMISE / 2;
	reply_to_heartbeat(2, round, PROMISE);
	ck_assert(has_lease_in(0));
	ck_assert(!has_lease_in(PROMISE / 2));
	c.now.ns += PROMISE / 2;
	reply_to_heartbeat(3, round, PROMISE);
	ck_assert(!has_lease_in(0));
}
END_TEST

START_TEST(test_answers_without_a_valid_promise_do_not_count)
{
	uint64_t round;

	become_leader();
	round = send_heartbeats();
	reply_to_heartbeat(2, round, 0);
	reply_to_heartbeat(
	    3, round + 1, PROMISE); /* a round that was never sent */
	reply_to_heartbeat(3, 0, PROMISE);
	ck_assert(!has_lease_in(0));
}
END_TEST

START_TEST(test_answer_to_an_older_round_keeps_the_lease)
{
	uint64_t first, second;

	become_leader();
	first = send_heartbeats();
	second = send_heartbeats();
	ck_assert_uint_ne(first, second);
	reply_to_heartbeat(2, second, PROMISE);
	reply_to_heartbeat(2, first, PROMISE);
	ck_assert(has_lease_in(PROMISE / 100 * 97));
}
END_TEST

/* A server that lost its disk may have elected another leader before. */
START_TEST(test_promise_with_a_doubt_does_not_count)
{
	become_leader();
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(has_lease_in(0));
	reply_with_doubt(2, send_heartbeats(), PROMISE, 7);
	ck_assert(!has_lease_in(0));
	/* This round begins after the leader has learned of the doubt. */
	reply_with_doubt(2, send_heartbeats(), PROMISE, 7);
	ck_assert(!has_lease_in(0));
	/* The server returns with its proper directory, and without leases. */
	reply_to_heartbeat(2, send_heartbeats(), 0);
	ck_assert(!has_lease_in(0));
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(has_lease_in(0));
}
END_TEST

/* The server returns without its data, and with leases disabled. */
static void
begin_and_end_doubt(uint64_t server)
{
	reply_with_doubt(server, send_heartbeats(), 0, 7);
	reply_to_heartbeat(server, send_heartbeats(), 0);
}

START_TEST(test_forgotten_promise_does_not_count_after_the_doubt)
{
	become_leader();
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(has_lease_in(2 * HEARTBEAT_NS));
	begin_and_end_doubt(2);
	ck_assert(!has_lease_in(0));
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(has_lease_in(0));
}
END_TEST

START_TEST(test_forgotten_promise_does_not_count_if_it_arrives_late)
{
	uint64_t round;

	become_leader();
	round = send_heartbeats();
	begin_and_end_doubt(2);
	reply_to_heartbeat(2, round, PROMISE);
	ck_assert(!has_lease_in(0));
	reply_to_heartbeat(3, round, PROMISE);
	ck_assert(has_lease_in(0));
}
END_TEST

START_TEST(test_no_lease_until_an_entry_of_the_term_is_committed)
{
	core_start(&c);
	core_lead(&c);
	core_persist(&c);
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	reply_to_heartbeat(3, send_heartbeats(), PROMISE);
	ck_assert(!has_lease_in(0));
	core_ack(&c, 2, 1, 1);
	ck_assert(has_lease_in(0));
}
END_TEST

START_TEST(test_transfer_ends_the_lease)
{
	become_leader();
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	reply_to_heartbeat(3, send_heartbeats(), PROMISE);
	core_propose(&c, 1, 10);
	core_peer(&c, RAFT_EV_TRANSFER, 2);
	ck_assert(!c.out.rejected);
	ck_assert(!has_lease_in(0));
	/* The target is up to date, so it may become leader at any time. */
	core_ack(&c, 2, 1, 2);
	ck_assert_ptr_nonnull(core_sent(&c, RAFT_TIMEOUT_NOW, 0));
	for (int i = 0; i < 12; i++) {
		uint64_t round = send_heartbeats();

		reply_to_heartbeat(2, round, PROMISE);
		reply_to_heartbeat(3, round, PROMISE);
	}
	ck_assert_uint_eq(core_status(&c).transfer_to, RAFT_NONE);
	ck_assert(!has_lease_in(0));
}
END_TEST

START_TEST(test_lease_returns_if_a_transfer_invited_no_target)
{
	become_leader();
	core_propose(&c, 1, 10);
	core_peer(&c, RAFT_EV_TRANSFER, 2);
	for (int i = 0; i < 12; i++)
		reply_to_heartbeat(3, send_heartbeats(), PROMISE);
	ck_assert_uint_eq(core_status(&c).transfer_to, RAFT_NONE);
	ck_assert(has_lease_in(0));
}
END_TEST

START_TEST(test_promises_of_learners_do_not_count)
{
	uint64_t round;

	core_stop(&c);
	core_init(&c, 4);
	c.config.member[3].voter = 0;
	c.opt.lease = true;
	become_leader();
	round = send_heartbeats();
	reply_to_heartbeat(4, round, PROMISE);
	ck_assert(!has_lease_in(0));
	reply_to_heartbeat(3, round, PROMISE);
	ck_assert(has_lease_in(0));
}
END_TEST

static void
change(struct raft_config config)
{
	core_step(&c,
	    (struct raft_event){.type = RAFT_EV_CHANGE, .u.config = config});
	ck_assert(!c.out.rejected);
	core_persist(&c);
}

/*
 * After a restart, the only voter of a configuration becomes leader at once and
 * does not know any promise.  So a leader that is being removed must not rely
 * on one.
 */
START_TEST(test_leader_that_is_being_removed_has_no_lease)
{
	struct raft_config joint = {.count = 2, .joint = true}, one;

	core_stop(&c);
	core_init(&c, 2);
	c.opt.lease = true;
	become_leader();
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(has_lease_in(0));
	joint.member[0] = (struct raft_member){1, RAFT_VOTER_OLD};
	joint.member[1] =
	    (struct raft_member){2, RAFT_VOTER_OLD | RAFT_VOTER_NEW};
	change(joint);
	ck_assert(has_lease_in(0));
	core_ack(&c, 2, 1, 2);
	one = c.config;
	one.member[0].voter = 0;
	change(one);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	reply_to_heartbeat(2, send_heartbeats(), PROMISE);
	ck_assert(!has_lease_in(0));
}
END_TEST

START_TEST(test_single_server_always_has_a_lease)
{
	core_stop(&c);
	core_init(&c, 1);
	c.opt.lease = true;
	core_log(&c, 1, 3);
	core_start(&c);
	core_tick(&c, 0);
	core_persist(&c);
	core_persist(&c);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	ck_assert(has_lease_in(10 * ELECTION_NS));
}
END_TEST

START_TEST(test_follower_promises_with_each_answer)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	ck_assert_uint_eq(core_sent(&c, RAFT_HEARTBEAT_REPLY, 0)
			      ->u.heartbeat_reply.promise_ns,
	    ELECTION_NS);
	core_append(&c, 2, 1, 0, 0, 2, 1, 0);
	core_persist(&c);
	ck_assert_uint_eq(
	    core_sent(&c, RAFT_APPEND_REPLY, 0)->u.append_reply.promise_ns,
	    ELECTION_NS);
}
END_TEST

START_TEST(test_a_closed_connection_does_not_end_the_promise)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_peer(&c, RAFT_EV_PEER_DOWN, 2);
	c.now.ns += ELECTION_NS / 2;
	core_ask(&c, RAFT_PREVOTE, 3, 1, 9, 1);
	ck_assert(!core_sent(&c, RAFT_PREVOTE_REPLY, 0)->u.vote_reply.granted);
	core_ask(&c, RAFT_VOTE, 3, 2, 9, 1);
	ck_assert_ptr_null(core_sent(&c, RAFT_VOTE_REPLY, 0));
	/* The server does not start an election either. */
	core_tick(&c, ELECTION_NS / 2 - 2);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	/* It does so as soon as the promise has expired. */
	core_tick(&c, ELECTION_NS / 4);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	core_ask(&c, RAFT_VOTE, 3, 2, 9, 1);
	ck_assert(core_sent(&c, RAFT_VOTE_REPLY, 0)->u.vote_reply.granted);
}
END_TEST

START_TEST(test_promise_refuses_votes_in_a_known_term)
{
	struct raft_msg m = {.type = RAFT_PREVOTE_REPLY, .from = 3, .term = 5};

	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_peer(&c, RAFT_EV_PEER_DOWN, 2);
	m.u.vote_reply.term = 2;
	core_message(&c, m); /* this reply has term 5 */
	ck_assert_uint_eq(core_status(&c).hard.term, 5);
	core_ask(&c, RAFT_VOTE, 3, 5, 9, 1);
	ck_assert_ptr_null(core_sent(&c, RAFT_VOTE_REPLY, 0));
}
END_TEST

START_TEST(test_started_server_assumes_that_it_gave_a_promise)
{
	core_log(&c, 4, 3);
	core_start(&c);
	core_ask(&c, RAFT_PREVOTE, 3, 4, 9, 4);
	ck_assert(!core_sent(&c, RAFT_PREVOTE_REPLY, 0)->u.vote_reply.granted);
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	core_tick(&c, ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
}
END_TEST

/* The previous start had a longer election timeout, or had leases enabled. */
START_TEST(test_a_promise_of_an_earlier_start_is_kept)
{
	for (int leases = 0; leases < 2; leases++) {
		core_stop(&c);
		core_init(&c, 3);
		c.opt.lease = leases != 0;
		c.boot.promise_ns = 3 * ELECTION_NS;
		core_log(&c, 4, 3);
		core_start(&c);
		core_heartbeat(&c, 2, 4, 0);
		core_peer(&c, RAFT_EV_PEER_DOWN, 2);
		core_tick(&c, 3 * ELECTION_NS - 1);
		ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
		core_ask(&c, RAFT_VOTE, 3, 5, 9, 4);
		ck_assert_ptr_null(core_sent(&c, RAFT_VOTE_REPLY, 0));
		core_tick(&c, 1);
		core_ask(&c, RAFT_VOTE, 3, 5, 9, 4);
		ck_assert(
		    core_sent(&c, RAFT_VOTE_REPLY, 0)->u.vote_reply.granted);
	}
}
END_TEST

START_TEST(test_transfer_target_gets_a_vote_despite_the_promise)
{
	struct raft_msg m = {.type = RAFT_VOTE, .from = 3, .term = 2};

	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	m.u.vote.term = 2;
	m.u.vote.last_index = 9;
	m.u.vote.last_term = 1;
	m.u.vote.transfer = true;
	core_message(&c, m);
	ck_assert(core_sent(&c, RAFT_VOTE_REPLY, 0)->u.vote_reply.granted);
}
END_TEST

START_TEST(test_no_promise_if_leases_are_disabled)
{
	core_stop(&c);
	core_init(&c, 3);
	become_leader();
	core_tick(&c, HEARTBEAT_NS);
	ck_assert_uint_eq(
	    core_sent(&c, RAFT_HEARTBEAT, 0)->u.heartbeat.round, 0);
	ck_assert(!has_lease_in(0));
	core_heartbeat(&c, 2, 2, 0);
	ck_assert_uint_eq(core_sent(&c, RAFT_HEARTBEAT_REPLY, 0)
			      ->u.heartbeat_reply.promise_ns,
	    0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("raft_lease");
	TCase *t = tcase_create("lease");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_promises_of_a_majority_give_a_lease);
	tcase_add_test(t, test_promise_counts_from_the_heartbeat);
	tcase_add_test(t, test_answers_without_a_valid_promise_do_not_count);
	tcase_add_test(t, test_answer_to_an_older_round_keeps_the_lease);
	tcase_add_test(t, test_promise_with_a_doubt_does_not_count);
	tcase_add_test(
	    t, test_forgotten_promise_does_not_count_after_the_doubt);
	tcase_add_test(
	    t, test_forgotten_promise_does_not_count_if_it_arrives_late);
	tcase_add_test(
	    t, test_no_lease_until_an_entry_of_the_term_is_committed);
	tcase_add_test(t, test_transfer_ends_the_lease);
	tcase_add_test(t, test_lease_returns_if_a_transfer_invited_no_target);
	tcase_add_test(t, test_promises_of_learners_do_not_count);
	tcase_add_test(t, test_leader_that_is_being_removed_has_no_lease);
	tcase_add_test(t, test_single_server_always_has_a_lease);
	tcase_add_test(t, test_follower_promises_with_each_answer);
	tcase_add_test(t, test_a_closed_connection_does_not_end_the_promise);
	tcase_add_test(t, test_promise_refuses_votes_in_a_known_term);
	tcase_add_test(t, test_started_server_assumes_that_it_gave_a_promise);
	tcase_add_test(t, test_a_promise_of_an_earlier_start_is_kept);
	tcase_add_test(t, test_transfer_target_gets_a_vote_despite_the_promise);
	tcase_add_test(t, test_no_promise_if_leases_are_disabled);
	suite_add_tcase(s, t);
	return run_suite(s);
}
