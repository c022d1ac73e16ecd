/*
 * inserts.c - long pieces of output that stay in their own buffers.
 */
#include "raftd/gateway_common/inserts.h"

#include <stdlib.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/gateway_common/shared_bytes.h"

struct insert {
	struct insert *next;
	size_t at; /* bytes of the main buffer that precede the insert */
	struct mp_buf bytes;
	/* both NULL: the insert owns the bytes */
	struct shared_buffer *shared;
	struct shared_view *borrowed;
};

static void
append(struct inserts *l, struct insert *i)
{
	i->next = NULL;
	if (l->last != NULL)
		l->last->next = i;
	else
		l->first = i;
	l->last = i;
	l->len += i->bytes.len;
	if (i->borrowed != NULL)
		l->borrowed_len += i->bytes.len;
}

void
inserts_take(struct inserts *l, struct mp_buf *out, struct mp_buf *from)
{
	struct insert *i = NULL;

	out->failed |= from->failed;
	/* The limits of output count only the used part of a buffer, so do not
	 * keep one that is mostly unused. */
	if (out->len > 0 && from->len >= INSERT_LEN_MIN &&
	    from->len >= from->cap / 2)
		i = malloc(sizeof(*i));
	if (i == NULL) {
		mp_put_raw(out, from->data, from->len);
		mp_buf_release(from);
		return;
	}
	*i = (struct insert){.at = out->len, .bytes = *from};
	mp_buf_init(from);
	append(l, i);
}

void
inserts_share(struct inserts *l, struct mp_buf *out, struct shared_buffer *b,
    struct mp_span bytes)
{
	struct insert *i = out->len > 0 ? malloc(sizeof(*i)) : NULL;

	if (i == NULL) {
		mp_put_raw(out, bytes.p, bytes.len);
		return;
	}
	*i = (struct insert){.at = out->len,
	    .bytes = {.data = b->data + (bytes.p - b->data), .len = bytes.len},
	    .shared = shared_buffer_ref(b)};
	append(l, i);
}

void
inserts_borrow(struct inserts *l, struct mp_buf *out, struct shared_view *v,
    struct mp_span bytes)
{
	struct insert *i =
	    v != NULL && out->len > 0 && bytes.len >= BORROW_LEN_MIN
		? malloc(sizeof(*i))
		: NULL;
	uint8_t *all;

	if (i == NULL) {
		mp_put_raw(out, bytes.p, bytes.len);
		return;
	}
	v->refs++;
	all = v->shared->bytes.data;
	*i = (struct insert){.at = out->len,
	    .bytes = {.data = all + (bytes.p - all), .len = bytes.len},
	    .borrowed = v};
	append(l, i);
}

/* Remove bytes from the first insert, which is borrowed. */
static void
consume_first(struct inserts *l, size_t len)
{
	struct insert *i = l->first;

	i->bytes.data += len;
	i->bytes.len -= len;
	l->len -= len;
	l->borrowed_len -= len;
	if (i->bytes.len > 0)
		return;
	l->first = i->next;
	if (l->first == NULL)
		l->last = NULL;
	shared_view_unref(i->borrowed);
	free(i);
}

void
inserts_pull(struct inserts *l, struct mp_buf *out, struct inserts *queue,
    const struct mp_buf *queue_out, size_t *sent, size_t len)
{
	for (size_t n; len > 0; len -= n) {
		const struct insert *i = queue->first;

		if (i != NULL && i->at == *sent) {
			n = len < i->bytes.len ? len : i->bytes.len;
			inserts_borrow(
			    l, out, i->borrowed, mp_span(i->bytes.data, n));
			consume_first(queue, n);
		} else {
			n = i != NULL && i->at - *sent < len ? i->at - *sent
							     : len;
			mp_put_raw(out, queue_out->data + *sent, n);
			*sent += n;
		}
	}
}

size_t
inserts_len_before(const struct inserts *l, size_t at)
{
	size_t len = 0;

	for (const struct insert *i = l->first; i != NULL && i->at <= at;
	     i = i->next)
		len += i->bytes.len;
	return len;
}

void
inserts_shift(struct inserts *l, size_t len)
{
	for (struct insert *i = l->first; i != NULL; i = i->next)
		i->at -= len;
}

void
inserts_flatten(struct inserts *l, struct mp_buf *out)
{
	struct mp_buf all;
	size_t at = 0;

	if (l->first == NULL)
		return;
	mp_buf_init(&all);
	(void)mp_buf_reserve(&all, out->len + l->len);
	for (const struct insert *i = l->first; i != NULL; i = i->next) {
		mp_put_raw(&all, out->data + at, i->at - at);
		mp_put_raw(&all, i->bytes.data, i->bytes.len);
		at = i->at;
	}
	mp_put_raw(&all, out->data + at, out->len - at);
	all.failed |= out->failed;
	inserts_release(l);
	mp_buf_release(out);
	*out = all;
}

void
inserts_move(struct inserts *to, struct inserts *from, size_t at)
{
	struct insert *next;

	for (struct insert *i = from->first; i != NULL; i = next) {
		next = i->next;
		i->at += at;
		append(to, i);
	}
	*from = (struct inserts){.len = 0};
}

struct vector {
	struct iovec *next, *end;
	size_t skipped_len; /* bytes that are still to be skipped */
};

static void
add_piece(struct vector *v, const struct mp_buf *b, size_t from, size_t to)
{
	if (v->skipped_len >= to - from) {
		v->skipped_len -= to - from;
	} else if (v->next < v->end) {
		from += v->skipped_len;
		v->skipped_len = 0;
		*v->next++ = (struct iovec){b->data + from, to - from};
	}
}

int
inserts_gather(const struct inserts *l, const struct mp_buf *out, size_t sent,
    struct iovec *piece, int count_max)
{
	struct vector v = {piece, piece + count_max, sent};
	size_t at = 0;

	for (const struct insert *i = l->first; i != NULL; i = i->next) {
		add_piece(&v, out, at, i->at);
		add_piece(&v, &i->bytes, 0, i->bytes.len);
		at = i->at;
	}
	add_piece(&v, out, at, out->len);
	return (int)(v.next - piece);
}

void
inserts_release(struct inserts *l)
{
	struct insert *next;

	for (struct insert *i = l->first; i != NULL; i = next) {
		next = i->next;
		if (i->shared == NULL && i->borrowed == NULL)
			mp_buf_release(&i->bytes);
		shared_buffer_unref(i->shared);
		shared_view_unref(i->borrowed);
		free(i);
	}
	*l = (struct inserts){.len = 0};
}
