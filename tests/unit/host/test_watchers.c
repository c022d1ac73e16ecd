/*
 * test_watchers.c - which watcher gets which change.
 *
 * A simulated history provides the changes of a host.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/wire/frame.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/requests/watch/watchers.h"
#include "tests/common/suite.h"

#define CHANGES_MAX 64
#define SENT_MAX 2048
#define ME 7
#define OTHER 100 /* a client whose messages do not matter */

static struct past {
	uint64_t rev;
	char key[16];
} history[CHANGES_MAX];
static size_t changes;
static uint64_t rev_now, oldest;
static uint64_t held_rev;
static bool is_gateway;
static bool has_floor_changes; /* the history includes revision `oldest` */

static struct host host;
static struct mp_span guard;
static bool stale, needs_prev;	       /* options of new watches */
static size_t all, backlog, event_len; /* simulated sizes */
static char sent[SENT_MAX][48];	       /* "1 put a 5+", "at 5" */
static unsigned sents;

/* ---- the history ------------------------------------------------------- */

static enum wire_status
fake_args(struct mp_span params, struct fsm_watch *want, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count;
	uint64_t prefix, since, progress;

	(void)err;
	memset(want, 0, sizeof(*want));
	ck_assert(mp_read_array(&c, &count) == 0 && count == 4);
	ck_assert_int_eq(mp_read_bytes(&c, &want->keys.key), 0);
	ck_assert_int_eq(mp_read_u64(&c, &prefix), 0);
	ck_assert_int_eq(mp_read_u64(&c, &since), 0);
	ck_assert_int_eq(mp_read_u64(&c, &progress), 0);
	want->keys.prefix = prefix != 0;
	want->since = since;
	want->progress_ms = progress;
	want->stale = stale;
	want->needs_prev = needs_prev;
	return WIRE_OK;
}

static size_t
fake_since(const struct fsm *f, uint64_t rev)
{
	size_t i = 0;

	(void)f;
	while (i < changes && history[i].rev <= rev)
		i++;
	return i;
}

static bool
fake_event(const struct fsm *f, size_t i, struct fsm_event *e)
{
	(void)f;
	if (i >= changes)
		return false;
	e->rev = history[i].rev;
	e->key = mp_span(history[i].key, strlen(history[i].key));
	return true;
}

static void
fake_put_event(const struct fsm *f, size_t i, bool prev, struct mp_buf *b)
{
	(void)f;
	(void)prev;
	mp_put_map(b, 3);
	mp_put_kv_str(b, "type", "put");
	mp_put_kv_u64(b, "rev", history[i].rev);
	mp_put_kv_str(b, "key", history[i].key);
}

static uint64_t
fake_rev(const struct fsm *f)
{
	(void)f;
	return rev_now;
}

static uint64_t
fake_floor(const struct fsm *f)
{
	(void)f;
	return oldest;
}

static uint64_t
fake_watch_floor(const struct fsm *f, bool with_prev)
{
	return fake_floor(f) - (has_floor_changes && !with_prev);
}

static bool
fake_resume(const struct fsm *f, const struct fsm_watch *want, uint64_t *rev)
{
	(void)f;
	*rev = want->since < oldest ? oldest : want->since;
	return want->since >= oldest || mp_span_eq(want->keys.key, "quiet");
}

/* Report a high cost for each change. */
static uint64_t
fake_weight(const struct fsm *f)
{
	(void)f;
	return changes * (WATCH_PASS_WEIGHT + 1);
}

static bool
fake_skip(const struct fsm *f, const struct key_set *keys, uint32_t scans,
    uint64_t *rev)
{
	(void)f;
	(void)keys;
	(void)scans;
	(void)rev;
	return false;
}

static void
fake_hold(struct fsm *f, uint64_t rev)
{
	(void)f;
	held_rev = rev;
}

static const struct fsm_history_ops history_ops = {
    .since = fake_since, .event = fake_event, .floor = fake_floor};
static const struct fsm_watch_ops watch_ops = {.args = fake_args,
    .put_event = fake_put_event,
    .floor = fake_watch_floor,
    .resume = fake_resume,
    .skip = fake_skip,
    .hold = fake_hold,
    .weight = fake_weight};
static const struct fsm_ops ops = {
    .rev = fake_rev, .history = &history_ops, .watch = &watch_ops};

/* ---- the connections --------------------------------------------------- */

static void
fake_send(void *ctx, uint64_t client, const struct host_reply *reply)
{
	struct piece piece[REPLY_PIECES_MAX];
	unsigned count;
	struct mp_buf head;
	struct mp_span type, key = mp_span("", 0);
	uint8_t bytes[512];
	struct frame f;
	struct mp_cur c, k;
	struct mp_map m;
	size_t len = 0;
	uint64_t id, rev;
	uint32_t n;
	bool more;

	(void)ctx;
	if (client == OTHER)
		return;
	ck_assert_uint_eq(client, ME);
	mp_buf_init(&head);
	count = reply_pack(reply, &head, piece);
	for (unsigned i = 0; i < count; i++) {
		memcpy(bytes + len, piece[i].p, piece[i].len);
		len += piece[i].len;
	}
	mp_buf_release(&head);
	ck_assert_int_eq(frame_parse(bytes, len, &f), 0);
	if (f.type != FRAME_NOTIFY) {
		/* A map is the response to watch.progress. */
		c = mp_cur_span(f.result);
		if (mp_read_mapping(&c, &m) < 0)
			return;
		ck_assert_int_eq(mp_get_u64(&m, "rev", &rev), 0);
		ck_assert_int_eq(mp_get_bool(&m, "synced", &more), 0);
		(void)snprintf(sent[sents++], sizeof(sent[0]), "at %llu%s",
		    (unsigned long long)rev, more ? "" : ", not synced");
		return;
	}
	c = mp_cur_span(f.params);
	ck_assert(mp_read_array(&c, &n) == 0 && n == 3);
	ck_assert_int_eq(mp_read_u64(&c, &id), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_read_bool(&c, &more), 0);
	ck_assert_int_eq(mp_get_u64(&m, "rev", &rev), 0);
	ck_assert_int_eq(mp_get_bytes(&m, "type", &type, 16), 0);
	if (mp_get(&m, "key", &k) == 0 && mp_peek(&k) != MP_NIL)
		ck_assert_int_eq(mp_read_bytes(&k, &key), 0);
	backlog += event_len;
	all += event_len;
	ck_assert_uint_lt(sents, SENT_MAX);
	(void)snprintf(sent[sents++], sizeof(sent[0]), "%llu %.*s%s%.*s %llu%s",
	    (unsigned long long)id, (int)type.len, (const char *)type.p,
	    key.len > 0 ? " " : "", (int)key.len, (const char *)key.p,
	    (unsigned long long)rev, more ? "+" : "");
}

static size_t
fake_backlog(void *ctx, uint64_t client)
{
	(void)ctx;
	return client == ME ? backlog : all;
}

static void
setup(void)
{
	memset(&host, 0, sizeof(host));
	host.group.config_count = 1;
	is_gateway = stale = needs_prev = has_floor_changes = false;
	guard = mp_span(NULL, 0);
	changes = 0;
	rev_now = oldest = held_rev = 0;
	all = backlog = event_len = 0;
	sents = 0;
	host.env.client_send = fake_send;
	host.env.client_backlog = fake_backlog;
	host.opt.election_ns = 1000000000;
	mp_buf_init(&host.requests.reply);
	mp_buf_init(&host.wire);
	ck_assert_int_eq(request_pool_init(&host.requests.pool, 16), 0);
	host.ops = &ops;
	host.group_id = 1;
	for (int i = 0; i < REQUEST_STATE_COUNT; i++)
		TAILQ_INIT(&host.requests.queue[i]);
	host.requests.watchers = watchers_new();
	ck_assert_ptr_nonnull(host.requests.watchers);
}

static void
teardown(void)
{
	watchers_free(host.requests.watchers);
	request_pool_release(&host.requests.pool);
	mp_buf_release(&host.requests.reply);
	mp_buf_release(&host.wire);
}

static void
put(const char *key, bool same_rev)
{
	ck_assert_uint_lt(changes, CHANGES_MAX);
	rev_now += !same_rev;
	history[changes].rev = rev_now;
	(void)snprintf(
	    history[changes++].key, sizeof(history[0].key), "%s", key);
}

static void
watch_as(uint64_t client, const char *key, bool prefix, uint64_t since,
    uint64_t progress)
{
	struct request *r = request_new(&host.requests.pool);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_str(&b, key);
	mp_put_u64(&b, prefix);
	mp_put_u64(&b, since);
	mp_put_u64(&b, progress);
	r->kind = REQUEST_SUBSCRIBE;
	r->client = client;
	r->guard = guard;
	r->is_gateway = is_gateway;
	r->params = mp_span(b.data, b.len);
	watchers_request(&host, r);
	mp_buf_release(&b);
}

static void
watch(const char *key, bool prefix, uint64_t since, uint64_t progress)
{
	watch_as(ME, key, prefix, since, progress);
}

static uint64_t
turn(uint64_t ms)
{
	host.now.mono_ns += ms * 1000000;
	host.requests.leader_seen_ns = host.now.mono_ns;
	return watchers_turn(&host);
}

/* Check the messages since the last call, and that there are no others. */
static void
assert_events(const char *const *want)
{
	unsigned n = 0;

	for (; want[n] != NULL; n++)
		ck_assert_str_eq(n < sents ? sent[n] : "nothing", want[n]);
	ck_assert_uint_eq(sents, n);
	sents = 0;
}
#define EXPECT(...) assert_events((const char *const[]){__VA_ARGS__, NULL})
#define EXPECT_NOTHING() assert_events((const char *const[]){NULL})

/* Request the progress of one watch, or of all watches if id is 0. */
static void
request_progress(uint64_t id)
{
	struct request *r = request_new(&host.requests.pool);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, id != 0);
	if (id != 0) {
		mp_put_array(&b, 1);
		mp_put_u64(&b, id);
	}
	r->kind = REQUEST_PROGRESS;
	r->client = ME;
	r->params = mp_span(b.data, b.len);
	watchers_request(&host, r);
	mp_buf_release(&b);
}

START_TEST(test_progress_never_precedes_events)
{
	request_progress(0);
	EXPECT("at 0");
	watch("a", false, 0, 0);
	watch("b", false, 0, 0);
	request_progress(0);
	EXPECT("at 0, not synced");
	turn(1);
	EXPECT("1 sync 0", "2 sync 0");
	put("a", false);
	/* The change is applied, but the watchers did not get it yet. */
	request_progress(0);
	EXPECT("at 0");
	turn(1);
	request_progress(0);
	EXPECT("1 put a 1", "at 1");
	/* The client does not read, so watch 2 lags, and with it the progress
	 * of all. */
	backlog = WATCH_UNREAD_MAX + 1;
	put("b", false);
	turn(1);
	request_progress(0);
	request_progress(1);
	request_progress(2);
	EXPECT("at 1, not synced", "at 2", "at 1, not synced");
	backlog = 0;
	turn(1);
	request_progress(2);
	EXPECT("2 put b 2", "at 2");
}
END_TEST

START_TEST(test_watchers_receive_only_matching_changes)
{
	watch("a", false, 0, 0);
	watch("a", true, 0, 0);
	watch("", true, 0, 0);
	turn(1);
	EXPECT("1 sync 0", "2 sync 0", "3 sync 0");
	put("a", false);
	put("ab", false);
	put("b", false);
	turn(1);
	EXPECT("1 put a 1", "3 put a 1", "2 put a 1", "3 put ab 2",
	    "2 put ab 2", "3 put b 3");
	turn(1);
	EXPECT_NOTHING();
}
END_TEST

START_TEST(test_events_of_one_revision_are_marked_except_the_last)
{
	watch("a", true, 0, 0);
	turn(1);
	sents = 0;
	put("a1", false);
	put("b", true);
	put("a2", true);
	put("a3", true);
	put("a1", false);
	turn(1);
	EXPECT("1 put a1 1+", "1 put a2 1+", "1 put a3 1", "1 put a1 2");
	/* A watch that reads the history gets the same messages. */
	watch("a", true, 0, 0);
	turn(1);
	EXPECT("2 put a1 1+", "2 put a2 1+", "2 put a3 1", "2 put a1 2",
	    "2 sync 2");
}
END_TEST

/* The client reads during the transfer, and gets each event once. */
START_TEST(test_large_revision_is_sent_in_several_turns)
{
	watch("a", true, 0, 0);
	turn(1);
	sents = 0;
	event_len = 600u << 10;
	put("a1", false);
	for (const char *p = "23456"; *p != '\0'; p++)
		put((char[]){'a', *p, '\0'}, true);
	put("a7", false);
	turn(1);
	EXPECT("1 put a1 1+", "1 put a2 1+");
	turn(1);
	EXPECT_NOTHING();
	backlog = 0;
	turn(1);
	EXPECT("1 put a3 1+");
	backlog = 0;
	event_len = 200u << 10;
	turn(1);
	EXPECT("1 put a4 1+", "1 put a5 1+", "1 put a6 1");
	backlog = 0;
	turn(1);
	EXPECT("1 put a7 2");
	backlog = event_len = 0;
	put("a8", false);
	turn(1);
	EXPECT("1 put a8 3");
}
END_TEST

/* The other connection belongs to the gateway only if _i == 1. */
START_TEST(test_connections_of_a_gateway_share_one_limit)
{
	is_gateway = _i == 1;
	watch_as(OTHER, "b", false, 0, 0);
	is_gateway = true;
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	all = WATCH_UNREAD_TOTAL_MAX + 1;
	put("a", false);
	turn(1);
	ck_assert_uint_eq(sents, _i == 0);
	all = 0;
	turn(1);
	EXPECT("2 put a 1");
}
END_TEST

/*
 * Many clients may watch the same key, so that its value fills the output
 * budget.
 */
START_TEST(test_total_unread_output_is_limited)
{
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	all = WATCH_UNREAD_TOTAL_MAX + 1;
	put("a", false);
	turn(1);
	EXPECT("1 put a 1");
	all = WATCH_UNREAD_STOP + 1;
	put("a", false);
	turn(1);
	EXPECT_NOTHING();
	all = 0;
	turn(1);
	EXPECT("1 put a 2");
	/* This event itself fills the budget. */
	watch("a", false, 2, 0);
	watch("a", false, 2, 0);
	turn(1);
	sents = 0;
	event_len = WATCH_UNREAD_STOP / 2 + 1;
	put("a", false);
	turn(1);
	EXPECT("1 put a 3", "2 put a 3");
	all = backlog = event_len = 0;
	turn(1);
	EXPECT("3 put a 3");
	put("a", false);
	turn(1);
	EXPECT("1 put a 4", "2 put a 4", "3 put a 4");
}
END_TEST

START_TEST(test_slow_watcher_resumes_at_its_position)
{
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	put("a", false);
	turn(1);
	backlog = WATCH_UNREAD_MAX + 1;
	put("a", false);
	put("a", false);
	turn(1);
	EXPECT("1 put a 1");
	put("a", false);
	turn(1);
	EXPECT_NOTHING();
	backlog = 0;
	turn(1);
	EXPECT("1 put a 2", "1 put a 3", "1 put a 4");
	put("a", false);
	turn(1);
	EXPECT("1 put a 5");
}
END_TEST

START_TEST(test_watcher_that_never_reads_is_ended)
{
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	put("a", false);
	turn(1);
	backlog = WATCH_UNREAD_MAX + 1;
	put("a", false);
	turn(1);
	sents = 0;
	turn(WATCH_SLOW_NS / 1000000 - 10);
	EXPECT_NOTHING();
	turn(20);
	EXPECT("1 end 1");
	put("a", false);
	backlog = 0;
	ck_assert_uint_eq(turn(1), UINT64_MAX);
	EXPECT_NOTHING();
}
END_TEST

START_TEST(test_watch_from_a_deleted_revision_is_refused)
{
	put("a", false);
	put("a", false);
	put("a", false);
	oldest = 2;
	watch("a", false, 1, 0);
	watch("a", false, 2, 0);
	turn(1);
	EXPECT("1 compacted 2", "2 put a 3", "2 sync 3");
}
END_TEST

START_TEST(test_loaded_state_ends_running_watches)
{
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	/*
	 * The state after a loaded snapshot: no history, and a later revision.
	 */
	rev_now = oldest = 9;
	turn(1);
	EXPECT("1 compacted 9");
}
END_TEST

/* The leader sends a snapshot that is one revision ahead of the watches. */
START_TEST(test_running_watch_gets_the_revision_of_a_snapshot)
{
	watch("a", false, 0, 0);
	needs_prev = true;
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	put("a", false);
	oldest = 1;
	has_floor_changes = true;
	turn(1);
	EXPECT("1 put a 1", "2 compacted 1");
	put("a", false);
	turn(1);
	EXPECT("1 put a 2");
}
END_TEST

START_TEST(test_lagging_server_repeats_no_event)
{
	put("a", false);
	watch("a", false, 3, 0);
	turn(1);
	EXPECT_NOTHING();
	put("a", false);
	put("a", false);
	turn(1);
	EXPECT("1 sync 3");
	put("a", false);
	turn(1);
	EXPECT("1 put a 4");
}
END_TEST

START_TEST(test_progress_messages_are_sent_regularly)
{
	watch("a", false, 0, 100);
	turn(1);
	sents = 0;
	ck_assert_uint_eq(turn(1), 100000000);
	put("b", false);
	turn(97);
	EXPECT_NOTHING();
	turn(1);
	EXPECT("1 progress 1");
	turn(100);
	EXPECT("1 progress 1");
}
END_TEST

START_TEST(test_watches_end_without_a_leader)
{
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	host.now.mono_ns += 3 * host.opt.election_ns;
	watchers_turn(&host);
	EXPECT("1 end 0");
	/* A new watch is refused. */
	watch("a", false, 0, 0);
	watchers_turn(&host);
	EXPECT_NOTHING();
}
END_TEST

START_TEST(test_stale_watch_works_without_a_leader)
{
	put("a", false);
	watch("a", false, 1, 0);
	stale = true;
	watch("a", false, 1, 0);
	turn(1);
	sents = 0;
	host.now.mono_ns += 3 * host.opt.election_ns;
	watchers_turn(&host);
	EXPECT("1 end 1");
	watch("a", false, 0, 0);
	watchers_turn(&host);
	EXPECT("3 put a 1", "3 sync 1");
	host.stopping = true;
	watchers_turn(&host);
	EXPECT("2 end 1", "3 end 1");
}
END_TEST

/* The state machine knows that the key "quiet" has never changed. */
START_TEST(test_quiet_watch_survives_a_loaded_state)
{
	watch("quiet", false, 0, 0);
	turn(1);
	sents = 0;
	rev_now = oldest = 9;
	turn(1);
	EXPECT_NOTHING();
	put("quiet", false);
	turn(1);
	EXPECT("1 put quiet 10");
}
END_TEST

/* ---- the budget -------------------------------------------------------- */

#define CROWD 20

static unsigned
count_sent(const char *text)
{
	unsigned count = 0;

	for (unsigned i = 0; i < sents; i++)
		count += strstr(sent[i], text) != NULL;
	return count;
}

/* Start the watches 1 to CROWD of the prefix "a", and one of the key "b". */
static void
start_crowd(uint64_t budget)
{
	for (int i = 0; i < CROWD; i++)
		watch("a", true, 0, 0);
	watch("b", false, 0, 0);
	turn(1);
	sents = 0;
	backlog = 1; /* no event costs a write */
	host.opt.watch_work_max = budget;
	put("a0", false);
	for (char c = '1'; c <= '9'; c++)
		put((char[]){'a', c, '\0'}, true);
	put("b", false);
}

START_TEST(test_crowd_is_served_in_turns_and_delays_nobody)
{
	unsigned turns = 0, before;

	start_crowd(16000);
	ck_assert_uint_eq(turn(1), host.now.mono_ns);
	ck_assert_uint_eq(count_sent("put b"), 1);
	ck_assert_uint_lt(sents, 150);
	ck_assert_uint_gt(held_rev, 0);
	do {
		before = sents;
		ck_assert_uint_lt(turns++, 50);
		turn(1);
		ck_assert_uint_lt(sents - before, 60);
	} while (sents > before);
	ck_assert_uint_eq(sents, 10 * CROWD + 1);
	ck_assert_uint_eq(count_sent("put a8 1+"), CROWD);
	ck_assert_uint_eq(count_sent("put a9 1"), CROWD);
	ck_assert_uint_eq(count_sent("put a9 1+"), 0);
}
END_TEST

/* At 55 microseconds each, 400 writes stay below the delay of a slow link. */
START_TEST(test_turn_writes_to_a_limited_number_of_connections)
{
	const unsigned count = 1000;

	for (unsigned i = 0; i < count; i++)
		watch("a", false, 0, 0);
	for (unsigned i = 0; turn(1) == host.now.mono_ns; i++)
		ck_assert_uint_lt(i, count);
	sents = 0;
	put("a", false);
	for (unsigned before = 0; sents < count; before = sents) {
		turn(1);
		ck_assert_uint_gt(sents, before);
		ck_assert_uint_le(sents - before, 400);
	}
	ck_assert_uint_eq(count_sent("put a 1"), count);
}
END_TEST

START_TEST(test_pass_continues_in_the_next_turn)
{
	start_crowd(200);
	for (int i = 0; turn(1) == host.now.mono_ns; i++) {
		ck_assert_int_lt(i, 500);
		ck_assert_uint_gt(held_rev, 0);
	}
	ck_assert_uint_eq(sents, 10 * CROWD + 1);
	turn(WATCH_HOLD_NS / 1000000);
	ck_assert_uint_eq(held_rev, 0);
}
END_TEST

/* A gateway starts its watches again one by one. */
START_TEST(test_hold_lasts_while_new_watchers_read_the_revision)
{
	const uint64_t quarter_ms = WATCH_HOLD_NS / 4 / 1000000;

	start_crowd(200);
	for (int i = 0; turn(1) == host.now.mono_ns; i++)
		ck_assert_int_lt(i, 500);
	turn(2 * quarter_ms);
	watch("z", false, 0, 0);
	for (int i = 0; turn(1) == host.now.mono_ns; i++)
		ck_assert_int_lt(i, 500);
	turn(3 * quarter_ms);
	ck_assert_uint_gt(held_rev, 0);
	turn(quarter_ms);
	ck_assert_uint_eq(held_rev, 0);
}
END_TEST

START_TEST(test_hold_ends_after_many_newer_changes)
{
	watch("a", true, 0, 0);
	turn(1);
	event_len = 2 * WATCH_UNREAD_MAX;
	put("a1", false);
	put("a2", true);
	put("a3", true);
	turn(1);
	put("b", false);
	turn(1);
	ck_assert_uint_eq(held_rev, 1);
	for (int i = 0; i < 3; i++)
		put("b", false);
	for (int i = 0; i < 2; i++) {
		turn(1);
		ck_assert_uint_eq(held_rev, 0);
	}
}
END_TEST

START_TEST(test_history_is_not_held_for_a_slow_client)
{
	watch("a", false, 0, 0);
	turn(1);
	backlog = WATCH_UNREAD_MAX + 1;
	put("a", false);
	turn(1);
	ck_assert_uint_eq(held_rev, 0);
}
END_TEST

START_TEST(test_watchers_of_one_connection_catch_up_in_turns)
{
	for (int i = 0; i < 3; i++)
		put("a", false);
	watch("a", false, 0, 0);
	watch("a", false, 0, 0);
	event_len = WATCH_UNREAD_MAX;
	turn(1);
	backlog = 0;
	turn(1);
	EXPECT("1 put a 1", "2 put a 1");
}
END_TEST

/* ---- places ------------------------------------------------------------ */

START_TEST(test_muted_watch_only_keeps_its_place)
{
	struct request *r = request_new(&host.requests.pool);

	watch("a", false, 0, 100);
	turn(1);
	sents = 0;
	r->kind = REQUEST_UNSUBSCRIBE;
	r->client = ME;
	r->params = mp_span("\x92\x01\xc3", 3); /* [1, true] */
	watchers_request(&host, r);
	put("a", false);
	turn(200);
	rev_now = oldest = 9;
	turn(1);
	EXPECT_NOTHING();
	ck_assert_uint_eq(watchers_count(&host), 1);
}
END_TEST

/* Deny the watches of the key that `ctx` names, which has one letter. */
static bool
allows_other_keys(
    uint64_t client, struct mp_span method, struct mp_span params, void *ctx)
{
	(void)client;
	(void)method;
	return params.p[3] != *(const uint8_t *)ctx;
}

/* A gateway may serve the denied client from any watch with a guard. */
START_TEST(test_denial_of_a_guarded_watch_ends_the_other_ones)
{
	char native[] = "n", guarded[] = "g";

	watch("n", false, 0, 0);
	watch("a", false, 0, 0);
	guard = mp_span("\x81\xa4"
			"auth\x00",
	    7);
	watch("g", false, 0, 0);
	watch("a", false, 0, 0);
	turn(1);
	sents = 0;
	watchers_review(&host, allows_other_keys, native);
	EXPECT("1 end 0");
	watchers_review(&host, allows_other_keys, guarded);
	EXPECT("3 end 0", "4 end 0");
}
END_TEST

START_TEST(test_watches_of_a_disconnected_client_are_deleted)
{
	watch("a", false, 0, 0);
	watch("b", true, 0, 0);
	turn(1);
	sents = 0;
	watchers_client_gone(&host, ME + 1);
	put("b1", false);
	turn(1);
	EXPECT("2 put b1 1");
	watchers_client_gone(&host, ME);
	put("b1", false);
	ck_assert_uint_eq(turn(1), UINT64_MAX);
	EXPECT_NOTHING();
}
END_TEST

#define EACH 64 /* watches per connection */

/* Assign the first connections to user 1 and all others to user 2. */
static uint64_t
fake_user(void *ctx, uint64_t client)
{
	(void)ctx;
	return client <= WATCHERS_MAX / EACH ? 1 : 2;
}

static void
drop_answer(void *ctx, uint64_t client, const struct host_reply *reply)
{
	(void)ctx;
	(void)client;
	(void)reply;
}

START_TEST(test_one_user_cannot_take_all_watches)
{
	uint32_t before;
	char key[16];

	host.env.client_user = fake_user;
	host.env.client_send = drop_answer;
	for (unsigned i = 0; i < WATCHERS_MAX; i++) {
		(void)snprintf(key, sizeof(key), "%u", i);
		watch_as(1 + i / EACH, key, false, 0, 0);
	}
	before = watchers_count(&host);
	ck_assert_uint_ge(before, WATCHERS_MAX / 32 * 31);
	ck_assert_uint_lt(before, WATCHERS_MAX / 40 * 39);
	watch_as(WATCHERS_MAX, "a", false, 0, 0);
	ck_assert_uint_eq(watchers_count(&host), before + 1);
	/* Watches that were released can be used again. */
	watchers_client_gone(&host, 1);
	watch_as(1, "a", false, 0, 0);
	ck_assert_uint_eq(watchers_count(&host), before + 2 - EACH);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("watchers");
	TCase *t = tcase_create("watchers");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_progress_never_precedes_events);
	tcase_add_test(t, test_watchers_receive_only_matching_changes);
	tcase_add_test(
	    t, test_events_of_one_revision_are_marked_except_the_last);
	tcase_add_test(t, test_large_revision_is_sent_in_several_turns);
	tcase_add_test(t, test_total_unread_output_is_limited);
	tcase_add_test(t, test_slow_watcher_resumes_at_its_position);
	tcase_add_test(t, test_watcher_that_never_reads_is_ended);
	tcase_add_test(t, test_watch_from_a_deleted_revision_is_refused);
	tcase_add_test(t, test_loaded_state_ends_running_watches);
	tcase_add_test(t, test_running_watch_gets_the_revision_of_a_snapshot);
	tcase_add_test(t, test_lagging_server_repeats_no_event);
	tcase_add_test(t, test_progress_messages_are_sent_regularly);
	tcase_add_test(t, test_watches_end_without_a_leader);
	tcase_add_test(t, test_stale_watch_works_without_a_leader);
	tcase_add_test(t, test_quiet_watch_survives_a_loaded_state);
	tcase_add_test(t, test_crowd_is_served_in_turns_and_delays_nobody);
	tcase_add_test(t, test_turn_writes_to_a_limited_number_of_connections);
	tcase_add_test(t, test_pass_continues_in_the_next_turn);
	tcase_add_test(t, test_hold_ends_after_many_newer_changes);
	tcase_add_test(t, test_hold_lasts_while_new_watchers_read_the_revision);
	tcase_add_loop_test(
	    t, test_connections_of_a_gateway_share_one_limit, 0, 2);
	tcase_add_test(t, test_history_is_not_held_for_a_slow_client);
	tcase_add_test(t, test_watchers_of_one_connection_catch_up_in_turns);
	tcase_add_test(t, test_muted_watch_only_keeps_its_place);
	tcase_add_test(t, test_denial_of_a_guarded_watch_ends_the_other_ones);
	tcase_add_test(t, test_watches_of_a_disconnected_client_are_deleted);
	tcase_add_test(t, test_one_user_cannot_take_all_watches);
	suite_add_tcase(s, t);
	return run_suite(s);
}
