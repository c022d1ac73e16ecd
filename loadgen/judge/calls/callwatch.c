/*
 * callwatch.c - check that each watch reported every change once and in order.
 */
#include "loadgen/judge/calls/callreplay.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/*
 * A range of revisions in which a key or prefix was watched without a gap.
 */
struct cover {
	uint64_t from, until;
	uint32_t key;
	bool is_prefix;
};

static int
compare_changes(const void *va, const void *vb)
{
	const struct change *a = va, *b = vb;

	if (a->rev != b->rev)
		return a->rev < b->rev ? -1 : 1;
	return (a->key > b->key) - (a->key < b->key);
}

static bool
is_watched(const struct replay *r, const struct call *c, uint32_t key)
{
	const struct intern_item *k = &r->h->keys.items[key],
				 *name = &r->h->keys.items[c->key];

	return c->is_prefix ? intern_begins_with(k, name) : key == c->key;
}

static size_t
first_change(const struct replay *r, uint64_t rev)
{
	size_t lo = 0, hi = r->changes_n, mid;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		if (r->changes[mid].rev <= rev)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Convert the events of a watch to changes.  Sort the changes of each revision
 * by key, because their order is not defined.
 */
static int
sort_events(struct replay *r, size_t watch, struct change *events, size_t *n)
{
	const struct call *c = &r->h->calls[watch];
	const struct call_part *p = &r->h->parts[c->parts];
	const struct call_record *rec = &r->h->records[p->records];
	size_t i;

	for (i = 0; i < p->records_n; i++) {
		if (i > 0 && rec[i].rev < rec[i - 1].rev)
			return replay_violation(r, watch, CALL_NONE, rec[i].key,
			    "a watch reported changes out of order");
		if (rec[i].rev <= c->since || rec[i].rev > c->rev ||
		    !is_watched(r, c, rec[i].key))
			return replay_violation(r, watch, CALL_NONE, rec[i].key,
			    "a watch reported a change outside the requested "
			    "keys or revisions");
		events[i] = (struct change){.rev = rec[i].rev,
		    .create_rev = rec[i].create_rev,
		    .version = rec[i].version,
		    .call = watch,
		    .key = rec[i].key,
		    .value = rec[i].value,
		    .is_put = rec[i].is_put};
	}
	*n = p->records_n;
	if (*n > 0)
		qsort(events, *n, sizeof(*events), compare_changes);
	for (i = 1; i < *n; i++)
		if (compare_changes(&events[i - 1], &events[i]) == 0)
			return replay_violation(r, watch, CALL_NONE,
			    events[i].key, "a watch reported a change twice");
	return 0;
}

static int
check_watch(struct replay *r, size_t watch, struct change *events)
{
	const struct call *c = &r->h->calls[watch];
	const struct change *want, *end = r->changes + r->changes_n, *got;
	uint64_t since = c->since;
	size_t n = 0, i = 0;
	int err, order;

	err = sort_events(r, watch, events, &n);
	if (err != 0)
		return err;
	/* Changes that were made before the history began cannot be checked,
	 * because only the watch shows them. */
	if (r->opts->initial_any && since < r->base)
		since = r->base;
	while (i < n && events[i].rev <= since)
		i++;
	for (want = r->changes + first_change(r, since);
	     want < end && want->rev <= c->rev; want++) {
		if (!is_watched(r, c, want->key))
			continue;
		got = &events[i];
		order = i < n ? compare_changes(got, want) : 1;
		if (order > 0 && want->is_uncertain)
			continue;
		if (order > 0)
			return replay_violation(r, watch, want->call, want->key,
			    "a watch missed a change");
		if (order < 0)
			break;
		if (got->is_put != want->is_put || got->value != want->value ||
		    (want->version != 0 && got->version != 0 &&
			(got->version != want->version ||
			    got->create_rev != want->create_rev)))
			return replay_violation(r, watch, want->call, want->key,
			    "a watch reported a change with a wrong type, "
			    "value or version");
		r->explained_n++;
		i++;
	}
	return i == n ? 0
		      : replay_violation(r, watch, CALL_NONE, events[i].key,
			    "a watch reported a change that did not happen");
}

/* ---- deletions that no watch reported ------------------------------------ */

static int
compare_covers(const void *va, const void *vb)
{
	const struct cover *a = va, *b = vb;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	if (a->is_prefix != b->is_prefix)
		return a->is_prefix < b->is_prefix ? -1 : 1;
	return (a->from > b->from) - (a->from < b->from);
}

/* Merge the watched revision ranges that overlap or touch. */
static size_t
join_covers(struct cover *covers, size_t n)
{
	size_t i, joined = 0;

	if (n > 0)
		qsort(covers, n, sizeof(*covers), compare_covers);
	for (i = 0; i < n; i++) {
		struct cover *last = joined > 0 ? &covers[joined - 1] : NULL;

		if (last != NULL && last->key == covers[i].key &&
		    last->is_prefix == covers[i].is_prefix &&
		    covers[i].from <= last->until) {
			if (covers[i].until > last->until)
				last->until = covers[i].until;
			continue;
		}
		covers[joined++] = covers[i];
	}
	return joined;
}

static int
compare_ends(const void *va, const void *vb)
{
	const struct change *a = va, *b = vb;

	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return (a->rev > b->rev) - (a->rev < b->rev);
}

/*
 * Return true if a watch on the key or prefix of `cover` reported that gap->key
 * was deleted.  Consider only the revisions in [gap->from + 1, gap->until].
 * The search uses r->ends, which contains only deletions from before the
 * history began.
 */
static bool
is_end_reported(
    const struct replay *r, const struct gap *gap, const struct cover *cover)
{
	size_t lo = 0, hi = r->ends_n, mid;
	const struct change *end;
	const struct call *watch;

	while (lo < hi) {
		mid = lo + (hi - lo) / 2;
		end = &r->ends[mid];
		if (end->key < gap->key ||
		    (end->key == gap->key && end->rev <= gap->from))
			lo = mid + 1;
		else
			hi = mid;
	}
	for (; lo < r->ends_n; lo++) {
		end = &r->ends[lo];
		if (end->key != gap->key || end->rev > gap->until)
			break;
		watch = &r->h->calls[end->call];
		if (watch->key == cover->key &&
		    watch->is_prefix == cover->is_prefix)
			return true;
	}
	return false;
}

/*
 * Check the keys that disappeared between two revisions.  If the watches of a
 * key cover that whole interval, one of the watches must have reported the
 * deletion.
 */
static int
check_gaps(struct replay *r, const struct cover *covers, size_t n)
{
	const struct gap *gap;
	struct call c;
	size_t i, k;

	memset(&c, 0, sizeof(c));
	if (r->ends_n > 0)
		qsort(r->ends, r->ends_n, sizeof(*r->ends), compare_ends);
	for (i = 0; i < r->gaps_n; i++) {
		gap = &r->gaps[i];
		for (k = 0; k < n; k++) {
			c.key = covers[k].key;
			c.is_prefix = covers[k].is_prefix;
			if (covers[k].from <= gap->from &&
			    covers[k].until >= gap->until &&
			    is_watched(r, &c, gap->key) &&
			    !is_end_reported(r, gap, &covers[k]))
				return replay_violation(r, gap->call, CALL_NONE,
				    gap->key,
				    "no watch reported the deletion of this "
				    "key");
		}
		if (i % 1024 == 0 && replay_is_expired(r))
			return 1;
	}
	return 0;
}

int
replay_watches(struct replay *r)
{
	const struct calls *h = r->h;
	size_t i, watches_n = 0, events_max = 1, n = 0;
	struct change *events;
	struct cover *covers;
	const struct call *c;
	int err;

	for (i = 0; i < h->calls_n; i++) {
		c = &h->calls[i];
		if (c->method != CALL_WATCH || c->result != HISTORY_OK)
			continue;
		watches_n++;
		if (h->parts[c->parts].records_n > events_max)
			events_max = h->parts[c->parts].records_n;
	}
	if (watches_n == 0)
		return 0;
	/* Allocate r->changes even if there are no changes. */
	err = membudget_reserve(r->budget, &r->changes, r->changes_n,
	    &r->changes_cap, sizeof(*r->changes));
	if (err < 0)
		return err;
	qsort(r->changes, r->changes_n, sizeof(*r->changes), compare_changes);
	events = membudget_alloc(r->budget, events_max * sizeof(*events));
	covers = membudget_alloc(r->budget, watches_n * sizeof(*covers));
	if (events == NULL || covers == NULL)
		err = -ENOMEM;
	for (i = 0; i < h->calls_n && err == 0; i++) {
		c = &h->calls[i];
		if (c->method != CALL_WATCH || c->result != HISTORY_OK ||
		    !c->has_since)
			continue;
		err = check_watch(r, i, events);
		r->explained_n += err == 0;
		covers[n++] =
		    (struct cover){c->since, c->rev, c->key, c->is_prefix};
		if (err == 0 && n % 1024 == 0 && replay_is_expired(r))
			err = 1;
	}
	if (err == 0)
		err = check_gaps(r, covers, join_covers(covers, n));
	membudget_free(r->budget, events, events_max * sizeof(*events));
	membudget_free(r->budget, covers, watches_n * sizeof(*covers));
	return err;
}
