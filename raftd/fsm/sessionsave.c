/*
 * sessionsave.c - write an image of the sessions while they continue to change.
 *
 * There is one list for each kind of session.  When a session is used, it moves
 * to the end of its list and gets a new, higher position.  Each list is
 * therefore sorted by last use.  When an image begins, it stores the last
 * position that was assigned.  The image consists of the sessions up to this
 * position.
 *
 * If a session is about to change before the image has reached it, a packed
 * copy of the session is stored.  The image later contains this copy at the old
 * position of the session.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/fsm/kvform_write.h"
#include "raftd/fsm/packed_parts.h"
#include "raftd/fsm/session.h"

struct session_image {
	/* header of the section; empty after it was read */
	struct mp_buf head;
	/* kind that is being read; SESSION_KINDS: finished */
	int kind;
	uint64_t limit; /* last position in the image */
	uint64_t read;	/* last position of this kind that was read */
	/* next session to read; NULL: no more in this list */
	const struct session *next;
	struct packed_tree copies;
	bool failed; /* out of memory for a packed session */
};

static void
put_session(struct mp_buf *b, const struct session *s)
{
	uint8_t head[KVFORM_SESSION_LEN] = {s->id_len, (uint8_t)s->kind};
	const struct outcome *c;

	kvform_put32(head + 4, s->outcome_count);
	kvform_put64(head + 8, s->since);
	kvform_put64(head + 16, s->used);
	kvform_put64(head + 24, s->ack);
	mp_put_raw(b, head, sizeof(head));
	mp_put_raw(b, s->id, s->id_len);
	TAILQ_FOREACH (c, &s->outcomes, link) {
		uint8_t row[KVFORM_OUTCOME_LEN] = {0};

		kvform_put64(row, c->seq);
		kvform_put64(row + 8, c->fingerprint);
		kvform_put32(row + 16, c->len);
		row[20] = c->status;
		mp_put_raw(b, row, sizeof(row));
		mp_put_raw(b, c->data, c->len);
	}
}

/*
 * Return `s` if it belongs to the snapshot image, otherwise NULL.  im->next
 * must never point to a session outside the image: if that session were freed,
 * sessions_image_copy() would not update the pointer.
 */
static const struct session *
if_in_image(const struct session_image *im, const struct session *s)
{
	return s != NULL && s->position <= im->limit ? s : NULL;
}

int
sessions_image_begin(struct sessions *t)
{
	uint64_t items =
	    1 + (uint64_t)t->count[SESSION_TIMED] + t->count[SESSION_LASTING];
	struct session_image *im = calloc(1, sizeof(*im));
	uint8_t horizon[8];

	if (im == NULL)
		return -ENOMEM;
	mp_buf_init(&im->head);
	RB_INIT(&im->copies);
	kvform_put_section(&im->head, KVFORM_SESSIONS, items);
	kvform_put64(horizon, t->horizon);
	mp_put_raw(&im->head, horizon, sizeof(horizon));
	im->kind = 0;
	im->limit = t->last_position;
	im->next = TAILQ_FIRST(&t->idle[0]);
	im->failed = im->head.failed;
	t->image = im;
	return 0;
}

void
sessions_image_end(struct sessions *t)
{
	struct session_image *im = t->image;

	if (im == NULL)
		return;
	t->image = NULL;
	packed_release(&im->copies);
	mp_buf_release(&im->head);
	free(im);
}

void
sessions_image_copy(struct sessions *t, const struct session *s)
{
	struct session_image *im = t->image;
	struct packed *p;

	if (im == NULL || s->position > im->limit || (int)s->kind < im->kind ||
	    ((int)s->kind == im->kind && s->position <= im->read))
		return;
	if (im->next == s)
		im->next = if_in_image(im, TAILQ_NEXT(s, link));
	p = packed_add(&im->copies, (int)s->kind, s->position);
	if (p != NULL)
		put_session(&p->bytes, s);
	im->failed |= p == NULL || p->bytes.failed;
}

/* Append the next session of this kind.  Return false if there are no more. */
static bool
read_session(struct session_image *im, struct mp_buf *b)
{
	const struct session *s = im->next;
	struct packed *p = packed_first(&im->copies);

	if (p != NULL && p->kind != im->kind)
		p = NULL;
	if (p != NULL && (s == NULL || p->position < s->position)) {
		im->read = p->position;
		packed_take(&im->copies, p, b);
		return true;
	}
	if (s == NULL)
		return false;
	put_session(b, s);
	im->read = s->position;
	im->next = if_in_image(im, TAILQ_NEXT(s, link));
	return true;
}

int
sessions_image_read(struct sessions *t, struct mp_buf *b, size_t want)
{
	struct session_image *im = t->image;

	mp_put_raw(b, im->head.data, im->head.len);
	mp_buf_reset(&im->head);
	while (im->kind < SESSION_KINDS && b->len < want) {
		if (read_session(im, b))
			continue;
		im->read = 0;
		if (++im->kind < SESSION_KINDS)
			im->next =
			    if_in_image(im, TAILQ_FIRST(&t->idle[im->kind]));
	}
	return im->failed ? -ENOMEM : im->kind < SESSION_KINDS;
}
