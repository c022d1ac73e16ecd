/*
 * test_stream_scale.c - listings, images and digests of a stream group at its
 * limits.
 */
#include <errno.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftctl/lib/wire/topic_part.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define STEP_LEN 4096

static struct mp_buf args;

/* ---- commands, without the replica of streamhelp.h ----------------------- */

/* Begin `count` parameters.  The first is a name with this number, or empty. */
static void
begin_args(uint32_t count, int number)
{
	char name[16] = "";

	if (number >= 0)
		(void)snprintf(name, sizeof(name), "%05d", number);
	mp_buf_reset(&args);
	mp_put_array(&args, count);
	mp_put_str(&args, name);
}

static enum wire_status
try_command(const char *method)
{
	const struct fsm_command c = {.index = f->applied + 1,
	    .term = 1,
	    .stamp = ++stamp,
	    .method = mp_span(method, strlen(method)),
	    .params = mp_span(args.data, args.len)};

	return stream_ops.apply(f, &c, NULL, NULL);
}

/* Avoid ck_assert(), which makes a system call even if it succeeds. */
static void
run_command(const char *method)
{
	if (try_command(method) != WIRE_OK)
		ck_abort_msg("%s has failed", method);
}

static void
create_topic(int topic, uint32_t parts)
{
	begin_args(2, topic);
	mp_put_array(&args, parts);
	for (uint32_t i = 0; i < parts; i++)
		mp_put_u64(&args, i);
	run_command("stream.create");
}

/* Begin the options of a write.  Owner 0 means no transaction. */
static void
begin_options(uint32_t owner, uint32_t more)
{
	const uint32_t name = htobe32(owner);

	mp_put_map(&args, (owner != 0 ? 3 : 0) + more);
	if (owner == 0)
		return;
	mp_put_kv_bin(&args, "owner", &name, sizeof(name));
	mp_put_kv_u64(&args, "transaction", 1);
	mp_put_kv_u64(&args, "timeout_ms", INT32_MAX);
}

static void
write_batch(uint32_t partition, uint64_t producer, uint64_t seq, uint32_t owner)
{
	begin_args(4, 0);
	mp_put_u64(&args, partition);
	mp_put_str(&args, "data");
	begin_options(owner, 3);
	mp_put_kv_u64(&args, "producer", producer);
	mp_put_kv_u64(&args, "epoch", 0);
	mp_put_kv_u64(&args, "seq", seq);
	run_command("stream.append");
}

/* Write stream.commit up to its options.  Each position has an epoch. */
static void
begin_commit(int reader, uint32_t positions)
{
	begin_args(3, reader);
	mp_put_array(&args, positions);
	for (uint32_t i = 0; i < positions; i++) {
		mp_put_array(&args, 6);
		mp_put_str(&args, "t");
		mp_put_u64(&args, i);
		mp_put_u64(&args, stamp);
		mp_put_str(&args, "");
		mp_put_u64(&args, 0);
		mp_put_u64(&args, 1);
	}
}

static void
commit(int reader, uint32_t positions, uint32_t owner)
{
	begin_commit(reader, positions);
	begin_options(owner, 0);
	run_command("stream.commit");
}

/* ---- queries ------------------------------------------------------------- */

static enum wire_status
try_query(const char *method)
{
	mp_buf_reset(&reply);
	return stream_ops.query(f, mp_span(method, strlen(method)),
	    mp_span(args.data, args.len), &reply, NULL);
}

/* Return the reply, after the check of a client. */
static struct mp_map
checked_reply(void)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	struct mp_map m;

	ck_assert_int_eq(mp_scan(reply.data, reply.len), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	return m;
}

static struct mp_map
run_query(const char *method)
{
	ck_assert_int_eq(try_query(method), WIRE_OK);
	return checked_reply();
}

static uint32_t
open_list(struct mp_map m, const char *key, struct mp_cur *c)
{
	uint32_t count = 0;

	if (mp_get(&m, key, c) < 0 || mp_read_array(c, &count) < 0)
		ck_abort_msg("the reply has no list '%s'", key);
	return count;
}

static struct mp_map
next_map(struct mp_cur *c)
{
	struct mp_map m;

	if (mp_read_mapping(c, &m) < 0)
		ck_abort_msg("an element is not a map");
	return m;
}

/*
 * Read all pages of a list whose names are numbered from 0.  Return the total
 * length of the lists `inner` in its elements.
 */
static uint32_t
count_listed(const char *method, const char *outer, const char *inner)
{
	uint32_t names = 0, total = 0;

	for (bool has_more = true; has_more;) {
		struct mp_cur list, c;
		struct mp_map page;
		char after[16] = "";
		uint32_t count;

		if (names > 0)
			(void)snprintf(after, sizeof(after), "%05u", names - 1);
		begin_args(2, -1);
		mp_put_map(&args, 1);
		mp_put_kv_str(&args, "after", after);
		page = run_query(method);
		ck_assert_int_eq(mp_get_bool(&page, "more", &has_more), 0);
		count = open_list(page, outer, &list);
		ck_assert_uint_gt(count, 0);
		for (names += count; count > 0; count--)
			total += open_list(next_map(&list), inner, &c);
	}
	return total;
}

/* Ask a reader for a range of partitions, and for its pending positions. */
static void
name_partitions(int reader, uint32_t first, uint32_t count)
{
	begin_args(2, reader);
	mp_put_map(&args, 2);
	mp_put_kv_u64(&args, "pending", 1);
	mp_put_str(&args, "partitions");
	mp_put_array(&args, count);
	for (uint32_t i = 0; i < count; i++) {
		mp_put_array(&args, 2);
		mp_put_str(&args, "t");
		mp_put_u64(&args, first + i);
	}
}

static uint32_t
open_first(
    struct mp_map m, const char *outer, const char *inner, struct mp_cur *c)
{
	ck_assert_uint_gt(open_list(m, outer, c), 0);
	return open_list(next_map(c), inner, c);
}

/* ---- listings ------------------------------------------------------------ */

START_TEST(test_all_partitions_are_listed)
{
	const uint32_t parts = (const uint32_t[]){1, 16, 4096}[_i];

	for (uint32_t i = 0; i < STREAM_PARTS_MAX / parts; i++)
		create_topic((int)i, parts);
	stream_recover(f, stamp); /* each partition gets a gap */
	for (uint32_t i = 0; i < parts; i++)
		write_batch(i, 1, 0, 1);
	ck_assert_uint_eq(count_listed("stream.topics", "topics", "partitions"),
	    STREAM_PARTS_MAX);
}
END_TEST

static uint32_t
read_first_part(bool is_brief, struct topic_part *p)
{
	struct mp_cur c;
	uint32_t count;

	begin_args(2, 0);
	mp_put_map(&args, 1);
	mp_put_kv_u64(&args, "brief", is_brief);
	count =
	    open_first(run_query("stream.topics"), "topics", "partitions", &c);
	ck_assert_int_eq(topic_part_read(&c, p), 0);
	return count;
}

START_TEST(test_both_forms_of_a_partition_agree)
{
	struct topic_part full, brief;

	create_topic(0, 1);
	write_batch(0, 1, 0, 0);
	write_batch(0, 1, 1, 0);
	write_batch(0, 1, 2, (uint32_t)_i);
	stream_trim_to(f, part(), 1);
	stream_recover(f, stamp);
	(void)read_first_part(false, &full);
	(void)read_first_part(true, &brief);
	ck_assert_uint_eq(full.stable, 3 - (unsigned)_i);
	ck_assert_mem_eq(&full, &brief, sizeof(full));
}
END_TEST

START_TEST(test_widest_topic_and_transaction_are_listed)
{
	const uint32_t owner = htobe32(1);
	uint64_t since = UINT64_MAX;
	struct topic_part p;
	struct mp_cur c;

	create_topic(0, STREAM_PARTS_MAX);
	for (uint32_t i = 0; i < STREAM_PARTS_MAX; i++)
		write_batch(i, 1, 0, 1);
	begin_args(1, 0);
	ck_assert_int_eq(try_query("stream.topics"), WIRE_OK);
	ck_assert_int_eq(mp_scan(reply.data, reply.len), -E2BIG);
	ck_assert_uint_eq(read_first_part(true, &p), STREAM_PARTS_MAX);

	mp_buf_reset(&args);
	mp_put_array(&args, 2);
	mp_put_bin(&args, &owner, sizeof(owner));
	mp_put_u64(&args, 1);
	ck_assert_uint_eq(open_list(run_query("stream.held"), "partitions", &c),
	    STREAM_PARTS_MAX);

	mp_buf_reset(&reply); /* stream.changes [0] */
	ck_assert_int_eq(stream_ops.history->poll(f, mp_span("\x91\x00", 2),
			     &since, true, &reply, NULL),
	    WIRE_OK);
	ck_assert_uint_eq(
	    open_list(checked_reply(), "partitions", &c), STREAM_PARTS_MAX);
}
END_TEST

/* Poll stream.wait for topic 0, as the host does. */
static enum wire_status
poll_topic(uint64_t rev, uint64_t *since, bool now)
{
	begin_args(2, 0);
	mp_put_u64(&args, rev);
	mp_buf_reset(&reply);
	return stream_ops.history->poll(
	    f, mp_span(args.data, args.len), since, now, &reply, NULL);
}

static bool
is_complete(void)
{
	const struct mp_map m = checked_reply();
	bool is;

	ck_assert_int_eq(mp_get_bool(&m, "complete", &is), 0);
	return is;
}

START_TEST(test_wait_names_only_changed_partitions_of_its_topic)
{
	uint64_t since = UINT64_MAX, rev, number;
	struct mp_cur c;

	create_topic(0, 100);
	rev = f->rev;
	create_topic(1, 10);
	ck_assert_int_eq(poll_topic(rev, &since, false), WIRE_ABSENT);
	/* The host skips the changes of other topics, however many. */
	create_topic(2, 2 * CHANGES);
	since = f->rev;
	write_batch(7, 0, 0, 0);
	write_batch(7, 0, 1, 0);
	ck_assert_int_eq(poll_topic(rev, &since, false), WIRE_OK);
	ck_assert(!is_complete());
	ck_assert_uint_eq(open_list(checked_reply(), "partitions", &c), 1);
	ck_assert_int_eq(mp_read_u64(&c, &number), 0);
	ck_assert_uint_eq(number, 7);

	/* A new call cannot know what has happened since this revision. */
	since = UINT64_MAX;
	ck_assert_int_eq(poll_topic(rev, &since, false), WIRE_OK);
	ck_assert(is_complete());
	ck_assert_uint_eq(open_list(checked_reply(), "partitions", &c), 0);

	begin_args(1, 0);
	run_command("stream.delete");
	ck_assert_int_eq(poll_topic(rev, &since, false), WIRE_OK);
	ck_assert(is_complete());
}
END_TEST

/* The last page also has the transactions of forgotten producers. */
START_TEST(test_all_producers_are_listed)
{
	uint32_t total = 0;
	struct mp_cur c;

	create_topic(0, 1);
	for (uint32_t i = 0; i < STREAM_PRODUCERS_MAX; i++)
		write_batch(0, i, 0, 0);
	for (int next = 0; next >= 0; next = replied("next")) {
		const bool is_last = STREAM_PRODUCERS_MAX - next < 500;

		for (uint32_t i = 0; is_last && i < STREAM_TXNS_MAX; i++) {
			const uint32_t name = htobe32(i);
			struct stream_txn *t;

			if (streamtxn_new(f, mp_span(&name, sizeof(name)), &t) <
				0 ||
			    streamtxn_add_hold(
				f, t, part(), 0, STREAM_PRODUCERS_MAX + i) < 0)
				ck_abort_msg("out of memory");
		}
		begin_args(3, 0);
		mp_put_u64(&args, 0);
		mp_put_u64(&args, (uint64_t)next);
		total +=
		    open_list(run_query("stream.producers"), "producers", &c);
	}
	ck_assert_uint_eq(total, STREAM_PRODUCERS_MAX + STREAM_TXNS_MAX);
}
END_TEST

START_TEST(test_all_positions_are_listed)
{
	const uint32_t each =
	    (const uint32_t[]){1, 32, STREAM_POSITIONS_MAX}[_i];

	for (uint32_t i = 0; i < STREAM_READERS_MAX / each; i++)
		commit((int)i, each, 0);
	ck_assert_uint_eq(
	    count_listed("stream.positions", "readers", "positions"),
	    STREAM_READERS_MAX);
}
END_TEST

START_TEST(test_all_members_are_listed)
{
	bool has_more = true;
	uint32_t listed = 0;
	char after[16] = "";
	struct mp_cur c;

	for (int i = 0; i < STREAM_READERS_MAX; i++) {
		begin_args(2, i);
		mp_put_str(&args, "m");
		run_command("stream.members");
	}
	for (int pages = 0; has_more && pages < 1000; pages++) {
		struct mp_map page;

		begin_args(2, -1);
		mp_put_map(&args, 2);
		mp_put_kv_u64(&args, "members", 1);
		mp_put_kv_str(&args, "after", after);
		page = run_query("stream.positions");
		ck_assert_int_eq(mp_get_bool(&page, "more", &has_more), 0);
		listed += open_list(page, "readers", &c);
		(void)snprintf(after, sizeof(after), "%05u", listed - 1);
	}
	ck_assert_uint_eq(listed, STREAM_READERS_MAX);
}
END_TEST

START_TEST(test_only_named_partitions_are_listed)
{
	struct mp_cur c;
	struct mp_map m;

	for (uint32_t owner = 0; owner < 5; owner++)
		commit(0, STREAM_POSITIONS_MAX, owner);
	name_partitions(0, STREAM_POSITIONS_MAX - 3, 5);
	m = run_query("stream.positions");
	ck_assert_uint_eq(open_list(m, "pending", &c), 3);
	ck_assert_uint_eq(open_first(m, "readers", "positions", &c), 3);
	ck_assert_mem_eq(c.p, "\x96\xc4\x01t\xcd\x0f\xfd", 7); /* ["t", 4093 */
	name_partitions(0, 0, STREAM_POSITIONS_MAX);
	m = run_query("stream.positions");
	ck_assert_uint_eq(open_list(m, "pending", &c), STREAM_POSITIONS_MAX);
	name_partitions(-1, 0, 0);
	m = run_query("stream.positions");
	ck_assert_uint_eq(open_first(m, "readers", "positions", &c), 0);

	name_partitions(-1, 0, 1);
	ck_assert_int_eq(try_query("stream.positions"), WIRE_USAGE);
	name_partitions(0, 0, STREAM_POSITIONS_MAX + 1);
	ck_assert_int_eq(try_query("stream.positions"), WIRE_USAGE);
}
END_TEST

/* ---- readers ------------------------------------------------------------- */

START_TEST(test_reader_beyond_the_limit_is_refused)
{
	for (int i = 0; i < STREAM_READERS_MAX; i++)
		commit(i, 1, 0);
	commit(0, 2, 0);
	begin_commit(STREAM_READERS_MAX, 1);
	begin_options(0, 0);
	ck_assert_int_eq(try_command("stream.commit"), WIRE_TOO_LARGE);
	/* A session would store that status, unlike in earlier releases. */
	begin_commit(STREAM_READERS_MAX, 1);
	begin_options(0, 2);
	mp_put_kv_str(&args, "session", "s");
	mp_put_kv_u64(&args, "seq", 1);
	ck_assert_int_eq(try_command("stream.commit"), WIRE_BUSY);
}
END_TEST

START_TEST(test_changed_readers_are_hashed_on_demand)
{
	struct fsm_digest sum, wanted = {0, 0};

	for (int i = 0; i < 3; i++)
		commit(i, 10, 0);
	(void)stream_ops.digest(f);
	commit(1, 1, 0);
	commit(1, 2, 0);
	commit(2, 1, 0);
	begin_args(1, 2);
	run_command("stream.forget");
	ck_assert(f->reader[0]->is_hashed && !f->reader[1]->is_hashed);
	sum = stream_readers_digest(f);
	for (int i = 0; i < 2; i++)
		digest_add(&wanted, stream_reader_digest(f->reader[i]));
	ck_assert(sum.hi == wanted.hi && sum.lo == wanted.lo);
}
END_TEST

/* ---- images -------------------------------------------------------------- */

/* Let 100 producers write to 100 partitions, and 100 readers commit. */
static void
fill_group(void)
{
	create_topic(0, 100);
	for (uint32_t i = 0; i < 100; i++) {
		commit((int)i, 100, 0);
		for (uint64_t k = 0; k < 100; k++)
			write_batch(i, 2 * k, 0, 0);
	}
}

START_TEST(test_image_is_packed_in_steps_during_writes)
{
	struct mp_buf wanted, b = {0};
	int more = 1;

	fill_group();
	begin_image(&wanted);
	ck_assert_uint_lt(f->image->data.len, STEP_LEN);
	for (uint64_t step = 0; more > 0; step++) {
		const size_t before = f->image->data.len;

		for (uint32_t i = 0; i < 100; i++) {
			write_batch(i, 100, step + 1, 0);
			write_batch(i, 2 * (step * 37 % 100), 1, 0);
			write_batch(i, 2 * step + 1, 0, 0);
		}
		commit((int)(step * 37 % 110), 1, 0);
		more = stream_ops.image_read(f, &b, STEP_LEN);
		ck_assert_uint_lt(f->image->data.len - before, wanted.len / 10);
	}
	ck_assert_uint_eq(b.len, wanted.len);
	ck_assert(memcmp(b.data, wanted.data, b.len) == 0);
	mp_buf_release(&b);
	mp_buf_release(&wanted);
}
END_TEST

START_TEST(test_image_keeps_expired_objects_after_a_cancelled_one)
{
	struct mp_buf wanted;

	fill_group();
	ck_assert_int_eq(stream_ops.image(f), 0);
	for (uint32_t i = 0; i <= STREAM_PRODUCERS_OWN; i++)
		write_batch(0, i, 0, 0);
	stream_ops.image_end(f);
	begin_image(&wanted);
	stamp += STREAM_IDLE_MS;
	write_batch(0, 2, 0, 0);
	ck_assert_uint_eq(part()->producers, 1);
	ck_assert_uint_eq(f->readers, 0);
	check_image(&wanted);
}
END_TEST

START_TEST(test_image_keeps_its_level)
{
	struct mp_buf wanted;

	set_level_of(f, FSM_LEVEL_BOUNDS);
	fill_group();
	begin_image(&wanted);
	mp_buf_reset(&args);
	mp_put_array(&args, 2);
	mp_put_u64(&args, FSM_LEVEL_LAST);
	mp_put_u64(&args, 1000);
	run_command(FSM_RULES);
	check_image(&wanted);
}
END_TEST

START_TEST(test_producers_count_as_used_memory)
{
	const uint64_t empty = stream_ops.used(f);

	fill_group();
	ck_assert_uint_gt(
	    stream_ops.used(f), empty + 10000 * sizeof(struct stream_producer));
	begin_args(1, 0);
	run_command("stream.delete");
	ck_assert_uint_eq(stream_ops.used(f), empty);
}
END_TEST

static void
setup(void)
{
	start_group();
	set_level(FSM_LEVEL_LAST);
	mp_buf_init(&args);
}

static void
teardown(void)
{
	mp_buf_release(&args);
	stop_group();
}

int
main(void)
{
	Suite *s = suite_create("stream_scale");
	TCase *t = tcase_create("limits");

	tcase_set_timeout(t, 120);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_all_partitions_are_listed, 0, 3);
	tcase_add_loop_test(t, test_both_forms_of_a_partition_agree, 0, 2);
	tcase_add_test(t, test_widest_topic_and_transaction_are_listed);
	tcase_add_test(t, test_wait_names_only_changed_partitions_of_its_topic);
	tcase_add_test(t, test_all_producers_are_listed);
	tcase_add_loop_test(t, test_all_positions_are_listed, 0, 3);
	tcase_add_test(t, test_only_named_partitions_are_listed);
	tcase_add_test(t, test_reader_beyond_the_limit_is_refused);
	tcase_add_test(t, test_changed_readers_are_hashed_on_demand);
	tcase_add_test(t, test_image_is_packed_in_steps_during_writes);
	tcase_add_test(
	    t, test_image_keeps_expired_objects_after_a_cancelled_one);
	tcase_add_test(t, test_image_keeps_its_level);
	tcase_add_test(t, test_producers_count_as_used_memory);
	tcase_add_test(t, test_all_members_are_listed);
	suite_add_tcase(s, t);
	return run_suite(s);
}
