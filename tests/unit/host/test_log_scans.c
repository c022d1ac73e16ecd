/*
 * test_log_scans.c - read records from disk while the requests for them change.
 */
#include <check.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/host/base/base.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"
#include "tests/crash/memserver.h"

#define RECORDS 60
#define RECORD_LEN 3000
#define PARTITIONS 128

static struct memdisk *mem;
static struct server server;

static void
begin_request(
    struct mp_buf *b, const char *method, const char *topic, uint32_t params)
{
	mp_buf_init(b);
	frame_put_request(b, 7, method);
	mp_put_array(b, params);
	mp_put_str(b, topic);
}

static void
append_records(void)
{
	uint8_t value[RECORD_LEN];
	struct mp_buf b;
	struct frame f;

	for (int i = 0; i < RECORDS; i++) {
		memset(value, i, sizeof(value));
		begin_request(&b, "append", "t", 2);
		mp_put_array(&b, 1);
		mp_put_bin(&b, value, sizeof(value));
		ck_assert(send_and_wait(&server, &b, &f));
		mp_buf_release(&b);
	}
}

/* Each record has different bytes.  Only the last ones are in memory. */
static void
setup(void)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = true;
	o.cache_bytes_max = 16 << 10;
	mem = mem_new();
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
	append_records();
}

static void
teardown(void)
{
	server_close(&server);
	mem_free(mem);
}

/*
 * Check that the answer has the next records from the first one on.  Return
 * NULL or the error.
 */
static const char *
check_answer(void)
{
	struct mp_map m, entry;
	struct mp_cur c, list;
	struct mp_span value;
	uint32_t n, one;
	struct frame f;

	if (frame_parse(server.reply.data, server.reply.len, &f) != 0)
		return "no answer";
	c = mp_cur_span(f.result);
	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "entries", &list) < 0 ||
	    mp_read_array(&list, &n) < 0 || n == 0)
		return "an answer without records";
	for (uint64_t i = 0, offset; i < n; i++) {
		if (mp_read_mapping(&list, &entry) < 0 ||
		    mp_get_u64(&entry, "offset", &offset) < 0 ||
		    mp_get(&entry, "values", &c) < 0 ||
		    mp_read_array(&c, &one) < 0 ||
		    mp_read_bytes(&c, &value) < 0 || value.len != RECORD_LEN)
			return "no record";
		if (offset != i || value.p[0] != i)
			return "wrong record";
	}
	return NULL;
}

/* Send the request in b without waiting, and release b. */
static void
send_request(struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(b);
}

/* Send the request in b and release b.  The disk needs 1.5 seconds. */
static void
call_with_slow_disk(struct mp_buf *b)
{
	uint64_t before = server.replies;

	send_request(b);
	for (int i = 0; i < 100 && server.replies == before; i++) {
		for (int k = 0; k < 5; k++) {
			server.now_ns += 300000000;
			(void)host_turn(server.host, time_of(&server));
		}
		turn(&server);
	}
	ck_assert_uint_eq(server.replies, before + 1);
}

START_TEST(test_scan_on_a_full_disk_returns_the_right_records)
{
	const char *why;
	struct mp_buf b;

	begin_request(&b, "stream.read", "t", 3);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, 0);
	server.host->log.space.is_short = true;
	call_with_slow_disk(&b);
	why = check_answer();
	ck_assert_msg(why == NULL, "%s", why);
}
END_TEST

/*
 * The read allows data that is up to one second old, and the disk needs longer
 * than that.
 */
START_TEST(test_scan_on_a_slow_disk_returns_the_right_records)
{
	const char *why;
	struct mp_buf b;
	struct frame f;

	/* A quick read from memory leaves the state fresh for the next one. */
	begin_request(&b, "stream.read", "t", 3);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, RECORDS);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	begin_request(&b, "stream.read", "t", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 2);
	mp_put_str(&b, "read");
	mp_put_str(&b, "stale");
	mp_put_kv_u64(&b, "max_stale", 1000);
	call_with_slow_disk(&b);
	why = check_answer();
	ck_assert_msg(why == NULL, "%s", why);
}
END_TEST

/* Read one record from a partition of topic "p", and return its first byte. */
static uint8_t
read_partition(uint64_t partition, uint64_t offset)
{
	struct mp_map m, entry;
	struct mp_cur c, list;
	struct mp_span data;
	struct mp_buf b;
	struct frame f;
	uint32_t n;

	begin_request(&b, "stream.read", "p", 4);
	mp_put_u64(&b, partition);
	mp_put_u64(&b, offset);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "bytes", 1);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	c = mp_cur_span(f.result);
	ck_assert(mp_read_mapping(&c, &m) == 0 &&
		  mp_get(&m, "entries", &list) == 0 &&
		  mp_read_array(&list, &n) == 0 && n == 1 &&
		  mp_read_mapping(&list, &entry) == 0 &&
		  mp_get_bytes(&entry, "data", &data, 1) == 0);
	return data.p[0];
}

/*
 * A hash table remembers where each read ended.  With this many partitions,
 * several of them share a slot of the table.
 */
START_TEST(test_read_continues_in_its_own_partition)
{
	struct mp_buf b;
	struct frame f;

	begin_request(&b, "stream.create", "p", 2);
	mp_put_array(&b, PARTITIONS);
	for (unsigned p = 0; p < PARTITIONS; p++)
		mp_put_u64(&b, p);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	for (unsigned i = 0; i < 2 * PARTITIONS; i++) {
		uint8_t value = (uint8_t)i;

		begin_request(&b, "stream.append", "p", 3);
		mp_put_u64(&b, i / 2);
		mp_put_bin(&b, &value, 1);
		ck_assert(send_and_wait(&server, &b, &f));
		mp_buf_release(&b);
	}
	for (unsigned offset = 0; offset < 2; offset++)
		for (unsigned p = 0; p < PARTITIONS; p++)
			ck_assert_uint_eq(
			    read_partition(p, offset), 2 * p + offset);
}
END_TEST

/* ---- reads during writes ------------------------------------------------- */

/* Write 900 KB to the topic "live".  The records stay in memory. */
static void
write_live_records(void)
{
	static const uint8_t value[100000];
	struct mp_buf b;
	struct frame f;

	server.host->opt.cache_bytes_max = 16 << 20;
	for (int i = 0; i < 9; i++) {
		begin_request(&b, "append", "live", 2);
		mp_put_array(&b, 1);
		mp_put_bin(&b, value, sizeof(value));
		ck_assert(send_and_wait(&server, &b, &f));
		mp_buf_release(&b);
	}
}

static void
send_live_read(void)
{
	struct mp_buf b;

	begin_request(&b, "stream.read", "live", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	send_request(&b);
}

/* The clock does not advance, so the log remains busy. */
START_TEST(test_writes_do_not_slow_down_reads_from_memory)
{
	write_live_records();
	send_live_read();
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(server.host->requests.pool.open, 0);
	ck_assert_uint_gt(server.reply.len, 900000);
}
END_TEST

/* One turn serves only a few of the reads, and new ones take their slots. */
START_TEST(test_new_reads_do_not_starve_an_earlier_one)
{
	struct host *h = server.host;
	uint64_t last;

	write_live_records();
	while (h->requests.pool.open < 16)
		send_live_read();
	last = TAILQ_LAST(&h->requests.queue[REQUEST_READY], request_queue)->id;
	for (int i = 0; i < 8; i++) {
		(void)host_turn(h, time_of(&server));
		while (h->requests.pool.open < 16)
			send_live_read();
	}
	ck_assert_ptr_null(request_by_id(&h->requests.pool, last));
}
END_TEST

/* Send a read of one record of the topic "t".  Return its ID. */
static uint64_t
send_short_read(uint64_t offset)
{
	struct host *h = server.host;
	struct mp_buf b;

	begin_request(&b, "stream.read", "t", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, offset);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "read", "stale");
	mp_put_kv_u64(&b, "bytes", 1);
	send_request(&b);
	return TAILQ_LAST(&h->requests.queue[REQUEST_READY], request_queue)->id;
}

static bool
is_open(uint64_t request)
{
	return request_by_id(&server.host->requests.pool, request) != NULL;
}

/*
 * The disk finishes no job.  The newest record is in memory, although its
 * segment begins on disk.
 */
START_TEST(test_old_reads_do_not_delay_a_new_one)
{
	struct host *h = server.host;
	uint64_t newest;

	for (int i = 0; i < 3 * SCANS_MAX; i++)
		(void)send_short_read(0);
	(void)host_turn(h, time_of(&server));
	newest = send_short_read(RECORDS - 1);
	(void)host_turn(h, time_of(&server));
	ck_assert(!is_open(newest));
	ck_assert_uint_eq(h->requests.pool.open, 3 * SCANS_MAX);
	for (int i = 0; i < TURNS && h->requests.pool.open > 0; i++)
		turn(&server);
	ck_assert_uint_eq(h->requests.pool.open, 0);
}
END_TEST

/* The reads from memory are so large that they always fill their slots. */
START_TEST(test_new_reads_do_not_delay_an_old_one)
{
	struct host *h = server.host;
	uint64_t old;

	write_live_records();
	while (h->requests.pool.open < 3 * SCANS_MAX)
		send_live_read();
	old = send_short_read(0);
	for (int i = 0; i < 10 && is_open(old); i++)
		turn(&server);
	ck_assert(!is_open(old));
	ck_assert_uint_gt(h->requests.pool.open, SCANS_MAX);
}
END_TEST

/* Read as the Kafka gateway does.  Return the offset after the answer. */
static uint64_t
read_shared(uint64_t offset, bool is_brief)
{
	const uint64_t before = server.replies;
	struct mp_cur c, entries;
	struct mp_buf b;
	struct mp_map m;
	struct frame f;
	uint32_t count;

	begin_request(&b, "stream.read", "t", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, offset);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "bytes", 200000);
	mp_put_kv_u64(&b, "brief", is_brief);
	mp_put_kv_u64(
	    &b, "shared", shared_reads_id(server.host->env.shared_reads));
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, HOST_GATEWAY);
	mp_buf_release(&b);
	for (int i = 0; i < TURNS && server.replies == before; i++)
		turn(&server);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	c = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "entries", &entries), 0);
	ck_assert_int_eq(mp_read_array(&entries, &count), 0);
	return offset + count;
}

/* A brief read ends with its segment of the partition. */
START_TEST(test_read_ahead_does_not_extend_a_shorter_scan)
{
	const int fd = shared_reads_create();
	struct shared_reads *shared = shared_reads_open(fd, true);
	uint64_t count, end;

	for (int i = 0; i < 4; i++)
		append_records();
	server.host->env.shared_reads = shared;
	count = read_shared(0, false);
	end = read_shared(2 * count, true);
	ck_assert_uint_lt(end, 3 * count);
	/* After two reads in order, the next entries are read ahead. */
	ck_assert_uint_eq(
	    read_shared(read_shared(end - 1 - 2 * count, false), false),
	    end - 1);
	ck_assert_uint_eq(read_shared(end - 1, true), end);
	/* The host must return the buffers before they are unmapped. */
	teardown();
	shared_reads_close(shared);
	(void)close(fd);
	setup();
}
END_TEST

static const struct fsm_log_ops *real_log;
static unsigned parsed;

static enum wire_status
count_and_begin(const struct fsm *f, struct mp_span method,
    struct mp_span params, bool over, struct fsm_scan *s,
    struct wire_error *err)
{
	parsed++;
	return real_log->scan_begin(f, method, params, over, s, err);
}

/* The first case reads from disk, the second from memory. */
START_TEST(test_waiting_reads_are_not_parsed_in_each_turn)
{
	const unsigned reads = 20 * SCANS_KIND_MAX;
	struct host *h = server.host;
	static struct fsm_log_ops log;
	static struct fsm_ops ops;

	ops = *h->ops;
	real_log = ops.log;
	log = *real_log;
	log.scan_begin = count_and_begin;
	ops.log = &log;
	h->ops = &ops;
	parsed = 0;
	for (unsigned i = 0; i < reads; i++)
		(void)send_short_read(_i == 0 ? 0 : RECORDS - 1);
	for (int i = 0; i < TURNS && h->requests.pool.open > 0; i++)
		turn(&server);
	ck_assert_uint_eq(h->requests.pool.open, 0);
	ck_assert_uint_le(parsed, 2 * reads);
}
END_TEST

static unsigned clock_reads;

static uint64_t
count_clock(void *ctx)
{
	(void)ctx;
	clock_reads++;
	return server.now_ns;
}

/* The disk finishes no job.  Each attempt to serve a read is timed. */
START_TEST(test_waiting_reads_are_not_tried_in_each_turn)
{
	struct host *h = server.host;

	for (unsigned i = 0; i < 20 * SCANS_KIND_MAX; i++)
		(void)send_short_read(0);
	(void)host_turn(h, time_of(&server));
	h->env.clock = count_clock;
	(void)host_turn(h, time_of(&server));
	ck_assert_uint_lt(clock_reads, 4 * SCANS_KIND_MAX);
	host_client_gone(h, 1);
	ck_assert_uint_eq(h->requests.pool.open, SCANS_KIND_MAX);
}
END_TEST

/* The first record is on the disk, which finishes no job. */
START_TEST(test_earliest_offset_needs_no_read)
{
	struct mp_buf b;
	struct mp_map m;
	struct frame f;
	struct mp_cur c;
	uint64_t offset;

	begin_request(&b, "stream.trim", "t", 3);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, (uint64_t)_i);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	begin_request(&b, "stream.find", "t", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	send_request(&b);
	(void)host_turn(server.host, time_of(&server));
	ck_assert_uint_eq(server.host->requests.pool.open, 0);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	c = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get_u64(&m, "offset", &offset), 0);
	ck_assert_uint_eq(offset, _i);
}
END_TEST

/* The pieces of the last answer that a slow connection would still hold. */
static struct piece held[REPLY_REST_MAX];
static unsigned held_count;

static void
hold_reply_cb(void *ctx, uint64_t client, const struct host_reply *reply)
{
	for (unsigned i = 0; i < reply->rest_count; i++)
		if (reply->rest[i].blob != NULL) {
			held[held_count++] = reply->rest[i];
			blob_ref(reply->rest[i].blob);
		}
	env_client_send(ctx, client, reply);
}

static uint32_t
sum_held_pieces(void)
{
	uint32_t sum = 0;

	for (unsigned i = 0; i < held_count; i++)
		sum = crc32c(sum, held[i].p, held[i].len);
	return sum;
}

/* Append batches to the topic "p".  Each is filled with its offset. */
static void
append_batches(unsigned first, unsigned count, size_t len)
{
	struct mp_buf b;
	struct frame f;

	for (unsigned i = first; i < first + count; i++) {
		begin_request(&b, "stream.append", "p", 3);
		mp_put_u64(&b, 0);
		mp_put_bin_head(&b, len);
		memset(mp_buf_reserve(&b, len), (int)i, len);
		b.len += len;
		ck_assert(send_and_wait(&server, &b, &f));
		mp_buf_release(&b);
	}
}

/* Read with a limit that lets exactly `count` batches fit. */
static void
check_batches(unsigned first, unsigned count, size_t len)
{
	struct mp_cur c, list;
	struct mp_span data;
	struct mp_map m;
	struct mp_buf b;
	struct frame f;
	uint32_t n;

	begin_request(&b, "stream.read", "p", 4);
	mp_put_u64(&b, 0);
	mp_put_u64(&b, first);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "bytes", count * len + len / 2);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	c = mp_cur_span(f.result);
	ck_assert(mp_read_mapping(&c, &m) == 0 &&
		  mp_get(&m, "entries", &list) == 0 &&
		  mp_read_array(&list, &n) == 0);
	ck_assert_uint_eq(n, count);
	for (unsigned i = first; i < first + count; i++) {
		ck_assert(mp_read_mapping(&list, &m) == 0 &&
			  mp_get_bytes(&m, "data", &data, len) == 0);
		ck_assert_uint_eq(data.len, len);
		ck_assert_uint_eq(data.p[0], i);
		ck_assert_int_eq(memcmp(data.p, data.p + 1, len - 1), 0);
	}
}

static const struct {
	size_t cache_len, batch_len;
	unsigned batches, shared_pieces;
} long_answers[] = {
    {8 << 20, 3000, 2, 0},		   /* copied */
    {8 << 20, 20000, 3, 1},		   /* the buffer of the scan */
    {8 << 20, 100000, 2, 2},		   /* entries in memory */
    {16 << 10, 100000, 2, 2},		   /* entries from disk */
    {8 << 20, 100000, 10, REPLY_REST_MAX}, /* both kinds of buffers */
};

START_TEST(test_long_answers_share_buffers_that_stay_valid)
{
	const size_t len = long_answers[_i].batch_len;
	const unsigned count = long_answers[_i].batches;
	struct mp_buf b;
	struct frame f;
	uint32_t sum;

	server.host->opt.cache_bytes_max = long_answers[_i].cache_len;
	begin_request(&b, "stream.create", "p", 2);
	mp_put_array(&b, 1);
	mp_put_u64(&b, 0);
	ck_assert(send_and_wait(&server, &b, &f));
	mp_buf_release(&b);
	append_batches(0, count + 1, len);
	server.host->env.client_send = hold_reply_cb;
	check_batches(0, count, len);
	server.host->env.client_send = env_client_send;
	ck_assert_uint_eq(held_count, long_answers[_i].shared_pieces);
	sum = sum_held_pieces();

	server.host->opt.cache_bytes_max = 16 << 10;
	append_batches(count + 1, 3, len);
	check_batches(1, count, len);
	ck_assert_uint_eq(sum_held_pieces(), sum);
	while (held_count > 0) {
		struct blob *blob = held[--held_count].blob;

		if (held_count == 0) /* the host has kept no reference */
			ck_assert_uint_eq(blob->refs, 1);
		blob_unref(blob);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("log_scans");
	TCase *t = tcase_create("scans");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_scan_on_a_full_disk_returns_the_right_records);
	tcase_add_test(t, test_scan_on_a_slow_disk_returns_the_right_records);
	tcase_add_test(t, test_read_continues_in_its_own_partition);
	tcase_add_test(t, test_writes_do_not_slow_down_reads_from_memory);
	tcase_add_test(t, test_new_reads_do_not_starve_an_earlier_one);
	tcase_add_test(t, test_old_reads_do_not_delay_a_new_one);
	tcase_add_test(t, test_new_reads_do_not_delay_an_old_one);
	tcase_add_test(t, test_read_ahead_does_not_extend_a_shorter_scan);
	tcase_add_loop_test(
	    t, test_waiting_reads_are_not_parsed_in_each_turn, 0, 2);
	tcase_add_test(t, test_waiting_reads_are_not_tried_in_each_turn);
	tcase_add_loop_test(t, test_earliest_offset_needs_no_read, 0, 2);
	tcase_add_loop_test(t, test_long_answers_share_buffers_that_stay_valid,
	    0, sizeof(long_answers) / sizeof(long_answers[0]));
	suite_add_tcase(s, t);
	return run_suite(s);
}
