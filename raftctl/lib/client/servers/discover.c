/*
 * discover.c - find servers through DNS.
 */
#include "raftctl/lib/client/servers/discover.h"

/*
 * Allow deprecated functions, because Debian 12 does not have their
 * replacements.
 */
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <arpa/nameser.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"

#define PREFIX "srv:"
#define NAME_MAX_LEN 255 /* length of a DNS name as text */
/* timeout of the first query to each DNS server; it doubles with each retry */
#define TRY_MS 500
#define TRIES 3 /* number of queries to each DNS server */
/* pause before a retry if no DNS server could be reached */
#define AGAIN_MS 100
/* time limit of a lookup if the list has other entries; covers three servers */
#define SHARED_MS_MAX 2000
#define RECORDS_MAX 64
#define SOCKETS_MAX 8 /* sockets that c-ares uses for one query */

struct service {
	bool ended;
	int status; /* ARES_SUCCESS, or an error of c-ares */
	struct ares_srv_reply *records;
};

struct host {
	bool ended;
	unsigned count;
	struct endpoint_addr *addr;
};

static void
service_cb(void *ctx, int status, int timeouts, unsigned char *answer, int len)
{
	struct service *l = ctx;

	(void)timeouts;
	l->ended = true;
	l->status = status;
	if (status == ARES_SUCCESS)
		l->status = ares_parse_srv_reply(answer, len, &l->records);
}

/* Wait until a DNS response arrives or c-ares is due to retry a query. */
static void
process_channel(ares_channel channel, int64_t left_ms)
{
	ares_socket_t fd[SOCKETS_MAX];
	struct pollfd p[SOCKETS_MAX];
	struct timeval most = {left_ms / 1000, left_ms % 1000 * 1000}, next;
	const struct timeval *tv;
	int bits = ares_getsock(channel, fd, SOCKETS_MAX), ready;

	for (int i = 0; i < SOCKETS_MAX; i++) {
		p[i] = (struct pollfd){.fd = -1};
		if (ARES_GETSOCK_READABLE(bits, i))
			p[i] = (struct pollfd){fd[i], POLLIN, 0};
		if (ARES_GETSOCK_WRITABLE(bits, i))
			p[i] = (struct pollfd){
			    fd[i], (short)(p[i].events | POLLOUT), 0};
	}
	tv = ares_timeout(channel, &most, &next);
	ready = poll(
	    p, SOCKETS_MAX, (int)(tv->tv_sec * 1000 + tv->tv_usec / 1000 + 1));
	/* no socket is ready: let the library check its timeouts */
	if (ready <= 0)
		ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
	for (int i = 0; ready > 0 && i < SOCKETS_MAX; i++)
		if (p[i].revents != 0)
			ares_process_fd(channel, p[i].fd,
			    p[i].events & POLLOUT ? p[i].fd : ARES_SOCKET_BAD);
}

/*
 * Prepare queries to the machine's DNS servers.  Return ARES_SUCCESS or an
 * error.
 */
static int
open_channel(ares_channel *channel)
{
	struct ares_options options = {.timeout = TRY_MS, .tries = TRIES};

	return ares_init_options(
	    channel, &options, ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES);
}

static void
run_channel(ares_channel channel, const bool *ended, int64_t end_ms)
{
	int64_t left;

	while (!*ended && (left = end_ms - (int64_t)mono_ms()) > 0)
		process_channel(channel, left);
}

/*
 * Query the SRV records of a name.  Return ARES_SUCCESS or an error.  The error
 * is ARES_ETIMEOUT if no response arrives by end_ms.
 */
static int
query_srv(const char *name, int64_t end_ms, struct service *l)
{
	ares_channel channel;
	int status = ares_library_init(ARES_LIB_INIT_ALL);

	if (status != ARES_SUCCESS)
		return status;
	status = open_channel(&channel);
	if (status == ARES_SUCCESS) {
		*l = (struct service){.status = ARES_ETIMEOUT};
		ares_search(channel, name, ns_c_in, ns_t_srv, service_cb, l);
		run_channel(channel, &l->ended, end_ms);
		status = l->status;
		ares_destroy(channel);
	}
	ares_library_cleanup();
	return status;
}

/* ---- the addresses of a host -------------------------------------------- */

static void
host_cb(void *ctx, int status, int timeouts, struct ares_addrinfo *list)
{
	struct host *h = ctx;

	(void)timeouts;
	h->ended = true;
	if (status != ARES_SUCCESS)
		return;
	for (const struct ares_addrinfo_node *n = list->nodes;
	     n != NULL && h->count < ENDPOINT_ADDRS_MAX; n = n->ai_next) {
		if (n->ai_addrlen > sizeof(h->addr->sa))
			continue;
		memcpy(&h->addr[h->count].sa, n->ai_addr, n->ai_addrlen);
		h->addr[h->count++].len = n->ai_addrlen;
	}
	ares_freeaddrinfo(list);
}

unsigned
discover_host(const char *host, const char *port, uint32_t limit_ms,
    struct endpoint_addr addr[ENDPOINT_ADDRS_MAX])
{
	const struct ares_addrinfo_hints hints = {
	    .ai_socktype = SOCK_STREAM, .ai_flags = ARES_AI_NUMERICSERV};
	struct host h = {.addr = addr};
	ares_channel channel;

	if (open_channel(&channel) != ARES_SUCCESS)
		return 0;
	ares_getaddrinfo(channel, host, port, &hints, host_cb, &h);
	run_channel(channel, &h.ended, (int64_t)mono_ms() + limit_ms);
	ares_destroy(channel);
	return h.count;
}

/* ---- order of the records --------------------------------------------- */

static int
compare_priority(const void *a, const void *b)
{
	const struct ares_srv_reply *x, *y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x->priority < y->priority ? -1 : x->priority > y->priority;
}

/*
 * Make a weighted random choice among the SRV records, and move the chosen
 * record to the front; see RFC 2782, page 4.  Even a record with weight 0 has a
 * small chance of being chosen.
 */
static void
choose_first(const struct ares_srv_reply **record, size_t count)
{
	const struct ares_srv_reply *first = record[0];
	uint32_t sum = 0, at = 0;
	size_t i;

	for (i = 0; i < count; i++)
		sum += record[i]->weight + 1u;
	/* After a failure, the first record stays first. */
	(void)getrandom(&at, sizeof(at), GRND_NONBLOCK);
	at %= sum;
	for (i = 0; at > record[i]->weight; i++)
		at -= record[i]->weight + 1u;
	record[0] = record[i];
	record[i] = first;
}

static size_t
sort_records(
    const struct ares_srv_reply *r, const struct ares_srv_reply **record)
{
	size_t count = 0, end;

	for (; r != NULL && count < RECORDS_MAX; r = r->next)
		/* "." means that the service does not exist */
		if (r->host[0] != '\0' && strcmp(r->host, ".") != 0)
			record[count++] = r;
	qsort(record, count, sizeof(record[0]), compare_priority);
	for (size_t i = 0; i < count; i++) {
		for (end = i; end < count &&
			      record[end]->priority == record[i]->priority;)
			end++;
		choose_first(record + i, end - i);
	}
	return count;
}

/* ---- the list --------------------------------------------------------- */

/* The list of addresses that replaces a list with srv: entries. */
struct new_list {
	FILE *out;
	unsigned count;
	bool may_retry; /* a lookup failed, but DNS may be available soon */
};

static void
begin_item(struct new_list *list)
{
	if (list->count++ > 0)
		(void)fputc(',', list->out);
}

/* Add the servers of a name.  If there are none, put the reason into `et`. */
static void
put_servers(struct new_list *list, const char *entry, size_t len, int64_t end,
    struct errtext *et)
{
	const struct ares_srv_reply *record[RECORDS_MAX];
	struct service l = {0};
	char name[NAME_MAX_LEN + 1];
	size_t count = 0;
	int status = ARES_EBADNAME;

	if (len <= NAME_MAX_LEN) {
		memcpy(name, entry, len);
		name[len] = '\0';
		status = query_srv(name, end, &l);
	}
	if (status == ARES_SUCCESS)
		count = sort_records(l.records, record);
	/* A target is a complete name.  The dot turns the search list off. */
	for (size_t i = 0; i < count; i++) {
		begin_item(list);
		(void)fprintf(
		    list->out, "%s.:%u", record[i]->host, record[i]->port);
	}
	if (l.records != NULL)
		ares_free_data(l.records);
	list->may_retry |= status == ARES_ECONNREFUSED ||
			   status == ARES_ESERVFAIL || status == ARES_ETIMEOUT;
	if (count == 0)
		(void)errtext(et, 0, "cannot look up '" PREFIX "%.*s': %s",
		    (int)len, entry,
		    status == ARES_SUCCESS ? "no server found"
					   : ares_strerror(status));
}

static bool
is_name(const char *entry)
{
	return strncmp(entry, PREFIX, strlen(PREFIX)) == 0;
}

static unsigned
count_names(const char *endpoints)
{
	unsigned count = 0;
	size_t len;

	do {
		count += is_name(units_item(&endpoints, &len));
	} while (*endpoints++ != '\0');
	return count;
}

/*
 * Return how long one lookup may take.  If the list has other entries, leave
 * half of the time for connecting to them.
 */
static int64_t
get_lookup_ms(const char *endpoints, int64_t left_ms)
{
	const unsigned names = count_names(endpoints);

	if (names == 0 || strchr(endpoints, ',') == NULL)
		return left_ms;
	left_ms = left_ms / 2 / names + 1;
	return left_ms < SHARED_MS_MAX ? left_ms : SHARED_MS_MAX;
}

/* Look up each name once, and write the new list. */
static void
put_list(struct new_list *list, const char *endpoints, int64_t left_ms,
    struct errtext *et)
{
	const int64_t lookup_ms = get_lookup_ms(endpoints, left_ms);
	size_t len;

	list->may_retry = false;
	do {
		const char *item = units_item(&endpoints, &len);

		if (is_name(item)) {
			put_servers(list, item + strlen(PREFIX),
			    len - strlen(PREFIX),
			    (int64_t)mono_ms() + lookup_ms, et);
		} else {
			begin_item(list);
			(void)fwrite(item, 1, len, list->out);
		}
	} while (*endpoints++ != '\0');
}

int
discover(
    const char *endpoints, uint32_t limit_ms, char **out, struct errtext *et)
{
	const struct timespec nap = {0, AGAIN_MS * 1000000};
	const int64_t end = (int64_t)mono_ms() + limit_ms;
	struct new_list list = {0};
	struct errtext why = {""};
	size_t size;
	int r = 0;

	*out = NULL;
	if (count_names(endpoints) == 0)
		return 0;
	list.out = open_memstream(out, &size);
	if (list.out == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	for (;;) {
		put_list(&list, endpoints, end - (int64_t)mono_ms(), &why);
		if (list.count > 0 || !list.may_retry ||
		    (int64_t)mono_ms() + AGAIN_MS >= end)
			break;
		(void)nanosleep(&nap, NULL);
	}
	if (fclose(list.out) != 0)
		r = errtext(et, -ENOMEM, "out of memory");
	else if (list.count == 0)
		r = errtext(et, -EHOSTUNREACH, "%s", why.text);
	if (r < 0) {
		free(*out);
		*out = NULL;
	}
	return r;
}
