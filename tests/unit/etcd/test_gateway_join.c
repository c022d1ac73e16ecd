/*
 * test_gateway_join.c - the gateway trusts its server's copy of the users only
 * after that server has joined the cluster.  The test acts as raftd.
 */
#include <check.h>

#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define SELF 4
#define CONFIG_INDEX 7

static const struct server_status {
	uint64_t member; /* the only one in the configuration */
	uint64_t applied;
	bool is_quarantined;
	bool has_joined; /* the expected result */
} statuses[] = {
    {.member = SELF, .applied = CONFIG_INDEX, .has_joined = true},
    {.member = SELF, .applied = CONFIG_INDEX - 1},
    {.member = SELF, .applied = CONFIG_INDEX, .is_quarantined = true},
    {.member = SELF + 1, .applied = CONFIG_INDEX},
};

static void
answer_status(const struct server_status *s)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 7);
	mp_put_kv_u64(&b, "id", SELF);
	mp_put_kv_str(&b, "cluster", "test");
	mp_put_kv_u64(&b, "term", 1);
	mp_put_kv_u64(&b, "rev", 1);
	mp_put_kv_u64(&b, "applied", s->applied);
	mp_put_kv_bool(&b, "quarantined", s->is_quarantined);
	mp_put_str(&b, "config");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "index", CONFIG_INDEX);
	mp_put_str(&b, "members");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "id", s->member);
	ck_assert_ptr_nonnull(find_call("status"));
	answer(find_call("status"), &b);
}

START_TEST(test_local_users_count_only_after_joining)
{
	struct gateway gateway = {0};

	recorded_open(&gateway.process, &gateway_service);
	gateway_poll_raftd(&gateway);
	answer_status(&statuses[_i]);
	ck_assert_uint_eq(gateway.member, SELF);
	ck_assert_int_eq(
	    gateway.auth.local_from_ns != UINT64_MAX, statuses[_i].has_joined);
	recorded_close();
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("gateway join");
	TCase *t = tcase_create("status");

	tcase_add_loop_test(t, test_local_users_count_only_after_joining, 0,
	    sizeof(statuses) / sizeof(statuses[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
