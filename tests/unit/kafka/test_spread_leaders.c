/*
 * test_spread_leaders.c - which leaders a server names to its clients, and when
 * it moves one.  The test acts as raftd, and controls the time.
 */
#include <check.h>

#include "raftd/kafka/kafka.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define SERVERS 3
#define GROUPS 3
#define SELF 2
#define OTHER 3 /* server 1 leads group 1 */
#define POLL_MS 1000
#define POLLS 8

static struct kafka kafka;
static uint64_t now_ms;

/* The answers of raftd.  Servers and members have the same IDs; 0: none. */
static struct {
	unsigned first_leader, leader[GROUPS];
	unsigned silent; /* group 1 has no contact with it */
	unsigned barred; /* it cannot lead a stream group */
	unsigned priority;
} world;

static uint64_t
get_test_time(const struct process *d)
{
	(void)d;
	return now_ms * TIMER_MS;
}

static void
answer_status(unsigned leader)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "id", SELF);
	mp_put_kv_str(&b, "cluster", "test");
	mp_put_kv_u64(&b, "leader", leader);
	ck_assert_ptr_nonnull(find_call("status"));
	answer(find_call("status"), &b);
}

static void
answer_members(unsigned leader)
{
	struct mp_buf b = {0};

	mp_put_array(&b, SERVERS);
	for (unsigned id = 1; id <= SERVERS; id++) {
		const char address[] = {(char)('0' + id), '\0'};

		mp_put_map(&b, 9);
		mp_put_kv_u64(&b, "id", id);
		mp_put_kv_str(&b, "address", address);
		mp_put_kv_str(&b, "kafka", "host:9092");
		mp_put_kv_str(&b, "role", id == leader ? "leader" : "follower");
		mp_put_kv_bool(&b, "voter", true);
		mp_put_kv_bool(&b, "in_sync", true);
		mp_put_kv_u64(&b, "priority", world.priority);
		mp_put_kv_u64(&b, "contact_ms", id == world.silent ? 60000 : 0);
		mp_put_kv_bool(&b, "can_lead", id != world.barred);
	}
	ck_assert_ptr_nonnull(find_call("members"));
	answer(find_call("members"), &b);
}

/* Poll this often.  Return the target of the first transfer, or 0. */
static uint64_t
run_polls(unsigned count)
{
	const struct seen_call *call;
	uint64_t to = 0;
	uint32_t params;
	struct mp_cur c;

	while (count-- > 0 && find_call("transfer") == NULL) {
		now_ms += POLL_MS;
		cluster_poll_servers(&kafka, true);
		answer_members(world.first_leader);
		answer_status(world.first_leader);
		cluster_poll_streams(&kafka, true);
		for (unsigned i = 0; i < GROUPS; i++)
			answer_status(world.leader[i]);
		for (unsigned i = 0; i < GROUPS; i++)
			answer_members(world.leader[i]);
		spread_leaders(&kafka);
	}
	if ((call = find_call("transfer")) == NULL)
		return 0;
	c = mp_cur(call->params.data, call->params.len);
	ck_assert_int_eq(mp_read_array(&c, &params), 0);
	ck_assert_int_eq(mp_read_u64(&c, &to), 0);
	return to;
}

static bool
is_listed(int32_t node)
{
	const bool is_named = cluster_reachable_broker(&kafka, node) != NULL;

	ck_assert_int_eq(
	    cluster_is_usable(&kafka, cluster_broker(&kafka, node)), is_named);
	return is_named;
}

static void
setup(void)
{
	struct cluster *c = &kafka.cluster;

	memset(&kafka, 0, sizeof(kafka));
	memset(&world, 0, sizeof(world));
	now_ms = 1;
	recorded_open(&kafka.process, &kafka_service);
	os_of(&kafka.process)->env.now_ns = get_test_time;
	timer_stop(c->timer);
	kafka.election_ms = 1000;
	c->self = SELF;
	c->groups = GROUPS;
	world.first_leader = 1;
	for (unsigned i = 0; i < GROUPS; i++) {
		c->streams[i] = (struct streams){
		    .group = 2 + i, .leader = -1, .has_replica = true};
		world.leader[i] = 1 + i;
	}
}

/* Server 1 cannot lead in the second run, so this server would be the heir. */
START_TEST(test_balanced_cluster_is_left_alone)
{
	world.barred = (unsigned)_i;
	ck_assert_uint_eq(run_polls(POLLS), 0);
}
END_TEST

START_TEST(test_group_goes_only_to_a_server_that_can_lead)
{
	static const struct {
		unsigned barred, silent, priority;
		uint64_t to;
	} row[] = {{.to = OTHER}, {.barred = OTHER}, {.silent = OTHER},
	    {.priority = 1}};

	world.leader[2] = SELF;
	world.barred = row[_i].barred;
	world.silent = row[_i].silent;
	world.priority = row[_i].priority;
	ck_assert_uint_eq(run_polls(POLLS), row[_i].to);
}
END_TEST

/* The link between the servers 1 and OTHER is broken. */
static void
break_link(void)
{
	world.silent = OTHER;
	world.barred = 1;
}

START_TEST(test_leader_behind_a_broken_link_is_listed_and_then_replaced)
{
	break_link();
	ck_assert_uint_eq(run_polls(1), 0);
	ck_assert(is_listed(OTHER));
	ck_assert_uint_eq(run_polls(POLLS), SELF);
}
END_TEST

/* Its group has a new leader (1), or none while its note still names it (0). */
START_TEST(test_server_that_is_down_is_hidden)
{
	ck_assert_uint_eq(run_polls(1), 0);
	cluster_read_note(&kafka, mp_span("4", 1), mp_span("3 1,2,3", 7));
	world.silent = world.barred = OTHER;
	world.leader[2] = (unsigned)_i;
	ck_assert_uint_eq(run_polls(POLLS), 0);
	ck_assert(!is_listed(OTHER));
	ck_assert(is_listed(1));
}
END_TEST

START_TEST(test_leader_behind_a_broken_link_stays)
{
	break_link();
	if (_i == 0)
		world.priority = 1; /* it would get the group back */
	else if (_i == 1)
		world.first_leader = 0; /* the contacts are outdated */
	else
		world.barred = 0; /* server 1 takes over */
	ck_assert_uint_eq(run_polls(POLLS), 0);
	ck_assert(is_listed(OTHER));
}
END_TEST

/* A new leader of group 1 has not heard from all servers yet. */
START_TEST(test_short_silences_move_no_leader)
{
	break_link();
	for (int i = 0; i < 3; i++) {
		world.silent = OTHER;
		ck_assert_uint_eq(run_polls(2), 0);
		world.silent = 0;
		ck_assert_uint_eq(run_polls(1), 0);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("spread leaders");
	TCase *t = tcase_create("leaders");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, recorded_close);
	tcase_add_loop_test(t, test_balanced_cluster_is_left_alone, 0, 2);
	tcase_add_loop_test(
	    t, test_group_goes_only_to_a_server_that_can_lead, 0, 4);
	tcase_add_test(
	    t, test_leader_behind_a_broken_link_is_listed_and_then_replaced);
	tcase_add_loop_test(t, test_server_that_is_down_is_hidden, 0, 2);
	tcase_add_loop_test(t, test_leader_behind_a_broken_link_stays, 0, 3);
	tcase_add_test(t, test_short_silences_move_no_leader);
	suite_add_tcase(s, t);
	return run_suite(s);
}
