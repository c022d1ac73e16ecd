/*
 * shared_bytes.c - output that several clients get from one copy.
 */
#include "raftd/gateway_common/shared_bytes.h"

#include <stdlib.h>

#include "raftd/gateway_common/upstream.h"

static int
compare_views(const struct shared_view *a, const struct shared_view *b)
{
	const uintptr_t first = (uintptr_t)a->user, second = (uintptr_t)b->user;

	return first < second ? -1 : first > second;
}

RB_GENERATE_INTERNAL(
    view_tree, shared_view, node, compare_views, [[maybe_unused]] static)

struct shared_bytes *
shared_bytes_new(struct process *d, struct mp_buf *b)
{
	struct shared_bytes *s = b->failed ? NULL : malloc(sizeof(*s));
	uint8_t *fitted;

	if (s == NULL) {
		mp_buf_release(b);
		return NULL;
	}
	/* Only the used part counts, so return the rest. */
	if (b->len > 0 && (fitted = realloc(b->data, b->len)) != NULL) {
		b->data = fitted;
		b->cap = b->len;
	}
	*s = (struct shared_bytes){.refs = 1, .process = d, .bytes = *b};
	mp_buf_init(b);
	d->output_bytes += s->bytes.len;
	return s;
}

void
shared_bytes_unref(struct shared_bytes *s)
{
	if (s == NULL || --s->refs > 0)
		return;
	s->process->output_bytes -= s->bytes.len;
	mp_buf_release(&s->bytes);
	free(s);
}

struct shared_view *
shared_view_get(struct shared_bytes *s, struct upstream *user)
{
	struct shared_view first = {.refs = 1, .user = user, .shared = s};
	struct shared_view *v = RB_FIND(view_tree, &s->views, &first);

	if (v != NULL) {
		v->refs++;
		return v;
	}
	v = malloc(sizeof(*v));
	if (v == NULL)
		return NULL;
	*v = first;
	(void)RB_INSERT(view_tree, &s->views, v);
	s->refs++;
	user->refs++;
	user->usage.bytes[USAGE_OUTPUT] += s->bytes.len;
	return v;
}

void
shared_view_unref(struct shared_view *v)
{
	if (v == NULL || --v->refs > 0)
		return;
	RB_REMOVE(view_tree, &v->shared->views, v);
	v->user->usage.bytes[USAGE_OUTPUT] -= v->shared->bytes.len;
	upstream_release(v->user);
	shared_bytes_unref(v->shared);
	free(v);
}
