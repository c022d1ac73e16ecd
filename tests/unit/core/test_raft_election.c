/*
 * test_raft_election.c - timers, pre-votes, votes and leases in a single core.
 */
#include "tests/common/suite.h"
#include "tests/unit/core/corehelp.h"

static struct core c;

static void
setup(void)
{
	core_init(&c, 3);
}

static void
teardown(void)
{
	core_stop(&c);
}

static bool
granted(enum raft_msg_type type)
{
	const struct raft_msg *m = core_sent(&c, type, 0);

	ck_assert_ptr_nonnull(m);
	return m->u.vote_reply.granted;
}

START_TEST(test_follower_is_quiet_before_the_timeout)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_uint_eq(c.out.msg_count, 0);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
}
END_TEST

START_TEST(test_started_server_campaigns_before_a_timeout)
{
	core_start(&c);
	core_tick(&c, ELECTION_NS / 8 - 1);
	ck_assert_uint_eq(c.out.msg_count, 0);
	core_tick(&c, ELECTION_NS / 2 + 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	ck_assert_uint_eq(core_status(&c).hard.term, 0);
}
END_TEST

START_TEST(test_no_new_term_starts_before_the_last_is_durable)
{
	uint64_t term;

	core_start(&c);
	core_candidate(&c);
	term = core_status(&c).hard.term;
	for (int i = 0; i < 4; i++) {
		core_tick(&c, 2 * ELECTION_NS);
		ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
		core_reply(&c, RAFT_PREVOTE_REPLY, 2, term, term + 1, true);
		core_reply(&c, RAFT_PREVOTE_REPLY, 3, term, term + 1, true);
		ck_assert_uint_eq(core_status(&c).hard.term, term);
	}
	core_persist(&c);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
	ck_assert_uint_eq(core_status(&c).hard.term, term + 1);
}
END_TEST

START_TEST(test_single_server_campaigns_immediately)
{
	core_stop(&c);
	core_init(&c, 1);
	core_start(&c);
	core_tick(&c, 0);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
}
END_TEST

START_TEST(test_timeout_starts_prevotes_in_the_same_term)
{
	const struct raft_msg *m;

	core_log(&c, 4, 2);
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	ck_assert(!c.out.hard_changed);
	ck_assert_ptr_nonnull(m = core_sent(&c, RAFT_PREVOTE, 1));
	ck_assert_uint_eq(m->term, 4);
	ck_assert_uint_eq(m->u.vote.term, 5);
	ck_assert_uint_eq(m->u.vote.last_index, 2);
	ck_assert_uint_eq(m->u.vote.last_term, 4);
	ck_assert(!m->wait);
}
END_TEST

START_TEST(test_vote_request_waits_for_the_disk)
{
	const struct raft_msg *m;

	core_start(&c);
	core_candidate(&c);
	ck_assert(c.out.hard_changed);
	ck_assert_uint_eq(c.out.hard.term, 1);
	ck_assert_uint_eq(c.out.hard.vote, ME);
	ck_assert_ptr_nonnull(m = core_sent(&c, RAFT_VOTE, 0));
	ck_assert(m->wait);
}
END_TEST

START_TEST(test_own_vote_counts_only_when_durable)
{
	core_start(&c);
	core_candidate(&c);
	core_reply(&c, RAFT_VOTE_REPLY, 2, 1, 1, true);
	core_reply(&c, RAFT_VOTE_REPLY, 3, 1, 1, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
	core_persist(&c);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	ck_assert(c.out.noop);
	ck_assert_uint_eq(c.out.persist_first, 1);
	ck_assert_uint_eq(c.out.persist_last, 1);
}
END_TEST

START_TEST(test_repeated_votes_of_one_server_count_once)
{
	core_stop(&c);
	core_init(&c, 5);
	core_start(&c);
	core_candidate(&c);
	core_persist(&c);
	core_reply(&c, RAFT_VOTE_REPLY, 2, 1, 1, true);
	core_reply(&c, RAFT_VOTE_REPLY, 2, 1, 1, true);
	core_reply(&c, RAFT_VOTE_REPLY, 2, 1, 1, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
}
END_TEST

START_TEST(test_votes_of_nonmembers_do_not_count)
{
	core_start(&c);
	core_candidate(&c);
	core_persist(&c);
	core_reply(&c, RAFT_VOTE_REPLY, 9, 1, 1, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
}
END_TEST

START_TEST(test_votes_of_an_older_term_do_not_count)
{
	core_start(&c);
	core_candidate(&c);
	core_persist(&c);
	core_tick(&c, 2 * ELECTION_NS);
	core_reply(&c, RAFT_PREVOTE_REPLY, 2, 1, 2, true);
	core_persist(&c);
	ck_assert_uint_eq(core_status(&c).hard.term, 2);
	core_reply(&c, RAFT_VOTE_REPLY, 3, 1, 1, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
}
END_TEST

START_TEST(test_vote_waits_for_the_disk_and_is_granted_once)
{
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 2, 1, 0, 0);
	ck_assert(granted(RAFT_VOTE_REPLY));
	ck_assert(c.out.hard_changed);
	ck_assert(core_sent(&c, RAFT_VOTE_REPLY, 0)->wait);
	core_ask(&c, RAFT_VOTE, 3, 1, 9, 0);
	ck_assert(!granted(RAFT_VOTE_REPLY));
	core_persist(&c);
	core_ask(&c, RAFT_VOTE, 2, 1, 0, 0);
	ck_assert(granted(RAFT_VOTE_REPLY));
	ck_assert(!core_sent(&c, RAFT_VOTE_REPLY, 0)->wait);
}
END_TEST

START_TEST(test_vote_is_denied_to_a_shorter_log)
{
	core_log(&c, 2, 5);
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 2, 3, 4, 2);
	ck_assert(!granted(RAFT_VOTE_REPLY));
	core_ask(&c, RAFT_VOTE, 2, 3, 5, 2);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_vote_is_denied_to_a_longer_log_of_an_older_term)
{
	core_log(&c, 2, 5);
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 2, 3, 50, 1);
	ck_assert(!granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_vote_is_granted_to_a_shorter_log_of_a_newer_term)
{
	core_log(&c, 2, 5);
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 2, 4, 1, 3);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

/* Of two different logs, exactly one is up to date for the other. */
START_TEST(test_one_of_two_logs_is_always_up_to_date)
{
	uint64_t ti, tl, i, l;
	bool one, other;

	for (ti = 1; ti <= 3; ti++)
		for (tl = 1; tl <= 3; tl++)
			for (i = 1; i <= 3; i++)
				for (l = 1; l <= 3; l++) {
					core_init(&c, 3);
					core_log(&c, ti, i);
					core_start(&c);
					core_ask(&c, RAFT_VOTE, 2, 5, l, tl);
					one = granted(RAFT_VOTE_REPLY);
					core_stop(&c);
					core_init(&c, 3);
					core_log(&c, tl, l);
					core_start(&c);
					core_ask(&c, RAFT_VOTE, 2, 5, i, ti);
					other = granted(RAFT_VOTE_REPLY);
					core_stop(&c);
					ck_assert(one || other);
					ck_assert(!(one && other) ||
						  (i == l && ti == tl));
				}
	core_init(&c, 3);
	core_start(&c);
}
END_TEST

START_TEST(test_step_down_keeps_the_vote_of_the_term)
{
	core_start(&c);
	core_ready(&c);
	core_peer(&c, RAFT_EV_STEP_DOWN, 0);
	ck_assert_uint_eq(core_status(&c).hard.vote, ME);
	core_ask(&c, RAFT_VOTE, 2, 1, 9, 0);
	ck_assert(!granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_lease_refuses_prevotes_and_votes)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	c.now.ns += ELECTION_NS - 1;
	core_ask(&c, RAFT_PREVOTE, 3, 1, 9, 1);
	ck_assert(!granted(RAFT_PREVOTE_REPLY));
	core_ask(&c, RAFT_VOTE, 3, 7, 9, 1);
	ck_assert_uint_eq(c.out.msg_count, 0);
	ck_assert_uint_eq(core_status(&c).hard.term, 1);
}
END_TEST

START_TEST(test_lease_ends_after_an_election_timeout)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_persist(&c);
	c.now.ns += ELECTION_NS;
	core_ask(&c, RAFT_PREVOTE, 3, 1, 9, 1);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
}
END_TEST

START_TEST(test_lease_allows_a_vote_for_a_transfer_target)
{
	struct raft_msg m = {.type = RAFT_VOTE, .from = 3, .term = 2};

	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	m.u.vote.term = 2;
	m.u.vote.last_index = 0;
	m.u.vote.last_term = 0;
	m.u.vote.transfer = true;
	core_message(&c, m);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_lost_connection_to_the_leader_ends_its_lease)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_peer(&c, RAFT_EV_PEER_DOWN, 3);
	core_ask(&c, RAFT_PREVOTE, 3, 1, 9, 1);
	ck_assert(!granted(RAFT_PREVOTE_REPLY));
	core_peer(&c, RAFT_EV_PEER_DOWN, 2);
	ck_assert_uint_eq(core_status(&c).leader, RAFT_NONE);
	core_ask(&c, RAFT_PREVOTE, 3, 1, 9, 1);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
}
END_TEST

START_TEST(test_lost_connection_to_the_leader_starts_prevotes)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_peer(&c, RAFT_EV_PEER_DOWN, 2);
	ck_assert_uint_lt(c.out.deadline.ns - c.now.ns, ELECTION_NS / 50);
	core_tick(&c, ELECTION_NS / 50);
	ck_assert_ptr_nonnull(core_sent(&c, RAFT_PREVOTE, 0));
}
END_TEST

START_TEST(test_early_prevotes_are_retried_with_growing_delays)
{
	uint64_t gap = 0, first = 0;
	unsigned i;

	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_peer(&c, RAFT_EV_PEER_DOWN, 2);
	for (i = 0; i < 5; i++) {
		gap = c.out.deadline.ns - c.now.ns;
		first = i == 0 ? gap : first;
		ck_assert_uint_lt(gap, ELECTION_NS);
		c.now = c.out.deadline;
		core_tick(&c, 0);
		ck_assert_ptr_nonnull(core_sent(&c, RAFT_PREVOTE, 0));
		core_reply(&c, RAFT_PREVOTE_REPLY, 3, 1, 2, false);
		ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	}
	ck_assert_uint_gt(gap, 4 * first);
	ck_assert_uint_eq(core_status(&c).hard.term, 1);
}
END_TEST

START_TEST(test_new_connection_gets_a_prevote_request)
{
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	core_reply(&c, RAFT_PREVOTE_REPLY, 2, 0, 1, false);
	core_peer(&c, RAFT_EV_PEER_UP, 3);
	ck_assert_uint_eq(c.out.msg_count, 1);
	ck_assert_uint_eq(core_sent(&c, RAFT_PREVOTE, 0)->to, 3);
}
END_TEST

START_TEST(test_refused_prevote_raises_the_term)
{
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	core_reply(&c, RAFT_PREVOTE_REPLY, 2, 8, 1, false);
	ck_assert_uint_eq(core_status(&c).hard.term, 8);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
}
END_TEST

START_TEST(test_prevote_from_a_lower_term_counts)
{
	core_log(&c, 5, 1);
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	core_reply(&c, RAFT_PREVOTE_REPLY, 2, 3, 6, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
}
END_TEST

START_TEST(test_prevote_changes_no_state_of_the_voter)
{
	core_start(&c);
	core_ask(&c, RAFT_PREVOTE, 2, 0, 0, 0);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
	ck_assert(!c.out.hard_changed);
	core_ask(&c, RAFT_PREVOTE, 3, 0, 0, 0);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
}
END_TEST

START_TEST(test_learner_votes_but_never_campaigns)
{
	c.config.member[0].voter = 0;
	core_start(&c);
	core_tick(&c, 10 * ELECTION_NS);
	ck_assert_uint_eq(c.out.msg_count, 0);
	core_ask(&c, RAFT_VOTE, 2, 4, 0, 0);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_server_without_configuration_never_campaigns)
{
	c.boot.config_count = 0;
	core_start(&c);
	core_tick(&c, 10 * ELECTION_NS);
	ck_assert_uint_eq(c.out.msg_count, 0);
	core_ask(&c, RAFT_VOTE, 7, 4, 0, 0);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_candidate_outside_the_configuration_gets_a_vote)
{
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 9, 4, 3, 2);
	ck_assert(granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_replies_of_nonmembers_do_not_raise_the_term)
{
	core_start(&c);
	core_ready(&c);
	core_reply(&c, RAFT_VOTE_REPLY, 9, 50, 50, false);
	core_ack(&c, 9, 50, 1);
	ck_assert_uint_eq(core_status(&c).hard.term, 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
}
END_TEST

START_TEST(test_server_with_damaged_log_neither_votes_nor_campaigns)
{
	core_log(&c, 1, 3);
	c.boot.damaged = true;
	core_start(&c);
	core_tick(&c, 10 * ELECTION_NS);
	ck_assert_uint_eq(c.out.msg_count, 0);
	core_ask(&c, RAFT_PREVOTE, 2, 5, 9, 4);
	ck_assert(!granted(RAFT_PREVOTE_REPLY));
	core_ask(&c, RAFT_VOTE, 2, 6, 9, 4);
	ck_assert(!granted(RAFT_VOTE_REPLY));
}
END_TEST

START_TEST(test_damaged_log_is_valid_after_catching_up)
{
	core_log(&c, 1, 3);
	c.boot.damaged = true;
	core_start(&c);
	core_append(&c, 2, 2, 3, 1, 6, 2, 0);
	core_persist(&c);
	ck_assert(core_status(&c).damaged);
	/* The leader has committed more entries than this server has. */
	core_append(&c, 2, 2, 6, 2, 8, 2, 9);
	core_persist(&c);
	ck_assert(core_status(&c).damaged);
	core_append(&c, 2, 2, 8, 2, 9, 2, 9);
	ck_assert(core_status(&c).damaged);
	core_persist(&c);
	ck_assert(!core_status(&c).damaged);
}
END_TEST

START_TEST(test_leader_without_quorum_steps_down_after_a_timeout)
{
	core_start(&c);
	core_ready(&c);
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	core_tick(&c, 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	ck_assert(c.out.leader_changed);
	ck_assert_uint_eq(core_status(&c).hard.term, 1);
}
END_TEST

START_TEST(test_leader_with_one_of_two_followers_stays)
{
	struct raft_msg m = {
	    .type = RAFT_HEARTBEAT_REPLY, .from = 3, .term = 1};
	unsigned i;

	core_start(&c);
	core_ready(&c);
	for (i = 0; i < 50; i++) {
		core_tick(&c, HEARTBEAT_NS);
		core_message(&c, m);
	}
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
}
END_TEST

/*
 * Let a leader receive only the replies of server 2 for `ns`.  Return its role.
 */
static enum raft_role
hear_only_server_2(uint64_t doubt, uint64_t ns)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY,
	    .from = 2,
	    .term = core_status(&c).hard.term,
	    .doubt = doubt};

	m.u.heartbeat_reply.round = UINT64_MAX;
	for (uint64_t i = 0; i < ns / HEARTBEAT_NS; i++) {
		core_message(&c, m);
		core_tick(&c, HEARTBEAT_NS);
	}
	return core_status(&c).role;
}

START_TEST(test_follower_in_doubt_does_not_count_for_check_quorum)
{
	core_start(&c);
	core_ready(&c);
	/* The short doubt after a restart causes no election. */
	ck_assert_int_eq(hear_only_server_2(7, ELECTION_NS / 2), RAFT_LEADER);
	ck_assert_int_eq(hear_only_server_2(0, 2 * ELECTION_NS), RAFT_LEADER);
	ck_assert_int_eq(hear_only_server_2(8, ELECTION_NS), RAFT_FOLLOWER);
}
END_TEST

/* Return the time until the candidate starts another round of pre-votes. */
static uint64_t
wait_as_candidate(void)
{
	uint64_t waited = 0;

	for (; core_status(&c).role == RAFT_CANDIDATE; waited += HEARTBEAT_NS)
		core_tick(&c, HEARTBEAT_NS);
	return waited;
}

/*
 * Run an election that takes less time than this server's write.  Return its
 * duration.
 */
static uint64_t
lose_election_by_timeout(void)
{
	uint64_t term = core_status(&c).hard.term;

	while (core_status(&c).role != RAFT_PRECANDIDATE)
		core_tick(&c, HEARTBEAT_NS);
	core_persist(&c);
	core_reply(&c, RAFT_PREVOTE_REPLY, 2, term, term + 1, true);
	return wait_as_candidate();
}

static void
assert_waits(uint64_t waited, unsigned timeouts)
{
	ck_assert_uint_ge(waited, timeouts * ELECTION_NS);
	ck_assert_uint_le(waited, 2 * timeouts * ELECTION_NS);
}

START_TEST(test_elections_back_off_until_there_is_a_leader)
{
	core_start(&c);
	for (unsigned i = 0; i < 9; i++)
		assert_waits(lose_election_by_timeout(), 1u << (i < 6 ? i : 6));
	core_heartbeat(&c, 2, core_status(&c).hard.term, 0);
	core_tick(&c, 2 * ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	assert_waits(lose_election_by_timeout(), 1);
}
END_TEST

/* This server's disk is fast.  The votes of server 2 are late (1) or lost. */
START_TEST(test_candidate_backs_off_only_for_late_votes)
{
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	for (uint64_t term = 1; term <= 4; term++) {
		core_reply(&c, RAFT_PREVOTE_REPLY, 2, term - 1, term, true);
		core_persist(&c);
		assert_waits(wait_as_candidate(), _i ? 1u << (term - 1) : 1);
		if (_i)
			core_reply(&c, RAFT_VOTE_REPLY, 2, term, term, true);
	}
}
END_TEST

/* Server 2 starts an election after each timeout (1), or faster (0). */
START_TEST(test_voter_backs_off_only_after_timeouts)
{
	core_start(&c);
	for (uint64_t term = 1; term <= 4; term++) {
		c.now.ns += _i ? ELECTION_NS : ELECTION_NS / 2;
		core_persist(&c);
		core_ask(&c, RAFT_VOTE, 2, term, 0, 0);
		ck_assert(granted(RAFT_VOTE_REPLY));
	}
	assert_waits(c.out.deadline.ns - c.now.ns, _i ? 8 : 1);
}
END_TEST

START_TEST(test_slow_target_of_a_transfer_gets_time_for_each_step)
{
	struct raft_status s;

	core_start(&c);
	core_ready(&c);
	core_propose(&c, 1, 10);
	core_peer(&c, RAFT_EV_TRANSFER, 2);
	(void)hear_only_server_2(0, ELECTION_NS - HEARTBEAT_NS);
	s = core_status(&c);
	core_ack(&c, 2, s.hard.term, s.last);
	(void)hear_only_server_2(0, ELECTION_NS - HEARTBEAT_NS);
	ck_assert_uint_eq(core_status(&c).transfer_to, 2);
	(void)hear_only_server_2(0, HEARTBEAT_NS);
	ck_assert_uint_eq(core_status(&c).transfer_to, RAFT_NONE);
}
END_TEST

START_TEST(test_voter_with_a_hung_disk_grants_no_prevote)
{
	core_start(&c);
	core_ask(&c, RAFT_VOTE, 2, 1, 0, 0);
	core_ask(&c, RAFT_PREVOTE, 2, 1, 0, 0);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
	c.now.ns += ELECTION_NS / 2;
	core_ask(&c, RAFT_PREVOTE, 2, 1, 0, 0);
	ck_assert_uint_eq(c.out.msg_count, 0);
	core_persist(&c);
	core_ask(&c, RAFT_PREVOTE, 2, 1, 0, 0);
	ck_assert(granted(RAFT_PREVOTE_REPLY));
}
END_TEST

START_TEST(test_higher_id_gives_way_after_a_split_vote)
{
	struct raft_msg m = {
	    .type = RAFT_PREVOTE, .from = 1, .to = 2, .term = 1};

	c.opt.id = 2;
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	core_step(
	    &c, (struct raft_event){.type = RAFT_EV_MESSAGE,
		    .u.msg = &(struct raft_msg){.type = RAFT_PREVOTE_REPLY,
			.from = 1,
			.to = 2,
			.u.vote_reply = {1, true}}});
	core_persist(&c);
	core_tick(&c, 2 * ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	m.u.vote.term = 2;
	core_step(
	    &c, (struct raft_event){.type = RAFT_EV_MESSAGE, .u.msg = &m});
	ck_assert(granted(RAFT_PREVOTE_REPLY));
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
}
END_TEST

/* Acknowledge an entry of server 2, which then does not commit it. */
static void
follow_without_commit(void)
{
	core_start(&c);
	core_append(&c, 2, 1, 0, 0, 1, 1, 0);
	core_persist(&c);
}

/*
 * Receive the heartbeats of server 2 for `ns`, and then a request for a
 * pre-vote from server 3.  Return true if this server has left the term.
 */
static bool
deposes_after(uint64_t ns)
{
	uint64_t term = core_status(&c).hard.term;

	for (uint64_t i = 0; i < ns / HEARTBEAT_NS; i++) {
		core_tick(&c, HEARTBEAT_NS);
		core_heartbeat(&c, 2, term, 0);
	}
	core_ask(&c, RAFT_PREVOTE, 3, term, 0, 0);
	return core_status(&c).hard.term > term;
}

START_TEST(test_each_stuck_leader_gets_twice_the_time)
{
	follow_without_commit();
	ck_assert(!deposes_after(2 * ELECTION_NS - HEARTBEAT_NS));
	ck_assert(deposes_after(2 * HEARTBEAT_NS));
	core_append(&c, 2, 3, 1, 1, 2, 3, 0);
	core_persist(&c);
	ck_assert(!deposes_after(4 * ELECTION_NS - HEARTBEAT_NS));
	ck_assert(deposes_after(2 * HEARTBEAT_NS));
}
END_TEST

START_TEST(test_deposed_leader_keeps_its_promised_lease)
{
	c.opt.lease = true;
	follow_without_commit();
	ck_assert(deposes_after(3 * ELECTION_NS));
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	core_ask(&c, RAFT_PREVOTE, 3, 2, 9, 1);
	ck_assert(!granted(RAFT_PREVOTE_REPLY));
	core_ask(&c, RAFT_VOTE, 3, 3, 9, 1);
	ck_assert_uint_eq(core_status(&c).hard.vote, RAFT_NONE);
}
END_TEST

/*
 * A partition has cut off this server and server 3.  The leader lacks the last
 * acknowledgement, so its first heartbeat has no new commit index.
 */
START_TEST(test_returning_follower_does_not_depose_its_leader)
{
	follow_without_commit();
	core_tick(&c, 10 * ELECTION_NS);
	ck_assert(!deposes_after(HEARTBEAT_NS));
	ck_assert(deposes_after(3 * ELECTION_NS));
}
END_TEST

START_TEST(test_leader_follows_a_higher_term)
{
	core_start(&c);
	core_ready(&c);
	core_heartbeat(&c, 3, 2, 0);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	ck_assert_uint_eq(core_status(&c).leader, 3);
}
END_TEST

START_TEST(test_old_leader_receives_the_new_term)
{
	const struct raft_msg *m;

	core_log(&c, 5, 1);
	core_start(&c);
	core_heartbeat(&c, 2, 4, 0);
	ck_assert_ptr_nonnull(m = core_sent(&c, RAFT_HEARTBEAT_REPLY, 0));
	ck_assert_uint_eq(m->term, 5);
	core_append(&c, 2, 4, 0, 0, 1, 4, 0);
	ck_assert_ptr_nonnull(m = core_sent(&c, RAFT_APPEND_REPLY, 0));
	ck_assert_uint_eq(m->term, 5);
	ck_assert(!m->u.append_reply.ok);
	ck_assert_uint_eq(core_status(&c).leader, RAFT_NONE);
}
END_TEST

START_TEST(test_timeouts_are_one_to_two_election_timeouts)
{
	uint64_t ns, low = UINT64_MAX, high = 0;
	unsigned i;

	core_start(&c);
	for (i = 0; i < 1000; i++) {
		core_heartbeat(&c, 2, 1, 0);
		ns = c.out.deadline.ns - c.now.ns;
		low = ns < low ? ns : low;
		high = ns > high ? ns : high;
	}
	ck_assert_uint_ge(low, ELECTION_NS);
	ck_assert_uint_lt(high, 2 * ELECTION_NS);
	ck_assert_uint_gt(high - low, ELECTION_NS * 9 / 10);
}
END_TEST

START_TEST(test_timeouts_differ_between_servers_of_one_seed)
{
	uint64_t deadline[8];
	unsigned i, k, same = 0;

	for (i = 0; i < 8; i++) {
		core_stop(&c);
		core_init(&c, 3);
		c.opt.id = i + 1;
		core_start(&c);
		core_step(&c, (struct raft_event){.type = RAFT_EV_TICK});
		deadline[i] = c.out.deadline.ns;
		for (k = 0; k < i; k++)
			same += deadline[k] == deadline[i];
	}
	ck_assert_uint_eq(same, 0);
}
END_TEST

/* The clock may start with any value. */
START_TEST(test_clock_may_overflow)
{
	static const uint64_t start[] = {UINT64_C(1) << 31,
	    (UINT64_C(1) << 32) - 5, (UINT64_C(1) << 63) - ELECTION_NS,
	    UINT64_MAX - ELECTION_NS, UINT64_MAX - 1};

	c.now.ns = start[_i];
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	core_tick(&c, ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
	core_ready(&c);
	core_tick(&c, ELECTION_NS - 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	core_tick(&c, 1);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
}
END_TEST

START_TEST(test_clock_that_goes_back_is_ignored)
{
	core_start(&c);
	core_heartbeat(&c, 2, 1, 0);
	c.now.ns = ELECTION_NS - 1;
	core_tick(&c, 0);
	c.now.ns = 5;
	core_tick(&c, 0);
	ck_assert_uint_eq(c.out.msg_count, 0);
	c.now.ns = 2 * ELECTION_NS;
	core_tick(&c, 0);
	ck_assert_int_eq(core_status(&c).role, RAFT_PRECANDIDATE);
}
END_TEST

START_TEST(test_single_leader_commits_when_its_entry_is_durable)
{
	core_stop(&c);
	core_init(&c, 1);
	core_start(&c);
	core_tick(&c, 2 * ELECTION_NS);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
	core_persist(&c);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
	ck_assert_uint_eq(core_status(&c).commit, 0);
	core_persist(&c);
	ck_assert_uint_eq(core_status(&c).commit, 1);
}
END_TEST

START_TEST(test_unreasonable_terms_are_ignored)
{
	core_start(&c);
	core_heartbeat(&c, 2, UINT64_MAX, 0);
	core_ask(&c, RAFT_VOTE, 2, UINT64_MAX, 0, 0);
	core_ask(&c, RAFT_PREVOTE, 2, UINT64_MAX - 1, 0, 0);
	ck_assert_uint_eq(core_status(&c).hard.term, 0);
	ck_assert_uint_eq(c.out.msg_count, 0);
}
END_TEST

START_TEST(test_same_events_give_the_same_outputs)
{
	static struct core d;
	unsigned i;

	core_start(&c);
	core_init(&d, 3);
	core_start(&d);
	for (i = 0; i < 40; i++) {
		core_tick(&c, HEARTBEAT_NS * 3);
		core_tick(&d, HEARTBEAT_NS * 3);
		core_reply(&c, RAFT_PREVOTE_REPLY, 2, 0, i, true);
		core_reply(&d, RAFT_PREVOTE_REPLY, 2, 0, i, true);
		ck_assert_uint_eq(c.out.deadline.ns, d.out.deadline.ns);
		ck_assert_uint_eq(raft_hash(c.raft), raft_hash(d.raft));
	}
	core_stop(&d);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("raft_election");
	TCase *t = tcase_create("election");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_follower_is_quiet_before_the_timeout);
	tcase_add_test(t, test_started_server_campaigns_before_a_timeout);
	tcase_add_test(t, test_no_new_term_starts_before_the_last_is_durable);
	tcase_add_test(t, test_single_server_campaigns_immediately);
	tcase_add_test(t, test_timeout_starts_prevotes_in_the_same_term);
	tcase_add_test(t, test_vote_request_waits_for_the_disk);
	tcase_add_test(t, test_own_vote_counts_only_when_durable);
	tcase_add_test(t, test_repeated_votes_of_one_server_count_once);
	tcase_add_test(t, test_votes_of_nonmembers_do_not_count);
	tcase_add_test(t, test_votes_of_an_older_term_do_not_count);
	tcase_add_test(t, test_vote_waits_for_the_disk_and_is_granted_once);
	tcase_add_test(t, test_vote_is_denied_to_a_shorter_log);
	tcase_add_test(t, test_vote_is_denied_to_a_longer_log_of_an_older_term);
	tcase_add_test(
	    t, test_vote_is_granted_to_a_shorter_log_of_a_newer_term);
	tcase_add_test(t, test_one_of_two_logs_is_always_up_to_date);
	tcase_add_test(t, test_step_down_keeps_the_vote_of_the_term);
	tcase_add_test(t, test_lease_refuses_prevotes_and_votes);
	tcase_add_test(t, test_lease_ends_after_an_election_timeout);
	tcase_add_test(t, test_lease_allows_a_vote_for_a_transfer_target);
	tcase_add_test(t, test_lost_connection_to_the_leader_ends_its_lease);
	tcase_add_test(t, test_lost_connection_to_the_leader_starts_prevotes);
	tcase_add_test(t, test_early_prevotes_are_retried_with_growing_delays);
	tcase_add_test(t, test_new_connection_gets_a_prevote_request);
	tcase_add_test(t, test_refused_prevote_raises_the_term);
	tcase_add_test(t, test_prevote_from_a_lower_term_counts);
	tcase_add_test(t, test_prevote_changes_no_state_of_the_voter);
	tcase_add_test(t, test_learner_votes_but_never_campaigns);
	tcase_add_test(t, test_server_without_configuration_never_campaigns);
	tcase_add_test(t, test_candidate_outside_the_configuration_gets_a_vote);
	tcase_add_test(t, test_replies_of_nonmembers_do_not_raise_the_term);
	tcase_add_test(
	    t, test_server_with_damaged_log_neither_votes_nor_campaigns);
	tcase_add_test(t, test_damaged_log_is_valid_after_catching_up);
	tcase_add_test(
	    t, test_leader_without_quorum_steps_down_after_a_timeout);
	tcase_add_test(t, test_leader_with_one_of_two_followers_stays);
	tcase_add_test(
	    t, test_follower_in_doubt_does_not_count_for_check_quorum);
	tcase_add_test(t, test_elections_back_off_until_there_is_a_leader);
	tcase_add_loop_test(
	    t, test_candidate_backs_off_only_for_late_votes, 0, 2);
	tcase_add_loop_test(t, test_voter_backs_off_only_after_timeouts, 0, 2);
	tcase_add_test(
	    t, test_slow_target_of_a_transfer_gets_time_for_each_step);
	tcase_add_test(t, test_voter_with_a_hung_disk_grants_no_prevote);
	tcase_add_test(t, test_higher_id_gives_way_after_a_split_vote);
	tcase_add_test(t, test_each_stuck_leader_gets_twice_the_time);
	tcase_add_test(t, test_deposed_leader_keeps_its_promised_lease);
	tcase_add_test(t, test_returning_follower_does_not_depose_its_leader);
	tcase_add_test(t, test_leader_follows_a_higher_term);
	tcase_add_test(t, test_old_leader_receives_the_new_term);
	tcase_add_test(t, test_timeouts_are_one_to_two_election_timeouts);
	tcase_add_test(t, test_timeouts_differ_between_servers_of_one_seed);
	tcase_add_loop_test(t, test_clock_may_overflow, 0, 5);
	tcase_add_test(t, test_clock_that_goes_back_is_ignored);
	tcase_add_test(t, test_single_leader_commits_when_its_entry_is_durable);
	tcase_add_test(t, test_unreasonable_terms_are_ignored);
	tcase_add_test(t, test_same_events_give_the_same_outputs);
	suite_add_tcase(s, t);
	return run_suite(s);
}
