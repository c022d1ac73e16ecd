/*
 * test_job_methods.c - the methods job.*, and the index of the queues.
 */
#include <check.h>
#include <inttypes.h>
#include <stdarg.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/jobs/job_methods.h"
#include "tests/common/random.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define FIRST "0000000000000001-0000"
#define SECOND "0000000000000001-0001"

static struct kvhelp h;

static __attribute__((format(printf, 1, 2))) void
pack(const char *fmt, ...)
{
	char text[2048];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, text);
}

#define apply(method, ...) (pack(__VA_ARGS__), kvhelp_apply(&h, method))
#define must(method, ...) \
	ck_assert_msg(    \
	    apply(method, __VA_ARGS__) == WIRE_OK, "%s", h.err.message)
#define assert_reply(text)                                             \
	ck_assert_msg(strstr(kvtext_of(&h.reply), text) != NULL, "%s", \
	    kvtext_of(&h.reply))

static void
take(const char *claim)
{
	must("job.take", "['jobs/q/',{'claim':'%s','ttl':1000}]", claim);
}

static void
end(const char *id, const char *claim, const char *options)
{
	must("job.end", "['jobs/q/',{'id':'%s','claim':'%s'%s}]", id, claim,
	    options);
}

static void
assert_counts(int waiting, int running, int delayed, int failed)
{
	char want[128];

	(void)snprintf(want, sizeof(want),
	    "'waiting':%d,'running':%d,'delayed':%d,'failed':%d", waiting,
	    running, delayed, failed);
	must("tick", "[]");
	pack("['jobs/q/']");
	ck_assert_int_eq(kvhelp_query(&h, "job.queues"), WIRE_OK);
	assert_reply(want);
}

static void
put_attempts(const char *id, struct job_attempts a)
{
	char key[64], text[JOB_ATTEMPTS_LEN_MAX];
	const struct mp_span value = job_attempts_write(&a, text);

	(void)snprintf(key, sizeof(key), "jobs/q/attempts/%s", id);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, key);
	mp_put_bin(&h.params, value.p, value.len);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
}

static int
write_image(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
read_image(void *ctx, void *data, size_t len)
{
	struct mp_cur *c = ctx;

	ck_assert_uint_le(len, (size_t)(c->end - c->p));
	memcpy(data, c->p, len);
	c->p += len;
	return 0;
}

static struct fsm *
save_and_load(struct fsm *old)
{
	struct fsm *f = kv_ops.new(1);
	struct mp_buf image = {0};
	struct mp_cur c;

	ck_assert_int_eq(kv_ops.save(old, write_image, &image), 0);
	c = mp_cur(image.data, image.len);
	ck_assert_int_eq(kv_ops.load(f, read_image, &c), 0);
	mp_buf_release(&image);
	kv_ops.free(old);
	return f;
}

/* Begin with two waiting jobs. */
static void
begin_at_level(uint32_t level)
{
	kvhelp_init(&h);
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
	must("append", "['jobs/q/open',['one','two']]");
}

static void
setup(void)
{
	begin_at_level(FSM_LEVEL_LAST);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

START_TEST(test_jobs_are_handed_out_once_and_in_order)
{
	take("a");
	assert_reply(FIRST "','attempt':1,'attempts':3,'value':'one'");
	take("b");
	assert_reply(SECOND);
	take("c");
	assert_reply("'open':2,'given_up':0,'job':n");
	assert_counts(0, 2, 0, 0);
}
END_TEST

START_TEST(test_repeated_take_returns_the_same_attempt_and_renews_it)
{
	take("a");
	h.stamp += 900;
	take("a");
	assert_reply(FIRST "','attempt':1");
	h.stamp += 900;
	assert_counts(1, 1, 0, 0);
}
END_TEST

START_TEST(test_end_takes_the_next_job_and_leaves_nothing)
{
	take("a");
	for (int copy = 0; copy < 2; copy++) {
		end(FIRST, "a", ",'status':0,'next':'b','ttl':1000");
		assert_reply(SECOND "','attempt':1");
	}
	end(SECOND, "b", ",'status':0");
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_uint_eq(h.f->leases.timer_count, 0);
}
END_TEST

START_TEST(test_expired_claim_can_neither_renew_nor_fail_its_job)
{
	take("a");
	h.stamp += 1000;
	take("b");
	assert_reply(FIRST "','attempt':2");
	must("job.renew", "['jobs/q/',{'id':'" FIRST "','claim':'a'}]");
	assert_reply("'succeeded':f");
	end(FIRST, "a", ",'status':1,'delay':50");
	assert_reply("'succeeded':f");
	assert_counts(1, 1, 0, 0);
}
END_TEST

START_TEST(test_late_success_ends_the_job_but_not_the_next_attempt)
{
	take("a");
	h.stamp += 1000;
	take("b");
	end(FIRST, "a", ",'status':0");
	assert_counts(1, 0, 0, 0);
	must("job.renew", "['jobs/q/',{'id':'" FIRST "','claim':'b'}]");
	assert_reply("'succeeded':t");
}
END_TEST

START_TEST(test_late_success_ends_a_job_that_has_failed)
{
	must("job.take", "['jobs/q/',{'claim':'a','ttl':1000,'attempts':1}]");
	h.stamp += 1000;
	take("b");
	assert_counts(0, 1, 0, 1);
	end(FIRST, "a", ",'status':0");
	assert_counts(0, 1, 0, 0);
	end(SECOND, "b", ",'status':0");
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_first_worker_sets_the_number_of_attempts)
{
	must("job.take", "['jobs/q/',{'claim':'a','ttl':1000,'attempts':2}]");
	end(FIRST, "a", ",'status':7,'delay':50,'attempts':1");
	assert_counts(1, 0, 1, 0);
	h.stamp += 50;
	must("job.take", "['jobs/q/',{'claim':'b','ttl':1000,'attempts':9}]");
	assert_reply(FIRST "','attempt':2,'attempts':2");
	end(FIRST, "b", ",'status':7,'attempts':9");
	assert_counts(1, 0, 0, 1);
}
END_TEST

#define OVERRIDE(n) ",'ttl':1000,'override':t,'attempts':" #n

START_TEST(test_override_raises_the_attempts_only_for_its_worker)
{
	must("job.take", "['jobs/q/',{'claim':'a','ttl':1000,'attempts':1}]");
	h.stamp += 1000;
	must("job.take", "['jobs/q/',{'claim':'b'" OVERRIDE(9) "}]");
	assert_reply(FIRST "','attempt':2,'attempts':9");
	end(FIRST, "b", ",'status':7" OVERRIDE(9));
	assert_counts(2, 0, 0, 0);
	take("c");
	assert_reply("'given_up':1");
}
END_TEST

START_TEST(test_override_lowers_the_attempts)
{
	take("a");
	end(FIRST, "a", ",'status':7");
	must("job.take", "['jobs/q/',{'claim':'b'" OVERRIDE(1) "}]");
	assert_reply("'given_up':1,'job':{'id':'" SECOND);
}
END_TEST

START_TEST(test_number_of_the_job_wins_over_an_override)
{
	must("append", "['jobs/r/open',['x'],{'attempts':7}]");
	must("job.take", "['jobs/r/',{'claim':'a'" OVERRIDE(1) "}]");
	assert_reply("'attempts':7");
}
END_TEST

START_TEST(test_interrupted_attempt_does_not_count)
{
	must("job.take", "['jobs/q/',{'claim':'a','ttl':1000,'attempts':1}]");
	end(FIRST, "a", "");
	take("b");
	assert_reply(FIRST "','attempt':1,'attempts':3");
}
END_TEST

START_TEST(test_job_fails_if_the_worker_of_its_last_attempt_dies)
{
	must("job.take", "['jobs/q/',{'claim':'a','ttl':1000,'attempts':1}]");
	h.stamp += 1000;
	take("b");
	assert_reply("'given_up':1,'job':{'id':'" SECOND);
	assert_counts(0, 1, 0, 1);
}
END_TEST

START_TEST(test_new_job_has_its_own_delay_and_attempts)
{
	must("txn", "[{'then':[{'del':{'prefix':'jobs/'}}]}]");
	must("append", "['jobs/q/open',['late'],{'delay':500,'attempts':7}]");
	h.stamp += 499;
	assert_counts(0, 0, 1, 0);
	h.stamp += 1;
	take("a");
	assert_reply("'attempts':7,'value':'late'");
}
END_TEST

START_TEST(test_job_with_a_time_to_live_leaves_no_attempts)
{
	must("txn", "[{'then':[{'del':{'prefix':'jobs/'}}]}]");
	must("append", "['jobs/q/open',['x'],{'ttl':500}]");
	take("a");
	end("0000000000000003-0000", "a", ",'status':1");
	assert_counts(1, 0, 0, 0);
	h.stamp += 500;
	must("tick", "[]");
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_deleted_claim_blocks_its_job_until_it_would_expire)
{
	take("a");
	must("delete", "['jobs/q/taken/" FIRST "']");
	h.stamp += 999;
	take("b");
	assert_reply(SECOND);
	h.stamp += 1;
	take("c");
	assert_reply(FIRST "','attempt':2");
}
END_TEST

START_TEST(test_imported_claim_ends_after_a_minute)
{
	must("put", "['jobs/q/taken/" FIRST "','elsewhere']");
	take("elsewhere");
	assert_reply(SECOND);
	end(SECOND, "elsewhere", ",'status':0");
	h.stamp += JOB_IMPORT_DELAY_MS - 1;
	assert_counts(0, 0, 1, 0);
	h.stamp += 1;
	assert_counts(1, 0, 0, 0);
}
END_TEST

/* The first job is from a cluster whose time is far ahead. */
START_TEST(test_imported_job_keeps_its_delay)
{
	static const char *const ids[] = {FIRST, SECOND};
	const uint64_t began[] = {9000000, h.stamp}, delay_ms = 500000;

	for (int i = 0; i < 2; i++) {
		must("put", "['jobs/q/taken/%s','']", ids[i]);
		put_attempts(ids[i], (struct job_attempts){.added = began[i],
					 .due = began[i] + delay_ms});
	}
	h.stamp += 100;
	take("a");
	h.stamp += delay_ms - 101;
	assert_counts(0, 0, 2, 0);
	h.stamp += 1;
	assert_counts(1, 0, 1, 0);
	h.stamp += 100;
	assert_counts(2, 0, 0, 0);
	take("a");
	assert_reply(FIRST);
}
END_TEST

/* Delete all jobs, and import one job up to, but without, its `taken` key. */
static void
begin_import(struct job_attempts a)
{
	must("txn", "[{'then':[{'del':{'prefix':'jobs/'}}]}]");
	put_attempts(FIRST, a);
	must("put", "['jobs/q/open/" FIRST "','one']");
}

static void
assert_start_after(uint64_t ms)
{
	take("a");
	assert_reply("'job':n");
	h.stamp += ms - 1;
	take("a");
	assert_reply("'job':n");
	h.stamp += 1;
	take("a");
	assert_reply(FIRST);
}

/* The time of the source is equal or far ahead; `taken` comes late or never. */
START_TEST(test_half_imported_job_keeps_its_delay)
{
	const uint64_t added = _i % 2 == 0 ? h.stamp : 9000000;

	begin_import(
	    (struct job_attempts){.added = added, .due = added + 500000});
	take("a");
	assert_reply("'job':n");
	h.stamp += 100;
	if (_i / 2 == 0)
		must("put", "['jobs/q/taken/" FIRST "','']");
	assert_start_after(500000 - 100);
}
END_TEST

START_TEST(test_half_imported_job_that_was_running_waits_a_minute)
{
	begin_import((struct job_attempts){.count = 1, .started = h.stamp});
	assert_start_after(JOB_IMPORT_DELAY_MS);
}
END_TEST

START_TEST(test_imported_job_that_is_due_starts_at_once)
{
	begin_import((struct job_attempts){
	    .count = 1, .started = 1, .ended = 2, .due = h.stamp});
	take("a");
	assert_reply(FIRST "','attempt':2");
}
END_TEST

START_TEST(test_half_imported_jobs_share_a_lease)
{
	put_attempts(FIRST, (struct job_attempts){.due = 500000});
	put_attempts(SECOND, (struct job_attempts){.due = 500000});
	take("a");
	assert_counts(0, 0, 2, 0);
	ck_assert_uint_eq(h.f->leases.timer_count, 1);
}
END_TEST

START_TEST(test_level_10_ignores_the_due_time)
{
	teardown();
	begin_at_level(FSM_LEVEL_JOBS);
	put_attempts(FIRST, (struct job_attempts){.due = 500000});
	must("put", "['jobs/q/taken/" FIRST "','']");
	put_attempts(SECOND, (struct job_attempts){.due = 500000});
	take("a");
	assert_reply(SECOND);
	pack("['jobs/q/attempts/" FIRST "']");
	ck_assert_int_eq(kvhelp_query(&h, "get"), WIRE_OK);
	assert_reply("'version':2");
}
END_TEST

static const char *const purges[][2] = {
    {"delete", "[['jobs/q/open/" FIRST "','jobs/q/open/" SECOND "']]"},
    {"txn", "[{'then':[{'del':{'prefix':'jobs/q/open/'}}]}]"},
};

START_TEST(test_deleted_jobs_leave_no_keys)
{
	uint64_t rev;

	take("a");
	end(FIRST, "a", ",'status':1,'delay':5000");
	must("put", "['jobs/q/taken/" SECOND "','imported']");
	rev = h.f->rev;
	must(purges[_i][0], "%s", purges[_i][1]);
	assert_reply("'deleted':2");
	ck_assert_uint_eq(h.f->rev, rev + 1);
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_uint_eq(h.f->leases.timer_count, 0);
}
END_TEST

START_TEST(test_level_10_deletes_only_the_named_keys)
{
	teardown();
	begin_at_level(FSM_LEVEL_JOBS);
	must(purges[_i][0], "%s", purges[_i][1]);
	ck_assert_uint_eq(h.f->keys, 2);
}
END_TEST

START_TEST(test_deleted_job_keeps_its_claim_until_the_attempt_ends)
{
	take("a");
	must(purges[0][0], "%s", purges[0][1]);
	end(FIRST, "a", ",'status':1,'delay':5000");
	assert_reply("'succeeded':t");
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_attempts_stay_until_the_failed_job_is_deleted)
{
	must("txn",
	    "[{'then':[{'del':{'prefix':'jobs/q/open/'}},"
	    "{'put':{'key':'jobs/q/failed/" FIRST "','value':'one'}}]}]");
	ck_assert_uint_eq(h.f->keys, 2);
	must("delete", "['jobs/q/failed/" FIRST "']");
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_key_that_the_same_transaction_puts_is_not_deleted)
{
	must("txn",
	    "[{'then':[{'del':{'prefix':'jobs/q/open/'}},"
	    "{'put':{'key':'jobs/q/attempts/" FIRST "','value':''}}]}]");
	ck_assert_uint_eq(h.f->keys, 1);
}
END_TEST

START_TEST(test_claim_of_an_earlier_release_is_respected)
{
	must("put", "['jobs/q/taken/" FIRST "','old',{'ttl':500}]");
	must("put", "['jobs/q/attempts/" FIRST "','x']");
	take("old");
	assert_reply(SECOND);
	ck_assert_uint_eq(
	    job_attempts_read(mp_span("{\"attempts\":2,\"status\":null}", 28))
		.count,
	    2);
}
END_TEST

START_TEST(test_alarm_does_not_stop_workers)
{
	must("alarm.activate", "[1]");
	take("a");
	must("job.renew", "['jobs/q/',{'id':'" FIRST "','claim':'a'}]");
	end(FIRST, "a", ",'status':1,'delay':50");
	assert_counts(1, 0, 1, 0);
}
END_TEST

START_TEST(test_lower_level_appends_only_the_job)
{
	teardown();
	kvhelp_init(&h);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_JOBS - 1, WIRE_VALUE_LEN_MAX), WIRE_OK);
	must("append", "['jobs/q/open',['one']]");
	ck_assert_uint_eq(h.f->keys, 1);
	assert_counts(1, 0, 0, 0);
}
END_TEST

static const char *const invalid[][2] = {
    {"job.take", "['jobs/q',{'claim':'a','ttl':1}]"},
    {"job.take", "['jobs/q/x/',{'claim':'a','ttl':1}]"},
    {"job.take", "['jobs/q/',{'claim':'a'}]"},
    {"job.take", "['jobs/q/',{'ttl':1}]"},
    {"job.renew", "['jobs/q/',{'claim':'a'}]"},
    {"job.renew", "['q',{'claim':'a','id':'1'}]"},
    {"job.end", "['q',{'claim':'a','id':'1'}]"},
    {"job.end", "['jobs/q/',{'claim':'a','id':'1','next':'b'}]"},
    {"job.end", "['jobs/q/',{'claim':'a','id':'1','delay':99999999999}]"},
    {"job.retry", "['q',['1']]"},
    {"job.retry", "['jobs/q/',['1','']]"},
    {"append", "['topic',['x'],{'delay':1}]"},
    {"append", "['jobs/q/open',['x'],{'delay':1,'ttl':1}]"},
};

START_TEST(test_invalid_request_changes_nothing)
{
	ck_assert_int_eq(
	    apply(invalid[_i][0], "%s", invalid[_i][1]), WIRE_USAGE);
	ck_assert_uint_eq(h.f->rev, 1);
}
END_TEST

START_TEST(test_queues_are_listed_in_pages)
{
	must("append", "['jobs/q2/open',['x']]");
	must("append", "['jobs',['not a queue']]");
	pack("['jobs/',{'limit':1}]");
	ck_assert_int_eq(kvhelp_query(&h, "job.queues"), WIRE_OK);
	assert_reply("'more':t,'queues':[{'name':'q',");
	assert_reply("'since':1000}]");
	pack("['jobs/',{'after':'jobs/q/'}]");
	ck_assert_int_eq(kvhelp_query(&h, "job.queues"), WIRE_OK);
	assert_reply("'more':f,'queues':[{'name':'q2',");
}
END_TEST

/* ---- timers -------------------------------------------------------------- */

static uint64_t
get_lease_id(const char *id)
{
	char key[64];
	struct tree_path path;
	const int len = snprintf(key, sizeof(key), "jobs/q/taken/%s", id);

	return record_lease(
	    kvstore_find(h.f, mp_span(key, (size_t)len), &path));
}

static void
grant_for_a_year(uint64_t id)
{
	must("lease.grant", "[31000000000,{'lease':%" PRIu64 "}]", id);
}

static void
raise_level(void)
{
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_TIMERS, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

/* The first claim begins before or after the level has risen. */
START_TEST(test_lease_with_the_id_of_a_claim_blocks_no_job)
{
	uint64_t id;

	teardown();
	begin_at_level(_i == 0 ? FSM_LEVEL_JOBS : FSM_LEVEL_TIMERS);
	take("a");
	id = get_lease_id(FIRST);
	raise_level();
	must("job.renew", "['jobs/q/',{'id':'" FIRST "','claim':'a'}]");
	assert_reply("'succeeded':t");
	end(FIRST, "a", ",'status':1");
	grant_for_a_year(id);
	take("b");
	assert_reply(FIRST "','attempt':2");
}
END_TEST

/* The empty lease is a claim, or a client has granted it for a year. */
START_TEST(test_empty_lease_from_a_lower_level_blocks_at_most_a_day)
{
	uint64_t id;

	teardown();
	begin_at_level(FSM_LEVEL_JOBS);
	must("delete", "['jobs/q/open/" SECOND "']");
	take("a");
	id = get_lease_id(FIRST);
	if (_i == 0) {
		must("delete", "['jobs/q/taken/" FIRST "']");
	} else {
		end(FIRST, "a", "");
		grant_for_a_year(id);
	}
	raise_level();
	h.f = save_and_load(h.f);
	h.stamp += 500;
	must("lease.renew", "[%" PRIu64 "]", id);
	assert_start_after((_i == 0 ? 1000 : 24 * 3600 * 1000) - 500);
}
END_TEST

START_TEST(test_delay_from_a_lower_level_ends_on_time)
{
	teardown();
	begin_at_level(FSM_LEVEL_JOBS);
	must("delete", "['jobs/q/open/" SECOND "']");
	take("a");
	end(FIRST, "a", ",'status':1,'delay':5000");
	raise_level();
	assert_start_after(5000);
}
END_TEST

START_TEST(test_jobs_need_no_room_for_leases_and_are_not_listed)
{
	h.f->leases.count += LEASE_COUNT_MAX;
	ck_assert_int_eq(apply("put", "['k','',{'ttl':5}]"), WIRE_BUSY);
	must("append", "['jobs/q/open',['x'],{'delay':50}]");
	take("a");
	end(FIRST, "a", ",'status':1,'delay':50,'next':'b','ttl':1000");
	assert_counts(0, 1, 2, 0);
	must("put", "['jobs/r/taken/1','old',{'ttl':50}]");
	must("txn", "[{'then':[{'put':{'key':'jobs/r/taken/"
		    "2','value':'','ttl':50}}]}]");
	h.f->leases.count -= LEASE_COUNT_MAX;
	ck_assert_uint_eq(h.f->leases.count, 0);
	pack("[0]");
	ck_assert_int_eq(kvhelp_query(&h, "lease.list"), WIRE_OK);
	assert_reply("'more':f,'leases':[]");
}
END_TEST

START_TEST(test_expiry_of_many_leases_does_not_prolong_a_delay)
{
	for (int i = 0; i <= LEASE_WORK_MAX; i++)
		ck_assert(apply("lease.grant", "[10]") == WIRE_OK);
	take("a");
	end(FIRST, "a", ",'status':1,'delay':50");
	h.stamp += 50;
	take("b");
	assert_reply(FIRST);
}
END_TEST

START_TEST(test_wait_of_a_job_counts_from_the_end_of_its_claim)
{
	take("a");
	h.stamp += 1000;
	assert_counts(2, 0, 0, 0);
	assert_reply("'since':2000}");
}
END_TEST

/* ---- limits and retries -------------------------------------------------- */

#define ONE_AT_A_TIME "'ttl':1000,'max_running':1"

static void
take_alone(const char *claim)
{
	must("job.take", "['jobs/q/',{'claim':'%s'," ONE_AT_A_TIME "}]", claim);
}

START_TEST(test_limit_counts_the_running_jobs_of_one_queue)
{
	must("append", "['jobs/r/open',['x']]");
	must("job.take", "['jobs/r/',{'claim':'r','ttl':1000}]");
	for (int copy = 0; copy < 2; copy++) {
		take_alone("a");
		assert_reply(FIRST);
	}
	take_alone("b");
	assert_reply("'job':n");
	end(FIRST, "a", ",'status':1,'delay':50,'next':'c'," ONE_AT_A_TIME);
	assert_reply(SECOND);
}
END_TEST

/* The worker reports the end of the command, or its claim expires. */
START_TEST(test_removed_job_counts_until_its_command_has_ended)
{
	take("a");
	must("delete", "[['jobs/q/open/" FIRST "','jobs/q/taken/" FIRST "']]");
	h.f = save_and_load(h.f);
	end(FIRST, "other", "");
	take_alone("b");
	assert_reply("'job':n");
	if (_i == 0)
		end(FIRST, "a", "");
	else
		h.stamp += 1000;
	take_alone("b");
	assert_reply(SECOND);
}
END_TEST

START_TEST(test_limit_counts_the_claim_of_an_earlier_release)
{
	must("put", "['jobs/q/taken/" FIRST "','old',{'ttl':500}]");
	take_alone("a");
	assert_reply("'job':n");
}
END_TEST

START_TEST(test_final_failure_wins_over_the_attempts_of_the_job)
{
	put_attempts(FIRST, (struct job_attempts){.limit = 7});
	take("a");
	end(FIRST, "a", ",'status':65,'delay':50,'final':t");
	assert_counts(1, 0, 0, 1);
}
END_TEST

START_TEST(test_retry_reopens_failed_jobs_during_an_alarm)
{
	put_attempts(FIRST, (struct job_attempts){.limit = 7});
	take("a");
	end(FIRST, "a", ",'status':65,'final':t");
	must("alarm.activate", "[1]");
	must("job.retry",
	    "['jobs/q/',['" FIRST "','" FIRST "','" SECOND "','none']]");
	assert_reply("'retried':1");
	assert_counts(2, 0, 0, 0);
	take("b");
	assert_reply(FIRST "','attempt':1,'attempts':7,'value':'one'");
}
END_TEST

START_TEST(test_retry_moves_a_large_value_only_alone)
{
	const size_t len = 5u << 20;
	void *value = calloc(1, len);

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "jobs/q/failed/large");
	mp_put_bin(&h.params, value, len);
	free(value);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	ck_assert_int_eq(
	    apply("job.retry", "['jobs/q/',['large','x']]"), WIRE_TOO_LARGE);
	must("job.retry", "['jobs/q/',['large']]");
	assert_counts(3, 0, 0, 0);
}
END_TEST

/* ---- random commands ----------------------------------------------------- */

/* Pack a command for one of a few jobs and claims, and return its method. */
static const char *
pack_random(uint64_t r)
{
	static const char *const parts[] = {
	    "open", "taken", "attempts", "failed"};
	const char queue = (char)('q' + r % 2), id = (char)('0' + r / 2 % 5);
	const char claim = (char)('a' + r / 10 % 3);
	const char *part = parts[r / 30 % 4];

	switch (r / 120 % 8) {
	case 0:
		pack("['jobs/%c/%s/%c','%c']", queue, part, id, claim);
		return "put";
	case 1:
		pack("['jobs/%c/%s/%c','%.*s',{'ttl':300}]", queue, part, id,
		    claim != 'a', &claim);
		return "put";
	case 2:
		pack("['jobs/%c/%s/%c']", queue, part, id);
		return "delete";
	case 3:
	case 4:
		pack("['jobs/%c/',{'claim':'%c','ttl':2000}]", queue, claim);
		return "job.take";
	case 5:
		pack("['jobs/%c/open',['x'],{'%s':200,'attempts':1}]", queue,
		    claim == 'a' ? "ttl" : "delay");
		return "append";
	default:
		pack("['jobs/%c/"
		     "',{'id':'%c','claim':'%c','status':%c,'delay':%d,"
		     "'next':'b','ttl':2000}]",
		    queue, id, claim, "01n2"[r / 30 % 4],
		    (int)(r / 960 % 2) * 90);
		return "job.end";
	}
}

/* The index is not saved, so a loaded store must derive the same decisions. */
START_TEST(test_index_follows_all_changes_and_a_restart)
{
	const uint32_t level = _i < 2 ? FSM_LEVEL_JOBS : FSM_LEVEL_LAST;
	uint64_t random = 12345 + (uint64_t)_i;
	struct kvhelp other = {.f = kv_ops.new(1)};

	teardown();
	kvhelp_init(&h);
	(void)kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX);
	other.stamp = h.stamp;
	(void)kvhelp_rules(&other, level, WIRE_VALUE_LEN_MAX);
	for (int i = 0; i < 2000; i++) {
		const char *method = pack_random(random_xor(&random) >> 11);

		other.stamp = h.stamp += i % 500 == 0 ? 70000 : 20;
		mp_buf_reset(&other.params);
		mp_put_raw(&other.params, h.params.data, h.params.len);
		if (kvhelp_apply(&h, method) != WIRE_OK ||
		    kvhelp_apply(&other, method) != WIRE_OK ||
		    kv_ops.digest(h.f).lo != kv_ops.digest(other.f).lo ||
		    (i % 10 == 0 && !kvstore_check(h.f)))
			ck_abort_msg("%s %s", method, kvtext_of(&h.params));
		if (_i == 1 && i == 900) {
			raise_level();
			(void)kvhelp_rules(
			    &other, FSM_LEVEL_TIMERS, WIRE_VALUE_LEN_MAX);
		}
		if (i % 50 == 0)
			other.f = save_and_load(other.f);
	}
	kvhelp_release(&other);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("job_methods");
	TCase *t = tcase_create("job_methods");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_jobs_are_handed_out_once_and_in_order);
	tcase_add_test(
	    t, test_repeated_take_returns_the_same_attempt_and_renews_it);
	tcase_add_test(t, test_end_takes_the_next_job_and_leaves_nothing);
	tcase_add_test(
	    t, test_expired_claim_can_neither_renew_nor_fail_its_job);
	tcase_add_test(
	    t, test_late_success_ends_the_job_but_not_the_next_attempt);
	tcase_add_test(t, test_late_success_ends_a_job_that_has_failed);
	tcase_add_test(t, test_first_worker_sets_the_number_of_attempts);
	tcase_add_test(
	    t, test_override_raises_the_attempts_only_for_its_worker);
	tcase_add_test(t, test_override_lowers_the_attempts);
	tcase_add_test(t, test_number_of_the_job_wins_over_an_override);
	tcase_add_test(t, test_interrupted_attempt_does_not_count);
	tcase_add_test(
	    t, test_job_fails_if_the_worker_of_its_last_attempt_dies);
	tcase_add_test(t, test_new_job_has_its_own_delay_and_attempts);
	tcase_add_test(t, test_job_with_a_time_to_live_leaves_no_attempts);
	tcase_add_test(
	    t, test_deleted_claim_blocks_its_job_until_it_would_expire);
	tcase_add_test(t, test_imported_claim_ends_after_a_minute);
	tcase_add_test(t, test_imported_job_keeps_its_delay);
	tcase_add_loop_test(t, test_half_imported_job_keeps_its_delay, 0, 4);
	tcase_add_test(
	    t, test_half_imported_job_that_was_running_waits_a_minute);
	tcase_add_test(t, test_imported_job_that_is_due_starts_at_once);
	tcase_add_test(t, test_half_imported_jobs_share_a_lease);
	tcase_add_test(t, test_level_10_ignores_the_due_time);
	tcase_add_loop_test(t, test_deleted_jobs_leave_no_keys, 0, 2);
	tcase_add_loop_test(t, test_level_10_deletes_only_the_named_keys, 0, 2);
	tcase_add_test(
	    t, test_deleted_job_keeps_its_claim_until_the_attempt_ends);
	tcase_add_test(t, test_attempts_stay_until_the_failed_job_is_deleted);
	tcase_add_test(
	    t, test_key_that_the_same_transaction_puts_is_not_deleted);
	tcase_add_test(t, test_claim_of_an_earlier_release_is_respected);
	tcase_add_test(t, test_alarm_does_not_stop_workers);
	tcase_add_test(t, test_lower_level_appends_only_the_job);
	tcase_add_loop_test(t, test_invalid_request_changes_nothing, 0,
	    sizeof(invalid) / sizeof(invalid[0]));
	tcase_add_test(t, test_queues_are_listed_in_pages);
	tcase_add_loop_test(
	    t, test_lease_with_the_id_of_a_claim_blocks_no_job, 0, 2);
	tcase_add_loop_test(
	    t, test_empty_lease_from_a_lower_level_blocks_at_most_a_day, 0, 2);
	tcase_add_test(t, test_delay_from_a_lower_level_ends_on_time);
	tcase_add_test(t, test_jobs_need_no_room_for_leases_and_are_not_listed);
	tcase_add_test(t, test_expiry_of_many_leases_does_not_prolong_a_delay);
	tcase_add_test(t, test_wait_of_a_job_counts_from_the_end_of_its_claim);
	tcase_add_test(t, test_limit_counts_the_running_jobs_of_one_queue);
	tcase_add_loop_test(
	    t, test_removed_job_counts_until_its_command_has_ended, 0, 2);
	tcase_add_test(t, test_limit_counts_the_claim_of_an_earlier_release);
	tcase_add_test(t, test_final_failure_wins_over_the_attempts_of_the_job);
	tcase_add_test(t, test_retry_reopens_failed_jobs_during_an_alarm);
	tcase_add_test(t, test_retry_moves_a_large_value_only_alone);
	tcase_add_loop_test(
	    t, test_index_follows_all_changes_and_a_restart, 0, 3);
	suite_add_tcase(s, t);
	return run_suite(s);
}
