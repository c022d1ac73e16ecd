/*
 * test_backup.c - raftsnap with backup files that contain all groups of a
 * cluster: complete, damaged and truncated ones.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/s3_upload.h"
#include "raftsnap/io/output.h"
#include "raftsnap/snaptool.h"
#include "raftsnap/state/state.h"
#include "tests/common/suite.h"

static char dir[32];

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/rkback.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	ck_assert_ptr_nonnull(freopen("out", "w", stdout));
	ck_assert_ptr_nonnull(freopen("err", "w", stderr));
}

static void
teardown(void)
{
	static const char *const files[] = {
	    "out", "err", "backup", "part", "copy"};

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
		(void)unlink(files[i]);
	(void)rmdir(dir);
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
	argv[argc] = NULL;
	return snaptool_main(argc, argv);
}

/* ---- a backup ---------------------------------------------------------- */

static struct mp_buf file, list;

static void
add_record(struct fsm *f, const char *key, const char *value)
{
	const struct record_info info = {.create_rev = 1,
	    .mod_rev = 1,
	    .version = 1,
	    .key_len = strlen(key),
	    .value_len = strlen(value)};
	struct record *r = kvstore_record_new(f, &info);

	ck_assert_ptr_nonnull(r);
	memcpy(record_bytes(r), key, strlen(key));
	memcpy(record_bytes(r) + strlen(key), value, strlen(value));
	f->rev = 1;
	ck_assert_int_eq(kvstore_add_record(f, r), 0);
}

static void
put_snapshot(uint32_t group, const char *record)
{
	uint8_t *room;
	struct state s;
	int fd = open("part", O_RDWR | O_CREAT | O_TRUNC, 0600);
	ssize_t n;

	ck_assert_int_eq(state_new(&s), 0);
	s.fsm->group = s.meta.group = group;
	if (record != NULL)
		add_record(s.fsm, "raftkit/groups/2", record);
	state_update_meta(&s);
	ck_assert_int_eq(
	    state_write(&s, &(struct tool_output){.fd = fd}), TOOL_OK);
	state_release(&s);
	ck_assert_int_eq(lseek(fd, 0, SEEK_SET), 0);
	room = mp_buf_reserve(&file, 65536);
	ck_assert_ptr_nonnull(room);
	n = read(fd, room, 65536);
	ck_assert_int_gt(n, 0);
	file.len += (size_t)n;
	(void)close(fd);
}

static void
pad_to_block(void)
{
	while (file.len % BACKUP_BLOCK_LEN != 0)
		mp_put_raw(&file, "", 1);
}

/* Append an entry for e->group with a snapshot of snapshot_group. */
static void
put_group(struct backup_entry *e, uint32_t snapshot_group, const char *record)
{
	size_t at = file.len;
	struct snap_sum sum;
	uint8_t block[BACKUP_BLOCK_LEN] = {0};

	mp_put_raw(&file, block, sizeof(block));
	put_snapshot(snapshot_group, record);
	e->len = file.len - at - BACKUP_BLOCK_LEN;
	backup_print(e, file.data + at);
	/* The footer of the snapshot contains the hash. */
	memcpy(sum.id, file.data + file.len - 24, SNAP_ID_LEN);
	backup_note(&list, e, sum.id);
	pad_to_block();
}

static void
make_backup(uint32_t second)
{
	struct backup_entry e = {.group = 1, .time_s = 1700000000};
	uint8_t block[2 * BACKUP_BLOCK_LEN] = {0};

	mp_buf_reset(&file);
	mp_buf_reset(&list);
	put_group(&e, 1, "orders 1700000000000 1=a:1");
	e.group = 2;
	(void)snprintf(e.name, sizeof(e.name), "orders");
	put_group(&e, second, NULL);
	e = (struct backup_entry){.len = list.len, .time_s = e.time_s};
	backup_print(&e, block);
	mp_put_raw(&file, block, BACKUP_BLOCK_LEN);
	mp_put_raw(&file, list.data, list.len);
	pad_to_block();
	memset(block, 0, sizeof(block));
	mp_put_raw(&file, block, sizeof(block));
	ck_assert(!file.failed);
}

static void
write_backup(size_t len)
{
	int fd = open("backup", O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ck_assert_int_eq(write(fd, file.data, len), (ssize_t)len);
	(void)close(fd);
}

static bool
file_contains(const char *name, const void *data, size_t len)
{
	uint8_t *got = malloc(len + 1);
	int fd = open(name, O_RDONLY);
	bool same = read(fd, got, len + 1) == (ssize_t)len &&
		    memcmp(got, data, len) == 0;

	(void)close(fd);
	free(got);
	return same;
}

/* ---- tests ------------------------------------------------------------- */

START_TEST(test_commands_read_all_groups_or_one)
{
	make_backup(2);
	write_backup(file.len);
	ck_assert_int_eq(run("verify backup"), TOOL_OK);
	ck_assert_int_eq(run("info -g orders backup"), TOOL_OK);
	ck_assert_int_eq(run("info -g 3 backup"), TOOL_INPUT);
	ck_assert_int_eq(run("save backup copy"), TOOL_OK);
	ck_assert_int_eq(run("diff backup copy"), TOOL_OK);
	ck_assert_int_eq(run("diff -g 2 backup copy"), TOOL_OK);
	ck_assert_int_eq(run("save -g 2 backup part"), TOOL_OK);
	ck_assert_int_eq(run("verify part"), TOOL_OK);
	ck_assert_int_eq(run("verify -g 2 part"), TOOL_USAGE);
	ck_assert(file_contains("copy", file.data, file.len));
	ck_assert(!file_contains("part", file.data, file.len));
}
END_TEST

START_TEST(test_verify_detects_every_changed_byte)
{
	make_backup(2);
	for (size_t i = 0; i < file.len; i++) {
		file.data[i] ^= 1;
		write_backup(file.len);
		ck_assert_msg(run("verify backup") == TOOL_DATA,
		    "byte %zu of %zu", i, file.len);
		file.data[i] ^= 1;
	}
}
END_TEST

START_TEST(test_verify_detects_truncation_and_extra_bytes)
{
	make_backup(2);
	for (size_t len = 0; len < file.len; len += 64) {
		write_backup(len);
		ck_assert_msg(run("verify backup") == TOOL_DATA,
		    "%zu of %zu bytes", len, file.len);
	}
	mp_put_raw(&file, "", 1);
	write_backup(file.len);
	ck_assert_int_eq(run("verify backup"), TOOL_DATA);
}
END_TEST

START_TEST(test_snapshot_of_another_group_is_refused)
{
	make_backup(3);
	write_backup(file.len);
	ck_assert_int_eq(run("verify backup"), TOOL_DATA);
	ck_assert_int_eq(run("ls -g 2 backup"), TOOL_DATA);
}
END_TEST

static const struct backup_entry entries[] = {
    {.group = 1, .len = 0},
    {.group = 2, .name = "a", .len = 511, .time_s = 1},
    {.group = UINT32_MAX,
	.name = "abcdefghijklmnopqrstuvwxyz012345",
	.len = (UINT64_C(1) << 33) - 1},
    {.group = 7, .name = "x.y", .len = UINT64_C(1) << 33},
    {.group = 7, .name = "x-1", .len = UINT64_MAX},
    {.group = 0, .len = 70},
    {.group = 2, .name = "a.snap", .part = BACKUP_HEAD},
    {.group = 2, .name = "a", .part = BACKUP_BASE},
    {.group = 2, .name = "a", .part = BACKUP_LOG, .index = 2},
    {.group = UINT32_MAX,
	.name = "abcdefghijklmnopqrstuvwxyz012345",
	.part = BACKUP_END,
	.index = UINT64_MAX},
};

START_TEST(test_headers_are_read_as_written)
{
	const struct backup_entry *e = &entries[_i];
	uint8_t block[BACKUP_BLOCK_LEN];
	struct backup_entry got;

	backup_print(e, block);
	ck_assert_int_eq(backup_read(block, &got), 0);
	ck_assert_uint_eq(got.group, e->group);
	ck_assert_str_eq(got.name, e->name);
	ck_assert_uint_eq(got.len, e->len);
	ck_assert_uint_eq(got.part, e->part);
	ck_assert_uint_eq(got.index, e->index);
	ck_assert_uint_eq(got.time_s, e->time_s);
	ck_assert_int_eq(backup_is(block), e->group == 1);
}
END_TEST

/* The format must not change, because old backups must remain readable. */
START_TEST(test_header_has_the_tar_format)
{
	static const struct {
		size_t at;
		const char *text;
	} fields[] = {{0, "2-orders.snap"}, {100, "0000600"}, {108, "0000000"},
	    {124, "00000001750"}, {136, "14524770400"}, {148, "011562"},
	    {156, "0"}, {257, "ustar"}, {263, "00"}};
	const struct backup_entry e = {
	    .group = 2, .name = "orders", .len = 1000, .time_s = 1700000000};
	uint8_t block[BACKUP_BLOCK_LEN];

	backup_print(&e, block);
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
		ck_assert_msg(memcmp(block + fields[i].at, fields[i].text,
				  strlen(fields[i].text)) == 0,
		    "%zu: %.12s", fields[i].at, block + fields[i].at);
}
END_TEST

START_TEST(test_parts_of_an_upload_stay_within_the_limits_of_s3)
{
	uint64_t total = 0;

	for (unsigned number = 1; number <= 10000; number++) {
		ck_assert_uint_ge(s3_part_len(number), 5 << 20);
		ck_assert_uint_le(s3_part_len(number), UINT64_C(5) << 30);
		total += s3_part_len(number);
	}
	ck_assert_uint_ge(total, UINT64_C(8000000000000));
	snaptool.part_len = S3_PART_LEN_MIN;
	for (unsigned number = 1; number <= 10000; number++)
		ck_assert_uint_eq(s3_part_len(number), 5 << 20);
	snaptool.part_len = 0;
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("backup");
	TCase *tc = tcase_create("backup");

	mp_buf_init(&file);
	mp_buf_init(&list);
	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_test(tc, test_commands_read_all_groups_or_one);
	tcase_add_test(tc, test_verify_detects_every_changed_byte);
	tcase_add_test(tc, test_verify_detects_truncation_and_extra_bytes);
	tcase_add_test(tc, test_snapshot_of_another_group_is_refused);
	tcase_add_loop_test(tc, test_headers_are_read_as_written, 0,
	    sizeof(entries) / sizeof(entries[0]));
	tcase_add_test(tc, test_header_has_the_tar_format);
	tcase_add_test(
	    tc, test_parts_of_an_upload_stay_within_the_limits_of_s3);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
