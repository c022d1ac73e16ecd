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

/* Return an item of the list "if" or "then" of the open transaction. */
static struct mp_map
txn_item(const char *list, unsigned index)
{
	const struct seen_call *txn = find_call("txn");
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;

	ck_assert_ptr_nonnull(txn);
	c = mp_cur(txn->params.data, txn->params.len);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, list, &c), 0);
	ck_assert_int_eq(mp_read_array(&c, &count), 0);
	ck_assert_uint_lt(index, count);
	for (unsigned i = 0; i <= index; i++)
		ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	return m;
}

static void
accept_write(uint64_t rev)
{
	struct mp_map put = txn_item("then", 0);
	struct mp_buf b = {0};
	struct mp_span value;
	struct mp_cur c;

	ck_assert_int_eq(mp_get(&put, "put", &c), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &put), 0);
	ck_assert_int_eq(
	    mp_get_bytes(&put, "value", &value, sizeof(record) - 1), 0);
	memcpy(record, value.p, value.len);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "succeeded", true);
	mp_put_kv_u64(&b, "rev", rev);
	answer(find_call("txn"), &b);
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

/* `raftsnap load` may have stored offsets after the query. */
START_TEST(test_move_requires_the_settings_from_before_its_query)
{
	struct mp_map condition;
	struct mp_span key;
	uint64_t rev;

	add_group(3);
	kafka.cluster.settings = REV;
	slots_rebalance(&kafka);
	slots_rebalance(&kafka);
	kafka.cluster.settings = REV + 1;
	answer_no_readers();
	condition = txn_item("if", 1);
	ck_assert_int_eq(mp_get_bytes(&condition, "key", &key, SIZE_MAX), 0);
	ck_assert(mp_span_eq(key, SETTINGS_KEY));
	ck_assert_int_eq(mp_get_u64(&condition, "rev", &rev), 0);
	ck_assert_uint_eq(rev, REV);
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
	tcase_add_test(
	    t, test_move_requires_the_settings_from_before_its_query);
	tcase_add_test(t, test_empty_name_has_the_slot_of_its_reader);
	suite_add_tcase(s, t);
	return run_suite(s);
}
