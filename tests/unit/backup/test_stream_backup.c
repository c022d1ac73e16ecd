/*
 * test_stream_backup.c - stream groups in backups: which entries are saved, and
 * how raftsnap reads intact and damaged groups.
 */
#include <check.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftd/fsm/stream/state/streamstate.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/output.h"
#include "raftsnap/save/stream_cut.h"
#include "raftsnap/snaptool.h"
#include "raftsnap/state/image.h"
#include "raftsnap/state/state.h"
#include "raftsnap/state/stream_backup.h"
#include "tests/common/suite.h"

#define GROUP 2
#define MARK 10

static char dir[32];
static struct mp_buf payload, log_part, file;

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/rkback.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	ck_assert_ptr_nonnull(freopen("out", "w", stdout));
	ck_assert_ptr_nonnull(freopen("err", "w", stderr));
	mp_buf_reset(&log_part);
}

static int
remove_cb(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st, (void)type, (void)ftw;
	return remove(path);
}

static void
teardown(void)
{
	(void)nftw(dir, remove_cb, 16, FTW_DEPTH | FTW_PHYS);
}

/* Run raftsnap with these arguments, separated by blanks. */
static int
run(const char *line)
{
	char text[256], *rest, *argv[16] = {(char[]){"raftsnap"}};
	int argc = 1;

	(void)snprintf(text, sizeof(text), "%s", line);
	for (char *w = strtok_r(text, " ", &rest); w != NULL;
	     w = strtok_r(NULL, " ", &rest))
		argv[argc++] = w;
	return snaptool_main(argc, argv);
}

/*
 * Return an entry with a command for the topic, reader or owner `name`.  If
 * `number` is not 0, it names a transaction of the owner `name`.
 */
static struct record
command(uint64_t index, const char *method, const char *name, uint64_t number)
{
	const bool ends = strcmp(method, "stream.end") == 0;
	const bool appends = strcmp(method, "stream.append") == 0;
	const bool lists = strcmp(method, "stream.commit") == 0 ||
			   strcmp(method, "append") == 0;

	mp_buf_reset(&payload);
	mp_put_str(&payload, method);
	mp_put_array(&payload, appends ? 4 : 2 + (ends || lists));
	mp_put_str(&payload, name);
	if (ends || appends)
		mp_put_u64(&payload, ends ? number : 0);
	if (lists)
		mp_put_array(&payload, 1);
	if (strcmp(method, "stream.commit") == 0)
		mp_put_raw(&payload, "\x94\xa1t\x00\x05\xa0", 6);
	else if (lists || appends)
		mp_put_str(&payload, "value");
	mp_put_map(&payload, number != 0 && !ends ? 3 : 0);
	if (number != 0 && !ends) {
		mp_put_kv_str(&payload, "owner", name);
		mp_put_kv_u64(&payload, "transaction", number);
		mp_put_kv_u64(&payload, "timeout_ms", 1000);
	}
	return (struct record){.group = GROUP,
	    .kind = RECORD_COMMAND,
	    .index = index,
	    .term = 2,
	    .stamp = 1000 + index,
	    .payload = payload.data,
	    .len = (uint32_t)payload.len};
}

/* ---- the cut ------------------------------------------------------------- */

enum fate { KEPT, VOIDED, ENDS_LOG };

static const struct {
	uint64_t index;
	const char *method, *name;
	uint64_t number;
	enum fate fate;
} fates[] = {
    {MARK + 1, "append", "t", 0, KEPT},
    {MARK, "stream.commit", "r", 0, KEPT},
    {MARK + 1, "stream.commit", "r", 0, VOIDED},
    /* "done" has committed transaction 40, and its record has revision 50 */
    {MARK + 1, "stream.append", "done", 40, KEPT},
    {MARK + 1, "stream.commit", "done", 40, KEPT},
    {MARK + 1, "stream.end", "done", 40, KEPT},
    {MARK + 1, "stream.append", "done", 50, ENDS_LOG},
    {MARK + 1, "stream.commit", "done", 50, ENDS_LOG},
    {MARK + 1, "stream.end", "done", 50, ENDS_LOG},
    /* "open" is in transaction 40 */
    {MARK + 1, "stream.end", "open", 30, KEPT},
    {MARK + 1, "stream.append", "open", 40, KEPT},
    {MARK + 1, "stream.end", "open", 40, ENDS_LOG},
    {MARK + 1, "stream.end", "unknown", 100, KEPT},
    {MARK + 1, "stream.append", "unknown", 101, ENDS_LOG},
    {MARK, "stream.append", "unknown", 101, KEPT},
    /* "old" was created before the backup began, and "new" afterwards */
    {MARK + 1, "stream.delete", "old", 0, ENDS_LOG},
    {MARK + 1, "stream.reset", "old", 0, ENDS_LOG},
    {MARK, "stream.delete", "old", 0, KEPT},
    {MARK + 1, "stream.delete", "new", 0, KEPT},
    {MARK + 1, "stream.delete", "unknown", 0, KEPT},
};

static void
add_key(struct stream_cut *c, const char *key, const char *value, uint64_t rev)
{
	const struct image_record r = {.key = (const uint8_t *)key,
	    .key_len = strlen(key),
	    .value = (const uint8_t *)value,
	    .value_len = strlen(value),
	    .create_rev = rev,
	    .mod_rev = rev};

	ck_assert_int_eq(stream_cut_add(c, &r), 0);
}

/* Apply an entry to an empty state. */
static struct fsm *
apply(const struct record *r)
{
	struct fsm_command c = {.index = r->index, .term = r->term};
	struct fsm *f = stream_ops.new(GROUP);
	struct wire_error why;

	ck_assert_int_ne(fsm_run(&stream_ops, f, &c,
			     mp_span(r->payload, r->len), NULL, &why),
	    WIRE_BUG);
	return f;
}

START_TEST(test_late_entries_are_voided_or_end_the_log)
{
	struct stream_cut c = {.rev_before = 90, .rev = 100};
	const struct record r = command(fates[_i].index, fates[_i].method,
	    fates[_i].name, fates[_i].number);
	struct fsm *original = apply(&r), *copied;
	struct record copy;

	add_key(&c, "raftkit/topics/new", "0 0 1=2", 91);
	add_key(&c, "raftkit/topics/old", "0 0 1=2", 90);
	add_key(&c, "raftkit/transactions/done", "7 0 -1 -1 9 9 committed 40 2",
	    50);
	add_key(
	    &c, "raftkit/transactions/open", "7 0 -1 -1 9 9 open 40 2 +", 50);
	ck_assert_int_eq(stream_cut_copy(&c, MARK, &r, &log_part),
	    fates[_i].fate != ENDS_LOG);
	ck_assert_int_eq(log_part.len == 0, fates[_i].fate == ENDS_LOG);
	if (log_part.len > 0) {
		ck_assert_uint_eq(
		    record_read(log_part.data, log_part.len, &copy),
		    log_part.len);
		copied = apply(&copy);
		ck_assert_uint_eq(copied->log_bytes, original->log_bytes);
		ck_assert_uint_eq(copied->readers + (fates[_i].fate == VOIDED),
		    original->readers);
		ck_assert_int_eq(copy.len == r.len, fates[_i].fate == KEPT);
		stream_ops.free(copied);
	}
	stream_ops.free(original);
	stream_cut_release(&c);
}
END_TEST

START_TEST(test_settings_after_the_snapshot_end_the_log)
{
	const bool creates = _i % 2 == 0, is_late = _i / 2 == 1;
	const struct stream_cut c = {.rev_before = 90, .rev = 100};
	struct record r = command(MARK + 1, "append", "t", 0);

	mp_buf_reset(&payload);
	mp_put_str(&payload, creates ? "stream.create" : "stream.configure");
	mp_put_array(&payload, 2 + creates);
	mp_put_str(&payload, "t");
	if (creates)
		mp_put_raw(&payload, "\x91\x00", 2);
	mp_put_map(&payload, 1);
	mp_put_kv_u64(&payload, "version", c.rev + is_late);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	ck_assert_int_eq(stream_cut_copy(&c, MARK, &r, &log_part), !is_late);
}
END_TEST

START_TEST(test_options_of_a_later_level_do_not_hide_a_late_entry)
{
	const struct stream_cut c = {.rev_before = 90, .rev = 100};
	struct record r = command(MARK + 1, "append", "t", 0);

	mp_buf_reset(&payload);
	mp_put_str(&payload, "stream.configure");
	mp_put_array(&payload, 2);
	mp_put_str(&payload, "t");
	mp_put_map(&payload, 2);
	mp_put_kv_str(&payload, "future", "x");
	mp_put_kv_u64(&payload, "version", c.rev + _i);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	ck_assert_int_eq(stream_cut_copy(&c, MARK, &r, &log_part), !_i);
}
END_TEST

/* The topic was created during the backup, so only the ID shows the order. */
START_TEST(test_deletion_after_the_snapshot_ends_the_log)
{
	struct stream_cut c = {.rev_before = 90, .rev = 100};
	struct record r = command(MARK + 1, "append", "t", 0);

	add_key(&c, "raftkit/topics/t", "0 0 1=2", 95);
	mp_buf_reset(&payload);
	mp_put_str(&payload, "stream.delete");
	mp_put_array(&payload, 2);
	mp_put_str(&payload, "t");
	mp_put_map(&payload, 1);
	mp_put_kv_u64(&payload, "topic_id", _i ? 101 : 94);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	ck_assert_int_eq(stream_cut_copy(&c, MARK, &r, &log_part), !_i);
	stream_cut_release(&c);
}
END_TEST

START_TEST(test_old_members_are_not_saved)
{
	struct record r = command(5, "append", "t", 0);

	r.kind = RECORD_CONFIG;
	ck_assert(
	    stream_cut_copy(&(struct stream_cut){0}, MARK, &r, &log_part));
	ck_assert_uint_gt(record_read(log_part.data, log_part.len, &r), 0);
	ck_assert_int_eq(r.kind, RECORD_NOOP);
	ck_assert_uint_eq(r.index, 5);
}
END_TEST

/* ---- a backup ------------------------------------------------------------ */

/* Mistakes that a backup has although all its checksums are correct. */
enum flaw {
	NO_FLAW,
	NO_BASE,
	NO_END,
	TWO_HEADS,
	GAP,
	WRONG_END,
	WRONG_NAME,
	WRONG_GROUP,
	OLDER_TERM,
	BEYOND_LIMIT,
	OLD_MEMBERS,
	UNKNOWN_METHOD,
	RECORD_IN_BASE,
	NOT_LISTED,
	LISTED_WITH_KEYS,
	FLAWS
};

static void
read_file(const char *name, struct mp_buf *b)
{
	const int fd = open(name, O_RDONLY);
	ssize_t n;

	mp_buf_reset(b);
	n = read(fd, mp_buf_reserve(b, 65536), 65536);
	ck_assert_int_gt(n, 0);
	b->len = (size_t)n;
	(void)close(fd);
}

static void
write_file(const char *name, const void *data, size_t len)
{
	const int fd = open(name, O_WRONLY | O_CREAT, 0600);

	ck_assert_int_eq(write(fd, data, len), (ssize_t)len);
	ck_assert_int_eq(ftruncate(fd, (off_t)len), 0);
	(void)close(fd);
}

static void
put_first_group(struct backup_writer *w, enum flaw flaw)
{
	const struct backup_entry e = {.group = 1};
	char line[128];

	(void)snprintf(line, sizeof(line),
	    "{\"key\":\"raftkit/groups/%d\",\"value\":\"logs 17 %s1=a:1\"}\n",
	    GROUP + (flaw == NOT_LISTED),
	    flaw == LISTED_WITH_KEYS ? "" : "streams ");
	write_file("lines", line, strlen(line));
	ck_assert_int_eq(run("import lines first"), TOOL_OK);
	read_file("first", &file);
	ck_assert_int_eq(backup_write_entry(w, &e, &file), TOOL_OK);
	backup_note(&w->list, &e, file.data + file.len - 24);
}

static void
put_part(struct backup_writer *w, enum backup_part part, uint64_t index,
    const char *name, const struct mp_buf *content)
{
	struct backup_entry e = {.group = GROUP, .part = part, .index = index};

	(void)snprintf(e.name, sizeof(e.name), "%s", name);
	ck_assert_int_eq(backup_write_entry(w, &e, content), TOOL_OK);
}

static void
make_log(enum flaw flaw)
{
	struct record r = command(2, "append", "t", 0);

	mp_buf_reset(&log_part);
	record_put(&log_part, &r);
	r = command(flaw == GAP ? 4 : 3,
	    flaw == UNKNOWN_METHOD ? "stream.future" : "stream.commit", "r", 0);
	r.group += flaw == WRONG_GROUP;
	r.term -= flaw == OLDER_TERM;
	if (flaw == OLD_MEMBERS)
		r.kind = RECORD_CONFIG;
	record_put(&log_part, &r);
}

static int
put_in_buffer(void *b, const void *data, size_t len)
{
	mp_put_raw(b, data, len);
	return 0;
}

/* Make a snapshot at index 1 whose state refers to a record in that entry. */
static void
make_state_with_record(struct mp_buf *b, struct snap_sum *sum)
{
	const struct record r = command(1, "append", "t", 0);
	struct snap_meta m = {.group = GROUP, .index = 1, .term = r.term};
	struct fsm *f = apply(&r);
	struct snap_writer *w;

	mp_buf_reset(b);
	state_digest(&stream_ops, f, m.digest);
	ck_assert_int_eq(snap_writer_new(&m, 0, put_in_buffer, b, &w), 0);
	ck_assert_int_eq(stream_ops.save(f, snap_write, w), 0);
	ck_assert_int_eq(snap_writer_finish(w, sum), 0);
	snap_writer_free(w);
	stream_ops.free(f);
}

static void
put_stream_group(struct backup_writer *w, enum flaw flaw)
{
	const struct backup_entry e = {
	    .group = GROUP, .name = "logs", .part = BACKUP_HEAD};
	const struct record first = {.group = GROUP,
	    .kind = RECORD_CONFIG,
	    .index = 1,
	    .term = 1,
	    .payload = (const uint8_t *)"\x80",
	    .len = 1};
	struct mp_buf hashed = {0}, base = {0};
	XXH128_canonical_t id;
	struct snap_sum sum;

	mp_put_map(&hashed, 3);
	mp_put_kv_bin(&hashed, "nonce", "0123456789abcdef", SNAP_ID_LEN);
	mp_put_kv_u64(&hashed, "limit", flaw == BEYOND_LIMIT ? 2 : 9);
	mp_put_kv_bin(&hashed, "config", first.payload, first.len);
	for (int i = 0; i <= (flaw == TWO_HEADS); i++)
		put_part(w, BACKUP_HEAD, 0, "logs", &hashed);
	ck_assert_int_eq(stream_backup_first_state(&first, &base, &sum), 0);
	if (flaw == RECORD_IN_BASE)
		make_state_with_record(&base, &sum);
	if (flaw != NO_BASE)
		put_part(w, BACKUP_BASE, 0, "logs", &base);
	make_log(flaw);
	put_part(
	    w, BACKUP_LOG, 2, flaw == WRONG_NAME ? "x" : "logs", &log_part);
	mp_buf_reset(&base);
	if (flaw != NO_END)
		put_part(w, BACKUP_END,
		    flaw == WRONG_END || flaw == GAP ? 5 : 4, "logs", &base);
	mp_put_raw(&hashed, sum.id, SNAP_ID_LEN);
	mp_put_raw(&hashed, log_part.data, log_part.len);
	XXH128_canonicalFromHash(&id, XXH3_128bits(hashed.data, hashed.len));
	backup_note(&w->list, &e, id.digest);
	mp_buf_release(&hashed);
	mp_buf_release(&base);
}

/* Write the file "backup", and read it into `file`. */
static void
make_backup(enum flaw flaw)
{
	struct tool_output out = {
	    .fd = open("backup", O_WRONLY | O_CREAT | O_TRUNC, 0600)};
	struct backup_writer w = {.out = &out, .time_s = 1700000000};

	put_first_group(&w, flaw);
	put_stream_group(&w, flaw);
	ck_assert_int_eq(backup_write_end(&w), TOOL_OK);
	(void)close(out.fd);
	mp_buf_release(&w.list);
	read_file("backup", &file);
}

static int
load_cb(void *fsm, struct snap_reader *r)
{
	return stream_ops.load(fsm, snap_read, r);
}

START_TEST(test_restore_skips_producer_numbers_in_all_snapshots)
{
	/* The gap in the offsets skips further numbers. */
	const uint32_t base = UINT32_MAX / 256;
	const uint32_t newest = base + (UINT32_MAX - base) / 256;
	struct snap_file snap[4];
	struct disk disk;

	make_backup(NO_FLAW);
	ck_assert_int_eq(run("restore -n 1 -m 1=a:1 backup new"), TOOL_OK);
	ck_assert_int_eq(
	    disk_real_open("new/groups/2", false, false, &disk, NULL), 0);
	ck_assert_int_eq(snap_list(&disk, GROUP, snap, 4), 2);
	for (unsigned i = 0; i < 2; i++) {
		struct fsm *f = stream_ops.new(GROUP);

		ck_assert_int_eq(snap_load(&disk, snap[i].path, load_cb, f,
				     NULL, NULL, NULL),
		    0);
		ck_assert_uint_eq(f->producers, i == 0 ? newest : base);
		ck_assert_uint_eq(f->readers, i == 0);
		stream_ops.free(f);
	}
	disk_real_close(&disk);
}
END_TEST

START_TEST(test_restore_refuses_a_flaw_and_leaves_nothing)
{
	make_backup(_i);
	ck_assert_int_eq(run("verify backup"), TOOL_DATA);
	ck_assert_int_eq(run("restore -m 1=a:1 backup new"), TOOL_DATA);
	ck_assert_int_eq(access("new", F_OK), -1);
}
END_TEST

/* Run raftsnap, and check its exit status and a part of its messages. */
static void
must_say(const char *line, int status, const char *message)
{
	struct mp_buf err = {0};

	ck_assert_ptr_nonnull(freopen("err", "w", stderr));
	ck_assert_int_eq(run(line), status);
	ck_assert_int_eq(fflush(stderr), 0);
	read_file("err", &err);
	ck_assert_msg(
	    memmem(err.data, err.len, message, strlen(message)) != NULL,
	    "%s: %.*s", line, (int)err.len, (const char *)err.data);
	mp_buf_release(&err);
}

START_TEST(test_state_that_needs_entries_before_the_base_is_refused)
{
	make_backup(RECORD_IN_BASE);
	must_say("verify backup", TOOL_DATA, "lacks the oldest records");
	must_say("save backup copy", TOOL_DATA, "lacks the oldest records");
}
END_TEST

START_TEST(test_snapshot_of_a_stream_group_is_no_backup)
{
	static const char why[] = "contains neither records nor keys";
	struct snap_sum sum;

	make_backup(NO_FLAW);
	ck_assert_int_eq(run("restore -n 1 -m 1=a:1 backup new"), TOOL_OK);
	must_say("-d new -g logs save copy", TOOL_DATA, why);
	must_say("-d new -g logs --at index:3 save copy", TOOL_DATA,
	    "this is a stream group");
	ck_assert_int_eq(access("copy", F_OK), -1);
	make_state_with_record(&file, &sum);
	write_file("2-2-1.snap", file.data, file.len);
	must_say("verify 2-2-1.snap", TOOL_DATA, why);
	must_say("restore -m 1=a:1 2-2-1.snap other", TOOL_DATA, why);
	/* A server's own file is valid where it is. */
	ck_assert_int_eq(
	    rename("2-2-1.snap", "new/groups/2/snap/2-2-1.snap"), 0);
	must_say(
	    "verify new/groups/2/snap/2-2-1.snap", TOOL_OK, "not a backup");
	must_say("-d new -g logs verify", TOOL_DATA, "raftwal check");
	write_file("new/groups/2/snap/2-2-1.snap", file.data, file.len - 1);
	must_say("verify new/groups/2/snap/2-2-1.snap", TOOL_DATA, "truncated");
}
END_TEST

START_TEST(test_commands_name_the_groups_that_they_skip)
{
	glob_t own;

	make_backup(NO_FLAW);
	ck_assert_int_eq(run("restore -n 1 -m 1=a:1 backup new"), TOOL_OK);
	ck_assert_int_eq(glob("new/snap/*.snap", 0, NULL, &own), 0);
	ck_assert_int_eq(link(own.gl_pathv[0], "part"), 0);
	globfree(&own);
	must_say("verify part", TOOL_NO, "lacks the group 'logs'");
	must_say("verify --partial part", TOOL_OK, "'logs' is not in this");
	must_say("verify first", TOOL_OK, "'logs' is not in this");
	must_say("verify new", TOOL_NO, "also has the group 'logs'");
	must_say("verify -g logs backup", TOOL_OK, "checked only group 'logs'");
	must_say("save new copy", TOOL_USAGE, "cannot save group 'logs'");
	must_say("diff backup first", TOOL_OK, "comparing only group 1");
	write_file("new/snap/1-9-9.snap", "damaged", 7);
	must_say("verify -g 1 new", TOOL_OK, "using the older snapshot");
}
END_TEST

START_TEST(test_verify_detects_every_changed_byte)
{
	make_backup(NO_FLAW);
	for (size_t i = 0; i < file.len; i++) {
		file.data[i] ^= 1 << i % 8;
		write_file("backup", file.data, file.len);
		ck_assert_msg(run("verify backup") == TOOL_DATA, "byte %zu", i);
		file.data[i] ^= 1 << i % 8;
	}
}
END_TEST

START_TEST(test_verify_detects_truncation)
{
	make_backup(NO_FLAW);
	ck_assert_int_eq(run("verify backup"), TOOL_OK);
	for (size_t len = 0; len < file.len; len += 16) {
		write_file("backup", file.data, len);
		ck_assert_msg(
		    run("verify backup") == TOOL_DATA, "%zu bytes", len);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("stream_backup");
	TCase *tc = tcase_create("stream_backup");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(tc, test_late_entries_are_voided_or_end_the_log, 0,
	    sizeof(fates) / sizeof(fates[0]));
	tcase_add_loop_test(
	    tc, test_settings_after_the_snapshot_end_the_log, 0, 4);
	tcase_add_loop_test(
	    tc, test_deletion_after_the_snapshot_ends_the_log, 0, 2);
	tcase_add_loop_test(
	    tc, test_options_of_a_later_level_do_not_hide_a_late_entry, 0, 2);
	tcase_add_test(tc, test_old_members_are_not_saved);
	tcase_add_test(
	    tc, test_restore_skips_producer_numbers_in_all_snapshots);
	tcase_add_loop_test(tc, test_restore_refuses_a_flaw_and_leaves_nothing,
	    NO_FLAW + 1, FLAWS);
	tcase_add_test(
	    tc, test_state_that_needs_entries_before_the_base_is_refused);
	tcase_add_test(tc, test_snapshot_of_a_stream_group_is_no_backup);
	tcase_add_test(tc, test_commands_name_the_groups_that_they_skip);
	tcase_add_test(tc, test_verify_detects_every_changed_byte);
	tcase_add_test(tc, test_verify_detects_truncation);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
