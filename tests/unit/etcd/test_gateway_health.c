/*
 * test_gateway_health.c - the gateway reports health only after a read has
 * succeeded.  The test acts as raftd.
 */
#include <check.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "tests/common/http2_client.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

/* responses of grpc.health.v1 */
#define SERVING "00000000020801"
#define NOT_SERVING "00000000020802"

static struct gateway gateway;
static int client;
static int (*record)(struct caller *, const struct upstream_call *);

static int
check_caller(struct caller *c, const struct upstream_call *call)
{
	ck_assert_ptr_eq(c, &gateway.self->lane[0]);
	return record(c, call);
}

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	recorded_open(&gateway.process, &gateway_service);
	gateway.process.connections_max = 1;
	gateway.in_max = gateway.process.value_len_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	gateway.self = upstream_get(&gateway.process, WIRE_SERVER, "", "1");
	record = os_of(&gateway.process)->env.call;
	os_of(&gateway.process)->env.call = check_caller;
	client = recorded_connect();
	/* Give the client an identity other than that of the server. */
	(void)strcpy(TAILQ_FIRST(&gateway.process.conns)->who, "client");
}

static void
teardown(void)
{
	(void)close(client);
	recorded_close();
}

static const enum wire_status results[] = {
    WIRE_OK, WIRE_DENIED, WIRE_NO_LEADER};

/* End the read, and return true if the response contains the text. */
static bool
responds_with(enum wire_status status, const char *text)
{
	const struct wire_error e = {.status = status};

	run_events();
	end_call(find_call("get"),
	    &(struct client_reply){.status = status, .error = &e});
	run_events();
	return strstr(http2_read_response(client), text) != NULL;
}

START_TEST(test_service_needs_a_successful_read)
{
	const char *const fields[] = {":method", "POST", ":path",
	    _i < 3 ? "/grpc.health.v1.Health/Check"
		   : "/grpc.health.v1.Health/Watch",
	    "content-type", "application/grpc", NULL};
	const enum wire_status status = results[_i % 3];

	http2_send_head(client, fields, false);
	http2_send_data(client, mp_span("\0\0\0\0\0", 5), true);
	ck_assert(
	    responds_with(status, status == WIRE_OK ? SERVING : NOT_SERVING));
}
END_TEST

START_TEST(test_page_needs_a_successful_read_and_names_its_group)
{
	const char *const fields[] = {
	    ":method", "GET", ":path", "/livez", NULL};

	http2_send_head(client, fields, true);
	ck_assert(responds_with(results[_i], results[_i] == WIRE_OK
						 ? "raftkit-checked-group: 1\n"
						 : ":status: 503\n"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("gateway_health");
	TCase *t = tcase_create("health");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_service_needs_a_successful_read, 0, 6);
	tcase_add_loop_test(
	    t, test_page_needs_a_successful_read_and_names_its_group, 0, 3);
	suite_add_tcase(s, t);
	return run_suite(s);
}
