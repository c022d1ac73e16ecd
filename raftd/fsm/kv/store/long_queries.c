/*
 * long_queries.c - state that long queries keep between turns of the host's
 * event loop.
 */
#include "raftd/fsm/kv/store/long_queries.h"

#include <stdlib.h>
#include <string.h>

enum kind {
	COUNT_DONE,    /* a finished count of keys */
	COUNT_PENDING, /* an unfinished count of keys */
	/* no key exists from the start of the range to `key` */
	SKIPPED_UP,
	/* no key exists from the end of the range down to `key` */
	SKIPPED_DOWN,
};

struct listing {
	enum kind kind;
	uint64_t rev;  /* 0: unused */
	uint64_t used; /* value of progress.uses at the last use */
	size_t low_len, high_len;
	bool low_strict, bounded;
	uint8_t low[PROGRESS_KEY_MAX], high[PROGRESS_KEY_MAX];
	/* COUNT_DONE uses `count`, COUNT_PENDING uses `recount`, and the other
	 * kinds use `key`. */
	uint64_t count;
	struct range_old_count recount;
	size_t key_len;
	uint8_t key[PROGRESS_KEY_MAX];
};

struct progress {
	struct listing listing[PROGRESS_MAX];
	uint64_t uses;
	uint64_t scans;
};

struct progress *
progress_new(void)
{
	struct progress *c = calloc(1, sizeof(*c));

	progress_set_limit(c, UINT64_MAX);
	return c;
}

void
progress_clear(struct progress *c)
{
	if (c != NULL)
		memset(c->listing, 0, sizeof(c->listing));
}

/* ---- limits ------------------------------------------------------------ */

void
progress_set_limit(struct progress *c, uint64_t scans)
{
	if (c != NULL)
		c->scans = scans;
}

uint64_t
progress_scans_left(const struct progress *c)
{
	return c == NULL ? UINT64_MAX : c->scans;
}

void
progress_add_scans(struct progress *c, uint64_t scans)
{
	if (c != NULL && c->scans != UINT64_MAX)
		c->scans -= scans < c->scans ? scans : c->scans;
}

/* ---- listings ---------------------------------------------------------- */

static bool
span_equals(struct mp_span s, const uint8_t *p, size_t len)
{
	return s.len == len && (len == 0 || memcmp(s.p, p, len) == 0);
}

static struct listing *
find_listing(
    struct progress *c, enum kind kind, const struct range *g, uint64_t rev)
{
	for (int i = 0; c != NULL && i < PROGRESS_MAX; i++) {
		struct listing *l = &c->listing[i];

		if (l->rev == rev && rev != 0 && l->kind == kind &&
		    l->low_strict == g->low_strict &&
		    l->bounded == g->bounded &&
		    span_equals(g->low, l->low, l->low_len) &&
		    (!g->bounded ||
			span_equals(g->high, l->high, l->high_len))) {
			l->used = ++c->uses;
			return l;
		}
	}
	return NULL;
}

static void
copy_key(uint8_t *to, size_t *len, struct mp_span from)
{
	*len = from.len;
	if (from.len > 0)
		memcpy(to, from.p, from.len);
}

/*
 * Return true if cache entry `a` should be evicted before `b`.  Entries with
 * unfinished work are evicted last, because their queries would have to start
 * again.  Otherwise, the less recently used entry is evicted first.
 */
static bool
is_replaced_before(const struct listing *a, const struct listing *b)
{
	bool done = a->rev == 0 || a->kind == COUNT_DONE;

	if (done != (b->rev == 0 || b->kind == COUNT_DONE))
		return done;
	return a->used < b->used;
}

/*
 * Find or create the cache entry for a query with this kind, range and
 * revision.  Return NULL if the query cannot be cached.
 */
static struct listing *
get_listing(
    struct progress *c, enum kind kind, const struct range *g, uint64_t rev)
{
	struct listing *l = find_listing(c, kind, g, rev);

	if (l != NULL || c == NULL || rev == 0 ||
	    g->low.len > PROGRESS_KEY_MAX ||
	    (g->bounded && g->high.len > PROGRESS_KEY_MAX))
		return l;
	l = &c->listing[0];
	for (int i = 1; i < PROGRESS_MAX; i++)
		if (is_replaced_before(&c->listing[i], l))
			l = &c->listing[i];
	*l = (struct listing){.kind = kind,
	    .rev = rev,
	    .used = ++c->uses,
	    .low_strict = g->low_strict,
	    .bounded = g->bounded};
	copy_key(l->low, &l->low_len, g->low);
	if (g->bounded)
		copy_key(l->high, &l->high_len, g->high);
	return l;
}

/* ---- counts ------------------------------------------------------------ */

void
progress_store_count(
    struct progress *c, const struct range *g, uint64_t rev, uint64_t count)
{
	struct listing *l = get_listing(c, COUNT_DONE, g, rev);

	if (l != NULL)
		l->count = count;
}

bool
progress_find_count(
    struct progress *c, const struct range *g, uint64_t rev, uint64_t *count)
{
	const struct listing *l = find_listing(c, COUNT_DONE, g, rev);

	if (l != NULL)
		*count = l->count;
	return l != NULL;
}

/*
 * Continue counting keys.  Return false if the scan limit is reached before the
 * count is complete.
 */
static bool
continue_count(const struct fsm *f, struct listing *l, const struct range *g,
    uint64_t *count)
{
	uint64_t had = progress_scans_left(f->progress), left = had;
	bool done = range_old_count_continue(f, g, &l->recount, &left, count);

	progress_add_scans(f->progress, had - left);
	if (!done)
		return false;
	l->kind = COUNT_DONE;
	l->count = *count;
	return true;
}

bool
progress_count_keys(
    const struct fsm *f, const struct range *g, uint64_t rev, uint64_t *count)
{
	struct progress *c = f->progress;
	struct range_old_count alone;
	uint64_t all = UINT64_MAX;
	struct listing *l;

	if (rev >= f->rev) {
		*count = range_count(f, g);
		return true;
	}
	if (progress_find_count(c, g, rev, count))
		return true;
	if (progress_scans_left(c) == 0)
		return false;
	l = find_listing(c, COUNT_PENDING, g, rev);
	if (l != NULL)
		return continue_count(f, l, g, count);
	alone = range_old_count(f, rev);
	l = get_listing(c, COUNT_PENDING, g, rev);
	if (l == NULL) /* a count that cannot be stored must finish now */
		return range_old_count_continue(f, g, &alone, &all, count);
	l->recount = alone;
	return continue_count(f, l, g, count);
}

/* ---- skipped records --------------------------------------------------- */

bool
progress_store_position(struct progress *c, const struct range_walk *w)
{
	size_t len = w->last == NULL ? 0 : record_key_len(w->last);
	struct listing *l = NULL;

	if (len > 0 && len <= PROGRESS_KEY_MAX)
		l = get_listing(c, w->reverse ? SKIPPED_DOWN : SKIPPED_UP,
		    w->range, w->rev);
	if (l != NULL)
		copy_key(
		    l->key, &l->key_len, mp_span(record_key(w->last), len));
	return l != NULL;
}

void
progress_resume(const struct fsm *f, struct range_walk *w)
{
	const struct listing *l = find_listing(f->progress,
	    w->reverse ? SKIPPED_DOWN : SKIPPED_UP, w->range, w->rev);

	/* A forward walk resumes at the stored key, or at the next key if the
	 * stored key was removed. */
	if (l != NULL)
		w->pos = tree_seek(&f->tree, l->key, l->key_len);
}
