/*
 * test_indexed_scans.c - a read of a partition costs only its own records.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/base/base.h"
#include "raftd/host/records/reads/scan_hints.h"
#include "raftwal/archive/index_file.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define SEGMENT_LEN (1u << 20)
#define SMALL_CACHE (16u << 10)
#define BATCH 50 /* appends per turn */

static struct memdisk *mem;
static struct server server;
static size_t cache_len;
static unsigned unsent; /* appends since the last turn */

static void
open_server(void)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = true;
	o.cache_bytes_max = cache_len;
	o.wal_segment_size = SEGMENT_LEN;
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
}

static void
start(size_t cache)
{
	mem = mem_new();
	cache_len = cache;
	open_server();
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

static void
begin_request(
    struct mp_buf *b, const char *method, const char *topic, uint32_t params)
{
	mp_buf_init(b);
	frame_put_request(b, 7, method);
	mp_put_array(b, params);
	mp_put_str(b, topic);
}

/* Send a request without waiting, and release `b`. */
static void
send_request(struct mp_buf *b)
{
	struct frame f;

	if (frame_parse(b->data, b->len, &f) != 0)
		ck_abort_msg("invalid request");
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(b);
}

static void
flush(void)
{
	for (int i = 0; i < TURNS && server.host->requests.pool.open > 0; i++)
		turn(&server);
	unsent = 0;
}

static void
create(const char *topic, unsigned partitions)
{
	struct mp_buf b;

	begin_request(&b, "stream.create", topic, 2);
	mp_put_array(&b, partitions);
	for (unsigned p = 0; p < partitions; p++)
		mp_put_u64(&b, p);
	send_request(&b);
	flush();
}

/* A record begins with its partition and its offset. */
static void
append(const char *topic, uint32_t partition, uint32_t offset, size_t len)
{
	static uint32_t data[4096];
	struct mp_buf b;

	data[0] = partition;
	data[1] = offset;
	begin_request(&b, "stream.append", topic, 3);
	mp_put_u64(&b, partition);
	mp_put_bin(&b, data, len);
	send_request(&b);
	if (++unsent == BATCH)
		flush();
}

static void
send_read(const char *topic, uint32_t partition, uint32_t offset)
{
	struct mp_buf b;

	begin_request(&b, "stream.read", topic, 3);
	mp_put_u64(&b, partition);
	mp_put_u64(&b, offset);
	send_request(&b);
}

/* Return the entries of the last answer in *list, and their number. */
static uint32_t
get_entries(struct mp_cur *list)
{
	struct frame f;
	struct mp_map m;
	struct mp_cur c;
	uint32_t n = 0;

	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	c = mp_cur_span(f.result);
	ck_assert(mp_read_mapping(&c, &m) == 0 &&
		  mp_get(&m, "entries", list) == 0 &&
		  mp_read_array(list, &n) == 0);
	return n;
}

/* Check that the last answer has the next records.  Return their number. */
static uint32_t
check_answer(uint32_t partition, uint32_t offset)
{
	struct mp_span data;
	struct mp_cur list;
	struct mp_map entry;
	uint32_t n = get_entries(&list);
	uint64_t got;

	ck_assert_uint_gt(n, 0);
	for (uint32_t want[] = {partition, offset}; want[1] < offset + n;
	     want[1]++)
		if (mp_read_mapping(&list, &entry) < 0 ||
		    mp_get_u64(&entry, "offset", &got) < 0 || got != want[1] ||
		    mp_get_bytes(&entry, "data", &data, SIZE_MAX) < 0 ||
		    memcmp(data.p, want, sizeof(want)) != 0)
			ck_abort_msg("wrong record at offset %u", want[1]);
	return n;
}

/* Read a whole partition.  Return the bytes that the server read from disk. */
static uint64_t
replay(const char *topic, uint32_t partition, uint32_t count)
{
	uint64_t before = mem->bytes_read;

	for (uint32_t offset = 0; offset < count;) {
		send_read(topic, partition, offset);
		flush();
		offset += check_answer(partition, offset);
	}
	return mem->bytes_read - before;
}

/* Write ten small records among 8 MB of another topic. */
static void
write_quiet_and_busy(void)
{
	create("quiet", 1);
	create("busy", 1);
	for (uint32_t i = 0; i < 1000; i++) {
		if (i % 100 == 0)
			append("quiet", 0, i / 100, 8);
		append("busy", 0, i, 8000);
	}
	flush();
}

START_TEST(test_quiet_topic_reads_only_its_records)
{
	start(SMALL_CACHE);
	write_quiet_and_busy();
	/* The first segment after a start is indexed by its first read. */
	ck_assert_uint_lt(replay("quiet", 0, 10), 3 * SEGMENT_LEN);
	ck_assert_uint_lt(replay("quiet", 0, 10), 100000);
}
END_TEST

START_TEST(test_busy_group_writes_no_zeroes)
{
	start(SMALL_CACHE);
	write_quiet_and_busy();
	ck_assert_uint_le(mem->bytes_zeroed, 2 * SEGMENT_LEN);
}
END_TEST

START_TEST(test_directory_without_indexes_gets_them)
{
	start(SMALL_CACHE);
	write_quiet_and_busy();
	ck_assert_int_eq(index_file_trim(&server.disk, 0, 0), 0);
	server_close(&server);
	open_server();
	ck_assert_uint_gt(replay("quiet", 0, 10), 6 * SEGMENT_LEN);
	ck_assert_uint_lt(replay("quiet", 0, 10), 100000);
	(void)replay("busy", 0, 1000);
}
END_TEST

START_TEST(test_replay_of_many_partitions_reads_each_byte_about_once)
{
	const uint32_t len = _i == 0 ? 100 : 4000, each = _i == 0 ? 400 : 20;
	uint64_t bytes = 0;

	start(SMALL_CACHE);
	create("t", 100);
	for (uint32_t i = 0; i < 100 * each; i++)
		append("t", i % 100, i / 100, len);
	flush();
	(void)replay("t", 0, each); /* indexes the first and the last segment */
	for (uint32_t p = 0; p < 100; p++)
		bytes += replay("t", p, each);
	ck_assert_uint_lt(bytes, 3 * 100 * each * len);
}
END_TEST

/* Compact a partition into `count` pieces, among entries of topic "busy". */
static void
compact_into_pieces(uint32_t count)
{
	uint64_t run = 0;
	struct mp_buf b;
	struct mp_map m;
	struct mp_cur c;
	struct frame f;

	begin_request(&b, "stream.configure", "t", 2);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "cleanup", 1);
	send_request(&b);
	begin_request(&b, "stream.clean", "t", 2);
	mp_put_u64(&b, 0);
	send_request(&b);
	flush();
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	c = mp_cur_span(f.result);
	ck_assert(
	    mp_read_mapping(&c, &m) == 0 && mp_get_u64(&m, "run", &run) == 0);
	for (uint32_t i = 0; i < count; i++) {
		const uint32_t data[] = {0, i};

		begin_request(&b, "stream.rewrite", "t", 5);
		mp_put_u64(&b, 0);
		mp_put_u64(&b, i);
		mp_put_bin(&b, data, sizeof(data));
		mp_put_map(&b, 1);
		mp_put_kv_u64(&b, "run", run);
		send_request(&b);
		append("busy", 0, i, 8000);
	}
	begin_request(&b, "stream.replace", "t", 3);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "run", run);
	mp_put_kv_u64(&b, "pieces", count);
	send_request(&b);
	flush();
}

START_TEST(test_pieces_are_read_together)
{
	uint64_t before;

	start(_i == 0 ? SMALL_CACHE : 64u << 20);
	create("t", 1);
	create("busy", 1);
	for (uint32_t i = 0; i < 300; i++)
		append("t", 0, i, 8);
	flush();
	compact_into_pieces(300);
	(void)replay("t", 0, 300); /* indexes the first and the last segment */
	ck_assert_uint_lt(replay("t", 0, 300), 100000);
	before = server.replies;
	send_read("t", 0, 0);
	for (int i = 0; i < 20 && server.replies == before; i++)
		turn(&server);
	ck_assert_uint_gt(server.replies, before);
	ck_assert_uint_eq(check_answer(0, 0), 300);
	ck_assert_ptr_nonnull(
	    memmem(server.reply.data, server.reply.len, "compacted", 9));
}
END_TEST

/* Flip a bit in the data of all recent entries of topic "busy". */
static void
spoil_busy_entries(void)
{
	const struct recent_entries *t = &server.host->recent;

	for (uint64_t i = t->first; i <= t->last; i++) {
		const struct recent_slot *s = recent_at(t, i);

		if (s->size > 200)
			s->blob->data[s->offset + 150] ^= 1;
	}
}

/* A scan fails if it looks at an entry with a wrong checksum. */
START_TEST(test_read_from_memory_skips_other_topics)
{
	start(64u << 20);
	create("quiet", 1);
	create("busy", 1);
	for (uint32_t i = 0; i < 20000; i++) {
		if (i % 2000 == 0)
			append("quiet", 0, i / 2000, 8);
		append("busy", 0, i, 200);
	}
	flush();
	spoil_busy_entries();
	ck_assert_uint_eq(replay("quiet", 0, 10), 0);
}
END_TEST

START_TEST(test_read_at_its_time_limit_returns_what_it_has)
{
	uint64_t before;

	start(SMALL_CACHE);
	write_quiet_and_busy();
	before = server.replies;
	send_read("quiet", 0, 0);
	for (int i = 0; i < 4; i++)
		turn(&server);
	/* From now on, the disk does not respond. */
	for (int i = 0; i < 100 && server.replies == before; i++) {
		server.now_ns += 100000000;
		(void)host_turn(server.host, time_of(&server));
	}
	ck_assert_uint_lt(check_answer(0, 0), 10);
	(void)replay("quiet", 0, 10);
}
END_TEST

/* The index must find the same partition as the state machine. */
START_TEST(test_append_is_found_by_its_option)
{
	struct mp_cur list;
	struct mp_buf b;

	start(_i == 0 ? SMALL_CACHE : 64u << 20);
	create("t", 3);
	create("busy", 1);
	for (unsigned i = 0; i < 4; i++) {
		begin_request(&b, "append", "t", i == 0 ? 2 : 3);
		mp_put_array(&b, 1);
		mp_put_str(&b, "partition");
		if (i > 0) {
			mp_put_map(&b, 2);
			mp_put_str(&b, "ack");
			mp_put_nil(&b);
			mp_put_str(&b, "partition");
		}
		if (i == 1)
			mp_put_nil(&b);
		else if (i > 1)
			mp_put_u64(&b, i - 1);
		send_request(&b);
	}
	for (uint32_t i = 0; i < 10; i++)
		append("busy", 0, i, 8000);
	flush();
	for (uint32_t p = 0; p < 3; p++) {
		send_read("t", p, 0);
		flush();
		ck_assert_uint_eq(get_entries(&list), p == 0 ? 2 : 1);
	}
}
END_TEST

/* Clients limit the number of objects in a reply, and not only its size. */
START_TEST(test_reply_with_tiny_records_is_not_too_large)
{
	const uint32_t values = _i == 0 ? 1 : 10000,
		       appends = _i == 0 ? 16000 : 15;
	struct mp_cur list;
	struct mp_buf b;

	start(64u << 20);
	for (uint32_t i = 0; i < appends; i++) {
		begin_request(&b, "append", "t", 2);
		mp_put_array(&b, values);
		for (uint32_t n = 0; n < values; n++)
			mp_put_str(&b, "x");
		send_request(&b);
		if (i % BATCH == 0)
			flush();
	}
	flush();
	for (uint32_t seen = 0, n; seen < appends; seen += n) {
		send_read("t", 0, seen * values);
		flush();
		ck_assert_int_eq(
		    mp_scan(server.reply.data, server.reply.len), 0);
		n = get_entries(&list);
		ck_assert_uint_gt(n, 0);
	}
}
END_TEST

/* These keys share a slot of the table by offset. */
START_TEST(test_hint_is_only_for_its_own_partition)
{
	static struct scan_hints hints;

	for (uint64_t key = 1; key <= 2; key++)
		hints_store(
		    &hints, &(struct fsm_scan){
				.key = key, .next = 5, .index = 100 * key});
	for (uint64_t key = 1; key <= 3; key++) {
		struct fsm_scan s = {.key = key, .from = 5, .index = 10};

		hints_use(&hints, &s);
		ck_assert_uint_eq(s.index, key == 3 ? 10 : 100 * key);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("indexed_scans");
	TCase *t = tcase_create("scans");

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_test(t, test_quiet_topic_reads_only_its_records);
	tcase_add_test(t, test_busy_group_writes_no_zeroes);
	tcase_add_test(t, test_directory_without_indexes_gets_them);
	tcase_add_loop_test(
	    t, test_replay_of_many_partitions_reads_each_byte_about_once, 0, 2);
	tcase_add_loop_test(t, test_pieces_are_read_together, 0, 2);
	tcase_add_test(t, test_read_from_memory_skips_other_topics);
	tcase_add_test(t, test_read_at_its_time_limit_returns_what_it_has);
	tcase_add_loop_test(t, test_append_is_found_by_its_option, 0, 2);
	tcase_add_loop_test(
	    t, test_reply_with_tiny_records_is_not_too_large, 0, 2);
	suite_add_tcase(s, t);
	t = tcase_create("hints");
	tcase_add_test(t, test_hint_is_only_for_its_own_partition);
	suite_add_tcase(s, t);
	return run_suite(s);
}
