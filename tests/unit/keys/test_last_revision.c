/*
 * test_last_revision.c - the current revision can always be watched.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "raftctl/lib/wire/old_levels.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define TRAILER_LEN 16
#define CHANGE_LEN 6 /* of a saved change whose key has one byte */

static struct kvhelp h;
static struct mp_buf image;

static void
apply(const char *method, const char *params)
{
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, params);
	ck_assert_int_eq(kvhelp_apply(&h, method), WIRE_OK);
}

static void
set_level(uint32_t level)
{
	ck_assert_int_eq(kvhelp_rules(&h, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
setup(void)
{
	kvhelp_init(&h);
	set_level(FSM_LEVEL_TIMERS - 1);
	apply("put", "['a','old']");
	apply("put", "['b','old']");
	apply("txn",
	    "[{'then':[{'put':{'key':'c','value':'new','ttl':5000}},"
	    "{'del':{'key':'b'}},{'put':{'key':'a','value':'new'}}]}]");
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
	mp_buf_release(&image);
}

static int
write_image(void *ctx, const void *data, size_t len)
{
	mp_put_raw(ctx, data, len);
	return 0;
}

static int
read_image(void *ctx, void *data, size_t len)
{
	struct mp_cur *c = ctx;

	if (len > (size_t)(c->end - c->p))
		return -EBADMSG;
	memcpy(data, c->p, len);
	c->p += len;
	return 0;
}

static void
save(void)
{
	mp_buf_reset(&image);
	ck_assert_int_eq(kv_ops.save(h.f, write_image, &image), 0);
}

static int
load(void)
{
	struct mp_cur c = mp_cur(image.data, image.len);

	kvstore_reset(h.f);
	return kv_ops.load(h.f, read_image, &c);
}

static void
restart(void)
{
	save();
	ck_assert_int_eq(load(), 0);
	ck_assert(kvstore_check(h.f));
}

/* Return the types and keys of the changes from `rev` on, or "compacted". */
static const char *
watch_from(uint64_t rev, bool needs_prev)
{
	const struct fsm_watch want = {
	    .keys.prefix = true, .since = rev - 1, .needs_prev = needs_prev};
	static char text[128];
	struct mp_span type;
	struct fsm_event e;
	struct mp_cur c;
	struct mp_map m;
	size_t len = 0;

	if (!kv_ops.watch->resume(h.f, &want, &rev))
		return "compacted";
	ck_assert_uint_ge(rev, kv_ops.watch->floor(h.f, needs_prev));
	text[0] = '\0';
	for (size_t i = kv_ops.history->since(h.f, rev);
	     kv_ops.history->event(h.f, i, &e) && len < 100; i++) {
		mp_buf_reset(&h.reply);
		kv_ops.watch->put_event(h.f, i, true, &h.reply);
		c = mp_cur(h.reply.data, h.reply.len);
		ck_assert(mp_read_mapping(&c, &m) == 0 &&
			  mp_get_bytes(&m, "type", &type, 8) == 0);
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%.*s %c;", (int)type.len, type.p, e.key.p[0]);
	}
	return text;
}

START_TEST(test_snapshot_keeps_the_changes_in_order)
{
	set_level(FSM_LEVEL_TIMERS);
	restart();
	restart();
	ck_assert_str_eq(watch_from(3, false), "put c;delete b;put a;");
	ck_assert_str_eq(watch_from(2, false), "compacted");
	ck_assert_ptr_null(memmem(image.data, image.len, "old", 3));
	apply("history.compact", "[3]");
	apply("put", "['b','again']");
	ck_assert_str_eq(watch_from(3, false), "put c;delete b;put a;put b;");
	restart();
	ck_assert_str_eq(watch_from(3, false), "compacted");
	ck_assert_str_eq(watch_from(4, false), "put b;");
}
END_TEST

START_TEST(test_lost_previous_records_are_not_concealed)
{
	set_level(FSM_LEVEL_TIMERS);
	restart();
	ck_assert_str_eq(watch_from(3, true), "compacted");
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, "['a',{'rev':2}]");
	ck_assert_int_eq(kvhelp_query(&h, "get"), WIRE_COMPACTED);
}
END_TEST

START_TEST(test_only_the_current_revision_lacks_previous_records)
{
	const struct fsm_watch want = {
	    .keys.prefix = true, .since = 2, .prev = true};
	uint64_t rev;

	set_level(FSM_LEVEL_TIMERS);
	restart();
	ck_assert(kv_ops.watch->resume(h.f, &want, &rev));
	apply("put", "['b','again']");
	ck_assert(!kv_ops.watch->resume(h.f, &want, &rev));
	ck_assert_uint_eq(rev, 3);
}
END_TEST

START_TEST(test_old_snapshot_does_not_claim_an_empty_revision)
{
	restart();
	ck_assert_str_eq(watch_from(3, false), "compacted");
	set_level(FSM_LEVEL_TIMERS);
	restart();
	ck_assert_str_eq(watch_from(3, false), "compacted");
}
END_TEST

START_TEST(test_restored_revision_has_no_changes)
{
	set_level(FSM_LEVEL_TIMERS);
	restart();
	kvstore_advance(h.f, 100, 100);
	for (int i = 0; i < 2; i++) {
		ck_assert_str_eq(watch_from(103, true), "");
		ck_assert_str_eq(watch_from(102, false), "compacted");
		restart();
	}
}
END_TEST

START_TEST(test_revision_larger_than_the_history_is_kept)
{
	static const char value[KV_HISTORY_BYTES_MAX / 16];

	set_level(FSM_LEVEL_TIMERS);
	for (int i = 0; i < 17; i++) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 2);
		mp_put_bin(&h.params, (char[]){'z', (char)i}, 2);
		mp_put_bin(&h.params, value, sizeof(value));
		ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	}
	apply("txn", "[{'then':[{'del':{'prefix':'z'}}]}]");
	apply("lease.grant", "[1000]");
	ck_assert_ptr_nonnull(strstr(watch_from(21, true), "delete z;"));
	apply("put", "['a','']");
	apply("lease.grant", "[1000]");
	ck_assert_str_eq(watch_from(21, false), "compacted");
	ck_assert_uint_le(h.f->history.bytes, KV_HISTORY_BYTES_MAX);
}
END_TEST

/* Replace the type and the key of the last change, which is "put a". */
START_TEST(test_invalid_changes_are_refused)
{
	static const char *const changes[] = {
	    "\0c", "\0b", "\0x", "\1a", "\1b", "\1x", "\3x"};

	set_level(FSM_LEVEL_TIMERS);
	save();
	ck_assert_mem_eq(image.data + image.len - TRAILER_LEN - CHANGE_LEN,
	    "\2\0\0\0\0a", CHANGE_LEN);
	for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
		memcpy(image.data + image.len - TRAILER_LEN - 2, changes[i], 2);
		ck_assert_int_eq(load(), -EBADMSG);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("last_revision");
	TCase *t = tcase_create("last_revision");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 120);
	tcase_add_test(t, test_snapshot_keeps_the_changes_in_order);
	tcase_add_test(t, test_lost_previous_records_are_not_concealed);
	tcase_add_test(
	    t, test_only_the_current_revision_lacks_previous_records);
	tcase_add_test(t, test_old_snapshot_does_not_claim_an_empty_revision);
	tcase_add_test(t, test_restored_revision_has_no_changes);
	tcase_add_test(t, test_revision_larger_than_the_history_is_kept);
	tcase_add_test(t, test_invalid_changes_are_refused);
	suite_add_tcase(s, t);
	return run_suite(s);
}
