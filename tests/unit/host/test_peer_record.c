/*
 * test_peer_record.c - the record that a server keeps about a peer.  The peer
 * needs this record to recognise an old copy of its own directory.
 */
#include <check.h>

#include "raftd/host/base/base.h"
#include "raftd/host/base/message.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define PEER 2

static struct memdisk *mem;
static struct server server;
static bool is_untrusted;   /* in the peer's hello */
static unsigned life_count; /* messages "life" to the peer */
static uint64_t last_life;

static void
setup(void)
{
	struct errtext et = {""};

	mem = mem_new();
	life_count = 0;
	is_untrusted = false;
	ck_assert_msg(server_open_of(&server, mem, 3, &et) == 0, "%s", et.text);
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

/* Link the peer after one of its starts.  It has received the old record. */
static void
link_peer(uint64_t boot, uint64_t life)
{
	struct host_hello theirs;

	host_hello_fill(server.host, PEER, &theirs);
	theirs.id = PEER;
	theirs.to = 1;
	theirs.heard = theirs.nonce;
	theirs.nonce = 100 + boot;
	theirs.boot = boot;
	theirs.life = life;
	theirs.untrusted = is_untrusted;
	theirs.known = (struct peer_record){0};
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
	host_link_up(server.host, PEER);
	host_peer_linked(server.host, PEER, time_of(&server));
	turn(&server);
}

static void
unlink_peer(void)
{
	host_link_down(server.host, PEER);
	host_peer_gone(server.host, PEER, time_of(&server));
	turn(&server);
}

/* Return the record that the next hello to the peer contains. */
static struct peer_record
get_record(void)
{
	struct host_hello ours;

	host_hello_fill(server.host, PEER, &ours);
	return ours.known;
}

START_TEST(test_empty_directory_does_not_lower_the_life_number)
{
	link_peer(5, 40);
	unlink_peer();
	link_peer(1, 0);
	ck_assert_uint_eq(get_record().boot, 1);
	ck_assert_uint_eq(get_record().life, 40);
}
END_TEST

/* A leader acknowledges nothing, but it has its term on disk. */
START_TEST(test_term_of_a_leader_is_recorded)
{
	const struct raft_msg m = {.type = RAFT_HEARTBEAT, .term = 7};
	struct frame f;
	struct mp_buf b;

	link_peer(1, 0);
	mp_buf_init(&b);
	message_put(&b, 1, &m);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, PEER, &f), 0);
	mp_buf_release(&b);
	turn(&server);
	unlink_peer();
	ck_assert_uint_eq(get_record().term, 7);
}
END_TEST

static void
receive_life(uint64_t life)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	life_put(&b, 1, life);
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, PEER, &f), 0);
	mp_buf_release(&b);
	turn(&server);
}

/*
 * The peer's quarantine ends while it is linked.  It later starts with an empty
 * directory.  The record must then count for the previous directory.
 */
START_TEST(test_reported_life_is_recorded)
{
	struct errtext et = {""};

	link_peer(5, 0);
	receive_life(40);
	receive_life(30);
	server_close(&server);
	ck_assert_msg(server_open_of(&server, mem, 3, &et) == 0, "%s", et.text);
	link_peer(1, 0);
	ck_assert_uint_eq(get_record().life, 40);
}
END_TEST

/* With the new life, the old record would put the peer in doubt again. */
START_TEST(test_record_of_an_earlier_start_keeps_its_life)
{
	link_peer(5, 0);
	host_peer(server.host, PEER)->nonce++;
	receive_life(40);
	ck_assert_uint_eq(get_record().life, 0);
}
END_TEST

/*
 * The hello that replaces the record uses another connection, and arrives after
 * the report.  In case 1, that hello is from the next start.
 */
START_TEST(test_report_can_overtake_a_hello)
{
	link_peer(5, 0);
	unlink_peer();
	host_peer(server.host, PEER)->nonce++;
	receive_life(40);
	link_peer(6 + (uint64_t)_i, 0);
	ck_assert_uint_eq(get_record().life, _i == 0 ? 40 : 0);
}
END_TEST

/* The peer's own volume may still return. */
START_TEST(test_record_stays_until_a_quarantine_ends)
{
	link_peer(5, 0);
	unlink_peer();
	is_untrusted = true;
	link_peer(1, 0);
	ck_assert_uint_eq(get_record().boot, 5);
	receive_life(40);
	ck_assert_uint_eq(get_record().boot, 1);
	ck_assert_uint_eq(get_record().life, 40);
}
END_TEST

/* The report is of an earlier quarantine in the same run of the peer. */
START_TEST(test_known_life_does_not_end_a_quarantine)
{
	link_peer(5, 0);
	unlink_peer();
	is_untrusted = true;
	link_peer(1, 30);
	receive_life(30);
	ck_assert_uint_eq(get_record().boot, 5);
}
END_TEST

static void
note_life_cb(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	struct frame f;
	uint32_t group;

	(void)ctx;
	if (peer != PEER || count != 1 || frame_parse(p->p, p->len, &f) < 0 ||
	    !mp_span_eq(f.method, "life"))
		return;
	ck_assert_int_eq(life_read(&f, &group, &last_life), 0);
	life_count++;
}

START_TEST(test_new_life_is_reported_once)
{
	struct host *h = server.host;

	h->env.peer_send = note_life_cb;
	h->replicate.cleared = 7;
	turn(&server);
	ck_assert_uint_eq(h->identity.life, 7);
	link_peer(1, 0);
	turn(&server);
	ck_assert_uint_eq(life_count, 1);
	ck_assert_uint_eq(last_life, 7);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("peer_record");
	TCase *t = tcase_create("record");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_empty_directory_does_not_lower_the_life_number);
	tcase_add_test(t, test_term_of_a_leader_is_recorded);
	tcase_add_test(t, test_reported_life_is_recorded);
	tcase_add_test(t, test_record_of_an_earlier_start_keeps_its_life);
	tcase_add_loop_test(t, test_report_can_overtake_a_hello, 0, 2);
	tcase_add_test(t, test_new_life_is_reported_once);
	tcase_add_test(t, test_record_stays_until_a_quarantine_ends);
	tcase_add_test(t, test_known_life_does_not_end_a_quarantine);
	suite_add_tcase(s, t);
	return run_suite(s);
}
