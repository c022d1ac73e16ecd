/*
 * test_host_requests.c - the requests of clients: limits, turns, clocks and
 * long polls.
 */
#include "tests/unit/host/hosthelp.h"

#define LARGE (400u * 1024) /* two fit into 1 MiB uncommitted, three do not */

/*
 * If a batch exceeds the limit for uncommitted bytes, the server accepts the
 * part that fits and refuses the rest at once.
 */
START_TEST(test_batch_over_the_uncommitted_limit_is_accepted_in_part)
{
	uint64_t before = server.replies;
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied;

	send_put(1);
	turn_without_disk();
	ck_assert_uint_eq(server.replies, before);
	send_put(LARGE);
	send_put(LARGE);
	send_put(LARGE);
	turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_gt(st.uncommitted_bytes, 2 * LARGE);
	ck_assert_uint_eq(server.replies, before + 1);
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 4);
}
END_TEST

/*
 * Long work is split over several turns, so that the server can process
 * messages of the leader in between.
 */
START_TEST(test_time_to_apply_entries_per_turn_is_limited)
{
	enum { PUTS = 40 };
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t before, applied;

	for (int i = 0; i < PUTS; i++)
		send_put(1);
	(void)turn_without_disk();
	run_one_job(JOB_WRITE);
	inspect(&server, &st, &digest, &before);
	server.look_ns = 10000000;
	ck_assert_uint_le(turn_without_disk(), server.now_ns);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_gt(applied, before);
	ck_assert_uint_lt(applied, before + 5);
	for (int i = 0; i < PUTS; i++)
		(void)turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(applied, before + PUTS);
	server.look_ns = 0;
}
END_TEST

/* A batch of a hundred writes needs one turn, and a larger one several. */
START_TEST(test_large_batch_is_answered_in_parts)
{
	const unsigned puts = _i == 0 ? 100 : 1000;
	const uint64_t all = server.replies + puts;
	unsigned turns = 1;

	for (unsigned i = 0; i < puts; i++)
		send_put(1);
	(void)turn_without_disk();
	run_one_job(JOB_WRITE);
	for (; turn_without_disk() <= server.now_ns && server.replies < all;
	     turns++)
		ck_assert_uint_lt(turns, 10);
	ck_assert_uint_eq(server.replies, all);
	ck_assert_int_eq(turns > 1, puts > 100);
}
END_TEST

/* Together these values exceed the limit of the history. */
#define LARGE_KEYS 24

static void
put_large(void)
{
	char key[16];

	for (int i = 0; i < LARGE_KEYS; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		send_put_to(key, 2 * LARGE);
		turn(&server);
	}
}

static void
send_delete_large(void)
{
	struct mp_buf b;
	char key[16];

	mp_buf_init(&b);
	frame_put_request(&b, 9, "delete");
	mp_put_array(&b, 1);
	mp_put_array(&b, LARGE_KEYS);
	for (int i = 0; i < LARGE_KEYS; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		mp_put_str(&b, key);
	}
	send_request(&b);
}

/*
 * One entry deletes more data than the history keeps, and the next entry is
 * applied in the same turn.  A watcher of another key must still get its event.
 */
START_TEST(test_large_delete_loses_no_event_of_a_watcher)
{
	struct mp_buf b;

	put_large();
	mp_buf_init(&b);
	frame_put_request(&b, 8, "watch");
	mp_put_array(&b, 1);
	mp_put_str(&b, "lamp");
	send_request(&b);
	turn(&server);
	send_delete_large();
	send_put_to("lamp", 1);
	send_put_to("other", 1);
	turn(&server);
	/* Check the last message that the server sent. */
	ck_assert_ptr_nonnull(
	    memmem(server.reply.data, server.reply.len, "watch.event", 11));
	ck_assert_ptr_nonnull(
	    memmem(server.reply.data, server.reply.len, "lamp", 4));
}
END_TEST

/* Call a method with a number, and return the response. */
static struct frame
call_with_number(const char *method, uint64_t number)
{
	uint64_t before = server.replies;
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, 1);
	mp_put_u64(&b, number);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
	for (int i = 0; i < 100 && server.replies == before; i++)
		turn(&server);
	ck_assert_uint_gt(server.replies, before);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	return f;
}

/* After a change of the clock or a suspended machine, no lease has expired. */
START_TEST(test_clock_jump_expires_no_lease)
{
	struct frame f = call_with_number("lease.grant", 10000);

	ck_assert_uint_eq(f.error.len, 1); /* nil */
	server.now_ns += UINT64_C(3600) * 1000000000;
	turn(&server);
	ck_assert(becomes_leader(&server));
	f = call_with_number("lease.show", 1);
	ck_assert_uint_eq(f.error.len, 1);
}
END_TEST

/*
 * The cluster had no server for an hour.  The record of the clock precedes the
 * next write and is the only one.  The lease does not expire.
 */
START_TEST(test_clock_record_precedes_the_next_write)
{
	struct host *h = server.host;
	uint64_t last, wall_ms;

	(void)call_with_number("lease.grant", 1000000);
	server.now_ns += UINT64_C(3600) * 1000000000;
	last = h->log.last;
	send_put(1);
	(void)turn_without_disk();
	ck_assert_uint_eq(h->log.last, last + 2);
	for (int i = 0; i < 5; i++)
		turn(&server);
	ck_assert_uint_eq(h->log.last, last + 2);
	wall_ms = time_of(&server).wall_ms;
	ck_assert_uint_le(h->state.applied_stamp + h->clock.offset, wall_ms);
	ck_assert_uint_ge(
	    h->state.applied_stamp + h->clock.offset, wall_ms - 1000);
	ck_assert_uint_le(h->state.applied_stamp, wall_ms - 3599000);
	ck_assert_uint_eq(call_with_number("lease.show", 1).error.len, 1);
}
END_TEST

START_TEST(test_long_log_repeats_the_clock_record)
{
	struct host *h = server.host;
	const uint64_t offset = h->clock.offset;
	const uint64_t noted = h->replicate.clock_note_index;

	for (int n = 0; n < 400 && h->replicate.clock_note_index == noted;
	     n++) {
		for (int i = 0; i < 100; i++)
			send_put(1);
		for (int i = 0; i < 3; i++)
			turn(&server);
	}
	ck_assert_uint_gt(h->replicate.clock_note_index, noted + 32768);
	ck_assert_uint_le(h->replicate.clock_note_index, noted + 33000);
	ck_assert_uint_ge(h->applied, h->replicate.clock_note_index);
	ck_assert_uint_eq(h->clock.offset, offset);
}
END_TEST

/* The record of the clock takes effect only when it is applied. */
START_TEST(test_slow_commit_gets_only_one_clock_record)
{
	struct host *h = server.host;
	uint64_t last;

	server.now_ns += UINT64_C(3600) * 1000000000;
	last = h->log.last;
	send_put(1);
	for (int i = 0; i < 50; i++) {
		server.now_ns += 100 * MS_NS;
		(void)turn_without_disk();
	}
	ck_assert_uint_eq(h->log.last, last + 2);
}
END_TEST

static bool
ignore_name(void *ctx, struct mp_span name)
{
	(void)ctx, (void)name;
	return false;
}

/*
 * Other servers may have granted a lease that a follower does not know yet.  A
 * leader knows all leases, even if a client chose the ID.
 */
START_TEST(test_leader_knows_that_a_lease_does_not_exist)
{
	(void)call_with_number("lease.grant", 10000);
	ck_assert_int_eq(
	    host_lease_holds(server.host, 1, ignore_name, NULL), 0);
	ck_assert_int_eq(
	    host_lease_holds(server.host, 4711, ignore_name, NULL), -ENOENT);
}
END_TEST

/*
 * Waiting long polls do not prevent the server from reading other requests, and
 * one user cannot take all places for polls.
 */
START_TEST(test_long_polls_do_not_block_other_clients)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", 0);
	mp_put_kv_u64(&b, "wait", 60000);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	for (int i = 0; i < HOST_POLLS_MAX / 32 * 31 + 10; i++)
		host_client_request(server.host, 2, &f, false);
	ck_assert_uint_eq(
	    host_count_polls(server.host), HOST_POLLS_MAX / 32 * 31);
	host_client_request(server.host, 3, &f, false);
	mp_buf_release(&b);
	ck_assert_uint_gt(
	    host_count_polls(server.host), HOST_POLLS_MAX / 32 * 31);
	ck_assert_uint_eq(host_pause(server.host), 0);
	host_client_gone(server.host, 2);
	ck_assert_uint_eq(host_count_polls(server.host), 1);
	host_client_gone(server.host, 3);
	ck_assert_uint_eq(host_count_polls(server.host), 0);
}
END_TEST

START_TEST(test_long_polls_end_if_the_client_cannot_read)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", 0);
	mp_put_kv_u64(&b, "wait", 60000);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 2, &f, HOST_FOREIGN);
	host_client_request(server.host, 3, &f, 0);
	mp_buf_release(&b);
	host_client_ended(server.host, 2, true);
	ck_assert_uint_eq(host_count_polls(server.host), 2);
	host_client_ended(server.host, 3, true);
	ck_assert_uint_eq(host_count_polls(server.host), 1);
	host_client_ended(server.host, 2, false);
	ck_assert_uint_eq(host_count_polls(server.host), 0);
}
END_TEST

/*
 * Make more changes than queries scan in a few turns, with few revisions.  The
 * prefix "quiet" gets so many keys that its polls must scan the history.
 */
static void
change_many(void)
{
	struct mp_buf b;

	for (int i = 0; i < 150; i++) {
		mp_buf_init(&b);
		frame_put_request(&b, 7, "append");
		mp_put_array(&b, 2);
		mp_put_str(&b, i == 0 ? "quiet" : "topic");
		mp_put_array(&b, KV_APPEND_VALUES_MAX);
		for (int k = 0; k < KV_APPEND_VALUES_MAX; k++)
			mp_put_str(&b, "");
		send_request(&b);
		turn(&server);
	}
}

/* Request the next change of a key, or of "quiet", after a revision. */
static void
wait_for_change(const char *key, uint64_t since)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 8, "watch.next");
	mp_put_array(&b, 2);
	mp_put_str(&b, key);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", strcmp(key, "quiet") == 0);
	mp_put_kv_u64(&b, "since", since);
	mp_put_kv_u64(&b, "wait", 60000);
	send_request(&b);
}

/* Return true if the last reply contains this text. */
static bool
reply_has(const char *text)
{
	return memmem(server.reply.data, server.reply.len, text,
		   strlen(text)) != NULL;
}

/*
 * An answer that exceeds the output limit would close the connection, and the
 * client would repeat the request.  The answer cannot be split, because it must
 * have all changes of a revision.
 */
START_TEST(test_answer_over_the_output_limit_is_an_error)
{
	uint64_t before;

	send_put_to("lamp", LARGE);
	turn(&server);
	server.host->opt.client_output_max = LARGE;
	before = server.replies;
	wait_for_change("lamp", 0);
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 1);
	ck_assert(reply_has("TOO_LARGE"));
	server.host->opt.client_output_max = 2 * LARGE;
	wait_for_change("lamp", 0);
	turn(&server);
	ck_assert(reply_has("events") && server.reply.len > LARGE);
}
END_TEST

/*
 * {"put": {"key": "12345678", "value": ...}}
 */
static void
put_operation(struct mp_buf *b, size_t key_len, size_t value_len)
{
	static const uint8_t bytes[16];

	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", bytes, key_len);
	mp_put_kv_bin(b, "value", bytes, value_len);
}

enum way { PUT, INCR, APPEND, TXN, TXN_ELSE, TXN_WITHIN, WAYS };

static void
write_by(enum way way, size_t key_len, size_t value_len)
{
	static const char *const methods[] = {
	    "put", "incr", "append", "txn", "txn", "txn"};
	static const uint8_t bytes[16];
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, methods[way]);
	mp_put_array(&b, way < TXN ? 2 : 1);
	if (way < TXN)
		mp_put_bin(&b, bytes, way == APPEND ? key_len - 22 : key_len);
	if (way == INCR)
		mp_put_u64(&b, 1);
	if (way == APPEND)
		mp_put_array(&b, 1);
	if (way == PUT || way == APPEND)
		mp_put_bin(&b, bytes, value_len);
	for (int nested = way == TXN_WITHIN; way >= TXN && nested >= 0;
	     nested--) {
		mp_put_map(&b, 1);
		mp_put_str(&b, way == TXN_ELSE ? "else" : "then");
		mp_put_array(&b, 1);
		if (nested == 0)
			put_operation(&b, key_len, value_len);
		else {
			mp_put_map(&b, 1);
			mp_put_str(&b, "txn");
		}
	}
	send_request(&b);
	turn(&server);
}

/* The limits apply even if the store itself would accept more. */
START_TEST(test_key_and_value_limits_apply_to_every_write)
{
	enum way way = (enum way)_i;

	server.host->opt.key_len_max = way == APPEND ? 30 : 8;
	server.host->opt.value_len_max = 8;
	write_by(way, server.host->opt.key_len_max, 8);
	ck_assert(!reply_has("TOO_LARGE"));
	write_by(way, server.host->opt.key_len_max + 1, 8);
	ck_assert(reply_has("TOO_LARGE: key too long"));
	if (way == INCR)
		return;
	write_by(way, server.host->opt.key_len_max, 9);
	ck_assert(
	    reply_has("TOO_LARGE: value too long: 9 bytes, the limit is 8"));
}
END_TEST

static void
put_by_txn(const char *key)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "txn");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "put");
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "key", key);
	mp_put_kv_str(&b, "value", "longer than 8");
	send_request(&b);
	turn(&server);
}

/* The names of groups and topics have their own limit. */
START_TEST(test_internal_keys_may_exceed_the_limits)
{
	server.host->opt.key_len_max = 8;
	send_put_to("raftkit/groups/2", 1);
	turn(&server);
	ck_assert(reply_has("DENIED"));
	send_put_to("raftkits/groups/2", 1);
	turn(&server);
	ck_assert(reply_has("TOO_LARGE"));
	/* The cluster writes its own keys in this way. */
	server.host->opt.value_len_max = 8;
	put_by_txn("raftkit/groups/3");
	ck_assert(!reply_has("TOO_LARGE"));
	put_by_txn("raftkits/groups/3");
	ck_assert(reply_has("TOO_LARGE"));
}
END_TEST

/*
 * Processes of a server, and other servers on their behalf, write records that
 * clients must not write.
 */
START_TEST(test_clients_cannot_write_internal_records)
{
	struct mp_buf b;
	struct frame f;

	for (int i = 0; i < 2; i++) {
		mp_buf_init(&b);
		frame_put_request(&b, 7, "put");
		mp_put_array(&b, 2);
		mp_put_str(&b, "raftkit/topics/t");
		mp_put_str(&b, "0 0 1=2");
		ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
		host_client_request(
		    server.host, 1, &f, i == 0 ? 0 : HOST_SERVER);
		mp_buf_release(&b);
		turn(&server);
		ck_assert_int_eq(reply_has("DENIED"), i == 0);
	}
}
END_TEST

/* A check of a limit must see the same field as the state machine. */
START_TEST(test_write_with_a_repeated_field_is_refused)
{
	static const char *const params[] = {
	    "[{'then':[],'then':[{'put':{'key':'a','value':''}}]}]",
	    "[{'else':[{'txn':{'then':[],`then`:[]}}]}]",
	    "[{'then':[{'put':{'key':'a','value':'','key':'b'}}]}]",
	    "[{'if':[{'lock':'a','lock':'b','token':1}]}]",
	};
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "txn");
	kvtext_pack(&b, params[_i]);
	send_request(&b);
	turn(&server);
	ck_assert(reply_has("is given twice"));
}
END_TEST

/*
 * A poll gets an answer even if other requests scan the history for a long
 * time.
 */
START_TEST(test_poll_is_answered_while_other_requests_scan)
{
	struct mp_buf b;
	uint64_t before;

	change_many();
	wait_for_change("lamp", 150);
	turn(&server);
	mp_buf_init(&b);
	frame_put_request(&b, 9, "list");
	mp_put_array(&b, 2);
	mp_put_str(&b, "");
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "rev", 1);
	send_request(&b);
	send_put_to("lamp", 1);
	before = server.replies;
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 2);
	ck_assert(reply_has("events") && reply_has("lamp"));
}
END_TEST

/*
 * One poll scans the whole history, while the change that the other poll waits
 * for is about to be deleted from it.
 */
START_TEST(test_poll_keeps_its_change_while_another_poll_scans)
{
	uint64_t before;

	change_many();
	put_large();
	wait_for_change("lamp", 150 + LARGE_KEYS);
	turn(&server);
	wait_for_change("quiet", 1);
	send_put_to("lamp", 1);
	send_delete_large();
	send_put_to("other", 1);
	before = server.replies;
	turn(&server);
	ck_assert_uint_eq(server.replies, before + 4);
	ck_assert(!reply_has("COMPACTED"));
}
END_TEST

/* The changes arrive one per turn, while other requests scan the history. */
START_TEST(test_delayed_poll_returns_all_changes)
{
	change_many();
	wait_for_change("lamp", 150);
	turn(&server);
	wait_for_change("quiet", 1);
	send_put_to("lamp", 2000);
	(void)turn_without_disk();
	send_put_to("lamp", 1);
	for (int i = 0; i < 2; i++) {
		ck_assert(!reply_has("events"));
		run_one_job(JOB_WRITE);
		(void)turn_without_disk();
	}
	ck_assert(reply_has("events") && reply_has("lamp"));
	ck_assert_uint_gt(server.reply.len, 2000);
}
END_TEST

/* Get k with a maximum age of 50 ms. */
static void
send_bounded_get(void)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, "get");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "read", "stale");
	mp_put_kv_u64(&b, "max_stale", 50);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
}

/* The age of a value includes the time between two turns. */
START_TEST(test_age_of_a_read_includes_the_waiting_time)
{
	struct host *h = server.host;
	uint64_t before;

	send_bounded_get();
	turn(&server);
	turn(&server);
	h->dispatch.fresh_ns = server.host->now.mono_ns;
	before = h->dispatch.fresh_ns;
	send_bounded_get();
	(void)turn_without_disk();
	ck_assert_uint_eq(h->dispatch.fresh_ns, before); /* recent enough */
	send_bounded_get();
	server.now_ns += UINT64_C(400000000);
	(void)turn_without_disk();
	turn(&server);
	/* The server asked the leader. */
	ck_assert_uint_gt(h->dispatch.fresh_ns, before);
}
END_TEST

/*
 * A change failed if an entry of another leader replaced its entry, even if a
 * later configuration is committed.
 */
START_TEST(test_replaced_change_is_reported_as_unknown)
{
	struct raft_msg m = {.type = RAFT_HEARTBEAT, .term = 1};
	struct host *h;

	m.u.heartbeat.commit = 1;
	for (int replaced = 0; replaced < 2; replaced++) {
		struct request *r;
		uint64_t before;

		start_with_three_members();
		send_entry(1);
		turn(&server);
		send_message(&m);
		turn(&server);
		h = server.host;
		ck_assert_uint_eq(h->commit, 1);
		h->group.config[0].index = 1;
		r = request_new(&server.host->requests.pool);
		r->client = 1;
		r->msgid = 7;
		r->kind = REQUEST_CHANGE;
		request_move(h, r, REQUEST_WAITING);
		request_move(h, r, REQUEST_CHANGING);
		h->group.change.request = r;
		h->group.change.index = 1;
		h->group.change.term = 1 + (uint64_t)replaced;
		before = server.replies;
		turn(&server);
		ck_assert_uint_eq(server.replies, before + 1);
		ck_assert_int_eq(memmem(server.reply.data, server.reply.len,
				     "UNKNOWN", 7) != NULL,
		    replaced);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("host_requests");
	TCase *t = tcase_create("host_requests");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(
	    t, test_batch_over_the_uncommitted_limit_is_accepted_in_part);
	tcase_add_test(t, test_time_to_apply_entries_per_turn_is_limited);
	tcase_add_loop_test(t, test_large_batch_is_answered_in_parts, 0, 2);
	tcase_add_test(t, test_large_delete_loses_no_event_of_a_watcher);
	tcase_add_test(t, test_clock_jump_expires_no_lease);
	tcase_add_test(t, test_clock_record_precedes_the_next_write);
	tcase_add_test(t, test_long_log_repeats_the_clock_record);
	tcase_add_test(t, test_slow_commit_gets_only_one_clock_record);
	tcase_add_test(t, test_leader_knows_that_a_lease_does_not_exist);
	tcase_add_test(t, test_long_polls_do_not_block_other_clients);
	tcase_add_test(t, test_long_polls_end_if_the_client_cannot_read);
	tcase_add_test(t, test_answer_over_the_output_limit_is_an_error);
	tcase_add_loop_test(
	    t, test_key_and_value_limits_apply_to_every_write, 0, WAYS);
	tcase_add_test(t, test_internal_keys_may_exceed_the_limits);
	tcase_add_test(t, test_clients_cannot_write_internal_records);
	tcase_add_loop_test(
	    t, test_write_with_a_repeated_field_is_refused, 0, 4);
	tcase_add_test(t, test_poll_is_answered_while_other_requests_scan);
	tcase_add_test(t, test_poll_keeps_its_change_while_another_poll_scans);
	tcase_add_test(t, test_delayed_poll_returns_all_changes);
	tcase_add_test(t, test_age_of_a_read_includes_the_waiting_time);
	tcase_add_test(t, test_replaced_change_is_reported_as_unknown);
	suite_add_tcase(s, t);
	return run_suite(s);
}
