/*
 * test_parked_commands.c - job.take waits outside the log until it has a job.
 */
#include "raftctl/lib/records/job_keys.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

static uint64_t replies; /* before the first take */

static void
setup(void)
{
	start_server(false);
	turn(&server);
	replies = server.replies;
}

static void
take(const char *queue, int claim, const char *options)
{
	ck_assert_int_eq(
	    submit(&anyone, "job.take",
		format("['jobs/%s/',{'claim':'c%d','ttl':60000,'wait':5000%s}]",
		    queue, claim, options)),
	    WIRE_OK);
}

/* Run turns in which no time passes. */
static void
settle(void)
{
	for (int i = 0; i < 8; i++) {
		server.now_ns -= 100000000;
		turn(&server);
	}
}

static void
add_jobs(const char *queue, const char *values)
{
	ck_assert_int_eq(submit(&anyone, "append",
			     format("['jobs/%s/open',[%s]]", queue, values)),
	    WIRE_OK);
	settle();
}

static unsigned
count_parked(void)
{
	return server.host->requests.queued[REQUEST_PARKED];
}

START_TEST(test_each_job_releases_one_worker_of_its_queue)
{
	uint64_t last;

	for (int i = 0; i < 10; i++)
		take(i % 2 == 0 ? "a" : "b", i, "");
	settle();
	last = server.host->log.last;
	ck_assert_uint_eq(count_parked(), 10);
	add_jobs("b", "'x','y'");
	ck_assert_uint_eq(count_parked(), 8);
	ck_assert_uint_eq(server.host->log.last, last + 1 + 2);
	ck_assert_uint_eq(server.replies, replies + 1 + 2);
	must(&anyone, "list", "['jobs/b/taken/']");
	ck_assert(last_reply_has("c1") && last_reply_has("c3"));
}
END_TEST

START_TEST(test_workers_that_arrive_together_share_one_job)
{
	uint64_t last;

	add_jobs("a", "'x'");
	last = server.host->log.last;
	for (int i = 0; i < 10; i++)
		take("a", i, "");
	settle();
	ck_assert_uint_eq(server.host->log.last, last + 1);
	ck_assert_uint_eq(count_parked(), 9);
}
END_TEST

START_TEST(test_wait_ends_after_a_second_without_an_entry)
{
	const uint64_t last = server.host->log.last, began_ns = server.now_ns;

	take("a", 1, "");
	await_replies(replies + 1);
	ck_assert_int_eq(last_status(), WIRE_OK);
	ck_assert(last_reply_has("job\xc0"));
	ck_assert_uint_ge(server.now_ns - began_ns, 1000 * MS_NS);
	ck_assert_uint_le(server.now_ns - began_ns, 1300 * MS_NS);
	ck_assert_uint_eq(server.host->log.last, last);
	ck_assert_uint_eq(
	    server.host->counters.answered[CLASS_WRITE][WIRE_OK], 0);
}
END_TEST

START_TEST(test_claim_that_has_a_job_does_not_wait)
{
	add_jobs("a", "'x'");
	for (int copy = 0; copy < 2; copy++) {
		take("a", 1, "");
		settle();
		ck_assert_uint_eq(count_parked(), 0);
		ck_assert(last_reply_has("attempt\x01"));
	}
}
END_TEST

START_TEST(test_draining_worker_waits_only_while_a_job_is_open)
{
	add_jobs("a", "'x'");
	take("a", 1, "");
	take("a", 2, "");
	take("a", 3, ",'drain':t");
	settle();
	ck_assert_uint_eq(count_parked(), 2);
	ck_assert_int_eq(
	    submit(&anyone, "txn", "[{'then':[{'del':{'prefix':'jobs/'}}]}]"),
	    WIRE_OK);
	settle();
	ck_assert_uint_eq(count_parked(), 1);
}
END_TEST

START_TEST(test_worker_that_is_gone_gets_no_job)
{
	take("a", 1, "");
	settle();
	host_client_gone(server.host, 1);
	add_jobs("a", "'x'");
	must(&anyone, "job.queues", "['jobs/']");
	ck_assert(last_reply_has("waiting\x01"));
}
END_TEST

/* The request has just arrived, or is parked. */
START_TEST(test_wait_ends_with_the_input_of_its_own_client)
{
	take("a", 1, "");
	if (_i == 1)
		settle();
	host_client_ended(server.host, 2, true);
	if (_i == 1)
		ck_assert_uint_eq(count_parked(), 1);
	host_client_ended(server.host, 1, true);
	settle();
	ck_assert_uint_eq(server.replies, replies + 1);
	ck_assert(last_reply_has("job\xc0"));
}
END_TEST

START_TEST(test_client_without_input_gets_an_existing_job)
{
	add_jobs("a", "'x'");
	take("a", 1, "");
	host_client_ended(server.host, 1, true);
	settle();
	ck_assert(last_reply_has("attempt\x01"));
}
END_TEST

START_TEST(test_stop_ends_the_wait)
{
	take("a", 1, "");
	settle();
	host_stop(server.host);
	settle();
	ck_assert_int_eq(last_status(), WIRE_STOPPING);
}
END_TEST

START_TEST(test_full_store_hands_out_jobs)
{
	add_jobs("a", "'x'");
	server.host->opt.store_max = 1;
	must(&anyone, "job.take", "['jobs/a/',{'claim':'c','ttl':60000}]");
	ck_assert(last_reply_has("attempt\x01"));
}
END_TEST

START_TEST(test_worker_waits_for_the_limit_without_an_entry)
{
	uint64_t last;

	add_jobs("a", "'x','y'");
	take("a", 1, "");
	settle();
	ck_assert_int_eq(submit(&anyone, "txn",
			     "[{'then':[{'del':{'prefix':'jobs/a/taken/'}}]}]"),
	    WIRE_OK);
	settle();
	last = server.host->log.last;
	take("a", 2, ",'max_running':1");
	settle();
	ck_assert_uint_eq(count_parked(), 1);
	ck_assert_uint_eq(server.host->log.last, last);
	ck_assert_int_eq(
	    submit(&anyone, "job.end",
		"['jobs/a/',{'id':'0000000000000001-0000','claim':'c1'}]"),
	    WIRE_OK);
	settle();
	ck_assert_uint_eq(count_parked(), 0);
	ck_assert(last_reply_has("attempt\x02"));
}
END_TEST

START_TEST(test_limit_of_one_worker_does_not_hold_back_the_next)
{
	add_jobs("a", "'x'");
	take("a", 1, "");
	take("a", 2, ",'max_running':1");
	take("a", 3, ",'max_running':2");
	settle();
	ck_assert_uint_eq(count_parked(), 2);
	add_jobs("a", "'y'");
	ck_assert_uint_eq(count_parked(), 1);
	must(&anyone, "list", "['jobs/a/taken/']");
	ck_assert(last_reply_has("c3"));
}
END_TEST

/* ---- rights -------------------------------------------------------------- */

static bool
may_continue(
    uint64_t client, struct mp_span method, struct mp_span params, void *ctx)
{
	(void)client;
	return decide_may_continue(server.host, ctx, method, params);
}

/* The request has just arrived, or is parked. */
START_TEST(test_wait_ends_with_the_right)
{
	take("a", 1, "");
	if (_i == 1)
		settle();
	set_rules("cn:a write * jobs/a/\n");
	host_review_reads(server.host, may_continue, &limited);
	ck_assert_uint_eq(server.replies, replies);
	set_rules("cn:a write * jobs/b/\n");
	host_review_reads(server.host, may_continue, &limited);
	ck_assert_uint_eq(server.replies, replies + 1);
	ck_assert_int_eq(last_status(), WIRE_DENIED);
}
END_TEST

/* The first ID of a lease is 1. */
static const char *const lease_uses[][2] = {{"lease.renew", "[1]"},
    {"lease.revoke", "[1]"}, {"put", "['jobs/b/k','',{'lease':1}]"}};

START_TEST(test_claim_without_its_key_needs_the_right_for_its_queue)
{
	add_jobs("a", "'x'");
	must(&anyone, "job.take", "['jobs/a/',{'claim':'c','ttl':60000}]");
	must(&anyone, "txn", "[{'then':[{'del':{'prefix':'jobs/'}}]}]");
	set_rules("cn:a write * jobs/b/\n");
	ck_assert_int_eq(
	    ask(&limited, lease_uses[_i][0], lease_uses[_i][1]), WIRE_DENIED);
	set_rules("cn:a write * jobs/\n");
	must(&limited, lease_uses[_i][0], lease_uses[_i][1]);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("parked_commands");
	TCase *t = tcase_create("parked_commands");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_test(t, test_each_job_releases_one_worker_of_its_queue);
	tcase_add_test(t, test_workers_that_arrive_together_share_one_job);
	tcase_add_test(t, test_wait_ends_after_a_second_without_an_entry);
	tcase_add_test(t, test_claim_that_has_a_job_does_not_wait);
	tcase_add_test(t, test_draining_worker_waits_only_while_a_job_is_open);
	tcase_add_test(t, test_worker_that_is_gone_gets_no_job);
	tcase_add_loop_test(
	    t, test_wait_ends_with_the_input_of_its_own_client, 0, 2);
	tcase_add_test(t, test_client_without_input_gets_an_existing_job);
	tcase_add_test(t, test_stop_ends_the_wait);
	tcase_add_test(t, test_full_store_hands_out_jobs);
	tcase_add_test(t, test_worker_waits_for_the_limit_without_an_entry);
	tcase_add_test(t, test_limit_of_one_worker_does_not_hold_back_the_next);
	tcase_add_loop_test(t, test_wait_ends_with_the_right, 0, 2);
	tcase_add_loop_test(
	    t, test_claim_without_its_key_needs_the_right_for_its_queue, 0, 3);
	suite_add_tcase(s, t);
	return run_suite(s);
}
