/*
 * bbolt_file.c - write a bbolt file from beginning to end.
 */
#include "raftd/gateway/etcd/bbolt_file.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PAGE_LEN 4096u
#define HEAD_LEN 16u	/* length of the header of a page */
#define ELEMENT_LEN 16u /* length of the header of an item in a node */
/*
 * Maximum length of a leaf with more than one item.  With this length, one root
 * can list all leaves of a 1 GiB bucket.
 */
#define LEAF_LEN 32768u
/* length of the value that describes a bucket: root page and sequence number */
#define ROOT_LEN 16u

#define MAGIC 0xED0CDAEDu
#define VERSION 2u

enum page_type {
	PAGE_BRANCH = 1,
	PAGE_LEAF = 2,
	PAGE_META = 4,
	PAGE_FREE = 16,
};
enum { ITEM_IS_BUCKET = 1 };
/*
 * Pages at which the list of free pages, the list of buckets and the first tree
 * begin.
 */
enum { AT_FREE = 2, AT_BUCKETS, AT_TREES };

struct leaf {
	size_t first; /* index of the leaf's first item in the bucket */
	size_t len;
	uint64_t page;
};

struct tree {
	/* array with `leaves` + 1 elements; the last element marks the end */
	struct leaf *leaf;
	size_t leaves, room;
	/* length of the root node; 0: the tree is a single leaf */
	size_t branch_len;
	uint64_t root;
	uint8_t value[ROOT_LEN];
};

struct bolt {
	const struct bolt_bucket *bucket;
	unsigned buckets;
	struct tree tree[BOLT_BUCKETS_MAX];
	uint64_t pages;
	/* Current position in the output.  Pages 0 to 3 are written first, then
	 * the root and the leaves of each tree. */
	bool is_started, has_branch;
	unsigned at_tree;
	size_t at_leaf;
};

/* ---- layout -------------------------------------------------------------- */

static uint64_t
count_pages(size_t len)
{
	return (len + PAGE_LEN - 1) / PAGE_LEN;
}

static int
add_leaf(struct tree *t, size_t first)
{
	struct leaf *p;
	size_t room;

	if (t->leaves == t->room) {
		room = t->room == 0 ? 16 : 2 * t->room;
		p = reallocarray(t->leaf, room, sizeof(*p));
		if (p == NULL)
			return -ENOMEM;
		t->leaf = p;
		t->room = room;
	}
	t->leaf[t->leaves++] = (struct leaf){.first = first, .len = HEAD_LEN};
	return t->leaves > BOLT_LEAVES_MAX + 1 ? -E2BIG : 0;
}

/*
 * Distribute the items over leaves.  Each leaf gets as many items as fit, and
 * at least one.
 */
static int
fill_leaves(const struct bolt_bucket *b, struct tree *t)
{
	int ret = add_leaf(t, 0);
	struct bolt_item it;
	struct leaf *l;
	size_t len;

	for (size_t i = 0; i < b->count && ret == 0; i++) {
		b->item(b->ctx, i, &it);
		len = ELEMENT_LEN + it.key_len + it.value.len;
		l = &t->leaf[t->leaves - 1];
		if (l->first < i && l->len + len > LEAF_LEN)
			ret = add_leaf(t, i);
		t->leaf[t->leaves - 1].len += len;
		if (t->leaf[t->leaves - 1].first == i)
			t->branch_len += ELEMENT_LEN + it.key_len;
	}
	return ret == 0 ? add_leaf(t, b->count) : ret;
}

static int
plan_bucket(struct bolt *b, const struct bolt_bucket *bucket, struct tree *t)
{
	int ret = fill_leaves(bucket, t);
	uint64_t root;

	if (ret < 0)
		return ret;
	t->leaves--; /* do not count the end mark */
	t->branch_len = t->leaves > 1 ? t->branch_len + HEAD_LEN : 0;
	t->root = b->pages;
	b->pages += count_pages(t->branch_len);
	for (size_t i = 0; i < t->leaves; i++) {
		t->leaf[i].page = b->pages;
		b->pages += count_pages(t->leaf[i].len);
	}
	root = htole64(t->root);
	memcpy(t->value, &root, sizeof(root));
	return 0;
}

int
bolt_new(const struct bolt_bucket *bucket, unsigned count, struct bolt **out)
{
	struct bolt *b = calloc(1, sizeof(*b));
	int ret = 0;

	assert(count <= BOLT_BUCKETS_MAX);
	if (b == NULL)
		return -ENOMEM;
	b->bucket = bucket;
	b->buckets = count;
	b->pages = AT_TREES;
	for (unsigned i = 0; i < count && ret == 0; i++)
		ret = plan_bucket(b, &bucket[i], &b->tree[i]);
	if (ret < 0)
		bolt_free(b);
	else
		*out = b;
	return ret;
}

void
bolt_free(struct bolt *b)
{
	if (b == NULL)
		return;
	for (unsigned i = 0; i < b->buckets; i++)
		free(b->tree[i].leaf);
	free(b);
}

uint64_t
bolt_size(const struct bolt *b)
{
	return b->pages * PAGE_LEN;
}

/* ---- pages --------------------------------------------------------------- */

static void
put_u16(struct mp_buf *out, uint16_t n)
{
	n = htole16(n);
	mp_put_raw(out, &n, sizeof(n));
}

static void
put_u32(struct mp_buf *out, uint64_t n)
{
	uint32_t le = htole32((uint32_t)n);

	mp_put_raw(out, &le, sizeof(le));
}

static void
put_u64(struct mp_buf *out, uint64_t n)
{
	n = htole64(n);
	mp_put_raw(out, &n, sizeof(n));
}

/*
 * Write the header of a page.  `len` is the length of the whole node, which can
 * take several pages.
 */
static void
begin_page(struct mp_buf *out, uint64_t page, enum page_type type, size_t count,
    size_t len)
{
	put_u64(out, page);
	put_u16(out, (uint16_t)type);
	put_u16(out, (uint16_t)count);
	put_u32(out, count_pages(len) - 1);
}

static void
end_page(struct mp_buf *out, size_t begun)
{
	static const uint8_t zero[PAGE_LEN];

	mp_put_raw(out, zero, -(out->len - begun) % PAGE_LEN);
}

/* Return the FNV-1a hash. */
static uint64_t
checksum(const uint8_t *p, size_t len)
{
	uint64_t h = UINT64_C(14695981039346656037);

	for (size_t i = 0; i < len; i++)
		h = (h ^ p[i]) * UINT64_C(1099511628211);
	return h;
}

static void
put_meta(struct mp_buf *out, const struct bolt *b, uint64_t page)
{
	size_t begun = out->len, from;

	begin_page(out, page, PAGE_META, 0, PAGE_LEN);
	from = out->len;
	put_u32(out, MAGIC);
	put_u32(out, VERSION);
	put_u32(out, PAGE_LEN);
	put_u32(out, 0);
	put_u64(out, AT_BUCKETS);
	put_u64(out, 0);
	put_u64(out, AT_FREE);
	put_u64(out, b->pages);
	/* transaction ID: readers use the meta page with the higher ID */
	put_u64(out, page);
	if (!out->failed)
		put_u64(out, checksum(out->data + from, out->len - from));
	end_page(out, begun);
}

/* ---- nodes --------------------------------------------------------------- */

/*
 * Write a leaf with the items from `first` up to, but not including, `end`.
 * The headers of the items ("elements" in bbolt) come first, then the keys and
 * values.  Each header contains the distance from its own start to the item's
 * key.
 */
static void
put_leaf(struct mp_buf *out, uint64_t page, size_t len, unsigned flags,
    const struct bolt_bucket *b, size_t first, size_t end)
{
	size_t begun = out->len, at = (end - first) * ELEMENT_LEN;
	struct bolt_item it;

	begin_page(out, page, PAGE_LEAF, end - first, len);
	for (size_t i = first; i < end; i++) {
		b->item(b->ctx, i, &it);
		put_u32(out, flags);
		put_u32(out, at);
		put_u32(out, it.key_len);
		put_u32(out, it.value.len);
		at += it.key_len + it.value.len - ELEMENT_LEN;
	}
	for (size_t i = first; i < end; i++) {
		b->item(b->ctx, i, &it);
		mp_put_raw(out, it.key, it.key_len);
		mp_put_raw(out, it.value.p, it.value.len);
	}
	end_page(out, begun);
}

static void
put_branch(
    struct mp_buf *out, const struct tree *t, const struct bolt_bucket *b)
{
	size_t begun = out->len, at = t->leaves * ELEMENT_LEN;
	struct bolt_item it;

	begin_page(out, t->root, PAGE_BRANCH, t->leaves, t->branch_len);
	for (size_t i = 0; i < t->leaves; i++) {
		b->item(b->ctx, t->leaf[i].first, &it);
		put_u32(out, at);
		put_u32(out, it.key_len);
		put_u64(out, t->leaf[i].page);
		at += it.key_len - ELEMENT_LEN;
	}
	for (size_t i = 0; i < t->leaves; i++) {
		b->item(b->ctx, t->leaf[i].first, &it);
		mp_put_raw(out, it.key, it.key_len);
	}
	end_page(out, begun);
}

static void
bucket_item(const void *ctx, size_t i, struct bolt_item *it)
{
	const struct bolt *b = ctx;

	it->key_len = strlen(b->bucket[i].name);
	assert(it->key_len <= BOLT_KEY_MAX);
	memcpy(it->key, b->bucket[i].name, it->key_len);
	it->value = mp_span(b->tree[i].value, ROOT_LEN);
}

static void
put_first_pages(struct mp_buf *out, const struct bolt *b)
{
	const struct bolt_bucket all = {
	    .count = b->buckets, .item = bucket_item, .ctx = b};
	size_t begun;

	put_meta(out, b, 0);
	put_meta(out, b, 1);
	begun = out->len;
	begin_page(out, AT_FREE, PAGE_FREE, 0, PAGE_LEN);
	end_page(out, begun);
	put_leaf(out, AT_BUCKETS, PAGE_LEN, ITEM_IS_BUCKET, &all, 0, all.count);
}

bool
bolt_next(struct bolt *b, struct mp_buf *out)
{
	const struct tree *t = &b->tree[b->at_tree];
	const struct leaf *l;

	if (!b->is_started) {
		b->is_started = true;
		put_first_pages(out, b);
		return true;
	}
	if (b->at_tree == b->buckets)
		return false;
	if (t->branch_len > 0 && !b->has_branch) {
		b->has_branch = true;
		put_branch(out, t, &b->bucket[b->at_tree]);
		return true;
	}
	l = &t->leaf[b->at_leaf++];
	put_leaf(out, l->page, l->len, 0, &b->bucket[b->at_tree], l->first,
	    l[1].first);
	if (b->at_leaf == t->leaves) {
		b->at_tree++;
		b->at_leaf = 0;
		b->has_branch = false;
	}
	return true;
}
