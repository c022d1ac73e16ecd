/*
 * address_cache.h - compare addresses with host names, without waiting for the
 * resolver.
 *
 * A comparison starts the lookups that it needs, and the caller repeats it
 * later.  The results are kept for some seconds.  Only the event thread uses
 * the cache.
 */
#ifndef RAFTD_SERVER_PEERS_ADDRESS_CACHE_H
#define RAFTD_SERVER_PEERS_ADDRESS_CACHE_H

#include "raftd/server/peers/resolve_host.h"

struct address_cache;

/* Return NULL if out of memory.  A resolver of NULL means getaddrinfo(3). */
struct address_cache *address_cache_new(struct event_base *, resolve_name);
void address_cache_free(struct address_cache *);
/*
 * Return 1 if two TCP addresses have the same port and a common IP address,
 * else 0.  Return -EAGAIN until the lookups have ended.
 */
int address_cache_match(struct address_cache *, const char *, const char *);

#endif
