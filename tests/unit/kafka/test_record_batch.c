/*
 * test_record_batch.c - encoding and checking of Kafka's numbers, strings,
 * arrays and record batches.
 */
#include <check.h>
#include <endian.h>
#include <string.h>

#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"

static struct mp_buf b;

static void
setup(void)
{
	mp_buf_init(&b);
}

static void
teardown(void)
{
	mp_buf_release(&b);
}

static struct mp_span
written_bytes(void)
{
	return mp_span(b.data, b.len);
}

/* ---- numbers, texts, lists ----------------------------------------------- */

START_TEST(test_written_values_read_back)
{
	struct mp_span text, none;
	struct kt_reader f;

	kt_put_i8(&b, -2);
	kt_put_i16(&b, -300);
	kt_put_i32(&b, 70000);
	kt_put_i64(&b, INT64_MIN);
	kt_put_str(&b, "topic");
	kt_put_str(&b, NULL);
	kt_put_bytes(&b, mp_span("", 0));
	f = kt_reader(written_bytes());
	ck_assert_int_eq(kt_i8(&f), -2);
	ck_assert_int_eq(kt_i16(&f), -300);
	ck_assert_int_eq(kt_i32(&f), 70000);
	ck_assert_int_eq(kt_i64(&f), INT64_MIN);
	text = kt_text(&f);
	ck_assert(mp_span_eq(text, "topic"));
	ck_assert_ptr_null(kt_text(&f).p);
	none = kt_bytes(&f);
	ck_assert_ptr_nonnull(none.p);
	ck_assert_uint_eq(none.len, 0);
	ck_assert(kt_done(&f));
}
END_TEST

START_TEST(test_read_stops_at_the_end)
{
	static const uint8_t text[] = {0, 5, 'a', 'b'};
	static const uint8_t negative[] = {0xff, 0xfe};
	struct kt_reader f = kt_reader(mp_span(text, sizeof(text)));

	ck_assert_uint_eq(kt_text(&f).len, 0);
	ck_assert(f.is_bad);
	ck_assert_int_eq(kt_i8(&f), 0);
	ck_assert(!kt_done(&f));
	f = kt_reader(mp_span(negative, sizeof(negative)));
	(void)kt_text(&f);
	ck_assert(f.is_bad);
}
END_TEST

START_TEST(test_list_longer_than_its_bytes_is_refused)
{
	static const uint8_t two[] = {0, 0, 0, 2, 1, 1, 1, 1};
	static const uint8_t null[] = {0xff, 0xff, 0xff, 0xff};
	struct kt_reader f = kt_reader(mp_span(two, sizeof(two)));

	ck_assert_int_eq(kt_count(&f, 2), 2);
	f = kt_reader(mp_span(two, sizeof(two)));
	ck_assert_int_eq(kt_count(&f, 3), 0);
	ck_assert(f.is_bad);
	f = kt_reader(mp_span(null, sizeof(null)));
	ck_assert_int_eq(kt_count(&f, 1), -1);
	ck_assert(kt_done(&f));
}
END_TEST

START_TEST(test_numbers_of_variable_length_are_encoded)
{
	static const uint8_t want[] = {
	    0xac, 0x02, 0x00, 0x01, 0x02, 0xf3, 0x01};

	kt_put_varint(&b, 300);
	kt_put_zigzag(&b, 0);
	kt_put_zigzag(&b, -1);
	kt_put_zigzag(&b, 1);
	kt_put_zigzag(&b, -122);
	ck_assert_uint_eq(b.len, sizeof(want));
	ck_assert_mem_eq(b.data, want, sizeof(want));
}
END_TEST

/* ---- batches ------------------------------------------------------------- */

#define TIME 1700000000000ull

/* Create a batch with this number of records. */
static void
make_batch(unsigned count)
{
	struct mp_buf values;

	mp_buf_init(&values);
	mp_put_array(&values, count);
	for (unsigned i = 0; i < count; i++)
		mp_put_bin(&values, "value", 5);
	ck_assert_int_eq(
	    batch_put_values(&b, mp_cur(values.data, values.len), 40, TIME), 0);
	mp_buf_release(&values);
}

/* Change a byte and correct the checksum. */
static enum kafka_error
read_changed(size_t at, uint8_t byte)
{
	struct batch out;
	uint32_t sum;

	b.data[at] = byte;
	sum = htobe32(crc32c(0, b.data + 21, b.len - 21));
	memcpy(b.data + 17, &sum, sizeof(sum));
	return batch_read(written_bytes(), &out);
}

START_TEST(test_created_batch_is_valid)
{
	struct batch out;

	make_batch(3);
	ck_assert_int_eq(batch_read(written_bytes(), &out), KAFKA_NONE);
	ck_assert_uint_eq(out.count, 3);
	ck_assert_uint_eq(out.time, TIME);
	ck_assert_int_eq(out.producer, -1);
	ck_assert_uint_eq(b.data[7], 40);
}
END_TEST

START_TEST(test_batch_is_sent_with_its_offset)
{
	static const uint8_t want[] = {0, 0, 0, 0, 0, 0, 1, 2};
	struct mp_buf served;
	struct batch out;

	make_batch(2);
	mp_buf_init(&served);
	batch_put_stored(&served, written_bytes(), 258);
	ck_assert_uint_eq(served.len, b.len);
	ck_assert_mem_eq(served.data, want, sizeof(want));
	ck_assert_mem_eq(served.data + 8, b.data + 8, b.len - 8);
	ck_assert_int_eq(
	    batch_read(mp_span(served.data, served.len), &out), KAFKA_NONE);
	mp_buf_release(&served);
}
END_TEST

START_TEST(test_damaged_batch_is_refused)
{
	struct batch out;

	make_batch(1);
	for (size_t i = 8; i < b.len; i++) {
		/* The server sets the epoch when it sends the batch. */
		if (i >= 12 && i < 16)
			continue;
		b.data[i] ^= 0x80;
		ck_assert_int_ne(batch_read(written_bytes(), &out), KAFKA_NONE);
		b.data[i] ^= 0x80;
	}
	for (size_t len = 0; len < b.len; len++)
		ck_assert_int_eq(batch_read(mp_span(b.data, len), &out),
		    KAFKA_CORRUPT_MESSAGE);
	mp_put_raw(&b, "x", 1);
	ck_assert_int_eq(
	    batch_read(written_bytes(), &out), KAFKA_CORRUPT_MESSAGE);
}
END_TEST

START_TEST(test_unsupported_batch_is_refused)
{
	make_batch(1);
	ck_assert_int_eq(read_changed(22, 4), KAFKA_NONE); /* zstd */
	ck_assert_int_eq(read_changed(22, 5), KAFKA_UNSUPPORTED_COMPRESSION);
	ck_assert_int_eq(read_changed(22, 0x20), KAFKA_INVALID_RECORD);
	ck_assert_int_eq(read_changed(22, 0x10), KAFKA_INVALID_RECORD);
	ck_assert_int_eq(read_changed(22, 0), KAFKA_NONE);
	/* Change the number of records. */
	ck_assert_int_eq(read_changed(60, 2), KAFKA_INVALID_RECORD);
	ck_assert_int_eq(read_changed(60, 0), KAFKA_INVALID_RECORD);
	ck_assert_int_eq(read_changed(60, 1), KAFKA_NONE);
	ck_assert_int_eq(read_changed(16, 1), KAFKA_UNSUPPORTED_FORMAT);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("record_batch");
	TCase *t = tcase_create("batch");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_written_values_read_back);
	tcase_add_test(t, test_read_stops_at_the_end);
	tcase_add_test(t, test_list_longer_than_its_bytes_is_refused);
	tcase_add_test(t, test_numbers_of_variable_length_are_encoded);
	tcase_add_test(t, test_created_batch_is_valid);
	tcase_add_test(t, test_batch_is_sent_with_its_offset);
	tcase_add_test(t, test_damaged_batch_is_refused);
	tcase_add_test(t, test_unsupported_batch_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
