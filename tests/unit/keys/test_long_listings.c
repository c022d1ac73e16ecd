/*
 * test_long_listings.c - at the limits of the store, each listing is complete,
 * and consists of replies that clients accept.
 */
#include <check.h>
#include <stdarg.h>

#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/host/requests/reply.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"
#include "tests/unit/keys/kvtext.h"

static struct kvhelp h;
static struct mp_map page, last; /* the reply, and its last row */

static void
setup(void)
{
	kvhelp_init(&h);
	ck_assert_int_eq(
	    kvhelp_rules(&h, FSM_LEVEL_LAST, WIRE_VALUE_LEN_MAX), WIRE_OK);
}

static void
teardown(void)
{
	kvhelp_release(&h);
}

/* Prepare the next call. */
static __attribute__((format(printf, 1, 2))) struct mp_span
params(const char *fmt, ...)
{
	char text[128];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	mp_buf_reset(&h.reply);
	mp_buf_reset(&h.params);
	kvtext_pack(&h.params, text);
	return mp_span(h.params.data, h.params.len);
}

static void
apply(const char *method, unsigned times)
{
	while (times-- > 0)
		if (kvhelp_apply(&h, method) != WIRE_OK)
			ck_abort_msg("%s: %s", method, h.err.message);
}

static unsigned
number(const struct mp_map *m, const char *field)
{
	uint64_t n = 0;

	ck_assert_int_eq(mp_get_u64(m, field, &n), 0);
	return (unsigned)n;
}

static bool
has_more(void)
{
	bool more = false;

	ck_assert_int_eq(mp_get_bool(&page, "more", &more), 0);
	return more;
}

/* Check the outcome of a call, and return the length of an array in it. */
static uint32_t
rows(enum wire_status status, const char *field)
{
	struct mp_cur c = mp_cur(h.reply.data, h.reply.len);
	uint32_t count = 0;

	ck_assert_int_eq(status, WIRE_OK);
	ck_assert(reply_fits(mp_span(h.reply.data, h.reply.len)));
	ck_assert(mp_read_mapping(&c, &page) == 0 &&
		  mp_get(&page, field, &c) == 0 &&
		  mp_read_array(&c, &count) == 0);
	ck_assert_uint_gt(count, 0);
	for (uint32_t i = 0; i < count; i++)
		(void)mp_read_mapping(&c, &last);
	return count;
}

/* Put keys of three bytes, which give the most objects per byte of a reply. */
static void
put_keys(unsigned first, unsigned count, unsigned lease)
{
	for (unsigned i = first; i < first + count; i++) {
		const uint8_t key[] = {
		    (uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i};

		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 3);
		mp_put_bin(&h.params, key, sizeof(key));
		mp_put_str(&h.params, "");
		mp_put_map(&h.params, lease != 0);
		if (lease != 0)
			mp_put_kv_u64(&h.params, "lease", lease);
		apply("put", 1);
	}
}

START_TEST(test_full_leases_and_their_keys_are_listed)
{
	const unsigned leases = MP_OBJECTS_MAX / LEASE_KEYS_MAX;
	unsigned listed = 0;

	params("[1000]");
	apply("lease.grant", leases);
	for (unsigned i = 0; i < leases; i++)
		put_keys(i * LEASE_KEYS_MAX, LEASE_KEYS_MAX, i + 1);
	do {
		params("[%u]", listed);
		listed += rows(kvhelp_query(&h, "lease.list"), "leases");
	} while (has_more());
	ck_assert_uint_eq(listed, leases);
	params("[1]");
	ck_assert_uint_eq(
	    rows(kvhelp_query(&h, "lease.show"), "keys"), LEASE_KEYS_MAX);
	params("['']");
	ck_assert_uint_eq(
	    rows(kvhelp_query(&h, "list"), "records"), WIRE_LIST_LIMIT_MAX);
}
END_TEST

START_TEST(test_page_ends_before_a_lock_that_does_not_fit)
{
	params("['a',{'ttl':1000,'shared':t}]");
	apply("lock", 999);
	params("['b',{'ttl':1000,'shared':t}]");
	apply("lock", 5500);
	params("['']");
	ck_assert_uint_eq(rows(kvhelp_query(&h, "lock.list"), "locks"), 999);
	ck_assert(has_more());
	params("['',{'after':'a'}]");
	ck_assert_uint_eq(rows(kvhelp_query(&h, "lock.list"), "locks"), 5500);
	ck_assert(!has_more());
}
END_TEST

START_TEST(test_holders_of_one_lock_are_listed_in_pages)
{
	unsigned listed = 0, token = 0;

	params("['b',{'ttl':1000}]");
	apply("lock", 1);
	params("['a',{'ttl':1000,'shared':t}]");
	apply("lock", LOCK_PLACES_MAX - 1);
	do {
		params("['',{'after':'a','from_token':%u}]", token + 1);
		listed += rows(kvhelp_query(&h, "lock.list"), "locks");
		token = number(&last, "token");
	} while (has_more() && listed < LOCK_PLACES_MAX);
	ck_assert_uint_eq(listed, LOCK_PLACES_MAX);
	ck_assert_uint_eq(token, 1);
}
END_TEST

START_TEST(test_observer_gets_all_turns_of_a_full_lock)
{
	unsigned since;

	params("['a',{'ttl':1000,'shared':t}]");
	apply("lock", LOCK_PLACES_MAX);
	for (since = (unsigned)h.f->locks.floor; since < LOCK_PLACES_MAX;) {
		const struct mp_span p = params("['a',{'since':%u}]", since);

		since += rows(
		    kv_ops.waits->shorten(h.f, p, &h.reply, NULL), "turns");
		ck_assert_uint_eq(number(&last, "changed"), since);
		ck_assert_uint_eq(number(&page, "since"), since);
		ck_assert(has_more());
	}
}
END_TEST

static uint32_t
poll_events(unsigned rev)
{
	const struct mp_span p =
	    params("['',{'prefix':t,'prev':t,'since':%u}]", rev);
	uint64_t since = UINT64_MAX;

	return rows(kv_ops.history->poll(h.f, p, &since, false, &h.reply, NULL),
	    "events");
}

START_TEST(test_large_revision_gets_its_own_batch_of_events)
{
	put_keys(0, 3900, 0);
	params("[{'then':[{'del':{'prefix':''}}]}]");
	apply("txn", 1);
	ck_assert_uint_eq(poll_events(3000), 900);
	ck_assert_uint_eq(poll_events(number(&page, "rev")), 3900);
}
END_TEST

START_TEST(test_full_page_of_queues_fits)
{
	for (unsigned i = 0; i <= WIRE_LIST_LIMIT_MAX; i++) {
		params("['jobs/%u/open',['v']]", i);
		apply("append", 1);
	}
	params("['jobs/']");
	ck_assert_uint_eq(rows(kvhelp_query(&h, "job.queues"), "queues"),
	    WIRE_LIST_LIMIT_MAX);
	ck_assert(has_more());
}
END_TEST

START_TEST(test_results_of_the_longest_transaction_fit)
{
	params("['k','v']");
	apply("put", 1);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_map(&h.params, 1);
	mp_put_str(&h.params, "then");
	mp_put_array(&h.params, TXN_LARGE_OPS_MAX);
	for (unsigned i = 0; i < TXN_LARGE_OPS_MAX; i++)
		kvtext_pack(&h.params, "{'get':{'key':'k'}}");
	ck_assert_uint_eq(
	    rows(kvhelp_apply(&h, "txn"), "results"), TXN_LARGE_OPS_MAX);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("long_listings");
	TCase *t = tcase_create("long_listings");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_full_leases_and_their_keys_are_listed);
	tcase_add_test(t, test_page_ends_before_a_lock_that_does_not_fit);
	tcase_add_test(t, test_holders_of_one_lock_are_listed_in_pages);
	tcase_add_test(t, test_observer_gets_all_turns_of_a_full_lock);
	tcase_add_test(t, test_large_revision_gets_its_own_batch_of_events);
	tcase_add_test(t, test_full_page_of_queues_fits);
	tcase_add_test(t, test_results_of_the_longest_transaction_fit);
	suite_add_tcase(s, t);
	return run_suite(s);
}
