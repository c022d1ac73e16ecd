/*
 * test_raft_snapshot.c - snapshots in the core: which follower needs one, which
 * one is accepted, and which entries remain in the log.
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

static void
report_saved(uint64_t index)
{
	core_step(&c, (struct raft_event){.type = RAFT_EV_SNAPSHOT_SAVED,
			  .u.snapshot.index = index});
}

static void
report_received(uint64_t index, uint64_t term)
{
	struct raft_event ev = {.type = RAFT_EV_SNAPSHOT_RECEIVED};

	ev.u.snapshot.index = index;
	ev.u.snapshot.term = term;
	ev.u.snapshot.config_index = index / 2;
	ev.u.snapshot.config = c.config;
	core_step(&c, ev);
}

static void
receive_piece(uint64_t from, uint64_t term, uint64_t index, uint64_t log_term)
{
	struct raft_msg m = {.type = RAFT_SNAPSHOT, .from = from, .term = term};

	m.u.snapshot.index = index;
	m.u.snapshot.log_term = log_term;
	core_message(&c, m);
}

static void
report_applied(uint64_t index)
{
	core_step(&c, (struct raft_event){
			  .type = RAFT_EV_APPLIED, .u.applied.index = index});
}

/*
 * Follow server 2 in term 5, with the entries 1..10 of term 2.  All but the
 * last three are known to be committed.
 */
static void
follow(void)
{
	core_log(&c, 2, 10);
	c.boot.commit = 7;
	core_start(&c);
	core_heartbeat(&c, 2, 5, 7);
	report_applied(7);
}

START_TEST(test_only_snapshots_after_the_commit_index_are_accepted)
{
	follow();
	receive_piece(2, 5, 20, 4);
	ck_assert(c.out.snapshot_wanted);
	ck_assert_uint_eq(c.out.msg_count, 0);
	/* An old snapshot changes nothing, and the response informs its
	 * sender. */
	receive_piece(2, 5, 7, 2);
	ck_assert(!c.out.snapshot_wanted);
	ck_assert(core_sent(&c, RAFT_SNAPSHOT_REPLY, 0)->u.snapshot_reply.ok);
	ck_assert(!c.out.snapshot_installed);
	ck_assert_uint_eq(core_status(&c).last, 10);
}
END_TEST

START_TEST(test_snapshot_of_an_old_leader_or_invalid_term_is_refused)
{
	follow();
	receive_piece(3, 4, 20, 4);
	ck_assert(!c.out.snapshot_wanted);
	receive_piece(2, 5, 20, 6);
	ck_assert(!c.out.snapshot_wanted);
	receive_piece(2, 5, 0, 0);
	ck_assert(!c.out.snapshot_wanted);
}
END_TEST

START_TEST(test_received_snapshot_replaces_the_log)
{
	struct raft_status s;

	follow();
	report_received(20, 4);
	ck_assert(c.out.snapshot_installed);
	s = core_status(&c);
	ck_assert_uint_eq(s.first, 21);
	ck_assert_uint_eq(s.last, 20);
	ck_assert_uint_eq(s.last_term, 4);
	ck_assert_uint_eq(s.commit, 20);
	ck_assert_uint_eq(s.applied, 20);
	ck_assert_uint_eq(s.config_index, 10);
	ck_assert_uint_eq(
	    core_sent(&c, RAFT_SNAPSHOT_REPLY, 0)->u.snapshot_reply.index, 20);
	/* The log continues after the snapshot. */
	core_append(&c, 2, 5, 20, 4, 23, 5, 23);
	ck_assert_uint_eq(c.out.persist_first, 21);
	core_persist(&c);
	ck_assert_uint_eq(core_status(&c).commit, 23);
}
END_TEST

/* The configuration in the snapshot applies even if it is joint. */
START_TEST(test_received_snapshot_replaces_the_configuration)
{
	struct raft_event ev = {.type = RAFT_EV_SNAPSHOT_RECEIVED};
	struct raft_config *theirs = &ev.u.snapshot.config;
	struct raft_status s;

	follow();
	ev.u.snapshot.index = 20;
	ev.u.snapshot.term = 4;
	ev.u.snapshot.config_index = 15;
	*theirs = c.config;
	theirs->joint = true;
	for (uint32_t i = 0; i < theirs->count; i++)
		theirs->member[i].voter = RAFT_VOTER_OLD;
	theirs->member[theirs->count].id = 9;
	theirs->member[theirs->count++].voter = RAFT_VOTER_NEW;
	core_step(&c, ev);
	ck_assert(c.out.snapshot_installed);
	s = core_status(&c);
	ck_assert_uint_eq(s.config_index, 15);
	ck_assert(s.config.joint);
	ck_assert_uint_eq(s.config.count, 4);
	ck_assert_uint_eq(s.config.member[3].id, 9);
	ck_assert_uint_eq(s.config.member[0].voter, RAFT_VOTER_OLD);
}
END_TEST

/* The server then needs votes of both halves. */
START_TEST(test_start_from_a_joint_snapshot_is_joint)
{
	c.boot.first = 21;
	c.boot.prev_term = 2;
	c.boot.hard.term = 2;
	c.config_index = 15;
	c.config.joint = true;
	for (uint32_t i = 0; i < 3; i++)
		c.config.member[i].voter = RAFT_VOTER_OLD;
	c.config.member[c.config.count++] =
	    (struct raft_member){.id = 9, .voter = RAFT_VOTER_NEW};
	core_start(&c);
	ck_assert(core_status(&c).config.joint);
	ck_assert_uint_eq(core_status(&c).config_index, 15);
}
END_TEST

/*
 * Such a configuration could be rolled back, but the previous one is unknown.
 */
START_TEST(test_snapshot_with_a_later_configuration_is_refused)
{
	struct raft_event ev = {.type = RAFT_EV_SNAPSHOT_RECEIVED};

	follow();
	ev.u.snapshot.index = 20;
	ev.u.snapshot.term = 4;
	ev.u.snapshot.config_index = 21;
	ev.u.snapshot.config = c.config;
	core_step(&c, ev);
	ck_assert(!c.out.snapshot_installed);
}
END_TEST

START_TEST(test_conflicting_entries_after_a_snapshot_are_deleted)
{
	follow();
	report_received(9, 4);
	ck_assert(c.out.snapshot_installed);
	ck_assert_uint_eq(core_status(&c).last, 9);
	ck_assert_uint_eq(core_status(&c).durable, 9);
}
END_TEST

/* These entries may already be acknowledged. */
START_TEST(test_matching_entries_after_a_snapshot_are_kept)
{
	follow();
	report_received(9, 2);
	ck_assert(!c.out.snapshot_installed);
	ck_assert_uint_eq(core_status(&c).first, 1);
	ck_assert_uint_eq(core_status(&c).last, 10);
	ck_assert_uint_eq(core_status(&c).commit, 9);
	report_received(3, 2);
	ck_assert(!c.out.snapshot_installed);
	ck_assert_uint_eq(core_status(&c).commit, 9);
}
END_TEST

START_TEST(test_late_write_of_the_replaced_log_does_not_count)
{
	struct raft_event ev = {.type = RAFT_EV_PERSISTED};

	follow();
	core_append(&c, 2, 5, 10, 2, 30, 5, 7);
	report_received(20, 4);
	ck_assert(c.out.snapshot_installed);
	ev.u.persisted.index = 30;
	ev.u.persisted.term = 5;
	ev.u.persisted.hard = (struct raft_hard){5, RAFT_NONE};
	core_step(&c, ev);
	ck_assert_uint_eq(core_status(&c).durable, 20);
}
END_TEST

/*
 * Votes are stored by position in the configuration.  In the configuration of
 * this snapshot, server 2 has the former position of server 1.  So the vote of
 * server 1 for itself would count as a vote of server 2.
 */
START_TEST(test_received_snapshot_ends_a_candidacy)
{
	struct raft_event ev = {.type = RAFT_EV_SNAPSHOT_RECEIVED};
	struct raft_config *theirs = &ev.u.snapshot.config;

	core_log(&c, 2, 10);
	c.boot.commit = 7;
	core_start(&c);
	core_candidate(&c);
	core_persist(&c);
	ck_assert_int_eq(core_status(&c).role, RAFT_CANDIDATE);
	ev.u.snapshot.index = 20;
	ev.u.snapshot.term = 2;
	ev.u.snapshot.config_index = 15;
	theirs->count = 3;
	for (uint32_t i = 0; i < 3; i++)
		theirs->member[i] =
		    (struct raft_member){.id = i + 2, .voter = RAFT_VOTER_NEW};
	core_step(&c, ev);
	ck_assert(c.out.snapshot_installed);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
	/* With the misplaced vote this reply would complete a majority. */
	core_reply(&c, RAFT_VOTE_REPLY, 3, core_status(&c).hard.term,
	    core_status(&c).hard.term, true);
	ck_assert_int_eq(core_status(&c).role, RAFT_FOLLOWER);
}
END_TEST

START_TEST(test_leader_ignores_a_received_snapshot)
{
	core_log(&c, 2, 10);
	core_start(&c);
	core_ready(&c);
	report_received(30, 2);
	ck_assert(!c.out.snapshot_installed);
	ck_assert_int_eq(core_status(&c).role, RAFT_LEADER);
}
END_TEST

/* A server with a snapshot and an empty log can win an election. */
START_TEST(test_empty_log_keeps_the_last_term)
{
	follow();
	report_received(20, 4);
	core_ask(&c, RAFT_PREVOTE, 3, 5, 19, 4);
	core_tick(&c, 3 * ELECTION_NS);
	ck_assert_uint_eq(
	    core_sent(&c, RAFT_PREVOTE, 0)->u.vote.last_index, 20);
	ck_assert_uint_eq(core_sent(&c, RAFT_PREVOTE, 0)->u.vote.last_term, 4);
}
END_TEST

START_TEST(test_log_is_truncated_only_up_to_applied_entries)
{
	follow();
	report_saved(8);
	ck_assert_uint_eq(core_status(&c).first, 1);
	report_saved(5);
	ck_assert_uint_eq(core_status(&c).first, 6);
	ck_assert_uint_eq(raft_term_at(c.raft, 5), 2);
	ck_assert_uint_eq(raft_term_at(c.raft, 4), 0);
	report_saved(3);
	ck_assert_uint_eq(core_status(&c).first, 6);
	/* Appends that begin before the truncation are still accepted. */
	core_append(&c, 2, 5, 3, 2, 12, 2, 12);
	ck_assert_uint_eq(core_status(&c).last, 12);
	ck_assert_uint_eq(c.out.persist_first, 11);
}
END_TEST

START_TEST(test_leader_with_an_empty_log_sends_a_snapshot)
{
	struct raft_msg m = {.type = RAFT_APPEND_REPLY, .from = 3, .term = 3};
	struct raft_peer_status p;
	uint64_t last;

	core_log(&c, 2, 10);
	core_start(&c);
	core_ready(&c);
	last = core_status(&c).last;
	report_applied(last);
	report_saved(last);
	ck_assert_uint_eq(core_status(&c).first, last + 1);
	core_peer(&c, RAFT_EV_PEER_DOWN, 3);
	ck_assert(core_pull(&c, 3, &m));
	m = (struct raft_msg){.type = RAFT_APPEND_REPLY, .from = 3, .term = 3};
	m.u.append_reply.prev_index = last;
	core_message(&c, m);
	ck_assert(!core_pull(&c, 3, &m));
	core_tick(&c, 1);
	ck_assert_uint_eq(c.out.snapshot_to, 3);
	ck_assert_int_eq(raft_peer_status(c.raft, 3, &p), 0);
	ck_assert_int_eq(p.state, RAFT_SNAPSHOTTING);
	/* The leader requests the snapshot again if the follower
	 * disconnected. */
	core_peer(&c, RAFT_EV_PEER_DOWN, 3);
	ck_assert(!core_pull(&c, 3, &m));
	core_tick(&c, 1);
	ck_assert_uint_eq(c.out.snapshot_to, 3);
}
END_TEST

/*
 * The host sends only a few snapshots at the same time; the core must name each
 * follower in turn.
 */
START_TEST(test_followers_that_need_a_snapshot_are_named_in_turn)
{
	unsigned named[6] = {0}, i;
	struct raft_msg m;
	uint64_t last;

	core_stop(&c);
	core_init(&c, 5);
	core_log(&c, 2, 10);
	core_start(&c);
	core_lead(&c);
	core_persist(&c);
	last = core_status(&c).last;
	core_ack(&c, 2, core_status(&c).hard.term, last);
	core_ack(&c, 3, core_status(&c).hard.term, last);
	report_applied(last);
	report_saved(last);
	for (i = 4; i <= 5; i++) {
		m = (struct raft_msg){.type = RAFT_APPEND_REPLY, .from = i};
		m.term = core_status(&c).hard.term;
		m.u.append_reply.prev_index = last - 1;
		core_message(&c, m);
		ck_assert(!core_pull(&c, i, &m));
	}
	for (i = 0; i < 8; i++) {
		core_tick(&c, HEARTBEAT_NS);
		ck_assert_uint_lt(c.out.snapshot_to, 6);
		named[c.out.snapshot_to]++;
	}
	ck_assert_uint_eq(named[4], 4);
	ck_assert_uint_eq(named[5], 4);
}
END_TEST

/*
 * The window of a follower is full, an append was lost, and the log is
 * truncated after that append. The leader can no longer probe before it, so it
 * must send a snapshot.
 */
START_TEST(test_follower_with_a_full_window_gets_a_snapshot)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT_REPLY, .from = 3};
	struct raft_peer_status p;
	uint64_t first, last;

	core_log(&c, 2, 10);
	c.opt.inflight_bytes_max = 20;
	core_start(&c);
	core_ready(&c);
	first = core_status(&c).last + 1;
	for (int i = 0; i < 6; i++) {
		core_propose(&c, 1, 10);
		core_persist(&c);
		while (core_pull(&c, 2, &m))
			;
		(void)core_pull(&c, 3, &m);
		last = core_status(&c).last;
		core_ack(&c, 2, core_status(&c).hard.term, last);
	}
	ck_assert_int_eq(raft_peer_status(c.raft, 3, &p), 0);
	ck_assert_uint_lt(p.match, first);
	ck_assert_uint_lt(p.next, last);
	report_applied(last);
	report_saved(last);
	core_tick(&c, 2 * HEARTBEAT_NS);
	m = (struct raft_msg){.type = RAFT_HEARTBEAT_REPLY, .from = 3};
	m.term = core_status(&c).hard.term;
	m.u.heartbeat_reply.last = p.match;
	core_message(&c, m);
	ck_assert(!core_pull(&c, 3, &m));
	core_tick(&c, 1);
	ck_assert_uint_eq(c.out.snapshot_to, 3);
}
END_TEST

START_TEST(test_terms_stay_correct_after_each_truncation)
{
	core_log(&c, 1, 4);
	core_log(&c, 2, 4);
	core_log(&c, 3, 4);
	c.boot.commit = 12;
	core_start(&c);
	report_applied(12);
	report_saved(4);
	ck_assert_uint_eq(raft_term_at(c.raft, 4), 1);
	ck_assert_uint_eq(raft_term_at(c.raft, 5), 2);
	report_saved(6);
	ck_assert_uint_eq(raft_term_at(c.raft, 6), 2);
	ck_assert_uint_eq(raft_term_at(c.raft, 7), 2);
	ck_assert_uint_eq(raft_term_at(c.raft, 9), 3);
	report_saved(12);
	ck_assert_uint_eq(raft_term_at(c.raft, 12), 3);
	ck_assert_uint_eq(core_status(&c).last, 12);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("raft_snapshot");
	TCase *t = tcase_create("snapshot");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(
	    t, test_only_snapshots_after_the_commit_index_are_accepted);
	tcase_add_test(
	    t, test_snapshot_of_an_old_leader_or_invalid_term_is_refused);
	tcase_add_test(t, test_received_snapshot_replaces_the_log);
	tcase_add_test(t, test_received_snapshot_replaces_the_configuration);
	tcase_add_test(t, test_start_from_a_joint_snapshot_is_joint);
	tcase_add_test(t, test_snapshot_with_a_later_configuration_is_refused);
	tcase_add_test(
	    t, test_conflicting_entries_after_a_snapshot_are_deleted);
	tcase_add_test(t, test_matching_entries_after_a_snapshot_are_kept);
	tcase_add_test(t, test_late_write_of_the_replaced_log_does_not_count);
	tcase_add_test(t, test_received_snapshot_ends_a_candidacy);
	tcase_add_test(t, test_leader_ignores_a_received_snapshot);
	tcase_add_test(t, test_empty_log_keeps_the_last_term);
	tcase_add_test(t, test_log_is_truncated_only_up_to_applied_entries);
	tcase_add_test(t, test_leader_with_an_empty_log_sends_a_snapshot);
	tcase_add_test(
	    t, test_followers_that_need_a_snapshot_are_named_in_turn);
	tcase_add_test(t, test_follower_with_a_full_window_gets_a_snapshot);
	tcase_add_test(t, test_terms_stay_correct_after_each_truncation);
	suite_add_tcase(s, t);
	return run_suite(s);
}
