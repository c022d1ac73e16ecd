/*
 * setup_hints.c - find settings that probably keep other machines from
 * connecting to this server.
 */
#include "raftd/setup_hints.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftd/log.h"

#define HINT_LEN_MAX 640
#define HINTS_MAX 3

/* Return true, and set `ip`, if the listener has a loopback address. */
static bool
is_on_loopback(const struct net_listener *l, char ip[INET6_ADDRSTRLEN])
{
	struct net_sock s = {.len = sizeof(struct sockaddr_in6)};

	if (l->fd < 0 || l->addr.is_unix ||
	    getsockname(l->fd, &s.sa, &s.len) < 0)
		return false;
	net_sock_ip(&s, ip);
	return net_sock_is_loopback(&s);
}

static bool
check_name(const char *setting, const struct net_listener *l, char *hint)
{
	char ip[INET6_ADDRSTRLEN];

	if (!is_on_loopback(l, ip) || net_addr_is_local(&l->addr))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "the host name '%s' resolves to the loopback address %s, so other "
	    "machines cannot reach %s: correct /etc/hosts, or set '%s' to "
	    "0.0.0.0:%u",
	    l->addr.host, ip, l->addr.text, setting, l->addr.port);
	return true;
}

/* Compare the listener with `self`, the address that other servers use. */
static bool
check_listener(
    const struct net_listener *l, const struct net_addr *self, char *hint)
{
	char ip[INET6_ADDRSTRLEN];

	if (l->fd < 0 || l->addr.is_unix || self->is_unix)
		return false;
	if (check_name("peer", l, hint))
		return true;
	if (self->port == 0 ||
	    (l->addr.port == self->port &&
		(!is_on_loopback(l, ip) || net_addr_is_local(self))))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "this server listens on %s, but other servers connect to %s: "
	    "correct the setting 'peer', unless the port is forwarded",
	    l->addr.text, self->text);
	return true;
}

static bool
check_certificate(
    const struct setup *s, const struct net_addr *self, char *hint)
{
	char names[TLS_NAMES_MAX];

	if (s->tls == NULL || self->is_unix ||
	    tls_is_for(s->tls, self->host, names))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "the certificate '%.200s' is for %s, but other servers connect to "
	    "%s: use a certificate with this address in subjectAltName",
	    s->conf->peer_tls.cert, names, self->host);
	return true;
}

static bool
check_first_list(const struct host *host, char *hint)
{
	char difference[HOST_DIFFERENCE_MAX];

	if (!host_first_list_differs(host, difference))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "'bootstrap' has changed since the first start (%s), but only the "
	    "first list counts; this server has no data yet: to use the new "
	    "list, stop the server and empty its data directory",
	    difference);
	return true;
}

static unsigned
find_hints(const struct setup *s, char hint[HINTS_MAX][HINT_LEN_MAX])
{
	struct host_hello hello;
	struct net_addr self;
	unsigned n = 0;

	host_hello_fill(s->host, 0, &hello);
	if (s->conf->group != 0 ||
	    net_addr_parse(hello.address, &self, NULL) < 0)
		return 0;
	n += check_listener(s->peer, &self, hint[n]);
	n += check_certificate(s, &self, hint[n]);
	n += check_first_list(s->host, hint[n]);
	return n;
}

static void
log_hint(const char *hint)
{
	char quoted[HINT_LEN_MAX + 32];

	log_event(HOST_WARN, "event=setup cause=%s",
	    log_quote(quoted, sizeof(quoted), hint));
}

void
setup_log_hints(const struct setup *s)
{
	char hint[HINTS_MAX][HINT_LEN_MAX];
	unsigned n = find_hints(s, hint);

	for (unsigned i = 0; i < n; i++)
		log_hint(hint[i]);
}

void
setup_put_hints(const struct setup *s, struct mp_buf *b)
{
	char hint[HINTS_MAX][HINT_LEN_MAX];
	unsigned n = find_hints(s, hint);

	mp_put_array(b, n);
	for (unsigned i = 0; i < n; i++)
		mp_put_str(b, hint[i]);
}

void
setup_check_listener(const char *setting, const struct net_listener *l)
{
	char hint[HINT_LEN_MAX];

	if (check_name(setting, l, hint))
		log_hint(hint);
}

void
setup_explain_listen(const struct conf *c, int error, struct errtext *et)
{
	const struct errtext cause = *et;

	if (error != -EADDRNOTAVAIL)
		return;
	if (conf_is_set(c, "peer"))
		(void)errtext(et, error,
		    "%.140s; 'peer' must be an address of this machine",
		    cause.text);
	else
		(void)errtext(et, error,
		    "%.120s; the address of server %llu in 'bootstrap' must "
		    "belong to this machine: check 'id' and 'bootstrap'",
		    cause.text, (unsigned long long)c->id);
}
