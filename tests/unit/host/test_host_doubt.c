/*
 * test_host_doubt.c - servers that may have lost data, or that start from an
 * old copy of their directory.
 */
#include "tests/unit/host/hosthelp.h"

/*
 * Create a directory as a server before format 3 left it: the record of its
 * quarantine is in the log, and stays there after the quarantine has ended.
 */
static void
create_old_directory(uint64_t quarantined)
{
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	uint8_t payload[56] = {0}, buf[256];
	struct record r = {.group = 1, .kind = RECORD_PEER, .payload = payload};
	struct iovec iov = {buf, record_size(sizeof(payload))};
	struct wal *wal = host_wal(server.host);
	struct identity id;

	put_le64(payload, 1);
	put_le64(payload + 8, quarantined);
	r.len = sizeof(payload);
	memset(buf, 0, sizeof(buf));
	memcpy(buf + RECORD_HEADER_LEN, payload, sizeof(payload));
	record_seal(buf, &r);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	memset(id.nonce, 0, sizeof(id.nonce));
	id.format = IDENTITY_FORMAT;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
}

static bool
is_quarantined(void)
{
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	struct identity id;

	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	ck_assert_uint_eq(id.format, IDENTITY_FORMAT_STARTED);
	return id.forgetful;
}

START_TEST(test_quarantine_of_an_old_directory_continues)
{
	struct errtext et = {""};

	create_old_directory(1);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	ck_assert(is_quarantined());
	ck_assert(!becomes_leader(&server));
	create_old_directory(0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	ck_assert(!is_quarantined());
	ck_assert(becomes_leader(&server));
}
END_TEST

START_TEST(test_doubt_ends_after_the_hello_of_a_majority)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	start_with_three_members();
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_ne(st.doubt, 0);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_ne(st.doubt, 0);
	receive_hello(NULL);
	turn(&server);
	inspect(&server, &st, &digest, &applied);
	ck_assert_uint_eq(st.doubt, 0);
}
END_TEST

/*
 * The new directory was started several times before it met a peer.  So neither
 * the number of starts nor the nonce reveals it, only the UUID of the
 * directory.
 */
START_TEST(test_new_directory_is_recognised_by_its_uuid)
{
	struct peer_record known = {.boot = 3, .nonce = 5, .uuid = {9}};
	struct errtext et = {""};
	struct identity id;
	struct disk disk;

	server_close(&server);
	mem_free(mem);
	mem = mem_new();
	disk = mem_disk(mem);
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	id.boot = known.boot + IDENTITY_NONCES_MAX;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
	ck_assert_int_eq(server_open_of(&server, mem, 3, &et), 0);
	ck_assert(!is_quarantined());
	receive_hello(&known);
	ck_assert(is_quarantined());
}
END_TEST

/* The leader could otherwise give the server a group that looks lost to it. */
START_TEST(test_doubt_lasts_until_the_current_revision_is_known)
{
	struct raft_msg end = {.type = RAFT_HEARTBEAT, .term = 1};
	struct raft_msg reply = {.type = RAFT_READ_INDEX_REPLY, .term = 1};
	struct mp_buf b = {0};
	struct host *h;

	start_with_three_members();
	h = server.host;
	host_link_up(h, 2);
	ck_assert_uint_eq(host_current_rev(h), UINT64_MAX);
	turn(&server);
	end.doubt = h->st.doubt;
	end.u.heartbeat.commit = 1;
	message_put(&b, 1, &end);
	for (int i = 0; i < 3; i++) {
		send_from(2, &b);
		turn(&server);
	}
	ck_assert_uint_ne(h->st.doubt, 0);

	reply.u.read.nonce = h->raft->opt.nonce;
	reply.u.read.id = h->replicate.current_rev.read_id;
	reply.u.read.index = 1;
	reply.u.read.ok = true;
	mp_buf_reset(&b);
	message_put(&b, 1, &reply);
	send_from(2, &b);
	mp_buf_reset(&b);
	message_put(&b, 1, &end);
	send_from(2, &b);
	turn(&server);
	mp_buf_release(&b);
	ck_assert_uint_ne(host_current_rev(h), UINT64_MAX);
	ck_assert_uint_eq(h->st.doubt, 0);
}
END_TEST

/*
 * Return the hello of a server that this one does not know, but that has met
 * this one.
 */
static struct host_hello
hello_of_unknown(void)
{
	const struct identity *id = host_identity(server.host);
	struct host_hello h;

	host_hello_fill(server.host, 4, &h);
	h.id = 4;
	h.to = 1;
	h.nonce = 77;
	(void)snprintf(h.address, HOST_ADDR_MAX, "peer:4");
	h.known.boot = id->boot;
	h.known.nonce = id->nonce[id->boot % IDENTITY_NONCES_MAX];
	memcpy(h.known.uuid, id->uuid, IDENTITY_ID_LEN);
	return h;
}

static const char *
refuse_unknown(const struct host_hello *h)
{
	const char *why = host_hello_check(server.host, h, time_of(&server));

	ck_assert_ptr_nonnull(why);
	turn(&server);
	return why;
}

/*
 * Check that the server starts with an empty log after the restart and waits
 * for a leader.
 */
static void
restart_old_copy(void)
{
	struct errtext et = {""};
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	for (int i = 0; i < 2; i++) {
		server_close(&server);
		ck_assert_int_eq(server_open(&server, mem, &et), 0);
		ck_assert(!host_needs_restart(server.host));
		server.now_ns += UINT64_C(5000000000);
		turn(&server);
		inspect(&server, &st, &digest, &applied);
		ck_assert_int_eq(st.role, RAFT_FOLLOWER);
		ck_assert_uint_ne(st.doubt, 0);
		ck_assert_uint_eq(st.last, 0);
	}
}

START_TEST(test_old_copy_of_a_single_server_restarts_without_log)
{
	struct host_hello h = hello_of_unknown();
	const char *why;

	send_put(1);
	turn(&server);
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(becomes_leader(&server));
	h.known.boot++;
	why = refuse_unknown(&h);
	ck_assert_ptr_nonnull(strstr(why, "old copy"));
	ck_assert(!becomes_leader(&server));
	/* A known member must also wait for the restart. */
	ck_assert_str_eq(refuse_unknown(&h), why);
	ck_assert(host_needs_restart(server.host));
	restart_old_copy();
}
END_TEST

/* A removed server can return at the address of its successor. */
START_TEST(test_only_the_target_of_a_move_can_be_its_new_member)
{
	struct group_notice *n = &server.host->group.notice;
	struct host_hello h = hello_of_unknown();

	n->is_reported = true;
	memcpy(n->set.history, h.cluster, IDENTITY_ID_LEN);
	n->server[n->servers++].id = 8;
	n->set.move[n->set.moves++] =
	    (struct replica_move){.to = 8, .new_member = h.id};
	h.server = 7;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "another server"));
	h.server = 8;
	ck_assert_ptr_null(strstr(refuse_unknown(&h), "another server"));
}
END_TEST

/*
 * The server crashed after it moved its log away, but before it recorded that.
 */
START_TEST(test_crash_while_moving_the_log_away_is_harmless)
{
	struct host_hello h = hello_of_unknown();
	struct disk disk = mem_disk(mem);
	struct errtext et = {""};
	struct identity before, id;
	struct disk_file *f;
	char name[64], kept[128];

	send_put(1);
	turn(&server);
	h.known.boot++;
	(void)refuse_unknown(&h);
	server_close(&server);
	ck_assert_int_eq(identity_read(&disk, &before, &et), 0);
	(void)snprintf(name, sizeof(name), "old-copy-%llu-%08x",
	    (unsigned long long)before.boot,
	    (unsigned)(before.nonce[before.boot % IDENTITY_NONCES_MAX] >> 32));
	(void)snprintf(
	    kept, sizeof(kept), "quarantine/%s/wal/0000000000000001.wal", name);
	ck_assert_int_eq(recover_move_away(&disk, name), 0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	server_close(&server);
	/* Without the record, the next start deletes only files of the crashed
	 * attempt. */
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	id.has_own_entries = true;
	id.boot = before.boot;
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
	ck_assert_int_eq(server_open(&server, mem, &et), 0);
	restart_old_copy();
	ck_assert_int_eq(disk.ops->open(disk.ctx, kept, DISK_READ, &f), 0);
	disk.ops->close(disk.ctx, f);
}
END_TEST

/*
 * The copy has the same start number as the others know, and a longer log than
 * they saw.  Only the index of their configuration reveals that it is old.
 */
START_TEST(test_copy_of_a_running_single_server_is_recognised)
{
	struct host_hello h = hello_of_unknown();

	send_put(1);
	turn(&server);
	h.config = server.host->group.config[0].index;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(becomes_leader(&server));
	h.config++;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "old copy"));
	restart_old_copy();
}
END_TEST

/*
 * Case 0: the server rejoined with an empty directory before the copy was
 * restored, so the others know another uuid.  Case 1: they never met it.
 */
START_TEST(test_old_copy_is_recognised_without_its_uuid)
{
	struct host_hello h = hello_of_unknown();

	send_put(1);
	turn(&server);
	h.known.uuid[0] ^= 1;
	if (_i == 1)
		h.known = (struct peer_record){0};
	h.config = server.host->group.config[0].index + 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "old copy"));
	restart_old_copy();
}
END_TEST

/*
 * The single server is the last of several founding members.  An earlier
 * cluster with the same name and members had the same ID, and one of its
 * servers still runs.
 */
START_TEST(test_unrelated_server_does_not_stop_a_single_server)
{
	struct host_hello h = hello_of_unknown();

	server.host->group.config[0].e.removed_floor = 3;
	h.known.boot += 9;
	h.config += 100;
	h.known.uuid[0] ^= 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	h.known.uuid[0] ^= 1;
	h.cluster[0] ^= 1;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "another cluster"));
	h.cluster[0] ^= 1;
	server.host->group.config[0].e.removed_floor = 4;
	ck_assert_int_eq(
	    host_hello_reason(refuse_unknown(&h)), WIRE_REASON_REMOVED);
	ck_assert(becomes_leader(&server));
}
END_TEST

/* Let a learner report that the only voter has lost data. */
static void
hear_of_loss_from_learner(void)
{
	struct host_hello h;

	ck_assert_ptr_nonnull(host_add_peer(server.host, 4));
	host_link_up(server.host, 4);
	ck_assert(change_member("add", 4, true));
	h = hello_of_unknown();
	h.known.boot++;
	ck_assert_ptr_null(host_hello_check(server.host, &h, time_of(&server)));
	turn(&server);
	ck_assert(is_quarantined() && !becomes_leader(&server));
}

/* No other server could become leader and send it a log. */
START_TEST(test_only_voter_keeps_its_log_if_a_learner_has_more)
{
	hear_of_loss_from_learner();
	ck_assert(!host_needs_restart(server.host));
}
END_TEST

/* Write a heartbeat (kind 0), an append (1) or a chunk of a snapshot (2). */
static void
put_message_of_leader(struct mp_buf *b, int kind)
{
	struct raft_msg m = {
	    .type = kind == 0 ? RAFT_HEARTBEAT : RAFT_APPEND, .term = 9};
	struct chunk c = {.group = 1,
	    .term = 9,
	    .index = 50,
	    .log_term = 9,
	    .total = 4096,
	    .data = mp_span("x", 1)};

	if (kind == 0) {
		message_put(b, 1, &m);
	} else if (kind == 1) {
		message_put_append(b, 1, &m, 0);
	} else {
		chunk_put(b, &c);
		mp_put_raw(b, c.data.p, c.data.len);
	}
}

/*
 * The learner lagged, and did not know that the cluster has other voters.  In
 * the odd cases, the server restarts before their leader contacts it.
 */
START_TEST(test_old_copy_discards_its_log_when_a_leader_appears)
{
	struct errtext et = {""};
	struct host_hello h;
	struct mp_buf b;

	hear_of_loss_from_learner();
	if (_i % 2 == 1) {
		server_close(&server);
		ck_assert_int_eq(server_open(&server, mem, &et), 0);
		h = hello_of_unknown();
		ck_assert_ptr_null(
		    host_hello_check(server.host, &h, time_of(&server)));
	}
	mp_buf_init(&b);
	put_message_of_leader(&b, _i / 2);
	send_from(4, &b);
	mp_buf_release(&b);
	turn(&server);
	ck_assert(host_needs_restart(server.host));
	ck_assert_uint_ne(server.host->st.leader, 4);
	restart_old_copy();
}
END_TEST

/* An operator may have restored a majority from old copies on purpose. */
START_TEST(test_unknown_server_does_not_stop_a_majority)
{
	struct host_hello h;

	start_with_three_members();
	receive_hello(NULL);
	host_peer_linked(server.host, 2, time_of(&server));
	send_entry(2);
	turn(&server);
	h = hello_of_unknown();
	h.known.boot += 9;
	h.config += 100;
	ck_assert_ptr_nonnull(strstr(refuse_unknown(&h), "not a member"));
	ck_assert(!is_quarantined());
}
END_TEST

static unsigned quarantines; /* logged quarantines of other servers */

static void
count_quarantined(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx, (void)level;
	quarantines += strncmp(fields, "event=quarantined ", 18) == 0;
}

/*
 * Process a hello of server 2 that may have lost its state; the nonce
 * identifies the start.
 */
static void
receive_untrusted_hello(uint64_t nonce)
{
	struct host_hello theirs;

	host_hello_fill(server.host, 2, &theirs);
	theirs.id = 2;
	theirs.to = 1;
	theirs.nonce = nonce;
	theirs.untrusted = true;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
}

/*
 * The server returned without its directory, caught up, and then lost it again.
 */
START_TEST(test_each_start_without_state_is_logged)
{
	start_with_three_members();
	server.host->env.log = count_quarantined;
	quarantines = 0;
	receive_untrusted_hello(30);
	ck_assert_uint_eq(quarantines, 1);
	receive_untrusted_hello(30); /* its other connection */
	ck_assert_uint_eq(quarantines, 1);
	server.now_ns += UINT64_C(5000000000);
	receive_untrusted_hello(40);
	ck_assert_uint_eq(quarantines, 2);
}
END_TEST

/*
 * A guessed address may belong to a server that waits to be added.  It must not
 * act as the member that is being searched.
 */
START_TEST(test_new_server_refuses_a_hello_that_seeks_a_member)
{
	struct host_hello sent, read;
	struct mp_buf b;
	const char *why;

	start_with_three_members();
	host_hello_fill(server.host, 2, &sent);
	sent.id = 2;
	sent.to = 1;
	sent.seeks = true;
	mp_buf_init(&b);
	host_hello_put(&b, &sent);
	ck_assert_int_eq(host_hello_read(mp_span(b.data, b.len), &read), 0);
	mp_buf_release(&b);
	ck_assert(read.seeks);
	memset(server.host->identity.cluster, 0, IDENTITY_ID_LEN);
	why = host_hello_check(server.host, &read, time_of(&server));
	ck_assert_str_eq(why,
	    "the server that received the hello message is not in a "
	    "cluster yet, so it is not the expected member");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("host_doubt");
	TCase *t = tcase_create("host_doubt");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_quarantine_of_an_old_directory_continues);
	tcase_add_test(t, test_doubt_ends_after_the_hello_of_a_majority);
	tcase_add_test(t, test_new_directory_is_recognised_by_its_uuid);
	tcase_add_test(t, test_doubt_lasts_until_the_current_revision_is_known);
	tcase_add_test(
	    t, test_old_copy_of_a_single_server_restarts_without_log);
	tcase_add_test(t, test_only_the_target_of_a_move_can_be_its_new_member);
	tcase_add_test(t, test_crash_while_moving_the_log_away_is_harmless);
	tcase_add_test(t, test_copy_of_a_running_single_server_is_recognised);
	tcase_add_loop_test(
	    t, test_old_copy_is_recognised_without_its_uuid, 0, 2);
	tcase_add_test(t, test_unrelated_server_does_not_stop_a_single_server);
	tcase_add_test(t, test_only_voter_keeps_its_log_if_a_learner_has_more);
	tcase_add_loop_test(
	    t, test_old_copy_discards_its_log_when_a_leader_appears, 0, 6);
	tcase_add_test(t, test_unknown_server_does_not_stop_a_majority);
	tcase_add_test(t, test_each_start_without_state_is_logged);
	tcase_add_test(t, test_new_server_refuses_a_hello_that_seeks_a_member);
	suite_add_tcase(s, t);
	return run_suite(s);
}
