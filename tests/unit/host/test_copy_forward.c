/*
 * test_copy_forward.c - when a leader copies old records, and what that frees.
 */
#define MEM_FILES_MAX 1024

#include "raftd/host/records/copies/log_sizes.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/snapshots/state.h"
#include "tests/common/suite.h"
#include "tests/unit/host/copyhelp.h"
#include "tests/unit/host/requesthelp.h"

#define KB 1024u
#define MB (1024u * KB)
#define SEGMENT (256 * KB) /* the slack is four segments */
#define BATCH (30 * KB)

static uint64_t rounds, copied, failures, releases;
static bool reports_space, takes_snapshots;
static uint64_t segment_size;
static uint64_t disk_size; /* unless 0: the size of a disk that has holes */

static void
count_events(void *ctx, enum host_log_level severity, const char *fields)
{
	(void)ctx, (void)severity;
	failures += strncmp(fields, "event=copy_failed ", 18) == 0;
	releases += strncmp(fields, "event=base_released ", 20) == 0;
	if (strncmp(fields, "event=copy ", 11) != 0)
		return;
	rounds++;
	copied += strtoull(strstr(fields, "bytes=") + 6, NULL, 10);
}

/* Return the size of a file without the hole that a real disk would have. */
static uint64_t
used_bytes(const struct mem_name *name)
{
	const struct mem_file *f = &mem->file[name->file];
	uint64_t end = f->size;

	if (disk_size != 0 && strncmp(name->path, "archive/wal/", 12) == 0)
		while (end >= DISK_ALIGN && f->data[end - DISK_ALIGN] == 0)
			end -= DISK_ALIGN;
	return end;
}

static uint64_t
disk_bytes(void)
{
	uint64_t bytes = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		if (mem->name[i].used && !mem->name[i].is_dir)
			bytes += used_bytes(&mem->name[i]);
	return bytes;
}

static void
report_space(void)
{
	if (disk_size != 0)
		mem->space_left =
		    disk_size > disk_bytes() ? disk_size - disk_bytes() : 0;
	if (reports_space)
		host_set_space(server.host, mem->space_left, disk_bytes());
}

static void
pass_seconds(int seconds)
{
	for (int i = 0; i < 10 * seconds; i++) {
		report_space();
		turn(&server);
	}
}

static void
open_group(void)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = true;
	o.wal_segment_size = segment_size;
	if (takes_snapshots)
		o.snapshot_bytes = 2 * SEGMENT;
	else
		o.snapshot_entries = UINT32_MAX; /* 0 would disable copies */
	o.cache_bytes_max = 64 * KB;
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
	server.host->env.log = count_events;
	ck_assert(becomes_leader(&server));
	pass_seconds(1);
}

static void
start_with_segments(uint64_t size)
{
	mem = mem_new();
	segment_size = size;
	rounds = copied = failures = releases = disk_size = 0;
	reports_space = false;
	takes_snapshots = true;
	open_group();
	must(&anyone, "stream.create", "[`busy`,[0]]");
}

static void
start(void)
{
	start_with_segments(SEGMENT);
}

static void
limit_busy(unsigned bytes)
{
	must(&anyone, "stream.configure",
	    format("[`busy`,{'retention_bytes':%u}]", bytes));
}

static struct mp_buf
build_append(const char *topic, size_t len)
{
	static uint8_t value[SEGMENT];
	struct mp_buf b = {0};

	memset(value, 'v', len);
	frame_put_request(&b, 7, "append");
	mp_put_array(&b, 2);
	mp_put_str(&b, topic);
	mp_put_array(&b, 1);
	mp_put_bin(&b, value, len);
	return b;
}

static bool
append_bytes(const char *topic, size_t len)
{
	struct mp_buf b = build_append(topic, len);
	struct frame f;
	bool ok = send_and_wait(&server, &b, &f);

	mp_buf_release(&b);
	return ok;
}

/* Send batches without waiting for their responses. */
static void
send_batches(const char *topic, unsigned bytes)
{
	struct mp_buf b = build_append(topic, BATCH);
	struct frame f;

	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	for (unsigned i = 0; i < bytes / BATCH; i++)
		host_client_request(server.host, 1, &f, HOST_ERRORS_AS_MAP);
	mp_buf_release(&b);
}

static void
write_batches(const char *topic, unsigned bytes)
{
	for (unsigned i = 0; i < bytes / BATCH; i++)
		ck_assert(append_bytes(topic, BATCH));
}

static void
write_quiet(void)
{
	must(&anyone, "append", "[`quiet`,[`the old record`]]");
}

static void
check_quiet(void)
{
	must(&anyone, "stream.read", "[`quiet`,0,0]");
	ck_assert(last_reply_has("the old record"));
	ck_assert_uint_eq(failures, 0);
}

START_TEST(test_old_records_hold_little_log_and_are_rarely_copied)
{
	start();
	write_quiet();
	write_batches("quiet", MB);
	limit_busy(1);
	for (int i = 0; i < 20; i++) {
		write_batches("busy", MB);
		ck_assert_uint_lt(disk_bytes(), 7 * MB);
	}
	ck_assert_uint_gt(copied, 0);
	ck_assert_uint_lt(copied, 20 * MB * 4 / 5);
	check_quiet();
}
END_TEST

static const struct fsm_log_ops *real_log;
static uint64_t old_place;

/* Let one scan begin as it would have before its records were copied. */
static enum wire_status
begin_at_old_place(const struct fsm *f, struct mp_span method,
    struct mp_span params, bool over, struct fsm_scan *s,
    struct wire_error *err)
{
	enum wire_status st =
	    real_log->scan_begin(f, method, params, over, s, err);

	if (old_place != 0)
		s->index = s->last = old_place;
	old_place = 0;
	return st;
}

START_TEST(test_slow_read_continues_at_the_copy)
{
	static struct fsm_log_ops log;
	static struct fsm_ops ops;

	start();
	write_quiet();
	old_place = server.host->applied;
	limit_busy(1);
	write_batches("busy", 6 * MB);
	ck_assert_uint_gt(server.host->st.first, old_place);
	ops = *server.host->ops;
	real_log = ops.log;
	log = *real_log;
	log.scan_begin = begin_at_old_place;
	ops.log = &log;
	server.host->ops = &ops;
	check_quiet();
}
END_TEST

START_TEST(test_one_busy_topic_is_never_copied)
{
	start();
	limit_busy(_i * 2 * MB);
	write_batches("busy", 12 * MB);
	server_close(&server);
	open_group();
	host_set_space(server.host, 1024 * MB, disk_bytes());
	write_batches("busy", 2 * MB);
	ck_assert_uint_eq(rounds, 0);
}
END_TEST

START_TEST(test_padding_counts_as_dead_log)
{
	start();
	for (int i = 0; i < 3000; i++)
		write_quiet();
	ck_assert_uint_lt(disk_bytes(), 4 * MB);
	check_quiet();
}
END_TEST

START_TEST(test_log_from_a_time_without_copies_is_freed)
{
	start();
	prevent_copies(server.host);
	write_quiet();
	limit_busy(1);
	write_batches("busy", 10 * MB);
	ck_assert_uint_lt(copied, KB); /* only seals */
	ck_assert_uint_gt(disk_bytes(), 10 * MB);
	server_close(&server);
	failures = 0;
	open_group();
	host_set_space(server.host, 1024 * MB, disk_bytes());
	pass_seconds(20);
	ck_assert_uint_lt(disk_bytes(), 4 * MB);
	check_quiet();
}
END_TEST

START_TEST(test_short_disk_copies_earlier)
{
	start();
	host_set_space(server.host, 1024 * MB, disk_bytes());
	write_batches("quiet", 2 * MB);
	write_batches("busy", 2 * MB);
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(3);
	ck_assert_uint_eq(rounds, 0);
	/* The copies up to the first snapshot would not fit.  Without a size
	 * of the log, the server cannot release its base instead. */
	host_set_space(server.host, SEGMENT, 0);
	pass_seconds(3);
	ck_assert_uint_eq(rounds, 0);
	host_set_space(server.host, 2 * MB, disk_bytes());
	pass_seconds(3);
	ck_assert_uint_gt(rounds, 0);
	rounds = 0;
	pass_seconds(30);
	ck_assert_uint_eq(rounds, 0);
}
END_TEST

/* Each batch, and so each of its copies, leaves half a segment unused. */
START_TEST(test_copies_cause_no_further_copies)
{
	start();
	for (int i = 0; i < 24; i++)
		ck_assert(append_bytes(format("t%d", i), 135 * KB));
	write_batches("busy", 2 * MB);
	must(&anyone, "stream.delete", "[`busy`]");
	server.host->opt.uncommitted_bytes_max = SEGMENT; /* small bursts */
	host_set_space(server.host, 3 * MB, disk_bytes());
	pass_seconds(30);
	ck_assert_uint_gt(copied, 0);
	ck_assert_uint_lt(copied, 4 * MB);
}
END_TEST

/* The entries before the restart have very different sizes. */
START_TEST(test_restarted_server_finds_the_dead_log)
{
	start();
	prevent_copies(server.host);
	for (int i = 0; i < 1400; i++)
		must(&anyone, "append", format("[`t%d`,[`x`]]", i));
	for (int i = 0; i < 20; i++)
		ck_assert(append_bytes("busy", 240 * KB));
	must(&anyone, "stream.delete", "[`busy`]");
	server_close(&server);
	open_group();
	mem->space_left = 1024 * MB;
	reports_space = true;
	pass_seconds(60);
	ck_assert_uint_lt(disk_bytes(), 4 * MB);
}
END_TEST

/* Each turn can bring twice as many bytes as a whole round frees. */
START_TEST(test_fast_writers_wait_for_the_copies)
{
	int megabytes = 0;

	start();
	limit_busy(1);
	for (int i = 0; i < 1000 && megabytes < 60; i++) {
		for (int n = server.host->requests.pool.open == 0 ? 2 : 0;
		     n > 0; n--) {
			send_batches(format("t%d", megabytes++), BATCH);
			send_batches("busy", MB);
		}
		turn(&server);
		ck_assert_uint_lt(disk_bytes(), 20 * MB);
	}
	ck_assert_int_eq(megabytes, 60);
}
END_TEST

/* Each burst has room for one copy, so the next copy is built and waits. */
START_TEST(test_waiting_copy_drops_a_deleted_topic)
{
	const struct fsm_ops *ops;
	uint64_t last;

	start();
	ops = server.host->ops;
	for (int i = 0; i < 3; i++)
		ck_assert(append_bytes(format("t%d", i), 40 * KB));
	write_quiet();
	write_batches("busy", 3 * MB);
	server.host->opt.uncommitted_bytes_max = SEGMENT;
	must(&anyone, "stream.delete", "[`busy`]");
	for (int i = 0; i < 100 && rounds == 0; i++)
		turn(&server);
	for (int i = 0; i < _i; i++)
		turn(&server);
	must(&anyone, "stream.delete", "[`t1`]");
	last = server.host->log.last;
	pass_seconds(20);
	ck_assert_uint_le(
	    ops->trimmed(server.host->fsm, last).last_carried, last);
	ck_assert_uint_lt(disk_bytes(), 2 * MB);
	must(&anyone, "stream.read", "[`t2`,0,0]");
	check_quiet();
}
END_TEST

START_TEST(test_slow_snapshots_do_not_let_a_small_log_grow)
{
	struct snapshots *s;

	start();
	limit_busy(1);
	s = server.host->snap;
	for (int i = 0; i < 200; i++) {
		write_batches("busy", BATCH);
		if (server.host->records.count > 0 && !s->running)
			s->started_ns = s->ended_ns - UINT64_C(1000000000);
		ck_assert_uint_lt(disk_bytes(), 3 * MB);
	}
}
END_TEST

static uint64_t damaged_index;
static bool is_repairing;

static void
note_repair(void *ctx, uint64_t from, uint64_t to)
{
	(void)ctx;
	is_repairing |= from <= damaged_index && damaged_index <= to;
}

static void
damage_text(const char *text)
{
	for (unsigned i = 0; i < mem->files; i++) {
		const struct mem_file *f = &mem->file[i];
		uint8_t *at =
		    f->size == 0 ? NULL
				 : memmem(f->data, f->size, text, strlen(text));

		if (at != NULL)
			*at ^= 1;
	}
}

/* The damaged entry is archived, or without snapshots still in the log. */
START_TEST(test_damage_that_the_copier_finds_is_repaired)
{
	start();
	server_close(&server);
	takes_snapshots = _i == 0;
	open_group();
	server.host->env.check_entries = note_repair;
	write_quiet();
	damaged_index = host_applied(server.host);
	is_repairing = false;
	write_batches("busy", 3 * MB);
	damage_text("the old record");
	pass_seconds(3);
	ck_assert(!is_repairing);
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(5);
	ck_assert_uint_gt(failures, 0);
	ck_assert(is_repairing);
}
END_TEST

/* One or many deleted records are damaged, between two that remain. */
START_TEST(test_damage_in_deleted_records_does_not_stop_the_copies)
{
	start();
	write_quiet();
	for (int i = 0; i < 1 + 20 * _i; i++)
		must(&anyone, "append", format("[`busy`,[`dead %d.`]]", i));
	must(&anyone, "append", "[`quiet`,[`the next record`]]");
	write_batches("busy", 5 * MB);
	for (int i = 0; i < 1 + 20 * _i; i++)
		damage_text(format("dead %d.", i));
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(20);
	ck_assert_uint_lt(disk_bytes(), 3 * MB);
	check_quiet();
	ck_assert(last_reply_has("the next record"));
}
END_TEST

/* Another member may have an intact copy of the record. */
START_TEST(test_round_asks_the_members_for_a_damaged_record)
{
	start();
	write_quiet();
	write_batches("busy", 3 * MB);
	damage_text("the old record");
	ck_assert_uint_eq(server.host->records.fetches_total, 0);
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(5);
	ck_assert_uint_gt(server.host->records.fetches_total, 0);
}
END_TEST

START_TEST(test_round_with_a_lost_segment_writes_nothing)
{
	uint64_t before;

	start();
	write_quiet();
	must(&anyone, "append", "[`other`,[`x`]]");
	write_batches("other", 10 * BATCH);
	write_batches("busy", 3 * MB);
	damage_text("the old record");
	must(&anyone, "stream.delete", "[`busy`]");
	before = disk_bytes();
	pass_seconds(40);
	ck_assert_uint_gt(failures, 1);
	ck_assert_uint_le(disk_bytes(), before);
}
END_TEST

static void
fill_disk(void)
{
	mem->space_left = 8 * MB + SEGMENT / 2;
	for (int i = 0; i < 1000 && append_bytes("busy", BATCH); i++)
		while (wal_prepare(host_wal(server.host)) > 0)
			; /* as the storage thread does */
	ck_assert_int_eq(last_status(), WIRE_NOSPACE);
	pass_seconds(10);
	ck_assert(server.host->log.space.is_short);
}

START_TEST(test_full_disk_is_freed_despite_a_quiet_topic)
{
	start();
	write_quiet();
	fill_disk();
	if (_i == 0)
		must(&anyone, "stream.delete", "[`busy`]");
	else
		limit_busy(MB);
	pass_seconds(20);
	ck_assert_uint_gt(mem->space_left, 4 * MB);
	ck_assert(append_bytes("busy", BATCH));
	check_quiet();
}
END_TEST

/* Many writes are in progress, and the old records fill half a segment. */
/* These are the calls of a Kafka Fetch. */
START_TEST(test_restarted_full_replica_reports_only_a_current_end)
{
	const char *changes = "[0,{'wait':0,'max_stale':1000000}]";

	start();
	write_quiet();
	fill_disk();
	server_close(&server);
	open_group();
	ck_assert_int_eq(ask(&anyone, "stream.changes", changes), WIRE_BUSY);
	must(&anyone, "stream.changes", "[0,{'wait':0}]");
	must(&anyone, "stream.read",
	    "[`quiet`,0,0,{'read':'stale','max_stale':1000000}]");
	ck_assert(last_reply_has("the old record"));
	must(&anyone, "stream.changes", changes);
}
END_TEST

START_TEST(test_group_that_refuses_writes_accepts_a_fence)
{
	start();
	if (_i == 0)
		fill_disk();
	else if (_i == 1)
		server.host->opt.min_insync = 2;
	else
		server.host->opt.store_max = 1;
	ck_assert(!append_bytes("busy", 1));
	must(&anyone, "stream.fence", "[`r`,{'generation':1}]");
	must(&anyone, "stream.members", "[`r`,`m`]");
	for (int i = 0; i < 1000 && _i == 0; i++)
		if (ask(&anyone, "stream.members", "[`r`,`m`]") != WIRE_OK)
			break;
	if (_i == 0) {
		ck_assert_int_eq(last_status(), WIRE_NOSPACE);
		must(&anyone, "stream.delete", "[`busy`]");
	}
}
END_TEST

START_TEST(test_reserve_lets_a_deletion_free_the_disk)
{
	start();
	write_quiet();
	write_batches("quiet", 5 * BATCH);
	mem->space_left = 8 * MB;
	reports_space = true;
	for (int i = 0; i < 100 && !server.host->log.space.is_short; i++) {
		send_batches("busy", SEGMENT);
		pass_seconds(1);
	}
	ck_assert(!append_bytes("busy", BATCH));
	ck_assert_int_eq(last_status(), WIRE_NOSPACE);
	ck_assert_uint_gt(mem->space_left, 2 * SEGMENT);
	pass_seconds(10);
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(20);
	ck_assert_uint_gt(mem->space_left, 6 * MB);
	ck_assert(append_bytes("busy", BATCH));
	check_quiet();
}
END_TEST

/* Copies that cannot free anything would only use up the last space. */
START_TEST(test_full_disk_keeps_room_for_deletions)
{
	start();
	write_batches("quiet", SEGMENT);
	fill_disk();
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(20);
	ck_assert_uint_eq(rounds, 0);
	must(&anyone, "stream.delete", "[`quiet`]");
	pass_seconds(20);
	ck_assert(append_bytes("busy", BATCH));
}
END_TEST

#define LARGE_DISK (40 * MB)
#define LARGE_BATCH (120 * KB - 1000)

/* Return false if the disk is full. */
static bool
append_and_report(const char *topic)
{
	report_space();
	return append_bytes(topic, LARGE_BATCH);
}

/*
 * Give the topic `kept` this many tenths of the disk, before or between the
 * batches of `busy`.  Return its number of batches.
 */
static unsigned
share_disk(unsigned tenths, bool is_interleaved)
{
	const unsigned batches = LARGE_DISK / LARGE_BATCH;
	unsigned kept = 0;

	start();
	write_quiet();
	disk_size = LARGE_DISK;
	reports_space = true;
	for (unsigned i = 0; i <= batches; i++) {
		const bool keeps = is_interleaved ? i % 10 < tenths
						  : 10 * i < tenths * batches;

		if (!append_and_report(keeps ? "kept" : "busy"))
			break;
		kept += keeps;
	}
	ck_assert_int_eq(last_status(), WIRE_NOSPACE);
	return kept;
}

static void
restart(void)
{
	server_close(&server);
	open_group();
}

START_TEST(test_deletion_frees_the_disk_whatever_remains)
{
	static const struct {
		unsigned tenths;
		bool is_interleaved, restarts;
	} mix[] = {{2, false, false}, {4, true, true}, {5, false, true}};
	const unsigned kept =
	    share_disk(mix[_i].tenths, mix[_i].is_interleaved);

	if (mix[_i].restarts)
		restart();
	must(&anyone, "stream.delete", "[`busy`]");
	for (int i = 0; i < 100 && releases == 0; i++)
		pass_seconds(1);
	ck_assert(replica_has_released_base(server.host));
	ck_assert(!replica_is_damaged(server.host));
	if (mix[_i].restarts)
		restart();
	pass_seconds(150);
	ck_assert_uint_gt(
	    mem->space_left, LARGE_DISK / 20 * (10 - mix[_i].tenths));
	ck_assert_uint_le(copied, (uint64_t)kept * LARGE_BATCH * 3 / 2);
	ck_assert_ptr_nonnull(retain_find_base(server.host));
	ck_assert(!replica_has_released_base(server.host));
	ck_assert(append_and_report("busy"));
	for (unsigned i = 0; i < kept; i += 7)
		must(&anyone, "stream.read",
		    format("[`kept`,0,%u,{'bytes':1}]", i));
	check_quiet();
}
END_TEST

/* Each copy has 600 KB, and leaves the rest of its segment unused. */
START_TEST(test_unused_ends_of_segments_do_not_stop_the_copies)
{
	start_with_segments(MB);
	server.host->opt.snapshot_bytes = LARGE_DISK / 4;
	disk_size = LARGE_DISK;
	reports_space = true;
	for (unsigned i = 0, refused = 0; refused < 5; i++) {
		ck_assert_uint_lt(i, LARGE_DISK / LARGE_BATCH + 50);
		if (append_and_report(i < 100 ? "kept" : "busy")) {
			refused = 0;
		} else {
			refused++;
			pass_seconds(1);
		}
	}
	ck_assert_int_eq(last_status(), WIRE_NOSPACE);
	must(&anyone, "stream.delete", "[`busy`]");
	pass_seconds(150);
	ck_assert_uint_gt(releases, 0);
	ck_assert_uint_gt(mem->space_left, LARGE_DISK / 2);
}
END_TEST

START_TEST(test_deletion_waits_for_the_copies_on_a_full_disk)
{
	(void)share_disk(2, false);
	must(&anyone, "stream.delete", "[`busy`]");
	for (int i = 0;
	     i < 500 && (copied == 0 || !retain_awaits_write(server.host));
	     i++) {
		report_space();
		turn(&server);
	}
	ck_assert(retain_awaits_write(server.host));
	must(&anyone, "stream.delete", "[`kept`]");
}
END_TEST

/* In the second run, other files take the reserve after the deletion. */
START_TEST(test_base_stays_if_nothing_can_be_freed)
{
	(void)share_disk(5, false);
	if (_i == 1) {
		must(&anyone, "stream.delete", "[`busy`]");
		disk_size = disk_bytes() + 64 * KB;
	}
	pass_seconds(30);
	ck_assert_uint_eq(copied, 0);
	ck_assert_uint_eq(releases, 0);
}
END_TEST

/* The reserve of this log is four segments and 32 MB. */
START_TEST(test_each_disk_has_its_own_reserve)
{
	static const struct {
		unsigned first, archive;
		bool is_full;
	} disks[] = {{2, 50, false}, {0, 50, true}, {500, 40, true}};

	start();
	host_set_space(server.host, disks[_i].first * MB + SEGMENT, 1024 * MB);
	ck_assert(host_set_archive_space(
	    server.host, disks[_i].archive * MB, 10 * MB));
	pass_seconds(1);
	ck_assert(append_bytes("busy", BATCH) == !disks[_i].is_full);
}
END_TEST

START_TEST(test_sizes_stay_accurate_with_few_samples)
{
	struct log_sizes s = {.count = 0};
	uint64_t position = 0;

	/* Entry 100000 and the later ones are ten times as large. */
	for (uint64_t i = 0; i <= 200000; position += i++ < 100000 ? 10 : 100)
		sizes_set_end(&s, (struct log_sample){i, position}, 1000);
	ck_assert_uint_eq(sizes_between(&s, 0, 200000), 11000000);
	ck_assert_uint_le(sizes_between(&s, 0, 100000), 1200000);
	ck_assert_uint_le(
	    sizes_advance(&s, 150000, 100000, 200000) - 150999, 2);
	sizes_forget(&s, 150000);
	ck_assert_uint_le(sizes_between(&s, 150000, 200000) - 4999999, 2);
	ck_assert_uint_eq(sizes_advance(&s, 150000, 1u << 30, 170000), 170000);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("copy_forward");
	TCase *t = tcase_create("rounds"), *sizes = tcase_create("sizes");

	tcase_add_checked_fixture(t, NULL, stop_server);
	tcase_set_timeout(t, 120);
	tcase_add_test(
	    t, test_old_records_hold_little_log_and_are_rarely_copied);
	tcase_add_test(t, test_slow_read_continues_at_the_copy);
	tcase_add_loop_test(t, test_one_busy_topic_is_never_copied, 0, 2);
	tcase_add_test(t, test_padding_counts_as_dead_log);
	tcase_add_test(t, test_log_from_a_time_without_copies_is_freed);
	tcase_add_test(t, test_short_disk_copies_earlier);
	tcase_add_loop_test(
	    t, test_full_disk_is_freed_despite_a_quiet_topic, 0, 2);
	tcase_add_test(t, test_copies_cause_no_further_copies);
	tcase_add_test(t, test_restarted_server_finds_the_dead_log);
	tcase_add_test(t, test_fast_writers_wait_for_the_copies);
	tcase_add_loop_test(t, test_waiting_copy_drops_a_deleted_topic, 0, 8);
	tcase_add_test(t, test_slow_snapshots_do_not_let_a_small_log_grow);
	tcase_add_loop_test(
	    t, test_damage_that_the_copier_finds_is_repaired, 0, 2);
	tcase_add_loop_test(
	    t, test_damage_in_deleted_records_does_not_stop_the_copies, 0, 2);
	tcase_add_test(t, test_round_asks_the_members_for_a_damaged_record);
	tcase_add_test(t, test_round_with_a_lost_segment_writes_nothing);
	tcase_add_test(
	    t, test_restarted_full_replica_reports_only_a_current_end);
	tcase_add_test(t, test_reserve_lets_a_deletion_free_the_disk);
	tcase_add_test(t, test_full_disk_keeps_room_for_deletions);
	tcase_add_loop_test(
	    t, test_deletion_frees_the_disk_whatever_remains, 0, 3);
	tcase_add_test(t, test_unused_ends_of_segments_do_not_stop_the_copies);
	tcase_add_test(t, test_deletion_waits_for_the_copies_on_a_full_disk);
	tcase_add_loop_test(t, test_base_stays_if_nothing_can_be_freed, 0, 2);
	tcase_add_loop_test(t, test_each_disk_has_its_own_reserve, 0, 3);
	tcase_add_test(sizes, test_sizes_stay_accurate_with_few_samples);
	tcase_add_loop_test(
	    t, test_group_that_refuses_writes_accepts_a_fence, 0, 3);
	suite_add_tcase(s, t);
	suite_add_tcase(s, sizes);
	return run_suite(s);
}
