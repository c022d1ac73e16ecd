/*
 * wildcard_hint.c - warn if a server listens only on IPv4, but sends others to
 * an IPv6 address.
 */
#include "raftd/server/conf/wildcard_hint.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/address.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/tcp_listener.h"
#include "raftd/server/peers/resolve_host.h"

/* Return true if one of the listeners may serve this port over IPv6. */
static bool
may_have_ipv6(const struct conf_port *all, unsigned count, uint16_t port)
{
	struct net_addr a;
	struct net_sock s;

	for (unsigned i = 0; i < count; i++)
		if (net_addr_parse(all[i].address, &a, NULL) == 0 &&
		    !a.is_unix && a.port == port &&
		    (net_addr_numeric(&a, &s) < 0 ||
			s.sa.sa_family == AF_INET6))
			return true;
	return false;
}

/*
 * Write the hint that applies if the host of `self` has no IPv4 address.
 * Return false if no listener depends on that.
 */
static bool
write_hint(
    const struct conf *c, struct net_addr *self, char text[WILDCARD_HINT_MAX])
{
	struct conf_port all[CONF_PORTS_MAX];
	const unsigned count = conf_list_ports(c, all);
	char list[CONF_PORTS_MAX * sizeof(", 'kafka-listener'")];
	struct net_addr a;
	size_t len = 0;

	if (net_addr_parse(conf_own_address(c), self, NULL) < 0 ||
	    self->is_unix || address_is_wildcard(self->text))
		return false;
	for (unsigned i = 0; i < count; i++)
		if (all[i].advertised[0] == '\0' &&
		    net_addr_parse(all[i].address, &a, NULL) == 0 &&
		    address_is_wildcard(a.text) &&
		    !may_have_ipv6(all, count, a.port))
			len += (size_t)snprintf(list + len, sizeof(list) - len,
			    "%s'%s'", len > 0 ? ", " : "", all[i].setting);
	if (len == 0)
		return false;
	(void)snprintf(text, WILDCARD_HINT_MAX,
	    "0.0.0.0 accepts only IPv4, but this server announces the host %s, "
	    "which has only IPv6: write [::] instead in %s",
	    self->host, list);
	return true;
}

static void
resolved_cb(
    const struct net_sock *found, unsigned count, const char *, void *ctx)
{
	struct wildcard_hint *w = ctx;
	char quoted[WILDCARD_HINT_MAX + 32];
	struct net_addr self;

	w->lookup = NULL;
	for (unsigned i = 0; i < count; i++)
		if (found[i].sa.sa_family == AF_INET)
			return;
	if (count > 0 && write_hint(w->conf, &self, w->text))
		log_event(HOST_WARN, "event=setup cause=%s",
		    log_quote(quoted, sizeof(quoted), w->text));
}

void
wildcard_hint_start(
    struct wildcard_hint *w, struct event_base *base, const struct conf *c)
{
	char text[WILDCARD_HINT_MAX];
	struct net_addr self;

	*w = (struct wildcard_hint){.conf = c};
	if (write_hint(c, &self, text))
		w->lookup = resolve_start(base, &self, NULL, resolved_cb, w);
}

void
wildcard_hint_release(struct wildcard_hint *w)
{
	resolve_cancel(w->lookup);
	w->lookup = NULL;
}

bool
wildcard_hint_find(const struct conf *c, char text[WILDCARD_HINT_MAX])
{
	struct addrinfo *list;
	struct net_addr self;
	bool has_ipv4 = false;

	if (!write_hint(c, &self, text) ||
	    tcp_listener_resolve(&self, &list, NULL) < 0)
		return false;
	for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next)
		has_ipv4 |= ai->ai_family == AF_INET;
	freeaddrinfo(list);
	return !has_ipv4;
}
