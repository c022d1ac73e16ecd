/*
 * blob.c - reference-counted bytes.
 */
#include "raftd/host/base/blob.h"

#include <assert.h>
#include <stdlib.h>

#include "raftctl/lib/wire/shared_reads.h"

struct blob *
blob_new(size_t cap)
{
	struct blob *b = malloc(sizeof(*b) + cap);

	if (b == NULL)
		return NULL;
	*b = (struct blob){.refs = 1, .cap = cap, .data = (uint8_t *)(b + 1)};
	return b;
}

struct blob *
blob_adopt(uint8_t *data, size_t len)
{
	struct blob *b = blob_new(0);

	if (b == NULL)
		return NULL;
	b->adopted = b->data = data;
	b->len = b->cap = len;
	return b;
}

struct blob *
blob_share(struct shared_buffer *shared, size_t cap)
{
	struct blob *b = blob_new(0);

	assert(cap <= SHARED_BUFFER_LEN);
	if (b == NULL) {
		shared_buffer_unref(shared);
		return NULL;
	}
	b->shared = shared;
	b->data = shared->data;
	b->cap = cap;
	return b;
}

struct blob *
blob_widen(struct blob *b, size_t cap)
{
	struct blob *wide;

	assert(b->len == 0);
	if (b->shared != NULL && cap <= SHARED_BUFFER_LEN) {
		b->cap = cap;
		return b;
	}
	wide = realloc(b, sizeof(*b) + cap);
	if (wide == NULL)
		return NULL;
	shared_buffer_unref(wide->shared);
	wide->shared = NULL;
	wide->data = (uint8_t *)(wide + 1);
	wide->cap = cap;
	return wide;
}

struct blob *
blob_ref(struct blob *b)
{
	assert(b->refs > 0);
	b->refs++;
	return b;
}

void
blob_unref(struct blob *b)
{
	if (b == NULL)
		return;
	assert(b->refs > 0);
	if (--b->refs > 0)
		return;
	shared_buffer_unref(b->shared);
	free(b->adopted);
	free(b);
}
