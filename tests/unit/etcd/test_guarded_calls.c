/*
 * test_guarded_calls.c - the guards of the gateway's calls.  The test acts as
 * raftd, and so decides the order of all events.
 */
#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/usage.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvtext.h"

#define S(text) mp_span(text, sizeof(text) - 1)
#define CLIENTS 2
#define PUT "{\"key\": \"YQ==\"}" /* the key "a" */

static struct gateway gateway;
static struct auth_table table; /* raftd's table */
static uint64_t table_rev, now_ns;
static int client[CLIENTS];

/* ---- raftd --------------------------------------------------------------- */

static uint64_t
read_clock(const struct process *d)
{
	(void)d;
	return now_ns;
}

static void
refuse_guard(const char *method)
{
	const struct wire_error e = {
	    .status = WIRE_CONDITION, .reason = WIRE_REASON_GUARD};

	end_call(find_call(method),
	    &(struct client_reply){.status = e.status, .error = &e});
}

static void
send_table(struct seen_call *s)
{
	struct mp_buf value = {0}, b = {0};

	auth_table_write(&table, &(struct auth_change){0}, &value);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", table_rev);
	mp_put_str(&b, "record");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "mod_rev", table_rev);
	mp_put_kv_bin(&b, "value", value.data, value.len);
	mp_buf_release(&value);
	answer(s, &b);
}

/* Answer the open reads of the table. */
static void
send_tables(void)
{
	for (int i = 0; i < 2 && find_call("get") != NULL; i++)
		send_table(find_call("get"));
	run_events();
}

static void
change_table(struct auth_change c)
{
	struct mp_buf b = {0};

	auth_table_write(&table, &c, &b);
	auth_table_release(&table);
	ck_assert_int_eq(auth_table_read(&table, mp_span(b.data, b.len)), 0);
	mp_buf_release(&b);
	table_rev++;
}

static void
add(struct auth_row row)
{
	change_table((struct auth_change){.add = row, .has_add = true});
}

/* Add a user that can use only the key with its own name. */
static void
add_user(struct mp_span name)
{
	add((struct auth_row){AUTH_USER, .name = name});
	add((struct auth_row){AUTH_MEMBER, name, .key = name});
	add((struct auth_row){
	    AUTH_PERMISSION, name, name, .number = AUTH_READ_WRITE});
}

/* ---- clients ------------------------------------------------------------- */

/* Send a request as the user "a" (client 0) or "b" (client 1). */
static void
post(int i, const char *path, const char *body)
{
	char token[TOKEN_SIZE];

	token_create(&table, auth_user(&table, mp_span(&"ab"[i], 1)),
	    process_wall_ms(&gateway.process) / 1000, token);
	ck_assert_int_gt(dprintf(client[i],
			     "POST /v3/%s HTTP/1.1\r\nHost: x\r\nToken: %s\r\n"
			     "Content-Length: %zu\r\n\r\n%s",
			     path, token, strlen(body), body),
	    0);
}

static bool
has_response(const char *part)
{
	char text[1024] = "";

	run_events();
	return read(client[0], text, sizeof(text) - 1) > 0 &&
	       strstr(text, part) != NULL;
}

static void
setup_without_table(void)
{
	memset(&gateway, 0, sizeof(gateway));
	recorded_open(&gateway.process, &gateway_service);
	os_of(&gateway.process)->env.now_ns = read_clock;
	now_ns = gateway.auth.started_ns + 2 * AUTH_START_NS;
	gateway.process.connections_max = CLIENTS;
	gateway.in_max = gateway.process.value_len_max = 4096;
	for (int i = 0; i < CLIENTS; i++)
		client[i] = recorded_connect();
	add((struct auth_row){AUTH_ENABLED, .key = S("secret")});
	add_user(S("a"));
	add_user(S("b"));
}

static void
setup(void)
{
	setup_without_table();
	auth_tick(&gateway.process);
	send_tables();
}

static void
teardown(void)
{
	for (int i = 0; i < CLIENTS; i++)
		(void)close(client[i]);
	recorded_close();
	auth_table_release(&table);
}

/* ---- a change of the table ----------------------------------------------- */

static void
start_put(void)
{
	post(0, "kv/put", PUT);
	run_events();
	ck_assert_uint_eq(find_call("put")->guard.auth, table_rev);
}

START_TEST(test_call_is_repeated_with_the_new_table)
{
	start_put();
	add_user(S("c"));
	refuse_guard("put");
	send_tables();
	ck_assert_uint_eq(find_call("put")->guard.auth, table_rev);
	ck_assert_uint_eq(find_call("put")->guard.set_count, 0);
}
END_TEST

START_TEST(test_call_without_permission_is_not_repeated)
{
	start_put();
	change_table((struct auth_change){
	    .remove = {{.kind = AUTH_MEMBER}}, .remove_count = 1});
	refuse_guard("put");
	send_tables();
	ck_assert(has_response("permission denied"));
	ck_assert_ptr_null(find_call("put"));
}
END_TEST

/* The read that the request waits for has begun before the request. */
START_TEST(test_slow_read_of_the_table_causes_no_refusal)
{
	now_ns += AUTH_CURRENT_NS + 1;
	auth_tick(&gateway.process);
	post(0, "kv/put", "{\"key\": \"Yg==\"}"); /* the key "b" */
	run_events();
	now_ns += AUTH_CURRENT_NS + 1;
	send_tables();
	ck_assert(!has_response("permission denied"));
	add((struct auth_row){AUTH_MEMBER, S("a"), .key = S("b")});
	send_tables();
	ck_assert_ptr_nonnull(find_call("put"));
}
END_TEST

START_TEST(test_call_is_repeated_only_until_its_timeout)
{
	start_put();
	add_user(S("c"));
	now_ns += 60000 * TIMER_MS;
	refuse_guard("put");
	send_tables();
	ck_assert(has_response("too many requests"));
}
END_TEST

/* Add a role as root.  Return true if the gateway responds without a delay. */
static bool
add_role(int i)
{
	struct mp_buf b = {0};
	char body[32];

	(void)snprintf(body, sizeof(body), "{\"name\": \"%d\"}", i);
	post(0, "auth/role/add", body);
	run_events();
	send_tables();
	if (find_call("members") != NULL)
		answer(find_call("members"), &b);
	send_tables();
	now_ns += 50 * TIMER_MS;
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", ++table_rev);
	mp_put_kv_bool(&b, "succeeded", true);
	answer(find_call("put"), &b);
	return has_response("200 OK");
}

START_TEST(test_series_of_changes_has_pauses)
{
	int count = 0;

	add((struct auth_row){AUTH_MEMBER, S("a"), .key = S(AUTH_ROOT)});
	auth_tick(&gateway.process);
	send_tables();
	while (count < 20 && add_role(count))
		count++;
	ck_assert_int_eq(count, 8);
}
END_TEST

/* ---- leases -------------------------------------------------------------- */

static bool
allows_only(const struct seen_call *s, struct mp_span key, struct mp_span other)
{
	static struct guard_set set;

	ck_assert_uint_eq(s->guard.set_count, 1);
	guard_unpack_set(s->guard.set[0], &set);
	return guard_set_contains(&set, key) &&
	       !guard_set_contains(&set, other);
}

START_TEST(test_each_user_gets_its_own_batch_of_renewals)
{
	unsigned first = call_count;

	post(0, "lease/keepalive", "{\"ID\": 1}");
	post(1, "lease/keepalive", "{\"ID\": 2}");
	run_events();
	ck_assert_uint_eq(call_count, first + 2);
	ck_assert(allows_only(&calls[first], S("a"), S("a\0")) !=
		  allows_only(&calls[first + 1], S("a"), S("b")));
}
END_TEST

static void
send_lease(char key)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 1);
	mp_put_str(&b, "keys");
	mp_put_array(&b, 1);
	mp_put_bin(&b, &key, 1);
	answer(find_call("lease.show"), &b);
}

/* Give the user "a" more permissions than a guard can hold. */
static void
add_many_ranges(void)
{
	char key[16];

	for (int i = 0; i < GUARD_RANGES_MAX; i++) {
		(void)snprintf(key, sizeof(key), "x%04d", i);
		add((struct auth_row){AUTH_PERMISSION, S("a"),
		    mp_span(key, strlen(key)), .number = AUTH_READ_WRITE});
	}
	auth_tick(&gateway.process);
	send_tables();
}

START_TEST(test_revoke_reads_the_lease_if_the_ranges_do_not_fit)
{
	add_many_ranges();
	post(0, "lease/revoke", "{\"ID\": 1}");
	run_events();
	send_lease("ab"[_i]);
	ck_assert_int_eq(find_call("lease.revoke") != NULL, _i == 0);
	ck_assert_int_eq(has_response("permission denied"), _i == 1);
}
END_TEST

START_TEST(test_changes_of_the_table_use_up_no_surveys)
{
	const struct wire_error e = {.status = WIRE_DENIED};

	add_many_ranges();
	post(0, "lease/revoke", "{\"ID\": 1}");
	run_events();
	for (int i = 0; i < 20; i++) {
		send_lease('a');
		table_rev++;
		refuse_guard("lease.revoke");
		send_tables();
	}
	send_lease('a');
	end_call(find_call("lease.revoke"),
	    &(struct client_reply){
		.status = e.status, .error = &e, .is_answered = true});
	ck_assert_ptr_nonnull(find_call("lease.show"));
}
END_TEST

/* ---- a server without a leader ------------------------------------------- */

static const struct {
	uint64_t member, applied;
	bool is_quarantined, knows_users;
} servers[] = {{4, 9, false, true}, {1, 9, false, false}, {4, 8, false, false},
    {4, 9, true, false}};

START_TEST(test_only_a_member_trusts_its_own_table)
{
	struct mp_buf b = {0};

	gateway_service.tick(&gateway.process);
	mp_put_map(&b, 7);
	mp_put_kv_u64(&b, "id", 4);
	mp_put_kv_str(&b, "cluster", "00");
	mp_put_kv_u64(&b, "term", 1);
	mp_put_kv_u64(&b, "rev", 1);
	mp_put_kv_u64(&b, "applied", servers[_i].applied);
	mp_put_kv_bool(&b, "quarantined", servers[_i].is_quarantined);
	mp_put_str(&b, "config");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "index", 9);
	mp_put_str(&b, "members");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "id", servers[_i].member);
	answer(find_call("status"), &b);
	send_table(find_call("get")); /* the oldest call is the local read */
	post(0, "kv/range",
	    "{\"key\": \"YQ==\", \"keys_only\": true, \"serializable\": true}");
	run_events();
	ck_assert_int_eq(find_call("list") != NULL, servers[_i].knows_users);
}
END_TEST

#define RECORDS                                                                \
	"'rev':1,'count':1,'records':[{'key':'a','create_rev':1,'mod_rev':1,'" \
	"version':1,'lease':0,'value':}]}"

/* With _i == 1, the response fits only until it is converted to JSON. */
START_TEST(test_range_beyond_the_limit_of_output_is_refused)
{
	static uint8_t value[PROCESS_OUTPUT_MAX / 32];
	const size_t others =
	    PROCESS_OUTPUT_MAX - sizeof(value) - (size_t)_i * 4096;
	struct mp_buf b = {0};

	post(0, "kv/range", "{\"key\": \"YQ==\", \"range_end\": \"YQA=\"}");
	run_events();
	send_tables();
	/* The last value of the reply follows the text. */
	kvtext_pack(&b, _i == 0 ? "{'more':t," RECORDS : "{'more':f," RECORDS);
	mp_put_bin(&b, value, sizeof(value));
	gateway.process.output_bytes += others;
	usage_add(TAILQ_FIRST(&gateway.process.conns), NULL, USAGE_OUTPUT,
	    (int64_t)others);
	answer(find_call("list"), &b);
	gateway.process.output_bytes -= others;
	ck_assert(has_response(_i == 0 ? "512 MiB" : "too many requests"));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("guarded_calls");
	TCase *t = tcase_create("with a table");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_call_is_repeated_with_the_new_table);
	tcase_add_test(t, test_call_without_permission_is_not_repeated);
	tcase_add_test(t, test_slow_read_of_the_table_causes_no_refusal);
	tcase_add_test(t, test_call_is_repeated_only_until_its_timeout);
	tcase_add_test(t, test_series_of_changes_has_pauses);
	tcase_add_test(t, test_each_user_gets_its_own_batch_of_renewals);
	tcase_add_loop_test(
	    t, test_revoke_reads_the_lease_if_the_ranges_do_not_fit, 0, 2);
	tcase_add_test(t, test_changes_of_the_table_use_up_no_surveys);
	suite_add_tcase(s, t);
	t = tcase_create("without a leader");
	tcase_add_checked_fixture(t, setup_without_table, teardown);
	tcase_add_loop_test(t, test_only_a_member_trusts_its_own_table, 0,
	    sizeof(servers) / sizeof(*servers));
	tcase_add_loop_test(
	    t, test_range_beyond_the_limit_of_output_is_refused, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
