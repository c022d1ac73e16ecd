/*
 * test_kafka_errors.c - temporary errors of raftd become codes that Kafka
 * clients retry.
 */
#include <check.h>

#include "raftd/kafka/protocol/kafka_errors.h"
#include "tests/common/suite.h"

static const enum wire_status temporary[] = {WIRE_NO_LEADER, WIRE_NO_QUORUM,
    WIRE_UNREACHABLE, WIRE_STOPPING, WIRE_NOT_APPLIED, WIRE_BUSY, WIRE_NOSPACE,
    WIRE_UNKNOWN, WIRE_TIMEOUT, WIRE_SESSION};

#define TEMPORARY ((int)(sizeof(temporary) / sizeof(temporary[0])))

START_TEST(test_consumer_retries_a_read)
{
	const struct wire_error e = {.status = temporary[_i]};

	ck_assert_int_eq(
	    kafka_read_error(kafka_error_of(&e)), KAFKA_NOT_LEADER);
}
END_TEST

START_TEST(test_consumer_retries_a_commit)
{
	const struct wire_error e = {.status = temporary[_i]};
	const enum kafka_error code = kafka_group_error_of(&e);

	ck_assert(code == KAFKA_NOT_COORDINATOR ||
		  code == KAFKA_COORDINATOR_NOT_AVAILABLE);
}
END_TEST

START_TEST(test_permanent_read_errors_are_kept)
{
	static const enum kafka_error kept[] = {KAFKA_NONE,
	    KAFKA_OFFSET_OUT_OF_RANGE, KAFKA_UNKNOWN_TOPIC,
	    KAFKA_TOPIC_AUTHORIZATION_FAILED};

	for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++)
		ck_assert_int_eq(kafka_read_error(kept[i]), kept[i]);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("kafka_errors");
	TCase *t = tcase_create("codes");

	tcase_add_loop_test(t, test_consumer_retries_a_read, 0, TEMPORARY);
	tcase_add_loop_test(t, test_consumer_retries_a_commit, 0, TEMPORARY);
	tcase_add_test(t, test_permanent_read_errors_are_kept);
	suite_add_tcase(s, t);
	return run_suite(s);
}
