/*
 * read_ahead.c - request the next pieces of a snapshot before they are needed.
 */
#include "raftsnap/io/read_ahead.h"

#include "raftctl/lib/base/clock.h"

/*
 * The client reports no round trip below WIRE_SLOW_MS.  A link also counts as
 * long if several pieces in a row take a time in this range.  A longer time
 * suggests a narrow link, which gains nothing.
 */
#define DISTANT_MS_MIN 10
#define DISTANT_MS_MAX (4 * WIRE_SLOW_MS)
#define DISTANT_PIECES 3

static void
piece_cb(const struct client_reply *reply, void *ctx)
{
	struct requested_piece *p = ctx;

	client_store_answer(reply, &p->answer);
	p->has_ended = true;
}

/* Request the piece after those in the ring.  Return false if that fails. */
static bool
request_piece(struct read_ahead *r)
{
	struct requested_piece *p =
	    &r->piece[(r->first + r->count) % READ_AHEAD_MAX];
	struct mp_buf b = {0};
	bool has_begun;

	*p = (struct requested_piece){0};
	mp_put_array(&b, 2);
	mp_put_str(&b, r->hash);
	mp_put_u64(&b, r->offset + r->count * r->piece_len);
	has_begun = !b.failed && client_call(client_sync_client(r->sync),
				     "snapshot.read", mp_span(b.data, b.len),
				     CLIENT_READ, UINT32_MAX, piece_cb, p) == 0;
	mp_buf_release(&b);
	r->count += has_begun;
	return has_begun;
}

static void
count_distant(struct read_ahead *r, uint64_t ms)
{
	r->distant =
	    ms >= DISTANT_MS_MIN && ms <= DISTANT_MS_MAX ? r->distant + 1 : 0;
}

enum wire_status
read_ahead_get(struct read_ahead *r, uint64_t offset, uint32_t limit_ms,
    struct client_answer *a)
{
	const uint64_t begun_ms = mono_ms();
	const bool is_slow =
	    r->distant == DISTANT_PIECES ||
	    client_round_trip_ms(client_sync_client(r->sync)) > 0;
	const unsigned most = is_slow && r->piece_len > 0 ? READ_AHEAD_MAX : 1;
	struct requested_piece *p = &r->piece[r->first];

	if (offset != r->offset)
		read_ahead_reset(r);
	r->offset = offset;
	while (r->count < most && offset + r->count * r->piece_len < r->total &&
	       request_piece(r))
		;
	if (r->count == 0) {
		*a = (struct client_answer){.status = WIRE_BUG,
		    .error = {.status = WIRE_BUG, .message = "out of memory"}};
		return a->status;
	}
	client_sync_await(r->sync, &p->has_ended, limit_ms);
	if (!is_slow)
		count_distant(r, mono_ms() - begun_ms);
	*a = p->answer;
	r->first = (r->first + 1) % READ_AHEAD_MAX;
	r->count--;
	r->offset += r->piece_len;
	return a->status;
}

void
read_ahead_reset(struct read_ahead *r)
{
	if (r->count > 0)
		client_sync_expire(r->sync);
	for (; r->count > 0; r->count--)
		mp_buf_release(
		    &r->piece[(r->first + r->count - 1) % READ_AHEAD_MAX]
			 .answer.result);
}
