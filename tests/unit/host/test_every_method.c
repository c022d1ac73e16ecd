/*
 * test_every_method.c - rights, limits, reserved keys and a full store
 * apply to every row in the tables of methods.
 *
 * The test builds its requests from the column `params` of each row, so that it
 * also covers a new method.
 */
#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/stream/stream.h"
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define LONG "0123456789012345678901234567890123456789"
#define SHORT_MAX 32

/* One name in a request.  All other names are keys that exist. */
struct sample {
	const struct fsm_ops *ops;
	const struct fsm_method *method;
	unsigned position; /* of the name among the names in the params */
	const char *name, *value;
};

static bool
begins_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Return the parameter after `p` in a list such as "key, {a, b}". */
static const char *
next_param(const char *p)
{
	for (int depth = 0; *p != '\0' && (*p != ',' || depth > 0); p++)
		depth += (*p == '[' || *p == '{') - (*p == ']' || *p == '}');
	return p + strspn(p, ", ");
}

/* Append the params before the options.  Return the number of names. */
static unsigned
put_params(const struct sample *s, struct mp_buf *b)
{
	const char *p = s->method->params, *type = s->method->types, *name;
	unsigned names = 0;

	for (; !begins_with(p, "{options}");
	     p = next_param(p), type = next_param(type)) {
		name = names == s->position ? s->name : "a/old";
		if (begins_with(type, "integer")) {
			mp_put_fmt(b, "1,");
		} else if (begins_with(p, "value") || begins_with(p, "data")) {
			mp_put_fmt(b, "`%s`,", s->value);
		} else if (begins_with(p, "[value")) {
			mp_put_fmt(b, "[`v`,`%s`],", s->value);
		} else if (begins_with(p, "rules")) {
			mp_put_fmt(b, "`* admin`,");
		} else if (begins_with(p, "client")) {
			mp_put_fmt(b, "`cn:b`,");
		} else if (begins_with(p, "[id")) {
			mp_put_fmt(b, "[`1`],");
		} else if (*p == '[') {
			mp_put_fmt(b, p[1] == '[' ? "[]," : "[1],");
		} else if (*p == '{' && s->method->kind == FSM_QUERY) {
			mp_put_fmt(b, "{'then':[{'get':{'key':`%s`}}]},", name);
			names++;
		} else if (*p == '{') {
			mp_put_fmt(b,
			    "{'then':[{'put':{'key':`%s`,'value':`%s`}}]},",
			    name, s->value);
			names++;
		} else {
			mp_put_fmt(b, "`%s`,", name);
			names++;
		}
	}
	return names;
}

static unsigned
count_names(const struct sample *s)
{
	struct mp_buf b = {0};
	unsigned names = put_params(s, &b);

	mp_buf_release(&b);
	return names;
}

/* Return valid params, as text.  Some methods require an option. */
static const char *
get_params(const struct sample *s, struct fsm_traits *t)
{
	static const char *const options[] = {"{}", "{'lease':1}",
	    "{'claim':'c','ttl':1}", "{'claim':'c','id':'1'}"};
	struct fsm_command c = {
	    .method = mp_span(s->method->name, strlen(s->method->name))};
	struct mp_buf text = {0}, b = {0};
	enum wire_status st = WIRE_USAGE;
	const char *params = NULL;

	(void)put_params(s, &text);
	mp_put_raw(&text, "", 1);
	for (size_t i = 0; i < 4 && st != WIRE_OK; i++) {
		params = format("[%s%s]", (const char *)text.data, options[i]);
		mp_buf_reset(&b);
		kvtext_pack(&b, params);
		c.params = mp_span(b.data, b.len);
		st = s->ops->accept(&c, t, NULL, NULL);
	}
	ck_assert_msg(st == WIRE_OK, "%s %s", s->method->name, params);
	mp_buf_release(&text);
	mp_buf_release(&b);
	return params;
}

static enum wire_status
send_sample(const struct sender *who, const struct sample *s)
{
	struct fsm_traits t;

	return ask(who, s->method->name, get_params(s, &t));
}

static void
start_with_data(const struct fsm_ops *ops)
{
	start_server(ops == &stream_ops);
	if (ops == &stream_ops)
		return;
	must(&anyone, "put", "[`a/old`,`1`]");
	must(&anyone, "lease.grant", "[100000]");
}

static bool
has_keys(const char *prefix)
{
	must(&gateway, "list", format("[`%s`]", prefix));
	return last_reply_has("mod_rev");
}

/* Call check() for each name in the params of each method. */
static void
for_each_name(const struct fsm_ops *ops, void (*check)(struct sample))
{
	struct sample s = {.ops = ops, .name = "a/new", .value = "v"};

	for (size_t i = 0; (s.method = ops->method(i)) != NULL; i++)
		for (s.position = 0; s.position < count_names(&s); s.position++)
			check(s);
}

/* ---- rights ------------------------------------------------------------ */

static const struct fsm_ops *const machines[] = {&kv_ops, &stream_ops};

static void
check_right_to_name(struct sample s)
{
	start_with_data(s.ops);
	set_rules("cn:a write * a/\n");
	if (s.method->right == FSM_RIGHT_TOUCHED)
		ck_assert_msg(send_sample(&limited, &s) != WIRE_DENIED,
		    "%s: %s", s.method->name, refusal.message);
	s.name = "b/new";
	ck_assert_msg(
	    send_sample(&limited, &s) == WIRE_DENIED, "%s", s.method->name);
	stop_server();
}

START_TEST(test_each_name_needs_a_right)
{
	for_each_name(machines[_i], check_right_to_name);
}
END_TEST

START_TEST(test_client_without_rights_can_call_nothing)
{
	struct sample s = {.ops = machines[_i], .name = "a/new", .value = "v"};

	start_with_data(s.ops);
	set_rules("cn:other admin\n");
	for (size_t i = 0; (s.method = s.ops->method(i)) != NULL; i++)
		ck_assert_msg(send_sample(&limited, &s) == WIRE_DENIED, "%s",
		    s.method->name);
	ck_assert_int_eq(ask(&limited, "no.row", "[`a/k`]"), WIRE_DENIED);
	ck_assert_int_eq(ask(&anyone, "no.row", "[`a/k`]"), WIRE_METHOD);
	stop_server();
}
END_TEST

/* ---- keys that a method creates ---------------------------------------- */

static unsigned creators;

static void
assert_refused(const struct sample *s, enum wire_status want)
{
	ck_assert_msg(send_sample(&anyone, s) == want, "%s %s: %s",
	    s->method->name, s->name, refusal.message);
}

static void
check_created_key(struct sample s)
{
	start_with_data(&kv_ops);
	(void)send_sample(&anyone, &s);
	if (has_keys(s.name)) {
		creators++;
		s.name = REGISTRY_TOPICS "t";
		assert_refused(&s, WIRE_DENIED);
		s.name = "a/" LONG;
		server.host->opt.key_len_max = SHORT_MAX;
		assert_refused(&s, WIRE_TOO_LARGE);
		s.name = "a/more";
		server.host->opt.store_max = 1;
		assert_refused(&s, WIRE_NOSPACE);
		server.host->opt.store_max = 0;
		must(&anyone, "alarm.activate", "[1]");
		assert_refused(&s, WIRE_NOSPACE);
	}
	stop_server();
}

START_TEST(test_new_keys_respect_limits_and_reserved_names)
{
	for_each_name(&kv_ops, check_created_key);
	ck_assert_uint_ge(creators, 4); /* put, incr, append and txn */
}
END_TEST

static void
check_reserved_key(struct sample s)
{
	char unchanged[16];

	start_with_data(&kv_ops);
	must(&gateway, "put", "[`" REGISTRY_TOPICS "t`,`1`]");
	(void)snprintf(unchanged, sizeof(unchanged), "mod_rev%c",
	    (int)host_rev(server.host));
	s.name = REGISTRY_TOPICS "t";
	(void)send_sample(&anyone, &s);
	must(&gateway, "get", "[`" REGISTRY_TOPICS "t`]");
	ck_assert_msg(last_reply_has(unchanged), "%s", s.method->name);
	s.name = REGISTRY_AUTH;
	assert_refused(&s, WIRE_DENIED);
	stop_server();
}

START_TEST(test_no_method_changes_internal_keys_or_names_the_users)
{
	for_each_name(&kv_ops, check_reserved_key);
}
END_TEST

static void
check_value(struct sample s)
{
	const char *p = s.method->params;

	if (s.method->kind == FSM_QUERY ||
	    (strstr(p, "value") == NULL && !begins_with(p, "{if") &&
		strcmp(s.method->name, "stream.append") != 0))
		return;
	start_with_data(s.ops);
	server.host->opt.value_len_max = SHORT_MAX;
	s.value = LONG;
	assert_refused(&s, WIRE_TOO_LARGE);
	stop_server();
}

START_TEST(test_values_respect_their_limit)
{
	for_each_name(machines[_i], check_value);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("every_method");
	TCase *t = tcase_create("every_method");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, test_each_name_needs_a_right, 0, 2);
	tcase_add_loop_test(
	    t, test_client_without_rights_can_call_nothing, 0, 2);
	tcase_add_test(t, test_new_keys_respect_limits_and_reserved_names);
	tcase_add_test(
	    t, test_no_method_changes_internal_keys_or_names_the_users);
	tcase_add_loop_test(t, test_values_respect_their_limit, 0, 2);
	suite_add_tcase(s, t);
	return run_suite(s);
}
