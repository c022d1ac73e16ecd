/*
 * pool.c - the connections of a handle and of its watches, locks and keys.
 */
#include "raftctl/lib/public/pool.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/tls/tls.h"

/* Each idle connection occupies a descriptor here and in a server. */
#define IDLE_MAX 8
/* A firewall may have forgotten an older connection without notice. */
#define IDLE_NS_MAX (60 * UINT64_C(1000000000))

struct pool {
	struct settings settings;
	struct tls *tls; /* NULL until a connection needs it */
	/* Protected by the mutex. */
	pthread_mutex_t mutex;
	unsigned users; /* the handle and all connections */
	bool is_closed;
	struct route route;			  /* to the working server */
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1]; /* "": any */
	struct connection *idle[IDLE_MAX];
	unsigned idle_count;
};

struct pool *
pool_open(const struct settings *settings)
{
	struct pool *p = calloc(1, sizeof(*p));

	if (p == NULL || settings_copy(&p->settings, settings) < 0) {
		free(p);
		return NULL;
	}
	p->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	p->users = 1;
	return p;
}

static void
remove_user(struct pool *p)
{
	bool is_last;

	(void)pthread_mutex_lock(&p->mutex);
	is_last = --p->users == 0;
	(void)pthread_mutex_unlock(&p->mutex);
	if (!is_last)
		return;
	tls_free(p->tls);
	settings_release(&p->settings);
	(void)pthread_mutex_destroy(&p->mutex);
	free(p);
}

static void
free_connection(struct connection *c)
{
	client_sync_close(c->sync);
	free(c);
}

/* Free an idle connection, with the mutex.  The handle remains a user. */
static void
discard_idle(struct pool *p, struct connection *c)
{
	free_connection(c);
	p->users--;
}

void
pool_close(struct pool *p)
{
	if (p == NULL)
		return;
	(void)pthread_mutex_lock(&p->mutex);
	p->is_closed = true;
	while (p->idle_count > 0)
		discard_idle(p, p->idle[--p->idle_count]);
	(void)pthread_mutex_unlock(&p->mutex);
	remove_user(p);
}

int
pool_connect(struct pool *p, const struct client_config *given,
    struct connection **out, struct errtext *et)
{
	struct connection *c = calloc(1, sizeof(*c));
	struct client_config config = *given;
	int error;

	if (c == NULL)
		return -ENOMEM;
	(void)pthread_mutex_lock(&p->mutex);
	memcpy(c->cluster, p->cluster, sizeof(c->cluster));
	(void)pthread_mutex_unlock(&p->mutex);
	config.cluster = c->cluster;
	config.settings = &p->settings;
	config.shared_tls = &p->tls;
	error = client_sync_open(&config, &c->sync, et);
	if (error < 0) {
		free(c);
		return error;
	}
	c->pool = p;
	(void)pthread_mutex_lock(&p->mutex);
	p->users++;
	c->route = p->route;
	(void)pthread_mutex_unlock(&p->mutex);
	route_apply(&c->route, client_sync_client(c->sync));
	*out = c;
	return 0;
}

struct connection *
pool_take_idle(struct pool *p)
{
	struct connection *c = NULL;

	(void)pthread_mutex_lock(&p->mutex);
	while (c == NULL && p->idle_count > 0) {
		c = p->idle[--p->idle_count];
		c->is_confirmed = false;
		client_sync_catch_up(c->sync);
		if (boot_ns() - c->returned_ns > IDLE_NS_MAX ||
		    strcmp(c->cluster, p->cluster) != 0 ||
		    !route_is_current(&p->route, client_sync_client(c->sync))) {
			discard_idle(p, c);
			c = NULL;
		}
	}
	(void)pthread_mutex_unlock(&p->mutex);
	return c;
}

bool
pool_share_cluster(struct connection *c)
{
	const char *own = client_set_cluster(client_sync_set(c->sync));
	const char *now =
	    client_cluster_is_replaced(client_sync_client(c->sync)) ? "" : own;
	struct pool *p = c->pool;
	bool is_current;

	(void)pthread_mutex_lock(&p->mutex);
	/* Another connection may have later news. */
	if (strcmp(p->cluster, c->cluster) == 0 && strcmp(p->cluster, now) != 0)
		(void)snprintf(p->cluster, sizeof(p->cluster), "%s", now);
	is_current = strcmp(p->cluster, own) == 0;
	(void)pthread_mutex_unlock(&p->mutex);
	memcpy(c->cluster, own, sizeof(c->cluster));
	return is_current;
}

/*
 * Only a connection that has moved replaces the pool's server.  Otherwise, two
 * connections to different servers would replace it in turns.
 */
void
pool_confirm(struct connection *c)
{
	const struct client *client = client_sync_client(c->sync);
	const bool has_moved = !route_is_current(&c->route, client);
	struct pool *p = c->pool;

	(void)pool_share_cluster(c);
	c->is_confirmed = true;
	if (has_moved)
		route_get(&c->route, client);
	(void)pthread_mutex_lock(&p->mutex);
	if (has_moved || p->route.count == 0)
		p->route = c->route;
	(void)pthread_mutex_unlock(&p->mutex);
}

void
pool_disconnect(struct connection *c)
{
	struct pool *p;

	if (c == NULL)
		return;
	p = c->pool;
	(void)pool_share_cluster(c);
	/* After a failure, let the next connection resolve the name again. */
	if (!c->is_confirmed) {
		(void)pthread_mutex_lock(&p->mutex);
		p->route.count = 0;
		(void)pthread_mutex_unlock(&p->mutex);
	}
	free_connection(c);
	remove_user(p);
}

void
pool_return(struct connection *c)
{
	struct pool *p = c->pool;
	bool is_kept = pool_share_cluster(c);

	c->returned_ns = boot_ns();
	(void)pthread_mutex_lock(&p->mutex);
	is_kept &= !p->is_closed && p->idle_count < IDLE_MAX &&
		   c->is_confirmed &&
		   client_pending(client_sync_client(c->sync)) == 0;
	if (is_kept)
		p->idle[p->idle_count++] = c;
	(void)pthread_mutex_unlock(&p->mutex);
	if (!is_kept)
		pool_disconnect(c);
}
