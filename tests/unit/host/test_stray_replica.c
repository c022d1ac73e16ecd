/*
 * test_stray_replica.c - when a replica whose addition was lost may leave.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/members/stray_replica.h"
#include "tests/common/suite.h"

#define TIMEOUT_NS 1000
#define STRAY 3

static struct host host;

static void
add_member(struct config_entry *e, uint64_t id, bool is_voter)
{
	e->config.member[e->config.count++] = (struct raft_member){
	    .id = id, .voter = is_voter ? RAFT_VOTER_NEW : 0};
}

/* The group and its record have the voters 1 and 2. */
static void
set_up_replica(uint64_t id)
{
	struct group_notice *n = &host.group.notice;

	memset(&host, 0, sizeof(host));
	host.opt.id = id;
	host.opt.group = 2;
	host.opt.election_ns = TIMEOUT_NS;
	host.group.config_count = 1;
	n->is_reported = n->is_current = true;
	for (uint64_t member = 1; member <= 2; member++) {
		add_member(&host.group.config[0].e, member, true);
		n->set.replica[n->set.count++].member = member;
	}
}

static void
add_uncommitted(bool is_voter)
{
	host.group.config[1] = host.group.config[0];
	host.group.config_count = 2;
	add_member(&host.group.config[1].e, STRAY, is_voter);
}

enum { DOUBTS_OF_BOTH = 8, DOUBTS_OF_LEADER = DOUBTS_OF_BOTH + 5 };

/* Give either witness a reason to keep the replica. */
static void
add_doubt(int number)
{
	struct group_notice *n = &host.group.notice;

	switch (number) {
	case 0: /* it is being moved */
		n->set.move[n->set.moves++].new_member = STRAY;
		break;
	case 1: /* another leader has added it */
		n->set.replica[n->set.count++].member = STRAY;
		break;
	case 2:
		n->is_current = false;
		break;
	case 3: /* group 1 was restored */
		n->is_reported = false;
		break;
	case 4: /* the group was recovered */
		n->set.history[0]++;
		break;
	case 5:
		host.opt.group = HOST_GROUP_DEFAULT;
		break;
	case 6: /* a client has added it */
		add_member(&host.group.config[0].e, STRAY, false);
		break;
	default:
		add_uncommitted(true);
	}
}

static void
pass_timeouts(unsigned count, bool is_reported)
{
	for (; count > 0; count--) {
		host.now.mono_ns += TIMEOUT_NS;
		if (is_reported)
			stray_note_report(&host);
		stray_turn(&host);
	}
}

static bool
leaves(void)
{
	return host_unused_exit_ns(&host) <= host.now.mono_ns;
}

START_TEST(test_replica_leaves_after_lasting_reports)
{
	set_up_replica(STRAY);
	add_uncommitted(false);
	pass_timeouts(100, false);
	pass_timeouts(10, true);
	ck_assert(!leaves());
	pass_timeouts(1, true);
	ck_assert(leaves());
}
END_TEST

START_TEST(test_reports_of_deposed_leaders_do_not_add_up)
{
	set_up_replica(STRAY);
	for (int i = 0; i < 10; i++) {
		pass_timeouts(5, true);
		ck_assert(!leaves());
		pass_timeouts(5, false);
	}
}
END_TEST

START_TEST(test_old_reports_expire)
{
	set_up_replica(STRAY);
	pass_timeouts(20, true);
	pass_timeouts(5, false);
	ck_assert(!leaves());
}
END_TEST

START_TEST(test_replica_in_doubt_stays)
{
	set_up_replica(STRAY);
	add_doubt(_i);
	pass_timeouts(100, true);
	ck_assert(!leaves());
}
END_TEST

START_TEST(test_leader_in_doubt_reports_nothing)
{
	set_up_replica(1);
	host.st.role = RAFT_LEADER;
	host.st.ready = true;
	ck_assert(stray_is_known(&host, STRAY));
	switch (_i - DOUBTS_OF_BOTH) {
	case 0:
		host.st.role = RAFT_FOLLOWER;
		break;
	case 1:
		host.st.ready = false;
		break;
	case 2:
		host.group.is_outdated = true;
		break;
	case 3:
		host.group.change.linking = true;
		host.group.change.change.id = STRAY;
		break;
	case 4:
		host.group.config[0].e.removed_floor = STRAY;
		break;
	default:
		add_doubt(_i);
	}
	ck_assert(!stray_is_known(&host, STRAY));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stray_replica");
	TCase *t = tcase_create("stray_replica");

	tcase_add_test(t, test_replica_leaves_after_lasting_reports);
	tcase_add_test(t, test_reports_of_deposed_leaders_do_not_add_up);
	tcase_add_test(t, test_old_reports_expire);
	tcase_add_loop_test(t, test_replica_in_doubt_stays, 0, DOUBTS_OF_BOTH);
	tcase_add_loop_test(
	    t, test_leader_in_doubt_reports_nothing, 0, DOUBTS_OF_LEADER);
	suite_add_tcase(s, t);
	return run_suite(s);
}
