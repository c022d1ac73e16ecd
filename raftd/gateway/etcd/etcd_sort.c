/*
 * etcd_sort.c - filter and sort the KeyValues of a RangeResponse.
 *
 * The results equal those of raftd's method `list` (raftd/fsm/kv/kvlist.c).
 */
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway/etcd/etcd_kv.h"

#define KV_FIELDS (KV_LEASE + 1) /* array size for pb_fields() */

/* A KeyValue with the values that determine its position. */
struct item {
	struct mp_span message, key;
	/* the sort target: either a number or bytes; the other one is empty */
	uint64_t number;
	struct mp_span bytes;
};

static struct pb
kvs_of(const struct mp_buf *b, size_t at)
{
	return pb_of(at < b->len ? mp_span(b->data + at, b->len - at)
				 : mp_span(NULL, 0));
}

/* Return true if the revision is within the bounds.  0 means no bound. */
static bool
is_between(uint64_t revision, uint64_t min, uint64_t max)
{
	return revision >= min && (max == 0 || revision <= max);
}

uint64_t
etcd_filter_kvs(
    struct mp_buf *b, size_t at, const struct pb_field f[RANGE_FIELDS])
{
	struct pb_field field, kv[KV_FIELDS];
	struct pb m = kvs_of(b, at);
	uint64_t count = 0;

	for (const uint8_t *p = m.p; pb_next(&m, &field) > 0; p = m.p) {
		pb_fields(pb_of(field.bytes), kv, KV_FIELDS);
		if (!is_between(
			kv[KV_MOD].n, f[RANGE_MIN_MOD].n, f[RANGE_MAX_MOD].n) ||
		    !is_between(kv[KV_CREATE].n, f[RANGE_MIN_CREATE].n,
			f[RANGE_MAX_CREATE].n))
			continue;
		memmove(b->data + at, p, (size_t)(m.p - p));
		at += (size_t)(m.p - p);
		count++;
	}
	b->len = at;
	return count;
}

static int
compare_targets(const struct item *a, const struct item *b)
{
	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return mp_span_compare(a->bytes, b->bytes);
}

/* In both directions, items with equal targets are in the order of keys. */
static int
compare_ascending(const void *first, const void *second)
{
	const struct item *a = first, *b = second;
	int c = compare_targets(a, b);

	return c != 0 ? c : mp_span_compare(a->key, b->key);
}

static int
compare_descending(const void *first, const void *second)
{
	const struct item *a = first, *b = second;
	int c = compare_targets(b, a);

	return c != 0 ? c : mp_span_compare(a->key, b->key);
}

static struct item
item_of(struct mp_span message, uint64_t target)
{
	static const uint32_t fields[] = {[SORT_KEY] = KV_KEY,
	    [SORT_VERSION] = KV_VERSION,
	    [SORT_CREATE] = KV_CREATE,
	    [SORT_MOD] = KV_MOD,
	    [SORT_VALUE] = KV_VALUE};
	struct pb_field kv[KV_FIELDS];
	const struct pb_field *by = &kv[fields[target]];

	pb_fields(pb_of(message), kv, KV_FIELDS);
	return (struct item){.message = message,
	    .key = kv[KV_KEY].bytes,
	    .number = by->is_bytes ? 0 : by->n,
	    .bytes = by->is_bytes ? by->bytes : mp_span(NULL, 0)};
}

static void
put_without_value(struct mp_buf *b, struct mp_span message)
{
	size_t begun = pb_begin(b, RANGED_KVS);
	struct pb m = pb_of(message);
	struct pb_field f;

	while (pb_next(&m, &f) > 0)
		if (f.number == KV_KEY)
			pb_put_bytes(b, KV_KEY, f.bytes);
		else if (f.number != KV_VALUE)
			pb_put_u64(b, f.number, f.n);
	pb_end(b, begun);
}

void
etcd_sort_kvs(struct mp_buf *b, size_t at,
    const struct pb_field f[RANGE_FIELDS], uint64_t count, uint64_t keep,
    bool keys_only)
{
	struct pb m = kvs_of(b, at);
	struct pb_field field;
	struct mp_buf sorted;
	struct item *items;

	if (count == 0)
		return;
	items = calloc(count, sizeof(*items));
	if (items == NULL) {
		b->failed = true;
		return;
	}
	for (size_t i = 0; i < count && pb_next(&m, &field) > 0; i++)
		items[i] = item_of(field.bytes, f[RANGE_TARGET].n);
	qsort(items, count, sizeof(*items),
	    f[RANGE_ORDER].n == ORDER_DESCEND ? compare_descending
					      : compare_ascending);
	mp_buf_init(&sorted);
	for (size_t i = 0; i < keep; i++)
		if (keys_only)
			put_without_value(&sorted, items[i].message);
		else
			pb_put_item(&sorted, RANGED_KVS, items[i].message);
	free(items);
	b->len = at;
	b->failed |= sorted.failed;
	mp_put_raw(b, sorted.data, sorted.len);
	mp_buf_release(&sorted);
}
