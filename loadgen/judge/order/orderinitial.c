/*
 * orderinitial.c - list the values that a key may have had before the history.
 *
 * With --initial any, the replay of a key tries these values one by one.  A
 * value is worth trying only if an operation can have seen it, possibly
 * extended by appends.  One extra value represents all other values.
 */
#include <errno.h>
#include <stdlib.h>

#include "loadgen/judge/order/ordersearch.h"
#include "raftctl/lib/base/compare.h"

/* The hash of one byte is at most 256, so no real value equals this text. */
#define TEXT_UNSEEN ((struct text){257, 1})

int
initial_init(struct initial *in, const struct order *o)
{
	const struct history *h = o->h;
	size_t n = (size_t)h->values.items_n + 1, kept = 0;

	in->o = o;
	in->is_appended = membudget_alloc(o->budget, n);
	in->lens = membudget_alloc(o->budget, n * sizeof(*in->lens));
	if (in->is_appended == NULL || in->lens == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < h->ops_n; i++)
		if (h->ops[i].f == HISTORY_APPEND)
			in->is_appended[h->ops[i].arg] = true;
	for (uint32_t i = 0; i < h->values.items_n; i++)
		if (in->is_appended[i] && h->values.items[i].len > 0)
			in->lens[in->lens_n++] = h->values.items[i].len;
	qsort(in->lens, in->lens_n, sizeof(*in->lens), compare_u32);
	for (size_t i = 0; i < in->lens_n; i++)
		if (kept == 0 || in->lens[i] != in->lens[kept - 1])
			in->lens[kept++] = in->lens[i];
	in->lens_n = kept;
	return 0;
}

void
initial_release(struct initial *in)
{
	size_t n;

	if (in->o == NULL)
		return;
	n = (size_t)in->o->h->values.items_n + 1;
	membudget_free(in->o->budget, in->is_appended, n);
	membudget_free(in->o->budget, in->lens, n * sizeof(*in->lens));
}

static void
add_text(struct initial *in, struct text text)
{
	for (size_t i = 0; i < in->texts_n; i++)
		if (text_is(in->texts[i], text))
			return;
	if (in->texts_n == INITIAL_TEXTS_MAX)
		in->is_incomplete = true;
	else
		in->texts[in->texts_n++] = text;
}

/* Set is_prefix[n] if appends can extend the first n bytes of v to v. */
static void
mark_prefixes(struct initial *in, const struct intern_item *v, bool *is_prefix)
{
	const struct order *o = in->o;
	uint32_t id;

	is_prefix[v->len] = true;
	for (uint32_t end = v->len; end > 0; end--) {
		if (!is_prefix[end])
			continue;
		if (o->expired_cb != NULL && o->expired_cb(o->expired_arg)) {
			in->is_incomplete = true;
			return;
		}
		for (size_t i = 0; i < in->lens_n && in->lens[i] <= end; i++)
			if (intern_find(&o->h->values,
				v->data + end - in->lens[i], in->lens[i],
				&id) == 0 &&
			    in->is_appended[id])
				is_prefix[end - in->lens[i]] = true;
	}
}

/* Add each value that appends can extend to v, the shortest first. */
static int
add_prefixes(struct initial *in, const struct intern_item *v)
{
	bool *is_prefix = membudget_alloc(in->o->budget, (size_t)v->len + 1);
	struct intern_item prefix = {v->data, 0, 0};

	if (is_prefix == NULL)
		return -ENOMEM;
	mark_prefixes(in, v, is_prefix);
	for (; prefix.len <= v->len && !in->is_incomplete; prefix.len++)
		if (is_prefix[prefix.len])
			add_text(in, text_of(&prefix));
	membudget_free(in->o->budget, is_prefix, (size_t)v->len + 1);
	return 0;
}

int
initial_list(struct initial *in, const struct search *s,
    const struct item *first, const struct item *end)
{
	const struct history *h = s->o->h;
	uint64_t horizon = HISTORY_NEVER;

	in->texts_n = 0;
	in->is_incomplete = false;
	add_text(in, TEXT_UNSEEN);
	for (const struct item *it = first; it < end; it++) {
		const struct history_op *op = &h->ops[it->op];
		uint32_t value = op->f == HISTORY_GET ? op->out : op->arg;

		/* A completed operation has revealed or replaced the initial
		 * value.  Operations that begin later add no information. */
		if (op->call > horizon || in->is_incomplete)
			break;
		if (it->role == ROLE_NONE || op->f == HISTORY_APPEND ||
		    history_is_refused(op))
			continue;
		if (op->result == HISTORY_OK && op->ret < horizon)
			horizon = op->ret;
		if ((op->f != HISTORY_GET && op->f != HISTORY_CAS) ||
		    value == HISTORY_NULL)
			continue;
		if (!s->has_appends)
			add_text(in, search_text(s, value));
		else if (add_prefixes(in, &h->values.items[value]) < 0)
			return -ENOMEM;
	}
	return 0;
}
