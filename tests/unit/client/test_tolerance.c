/*
 * test_tolerance.c - the failures that a group survives.
 */
#include <check.h>

#include "raftctl/lib/placement/tolerance.h"
#include "tests/common/suite.h"

static struct tolerance_facts facts;
static struct replica_set record;

/*
 * Each server has a letter in `zones`, or "-", and one in `members`:
 *
 *	v  a voter		x  a voter that does not work
 *	o  only an old voter	n  only a new voter
 *	l  a learner		p  a learner that will vote
 *	f  a learner in sync, with a full disk
 *	q  a voter that leaves	.  no replica
 */
static void
set_up(const char *zones, const char *members)
{
	static char names[REGISTRY_MEMBERS_MAX][2];
	const bool is_joint = strpbrk(members, "on") != NULL;

	record = (struct replica_set){.moves = 0};
	facts = (struct tolerance_facts){.record = &record};
	for (unsigned i = 0; members[i] != '\0'; i++) {
		const char c = members[i];

		if (i < strlen(zones)) {
			names[i][0] = (char)(zones[i] != '-' ? zones[i] : '\0');
			facts.server[facts.servers++] =
			    (struct tolerance_server){i + 1, names[i]};
		}
		if (c == '.')
			continue;
		facts.member[facts.members++] = (struct tolerance_member){i + 1,
		    (strchr("vxnq", c) != NULL ? TOLERANCE_NEW : 0) |
			(is_joint && strchr("vxo", c) != NULL ? TOLERANCE_OLD
							      : 0),
		    c == 'p', c == 'q', c != 'x', c != 'x' && c != 'f'};
	}
}

static const struct {
	const char *zones, *members;
	uint64_t from, to; /* a move, unless both are 0 */
	unsigned servers, tolerated_zones;
} cases[] = {
    {"a", "v", 0, 0, 0, 0},
    {"abc", "vvv", 0, 0, 1, 1},
    {"aab", "vvv", 0, 0, 1, 0},
    {"abcd", "vvvv", 0, 0, 1, 1},
    {"abcde", "vvv..", 0, 0, 1, 1},
    {"abcde", "vvvvv", 0, 0, 2, 2},
    {"aabbc", "vvvvv", 0, 0, 2, 1},
    /* members that do not count */
    {"abc", "vvx", 0, 0, 0, 0},
    {"abc", "vxx", 0, 0, 0, 0},
    {"abcde", "vvvll", 0, 0, 1, 1},
    {"aabbc", "vvvvx", 0, 0, 1, 0},
    /* unknown zones and servers */
    {"ab-", "vvv", 0, 0, 1, 0},
    {"abcd-", "vvvvv", 0, 0, 2, 1},
    {"ab", "vvv", 0, 0, 1, 0},
    /* joint configurations */
    {"abca", "vvon", 0, 0, 1, 0},
    {"abca", "vvno", 0, 0, 1, 0},
    {"abcde", "vvvnn", 0, 0, 1, 1},
    {"abcde", "vvxnn", 0, 0, 0, 0},
    /* changes that are under way */
    {"abca", "vvvp", 0, 0, 1, 0},
    {"abc", "vvq", 0, 0, 0, 0},
    {"abca", "vvv.", 3, 4, 1, 0},
    {"abcc", "vvvl", 3, 4, 1, 1},
    {"abcc", "vvvf", 3, 4, 0, 0},
    {"abcc", "vvv.", 3, 0, 0, 0},
    {"abcc", "vvxl", 3, 4, 0, 0},
    {"aabc", "vvvl", 2, 4, 1, 0},
    {"abca", "vvv.", 0, 4, 1, 0},
    {"abcda", "vvvl.", 4, 5, 1, 1},
};

START_TEST(test_count_agrees_with_each_stop)
{
	unsigned least = REGISTRY_MEMBERS_MAX;
	bool survives_zones = true;
	struct tolerance t;

	set_up(cases[_i].zones, cases[_i].members);
	record.move[0] =
	    (struct replica_move){.from = cases[_i].from, .to = cases[_i].to};
	record.moves = cases[_i].from != 0 || cases[_i].to != 0;
	t = tolerance_count(&facts);
	ck_assert_uint_eq(t.servers, cases[_i].servers);
	ck_assert_uint_eq(t.zones, cases[_i].tolerated_zones);
	for (uint32_t set = 1; set < UINT32_C(1) << facts.servers; set++)
		if (!tolerance_survives(&facts, set) &&
		    (unsigned)__builtin_popcount(set) < least)
			least = (unsigned)__builtin_popcount(set);
	ck_assert_uint_eq(least, t.servers + 1);
	for (unsigned i = 0; i < facts.servers; i++)
		survives_zones &= tolerance_survives(
		    &facts, tolerance_find_zone(&facts, facts.server[i].zone));
	ck_assert_int_eq(survives_zones, t.zones > 0);
}
END_TEST

START_TEST(test_server_that_does_not_count_can_stop)
{
	set_up("abcde", "vvxl.");
	ck_assert(tolerance_survives(&facts, 4 | 8 | 16));
	ck_assert(!tolerance_survives(&facts, 1));
}
END_TEST

START_TEST(test_cancelled_move_changes_nothing)
{
	set_up("abca", "vvvl");
	record.move[record.moves++] =
	    (struct replica_move){3, 4, .is_cancelled = true};
	ck_assert_uint_eq(tolerance_count(&facts).zones, 1);
}
END_TEST

START_TEST(test_state_between_two_moves_counts)
{
	set_up("abcac", "vvv..");
	record.move[record.moves++] = (struct replica_move){.from = 3, .to = 4};
	record.move[record.moves++] = (struct replica_move){.from = 4, .to = 5};
	ck_assert_uint_eq(tolerance_count(&facts).zones, 0);
}
END_TEST

START_TEST(test_min_insync_raises_the_quorum)
{
	set_up("abcde", "vvvvv");
	facts.min_insync = 4;
	ck_assert_uint_eq(tolerance_count(&facts).servers, 1);
	ck_assert(!tolerance_survives(&facts, 3));
}
END_TEST

/* Let the first server of each pair of digits report a failed link. */
static void
cut_links(struct tolerance_links *links, const char *pairs)
{
	for (const char *p = pairs; *p != '\0'; p += p[2] == ' ' ? 3 : 2)
		links->age_ms[p[0] - '1'][p[1] - '1'] = TOLERANCE_NO_LINK;
}

static const struct {
	const char *zones, *members, *cuts;
	uint32_t stopped;
	bool survives;
	unsigned servers, tolerated_zones;
} cuts[] = {
    {"abc", "vvv", "23", 1, false, 0, 0},
    {"abc", "vvv", "32", 1, false, 0, 0},
    {"abc", "vvv", "23", 2, true, 0, 0},
    {"abcd", "vvvl", "24 34", 1, true, 1, 1},
    {"abcde", "vvvvv", "23", 1, true, 1, 1},
    {"aabbc", "vvvvv", "34", 1 | 2, false, 1, 0},
    {"abcde", "vvvvv", "23 45", 1, true, 1, 1},
    /* Only server 2 reaches a quorum, but another log can be longer. */
    {"abcde", "vvvvv", "34 35 45", 1, false, 0, 0},
    /* The new half of a joint configuration needs its links, too. */
    {"abcd", "vvon", "24", 1, false, 0, 0},
};

START_TEST(test_survivors_need_links)
{
	set_up(cuts[_i].zones, cuts[_i].members);
	cut_links(&facts.links, cuts[_i].cuts);
	ck_assert_int_eq(
	    tolerance_survives(&facts, cuts[_i].stopped), cuts[_i].survives);
	ck_assert_uint_eq(tolerance_count(&facts).servers, cuts[_i].servers);
	ck_assert_uint_eq(
	    tolerance_count(&facts).zones, cuts[_i].tolerated_zones);
}
END_TEST

START_TEST(test_old_link_does_not_count)
{
	set_up("abc", "vvv");
	facts.links.age_ms[1][2] = 500;
	facts.link_ms_max = 500;
	ck_assert(tolerance_survives(&facts, 1));
	facts.link_ms_max = 499;
	ck_assert(!tolerance_survives(&facts, 1));
}
END_TEST

START_TEST(test_future_replica_has_the_links_of_its_server)
{
	set_up("abcd", "vvv.");
	cut_links(&facts.server_links, "24");
	ck_assert(tolerance_survives(&facts, 1));
	record.move[record.moves++] = (struct replica_move){.from = 3, .to = 4};
	ck_assert(!tolerance_survives(&facts, 1));
}
END_TEST

/* No replica gets a vote on a server that is down. */
START_TEST(test_future_voter_that_is_down_forbids_nothing)
{
	set_up("abcd", "vvvp");
	facts.member[3].is_in_sync = facts.member[3].works = false;
	cut_links(&facts.links, "14 24 34 41 42 43");
	facts.server_links = facts.links;
	ck_assert(tolerance_survives(&facts, 1));
	ck_assert_uint_eq(tolerance_count(&facts).servers, 1);

	set_up("abcd", "vvv.");
	cut_links(&facts.server_links, "14 24 34 41 42 43");
	record.move[record.moves++] = (struct replica_move){.from = 3, .to = 4};
	ck_assert(tolerance_survives(&facts, 1));
}
END_TEST

START_TEST(test_future_voter_that_can_start_needs_links)
{
	set_up("abcd", "vvvp");
	facts.member[3].is_in_sync = facts.member[3].works = false;
	/* It cannot report to the leader, but server 3 could promote it. */
	cut_links(&facts.links, "14 41 42 43");
	ck_assert(!tolerance_survives(&facts, 2));

	/* Only its server runs so far. */
	cut_links(&facts.links, "24 34");
	cut_links(&facts.server_links, "14");
	ck_assert(!tolerance_survives(&facts, 2));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("tolerance");
	TCase *t = tcase_create("tolerance");

	tcase_add_loop_test(t, test_count_agrees_with_each_stop, 0,
	    sizeof(cases) / sizeof(cases[0]));
	tcase_add_test(t, test_server_that_does_not_count_can_stop);
	tcase_add_test(t, test_cancelled_move_changes_nothing);
	tcase_add_test(t, test_state_between_two_moves_counts);
	tcase_add_test(t, test_min_insync_raises_the_quorum);
	tcase_add_loop_test(
	    t, test_survivors_need_links, 0, sizeof(cuts) / sizeof(cuts[0]));
	tcase_add_test(t, test_old_link_does_not_count);
	tcase_add_test(t, test_future_replica_has_the_links_of_its_server);
	tcase_add_test(t, test_future_voter_that_is_down_forbids_nothing);
	tcase_add_test(t, test_future_voter_that_can_start_needs_links);
	suite_add_tcase(s, t);
	return run_suite(s);
}
