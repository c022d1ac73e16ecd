/*
 * test_trace_file.c - the trace file is limited, and its disk can fail or hang.
 */
#include <check.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <unistd.h>

#include "raftd/server/monitor/line_file.h"
#include "raftd/server/monitor/span_writer.h"
#include "tests/common/suite.h"

#define LARGE (1u << 30)
#define LINE_SPANS 7 /* no divisor of the length of the queue */

static char dir[32], path[48], old[48];

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/trace.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/spans", dir);
	(void)snprintf(old, sizeof(old), "%s/spans.1", dir);
}

static void
teardown(void)
{
	(void)unlink(path);
	(void)unlink(old);
	ck_assert_int_eq(rmdir(dir), 0);
}

static const char *
read_text(const char *name)
{
	static char text[64];
	int fd = open(name, O_RDONLY);
	ssize_t len = read(fd, text, sizeof(text) - 1);

	ck_assert_int_ge(len, 0);
	text[len] = '\0';
	(void)close(fd);
	return text;
}

static struct line_file_result
append_text(uint64_t size_max, const char *text)
{
	return line_file_append(path, size_max, mp_span(text, strlen(text)));
}

START_TEST(test_full_file_replaces_the_previous_one)
{
	ck_assert(!append_text(10, "one\n").has_rotated);
	ck_assert(!append_text(10, "two\n").has_rotated);
	ck_assert(append_text(10, "three\n").has_rotated);
	ck_assert_str_eq(read_text(old), "one\ntwo\n");
	ck_assert(append_text(10, "four\n").has_rotated);
	ck_assert_str_eq(read_text(old), "three\n");
	ck_assert_str_eq(read_text(path), "four\n");
}
END_TEST

START_TEST(test_failed_write_leaves_only_whole_lines)
{
	struct rlimit before, limit;
	struct line_file_result r;

	(void)append_text(LARGE, "one\n");
	(void)signal(SIGXFSZ, SIG_IGN);
	ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
	limit = (struct rlimit){10, before.rlim_max};
	/* An assertion writes to a file, so none can be under the limit. */
	(void)setrlimit(RLIMIT_FSIZE, &limit);
	r = append_text(LARGE, "two\nthree\n");
	(void)setrlimit(RLIMIT_FSIZE, &before);
	ck_assert_int_eq(r.error, -EFBIG);
	ck_assert_uint_eq(r.len, 4);
	ck_assert_int_eq(append_text(LARGE, "four\n").error, 0);
	ck_assert_str_eq(read_text(path), "one\ntwo\nfour\n");
}
END_TEST

START_TEST(test_torn_line_does_not_spoil_the_next_one)
{
	(void)append_text(LARGE, "on");
	(void)append_text(LARGE, "two\n");
	ck_assert_str_eq(read_text(path), "on\ntwo\n");
}
END_TEST

START_TEST(test_link_is_refused)
{
	ck_assert_int_eq(symlink(old, path), 0);
	ck_assert_int_eq(line_file_check(path), -EINVAL);
	ck_assert_int_eq(append_text(LARGE, "one\n").error, -EINVAL);
}
END_TEST

static uint64_t
count_lines(void)
{
	FILE *f = fopen(path, "re");
	uint64_t lines = 0;
	int c;

	ck_assert_ptr_nonnull(f);
	while ((c = getc_unlocked(f)) != EOF)
		lines += c == '\n';
	(void)fclose(f);
	return lines;
}

/* The lock on the file blocks the thread like a disk that hangs. */
START_TEST(test_lines_are_dropped_and_counted_while_the_disk_hangs)
{
	const struct span_writer_options opt = {
	    .path = path, .size_max = LARGE, .name = "one", .group = 1};
	const unsigned lines = 10000;
	struct event_base *base = event_base_new();
	int fd = open(path, O_RDWR | O_CREAT, 0600);
	struct span_writer_stat st;
	struct span_writer *w;
	struct span span[LINE_SPANS];

	for (int i = 0; i < LINE_SPANS; i++)
		span[i] = (struct span){.name = "put", .kind = SPAN_SERVER};
	ck_assert_int_eq(flock(fd, LOCK_EX), 0);
	ck_assert_int_eq(span_writer_new(base, &opt, &w), 0);
	for (unsigned i = 0; i < lines; i++)
		span_writer_add(w, span, LINE_SPANS);
	st = span_writer_stat(w);
	ck_assert_uint_eq(st.written, 0);
	ck_assert_uint_gt(st.dropped, lines / 2);
	ck_assert_uint_lt(st.dropped, lines);
	(void)close(fd);
	for (int i = 0; i < 2000 && st.written + st.dropped < lines; i++) {
		(void)usleep(10000);
		st = span_writer_stat(w);
	}
	span_writer_free(w);
	event_base_free(base);
	ck_assert_uint_eq(st.written + st.dropped, lines);
	ck_assert_uint_eq(count_lines(), st.written);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("trace_file");
	TCase *t = tcase_create("file");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_full_file_replaces_the_previous_one);
	tcase_add_test(t, test_failed_write_leaves_only_whole_lines);
	tcase_add_test(t, test_torn_line_does_not_spoil_the_next_one);
	tcase_add_test(t, test_link_is_refused);
	tcase_add_test(
	    t, test_lines_are_dropped_and_counted_while_the_disk_hangs);
	suite_add_tcase(s, t);
	return run_suite(s);
}
