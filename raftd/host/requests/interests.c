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

#include "raftctl/lib/wire/registry.h"
#include "raftctl/lib/wire/wire.h"

TAILQ_HEAD(interested_list, interested);

/* A key or a prefix, and its subscribers. */
struct interest {
	RB_ENTRY(interest) node;
	struct interested_list who;
	bool prefix;
	size_t len;
	uint8_t key[];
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
interest_cmp(const struct interest *a, const struct interest *b)
{
	if (a->prefix != b->prefix)
		return a->prefix ? 1 : -1;
	if (a->len != b->len)
		return a->len < b->len ? -1 : 1;
	return a->len == 0 ? 0 : memcmp(a->key, b->key, a->len);
}

RB_GENERATE_INTERNAL(
    interest_tree, interest, node, interest_cmp, __attribute__((unused)) static)

/* Buffer for a key to look up, aligned like a struct interest. */
union probe {
	struct interest in;
	uint8_t room[sizeof(struct interest) + WIRE_KEY_LEN_MAX];
};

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

static struct interest *
interest_get(struct interests *is, struct mp_span key, bool prefix)
{
	struct interest *in = calloc(1, sizeof(*in) + key.len), *old;

	if (in == NULL)
		return NULL;
	in->prefix = prefix;
	in->len = key.len;
	if (key.len > 0)
		memcpy(in->key, key.p, key.len);
	TAILQ_INIT(&in->who);
	old = RB_INSERT(interest_tree, &is->all, in);
	if (old != NULL) {
		free(in);
		return old;
	}
	if (prefix && is->with_len[key.len]++ == 0)
		update_lens(is);
	return in;
}

bool
interests_add(struct interests *is, struct interested *who, struct mp_span key,
    bool prefix)
{
	assert(key.len <= WIRE_KEY_LEN_MAX && who->in == NULL);
	who->in = interest_get(is, key, prefix);
	if (who->in == NULL)
		return false;
	TAILQ_INSERT_TAIL(&who->in->who, who, same);
	return true;
}

void
interests_remove(struct interests *is, struct interested *who)
{
	struct interest *in = who->in;

	if (in == NULL)
		return;
	who->in = NULL;
	TAILQ_REMOVE(&in->who, who, same);
	if (!TAILQ_EMPTY(&in->who))
		return;
	RB_REMOVE(interest_tree, &is->all, in);
	if (in->prefix && --is->with_len[in->len] == 0)
		update_lens(is);
	free(in);
}

bool
interests_match(const struct interested *who, struct mp_span key)
{
	const struct interest *in = who->in;

	if (in->prefix ? key.len < in->len : key.len != in->len)
		return false;
	if (in->prefix && registry_is_spared(key, in->len))
		return false;
	return in->len == 0 || memcmp(key.p, in->key, in->len) == 0;
}

struct mp_span
interests_get_key(const struct interested *who, bool *prefix)
{
	*prefix = who->in->prefix;
	return mp_span(who->in->key, who->in->len);
}

static void
visit_subscribers(struct interests *is, union probe *p, bool prefix, size_t len,
    void (*visit)(void *ctx, struct interested *), void *ctx)
{
	struct interested *who;
	struct interest *in;

	p->in.prefix = prefix;
	p->in.len = len;
	in = RB_FIND(interest_tree, &is->all, &p->in);
	if (in != NULL)
		TAILQ_FOREACH (who, &in->who, same)
			visit(ctx, who);
}

void
interests_each(struct interests *is, struct mp_span key,
    void (*visit)(void *ctx, struct interested *), void *ctx)
{
	union probe p;

	if (key.len > WIRE_KEY_LEN_MAX || RB_EMPTY(&is->all))
		return;
	memcpy(p.room + offsetof(struct interest, key), key.p, key.len);
	visit_subscribers(is, &p, false, key.len, visit, ctx);
	for (uint32_t k = 0; k < is->lens && is->len[k] <= key.len; k++)
		if (!registry_is_spared(key, is->len[k]))
			visit_subscribers(is, &p, true, is->len[k], visit, ctx);
}
