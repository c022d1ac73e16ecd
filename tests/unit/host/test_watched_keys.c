/*
 * test_watched_keys.c - a watch gets the changes of its keys from a real store,
 * and does not pay for other keys.
 */
#include "tests/common/suite.h"
#include "tests/unit/host/requesthelp.h"

#define WATCHES_MAX 8

static char seen[1 + WATCHES_MAX][64]; /* keys of the events, by watch ID */

static void
collect_event(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct mp_cur c = mp_cur(reply->value.p, reply->value.len);
	struct mp_span key;
	struct mp_map m;
	size_t len;

	if (reply->type != REPLY_EVENT) {
		env_client_send(ctx, client, reply);
		return;
	}
	ck_assert_uint_le(reply->watch, WATCHES_MAX);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	len = strlen(seen[reply->watch]);
	if (mp_get_bytes(&m, "key", &key, SIZE_MAX) == 0)
		(void)snprintf(seen[reply->watch] + len, sizeof(seen[0]) - len,
		    "%.*s%c", (int)key.len, (const char *)key.p,
		    reply->more ? '+' : ' ');
}

static void
setup(void)
{
	memset(seen, 0, sizeof(seen));
	start_server(false);
	server.host->env.client_send = collect_event;
}

static void
put(const char *key, unsigned count)
{
	const uint64_t before = server.replies;

	for (unsigned i = 0; i < count; i++)
		submit(&anyone, "put", format("['%s','v']", key));
	await_replies(before + count);
}

static void
watch_ranges(void)
{
	must(&anyone, "watch", "['',{'prefix':t,'since':0,'from':'b'}]");
	must(&anyone, "watch", "['',{'prefix':t,'since':0,'to':'b'}]");
	must(&anyone, "watch",
	    "['',{'prefix':t,'since':0,'from':'b','to':'c'}]");
	must(&anyone, "watch", "['b',{'prefix':t,'since':0,'from':'a'}]");
	turn(&server);
}

START_TEST(test_bounds_apply_to_new_and_past_changes)
{
	watch_ranges();
	put("a", 1);
	put("b", 1);
	put("b1", 1);
	put("c", 1);
	watch_ranges();
	for (unsigned first = 1; first < WATCHES_MAX; first += 4) {
		ck_assert_str_eq(seen[first], "b b1 c ");
		ck_assert_str_eq(seen[first + 1], "a ");
		ck_assert_str_eq(seen[first + 2], "b b1 ");
		ck_assert_str_eq(seen[first + 3], "b b1 ");
	}
}
END_TEST

START_TEST(test_bounds_are_refused_where_they_do_not_apply)
{
	ck_assert_int_eq(ask(&anyone, "watch", "['a',{'to':'b'}]"), WIRE_USAGE);
	ck_assert_int_eq(
	    ask(&anyone, "watch.next", "['',{'prefix':t,'to':'b'}]"),
	    WIRE_USAGE);
}
END_TEST

static unsigned scanned; /* changes of the history */

static bool
count_event(const struct fsm *f, size_t i, struct fsm_event *e)
{
	scanned++;
	return kv_ops.history->event(f, i, e);
}

static void
count_events(void)
{
	static struct fsm_history_ops history;
	static struct fsm_ops ops;

	ops = kv_ops;
	history = *kv_ops.history;
	history.event = count_event;
	ops.history = &history;
	server.host->ops = &ops;
}

/* The revision has two sorted runs: the keys with "b", and those with "a". */
START_TEST(test_watchers_search_a_large_deletion)
{
	enum { KEYS = 2000 }; /* of each run */
	const uint64_t before = server.replies;
	static const char *const ranges[][3] = {
	    {"a0999", "a1001", "a0999+a1000 "},
	    {"a1999", "b0001", "b0000+a1999 "},
	    {"b1998", "c", "b1998+b1999 "},
	    {"", "a0001", "a0000 "},
	    {"b0700", "b0701", "b0700 "},
	    {"a1000x", "a1001", ""},
	    {"a1500", "a15000", "a1500 "},
	};

	for (unsigned i = 0; i < 2 * KEYS; i++)
		submit(&anyone, "put",
		    format("['%c%04u','v']", "ab"[i % 2], i / 2));
	await_replies(before + 2 * KEYS);
	must(&anyone, "txn",
	    "[{'then':[{'del':{'prefix':'b'}},{'del':{'prefix':'a'}}]}]");
	count_events();
	for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
		must(&anyone, "watch",
		    format("['',{'since':%u,'prefix':t,'from':'%s','to':'%s'}]",
			2 * KEYS, ranges[i][0], ranges[i][1]));
		turn(&server);
		ck_assert_str_eq(seen[i + 1], ranges[i][2]);
		if (i > 0)
			ck_assert_uint_lt(scanned, KEYS / 4);
		scanned = 0;
	}
}
END_TEST

START_TEST(test_resumed_watch_skips_the_changes_of_other_keys)
{
	put("busy", 1000);
	put("q3", 1);
	put("q2", 2);
	put("q1", 1);
	put("busy", 1000);
	must(&anyone, "delete", "[['q1','q2']]");
	put("busy", 1000);
	put("q1", 1);
	put("busy", 1000);
	count_events();
	must(&anyone, "watch", "['q2',{'since':0}]");
	must(&anyone, "watch", "['q',{'since':0,'prefix':t}]");
	must(&anyone, "watch", "['',{'since':0,'prefix':t,'from':'q3'}]");
	must(&anyone, "watch", "['absent',{'since':0}]");
	turn(&server);
	ck_assert_str_eq(seen[1], "q2 q2 q2 ");
	ck_assert_str_eq(seen[2], "q3 q2 q2 q1 q1+q2 q1 ");
	ck_assert_str_eq(seen[3], "q3 ");
	ck_assert_uint_lt(scanned, 1000);
	put("absent", 1);
	ck_assert_str_eq(seen[4], "absent ");
}
END_TEST

/* Return the revision that watch.next reaches with 1000 scans. */
static uint64_t
poll_once(const char *text)
{
	struct mp_buf params = {0}, reply = {0};
	uint64_t since = UINT64_MAX;

	kvtext_pack(&params, text);
	kv_ops.keys->allow(server.host->fsm, 1000);
	(void)kv_ops.history->poll(server.host->fsm,
	    mp_span(params.data, params.len), &since, false, &reply, NULL);
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return since;
}

START_TEST(test_resumed_poll_skips_the_changes_of_other_keys)
{
	for (int i = 0; i < 3; i++)
		put("busy", 1000);
	put("q", 1);
	must(&anyone, "delete", "['q']");
	ck_assert_uint_eq(poll_once("['q',{'since':0,'limit':1}]"), 3001);
	ck_assert_uint_eq(poll_once("['absent',{'since':0}]"), 3002);
	ck_assert_uint_eq(poll_once("['busy',{'since':0,'limit':1}]"), 1);
}
END_TEST

static const struct {
	const char *options, *result; /* revision, offset, and keys */
} parts[] = {
    {"'since':1,'offset':0,'limit':2", "1 2 a1 a2"},
    {"'since':1,'offset':2,'limit':1", "2 0 a3"},
    {"'since':1,'offset':2,'limit':9", "3 0 a3 a4"},
    {"'since':1,'offset':99", "3 0 a4"},
    {"'since':0,'offset':0,'limit':4", "1 1 a1 a2 a3 a1"},
    {"'since':1,'limit':1", "2 none a1 a2 a3"},
};

START_TEST(test_poll_with_offset_continues_within_a_revision)
{
	struct mp_buf params = {}, reply = {}, text = {};
	uint64_t since = UINT64_MAX, offset;
	struct mp_span key;
	struct mp_map m;
	struct mp_cur c;
	uint32_t count;

	must(&anyone, "txn",
	    "[{'then':[{'put':{'key':'a1','value':''}},{'put':{'key':'a2','"
	    "value':''}},"
	    "{'put':{'key':'a3','value':''}},{'put':{'key':'b','value':''}}]}"
	    "]");
	must(&anyone, "delete", "[['a1','a2','a3','b']]");
	put("a4", 1);
	kvtext_pack(
	    &params, format("['a',{'prefix':t,%s}]", parts[_i].options));
	ck_assert_int_eq(
	    kv_ops.history->poll(server.host->fsm,
		mp_span(params.data, params.len), &since, true, &reply, NULL),
	    WIRE_OK);
	c = mp_cur(reply.data, reply.len);
	ck_assert(mp_read_mapping(&c, &m) == 0 &&
		  mp_get(&m, "events", &c) == 0 &&
		  mp_read_array(&c, &count) == 0);
	if (mp_get_u64(&m, "offset", &offset) == 0)
		mp_put_fmt(&text, "%u %u", (unsigned)since, (unsigned)offset);
	else
		mp_put_fmt(&text, "%u none", (unsigned)since);
	while (count-- > 0 && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_bytes(&m, "key", &key, SIZE_MAX) == 0)
		mp_put_fmt(&text, " %.*s", (int)key.len, (const char *)key.p);
	mp_put_raw(&text, "", 1);
	ck_assert_str_eq((const char *)text.data, parts[_i].result);
	mp_buf_release(&params);
	mp_buf_release(&reply);
	mp_buf_release(&text);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("watched_keys");
	TCase *t = tcase_create("watched_keys");

	tcase_add_checked_fixture(t, setup, stop_server);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_bounds_apply_to_new_and_past_changes);
	tcase_add_test(t, test_bounds_are_refused_where_they_do_not_apply);
	tcase_add_test(t, test_resumed_watch_skips_the_changes_of_other_keys);
	tcase_add_test(t, test_resumed_poll_skips_the_changes_of_other_keys);
	tcase_add_loop_test(t,
	    test_poll_with_offset_continues_within_a_revision, 0,
	    sizeof(parts) / sizeof(parts[0]));
	tcase_add_test(t, test_watchers_search_a_large_deletion);
	suite_add_tcase(s, t);
	return run_suite(s);
}
