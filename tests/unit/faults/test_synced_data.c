/*
 * test_synced_data.c - a simulated power loss restores the synced file content.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/disk/file_table.h"
#include "tests/common/suite.h"

static char path[32];
static struct disk disk;
static struct node file;

static void
write_text(uint64_t at, const char *text)
{
	const size_t len = strlen(text);

	ck_assert_int_eq(data_save(&disk, &file, at, at + len), 0);
	ck_assert_int_eq(pwrite(file.data_fd, text, len, (off_t)at), len);
}

static void
assert_text_after_loss(const char *want)
{
	struct disk_order order = {.what = ORDER_LOSE};
	char text[64] = "";

	ck_assert_int_eq(data_lose(&disk, &file, &order), 0);
	ck_assert_int_eq(
	    pread(file.data_fd, text, sizeof(text) - 1, 0), strlen(want));
	ck_assert_str_eq(text, want);
	ck_assert_uint_eq(disk.blocks, 0);
}

static void
setup(void)
{
	(void)snprintf(path, sizeof(path), "/tmp/synced.XXXXXX");
	file = (struct node){.data_fd = mkstemp(path)};
	ck_assert_int_ge(file.data_fd, 0);
	file.path_fd = file.data_fd;
	write_text(0, "old text");
	data_synced(&disk, &file);
}

static void
teardown(void)
{
	(void)close(file.data_fd);
	ck_assert_int_eq(unlink(path), 0);
}

START_TEST(test_unsynced_writes_are_lost)
{
	write_text(0, "new");
	write_text(4, "and longer text");
	write_text(19, " again");
	assert_text_after_loss("old text");
}
END_TEST

START_TEST(test_synced_writes_are_kept)
{
	write_text(0, "new longer text");
	data_synced(&disk, &file);
	write_text(0, "bad");
	assert_text_after_loss("new longer text");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("synced_data");
	TCase *t = tcase_create("loss");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_unsynced_writes_are_lost);
	tcase_add_test(t, test_synced_writes_are_kept);
	suite_add_tcase(s, t);
	return run_suite(s);
}
