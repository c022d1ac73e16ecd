/*
 * leasesave.c - write an image of the leases while they continue to change.
 *
 * The image contains the leases in the order of their IDs, except leases that
 * were created after the image began.  If a lease is about to change before the
 * image has reached it, a packed copy of the lease is stored.  The image later
 * uses this copy.  A copy has pointers to records in place of their keys, and
 * kvsave_keep_record() keeps these records.
 *
 * Packing all leases at the beginning would delay other requests too much,
 * because each key with a time to live can have its own lease.
 *
 * NOTE: each lease, and each lock, is still packed in one step, which delays
 * other requests.  A lock with all its holders and waiters can have 21 MB.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/store/kvform.h"
#include "raftd/fsm/kv/store/kvstore.h"

/*
 * Additional cost of reading a lease: the number of bytes that could be written
 * in the same time.  Reading is slow, because the keys of a lease are scattered
 * in memory.
 */
#define LEASE_COST 256

struct lease_image {
	/* header of the section; empty after it was read */
	struct mp_buf head;
	/* creation number of the newest lease in the image */
	uint64_t limit;
	uint64_t read;		  /* ID of the last lease that was read */
	const struct lease *next; /* next lease to read; NULL: no more */
	/* Records whose key is a big-endian ID, and whose value is the packed
	 * lease.  One entry can add a million, too many for a binary tree. */
	struct tree copies;
	struct mp_buf packed; /* space to pack one lease */
	bool failed;	      /* out of memory for a packed lease */
};

static void
put_saved_bytes(struct mp_buf *b, struct mp_span bytes)
{
	uint8_t len[2];

	kvform_put16(len, (uint16_t)bytes.len);
	mp_put_raw(b, len, sizeof(len));
	mp_put_raw(b, bytes.p, bytes.len);
}

static void
put_saved_lease(struct mp_buf *b, const struct lease *l, bool is_copy)
{
	uint8_t head[KVFORM_LEASE_LEN] = {0};
	const struct record *rec = NULL;
	uint64_t size = KVFORM_LEASE_LEN - 4;

	while ((rec = lease_next_key(l, rec)) != NULL)
		size += 2 + record_key_len(rec);
	if (l->name != NULL)
		size += 2 + l->name->key.len + 2 + l->name->holder.len;
	kvform_put32(head, (uint32_t)size);
	kvform_put64(head + 4, l->id);
	kvform_put64(head + 12, l->ttl);
	kvform_put64(head + 20, l->due);
	head[28] = l->automatic;
	head[29] = l->kind == LEASE_TIMER;
	head[30] = l->name != NULL;
	kvform_put32(head + 32, l->key_count);
	mp_put_raw(b, head, sizeof(head));
	while ((rec = lease_next_key(l, rec)) != NULL) {
		if (is_copy)
			mp_put_raw(b, &rec, sizeof(rec));
		else
			put_saved_bytes(b, record_key_span(rec));
	}
	if (l->name != NULL) {
		put_saved_bytes(b, l->name->key);
		put_saved_bytes(b, l->name->holder);
	}
}

/* Return true if a lease has a copy.  Set the path of that copy in any case. */
static bool
find_copy(const struct lease_image *im, uint64_t id, struct tree_path *path)
{
	const uint64_t key = htobe64(id);

	tree_find(&im->copies, (const uint8_t *)&key, sizeof(key), path);
	return path->found;
}

/* Return false if out of memory. */
static bool
add_copy(struct fsm *f, const struct lease *l, struct tree_path *path)
{
	struct lease_image *im = f->leases.image;
	const uint64_t key = htobe64(l->id);
	struct record_info info = {.version = 1, .key_len = sizeof(key)};
	struct record *r;

	mp_buf_reset(&im->packed);
	put_saved_lease(&im->packed, l, true);
	info.value_len = im->packed.len;
	if (im->packed.failed || (r = kvstore_record_new(f, &info)) == NULL)
		return false;
	memcpy(record_bytes(r), &key, sizeof(key));
	memcpy(record_bytes(r) + sizeof(key), im->packed.data, im->packed.len);
	if (tree_insert(&im->copies, path, r) == 0)
		return true;
	kvstore_record_free(f, r);
	return false;
}

static uint64_t
get_copy_id(const struct record *copy)
{
	uint64_t key;

	memcpy(&key, record_key(copy), sizeof(key));
	return be64toh(key);
}

static struct record *
first_copy(const struct lease_image *im)
{
	struct tree_pos pos = tree_seek(&im->copies, NULL, 0);

	return tree_next(&pos);
}

/* Append the bytes of a copy to b, and remove the copy. */
static void
take_copy(struct fsm *f, struct record *copy, struct mp_buf *b)
{
	struct lease_image *im = f->leases.image;
	const uint8_t *p = record_value(copy),
		      *end = p + record_value_len(copy);
	uint32_t keys = kvform_get32(p + 32);
	struct tree_path path;
	struct record *r;

	mp_put_raw(b, p, KVFORM_LEASE_LEN);
	for (p += KVFORM_LEASE_LEN; keys-- > 0; p += sizeof(r)) {
		memcpy(&r, p, sizeof(r));
		put_saved_bytes(b, record_key_span(r));
		kvsave_release_record(f, r);
	}
	mp_put_raw(b, p, (size_t)(end - p));
	(void)find_copy(im, get_copy_id(copy), &path);
	tree_remove(&im->copies, &path);
	kvstore_record_free(f, copy);
}

/*
 * Return the first lease after `l` that belongs to the snapshot image.
 * im->next must never point to a lease outside the image: if that lease were
 * freed, leases_image_copy() would not update the pointer.
 */
static const struct lease *
find_next(const struct fsm *f, const struct lease *l)
{
	do
		l = lease_find_above(f, l->id);
	while (l != NULL && l->born > f->leases.image->limit);
	return l;
}

int
leases_image_begin(struct fsm *f)
{
	struct lease_image *im = calloc(1, sizeof(*im));
	uint8_t first[12];

	if (im == NULL)
		return -ENOMEM;
	mp_buf_init(&im->head);
	mp_buf_init(&im->packed);
	tree_init(&im->copies);
	kvform_put_section(&im->head, KVFORM_LEASES,
	    1 + f->leases.timer_count + f->leases.count);
	kvform_put32(first, 8);
	kvform_put64(first + 4, f->leases.last_id);
	mp_put_raw(&im->head, first, sizeof(first));
	im->limit = f->leases.born;
	im->next = lease_find_above(f, 0);
	im->failed = im->head.failed;
	f->leases.image = im;
	return 0;
}

void
leases_image_end(struct fsm *f)
{
	struct lease_image *im = f->leases.image;
	struct tree_pos pos;
	struct record *copy;

	if (im == NULL)
		return;
	f->leases.image = NULL;
	pos = tree_seek(&im->copies, NULL, 0);
	while ((copy = tree_next(&pos)) != NULL)
		kvstore_record_free(f, copy);
	tree_release(&im->copies);
	mp_buf_release(&im->packed);
	mp_buf_release(&im->head);
	free(im);
}

bool
leases_image_has_read(const struct fsm *f, uint64_t id)
{
	return id <= f->leases.image->read;
}

void
leases_image_copy(struct fsm *f, const struct lease *l)
{
	struct lease_image *im = f->leases.image;
	struct tree_path path;

	if (im == NULL || l->born > im->limit || l->id <= im->read)
		return;
	/* Advance im->next even if the lease is already packed, because the
	 * caller may free the lease. */
	if (im->next == l)
		im->next = find_next(f, l);
	if (!find_copy(im, l->id, &path) && !add_copy(f, l, &path))
		im->failed = true;
}

/* Return the next lease that has no copy in im->copies, or NULL. */
static const struct lease *
next_uncopied(const struct fsm *f)
{
	struct lease_image *im = f->leases.image;
	struct tree_path path;

	while (im->next != NULL && find_copy(im, im->next->id, &path))
		im->next = find_next(f, im->next);
	return im->next;
}

int
leases_image_read(struct fsm *f, struct mp_buf *b, size_t want)
{
	struct lease_image *im = f->leases.image;
	const struct lease *l = next_uncopied(f);
	struct record *p = first_copy(im);
	size_t cost = 0;

	mp_put_raw(b, im->head.data, im->head.len);
	mp_buf_reset(&im->head);
	for (; (l != NULL || p != NULL) && b->len + cost < want;
	     cost += LEASE_COST) {
		if (p != NULL && (l == NULL || get_copy_id(p) < l->id)) {
			im->read = get_copy_id(p);
			take_copy(f, p, b);
			p = first_copy(im);
			continue;
		}
		put_saved_lease(b, l, false);
		im->read = l->id;
		im->next = find_next(f, l);
		l = next_uncopied(f);
	}
	return im->failed ? -ENOMEM : l != NULL || p != NULL;
}
