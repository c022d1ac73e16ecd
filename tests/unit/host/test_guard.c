/*
 * test_guard.c - rights are checked where a request takes effect.
 */
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/guard.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define USERS "['" REGISTRY_AUTH "','table']"
#define SESSION "{'session':'s','seq':1}"

static void
setup(void)
{
	start_server(false);
	set_rules("cn:a write * a/\n");
}

static void
restart_empty(void)
{
	stop_server();
	setup();
}

static bool
has_key(const char *key)
{
	must(&anyone, "get", format("['%s']", key));
	return last_reply_has("mod_rev");
}

static void
assert_users_changed(enum wire_status st)
{
	ck_assert_int_eq(st, WIRE_CONDITION);
	ck_assert_int_eq(refusal.reason, WIRE_REASON_GUARD);
	ck_assert(last_reply_has("GUARD"));
}

/* ---- the table of users ------------------------------------------------ */

static const char *const calls[] = {"'put',['k','v']", "'get',['k']",
    "'get',['k',{'read':'stale'}]", "'list',['']", "'watch.next',['k']",
    "'lock.wait',['l']", "'status',[]", "'members',[]"};

START_TEST(test_request_needs_the_revision_of_the_users)
{
	must(&anyone, "guarded", format("[%s,{'auth':0}]", calls[_i]));
	must(&gateway, "put", USERS);
	assert_users_changed(
	    ask(&anyone, "guarded", format("[%s,{'auth':0}]", calls[_i])));
	must(&anyone, "guarded",
	    format("[%s,{'auth':%llu}]", calls[_i],
		(unsigned long long)host_rev(server.host)));
}
END_TEST

START_TEST(test_write_behind_a_change_of_the_users_is_refused)
{
	uint64_t before = server.replies;

	(void)submit(&gateway, "put", USERS);
	(void)submit(&anyone, "guarded", "['put',['k','v'],{'auth':0}]");
	await_replies(before + 2);
	assert_users_changed(last_status());
	ck_assert(!has_key("k"));
}
END_TEST

/* The request is sent again if another leader replaces its entry. */
START_TEST(test_proposed_write_keeps_its_guard)
{
	const struct request *r;
	struct guard g;

	(void)submit(&anyone, "guarded", "['put',['k','v'],{'auth':0}]");
	(void)host_turn(server.host, time_of(&server));
	r = TAILQ_FIRST(&server.host->requests.queue[REQUEST_PENDING]);
	ck_assert_ptr_nonnull(r);
	ck_assert_uint_eq(r->entry_len + r->guard.len, r->len);
	ck_assert_int_eq(guard_read(r->guard, &g), 0);
	ck_assert(g.has_auth);
}
END_TEST

START_TEST(test_write_behind_an_inherited_change_is_refused)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};
	struct job *j;

	(void)submit(&gateway, "put", USERS);
	(void)host_turn(server.host, time_of(&server));
	STAILQ_FOREACH (j, &server.jobs, link)
		job_run(host_wal(server.host), &j, 1);
	server_close(&server);
	ck_assert_int_eq(server_open_as(&server, mem, &o, &et), 0);
	assert_users_changed(
	    ask(&anyone, "guarded", "['put',['k','v'],{'auth':0}]"));
}
END_TEST

START_TEST(test_server_that_lags_behind_the_guard_serves_reads)
{
	must(&anyone, "guarded", "['get',['k',{'read':'stale'}],{'auth':9}]");
}
END_TEST

START_TEST(test_stored_result_wins_over_the_guard)
{
	static const char put[] = "['put',['k','v'," SESSION "],{'auth':0}]";

	must(&anyone, "guarded", put);
	must(&gateway, "put", USERS);
	must(&anyone, "guarded", put);
	ck_assert(last_reply_has("duplicate\xc3"));
}
END_TEST

START_TEST(test_refused_write_can_be_repeated_with_a_new_guard)
{
	must(&gateway, "put", USERS);
	assert_users_changed(ask(
	    &anyone, "guarded", "['put',['k','v'," SESSION "],{'auth':0}]"));
	must(&anyone, "guarded", "['put',['k','v'," SESSION "],{'auth':1}]");
	ck_assert(has_key("k"));
}
END_TEST

START_TEST(test_log_with_guards_is_replayed)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	must(&anyone, "guarded", "['put',['early','v'],{'auth':0}]");
	must(&gateway, "put", USERS);
	assert_users_changed(
	    ask(&anyone, "guarded", "['put',['late','v'],{'auth':0}]"));
	server_close(&server);
	ck_assert_int_eq(server_open_as(&server, mem, &o, &et), 0);
	ck_assert(becomes_leader(&server));
	ck_assert(has_key("early"));
	ck_assert(!has_key("late"));
}
END_TEST

START_TEST(test_watch_ends_without_the_event)
{
	uint64_t before;

	must(&anyone, "guarded", "['put',['k','old'],{'auth':0}]");
	before = server.replies;
	(void)submit(&anyone, "guarded", "['watch',['k'],{'auth':0}]");
	await_replies(before + 2); /* the ID, and the event `sync` */
	(void)submit(&gateway, "put", USERS);
	(void)submit(&anyone, "put", "['k','new']");
	await_replies(before + 5);
	ck_assert(last_reply_has("CONDITION"));
	ck_assert(last_reply_has("\xa3rev\x01"));
	assert_users_changed(
	    ask(&anyone, "guarded", "['watch',['k'],{'auth':0}]"));
}
END_TEST

START_TEST(test_long_poll_ends_without_the_event)
{
	uint64_t before = server.replies;

	(void)submit(
	    &anyone, "guarded", "['watch.next',['k',{'since':0}],{'auth':0}]");
	turn(&server);
	(void)submit(&gateway, "put", USERS);
	(void)submit(&anyone, "put", "['k','new']");
	await_replies(before + 3);
	assert_users_changed(last_status());
}
END_TEST

START_TEST(test_full_store_accepts_a_change_of_the_users)
{
	must(&anyone, "alarm.activate", "[1]");
	server.host->opt.store_max = 1;
	ck_assert_int_eq(ask(&gateway, "put", "['k','v']"), WIRE_NOSPACE);
	must(&gateway, "put", USERS);
}
END_TEST

static const char *const invalid[] = {"['get',['k']]", "['get','k',{}]",
    "['get',['k'],1]", "['get',['k'],{'other':1}]",
    "['guarded',['get',['k'],{}],{}]", "['get',['k'],{'leases':[['a']]}]",
    "['get',['k'],{'leases':[['b','a']]}]",
    "['get',['k'],{'leases':[['a','','b','c']]}]",
    "['get',['k'],{'leases':[[],[],[]]}]"};

START_TEST(test_invalid_guard_is_refused)
{
	ck_assert_int_eq(ask(&anyone, "guarded", invalid[_i]), WIRE_USAGE);
}
END_TEST

/* ---- leases ------------------------------------------------------------ */

static const struct {
	const char *method, *params;
} of_lease[] = {
    {"lease.revoke", "[1]"}, {"lease.renew", "[1]"}, {"lease.renew", "[[2,1]]"},
    {"put", "['a/k','v',{'lease':1}]"}, {"lock", "['a/l',{'lease':1}]"},
    {"txn", "[{'else':[{'txn':{'then':[{'put':{'key':'a/k','value':'v',"
	    "'lease':1}}]}}]}]"},
    {"lease.show", "[1]"}, /* the only read; it must be last */
};

static void
grant_own_lease(void)
{
	must(&limited, "lease.grant", "[100000]");
	must(&limited, "put", "['a/own','v',{'lease':1}]");
}

/* Send a request whose lease gets a foreign key or lock after the check. */
static enum wire_status
race(const char *method, const char *params, bool with_lock)
{
	uint64_t before = server.replies;

	if (with_lock)
		(void)submit(&anyone, "lock", "['b/l',{'lease':1}]");
	else
		(void)submit(&anyone, "put", "['b/k','v',{'lease':1}]");
	ck_assert_int_eq(submit(&limited, method, params), WIRE_OK);
	await_replies(before + 2);
	return last_status();
}

START_TEST(test_lease_is_checked_when_the_entry_is_applied)
{
	for (int with_lock = 0; with_lock < 2; with_lock++) {
		restart_empty();
		grant_own_lease();
		must(&limited, "lease.grant", "[100000]");
		ck_assert_int_eq(
		    race(of_lease[_i].method, of_lease[_i].params, with_lock),
		    WIRE_DENIED);
		ck_assert(has_key("a/own"));
	}
}
END_TEST

START_TEST(test_each_set_of_a_guard_must_contain_the_lease)
{
	const char *method = of_lease[_i].method, *params = of_lease[_i].params;

	grant_own_lease();
	ck_assert_int_eq(
	    ask(&limited, "guarded",
		format("['%s',%s,{'leases':[['b','']]}]", method, params)),
	    WIRE_DENIED);
	must(&limited, "guarded",
	    format("['%s',%s,{'leases':[['a','b']]}]", method, params));
}
END_TEST

START_TEST(test_each_key_of_a_lease_must_be_in_a_range)
{
	static const char *const sets[] = {
	    "'a','b','c','d'", "'a','c'", "'b','d'"};

	must(&anyone, "lease.grant", "[100000]");
	for (const char *key = "abc"; *key != '\0'; key++)
		must(&anyone, "put", format("['%c','v',{'lease':1}]", *key));
	for (size_t i = 0; i < sizeof(sets) / sizeof(sets[0]); i++)
		ck_assert_int_eq(
		    ask(&anyone, "guarded",
			format(
			    "['lease.renew',[1],{'leases':[[%s]]}]", sets[i])),
		    WIRE_DENIED);
	must(&anyone, "guarded", "['lease.renew',[1],{'leases':[['a','d']]}]");
}
END_TEST

START_TEST(test_client_cannot_widen_its_ranges)
{
	grant_own_lease();
	ck_assert_int_eq(
	    race("guarded", "['lease.revoke',[1],{'leases':[['','']]}]", false),
	    WIRE_DENIED);
	ck_assert(has_key("b/k"));
}
END_TEST

START_TEST(test_next_lease_cannot_be_revoked_in_advance)
{
	uint64_t before = server.replies;

	(void)submit(&anyone, "lease.grant", "[100000]");
	ck_assert_int_eq(submit(&limited, "lease.revoke", "[1]"), WIRE_OK);
	await_replies(before + 2);
	ck_assert_int_eq(last_status(), WIRE_DENIED);
	must(&limited, "lease.renew", "[1]");
}
END_TEST

START_TEST(test_position_of_a_reader_can_have_a_lease)
{
	grant_own_lease();
	must(&limited, "put", "['a@r','1',{'lease':1}]");
	must(&limited, "put", "['a@r','2',{'lease':1}]");
}
END_TEST

START_TEST(test_ranges_of_a_rule_exclude_internal_names)
{
	uint64_t before;

	set_rules("cn:a write * r\n");
	must(&limited, "lease.grant", "[100000]");
	must(&limited, "put", "['ra','v',{'lease':1}]");
	must(&limited, "put", "['rz','v',{'lease':1}]");
	before = server.replies;
	(void)submit(&anyone, "lock", "['raftkit/l',{'lease':1}]");
	(void)submit(&limited, "lease.revoke", "[1]");
	await_replies(before + 2);
	ck_assert_int_eq(last_status(), WIRE_DENIED);
}
END_TEST

START_TEST(test_client_with_many_rules_gets_a_small_guard)
{
	struct mp_buf file = {0};
	uint64_t before;

	for (int i = 1; i < ACCESS_LINES_MAX; i++)
		mp_put_fmt(&file, "cn:a write * many/%d/\n", i);
	mp_put_fmt(&file, "cn:a write * a/\n%c", '\0');
	set_rules((const char *)file.data);
	mp_buf_release(&file);
	grant_own_lease();
	must(&limited, "put", "['many/77/k','v',{'lease':1}]");
	before = server.host->state.applied_bytes;
	must(&limited, "lease.renew", "[1]");
	ck_assert_uint_lt(server.host->state.applied_bytes - before, 256);
	ck_assert_int_eq(race("lease.revoke", "[1]", false), WIRE_BUSY);
	ck_assert_int_eq(ask(&limited, "lease.revoke", "[1]"), WIRE_DENIED);
}
END_TEST

START_TEST(test_set_is_sorted_and_merged)
{
	static const char *const bounds[] = {
	    "x", "", "c", "e", "a", "d", "y", "z", "e", "f", "m", "m"};
	static struct guard_set set;
	struct guard_range r[6];
	struct mp_buf b = {0};

	for (size_t i = 0; i < 6; i++)
		r[i] = (struct guard_range){
		    mp_span(bounds[2 * i], strlen(bounds[2 * i])),
		    mp_span(bounds[2 * i + 1], strlen(bounds[2 * i + 1]))};
	ck_assert(guard_put_set(&b, r, 6));
	guard_unpack_set(mp_span(b.data, b.len), &set);
	ck_assert_uint_eq(set.count, 2);
	for (const char *key = "0aefmxz~"; *key != '\0'; key++)
		ck_assert(guard_set_contains(&set, mp_span(key, 1)) ==
			  (strchr("aexz~", *key) != NULL));
	mp_buf_release(&b);
}
END_TEST

/* ---- digests ----------------------------------------------------------- */

static const struct {
	const char *rules;
	bool sees_digest;
} readers[] = {
    {"cn:a write * a/\n", false},
    {"cn:a read * a/\ncn:a read 2\n", false},
    {"cn:a read\n", true},
    {"cn:a backup\n", true},
};

START_TEST(test_digests_need_the_right_to_read_all_keys)
{
	enum wire_status st = readers[_i].sees_digest ? WIRE_OK : WIRE_DENIED;

	must(&anyone, "put", "['b/pin','1234']");
	set_rules(readers[_i].rules);
	must(&limited, "status", "[]");
	ck_assert(last_reply_has("00000000000000000000000000000000") !=
		  readers[_i].sees_digest);
	ck_assert_int_eq(ask(&limited, "hash", "[]"), st);
	ck_assert_int_eq(ask(&limited, "keys.hash", "[1]"), st);
}
END_TEST

/* ---- new access rules -------------------------------------------------- */

static bool
may_continue(
    uint64_t client, struct mp_span method, struct mp_span params, void *ctx)
{
	(void)client;
	return decide_may_continue(server.host, ctx, method, params);
}

static const struct {
	const char *method, *params;
	bool streams;
} open_reads[] = {
    {"watch", "['a/',{'prefix':t}]", false},
    {"watch.next", "['a/k',{'since':0}]", false},
    {"lock.wait", "['a/l',{'changed':0}]", false},
    {"stream.read", "['a',0,0,{'wait':10000}]", true},
};

START_TEST(test_open_read_ends_with_the_right)
{
	uint64_t before;

	stop_server();
	start_server(open_reads[_i].streams);
	if (open_reads[_i].streams)
		must(&anyone, "stream.create", "['a',[0]]");
	set_rules("cn:a write * a/\n");
	ck_assert_int_eq(
	    submit(&limited, open_reads[_i].method, open_reads[_i].params),
	    WIRE_OK);
	turn(&server);
	before = server.replies;
	set_rules("cn:a read * a\n");
	host_review_reads(server.host, may_continue, &limited);
	ck_assert_uint_eq(server.replies, before);
	set_rules("cn:a write * b/\n");
	host_review_reads(server.host, may_continue, &limited);
	ck_assert_uint_eq(server.replies, before + 1);
	ck_assert(last_reply_has("DENIED"));
}
END_TEST

#define COUNT(array) (int)(sizeof(array) / sizeof((array)[0]))

int
main(void)
{
	Suite *s = suite_create("guard");
	TCase *t = tcase_create("guard");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_add_loop_test(
	    t, test_request_needs_the_revision_of_the_users, 0, COUNT(calls));
	tcase_add_test(t, test_write_behind_a_change_of_the_users_is_refused);
	tcase_add_test(t, test_proposed_write_keeps_its_guard);
	tcase_add_test(t, test_write_behind_an_inherited_change_is_refused);
	tcase_add_test(t, test_server_that_lags_behind_the_guard_serves_reads);
	tcase_add_test(t, test_stored_result_wins_over_the_guard);
	tcase_add_test(t, test_refused_write_can_be_repeated_with_a_new_guard);
	tcase_add_test(t, test_log_with_guards_is_replayed);
	tcase_add_test(t, test_watch_ends_without_the_event);
	tcase_add_test(t, test_long_poll_ends_without_the_event);
	tcase_add_test(t, test_full_store_accepts_a_change_of_the_users);
	tcase_add_loop_test(
	    t, test_invalid_guard_is_refused, 0, COUNT(invalid));
	tcase_add_loop_test(t, test_lease_is_checked_when_the_entry_is_applied,
	    0, COUNT(of_lease) - 1);
	tcase_add_loop_test(t, test_each_set_of_a_guard_must_contain_the_lease,
	    0, COUNT(of_lease));
	tcase_add_test(t, test_each_key_of_a_lease_must_be_in_a_range);
	tcase_add_test(t, test_client_cannot_widen_its_ranges);
	tcase_add_test(t, test_next_lease_cannot_be_revoked_in_advance);
	tcase_add_test(t, test_position_of_a_reader_can_have_a_lease);
	tcase_add_test(t, test_ranges_of_a_rule_exclude_internal_names);
	tcase_add_test(t, test_client_with_many_rules_gets_a_small_guard);
	tcase_add_test(t, test_set_is_sorted_and_merged);
	tcase_add_loop_test(
	    t, test_open_read_ends_with_the_right, 0, COUNT(open_reads));
	tcase_add_loop_test(
	    t, test_digests_need_the_right_to_read_all_keys, 0, COUNT(readers));
	suite_add_tcase(s, t);
	return run_suite(s);
}
