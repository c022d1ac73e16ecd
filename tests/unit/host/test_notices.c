/*
 * test_notices.c - a replica compares itself with its record in group 1.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/placement/placement.h"
#include "tests/common/suite.h"

static struct host host;

START_TEST(test_replica_that_has_missed_its_move_refuses_clients)
{
	struct config_at *own = &host.group.config[0];
	struct group_notice *n = &host.group.notice;

	host.opt.id = host.group.config_count = 1;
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
	notice_check_replica(&host);
	ck_assert_ptr_null(group_get_refusal(&host));
	n->set.index = 5;
	notice_check_replica(&host);
	ck_assert_ptr_nonnull(group_get_refusal(&host));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("notices");
	TCase *t = tcase_create("notices");

	tcase_add_test(
	    t, test_replica_that_has_missed_its_move_refuses_clients);
	suite_add_tcase(s, t);
	return run_suite(s);
}
