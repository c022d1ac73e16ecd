/*
 * range.c - ranges of keys, defined by a prefix and two bounds.
 */
#include "raftd/fsm/kv/store/range.h"

#include <string.h>

#include "raftctl/lib/records/registry.h"

/*
 * If a count would scan more than RECOUNT_EACH changes,
 * range_old_count_continue() first tries to count the records of the range one
 * by one.  It gives up after RECOUNT_EACH records.
 */
#define RECOUNT_EACH 1024

static int
compare_spans(struct mp_span a, struct mp_span b)
{
	return a.len == 0 || b.len == 0 ? (a.len > 0) - (b.len > 0)
					: tree_compare(a.p, a.len, b.p, b.len);
}

static int
compare_to_bound(const struct record *r, struct mp_span s)
{
	return compare_spans(mp_span(record_key(r), record_key_len(r)), s);
}

/* Return true for the record of password hashes, which no range contains. */
static bool
is_secret(const struct record *r)
{
	return registry_is_auth(mp_span(record_key(r), record_key_len(r)));
}

static void
raise_low(struct range *g, struct mp_span low, bool strict)
{
	int c = compare_spans(low, g->low);

	if (c < 0)
		return;
	g->low_strict = c == 0 ? g->low_strict || strict : strict;
	g->low = low;
}

static void
lower_high(struct range *g, struct mp_span high)
{
	if (g->bounded && compare_spans(high, g->high) >= 0)
		return;
	g->high = high;
	g->bounded = true;
}

/*
 * Limit the range to keys with this prefix.  The upper bound is the smallest
 * key that is greater than all keys with the prefix.  If there is no such key,
 * keep the current upper bound.
 */
static void
limit_to_prefix(struct range *g, struct mp_span prefix)
{
	size_t len = prefix.len;

	raise_low(g, prefix, false);
	while (len > 0 && prefix.p[len - 1] == 0xff)
		len--;
	if (len == 0)
		return;
	memcpy(g->prefix_end, prefix.p, len);
	g->prefix_end[len - 1]++;
	lower_high(g, mp_span(g->prefix_end, len));
}

void
range_init(struct range *g, const struct kv_args *a, bool with_after)
{
	g->low = g->high = mp_span(NULL, 0);
	g->low_strict = g->bounded = g->skips_own = false;
	limit_to_prefix(g, a->key);
	if (a->has.from)
		raise_low(g, a->from, false);
	if (a->has.to)
		lower_high(g, a->to);
	if (!a->has.after || !with_after)
		return;
	if (a->reverse && a->sort == KV_SORT_KEY)
		lower_high(g, a->after);
	else
		raise_low(g, a->after, true);
}

bool
range_contains(const struct range *g, struct mp_span key)
{
	int c = compare_spans(key, g->low);

	return (c > 0 || (c == 0 && !g->low_strict)) &&
	       (!g->bounded || compare_spans(key, g->high) < 0);
}

bool
range_is_empty(const struct range *g)
{
	return g->bounded && compare_spans(g->low, g->high) >= 0;
}

void
range_skip_own(struct range *g)
{
	g->skips_own = !registry_is_ours(g->low);
}

struct range_walk
range_walk(
    const struct fsm *f, const struct range *g, bool reverse, uint64_t rev)
{
	struct range_walk w = {
	    .range = g, .rev = rev, .reverse = reverse, .scans = UINT64_MAX};

	if (!reverse)
		w.pos = tree_seek(&f->tree, g->low.p, g->low.len);
	else if (g->bounded)
		w.pos = tree_seek(&f->tree, g->high.p, g->high.len);
	else
		w.pos = tree_end(&f->tree);
	return w;
}

static const struct record *
next_in_tree(struct range_walk *w)
{
	if (w->rev == RANGE_NOW)
		return w->reverse ? tree_prev_live(&w->pos)
				  : tree_next_live(&w->pos);
	return w->reverse ? tree_prev(&w->pos) : tree_next(&w->pos);
}

const struct record *
range_next(struct range_walk *w)
{
	const struct range *g = w->range;
	const struct record *r, *then;
	int c;

	while (w->scans > 0 && (r = next_in_tree(w)) != NULL) {
		if (!w->reverse && g->bounded &&
		    compare_to_bound(r, g->high) >= 0)
			return NULL;
		c = w->reverse || g->low_strict ? compare_to_bound(r, g->low)
						: 1;
		if (c < 0)
			return NULL;
		w->scans--;
		w->last = r;
		if ((c == 0 && g->low_strict) || is_secret(r) ||
		    (g->skips_own && registry_is_ours(mp_span(
					 record_key(r), record_key_len(r)))))
			continue;
		then = kvstore_version_at(r, w->rev);
		if (then != NULL)
			return then;
	}
	return NULL;
}

/* ---- counting ---------------------------------------------------------- */

/* Return true if the bounds include REGISTRY_AUTH, and this key exists. */
static bool
includes_secret(const struct fsm *f, const struct range *g)
{
	struct mp_span key = mp_span(REGISTRY_AUTH, strlen(REGISTRY_AUTH));
	struct tree_path path;

	if (!range_contains(g, key))
		return false;
	tree_find(&f->tree, key.p, key.len, &path);
	return path.found && record_is_live(tree_record(&f->tree, &path));
}

uint64_t
range_count(const struct fsm *f, const struct range *g)
{
	uint64_t low = tree_rank(&f->tree, g->low.p, g->low.len);
	uint64_t high =
	    g->bounded ? tree_rank(&f->tree, g->high.p, g->high.len) : f->keys;
	struct tree_path path;

	if (g->low_strict) {
		tree_find(&f->tree, g->low.p, g->low.len, &path);
		low +=
		    path.found && record_is_live(tree_record(&f->tree, &path));
	}
	return high > low ? high - low - includes_secret(f, g) : 0;
}

/*
 * Count the records one by one.  Return false if this would scan too many
 * records.
 */
static bool
count_each(const struct fsm *f, const struct range *g, uint64_t rev,
    uint64_t scans, uint64_t *count)
{
	struct range_walk w = range_walk(f, g, false, rev);
	uint64_t n = 0;

	w.scans = scans;
	while (range_next(&w) != NULL)
		n++;
	if (w.scans == 0)
		return false;
	*count = n;
	return true;
}

struct range_old_count
range_old_count(const struct fsm *f, uint64_t rev)
{
	return (struct range_old_count){
	    .rev = rev, .at = f->history.changes.first + kvstore_since(f, rev)};
}

bool
range_old_count_continue(const struct fsm *f, const struct range *g,
    struct range_old_count *c, uint64_t *scans, uint64_t *count)
{
	size_t i = c->at - f->history.changes.first;
	const struct record *r;

	if (f->history.changes.count - i > RECOUNT_EACH &&
	    count_each(f, g, c->rev, RECOUNT_EACH, count))
		return true;
	for (; *scans > 0 && (r = kvstore_change(f, i)) != NULL; i++, --*scans)
		if (!is_secret(r) &&
		    range_contains(
			g, mp_span(record_key(r), record_key_len(r)))) {
			c->more -= record_is_live(r);
			c->more += record_is_live(record_older(r));
		}
	c->at = f->history.changes.first + i;
	if (i < f->history.changes.count)
		return false;
	*count = range_count(f, g) + c->more;
	return true;
}
