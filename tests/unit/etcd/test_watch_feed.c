/*
 * test_watch_feed.c - an etcd watch gets each revision once and whole, even if
 * raftd interrupts it.  The responses of a stream are in order.  The test acts
 * as raftd.
 */
#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway/watch/watch_internal.h"
#include "raftd/gateway_common/connection.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvtext.h"

#define WATCH "{\"create_request\": {\"key\": \"YQ==\"}}"

#define EMPTY_RANGE \
	"{\"create_request\": {\"key\": \"Yg==\", \"range_end\": \"YQ==\"}}"
#define PROGRESS "{\"progress_request\": {}}"

static struct gateway gateway;
static int client;
static bool (*open_caller)(struct caller *, client_notify_cb *, void *ctx);
static client_notify_cb *notify;
static void *feed;
static uint64_t remote;	 /* ID of the newest watch in raftd */
static uint64_t version; /* of the key in the next event */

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
	remote = version = 0;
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
	mp_put_map(&b, 6);
	mp_put_kv_str(&b, "type", type);
	mp_put_kv_u64(&b, "version", version);
	mp_put_kv_nil(&b, "prev");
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

/* ---- the order of responses ---------------------------------------------- */

static void
open_stream(void)
{
	ck_assert_int_gt(
	    dprintf(client, "POST /v3/watch HTTP/1.1\r\nHost: x\r\n"
			    "Transfer-Encoding: chunked\r\n\r\n"),
	    0);
}

static void
send_requests(const char *text)
{
	ck_assert_int_gt(
	    dprintf(client, "%zx\r\n%s\r\n", strlen(text), text), 0);
	run_events();
}

static long
find_number(const char *line, const char *field)
{
	const char *p = strstr(line, field);

	return p != NULL ? strtol(p + strlen(field) + 3, NULL, 10) : 0;
}

/* Describe the new responses, as in "0 created;0 event 11;-1 progress 11;". */
static const char *
responses(void)
{
	static char all[256];
	char text[8192] = "", *rest = text, *line;
	FILE *out = fmemopen(all, sizeof(all), "w");

	all[0] = '\0';
	run_events();
	(void)read(client, text, sizeof(text) - 1);
	while ((line = strsep(&rest, "\n")) != NULL) {
		const bool is_created = strstr(line, "\"created\"") != NULL;
		const long rev = find_number(line, "revision");

		if (line[0] != '{')
			continue;
		fprintf(out, "%ld ", find_number(line, "watch_id"));
		if (strstr(line, "\"canceled\"") != NULL)
			fputs(is_created ? "refused;" : "canceled;", out);
		else if (is_created)
			fputs("created;", out);
		else
			fprintf(out, "%s %ld;",
			    strstr(line, "events") ? "event" : "progress", rev);
	}
	ck_assert_int_eq(fclose(out), 0);
	return all;
}

/* Accept the watch of the newest call, which overtakes older calls. */
static void
accept_newest_watch(void)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", 10);
	mp_put_kv_u64(&b, "id", ++remote);
	answer(&calls[call_count - 1], &b);
}

START_TEST(test_each_response_has_its_own_chunk)
{
	char text[1024] = "", *p = text;
	unsigned long len;

	start_watch();
	ck_assert_str_eq(responses(), "0 created;");
	send_event("put", 11, false);
	send_event("compacted", 12, false);
	run_events();
	ck_assert_int_gt(read(client, text, sizeof(text) - 1), 0);
	for (int i = 0; i < 2; i++) {
		len = strtoul(p, &p, 16);
		ck_assert_uint_eq(strcspn(p + 2, "\n") + 1, len);
		p += 2 + len + 2;
	}
	ck_assert_str_eq(p, "");
}
END_TEST

/* Events without a previous record, as after the loading of a snapshot. */
static const struct {
	const char *options, *type;
	uint64_t version;
	const char *responses;
} bare_events[] = {
    {"\"prev_kv\": true", "put", 2, "0 canceled;"},
    {"\"prev_kv\": true", "delete", 0, "0 canceled;"},
    {"\"prev_kv\": true", "expire", 0, "0 canceled;"},
    {"\"prev_kv\": true", "put", 1, "0 event 11;"},
    {"\"prev_kv\": true, \"filters\": [\"NOPUT\"]", "put", 2, ""},
    {"\"prev_kv\": false", "put", 2, "0 event 11;"},
};

START_TEST(test_watch_ends_if_a_previous_record_is_lost)
{
	char request[128];

	snprintf(request, sizeof(request),
	    "{\"create_request\": {\"key\": \"YQ==\", %s}}",
	    bare_events[_i].options);
	open_stream();
	send_requests(request);
	(void)accept_watch();
	ck_assert_str_eq(responses(), "0 created;");
	version = 1;
	send_event("put", 11, true);
	version = bare_events[_i].version;
	send_event(bare_events[_i].type, 11, false);
	ck_assert_str_eq(responses(), bare_events[_i].responses);
	ck_assert_int_eq(find_call("watch.cancel") != NULL,
	    strstr(bare_events[_i].responses, "canceled") != NULL);
}
END_TEST

START_TEST(test_answers_follow_the_order_of_requests)
{
	static const struct wire_error denied = {.status = WIRE_DENIED};

	open_stream();
	send_requests(WATCH WATCH EMPTY_RANGE WATCH
	    "{\"cancel_request\": {\"watch_id\": 2}}" WATCH);
	/* All four calls are open at the same time. */
	accept_newest_watch();
	send_event("sync", 10, false);
	end_call(&calls[call_count - 3],
	    &(struct client_reply){.status = WIRE_DENIED, .error = &denied});
	ck_assert_str_eq(responses(), "");
	(void)accept_watch();
	ck_assert_str_eq(responses(), "0 created;1 refused;-1 refused;"
				      "2 created;2 canceled;3 created;");
	ck_assert_ptr_null(find_call("watch.cancel"));
	(void)accept_watch();
	ck_assert_ptr_nonnull(find_call("watch.cancel"));
}
END_TEST

START_TEST(test_no_event_precedes_the_answer)
{
	open_stream();
	send_requests(WATCH WATCH);
	accept_newest_watch();
	send_event("put", 11, false);
	ck_assert_str_eq(responses(), "");
	ck_assert_uint_eq(accept_watch(), 0);
	ck_assert_str_eq(responses(), "0 created;1 created;");
	ck_assert_uint_eq(accept_watch(), 10);
	send_event("put", 11, false);
	send_event("sync", 11, false);
	ck_assert_str_eq(responses(), "1 event 11;");
}
END_TEST

static void
answer_progress(uint64_t rev)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", rev);
	mp_put_kv_bool(&b, "synced", true);
	answer(find_call("watch.progress"), &b);
}

START_TEST(test_watch_restarts_after_the_progress_of_its_stream)
{
	open_stream();
	send_requests(WATCH);
	(void)accept_watch();
	send_requests(PROGRESS);
	answer_progress(20);
	notify(NULL, feed); /* the connection breaks */
	ck_assert_uint_eq(accept_watch(), 20);
}
END_TEST

START_TEST(test_later_watch_keeps_its_start_revision)
{
	open_stream();
	send_requests(PROGRESS);
	answer_progress(20);
	send_requests("{\"create_request\": {\"key\": \"YQ==\", "
		      "\"start_revision\": 6}}");
	ck_assert_uint_eq(accept_watch(), 5);
}
END_TEST

START_TEST(test_progress_names_many_watches_only_after_a_lag)
{
	struct mp_buf b = {0};

	open_stream();
	for (int i = 0; i < 3; i++) {
		send_requests(WATCH);
		(void)accept_watch();
	}
	(void)responses();
	send_requests(PROGRESS);
	ck_assert_uint_eq(find_call("watch.progress")->params.len, 1);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "rev", 3);
	mp_put_kv_bool(&b, "synced", false);
	answer(find_call("watch.progress"), &b);
	ck_assert_uint_eq(find_call("watch.progress")->params.len, 5);
	answer_progress(20);
	ck_assert_str_eq(responses(), "-1 progress 20;");
}
END_TEST

/* Create watches in two feeds.  Let the second feed overtake the first. */
static void
overtake_progress(void)
{
	struct feed *first;

	open_stream();
	send_requests(WATCH);
	(void)accept_watch();
	first = feed;
	first->count += 10000;
	send_requests(WATCH);
	first->count -= 10000;
	ck_assert_ptr_ne(feed, first);
	(void)accept_watch();
	send_requests(PROGRESS);
	answer_progress(10);
	send_event("put", 11, false);
	answer_progress(10);
	ck_assert_str_eq(responses(), "0 created;1 created;1 event 11;");
	answer_progress(11);
	send_event("put", 12, false);
	ck_assert_str_eq(responses(), "");
}

START_TEST(test_constant_writes_do_not_prevent_progress)
{
	overtake_progress();
	answer_progress(12);
	ck_assert_str_eq(responses(), "-1 progress 11;1 event 12;");
}
END_TEST

START_TEST(test_held_events_precede_the_end_of_their_watch)
{
	overtake_progress();
	send_requests("{\"cancel_request\": {\"watch_id\": 1}}");
	answer_progress(11);
	ck_assert_str_eq(responses(), "1 event 12;1 canceled;");
	answer_progress(12);
	ck_assert_str_eq(responses(), "-1 progress 12;");
}
END_TEST

/* ---- shared sources ------------------------------------------------------ */

/* Start one more watch, which raftd accepts with these rights. */
static void
accept_with_rights(const char *request, uint64_t auth, uint64_t denials)
{
	struct mp_buf b = {0};

	send_requests(request);
	mp_put_map(&b, 4);
	mp_put_kv_u64(&b, "rev", 10);
	mp_put_kv_u64(&b, "id", ++remote);
	mp_put_kv_u64(&b, "auth", auth);
	mp_put_kv_u64(&b, "denials", denials);
	answer(find_call("watch"), &b);
}

static void
add_watch(const char *request, uint64_t auth, uint64_t denials)
{
	accept_with_rights(request, auth, denials);
	send_event("sync", 10, false);
	(void)responses();
}

/* Answer the next call of watch.cancel, and return its parameters. */
static const char *
take_cancel(void)
{
	struct seen_call *s = find_call("watch.cancel");
	struct mp_buf b = {0};
	const char *text;

	if (s == NULL)
		return "none";
	text = kvtext_of(&s->params);
	mp_put_bool(&b, true);
	answer(s, &b);
	return text;
}

/* Let watch 1 join the source of watch 0, which gets the next events. */
static void
share_source(void)
{
	open_stream();
	add_watch(WATCH, 0, 0);
	add_watch(WATCH, 0, 0);
	ck_assert_str_eq(take_cancel(), "[2,t]");
	send_event("put", 11, false); /* was on its way */
	remote = 1;
}

START_TEST(test_source_outlives_the_watch_that_started_it)
{
	share_source();
	send_event("put", 11, false);
	ck_assert_str_eq(responses(), "0 event 11;1 event 11;");
	send_requests("{\"cancel_request\": {\"watch_id\": 0}}");
	send_event("put", 12, false);
	ck_assert_str_eq(responses(), "0 canceled;1 event 12;");
	ck_assert_str_eq(take_cancel(), "[2]");
	ck_assert_str_eq(take_cancel(), "none");
	send_requests("{\"cancel_request\": {\"watch_id\": 1}}");
	ck_assert_str_eq(take_cancel(), "[1]");
}
END_TEST

/* The second watch has revision 11 before the source of the first. */
START_TEST(test_member_skips_what_it_had_before_it_joined)
{
	open_stream();
	add_watch(WATCH, 0, 0);
	accept_with_rights(WATCH, 0, 0);
	send_event("put", 11, false);
	ck_assert_str_eq(responses(), "1 created;1 event 11;");
	remote = 1;
	send_event("put", 11, false);
	send_event("put", 12, false);
	ck_assert_str_eq(responses(), "0 event 11;0 event 12;1 event 12;");
}
END_TEST

START_TEST(test_watch_joins_a_source_only_after_it_has_caught_up)
{
	open_stream();
	add_watch(WATCH, 0, 0);
	send_event("put", 11, false);
	add_watch(WATCH, 0, 0);
	ck_assert_str_eq(take_cancel(), "none");
	send_event("put", 11, false);
	ck_assert_str_eq(responses(), "1 event 11;");
	ck_assert_str_eq(take_cancel(), "[2,t]");
}
END_TEST

START_TEST(test_members_start_again_when_their_source_ends)
{
	share_source();
	send_event("put", 11, false);
	send_event("put", 12, true);
	send_event("end", 11, false);
	ck_assert_str_eq(responses(), "0 event 11;1 event 11;");
	ck_assert_uint_eq(accept_watch(), 11);
	ck_assert_uint_eq(accept_watch(), 11);
}
END_TEST

/* A change of the users ends both sources, but only one knows the revision. */
START_TEST(test_quiet_member_resumes_where_its_source_has_ended)
{
	share_source();
	remote = 2;
	send_event("end", 10, false);
	run_events();
	ck_assert_ptr_null(find_call("watch"));
	remote = 1;
	send_event("end", 50, false);
	ck_assert_uint_eq(accept_watch(), 50);
	ck_assert_uint_eq(accept_watch(), 50);
}
END_TEST

START_TEST(test_watches_that_catch_up_share_a_long_revision)
{
	open_stream();
	accept_with_rights("{\"create_request\": {\"key\": \"YQ==\", "
			   "\"start_revision\": 5}}",
	    0, 0);
	accept_with_rights("{\"create_request\": {\"key\": \"YQ==\", "
			   "\"start_revision\": 3}}",
	    0, 0);
	send_event("put", 3, false);
	for (remote = 1; remote <= 2; remote++)
		for (int i = 0; i < 10000; i++)
			send_event("delete", 9, true);
	ck_assert_str_eq(responses(), "0 created;1 created;1 event 8;");
	ck_assert_str_eq(take_cancel(), "[2,t]");
}
END_TEST

static const struct {
	const char *options;
	uint64_t auth, denials;
} other_terms[] = {
    {"", 1, 0},
    {"", 0, 1},
    {", \"prev_kv\": true", 0, 0},
    {", \"progress_notify\": true", 0, 0},
    {", \"filters\": [\"NOPUT\"]", 0, 0},
    {", \"filters\": [\"NODELETE\"]", 0, 0},
    {", \"range_end\": \"Yg==\"", 0, 0},
};

START_TEST(test_watches_with_other_terms_share_nothing)
{
	char request[128];

	snprintf(request, sizeof(request),
	    "{\"create_request\": {\"key\": \"YQ==\"%s}}",
	    other_terms[_i].options);
	open_stream();
	add_watch(WATCH, 0, 0);
	add_watch(request, other_terms[_i].auth, other_terms[_i].denials);
	ck_assert_str_eq(take_cancel(), "none");
}
END_TEST

/* ---- turns --------------------------------------------------------------- */

#define OTHER_WATCH "{\"create_request\": {\"key\": \"Yg==\"}}"

static uint64_t now_ns;

static uint64_t
get_test_time(const struct process *d)
{
	(void)d;
	return now_ns;
}

static struct watch *
find_owner(uint64_t id)
{
	return TAILQ_FIRST(&((struct feed *)feed)->slot[id])->owner;
}

/* Send a part of revision 11 that counts as long. */
static void
begin_long_revision(uint64_t id)
{
	const uint64_t newest = remote;

	remote = id;
	for (unsigned i = 0; i < WATCH_BATCH_LEN / 10; i++)
		send_event("delete", 11, true);
	remote = newest;
}

static void
check_turns(void)
{
	run_events();
	timer_fire(&gateway.watch_turns.timer);
	run_events();
	run_events();
}

START_TEST(test_collected_events_count_until_their_watch_ends)
{
	const struct conn *c;
	size_t before;

	open_stream();
	add_watch(WATCH, 0, 0);
	c = find_owner(1)->stream->x->conn;
	before = gateway.process.output_bytes;
	begin_long_revision(1);
	ck_assert_uint_ge(gateway.process.output_bytes, WATCH_BATCH_LEN);
	ck_assert_uint_ge(usage_of_user(c, USAGE_OUTPUT), WATCH_BATCH_LEN);
	watch_end(find_owner(1));
	ck_assert_uint_eq(gateway.process.output_bytes, before);
	ck_assert_uint_eq(usage_of_user(c, USAGE_OUTPUT), before);
}
END_TEST

/* With _i == 0, the memory suffices for both. */
START_TEST(test_long_revisions_take_turns_if_memory_is_short)
{
	struct watch *first, *second;

	open_stream();
	add_watch(WATCH, 0, 0);
	add_watch(OTHER_WATCH, 0, 0);
	first = find_owner(1);
	second = find_owner(2);
	gateway.process.output_bytes += (size_t)_i * PROCESS_OUTPUT_MAX / 4;
	begin_long_revision(1);
	begin_long_revision(2);
	check_turns();
	ck_assert_ptr_nonnull(first->source);
	ck_assert_int_eq(second->source == NULL, _i);
	ck_assert_ptr_null(find_call("watch"));
	watch_end(first);
	check_turns();
	if (_i == 1)
		ck_assert_uint_eq(accept_watch(), 10);
	ck_assert_ptr_null(find_call("watch"));
}
END_TEST

START_TEST(test_watch_loses_its_turn_if_raftd_refuses_it)
{
	static const struct wire_error busy = {.status = WIRE_BUSY};

	open_stream();
	add_watch(WATCH, 0, 0);
	gateway.process.output_bytes += 2 * PROCESS_OUTPUT_MAX;
	send_event("put", 11, false);
	gateway.process.output_bytes -= 2 * PROCESS_OUTPUT_MAX;
	check_turns();
	ck_assert_uint_eq(gateway.watch_turns.free, 0);
	end_call(find_call("watch"),
	    &(struct client_reply){.status = busy.status, .error = &busy});
	ck_assert_uint_eq(gateway.watch_turns.free, 1);
}
END_TEST

START_TEST(test_watches_wait_together_while_all_memory_is_used)
{
	share_source();
	gateway.process.output_bytes += 2 * PROCESS_OUTPUT_MAX;
	send_event("put", 11, false);
	check_turns();
	ck_assert_str_eq(responses(), "");
	ck_assert_ptr_null(find_call("watch"));
	gateway.process.output_bytes -= 2 * PROCESS_OUTPUT_MAX;
	check_turns();
	for (int id = 0; id < 2; id++) {
		ck_assert_uint_eq(accept_watch(), 10);
		send_event("put", 11, false);
		send_event("sync", 11, false);
		ck_assert_str_eq(
		    responses(), id == 0 ? "0 event 11;" : "1 event 11;");
	}
	ck_assert_uint_eq(gateway.watch_turns.free, 1);
}
END_TEST

/* Only the first row waits for memory and reads nothing. */
static const struct {
	size_t used, read;
} stalls[] = {{2 * PROCESS_OUTPUT_MAX, 0}, {2 * PROCESS_OUTPUT_MAX, 1}, {0, 0}};

START_TEST(test_stalled_stream_ends_if_a_watch_needs_its_memory)
{
	static const char unread[2 * WATCH_BATCH_LEN];
	struct exchange *x;
	int other;

	open_stream();
	add_watch(WATCH, 0, 0);
	x = find_owner(1)->stream->x;
	x->conn->is_writing = true;
	exchange_put(x, unread, sizeof(unread));
	other = client;
	gateway.process.connections_max++;
	client = recorded_connect();
	open_stream();
	add_watch(OTHER_WATCH, 0, 0);
	gateway.process.output_bytes += stalls[_i].used;
	send_event("put", 11, false);
	now_ns = process_now(&gateway.process);
	os_of(&gateway.process)->env.now_ns = get_test_time;
	for (int i = 0; i < 2; i++) {
		x->out_sent += stalls[_i].read;
		now_ns += 15000 * TIMER_MS;
		check_turns();
	}
	ck_assert_int_eq(x->out_ended, _i == 0);
	ck_assert_int_eq(exchange_unsent(x) == 0, _i == 0);
	(void)close(other);
}
END_TEST

/* ---- limits and ranges --------------------------------------------------- */

START_TEST(test_waiting_answers_are_limited)
{
	struct stream *s;

	open_stream();
	send_requests(WATCH);
	(void)accept_watch();
	s = TAILQ_FIRST(&((struct feed *)feed)->slot[remote])->owner->stream;
	s->answer_count += 39999;
	send_requests(WATCH EMPTY_RANGE);
	ck_assert_uint_eq(s->answer_count, 40000);
	(void)accept_watch();
	ck_assert_str_eq(responses(), "0 created;1 created;-1 refused;");
}
END_TEST

START_TEST(test_memory_of_watches_is_limited)
{
	size_t before;

	open_stream();
	run_events();
	before = gateway.open_bytes;
	add_watch(WATCH, 0, 0);
	ck_assert_uint_gt(gateway.open_bytes, before);
	gateway.open_bytes += 2 * GATEWAY_OPEN_MAX;
	send_requests(WATCH "{\"cancel_request\": {\"watch_id\": 0}}");
	ck_assert_str_eq(responses(), "-1 refused;0 canceled;");
	ck_assert_uint_eq(gateway.open_bytes, before + 2 * GATEWAY_OPEN_MAX);
}
END_TEST

START_TEST(test_stream_keeps_no_room_for_a_long_request)
{
	char text[3000];

	open_stream();
	add_watch(WATCH, 0, 0);
	snprintf(text, sizeof(text), "%2900s{\"create_", OTHER_WATCH);
	send_requests(text);
	ck_assert_uint_lt(find_owner(1)->stream->x->in.cap, 1000);
	send_requests("request\": {\"key\": \"YQ==\"}}");
	(void)accept_watch();
	(void)accept_watch();
	ck_assert_str_eq(responses(), "1 created;2 created;");
}
END_TEST

/* While memory is short, the limits are 64 KiB and 1 MiB. */
START_TEST(test_unread_events_are_limited)
{
	static const char unread[(1 << 20) + 1];
	struct watch *w;
	size_t len;

	start_watch();
	w = TAILQ_FIRST(&((struct feed *)feed)->slot[remote])->owner;
	gateway.process.output_bytes += PROCESS_OUTPUT_MAX / 2;
	exchange_put(w->stream->x, unread, sizeof(unread) >> _i);
	len = w->stream->x->out.len;
	send_event("put", 11, false);
	ck_assert(w->is_paused);
	ck_assert_int_eq(w->stream->x->out.len > len, _i);
	ck_assert_uint_eq(w->sent_rev, 10 + (uint64_t)_i);
}
END_TEST

static const struct {
	const char *key, *end, *prefix; /* the first two in base64 */
} ranges[] = {
    {"YXBwLw==", "YXBwMA==", "app/"}, /* app/ to app0 */
    {"YXBwL20=", "YXBwMA==", "app/"}, /* app/m to app0 */
    {"YXBwL20=", "YXBwL3g=", "app/"}, /* app/m to app/x */
    {"YXBwL20=", "YXBwMAA=", "app"},  /* app/m to app0 and NUL */
    {"YXBwL20=", "YXBwMQ==", "app"},  /* app/m to app1 */
    {"Yf9t", "Yg==", "a\xff"},	      /* a, 0xff and m to b */
    {"/20=", "AA==", "\xff"},	      /* from 0xff and m on */
    {"YXBw", "AA==", ""},	      /* from app on */
    {"YXBw", "YXBwLw==", "app"},      /* app to app/ */
};

/* The access rules of raftd apply to this prefix. */
START_TEST(test_range_uses_its_longest_prefix)
{
	struct seen_call *s;
	struct mp_span prefix;
	struct mp_cur c;
	uint32_t count;
	char text[128];

	(void)snprintf(text, sizeof(text),
	    "{\"create_request\": {\"key\": \"%s\", \"range_end\": \"%s\"}}",
	    ranges[_i].key, ranges[_i].end);
	open_stream();
	send_requests(text);
	s = find_call("watch");
	c = mp_cur(s->params.data, s->params.len);
	ck_assert(mp_read_array(&c, &count) == 0 && mp_skip(&c) == 0 &&
		  mp_read_array(&c, &count) == 0 &&
		  mp_read_bytes(&c, &prefix) == 0);
	ck_assert(mp_span_eq(prefix, ranges[_i].prefix));
	(void)accept_watch();
}
END_TEST

START_TEST(test_range_is_passed_to_raftd)
{
	static const char body[] = "{\"create_request\": {\"key\": \"YQ==\", "
				   "\"range_end\": \"Yw==\"}}";

	ck_assert_int_gt(dprintf(client,
			     "POST /v3/watch HTTP/1.1\r\nHost: x\r\n"
			     "Content-Length: %zu\r\n\r\n%s",
			     strlen(body), body),
	    0);
	run_events();
	ck_assert_ptr_nonnull(strstr(
	    kvtext_of(&find_call("watch")->params), "'from':'a','to':'c'"));
	(void)accept_watch();
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("watch_feed");
	TCase *t = tcase_create("streams");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_watch_that_ends_within_a_revision_sends_no_part);
	tcase_add_test(t, test_dropped_revisions_are_requested_again);
	tcase_add_test(t, test_watch_that_ends_after_a_revision_sends_it);
	tcase_add_test(t, test_each_response_has_its_own_chunk);
	tcase_add_loop_test(t, test_watch_ends_if_a_previous_record_is_lost, 0,
	    sizeof(bare_events) / sizeof(bare_events[0]));
	tcase_add_test(t, test_answers_follow_the_order_of_requests);
	tcase_add_test(t, test_no_event_precedes_the_answer);
	tcase_add_test(t, test_watch_restarts_after_the_progress_of_its_stream);
	tcase_add_test(t, test_later_watch_keeps_its_start_revision);
	tcase_add_test(t, test_progress_names_many_watches_only_after_a_lag);
	tcase_add_test(t, test_constant_writes_do_not_prevent_progress);
	tcase_add_test(t, test_held_events_precede_the_end_of_their_watch);
	tcase_add_test(t, test_source_outlives_the_watch_that_started_it);
	tcase_add_test(t, test_member_skips_what_it_had_before_it_joined);
	tcase_add_test(
	    t, test_watch_joins_a_source_only_after_it_has_caught_up);
	tcase_add_test(t, test_quiet_member_resumes_where_its_source_has_ended);
	tcase_add_test(t, test_watches_that_catch_up_share_a_long_revision);
	tcase_add_test(t, test_members_start_again_when_their_source_ends);
	tcase_add_loop_test(t, test_watches_with_other_terms_share_nothing, 0,
	    sizeof(other_terms) / sizeof(other_terms[0]));
	tcase_add_test(t, test_collected_events_count_until_their_watch_ends);
	tcase_add_loop_test(
	    t, test_long_revisions_take_turns_if_memory_is_short, 0, 2);
	tcase_add_test(t, test_watch_loses_its_turn_if_raftd_refuses_it);
	tcase_add_test(t, test_watches_wait_together_while_all_memory_is_used);
	tcase_add_loop_test(t,
	    test_stalled_stream_ends_if_a_watch_needs_its_memory, 0,
	    sizeof(stalls) / sizeof(stalls[0]));
	tcase_add_test(t, test_memory_of_watches_is_limited);
	tcase_add_test(t, test_stream_keeps_no_room_for_a_long_request);
	tcase_add_test(t, test_waiting_answers_are_limited);
	tcase_add_loop_test(t, test_unread_events_are_limited, 0, 2);
	tcase_add_loop_test(t, test_range_uses_its_longest_prefix, 0,
	    sizeof(ranges) / sizeof(ranges[0]));
	tcase_add_test(t, test_range_is_passed_to_raftd);
	suite_add_tcase(s, t);
	return run_suite(s);
}
