/*
 * setup_hints.c - find settings that probably keep other machines from
 * connecting to this server.
 */
#include "raftd/server/conf/setup_hints.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "raftd/server/conf/conf_mistakes.h"
#include "raftd/server/conf/wildcard_hint.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/tcp_listener.h"

#define HINT_LEN_MAX 832
#define HINTS_MAX 3
static_assert(HINT_LEN_MAX >= WILDCARD_HINT_MAX);

/* An address on which the server listens, or would listen. */
struct binding {
	struct net_addr addr;
	/* one of its IP addresses if all of them are loopback, or else "" */
	char loopback[INET6_ADDRSTRLEN];
};

/* Add an IP address to a binding.  Return false if it is not loopback. */
static bool
add_loopback(struct binding *b, const struct net_sock *s)
{
	if (!net_sock_is_loopback(s))
		b->loopback[0] = '\0';
	else if (b->loopback[0] == '\0')
		net_sock_ip(s, b->loopback);
	return b->loopback[0] != '\0';
}

/* Get the binding of a socket.  Return false unless it is a TCP listener. */
static bool
get_binding(const struct net_listener *l, struct binding *b)
{
	if (l->fd < 0 || l->addr.is_unix)
		return false;
	*b = (struct binding){.addr = l->addr};
	for (unsigned i = 0; i < l->socket_count; i++) {
		struct net_sock s = {.len = sizeof(struct sockaddr_in6)};

		if (getsockname(l->socket[i], &s.sa, &s.len) == 0 &&
		    !add_loopback(b, &s))
			break;
	}
	return true;
}

/* Resolve an address as net_listen() does.  Return false unless it is TCP. */
static bool
predict_binding(const char *address, struct binding *b)
{
	struct addrinfo *list;

	b->loopback[0] = '\0';
	if (net_addr_parse(address, &b->addr, NULL) < 0 || b->addr.is_unix)
		return false;
	if (tcp_listener_resolve(&b->addr, &list, NULL) < 0)
		return true;
	for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next) {
		struct net_sock s = {.len = 0};

		if (ai->ai_addrlen <= sizeof(s.in6))
			memcpy(&s.in6, ai->ai_addr, ai->ai_addrlen);
		if (!add_loopback(b, &s))
			break;
	}
	freeaddrinfo(list);
	return true;
}

static bool
check_name(const char *setting, const struct binding *b, char *hint)
{
	if (b->loopback[0] == '\0' || net_addr_is_local(&b->addr))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "the host name '%s' resolves to the loopback address %s, so other "
	    "machines cannot reach %s: correct /etc/hosts, or set '%s' to "
	    "0.0.0.0:%u%s; a running server stays on the loopback address "
	    "until "
	    "you restart it",
	    b->addr.host, b->loopback, b->addr.text, setting, b->addr.port,
	    strcmp(setting, "peer") == 0 ? " and use 0.0.0.0 in 'client' too"
					 : "");
	return true;
}

/* Compare the binding with `self`, the address that other servers use. */
static bool
check_peer(const struct binding *b, const struct net_addr *self, char *hint)
{
	if (self->is_unix)
		return false;
	if (check_name("peer", b, hint))
		return true;
	if (self->port == 0 ||
	    (b->addr.port == self->port &&
		(b->loopback[0] == '\0' || net_addr_is_local(self))))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "this server listens on %s, but other servers connect to %s: "
	    "correct the setting 'peer', unless the port is forwarded",
	    b->addr.text, self->text);
	return true;
}

static bool
check_certificate(const struct conf *c, const struct tls *tls,
    const struct net_addr *self, char *hint)
{
	char names[TLS_NAMES_MAX];

	if (tls == NULL || self->is_unix || tls_is_for(tls, self->host, names))
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "the certificate '%.200s' is for %s, but other servers connect to "
	    "%s: use a certificate with this address in subjectAltName",
	    c->peer_tls.cert, names, self->host);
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

static bool
check_stray_text(const struct conf *c, const struct conf_setting *s, char *hint)
{
	const char *stray = conf_find_stray_text(c, s);

	if (stray == NULL)
		return false;
	(void)snprintf(hint, HINT_LEN_MAX,
	    "the value of '%s' includes %s (%s): correct it%s, or pass it with "
	    "--%s to keep it",
	    s->name, stray, (const char *)c + s->offset,
	    strcmp(s->name, "cluster") == 0
		? " on all servers before the cluster is founded"
		: "",
	    s->name);
	return true;
}

static unsigned
find_hints(const struct setup *s, char hint[HINTS_MAX][HINT_LEN_MAX])
{
	struct host_hello hello;
	struct net_addr self;
	struct binding peer;
	unsigned n = 0;

	host_hello_fill(s->host, 0, &hello);
	if (s->conf->group != 0 ||
	    net_addr_parse(hello.address, &self, NULL) < 0)
		return 0;
	if (get_binding(s->peer, &peer))
		n += check_peer(&peer, &self, hint[n]);
	n += check_certificate(s->conf, s->tls, &self, hint[n]);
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
	for (size_t i = 0; s->conf->group == 0 && i < conf_settings_count();
	     i++)
		if (check_stray_text(s->conf, &conf_settings[i], hint[0]))
			log_hint(hint[0]);
}

void
setup_put_hints(const struct setup *s, struct mp_buf *b)
{
	char hint[HINTS_MAX][HINT_LEN_MAX];
	unsigned n = find_hints(s, hint);

	mp_put_array(b, n + (s->wildcard_hint[0] != '\0'));
	if (s->wildcard_hint[0] != '\0')
		mp_put_str(b, s->wildcard_hint);
	for (unsigned i = 0; i < n; i++)
		mp_put_str(b, hint[i]);
}

void
setup_check_listener(const char *setting, const struct net_listener *l)
{
	char hint[HINT_LEN_MAX];
	struct binding b;

	if (get_binding(l, &b) && check_name(setting, &b, hint))
		log_hint(hint);
}

static void
print_hint(const char *hint, FILE *to)
{
	(void)fprintf(to, "raftd: warning: %s\n", hint);
}

static void
print_name_hint(const char *setting, const char *address, FILE *to)
{
	char hint[HINT_LEN_MAX];
	struct binding b;

	if (predict_binding(address, &b) && check_name(setting, &b, hint))
		print_hint(hint, to);
}

void
setup_print_hints(const struct conf *c, const struct tls *tls, FILE *to)
{
	char hint[HINT_LEN_MAX];
	struct net_addr self;
	struct binding peer;

	for (size_t i = 0; i < conf_settings_count(); i++)
		if (check_stray_text(c, &conf_settings[i], hint))
			print_hint(hint, to);
	for (unsigned i = 0; i < c->client_count; i++)
		print_name_hint("client", c->client[i], to);
	print_name_hint("http", c->http, to);
	print_name_hint("gateway", c->gateway, to);
	print_name_hint("kafka", c->kafka, to);
	for (unsigned i = 0; i < c->kafka_listener_count; i++)
		print_name_hint(
		    "kafka-listener", c->kafka_listener[i].address, to);
	if (wildcard_hint_find(c, hint))
		print_hint(hint, to);
	if (net_addr_parse(conf_own_address(c), &self, NULL) < 0)
		return;
	if (predict_binding(c->peer, &peer) && check_peer(&peer, &self, hint))
		print_hint(hint, to);
	if (check_certificate(c, tls, &self, hint))
		print_hint(hint, to);
}
