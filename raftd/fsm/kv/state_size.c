/*
 * state_size.c - the memory size of the state and of its parts, and the
 * commands that enlarge it.
 */
#include "raftd/fsm/kv/state_size.h"

#include "raftd/fsm/kv/store/range.h"

/*
 * Overhead of a record: its header, its entry in the tree, and the bytes that
 * malloc adds.
 *
 * The value was measured in an early release, with 10 million records.  Records
 * now have less than half of this overhead.  The value is unchanged, because a
 * cluster may still have servers that run that release.  A store that has
 * reached the size limit must also fit into the memory of those servers.
 */
#define KEY_OVERHEAD 96
/* Size of a lease in bytes, with its entries in both trees and one key. */
#define LEASE_COST 256

/*
 * Limits of one page of keys.usage, during which the server handles no other
 * request.  The bytes of the scanned keys count towards WIRE_LIST_BYTES_MAX.
 */
#define PAGE_KEYS_MAX 16384
#define PAGE_LEVELS_MAX 4096

uint64_t
quota_used(const struct fsm *f)
{
	return f->bytes + f->keys * KEY_OVERHEAD +
	       (f->leases.timer_count + f->leases.count) * LEASE_COST;
}

/* ---- the size of a prefix ------------------------------------------------ */

struct level {
	struct mp_span name;
	uint64_t keys, bytes, leases;
};

/* Return the key up to separator number a->depth, or else the whole key. */
static struct mp_span
get_level_name(const struct kv_args *a, struct mp_span key)
{
	const struct mp_span sep = a->separator;
	const uint8_t *p = key.p + a->key.len, *end = key.p + key.len;

	for (uint64_t left = a->depth; left > 0;) {
		p = memchr(p, sep.p[0], (size_t)(end - p));
		if (p == NULL || (size_t)(end - p) < sep.len)
			return key;
		if (memcmp(p, sep.p, sep.len) == 0) {
			p += sep.len;
			left--;
		} else {
			p++;
		}
	}
	return mp_span(key.p, (size_t)(p - key.p));
}

/*
 * Add a record to its level.  A lease counts with the first of its keys that
 * has the prefix, so that the result does not depend on any other key.
 */
static void
add_record(struct level *l, const struct record *r, struct mp_span prefix)
{
	const struct lease *lease = record_live_lease(r);
	const struct record *before;

	l->keys++;
	l->bytes += record_key_len(r) + record_value_len(r) + KEY_OVERHEAD;
	if (lease == NULL)
		return;
	before = lease_previous_key(r);
	if (before != NULL &&
	    tree_common_len(record_key_span(before), prefix) == prefix.len)
		return;
	l->bytes += LEASE_COST;
	l->leases += lease->kind == LEASE_OF_CLIENT;
}

static void
put_level(struct mp_buf *b, const struct level *l)
{
	mp_put_array(b, 4);
	mp_put_bin(b, l->name.p, l->name.len);
	mp_put_u64(b, l->keys);
	mp_put_u64(b, l->bytes);
	mp_put_u64(b, l->leases);
}

/*
 * Append the levels of one page, and return their number.  Set *last to the
 * last record of the page, or to NULL if no page follows.
 */
static uint32_t
put_levels(const struct fsm *f, const struct kv_args *a, struct mp_buf *b,
    const struct record **last)
{
	struct level l = {.keys = 0};
	const struct record *r;
	struct range_walk w;
	struct range g;
	uint32_t count = 0, keys = 0;
	size_t bytes = 0;

	range_init(&g, a, true);
	w = range_walk(f, &g, false, RANGE_NOW);
	while ((r = range_next(&w)) != NULL) {
		const struct mp_span name =
		    get_level_name(a, record_key_span(r));

		if (count == 0 || mp_span_compare(name, l.name) != 0) {
			if (count++ > 0)
				put_level(b, &l);
			l = (struct level){.name = name};
		}
		add_record(&l, r, a->key);
		bytes += record_key_len(r);
		if (++keys == PAGE_KEYS_MAX || count == PAGE_LEVELS_MAX ||
		    bytes >= WIRE_LIST_BYTES_MAX)
			break;
	}
	if (count > 0)
		put_level(b, &l);
	*last = r;
	return count;
}

/* Append the leases without keys, which belong only to the whole store. */
static void
put_keyless(const struct leases *t, bool is_whole_store, struct mp_buf *b)
{
	const uint64_t leases = t->count - t->with_keys[LEASE_OF_CLIENT],
		       timers = t->timer_count - t->with_keys[LEASE_TIMER];

	mp_put_kv_u64(b, "keyless_leases", is_whole_store ? leases : 0);
	mp_put_kv_u64(b, "keyless_bytes",
	    is_whole_store ? (leases + timers) * LEASE_COST : 0);
}

enum wire_status
quota_usage(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct mp_buf levels = {0};
	const struct record *last;
	uint32_t count;

	if (!a->has.depth)
		a->depth = 1;
	if (!a->has.separator)
		a->separator = mp_span("/", 1);
	if (a->depth > WIRE_DEPTH_MAX || a->separator.len == 0 ||
	    a->separator.len > WIRE_SEPARATOR_LEN_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'depth' must be at most %u, and option 'separator' "
		    "must have 1 to %u bytes",
		    WIRE_DEPTH_MAX, WIRE_SEPARATOR_LEN_MAX);
	count = put_levels(f, a, &levels, &last);
	if (levels.failed) {
		mp_buf_release(&levels);
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	}
	mp_put_map(reply, 6);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	put_keyless(&f->leases, a->key.len == 0, reply);
	if (last != NULL)
		mp_put_kv_bin(
		    reply, "after", record_key(last), record_key_len(last));
	else
		mp_put_kv_nil(reply, "after");
	mp_put_str(reply, "levels");
	mp_put_array(reply, count);
	mp_put_raw(reply, levels.data, levels.len);
	mp_buf_release(&levels);
	return WIRE_OK;
}

/* ---- commands that enlarge the state ------------------------------------- */

static bool txn_grows(struct mp_cur);

/*
 * Return true if a list of operations may increase the size of the state.  The
 * list has the form [{"put": ...}, {"txn": ...}, ...].
 *
 * NOTE: a list that occurs twice counts as empty.  Servers refuse such a
 * transaction before the log, but old logs must replay as before.
 */
static bool
list_grows(const struct mp_map *txn, const char *list)
{
	struct mp_span name;
	struct mp_cur c, args;
	uint32_t count, pairs;

	if (mp_get(txn, list, &c) < 0 || mp_read_array(&c, &count) < 0)
		return false;
	while (count-- > 0) {
		if (mp_read_map(&c, &pairs) < 0 || pairs != 1 ||
		    mp_read_bytes(&c, &name) < 0)
			return true; /* txn_parser refuses it */
		args = c;
		if (mp_skip(&c) < 0 || mp_span_eq(name, "put") ||
		    (mp_span_eq(name, "txn") && txn_grows(args)))
			return true;
	}
	return false;
}

/*
 * Return true if either branch of a transaction (`then` or `else`) may increase
 * the size of the state.  MP_DEPTH_MAX limits the recursion.
 */
static bool
txn_grows(struct mp_cur txn)
{
	struct mp_map m;

	return mp_read_mapping(&txn, &m) < 0 || list_grows(&m, "then") ||
	       list_grows(&m, "else");
}

bool
quota_txn_grows(const struct kv_args *a)
{
	return txn_grows(a->txn);
}

bool
quota_always_grows(const struct kv_args *a)
{
	(void)a;
	return true;
}

uint32_t
quota_ids_left(const struct fsm *f, struct mp_span id)
{
	return sessions_room(&f->sessions, id);
}
