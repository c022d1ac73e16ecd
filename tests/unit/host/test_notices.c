/*
 * test_notices.c - a replica compares itself with its record in group 1.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/placement/placement.h"
#include "tests/common/suite.h"

static struct host host;

/* The replica knows the voters 1 and 2, and the record has only member 2. */
static struct group_notice *
set_up_replica(uint64_t id)
{
	struct config_at *own = &host.group.config[0];
	struct group_notice *n = &host.group.notice;

	memset(&host, 0, sizeof(host));
	host.opt.id = id;
	host.group.config_count = 1;
	own->index = n->set.index = 1;
	own->e.config.count = 2;
	for (unsigned i = 0; i < 2; i++) {
		own->e.config.member[i].id = i + 1;
		own->e.config.member[i].voter = RAFT_VOTER_NEW;
	}
	n->is_reported = true;
	n->servers = n->set.count = 1;
	n->server[0].id = 2;
	n->set.replica[0] = (struct replica_place){.member = 2, .server = 2};
	return n;
}

START_TEST(test_replica_that_has_missed_its_move_refuses_clients)
{
	struct group_notice *n = set_up_replica(1);

	notice_check_replica(&host);
	ck_assert_ptr_null(group_get_refusal(&host));
	n->set.index = 5;
	notice_check_replica(&host);
	ck_assert_ptr_nonnull(group_get_refusal(&host));
}
END_TEST

/* Only an outdated replica asks the recorded members about its removal. */
START_TEST(test_learner_is_outdated_if_its_move_has_ended_without_it)
{
	struct group_notice *n = set_up_replica(3);

	n->set.index = 5;
	n->set.move[n->set.moves++].new_member = 3;
	notice_check_replica(&host);
	ck_assert(!host.group.is_outdated);
	n->set.moves = 0;
	n->set.replica[n->set.count++].member = 3;
	notice_check_replica(&host);
	ck_assert(!host.group.is_outdated);
	n->set.count--;
	notice_check_replica(&host);
	ck_assert(host.group.is_outdated);
}
END_TEST

START_TEST(test_empty_replica_exits_unless_it_may_have_voted)
{
	(void)set_up_replica(3);
	host.opt.group = 2;
	host.group.config[0].e.config.count = 0;
	host.hard.term = 7;
	ck_assert_uint_eq(host_unused_exit_ns(&host), UINT64_MAX);
	host.identity.joining = true;
	ck_assert_uint_lt(host_unused_exit_ns(&host), UINT64_MAX);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("notices");
	TCase *t = tcase_create("notices");

	tcase_add_test(
	    t, test_replica_that_has_missed_its_move_refuses_clients);
	tcase_add_test(
	    t, test_learner_is_outdated_if_its_move_has_ended_without_it);
	tcase_add_test(t, test_empty_replica_exits_unless_it_may_have_voted);
	suite_add_tcase(s, t);
	return run_suite(s);
}
