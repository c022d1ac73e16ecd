/*
 * model_range.c - ranges of keys in the model: the method list, and the
 * operation `range` of a transaction.
 */
#include <stdlib.h>

#include "tests/sim/marks.h"
#include "tests/sim/model_state.h"

/* The options of a list. */
struct listing {
	struct mp_span after, sort;
	uint64_t limit;
	uint64_t min_mod, max_mod, min_create, max_create;
	bool is_reverse, is_keys_only, is_count;
};

/* The result of a list. */
struct page {
	struct model_record record[KEYS_MAX];
	size_t count;	 /* records on this page */
	size_t matching; /* records on this page and on later ones */
	size_t total;
};

static struct mp_span
name_of(const struct key *k)
{
	return mp_span(k->name, strlen(k->name));
}

static size_t
select_keys(const struct model *m, struct mp_span prefix,
    const struct mp_map *map, uint64_t rev, struct model_record *out)
{
	struct mp_span key = {0}, from = {0}, to = {0};
	size_t n = 0;

	(void)mp_opt_bytes(map, "key", &key, SIZE_MAX);
	(void)mp_opt_bytes(map, "from", &from, SIZE_MAX);
	(void)mp_opt_bytes(map, "to", &to, SIZE_MAX);
	for (size_t i = 0; i < KEYS_MAX; i++) {
		struct key *k = m->sorted[i];
		struct mp_span name;

		if (k->count == 0)
			continue;
		name = name_of(k);
		if ((key.len > 0 && model_order(name, key) != 0) ||
		    name.len < prefix.len ||
		    model_order(mp_span(name.p, prefix.len), prefix) != 0 ||
		    model_order(name, from) < 0 ||
		    (to.len > 0 && model_order(name, to) >= 0))
			continue;
		out[n] = model_record(k, rev);
		n += out[n].version != NULL;
	}
	return n;
}

size_t
model_select(const struct model *m, const struct mp_map *map, uint64_t rev,
    struct model_record out[KEYS_MAX])
{
	struct mp_span prefix = {0};

	(void)mp_opt_bytes(map, "prefix", &prefix, SIZE_MAX);
	return select_keys(m, prefix, map, rev, out);
}

void
model_put_record(
    struct mp_buf *b, struct model_record r, bool has_value, uint32_t more)
{
	if (r.version == NULL) {
		mp_put_nil(b);
		return;
	}
	mp_put_map(b, 6 + more);
	mp_put_kv_bin(b, "key", r.key->name, strlen(r.key->name));
	if (has_value)
		mp_put_kv_u64(b, "value", r.version->hash);
	else
		mp_put_kv_nil(b, "value");
	mp_put_kv_u64(b, "create_rev", r.version->create_rev);
	mp_put_kv_u64(b, "mod_rev", r.version->rev);
	mp_put_kv_u64(b, "version", r.version->number);
	mp_put_kv_u64(b, "lease", r.version->lease);
}

/* ---- pages -------------------------------------------------------------- */

static struct listing
read_listing(const struct mp_map *map)
{
	struct listing l = {.limit = UINT64_MAX, .sort = mp_span("key", 3)};

	(void)mp_opt_bytes(map, "after", &l.after, SIZE_MAX);
	(void)mp_opt_bytes(map, "sort", &l.sort, SIZE_MAX);
	(void)mp_opt_u64(map, "limit", &l.limit);
	(void)mp_opt_u64(map, "min_mod_rev", &l.min_mod);
	(void)mp_opt_u64(map, "max_mod_rev", &l.max_mod);
	(void)mp_opt_u64(map, "min_create_rev", &l.min_create);
	(void)mp_opt_u64(map, "max_create_rev", &l.max_create);
	(void)mp_opt_bool(map, "reverse", &l.is_reverse);
	(void)mp_opt_bool(map, "keys_only", &l.is_keys_only);
	(void)mp_opt_bool(map, "count", &l.is_count);
	return l;
}

static bool
is_between(uint64_t rev, uint64_t min, uint64_t max)
{
	return rev >= min && (max == 0 || rev <= max);
}

static bool
is_listed(const struct listing *l, struct model_record r)
{
	return (l->after.len == 0 || model_order(name_of(r.key), l->after) ==
					 (l->is_reverse ? -1 : 1)) &&
	       is_between(r.version->rev, l->min_mod, l->max_mod) &&
	       is_between(r.version->create_rev, l->min_create, l->max_create);
}

static uint64_t
sort_number(const struct listing *l, const struct version *v)
{
	if (mp_span_eq(l->sort, "version"))
		return v->number;
	if (mp_span_eq(l->sort, "create_rev"))
		return v->create_rev;
	return mp_span_eq(l->sort, "mod_rev") ? v->rev : 0;
}

static bool
comes_before(
    const struct listing *l, struct model_record a, struct model_record b)
{
	uint64_t x = sort_number(l, a.version), y = sort_number(l, b.version);
	int order = mp_span_eq(l->sort, "value")
			? model_order(model_value(a), model_value(b))
			: (x > y) - (x < y);

	/* Equal fields: the keys ascend, also in a reverse list. */
	if (order == 0 && !mp_span_eq(l->sort, "key"))
		return model_order(name_of(a.key), name_of(b.key)) < 0;
	if (order == 0)
		order = model_order(name_of(a.key), name_of(b.key));
	return l->is_reverse ? order > 0 : order < 0;
}

/* Filter, sort and limit the p->total records of a range. */
static void
make_page(const struct listing *l, struct page *p)
{
	p->matching = 0;
	for (size_t i = 0; i < p->total; i++) {
		struct model_record r = p->record[i];
		size_t at = p->matching;

		if (!is_listed(l, r))
			continue;
		for (; at > 0 && comes_before(l, r, p->record[at - 1]); at--)
			p->record[at] = p->record[at - 1];
		p->record[at] = r;
		p->matching++;
	}
	p->count = p->matching < l->limit ? p->matching : l->limit;
	if (l->is_count)
		p->count = 0;
	if (p->count > 1 && !mp_span_eq(l->sort, "key"))
		mark(MARK_RANGE_SORTED);
	if (p->count > 0 && p->matching < p->total)
		mark(MARK_RANGE_FILTERED);
	if (p->count > 0 && p->count < p->matching)
		mark(MARK_RANGE_MORE);
}

/* Write the fields `records` and `more`. */
static void
put_page(struct mp_buf *b, const struct listing *l, const struct page *p)
{
	mp_put_str(b, "records");
	mp_put_array(b, (uint32_t)p->count);
	for (size_t i = 0; i < p->count; i++)
		model_put_record(b, p->record[i], !l->is_keys_only, 0);
	mp_put_kv_bool(b, "more", !l->is_count && p->count < p->matching);
}

void
model_put_range(struct model *m, const struct mp_map *map, struct mp_buf *b)
{
	struct listing l = read_listing(map);
	struct page p;

	p.total = model_select(m, map, REV_NOW, p.record);
	make_page(&l, &p);
	mp_put_map(b, 3);
	put_page(b, &l, &p);
	mp_put_kv_u64(b, "total", p.total);
}

const char *
model_check_list(const struct model *m, struct mp_cur params,
    struct mp_span result, uint64_t *index)
{
	struct mp_cur cur = mp_cur_span(result);
	struct mp_map options, got;
	struct mp_span prefix;
	struct mp_buf want;
	struct listing l;
	struct page p;
	uint64_t now, rev;
	const char *wrong;
	uint32_t count;

	if (mp_read_array(&params, &count) < 0 ||
	    mp_read_bytes(&params, &prefix) < 0 ||
	    mp_read_mapping(&params, &options) < 0)
		abort();
	if (mp_read_mapping(&cur, &got) < 0 ||
	    mp_get_u64(&got, "current_rev", &now) < 0 ||
	    !history_find(&m->revs, (struct history_value){now, 0}, index))
		return "current_rev";
	rev = now;
	(void)mp_opt_u64(&options, "rev", &rev);
	if (rev > now)
		return "rev";
	if (rev < now)
		mark(MARK_LIST_PAST);
	l = read_listing(&options);
	p.total = select_keys(m, prefix, &options, rev, p.record);
	make_page(&l, &p);
	mp_buf_init(&want);
	mp_put_map(&want, 5);
	mp_put_kv_u64(&want, "rev", rev);
	put_page(&want, &l, &p);
	mp_put_kv_u64(&want, "count", l.is_count ? p.matching : p.count);
	mp_put_kv_u64(&want, "total", p.total);
	wrong = expected_compare(mp_span(want.data, want.len), result);
	mp_buf_release(&want);
	return wrong;
}
