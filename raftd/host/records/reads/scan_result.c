/*
 * scan_result.c - the records that a scan has found, and their way to the
 * client.
 */
#include "raftd/host/records/reads/scan_result.h"

#include <assert.h>

#include "raftd/host/requests/requests.h"

#define SHARED_LEN_MIN (32u << 10) /* shorter data is cheaper to copy */
#define PLACED_LEN_MIN 256	   /* the same for a place */
#define KEPT_LEN_MAX (2u << 20)	   /* largest buffer for the next scan */

static_assert(2 * SCAN_SHARED_MAX + 1 <= REPLY_REST_MAX, "the pieces fit");
static_assert(PLACED_LEN_MIN <= SHARED_LEN_MIN, "no piece is in an offer");

static bool
is_worth_sharing(size_t len, size_t cap)
{
	return len >= SHARED_LEN_MIN && len >= cap / 3;
}

bool
scan_result_share_cb(struct mp_span data, void *ctx)
{
	struct scan_result *s = ctx;

	if (s->shared_count == SCAN_SHARED_MAX ||
	    !is_worth_sharing(data.len, s->source->cap))
		return false;
	assert(data.p >= s->source->data);
	assert(data.p + data.len <= s->source->data + s->source->len);
	s->shared[s->shared_count].at = s->entries.len;
	s->shared[s->shared_count++].data =
	    (struct piece){blob_ref(s->source), data.p, data.len};
	return true;
}

bool
scan_result_place_cb(
    struct mp_span data, uint64_t place[FSM_PLACE_NUMBERS], void *ctx)
{
	struct scan_result *s = ctx;
	struct blob *b = s->source;

	if (b->shared == NULL || data.len < PLACED_LEN_MIN)
		return false;
	assert(data.p >= b->data);
	assert(data.p + data.len <= b->data + b->len);
	if (s->placed_count == 0 || s->placed[s->placed_count - 1] != b) {
		assert(s->placed_count < SHARED_BUFFERS);
		s->placed[s->placed_count++] = blob_ref(b);
	}
	place[0] = b->shared->ticket;
	place[1] = (uint64_t)(data.p - b->data);
	place[2] = data.len;
	s->placed_len += data.len;
	return true;
}

/* Return the number of pieces.  `owner` has adopted `entries`, or is NULL. */
static unsigned
list_pieces(const struct scan_result *s, struct blob *owner,
    struct piece piece[REPLY_REST_MAX])
{
	const struct mp_buf *b = &s->entries;
	unsigned count = 0;
	size_t at = 0;

	for (unsigned i = 0; i < s->shared_count; i++) {
		piece[count++] =
		    (struct piece){owner, b->data + at, s->shared[i].at - at};
		piece[count++] = s->shared[i].data;
		at = s->shared[i].at;
	}
	if (at < b->len)
		piece[count++] =
		    (struct piece){owner, b->data + at, b->len - at};
	return count;
}

void
scan_result_answer(struct scan_result *s, struct host *h, struct request *r)
{
	const size_t len = s->entries.len;
	struct piece piece[REPLY_REST_MAX];
	struct blob *owner = NULL;

	for (unsigned i = 0; i < s->placed_count; i++) {
		shared_buffer_offer(
		    s->placed[i]->shared, h->now.mono_ns / MS_NS);
		s->placed[i]->shared = NULL;
	}
	h->counters.placed_bytes += s->placed_len;
	if (is_worth_sharing(len, s->entries.cap))
		owner = blob_adopt(s->entries.data, len);
	answer_ok_with(h, r, piece, list_pieces(s, owner, piece));
	if (owner != NULL) {
		blob_unref(owner);
		mp_buf_init(&s->entries);
		/* The next result is probably as long, and a buffer that grows
		 * would copy its bytes. */
		if (len <= KEPT_LEN_MAX)
			(void)mp_buf_reserve(&s->entries, len);
	}
	scan_result_reset(s);
}

void
scan_result_reset(struct scan_result *s)
{
	while (s->shared_count > 0)
		blob_unref(s->shared[--s->shared_count].data.blob);
	while (s->placed_count > 0)
		blob_unref(s->placed[--s->placed_count]);
	s->placed_len = 0;
	if (s->entries.cap > KEPT_LEN_MAX)
		mp_buf_release(&s->entries);
	mp_buf_reset(&s->entries);
}

void
scan_result_release(struct scan_result *s)
{
	scan_result_reset(s);
	mp_buf_release(&s->entries);
}
