/*
 * event_cache.h - encoded events, for watchers that read the same history.
 *
 * The cache has one slot for each hash value, and is emptied when it is full.
 * A zeroed cache is empty.
 */
#ifndef RAFTD_HOST_REQUESTS_WATCH_EVENT_CACHE_H
#define RAFTD_HOST_REQUESTS_WATCH_EVENT_CACHE_H

#include <stdbool.h>

#include "raftd/host/base/blob.h"

#define EVENT_CACHE_SLOTS 4096
#define EVENT_CACHE_BYTES_MAX (16u << 20)

struct event_name {
	uint64_t rev;
	size_t number; /* within the revision */
	bool prev;     /* the event includes the previous record */
};

struct event_cache {
	struct cached_event *slot; /* NULL while the cache is empty */
	size_t bytes;
	uint64_t used_ns; /* belongs to the caller */
};

/* Return the event without a new reference, or NULL. */
struct blob *event_cache_find(const struct event_cache *, struct event_name);
/* Keep a reference to the event, unless out of memory. */
void event_cache_add(struct event_cache *, struct event_name, struct blob *);
void event_cache_reset(struct event_cache *);

#endif
