/*
 * test_job_slot.c - the decisions of a worker whose servers respond slowly.
 */
#include <check.h>

#include "raftctl/command/jobs/slot_steps.h"
#include "raftctl/lib/base/time_units.h"
#include "tests/common/suite.h"

static struct job_slot slot;
static struct slot_options options;
static uint64_t now_ms = 1;
static uint64_t kill_ns; /* the last deadline that the command has got */
static bool has_started, is_lost, has_claim;

static uint64_t
get_now_ns(const struct job_slot *s)
{
	(void)s;
	return now_ms * MS_NS;
}

/* The test finds the request in the slot. */
static void
ignore_call(struct job_slot *s, const char *method, struct mp_span params,
    unsigned flags, uint32_t limit_ms)
{
	(void)s;
	(void)method;
	(void)params;
	(void)flags;
	(void)limit_ms;
}

static void
ignore_timer(struct job_slot *s, uint64_t ms)
{
	(void)s;
	(void)ms;
}

static void
note_start(struct job_slot *s)
{
	ck_assert_uint_lt(get_now_ns(s), s->term_ns);
	has_started = true;
}

static void
note_deadlines(struct job_slot *s)
{
	kill_ns = s->kill_ns;
}

static void
note_event(struct job_slot *s, enum slot_event e, const struct wire_error *why)
{
	(void)s;
	ck_assert_ptr_null(why);
	is_lost |= e == SLOT_LOST;
}

/* Respond after this time, with a result that suits each method. */
static void
respond(uint64_t ms)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 4);
	mp_put_kv_bool(&b, "succeeded", has_claim);
	mp_put_kv_u64(&b, "open", 1);
	mp_put_kv_u64(&b, "given_up", 0);
	mp_put_str(&b, "job");
	mp_put_map(&b, 4);
	mp_put_kv_str(&b, "id", "1");
	mp_put_kv_u64(&b, "attempt", 1);
	mp_put_kv_u64(&b, "attempts", 3);
	mp_put_kv_str(&b, "value", "x");
	now_ms += ms;
	ck_assert(slot.is_calling);
	slot_handle_reply(
	    &slot, &(struct client_reply){.result = mp_span(b.data, b.len)});
	mp_buf_release(&b);
}

/* Begin with a claim for a second, whose response has taken two seconds. */
static void
setup(void)
{
	static const struct slot_env env = {.now_ns = get_now_ns,
	    .call = ignore_call,
	    .set_timer = ignore_timer,
	    .start = note_start,
	    .set_deadlines = note_deadlines,
	    .report = note_event};

	options = (struct slot_options){
	    .attempts = 3, .overrides = true, .ttl_ms = 1000};
	options.queue = mp_span("jobs/q/", strlen("jobs/q/"));
	has_started = is_lost = false;
	has_claim = true;
	slot_start(&slot, &env, &options, "worker 1");
	respond(2000);
	ck_assert_str_eq(slot.method, "job.renew");
}

static void
teardown(void)
{
	slot_release(&slot);
}

START_TEST(test_slow_renewal_is_repeated_before_the_start)
{
	respond(600);
	ck_assert(!has_started);
	respond(1);
	ck_assert(has_started);
}
END_TEST

START_TEST(test_command_starts_although_all_renewals_are_slow)
{
	respond(400);
	respond(400);
	ck_assert(has_started);
}
END_TEST

START_TEST(test_job_is_returned_if_no_renewal_leaves_time)
{
	respond(800);
	respond(800);
	ck_assert(is_lost);
	ck_assert_str_eq(slot.method, "job.end");
	ck_assert_int_eq(slot.status, SLOT_INTERRUPTED);
}
END_TEST

static void
renew_while_running(void)
{
	now_ms += 100;
	slot_handle_timer(&slot);
	ck_assert_str_eq(slot.method, "job.renew");
	respond(1);
}

START_TEST(test_command_is_killed_when_a_renewal_finds_no_claim)
{
	respond(1);
	ck_assert(has_started);
	renew_while_running();
	ck_assert_uint_gt(kill_ns, get_now_ns(&slot));
	has_claim = false;
	renew_while_running();
	ck_assert_uint_le(kill_ns, get_now_ns(&slot));
	slot_handle_exit(&slot, 0);
	ck_assert(is_lost);
	ck_assert_int_eq(slot.status, SLOT_INTERRUPTED);
}
END_TEST

START_TEST(test_grace_period_ends_before_the_claim)
{
	uint64_t before;

	options.grace_ms = 500;
	respond(1);
	before = slot.kill_ns;
	has_claim = false;
	now_ms += _i == 0 ? 0 : 500;
	renew_while_running();
	ck_assert_uint_le(slot.term_ns, get_now_ns(&slot));
	ck_assert_uint_eq(kill_ns, _i == 0 ? (now_ms + 500) * MS_NS : before);
}
END_TEST

START_TEST(test_delay_doubles_up_to_its_limit)
{
	static const uint64_t delays[][2] = {
	    {1, 100}, {2, 200}, {3, 400}, {4, 700}, {UINT64_C(1) << 53, 700}};

	options.delay_ms = 100;
	slot.job.attempt = 3;
	ck_assert_uint_eq(slot_delay_ms(&slot), 100);
	options.delay_ms_max = 700;
	for (size_t i = 0; i < sizeof(delays) / sizeof(delays[0]); i++) {
		slot.job.attempt = delays[i][0];
		ck_assert_uint_eq(slot_delay_ms(&slot), delays[i][1]);
	}
}
END_TEST

static bool
sends_override(void)
{
	return memmem(slot.params.data, slot.params.len, "override", 8) != NULL;
}

START_TEST(test_override_is_sent_with_each_request_for_a_job)
{
	respond(1);
	slot_handle_exit(&slot, 1);
	ck_assert_str_eq(slot.method, "job.end");
	ck_assert(sends_override());
	slot_found_none(&slot, false);
	ck_assert_str_eq(slot.method, "job.take");
	ck_assert(sends_override());
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("job_slot");
	TCase *t = tcase_create("job_slot");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_slow_renewal_is_repeated_before_the_start);
	tcase_add_test(t, test_command_starts_although_all_renewals_are_slow);
	tcase_add_test(t, test_job_is_returned_if_no_renewal_leaves_time);
	tcase_add_test(t, test_command_is_killed_when_a_renewal_finds_no_claim);
	tcase_add_test(t, test_override_is_sent_with_each_request_for_a_job);
	tcase_add_loop_test(t, test_grace_period_ends_before_the_claim, 0, 2);
	tcase_add_test(t, test_delay_doubles_up_to_its_limit);
	suite_add_tcase(s, t);
	return run_suite(s);
}
