/*
 * test_notices.c - a replica compares itself with its record in group 1.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/placement/placement.h"
#include "tests/common/suite.h"

static struct host host;

/* The replica knows the voters 1 and 2, and the record has only member 2. */
static struct group_notice *
set_up_replica(uint64_t id)
{
	struct config_at *own = &host.group.config[0];
	struct group_notice *n = &host.group.notice;

	memset(&host, 0, sizeof(host));
	host.opt.id = host.identity.id = id;
	host.group.config_count = 1;
	own->index = n->set.index = 1;
	own->e.config.count = 2;
	for (unsigned i = 0; i < 2; i++) {
		own->e.config.member[i].id = i + 1;
		own->e.config.member[i].voter = RAFT_VOTER_NEW;
	}
	n->is_reported = true;
	n->servers = n->set.count = 1;
	n->server[0].id = 2;
	n->set.replica[0] = (struct replica_place){.member = 2, .server = 2};
	return n;
}

START_TEST(test_replica_that_has_missed_its_move_refuses_clients)
{
	struct group_notice *n = set_up_replica(1);

	notice_check_replica(&host);
	ck_assert_ptr_null(group_get_refusal(&host));
	n->set.index = 5;
	notice_check_replica(&host);
	ck_assert_ptr_nonnull(group_get_refusal(&host));
}
END_TEST

/* Only an outdated replica asks the recorded members about its removal. */
START_TEST(test_learner_is_outdated_if_its_move_has_ended_without_it)
{
	struct group_notice *n = set_up_replica(3);

	n->set.index = 5;
	n->set.move[n->set.moves++].new_member = 3;
	notice_check_replica(&host);
	ck_assert(!host.group.is_outdated);
	n->set.moves = 0;
	n->set.replica[n->set.count++].member = 3;
	notice_check_replica(&host);
	ck_assert(!host.group.is_outdated);
	n->set.count--;
	notice_check_replica(&host);
	ck_assert(host.group.is_outdated);
}
END_TEST

START_TEST(test_empty_replica_exits_unless_it_may_have_voted)
{
	(void)set_up_replica(3);
	host.opt.group = 2;
	host.group.config[0].e.config.count = 0;
	host.hard.term = 7;
	ck_assert_uint_eq(host_unused_exit_ns(&host), UINT64_MAX);
	host.identity.joining = true;
	ck_assert_uint_lt(host_unused_exit_ns(&host), UINT64_MAX);
}
END_TEST

/* ---- disk space ---------------------------------------------------------- */

#define MB (UINT64_C(1) << 20)
#define MARGIN (8 * MB)

/* The record has a move that adds member 3 to a group of 20 MB. */
static void
set_up_copy(uint64_t id)
{
	struct replica_set *s = &set_up_replica(id)->set;

	host.group_id = 2;
	host.opt.wal_segment_size = MB;
	host.opt.election_ns = 1;
	host.peer[host.peer_count++].id = id == 3 ? 1 : 3;
	s->move[s->moves++].new_member = 3;
	s->bytes = 20 * MB;
}

static bool
stores_entries(uint64_t free, uint64_t used)
{
	host_set_disk(&host,
	    (struct host_disk){.size = 64 * MB, .free = free, .used = used});
	return host_has_entry_space(&host, 100, true);
}

START_TEST(test_copy_with_an_archive_apart_reports_only_a_lasting_stop)
{
	set_up_copy(3);
	host.now.mono_ns = 1;
	ck_assert(!stores_entries(MB, 0) && !host.log.space.hides_shortage);
	host.log.space.is_archive_apart = true;
	ck_assert(stores_entries(MARGIN, 0));
	ck_assert(!stores_entries(MB, 0) && host.log.space.hides_shortage);
	host.now.mono_ns += 10000 * MS_NS;
	ck_assert(!stores_entries(MB, 0) && !host.log.space.hides_shortage);
}
END_TEST

START_TEST(test_copy_stops_if_its_rest_would_take_the_margin)
{
	set_up_copy(3);
	ck_assert(stores_entries(MARGIN + 20 * MB, 0));
	ck_assert(stores_entries(MARGIN, 20 * MB));
	ck_assert(!stores_entries(MARGIN + 19 * MB, 0));
	ck_assert(!stores_entries(MARGIN - 1, 30 * MB));
	/* A leader of an earlier release reports no size. */
	host.group.notice.set.bytes = 0;
	ck_assert(stores_entries(MB, 0));
	set_up_copy(2);
	ck_assert(stores_entries(MB, 0));
}
END_TEST

START_TEST(test_margin_of_a_large_disk_depends_on_its_largest_log)
{
	const uint64_t gb = 1024 * MB;
	struct host_disk disk = {.size = 16384 * gb, .free = 490 * gb};

	for (int is_large = 0; is_large <= 1; is_large++) {
		uint64_t reserve;

		disk.largest = is_large ? 15800 * gb : gb;
		set_up_copy(3);
		host.group_id = HOST_GROUP_DEFAULT;
		host_set_disk(&host, disk);
		ck_assert_uint_eq(
		    host.log.space.copy_room / gb, is_large ? 0 : 473);
		reserve = room_get_reserve(&host, &disk);

		set_up_copy(3);
		host.group.notice.reserve = reserve;
		host_set_disk(&host,
		    (struct host_disk){.size = disk.size, .free = disk.free});
		ck_assert_int_eq(host.log.space.is_copy_stopped, is_large);
	}
}
END_TEST

START_TEST(test_learner_that_only_gets_a_vote_is_not_stopped)
{
	set_up_copy(3);
	host.group.notice.set.move[0].has_replica = true;
	ck_assert(stores_entries(MB, 20 * MB));
}
END_TEST

static void
send_cb(void *ctx, uint64_t peer, const struct piece *p, unsigned count)
{
	(void)peer, (void)count;
	mp_put_raw(ctx, p->p, p->len);
}

static void
deliver(uint64_t peer, const struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	ck_assert_int_eq(host_peer_message(&host, peer, &f), 0);
}

START_TEST(test_stopped_copy_continues_only_if_it_has_a_vote)
{
	struct raft_config *c = &host.group.config[0].e.config;
	struct mp_buf stop = {0}, answer = {0};

	set_up_copy(1);
	host.env = (struct host_env){.ctx = &answer, .peer_send = send_cb};
	space_put(&stop, 2, true);
	c->member[c->count++].id = 3;
	deliver(3, &stop);
	ck_assert_uint_eq(answer.len, 0);
	c->member[2].voter = RAFT_VOTER_NEW;
	deliver(3, &stop);
	mp_buf_release(&host.wire);

	set_up_copy(3);
	ck_assert(!stores_entries(MB, 0));
	deliver(1, &answer);
	ck_assert(stores_entries(MB, 0));
	mp_buf_release(&stop);
	mp_buf_release(&answer);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("notices");
	TCase *t = tcase_create("notices");

	tcase_add_test(
	    t, test_replica_that_has_missed_its_move_refuses_clients);
	tcase_add_test(
	    t, test_learner_is_outdated_if_its_move_has_ended_without_it);
	tcase_add_test(t, test_empty_replica_exits_unless_it_may_have_voted);
	tcase_add_test(
	    t, test_copy_with_an_archive_apart_reports_only_a_lasting_stop);
	tcase_add_test(t, test_copy_stops_if_its_rest_would_take_the_margin);
	tcase_add_test(
	    t, test_margin_of_a_large_disk_depends_on_its_largest_log);
	tcase_add_test(t, test_learner_that_only_gets_a_vote_is_not_stopped);
	tcase_add_test(t, test_stopped_copy_continues_only_if_it_has_a_vote);
	suite_add_tcase(s, t);
	return run_suite(s);
}
