/*
 * health_pages.h - etcd's pages /health, /livez and /readyz.
 *
 * Each page runs some checks, one after the other, and reports the first one
 * that fails.  The query can omit checks.  The gateway runs the checks with its
 * own rights, because the pages are public.
 *
 * Documented in raftkit-http(7).
 */
#ifndef RAFTD_GATEWAY_CURL_HEALTH_PAGES_H
#define RAFTD_GATEWAY_CURL_HEALTH_PAGES_H

#include "raftd/gateway/http/exchange.h"

/* Return the handler for a request, or NULL if its path is no such page. */
const struct handler *health_pages_find(struct exchange *);

#endif
