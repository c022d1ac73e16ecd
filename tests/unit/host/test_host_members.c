/*
 * test_host_members.c - the members of a group: changes, addresses and
 * progress.
 */
#include "tests/unit/host/hosthelp.h"

/*
 * The server remembers a member in order to detect an old copy of its
 * directory.  It keeps this record as long as the member may return.
 */
START_TEST(test_member_stays_known_until_its_removal_commits)
{
	const uint64_t leaving = 100;
	struct host *h = server.host;
	struct raft_config *c = &h->group.config[0].e.config;
	uint64_t id = leaving;

	ck_assert_uint_eq(h->group.config_count, 1);
	h->group.config[h->group.config_count++] = h->group.config[0];
	c->member[c->count++] =
	    (struct raft_member){.id = leaving, .voter = RAFT_VOTER_NEW};
	while (h->peer_count < HOST_MEMBERS_MAX)
		ck_assert_ptr_nonnull(host_add_peer(h, id++));
	ck_assert_ptr_nonnull(host_add_peer(h, id));
	ck_assert_ptr_nonnull(host_peer(h, id));
	ck_assert_ptr_nonnull(host_peer(h, leaving));
	c->count--;
	h->group.config_count = 1;
	ck_assert_ptr_nonnull(host_add_peer(h, id + 1));
	ck_assert_ptr_null(host_peer(h, leaving));
}
END_TEST

/*
 * A leader relies on a promise for its whole duration, even if the server that
 * gave it restarted with a shorter election timeout.
 */
START_TEST(test_restart_keeps_the_longer_promise)
{
	const uint64_t second = 1000000000, before = 4 * second;
	struct errtext et = {""};

	server_close(&server);
	ck_assert_int_eq(server_open_with(&server, mem, 1, before, 1, &et), 0);
	for (int i = 0; i < 2; i++) {
		server_close(&server);
		ck_assert_int_eq(
		    server_open_with(&server, mem, 1, second, 1, &et), 0);
		ck_assert_uint_eq(
		    host_identity(server.host)->promise_ns, before);
	}
	while (server.now_ns < 1 * second + before)
		turn(&server);
	ck_assert_uint_eq(host_identity(server.host)->promise_ns, second);
	server_close(&server);
	ck_assert_int_eq(server_open_with(&server, mem, 1, second, 0, &et), 0);
	ck_assert_uint_eq(host_identity(server.host)->promise_ns, second);
}
END_TEST

/*
 * IDs of members are never reused, so the number of former members has no
 * limit.
 */
START_TEST(test_catchup_data_of_former_members_is_freed)
{
	struct host *h = server.host;

	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		h->replicate.catchup[i] =
		    (struct catchup){.peer = 100 + i, .blob = blob_new(1)};
	h->replicate.catchups = RAFT_MEMBERS_MAX;
	ck_assert_ptr_nonnull(host_check(server.host));
	turn(&server);
	ck_assert_ptr_null(host_check(server.host));
	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++)
		ck_assert_ptr_null(h->replicate.catchup[i].blob);
}
END_TEST

static bool
is_dialled(uint64_t id)
{
	for (unsigned i = 0; i < server.linked_count; i++)
		if (server.linked[i].id == id)
			return true;
	return false;
}

/*
 * The host itself drops the link to a removed member, and no event reports that
 * the link is down.
 */
START_TEST(test_removed_member_loses_its_link)
{
	const struct peer *p;

	for (uint64_t id = 2; id < 2 * HOST_MEMBERS_MAX; id++) {
		ck_assert_ptr_nonnull(host_add_peer(server.host, id));
		host_link_up(server.host, id);
		ck_assert(change_member("add", id, true));
		ck_assert(is_dialled(id));
		ck_assert(change_member("remove", id, true));
		for (int i = 0; i < 20; i++)
			turn(&server);
		ck_assert(!is_dialled(id));
		p = host_peer(server.host, id);
		ck_assert(p == NULL || !p->link_up);
	}
}
END_TEST

/*
 * Its vote could elect a second leader for a term that it no longer remembers.
 */
START_TEST(test_a_removed_server_neither_votes_nor_campaigns)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	receive_hello(NULL);
	turn(&server);
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	send_vote_request(5, 9);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.hard.term, 5);
	ck_assert_uint_eq(st.hard.vote, RAFT_NONE);
	server.now_ns += UINT64_C(5000000000);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_eq(st.role, RAFT_FOLLOWER);
}
END_TEST

/* Its forwarded writes would otherwise end with an unknown outcome. */
START_TEST(test_a_removed_server_keeps_its_links_for_a_while)
{
	start_with_three_members();
	receive_hello(NULL);
	host_peer_linked(server.host, 2, time_of(&server));
	turn(&server);
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	host_peer_gone(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert(is_dialled(3));
	server.now_ns += 2 * server.host->opt.election_ns;
	turn(&server);
	ck_assert(!is_dialled(3));
}
END_TEST

static void
send_forward(void)
{
	struct mp_buf b;

	mp_buf_init(&b);
	forward_put(&b, &(struct forward){.group = 1,
			    .nonce = 1,
			    .id = 1,
			    .call = mp_span("\xa3put\x92\xa1k\xa1v", 9)});
	send_from(2, &b);
	mp_buf_release(&b);
}

/* A follower that is slow to notice the new leader needs a refusal. */
START_TEST(test_a_removed_server_waits_for_late_forwards)
{
	start_with_three_members();
	receive_hello(NULL);
	turn(&server);
	send_forward();
	host_link_failed(server.host, 2, true, WIRE_REASON_REMOVED, "refused");
	host_stop(server.host);
	turn(&server);
	ck_assert(!host_drained(server.host));
	server.now_ns += server.host->opt.election_ns;
	turn(&server);
	send_forward(); /* does not prolong the wait */
	turn(&server);
	ck_assert(host_drained(server.host));
}
END_TEST

/*
 * A response that arrived just before the leader was paused does not prove that
 * the follower still follows it.
 */
START_TEST(test_paused_leader_ignores_earlier_responses)
{
	struct raft_msg late = {.type = RAFT_HEARTBEAT_REPLY};
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	receive_hello(NULL);
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	inspect(&server, &st, &digest, &applied);
	for (int i = 0; i < 100 && !(st.role == RAFT_LEADER && st.ready); i++) {
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		send_success(&st);
	}
	ck_assert_int_eq(st.role, RAFT_LEADER);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_eq(st.role, RAFT_LEADER);
	late.term = st.hard.term;
	late.u.heartbeat_reply.last = st.last;
	send_message(&late);
	server.now_ns += UINT64_C(5000000000);
	(void)turn_without_disk();
	inspect(&server, &st, &digest, &applied);
	ck_assert_int_ne(st.role, RAFT_LEADER);
}
END_TEST

START_TEST(test_new_address_is_accepted_only_from_the_member)
{
	start_with_three_members();
	server.now_ns += UINT64_C(2000000000);
	ck_assert_ptr_nonnull(
	    receive_hello_from("moved:2", 3, 30, 7)); /* never met */
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	ck_assert_ptr_nonnull(
	    receive_hello_from("moved:2", 4, 40, 7)); /* too early */
	server.now_ns += UINT64_C(2000000000);
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
	server.now_ns += UINT64_C(2000000000);
	/* The member is still connected. */
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 4, 40, 7));
	host_link_down(server.host, 2);
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 4, 40, 8));
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 2, 20, 7));
	ck_assert_ptr_nonnull(receive_hello_from("moved:2", 3, 31, 7));
	ck_assert_ptr_nonnull(receive_hello_from("0.0.0.0:2", 4, 40, 7));
	ck_assert_ptr_null(receive_hello_from("moved:2", 4, 40, 7));
	host_peer_linked(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert_uint_eq(server.linked_count, 2);
	ck_assert_str_eq(server.linked[0].address, "moved:2");
	ck_assert_str_eq(server.linked[0].other, "");
	/* After another disconnect, the server tries both addresses. */
	host_peer_gone(server.host, 2, time_of(&server));
	turn(&server);
	ck_assert_str_eq(server.linked[0].address, "peer:2");
	ck_assert_str_eq(server.linked[0].other, "moved:2");
}
END_TEST

START_TEST(test_leader_updates_the_address_of_a_member)
{
	const struct config_at *now;

	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	server.now_ns += UINT64_C(2000000000);
	ck_assert_ptr_null(receive_hello_from("moved:2", 4, 40, 7));
	sender = 3;
	ck_assert_ptr_null(receive_hello_from("peer:3", 1, 10, 8));
	for (uint64_t id = 2; id <= 3; id++) {
		host_link_up(server.host, id);
		host_peer_linked(server.host, id, time_of(&server));
	}
	/* An old copy of the directory of server 2 would send a doubt. */
	gain_followers(5);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[1], "peer:2");
	gain_followers(0);
	ck_assert_uint_gt(now->index, 1);
	ck_assert_str_eq(now->e.address[0], "peer:1");
	ck_assert_str_eq(now->e.address[1], "moved:2");
	ck_assert_str_eq(now->e.address[2], "peer:3");
}
END_TEST

/*
 * All members were at their configured addresses, so the leader stopped
 * comparing them.  It must resume when a member reports a new address.
 */
START_TEST(test_leader_notices_a_later_move_of_a_member)
{
	const struct config_at *now;

	start_with_three_members();
	ck_assert_ptr_null(receive_hello_from("peer:2", 3, 30, 7));
	sender = 3;
	ck_assert_ptr_null(receive_hello_from("peer:3", 1, 10, 8));
	for (uint64_t id = 2; id <= 3; id++) {
		host_link_up(server.host, id);
		host_peer_linked(server.host, id, time_of(&server));
	}
	gain_followers(0);
	ck_assert(server.host->group.addresses_current);
	ck_assert_ptr_null(receive_hello_from("moved:2", 3, 30, 7));
	gain_followers(0);
	ck_assert_ptr_null(host_check(server.host));
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[1], "moved:2");
}
END_TEST

/* The sender repeats its offer while its disk reads the first piece. */
START_TEST(test_slowly_read_piece_of_a_snapshot_is_sent)
{
	struct chunk_ack a = {.group = 1};
	struct host *h;

	lead_three_members();
	h = server.host;
	ck_assert(call(&server, "snapshot", NULL, NULL));
	gain_followers(0);
	(void)turn_without_disk();
	h->env.peer_backlog = no_backlog;
	progress_snapshot(members_progress(h->raft, 2));
	wait_without_disks(100);
	memcpy(a.id, h->records.held[0].sum.id, sizeof(a.id));
	snapshot_send_ack(h, &a, 2);
	wait_without_disks(600);
	run_one_job(JOB_SNAP_READ);
	(void)turn_without_disk();
	ck_assert_uint_gt(h->snap->sent_bytes, 0);
}
END_TEST

/* The first attempt to connect has not failed, but takes long. */
START_TEST(test_add_waits_for_a_slow_handshake)
{
	struct host *h = server.host;
	uint64_t began_ns = server.now_ns;

	h->opt.request_timeout_ns = 10000 * MS_NS;
	ck_assert(!change_member("add", 2, true));
	ck_assert_uint_ge(server.now_ns - began_ns, 5000 * MS_NS);
	ck_assert_uint_lt(server.now_ns - began_ns, 6000 * MS_NS);
}
END_TEST

/* Return true if the response to members has this value for a member. */
static bool
reports_member(uint64_t id, const char *key, uint64_t value)
{
	struct mp_buf b;
	struct mp_cur list;
	struct mp_map m;
	uint32_t n;
	uint64_t x = 0;
	bool is = false;

	mp_buf_init(&b);
	status_members(server.host, &b);
	list = mp_cur_span(mp_span(b.data, b.len));
	ck_assert_int_eq(mp_read_array(&list, &n), 0);
	for (; n > 0; n--) {
		ck_assert_int_eq(mp_read_mapping(&list, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "id", &x), 0);
		if (x == id)
			is = mp_get_u64(&m, key, &x) == 0 && x == value;
	}
	mp_buf_release(&b);
	return is;
}

/* Return the value of a member's metric, or NULL. */
static const char *
metric_of(const char *name, uint64_t id, char value[32])
{
	char line[96];
	struct mp_buf b;
	const char *at;

	mp_buf_init(&b);
	host_metrics(server.host, &b);
	mp_put_raw(&b, "", 1);
	(void)snprintf(line, sizeof(line), "\n%s{peer=\"%llu\"} ", name,
	    (unsigned long long)id);
	at = strstr((const char *)b.data, line);
	if (at != NULL)
		(void)snprintf(value, 32, "%.*s",
		    (int)strcspn(at + strlen(line), "\n"), at + strlen(line));
	mp_buf_release(&b);
	return at != NULL ? value : NULL;
}

/*
 * A member without any response to the leader counts as empty.  When its link
 * breaks, its last acknowledged index is still known.
 */
START_TEST(test_disconnected_member_keeps_its_match_index)
{
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, acked;
	char value[32];

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	sender = 2;
	for (int i = 0; i < 60; i++) {
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		send_success(&st);
	}
	ck_assert_int_eq(st.role, RAFT_LEADER);
	acked = st.last;
	ck_assert(reports_member(2, "match", acked));
	ck_assert(reports_member(2, "lag_entries", 0));
	ck_assert(reports_member(3, "match", 0));
	ck_assert(reports_member(3, "lag_entries", st.last));

	host_link_down(server.host, 2);
	send_put(1);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.last, acked + 1);
	ck_assert(reports_member(2, "match", acked));
	ck_assert(reports_member(2, "lag_entries", 1));
	ck_assert_str_eq(metric_of("raftd_peer_lag_entries", 2, value), "1");
}
END_TEST

/* Return the leader's verdict on a change of the members. */
static enum wire_status
judge_change(enum change_op op, uint64_t id)
{
	const struct change c = {.op = op, .id = id};
	struct config_entry target;
	struct wire_error err;

	ck_assert_int_eq(
	    change_target(group_config(server.host), &c, &target, &err),
	    WIRE_OK);
	return quorums_check(server.host, &c, &target, &err);
}

/* Its last response is recent, and the whole log is within the lag limits. */
START_TEST(test_crashed_member_does_not_count)
{
	struct host *h;

	start_with_three_members();
	h = server.host;
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(h, sender);
		host_peer_linked(h, sender, time_of(&server));
	}
	gain_followers(0);
	h->members.leads_ns = h->now.mono_ns - h->opt.election_ns;
	ck_assert(members_in_sync(h, 2) && members_caught_up(h, 2));
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_OK);

	host_link_down(h, 2);
	turn(&server);
	ck_assert(members_is_reachable(h, 2));
	ck_assert(!members_in_sync(h, 2));
	ck_assert(!members_caught_up(h, 2));
	ck_assert(!host_plan(h)->server[1].is_in_sync);
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 2), WIRE_OK);
	/* The member may connect again, so the client is asked to retry. */
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_BUSY);
	h->now.mono_ns += h->opt.election_ns;
	ck_assert_int_eq(judge_change(CHANGE_REMOVE, 3), WIRE_CONDITION);
}
END_TEST

/*
 * A member responds but makes no progress: it has lacked a single entry for a
 * long time.
 */
START_TEST(test_member_without_progress_is_not_in_sync)
{
	struct raft_msg stuck = {.type = RAFT_HEARTBEAT_REPLY};
	struct host *h;
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, match;

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	gain_followers(0);
	h = server.host;
	server.host->opt.in_sync_ns = UINT64_C(3000000000);
	inspect(&server, &st, &digest, &applied);
	match = st.last;
	send_put(10);
	stuck.term = st.hard.term;
	stuck.u.heartbeat_reply.last = match;
	for (int i = 0; i < 50; i++) {
		server.now_ns += UINT64_C(100000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		sender = 3;
		send_success(&st);
		sender = 2;
		send_message(&stuck);
		turn(&server);
		ck_assert(members_lag_within(h, 2, 1024));
		if (members_lag_ms(h, match) < 3000)
			ck_assert(members_in_sync(h, 2));
	}
	ck_assert_uint_ge(members_lag_ms(h, match), 3000);
	ck_assert(!members_in_sync(h, 2));
	ck_assert(members_in_sync(h, 3));
}
END_TEST

START_TEST(test_old_entries_stay_cached_while_a_member_lacks_them)
{
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied, match;

	start_with_three_members();
	for (sender = 3; sender > 1; sender--) {
		ck_assert_ptr_null(
		    receive_hello_from(sender == 2 ? "peer:2" : "peer:3", 1,
			10 * sender, (uint8_t)sender));
		host_link_up(server.host, sender);
		host_peer_linked(server.host, sender, time_of(&server));
	}
	gain_followers(0);
	server.host->opt.clean_ms = 2400;
	server.host->opt.cache_bytes_max = 16u << 20;
	inspect(&server, &st, &digest, &applied);
	match = st.last;
	for (int i = 0; i < 30; i++) {
		if (i < 10)
			send_put(20000);
		server.now_ns += UINT64_C(100000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		sender = 3;
		send_success(&st);
		turn(&server);
	}
	ck_assert_uint_gt(members_lag_bytes(server.host, match), 200000);
}
END_TEST

/*
 * While clients write, each turn brings more entries than a learner may lack,
 * and the acknowledgements for the turn before.  So a learner counts as up to
 * date even though recent entries are still being sent.  A learner that
 * responds without progress has not caught up.
 */
START_TEST(test_a_learner_catches_up_under_load)
{
	const struct raft_config *c = &server.host->st.config;
	struct raft_msg stuck = {.type = RAFT_HEARTBEAT_REPLY};
	struct raft_status st;
	struct fsm_digest digest;
	uint64_t applied;

	ck_assert_ptr_nonnull(host_add_peer(server.host, 2));
	host_link_up(server.host, 2);
	ck_assert(change_member("add", 2, false));
	/* The first entry has no time; the lag must not count from 1970. */
	ck_assert_uint_lt(members_lag_ms(server.host, 0), 1000000);
	for (int i = 0; i < 30; i++) {
		inspect(&server, &st, &digest, &applied);
		for (int k = 0; k < 2 * CATCH_UP_ENTRIES; k++)
			send_put(1);
		turn(&server);
		stuck.term = st.hard.term;
		if (i < 20)
			send_message(&stuck);
		else
			send_success(&st);
		ck_assert_uint_eq(c->count, 2);
		ck_assert(i >= 20 || c->member[1].voter == 0);
	}
	ck_assert_uint_ne(c->member[1].voter, 0);
}
END_TEST

/*
 * The learner responds and lacks only a few entries, but does not store them.
 * In case 0, it has stored nothing.  In case 1, it has stored the entry that
 * added it, but has lacked the next one for a long time.
 */
START_TEST(test_stuck_learner_is_not_promoted)
{
	struct host *h = server.host;
	const struct raft_config *c = &h->st.config;
	struct raft_status stuck;

	h->opt.in_sync_ns = 3000 * MS_NS;
	ck_assert_ptr_nonnull(host_add_peer(h, 2));
	host_link_up(h, 2);
	ck_assert(change_member("add", 2, false));
	stuck = h->st;
	if (_i == 0)
		stuck.last = 0;
	for (int i = 0; i < 40 * _i; i++) {
		send_put(1);
		server.now_ns += 100 * MS_NS;
		turn(&server);
	}
	for (int i = 0; i < 10; i++) {
		send_success(&stuck);
		turn(&server);
		ck_assert_uint_eq(c->member[1].voter, 0);
	}
	ck_assert(members_lag_within(h, 2, CATCH_UP_ENTRIES));
	send_success(&h->st);
	turn(&server);
	ck_assert_uint_ne(c->member[1].voter, 0);
}
END_TEST

START_TEST(test_single_server_updates_its_own_address)
{
	struct errtext et = {""};
	const struct config_at *now;

	server_close(&server);
	ck_assert_int_eq(
	    server_open_at(&server, mem, "0.0.0.0:1", 1, 500000000, 0, &et), 0);
	ck_assert(becomes_leader(&server));
	for (int i = 0; i < 5; i++)
		turn(&server);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[0], "peer:1");
	server_close(&server);
	ck_assert_int_eq(
	    server_open_at(&server, mem, "moved:1", 1, 500000000, 0, &et), 0);
	ck_assert(becomes_leader(&server));
	for (int i = 0; i < 5; i++)
		turn(&server);
	now = &server.host->group.config[0];
	ck_assert_str_eq(now->e.address[0], "moved:1");
}
END_TEST

/* A replaced entry also replaces its configuration. */
START_TEST(test_follower_connects_to_members_of_a_replacing_change)
{
	start_with_three_members();
	turn(&server);
	send_learner(2, 1, 4);
	turn(&server);
	ck_assert_ptr_nonnull(host_peer(server.host, 4));
	ck_assert_ptr_null(host_peer(server.host, 5));
	send_learner(3, 2, 5);
	turn(&server);
	ck_assert_ptr_nonnull(host_peer(server.host, 5));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("host_members");
	TCase *t = tcase_create("host_members");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_member_stays_known_until_its_removal_commits);
	tcase_add_test(t, test_restart_keeps_the_longer_promise);
	tcase_add_test(t, test_catchup_data_of_former_members_is_freed);
	tcase_add_test(t, test_removed_member_loses_its_link);
	tcase_add_test(t, test_a_removed_server_neither_votes_nor_campaigns);
	tcase_add_test(t, test_a_removed_server_keeps_its_links_for_a_while);
	tcase_add_test(t, test_a_removed_server_waits_for_late_forwards);
	tcase_add_test(t, test_paused_leader_ignores_earlier_responses);
	tcase_add_test(t, test_new_address_is_accepted_only_from_the_member);
	tcase_add_test(t, test_leader_updates_the_address_of_a_member);
	tcase_add_test(t, test_leader_notices_a_later_move_of_a_member);
	tcase_add_test(t, test_slowly_read_piece_of_a_snapshot_is_sent);
	tcase_add_test(t, test_add_waits_for_a_slow_handshake);
	tcase_add_test(t, test_disconnected_member_keeps_its_match_index);
	tcase_add_test(t, test_crashed_member_does_not_count);
	tcase_add_test(t, test_member_without_progress_is_not_in_sync);
	tcase_add_test(
	    t, test_old_entries_stay_cached_while_a_member_lacks_them);
	tcase_add_test(t, test_a_learner_catches_up_under_load);
	tcase_add_loop_test(t, test_stuck_learner_is_not_promoted, 0, 2);
	tcase_add_test(t, test_single_server_updates_its_own_address);
	tcase_add_test(
	    t, test_follower_connects_to_members_of_a_replacing_change);
	suite_add_tcase(s, t);
	return run_suite(s);
}
