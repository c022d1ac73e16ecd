/*
 * test_lease.c - leases and locks in the key-value store.
 *
 * The tests check expiry, the order of waiting clients, and equal results on
 * all replicas.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>

#include "tests/common/random.h"
#include "tests/common/suite.h"
#include "tests/unit/keys/kvhelp.h"

static struct kvhelp h;
static uint64_t rng;

static void
setup(void)
{
	kvhelp_init(&h);
}

static void
teardown(void)
{
	ck_assert(kvstore_check(h.f));
	kvhelp_release(&h);
}

static uint64_t
random_below(uint64_t n)
{
	return random_xor(&rng) % n;
}

static struct mp_map
answer(void)
{
	struct mp_cur c = mp_cur(h.reply.data, h.reply.len);
	struct mp_map m;

	ck_assert_int_eq(mp_scan(h.reply.data, h.reply.len), 0);
	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	return m;
}

static uint64_t
answer_u64(const char *key)
{
	struct mp_map m = answer();
	uint64_t v = 0;

	ck_assert_int_eq(mp_get_u64(&m, key, &v), 0);
	return v;
}

static bool
answer_bool(const char *key)
{
	struct mp_map m = answer();
	bool v = false;

	ck_assert_int_eq(mp_get_bool(&m, key, &v), 0);
	return v;
}

/* Call a method whose first parameter is a number. */
static enum wire_status
call_with_number(const char *method, uint64_t n)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_u64(&h.params, n);
	return kvhelp_apply(&h, method);
}

static uint64_t
grant(uint64_t ttl)
{
	ck_assert_int_eq(call_with_number("lease.grant", ttl), WIRE_OK);
	return answer_u64("lease");
}

/* Call put with one numeric option. */
static enum wire_status
put_with(const char *key, const char *option, uint64_t n)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, key);
	mp_put_str(&h.params, "v");
	mp_put_map(&h.params, option == NULL ? 0 : 1);
	if (option != NULL)
		mp_put_kv_u64(&h.params, option, n);
	return kvhelp_apply(&h, "put");
}

static bool
key_exists(const char *key)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_str(&h.params, key);
	ck_assert_int_eq(kvhelp_query(&h, "get"), WIRE_OK);
	return h.reply.data[0] != 0xc0;
}

static uint64_t
lease_of(const char *key)
{
	ck_assert(key_exists(key));
	return answer_u64("lease");
}

static void
pass_time(uint64_t ms)
{
	h.stamp += ms;
	ck_assert_int_eq(kv_ops.advance(h.f, ++h.index, h.stamp), WIRE_OK);
}

static uint32_t
lease_count(void)
{
	return h.f->leases.count;
}

/* ---- leases ------------------------------------------------------------ */

START_TEST(test_key_is_deleted_when_its_lease_expires)
{
	uint64_t l = grant(100);

	ck_assert_uint_eq(answer_u64("ttl_ms"), 100);
	ck_assert_uint_eq(answer_u64("remaining_ms"), 100);
	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	ck_assert_int_eq(put_with("b", "lease", l), WIRE_OK);
	ck_assert_uint_eq(lease_of("a"), l);
	ck_assert_uint_eq(kv_ops.due(h.f), h.stamp + 100);
	pass_time(99);
	ck_assert(key_exists("a") && key_exists("b"));
	pass_time(1);
	ck_assert(!key_exists("a") && !key_exists("b"));
	ck_assert_uint_eq(kv_ops.due(h.f), UINT64_MAX);
	/* Both keys are deleted in one revision. */
	ck_assert_uint_eq(kv_ops.rev(h.f), 3);
	ck_assert_uint_eq(lease_count(), 0);
}
END_TEST

START_TEST(test_command_runs_after_the_leases_due_have_expired)
{
	uint64_t l = grant(100);

	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	h.stamp += 100;
	ck_assert_int_eq(put_with("b", "lease", l), WIRE_ABSENT);
	ck_assert_int_eq(call_with_number("lease.renew", l), WIRE_ABSENT);
	ck_assert_int_eq(call_with_number("lease.revoke", l), WIRE_ABSENT);
	ck_assert(!key_exists("a") && !key_exists("b"));
}
END_TEST

START_TEST(test_renewal_restarts_the_ttl)
{
	uint64_t l = grant(100);

	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	pass_time(60);
	ck_assert_int_eq(call_with_number("lease.renew", l), WIRE_OK);
	ck_assert_uint_eq(answer_u64("remaining_ms"), 100);
	pass_time(99);
	ck_assert(key_exists("a"));
	pass_time(1);
	ck_assert(!key_exists("a"));
}
END_TEST

START_TEST(test_revoked_lease_deletes_its_keys)
{
	uint64_t l = grant(100);

	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	ck_assert_int_eq(call_with_number("lease.revoke", l), WIRE_OK);
	ck_assert_uint_eq(answer_u64("deleted"), 1);
	ck_assert(!key_exists("a"));
	ck_assert_uint_eq(lease_count(), 0);
}
END_TEST

START_TEST(test_lease_id_is_never_reused)
{
	uint64_t l = grant(100);

	ck_assert_int_eq(call_with_number("lease.revoke", l), WIRE_OK);
	ck_assert_uint_gt(grant(100), l);
}
END_TEST

START_TEST(test_put_without_a_lease_detaches_the_key)
{
	uint64_t l = grant(100);

	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	ck_assert_int_eq(put_with("a", NULL, 0), WIRE_OK);
	ck_assert_uint_eq(lease_of("a"), 0);
	pass_time(100);
	ck_assert(key_exists("a"));
}
END_TEST

START_TEST(test_append_and_incr_keep_the_lease)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "n");
	mp_put_str(&h.params, "5");
	mp_put_map(&h.params, 1);
	mp_put_kv_u64(&h.params, "ttl", 100);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "n");
	mp_put_u64(&h.params, 2);
	ck_assert_int_eq(kvhelp_apply(&h, "incr"), WIRE_OK);
	ck_assert_uint_eq(answer_u64("value"), 7);
	ck_assert_uint_eq(lease_of("n"), 1);
	pass_time(100);
	ck_assert(!key_exists("n"));
}
END_TEST

START_TEST(test_put_with_ttl_creates_a_lease_for_the_key)
{
	ck_assert_int_eq(put_with("a", "ttl", 100), WIRE_OK);
	ck_assert_uint_eq(lease_count(), 1);
	ck_assert_int_eq(put_with("a", "ttl", 200), WIRE_OK);
	ck_assert_uint_eq(lease_count(), 1);
	pass_time(100);
	ck_assert(key_exists("a"));
	ck_assert_int_eq(put_with("a", NULL, 0), WIRE_OK);
	ck_assert_uint_eq(lease_count(), 0);
	pass_time(1000);
	ck_assert(key_exists("a"));
}
END_TEST

START_TEST(test_refused_put_creates_no_lease)
{
	ck_assert_int_eq(put_with("a", NULL, 0), WIRE_OK);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "a");
	mp_put_str(&h.params, "w");
	mp_put_map(&h.params, 2);
	mp_put_kv_bool(&h.params, "if_absent", true);
	mp_put_kv_u64(&h.params, "ttl", 100);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	ck_assert(!answer_bool("succeeded"));
	ck_assert_uint_eq(lease_count(), 0);
}
END_TEST

START_TEST(test_unknown_or_invalid_lease_is_refused)
{
	ck_assert_int_eq(put_with("a", "lease", 7), WIRE_ABSENT);
	ck_assert_int_eq(put_with("a", "ttl", 0), WIRE_USAGE);
	ck_assert_int_eq(
	    put_with("a", "ttl", LEASE_TTL_MAX_MS + 1), WIRE_USAGE);
	ck_assert_int_eq(call_with_number("lease.grant", 0), WIRE_USAGE);
	ck_assert_int_eq(call_with_number("lease.renew", 1), WIRE_ABSENT);
	ck_assert(!key_exists("a"));
}
END_TEST

START_TEST(test_number_of_keys_of_a_lease_is_limited)
{
	uint64_t l = grant(100);
	char key[16];
	int i;

	for (i = 0; i < LEASE_KEYS_MAX; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		ck_assert_int_eq(put_with(key, "lease", l), WIRE_OK);
	}
	ck_assert_int_eq(put_with("more", "lease", l), WIRE_BUSY);
	ck_assert_int_eq(put_with("k0", "lease", l), WIRE_OK);
	pass_time(100);
	ck_assert(!key_exists("k0"));
	ck_assert_uint_eq(h.f->keys, 0);
}
END_TEST

START_TEST(test_many_expired_leases_are_deleted_in_steps)
{
	uint64_t l = 0;
	int i;

	for (i = 0; i < 2 * LEASE_WORK_MAX + 10; i++)
		l = grant(50);
	pass_time(50);
	ck_assert_uint_eq(lease_count(), LEASE_WORK_MAX + 10);
	/* An expired lease has no effect, even if it is not deleted yet. */
	ck_assert_int_eq(call_with_number("lease.renew", l), WIRE_ABSENT);
	ck_assert_uint_eq(lease_count(), 10);
	ck_assert_int_eq(put_with("k", "lease", l), WIRE_ABSENT);
	ck_assert_uint_eq(lease_count(), 0);
}
END_TEST

START_TEST(test_watch_returns_expired_keys)
{
	uint64_t since = 0;
	struct mp_cur events;
	struct mp_map m;
	struct mp_span type;
	uint32_t count, i;

	ck_assert_int_eq(put_with("a", "ttl", 10), WIRE_OK);
	pass_time(10);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "a");
	mp_put_map(&h.params, 1);
	mp_put_kv_u64(&h.params, "since", 0);
	mp_buf_reset(&h.reply);
	ck_assert_int_eq(
	    kv_ops.history->poll(h.f, mp_span(h.params.data, h.params.len),
		&since, false, &h.reply, &h.err),
	    WIRE_OK);
	m = answer();
	ck_assert_int_eq(mp_get(&m, "events", &events), 0);
	ck_assert_int_eq(mp_read_array(&events, &count), 0);
	ck_assert_uint_eq(count, 2);
	for (i = 0; i < count; i++) {
		ck_assert_int_eq(mp_read_mapping(&events, &m), 0);
		ck_assert_int_eq(mp_get_bytes(&m, "type", &type, 16), 0);
		ck_assert(mp_span_eq(type, i == 0 ? "put" : "expire"));
	}
}
END_TEST

START_TEST(test_show_and_list_return_keys_and_time)
{
	uint64_t a = grant(100), b = grant(300);
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	ck_assert_int_eq(put_with("x", "lease", b), WIRE_OK);
	pass_time(40);
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 1);
	mp_put_u64(&h.params, a);
	ck_assert_int_eq(kvhelp_query(&h, "lease.show"), WIRE_OK);
	ck_assert_uint_eq(answer_u64("remaining_ms"), 60);
	ck_assert_int_eq(kvhelp_query(&h, "lease.list"), WIRE_OK);
	m = answer(); /* after a, so only b */
	ck_assert_int_eq(mp_get(&m, "leases", &list), 0);
	ck_assert_int_eq(mp_read_array(&list, &count), 0);
	ck_assert_uint_eq(count, 1);
	ck_assert_int_eq(mp_read_mapping(&list, &m), 0);
	ck_assert_int_eq(mp_get(&m, "keys", &list), 0);
	ck_assert_int_eq(mp_read_array(&list, &count), 0);
	ck_assert_uint_eq(count, 1);
}
END_TEST

/* ---- locks ------------------------------------------------------------- */

/* Call lock; slots is 0 for a shared lock. */
static enum wire_status
lock(const char *name, uint64_t lease, uint64_t slots, bool queue)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, name);
	mp_put_map(&h.params, 3);
	mp_put_kv_u64(&h.params, "lease", lease);
	if (slots == 0)
		mp_put_kv_bool(&h.params, "shared", true);
	else
		mp_put_kv_u64(&h.params, "slots", slots);
	mp_put_kv_bool(&h.params, "queue", queue);
	return kvhelp_apply(&h, "lock");
}

/* Request a lock.  Return the token, or 0 if the client must wait. */
static uint64_t
request_lock(const char *name, uint64_t lease, uint64_t slots)
{
	ck_assert_int_eq(lock(name, lease, slots, true), WIRE_OK);
	ck_assert(answer_bool("held") != answer_bool("waiting"));
	return answer_u64("token");
}

static enum wire_status
unlock(const char *name, uint64_t lease)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, name);
	mp_put_map(&h.params, 1);
	mp_put_kv_u64(&h.params, "lease", lease);
	return kvhelp_apply(&h, "unlock");
}

/* Return the current token of a lease, or 0 if it does not hold the lock. */
static uint64_t
token_of(const char *name, uint64_t lease)
{
	const struct lock *l = lock_find(h.f, mp_span(name, strlen(name)));
	const struct lease *owner = lease_find(h.f, lease);
	const struct lock_place *e =
	    l == NULL || owner == NULL ? NULL : lock_find_place(l, owner);

	return e == NULL ? 0 : e->token;
}

START_TEST(test_lock_passes_to_the_waiting_clients_in_order)
{
	uint64_t a = grant(1000), b = grant(1000), c = grant(1000), ta, tb;

	ta = request_lock("m", a, 1);
	ck_assert_uint_gt(ta, 0);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	ck_assert_uint_eq(answer_u64("position"), 0);
	ck_assert_uint_eq(request_lock("m", c, 1), 0);
	ck_assert_uint_eq(answer_u64("position"), 1);
	ck_assert_int_eq(unlock("m", a), WIRE_OK);
	tb = token_of("m", b);
	ck_assert_uint_gt(tb, ta);
	ck_assert_uint_eq(token_of("m", c), 0);
	ck_assert_int_eq(call_with_number("lease.revoke", b), WIRE_OK);
	ck_assert_uint_gt(token_of("m", c), tb);
}
END_TEST

START_TEST(test_expired_lease_passes_its_lock_on)
{
	uint64_t a = grant(100), b = grant(1000);

	ck_assert_uint_gt(request_lock("m", a, 1), 0);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	pass_time(99);
	ck_assert_uint_eq(token_of("m", b), 0);
	pass_time(1);
	ck_assert_uint_gt(token_of("m", b), 0);
}
END_TEST

START_TEST(test_shared_lock_does_not_overtake_an_exclusive_one)
{
	uint64_t a = grant(1000), b = grant(1000), c = grant(1000);
	uint64_t d = grant(1000);

	ck_assert_uint_gt(request_lock("m", a, 0), 0);
	ck_assert_uint_gt(request_lock("m", b, 0), 0);
	ck_assert_uint_eq(request_lock("m", c, 1), 0);
	ck_assert_uint_eq(request_lock("m", d, 0), 0);
	ck_assert_int_eq(unlock("m", a), WIRE_OK);
	ck_assert_uint_eq(token_of("m", c), 0);
	ck_assert_int_eq(unlock("m", b), WIRE_OK);
	ck_assert_uint_gt(token_of("m", c), 0);
	ck_assert_uint_eq(token_of("m", d), 0);
	ck_assert_int_eq(unlock("m", c), WIRE_OK);
	ck_assert_uint_gt(token_of("m", d), 0);
}
END_TEST

START_TEST(test_slots_limit_the_number_of_holders)
{
	uint64_t l[4];
	int i;

	for (i = 0; i < 4; i++)
		l[i] = grant(1000);
	ck_assert_uint_gt(request_lock("m", l[0], 3), 0);
	ck_assert_uint_gt(request_lock("m", l[1], 3), 0);
	/* The limit of each client applies: this one allows two holders at
	 * most. */
	ck_assert_uint_eq(request_lock("m", l[2], 2), 0);
	ck_assert_uint_eq(request_lock("m", l[3], 3), 0);
	ck_assert_int_eq(unlock("m", l[0]), WIRE_OK);
	ck_assert_uint_gt(token_of("m", l[2]), 0);
	ck_assert_uint_eq(token_of("m", l[3]), 0);
	ck_assert_int_eq(unlock("m", l[2]), WIRE_OK);
	ck_assert_uint_gt(token_of("m", l[3]), 0);
}
END_TEST

START_TEST(test_lock_without_queue_leaves_no_entry)
{
	uint64_t a = grant(1000), b = grant(1000);

	ck_assert_uint_gt(request_lock("m", a, 1), 0);
	ck_assert_int_eq(lock("m", b, 1, false), WIRE_OK);
	ck_assert(!answer_bool("held") && !answer_bool("waiting"));
	ck_assert_int_eq(unlock("m", a), WIRE_OK);
	ck_assert_uint_eq(token_of("m", b), 0);
	ck_assert_ptr_null(lock_find(h.f, mp_span("m", 1)));
}
END_TEST

/* Return the number of locks after this name that begin with "b/". */
static uint32_t
count_locks_after(const char *after)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, "b/");
	mp_put_map(&h.params, 1);
	mp_put_kv_str(&h.params, "after", after);
	ck_assert_int_eq(kvhelp_query(&h, "lock.list"), WIRE_OK);
	m = answer();
	ck_assert_int_eq(mp_get(&m, "locks", &list), 0);
	ck_assert_int_eq(mp_read_array(&list, &count), 0);
	return count;
}

START_TEST(test_lock_list_can_start_after_any_name)
{
	uint64_t l = grant(1000);

	(void)request_lock("a/1", l, 1);
	(void)request_lock("b/1", l, 1);
	(void)request_lock("b/2", l, 1);
	(void)request_lock("c/1", l, 1);
	ck_assert_uint_eq(count_locks_after(""), 2);
	ck_assert_uint_eq(count_locks_after("a"), 2);
	ck_assert_uint_eq(count_locks_after("b/"), 2);
	ck_assert_uint_eq(count_locks_after("b/1"), 1);
	ck_assert_uint_eq(count_locks_after("b/2"), 0);
	ck_assert_uint_eq(count_locks_after("c"), 0);
}
END_TEST

START_TEST(test_repeated_lock_request_keeps_its_place)
{
	uint64_t a = grant(1000), b = grant(1000), t = request_lock("m", a, 1);

	ck_assert_uint_eq(request_lock("m", a, 1), t);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	ck_assert_int_eq(unlock("m", a), WIRE_OK);
	ck_assert_int_eq(unlock("m", b), WIRE_OK);
	ck_assert(answer_bool("succeeded"));
	ck_assert_int_eq(unlock("m", b), WIRE_OK);
	ck_assert(!answer_bool("succeeded"));
}
END_TEST

static bool
put_with_token(const char *name, uint64_t token)
{
	mp_buf_reset(&h.params);
	mp_put_array(&h.params, 3);
	mp_put_str(&h.params, "k");
	mp_put_str(&h.params, "v");
	mp_put_map(&h.params, 2);
	mp_put_kv_str(&h.params, "if_lock", name);
	mp_put_kv_u64(&h.params, "if_token", token);
	ck_assert_int_eq(kvhelp_apply(&h, "put"), WIRE_OK);
	return answer_bool("succeeded");
}

START_TEST(test_put_checks_the_lock_token)
{
	uint64_t a = grant(100), b = grant(1000), t = request_lock("m", a, 1);

	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	ck_assert(put_with_token("m", t));
	ck_assert(!put_with_token("m", t + 1));
	ck_assert(!put_with_token("n", t));
	h.stamp += 100; /* the lease expires with this very entry */
	ck_assert(!put_with_token("m", t));
	ck_assert(put_with_token("m", token_of("m", b)));
}
END_TEST

START_TEST(test_txn_checks_the_lock_token)
{
	uint64_t t = request_lock("m", grant(100), 1);
	int i;

	for (i = 0; i < 2; i++) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 1);
		mp_put_map(&h.params, 1);
		mp_put_str(&h.params, "if");
		mp_put_array(&h.params, 1);
		mp_put_map(&h.params, 2);
		mp_put_kv_str(&h.params, "lock", "m");
		mp_put_kv_u64(&h.params, "token", t + (uint64_t)i);
		ck_assert_int_eq(kvhelp_apply(&h, "txn"), WIRE_OK);
		ck_assert(answer_bool("succeeded") == (i == 0));
	}
}
END_TEST

START_TEST(test_txn_puts_a_key_with_a_lease)
{
	uint64_t l = grant(100);
	int i;

	for (i = 0; i < 2; i++) {
		mp_buf_reset(&h.params);
		mp_put_array(&h.params, 1);
		mp_put_map(&h.params, 1);
		mp_put_str(&h.params, "then");
		mp_put_array(&h.params, 1);
		mp_put_map(&h.params, 1);
		mp_put_str(&h.params, "put");
		mp_put_map(&h.params, 3);
		mp_put_kv_str(&h.params, "key", "t");
		mp_put_kv_str(&h.params, "value", "v");
		mp_put_kv_u64(&h.params, "lease", l + (uint64_t)i);
		ck_assert_int_eq(
		    kvhelp_apply(&h, "txn"), i == 0 ? WIRE_OK : WIRE_ABSENT);
	}
	ck_assert_uint_eq(lease_of("t"), l);
	pass_time(100);
	ck_assert(!key_exists("t"));
}
END_TEST

static enum wire_status
wait_for(const char *name, uint64_t lease, uint64_t order, bool now)
{
	mp_buf_reset(&h.params);
	mp_buf_reset(&h.reply);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, name);
	mp_put_map(&h.params, 2);
	mp_put_kv_u64(&h.params, "lease", lease);
	mp_put_kv_u64(&h.params, "order", order);
	return kv_ops.waits->answer(
	    h.f, mp_span(h.params.data, h.params.len), now, &h.reply, &h.err);
}

START_TEST(test_wait_ends_when_the_lock_is_held_or_lost)
{
	uint64_t a = grant(100), b = grant(1000), order, waits;

	ck_assert_uint_gt(request_lock("m", a, 1), 0);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	order = answer_u64("order");
	ck_assert_int_eq(wait_for("m", b, order, false), WIRE_ABSENT);
	ck_assert_int_eq(wait_for("m", b, order, true), WIRE_OK);
	ck_assert(answer_bool("waiting"));
	/* A server that has not applied the request yet gives no answer. */
	ck_assert_int_eq(wait_for("m", 77, order + 1, false), WIRE_ABSENT);
	ck_assert_int_eq(wait_for("m", 77, order + 1, true), WIRE_OK);
	ck_assert(answer_bool("waiting"));
	waits = kv_ops.waits->changes(h.f);
	pass_time(100);
	ck_assert_uint_ne(kv_ops.waits->changes(h.f), waits);
	ck_assert_int_eq(wait_for("m", b, order, false), WIRE_OK);
	ck_assert(answer_bool("held"));
	ck_assert_int_eq(call_with_number("lease.revoke", b), WIRE_OK);
	ck_assert_int_eq(wait_for("m", b, order, false), WIRE_OK);
	ck_assert(!answer_bool("held") && !answer_bool("waiting"));
}
END_TEST

/*
 * Request the changes of a lock's holder after since.  If now is set, do not
 * wait.
 */
static enum wire_status
follow_lock(const struct fsm *f, const char *name, uint64_t since, bool now)
{
	mp_buf_reset(&h.params);
	mp_buf_reset(&h.reply);
	mp_put_array(&h.params, 2);
	mp_put_str(&h.params, name);
	mp_put_map(&h.params, 1);
	mp_put_kv_u64(&h.params, "since", since);
	return kv_ops.waits->answer(
	    f, mp_span(h.params.data, h.params.len), now, &h.reply, &h.err);
}

/* Store the tokens of the reply, and return their number. */
static uint32_t
read_tokens(uint64_t *token, uint32_t max)
{
	struct mp_cur c = mp_cur(h.reply.data, h.reply.len), rows;
	uint32_t count, i;
	struct mp_map m;

	ck_assert_int_eq(mp_read_mapping(&c, &m), 0);
	ck_assert_int_eq(mp_get(&m, "turns", &rows), 0);
	ck_assert_int_eq(mp_read_array(&rows, &count), 0);
	for (i = 0; i < count && i < max; i++) {
		ck_assert_int_eq(mp_read_mapping(&rows, &m), 0);
		ck_assert_int_eq(mp_get_u64(&m, "token", &token[i]), 0);
	}
	return count;
}

START_TEST(test_lock_follower_receives_every_holder)
{
	uint64_t a = grant(1000), b = grant(1000), since, ta, tb, tc;
	uint64_t tokens[8] = {0};

	ck_assert_int_eq(follow_lock(h.f, "m", 0, true), WIRE_OK);
	since = answer_u64("since");
	ck_assert_int_eq(follow_lock(h.f, "m", since, false), WIRE_ABSENT);
	/* The lock is taken, passed to a waiting client, released, and taken
	 * again. */
	ta = request_lock("m", a, 1);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	(void)request_lock("other", a, 1);
	ck_assert_int_eq(unlock("m", a), WIRE_OK);
	tb = token_of("m", b);
	ck_assert_int_eq(unlock("m", b), WIRE_OK);
	tc = request_lock("m", a, 1);
	ck_assert_int_eq(follow_lock(h.f, "m", since, false), WIRE_OK);
	ck_assert_uint_eq(read_tokens(tokens, 8), 4);
	ck_assert(tokens[0] == ta && tokens[1] == tb && tokens[2] == 0);
	ck_assert_uint_eq(tokens[3], tc);
	since = answer_u64("since");
	ck_assert_int_eq(follow_lock(h.f, "m", since, false), WIRE_ABSENT);
	/* A server that lags behind reports no change twice, and since never
	 * decreases. */
	ck_assert_int_eq(follow_lock(h.f, "m", since + 5, false), WIRE_ABSENT);
	ck_assert_int_eq(follow_lock(h.f, "m", since + 5, true), WIRE_OK);
	ck_assert_uint_eq(answer_u64("since"), since + 5);
}
END_TEST

START_TEST(test_follow_from_deleted_lock_history_is_refused)
{
	uint64_t a = grant(1000000), since, tokens[4];
	uint32_t turn;

	ck_assert_int_eq(follow_lock(h.f, "m", 0, true), WIRE_OK);
	since = answer_u64("since");
	for (turn = 0; turn < 10000; turn++) {
		ck_assert_uint_gt(request_lock("m", a, 1), 0);
		ck_assert_int_eq(unlock("m", a), WIRE_OK);
	}
	ck_assert(kvstore_check(h.f));
	ck_assert_int_eq(follow_lock(h.f, "m", since, true), WIRE_COMPACTED);
	ck_assert_int_eq(
	    follow_lock(h.f, "m", h.f->locks.floor, false), WIRE_OK);
	ck_assert_uint_gt(read_tokens(tokens, 4), 1000);
}
END_TEST

/* ---- replicas ---------------------------------------------------------- */

struct image {
	struct mp_buf bytes;
	size_t pos;
};

static int
image_write(void *ctx, const void *data, size_t len)
{
	struct image *im = ctx;

	mp_put_raw(&im->bytes, data, len);
	return 0;
}

static int
image_read(void *ctx, void *data, size_t len)
{
	struct image *im = ctx;

	if (len > im->bytes.len - im->pos)
		return -ENODATA;
	memcpy(data, im->bytes.data + im->pos, len);
	im->pos += len;
	return 0;
}

static struct fsm *
copy_of(struct fsm *f)
{
	struct image im = {.pos = 0};
	struct fsm *copy = kv_ops.new(1);
	struct fsm_digest a, b;

	mp_buf_init(&im.bytes);
	ck_assert_int_eq(kv_ops.save(f, image_write, &im), 0);
	ck_assert_int_eq(kv_ops.load(copy, image_read, &im), 0);
	ck_assert_uint_eq(im.pos, im.bytes.len);
	mp_buf_release(&im.bytes);
	a = kv_ops.digest(f);
	b = kv_ops.digest(copy);
	ck_assert(a.hi == b.hi && a.lo == b.lo);
	ck_assert_uint_eq(kv_ops.due(f), kv_ops.due(copy));
	ck_assert(kvstore_check(copy));
	return copy;
}

START_TEST(test_saved_lease_keeps_its_remaining_time)
{
	uint64_t l = grant(100);
	struct fsm *copy;

	ck_assert_int_eq(put_with("a", "lease", l), WIRE_OK);
	pass_time(60);
	copy = copy_of(h.f);
	kv_ops.free(h.f);
	h.f = copy;
	pass_time(39);
	ck_assert(key_exists("a"));
	ck_assert_uint_eq(lease_of("a"), l);
	pass_time(1);
	ck_assert(!key_exists("a"));
}
END_TEST

START_TEST(test_loaded_state_has_no_lock_history)
{
	uint64_t a = grant(1000), since;
	struct fsm *copy;

	(void)request_lock("m", a, 1);
	since = h.f->locks.changes;
	copy = copy_of(h.f);
	ck_assert_int_eq(
	    follow_lock(copy, "m", since - 1, true), WIRE_COMPACTED);
	ck_assert_int_eq(follow_lock(copy, "m", since, false), WIRE_ABSENT);
	kv_ops.free(copy);
}
END_TEST

START_TEST(test_saved_lock_keeps_its_queue)
{
	uint64_t a = grant(100), b = grant(1000), c = grant(1000);
	struct fsm *copy;

	ck_assert_uint_gt(request_lock("m", a, 1), 0);
	ck_assert_uint_eq(request_lock("m", b, 1), 0);
	ck_assert_uint_eq(request_lock("m", c, 1), 0);
	copy = copy_of(h.f);
	kv_ops.free(h.f);
	h.f = copy;
	pass_time(100);
	ck_assert_uint_gt(token_of("m", b), 0);
	ck_assert_uint_eq(token_of("m", c), 0);
}
END_TEST

START_TEST(test_changed_saved_lease_is_refused)
{
	struct image im = {.pos = 0};
	struct fsm *f;
	size_t i;

	ck_assert_int_eq(put_with("a", "lease", grant(100)), WIRE_OK);
	(void)request_lock("m", 1, 1);
	(void)request_lock("m", grant(50), 1);
	mp_buf_init(&im.bytes);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &im), 0);
	for (i = 0; i < im.bytes.len; i++) {
		if (i >= 32 && i < 40)
			continue; /* the index is not checked */
		im.bytes.data[i] ^= 0x21;
		im.pos = 0;
		f = kv_ops.new(1);
		ck_assert_msg(
		    kv_ops.load(f, image_read, &im) < 0, "byte %zu", i);
		kv_ops.free(f);
		im.bytes.data[i] ^= 0x21;
	}
	mp_buf_release(&im.bytes);
}
END_TEST

START_TEST(test_state_without_leases_keeps_the_old_format)
{
	struct image im = {.pos = 0};

	ck_assert_int_eq(put_with("a", NULL, 0), WIRE_OK);
	mp_buf_init(&im.bytes);
	ck_assert_int_eq(kv_ops.save(h.f, image_write, &im), 0);
	ck_assert_mem_eq(im.bytes.data, "raftkv2\n", 8);
	mp_buf_release(&im.bytes);
}
END_TEST

/* A simple second implementation that predicts which keys exist. */
#define KEYS 12
#define LEASES 4000
struct model {
	uint64_t due[LEASES], ttl[LEASES];
	bool live[LEASES];
	uint64_t last;
	bool exists[KEYS];
	uint64_t lease[KEYS];
};

static void
model_time(struct model *m, uint64_t now)
{
	unsigned k;
	uint64_t l;

	for (l = 1; l <= m->last; l++)
		if (m->live[l] && m->due[l] <= now) {
			m->live[l] = false;
			for (k = 0; k < KEYS; k++)
				if (m->exists[k] && m->lease[k] == l) {
					m->exists[k] = false;
					m->lease[k] = 0;
				}
		}
}

/* Run one random command on the store and on the model. */
static void
random_step(struct model *m)
{
	unsigned k = (unsigned)random_below(KEYS);
	uint64_t ttl = 1 + random_below(40), l = 1 + random_below(m->last + 2);
	char key[8], name[8];
	enum wire_status st;
	bool live;

	h.stamp += random_below(4);
	model_time(m, h.stamp);
	(void)snprintf(key, sizeof(key), "k%u", k);
	(void)snprintf(name, sizeof(name), "l%u", (unsigned)random_below(3));
	live = l <= m->last && m->live[l];
	switch (random_below(9)) {
	case 0:
		l = grant(ttl);
		ck_assert_uint_eq(l, m->last + 1);
		m->live[++m->last] = true;
		m->ttl[l] = ttl;
		m->due[l] = h.stamp + ttl;
		break;
	case 1:
	case 2:
		st = put_with(key, "lease", l);
		ck_assert_int_eq(st, live ? WIRE_OK : WIRE_ABSENT);
		if (live) {
			m->exists[k] = true;
			m->lease[k] = l;
		}
		break;
	case 3:
		ck_assert_int_eq(put_with(key, NULL, 0), WIRE_OK);
		m->exists[k] = true;
		m->lease[k] = 0;
		break;
	case 4:
		st = call_with_number("lease.renew", l);
		ck_assert_int_eq(st, live ? WIRE_OK : WIRE_ABSENT);
		if (live)
			m->due[l] = h.stamp + m->ttl[l];
		break;
	case 5:
		if (random_below(3) != 0)
			break;
		st = call_with_number("lease.revoke", l);
		ck_assert_int_eq(st, live ? WIRE_OK : WIRE_ABSENT);
		if (live) {
			m->due[l] = 0;
			model_time(m, h.stamp);
		}
		break;
	case 6:
	case 7:
		st = lock(name, l, random_below(3), random_below(4) != 0);
		ck_assert(
		    st == (live ? WIRE_OK : WIRE_ABSENT) || st == WIRE_OK);
		break;
	default:
		ck_assert_int_eq(unlock(name, l), WIRE_OK);
		break;
	}
	if (random_below(4) == 0)
		pass_time(random_below(3));
	model_time(m, h.stamp);
}

/* Check that no lock has more holders than any of them allows. */
static void
assert_exclusion(void)
{
	const struct lock *l = lock_seek(h.f, mp_span(NULL, 0), false);
	const struct lock_place *e;

	for (; l != NULL; l = lock_next(h.f, l))
		TAILQ_FOREACH (e, &l->holders, link)
			ck_assert_uint_le(l->holder_count, e->slots);
}

START_TEST(test_random_commands_match_the_model)
{
	struct model *m = calloc(1, sizeof(*m));
	struct fsm *copy;
	struct fsm_digest a, b;
	char key[8];
	unsigned k;
	int i;

	ck_assert_ptr_nonnull(m);
	rng = 88172645463325252u + (uint64_t)_i;
	for (i = 0; i < 1500; i++) {
		if (i % 100 == 50) {
			/* Continue with the loaded copy of a saved state. */
			copy = copy_of(h.f);
			kv_ops.free(h.f);
			h.f = copy;
		}
		random_step(m);
		assert_exclusion();
		for (k = 0; k < KEYS; k++) {
			(void)snprintf(key, sizeof(key), "k%u", k);
			if (h.f->time == h.stamp)
				ck_assert(key_exists(key) == m->exists[k]);
		}
		if (i % 50 == 0)
			ck_assert(kvstore_check(h.f));
	}
	/* A loaded copy expires leases at the same times as the original. */
	copy = copy_of(h.f);
	for (i = 0; i < 200; i++) {
		h.stamp += 3;
		ck_assert_int_eq(
		    kv_ops.advance(h.f, ++h.index, h.stamp), WIRE_OK);
		ck_assert_int_eq(
		    kv_ops.advance(copy, h.index, h.stamp), WIRE_OK);
		a = kv_ops.digest(h.f);
		b = kv_ops.digest(copy);
		ck_assert(a.hi == b.hi && a.lo == b.lo);
	}
	kv_ops.free(copy);
	free(m);
}
END_TEST

/* ---- images during changes ---------------------------------------------- */

/* Run a random command that creates, changes or ends a lease. */
static void
change_some_lease(void)
{
	uint64_t l = 1 + random_below(h.f->leases.last_id + 1);
	char key[16];

	(void)snprintf(
	    key, sizeof(key), "k%llu", (unsigned long long)random_below(99));
	switch (random_below(8)) {
	case 0:
		(void)call_with_number("lease.grant", 1 + random_below(900));
		break;
	case 1:
		(void)call_with_number("lease.renew", l);
		break;
	case 2:
		(void)call_with_number("lease.revoke", l);
		break;
	case 3:
	case 4:
		(void)put_with(key, "lease", l);
		break;
	case 5:
		(void)put_with(key, "ttl", 1 + random_below(900));
		break;
	case 6:
		(void)put_with(key, NULL, 0);
		break;
	case 7:
		pass_time(random_below(40));
		break;
	}
}

START_TEST(test_image_excludes_later_lease_changes)
{
	struct mp_buf whole, read;
	int more = 1;

	rng = 77 + (uint64_t)_i;
	mp_buf_init(&whole);
	mp_buf_init(&read);
	for (int i = 0; i < 400; i++)
		change_some_lease();
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	while (more > 0)
		more = kv_ops.image_read(h.f, &whole, whole.len + 4096);
	kv_ops.image_end(h.f);
	ck_assert_int_eq(kv_ops.image(h.f), 0);
	for (more = 1; more > 0;) {
		for (uint64_t n = random_below(12); n > 0; n--)
			change_some_lease();
		more =
		    kv_ops.image_read(h.f, &read, read.len + random_below(600));
	}
	ck_assert_int_eq(more, 0);
	kv_ops.image_end(h.f);
	ck_assert_uint_eq(read.len, whole.len);
	ck_assert_int_eq(memcmp(read.data, whole.data, whole.len), 0);
	mp_buf_release(&whole);
	mp_buf_release(&read);
}
END_TEST

int
main(void)
{
	const TTest *const tests[] = {
	    test_key_is_deleted_when_its_lease_expires,
	    test_command_runs_after_the_leases_due_have_expired,
	    test_renewal_restarts_the_ttl,
	    test_revoked_lease_deletes_its_keys,
	    test_lease_id_is_never_reused,
	    test_put_without_a_lease_detaches_the_key,
	    test_append_and_incr_keep_the_lease,
	    test_put_with_ttl_creates_a_lease_for_the_key,
	    test_refused_put_creates_no_lease,
	    test_unknown_or_invalid_lease_is_refused,
	    test_number_of_keys_of_a_lease_is_limited,
	    test_many_expired_leases_are_deleted_in_steps,
	    test_watch_returns_expired_keys,
	    test_show_and_list_return_keys_and_time,
	    test_lock_passes_to_the_waiting_clients_in_order,
	    test_expired_lease_passes_its_lock_on,
	    test_shared_lock_does_not_overtake_an_exclusive_one,
	    test_slots_limit_the_number_of_holders,
	    test_lock_without_queue_leaves_no_entry,
	    test_lock_list_can_start_after_any_name,
	    test_repeated_lock_request_keeps_its_place,
	    test_put_checks_the_lock_token,
	    test_txn_checks_the_lock_token,
	    test_txn_puts_a_key_with_a_lease,
	    test_wait_ends_when_the_lock_is_held_or_lost,
	    test_lock_follower_receives_every_holder,
	    test_follow_from_deleted_lock_history_is_refused,
	    test_loaded_state_has_no_lock_history,
	    test_saved_lease_keeps_its_remaining_time,
	    test_saved_lock_keeps_its_queue,
	    test_changed_saved_lease_is_refused,
	    test_state_without_leases_keeps_the_old_format,
	};
	Suite *s = suite_create("lease");
	TCase *tc = tcase_create("lease");
	size_t i;

	tcase_add_checked_fixture(tc, setup, teardown);
	for (i = 0; i < sizeof(tests) / sizeof(tests[0]); i++)
		tcase_add_test(tc, tests[i]);
	tcase_add_loop_test(tc, test_random_commands_match_the_model, 0, 20);
	tcase_add_loop_test(
	    tc, test_image_excludes_later_lease_changes, 0, 200);
	tcase_set_timeout(tc, 60);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
