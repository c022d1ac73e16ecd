/*
 * endpoint.c - parse and resolve the addresses of servers.
 */
#include "raftctl/lib/client/servers/endpoint.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <pthread.h>
#include <resolv.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/client/servers/discover.h"

#define AGAIN_S 1 /* minimum time between two lookups of a name */
/*
 * If the first DNS server does not respond, the system's resolver waits five
 * seconds before it queries the next one.  Five seconds is also the default
 * time limit of a whole raftctl command.  Therefore, if the resolver needs more
 * than RESOLVER_MS, this file also queries the DNS servers itself.
 */
#define RESOLVER_MS 200
#define DNS_MS_MAX 10000 /* time limit of these DNS queries */
/*
 * Number of times to poll for the result right after starting a lookup.  If the
 * system resolves the name without the network, the result arrives during these
 * polls.
 */
#define POLLS 10
#define POLL_NS 200000 /* pause before each poll */

/*
 * State of a host name lookup.  One thread calls the system's resolver.  If the
 * resolver is slow, a second thread queries DNS.  Both threads may outlive the
 * endpoint.
 */
struct lookup {
	char host[ENDPOINT_TEXT_MAX], port[8];
	struct timespec begun;
	bool asks_dns;
	/* reference count; the last owner frees this struct */
	atomic_uint owners;
	atomic_flag found; /* set by the first thread with a result */
	atomic_bool done;  /* the members below are valid */
	int error;	   /* from getaddrinfo(3) */
	unsigned count;
	struct endpoint_addr addr[ENDPOINT_ADDRS_MAX];
};

int
endpoint_parse(
    const char *text, size_t len, struct endpoint *out, struct errtext *et)
{
	struct endpoint e;
	struct sockaddr_un *un = (struct sockaddr_un *)&e.addr[0].sa;
	struct address a;

	memset(&e, 0, sizeof(e));
	if (len == 0)
		return errtext(et, -EINVAL, "an address is empty");
	if (len >= sizeof(e.text))
		return errtext(
		    et, -EINVAL, "an address is too long: %zu bytes", len);
	if (memchr(text, '\0', len) != NULL)
		return errtext(et, -EINVAL, "an address contains a NUL byte");
	memcpy(e.text, text, len);
	if (address_parse(e.text, &a, et) < 0)
		return -EINVAL;
	if (a.path != NULL) {
		un->sun_family = AF_UNIX;
		memcpy(un->sun_path, a.path, strlen(a.path) + 1);
		memcpy(e.host, a.path, strlen(a.path) + 1);
		e.addr[0].len = sizeof(*un);
		e.count = 1;
	} else if (a.port != 0) {
		memcpy(e.host, a.host, strlen(a.host) + 1);
		(void)snprintf(e.port, sizeof(e.port), "%u", a.port);
	} else {
		return errtext(et, -EINVAL,
		    "'%s': the port must be a number from 1 to 65535", e.text);
	}
	*out = e;
	return 0;
}

int
endpoint_parse_list(const char *text, struct endpoint **list, unsigned *count,
    struct errtext *et)
{
	struct endpoint *v = NULL, *longer;
	unsigned n = 0;
	const char *item;
	size_t len;
	int r;

	for (;;) {
		item = units_item(&text, &len);
		if (n == ENDPOINTS_MAX) {
			r = errtext(et, -EINVAL,
			    "the list contains more than %d addresses",
			    ENDPOINTS_MAX);
			break;
		}
		longer = reallocarray(v, n + 1, sizeof(*v));
		if (longer == NULL) {
			r = -ENOMEM;
			break;
		}
		v = longer;
		r = endpoint_parse(item, len, &v[n], et);
		if (r < 0)
			break;
		n++;
		if (*text++ == '\0')
			break;
	}
	if (r < 0) {
		free(v);
		return r;
	}
	*list = v;
	*count = n;
	return 0;
}

/* ---- host names ------------------------------------------------------- */

static const struct addrinfo hints = {
    .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
static const struct addrinfo numbers_only = {
    .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | AI_NUMERICHOST};

static unsigned
copy_addresses(
    const struct addrinfo *ai, struct endpoint_addr addr[ENDPOINT_ADDRS_MAX])
{
	unsigned n = 0;

	for (; ai != NULL && n < ENDPOINT_ADDRS_MAX; ai = ai->ai_next) {
		if (ai->ai_addrlen > sizeof(addr[n].sa))
			continue;
		memcpy(&addr[n].sa, ai->ai_addr, ai->ai_addrlen);
		addr[n++].len = ai->ai_addrlen;
	}
	return n;
}

/* Reorder the addresses, so that their families alternate. */
static void
alternate_families(struct endpoint_addr *addr, unsigned count)
{
	for (unsigned i = 1; i < count; i++) {
		struct endpoint_addr other;
		unsigned k = i;

		while (k < count &&
		       addr[k].sa.ss_family == addr[i - 1].sa.ss_family)
			k++;
		if (k == count)
			return;
		other = addr[k];
		memmove(&addr[i + 1], &addr[i], (k - i) * sizeof(*addr));
		addr[i] = other;
	}
}

static bool
contains(const struct endpoint_addr *list, unsigned count,
    const struct endpoint_addr *a)
{
	for (unsigned i = 0; i < count; i++)
		if (endpoint_addr_is_equal(&list[i], a))
			return true;
	return false;
}

/* Replace the addresses.  A known address keeps its position. */
static void
merge_addresses(struct endpoint *e, struct endpoint_addr *found, unsigned count)
{
	unsigned unused = 0;

	alternate_families(found, count);
	for (unsigned i = 0; i < ENDPOINT_ADDRS_MAX; i++)
		if (e->addr[i].len != 0 &&
		    !contains(found, count, &e->addr[i])) {
			e->addr[i].len = 0;
			e->count--;
		}
	for (unsigned i = 0; i < count; i++) {
		if (endpoint_has_address(e, &found[i]))
			continue;
		while (e->addr[unused].len != 0)
			unused++;
		e->addr[unused] = found[i];
		e->count++;
	}
}

static void
lookup_release(struct lookup *l)
{
	if (atomic_fetch_sub(&l->owners, 1) == 1)
		free(l);
}

/* Store a result, unless another thread has already stored one. */
static void
store_result(struct lookup *l, int error, const struct endpoint_addr *addr,
    unsigned count)
{
	if (atomic_flag_test_and_set(&l->found))
		return;
	l->error = error;
	l->count = count;
	memcpy(l->addr, addr, count * sizeof(*addr));
	atomic_store(&l->done, true);
}

/*
 * Call the system's resolver.  A name with a final dot does not match the usual
 * entry in /etc/hosts.  Therefore try it without the dot first, and turn the
 * search list off instead.  Each thread has its own resolver options.
 */
static int
resolve(const struct lookup *l, struct addrinfo **list)
{
	const size_t len = strlen(l->host);
	char name[ENDPOINT_TEXT_MAX];

	if (len > 1 && l->host[len - 1] == '.' && res_init() == 0) {
		_res.options &= ~(unsigned long)(RES_DNSRCH | RES_DEFNAMES);
		memcpy(name, l->host, len - 1);
		name[len - 1] = '\0';
		if (getaddrinfo(name, l->port, &hints, list) == 0)
			return 0;
	}
	return getaddrinfo(l->host, l->port, &hints, list);
}

static void *
resolver_thread(void *arg)
{
	struct lookup *l = arg;
	struct endpoint_addr addr[ENDPOINT_ADDRS_MAX];
	struct addrinfo *list = NULL;
	int error = resolve(l, &list);

	store_result(
	    l, error, addr, error == 0 ? copy_addresses(list, addr) : 0);
	if (error == 0)
		freeaddrinfo(list);
	lookup_release(l);
	return NULL;
}

/*
 * Look up the host in DNS.  Ignore failures, because the system's resolver may
 * find the host in another source, such as /etc/hosts.
 */
static void *
dns_thread(void *arg)
{
	struct lookup *l = arg;
	struct endpoint_addr addr[ENDPOINT_ADDRS_MAX];
	unsigned count = discover_host(l->host, l->port, DNS_MS_MAX, addr);

	if (count > 0)
		store_result(l, 0, addr, count);
	lookup_release(l);
	return NULL;
}

static int
start_lookup_thread(struct lookup *l, void *(*thread_main)(void *))
{
	pthread_t thread;
	int r;

	(void)atomic_fetch_add(&l->owners, 1);
	r = thread_start(&thread, thread_main, l);
	if (r < 0)
		lookup_release(l);
	else
		(void)pthread_detach(thread);
	return r;
}

static int
start_lookup(struct endpoint *e, struct errtext *et)
{
	const struct timespec poll_time = {0, POLL_NS};
	struct endpoint_addr found[ENDPOINT_ADDRS_MAX];
	struct addrinfo *list;
	struct lookup *l;

	if (getaddrinfo(e->host, e->port, &numbers_only, &list) == 0) {
		merge_addresses(e, found, copy_addresses(list, found));
		freeaddrinfo(list);
		return 0;
	}
	l = calloc(1, sizeof(*l));
	if (l == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	memcpy(l->host, e->host, sizeof(l->host));
	memcpy(l->port, e->port, sizeof(l->port));
	(void)clock_gettime(CLOCK_MONOTONIC, &l->begun);
	atomic_init(&l->owners, 1);
	atomic_flag_clear(&l->found);
	if (start_lookup_thread(l, resolver_thread) < 0) {
		lookup_release(l);
		return errtext(et, -ENOMEM,
		    "cannot resolve '%s': cannot start a thread", e->host);
	}
	e->lookup = l;
	for (int i = 0; i < POLLS && !atomic_load(&l->done); i++)
		(void)nanosleep(&poll_time, NULL);
	return 0;
}

/* Return true if the lookup has been running for at least RESOLVER_MS. */
static bool
is_slow(const struct lookup *l, const struct timespec *now)
{
	return (now->tv_sec - l->begun.tv_sec) * 1000 +
		   (now->tv_nsec - l->begun.tv_nsec) / 1000000 >=
	       RESOLVER_MS;
}

/* Copy the addresses into the endpoint, or return the error of the lookup. */
static int
copy_result(struct endpoint *e, struct errtext *et)
{
	struct lookup *l = e->lookup;

	if (l->error != 0)
		return errtext(et, -EHOSTUNREACH, "cannot resolve '%s': %s",
		    e->host, gai_strerror(l->error));
	if (l->count == 0)
		return errtext(et, -EHOSTUNREACH,
		    "cannot resolve '%s': no address found", e->host);
	merge_addresses(e, l->addr, l->count);
	return 0;
}

static bool
needs_lookup(const struct endpoint *e, time_t now)
{
	return e->port[0] != '\0' && e->lookup == NULL &&
	       (e->count == 0 || (e->failed && now - e->looked_up >= AGAIN_S));
}

int
endpoint_look_up(struct endpoint *e, struct errtext *et)
{
	struct timespec now;
	int r = 0;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	if (needs_lookup(e, now.tv_sec)) {
		e->looked_up = now.tv_sec;
		r = start_lookup(e, et);
	}
	if (e->lookup == NULL)
		return e->count > 0 ? 0 : r;
	if (!atomic_load(&e->lookup->done)) {
		if (!e->lookup->asks_dns && is_slow(e->lookup, &now)) {
			e->lookup->asks_dns = true;
			(void)start_lookup_thread(e->lookup, dns_thread);
		}
		return e->count > 0 ? 0 : -EINPROGRESS;
	}
	r = copy_result(e, et);
	endpoint_release(e);
	e->failed = false;
	return e->count > 0 ? 0 : r;
}

void
endpoint_release(struct endpoint *e)
{
	if (e->lookup != NULL)
		lookup_release(e->lookup);
	e->lookup = NULL;
}

/* ---- addresses -------------------------------------------------------- */

const struct endpoint_addr *
endpoint_address(const struct endpoint *e, unsigned n)
{
	const struct endpoint_addr *a = e->addr;

	for (n %= e->count; a->len == 0 || n > 0; a++)
		n -= a->len != 0;
	return a;
}

bool
endpoint_addr_is_equal(
    const struct endpoint_addr *a, const struct endpoint_addr *b)
{
	return a->len == b->len && memcmp(&a->sa, &b->sa, a->len) == 0;
}

bool
endpoint_has_address(const struct endpoint *e, const struct endpoint_addr *a)
{
	return a->len != 0 && contains(e->addr, ENDPOINT_ADDRS_MAX, a);
}

void
endpoint_addr_text(const struct endpoint_addr *a, char text[ENDPOINT_TEXT_MAX])
{
	char host[INET6_ADDRSTRLEN + IF_NAMESIZE] = "", port[8] = "";

	if (a->sa.ss_family == AF_UNIX) {
		(void)snprintf(text, ENDPOINT_TEXT_MAX, "%s",
		    ((const struct sockaddr_un *)&a->sa)->sun_path);
		return;
	}
	(void)getnameinfo((const struct sockaddr *)&a->sa, a->len, host,
	    sizeof(host), port, sizeof(port), NI_NUMERICHOST | NI_NUMERICSERV);
	(void)snprintf(text, ENDPOINT_TEXT_MAX,
	    a->sa.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

bool
endpoint_is_name(const struct endpoint *e)
{
	struct in6_addr a;

	return e->port[0] != '\0' && inet_pton(AF_INET, e->host, &a) != 1 &&
	       inet_pton(AF_INET6, e->host, &a) != 1;
}

bool
endpoint_is_same_kind(const struct endpoint *a, const struct endpoint *b)
{
	return (a->port[0] == '\0') == (b->port[0] == '\0');
}
