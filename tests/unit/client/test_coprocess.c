/*
 * test_coprocess.c - run a program that answers each line with a line.
 */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/process/coprocess.h"
#include "tests/common/suite.h"

static struct coproc p;

static int
start(const char *script)
{
	char shell[] = "/bin/sh", c[] = "-c";
	char *text = strdup(script), *argv[] = {shell, c, text, NULL};
	int error = coproc_start(&p, argv);

	free(text);
	return error;
}

static void
check_answer(const char *want)
{
	struct mp_span got;

	ck_assert_int_eq(coproc_read_answer(&p, -1, &got), 1);
	ck_assert_uint_eq(got.len, strlen(want));
	ck_assert_mem_eq(got.p, want, got.len);
}

START_TEST(test_each_line_has_its_answer)
{
	struct mp_span got;

	ck_assert_int_eq(
	    start("while read -r a b; do echo \"$b $a\"; done; exit 9"), 0);
	ck_assert_int_eq(coproc_read_answer(&p, 0, &got), 0);
	ck_assert_int_eq(coproc_write_line(&p, "", "one two", 7), 0);
	ck_assert_int_eq(coproc_write_line(&p, "id", "three", 5), 0);
	check_answer("two one");
	check_answer("three id");
	ck_assert_int_eq(coproc_read_answer(&p, 0, &got), 0);
	ck_assert_int_eq(coproc_end(&p), 9);
}
END_TEST

/*
 * The lines exceed the pipe buffers in both directions, and the test reads only
 * after it has written all of them.
 */
START_TEST(test_large_lines_block_neither_side)
{
	enum { LEN = 900 * 1000, LINES = 8 };
	char *line = malloc(LEN);
	struct mp_span got;

	memset(line, 'x', LEN);
	ck_assert_int_eq(start("exec cat"), 0);
	for (int i = 0; i < LINES; i++)
		ck_assert_int_eq(coproc_write_line(&p, "", line, LEN), 0);
	for (int i = 0; i < LINES; i++) {
		ck_assert_int_eq(coproc_read_answer(&p, -1, &got), 1);
		ck_assert_uint_eq(got.len, LEN);
		ck_assert_mem_eq(got.p, line, LEN);
	}
	ck_assert_int_eq(coproc_end(&p), 0);
	free(line);
}
END_TEST

START_TEST(test_last_answers_are_read_before_the_exit)
{
	struct mp_span got;

	ck_assert_int_eq(start("echo a; echo b; printf half; kill -9 $$"), 0);
	check_answer("a");
	check_answer("b");
	ck_assert_int_eq(coproc_read_answer(&p, -1, &got), -EPIPE);
	ck_assert_int_eq(coproc_write_line(&p, "", "x", 1), 0);
	ck_assert_int_eq(coproc_read_answer(&p, -1, &got), -EPIPE);
	ck_assert_int_eq(coproc_end(&p), 128 + SIGKILL);
}
END_TEST

START_TEST(test_endless_answer_is_refused)
{
	struct mp_span got;

	ck_assert_int_eq(start("exec tr '\\0' x </dev/zero"), 0);
	ck_assert_int_eq(coproc_read_answer(&p, -1, &got), -EMSGSIZE);
	ck_assert_int_eq(coproc_end(&p), 128 + SIGPIPE);
}
END_TEST

START_TEST(test_missing_program_is_reported)
{
	char none[] = "/no/such/program", *argv[] = {none, NULL};

	ck_assert_int_eq(coproc_start(&p, argv), -ENOENT);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("coprocess");
	TCase *t = tcase_create("coproc");

	(void)signal(SIGPIPE, SIG_IGN);
	tcase_add_test(t, test_each_line_has_its_answer);
	tcase_add_test(t, test_large_lines_block_neither_side);
	tcase_add_test(t, test_last_answers_are_read_before_the_exit);
	tcase_add_test(t, test_endless_answer_is_refused);
	tcase_add_test(t, test_missing_program_is_reported);
	suite_add_tcase(s, t);
	return run_suite(s);
}
