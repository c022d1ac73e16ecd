/*
 * locksave.c - write an image of the locks while they continue to change.
 *
 * The image begins as an array of pointers to all locks.  If a lock is about to
 * change before the image has reached it, a packed copy replaces the pointer.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/kv/store/kvform.h"
#include "raftd/fsm/kv/store/kvstore.h"

struct saved_lock {
	struct lock *lock; /* NULL: the item is in `bytes` */
	struct mp_buf bytes;
};

struct lock_image {
	uint32_t count, next;
	struct saved_lock item[]; /* the first one has the counters */
};

static void
put_lock_place(struct mp_buf *b, const struct lock_place *e)
{
	uint8_t head[KVFORM_PLACE_LEN];

	kvform_put64(head, e->order);
	kvform_put64(head + 8, e->lease->id);
	kvform_put64(head + 16, e->token);
	kvform_put64(head + 24, e->since);
	kvform_put64(head + 32, e->pid);
	kvform_put32(head + 40, e->slots);
	kvform_put16(head + 44, e->host_len);
	kvform_put16(head + 46, e->holder_len);
	mp_put_raw(b, head, sizeof(head));
	mp_put_raw(b, e->data, (size_t)e->host_len + e->holder_len);
}

static void
put_lock(struct mp_buf *b, const struct lock *l)
{
	const struct lock_place_list *lists[] = {&l->holders, &l->waiters};
	uint64_t size = KVFORM_LOCK_LEN - 4 + (uint64_t)l->name_len;
	uint8_t head[KVFORM_LOCK_LEN] = {0};
	const struct lock_place *e;
	int i;

	for (i = 0; i < 2; i++)
		TAILQ_FOREACH (e, lists[i], link)
			size += KVFORM_PLACE_LEN + (uint64_t)e->host_len +
				e->holder_len;
	kvform_put32(head, (uint32_t)size);
	kvform_put16(head + 4, l->name_len);
	kvform_put32(head + 8, l->holder_count);
	kvform_put32(head + 12, l->waiter_count);
	kvform_put64(head + 16, l->changed);
	mp_put_raw(b, head, sizeof(head));
	mp_put_raw(b, l->name, l->name_len);
	for (i = 0; i < 2; i++)
		TAILQ_FOREACH (e, lists[i], link)
			put_lock_place(b, e);
}

/* Add the locks of a balanced tree, in the order of their names. */
static void
add_locks(struct lock_image *im, struct lock *l)
{
	for (; l != NULL; l = RB_RIGHT(l, node)) {
		add_locks(im, RB_LEFT(l, node));
		l->saved = &im->item[im->count++];
		l->saved->lock = l;
	}
}

int
locks_image_begin(struct locks *t)
{
	/* Each lock has at least one place. */
	struct lock_image *im = calloc(
	    1, sizeof(*im) + (1 + (size_t)t->places) * sizeof(im->item[0]));
	uint8_t head[20];

	if (im == NULL)
		return -ENOMEM;
	im->count = 1;
	add_locks(im, RB_ROOT(&t->tree));
	kvform_put_section(&im->item[0].bytes, KVFORM_LOCKS, im->count);
	kvform_put32(head, 16);
	kvform_put64(head + 4, t->changes);
	kvform_put64(head + 12, t->last_order);
	mp_put_raw(&im->item[0].bytes, head, sizeof(head));
	t->image = im;
	return 0;
}

void
locks_image_copy(struct lock *l)
{
	if (l->saved == NULL)
		return;
	put_lock(&l->saved->bytes, l);
	l->saved->lock = NULL;
	l->saved = NULL;
}

static void
release_item(struct saved_lock *item)
{
	if (item->lock != NULL)
		item->lock->saved = NULL;
	mp_buf_release(&item->bytes);
}

bool
locks_image_read(struct locks *t, struct mp_buf *b, size_t want)
{
	struct lock_image *im = t->image;

	while (im->next < im->count && b->len < want) {
		struct saved_lock *item = &im->item[im->next++];

		if (item->lock != NULL)
			put_lock(b, item->lock);
		else
			mp_put_raw(b, item->bytes.data, item->bytes.len);
		b->failed |= item->bytes.failed;
		release_item(item);
	}
	return im->next < im->count;
}

void
locks_image_end(struct locks *t)
{
	struct lock_image *im = t->image;

	while (im != NULL && im->next < im->count)
		release_item(&im->item[im->next++]);
	free(im);
	t->image = NULL;
}
