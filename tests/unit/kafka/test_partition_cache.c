/*
 * test_partition_cache.c - the cache of the records of topics.
 */
#include <check.h>
#include <string.h>

#include "raftd/kafka/kafka.h"
#include "tests/common/suite.h"

/* Add a record of the topic, and return its retention time in the cache. */
static uint64_t
add(struct kafka *k, const char *record, uint64_t rev)
{
	const struct mp_span topic = mp_span("t", 1);

	ck_assert(
	    partitions_add(k, topic, mp_span(record, strlen(record)), rev, 1));
	return partitions_find(k, topic)->layout.settings.retention_ms;
}

START_TEST(test_older_record_does_not_replace_a_newer_one)
{
	static struct kafka k;

	ck_assert_uint_eq(add(&k, "2000 0 1=2", 20), 2000);
	ck_assert_uint_eq(add(&k, "1000 0 1=2", 10), 2000);
	ck_assert_uint_eq(add(&k, "3000 0 1=2", 30), 3000);
	partitions_close(&k);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("partition_cache");
	TCase *t = tcase_create("cache");

	tcase_add_test(t, test_older_record_does_not_replace_a_newer_one);
	suite_add_tcase(s, t);
	return run_suite(s);
}
