/*
 * test_shared_output.c - the limits that keep the events of many watchers from
 * taking the gateway's time and memory from other clients.
 */
#include <check.h>
#include <sys/uio.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway/watch/watch_internal.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/shared_bytes.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define CLIENTS 8

static const uint8_t events[100000];
static struct gateway gateway;
static int client[CLIENTS];
static struct conn *conn[CLIENTS];
static unsigned writes;

static ssize_t
count_write(struct conn *c, const struct iovec *piece, int count)
{
	(void)c;
	ck_assert_int_eq(count, 1);
	writes++;
	return (ssize_t)piece->iov_len;
}

static void
setup(void)
{
	struct conn *c;
	int count = 0;

	memset(&gateway, 0, sizeof(gateway));
	writes = 0;
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.conn_write = count_write;
	gateway.process.connections_max = CLIENTS;
	/* A connection gets its user with the first byte. */
	for (int i = 0; i < CLIENTS; i++) {
		client[i] = recorded_connect();
		ck_assert_int_eq(write(client[i], "P", 1), 1);
	}
	run_events();
	TAILQ_FOREACH (c, &gateway.process.conns, link)
		conn[count++] = c;
	ck_assert_int_eq(count, CLIENTS);
}

static void
teardown(void)
{
	for (int i = 0; i < CLIENTS; i++)
		(void)close(client[i]);
	recorded_close();
}

START_TEST(test_response_passes_the_events_of_other_clients)
{
	for (int i = 0; i < CLIENTS; i++) {
		mp_put_raw(&conn[i]->out, events, sizeof(events));
		conn[i]->has_shared_output = i < CLIENTS - 1;
		conn_mark_dirty(conn[i]);
	}
	conn_flush_all(&gateway.process);
	ck_assert_uint_eq(conn[CLIENTS - 1]->out.len, 0);
	ck_assert_uint_eq(writes, 1 + 3);
	run_events();
	ck_assert_uint_eq(writes, CLIENTS);
}
END_TEST

START_TEST(test_watch_gets_less_room_if_its_user_does_not_read)
{
	const int64_t unread = 32 << 20;
	struct exchange x = {.gateway = &gateway, .conn = conn[0]};
	const struct stream s = {.x = &x, .held.len = sizeof(events)};

	usage_add(conn[1], NULL, USAGE_OUTPUT, unread);
	ck_assert(!watch_has_much_unread(&s));
	usage_add(conn[1], NULL, USAGE_OUTPUT, 1);
	ck_assert(watch_has_much_unread(&s));
	usage_add(conn[1], NULL, USAGE_OUTPUT, -unread - 1);
}
END_TEST

START_TEST(test_shared_bytes_count_for_each_user_that_still_needs_them)
{
	struct process *d = &gateway.process;
	struct conn other = {.upstream = upstream_get(d, "other", "", "1")};
	struct conn *const of[] = {&other, conn[0], conn[1]};
	struct exchange *x[3];
	struct shared_bytes *shared;
	struct mp_buf b = {};

	mp_put_raw(&b, events, sizeof(events));
	shared = shared_bytes_new(d, &b);
	for (int i = 0; i < 3; i++) {
		x[i] = exchange_new(&gateway, of[i], NULL);
		exchange_put(x[i], "x", 1);
		exchange_put_shared(
		    x[i], shared, mp_span(shared->bytes.data, sizeof(events)));
		ck_assert_uint_eq(
		    of[i]->usage.bytes[USAGE_OUTPUT], sizeof(events) + 1);
	}
	shared_bytes_unref(shared);
	ck_assert_uint_eq(d->output_bytes, sizeof(events) + 3);
	ck_assert_uint_eq(
	    usage_of_user(&other, USAGE_OUTPUT), sizeof(events) + 1);
	exchange_detach(x[0]);
	ck_assert_uint_eq(usage_of_user(&other, USAGE_OUTPUT), 0);
	ck_assert_uint_eq(
	    usage_of_user(conn[0], USAGE_OUTPUT), sizeof(events) + 2);
	exchange_detach(x[1]);
	exchange_detach(x[2]);
	ck_assert_uint_eq(usage_of_user(conn[0], USAGE_OUTPUT), 0);
	ck_assert_uint_eq(conn[0]->usage.bytes[USAGE_OUTPUT], 0);
	ck_assert_uint_eq(d->output_bytes, 0);
	upstream_release(other.upstream);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("shared_output");
	TCase *t = tcase_create("shared_output");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_response_passes_the_events_of_other_clients);
	tcase_add_test(t, test_watch_gets_less_room_if_its_user_does_not_read);
	tcase_add_test(
	    t, test_shared_bytes_count_for_each_user_that_still_needs_them);
	suite_add_tcase(s, t);
	return run_suite(s);
}
