/*
 * test_old_messages.c - messages of Kafka clients that do not support batches.
 *
 * python3-kafka 2.0 wrote these bytes.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/protocol/record_batch.h"
#include "tests/common/hex.h"
#include "tests/common/suite.h"

#define LEN_MAX 1000
#define TIME 1700000000000

/*
 * Each list has the key "k" with the value "one", and a message without key
 * whose value is "one" seven times.
 */
static const char *const lists[] = {
    /* version 0 */
    "000000000000000000000012dcd921640000000000016b000000036f6e65"
    "0000000000000001000000298a95bc660000ffffffff0000001b"
    "6f6e65206f6e65206f6e65206f6e65206f6e65206f6e65206f6e65",
    /* compressed with gzip */
    "000000000000000000000049306c2ea60001ffffffff0000003b1f8b08006fb4296b02ff"
    "63608003a13b371553c02cc66c20c19c9f970a95610462cdaea97bd21818fe030190270d"
    "9454c08101a5c83ff853000000",
    /* version 1, with the time */
    "00000000000000000000001a2ee4026801000000018bcfe56800000000016b00000003"
    "6f6e650000000000000001000000318cb739ad01000000018bcfe56805ffffffff0000001b"
    "6f6e65206f6e65206f6e65206f6e65206f6e65206f6e65206f6e65",
    "00000000000000000000005a71bbe07e01010000000000000000ffffffff00000044"
    "1f8b08006fb4296b02ff6360800329bd274c198c400663f7f9a7192011c66c20c19c9f97"
    "0a55019234ecd96eb916ae8af53f100039d240450a383000ce4b1e0063000000",
};

static struct mp_buf in, out;

static void
setup(void)
{
	mp_buf_init(&in);
	mp_buf_init(&out);
}

static void
teardown(void)
{
	mp_buf_release(&in);
	mp_buf_release(&out);
}

static struct mp_span
buf_span(const struct mp_buf *b)
{
	return mp_span(b->data, b->len);
}

static enum kafka_error
read_list(size_t len_max)
{
	mp_buf_release(&out);
	mp_buf_init(&out);
	return messages_to_batch(buf_span(&in), len_max, &out);
}

/* ---- messages ------------------------------------------------------------ */

START_TEST(test_old_messages_become_a_batch)
{
	struct batch batch;

	for (size_t i = 0; i < 4; i++) {
		hex_set(&in, lists[i]);
		ck_assert_int_eq(batch_read(buf_span(&in), &batch),
		    KAFKA_UNSUPPORTED_FORMAT);
		ck_assert_int_eq(read_list(LEN_MAX), KAFKA_NONE);
		ck_assert_int_eq(
		    batch_read(buf_span(&out), &batch), KAFKA_NONE);
		ck_assert_uint_eq(batch.count, 2);
		ck_assert_int_eq(batch.producer, -1);
		ck_assert_uint_eq(batch.time, i < 2 ? 0 : TIME + 5);
		ck_assert_int_eq(batch.first_time, i < 2 ? -1 : TIME);
	}
}
END_TEST

START_TEST(test_batch_becomes_old_messages)
{
	struct messages_wanted wanted = {.len_max = LEN_MAX};
	struct mp_buf served;

	for (size_t i = 0; i < 4; i += 2) {
		hex_set(&in, lists[i]);
		ck_assert_int_eq(read_list(LEN_MAX), KAFKA_NONE);
		mp_buf_init(&served);
		wanted.format = i > 0;
		ck_assert_int_eq(
		    messages_from_batch(&served, buf_span(&out), 0, &wanted),
		    KAFKA_NONE);
		ck_assert_uint_eq(served.len, in.len);
		ck_assert_mem_eq(served.data, in.data, in.len);
		mp_buf_release(&served);
	}
}
END_TEST

START_TEST(test_size_of_the_returned_messages_is_limited)
{
	struct messages_wanted wanted = {.from = 301, .len_max = 1};
	struct mp_buf served;

	hex_set(&in, lists[0]);
	ck_assert_int_eq(read_list(LEN_MAX), KAFKA_NONE);
	mp_buf_init(&served);
	/* The first message is returned even if it exceeds the limit. */
	ck_assert_int_eq(
	    messages_from_batch(&served, buf_span(&out), 300, &wanted),
	    KAFKA_NONE);
	ck_assert(!wanted.is_full);
	ck_assert_uint_eq(served.len, 12 + 41);
	ck_assert_uint_eq(served.data[6] << 8 | served.data[7], 301);
	ck_assert_int_eq(
	    messages_from_batch(&served, buf_span(&out), 302, &wanted),
	    KAFKA_NONE);
	ck_assert(wanted.is_full);
	ck_assert_uint_eq(served.len, 12 + 41);
	mp_buf_release(&served);
}
END_TEST

START_TEST(test_record_is_found_by_its_time)
{
	int64_t time = TIME + 1;
	uint64_t offset = 300;

	hex_set(&in, lists[3]);
	ck_assert_int_eq(read_list(LEN_MAX), KAFKA_NONE);
	ck_assert_int_eq(
	    messages_find_time(buf_span(&out), 300, &offset, &time), 0);
	ck_assert_uint_eq(offset, 301);
	ck_assert_int_eq(time, TIME + 5);
	time++;
	ck_assert_int_eq(
	    messages_find_time(buf_span(&out), 300, &offset, &time), -ENOENT);
	ck_assert_uint_eq(offset, 301);
}
END_TEST

START_TEST(test_wrong_offset_in_a_stored_record_is_ignored)
{
	struct batch_maker m;
	struct mp_buf stored;
	uint64_t offset = 40;
	int64_t time = 5;

	mp_buf_init(&stored);
	batch_begin(&m, &stored, 0);
	batch_add_encoded(&m, 5, 1000, mp_span("\1\1\0", 3));
	m.last = 0;
	batch_end(&m);
	ck_assert_int_eq(
	    messages_find_time(buf_span(&stored), 40, &offset, &time), 0);
	ck_assert_uint_eq(offset, 40);
	mp_buf_release(&stored);
}
END_TEST

START_TEST(test_damaged_messages_are_refused)
{
	for (size_t i = 0; i < 4; i++) {
		hex_set(&in, lists[i]);
		for (size_t at = 8; at < in.len; at++) {
			/* The checksum does not cover the offset of the second
			 * message. */
			if (i % 2 == 0 && at >= 30 + i * 4 && at < 38 + i * 4)
				continue;
			in.data[at] ^= 0x40;
			ck_assert_int_eq(
			    read_list(LEN_MAX), KAFKA_CORRUPT_MESSAGE);
			ck_assert_uint_eq(out.len, 0);
			in.data[at] ^= 0x40;
		}
	}
	mp_buf_reset(&in);
	ck_assert_int_eq(read_list(LEN_MAX), KAFKA_CORRUPT_MESSAGE);
}
END_TEST

START_TEST(test_size_of_decompressed_messages_is_limited)
{
	char twice[400];

	hex_set(&in, lists[1]);
	ck_assert_int_eq(read_list(82), KAFKA_MESSAGE_TOO_LARGE);
	/* Each message is within the limit, but both together exceed it. */
	(void)snprintf(twice, sizeof(twice), "%s%s", lists[1], lists[1]);
	hex_set(&in, twice);
	ck_assert_int_eq(read_list(150), KAFKA_MESSAGE_TOO_LARGE);
	ck_assert_int_eq(read_list(LEN_MAX), KAFKA_NONE);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("old_messages");
	TCase *t = tcase_create("messages");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_old_messages_become_a_batch);
	tcase_add_test(t, test_batch_becomes_old_messages);
	tcase_add_test(t, test_size_of_the_returned_messages_is_limited);
	tcase_add_test(t, test_record_is_found_by_its_time);
	tcase_add_test(t, test_damaged_messages_are_refused);
	tcase_add_test(t, test_size_of_decompressed_messages_is_limited);
	tcase_add_test(t, test_wrong_offset_in_a_stored_record_is_ignored);
	suite_add_tcase(s, t);
	return run_suite(s);
}
