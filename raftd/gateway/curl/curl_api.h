/*
 * curl_api.h - an HTTP API for curl: keys at /v1/kv/KEY, and the pages
 * /version, /health, /livez, /readyz and /metrics.
 *
 * Documented in raftkit-http(7).
 */
#ifndef RAFTD_GATEWAY_CURL_CURL_API_H
#define RAFTD_GATEWAY_CURL_CURL_API_H

#include "raftd/gateway/http/exchange.h"

#define CURL_API_WAIT_MAX_MS 60000 /* longest `wait` in raftd's watch.next */

/*
 * Return the handler for a request, or NULL if its path does not belong to this
 * API.
 */
const struct handler *curl_api_find(struct exchange *);
/* Do the same for the pages that reveal no keys, such as /health. */
const struct handler *curl_api_find_page(struct exchange *);
/* Send an error in such a way that a browser keeps its event stream. */
void curl_api_fail(struct exchange *, const struct wire_error *);

#endif
