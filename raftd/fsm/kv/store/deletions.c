/*
 * deletions.c - a bounded summary of deletions, without the deleted names.
 */
#include "raftd/fsm/kv/store/deletions.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftd/fsm/kv/memory/tree.h"

#define CELLS (DELETIONS_ROWS * DELETIONS_COLUMNS)
/* A stem has a branch for each next byte, and one for itself. */
#define BRANCHES_MAX 257
static_assert(DELETIONS_STEMS_MAX / 2 >= BRANCHES_MAX,
    "merging never joins all branches of the root");

/* Sizes in the saved form.  The heads include the length of their item. */
#define FIRST_HEAD_LEN 12
#define CELL_LEN 10
#define STEM_HEAD_LEN 20

struct stem {
	/* last deletion in a branch that then had no live key, or 0 */
	uint64_t rev;
	uint64_t wide_rev; /* last deletion in any branch, or 0 */
	size_t len;
	uint8_t bytes[];
};

struct deletions_table {
	uint64_t cell[CELLS];
	size_t count;
	size_t hint; /* where the last stem was added; it may have moved */
	struct stem *stem[DELETIONS_STEMS_MAX];
};

void
deletions_reset(struct deletions *d, uint64_t start)
{
	for (size_t i = 0; d->table != NULL && i < d->table->count; i++)
		free(d->table->stem[i]);
	free(d->table);
	d->table = NULL;
	d->start = start;
}

static bool
ensure_table(struct deletions *d)
{
	if (d->table == NULL)
		d->table = calloc(1, sizeof(*d->table));
	return d->table != NULL;
}

/* ---- cells ------------------------------------------------------------- */

static size_t
hash_cell(size_t row, struct mp_span key, size_t len)
{
	return row * DELETIONS_COLUMNS +
	       (size_t)(XXH3_64bits(key.p, len) % DELETIONS_COLUMNS);
}

static size_t
whole_key_cell(struct mp_span key)
{
	return hash_cell(DELETIONS_ROWS - 1, key, key.len);
}

/*
 * Store the cells of a key or a prefix, and return their number.  Each path
 * component has one row for its first byte and one for its slash.  Unique names
 * therefore fill only their own rows.  The last row is for whole keys.
 */
static size_t
find_cells(struct mp_span key, bool is_prefix, size_t cell[DELETIONS_ROWS])
{
	size_t count = 0, at = 0;

	for (size_t i = 0; i < DELETIONS_DEPTH && at < key.len; i++) {
		const uint8_t *slash = memchr(key.p + at, '/', key.len - at);

		cell[count++] = hash_cell(2 * i, key, at + 1);
		if (slash == NULL)
			break;
		at = (size_t)(slash - key.p) + 1;
		cell[count++] = hash_cell(2 * i + 1, key, at);
	}
	if (!is_prefix)
		cell[count++] = whole_key_cell(key);
	return count;
}

/* ---- stems ------------------------------------------------------------- */

static struct mp_span
stem_span(const struct stem *s)
{
	return mp_span(s->bytes, s->len);
}

static uint64_t
stem_last_rev(const struct stem *s)
{
	return MAX(s->rev, s->wide_rev);
}

static bool
has_prefix(struct mp_span key, struct mp_span prefix)
{
	return key.len >= prefix.len &&
	       mp_span_compare(mp_span(key.p, prefix.len), prefix) == 0;
}

/* Return the position of the first stem that is not less than `key`. */
static size_t
find_stem(const struct deletions_table *t, struct mp_span key)
{
	size_t low = 0, high = t->count;

	while (low < high) {
		const size_t mid = low + (high - low) / 2;

		if (mp_span_compare(stem_span(t->stem[mid]), key) < 0)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

/* Return a new stem at position `at`, or NULL if out of memory. */
static struct stem *
insert_stem(struct deletions_table *t, size_t at, struct mp_span bytes)
{
	struct stem *s = malloc(sizeof(*s) + bytes.len);

	assert(t->count < DELETIONS_STEMS_MAX);
	assert(bytes.len <= DELETIONS_STEM_LEN_MAX);
	if (s == NULL)
		return NULL;
	s->rev = s->wide_rev = 0;
	s->len = bytes.len;
	memcpy(s->bytes, bytes.p, bytes.len);
	memmove(&t->stem[at + 1], &t->stem[at],
	    (t->count - at) * sizeof(struct stem *));
	t->stem[at] = s;
	t->count++;
	return s;
}

/* Remove the stems from position `at` on that begin with this prefix. */
static void
remove_stems(struct deletions_table *t, size_t at, struct mp_span prefix)
{
	size_t end = at;

	while (end < t->count && has_prefix(stem_span(t->stem[end]), prefix))
		free(t->stem[end++]);
	if (end == at)
		return;
	memmove(&t->stem[at], &t->stem[end],
	    (t->count - end) * sizeof(struct stem *));
	t->count -= end - at;
}

/*
 * Count the stems in each branch after their common `len` bytes.  Return the
 * number of branches.
 */
static size_t
count_branches(struct stem *const *s, size_t count, size_t len, uint16_t *sizes)
{
	size_t branches = 0;

	for (size_t i = 0; i < count; i++) {
		if (i == 0 || s[i - 1]->len == len ||
		    s[i - 1]->bytes[len] != s[i]->bytes[len])
			sizes[branches++] = 0;
		sizes[branches - 1]++;
	}
	return branches;
}

/* Return the most stems per branch with which all branches fit into `room`. */
static size_t
find_share(const uint16_t *sizes, size_t branches, size_t room)
{
	size_t low = 1, high = room;

	while (low < high) {
		const size_t mid = high - (high - low) / 2;
		size_t sum = 0;

		for (size_t i = 0; i < branches; i++)
			sum += MIN(sizes[i], mid);
		if (sum <= room)
			low = mid;
		else
			high = mid - 1;
	}
	return low;
}

/*
 * Merge `count` stems into at most `room`, and append those to the table.  `s`
 * points into the table, at or after its end.  Branches get equal shares, so a
 * crowded branch does not cost the others their precision.
 * DELETIONS_STEM_LEN_MAX limits the recursion.
 */
static void
merge_stems(
    struct deletions_table *t, struct stem **s, size_t count, size_t room)
{
	uint16_t sizes[BRANCHES_MAX];
	size_t len, branches, share;

	if (count <= room) {
		memmove(&t->stem[t->count], s, count * sizeof(struct stem *));
		t->count += count;
		return;
	}
	len = tree_common_len(stem_span(s[0]), stem_span(s[count - 1]));
	branches = count_branches(s, count, len, sizes);
	if (branches > room) {
		s[0]->len = len;
		s[0]->wide_rev = stem_last_rev(s[0]);
		for (size_t i = 1; i < count; i++) {
			s[0]->wide_rev =
			    MAX(s[0]->wide_rev, stem_last_rev(s[i]));
			free(s[i]);
		}
		t->stem[t->count++] = s[0];
		return;
	}
	share = find_share(sizes, branches, room);
	for (size_t i = 0; i < branches; s += sizes[i++])
		merge_stems(t, s, sizes[i], share);
}

static bool
is_stem_at(const struct deletions_table *t, size_t at, struct mp_span bytes)
{
	return at < t->count && t->stem[at]->len == bytes.len &&
	       has_prefix(stem_span(t->stem[at]), bytes);
}

/*
 * Return 1 if another deletion of this revision has the same stem, else 0 or
 * -ENOMEM.
 */
static int
add_stem(
    struct deletions_table *t, struct mp_span key, size_t len, uint64_t rev)
{
	const struct mp_span bytes =
	    mp_span(key.p, MIN(len, DELETIONS_STEM_LEN_MAX));
	bool is_repeated = false;
	size_t at;

	if (t->count == DELETIONS_STEMS_MAX) {
		t->count = 0;
		merge_stems(
		    t, t->stem, DELETIONS_STEMS_MAX, DELETIONS_STEMS_MAX / 2);
	}
	/* Most keys of a range have the same stem as the key before. */
	if (!is_stem_at(t, t->hint, bytes)) {
		t->hint = find_stem(t, bytes);
		if (!is_stem_at(t, t->hint, bytes) &&
		    insert_stem(t, t->hint, bytes) == NULL)
			return -ENOMEM;
	}
	at = t->hint;
	if (bytes.len < len) {
		t->stem[at]->wide_rev = rev;
	} else {
		is_repeated = t->stem[at]->rev == rev;
		t->stem[at]->rev = rev;
	}
	/* The key's branch is now empty, so its stems name deleted keys. */
	if (len < key.len && at + 1 < t->count &&
	    has_prefix(stem_span(t->stem[at + 1]), bytes)) {
		const struct mp_span branch = mp_span(key.p, len + 1);

		remove_stems(t, find_stem(t, branch), branch);
	}
	return is_repeated;
}

/* Return true if the stem reaches into the last path component of the key. */
static bool
is_in_last_component(struct mp_span key, size_t stem_len)
{
	return stem_len > 0 && memchr(key.p + stem_len - 1, '/',
				   key.len - stem_len + 1) == NULL;
}

void
deletions_add(
    struct deletions *d, struct mp_span key, size_t stem_len, uint64_t rev)
{
	size_t cell[DELETIONS_ROWS];
	int repeated;

	assert(stem_len <= key.len);
	if (rev <= d->start)
		return;
	repeated =
	    ensure_table(d) ? add_stem(d->table, key, stem_len, rev) : -ENOMEM;
	if (repeated < 0) {
		deletions_reset(d, rev);
	} else if (repeated > 0 && is_in_last_component(key, stem_len)) {
		/* The other deletion has marked the same directories. */
		d->table->cell[whole_key_cell(key)] = rev;
	} else {
		for (size_t i = find_cells(key, false, cell); i > 0; i--)
			d->table->cell[cell[i - 1]] = rev;
	}
}

int
deletions_copy(struct deletions *to, const struct deletions *from)
{
	const struct deletions_table *t = from->table;

	deletions_reset(to, from->start);
	if (t == NULL)
		return 0;
	if (!ensure_table(to))
		return -ENOMEM;
	memcpy(to->table->cell, t->cell, sizeof(t->cell));
	for (size_t i = 0; i < t->count; i++) {
		struct stem *s =
		    insert_stem(to->table, i, stem_span(t->stem[i]));

		if (s == NULL)
			return -ENOMEM;
		s->rev = t->stem[i]->rev;
		s->wide_rev = t->stem[i]->wide_rev;
	}
	return 0;
}

/* ---- queries ----------------------------------------------------------- */

/* Return a prefix of all keys of the set. */
static struct mp_span
get_common_prefix(const struct key_set *keys)
{
	size_t len = tree_common_len(keys->from, keys->to);

	/* The range from "ab" to "ac" is the prefix "ab". */
	if (keys->to.len == len + 1 && keys->from.len > len &&
	    keys->to.p[len] == keys->from.p[len] + 1)
		len++;
	return keys->prefix && len > keys->key.len ? mp_span(keys->from.p, len)
						   : keys->key;
}

/* Return true if a key of the set can begin with these bytes. */
static bool
overlaps(const struct key_set *keys, struct mp_span bytes)
{
	return (has_prefix(keys->key, bytes) ||
		   (keys->prefix && has_prefix(bytes, keys->key))) &&
	       (mp_span_compare(keys->from, bytes) <= 0 ||
		   has_prefix(keys->from, bytes)) &&
	       (keys->to.p == NULL || mp_span_compare(bytes, keys->to) < 0);
}

bool
deletions_exclude(const struct deletions *d, const struct key_set *keys,
    uint64_t since, bool has_key)
{
	const struct mp_span prefix = get_common_prefix(keys);
	const struct deletions_table *t = d->table;
	size_t cell[DELETIONS_ROWS];

	if (since < d->start)
		return false;
	if (t == NULL)
		return true;
	for (size_t i = find_cells(prefix, keys->prefix, cell); i > 0; i--)
		if (t->cell[cell[i - 1]] <= since)
			return true;
	for (size_t i = 0; i < t->count; i++) {
		const struct stem *s = t->stem[i];
		/* Such a prefix is in a branch that was never empty. */
		const bool is_beside = has_key && s->len < prefix.len;

		if ((is_beside ? s->wide_rev : stem_last_rev(s)) > since &&
		    overlaps(keys, stem_span(s)))
			return false;
	}
	return true;
}

/* ---- saved form -------------------------------------------------------- */

static size_t
get_cells_len(const struct deletions_table *t)
{
	size_t len = 0;

	for (size_t i = 0; t != NULL && i < CELLS; i++)
		len += t->cell[i] != 0 ? CELL_LEN : 0;
	return len;
}

void
deletions_save(const struct deletions *d, struct mp_buf *b)
{
	const struct deletions_table *t = d->table;
	const size_t count = t != NULL ? t->count : 0;
	uint8_t p[STEM_HEAD_LEN];

	kvform_put_section(b, KVFORM_DELETIONS, 1 + count);
	kvform_put32(p, (uint32_t)(FIRST_HEAD_LEN - 4 + get_cells_len(t)));
	kvform_put64(p + 4, d->start);
	mp_put_raw(b, p, FIRST_HEAD_LEN);
	for (uint16_t i = 0; t != NULL && i < CELLS; i++) {
		if (t->cell[i] == 0)
			continue;
		kvform_put16(p, i);
		kvform_put64(p + 2, t->cell[i]);
		mp_put_raw(b, p, CELL_LEN);
	}
	for (size_t i = 0; i < count; i++) {
		const struct stem *s = t->stem[i];

		kvform_put32(p, (uint32_t)(STEM_HEAD_LEN - 4 + s->len));
		kvform_put64(p + 4, s->rev);
		kvform_put64(p + 12, s->wide_rev);
		mp_put_raw(b, p, STEM_HEAD_LEN);
		mp_put_raw(b, s->bytes, s->len);
	}
}

static int
load_cells(struct deletions_table *t, const struct kvform_input *in,
    uint64_t count, uint64_t rev)
{
	uint8_t p[CELL_LEN];

	for (size_t next = 0; count > 0; count--) {
		const int error = kvform_read(in, p, sizeof(p));

		if (error < 0)
			return error;
		if (kvform_get16(p) < next || kvform_get16(p) >= CELLS ||
		    kvform_get64(p + 2) == 0 || kvform_get64(p + 2) > rev)
			return -EBADMSG;
		next = kvform_get16(p);
		t->cell[next++] = kvform_get64(p + 2);
	}
	return 0;
}

static int
load_stem(
    struct deletions_table *t, const struct kvform_input *in, uint64_t rev)
{
	uint8_t head[STEM_HEAD_LEN], bytes[DELETIONS_STEM_LEN_MAX];
	uint64_t len = 0;
	struct stem *s;
	int error = kvform_read_item(in, head, sizeof(head), &len);

	if (error < 0)
		return error;
	if (len > sizeof(bytes) || kvform_get64(head + 4) > rev ||
	    kvform_get64(head + 12) > rev)
		return -EBADMSG;
	error = len > 0 ? kvform_read(in, bytes, len) : 0;
	if (error < 0)
		return error;
	if (find_stem(t, mp_span(bytes, len)) != t->count)
		return -EBADMSG;
	s = insert_stem(t, t->count, mp_span(bytes, len));
	if (s == NULL)
		return -ENOMEM;
	s->rev = kvform_get64(head + 4);
	s->wide_rev = kvform_get64(head + 12);
	return 0;
}

int
deletions_load(struct deletions *d, const struct kvform_input *in, uint64_t rev)
{
	uint8_t head[FIRST_HEAD_LEN];
	uint64_t items = 0, len = 0;
	int error = kvform_read_section(in, KVFORM_DELETIONS, &items);

	if (error == 0)
		error = kvform_read_item(in, head, sizeof(head), &len);
	if (error < 0)
		return error;
	if (items - 1 > DELETIONS_STEMS_MAX || len % CELL_LEN != 0 ||
	    kvform_get64(head + 4) > rev)
		return -EBADMSG;
	deletions_reset(d, kvform_get64(head + 4));
	if (len == 0 && items == 1)
		return 0;
	if (!ensure_table(d))
		return -ENOMEM;
	error = load_cells(d->table, in, len / CELL_LEN, rev);
	while (error == 0 && --items > 0)
		error = load_stem(d->table, in, rev);
	return error;
}
