/*
 * test_upstream.c - connections to raftd on behalf of clients.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftd/gateway_common/os/os_process.h"
#include "raftd/gateway_common/upstream.h"
#include "tests/common/suite.h"

static const struct process_service service = {.program = "test"};

static uint64_t now_ns = 1;

static uint64_t
read_clock(const struct process *d)
{
	(void)d;
	return now_ns;
}

/*
 * The response that is being processed may have arrived on such a connection,
 * and may open further ones.
 */
START_TEST(test_unused_connection_is_not_closed_immediately)
{
	struct process d = {.is_open = false};
	struct upstream *first, *u = NULL;
	char who[16];

	ck_assert(os_process_open(&d, &service));
	(void)strcpy(os_of(&d)->socket, "/nowhere");
	d.env->now_ns = read_clock;
	first = upstream_get(&d, "first", "", "1");
	upstream_release(first);
	for (unsigned i = 0; i < 2 * UPSTREAM_IDLE_MAX; i++) {
		(void)snprintf(who, sizeof(who), "%u", i);
		u = upstream_get(&d, who, "", "1");
		ck_assert_ptr_nonnull(u);
		if (i % 2 == 0)
			upstream_release(u);
	}
	ck_assert_ptr_eq(upstream_get(&d, "first", "", "1"), first);
	upstream_release(first);
	now_ns += UPSTREAM_KEEP_NS;
	upstream_free_idle(&d);
	ck_assert_uint_eq(d.upstream_count, UPSTREAM_IDLE_MAX);
	ck_assert_ptr_eq(upstream_get(&d, who, "", "1"), u);
	upstream_free_all(&d);
	ck_assert_uint_eq(d.upstream_count, 0);
	os_process_close(&d);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("upstream");
	TCase *t = tcase_create("upstream");

	tcase_add_test(t, test_unused_connection_is_not_closed_immediately);
	suite_add_tcase(s, t);
	return run_suite(s);
}
