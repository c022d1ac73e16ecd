/*
 * test_spare_socket.c - who can use the socket of a server with a full disk.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/base/spare_socket.h"
#include "tests/common/suite.h"

static char dir[64];
static struct stat directory;
static int listener;

static int
new_socket(void)
{
	return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
}

static void
setup(void)
{
	char path[96];

	(void)snprintf(dir, sizeof(dir), "/tmp/test_spare_socket.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/s", dir);
	listener = new_socket();
	ck_assert_int_eq(spare_socket_bind(listener, path, &directory), 0);
	ck_assert_int_eq(listen(listener, 4), 0);
}

static void
teardown(void)
{
	(void)close(listener);
	ck_assert_int_eq(rmdir(dir), 0);
}

static int
connect_to(int fd, const char *name)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};

	(void)snprintf(un.sun_path, sizeof(un.sun_path), "%s/%s", dir, name);
	return connect_or_use_spare(fd, (struct sockaddr *)&un, sizeof(un));
}

START_TEST(test_client_is_admitted_and_keeps_its_data)
{
	const int client = new_socket();
	char data[4];
	int fd;

	ck_assert_int_eq(connect_to(client, _i == 0 ? "s" : ".//s"), 0);
	ck_assert_int_eq(write(client, "hi", 2), 2);
	fd = accept(listener, NULL, NULL);
	ck_assert_int_eq(spare_socket_admit(fd, &directory), 0);
	ck_assert_int_eq(read(fd, data, sizeof(data)), 2);
	ck_assert_mem_eq(data, "hi", 2);
}
END_TEST

START_TEST(test_other_path_keeps_its_error)
{
	ck_assert_int_eq(connect_to(new_socket(), "t"), -ENOENT);
}
END_TEST

START_TEST(test_client_without_a_descriptor_is_refused)
{
	const int client = new_socket();
	struct sockaddr_un un;
	socklen_t len = sizeof(un);
	int fd;

	ck_assert_int_eq(getsockname(listener, (void *)&un, &len), 0);
	ck_assert_int_eq(connect(client, (void *)&un, len), 0);
	fd = accept(listener, NULL, NULL);
	ck_assert_int_eq(spare_socket_admit(fd, &directory), -EAGAIN);
	ck_assert_int_eq(write(client, "hi", 2), 2);
	ck_assert_int_eq(spare_socket_admit(fd, &directory), -EACCES);
}
END_TEST

START_TEST(test_client_with_another_directory_is_refused)
{
	struct stat other;

	ck_assert_int_eq(stat("/", &other), 0);
	ck_assert_int_eq(connect_to(new_socket(), "s"), 0);
	ck_assert_int_eq(
	    spare_socket_admit(accept(listener, NULL, NULL), &other), -EACCES);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("spare_socket");
	TCase *t = tcase_create("spare_socket");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(
	    t, test_client_is_admitted_and_keeps_its_data, 0, 2);
	tcase_add_test(t, test_other_path_keeps_its_error);
	tcase_add_test(t, test_client_without_a_descriptor_is_refused);
	tcase_add_test(t, test_client_with_another_directory_is_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
