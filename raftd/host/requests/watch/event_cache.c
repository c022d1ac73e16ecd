/*
 * event_cache.c - encoded events, for watchers that read the same history.
 */
#include "raftd/host/requests/watch/event_cache.h"

#include <stdlib.h>

struct cached_event {
	struct event_name name;
	struct blob *blob;
};

static struct cached_event *
slot_of(const struct event_cache *c, struct event_name name)
{
	/* Neighbors in the history rarely meet, because the factor is odd. */
	const uint64_t hash = (name.rev * 611 + name.number) * 2 + name.prev;

	return &c->slot[hash % EVENT_CACHE_SLOTS];
}

struct blob *
event_cache_find(const struct event_cache *c, struct event_name name)
{
	const struct cached_event *e;

	if (c->slot == NULL)
		return NULL;
	e = slot_of(c, name);
	return e->name.rev == name.rev && e->name.number == name.number &&
		       e->name.prev == name.prev
		   ? e->blob
		   : NULL;
}

void
event_cache_add(
    struct event_cache *c, struct event_name name, struct blob *blob)
{
	struct cached_event *e;

	if (c->bytes > EVENT_CACHE_BYTES_MAX)
		event_cache_reset(c);
	if (c->slot == NULL)
		c->slot = calloc(EVENT_CACHE_SLOTS, sizeof(*c->slot));
	if (c->slot == NULL)
		return;
	e = slot_of(c, name);
	if (e->blob != NULL)
		c->bytes -= e->blob->len;
	blob_unref(e->blob);
	*e = (struct cached_event){name, blob_ref(blob)};
	c->bytes += blob->len;
}

void
event_cache_reset(struct event_cache *c)
{
	for (size_t i = 0; c->slot != NULL && i < EVENT_CACHE_SLOTS; i++)
		blob_unref(c->slot[i].blob);
	free(c->slot);
	c->slot = NULL;
	c->bytes = 0;
}
