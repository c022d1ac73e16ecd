/*
 * test_large_deletion.c - the limits on deleted ranges, and transactions that
 * are applied in steps.
 */
#include <check.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/txn.h"
#include "raftd/fsm/session_reason.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

#define DELETE "{'del':{'prefix':'d/'}}"
#define ONLY_DELETE "[{'then':[" DELETE "]}]"
#define STEPS_MAX 10000

static struct kvhelp h;

static void
start(struct kvhelp *k, uint32_t level)
{
	kvhelp_init(k);
	ck_assert_int_eq(kvhelp_rules(k, level, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static enum wire_status
call(struct kvhelp *k, const char *method, const char *params)
{
	mp_buf_reset(&k->params);
	kvtext_pack(&k->params, params);
	return kvhelp_apply(k, method);
}

static void
must(struct kvhelp *k, const char *method, const char *params)
{
	ck_assert_msg(call(k, method, params) == WIRE_OK, "%s: %s", params,
	    k->err.message);
}

/* Store keys below d/ directly, which is faster than commands. */
static void
fill(uint32_t count)
{
	uint8_t bytes[] = "d/1234";
	const struct mp_span key = mp_span(bytes, 6);
	struct tree_path path;

	for (uint32_t i = 0; i < count; i++) {
		const uint32_t number = htobe32(i);

		memcpy(bytes + 2, &number, sizeof(number));
		(void)kvstore_find(h.f, key, &path);
		if (kvstore_put(
			h.f, h.f->rev + 1, &path, key, key, false, NULL) < 0)
			abort();
	}
}

/* Do one step of the transaction in k->params, as the entry k->index. */
static enum wire_status
step(struct kvhelp *k)
{
	const struct fsm_command c = {.index = k->index,
	    .term = 1,
	    .stamp = k->stamp,
	    .method = mp_span("txn", 3),
	    .params = mp_span(k->params.data, k->params.len),
	    .may_pause = true};

	mp_buf_reset(&k->reply);
	return kv_ops.apply(k->f, &c, &k->reply, &k->err);
}

static void
prepare(struct kvhelp *k, const char *params)
{
	mp_buf_reset(&k->params);
	kvtext_pack(&k->params, params);
	k->index++;
}

static void
assert_same_digest(struct fsm_digest a, struct fsm_digest b)
{
	ck_assert(a.hi == b.hi && a.lo == b.lo);
}

/* Check that no step shows a change.  Return the number of pauses. */
static unsigned
run_in_steps(const char *params)
{
	const struct fsm_digest digest = kv_ops.digest(h.f);
	const uint64_t rev = kv_ops.rev(h.f),
		       weight = kv_ops.watch->weight(h.f);
	const uint64_t last_deleted = kv_ops.last_deleted(h.f);
	enum wire_status st;
	unsigned pauses = 0;
	struct fsm_event e;

	prepare(&h, params);
	while ((st = step(&h)) == WIRE_NOT_APPLIED && ++pauses < STEPS_MAX) {
		ck_assert(kv_ops.keys->is_paused(h.f));
		ck_assert_uint_eq(h.reply.len, 0);
		ck_assert_uint_eq(kv_ops.rev(h.f), rev);
		ck_assert_uint_eq(kv_ops.watch->weight(h.f), weight);
		ck_assert_uint_eq(kv_ops.last_deleted(h.f), last_deleted);
		assert_same_digest(kv_ops.digest(h.f), digest);
		(void)kv_ops.watch->expire(h.f, UINT32_MAX);
		ck_assert(!kv_ops.history->event(
		    h.f, kv_ops.history->since(h.f, rev), &e));
	}
	ck_assert_int_eq(st, WIRE_OK);
	ck_assert(!kv_ops.keys->is_paused(h.f));
	return pauses;
}

/* ---- limits -------------------------------------------------------------- */

static void
assert_refused(const char *params, const char *numbers)
{
	const uint64_t rev = h.f->rev;

	ck_assert_int_eq(call(&h, "txn", params), WIRE_TOO_LARGE);
	ck_assert_msg(strstr(h.err.message, numbers), "%s", h.err.message);
	ck_assert_int_eq(h.err.reason, WIRE_REASON_DELETIONS);
	ck_assert_int_eq(session_reason(WIRE_TOO_LARGE,
			     mp_span(h.err.message, strlen(h.err.message))),
	    WIRE_REASON_DELETIONS);
	ck_assert_uint_eq(h.f->rev, rev);
}

START_TEST(test_lower_level_keeps_the_old_limit)
{
	start(&h, FSM_LEVEL_ERASURE - 1);
	fill(65536);
	must(&h, "put", "['d/last','v']");
	assert_refused(ONLY_DELETE, "65537, the limit is 65536");
	must(&h, "delete", "['d/last']");
	must(&h, "txn", ONLY_DELETE);
	ck_assert_uint_eq(h.f->keys, 0);
	kvhelp_release(&h);
}
END_TEST

START_TEST(test_ranges_together_can_reach_the_limit)
{
	static const char both[] =
	    "[{'then':[" DELETE
	    ",{'txn':{'then':[{'del':{'prefix':'e/'}}]}}]}]";
	uint64_t rev;

	start(&h, FSM_LEVEL_ERASURE);
	kvstore_set_history(h.f, UINT32_MAX, UINT32_MAX);
	fill(TXN_DELETE_MAX - 1);
	must(&h, "put", "['e/1','v']");
	must(&h, "put", "['e/2','v']");
	assert_refused(both, "2097153, the limit is 2097152");
	must(&h, "delete", "['e/2']");
	rev = h.f->rev;
	ck_assert_uint_ge(
	    run_in_steps(both), TXN_DELETE_MAX / PAUSED_STEP_KEYS);
	ck_assert_uint_eq(h.f->keys, 0);
	ck_assert_uint_eq(h.f->rev, rev + 1);
	ck_assert_uint_eq(h.f->history.changes.count - kvstore_since(h.f, rev),
	    TXN_DELETE_MAX);
	kvhelp_release(&h);
}
END_TEST

START_TEST(test_own_keys_and_prev_keep_their_limits)
{
	start(&h, FSM_LEVEL_ERASURE);
	fill(65537);
	assert_refused("[{'then':[" DELETE ",{'del':{'key':'raftkit/x'}}]}]",
	    "the limit is 65536");
	assert_refused("[{'then':[{'del':{'prefix':'raftkit/x'}}," DELETE "]}]",
	    "the limit is 65536");
	assert_refused("[{'then':[{'del':{'prefix':'d/','prev':t}}]}]",
	    "the limit is 1000 keys");
	must(&h, "txn", ONLY_DELETE);
	kvhelp_release(&h);
}
END_TEST

START_TEST(test_large_revision_leaves_the_history_in_parts)
{
	const uint32_t keys = 400000; /* above KV_HISTORY_BYTES_MAX */
	unsigned entries = 0;

	start(&h, FSM_LEVEL_ERASURE);
	fill(keys);
	kvstore_drop_history(h.f);
	must(&h, "txn", ONLY_DELETE);
	for (; h.f->history.bytes > KV_HISTORY_BYTES_MAX; entries++) {
		const size_t removed = h.f->history.changes.first;

		ck_assert_uint_lt(entries, 100);
		must(&h, "put", "['k','v']");
		ck_assert_uint_le(h.f->history.changes.first - removed, 16384);
	}
	ck_assert_uint_gt(entries, 2);
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}
END_TEST

/* ---- steps --------------------------------------------------------------- */

#define SESSION ",{'session':'s','seq':1}]"
#define MIXED                                                                \
	"[{'if':[{'key':'d/1','exists':t}],'then':["                         \
	"{'range':{'prefix':'d/'}},{'put':{'key':'a','value':'v'}},"         \
	"{'txn':{'then':[{'del':{'prefix':'d/','prev':t}},"                  \
	"{'get':{'key':'d/2'}}]}},{'put':{'key':'z','value':'','lease':1}}," \
	"{'del':{'prefix':'e/'}},{'range':{'prefix':''}}]}"

static const char *const transactions[] = {
    ONLY_DELETE,
    MIXED "]",
    MIXED SESSION,
    ("[{'then':[{'del':{'from':'b'}}]}" SESSION),
    "[{'then':[{'del':{'prefix':'jobs/q/open/'}}]}]",
};

/* Store keys of all kinds.  The key 'old' expires at the next entry. */
static void
fill_mixed(struct kvhelp *k)
{
	start(k, FSM_LEVEL_ERASURE);
	k->f->step_keys = 2;
	must(k, "put", "['d/0','v',{'ttl':9000}]");
	must(k, "put", "['d/1','v',{'lease':1}]");
	must(k, "put", "['d/2','v',{'ttl':9000}]");
	must(k, "append", "['d/t',['1','2','3']]");
	must(k, "append", "['e/t',['1','2','3']]");
	must(
	    k, "append", "['jobs/q/open',['1','2','3','4','5'],{'delay':900}]");
	must(k, "put", "['raftkit/x','v']");
	must(k, "put", "['s','v']");
	must(k, "put", "['old','v',{'ttl':10}]");
	k->stamp += 10;
}

static void
assert_same_bytes(const struct mp_buf *a, const struct mp_buf *b)
{
	ck_assert_uint_eq(a->len, b->len);
	ck_assert_mem_eq(a->data, b->data, a->len);
}

START_TEST(test_steps_change_neither_state_nor_result)
{
	struct kvhelp whole;

	fill_mixed(&whole);
	fill_mixed(&h);
	must(&whole, "txn", transactions[_i]);
	ck_assert_uint_gt(run_in_steps(transactions[_i]), 2);
	assert_same_bytes(&h.reply, &whole.reply);
	assert_same_digest(kv_ops.digest(h.f), kv_ops.digest(whole.f));
	ck_assert_uint_eq(h.f->history.weight, whole.f->history.weight);
	ck_assert_uint_eq(h.f->last_deleted, whole.f->last_deleted);
	ck_assert(kvstore_check(h.f));
	/* A session repeats its stored result. */
	must(&whole, "txn", transactions[_i]);
	ck_assert_uint_eq(run_in_steps(transactions[_i]), 0);
	assert_same_bytes(&h.reply, &whole.reply);
	kvhelp_release(&whole);
	kvhelp_release(&h);
}
END_TEST

START_TEST(test_open_image_has_no_change_of_a_step)
{
	struct mp_buf quiet = {0}, busy = {0};
	int more = 1;

	fill_mixed(&h);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	ck_assert_int_eq(kv_ops.image_read(h.f, &quiet, SIZE_MAX), 0);
	kv_ops.image_end(h.f);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	prepare(&h, transactions[_i]);
	for (int i = 0; i < STEPS_MAX && step(&h) == WIRE_NOT_APPLIED; i++)
		more = kv_ops.image_read(h.f, &busy, busy.len + 40);
	ck_assert_int_eq(more, 1);
	ck_assert_int_eq(kv_ops.image_read(h.f, &busy, SIZE_MAX), 0);
	assert_same_bytes(&busy, &quiet);
	mp_buf_release(&quiet);
	mp_buf_release(&busy);
	kvhelp_release(&h);
}
END_TEST

/* A snapshot of the leader can replace the state at any time. */
START_TEST(test_store_can_be_freed_between_steps)
{
	fill_mixed(&h);
	prepare(&h, MIXED SESSION);
	ck_assert_int_eq(step(&h), WIRE_NOT_APPLIED);
	ck_assert_int_eq(step(&h), WIRE_NOT_APPLIED);
	kvhelp_release(&h);
}
END_TEST

int
main(void)
{
	const int count = sizeof(transactions) / sizeof(transactions[0]);
	Suite *s = suite_create("large_deletion");
	TCase *t = tcase_create("large_deletion");

	tcase_set_timeout(t, 300);
	tcase_add_test(t, test_lower_level_keeps_the_old_limit);
	tcase_add_test(t, test_ranges_together_can_reach_the_limit);
	tcase_add_test(t, test_own_keys_and_prev_keep_their_limits);
	tcase_add_test(t, test_large_revision_leaves_the_history_in_parts);
	tcase_add_loop_test(
	    t, test_steps_change_neither_state_nor_result, 0, count);
	tcase_add_loop_test(
	    t, test_open_image_has_no_change_of_a_step, 0, count);
	tcase_add_test(t, test_store_can_be_freed_between_steps);
	suite_add_tcase(s, t);
	return run_suite(s);
}
