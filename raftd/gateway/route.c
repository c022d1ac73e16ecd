/*
 * route.c - choose the handler of a request.
 */
#include "raftd/gateway/route.h"

#include <string.h>
#include <strings.h>

#include "raftd/gateway/curl/curl_api.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/method_table.h"

/* Return the length of the host in "HOST:PORT" or "[ADDRESS]:PORT". */
static size_t
host_len(const char *text)
{
	return strcspn(text, *text == '[' ? "]" : ":,");
}

/* Return true if the URL names this host.  Ignore the ports. */
static bool
has_host(const char *url, const char *host)
{
	const char *name = strstr(url, "://");

	return name != NULL && host != NULL &&
	       host_len(name + 3) == host_len(host) &&
	       strncasecmp(name + 3, host, host_len(host)) == 0;
}

/*
 * Return true for a write that a browser sends on behalf of a web page from
 * another site.  A browser on this machine can reach addresses that other
 * machines cannot, and any web page can make the browser send a POST there.
 *
 * Browsers send Sec-Fetch-Site only to HTTPS and local addresses.  Without this
 * header, compare Origin with the host that the browser has requested.
 */
static bool
is_cross_site(const struct exchange *x)
{
	const char *site = x->header[HEADER_SEC_FETCH_SITE];
	const char *origin = x->header[HEADER_ORIGIN];

	if ((site == NULL && origin == NULL) || strcmp(x->method, "GET") == 0 ||
	    strcmp(x->method, "HEAD") == 0)
		return false;
	if (site != NULL)
		return strcmp(site, "cross-site") == 0;
	return !has_host(origin, x->header[HEADER_HOST]) &&
	       !has_host(origin, x->header[HEADER_FORWARDED_HOST]);
}

/* Wait for the body, because some clients miss an earlier response. */
static void
refuse_cross_site(struct exchange *x)
{
	if (x->in_ended)
		exchange_refuse(x, WIRE_DENIED,
		    "cross-site requests from a browser may only use GET or "
		    "HEAD");
}

static const struct handler *
find_handler(struct exchange *x)
{
	static const struct handler cross_site = {.input = refuse_cross_site};
	const struct handler *h;

	if (is_cross_site(x))
		return &cross_site;
	if (x->is_grpc)
		return rpc_find_grpc(x);
	h = rpc_find_json(x);
	return h != NULL ? h : curl_api_find(x);
}

const struct exchange_router gateway_router = {
    .find_handler = find_handler,
    .fail_grpc = rpc_fail,
};
