/*
 * address_cache.c - compare addresses with host names, without waiting for the
 * resolver.
 */
#include "raftd/server/peers/address_cache.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"

/* Room for the setting `join`, and for the addresses of all members. */
#define ENTRIES_MAX (2 * HOST_MEMBERS_MAX)
/* A result must outlast a slow lookup of the other name. */
#define KEEP_NS 10000000000ull

struct ip_list {
	char ip[LOOKUP_SOCKS_MAX][INET6_ADDRSTRLEN];
	unsigned count;
};

struct entry {
	char host[HOST_ADDR_MAX];
	struct lookup *lookup; /* NULL: no lookup is in progress */
	uint64_t until_ns;     /* the result is valid before this time */
	struct ip_list found;
};

struct address_cache {
	struct event_base *base;
	resolve_name resolve;
	struct entry entry[ENTRIES_MAX];
};

struct address_cache *
address_cache_new(struct event_base *base, resolve_name resolve)
{
	struct address_cache *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return NULL;
	c->base = base;
	c->resolve = resolve;
	return c;
}

void
address_cache_free(struct address_cache *c)
{
	if (c == NULL)
		return;
	for (unsigned i = 0; i < ENTRIES_MAX; i++)
		resolve_cancel(c->entry[i].lookup);
	free(c);
}

static void
set_ips(struct ip_list *l, const struct net_sock *socks, unsigned count)
{
	for (l->count = 0; l->count < count; l->count++)
		net_sock_ip(&socks[l->count], l->ip[l->count]);
}

static void
resolved_cb(
    const struct net_sock *found, unsigned count, const char *cause, void *ctx)
{
	struct entry *e = ctx;

	(void)cause; /* a name without an address matches nothing */
	e->lookup = NULL;
	e->until_ns = boot_ns() + KEEP_NS;
	set_ips(&e->found, found, count);
}

/* Get the IP addresses of a host, or start a lookup and return false. */
static bool
find_ips(
    struct address_cache *c, const struct net_addr *addr, struct ip_list *out)
{
	const uint64_t now_ns = boot_ns();
	struct entry *unused = NULL;
	struct net_sock sock;

	if (net_addr_numeric(addr, &sock) == 0) {
		set_ips(out, &sock, 1);
		return true;
	}
	for (struct entry *e = c->entry; e < c->entry + ENTRIES_MAX; e++) {
		if (e->lookup == NULL && now_ns >= e->until_ns) {
			unused = e;
		} else if (strcmp(e->host, addr->host) == 0) {
			*out = e->found;
			return e->lookup == NULL;
		}
	}
	/* Without an entry or a thread, a later comparison tries again. */
	if (unused != NULL) {
		memcpy(unused->host, addr->host, sizeof(unused->host));
		unused->lookup = resolve_start(
		    c->base, addr, c->resolve, resolved_cb, unused);
	}
	return false;
}

int
address_cache_match(struct address_cache *c, const char *a, const char *b)
{
	struct net_addr first, second;
	struct ip_list x, y;
	struct errtext et;
	bool has_first;

	if (net_addr_parse(a, &first, &et) < 0 ||
	    net_addr_parse(b, &second, &et) < 0 || first.is_unix ||
	    second.is_unix || first.port != second.port)
		return 0;
	/* Start both lookups before giving up. */
	has_first = find_ips(c, &first, &x);
	if (!find_ips(c, &second, &y) || !has_first)
		return -EAGAIN;
	for (unsigned i = 0; i < x.count; i++)
		for (unsigned k = 0; k < y.count; k++)
			if (strcmp(x.ip[i], y.ip[k]) == 0)
				return 1;
	return 0;
}
