/*
 * test_stream_fences.c - generations of readers, and the limits for positions
 * and producers.
 */
#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

static void
setup(void)
{
	start_group();
	MUST("stream.create", "p cleanup", STREAM_CLEANUP_DELETE);
	subject = "reader";
}

static bool
succeeded(void)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	struct mp_map m;
	bool yes;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_bool(&m, "succeeded", &yes), 0);
	return yes;
}

static bool
commit(int offset, int generation)
{
	MUST("stream.commit", "c generation", offset, generation);
	return succeeded();
}

/* ---- generations --------------------------------------------------------- */

START_TEST(test_each_write_fences_earlier_generations)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert(commit(10, 1));
	if (_i == 0)
		MUST("stream.members", "d generation", 2);
	else if (_i == 1)
		MUST("stream.fence", "generation", 2);
	else
		ck_assert(commit(10, 2));
	ck_assert(!commit(11, 1));
	MUST("stream.commit", "c generation owner transaction timeout_ms", 11,
	    1, "a", 5, 1000);
	ck_assert(!succeeded());
	MUST("stream.members", "e generation", 1);
	ck_assert(!succeeded());
	MUST("stream.forget", "generation", 1);
	ck_assert(!succeeded());
	ck_assert_uint_eq(f->txns, 0);
	ck_assert_uint_eq(f->reader[0]->position[0]->offset, 10);
	ck_assert(commit(12, 2));
	ck_assert(commit(13, 0));
}
END_TEST

START_TEST(test_generation_outlasts_its_reader)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert(commit(10, 1));
	MUST("stream.forget", "generation", 2);
	ck_assert(!commit(11, 1));
	ck_assert_uint_eq(f->readers, 0);
	ck_assert(commit(0, 0));
	ck_assert(!commit(11, 1));
}
END_TEST

START_TEST(test_fence_affects_no_other_existing_reader)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert(commit(10, 1));
	subject = "other";
	MUST("stream.fence", "generation", 2);
	ck_assert_uint_eq(f->readers, 1);
	subject = "reader";
	ck_assert(commit(11, 1));
}
END_TEST

START_TEST(test_fence_for_all_readers_succeeds_once)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert(commit(10, 1));
	subject = "";
	for (int i = 0; i < 2; i++) {
		MUST("stream.fence", "generation", 5);
		ck_assert_int_eq(succeeded(), i == 0);
	}
	subject = "other";
	ck_assert(commit(10, 7));
	subject = "reader";
	ck_assert(!commit(11, 4));
	ck_assert(commit(11, 5));
}
END_TEST

START_TEST(test_generation_rises_in_limited_steps)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert(commit(10, 1));
	ck_assert(!commit(11, STREAM_GENERATION_STEP + 2));
	ck_assert_int_eq(replied("generation"), 1);
	ck_assert(commit(11, STREAM_GENERATION_STEP + 1));
}
END_TEST

/* ---- positions ----------------------------------------------------------- */

/* Commit one offset for `count` partitions of a topic. */
static enum wire_status
commit_many(const char *topic, uint32_t count, uint64_t offset)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, subject);
	mp_put_array(b, count);
	for (uint32_t i = 0; i < count; i++) {
		mp_put_array(b, 4);
		mp_put_str(b, topic);
		mp_put_u64(b, i);
		mp_put_u64(b, offset);
		mp_put_str(b, "");
	}
	return apply_last("stream.commit");
}

START_TEST(test_deleted_positions_do_not_count)
{
	set_level(_i == 0 ? FSM_LEVEL_FENCES : FSM_LEVEL_BOUNDS);
	ck_assert_int_eq(commit_many("old", STREAM_POSITIONS_MAX, 1), WIRE_OK);
	ck_assert_int_eq(
	    commit_many("old", STREAM_POSITIONS_MAX, STREAM_NO_POSITION),
	    WIRE_OK);
	ck_assert_uint_eq(
	    f->reader[0]->positions, _i == 0 ? 0 : STREAM_POSITIONS_MAX);
	set_level(FSM_LEVEL_FENCES);
	ck_assert_int_eq(commit_many("new", 1, 1), WIRE_OK);
	ck_assert_uint_eq(f->reader[0]->positions, 1);
}
END_TEST

START_TEST(test_commit_that_does_not_fit_changes_nothing)
{
	set_level(FSM_LEVEL_FENCES);
	ck_assert_int_eq(commit_many("t", 1, 1), WIRE_OK);
	ck_assert_int_eq(
	    commit_many("u", STREAM_POSITIONS_MAX - 1, 1), WIRE_OK);
	ck_assert_int_eq(commit_many("t", 2, 2), WIRE_BUSY);
	ck_assert_uint_eq(f->reader[0]->position[0]->offset, 1);
	ck_assert_int_eq(commit_many("t", 2, STREAM_NO_POSITION), WIRE_OK);
}
END_TEST

/* ---- producers ----------------------------------------------------------- */

/* Store a batch for each of the producers 1 to `count`, without the log. */
static void
add_producers(struct stream_part *p, uint32_t count)
{
	struct stream_args a = {.count = 1};

	for (a.producer = 1; a.producer <= count; a.producer++) {
		f->time++;
		if (stream_store_batch(f, p, &a, 0) < 0)
			ck_abort();
	}
}

static bool
knows_producer(const struct stream_part *p, uint64_t id)
{
	const struct stream_args a = {.producer = id, .count = 1};
	uint64_t offset;

	return stream_check_batch(p, &a, &offset) != NULL;
}

START_TEST(test_full_partition_forgets_its_oldest_producer)
{
	const uint32_t max =
	    _i == 0 ? STREAM_PRODUCERS_OWN : STREAM_PRODUCERS_MAX;

	set_level(_i == 0 ? FSM_LEVEL_BOUNDS : FSM_LEVEL_FENCES);
	add_producers(part(), max + 1);
	ck_assert_uint_eq(part()->producers, max);
	ck_assert(!knows_producer(part(), 1));
	ck_assert(knows_producer(part(), 2));
}
END_TEST

/* A cost that grows with the number of producers would exceed the timeout. */
START_TEST(test_full_partition_replaces_producers_quickly)
{
	const uint32_t count = 8 * STREAM_PRODUCERS_MAX;

	set_level(FSM_LEVEL_FENCES);
	add_producers(part(), count);
	ck_assert(!knows_producer(part(), count - STREAM_PRODUCERS_MAX));
	ck_assert(knows_producer(part(), count - STREAM_PRODUCERS_MAX + 1));
}
END_TEST

START_TEST(test_new_batch_makes_its_producer_the_youngest)
{
	add_producers(part(), STREAM_PRODUCERS_OWN);
	add_producers(part(), 1);
	set_level_of(f, FSM_LEVEL_BOUNDS);
	ck_assert_int_eq(stream_store_batch(f, part(),
			     &(struct stream_args){.producer = 9999}, 0),
	    0);
	ck_assert(knows_producer(part(), 1) && !knows_producer(part(), 2));
}
END_TEST

START_TEST(test_partitions_share_the_room_for_more_producers)
{
	const uint32_t each =
	    STREAM_PRODUCERS_OWN + STREAM_PRODUCERS_SHARED / 8;

	set_level(FSM_LEVEL_FENCES);
	for (uint32_t i = 1; i <= 8; i++)
		add_producers(stream_part_new(f, f->topic[0], i), each);
	ck_assert_uint_eq(f->topic[0]->part[8]->producers, each);
	add_producers(part(), STREAM_PRODUCERS_OWN + 1);
	ck_assert(!knows_producer(part(), 1));

	stream_ops.advance(f, ++f->applied, f->time + STREAM_IDLE_MS);
	ck_assert_uint_eq(f->topic[0]->part[8]->producers, 0);
	add_producers(part(), STREAM_PRODUCERS_OWN + 1);
	ck_assert_uint_eq(part()->producers, STREAM_PRODUCERS_OWN + 1);
}
END_TEST

/* ---- expiry -------------------------------------------------------------- */

#define HOUR_MS 3600000

START_TEST(test_idle_producers_expire_from_level_15_on)
{
	set_level(_i == 0 ? FSM_LEVEL_TIMERS : FSM_LEVEL_YEARS);
	subject = "t";
	MUST("stream.append", "# d producer epoch seq", 0, 1, 0, 0);
	pass_time(HOUR_MS);
	MUST("stream.append", "# d producer epoch seq", 0, 2, 0, 0);
	pass_time(STREAM_IDLE_MS - HOUR_MS);
	ck_assert_int_eq(knows_producer(part(), 1), _i == 0);
	ck_assert(knows_producer(part(), 2));
}
END_TEST

START_TEST(test_only_the_reader_of_a_topic_stays)
{
	static const char *const others[] = {"t", "tt@a", "u@a", "u@b", "t@b"};

	set_level(_i == 0 ? FSM_LEVEL_TIMERS : FSM_LEVEL_YEARS);
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
		subject = others[i];
		ck_assert_int_eq(commit_many(i < 3 ? "t" : "u", 1, 5), WIRE_OK);
	}
	ck_assert(commit(5, 0)); /* t@b reads two topics */
	subject = "t@a";
	ck_assert(commit(5, 0));
	pass_time(100 * STREAM_IDLE_MS);
	ck_assert_uint_eq(f->readers, _i);
	ck_assert_int_eq(stream_reader(f, mp_span("t@a", 3)) != NULL, _i);
	subject = "t";
	MUST("stream.delete", "topic_id", 0);
	ck_assert_uint_eq(f->readers, 0);
}
END_TEST

START_TEST(test_commit_can_keep_positions_for_longer)
{
	set_level(FSM_LEVEL_KEEP);
	MUST("stream.commit", "c keep_ms", 5, 2000000000);
	MUST("stream.commit", "c keep_ms", 6, 1);
	pass_time(2000000000 - 1);
	ck_assert_uint_eq(f->readers, 1);
	pass_time(HOUR_MS);
	ck_assert_uint_eq(f->readers, 0);
}
END_TEST

/* ---- the size limit ------------------------------------------------------ */

START_TEST(test_append_can_refuse_to_exceed_the_size_limit)
{
	uint64_t size;

	set_level(FSM_LEVEL_YEARS);
	subject = "t";
	MUST("stream.append", "# d fit", 0, 1);
	size = f->bytes;
	f->retention.bytes = replica->retention.bytes = 2 * size;
	MUST("stream.append", "# d fit", 0, 1);
	ck_assert(succeeded());
	MUST("stream.append", "# d fit", 0, 1);
	ck_assert(!succeeded());
	ck_assert_uint_eq(f->bytes, 2 * size);
	MUST("stream.append", "# d fit", 0, 0);
	ck_assert_int_eq(replied("offset"), 2);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_fences");
	TCase *tc = tcase_create("stream_fences");

	tcase_add_checked_fixture(tc, setup, stop_group);
	tcase_set_timeout(tc, 60);
	tcase_add_loop_test(
	    tc, test_each_write_fences_earlier_generations, 0, 3);
	tcase_add_test(tc, test_generation_outlasts_its_reader);
	tcase_add_test(tc, test_fence_affects_no_other_existing_reader);
	tcase_add_test(tc, test_fence_for_all_readers_succeeds_once);
	tcase_add_test(tc, test_generation_rises_in_limited_steps);
	tcase_add_loop_test(tc, test_deleted_positions_do_not_count, 0, 2);
	tcase_add_test(tc, test_commit_that_does_not_fit_changes_nothing);
	tcase_add_loop_test(
	    tc, test_full_partition_forgets_its_oldest_producer, 0, 2);
	tcase_add_test(tc, test_full_partition_replaces_producers_quickly);
	tcase_add_test(tc, test_new_batch_makes_its_producer_the_youngest);
	tcase_add_test(tc, test_partitions_share_the_room_for_more_producers);
	tcase_add_loop_test(
	    tc, test_idle_producers_expire_from_level_15_on, 0, 2);
	tcase_add_loop_test(tc, test_only_the_reader_of_a_topic_stays, 0, 2);
	tcase_add_test(tc, test_commit_can_keep_positions_for_longer);
	tcase_add_test(tc, test_append_can_refuse_to_exceed_the_size_limit);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
