/*
 * browser.h - refuse the requests that a browser sends for a foreign web page.
 *
 * Documented in raftkit-http(7).
 */
#ifndef RAFTD_GATEWAY_HTTP_BROWSER_H
#define RAFTD_GATEWAY_HTTP_BROWSER_H

#include "raftd/gateway/http/exchange.h"

/* Return a handler that refuses the request, or NULL if it may proceed. */
const struct handler *browser_find_refusal(const struct exchange *);

#endif
