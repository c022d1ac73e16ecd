/*
 * test_survivors.c - compaction keeps the newest value of each key, and does
 * not make a partition larger.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "raftd/kafka/protocol/batch_records.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/protocol/pack.h"
#include "raftd/kafka/records/survivors.h"
#include "tests/common/suite.h"

#define BATCHES_MAX 1024
#define KEYS 4096
#define ENTRY_COST 48
#define TIME 1700000000000
/* Zstandard at a level that the cleaner does not reach. */
#define CODEC_STRONG (CODEC_ZSTD + 1)

static struct partition {
	struct stored_batch batch[BATCHES_MAX];
	struct mp_buf data[BATCHES_MAX];
	unsigned count;
} old, pieces;
static uint64_t end, dirty, seed;
static size_t len_max, former_len_max;
static bool erases;
/* offset after the record with the current value of a key; 0: no value */
static uint64_t newest[KEYS];
static struct batch_maker maker;
static struct mp_buf plain;

static unsigned
random_below(unsigned n)
{
	seed = seed * 6364136223846793005u + 1442695040888963407u;
	return (unsigned)(seed >> 33) % n;
}

static void
store(const struct stored_batch *b, void *ctx)
{
	struct partition *p = ctx;
	struct mp_buf *data = &p->data[p->count];

	ck_assert_uint_lt(p->count, BATCHES_MAX);
	mp_buf_init(data);
	mp_put_raw(data, b->data.p, b->data.len);
	p->batch[p->count] = *b;
	p->batch[p->count].data = mp_span(data->data, data->len);
	p->batch[p->count++].stored_len = data->len;
}

static void
clear(struct partition *p)
{
	while (p->count > 0)
		mp_buf_release(&p->data[--p->count]);
}

static void
setup(void)
{
	end = dirty = 0;
	seed = 1;
	len_max = 1 << 20;
	former_len_max = 0;
	erases = false;
	memset(newest, 0, sizeof(newest));
	mp_buf_init(&plain);
	batch_begin(&maker, &plain, 0);
}

static void
teardown(void)
{
	batch_end(&maker);
	mp_buf_release(&plain);
	clear(&old);
}

/* Add a record to the next batch.  A value without words is a tombstone. */
static void
add(uint16_t key, unsigned words)
{
	struct mp_buf value;
	char word[16];

	mp_buf_init(&value);
	for (unsigned i = 0; i < words; i++)
		mp_put_raw(&value, word,
		    (size_t)snprintf(
			word, sizeof(word), "field%u,", random_below(50)));
	batch_add(&maker, TIME + (int64_t)end * 1000,
	    mp_span(&key, sizeof(key)), mp_span(value.data, value.len));
	mp_buf_release(&value);
	end++;
	newest[key] = words > 0 ? end : 0;
}

static void
pack_strongly(struct mp_buf *out)
{
	size_t len = ZSTD_compressBound(plain.len);

	mp_put_raw(out, plain.data, BATCH_HEAD_LEN);
	len = ZSTD_compress(mp_buf_reserve(out, len), len,
	    plain.data + BATCH_HEAD_LEN, plain.len - BATCH_HEAD_LEN, 19);
	ck_assert(!ZSTD_isError(len));
	out->len += len;
	batch_set_codec(out, CODEC_ZSTD);
}

static void
append(int codec)
{
	struct stored_batch b = {
	    .offset = end - maker.count, .count = maker.count};
	struct mp_buf packed;

	batch_end(&maker);
	b.data = mp_span(plain.data, plain.len);
	mp_buf_init(&packed);
	if (codec == CODEC_STRONG)
		pack_strongly(&packed);
	else if (codec != CODEC_NONE)
		pack_batch(&packed, b.data, codec, PACK_USUAL);
	if (codec != CODEC_NONE)
		b.data = mp_span(packed.data, packed.len);
	store(&b, &old);
	mp_buf_release(&packed);
	mp_buf_reset(&plain);
	batch_begin(&maker, &plain, 0);
}

static size_t
size_of(const struct partition *p)
{
	size_t len = 0;

	for (unsigned i = 0; i < p->count; i++)
		len += p->batch[i].stored_len + ENTRY_COST;
	return len;
}

/* Check what a reader sees, and return the number of readable records. */
static unsigned
read_all(void)
{
	static uint64_t seen[KEYS];
	struct batch_records records;
	struct batch_record r;
	uint64_t next = 0, offset;
	unsigned count = 0, wrong = 0;
	struct batch head;
	uint16_t key;
	bool is_valid;

	memset(seen, 0, sizeof(seen));
	for (unsigned i = 0; i < old.count; i++) {
		ck_assert_int_eq(
		    batch_read_stored(old.batch[i].data, &head), KAFKA_NONE);
		ck_assert_uint_eq(head.offsets, old.batch[i].count);
		is_valid = batch_records_open(&records, &head,
			       MESSAGES_UNPACKED_MAX) == KAFKA_NONE;
		for (; is_valid && batch_records_next(&records, &r); count++) {
			offset = old.batch[i].offset + r.place;
			wrong += offset < next ||
				 r.time != TIME + (int64_t)offset * 1000;
			next = offset + 1;
			memcpy(&key, r.key.p, sizeof(key));
			seen[key] = r.value.p != NULL ? next : 0;
		}
		batch_records_close(&records);
	}
	ck_assert_uint_eq(wrong, 0);
	ck_assert_uint_eq(next, end);
	ck_assert(memcmp(seen, newest, sizeof(seen)) == 0);
	return count;
}

static void
scan_from(struct survivors *s, uint64_t offset)
{
	for (unsigned i = 0; i < old.count; i++)
		if (old.batch[i].offset >= offset)
			ck_assert_int_eq(survivors_scan(s, &old.batch[i]), 0);
}

/* Do a run in which all tombstones have expired. */
static void
run(void)
{
	const struct survivors_options o = {.dirty = dirty,
	    .purge = end,
	    .len_max = len_max,
	    .former_len_max = former_len_max != 0 ? former_len_max : len_max,
	    .erases = erases,
	    .emit = store,
	    .ctx = &pieces};
	struct survivors s;
	int error;

	survivors_init(&s, &o);
	scan_from(&s, dirty);
	for (unsigned i = 0; i < old.count; i++) {
		error = survivors_copy(&s, &old.batch[i]);
		if (error == -EAGAIN) {
			scan_from(&s, old.batch[i].offset);
			error = survivors_copy(&s, &old.batch[i]);
		}
		ck_assert_int_eq(error, 0);
	}
	ck_assert_int_eq(survivors_flush(&s), 0);
	survivors_release(&s);
	clear(&old);
	old = pieces;
	pieces.count = 0;
	dirty = end;
}

/* Do a run, check its result, and return the number of records. */
static unsigned
compact(void)
{
	size_t before = size_of(&old);

	run();
	ck_assert_uint_le(size_of(&old), before);
	return read_all();
}

START_TEST(test_distinct_keys_do_not_grow)
{
	for (uint16_t key = 0; key < 3000; key++) {
		add(key, 2);
		if (key % 100 == 99)
			append(_i);
	}
	ck_assert_uint_eq(compact(), 3000);
	ck_assert_uint_eq(compact(), 3000);
}
END_TEST

START_TEST(test_batch_loses_only_its_old_records)
{
	for (uint16_t key = 0; key < 500; key++)
		add(key, 20);
	append(_i);
	for (uint16_t key = 0; key < 500; key += 10)
		add(key, 20);
	append(_i);
	ck_assert_uint_eq(compact(), 500);
}
END_TEST

START_TEST(test_small_batches_become_one_piece)
{
	for (uint16_t key = 0; key < 200; key++) {
		add(key, 40);
		append(key % 2 == 0 ? _i : CODEC_NONE);
	}
	ck_assert_uint_eq(compact(), 200);
	ck_assert_uint_eq(old.count, 1);
}
END_TEST

START_TEST(test_unchanged_batch_keeps_its_tombstones)
{
	add(0, 1);
	for (uint16_t key = 2; key < 500; key++)
		add(key, 20);
	append(CODEC_STRONG);
	add(0, 0);
	add(1, 0);
	append(CODEC_NONE);
	add(500, 1);
	append(CODEC_NONE);
	/* Key 0 keeps its old value and its tombstone.  Key 1 disappears. */
	ck_assert_uint_eq(compact(), 501);
	ck_assert_uint_eq(compact(), 501);
	for (uint16_t key = 2; key < 400; key++)
		add(key, 1);
	append(CODEC_NONE);
	ck_assert_uint_eq(compact(), 499);
}
END_TEST

START_TEST(test_erasure_lets_an_outdated_batch_grow)
{
	add(0, 1);
	for (uint16_t key = 1; key < 500; key++)
		add(key, 20);
	append(CODEC_STRONG);
	add(0, 0);
	add(500, 1);
	append(CODEC_NONE);
	if (_i == 1)
		ck_assert_uint_eq(compact(), 502);
	erases = true;
	run();
	ck_assert_uint_eq(read_all(), 500);
}
END_TEST

START_TEST(test_malformed_batch_hides_no_other_record)
{
	const struct mp_span content = mp_span("\4\1\0\1\0", 5);

	add(1, 1);
	append(_i);
	/* a tombstone for key 1 with the relative offset 1000 */
	batch_add_encoded(&maker, TIME, 1000, content);
	maker.last = 0;
	end++;
	append(_i);
	for (uint16_t i = 0; i < 20; i++)
		add(2 + i % 10, 1);
	append(_i);
	ck_assert_uint_eq(compact(), 11);
}
END_TEST

START_TEST(test_batch_above_a_lowered_limit_is_split)
{
	for (uint16_t key = 0; key < 500; key++)
		add(key, 20);
	append(_i);
	len_max = 4096;
	run();
	ck_assert_uint_eq(read_all(), 500);
	for (unsigned i = 0; i < old.count; i++)
		ck_assert_uint_lt(old.batch[i].data.len, 2 * len_max);
}
END_TEST

START_TEST(test_raised_limit_revives_no_value)
{
	add(0, 1);
	add(1, 1000);
	append(_i);
	add(0, 0);
	add(2, 1);
	append(CODEC_NONE);
	len_max = 100;
	run();
	len_max = 1 << 20;
	ck_assert_uint_eq(compact(), 2);
}
END_TEST

/* An older release has copied a piece with a large record, and its mark. */
START_TEST(test_higher_limit_for_batches_revives_no_value)
{
	add(0, 1);
	add(1, 1000);
	append(CODEC_STRONG);
	run();
	add(0, 0);
	add(2, 1);
	append(CODEC_NONE);
	dirty = end;
	former_len_max = 100;
	ck_assert_uint_ne(compact(), 3); /* the tombstone stays, or both go */
}
END_TEST

START_TEST(test_random_writes_keep_their_newest_values)
{
	seed = (uint64_t)_i;
	len_max = 16384;
	for (unsigned n = 1; n <= 60; n++) {
		for (unsigned i = 1 + random_below(80); i > 0; i--)
			add((uint16_t)random_below(_i % 2 == 0 ? 300 : KEYS),
			    random_below(5) * 5);
		append(_i < 4 ? CODEC_STRONG
			      : (int)random_below(CODEC_STRONG + 1));
		if (random_below(4) == 0)
			(void)compact();
	}
}
END_TEST

START_TEST(test_piece_has_one_timestamp_type)
{
	struct batch head;

	for (uint16_t key = 0; key < 5; key++) {
		add(key, 3);
		if (key != 3)
			batch_add_attributes(&maker, BATCH_APPEND_TIME);
		append(CODEC_NONE);
	}
	ck_assert_uint_eq(compact(), 5);
	ck_assert_uint_eq(old.count, 3);
	for (unsigned i = 0; i < old.count; i++) {
		ck_assert_int_eq(batch_parse_head(old.batch[i].data, &head), 0);
		ck_assert_int_eq(head.has_merged_times, i == 0);
		ck_assert_int_eq(head.has_append_time, i == 2);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("survivors");
	TCase *t = tcase_create("survivors");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 120);
	tcase_add_loop_test(t, test_distinct_keys_do_not_grow, 0, 6);
	tcase_add_loop_test(t, test_batch_loses_only_its_old_records, 0, 5);
	tcase_add_loop_test(t, test_small_batches_become_one_piece, 0, 5);
	tcase_add_test(t, test_unchanged_batch_keeps_its_tombstones);
	tcase_add_loop_test(
	    t, test_malformed_batch_hides_no_other_record, 0, 5);
	tcase_add_loop_test(t, test_batch_above_a_lowered_limit_is_split, 0, 5);
	tcase_add_loop_test(t, test_raised_limit_revives_no_value, 0, 5);
	tcase_add_loop_test(
	    t, test_random_writes_keep_their_newest_values, 0, 8);
	tcase_add_loop_test(t, test_erasure_lets_an_outdated_batch_grow, 0, 2);
	tcase_add_test(t, test_piece_has_one_timestamp_type);
	tcase_add_test(t, test_higher_limit_for_batches_revives_no_value);
	suite_add_tcase(s, t);
	return run_suite(s);
}
