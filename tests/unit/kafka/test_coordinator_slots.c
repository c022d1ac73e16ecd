/*
 * test_coordinator_slots.c - moves of coordinator slots between stream groups.
 * The test acts as raftd.
 */
#include <check.h>

#include "raftd/kafka/consumers/reader_names.h"
#include "raftd/kafka/kafka.h"
#include "tests/common/recorded_calls.h"
#include "tests/common/suite.h"

#define REV 7

static struct kafka kafka;
static char record[COORDINATOR_SLOTS * 2]; /* of the last write */

/* Let the gateway see a new stream group that its server leads. */
static void
add_group(uint32_t group)
{
	kafka.cluster.streams[kafka.cluster.groups++] =
	    (struct streams){.group = group, .has_replica = true, .leader = 1};
	kafka.cluster.last_group = group;
}

static void
open_kafka(void)
{
	memset(&kafka, 0, sizeof(kafka));
	recorded_open(&kafka.process, &kafka_service);
	timer_stop(kafka.cluster.timer);
	kafka.cluster.self = 1;
	add_group(2);
}

static void
answer_no_readers(void)
{
	struct mp_buf b = {0};

	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "more", false);
	mp_put_str(&b, "readers");
	mp_put_array(&b, 0);
	answer(find_call("stream.positions"), &b);
}

static void
accept_write(uint64_t rev)
{
	struct seen_call *put = find_call("put");
	struct mp_buf b = {0};
	struct mp_span value;
	struct mp_cur c;
	uint32_t count;

	ck_assert_ptr_nonnull(put);
	c = mp_cur(put->params.data, put->params.len);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	ck_assert_int_eq(mp_skip(&c), 0);
	ck_assert_int_eq(mp_read_bytes(&c, &value), 0);
	ck_assert_uint_lt(value.len, sizeof(record));
	memcpy(record, value.p, value.len);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "succeeded", true);
	mp_put_kv_u64(&b, "rev", rev);
	answer(put, &b);
}

/* Run the two polls of a move.  Return false if no move begins. */
static bool
move_slots(uint64_t rev)
{
	slots_rebalance(&kafka);
	slots_rebalance(&kafka);
	if (find_call("stream.positions") == NULL)
		return false;
	answer_no_readers();
	accept_write(rev);
	return true;
}

static void
read_record(uint64_t rev)
{
	slots_read(&kafka, mp_span(record, strlen(record)), rev);
}

static unsigned
count_slots(uint32_t group)
{
	unsigned count = 0;

	for (unsigned i = 0; i < COORDINATOR_SLOTS; i++)
		count += kafka.slots.group[i] == group;
	return count;
}

/* Otherwise it would move slots that group 3 may already use. */
START_TEST(test_next_move_waits_for_the_record_of_the_last)
{
	add_group(3);
	ck_assert(move_slots(REV));
	add_group(4);
	ck_assert(!move_slots(REV + 1));
	slots_read(&kafka, mp_span(NULL, 0), 0);
	ck_assert(!move_slots(REV + 1));
	read_record(REV);
	ck_assert(move_slots(REV + 1));
	read_record(REV + 1);
	ck_assert_uint_eq(count_slots(3), COORDINATOR_SLOTS / 2);
	ck_assert_uint_eq(count_slots(4), COORDINATOR_SLOTS / 4);
}
END_TEST

START_TEST(test_slots_stay_closed_until_the_record_arrives)
{
	const struct mp_span consumers = mp_span("c", 1);

	add_group(3);
	ck_assert(move_slots(REV));
	slots_read(&kafka, mp_span(NULL, 0), 0);
	ck_assert(slots_is_closed(&kafka, consumers));
	read_record(REV);
	ck_assert(!slots_is_closed(&kafka, consumers));
}
END_TEST

START_TEST(test_empty_name_has_the_slot_of_its_reader)
{
	const struct mp_span empty = mp_span("", 0);

	ck_assert_uint_eq(
	    coordinator_slot(reader_of_group(empty)), coordinator_slot(empty));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("coordinator_slots");
	TCase *t = tcase_create("moves");

	tcase_add_checked_fixture(t, open_kafka, recorded_close);
	tcase_add_test(t, test_next_move_waits_for_the_record_of_the_last);
	tcase_add_test(t, test_slots_stay_closed_until_the_record_arrives);
	tcase_add_test(t, test_empty_name_has_the_slot_of_its_reader);
	suite_add_tcase(s, t);
	return run_suite(s);
}
