/*
 * test_rebuild_segment.c - the repair of archived segments that are damaged,
 * truncated or missing.
 *
 * Segments are written again from local data and from another member.
 * Afterwards the whole log must pass all checks, also if the server crashed at
 * any moment during the repair.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/index_build.h"
#include "raftwal/archive/index_check.h"
#include "raftwal/archive/index_file.h"
#include "raftwal/archive/segment_file.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/directory/identity.h"
#include "raftwal/repair/rebuild_segment.h"
#include "raftwal/snapshot/archive.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define GROUP 1
#define ENTRIES 500
#define CUT 450	    /* wal/ begins after this entry */
#define CHANGED 200 /* first entry of term 3 */
#define AGAIN 300   /* first entry that was replaced and written again */
#define AT_ONCE 380 /* start of two segments with one batch each */
#define RESTORED 4  /* segments whose originals can return after a repair */

static struct memdisk *mem;
static struct disk disk;
static struct archive archive;
static struct wal_keeper keeper;
static struct wal *wal;
static struct rebuild_term terms[] = {{1, 1}, {CHANGED, 3}};
static uint64_t asked;	 /* number of entries that the other member sent */
static uint64_t missing; /* entry that the other member lacks */
static bool wrong_term;	 /* the other member sends entries of another term */
static uint8_t buf[256 * 1024];

/*
 * Build a record.  The content depends only on the index, so it is always the
 * same.
 */
static size_t
put(uint8_t *p, enum record_kind kind, uint64_t index, uint64_t term,
    uint64_t number)
{
	struct record r = {.group = GROUP,
	    .kind = kind,
	    .index = index,
	    .term = term,
	    .stamp = index * 10,
	    .len =
		record_is_entry(kind) ? (uint32_t)(index * 997 % 5000 + 8) : 8};

	memset(p + RECORD_HEADER_LEN, (int)(index % 251), r.len);
	put_le64(p + RECORD_HEADER_LEN, number);
	record_seal(p, &r);
	return record_size(r.len);
}

static void
write_one(enum record_kind kind, uint64_t index, uint64_t term, uint64_t number)
{
	struct iovec iov = {buf, put(buf, kind, index, term, number)};

	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
}

static void
write_many(uint64_t from, uint64_t end, uint64_t term)
{
	struct iovec iov = {buf, 0};

	for (uint64_t i = from; i < end; i++)
		iov.iov_len +=
		    put(buf + iov.iov_len, RECORD_COMMAND, i, term, i);
	ck_assert_int_eq(wal_write(wal, &iov, 1), 0);
	ck_assert_int_eq(wal_sync(wal), 0);
}

static void
start_log_after(uint64_t index, uint64_t term)
{
	uint64_t dropped = 1;

	write_one(RECORD_START, 0, term, index);
	write_one(RECORD_STATE, 0, term, 1);
	while (dropped > 0)
		ck_assert_int_eq(wal_compact(wal, &dropped), 0);
}

/* Create an empty snapshot file; its content does not matter here. */
static void
make_snapshot(const char *path)
{
	struct disk_file *f;

	ck_assert_int_eq(disk_mkdir(&disk, "snap"), 0);
	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, path, DISK_WRITE | DISK_CREATE, &f), 0);
	disk.ops->close(disk.ctx, f);
	ck_assert_int_eq(disk.ops->sync_dir(disk.ctx, "snap"), 0);
}

static void
setup(void)
{
	struct wal_options opt = {.segment_size = WAL_SEGMENT_SIZE_MIN,
	    .server_id = 1,
	    .keeper = &keeper};
	struct identity id = {.id = 1,
	    .boot = 1,
	    .format = IDENTITY_FORMAT_STREAMS,
	    .streams = true,
	    .nonce = {0, 0x1234567}};
	struct wal_report report;
	struct errtext et = {""};

	asked = missing = 0;
	wrong_term = false;
	mem = mem_new();
	mem->recording = true;
	disk = mem_disk(mem);
	ck_assert_int_eq(identity_write(&disk, &id, &et), 0);
	ck_assert_int_eq(archive_open(&archive, &disk, GROUP, UINT64_MAX), 0);
	archive.keeps_all = true;
	keeper = (struct wal_keeper){.ctx = &archive,
	    .take = archive_take,
	    .yield = archive_yield,
	    .keeps_all = true};
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), 0);
	write_one(RECORD_STATE, 0, 1, 1);
	/* A leader of term 2 had entries that were never committed. */
	for (uint64_t i = 1; i < CHANGED + 20; i++)
		write_one(RECORD_COMMAND, i, i < CHANGED ? 1 : 2, i);
	for (uint64_t i = CHANGED; i < AGAIN + 20; i++)
		write_one(RECORD_COMMAND, i, 3, i);
	/* A leader of term 4 also had such entries. */
	for (uint64_t i = AGAIN; i < AGAIN + 5; i++)
		write_one(RECORD_COMMAND, i, 4, i);
	ck_assert_int_eq(wal_roll(wal), 0);
	for (uint64_t i = AGAIN; i < AT_ONCE; i++)
		write_one(RECORD_COMMAND, i, 3, i);
	ck_assert_int_eq(wal_roll(wal), 0);
	write_many(AT_ONCE, AT_ONCE + 20, 3);
	ck_assert_int_eq(wal_roll(wal), 0);
	write_many(AT_ONCE + 20, AT_ONCE + 25, 3);
	ck_assert_int_eq(wal_roll(wal), 0);
	for (uint64_t i = AT_ONCE + 25; i <= ENTRIES; i++)
		write_one(RECORD_COMMAND, i, 3, i);
	make_snapshot("snap/1-3-450.snap");
	start_log_after(CUT, 3);
	ck_assert_uint_gt(wal_first_segment(wal), 10);
}

static void
teardown(void)
{
	wal_close(wal);
	mem_free(mem);
}

static int
fetch(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	static uint8_t sent[64 * 1024];
	uint64_t i = from;

	(void)ctx;
	ck_assert_uint_eq(group, GROUP);
	ck_assert(from > 0 && to >= from && to <= ENTRIES);
	*e = (struct repair_entries){.records = sent, .from = from};
	for (; i <= to && i != missing && e->len < sizeof(sent) / 2; i++)
		e->len += put(sent + e->len, RECORD_COMMAND, i,
		    (i < CHANGED ? 1 : 3) + wrong_term, i);
	asked += i - from;
	e->to = i - 1;
	return i > from ? 0 : errtext(et, -ENOENT, "entry not found");
}

static struct rebuild_options options = {
    .group = GROUP, .last = ENTRIES, .term = terms, .terms = 2, .fetch = fetch};

/* ---- expected state ---------------------------------------------------- */

static void
check_entries(struct disk *d)
{
	static uint8_t want[8192];
	struct stream_log *kept;
	uint64_t last = 0;

	ck_assert_int_eq(stream_log_open(d, GROUP, &kept), 0);
	for (uint64_t i = 1; i <= ENTRIES; i = last + 1) {
		uint64_t term = i < CHANGED ? 1 : 3;
		size_t len = 0, at = 0;

		ck_assert_int_eq(stream_log_read(kept, i,
				     i < CHANGED ? CHANGED - 1 : ENTRIES, term,
				     buf, sizeof(buf), &len, &last),
		    0);
		for (uint64_t k = i; k <= last; k++) {
			size_t size = put(want, RECORD_COMMAND, k, term, k);

			ck_assert_uint_le(at + size, len);
			ck_assert_mem_eq(buf + at, want, size);
			at += size;
		}
		ck_assert_uint_eq(at, len);
	}
	stream_log_close(kept);
}

static int
check_next(const struct record *r, void *ctx)
{
	uint64_t *last = ctx;

	ck_assert_uint_eq(r->index, ++*last);
	ck_assert_uint_eq(r->term, r->index < CHANGED ? 1 : 3);
	return 0;
}

/* Check archive and log with the same rules as raftwal check. */
static void
check_log(struct disk *d)
{
	uint64_t last = 0;
	struct archive_view past = {.under = *d, .last = UINT64_MAX};
	struct disk all = archive_view_disk(&past);
	struct wal_report report;
	struct errtext et = {""};

	ck_assert_int_eq(wal_check(&all, NULL, NULL, &report, &et), 0);
	ck_assert_msg(report.damaged == 0, "%s", report.text);
	ck_assert_msg(
	    archive_view_replay(&past, GROUP, 1, check_next, &last, &et) == 0,
	    "%s", et.text);
	ck_assert_uint_ge(last, CUT);
}

/* Repair all damage.  Return the number of repairs. */
static unsigned
repair_all(struct disk *d)
{
	struct wal_problem p;
	struct errtext et = {""};
	uint64_t number;
	unsigned times = 0;
	int found;

	while ((found = rebuild_find(d, &options, 0, UINT64_MAX, &number, &p)) >
	       0) {
		ck_assert_msg(rebuild_run(d, &options, &number, &et) == 0,
		    "segment %llu: %s", (unsigned long long)number, et.text);
		ck_assert_uint_lt(times++, 20);
	}
	ck_assert_int_eq(found, 0);
	check_log(d);
	check_entries(d);
	return times;
}

/* ---- damage ------------------------------------------------------------ */

static const char *
path_of(uint64_t number)
{
	static char path[64];

	(void)snprintf(path, sizeof(path), "%swal/%016llx.wal",
	    number < wal_first_segment(wal) ? "archive/" : "",
	    (unsigned long long)number);
	return path;
}

static void
flip(uint64_t number, uint64_t offset, size_t len)
{
	struct disk_file *f;
	uint8_t bytes[4096];

	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, path_of(number), DISK_WRITE, &f), 0);
	ck_assert_int_eq(disk.ops->read(disk.ctx, f, bytes, len, offset), len);
	for (size_t i = 0; i < len; i++)
		bytes[i] ^= 0x41;
	ck_assert_int_eq(disk.ops->write(disk.ctx, f, bytes, len, offset), 0);
	ck_assert_int_eq(disk.ops->sync(disk.ctx, f), 0);
	disk.ops->close(disk.ctx, f);
}

static void
shorten(uint64_t number, uint64_t size)
{
	struct disk_file *f;

	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, path_of(number), DISK_WRITE, &f), 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, size), 0);
	ck_assert_int_eq(disk.ops->sync(disk.ctx, f), 0);
	disk.ops->close(disk.ctx, f);
}

static void
delete_segment(uint64_t number)
{
	ck_assert_int_eq(disk.ops->unlink(disk.ctx, path_of(number)), 0);
	ck_assert_int_eq(disk.ops->sync_dir(disk.ctx, "archive/wal"), 0);
}

START_TEST(test_intact_archive_is_unchanged)
{
	ck_assert_uint_eq(repair_all(&disk), 0);
	ck_assert_uint_eq(asked, 0);
}
END_TEST

/* A repair succeeds for each block of a segment, and for several blocks. */
START_TEST(test_changed_bytes_are_repaired)
{
	for (uint64_t at = 0; at < WAL_SEGMENT_SIZE_MIN - 4096; at += 4096) {
		asked = 0;
		flip(5, at + 700, 3);
		(void)repair_all(&disk);
		ck_assert_uint_lt(asked, 20);
	}
	flip(4, 0, 4096);
	flip(4, 8192, 4096);
	flip(5, 4096, 4096);
	flip(7, 20000, 10);
	ck_assert_uint_gt(repair_all(&disk), 1);
}
END_TEST

START_TEST(test_truncated_segment_is_rebuilt)
{
	shorten(3, 30000);
	ck_assert_uint_eq(repair_all(&disk), 1);
	ck_assert_uint_gt(asked, 0);
	shorten(3, 5000);
	shorten(6, 0);
	ck_assert_uint_eq(repair_all(&disk), 2);
}
END_TEST

START_TEST(test_missing_segments_are_rebuilt)
{
	uint64_t last = wal_first_segment(wal) - 1;

	delete_segment(6);
	ck_assert_uint_eq(repair_all(&disk), 1);
	delete_segment(1);
	ck_assert_uint_eq(repair_all(&disk), 1);
	delete_segment(last);
	ck_assert_uint_eq(repair_all(&disk), 1);
	delete_segment(3);
	delete_segment(4);
	flip(5, 4096, 600);
	delete_segment(1);
	delete_segment(2);
	(void)repair_all(&disk);
	for (uint64_t i = 1; i <= last; i++)
		delete_segment(i);
	(void)repair_all(&disk);
}
END_TEST

/* A scrub continues after the segment that it has found. */
START_TEST(test_missing_start_is_found_before_later_damage)
{
	struct wal_problem p;
	uint64_t number;

	delete_segment(1);
	flip(5, 4096, 600);
	ck_assert_int_eq(
	    rebuild_find(&disk, &options, 0, UINT64_MAX, &number, &p), 1);
	ck_assert_uint_eq(number, 1);
	ck_assert_uint_eq(repair_all(&disk), 2);
}
END_TEST

/* The first remaining segment ends with the entry before its first one. */
START_TEST(test_segments_before_a_resent_entry_are_rebuilt)
{
	uint64_t next;

	ck_assert_int_eq(wal_roll(wal), 0);
	next = wal_last_segment(wal);
	write_many(ENTRIES - 5, ENTRIES, 3);
	write_one(RECORD_COMMAND, ENTRIES - 6, 3, ENTRIES - 6);
	ck_assert_int_eq(wal_roll(wal), 0);
	write_many(ENTRIES - 5, ENTRIES + 1, 3);
	make_snapshot("snap/1-3-500.snap");
	start_log_after(ENTRIES, 3);
	for (uint64_t i = 1; i < next; i++)
		delete_segment(i);
	ck_assert_uint_gt(repair_all(&disk), 0);
}
END_TEST

START_TEST(test_each_single_missing_segment_is_rebuilt)
{
	for (uint64_t i = 1; i < wal_first_segment(wal); i++) {
		delete_segment(i);
		ck_assert_uint_eq(repair_all(&disk), 1);
	}
}
END_TEST

/*
 * The server deletes entries that are no longer needed, and uses a table of the
 * segment of each entry for that.  Entries after the deleted ones must remain,
 * even if segments were rewritten since the table was read.
 */
START_TEST(test_needed_entries_survive_a_later_deletion)
{
	uint64_t last = wal_first_segment(wal) - 1, number, index;
	struct stream_log *kept;
	size_t len;
	int more = 1;

	ck_assert_int_eq(stream_log_open(&disk, GROUP, &kept), 0);
	for (uint64_t i = 1; i <= CUT; i++)
		ck_assert_int_eq(stream_log_segment(kept, i, &number), 0);
	for (uint64_t n = last - 6; n < last - 1; n++)
		flip(n, 4096, 4096);
	(void)repair_all(&disk);
	/* Delete all entries before the middle one of the repaired segments. */
	index = 0;
	for (uint64_t i = 1; i <= CUT && index == 0; i++) {
		ck_assert_int_eq(stream_log_segment(kept, i, &number), 0);
		if (number == last - 3)
			index = i;
	}
	ck_assert_uint_gt(index, 0);
	while (more > 0)
		more = stream_log_drop(kept, index);
	ck_assert_int_eq(more, 0);
	stream_log_close(kept);
	ck_assert_int_eq(stream_log_open(&disk, GROUP, &kept), 0);
	for (uint64_t i = index + 1; i <= ENTRIES; i++)
		ck_assert_int_eq(stream_log_read(kept, i, i, 3, buf,
				     sizeof(buf), &len, &number),
		    0);
	stream_log_close(kept);
}
END_TEST

/*
 * The first segment after the archive is damaged at its start.  Then the last
 * archived segment cannot be checked against it, and the search ends there.
 */
START_TEST(test_damage_in_the_live_log_is_not_repaired)
{
	uint64_t live = wal_first_segment(wal), number;
	struct errtext et = {""};
	struct wal_problem p;

	flip(live, 4096, 600);
	ck_assert_int_eq(
	    rebuild_find(&disk, &options, 0, UINT64_MAX, &number, &p), 1);
	ck_assert_uint_eq(number, live - 1);
	ck_assert_int_eq(rebuild_run(&disk, &options, &number, &et), -EBADMSG);
	ck_assert_int_eq(
	    rebuild_find(&disk, &options, live, UINT64_MAX, &number, &p), 0);
}
END_TEST

/*
 * The log grew after the options were read, or the server lost its state.  The
 * repair must omit no entry, even if no other entry follows it.
 */
START_TEST(test_repair_omits_no_later_entry)
{
	struct rebuild_options before = options;
	struct errtext et = {""};
	uint64_t number;

	make_snapshot("snap/1-3-500.snap");
	start_log_after(ENTRIES, 3);
	ck_assert_int_eq(wal_roll(wal), 0);
	start_log_after(ENTRIES, 3);
	number = wal_first_segment(wal) - 2;
	delete_segment(number);
	before.last = CHANGED;
	ck_assert_int_eq(rebuild_run(&disk, &before, &number, &et), -EAGAIN);
	before.last = before.terms = 0;
	ck_assert_int_eq(rebuild_run(&disk, &before, &number, &et), -EAGAIN);
	ck_assert_uint_eq(repair_all(&disk), 1);
}
END_TEST

/* The repair rebuilds one segment after the other if most are missing. */
START_TEST(test_many_missing_segments_are_rebuilt)
{
	uint64_t last = wal_first_segment(wal) - 1;

	ck_assert_uint_gt(last, 20);
	for (uint64_t i = 2; i < last; i++)
		delete_segment(i);
	ck_assert_uint_gt(repair_all(&disk), 1);
}
END_TEST

/*
 * This server still has the entry that the other member lacks, and the reverse.
 */
START_TEST(test_damage_on_two_members_is_repaired)
{
	struct wal_problem p;
	struct errtext et = {""};
	uint64_t number;

	missing = 100;
	for (uint64_t n = 1; n < 8; n++)
		flip(n, n == 4 ? 30000 : 40000, 1);
	(void)repair_all(&disk);
	/* If both lack the same entry, the repair fails, but it loses no other
	 * entry. */
	missing = 150;
	for (uint64_t n = 1; n < 16; n++)
		delete_segment(n);
	ck_assert_int_eq(
	    rebuild_find(&disk, &options, 0, UINT64_MAX, &number, &p), 1);
	ck_assert_int_lt(rebuild_run(&disk, &options, &number, &et), 0);
	ck_assert_str_eq(et.text, "entry not found");
	missing = 0;
	(void)repair_all(&disk);
}
END_TEST

START_TEST(test_entries_of_another_term_are_refused)
{
	struct errtext et = {""};
	uint64_t number = 6;

	delete_segment(6);
	wrong_term = true;
	ck_assert_int_eq(rebuild_run(&disk, &options, &number, &et), -EPROTO);
	wrong_term = false;
	ck_assert_uint_eq(repair_all(&disk), 1);
}
END_TEST

START_TEST(test_repair_without_another_member_restores_headers_only)
{
	struct rebuild_options alone = options;
	struct wal_problem p;
	struct errtext et = {""};
	uint64_t number;

	alone.fetch = NULL;
	flip(5, 4660, 1);
	ck_assert_int_eq(
	    rebuild_find(&disk, &alone, 0, UINT64_MAX, &number, &p), 1);
	ck_assert_uint_eq(number, 5);
	ck_assert_int_eq(rebuild_run(&disk, &alone, &number, &et), -ENOENT);
	ck_assert_ptr_nonnull(strstr(et.text, "there is no other member"));
	/*
	 * A damaged header is restored from its copy, without another member.
	 */
	flip(5, 4660, 1);
	flip(5, 3600, 1);
	ck_assert_int_eq(
	    rebuild_find(&disk, &alone, 0, UINT64_MAX, &number, &p), 1);
	ck_assert_int_eq(rebuild_run(&disk, &alone, &number, &et), 0);
	ck_assert_uint_eq(repair_all(&disk), 0);
	ck_assert_uint_eq(asked, 0);
}
END_TEST

/*
 * Record which entries are readable, or check that the recorded ones still are.
 */
static void
check_readable(struct disk *d, bool readable[ENTRIES + 1], bool expect)
{
	struct stream_log *kept;
	uint64_t last;
	size_t len;

	ck_assert_int_eq(stream_log_open(d, GROUP, &kept), 0);
	for (uint64_t i = 1; i <= ENTRIES; i++) {
		bool now = stream_log_read(kept, i, i, i < CHANGED ? 1 : 3, buf,
			       sizeof(buf), &len, &last) == 0;

		if (expect)
			ck_assert_msg(now || !readable[i],
			    "entry %llu was lost", (unsigned long long)i);
		else
			readable[i] = now;
	}
	stream_log_close(kept);
}

/*
 * The server crashes at any moment of a repair.  All entries that were readable
 * before are still readable, even without the other member, and the next repair
 * completes the work.
 */
START_TEST(test_crash_during_a_repair_loses_no_entry)
{
	bool readable[ENTRIES + 1];
	struct mem_world world;
	size_t from;

	flip(5, 4660, 1);
	delete_segment(7);
	shorten(8, 20000);
	check_readable(&disk, readable, false);
	from = mem->ops;
	(void)repair_all(&disk);
	mem_world_init(&world, mem);
	while (world.at < mem->ops) {
		mem_world_step(&world);
		if (world.at >= from) {
			struct memdisk *c = mem_world_crash(&world, 0, 0);
			struct disk after = mem_disk(c);

			check_readable(&after, readable, true);
			mem_free(c);
		}
		for (unsigned v = 0; v < 5 && world.at >= from; v++) {
			struct memdisk *c = mem_world_crash(
			    &world, world.at * 7919 + v, v * 64);
			struct disk after = mem_disk(c);

			(void)repair_all(&after);
			mem_free(c);
		}
	}
	mem_world_release(&world);
}
END_TEST

/*
 * Rebuild RESTORED adjacent segments.  Then put back the original of each one
 * whose bit is set, as an operator would from a backup.
 */
static void
restore_after_rebuild(uint64_t first, unsigned bits)
{
	static const char *const saved[RESTORED] = {"a", "b", "c", "d"};

	for (unsigned i = 0; i < RESTORED; i++)
		ck_assert_int_eq(
		    disk.ops->rename(disk.ctx, path_of(first + i), saved[i]),
		    0);
	(void)repair_all(&disk);
	for (unsigned i = 0; i < RESTORED; i++)
		if ((bits >> i & 1) != 0)
			ck_assert_int_eq(disk.ops->rename(disk.ctx, saved[i],
					     path_of(first + i)),
			    0);
	asked = 0;
}

START_TEST(test_any_mix_of_original_and_rebuilt_segments_is_repaired)
{
	for (uint64_t n = 1; n + RESTORED <= wal_first_segment(wal); n += 5) {
		restore_after_rebuild(n, (unsigned)_i);
		(void)repair_all(&disk);
		teardown();
		setup();
	}
}
END_TEST

/*
 * Only segment 7 has the entries of segment 4.  A check that begins at a
 * restored segment between them does not see that.
 */
START_TEST(test_repair_after_a_restored_segment_keeps_earlier_entries)
{
	struct errtext et = {""};
	struct wal_problem p;
	uint64_t number;

	restore_after_rebuild(4, 1u << (_i - 4));
	ck_assert_int_eq(rebuild_find(&disk, &options, (uint64_t)_i, UINT64_MAX,
			     &number, &p),
	    1);
	ck_assert_int_eq(rebuild_run(&disk, &options, &number, &et), 0);
	(void)repair_all(&disk);
	ck_assert_uint_eq(asked, 0);
}
END_TEST

static void
write_index(struct disk *all, uint64_t number)
{
	struct segment_file s = {.disk = *all};
	struct index_build b;
	int more;

	ck_assert_int_eq(segment_file_open(&s, number), 0);
	ck_assert_int_eq(index_build_init(&b, GROUP, number), 0);
	while ((more = index_build_step(&b, &s)) > 0)
		;
	ck_assert_int_eq(more, 0);
	ck_assert_int_eq(index_file_write(&disk, b.index, s.nonce), 0);
	entry_index_free(b.index);
	segment_file_release(&s);
}

static int
fail_on_problem(const struct wal_problem *p, void *ctx)
{
	(void)ctx;
	ck_abort_msg("%s", p->detail);
	return 0;
}

/*
 * The second repair puts the entries of two segments into one.  If each had one
 * batch, the new batch has the same position and checksum as the old one.
 */
START_TEST(test_second_repair_outdates_the_index)
{
	struct archive_view past = {.under = disk, .last = UINT64_MAX};
	struct disk all = archive_view_disk(&past);
	struct stream_log *kept;
	uint64_t number, wrong;

	ck_assert_int_eq(stream_log_open(&disk, GROUP, &kept), 0);
	ck_assert_int_eq(stream_log_segment(kept, AT_ONCE + 20, &number), 0);
	stream_log_close(kept);
	delete_segment(number);
	ck_assert_uint_eq(repair_all(&disk), 1);
	write_index(&all, number);
	delete_segment(number - 1);
	delete_segment(number);
	ck_assert_uint_eq(repair_all(&disk), 1);
	ck_assert_int_eq(index_check(&all, fail_on_problem, NULL, &wrong), 0);
	ck_assert_uint_eq(wrong, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("rebuild_segment");
	TCase *tc = tcase_create("renew");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_intact_archive_is_unchanged);
	tcase_add_test(tc, test_changed_bytes_are_repaired);
	tcase_add_test(tc, test_truncated_segment_is_rebuilt);
	tcase_add_test(tc, test_missing_segments_are_rebuilt);
	tcase_add_test(tc, test_missing_start_is_found_before_later_damage);
	tcase_add_test(tc, test_segments_before_a_resent_entry_are_rebuilt);
	tcase_add_test(tc, test_each_single_missing_segment_is_rebuilt);
	tcase_add_test(tc, test_needed_entries_survive_a_later_deletion);
	tcase_add_test(tc, test_damage_in_the_live_log_is_not_repaired);
	tcase_add_test(tc, test_repair_omits_no_later_entry);
	tcase_add_test(tc, test_many_missing_segments_are_rebuilt);
	tcase_add_test(tc, test_damage_on_two_members_is_repaired);
	tcase_add_test(tc, test_entries_of_another_term_are_refused);
	tcase_add_test(
	    tc, test_repair_without_another_member_restores_headers_only);
	tcase_add_test(tc, test_crash_during_a_repair_loses_no_entry);
	tcase_add_loop_test(tc,
	    test_any_mix_of_original_and_rebuilt_segments_is_repaired, 1,
	    1 << RESTORED);
	tcase_add_loop_test(tc,
	    test_repair_after_a_restored_segment_keeps_earlier_entries, 5, 7);
	tcase_add_test(tc, test_second_repair_outdates_the_index);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
