/*
 * browser.c - refuse the requests that a browser sends for a foreign web page.
 */
#include "raftd/gateway/http/browser.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/listener_address.h"
#include "raftd/gateway/gateway.h"

#define LOCALHOST ".localhost"

/* Return the length of the host in "HOST:PORT" or "[ADDRESS]:PORT". */
static size_t
host_len(const char *text)
{
	return strcspn(text, *text == '[' ? "]" : ":,");
}

/* Compare two hosts.  Ignore their ports. */
static bool
is_same_host(const char *a, const char *b)
{
	return host_len(a) == host_len(b) &&
	       strncasecmp(a, b, host_len(a)) == 0;
}

/* Return true if the URL names this host. */
static bool
has_host(const char *url, const char *host)
{
	const char *name = strstr(url, "://");

	return name != NULL && host != NULL && is_same_host(name + 3, host);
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

/*
 * Return true for a browser that uses plain HTTP.  Its GET requests within a
 * site have neither Origin nor Sec-Fetch-Site.  A page can replace User-Agent
 * in some browsers, but it cannot remove Accept-Language.
 *
 * Some other clients also send Accept-Language.  They differ in headers that a
 * page cannot set: Node.js adds Sec-Fetch-Mode, Deno omits Connection, and Qt
 * writes "Keep-Alive" with capitals.
 */
static bool
is_plain_browser(const struct exchange *x)
{
	const char *origin = x->header[HEADER_ORIGIN];
	const char *connection = x->header[HEADER_CONNECTION];

	if (x->gateway->process.has_tls)
		return false;
	if (origin != NULL && strncasecmp(origin, "http://", 7) == 0)
		return true;
	if (x->header[HEADER_SEC_FETCH_SITE] != NULL ||
	    x->header[HEADER_SEC_FETCH_MODE] != NULL)
		return false;
	if (origin != NULL || x->has_browser_agent)
		return true;
	return x->header[HEADER_ACCEPT_LANGUAGE] != NULL &&
	       connection != NULL && strcmp(connection, "keep-alive") == 0;
}

/* Return true if no stranger can decide which address the host has. */
static bool
is_own_host(const struct gateway *g, const char *host)
{
	size_t len = host_len(host), end_len = strlen(LOCALHOST);
	char text[INET_ADDRSTRLEN + 1];
	struct in_addr address;

	(void)snprintf(text, sizeof(text), "%.*s", (int)len, host);
	return *host == '[' || inet_pton(AF_INET, text, &address) == 1 ||
	       is_same_host(host, listener_skip_https(g->address)) ||
	       is_same_host(host, "localhost") ||
	       (len > end_len && is_same_host(host + len - end_len, LOCALHOST));
}

/*
 * Return true if a browser uses a name that may belong to a stranger.  The
 * owner of a name can serve a page, and then point the name to this server (DNS
 * rebinding).  The browser treats both as one site.  With HTTPS, the
 * certificate prevents this attack.
 *
 * NOTE: such a page can set X-Forwarded-Host, so only Host counts.
 */
static bool
has_foreign_host(const struct exchange *x)
{
	const char *host = x->header[HEADER_HOST];

	return host != NULL && is_plain_browser(x) &&
	       !is_own_host(x->gateway, host);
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

static void
refuse_foreign_host(struct exchange *x)
{
	if (x->in_ended)
		exchange_refuse(x, WIRE_DENIED,
		    "a browser may not use the name '%.64s' without HTTPS: use "
		    "an IP address or the name in --gateway-advertise; for a "
		    "proxy, see raftkit-http(7)",
		    x->header[HEADER_HOST]);
}

const struct handler *
browser_find_refusal(const struct exchange *x)
{
	static const struct handler cross_site = {.input = refuse_cross_site};
	static const struct handler foreign = {.input = refuse_foreign_host};

	if (is_cross_site(x))
		return &cross_site;
	return has_foreign_host(x) ? &foreign : NULL;
}
