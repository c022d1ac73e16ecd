/*
 * guard.c - read and write the guard of a request.
 *
 * A guarded request has the result of its method.  The guard is a map of these
 * optional fields:
 *
 *   auth
 *	If REGISTRY_AUTH has another mod_rev, the error is CONDITION with the
 *	reason GUARD, and the request was not applied.  A server that has not
 *	reached this revision yet serves its older data.
 *   leases
 *	An array with a set of ranges; raftd may add a second set.  A set is an
 *	array [from, to, from, to, ...] of ascending, disjoint ranges.  If a
 *	lease of the request holds a key or lock outside a set, the error is
 *	DENIED.  This applies to put, lock, lease.renew, lease.revoke,
 *	lease.show, and all puts in a transaction.
 *   partial
 *	If true, that error is BUSY, because the sender has more ranges.
 *   occupied
 *	If true, a lease without keys and locks is also refused.
 *
 * The stored outcome of a session takes precedence over the guard.  The reason
 * GUARD does not count as an outcome, so the client can repeat the write with a
 * new guard.  The methods that change members, leadership or snapshots check a
 * guard only on arrival.
 */
#include "raftctl/lib/wire/guard.h"

#include <stdlib.h>

static bool
ends_after(const struct guard_range *r, struct mp_span key)
{
	return r->to.len == 0 || mp_span_compare(key, r->to) < 0;
}

/* ---- reading ----------------------------------------------------------- */

static bool
read_range(struct mp_cur *c, struct guard_range *r)
{
	return mp_read_bytes(c, &r->from) == 0 && mp_read_bytes(c, &r->to) == 0;
}

/* Read a set, and check that its ranges are ascending and disjoint. */
static bool
read_set(struct mp_cur *c, struct mp_span *set)
{
	const uint8_t *begin = c->p;
	struct guard_range r, last = {{NULL, 0}, {NULL, 0}};
	uint32_t bounds;

	if (mp_read_array(c, &bounds) < 0 || bounds % 2 != 0 ||
	    bounds / 2 > GUARD_RANGES_MAX)
		return false;
	for (uint32_t i = 0; i < bounds / 2; i++, last = r)
		if (!read_range(c, &r) || !ends_after(&r, r.from) ||
		    (i > 0 && ends_after(&last, r.from)))
			return false;
	*set = mp_span(begin, (size_t)(c->p - begin));
	return set->len <= GUARD_SET_LEN_MAX;
}

static bool
read_field(struct mp_cur *c, struct mp_span name, struct guard *g)
{
	if (mp_span_eq(name, "auth")) {
		g->has_auth = true;
		return mp_read_u64(c, &g->auth) == 0;
	}
	if (mp_span_eq(name, "partial"))
		return mp_read_bool(c, &g->is_partial) == 0;
	if (mp_span_eq(name, "occupied"))
		return mp_read_bool(c, &g->needs_content) == 0;
	if (!mp_span_eq(name, "leases") ||
	    mp_read_array(c, &g->set_count) < 0 ||
	    g->set_count > GUARD_SETS_MAX)
		return false;
	for (uint32_t i = 0; i < g->set_count; i++)
		if (!read_set(c, &g->set[i]))
			return false;
	return true;
}

#define FIELDS_MAX 4

int
guard_read(struct mp_span bytes, struct guard *out)
{
	struct mp_cur c = mp_cur_span(bytes);
	struct guard g = {0};
	struct mp_span name;
	uint32_t count = 0;

	if (bytes.len > 0 &&
	    (mp_read_map(&c, &count) < 0 || count > FIELDS_MAX))
		return -EPROTO;
	while (count-- > 0)
		if (mp_read_bytes(&c, &name) < 0 || !read_field(&c, name, &g))
			return -EPROTO;
	if (!mp_done(&c))
		return -EPROTO;
	*out = g;
	return 0;
}

int
guard_open(struct frame *f)
{
	struct mp_cur c = mp_cur_span(f->params);
	struct mp_span call, method, params;
	struct guard g;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count != 3)
		return -EPROTO;
	call = mp_span(c.p, (size_t)(c.end - c.p));
	if (mp_read_bytes(&c, &method) < 0 ||
	    mp_span_eq(method, GUARD_METHOD) || mp_peek(&c) != MP_ARRAY ||
	    mp_read_raw(&c, &params) < 0 ||
	    guard_read(guard_of_call(call, params), &g) < 0)
		return -EPROTO;
	f->method = method;
	f->params = params;
	f->call = call;
	return 0;
}

void
guard_unpack_set(struct mp_span bytes, struct guard_set *set)
{
	struct mp_cur c = mp_cur_span(bytes);
	uint32_t bounds;

	set->count = 0;
	if (mp_read_array(&c, &bounds) < 0)
		return;
	while (set->count < GUARD_RANGES_MAX &&
	       read_range(&c, &set->range[set->count]))
		set->count++;
}

bool
guard_set_covers(
    const struct guard_set *set, struct mp_span first, struct mp_span last)
{
	uint32_t low = 0, high = set->count;

	while (low < high) {
		uint32_t mid = low + (high - low) / 2;

		if (mp_span_compare(first, set->range[mid].from) < 0)
			high = mid;
		else
			low = mid + 1;
	}
	return low > 0 && ends_after(&set->range[low - 1], last);
}

bool
guard_set_contains(const struct guard_set *set, struct mp_span key)
{
	return guard_set_covers(set, key, key);
}

/* ---- writing ----------------------------------------------------------- */

void
guard_put(struct mp_buf *b, const struct guard *g)
{
	mp_put_map(b, (uint32_t)g->has_auth + (g->set_count > 0) +
			  g->is_partial + g->needs_content);
	if (g->has_auth)
		mp_put_kv_u64(b, "auth", g->auth);
	if (g->is_partial)
		mp_put_kv_bool(b, "partial", true);
	if (g->needs_content)
		mp_put_kv_bool(b, "occupied", true);
	if (g->set_count == 0)
		return;
	mp_put_str(b, "leases");
	mp_put_array(b, g->set_count);
	for (uint32_t i = 0; i < g->set_count; i++)
		mp_put_raw(b, g->set[i].p, g->set[i].len);
}

static int
compare_starts(const void *a, const void *b)
{
	const struct guard_range *x = a, *y = b;

	return mp_span_compare(x->from, y->from);
}

/* Merge sorted ranges that overlap or touch.  Return the new count. */
static size_t
merge_ranges(struct guard_range *r, size_t count)
{
	size_t n = 0;

	for (size_t i = 0; i < count; i++) {
		if (!ends_after(&r[i], r[i].from))
			continue;
		if (n == 0 || (r[n - 1].to.len > 0 &&
				  mp_span_compare(r[n - 1].to, r[i].from) < 0))
			r[n++] = r[i];
		else if (r[n - 1].to.len > 0 && ends_after(&r[i], r[n - 1].to))
			r[n - 1].to = r[i].to;
	}
	return n;
}

bool
guard_put_set(struct mp_buf *b, struct guard_range *r, size_t count)
{
	size_t before = b->len;

	if (count > 1)
		qsort(r, count, sizeof(*r), compare_starts);
	count = merge_ranges(r, count);
	if (count > GUARD_RANGES_MAX)
		return false;
	mp_put_array(b, (uint32_t)(2 * count));
	for (size_t i = 0; i < count; i++) {
		mp_put_bin(b, r[i].from.p, r[i].from.len);
		mp_put_bin(b, r[i].to.p, r[i].to.len);
	}
	if (b->len - before <= GUARD_SET_LEN_MAX)
		return true;
	b->len = before;
	return false;
}

/* Return true if the first range ends before the second. */
static bool
ends_first(const struct guard_range *a, const struct guard_range *b)
{
	return a->to.len > 0 && ends_after(b, a->to);
}

bool
guard_put_common(struct mp_buf *b, struct mp_span one, struct mp_span other)
{
	struct guard_range common[2 * GUARD_RANGES_MAX];
	struct guard_set x, y;
	size_t count = 0;

	guard_unpack_set(one, &x);
	guard_unpack_set(other, &y);
	for (uint32_t i = 0, j = 0; i < x.count && j < y.count; count++) {
		const struct guard_range *l = &x.range[i], *m = &y.range[j];

		/* guard_put_set() drops the ranges that are empty. */
		common[count].from =
		    compare_starts(l, m) > 0 ? l->from : m->from;
		common[count].to =
		    ends_first(l, m) ? x.range[i++].to : y.range[j++].to;
	}
	return guard_put_set(b, common, count);
}
