/*
 * test_fdpass.c - pass connections between the processes of a server.
 */
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/server/os/fdpass.h"
#include "tests/common/suite.h"

static int channel[2];

static void
setup(void)
{
	ck_assert_int_eq(fdpass_pair(channel), 0);
}

static void
teardown(void)
{
	(void)close(channel[0]);
	(void)close(channel[1]);
}

static unsigned
count_descriptors(void)
{
	DIR *d = opendir("/proc/self/fd");
	unsigned count = 0;

	while (readdir(d) != NULL)
		count++;
	(void)closedir(d);
	return count;
}

START_TEST(test_connection_is_passed_with_its_data)
{
	size_t len = (size_t)3 << 20; /* more than one message can hold */
	uint8_t *data = malloc(len), c = 0;
	unsigned before = count_descriptors();
	struct fdpass_message h;
	int pair[2];

	for (size_t i = 0; i < len; i++)
		data[i] = (uint8_t)(i * 31 >> 5);
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	ck_assert_int_eq(
	    fdpass_send(channel[0], FDPASS_CLIENT, pair[0], data, len), 0);
	(void)close(pair[0]);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), 1);
	ck_assert_int_eq(h.kind, FDPASS_CLIENT);
	ck_assert_uint_eq(h.len, len);
	ck_assert_int_eq(memcmp(h.data, data, len), 0);
	ck_assert_int_eq(write(h.fd, "x", 1), 1);
	ck_assert_int_eq(read(pair[1], &c, 1), 1);
	ck_assert_int_eq(c, 'x');
	(void)close(h.fd);
	(void)close(pair[1]);
	free(h.data);
	free(data);
	ck_assert_uint_eq(count_descriptors(), before);
}
END_TEST

START_TEST(test_messages_without_descriptor_keep_their_order)
{
	struct fdpass_message h;

	ck_assert_int_eq(fdpass_receive(channel[1], &h), 0);
	ck_assert_int_eq(fdpass_send(channel[0], FDPASS_SETUP, -1, "a", 1), 0);
	ck_assert_int_eq(fdpass_send(channel[0], FDPASS_REMOVE, -1, "", 0), 0);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), 1);
	ck_assert_int_eq(h.kind, FDPASS_SETUP);
	ck_assert_int_eq(h.fd, -1);
	ck_assert_int_eq(h.data[0], 'a');
	free(h.data);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), 1);
	ck_assert_int_eq(h.kind, FDPASS_REMOVE);
	ck_assert_ptr_null(h.data);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), 0);
}
END_TEST

START_TEST(test_full_channel_returns_an_error)
{
	unsigned before = count_descriptors();
	int error = 0;

	for (int i = 0; i < 100000 && error == 0; i++)
		error = fdpass_send(channel[0], FDPASS_PEER, -1, "abc", 3);
	ck_assert_int_eq(error, -EAGAIN);
	ck_assert_uint_eq(count_descriptors(), before);
}
END_TEST

START_TEST(test_closed_channel_returns_an_error)
{
	struct fdpass_message h;

	ck_assert_int_eq(fdpass_send(channel[0], FDPASS_PEER, -1, "abc", 3), 0);
	(void)close(channel[0]);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), 1);
	free(h.data);
	ck_assert_int_eq(fdpass_receive(channel[1], &h), -EPIPE);
	ck_assert_int_eq(
	    fdpass_send(channel[1], FDPASS_PEER, -1, "", 0), -EPIPE);
	channel[0] = -1;
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("fdpass");
	TCase *t = tcase_create("hand");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_connection_is_passed_with_its_data);
	tcase_add_test(t, test_messages_without_descriptor_keep_their_order);
	tcase_add_test(t, test_full_channel_returns_an_error);
	tcase_add_test(t, test_closed_channel_returns_an_error);
	suite_add_tcase(s, t);
	return run_suite(s);
}
