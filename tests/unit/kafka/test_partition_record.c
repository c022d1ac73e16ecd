/*
 * test_partition_record.c - the record with the location of a topic's
 * partitions.
 */
#include <check.h>
#include <errno.h>
#include <string.h>

#include "raftctl/lib/records/partition_record.h"
#include "tests/common/suite.h"

static int
read_text(const char *text, struct partition_record *p)
{
	return partition_record_read(mp_span(text, strlen(text)), p);
}

START_TEST(test_partitions_use_the_groups_in_turn)
{
	static const uint32_t first[] = {4, 7, 3}, later[] = {9};
	static const uint32_t want[] = {4, 7, 3, 4, 7, 9, 9};
	struct mp_buf b;
	struct partition_record p;

	mp_buf_init(&b);
	partition_record_begin(
	    &b, &(struct topic_settings){
		    .retention_ms = 3600000, .tombstone_ms = TOPIC_DAY_MS});
	partition_record_add(&b, 5, first, 3);
	partition_record_add(&b, 2, later, 1);
	ck_assert_mem_eq(b.data, "3600000 0 5=4,7,3 2=9", b.len);
	ck_assert_int_eq(partition_record_read(mp_span(b.data, b.len), &p), 0);
	ck_assert_uint_eq(p.settings.retention_ms, 3600000);
	ck_assert_uint_eq(p.settings.retention_bytes, 0);
	ck_assert_uint_eq(p.parts, 7);
	for (uint32_t i = 0; i < p.parts; i++)
		ck_assert_uint_eq(partition_record_group(&p, i), want[i]);
	partition_record_release(&p);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_invalid_record_is_refused)
{
	static const char *const bad[] = {"", " ", "0", "0 0", "0 0 ", "0 0 1",
	    "0 0 1=", "0 0 =2", "0 0 0=2", "0 0 1=2,", "0 0 1=2 ", "0 0 1=2 x",
	    "0 0 1=-2", "0 0 65537=2", "0 0 65536=2 1=2", "x 0 1=2",
	    "0 0 1=4294967296", "99999999999999999999 0 1=2"};
	struct partition_record p;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		ck_assert_msg(
		    read_text(bad[i], &p) == -EBADMSG, "'%s'", bad[i]);
	ck_assert_int_eq(read_text("0 0 65536=2", &p), 0);
	partition_record_release(&p);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("partition_record");
	TCase *t = tcase_create("place");

	tcase_add_test(t, test_partitions_use_the_groups_in_turn);
	tcase_add_test(t, test_invalid_record_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
