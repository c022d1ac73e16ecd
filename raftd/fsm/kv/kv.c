/*
 * kv.c - the key-value store as a replicated state machine.
 */
#include "raftd/fsm/kv/kv.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/wire/registry.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/alarm.h"
#include "raftd/fsm/kv/check_guard.h"
#include "raftd/fsm/kv/entry_ids.h"
#include "raftd/fsm/kv/keys_hash.h"
#include "raftd/fsm/kv/kvargs.h"
#include "raftd/fsm/kv/kvlist.h"
#include "raftd/fsm/kv/lock_methods.h"
#include "raftd/fsm/kv/reserved.h"
#include "raftd/fsm/kv/state_size.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"
#include "raftd/fsm/kv/store/long_queries.h"
#include "raftd/fsm/kv/txn.h"
#include "raftd/fsm/kv/watch.h"

const struct fsm_method kv_methods[] = {
    {"put", FSM_COMMAND, FSM_RIGHT_WRITE, "key, value, {options}",
	"bytes, bytes, {if_absent: boolean, if_rev: integer, if_value: bytes, "
	"if_changed: boolean, append: boolean, prev: boolean, lease: integer, "
	"ttl: integer, if_lock: bytes, if_token: integer}",
	"store a value; options if_absent, if_rev, if_value, if_changed, "
	"append, prev, lease, ttl, if_lock, if_token"},
    {"delete", FSM_COMMAND, FSM_RIGHT_KEYS, "key or [key, ...], {options}",
	"bytes | array, {if_rev: integer, prev: boolean, if_lock: bytes, "
	"if_token: integer}",
	"remove keys in one revision; options if_rev, prev, if_lock, "
	"if_token"},
    {"incr", FSM_COMMAND, FSM_RIGHT_WRITE, "key, number, {options}",
	"bytes, integer, {if_rev: integer, if_lock: bytes, if_token: integer}",
	"add to a decimal number, or to 0; options if_rev, if_lock, "
	"if_token"},
    {"append", FSM_COMMAND, FSM_RIGHT_TOPIC, "topic, [value, ...], {options}",
	"bytes, array, {ttl: integer, if_lock: bytes, if_token: integer}",
	"add values to a topic, each under a new key; options ttl, if_lock, "
	"if_token"},
    {"txn", FSM_COMMAND, FSM_RIGHT_TXN, "{if, then, else}, {options}",
	"{if: array, then: array, else: array}, map",
	"compare, then execute one of two lists of operations"},
    {"get", FSM_QUERY, FSM_RIGHT_READ, "key, {options}",
	"bytes, {rev: integer, read: string, max_stale: integer, "
	"state: boolean}",
	"the record of a key, or nil; options rev, read, max_stale, state"},
    {"list", FSM_QUERY, FSM_RIGHT_READ, "prefix, {options}",
	"bytes, {from: bytes, to: bytes, after: bytes, limit: integer, "
	"reverse: boolean, rev: integer, keys_only: boolean, count: boolean, "
	"sort: string, min_mod_rev: integer, max_mod_rev: integer, "
	"min_create_rev: integer, max_create_rev: integer, "
	"read: string, max_stale: integer}",
	"a page of records; options from, to, after, limit, reverse, rev, "
	"keys_only, count, sort, min_mod_rev, max_mod_rev, min_create_rev, "
	"max_create_rev, read, max_stale"},
    {"history.compact", FSM_COMMAND, FSM_RIGHT_WRITE_ALL, "rev, {options}",
	"integer, map", "discard the history before this revision"},
    {"keys.hash", FSM_QUERY, FSM_RIGHT_ANY, "rev, {options}",
	"integer, {read: string}",
	"a digest of all records at this revision; option read"},
    {"alarm.activate", FSM_COMMAND, FSM_RIGHT_ADMIN, "member, {options}",
	"integer, map", "activate the alarm NOSPACE, which refuses new data"},
    {"alarm.deactivate", FSM_COMMAND, FSM_RIGHT_ADMIN, "member, {options}",
	"integer, map", "deactivate the alarm NOSPACE"},
    {"alarm.list", FSM_QUERY, FSM_RIGHT_ANY, "member, {options}",
	"integer, {read: string}",
	"activated alarms, beginning with this member; option read"},
    {"watch.next", FSM_WATCH, FSM_RIGHT_READ, "key, {options}",
	"bytes, {prefix: boolean, since: integer, wait: integer, "
	"limit: integer, prev: boolean}",
	"wait for changes; options prefix, since, wait, limit, prev"},
    {"lease.grant", FSM_COMMAND, FSM_RIGHT_WRITE_ANY, "milliseconds, {options}",
	"integer, {lease: integer}",
	"create a lease that expires after this time; option lease"},
    {"lease.renew", FSM_COMMAND, FSM_RIGHT_LEASE, "lease, {options}",
	"integer | array, map", "restart the time of one or more leases"},
    {"lease.revoke", FSM_COMMAND, FSM_RIGHT_LEASE, "lease, {options}",
	"integer, map", "end a lease and delete its keys"},
    {"lease.show", FSM_QUERY, FSM_RIGHT_LEASE, "lease, {options}",
	"integer, map", "a lease and its keys"},
    {"lease.list", FSM_QUERY, FSM_RIGHT_WRITE_ALL, "lease, {options}",
	"integer, {limit: integer}",
	"leases with higher numbers; option limit"},
    {"lock", FSM_COMMAND, FSM_RIGHT_WRITE, "name, {options}",
	"bytes, {lease: integer, ttl: integer, slots: integer, "
	"shared: boolean, queue: boolean, holder: bytes, host: bytes, "
	"pid: integer}",
	"take a lock, or queue for it; options lease or ttl, slots, shared, "
	"queue, holder, host, pid"},
    {"unlock", FSM_COMMAND, FSM_RIGHT_WRITE, "name, {options}",
	"bytes, {lease: integer}",
	"release a lock or leave its queue; option lease"},
    {"lock.list", FSM_QUERY, FSM_RIGHT_READ, "prefix, {options}",
	"bytes, {after: bytes, limit: integer}",
	"holders of locks; options after, limit"},
    {"lock.wait", FSM_WAIT, FSM_RIGHT_READ, "name, {options}",
	"bytes, {lease: integer, order: integer, changed: integer, "
	"wait: integer}",
	"wait for a lock or for its next change; options lease, order, "
	"changed, wait"},
    {.name = NULL},
};

/*
 * Methods and the feature level that each of them needs.  A server with an
 * older release stops when it finds an unknown method in an entry.  Therefore a
 * new method needs a new level, see level.h.  The levels of queries have no
 * effect, because queries are not in the log.
 */
static const struct name {
	uint32_t level;
	const char *name;
	enum kv_method method;
} names[] = {
    {1, "put", KV_PUT},
    {1, "get", KV_GET},
    {1, "delete", KV_DELETE},
    {1, "list", KV_LIST},
    {1, "incr", KV_INCR},
    {1, "txn", KV_TXN},
    {1, "append", KV_APPEND},
    {2, "history.compact", KV_COMPACT},
    {1, "lease.renew", KV_LEASE_RENEW},
    {1, "lease.grant", KV_LEASE_GRANT},
    {1, "lease.revoke", KV_LEASE_REVOKE},
    {1, "lease.show", KV_LEASE_SHOW},
    {1, "lease.list", KV_LEASE_LIST},
    {1, "lock", KV_LOCK},
    {1, "unlock", KV_UNLOCK},
    {1, "lock.list", KV_LOCK_LIST},
    {5, "keys.hash", KV_HASH},
    {5, "alarm.activate", KV_ALARM_ACTIVATE},
    {5, "alarm.deactivate", KV_ALARM_DEACTIVATE},
    {5, "alarm.list", KV_ALARM_LIST},
};
#define NAMES (sizeof(names) / sizeof(names[0]))

const char *
kv_method_name(size_t i, uint32_t *level)
{
	if (i >= NAMES)
		return NULL;
	*level = names[i].level;
	return names[i].name;
}

/*
 * Return the method with this name, and set *level to the feature level that it
 * needs.  Return 0 if there is no such method.
 */
static unsigned
find_method(struct mp_span name, uint32_t *level)
{
	if (name.len == 0)
		return 0;
	for (const struct name *n = names; n < names + NAMES; n++)
		if (n->name[0] == (char)name.p[0] &&
		    mp_span_eq(name, n->name)) {
			*level = n->level;
			return n->method;
		}
	return 0;
}

static enum wire_status
no_method(struct mp_span name, struct wire_error *err)
{
	return kvargs_fail(err, WIRE_METHOD, "no such method: '%.*s'",
	    (int)(name.len < 64 ? name.len : 64), (const char *)name.p);
}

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
	mp_put_map(b, 5 + (deleted != NULL) + (value != NULL));
	mp_put_kv_u64(b, "rev", f->rev);
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bool(b, "duplicate", false);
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
	if ((a->given & KV_OPT_IF_LOCK) != 0 &&
	    !lock_has_token(f, a->if_lock, a->if_token))
		return false;
	if (a->if_absent && cur != NULL)
		return false;
	if ((a->given & KV_OPT_IF_REV) != 0 &&
	    a->if_rev != (cur == NULL ? 0 : record_mod_rev(cur)))
		return false;
	if ((a->given & KV_OPT_IF_VALUE) != 0 &&
	    (cur == NULL || !value_is(cur, a->if_value)))
		return false;
	return true;
}

static bool
is_unchanged(const struct kv_args *a, const struct record *cur)
{
	bool lease = (a->given & KV_OPT_LEASE) != 0 || !a->append;

	if (cur == NULL || (a->given & KV_OPT_TTL) != 0 ||
	    (lease && a->lease != record_lease(cur)))
		return false;
	return a->append ? a->value.len == 0 : value_is(cur, a->value);
}

/*
 * Return the lease of a key, or NULL.  The key keeps this lease after an
 * `incr`, and after a put with the option `append`.
 */
static struct lease *
key_lease(const struct record *cur)
{
	return cur != NULL && (cur->flags & RECORD_LEASED) != 0
		   ? record_attachment(cur)->lease
		   : NULL;
}

/*
 * Find or create the lease for a put.  With the option `append`, the key keeps
 * its current lease unless `lease` or `ttl` is given.
 */
static enum wire_status
get_put_lease(struct fsm *f, const struct kv_args *a, const struct record *cur,
    struct lease **l, struct wire_error *err)
{
	bool full = false;

	*l = a->append ? key_lease(cur) : NULL;
	if ((a->given & KV_OPT_TTL) != 0) {
		*l = lease_grant(f, a->ttl, true, &full);
		if (*l == NULL && !full)
			return kvargs_no_memory(err);
		if (*l == NULL)
			return lockmethods_leases_full(err);
	} else if ((a->given & KV_OPT_LEASE) != 0) {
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
	const struct lease *l = key_lease(cur);

	return f->rules.level >= LEVEL_2 && (a->given & KV_OPT_TTL) != 0 &&
	       !a->append && l != NULL && l->automatic && l->key_count == 1 &&
	       TAILQ_EMPTY(&l->places) && l->ttl == a->ttl &&
	       lease_is_live(f, l) && value_is(cur, a->value);
}

static enum wire_status
apply_put(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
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
		lease_renew(f, key_lease(cur));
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
		a->key, a->value, a->append, lease) < 0)
		return kvargs_no_memory(err);
	put_write_result(f, reply, true, a->prev ? cur : NULL, NULL, NULL);
	return WIRE_OK;
}

static enum wire_status
apply_delete(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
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

static enum wire_status
apply_incr(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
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
		key_lease(cur)) < 0)
		return kvargs_no_memory(err);
	put_write_result(f, reply, true, NULL, NULL, &sum);
	return WIRE_OK;
}

/* Add one record per value, each under a new key, see entry_ids.h. */
static enum wire_status
apply_append(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct mp_cur values = a->keys;
	uint8_t text[WIRE_KEY_LEN_MAX];
	struct mp_span key, value;
	struct lease *lease = NULL;
	struct tree_path path;
	uint64_t rev = 0;
	enum wire_status st;

	if (!conditions_hold(f, a, NULL)) {
		put_write_result(f, reply, false, NULL, NULL, NULL);
		return WIRE_OK;
	}
	st = entry_rev_for_append(f, a->key, &rev, err);
	if (st == WIRE_OK)
		st = get_put_lease(f, a, NULL, &lease, err);
	if (st != WIRE_OK)
		return st;
	for (uint32_t i = 0; i < a->key_count; i++) {
		if (mp_read_bytes(&values, &value) < 0)
			return kvargs_fail(err, WIRE_BUG, "values changed");
		key = entry_key(a->key, rev, i, text);
		tree_find(&f->tree, key.p, key.len, &path);
		if (kvstore_put(f, rev, &path, key, value, false, lease) < 0)
			return kvargs_no_memory(err);
	}
	put_write_result(f, reply, true, NULL, NULL, NULL);
	return WIRE_OK;
}

static enum wire_status
apply_compact(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	if (a->number > f->rev)
		return kvargs_fail(err, WIRE_USAGE,
		    "revision %llu does not exist yet, the latest is %llu",
		    (unsigned long long)a->number, (unsigned long long)f->rev);
	if (a->number <= f->compacted)
		return kvargs_fail(err, WIRE_COMPACTED,
		    "revision %llu is no longer kept, the oldest is %llu",
		    (unsigned long long)a->number,
		    (unsigned long long)f->compacted);
	f->compacted = a->number;
	if (reply == NULL)
		return WIRE_OK;
	mp_put_map(reply, 4);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_bool(reply, "duplicate", false);
	mp_put_kv_u64(reply, "compacted", f->compacted);
	return WIRE_OK;
}

/*
 * Trim the history, advance the time and end expired leases.  This must happen
 * before the entry is applied.
 */
static enum wire_status
advance_time(struct fsm *f, uint64_t index, uint64_t stamp)
{
	assert(index > f->applied);
	/* Trim before any change, see kvstore_trim(). */
	kvstore_trim(f);
	f->applied = index;
	if (stamp > f->time)
		f->time = stamp;
	if (!f->rules.unstarted && f->leases.due <= f->time &&
	    leases_expire(f) < 0)
		f->broken = true;
	return f->broken ? WIRE_BUG : WIRE_OK;
}

/* Parse a command.  Set a->level to the feature level that it needs. */
static enum wire_status
read_command(const struct fsm_command *c, unsigned *method, struct kv_args *a,
    struct wire_error *err)
{
	uint32_t level = FSM_LEVEL_FIRST;
	enum wire_status st;

	*method = find_method(c->method, &level);
	if ((*method & KV_COMMANDS) == 0)
		return no_method(c->method, err);
	st = kvargs_read((enum kv_method) * method, c->params, a, err);
	if (level > a->level)
		a->level = level;
	if (st == WIRE_OK && c->guard.len > 0 &&
	    guard_read(c->guard, &a->guard) < 0)
		return kvargs_fail(err, WIRE_USAGE, "the guard is invalid");
	if (st != WIRE_OK || *method != KV_TXN)
		return st;
	st = txn_check(a->txn, &level, err);
	if (level > a->level)
		a->level = level;
	return st;
}

static enum wire_status
kv_admit(const struct fsm_command *c, struct wire_error *err)
{
	struct kv_args a;
	unsigned method;

	return read_command(c, &method, &a, err);
}

/*
 * Return true for a change of the users of etcd clients.  A full store accepts
 * it, so that root can lock out the user who has filled the store.  The gateway
 * limits the size of this key.
 */
static bool
is_auth_put(unsigned method, const struct kv_args *a)
{
	return method == KV_PUT && registry_is_auth(a->key);
}

static enum wire_status
kv_accept(
    const struct fsm_command *c, struct fsm_traits *t, struct wire_error *err)
{
	struct kv_args a;
	unsigned method;
	enum wire_status st = read_command(c, &method, &a, err);

	if (st != WIRE_OK)
		return st;
	if (a.nil_condition != NULL)
		return kvargs_fail(err, WIRE_USAGE,
		    "condition %s is nil: give it a value or omit it",
		    a.nil_condition);
	t->level = a.level > a.nil_level ? a.level : a.nil_level;
	/* Older releases neither hide this key nor check passwords. */
	if (is_auth_put(method, &a))
		t->level = FSM_LEVEL_ETCD;
	t->grows = quota_grows(method, &a) && !is_auth_put(method, &a);
	t->writer = reserved_writer(method, &a);
	return WIRE_OK;
}

/*
 * Apply a command.  `reply_max` limits the results of a transaction, see
 * txn_apply().
 */
static enum wire_status
apply_method(struct fsm *f, unsigned method, const struct kv_args *a,
    struct mp_buf *reply, size_t reply_max, struct wire_error *err)
{
	enum wire_status st = WIRE_OK;

	if (f->rules.level < FSM_LEVEL_FENCES || !is_auth_put(method, a))
		st = alarm_check_command(f, method, a, err);
	if (st != WIRE_OK)
		return st;
	switch (method) {
	case KV_PUT:
		return apply_put(f, a, reply, err);
	case KV_DELETE:
		return apply_delete(f, a, reply, err);
	case KV_INCR:
		return apply_incr(f, a, reply, err);
	case KV_TXN:
		return txn_apply(f, a->txn, reply, reply_max, err);
	case KV_APPEND:
		return apply_append(f, a, reply, err);
	case KV_COMPACT:
		return apply_compact(f, a, reply, err);
	case KV_ALARM_ACTIVATE:
	case KV_ALARM_DEACTIVATE:
		return alarm_apply(
		    f, method == KV_ALARM_ACTIVATE, a->number, reply, err);
	default:
		return lockmethods_apply(
		    f, (enum kv_method)method, a, reply, err);
	}
}

/*
 * Return a hash of the method, the keys and the values of a write.  Retries of
 * a write have the same fingerprint.  Different writes almost always have
 * different fingerprints.
 */
static uint64_t
request_fingerprint(unsigned method, const struct kv_args *a)
{
	struct mp_span body = a->key;
	struct fsm_digest key, value;
	uint64_t n[6];

	if ((method & (KV_LOCK_COMMANDS | KV_COMPACT | KV_ALARM_COMMANDS)) != 0)
		return lockmethods_fingerprint(method, a);
	if (method == KV_DELETE)
		body = mp_span(a->keys.p, a->keys_len);
	else if (method == KV_TXN)
		body = mp_span(a->txn.p, a->txn_len);
	key = digest_of(body.p, body.len);
	value = digest_of(a->value.p, a->value.len);
	if (method == KV_APPEND)
		value = digest_of(a->keys.p, a->keys_len);
	n[0] = method;
	n[1] = key.lo;
	n[2] = value.lo;
	n[3] = (uint64_t)a->increment;
	n[4] = a->append;
	n[5] = 0;
	return digest_of_u64(n, 6).lo;
}

static enum wire_status
apply_in_session(struct fsm *f, unsigned method, const struct kv_args *a,
    struct mp_buf *reply, struct wire_error *err)
{
	uint64_t fingerprint = request_fingerprint(method, a);
	struct sessions *t = &f->sessions;
	struct wire_error why = {0};
	enum wire_status st = WIRE_OK;
	size_t reply_max = reply == NULL ? SESSION_FULL_TXN_MAX : SIZE_MAX;
	const struct session_args options = {
	    .given = SESSION_HAS_ID | SESSION_HAS_SEQ |
		     ((a->given & KV_OPT_SINCE) != 0 ? SESSION_HAS_SINCE : 0),
	    .session = a->session,
	    .seq = a->seq,
	    .ack = a->ack,
	    .since = a->since};
	struct session *s;

	if (!session_begin(
		t, f->time, &options, fingerprint, &s, reply, err, &st))
		return st;
	/* Do not store this refusal, so that the client can send the same write
	 * with a new guard. */
	st = check_guard_auth(f, &a->guard, err);
	if (st != WIRE_OK)
		return st;
	st = apply_method(f, method, a, &t->reply, reply_max, &why);
	t->is_cut = method == KV_TXN && t->reply.len > reply_max;
	if (st == WIRE_BUG ||
	    !session_end(t, s, &options, fingerprint, st, &why))
		return kvargs_no_memory(err);
	if (st != WIRE_OK) {
		if (err != NULL)
			*err = why;
	} else if (reply != NULL) {
		mp_put_raw(reply, t->reply.data, t->reply.len);
	}
	return st;
}

static enum wire_status
kv_apply(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	enum wire_status st;
	struct kv_args a;
	unsigned method;

	st = advance_time(f, c->index, c->stamp);
	if (st != WIRE_OK)
		return kvargs_no_memory(err);
	if (mp_span_eq(c->method, FSM_TICK)) {
		if (reply != NULL)
			mp_put_nil(reply);
		return WIRE_OK;
	}
	if (mp_span_eq(c->method, FSM_RULES))
		return level_apply(f, c->params, err);
	st = read_command(c, &method, &a, err);
	if (st != WIRE_OK)
		return st;
	if (f->rules.unstarted)
		return kvargs_fail(
		    err, WIRE_BUSY, "the restored cluster has not started yet");
	/* This should not happen, because every version of raftd refuses to log
	 * a command until the cluster has the required level. */
	if (a.level > f->rules.level)
		return kvargs_fail(err, WIRE_USAGE,
		    "the command needs feature level %u", a.level);
	if ((a.given & KV_OPT_SESSION) != 0)
		return apply_in_session(f, method, &a, reply, err);
	st = check_guard_auth(f, &a.guard, err);
	if (st != WIRE_OK)
		return st;
	return apply_method(f, method, &a, reply, SIZE_MAX, err);
}

static enum wire_status
kv_check_guard(
    struct fsm *f, const struct fsm_command *c, struct wire_error *err)
{
	struct kv_args a;
	unsigned method;
	struct guard g;

	if (guard_read(c->guard, &g) < 0)
		return kvargs_fail(err, WIRE_USAGE, "the guard is invalid");
	if (check_guard_auth(f, &g, err) == WIRE_OK ||
	    (read_command(c, &method, &a, NULL) == WIRE_OK &&
		(a.given & KV_OPT_SESSION) != 0 &&
		sessions_have_outcome(&f->sessions, a.session, a.seq)))
		return WIRE_OK;
	return WIRE_CONDITION;
}

static uint64_t
kv_auth_rev(const struct fsm *f)
{
	return f->auth_rev;
}

void
kv_prefetch(const struct fsm *f, const struct mp_span *payloads, unsigned count)
{
	struct mp_span keys[KV_PREFETCH_MAX], method;
	unsigned found = 0;
	uint32_t params;

	static_assert(
	    KV_PREFETCH_MAX <= TREE_PREFETCH_MAX, "one call is enough");
	assert(count <= KV_PREFETCH_MAX);
	for (unsigned i = 0; i < count; i++) {
		struct mp_cur c = mp_cur_span(payloads[i]);

		if (mp_read_bytes(&c, &method) == 0 &&
		    mp_read_array(&c, &params) == 0 &&
		    mp_read_bytes(&c, &keys[found]) == 0)
			found++;
	}
	tree_prefetch(&f->tree, keys, found);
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
		return kvargs_fail(err,
		    mp_span_eq(a->read, "stale") ? WIRE_BUSY : WIRE_USAGE,
		    "revision %llu does not exist yet, the latest is %llu",
		    (unsigned long long)a->rev, (unsigned long long)f->rev);
	return WIRE_OK;
}

static void
query_get(const struct fsm *f, const struct kv_args *a, struct mp_buf *reply)
{
	struct tree_path path;
	const struct record *r = NULL;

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
}

static enum wire_status
kv_query(struct fsm *f, struct mp_span name, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	uint32_t level;
	unsigned method = find_method(name, &level);
	enum wire_status st;
	struct kv_args a;

	if ((method & KV_QUERIES) == 0)
		return no_method(name, err);
	st = kvargs_read((enum kv_method)method, params, &a, err);
	if (st != WIRE_OK)
		return st;
	if ((method & KV_LOCK_QUERIES) != 0)
		return lockmethods_query(
		    f, (enum kv_method)method, &a, reply, err);
	if (method == KV_HASH)
		a.rev = a.number;
	st = check_rev(f, &a, err);
	if (st != WIRE_OK)
		return st;
	if (method == KV_LIST)
		return kvlist_query(f, &a, reply, err);
	if (method == KV_HASH)
		return keys_hash_query(f, a.rev, reply, err);
	if (method == KV_ALARM_LIST)
		alarm_list(f, a.number, reply);
	else
		query_get(f, &a, reply);
	return WIRE_OK;
}

static void
kv_allow(struct fsm *f, uint64_t scans)
{
	progress_set_limit(f->progress, scans);
}

static uint64_t
kv_rev(const struct fsm *f)
{
	return f->rev;
}

static uint64_t
kv_applied(const struct fsm *f)
{
	return f->applied;
}

static uint64_t
kv_time(const struct fsm *f)
{
	return f->time;
}

static struct fsm_rules
kv_rules(const struct fsm *f)
{
	return f->rules;
}

static uint64_t
kv_weight(const struct fsm *f)
{
	return f->history.weight;
}

static uint64_t
kv_due(const struct fsm *f)
{
	return f->rules.unstarted ? UINT64_MAX : f->leases.due;
}

void
kv_stat(const struct fsm *f, struct kv_stat *s)
{
	s->keys = f->keys;
	s->bytes = f->bytes;
	s->history_revs = f->rev - f->floor;
	s->history_bytes = f->history.bytes;
	s->time = f->time;
}

const struct fsm_ops kv_ops = {
    .name = "kv",
    .keeps_time = true,
    .methods = kv_methods,
    .new = kvstore_new,
    .free = kvstore_free,
    .admit = kv_admit,
    .rules = kv_rules,
    .used = quota_used,
    .keep = kvstore_set_history,
    .ids_left = quota_ids_left,
    .accept = kv_accept,
    .apply = kv_apply,
    .check_guard = kv_check_guard,
    .auth_rev = kv_auth_rev,
    .advance = advance_time,
    .query = kv_query,
    .allow = kv_allow,
    .watch = watch_query,
    .watch_args = watch_args,
    .since = kvstore_since,
    .event = watch_event,
    .put_event = watch_put_event,
    .floor = watch_floor,
    .resume = watch_resume,
    .weight = kv_weight,
    .wait = lockmethods_wait,
    .waits = lockmethods_wait_counter,
    .visit_client_lease = lockmethods_visit_lease,
    .due = kv_due,
    .digest = kvstore_digest,
    .rev = kv_rev,
    .applied = kv_applied,
    .time = kv_time,
    .image = kvsave_begin,
    .image_read = kvsave_read,
    .image_end = kvsave_end,
    .save = kvsave_all,
    .load = kvload,
};
