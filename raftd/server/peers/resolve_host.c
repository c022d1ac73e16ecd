/*
 * resolve_host.c - find the addresses of a host name with the system's
 * resolver.
 */
#include "raftd/server/peers/resolve_host.h"

#include <event2/event.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftctl/lib/base/thread.h"

struct lookup {
	resolve_name resolve;
	char host[HOST_ADDR_MAX], port[8];
	int efd;	   /* becomes readable when the thread is done */
	atomic_int owners; /* number of owners: the thread and the caller */
	/* set by the thread before `efd` becomes readable */
	int error;
	struct addrinfo *list;
	/* used by the event thread only */
	struct event *done;
	resolve_cb cb;
	void *ctx;
};

static void
release_lookup(struct lookup *l)
{
	if (atomic_fetch_sub(&l->owners, 1) > 1)
		return;
	if (l->list != NULL)
		freeaddrinfo(l->list);
	(void)close(l->efd);
	free(l);
}

static void *
thread_main(void *arg)
{
	static const struct addrinfo hints = {
	    .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct lookup *l = arg;
	uint64_t one = 1;

	l->error = l->resolve(l->host, l->port, &hints, &l->list);
	(void)!write(l->efd, &one, sizeof(one));
	release_lookup(l);
	return NULL;
}

static void
done_cb(evutil_socket_t fd, short what, void *arg)
{
	struct lookup *l = arg;
	struct net_sock found[LOOKUP_SOCKS_MAX];
	const char *cause = NULL;
	unsigned n = 0;
	uint64_t one;

	(void)what;
	(void)!read(fd, &one, sizeof(one));
	for (struct addrinfo *ai = l->error == 0 ? l->list : NULL;
	     ai != NULL && n < LOOKUP_SOCKS_MAX; ai = ai->ai_next) {
		if (ai->ai_addrlen > sizeof(struct sockaddr_in6))
			continue;
		memset(&found[n], 0, sizeof(found[n]));
		memcpy(&found[n].sa, ai->ai_addr, ai->ai_addrlen);
		found[n++].len = ai->ai_addrlen;
	}
	if (l->error != 0)
		cause = gai_strerror(l->error);
	else if (n == 0)
		cause = "the host name has no address";
	l->cb(found, n, cause, l->ctx);
	resolve_cancel(l);
}

struct lookup *
resolve_start(struct event_base *base, const struct net_addr *addr,
    resolve_name resolve, resolve_cb cb, void *ctx)
{
	struct lookup *l = calloc(1, sizeof(*l));
	pthread_t thread;

	if (l == NULL)
		return NULL;
	l->resolve = resolve != NULL ? resolve : getaddrinfo;
	l->cb = cb;
	l->ctx = ctx;
	memcpy(l->host, addr->host, sizeof(l->host));
	(void)snprintf(l->port, sizeof(l->port), "%u", addr->port);
	atomic_init(&l->owners, 1);
	l->efd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (l->efd >= 0)
		l->done = event_new(base, l->efd, EV_READ, done_cb, l);
	if (l->done != NULL && event_add(l->done, NULL) == 0) {
		atomic_store(&l->owners, 2);
		if (thread_start(&thread, thread_main, l) == 0) {
			(void)pthread_detach(thread);
			return l;
		}
		atomic_store(&l->owners, 1);
	}
	resolve_cancel(l);
	return NULL;
}

void
resolve_cancel(struct lookup *l)
{
	if (l == NULL)
		return;
	if (l->done != NULL)
		event_free(l->done);
	l->done = NULL;
	release_lookup(l);
}
