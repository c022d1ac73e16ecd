/*
 * test_shared_reads.c - who may use a shared buffer, and when raftd takes it
 * back.
 */
#include <sys/resource.h>
#include <sys/wait.h>

#include <check.h>
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "tests/common/suite.h"

#define NOW_MS 5000
#define LATE_MS (NOW_MS + SHARED_OFFER_MS + 1)

static int fd;
static struct shared_reads *raftd, *gateway;
static uint64_t ticket; /* of the only buffer that raftd does not hold */

static void
setup(void)
{
	struct shared_buffer *b = NULL;

	fd = shared_reads_create();
	raftd = shared_reads_open(fd, true);
	gateway = shared_reads_open(fd, false);
	for (int i = 0; i < SHARED_BUFFERS; i++)
		b = shared_buffer_take(raftd, NOW_MS);
	ck_assert_ptr_nonnull(b);
	b->data[SHARED_BUFFER_LEN - 1] = 7;
	ticket = b->ticket;
	shared_buffer_offer(b, NOW_MS);
}

static void
teardown(void)
{
	shared_reads_close(raftd);
	shared_reads_close(gateway);
	(void)close(fd);
}

START_TEST(test_claimed_buffer_stays_until_its_last_reference_ends)
{
	struct shared_buffer *b = shared_buffer_claim(gateway, ticket);

	ck_assert_int_eq(b->data[SHARED_BUFFER_LEN - 1], 7);
	ck_assert_ptr_null(shared_buffer_claim(gateway, ticket));
	shared_buffer_unref(shared_buffer_ref(b));
	ck_assert_ptr_null(shared_buffer_take(raftd, LATE_MS));
	shared_buffer_unref(b);
	ck_assert_ptr_nonnull(shared_buffer_take(raftd, NOW_MS));
}
END_TEST

START_TEST(test_late_claim_does_not_get_the_next_offer)
{
	struct shared_buffer *b;

	ck_assert_ptr_null(shared_buffer_take(raftd, LATE_MS - 1));
	b = shared_buffer_take(raftd, LATE_MS);
	ck_assert_ptr_null(shared_buffer_claim(gateway, ticket));
	shared_buffer_offer(b, LATE_MS);
	ck_assert_ptr_null(shared_buffer_claim(gateway, ticket));
	ck_assert_ptr_nonnull(shared_buffer_claim(gateway, b->ticket));
}
END_TEST

START_TEST(test_only_a_dead_holder_loses_its_buffer)
{
	int status;
	const pid_t pid = fork();

	if (pid == 0) {
		(void)shared_buffer_claim(shared_reads_open(fd, false), ticket);
		(void)raise(SIGSTOP);
		_exit(0);
	}
	ck_assert_int_eq(waitpid(pid, &status, WUNTRACED), pid);
	ck_assert_ptr_null(shared_buffer_take(raftd, LATE_MS));
	ck_assert_int_eq(kill(pid, SIGKILL), 0);
	ck_assert_int_eq(waitpid(pid, &status, 0), pid);
	ck_assert_ptr_nonnull(shared_buffer_take(raftd, NOW_MS));
}
END_TEST

/* This process holds all other buffers, as if a predecessor had had its ID. */
START_TEST(test_successor_with_the_same_id_frees_all_but_offers)
{
	shared_reads_close(raftd);
	raftd = shared_reads_open(fd, true);
	for (int i = 1; i < SHARED_BUFFERS; i++)
		ck_assert_ptr_nonnull(shared_buffer_take(raftd, NOW_MS));
	ck_assert_ptr_nonnull(shared_buffer_claim(gateway, ticket));
}
END_TEST

START_TEST(test_gateway_cannot_change_or_truncate_the_buffers)
{
	const struct shared_buffer *b = shared_buffer_claim(gateway, ticket);

	ck_assert_int_eq(pread(fd, b->data, 1, 0), -1);
	ck_assert_int_eq(errno, EFAULT);
	ck_assert_int_eq(ftruncate(fd, 0), -1);
}
END_TEST

START_TEST(test_other_descriptors_and_tickets_are_refused)
{
	ck_assert_ptr_null(shared_reads_open(-1, false));
	ck_assert_ptr_null(shared_reads_open(STDERR_FILENO, false));
	ck_assert_ptr_null(shared_buffer_claim(gateway, ticket + 1));
}
END_TEST

START_TEST(test_limit_of_file_sizes_is_no_signal)
{
	struct rlimit before, small;

	ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
	small = (struct rlimit){SHARED_BUFFER_LEN, before.rlim_max};
	ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &small), 0);
	ck_assert_int_eq(shared_reads_create(), -EFBIG);
	ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("shared_reads");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(
	    t, test_claimed_buffer_stays_until_its_last_reference_ends);
	tcase_add_test(t, test_late_claim_does_not_get_the_next_offer);
	tcase_add_test(t, test_only_a_dead_holder_loses_its_buffer);
	tcase_add_test(t, test_successor_with_the_same_id_frees_all_but_offers);
	tcase_add_test(t, test_gateway_cannot_change_or_truncate_the_buffers);
	tcase_add_test(t, test_other_descriptors_and_tickets_are_refused);
	tcase_add_test(t, test_limit_of_file_sizes_is_no_signal);
	suite_add_tcase(s, t);
	return run_suite(s);
}
