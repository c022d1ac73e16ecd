/*
 * test_member_change.c - membership changes: their targets and their steps.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "raftd/host/group/member_change.h"
#include "tests/common/suite.h"

/* Create the voters 1..voters, followed by the learners. */
static void
make_config(struct config_entry *e, unsigned voters, unsigned learners)
{
	memset(e, 0, sizeof(*e));
	for (unsigned i = 0; i < voters + learners; i++) {
		e->config.member[i].id = i + 1;
		e->config.member[i].voter = i < voters ? RAFT_VOTER_NEW : 0;
		(void)snprintf(e->address[i], HOST_ADDR_MAX, "unix:/%u", i + 1);
	}
	e->config.count = voters + learners;
}

static struct change
add(uint64_t id)
{
	struct change c = {.op = CHANGE_ADD, .id = id};

	(void)snprintf(
	    c.address, sizeof(c.address), "unix:/%llu", (unsigned long long)id);
	return c;
}

static enum wire_status
get_target(
    const struct config_entry *now, struct change c, struct config_entry *t)
{
	struct wire_error err = {0};
	enum wire_status status = change_target(now, &c, t, &err);

	ck_assert(status == WIRE_OK || err.message[0] != '\0');
	return status;
}

static bool
is_voter(const struct config_entry *e, uint64_t id)
{
	int at = config_find_member(e, id);

	return at >= 0 && e->config.member[at].voter == RAFT_VOTER_NEW;
}

/* Check that the steps of a change lead exactly to its target. */
static void
assert_steps_reach(const struct config_entry *now, const struct config_entry *t)
{
	struct config_entry step, end;

	ck_assert_int_eq(change_enter(now, t, &step), 0);
	end = step;
	if (step.config.joint)
		change_leave(&step, &end);
	ck_assert_uint_eq(end.config.count, t->config.count);
	ck_assert(!end.config.joint);
	for (uint32_t i = 0; i < t->config.count; i++) {
		ck_assert_uint_eq(
		    end.config.member[i].id, t->config.member[i].id);
		ck_assert_uint_eq(
		    end.config.member[i].voter, t->config.member[i].voter);
		ck_assert_str_eq(end.address[i], t->address[i]);
		ck_assert(end.info[i].promote == t->info[i].promote);
		ck_assert(!end.info[i].leaving);
	}
	ck_assert_uint_eq(end.removed_count, t->removed_count);
	ck_assert_mem_eq(end.removed, t->removed, sizeof(end.removed));
}

START_TEST(test_added_member_starts_as_a_learner)
{
	struct config_entry now, t, step;

	make_config(&now, 3, 0);
	ck_assert_int_eq(get_target(&now, add(4), &t), WIRE_OK);
	ck_assert_int_eq(config_find_member(&t, 4), 3);
	ck_assert_uint_eq(t.config.member[3].voter, 0);
	ck_assert(t.info[3].promote);
	ck_assert_int_eq(change_enter(&now, &t, &step), 0);
	ck_assert(!step.config.joint);
	assert_steps_reach(&now, &t);
}
END_TEST

START_TEST(test_voters_change_through_a_joint_configuration)
{
	struct config_entry now, t, step;

	make_config(&now, 3, 1);
	ck_assert_int_eq(
	    get_target(
		&now, (struct change){.op = CHANGE_PROMOTE, .id = 4}, &t),
	    WIRE_OK);
	ck_assert_int_eq(change_enter(&now, &t, &step), 0);
	ck_assert(step.config.joint);
	ck_assert_uint_eq(step.config.member[3].voter, RAFT_VOTER_NEW);
	ck_assert_uint_eq(
	    step.config.member[0].voter, RAFT_VOTER_NEW | RAFT_VOTER_OLD);
	assert_steps_reach(&now, &t);
}
END_TEST

START_TEST(test_removed_voter_stays_during_the_joint_phase)
{
	struct config_entry now, t, step;

	make_config(&now, 3, 0);
	ck_assert_int_eq(
	    get_target(&now, (struct change){.op = CHANGE_REMOVE, .id = 1}, &t),
	    WIRE_OK);
	ck_assert_int_eq(change_enter(&now, &t, &step), 0);
	ck_assert_int_eq(config_find_member(&step, 1), 0);
	ck_assert_uint_eq(step.config.member[0].voter, RAFT_VOTER_OLD);
	ck_assert(step.info[0].leaving);
	ck_assert(!config_was_removed(&step, 1));
	ck_assert(config_was_removed(&t, 1));
	assert_steps_reach(&now, &t);
}
END_TEST

START_TEST(test_demoted_voter_stays_as_a_learner)
{
	struct config_entry now, t;

	make_config(&now, 3, 0);
	ck_assert_int_eq(
	    get_target(&now, (struct change){.op = CHANGE_DEMOTE, .id = 2}, &t),
	    WIRE_OK);
	ck_assert_int_eq(config_find_member(&t, 2), 1);
	ck_assert(!is_voter(&t, 2));
	ck_assert(!t.info[1].promote);
	assert_steps_reach(&now, &t);
}
END_TEST

START_TEST(test_replace_and_set_are_single_changes)
{
	struct config_entry now, t;
	struct change c = {.op = CHANGE_REPLACE, .id = 1, .with = 4};

	make_config(&now, 3, 2);
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_OK);
	ck_assert(
	    is_voter(&t, 4) && is_voter(&t, 2) && config_was_removed(&t, 1));
	ck_assert_int_eq(config_find_member(&t, 5), 3);
	assert_steps_reach(&now, &t);
	c = (struct change){.op = CHANGE_SET,
	    .ids = {2, 4},
	    .id_count = 2,
	    .keep = {5},
	    .keep_count = 1};
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_OK);
	ck_assert_uint_eq(t.config.count, 3);
	ck_assert(is_voter(&t, 2) && is_voter(&t, 4) && !is_voter(&t, 5));
	ck_assert(config_was_removed(&t, 1) && config_was_removed(&t, 3));
	assert_steps_reach(&now, &t);
}
END_TEST

START_TEST(test_impossible_changes_are_refused)
{
	struct config_entry now, t;
	struct change c = add(2);

	make_config(&now, 1, 1);
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
	c = add(3);
	memcpy(c.address, "unix:/1", 8);
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
	c = (struct change){.op = CHANGE_REMOVE, .id = 1};
	/* This is the last voter. */
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
	c.id = 7;
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
	c = (struct change){.op = CHANGE_PROMOTE, .id = 1};
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
	c = (struct change){.op = CHANGE_REPLACE, .id = 1, .with = 9};
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_CONDITION);
}
END_TEST

START_TEST(test_ids_are_never_reused)
{
	struct config_entry e, t;

	make_config(&e, 1, 0);
	/*
	 * Remove many more members than the configuration lists individually.
	 */
	for (uint64_t id = 2; id < 300; id++) {
		ck_assert_int_eq(get_target(&e, add(id), &t), WIRE_OK);
		e = t;
		ck_assert_int_eq(
		    get_target(
			&e, (struct change){.op = CHANGE_REMOVE, .id = id}, &t),
		    WIRE_OK);
		e = t;
		for (uint64_t old = 2; old <= id; old++)
			ck_assert(config_was_removed(&e, old));
		ck_assert(!config_was_removed(&e, id + 1));
		ck_assert(!config_was_removed(&e, 1));
	}
	ck_assert_int_eq(get_target(&e, add(5), &t), WIRE_CONDITION);
	ck_assert_int_eq(get_target(&e, add(299), &t), WIRE_CONDITION);
	ck_assert_int_eq(get_target(&e, add(300), &t), WIRE_OK);
}
END_TEST

START_TEST(test_joint_configuration_must_fit_the_member_limit)
{
	struct config_entry now, t, step;
	struct change c = {.op = CHANGE_SET, .id_count = 8};

	make_config(&now, 8, 8);
	for (unsigned i = 0; i < 8; i++)
		c.ids[i] = i + 9;
	ck_assert_int_eq(get_target(&now, c, &t), WIRE_OK);
	ck_assert_int_eq(change_enter(&now, &t, &step), 0);
	ck_assert_uint_eq(step.config.count, 16);
	assert_steps_reach(&now, &t);
	ck_assert_int_eq(get_target(&now, add(17), &t), WIRE_CONDITION);
}
END_TEST

START_TEST(test_configuration_reads_back_completely)
{
	struct config_entry e, back;
	struct mp_buf a, b;

	make_config(&e, 2, 1);
	e.info[2].promote = true;
	e.info[1].leaving = true;
	e.info[0].priority = 7;
	memcpy(e.info[0].name, "one", 4);
	memcpy(e.info[2].zone, "north", 6);
	e.removed[0] = 9;
	e.removed[1] = 11;
	e.removed_count = 2;
	e.removed_floor = 5;
	mp_buf_init(&a);
	mp_buf_init(&b);
	config_put(&a, &e);
	ck_assert_int_eq(config_read(mp_span(a.data, a.len), &back), 0);
	ck_assert_mem_eq(&e, &back, sizeof(e));
	config_put(&b, &back);
	ck_assert_uint_eq(a.len, b.len);
	ck_assert_mem_eq(a.data, b.data, a.len);
	mp_buf_release(&a);
	mp_buf_release(&b);
}
END_TEST

/*
 * Read the change [{"op": op, key: n}].
 */
static enum wire_status
read_op(const char *op, const char *key, uint64_t n, struct change *c)
{
	struct wire_error err = {0};
	enum wire_status status;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "op", op);
	mp_put_kv_u64(&b, key, n);
	status = change_read(mp_span(b.data, b.len), c, &err);
	mp_buf_release(&b);
	return status;
}

START_TEST(test_tune_keeps_the_role)
{
	struct change c = {.op = CHANGE_TUNE, .has_priority = true};
	struct config_entry now, t;

	c.info.priority = 5;
	make_config(&now, 2, 1);
	now.info[2].promote = true;
	for (uint64_t id = 1; id <= 3; id++) {
		c.id = id;
		ck_assert_int_eq(get_target(&now, c, &t), WIRE_OK);
		ck_assert_uint_eq(t.info[id - 1].priority, 5);
		ck_assert(
		    is_voter(&t, 1) && is_voter(&t, 2) && !is_voter(&t, 3));
		ck_assert(t.info[2].promote);
	}
}
END_TEST

START_TEST(test_change_request_is_parsed)
{
	struct change c;

	ck_assert_int_eq(read_op("remove", "id", 3, &c), WIRE_OK);
	ck_assert_int_eq(c.op, CHANGE_REMOVE);
	ck_assert_uint_eq(c.id, 3);
	ck_assert_int_eq(read_op("remove", "id", 0, &c), WIRE_USAGE);
	ck_assert_int_eq(read_op("remove", "with", 3, &c), WIRE_USAGE);
	ck_assert_int_eq(read_op("replace", "id", 3, &c), WIRE_USAGE);
	ck_assert_int_eq(read_op("add", "id", 3, &c), WIRE_USAGE);
	ck_assert_int_eq(read_op("set", "id", 3, &c), WIRE_USAGE);
	ck_assert_int_eq(read_op("conquer", "id", 3, &c), WIRE_USAGE);
}
END_TEST

/*
 * Read the change [{"op": "remove", "id": 3, key: word}].
 */
static enum wire_status
read_word(const char *key, const char *word, struct change *c)
{
	struct wire_error err = {0};
	enum wire_status status;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_str(&b, "op", "remove");
	mp_put_kv_u64(&b, "id", 3);
	mp_put_kv_str(&b, key, word);
	status = change_read(mp_span(b.data, b.len), c, &err);
	mp_buf_release(&b);
	return status;
}

START_TEST(test_mode_and_until_of_a_change_are_parsed)
{
	struct change c;

	ck_assert_int_eq(read_op("remove", "id", 3, &c), WIRE_OK);
	ck_assert_int_eq(c.mode, CHANGE_AS_STARTED);
	ck_assert(!c.entered);
	ck_assert_int_eq(read_word("mode", "safe", &c), WIRE_OK);
	ck_assert_int_eq(c.mode, CHANGE_SAFE);
	ck_assert_int_eq(read_word("mode", "early-vote", &c), WIRE_OK);
	ck_assert_int_eq(c.mode, CHANGE_EARLY_VOTE);
	ck_assert_int_eq(read_word("mode", "no-joint", &c), WIRE_OK);
	ck_assert_int_eq(c.mode, CHANGE_NO_JOINT);
	ck_assert_int_eq(read_word("mode", "swift", &c), WIRE_USAGE);
	ck_assert_int_eq(read_word("until", "entered", &c), WIRE_OK);
	ck_assert(c.entered);
	ck_assert_int_eq(read_word("until", "complete", &c), WIRE_OK);
	ck_assert(!c.entered);
	ck_assert_int_eq(read_word("until", "tomorrow", &c), WIRE_USAGE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("member_change");
	TCase *t = tcase_create("plan");

	tcase_add_test(t, test_added_member_starts_as_a_learner);
	tcase_add_test(t, test_voters_change_through_a_joint_configuration);
	tcase_add_test(t, test_removed_voter_stays_during_the_joint_phase);
	tcase_add_test(t, test_demoted_voter_stays_as_a_learner);
	tcase_add_test(t, test_replace_and_set_are_single_changes);
	tcase_add_test(t, test_impossible_changes_are_refused);
	tcase_add_test(t, test_ids_are_never_reused);
	tcase_add_test(t, test_joint_configuration_must_fit_the_member_limit);
	tcase_add_test(t, test_configuration_reads_back_completely);
	tcase_add_test(t, test_tune_keeps_the_role);
	tcase_add_test(t, test_change_request_is_parsed);
	tcase_add_test(t, test_mode_and_until_of_a_change_are_parsed);
	suite_add_tcase(s, t);
	return run_suite(s);
}
