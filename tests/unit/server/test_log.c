/*
 * test_log.c - the log lines of raftd.
 */
#include <check.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/log_thread.h"
#include "tests/common/suite.h"

START_TEST(test_line_has_time_level_and_fields)
{
	char line[LOG_LINE_MAX];
	size_t len;

	len = log_format(
	    line, sizeof(line), 1927627200123, HOST_WARN, "event=x term=7");
	ck_assert_str_eq(
	    line, "ts=2031-01-31T12:00:00.123Z level=warn event=x term=7\n");
	ck_assert_uint_eq(len, strlen(line));
}
END_TEST

START_TEST(test_truncated_line_ends_with_a_newline)
{
	char line[48], fields[200];
	size_t len;

	memset(fields, 'x', sizeof(fields) - 1);
	fields[sizeof(fields) - 1] = '\0';
	len = log_format(line, sizeof(line), 0, HOST_INFO, fields);
	ck_assert_uint_eq(len, sizeof(line) - 1);
	ck_assert_int_eq(line[len - 1], '\n');
}
END_TEST

static const struct {
	const char *value, *want;
} quotes[] = {
    {"plain", "plain"},
    {"unix:/a/b", "unix:/a/b"},
    {"", "\"\""},
    {"two words", "\"two words\""},
    {"a=b", "\"a=b\""},
    {"say \"hi\"", "\"say \\\"hi\\\"\""},
    {"back\\slash", "\"back\\\\slash\""},
    {"line\nline", "\"line\\nline\""},
    {"\x1b[31m", "\"\\x1b[31m\""},
    {"gr\xc3\xbc\xc3\x9f", "\"gr\xc3\xbc\xc3\x9f\""},
    {"bad\xff", "\"bad\\xff\""},
    {"cut\xc3", "\"cut\\xc3\""},
    {"\xc2\x9b[", "\"\\xc2\\x9b[\""},
};

START_TEST(test_values_are_quoted_if_necessary)
{
	char buf[64];

	ck_assert_str_eq(
	    log_quote(buf, sizeof(buf), quotes[_i].value), quotes[_i].want);
}
END_TEST

START_TEST(test_quoted_value_never_exceeds_its_buffer)
{
	char buf[32];

	for (size_t size = 1; size <= sizeof(buf); size++) {
		memset(buf, 'Z', sizeof(buf));
		(void)log_quote(
		    buf, size, "\x01\x02\x03\x04\x05\x06\x07\x01\x01\x01");
		ck_assert_uint_lt(strlen(buf), size);
		for (size_t i = size; i < sizeof(buf); i++)
			ck_assert_int_eq(buf[i], 'Z');
	}
}
END_TEST

START_TEST(test_lines_per_second_are_limited)
{
	struct log_limit l = {0};
	uint64_t t = 7000000000;
	int i, taken = 0;

	for (i = 0; i < 50; i++)
		taken += log_limit_count(&l, 10, t + (uint64_t)i);
	ck_assert_int_eq(taken, 10);
	ck_assert(!log_limit_count(&l, 10, t + 999999999));
	ck_assert(log_limit_count(&l, 10, t + 1000000000));
}
END_TEST

START_TEST(test_lost_lines_are_counted_and_reported)
{
	char text[LOG_LINE_MAX], junk[4096];
	int fds[2], saved = dup(STDERR_FILENO);
	ssize_t n;
	long lost = 0;

	memset(text, 'x', 1000);
	text[1000] = '\0';
	ck_assert_int_eq(pipe(fds), 0);
	(void)fcntl(fds[0], F_SETFL, O_NONBLOCK);
	ck_assert_int_ge(dup2(fds[1], STDERR_FILENO), 0);
	log_level_set(HOST_INFO);
	/* A pipe holds 64 KiB; writing more must not block. */
	for (int i = 0; i < 100; i++)
		log_fields(HOST_INFO, text);
	log_fields(HOST_DEBUG, "event=unseen");
	while (read(fds[0], junk, sizeof(junk)) > 0)
		continue;
	log_fields(HOST_INFO, "event=after");
	n = read(fds[0], junk, sizeof(junk) - 1);
	(void)dup2(saved, STDERR_FILENO);
	(void)close(saved);
	(void)close(fds[0]);
	(void)close(fds[1]);
	ck_assert_int_gt(n, 0);
	junk[n] = '\0';
	ck_assert_ptr_nonnull(strstr(junk, "event=log.lost lines="));
	lost = strtol(strstr(junk, "lines=") + 6, NULL, 10);
	ck_assert_int_gt(lost, 10);
	ck_assert_int_lt(lost, 100);
	ck_assert_ptr_nonnull(strstr(junk, "event=after"));
	ck_assert_ptr_null(strstr(junk, "unseen"));
}
END_TEST

/* Return the output on stderr, which looks like a socket of the journal. */
static void
read_log(void (*write_lines)(void), char *out, size_t size)
{
	int fds[2], saved = dup(STDERR_FILENO);
	struct stat st;
	char stream[64];
	ssize_t n;

	ck_assert_int_eq(pipe(fds), 0);
	ck_assert_int_eq(fstat(fds[1], &st), 0);
	(void)snprintf(stream, sizeof(stream), "%llu:%llu",
	    (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
	ck_assert_int_eq(setenv("JOURNAL_STREAM", stream, 1), 0);
	ck_assert_int_ge(dup2(fds[1], STDERR_FILENO), 0);
	write_lines();
	(void)dup2(saved, STDERR_FILENO);
	(void)close(saved);
	(void)close(fds[1]);
	n = read(fds[0], out, size - 1);
	(void)close(fds[0]);
	ck_assert_int_gt(n, 0);
	out[n] = '\0';
}

static void
write_each_level(void)
{
	log_level_set(HOST_DEBUG);
	log_event(HOST_ERROR, "event=a");
	log_event(HOST_WARN, "event=b");
	log_event(HOST_INFO, "event=c");
	log_event(HOST_DEBUG, "event=d");
}

START_TEST(test_journal_gets_priorities)
{
	static const char *const starts[] = {
	    "<3>ts=", "<4>ts=", "<6>ts=", "<7>ts="};
	char out[1000], *line = out;

	read_log(write_each_level, out, sizeof(out));
	for (int i = 0; i < 4; i++) {
		ck_assert_ptr_nonnull(line);
		ck_assert_int_eq(strncmp(line, starts[i], 6), 0);
		line = strchr(line, '\n') + 1;
	}
}
END_TEST

static void
write_repeated_lines(void)
{
	static struct log_recent r;

	for (int i = 0; i < 100; i++)
		log_once_per_minute(&r, HOST_WARN, "event=x from=%d", i % 2);
	/* The table is full, so an old text counts as new again. */
	for (int i = 0; i < LOG_RECENT_LINES; i++)
		log_once_per_minute(&r, HOST_WARN, "event=y from=%d", i);
	log_once_per_minute(&r, HOST_WARN, "event=x from=1");
	r.line[0].at_ns -= LOG_RECENT_NS;
	log_once_per_minute(&r, HOST_WARN, "%s", r.line[0].fields);
	log_once_per_minute(&r, HOST_WARN, "%s", r.line[0].fields);
	r.line[0].at_ns -= LOG_RECENT_NS;
	log_once_per_minute(&r, HOST_WARN, "%s", r.line[0].fields);
}

START_TEST(test_repeated_lines_are_suppressed)
{
	char out[4000], *p = out;
	int lines = 0;

	read_log(write_repeated_lines, out, sizeof(out));
	for (; (p = strchr(p, '\n')) != NULL; p++)
		lines++;
	ck_assert_int_eq(lines, 2 + LOG_RECENT_LINES + 1 + 2);
	ck_assert_ptr_nonnull(strstr(out, " more=1\n"));
}
END_TEST

static pthread_mutex_t file_lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic uint64_t written_count, dropped_count;

/* Count a line, whose time is its number. */
static void
count_line_cb(uint64_t time_ms, enum host_log_level level, const char *fields,
    uint64_t dropped)
{
	pthread_mutex_lock(&file_lock);
	dropped_count += dropped;
	if (time_ms == written_count + dropped_count && level == HOST_WARN &&
	    strcmp(fields, "event=x") == 0)
		written_count++;
	pthread_mutex_unlock(&file_lock);
}

static void
start_counting(void)
{
	static bool has_thread; /* with CK_FORK=no, the tests share it */

	if (!has_thread)
		ck_assert_int_eq(log_thread_start(count_line_cb), 0);
	has_thread = true;
	written_count = dropped_count = 0;
}

START_TEST(test_caller_waits_for_a_working_file)
{
	start_counting();
	for (uint64_t i = 0; i < 20; i++) {
		const uint64_t from_ns = mono_ns();

		log_thread_add(i, HOST_WARN, "event=x");
		log_thread_wait();
		ck_assert(written_count == i + 1 ||
			  mono_ns() - from_ns >= LOG_THREAD_WAIT_NS);
		log_thread_flush();
	}
	ck_assert_uint_eq(written_count, 20);
}
END_TEST

START_TEST(test_lines_of_a_large_batch_are_not_dropped)
{
	enum { LINES = 4 * LOG_THREAD_LINES_MAX };
	const uint64_t from_ns = mono_ns();

	start_counting();
	for (uint64_t i = 0; i < LINES; i++)
		log_thread_add(i, HOST_WARN, "event=x");
	log_thread_wait();
	ck_assert(written_count == LINES ||
		  mono_ns() - from_ns >= LOG_THREAD_WAIT_NS);
	log_thread_flush();
}
END_TEST

/* A wait for each line would exceed the time limit of the test. */
START_TEST(test_lines_for_a_blocked_file_are_queued_or_counted)
{
	enum { LINES = 10000 };

	start_counting();
	pthread_mutex_lock(&file_lock);
	for (uint64_t i = 0; i < LINES; i++) {
		log_thread_add(i, HOST_WARN, "event=x");
		log_thread_wait();
	}
	pthread_mutex_unlock(&file_lock);
	log_thread_flush();
	ck_assert_uint_eq(written_count, LOG_THREAD_LINES_MAX);
	log_thread_add(LINES, HOST_WARN, "event=x");
	log_thread_flush();
	ck_assert_uint_eq(written_count, LOG_THREAD_LINES_MAX + 1);
	ck_assert_uint_eq(dropped_count, LINES - LOG_THREAD_LINES_MAX);
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("log");
	TCase *t = tcase_create("log");

	tcase_add_test(t, test_line_has_time_level_and_fields);
	tcase_add_test(t, test_truncated_line_ends_with_a_newline);
	tcase_add_loop_test(t, test_values_are_quoted_if_necessary, 0,
	    (int)(sizeof(quotes) / sizeof(quotes[0])));
	tcase_add_test(t, test_quoted_value_never_exceeds_its_buffer);
	tcase_add_test(t, test_lines_per_second_are_limited);
	tcase_add_test(t, test_journal_gets_priorities);
	tcase_add_test(t, test_repeated_lines_are_suppressed);
	tcase_add_test(t, test_lost_lines_are_counted_and_reported);
	tcase_add_test(t, test_caller_waits_for_a_working_file);
	tcase_add_test(t, test_lines_of_a_large_batch_are_not_dropped);
	tcase_add_test(t, test_lines_for_a_blocked_file_are_queued_or_counted);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}
