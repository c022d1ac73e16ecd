/*
 * key_methods.c - the methods that write and read keys.
 */
#include "raftd/fsm/kv/key_methods.h"

#include <string.h>

#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/entry_ids.h"
#include "raftd/fsm/kv/jobs/job_methods.h"
#include "raftd/fsm/kv/jobs/job_timers.h"
#include "raftd/fsm/kv/keys_hash.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/locks/lock_methods.h"
#include "raftd/fsm/kv/txn.h"
#include "raftd/fsm/write_result.h"

/* ---- results ----------------------------------------------------------- */

/*
 * Pack the result of put, delete or incr.  `deleted` is NULL except for delete,
 * and `value` is NULL except for incr.
 */
static void
put_write_result(const struct fsm *f, struct mp_buf *b, bool succeeded,
    const struct record *prev, const uint64_t *deleted, const int64_t *value)
{
	if (b == NULL)
		return;
	write_result_begin(
	    b, f->rev, f->group, 2 + (deleted != NULL) + (value != NULL));
	mp_put_kv_bool(b, "succeeded", succeeded);
	mp_put_str(b, "prev");
	kvlist_put_record(f, b, prev, false);
	if (deleted != NULL)
		mp_put_kv_u64(b, "deleted", *deleted);
	if (value != NULL) {
		mp_put_str(b, "value");
		mp_put_i64(b, *value);
	}
}

/*
 * Pack the result of an append.  Clients compute the IDs from "rev", so the
 * revision needs a field of its own if the topic has a lead.
 */
static void
put_append_result(const struct fsm *f, struct mp_buf *b, struct entry_append a)
{
	if (b == NULL)
		return;
	write_result_begin(b, a.number, f->group, 2 + (a.number != a.rev));
	mp_put_kv_bool(b, "succeeded", true);
	mp_put_kv_nil(b, "prev");
	if (a.number != a.rev)
		mp_put_kv_u64(b, "mod_rev", a.rev);
}

/* ---- commands ---------------------------------------------------------- */

static bool
value_is(const struct record *r, struct mp_span value)
{
	return record_value_len(r) == value.len &&
	       (value.len == 0 ||
		   memcmp(record_value(r), value.p, value.len) == 0);
}

static bool
conditions_hold(
    const struct fsm *f, const struct kv_args *a, const struct record *cur)
{
	if (a->has.if_lock && !lock_has_token(f, a->if_lock, a->if_token))
		return false;
	if (a->if_absent && cur != NULL)
		return false;
	if (a->has.if_rev &&
	    a->if_rev != (cur == NULL ? 0 : record_mod_rev(cur)))
		return false;
	if (a->has.if_value && (cur == NULL || !value_is(cur, a->if_value)))
		return false;
	return true;
}

static bool
is_unchanged(const struct kv_args *a, const struct record *cur)
{
	bool lease = a->has.lease || !a->append;

	if (cur == NULL || a->has.ttl ||
	    (lease && a->lease != record_lease(cur)))
		return false;
	return a->append ? a->value.len == 0 : value_is(cur, a->value);
}

/*
 * Find or create the lease for a put.  With the option `append`, the key keeps
 * its current lease unless `lease` or `ttl` is given.  An append with the
 * option `delay` gets a lease for that delay.
 */
static enum wire_status
get_put_lease(struct fsm *f, const struct kv_args *a, const struct record *cur,
    struct lease **l, struct wire_error *err)
{
	bool full = false;

	*l = a->append ? record_live_lease(cur) : NULL;
	if (a->has.ttl || a->delay > 0) {
		*l = a->delay > 0 ? job_timers_delay(f, a->delay, &full)
				  : lease_grant_for(f, a->key, a->ttl, &full);
		if (*l == NULL && !full)
			return kvargs_no_memory(err);
		if (*l == NULL)
			return lockmethods_leases_full(f, LEASE_FOR_KEY, err);
	} else if (a->has.lease) {
		return lockmethods_find_lease(f, a->lease, cur, l, err);
	}
	return WIRE_OK;
}

/*
 * Return true if a put only needs to renew the key's lease.  This is the case
 * if the value and the time to live stay the same, and no other key or lock
 * uses the lease.
 */
static bool
is_renewal(
    const struct fsm *f, const struct kv_args *a, const struct record *cur)
{
	const struct lease *l = record_live_lease(cur);

	return !f->old.renewals_write && a->has.ttl && !a->append &&
	       l != NULL && l->automatic && l->key_count == 1 &&
	       TAILQ_EMPTY(&l->places) && l->ttl == a->ttl &&
	       lease_is_live(f, l) && value_is(cur, a->value);
}

enum wire_status
keymethods_put(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const size_t first_change = f->history.changes.count;
	const struct record *cur;
	struct tree_path path;
	struct lease *lease;
	enum wire_status st;

	cur = kvstore_find(f, a->key, &path);
	if (!conditions_hold(f, a, cur)) {
		put_write_result(f, reply, false, cur, NULL, NULL);
		return WIRE_OK;
	}
	if (a->if_changed && is_unchanged(a, cur)) {
		put_write_result(
		    f, reply, true, a->prev ? cur : NULL, NULL, NULL);
		return WIRE_OK;
	}
	if (a->if_changed && is_renewal(f, a, cur)) {
		lease_renew(f, record_live_lease(cur));
		put_write_result(
		    f, reply, true, a->prev ? cur : NULL, NULL, NULL);
		return WIRE_OK;
	}
	if (a->append && cur != NULL &&
	    a->value.len + record_value_len(cur) > f->rules.value_max)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "value too long: %zu bytes, the limit is %u",
		    a->value.len + record_value_len(cur), f->rules.value_max);
	st = get_put_lease(f, a, cur, &lease, err);
	if (st != WIRE_OK)
		return st;
	if (kvstore_put(f, entry_rev_for_put(f, a->key, a->value), &path,
		a->key, a->value, a->append, lease) < 0 ||
	    entry_raise_leads(f, first_change) < 0)
		return kvargs_no_memory(err);
	put_write_result(f, reply, true, a->prev ? cur : NULL, NULL, NULL);
	return WIRE_OK;
}

enum wire_status
keymethods_delete(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const size_t first_change = f->history.changes.count;
	uint64_t rev = f->rev + 1, deleted = 0;
	const struct record *cur = NULL;
	struct mp_cur keys = a->keys;
	struct tree_path path;
	struct mp_span key;
	uint32_t i;

	for (i = 0; i < a->key_count; i++) {
		if (mp_read_bytes(&keys, &key) < 0)
			return kvargs_fail(err, WIRE_BUG, "keys changed");
		cur = kvstore_find(f, key, &path);
		if (!conditions_hold(f, a, cur)) {
			put_write_result(f, reply, false, cur, &deleted, NULL);
			return WIRE_OK;
		}
		if (cur == NULL)
			continue;
		if (kvstore_delete(f, rev, &path, 0) < 0)
			return kvargs_no_memory(err);
		deleted++;
	}
	if (jobmethods_clean(f, first_change, f->history.changes.count) < 0)
		return kvargs_no_memory(err);
	put_write_result(f, reply, true, a->prev ? cur : NULL, &deleted, NULL);
	return WIRE_OK;
}

/*
 * Parse a decimal number in the format that printf(3) produces.  A newline may
 * follow, because echo(1) adds one.
 */
static bool
read_number(const struct record *r, int64_t *number)
{
	const uint8_t *p = record_value(r), *end = p + record_value_len(r);
	bool negative = p < end && *p == '-';
	int64_t n = 0;

	if (p < end && end[-1] == '\n')
		end--;
	p += negative;
	if (p >= end)
		return false;
	for (; p < end; p++) {
		int digit = *p - '0';

		if (digit < 0 || digit > 9 ||
		    __builtin_mul_overflow(n, 10, &n) ||
		    __builtin_sub_overflow(n, digit, &n))
			return false;
	}
	/* The loop accumulates the number as a negative value, because -2^63
	 * has no positive counterpart. */
	if (!negative && __builtin_sub_overflow(0, n, &n))
		return false;
	*number = n;
	return true;
}

static size_t
print_number(int64_t number, char text[24])
{
	uint64_t n = number < 0 ? -(uint64_t)number : (uint64_t)number;
	char digits[24];
	size_t count = 0, len = 0;

	do {
		digits[count++] = (char)('0' + n % 10);
		n /= 10;
	} while (n > 0);
	if (number < 0)
		text[len++] = '-';
	while (count > 0)
		text[len++] = digits[--count];
	return len;
}

enum wire_status
keymethods_incr(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct record *cur;
	struct tree_path path;
	int64_t number = 0, sum = 0;
	char text[24];
	size_t len;
	bool is_number;

	cur = kvstore_find(f, a->key, &path);
	is_number = cur == NULL || read_number(cur, &number);
	/* Check the conditions first, so that a client learns about the loss of
	 * its lock even if the value is not a number. */
	if (!conditions_hold(f, a, cur)) {
		put_write_result(f, reply, false, cur, NULL, &number);
		return WIRE_OK;
	}
	if (!is_number)
		return kvargs_fail(err, WIRE_DATA,
		    "the value is not a decimal number of 64 bits");
	if (__builtin_add_overflow(number, a->increment, &sum))
		return kvargs_fail(
		    err, WIRE_DATA, "the sum does not fit into 64 bits");
	len = print_number(sum, text);
	if (kvstore_put(f, f->rev + 1, &path, a->key, mp_span(text, len), false,
		record_live_lease(cur)) < 0)
		return kvargs_no_memory(err);
	put_write_result(f, reply, true, NULL, NULL, &sum);
	return WIRE_OK;
}

/* Add one record per value, each under a new key, see entry_ids.h. */
enum wire_status
keymethods_append(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct mp_cur values = a->keys;
	uint8_t text[WIRE_KEY_LEN_MAX];
	struct mp_span key, value;
	struct lease *lease = NULL;
	struct tree_path path;
	struct entry_append plan;
	enum wire_status st;

	if (!conditions_hold(f, a, NULL)) {
		put_write_result(f, reply, false, NULL, NULL, NULL);
		return WIRE_OK;
	}
	st = entry_plan_append(f, a->key, &plan, err);
	if (st == WIRE_OK)
		st = get_put_lease(f, a, NULL, &lease, err);
	if (st != WIRE_OK)
		return st;
	for (uint32_t i = 0; i < a->key_count; i++) {
		if (mp_read_bytes(&values, &value) < 0)
			return kvargs_fail(err, WIRE_BUG, "values changed");
		key = entry_key(a->key, plan.number, i, text);
		tree_find(&f->tree, key.p, key.len, &path);
		if (kvstore_put(f, plan.rev, &path, key, value, false,
			a->delay > 0 ? NULL : lease) < 0 ||
		    jobmethods_add(f, a, key, lease) < 0)
			return kvargs_no_memory(err);
	}
	if (entry_end_append(f, a->key, plan) < 0)
		return kvargs_no_memory(err);
	put_append_result(f, reply, plan);
	return WIRE_OK;
}

enum wire_status
keymethods_compact(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	if (a->number > f->rev)
		return kvargs_fail_for(err, WIRE_USAGE, WIRE_REASON_FUTURE,
		    "revision %llu does not exist yet, the latest is %llu",
		    (unsigned long long)a->number, (unsigned long long)f->rev);
	if (a->number <= f->compacted)
		return kvargs_fail_for(err, WIRE_COMPACTED,
		    f->compacted == 0 ? WIRE_REASON_UNCOMPACTED
				      : WIRE_REASON_NONE,
		    "revision %llu is no longer kept, the oldest is %llu",
		    (unsigned long long)a->number,
		    (unsigned long long)f->compacted);
	f->compacted = a->number;
	if (reply == NULL)
		return WIRE_OK;
	write_result_begin(reply, f->rev, f->group, 1);
	mp_put_kv_u64(reply, "compacted", f->compacted);
	return WIRE_OK;
}

enum wire_status
keymethods_txn(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	return txn_apply(f, a, reply, err);
}

uint64_t
keymethods_fingerprint(const struct kv_args *a)
{
	struct mp_span body = a->key;
	struct fsm_digest key, value;
	uint64_t n[6];

	if (a->method == KV_DELETE)
		body = mp_span(a->keys.p, a->keys_len);
	else if (a->method == KV_TXN)
		body = mp_span(a->txn.p, a->txn_len);
	key = digest_of(body.p, body.len);
	value = digest_of(a->value.p, a->value.len);
	if (a->method == KV_APPEND)
		value = digest_of(a->keys.p, a->keys_len);
	n[0] = a->method;
	n[1] = key.lo;
	n[2] = value.lo;
	n[3] = (uint64_t)a->increment;
	n[4] = a->append;
	n[5] = 0;
	return digest_of_u64(n, 6).lo;
}

/* ---- queries ----------------------------------------------------------- */

static enum wire_status
check_rev(const struct fsm *f, struct kv_args *a, struct wire_error *err)
{
	uint64_t oldest = f->floor > f->compacted ? f->floor : f->compacted;

	if (a->rev == 0)
		a->rev = f->rev;
	if (a->rev < oldest)
		return kvargs_fail(err, WIRE_COMPACTED,
		    "revision %llu is no longer kept, the oldest is %llu",
		    (unsigned long long)a->rev, (unsigned long long)oldest);
	/* For a stale read, this server may not have applied the revision
	 * yet. */
	if (a->rev > f->rev)
		return kvargs_fail_for(err,
		    mp_span_eq(a->read, "stale") ? WIRE_BUSY : WIRE_USAGE,
		    WIRE_REASON_FUTURE,
		    "revision %llu does not exist yet, the latest is %llu",
		    (unsigned long long)a->rev, (unsigned long long)f->rev);
	return WIRE_OK;
}

enum wire_status
keymethods_get(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st = check_rev(f, a, err);
	struct tree_path path;
	const struct record *r = NULL;

	if (st != WIRE_OK)
		return st;
	tree_find(&f->tree, a->key.p, a->key.len, &path);
	if (path.found)
		r = kvstore_version_at(tree_record(&f->tree, &path), a->rev);
	if (a->state) {
		mp_put_map(reply, 4);
		mp_put_kv_u64(reply, "rev", f->rev);
		mp_put_kv_u64(reply, "group", f->group);
		mp_put_kv_u64(reply, "time", f->time);
		mp_put_str(reply, "record");
	}
	kvlist_put_record(f, reply, r, false);
	return WIRE_OK;
}

enum wire_status
keymethods_list(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st = check_rev(f, a, err);

	return st != WIRE_OK ? st : kvlist_query(f, a, reply, err);
}

enum wire_status
keymethods_read_txn(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	a->reply_max = SIZE_MAX;
	return txn_apply(f, a, reply, err);
}

enum wire_status
keymethods_hash(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st;

	a->rev = a->number;
	st = check_rev(f, a, err);
	return st != WIRE_OK ? st : keys_hash_query(f, a->rev, reply, err);
}
