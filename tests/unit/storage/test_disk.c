/*
 * test_disk.c - the real disk: a directory, its lock, and replacing whole
 * files.
 */
#include <sys/stat.h>
#include <sys/wait.h>

#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/errtext.h"
#include "raftwal/file/disk.h"
#include "tests/common/suite.h"

static char dir[64];
static struct disk disk;

static void
setup(void)
{
	struct errtext et;

	strcpy(dir, "/tmp/test_disk.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(disk_real_open(dir, false, false, &disk, &et), 0);
}

static int
remove_one(void *arg, const char *name)
{
	(void)arg;
	return disk.ops->unlink(disk.ctx, name);
}

static void
teardown(void)
{
	(void)disk.ops->unlink(disk.ctx, "sub/x");
	(void)disk.ops->unlink(disk.ctx, "sub/x.tmp");
	if (access(dir, F_OK) == 0) {
		char sub[80];

		(void)snprintf(sub, sizeof(sub), "%s/sub", dir);
		(void)rmdir(sub);
		(void)disk.ops->list(disk.ctx, ".", remove_one, NULL);
	}
	disk_real_close(&disk);
	(void)rmdir(dir);
}

START_TEST(test_freed_tail_reads_as_zeroes)
{
	static uint8_t data[64 * DISK_ALIGN + 5];
	char path[80];
	struct stat st;
	uint8_t *got;
	size_t len;
	int error;

	data[(size_t)8 * DISK_ALIGN] = 1;
	ck_assert_int_eq(disk_replace(&disk, "f", data, sizeof(data)), 0);
	/* The second run knows where the zeroes begin. */
	error = disk.ops->free_tail(
	    disk.ctx, "f", _i == 0 ? 0 : (uint64_t)9 * DISK_ALIGN);
	ck_assert(error == 0 || error == -EOPNOTSUPP);
	(void)snprintf(path, sizeof(path), "%s/f", dir);
	ck_assert_int_eq(stat(path, &st), 0);
	ck_assert(error < 0 || st.st_blocks * 512 < (off_t)sizeof(data) / 2);
	ck_assert_int_eq(
	    disk_read_file(&disk, "f", sizeof(data), &got, &len), 0);
	ck_assert_uint_eq(len, sizeof(data));
	ck_assert_mem_eq(got, data, len);
	free(got);
}
END_TEST

START_TEST(test_written_bytes_read_back_at_any_alignment)
{
	static uint8_t block[2 * DISK_ALIGN]
	    __attribute__((aligned(DISK_ALIGN)));
	const int flags[] = {
	    DISK_WRITE | DISK_CREATE, DISK_WRITE | DISK_CREATE | DISK_DIRECT};

	for (size_t i = 0; i < sizeof(block); i++)
		block[i] = (uint8_t)(i * 31 >> 3);
	for (int k = 0; k < 2; k++) {
		struct disk_file *f;
		uint8_t out[100];
		uint64_t size;

		ck_assert_int_eq(
		    disk.ops->open(disk.ctx, "f", flags[k], &f), 0);
		ck_assert_int_eq(
		    disk.ops->write(disk.ctx, f, block, sizeof(block), 0), 0);
		ck_assert_int_eq(disk.ops->sync(disk.ctx, f), 0);
		ck_assert_int_eq(disk.ops->size(disk.ctx, f, &size), 0);
		ck_assert_uint_eq(size, sizeof(block));
		ck_assert_int_eq(
		    disk.ops->read(disk.ctx, f, out, 100, 4050), 100);
		ck_assert_mem_eq(out, block + 4050, 100);
		/* A read returns fewer bytes only at the end of the file. */
		ck_assert_int_eq(
		    disk.ops->read(disk.ctx, f, out, 100, sizeof(block) - 10),
		    10);
		ck_assert_int_eq(
		    disk.ops->read(disk.ctx, f, out, 100, 1 << 20), 0);
		disk.ops->close(disk.ctx, f);
		ck_assert_int_eq(disk.ops->unlink(disk.ctx, "f"), 0);
	}
}
END_TEST

START_TEST(test_create_refuses_an_existing_file)
{
	struct disk_file *f, *g;

	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "f", DISK_WRITE, &f), -ENOENT);
	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "f", DISK_WRITE | DISK_CREATE, &f), 0);
	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "f", DISK_WRITE | DISK_CREATE, &g),
	    -EEXIST);
	disk.ops->close(disk.ctx, f);
}
END_TEST

START_TEST(test_truncate_grows_with_written_zeroes)
{
	struct disk_file *f;
	uint8_t out[DISK_ALIGN];
	uint64_t size;

	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "f", DISK_WRITE | DISK_CREATE, &f), 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, 1000000), 0);
	ck_assert_int_eq(disk.ops->size(disk.ctx, f, &size), 0);
	ck_assert_uint_eq(size, 1000000);
	ck_assert_int_eq(disk.ops->read(disk.ctx, f, out, sizeof(out), 500000),
	    (int)sizeof(out));
	for (size_t i = 0; i < sizeof(out); i++)
		ck_assert_uint_eq(out[i], 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, 10), 0);
	ck_assert_int_eq(disk.ops->size(disk.ctx, f, &size), 0);
	ck_assert_uint_eq(size, 10);
	disk.ops->close(disk.ctx, f);
}
END_TEST

/* A log falls back to zeroes if the file system cannot allocate. */
START_TEST(test_allocated_space_reads_as_zeroes_around_a_write)
{
	static uint8_t block[3 * DISK_ALIGN]
	    __attribute__((aligned(DISK_ALIGN)));
	struct disk_file *f;
	int error;

	ck_assert_int_eq(disk.ops->open(disk.ctx, "f",
			     DISK_WRITE | DISK_CREATE | DISK_DIRECT, &f),
	    0);
	error = disk.ops->allocate(disk.ctx, f, sizeof(block));
	if (error == -EOPNOTSUPP)
		error = disk.ops->truncate(disk.ctx, f, sizeof(block));
	ck_assert_int_eq(error, 0);
	memset(block, 7, sizeof(block));
	ck_assert_int_eq(
	    disk.ops->write(disk.ctx, f, block, DISK_ALIGN, DISK_ALIGN), 0);
	ck_assert_int_eq(disk.ops->read(disk.ctx, f, block, sizeof(block), 0),
	    sizeof(block));
	for (size_t i = 0; i < sizeof(block); i += 512)
		ck_assert_uint_eq(block[i], i / DISK_ALIGN == 1 ? 7 : 0);
	disk.ops->close(disk.ctx, f);
}
END_TEST

START_TEST(test_second_process_finds_the_lock_taken)
{
	struct disk a, b;
	struct errtext et = {""};
	pid_t pid;
	int status;

	ck_assert_int_eq(disk_real_open(dir, false, true, &a, &et), 0);
	pid = fork();
	ck_assert_int_ge(pid, 0);
	if (pid == 0)
		_exit(disk_real_open(dir, false, true, &b, &et) == -EWOULDBLOCK
			  ? 0
			  : 1);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert_int_eq(status, 0);
	disk_real_close(&a);
	ck_assert_int_eq(disk_real_open(dir, false, true, &a, &et), 0);
	disk_real_close(&a);
}
END_TEST

static int
collect(void *arg, const char *name)
{
	char *s = arg;

	strcat(s, name);
	strcat(s, " ");
	return 0;
}

START_TEST(test_list_is_in_byte_order)
{
	const char *names[] = {"b", "a", "C", "ab"};
	char all[64] = "";
	struct disk_file *f;

	for (int i = 0; i < 4; i++) {
		ck_assert_int_eq(disk.ops->open(disk.ctx, names[i],
				     DISK_WRITE | DISK_CREATE, &f),
		    0);
		disk.ops->close(disk.ctx, f);
	}
	ck_assert_int_eq(disk.ops->list(disk.ctx, ".", collect, all), 0);
	ck_assert_str_eq(all, "C a ab b ");
}
END_TEST

/* The reader would treat the missing part as damage. */
START_TEST(test_shorten_does_not_truncate_a_file_that_is_read)
{
	struct disk_file *f;
	char bytes[100] = "";
	uint64_t left = 1;

	for (int i = 0; i < 2; i++) {
		ck_assert_int_eq(
		    disk_replace(&disk, "x", bytes, sizeof(bytes)), 0);
		ck_assert_int_eq(disk.ops->open(disk.ctx, "x",
				     i == 0 ? DISK_ONCE : DISK_READ, &f),
		    0);
		ck_assert_int_eq(disk_shorten(&disk, "x", 10, &left), 0);
		ck_assert_uint_eq(left, i == 0 ? 0 : 90);
		ck_assert_int_eq(
		    disk.ops->read(disk.ctx, f, bytes, sizeof(bytes), 0),
		    i == 0 ? 100 : 90);
		disk.ops->close(disk.ctx, f);
	}
}
END_TEST

/* "cp -al" makes such a copy of a snapshot or an archive. */
START_TEST(test_shorten_does_not_truncate_a_hard_link)
{
	char bytes[100] = "", path[80], copy[80];
	uint64_t left = 1;
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/x", dir);
	(void)snprintf(copy, sizeof(copy), "%s/copy", dir);
	ck_assert_int_eq(disk_replace(&disk, "x", bytes, sizeof(bytes)), 0);
	ck_assert_int_eq(link(path, copy), 0);
	ck_assert_int_eq(disk_shorten(&disk, "x", 10, &left), 0);
	ck_assert_uint_eq(left, 0);
	ck_assert(disk_is_missing(&disk, "x"));
	ck_assert_int_eq(stat(copy, &st), 0);
	ck_assert_int_eq(st.st_size, sizeof(bytes));
}
END_TEST

START_TEST(test_replace_ignores_an_old_temporary_file)
{
	struct disk_file *f;
	uint8_t *data;
	size_t len;

	ck_assert_int_eq(disk.ops->mkdir(disk.ctx, "sub"), 0);
	ck_assert_int_eq(disk.ops->mkdir(disk.ctx, "sub"), -EEXIST);
	ck_assert_int_eq(disk_replace(&disk, "sub/x", "old", 3), 0);
	/* A temporary file from before a crash causes no error. */
	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "sub/x.tmp", DISK_WRITE | DISK_CREATE, &f),
	    0);
	disk.ops->close(disk.ctx, f);
	ck_assert_int_eq(disk_replace(&disk, "sub/x", "newer", 5), 0);
	ck_assert_int_eq(disk_read_file(&disk, "sub/x", 5, &data, &len), 0);
	ck_assert_uint_eq(len, 5);
	ck_assert_mem_eq(data, "newer", 5);
	free(data);
	ck_assert_int_eq(
	    disk_read_file(&disk, "sub/x", 4, &data, &len), -EFBIG);
	ck_assert_int_eq(
	    disk_read_file(&disk, "sub/none", 4, &data, &len), -ENOENT);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("disk");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_freed_tail_reads_as_zeroes, 0, 2);
	tcase_add_test(t, test_written_bytes_read_back_at_any_alignment);
	tcase_add_test(t, test_create_refuses_an_existing_file);
	tcase_add_test(t, test_truncate_grows_with_written_zeroes);
	tcase_add_test(t, test_allocated_space_reads_as_zeroes_around_a_write);
	tcase_add_test(t, test_second_process_finds_the_lock_taken);
	tcase_add_test(t, test_list_is_in_byte_order);
	tcase_add_test(t, test_shorten_does_not_truncate_a_file_that_is_read);
	tcase_add_test(t, test_shorten_does_not_truncate_a_hard_link);
	tcase_add_test(t, test_replace_ignores_an_old_temporary_file);
	suite_add_tcase(s, t);
	return run_suite(s);
}
