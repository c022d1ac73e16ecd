/*
 * test_watch_feed.c - an etcd watch gets each revision once and whole, even if
 * raftd interrupts it.  The test acts as raftd.
 */
#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define WATCH "{\"create_request\": {\"key\": \"YQ==\"}}"

static struct gateway gateway;
static int client;
static bool (*open_caller)(struct caller *, client_notify_cb *, void *ctx);
static client_notify_cb *notify;
static void *feed;
static uint64_t remote; /* ID of the newest watch in raftd */

static bool
record_feed(struct caller *c, client_notify_cb *cb, void *ctx)
{
	if (cb != NULL) {
		notify = cb;
		feed = ctx;
	}
	return open_caller(c, cb, ctx);
}

static void
setup(void)
{
	memset(&gateway, 0, sizeof(gateway));
	recorded_open(&gateway.process, &gateway_service);
	gateway.process.connections_max = 1;
	gateway.in_max = gateway.process.value_len_max = 4096;
	gateway.auth.leader.valid_ns = UINT64_MAX;
	open_caller = os_of(&gateway.process)->env.caller_open;
	os_of(&gateway.process)->env.caller_open = record_feed;
	client = recorded_connect();
}

static void
teardown(void)
{
	(void)close(client);
	recorded_close();
}

/* Accept a watch at revision 10.  Return its option `since`, or 0. */
static uint64_t
accept_watch(void)
{
	struct seen_call *s;
	struct mp_buf b = {0};
	struct mp_cur c;
	struct mp_map m;
	uint64_t since = 0;
	uint32_t count;

	run_events();
	s = find_call("watch");
	ck_assert_ptr_nonnull(s);
	/* The parameters are [method, [key, options], guard]. */
	c = mp_cur(s->params.data, s->params.len);
	ck_assert(mp_read_array(&c, &count) == 0 && mp_skip(&c) == 0 &&
		  mp_read_array(&c, &count) == 0 && mp_skip(&c) == 0 &&
		  mp_read_mapping(&c, &m) == 0 &&
		  mp_opt_u64(&m, "since", &since) == 0);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", 10);
	mp_put_kv_u64(&b, "id", ++remote);
	answer(s, &b);
	return since;
}

static void
send_event(const char *type, uint64_t rev, bool more)
{
	struct mp_buf b = {0};

	mp_put_array(&b, 3);
	mp_put_u64(&b, remote);
	mp_put_map(&b, 4);
	mp_put_kv_str(&b, "type", type);
	mp_put_kv_u64(&b, "rev", rev);
	mp_put_kv_str(&b, "key", "a");
	mp_put_kv_str(&b, "code", "CONDITION");
	mp_put_bool(&b, more);
	notify(&(struct frame){.method = mp_span("watch.event", 11),
		   .params = mp_span(b.data, b.len)},
	    feed);
	mp_buf_release(&b);
}

/* Return the revisions of the new events; a ';' ends each response. */
static const char *
received(void)
{
	static const char field[] = "\"mod_revision\":\"";
	static char revs[64];
	char text[4096] = "";
	size_t len = 0;

	run_events();
	(void)read(client, text, sizeof(text) - 1);
	for (const char *p = text; *p != '\0' && len < sizeof(revs) - 4; p++)
		if (strncmp(p, field, sizeof(field) - 1) == 0)
			len += (size_t)snprintf(
			    revs + len, 4, " %.2s", p + sizeof(field) - 1);
		else if (*p == '\n' && len > 0 && revs[len - 1] != ';')
			revs[len++] = ';';
	revs[len] = '\0';
	return revs;
}

static void
start_watch(void)
{
	ck_assert_int_gt(dprintf(client,
			     "POST /v3/watch HTTP/1.1\r\nHost: x\r\n"
			     "Content-Length: %zu\r\n\r\n" WATCH,
			     sizeof(WATCH) - 1),
	    0);
	ck_assert_uint_eq(accept_watch(), 0);
}

START_TEST(test_watch_that_ends_within_a_revision_sends_no_part)
{
	start_watch();
	send_event("delete", 11, false);
	send_event("delete", 12, true);
	send_event("end", 11, false);
	ck_assert_str_eq(received(), " 11;");
	ck_assert_uint_eq(accept_watch(), 11);
	send_event("delete", 12, true);
	send_event("delete", 12, false);
	send_event("sync", 12, false);
	ck_assert_str_eq(received(), " 12 12;");
}
END_TEST

/* A watch that catches up collects several revisions for one response. */
static void
start_catching_up(void)
{
	start_watch();
	send_event("end", 10, false);
	ck_assert_uint_eq(accept_watch(), 10);
	send_event("delete", 11, false);
}

START_TEST(test_dropped_revisions_are_requested_again)
{
	start_catching_up();
	send_event("delete", 12, true);
	send_event("end", 11, false);
	ck_assert_str_eq(received(), "");
	ck_assert_uint_eq(accept_watch(), 10);
}
END_TEST

START_TEST(test_watch_that_ends_after_a_revision_sends_it)
{
	start_catching_up();
	send_event("end", 11, false);
	ck_assert_str_eq(received(), " 11;");
	ck_assert_uint_eq(accept_watch(), 11);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("watch_feed");
	TCase *t = tcase_create("interruptions");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_watch_that_ends_within_a_revision_sends_no_part);
	tcase_add_test(t, test_dropped_revisions_are_requested_again);
	tcase_add_test(t, test_watch_that_ends_after_a_revision_sends_it);
	suite_add_tcase(s, t);
	return run_suite(s);
}
