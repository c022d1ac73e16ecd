/*
 * tree.c - records ordered by key: a B+ tree in memory.
 */
#include "raftd/fsm/kv/memory/tree.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/*
 * A node with fewer than MERGE_BELOW records is merged with a neighbour, if the
 * merged node would have at most MERGED_MAX records.
 */
#define MERGE_BELOW (TREE_FANOUT / 4)
#define MERGED_MAX (TREE_FANOUT * 3 / 4)

struct tree_child {
	struct tree_node *node;
	uint64_t live; /* number of live records below the node */
};

#define PREFETCH_DISTANCE 4 /* number of records to prefetch in advance */

/*
 * NOTE: gcc treats a function that only prefetches as having no effect, and
 * removes the calls.  Inlining prevents that.
 */
#define PREFETCH_FUNCTION __attribute__((always_inline)) static inline

/* The capacity of a leaf is a multiple of this. */
#define LEAF_STEP 8

/*
 * Header of a node.  Two arrays follow the header: key prefixes, and pointers
 * to records.  Each array has `capacity` slots of SLOT bytes.  An inner node
 * has a third array, with `capacity` elements of struct tree_child.
 */
struct tree_node {
	uint16_t count;
	uint16_t skip;
	uint16_t capacity;
	struct tree_node *next, *prev; /* only in leaves */
	/* only in leaves: bit i is set if record i is live */
	uint64_t live;
	uint64_t newest; /* see the invariants; a removal does not lower it */
};
static_assert(TREE_FANOUT == 64, "as many as there are bits in live");
static_assert(TREE_FANOUT % LEAF_STEP == 0, "a leaf grows to its limit");

/*
 * A slot has six bytes instead of eight, which saves a quarter of the tree's
 * memory.  Six bytes are enough for a pointer, because addresses have at most
 * 48 bits.  A key prefix of six bytes distinguishes nearly as many keys as a
 * prefix of eight bytes.
 */
#define SLOT 6
#define SLOT_MAX ((UINT64_C(1) << 8 * SLOT) - 1)
#define SLOT_SHIFT (8 * (sizeof(uint64_t) - SLOT))

/*
 * Return an integer whose upper six bytes are the value of the slot.  The lower
 * two bytes are the two bytes that precede the slot in memory.
 */
static uint64_t
slot_high(const uint8_t *slot)
{
	uint64_t v;

	memcpy(&v, slot + SLOT - sizeof(v), sizeof(v));
	return le64toh(v);
}

static uint64_t
slot_get(const uint8_t *slot)
{
	return slot_high(slot) >> SLOT_SHIFT;
}

static void
slot_set(uint8_t *slot, uint64_t v)
{
	assert(v <= SLOT_MAX);
	v = htole64(v);
	memcpy(slot, &v, SLOT);
}

static uint8_t *
prefix_slot(const struct tree_node *n, unsigned i)
{
	return (uint8_t *)(uintptr_t)n + sizeof(*n) + (size_t)i * SLOT;
}

static uint8_t *
record_slot(const struct tree_node *n, unsigned i)
{
	return prefix_slot(n, n->capacity + i);
}

static uint64_t
prefix_at(const struct tree_node *n, unsigned i)
{
	return slot_get(prefix_slot(n, i));
}

static struct record *
record_at(const struct tree_node *n, unsigned i)
{
	return (struct record *)(uintptr_t)slot_get(record_slot(n, i));
}

static void
record_set(struct tree_node *n, unsigned i, struct record *r)
{
	slot_set(record_slot(n, i), (uintptr_t)r);
}

static struct tree_child *
node_children(const struct tree_node *n)
{
	return (struct tree_child *)(void *)record_slot(n, n->capacity);
}

static struct tree_node *
node_new(bool inner, unsigned capacity)
{
	struct tree_node *n;
	size_t each = 2 * SLOT + (inner ? sizeof(struct tree_child) : 0);

	assert(capacity > 0 && capacity <= TREE_FANOUT);
	n = malloc(sizeof(*n) + capacity * each);
	if (n != NULL) {
		n->count = 0;
		n->skip = 0;
		n->capacity = (uint16_t)capacity;
		n->live = n->newest = 0;
		n->next = n->prev = NULL;
	}
	return n;
}

static unsigned
capacity_for(unsigned count)
{
	return (count + LEAF_STEP - 1) / LEAF_STEP * LEAF_STEP;
}

int
tree_compare(const uint8_t *a, size_t a_len, const uint8_t *b, size_t b_len)
{
	size_t len = a_len < b_len ? a_len : b_len;
	/* Do not pass NULL to memcmp(): an empty range bound may be NULL. */
	int c = len == 0 ? 0 : memcmp(a, b, len);

	if (c != 0)
		return c;
	return a_len < b_len ? -1 : a_len > b_len;
}

size_t
tree_common_len(struct mp_span a, struct mp_span b)
{
	const size_t len = a.len < b.len ? a.len : b.len;
	size_t i = 0;

	/* Compare whole words.  The last one can overlap the one before. */
	for (uint64_t x, y; len >= sizeof(x) && i < len; i += sizeof(x)) {
		i = MIN(i, len - sizeof(x));
		memcpy(&x, a.p + i, sizeof(x));
		memcpy(&y, b.p + i, sizeof(y));
		if (x != y)
			return i + (size_t)__builtin_ctzll(le64toh(x ^ y)) / 8;
	}
	while (i < len && a.p[i] == b.p[i])
		i++;
	return i;
}

static uint64_t
prefix_of(const uint8_t *key, size_t len, size_t skip)
{
	uint64_t v = 0;
	size_t left, early;

	if (len <= skip)
		return 0;
	left = len - skip;
	if (len < sizeof(v)) {
		memcpy(&v, key + skip, left);
		return be64toh(v) >> SLOT_SHIFT;
	}
	/* Read a whole word, because a copy of variable length is slow.  The
	 * word must not extend past the key, so it may begin before `skip`. */
	early = left < sizeof(v) ? sizeof(v) - left : 0;
	memcpy(&v, key + skip - early, sizeof(v));
	return be64toh(v) << 8 * early >> SLOT_SHIFT;
}

/* Return the length of the common prefix of two keys, at most max. */
static size_t
common_prefix_len(const struct record *a, const struct record *b, size_t max)
{
	const uint8_t *x = record_key(a), *y = record_key(b);
	size_t i;

	if (max > record_key_len(a))
		max = record_key_len(a);
	if (max > record_key_len(b))
		max = record_key_len(b);
	if (memcmp(x, y, max) == 0)
		return max;
	for (i = 0; x[i] == y[i]; i++)
		;
	return i;
}

static uint64_t
prefix_of_record(const struct record *r, size_t skip)
{
	return prefix_of(record_key(r), record_key_len(r), skip);
}

static void
node_set_skip(struct tree_node *n, size_t skip)
{
	unsigned i;

	n->skip = (uint16_t)skip;
	for (i = 0; i < n->count; i++)
		slot_set(
		    prefix_slot(n, i), prefix_of_record(record_at(n, i), skip));
}

/*
 * Set n->skip to the number of leading bytes that all keys of the node share.
 * Because the keys are sorted, it is enough to compare the first and the last
 * key.
 */
static void
node_update_prefixes(struct tree_node *n)
{
	assert(n->count > 0);
	node_set_skip(n, common_prefix_len(record_at(n, 0),
			     record_at(n, n->count - 1), UINT16_MAX));
}

/* Return the position of the first key prefix in the node that is >= p. */
static unsigned
prefix_search(const struct tree_node *n, uint64_t p)
{
	const uint8_t *first = prefix_slot(n, 0), *at = first;
	size_t left = n->count, half, mask;

	p <<= SLOT_SHIFT;
	/* Avoid branches, because the CPU would often mispredict them.  Use a
	 * mask, because gcc compiles the operator ?: to a branch here. */
	while (left > 1) {
		half = left / 2;
		mask = -(size_t)(slot_high(at + (half - 1) * SLOT) < p);
		at += half * SLOT & mask;
		left -= half;
	}
	return (unsigned)(at - first) / SLOT + (slot_high(at) < p);
}

static int
record_compare(const struct record *r, const uint8_t *key, size_t len)
{
	return tree_compare(record_key(r), record_key_len(r), key, len);
}

/*
 * Return the first position whose key is >= `key`.
 *
 * The store spends more time in this function than anywhere else.  With a
 * million keys, each access to a record is a cache miss.  Therefore search the
 * node's array of prefixes first, and read only the record with a matching
 * prefix.  Compare the node's common leading bytes (n->skip) only if this first
 * step does not find the key.
 */
static unsigned
node_search(
    const struct tree_node *n, const uint8_t *key, size_t len, bool *equal)
{
	unsigned lo, hi = n->count, mid;
	uint64_t p;
	int c;

	*equal = false;
	if (n->count == 0)
		return 0;
	p = prefix_of(key, len, n->skip);
	lo = prefix_search(n, p);
	if (lo < hi && prefix_at(n, lo) == p &&
	    record_compare(record_at(n, lo), key, len) == 0) {
		*equal = true;
		return lo;
	}
	if (n->skip > 0) {
		c = memcmp(key, record_key(record_at(n, 0)),
		    len < n->skip ? len : n->skip);
		if (c < 0 || (c == 0 && len < n->skip))
			return 0;
		if (c > 0)
			return n->count;
	}
	/* Search among keys with the same prefix. */
	while (lo < hi && prefix_at(n, lo) == p) {
		mid = lo + 1 < hi && prefix_at(n, lo + 1) == p
			  ? lo + (hi - lo) / 2
			  : lo;
		if (prefix_at(n, mid) != p) {
			hi = mid;
			continue;
		}
		c = record_compare(record_at(n, mid), key, len);
		if (c == 0) {
			*equal = true;
			return mid;
		}
		if (c < 0)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

/*
 * Set the record at position i.  In an inner node, this is the smallest record
 * below child i.
 */
static void
node_set(struct tree_node *n, unsigned i, struct record *r)
{
	size_t skip;

	record_set(n, i, r);
	if (n->count == 1)
		skip = record_key_len(r);
	else
		skip =
		    common_prefix_len(r, record_at(n, i == 0 ? 1 : 0), n->skip);
	if (skip != n->skip)
		node_set_skip(n, skip);
	else
		slot_set(prefix_slot(n, i), prefix_of_record(r, skip));
}

/* Return a mask for the first i records. */
static uint64_t
bits_below(unsigned i)
{
	return i == 64 ? UINT64_MAX : ((uint64_t)1 << i) - 1;
}

static uint64_t
count_bits(uint64_t bits)
{
	static const uint64_t ones = ~UINT64_C(0);

	/* Add up the bits in groups of two, four and eight, and then all
	 * groups. */
	bits -= bits >> 1 & ones / 3;
	bits = (bits & ones / 5) + (bits >> 2 & ones / 5);
	bits = (bits + (bits >> 4)) & ones / 17;
	return bits * (ones / 255) >> 56;
}

/* Return the number of live records of a node. */
static uint64_t
node_live(const struct tree_node *n, bool inner)
{
	uint64_t live = 0;

	if (!inner)
		return count_bits(n->live);
	for (unsigned i = 0; i < n->count; i++)
		live += node_children(n)[i].live;
	return live;
}

/* Return an upper bound for the revisions at position i. */
static uint64_t
newest_at(const struct tree_node *n, unsigned i, bool inner)
{
	return inner ? node_children(n)[i].node->newest
		     : record_mod_rev(record_at(n, i));
}

static void
node_raise(struct tree_node *n, uint64_t rev)
{
	if (n->newest < rev)
		n->newest = rev;
}

static void
node_put(struct tree_node *n, unsigned i, struct record *r,
    const struct tree_child *child)
{
	uint64_t below = bits_below(i);
	size_t tail;

	assert(n->count < n->capacity);
	assert(i <= n->count);
	tail = n->count - i;
	memmove(prefix_slot(n, i + 1), prefix_slot(n, i), tail * SLOT);
	memmove(record_slot(n, i + 1), record_slot(n, i), tail * SLOT);
	if (child != NULL) {
		memmove(node_children(n) + i + 1, node_children(n) + i,
		    tail * sizeof(struct tree_child));
		node_children(n)[i] = *child;
	} else {
		n->live = (n->live & below) | (n->live & ~below) << 1 |
			  (uint64_t)record_is_live(r) << i;
	}
	n->count++;
	node_set(n, i, r);
	node_raise(n, newest_at(n, i, child != NULL));
}

static void
node_delete(struct tree_node *n, unsigned i, bool inner)
{
	uint64_t below = bits_below(i);
	size_t tail;

	assert(i < n->count);
	n->count--;
	tail = n->count - i;
	memmove(prefix_slot(n, i), prefix_slot(n, i + 1), tail * SLOT);
	memmove(record_slot(n, i), record_slot(n, i + 1), tail * SLOT);
	if (inner)
		memmove(node_children(n) + i, node_children(n) + i + 1,
		    tail * sizeof(struct tree_child));
	else
		n->live = (n->live & below) | (n->live >> 1 & ~below);
}

/*
 * Remove the records at positions >= `from` from node `n`, and append them to
 * node `to`.
 */
static void
node_move(struct tree_node *to, struct tree_node *n, unsigned from, bool inner)
{
	unsigned count = n->count - from;

	assert(to->count + count <= to->capacity);
	memcpy(record_slot(to, to->count), record_slot(n, from), count * SLOT);
	if (inner) {
		memcpy(node_children(to) + to->count, node_children(n) + from,
		    count * sizeof(struct tree_child));
	} else if (count > 0) {
		to->live |= n->live >> from << to->count;
		n->live &= bits_below(from);
	}
	for (unsigned i = from; i < n->count; i++)
		node_raise(to, newest_at(n, i, inner));
	to->count = (uint16_t)(to->count + count);
	n->count = (uint16_t)from;
	if (to->count > 0)
		node_update_prefixes(to);
}

/* Replace leaf *at by a copy with the given capacity.  Return 0 or -ENOMEM. */
static int
leaf_resize(struct tree_node **at, unsigned capacity)
{
	struct tree_node *old = *at, *n = node_new(false, capacity);

	if (n == NULL)
		return -ENOMEM;
	assert(old->count <= capacity);
	n->count = old->count;
	n->skip = old->skip;
	n->live = old->live;
	n->newest = old->newest;
	n->next = old->next;
	n->prev = old->prev;
	memcpy(prefix_slot(n, 0), prefix_slot(old, 0), n->count * SLOT);
	memcpy(record_slot(n, 0), record_slot(old, 0), n->count * SLOT);
	if (n->next != NULL)
		n->next->prev = n;
	if (n->prev != NULL)
		n->prev->next = n;
	*at = n;
	free(old);
	return 0;
}

void
tree_init(struct tree *t)
{
	memset(t, 0, sizeof(*t));
}

static void
node_free(struct tree_node *n, unsigned depth)
{
	unsigned i;

	/* TREE_DEPTH_MAX limits the recursion. */
	if (depth > 1)
		for (i = 0; i < n->count; i++)
			node_free(node_children(n)[i].node, depth - 1);
	free(n);
}

void
tree_release(struct tree *t)
{
	if (t->root != NULL)
		node_free(t->root, t->depth);
	tree_init(t);
}

/*
 * Prefetch all cache lines that a search may read.  Otherwise the search would
 * wait for each cache line separately.
 */
PREFETCH_FUNCTION void
node_prefetch(const struct tree_node *n)
{
	const char *p = (const char *)n;
	size_t i, len = sizeof(*n) + TREE_FANOUT * SLOT;

	for (i = 0; i < len; i += 64)
		__builtin_prefetch(p + i);
}

void
tree_find(
    const struct tree *t, const uint8_t *key, size_t len, struct tree_path *p)
{
	struct tree_node *n = t->root;
	bool equal;
	unsigned d, at;

	p->found = false;
	if (key == NULL)
		key = (const uint8_t *)""; /* memcmp needs a pointer */
	for (d = 0; d < t->depth; d++) {
		at = node_search(n, key, len, &equal);
		p->node[d] = n;
		if (d + 1 == t->depth) {
			p->found = equal;
		} else {
			if (!equal && at > 0)
				at--;
			n = node_children(n)[at].node;
			node_prefetch(n);
		}
		p->at[d] = (uint16_t)at;
	}
}

/*
 * Guess the position of the last key that is <= `key`, without reading a
 * record.  The guess can be wrong if several keys have the same prefix.
 */
static unsigned
node_guess(const struct tree_node *n, struct mp_span key)
{
	uint64_t p = prefix_of(key.p, key.len, n->skip);
	unsigned at = prefix_search(n, p + (p < SLOT_MAX));

	return at - (at > 0);
}

/* Prefetch the header of a record, and the first bytes of its key. */
PREFETCH_FUNCTION void
prefetch_key(const struct tree_node *n, unsigned at)
{
	const char *p = (const char *)record_at(n, at);

	__builtin_prefetch(p);
	__builtin_prefetch(p + 63);
}

void
tree_prefetch(const struct tree *t, const struct mp_span *keys, unsigned count)
{
	const struct tree_node *node[TREE_PREFETCH_MAX];
	unsigned at[TREE_PREFETCH_MAX], i;

	assert(count <= TREE_PREFETCH_MAX);
	if (t->depth < 2)
		return;
	for (i = 0; i < count; i++)
		node[i] = t->root;
	/* Keep each loop short, because the CPU overlaps cache misses only if
	 * few instructions lie between them. */
	for (unsigned d = 1;; d++) {
		for (i = 0; i < count; i++)
			at[i] = node_guess(node[i], keys[i]);
		if (d == t->depth)
			break;
		/* node_search() reads the common bytes from the first key. */
		for (i = 0; i < count; i++) {
			prefetch_key(node[i], 0);
			node[i] = node_children(node[i])[at[i]].node;
		}
		for (i = 0; i < count; i++)
			__builtin_prefetch(node[i]);
		for (i = 0; i < count; i++)
			node_prefetch(node[i]);
	}
	for (i = 0; i < count; i++)
		prefetch_key(node[i], at[i]);
}

struct record *
tree_record(const struct tree *t, const struct tree_path *p)
{
	assert(p->found);
	return record_at(p->node[t->depth - 1], p->at[t->depth - 1]);
}

/* Add `more` to the number of live records in the top `d` nodes of a path. */
static void
path_count(const struct tree_path *p, unsigned d, uint64_t more)
{
	while (d-- > 0)
		node_children(p->node[d])[p->at[d]].live += more;
}

/* Mark the record at a path as live or as a tombstone. */
static void
path_set_live(struct tree *t, struct tree_path *p, bool live)
{
	struct tree_node *leaf = p->node[t->depth - 1];
	uint64_t bit = (uint64_t)1 << p->at[t->depth - 1];

	if (((leaf->live & bit) != 0) == live)
		return;
	leaf->live ^= bit;
	path_count(p, t->depth - 1, live ? 1 : UINT64_MAX);
}

/* Raise `newest` in the top `d` nodes of a path. */
static void
path_raise(const struct tree_path *p, unsigned d, const struct record *r)
{
	const uint64_t rev = record_mod_rev(r);

	while (d-- > 0)
		node_raise(p->node[d], rev);
}

void
tree_replace(struct tree *t, struct tree_path *p, struct record *r)
{
	unsigned d;

	assert(p->found);
	path_set_live(t, p, record_is_live(r));
	path_raise(p, t->depth, r);
	for (d = t->depth; d-- > 0;) {
		record_set(p->node[d], p->at[d], r);
		if (p->at[d] > 0)
			break;
	}
}

/* Change the capacity of the leaf at the end of the path. */
static int
path_resize_leaf(struct tree *t, struct tree_path *p, unsigned capacity)
{
	unsigned d = t->depth - 1;
	struct tree_node **at =
	    d == 0 ? &t->root
		   : &node_children(p->node[d - 1])[p->at[d - 1]].node;
	int error = leaf_resize(at, capacity);

	p->node[d] = *at;
	return error;
}

/*
 * Allocate the nodes for all splits that an insertion needs.  spare[0] is a
 * leaf with room for `capacity` records.  If out of memory, allocate nothing
 * and return -ENOMEM.
 */
static int
new_nodes(const struct tree *t, const struct tree_path *p, unsigned capacity,
    struct tree_node **spare, unsigned *count)
{
	unsigned need = 0, d = t->depth, i;

	while (d > 0 && p->node[d - 1]->count == TREE_FANOUT) {
		need++;
		d--;
	}
	if (d == 0)
		need++; /* a new root */
	assert(need <= TREE_DEPTH_MAX);
	for (i = 0; i < need; i++) {
		spare[i] = node_new(i > 0, i > 0 ? TREE_FANOUT : capacity);
		if (spare[i] == NULL) {
			while (i > 0)
				free(spare[--i]);
			return -ENOMEM;
		}
	}
	*count = need;
	return 0;
}

/*
 * Insert a record into a full node, and split the node.  Move its second half
 * to `right`.  If `append` is set, put only the new record into `right`.
 */
static void
node_split(struct tree_node *n, struct tree_node *right, unsigned at,
    struct record *r, const struct tree_child *child, bool append)
{
	unsigned keep = append ? n->count : n->count / 2;
	bool inner = child != NULL;

	node_move(right, n, keep, inner);
	if (!append)
		node_update_prefixes(n);
	if (!append && at <= keep)
		node_put(n, at, r, child);
	else
		node_put(right, at - keep, r, child);
	if (!inner) {
		right->next = n->next;
		right->prev = n;
		if (n->next != NULL)
			n->next->prev = right;
		n->next = right;
	}
}

static void
root_grow(
    struct tree *t, struct tree_node *root, const struct tree_child *right)
{
	struct tree_child left = {t->root, node_live(t->root, t->depth > 1)};

	assert(t->depth < TREE_DEPTH_MAX);
	node_put(root, 0, record_at(t->root, 0), &left);
	node_put(root, 1, record_at(right->node, 0), right);
	t->root = root;
	t->depth++;
}

/* Return true if the path ends at a full leaf whose capacity can still grow. */
static bool
must_leaf_grow(const struct tree *t, const struct tree_path *p)
{
	const struct tree_node *n = t->depth > 0 ? p->node[t->depth - 1] : NULL;

	return n != NULL && n->count == n->capacity && n->count < TREE_FANOUT;
}

/*
 * Return true if the insertion position `p` is after the last record of the
 * tree.  In this case, a split moves no records out of the last leaf, so
 * inserting keys in ascending order produces full leaves.
 */
static bool
is_append(const struct tree *t, const struct tree_path *p)
{
	const struct tree_node *n = t->depth > 0 ? p->node[t->depth - 1] : NULL;

	return n != NULL && n->next == NULL && p->at[t->depth - 1] == n->count;
}

int
tree_insert(struct tree *t, struct tree_path *p, struct record *r)
{
	struct tree_node *spare[TREE_DEPTH_MAX + 1];
	struct tree_child right, *child = NULL;
	struct tree_node *n;
	struct record *new = r;
	unsigned spares = 0, used = 0, d, at;
	bool append = is_append(t, p);
	unsigned capacity = t->root == NULL ? LEAF_STEP
			    : append	    ? TREE_FANOUT
					    : capacity_for(TREE_FANOUT / 2 + 1);

	assert(!p->found);
	if ((must_leaf_grow(t, p) &&
		path_resize_leaf(
		    t, p, p->node[t->depth - 1]->capacity + LEAF_STEP) < 0) ||
	    new_nodes(t, p, capacity, spare, &spares) < 0)
		return -ENOMEM;
	t->count++;
	t->nodes += spares;
	if (t->root == NULL) {
		t->root = spare[0];
		t->depth = 1;
		node_put(t->root, 0, r, NULL);
		return 0;
	}
	d = t->depth - 1;
	at = p->at[d];
	path_raise(p, d, r);
	if (at == 0) {
		/*
		 * The new record is the smallest in the tree, so it becomes the
		 * first record of each ancestor node.
		 */
		unsigned i;

		for (i = 0; i < d; i++)
			node_set(p->node[i], 0, r);
	}
	for (;;) {
		n = p->node[d];
		if (n->count < TREE_FANOUT) {
			node_put(n, at, new, child);
			path_count(p, d, record_is_live(r));
			break;
		}
		assert(used < spares);
		node_split(n, spare[used], at, new, child, append);
		right.node = spare[used++];
		right.live = node_live(right.node, child != NULL);
		/* Shrink the left leaf.  If there is no memory for the smaller
		 * copy, the leaf keeps its capacity. */
		if (child == NULL && !append &&
		    path_resize_leaf(t, p, capacity_for(n->count)) == 0)
			n = p->node[d];
		if (d == 0) {
			assert(used < spares);
			root_grow(t, spare[used++], &right);
			break;
		}
		/* Count the records that remain in the left node. */
		node_children(p->node[d - 1])[p->at[d - 1]].live =
		    node_live(n, child != NULL);
		child = &right;
		new = record_at(right.node, 0);
		d--;
		at = p->at[d] + 1u;
	}
	assert(used == spares);
	return 0;
}

static void
leaf_unlink(struct tree_node *n)
{
	if (n->prev != NULL)
		n->prev->next = n->next;
	if (n->next != NULL)
		n->next->prev = n->prev;
}

/* Merge child i of a parent with a neighbour if both are small. */
static bool
node_merge(struct tree *t, struct tree_node *parent, unsigned i, bool inner)
{
	struct tree_child *c = node_children(parent);
	struct tree_node *left, *right;
	unsigned count;

	if (i + 1 < parent->count &&
	    c[i].node->count + c[i + 1].node->count <= MERGED_MAX)
		i++;
	else if (i == 0 || c[i].node->count + c[i - 1].node->count > MERGED_MAX)
		return false;
	right = c[i].node;
	count = c[i - 1].node->count + right->count;
	if (count > c[i - 1].node->capacity &&
	    leaf_resize(&c[i - 1].node, capacity_for(count)) < 0)
		return false;
	left = c[i - 1].node;
	c[i - 1].live += c[i].live;
	node_move(left, right, 0, inner);
	if (!inner)
		leaf_unlink(right);
	free(right);
	t->nodes--;
	node_delete(parent, i, true);
	return true;
}

void
tree_remove(struct tree *t, struct tree_path *p)
{
	struct tree_node *n, *parent, *child;
	unsigned d = t->depth - 1, i;
	bool changed;

	assert(p->found);
	path_set_live(t, p, false);
	t->count--;
	node_delete(p->node[d], p->at[d], false);
	if (p->node[d]->capacity >= p->node[d]->count + 3 * LEAF_STEP)
		(void)path_resize_leaf(
		    t, p, capacity_for(p->node[d]->count + 1u));
	for (; d > 0; d--) {
		bool inner = d + 1 < t->depth;

		n = p->node[d];
		parent = p->node[d - 1];
		i = p->at[d - 1];
		changed = true;
		if (n->count == 0) {
			if (!inner)
				leaf_unlink(n);
			free(n);
			t->nodes--;
			node_delete(parent, i, true);
		} else {
			changed = record_at(parent, i) != record_at(n, 0);
			if (changed)
				node_set(parent, i, record_at(n, 0));
			if (n->count < MERGE_BELOW)
				changed |= node_merge(t, parent, i, inner);
		}
		if (!changed)
			break;
	}
	while (t->depth > 1 && t->root->count == 1) {
		child = node_children(t->root)[0].node;
		free(t->root);
		t->nodes--;
		t->root = child;
		t->depth--;
	}
}

struct tree_pos
tree_seek(const struct tree *t, const uint8_t *key, size_t len)
{
	struct tree_path p;

	if (t->root == NULL)
		return (struct tree_pos){t, NULL, 0};
	tree_find(t, key, len, &p);
	return tree_pos_of(t, &p);
}

struct tree_pos
tree_pos_of(const struct tree *t, const struct tree_path *p)
{
	return (struct tree_pos){t, p->node[t->depth - 1], p->at[t->depth - 1]};
}

void
tree_find_passed(const struct tree_pos *pos, struct tree_path *p)
{
	const unsigned d = pos->tree->depth - 1;
	const struct record *r = record_at(pos->leaf, pos->at - 1);

	if (p->found && p->node[d] == pos->leaf)
		p->at[d] = (uint16_t)(pos->at - 1);
	else
		tree_find(pos->tree, record_key(r), record_key_len(r), p);
}

struct tree_pos
tree_end(const struct tree *t)
{
	struct tree_node *n = t->root;
	unsigned d;

	if (n == NULL)
		return (struct tree_pos){t, NULL, 0};
	for (d = 1; d < t->depth; d++)
		n = node_children(n)[n->count - 1].node;
	return (struct tree_pos){t, n, n->count};
}

uint64_t
tree_rank(const struct tree *t, const uint8_t *key, size_t len)
{
	struct tree_path p;
	uint64_t rank = 0;
	unsigned d, i;

	if (t->root == NULL)
		return 0;
	tree_find(t, key, len, &p);
	for (d = 0; d + 1 < t->depth; d++)
		for (i = 0; i < p.at[d]; i++)
			rank += node_children(p.node[d])[i].live;
	return rank + count_bits(p.node[d]->live & bits_below(p.at[d]));
}

/*
 * Prefetch a record, so that iterating over a leaf does not cause a cache miss
 * for each record.
 */
PREFETCH_FUNCTION void
prefetch_record(const struct tree_node *leaf, unsigned at)
{
	const char *p;

	if (at >= leaf->count)
		return;
	p = (const char *)record_at(leaf, at);
	__builtin_prefetch(p);
	__builtin_prefetch(p + 64);
	__builtin_prefetch(p + 128);
}

struct record *
tree_next(struct tree_pos *pos)
{
	while (pos->leaf != NULL && pos->at >= pos->leaf->count) {
		pos->leaf = pos->leaf->next;
		pos->at = 0;
	}
	if (pos->leaf == NULL)
		return NULL;
	prefetch_record(pos->leaf, pos->at + PREFETCH_DISTANCE);
	return record_at(pos->leaf, pos->at++);
}

struct record *
tree_prev(struct tree_pos *pos)
{
	while (pos->leaf != NULL && pos->at == 0) {
		pos->leaf = pos->leaf->prev;
		pos->at = pos->leaf == NULL ? 0 : pos->leaf->count;
	}
	return pos->leaf == NULL ? NULL : record_at(pos->leaf, --pos->at);
}

/*
 * Return the leaf that contains the live record with this rank, or NULL if the
 * tree has too few live records.
 */
static struct tree_node *
leaf_of_rank(const struct tree *t, uint64_t rank)
{
	struct tree_node *n = t->root;

	for (unsigned d = 1; d < t->depth; d++) {
		unsigned i = 0;

		while (i < n->count && rank >= node_children(n)[i].live)
			rank -= node_children(n)[i++].live;
		if (i == n->count)
			return NULL;
		n = node_children(n)[i].node;
	}
	return n;
}

/* Return the nearest other leaf that has a live record, or NULL. */
static struct tree_node *
live_neighbour(const struct tree_pos *pos, bool is_after)
{
	struct tree_node *n = is_after ? pos->leaf->next : pos->leaf->prev;
	const struct record *r;
	uint64_t rank;

	if (n == NULL || n->live != 0)
		return n;
	r = record_at(n, 0);
	rank = tree_rank(pos->tree, record_key(r), record_key_len(r));
	if (!is_after && rank == 0)
		return NULL;
	return leaf_of_rank(pos->tree, is_after ? rank : rank - 1);
}

struct record *
tree_next_live(struct tree_pos *pos)
{
	if (pos->leaf != NULL &&
	    (pos->leaf->live & ~bits_below(pos->at)) == 0) {
		pos->leaf = live_neighbour(pos, true);
		pos->at = 0;
	}
	if (pos->leaf == NULL)
		return NULL;
	pos->at =
	    (unsigned)__builtin_ctzll(pos->leaf->live & ~bits_below(pos->at)) +
	    1;
	prefetch_record(pos->leaf, pos->at + PREFETCH_DISTANCE);
	return record_at(pos->leaf, pos->at - 1);
}

struct record *
tree_prev_live(struct tree_pos *pos)
{
	if (pos->leaf != NULL && (pos->leaf->live & bits_below(pos->at)) == 0) {
		pos->leaf = live_neighbour(pos, false);
		pos->at = pos->leaf == NULL ? 0 : pos->leaf->count;
	}
	if (pos->leaf == NULL)
		return NULL;
	pos->at = 63 - (unsigned)__builtin_clzll(
			   pos->leaf->live & bits_below(pos->at));
	return record_at(pos->leaf, pos->at);
}

/* Return the first leaf after a record's own that changed after `rev`. */
static struct tree_node *
find_newer_leaf(const struct tree *t, const struct record *r, uint64_t rev)
{
	struct tree_path p;
	unsigned d = t->depth - 1; /* look for a node at this depth */

	tree_find(t, record_key(r), record_key_len(r), &p);
	while (d > 0) {
		struct tree_node *n;

		if (++p.at[d - 1] == p.node[d - 1]->count) {
			d--;
			continue;
		}
		n = node_children(p.node[d - 1])[p.at[d - 1]].node;
		if (n->newest <= rev)
			continue;
		if (d == t->depth - 1)
			return n;
		p.node[d] = n;
		p.at[d++] = UINT16_MAX; /* before the first child */
	}
	return NULL;
}

struct record *
tree_next_newer(struct tree_pos *pos, uint64_t rev)
{
	struct record *r = tree_next(pos);

	if (r == NULL || pos->leaf->newest > rev)
		return r;
	pos->leaf = find_newer_leaf(pos->tree, r, rev);
	pos->at = 0;
	return tree_next(pos);
}

static bool
is_less(const struct record *a, const struct record *b)
{
	return record_compare(a, record_key(b), record_key_len(b)) < 0;
}

static bool
node_check(const struct tree_node *n, unsigned depth, bool root,
    uint64_t *count, const struct tree_node **last)
{
	const struct record *a, *b;
	unsigned i;

	if ((n->count == 0 && !root) || n->count > n->capacity)
		return false;
	for (i = 0; i < n->count; i++) {
		a = record_at(n, i);
		if (record_key_len(a) < n->skip ||
		    memcmp(record_key(a), record_key(record_at(n, 0)),
			n->skip) != 0 ||
		    prefix_at(n, i) != prefix_of_record(a, n->skip))
			return false;
		b = i > 0 ? record_at(n, i - 1) : NULL;
		if ((b != NULL && !is_less(b, a)) ||
		    newest_at(n, i, depth > 1) > n->newest)
			return false;
		if (depth == 1 &&
		    (n->live >> i & 1) != (uint64_t)record_is_live(a))
			return false;
		if (depth > 1 &&
		    (record_at(node_children(n)[i].node, 0) != a ||
			node_children(n)[i].live !=
			    node_live(node_children(n)[i].node, depth > 2) ||
			!node_check(node_children(n)[i].node, depth - 1, false,
			    count, last)))
			return false;
	}
	if (depth > 1)
		return true;
	*count += n->count;
	if (n->prev != *last || (*last != NULL && (*last)->next != n))
		return false;
	if (*last != NULL) {
		b = record_at(*last, (*last)->count - 1);
		if (!is_less(b, record_at(n, 0)))
			return false;
	}
	*last = n;
	return true;
}

bool
tree_check(const struct tree *t)
{
	const struct tree_node *last = NULL;
	uint64_t count = 0;

	if (t->root == NULL)
		return t->count == 0 && t->depth == 0;
	return node_check(t->root, t->depth, true, &count, &last) &&
	       last->next == NULL && count == t->count;
}
