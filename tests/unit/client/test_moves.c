/*
 * test_moves.c - the record of a group's replicas, the rule that places them,
 * and the decisions and steps of their moves.
 */
#include <check.h>
#include <stdio.h>

#include "raftctl/lib/placement/move_steps.h"
#include "raftctl/lib/placement/next_move.h"
#include "tests/common/suite.h"

static struct plan plan;
static struct next_move next;

static struct mp_span
text(const char *s)
{
	return mp_span(s, strlen(s));
}

/* Add one server for each letter, which is its zone; "-" means no zone. */
static void
set_servers(const char *zones)
{
	for (plan.servers = 0; zones[plan.servers] != '\0'; plan.servers++) {
		struct plan_server *s = &plan.server[plan.servers];

		*s = (struct plan_server){.id = plan.servers + 1,
		    .is_voter = true,
		    .is_in_sync = true};
		(void)snprintf(
		    s->address, sizeof(s->address), "peer%u", plan.servers + 1);
		if (zones[plan.servers] != '-')
			s->zone[0] = zones[plan.servers];
	}
}

static void
add_key(const char *key, struct mp_span value)
{
	const struct registry_key k = {text(key), value, 7};

	ck_assert_int_eq(plan_add_key(&plan, &k), 0);
}

/* Add a group that has reported a replica on the server of each digit. */
static struct replica_set *
add_group(const char *servers, uint64_t wanted)
{
	struct replica_set *s;
	char key[48];

	(void)snprintf(
	    key, sizeof(key), REGISTRY_PREFIX "%zu", plan.groups + 2);
	add_key(key, text("g 1 1=a"));
	s = &plan.group[plan.groups - 1].set;
	s->index = 1;
	s->wanted = wanted;
	for (s->count = 0; servers[s->count] != '\0'; s->count++) {
		const uint64_t id = (uint64_t)(servers[s->count] - '0');

		s->replica[s->count] =
		    (struct replica_place){id, id, .is_voter = true};
	}
	plan_locate(&plan);
	return s;
}

static bool
decide_at(uint64_t now_ms)
{
	plan_locate(&plan);
	if (!next_move_find(&plan, now_ms, &next))
		return false;
	if (next.set.group != 1)
		plan_find_group(&plan, next.set.group)->set = next.set;
	return true;
}

static bool
decide(void)
{
	return decide_at(1000);
}

static void
setup(void)
{
	plan_release(&plan);
	plan = (struct plan){.servers = 0};
	plan_reset(&plan);
}

static void
teardown(void)
{
	plan_release(&plan);
}

/* ---- the record ---------------------------------------------------------- */

START_TEST(test_record_reads_back_and_no_part_of_it)
{
	struct replica_set in = {.born = 5,
	    .wanted = 3,
	    .formers = 1,
	    .former = {{9}},
	    .index = 77,
	    .replica = {{4002, 2, true, true, true, true, true, true}},
	    .count = 1,
	    .refusers = 4,
	    .move = {{2, 3, true, true, true, 4002, 5003, true, 8, "a:1", "z z",
		6, true, true, true, true}},
	    .moves = 1,
	    .lead = 3,
	    .bytes = 900,
	    .withdrawals = 2,
	    .has_shrunk = true,
	    .is_unnamed = true,
	    .error = {WIRE_CONDITION, "no", .reason = WIRE_REASON_UNSAFE}};
	struct replica_set out;
	struct mp_buf a = {0}, b = {0};

	replica_set_put(&a, &in);
	ck_assert_int_eq(replica_set_read(mp_span(a.data, a.len), &out), 0);
	replica_set_put(&b, &out);
	ck_assert_uint_eq(a.len, b.len);
	ck_assert_mem_eq(a.data, b.data, a.len);
	ck_assert(out.replica[0].is_down && out.move[0].takes_any);
	ck_assert(out.move[0].has_replica && out.move[0].spreads);
	ck_assert(out.replica[0].is_gone && out.is_unnamed);
	ck_assert(out.replica[0].is_guest && out.move[0].is_guest);
	ck_assert(out.bytes == 900 && out.withdrawals == 2 && out.has_shrunk);
	ck_assert_str_eq(out.move[0].zone, "z z");
	ck_assert_int_eq(out.error.reason, WIRE_REASON_UNSAFE);
	for (size_t len = 0; len < a.len; len++)
		ck_assert_int_lt(
		    replica_set_read(mp_span(a.data, len), &out), 0);
	mp_buf_release(&a);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_only_exact_keys_name_a_record)
{
	ck_assert_uint_eq(
	    replica_set_group(text("raftkit/groups/4294967295/place")),
	    UINT32_MAX);
	ck_assert_uint_eq(
	    replica_set_group(text("raftkit/groups/02/place")), 0);
	ck_assert_uint_eq(replica_set_group(text("raftkit/groups/2/rev")), 0);
	ck_assert_uint_eq(replica_set_group(text("raftkit/groups/2")), 0);
}
END_TEST

START_TEST(test_name_of_a_group_asks_for_no_replicas)
{
	add_key(REGISTRY_PREFIX "2", text("streams 1 streams 1=a"));
	add_key(REGISTRY_PREFIX "3", text("streams-2 1 streams 1=a,2=b"));
	ck_assert_uint_eq(plan.group[0].set.wanted, 0);
	ck_assert_uint_eq(plan.group[1].set.wanted, 0);
}
END_TEST

START_TEST(test_member_id_ends_with_its_server)
{
	ck_assert_uint_eq(plan_member_id(12, 3), 12003);
	ck_assert_uint_eq(plan_member_id(12, 1000), 121000);
	ck_assert_uint_le(plan_member_id(12, INT64_MAX), INT64_MAX);
}
END_TEST

/* ---- the rule ------------------------------------------------------------ */

START_TEST(test_zone_comes_before_the_number_of_replicas)
{
	set_servers("aab");
	(void)add_group("3", 1);
	ck_assert_int_eq(plan_choose(&plan, plan_bit(0), PLAN_NOWHERE), 2);
	ck_assert_int_eq(plan_choose(&plan, plan_bit(0), 0), 1);
}
END_TEST

START_TEST(test_learner_gets_a_vote_only_if_no_voter_is_left)
{
	set_servers("---");
	plan.server[0].is_voter = false;
	plan.server[2].is_in_sync = false;
	ck_assert_int_eq(plan_choose(&plan, 0, PLAN_NOWHERE), 1);
	ck_assert_int_eq(
	    plan_choose(&plan, plan_bit(1), PLAN_NOWHERE), PLAN_NOWHERE);
	ck_assert_int_eq(plan_choose(&plan, 6, PLAN_NOWHERE), 0);
}
END_TEST

static unsigned
balance(void)
{
	struct plan_group *g;
	unsigned moves = 0;
	int from, to;

	while ((g = plan_improve(&plan, &from, &to)) != NULL) {
		g->set.move[g->set.moves++] = (struct replica_move){
		    .from = plan.server[from].id, .to = plan.server[to].id};
		plan_count(&plan);
		moves++;
	}
	return moves;
}

START_TEST(test_balance_keeps_the_zones_apart)
{
	set_servers("abcc");
	for (int i = 0; i < 4; i++)
		(void)add_group("123", 3);
	ck_assert_uint_eq(balance(), 2);
	for (int i = 0; i < 4; i++)
		ck_assert_uint_eq(plan.group[i].later & 3, 3);
}
END_TEST

START_TEST(test_balance_repairs_zones_and_votes_on_learners)
{
	set_servers("aabcb");
	plan.server[2].is_voter = false;
	(void)add_group("123", 3);
	ck_assert_uint_eq(balance(), 2);
	ck_assert_uint_eq(plan.group[0].later & ~3u, plan_bit(3) | plan_bit(4));
}
END_TEST

/* ---- decisions ----------------------------------------------------------- */

START_TEST(test_group_grows_as_far_as_there_are_voters)
{
	set_servers("--");
	plan.server[1].is_voter = false;
	(void)add_group("1", 3);
	ck_assert(!decide());
	plan.server[1].is_voter = true;
	ck_assert(decide() && next.takes_number && next.move.is_unasked);
	ck_assert_uint_eq(next.move.new_member, 3002);
	ck_assert_str_eq(next.move.address, "peer2");
	ck_assert(!decide());
}
END_TEST

START_TEST(test_drained_server_gets_no_replica_unasked)
{
	set_servers("---");
	add_key(REGISTRY_DRAINED, text("drained 0 ,3,"));
	(void)add_group("12", 3);
	ck_assert(!decide());
	ck_assert_uint_eq(plan_capacity(&plan), 2);
}
END_TEST

START_TEST(test_few_moves_run_at_once)
{
	set_servers("--");
	for (int i = 0; i <= MOVES_AT_ONCE; i++)
		(void)add_group("1", 2);
	for (int i = 0; i < MOVES_AT_ONCE; i++)
		ck_assert(decide());
	ck_assert(!decide());
	ck_assert(next_move_find(&plan, 1000 + MOVE_TURN_MS, &next));
	plan.group[0].set.error.status = WIRE_UNREACHABLE;
	ck_assert(decide());
}
END_TEST

START_TEST(test_only_a_gone_server_loses_its_replicas)
{
	set_servers("abcab");
	(void)add_group("2", 1);
	(void)add_group("123", 3);
	plan.server[1].is_in_sync = false;
	ck_assert(!decide());
	plan.server[1].is_gone = true;
	ck_assert(decide());
	ck_assert_uint_eq(next.set.group, 3);
	ck_assert_uint_eq(next.move.old_member, 2);
	ck_assert_uint_eq(next.move.to, 5);
}
END_TEST

START_TEST(test_lost_member_is_removed_if_no_server_could_replace_it)
{
	set_servers("--");
	add_group("129", 3)->replica[2].is_lost = true;
	ck_assert(decide());
	ck_assert_uint_eq(next.move.old_member, 9);
	ck_assert_uint_eq(next.move.new_member, 0);
}
END_TEST

START_TEST(test_drain_goes_on_without_its_target)
{
	struct replica_set *s;

	set_servers("---");
	s = add_group("12", 2);
	s->move[s->moves++] = (struct replica_move){
	    .from = 1, .to = 9, .old_member = 1, .new_member = 3009};
	ck_assert(decide() && s->move[0].is_cancelled);
	replica_set_drop_move(s, 0);
	ck_assert(decide());
	ck_assert_uint_eq(next.move.from, 1);
	ck_assert_uint_eq(next.move.to, 3);
}
END_TEST

START_TEST(test_move_ends_if_no_server_is_left_for_it)
{
	struct replica_set *s;

	set_servers("---");
	s = add_group("12", 2);
	s->move[s->moves++] = (struct replica_move){.from = 1, .to = 9};
	plan.server[2].is_in_sync = false;
	ck_assert(!decide());
	plan.server[2].is_gone = true;
	ck_assert(decide());
	ck_assert_uint_eq(s->moves, 0);
}
END_TEST

START_TEST(test_drain_of_a_dead_target_takes_its_move_along)
{
	struct replica_set *s;

	set_servers("----");
	s = add_group("12", 2);
	s->move[s->moves++] = (struct replica_move){.from = 1, .to = 3};
	s->move[s->moves++] = (struct replica_move){.from = 3, .to = 4};
	s->move[s->moves++] = (struct replica_move){.from = 4, .to = 1};
	ck_assert(decide() && !decide());
	plan.server[2].is_in_sync = false;
	ck_assert(decide() && s->move[0].is_cancelled);
	replica_set_drop_move(s, 0);
	ck_assert(decide());
	ck_assert_uint_eq(next.move.old_member, 1);
	ck_assert_uint_eq(next.move.to, 4);
	ck_assert_ptr_nonnull(replica_set_find_leaving(s, 4));
}
END_TEST

START_TEST(test_replicas_wait_for_the_successor_of_their_server)
{
	set_servers("---");
	(void)add_group("12", 2);
	plan.first.index = 1;
	plan.first.move[plan.first.moves++] =
	    (struct replica_move){.from = 2, .to = 4};
	ck_assert(!decide());
	set_servers("----");
	ck_assert(decide() && decide());
	ck_assert_uint_eq(next.move.new_member, 3004);
	ck_assert(next_move_uses_server(&plan, 2));
	plan.cluster[0] = 1;
	ck_assert(decide());
	ck_assert(next.set.group == 1 && next.set.moves == 0);
}
END_TEST

START_TEST(test_moves_end_with_their_replacement)
{
	struct replica_set *s;

	set_servers("---");
	s = add_group("1", 1);
	s->move[s->moves++] =
	    (struct replica_move){.from = 1, .to = 2, .is_replacing = true};
	ck_assert(decide() && s->moves == 0);
	s->move[s->moves++] = (struct replica_move){
	    .from = 1, .to = 2, .is_replacing = true, .new_member = 3002};
	ck_assert(decide() && s->moves == 1 && s->move[0].is_cancelled);
}
END_TEST

START_TEST(test_server_that_refuses_a_replica_is_passed_over)
{
	struct replica_set *s;

	set_servers("---");
	s = add_group("1", 2);
	ck_assert(decide() && next.move.to == 2);
	s->error.status = WIRE_CONDITION;
	ck_assert(!decide());
	ck_assert(next_move_find(&plan, 1000 + MOVE_REFUSED_MS, &next));
	*s = next.set;
	replica_set_drop_move(s, 0);
	ck_assert(decide() && next.move.to == 3);
}
END_TEST

static void
set_room(uint64_t server, uint64_t bytes)
{
	plan.server[server - 1].knows_room = true;
	plan.server[server - 1].room = bytes;
}

static bool
decides(const char *what, uint64_t now_ms)
{
	return decide_at(now_ms) && strcmp(next.what, what) == 0;
}

/* Let the learner of the first move run out of room, and remove it. */
static void
run_out_of_room(struct replica_set *s, uint64_t now_ms)
{
	s->replica[s->count++] = (struct replica_place){
	    .member = s->move[0].new_member, .server = s->move[0].to};
	plan_fail_no_room(&s->error, s, s->move[0].to);
	ck_assert(decides("withdraw", now_ms) && s->move[0].is_cancelled);
	ck_assert(!decide_at(now_ms));
	s->count--;
	replica_set_drop_move(s, 0);
}

START_TEST(test_copy_begins_only_where_it_fits)
{
	set_servers("---");
	add_group("1", 2)->bytes = 100;
	set_room(2, 99);
	set_room(3, 100);
	ck_assert(decides("begin", 1000) && next.move.to == 3);
}
END_TEST

START_TEST(test_rebuild_waits_for_room_and_says_so_once)
{
	struct replica_set *s;

	set_servers("----");
	s = add_group("123", 3);
	s->bytes = 100;
	set_room(4, 99);
	ck_assert(!decide());
	for (int returns = 1; returns >= 0; returns--) {
		plan.server[0].is_in_sync = false;
		plan.server[0].is_gone = true;
		ck_assert(decides("no_room", 1000) && s->moves == 0);
		ck_assert_int_eq(s->error.reason, WIRE_REASON_NO_ROOM);
		ck_assert(!decide());
		plan.server[0].is_in_sync = returns;
		plan.server[0].is_gone = !returns;
		set_room(4, 100 - (uint64_t)returns);
		ck_assert(decides(returns ? "room" : "begin", 1000));
		ck_assert(s->error.status == WIRE_OK && !decide());
	}
}
END_TEST

START_TEST(test_copies_to_one_server_must_fit_together)
{
	set_servers("--");
	add_group("1", 2)->bytes = 100;
	(void)add_group("1", 2);
	set_room(2, 150);
	ck_assert(decides("begin", 1000));
	plan.group[1].set.bytes = 51;
	ck_assert(!decide_at(1000 + MOVE_TURN_MS));
	plan.group[1].set.bytes = 50;
	ck_assert(decides("begin", 1000));
}
END_TEST

/* A group reports its size only when it has a move. */
START_TEST(test_rebuild_of_unknown_size_does_not_wait_for_another)
{
	set_servers("--");
	(void)add_group("1", 2);
	(void)add_group("1", 2);
	set_room(2, 150);
	ck_assert(decides("begin", 1000));
	plan.group[0].set.bytes = 100;
	ck_assert(decides("begin", 1000));
	plan.group[1].set.bytes = 50;
	ck_assert(next_move_fits(&plan, &plan.group[1], 1));
	plan.group[1].set.bytes = 51;
	ck_assert(!next_move_fits(&plan, &plan.group[1], 1));
}
END_TEST

START_TEST(test_copy_is_not_withdrawn_for_the_room_that_it_takes)
{
	set_servers("--");
	add_group("1", 2)->bytes = 100;
	set_room(2, 100);
	ck_assert(decides("begin", 1000));
	set_room(2, 0);
	ck_assert(!decide_at(1000 + MOVE_TURN_MS));
}
END_TEST

/* The copy takes more space than its original. */
START_TEST(test_withdrawals_come_to_an_end)
{
	struct replica_set *s;
	uint64_t now_ms = 1000;

	set_servers("--");
	s = add_group("1", 2);
	s->bytes = 100;
	set_room(2, 150);
	for (int i = 0; i < 2; i++, now_ms += MOVE_WITHDRAWN_MS) {
		ck_assert(decides("begin", now_ms));
		run_out_of_room(s, now_ms);
		ck_assert(!decides("begin", now_ms));
	}
	ck_assert(!decide_at(now_ms + MOVE_TURN_MS));
	ck_assert_int_eq(s->error.reason, WIRE_REASON_NO_ROOM);
	set_room(2, 200);
	ck_assert(decides("begin", now_ms + MOVE_TURN_MS));
}
END_TEST

START_TEST(test_withdrawn_wish_waits_unless_any_server_will_do)
{
	struct replica_set *s;

	set_servers("---");
	s = add_group("1", 1);
	s->move[s->moves++] = (struct replica_move){.from = 1, .to = 2};
	ck_assert(decides("begin", 1000));
	run_out_of_room(s, 1000);
	set_room(2, 0);
	ck_assert(decides("no_room", 9000) && s->moves == 1);
	s->move[0].takes_any = true;
	ck_assert(decides("begin", 9000) && next.move.to == 3);
}
END_TEST

START_TEST(test_full_server_of_an_earlier_release_is_tried_once)
{
	struct replica_set *s;

	set_servers("--");
	s = add_group("1", 2);
	ck_assert(decides("begin", 1000));
	run_out_of_room(s, 1000);
	ck_assert(decides("no_room", 9000));
	ck_assert(!decide_at(9000 + MOVE_TURN_MS));
}
END_TEST

START_TEST(test_wish_without_room_gives_way_to_a_rebuild)
{
	struct replica_set *s;

	set_servers("-----");
	s = add_group("123", 3);
	s->move[s->moves++] = (struct replica_move){.from = 1, .to = 4};
	set_room(4, 0);
	ck_assert(decides("no_room", 1000) && !decide());
	plan.server[1].is_in_sync = false;
	plan.server[1].is_gone = true;
	ck_assert(decides("drop", 1000));
	ck_assert(decides("begin", 1000) && next.move.to == 5);
}
END_TEST

START_TEST(test_wish_for_a_dead_replica_waits_only_without_another_server)
{
	struct replica_set *s;

	set_servers("-----");
	s = add_group("123", 3);
	s->move[s->moves++] = (struct replica_move){.from = 1, .to = 4};
	set_room(4, 0);
	set_room(5, 0);
	plan.server[0].is_in_sync = false;
	plan.server[0].is_gone = true;
	ck_assert(decides("no_room", 1000) && !decide());
	set_room(5, 100);
	ck_assert(decides("drop", 1000));
	ck_assert(decides("begin", 1000) && next.move.to == 5);
}
END_TEST

START_TEST(test_drain_takes_another_server_before_it_gives_way)
{
	struct replica_set *s;

	set_servers("-----");
	s = add_group("123", 3);
	s->move[s->moves++] =
	    (struct replica_move){.from = 1, .to = 4, .takes_any = true};
	set_room(4, 0);
	plan.server[1].is_in_sync = false;
	plan.server[1].is_gone = true;
	ck_assert(decides("begin", 1000));
	ck_assert(next.move.from == 1 && next.move.to == 5);
}
END_TEST

START_TEST(test_replacement_without_room_lets_a_rebuild_go_first)
{
	struct replica_set *s;

	set_servers("-----");
	s = add_group("123", 3);
	plan.first.index = 1;
	plan.first.move[plan.first.moves++] =
	    (struct replica_move){.from = 1, .to = 4};
	set_room(4, 0);
	ck_assert(decides("add", 1000));
	ck_assert(decides("no_room", 1000) && !decide());
	/* The replaced server's replica keeps waiting for the successor. */
	plan.server[0].is_gone = true;
	ck_assert(!decide());
	plan.server[0].is_gone = false;
	plan.server[1].is_in_sync = false;
	plan.server[1].is_gone = true;
	set_room(5, 0);
	ck_assert(!decide());
	set_room(5, 100);
	ck_assert(decides("begin", 1000) && !decide());
	ck_assert(s->moves == 2 && s->move[0].from == 2 && s->move[0].to == 5);
	ck_assert(s->move[1].is_replacing && s->error.status == WIRE_OK);
}
END_TEST

START_TEST(test_vote_for_a_learner_is_no_copy)
{
	set_servers("--");
	add_group("12", 2)->replica[1].is_voter = false;
	(void)add_group("1", 2);
	ck_assert(decides("begin", 1000) && next.move.has_replica);
	ck_assert(decides("begin", 1000) && !next.move.has_replica);
}
END_TEST

START_TEST(test_balance_plans_only_copies_that_fit)
{
	int from, to;

	set_servers("--");
	add_group("1", 1)->bytes = 200;
	add_group("1", 1)->bytes = 100;
	set_room(2, 150);
	ck_assert_ptr_eq(plan_improve(&plan, &from, &to), &plan.group[1]);
	plan_reserve(&plan, &plan.group[1], to);
	ck_assert_ptr_null(plan_improve(&plan, &from, &to));
}
END_TEST

/* Server 3 is down, so the group cannot give up its replica on server 2. */
static struct replica_set *
add_refused_drain(void)
{
	struct replica_set *s = add_group("123", 3);

	plan.server[2].is_in_sync = false;
	s->move[s->moves++] = (struct replica_move){.from = 2, .to = 1};
	ck_assert(decide());
	s->error.status = WIRE_CONDITION;
	s->error.reason = WIRE_REASON_UNSAFE;
	/* The server may return. */
	ck_assert(!decide_at(1000 + MOVE_REFUSED_MS));
	return s;
}

/* Expect that the replica on server 3 moves before that on server 2. */
static void
expect_repair_first(const struct replica_set *s, uint64_t to)
{
	ck_assert(!decide());
	for (int i = 0; decide_at(1000 + MOVE_REFUSED_MS); i++)
		ck_assert_int_lt(i, 2);
	ck_assert_uint_eq(s->moves, 3);
	ck_assert(s->move[0].is_cancelled);
	ck_assert_uint_eq(s->move[1].from, 3);
	ck_assert_uint_eq(s->move[1].to, to);
	ck_assert_uint_eq(s->move[2].from, 2);
}

START_TEST(test_refused_drain_gives_way_to_that_of_a_dead_server)
{
	struct replica_set *s;

	set_servers("----");
	s = add_refused_drain();
	s->move[s->moves++] = (struct replica_move){.from = 3, .to = 4};
	expect_repair_first(s, 4);
}
END_TEST

START_TEST(test_refused_drain_gives_way_to_the_removal_of_a_lost_member)
{
	struct replica_set *s;

	set_servers("---");
	s = add_refused_drain();
	set_servers("--");
	s->replica[2].is_lost = true;
	expect_repair_first(s, 0);
	ck_assert_uint_eq(s->move[1].old_member, 3);
}
END_TEST

START_TEST(test_refused_drain_gives_way_only_to_a_possible_rebuild)
{
	struct replica_set *s;

	set_servers("----");
	s = add_refused_drain();
	plan.server[2].is_gone = true;
	plan.server[3].is_in_sync = false;
	ck_assert(!decide_at(1000 + MOVE_REFUSED_MS));
	plan.server[3].is_in_sync = true;
	expect_repair_first(s, 4);
}
END_TEST

START_TEST(test_broken_replica_on_a_running_server_is_rebuilt)
{
	struct replica_set *s;

	set_servers("----");
	s = add_group("123", 3);
	s->replica[2].is_down = true;
	ck_assert(!decide());
	s->replica[2].is_gone = true;
	ck_assert(decide());
	ck_assert(s->move[0].from == 3 && s->move[0].to == 4);
	/* The move keeps its only target, although the old server runs. */
	s->error.status = WIRE_BUSY;
	ck_assert(!decide_at(1000 + MOVE_REFUSED_MS));
}
END_TEST

START_TEST(test_drained_server_is_the_last_target_of_a_rebuild)
{
	struct replica_set *s;

	set_servers("abcca");
	s = add_group("123", 3);
	plan.drained[plan.drained_count++] = 4;
	plan.server[2].is_in_sync = false;
	plan.server[2].is_gone = true;
	ck_assert(decide() && s->move[0].to == 5);
	s->moves = 0;
	plan.servers = 4;
	ck_assert(decide() && s->move[0].to == 4);
	plan_count(&plan);
	ck_assert(plan.server[3].is_drained);
}
END_TEST

/* Add a group with a rebuilt last replica, and make all servers steady. */
static struct replica_set *
add_rebuilt_group(const char *zones, const char *servers)
{
	struct replica_set *s;

	set_servers(zones);
	for (unsigned i = 0; i < plan.servers; i++)
		plan.server[i].is_steady = true;
	s = add_group(servers, strlen(servers));
	s->replica[s->count - 1].is_unasked = true;
	return s;
}

START_TEST(test_rebuilt_replica_returns_to_its_zone)
{
	struct replica_set *s = add_rebuilt_group("aabbc", "132");

	s->is_unnamed = _i;
	ck_assert(decide());
	ck_assert(s->move[0].from == 2 && s->move[0].to == 5);
	ck_assert(s->move[0].old_member == 2 && s->move[0].is_unasked);
}
END_TEST

START_TEST(test_no_replica_returns_without_need_or_right)
{
	struct replica_set *s = add_rebuilt_group("aabbc", "132");

	switch (_i) {
	case 0: /* placed by name */
		s->replica[2].is_unasked = false;
		break;
	case 1:
		plan.server[4].is_steady = false;
		break;
	case 2:
		plan.server[2].is_steady = false;
		break;
	case 3:
		s->replica[1].is_down = true;
		break;
	case 4:
		plan.drained[plan.drained_count++] = 5;
		break;
	case 5:
		plan.server[4].is_voter = false;
		break;
	case 6:
		plan.server[3].zone[0] = '\0';
		break;
	case 7: /* no room */
		plan.server[4].knows_room = true;
		break;
	default: /* with two zones, the move gains nothing */
		plan.server[2].zone[0] = 'a';
		plan.server[4].zone[0] = 'b';
	}
	ck_assert(!decide());
}
END_TEST

START_TEST(test_only_a_guest_leaves_a_drained_server)
{
	struct replica_set *s = add_rebuilt_group("abcc", "124");

	plan.drained[plan.drained_count++] = 4;
	ck_assert(!decide());
	s->replica[2].is_guest = true;
	/* After `group balance`, the server does not count as drained. */
	plan.drained_count = 0;
	ck_assert(!decide());
	plan.drained_count = 1;
	plan.server[2].is_steady = false;
	ck_assert(!decide());
	plan.server[2].is_steady = true;
	plan.server[2].zone[0] = 'a';
	ck_assert(!decide());
	plan.server[2].zone[0] = '\0';
	ck_assert(decide() && s->move[0].from == 4 && s->move[0].to == 3);
}
END_TEST

START_TEST(test_only_unnamed_group_leaves_a_single_zone)
{
	struct replica_set *s = add_rebuilt_group("aaabc", "123");
	unsigned moves = 0;

	ck_assert(!decide());
	s->is_unnamed = true;
	for (; moves < 9 && decide(); moves++) {
		for (unsigned i = 0; i < s->count; i++)
			if (s->replica[i].server == s->move[0].from)
				s->replica[i].server = s->move[0].to;
		s->moves = 0;
	}
	ck_assert_uint_eq(moves, 2);
}
END_TEST

START_TEST(test_refused_return_pauses)
{
	struct replica_set *s = add_rebuilt_group("aabbc", "132");
	const uint64_t refused_ms = 1000 + MOVE_REFUSED_MS;

	ck_assert(decide());
	s->error.status = WIRE_BUSY;
	ck_assert(decide_at(refused_ms) && s->move[0].is_cancelled);
	replica_set_drop_move(s, 0);
	ck_assert(!decide_at(refused_ms + MOVE_SPREAD_PAUSE_MS - 1));
	ck_assert(decide_at(refused_ms + MOVE_SPREAD_PAUSE_MS));
}
END_TEST

START_TEST(test_return_gives_way_to_a_rebuild)
{
	struct replica_set *s = add_rebuilt_group("aabbc", "132");

	ck_assert(decide() && !decide());
	plan.server[2].is_in_sync = false;
	plan.server[2].is_gone = true;
	ck_assert(decide() && s->move[0].is_cancelled && s->refusers == 0);
}
END_TEST

START_TEST(test_member_that_a_client_adds_pins_the_group)
{
	struct replica_set *s = add_rebuilt_group("aabbc", "132"), seen = *s;

	s->is_unnamed = true;
	ck_assert(decide());
	seen.replica[seen.count++] = (struct replica_place){
	    .member = s->move[0].new_member, .server = 5};
	move_follow(s, &seen);
	ck_assert(s->is_unnamed);
	seen.replica[seen.count++] =
	    (struct replica_place){.member = 9, .server = 4};
	move_follow(s, &seen);
	ck_assert(!s->is_unnamed);
}
END_TEST

START_TEST(test_target_that_is_down_holds_up_no_other)
{
	set_servers("---");
	plan.server[1].is_in_sync = false;
	for (uint64_t i = 0; i < 2 + MOVES_AT_ONCE; i++) {
		struct replica_set *s = add_group("1", 1);

		s->move[s->moves++] =
		    (struct replica_move){.to = i < 2 ? 2 : 3};
	}
	ck_assert(decide() && next.move.to == 2);
	for (int i = 0; i < MOVES_AT_ONCE; i++)
		ck_assert(decide() && next.move.to == 3);
	ck_assert(!decide());
}
END_TEST

START_TEST(test_removal_must_leave_a_running_majority)
{
	set_servers("----");
	(void)add_group("123", 3);
	ck_assert_ptr_null(next_move_find_endangered(&plan, plan_bit(0)));
	ck_assert_ptr_nonnull(next_move_find_endangered(&plan, 3));
	plan.group[0].set.replica[1].is_down = true;
	ck_assert_ptr_nonnull(next_move_find_endangered(&plan, plan_bit(0)));
	plan.group[0].set.replica[1].is_down = false;
	plan.server[1].is_in_sync = false;
	ck_assert_ptr_nonnull(next_move_find_endangered(&plan, plan_bit(0)));
	ck_assert_ptr_null(next_move_find_endangered(&plan, plan_bit(1)));
	ck_assert_ptr_null(next_move_find_endangered(&plan, plan_bit(3)));
}
END_TEST

/* ---- steps --------------------------------------------------------------- */

#define VOTER(id, address)                     \
	{                                      \
		id, address, true, true, false \
	}
#define SILENT(id, address)                     \
	{                                       \
		id, address, true, false, false \
	}
#define LEARNER(id, is_ready)                     \
	{                                         \
		id, "new", false, is_ready, false \
	}

/* Member 1 moves to member 5 at the address "new".  Member 2 stays. */
static const struct {
	struct move_member member[2];
	bool is_cancelled;
	struct move_step step;
} steps[] = {
    {{VOTER(1, "a"), VOTER(3, "c")}, false, {MOVE_ADD, 5}},
    {{VOTER(1, "a"), LEARNER(5, false)}, false, {MOVE_WAIT, 5}},
    {{VOTER(1, "a"), LEARNER(5, true)}, false, {MOVE_REPLACE, 1}},
    {{VOTER(1, "a"), VOTER(5, "new")}, false, {MOVE_REMOVE, 1}},
    {{VOTER(3, "c"), LEARNER(5, true)}, false, {MOVE_PROMOTE, 5}},
    {{VOTER(3, "c"), VOTER(5, "new")}, false, {MOVE_DONE, 5}},
    {{SILENT(1, "new"), VOTER(3, "c")}, false, {MOVE_REMOVE, 1}},
    {{VOTER(1, "new"), VOTER(3, "c")}, false, {MOVE_WAIT, 1}},
    {{VOTER(1, "a"), SILENT(3, "new")}, false, {MOVE_ADD, 5}},
    {{VOTER(1, "a"), LEARNER(5, true)}, true, {MOVE_REMOVE, 5}},
    {{VOTER(3, "c"), VOTER(5, "new")}, true, {MOVE_DONE, 5}},
};

START_TEST(test_step_follows_from_the_members)
{
	const struct replica_move m = {.is_cancelled = steps[_i].is_cancelled,
	    .old_member = 1,
	    .new_member = 5,
	    .address = "new"};
	const struct move_member all[] = {
	    VOTER(2, "b"), steps[_i].member[0], steps[_i].member[1]};
	const struct move_step got = move_next_step(&m, all, 3);

	ck_assert_int_eq(got.action, steps[_i].step.action);
	ck_assert_uint_eq(got.member, steps[_i].step.member);
}
END_TEST

/* The members before and after a change, and the wanted numbers. */
static const struct {
	const char *before, *after;
	uint64_t leaving; /* by a move */
	bool is_recovered;
	uint64_t wanted_before, wanted_after;
} changes[] = {
    {"123", "12", 0, false, 3, 2},
    {"12", "1", 0, false, 3, 1},
    {"123", "124", 0, false, 3, 3},
    {"123", "1234", 0, false, 3, 4},
    {"1", "12", 0, false, 3, 3},
    {"123", "12", 3, false, 3, 3},
    {"123", "3", 0, true, 3, 3},
};

START_TEST(test_wanted_number_follows_only_clients)
{
	struct replica_set s =
	    *add_group(changes[_i].before, changes[_i].wanted_before);
	struct replica_set seen = *add_group(changes[_i].after, 0);

	s.move[s.moves++].old_member = changes[_i].leaving;
	seen.history[0] = changes[_i].is_recovered;
	move_follow(&s, &seen);
	ck_assert_uint_eq(s.wanted, changes[_i].wanted_after);
	ck_assert_uint_eq(s.count, seen.count);
	ck_assert_int_eq(s.has_shrunk,
	    strlen(changes[_i].after) < strlen(changes[_i].before));
	ck_assert_uint_eq(s.moves, !changes[_i].is_recovered);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("moves");
	TCase *t = tcase_create("moves");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_record_reads_back_and_no_part_of_it);
	tcase_add_test(t, test_only_exact_keys_name_a_record);
	tcase_add_test(t, test_name_of_a_group_asks_for_no_replicas);
	tcase_add_test(t, test_member_id_ends_with_its_server);
	tcase_add_test(t, test_zone_comes_before_the_number_of_replicas);
	tcase_add_test(t, test_learner_gets_a_vote_only_if_no_voter_is_left);
	tcase_add_test(t, test_balance_keeps_the_zones_apart);
	tcase_add_test(t, test_balance_repairs_zones_and_votes_on_learners);
	tcase_add_test(t, test_group_grows_as_far_as_there_are_voters);
	tcase_add_test(t, test_drained_server_gets_no_replica_unasked);
	tcase_add_test(t, test_few_moves_run_at_once);
	tcase_add_test(t, test_only_a_gone_server_loses_its_replicas);
	tcase_add_test(
	    t, test_lost_member_is_removed_if_no_server_could_replace_it);
	tcase_add_test(t, test_drain_goes_on_without_its_target);
	tcase_add_test(t, test_move_ends_if_no_server_is_left_for_it);
	tcase_add_test(t, test_drain_of_a_dead_target_takes_its_move_along);
	tcase_add_test(t, test_replicas_wait_for_the_successor_of_their_server);
	tcase_add_test(t, test_moves_end_with_their_replacement);
	tcase_add_test(t, test_server_that_refuses_a_replica_is_passed_over);
	tcase_add_test(
	    t, test_refused_drain_gives_way_to_that_of_a_dead_server);
	tcase_add_test(
	    t, test_refused_drain_gives_way_to_the_removal_of_a_lost_member);
	tcase_add_test(
	    t, test_refused_drain_gives_way_only_to_a_possible_rebuild);
	tcase_add_test(t, test_copy_begins_only_where_it_fits);
	tcase_add_test(t, test_rebuild_waits_for_room_and_says_so_once);
	tcase_add_test(t, test_copies_to_one_server_must_fit_together);
	tcase_add_test(
	    t, test_copy_is_not_withdrawn_for_the_room_that_it_takes);
	tcase_add_test(
	    t, test_rebuild_of_unknown_size_does_not_wait_for_another);
	tcase_add_test(t, test_withdrawals_come_to_an_end);
	tcase_add_test(t, test_withdrawn_wish_waits_unless_any_server_will_do);
	tcase_add_test(t, test_full_server_of_an_earlier_release_is_tried_once);
	tcase_add_test(t, test_wish_without_room_gives_way_to_a_rebuild);
	tcase_add_test(
	    t, test_wish_for_a_dead_replica_waits_only_without_another_server);
	tcase_add_test(t, test_drain_takes_another_server_before_it_gives_way);
	tcase_add_test(
	    t, test_replacement_without_room_lets_a_rebuild_go_first);
	tcase_add_test(t, test_vote_for_a_learner_is_no_copy);
	tcase_add_test(t, test_balance_plans_only_copies_that_fit);
	tcase_add_test(t, test_broken_replica_on_a_running_server_is_rebuilt);
	tcase_add_test(t, test_drained_server_is_the_last_target_of_a_rebuild);
	tcase_add_loop_test(t, test_rebuilt_replica_returns_to_its_zone, 0, 2);
	tcase_add_loop_test(
	    t, test_no_replica_returns_without_need_or_right, 0, 9);
	tcase_add_test(t, test_only_unnamed_group_leaves_a_single_zone);
	tcase_add_test(t, test_only_a_guest_leaves_a_drained_server);
	tcase_add_test(t, test_refused_return_pauses);
	tcase_add_test(t, test_return_gives_way_to_a_rebuild);
	tcase_add_test(t, test_member_that_a_client_adds_pins_the_group);
	tcase_add_test(t, test_target_that_is_down_holds_up_no_other);
	tcase_add_test(t, test_removal_must_leave_a_running_majority);
	tcase_add_loop_test(t, test_step_follows_from_the_members, 0,
	    sizeof(steps) / sizeof(steps[0]));
	tcase_add_loop_test(t, test_wanted_number_follows_only_clients, 0,
	    sizeof(changes) / sizeof(changes[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
