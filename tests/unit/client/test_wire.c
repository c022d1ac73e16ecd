/*
 * test_wire.c - status codes and errors, as strings and as maps.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"
#include "tests/common/suite.h"

static struct wire_error
write_and_read(const struct wire_error *e, bool as_map)
{
	struct wire_error out;
	struct mp_buf b;

	mp_buf_init(&b);
	wire_put_error(&b, e, as_map);
	ck_assert_int_eq(mp_scan(b.data, b.len), 0);
	memset(&out, 0x55, sizeof(out));
	wire_read_error(mp_span(b.data, b.len), &out);
	mp_buf_release(&b);
	return out;
}

START_TEST(test_each_status_has_one_name)
{
	const char *name;

	for (int i = 0; i < WIRE_STATUS_COUNT; i++) {
		name = wire_status_info((enum wire_status)i)->name;
		ck_assert_ptr_nonnull(name);
		ck_assert_int_eq(
		    (int)wire_status_by_name(mp_span(name, strlen(name))), i);
	}
	ck_assert_int_eq(wire_status_by_name(mp_span("NOPE", 4)), WIRE_BUG);
	ck_assert_int_eq(wire_status_by_name(mp_span("", 0)), WIRE_BUG);
	ck_assert_str_eq(wire_status_info((enum wire_status)1000)->name, "BUG");
}
END_TEST

START_TEST(test_unknown_outcome_is_never_safe_to_retry)
{
	ck_assert(!wire_status_info(WIRE_UNKNOWN)->retry);
	ck_assert_int_eq(wire_status_info(WIRE_UNKNOWN)->exit, 3);
	ck_assert(wire_status_info(WIRE_NO_LEADER)->retry);
	ck_assert(wire_status_info(WIRE_BUSY)->retry);
}
END_TEST

/*
 * Clients depend on the codes, and tests/release compares the manual page with
 * earlier releases.
 */
START_TEST(test_codes_match_the_manual_page)
{
	FILE *f = fopen("man/raftrpc.5", "re");
	int rows = 0, status;
	char line[200], name[32], retry[4];

	ck_assert_ptr_nonnull(f);
	while (fgets(line, sizeof(line), f) != NULL) {
		const struct wire_status_info *info;

		if (sscanf(line, ".It %31[A-Z_] Ta %d Ta %3[a-z] Ta", name,
			&status, retry) != 3)
			continue;
		info = wire_status_info(
		    wire_status_by_name(mp_span(name, strlen(name))));
		ck_assert_str_eq(info->name, name);
		ck_assert_int_eq(info->exit, status);
		ck_assert_str_eq(info->retry ? "yes" : "no", retry);
		rows++;
	}
	ck_assert_int_eq(fclose(f), 0);
	ck_assert_int_eq(rows, WIRE_STATUS_COUNT - 1); /* OK is not an error */
}
END_TEST

START_TEST(test_errors_read_back)
{
	struct wire_error e = {WIRE_NO_LEADER, "no leader known",
	    "unix:/run/raftd.sock", "connect 127.0.0.1:7001: refused",
	    WIRE_REASON_NONE};
	struct wire_error out;

	for (int i = 1; i < WIRE_STATUS_COUNT; i++) {
		e.status = (enum wire_status)i;
		out = write_and_read(&e, true);
		ck_assert_int_eq((int)out.status, i);
		ck_assert_str_eq(out.message, e.message);
		ck_assert_str_eq(out.leader, e.leader);
		ck_assert_str_eq(out.cause, e.cause);
		out = write_and_read(&e, false);
		ck_assert_int_eq((int)out.status, i);
		ck_assert_str_eq(out.message, e.message);
		ck_assert_str_eq(out.leader, "");
	}
}
END_TEST

START_TEST(test_default_error_is_a_pair_with_a_string)
{
	struct wire_error e = {
	    WIRE_BUSY, "queue full", "", "", WIRE_REASON_NONE};
	struct mp_buf b;

	mp_buf_init(&b);
	wire_put_error(&b, &e, false);
	ck_assert_uint_eq(b.len, 19);
	ck_assert(memcmp(b.data,
		      "\x92\x00\xb0"
		      "BUSY: queue full",
		      19) == 0);
	mp_buf_release(&b);
}
END_TEST

START_TEST(test_error_text_is_utf8_without_control_characters)
{
	struct wire_error e = {WIRE_USAGE, "a\xff\xc3\xa4\x1b[31m\xe2\x82", "",
	    "", WIRE_REASON_NONE};
	struct wire_error out;

	out = write_and_read(&e, true);
	ck_assert_str_eq(out.message, "a?\xc3\xa4?[31m??");
	out = write_and_read(&e, false);
	ck_assert_str_eq(out.message, "a?\xc3\xa4?[31m??");
}
END_TEST

START_TEST(test_cause_within_the_message_is_printed_once)
{
	struct wire_error e = {.status = WIRE_USAGE};
	char text[WIRE_ERROR_TEXT_MAX], whole[sizeof(e.cause)];

	ck_assert_str_eq(wire_error_text(&e, text), "");
	(void)snprintf(e.message, sizeof(e.message), "no");
	ck_assert_str_eq(wire_error_text(&e, text), "no");
	(void)snprintf(e.cause, sizeof(e.cause), "refused");
	ck_assert_str_eq(wire_error_text(&e, text), "no: refused");
	(void)snprintf(e.message, sizeof(e.message), "it refused");
	ck_assert_str_eq(wire_error_text(&e, text), "it refused");
	memset(e.message, 'x', sizeof(e.message) - 1);
	(void)snprintf(whole, sizeof(whole), "unix:/a: %s", e.message);
	memcpy(e.cause, whole, sizeof(whole));
	ck_assert_str_eq(wire_error_text(&e, text), whole);
}
END_TEST

START_TEST(test_long_text_is_truncated_between_characters)
{
	struct wire_error e = {WIRE_USAGE, "", "", "", WIRE_REASON_NONE};
	struct wire_error out;

	for (size_t i = 0; i + 3 < sizeof(e.message); i += 3)
		memcpy(e.message + i, "\xe2\x82\xac", 3);
	e.message[255] = '\0';
	out = write_and_read(&e, true);
	ck_assert_uint_eq(strlen(out.message), 255);
	memmove(e.message + 1, e.message, 255); /* without a final null byte */
	e.message[0] = 'x';
	out = write_and_read(&e, true);
	ck_assert_uint_eq(strlen(out.message), 253);
}
END_TEST

static enum wire_status
read_raw(const char *data, size_t len, struct wire_error *e)
{
	wire_read_error(mp_span(data, len), e);
	return e->status;
}

START_TEST(test_unknown_errors_become_bug_and_keep_their_text)
{
	struct wire_error e;

	ck_assert_int_eq(read_raw("\x92\x01\xa4oops", 7, &e), WIRE_BUG);
	ck_assert_str_eq(e.message, "oops");
	ck_assert_int_eq(read_raw("\xa4oops", 5, &e), WIRE_BUG);
	ck_assert_str_eq(e.message, "oops");
	ck_assert_int_eq(read_raw("\x07", 1, &e), WIRE_BUG);
	ck_assert_str_eq(
	    e.message, "cannot decode the error response of 1 bytes: 07");
	ck_assert_int_eq(read_raw("", 0, &e), WIRE_BUG);
	ck_assert_int_eq(read_raw("\x92\x01", 2, &e), WIRE_BUG);
	ck_assert_int_eq(read_raw("\x81\xa4"
				  "code\xa4"
				  "NOPE",
			     11, &e),
	    WIRE_BUG);
	ck_assert_str_eq(e.message, "NOPE");
	/* An error never has the code OK. */
	ck_assert_int_eq(read_raw("\x92\x00\xa2OK", 5, &e), WIRE_BUG);
	ck_assert_int_eq(read_raw("\x92\x00\xa4"
				  "BUSY",
			     7, &e),
	    WIRE_BUSY);
	ck_assert_str_eq(e.message, "");
}
END_TEST

/* Servers send these texts without a reason. */
START_TEST(test_reason_of_an_unknown_method_is_derived_from_the_message)
{
	static const struct {
		const char *message;
		enum wire_reason reason;
	} cases[] = {
	    {"no method 'paint'", WIRE_REASON_UNKNOWN},
	    {"no such method: 'paint'", WIRE_REASON_UNKNOWN},
	    {"a stream group has no method 'paint'", WIRE_REASON_NONE},
	};
	struct wire_error e = {.status = WIRE_METHOD}, out;

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		(void)snprintf(
		    e.message, sizeof(e.message), "%s", cases[i].message);
		ck_assert_int_eq(
		    write_and_read(&e, true).reason, cases[i].reason);
		ck_assert_int_eq(
		    write_and_read(&e, false).reason, cases[i].reason);
	}
	(void)read_raw("\x82\xa4"
		       "code\xa5USAGE\xa6reason\xa6REUSED",
	    26, &out);
	ck_assert_int_eq(out.reason, WIRE_REASON_REUSED);
}
END_TEST

START_TEST(test_each_reason_arrives_with_any_text)
{
	const enum wire_reason reason = (enum wire_reason)_i;
	const char *id = wire_reason_id(reason);
	struct wire_error e;

	(void)wire_fail(&e, WIRE_USAGE, reason, "unsafe: other words");
	ck_assert_int_eq(write_and_read(&e, true).reason, reason);
	ck_assert_int_eq(wire_reason_by_id(mp_span(id, strlen(id))), reason);
}
END_TEST

START_TEST(test_other_kind_of_group_is_no_sign_of_an_older_server)
{
	struct wire_error e;

	(void)wire_fail(&e, WIRE_USAGE, WIRE_REASON_OTHER_KIND,
	    "no such option: 'partition'");
	e = write_and_read(&e, true);
	ck_assert(!wire_is_older("put", &e));
	(void)wire_fail(&e, WIRE_METHOD, WIRE_REASON_OTHER_KIND,
	    "no method 'put': this is a stream group, without keys");
	e = write_and_read(&e, true);
	ck_assert(!wire_is_older("put", &e));
	(void)wire_fail(&e, WIRE_METHOD, WIRE_REASON_UNKNOWN, "other words");
	e = write_and_read(&e, true);
	ck_assert(wire_is_older("put", &e));
	ck_assert(!wire_is_older("txn", &e));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("wire");
	TCase *t = tcase_create("wire");

	tcase_add_test(t, test_each_status_has_one_name);
	tcase_add_test(t, test_unknown_outcome_is_never_safe_to_retry);
	tcase_add_test(t, test_codes_match_the_manual_page);
	tcase_add_test(t, test_errors_read_back);
	tcase_add_test(t, test_default_error_is_a_pair_with_a_string);
	tcase_add_test(t, test_error_text_is_utf8_without_control_characters);
	tcase_add_test(t, test_cause_within_the_message_is_printed_once);
	tcase_add_test(t, test_long_text_is_truncated_between_characters);
	tcase_add_test(t, test_unknown_errors_become_bug_and_keep_their_text);
	tcase_add_test(
	    t, test_reason_of_an_unknown_method_is_derived_from_the_message);
	tcase_add_loop_test(
	    t, test_each_reason_arrives_with_any_text, 1, WIRE_REASON_COUNT);
	tcase_add_test(
	    t, test_other_kind_of_group_is_no_sign_of_an_older_server);
	suite_add_tcase(s, t);
	return run_suite(s);
}
