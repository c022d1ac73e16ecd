/*
 * interests.c - find the subscribers that are interested in a changed key.
 */
#include "raftd/host/requests/interests.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/wire.h"

TAILQ_HEAD(interested_list, interested);

/* A set of keys, and its subscribers. */
struct interest {
	RB_ENTRY(interest) node;
	struct interested_list who, paused;
	struct change_mark mark;
	struct key_set keys;
	uint8_t bytes[]; /* of the spans in `keys` */
};
RB_HEAD(interest_tree, interest);

struct interests {
	struct interest_tree all;
	/* with_len: the number of prefixes of each length.  len: the lengths
	 * that are in use, ascending. */
	uint32_t with_len[WIRE_KEY_LEN_MAX + 1];
	uint16_t len[WIRE_KEY_LEN_MAX + 1];
	uint32_t lens;
};

static int
compare_keys(const struct key_set *a, const struct key_set *b)
{
	if (a->prefix != b->prefix)
		return a->prefix ? 1 : -1;
	if (a->key.len != b->key.len)
		return a->key.len < b->key.len ? -1 : 1;
	return mp_span_compare(a->key, b->key);
}

/* Among the sets with the same prefix, the one without bounds is the first. */
static int
interest_cmp(const struct interest *x, const struct interest *y)
{
	const struct key_set *a = &x->keys, *b = &y->keys;
	int order = compare_keys(a, b);

	if (order == 0)
		order = mp_span_compare(a->from, b->from);
	if (order == 0)
		order = (a->to.p != NULL) - (b->to.p != NULL);
	return order != 0 ? order : mp_span_compare(a->to, b->to);
}

RB_GENERATE_INTERNAL(
    interest_tree, interest, node, interest_cmp, [[maybe_unused]] static)

struct interests *
interests_new(void)
{
	struct interests *is = calloc(1, sizeof(*is));

	if (is != NULL)
		RB_INIT(&is->all);
	return is;
}

void
interests_free(struct interests *is)
{
	assert(is == NULL || RB_EMPTY(&is->all));
	free(is);
}

static void
update_lens(struct interests *is)
{
	is->lens = 0;
	for (uint32_t i = 0; i <= WIRE_KEY_LEN_MAX; i++)
		if (is->with_len[i] > 0)
			is->len[is->lens++] = (uint16_t)i;
}

/* Move the bytes of a span to `room`, and return the end of the copy. */
static uint8_t *
move_span(struct mp_span *s, uint8_t *room)
{
	if (s->p != NULL)
		s->p = memcpy(room, s->p, s->len);
	return room + s->len;
}

static struct interest *
interest_get(struct interests *is, const struct key_set *keys)
{
	const size_t len = keys->key.len + keys->from.len + keys->to.len;
	struct interest *in = calloc(1, sizeof(*in) + len), *old;
	uint8_t *room;

	if (in == NULL)
		return NULL;
	in->keys = *keys;
	room = move_span(&in->keys.key, in->bytes);
	room = move_span(&in->keys.from, room);
	(void)move_span(&in->keys.to, room);
	TAILQ_INIT(&in->who);
	TAILQ_INIT(&in->paused);
	old = RB_INSERT(interest_tree, &is->all, in);
	if (old != NULL) {
		free(in);
		return old;
	}
	if (keys->prefix && is->with_len[keys->key.len]++ == 0)
		update_lens(is);
	return in;
}

bool
interests_add(
    struct interests *is, struct interested *who, const struct key_set *keys)
{
	assert(keys->key.len <= WIRE_KEY_LEN_MAX && who->in == NULL);
	who->in = interest_get(is, keys);
	if (who->in == NULL)
		return false;
	TAILQ_INSERT_TAIL(&who->in->who, who, same);
	return true;
}

void
interests_set_paused(struct interested *who, bool is_paused)
{
	struct interest *in = who->in;
	struct interested_list *from = is_paused ? &in->who : &in->paused;
	struct interested_list *to = is_paused ? &in->paused : &in->who;

	if (who->is_paused == is_paused)
		return;
	who->is_paused = is_paused;
	TAILQ_REMOVE(from, who, same);
	TAILQ_INSERT_TAIL(to, who, same);
}

void
interests_remove(struct interests *is, struct interested *who)
{
	struct interest *in = who->in;

	if (in == NULL)
		return;
	interests_set_paused(who, false);
	who->in = NULL;
	TAILQ_REMOVE(&in->who, who, same);
	if (!TAILQ_EMPTY(&in->who) || !TAILQ_EMPTY(&in->paused))
		return;
	RB_REMOVE(interest_tree, &is->all, in);
	if (in->keys.prefix && --is->with_len[in->keys.key.len] == 0)
		update_lens(is);
	free(in);
}

bool
interests_match(const struct interested *who, struct mp_span key)
{
	const struct key_set *keys = &who->in->keys;

	return key_set_contains(keys, key) &&
	       !(keys->prefix && registry_is_spared(key, keys->key.len));
}

const struct key_set *
interests_get_keys(const struct interested *who)
{
	return &who->in->keys;
}

struct change_mark
interests_get_mark(const struct interested *who)
{
	return who->in->mark;
}

struct search {
	struct mp_span key;
	struct change_mark mark;
	void (*visit)(void *ctx, struct interested *);
	void *ctx;
	unsigned passed;
};

/* Visit the subscribers of a key whose sets name its first `len` bytes. */
static void
visit_subscribers(
    struct interests *is, struct search *s, bool prefix, size_t len)
{
	struct interest probe = {
	    .keys = {.key = mp_span(s->key.p, len), .prefix = prefix}};
	struct interest *in = RB_NFIND(interest_tree, &is->all, &probe);
	struct interested *who, *next;

	for (; in != NULL && compare_keys(&in->keys, &probe.keys) == 0 &&
	       mp_span_compare(in->keys.from, s->key) <= 0;
	     in = RB_NEXT(interest_tree, &is->all, in)) {
		s->passed++;
		if (!key_set_contains(&in->keys, s->key))
			continue;
		in->mark = s->mark;
		TAILQ_FOREACH_SAFE (who, &in->who, same, next)
			s->visit(s->ctx, who);
	}
}

unsigned
interests_mark_each(struct interests *is, struct mp_span key,
    struct change_mark mark, void (*visit)(void *ctx, struct interested *),
    void *ctx)
{
	struct search s = {key, mark, visit, ctx, 0};

	if (key.len > WIRE_KEY_LEN_MAX || RB_EMPTY(&is->all))
		return 0;
	visit_subscribers(is, &s, false, key.len);
	for (uint32_t k = 0; k < is->lens && is->len[k] <= key.len; k++)
		if (!registry_is_spared(key, is->len[k]))
			visit_subscribers(is, &s, true, is->len[k]);
	return s.passed;
}

void
interests_each(struct interests *is, struct mp_span key,
    void (*visit)(void *ctx, struct interested *), void *ctx)
{
	(void)interests_mark_each(
	    is, key, (struct change_mark){0, 0}, visit, ctx);
}
