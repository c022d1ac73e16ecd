/*
 * test_stream_txn.c - transactions of a stream group.
 */
#include "raftctl/lib/wire/fixed_tables.h"
#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/streams/streamhelp.h"

#define TIMEOUT_MS 1000
#define IN(owner, number) owner, number, TIMEOUT_MS
#define OPTIONS " owner transaction timeout_ms"

static void
setup(void)
{
	start_group();
	MUST("stream.create", "p cleanup", STREAM_CLEANUP_DELETE);
}

/* Append two records in a transaction.  Return their offset, or -1. */
static int
write_in(const char *owner, int number)
{
	MUST("stream.append", "# d count" OPTIONS, 0, 2, IN(owner, number));
	return replied("offset");
}

static void
commit_in(const char *owner, int number, int offset)
{
	subject = "reader";
	MUST("stream.commit", "c" OPTIONS, offset, IN(owner, number));
	subject = "t";
}

static void
end(const char *owner, int number, bool commits)
{
	subject = owner;
	MUST("stream.end", "# commit", number, commits);
	subject = "t";
}

/* Run a query or a scan, and store its result in `reply`. */
static enum wire_status
query(const char *method, const char *shape, ...)
{
	const struct mp_span name = mp_span(method, strlen(method));
	struct mp_buf b, found;
	enum wire_status st;
	struct fsm_scan s;
	va_list ap;

	va_start(ap, shape);
	put_params(&b, shape, ap);
	va_end(ap);
	mp_buf_init(&found);
	mp_buf_reset(&reply);
	if (!stream_ops.log->scans(name)) {
		st = stream_ops.query(
		    replica, name, mp_span(b.data, b.len), &reply, NULL);
	} else {
		st = streamscan_begin(
		    replica, name, mp_span(b.data, b.len), false, &s, NULL);
		ck_assert_int_eq(st, WIRE_OK);
		while (s.index != 0 && s.index <= s.last &&
		       streamscan_take(replica, &s, &entry[s.index], &found))
			;
		st = s.waits
			 ? WIRE_TIMEOUT
			 : streamscan_end(replica, &s, &found, &reply, NULL);
	}
	mp_buf_release(&found);
	mp_buf_release(&b);
	return st;
}

static uint32_t
replied_list(const char *key, struct mp_cur *list)
{
	struct mp_cur c = mp_cur(reply.data, reply.len);
	struct mp_map m;
	uint32_t count;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, key, list), 0);
	ck_assert_int_eq(mp_read_array(list, &count), 0);
	return count;
}

/* Return the offsets of the entries in the reply.  "x" marks aborted ones. */
static const char *
entries(void)
{
	static char text[256];
	struct mp_span data;
	struct mp_cur list;
	struct mp_map m;
	uint64_t offset;
	size_t len = 0;

	text[0] = '\0';
	for (uint32_t n = replied_list("entries", &list); n > 0; n--) {
		bool is_aborted = false;

		ck_assert_int_eq(mp_read_mapping(&list, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "offset", &offset), 0);
		ck_assert_int_eq(mp_get_bytes(&m, "data", &data, 100), 0);
		ck_assert_int_eq(mp_opt_bool(&m, "aborted", &is_aborted), 0);
		ck_assert_int_eq(data.len == 0, is_aborted);
		len += (size_t)snprintf(text + len, sizeof(text) - len, "%d%s ",
		    (int)offset, is_aborted ? "x" : "");
	}
	return text;
}

static const char *
read_all(bool uncommitted)
{
	ck_assert_int_eq(query("stream.read", "# # uncommitted", 0,
			     (int)part()->start, uncommitted),
	    WIRE_OK);
	return entries();
}

/* Return the committed position of the reader, or -1. */
static int
position(void)
{
	const struct stream_reader *r =
	    stream_reader(replica, mp_span("reader", 6));

	return r == NULL || r->positions == 0 ? -1
					      : (int)r->position[0]->offset;
}

static uint32_t
count_pending(void)
{
	struct mp_cur list;

	subject = "reader";
	ck_assert_int_eq(query("stream.positions", "pending", 1), WIRE_OK);
	subject = "t";
	return replied_list("pending", &list);
}

/* Return the number of an overdue transaction, or -1. */
static int
overdue(void)
{
	subject = "";
	ck_assert_int_eq(query("stream.overdue", "group", 7), WIRE_OK);
	subject = "t";
	return replied("transaction");
}

START_TEST(test_readers_stop_at_the_first_open_transaction)
{
	append(1);
	ck_assert_int_eq(write_in("a", 5), 1);
	ck_assert_int_eq(write_in("b", 6), 3);
	append(1);
	ck_assert_str_eq(read_all(true), "0 1 3 5 ");
	ck_assert_int_eq(replied("end"), 6);
	ck_assert_int_eq(replied("stable"), 1);
	ck_assert_str_eq(read_all(false), "0 ");
	ck_assert_int_eq(replied("end"), 1);
	ck_assert_int_eq(replied("written"), 6);
	end("a", 5, true);
	ck_assert_str_eq(read_all(false), "0 1 ");
	end("b", 6, true);
	ck_assert_str_eq(read_all(false), "0 1 3 5 ");
	ck_assert_int_eq(replied("stable"), -1);
}
END_TEST

START_TEST(test_wait_and_search_end_at_the_stable_offset)
{
	append(1);
	(void)write_in("a", 5);
	ck_assert_int_eq(
	    query("stream.read", "# # wait", 0, 1, 100), WIRE_TIMEOUT);
	ck_assert_int_eq(
	    query("stream.read", "# # wait uncommitted", 0, 1, 100, 1),
	    WIRE_OK);
	ck_assert_int_eq(query("stream.find", "# #", 0, INT32_MAX), WIRE_OK);
	ck_assert_int_eq(replied("offset"), 1);
	ck_assert_int_eq(
	    query("stream.find", "# # uncommitted", 0, INT32_MAX, 1), WIRE_OK);
	ck_assert_int_eq(replied("offset"), 3);
}
END_TEST

START_TEST(test_abort_hides_only_its_own_records)
{
	(void)write_in("a", 5);
	(void)write_in("b", 5);
	append(1);
	(void)write_in("a", 5);
	end("a", 5, false);
	(void)write_in("a", 7);
	end("b", 5, true);
	end("a", 7, true);
	(void)write_in("b", 8);
	end("b", 8, false);
	ck_assert_str_eq(read_all(false), "0x 2 4 5x 7 9x ");
	ck_assert_str_eq(read_all(true), "0 2 4 5 7 9 ");
}
END_TEST

START_TEST(test_aborted_data_counts_towards_the_size_limit)
{
	struct mp_cur list;

	for (int i = 0; i < 100; i++)
		(void)write_in("a", 5);
	end("a", 5, false);
	ck_assert_int_eq(
	    query("stream.read", "# # bytes", 0, 0, 4000), WIRE_OK);
	ck_assert_uint_le(
	    reply.len + replied_list("entries", &list) * strlen("data"), 4100);
}
END_TEST

START_TEST(test_late_write_is_refused)
{
	(void)write_in("a", 5);
	end("a", 5, true);
	ck_assert_int_eq(write_in("a", 5), -1);
	end("b", 6, false); /* before the first write */
	ck_assert_int_eq(write_in("b", 6), -1);
	commit_in("b", 6, 9);
	ck_assert_int_eq(write_in("a", 7), 2);
	ck_assert_int_eq(write_in("a", 5), -1);
	ck_assert_uint_eq(count_pending(), 0);
	ck_assert_str_eq(read_all(true), "0 2 ");
}
END_TEST

START_TEST(test_repeated_or_late_end_changes_nothing)
{
	(void)write_in("a", 5);
	end("a", 5, true);
	end("a", 5, false);
	(void)write_in("a", 7);
	end("a", 5, true);
	ck_assert_str_eq(read_all(false), "0 ");
}
END_TEST

static int
write_first_batch_in(int number)
{
	MUST("stream.append", "# d count producer epoch seq" OPTIONS, 0, 2, 9,
	    0, 0, IN("a", number));
	return replied("offset");
}

START_TEST(test_batch_is_no_duplicate_of_an_earlier_transaction)
{
	set_level(_i == 0 ? FSM_LEVEL_BOUNDS : FSM_LEVEL_FENCES);
	ck_assert_int_eq(write_first_batch_in(5), 0);
	ck_assert_int_eq(write_first_batch_in(5), 0);
	end("a", 5, false);
	ck_assert_int_eq(write_first_batch_in(7), _i == 0 ? 0 : -1);
}
END_TEST

START_TEST(test_later_transaction_aborts_the_open_one)
{
	(void)write_in("a", 5);
	if (_i == 1)
		(void)write_in("a", 7);
	end("a", 7, true);
	ck_assert_str_eq(read_all(false), _i == 1 ? "0x 2 " : "0x ");
}
END_TEST

START_TEST(test_reused_number_keeps_committed_records)
{
	(void)write_in("a", 5);
	end("a", 5, true);
	pass_time(STREAM_TXN_ENDED_MS);
	ck_assert_int_eq(write_in("a", 5), 2);
	end("a", 5, false);
	ck_assert_str_eq(read_all(false), "0 2x ");
}
END_TEST

START_TEST(test_only_old_ended_transactions_are_forgotten)
{
	(void)write_in("open", 5);
	end("old", 6, true);
	pass_time(STREAM_TXN_ENDED_MS - 1);
	end("young", 7, true);
	pass_time(1);
	end("new", 8, true);
	ck_assert_uint_eq(f->txns, 3);
	ck_assert_ptr_null(streamtxn_find(f, mp_span("old", 3)));
}
END_TEST

START_TEST(test_positions_change_at_the_commit)
{
	commit_in("a", 5, 10);
	commit_in("a", 5, 11);
	ck_assert_int_eq(position(), -1);
	ck_assert_uint_eq(count_pending(), 1);
	end("a", 5, true);
	ck_assert_int_eq(position(), 11);
	commit_in("a", 6, 12);
	end("a", 6, false);
	ck_assert_int_eq(position(), 11);
	ck_assert_uint_eq(count_pending(), 0);
}
END_TEST

START_TEST(test_later_change_overrides_an_uncommitted_position)
{
	commit_in("a", 5, 10);
	subject = "reader";
	if (_i == 0)
		MUST("stream.commit", "c", 20);
	else
		MUST("stream.forget", "group", 7);
	end("a", 5, true);
	ck_assert_int_eq(position(), _i == 0 ? 20 : -1);
}
END_TEST

START_TEST(test_reader_with_uncommitted_positions_stays)
{
	commit_in("a", 5, 10);
	subject = "reader";
	MUST("stream.members", "e");
	ck_assert_uint_eq(f->readers, 1);
}
END_TEST

START_TEST(test_readers_of_a_transaction_are_limited)
{
	uint32_t positions = 0;
	char name[16];

	for (int i = 0; i <= STREAM_TXN_READERS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "r%d", i);
		subject = i == 0 ? "reader" : name;
		ck_assert_int_eq(
		    call("stream.commit", "c" OPTIONS, 10, IN("a", 5)),
		    i < STREAM_TXN_READERS_MAX ? WIRE_OK : WIRE_BUSY);
	}
	commit_in("a", 5, 20);
	end("a", 5, true);
	for (uint32_t i = 0; i < f->readers; i++)
		positions += f->reader[i]->positions;
	ck_assert_uint_eq(positions, STREAM_TXN_READERS_MAX);
	ck_assert_int_eq(position(), 20);
}
END_TEST

/* Add open transactions directly, because each entry reloads the replica. */
static void
add_open_transactions(struct fsm *to)
{
	struct stream_txn *t;
	char name[16];

	while (to->txns < STREAM_TXNS_MAX) {
		(void)snprintf(name, sizeof(name), "x%05u", to->txns);
		ck_assert_int_eq(streamtxn_new(to, mp_span(name, 6), &t), 0);
		t->number = 1;
		t->is_open = true;
		t->until = to->time + TIMEOUT_MS;
		streamtxn_update_digest(to, t);
	}
}

static bool
reports_full_table(void)
{
	struct fixed_tables list = {.count = 0};
	bool is_full = false;

	stream_ops.add_tables(f, &list);
	for (unsigned i = 0; i < list.count; i++)
		is_full |= fixed_table_percent(&list.row[i]) >= 100;
	return is_full;
}

START_TEST(test_open_transactions_are_limited)
{
	ck_assert_int_eq(write_in("a", 5), 0);
	add_open_transactions(f);
	add_open_transactions(replica);
	ck_assert_int_eq(write_in("b", 5), -1);
	subject = "reader";
	ck_assert_int_eq(
	    call("stream.commit", "c" OPTIONS, 10, IN("b", 5)), WIRE_BUSY);
	subject = "t";
	ck_assert_int_eq(write_in("a", 5), 2);
	ck_assert(reports_full_table());
	end("a", 5, true);
	ck_assert(!reports_full_table());
	ck_assert_int_eq(write_in("b", 5), 4);
	ck_assert_str_eq(read_all(false), "0 2 ");
}
END_TEST

/* Apply the first entry of a recovered cluster, which leaves an offset gap. */
static void
recover(void)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, 4);
	mp_put_u64(b, FSM_LEVEL_LAST);
	mp_put_u64(b, 0);
	mp_put_u64(b, stamp + 10);
	mp_put_bool(b, true);
	ck_assert_int_eq(apply_last(FSM_RULES), WIRE_OK);
}

START_TEST(test_transaction_continues_after_a_recovery)
{
	const char *mark = _i == 0 ? "x" : "";
	char want[64];
	int offset;

	(void)write_in("a", 5);
	recover();
	offset = write_in("a", 5);
	ck_assert_int_gt(offset, 1000000);
	append(1);
	ck_assert_str_eq(read_all(false), "");
	end("a", 5, _i == 1);
	(void)snprintf(
	    want, sizeof(want), "0%s %d%s %d ", mark, offset, mark, offset + 2);
	ck_assert_str_eq(read_all(false), want);
}
END_TEST

START_TEST(test_list_of_members_reports_the_feature_level)
{
	set_level_of(replica, 4);
	subject = "";
	ck_assert_int_eq(query("stream.positions", "members", 1), WIRE_OK);
	ck_assert_int_eq(replied("level"), 4);
}
END_TEST

START_TEST(test_deleted_topic_leaves_its_transactions)
{
	set_level_of(f, FSM_LEVEL_LAST);
	set_level_of(replica, FSM_LEVEL_LAST);
	(void)write_in("b", 4);
	end("b", 4, false);
	(void)write_in("a", 5);
	commit_in("a", 5, 10);
	MUST("stream.delete", "group", 7);
	MUST("stream.create", "p cleanup", STREAM_CLEANUP_DELETE);
	append(1);
	ck_assert_str_eq(read_all(false), "0 ");
	end("a", 5, true);
	ck_assert_int_eq(position(), -1);
}
END_TEST

START_TEST(test_timeout_only_reports_the_transaction)
{
	(void)write_in("a", 5);
	ck_assert_uint_eq(f->due, stamp + TIMEOUT_MS);
	pass_time(TIMEOUT_MS - 1);
	(void)write_in("b", 6);
	ck_assert_int_eq(overdue(), -1);
	pass_time(1);
	ck_assert_int_eq(overdue(), 5);
	ck_assert_uint_eq(f->due, stamp + TIMEOUT_MS - 1);
	end("a", 5, true);
	ck_assert_int_eq(overdue(), -1);
	ck_assert_str_eq(read_all(false), "0 ");
}
END_TEST

START_TEST(test_query_in_another_term_is_refused)
{
	ck_assert_int_eq(stream_ops.log->term(replica, last, 3), 0);
	ck_assert_int_eq(query("stream.overdue", "term", 3), WIRE_OK);
	ck_assert_int_eq(query("stream.overdue", "term", 2), WIRE_CONDITION);
}
END_TEST

START_TEST(test_trim_frees_aborted_ranges)
{
	(void)write_in("a", 5);
	end("a", 5, false);
	(void)write_in("a", 6);
	MUST("stream.trim", "# #", 0, 1);
	ck_assert_str_eq(read_all(false), "0x ");
	MUST("stream.trim", "# #", 0, 4);
	ck_assert_uint_eq(part()->txns.aborts, 0);
	ck_assert_uint_eq(stream_stable(part()), 4);
}
END_TEST

START_TEST(test_compaction_waits_for_open_transactions)
{
	int run;

	MUST("stream.configure", "cleanup", STREAM_CLEANUP_COMPACT);
	append(1);
	(void)write_in("a", 5);
	REFUSED("stream.clean", "#", 0);
	end("a", 5, false);
	MUST("stream.clean", "#", 0);
	run = replied("run");
	MUST("stream.rewrite", "# # d run", 0, 0, run);
	MUST("stream.rewrite", "# # e run", 0, 2, run);
	MUST("stream.replace", "# run pieces", 0, run, 2);
	ck_assert_str_eq(read_all(false), "0 2x ");
	ck_assert_str_eq(read_all(true), "0 2x ");
	ck_assert_uint_eq(part()->txns.aborts, 0);
}
END_TEST

START_TEST(test_incomplete_options_are_refused)
{
	ck_assert_int_eq(
	    call("stream.append", "# d owner", 0, "a"), WIRE_USAGE);
	ck_assert_int_eq(
	    call("stream.append", "# d" OPTIONS, 0, IN("", 5)), WIRE_USAGE);
	ck_assert_int_eq(
	    call("stream.append", "# d" OPTIONS, 0, IN("a", 0)), WIRE_USAGE);
}
END_TEST

START_TEST(test_trim_during_a_scan_shows_no_open_transaction)
{
	struct mp_buf b, found;
	struct fsm_scan s;

	append(1);
	write_in("a", 5);
	write_in("a", 5);
	mp_buf_init(&found);
	mp_buf_init(&b);
	mp_put_raw(&b, "\x93\xa1t\x00\x00", 5);
	ck_assert_int_eq(streamscan_begin(f, mp_span("stream.read", 11),
			     mp_span(b.data, b.len), false, &s, NULL),
	    WIRE_OK);
	MUST("stream.trim", "# #", 0, 3);
	while (s.index <= s.last &&
	       streamscan_take(f, &s, &entry[s.index], &found))
		;
	mp_buf_reset(&reply);
	ck_assert_int_eq(streamscan_end(f, &s, &found, &reply, NULL), WIRE_OK);
	ck_assert_str_eq(entries(), "0 ");
	mp_buf_release(&found);
	mp_buf_release(&b);
}
END_TEST

/* The bits of _i select the order of the commits, and a late upgrade. */
START_TEST(test_position_that_was_written_last_wins)
{
	set_level(_i & 2 ? FSM_LEVEL_BOUNDS : FSM_LEVEL_FENCES);
	commit_in("a", 5, 10);
	set_level(FSM_LEVEL_FENCES);
	commit_in("b", 6, 20);
	end(_i & 1 ? "a" : "b", _i & 1 ? 5 : 6, true);
	ck_assert_int_eq(position(), _i & 1 ? 10 : 20);
	end(_i & 1 ? "b" : "a", _i & 1 ? 6 : 5, true);
	ck_assert_int_eq(position(), 20);
}
END_TEST

START_TEST(test_aborted_position_replaces_no_earlier_one)
{
	set_level(FSM_LEVEL_FENCES);
	commit_in("a", 5, 10);
	commit_in("b", 6, 20);
	end("b", 6, false);
	end("a", 5, true);
	ck_assert_int_eq(position(), 10);
}
END_TEST

START_TEST(test_last_commit_wins_below_level_8)
{
	set_level(FSM_LEVEL_BOUNDS);
	commit_in("a", 5, 10);
	commit_in("b", 6, 20);
	end("b", 6, true);
	end("a", 5, true);
	ck_assert_int_eq(position(), 10);
}
END_TEST

START_TEST(test_transaction_deletes_a_position)
{
	set_level(FSM_LEVEL_FENCES);
	commit_in("a", 5, 10);
	end("a", 5, true);
	commit_in("a", 6, -1);
	ck_assert_int_eq(position(), 10);
	end("a", 6, true);
	ck_assert_uint_eq(replica->reader[0]->positions, 0);
}
END_TEST

/* Commit a position in the topic "t" with an epoch. */
static enum wire_status
commit_with_epoch(uint64_t epoch)
{
	struct mp_buf *b = &params[++last];

	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_str(b, "reader");
	mp_put_array(b, 1);
	mp_put_array(b, 6);
	mp_put_str(b, "t");
	mp_put_u64(b, 0);
	mp_put_u64(b, 5);
	mp_put_str(b, "");
	mp_put_u64(b, 0);
	mp_put_u64(b, epoch);
	return apply_last("stream.commit");
}

START_TEST(test_epoch_of_a_position_is_saved_and_digested)
{
	struct fsm_digest before;

	set_level(FSM_LEVEL_TIMERS);
	ck_assert_int_eq(commit_with_epoch(0), WIRE_OK);
	ck_assert_int_eq(replica->reader[0]->position[0]->epoch, 0);
	before = stream_readers_digest(f);
	ck_assert_int_eq(commit_with_epoch(INT32_MAX), WIRE_OK);
	ck_assert_int_eq(replica->reader[0]->position[0]->epoch, INT32_MAX);
	ck_assert_uint_ne(stream_readers_digest(f).lo, before.lo);
	ck_assert_int_eq(commit_with_epoch(1ull << 31), WIRE_USAGE);
}
END_TEST

START_TEST(test_hold_saves_its_producer_from_level_13_on)
{
	set_level(FSM_LEVEL_MARKS);
	MUST("stream.append", "# d producer epoch seq" OPTIONS, 0, 9, 0, 0,
	    IN("a", 1));
	ck_assert_uint_eq(
	    TAILQ_FIRST(&part()->txns.holds)->producer, STREAM_NO_PRODUCER);
	set_level(FSM_LEVEL_TIMERS);
	MUST("stream.append", "# d producer epoch seq" OPTIONS, 0, 9, 0, 1,
	    IN("a", 1));
	ck_assert_uint_eq(
	    TAILQ_FIRST(&replica->topic[0]->part[0]->txns.holds)->producer, 9);
}
END_TEST

START_TEST(test_expired_readers_do_not_fill_a_page)
{
	subject = "a";
	MUST("stream.commit", "c", 1);
	pass_time(STREAM_IDLE_MS - 1);
	subject = "b";
	MUST("stream.commit", "c", 1);
	pass_time(1);
	ck_assert_uint_eq(f->readers, 2);
	subject = "";
	ck_assert_int_eq(query("stream.positions", "limit", 1), WIRE_OK);
	ck_assert_ptr_nonnull(memmem(reply.data, reply.len, "positions", 9));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_txn");
	TCase *tc = tcase_create("stream_txn");

	tcase_add_checked_fixture(tc, setup, stop_group);
	tcase_add_test(tc, test_readers_stop_at_the_first_open_transaction);
	tcase_add_test(tc, test_wait_and_search_end_at_the_stable_offset);
	tcase_add_test(tc, test_abort_hides_only_its_own_records);
	tcase_add_test(tc, test_aborted_data_counts_towards_the_size_limit);
	tcase_add_test(tc, test_late_write_is_refused);
	tcase_add_test(tc, test_repeated_or_late_end_changes_nothing);
	tcase_add_loop_test(
	    tc, test_batch_is_no_duplicate_of_an_earlier_transaction, 0, 2);
	tcase_add_loop_test(
	    tc, test_later_transaction_aborts_the_open_one, 0, 2);
	tcase_add_test(tc, test_reused_number_keeps_committed_records);
	tcase_add_test(tc, test_only_old_ended_transactions_are_forgotten);
	tcase_add_test(tc, test_positions_change_at_the_commit);
	tcase_add_loop_test(
	    tc, test_later_change_overrides_an_uncommitted_position, 0, 2);
	tcase_add_test(tc, test_reader_with_uncommitted_positions_stays);
	tcase_add_test(tc, test_readers_of_a_transaction_are_limited);
	tcase_add_test(tc, test_open_transactions_are_limited);
	tcase_add_loop_test(
	    tc, test_transaction_continues_after_a_recovery, 0, 2);
	tcase_add_test(tc, test_list_of_members_reports_the_feature_level);
	tcase_add_test(tc, test_deleted_topic_leaves_its_transactions);
	tcase_add_test(tc, test_timeout_only_reports_the_transaction);
	tcase_add_test(tc, test_query_in_another_term_is_refused);
	tcase_add_test(tc, test_trim_frees_aborted_ranges);
	tcase_add_test(tc, test_compaction_waits_for_open_transactions);
	tcase_add_test(tc, test_incomplete_options_are_refused);
	tcase_add_test(tc, test_trim_during_a_scan_shows_no_open_transaction);
	tcase_add_loop_test(tc, test_position_that_was_written_last_wins, 0, 4);
	tcase_add_test(tc, test_aborted_position_replaces_no_earlier_one);
	tcase_add_test(tc, test_last_commit_wins_below_level_8);
	tcase_add_test(tc, test_transaction_deletes_a_position);
	tcase_add_test(tc, test_epoch_of_a_position_is_saved_and_digested);
	tcase_add_test(tc, test_hold_saves_its_producer_from_level_13_on);
	tcase_add_test(tc, test_expired_readers_do_not_fill_a_page);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
