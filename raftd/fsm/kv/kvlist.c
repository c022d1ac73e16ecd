/*
 * kvlist.c - pack records as MessagePack, one by one and in pages.
 *
 * The etcd gateway lists with the option `slice`, which filters and sorts only
 * the next 65536 keys.  If keys remain, the result has the key "scanned", to be
 * used as `after`.  Unless sorted by key, the slices are always in ascending
 * order of keys.
 */
#include "raftd/fsm/kv/kvlist.h"

#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/store/long_queries.h"

void
kvlist_put_pairs(const struct fsm *f, struct mp_buf *b, const struct record *r,
    bool keys_only)
{
	mp_put_kv_bin(b, "key", record_key(r), record_key_len(r));
	if (keys_only)
		mp_put_kv_nil(b, "value");
	else
		mp_put_kv_bin(b, "value", record_value(r), record_value_len(r));
	mp_put_kv_u64(b, "create_rev", record_create_rev(r));
	mp_put_kv_u64(b, "mod_rev", record_mod_rev(r));
	mp_put_kv_u64(b, "version", record_version(r));
	mp_put_kv_u64(b, "lease", record_lease(r));
	mp_put_kv_u64(b, "group", f->group);
}

void
kvlist_put_record(const struct fsm *f, struct mp_buf *b, const struct record *r,
    bool keys_only)
{
	if (r == NULL) {
		mp_put_nil(b);
		return;
	}
	mp_put_map(b, KVLIST_RECORD_PAIRS);
	kvlist_put_pairs(f, b, r, keys_only);
}

/* ---- pages ------------------------------------------------------------- */

/*
 * Each iteration of the event loop may scan only a limited number of records
 * (long_queries.h).  A query reads a page at a past revision only if at least
 * PAGE_SCANS scans are left.  Otherwise it waits for the next iteration.
 */
#define PAGE_SCANS (4 * WIRE_LIST_LIMIT_MAX)

struct page {
	const struct record *record[KV_LIST_KEYS_MAX];
	uint32_t count;
	bool more;
	/* the last scanned record if the scan limit was reached, or NULL */
	const struct record *cut;
};

static bool
is_filtered(const struct kv_args *a)
{
	return (a->min_mod_rev | a->max_mod_rev | a->min_create_rev |
		   a->max_create_rev) != 0;
}

static bool
matches_filter(const struct kv_args *a, const struct record *r)
{
	uint64_t made = record_create_rev(r), changed = record_mod_rev(r);

	return changed >= a->min_mod_rev &&
	       (a->max_mod_rev == 0 || changed <= a->max_mod_rev) &&
	       made >= a->min_create_rev &&
	       (a->max_create_rev == 0 || made <= a->max_create_rev);
}

bool
kvlist_scans_all(const struct kv_args *a)
{
	return is_filtered(a) || a->sort != KV_SORT_KEY;
}

enum wire_status
kvlist_check_scan(uint64_t records, struct wire_error *err)
{
	return records <= KVLIST_SCAN_MAX
		   ? WIRE_OK
		   : kvargs_fail(err, WIRE_TOO_LARGE,
			 "too many keys to scan: %llu, the limit is %u",
			 (unsigned long long)records,
			 (unsigned)KVLIST_SCAN_MAX);
}

/* Return the revision for range_walk(): RANGE_NOW if no history is needed. */
static uint64_t
rev_to_read(const struct fsm *f, const struct kv_args *a)
{
	return a->rev >= f->rev ? RANGE_NOW : a->rev;
}

static struct range_walk
begin_walk(const struct fsm *f, const struct kv_args *a, const struct range *g,
    bool reverse)
{
	struct range_walk w = range_walk(f, g, reverse, rev_to_read(f, a));

	if (a->slice && kvlist_scans_all(a))
		w.scans = KVLIST_SCAN_MAX;
	else if (w.rev != RANGE_NOW && kvlist_scans_all(a))
		w.scans = KVLIST_OLD_SCAN_MAX;
	return w;
}

static const struct record *
get_cut(const struct range_walk *w)
{
	return w->scans == 0 ? w->last : NULL;
}

static const struct record *
next_match(const struct kv_args *a, struct range_walk *w)
{
	const struct record *r = range_next(w);

	while (r != NULL && !matches_filter(a, r))
		r = range_next(w);
	return r;
}

static int
compare_numbers(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int
compare_records(enum kv_sort by, const struct record *a, const struct record *b)
{
	switch (by) {
	case KV_SORT_VERSION:
		return compare_numbers(record_version(a), record_version(b));
	case KV_SORT_CREATE_REV:
		return compare_numbers(
		    record_create_rev(a), record_create_rev(b));
	case KV_SORT_MOD_REV:
		return compare_numbers(record_mod_rev(a), record_mod_rev(b));
	case KV_SORT_VALUE:
		return tree_compare(record_value(a), record_value_len(a),
		    record_value(b), record_value_len(b));
	default:
		return 0;
	}
}

static bool
sorts_before(
    const struct kv_args *a, const struct record *r, const struct record *than)
{
	int c = compare_records(a->sort, r, than);

	return a->reverse ? c > 0 : c < 0;
}

/*
 * Insert a record into a sorted page, after all records with the same sort
 * value.  The caller inserts records in key order, so ties stay in key order.
 * If the page is full, remove its last record.
 */
static void
page_insert(struct page *p, uint64_t limit, const struct kv_args *a,
    const struct record *r)
{
	uint32_t low = 0, high = p->count, mid;

	/* Most records sort after the last record of a full page. */
	if (p->count == limit && limit > 0 &&
	    !sorts_before(a, r, p->record[limit - 1])) {
		p->more = true;
		return;
	}
	while (low < high) {
		mid = low + (high - low) / 2;
		if (sorts_before(a, r, p->record[mid]))
			high = mid;
		else
			low = mid + 1;
	}
	if (p->count == limit) {
		p->more = true;
		if (low == limit)
			return;
		p->count--;
	}
	memmove(p->record + low + 1, p->record + low,
	    (p->count - low) * sizeof(p->record[0]));
	p->record[low] = r;
	p->count++;
}

/*
 * Subtract the size of a record from *room.  Return false if *room was already
 * 0.  The last record may exceed the remaining room.
 */
static bool
use_room(const struct kv_args *a, const struct record *r, size_t *room)
{
	size_t bytes =
	    record_key_len(r) + (a->keys_only ? 0 : record_value_len(r));

	if (*room == 0)
		return false;
	*room -= bytes < *room ? bytes : *room;
	return true;
}

static void
read_sorted(const struct fsm *f, const struct kv_args *a, const struct range *g,
    uint64_t limit, size_t *room, struct page *p)
{
	struct range_walk w = begin_walk(f, a, g, false);
	const struct record *r;

	while ((r = next_match(a, &w)) != NULL)
		page_insert(p, limit, a, r);
	p->cut = get_cut(&w);
	for (uint32_t i = 0; i < p->count; i++)
		if (!use_room(a, p->record[i], room)) {
			p->count = i;
			p->more = true;
		}
}

/*
 * Return the next record for a page.  If the scan limit is reached while the
 * page is still empty, store the position and set *again.  The caller then
 * repeats the query, which continues at this position.
 */
static const struct record *
next_in_page(const struct fsm *f, const struct kv_args *a, struct range_walk *w,
    const struct page *p, bool *again)
{
	const struct record *r = next_match(a, w);

	if (r != NULL || w->scans > 0 || p->count > 0 || is_filtered(a))
		return r;
	*again = progress_store_position(f->progress, w);
	if (*again)
		return NULL;
	w->scans = UINT64_MAX; /* cannot store the position: finish now */
	return next_match(a, w);
}

/*
 * Read a page.  At a past revision, the scan may have to skip many records that
 * did not exist at that revision.  The server handles no other request during
 * the scan.  Therefore the number of scanned records is limited, and the page
 * can be short.  If the limit is reached and the page is still empty, return
 * false.  The caller must then repeat the query in the next iteration of the
 * event loop.
 */
static bool
read_page(const struct fsm *f, const struct kv_args *a, const struct range *g,
    size_t *room, struct page *p)
{
	uint64_t limit = a->has.limit ? a->limit : WIRE_LIST_LIMIT_MAX;
	uint64_t scans = UINT64_MAX;
	struct range_walk w;
	const struct record *r;
	bool again = false;

	if (a->sort != KV_SORT_KEY) {
		read_sorted(f, a, g, limit, room, p);
		return true;
	}
	w = begin_walk(f, a, g, a->reverse);
	if (w.rev != RANGE_NOW && !is_filtered(a)) {
		scans = progress_scans_left(f->progress);
		if (scans < PAGE_SCANS)
			return false;
		progress_resume(f, &w);
		w.scans = scans;
	}
	while ((r = next_in_page(f, a, &w, p, &again)) != NULL) {
		p->more = p->count == limit || !use_room(a, r, room);
		if (p->more)
			break;
		p->record[p->count++] = r;
	}
	if (is_filtered(a) && !p->more)
		p->cut = get_cut(&w);
	if (scans == UINT64_MAX)
		return true;
	progress_add_scans(
	    f->progress, scans > w.scans ? scans - w.scans : scans);
	p->more |= w.scans == 0;
	return !again;
}

/* Count the matching records.  Return false if the query must be repeated. */
static bool
count_matches(const struct fsm *f, const struct kv_args *a,
    const struct range *g, uint64_t *count, const struct record **cut)
{
	struct range_walk w;

	if (!is_filtered(a))
		return progress_count_keys(f, g, a->rev, count);
	w = begin_walk(f, a, g, false);
	for (*count = 0; next_match(a, &w) != NULL; ++*count)
		;
	*cut = get_cut(&w);
	return true;
}

static void
put_records(
    const struct fsm *f, struct mp_buf *b, const struct page *p, bool keys_only)
{
	mp_put_str(b, "records");
	mp_put_array(b, p->count);
	for (uint32_t i = 0; i < p->count; i++)
		kvlist_put_record(f, b, p->record[i], keys_only);
}

/*
 * Read a page of records, or count the records if a->count is set.  The count
 * includes the cluster's internal records; raftctl subtracts them.  Return
 * false if the query must be repeated.
 */
static bool
read_result(const struct fsm *f, const struct kv_args *a, bool skips_own,
    uint64_t *count, struct page *p)
{
	size_t room = WIRE_LIST_BYTES_MAX;
	struct range g;

	range_init(&g, a, true);
	g.skips_own = skips_own && !a->count;
	p->count = 0;
	p->more = false;
	p->cut = NULL;
	if (a->count)
		return count_matches(f, a, &g, count, &p->cut);
	if (!read_page(f, a, &g, &room, p))
		return false;
	*count = p->count;
	return true;
}

/*
 * Set g to the range of the cluster's internal records, which the method `list`
 * skips.  Return false if the requested prefix excludes these records.
 */
static bool
get_own_range(const struct kv_args *a, struct range *g)
{
	struct kv_args ours = *a;

	if (a->key.len > REGISTRY_OURS_LEN ||
	    (a->key.len > 0 &&
		memcmp(a->key.p, REGISTRY_OURS, a->key.len) != 0))
		return false;
	ours.key = mp_span(REGISTRY_OURS, REGISTRY_OURS_LEN);
	range_init(g, &ours, false);
	return !range_is_empty(g);
}

/* Move the lower bound past a key.  Return false if the key is too long. */
static bool
begin_after(struct range *g, struct mp_span key, uint8_t low[PROGRESS_KEY_MAX])
{
	if (key.len == 0 || key.len >= PROGRESS_KEY_MAX)
		return false;
	memcpy(low, key.p, key.len);
	low[key.len] = 0;
	g->low = mp_span(low, key.len + 1);
	return true;
}

/*
 * Store the number of keys after a page, for a client that asks for them as a
 * new range.  `total` includes the `own_count` keys that pages skip.
 */
static void
store_rest_count(const struct fsm *f, const struct kv_args *a,
    const struct page *p, uint64_t total, uint64_t own_count)
{
	const struct mp_span ours = mp_span(REGISTRY_OURS, REGISTRY_OURS_LEN);
	uint8_t low[PROGRESS_KEY_MAX];
	struct mp_span last;
	struct range g;

	if (p->count == 0 || a->reverse || kvlist_scans_all(a))
		return;
	last = record_key_span(p->record[p->count - 1]);
	range_init(&g, a, false);
	if (a->has.after &&
	    (registry_is_ours(a->after) || !range_contains(&g, a->after) ||
		!begin_after(&g, a->after, low) ||
		!progress_find_count(f->progress, &g, a->rev, &total)))
		return;
	if (mp_span_compare(g.low, ours) < 0 && mp_span_compare(last, ours) > 0)
		total -= own_count;
	if (begin_after(&g, last, low))
		progress_store_count(f->progress, &g, a->rev, total - p->count);
}

enum wire_status
kvlist_query(const struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	uint64_t count = 0, total = 0, own_count = 0;
	struct range g, ours;
	struct page p;
	enum wire_status st;
	bool has_ours, continues;

	range_init(&g, a, false);
	range_skip_own(&g);
	has_ours = g.skips_own && get_own_range(a, &ours);
	if (!progress_count_keys(f, &g, a->rev, &total) ||
	    (has_ours && !progress_count_keys(f, &ours, a->rev, &own_count)))
		return WIRE_NOT_APPLIED;
	st = kvlist_scans_all(a) && !a->slice ? kvlist_check_scan(total, err)
					      : WIRE_OK;
	if (st != WIRE_OK)
		return st;
	if (!read_result(f, a, g.skips_own, &count, &p))
		return WIRE_NOT_APPLIED;
	if (p.cut != NULL && !a->slice)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "cannot sort or filter at revision %llu: too many keys "
		    "have been created or deleted",
		    (unsigned long long)a->rev);
	continues = p.more || p.cut != NULL;
	if (continues) /* the next page reports the same total */
		progress_store_count(f->progress, &g, a->rev, total);
	if (continues && has_ours)
		progress_store_count(f->progress, &ours, a->rev, own_count);
	if (p.more)
		store_rest_count(f, a, &p, total, own_count);
	mp_put_map(reply, 7 + (p.cut != NULL));
	mp_put_kv_u64(reply, "rev", a->rev);
	mp_put_kv_u64(reply, "current_rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_bool(reply, "more", p.more);
	mp_put_kv_u64(reply, "count", count);
	mp_put_kv_u64(reply, "total", total - own_count);
	if (p.cut != NULL)
		mp_put_kv_bin(
		    reply, "scanned", record_key(p.cut), record_key_len(p.cut));
	put_records(f, reply, &p, a->keys_only);
	return WIRE_OK;
}

uint32_t
kvlist_range(const struct fsm *f, const struct kv_args *a, size_t *room,
    struct mp_buf *reply)
{
	/* Sessions store replies, so their format is part of the state. */
	const bool has_total = !f->old.ranges_without_total;
	struct range g;
	struct page p;

	range_init(&g, a, true);
	p.count = 0;
	p.more = false;
	p.cut = NULL;
	if (!a->count)
		(void)read_page(f, a, &g, room, &p);
	mp_put_map(reply, has_total ? 3 : 2);
	put_records(f, reply, &p, a->keys_only);
	mp_put_kv_bool(reply, "more", p.more);
	if (has_total)
		mp_put_kv_u64(reply, "total", range_count(f, &g));
	return p.count;
}
