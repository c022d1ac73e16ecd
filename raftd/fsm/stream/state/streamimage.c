/*
 * streamimage.c - pack the saved form of a stream group in steps.
 */
#include "raftd/fsm/stream/state/streamimage.h"

#include <assert.h>
#include <stdlib.h>

struct stream_image *
streamimage_new(const struct fsm *f, size_t objects_max)
{
	/* Small items can precede each object, and follow the last one. */
	const size_t chunks = 2 * objects_max + 1;
	struct stream_image *im =
	    calloc(1, sizeof(*im) + chunks * sizeof(im->chunk[0]));

	if (im == NULL)
		return NULL;
	im->fsm = f;
	im->chunks_max = chunks;
	mp_buf_init(&im->data);
	return im;
}

static struct stream_chunk *
add_chunk(struct stream_image *im)
{
	assert(im->chunks < im->chunks_max);
	return &im->chunk[im->chunks++];
}

void
streamimage_end_items(struct stream_image *im)
{
	if (im->data.len == im->listed_len)
		return;
	*add_chunk(im) = (struct stream_chunk){
	    .at = im->listed_len, .len = im->data.len - im->listed_len};
	im->listed_len = im->data.len;
}

void
streamimage_defer(struct stream_image *im, stream_chunk_cb *put,
    const void *object, struct stream_chunk **link)
{
	streamimage_end_items(im);
	*link = add_chunk(im);
	**link = (struct stream_chunk){
	    .image = im, .put = put, .object = object, .link = link};
}

static void
detach_chunk(struct stream_chunk *c)
{
	*c->link = NULL;
	c->link = NULL;
	mp_buf_release(&c->former);
}

void
streamimage_free(struct stream_image *im)
{
	if (im == NULL)
		return;
	for (size_t i = im->next_to_pack; i < im->chunks; i++)
		if (im->chunk[i].link != NULL)
			detach_chunk(&im->chunk[i]);
	mp_buf_release(&im->data);
	free(im);
}

void
streamimage_pack(struct stream_chunk *c)
{
	struct mp_buf *data;

	if (c == NULL || c->link == NULL)
		return;
	data = &c->image->data;
	data->failed |= c->former.failed;
	c->at = data->len;
	c->put(data, c);
	c->len = data->len - c->at;
	detach_chunk(c);
}

bool
streamimage_pack_next(struct stream_image *im, size_t len)
{
	const size_t before = im->data.len;

	while (im->next_to_pack < im->chunks && im->data.len - before <= len)
		streamimage_pack(&im->chunk[im->next_to_pack++]);
	return im->next_to_pack == im->chunks;
}

bool
streamimage_read(struct stream_image *im, struct mp_buf *b, size_t len)
{
	assert(im->next_to_pack == im->chunks);
	while (im->next_to_read < im->chunks && len > 0) {
		struct stream_chunk *c = &im->chunk[im->next_to_read];
		const size_t n = c->len < len ? c->len : len;

		mp_put_raw(b, im->data.data + c->at, n);
		c->at += n;
		c->len -= n;
		len -= n;
		im->next_to_read += c->len == 0;
	}
	return im->next_to_read < im->chunks;
}
