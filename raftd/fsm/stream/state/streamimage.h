/*
 * streamimage.h - pack the saved form of a stream group in steps, while the
 * state changes.
 *
 * An image is a sequence of chunks.  The small items are packed when the image
 * begins.  Each large object, such as a reader, gets a chunk that is packed
 * later.  Until then, the object points to its chunk.  Code that changes or
 * frees the object must first call streamimage_pack().
 *
 * The saved form begins with its length (streamsave.c), so all chunks must be
 * packed before the first byte is read.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMIMAGE_H
#define RAFTD_FSM_STREAM_STATE_STREAMIMAGE_H

#include "raftd/fsm/fsm.h"

struct stream_chunk;

typedef void stream_chunk_cb(struct mp_buf *, struct stream_chunk *);

struct stream_chunk {
	struct stream_image *image;
	stream_chunk_cb *put;
	const void *object;
	struct stream_chunk **link; /* the object's pointer; NULL: packed */
	struct mp_buf former; /* for put(): elements that have changed since */
	size_t at, len;	      /* position in image->data */
};

struct stream_image {
	const struct fsm *fsm;
	struct mp_buf data; /* the chunks, in the order of their packing */
	size_t listed_len;  /* bytes of small items that have a chunk */
	size_t chunks, chunks_max;
	size_t next_to_pack, next_to_read;
	struct stream_chunk chunk[];
};

/*
 * Begin an image, or return NULL if out of memory.  The caller appends small
 * items to `data`, calls streamimage_defer() at the place of each large object,
 * and ends with streamimage_end_items().
 */
struct stream_image *streamimage_new(const struct fsm *, size_t objects_max);
void streamimage_defer(struct stream_image *, stream_chunk_cb *,
    const void *object, struct stream_chunk **link);
void streamimage_end_items(struct stream_image *);
void streamimage_free(struct stream_image *);

/* Pack a chunk, unless it is NULL.  Errors set data.failed in the image. */
void streamimage_pack(struct stream_chunk *);
/* Pack about `len` bytes.  Return true if all chunks are packed. */
bool streamimage_pack_next(struct stream_image *, size_t len);
/* Append up to `len` bytes of a packed image.  Return true if more follow. */
bool streamimage_read(struct stream_image *, struct mp_buf *, size_t len);

#endif
