/*
 * kvargs.c - parse and check the parameters of the key-value store's methods.
 *
 * A new option needs a row here, or in streamargs.c for stream groups, a new
 * feature level, and an entry in the manual.  If it names a key or a lease, add
 * it to the method's report (raftd/fsm/report.h).
 */
#include "raftd/fsm/kv/args/kvargs.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftd/fsm/fsm.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/store/lock.h"
#include "raftd/fsm/session.h"

#define FOR(...) ((const enum kv_method[]){__VA_ARGS__, KV_NO_METHOD})
#define JOB_COMMANDS KV_JOB_TAKE, KV_JOB_RENEW, KV_JOB_END
#define BATCH_LEASES_MAX 1000 /* limits the work of one entry */

enum option_type {
	OPT_BOOL,
	OPT_U64,
	OPT_KEY,
	OPT_VALUE,
	OPT_NAME,
	OPT_SORT,
	OPT_SKIP,
};

/*
 * Options and the feature level that each of them needs.  A server with an
 * older release stops when it finds an unknown option in an entry.  Therefore a
 * new option needs a new level (feature_level.h).  The level is 0 if the floor
 * allows the option, and for options of queries, which are not in the log.
 */
static const struct option {
	uint32_t level;
	const char *name;
	const enum kv_method *methods; /* methods that accept it */
	enum option_type type;
	size_t given_at, at; /* offsets of its flag and of its value */
} options[] = {
#define GIVEN(field) offsetof(struct kv_args, has.field)
#define AT(field) GIVEN(field), offsetof(struct kv_args, field)
    /* Session options.  All commands accept them. */
    {0, "session", FOR(KV_COMMANDS), OPT_NAME, AT(session)},
    {0, "seq", FOR(KV_COMMANDS), OPT_U64, AT(seq)},
    {0, "ack", FOR(KV_COMMANDS), OPT_U64, AT(ack)},
    {0, "since", FOR(KV_COMMANDS, KV_WATCH, KV_LOCK_WAIT), OPT_U64, AT(since)},
    {0, "if_absent", FOR(KV_PUT), OPT_BOOL, AT(if_absent)},
    {0, "if_rev", FOR(KV_PUT, KV_DELETE, KV_INCR, KV_ACCESS), OPT_U64,
	AT(if_rev)},
    {0, "if_value", FOR(KV_PUT), OPT_VALUE, AT(if_value)},
    {FSM_LEVEL_ORDER, "if_seq", FOR(KV_DELETE, KV_APPEND, KV_TXN), OPT_U64,
	AT(if_seq)},
    {0, "if_changed", FOR(KV_PUT), OPT_BOOL, AT(if_changed)},
    {0, "append", FOR(KV_PUT), OPT_BOOL, AT(append)},
    {0, "prev", FOR(KV_PUT, KV_DELETE, KV_WATCH), OPT_BOOL, AT(prev)},
    {0, "from", FOR(KV_LIST, KV_RANGE), OPT_KEY, AT(from)},
    {0, "to", FOR(KV_LIST, KV_RANGE), OPT_KEY, AT(to)},
    {0, "after", FOR(KV_LIST, KV_LOCK_LIST, KV_JOB_QUEUES, KV_USAGE), OPT_KEY,
	AT(after)},
    {0, "limit",
	FOR(KV_LIST, KV_RANGE, KV_WATCH, KV_LEASE_LIST, KV_LOCK_LIST,
	    KV_JOB_QUEUES),
	OPT_U64, AT(limit)},
    {0, "reverse", FOR(KV_LIST, KV_RANGE), OPT_BOOL, AT(reverse)},
    {0, "sort", FOR(KV_LIST, KV_RANGE), OPT_SORT, AT(sort)},
    {0, "min_mod_rev", FOR(KV_LIST, KV_RANGE), OPT_U64, AT(min_mod_rev)},
    {0, "max_mod_rev", FOR(KV_LIST, KV_RANGE), OPT_U64, AT(max_mod_rev)},
    {0, "min_create_rev", FOR(KV_LIST, KV_RANGE), OPT_U64, AT(min_create_rev)},
    {0, "max_create_rev", FOR(KV_LIST, KV_RANGE), OPT_U64, AT(max_create_rev)},
    {0, "rev", FOR(KV_LIST, KV_GET), OPT_U64, AT(rev)},
    {0, "keys_only", FOR(KV_LIST, KV_RANGE), OPT_BOOL, AT(keys_only)},
    {0, "count", FOR(KV_LIST, KV_RANGE), OPT_BOOL, AT(count)},
    {0, "slice", FOR(KV_LIST), OPT_BOOL, AT(slice)},
    {0, "read", FOR(KV_QUERIES), OPT_KEY, AT(read)},
    {0, "max_stale", FOR(KV_LIST, KV_GET, KV_USAGE, KV_TXN_READ), OPT_SKIP,
	GIVEN(max_stale), 0},
    {0, "state", FOR(KV_GET), OPT_BOOL, AT(state)},
    {0, "group", FOR(KV_COMMANDS, KV_QUERIES, KV_WATCH, KV_LOCK_WAIT), OPT_SKIP,
	GIVEN(group), 0},
    {0, "progress", FOR(KV_WATCH), OPT_U64, AT(progress)},
    {0, "offset", FOR(KV_WATCH), OPT_U64, AT(offset)},
    {0, "prefix", FOR(KV_WATCH), OPT_BOOL, AT(prefix)},
    {0, "state", FOR(KV_WATCH), OPT_BOOL, AT(state)},
    {0, "stale", FOR(KV_WATCH), OPT_BOOL, AT(stale)},
    {0, "checkpoints", FOR(KV_WATCH), OPT_BOOL, AT(checkpoints)},
    {0, "prev_optional", FOR(KV_WATCH), OPT_BOOL, AT(prev_optional)},
    {0, "from", FOR(KV_WATCH), OPT_KEY, AT(from)},
    {0, "to", FOR(KV_WATCH), OPT_KEY, AT(to)},
    {0, "wait", FOR(KV_WATCH, KV_LOCK_WAIT, KV_JOB_TAKE), OPT_U64, AT(wait)},
    {0, "lease", FOR(KV_PUT, KV_LOCK, KV_UNLOCK, KV_LOCK_WAIT), OPT_U64,
	AT(lease)},
    {0, "lease", FOR(KV_LEASE_GRANT), OPT_U64, AT(lease)},
    {0, "ttl", FOR(KV_PUT, KV_APPEND, KV_LOCK, KV_JOB_TAKE, KV_JOB_END),
	OPT_U64, AT(ttl)},
    {0, "if_lock", FOR(KV_PUT, KV_DELETE, KV_INCR, KV_APPEND), OPT_KEY,
	AT(if_lock)},
    {0, "if_token", FOR(KV_PUT, KV_DELETE, KV_INCR, KV_APPEND), OPT_U64,
	AT(if_token)},
    {0, "slots", FOR(KV_LOCK), OPT_U64, AT(slots)},
    {0, "shared", FOR(KV_LOCK), OPT_BOOL, AT(shared)},
    {0, "queue", FOR(KV_LOCK), OPT_BOOL, AT(queue)},
    {0, "holder", FOR(KV_LOCK), OPT_KEY, AT(holder)},
    {0, "host", FOR(KV_LOCK), OPT_KEY, AT(host)},
    {0, "pid", FOR(KV_LOCK), OPT_U64, AT(pid)},
    {0, "order", FOR(KV_LOCK_WAIT), OPT_U64, AT(order)},
    {0, "changed", FOR(KV_LOCK_WAIT), OPT_U64, AT(changed)},
    {0, "claim", FOR(JOB_COMMANDS), OPT_KEY, AT(claim)},
    {0, "id", FOR(KV_JOB_RENEW, KV_JOB_END), OPT_KEY, AT(id)},
    {0, "attempts", FOR(KV_APPEND, KV_JOB_TAKE, KV_JOB_END), OPT_U64,
	AT(attempts)},
    {0, "delay", FOR(KV_APPEND, KV_JOB_END), OPT_U64, AT(delay)},
    {0, "drain", FOR(KV_JOB_TAKE), OPT_BOOL, AT(drain)},
    {0, "status", FOR(KV_JOB_END), OPT_U64, AT(status)},
    {0, "next", FOR(KV_JOB_END), OPT_KEY, AT(next)},
    {0, "override", FOR(KV_JOB_TAKE, KV_JOB_END), OPT_BOOL, AT(override)},
    {0, "max_running", FOR(KV_JOB_TAKE, KV_JOB_END), OPT_U64, AT(max_running)},
    {0, "final", FOR(KV_JOB_END), OPT_BOOL, AT(final)},
    {0, "from_token", FOR(KV_LOCK_LIST), OPT_U64, AT(from_token)},
    {0, "depth", FOR(KV_USAGE), OPT_U64, AT(depth)},
    {0, "separator", FOR(KV_USAGE), OPT_KEY, AT(separator)},
#undef AT
#undef GIVEN
};

#define OPTIONS (sizeof(options) / sizeof(options[0]))

static enum wire_status
too_long(struct wire_error *err, const char *what, size_t len, size_t max)
{
	return kvargs_fail(err, WIRE_TOO_LARGE,
	    "%s too long: %zu bytes, the limit is %zu", what, len, max);
}

static enum wire_status
check_key(
    struct mp_span key, size_t min, const char *what, struct wire_error *err)
{
	if (key.len < min)
		return kvargs_fail(err, WIRE_USAGE, "%s is empty", what);
	if (key.len > WIRE_KEY_LEN_MAX)
		return too_long(err, what, key.len, WIRE_KEY_LEN_MAX);
	return WIRE_OK;
}

enum wire_status
kvargs_key(struct mp_cur *c, size_t min, const char *what, struct mp_span *key,
    struct wire_error *err)
{
	if (mp_read_bytes(c, key) < 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "%s must be str or bin", what);
	return check_key(*key, min, what, err);
}

enum wire_status
kvargs_value(struct mp_cur *c, const char *what, struct mp_span *value,
    struct wire_error *err)
{
	if (mp_read_bytes(c, value) < 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "%s must be str or bin", what);
	if (value->len > WIRE_VALUE_LEN_MAX)
		return too_long(err, what, value->len, WIRE_VALUE_LEN_MAX);
	return WIRE_OK;
}

static bool
is_among(enum kv_method method, const enum kv_method *list)
{
	const enum kv_method section = method > KV_COMMANDS  ? KV_COMMANDS
				       : method > KV_QUERIES ? KV_QUERIES
							     : method;

	while (*list != KV_NO_METHOD && *list != method && *list != section)
		list++;
	return *list != KV_NO_METHOD;
}

static const struct option *
find_option(enum kv_method method, struct mp_span name)
{
	const struct option *o;

	if (name.len == 0)
		return NULL;
	for (o = options; o < options + OPTIONS; o++)
		if (o->name[0] == (char)name.p[0] &&
		    mp_span_eq(name, o->name) && is_among(method, o->methods))
			return o;
	return NULL;
}

static int
read_sort(struct mp_cur *c, enum kv_sort *sort)
{
	static const char *const names[] = {
	    [KV_SORT_KEY] = "key",
	    [KV_SORT_VERSION] = "version",
	    [KV_SORT_CREATE_REV] = "create_rev",
	    [KV_SORT_MOD_REV] = "mod_rev",
	    [KV_SORT_VALUE] = "value",
	};
	struct mp_span word;

	if (mp_read_bytes(c, &word) < 0)
		return -1;
	for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (mp_span_eq(word, names[i])) {
			*sort = (enum kv_sort)i;
			return 0;
		}
	return -1;
}

/* Read the value of an option into its member of struct kv_args. */
static enum wire_status
read_option_value(struct mp_cur *c, const struct option *o, struct kv_args *a,
    struct wire_error *err)
{
	uint8_t *to = (uint8_t *)a + o->at;
	enum wire_status st;
	enum kv_sort sort;
	struct mp_span s;
	uint64_t n;
	bool b;

	switch (o->type) {
	case OPT_BOOL:
		if (mp_read_bool(c, &b) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "option '%s' must be true or false", o->name);
		memcpy(to, &b, sizeof(b));
		break;
	case OPT_U64:
		if (mp_read_u64(c, &n) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "option '%s' must be a non-negative integer",
			    o->name);
		memcpy(to, &n, sizeof(n));
		break;
	case OPT_KEY:
	case OPT_VALUE:
		st = o->type == OPT_KEY ? kvargs_key(c, 0, o->name, &s, err)
					: kvargs_value(c, o->name, &s, err);
		if (st != WIRE_OK)
			return st;
		memcpy(to, &s, sizeof(s));
		break;
	case OPT_NAME:
		if (mp_read_bytes(c, &s) < 0 || s.len == 0 ||
		    s.len > SESSION_ID_LEN_MAX)
			return kvargs_fail(err, WIRE_USAGE,
			    "option '%s' must be a string of 1 to %u bytes",
			    o->name, (unsigned)SESSION_ID_LEN_MAX);
		memcpy(to, &s, sizeof(s));
		break;
	case OPT_SORT:
		if (read_sort(c, &sort) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "option '%s' must be one of: key, version, "
			    "create_rev, mod_rev, value",
			    o->name);
		memcpy(to, &sort, sizeof(sort));
		break;
	case OPT_SKIP:
		if (mp_skip(c) < 0)
			return kvargs_fail(
			    err, WIRE_USAGE, "option %s is truncated", o->name);
		break;
	}
	*((uint8_t *)a + o->given_at) = true;
	a->own_options += o->methods[0] != KV_COMMANDS;
	if (o->level > a->level)
		a->level = o->level;
	return WIRE_OK;
}

const char *
kvargs_option_name(size_t i, uint32_t *level)
{
	if (i >= OPTIONS)
		return NULL;
	*level = options[i].level;
	return options[i].name;
}

bool
kvargs_option_is_for(size_t i, enum kv_method method)
{
	return is_among(method, options[i].methods);
}

bool
kvargs_has_option(enum kv_method method, struct mp_span option)
{
	return find_option(method, option) != NULL;
}

enum wire_status
kvargs_read_option(enum kv_method method, struct mp_span option,
    struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	return read_option_value(c, find_option(method, option), a, err);
}

static enum wire_status
read_kv_options(struct mp_cur *c, enum kv_method method, struct kv_args *a,
    struct wire_error *err)
{
	const struct option *o;
	struct mp_span name;
	enum wire_status st;
	uint32_t count, i;
	bool seen[OPTIONS] = {false};

	if (mp_read_map(c, &count) < 0)
		return kvargs_fail(err, WIRE_USAGE, "options must be a map");
	for (i = 0; i < count; i++) {
		if (mp_read_bytes(c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "the name of an option must be str or bin");
		o = find_option(method, name);
		if (o == NULL)
			return kvargs_fail_for(err, WIRE_USAGE,
			    mp_span_eq(name, "partition")
				? WIRE_REASON_OTHER_KIND
				: WIRE_REASON_UNKNOWN,
			    "no such option: '%.*s'",
			    (int)(name.len < 64 ? name.len : 64),
			    (const char *)name.p);
		if (seen[o - options])
			return kvargs_fail(err, WIRE_USAGE,
			    "option '%s' is given twice", o->name);
		seen[o - options] = true;
		if (mp_read_nil(c) == 0) {
			/*
			 * Ignore an option with the value nil.  kv_accept()
			 * refuses a nil condition, but earlier releases wrote
			 * such conditions to the log.
			 */
			if (strncmp(o->name, "if_", 3) == 0)
				a->nil_condition = o->name;
			if (o->level > a->level)
				a->level = o->level;
			continue;
		}
		st = read_option_value(c, o, a, err);
		if (st != WIRE_OK)
			return st;
	}
	return WIRE_OK;
}

/* Read the keys for the method `delete`: one key or an array. */
static enum wire_status
read_delete_keys(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	struct mp_span key;
	enum wire_status st;
	uint32_t i;

	a->key_count = 1;
	if (mp_peek(c) == MP_ARRAY) {
		if (mp_read_array(c, &a->key_count) < 0)
			return kvargs_fail(
			    err, WIRE_USAGE, "the array of keys is truncated");
		if (a->key_count == 0)
			return kvargs_fail(
			    err, WIRE_USAGE, "the array of keys is empty");
		if (a->key_count > KV_DELETE_KEYS_MAX)
			return kvargs_fail(err, WIRE_TOO_LARGE,
			    "too many keys: %u, the limit is %u", a->key_count,
			    (unsigned)KV_DELETE_KEYS_MAX);
	}
	a->keys = *c;
	for (i = 0; i < a->key_count; i++) {
		st = kvargs_key(c, 1, "key", &key, err);
		if (st != WIRE_OK)
			return st;
	}
	a->keys_len = (size_t)(c->p - a->keys.p);
	return WIRE_OK;
}

/* Read a topic and its values, or a queue and the IDs of jobs. */
static enum wire_status
read_values(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	struct mp_span value;
	enum wire_status st = kvargs_key(c, 1, "key", &a->key, err);

	if (st != WIRE_OK)
		return st;
	if (a->key.len > KV_TOPIC_LEN_MAX)
		return too_long(err, "topic", a->key.len, KV_TOPIC_LEN_MAX);
	if (mp_read_array(c, &a->key_count) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    a->method == KV_APPEND
			? "the values to append must be given as an array"
			: "the IDs must be given as an array");
	if (a->key_count == 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "the array of values is empty");
	if (a->key_count > KV_APPEND_VALUES_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too many values: %u, the limit is %u", a->key_count,
		    (unsigned)KV_APPEND_VALUES_MAX);
	a->keys = *c;
	for (uint32_t i = 0; i < a->key_count; i++) {
		st = kvargs_value(c, "value", &value, err);
		if (st != WIRE_OK)
			return st;
	}
	a->keys_len = (size_t)(c->p - a->keys.p);
	return WIRE_OK;
}

static enum wire_status
read_nothing(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	(void)c, (void)a, (void)err;
	return WIRE_OK;
}

static enum wire_status
read_first_number(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	if (mp_read_u64(c, &a->number) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "the first parameter must be a non-negative integer");
	return WIRE_OK;
}

/* Read one lease ID, or an array of IDs into kv_args.keys and key_count. */
static enum wire_status
read_leases(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	uint64_t id;

	if (mp_peek(c) != MP_ARRAY)
		return read_first_number(c, a, err);
	if (mp_read_array(c, &a->key_count) < 0 || a->key_count == 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "the array of leases is empty");
	if (a->key_count > BATCH_LEASES_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too many leases: %u, the limit is %u", a->key_count,
		    (unsigned)BATCH_LEASES_MAX);
	a->keys = *c;
	for (uint32_t i = 0; i < a->key_count; i++)
		if (mp_read_u64(c, &id) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "a lease ID must be a non-negative integer");
	return WIRE_OK;
}

static enum wire_status
read_one_key(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	return kvargs_key(c, 1, "key", &a->key, err);
}

static enum wire_status
read_prefix(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	return kvargs_key(c, 0, "prefix", &a->key, err);
}

static enum wire_status
read_watched(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	return kvargs_key(c, 0, "key", &a->key, err);
}

static enum wire_status
read_key_value(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	enum wire_status st = read_one_key(c, a, err);

	return st != WIRE_OK ? st : kvargs_value(c, "value", &a->value, err);
}

static enum wire_status
read_increment(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	enum wire_status st = read_one_key(c, a, err);

	if (st == WIRE_OK && mp_read_i64(c, &a->increment) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "the increment must be a signed 64-bit integer");
	return st;
}

const struct kv_parser kvargs_nothing = {0, read_nothing};
const struct kv_parser kvargs_one_key = {1, read_one_key};
const struct kv_parser kvargs_keys = {1, read_delete_keys};
const struct kv_parser kvargs_prefix = {1, read_prefix};
const struct kv_parser kvargs_watched = {1, read_watched};
const struct kv_parser kvargs_key_value = {2, read_key_value};
const struct kv_parser kvargs_increment = {2, read_increment};
const struct kv_parser kvargs_values = {2, read_values};
const struct kv_parser kvargs_number = {1, read_first_number};
const struct kv_parser kvargs_leases = {1, read_leases};

static enum wire_status
check_session(const struct kv_args *a, struct wire_error *err)
{
	if (!a->has.session)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'seq', 'ack' and 'since' require option "
		    "'session'");
	if (!a->has.seq || a->seq == 0 || a->seq > INT64_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'session' requires option 'seq', an integer from 1 "
		    "to 2^63-1");
	if (a->ack > a->seq)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'ack' must not be greater than option 'seq'");
	return WIRE_OK;
}

static enum wire_status
check_ttl(uint64_t ttl, struct wire_error *err)
{
	if (ttl == 0 || ttl > LEASE_TTL_MAX_MS)
		return kvargs_fail(err, WIRE_USAGE,
		    "the time to live must be 1 to %llu ms",
		    (unsigned long long)LEASE_TTL_MAX_MS);
	return WIRE_OK;
}

/* Check the options that concern leases and locks. */
static enum wire_status
check_lock_options(
    enum kv_method method, const struct kv_args *a, struct wire_error *err)
{
	if (method == KV_LEASE_GRANT && check_ttl(a->number, err) != WIRE_OK)
		return WIRE_USAGE;
	if (method == KV_LEASE_GRANT && a->has.lease &&
	    (a->lease == 0 || a->lease > INT64_MAX))
		return kvargs_fail(err, WIRE_USAGE,
		    "a lease ID must be an integer from 1 to 2^63-1");
	if (a->has.ttl && check_ttl(a->ttl, err) != WIRE_OK)
		return WIRE_USAGE;
	if (a->has.lease == a->has.ttl && (a->has.ttl || method == KV_LOCK))
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'lease' and 'ttl' cannot be combined; a lock "
		    "requires one of them");
	if (method == KV_UNLOCK && !a->has.lease)
		return kvargs_fail(
		    err, WIRE_USAGE, "method 'unlock' requires option 'lease'");
	if (a->has.if_lock != a->has.if_token)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'if_lock' and 'if_token' must be given together");
	if (a->has.slots &&
	    (a->shared || a->slots == 0 || a->slots >= LOCK_SHARED))
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'slots' must be 1 to 2^32-2 and cannot be combined "
		    "with option 'shared'");
	if (a->holder.len > LOCK_HOLDER_LEN_MAX)
		return too_long(
		    err, "holder", a->holder.len, LOCK_HOLDER_LEN_MAX);
	if (a->host.len > LOCK_HOST_LEN_MAX)
		return too_long(err, "host", a->host.len, LOCK_HOST_LEN_MAX);
	return WIRE_OK;
}

static enum wire_status
check_job_name(struct mp_span name, const char *option, struct wire_error *err)
{
	if (job_key_is_name(name))
		return WIRE_OK;
	return kvargs_fail(err, WIRE_USAGE,
	    "option '%s' must be 1 to %u bytes without a NUL", option,
	    (unsigned)JOB_NAME_MAX);
}

static enum wire_status
check_job_options(
    enum kv_method method, const struct kv_args *a, struct wire_error *err)
{
	struct mp_span queue;

	if (a->delay > LEASE_TTL_MAX_MS || a->attempts > FSM_NUMBER_MAX ||
	    (a->status > UINT32_MAX && a->status != KV_NO_STATUS))
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'delay', 'attempts' or 'status' is too large");
	if (method == KV_APPEND && a->delay > 0 && a->ttl > 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'delay' and 'ttl' cannot be combined");
	if (method == KV_APPEND)
		return (a->delay == 0 && a->attempts == 0) ||
			       job_key_read_topic(a->key, &queue)
			   ? WIRE_OK
			   : kvargs_fail(err, WIRE_USAGE,
				 "options 'delay' and 'attempts' require a "
				 "topic of the form jobs/QUEUE/open");
	if ((method == KV_JOB_TAKE || a->next.len > 0) && a->ttl == 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "taking a job requires option 'ttl'");
	if (check_job_name(a->claim, "claim", err) != WIRE_OK ||
	    (method != KV_JOB_TAKE &&
		check_job_name(a->id, "id", err) != WIRE_OK) ||
	    (a->next.len > 0 &&
		check_job_name(a->next, "next", err) != WIRE_OK))
		return WIRE_USAGE;
	return WIRE_OK;
}

enum wire_status
kvargs_check_range(const struct kv_args *a, struct wire_error *err)
{
	const unsigned max =
	    a->method == KV_LIST && a->keys_only && a->sort == KV_SORT_KEY
		? KV_LIST_KEYS_MAX
		: WIRE_LIST_LIMIT_MAX;

	if (a->has.limit && (a->limit == 0 || a->limit > max))
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'limit' must be from 1 to %u", max);
	if (a->slice && a->count)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'slice' and 'count' cannot be combined");
	if (a->sort != KV_SORT_KEY && a->has.after && !a->slice)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'after' requires a list that is sorted by key");
	return WIRE_OK;
}

/* Check combinations of options. */
static enum wire_status
check_combinations(
    enum kv_method method, const struct kv_args *a, struct wire_error *err)
{
	if (method > KV_COMMANDS && method != KV_TXN &&
	    check_lock_options(method, a, err) != WIRE_OK)
		return err == NULL ? WIRE_USAGE : err->status;
	if (is_among(method, FOR(JOB_COMMANDS, KV_APPEND)) &&
	    check_job_options(method, a, err) != WIRE_OK)
		return WIRE_USAGE;
	if (method > KV_COMMANDS &&
	    (a->has.session || a->has.seq || a->has.ack || a->has.since) &&
	    check_session(a, err) != WIRE_OK)
		return WIRE_USAGE;
	if (a->has.if_seq && !a->has.session)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'if_seq' requires option 'session'");
	if (method == KV_DELETE && a->key_count > 1 &&
	    (a->has.if_rev || a->prev))
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'if_rev' and 'prev' cannot be used with more than "
		    "one key");
	if (method == KV_LEASE_RENEW && a->key_count > 0 && a->has.session)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'session' cannot be used with an array of leases");
	if (method == KV_WATCH && a->key.len == 0 && !a->prefix)
		return kvargs_fail(err, WIRE_USAGE, "key is empty");
	return kvargs_check_range(a, err);
}

enum wire_status
kvargs_read(enum kv_method method, const struct kv_parser *parser,
    struct mp_span params, struct kv_args *a, struct wire_error *err)
{
	uint32_t min = parser->count, count;
	struct mp_cur c = mp_cur_span(params);
	enum wire_status st;

	memset(a, 0, sizeof(*a));
	a->method = method;
	a->queue = true;
	a->status = KV_NO_STATUS;
	if (mp_read_array(&c, &count) < 0)
		return kvargs_fail(err, WIRE_USAGE, "params must be an array");
	if (count < min || count > min + 1)
		return kvargs_fail(err, WIRE_USAGE,
		    "wrong number of parameters: expected %u plus an optional "
		    "map of options, got %u",
		    min, count);
	st = parser->read(&c, a, err);
	if (st == WIRE_OK && count > min && mp_read_nil(&c) < 0)
		st = read_kv_options(&c, method, a, err);
	if (st != WIRE_OK)
		return st;
	if (!mp_done(&c))
		return kvargs_fail(
		    err, WIRE_USAGE, "unexpected bytes after the parameters");
	return check_combinations(method, a, err);
}
