/*
 * test_group_process.c - create and delete the files of a group.
 */
#include <check.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftd/server/children/group_process.h"
#include "raftwal/directory/identity.h"
#include "tests/common/suite.h"

#define FOLDERS 26
#define FILES 200 /* in each folder */

static char dir[] = "/tmp/test_group_process.XXXXXX";

static void
make_file(const char *name)
{
	char path[128];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	fd = open(path, O_WRONLY | O_CREAT, 0600);
	ck_assert_int_ge(fd, 0);
	(void)close(fd);
}

static void
make_folders(void)
{
	char path[128], name[32];

	for (int i = 0; i < FOLDERS; i++) {
		(void)snprintf(path, sizeof(path), "%s/%c", dir, 'a' + i);
		ck_assert_int_eq(mkdir(path, 0700), 0);
		for (int k = 0; k < FILES; k++) {
			(void)snprintf(name, sizeof(name), "%c/%d", 'a' + i, k);
			make_file(name);
		}
	}
}

static bool
is_there(const char *name)
{
	char path[128];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	return access(path, F_OK) == 0;
}

static bool
was_removed(uint64_t member)
{
	struct disk disk;
	bool found;

	ck_assert_int_eq(disk_real_open(dir, false, false, &disk, NULL), 0);
	found = replica_was_removed(&disk, member);
	disk_real_close(&disk);
	return found;
}

static unsigned
count_folders(void)
{
	char name[2] = "a";
	unsigned n = 0;

	for (; name[0] < 'a' + FOLDERS; name[0]++)
		n += is_there(name);
	return n;
}

/*
 * If the server stops during the deletion, the next start continues it, as long
 * as the identity exists.
 */
START_TEST(test_identity_is_deleted_last)
{
	static struct conf c = {.id = 3};
	int status;
	pid_t pid;

	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(c.dir, sizeof(c.dir), "%s", dir);
	make_folders();
	make_file("identity");
	pid = fork();
	if (pid == 0) {
		group_process_erase(&c, ERASE_MEMBER_REMOVED);
		_exit(0);
	}
	while (is_there("identity"))
		;
	ck_assert_uint_eq(count_folders(), 0);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert_int_eq(status, 0);
	ck_assert(was_removed(3));
	/* A server that was never a member leaves no record, but keeps those of
	 * others. */
	c.id = 4;
	make_file("identity");
	group_process_erase(&c, ERASE_NEVER_ADDED);
	ck_assert(!is_there("identity"));
	ck_assert(!was_removed(4));
	ck_assert(was_removed(3));
	group_process_erase(&c, ERASE_GROUP_REMOVED);
	ck_assert_int_eq(access(dir, F_OK), -1);
}
END_TEST

static void
clear_cb(void *conf, uint64_t member)
{
	ck_assert_uint_eq(member, 0);
	group_process_erase(conf, ERASE_NEVER_ADDED);
}

/* Prepare a new directory on a server with the address of the first member. */
static bool
bootstraps(bool may_begin, const struct identity *found)
{
	const struct group_setup setup = {.group = 2,
	    .address = "a:1",
	    .may_begin = may_begin,
	    .record = {
		.id = 2, .name = "g", .member = {{1, "a:1"}}, .count = 1}};
	struct conf c = {.dir = "/tmp/test_group_process.XXXXXX"};
	struct replica_start start;
	struct disk disk;
	const struct replica_files files = {&disk, clear_cb, &c};
	int status;

	ck_assert_ptr_nonnull(mkdtemp(c.dir));
	ck_assert_int_eq(disk_real_open(c.dir, false, false, &disk, NULL), 0);
	if (found != NULL)
		ck_assert_int_eq(identity_write(&disk, found, NULL), 0);
	status = replica_prepare(&files, &setup, &start, NULL);
	ck_assert_int_eq(status, start.bootstrap_count == 1 ? -1 : EXIT_OK);
	disk_real_close(&disk);
	group_process_erase(&c, ERASE_GROUP_REMOVED);
	return status == -1;
}

/* A removed first member had this address, and a join has just failed. */
START_TEST(test_address_alone_does_not_found_a_group)
{
	ck_assert(!bootstraps(false, NULL));
	ck_assert(bootstraps(true, NULL));
}
END_TEST

START_TEST(test_replica_that_was_joining_does_not_found_a_group)
{
	const struct identity without_cluster = {
	    .uuid = {1}, .id = 1, .boot = 1, .format = 1};

	ck_assert(!bootstraps(true, &without_cluster));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("group_process");
	TCase *t = tcase_create("group_process");

	tcase_add_test(t, test_identity_is_deleted_last);
	tcase_add_test(t, test_address_alone_does_not_found_a_group);
	tcase_add_test(t, test_replica_that_was_joining_does_not_found_a_group);
	suite_add_tcase(s, t);
	return run_suite(s);
}
