/*
 * test_kafka_batch.c - read the records in batches of Kafka clients.
 */
#include <check.h>
#include <errno.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <string.h>
#include <zstd.h>

#include "raftctl/command/topics/tail/kafka_batch.h"
#include "tests/common/suite.h"

/* Two records: key "k" with value "one", and a null value without a key. */
static const uint8_t records[] = {
    /* length 10, attributes, age 0, place 0, key, value, no headers */
    20, 0, 0, 0, 2, 'k', 6, 'o', 'n', 'e', 0,
    /* length 6, attributes, age 1, place 1, null, null, no headers */
    12, 0, 2, 2, 1, 1, 0};

static uint8_t batch[512];
static char seen[64];

static size_t
make_batch(uint8_t codec, const void *content, size_t len)
{
	memset(batch, 0, sizeof(batch));
	batch[11] = (uint8_t)(61 + len - 12);
	batch[16] = 2;
	batch[22] = codec;
	batch[60] = 2;
	memcpy(batch + 61, content, len);
	return 61 + len;
}

static int
add_record(
    void *ctx, uint64_t place, int64_t time, const struct batch_record *r)
{
	const struct mp_span value =
	    r->value.p != NULL ? r->value : mp_span("", 0);
	size_t len = strlen(seen);

	(void)ctx, (void)time;
	(void)snprintf(seen + len, sizeof(seen) - len, "%d=%.*s;", (int)place,
	    (int)value.len, (const char *)value.p);
	return -1;
}

START_TEST(test_records_are_returned_in_order)
{
	size_t len = make_batch(0, records, sizeof(records));

	seen[0] = '\0';
	ck_assert_int_eq(
	    read_kafka_batch(mp_span(batch, len), 2, add_record, NULL), -1);
	ck_assert_str_eq(seen, "0=one;1=;");
}
END_TEST

START_TEST(test_record_gets_no_offset_of_another_batch)
{
	size_t len = make_batch(0, records, sizeof(records));

	batch[61 + 14] = 2 * 50; /* place of the second record */
	seen[0] = '\0';
	ck_assert_int_eq(
	    read_kafka_batch(mp_span(batch, len), 2, add_record, NULL), -1);
	ck_assert_int_eq(
	    read_kafka_batch(mp_span(batch, len), 51, add_record, NULL), -1);
	ck_assert_int_eq(
	    read_kafka_batch(mp_span(batch, len), 50, add_record, NULL),
	    -EBADMSG);
	ck_assert_str_eq(seen, "0=one;1=;0=one;50=;");
}
END_TEST

static size_t
pack(uint8_t codec, uint8_t *to, size_t room)
{
	const char *from = (const char *)records;

	switch (codec) {
	case 2:
		ck_assert_int_eq(
		    snappy_compress(from, sizeof(records), (char *)to, &room),
		    SNAPPY_OK);
		return room;
	case 3:
		return LZ4F_compressFrame(
		    to, room, records, sizeof(records), NULL);
	default:
		return ZSTD_compress(to, room, records, sizeof(records), 1);
	}
}

START_TEST(test_compressed_records_are_read)
{
	uint8_t packed[256];
	size_t len;

	for (uint8_t codec = 2; codec <= 4; codec++) {
		len = make_batch(
		    codec, packed, pack(codec, packed, sizeof(packed)));
		seen[0] = '\0';
		ck_assert_int_eq(
		    read_kafka_batch(mp_span(batch, len), 2, add_record, NULL),
		    -1);
		ck_assert_str_eq(seen, "0=one;1=;");
		/* A truncated batch is refused, even if its length field
		 * matches. */
		batch[11]--;
		ck_assert_int_eq(read_kafka_batch(mp_span(batch, len - 1), 2,
				     add_record, NULL),
		    -EBADMSG);
	}
	len = make_batch(5, records, sizeof(records));
	ck_assert_int_eq(
	    read_kafka_batch(mp_span(batch, len), 2, add_record, NULL),
	    -ENOTSUP);
}
END_TEST

START_TEST(test_damaged_batch_is_read_safely)
{
	size_t len = make_batch(0, records, sizeof(records));

	for (size_t i = 0; i < len; i++)
		for (int bit = 0; bit < 8; bit++) {
			batch[i] ^= (uint8_t)(1 << bit);
			seen[0] = '\0';
			(void)read_kafka_batch(
			    mp_span(batch, len), 2, add_record, NULL);
			batch[i] ^= (uint8_t)(1 << bit);
		}
	ck_assert_int_eq(
	    read_kafka_batch(mp_span("text", 4), 2, add_record, NULL),
	    -EBADMSG);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("kafka_batch");
	TCase *tc = tcase_create("recordbatch");

	tcase_add_test(tc, test_records_are_returned_in_order);
	tcase_add_test(tc, test_record_gets_no_offset_of_another_batch);
	tcase_add_test(tc, test_compressed_records_are_read);
	tcase_add_test(tc, test_damaged_batch_is_read_safely);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
