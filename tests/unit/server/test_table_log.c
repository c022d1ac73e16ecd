/*
 * test_table_log.c - each crossing of a table's thresholds is logged once.
 *
 * The test replaces log.c.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftd/server/monitor/table_log.h"
#include "raftd/server/os/log.h"
#include "tests/common/suite.h"

static struct table_log tables;
static char line[LOG_LINE_MAX];

void
log_event(enum host_log_level level, const char *fmt, ...)
{
	va_list ap;

	(void)level;
	ck_assert_str_eq(line, "");
	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
}

/* Report one table, and return the name of the logged event, or "". */
static const char *
report(const char *name, uint64_t used)
{
	struct fixed_tables list = {.count = 0};

	line[0] = '\0';
	fixed_tables_add(&list, name, used, 1000, "make room");
	table_log_update(&tables, &list);
	line[strcspn(line, " ")] = '\0';
	return line[0] == '\0' ? line : line + strlen("event=");
}

START_TEST(test_table_near_a_threshold_is_logged_once)
{
	static const struct {
		uint64_t used;
		const char *event;
	} steps[] = {{799, ""}, {800, "table_low"}, {700, ""}, {999, ""},
	    {1000, "table_full"}, {900, ""}, {1100, ""}, {899, ""},
	    {1000, "table_full"}, {699, "table_ok"}, {0, ""},
	    {1000, "table_full"}};

	for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
		ck_assert_str_eq(report("a", steps[i].used), steps[i].event);
}
END_TEST

/* The rows of a gateway are missing while it restarts, so rows can move. */
START_TEST(test_tables_are_known_by_their_names)
{
	ck_assert_str_eq(report("b", 900), "table_low");
	ck_assert_str_eq(report("c", 0), "");
	ck_assert_str_eq(report("b", 900), "");
	ck_assert_str_eq(report("c", 900), "table_low");
}
END_TEST

START_TEST(test_report_is_read_only_if_complete)
{
	struct fixed_tables sent = {.count = 0}, got = {.count = 0};
	struct mp_buf b;
	struct mp_cur c;

	fixed_tables_add(&sent, "a", 1, 2, "first");
	fixed_tables_add(&sent, "b", 3, 0, "second");
	mp_buf_init(&b);
	fixed_tables_put(&b, &sent);
	for (size_t len = 0; len < b.len; len++) {
		c = mp_cur(b.data, len);
		ck_assert_int_eq(fixed_tables_read(&c, &got), -EPROTO);
		ck_assert_uint_eq(got.count, 0);
	}
	c = mp_cur(b.data, b.len);
	ck_assert_int_eq(fixed_tables_read(&c, &got), 0);
	ck_assert_uint_eq(got.count, 2);
	ck_assert_mem_eq(got.row, sent.row, sizeof(got.row));
	mp_buf_release(&b);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("table_log");
	TCase *t = tcase_create("table_log");

	tcase_add_test(t, test_table_near_a_threshold_is_logged_once);
	tcase_add_test(t, test_tables_are_known_by_their_names);
	tcase_add_test(t, test_report_is_read_only_if_complete);
	suite_add_tcase(s, t);
	return run_suite(s);
}
