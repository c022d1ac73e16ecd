/*
 * kvsave.c - write the saved form of the key-value store, piece by piece, while
 * the state changes.
 *
 * kvstore.h describes the format.  An image contains the state at the time when
 * the image began:
 *
 *  - Sessions, leases and locks have their own images.
 *  - The changes of the last revision are read from the history.  Their keys
 *    are copied when they leave it.
 *  - The summary of deletions is small, and is packed at the beginning.
 *  - Records are read from the tree of the store, in the order of their keys.
 *    If a record changes before it was read, the image keeps the old record.
 *    It keeps a record with a lease until that lease was read, too.
 *
 * No key or value is stored a second time for an image.  In the worst case, an
 * image keeps all records that the state had at its beginning.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/kvform.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/level.h"

#define PIECE_LEN (64u * 1024)
/*
 * Cost of skipping a record: the number of bytes that could be written in the
 * same time.
 */
#define SKIP_COST 64

enum stage {
	STAGE_HEAD,
	STAGE_RECORDS,
	STAGE_SESSIONS,
	STAGE_LEASES,
	STAGE_LOCKS,
	STAGE_CHANGES,
	STAGE_DELETIONS,
	STAGE_DONE,
};

struct kv_image {
	enum stage stage;
	uint64_t rev; /* revision of the image */
	uint8_t head[KVFORM_HEADER_LEN + KVFORM_RULES_LEN];
	size_t head_len;
	bool has_leases; /* the image has sections for leases and locks */
	struct fsm_digest digest;
	/* The last revision: the packed head, copied changes, and changes that
	 * are still in the history.  next_change counts like ring.first. */
	struct mp_buf changes;
	struct ring copied_changes;
	size_t changes_read, next_change, changes_left;
	struct mp_buf deletions;
	size_t deletions_read;
	struct tree kept; /* see kvsave_keep_record() */
	size_t last_len;  /* 0: no record was read yet */
	uint8_t last[WIRE_KEY_LEN_MAX];
	bool failed; /* out of memory for a record or a change */
};

/* ---- records ----------------------------------------------------------- */

static void
put_record(struct mp_buf *b, const struct record *r)
{
	size_t key_len = record_key_len(r), value_len = record_value_len(r);
	size_t len = key_len + value_len;
	uint8_t *p = mp_buf_reserve(b, KVFORM_RECORD_LEN + len);

	if (p == NULL)
		return;
	kvform_put32(p, (uint32_t)value_len);
	kvform_put16(p + 4, (uint16_t)key_len);
	kvform_put64(p + 6, record_create_rev(r));
	kvform_put64(p + 14, record_mod_rev(r));
	kvform_put64(p + 22, record_version(r));
	memcpy(p + KVFORM_RECORD_LEN, record_key(r), len);
	b->len += KVFORM_RECORD_LEN + len;
}

static void
set_last(struct kv_image *im, const struct record *r)
{
	im->last_len = record_key_len(r);
	memcpy(im->last, record_key(r), im->last_len);
}

static bool
was_read(const struct kv_image *im, const struct record *r)
{
	return im->stage > STAGE_RECORDS ||
	       tree_compare(record_key(r), record_key_len(r), im->last,
		   im->last_len) <= 0;
}

void
kvsave_keep_record(struct fsm *f, struct record *r)
{
	struct kv_image *im = f->image;
	const uint64_t lease = record_lease(r);
	struct tree_path path;

	if (record_mod_rev(r) > im->rev ||
	    (lease != 0 ? leases_image_has_read(f, lease) : was_read(im, r)))
		return;
	tree_find(&im->kept, record_key(r), record_key_len(r), &path);
	if (tree_insert(&im->kept, &path, r) < 0)
		im->failed = true;
}

static bool
find_kept(
    const struct kv_image *im, const struct record *r, struct tree_path *path)
{
	if (!record_is_live(r) || record_mod_rev(r) > im->rev)
		return false;
	tree_find(&im->kept, record_key(r), record_key_len(r), path);
	return path->found && tree_record(&im->kept, path) == r;
}

bool
kvsave_has_record(const struct fsm *f, const struct record *r)
{
	struct tree_path path;

	return find_kept(f->image, r, &path);
}

static void
free_unshared(struct fsm *f, struct record *r)
{
	if ((r->flags & RECORD_REPLACED) == 0)
		kvstore_record_free(f, r);
}

void
kvsave_release_record(struct fsm *f, struct record *r)
{
	struct tree_path path;

	if (!find_kept(f->image, r, &path))
		return;
	tree_remove(&f->image->kept, &path);
	free_unshared(f, r);
}

/* Return the first kept record that was not read, or NULL. */
static struct record *
next_kept(const struct kv_image *im)
{
	struct tree_pos pos = tree_seek(&im->kept, im->last, im->last_len);
	struct record *r = tree_next(&pos);

	return r != NULL && was_read(im, r) ? tree_next(&pos) : r;
}

static bool
is_before(const struct record *a, const struct record *b)
{
	return tree_compare(record_key(a), record_key_len(a), record_key(b),
		   record_key_len(b)) <= 0;
}

/* Append records until b has `want` bytes.  Return true if records remain. */
static bool
read_records(struct fsm *f, struct mp_buf *b, size_t want)
{
	struct kv_image *im = f->image;
	struct tree_pos pos = tree_seek(&f->tree, im->last, im->last_len);
	const struct record *now = tree_next_live(&pos), *last = NULL;
	struct record *kept = next_kept(im);
	size_t skipped = 0;

	if (now != NULL && was_read(im, now))
		now = tree_next_live(&pos);
	while ((now != NULL || kept != NULL) && b->len + skipped < want) {
		if (kept != NULL && (now == NULL || is_before(kept, now))) {
			put_record(b, kept);
			set_last(im, kept);
			last = NULL;
			if (record_lease(kept) == 0)
				kvsave_release_record(f, kept);
			kept = next_kept(im);
			continue;
		}
		if (record_mod_rev(now) <= im->rev)
			put_record(b, now);
		else
			skipped += SKIP_COST;
		last = now;
		now = tree_next_live(&pos);
	}
	if (last != NULL)
		set_last(im, last);
	return now != NULL || kept != NULL;
}

/* ---- image ------------------------------------------------------------- */

/*
 * Write the header and return its length.  Use the oldest format that can
 * represent the state, so that older programs can read it.
 */
static size_t
put_image_header(uint8_t *p, const struct fsm *f)
{
	bool has_rules = f->rules.level >= FSM_LEVEL_SECOND;

	memcpy(p,
	    has_rules		    ? KVFORM_MAGIC_4
	    : kvstore_has_leases(f) ? KVFORM_MAGIC_3
				    : KVFORM_MAGIC_2,
	    KVFORM_MAGIC_LEN);
	kvform_put32(p + 8, f->group);
	kvform_put16(p + 12, (uint16_t)(has_rules ? f->rules.level : 0));
	kvform_put16(p + 14, f->rules.streams_upgraded);
	kvform_put64(p + 16, f->rev);
	kvform_put64(p + 24, f->time);
	kvform_put64(p + 32, f->applied);
	kvform_put64(p + 40, f->keys);
	kvform_put64(p + 48, f->bytes);
	if (!has_rules)
		return KVFORM_HEADER_LEN;
	kvform_put32(p + KVFORM_HEADER_LEN, f->rules.value_max);
	kvform_put32(p + KVFORM_HEADER_LEN + 4, f->rules.unstarted);
	kvform_put64(p + KVFORM_HEADER_LEN + 8, f->compacted);
	return KVFORM_HEADER_LEN + KVFORM_RULES_LEN;
}

static void
put_change(struct mp_buf *b, unsigned type, struct mp_span key)
{
	uint8_t head[KVFORM_CHANGE_HEAD_LEN];

	kvform_put32(head, (uint32_t)(1 + key.len));
	head[4] = (uint8_t)type;
	mp_put_raw(b, head, sizeof(head));
	mp_put_raw(b, key.p, key.len);
}

static enum kvform_change
get_change_type(const struct record *r)
{
	if (record_is_live(r))
		return KVFORM_PUT;
	return (r->flags & RECORD_EXPIRED) != 0 ? KVFORM_EXPIRE : KVFORM_DELETE;
}

/* Omit the replaced versions, so that a deletion makes the snapshot smaller. */
static void
begin_last_revision(const struct fsm *f, struct kv_image *im)
{
	const bool is_known = f->floor < f->rev || f->has_floor_changes;
	const size_t count = f->history.changes.count;
	size_t i = is_known ? kvstore_since(f, f->rev - 1) : count;

	kvform_put_section(&im->changes, KVFORM_CHANGES, 1 + count - i);
	put_change(&im->changes, is_known, mp_span("", 0));
	im->next_change = f->history.changes.first + i;
	im->changes_left = count - i;
}

/* Return the next change that is still in the history. */
static const struct record *
pop_change(struct fsm *f)
{
	struct kv_image *im = f->image;

	im->changes_left--;
	return kvstore_change(f, im->next_change++ - f->history.changes.first);
}

static struct record *
pop_copied_change(struct kv_image *im)
{
	struct record *copy = ring_at(&im->copied_changes, 0);

	ring_pop(&im->copied_changes);
	return copy;
}

/* Unlike one large buffer, a record reuses the memory that the change frees. */
void
kvsave_copy_change(struct fsm *f)
{
	struct kv_image *im = f->image;
	struct record_info info = {.version = 1};
	const struct record *r;
	struct record *copy;

	if (im->changes_left == 0 ||
	    im->next_change != f->history.changes.first)
		return;
	r = pop_change(f);
	info.key_len = record_key_len(r);
	info.flags = r->flags & (RECORD_TOMBSTONE | RECORD_EXPIRED);
	copy = kvstore_record_new(f, &info);
	if (copy == NULL || ring_reserve(&im->copied_changes, copy) < 0) {
		kvstore_record_free(f, copy);
		im->failed = true;
		return;
	}
	memcpy(record_bytes(copy), record_key(r), info.key_len);
	ring_push(&im->copied_changes, copy);
}

/* Append packed bytes until b has `want` bytes.  Return true if any remain. */
static bool
read_packed(
    const struct mp_buf *from, size_t *offset, struct mp_buf *b, size_t want)
{
	size_t len = from->len - *offset;

	if (b->len >= want)
		return len > 0;
	if (len > want - b->len)
		len = want - b->len;
	if (len > 0)
		mp_put_raw(b, from->data + *offset, len);
	*offset += len;
	return *offset < from->len;
}

/* Append changes until b has `want` bytes.  Return true if changes remain. */
static bool
read_changes(struct fsm *f, struct mp_buf *b, size_t want)
{
	struct kv_image *im = f->image;
	const struct ring *copied = &im->copied_changes;

	if (b->len >= want ||
	    read_packed(&im->changes, &im->changes_read, b, want))
		return true;
	while (b->len < want && copied->count + im->changes_left > 0) {
		struct record *copy =
		    copied->count > 0 ? pop_copied_change(im) : NULL;
		const struct record *r = copy != NULL ? copy : pop_change(f);

		put_change(b, get_change_type(r), record_key_span(r));
		kvstore_record_free(f, copy);
	}
	return copied->count + im->changes_left > 0;
}

static void
put_trailer(struct mp_buf *b, struct fsm_digest digest)
{
	uint8_t trailer[KVFORM_TRAILER_LEN];

	kvform_put64(trailer, digest.lo);
	kvform_put64(trailer + 8, digest.hi);
	mp_put_raw(b, trailer, sizeof(trailer));
}

int
kvsave_begin(struct fsm *f)
{
	struct kv_image *im;

	if (f->image != NULL)
		return -EBUSY;
	im = calloc(1, sizeof(*im));
	if (im == NULL)
		return -ENOMEM;
	im->rev = f->rev;
	tree_init(&im->kept);
	ring_init(&im->copied_changes);
	im->head_len = put_image_header(im->head, f);
	im->has_leases =
	    kvstore_has_leases(f) || f->rules.level >= FSM_LEVEL_SECOND;
	im->digest = kvstore_digest(f);
	mp_buf_init(&im->changes);
	if (f->rules.level >= FSM_LEVEL_TIMERS)
		begin_last_revision(f, im);
	mp_buf_init(&im->deletions);
	if (!f->old.unsaved_deletions)
		deletions_save(&f->deleted, &im->deletions);
	f->image = im;
	if (sessions_image_begin(&f->sessions) == 0 &&
	    (!im->has_leases || (leases_image_begin(f) == 0 &&
				    locks_image_begin(&f->locks) == 0)))
		return 0;
	kvsave_end(f);
	return -ENOMEM;
}

int
kvsave_read(struct fsm *f, struct mp_buf *b, size_t want)
{
	struct kv_image *im = f->image;
	int more;

	/* The copy of a lease may point to a record that could not be kept. */
	if (im->failed)
		return -ENOMEM;
	if (im->stage == STAGE_HEAD) {
		mp_put_raw(b, im->head, im->head_len);
		im->stage = STAGE_RECORDS;
	}
	if (im->stage == STAGE_RECORDS && !read_records(f, b, want))
		im->stage = STAGE_SESSIONS;
	if (im->stage == STAGE_SESSIONS) {
		more = sessions_image_read(&f->sessions, b, want);
		if (more < 0)
			return more;
		if (more == 0)
			im->stage =
			    im->has_leases ? STAGE_LEASES : STAGE_CHANGES;
	}
	if (im->stage == STAGE_LEASES && b->len < want) {
		more = leases_image_read(f, b, want);
		if (more < 0)
			return more;
		if (more == 0)
			im->stage = STAGE_LOCKS;
	}
	if (im->stage == STAGE_LOCKS && !locks_image_read(&f->locks, b, want))
		im->stage = STAGE_CHANGES;
	if (im->stage == STAGE_CHANGES && !read_changes(f, b, want))
		im->stage = STAGE_DELETIONS;
	if (im->stage == STAGE_DELETIONS &&
	    !read_packed(&im->deletions, &im->deletions_read, b, want)) {
		put_trailer(b, im->digest);
		im->stage = STAGE_DONE;
	}
	if (im->changes.failed || im->deletions.failed || b->failed)
		return -ENOMEM;
	return im->stage != STAGE_DONE;
}

void
kvsave_end(struct fsm *f)
{
	struct kv_image *im = f->image;
	struct tree_pos pos;
	struct record *r;

	if (im == NULL)
		return;
	f->image = NULL;
	sessions_image_end(&f->sessions);
	leases_image_end(f);
	locks_image_end(&f->locks);
	pos = tree_seek(&im->kept, NULL, 0);
	while ((r = tree_next(&pos)) != NULL)
		free_unshared(f, r);
	tree_release(&im->kept);
	while (im->copied_changes.count > 0)
		kvstore_record_free(f, pop_copied_change(im));
	ring_release(&im->copied_changes);
	mp_buf_release(&im->changes);
	mp_buf_release(&im->deletions);
	free(im);
}

int
kvsave_all(
    struct fsm *f, int (*write)(void *ctx, const void *, size_t), void *ctx)
{
	struct mp_buf piece;
	int error = kvsave_begin(f), more = 1;

	if (error < 0)
		return error;
	mp_buf_init(&piece);
	while (more > 0 && error == 0) {
		mp_buf_reset(&piece);
		more = kvsave_read(f, &piece, PIECE_LEN);
		error = more < 0 ? more : write(ctx, piece.data, piece.len);
	}
	mp_buf_release(&piece);
	kvsave_end(f);
	return error;
}
