/*
 * test_stop_signal.c - a stopping server waits only briefly for its gateways.
 *
 * The test replaces start_gateways.c with a gateway that never exits.
 */
#include <signal.h>
#include <stdlib.h>

#include "raftd/server/children/start_gateways.h"
#include "raftd/server/server.h"
#include "tests/common/suite.h"

#define GRACE_NS UINT64_C(10000000000)

struct gateway_process {
	bool is_draining;
};

void
gateway_process_update(
    struct gateway_process *g, const struct gateway_options *o)
{
	(void)g, (void)o;
	ck_abort_msg("the settings have not changed");
}

void
gateway_process_drain(struct gateway_process *g)
{
	g->is_draining = true;
}

const struct mp_buf *
gateway_process_users(const struct gateway_process *g)
{
	(void)g;
	return NULL;
}

void
gateway_process_add_tables(
    const struct gateway_process *g, struct fixed_tables *list)
{
	(void)g, (void)list;
}

void
gateway_process_store_settings(
    struct gateway_process *, const struct gateway_options *)
{
}

enum policy_state
gateway_process_send_policy(
    struct gateway_process *, const struct policy_message *, uint64_t)
{
	return POLICY_ENFORCED;
}

bool
gateway_process_is_running(const struct gateway_process *g)
{
	(void)g;
	return true;
}

void
gateway_process_free(struct gateway_process *g)
{
	(void)g;
	ck_abort_msg("the gateway is killed before its time is over");
}

START_TEST(test_hung_gateway_leaves_half_of_the_grace_period)
{
	struct conf conf = {.grace_ns = GRACE_NS};
	struct gateway_process hung = {false};
	struct server s = {.conf = &conf, .base = event_base_new()};

	ck_assert_int_eq(unsetenv("NOTIFY_SOCKET"), 0);
	s.gateway[_i] = &hung;
	ck_assert_int_eq(server_open_signals(&s), 0);
	ck_assert_int_eq(server_handle_stop_signals(&s), 0);
	ck_assert_int_eq(raise(SIGTERM), 0);
	ck_assert_int_eq(event_base_loop(s.base, EVLOOP_ONCE), 0);
	ck_assert(hung.is_draining);
	ck_assert_uint_eq(s.stop_ns - s.drain_ns, GRACE_NS / 2);
	for (int i = 0; i < SERVER_SIGNALS && s.signal[i] != NULL; i++)
		event_free(s.signal[i]);
	event_base_free(s.base);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stop_signal");
	TCase *t = tcase_create("stop");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(
	    t, test_hung_gateway_leaves_half_of_the_grace_period, 0, GATEWAYS);
	suite_add_tcase(s, t);
	return run_suite(s);
}
